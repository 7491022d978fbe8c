"""The part of `growth` that shows how long large log entries delay other clients."""
import argparse
import base64
import pathlib
from collections.abc import Iterator
from typing import Any

from parts import contenders
from parts.growth.preload import fill


def puts(prefix: str, numbers: range, size: int) -> dict[str, Any]:
    return {"then": [{"put": {"key": f"{prefix}{number}", "value": "v" * size}} for number in numbers]}


def long_entries(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    node = contenders.Rast("rast", arguments.rast, folder, nodes=[1])
    node.launch()

    def stall(method: str, path: str, request: Any = None) -> float:
        """The main thread's milliseconds from the request to its response."""
        before = node.main_thread_seconds()
        node.send(method, path, request)
        return (node.main_thread_seconds() - before) * 1e3

    for _ in range(11):
        fill(node, "purged/{:08d}", 20_000, 8)
    yield "a compaction that drops 100,000 events, ms", stall("POST", "/v3/kv/compaction", {"revision": node.counter()})
    yield "a purge that drops 200,000 versions, ms", stall("DELETE", "/kv?prefix=purged/&history")

    fill(node, "small/{:08d}", 850_000, 8)
    node.send("POST", "/txn", puts("undone/", range(1), 8))
    undone = node.counter()
    fill(node, "later/{:08d}", 130_000, 8)
    yield "an undo beyond the watch history, in a million keys, ms", stall("POST", "/undo", {"revisions": [undone]})

    # The first pass creates the keys. The versions of the others exceed their budget of 64 MiB.
    yield "the slowest of 300 transactions of 1,000 puts, while the versions fill their budget, ms", max(
        stall("POST", "/txn", puts("large/", range(first, first + 1_000), 600))
        for _ in range(3) for first in range(0, 100_000, 1_000))
    first, end = (base64.b64encode(key).decode() for key in (b"large/", b"large0"))
    yield "a delete of 100,000 keys of 600 bytes, through etcd's API, ms", stall(
        "POST", "/v3/kv/deleterange", {"key": first, "range_end": end})
