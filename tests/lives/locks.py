"""Runs etcd's Go client with its locks and watches, and judges what it feels."""

import subprocess
import threading
from dataclasses import dataclass, field
from itertools import pairwise
from typing import IO

from builds import BUILT
from ledger import Fault, Ledger, Rule
from terminal import Terminal, attempts

# Enough to have streams at every node.
CLIENTS = 6
LOCKS = ["short", "long"]


@dataclass
class Reports:
    """What the clients of one process have printed."""

    # The time since which each client watches.
    ready: dict[int, float] = field(default_factory=dict)
    seen: dict[int, list[str]] = field(default_factory=dict)


class Holder:
    # It shares the identity of the application whose keys it watches.
    client = "jobs"

    def __init__(self, terminal: Terminal, ledger: Ledger) -> None:
        self.terminal = terminal
        self.ledger = ledger
        self.password = ""
        self.judges_short_locks = True
        self.endpoints: list[str] = []
        self.process: subprocess.Popen[str] | None = None
        self.starts = 0
        self.reports = Reports()
        # What was lost since the last audit, and the line that says so. A restart does not forget that.
        self.losses: list[tuple[str, str]] = []
        # What the clients may have lost since then.
        self.excused: set[str] = set()

    @property
    def prefix(self) -> str:
        return f"locks/{self.starts}/"

    def excuse(self, *what: str) -> None:
        self.excused |= set(what or [*LOCKS, "watch"])

    def stop(self) -> None:
        """Ends the process. The next audit starts another one, when the cluster is healthy."""
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def start(self, endpoints: list[str]) -> None:
        self.starts += 1
        self.endpoints = endpoints
        self.reports = Reports()
        self.terminal.note(f"Go clients take locks below {self.prefix}")
        words = [f"clients/{self.client}", self.prefix, f"data/{self.client}/", str(CLIENTS), ",".join(endpoints)]
        with open("holder.log", "a") as log:
            self.process = subprocess.Popen(
                [str(BUILT / "holder"), *words],
                env={"PASSWORD": self.password},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        threading.Thread(target=self.read, args=(self.process.stdout, self.reports), daemon=True).start()
        if not any(len(self.reports.ready) == CLIENTS for _ in attempts(60)):
            raise Fault(Rule.STALLED, "the Go clients get no locks; see holder.log")

    def read(self, lines: IO[str], reports: Reports) -> None:
        for line in lines:
            number, verb, *rest = line.split()
            if verb == "ready":
                reports.seen[int(number)] = []
                reports.ready[int(number)] = self.terminal.calendar.now()
            elif verb == "saw":
                reports.seen[int(number)].append(rest[0])
            else:
                self.terminal.log(f"the Go client {line}")
                self.losses.append((rest[0], line.strip()))

    def follow(self, endpoints: list[str]) -> None:
        """Tells the running clients about the present members."""
        if self.process and self.process.stdin and endpoints != self.endpoints:
            self.endpoints = endpoints
            print(",".join(endpoints), file=self.process.stdin, flush=True)

    def audit(self, endpoints: list[str]) -> None:
        self.follow(endpoints)
        if self.process:
            self.check_locks()
            if "watch" not in self.excused:
                self.check_watches()
        if self.excused or self.losses:
            # A client may notice an excused loss only during the next event.
            self.stop()
        ignored = self.excused if self.judges_short_locks else self.excused | {"short"}
        losses = [line for what, line in self.losses if what not in ignored]
        self.losses, self.excused = [], set()
        if losses:
            raise Fault(Rule.LOST_LOCK, "the Go client " + "; ".join(losses))
        if not self.process:
            self.start(endpoints)

    def check_locks(self) -> None:
        keys = [row["key"] for row in self.terminal.scan("raftctl", self.prefix)]
        for number in range(CLIENTS):
            for what in LOCKS:
                if not any(key.startswith(f"{self.prefix}{number}/{what}/") for key in keys):
                    self.losses.append((what, f"{number} has no {what} lock on the server"))

    def check_watches(self) -> None:
        for number, since in self.reports.ready.items():
            due = self.ledger.acknowledged_since(self.client, since)
            seen = self.reports.seen[number]
            if not any(self.losses or due <= set(seen) for _ in attempts(60)):
                self.losses.append(("watch", f"{number} has not seen {min(due - set(seen))}"))
            if wrong := [pair for pair in pairwise(seen) if pair[0] >= pair[1]]:
                self.losses.append(("watch", f"{number} has seen {wrong[0][1]} after {wrong[0][0]}"))
