// The state that load.c shares with its protocols, and the interface that each protocol implements.
#pragma once
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "load_keys.h"

enum { body_start_max = 256, frame_max = 16384, request_head_max = 256, list_keys = 10 };
// etcd allows 128 operations in a transaction, and starts with a flow control window of 64 kB.
enum { transaction_puts_max = 100, transaction_bytes = 32000 };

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
    // NULL without TLS.
    SSL *tls;
    uint32_t next_id;
    long in_flight, send_window, unreported_bytes;
    struct stream *streams;
    size_t input_bytes;
    uint8_t *input, *output, *output_end;
};

struct protocol {
    // Queues or sends the first bytes of a connection. Optional.
    void (*greet)(struct connection *);
    // Appends a request to the connection's output.
    void (*queue)(struct connection *, struct stream *);
    // Handles the first message of the input. Returns its size, or 0 if it is incomplete.
    size_t (*take)(struct connection *, const uint8_t *in, size_t available);
};

// The operations from DELETE on stop after `keys_total` keys.
static enum { PUT, GET, LIST, REVERT, MIXED, DELETE, FILL, UPDATE } operation;
static enum shape shape;
static long key_count, value_bytes, stream_count, keys_total, keys_sent, sent;
// The number of puts in a transaction, and the largest size of a request's body.
static long transaction_puts, body_max;

// Counts a stream's response, and frees the stream.
static void finish(struct connection *link, struct stream *stream);

_Noreturn static void fail(const char *reason) {
    fprintf(stderr, "load: %s\n", reason);
    exit(1);
}

static long next_key(void) { return operation == FILL || operation == DELETE ? keys_sent++ : uniform_key(key_count); }

// The request that is answered next, in a protocol whose responses arrive in order.
static struct stream *oldest_stream(struct connection *link) {
    for (struct stream *stream = link->streams; stream < link->streams + stream_count; stream++)
        if (stream->id == link->next_id - 2 * link->in_flight) return stream;
    fail("a response has no request");
}

static uint32_t read_number(const uint8_t *in, int bytes) {
    uint32_t number = 0;
    while (bytes--) number = number << 8 | *in++;
    return number;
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

static uint8_t *write_text(uint8_t *out, const char *text) { return mempcpy(out, text, strlen(text)); }
