// ZooKeeper's client protocol for load.c. A key is a znode, and its folders are the parent znodes.
//
// Each message starts with its length. Numbers are big-endian, and strings and values are preceded by their length.
#include <sys/socket.h>
#include <unistd.h>

#include "load.h"

enum { ZK_ERROR = -1, ZK_CREATE = 1, ZK_GET_DATA = 4, ZK_SET_DATA = 5, ZK_MULTI = 14 };
enum { ZK_ANY_VERSION = -1, ZK_ALL_PERMISSIONS = 31, ZK_PERSISTENT = 0 };
// A response has its length, the request's id, an 8-byte transaction id, an error code, and then its body.
enum { zk_error_at = 16, zk_body_at = 20 };

static uint8_t *write_int(uint8_t *out, int32_t number) { return write_number(out, number, 4); }

// Fills in the four bytes at `start` with the length of what follows them.
static uint8_t *close_length(uint8_t *start, uint8_t *end) {
    write_int(start, end - start - 4);
    return end;
}

static uint8_t *write_zk_string(uint8_t *out, const char *text) { return close_length(out, write_text(out + 4, text)); }

static uint8_t *write_zk_value(uint8_t *out) { return close_length(out, write_value(out + 4)); }

// The path of a key, or with `levels_up` that of one of its folders.
static uint8_t *write_path(uint8_t *start, long key, int levels_up) {
    uint8_t *end = write_key(write_text(start + 4, "/"), key);
    while (levels_up--) end = memrchr(start + 4, '/', end - start - 4);
    return close_length(start, end);
}

static uint8_t *write_multi_header(uint8_t *out, int32_t type, bool is_last) {
    return write_int(write_number(write_int(out, type), is_last, 1), -1);
}

static uint8_t *write_create(uint8_t *out, long key, int levels_up) {
    out = write_path(write_multi_header(out, ZK_CREATE, false), key, levels_up);
    out = levels_up ? write_int(out, 0) : write_zk_value(out);
    // An access control list with one entry.
    out = write_int(write_int(out, 1), ZK_ALL_PERMISSIONS);
    out = write_zk_string(write_zk_string(out, "world"), "anyone");
    return write_int(out, ZK_PERSISTENT);
}

// The first key of a folder also creates the folder, so a fill must use a single connection.
static uint8_t *write_creates(uint8_t *out) {
    enum { three_creates_max = 3 * (key_max + 64) };
    const uint8_t *last_start = out + frame_max - three_creates_max - value_bytes;
    for (int count = 0; count < transaction_puts_max && out <= last_start && keys_sent < keys_total; count++) {
        long key = next_key();
        if (key == 0) out = write_create(out, key, 2);
        if (key < folder_count) out = write_create(out, key, 1);
        out = write_create(out, key, 0);
    }
    return write_multi_header(out, -1, true);
}

static void queue_zookeeper(struct connection *link, struct stream *stream) {
    uint8_t *out = write_int(link->output_end + 4, stream->id);
    if (operation == FILL) {
        out = write_creates(write_int(out, ZK_MULTI));
    } else if (operation == PUT) {
        out = write_path(write_int(out, ZK_SET_DATA), next_key(), 0);
        out = write_int(write_zk_value(out), ZK_ANY_VERSION);
    } else {
        out = write_path(write_int(out, ZK_GET_DATA), next_key(), 0);
        out = write_number(out, false, 1);  // Sets no watch.
    }
    link->output_end = close_length(link->output_end, out);
}

// Opens a session. All fields of the request are zero, except its length, the timeout and the length of the password.
static void greet_zookeeper(struct connection *link) {
    enum { timeout_at = 16, password_at = 28, password_bytes = 16, timeout_ms = 40000 };
    uint8_t request[password_at + 4 + password_bytes] = {0}, *in = link->input;
    write_int(request + timeout_at, timeout_ms);
    write_int(request + password_at, password_bytes);
    close_length(request, request + sizeof request);
    if (write(link->fd, request, sizeof request) != sizeof request) fail("cannot send");
    ssize_t bytes = recv(link->fd, in, 4, MSG_WAITALL) == 4 ? read_number(in, 4) : 0;
    if (!bytes || bytes > frame_max || recv(link->fd, in, bytes, MSG_WAITALL) != bytes) fail("cannot open a session");
}

static size_t take_zookeeper(struct connection *link, const uint8_t *in, size_t available) {
    if (available < 4 || available - 4 < read_number(in, 4)) return 0;
    size_t bytes = 4 + read_number(in, 4);
    struct stream *stream = oldest_stream(link);
    if (bytes > zk_body_at && read_number(in + 4, 4) == stream->id && !read_number(in + zk_error_at, 4)) {
        // A read starts with the length of the value. A failed transaction has no error code, but results of that type.
        int32_t first = read_number(in + zk_body_at, 4);
        stream->is_ok = operation != FILL || first != ZK_ERROR;
        stream->body_bytes = operation == GET ? first : (long)bytes - zk_body_at;
    }
    finish(link, stream);
    return bytes;
}
