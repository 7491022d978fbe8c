"""The systems that the benchmarks compare, and how to observe their costs."""
import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import time
from typing import Any

from lib.cluster import ROOT, Cluster, Servers, Word, wait_until
from lib.etcd import EtcdCluster
from parts.load import Keys, Result


def version_of(binary: Word) -> str:
    return subprocess.run([binary, "--version"], capture_output=True, text=True).stdout.split("\n")[0]


def cpu_clock(pid: int) -> int:
    """The clock of a process's CPU time, as clock_getcpuclockid(3) returns it. /proc has a resolution of only 10 ms."""
    return ~pid << 3 | 2


def within_go_limit(memory_bytes: int | None, command: list[Word]) -> list[Word]:
    """Go's garbage collector ignores cgroups. Its guide recommends a soft limit of 90 to 95% of the container's."""
    return ["env", f"GOMEMLIMIT={memory_bytes * 9 // 10}", *command] if memory_bytes else command


class Contender(Servers):
    """Servers under measurement. They remember their leader, so that no measurement includes the search for it."""

    leader_node: int
    # The memory limit of each node. A store that does not detect its limit must derive its settings from this.
    memory_bytes: int | None = None
    # The nodes have settled once they use less than a tenth of a core for this long.
    quiet_seconds = 0.25

    def launch(self) -> None:
        self.folder.mkdir(exist_ok=True)
        self.start(*self.first_nodes)
        self.wait_until_ready()
        self.find_leader()

    def remove(self) -> None:
        self.kill()
        for node in self.first_nodes:
            shutil.rmtree(self.data(node), ignore_errors=True)

    def find_leader(self) -> None:
        self.leader_node = self.leader()

    @property
    def follower(self) -> int:
        return self.leader_node % len(self.first_nodes) + 1

    @property
    def port(self) -> int:
        return self.ports[self.leader_node]

    def version(self) -> str:
        raise NotImplementedError

    def counter(self) -> int | None:
        """A counter that grows by one with each applied write; None if there is none."""
        return None

    def cpu_seconds(self) -> float:
        """CPU time of all nodes, and of their child processes that have exited."""
        stats = [pathlib.Path(f"/proc/{process.pid}/stat").read_text() for process in self.running.values()]
        child_ticks = sum(int(field) for stat in stats for field in stat.rsplit(")", 1)[1].split()[13:15])
        own = sum(time.clock_gettime(cpu_clock(process.pid)) for process in self.running.values())
        return own + child_ticks / os.sysconf("SC_CLK_TCK")

    def settled_cpu_seconds(self) -> float:
        """Waits until the nodes have finished the work that a load has left them, such as a snapshot."""
        before = -1.0
        while (seconds := self.cpu_seconds()) - before > self.quiet_seconds / 10:
            before = seconds
            time.sleep(self.quiet_seconds)
        return seconds

    def main_thread_seconds(self) -> float:
        """CPU time of the leader's main thread."""
        pid = self.running[self.leader_node].pid
        return int(pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0]) / 1e9

    def resident_bytes(self) -> int:
        """Resident memory of the largest node."""
        return max(process.resident_bytes() for process in self.running.values())

    def add_keys(self, keys: Keys, **options: float) -> Result:
        """Creates keys in the fastest way that the store has. The options are those of load.c's `fill`."""
        return keys.run(self.port, "gRPC", "fill", connections=1, streams=16, **options)

    def prepare_restart(self) -> None:
        """Does the maintenance that the store's manual recommends, and that shortens its restart."""

    def has_restarted(self, node: int, counter: int | None) -> bool:
        """Whether a node is ready, and has the writes up to this value of `counter`. Some stores wait for them."""
        return self.is_ready(node)

    def restart(self, node: int) -> float:
        """Kills a node, and starts it. Returns the seconds until it is ready, and has all writes before the kill."""
        counter = self.counter()
        self.running.pop(node).kill()
        # The other nodes may be writing a snapshot, which would take the processors from the start.
        self.settled_cpu_seconds()
        began = time.monotonic()
        self.start(node)
        wait_until(
            f"node {node} of {self.name} has restarted", lambda: self.has_restarted(node, counter), 600, every=0.02)
        return time.monotonic() - began


class Store(Contender):
    """rast or etcd, both of which serve etcd's API and Prometheus metrics."""

    def send(self, method: str, path: str, request: Any = None, at: int | None = None) -> Any:
        """The JSON of a successful response, by default from the leader."""
        body = None if request is None else json.dumps(request)
        status, _, content = self.call(at or self.leader_node, method, path, body, timeout=120)
        if not 200 <= status < 300:
            raise SystemExit(f"{method} {path} fails at {self.name}: {status} {content[:200]!r}")
        return json.loads(content)

    def metrics(self, node: int) -> dict[str, float]:
        """A node's metrics that have no labels."""
        text = self.call(node, "GET", "/metrics", timeout=60)[2].decode()
        return {name: float(value) for name, value in re.findall(r"^(\w+) (\S+)$", text, re.MULTILINE)}

    def counter(self) -> int:
        return int(self.send("POST", "/v3/kv/range", {"key": "AA=="})["header"].get("revision", 0))

    def has_restarted(self, node: int, counter: int | None) -> bool:
        if not self.is_ready(node):
            return False
        status, _, body = self.call(node, "POST", "/v3/kv/range", '{"key":"AA==","serializable":true}')
        return status == 200 and int(json.loads(body)["header"]["revision"]) >= (counter or 0)


class Rast(Store, Cluster):
    def version(self) -> str:
        return f"{self.name} {version_of(self.rast)}"

    def is_evicting(self) -> bool:
        """Whether the leader has recently dropped old versions to stay within its budget."""
        return b'"versions_dropped"' in self.ask(self.leader_node, "/status")

    def snapshot_names(self, node: int) -> set[str]:
        return set(os.listdir(self.data(node) / "snapshot"))

    def take_snapshot(self, node: int) -> None:
        """The first request may join a snapshot of an earlier state."""
        for _ in range(2):
            self.send("POST", "/cluster/snapshot", at=node)
        wait_until("the old snapshot is removed", lambda: len(self.snapshot_names(node)) == 1)


class Etcd(Store, EtcdCluster):
    def __init__(self, binary: str, folder: pathlib.Path, *flags: Word) -> None:
        super().__init__("etcd", os.path.abspath(shutil.which(binary) or binary), folder, "--log-level=error", *flags)

    @staticmethod
    def add_option(parser: argparse.ArgumentParser) -> None:
        unpacked = ROOT / ".build-tools/etcd/usr/bin/etcd"
        parser.add_argument(
            "--etcd", default=str(unpacked) if unpacked.exists() else "etcd", metavar="PATH",
            help="etcd 3.5 or later (default: that of `scripts/setup benchmarks`, or else from the PATH)")

    @staticmethod
    def missing(binary: str, alternative: str = "") -> str | None:
        advice = f"run scripts/setup benchmarks, or name etcd 3.5 or later with --etcd PATH{alternative}"
        if not shutil.which(binary):
            return f"{binary} is missing: {advice}"
        found = re.match(r"etcd Version: (\d+)\.(\d+)\S*", version_of(binary))
        if not found:
            return f"{binary} does not report a version of etcd: {advice}"
        if (int(found[1]), int(found[2])) < (3, 5):
            return f"{shutil.which(binary)} is too old ({found[0]}): {advice}"
        return None

    def version(self) -> str:
        return version_of(self.etcd)

    def node_command(self, node: int) -> list[Word]:
        return within_go_limit(self.memory_bytes, super().node_command(node))

    def prepare_restart(self) -> None:
        """At its start, etcd reads every revision that it has not compacted."""
        self.send("POST", "/v3/kv/compaction", {"revision": self.counter(), "physical": True})
