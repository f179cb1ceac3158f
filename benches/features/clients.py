"""Clients for the etcd port: gRPC, HTTP with etcd's JSON API, and WebSockets."""

import base64
import collections
import http.client
import json
import socket
import threading
from collections.abc import Iterable, Iterator
from typing import Any

import grpc
from bed import Bed, require
from etcd3 import etcdrpc as rpc

IN_FLIGHT = 64
PREFIX = {"key": b"k/", "range_end": b"k0"}


class Grpc:
    def __init__(self, bed: Bed) -> None:
        options = [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)]
        channel = bed.job_cleanup.enter_context(grpc.insecure_channel(f"127.0.0.1:{bed.port}", options))
        self.bed = bed
        self.kv, self.leases = rpc.KVStub(channel), rpc.LeaseStub(channel)
        self.watches, self.auth = rpc.WatchStub(channel), rpc.AuthStub(channel)

    def revision(self) -> int:
        return int(self.kv.Range(rpc.RangeRequest(key=b"none")).header.revision)

    def put(self, pairs: Iterable[tuple[str, str]], **options: Any) -> list[Any]:
        return many(self.kv.Put, (put_request(pair, **options) for pair in pairs))

    def put_in_batches(self, pairs: list[tuple[str, str]], **options: Any) -> None:
        puts = [rpc.RequestOp(request_put=put_request(pair, **options)) for pair in pairs]
        many(self.kv.Txn, (rpc.TxnRequest(success=puts[first : first + 100]) for first in range(0, len(puts), 100)))

    def watch(self, requests: list[dict[str, Any]]) -> Iterator[Any]:
        """Opens watches on one stream, which stays open until the next job."""
        has_ended = threading.Event()
        self.bed.job_cleanup.callback(has_ended.set)

        def send() -> Iterator[Any]:
            yield from (rpc.WatchRequest(create_request=request) for request in requests)
            has_ended.wait()

        stream: Iterator[Any] = self.watches.Watch(send())
        for _ in requests:
            answer = next(stream)
            require(answer.created and not answer.canceled, f"a watch begins: {answer.cancel_reason}")
        return stream


def put_request(pair: tuple[str, str], **options: Any) -> Any:
    return rpc.PutRequest(key=pair[0].encode(), value=pair[1].encode(), **options)


def many(method: Any, requests: Iterable[Any], **options: Any) -> list[Any]:
    """Sends requests concurrently, and returns the answers in order."""
    answers, in_flight = [], collections.deque[Any]()
    for request in requests:
        in_flight.append(method.future(request, **options))
        if len(in_flight) == IN_FLIGHT:
            answers.append(in_flight.popleft().result())
    return answers + [future.result() for future in in_flight]


def receive(count: int, batches: Iterable[Any]) -> None:
    """Reads batches of events until there are as many as expected."""
    seen = 0
    for batch in batches:
        seen += len(batch)
        if seen >= count:
            break
    require(seen == count, f"{count} events arrive, not {seen}")


class Http:
    def __init__(self, bed: Bed) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", bed.port, timeout=120)
        bed.job_cleanup.callback(self.connection.close)

    def open(self, method: str, path: str, body: str | None = None) -> http.client.HTTPResponse:
        self.connection.request(method, path, body and body.encode())
        response = self.connection.getresponse()
        if response.status != 200:
            require(False, f"{method} {path} succeeds: {response.status} {response.read()!r}")
        return response

    def ask(self, method: str, path: str, body: str | None = None) -> Any:
        return json.load(self.open(method, path, body))

    def call(self, path: str, **request: Any) -> Any:
        """Calls etcd's JSON API."""
        return self.ask("POST", f"/v3/{path}", as_json(request))


def as_json(request: Any) -> str:
    return json.dumps(request, default=lambda data: base64.b64encode(data).decode())


def websocket_watch(bed: Bed, **request: Any) -> Iterator[Any]:
    """Opens a watch over a WebSocket, and returns its later results."""
    connection = bed.job_cleanup.enter_context(socket.create_connection(("127.0.0.1", bed.port), 120))
    stream = bed.job_cleanup.enter_context(connection.makefile("rb"))
    headers = f"Host: 127.0.0.1:{bed.port}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13"
    connection.sendall(f"GET /v3/watch HTTP/1.1\r\n{headers}\r\nSec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode())
    require(b" 101 " in stream.readline(), "the server accepts a WebSocket")
    while stream.readline().strip():
        pass
    text = as_json({"create_request": request}).encode()
    require(len(text) < 126, "the request fits into a short frame")
    # A mask of zeros leaves the text as it is.
    connection.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)

    def results() -> Iterator[Any]:
        message = b""
        while head := stream.read(2):
            length = head[1] if head[1] < 126 else int.from_bytes(stream.read(2 if head[1] == 126 else 8))
            payload = stream.read(length)
            is_control, is_last = head[0] & 0x08, head[0] & 0x80
            if not is_control:
                message += payload
                if is_last:
                    yield json.loads(message)["result"]
                    message = b""

    found = results()
    require(next(found)["created"], "the watch begins")
    return found
