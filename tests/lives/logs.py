"""Compares what the offline commands say about the logs with the ledger."""

import json
from typing import Any

from ledger import Fault, Item, Rule, value_of
from life import Life


def audit_logs(life: Life) -> None:
    """Ends a life with a crash."""
    doomed = "data/doomed"
    if len(life.bed.voters()) >= 3:
        # The leader may be the last of the endpoints that an application has started with.
        for application in life.applications:
            application.deploy(life.bed.endpoints(application.uses_etcd))
        life.await_writes(life.calendar.now())
        # This write stays in the log of a leader that is cut off, and the others replace its index.
        life.ledger.send("doomed", doomed, life.calendar.now())
        life.bed.strand_write(life.status["leader"], f"put {doomed} {value_of(doomed)}")
        life.await_writes(life.calendar.now())
    life.bed.kill(life.bed.nodes)
    verified, items = audit_newest_log(life)
    for log in verified:
        entries = read(life, f"show {log['path']} --prefix data/")
        if wrong := life.ledger.contradiction([claim for entry in entries for claim in claims(entry)], set(items)):
            raise Fault(Rule.WRONG_LOG, f"`log show {log['path']}` {wrong}")
        listed = {entry["index"] for entry in entries}
        # The revisions of the native protocol are indexes.
        written = life.ledger.revisions("web")
        last = min(log["last"], log["commit"])
        if missing := sorted(index for index in written - listed if log["first"] <= index <= last):
            raise Fault(Rule.WRONG_LOG, f"`log show {log['path']}` omits the acknowledged entries {missing}")


def audit_newest_log(life: Life) -> tuple[list[Any], dict[str, Item]]:
    """All nodes have just ended, so the newest log must have every write. Returns all logs, and the state of that one."""
    ended = life.calendar.now()
    remove_damaged_snapshots(life)
    verified = read(life, f"verify {' '.join(str(life.bed.directory(node)) for node in life.bed.nodes)}")[0]["logs"]
    newest = max(verified, key=lambda log: (log["last_term"], log["last"]))
    state = read(life, f"state {newest['path']} --prefix data/ --at {newest['last']}")[0]
    items = {item["key"]: Item(item["value"], item["version"]) for item in state["items"]}
    # The program's state is no part of the keys.
    life.ledger.judge(items, ended, without="calls")
    return verified, items


def remove_damaged_snapshots(life: Life) -> None:
    """A node keeps a damaged snapshot that a newer one has replaced, until it is old. `log verify` must find it."""
    for damaged, content in sorted(life.damaged_snapshots.items()):
        file = damaged if damaged.exists() else damaged.parents[1] / "kept" / damaged.name
        if file.exists() and file.read_bytes() == content:
            output = life.terminal.look(f"raftctl log verify {file.parents[2]}")
            if output.ok:
                raise Fault(Rule.WRONG_LOG, f"{file} is damaged, but: {output}")
            file.unlink()


def read(life: Life, command: str) -> list[Any]:
    output = life.terminal.look(f"raftctl log {command}")
    if not output.ok:
        raise Fault(Rule.WRONG_LOG, str(output))
    is_stream = command.startswith("show ")
    return [json.loads(line) for line in output.stdout.splitlines()] if is_stream else [output.json()]


def claims(entry: Any) -> list[tuple[str, bool]]:
    """The keys that an entry puts, each with whether the listing says that it took effect."""
    # A listing that has no field for doubts presents every entry as committed.
    is_committed = entry.get("committed", True)
    changes = entry.get("keys") or [entry["command"] or {}]
    # A client repeats a write that gets no answer, so a lost or skipped entry says nothing about its key.
    if not is_committed or entry["outcome"] in [None, "no_effect"]:
        return []
    return [(change["key"], entry["outcome"] == "accepted") for change in changes if change.get("op") == "put"]
