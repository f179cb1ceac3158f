"""Starts the clients, and turns their output into the events of journal.py."""

import itertools
import json
import queue
import shutil
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from bed import ETCD_PORT, NATIVE_PORT, STEP_SECONDS_MAX, attempt, holds_within, log_of, require, run, start
from builds import INSTALLED
from journal import Journal
from routes import ROUTES, endpoints, only_to_sick_node, start_proxy

LIBRARIES = ["go", "etcdctl", "nodejs", "python", "patroni", "raftctl", "guides"]
# Seconds between the calls of a client, as in the programs.
INTERVAL = 0.5
GUIDE_PYTHON = f"{INSTALLED}/python/project/.venv/bin/python"
GUIDES = {
    "python": f"{GUIDE_PYTHON} built/python/shop.py",
    "nodejs": "node built/nodejs/shop.mjs",
    "rust": "built/rust/target/debug/shop",
    "go": "built/go/main",
}
AS_POSTGRES = "setpriv --reuid=postgres --regid=postgres --clear-groups"


def start_all(journal: Journal, libraries: list[str], go_clients: int) -> None:
    with only_to_sick_node():
        if "python" in libraries:
            for library, python in [("etcd3", "/usr/bin/python3"), ("etcd3gw", GUIDE_PYTHON)]:
                # These libraries take only one endpoint.
                program(journal, f"python-{library}", f"{python} programs/client.py", {"one": 1, "balancer": 1})
        if "nodejs" in libraries:
            program(journal, "nodejs", "node built/nodejs/client.mjs", dict.fromkeys(ROUTES, 1))
        if "patroni" in libraries:
            for number, route in enumerate(ROUTES):
                patroni(journal, route, number)
        wait_for_set_up(journal)
        # These come last, because Go waits ever longer before it tries a closed port again.
        if "guides" in libraries:
            for language, command in GUIDES.items():
                in_background(guide, journal, journal.add_client(f"guide-{language}", "three"), command)
        if "etcdctl" in libraries:
            for route in ROUTES:
                in_background(etcdctl, journal, journal.add_client("etcdctl", route), route)
        wait_for_set_up(journal)
    if "raftctl" in libraries:
        for route in ROUTES:
            in_background(native, journal, journal.add_client("raftctl", route), route)
    if "go" in libraries:
        start_proxy()
        counts = {"three": go_clients, "one": 3, "balancer": go_clients, "proxy": 1}
        program(journal, "go", "built/clients/main", counts)
    wait_for_set_up(journal)


def wait_for_set_up(journal: Journal) -> None:
    def unready() -> set[str]:
        return journal.events.keys() - journal.clients_with("ready")

    require(holds_within(STEP_SECONDS_MAX, lambda: not unready()), f"these clients start: {sorted(unready())}")


def in_background(work: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def follow(
    name: str, command: str, on_line: Callable[[str], object], on_end: Callable[[], object] | None = None
) -> subprocess.Popen[str]:
    """Passes on the output of a command. Without `on_end`, the row fails if that command ends."""
    process = start(name, command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def read() -> None:
        for line in process.stdout or []:
            on_line(line.strip())
        require(on_end, f"{name} keeps running")
        if on_end:
            on_end()

    in_background(read)
    return process


def program(journal: Journal, library: str, command: str, counts: dict[str, int]) -> None:
    for route, count in counts.items():
        for number in range(count):
            command += f" {journal.add_client(library, route, number)}={endpoints(route)}"
    follow(library, command, lambda line: journal.note(*line.split(" ", 2)))


def etcdctl(journal: Journal, client: str, route: str) -> None:
    command = f"etcdctl --endpoints {endpoints(route)} --cacert app/ca.pem --cert app/cert.pem --key app/key.pem"

    def hold(what: str, words: str) -> None:
        answered = threading.Event()
        follow(client, f"{command} {words}", lambda _: answered.set(), lambda: journal.note(client, "lost", what))
        answered.wait()
        journal.note(client, "holds", what)

    def on_change(line: str) -> None:
        if line.startswith("tick/"):
            journal.note(client, "tick", line)

    follow(client, f"{command} watch --prefix tick/", on_change, lambda: journal.note(client, "watch-failed"))
    journal.note(client, "watches")
    for ttl in [5, 10]:
        lease = run(f"{command} lease grant {ttl}").split()[1]
        hold(f"lease{ttl}", f"lease keep-alive {lease}")
        run(f"{command} put held/{client}/lease{ttl} x --lease {lease}")
    hold("lock", f"lock --ttl 10 held/{client}/lock")
    journal.note(client, "ready")
    for number in itertools.count():
        key = f"put/{client}/{number}"
        journal.note(client, "calls")
        put = attempt(f"{command} put {key} x")
        journal.note(client, *(("put-failed", put.stderr) if put.returncode else ("put", key)))
        # Each put costs the start of a process.
        time.sleep(4 * INTERVAL)


def native(journal: Journal, client: str, route: str) -> None:
    responses: queue.Queue[dict[str, Any]] = queue.Queue()

    def on_line(line: str) -> None:
        message = json.loads(line)
        if "end" in message:
            journal.note(client, *(("lost", "lock") if message["id"] == "lock" else ("watch-failed", line)))
        elif "event" in message:
            journal.note(client, "tick", message["key"])
        else:
            responses.put(message)

    def ask(op: str, **fields: object) -> dict[str, Any]:
        print(json.dumps({"id": op, "op": op, **fields}), file=pipe.stdin, flush=True)
        return responses.get()

    flags = " ".join(f"--endpoint {host}:{NATIVE_PORT}" for host in ROUTES[route])
    pipe = follow(client, f"./server pipe --identity app {flags}", on_line)
    require(ask("lock", name=f"held/{client}/lock", ttl_ms=10_000)["ok"], f"{client} gets its lock")
    journal.note(client, "holds", "lock")
    require(ask("watch", prefix="tick/")["ok"], f"{client} watches")
    journal.note(client, "watches")
    journal.note(client, "ready")
    for number in itertools.count():
        key = f"put/{client}/{number}"
        journal.note(client, "calls")
        put = ask("put", key=key, value="x", timeout_ms=5000)
        journal.note(client, *(("put", key) if put["ok"] else ("put-failed", put["message"])))
        time.sleep(INTERVAL)


def guide(journal: Journal, client: str, command: str) -> None:
    """A call lasts from the input of a number until the program's watch reports the sum."""
    lines: queue.Queue[str] = queue.Queue()
    process = follow(client, command, lines.put, lambda: journal.note(client, "lost", "lock"))
    require(lines.get() == "locked", f"{client} gets its lock")
    journal.note(client, "holds", "lock")
    for stock in itertools.count(1):
        journal.note(client, "calls")
        if process.poll() is not None:
            return
        print(1, file=process.stdin, flush=True)
        require(lines.get() == f"watched: {stock}", f"{client} reports each sum once")
        journal.note(client, "got")
        if stock == 1:
            journal.note(client, "ready")
        time.sleep(2 * INTERVAL)


def patroni(journal: Journal, route: str, number: int) -> None:
    client = journal.add_client("patroni", route)
    folder = Path(f"patroni-{route}").resolve()
    shutil.copytree("app", folder)
    api, database = f"127.0.0.1:{8008 + number}", f"127.0.0.1:{5432 + number}"
    config = {
        "scope": route,
        "name": "primary",
        "restapi": {"listen": api, "connect_address": api},
        "etcd3": {
            "hosts": [f"{host}:{ETCD_PORT}" for host in ROUTES[route]],
            # Otherwise Patroni would learn the other endpoints from the member list.
            "use_proxies": route != "three",
            "protocol": "https",
            "cacert": f"{folder}/ca.pem",
            "cert": f"{folder}/cert.pem",
            "key": f"{folder}/key.pem",
        },
        # With the default of ten seconds between its rounds, Patroni could miss half of the fault.
        "bootstrap": {"dcs": {"loop_wait": 2}, "initdb": ["no-locale", {"auth": "trust"}]},
        "postgresql": {
            "listen": database,
            "connect_address": database,
            "data_dir": f"{folder}/data",
            "bin_dir": str(max(Path("/usr/lib/postgresql").glob("*/bin"))),
            "pgpass": f"{folder}/pgpass",
            "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "postgres"}},
            "parameters": {"unix_socket_directories": "", "dynamic_shared_memory_type": "mmap"},
        },
    }
    (folder / "patroni.yml").write_text(json.dumps(config))
    run(f"chown -R postgres: {folder}")

    def on_line(line: str) -> None:
        if "the leader with the lock" in line or "initialized a new cluster" in line:
            journal.note(client, "ready")
        elif "Demoting self (" in line:
            journal.note(client, "demoted")

    process = start(client, f"{AS_POSTGRES} patroni {folder}/patroni.yml")
    follow(client, f"tail --lines +1 --follow --pid {process.pid} {log_of(client)}", on_line)
