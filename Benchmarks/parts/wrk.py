# Runs wrk with load.lua.
import json
import os
import shutil
import subprocess

from lib.cluster import die_with_parent

HERE = os.path.dirname(os.path.abspath(__file__))


def is_missing():
    return not shutil.which("wrk")


def wrk(contender, request, connections, seconds, arguments, first=None):
    """Runs wrk, and returns its results. Uses random keys, or with `first` all keys in order from this one on.

    `arguments` has the number of `threads` and of `keys`.
    """
    method, path, body, headers = request
    threads = 1 if first is not None else min(connections, arguments.threads)
    command = ["wrk", "-t", str(threads), "-c", str(connections), "-d", f"{max(1, round(seconds))}s"]
    command += ["-s", os.path.join(HERE, "load.lua"), f"{contender.scheme}://127.0.0.1:{contender.port}", "--"]
    # Requests are prepared in memory: at most 100,000, or 64 MB.
    most = max(1, min(100_000, (64 << 20) // max(1, len(body or ""))))
    # A large value is too long for an argument, so `@` and a number stand for a body of this size.
    content = f"@{len(body)}" if body and len(body) > 65_536 else body or "-"
    command += [method, path, content, str(arguments.keys), "-" if first is None else str(first), str(most)]
    command += [str(threads), *(f"{name}: {value}" for name, value in headers.items())]
    done = subprocess.run(command, capture_output=True, text=True, preexec_fn=die_with_parent)
    lines = [line for line in done.stdout.split("\n") if line.startswith("{")]
    if done.returncode != 0 or not lines:
        raise SystemExit(f"wrk failed: {done.stdout} {done.stderr}")
    return json.loads(lines[-1])
