"""Commands that need no running cluster."""

import json

from bed import Bed
from model import Job, own, shared
from states import NODE, THREE, fill, mark, mark_end, rows

STOP = "raftctl cluster down"
LOG = shared(10_000, NODE, mark, fill, mark_end, "raftctl snapshot save saved", STOP, "raftctl log export n1 >export")
LOGS = shared(5_000, THREE, fill, "raftctl put last 1", STOP)
# The size is the number of calls.
NOTHING = shared(3, "raftctl config init")
RESTORE = "--new-cluster c$RANDOM$RANDOM --data-dir new --name n1 --listen 127.0.0.1:7101"
PROGRAM = "python3 $ROOT/examples/programs/bank.py"


def etcd_files(bed: Bed) -> None:
    """Leaves the directory and a backup of an etcd, also where raftctl is measured."""
    was_etcd, bed.is_etcd = bed.is_etcd, True
    for step in [NODE, fill, "etcdctl snapshot save etcd.db; etcd_stop TERM 1"]:
        bed.run(step)
    bed.is_etcd = was_etcd


ETCD_FILES = shared(5_000, etcd_files)


def history(has_unknown: bool) -> Job:
    """Alternating puts and gets of one key, perhaps after a put that never took effect."""

    def write(bed: Bed) -> None:
        lost = {
            "process": 2,
            "operation": "put",
            "value": "lost",
            "call_us": 1,
            "return_us": None,
            "outcome": "unknown",
        }
        lines: list[dict[str, object]] = [dict(lost)] if has_unknown else []
        for at in range(10, 20 * bed.size, 20):
            put = {"process": 0, "operation": "put", "value": str(at), "result": "written"}
            get = {"process": 1, "operation": "get", "answer": str(at), "result": "value"}
            lines += [
                {**one, "call_us": us, "return_us": us + 5, "outcome": "ok"} for one, us in [(put, at), (get, at + 10)]
            ]
        common = {"schema": "raftctl.operation/v1", "key": "k"}
        (bed.folder / "rows").write_text("".join(f"{json.dumps(common | line)}\n" for line in lines))

    name = "check a history"
    return Job(
        name + " with an unknown write" * has_unknown,
        shared(3_000, write),
        "raftctl check linearizable --history rows",
        "says linearizable",
        against=(name, 2) if has_unknown else None,
    )


def plain(name: str, line: str, pattern: str) -> Job:
    """A command without an input that could grow. Each call prints the pattern."""
    return Job(name, NOTHING, f"""each 'rm -rf new; {line} >one; grep -cE "{pattern}" one'""", "printed $N '^[1-9]'")


JOBS = [
    Job("log verify", LOG, "raftctl log verify n1", "says intact"),
    Job("log show", LOG, "raftctl log show n1 --all", "printed $N ' put .?k/'"),
    Job("log show json", LOG, "raftctl log show n1 --all -o json", "listed $N"),
    Job("log show csv", LOG, "raftctl log show n1 --all -o csv", "listed $N", against=("log show json", 2)),
    Job(
        "log show --reverse",
        LOG,
        "raftctl log show n1 --all --reverse -o json",
        "listed $N",
        against=("log show json", 2),
    ),
    Job("log show --tail", LOG, "raftctl log show n1 --tail 5", "says last"),
    Job("log show --key", LOG, "raftctl log show n1 --key last", "says last"),
    Job("log stat", LOG, "raftctl log stat n1 --by key", "says k/"),
    Job("log state", LOG, "raftctl log state n1 -o json", "listed $N"),
    Job("log state --diff", LOG, "raftctl log state n1 --at $MARK --diff $END -o json", "listed $N"),
    Job("log bisect", LOG, "raftctl log bisect n1 --until 'key=last value=1'", "says last"),
    Job("log export", LOG, "raftctl log export n1", "cmp out export"),
    Job(
        "log import", LOG, "raftctl log import export --out new", "raftctl log show ./new --all -o json >out; listed $N"
    ),
    Job("log diff", LOGS, "raftctl log diff n1 n2 n3", "says identical"),
    Job("inspect", LOG, "raftctl inspect $NODE/data/log/*.seg", "says segment"),
    Job(
        "bundle",
        LOGS,
        "mkdir new; raftctl bundle new/b.tar --with-log",
        "raftctl log show new/b.tar:n1 --all -o json >out; listed $N",
    ),
    Job(
        "bundle --redact-values",
        LOGS,
        "mkdir new; raftctl bundle new/b.tar --with-log --redact-values",
        "raftctl log show new/b.tar:n1 --all -o json >out; listed $N",
    ),
    Job("view logs", LOGS, "raftctl view home/demo --save -", "says n1"),
    Job("snapshot verify", LOG, "raftctl snapshot verify saved", "says intact"),
    Job("snapshot show --items", LOG, "raftctl snapshot show saved --items -o json", "listed $N"),
    Job("snapshot show --sum", LOG, "raftctl snapshot show saved --sum", "says k/"),
    Job(
        "snapshot restore",
        LOG,
        f"raftctl snapshot restore saved {RESTORE}",
        "raftctl log state ./new -o json >out; listed $N",
    ),
    Job("snapshot save --from", LOGS, "raftctl snapshot save new --from home/demo/nodes/n?", "saved $N new"),
    Job(
        "snapshot verify of etcd",
        ETCD_FILES,
        "raftctl snapshot verify etcd.db",
        "says 'intact|MB|kB'",
        etcd="etcdctl snapshot status etcd.db",
    ),
    Job(
        "snapshot restore of etcd",
        ETCD_FILES,
        f"raftctl snapshot restore etcd.db {RESTORE}",
        "test -d new",
        etcd="etcdctl snapshot restore etcd.db --data-dir new",
    ),
    Job("rescue etcd", ETCD_FILES, "raftctl snapshot save new --from etcd", "saved $N new"),
    history(has_unknown=False),
    history(has_unknown=True),
    Job(
        "submit --dry-run",
        shared(10_000, rows("{key},{value}", "key,value")),
        "raftctl submit -f rows --input-format csv --dry-run 2>&1",
        "says 'would write'",
    ),
    Job("sim run", shared(10), "raftctl sim run $SEED --time ${N}s -o json", "says seed"),
    Job("sim swarm", shared(2), "raftctl sim swarm --seed $SEED --count $N --time 10s -o json", "says seed"),
    Job("view a seed", shared(4), "raftctl view $SEED --time ${N}s --save -", "says n1"),
    Job(
        "program check",
        shared(100, rows('{"open":"{key}","with":1}')),
        f"raftctl program check --calls rows --count $N --seed $SEED -- {PROGRAM} 2>&1",
        "says 'same|identical'",
    ),
    Job(
        "judge",
        own(5),
        "raftctl judge --level 1 --seeds $N -- python3 $ROOT/examples/raft-in-python/raft.py",
        "says pass",
    ),
    Job(
        "config check",
        shared(40, rows("  app{i}: {role: client, prefixes: [{key}]}", "cluster: demo\nnodes: 3\nclients:")),
        "raftctl config check rows 2>&1",
        "says OK",
    ),
    plain("config init", "raftctl config init -", "cluster:"),
    plain("config schema", "raftctl config schema", "properties"),
    plain("config view", "raftctl config view --file raftctl.yaml", "election_timeout"),
    plain("generate compose", "raftctl generate compose raftctl.yaml --out new; ls new", "compose"),
    plain("generate kubernetes", "raftctl generate kubernetes raftctl.yaml --image raftctl:1", "StatefulSet"),
    plain("explain", "raftctl explain E0201", "E0201"),
    plain("hunt", "raftctl hunt 3 --dir new", "n1"),
    plain("learn", "raftctl learn", "leader"),
    plain("completions", "raftctl completions bash", "complete"),
    plain("man", "raftctl man cluster up", "SYNOPSIS"),
    plain("version", "raftctl version", "raftctl"),
]
