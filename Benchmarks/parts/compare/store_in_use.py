"""The suites `store` and `registry` of `compare`, which measure stores with many keys and a full version history."""
import argparse
import pathlib
import time
from typing import NamedTuple

from lib.cluster import missing
from parts import contenders
from parts import machine
from parts import report
from parts.compare import compaction
from parts.compare import compare_report
from parts.compare.comparisons import Target, Test, rotated, run_rounds, say
from parts.load import Keys, Result, Shape, Transport

QUIET_RATE = 1_000
# The largest quota that etcd recommends. Long rounds or large values would exceed the default of 2 GiB.
ETCD_QUOTA = f"--quota-backend-bytes={8 << 30}"
NO_VERSIONS = "--versions-bytes=0"


class Load(NamedTuple):
    title: str
    operation: str
    transport: Transport = "gRPC"
    connections: int = 8
    in_flight: int = 256
    via_follower: bool = False
    single_key: bool = False

    def run(self, keys: Keys, server: contenders.Contender, seconds: float, rate: int = 0) -> Result:
        return keys.run(
            server.ports[server.follower] if self.via_follower else server.port, self.transport, self.operation,
            connections=self.connections, streams=self.in_flight // self.connections, seconds=seconds, rate=rate)


LOADS = {
    "put": Load("gRPC Put, 8 connections", "put"),
    "get": Load("gRPC Range, 8 connections", "get"),
    "mixed": Load("Skewed reads and compare-and-swap", "mixed"),
    "follower-put": Load("gRPC Put, via a follower", "put", via_follower=True),
    "follower-get": Load("gRPC Range, via a follower", "get", via_follower=True),
    "one-key-put": Load("gRPC Put, single key", "put", single_key=True),
    "one-key-get": Load("gRPC Range, single key", "get", single_key=True),
    "serial-put": Load("gRPC Put, one at a time", "put", connections=1, in_flight=1),
}
RESTARTS = {
    "busy-restart": "Restart after {seconds:g} s of updates at full speed (s)",
    "quiet-restart": f"Restart after {{seconds:g}} s at {QUIET_RATE:,} updates/s (s)",
    "snapshot-restart": "Restart from a fresh snapshot with no log to replay (s)",
}


class StoreInUse:
    shape: Shape = "short"
    default_loads = "put,get"
    known_loads = [*LOADS, *RESTARTS]

    def __init__(self, arguments: argparse.Namespace, folder: pathlib.Path) -> None:
        self.arguments = arguments
        self.keys = Keys(arguments.keys, arguments.value, self.shape)
        self.one_key = Keys(1, arguments.value, self.shape)
        self.rasts = self.rast_clusters(folder)
        self.one_key_rasts = self.rast_clusters(folder / "one-key")
        self.stores: list[contenders.Store] = [*self.rasts]
        if not arguments.no_etcd:
            self.stores.append(contenders.Etcd(arguments.etcd, folder, ETCD_QUOTA))
        # The measurements other than throughput, by title and store.
        self.figures: dict[str, dict[str, list[float]]] = {}
        self.title = f"Requests per second with {arguments.keys:,} keys; all nodes and the client on one machine"

    def rast_clusters(self, folder: pathlib.Path) -> list[contenders.Rast]:
        clusters = [contenders.Rast("rast", self.arguments.rast, folder)]
        if self.arguments.baseline:
            clusters.append(contenders.Rast("baseline", self.arguments.baseline, folder))
        return clusters

    @staticmethod
    def missing(arguments: argparse.Namespace) -> list[str | None]:
        return [
            missing(arguments.baseline) if arguments.baseline else None,
            None if arguments.no_etcd else contenders.Etcd.missing(arguments.etcd, ", or pass --no-etcd")]

    @property
    def servers(self) -> list[contenders.Contender]:
        return [*self.stores]

    def run(self) -> list[str]:
        """Prints the results, and returns the errors."""
        conditions = machine.line(self.arguments.rast)
        tests = self.start()
        run_rounds(tests, self.arguments.rounds)
        versions, errors = ", ".join(server.version() for server in self.servers), compare_report.errors(tests)
        sections = [versions, compare_report.table(tests), compare_report.conflicts(tests), *errors]
        print(*filter(None, sections), sep="\n\n", end="\n\n", flush=True)
        if tests and not errors:
            self.arguments.chart.write_text(compare_report.chart(tests, self.title, [conditions, versions]))
            say(f"wrote {self.arguments.chart}")
        print(self.further_figures(), flush=True)
        return errors

    def start(self) -> list[Test]:
        uses_one_key = [name in LOADS and LOADS[name].single_key for name in self.arguments.loads]
        if not all(uses_one_key):
            for store in self.stores:
                self.fill(store)
        if any(uses_one_key):
            for store in self.one_key_rasts:
                store.launch()
                self.one_key.fill(store.port)
        return [self.test(LOADS[name], seconds) for name, seconds in self.arguments.loads.items() if name in LOADS]

    def fill(self, store: contenders.Store) -> None:
        began = time.monotonic()
        store.launch()
        store.settled_cpu_seconds()
        self.record("Memory usage of the largest node when empty (MB)", store, store.resident_bytes() / 1e6)
        self.keys.fill(store.port, self.arguments.updates)
        store.settled_cpu_seconds()
        say(f"filled {store.name} in {time.monotonic() - began:.0f} s")
        self.record("Memory usage of the largest node after the warm-up (MB)", store, store.resident_bytes() / 1e6)
        if isinstance(store, contenders.Rast) and NO_VERSIONS not in store.flags:
            history = store.metrics(store.leader_node)["rast_versions_memory_bytes"]
            self.record("Version history size after the warm-up (MiB)", store, history / (1 << 20))
            if not store.is_evicting():
                say(f"WARNING: the warm-up did not fill the history of {store.name}; increase --keys or --updates")

    def adapted(self, load: Load, server: contenders.Contender) -> Load:
        return load

    def test(self, load: Load, seconds: float) -> Test:
        servers: list[contenders.Contender] = [*self.one_key_rasts] if load.single_key else self.servers
        targets = [self.target(load, server, seconds) for server in servers]
        return Test(load.title, load.operation != "get", targets, is_charted=load.in_flight > 1 and not load.single_key)

    def target(self, load: Load, server: contenders.Contender, seconds: float) -> Target:
        keys = self.one_key if load.single_key else self.keys

        def run() -> Result:
            result = self.adapted(load, server).run(keys, server, seconds)
            lacks_value = load.operation == "get" and result["shortest"] < keys.value_bytes
            return result | {"without the value": int(lacks_value)}

        def run_and_check_snapshots(rast: contenders.Rast) -> Result:
            before = rast.snapshot_names(rast.leader_node)
            result = run()
            if rast.snapshot_names(rast.leader_node) == before:
                say(f"the next result includes no snapshot of {rast.name}")
            return result

        if isinstance(server, contenders.Rast) and load.operation != "get":
            rast = server
            return Target(rast.name, rast, lambda: run_and_check_snapshots(rast))
        # A single writer replaces too few revisions to justify a compaction in every round.
        needs_compaction = load.operation != "get" and load.in_flight > 1 and not self.arguments.no_compaction
        if isinstance(server, contenders.Etcd) and needs_compaction:
            etcd = server
            return Target(etcd.name, etcd, lambda: compaction.run_during(etcd, run))
        return Target(server.name, server, run)

    def record(self, title: str, store: contenders.Contender, figure: float) -> None:
        self.figures.setdefault(title, {}).setdefault(store.name, []).append(figure)
        say(f"{title}: {store.name}: {figure:.2f}")

    def measure_restart(self, name: str, store: contenders.Contender, seconds: float) -> None:
        store.find_leader()
        if name == "snapshot-restart":
            if not isinstance(store, contenders.Rast):
                return
            store.take_snapshot(store.follower)
        else:
            store.prepare_restart()
            rate = QUIET_RATE if name == "quiet-restart" else 0
            if self.adapted(LOADS["put"], store).run(self.keys, store, seconds, rate)["refused"]:
                raise SystemExit(f"compare: {store.name} rejected updates before the restart")
        self.record(RESTARTS[name].format(seconds=seconds), store, store.restart(store.follower))
        store.settled_cpu_seconds()

    def further_figures(self) -> str:
        """Measures restarts. They come after the other loads, because a restarted node has a fresh heap."""
        for name, seconds in self.arguments.loads.items():
            if name in RESTARTS:
                for number in range(self.arguments.rounds):
                    for store in rotated(self.servers, number):
                        self.measure_restart(name, store, seconds)
        names = [store.name for store in self.servers]
        rows = [
            [title, *(report.cell(figures[name]) if name in figures else "" for name in names)]
            for title, figures in self.figures.items()]
        return report.markdown(["Measurement", *names], rows) if rows else ""


class Registry(StoreInUse):
    shape = "registry"
    default_loads = "mixed"
