"""Applications that keep writing during a life, and report each answer to the ledger."""

import json
import shlex
import subprocess
import threading
import time
from pathlib import Path
from typing import Any

from builds import PROGRAMS
from ledger import Fault, Ledger, Rule, value_of
from terminal import Terminal


class Application:
    """It writes numbered keys, one at a time. It watches them, and renews a key with a TTL."""

    def __init__(self, terminal: Terminal, ledger: Ledger, name: str, client: str, uses_etcd: bool) -> None:
        self.terminal = terminal
        self.ledger = ledger
        self.name = name
        self.client = client
        self.uses_etcd = uses_etcd
        self.endpoints: list[str] = []
        self.pause = 0.7
        self.count = 0
        self.latencies: list[float] = []
        self.last_error = ""
        self.is_watching = False
        self.watched_revision = 0
        self.process: subprocess.Popen[str] | None = None

    def key(self, number: int) -> str:
        return f"data/{self.name}/{number:08}"

    def deploy(self, endpoints: list[str]) -> None:
        """Starts the application, or restarts it, so that it reads its identity again."""
        is_new = not self.endpoints
        self.endpoints = endpoints
        self.terminal.note(f"the application {self.name} starts with {' '.join(endpoints)}")
        if is_new:
            threading.Thread(target=self.supervise, daemon=True).start()
        elif self.process:
            self.process.kill()

    def command(self) -> list[str]:
        identity = f"clients/{self.client}"
        if self.uses_etcd:
            return ["/usr/bin/python3", str(PROGRAMS / "etcd_client.py"), identity, *self.endpoints]
        return ["raftctl", "pipe", *shlex.split(native_options(identity, self.endpoints))]

    def supervise(self) -> None:
        """Restarts the process when it ends, as a service manager would."""
        while True:
            environment = self.terminal.environment | {"RAFTCTL_HOME": str(Path("application-home").absolute())}
            try:
                with (
                    open(f"{self.name}.log", "a") as log,
                    subprocess.Popen(
                        self.command(),
                        env=environment,
                        stdin=subprocess.PIPE,
                        stdout=subprocess.PIPE,
                        stderr=log,
                        text=True,
                    ) as self.process,
                ):
                    self.work()
            except (BrokenPipeError, EOFError):
                self.last_error = f"its process has ended; see {self.name}.log"
            time.sleep(1)

    def work(self) -> None:
        self.is_watching = False
        while True:
            if not self.is_watching:
                self.is_watching = True
                self.watched_revision = 0
                self.send({"id": "watch", "op": "watch", "prefix": f"data/{self.name}/"})
            self.count += 1
            self.write(self.key(self.count))
            if self.count % 10 == 0:
                # A long value fills segments, so that logs are compacted within minutes.
                self.put(key=f"alive/{self.name}", value="x" * 4000, ttl_ms=3000)
            time.sleep(self.pause)

    def write(self, key: str) -> None:
        self.ledger.send(self.name, key, self.terminal.calendar.now())
        began = time.monotonic()
        response = self.put(key=key, value=value_of(key))
        if response["ok"]:
            self.ledger.acknowledge(key, response["revision"], self.terminal.calendar.now())
            self.latencies.append(time.monotonic() - began)
            return
        self.last_error = response["message"]
        if response["error"] in ["unavailable", "denied"]:
            self.ledger.refuse(key)

    def send(self, request: dict[str, Any]) -> None:
        assert self.process and self.process.stdin
        print(json.dumps(request), file=self.process.stdin, flush=True)

    def put(self, **fields: Any) -> Any:
        assert self.process and self.process.stdout
        self.send({"id": "put", "op": "put", **fields})
        for line in self.process.stdout:
            if not line.endswith("\n"):
                break
            response = json.loads(line)
            if response["id"] == "put":
                return response
            self.note_watch(response)
        raise EOFError

    def has_watched(self, revision: int) -> bool:
        return self.watched_revision >= revision

    def note_watch(self, response: Any) -> None:
        if "end" in response or response.get("ok") is False:
            self.is_watching = False
        elif response.get("event") == "put":
            if response["revision"] <= self.watched_revision:
                self.ledger.faults.append(Fault(Rule.FALLING_REVISION, f"the watch of {self.name} gets {response}"))
            self.watched_revision = response["revision"]


class Caller(Application):
    """It stores its keys in the user's program, and not in the cluster's own map."""

    def work(self) -> None:
        while True:
            self.count += 1
            self.write(self.key(self.count))
            time.sleep(self.pause)

    def put(self, **fields: Any) -> Any:
        return super().put(op="call", request=fields)

    def has_watched(self, revision: int) -> bool:
        return True


def native_options(identity: str | Path, endpoints: list[str]) -> str:
    return " ".join([f"--identity {identity}", *(f"--endpoint {endpoint}" for endpoint in endpoints)])
