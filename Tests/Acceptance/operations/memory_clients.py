"""The slow clients of check-memory: one that downloads a backup, and as many TLS connections as a node accepts."""
import collections
import contextlib
import http.client
import itertools
import random
import socket
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import ENVIRONMENT, NETWORK_ERRORS
from memory_nodes import LimitedCluster
from memory_store import TEXT, key

# Small, so that a slow reader's data waits in the node.
RECEIVE_BUFFER_BYTES = 64 << 10
UPLOAD_BYTES = 1_000_000


def connect(cluster: LimitedCluster, node: int, timeout: float) -> socket.socket:
    link = socket.socket()
    if cluster.tls:
        link = cluster.tls.wrap_socket(link, server_hostname=cluster.address(node))
    link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    link.settimeout(timeout)
    link.connect((cluster.address(node), cluster.ports[node]))
    return link


def head(line: str, token: str | None, *fields: str) -> bytes:
    authorization = [f"Authorization: Bearer {token}"] if token else []
    return "\r\n".join([f"{line} HTTP/1.1", "Host: localhost", *authorization, *fields, "", ""]).encode()


class SlowBackup:
    """A download that has begun."""

    def __init__(self, cluster: LimitedCluster, node: int) -> None:
        self.cluster = cluster
        self.link = connect(cluster, node, cluster.patience)
        self.link.sendall(head("GET /backup?redirect=no&timeout=60s", cluster.admin_token))
        self.response = http.client.HTTPResponse(self.link)
        self.response.begin()
        if self.response.status != 200:
            raise SystemExit(f"the backup fails with {self.response.status}: {self.response.read()[:300]!r}")

    def finish(self, bytes_per_second: int, may_hurry: Callable[[], bool]) -> None:
        """Reads at this rate until it may hurry, and verifies the file."""
        file, began, is_slow = self.cluster.folder / "backup.gz", time.monotonic(), True
        with self.link, self.response, file.open("wb") as output:
            try:
                while part := self.response.read(8 << 10 if is_slow else 1 << 20):
                    output.write(part)
                    if is_slow := is_slow and not may_hurry():
                        self.cluster.pause(began + output.tell() / bytes_per_second - time.monotonic())
            except NETWORK_ERRORS as error:
                self.cluster.pause(0.5)
                raise SystemExit(f"the backup is cut off after {output.tell():,} bytes and "
                                 f"{time.monotonic() - began:.0f} s: {type(error).__name__}")
        verified = subprocess.run(
            [self.cluster.rast, "backup", "--verify", file], env=ENVIRONMENT, capture_output=True, text=True)
        file.unlink()
        if verified.returncode:
            raise SystemExit(f"the backup is invalid: {verified.stderr.strip()}")
        if is_slow:
            raise SystemExit("the backup was complete before the store had been overwritten")


class SlowClients:
    """Takes all connections of a node, with requests that hold its memory.

    Most clients are watches without events, which the node has no reason to close. The others are *heavy*: they read
    nothing of a large response, or withhold the end of a large value. The node may close those, so they are replaced
    continually.
    """

    HEAVY_SHARE, HEAVY_MAX, REPLACEMENTS_PER_SECOND = 4, 400, 20
    CONCURRENT_HANDSHAKES = 8

    def __init__(self, cluster: LimitedCluster, node: int) -> None:
        self.cluster, self.node = cluster, node
        self.watches: list[tuple[socket.socket, str]] = []
        self.heavy: collections.deque[tuple[socket.socket, str]] = collections.deque()

    def open_watches(self, token: str) -> None:
        """Returns when the node rejects a connection."""
        while True:
            link = connect(self.cluster, self.node, 60)
            link.sendall(head("GET /watch?prefix=nothing/", token))
            with http.client.HTTPResponse(link) as response:
                response.begin()
                if response.status != 200:
                    with link:
                        if b"too_many_connections" in (content := response.read()):
                            return
                    raise SystemExit(f"watch {len(self.watches)} fails with {response.status}: {content[:300]!r}")
            self.watches.append((link, token))

    def take_all_connections(self) -> int:
        """Opens watches until the node rejects each token. Returns their number."""
        with ThreadPoolExecutor(self.CONCURRENT_HANDSHAKES) as pool:
            for token in self.cluster.client_tokens:
                list(pool.map(self.open_watches, [token] * self.CONCURRENT_HANDSHAKES))
                # A rejected connection counts until it is closed, so concurrent clients stop early.
                self.open_watches(token)
        return len(self.watches)

    def heavy_request(self, token: str) -> bytes:
        return random.choice([
            head("GET /kv?prefix=svc/&redirect=no", token, "Accept: application/x-ndjson"),
            head("GET /kv?prefix=svc/&redirect=no", token),
            head("GET /watch?prefix=svc/&previous", token),
            head(f"GET /kv/{key(0).decode()}?redirect=no", token) * 50,
            head("PUT /kv/unfinished?redirect=no", token, f"Content-Length: {UPLOAD_BYTES}") + TEXT[:UPLOAD_BYTES - 1],
        ])

    def replace(self, old: socket.socket, token: str) -> None:
        """Closes a connection, and opens a heavy one. A rejected one keeps its place, and is replaced in turn."""
        old.close()
        link = old
        with contextlib.suppress(OSError):
            link = connect(self.cluster, self.node, 10)
            link.settimeout(0.01)
            link.sendall(self.heavy_request(token))
        self.heavy.append((link, token))

    def make_heavy(self) -> None:
        for _ in range(min(len(self.watches) // self.HEAVY_SHARE, self.HEAVY_MAX)):
            self.replace(*self.watches.pop(0))

    def keep_replacing(self, is_over: Callable[[], bool]) -> None:
        while not is_over():
            self.replace(*self.heavy.popleft())
            self.cluster.pause(1 / self.REPLACEMENTS_PER_SECOND)

    def close(self) -> None:
        for link, _ in itertools.chain(self.watches, self.heavy):
            link.close()
