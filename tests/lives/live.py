"""Lives one life in the current directory: it reads order.json, and writes result.json. `run.py` isolates it."""

import json
import os
import traceback
from dataclasses import asdict, dataclass, field
from pathlib import Path
from random import Random

import events
import kinds
from bed import Bed
from hosts_bed import HostsBed
from kubernetes_bed import KubernetesBed
from ledger import Fault, Rule
from life import Life
from local_bed import LocalBed
from logs import audit_logs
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
    # Without one, the seed draws it.
    kind: list[str] = field(default_factory=list)
    missing_pairs: list[str] = field(default_factory=list)
    missing_meetings: list[str] = field(default_factory=list)
    without: list[str] = field(default_factory=list)
    soak_minutes: float = 0
    is_machine_busy: bool = False


@dataclass
class Result:
    steps: list[str] = field(default_factory=list)
    kind: list[str] = field(default_factory=list)
    meetings: list[str] = field(default_factory=list)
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


def live(life: Life, order: Order, result: Result) -> None:
    def happen(step: str) -> None:
        name = step.partition(":")[0]
        result.steps.append(step)
        # Other events have met the previous release.
        if not life.upgrade_to or name == "upgrade":
            result.meetings += [f"{trait} {name}" for trait in life.bed.traits()]
        events.happen(life, step)

    life.begin()
    for step in order.steps:
        # A shortened list may lack what a step needs.
        if step.partition(":")[0] in events.possible(life):
            happen(step)
    random = Random(f"events {order.seed}")
    missing = set(order.missing_pairs)
    last = ""
    for count in range(order.events):
        names = [name for name in events.possible(life) if name not in order.without]
        if life.upgrade_to and count == MAX_EVENTS_BEFORE_UPGRADE:
            names = ["upgrade"]
        meetings = [meeting.split() for meeting in set(order.missing_meetings) - set(result.meetings)]
        unmet = {name for trait, name in meetings if trait in life.bed.traits()}
        step = events.draw(random, names, last, missing, unmet)
        name = step.partition(":")[0]
        missing.discard(f"{last} {name}")
        last = name
        happen(step)
    life.audit(is_thorough=True)
    panics = life.terminal.look("grep -m 1 -A 2 -Hs 'panicked at' *.log {.,disk}/*/*/nodes/*/node.log").stdout
    if panics:
        raise Fault(Rule.CRASH, panics)
    if "logs" not in life.bed.lacks:
        audit_logs(life)


def main() -> None:
    order = Order(**json.loads(Path("order.json").read_text()))
    bed = BEDS[order.bed]
    result = Result(kind=order.kind or kinds.draw(order.seed, bed.lacks))
    life = Life(bed, result.kind, order.seed, Path(order.raftctl), Path(order.previous) if order.previous else None)
    life.holder.judges_short_locks = not order.is_machine_busy
    try:
        if not order.soak_minutes:
            live(life, order, result)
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
    if result.rule:
        # The disk ends with the namespace.
        life.terminal.look("[ ! -e disk.img ] || cp -a --sparse=always disk disk-copy")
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
