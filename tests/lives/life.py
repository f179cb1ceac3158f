"""One cluster with its operator, clients and applications, and the audit that follows each event."""

import json
import time
from pathlib import Path
from random import Random
from typing import Any

from applications import Application
from bed import Bed, Node
from clients import NOTICE_DAYS, Clients, Kind
from ledger import Fault, Item, Ledger, Rule
from person import PATIENCE, Operator
from terminal import Output, Terminal, attempts, parse_time

# docs/reference/restores.md states how long a cluster may take to report that another one writes to its store.
RIVAL_SECONDS = 240


class Life:
    def __init__(self, bed: type[Bed], seed: int, raftctl: Path, previous: Path | None) -> None:
        random = Random(seed)
        self.terminal = Terminal(previous or raftctl)
        self.calendar = self.terminal.calendar
        self.operator = Operator(self.terminal)
        self.ledger = Ledger()
        self.bed = bed(self.operator)
        self.applications = [
            Application(self.terminal, self.ledger, "web", "web", uses_etcd=False),
            Application(self.terminal, self.ledger, "jobs", "jobs", uses_etcd=True),
        ]
        self.clients = Clients(self.bed, self.applications, company_days=random.choice([70, 1000, 3650]))
        self.clients.declare("web", Kind.NATIVE)
        self.clients.declare("jobs", Kind.FILES)
        self.clients.declare("billing", Kind.COMPANY)
        for role in ["voter"] * 3 + random.choice([[], [], [], ["learner"]]):
            self.bed.nodes.append(self.bed.new_node(role))
        self.upgrade_to = raftctl if previous else None
        # Identities from before the open rotation of the CA.
        self.of_old_ca: list[Path] = []
        # Events neither stop nor remove the node of this name.
        self.spared = ""
        self.running_days = 0
        self.audits = 0
        # Whether an event since the last audit may have stopped nodes.
        self.is_disturbed = False
        # The last status that has passed the check.
        self.status: Any = None
        # Until this monotonic time, a passing check need not know of another cluster's writes.
        self.may_overlook_rival_until = 0.0
        self.must_remove_endpoints = False
        self.operator.choices["E0446"] = self.choose_production

    def own_archive(self) -> str:
        return self.bed.archive.replace("?", f"/prod-{self.status['cluster_id']}?")

    def choose_production(self, refusal: Output) -> str:
        if time.monotonic() > self.may_overlook_rival_until:
            raise Fault(Rule.BROKEN_PROMISE, str(refusal))
        if " recover " in refusal.line:
            return f"{refusal.line} --prefer survivor"
        return refusal.line.replace(self.bed.archive, self.own_archive())

    def begin(self) -> None:
        self.bed.apply()
        for client in self.clients.current:
            self.clients.issue(client)
        self.audit()

    def has_open_rotation(self) -> bool:
        return any(problem["code"] == "E0750" for problem in self.status["problems"])

    def victim(self, random: Random) -> Node:
        nodes = [node for node in self.bed.nodes if node.name != self.spared]
        leaders = [node for node in nodes if node.name == self.status["leader"]]
        return random.choice(nodes + leaders)

    def items(self, raftctl: str = "raftctl") -> dict[str, Item]:
        for _ in attempts(30):
            output = self.terminal.look(f"{raftctl} scan data/ -o json")
            if output.ok:
                rows = map(json.loads, output.stdout.splitlines())
                return {row["key"]: Item(row["value"], row["version"]) for row in rows}
        raise Fault(Rule.STALLED, str(output))

    def audit(self, is_thorough: bool = False) -> None:
        """Brings the cluster back to a passing check, and tests what that check promises."""
        self.operator.interruption = None
        restarts = self.operator.followed["E0702"]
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
        self.is_disturbed = False

    def await_applications(self, since: float) -> None:
        for application in self.applications:
            endpoints = self.bed.endpoints(application.uses_etcd)
            if not set(endpoints) & set(application.endpoints):
                application.deploy(endpoints)
        for application in self.applications:
            if not any(self.ledger.has_written_since(application.name, since) for _ in attempts(60)):
                raise Fault(Rule.STALLED, f"{application.name}: {application.last_error}")
            written = self.ledger.newest[application.name].revision
            if not any(application.watched_revision >= written for _ in attempts(60)):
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
