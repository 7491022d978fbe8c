"""The suite `rivals` of `compare`, which sends the loads of the suite `store` to other kinds of store as well."""
import argparse
import pathlib
import time

from parts import contenders
from parts.compare import capacity
from parts.compare.comparisons import Test, say
from parts.compare.rival_stores import Nats, Rival, Valkey, ZooKeeper
from parts.compare.store_in_use import NO_VERSIONS, Load, StoreInUse

STORES = {store.NAME.lower(): store for store in (ZooKeeper, Nats, Valkey)}
NAMES = ["no-versions", *STORES]


class Rivals(StoreInUse):
    known_loads = ["put", "get", "busy-restart", "quiet-restart", "capacity"]

    def __init__(self, arguments: argparse.Namespace, folder: pathlib.Path) -> None:
        super().__init__(arguments, folder)
        if "no-versions" in arguments.rivals:
            self.stores.insert(1, contenders.Rast("rast-no-versions", arguments.rast, folder, NO_VERSIONS))
        self.rivals = [STORES[name](folder) for name in arguments.rivals if name in STORES]

    @staticmethod
    def missing(arguments: argparse.Namespace) -> list[str | None]:
        return StoreInUse.missing(arguments) + [STORES[name].missing() for name in arguments.rivals if name in STORES]

    @property
    def servers(self) -> list[contenders.Contender]:
        return [*self.stores, *self.rivals]

    def run(self) -> list[str]:
        errors = super().run() if set(self.arguments.loads) != {"capacity"} else []
        if "capacity" in self.arguments.loads:
            for server in self.servers:
                server.remove()
            print(f"\n{capacity.table(self.servers, self.arguments.memory << 20, self.arguments.value)}")
        return errors

    def start(self) -> list[Test]:
        for rival in self.rivals:
            began = time.monotonic()
            rival.launch()
            if refused := rival.add_keys(self.keys)["refused"]:
                raise SystemExit(f"compare: {rival.name} rejected {refused:,} requests that create keys")
            if {"put", "get"} & set(self.arguments.loads):
                rival.warm_up(self.keys)
            rival.settled_cpu_seconds()
            say(f"filled {rival.name} in {time.monotonic() - began:.0f} s")
        return super().start()

    def adapted(self, load: Load, server: contenders.Contender) -> Load:
        if not isinstance(server, Rival):
            return load
        return load._replace(transport=server.transport, connections=server.connections[load.operation])

    def test(self, load: Load, seconds: float) -> Test:
        return super().test(load, seconds)._replace(title="Read" if load.operation == "get" else "Write")
