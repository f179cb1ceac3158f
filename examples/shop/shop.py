"""Takes a lock, adds each number on stdin to a key, and watches that key, while nodes fail.

docs/develop/python.md says how to run it.
"""

import base64
import collections
import json
import os
import pathlib
import sys
import threading
import time
from collections.abc import Callable
from typing import NoReturn, TypeVar

import etcd3gw
import requests
from etcd3gw.client import Etcd3Client
from etcd3gw.exceptions import Etcd3Exception

ENDPOINTS = [("127.0.0.1", 23791), ("127.0.0.1", 23792), ("127.0.0.1", 23793)]
STOCK = "shop/stock"

T = TypeVar("T")


def connect(host: str, port: int) -> Etcd3Client:
    files = {"ca_cert": "app/ca.pem", "cert_cert": "app/cert.pem", "cert_key": "app/key.pem"}
    client = etcd3gw.client(host, port, protocol="https", timeout=5, **files)
    client.session.trust_env = False  # Otherwise REQUESTS_CA_BUNDLE would replace the cluster's CA.
    # With this header, a node without a leader refuses requests, and ends watches.
    client.session.headers["Grpc-Metadata-Hasleader"] = "true"
    return client


clients = collections.deque(connect(host, port) for host, port in ENDPOINTS)


def certificate() -> bytes:
    return pathlib.Path("app/cert.pem").read_bytes()


def fail(reason: str) -> NoReturn:
    print(reason, file=sys.stderr)
    os._exit(1)  # Ends all threads.


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def retry(request: Callable[[Etcd3Client], T]) -> T:
    """Tries one node after the other, for 30 seconds. The request must be safe to repeat."""
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        client = clients[0]
        try:
            return request(client)
        except (Etcd3Exception, requests.RequestException) as error:
            print(f"retrying: {error!r}", file=sys.stderr)
            if clients[0] is client:
                clients.rotate()
            time.sleep(0.2)
    fail("the cluster does not answer")


def watch(revision: int) -> None:
    """Prints every change after this revision."""

    def open_stream(client: Etcd3Client) -> requests.Response:
        request = {"key": encode(STOCK), "start_revision": revision + 1, "progress_notify": True}
        response = client.session.post(
            client.get_url("/watch"),
            json={"create_request": request},
            timeout=(5, 45),  # A living node reports its progress every 30 seconds.
            stream=True,
        )
        response.raise_for_status()
        return response

    used = certificate()
    while True:
        try:
            stream = retry(open_stream)
            for line in stream.iter_lines():
                result = json.loads(line).get("result", {})
                if result.get("canceled"):
                    fail(f"the watch cannot resume: {result}")
                for event in result.get("events", []):
                    print("watched:", base64.b64decode(event["kv"].get("value", "")).decode(), flush=True)
                    revision = int(event["kv"]["mod_revision"])
                if certificate() != used:
                    # Each new connection reads the files again.
                    used = certificate()
                    stream.close()
                    for client in list(clients):
                        client.session.close()
                    break
        except (requests.RequestException, json.JSONDecodeError) as error:
            print(f"resuming the watch: {error!r}", file=sys.stderr)
        clients.rotate()
        time.sleep(0.2)


def renew(lease: etcd3gw.Lease) -> None:
    def refresh(client: Etcd3Client) -> int:
        response = client.post(client.get_url("/lease/keepalive"), json={"ID": lease.id})
        # A stream reports errors with the status 200, which the library's `refresh` does not expect.
        if "result" not in response:
            raise Etcd3Exception(str(response))
        return int(response["result"].get("TTL", 0))

    while retry(refresh) > 0:
        time.sleep(10)
    fail("lost the lock")


def lock() -> str:
    """Joins the queue below `shop/lock/`, and returns the own key once it is the oldest."""
    lease = retry(lambda client: client.lease(60))
    threading.Thread(target=renew, args=[lease], daemon=True).start()
    key = f"shop/lock/{lease.id:x}"
    retry(lambda client: client.create(key, "", lease))
    while True:
        queue = retry(lambda client: client.get_prefix("shop/lock/", "ascend", "create"))
        if queue and queue[0][1]["key"] == key.encode():
            return key
        time.sleep(1)


def add(amount: int, lock_key: str) -> None:
    found = retry(lambda client: client.get(STOCK, metadata=True))
    value, metadata = found[0] if found else (0, {"mod_revision": 0})
    transaction = {
        "compare": [
            {"key": encode(lock_key), "target": "CREATE", "result": "GREATER", "create_revision": 0},
            {"key": encode(STOCK), "target": "MOD", "result": "EQUAL", "mod_revision": metadata["mod_revision"]},
        ],
        "success": [{"request_put": {"key": encode(STOCK), "value": encode(str(int(value) + amount))}}],
        "failure": [{"request_range": {"key": encode(lock_key)}}],
    }
    response = retry(lambda client: client.transaction(transaction))
    # If a condition fails although the lock is still held, an earlier attempt was applied.
    if not response.get("succeeded") and not response["responses"][0]["response_range"].get("kvs"):
        fail("lost the lock")


current = retry(lambda client: client.post(client.get_url("/kv/range"), json={"key": encode(STOCK)}))
threading.Thread(target=watch, args=[int(current["header"]["revision"])], daemon=True).start()
lock_key = lock()
print("locked", flush=True)
for line in sys.stdin:
    add(int(line), lock_key)
retry(lambda client: client.delete(lock_key))
