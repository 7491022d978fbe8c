"""The figures of `check-memory --figures`: how many keys fit into a node, and what a full store costs in throughput."""
import itertools
import pathlib
import random

from lib.cluster import NODES
from memory_nodes import MIB, LimitedCluster, Link, limited_cluster
from memory_store import STEPS_MAX, TEXT, TRANSACTION, Store
from parts.load import Keys

RECORD_VALUE_BYTES, SESSION_VALUE_BYTES = 100, 300
AMPLE_FACTOR = 16
LOAD_KEYS_MAX = 10_000_000


def count_sessions(cluster: LimitedCluster) -> int:
    """Adds sessions with 40-byte keys and a TTL until the store rejects them."""
    with Link(cluster, cluster.leader()) as link:
        for first in itertools.count(0, STEPS_MAX):
            puts = (b'{"put":{"key":"session/%032x","value":"%s","ttl":"336h"}}'
                    % (random.getrandbits(128), TEXT[:SESSION_VALUE_BYTES]) for _ in range(STEPS_MAX))
            if link.attempt("POST", TRANSACTION, b'{"then":[%s]}' % b",".join(puts)) is None:
                return first
    raise AssertionError("the count has no end")


def measure_writes(cluster: LimitedCluster, keys: Keys, seconds: float) -> float:
    """Prints and returns the rate of single overwrites over gRPC."""
    leader = cluster.leader()
    # The history and the versions reach their limits first.
    keys.require(cluster.ports[leader], "gRPC", "update", connections=1, streams=16, updates=keys.number)
    before = cluster.log_count(leader, "snapshot at entry")
    result = keys.require(cluster.ports[leader], "gRPC", "put", connections=8, streams=32, seconds=seconds)
    cluster.check()
    cluster.sample_memory()
    rate = result["requests"] / result["microseconds"] * 1e6
    print(f"  with {cluster.memory // MIB} MiB: {rate:,.0f} writes/s, the slowest in {result['max'] / 1000:.0f} ms; "
          f"{cluster.log_count(leader, 'snapshot at entry') - before} snapshots; "
          f"peak {max(cluster.peaks[node].resident for node in NODES) // MIB} MiB resident", flush=True)
    return rate


def print_figures(rast: pathlib.Path, memory: int, seconds: float) -> None:
    print(f"{memory // MIB} MiB, without TLS:", flush=True)
    with limited_cluster(rast, memory, uses_tls=False) as cluster:
        print(f"  {count_sessions(cluster):,} sessions with 40-byte keys and 300-byte values", flush=True)
    with limited_cluster(rast, memory, uses_tls=False) as cluster:
        store = Store(cluster, RECORD_VALUE_BYTES)
        store.fill()
        print(f"  {store.key_count():,} records with 24-byte keys and 100-byte values", flush=True)
        # Concurrent writes may have left gaps among the last batches.
        keys = Keys(min(next(store.missing_batches()) * store.batch_numbers, LOAD_KEYS_MAX), RECORD_VALUE_BYTES)
        full = measure_writes(cluster, keys, seconds)
    with limited_cluster(rast, AMPLE_FACTOR * memory, uses_tls=False) as cluster:
        keys.fill(cluster.ports[cluster.leader()])
        ample = measure_writes(cluster, keys, seconds)
    print(f"  a full node writes {full / ample:.2f} times as fast as one with ample memory", flush=True)
