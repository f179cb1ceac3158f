"""Local nodes, each with a loopback address of its own. After a disaster, the operator has a new state directory."""

import json
import shlex
from pathlib import Path
from random import Random

from bed import Bed, Node
from person import Operator
from terminal import attempts

UP = "raftctl cluster up -d prod.yaml --yes"


class LocalBed(Bed):
    def __init__(self, operator: Operator) -> None:
        super().__init__(operator)
        self.terminal.environment |= self.terminal.calendar.environment()
        self.home = Path(self.terminal.environment["RAFTCTL_HOME"])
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

    def apply(self) -> None:
        self.write_file([self.describe(node) for node in self.nodes])
        self.operator.insist(UP)

    def kill(self, nodes: list[Node]) -> None:
        self.kill_in([self.directory(node) for node in nodes])

    def kill_in(self, directories: list[Path]) -> None:
        running = {directory.name: pid for directory in directories if (pid := running_pid(directory))}
        if running:
            self.terminal.run(f"kill -KILL {' '.join(map(str, running.values()))}  # {' '.join(running)}")
        if all(any(map(running_pid, directories)) for _ in attempts(30)):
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
        self.home = Path(f"home-{self.disasters}").absolute()
        self.terminal.export("RAFTCTL_HOME", str(self.home))

    def survivor(self, node: Node) -> str:
        return f"./survivor-{self.disasters}-{node.name}"

    def recover(self, survivors: list[Node]) -> str:
        # An interruption is more telling in the step that changes something.
        interruption = self.operator.interruption
        self.operator.interruption = None
        for node in survivors:
            self.operator.insist(f"raftctl recover scan {self.survivor(node)} --out {self.survivor(node)}.json")
        scans = " ".join(f"{self.survivor(node)}.json" for node in survivors)
        lost = ",".join(node.name for node in self.former_nodes if node not in survivors)
        plan = f"plan-{self.disasters}.json"
        table = self.operator.insist(f"raftctl recover plan {scans} --lost {lost} --out {plan}").text
        name = next(row.split()[0] for row in table.splitlines() if "used for the new cluster" in row)
        chosen = self.survivor(next(node for node in survivors if node.name == name))
        self.operator.interruption = interruption
        applied = self.operator.insist(f"raftctl recover apply {plan} --data-dir {chosen} --new-cluster prod --yes")
        self.apply()
        return applied.text

    def restore(self) -> str:
        self.write_file([self.describe(node) for node in self.nodes])
        return self.operator.restore(f"{UP} --restore {shlex.quote(self.archive)}").text

    def bring_back(self) -> str:
        raftctl = f"RAFTCTL_HOME={self.lost_home} raftctl"
        self.terminal.run(f"{raftctl} cluster start {' '.join(node.name for node in self.lost_nodes)}")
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
