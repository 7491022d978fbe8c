// Sends requests for many keys to a server on 127.0.0.1, over gRPC, HTTP/2 or HTTP/1.1. Run by parts/load.py.
//
//     load port=8001 transport=gRPC operation=put shape=short keys=1000 value=100 connections=8 streams=32 seconds=5
//
// Common load generators repeat one body, and so one key of gRPC. Real clients cost so much processor time that they
// would limit the rate on a small machine. This program has one thread, and knows just enough of each protocol.
//
// Each connection keeps `streams` requests in flight. load_keys.h defines the key shapes. The operations are:
//
//     put, get   one key, drawn uniformly. The load ends after `seconds`. `rate` limits the requests a second
//     mixed      reads over gRPC with skewed popularity. Half of them are followed by a compare-and-swap on the
//                revision that was read. A conflict is not retried, or all streams would pile up on the hottest keys
//     fill       transactions over gRPC that write each key once
//     update     such transactions with `updates` puts in all, of keys that are drawn uniformly
//
// Prints a JSON object, with times in microseconds. A response counts as refused unless its status is 200 and it has a
// body, which gRPC omits for an error. `shortest` is the size of the smallest body. Conflicts are included in the
// latencies, but not in `requests` or `writes`.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "load_keys.h"
#include "load_protobuf.h"

enum { value_max = 8000, grpc_head = 5, body_start_max = 256 };
// etcd allows 128 operations in a transaction. Each message must also fit into one frame.
enum { transaction_puts_max = 100, frame_max = 16384, frame_head = 9, request_head_max = 256 };
enum { input_max = 1 << 18, receive_window = 1 << 28, buckets = 1 << 22, bucket_us = 10 };
enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, SETTINGS = 4, PING = 6, GOAWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };
// Entries of HPACK's static table.
enum { AUTHORITY = 1, METHOD_GET = 2, METHOD_POST = 3, PATH = 4, SCHEME_HTTP = 6, STATUS_200 = 8, CONTENT_TYPE = 31 };
enum { INDEXED = 0x80 };
// Field numbers and constants of etcd's messages.
enum { REQUEST_KEY = 1, PUT_VALUE = 2, OP_RANGE = 1, OP_PUT = 2, TXN_COMPARE = 1, TXN_SUCCESS = 2, TXN_FAILURE = 3 };
enum { COMPARE_TARGET = 2, COMPARE_KEY = 3, COMPARE_MOD_REVISION = 6, TARGET_MOD = 2 };
enum { RANGE_KVS = 2, KV_MOD_REVISION = 3, TXN_SUCCEEDED = 2 };

// The state that a stream of the mixed load keeps between a read and its update.
struct controller {
    long key;
    // The revision that the update expects, or 0 while reading.
    uint64_t revision;
    uint8_t body_start[body_start_max];
};

// A request in flight, or a free place for one if `id` is 0.
struct stream {
    uint32_t id;
    long sent_at, body_bytes;
    bool is_ok;
    struct controller *controller;
};

struct connection {
    int fd;
    uint32_t next_id;
    long in_flight, send_window, unreported_bytes;
    struct stream *streams;
    size_t input_bytes;
    uint8_t *input, *output, *output_end;
};

static enum { GRPC, HTTP2, HTTP1 } transport;
static enum { PUT, GET, MIXED, FILL, UPDATE } operation;
static enum shape shape;
static long key_count, value_bytes, stream_count, puts_total, puts_sent, sent, succeeded, writes, conflicts, refused;
static long shortest = INT32_MAX;
static uint32_t histogram[buckets];
static char **words;

static void fail(const char *reason) {
    fprintf(stderr, "load: %s\n", reason);
    exit(1);
}

static const char *option(const char *name) {
    size_t length = strlen(name);
    for (char **word = words; *word; word++)
        if (!strncmp(*word, name, length) && (*word)[length] == '=') return *word + length + 1;
    return "0";
}

// The position of an option's value among `names`, which end with NULL.
static int choice(const char *name, const char *names[]) {
    int index = 0;
    while (names[index] && strcmp(names[index], option(name))) index++;
    if (!names[index]) fail("the transport, operation or shape is unknown");
    return index;
}

static long now_us(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

// Each of the following functions writes at `out`, and returns the end.

static uint8_t *write_number(uint8_t *out, uint32_t number, int bytes) {
    while (bytes--) *out++ = number >> 8 * bytes;
    return out;
}

static uint8_t *write_key(uint8_t *out, long number) { return out + format_key((char *)out, shape, number); }

static uint8_t *write_value(uint8_t *out) {
    memset(out, 'a' + sent % 26, value_bytes);
    return out + value_bytes;
}

static uint8_t *write_range(uint8_t *out, long key) { return wrap_field(out, REQUEST_KEY, write_key(out, key)); }

static uint8_t *write_put(uint8_t *out, long key) {
    out = wrap_field(out, REQUEST_KEY, write_key(out, key));
    return wrap_field(out, PUT_VALUE, write_value(out));
}

// The TxnRequest with which kube-apiserver updates an object: write it if it is unchanged, and otherwise read it.
static uint8_t *write_swap(uint8_t *start, long key, uint64_t revision) {
    uint8_t *out = write_integer_field(start, COMPARE_TARGET, TARGET_MOD);
    out = wrap_field(out, COMPARE_KEY, write_key(out, key));
    out = wrap_field(start, TXN_COMPARE, write_integer_field(out, COMPARE_MOD_REVISION, revision));
    out = wrap_field(out, TXN_SUCCESS, wrap_field(out, OP_PUT, write_put(out, key)));
    return wrap_field(out, TXN_FAILURE, wrap_field(out, OP_RANGE, write_range(out, key)));
}

// A TxnRequest with many puts. etcd refuses one that writes a key twice.
static uint8_t *write_transaction(uint8_t *out) {
    enum { field_heads_max = 12 };
    const uint8_t *last_start = out + frame_max - grpc_head - (field_heads_max + key_max + value_bytes);
    long numbers[transaction_puts_max];
    for (int count = 0; count < transaction_puts_max && out <= last_start && count < key_count;) {
        numbers[count] = operation == FILL ? puts_sent : uniform_key(key_count);
        int first = 0;
        while (numbers[first] != numbers[count]) first++;
        if (first < count) continue;
        out = wrap_field(out, TXN_SUCCESS, wrap_field(out, OP_PUT, write_put(out, numbers[count++])));
        if (++puts_sent == puts_total) break;
    }
    return out;
}

static uint8_t *write_message(uint8_t *out, struct controller *controller) {
    if (operation == PUT) return write_put(out, uniform_key(key_count));
    if (operation == GET) return write_range(out, uniform_key(key_count));
    if (operation >= FILL) return write_transaction(out);
    if (controller->revision) return write_swap(out, controller->key, controller->revision);
    controller->key = skewed_key(key_count);
    return write_range(out, controller->key);
}

static uint8_t *write_string(uint8_t *out, const char *text) {
    *out = strlen(text);
    return mempcpy(out + 1, text, *out);
}

// A header field whose name is in the static table. It does not enter the dynamic table.
static uint8_t *write_header(uint8_t *out, int name, const char *value) {
    if (name >= 15) *out++ = 15;
    *out++ = name >= 15 ? name - 15 : name;
    return write_string(out, value);
}

static void queue_frame(struct connection *link, int type, int flags, uint32_t id, const void *payload, size_t bytes) {
    uint8_t *out = write_number(link->output_end, bytes, 3);
    *out++ = type;
    *out++ = flags;
    link->output_end = mempcpy(write_number(out, id, 4), payload, bytes);
    if (type == DATA) link->send_window -= bytes;
}

static void queue_window_update(struct connection *link, uint32_t bytes) {
    queue_frame(link, WINDOW_UPDATE, 0, 0, &(uint32_t){htonl(bytes)}, 4);
}

static bool is_read(const struct stream *stream) {
    return operation == GET || (operation == MIXED && !stream->controller->revision);
}

static const char *grpc_path(const struct stream *stream) {
    if (is_read(stream)) return "/etcdserverpb.KV/Range";
    return operation == PUT ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Txn";
}

static void queue_grpc(struct connection *link, struct stream *stream) {
    uint8_t head[request_head_max], body[frame_max], *out = head;
    *out++ = INDEXED | METHOD_POST;
    *out++ = INDEXED | SCHEME_HTTP;
    out = write_header(write_header(out, PATH, grpc_path(stream)), AUTHORITY, "localhost");
    out = write_header(out, CONTENT_TYPE, "application/grpc");
    *out++ = 0;
    out = write_string(write_string(out, "te"), "trailers");
    queue_frame(link, HEADERS, END_HEADERS, stream->id, head, out - head);
    out = write_message(body + grpc_head, stream->controller);
    body[0] = 0;
    write_number(body + 1, out - body - grpc_head, 4);
    queue_frame(link, DATA, END_STREAM, stream->id, body, out - body);
}

static void queue_http2(struct connection *link, uint32_t id) {
    uint8_t head[request_head_max], body[value_max], path[64] = "/kv/", *out = head;
    write_key(path + 4, uniform_key(key_count));
    if (operation == GET) *out++ = INDEXED | METHOD_GET;
    else out = write_header(out, METHOD_GET, "PUT");
    *out++ = INDEXED | SCHEME_HTTP;
    out = write_header(write_header(out, PATH, (char *)path), AUTHORITY, "localhost");
    queue_frame(link, HEADERS, END_HEADERS | (operation == GET ? END_STREAM : 0), id, head, out - head);
    if (operation == PUT) queue_frame(link, DATA, END_STREAM, id, body, write_value(body) - body);
}

static void queue_http1(struct connection *link) {
    uint8_t *out = mempcpy(link->output_end, operation == GET ? "GET /kv/" : "PUT /kv/", 8);
    out = (uint8_t *)stpcpy((char *)write_key(out, uniform_key(key_count)), " HTTP/1.1\r\nHost: localhost\r\n");
    if (operation == GET) out = mempcpy(out, "\r\n", 2);
    else out = write_value(out + sprintf((char *)out, "Content-Length: %ld\r\n\r\n", value_bytes));
    link->output_end = out;
}

// Fills the free streams, until `sent` reaches `allowed`.
static void send_requests(struct connection *link, long allowed) {
    long now = now_us();
    for (struct stream *stream = link->streams; link->in_flight < stream_count; stream++) {
        if (sent >= allowed || (operation >= FILL && puts_sent == puts_total)) break;
        if (link->send_window < (operation >= FILL ? frame_max : value_bytes + 3 * key_max + request_head_max)) break;
        if (stream->id) continue;
        *stream = (struct stream){.id = link->next_id, .sent_at = now, .controller = stream->controller};
        if (transport == GRPC) queue_grpc(link, stream);
        if (transport == HTTP2) queue_http2(link, stream->id);
        if (transport == HTTP1) queue_http1(link);
        link->next_id += 2;
        link->in_flight++;
        sent++;
    }
    ssize_t bytes = link->output_end - link->output;
    if (bytes && write(link->fd, link->output, bytes) != bytes) fail("cannot send");
    link->output_end = link->output;
}

enum outcome { READ, WRITTEN, CONFLICT, REFUSED };

// Interprets a response of the mixed load, and decides whether the stream's next request is an update.
static enum outcome advance_controller(struct controller *controller, long body_bytes) {
    long kept = body_bytes < body_start_max ? body_bytes : body_start_max;
    struct reader reader = {controller->body_start + grpc_head, controller->body_start + kept};
    if (controller->revision) {
        controller->revision = 0;
        if (seek_field(&reader, TXN_SUCCEEDED)) return WRITTEN;
        return body_bytes > value_bytes ? CONFLICT : REFUSED;
    }
    if (seek_field(&reader, RANGE_KVS) <= (uint64_t)value_bytes) return REFUSED;
    uint64_t revision = seek_field(&reader, KV_MOD_REVISION);
    if (drand48() < 0.5) controller->revision = revision;
    return revision ? READ : REFUSED;
}

static enum outcome take_outcome(struct stream *stream) {
    if (!stream->is_ok || !stream->body_bytes) return REFUSED;
    if (operation == MIXED) return advance_controller(stream->controller, stream->body_bytes);
    return is_read(stream) ? READ : WRITTEN;
}

static void finish(struct connection *link, struct stream *stream) {
    stream->id = 0;
    link->in_flight--;
    enum outcome outcome = take_outcome(stream);
    if (outcome == REFUSED) {
        refused++;
        return;
    }
    long bucket = (now_us() - stream->sent_at) / bucket_us;
    histogram[bucket < buckets ? bucket : buckets - 1]++;
    if (stream->body_bytes < shortest) shortest = stream->body_bytes;
    if (outcome == WRITTEN) writes++;
    if (outcome == CONFLICT) conflicts++;
    else succeeded++;
}

static void take_data(struct stream *stream, const uint8_t *payload, long bytes) {
    long room = body_start_max - stream->body_bytes;
    if (operation == MIXED && room > 0)
        memcpy(stream->controller->body_start + stream->body_bytes, payload, bytes < room ? bytes : room);
    stream->body_bytes += bytes;
}

static uint32_t read_number(const uint8_t *in, int bytes) {
    uint32_t number = 0;
    while (bytes--) number = number << 8 | *in++;
    return number;
}

// Handles the first frame of the input. Returns its size, or 0 if it is incomplete.
static size_t take_frame(struct connection *link, const uint8_t *in, size_t available) {
    if (available < frame_head || available < frame_head + read_number(in, 3)) return 0;
    uint32_t bytes = read_number(in, 3), type = in[3], flags = in[4], id = read_number(in + 5, 4);
    const uint8_t *payload = in + frame_head;
    if (type == GOAWAY) fail("the server ends a connection");
    if (type == SETTINGS && !(flags & ACK)) queue_frame(link, SETTINGS, ACK, 0, "", 0);
    if (type == PING && !(flags & ACK)) queue_frame(link, PING, ACK, 0, payload, bytes);
    if (type == WINDOW_UPDATE && id == 0) link->send_window += read_number(payload, 4);
    if (type == DATA && (link->unreported_bytes += bytes) > receive_window / 2) {
        queue_window_update(link, link->unreported_bytes);
        link->unreported_bytes = 0;
    }
    for (struct stream *stream = link->streams; id && stream < link->streams + stream_count; stream++) {
        if (stream->id != id) continue;
        if (type == HEADERS && bytes && payload[0] == (INDEXED | STATUS_200)) stream->is_ok = true;
        if (type == RST_STREAM) stream->is_ok = false;
        if (type == DATA) take_data(stream, payload, bytes);
        if (type == RST_STREAM || ((type == DATA || type == HEADERS) && flags & END_STREAM)) finish(link, stream);
        break;
    }
    return frame_head + bytes;
}

// The same for a response of HTTP/1.1.
static size_t take_response(struct connection *link, const uint8_t *in, size_t available) {
    const uint8_t *head_end = memmem(in, available, "\r\n\r\n", 4);
    if (!head_end) return 0;
    const char *length = memmem(in, head_end - in, "Content-Length:", 15);
    if (!length) fail("a response has no Content-Length");
    link->streams->body_bytes = atol(length + 15);
    size_t bytes = head_end + 4 - in + link->streams->body_bytes;
    if (available < bytes) return 0;
    link->streams->is_ok = !memcmp(in, "HTTP/1.1 200", 12);
    finish(link, link->streams);
    return bytes;
}

static void receive(struct connection *link) {
    ssize_t received = read(link->fd, link->input + link->input_bytes, input_max - link->input_bytes);
    if (received <= 0) fail("the server closes a connection");
    uint8_t *in = link->input, *end = in + link->input_bytes + received;
    for (size_t bytes; (bytes = (transport == HTTP1 ? take_response : take_frame)(link, in, end - in));) in += bytes;
    link->input_bytes = end - in;
    memmove(link->input, in, link->input_bytes);
}

static void open_connection(struct connection *link, int queue) {
    struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons(atoi(option("port")))};
    server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    *link = (struct connection){.fd = socket(AF_INET, SOCK_STREAM, 0), .next_id = 1, .send_window = 65535};
    if (connect(link->fd, (struct sockaddr *)&server, sizeof server)) fail("cannot connect");
    setsockopt(link->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    epoll_ctl(queue, EPOLL_CTL_ADD, link->fd, &(struct epoll_event){.events = EPOLLIN, .data.ptr = link});
    link->streams = calloc(stream_count, sizeof *link->streams);
    for (int index = 0; index < stream_count; index++)
        link->streams[index].controller = calloc(1, sizeof(struct controller));
    link->input = malloc(input_max);
    // The acknowledgements of the input's frames are at most as large as those frames.
    link->output = link->output_end = malloc(input_max + stream_count * (frame_max + request_head_max));
    if (transport == HTTP1) return;
    link->output_end = mempcpy(link->output, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 24);
    queue_frame(link, SETTINGS, 0, 0, "", 0);
    queue_window_update(link, receive_window);
}

static long percentile(int percent) {
    long bucket = 0;
    for (long seen = 0; seen * 100 < (succeeded + conflicts) * percent; bucket++) seen += histogram[bucket];
    return bucket * bucket_us;
}

static void read_options(char **arguments) {
    words = arguments;
    transport = choice("transport", (const char *[]){"gRPC", "HTTP/2", "HTTP/1.1", NULL});
    operation = choice("operation", (const char *[]){"put", "get", "mixed", "fill", "update", NULL});
    shape = choice("shape", (const char *[]){"short", "registry", NULL});
    key_count = atol(option("keys"));
    value_bytes = atol(option("value"));
    stream_count = atol(option("streams"));
    puts_total = operation == FILL ? key_count : atol(option("updates"));
    if (key_count < 1 || key_count > keys_max) fail("expects 1 to 10,000,000 keys");
    if (value_bytes < 1 || value_bytes > value_max) fail("expects values of 1 to 8,000 bytes");
    if (stream_count < 1 || (transport == HTTP1 && stream_count > 1)) fail("the number of streams is wrong");
    if (operation >= MIXED && transport != GRPC) fail("transactions need gRPC");
    if (shape == REGISTRY && transport != GRPC) fail("registry keys need gRPC");
}

int main(int count, char **arguments) {
    (void)count;
    read_options(arguments);
    signal(SIGPIPE, SIG_IGN);
    // Each run draws other keys. Otherwise, it would find the versions that the previous one has left.
    srand48(now_us());
    int link_count = atoi(option("connections")), queue = epoll_create1(0);
    struct connection *links = calloc(link_count, sizeof *links);
    for (int index = 0; index < link_count; index++) open_connection(links + index, queue);
    long rate = atol(option("rate")), duration = atof(option("seconds")) * 1e6, began = now_us(), answered_at = began;
    while (true) {
        long now = now_us();
        bool is_over = operation >= FILL ? puts_sent == puts_total : now - began >= duration;
        if (is_over && succeeded + conflicts + refused == sent) break;
        if (now - answered_at > 60000000) fail("no response for 60 s");
        long allowed = is_over ? 0 : rate ? (now - began) * rate / 1000000 : INT64_MAX;
        for (int index = 0; index < link_count; index++) {
            struct connection *link = links + index;
            if (link->in_flight < stream_count || link->output_end > link->output) send_requests(link, allowed);
        }
        struct epoll_event ready[256];
        int ready_count = epoll_wait(queue, ready, 256, rate ? 1 : 100);
        for (int index = 0; index < ready_count; index++) receive(ready[index].data.ptr);
        if (ready_count > 0) answered_at = now;
    }
    printf("{\"requests\":%ld,\"microseconds\":%ld,\"p50\":%ld,\"p99\":%ld,\"refused\":%ld,\"shortest\":%ld,",
           succeeded, now_us() - began, percentile(50), percentile(99), refused, shortest);
    printf("\"writes\":%ld,\"conflicts\":%ld,\"client_cpu\":%ld}\n", writes, conflicts, (long)clock());
    return 0;
}
