#!/usr/bin/python3
"""python-etcd3.py HOST:PORT: what python-etcd3 does with a server, etcd itself or a raftctl node with --etcd."""
# proves KV.Range: key range_end sort_order sort_target serializable
# proves KV.Txn: compare.value compare.create_revision success.request_put success.request_range success.request_txn
# proves Watch.Watch: create_request.key create_request.range_end create_request.start_revision create_request.prev_kv
# proves Maintenance.Hash:
# proves Health.Check:

import os
import sys
import threading

import etcd3
import grpc

host, port = sys.argv[1].rsplit(":", 1)
client = etcd3.client(host=host, port=int(port), timeout=30)
keys = f"python-{os.getpid()}/"

for name in "cab":
    client.put(keys + name, name * 2)
client.put(keys + "a", "changed")

value, about = client.get(keys + "a")
assert (value, about.version) == (b"changed", 2), (value, about.version)
assert about.mod_revision > about.create_revision > 0
assert about.response_header.revision >= about.mod_revision
assert client.get(keys + "none") == (None, None)
assert client.get(keys + "c", serializable=True)[0] == b"cc"

found = [(about.key.decode()[len(keys):], value) for value, about in client.get_prefix(keys)]
assert found == [("a", b"changed"), ("b", b"bb"), ("c", b"cc")], found
newest = [value for value, _ in client.get_prefix(keys, sort_order="descend", sort_target="mod")]
assert newest == [b"changed", b"bb", b"cc"], newest
assert [value for value, _ in client.get_range(keys + "b", keys + "c")] == [b"bb"]

# A watch from now on, and one from the past: no event is missing or comes twice.
events, cancel = client.watch_prefix(keys, prev_kv=True)
client.put(keys + "w", "1")
client.put(keys + "w", "2")
client.delete(keys + "w")
client.put("elsewhere-" + keys, "3")
client.put(keys + "x", "4")
told = [next(events) for _ in range(4)]
cancel()
assert [type(event).__name__ for event in told] == ["PutEvent", "PutEvent", "DeleteEvent", "PutEvent"], told
assert [event.value for event in told] == [b"1", b"2", b"", b"4"], told
assert [event.prev_value for event in told] == [b"", b"1", b"2", b""], told
revisions = [event.mod_revision for event in told]
assert revisions == sorted(set(revisions)), revisions
again, cancel = client.watch_prefix(keys, start_revision=revisions[1])
assert [next(again).mod_revision for _ in range(3)] == revisions[1:]
cancel()
client.delete(keys + "x")

assert client.delete(keys + "a") and not client.delete(keys + "a")
assert client.get(keys + "a") == (None, None)

# Transactions, also nested ones, and up to their bounds.
txn = client.transactions
inner = txn.txn([txn.value(keys + "t") == "0"], [txn.put(keys + "u", "1")], [txn.put(keys + "u", "2")])
succeeded, (_, found, _) = client.transaction([txn.create(keys + "t") == 0], [txn.put(keys + "t", "0"), txn.get(keys + "t"), inner], [])
assert succeeded and found[0][0] == b"0"
assert client.get(keys + "u")[0] == b"2", "comparisons see the state before the transaction"
assert client.put_if_not_exists(keys + "t", "1") is False and client.replace(keys + "t", "0", "1") is True
count = 128
many = [txn.put(f"{keys}many/{number}", "1") for number in range(4097)]
assert client.transaction([], many[:count], [])[0]


def refusal(steps):
    """What is said to steps that cannot be taken."""
    try:
        client.transaction([], steps, [])
    except grpc.RpcError as error:
        return error.details()


assert refusal(many) == "etcdserver: too many operations in txn request"
assert refusal([txn.txn([], many[:-1], [])]) == "etcdserver: too many operations in txn request"
assert refusal([txn.put(keys + "t", "1"), txn.delete(keys + "t")]) == "etcdserver: duplicate key given in txn request"
assert client.delete_prefix(keys + "many/").deleted == count

# Leases and locks.
lease = client.lease(60)
client.put(keys + "l", "1", lease)
client.put(keys + "m", "1", lease)
assert lease.remaining_ttl in (59, 60) and lease.granted_ttl == 60
assert sorted(lease.keys) == [(keys + "l").encode(), (keys + "m").encode()]
assert [answer.TTL for answer in lease.refresh()] == [60]
events, cancel = client.watch_prefix(keys)
lease.revoke()
ended = [next(events) for _ in range(2)]
cancel()
assert ended[0].mod_revision == ended[1].mod_revision, "all keys of a lease go together"
assert [answer.TTL for answer in lease.refresh()] == [0] and lease.remaining_ttl == -1
short = client.lease(1)
client.put(keys + "short", "1", short)
ended, cancel = client.watch(keys + "short")
assert type(next(ended)).__name__ == "DeleteEvent"
cancel()
with client.lock(keys + "lock", ttl=10) as lock:
    assert lock.is_acquired() and lock.refresh()
    other = client.lock(keys + "lock", ttl=10)
    assert not other.acquire(timeout=0)
assert other.acquire(timeout=10) and other.release()

# Many watches: each gets its event once.
watches, told, all_told = 1000, [], threading.Event()


def tell(number):
    def callback(response):
        told.extend([number] * len(response.events))
        if len(told) >= watches:
            all_told.set()
    return callback


for number in range(watches):
    client.add_watch_callback(f"{keys}watched", tell(number))
client.put(keys + "watched", "1")
assert all_told.wait(60) and sorted(told) == list(range(watches)), len(told)

assert client.hash() and not list(client.list_alarms())
with grpc.insecure_channel(sys.argv[1]) as channel:
    is_serving = b"\x08\x01"
    assert channel.unary_unary("/grpc.health.v1.Health/Check")(b"", timeout=30) == is_serving
client.defragment()
members = list(client.members)
status = client.status()
assert status.leader.id in [member.id for member in members] and status.raft_term > 0
assert all(member.name for member in members)
print(f"python-etcd3 works with {sys.argv[1]}")
