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
//     list       10 keys, from one that is drawn uniformly
//     revert     reverts the folder `root` over HTTP, one request at a time. Each one undoes the previous write, and
//                the first one undoes the write with the given `revision`
//     mixed      reads over gRPC with skewed popularity. Half of them are followed by a compare-and-swap on the
//                revision that was read. A conflict is not retried, or all streams would pile up on the hottest keys
//     delete     deletes each key once
//     fill       writes each key once, from the number `first` on. It uses transactions, except with NATS and Valkey
//     update     transactions over gRPC with `updates` puts in all, of keys that are drawn uniformly
//
// The last three stop early if `seconds` is given. `tls=1` enables TLS, without verifying the server. Puts can have a
// `ttl` in seconds over HTTP, or a `lease` over gRPC. With `slots=1`, each PUT over HTTP has an Idempotency-Key in the
// slot of its stream. With `forward=1`, requests over HTTP ask a follower to forward them, so the load survives a
// change of the leader.
//
// Prints a JSON object, with times in microseconds. `shortest` is the size of the smallest response body, and `unsent`
// is the number of keys left after an early stop. Conflicts count for the latencies, but not as `requests` or `writes`.
// `handshake_cpu` is the CPU time that the process with the id `server` has used for the TLS handshakes.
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

enum { buckets = 1 << 22, bucket_us = 10 };
// Only the protocols of rast can split a message, and so allow the larger values.
enum { value_max = 1000000, unsplit_value_max = 8000 };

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
static size_t input_max;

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
        if (sent >= allowed || (operation >= DELETE && keys_sent == keys_total)) break;
        if (transport <= HTTP2 && link->send_window < body_max) break;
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
    if (!bytes) return;
    ssize_t written = link->tls ? SSL_write(link->tls, link->output, bytes) : write(link->fd, link->output, bytes);
    if (written != bytes) fail("cannot send");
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
    uint8_t *room = link->input + link->input_bytes;
    size_t room_bytes = input_max - link->input_bytes;
    ssize_t received = link->tls ? SSL_read(link->tls, room, room_bytes) : read(link->fd, room, room_bytes);
    if (link->tls && SSL_get_error(link->tls, received) == SSL_ERROR_WANT_READ) return;
    if (received <= 0) fail("the server closes a connection");
    uint8_t *in = link->input, *end = in + link->input_bytes + received;
    for (size_t bytes; (bytes = protocols[transport].take(link, in, end - in));) in += bytes;
    link->input_bytes = end - in;
    memmove(link->input, in, link->input_bytes);
}

static SSL *start_tls(int fd) {
    static SSL_CTX *context;
    if (!context) context = SSL_CTX_new(TLS_client_method());
    SSL *tls = SSL_new(context);
    // Otherwise, a read that finds only a session ticket would wait for a response.
    SSL_clear_mode(tls, SSL_MODE_AUTO_RETRY);
    if (transport != HTTP1) SSL_set_alpn_protos(tls, (const uint8_t *)"\2h2", 3);
    SSL_set_fd(tls, fd);
    for (int result; (result = SSL_connect(tls)) != 1;)
        if (SSL_get_error(tls, result) != SSL_ERROR_WANT_READ) fail("the TLS handshake fails");
    return tls;
}

static void open_connection(struct connection *link, int queue) {
    struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons(atoi(option("port")))};
    server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    *link = (struct connection){.fd = socket(AF_INET, SOCK_STREAM, 0), .next_id = 1, .send_window = default_window};
    if (connect(link->fd, (struct sockaddr *)&server, sizeof server)) fail("cannot connect");
    setsockopt(link->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (atoi(option("tls"))) link->tls = start_tls(link->fd);
    epoll_ctl(queue, EPOLL_CTL_ADD, link->fd, &(struct epoll_event){.events = EPOLLIN, .data.ptr = link});
    link->streams = calloc(stream_count, sizeof *link->streams);
    for (int index = 0; index < stream_count; index++)
        link->streams[index].controller = calloc(1, sizeof(struct controller));
    link->input = malloc(input_max);
    // The acknowledgements of the input's frames are at most as large as those frames.
    link->output = link->output_end = malloc(input_max + stream_count * (body_max + frame_max + request_head_max));
    if (protocols[transport].greet) protocols[transport].greet(link);
}

static long server_cpu_us(void) {
    clockid_t clock;
    struct timespec time;
    pid_t server = atoi(option("server"));
    if (!server || !atoi(option("tls"))) return 0;
    // The server completes a handshake after the client.
    usleep(10000);
    if (clock_getcpuclockid(server, &clock) || clock_gettime(clock, &time)) fail("the server's process does not exist");
    return time.tv_sec * 1000000 + time.tv_nsec / 1000;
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
    operation = choice(
        "operation", (const char *[]){"put", "get", "list", "revert", "mixed", "delete", "fill", "update", NULL});
    root = option("root");
    shape = choice("shape", (const char *[]){"short", "registry", NULL});
    key_count = atol(option("keys"));
    value_bytes = atol(option("value"));
    stream_count = atol(option("streams"));
    keys_sent = atol(option("first"));
    keys_total = operation == UPDATE ? atol(option("updates")) : operation >= DELETE ? key_count : 0;
    ttl = atol(option("ttl"));
    lease = atol(option("lease"));
    revision = atol(option("revision"));
    if (key_count < 1 || key_count > keys_max) fail("expects 1 to 10,000,000 keys");
    if (value_bytes < 1 || value_bytes > value_max) fail("expects values of 1 to 1,000,000 bytes");
    if (transport > HTTP1 && value_bytes > unsplit_value_max) fail("this transport allows values of 8,000 bytes");
    if (stream_count < 1 || (transport == HTTP1 && stream_count > 1)) fail("the number of streams is wrong");
    if ((operation == MIXED || operation == UPDATE) && transport != GRPC) fail("mixed and update need gRPC");
    if ((operation == LIST || operation == DELETE) && transport > HTTP1) fail("list and delete need gRPC or HTTP");
    if (operation == REVERT && transport != HTTP2 && transport != HTTP1) fail("revert needs HTTP");
    if (shape == REGISTRY && transport != GRPC) fail("registry keys need gRPC");
}

static void size_buffers(void) {
    long put_max = value_bytes + key_max + 64;
    transaction_puts = fmax(1, fmin(transaction_puts_max, transaction_bytes / put_max));
    body_max = operation >= FILL ? transaction_puts * put_max : value_bytes + 3 * key_max + 64;
    body = malloc(body_max);
    // A response of HTTP/1.1 must fit completely.
    input_max = (1 << 18) + list_keys * value_bytes;
}

int main(int count, char **arguments) {
    (void)count;
    read_options(arguments);
    size_buffers();
    signal(SIGPIPE, SIG_IGN);
    // Each run draws other keys. Otherwise, it would find the versions that the previous one has left.
    srand48(now_us());
    if (atoi(option("slots"))) slot_salt = (uint64_t)now_us() << 16 | 1;
    is_forwarded = atoi(option("forward"));
    int link_count = atoi(option("connections")), queue = epoll_create1(0);
    struct connection *links = calloc(link_count, sizeof *links);
    long cpu_before = server_cpu_us();
    for (int index = 0; index < link_count; index++) open_connection(links + index, queue);
    long handshake_cpu = server_cpu_us() - cpu_before;
    long rate = atol(option("rate")), duration = atof(option("seconds")) * 1e6, began = now_us(), answered_at = began;
    while (true) {
        long now = now_us();
        bool is_late = now - began >= duration;
        bool is_over = operation >= DELETE ? keys_sent == keys_total || (duration && is_late) : is_late;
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
    printf("\"handshake_cpu\":%ld,", handshake_cpu);
    printf("\"max\":%ld,\"writes\":%ld,\"conflicts\":%ld,\"unsent\":%ld,\"client_cpu\":%ld}\n",
           percentile(100), writes, conflicts, keys_total - keys_sent, (long)clock());
    return 0;
}
