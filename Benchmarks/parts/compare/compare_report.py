"""Formats the results of `compare` as a Markdown table and as a chart."""
import html
import statistics

from parts import report
from parts.compare.comparisons import Target, Test

COLOURS = {
    "rast": "#d9480f", "rast-no-versions": "#ffa94d", "etcd": "#1c7ed6", "ZooKeeper": "#2f9e44",
    "NATS": "#0c8599", "Valkey": "#7048e8"}
COLUMNS = {
    "rate": "Requests/s", "p50_ms": "p50 (ms)", "p99_ms": "p99 (ms)", "slowest_ms": "Slowest (ms)",
    "cpu_us": "CPU per request (µs)", "memory_mb": "Memory (MB)"}
RATIOS = {"rate": "Throughput ratio", "p99_ms": "p99 ratio", "cpu_us": "CPU ratio"}


def overall(target: Target, figure: str) -> float:
    """The mean rate or CPU time of all rounds, or their median latency or memory usage.

    Only some rounds contain a snapshot or a garbage collection, so a median would hide that cost.
    """
    values = [getattr(one, figure) for one in target.rounds]
    if figure.endswith("rate"):
        return statistics.fmean(values)
    if figure == "cpu_us":
        return statistics.fmean(values, weights=[one.rate for one in target.rounds])
    return float(statistics.median(values))


def round_ratios(rast: Target, other: Target, figure: str) -> list[float]:
    return [getattr(ours, figure) / getattr(theirs, figure) for ours, theirs in zip(rast.rounds, other.rounds)]


def ratio(rast: Target, other: Target, figure: str) -> str:
    if other is rast:
        return ""
    ratios = round_ratios(rast, other, figure)
    return f"{overall(rast, figure) / overall(other, figure):.2f} ({min(ratios):.2f}–{max(ratios):.2f})"


def with_range(target: Target, figure: str) -> str:
    values = [getattr(one, figure) for one in target.rounds]
    middle, low, high = map(report.rounded, (overall(target, figure), min(values), max(values)))
    return middle if low == high else f"{middle} ({low}–{high})"


def table(tests: list[Test]) -> str:
    rows = []
    for test in tests:
        rast = test.targets[0]
        for target in test.targets:
            figures = [with_range(target, figure) for figure in COLUMNS]
            ratios = [ratio(rast, target, figure) for figure in RATIOS]
            rows.append([test.title if target is rast else "", target.name, *figures, *ratios])
    return report.markdown(["Request", "Server", *COLUMNS.values(), *RATIOS.values()], rows) if rows else ""


def conflicts(tests: list[Test]) -> str:
    rows = [
        [target.name, with_range(target, "write_rate"), with_range(target, "conflict_rate")]
        for test in tests for target in test.targets if overall(target, "conflict_rate")]
    return report.markdown(["Server", "Successful compare-and-swaps/s", "Conflicts/s"], rows) if rows else ""


def errors(tests: list[Test]) -> list[str]:
    return [
        f"ERROR: {test.title}: {target.name}: {problem}"
        for test in tests
        for target in test.targets
        for one in target.rounds
        for problem in one.problems
    ]


def chart(tests: list[Test], title: str, notes: list[str]) -> str:
    """An SVG bar chart of requests per second, with a group for each test."""
    groups = {
        test.title: [(target.name, overall(target, "rate")) for target in test.targets if target.name in COLOURS]
        for test in tests if test.is_charted}
    largest = max((rate for bars in groups.values() for _, rate in bars), default=1)
    bar, left, width = 18, 240, 440
    parts, y = [f'<text x="8" y="24" font-size="15">{html.escape(title)}</text>'], 44
    for group, bars in groups.items():
        parts.append(f'<text x="8" y="{y + 12}">{group}</text>')
        for name, rate in bars:
            length = max(1, round(width * rate / largest))
            parts.append(f'<rect x="{left}" y="{y}" width="{length}" height="{bar - 4}" fill="{COLOURS[name]}"/>')
            parts.append(f'<text x="{left + length + 6}" y="{y + 12}">{report.rounded(rate)} {name}</text>')
            y += bar
        y += 12
    for line in notes:
        parts.append(f'<text x="8" y="{y + 6}" font-size="10" fill="#495057">{html.escape(line)}</text>')
        y += 14
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{left + width + 210}" height="{y + 6}"'
        ' font-family="sans-serif" font-size="12"><rect width="100%" height="100%" fill="white"/>\n'
        + "\n".join(parts)
        + "\n</svg>\n"
    )
