# Servers, requests and packages for the scripts try-etcd-*.
import argparse
import base64
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile

from lib.cluster import NODES, ROOT, SMALL_FILES, Cluster, Process, Secrets, free_ports, wait_until
from lib.tools import set_up

EVERYTHING = {"key": "AA==", "range_end": "AA=="}


def encoded(text):
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


def option_parser(description):
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rast", metavar="FILE", type=os.path.abspath, default=str(ROOT / ".build/release/rast"))
    parser.add_argument("--baseline", action="store_true", help="test etcd in place of rast")
    parser.add_argument("--logs", metavar="FOLDER", help="keep the output of all servers")
    return parser


def install_python(name, packages, python=sys.executable):
    """Installs packages from PyPI once, and returns the folder of their environment."""
    tools = ROOT / ".build-tools" / name
    ready, wanted = tools / "ready", " ".join(packages)
    if not ready.exists() or ready.read_text() != wanted:
        print(f"installing {wanted} into {tools}", file=sys.stderr)
        subprocess.run([python, "-m", "venv", "--clear", tools], check=True)
        subprocess.run([tools / "bin/pip", "install", "--quiet", "--disable-pip-version-check", *packages], check=True)
        ready.write_text(wanted)
    return tools


class Gateway:
    """The JSON API of one node."""

    def __init__(self, port, tls=None):
        self.port, self.tls, self.headers = port, tls, {}

    def open(self, route, body):
        link = (http.client.HTTPSConnection("127.0.0.1", self.port, timeout=20, context=self.tls) if self.tls
                else http.client.HTTPConnection("127.0.0.1", self.port, timeout=20))
        link.request("POST", f"/v3/{route}", json.dumps(body), self.headers)
        return contextlib.closing(link)

    def send(self, route, body):
        with self.open(route, body) as link:
            response = link.getresponse()
            return response.status, json.loads(response.read())

    def call(self, route, **fields):
        status, body = self.send(route, fields)
        if status != 200:
            raise ValueError(f"{route}: {status} {body}")
        return body

    def revision(self):
        return int(self.call("kv/range", key="AA==")["header"].get("revision", 0))


class EtcdCluster:
    """Nodes of etcd, with the methods of `Cluster`. `tls` is the context of clients."""

    secrets = None

    def __init__(self, name, folder, *flags, nodes=NODES, tls=None):
        set_up("etcd")
        self.name, self.folder, self.flags, self.tls, self.running = name, folder, flags, tls, {}
        ports = free_ports(2 * len(nodes))
        self.ports = dict(zip(nodes, ports))
        self.peers = {node: f"http://127.0.0.1:{port}" for node, port in zip(nodes, reversed(ports))}

    def url(self, node):
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{self.ports[node]}"

    def start(self, *nodes):
        for node in nodes:
            name = f"{self.name}-{node}"
            self.running[node] = Process(name, [
                "etcd", "--name", str(node), "--data-dir", self.folder / name,
                "--listen-client-urls", self.url(node), "--advertise-client-urls", self.url(node),
                "--listen-peer-urls", self.peers[node], "--initial-advertise-peer-urls", self.peers[node],
                "--initial-cluster", ",".join(f"{peer}={url}" for peer, url in self.peers.items()), *self.flags,
            ], self.folder)

    kill = Cluster.kill

    def status(self, node):
        self.running[node].check()
        return Gateway(self.ports[node], self.tls).call("maintenance/status")

    def wait_until_ready(self):
        for node in self.running:
            wait_until(f"node {node} of {self.name} is ready", lambda: self.status(node).get("leader"))

    def leader(self):
        def leads(node):
            status = self.status(node)
            return status.get("leader") == status["header"]["member_id"]
        return wait_until(f"{self.name} has a leader", lambda: next(filter(leads, self.running), None))


@contextlib.contextmanager
def running(cluster):
    try:
        cluster.start(*cluster.ports)
        cluster.wait_until_ready()
        yield cluster
    finally:
        cluster.kill()


@contextlib.contextmanager
def cluster_under_test(options, is_secure=False, baseline_nodes=NODES):
    """Three running nodes in a temporary folder. Secure ones use TLS and tokens."""
    if not options.baseline and not os.access(options.rast, os.X_OK):
        raise SystemExit(f"{options.rast} is missing: swift build -c release, or give --rast FILE")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.stdout.reconfigure(line_buffering=True)
    with tempfile.TemporaryDirectory(prefix="try-etcd-") as name:
        folder = pathlib.Path(name)
        cluster = EtcdCluster("baseline", folder, nodes=baseline_nodes) if options.baseline else Cluster(
            "rast", options.rast, folder, *SMALL_FILES, secrets=Secrets(options.rast, folder) if is_secure else None)
        try:
            with running(cluster):
                yield cluster
                for process in cluster.running.values():
                    process.check()
        finally:
            if options.logs:
                os.makedirs(options.logs, exist_ok=True)
                for log in folder.glob("*.log"):
                    shutil.copy(log, options.logs)


def gateway(cluster, node):
    """A node's API, with the rights of an admin."""
    found = Gateway(cluster.ports[node])
    if cluster.secrets:
        found.tls = ssl.create_default_context(cafile=cluster.secrets.ca)
        found.headers = {"Authorization": f"Bearer {cluster.secrets.admin}"}
    return found


def ports_by_role(cluster):
    leader = cluster.leader()
    return {"leader": cluster.ports[leader], "follower": cluster.ports[leader % len(NODES) + 1]}
