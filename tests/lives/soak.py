"""A long life under load, in which one node never restarts. It records what that node and the store use."""

import csv
import statistics
import threading
import time
from pathlib import Path
from random import Random

import events
from applications import Application
from bed import Node
from ledger import Fault
from life import Life

EVENTS = [
    *["scale", "replace-node", "add-client", "restrict-client", "revoke", "rotate-ca", "finish-rotation", "months"],
    *["kill", "partition", "store-outage", "damage-file", "trial-restore"],
]
SAMPLE_SECONDS = 15
EVENT_SECONDS = 40
KEPT_KEYS = 200
# A port serves its first eight connections without the connection threads.
APPLICATIONS_PER_PROTOCOL = 11


def soak(life: Life, seed: int, minutes: float) -> list[str]:
    """Writes samples.csv, and returns the faults. It goes on after one, because the samples still tell something."""
    random = Random(seed)
    node = life.bed.nodes[0]
    prepare(life, node)
    end = time.monotonic() + minutes * 60
    sampler = threading.Thread(target=record, args=(life, node, end), daemon=True)
    sampler.start()
    faults = []
    while sampler.is_alive():
        began = time.monotonic()
        names = [name for name in events.possible(life) if name in EVENTS]
        try:
            events.happen(life, events.draw(random, names, "", set(), set()))
            life.audit()
            delete_old_keys(life)
            # A leader has the most to keep.
            life.operator.insist(f"raftctl leader transfer --to {node.name}")
        except Fault as fault:
            life.terminal.log(f"FAULT {fault}")
            faults.append(str(fault))
        sampler.join(max(0, began + EVENT_SECONDS - time.monotonic()))
    if time.monotonic() < end:
        faults.append(f"{node.name} has ended")
    return faults


def prepare(life: Life, node: Node) -> None:
    life.spared = node.name
    life.terminal.export("RAFTCTL_CONNECTION_THREADS", "3")
    # With these bounds, everything that is meant to fill up does so within minutes.
    life.bed.settings["storage"] = {"segment_size": "132KiB", "snapshot_every": 2000, "retain_entries": 200}
    life.bed.settings["storage"]["keep_logs"] = "2MiB"
    life.bed.settings["limits"]["history_changes"] = 2000
    life.bed.settings["backup"] |= {"keep": "2m", "verify_every": "1m"}
    for first in list(life.applications):
        for number in range(1, APPLICATIONS_PER_PROTOCOL):
            name = f"{first.name}{number}"
            life.applications.append(Application(life.terminal, life.ledger, name, first.client, first.uses_etcd))
    life.begin()


def delete_old_keys(life: Life) -> None:
    for application in life.applications:
        first = application.key(0)
        end = application.key(max(1, application.count - KEPT_KEYS))
        life.ledger.forget(first, end)
        life.operator.insist(f"""echo '{{"op": "delete", "from": "{first}", "to": "{end}"}}' | raftctl pipe""")


def record(life: Life, node: Node, end: float) -> None:
    pid = life.bed.pid(node)
    with open("samples.csv", "w", buffering=1) as file:
        writer = csv.writer(file)
        while time.monotonic() < end:
            time.sleep(SAMPLE_SECONDS)
            if life.bed.pid(node) != pid:
                return
            row = sample(life, Path(f"/proc/{pid}"), life.bed.directory(node))
            if not file.tell():
                writer.writerow(row)
            writer.writerow(row.values())


def sample(life: Life, process: Path, directory: Path) -> dict[str, float]:
    def kib(path: str) -> int:
        return int(life.terminal.look(f"du -sck --apparent-size {directory}/{path}").stdout.split()[-2])

    status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
    objects = life.bed.store.objects.copy()
    archived = [stored for key, stored in objects.items() if life.status["cluster_id"] in key]
    latencies: list[float] = []
    for application in life.applications:
        latencies += application.latencies
        application.latencies = []
    percentiles = statistics.quantiles(
        latencies if len(latencies) > 1 else [SAMPLE_SECONDS] * 2, n=100, method="inclusive"
    )
    return {
        "minute": round((time.monotonic() - life.terminal.began) / 60, 2),
        "writes": len(latencies),
        "memory_kib": int(status["RssAnon"].split()[0]),
        "threads": int(status["Threads"]),
        "descriptors": len(list((process / "fd").iterdir())),
        "data_kib": kib("data --exclude reserve"),
        "identity_kib": kib("identity"),
        "logs_kib": kib(". --exclude data --exclude identity"),
        "archive_kib": sum(len(stored.data) for stored in archived) // 1024,
        "archive_objects": len(archived),
        "p50_ms": round(percentiles[49] * 1000, 2),
        "p99_ms": round(percentiles[98] * 1000, 2),
    }
