"""Runs programs under a memory limit, in cgroups of version 1 or 2. Needs root."""
import contextlib
import pathlib
import re
from collections.abc import Iterator

from lib.cluster import Word


@contextlib.contextmanager
def memory_limit(name: str, limit_bytes: int) -> Iterator[list[Word]]:
    """Creates a cgroup, and yields the start of a command that runs in it. Raises OSError if that is not possible.

    In version 2, a group with processes cannot have children with limits, so the new group is a child of the root.
    In a container, .github/delegate-cgroups must have prepared that root.
    """
    if own := re.search(r"^\d+:memory:(.*)$", pathlib.Path("/proc/self/cgroup").read_text(), re.MULTILINE):
        group, limit = pathlib.Path(f"/sys/fs/cgroup/memory{own[1]}", name), "memory.limit_in_bytes"
    else:
        group, limit = pathlib.Path("/sys/fs/cgroup", name), "memory.max"
    group.mkdir()
    try:
        (group / limit).write_text(str(limit_bytes))
        # Otherwise a process could stay within the limit by swapping.
        if (group / "memory.swap.max").exists():
            (group / "memory.swap.max").write_text("0")
        yield ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', group]
    finally:
        group.rmdir()
