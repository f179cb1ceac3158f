"""Runs lives side by side, adds up what they have covered, and shortens those that fail."""

import json
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import asdict, dataclass, field, replace
from itertools import pairwise
from pathlib import Path

from events import feasible_meetings, feasible_pairs
from live import BEDS, Order, Result
from local_bed import remove_groups

HERE = Path(__file__).resolve().parent


def run(order: Order, parent: Path) -> tuple[Result, Path]:
    """Lives one life in namespaces of its own. Returns the directory with its transcript and its nodes."""
    directory = Path(tempfile.mkdtemp(prefix=f"{order.seed}-", dir=parent))
    (directory / "order.json").write_text(json.dumps(asdict(order)))
    # libfaketime names its files in /dev/shm after process ids, which repeat in each namespace.
    private_memory = ["sh", "-ec", 'mount -t tmpfs tmpfs /dev/shm; exec "$@"', "sh"]
    isolate = [str(HERE / "../../.ci/isolate"), *private_memory, *BEDS[order.bed].launcher(directory)]
    log = directory / "output.txt"
    with log.open("w") as output:
        command = [*isolate, sys.executable, "-B", str(HERE / "live.py")]
        subprocess.run(command, cwd=directory, stdin=subprocess.DEVNULL, stdout=output, stderr=output, check=False)
    remove_groups(directory)
    for image in directory.glob("*.img"):
        image.unlink()
    if not (directory / "result.json").exists():
        return Result(rule="the test bed has failed", detail=log.read_text()), directory
    return Result(**json.loads((directory / "result.json").read_text())), directory


@dataclass
class Totals:
    """What the lives without a fault have covered."""

    lives: int = 0
    events: int = 0
    running_days: int = 0
    days: int = 0
    writes: int = 0
    pairs: list[str] = field(default_factory=list)
    meetings: list[str] = field(default_factory=list)
    advice: dict[str, int] = field(default_factory=dict)
    repeated: dict[str, int] = field(default_factory=dict)

    def add(self, result: Result) -> None:
        names = [step.partition(":")[0] for step in result.steps]
        # Earlier events have met the previous release.
        first = names.index("upgrade") if "upgrade" in names else 0
        self.lives += 1
        self.events += len(names) - first
        self.running_days += result.running_days
        self.days += result.days
        self.writes += result.writes
        self.pairs = sorted({*self.pairs, *map(" ".join, pairwise(names[max(0, first - 1) :]))})
        self.meetings = sorted({*self.meetings, *result.meetings})
        self.advice = dict(Counter(self.advice) + Counter(result.advice))
        self.repeated = dict(Counter(self.repeated) + Counter(result.repeated))

    def missing_pairs(self) -> list[str]:
        return sorted(feasible_pairs() - set(self.pairs))

    def missing_meetings(self) -> list[str]:
        return sorted(feasible_meetings() - set(self.meetings))

    def __str__(self) -> str:
        lines = [
            f"without a fault: {self.lives} lives, {self.events} events, {self.writes} writes",
            f"calendar: {self.days / 365:.1f} years, of which the clusters ran for {self.running_days / 365:.1f}",
            f"advice followed: {sum(self.advice.values())} times, for {' '.join(sorted(self.advice)) or 'no code'}",
            f"commands repeated without advice: {self.repeated}",
        ]
        for what, feasible, missing in [
            ("pairs of events", len(feasible_pairs()), self.missing_pairs()),
            ("meetings of kinds and events", len(feasible_meetings()), self.missing_meetings()),
        ]:
            lines.append(f"{what}: {feasible - len(missing)} of {feasible}")
            if 0 < len(missing) <= 40:
                lines.append(f"missing: {', '.join(missing)}")
        return "\n".join(lines)


def kind_of(result: Result) -> tuple[str, list[str]]:
    return result.rule, re.findall(r"E\d{4}", result.detail)[:1]


def shorten(failure: Result, replay: Callable[[list[str]], Result], seconds: float) -> Result:
    """Leaves out steps for as long as the same rule breaks with the same code. Long stretches and early steps go first."""
    deadline = time.monotonic() + seconds
    length = len(failure.steps) - 1
    while length > 0:
        first = 0
        # The last step has shown the fault, so it stays.
        while first < len(failure.steps) - 1 and time.monotonic() < deadline:
            end = min(first + length, len(failure.steps) - 1)
            result = replay(failure.steps[:first] + failure.steps[end:])
            if kind_of(result) == kind_of(failure):
                failure = result
            else:
                first = end
        length //= 2
    return failure


def replay_order(order: Order, steps: list[str]) -> Order:
    # Without its upgrade, a shortened life would test the previous release.
    has_upgrade = any(step.startswith("upgrade:") for step in steps)
    return replace(order, steps=steps, events=0, previous=order.previous if has_upgrade else None)


def report(order: Order, failure: Result, directory: Path, shorten_seconds: float) -> str:
    def replay(steps: list[str]) -> Result:
        result, scratch = run(replay_order(order, steps), directory.parent)
        shutil.rmtree(scratch)
        return result

    shortest = shorten(failure, replay, shorten_seconds)
    command = ["tests/lives/run.py", "replay", "--bed", order.bed, "--raftctl", order.raftctl]
    command += ["--kind", ",".join(failure.kind)]
    if order.previous and (shortest is failure or replay_order(order, shortest.steps).previous):
        command += ["--previous", order.previous]
    return "\n".join(
        [
            f"seed {order.seed} fails after these commands, in {len(shortest.steps)} of {len(failure.steps)} events:",
            *(f"    {line}" for line in shortest.story),
            f"FAULT of seed {order.seed}: {shortest.rule}: {shortest.detail.strip()}",
            f"the whole life is in {directory}/transcript.txt",
            f"to repeat it: {shlex.join([*command, str(order.seed), *shortest.steps])}",
        ]
    )
