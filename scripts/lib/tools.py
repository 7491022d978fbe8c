"""Installs programs from conda-forge and Debian, once, into .build-tools."""
import pathlib
import re
import shutil
import subprocess
import sys

from lib.cluster import ROOT


def set_up(name: str) -> None:
    """Installs the packages that scripts/setup lists under this name."""
    if status := subprocess.run([ROOT / "scripts/setup", name]).returncode:
        raise SystemExit(status)


def install_conda(name: str, packages: list[str]) -> pathlib.Path:
    """Returns the folder with the programs."""
    tools = ROOT / ".build-tools" / name
    ready, wanted = tools / "ready", " ".join(packages)
    if not ready.exists() or ready.read_text() != wanted:
        if not shutil.which("micromamba"):
            raise SystemExit(f"micromamba is missing. It installs {wanted} from conda-forge.")
        print(f"installing {wanted} into {tools}", file=sys.stderr)
        shutil.rmtree(tools, ignore_errors=True)
        subprocess.run(
            ["micromamba", "create", "--yes", "--quiet", "--prefix", tools, "--override-channels", "--channel",
             "conda-forge", *packages], check=True)
        ready.write_text(wanted)
    return tools / "bin"


def unpack_debian(name: str, suite: str, packages: list[str], dependencies: str | None = None) -> pathlib.Path:
    """Unpacks packages of another Debian release, and those of their dependencies whose names have the given prefix.

    Installs nothing. Returns the folder that has their `usr`.
    """
    tools = ROOT / ".build-tools" / name
    ready, wanted = tools / "ready", " ".join([suite, *packages])
    if ready.exists() and ready.read_text() == wanted:
        return tools
    print(f"unpacking Debian's {wanted} into {tools}", file=sys.stderr)
    shutil.rmtree(tools, ignore_errors=True)
    apt = tools / "apt"
    (apt / "lists/partial").mkdir(parents=True)
    (apt / "sources.list").write_text(f"deb http://deb.debian.org/debian {suite} main\n")
    (apt / "status").touch()
    settings = {"Etc::SourceList": apt / "sources.list", "Etc::SourceParts": "-", "State::Lists": apt / "lists",
                "State::status": apt / "status", "Cache": apt}

    def apt_get(*words: str) -> str:
        options = [f"-oDir::{setting}={value}" for setting, value in settings.items()]
        return subprocess.check_output(["apt-get", "-qq", *options, *words], cwd=apt, text=True)

    apt_get("update")
    if dependencies:
        plan = apt_get("install", "--simulate", "--no-install-recommends", *packages)
        packages = [*packages, *re.findall(rf"^Inst ({re.escape(dependencies)}\S*)", plan, re.MULTILINE)]
    apt_get("download", *set(packages))
    for package in apt.glob("*.deb"):
        subprocess.run(["dpkg-deb", "--extract", package, tools], check=True)
    shutil.rmtree(apt)
    ready.write_text(wanted)
    return tools
