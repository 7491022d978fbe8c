"""The scenarios of check-memory.

A scenario is a list of *parts* that run concurrently on a full store. Each part starts the *events* that it needs,
such as a snapshot, as functions that return once the event has happened. The store is overwritten at full speed
until all of them have returned, so a scenario cannot pass without its events, and takes no longer than they do.
"""
import contextlib
import functools
import signal
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from lib.cluster import NODES
from memory_clients import SlowBackup, SlowClients
from memory_nodes import MIB, Link
from memory_store import Store

SLOW_DISK_BYTES_PER_SECOND = 20_000_000
BACKUP_BYTES_PER_SECOND_MAX = 1_000_000
# The log that a node keeps for a silent follower.
LOG_TAIL_BYTES = 64 * MIB
# The longest that a quiet client may wait for one write.
STALL_SECONDS_MAX = 15


class Run:
    """One run of a scenario."""

    def __init__(self, store: Store) -> None:
        self.store, self.cluster = store, store.cluster
        store.entry = self.cluster.leader()
        # The follower that falls behind.
        self.follower = next(node for node in NODES if node != store.entry)
        self.began = time.monotonic()
        self.batches_when_overwritten = store.written_batches + len(store.batches)
        # The writes that precede the overwrites.
        self.writes: list[Callable[[], None]] = []
        self.pool = ThreadPoolExecutor(32)
        self.events: list[Future[None]] = []
        self.companions: list[Future[None]] = []
        self.cleanup = contextlib.ExitStack()
        self.is_over = threading.Event()
        # When the quiet client began its current write.
        self.waiting_since: float | None = None
        self.slowest_write = self.writes_per_second = 0.0
        self.notes: list[str] = []

    def expect(self, event: Callable[[], None]) -> None:
        """Starts a function that must return before the scenario is over."""
        self.events.append(self.pool.submit(event))

    def accompany(self, companion: Callable[[], None]) -> None:
        """Starts a function that returns once the scenario is over."""
        self.companions.append(self.pool.submit(companion))

    def wait_for(self, holds: Callable[[], object]) -> None:
        while not holds():
            self.cluster.pause(0.2)

    def is_overwritten(self) -> bool:
        return self.store.written_batches >= self.batches_when_overwritten

    def write_quietly(self) -> None:
        with Link(self.cluster, self.store.entry) as link:
            while not self.is_over.wait(0.05):
                began = self.waiting_since = time.monotonic()
                link.ask("PUT", "/kv/quiet?redirect=no", b"1")
                self.waiting_since = None
                self.slowest_write = max(self.slowest_write, time.monotonic() - began)

    def set_up(self, parts: Sequence["Part"]) -> None:
        for part in parts:
            part(self)

    def write(self, seconds: float) -> None:
        def is_finished() -> bool:
            return time.monotonic() > began + seconds and all(event.done() for event in self.events)

        began, first_key = time.monotonic(), self.store.written_keys
        try:
            for write in self.writes:
                write()
            self.store.overwrite(is_finished)
        finally:
            self.writes_per_second = (self.store.written_keys - first_key) / (time.monotonic() - began)

    def settle(self) -> None:
        """Waits until all nodes have caught up."""
        self.is_over.set()
        for companion in self.companions:
            companion.result()
        with Link(self.cluster, self.store.entry) as link:
            revision = link.ask("PUT", "/kv/quiet?redirect=no", b"1")["revision"]
        for node in NODES:
            with Link(self.cluster, node) as link:
                self.wait_for(lambda: link.status()["store"]["revision"] >= revision)

    def supervise(self, step: Future[None]) -> None:
        """Samples the memory until the step has finished. Raises the first failure of any thread."""
        deadline = time.monotonic() + self.cluster.patience
        while True:
            is_done = step.done()
            self.cluster.sample_memory()
            self.cluster.check()
            for task in (step, *self.events, *self.companions):
                if task.done():
                    task.result()
            if is_done:
                return
            if (since := self.waiting_since) and time.monotonic() > since + 4 * STALL_SECONDS_MAX:
                raise SystemExit(f"writes have stopped for more than {4 * STALL_SECONDS_MAX} s")
            if time.monotonic() > deadline:
                raise SystemExit(f"not finished after {time.monotonic() - self.began:.0f} s")
            time.sleep(0.02)

    def perform(self, parts: Sequence["Part"], seconds: float) -> None:
        """Runs the parts for at least `seconds`. After a failure, the nodes are killed."""
        self.cluster.reset_peaks()
        with self.cleanup, self.pool:
            try:
                self.supervise(self.pool.submit(self.set_up, parts))
                self.accompany(self.write_quietly)
                self.supervise(self.pool.submit(self.write, seconds))
                self.supervise(self.pool.submit(self.settle))
            except BaseException:
                # This ends the other threads, which the pool waits for.
                self.is_over.set()
                self.cluster.is_closed.set()
                for process in self.cluster.running.values():
                    process.kill()
                raise

    def problems(self) -> list[str]:
        """The failures that do not prevent further scenarios."""
        problems = [f"node {node} needs {peak.with_sockets // MIB} MiB with its socket buffers"
                    for node, peak in self.cluster.peaks.items() if peak.with_sockets > self.cluster.memory]
        if self.slowest_write > STALL_SECONDS_MAX:
            problems.append(f"writes have stopped for {self.slowest_write:.0f} s")
        return problems


Part = Callable[[Run], None]


def fill(run: Run) -> None:
    with Link(run.cluster, run.store.entry) as link:
        link.ask("PUT", "/kv/quiet?redirect=no", b"1")
    run.writes.append(run.store.fill)


def snapshots(run: Run) -> None:
    """Each node writes a snapshot that begins together with the writes."""
    def take(node: int) -> None:
        with Link(run.cluster, node) as link:
            run.wait_for(lambda: link.status()["raft"]["appliedIndex"] > first)
            while link.ask("POST", "/cluster/snapshot")["index"] <= first:
                run.cluster.pause(0.2)

    first = run.cluster.status(run.store.entry)["raft"]["lastIndex"]
    for node in NODES:
        run.expect(functools.partial(take, node))


def overwrites(run: Run) -> None:
    """All keys are overwritten, and each node completes at least two snapshots, of which one is automatic."""
    def counts() -> list[int]:
        return [run.cluster.log_count(node, "snapshot at entry") for node in NODES]

    before = counts()
    run.expect(lambda: run.wait_for(
        lambda: run.is_overwritten() and all(now >= first + 2 for now, first in zip(counts(), before))))


def slow_disks(run: Run) -> None:
    def lift_at_end() -> None:
        run.is_over.wait()
        run.cluster.limit_disks(None)

    if run.cluster.disk_obstacle:
        print(f"skipped: slow disks of check-memory: {run.cluster.disk_obstacle}", flush=True)
    run.cluster.limit_disks(SLOW_DISK_BYTES_PER_SECOND)
    run.accompany(lift_at_end)


def catch_up(run: Run) -> None:
    """A follower with a full store is suspended until the others have discarded the entries that it needs."""
    def installs() -> int:
        return run.cluster.log_count(run.follower, "installed the snapshot")

    def is_silent(status: Any) -> bool:
        """Only the leader knows the health of members."""
        return any(member["id"] == run.follower and not member.get("healthy", True) for member in status["members"])

    def fall_behind() -> None:
        # On a busy machine, either of the other nodes may lead.
        first, second = (node for node in NODES if node != run.follower)
        with Link(run.cluster, first) as one, Link(run.cluster, second) as other:
            links = one, other
            # Until then, the leader sends entries, which wait in the follower's socket.
            run.wait_for(lambda: any(is_silent(link.status()) for link in links))
            last, written = max(link.status()["raft"]["lastIndex"] for link in links), run.store.written_bytes
            run.wait_for(lambda: run.store.written_bytes > written + LOG_TAIL_BYTES)
            for link in links:
                while link.status()["raft"]["firstIndex"] <= last + 1:
                    link.ask("POST", "/cluster/snapshot")
        process.send_signal(signal.SIGCONT)
        run.wait_for(lambda: installs() > before)

    process, before = run.cluster.running[run.follower], installs()
    process.send_signal(signal.SIGSTOP)
    run.expect(fall_behind)


def slow_backup(run: Run) -> None:
    """A client reads slowly until all keys are overwritten and the node has completed a snapshot."""
    def watch() -> None:
        with Link(run.cluster, node) as link:
            run.wait_for(lambda: run.is_overwritten() and link.status()["raft"]["snapshotIndex"] > first)
        may_hurry.set()

    node, may_hurry = run.store.entry, threading.Event()
    first = run.cluster.status(node)["raft"]["lastIndex"]
    # The download must still be running when all keys have been overwritten, which takes longer on a larger node.
    # Its duration therefore scales with the memory limit. Random values compress to at least 75% of their size.
    seconds = max(240, run.cluster.memory // MIB)
    rate = min(BACKUP_BYTES_PER_SECOND_MAX, run.store.key_count() * (run.store.usual.value_bytes + 4) // seconds)
    backup = SlowBackup(run.cluster, node)
    run.expect(watch)
    run.expect(lambda: backup.finish(rate, may_hurry.is_set))
    run.notes.append(f"backup at {rate // 1000} kB/s")


def slow_clients(run: Run) -> None:
    """All connections of the leader and of one follower are taken."""
    for node in (run.store.entry, run.follower):
        clients = SlowClients(run.cluster, node)
        run.cleanup.callback(clients.close)
        count = clients.take_all_connections()
        clients.make_heavy()
        run.accompany(functools.partial(clients.keep_replacing, run.is_over.is_set))
    run.expect(lambda: run.wait_for(run.is_overwritten))
    run.notes.append(f"{count:,} clients")


def resize(run: Run) -> None:
    run.writes.append(run.store.resize)


def refill(run: Run) -> None:
    run.writes.append(run.store.refill)


# The order of the setup. Slow clients cannot connect to a suspended follower, and leave no memory to begin a backup.
PARTS: list[Part] = [snapshots, overwrites, slow_backup, slow_clients, slow_disks, catch_up, resize, refill]
SCENARIOS: dict[str, list[Part]] = {
    "overwrites": [snapshots, overwrites],
    "slow-disk": [snapshots, slow_disks],
    "catch-up": [catch_up],
    "backup": [snapshots, slow_backup],
    "resize": [snapshots, resize],
    "refill": [snapshots, refill],
    "clients": [snapshots, slow_clients],
    "all": [snapshots, slow_backup, slow_clients, slow_disks, catch_up, resize, refill],
}


def parts_of(names: str) -> list[Part]:
    """The parts of a scenario, or of a combination such as `catch-up+resize`."""
    return [part for part in PARTS if any(part in SCENARIOS[name] for name in names.split("+"))]


def compare_nodes(store: Store) -> None:
    """Checks that all nodes have the same keys and values, and as many keys as were written."""
    hashes = set()
    for node in NODES:
        with Link(store.cluster, node) as link:
            # The quiet client has a key too.
            if (count := link.status()["store"]["keys"] - 1) != store.key_count():
                raise SystemExit(f"node {node} has {count:,} keys instead of {store.key_count():,}")
            hashes.add(link.ask("POST", "/v3/maintenance/hashkv", b"{}")["hash"])
    if len(hashes) > 1:
        raise SystemExit("the nodes have different data")
