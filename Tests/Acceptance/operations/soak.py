"""Runs three nodes at their limits under every kind of request, and checks that their resources level off.

The nodes have default flags, a memory limit (`ulimit -d`), and volumes of the size that machines.md asks for. The run
fails if a node ends, an election happens, a disk is full, or a resource keeps growing. It also fails if the load has
not reached the limits, or if it cannot mount its volumes. That needs root or user namespaces.
"""
import argparse
import dataclasses
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Sequence

from lib.cluster import NODES, RAST, Cluster, Word, can_run, missing
from soak_clients import Clients

MIB = 1 << 20
# Descriptors of a node besides those of its clients: files, peers, epoll.
OWN_DESCRIPTORS_MAX = 64
# A slow machine gets this much more time for the snapshots and responses that a run needs. Beside a build, the load
# gets a tenth of the processor or less, because of its low priority.
OVERTIME_SECONDS_MAX = 900


@dataclasses.dataclass
class Sample:
    """The resources of one node at one moment. `disk` is the used space of its volume, as `df` shows it."""

    disk: int
    memory: int
    descriptors: int


# The series of each node.
Samples = dict[int, list[Sample]]


class LimitedCluster(Cluster):
    """Three nodes, each with its own volume and a memory limit."""

    def __init__(self, folder: pathlib.Path, rast: str, memory: int) -> None:
        super().__init__("soak", rast, folder)
        self.memory = memory

    def spawn(self, node: int, command: Sequence[Word]) -> None:
        self.data(node).mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g,mode=700", "soak", self.data(node)], check=True)
        super().spawn(node, ["prlimit", f"--data={self.memory}", *command])

    def resize(self, size: int) -> None:
        # Otherwise mount repeats the volume's `uid=`, which is invalid inside a user namespace.
        remount = ["mount", "--options-mode", "ignore", "-o", f"remount,size={size}"]
        for node in self.running:
            subprocess.run([*remount, self.data(node)], check=True)

    def unmount(self) -> None:
        for volume in filter(os.path.ismount, map(self.data, NODES)):
            subprocess.run(["umount", "--lazy", volume], check=False)

    def log(self, node: int) -> str:
        return self.running[node].log.read_text(errors="replace")

    def snapshot_counts(self) -> list[int]:
        return [self.log(node).count("snapshot at entry") for node in self.running]

    def metric(self, node: int, name: str) -> int:
        text = self.ask(node, "/metrics", timeout=20).decode()
        found = re.search(rf"^{re.escape(name)} (\d+)$", text, re.MULTILINE)
        if not found:
            raise SystemExit(f"soak: node {node} has no metric {name}")
        return int(found[1])

    def open_files(self, node: int) -> list[str]:
        folder, names = f"/proc/{self.running[node].pid}/fd", []
        for number in os.listdir(folder):
            try:
                names.append(os.readlink(f"{folder}/{number}"))
            except FileNotFoundError:
                continue
        return names

    def sample(self, node: int) -> Sample:
        space = os.statvfs(self.data(node))
        used = (space.f_blocks - space.f_bfree) * space.f_frsize
        descriptors = len(os.listdir(f"/proc/{self.running[node].pid}/fd"))
        return Sample(used, self.running[node].resident_bytes(), descriptors)

    def ended(self) -> list[str]:
        return [
            f"node {node} has ended with {process.returncode}: "
            + " ".join(re.findall("Fatal error.*", self.log(node))[:1])
            for node, process in self.running.items()
            if process.poll() is not None
        ]


def watch(
    cluster: LimitedCluster, seconds: float, snapshots: int, unreached: Callable[[], list[str]] = list
) -> Samples:
    """Samples each node ten times a second, for at least `seconds`.

    It continues until each node has taken that many more snapshots, and the load has reached its goals.
    """
    samples: Samples = {node: [] for node in cluster.running}
    began, wanted = time.monotonic(), [count + snapshots for count in cluster.snapshot_counts()]
    while not cluster.ended():
        for node in cluster.running:
            samples[node].append(cluster.sample(node))
        overtime = time.monotonic() - began - seconds
        if overtime > 0 and all(count >= least for count, least in zip(cluster.snapshot_counts(), wanted)):
            if not unreached() or overtime > OVERTIME_SECONDS_MAX:
                break
        if overtime > OVERTIME_SECONDS_MAX:
            raise SystemExit("soak: the load causes no snapshots")
        time.sleep(0.1)
    return samples


def check_peaks(warm_up: Samples, samples: Samples, limits: Sample) -> list[str]:
    """Prints the peaks. Each must be below its limit, and that of the last third must be near the earlier ones."""
    # The log moves in segments of 64 MiB, and a snapshot meets other copies of the store only now and then.
    slack = Sample(disk=192 * MIB, memory=limits.memory // 5, descriptors=32)
    problems = []
    print("\n| node | resource | peak: warm-up, and each third | limit |\n| --- | --- | --- | --- |")
    for node, series in samples.items():
        thirds = [series[len(series) * third // 3:len(series) * (third + 1) // 3] for third in range(3)]
        for name, unit, suffix in (("disk", MIB, " MiB"), ("memory", MIB, " MiB"), ("descriptors", 1, "")):
            peaks = [max((getattr(one, name) for one in part), default=0) for part in [warm_up[node], *thirds]]
            limit, shown = getattr(limits, name), ", ".join(str(peak // unit) for peak in peaks)
            print(f"| {node} | {name} | {shown}{suffix} | {limit // unit}{suffix} |")
            if max(peaks) >= limit:
                problems.append(f"{name} of node {node} has reached its limit")
            if peaks[-1] > max(peaks[:-1]) + getattr(slack, name):
                problems.append(f"{name} of node {node} does not level off")
    return problems


def check_node(cluster: LimitedCluster, node: int, term: int) -> list[str]:
    """Checks a node after the clients have ended."""
    log = cluster.log(node)
    conditions = {
        "has seen an election": lambda: cluster.metric(node, "rast_raft_term") != term,
        "is not healthy": lambda: cluster.metric(node, 'rast_condition{condition="whole"}') != 1,
        "had a full disk": lambda: "the disk is full" in log or "the log cannot grow" in log,
        "keeps descriptors without clients": lambda: len(cluster.open_files(node)) > OWN_DESCRIPTORS_MAX,
        "keeps a removed file open": lambda: any(name.endswith("(deleted)") for name in cluster.open_files(node)),
        "keeps memory for connections": lambda: cluster.metric(node, "rast_http_connection_bytes") > MIB,
        "keeps watchers": lambda: cluster.metric(node, "rast_watchers") > 0,
    }
    deadline = time.monotonic() + 10
    while (problems := [text for text, holds in conditions.items() if holds()]) and time.monotonic() < deadline:
        time.sleep(0.1)
    return [f"node {node} {text}" for text in problems]


def soak(cluster: LimitedCluster, seconds: float) -> list[str]:
    """Runs the test, and returns its problems."""
    cluster.start(*NODES)
    cluster.wait_until_ready()
    leader = cluster.leader()
    store = cluster.metric(leader, "rast_store_max_bytes")
    # The sizes of machines.md. The memory limit is below the size that it gives.
    disk = 4 * store + 1_024 * MIB
    cluster.resize(disk)
    print(f"soak: {seconds:.0f} s; the store may take {store // MIB} MiB", flush=True)
    term = cluster.metric(leader, "rast_raft_term")
    clients = Clients(list(cluster.ports.values()), NODES.index(leader))
    clients.fill()
    # The nodes have the processor first, as on machines of their own.
    os.nice(10)
    # Log and history reach their full size, so that even a short run can tell growth from a usual peak.
    threading.Thread(target=clients.overwrite, daemon=True).start()
    warm_up = watch(cluster, 0, snapshots=2)
    clients.is_warm.set()
    clients.start()
    try:
        samples = watch(cluster, seconds, snapshots=1, unreached=clients.unreached)
    finally:
        clients.stop()
    problems = clients.report()
    # A node notices the end of a connection a moment after the client has opened the next one.
    limits = Sample(disk, cluster.memory, OWN_DESCRIPTORS_MAX + 2 * clients.connections_max)
    problems += check_peaks(warm_up, samples, limits)
    if ended := cluster.ended():
        return ended + problems
    for node in cluster.running:
        problems += check_node(cluster, node, term)
    return problems


def main() -> None:
    parser = argparse.ArgumentParser("scripts/soak", description=__doc__.split("\n")[0])
    parser.add_argument("--rast", default=str(RAST), help="the release binary")
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("--memory", type=int, default=512, help="the limit of each node in MiB")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.seconds < 10 or arguments.memory < 256:
        parser.error("--seconds expects at least 10, and --memory at least 256")
    if reason := missing(arguments.rast):
        raise SystemExit(f"soak: {reason}")
    if not arguments.inside:
        if not can_run(["unshare", "-rm"], "the soak test"):
            return
        # The volumes end with this namespace.
        os.execvp("unshare", ["unshare", "-rm", sys.executable, "-B", *sys.argv, "--inside"])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    folder = pathlib.Path(tempfile.mkdtemp(prefix="rast-soak-"))
    cluster = LimitedCluster(folder, arguments.rast, arguments.memory * MIB)
    try:
        problems = soak(cluster, arguments.seconds)
    finally:
        cluster.kill()
        cluster.unmount()
    if problems:
        raise SystemExit("".join(f"soak: {problem}\n" for problem in problems) + f"soak: FAILED; logs are in {folder}")
    shutil.rmtree(folder)
    print("soak: passed")


if __name__ == "__main__":
    main()
