"""Checks what the workers of check-stress report. Each report is a JSON object on one line, with one of these events:

    ready                      the burst is over, and the worker waits for its number of tasks
    added     key, sum,        a call has incremented this counter, whose key starts with `count/`
              start, end
    unknown   key              a call may have incremented it
    held      key, fence,      a lock was certainly held between these two times
              start, end
    done      kind, rounds     the tasks of this kind have finished, after this many successful rounds in all
    error     kind, code, text a task has met a documented type of error
    failure   text             the worker has seen a broken promise, or any other type of error
    closed                     all tasks have finished, and the client is closed

Times are in seconds of CLOCK_MONOTONIC.
"""
from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Any

Report = dict[str, Any]

# A majority of the nodes is always available, so only calls with a short timeout may give up. A write in doubt keeps
# its token, which may be revoked before the retry. A lock with a TTL of 5 s may expire while its node is frozen.
ALLOWED_CODES = defaultdict(
    lambda: {"unauthorized"}, lock={"unauthorized", "lock_lost"}, cancel={"unauthorized", "lock_lost"},
    hurry={"unauthorized", "lock_lost", "unreachable", "lock_timeout"})


def grouped(reports: list[Report], event: str, field: str) -> dict[str, list[Report]]:
    groups = defaultdict(list)
    for report in reports:
        if report["event"] == event:
            groups[report[field]].append(report)
    return groups


def wrong_counts(reports: list[Report], totals: dict[str, int]) -> Iterator[str]:
    added, unknown = grouped(reports, "added", "key"), grouped(reports, "unknown", "key")
    for key in sorted({*totals, *added}):
        total, successes, doubts = totals.get(key, 0), len(added[key]), len(unknown[key])
        if not successes <= total <= successes + doubts:
            yield f"{key} is {total} after {successes} successful calls and {doubts} with an unknown outcome"
        if len({report["sum"] for report in added[key]}) < successes:
            yield f"two increments of {key} have returned the same sum"


def overlapping_locks(reports: list[Report]) -> Iterator[str]:
    for key, holders in grouped(reports, "held", "key").items():
        holders.sort(key=lambda report: report["start"])
        for earlier, later in zip(holders, holders[1:]):
            if later["start"] < earlier["end"] or later["fence"] <= earlier["fence"]:
                yield f"the holders of {key} overlap, or their fencing tokens do not rise: {earlier}, {later}"


def problems(reports: list[Report]) -> list[str]:
    found = list(overlapping_locks(reports))
    # One example of each, because their texts vary.
    errors = {}
    for report in reports:
        if report["event"] == "failure":
            found.append(f"{report['worker']}: {report['text']}")
        elif report["event"] == "error" and report["code"] not in ALLOWED_CODES[report["kind"]]:
            errors[report["worker"], report["kind"], report["code"]] = report["text"]
        elif report["event"] == "done" and not report["rounds"]:
            found.append(f"{report['worker']}: no task of the kind '{report['kind']}' has ever succeeded")
    return found + [f"{worker}: a task of the kind '{kind}' has failed with {text}"
                    for (worker, kind, _), text in errors.items()]


def summary(reports: list[Report]) -> str:
    errors = grouped(reports, "error", "worker")
    lines = []
    for worker, kinds in grouped(reports, "done", "worker").items():
        rounds = ", ".join(f"{report['kind']} {report['rounds']}" for report in kinds)
        lines.append(f"{worker}: {rounds}; errors: {dict(Counter(report['code'] for report in errors[worker]))}")
    return "\n".join(lines)
