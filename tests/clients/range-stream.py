#!/usr/bin/python3
"""range-stream.py HOST:PORT: KV.RangeStream of etcd 3.7 or a raftctl node. Its merged chunks equal the answer of KV.Range."""
# proves KV.RangeStream: key range_end limit revision sort_order sort_target serializable keys_only count_only
# proves KV.RangeStream: min_mod_revision max_mod_revision min_create_revision max_create_revision

import os
import sys

import grpc
from etcd3 import etcdrpc
from google.protobuf.wrappers_pb2 import BytesValue

channel = grpc.insecure_channel(sys.argv[1])
kv = etcdrpc.KVStub(channel)
# RangeStreamResponse has one field, with the number 1, as BytesValue has.
stream = channel.unary_stream(
    "/etcdserverpb.KV/RangeStream",
    etcdrpc.RangeRequest.SerializeToString,
    lambda chunk: etcdrpc.RangeResponse.FromString(BytesValue.FromString(chunk).value),
)
keys = f"stream-{os.getpid()}/".encode()
puts = [etcdrpc.PutRequest(key=keys + b"%02d" % number, value=b"v" * 100_000) for number in range(25)]
revisions = [kv.Put(put).header.revision for put in puts]


def request(**fields):
    return etcdrpc.RangeRequest(**{"key": keys, "range_end": keys + b"~", **fields})


assert len(list(stream(request()))) > 1
for fields in [
    {},
    {"limit": 12},
    {"revision": revisions[13]},
    {"keys_only": True, "serializable": True},
    {"count_only": True},
    {"sort_order": "ASCEND", "sort_target": "KEY"},
    {"key": keys + b"none"},
    {"key": keys + b"07", "range_end": b""},
]:
    chunks, merged = list(stream(request(**fields))), etcdrpc.RangeResponse()
    assert not any(chunk.HasField("header") or chunk.more or chunk.count for chunk in chunks[:-1]), fields
    for chunk in chunks:
        merged.MergeFrom(chunk)
    assert merged == kv.Range(request(**fields)), fields

filters = ["min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"]
for fields, code in [
    *(({name: 1}, "UNIMPLEMENTED") for name in filters),
    ({"sort_order": "DESCEND"}, "UNIMPLEMENTED"),
    ({"revision": revisions[-1] + 1000}, "OUT_OF_RANGE"),
    ({"key": b""}, "INVALID_ARGUMENT"),
]:
    try:
        list(stream(request(**fields)))
        sys.exit(f"{fields} is not refused")
    except grpc.RpcError as error:
        assert error.code().name == code, (fields, error)
