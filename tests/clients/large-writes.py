#!/usr/bin/python3
"""large-writes.py HOST:PORT: long transactions, and deletions with large previous values, on a raftctl node."""

import sys

import grpc
from etcd3 import etcdrpc

kv = etcdrpc.KVStub(grpc.insecure_channel(sys.argv[1], [("grpc.max_receive_message_length", -1)]))

steps = [{"request_put": {"key": b"large/%04d" % number, "value": b"v"}} for number in range(4096)]
assert len(kv.Txn(etcdrpc.TxnRequest(success=steps)).responses) == 4096
for number in range(5):
    kv.Put(etcdrpc.PutRequest(key=b"large/%04d" % number, value=b"v" * 1_000_000))

everything = etcdrpc.RangeRequest(key=b"large/", range_end=b"large0")
deletion = etcdrpc.DeleteRangeRequest(key=b"large/", range_end=b"large0", prev_kv=True)
try:
    kv.Txn(etcdrpc.TxnRequest(success=[{"request_delete_range": deletion}]))
    sys.exit("a transaction has returned over 4 MiB")
except grpc.RpcError as error:
    assert "the response would be too large" in error.details(), error

before = kv.Range(everything)
answer = kv.DeleteRange(deletion)
assert answer.deleted == 4096 and list(answer.prev_kvs) == list(before.kvs)
assert answer.header.revision == before.header.revision + 1
assert kv.Range(everything).count == 0
