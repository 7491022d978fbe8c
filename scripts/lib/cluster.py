"""Starts clusters of rast, and other servers."""
import atexit
import contextlib
import ctypes
import http.client
import json
import os
import pathlib
import random
import signal
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypeVar

Value = TypeVar("Value")
Word = str | pathlib.Path

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Resolved, because a build that runs meanwhile removes and recreates the link `.build/release`.
RAST = (ROOT / ".build/release/rast").resolve()
NODES = (1, 2, 3)
# Flags for nodes that store little, and must start on a nearly full disk.
SMALL_FILES = ("--segment-size", "1048576", "--disk-reserve", "0")
NETWORK_ERRORS = (OSError, http.client.HTTPException)
# Without options of `rast`, and without the proxy of this machine. Debian has nginx and HAProxy in /usr/sbin.
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.startswith("RAST_") and not name.lower().endswith("_proxy")}
ENVIRONMENT["PATH"] += ":/usr/sbin"

_LIBC = ctypes.CDLL(None)
_PR_SET_PDEATHSIG = 1
_started: list["Process"] = []
_given_ports: set[int] = set()
_ports_lock = threading.Lock()


def die_with_parent() -> None:
    """For `preexec_fn`. The kernel kills the child when the thread that started it ends."""
    _LIBC.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


@atexit.register
def end_all() -> None:
    while _started:
        _started.pop().kill()


def is_free(port: int) -> bool:
    """Whether a server can listen at the port.

    If another thread forks meanwhile, its child holds the probe until its exec. That must not block the server:

    >>> from unittest import mock
    >>> held = []
    >>> with mock.patch("socket.socket.__exit__", lambda probe, *_: held.append(probe)):
    ...     port = free_port()
    >>> with held[-1], socket.create_server(("127.0.0.1", port)):
    ...     is_free(port)
    False
    """
    with contextlib.suppress(OSError), socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        probe.bind(("127.0.0.1", port))
        return True
    return False


def free_port() -> int:
    """A port below the kernel's range for outgoing connections, so that no client takes it. None is given twice."""
    first, last = map(int, os.environ.get("TEST_PORTS", "10000-31999").split("-"))
    with _ports_lock:
        for port in random.sample(range(first, last + 1), last + 1 - first):
            if port not in _given_ports and is_free(port):
                _given_ports.add(port)
                return port
    raise SystemExit(f"no free port from {first} to {last}")


def free_ports(count: int) -> list[int]:
    return [free_port() for _ in range(count)]


def wait_until(what: str, holds: Callable[[], Value | None], seconds: float = 30, every: float = 0.1) -> Value:
    """Returns the first true result of `holds`. A failed request or an invalid response counts as false."""
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(*NETWORK_ERRORS, ValueError):
            if value := holds():
                return value
        if time.monotonic() > deadline:
            raise SystemExit(f"timeout after {seconds:.0f} s: {what}")
        time.sleep(every)


def call(
    port: int, method: str, path: str, body: bytes | str | None = None, headers: Mapping[str, str] | None = None,
    timeout: float = 5, tls: ssl.SSLContext | None = None, host: str = "127.0.0.1",
) -> tuple[int, http.client.HTTPMessage, bytes]:
    """Sends a request on a new connection. Returns status, headers and body."""
    link = (http.client.HTTPSConnection(host, port, timeout=timeout, context=tls) if tls
            else http.client.HTTPConnection(host, port, timeout=timeout))
    with contextlib.closing(link):
        link.request(method, path, body, headers or {})
        response = link.getresponse()
        return response.status, response.headers, response.read()


def missing(rast: Word) -> str | None:
    """The reason why the program cannot run."""
    return None if os.access(rast, os.X_OK) else f"{rast} is missing: swift build -c release"


def can_run(start: Sequence[str], part: str) -> bool:
    """Whether this command of `unshare` works here. If not, it reports the part as skipped."""
    if subprocess.run([*start, "true"], stderr=subprocess.DEVNULL).returncode == 0:
        return True
    print(f"skipped: {part}: needs root or user namespaces", flush=True)
    return False


def serve_command(rast: Word, node: int, urls: Mapping[int, str], data: Word, listen: str = "") -> list[Word]:
    """The command line of one of the first members. `urls` has all of them. By default, it listens at its own URL."""
    peers = ",".join(f"{peer}={url}" for peer, url in urls.items())
    listen = listen or urls[node].partition("://")[2]
    return [rast, "serve", "--id", str(node), "--listen", listen, "--peers", peers, "--data", data]


class Process(subprocess.Popen[bytes]):
    """A server that runs in `folder`, and appends its output to NAME.log there. It ends with the calling thread."""

    def __init__(
        self, name: str, command: Sequence[Word], folder: Word, environment: Mapping[str, str] = ENVIRONMENT
    ) -> None:
        self.name = name
        self.log = pathlib.Path(folder, f"{name}.log")
        with self.log.open("ab") as log:
            super().__init__(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment, cwd=folder,
                preexec_fn=die_with_parent)
        _started.append(self)

    def check(self) -> None:
        if self.poll() is not None:
            last = self.log.read_text(errors="replace").strip().splitlines()[-3:]
            raise SystemExit(f"{self.name} ended: " + " / ".join(last))

    def resident_bytes(self) -> int:
        return int(pathlib.Path(f"/proc/{self.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    def stop(self) -> None:
        self.terminate()
        try:
            self.wait(30)
        except subprocess.TimeoutExpired:
            self.kill()

    def kill(self) -> None:
        super().kill()
        self.wait()


class Secrets:
    """The files of a secured cluster, made by the documented commands."""

    def __init__(self, rast: Word, folder: pathlib.Path) -> None:
        self.rast, self.folder = rast, folder / "secrets"
        self.ca, self.tokens = self.folder / "ca.pem", self.folder / "tokens.json"
        self.run("cert", "create-ca", self.folder)
        self.run("cert", "create-node", self.folder, "--name", "node", "--host", "localhost", "--host", "127.0.0.1")
        self.context = ssl.create_default_context(cafile=self.ca)
        self.admin = self.token("root", "--admin")
        certificate, key = self.folder / "node.pem", self.folder / "node-key.pem"
        self.flags: list[Word] = [
            "--tls-cert", certificate, "--tls-key", key, "--tokens", self.tokens,
            "--peer-tls-cert", certificate, "--peer-tls-key", key, "--peer-tls-ca", self.ca]

    def run(self, *arguments: Word) -> str:
        done = subprocess.run([self.rast, *arguments], env=ENVIRONMENT, capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(done.stderr)
        return done.stdout.strip()

    def token(self, name: str, *rights: str) -> str:
        return self.run("token", "create", name, *rights, "--file", self.tokens)


def peer_secret(rast: Word, folder: pathlib.Path) -> list[Word]:
    """The flags with which a cluster without TLS can create tokens."""
    file = folder / "peer-secret"
    if not file.exists():
        subprocess.run([rast, "cert", "create-secret", file], env=ENVIRONMENT, check=True, stdout=subprocess.DEVNULL)
    return ["--peer-secret-file", file]


class Servers:
    """The nodes of a cluster of any store. A subclass defines `node_command`, `is_ready`, and `leads` or `leader`.

    Each node gets `flags`. Clients connect with the context `tls`, if there is one.
    """

    secrets: Secrets | None = None
    # The time that a node may take to become ready, and the cluster to elect a leader.
    timeout_seconds = 30

    def __init__(
        self, name: str, folder: pathlib.Path, *flags: Word, nodes: Sequence[int] = NODES,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self.name, self.folder, self.flags, self.first_nodes, self.tls = name, folder, list(flags), nodes, tls
        self.ports = dict(zip(nodes, free_ports(len(nodes))))
        self.running: dict[int, Process] = {}
        # For each node that is not on loopback: its address, and the words that run a command on its host.
        self.addresses: dict[int, str] = {}
        self.wrappers: dict[int, Sequence[Word]] = {}

    def node_command(self, node: int) -> list[Word]:
        raise NotImplementedError

    def is_ready(self, node: int) -> bool:
        raise NotImplementedError

    def leads(self, node: int) -> bool:
        raise NotImplementedError

    def address(self, node: int) -> str:
        return self.addresses.get(node, "127.0.0.1")

    def endpoint(self, node: int) -> str:
        return f"{self.address(node)}:{self.ports[node]}"

    def url(self, node: int) -> str:
        return f"{'https' if self.tls else 'http'}://{self.endpoint(node)}"

    def data(self, node: int) -> pathlib.Path:
        return self.folder / f"{self.name}-{node}"

    def spawn(self, node: int, command: Sequence[Word]) -> None:
        words = [*self.wrappers.get(node, []), *command, *self.flags]
        self.running[node] = Process(f"{self.name}-{node}", words, self.folder)

    def start(self, *nodes: int) -> None:
        for node in nodes:
            self.spawn(node, self.node_command(node))

    def stop(self, node: int) -> None:
        self.running.pop(node).stop()

    def kill(self) -> None:
        while self.running:
            self.running.popitem()[1].kill()

    def check(self) -> None:
        for process in self.running.values():
            process.check()

    def call(
        self, node: int, method: str, path: str, body: bytes | str | None = None, timeout: float = 5
    ) -> tuple[int, http.client.HTTPMessage, bytes]:
        """Sends a request with the rights of an admin. Returns status, headers and body."""
        token = {"Authorization": f"Bearer {self.secrets.admin}"} if self.secrets else {}
        return call(self.ports[node], method, path, body, token, timeout, self.tls, self.address(node))

    def wait_for(self, what: str, holds: Callable[[], Value | None]) -> Value:
        """Like `wait_until`, but fails with the last words of a node that has exited."""
        def checked() -> Value | None:
            self.check()
            return holds()
        return wait_until(what, checked, self.timeout_seconds, every=0.02)

    def wait_until_ready(self) -> None:
        for node in self.running:
            self.wait_for(f"node {node} of {self.name} is ready", lambda: self.is_ready(node))

    def leader(self) -> int:
        return self.wait_for(f"{self.name} has a leader", lambda: list(filter(self.leads, self.running)))[0]


class Cluster(Servers):
    """Three nodes of rast, and any that join them. With `secrets`, they use TLS and tokens."""

    def __init__(
        self, name: str, rast: Word, folder: pathlib.Path, *flags: Word, secrets: Secrets | None = None,
        nodes: Sequence[int] = NODES, tls: ssl.SSLContext | None = None,
    ) -> None:
        if secrets:
            flags, tls = (*flags, *secrets.flags), secrets.context
        super().__init__(name, folder, *flags, nodes=nodes, tls=tls)
        self.secrets = secrets
        # A node keeps its program until its next start, so a change of this starts an upgrade.
        self.rast = os.path.abspath(rast)

    def peer_url(self, node: int) -> str:
        return self.url(node)

    def node_command(self, node: int) -> list[Word]:
        urls = {peer: self.peer_url(peer) for peer in self.first_nodes}
        return serve_command(self.rast, node, urls, self.data(node), self.endpoint(node))

    def join(self, node: int, member: int, *flags: str) -> None:
        """Starts a further node, which joins through `member`."""
        self.ports[node] = free_port()
        self.spawn(node, [
            self.rast, "serve", "--listen", f"127.0.0.1:{self.ports[node]}", "--data", self.data(node),
            "--join", self.url(member), *flags])

    def ask(
        self, node: int, path: str, method: str = "GET", body: bytes | str | None = None, timeout: float = 5
    ) -> bytes:
        """The body of a successful response, with the rights of an admin. It follows the redirect of a follower."""
        status, headers, content = self.call(node, method, path, body, timeout)
        if status == 307:
            leader = next(peer for peer in self.ports if headers["Location"].startswith(f"{self.url(peer)}/"))
            status, _, content = self.call(leader, method, path, body, timeout)
        if not 200 <= status < 300:
            raise OSError(f"{method} {path} at node {node}: {status} {content[:200]!r}")
        return content

    def status(self, node: int) -> Any:
        return json.loads(self.ask(node, "/status"))

    def is_ready(self, node: int) -> bool:
        self.check()
        return bool(self.ask(node, "/readyz"))

    def leader(self) -> int:
        """The leader according to the first running node."""
        def known() -> int | None:
            return (self.status(min(self.running))["cluster"].get("leader") or {}).get("id")
        return wait_until(f"{self.name} has a leader", known, self.timeout_seconds, every=0.02)
