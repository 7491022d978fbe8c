"""The parts of `growth` that query the past of a large, busy store."""
import argparse
import contextlib
import http.client
import pathlib
import resource
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import ENVIRONMENT, NETWORK_ERRORS, Process, call, wait_until
from parts import contenders, programs
from parts.growth.preload import fill

# The default length of the watch history is 100,000 events, and the default store has a million keys.
KEYS_PER_EVENT = 10
# Before each command of an incident. Without it, starting the commands takes the cores from the load.
PAUSE_SECONDS = 0.15


def launch(
    arguments: argparse.Namespace, folder: pathlib.Path, *flags: str, nodes: int = 1
) -> contenders.Rast:
    events = str(max(100, arguments.keys // KEYS_PER_EVENT))
    cluster = contenders.Rast(
        "rast", arguments.rast, folder, "--history-events", events, *flags, nodes=range(1, nodes + 1))
    cluster.launch()
    return cluster


def put(cluster: contenders.Rast, values: dict[str, str]) -> int:
    steps = [{"put": {"key": key, "value": value}} for key, value in values.items()]
    return int(cluster.send("POST", "/txn", {"then": steps})["revision"])


def milliseconds(action: Callable[[], object], clock: Callable[[], float] = time.monotonic) -> float:
    before = clock()
    action()
    return (clock() - before) * 1e3


def all_threads_seconds(node: contenders.Rast) -> float:
    tasks = pathlib.Path(f"/proc/{node.running[node.leader_node].pid}/task")
    return sum(int(file.read_text().split()[0]) for file in tasks.glob("*/schedstat")) / 1e9


@contextlib.contextmanager
def searching(node: contenders.Rast, count: int) -> Iterator[None]:
    """Keeps this many searches of `svc/` open."""
    is_over = threading.Event()

    def search() -> None:
        while not is_over.is_set():
            with contextlib.suppress(*NETWORK_ERRORS):
                call(node.port, "GET", "/kv?prefix=svc/&history&from=1&busy=no&earliest=no")

    with ThreadPoolExecutor(count) as pool:
        for _ in range(count):
            pool.submit(search)
        time.sleep(0.5)
        try:
            yield
        finally:
            is_over.set()


def count_successes(node: contenders.Rast, paths: list[str]) -> int:
    """Sends all requests before it reads a response."""
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    links = [http.client.HTTPConnection("127.0.0.1", node.port, timeout=60) for _ in paths]
    for link, path in zip(links, paths):
        link.request("GET", path)
    count = sum(link.getresponse().status == 200 for link in links)
    for link in links:
        link.close()
    return count


def read_diff(node: contenders.Rast, query: str, expected: int) -> None:
    page = node.send("GET", f"/kv?diff&timeout=60s&{query}")
    count = len(page["differences"]) + len(page["unknown"])
    while "next" in page:
        page = node.send("GET", f"/kv?diff&timeout=60s&{query}&cursor={urllib.parse.quote(page['next'])}")
        count += len(page["differences"]) + len(page["unknown"])
    if count != expected:
        raise SystemExit(f"the diff of {query} has {count} keys instead of {expected}")


def busy_store(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    node = launch(arguments, folder)
    first = put(node, {"cfg/a": "1"})
    put(node, {"cfg/a": "2"})
    fill(node, "team{}/a", 1_000, 8)
    fill(node, "svc/{:08d}", arguments.keys, 8)
    for size in range(9, 12):
        fill(node, "svc/{:08d}", arguments.keys // 10, size)
    node.settled_cpu_seconds()

    def quiet_history() -> None:
        for _ in range(100):
            node.send("GET", "/kv?prefix=cfg/&history")
    yield "the history of a quiet folder, ms of CPU time", milliseconds(
        quiet_history, lambda: all_threads_seconds(node)) / 100
    with searching(node, 8):
        yield "the slowest of 5 diffs of one key, beside eight searches, ms", max(
            milliseconds(lambda: node.call(1, "GET", f"/kv?prefix=cfg/&diff&from={first}", timeout=60))
            for _ in range(5))
    node.settled_cpu_seconds()
    yield "successes among 1,000 queries of small folders at once", count_successes(
        node, [f"/kv?prefix=team{number}/&history" for number in range(1_000)])
    node.remove()


def resumed_watch(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    node = launch(arguments, folder, "--versions-bytes", "1GiB")
    first = put(node, {"app/first": "1"})
    keys = max(1, arguments.keys // 250)
    for number in range(500):
        fill(node, "app/{:08d}", keys, 8 + number % 2)
    node.settled_cpu_seconds()
    yield "a resumed watch from before the history, with a budget of 1 GiB, ms on the event loop", milliseconds(
        lambda: call(node.port, "GET", "/watch?prefix=app/", headers={"Last-Event-ID": str(first)}, timeout=60),
        node.main_thread_seconds)
    node.remove()


def deleted_keys(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    for count in (arguments.keys // 40, arguments.keys // 4):
        node = launch(arguments, folder)
        fill(node, "cart/{:08d}", count, 8)
        before = node.counter()
        for first in range(0, count, 1_000):
            node.send("DELETE", f"/kv?start=cart/{first:08d}&end=cart/{first + 1_000:08d}")
        yield f"a diff of {count:,} deleted keys, ms", milliseconds(
            lambda: read_diff(node, f"prefix=cart/&from={before}&limit=10000", count))
        node.remove()


def queries(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    for part in (busy_store, resumed_watch, deleted_keys):
        yield from part(arguments, folder)


class Person:
    """Investigates a bad push to one team's folder, and undoes it."""

    def __init__(self, cluster: contenders.Rast, number: int) -> None:
        self.cluster, self.folder = cluster, f"shop{number}/"
        self.times: dict[str, float] = {}
        self.has_undone = False

    def run(self, step: str, *words: str, may_refuse: bool = False) -> subprocess.CompletedProcess[str]:
        command = [self.cluster.rast, *words, "--endpoints", ",".join(map(self.cluster.url, self.cluster.running))]
        time.sleep(PAUSE_SECONDS)
        began = time.monotonic()
        done = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True)
        self.times[step] = max(self.times.get(step, 0), (time.monotonic() - began) * 1e3)
        is_accepted = done.returncode == 0 or may_refuse and done.returncode == 1
        self.require(is_accepted, f"rast {' '.join(words)} fails: {done.stderr}")
        return done

    def require(self, holds: bool, problem: str) -> None:
        if not holds:
            raise SystemExit(f"{self.folder}: {problem}")

    def act(self) -> None:
        pool, color = f"{self.folder}pool", f"{self.folder}color"
        good = put(self.cluster, {pool: "good", color: "good"})
        bad = put(self.cluster, {pool: "bad", color: "bad"})
        repairs = [self.run("a repair", "put", pool, f"attempt {number}").stdout.strip() for number in range(12)]

        period = ["--from", str(good), "--to", str(bad)]
        found = self.run("the search", "history", "--prefix", self.folder, *period)
        self.require(
            pool in found.stdout or "up to 1" in found.stdout and pool in found.stderr,
            f"the search neither lists nor names {pool}:\n{found.stdout}{found.stderr}")
        self.run("a search of all keys", "history", "--all", "--from", str(good))
        diff = self.run("the diff", "diff", self.folder, *period, may_refuse=True)
        self.require(pool in diff.stdout + diff.stderr, f"the diff omits {pool}:\n{diff.stdout}{diff.stderr}")
        # The good value is 13 versions old, so only the watch history has it, for about 5 s.
        self.has_undone = self.run("the undo", "undo", str(bad), *repairs, may_refuse=True).returncode == 0
        values = [self.cluster.ask(self.cluster.leader_node, f"/kv/{key}") for key in (pool, color)]
        expected = [b"good", b"good"] if self.has_undone else [b"attempt 11", b"bad"]
        self.require(values == expected, f"the undo leaves {values}")


def incident(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[tuple[str, float]]:
    cluster = launch(arguments, folder, nodes=3)
    fill(cluster, "svc/{:08d}", arguments.keys, 8)
    rate, before = max(1, arguments.keys // 50), cluster.counter() or 0
    load = Process("load", [
        programs.build("load"), f"port={cluster.port}", "transport=gRPC", "operation=put", "shape=short", "root=job",
        f"keys={5 * rate}", "value=64", "connections=8", "streams=128", f"rate={rate}", "seconds=600"], folder)
    wait_until("the load fills the watch history", lambda: (cluster.counter() or 0) > before + 6 * rate, 120)

    began, before = time.monotonic(), cluster.counter() or 0
    people = [Person(cluster, number) for number in range(5)]
    with ThreadPoolExecutor(len(people)) as pool:
        list(pool.map(Person.act, people))
    yield "writes per second meanwhile", ((cluster.counter() or 0) - before) / (time.monotonic() - began)
    load.check()
    yield "undos within the watch history, of five", sum(person.has_undone for person in people)
    for step in people[0].times:
        yield f"{step}, the slowest of five people, ms", max(person.times[step] for person in people)
