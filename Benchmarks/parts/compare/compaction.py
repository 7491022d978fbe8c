"""Makes etcd compact its history during a measured load, and verifies that every node did.

etcd's own periodic compaction follows the clock, so in interleaved rounds it would often run while another store is
being measured. Like kube-apiserver, the benchmark sends Compact requests instead. Each request discards the revisions
that were replaced since the previous one, so over time etcd removes as many revisions as it writes.
"""
from collections.abc import Callable

from lib.cluster import NODES, wait_until
from parts import contenders
from parts.compare.comparisons import say
from parts.load import Result

BATCHES = "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds_count"
# etcd updates the following metrics when a compaction finishes.
FINISHED = "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"
MILLISECONDS = "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_sum"
REMOVED = "etcd_debugging_mvcc_db_compaction_keys_total"


def run_during(etcd: contenders.Etcd, load: Callable[[], Result]) -> Result:
    before = {node: etcd.metrics(node) for node in NODES}

    def growth(metric: str) -> list[float]:
        return [etcd.metrics(node)[metric] - before[node][metric] for node in NODES]

    # etcd responds immediately, and compacts in the background.
    etcd.send("POST", "/v3/kv/compaction", {"revision": etcd.counter()})
    result = load()
    batches, finished = growth(BATCHES), growth(FINISHED)
    wait_until("all etcd nodes have compacted", lambda: all(growth(FINISHED)), seconds=600, every=1)
    removed, seconds = growth(REMOVED), max(growth(MILLISECONDS)) / 1e3
    share = 1 if all(finished) else sum(batches) / max(1, sum(growth(BATCHES)))
    say(f"etcd compacted {min(removed):,.0f} revisions per node in {seconds:.1f} s, {share:.0%} of it during the load")
    compacted = sum(bool(keys and (begun or done)) for keys, begun, done in zip(removed, batches, finished))
    return result | {"nodes did not compact": len(NODES) - compacted}
