"""The network and the processes of one row. They live in the row's namespaces, and end with them."""

import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
NODES = {"n1": "10.0.0.1", "n2": "10.0.0.2", "n3": "10.0.0.3"}
HEALTHY = "n1"
SICK = "n3"
# Address of the clients and of the balancer.
FRONT = "10.0.0.100"
ETCD_PORT = 2379
NATIVE_PORT = 7101
HTTP_PORT = 7180
STEP_SECONDS_MAX = 60


class NotMeasured(Exception):
    """The row has no result, because its set-up has failed or its fault did not happen."""


def require(holds: object, fact: str) -> None:
    if not holds:
        raise NotMeasured(f"expected that {fact}")


def holds_within(seconds: float, holds: Callable[[], object]) -> bool:
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.2)
    return True


def wait_until(fact: str, holds: Callable[[], object]) -> None:
    require(holds_within(STEP_SECONDS_MAX, holds), fact)


def attempt(line: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        line.split(), input=stdin, capture_output=True, text=True, check=False, timeout=STEP_SECONDS_MAX
    )


def run(line: str, stdin: str = "") -> str:
    ended = attempt(line, stdin)
    require(ended.returncode == 0, f"`{line}` succeeds: {ended.stderr}")
    return ended.stdout


def start(name: str, line: str, **options: Any) -> subprocess.Popen[str]:
    """Starts a process whose output goes to the log with this name, unless the options redirect it."""
    with log_of(name).open("a") as log:
        return subprocess.Popen(line.split(), text=True, **{"stdout": log, "stderr": log, **options})


def log_of(name: str) -> Path:
    return Path("logs", f"{name.replace('/', '-')}.log")


def at(node: str, line: str) -> str:
    return f"nsenter --net=/run/netns/{node} {line}"


def peers_of(node: str) -> list[str]:
    return [address for name, address in NODES.items() if name != node]


def create_network() -> None:
    run("mount --mkdir -t tmpfs tmpfs /run/netns")
    run("ip link set lo up")
    # Without its own MAC address, a bridge changes it as ports are added.
    run("ip link add switch address 02:00:00:00:00:01 up type bridge")
    run(f"ip address add {FRONT}/24 dev switch")
    for node, address in NODES.items():
        run(f"ip netns add {node}")
        run(f"ip link add {node} master switch up type veth peer name eth0 netns {node}")
        run(at(node, "ip -batch -"), f"link set lo up\nlink set eth0 up\naddress add {address}/24 dev eth0\n")
