#!/usr/bin/env python3
"""Prints the manual's table from folders that run.py has written. Then lists what is worse in the first than in the second."""

import argparse
import json
from collections.abc import Iterator
from pathlib import Path

from aims import movable_go_clients
from faults import ROWS
from figures import Result, percentile_95
from tables import COLUMNS, text_of

SUMMARY = ["lease5_lost", "lease10_lost", "watch_pause", "call_pause", "puts_failed"]
HARMS = [*SUMMARY, "lock_lost", "events_missed", "puts_twice", "demotions"]
PAUSE_NOISE_SECONDS = 2


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("new", type=Path)
    parser.add_argument("others", type=Path, nargs="+")
    options = parser.parse_args()
    runs = [results_in(folder) for folder in [options.new, *options.others]]
    print("| row |", " | ".join(COLUMNS[figure] for figure in SUMMARY), "|")
    print("| --- |" + " --: |" * len(SUMMARY))
    for row in ROWS:
        cells = [" / ".join(summary(run.get(row), figure) for run in runs) for figure in SUMMARY]
        print(f"| {row} |", " | ".join(cells), "|")
    print()
    for row in ROWS:
        is_in_both = row in runs[0] and row in runs[1]
        for line in worse_cells(runs[0][row], runs[1][row]) if is_in_both else ["not compared"]:
            print(f"{row}: {line}")


def results_in(folder: Path) -> dict[str, Result]:
    return {file.stem: json.loads(file.read_text()) for file in folder.glob("*.json")}


def summary(result: Result | None, figure: str) -> str:
    if not result or "go/three" not in result["cells"]:
        return "-"
    values = movable_go_clients(result)[figure]
    return f"{percentile_95(values):.1f}" if figure.endswith("pause") else str(sum(values))


def worse_cells(new: Result, old: Result) -> Iterator[str]:
    for name in sorted(new["cells"].keys() | old["cells"].keys()):
        now, before = new["cells"].get(name), old["cells"].get(name)
        if not now or not before:
            yield f"{name}: not compared"
            continue
        for figure in sorted(now.keys() & before.keys() & set(HARMS)):
            if figure.endswith("pause"):
                is_worse = percentile_95(now[figure]) > percentile_95(before[figure]) + PAUSE_NOISE_SECONDS
            else:
                is_worse = sum(now[figure]) > sum(before[figure])
            if is_worse:
                yield f"{name}: {figure} is {text_of(now, figure)}, and was {text_of(before, figure)}"


if __name__ == "__main__":
    main()
