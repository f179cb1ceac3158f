"""Turns the journal and the final keys into figures. A figure that a client cannot measure is absent, not zero."""

import math
from collections import Counter
from dataclasses import dataclass
from typing import TypedDict

from journal import Event, Journal

# For each figure, the values of the clients with one library and route.
Cell = dict[str, list[float]]


class Result(TypedDict):
    # Start of the fault, on the clock of the journal.
    began: float
    fault_seconds: float
    taken_out: list[str]
    cells: dict[str, Cell]


@dataclass(frozen=True)
class Observed:
    began: float
    ended: float
    # Time at which each tick was sent.
    ticks: dict[str, float]
    # Version of each key, read after `ended`.
    versions: dict[str, int]


def cells_of(journal: Journal, observed: Observed) -> dict[str, Cell]:
    cells: dict[str, Cell] = {}
    for client, events in sorted(journal.events.items()):
        cell = cells.setdefault(client.rpartition("/")[0], {})
        for name, value in figures_of(client, [it for it in events if it.time <= observed.ended], observed).items():
            cell.setdefault(name, []).append(round(value, 2))
    return cells


def figures_of(client: str, events: list[Event], observed: Observed) -> dict[str, float]:
    def details(kind: str) -> set[str]:
        return {event.detail for event in events if event.kind == kind}

    versions = observed.versions
    counts = Counter(event.kind for event in events if event.time >= observed.began)
    figures: dict[str, float] = {}
    for what in details("holds"):
        exists = any(key.startswith(f"held/{client}/{what}") for key in versions)
        figures[f"{what}_lost"] = int(what in details("lost") or not exists)
    if details("watches"):
        figures["events_missed"] = len((observed.ticks.keys() & versions.keys()) - details("tick"))
        figures["watch_pause"] = watch_pause(events, observed)
    if details("calls"):
        figures["call_pause"] = call_pause(events, observed)
    if details("put") or details("put-failed"):
        figures["puts"] = counts["put"] + counts["put-failed"]
        figures["puts_failed"] = counts["put-failed"]
        figures["puts_twice"] = sum(versions[key] > 1 for key in versions if key.startswith(f"put/{client}/"))
        figures["puts_lost"] = len(details("put") - versions.keys())
    if client.startswith("go/"):
        figures |= {"refusals": counts["refused"], "repeats": counts["repeated"], "reconnections": counts["connected"]}
    if client.startswith("patroni/"):
        # Patroni can log one demotion twice.
        figures["demotions"] = min(1, counts["demoted"])
    return figures


def call_pause(events: list[Event], observed: Observed) -> float:
    """The longest time from the start of a call until the client's next success."""
    longest, success = 0.0, observed.ended
    for event in reversed(events):
        if event.kind in ("put", "got"):
            success = event.time
        elif event.kind == "calls":
            longest = max(longest, success - max(event.time, observed.began))
    return longest


def watch_pause(events: list[Event], observed: Observed) -> float:
    """The longest time from the sending of a tick until the watch reports it or a later one."""
    seen = [event for event in events if event.kind == "tick"]
    return max(
        next((event.time for event in seen if event.detail >= key), observed.ended) - sent
        for key, sent in observed.ticks.items()
    )


def percentile_95(values: list[float]) -> float:
    return sorted(values)[math.ceil(0.95 * len(values)) - 1]
