// Sends requests for many keys to a server on 127.0.0.1. Run by parts/load.py.
//
//     load port=8001 transport=gRPC operation=put shape=short keys=1000 value=100 connections=8 streams=32 seconds=5
//
// Common load generators repeat one body, and so one key of gRPC. Real clients cost so much processor time that they
// would limit the rate on a small machine. This program has one thread, and knows just enough of each protocol.
//
// The transports are gRPC, HTTP/2, HTTP/1.1, ZooKeeper, NATS and Valkey. Each connection keeps `streams` requests in
// flight. load_keys.h defines the key shapes. The operations are:
//
//     put, get   one key, drawn uniformly. The load ends after `seconds`. `rate` limits the requests a second
//     mixed      reads over gRPC with skewed popularity. Half of them are followed by a compare-and-swap on the
//                revision that was read. A conflict is not retried, or all streams would pile up on the hottest keys
//     fill       writes each key once, in transactions if the transport is gRPC or ZooKeeper
//     update     transactions over gRPC with `updates` puts in all, of keys that are drawn uniformly
//
// With `slots=1`, each PUT over HTTP has an Idempotency-Key in the slot of its stream. With `forward=1`, requests over
// HTTP/1.1 ask a follower to forward them, so the load survives a change of the leader.
//
// Prints a JSON object, with times in microseconds. `shortest` is the size of the smallest response body. Conflicts are
// included in the latencies, but not in `requests` or `writes`.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "load.h"
#include "load_http.h"
#include "load_nats.h"
#include "load_valkey.h"
#include "load_zookeeper.h"

enum { input_max = 1 << 18, buckets = 1 << 22, bucket_us = 10 };

static enum { GRPC, HTTP2, HTTP1, ZOOKEEPER, NATS, VALKEY } transport;
static const struct protocol protocols[] = {
    [GRPC] = {greet_http2, queue_grpc, take_frame},
    [HTTP2] = {greet_http2, queue_http2, take_frame},
    [HTTP1] = {NULL, queue_http1, take_response},
    [ZOOKEEPER] = {greet_zookeeper, queue_zookeeper, take_zookeeper},
    [NATS] = {greet_nats, queue_nats, take_nats},
    [VALKEY] = {NULL, queue_valkey, take_valkey},
};
static long succeeded, writes, conflicts, refused, shortest = INT32_MAX;
static uint32_t histogram[buckets];
static char **words;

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

// Fills the free streams, until `sent` reaches `allowed`.
static void queue_requests(struct connection *link, long allowed) {
    bool waits_for_sync = transport == VALKEY && operation != GET;
    if (waits_for_sync && link->in_flight) return;
    long now = now_us();
    for (struct stream *stream = link->streams; link->in_flight < stream_count; stream++) {
        if (sent >= allowed || (operation >= FILL && puts_sent == puts_total)) break;
        if (link->send_window < (operation >= FILL ? frame_max : value_bytes + 3 * key_max + request_head_max)) break;
        if (stream->id) continue;
        *stream = (struct stream){.id = link->next_id, .sent_at = now, .controller = stream->controller};
        protocols[transport].queue(link, stream);
        link->next_id += 2;
        link->in_flight++;
        sent++;
    }
    if (waits_for_sync && link->in_flight) queue_valkey_sync(link);
}

static void send_output(struct connection *link) {
    ssize_t bytes = link->output_end - link->output;
    if (bytes && write(link->fd, link->output, bytes) != bytes) fail("cannot send");
    link->output_end = link->output;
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

static void receive(struct connection *link) {
    ssize_t received = read(link->fd, link->input + link->input_bytes, input_max - link->input_bytes);
    if (received <= 0) fail("the server closes a connection");
    uint8_t *in = link->input, *end = in + link->input_bytes + received;
    for (size_t bytes; (bytes = protocols[transport].take(link, in, end - in));) in += bytes;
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
    if (protocols[transport].greet) protocols[transport].greet(link);
}

static long percentile(int percent) {
    long bucket = 0;
    for (long seen = 0; seen * 100 < (succeeded + conflicts) * percent; bucket++) seen += histogram[bucket];
    return bucket * bucket_us;
}

static void read_options(char **arguments) {
    words = arguments;
    transport = choice(
        "transport", (const char *[]){"gRPC", "HTTP/2", "HTTP/1.1", "ZooKeeper", "NATS", "Valkey", NULL});
    operation = choice("operation", (const char *[]){"put", "get", "mixed", "fill", "update", NULL});
    shape = choice("shape", (const char *[]){"short", "registry", NULL});
    key_count = atol(option("keys"));
    value_bytes = atol(option("value"));
    stream_count = atol(option("streams"));
    puts_total = operation == FILL ? key_count : atol(option("updates"));
    if (key_count < 1 || key_count > keys_max) fail("expects 1 to 10,000,000 keys");
    if (value_bytes < 1 || value_bytes > value_max) fail("expects values of 1 to 8,000 bytes");
    if (stream_count < 1 || (transport == HTTP1 && stream_count > 1)) fail("the number of streams is wrong");
    if ((operation == MIXED || operation == UPDATE) && transport != GRPC) fail("mixed and update need gRPC");
    if (operation == FILL && (transport == HTTP2 || transport == HTTP1)) fail("fill does not support HTTP");
    if (shape == REGISTRY && transport != GRPC) fail("registry keys need gRPC");
}

int main(int count, char **arguments) {
    (void)count;
    read_options(arguments);
    signal(SIGPIPE, SIG_IGN);
    // Each run draws other keys. Otherwise, it would find the versions that the previous one has left.
    srand48(now_us());
    if (atoi(option("slots"))) slot_salt = (uint64_t)now_us() << 16 | 1;
    is_forwarded = atoi(option("forward"));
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
            if (link->in_flight < stream_count) queue_requests(link, allowed);
            send_output(link);
        }
        struct epoll_event ready[256];
        int ready_count = epoll_wait(queue, ready, 256, rate ? 1 : 100);
        for (int index = 0; index < ready_count; index++) receive(ready[index].data.ptr);
        if (ready_count > 0) answered_at = now;
    }
    printf("{\"requests\":%ld,\"microseconds\":%ld,\"p50\":%ld,\"p99\":%ld,\"refused\":%ld,\"shortest\":%ld,",
           succeeded, now_us() - began, percentile(50), percentile(99), refused, shortest);
    printf("\"max\":%ld,\"writes\":%ld,\"conflicts\":%ld,\"client_cpu\":%ld}\n",
           percentile(100), writes, conflicts, (long)clock());
    return 0;
}
