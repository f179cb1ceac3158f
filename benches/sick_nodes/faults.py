"""The rows. Each fault lasts for its `with` block, and raises NotMeasured unless it has seen its own effect."""

import contextlib
import os
import re
import shutil
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

from bed import ETCD_PORT, HEALTHY, NODES, SICK, at, attempt, peers_of, require, run, start, wait_until
from servers import Cluster, Connection, Raftctl

SLOW_LINK_BYTES_PER_SECOND = 500_000
RIGHT_VALUE, WRONG_VALUE = b"7310000001", b"7390000001"


@dataclass(frozen=True)
class Row:
    fault: Callable[[Cluster, int], contextlib.AbstractContextManager[None]]
    leader: str = HEALTHY
    prepare: Callable[[], None] = lambda: None
    # Duration of the fault, if the option for it does not apply.
    seconds: int | None = None
    runs_on_etcd: bool = True


@contextlib.contextmanager
def full_load(cluster: Cluster, seconds: int) -> Iterator[None]:
    load = start("load", "built/clients/main load " + ",".join(f"https://{it}:{ETCD_PORT}" for it in NODES.values()))
    yield
    require(load.poll() is None and Connection().versions("load"), "the load has run to the end")
    load.kill()


@contextlib.contextmanager
def partition(cluster: Cluster, nodes: list[str]) -> Iterator[None]:
    # The receivers drop the packets, because a sender would get an error from its own firewall.
    for node in NODES:
        senders = peers_of(node) if node in nodes else [NODES[other] for other in nodes]
        run(at(node, f"iptables -A INPUT -s {','.join(senders)} -j DROP"))
    yield
    for node in nodes:
        require(cluster.metric(node, cluster.has_leader_metric) == 0, f"{node} has no leader")
    for node in NODES:
        run(at(node, "iptables -F INPUT"))


def cut_off(cluster: Cluster, seconds: int) -> contextlib.AbstractContextManager[None]:
    return partition(cluster, [SICK])


def no_leader(cluster: Cluster, seconds: int) -> contextlib.AbstractContextManager[None]:
    return partition(cluster, list(NODES))


@contextlib.contextmanager
def throttled() -> Iterator[None]:
    """Limits what the sick node receives from its peers."""
    run(f"tc qdisc add dev {SICK} root handle 1: htb")
    run(f"tc class add dev {SICK} parent 1: classid 1:2 htb rate {SLOW_LINK_BYTES_PER_SECOND}bps")
    run(f"tc qdisc add dev {SICK} parent 1:2 bfifo limit 100000")
    for peer in peers_of(SICK):
        run(f"tc filter add dev {SICK} parent 1: protocol ip u32 match ip src {peer} flowid 1:2")
    yield
    run(f"tc qdisc del dev {SICK} root")


def write_backlog(seconds: int) -> None:
    """Writes as much as the slow link carries in this time."""
    writers = 5

    def write(writer: int) -> None:
        connection = Connection()
        for number in range(seconds):
            connection.put(f"backlog/{writer}/{number}", os.urandom(SLOW_LINK_BYTES_PER_SECOND // writers))

    # On a busy machine, a single writer is hardly faster than the link.
    with ThreadPoolExecutor(writers) as pool:
        list(pool.map(write, range(writers)))


@contextlib.contextmanager
def slow_link(cluster: Cluster, seconds: int) -> Iterator[None]:
    with throttled():
        write_backlog(seconds + 4)
        written = cluster.metric(HEALTHY, cluster.applied_metric)
        yield
        applied = cluster.metric(SICK, cluster.applied_metric)
        require(applied and written and applied < written, f"{SICK} still lacks a part of the backlog")


@contextlib.contextmanager
def restart(cluster: Cluster, seconds: int) -> Iterator[None]:
    require(cluster.processes[SICK].poll() is None, f"{SICK} runs before it is killed")
    cluster.processes[SICK].kill()
    cluster.processes[SICK].wait()
    write_backlog(10)
    written = cluster.metric(HEALTHY, cluster.applied_metric)
    with throttled():
        cluster.start(SICK)
        wait_until(f"{SICK} runs again", lambda: cluster.metric(SICK, cluster.applied_metric))
        applied = cluster.metric(SICK, cluster.applied_metric)
        require(applied and written and applied < written, f"{SICK} has to catch up")
        yield


def write_value_to_damage() -> None:
    Connection().put("account", RIGHT_VALUE)
    write_backlog(10)


@contextlib.contextmanager
def repair(cluster: Cluster, seconds: int) -> Iterator[None]:
    """Damages memory and log, so that the node needs the state of its peers. The slow link stands for a large state."""
    with min(Path(SICK, "node/data/log").glob("*.seg")).open("r+b", 0) as segment:
        require(damage(segment, 0, 1 << 20), "the value is in the log")
    process = Path(f"/proc/{cluster.processes[SICK].pid}")
    heaps = re.findall(r"(?m)^(\w+)-(\w+) rw-p [^/\n]*$", (process / "maps").read_text())
    with (process / "mem").open("r+b", 0) as memory:
        require(sum(damage(memory, int(first, 16), int(end, 16)) for first, end in heaps), "the value is in memory")
    with throttled():
        # A snapshot finds the damage before the next regular check.
        attempt(f"./server snapshot save damaged.snap --node {SICK} --timeout 1s")
        wait_until(f"{SICK} finds the damage", lambda: cluster.metric(SICK, "raftctl_problem", "E0761"))
        yield
    wait_until(f"{SICK} has repaired itself", lambda: cluster.metric(SICK, "raftctl_state_repairs"))


def damage(file: BinaryIO, first: int, end: int) -> int:
    try:
        places = [found.start() for found in re.finditer(RIGHT_VALUE, os.pread(file.fileno(), end - first, first))]
        for place in places:
            os.pwrite(file.fileno(), WRONG_VALUE, first + place)
    except OSError:
        return 0  # The process has unmapped the range.
    return len(places)


@contextlib.contextmanager
def full_disk(cluster: Cluster, seconds: int) -> Iterator[None]:
    before, left = shutil.disk_usage(SICK), 16 << 20
    run(f"mount -o remount,size={before.used + left} {SICK}")
    require(shutil.disk_usage(SICK).free < 2 * left, "the disk is full")
    yield
    if isinstance(cluster, Raftctl):
        require("E0713" in attempt("./server status -o json").stdout, "the cluster reports the full disk")
    run(f"mount -o remount,size={before.total} {SICK}")


@contextlib.contextmanager
def frozen_disk(cluster: Cluster, seconds: int) -> Iterator[None]:
    require(Path(SICK).is_mount(), "the node has its own file system")
    run(f"fsfreeze --freeze {SICK}")
    try:
        probe = start("probe", f"touch {SICK}/probe")
        yield
        states = run(f"ps -L -o state= -p {cluster.processes[SICK].pid}")
        require(probe.poll() is None and "D" in states, f"{SICK} waits for its disk")
    finally:
        run(f"fsfreeze --unfreeze {SICK}")


ROWS = {
    "control": Row(full_load),
    "follower-cut-off": Row(cut_off),
    "follower-slow-link": Row(slow_link),
    "follower-restarted": Row(restart),
    "follower-repairing": Row(repair, prepare=write_value_to_damage, runs_on_etcd=False),
    "follower-full-disk": Row(full_disk),
    "follower-frozen-disk": Row(frozen_disk),
    "leader-cut-off": Row(cut_off, leader=SICK),
    "leader-frozen-disk": Row(frozen_disk, leader=SICK),
    "no-leader": Row(no_leader, seconds=10),
}
