"""Builds and runs the program in go/, which calls both stores through etcd's library for Go."""
import json
import pathlib
import shutil
import subprocess
from collections.abc import Callable, Mapping
from typing import Any

from lib.cluster import ENVIRONMENT, ROOT, die_with_parent

PROGRAM = ROOT / ".build/benchmark-client"
LIBRARIES = pathlib.Path("/usr/share/gocode")


def missing() -> str | None:
    if shutil.which("go") and (LIBRARIES / "src/go.etcd.io/etcd/clientv3").is_dir():
        return None
    return "etcd's client for Go is missing: run scripts/setup benchmarks"


def build() -> None:
    PROGRAM.parent.mkdir(exist_ok=True)
    environment = ENVIRONMENT | {"GO111MODULE": "off", "GOPATH": str(LIBRARIES)}
    sources = sorted(pathlib.Path(__file__).parent.glob("go/*.go"))
    if subprocess.run(["go", "build", "-o", PROGRAM, *sources], env=environment).returncode:
        raise SystemExit("the client in Benchmarks/parts/go does not compile")


def run(
    command: str, endpoints: list[str], flags: Mapping[str, object], after_warm_up: Callable[[], None] | None = None
) -> Any:
    """Returns the command's `result`, as go/main.go defines it."""
    words = ["-endpoints=" + ",".join(endpoints), *(f"-{name}={value}" for name, value in flags.items())]
    with subprocess.Popen(
        [str(PROGRAM), *words, command], env=ENVIRONMENT, stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent
    ) as client:
        for line in client.stdout or []:
            if line != "warm\n":
                return json.loads(line)
            if after_warm_up:
                after_warm_up()
    raise SystemExit(f"the client's command {command} fails at {', '.join(endpoints)}")
