"""Runs programs under limits of memory and disk bandwidth, in cgroups of version 1 or 2. Needs root."""
import contextlib
import os
import pathlib
import re
from collections.abc import Iterator

from lib.cluster import Word


def _folder(controller: str, name: str) -> pathlib.Path:
    """The folder of a new group. `controller` has its name of version 1.

    In version 2, a group with processes cannot have children with limits, so the new group is a child of the root.
    In a container, .github/delegate-cgroups must have prepared that root.
    """
    if own := re.search(rf"^\d+:{controller}:(.*)$", pathlib.Path("/proc/self/cgroup").read_text(), re.MULTILINE):
        return pathlib.Path(f"/sys/fs/cgroup/{controller}{own[1]}", name)
    return pathlib.Path("/sys/fs/cgroup", name)


def _entering(group: pathlib.Path) -> list[Word]:
    return ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', group]


def _set(group: pathlib.Path, settings: dict[str, object]) -> None:
    """Writes those of the files that the group has. It must have at least one."""
    present = [name for name in settings if (group / name).exists()]
    if not present:
        raise FileNotFoundError(f"{group} has no {' or '.join(settings)}")
    for name in present:
        (group / name).write_text(str(settings[name]))


@contextlib.contextmanager
def memory_limit(name: str, limit_bytes: int) -> Iterator[list[Word]]:
    """Creates a cgroup, and yields the start of a command that runs in it. Raises OSError if that is not possible."""
    group = _folder("memory", name)
    group.mkdir()
    try:
        _set(group, {"memory.max": limit_bytes, "memory.limit_in_bytes": limit_bytes})
        with contextlib.suppress(FileNotFoundError):
            # Otherwise a process could stay within the limit by swapping.
            _set(group, {"memory.swap.max": 0, "memory.memsw.limit_in_bytes": limit_bytes, "memory.swappiness": 0})
        with contextlib.suppress(OSError):
            # Version 1 counts socket buffers separately, and only once they have a limit.
            _set(group, {"memory.kmem.tcp.limit_in_bytes": limit_bytes})
        yield _entering(group)
    finally:
        group.rmdir()


def socket_bytes(name: str) -> int:
    """The socket buffers of a group that `memory_limit` has created."""
    group = _folder("memory", name)
    if (counter := group / "memory.kmem.tcp.usage_in_bytes").exists():
        return int(counter.read_text())
    return sum(map(int, re.findall(r"^sock (\d+)$", (group / "memory.stat").read_text(), re.MULTILINE)))


def _disk(path: pathlib.Path) -> str:
    """The MAJOR:MINOR of the disk that contains a path. A partition cannot have a limit."""
    number = path.stat().st_dev
    device = pathlib.Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}")
    if not device.exists():
        raise OSError(f"{path} is not on a block device: set TMPDIR to a directory that is")
    return (device / ("../dev" if (device / "partition").exists() else "dev")).read_text().strip()


def limit_disk(name: str, path: pathlib.Path, bytes_per_second: int | None) -> None:
    """Limits the reads and the writes of a `disk_group` on the disk that contains `path`. None lifts the limits."""
    disk, rate = _disk(path), bytes_per_second or "max"
    _set(_folder("blkio", name), {
        "io.max": f"{disk} rbps={rate} wbps={rate}",
        "blkio.throttle.read_bps_device": f"{disk} {bytes_per_second or 0}",
        "blkio.throttle.write_bps_device": f"{disk} {bytes_per_second or 0}"})


@contextlib.contextmanager
def disk_group(name: str, path: pathlib.Path) -> Iterator[list[Word]]:
    """Like `memory_limit`, for `limit_disk`. In version 2, it shares the group of a `memory_limit` with this name."""
    group = _folder("blkio", name)
    with contextlib.ExitStack() as cleanup:
        if not group.exists():
            group.mkdir()
            cleanup.callback(group.rmdir)
        limit_disk(name, path, None)
        yield _entering(group)
