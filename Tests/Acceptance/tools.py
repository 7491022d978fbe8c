"""Installs programs from conda-forge, once, into .build-tools."""
import pathlib
import shutil
import subprocess
import sys

from cluster import ROOT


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
