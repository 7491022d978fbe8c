"""Clusters of rast and etcd with TLS and client certificates, whose members can be cut off from each other."""
import contextlib
import os
import pathlib
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable

from lib.cluster import ENVIRONMENT, NODES, Cluster, Process, Servers, Word, free_port
from lib.etcd import EtcdCluster


def run(*command: Word) -> str:
    done = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, timeout=300)
    if done.returncode:
        raise SystemExit(f"{pathlib.Path(command[0]).name} {command[1]} failed: {done.stderr.strip()}")
    return done.stdout.strip()


class Certificates:
    """One CA for the servers, and for the clients `admin` and `kube-apiserver`."""

    def __init__(self, rast: Word, folder: pathlib.Path) -> None:
        self.folder = folder / "certs"
        self.ca = self.folder / "ca.pem"
        run(rast, "cert", "create-ca", self.folder)
        run(rast, "cert", "create-node", self.folder, "--name", "node", "--host", "127.0.0.1")
        for name in ("admin", "kube-apiserver"):
            run(rast, "cert", "create-client", self.folder, name)
        self.context = ssl.create_default_context(cafile=self.ca)
        self.context.load_cert_chain(self.folder / "admin.pem", self.folder / "admin-key.pem")

    def flags(self, name: str, certificate: str, key: str, ca: str | None = None) -> list[Word]:
        """The options of a program for one identity."""
        pair: list[Word] = [certificate, self.folder / f"{name}.pem", key, self.folder / f"{name}-key.pem"]
        return [*pair, ca, self.ca] if ca else pair


class Relay:
    """Passes TCP connections on to the port `target`. It discards the bytes of those that `loses` selects."""

    def __init__(self, target: int, loses: Callable[[int], bool] = lambda client_port: False) -> None:
        self.port, self.loses = free_port(), loses
        # Without a target, connections are closed at once.
        self.target: int | None = target
        self.links: dict[socket.socket, int] = {}
        self.lost: set[socket.socket] = set()
        self.listener = socket.create_server(("127.0.0.1", self.port), backlog=1024)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, (_, port) = self.listener.accept()
            self.links[client] = port
            threading.Thread(target=self.serve, args=(client, port), daemon=True).start()

    def serve(self, client: socket.socket, port: int) -> None:
        with contextlib.suppress(OSError), client:
            if self.loses(port):
                self.lost.add(client)
            if self.target:
                with socket.create_connection(("127.0.0.1", self.target)) as server:
                    back = threading.Thread(target=self.copy, args=(server, client, client), daemon=True)
                    back.start()
                    self.copy(client, server, client)
                    back.join()
        del self.links[client]
        self.lost.discard(client)

    def copy(self, source: socket.socket, sink: socket.socket, client: socket.socket) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 18):
                if client not in self.lost:
                    sink.sendall(data)
        self.end([source, sink])

    def review(self) -> None:
        """Applies `loses` to the open connections. Those that have lost bytes cannot continue."""
        self.end(list(self.lost))
        self.lost |= {client for client, port in list(self.links.items()) if self.loses(port)}

    def switch(self, target: int | None) -> None:
        self.target = target
        self.end(list(self.links))

    @staticmethod
    def end(sockets: list[socket.socket]) -> None:
        for each in sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


def owns_port(process: Process, port: int) -> bool:
    """Whether the process has a TCP socket with this local port."""
    rows = [line.split() for line in pathlib.Path(f"/proc/{process.pid}/net/tcp").read_text().splitlines()[1:]]
    names = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}")}
    for descriptor in pathlib.Path(f"/proc/{process.pid}/fd").iterdir():
        with contextlib.suppress(OSError):
            if os.readlink(descriptor) in names:
                return True
    return False


class Store(Servers):
    """Three members. Each receives the messages of its peers through a relay."""

    timeout_seconds = 120

    def add_relays(self, peer_ports: dict[int, int]) -> None:
        self.isolated: int | None = None
        self.relays = {node: Relay(port, self.loss_at(node)) for node, port in peer_ports.items()}

    def loss_at(self, node: int) -> Callable[[int], bool]:
        def loses(client_port: int) -> bool:
            isolated = self.isolated
            return isolated is not None and (isolated == node or owns_port(self.running[isolated], client_port))
        return loses

    def isolate(self, node: int | None) -> None:
        """Cuts one member off from its peers, but not from its clients. None ends that."""
        self.isolated = node
        for relay in self.relays.values():
            relay.review()

    @property
    def urls(self) -> str:
        return ",".join(map(self.url, NODES))

    def start(self, *nodes: int) -> None:
        super().start(*nodes)
        self.wait_until_ready()


class Rast(Store, Cluster):
    def __init__(self, program: Word, folder: pathlib.Path, certificates: Certificates) -> None:
        super().__init__(
            "rast", program, folder, *certificates.flags("node", "--tls-cert", "--tls-key", "--tls-client-ca"),
            *certificates.flags("node", "--peer-tls-cert", "--peer-tls-key", "--peer-tls-ca"), tls=certificates.context)
        self.certificates = certificates
        self.peer_ports = {node: free_port() for node in NODES}
        self.add_relays(self.peer_ports)

    def peer_url(self, node: int) -> str:
        return f"https://127.0.0.1:{self.relays[node].port}"

    def node_command(self, node: int) -> list[Word]:
        listener = f"127.0.0.1:{self.peer_ports[node]}"
        return [*super().node_command(node), "--peer-listen", listener, "--advertise", self.url(node)]

    def command(self, *words: Word) -> list[Word]:
        return [self.rast, *words, "--endpoints", self.urls, "--timeout", "60s",
                *self.certificates.flags("admin", "--cert", "--key", "--cacert")]

    def create_tokens(self) -> None:
        """kube-apiserver has no option for a token, and needs an admin's right to compact."""
        for name in ("admin", "kube-apiserver"):
            run(*self.command("token", "create", name, "--admin", "--certificate", name))


class Etcd(Store, EtcdCluster):
    def __init__(self, program: Word, folder: pathlib.Path, certificates: Certificates) -> None:
        super().__init__(
            "etcd", program, folder, "--client-cert-auth",
            *certificates.flags("node", "--cert-file", "--key-file", "--trusted-ca-file"), tls=certificates.context)
        self.add_relays(self.peer_ports)

    def peer_url(self, node: int) -> str:
        return f"http://127.0.0.1:{self.relays[node].port}"
