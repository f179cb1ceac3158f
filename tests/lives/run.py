#!/usr/bin/env python3
"""Operates clusters for years, from a seed, and checks raftctl's promises. It needs root. See README.md."""

import argparse
import csv
import json
import os
import shutil
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, replace
from pathlib import Path

import builds
import growth
import kinds
import search
from events import EVENTS
from ledger import Rule
from live import BEDS, Order
from search import Totals


def program(text: str) -> str:
    path = shutil.which(text)
    if not path:
        raise argparse.ArgumentTypeError(f"{text} is no program; `cargo build` makes target/debug/raftctl")
    return os.path.abspath(path)


def step(text: str) -> str:
    if text.partition(":")[0] not in EVENTS:
        raise argparse.ArgumentTypeError(f"{text} is no event; the events are {', '.join(EVENTS)}")
    return text


def kind(text: str) -> list[str]:
    traits = text.split(",")
    if traits[0] not in kinds.SHAPES or not set(traits[1:]) <= set(kinds.FEATURES):
        raise argparse.ArgumentTypeError(
            f"name one of {', '.join(kinds.SHAPES)}, and then any of {', '.join(kinds.FEATURES)}, with commas"
        )
    return traits


def parse() -> argparse.Namespace:
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("--raftctl", type=program, default="target/debug/raftctl", help="the binary to test")
    common.add_argument("--out", type=Path, default="target/lives", help="where the files of failed lives stay")
    common.add_argument("seed", type=int, help="the seed of the first life")
    lives = argparse.ArgumentParser(add_help=False, parents=[common])
    lives.add_argument("--bed", choices=BEDS, default="local", help="where the nodes run")
    lives.add_argument("--previous", type=program, help="the binary of the previous release, for upgrades")
    lives.add_argument("--kind", type=kind, default=[], help="such as pair,passwords; by default the seed draws it")
    lives.add_argument("--busy", action="store_true", help="allow for a slow machine, and judge only locks of 30 s")
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True)

    command = commands.add_parser("search", parents=[lives], help="draw lives from seeds")
    command.add_argument("--lives", type=int, default=1, help="how many seeds to try")
    command.add_argument("--events", type=int, default=25, help="the length of each life")
    command.add_argument("--jobs", type=int, default=4, help="how many lives run side by side")
    command.add_argument("--totals", type=Path, help="a file in which runs add up; lives prefer what it lacks")
    command.add_argument("--shorten", type=float, default=15, metavar="MINUTES", help="time to shorten each failure")
    command.add_argument(
        "--without", type=step, nargs="+", default=[], metavar="EVENT", help="to look past a known fault"
    )
    command.set_defaults(run=run_search)

    command = commands.add_parser("replay", parents=[lives], help="live the given events")
    command.add_argument("steps", type=step, nargs="+", metavar="EVENT:SEED")
    command.add_argument("--shorten", type=float, default=0, metavar="MINUTES", help="time to shorten a failure")
    command.set_defaults(run=run_replay)

    command = commands.add_parser("control", parents=[common], help="show that a power cut drops unsynced writes")
    command.set_defaults(run=run_control)

    command = commands.add_parser("soak", parents=[common], help="record what a node uses, under load and faults")
    command.add_argument("--minutes", type=float, default=120, help="the length of the soak")
    command.set_defaults(run=run_soak)
    return parser.parse_args()


def run_search(options: argparse.Namespace) -> bool:
    has_totals = options.totals and options.totals.exists()
    totals = Totals(**json.loads(options.totals.read_text())) if has_totals else Totals()
    lock = threading.Lock()

    def try_seed(seed: int) -> bool | None:
        order = Order(options.bed, seed, options.raftctl, options.previous if seed % 2 else None, options.events)
        # Without a file of totals, only the seed decides.
        known = totals if options.totals else Totals()
        order = replace(order, kind=options.kind, without=options.without, is_machine_busy=options.busy)
        order = replace(order, missing_pairs=known.missing_pairs(), missing_meetings=known.missing_meetings())
        result, directory = search.run(order, options.out)
        length = f"{len(result.steps)} events, {result.days} days"
        print(f"seed {seed}: {','.join(result.kind)}, {length}: {result.rule or 'ok'}", flush=True)
        if result.is_of_previous:
            print(f"seed {seed}: that was before the upgrade, so this life does not count; see {directory}", flush=True)
            return None
        if result.rule:
            print(search.report(order, result, directory, options.shorten * 60), flush=True)
            return False
        shutil.rmtree(directory)
        with lock:
            totals.add(result)
            if options.totals:
                options.totals.write_text(json.dumps(asdict(totals)))
        return True

    with ThreadPoolExecutor(options.jobs) as pool:
        passed = list(pool.map(try_seed, range(options.seed, options.seed + options.lives)))
    print(f"{totals}\n{passed.count(True)} passed, {passed.count(False)} failed, {passed.count(None)} skipped")
    return True in passed and False not in passed


def run_replay(options: argparse.Namespace) -> bool:
    order = Order(options.bed, options.seed, options.raftctl, options.previous, steps=options.steps)
    order = replace(order, kind=options.kind, is_machine_busy=options.busy)
    result, directory = search.run(order, options.out)
    if result.rule:
        print(search.report(order, result, directory, options.shorten * 60))
        return False
    print(f"no fault in {' '.join(result.steps)}; see {directory}/transcript.txt")
    if result.steps != options.steps:
        print("the other events were not possible at their turn")
    return result.steps == options.steps


def run_control(options: argparse.Namespace) -> bool:
    order = Order("local", options.seed, options.raftctl, steps=["power-cut:1"], kind=["three", kinds.NO_SYNCS])
    result, directory = search.run(order, options.out)
    print(f"without syncs: {result.rule or 'nothing is lost'}: {result.detail}; see {directory}/transcript.txt")
    return result.rule == Rule.LOST_WRITE.value


def run_soak(options: argparse.Namespace) -> bool:
    print(f"the samples grow in {options.out}/{options.seed}-*/samples.csv", flush=True)
    order = Order("local", options.seed, options.raftctl, kind=["three", kinds.LIMITED], soak_minutes=options.minutes)
    result, directory = search.run(order, options.out)
    if result.rule:
        print(f"{result.rule}: {result.detail}\nsee {directory}/transcript.txt")
    with open(directory / "samples.csv") as file:
        samples = [{name: float(value) for name, value in row.items()} for row in csv.DictReader(file)]
    table, is_bounded = growth.judge(samples)
    print(f"{result.writes} writes, {result.days} days on the calendar", *table, sep="\n")
    return is_bounded and not result.rule


def main() -> None:
    options = parse()
    if os.geteuid() != 0:
        sys.exit("run this as root, because each life gets namespaces of its own")
    options.out = options.out.resolve()
    options.out.mkdir(parents=True, exist_ok=True)
    builds.build()
    sys.exit(0 if options.run(options) else 1)


if __name__ == "__main__":
    main()
