"""Fills a store with named keys."""
from parts import contenders


def fill(cluster: contenders.Rast, name: str, count: int, bytes_each: int) -> None:
    """Writes `count` keys in transactions of about 1 MB. `name` is a format string for the key's number."""
    value = "v" * bytes_each
    each = max(1, min(500, 1_000_000 // (bytes_each + 100)))
    for first in range(0, count, each):
        numbers = range(first, min(first + each, count))
        steps = [{"put": {"key": name.format(number), "value": value}} for number in numbers]
        cluster.send("POST", "/txn", {"then": steps})
