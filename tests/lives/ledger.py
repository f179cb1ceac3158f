"""The judge of a life. It records what clients were told, and compares the cluster with that. It runs no command."""

import hashlib
import threading
from dataclasses import dataclass
from enum import Enum


class Rule(Enum):
    LOST_WRITE = "an acknowledged write is lost"
    WRONG_VALUE = "a value is wrong"
    APPLIED_TWICE = "a write was applied twice"
    REFUSED_WRITE = "a refused write was applied"
    FALLING_REVISION = "a revision has fallen"
    REGAINED_ACCESS = "withdrawn access works"
    LOCKED_OUT = "a client is locked out unannounced"
    STALLED = "an application does not work although the check passes"
    TWO_PRODUCTIONS = "two clusters pass the check as production"
    BROKEN_PROMISE = "the check passed, but the backup does not restore"
    UNNOTICED_DAMAGE = "the check passes although a node is damaged"
    FAILING_CHECK = "the check keeps failing, and gives no advice to follow"
    FAILING_ADVICE = "advice fails"
    CIRCULAR_ADVICE = "advice goes in a circle"
    NO_WAY_OUT = "a command keeps failing, and gives no advice to follow"
    CRASH = "a command hangs, or a process crashes"
    KILLED = "the kernel has killed a node"
    LOST_LOCK = "a lock or a watch is lost although a majority is healthy"
    WRONG_LOG = "an offline command contradicts the ledger"


class Fault(Exception):
    """raftctl has broken a rule."""

    def __init__(self, rule: Rule, detail: str) -> None:
        super().__init__(f"{rule.value}: {detail}")
        self.rule = rule
        self.detail = detail


@dataclass
class Write:
    application: str
    sent: float
    acknowledged: float | None = None
    revision: int = 0
    refused: bool = False


@dataclass
class Item:
    value: str
    version: int


def value_of(key: str) -> str:
    """Each key is written once, so its name determines its value."""
    return hashlib.sha256(key.encode()).hexdigest()


class Ledger:
    """All times are those of the calendar."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.writes: dict[str, Write] = {}
        self.newest: dict[str, Write] = {}
        self.faults: list[Fault] = []
        # The last passing check has said that the backup has all writes up to this time.
        self.promised = 0.0

    def send(self, application: str, key: str, now: float) -> None:
        with self.lock:
            self.writes[key] = Write(application, now)

    def refuse(self, key: str) -> None:
        self.writes[key].refused = True

    def acknowledge(self, key: str, revision: int, now: float) -> None:
        """An application sends one write at a time, so its revisions must rise."""
        write = self.writes[key]
        write.revision = revision
        write.acknowledged = now
        previous = self.newest.get(write.application)
        if previous and revision <= previous.revision:
            self.faults.append(Fault(Rule.FALLING_REVISION, f"{key} has {revision}, after {previous.revision}"))
        self.newest[write.application] = write

    def has_written_since(self, application: str, time: float) -> bool:
        return application in self.newest and self.newest[application].sent >= time

    def acknowledged_since(self, application: str, time: float) -> set[str]:
        with self.lock:
            writes = [(key, write) for key, write in self.writes.items() if write.application == application]
        return {key for key, write in writes if write.revision and write.sent >= time}

    def revisions(self, application: str) -> set[int]:
        """Those of the writes that were answered, and have not been given up."""
        with self.lock:
            writes = [write for write in self.writes.values() if write.application == application]
        return {write.revision for write in writes if write.acknowledged and write.revision}

    def contradiction(self, claims: list[tuple[str, bool]], final_keys: set[str]) -> str:
        """A log claims for some keys that their write has taken effect, or has not. No key is ever deleted."""
        effective = [key for key, has_effect in claims if has_effect]
        for key, has_effect in claims:
            if has_effect and key not in final_keys:
                return f"lists {key} as carried out, but the cluster never had it"
            if not has_effect and key in final_keys and key not in effective:
                return f"lists {key} as refused, but the cluster has it"
        return "lists a write as carried out twice" if len(set(effective)) < len(effective) else ""

    def time_of(self, application: str, revision: int) -> float:
        """A state at this revision has every write that was acknowledged before the returned time."""
        with self.lock:
            writes = [write for write in self.writes.values() if write.application == application]
        return max((write.sent for write in writes if 0 < write.revision <= revision), default=0.0)

    def give_up(self, complete_until: float, lost_at: float) -> None:
        """A command has said that the writes between these times may be lost."""
        with self.lock:
            for write in self.writes.values():
                if write.acknowledged and write.acknowledged >= complete_until and write.sent <= lost_at:
                    write.acknowledged = None

    def confirm(self, items: dict[str, Item], now: float) -> None:
        """What a client has read must stay, even if its write had an unknown outcome, or was given up."""
        with self.lock:
            for key, write in self.writes.items():
                if key in items and not write.acknowledged:
                    write.acknowledged = now

    def forget(self, first: str, end: str) -> None:
        """These keys were deleted on purpose."""
        with self.lock:
            self.writes = {key: write for key, write in self.writes.items() if not first <= key < end}

    def judge(self, items: dict[str, Item], complete_until: float, without: str = "") -> None:
        """Raises a fault unless a state has all writes up to that time, each once, and nothing wrong.

        `without` names an application whose writes are elsewhere.
        """
        if self.faults:
            raise self.faults.pop(0)
        with self.lock:
            writes = {key: write for key, write in self.writes.items() if write.application != without}
        due = [key for key, write in writes.items() if write.acknowledged and write.acknowledged < complete_until]
        lost = [key for key in due if key not in items]
        if lost:
            raise Fault(Rule.LOST_WRITE, f"{len(lost)} of {len(due)}, from {lost[0]} to {lost[-1]}")
        for key, item in items.items():
            if item.value != value_of(key):
                raise Fault(Rule.WRONG_VALUE, f"{key} is {item.value}")
            if item.version != 1:
                raise Fault(Rule.APPLIED_TWICE, f"{key} has version {item.version}")
            if key in writes and writes[key].refused:
                raise Fault(Rule.REFUSED_WRITE, key)
