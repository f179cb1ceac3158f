#!/usr/bin/env python3
"""Runs a seeded load on nodes that have exactly the memory of the manual. It needs root and etcdctl.

It fails if a node is killed, an acknowledged write is lost, a quiet client loses its lease, or writes do not work within
ten seconds after a burst.

    benches/small_nodes/run.py target/release/raftctl --nodes 3 --megabytes 250 --minutes 30
"""

import argparse
import asyncio
import http.client
import itertools
import json
import random
import resource
import shutil
import signal
import sys
import tempfile
import threading
import time
from collections import Counter
from pathlib import Path
from typing import Any

from bed import LARGE_KEYS, LARGE_VALUE_BYTES, Cluster, Failed, require, wait_until
from bursts import BURSTS, Burst, encoded, overwrites, watched_deletion

RECOVERY_SECONDS_MAX = 10
TTL_SECONDS = 10


class QuietClient:
    """Renews a lease, and writes small keys. It moves on to the next node after any failure."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.acknowledged: list[int] = []
        self.has_lease = True
        self.longest_gaps = {"renewal": 0.0, "write": 0.0}
        self.peak_mib = 0
        self.has_ended = threading.Event()
        port = cluster.ports["n1"]
        self.lease = json.loads(call(port, "POST", "/v3/lease/grant", json.dumps({"TTL": TTL_SECONDS})) or "")["ID"]
        self.numbers = itertools.count()
        work = [("renewal", self.renew, 2.0), ("write", self.write, 0.2)]
        self.threads = [threading.Thread(target=self.repeat, args=one, daemon=True) for one in work]
        self.threads.append(threading.Thread(target=self.measure, daemon=True))
        for thread in self.threads:
            thread.start()

    def renew(self, port: int) -> bool:
        answer = json.loads(call(port, "POST", "/v3/lease/keepalive", json.dumps({"ID": self.lease})) or "{}")
        self.has_lease &= "result" not in answer or "TTL" in answer["result"]
        return "result" in answer

    def write(self, port: int) -> bool:
        number = next(self.numbers)
        is_written = call(port, "PUT", f"/kv/ledger/{number}", "x") is not None
        self.acknowledged += [number] * is_written
        return is_written

    def repeat(self, name: str, attempt: Any, pause: float) -> None:
        last = time.monotonic()
        for port in itertools.cycle(self.cluster.ports.values()):
            while attempt(port):
                self.longest_gaps[name] = max(self.longest_gaps[name], time.monotonic() - last)
                if self.has_ended.wait(pause):
                    return
                last = time.monotonic()
            if self.has_ended.wait(0.1):
                return

    def measure(self) -> None:
        while not self.has_ended.wait(0.05):
            self.peak_mib = max(self.peak_mib, *(group.used_mib() for group in self.cluster.groups.values()))

    def end(self) -> None:
        self.has_ended.set()
        for thread in self.threads:
            thread.join()


def call(port: int, method: str, path: str, body: str | bytes, seconds: float = 2) -> bytes | None:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=seconds)
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        return response.read() if response.status == 200 else None
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def write_large_values(cluster: Cluster, rng: random.Random) -> bool:
    value, port = rng.randbytes(LARGE_VALUE_BYTES), rng.choice(list(cluster.ports.values()))
    return all(call(port, "PUT", f"/kv/large/{key}", value, RECOVERY_SECONDS_MAX) for key in range(LARGE_KEYS))


def repair(cluster: Cluster, rng: random.Random) -> None:
    name, value = rng.choice(cluster.names), f"balance-{rng.getrandbits(64)}"
    cluster.run("put", "balance", value)
    cluster.wait_until_healthy()
    wait_until("the node has the value", 60, lambda: call(cluster.ports[name], "GET", "/kv/balance", "") is not None)
    before = repairs(cluster, name)
    cluster.damage(name, value.encode())
    # Using the value reveals the damage.
    cluster.attempt("append", "balance", "0")
    try:
        wait_until(f"{name} repairs its state", 300, lambda: repairs(cluster, name) > before)
    except Failed as failure:
        problems = [problem["message"] for problem in cluster.status()["problems"]]
        raise Failed(f"{failure}; problems: {problems}; checks: {cluster.member(name).get('checks')}") from None
    require(cluster.run("get", "balance").startswith(value), "the value is right again")


def repairs(cluster: Cluster, name: str) -> int:
    cluster.require_alive()
    return int((cluster.member(name).get("checks") or {}).get("repairs", 0))


def returning_follower(cluster: Cluster, rng: random.Random) -> None:
    name = rng.choice([member["name"] for member in cluster.status()["members"] if member["state"] != "leader"])
    cluster.run("cluster", "stop", name)
    cluster.run("submit", "-f", "keys.jsonl")
    for other in [one for one in cluster.names if one != name]:
        cluster.run("snapshot", "save", "away.snap", "--force", "--node", other)
    cluster.start(name)
    cluster.wait_until_healthy()


async def run_bursts(cluster: Cluster, rng: random.Random, kinds: list[Any], options: argparse.Namespace) -> str:
    """Returns what the clients have met."""
    outcomes: Counter[str] = Counter()
    node = rng.choice(cluster.names)
    bursts = [kind(Burst(cluster, random.Random(rng.random()), node, options.scale, outcomes)) for kind in kinds]
    done, running = await asyncio.wait(map(asyncio.create_task, bursts), timeout=options.burst_seconds)
    for task in running:
        task.cancel()
    await asyncio.gather(*running, return_exceptions=True)
    for task in done:
        task.result()
    counts = ", ".join(f"{count} × {outcome}" for outcome, count in sorted(outcomes.items()))
    return f"{', '.join(kind.__name__ for kind in kinds)} ({counts})"


def check_data(cluster: Cluster, quiet: QuietClient) -> None:
    cluster.wait_until_healthy()
    for name, port in cluster.ports.items():

        def read(prefix: str, port: int = port, **options: bool) -> Any:
            body = json.dumps({"key": encoded(f"{prefix}/"), "range_end": encoded(f"{prefix}0"), **options})
            return json.loads(call(port, "POST", "/v3/kv/range", body, 60) or "{}")

        found = {one["key"] for one in read("ledger", keys_only=True).get("kvs", [])}
        require(all(encoded(f"ledger/{number}") in found for number in quiet.acknowledged), f"{name} has all writes")
        require(read("data", count_only=True).get("count") == str(cluster.keys), f"{name} has all imported keys")


def live(cluster: Cluster, options: argparse.Namespace) -> None:
    rng = random.Random(options.seed)
    cluster.create(options.seed)
    require(write_large_values(cluster, rng), "large values are accepted")
    quiet, began, slowest, count = QuietClient(cluster), time.monotonic(), 0.0, 0
    # A node repairs itself at most three times a day.
    events = [repair, returning_follower] * 3 if len(cluster.names) > 1 else [repair]
    # Each round has every kind of burst once.
    while count == 0 or time.monotonic() < began + options.minutes * 60:
        kinds = rng.sample(BURSTS, len(BURSTS))
        steps: list[Any] = [kinds[at : at + 3] for at in range(0, len(kinds), 3)] + [[watched_deletion], *events[:2]]
        if options.only:
            steps = [[kind] for kind in [*BURSTS, watched_deletion] if kind.__name__ == options.only]
            require(steps, f"{options.only} is a burst")
        events = events[2:] or [event for event in events[:2] if event is not repair]
        for step in rng.sample(steps, len(steps)):
            if isinstance(step, list):
                step += [overwrites] * (overwrites not in step and rng.random() < 0.3)
                names = asyncio.run(run_bursts(cluster, rng, step, options))
            else:
                names = step.__name__
                step(cluster, rng)
            ended = time.monotonic()
            cluster.require_alive()
            wait_until("writes work", RECOVERY_SECONDS_MAX, lambda: write_large_values(cluster, rng))
            took = time.monotonic() - ended
            slowest, count = max(slowest, took), count + 1
            print(f"{ended - began:5.0f} s  peak {quiet.peak_mib} MiB  writes after {took:.1f} s  {names}", flush=True)
            quiet.peak_mib = 0
            require(took <= RECOVERY_SECONDS_MAX, f"writes work within {RECOVERY_SECONDS_MAX} s")
            require(quiet.has_lease, "the quiet client keeps its lease")
            if isinstance(step, list) and watched_deletion in step:
                cluster.run("submit", "-f", "keys.jsonl")
    quiet.end()
    require(quiet.renew(cluster.ports["n1"]) and quiet.has_lease, "the quiet client keeps its lease")
    check_data(cluster, quiet)
    cluster.require_alive()
    gaps = ", ".join(f"{name} {gap:.1f} s" for name, gap in quiet.longest_gaps.items())
    print(f"passed: {count} steps, writes after at most {slowest:.1f} s; the quiet client's longest waits: {gaps}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--megabytes", type=int, default=250, help="size of the data")
    parser.add_argument("--value-bytes", type=int, default=5000)
    parser.add_argument("--only", help="the name of the only burst to run")
    parser.add_argument("--minutes", type=float, default=30, help="no round of all bursts begins later than this")
    parser.add_argument("--burst-seconds", type=float, default=20)
    parser.add_argument("--scale", type=float, default=1, help="part of the usual number of clients")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = Path(tempfile.mkdtemp(prefix="small-"))
    cluster = Cluster(options.binary.resolve(), folder, options.nodes, options.megabytes, options.value_bytes)
    print(f"{options.nodes} × {cluster.limit_mib} MiB, {options.megabytes} MB of data, seed {options.seed}", flush=True)
    try:
        live(cluster, options)
    except Failed as failure:
        print(f"failed: {failure}\nkills: { {name: group.kills() for name, group in cluster.groups.items()} }")
        print(cluster.attempt("cluster", "logs", "--tail", 15).stdout)
        print(f"the files are in {folder}")
        return 1
    finally:
        cluster.remove()
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
