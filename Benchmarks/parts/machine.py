"""Describes the date, the machine, the binary and the command of a benchmark run."""
import datetime
import os
import platform
import shlex
import subprocess
import sys


def git(folder: str, *words: str) -> str | None:
    """Runs git in a folder. Returns None if it fails, for example outside a checkout."""
    done = subprocess.run(["git", "-C", folder, *words], capture_output=True, text=True)
    return done.stdout.strip() if done.returncode == 0 else None


def cpu_model() -> str:
    with open("/proc/cpuinfo") as file:
        models = [line.split(":", 1)[1].strip() for line in file if line.startswith("model name")]
    return models[0] if models else platform.machine()


def line(binary: str) -> str:
    """Names the commit of the checkout that contains the binary, if there is one."""
    folder, day = os.path.dirname(os.path.abspath(binary)), datetime.date.today()
    text = f"{day.day} {day:%B %Y}, {os.cpu_count()} cores of {cpu_model()}, Linux {platform.release()}"
    if commit := git(folder, "rev-parse", "--short=7", "HEAD"):
        text += f", rast at commit {commit}" + (" with changes" if git(folder, "status", "--porcelain") else "")
    return text


def heading(binary: str) -> str:
    return f"{line(binary)}: `{shlex.join([f'Benchmarks/{os.path.basename(sys.argv[0])}', *sys.argv[1:]])}`"
