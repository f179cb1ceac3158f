"""Damages the memory of a running process. It needs root."""

import os
import re
import signal
import time
from pathlib import Path

READ_BYTES_MAX = 1 << 24
STOP_SECONDS_MAX = 60


def overwrite(pid: int, wanted: bytes, replacement: bytes) -> int:
    """Overwrites the beginning of each copy of `wanted`, and returns their number."""
    # A running process could unmap or reuse memory between the search and the write.
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_until_stopped(pid)
        with open(f"/proc/{pid}/mem", "r+b", buffering=0) as memory:
            places = {
                start + found.start()
                for start, length in private_parts(pid, overlap=len(wanted))
                for found in re.finditer(re.escape(wanted), os.pread(memory.fileno(), length, start))
            }
            for place in places:
                os.pwrite(memory.fileno(), replacement, place)
        return len(places)
    finally:
        os.kill(pid, signal.SIGCONT)


def wait_until_stopped(pid: int) -> None:
    deadline = time.monotonic() + STOP_SECONDS_MAX
    while not all(is_stopped(thread) for thread in Path(f"/proc/{pid}/task").iterdir()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"process {pid} does not stop")
        time.sleep(0.01)


def is_stopped(thread: Path) -> bool:
    try:
        return (thread / "stat").read_text().rpartition(") ")[2].startswith("T")
    except (FileNotFoundError, ProcessLookupError):
        # The thread has ended.
        return True


def private_parts(pid: int, overlap: int) -> list[tuple[int, int]]:
    """The start and length of each part of the heaps and stacks."""
    parts = []
    for area in map(str.split, Path(f"/proc/{pid}/maps").read_text().splitlines()):
        if area[1] == "rw-p" and not area[-1].startswith("/"):
            first, end = (int(address, 16) for address in area[0].split("-"))
            parts += [(at, min(end - at, READ_BYTES_MAX + overlap)) for at in range(first, end, READ_BYTES_MAX)]
    return parts
