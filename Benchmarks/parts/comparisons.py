"""The tests of `compare`, and their measurement in interleaved rounds."""
import dataclasses
import sys
from collections.abc import Callable
from typing import NamedTuple

from parts import contenders
from parts.load import Result

FAILURES = ("refused", "broken", "late", "without the value", "unexpected handshakes")


class Figures(NamedTuple):
    """One round of a target. `cpu` is the time of all nodes for a request."""

    rate: float
    p50_ms: float
    p99_ms: float
    cpu_us: float
    problems: list[str]


@dataclasses.dataclass
class Target:
    """A system under one load, and its figures so far."""

    name: str
    contender: contenders.Contender
    load: Callable[[], Result]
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
    leader, revision, cpu = contender.leader, contender.counter(), contender.cpu_seconds()
    result = target.load()
    # A snapshot that the load has caused belongs to its cost, and must not slow the next target.
    cpu = contender.settled_cpu_seconds() - cpu
    requests = result["requests"]
    if not requests:
        raise SystemExit(f"compare: no request to {target.name} succeeded: {result}")
    problems = [f"{result[name]} {name}" for name in FAILURES if result.get(name)]
    contender.find_leader()
    if contender.leader != leader:
        problems.append("the leader changed")
    if is_write and revision is not None and (applied := contender.counter() - revision) < requests:
        problems.append(f"{requests} responses, but only {applied} writes applied")
    rate = requests / result["microseconds"] * 1e6
    return Figures(rate, result["p50"] / 1e3, result["p99"] / 1e3, cpu / requests * 1e6, problems)


def run_rounds(tests: list[Test], rounds: int) -> None:
    for number in range(rounds):
        for test in tests:
            # Each round starts with another target.
            first = number % len(test.targets)
            for target in test.targets[first:] + test.targets[:first]:
                figures = measure(target, test.is_write)
                target.rounds.append(figures)
                outcome = ", ".join([f"{figures.rate:,.0f}/s", f"{figures.cpu_us:.1f} µs", *figures.problems])
                say(f"round {number + 1}: {test.title}: {target.name}: {outcome}")
