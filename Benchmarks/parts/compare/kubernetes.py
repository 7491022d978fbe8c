"""The suite `kubernetes` of `compare`: rast and etcd as the store of kube-apiserver.

Each store has three nodes without TLS, and its own kube-apiserver that knows all three. With few cores, kube-apiserver
limits the rate and sets the latency. The CPU time is that of the store alone.
"""
import argparse
import json
import pathlib
import sys

from lib.cluster import ROOT
from lib.tools import install_conda
from parts import contenders
from parts.compare import h2load
from parts.compare.comparisons import Target, Test
from parts.load import Result

sys.path.append(str(ROOT / "Tests/Acceptance/kubernetes"))
from kube_plane import APIServer  # noqa: E402
from kube_stores import Certificates  # noqa: E402
from kube_trial import PACKAGES  # noqa: E402

CLIENTS = 32
# h2load repeats one body, so kube-apiserver chooses the names.
CONFIG_MAP = json.dumps({"metadata": {"generateName": "object-"}, "data": {"value": "v" * 1024}}).encode()
WARM_UP_SECONDS = 1


class Kubernetes:
    title = "ConfigMaps of 1 KiB that kube-apiserver creates per second"

    def __init__(self, arguments: argparse.Namespace, folder: str) -> None:
        self.seconds = arguments.seconds
        self.tools = install_conda("kubernetes", PACKAGES)
        self.rast, self.etcd = contenders.Rast(folder, arguments.rast), contenders.Etcd(folder, arguments.etcd)
        self.certificates = Certificates(self.rast.binary, pathlib.Path(folder))

    @staticmethod
    def missing(arguments: argparse.Namespace) -> list[str | None]:
        return [contenders.Etcd.missing(arguments.etcd), h2load.missing()]

    def start(self) -> list[Test]:
        return [Test(f"create a ConfigMap, {CLIENTS} clients", True, [self.target(self.rast), self.target(self.etcd)])]

    def target(self, store: contenders.Contender) -> Target:
        store.start()
        # kube-apiserver uses its client certificate only for https endpoints.
        endpoints = ",".join(f"http://127.0.0.1:{port}" for port in store.ports)
        api = APIServer("kube-apiserver", self.tools, pathlib.Path(store.folder), self.certificates, endpoints)
        url = f"https://127.0.0.1:{api.port}{api.namespace('benchmark')}/configmaps"
        headers = [f"--header={name.lower()}: {value}" for name, value in api.headers.items()]

        def create(seconds: float) -> Result:
            return h2load.load(url, CLIENTS, seconds, headers, CONFIG_MAP)

        create(WARM_UP_SECONDS)
        return Target(store.name, store, lambda: create(self.seconds))

    def further_figures(self) -> str:
        return ""

    def versions(self) -> list[str]:
        api_server = contenders.version_of(self.tools / "kube-apiserver")
        return [f"rast {self.rast.version()}", self.etcd.version(), api_server]
