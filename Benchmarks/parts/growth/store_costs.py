"""The parts of `growth` whose costs grow with the store."""
import argparse
import glob
import pathlib
import subprocess
import time
from collections.abc import Iterator

from lib.cluster import die_with_parent
from parts import contenders
from parts.growth.preload import fill
from parts.load import KEY_BYTES, Keys

VALUE_BYTES = 1_000
SMALL = Keys(10_000, 64)
# A node returns free memory to the kernel some seconds after its store has shrunk.
SETTLING_SECONDS = 15


def log_bytes_written(node: contenders.Rast) -> int:
    """The bytes that all threads but that of snapshots have written to the disk, with zeros and padding."""
    total = 0
    for task in glob.glob(f"/proc/{node.running[1].pid}/task/*"):
        with open(f"{task}/comm") as name, open(f"{task}/io") as counters:
            if name.read().strip() != "snapshots":
                total += int(dict(line.split(": ") for line in counters)["write_bytes"])
    return total


def filled_node(arguments: argparse.Namespace, folder: pathlib.Path, megabytes: int, *flags: str) -> contenders.Rast:
    node = contenders.Rast("rast", arguments.rast, folder, *flags, nodes=[1])
    node.launch()
    fill(node, "data/{:08d}", megabytes * 1_000_000 // VALUE_BYTES, VALUE_BYTES)
    return node


def one_interval(node: contenders.Rast) -> Iterator[tuple[str, float]]:
    """Writes until the next snapshot begins, and kills the node at that moment, when its log is longest."""
    SMALL.fill(node.port)
    node.take_snapshot(1)
    names, written, revision = node.snapshot_names(1), log_bytes_written(node), node.counter()
    while node.snapshot_names(1) == names:
        SMALL.require(node.port, "HTTP/1.1", "put", connections=64, streams=1, seconds=0.25)
    writes, written = node.counter() - revision, log_bytes_written(node) - written
    yield "start at the end of an interval, s", node.restart(1)
    node.take_snapshot(1)
    snapshot, payload = node.send("GET", "/status")["disk"]["snapshotBytes"], writes * (KEY_BYTES + SMALL.value_bytes)
    yield "snapshot, MB", snapshot / 1e6
    yield "small writes between two snapshots", writes
    yield "bytes of log for each byte of them", written / payload
    yield "bytes of snapshots for each byte of them", snapshot / payload


def delete_all(node: contenders.Rast, megabytes: int) -> Iterator[tuple[str, float]]:
    yield "memory, MB", node.resident_bytes() / 1e6
    # Each prefix has 10,000 keys.
    prefixes = [f"data/{number:04d}" for number in range(megabytes * 1_000_000 // VALUE_BYTES // 10_000 + 1)]
    for prefix in [*prefixes, "svc/"]:
        node.send("DELETE", f"/kv?prefix={prefix}&partial=yes&timeout=60s")
    time.sleep(SETTLING_SECONDS)
    yield "memory after deleting all keys, MB", node.resident_bytes() / 1e6
    node.take_snapshot(1)
    node.restart(1)
    yield "memory after a further start, MB", node.resident_bytes() / 1e6


def snapshots(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    for megabytes in arguments.megabytes:
        node = filled_node(arguments, folder, megabytes)
        for title, figure in [*one_interval(node), *delete_all(node, megabytes)]:
            yield f"{megabytes:,} MB: {title}", figure
        node.remove()


def replay(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    for megabytes in arguments.megabytes:
        node = filled_node(arguments, folder, megabytes, "--snapshot-bytes=8GiB", "--snapshot-entries=100000000")
        yield f"{megabytes:,} MB: start from the log alone, s", node.restart(1)
        yield f"{megabytes:,} MB: CPU time of that start, s", node.cpu_seconds()
        yield f"{megabytes:,} MB: memory after it, MB", node.resident_bytes() / 1e6
        node.remove()


def listing(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    cluster = contenders.Rast("rast", arguments.rast, folder)
    cluster.launch()
    fill(cluster, "list/{:027d}", arguments.keys, 256)
    cluster.settled_cpu_seconds()
    # Python would be slower than the node.
    command = ["curl", "-sf", "--noproxy", "*", "-o", "/dev/null", "-w", "%{speed_download}"]
    command += ["-H", "Accept: application/x-ndjson", f"http://127.0.0.1:{cluster.port}/kv?prefix=list/"]
    speed = float(subprocess.check_output(command, preexec_fn=die_with_parent))
    yield f"list of {arguments.keys:,} keys of 256 bytes as a stream, MB/s", speed / 1e6
