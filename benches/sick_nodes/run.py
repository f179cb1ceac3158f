#!/usr/bin/env python3
"""Measures what real clients see while a node of raftctl or etcd runs but cannot serve.

Needs root and the programs of .ci/packages. README.md beside this file explains the rows and the figures.
"""

import argparse
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from aims import missed_aims
from bed import SICK, attempt, run
from builds import BUILT, PROGRAMS, build_clients
from clients import LIBRARIES
from faults import ROWS, frozen_disk
from figures import Result
from tables import print_row

# Time for a row, besides its fault.
ROW_SECONDS_MAX = 240
NAMESPACES = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--ipc", "--pid", "--kill-child", "--mount-proc"]


def main() -> int:
    options = parse_options()
    if "SICK_NODES_OWN_MOUNTS" not in os.environ:
        os.environ["SICK_NODES_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, "-u", *sys.argv])
    os.environ["PATH"] += ":/usr/sbin:/opt/raftctl-beds/haproxy/usr/sbin"
    # An exception thaws the disk on its way out.
    for number in [signal.SIGTERM, signal.SIGHUP]:
        signal.signal(number, signal.default_int_handler)
    version = subprocess.check_output([options.server, "--version"], text=True).splitlines()[0]
    is_etcd = version.startswith("etcd")
    build_clients(options.clients)
    failures = []
    for row in options.rows:
        print(f"## {row}, {version}\n")
        if is_etcd and not ROWS[row].runs_on_etcd:
            print("etcd has no such state.\n")
        elif result := measure(row, is_etcd, options):
            print_row(result)
            if options.check:
                failures += [f"{row}: {aim}" for aim in missed_aims(row, result, options.generous)]
        else:
            failures.append(f"{row}: not measured")
    print(f"Results and logs are in {options.out}.")
    for failure in failures:
        print(f"failed: {failure}")
    return 1 if failures else 0


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("server", help="binary of raftctl or etcd")
    add("--rows", nargs="+", choices=ROWS, default=list(ROWS), metavar="ROW", help="some of: %(choices)s")
    add("--clients", nargs="+", choices=LIBRARIES, default=LIBRARIES, metavar="CLIENT", help="some of: %(choices)s")
    add("--go-clients", type=int, default=30, help="Go clients with three endpoints, and behind the balancer (30 each)")
    add("--seconds", type=int, default=20, help="duration of a fault (20)")
    add("--check", action="store_true", help="exit with 1 if an aim is missed")
    add("--generous", action="store_true", help="with --check: allow longer pauses, and the loss of leases of 5 s")
    add("--out", type=Path, default=BUILT.parent / "results", help="folder for the result and the logs of each row")
    options = parser.parse_args()
    options.server = shutil.which(options.server) or parser.error(f"{options.server} is not a program")
    if options.seconds < 15 or options.go_clients < 3:
        parser.error("a fault needs 15 seconds to outlast a lease, and 3 Go clients to meet one of them")
    if os.geteuid() != 0:
        parser.error("namespaces and mounts need root")
    return options


def measure(row: str, is_etcd: bool, options: argparse.Namespace) -> Result | None:
    settings = {
        "name": row,
        "is_etcd": is_etcd,
        "libraries": [library for library in options.clients if not (is_etcd and library == "raftctl")],
        "go_clients": options.go_clients,
        "seconds": options.seconds,
    }
    kept = options.out / f"{row}.json"
    kept.unlink(missing_ok=True)
    with disks(can_freeze=ROWS[row].fault is frozen_disk) as folder:
        (folder / "logs").mkdir()
        for name, target in [("server", options.server), ("built", BUILT), ("programs", PROGRAMS)]:
            (folder / name).symlink_to(Path(target).resolve())
        # No variable of the caller may select a cluster or a proxy.
        variables = {"PATH": os.environ["PATH"], "HOME": str(folder), "RAFTCTL_HOME": str(folder / "home")}
        command = [*NAMESPACES, sys.executable, str(PROGRAMS.parent / "measure.py"), json.dumps(settings)]
        try:
            subprocess.run(command, cwd=folder, env=variables, check=True, timeout=ROW_SECONDS_MAX + options.seconds)
        except subprocess.SubprocessError as error:
            print(error, file=sys.stderr)
            return None
        finally:
            shutil.copytree(folder / "logs", options.out / row, dirs_exist_ok=True)
        shutil.copy(folder / "result.json", kept)
    result: Result = json.loads(kept.read_text())
    return result


@contextlib.contextmanager
def disks(can_freeze: bool) -> Iterator[Path]:
    """A folder in memory, so that other users of the real disk add no faults. The sick node gets its own file system."""
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="sick-nodes-", dir="/tmp")))
        run(f"mount -t tmpfs -o size=8g,mode=755 tmpfs {folder}")
        stack.callback(run, f"umount --lazy {folder}")
        if can_freeze:
            run(f"mkfs.ext4 -q {folder}/image 4g")
            run(f"mount --mkdir -o loop {folder}/image {folder}/{SICK}")
            # A killed row cannot thaw it, and its node could then never exit.
            stack.callback(attempt, f"fsfreeze --unfreeze {folder}/{SICK}")
        else:
            run(f"mount --mkdir -t tmpfs -o size=4g,mode=755 tmpfs {folder}/{SICK}")
        yield folder


if __name__ == "__main__":
    sys.exit(main())
