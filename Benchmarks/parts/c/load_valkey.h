// Valkey's protocol, RESP2, for load.c.
//
// Valkey acknowledges a write before any replica has it. To make the writes as durable as those of rast, a connection
// sends all of its SET commands, followed by one WAITAOF. They count once the primary and one replica have synced them.
#include "load.h"

static void queue_valkey(struct connection *link, struct stream *stream) {
    (void)stream;
    char key[key_max];
    int key_bytes = format_key(key, shape, next_key());
    uint8_t *out = write_text(link->output_end, operation == GET ? "*2\r\n$3\r\nGET\r\n" : "*3\r\n$3\r\nSET\r\n");
    out += sprintf((char *)out, "$%d\r\n%s\r\n", key_bytes, key);
    if (operation != GET) out = write_text(write_value(out + sprintf((char *)out, "$%ld\r\n", value_bytes)), "\r\n");
    link->output_end = out;
}

// A replica reports its progress when a WAITAOF asks for it, which may be just before it syncs, and otherwise only once
// per second. A short timeout and a retry avoid that wait if no other connection asks again.
static void queue_valkey_sync(struct connection *link) {
    link->output_end = write_text(link->output_end, "WAITAOF 1 1 20\r\n");
}

// The response to WAITAOF is the number of primaries and the number of replicas that have synced.
static size_t take_valkey_sync(struct connection *link, const uint8_t *in, size_t available) {
    enum { bytes = sizeof "*2\r\n:1\r\n:1\r\n" - 1, primaries_at = 5, replicas_at = 9, timeouts_max = 5000 };
    static int timeouts;
    if (available < bytes) return 0;
    if (in[primaries_at] == '0' || in[replicas_at] == '0') {
        if (++timeouts > timeouts_max) fail("Valkey does not sync the writes on a replica");
        queue_valkey_sync(link);
        return bytes;
    }
    timeouts = 0;
    for (struct stream *stream = link->streams; link->in_flight; stream++) {
        stream->is_ok = true;
        stream->body_bytes = bytes;
        finish(link, stream);
    }
    return bytes;
}

static size_t take_valkey(struct connection *link, const uint8_t *in, size_t available) {
    const uint8_t *line_end = memchr(in, '\n', available);
    if (!line_end) return 0;
    size_t line_bytes = line_end + 1 - in;
    if (*in == '+') return line_bytes;
    if (*in == '*') return take_valkey_sync(link, in, available);
    if (*in != '$') fail("Valkey rejects a command");
    // The length is -1 if the key does not exist.
    long length = atol((const char *)in + 1);
    size_t bytes = line_bytes + (length < 0 ? 0 : length + 2);
    if (available < bytes) return 0;
    struct stream *stream = oldest_stream(link);
    stream->is_ok = length >= 0;
    stream->body_bytes = length;
    finish(link, stream);
    return bytes;
}
