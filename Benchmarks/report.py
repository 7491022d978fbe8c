# Formats benchmark results as text and as Markdown tables.
import statistics


def summary(values):
    return {"median": statistics.median(values), "lowest": min(values), "highest": max(values)}


def spread(values, form="{:,.0f}", unit=""):
    """The median and the range, as text."""
    middle, low, high = (form.format(value) for value in summary(values).values())
    return f"{middle}{unit} ({low}–{high})"


def times(values):
    """The median and range of ratios. Below 1 they have three decimals."""
    return spread(values, "{:.2f}" if statistics.median(values) >= 1 else "{:.3f}", " ×")


def markdown(head, rows):
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(line) + " |" for line in lines)
