"""Steps that start servers and give them data."""

import json
from collections.abc import Callable

from bed import Bed, Step, free_ports
from clients import Grpc, many, rpc
from model import shared

PUT = "put {key} {value}"


def cluster(nodes: int = 0, options: str = "") -> Step:
    """Starts raftctl or etcd with default settings. Without a number, the size is the number of nodes."""

    def start(bed: Bed) -> None:
        count = nodes or bed.size
        if bed.is_etcd:
            start_etcd(bed, count)
        else:
            bed.shell(f"raftctl cluster up -d --nodes {count} --etcd 127.0.0.1:0 {options}")
            members = json.loads(bed.shell("raftctl status --wait healthy -o json").read_text())["members"]
            use_ports(bed, [int(member["etcd"].rsplit(":", 1)[1]) for member in members])

    return start


def start_etcd(bed: Bed, count: int) -> None:
    ports = free_ports(2 * count)
    clients, peers = ([f"http://127.0.0.1:{port}" for port in half] for half in [ports[:count], ports[count:]])
    members = ",".join(f"e{number}={peer}" for number, peer in enumerate(peers, 1))
    for number, (client, peer) in enumerate(zip(clients, peers, strict=True), 1):
        (bed.folder / f"etcd{number}.sh").write_text(
            f"exec etcd --name e{number} --data-dir etcd/{number} --initial-cluster {members} --listen-peer-urls {peer}"
            f" --initial-advertise-peer-urls {peer} --listen-client-urls {client} --advertise-client-urls {client}"
        )
    use_ports(bed, ports[:count])
    bed.shell(f"etcd --version; etcd_start {{1..{count}}}; etcd_write")


def use_ports(bed: Bed, ports: list[int]) -> None:
    bed.port = ports[0]
    bed.variables["ETCDCTL_ENDPOINTS"] = ",".join(f"127.0.0.1:{port}" for port in ports)


NODE, THREE = cluster(1), cluster(3)


def rows(form: str, head: str = "", tail: str = "", pairs: Callable[[Bed], list[tuple[str, str]]] = Bed.pairs) -> Step:
    """Writes the file `rows`, with one line for each pair. `{key}`, `{value}` and `{i}` are replaced."""

    def write(bed: Bed) -> None:
        pattern = form.replace("%", "%%")
        for name in ["key", "value", "i"]:
            pattern = pattern.replace(f"{{{name}}}", f"%({name})s")
        lines = (pattern % {"key": key, "value": value, "i": i} for i, (key, value) in enumerate(pairs(bed), 1))
        (bed.folder / "rows").write_text("".join(f"{line}\n" for line in [head, *lines, tail] if line))

    return write


def sample(form: str) -> Step:
    return rows(form, pairs=Bed.sample)


def steps(*all_steps: Step) -> Step:
    def do(bed: Bed) -> None:
        for step in all_steps:
            bed.run(step)

    return do


def fill(bed: Bed) -> None:
    if bed.is_etcd:
        Grpc(bed).put_in_batches(bed.pairs())
    else:
        bed.run(steps(rows(PUT), "raftctl submit -f rows"))


def mark(bed: Bed) -> None:
    """Notes the revision: raftctl's own in $MARK, and that of the etcd API in $ETCD_MARK."""
    if not bed.is_etcd:
        bed.variables["MARK"] = bed.shell("raftctl put mark here").read_text().split()[1]
    bed.variables["ETCD_MARK"] = str(Grpc(bed).revision())


def mark_end(bed: Bed) -> None:
    """Notes raftctl's revision in $END, and changes a key after it."""
    if not bed.is_etcd:
        bed.variables["END"] = bed.shell("raftctl put end here; raftctl put last 1").read_text().split()[1]


def change_a_few(bed: Bed) -> None:
    Grpc(bed).put((key, "changed") for key, _ in bed.pairs()[:5])


def grant_leases(bed: Bed) -> None:
    """Their ids begin at 1."""
    if bed.is_etcd:
        many(Grpc(bed).leases.LeaseGrant, (rpc.LeaseGrantRequest(ID=i + 1, TTL=3600) for i in range(bed.size)))
    else:
        bed.shell("""printf '{"op":"grant","ttl_ms":3600000,"lease":"%x"}\\n' $(seq "$N") | raftctl pipe""")


def write_each(bed: Bed) -> None:
    """Unlike `fill`, this gives etcd one revision for each key."""
    if bed.is_etcd:
        Grpc(bed).put(bed.pairs())
    else:
        fill(bed)


KEYS = shared(10_000, NODE, fill)
# All of these changes fit into the default history.
HISTORY = shared(3_000, NODE, "etcdctl put old green", mark, write_each, mark_end)
LEASES = shared(3_000, NODE, grant_leases)
