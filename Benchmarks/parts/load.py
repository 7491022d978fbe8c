"""Writes and reads the keys of a store with load.c."""
from typing import Literal, NamedTuple

from parts import programs

Transport = Literal["gRPC", "HTTP/2", "HTTP/1.1", "ZooKeeper", "NATS", "Valkey"]
Shape = Literal["short", "registry"]
# The numbers of `requests` that succeeded and of failures, the total `microseconds`, and `p50`, `p99` and `max`.
Result = dict[str, int]
# The length of a short key.
KEY_BYTES = 24
KEYS_MAX = 10_000_000
VALUE_BYTES_MAX = 1_000_000


class Keys(NamedTuple):
    """A set of keys in 1,000 folders."""

    number: int
    value_bytes: int
    shape: Shape = "short"
    # The folder of short keys, with three characters.
    root: str = "svc"

    def run(self, port: int, transport: Transport, operation: str, **options: float) -> Result:
        words = [f"{name}={value}" for name, value in options.items()]
        result: Result = programs.run(
            "load", f"port={port}", f"transport={transport}", f"operation={operation}", f"keys={self.number}",
            f"value={self.value_bytes}", f"shape={self.shape}", f"root={self.root}", *words)
        return result

    def require(self, port: int, transport: Transport, operation: str, **options: float) -> Result:
        """Like `run`, but no request may fail."""
        result = self.run(port, transport, operation, **options)
        if result["refused"]:
            raise SystemExit(f"the server at port {port} refuses {result['refused']:,} requests of the {operation}")
        return result

    def fill(self, port: int, updates: int = 0, tls: bool = False) -> None:
        """Creates all keys, and then updates random ones. Transactions do that much faster than single puts."""
        self.require(port, "gRPC", "fill", connections=1, streams=16, tls=int(tls))
        if updates:
            self.require(port, "gRPC", "update", connections=1, streams=16, tls=int(tls), updates=updates)
