"""One cluster with its operator, clients and applications, and the audit that follows each event."""

import time
from pathlib import Path
from random import Random
from typing import Any

from applications import Application, Caller
from ballast import Ballast
from bed import Bed, Node
from clients import NOTICE_DAYS, Clients, Kind
from ledger import Fault, Item, Ledger, Rule
from locks import Holder
from passwords import Passwords
from person import PATIENCE, Operator
from terminal import Output, Terminal, attempts, parse_time

# docs/reference/restores.md states how long a cluster may take to report that another one writes to its store.
RIVAL_SECONDS = 240


class Life:
    def __init__(self, bed: type[Bed], kind: list[str], seed: int, raftctl: Path, previous: Path | None) -> None:
        random = Random(seed)
        self.terminal = Terminal(previous or raftctl)
        self.calendar = self.terminal.calendar
        self.operator = Operator(self.terminal)
        self.ledger = Ledger()
        self.bed = bed(self.operator, kind)
        self.applications = [
            Application(self.terminal, self.ledger, "web", "web", uses_etcd=False),
            Application(self.terminal, self.ledger, "jobs", "jobs", uses_etcd=True),
        ]
        if "program" in kind:
            self.applications.append(Caller(self.terminal, self.ledger, "calls", "web", uses_etcd=False))
        self.holder = Holder(self.terminal, self.ledger)
        self.passwords = Passwords(self.bed) if "passwords" in kind else None
        self.ballast = Ballast(self.operator) if "large" in kind else None
        self.clients = Clients(self.bed, self.applications, self.holder, company_days=random.choice([70, 1000, 3650]))
        self.clients.declare("web", Kind.NATIVE)
        self.clients.declare("jobs", Kind.FILES)
        self.clients.declare("billing", Kind.COMPANY)
        self.upgrade_to = raftctl if previous else None
        self.memory_damages = 0
        self.damaged_snapshots: dict[Path, bytes] = {}
        # Whether nodes of the previous release have run since the last audit, beside new ones.
        self.has_old_nodes = False
        # Identities from before the open rotation of the CA.
        self.of_old_ca: list[Path] = []
        # Events neither stop nor remove the node of this name.
        self.spared = ""
        self.running_days = 0
        self.audits = 0
        # Whether an event since the last audit may have stopped nodes.
        self.is_disturbed = False
        # Since then, the voters that events have stopped or hindered, and the lowest number that could fail.
        self.impaired: set[str] = set()
        self.least_tolerance = 0
        # The processes of the voters at that audit.
        self.pids: set[int | None] = set()
        self.lost_a_pair = False
        # The last status that has passed the check.
        self.status: Any = None
        # Until this monotonic time, a passing check need not know of another cluster's writes.
        self.may_overlook_rival_until = 0.0
        self.must_remove_endpoints = False
        self.operator.choices["E0446"] = self.choose_production

    def own_archive(self) -> str:
        return self.bed.archive.replace("?", f"/prod-{self.status['cluster_id']}?")

    def choose_production(self, refusal: Output) -> str:
        if self.bed.former_archive and self.bed.former_archive in refusal.line:
            if f"/{self.bed.folder}" not in refusal.stderr:
                raise Fault(Rule.FAILING_ADVICE, f"it does not name the newer archive: {refusal}")
            return refusal.line.replace(self.bed.former_archive, self.bed.archive)
        if time.monotonic() > self.may_overlook_rival_until:
            raise Fault(Rule.BROKEN_PROMISE, str(refusal))
        if " recover " in refusal.line:
            return f"{refusal.line} --prefer survivor"
        return refusal.line.replace(self.bed.archive, self.own_archive())

    def begin(self) -> None:
        self.bed.apply()
        for client in self.clients.current:
            self.clients.issue(client)
        if self.passwords:
            self.holder.password = self.passwords.enable([client.name for client in self.clients.current])
        if self.ballast:
            self.ballast.load()
        self.audit()

    def impair(self, nodes: list[Node]) -> None:
        """Notes that these nodes are about to stop, or to be unable to work."""
        self.impaired |= {node.name for node in nodes if node.role == "voter"}
        self.note_tolerance()

    def note_tolerance(self) -> None:
        self.least_tolerance = min(self.least_tolerance, self.bed.tolerance())

    def has_open_rotation(self) -> bool:
        return any(problem["code"] == "E0750" for problem in self.status["problems"])

    def victim(self, random: Random) -> Node:
        nodes = [node for node in self.bed.nodes if node.name != self.spared]
        leaders = [node for node in nodes if node.name == self.status["leader"]]
        return random.choice(nodes + leaders)

    def items(self, raftctl: str = "raftctl") -> dict[str, Item]:
        rows = {row["key"]: row for row in self.terminal.scan(raftctl, "data/")}
        if "program" in self.bed.kind:
            rows |= self.terminal.read(f"{raftctl} call --read 0").json()["answer"]
        return {key: Item(row["value"], row["version"]) for key, row in rows.items()}

    def audit(self, is_thorough: bool = False) -> None:
        """Brings the cluster back to a passing check, and tests what that check promises."""
        self.operator.interruption = None
        restarts = self.operator.followed["E0702"]
        self.note_tolerance()
        self.bed.check_memory()
        self.status = self.operator.settle()
        if self.operator.followed["E0702"] > restarts and not self.is_disturbed:
            raise Fault(Rule.CRASH, "a node was down, although nothing had stopped it")
        began = self.calendar.now()
        self.audits += 1
        endpoints = self.bed.endpoints(uses_etcd=True)
        endpoint = endpoints[self.audits % len(endpoints)]
        self.clients.audit_current(endpoint)
        self.clients.audit_withdrawn(endpoint, is_thorough or self.audits % 5 == 0)
        self.await_applications(began)
        self.await_promise(began)
        scanned = self.calendar.now()
        items = self.items()
        self.ledger.judge(items, scanned)
        self.ledger.confirm(items, self.calendar.now())
        if self.ballast:
            self.ballast.audit()
        self.bed.check_memory()
        if "locks" not in self.bed.lacks:
            self.audit_locks()
        self.is_disturbed = False

    def audit_locks(self) -> None:
        pids = {self.bed.pid(node) for node in self.bed.voters()}
        # If no voter may fail, even a planned restart leaves no majority.
        if len(self.impaired) > self.least_tolerance or (not self.least_tolerance and not self.pids <= pids):
            self.holder.excuse()
        # A sick node of the previous release loses the leases of its clients.
        if self.has_old_nodes and self.impaired:
            self.holder.excuse()
        if self.bed.was_silent:
            self.holder.excuse("short")
        self.holder.audit(self.bed.endpoints(uses_etcd=True))
        self.impaired, self.least_tolerance, self.pids = set(), self.bed.tolerance(), pids
        self.bed.was_silent = self.has_old_nodes = False

    def await_writes(self, since: float) -> None:
        for application in self.applications:
            if not any(self.ledger.has_written_since(application.name, since) for _ in attempts(60)):
                raise Fault(Rule.STALLED, f"{application.name}: {application.last_error}")

    def await_applications(self, since: float) -> None:
        for application in self.applications:
            endpoints = self.bed.endpoints(application.uses_etcd)
            if not set(endpoints) & set(application.endpoints):
                application.deploy(endpoints)
        self.await_writes(since)
        for application in self.applications:
            written = self.ledger.newest[application.name].revision
            if not any(application.has_watched(written) for _ in attempts(60)):
                raise Fault(Rule.STALLED, f"the watch of {application.name} does not reach revision {written}")

    def await_promise(self, since: float) -> None:
        """Waits for a passing check whose backup is complete until `since`, and which hides no imminent expiry."""
        for _ in attempts(PATIENCE):
            self.status = self.operator.settle()
            complete_until = (self.status["backup"] or {}).get("complete_until")
            if not complete_until:
                raise Fault(Rule.BROKEN_PROMISE, "the file has a backup, but the status has no time for it")
            self.ledger.promised = parse_time(complete_until)
            days, certificate = self.clients.next_expiry()
            if self.ledger.promised >= since and days > NOTICE_DAYS:
                return
        if days <= NOTICE_DAYS:
            raise Fault(Rule.LOCKED_OUT, f"the check passes, but {certificate} expires in {days:.0f} days")
        raise Fault(Rule.BROKEN_PROMISE, f"the backup stays at {complete_until}")
