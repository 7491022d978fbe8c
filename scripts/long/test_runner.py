"""Tests the runner with small commands. They leave traces in a temporary folder."""
import contextlib
import io
import os
import pathlib
import signal
import subprocess
import tempfile
import unittest
from collections.abc import Sequence
from unittest import mock

import runner
from runner import Command

# Interrupts the runner in the first attempt, and passes in later ones.
INTERRUPTION = Command("second", 1, "[ -e interrupted ] || { touch interrupted; kill -TERM $PPID; sleep 60; }")


def traced(name: str, ending: str = "true", needs: Sequence[str] = ()) -> Command:
    return Command(name, 1, f'echo "$SEED" >>{name}; {ending}', needs)


class RunnerTests(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tree = "one tree"
        self.enterContext(mock.patch("runner.EXIT_SECONDS", 0.1))
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT):
            self.addCleanup(signal.signal, number, signal.getsignal(number))

    def run_parts(self, *parts: Command, preparations: Sequence[Command] = (), restart: bool = False) -> int:
        run = runner.Run(parts, preparations, self.root, self.root / "state", self.identify, {})
        with contextlib.redirect_stdout(io.StringIO()) as output:
            status = run.main(restart=restart)
        self.table = output.getvalue().partition("\npart ")[2]
        return status

    def identify(self) -> str:
        return "edited" if (self.root / "edited").exists() else self.tree

    def seeds(self, name: str) -> list[str]:
        """The seed of each time that a traced command ran."""
        file = self.root / name
        return file.read_text().split() if file.exists() else []

    def assert_ended(self, file: str) -> None:
        with self.assertRaises(ProcessLookupError):
            os.kill(int((self.root / file).read_text()), 0)

    def test_passing_parts_give_status_0(self) -> None:
        self.assertEqual(self.run_parts(traced("a"), traced("b")), 0)
        self.assertRegex(self.table, r"\na +passed +0:00:\d\d\nb +passed")

    def test_a_failure_has_a_log_and_does_not_stop_later_parts(self) -> None:
        self.assertEqual(self.run_parts(traced("a", "expr 40 + 2; false | cat"), traced("b")), 1)
        self.assertRegex(self.table, r"a +FAILED .* exit status 1; see state/a.log\nb +passed")
        self.assertIn("\n42\n", (self.root / "state/a.log").read_text())

    def test_status_3_of_a_part_is_a_failure(self) -> None:
        self.assertEqual(self.run_parts(traced("a", "exit 3")), 1)

    def test_a_missing_tool_skips_its_parts_with_the_reason(self) -> None:
        tool = traced("tool", r"printf 'noise\nmissing:\n  helm\n'; exit 3")
        parts = [traced("a", needs=["tool"]), traced("b", needs=["tool"]), traced("c")]
        self.assertEqual(self.run_parts(*parts, preparations=[tool]), 3)
        self.assertRegex(self.table, r"b +SKIPPED +needs tool: missing: helm\nc +passed")
        self.assertEqual([len(self.seeds(name)) for name in ("tool", "a", "b")], [1, 0, 0])

    def test_a_failed_preparation_fails_its_parts(self) -> None:
        preparations = [traced("tools", "false"), traced("build", needs=["tools"])]
        self.assertEqual(self.run_parts(traced("a", needs=["build"]), preparations=preparations), 1)
        self.assertRegex(self.table, "a +FAILED +needs build: needs tools: exit status 1")

    def test_an_omission_makes_a_part_incomplete(self) -> None:
        for line in ("skipped: disks: needs root", '➜ Test "disks" skipped: "needs root"'):
            (self.root / "line").write_text(line)
            self.assertEqual(self.run_parts(Command("a", 1, "cat line", omits=["another"])), 3)
            self.assertRegex(self.table, "a +INCOMPLETE .* without .*disks.*needs root")

    def test_a_declared_omission_passes_and_is_named(self) -> None:
        self.assertEqual(self.run_parts(Command("a", 1, "echo skipped: disks: old node", omits=["old node"])), 0)
        self.assertIn("without disks: old node", self.table)

    def test_a_part_fails_at_its_time_limit_even_if_it_then_exits_with_0(self) -> None:
        self.assertEqual(self.run_parts(Command("a", 0.005, "trap 'exit 0' TERM; while sleep 0.1; do :; done")), 1)
        self.assertIn("did not end within", self.table)

    def test_an_orphan_in_another_session_is_killed_and_fails_its_part(self) -> None:
        self.assertEqual(self.run_parts(Command("a", 1, "(setsid sleep 60 & echo $! >orphan)")), 1)
        self.assertIn("left processes behind", self.table)
        self.assert_ended("orphan")

    def test_an_interruption_kills_a_part_that_ignores_it(self) -> None:
        with mock.patch("runner.CLEANUP_SECONDS", 0.2):
            self.run_parts(Command("a", 1, "trap '' TERM; echo $$ >shell; kill -TERM $PPID; exec sleep 60"))
        self.assert_ended("shell")

    def test_a_part_gets_signals_that_a_run_in_the_background_ignores(self) -> None:
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
            signal.signal(number, signal.SIG_IGN)
        script = "for name in HUP INT QUIT; do trap 'echo got >>signals' $name; kill -$name $$; done"
        self.assertEqual(self.run_parts(Command("a", 1, script)), 0)
        self.assertEqual((self.root / "signals").read_text(), "got\n" * 3)

    def test_an_interrupted_run_continues_with_its_seed(self) -> None:
        parts = [traced("a"), INTERRUPTION, traced("c")]
        self.assertEqual(self.run_parts(*parts), 128 + signal.SIGTERM)
        self.assertRegex(self.table, "second +NOT RUN\nc +NOT RUN")
        self.assertEqual(self.run_parts(*parts), 0)
        self.assertEqual(len(self.seeds("a")), 1)
        self.assertEqual(self.seeds("c"), self.seeds("a"))

    def test_a_continued_run_keeps_failures_and_retries_skips(self) -> None:
        parts = [traced("a", "test -e interrupted"), traced("b", needs=["tool"]), INTERRUPTION]
        tool = traced("tool", "test -e interrupted || exit 3")
        self.run_parts(*parts, preparations=[tool])
        self.assertEqual(self.run_parts(*parts, preparations=[tool]), 1)
        self.assertRegex(self.table, "a +FAILED .*\nb +passed")

    def test_another_tree_begins_a_new_run(self) -> None:
        self.run_parts(traced("a"), INTERRUPTION)
        self.tree = "another tree"
        self.run_parts(traced("a"), INTERRUPTION)
        self.assertEqual(len(self.seeds("a")), 2)

    def test_restart_begins_a_new_run(self) -> None:
        self.run_parts(traced("a"), INTERRUPTION)
        self.run_parts(traced("a"), INTERRUPTION, restart=True)
        self.assertEqual(len(self.seeds("a")), 2)

    def test_a_finished_run_is_followed_by_one_with_a_new_seed(self) -> None:
        self.run_parts(traced("a"))
        self.run_parts(traced("a"))
        self.assertEqual(len(set(self.seeds("a"))), 2)

    def test_a_part_does_not_pass_if_the_tree_has_changed_meanwhile(self) -> None:
        self.assertEqual(self.run_parts(traced("a", "touch edited")), 3)

    def test_the_fingerprint_follows_commits_edits_and_new_files_only(self) -> None:
        # Git sets such variables in hooks.
        clean = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
        self.enterContext(mock.patch.dict(os.environ, clean, clear=True))
        commit = "git -c user.name=a -c user.email=a@example.org commit -qnm a --no-gpg-sign --allow-empty"
        changes = [f"git init -q; echo ignored >.gitignore; echo 1 >old; git add .; {commit}", commit,
                   "echo 2 >old", "echo 3 >old", "echo 1 >new", "echo 2 >new", "touch ignored old"]
        found = []
        for change in changes:
            subprocess.run(["sh", "-ec", change], cwd=self.root, check=True)
            found.append(runner.fingerprint(self.root))
        self.assertEqual(len(set(found[:-1])), len(changes) - 1)
        self.assertEqual(found[-1], found[-2])
