"""Formats benchmark results as text and as Markdown tables."""
import statistics


def rounded(value: float) -> str:
    """Two significant digits, or three from 100 on: 0.47, 5.0, 26, 173 and 42,200."""
    if value >= 9.95 or value == 0:
        return f"{float(f'{value:.3g}'):,.0f}"
    return f"{value:.1f}" if value >= 0.995 else f"{value:.2f}"


def cell(values: list[float], form: str | None = None, unit: str = "") -> str:
    """The median, and the range if there are several values."""
    middle, low, high = (
        form.format(value) if form else rounded(value)
        for value in (statistics.median(values), min(values), max(values)))
    return f"{middle}{unit} ({low}–{high})" if len(values) > 1 else middle + unit


def p99(values: list[float]) -> float:
    return statistics.quantiles(values, n=100, method="inclusive")[-1]


def markdown(head: list[str], rows: list[list[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("|" + "".join(f" {text} |" if text else " |" for text in line) for line in lines)
