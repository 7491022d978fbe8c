"""Builds the Python and JavaScript packages, and installs them in a temporary folder."""
import pathlib
import subprocess

from lib.cluster import ROOT, Word

# Its environment contains the dependencies of the package.
PYTHON = ROOT / ".build-tools/clients/bin/python"


def build(rast: Word, folder: pathlib.Path) -> tuple[pathlib.Path, pathlib.Path]:
    """Returns the wheel and the npm tarball. Their version must be that of the binary."""
    version = subprocess.check_output([rast, "--version"], text=True).split()[0]
    subprocess.run([ROOT / "scripts/lib/build-clients", version, folder], check=True)
    return folder / f"rast_client-{version}-py3-none-any.whl", folder / f"rast-client-{version}.tgz"


def install(rast: Word, folder: pathlib.Path) -> dict[str, str]:
    """Returns the variables with which `PYTHON` finds the package. JavaScript files must be inside the folder."""
    wheel, tarball = build(rast, folder)
    subprocess.run([PYTHON, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-index", "--no-deps",
                    "--target", folder / "site", wheel], check=True)
    module = folder / "node_modules/rast-client"
    module.mkdir(parents=True)
    subprocess.run(["tar", "--extract", "--strip-components", "1", "--file", tarball], cwd=module, check=True)
    return {"PYTHONPATH": str(folder / "site")}
