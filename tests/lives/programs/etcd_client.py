"""An application of the etcd API, over gRPC. It takes requests as `raftctl pipe` does.

usage: etcd_client.py IDENTITY HOST:PORT...

Like most etcd clients, it reads its certificates once. Debian's Python has its libraries.
"""

import itertools
import json
import os
import signal
import sys
import threading
from pathlib import Path
from typing import Any

import grpc
from etcd3 import etcdrpc

TIMEOUT = 5


def watch(channel: Any, request: dict[str, Any]) -> None:
    prefix = request["prefix"].encode()
    ended = threading.Event()

    def requests() -> Any:
        yield etcdrpc.WatchRequest(create_request=etcdrpc.WatchCreateRequest(key=prefix, range_end=prefix + b"~"))
        ended.wait()

    reason = "cancelled"
    try:
        for response in etcdrpc.WatchStub(channel).Watch(requests()):
            for event in response.events:
                answer(request, event="put" if event.type == event.PUT else "delete", revision=event.kv.mod_revision)
            if response.canceled:
                break
    # A channel that is closed already raises the latter.
    except (grpc.RpcError, ValueError) as error:
        reason = str(error)
    ended.set()
    answer(request, end=reason)


def put(channel: Any, request: dict[str, Any]) -> int:
    message = etcdrpc.PutRequest(key=request["key"].encode(), value=request["value"].encode())
    if "ttl_ms" in request:
        grant = etcdrpc.LeaseGrantRequest(TTL=request["ttl_ms"] // 1000)
        message.lease = etcdrpc.LeaseStub(channel).LeaseGrant(grant, timeout=TIMEOUT).ID
    return etcdrpc.KVStub(channel).Put(message, timeout=TIMEOUT).header.revision


def answer(request: dict[str, Any], **fields: Any) -> None:
    # One write for each line, because two threads answer.
    os.write(1, f"{json.dumps({'id': request['id'], **fields})}\n".encode())


def main() -> None:
    files = [Path(sys.argv[1], name).read_bytes() for name in ["ca.pem", "key.pem", "cert.pem"]]
    credentials = grpc.ssl_channel_credentials(*files)
    for endpoint in itertools.cycle(sys.argv[2:]):
        # A shared connection would keep its last error, because gRPC connects again only while a call waits.
        with grpc.secure_channel(endpoint, credentials, [("grpc.use_local_subchannel_pool", 1)]) as channel:
            for line in sys.stdin:
                request = json.loads(line)
                if request["op"] == "watch":
                    threading.Thread(target=watch, args=(channel, request), daemon=True).start()
                    continue
                # Under libfaketime, gRPC can miss a deadline. The alarm ends the process then, and the life restarts it.
                signal.alarm(3 * TIMEOUT)
                try:
                    answer(request, ok=True, revision=put(channel, request))
                except grpc.RpcError as error:
                    answer(request, ok=False, error="unknown", message=f"{endpoint}: {error.details()}")
                    break
                finally:
                    signal.alarm(0)
            else:
                return


main()
