#!/usr/bin/python3
"""Times each feature of raftctl at two sizes and beside etcd, and prints the worst gap first.

README.md beside this file explains the figures. Exits with 1 unless every job has run and met its aims.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import jobs_clusters
import jobs_data
import jobs_etcd
import jobs_offline
from bed import Bed, Cost, Step, descendants
from gaps import Gap, Result, gaps_of, worst_first
from model import Given, Job

JOBS = [*jobs_data.JOBS, *jobs_etcd.JOBS, *jobs_offline.JOBS, *jobs_clusters.JOBS]
# A job on a shared bed is repeated within both limits, and its cheapest run counts.
REPEATS_MAX, REPEAT_SECONDS = 3, 0.4


def main() -> int:
    options = parse_options()
    # An exception ends the servers on its way out.
    for number in [signal.SIGTERM, signal.SIGHUP]:
        signal.signal(number, signal.default_int_handler)
    results = {}
    for job in selected(options.only):
        sizes = job.given.sizes(options.scale)
        results[job.name] = Result(job, sizes, job.count(sizes, options.scale))
    if options.list:
        print(*results, sep="\n")
        return 0
    for group in groups(list(results.values())):
        began = time.monotonic()
        for _ in range(options.rounds):
            for size in group[0].sizes:
                measure(group, size, False, options)
            measure([result for result in group if result.job.etcd], group[0].sizes[-1], True, options)
        print(f"{time.monotonic() - began:5.1f} s  {'; '.join(one.job.name for one in group)}", file=sys.stderr)
        for result in group:
            for failure in result.failures:
                print(f"FAILED   {result.job.name}: {failure}", file=sys.stderr)
    gaps = [gap for result in results.values() for gap in gaps_of(result, results)]
    if not options.only:
        gaps += [Gap(command, "no job runs this command", "FAILED") for command in untimed(options.binary)]
    (print_json if options.output == "json" else print_tables)(worst_first(gaps), results)
    return int(any(gap.verdict != "met" for gap in gaps))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=lambda path: Path(path).resolve(), help="raftctl, as a release build")
    parser.add_argument("--only", type=re.compile, metavar="PATTERN", help="run the jobs whose names match")
    parser.add_argument("--list", action="store_true", help="print the names of the jobs")
    parser.add_argument("--scale", type=float, default=1, help="factor for all sizes")
    parser.add_argument("--seed", type=int, default=1, help="seed of keys and values")
    parser.add_argument("--rounds", type=int, default=1, help="run everything so often, and keep the cheapest runs")
    parser.add_argument(
        "--profile", action="store_true", help="print what `perf` finds at the large size; it adds to the cost"
    )
    parser.add_argument("-o", "--output", choices=["table", "json"], default="table")
    options = parser.parse_args()
    if not options.binary.is_file():
        parser.error(f"{options.binary} is no file")
    if options.scale <= 0 or options.rounds < 1:
        parser.error("--scale and --rounds must be positive")
    if not selected(options.only):
        parser.error("no job matches --only; --list prints their names")
    return options


def selected(pattern: re.Pattern[str] | None) -> list[Job]:
    """The matching jobs, and those that they are compared with."""
    assert len({job.name for job in JOBS}) == len(JOBS), "the names of jobs differ"
    matching = [job for job in JOBS if not pattern or pattern.search(job.name)]
    names = {job.name for job in matching}
    for _ in JOBS:
        names |= {job.against[0] for job in JOBS if job.against and job.name in names}
    return [job for job in JOBS if job.name in names]


def groups(results: list[Result]) -> list[list[Result]]:
    """The jobs that run on one bed."""
    found: dict[Given | str, list[Result]] = {}
    for result in results:
        found.setdefault(result.job.given if result.job.given.is_shared else result.job.name, []).append(result)
    return list(found.values())


def measure(group: list[Result], size: int, is_etcd: bool, options: argparse.Namespace) -> None:
    waiting = [result for result in group if not result.failures]
    place = f"{'etcd' if is_etcd else 'raftctl'} at size {size}"
    # A failed job may have spoilt its bed, so the later ones get a new one.
    while waiting:
        blamed = list(waiting)
        try:
            with (
                tempfile.TemporaryDirectory(prefix="b") as folder,
                contextlib.closing(Bed(options.binary, Path(folder), is_etcd, size, options.seed)) as bed,
            ):
                for step in group[0].job.given.steps:
                    bed.do(step)
                while waiting:
                    blamed = waiting[:1]
                    record(waiting[0], bed, options.profile)
                    waiting.pop(0)
        # The clients raise errors of many kinds, and each belongs in the report.
        except Exception as error:  # noqa: BLE001
            for result in blamed:
                result.failures.append(f"{place}: {type(error).__name__}: {' '.join(str(error).split())}")
            waiting = [result for result in waiting if not result.failures]


def record(result: Result, bed: Bed, has_profile: bool) -> None:
    job = result.job
    bed.items = result.items[result.sizes.index(bed.size)]
    step: Step = job.etcd if bed.is_etcd and not isinstance(job.etcd, bool) else job.do
    has_profile = has_profile and not bed.is_etcd and bed.size == result.sizes[-1]
    earlier = result.etcd if bed.is_etcd else result.costs.get(bed.size)
    costs, began = [earlier] if earlier else [], time.monotonic()
    for _ in range(REPEATS_MAX if job.given.is_shared and not has_profile else 1):
        bed.forget()
        if job.before:
            bed.do(job.before)
        with profile(bed, job.name) if has_profile else contextlib.nullcontext():
            costs.append(bed.measure(step))
        if job.check:
            bed.do(job.check)
        if time.monotonic() - began > REPEAT_SECONDS:
            break
    cheapest = min(costs, key=lambda cost: cost.cpu_s)
    if bed.is_etcd:
        result.etcd = cheapest
    else:
        result.costs[bed.size] = cheapest


@contextlib.contextmanager
def profile(bed: Bed, name: str) -> Iterator[None]:
    """Prints the functions of the nodes and commands with the most samples."""
    pids = ",".join(map(str, [os.getpid(), *descendants()]))
    bed.shell(f"perf record -qF 2000 -o perf.data -p {pids} & echo $! >perf.pid; eventually test -s perf.data")
    yield
    bed.shell('kill -INT "$(<perf.pid)"; eventually test ! -e "/proc/$(<perf.pid)"')
    report = bed.shell(
        "perf report -i perf.data --stdio -q --sort comm,symbol | grep -v '% *python' | sed 's/[ -]*$//'"
    )
    print(f"profile of {name}:", *report.read_text().splitlines()[:15], sep="\n", file=sys.stderr)


def untimed(binary: Path, *parents: str) -> list[str]:
    """The commands in the help that no job runs."""
    text = subprocess.run([binary, *parents, "--help"], capture_output=True, text=True, check=True).stdout
    listing = re.split(r"(?m)^(?:Arguments|Options|Examples):", text)[0]
    # The commands below `submit` are also at the top level.
    names = [] if parents == ("submit",) else re.findall(r"(?m)^  ([a-z][a-z-]*)  ", listing)
    assert names or parents, "the help lists commands"
    below = [command for name in names for command in untimed(binary, *parents, name)]
    command = " ".join(["raftctl", *parents])
    is_timed = any(re.search(rf"{command}(?![\w-])", job.do) for job in JOBS if isinstance(job.do, str))
    return below if names or is_timed else [command]


def print_json(gaps: list[Gap], results: dict[str, Result]) -> None:
    jobs = {
        name: {
            "raftctl": [{"size": size, **dataclasses.asdict(cost)} for size, cost in result.costs.items()],
            "etcd": result.etcd and dataclasses.asdict(result.etcd),
            "items": result.items,
        }
        for name, result in results.items()
    }
    print(json.dumps({"gaps": [dataclasses.asdict(gap) for gap in gaps], "jobs": jobs}, indent=1))


def print_tables(gaps: list[Gap], results: dict[str, Result]) -> None:
    width = max(len(gap.job) for gap in gaps)
    print(f"verdict   ratio   aim  {'job':{width}}  gap")
    for gap in gaps:
        figures = "" if gap.ratio is None else f"{gap.ratio:7.2f} {gap.aim:5g}"
        print(f"{gap.verdict:7} {figures:13}  {gap.job:{width}}  {gap.what}")
    print(f"\n{'job':{width}}  system      size  node CPU ms  command CPU ms  wall ms  node MiB  command MiB")
    for name in dict.fromkeys(gap.job for gap in gaps if gap.job in results):
        result = results[name]
        for size, cost in result.costs.items():
            print(f"{name:{width}}  raftctl {size:8} {columns(cost)}")
        if result.etcd:
            print(f"{name:{width}}  etcd    {result.sizes[-1]:8} {columns(result.etcd)}")


def columns(cost: Cost) -> str:
    times = f"{cost.node_cpu_s * 1000:12.1f} {cost.command_cpu_s * 1000:15.1f} {cost.wall_s * 1000:8.0f}"
    return f"{times} {cost.node_mib:9.0f} {cost.command_mib:12.0f}"


if __name__ == "__main__":
    sys.exit(main())
