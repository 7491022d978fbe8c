"""The suite `requests` of `compare`: each kind of request through each interface, on stores of several sizes.

There are hundreds of combinations, so the rounds are short, and only a few of them contain a snapshot. The results are
therefore medians, which show the cost of the request itself. The suite `store` includes the cost of snapshots.
"""
import argparse
import base64
import contextlib
import os
import pathlib
from collections.abc import Iterator
from typing import NamedTuple

from lib.cluster import Secrets, Word, missing
from parts import contenders
from parts import report
from parts.compare import compare_report
from parts.compare.comparisons import Target, Test, run_rounds
from parts.load import Keys, Result, Transport

IN_FLIGHT_MAX, IN_FLIGHT_BYTES_MAX, HTTP2_CONNECTIONS = 64, 8_000_000, 4
# As in load.c.
LIST_KEYS = 10
# Limits the keys that a round creates or deletes. A round ends early if it has used them all.
TEMPORARY_KEYS_PER_SECOND, TEMPORARY_BYTES_MAX = 100_000, 50_000_000
# One request must be able to delete them all.
TEMPORARY_KEYS_MAX = 100_000
REVERTED_KEYS_MAX, REVERTED_BYTES_MAX = 1_000, 1_000_000
TTL_SECONDS = 3_600
READS = ("get", "list")


class Interface(NamedTuple):
    transport: Transport
    uses_tls: bool


class Kind(NamedTuple):
    title: str
    operation: str
    has_grpc: bool = True


TRANSPORTS: dict[str, Transport] = {"http1": "HTTP/1.1", "http2": "HTTP/2", "grpc": "gRPC"}
INTERFACES = {
    name + suffix: Interface(transport, bool(suffix))
    for suffix in ("", "-tls") for name, transport in TRANSPORTS.items()}
KINDS = {
    "get": Kind("Get", "get"),
    "list": Kind(f"List of {LIST_KEYS} keys", "list"),
    "put": Kind("Put", "put"),
    "slot": Kind("Put with a slot", "put", has_grpc=False),
    "ttl": Kind("Put with a TTL", "put"),
    "delete": Kind("Delete", "delete"),
    "create": Kind("Creating transaction", "fill"),
    "revert": Kind("Revert", "revert", has_grpc=False),
}


class FilledStore(contenders.Rast):
    """A cluster whose keys stay the same. Requests that create or delete keys get a temporary folder."""

    quiet_seconds = 0.04
    keys: Keys
    folder_count = 0

    @contextlib.contextmanager
    def temporary_keys(self, number: int) -> Iterator[Keys]:
        """Each folder has a new name, so that its keys have no versions from an earlier round."""
        self.folder_count += 1
        root = f"{self.folder_count % 0x1000:03x}"
        yield self.keys._replace(number=number, root=root)
        start, end = (base64.b64encode(f"{root}{last}".encode()).decode() for last in "/0")
        self.send("POST", "/v3/kv/deleterange", {"key": start, "range_end": end})
        self.settled_cpu_seconds()

    def grant_lease(self) -> int:
        return int(self.send("POST", "/v3/lease/grant", {"TTL": TTL_SECONDS})["ID"])

    def write_all(self, keys: Keys, letter: str) -> None:
        """Writes the keys in one revision."""
        value = letter * keys.value_bytes
        puts = [{"put": {"key": f"{keys.root}/key-{number}", "value": value}} for number in range(keys.number)]
        self.send("POST", "/txn", {"then": puts})


class Cell:
    """One kind of request through one transport, to one store."""

    def __init__(self, store: FilledStore, kind: str, transport: Transport, seconds: float) -> None:
        self.store, self.kind, self.transport, self.seconds = store, kind, transport, seconds
        # The keys and the options of load.c for the next round.
        self.keys = store.keys
        self.options = {"tls": int(bool(store.tls)), "slots": int(kind == "slot")}

    def temporary_key_count(self) -> int:
        number, value_bytes = self.store.keys.number, self.store.keys.value_bytes
        changed = max(1, min(int(TEMPORARY_KEYS_PER_SECOND * self.seconds), TEMPORARY_BYTES_MAX // value_bytes))
        reverted = min(REVERTED_KEYS_MAX, REVERTED_BYTES_MAX // value_bytes)
        counts = {"ttl": number, "create": changed, "delete": changed, "revert": reverted}
        return min(counts.get(self.kind, 0), TEMPORARY_KEYS_MAX)

    @contextlib.contextmanager
    def preparation(self) -> Iterator[None]:
        store, count = self.store, self.temporary_key_count()
        with store.temporary_keys(count) if count else contextlib.nullcontext(store.keys) as self.keys:
            if self.kind == "ttl":
                self.options |= {"lease": store.grant_lease()} if self.transport == "gRPC" else {"ttl": TTL_SECONDS}
            elif self.kind == "delete":
                self.keys.fill(store.port, tls=bool(store.tls))
                store.settled_cpu_seconds()
            elif self.kind == "revert":
                store.write_all(self.keys, "a")
                store.write_all(self.keys, "b")
                self.options["revision"] = store.counter()
                store.settled_cpu_seconds()
            yield

    def load(self) -> Result:
        operation, value_bytes = KINDS[self.kind].operation, self.keys.value_bytes
        request_bytes = value_bytes * (LIST_KEYS if operation == "list" else 1)
        in_flight = 1 if operation == "revert" else max(1, min(IN_FLIGHT_MAX, IN_FLIGHT_BYTES_MAX // request_bytes))
        connections = in_flight if self.transport == "HTTP/1.1" else min(in_flight, HTTP2_CONNECTIONS)
        result = self.keys.run(
            self.store.port, self.transport, operation, connections=connections, streams=in_flight // connections,
            seconds=self.seconds, server=self.store.running[self.store.leader_node].pid, **self.options)
        return result | {"without the value": int(operation in READS and result["shortest"] < value_bytes)}


class Requests:
    known_loads = list(KINDS)
    default_loads = ",".join(KINDS)

    def __init__(self, arguments: argparse.Namespace, folder: pathlib.Path) -> None:
        self.arguments, self.folder = arguments, folder
        self.binaries = {"rast": arguments.rast} | ({"baseline": arguments.baseline} if arguments.baseline else {})
        self.secrets = Secrets(os.path.abspath(arguments.rast), folder)

    @staticmethod
    def missing(arguments: argparse.Namespace) -> list[str | None]:
        return [missing(arguments.baseline) if arguments.baseline else None]

    def run(self) -> list[str]:
        """Prints a table for each store, and returns the errors."""
        print(", ".join(f"{name} {contenders.version_of(path)}" for name, path in self.binaries.items()), flush=True)
        errors = []
        for keys in self.arguments.stores:
            tests = [test for uses_tls in (False, True) for test in self.measure_store(keys, uses_tls)]
            title = f"{keys.number:,} keys with {keys.value_bytes:,}-byte values:"
            print("", title, "", self.table(tests), *compare_report.errors(tests), sep="\n", flush=True)
            errors += compare_report.errors(tests)
        return errors

    def measure_store(self, keys: Keys, uses_tls: bool) -> list[Test]:
        transports = [
            INTERFACES[name].transport for name in self.arguments.interfaces if INTERFACES[name].uses_tls == uses_tls]
        cells = [
            (kind, transport) for kind in self.arguments.loads for transport in transports
            if KINDS[kind].has_grpc or transport != "gRPC"]
        stores = [self.start_store(name, keys, uses_tls) for name in self.binaries if cells]
        tests = [self.test(stores, kind, transport) for kind, transport in cells]
        run_rounds(tests, self.arguments.rounds)
        for store in stores:
            store.remove()
        return tests

    def start_store(self, name: str, keys: Keys, uses_tls: bool) -> FilledStore:
        files = self.secrets.folder
        flags: list[Word] = ["--peer-tls-ca", self.secrets.ca]
        for side in ("--tls", "--peer-tls"):
            flags += [f"{side}-cert", files / "node.pem", f"{side}-key", files / "node-key.pem"]
        store = FilledStore(
            name, self.binaries[name], self.folder, *(flags if uses_tls else []),
            tls=self.secrets.context if uses_tls else None)
        store.keys = keys
        store.launch()
        keys.fill(store.port, tls=uses_tls)
        store.settled_cpu_seconds()
        return store

    def test(self, stores: list[FilledStore], kind: str, transport: Transport) -> Test:
        cells = [Cell(store, kind, transport, self.arguments.loads[kind]) for store in stores]
        title = f"{KINDS[kind].title}, {transport}{' over TLS' if stores[0].tls else ''}"
        targets = [Target(cell.store.name, cell.store, cell.load, cell.preparation) for cell in cells]
        return Test(title, KINDS[kind].operation not in READS, targets)

    def table(self, tests: list[Test]) -> str:
        head = ["Request", "Requests/s", "CPU per request (µs)"]
        rows = []
        for test in tests:
            rast, *baselines = test.targets
            figures = [report.cell([getattr(one, name) for one in rast.rounds]) for name in ("rate", "cpu_us")]
            ratios = [
                report.cell(compare_report.round_ratios(rast, baseline, name), "{:.2f}")
                for baseline in baselines for name in ("rate", "cpu_us")]
            rows.append([test.title, *figures, *ratios])
        return report.markdown([*head, "Throughput ratio", "CPU ratio"] if self.arguments.baseline else head, rows)
