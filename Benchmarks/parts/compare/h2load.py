"""Repeats one request over TLS with h2load."""
import os
import re
import shutil
import subprocess

from lib.cluster import die_with_parent
from parts.load import Result


def missing() -> str | None:
    return None if shutil.which("h2load") else "h2load is missing: apt-get install nghttp2-client"


def load(url: str, connections: int, seconds: float, options: list[str]) -> Result:
    """Keeps one GET in flight on each connection."""
    milliseconds = max(1, round(seconds * 1e3))
    # The log is in memory, because a file would share the disk with the servers' syncs.
    with open(os.memfd_create("latencies")) as log:
        command = ["h2load", f"--clients={connections}", f"--duration={milliseconds}ms", *options]
        command.append(f"--log-file=/proc/self/fd/{log.fileno()}")
        try:
            done = subprocess.run(
                [*command, url], capture_output=True, text=True, timeout=seconds + 30, pass_fds=[log.fileno()],
                preexec_fn=die_with_parent)
        except subprocess.TimeoutExpired:
            raise SystemExit(f"h2load did not finish at {url}")
        latencies = sorted(int(line.split()[2]) for line in log)
    if done.returncode or not latencies:
        raise SystemExit(f"h2load got no response at {url}: {done.stderr or done.stdout}")

    def count(word: str) -> int:
        found = re.search(rf"(\d+) {word}", done.stdout)
        if not found:
            raise SystemExit(f"the report of h2load lacks {word}: {done.stdout}")
        return int(found[1])

    return {
        "requests": count("succeeded"),
        "microseconds": milliseconds * 1_000,
        "p50": latencies[len(latencies) // 2],
        "p99": latencies[len(latencies) * 99 // 100],
        "max": latencies[-1],
        "refused": count("3xx") + count("4xx") + count("5xx"),
        "broken": count("errored"),
        "late": count("timeout"),
    }
