"""An application of the etcd API, over gRPC. It takes requests as `raftctl pipe` does.

usage: etcd_client.py IDENTITY HOST:PORT...

Like most etcd clients, it reads its certificates once. Debian's Python has its libraries.
"""

import itertools
import json
import sys
import threading
from pathlib import Path
from typing import Any

import grpc
from etcd3 import etcdrpc

TIMEOUT = 5


def watch(channel: Any, key: str, closed: threading.Event) -> None:
    def requests() -> Any:
        yield etcdrpc.WatchRequest(create_request=etcdrpc.WatchCreateRequest(key=key.encode()))
        closed.wait()

    try:
        for _ in etcdrpc.WatchStub(channel).Watch(requests()):
            pass
    except grpc.RpcError as error:
        print(f"the watch has ended: {error.code()}", file=sys.stderr)


def put(channel: Any, request: dict[str, Any]) -> int:
    message = etcdrpc.PutRequest(key=request["key"].encode(), value=request["value"].encode())
    if "ttl_ms" in request:
        grant = etcdrpc.LeaseGrantRequest(TTL=request["ttl_ms"] // 1000)
        message.lease = etcdrpc.LeaseStub(channel).LeaseGrant(grant, timeout=TIMEOUT).ID
    return etcdrpc.KVStub(channel).Put(message, timeout=TIMEOUT).header.revision


def answer(request: dict[str, Any], **fields: Any) -> None:
    print(json.dumps({"id": request["id"], **fields}), flush=True)


def main() -> None:
    files = [Path(sys.argv[1], name).read_bytes() for name in ["ca.pem", "key.pem", "cert.pem"]]
    credentials = grpc.ssl_channel_credentials(*files)
    watched = json.loads(sys.stdin.readline())["key"]
    for endpoint in itertools.cycle(sys.argv[2:]):
        closed = threading.Event()
        with grpc.secure_channel(endpoint, credentials) as channel:
            threading.Thread(target=watch, args=(channel, watched, closed), daemon=True).start()
            for line in sys.stdin:
                request = json.loads(line)
                try:
                    answer(request, ok=True, revision=put(channel, request))
                except grpc.RpcError as error:
                    answer(request, ok=False, error="unknown", message=f"{endpoint}: {error.details()}")
                    break
            else:
                return
        closed.set()


main()
