"""A folder with its own servers and seeded data, and the meter for all processes that it starts."""

import base64
import contextlib
import ctypes
import functools
import os
import random
import resource
import shutil
import signal
import socket
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1]))
from small_nodes.bed import Failed, require, wait_until

__all__ = ["Failed", "require", "wait_until"]

HERE = Path(__file__).resolve().parent
PR_SET_CHILD_SUBREAPER = 36
TICKS = os.sysconf("SC_CLK_TCK")
STEP_SECONDS_MAX = 180

# A line for bash, which knows the functions of helpers.sh, or a function.
Step = str | Callable[["Bed"], object]


@dataclass(frozen=True)
class Cost:
    node_cpu_s: float
    command_cpu_s: float
    wall_s: float
    # The peak of the largest process of each kind.
    node_mib: float
    command_mib: float

    @property
    def cpu_s(self) -> float:
        return self.node_cpu_s + self.command_cpu_s


class Bed:
    def __init__(self, binary: Path, folder: Path, is_etcd: bool, size: int, seed: int) -> None:
        # Detached nodes then stay descendants of this process, so that it can measure and end them.
        require(ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0, "this process can adopt orphans")
        self.folder, self.is_etcd, self.size, self.seed = folder, is_etcd, size, seed
        # The number of items that the current job handles.
        self.items = size
        # The etcd port of the first node.
        self.port = 0
        # Steps that undo something, when the bed is closed and before the next measurement.
        self.cleanup, self.job_cleanup = contextlib.ExitStack(), contextlib.ExitStack()
        # Values that one step leaves for another.
        self.notes: dict[str, Any] = {}
        self.command_cpu_s = self.command_mib = 0.0
        (folder / "bin").mkdir()
        (folder / "bin/raftctl").symlink_to(binary)
        # Nothing is inherited that could select a cluster of the user.
        self.variables = {
            "PATH": f"{folder}/bin:/usr/bin:/usr/sbin",
            "BASH_ENV": f"{HERE}/helpers.sh",
            "HOME": str(folder),
            "TMPDIR": str(folder),
            "RAFTCTL_HOME": f"{folder}/home",
            "RAFTCTL_TIMEOUT": "60s",
            "ETCDCTL_COMMAND_TIMEOUT": "60s",
            "ROOT": str(HERE.parents[1]),
            "NODE": f"{folder}/home/demo/nodes/n1",
            "SEED": str(seed),
            "N": str(size),
        }

    def pairs(self) -> list[tuple[str, str]]:
        return seeded_pairs(self.seed, self.size)

    def sample(self) -> list[tuple[str, str]]:
        """One of the pairs for each item of the job."""
        return random.Random(self.seed).choices(self.pairs(), k=self.items)

    def do(self, step: Step, output: str = "said") -> None:
        """Runs a step within a time limit, which also holds for the steps that it runs itself."""
        with time_limit(STEP_SECONDS_MAX):
            self.run(step, output)

    def run(self, step: Step, output: str = "said") -> None:
        if isinstance(step, str):
            self.shell(step, output)
        else:
            step(self)

    def shell(self, line: str, output: str = "said") -> Path:
        """Runs a line, and returns the file with its output."""
        folder = self.folder
        files = [(0, Path(os.devnull)), (1, folder / output), (2, folder / "errors")]
        actions = [(os.POSIX_SPAWN_OPEN, fd, path, os.O_RDWR | os.O_CREAT | os.O_TRUNC, 0o600) for fd, path in files]
        # A direct child would inherit the peak memory of this process, so GNU time stands between them.
        words = ["time", "-qf", "%M", "-o", f"{folder}/peak", "bash", "-euo", "pipefail", "-c", f"cd ~; {line}"]
        variables = self.variables | {"ITEMS": str(self.items)}
        child = os.posix_spawn("/usr/bin/time", words, variables, file_actions=actions, setsigdef=[signal.SIGPIPE])
        ended = 0
        # Commands wait for stopped nodes to vanish, so this also reaps those.
        while ended != child:
            ended, status, usage = os.wait4(-1, 0)
        if status:
            said = (folder / "errors").read_text(errors="replace").strip()[-600:]
            raise Failed(f"`{line}` exits with {os.waitstatus_to_exitcode(status)}: {said}")
        self.command_cpu_s += usage.ru_utime + usage.ru_stime
        self.command_mib = max(self.command_mib, int((folder / "peak").read_text()) / 1024)
        return folder / output

    def measure(self, step: Step) -> Cost:
        """The clients in this process count only for the wall time. Work that the nodes defer counts as CPU time."""
        for pid in descendants():
            with contextlib.suppress(OSError):
                Path(f"/proc/{pid}/clear_refs").write_text("5")
        self.command_cpu_s = self.command_mib = 0.0
        cpu_before, began = settled_cpu_s(), time.monotonic()
        self.do(step, "out")
        wall_s = time.monotonic() - began
        node_cpu_s = max(0.0, settled_cpu_s() - cpu_before - self.command_cpu_s)
        node_mib = max(map(peak_mib, descendants()), default=0.0)
        return Cost(node_cpu_s, self.command_cpu_s, wall_s, node_mib, self.command_mib)

    def forget(self) -> None:
        """Removes what the previous job has left: its connections, its output, and the file or folder `new`."""
        self.job_cleanup.close()
        shutil.rmtree(self.folder / "new", ignore_errors=True)
        for name in ["new", "out"]:
            (self.folder / name).unlink(missing_ok=True)

    def close(self) -> None:
        self.cleanup.push(self.job_cleanup)
        try:
            self.cleanup.close()
        finally:
            while pids := descendants():
                for pid in pids:
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
                os.wait()


@functools.lru_cache(maxsize=8)
def seeded_pairs(seed: int, count: int) -> list[tuple[str, str]]:
    """Keys of 17 to 41 bytes below `k/`, in 256 folders and in no order, with values of 20 to 200 bytes."""
    rng = random.Random(seed)
    pairs: dict[str, str] = {}
    while len(pairs) < count:
        key = f"k/{rng.randbytes(1).hex()}/{rng.randbytes(rng.randint(6, 18)).hex()}"
        pairs[key] = base64.b64encode(rng.randbytes(3 * rng.randint(5, 50)), b"xy").decode()
    return list(pairs.items())


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


@contextlib.contextmanager
def time_limit(seconds: int) -> Iterator[None]:
    signal.signal(signal.SIGALRM, lambda *_: require(False, f"a step ends within {seconds} s"))
    signal.alarm(seconds)
    try:
        yield
    finally:
        signal.alarm(0)


def descendants() -> dict[int, float]:
    """Each process below this one, with the CPU time of itself and of the children that it has reaped."""
    children: dict[int, list[tuple[int, float]]] = {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):
            fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
            # This is the id of the process's CPU clock, which is finer than the ticks in the file.
            own_s = time.clock_gettime(~pid << 3 | 2)
            children.setdefault(int(fields[1]), []).append((pid, own_s + (int(fields[13]) + int(fields[14])) / TICKS))
    found = children.get(os.getpid(), [])
    for pid, _ in found:
        found += children.get(pid, [])
    return dict(found)


def settled_cpu_s() -> float:
    """The CPU time of all processes so far, once they are quiet, or after a second."""

    def total() -> float:
        return sum(descendants().values()) + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    latest = total()
    for _ in range(100):
        time.sleep(0.01)
        earlier, latest = latest, total()
        if latest - earlier < 0.001:
            break
    return latest


def peak_mib(pid: int) -> float:
    try:
        _, found, rest = Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")
    except OSError:
        return 0
    return int(rest.split()[0]) / 1024 if found else 0
