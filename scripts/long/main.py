"""Runs the long checks, and installs their tools. Give names of parts or groups to run only those.

An interrupted run continues when you repeat its command with the same commit and tree. The exit status is 0 if all
parts have passed, 1 if one has failed, and 3 if one was skipped or incomplete.
"""
import argparse
import dataclasses
import hashlib
import os
import pathlib
import sys

from plan import GROUPS, OLD_PROGRAM, PARTS, PREPARATIONS, PROGRAM
from runner import Run, fingerprint, say

ROOT = pathlib.Path(__file__).resolve().parents[2]


def executable(path: str) -> pathlib.Path:
    if not os.path.isfile(path) or not os.access(path, os.X_OK):
        raise argparse.ArgumentTypeError(f"{path} is no program")
    return pathlib.Path(path).resolve()


def list_parts() -> None:
    for group, parts in GROUPS.items():
        print(f"{group}:")
        for part in parts:
            print(f"  {part.name:20} {part.minutes:3g} min  " + part.script.replace("\n", "\n" + " " * 32))


def main() -> int:
    parser = argparse.ArgumentParser(
        "scripts/test --long", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a part or a group (default: all)")
    parser.add_argument("--list", action="store_true", help="list groups and parts, with time limits and commands")
    parser.add_argument("--restart", action="store_true", help="do not continue an interrupted run")
    parser.add_argument("--seed", type=int, help="repeat the run with this seed (default: a new one)")
    parser.add_argument("--rast", type=executable, metavar="FILE", help="use this as $PROGRAM, instead of building it")
    parser.add_argument("--old", type=executable, metavar="FILE", help="the same for the previous release")
    options = parser.parse_intermixed_args()
    if options.list:
        list_parts()
        return 0
    if options.seed is not None and not 0 < options.seed < 1 << 31:
        parser.error("--seed expects 1 to 2147483647")
    selected: set[str] = set()
    for name in options.names or GROUPS:
        if not (found := GROUPS.get(name) or [part for part in PARTS if part.name == name]):
            parser.error(f"no part or group is named {name}: see --list")
        selected.update(part.name for part in found)

    given = {name: file for name, file in (("program", options.rast), ("old-program", options.old)) if file}
    preparations = [
        dataclasses.replace(each, script="true", needs=[]) if each.name in given else each for each in PREPARATIONS]
    variables = {"PROGRAM": str(options.rast or ROOT / PROGRAM), "OLD_PROGRAM": str(options.old or ROOT / OLD_PROGRAM)}

    def identify() -> str:
        programs = [f"{name}={hashlib.sha256(file.read_bytes()).hexdigest()}" for name, file in given.items()]
        return " ".join([fingerprint(ROOT), *programs, f"threads={os.environ.get('TEST_IO_THREADS', '0')}"])

    # Each selection has its own folder, so that running one part does not discard an interrupted run of all.
    label = "+".join(sorted(set(options.names))) or "all"
    if len(label) > 60:
        label = f"{label[:50]}+{hashlib.sha256(label.encode()).hexdigest()[:8]}"
    run = Run([part for part in PARTS if part.name in selected], preparations, ROOT, ROOT / ".build-long" / label,
              identify, variables)
    status = run.main(options.seed, options.restart)
    if options.rast:
        say(f"parts with $PROGRAM have tested {options.rast}, and not a build of this tree")
    return status


if __name__ == "__main__":
    sys.exit(main())
