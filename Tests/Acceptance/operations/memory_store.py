"""The writes of check-memory, which keep a store full while they overwrite, resize or delete its keys.

Keys are numbered, and consecutive numbers are in different folders, so each transaction touches the whole tree. A
*batch* is the range of numbers that one transaction writes. It has one of two *layouts* that need about the same
memory: a small value for every number, or a large value for every fourth. Changing to large values therefore frees
gaps that are too small for the new records, which is the worst case for an allocator.
"""
import base64
import itertools
import json
import random
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple, TypeVar

from memory_nodes import LimitedCluster, Link

Item = TypeVar("Item")

FOLDERS, CONNECTIONS = 1_000, 4
STEPS_MAX, BATCH_BYTES, VALUE_BYTES_MAX, DELETED_KEYS_MAX = 1_000, 256 << 10, 1 << 20, 100_000
# The memory of a record besides its value, and the most that rounding by the allocator changes it.
RECORD_BYTES, ROUNDING_BYTES = 131, 16
STRIDE = 4
# A node may reject growth until it has released the memory of deleted keys.
FILL_PATIENCE_SECONDS = 60
TRANSACTION = "/txn?redirect=no&timeout=60s"
# Random, so that backups are large although they are compressed.
TEXT = base64.b64encode(random.randbytes(3 << 20))


class Layout(NamedTuple):
    stride: int
    value_bytes: int


def layouts(value_bytes: int) -> tuple[Layout, Layout]:
    """The layout with this value size, and the other one, which is slightly smaller."""
    grown = STRIDE * (value_bytes + RECORD_BYTES - ROUNDING_BYTES) - RECORD_BYTES
    if grown <= VALUE_BYTES_MAX:
        return Layout(1, value_bytes), Layout(STRIDE, grown)
    return Layout(STRIDE, value_bytes), Layout(1, value_bytes // STRIDE - RECORD_BYTES - ROUNDING_BYTES)


def key(number: int) -> bytes:
    """The 24-byte key of Benchmarks/parts/c/load_keys.h."""
    return b"svc/team-%03d/key-%07d" % (number % FOLDERS, number)


def steps(before: bytes, numbers: Iterable[int], after: bytes) -> list[bytes]:
    """The same step for each key, as at most one element."""
    keys = (after + b"," + before).join(map(key, numbers))
    return [before + keys + after] if keys else []


class Store:
    """Writes through the node `entry`, and remembers the layout of each batch that exists."""

    def __init__(self, cluster: LimitedCluster, value_bytes: int) -> None:
        self.cluster, self.entry = cluster, cluster.leader()
        self.usual, self.other = layouts(value_bytes)
        small_bytes = min(self.usual.value_bytes, self.other.value_bytes)
        self.batch_numbers = STRIDE * max(1, min(STEPS_MAX, BATCH_BYTES // small_bytes) // STRIDE)
        self.batches: dict[int, Layout] = {}
        # A node that is short of memory reports its store's present size as the limit, so this is the highest one.
        self.bytes_max = 0
        self.counters_lock = threading.Lock()
        self.written_keys = self.written_bytes = self.written_batches = 0

    def key_count(self) -> int:
        return sum(self.batch_numbers // layout.stride for layout in self.batches.values())

    def numbers(self, batch: int) -> range:
        return range(batch * self.batch_numbers, (batch + 1) * self.batch_numbers)

    def shuffled(self) -> list[int]:
        return random.sample(list(self.batches), len(self.batches))

    def in_parallel(self, work: Callable[[Link, Item], object], items: Iterable[Item]) -> None:
        remaining, lock = iter(items), threading.Lock()

        def take() -> list[Item]:
            with lock:
                return list(itertools.islice(remaining, 1))

        def run(_: int) -> None:
            with Link(self.cluster, self.entry) as link:
                while taken := take():
                    work(link, taken[0])

        with ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(run, range(CONNECTIONS)))

    def write(self, link: Link, batch: int, layout: Layout) -> bool:
        """Gives a batch this layout and new values. Returns false if the store is too full."""
        numbers, start = self.numbers(batch), random.randrange(len(TEXT) - layout.value_bytes)
        kept = numbers[::layout.stride]
        is_thinned = self.batches.get(batch, layout).stride < layout.stride
        deleted = [number for number in numbers if number % STRIDE] if is_thinned else []
        deletes = steps(b'{"delete":{"key":"', deleted, b'"}}')
        puts = steps(b'{"put":{"key":"', kept, b'","value":"%s"}}' % TEXT[start:start + layout.value_bytes])
        body = b'{"then":[%s]}' % b",".join(deletes + puts)
        if link.attempt("POST", TRANSACTION, body) is None:
            return False
        with self.counters_lock:
            self.batches[batch] = layout
            self.written_keys += len(kept)
            self.written_bytes += len(body)
            self.written_batches += 1
        return True

    def remove(self, link: Link, batch: int) -> None:
        deletes = steps(b'{"delete":{"key":"', self.numbers(batch), b'"}}')
        link.ask("POST", TRANSACTION, b'{"then":[%s]}' % deletes[0])
        del self.batches[batch]

    def missing_batches(self) -> Iterator[int]:
        return (batch for batch in itertools.count() if batch not in self.batches)

    def fill(self) -> None:
        """Adds batches until the store has reached its limit."""
        is_rejected = threading.Event()

        def add(link: Link, batch: int) -> None:
            if not self.write(link, batch, self.usual):
                is_rejected.set()

        batch_bytes = self.batch_numbers // self.usual.stride * (self.usual.value_bytes + RECORD_BYTES)
        grown_at, count = time.monotonic(), len(self.batches)
        with Link(self.cluster, self.entry) as link:
            while True:
                is_rejected.clear()
                self.in_parallel(add, itertools.takewhile(lambda _: not is_rejected.is_set(), self.missing_batches()))
                # Without other writes in flight, the limit is exact.
                while self.write(link, next(self.missing_batches()), self.usual):
                    pass
                store = link.status()["store"]
                self.bytes_max = max(self.bytes_max, store["maxBytes"])
                if store["memoryBytes"] + 2 * batch_bytes >= 0.98 * self.bytes_max:
                    return
                if len(self.batches) > count:
                    grown_at, count = time.monotonic(), len(self.batches)
                if time.monotonic() > grown_at + FILL_PATIENCE_SECONDS:
                    raise SystemExit(f"new keys are rejected, although the store is not full: {store}")
                self.cluster.pause(0.5)

    def overwrite(self, is_over: Callable[[], bool]) -> None:
        """Overwrites all batches in random order, repeatedly."""
        def rewrite(link: Link, batch: int) -> None:
            if not self.write(link, batch, self.batches[batch]):
                raise SystemExit("an overwrite with values of the same size fails with store_full")

        passes = itertools.chain.from_iterable(self.shuffled() for _ in itertools.count())
        self.in_parallel(rewrite, itertools.takewhile(lambda _: not is_over(), passes))

    def resize(self) -> None:
        """Changes all batches to the other layout, and back."""
        def change(link: Link, batch: int) -> None:
            # A full store may reject a transaction for its puts, regardless of its deletes.
            if not self.write(link, batch, layout):
                self.remove(link, batch)
                self.write(link, batch, layout)

        for layout in (self.other, self.usual):
            count = len(self.batches)
            self.in_parallel(change, self.shuffled())
            if len(self.batches) < 0.9 * count - CONNECTIONS:
                raise SystemExit(f"only {len(self.batches)} of {count} batches fit after a change of value sizes")
        self.fill()

    def refill(self) -> None:
        """Deletes all keys with the largest deletes that etcd's API allows, and fills the store again."""
        keys_per_folder = self.numbers(max(self.batches)).stop // FOLDERS + 1
        width = min(FOLDERS, DELETED_KEYS_MAX // keys_per_folder)

        def delete(link: Link, first: int) -> None:
            bounds = b"svc/team-%03d/" % first, b"svc/team-%03d0" % (min(first + width, FOLDERS) - 1)
            start, end = (base64.b64encode(bound).decode() for bound in bounds)
            link.ask("POST", "/v3/kv/deleterange", json.dumps({"key": start, "range_end": end}).encode())

        self.in_parallel(delete, range(0, FOLDERS, width))
        self.batches.clear()
        with Link(self.cluster, self.entry) as link:
            if left := link.ask("GET", "/kv?prefix=svc/&count&redirect=no")["count"]:
                raise SystemExit(f"{left} keys are left after all were deleted")
        self.fill()
