"""Builds and runs the load generators in C, each of which prints one JSON object."""
import functools
import json
import pathlib
import shutil
import subprocess
from typing import Any

from lib.cluster import ROOT, die_with_parent

LIBRARIES: dict[str, list[str]] = {"load": ["-lm", "-lssl", "-lcrypto"]}


class LoadFailure(SystemExit):
    def __init__(self, command: list[str], output: str) -> None:
        super().__init__(f"{' '.join(command)} fails: {output}")
        self.reason = output.strip().removeprefix("load: ")


@functools.cache
def build(name: str) -> pathlib.Path:
    if not shutil.which("clang"):
        raise SystemExit("clang is missing: put Swift's toolchain into the PATH")
    source, program = pathlib.Path(__file__).parent / f"c/{name}.c", ROOT / f".build/benchmark-{name}"
    program.parent.mkdir(exist_ok=True)
    if subprocess.run(["clang", "-O2", "-o", program, source, *LIBRARIES[name]]).returncode:
        raise SystemExit(f"{source} does not compile")
    return program


def run(name: str, *words: object) -> Any:
    command = [str(word) for word in (build(name), *words)]
    done = subprocess.run(command, capture_output=True, text=True, preexec_fn=die_with_parent)
    if done.returncode:
        raise LoadFailure(command, done.stderr or done.stdout)
    return json.loads(done.stdout)
