# Formats the results of `compare` as Markdown tables, as JSON and as a chart.
import html
import statistics
from typing import Any

from parts import machine
from parts import report
from parts.comparisons import Figures, Target, Test

# The rounds of each target of each test.
Results = dict[Test, dict[Target, list[Figures]]]

COMPARED = {"rate": "rate", "p99": "p99", "cpu": "CPU"}
COLOURS = {"rast": "#d9480f", "rast through a follower": "#ffa94d", "etcd": "#1c7ed6", "nginx": "#adb5bd"}


def median(rounds: list[Figures], key: str) -> float:
    return statistics.median(one[key] for one in rounds)


def label(test: Test, target: Target) -> str:
    return target.name if target.transport == test.targets[0].transport else f"{target.name} over {target.transport}"


def ratios(results: Results) -> list[tuple[Test, str, dict[str, list[float]]]]:
    """The ratios of each round: rast's leader against each other system, and its follower against the leader."""
    found = []
    for test, rounds in results.items():
        leader, *others = rounds
        for other in others:
            first, second = (other, leader) if other.is_follower else (leader, other)
            pairs = list(zip(rounds[first], rounds[second]))
            values = {key: [a[key] / b[key] for a, b in pairs] for key in COMPARED if all(b[key] for _, b in pairs)}
            found.append((test, f"{label(test, first)} / {label(test, second)}", values))
    return found


def rates_table(results: Results) -> str:
    rows = [
        [test.title, label(test, target), report.spread([one["rate"] for one in rounds])]
        + [f"{median(rounds, 'p50'):.2f}", f"{median(rounds, 'p99'):.2f}", f"{median(rounds, 'cpu'):.1f}"]
        for test, targets in results.items()
        for target, rounds in targets.items()
    ]
    head = ["test", "contender", "requests a second", "p50, ms", "p99, ms", "CPU of all nodes, µs a request"]
    return report.markdown(head, rows)


def ratios_table(results: Results) -> str:
    rows = [
        [test.title, name, *(report.times(values[key]) if key in values else "" for key in COMPARED)]
        for test, name, values in ratios(results)
    ]
    return report.markdown(["test", "ratio", *COMPARED.values()], rows)


def memory_table(versions: dict[str, str], resident: dict[str, list[int]]) -> str:
    rows = [
        [name, versions[name], str(len(sizes)), f"{sum(sizes) / 1e6:,.0f}", f"{max(sizes) / 1e6:,.0f}"]
        for name, sizes in resident.items()
    ]
    return report.markdown(["contender", "version", "nodes", "memory of all nodes, MB", "of the largest, MB"], rows)


def errors(results: Results) -> list[str]:
    return [
        f"- ERROR: {test.title}: {target.name}: {problem}"
        for test, targets in results.items()
        for target, rounds in targets.items()
        for one in rounds
        for problem in one["problems"]
    ]


def as_json(results: Results) -> dict[str, Any]:
    return {
        "results": [
            {"test": test.title, "contender": label(test, target), "rounds": rounds}
            for test, targets in results.items()
            for target, rounds in targets.items()
        ],
        "ratios": [
            {"test": test.title, "ratio": name} | {key: report.summary(each) for key, each in values.items()}
            for test, name, values in ratios(results)
        ],
    }


def chart(results: Results, facts: dict[str, Any]) -> str:
    """An SVG bar chart of requests per second, with a group for each test."""
    largest = max(median(rounds, "rate") for targets in results.values() for rounds in targets.values()) or 1
    bar, left, width = 18, 240, 440
    parts, y = [], 44
    for test, targets in results.items():
        parts.append(f'<text x="8" y="{y + 12}">{test.title}</text>')
        for target, rounds in targets.items():
            rate, colour = median(rounds, "rate"), COLOURS[target.name]
            length = max(1, round(width * rate / largest))
            parts.append(f'<rect x="{left}" y="{y}" width="{length}" height="{bar - 4}" fill="{colour}"/>')
            parts.append(f'<text x="{left + length + 6}" y="{y + 12}">{rate:,.0f} {label(test, target)}</text>')
            y += bar
        y += 12
    for line in (machine.line(facts), facts["command"]):
        parts.append(f'<text x="8" y="{y + 6}" font-size="10" fill="#495057">{html.escape(line)}</text>')
        y += 14
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{left + width + 210}" height="{y + 6}"'
        ' font-family="sans-serif" font-size="12"><rect width="100%" height="100%" fill="white"/>'
        '<text x="8" y="24" font-size="15">Requests per second (median); all nodes and the client on one machine</text>'
        + "".join(parts)
        + "</svg>\n"
    )
