# Formats benchmark results as text and as Markdown tables.
import statistics


def summary(values):
    return {"median": statistics.median(values), "lowest": min(values), "highest": max(values)}


def spread(values, form="{:,.0f}", unit=""):
    """The median and the range, as text."""
    middle, low, high = (form.format(value) for value in summary(values).values())
    return f"{middle}{unit} ({low}–{high})"


def cell(values: list[float], form: str | None = None, unit: str = "") -> str:
    """Like `spread`, but a single value has no range. By default, values below 100 have a decimal."""
    form = form or ("{:.1f}" if statistics.median(values) < 100 else "{:,.0f}")
    return spread(values, form, unit) if len(values) > 1 else form.format(values[0]) + unit


def p99(values: list[float]) -> float:
    return statistics.quantiles(values, n=100, method="inclusive")[-1]


def times(values):
    """The median and range of ratios. Below 1 they have three decimals."""
    return spread(values, "{:.2f}" if statistics.median(values) >= 1 else "{:.3f}", " ×")


def markdown(head, rows):
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(line) + " |" for line in lines)
