"""The operator's terminal: it runs commands under a calendar that can be advanced, and keeps a transcript."""

import contextlib
import glob
import json
import os
import re
import select
import shlex
import signal
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

from ledger import Fault, Rule

DAY = 86400
COMMAND_SECONDS = 400


def attempts(seconds: float) -> Iterator[float]:
    """Yields the elapsed time, with growing pauses, until an attempt has begun after `seconds`."""
    began = time.monotonic()
    while True:
        elapsed = time.monotonic() - began
        yield elapsed
        if elapsed > seconds:
            return
        time.sleep(min(0.4 + elapsed / 4, 4))


def parse_time(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


class Calendar:
    """The wall clock of all programs that the terminal starts. Their monotonic clocks stay real."""

    def __init__(self) -> None:
        self.file = Path("calendar").absolute()
        self.days = 0
        self.file.write_text("+0d\n")

    def now(self) -> float:
        return time.time() + self.days * DAY

    def advance(self, days: int) -> None:
        self.days += days
        draft = self.file.with_suffix(".new")
        draft.write_text(f"+{self.days}d\n")
        draft.replace(self.file)
        # libfaketime reads the file once a second, and gives no sign of that.
        time.sleep(1.1)

    def environment(self) -> dict[str, str]:
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not libraries:
            raise SystemExit("libfaketime is missing. .ci/packages says how to install it")
        return {
            "LD_PRELOAD": libraries[0],
            "FAKETIME_TIMESTAMP_FILE": str(self.file),
            # The cache lasts for the rest of the current second, and for this many more.
            "FAKETIME_CACHE_DURATION": "0",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
            "FAKETIME_DISABLE_SHM": "1",
            "NO_FAKE_STAT": "1",
        }


@dataclass
class Output:
    line: str
    status: int
    stdout: str
    stderr: str

    @property
    def ok(self) -> bool:
        return self.status == 0

    @property
    def text(self) -> str:
        return self.stdout + self.stderr

    def json(self) -> Any:
        return json.loads(self.stdout)

    @property
    def notes(self) -> str:
        """All that the command has told its user. Some warnings are only in its document."""
        is_document = self.stdout.startswith("{\n") and self.stdout.endswith("\n}\n") and "\n{\n" not in self.stdout
        warnings = self.json().get("warnings", []) if is_document else []
        texts = [warning["message"] if isinstance(warning, dict) else warning for warning in warnings]
        return self.stderr + "".join(f"warning: {text}\n" for text in texts)

    def __str__(self) -> str:
        return f"`{self.line}` exits with {self.status}:\n{self.stderr[-2000:]}"


class Terminal:
    def __init__(self, raftctl: Path) -> None:
        self.calendar = Calendar()
        self.began = time.monotonic()
        # What repeats this life by hand: commands that change something, and comments for the rest.
        self.story: list[str] = []
        Path("bin").mkdir()
        self.install(raftctl)
        unwanted = re.compile("RAFTCTL_.*|.*_proxy", re.IGNORECASE)
        self.environment = {name: value for name, value in os.environ.items() if not unwanted.fullmatch(name)}
        self.environment["PATH"] = f"{Path('bin').absolute()}:{os.environ['PATH']}"
        self.environment["RAFTCTL_HOME"] = str(Path("disk/home").absolute())
        self.environment["RAFTCTL_OUTPUT"] = "json"

    def install(self, raftctl: Path) -> None:
        link = Path("bin/new")
        link.symlink_to(raftctl)
        link.replace("bin/raftctl")

    def export(self, name: str, value: str) -> None:
        self.environment[name] = value
        self.tell(f"export {name}={shlex.quote(value)}")

    def log(self, text: str) -> None:
        with open("transcript.txt", "a") as transcript:
            print(f"[{time.monotonic() - self.began:.1f}] {text.rstrip()}", file=transcript)

    def tell(self, line: str) -> None:
        self.story.append(line)
        self.log(line)

    def note(self, text: str) -> None:
        self.tell(f"# {text}")

    def run(self, line: str) -> Output:
        self.tell(line)
        output = self.look(line)
        self.log(f"exit {output.status}\n{output.text[-6000:]}")
        return output

    def prepare(self, line: str) -> Output:
        """Runs a tool of the test bed, whose failure is no fault of raftctl."""
        output = self.run(line)
        if not output.ok:
            raise RuntimeError(str(output))
        return output

    def look(self, line: str) -> Output:
        """Runs a command that changes nothing, and so is no part of the story."""
        output = finish(line, self.start(line))
        if output.status < 0 or "panicked at" in output.stderr:
            raise Fault(Rule.CRASH, str(output))
        return output

    def scan(self, raftctl: str, prefix: str) -> list[Any]:
        return [json.loads(row) for row in self.read(f"{raftctl} scan {prefix}").stdout.splitlines()]

    def read(self, line: str) -> Output:
        """Runs a read that a healthy cluster must answer."""
        for _ in attempts(30):
            output = self.look(line)
            if output.ok:
                return output
        raise Fault(Rule.STALLED, str(output))

    @contextlib.contextmanager
    def beside(self, line: str) -> Iterator[None]:
        """Runs a command in another terminal."""
        self.tell(f"({line}) &")
        process = self.start(f"({line}) >>other-terminal.log 2>&1")
        try:
            yield
        finally:
            os.killpg(process.pid, signal.SIGKILL)
            finish(line, process)

    def interrupt(self, line: str, lines: int, how: signal.Signals) -> Output:
        """Lines of progress mark the steps of a command, on a fast machine as on a slow one."""
        self.tell(f"{line}  # {how.name} after {lines} lines")
        process = self.start(line)
        assert process.stderr
        printed = b""
        while printed.count(b"\n") < lines and select.select([process.stderr], [], [], 60)[0]:
            more = os.read(process.stderr.fileno(), 4096)
            if not more:
                break
            printed += more
        else:
            os.killpg(process.pid, how)
        output = finish(line, process)
        output.stderr = printed.decode(errors="replace") + output.stderr
        self.log(f"exit {output.status}\n{output.text[-6000:]}")
        return output

    def start(self, line: str) -> subprocess.Popen[str]:
        # Advice is pasted into a shell, so every command goes through one.
        return subprocess.Popen(
            ["bash", "-c", line],
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            errors="replace",
            start_new_session=True,
        )


def finish(line: str, process: subprocess.Popen[str]) -> Output:
    try:
        stdout, stderr = process.communicate(timeout=COMMAND_SECONDS)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        stdout, stderr = process.communicate(timeout=COMMAND_SECONDS)
    return Output(line, process.returncode, stdout, stderr)
