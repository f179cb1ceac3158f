"""Local nodes, each in a control group with the memory that the manual asks for."""

import base64
import json
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/beds"))
from memory_limits import Group, documented_mib
from process_memory import overwrite

KEY_BYTES = 11
LARGE_VALUE_BYTES = 1_400_000
LARGE_KEYS = 2


class Failed(Exception):
    """A promise is broken, or the load could not do its work."""


def require(holds: object, fact: str) -> None:
    if not holds:
        raise Failed(f"expected that {fact}")


def wait_until(fact: str, seconds: float, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        require(time.monotonic() < deadline, f"{fact} within {seconds} s")
        time.sleep(0.2)


class Nodes:
    def __init__(self, binary: Path, folder: Path, nodes: int, limit_mib: int | None) -> None:
        self.binary = binary
        self.folder = folder
        self.names = [f"n{number}" for number in range(1, nodes + 1)]
        self.limit_mib = limit_mib
        self.groups: dict[str, Group] = {}
        self.ports: dict[str, int] = {}
        os.environ["RAFTCTL_HOME"] = str(folder / "home")

    def attempt(self, *arguments: object, seconds: float = 600) -> subprocess.CompletedProcess[str]:
        line = [str(one) for one in [self.binary, *arguments]]
        return subprocess.run(line, capture_output=True, text=True, check=False, timeout=seconds, cwd=self.folder)

    def run(self, *arguments: object) -> str:
        ended = self.attempt(*arguments)
        require(ended.returncode == 0, f"`raftctl {' '.join(map(str, arguments))}` succeeds: {ended.stderr}")
        return ended.stdout

    def status(self) -> Any:
        return json.loads(self.attempt("status", "-o", "json").stdout)

    def member(self, name: str) -> Any:
        return next(member for member in self.status()["members"] if member["name"] == name)

    def start_all(self, *settings: str) -> None:
        lines = ["cluster: small", f"nodes: {len(self.names)}", "etcd: 127.0.0.1:0", *settings]
        (self.folder / "small.yaml").write_text("\n".join(lines))
        self.run("cluster", "up", "--detach", "small.yaml")
        # A node looks for its control group only when it starts.
        self.run("cluster", "stop", *self.names)
        for name in self.names:
            self.groups[name] = Group(f"raftctl-{self.folder.name}-{name}", self.limit_mib)
            self.start(name)
        self.wait_until_healthy()
        self.ports = {member["name"]: int(member["etcd"].rsplit(":", 1)[1]) for member in self.status()["members"]}

    def write_file(self, file: str, keys: Iterable[str], value_bytes: int, seed: int) -> None:
        """Writes these keys with random values, for `submit -f`."""
        rng = random.Random(seed)
        with (self.folder / file).open("w") as lines:
            for key in keys:
                value = base64.b64encode(rng.randbytes(value_bytes * 3 // 4)).decode()
                print(f'{{"key":"{key}","value":"{value}"}}', file=lines)

    def start(self, name: str) -> None:
        """The node inherits the control group. Unlike one that is started by hand, it accepts `cluster fault`."""
        line = self.groups[name].command(self.binary, "cluster", "start", name, "--timeout", "300s")
        ended = subprocess.run(line, capture_output=True, text=True, check=False)
        require(ended.returncode == 0, f"{name} starts: {ended.stderr}")

    def wait_until_healthy(self) -> None:
        self.run("status", "--wait", "healthy", "--timeout", "300s")

    def require_alive(self) -> None:
        for name, group in self.groups.items():
            require(group.kills() == 0, f"the kernel does not kill {name}")
            require(group.pids(), f"{name} runs")

    def damage(self, name: str, value: bytes) -> None:
        """Changes the first byte of this value in the memory of a node."""
        [pid] = self.groups[name].pids()
        require(overwrite(pid, value, b"!"), f"the value is in the memory of {name}")

    def remove(self) -> None:
        for pid in [pid for group in self.groups.values() for pid in group.pids()]:
            os.kill(pid, signal.SIGKILL)
        for group in self.groups.values():
            wait_until("the nodes end", 60, group.try_remove)


class Cluster(Nodes):
    """Nodes with data, and with exactly the memory for it."""

    def __init__(self, binary: Path, folder: Path, nodes: int, megabytes: int, value_bytes: int) -> None:
        all_keys = megabytes * 10**6 // value_bytes
        super().__init__(binary, folder, nodes, documented_mib(all_keys, KEY_BYTES + value_bytes))
        self.value_bytes = value_bytes
        # Two bursts write large values.
        self.keys = all_keys - 2 * LARGE_KEYS * LARGE_VALUE_BYTES // (value_bytes + 90)

    def create(self, seed: int) -> None:
        # With few retained entries, a follower that was away needs a snapshot.
        self.start_all("raft: {election_timeout: 3s}", "storage: {retain_entries: 100, keep_logs: 0B}")
        self.write_file("keys.jsonl", (f"data/{number:06}" for number in range(self.keys)), self.value_bytes, seed)
        self.run("submit", "-f", "keys.jsonl")
