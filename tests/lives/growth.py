"""Judges the samples of a soak."""

import statistics

WARM_UP_MINUTES = 30
# By which factor, plus which amount, the last third of the samples may exceed the first third.
TOLERANCES = {
    "memory_kib": (1.15, 0),
    "threads": (1, 2),
    "descriptors": (1, 10),
    "data_kib": (1.25, 0),
    "identity_kib": (1.5, 8),
    "archive_kib": (1.5, 0),
    "archive_objects": (1.5, 0),
    "p50_ms": (2, 0),
    "p99_ms": (3, 0),
}
# The node's messages and events grow until they are rotated: docs/reference/limits.md.
LOGS_KIB_MAX = 24 * 1024


def judge(samples: list[dict[str, float]]) -> tuple[list[str], bool]:
    """Returns a table, and whether everything is bounded."""
    settled = [sample for sample in samples if sample["minute"] > WARM_UP_MINUTES]
    third = len(settled) // 3
    if third < 10:
        return [f"unknown: too few samples follow the first {WARM_UP_MINUTES} minutes"], False
    lines = [f"{'':16}{'first third':>12}{'second':>12}{'last':>12}"]
    is_bounded = True
    for name in [*TOLERANCES, "logs_kib"]:
        values = [sample[name] for sample in settled]
        first, second, last = (floor(part) for part in [values[:third], values[third:-third], values[-third:]])
        factor, amount = TOLERANCES.get(name, (0, LOGS_KIB_MAX))
        grows = last > first * factor + amount
        is_bounded &= not grows
        lines.append(f"{name:16}{first:12.1f}{second:12.1f}{last:12.1f}{'  GROWS' if grows else ''}")
    return lines, is_bounded


def floor(values: list[float]) -> float:
    """The lower quartile. Faults raise a figure for a while, but a leak also raises it between them."""
    return statistics.quantiles(values)[0]
