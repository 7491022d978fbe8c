// The protocols of rast and etcd for load.c: gRPC, HTTP/2 and HTTP/1.1.
//
// A response counts as refused unless its status is 200 or 201 and it has a body, which gRPC omits for an error.
#include <arpa/inet.h>

#include "load.h"
#include "load_protobuf.h"

enum { grpc_head = 5, frame_head = 9, receive_window = 1 << 28 };
enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, SETTINGS = 4, PING = 6, GOAWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4, INITIAL_WINDOW_SIZE = 4, setting_bytes = 6, default_window = 65535 };
// Entries of HPACK's static table.
enum { AUTHORITY = 1, METHOD_GET = 2, METHOD_POST = 3, PATH = 4, SCHEME_HTTP = 6, STATUS_200 = 8, CONTENT_TYPE = 31 };
enum { INDEXED = 0x80 };
// Field numbers and constants of etcd's messages.
enum { REQUEST_KEY = 1, PUT_VALUE = 2, OP_RANGE = 1, OP_PUT = 2, TXN_COMPARE = 1, TXN_SUCCESS = 2, TXN_FAILURE = 3 };
enum { COMPARE_TARGET = 2, COMPARE_KEY = 3, COMPARE_MOD_REVISION = 6, TARGET_MOD = 2 };
enum { RANGE_KVS = 2, KV_MOD_REVISION = 3, TXN_SUCCEEDED = 2, PUT_LEASE = 3, RANGE_END = 2, RANGE_LIMIT = 3 };

// The options of load.c with these names.
static long ttl, lease, revision;
static bool is_forwarded;
// Makes the slots of this run differ from those of others. 0 if PUTs have no Idempotency-Key.
static uint64_t slot_salt;
// The body of the request that is being queued.
static uint8_t *body;

static uint8_t *write_range(uint8_t *out, long key) { return wrap_field(out, REQUEST_KEY, write_key(out, key)); }

static uint8_t *write_put(uint8_t *out, long key) {
    out = wrap_field(out, REQUEST_KEY, write_key(out, key));
    out = wrap_field(out, PUT_VALUE, write_value(out));
    return lease ? write_integer_field(out, PUT_LEASE, lease) : out;
}

// A RangeRequest whose end is a zero byte, which stands for the end of the store.
static uint8_t *write_list(uint8_t *out, long key) {
    out = write_range(out, key);
    return write_integer_field(wrap_field(out, RANGE_END, write_number(out, 0, 1)), RANGE_LIMIT, list_keys);
}

// The TxnRequest with which kube-apiserver updates an object: write it if it is unchanged, and otherwise read it.
static uint8_t *write_swap(uint8_t *start, long key, uint64_t expected) {
    uint8_t *out = write_integer_field(start, COMPARE_TARGET, TARGET_MOD);
    out = wrap_field(out, COMPARE_KEY, write_key(out, key));
    out = wrap_field(start, TXN_COMPARE, write_integer_field(out, COMPARE_MOD_REVISION, expected));
    out = wrap_field(out, TXN_SUCCESS, wrap_field(out, OP_PUT, write_put(out, key)));
    return wrap_field(out, TXN_FAILURE, wrap_field(out, OP_RANGE, write_range(out, key)));
}

// A TxnRequest with many puts. etcd refuses one that writes a key twice.
static uint8_t *write_transaction(uint8_t *out) {
    long numbers[transaction_puts_max];
    for (int count = 0; count < transaction_puts && count < key_count;) {
        numbers[count] = operation == FILL ? keys_sent : uniform_key(key_count);
        int first = 0;
        while (numbers[first] != numbers[count]) first++;
        if (first < count) continue;
        out = wrap_field(out, TXN_SUCCESS, wrap_field(out, OP_PUT, write_put(out, numbers[count++])));
        if (++keys_sent == keys_total) break;
    }
    return out;
}

static uint8_t *write_message(uint8_t *out, struct controller *controller) {
    if (operation == PUT) return write_put(out, next_key());
    // A DeleteRangeRequest starts like a RangeRequest.
    if (operation == GET || operation == DELETE) return write_range(out, next_key());
    if (operation == LIST) return write_list(out, next_key());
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

static void queue_body(struct connection *link, uint32_t id, size_t bytes) {
    const uint8_t *next = body;
    for (; bytes > frame_max; next += frame_max, bytes -= frame_max) queue_frame(link, DATA, 0, id, next, frame_max);
    queue_frame(link, DATA, END_STREAM, id, next, bytes);
}

static void queue_window_update(struct connection *link, uint32_t bytes) {
    queue_frame(link, WINDOW_UPDATE, 0, 0, &(uint32_t){htonl(bytes)}, 4);
}

static bool is_read(const struct stream *stream) {
    return operation == GET || operation == LIST || (operation == MIXED && !stream->controller->revision);
}

static const char *grpc_path(const struct stream *stream) {
    if (is_read(stream)) return "/etcdserverpb.KV/Range";
    if (operation == DELETE) return "/etcdserverpb.KV/DeleteRange";
    return operation == PUT ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Txn";
}

static void queue_grpc(struct connection *link, struct stream *stream) {
    uint8_t head[request_head_max], *out = head;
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
    queue_body(link, stream->id, out - body);
}

// The key is as long as those of rast's own clients.
static const char *slot_key(const struct stream *stream) {
    static char key[80];
    sprintf(key, "rast-slot:%016lx:%ld:%016lx", slot_salt ^ (uintptr_t)stream, sent + 1, mrand48());
    return key;
}

// A request to rast's own API. Its body is in `body`.
struct request {
    const char *method;
    char target[96];
    long body_bytes;
};

static uint8_t *write_json_transaction(uint8_t *out) {
    out = write_text(out, "{\"then\":[");
    for (int count = 0; count < transaction_puts && keys_sent < keys_total; count++) {
        if (count) *out++ = ',';
        out = write_key(write_text(out, "{\"put\":{\"key\":\""), next_key());
        out = write_text(write_value(write_text(out, "\",\"value\":\"")), "\"}}");
    }
    return write_text(out, "]}");
}

static struct request next_request(void) {
    struct request request = {"POST"};
    uint8_t *target = (uint8_t *)request.target;
    if (operation == FILL) {
        write_text(target, "/txn");
        request.body_bytes = write_json_transaction(body) - body;
    } else if (operation == REVERT) {
        write_text(target, "/revert");
        request.body_bytes = sprintf((char *)body, "{\"prefix\":\"%.3s/\",\"to\":%ld}", root, revision - 1 + sent);
    } else if (operation == LIST) {
        request.method = "GET";
        sprintf((char *)write_key(write_text(target, "/kv?start="), next_key()), "&limit=%d", list_keys);
    } else {
        request.method = operation == GET ? "GET" : operation == PUT ? "PUT" : "DELETE";
        target = write_key(write_text(target, "/kv/"), next_key());
        if (ttl) sprintf((char *)target, "?ttl=%lds", ttl);
        if (operation == PUT) request.body_bytes = write_value(body) - body;
    }
    if (is_forwarded) strcat(request.target, strchr(request.target, '?') ? "&redirect=no" : "?redirect=no");
    return request;
}

static void queue_http2(struct connection *link, struct stream *stream) {
    struct request request = next_request();
    uint8_t head[request_head_max], *out = head;
    if (is_read(stream)) *out++ = INDEXED | METHOD_GET;
    else out = write_header(out, METHOD_GET, request.method);
    *out++ = INDEXED | SCHEME_HTTP;
    out = write_header(write_header(out, PATH, request.target), AUTHORITY, "localhost");
    if (slot_salt) {
        *out++ = 0;
        out = write_string(write_string(out, "idempotency-key"), slot_key(stream));
    }
    queue_frame(link, HEADERS, END_HEADERS | (request.body_bytes ? 0 : END_STREAM), stream->id, head, out - head);
    if (request.body_bytes) queue_body(link, stream->id, request.body_bytes);
}

static void queue_http1(struct connection *link, struct stream *stream) {
    struct request request = next_request();
    char *out = (char *)link->output_end;
    out += sprintf(out, "%s %s HTTP/1.1\r\nHost: localhost\r\n", request.method, request.target);
    if (slot_salt) out += sprintf(out, "Idempotency-Key: %s\r\n", slot_key(stream));
    if (request.body_bytes) out += sprintf(out, "Content-Length: %ld\r\n", request.body_bytes);
    link->output_end = mempcpy(mempcpy(out, "\r\n", 2), body, request.body_bytes);
}

static void greet_http2(struct connection *link) {
    link->output_end = write_text(link->output_end, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    uint8_t setting[setting_bytes];
    write_number(write_number(setting, INITIAL_WINDOW_SIZE, 2), receive_window, 4);
    queue_frame(link, SETTINGS, 0, 0, setting, setting_bytes);
    queue_window_update(link, receive_window);
}

// This program sends each body in one piece, so the server's window for a stream must have room for it.
static void take_settings(struct connection *link, const uint8_t *in, const uint8_t *end) {
    long window = default_window;
    for (; in < end; in += setting_bytes)
        if (read_number(in, 2) == INITIAL_WINDOW_SIZE) window = read_number(in + 2, 4);
    if (window < body_max) fail("the values are too large for the server's flow control window");
    queue_frame(link, SETTINGS, ACK, 0, "", 0);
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
    uint64_t found = seek_field(&reader, KV_MOD_REVISION);
    if (drand48() < 0.5) controller->revision = found;
    return found ? READ : REFUSED;
}

static void take_data(struct stream *stream, const uint8_t *payload, long bytes) {
    // HPACK's static table lacks the status 201, so the body has to show that a PUT has created its key.
    if (operation == PUT && bytes > 6 && !memcmp(payload, "{\"key\"", 6)) stream->is_ok = true;
    long room = body_start_max - stream->body_bytes;
    if (operation == MIXED && room > 0)
        memcpy(stream->controller->body_start + stream->body_bytes, payload, bytes < room ? bytes : room);
    stream->body_bytes += bytes;
}

static size_t take_frame(struct connection *link, const uint8_t *in, size_t available) {
    if (available < frame_head || available < frame_head + read_number(in, 3)) return 0;
    uint32_t bytes = read_number(in, 3), type = in[3], flags = in[4], id = read_number(in + 5, 4);
    const uint8_t *payload = in + frame_head;
    if (type == GOAWAY) fail("the server ends a connection");
    if (type == SETTINGS && !(flags & ACK)) take_settings(link, payload, payload + bytes);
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

static size_t take_response(struct connection *link, const uint8_t *in, size_t available) {
    const uint8_t *head_end = memmem(in, available, "\r\n\r\n", 4);
    if (!head_end) return 0;
    const char *length = memmem(in, head_end - in, "Content-Length:", 15);
    if (!length) fail("a response has no Content-Length");
    link->streams->body_bytes = atol(length + 15);
    size_t bytes = head_end + 4 - in + link->streams->body_bytes;
    if (available < bytes) return 0;
    link->streams->is_ok = !memcmp(in, "HTTP/1.1 20", 11);
    finish(link, link->streams);
    return bytes;
}
