"""Lives one life in the current directory: it reads order.json, and writes result.json. `run.py` isolates it."""

import json
import os
import traceback
from dataclasses import asdict, dataclass, field
from pathlib import Path
from random import Random

import events
from bed import Bed
from hosts_bed import HostsBed
from kubernetes_bed import KubernetesBed
from ledger import Fault, Rule
from life import Life
from local_bed import LocalBed
from soak import soak

BEDS: dict[str, type[Bed]] = {"local": LocalBed, "hosts": HostsBed, "kubernetes": KubernetesBed}
# So that most of a life tests the new release.
MAX_EVENTS_BEFORE_UPGRADE = 3


@dataclass
class Order:
    bed: str
    seed: int
    raftctl: str
    # The release with which the life begins, if it has an upgrade.
    previous: str | None = None
    # How many events to draw after `steps`.
    events: int = 0
    steps: list[str] = field(default_factory=list)
    missing_pairs: list[str] = field(default_factory=list)
    without: list[str] = field(default_factory=list)
    soak_minutes: float = 0


@dataclass
class Result:
    steps: list[str] = field(default_factory=list)
    # The broken rule, or nothing.
    rule: str = ""
    detail: str = ""
    story: list[str] = field(default_factory=list)
    running_days: int = 0
    days: int = 0
    writes: int = 0
    advice: dict[str, int] = field(default_factory=dict)
    repeated: dict[str, int] = field(default_factory=dict)
    # The fault has come before its upgrade.
    is_of_previous: bool = False


def live(life: Life, order: Order, steps: list[str]) -> None:
    life.begin()
    for step in order.steps:
        # A shortened list may lack what a step needs.
        if step.partition(":")[0] in events.possible(life):
            steps.append(step)
            events.happen(life, step)
    random = Random(f"events {order.seed}")
    missing = set(order.missing_pairs)
    last = ""
    for count in range(order.events):
        names = [name for name in events.possible(life) if name not in order.without]
        if life.upgrade_to and count == MAX_EVENTS_BEFORE_UPGRADE:
            names = ["upgrade"]
        steps.append(events.draw(random, names, last, missing))
        name = steps[-1].partition(":")[0]
        missing.discard(f"{last} {name}")
        last = name
        events.happen(life, steps[-1])
    life.audit(is_thorough=True)
    panics = life.terminal.look("grep -m 1 -A 2 -Hs 'panicked at' *.log */*/nodes/*/node.log").stdout
    if panics:
        raise Fault(Rule.CRASH, panics)


def main() -> None:
    order = Order(**json.loads(Path("order.json").read_text()))
    life = Life(BEDS[order.bed], order.seed, Path(order.raftctl), Path(order.previous) if order.previous else None)
    result = Result()
    try:
        if not order.soak_minutes:
            live(life, order, result.steps)
        elif faults := soak(life, order.seed, order.soak_minutes):
            result.rule = "the soak has met faults"
            result.detail = "\n".join(faults)
    except Fault as fault:
        result.rule = fault.rule.value
        result.detail = fault.detail
        result.is_of_previous = life.upgrade_to is not None
    except Exception:  # noqa: BLE001 - The result reports it, together with the steps that lead to it.
        result.rule = "the test itself has failed"
        result.detail = traceback.format_exc()
    result.story = life.terminal.story
    result.running_days = life.running_days
    result.days = life.calendar.days
    result.writes = sum(application.count for application in life.applications)
    result.repeated = dict(life.operator.repeated)
    result.advice = dict(life.operator.followed)
    Path("result.json").write_text(json.dumps(asdict(result)))
    # The applications' threads never end. Their processes and the nodes end with the namespace.
    os._exit(0)


if __name__ == "__main__":
    main()
