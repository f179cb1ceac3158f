"""Builds the programs that lives need, once for all of them."""

import fcntl
import subprocess
from pathlib import Path

PROGRAMS = Path(__file__).resolve().parent / "programs"
BUILT = Path(__file__).resolve().parents[2] / "target/lives/built"
# `.ci/guides` has installed etcd's Go client there.
GO = "/opt/raftctl-beds/guides/go"
BUILD = f"""
cp --archive --update {GO}/project/. "$0/holder.go" .
source {GO}/environment
go build -o holder holder.go
[ join_group.so -nt "$0/join_group.c" ] || cc -shared -fPIC -o join_group.so "$0/join_group.c"
"""


def build() -> None:
    BUILT.mkdir(parents=True, exist_ok=True)
    with open(BUILT / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run(["bash", "-ec", BUILD, str(PROGRAMS)], cwd=BUILT, check=True)
