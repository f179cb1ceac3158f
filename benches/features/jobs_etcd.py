"""The etcd API, over gRPC, JSON and WebSockets. Each job also runs on etcd."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from bed import Bed, Step, require, wait_until
from clients import PREFIX, Grpc, Http, many, put_request, receive, rpc, websocket_watch
from model import Given, Job, own, shared
from states import HISTORY, KEYS, LEASES, NODE, change_a_few, fill, grant_leases, mark

PAGE = 500
CHANGED = shared(20_000, NODE, fill, mark, change_a_few)
EMPTY = own(300, NODE)


def both(name: str, given: Given, do: Step, check: Step | None = None, **options: Any) -> Job:
    return Job(f"etcd {name}", given, do, check, etcd=True, **options)


def marked(bed: Bed) -> int:
    return int(bed.variables["ETCD_MARK"])


def read_all(limit: int) -> Step:
    """Reads all keys at the marked revision, in pages as Kubernetes does. A limit of 0 reads one range."""

    def read(bed: Bed) -> None:
        kv, start, found = Grpc(bed).kv, b"k/", list[tuple[str, str]]()
        while True:
            page = kv.Range(rpc.RangeRequest(key=start, range_end=b"k0", limit=limit, revision=marked(bed)))
            require(page.count == bed.size - len(found), "a page counts the remaining keys")
            found += [(pair.key.decode(), pair.value.decode()) for pair in page.kvs]
            if not page.more:
                break
            start = page.kvs[-1].key + b"\0"
        require(found == sorted(bed.pairs()), "the pages show the state before the changes")

    return read


def ranges(holds: Callable[[Bed, Any], object], request: Callable[[Bed], dict[str, Any]]) -> Step:
    """Sends one request for each item."""

    def read(bed: Bed) -> None:
        answers = many(Grpc(bed).kv.Range, [rpc.RangeRequest(**request(bed))] * bed.items)
        require(all(holds(bed, answer) for answer in answers), "each range has the right answer")

    return read


def first_key(**options: Any) -> Step:
    return ranges(lambda _, answer: len(answer.kvs) == 1, lambda _: {**PREFIX, "limit": 1, **options})


def gets(bed: Bed) -> None:
    answers = many(Grpc(bed).kv.Range, (rpc.RangeRequest(key=key.encode()) for key, _ in bed.sample()))
    require([one.kvs[0].value.decode() for one in answers] == [value for _, value in bed.sample()], "gets are right")


def creations(bed: Bed) -> None:
    def creation(pair: tuple[str, str]) -> Any:
        is_new = rpc.Compare(key=pair[0].encode(), target=rpc.Compare.MOD, mod_revision=0)
        return rpc.TxnRequest(compare=[is_new], success=[rpc.RequestOp(request_put=put_request(pair))])

    many(Grpc(bed).kv.Txn, map(creation, bed.pairs()))


def deletions(bed: Bed) -> None:
    many(Grpc(bed).kv.DeleteRange, (rpc.DeleteRangeRequest(key=key.encode()) for key, _ in bed.pairs()))


def deletion_with_values(bed: Bed) -> None:
    answer = Grpc(bed).kv.DeleteRange(rpc.DeleteRangeRequest(**PREFIX, prev_kv=True))
    require(len(answer.prev_kvs) == bed.size, "the deletion returns all values")


def compaction(bed: Bed) -> None:
    client = Grpc(bed)
    client.kv.Compact(rpc.CompactionRequest(revision=client.revision(), physical=True))


def last_lease(bed: Bed) -> None:
    answers = many(Grpc(bed).leases.LeaseTimeToLive, [rpc.LeaseTimeToLiveRequest(ID=bed.size)] * bed.items)
    require(all(answer.TTL > 0 for answer in answers), "the lease is found")


def renewals(bed: Bed) -> None:
    answers = Grpc(bed).leases.LeaseKeepAlive(rpc.LeaseKeepAliveRequest(ID=i % bed.size + 1) for i in range(bed.items))
    require(sum(answer.TTL > 0 for answer in answers) == bed.items, "all leases are renewed")


def grants(bed: Bed) -> None:
    answers = many(Grpc(bed).leases.LeaseGrant, [rpc.LeaseGrantRequest(TTL=3600)] * bed.size)
    require(len({answer.ID for answer in answers}) == bed.size, "each grant gives a new lease")


def revocations(bed: Bed) -> None:
    many(Grpc(bed).leases.LeaseRevoke, (rpc.LeaseRevokeRequest(ID=i + 1) for i in range(bed.size)))


def open_watches(end: bytes) -> Step:
    """Opens watches below `w/`, from `w/NUMBER/` to `w/NUMBER` with this end."""

    def watch(bed: Bed) -> None:
        names = (b"w/%06d" % i for i in range(bed.size))
        bed.notes["stream"] = Grpc(bed).watch([{"key": name + b"/", "range_end": name + end} for name in names])

    return watch


def unrelated_puts(bed: Bed) -> None:
    client = Grpc(bed)
    client.put((f"x/{i}", "v") for i in range(bed.items))
    client.put([("w/000000/a", "v")])
    receive(1, (answer.events for answer in bed.notes["stream"]))


def watch_one_prefix(bed: Bed) -> None:
    bed.notes["stream"] = Grpc(bed).watch([PREFIX] * bed.size)


def fan_out(bed: Bed) -> None:
    Grpc(bed).put((f"k/{i}", "v") for i in range(10))
    receive(10 * bed.size, (answer.events for answer in bed.notes["stream"]))


def past_events(bed: Bed) -> None:
    receive(bed.size, (one.events for one in Grpc(bed).watch([{**PREFIX, "start_revision": marked(bed) + 1}])))


def resumed_watches(bed: Bed) -> None:
    """Each watch has one event among all changes, as after a reconnection."""
    client = Grpc(bed)
    streams = [client.watch([{"key": key.encode(), "start_revision": marked(bed) + 1}]) for key, _ in bed.sample()]
    for stream in streams:
        receive(1, (answer.events for answer in stream))


def json_puts(bed: Bed) -> None:
    http = Http(bed)
    for key, value in bed.pairs():
        http.call("kv/put", key=key.encode(), value=value.encode())


def json_range(bed: Bed) -> None:
    require(len(Http(bed).call("kv/range", **PREFIX)["kvs"]) == bed.size, "the range has all keys")


def websocket_events(bed: Bed) -> None:
    results = websocket_watch(bed, **PREFIX)
    client, pairs = Grpc(bed), bed.pairs()
    # etcd closes a WebSocket whose message exceeds 64 KiB.
    for first in range(0, bed.size, 50):
        client.put_in_batches(pairs[first : first + 50])
        receive(len(pairs[first : first + 50]), (result.get("events", []) for result in results))


def many_websockets(bed: Bed) -> None:
    sockets = [websocket_watch(bed, **PREFIX) for _ in range(bed.size)]
    Grpc(bed).put([("k/one", "v")])
    for results in sockets:
        receive(1, (result.get("events", []) for result in results))


def queue(acquire: str, release: str, proof: str) -> Step:
    """Lets as many clients as the size wait for one lock or election, and then hand it on."""

    def take(http: Http, lease: int) -> dict[str, Any]:
        return {proof: http.call(acquire, name=b"door", lease=lease)[proof]}

    def wait(bed: Bed) -> None:
        def pass_through(lease: int) -> None:
            http = Http(bed)
            http.call(release, **take(http, lease))

        first = Http(bed)
        held = take(first, first.call("lease/grant", TTL=3600)["ID"])
        pool = ThreadPoolExecutor(bed.size)
        passed = pool.map(pass_through, range(1, bed.size + 1))
        pool.shutdown(wait=False)
        doors = {"key": b"door/", "range_end": b"door0", "count_only": True}
        wait_until("all clients wait", 60, lambda: int(first.call("kv/range", **doors)["count"]) > bed.size)
        first.call(release, **held)
        list(passed)

    return wait


def add_users(bed: Bed) -> None:
    http = Http(bed)
    for name in (f"user{i}" for i in range(bed.size)):
        http.call("auth/user/add", name=name, options={"no_password": True})
        http.call("auth/role/add", name=name)
        http.call("auth/role/grant", name=name, perm={"permType": "READWRITE", "key": name.encode()})
        http.call("auth/user/grant", user=name, role=name)


def add_permissions(bed: Bed) -> None:
    http = Http(bed)
    for key, _ in bed.pairs():
        http.call("auth/role/grant", name="app", perm={"permType": "READWRITE", "key": key.encode()})


def log_in(bed: Bed) -> None:
    bed.notes["token"] = Grpc(bed).auth.Authenticate(rpc.AuthenticateRequest(name="app", password="secret")).token
    require(bed.notes["token"], "a login gives a token")


def logins(bed: Bed) -> None:
    for _ in range(bed.items):
        log_in(bed)


def puts_and_gets_as_user(bed: Bed) -> None:
    kv, token = Grpc(bed).kv, [("token", bed.notes["token"])]
    many(kv.Put, map(put_request, bed.sample()), metadata=token)
    answers = many(kv.Range, (rpc.RangeRequest(key=key.encode()) for key, _ in bed.sample()), metadata=token)
    require(all(answer.kvs for answer in answers), "the user reads its keys")


APP = "etcdctl user add app:secret; etcdctl role add app; etcdctl user grant-role app app"
ENABLE = "etcdctl user add root:secret; etcdctl user grant-role root root; etcdctl auth enable"
USERS = shared(30, NODE, APP, add_users, add_permissions, ENABLE)
WATCHED = own(1_000, NODE)
WAITERS = own(30, NODE, grant_leases)

JOBS = [
    both("one range of all keys", CHANGED, read_all(0)),
    both("pages of all keys", CHANGED, read_all(PAGE), against=("etcd one range of all keys", 2), etcd_aim=1 / 20),
    both("put", EMPTY, lambda bed: Grpc(bed).put(bed.pairs()), "stored $N"),
    both("txn", EMPTY, creations, "stored $N"),
    both("txn of 100 puts", own(3_000, NODE), lambda bed: Grpc(bed).put_in_batches(bed.pairs()), "stored $N"),
    both("delete", own(300, NODE, fill), deletions, "stored 0"),
    both("delete with prev_kv", own(2_000, NODE, fill), deletion_with_values, "stored 0"),
    both("compact", own(3_000, NODE, mark, fill, fill), compaction, "! etcdctl get k/ --rev $((ETCD_MARK + 1))"),
    both("get", KEYS, gets, items=1_000),
    both(
        "count",
        KEYS,
        ranges(lambda bed, one: one.count == bed.size, lambda _: {**PREFIX, "count_only": True}),
        items=20,
    ),
    both("first key", KEYS, first_key(), items=20),
    both("last key", KEYS, first_key(sort_order="DESCEND"), items=5),
    both(
        "get at an old revision",
        HISTORY,
        ranges(lambda _, one: one.kvs, lambda bed: {"key": b"old", "revision": marked(bed)}),
        items=300,
    ),
    both("grant", EMPTY, grants),
    both("revoke", own(300, NODE, grant_leases), revocations, "etcdctl lease list | grep 'found 0'"),
    both("find a lease", LEASES, last_lease, items=500),
    both("renew", LEASES, renewals, items=1_000),
    both("open watches", own(500, NODE), open_watches(b"0")),
    both("puts beside watches of prefixes", WATCHED, unrelated_puts, before=open_watches(b"0"), items=1_000),
    both("puts beside watches of ranges", WATCHED, unrelated_puts, before=open_watches(b"/m"), items=1_000),
    both("events for many watches", own(200, NODE), fan_out, before=watch_one_prefix),
    both("watch from the past", HISTORY, past_events),
    both("resume watches", HISTORY, resumed_watches, items=100),
    both("json put", own(50, NODE), json_puts, "stored $N"),
    both("json range", KEYS, json_range),
    both("websocket events", own(2_000, NODE), websocket_events),
    both("websocket connections", own(50, NODE), many_websockets),
    both("lock with waiters", WAITERS, queue("lock/lock", "lock/unlock", "key"), "stored 0 door"),
    both("election with candidates", WAITERS, queue("election/campaign", "election/resign", "leader"), "stored 0 door"),
    both("add users", own(20, NODE), add_users, "etcdctl user list >out; printed $N user"),
    both("add permissions", own(50, NODE, APP), add_permissions, "etcdctl role get app >out; listed $N"),
    both("log in", USERS, logins, items=4),
    both("puts and gets as a user", USERS, puts_and_gets_as_user, before=log_in, items=500),
    both("snapshot", KEYS, "etcdctl snapshot save new", "raftctl snapshot show new --items -o json >out; listed $N"),
]
