"""The life of a cluster, here and over SSH: starts, elections, members, certificates, backups and recoveries."""

from bed import Bed, free_ports
from model import Given, Job, own, shared
from states import NODE, PUT, THREE, cluster, fill, rows

ONE_FILLED, THREE_FILLED = own(10_000, NODE, fill), own(10_000, THREE, fill)
RUNNING = shared(5_000, THREE, fill)
# The size is the number of nodes.
NODES = (1, 3, 9)
WRITE = "raftctl put ready yes"
FOLLOWER = "raftctl leader transfer --to n1"
CALLS = 5


def free_port(bed: Bed) -> None:
    bed.variables["LISTEN"] = f"127.0.0.1:{free_ports(1)[0]}"


def boot_hosts(bed: Bed, count: int = 3) -> None:
    names = [f"n{number + 1}" for number in range(count)]
    bed.cleanup.callback(bed.shell, "$ROOT/tests/beds/hosts down hosts")
    bed.shell(f"$ROOT/tests/beds/hosts up hosts {' '.join(names)}")
    nodes = ", ".join(f"{{name: {name}, host: root@{name}}}" for name in names)
    (bed.folder / "prod.yaml").write_text(f"cluster: prod\nnodes: [{nodes}]\n")
    bed.variables["RAFTCTL_CLUSTER"] = "prod"


def observed(name: str, line: str, pattern: str, etcd: str = "") -> Job:
    """A command at a cluster with more and more keys. Each call prints the pattern."""
    do, on_etcd = (f"""each '{one} &>one; grep -cE "{pattern}" one'""" for one in [line, etcd])
    return Job(name, RUNNING, do, "printed $ITEMS '^[1-9]'", etcd=bool(etcd) and on_etcd, items=CALLS)


ARCHIVE_FILE = """(umask 077; openssl rand -hex 32 >key)
    echo "{cluster: demo, nodes: 1, backup: {to: $HOME/store, key_file: key}}" >demo.yaml; mkdir store"""
ARCHIVING = (ARCHIVE_FILE, "raftctl cluster up -d demo.yaml")
ARCHIVE = shared(5_000, *ARCHIVING, "raftctl put mark 1", fill, "raftctl snapshot check demo.yaml")
FROM_ARCHIVE = "$HOME/store --key-file key"
CLIENTS = rows("  app{i}: {role: client, prefixes: [{key}]}", "cluster: demo\nnodes: 1\netcd: 127.0.0.1:0\nclients:")
DECLARED = (NODE, CLIENTS, "raftctl config apply rows --yes")
HOSTS = shared(5_000, boot_hosts, "laptop raftctl cluster up prod.yaml", rows(PUT), "laptop raftctl submit -f rows")
ADDRESS = "raftctl member list | grep -m1 -oE '127.0.0.1:[0-9]+' >address"
CLUSTER_ID = "raftctl status -o json | jq -r .cluster_id >id"
PAIR = cluster(2, "--witness $HOME/witness")
# The cluster returns from a copy, after its successor has written to the store.
REPLACED = (
    *ARCHIVING,
    "raftctl snapshot check demo.yaml; raftctl cluster down; cp -a home/demo image",
    "raftctl cluster up -d demo.yaml --fresh --restore store --yes",
    fill,
    "raftctl snapshot check demo.yaml; raftctl cluster down; rm -r home/demo; mv image home/demo",
    "raftctl cluster up -d demo.yaml || true",
)
OTHER_BUILD = "cp bin/raftctl other; echo >>other"
RUNNING_BINARY = "laptop ssh n1 'cat /proc/$(systemctl show -p MainPID --value raftctl-prod-n1)/exe'"
ON_HOSTS = "same $(laptop raftctl scan k/ --count) $N"

JOBS = [
    Job(
        "cluster up",
        Given(1, (), fixed_sizes=NODES),
        f"raftctl cluster up -d --nodes $N; {WRITE}",
        "raftctl status --check",
        waits=True,
    ),
    Job(
        "cluster run",
        Given(1, (), fixed_sizes=NODES),
        f"raftctl cluster run --nodes $N -- {WRITE}",
        "says revision",
        waits=True,
    ),
    Job(
        "cluster down",
        Given(1, (cluster(),), fixed_sizes=NODES),
        "raftctl cluster down",
        "! raftctl status --check --timeout 1s",
        waits=True,
    ),
    Job(
        "cluster restart --rolling",
        Given(1, (cluster(),), fixed_sizes=(3, 5, 9)),
        "raftctl cluster restart --rolling",
        "raftctl status --check",
        waits=True,
    ),
    Job(
        "restart a sole voter",
        ONE_FILLED,
        f"raftctl cluster stop n1; raftctl cluster start n1; {WRITE}",
        "stored $N",
        etcd="etcd_stop TERM 1; etcd_start 1; etcd_write",
        waits=True,
    ),
    Job(
        "restart after a crash",
        THREE_FILLED,
        f"raftctl cluster kill n1 n2 n3; raftctl cluster start; {WRITE}",
        "stored $N",
        etcd="etcd_stop KILL 1 2 3; etcd_start 1 2 3; etcd_write",
        waits=True,
    ),
    Job(
        "elect after a crash",
        THREE_FILLED,
        f"raftctl cluster kill leader; {WRITE}",
        "stored $N",
        etcd='etcd_stop KILL "$(etcd_leader)"; etcd_write',
        waits=True,
    ),
    Job(
        "elect after a partition",
        THREE_FILLED,
        f"raftctl cluster isolate n1; {WRITE}; raftctl leader; raftctl cluster heal",
        "says ^n[23]",
        FOLLOWER,
    ),
    Job(
        "leader transfer",
        RUNNING,
        "each 'raftctl leader transfer --to n$((i % 2 + 1))'",
        "printed $ITEMS '^n[12]$'",
        FOLLOWER,
        items=CALLS,
        waits=True,
    ),
    Job(
        "catch up",
        own(5_000, THREE, FOLLOWER, "raftctl cluster stop n3", fill),
        "raftctl cluster start n3 --wait healthy",
        "holds $N --node n3 --consistency stale",
        waits=True,
    ),
    Job(
        "cluster scale",
        ONE_FILLED,
        "raftctl cluster scale 3 --yes",
        "holds $N --node n3 --consistency stale",
        waits=True,
    ),
    Job(
        "join",
        own(10_000, NODE, fill, free_port),
        "raftctl token create | raftctl join - --name n2 --listen $LISTEN --data-dir new --prepare; (raftctl node --data-dir new &>n2.log &); eventually holds $N --node n2 --consistency stale",
        "raftctl member list >out; says n2",
    ),
    Job(
        "member demote, promote and remove",
        THREE_FILLED,
        "raftctl member demote n3 --yes; raftctl member promote n3; raftctl member remove n3 --yes; raftctl leave n2 --yes",
        "raftctl member list >out; printed 1 voter",
        FOLLOWER,
        waits=True,
    ),
    Job(
        "cluster pause and fault",
        RUNNING,
        "raftctl cluster pause n3; raftctl cluster resume n3; raftctl cluster fault n3 --late 1ms; raftctl cluster heal",
        "raftctl status --wait healthy",
        FOLLOWER,
    ),
    observed("status", "raftctl status", "n1|true", "etcdctl endpoint status"),
    observed("cluster status", "raftctl cluster status", "n1"),
    observed("cluster ls", "raftctl cluster ls", "demo"),
    observed("cluster env", "raftctl cluster env", "RAFTCTL_CLUSTER"),
    observed("cluster logs", "raftctl cluster logs", "n1"),
    observed("member list", "raftctl member list", "n1|e1", "etcdctl member list"),
    observed("member allow-stop", "raftctl member allow-stop n3 --dry-run", "n3"),
    observed("events", "raftctl events", "leader"),
    observed("explain leader", "raftctl explain leader", "term"),
    observed("metrics", "raftctl metrics", "raftctl_"),
    observed("cert show", "raftctl cert show", "n1"),
    observed("config export", "raftctl config export", "election_timeout"),
    observed("generate prometheus", "raftctl generate prometheus --out new --force; ls new", "yml|yaml"),
    observed("generate systemd", "raftctl generate systemd --data-dir $NODE", "ExecStart"),
    Job("top", RUNNING, "raftctl top", "says n1"),
    Job("doctor", RUNNING, "raftctl doctor", "says sync"),
    Job(
        "snapshot save",
        own(5_000, NODE, fill),
        "raftctl snapshot save new",
        "saved $N new",
        etcd="etcdctl snapshot save new",
    ),
    Job(
        "cluster up --restore",
        own(10_000, NODE, fill, "raftctl snapshot save saved; raftctl cluster down"),
        "raftctl cluster up -d --name copy --nodes 3 --restore saved",
        "holds $N --cluster copy",
        waits=True,
    ),
    Job(
        "recover",
        own(5_000, THREE, FOLLOWER, fill, "raftctl cluster down"),
        "raftctl recover scan n1 --out n1.json; raftctl recover plan n1.json --lost n2,n3 --out plan.json; raftctl recover report plan.json; raftctl recover apply plan.json --data-dir $NODE --new-data-dir new --yes",
        "raftctl log state ./new -o json >out; listed $N",
    ),
    Job(
        "archive upload",
        own(5_000, *ARCHIVING),
        "raftctl submit -f rows; raftctl snapshot check demo.yaml",
        f"saved $N {FROM_ARCHIVE}",
        rows(PUT),
    ),
    Job("archive check", ARCHIVE, "raftctl snapshot check demo.yaml 2>&1", "says 'restores all'"),
    Job("archive list", ARCHIVE, "raftctl snapshot list demo.yaml", "says demo"),
    Job("archive verify", ARCHIVE, f"raftctl snapshot verify {FROM_ARCHIVE}", "says intact"),
    Job(
        "archive restore",
        ARCHIVE,
        f"raftctl snapshot restore {FROM_ARCHIVE} --copy --new-cluster c$RANDOM$RANDOM --data-dir new --name n1 --listen 127.0.0.1:7101",
        "raftctl log state ./new -o json >out; listed $N",
    ),
    Job(
        "config apply",
        own(40, NODE, CLIENTS),
        "raftctl cluster diff rows || true; raftctl config apply rows --yes",
        "raftctl config export >out; listed $N",
    ),
    Job(
        "config set",
        own(3, NODE),
        "each 'raftctl config set raft.election_timeout=$((600 + i))ms --yes'; raftctl config history",
        "says $((600 + N))ms",
    ),
    Job("cert issue", own(10, *DECLARED), "raftctl cert issue --all --out new", "same $(ls new | wc -l) $N"),
    Job(
        "cert rotate",
        Given(1, (cluster(),), fixed_sizes=NODES),
        "raftctl cert rotate --ca --yes",
        "raftctl cert show >out; printed 2 ' authority '",
        waits=True,
    ),
    Job(
        "cert revoke",
        own(40, *DECLARED, "raftctl put one 1; raftctl cert issue --name app1"),
        "raftctl cert revoke app1",
        "! raftctl get one --identity app1 2>out; says revoked",
    ),
    Job(
        "cert sign",
        shared(2, NODE, "cp -r $NODE/identity ca; cp ca/cert.pem node.pem"),
        "each 'raftctl cert sign --ca ca node.pem --yes'",
        "! cmp node.pem ca/cert.pem",
    ),
    Job(
        "token",
        own(3, NODE),
        "each 'raftctl token create' >tokens; raftctl token list | awk 'NR > 1 {print $1}' | xargs -n1 raftctl token revoke",
        "same $(wc -l <tokens) $N; raftctl token list >out; printed 0 voter",
    ),
    Job(
        "context",
        shared(2, NODE, "raftctl cert issue --role admin --name ops", ADDRESS),
        "each 'raftctl context add c$i --endpoint $(<address) --identity ops; raftctl context use c$i'; raftctl context ls; each 'raftctl context rm c$i'",
        "printed $N '\\bc[0-9]+ '",
    ),
    Job(
        "elect with a witness", own(5_000, PAIR, fill), f"raftctl cluster kill leader; {WRITE}", "holds $N", waits=True
    ),
    Job(
        "recover fence",
        own(5_000, PAIR, fill, CLUSTER_ID, "raftctl cluster down"),
        "raftctl recover fence $HOME/witness --cluster-id $(<id) --yes 2>&1",
        "says fenced",
    ),
    Job(
        "snapshot keep-cluster",
        own(2_000, *REPLACED),
        "raftctl snapshot keep-cluster demo.yaml --yes -o json",
        """says '"changed": true'""",
    ),
    Job(
        "ssh cluster up",
        Given(1, (lambda bed: boot_hosts(bed, bed.size),), fixed_sizes=(1, 2, 5)),
        "laptop raftctl cluster up prod.yaml",
        "laptop raftctl status --check",
        waits=True,
    ),
    Job("ssh cluster up, unchanged", HOSTS, "laptop raftctl cluster up prod.yaml", ON_HOSTS, waits=True),
    Job("ssh cluster restart", HOSTS, "laptop raftctl cluster restart --rolling", ON_HOSTS, waits=True),
    Job("ssh cluster logs", HOSTS, "laptop raftctl cluster logs", "says n1"),
    Job("ssh bundle", HOSTS, "laptop raftctl bundle ./new", "raftctl inspect ./new >out; says n1"),
    Job(
        "ssh recover",
        own(5_000, *HOSTS.steps, "for host in n2 n3; do $ROOT/tests/beds/hosts wipe hosts $host; done"),
        "laptop raftctl recover prod.yaml --yes",
        ON_HOSTS,
        waits=True,
    ),
    Job(
        "ssh cluster upgrade",
        own(5_000, *HOSTS.steps, OTHER_BUILD),
        "laptop raftctl cluster upgrade prod.yaml --binary other --yes",
        f"{RUNNING_BINARY} | cmp - other; {ON_HOSTS}",
        waits=True,
    ),
]
