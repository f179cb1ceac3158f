#!/usr/bin/env python3
"""Finds small differences between the rates of raftctl binaries, by running them in turns.

    benches/pairs.py OLD NEW
    benches/pairs.py NEW "LD_PRELOAD=libjemalloc.so.2 NEW" --only 'put 16x16'
    benches/pairs.py valkey NEW --only 'native put'

Each round starts a new cluster for each binary, in a random order. The table compares each binary with the first one. It
has the geometric mean of the rounds' ratios, and its 95 % confidence interval. The rows with µs compare the nodes' CPU
time for each call. Needs root, iproute2, iptables and a C compiler, and for `valkey` its server.
"""

import argparse
import json
import math
import os
import random
import re
import shlex
import statistics
import tempfile
from collections import defaultdict
from pathlib import Path
from typing import Any

from versions import BENCHES, build_etcd_client, cluster, cpu_us, enter_own_network, port, run

# The etcd client writes the keys before it reads them.
ROWS = [
    *["native put 1x1", "native put 16x16", "native put 100x1", "native put 1000x1", "native get 16x16"],
    *["etcd put 16x16", "etcd put 100x1", "etcd get 16x16", "etcd get 1000x1", "etcd txn 16x16", "etcd watch 16x16"],
]
# Of `etcd/calls.c`.
WARM_UP_SECONDS = 0.5


def measure(row: str, binary: str, nodes: list[dict[str, Any]], seconds: float, scratch: Path) -> dict[str, float]:
    protocol, kind, shape = row.split()
    connections, in_flight = shape.split("x")
    if protocol == "native":
        load = f"--connections {connections} --in-flight {in_flight} --warm-up 300ms --duration {seconds * 1e3:.0f}ms"
        return {row: json.loads(run(binary, f"bench -q -o json --no-session --mix {kind} {load}"))["ops_per_second"]}
    before = sum(cpu_us(node["pid"]) for node in nodes)
    report = run(scratch / "calls", f"{port(nodes[0]['etcd'])} {connections} {in_flight} {seconds} {kind}")
    rate, used = json.loads(report)["ops_per_second"], sum(cpu_us(node["pid"]) for node in nodes) - before
    return {row: rate, f"{row} µs": used / max(rate * (WARM_UP_SECONDS + seconds), 1)}


def valkey_rate(row: str, seconds: float) -> float:
    words = f"valkey {row.split()[2].replace('x', ' ')} {math.ceil(seconds)}"
    return float(json.loads(run(BENCHES / "rivals/anchor.sh", words))["ops_per_s"])


def measure_round(command: str, rows: list[str], seconds: float, scratch: Path) -> dict[str, float]:
    if command == "valkey":
        return {row: valkey_rate(row, seconds) for row in rows if row.startswith("native put")}
    *assignments, binary = shlex.split(command)
    variables = dict(assignment.split("=", 1) for assignment in assignments)
    os.environ.update(variables)
    with cluster(binary) as nodes:
        # Only the nodes get them.
        for name in variables:
            del os.environ[name]
        return {name: value for row in rows for name, value in measure(row, binary, nodes, seconds, scratch).items()}


def spread(values: list[float]) -> str:
    digits = 1 if max(values, default=0) < 1000 else 0
    return (
        f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f}-{max(values):.{digits}f})" if values else "-"
    )


def comparison(rates: list[float], first_rates: list[float]) -> str:
    logarithms = [math.log(one / first) for one, first in zip(rates, first_rates) if one > 0 and first > 0]
    if len(logarithms) < 2:
        return "too few pairs"
    # Two standard errors are about right from 30 pairs on.
    mean, margin = statistics.mean(logarithms), 2 * statistics.stdev(logarithms) / math.sqrt(len(logarithms))
    low, middle, high = (math.exp(value) for value in (mean - margin, mean, mean + margin))
    return f"{middle:.2f} ({low:.2f}-{high:.2f}, {len(logarithms)} pairs)"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commands", nargs="+", metavar="BINARY", help="a path, perhaps after NAME=VALUE for its nodes")
    parser.add_argument("--only", default="", help="a regular expression for rows")
    parser.add_argument("--seconds", type=float, default=1, help="length of each load")
    parser.add_argument("--rounds", type=int, default=30)
    options = parser.parse_args()
    enter_own_network()
    rows, columns = [row for row in ROWS if re.search(options.only, row)], range(len(options.commands))
    rates: dict[tuple[str, int], list[float]] = defaultdict(list)
    try:
        with tempfile.TemporaryDirectory() as scratch:
            build_etcd_client(Path(scratch))
            for _ in range(options.rounds):
                for column in random.sample(columns, len(columns)):
                    measured = measure_round(options.commands[column], rows, options.seconds, Path(scratch))
                    for row, value in measured.items():
                        rates[row, column].append(value)
    finally:
        for row in [row for row, column in rates if column == 0]:
            others = (comparison(rates[row, column], rates[row, 0]) for column in columns[1:])
            print(f"{row:20}", *others, "medians:", *(spread(rates[row, column]) for column in columns), sep="   ")


if __name__ == "__main__":
    main()
