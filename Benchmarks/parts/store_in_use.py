"""The default suite of `compare`: rates, memory and starts of stores with many keys and a full budget of versions."""
import argparse
import os
import re

from parts import contenders
from parts import report
from parts.comparisons import Target, Test, say
from parts.load import Keys, Result, Transport

IN_FLIGHT = 256
GRPC_CONNECTIONS = 8
# Updates must last long enough to pay for their snapshots. The other loads have a steady cost, so they can be shorter.
STEADY_SHARE = 0.25
QUIET_RATE = 1_000


class StoreInUse:
    def __init__(self, arguments: argparse.Namespace, folder: str) -> None:
        self.arguments = arguments
        self.keys = Keys(arguments.keys, arguments.value)
        self.one_key = Keys(1, arguments.value)
        self.rast = contenders.Rast(folder, arguments.rast)
        self.empty = contenders.Rast(os.path.join(folder, "one-key"), arguments.rast)
        self.etcd = contenders.Etcd(folder, arguments.etcd)
        self.nginx = contenders.Nginx(folder)
        self.stores: list[contenders.Contender] = [self.rast, self.etcd]
        self.title = f"Requests per second with {arguments.keys:,} keys; all nodes and the client on one machine"

    @staticmethod
    def missing(arguments: argparse.Namespace) -> list[str | None]:
        return [contenders.Etcd.missing(arguments.etcd), contenders.Nginx.missing()]

    def start(self) -> list[Test]:
        for store in self.stores:
            say(f"filling {store.name}")
            store.start()
            self.keys.fill(store.port, self.arguments.updates)
            store.settled_cpu_seconds()
        self.empty.start()
        self.one_key.fill(self.empty.port)
        self.nginx.start()
        return [
            self.over_grpc("Put", "put"), self.over_grpc("Range", "get"),
            self.over_http("HTTP/2", "put", 1), self.over_http("HTTP/2", "get", 1),
            self.over_http("HTTP/1.1", "put", IN_FLIGHT), self.over_http("HTTP/1.1", "get", IN_FLIGHT),
            Test("gRPC Put, one at a time", True, is_charted=False, targets=[
                self.target(store.name, store, "gRPC", "put", 1, in_flight=1) for store in self.stores])]

    def over_grpc(self, method: str, operation: str) -> Test:
        targets = [
            self.target("rast", self.rast, "gRPC", operation, GRPC_CONNECTIONS),
            self.target("rast, at a follower", self.rast, "gRPC", operation, GRPC_CONNECTIONS, at_follower=True),
            self.target("rast with one key", self.empty, "gRPC", operation, GRPC_CONNECTIONS),
            self.target("etcd", self.etcd, "gRPC", operation, GRPC_CONNECTIONS)]
        return Test(f"gRPC {method}, {GRPC_CONNECTIONS} connections", operation == "put", targets)

    def over_http(self, transport: Transport, operation: str, connections: int) -> Test:
        targets = [self.target(one.name, one, transport, operation, connections) for one in (self.rast, self.nginx)]
        title = f"{transport} {operation.upper()}, {connections} connection{'s' if connections > 1 else ''}"
        return Test(title, operation == "put", targets)

    def target(
        self, name: str, server: contenders.Contender, transport: Transport, operation: str, connections: int,
        in_flight: int = IN_FLIGHT, at_follower: bool = False,
    ) -> Target:
        keys = self.one_key if server is self.empty else self.keys
        causes_snapshots = operation == "put" and server in self.stores and in_flight > 1
        seconds = self.arguments.seconds * (1 if causes_snapshots else STEADY_SHARE)

        def load() -> Result:
            port = server.port if transport == "HTTP/1.1" else server.http2_port()
            result = keys.run(
                server.ports[server.follower] if at_follower else port, transport, operation, connections=connections,
                streams=in_flight // connections, seconds=seconds)
            # nginx stores nothing, and returns a short constant.
            lacks_value = operation == "get" and server is not self.nginx and result["shortest"] < keys.value_bytes
            return result | {"without the value": int(lacks_value)}

        return Target(name, server, load)

    def update(self, store: contenders.Contender, seconds: float, rate: int = 0) -> None:
        store.find_leader()
        self.keys.require(
            store.port, "gRPC", "put", connections=GRPC_CONNECTIONS, streams=IN_FLIGHT // GRPC_CONNECTIONS,
            seconds=seconds, rate=rate)

    def start_after_updates(self, store: contenders.Contender, seconds: float, rate: int = 0) -> float:
        self.update(store, seconds, rate)
        took = store.restart(store.follower)
        say(f"a follower of {store.name} starts in {took:.1f} s")
        return took

    def versions_megabytes(self) -> float:
        metrics = self.rast.call(self.rast.leader, "GET", "/metrics")[2].decode()
        return float(re.findall(r"^rast_versions_memory_bytes (\S+)", metrics, re.MULTILINE)[0]) / (1 << 20)

    def further_figures(self) -> str:
        """Measures memory and starts. It comes after the rates, because a restarted node has a fresh heap."""
        arguments, rast = self.arguments, self.rast
        memory = [report.rounded(max(store.resident_bytes()) / 1e6) for store in self.stores]
        rows = [["memory of the largest node, MB", *memory]]
        rows.append(["kept versions, MiB", report.rounded(self.versions_megabytes()), ""])
        starts: dict[str, list[float]] = {store.name: [] for store in self.stores}
        for _ in range(arguments.rounds):
            for store in self.stores:
                starts[store.name].append(self.start_after_updates(store, arguments.busy))
        busy = map(report.cell, starts.values())
        rows.append([f"start after {arguments.busy:g} s of updates at the full rate, s", *busy])
        quiet = self.start_after_updates(rast, arguments.quiet, QUIET_RATE)
        rast.take_snapshot(rast.follower)
        alone = rast.restart(rast.follower)
        rows.append([f"start after {arguments.quiet:g} s of {QUIET_RATE:,} updates a second, s", f"{quiet:.1f}", ""])
        rows.append(["start from a new snapshot alone, s", f"{alone:.1f}", ""])
        return report.markdown(["figure", "rast", "etcd"], rows)

    def versions(self) -> list[str]:
        return [f"rast {self.rast.version()}", self.etcd.version(), self.nginx.version()]
