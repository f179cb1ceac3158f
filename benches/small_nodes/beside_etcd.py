#!/usr/bin/env python3
"""Gives one node of raftctl and one of etcd the same memory limit, the same data and the same greedy clients.

    .ci/isolate benches/small_nodes/beside_etcd.py target/release/raftctl /usr/bin/etcd

The limit is what raftctl's manual asks for. Each load gets a new node with 100 MB of data. Both systems have their default
settings, but etcd is compacted after each import, because it would keep every version. Needs root, control groups and etcdctl.
"""

import argparse
import base64
import contextlib
import json
import os
import random
import signal
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from bed import KEY_BYTES, Group, documented_mib, require, wait_until

ADDRESS = "127.0.0.1:2379"
KEYS, VALUE_BYTES, BATCH = 25_000, 4_000, 100
READERS, READ_SECONDS, WATCHERS = 15, 20, 60
ETCDCTL = ["etcdctl", "--endpoints", ADDRESS, "--command-timeout", "60s"]


def call(path: str, request: dict[str, Any]) -> Any:
    """None if the node refuses the call, or does not answer."""
    with (
        contextlib.suppress(OSError),
        urllib.request.urlopen(f"http://{ADDRESS}/v3/{path}", json.dumps(request).encode(), 30) as answer,
    ):
        return json.load(answer)
    return None


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def write_all(is_etcd: bool) -> str:
    values, written, answer = random.Random(0), 0, None
    for first in range(0, KEYS, BATCH):
        keys = (b"data/%06d" % number for number in range(first, first + BATCH))
        puts = [{"key": encoded(key), "value": encoded(values.randbytes(VALUE_BYTES))} for key in keys]
        answer = call("kv/txn", {"success": [{"request_put": put} for put in puts]})
        written += BATCH if answer else 0
    if is_etcd and answer:
        call("kv/compaction", {"revision": answer["header"]["revision"], "physical": True})
    return f"{written} of {KEYS} keys written"


def read_ranges(_is_etcd: bool) -> str:
    end = time.monotonic() + READ_SECONDS

    def read(_: int) -> list[bool]:
        results = []
        while time.monotonic() < end:
            ended = subprocess.run([*ETCDCTL, "get", "--prefix", "data/00"], capture_output=True, check=False)
            results.append(ended.returncode == 0)
        return results

    with ThreadPoolExecutor(READERS) as pool:
        results = [one for results in pool.map(read, range(READERS)) for one in results]
    return f"{sum(results)} of {len(results)} reads answered"


def write_under_stalled_watches(is_etcd: bool) -> str:
    with contextlib.ExitStack() as stack:
        for number in range(WATCHERS):
            # Its first event proves that the watch runs.
            answer = call("kv/put", {"key": encoded(b"data/first"), "value": encoded(b"%d" % number)})
            if not answer:
                return f"only {number} watches begun"
            watch = [*ETCDCTL, "watch", "--prefix", "data/", "--rev", answer["header"]["revision"]]
            watcher = stack.enter_context(subprocess.Popen(watch, stdout=subprocess.PIPE))
            stack.callback(watcher.kill)
            require(watcher.stdout and watcher.stdout.readline(), "the watch begins")
            watcher.send_signal(signal.SIGSTOP)
        return write_all(is_etcd)


LOADS: dict[str, Callable[[bool], str]] = {
    "overwrite all keys": write_all,
    f"{READERS} clients read 40 MB each": read_ranges,
    f"overwrite all keys under {WATCHERS} stalled watches": write_under_stalled_watches,
}


def measure(binary: Path, folder: Path, mib: int, load: Callable[[bool], str]) -> str:
    is_etcd = "etcd Version" in subprocess.run([binary, "--version"], capture_output=True, text=True, check=True).stdout
    if is_etcd:
        options = f"--listen-client-urls http://{ADDRESS} --advertise-client-urls http://{ADDRESS}"
    else:
        options = f"node --bootstrap --name n1 --listen 127.0.0.1:7101 --etcd {ADDRESS}"
    group = Group(f"raftctl-{folder.name}", mib)
    command = group.command(binary, *options.split(), "--data-dir", folder / "data")
    environment = os.environ | {"RAFTCTL_HOME": str(folder / "home")}
    node = subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_until(f"{binary} starts", 60, lambda: call("kv/range", {"key": encoded(b"none")}))
        imported = write_all(is_etcd)
        if group.kills():
            return f"KILLED before the load, {imported}"
        result = load(is_etcd)
        return f"{'KILLED' if group.kills() else 'alive'}, {result}"
    finally:
        node.kill()
        node.wait()
        group.path.rmdir()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", nargs="+", type=Path, metavar="BINARY", help="raftctl or etcd")
    parser.add_argument("--mib", type=int, default=documented_mib(KEYS, KEY_BYTES + VALUE_BYTES), help="another limit")
    options = parser.parse_args()
    for binary in options.binaries:
        print(f"{binary}, with {options.mib} MiB", flush=True)
        for name, load in LOADS.items():
            with tempfile.TemporaryDirectory() as folder:
                print(f"  {name}: {measure(binary.resolve(), Path(folder), options.mib, load)}", flush=True)


if __name__ == "__main__":
    main()
