"""Prints a row as Markdown."""

from figures import Cell, Result, percentile_95

COLUMNS = {
    "lease5_lost": "5 s lost",
    "lease10_lost": "10 s lost",
    "lock_lost": "locks lost",
    "events_missed": "missed",
    "watch_pause": "watch p95",
    "call_pause": "call p95",
    "puts": "puts",
    "puts_failed": "failed",
    "puts_twice": "twice",
    "repeats": "repeats",
    "refusals": "refusals",
    "reconnections": "reconnections",
    "demotions": "demotions",
}


def print_row(result: Result) -> None:
    taken_out = ", ".join(result["taken_out"]) or "no node"
    print(f"The row lasted {result['fault_seconds']:.0f} s. The balancer took out {taken_out}.\n")
    lines = [["client", *COLUMNS.values()], ["---"] * (len(COLUMNS) + 1)]
    lines += [[name, *(text_of(cell, figure) for figure in COLUMNS)] for name, cell in result["cells"].items()]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    for line in lines:
        print("|", " | ".join(map(str.ljust, line, widths)), "|")
    print()


def text_of(cell: Cell, figure: str) -> str:
    if figure not in cell:
        return "-"
    values = cell[figure]
    if figure.endswith("pause"):
        return f"{percentile_95(values):.1f} s"
    return f"{sum(values)} of {len(values)}" if figure.endswith("_lost") else str(sum(values))
