"""The cluster of check-memory: three nodes with default options under a memory limit, and their peak memory."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from lib import cgroups
from lib.cluster import NETWORK_ERRORS, NODES, Cluster, Secrets

MIB = 1 << 20
# The longest that a request may take with all its retries. A snapshot of 2 GiB on a slow disk needs minutes.
PATIENCE_SECONDS = 900


class Peak(NamedTuple):
    """The highest memory use of a node, in bytes. The kernel tracks `resident`, and the others are sampled."""

    resident: int = 0
    anonymous: int = 0
    # Anonymous memory and socket buffers. The kernel can reclaim neither, and version 2 counts both against the limit.
    with_sockets: int = 0


class LimitedCluster(Cluster):
    """Each node runs in its own cgroup, or under `ulimit -d` if this user cannot create cgroups."""

    def __init__(self, rast: pathlib.Path, folder: pathlib.Path, memory: int, uses_tls: bool) -> None:
        secrets = Secrets(rast, folder) if uses_tls else None
        super().__init__("node", rast, folder, secrets=secrets)
        self.memory = memory
        # A suspended follower responds only after the others have written snapshots of their full stores.
        self.patience = PATIENCE_SECONDS * (1 + memory / (1024 * MIB))
        self.groups = {node: f"rast-{os.getpid()}-{node}" for node in NODES}
        self.has_cgroups = False
        # Why the disks cannot be slowed, or None if they can.
        self.disk_obstacle: str | None = None
        # Each token has its own share of the connections.
        rights = "--grant", ":rw", "--all"
        self.client_tokens = [secrets.token(f"client-{number}", *rights) for number in range(3) if secrets]
        self.admin_token = secrets.admin if secrets else None
        self.is_closed = threading.Event()
        self.peaks = dict.fromkeys(NODES, Peak())

    def limit(self, cleanup: contextlib.ExitStack) -> None:
        try:
            self.wrappers = {node: cleanup.enter_context(cgroups.memory_limit(name, self.memory))
                             for node, name in self.groups.items()}
            self.has_cgroups = True
        except OSError as error:
            print(f"skipped: cgroup limits of check-memory, which uses `ulimit -d` instead: {error}", flush=True)
            self.wrappers = dict.fromkeys(NODES, ["prlimit", f"--data={self.memory}"])
        try:
            self.wrappers = {node: [*cleanup.enter_context(cgroups.disk_group(name, self.folder)), *self.wrappers[node]]
                             for node, name in self.groups.items()}
        except OSError as error:
            self.disk_obstacle = str(error)

    def limit_disks(self, bytes_per_second: int | None) -> None:
        if self.disk_obstacle is None:
            for name in self.groups.values():
                cgroups.limit_disk(name, self.folder, bytes_per_second)

    def check(self) -> None:
        if self.is_closed.is_set():
            raise SystemExit("the cluster has been stopped")
        for node, process in list(self.running.items()):
            if (status := process.poll()) is not None:
                last = " / ".join(process.log.read_text(errors="replace").strip().splitlines()[-3:])
                raise SystemExit(f"node {node} {'was killed' if status == -9 else f'exited with {status}'}: {last}")

    def pause(self, seconds: float) -> None:
        """Sleeps, and fails if a node has exited."""
        self.is_closed.wait(seconds)
        self.check()

    def log_count(self, node: int, text: str) -> int:
        return self.running[node].log.read_text(errors="replace").count(text)

    def sample_memory(self) -> None:
        for node, process in self.running.items():
            with contextlib.suppress(OSError, KeyError):
                status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
                sizes = {name: int(size) << 10 for name, size in re.findall(r"(\w+):\s+(\d+) kB", status)}
                sockets = cgroups.socket_bytes(self.groups[node]) if self.has_cgroups else 0
                now = Peak(sizes["VmHWM"], sizes["RssAnon"], sizes["RssAnon"] + sockets)
                self.peaks[node] = Peak(*(max(pair) for pair in zip(self.peaks[node], now)))

    def reset_peaks(self) -> None:
        for process in self.running.values():
            pathlib.Path(f"/proc/{process.pid}/clear_refs").write_text("5")
        self.peaks = dict.fromkeys(NODES, Peak())


class Link:
    """An admin's persistent connection to one node. It retries the requests that a busy node may reject."""

    def __init__(self, cluster: LimitedCluster, node: int) -> None:
        self.cluster, self.node = cluster, node
        self.headers = {"Authorization": f"Bearer {cluster.admin_token}"} if cluster.admin_token else {}
        address = cluster.endpoint(node)
        self.connection = (http.client.HTTPSConnection(address, timeout=cluster.patience, context=cluster.tls)
                           if cluster.tls else http.client.HTTPConnection(address, timeout=cluster.patience))

    def __enter__(self) -> "Link":
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def attempt(self, method: str, path: str, body: bytes | None = None) -> bytes | None:
        """Returns the body of a success, or None if the store is full."""
        deadline = time.monotonic() + self.cluster.patience
        while True:
            try:
                self.connection.request(method, path, body, self.headers)
                response = self.connection.getresponse()
                status, content = response.status, response.read()
            except NETWORK_ERRORS as error:
                self.connection.close()
                status, content = 503, repr(error).encode()
            if status < 300:
                return content
            if status == 507 and b"store_full" in content:
                return None
            if status not in (429, 503, 504) or time.monotonic() > deadline:
                raise SystemExit(f"{method} {path} at node {self.node} fails with {status}: {content[:300]!r}")
            self.cluster.pause(0.05)

    def ask(self, method: str, path: str, body: bytes | None = None) -> Any:
        content = self.attempt(method, path, body)
        if content is None:
            raise SystemExit(f"{method} {path} at node {self.node} fails with store_full, although it adds nothing")
        return json.loads(content)

    def status(self) -> Any:
        return self.ask("GET", "/status")


@contextlib.contextmanager
def limited_cluster(rast: pathlib.Path, memory: int, uses_tls: bool) -> Iterator[LimitedCluster]:
    """Yields a cluster that is ready and has activated its newest format, on which the store limit depends."""
    with contextlib.ExitStack() as cleanup:
        folder = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="rast-memory-")))
        cluster = LimitedCluster(rast, folder, memory, uses_tls)
        cluster.limit(cleanup)
        cleanup.callback(cluster.kill)
        cleanup.callback(cluster.is_closed.set)
        cluster.start(*NODES)
        cluster.wait_until_ready()

        def has_newest_format() -> bool:
            formats = [cluster.status(node)["cluster"]["format"] for node in NODES]
            return all(each["active"] == each["supported"] for each in formats)

        cluster.wait_for("the newest format is active", has_newest_format)
        yield cluster
