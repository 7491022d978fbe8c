"""Starts clusters of etcd, as a reference for rast."""
import json
import pathlib
import ssl
from collections.abc import Sequence
from typing import Any

from lib.cluster import NODES, Servers, Word, free_ports


def etcd_status(servers: Servers, node: int) -> Any:
    """The status of a node in etcd's API, which rast serves too."""
    return json.loads(servers.call(node, "POST", "/v3/maintenance/status", "{}")[2])


class EtcdCluster(Servers):
    """Three nodes of etcd. Their peers connect without TLS."""

    def __init__(
        self, name: str, etcd: Word, folder: pathlib.Path, *flags: Word, nodes: Sequence[int] = NODES,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        super().__init__(name, folder, *flags, nodes=nodes, tls=tls)
        self.etcd = etcd
        self.peer_ports = dict(zip(nodes, free_ports(len(nodes))))

    def peer_url(self, node: int) -> str:
        return f"http://{self.address(node)}:{self.peer_ports[node]}"

    def node_command(self, node: int) -> list[Word]:
        return [
            self.etcd, "--name", str(node), "--data-dir", self.data(node),
            "--listen-client-urls", self.url(node), "--advertise-client-urls", self.url(node),
            "--listen-peer-urls", f"http://{self.address(node)}:{self.peer_ports[node]}",
            "--initial-advertise-peer-urls", self.peer_url(node),
            "--initial-cluster", ",".join(f"{peer}={self.peer_url(peer)}" for peer in self.first_nodes)]

    def is_ready(self, node: int) -> bool:
        return self.call(node, "GET", "/health")[0] == 200

    def leads(self, node: int) -> bool:
        status = etcd_status(self, node)
        return "leader" in status and bool(status["leader"] == status["header"]["member_id"])
