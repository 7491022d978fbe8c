"""The parts of `growth` whose costs grow with the number of clients."""
import argparse
import json
import socket
import time
from collections.abc import Callable, Iterator

from parts import contenders
from parts import programs
from parts.growth import large_requests
from parts.growth.probes import open_request, watch
from parts.load import Keys

WRITES_A_SECOND = 1_000
LEASE_SECONDS = 30
GRANTS_AT_ONCE = 2_000


def idle_kilobytes(arguments: argparse.Namespace, folder: str, connect: Callable[[int], socket.socket]) -> float:
    """The leader's memory for each of many connections. A new cluster has no freed memory that they could reuse."""
    count = 10 * arguments.watchers
    cluster = contenders.Rast(folder, arguments.rast, [f"--max-connections={max(2 * count, 10_000)}"])
    cluster.start()
    cluster.settled_cpu_seconds()
    before = cluster.processes[cluster.leader].resident_bytes()
    links = [connect(cluster.port) for _ in range(count)]
    growth = cluster.processes[cluster.leader].resident_bytes() - before
    cluster.stop()
    for link in links:
        link.close()
    return float(growth / count / 1e3)


def watchers(arguments: argparse.Namespace, folder: str) -> Iterator[tuple[str, float]]:
    count = arguments.watchers
    cluster = contenders.Rast(folder, arguments.rast)
    cluster.start()
    nodes = [cluster.endpoint(index) for index in range(cluster.nodes)]
    delays = programs.run("fanout", nodes[cluster.leader], count, WRITES_A_SECOND, arguments.seconds, *nodes)
    cluster.stop()
    yield f"p50 of events to {count:,} watchers of one key at {WRITES_A_SECOND:,} writes per second, ms", delays["p50"]
    yield "p99 of those events, ms", delays["p99"]
    yield f"memory for each of {10 * count:,} idle watchers, KB", idle_kilobytes(
        arguments, folder, lambda port: watch(port, "idle"))
    yield "memory for each of as many idle connections, KB", idle_kilobytes(
        arguments, folder, lambda port: open_request(port, "/livez"))


def leases(arguments: argparse.Namespace, folder: str) -> Iterator[tuple[str, float]]:
    cluster = contenders.Rast(folder, arguments.rast)
    cluster.start()
    grant = large_requests.request("POST", "/leases", json.dumps({"ttl": f"{LEASE_SECONDS}s"}).encode(), fields="")
    client = large_requests.Client(cluster)
    for first in range(0, arguments.leases, GRANTS_AT_ONCE):
        client.send_pipelined(min(GRANTS_AT_ONCE, arguments.leases - first) * [grant])
    status = cluster.ask("GET", "/status")
    if status["store"]["leases"] != arguments.leases:
        raise SystemExit(f"growth: only {status['store']['leases']:,} leases exist at once: use fewer --leases")
    # A new leader restarts the TTL of all leases, so they expire together.
    cluster.ask("POST", "/cluster/leader", {})
    contenders.wait_for("new leader", lambda: not cluster.leads(cluster.leader))
    cluster.find_leader()
    due = time.monotonic() + LEASE_SECONDS
    time.sleep(LEASE_SECONDS - 1)
    contenders.wait_for("end of the leases", lambda: not cluster.ask("GET", "/status")["store"]["leases"], every=0.01)
    yield f"delay of the last of {arguments.leases:,} leases that expire at once, s", time.monotonic() - due


def threads(arguments: argparse.Namespace, folder: str) -> Iterator[tuple[str, float]]:
    keys = Keys(10_000, 64)
    for count in range(3):
        cluster = contenders.Rast(folder, arguments.rast, [f"--io-threads={count}"])
        cluster.start()
        keys.fill(cluster.port)
        for operation in ("put", "get"):
            before = cluster.main_thread_seconds()
            done = keys.require(
                cluster.port, "HTTP/1.1", operation, connections=256, streams=1, seconds=arguments.seconds)
            each = (cluster.main_thread_seconds() - before) / done["requests"]
            yield f"--io-threads {count}: main thread, µs a {operation.upper()}", each * 1e6
        cluster.stop()
