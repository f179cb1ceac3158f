#!/usr/bin/python3
"""Prints the manual's tables of all features from the JSON of `run.py`. A later file replaces earlier jobs.

benches/features/table.py RESULTS.json...
"""

import json
import sys
from pathlib import Path
from typing import Any

import jobs_clusters
import jobs_data
import jobs_etcd
import jobs_offline

SUBJECTS = {
    "Reads and writes": jobs_data.JOBS,
    "The etcd API": jobs_etcd.JOBS,
    "Commands without a cluster": jobs_offline.JOBS,
    "Operating a cluster": jobs_clusters.JOBS,
}


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    runs = {job: run for name in sys.argv[1:] for job, run in json.loads(Path(name).read_text())["jobs"].items()}
    for subject, jobs in SUBJECTS.items():
        print(f"\n### {subject}\n\n| job | size | times | raftctl | etcd |\n| --- | --: | --: | --: | --: |")
        for job in jobs:
            run = runs.get(job.name)
            # A job that has failed lacks its largest size.
            if not run or len(run["raftctl"]) != len(run["items"]):
                sys.exit(f"the job {job.name} is missing, or has failed")
            large, times = run["raftctl"][-1], f"{run['items'][-1]:,}" if job.items else ""
            print(f"| {job.name} | {large['size']:,} | {times} | {cpu_ms(large)} | {cpu_ms(run['etcd'])} |")


def cpu_ms(cost: dict[str, Any] | None) -> str:
    return f"{(cost['node_cpu_s'] + cost['command_cpu_s']) * 1000:,.0f}" if cost else ""


if __name__ == "__main__":
    main()
