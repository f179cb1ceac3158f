#!/usr/bin/python3
"""transports.py HOST:PORT: gzip, health checks and WebSockets of a raftctl node. It leaves authentication enabled."""
# proves Health.Watch:

import http.client
import json
import socket
import struct
import sys
from typing import Any

import grpc
from etcd3 import etcdrpc

TEXT, CLOSE, PING, PONG = 1, 8, 9, 10
endpoint = sys.argv[1]
channel = grpc.insecure_channel(endpoint, compression=grpc.Compression.Gzip)
kv = etcdrpc.KVStub(channel)

# The library compresses only messages that get shorter.
key = b"k" * 1000
watch = etcdrpc.WatchStub(channel).Watch(iter([etcdrpc.WatchRequest(create_request={"key": key})]))
assert next(watch).created
for value in [b"v", b"v" * 1_000_000]:
    kv.Put(etcdrpc.PutRequest(key=key, value=value))
    assert next(watch).events[0].kv.value == value
watch.cancel()
try:
    kv.Range(etcdrpc.RangeRequest(key=b"k" * 3_000_000))
    sys.exit("a request that inflates to 3 MB is served")
except grpc.RpcError as error:
    assert error.details() == "etcdserver: request is too large", error


def page(path: str) -> tuple[int, str]:
    connection = http.client.HTTPConnection(endpoint)
    connection.request("GET", path)
    response = connection.getresponse()
    return response.status, response.read().decode()


serving = b"\x08\x01"
assert next(channel.unary_stream("/grpc.health.v1.Health/Watch")(b"")) == serving
for path in ["/livez", "/readyz", "/livez/serializable_read", "/readyz/linearizable_read", "/readyz/non_learner"]:
    assert page(path) == (200, "ok\n"), path
assert page("/readyz?verbose&exclude=data_corruption")[1] == "[+]serializable_read ok\n[+]linearizable_read ok\nok\n"
assert page("/livez/linearizable_read")[0] == 404
assert page("/v3/watch")[0] == 405


class WebSocket:
    def __init__(self, extra_headers: dict[str, str]) -> None:
        host, port = endpoint.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)))
        headers = {
            "Host": endpoint,
            "Connection": "keep-alive, Upgrade",
            "Upgrade": "websocket",
            "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
            **extra_headers,
        }
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self.socket.sendall(f"GET /v3/watch HTTP/1.1\r\n{lines}\r\n".encode())
        self.input = self.socket.makefile("rb")
        self.status = int(self.input.readline().split()[1])
        self.headers = http.client.parse_headers(self.input)

    def send(self, kind: int, payload: bytes) -> None:
        """Sends a short frame, whose mask is zero."""
        self.socket.sendall(struct.pack(">BBI", 0x80 | kind, 0x80 | len(payload), 0) + payload)

    def receive(self) -> tuple[int, bytes]:
        first, length = self.input.read(2)
        if length == 126:
            length = int.from_bytes(self.input.read(2), "big")
        frame = first & 0x0F, self.input.read(length)
        return self.receive() if frame[0] == PING else frame

    def answer(self) -> Any:
        kind, payload = self.receive()
        assert kind == TEXT, (kind, payload)
        return json.loads(payload)

    def watch(self) -> Any:
        self.send(TEXT, b'{"create_request": {"key": "aw=="}}')
        return self.answer()["result"]


client = WebSocket({})
assert client.headers["Sec-WebSocket-Accept"] == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=", "the example of RFC 6455"
assert client.watch()["created"]
kv.Put(etcdrpc.PutRequest(key=b"k", value=b"v"))
assert client.answer()["result"]["events"][0]["kv"]["value"] == "dg=="
client.send(PING, b"hello")
assert client.receive() == (PONG, b"hello")
client.send(CLOSE, b"")
assert client.receive()[0] == CLOSE and client.input.read() == b""

client = WebSocket({})
client.send(TEXT, b"{]")
assert client.answer()["error"]["code"] == 3 and client.receive()[0] == CLOSE

client = WebSocket({})
client.socket.sendall(struct.pack(">BBQI", 0x80 | TEXT, 0xFF, 3_000_000, 0))
kind, reason = client.receive()
assert (kind, reason[:2]) == (CLOSE, struct.pack(">H", 1009)), "the message is too large"

assert WebSocket({"Origin": f"http://{endpoint}"}).status == 101
assert WebSocket({"Origin": "null"}).status == 403
assert WebSocket({"Origin": "http://localhost:1"}).status == 403
assert WebSocket({"Origin": "http://other.invalid", "Host": "other.invalid"}).status == 403

auth = etcdrpc.AuthStub(channel)
auth.UserAdd(etcdrpc.AuthUserAddRequest(name="root", password="example"))
auth.UserGrantRole(etcdrpc.AuthUserGrantRoleRequest(user="root", role="root"))
auth.AuthEnable(etcdrpc.AuthEnableRequest())
token = auth.Authenticate(etcdrpc.AuthenticateRequest(name="root", password="example")).token
assert WebSocket({}).watch()["canceled"]
assert WebSocket({"Cookie": f"token={token}"}).watch()["canceled"]
assert "canceled" not in WebSocket({"Authorization": token}).watch()
client = WebSocket({"Sec-WebSocket-Protocol": f"Bearer, {token}"})
assert client.headers["Sec-WebSocket-Protocol"] == "Bearer" and "canceled" not in client.watch()
