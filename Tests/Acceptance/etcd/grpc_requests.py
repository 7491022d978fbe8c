"""Random requests of etcd's API, and the unusual encodings that Protocol Buffers allow for them."""
import random
from typing import Any

from google.protobuf.descriptor import FieldDescriptor

KEYS = (b"a", b"a/1", b"a/2", b"b", b"b\x00", b"c\xff\xfe", "é".encode(), b"k" * 127, b"k" * 128)
LEASES = (1, 127, 128, -1, -2**62, 2**63 - 1)
EXTREMES = (-1, -2**63, 2**31, 2**32, 2**63 - 1)
# With these, the length of a value or of a message around it grows from one byte to two, or from two to three.
LENGTHS = (*range(70, 130), *range(16_320, 16_386))
# The probability that a field is set, where the usual one would make most requests invalid or empty.
CHANCES = {"key": 0.99, "value": 0.8, "ID": 1, "TTL": 1, "keys": 0.7, "prev_kv": 0.6, "range_end": 0.5, "lease": 0.15,
           "ignore_value": 0.05, "ignore_lease": 0.05, "count_only": 0.1, "revision": 0.15, "start_revision": 0.9,
           "min_mod_revision": 0.1, "max_mod_revision": 0.1, "min_create_revision": 0.1, "max_create_revision": 0.1}
VARINT, FIXED64, DELIMITED, FIXED32 = 0, 1, 2, 5


def varint(number: int) -> bytes:
    number %= 2**64
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encoded(number: int, value: int | bytes) -> bytes:
    if isinstance(value, int):
        return varint(number << 3 | VARINT) + varint(value)
    return varint(number << 3 | DELIMITED) + varint(len(value)) + value


class Requests:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        # The store's revision, so that most requests name one that exists.
        self.revision = 1

    def fill(self, message: Any, depth: int = 0) -> Any:
        """Sets random fields. It follows the message's descriptor, so it leaves none out."""
        message.SetInParent()
        chosen = [self.random.choice(oneof.fields) for oneof in message.DESCRIPTOR.oneofs]
        for field in message.DESCRIPTOR.fields:
            target = getattr(message, field.name)
            if field.label == FieldDescriptor.LABEL_REPEATED:
                for _ in range(self.random.choice((0, 1, 1, 2, 3)) if depth < 5 else 0):
                    if field.message_type:
                        self.fill(target.add(), depth + 1)
                    else:
                        target.append(self.value(field))
            elif field in chosen if field.containing_oneof else self.random.random() < CHANCES.get(field.name, 0.3):
                if field.message_type:
                    self.fill(target, depth + 1)
                else:
                    setattr(message, field.name, self.value(field))
        return message

    def value(self, field: Any) -> Any:
        choice = self.random.choice
        if field.enum_type:
            return choice(field.enum_type.values).number
        if field.type == FieldDescriptor.TYPE_BOOL:
            return True
        if field.name == "value":
            return self.random.randbytes(choice((0, 1, 1, 2, choice(LENGTHS))))
        if field.type == FieldDescriptor.TYPE_BYTES:
            return choice(KEYS + (b"\x00", b"z") * 3 if field.name == "range_end" else KEYS)
        if field.name in ("ID", "lease"):
            return choice(LEASES)
        if field.name == "TTL":
            # No lease expires during a run.
            return choice((16_383, 16_384, 100_000, 2**63 - 1))
        recent = max(self.revision - self.random.randrange(20), 1)
        return choice((0, 1, 2, choice(EXTREMES), *[recent if "revision" in field.name else 3] * 4))

    def scrambled(self, message: Any) -> bytes:
        """An encoding that the library reads as `message`, but would not write."""
        data = self.encode(message)
        again = type(message).FromString(data)
        again.DiscardUnknownFields()
        assert again == message, "the test's own encoding is wrong"
        return data

    def encode(self, message: Any) -> bytes:
        fields = [self.occurrences(message, field) for field in message.DESCRIPTOR.fields]
        fields.append([self.unknown() for _ in range(self.random.randrange(3))])
        # The occurrences of one field keep their order.
        turns = [occurrences for occurrences in fields for _ in occurrences]
        self.random.shuffle(turns)
        return b"".join(occurrences.pop(0) for occurrences in turns)

    def occurrences(self, message: Any, field: Any) -> list[bytes]:
        value = getattr(message, field.name)
        if field.label == FieldDescriptor.LABEL_REPEATED:
            if field.message_type:
                return [encoded(field.number, self.encode(element)) for element in value]
            packed = self.random.randint(0, len(value))
            return [encoded(field.number, b"".join(map(varint, value[:packed]))),
                    *(encoded(field.number, element) for element in value[packed:])]
        if (field.message_type or field.containing_oneof) and not message.HasField(field.name):
            return []
        if field.message_type:
            return [encoded(field.number, self.encode(value))]
        if not value and not field.containing_oneof and self.random.random() < 0.7:
            return []
        value = value.encode() if isinstance(value, str) else value
        # The last occurrence counts.
        overridden = [1 if isinstance(value, int) else b"x"] if self.random.random() < 0.1 else []
        return [encoded(field.number, each) for each in (*overridden, value)]

    def unknown(self) -> bytes:
        number = self.random.choice((15, 16, 65, 2_048, 2**29 - 1))
        return self.random.choice((
            encoded(number, self.random.choice(EXTREMES)),
            encoded(number, self.random.randbytes(self.random.choice((0, 3, 128)))),
            varint(number << 3 | FIXED64) + self.random.randbytes(8),
            varint(number << 3 | FIXED32) + self.random.randbytes(4)))
