"""Events that nobody plans: crashes, outages, damage and disasters."""

import base64
import json
import re
import shlex
import sys
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from random import Random

from advice import complaint_in
from bed import Node
from disks import Disk
from kinds import NO_SYNCS
from ledger import Fault, Rule, value_of
from life import RIVAL_SECONDS, Life
from logs import audit_newest_log
from person import CHECK, PATIENCE
from terminal import attempts, parse_time

sys.path.append(str(Path(__file__).resolve().parents[1] / "beds"))
from process_memory import overwrite

SICK_SECONDS = 14


def let_applications_try(life: Life, random: Random) -> None:
    """Lets an outage last for some writes, or for some seconds if none gets through."""
    application = life.applications[0]
    goal = application.count + random.choice([1, 3, 8])
    any(application.count > goal for _ in attempts(5))


def kill(life: Life, random: Random) -> None:
    everyone = [node for node in life.bed.nodes if node.name != life.spared]
    victims = everyone if random.random() < 0.2 else [life.victim(random)]
    life.impair(victims)
    life.bed.kill(victims)
    let_applications_try(life, random)


def partition(life: Life, random: Random) -> None:
    node = life.victim(random)
    life.impair([node])
    life.bed.cut_off(node, random)
    let_applications_try(life, random)


def store_outage(life: Life, random: Random) -> None:
    def switch(is_down: bool) -> None:
        life.terminal.note("the store fails" if is_down else "the store works again")
        life.bed.store.is_down = is_down

    switch(True)
    life.note_tolerance()
    life.operator.repairs.append(lambda: switch(False))
    let_applications_try(life, random)


def power_cut(life: Life, random: Random) -> None:
    if NO_SYNCS in life.bed.kind:
        # The control is to lose its last writes, and not its whole cluster.
        life.terminal.prepare("sync -f disk")
        life.await_writes(life.calendar.now())
    life.impair(life.bed.nodes)
    life.bed.cut_power()
    # The backup may have what the disks have lost, so only their logs can show a loss.
    audit_newest_log(life)


def new_addresses(life: Life, random: Random) -> None:
    nodes = life.bed.nodes if random.random() < 0.5 else [life.victim(random)]
    life.impair(nodes)
    life.bed.move(nodes)


def full_disk(life: Life, random: Random) -> None:
    mib_left = random.choice([0, 16, 200])
    sick_disk(life, random, lambda disk: disk.fill(mib_left), Disk.free)


def frozen_disk(life: Life, random: Random) -> None:
    sick_disk(life, random, Disk.freeze, Disk.thaw)


def sick_disk(life: Life, random: Random, begin: Callable[[Disk], None], end: Callable[[Disk], None]) -> None:
    life.operator.settle()
    node = life.victim(random)
    with life.bed.own_disk(node) as disk:
        life.operator.settle()
        if node.role == "voter" and random.random() < 0.5:
            life.operator.insist(f"raftctl leader transfer --to {node.name}")
        # The restart has sent all streams to the other nodes, so new clients must bring some back.
        life.holder.stop()
        life.audit()
        life.is_disturbed = True
        life.impair([node])
        begin(disk)
        try:
            # The fault must outlast a short lease.
            time.sleep(SICK_SECONDS)
            if len(life.impaired) <= life.bed.tolerance():
                life.await_writes(life.calendar.now())
        finally:
            # A process cannot end while it waits for a frozen disk.
            end(disk)
        life.audit()


def disk_victim(life: Life, random: Random) -> Node:
    # The node of a pair that runs alone has the only copy of its writes.
    if life.bed.is_pair():
        life.audit()
    node = life.victim(random)
    life.impair([node])
    return node


def lose_disk(life: Life, random: Random) -> None:
    life.bed.lose_disk(disk_victim(life, random))


def damage_file(life: Life, random: Random) -> None:
    node = disk_victim(life, random)
    life.is_disturbed = True
    data = life.bed.directory(node) / "data"
    life.bed.kill([node])
    files = sorted(data.glob(random.choice(["hard_state", "starts", "log/*.seg", "snapshots/*.snap"])))
    file = random.choice(files or [data / "hard_state"])
    content = bytearray(file.read_bytes())
    # The end of a segment is unused space.
    offset = int(random.random() * len(content.rstrip(b"\0")))
    if random.random() < 0.7:
        life.terminal.note(f"a bit of {file} flips at byte {offset}")
        content[offset] ^= 1
    else:
        life.terminal.note(f"{file} is overwritten with random bytes")
        content = bytearray(random.randbytes(len(content)))
    file.write_bytes(content)
    # A later power cut would otherwise leave an empty file.
    life.terminal.prepare(f"sync {file}")
    if file.suffix == ".snap":
        life.damaged_snapshots[file] = bytes(content)


def damage_memory(life: Life, random: Random) -> None:
    life.memory_damages += 1
    life.operator.settle()
    node = life.victim(random)
    life.impair([node])
    key = min(key for key in life.items() if not key.startswith("data/calls/"))
    right = value_of(key)
    pid = life.bed.pid(node)
    assert pid
    life.terminal.note(f"the value of {key} changes in the memory of {node.name}")
    if not overwrite(pid, right.encode(), b"x"):
        raise RuntimeError(f"the value is not in the memory of {node.name}")
    for _ in attempts(PATIENCE):
        life.operator.settle()
        answer = life.clients.read_over_etcd(Path("clients/jobs"), f"{life.bed.host(node)}:2379", key, "--insecure")
        if base64.b64encode(right.encode()).decode() in answer.stdout:
            return
    raise Fault(Rule.UNNOTICED_DAMAGE, f"{node.name} serves a wrong value of {key}")


def lose_majority(life: Life, random: Random) -> None:
    survivors = [life.victim(random)]
    if len(life.bed.voters()) > 3:
        survivors = random.sample(life.bed.nodes, 2)
    disaster(life, survivors, random)


def lose_all(life: Life, random: Random) -> None:
    disaster(life, [], random)


def disaster(life: Life, survivors: list[Node], random: Random) -> None:
    # A check may also pass in the middle of an outage.
    check = life.terminal.look(f"{CHECK} --timeout 2s")
    if check.ok and (time_of_backup := check.json()["backup"]["complete_until"]):
        life.ledger.promised = parse_time(time_of_backup)
    # A successor needs the disk of a voter, or the archive.
    may_be_copy = life.bed.store.is_down and survivors and all(node.role == "learner" for node in survivors)
    # A recovery and a restore cannot keep the clients of a CA whose key is elsewhere.
    may_be_copy = may_be_copy or life.bed.has_external_ca or (not survivors and "external-ca" in life.bed.kind)
    # The runbook may still name the store from before a move.
    is_outdated = life.bed.former_archive and random.random() < 0.6
    was_pair = life.bed.is_pair() and not life.bed.store.is_down
    if "witness" in life.bed.settings:
        life.bed.new_witness()
    life.impair(life.bed.nodes)
    nodes = [replace(node) for node in life.bed.nodes]
    life.bed.lose(survivors, random)
    if life.bed.nodes != nodes:
        # A restore without the CA key makes a copy, and warns that it leaves the old witness open.
        life.lost_a_pair = was_pair and (bool(survivors) or "external-ca" not in life.bed.kind)
    lost_at = life.calendar.now()
    # Without the store, a recovery has only the survivors, and says so.
    promised = 0.0 if survivors and life.bed.store.is_down else life.ledger.promised
    typed = len(life.terminal.story)
    archive = life.bed.former_archive if is_outdated else life.bed.archive
    said = life.bed.recover(survivors) if survivors else life.bed.restore(archive)
    life.bed.former_archive = ""
    if any("--prefer survivor" in line for line in life.terminal.story[typed:]):
        promised = 0.0
    kept_until = max(promised, complete_until(life, said))
    if not kept_until:
        raise Fault(Rule.LOST_WRITE, f"the command does not say which writes it has kept:\n{said}")
    life.ledger.give_up(kept_until, lost_at)
    life.must_remove_endpoints |= "remove the lost machines from the endpoints" in life.operator.has_read
    if warning := re.search(r".*\bis a copy\b.*", life.operator.has_read):
        if not may_be_copy:
            raise Fault(Rule.BROKEN_PROMISE, warning[0])
        life.clients.warned |= {client.name for client in life.clients.current}


def complete_until(life: Life, said: str) -> float:
    """Until when a new cluster has all writes, by the words of the command that has made it."""
    # Warnings are about what it lacks.
    said = re.sub(r"warning: .*", "", said)
    times = [parse_time(text) for text in re.findall(r"state is complete until (\S+Z)", said)]
    times += [life.ledger.time_of("web", int(entry)) for entry in re.findall(r"(?:as of|up to) entry (\d+)", said)]
    return max(times, default=0.0)


def restore_elsewhere(life: Life, name: str, source: str, random: Random) -> tuple[str, str]:
    """The words for raftctl on a colleague's machine, and the command that restores the source there."""
    home = Path(f"colleague-{random.randrange(10**6)}").absolute()
    file = home.with_suffix(".yaml")
    kept = {key: value for key, value in life.bed.settings.items() if key in ["backup", "program"]}
    description = json.dumps({"cluster": name, "nodes": 1} | kept)
    life.terminal.note(f"{file.name} has {description}")
    file.write_text(description)
    raftctl = f"RAFTCTL_HOME={home} raftctl"

    return raftctl, f"{raftctl} cluster up -d {file.name} --yes --restore {shlex.quote(source)}"


def trial_restore(life: Life, random: Random) -> None:
    # A cluster with another name needs the address of the folder.
    name, source, option = random.choice(
        [("prod", life.bed.archive, " --copy"), ("trial", life.own_archive(), ""), ("trial", "saved.snap", "")]
    )
    if source == "saved.snap":
        life.operator.insist(f"raftctl snapshot save {source} --force")
    raftctl, restore = restore_elsewhere(life, name, source, random)
    said = life.operator.restore(restore + option).notes
    life.ledger.judge(life.items(raftctl), max(life.ledger.promised, complete_until(life, said)))
    life.operator.insist(f"{raftctl} put data/of-a-trial wrong")
    life.operator.insist(f"{raftctl} cluster down{random.choice(['', ' --purge --yes'])}")


def mistaken_restore(life: Life, random: Random) -> None:
    """A colleague believes that production is lost. If it is down just then, the restore may succeed."""
    raftctl, restore = restore_elsewhere(life, "prod", life.bed.archive, random)
    output = life.terminal.run(restore)
    # Without the CA key, the restore makes a copy. Beside a running cluster, that is only a test restore.
    warnings = [warning["kind"] for warning in output.json()["warnings"]] if output.ok else []
    is_test = life.bed.has_external_ca and "old-cluster-runs" in warnings
    if not life.is_disturbed and not is_test and complaint_in(output.stderr).code not in ["E0446", "E0448"]:
        raise Fault(Rule.TWO_PRODUCTIONS, f"production is healthy, but {output}")
    if not output.ok:
        return
    life.operator.insist(f"{raftctl} put stray write")
    life.operator.repair()
    if not is_test:
        life.terminal.run("raftctl cluster start")
        await_one_production(life, raftctl)
    life.operator.insist(f"{raftctl} cluster down{random.choice(['', ' --purge --yes'])}")


def machines_return(life: Life, random: Random) -> None:
    # This advice is followed late, so that applications first have to reconnect by themselves.
    endpoints = life.bed.endpoints(uses_etcd=True)
    for application in life.applications:
        if life.must_remove_endpoints and application.uses_etcd and set(application.endpoints) - set(endpoints):
            application.deploy(endpoints)
    is_alone = life.lost_a_pair and random.random() < 0.6
    raftctl = life.bed.bring_back(is_alone)
    if is_alone:
        # The new cluster must have fenced the witness.
        if (output := life.terminal.run(f"{raftctl} put stray write --timeout 10s")).ok:
            raise Fault(Rule.TWO_PRODUCTIONS, f"one machine of the old pair acknowledges a write: {output}")
    elif random.random() < 0.6:
        life.terminal.run(f"{raftctl} put stray write --timeout 5s")
    await_one_production(life, raftctl)
    life.bed.switch_off_returned()


def await_one_production(life: Life, other: str) -> None:
    passed_at = 0.0
    for elapsed in attempts(RIVAL_SECONDS):
        checks = [life.terminal.look(f"{raftctl} status --check --timeout 3s") for raftctl in [other, "raftctl"]]
        if checks[0].ok:
            passed_at = elapsed
        # Nodes that have just started fail the check for a moment anyway.
        is_reported = any(not check.ok and re.search("E0758|E0769|E0615", check.text) for check in checks)
        if is_reported or elapsed > passed_at + 10:
            life.may_overlook_rival_until = time.monotonic() + RIVAL_SECONDS
            return
    raise Fault(Rule.TWO_PRODUCTIONS, f"`{other} status --check` has passed for {RIVAL_SECONDS} seconds")
