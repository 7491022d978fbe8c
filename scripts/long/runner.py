"""Runs the parts of a long check one after the other, and keeps their results so that an interrupted run continues.

A *part* is a shell command with a time limit, and gets a row in the final table. A *preparation* is a command that
parts need, such as a build or the installation of tools. It runs before the first part that needs it, once in each
invocation. If it exits with 3, this machine cannot provide something, and those parts are skipped with the end of its
output as the reason. Any other error fails them.

A part that exits with 0 can still have left something out. It then prints `skipped: WHAT: WHY`, or Swift Testing
reports a disabled test. Such a part is *incomplete*, unless it declares that omission because every run has it.

Each run has a folder with the logs and `state.json`. The state has the seed, the results so far, and a fingerprint of
everything that was tested. The next invocation continues an unfinished run with the same fingerprint. It keeps passes
and failures alike, so a failure cannot vanish in a second attempt. A finished run is never continued.
"""
import contextlib
import ctypes
import dataclasses
import fcntl
import hashlib
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence

PASSED, FAILED, SKIPPED, INCOMPLETE, NOT_RUN = "passed", "FAILED", "SKIPPED", "INCOMPLETE", "NOT RUN"
# The exit status of a preparation that this machine cannot do, and of a run that has left something out.
UNAVAILABLE = 3
# After SIGTERM, a script unmounts its volumes and removes its control groups.
CLEANUP_SECONDS = 30
# Processes that were killed just before the end of a script still need a moment to exit.
EXIT_SECONDS = 3
_PR_SET_CHILD_SUBREAPER = 36
_OMISSION = re.compile(r'^(?:.* (?:Test|Suite) (".*"|[^ ]*) skipped[.:]|skipped: )(.*)$', re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Command:
    """A part or a preparation. `needs` names preparations, and `omits` has patterns for the declared omissions."""
    name: str
    minutes: float
    script: str
    needs: Sequence[str] = ()
    omits: Sequence[str] = ()


@dataclasses.dataclass
class Result:
    verdict: str
    seconds: float = 0
    notes: list[str] = dataclasses.field(default_factory=list)


def fingerprint(root: pathlib.Path) -> str:
    """Changes with the commit, and with each file that git does not ignore."""
    def git(*words: str) -> bytes:
        return subprocess.check_output(["git", "-C", root, *words])

    digest = hashlib.sha256(git("rev-parse", "HEAD") + git("diff", "--binary", "--no-ext-diff", "HEAD"))
    for name in git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0")[:-1]:
        file = root / os.fsdecode(name)
        digest.update(name + b"\0" + (file.read_bytes() if file.is_file() else b""))
    return digest.hexdigest()


def descendants() -> dict[int, str]:
    """The ids and names of all processes below this one. As a subreaper, it also is the parent of their orphans."""
    processes = {}
    for file in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            name, _, fields = (file / "stat").read_text(errors="replace").partition("(")[2].rpartition(")")
            processes[int(file.name)] = (int(fields.split()[1]), name)
    found: dict[int, str] = {}
    parents = {os.getpid()}
    while parents:
        children = {pid: name for pid, (parent, name) in processes.items() if parent in parents and pid not in found}
        found.update(children)
        parents = set(children)
    return found


def restore_signals() -> None:
    """`nohup` and a script's `&` make a process ignore these. Parts stop programs with them, and have no terminal."""
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
        signal.signal(number, signal.SIG_DFL)


class ProcessTree:
    """A command in a session of its own, and all processes that it starts."""

    def __init__(self, script: str, root: pathlib.Path, environment: Mapping[str, str], log: pathlib.Path) -> None:
        ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1)
        with log.open("w") as output:
            print(f"$ {script}", file=output, flush=True)
            self.shell = subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", script], cwd=root, env=environment, stdin=subprocess.DEVNULL,
                stdout=output, stderr=output, start_new_session=True, preexec_fn=restore_signals)

    def reap(self) -> bool:
        """Collects ended processes, because a test takes a zombie for alive. Returns whether none is left."""
        try:
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:
                if ended[0] == self.shell.pid:
                    self.shell.returncode = os.waitstatus_to_exitcode(ended[1])
        except ChildProcessError:
            return True
        return False

    def wait(self, seconds: float, is_done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + seconds
        while not self.reap() and not is_done() and time.monotonic() < deadline:
            time.sleep(0.05)

    def end(self) -> list[str]:
        """Ends all processes. Returns the names of those that had to be killed."""
        if self.shell.returncode is None:
            os.killpg(self.shell.pid, signal.SIGTERM)
            self.wait(CLEANUP_SECONDS, lambda: False)
        else:
            self.wait(EXIT_SECONDS, lambda: False)
        killed: dict[int, str] = {}
        deadline = time.monotonic() + CLEANUP_SECONDS
        while not self.reap() and time.monotonic() < deadline:
            for pid, name in descendants().items():
                killed[pid] = name
                with contextlib.suppress(ProcessLookupError, PermissionError):
                    os.kill(pid, signal.SIGKILL)
            time.sleep(0.05)
        return sorted(set(killed.values()))


class Run:
    """One run of some parts. `identify` returns the present fingerprint."""

    def __init__(
        self, parts: Sequence[Command], preparations: Sequence[Command], root: pathlib.Path, folder: pathlib.Path,
        identify: Callable[[], str], variables: Mapping[str, str],
    ) -> None:
        self.parts, self.root, self.folder, self.identify, self.variables = parts, root, folder, identify, variables
        self.preparations = {each.name: each for each in preparations}
        self.prepared: dict[str, Result] = {}
        self.results: dict[str, Result] = {}
        self.fingerprint = identify()
        # Far above the seeds that CI and the mutants use.
        self.seed = random.randrange(1_000_000, 2_000_000_000)
        self.stop_signal: int | None = None

    def main(self, seed: int | None = None, restart: bool = False) -> int:
        """Runs the parts that have no result yet, prints the table, and returns the exit status."""
        self.folder.mkdir(parents=True, exist_ok=True)
        with (self.folder / "lock").open("w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise SystemExit(f"scripts/test: another run is using {self.folder}") from None
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                if signal.getsignal(number) != signal.SIG_IGN:
                    signal.signal(number, lambda received, _: setattr(self, "stop_signal", received))
            if restart or not self.resume(seed):
                self.begin(seed)
            for part in self.parts:
                if part.name not in self.results and not self.stop_signal:
                    self.run_part(part)
            return self.report()

    def resume(self, seed: int | None) -> bool:
        try:
            state = json.loads((self.folder / "state.json").read_text())
        except (OSError, ValueError):
            return False
        if all(part.name in state["results"] for part in self.parts) or seed not in (None, state["seed"]):
            return False
        if state["fingerprint"] != self.fingerprint:
            say("the interrupted run tested another commit, tree or program, and is not continued")
            return False
        self.seed = state["seed"]
        # Missing tools may have been installed meanwhile.
        self.results = {
            name: Result(**fields) for name, fields in state["results"].items()
            if fields["verdict"] in (PASSED, FAILED)}
        say(f"continuing after {len(self.results)} of {len(self.parts)} parts, with the seed {self.seed}")
        return True

    def begin(self, seed: int | None) -> None:
        if seed is not None:
            self.seed = seed
        for log in self.folder.glob("*.log"):
            log.unlink()
        self.save()
        say(f"a new run with the seed {self.seed}; the logs are in {self.folder}")

    def save(self) -> None:
        results = {name: dataclasses.asdict(result) for name, result in self.results.items()}
        draft = self.folder / "state.draft"
        draft.write_text(json.dumps({"fingerprint": self.fingerprint, "seed": self.seed, "results": results}, indent=1))
        draft.replace(self.folder / "state.json")

    def run_part(self, part: Command) -> None:
        result = self.unmet_need(part) or self.execute(part, is_part=True)
        if result.verdict == NOT_RUN:
            return
        if result.verdict == PASSED and self.identify() != self.fingerprint:
            result.verdict = INCOMPLETE
            result.notes.append("the commit, tree or program has changed since the run began")
        self.results[part.name] = result
        self.save()
        say(f"{part.name}: {result.verdict} after {duration(result.seconds)}")

    def unmet_need(self, command: Command) -> Result | None:
        """Runs the preparations of a command. If one does not pass, returns the result that follows for the command."""
        for name in command.needs:
            if name not in self.prepared:
                preparation = self.preparations[name]
                self.prepared[name] = self.unmet_need(preparation) or self.execute(preparation, is_part=False)
            result = self.prepared[name]
            if result.verdict != PASSED:
                return Result(result.verdict, notes=[f"needs {name}: {note}" for note in result.notes])
        return None

    def execute(self, command: Command, is_part: bool) -> Result:
        log = self.folder / (f"{command.name}.log" if is_part else f"prepare-{command.name}.log")
        say(f"{command.name} …" if is_part else f"preparing {command.name} …")
        started = time.monotonic()
        status, killed = self.supervise(command, log)
        seconds = time.monotonic() - started
        output = log.read_text(errors="replace")
        if status is None and self.stop_signal:
            return Result(NOT_RUN)
        if status == UNAVAILABLE and not is_part:
            # The last line, with its indented continuations.
            return Result(SKIPPED, seconds, [" ".join(re.split(r"\n(?=\S)", output.strip())[-1].split())])
        if status is None:
            problem = f"did not end within {command.minutes:g} minutes"
        elif status != 0:
            problem = f"exit status {status}"
        elif killed and is_part:
            # Preparations are exempt, because some packages start their service.
            problem = f"left processes behind: {', '.join(killed)}"
        else:
            omissions = sorted({"".join(match).strip() for match in _OMISSION.findall(output)}) if is_part else []
            is_declared = all(any(re.search(pattern, each) for pattern in command.omits) for each in omissions)
            return Result(PASSED if is_declared else INCOMPLETE, seconds, [f"without {each}" for each in omissions])
        print(*(f"    {line[:300]}" for line in output.splitlines()[-25:]), sep="\n", flush=True)
        return Result(FAILED, seconds, [f"{problem}; see {os.path.relpath(log, self.root)}"])

    def supervise(self, command: Command, log: pathlib.Path) -> tuple[int | None, list[str]]:
        """Returns the exit status, or None if the command was stopped, and the processes that had to be killed."""
        scratch = tempfile.mkdtemp(prefix="long.")
        # Some tests run nodes as another user.
        os.chmod(scratch, 0o1777)
        environment = {name: value for name, value in os.environ.items() if not name.startswith("RAST_")}
        environment.update(self.variables, SEED=str(self.seed), TMPDIR=scratch, PYTHONUNBUFFERED="1")
        tree = ProcessTree(command.script, self.root, environment, log)
        try:
            tree.wait(60 * command.minutes, lambda: tree.shell.returncode is not None or bool(self.stop_signal))
            status = tree.shell.returncode
        finally:
            killed = tree.end()
        # The files of a failure, such as the logs of nodes, stay for its analysis.
        if status == 0 or self.stop_signal or not os.listdir(scratch):
            subprocess.run(["rm", "-rf", "--one-file-system", scratch])
        else:
            with log.open("a") as output:
                print(f"  (its temporary files stay in {scratch})", file=output)
        return status, killed

    def report(self) -> int:
        results = {part.name: self.results.get(part.name, Result(NOT_RUN)) for part in self.parts}
        width = max(map(len, ["part", *results]))
        print(f"\n{'part':{width}}  {'result':10}  {'time':>8}")
        for name, result in results.items():
            spent = duration(result.seconds) if result.seconds else ""
            first, *others = result.notes or [""]
            print(f"{name:{width}}  {result.verdict:10}  {spent:>8}  {first}".rstrip())
            for note in others:
                print(" " * (width + 24) + note)
        verdicts = [result.verdict for result in results.values()]
        counts = [f"{verdicts.count(each)} {each}" for each in (PASSED, FAILED, INCOMPLETE, SKIPPED, NOT_RUN)
                  if each in verdicts]
        say(f"{', '.join(counts)}; to repeat the run, add --seed {self.seed}")
        if self.stop_signal and NOT_RUN in verdicts:
            say("interrupted: the same command continues this run")
            return 128 + self.stop_signal
        if FAILED in verdicts:
            return 1
        return 0 if set(verdicts) == {PASSED} else UNAVAILABLE


def say(text: str) -> None:
    print(f"scripts/test: {text}", flush=True)


def duration(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes // 60}:{minutes % 60:02}:{rest:02}"
