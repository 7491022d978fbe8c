"""The tests of `compare`, and their measurement in interleaved rounds."""
import contextlib
import dataclasses
import sys
from collections.abc import Callable
from typing import NamedTuple, TypeVar

from parts import contenders
from parts.load import Result

FAILURES = ("refused", "without the value", "nodes did not compact")
Item = TypeVar("Item")


class Figures(NamedTuple):
    """One round of a target. CPU time is the total of all nodes per request, and memory that of the largest node."""

    rate: float
    p50_ms: float
    p99_ms: float
    slowest_ms: float
    cpu_us: float
    memory_mb: float
    write_rate: float
    conflict_rate: float
    # The share of one core that the load generator used.
    client_load: float
    problems: list[str]

    def summary(self) -> str:
        parts = [f"{self.rate:,.0f}/s", f"p99 {self.p99_ms:.1f} ms", f"slowest {self.slowest_ms:.0f} ms"]
        parts += [f"{self.cpu_us:.1f} µs of CPU", f"{self.memory_mb:,.0f} MB"]
        if self.conflict_rate:
            parts += [f"{self.write_rate:,.0f} updates/s", f"{self.conflict_rate:,.0f} conflicts/s"]
        parts.append(f"client at {self.client_load:.0%} of a core")
        return ", ".join([*parts, *(f"ERROR: {problem}" for problem in self.problems)])


@dataclasses.dataclass
class Target:
    """A system under one load, and its figures so far."""

    name: str
    contender: contenders.Contender
    load: Callable[[], Result]
    # Surrounds each round with work that is not measured.
    preparation: Callable[[], contextlib.AbstractContextManager[None]] = contextlib.nullcontext
    rounds: list[Figures] = dataclasses.field(default_factory=list)


class Test(NamedTuple):
    title: str
    is_write: bool
    # The first is rast's leader, which is compared with the others.
    targets: list[Target]
    is_charted: bool = True


def say(text: str) -> None:
    print(f"compare: {text}", file=sys.stderr, flush=True)


def measure(target: Target, is_write: bool) -> Figures:
    contender = target.contender
    contender.find_leader()
    leader, revision, cpu = contender.leader_node, contender.counter(), contender.cpu_seconds()
    result = target.load()
    memory = contender.resident_bytes()
    # A snapshot that the load has caused belongs to its cost, and must not slow the next target.
    cpu = contender.settled_cpu_seconds() - cpu
    # In a short round, the handshakes would cost more than the requests.
    cpu -= result["handshake_cpu"] / 1e6
    requests = result["requests"]
    if not requests:
        raise SystemExit(f"compare: no request to {target.name} succeeded: {result}")
    problems = [f"{result[name]} {name}" for name in FAILURES if result.get(name)]
    contender.find_leader()
    if contender.leader_node != leader:
        problems.append("the leader changed")
    writes, conflicts = result["writes"], result["conflicts"]
    if is_write and revision is not None:
        applied = (contender.counter() or 0) - revision
        if applied != writes:
            problems.append(f"{writes} writes acknowledged, but {applied} applied")
    seconds = result["microseconds"] / 1e6
    return Figures(
        rate=requests / seconds, p50_ms=result["p50"] / 1e3, p99_ms=result["p99"] / 1e3,
        slowest_ms=result["max"] / 1e3, cpu_us=cpu / requests * 1e6, memory_mb=memory / 1e6,
        write_rate=writes / seconds, conflict_rate=conflicts / seconds,
        client_load=result["client_cpu"] / result["microseconds"], problems=problems)


def rotated(items: list[Item], round_number: int) -> list[Item]:
    """Each round starts with a different item, so that a drift in the machine's speed affects all of them."""
    first = round_number % len(items)
    return items[first:] + items[:first]


def run_rounds(tests: list[Test], rounds: int) -> None:
    for number in range(rounds):
        for test in tests:
            for target in rotated(test.targets, number):
                with target.preparation():
                    figures = measure(target, test.is_write)
                target.rounds.append(figures)
                say(f"round {number + 1}: {test.title}: {target.name}: {figures.summary()}")
