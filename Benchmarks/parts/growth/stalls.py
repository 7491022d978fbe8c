"""The parts of `growth` that show how long large requests delay other clients."""
import argparse
import base64
import multiprocessing
import os
import sys
from collections.abc import Callable, Iterator
from typing import Any

from lib.cluster import die_with_parent
from parts import contenders
from parts.growth import large_requests
from parts.growth import small_reads
from parts.growth.probes import fill

PROCESSES = multiprocessing.get_context("fork")


def puts(prefix: str, numbers: range, size: int) -> dict[str, Any]:
    return {"then": [{"put": {"key": f"{prefix}{number}", "value": "v" * size}} for number in numbers]}


def long_entries(arguments: argparse.Namespace, folder: str) -> Iterator[tuple[str, float]]:
    node = contenders.SingleNode(folder, arguments.rast)
    node.start()

    def stall(method: str, path: str, request: Any = None) -> float:
        """The main thread's milliseconds from the request to its response."""
        before = node.main_thread_seconds()
        node.ask(method, path, request)
        return (node.main_thread_seconds() - before) * 1e3

    for _ in range(11):
        fill(node, "purged/{:08d}", 20_000, 8)
    yield "a compaction that drops 100,000 events, ms", stall("POST", "/v3/kv/compaction", {"revision": node.counter()})
    yield "a purge that drops 200,000 versions, ms", stall("DELETE", "/kv?prefix=purged/&history")

    fill(node, "small/{:08d}", 850_000, 8)
    node.ask("POST", "/txn", puts("undone/", range(1), 8))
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


def start_process(function: Callable[..., None], *arguments: Any) -> tuple[Any, Callable[[], Any]]:
    """Runs a function in a process of its own. Returns the process, and a function that waits for its next result."""
    receiver, sender = PROCESSES.Pipe(duplex=False)

    def run() -> None:
        die_with_parent()
        function(sender.send, *arguments)

    process = PROCESSES.Process(target=run, daemon=True)
    process.start()
    sender.close()

    def next_result() -> Any:
        try:
            return receiver.recv()
        except EOFError:
            raise SystemExit(f"growth: {function.__module__} failed") from None

    return process, next_result


def term(cluster: contenders.Rast) -> int:
    cluster.find_leader()
    return int(cluster.ask("GET", "/status")["cluster"]["term"])


def beside_large_requests(arguments: argparse.Namespace, folder: str) -> Iterator[tuple[str, float]]:
    refused, elections = 0, 0
    for title, prepare in large_requests.KINDS.items():
        cluster = contenders.Rast(folder, arguments.rast)
        cluster.start()
        cluster.ask("PUT", "/kv/small", 0)
        over = PROCESSES.Event()
        load, next_result = start_process(large_requests.run, prepare, cluster, arguments.seconds, over)
        next_result()
        first_term = term(cluster)
        _, small_result = start_process(small_reads.measure, cluster.ports, cluster.port, arguments.seconds)
        seconds, failures = small_result()
        over.set()
        responses = ", ".join(f"{count:,} × {status}" for status, count in next_result().most_common())
        print(f"growth: responses to {title}: {responses}", file=sys.stderr, flush=True)
        load.kill()
        load.join()
        refused += failures
        elections += term(cluster) - first_term
        cluster.stop()
        # The next kind starts with an idle disk.
        os.sync()
        yield f"beside {title}: p99, ms", sorted(seconds)[int(0.99 * len(seconds))] * 1e3
        yield f"beside {title}: maximum, ms", max(seconds) * 1e3
    yield "refused small requests", refused
    yield "elections", elections
