// The part of the protobuf encoding that load.c needs. Each writer returns the end of what it wrote.
#include <stdint.h>
#include <string.h>

enum { VARINT = 0, LENGTH_DELIMITED = 2 };

static uint8_t *write_varint(uint8_t *out, uint64_t number) {
    for (; number > 127; number >>= 7) *out++ = number | 0x80;
    *out++ = number;
    return out;
}

static uint8_t *write_integer_field(uint8_t *out, int field, uint64_t number) {
    return write_varint(write_varint(out, field << 3 | VARINT), number);
}

// Turns the bytes from `start` to `end` into a field, by inserting a tag and a length in front of them.
static uint8_t *wrap_field(uint8_t *start, int field, uint8_t *end) {
    uint8_t head[20];
    size_t head_bytes = write_varint(write_varint(head, field << 3 | LENGTH_DELIMITED), end - start) - head;
    memmove(start + head_bytes, start, end - start);
    memcpy(start, head, head_bytes);
    return end + head_bytes;
}

// The unread part of a message, which may be truncated.
struct reader {
    const uint8_t *next, *end;
};

// Returns 0 if the number is incomplete.
static uint64_t read_varint(struct reader *reader) {
    uint64_t number = 0;
    for (int shift = 0; shift < 64 && reader->next < reader->end; shift += 7) {
        uint8_t byte = *reader->next++;
        number |= (uint64_t)(byte & 127) << shift;
        if (byte < 128) return number;
    }
    return 0;
}

// Returns the value of an integer field, or 0 if it is absent. For a nested message, returns its length and leaves the
// reader at its first field. etcd's responses contain no other wire types.
static uint64_t seek_field(struct reader *reader, uint64_t field) {
    while (reader->next < reader->end) {
        uint64_t tag = read_varint(reader);
        uint64_t number = read_varint(reader);
        if (tag >> 3 == field) return number;
        if ((tag & 7) != LENGTH_DELIMITED) continue;
        if (number > (uint64_t)(reader->end - reader->next)) break;
        reader->next += number;
    }
    return 0;
}
