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
import subprocess
import sys
import tempfile

from lib.cluster import NODES, ROOT, SMALL_FILES, Cluster, Secrets
from lib.etcd import EtcdCluster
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


def debian_etcd(name, folder, *flags, **options):
    """A cluster of the system's etcd, which is installed if necessary."""
    set_up("etcd")
    return EtcdCluster(name, "etcd", folder, *flags, **options)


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
        cluster = debian_etcd("baseline", folder, nodes=baseline_nodes) if options.baseline else Cluster(
            "rast", options.rast, folder, *SMALL_FILES, secrets=Secrets(options.rast, folder) if is_secure else None)
        try:
            with running(cluster):
                yield cluster
                cluster.check()
        finally:
            if options.logs:
                os.makedirs(options.logs, exist_ok=True)
                for log in folder.glob("*.log"):
                    shutil.copy(log, options.logs)


def gateway(cluster, node):
    """A node's API, with the rights of an admin."""
    found = Gateway(cluster.ports[node], cluster.tls)
    if cluster.secrets:
        found.headers = {"Authorization": f"Bearer {cluster.secrets.admin}"}
    return found


def ports_by_role(cluster):
    leader = cluster.leader()
    return {"leader": cluster.ports[leader], "follower": cluster.ports[leader % len(NODES) + 1]}
