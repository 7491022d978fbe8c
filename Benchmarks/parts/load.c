// Sends requests for many keys to a server on 127.0.0.1, over gRPC, HTTP/2 or HTTP/1.1. Run by parts/load.py.
//
//     load port=8001 transport=gRPC operation=put keys=1000 value=100 connections=8 streams=32 seconds=5
//
// Common load generators repeat one body, and so one key of gRPC. Real clients cost so much processor time that they
// would limit the rate on a small machine. This program has one thread, and knows just enough of each protocol.
//
// Each connection keeps `streams` requests in flight. Key N is `svc/team-FOLDER/key-N`, in one of 1,000 folders.
//
//     put, get   one key, drawn uniformly. The load ends after `seconds`. `rate` limits the requests a second
//     fill       transactions over gRPC that write each key once
//     update     such transactions with `updates` puts in all, of keys that are drawn uniformly
//
// Prints a JSON object, with times in microseconds. A response counts as refused unless its status is 200 and it has a
// body, which gRPC omits for an error. `shortest` is the size of the smallest body.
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

enum { folders = 1000, key_bytes = 24, keys_max = 10000000, value_max = 8000 };
// etcd allows 128 operations in a transaction. Each message must also fit into one frame.
enum { transaction_puts_max = 100, frame_max = 16384, frame_head = 9, request_head_max = 256 };
enum { input_max = 1 << 18, receive_window = 1 << 28, buckets = 1 << 22, bucket_us = 10 };
enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, SETTINGS = 4, PING = 6, GOAWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };
// Entries of HPACK's static table.
enum { AUTHORITY = 1, METHOD_GET = 2, METHOD_POST = 3, PATH = 4, SCHEME_HTTP = 6, STATUS_200 = 8, CONTENT_TYPE = 31 };
enum { INDEXED = 0x80 };

// A request in flight, or a free place for one if `id` is 0.
struct stream {
    uint32_t id;
    long sent_at, body_bytes;
    bool is_ok;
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
static enum { PUT, GET, FILL, UPDATE } operation;
static long key_count, value_bytes, stream_count, puts_total, puts_sent, sent, succeeded, refused;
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
    if (!names[index]) fail("the transport or the operation is unknown");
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

static uint8_t *write_key(uint8_t *out, long number) {
    return out + sprintf((char *)out, "svc/team-%03ld/key-%07ld", number % folders, number);
}

static uint8_t *write_value(uint8_t *out) {
    memset(out, 'a' + sent % 26, value_bytes);
    return out + value_bytes;
}

// The tag and the length of a protobuf field of less than 16 KiB.
static uint8_t *write_field_head(uint8_t *out, int field, long length) {
    *out++ = field << 3 | 2;
    if (length > 127) *out++ = length | 0x80;
    *out++ = length > 127 ? length >> 7 : length;
    return out;
}

static long field_bytes(long length) { return (length > 127 ? 3 : 2) + length; }

// A RangeRequest or a PutRequest.
static uint8_t *write_key_request(uint8_t *out, long number) {
    out = write_key(write_field_head(out, 1, key_bytes), number);
    return operation == GET ? out : write_value(write_field_head(out, 2, value_bytes));
}

// A TxnRequest. etcd refuses one that writes a key twice.
static uint8_t *write_transaction(uint8_t *out) {
    long put_bytes = field_bytes(key_bytes) + field_bytes(value_bytes), numbers[transaction_puts_max];
    long fitting = (frame_max - 5) / field_bytes(field_bytes(put_bytes));
    for (int count = 0; count < transaction_puts_max && count < fitting && count < key_count;) {
        numbers[count] = operation == FILL ? puts_sent : lrand48() % key_count;
        int first = 0;
        while (numbers[first] != numbers[count]) first++;
        if (first < count) continue;
        out = write_field_head(write_field_head(out, 2, field_bytes(put_bytes)), 2, put_bytes);
        out = write_key_request(out, numbers[count++]);
        if (++puts_sent == puts_total) break;
    }
    return out;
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

static void queue_grpc(struct connection *link, uint32_t id) {
    static const char *paths[] = {
        "/etcdserverpb.KV/Put", "/etcdserverpb.KV/Range", "/etcdserverpb.KV/Txn", "/etcdserverpb.KV/Txn"};
    uint8_t head[request_head_max], body[frame_max], *out = head;
    *out++ = INDEXED | METHOD_POST;
    *out++ = INDEXED | SCHEME_HTTP;
    out = write_header(write_header(out, PATH, paths[operation]), AUTHORITY, "localhost");
    out = write_header(out, CONTENT_TYPE, "application/grpc");
    *out++ = 0;
    out = write_string(write_string(out, "te"), "trailers");
    queue_frame(link, HEADERS, END_HEADERS, id, head, out - head);
    out = operation >= FILL ? write_transaction(body + 5) : write_key_request(body + 5, lrand48() % key_count);
    body[0] = 0;
    write_number(body + 1, out - body - 5, 4);
    queue_frame(link, DATA, END_STREAM, id, body, out - body);
}

static void queue_http2(struct connection *link, uint32_t id) {
    uint8_t head[request_head_max], body[value_max], path[64] = "/kv/", *out = head;
    write_key(path + 4, lrand48() % key_count);
    if (operation == GET) *out++ = INDEXED | METHOD_GET;
    else out = write_header(out, METHOD_GET, "PUT");
    *out++ = INDEXED | SCHEME_HTTP;
    out = write_header(write_header(out, PATH, (char *)path), AUTHORITY, "localhost");
    queue_frame(link, HEADERS, END_HEADERS | (operation == GET ? END_STREAM : 0), id, head, out - head);
    if (operation == PUT) queue_frame(link, DATA, END_STREAM, id, body, write_value(body) - body);
}

static void queue_http1(struct connection *link) {
    uint8_t *out = mempcpy(link->output_end, operation == GET ? "GET /kv/" : "PUT /kv/", 8);
    out = (uint8_t *)stpcpy((char *)write_key(out, lrand48() % key_count), " HTTP/1.1\r\nHost: localhost\r\n");
    if (operation == GET) out = mempcpy(out, "\r\n", 2);
    else out = write_value(out + sprintf((char *)out, "Content-Length: %ld\r\n\r\n", value_bytes));
    link->output_end = out;
}

// Fills the free streams, until `sent` reaches `allowed`.
static void send_requests(struct connection *link, long allowed) {
    long now = now_us();
    for (struct stream *stream = link->streams; link->in_flight < stream_count; stream++) {
        if (sent >= allowed || (operation >= FILL && puts_sent == puts_total)) break;
        if (link->send_window < (operation >= FILL ? frame_max : value_bytes + request_head_max)) break;
        if (stream->id) continue;
        *stream = (struct stream){.id = link->next_id, .sent_at = now};
        if (transport == GRPC) queue_grpc(link, stream->id);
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

static void finish(struct connection *link, struct stream *stream) {
    stream->id = 0;
    link->in_flight--;
    if (!stream->is_ok || !stream->body_bytes) {
        refused++;
        return;
    }
    long bucket = (now_us() - stream->sent_at) / bucket_us;
    histogram[bucket < buckets ? bucket : buckets - 1]++;
    if (stream->body_bytes < shortest) shortest = stream->body_bytes;
    succeeded++;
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
        if (type == DATA) stream->body_bytes += bytes;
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
    for (long seen = 0; seen * 100 < succeeded * percent; bucket++) seen += histogram[bucket];
    return bucket * bucket_us;
}

static void read_options(char **arguments) {
    words = arguments;
    transport = choice("transport", (const char *[]){"gRPC", "HTTP/2", "HTTP/1.1", NULL});
    operation = choice("operation", (const char *[]){"put", "get", "fill", "update", NULL});
    key_count = atol(option("keys"));
    value_bytes = atol(option("value"));
    stream_count = atol(option("streams"));
    puts_total = operation == FILL ? key_count : atol(option("updates"));
    if (key_count < 1 || key_count > keys_max) fail("expects 1 to 10,000,000 keys");
    if (value_bytes < 1 || value_bytes > value_max) fail("expects values of 1 to 8,000 bytes");
    if (stream_count < 1 || (transport == HTTP1 && stream_count > 1)) fail("the number of streams is wrong");
    if (operation >= FILL && transport != GRPC) fail("transactions need gRPC");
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
        if (is_over && succeeded + refused == sent) break;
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
    printf("{\"requests\":%ld,\"microseconds\":%ld,\"p50\":%ld,\"p99\":%ld,\"refused\":%ld,\"shortest\":%ld}\n",
           succeeded, now_us() - began, percentile(50), percentile(99), refused, shortest);
    return 0;
}
