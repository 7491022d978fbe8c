"""Checks that each script is run by `scripts/test` or by a long part, and that the workflow runs all parts in time."""
import os
import pathlib
import re
import unittest
from collections.abc import Iterable, Mapping

from plan import GROUPS, PARTS, PREPARATIONS
from runner import Command

ROOT = pathlib.Path(__file__).resolve().parents[2]
WORKFLOW = (ROOT / ".github/workflows/ci.yaml").read_text()
# The most that GitHub grants a job on its own machines.
HOSTED_JOB_MINUTES = 360


def scripts() -> dict[str, str]:
    """The text of each executable and each module, by its path. The long parts count only by their commands."""
    found = [file for folder in ("scripts", "Tests/Acceptance") for file in (ROOT / folder).rglob("*")]
    return {str(file.relative_to(ROOT)): file.read_text() for file in found
            if file.is_file() and (os.access(file, os.X_OK) or file.suffix in (".py", ".sh"))
            and file.parent != ROOT / "scripts/long"}


def code(text: str) -> str:
    """A script without its comments and docstrings, which mention scripts that it does not run."""
    return re.sub(r'(?ms)^\s*#.*?$|^\s*""".*?"""', "", text)


def mentions(caller: str, text: str, path: str) -> bool:
    """Whether the text has the path. Within a folder of Tests/Acceptance, the name of the file or module suffices."""
    folder = "/".join(path.split("/")[:3]) + "/"
    is_neighbour = folder.startswith("Tests/") and caller.startswith(folder)
    name = pathlib.PurePath(path).stem if is_neighbour else path
    return bool(re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", text))


def reached(texts: Mapping[str, str], commands: Iterable[str]) -> set[str]:
    found = {"scripts/test"}
    pending = [("scripts/test", texts["scripts/test"]), *(("", command) for command in commands)]
    while pending:
        caller, text = pending.pop()
        text = code(text)
        for path in texts.keys() - found:
            if mentions(caller, text, path):
                found.add(path)
                pending.append((path, texts[path]))
    return found


def needed(commands: Iterable[Command]) -> list[Command]:
    """The commands, and all their preparations."""
    preparations = {each.name: each for each in PREPARATIONS}
    found = list(commands)
    for command in found:
        found += [preparations[name] for name in command.needs if preparations[name] not in found]
    return found


class PlanTests(unittest.TestCase):
    def test_each_executable_is_reached(self) -> None:
        texts = scripts()
        executables = {path for path in texts if os.access(ROOT / path, os.X_OK)}
        self.assertIn("Tests/Acceptance/packaging/try-chart", executables)
        unreached = executables - reached(texts, [each.script for each in needed(PARTS)])
        self.assertEqual(unreached, set(), "run each in scripts/test or scripts/long/plan.py, or delete it")

    def test_comments_namesakes_and_unreached_callers_reach_nothing(self) -> None:
        texts = {
            "scripts/test": '# scripts/a\n"""scripts/b"""\nscripts/c-long\nTests/Acceptance/x/try',
            "Tests/Acceptance/x/try": "helper", "Tests/Acceptance/x/helper": "", "Tests/Acceptance/y/helper": "",
            "scripts/a": "scripts/b", "scripts/b": "", "scripts/c": "", "scripts/d": ""}
        self.assertEqual(
            reached(texts, ["scripts/d"]),
            {"scripts/test", "scripts/d", "Tests/Acceptance/x/try", "Tests/Acceptance/x/helper"})

    def test_each_command_names_existing_scripts(self) -> None:
        for command in needed(PARTS):
            for path in re.findall(r"(?:scripts|Tests)/[\w./-]+", command.script):
                self.assertTrue((ROOT / path).exists(), f"{command.name}: {path}")

    def test_each_preparation_is_needed(self) -> None:
        self.assertCountEqual(needed(PARTS), PARTS + PREPARATIONS)

    def test_a_name_selects_one_part_or_one_group(self) -> None:
        names = [part.name for part in PARTS] + [name for name, parts in GROUPS.items() if len(parts) > 1]
        self.assertCountEqual(names, set(names))

    def test_the_workflow_has_a_job_for_each_group(self) -> None:
        (listed,) = re.findall(r"group: \[(.*?)\]", WORKFLOW, re.DOTALL)
        self.assertCountEqual(re.findall(r"[\w-]+", listed), GROUPS)

    def test_each_group_reaches_its_time_limits_before_its_job_does(self) -> None:
        self.assertIn(f"timeout-minutes: {HOSTED_JOB_MINUTES}", WORKFLOW)
        for name, parts in GROUPS.items():
            # The rest is for the checkout and the upload of logs.
            self.assertLessEqual(sum(each.minutes for each in needed(parts)), HOSTED_JOB_MINUTES - 15, name)
