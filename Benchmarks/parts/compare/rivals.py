"""The suite `rivals` of `compare`, which sends the loads of the suite `store` to other kinds of store as well."""
import argparse
import pathlib
import time

from parts import contenders
from parts.compare.comparisons import Test, say
from parts.compare.rival_stores import Nats, Valkey, ZooKeeper
from parts.compare.store_in_use import NO_VERSIONS, Load, StoreInUse

STORES = {store.NAME.lower(): store for store in (ZooKeeper, Nats, Valkey)}
NAMES = ["no-versions", *STORES]


class Rivals(StoreInUse):
    known_loads = ["put", "get"]

    def __init__(self, arguments: argparse.Namespace, folder: pathlib.Path) -> None:
        super().__init__(arguments, folder)
        if "no-versions" in arguments.rivals:
            self.stores.insert(1, contenders.Rast("rast-no-versions", arguments.rast, folder, NO_VERSIONS))
        self.rivals = [STORES[name](folder) for name in arguments.rivals if name in STORES]

    @staticmethod
    def missing(arguments: argparse.Namespace) -> list[str | None]:
        return StoreInUse.missing(arguments) + [STORES[name].missing() for name in arguments.rivals if name in STORES]

    def start(self) -> list[Test]:
        for rival in self.rivals:
            began = time.monotonic()
            rival.launch()
            rival.fill(self.keys)
            rival.settled_cpu_seconds()
            say(f"filled {rival.name} in {time.monotonic() - began:.0f} s")
        return super().start()

    def test(self, load: Load, seconds: float) -> Test:
        test = super().test(load, seconds)
        for rival in self.rivals:
            adapted = load._replace(transport=rival.transport, connections=rival.connections[load.operation])
            test.targets.append(self.target(adapted, rival, seconds))
        return test._replace(title="Write" if test.is_write else "Read")

    def versions(self) -> list[str]:
        return [*super().versions(), *(rival.version() for rival in self.rivals)]
