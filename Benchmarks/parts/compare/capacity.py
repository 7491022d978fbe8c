"""The load `capacity` of `compare rivals`: how many keys a store holds if each node has a memory limit."""
import contextlib
import os
import time

from lib import cgroups
from parts import contenders
from parts import report
from parts.compare.comparisons import say
from parts.load import KEY_BYTES, KEYS_MAX, Keys
from parts.programs import LoadFailure

# Each step adds keys and values with this share of the memory, which is the resolution of the result.
STEP_SHARE = 1 / 200
# A store that is short of memory may only collect garbage or read pages back, without ever failing.
STEP_SECONDS_MAX = 20


def add_step(server: contenders.Contender, keys: Keys, first: int) -> str | None:
    """Creates the keys from the number `first` on. Returns the reason if they do not fit."""
    try:
        result = server.add_keys(keys, first=first, seconds=STEP_SECONDS_MAX)
        reason = "It rejects writes" if result["refused"] else "It stalls" if result["unsent"] else None
    except LoadFailure as failure:
        reason = f"The load fails ({failure.reason})"
        # A killed process closes its connections before it exits.
        time.sleep(1)
    if any(process.poll() is not None for process in server.running.values()):
        return "A node exits or is killed"
    return reason


def fill(server: contenders.Contender, memory_bytes: int, value_bytes: int) -> tuple[int, str]:
    """Returns the number of keys after the last complete step, and what prevented the next one."""
    step = max(1, int(memory_bytes * STEP_SHARE / (KEY_BYTES + value_bytes)))
    count = 0
    while count + step <= KEYS_MAX:
        if reason := add_step(server, Keys(count + step, value_bytes), first=count):
            return count, reason
        count += step
    return count, "The load generator has no more keys"


def measure(server: contenders.Contender, memory_bytes: int, value_bytes: int) -> list[str]:
    with contextlib.ExitStack() as cleanup:
        for node in server.first_nodes:
            try:
                limit = cgroups.memory_limit(f"rast-capacity-{os.getpid()}-{node}", memory_bytes)
                server.wrappers[node] = cleanup.enter_context(limit)
            except OSError as error:
                raise SystemExit(f"compare: the load capacity needs root and a memory cgroup: {error}")
        cleanup.callback(server.remove)
        server.memory_bytes = memory_bytes
        server.launch()
        version = server.version()
        count, reason = fill(server, memory_bytes, value_bytes)
    say(f"capacity: {server.name}: {count:,} keys. {reason}")
    return [version, report.rounded(count), reason]


def table(servers: list[contenders.Contender], memory_bytes: int, value_bytes: int) -> str:
    """Starts and fills one store at a time. The stores must be stopped, and have no data."""
    head = ["Store", f"Keys with {value_bytes:,}-byte values in {memory_bytes >> 20:,} MiB per node", "Beyond that"]
    return report.markdown(head, [measure(server, memory_bytes, value_bytes) for server in servers])
