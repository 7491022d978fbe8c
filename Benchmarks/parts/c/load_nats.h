// The NATS client protocol for load.c, with the requests of a key-value bucket named `bench`.
//
// A write publishes to the key's subject and waits for JetStream's acknowledgement. A read is a direct get. Responses
// can arrive out of order, so each stream has its own reply subject, which ends with the stream's position.
#include <unistd.h>

#include "load.h"

static int nats_client;

static void greet_nats(struct connection *link) {
    nats_client = getpid();
    link->output_end += sprintf(
        (char *)link->output_end,
        "CONNECT {\"verbose\":false,\"headers\":true,\"no_responders\":true}\r\nSUB in.%d.%d.* 1\r\n", nats_client,
        link->fd);
}

static void queue_nats(struct connection *link, struct stream *stream) {
    bool is_get = operation == GET;
    uint8_t *out = write_text(link->output_end, is_get ? "PUB $JS.API.DIRECT.GET.KV_bench." : "PUB ");
    out = write_key(write_text(out, "$KV.bench."), next_key());
    out += sprintf(
        (char *)out, " in.%d.%d.%td %ld\r\n", nats_client, link->fd, stream - link->streams, is_get ? 0 : value_bytes);
    link->output_end = write_text(is_get ? out : write_value(out), "\r\n");
}

// A message is `MSG SUBJECT 1 BYTES`, or `HMSG SUBJECT 1 HEADER_BYTES BYTES` with headers, and then those bytes.
static size_t take_nats(struct connection *link, const uint8_t *in, size_t available) {
    const uint8_t *line_end = memchr(in, '\n', available);
    if (!line_end) return 0;
    size_t line_bytes = line_end + 1 - in;
    if (*in == '-') fail("NATS reports a protocol error");
    if (!memcmp(in, "PING", 4)) link->output_end = write_text(link->output_end, "PONG\r\n");
    if (*in != 'M' && *in != 'H') return line_bytes;
    char *field = (char *)memrchr(in, '.', line_bytes) + 1;
    struct stream *stream = link->streams + strtol(field, &field, 10);
    strtol(field, &field, 10);
    long header_bytes = *in == 'H' ? strtol(field, &field, 10) : 0;
    long total_bytes = strtol(field, &field, 10);
    if (available < line_bytes + total_bytes + 2) return 0;
    // A failed read has only headers, and a failed write has an error in its JSON body.
    stream->body_bytes = total_bytes - header_bytes;
    stream->is_ok = operation == GET || !memmem(line_end, total_bytes, "\"error\"", 7);
    finish(link, stream);
    return line_bytes + total_bytes + 2;
}
