# Describes the machine, the commit and the command of a benchmark run.
import datetime
import os
import platform
import shlex
import subprocess
import sys


def git(folder, *words):
    """Runs git in a folder. Returns None if it fails, for example outside a checkout."""
    done = subprocess.run(["git", "-C", folder, *words], capture_output=True, text=True)
    return done.stdout.strip() if done.returncode == 0 else None


def cpu_model():
    with open("/proc/cpuinfo") as file:
        models = [line.split(":", 1)[1].strip() for line in file if line.startswith("model name")]
    return models[0] if models else platform.machine()


def facts(binary):
    """The facts for JSON. `commit` is that of the binary's checkout, and `built` is when the binary was built."""
    folder = os.path.dirname(os.path.abspath(binary))
    changes = git(folder, "status", "--porcelain")
    return {
        "date": datetime.datetime.now().astimezone().isoformat(timespec="seconds"),
        "commit": git(folder, "rev-parse", "HEAD"),
        "dirty": changes if changes is None else changes != "",
        "built": datetime.datetime.fromtimestamp(os.path.getmtime(binary)).astimezone().isoformat(timespec="seconds"),
        "cpu": cpu_model(),
        "cores": os.cpu_count(),
        "kernel": platform.release(),
        "machine": platform.machine(),
        "command": shlex.join([f"Benchmarks/{os.path.basename(sys.argv[0])}", *sys.argv[1:]]),
    }


def line(facts):
    """The facts in one line, without the command."""
    day = datetime.datetime.fromisoformat(facts["date"])
    commit = f"commit {facts['commit'][:7]}" if facts["commit"] else "an unknown commit"
    changed = " with changes" if facts["dirty"] else ""
    cores = f"{facts['cores']} cores of {facts['cpu']}"
    return f"{day.day} {day:%B %Y}, {cores}, Linux {facts['kernel']}, rast at {commit}{changed}"
