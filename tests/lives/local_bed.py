"""Local nodes, each with a loopback address of its own. After a disaster, the operator has a new state directory."""

import contextlib
import glob
import json
import shlex
import sys
from collections.abc import Iterator
from pathlib import Path
from random import Random

import ballast
import kinds
from bed import Bed, Node
from builds import BUILT, PROGRAMS
from disks import Disk
from ledger import Fault, Rule
from person import Operator
from terminal import attempts

sys.path.append(str(Path(__file__).resolve().parents[1] / "beds"))
from memory_limits import Group, documented_mib, parent_of_groups

UP = "raftctl cluster up -d prod.yaml --yes"
SIGN = "while :; do raftctl cert sign --ca ca --wait --yes --timeout 1m; sleep 1; done"
CA_DIRECTORY = {"--ca DIR": "--ca ca", "--ca=DIR": "--ca=ca"}
# The manual's formula does not know the user's program, which shares the limit of its node.
PROGRAM_MIB = 16


def remove_groups(directory: Path) -> None:
    """Removes the control groups of the life in this directory, once its processes have ended."""
    for group in parent_of_groups().glob(f"raftctl-{directory.name}-*"):
        group.rmdir()


class LocalBed(Bed):
    def __init__(self, operator: Operator, kind: list[str]) -> None:
        super().__init__(operator, kind)
        self.terminal.environment |= self.terminal.calendar.environment()
        # Like one machine, all nodes share a disk with the operator's state directory.
        self.disk = Disk(self.terminal, "disk")
        self.home = Path(self.terminal.environment["RAFTCTL_HOME"])
        self.groups: dict[Path, Group] = {}
        self.is_limited = "large" in kind or kinds.LIMITED in kind
        if "large" in kind:
            self.settings["storage"] = {}
        if self.is_limited:
            self.terminal.environment["LD_PRELOAD"] += f" {BUILT / 'join_group.so'}"
            self.terminal.environment["NODE_GROUPS"] = str(Path("groups").absolute())
        if "program" in kind:
            self.settings["program"] = f"/usr/bin/python3 -S {PROGRAMS / 'counts.py'}"
        self.disasters = 0
        self.former_nodes: list[Node] = []
        self.lost_home = self.home
        self.lost_nodes: list[Node] = []

    def host(self, node: Node) -> str:
        return f"127.0.{1 + node.machine // 250}.{node.machine % 250}"

    def directory(self, node: Node) -> Path:
        return self.home / "prod/nodes" / node.name

    def pid(self, node: Node) -> int | None:
        return running_pid(self.directory(node))

    def describe(self, node: Node) -> dict[str, str]:
        host = self.host(node)
        return {"name": node.name, "role": node.role, "listen": f"{host}:7101", "etcd": f"https://{host}:2379"}

    def prepare(self) -> None:
        """Writes the cluster file, and sets the memory limits of new nodes."""
        self.write_file([self.describe(node) for node in self.nodes])
        mib = documented_mib(ballast.KEYS if "large" in self.kind else 0, ballast.KEY_BYTES + ballast.VALUE_BYTES)
        for directory in map(self.directory, self.nodes):
            if self.is_limited and directory not in self.groups:
                name = f"raftctl-{Path.cwd().name}-{len(self.groups)}"
                self.groups[directory] = Group(name, mib + PROGRAM_MIB * ("program" in self.kind))
                link = Path(f"groups{directory}")
                link.parent.mkdir(parents=True, exist_ok=True)
                link.symlink_to(self.groups[directory].path)

    def check_memory(self) -> None:
        for directory, group in self.groups.items():
            if group.kills():
                raise Fault(Rule.KILLED, str(directory))
            pid = running_pid(directory)
            if pid and str(pid) not in (group.path / "cgroup.procs").read_text().split():
                raise RuntimeError(f"{directory} runs without its memory limit")

    def apply(self) -> None:
        is_first = not self.written
        self.prepare()
        self.operator.insist(self.creation() if is_first else UP)
        if is_first:
            self.keep_ca("external-ca" in self.kind)

    def creation(self) -> str:
        return f"{UP} --external-ca" if "external-ca" in self.kind else UP

    def keep_ca(self, is_external: bool) -> None:
        """After the creation of a cluster, the operator takes its CA key, and from then on signs for new nodes."""
        self.has_external_ca = is_external
        self.operator.companions = {"cluster up": SIGN} if is_external else {}
        if is_external:
            self.terminal.prepare(f"rm -rf ca && mv {self.home}/prod/ca ca")
            self.operator.placeholders |= CA_DIRECTORY
        else:
            for placeholder in CA_DIRECTORY:
                self.operator.placeholders.pop(placeholder, None)

    def kill(self, nodes: list[Node]) -> None:
        self.kill_in([self.directory(node) for node in nodes])

    def kill_in(self, directories: list[Path]) -> None:
        running = {directory.name: pid for directory in directories if (pid := running_pid(directory))}
        if running:
            self.terminal.run(f"kill -KILL {' '.join(map(str, running.values()))}  # {' '.join(running)}")
        # A process keeps its locks until its last thread has ended.
        threads = [f"/proc/{pid}/task/*/fd/*" for pid in running.values()]
        if all(any(map(glob.glob, threads)) for _ in attempts(30)):
            raise RuntimeError(f"{running} do not end")

    def cut_off(self, node: Node, random: Random) -> None:
        pid = self.pid(node)
        if not pid:
            return
        # The repair can come after a disaster, when commands go to another cluster.
        raftctl = f"RAFTCTL_HOME={self.home} raftctl"
        begin, end = random.choice(
            [
                (f"raftctl cluster isolate {node.name}", f"{raftctl} cluster heal"),
                (f"raftctl cluster isolate {node.name} --one-way", f"{raftctl} cluster heal"),
                (f"kill -STOP {pid}  # {node.name}", f"kill -CONT {pid}"),
            ]
        )
        self.was_silent |= begin.startswith("kill")
        self.terminal.run(begin)
        self.operator.repairs.append(lambda: self.terminal.run(end))

    def lose_disk(self, node: Node) -> None:
        self.kill([node])
        self.terminal.prepare(f"rm -r {self.directory(node)}")
        self.apply()

    def upgrade(self, raftctl: Path, random: Random) -> None:
        self.terminal.install(raftctl)
        self.operator.insist(f"raftctl cluster restart {random.choice(self.nodes).name}")
        self.operator.repairs.insert(0, self.finish_upgrade)

    def finish_upgrade(self) -> None:
        self.operator.settle()
        self.operator.insist("raftctl cluster restart --rolling")

    def lose(self, survivors: list[Node], random: Random) -> None:
        if self.finish_upgrade in self.operator.repairs:
            # All nodes of the next cluster start with the new binary.
            self.operator.repairs.remove(self.finish_upgrade)
        self.kill(self.nodes)
        self.disasters += 1
        self.former_nodes = self.nodes
        lost = [node for node in self.nodes if node not in survivors]
        # The survivors leave the state directory, because a recovery would otherwise find the lost disks beside them.
        for node in survivors:
            self.terminal.prepare(f"mv {self.directory(node)} {self.survivor(node)}")
        if random.random() < 0.3:
            self.terminal.note("the lost machines are reinstalled, and keep their addresses")
        else:
            self.nodes = survivors + [self.new_node(node.role) for node in lost]
            self.lost_home = self.home
            self.lost_nodes = lost
            self.has_lost_machines = True
        self.keep_ca(False)
        self.home = self.disk.path / f"home-{self.disasters}"
        self.terminal.export("RAFTCTL_HOME", str(self.home))

    def survivor(self, node: Node) -> str:
        return f"./disk/survivor-{self.disasters}-{node.name}"

    def recover(self, survivors: list[Node]) -> str:
        # An interruption is more telling in the step that changes something.
        interruption = self.operator.interruption
        self.operator.interruption = None
        for node in survivors:
            self.operator.insist(f"raftctl recover scan {self.survivor(node)} --out {self.survivor(node)}.json")
        scans = " ".join(f"{self.survivor(node)}.json" for node in survivors)
        lost = ",".join(node.name for node in self.former_nodes if node not in survivors)
        plan = f"plan-{self.disasters}.json"
        name = self.operator.insist(f"raftctl recover plan {scans} --lost {lost} --out {plan}").json()["chosen"]
        chosen = self.survivor(next(node for node in survivors if node.name == name))
        self.operator.interruption = interruption
        self.prepare()
        applied = self.operator.insist(f"raftctl recover apply {plan} --data-dir {chosen} --new-cluster prod --yes")
        self.apply()
        return f"{applied.notes}up to entry {applied.json()['last']}"

    def restore(self, archive: str) -> str:
        self.prepare()
        said = self.operator.restore(f"{self.creation()} --restore {shlex.quote(archive)}").notes
        self.keep_ca("external-ca" in self.kind)
        return said

    def move(self, nodes: list[Node]) -> None:
        self.kill(nodes)
        for node in nodes:
            self.terminal.prepare(f"/usr/sbin/ip route add unreachable {self.host(node)} table local")
            node.machine = self.new_machine()
        self.apply()

    @contextlib.contextmanager
    def empty_laptop(self, home: Path) -> Iterator[str]:
        """The nodes need the old state directory, so the new laptop only gets an identity and a context."""
        raftctl = f"RAFTCTL_HOME={home} raftctl"
        signer = " --ca ca" if self.has_external_ca else ""
        endpoints = " ".join(f"--endpoint {endpoint}" for endpoint in self.endpoints(uses_etcd=False))
        self.operator.insist(
            f"raftctl cert issue --role admin --name {home.name} --out {home}.identity --force{signer}"
        )
        self.operator.insist(f"{raftctl} context add prod {endpoints} --identity {home}.identity")
        self.operator.insist(f"{raftctl} context use prod")
        yield raftctl
        self.operator.insist(f"raftctl cert revoke {home.name}")

    def cut_power(self) -> None:
        self.kill(self.nodes)
        self.disk.cut_power()

    @contextlib.contextmanager
    def own_disk(self, node: Node) -> Iterator[Disk]:
        directory = self.directory(node)
        disk = Disk(self.terminal, "own-disk")

        def restart(move: str) -> None:
            self.operator.insist(f"raftctl cluster stop {node.name}")
            # The copy must survive a later power cut, as the original would.
            self.terminal.prepare(f"{move} && sync -f {directory}")
            self.operator.insist(f"raftctl cluster start {node.name}")

        restart(f"cp -a {directory} own-disk/node && mount --bind own-disk/node {directory}")
        yield disk
        restart(f"umount {directory} && rm -r {directory} && cp -a own-disk/node {directory}")
        disk.remove()

    def strand_write(self, leader: str, write: str) -> None:
        self.terminal.run(f"raftctl cluster isolate {leader} && raftctl {write} --node {leader} --timeout 1s")

    def bring_back(self, only_one: bool) -> str:
        raftctl = f"RAFTCTL_HOME={self.lost_home} raftctl"
        nodes = self.lost_nodes[:1] if only_one else self.lost_nodes
        self.terminal.run(f"{raftctl} cluster start {' '.join(node.name for node in nodes)} --timeout 10s")
        return raftctl

    def switch_off_returned(self) -> None:
        self.kill_in([self.lost_home / "prod/nodes" / node.name for node in self.lost_nodes])


def running_pid(directory: Path) -> int | None:
    try:
        pid = json.loads((directory / "run.json").read_text())["pid"]
        words = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
    except (FileNotFoundError, ProcessLookupError):
        return None
    return pid if str(directory) in words else None
