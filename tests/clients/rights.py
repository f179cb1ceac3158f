#!/usr/bin/python3
"""rights.py: sends each kind of request to the etcd port as each kind of caller, and compares with rights.txt.

It starts its own cluster with the `raftctl` on the PATH. RAFTCTL_REGENERATE=1 rewrites the table.
"""

import base64
import difflib
import http.client
import json
import os
import re
import ssl
import struct
import subprocess
import sys
import tempfile
from collections.abc import Callable, Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Any

import grpc
from etcd3 import etcdrpc

SCRIPT = Path(__file__).resolve()
TABLE, SOURCE = SCRIPT.with_suffix(".txt"), SCRIPT.parents[2] / "src"
TIMEOUT_S, TRIES_MAX = 60, 20
CLUSTER = """\
cluster: rights
nodes: 1
storage: {sync: none}
etcd_password_login: true
clients:
  admin: {role: admin}
  client: {role: client}
  reader: {role: reader}
  limited: {role: client, prefixes: [own/]}
  revoked: {role: client}
  rw: {role: client}
"""
LEGEND = """\
The answers of the etcd port to each kind of caller. `RAFTCTL_REGENERATE=1 tests/clients/rights.py` writes this file.

Certificates: admin, client and reader have these roles. limited is a client with the prefix own/. rw is a client with
              the name of a user; no other certificate has one. revoked was a client.
Tokens:       root may do everything. Below own/, rw may read and write, ro may read, and wo may write. These three
              share the role `own`, which permits nothing. invalid is a token that no node has given.
Leases:       an own lease has a key below own/, a foreign one has a key below foreign/, and an empty one has none.
Protocols:    g is gRPC, j is JSON, w is a WebSocket, and h is plain HTTP. They share a row where they agree.
Answers:      a number is an HTTP status, and * marks a watch that is refused on a stream that stays open.
              closed means that the stream or its connection has ended without an answer.
"""
# An error has its short name only if gRPC's code, the HTTP status and the text all match.
ERRORS = {
    "denied": (7, 403, "etcdserver: permission denied"),
    "login": (3, 400, "etcdserver: user name is empty"),
    "token": (16, 401, "etcdserver: invalid auth token"),
    "no-user": (9, 400, "etcdserver: user name not found"),
    "off": (9, 412, "etcdserver: authentication is not enabled"),
    "wrong": (3, 400, "etcdserver: authentication failed, invalid user ID or password"),
    "unsupp": (12, 501, "raftctl: only nodes raise alarms"),
}
# Answers that depend on the load of the machine. The request is repeated.
BUSY = re.compile("^503$|request timed out|no leader|too many requests|already sending")

# The hash has the lowest cost of bcrypt, so that logins are quick.
PASSWORD = "example"
HASH = base64.b64encode(b"$2b$04$3CdEBRSroN4/24yMsPjBYuBk5f6Js/3VgvI8B9GtK.nDfN2pzhkrC").decode()
USERS = {"ro": 0, "wo": 1, "rw": 2}  # with etcd's numbers for these permissions
PLACES = ["own", "foreign"]
LEASES = {"own": 1, "foreign": 2, "empty": 3}
SPARE_LEASE = 4
STREAMS = ["Watch", "LeaseKeepAlive", "Observe", "Snapshot"]

# The fields of requests and their parts, in the order of their numbers. python3-etcd3 lacks many of these messages.
FIELDS = {
    name: fields.split()
    for names, fields in {
        "Range RangeStream request_range": "key range_end limit revision sort_order sort_target serializable",
        "Put request_put": "key value lease prev_kv",
        "DeleteRange request_delete_range": "key range_end prev_kv",
        "Txn request_txn": "compare success failure",
        "compare": "result target key version",
        "success failure": "request_range request_put request_delete_range request_txn",
        "Compact": "revision",
        "Watch": "create_request",
        "create_request Unlock": "key range_end",
        "LeaseGrant": "TTL ID",
        "LeaseRevoke LeaseKeepAlive LeaseTimeToLive": "ID keys",
        "Alarm": "action",
        "MoveLeader": "targetID",
        "Authenticate UserAdd UserGet UserDelete RoleAdd": "name password options",
        "options": "no_password",
        "UserChangePassword": "name password hashedPassword",
        "UserGrantRole": "user role",
        "UserRevokeRole": "name role",
        "RoleGet RoleDelete RoleRevokePermission": "role key range_end",
        "RoleGrantPermission": "name perm",
        "perm": "permType key range_end",
        "Lock Campaign Leader Observe": "name lease",
        "Proclaim Resign": "leader",
        "leader": "name key rev lease",
    }.items()
    for name in names.split()
}

Fields = dict[str, Any]
Answers = Generator[str, None, None]


@cache
def methods() -> dict[str, tuple[str, str | None]]:
    """The path for gRPC and that for JSON, by the name of the method."""
    text = (SOURCE / "etcd_protocol/methods.rs").read_text().split("\nmethods! {")[1].split("\n}")[0]
    found = {}
    for service, lines in re.findall(r'^    \w+ "([\w.]+)" \{(.*?)^    \}', text, re.DOTALL | re.MULTILINE):
        for name, path in re.findall(r'^ {8}(\w+)(?: "(.+?)")?', lines, re.MULTILINE):
            short = f"Health.{name}" if service.endswith("Health") else name
            assert short not in found, f"two methods are called {short}"
            found[short] = f"/{service}/{name}", f"/v3/{path}" if path else None
    return found


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def protobuf(message: str, fields: Fields) -> bytes:
    encoded = b""
    for name, values in fields.items():
        tag = (FIELDS[message].index(name) + 1) << 3
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, int):
                encoded += varint(tag) + varint(value)
            else:
                part = protobuf(name, value) if isinstance(value, dict) else os.fsencode(value)
                encoded += varint(tag | 2) + varint(len(part)) + part
    return encoded


def as_json(fields: Fields) -> bytes:
    return json.dumps(fields, default=lambda value: base64.b64encode(value).decode()).encode()


def error_word(code: int | None, status: int | None, text: str) -> str:
    for word, known in ERRORS.items():
        if (code or known[0], status or known[1], text) == known:
            return word
    return f"{text} (code {code}" + (f", HTTP {status})" if status else ")")


def watch_word(cancel_reason: str) -> str:
    return error_word(None, None, cancel_reason.split("desc = ")[-1]) + "*" if cancel_reason else "ok"


def message_word(message: bytes) -> str:
    """The word for one message of a JSON stream."""
    answer = json.loads(message)
    if error := answer.get("error"):
        return error_word(error["code"], error["http_code"], error["message"])
    return watch_word(answer["result"].get("cancel_reason", ""))


def response_word(response: http.client.HTTPResponse) -> str:
    body = response.read()
    if response.status == 200:
        return "ok"
    error = json.loads(body) if body.startswith(b"{") else {}
    return error_word(error.get("code"), response.status, error["error"]) if "error" in error else str(response.status)


def next_word(answers: Answers) -> str:
    try:
        return next(answers, "closed")
    except TimeoutError:
        return "silent"
    except (OSError, http.client.HTTPException):
        return "closed"


@cache
def endpoint() -> str:
    return os.environ["ETCDCTL_ENDPOINTS"].removeprefix("https://")


class Caller:
    """A certificate and the token of a user; `-` is none. Each protocol yields a word for each answer."""

    def __init__(self, certificate: str, user: str = "-") -> None:
        self.certificate, self.user = certificate, user
        self.files = [] if certificate == "-" else [f"ids/{certificate}/{name}.pem" for name in ["key", "cert"]]
        self.tls = ssl.create_default_context(cafile="ids/admin/ca.pem")
        if self.files:
            self.tls.load_cert_chain(self.files[1], self.files[0])
        self.connection = self.connect()

    def connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(endpoint(), timeout=TIMEOUT_S, context=self.tls)

    @cached_property
    def channel(self) -> Any:
        tls = grpc.ssl_channel_credentials(*(Path(file).read_bytes() for file in ["ids/admin/ca.pem", *self.files]))
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
        return grpc.secure_channel(endpoint(), tls, options)

    def disconnect(self) -> None:
        self.connection.close()
        vars(self).pop("channel", None)

    def headers(self, name: str = "Authorization") -> dict[str, str]:
        return {} if self.user == "-" else {name: token(self.user)}

    def grpc(self, method: str, fields: Fields) -> Answers:
        path, metadata = methods()[method][0], list(self.headers("token").items())
        try:
            if method not in [*STREAMS, "RangeStream", "Health.Watch"]:
                self.channel.unary_unary(path)(protobuf(method, fields), TIMEOUT_S, metadata)
                yield "ok"
                return
            call = self.channel.unary_stream(path)(protobuf(method, fields), TIMEOUT_S, metadata)
            try:
                for message in call:
                    is_watch = method == "Watch"
                    yield watch_word(etcdrpc.WatchResponse.FromString(message).cancel_reason) if is_watch else "ok"
            finally:
                call.cancel()
        except grpc.RpcError as error:
            yield error_word(error.code().value[0], None, error.details())

    def json(self, method: str, fields: Fields) -> Answers:
        return self.http(f"POST {methods()[method][1]}", as_json(fields), {})

    def send(self, line: str, body: bytes, headers: Fields) -> http.client.HTTPResponse:
        """Sends all in one write, because the node closes the connection if the body of a refused request is late."""
        headers = {"Host": endpoint(), "Content-Length": len(body), **self.headers(), **headers}
        head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self.connection.send(f"{line} HTTP/1.1\r\n{head}\r\n".encode() + body)
        response = http.client.HTTPResponse(self.connection.sock, method=line.split()[0])
        response.begin()
        return response

    def http(self, line: str, body: bytes, headers: Fields) -> Answers:
        response = self.send(line, body, headers)
        if not response.chunked:
            yield response_word(response)
            return
        if line.endswith("/keepalive"):
            # This stream ends by itself, which saves a TLS handshake.
            yield message_word(response.read())
            return
        # The stream occupies this connection.
        occupied, self.connection = self.connection, self.connect()
        with closing(occupied), response:
            if line.startswith("GET /watch/"):
                yield "ok"
                yield from ("ok" for event in response if event.startswith(b"data:"))
            else:
                yield from map(message_word, response)

    def websocket(self, method: str, *requests: Fields) -> Answers:
        """Sends each request after the answer to the one before."""
        headers = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13"}
        headers |= {name: f"Bearer, {value}" for name, value in self.headers("Sec-WebSocket-Protocol").items()}
        with closing(self.connect()) as connection:
            connection.request("GET", str(methods()[method][1]), headers=headers | {"Sec-WebSocket-Key": "a2V5"})
            response = connection.getresponse()
            if response.status != 101:
                yield response_word(response)
                return
            for request in [*map(as_json, requests), b""]:
                if request:
                    # A short text frame, whose mask is zero.
                    connection.send(struct.pack(">BBI", 0x81, 0x80 | len(request), 0) + request)
                yield frame_word(response.fp)


def frame_word(stream: Any) -> str:
    # An idle node sends a ping every 30 s, so the socket never times out.
    for _ in range(TIMEOUT_S // 30):
        first, length = stream.read(2) or b"\x88\0"
        if length >= 126:
            length = int.from_bytes(stream.read(2 if length == 126 else 8), "big")
        payload = stream.read(length)
        if first != 0x89:
            return message_word(payload) if first == 0x81 else "closed"
    return "silent"


CALLERS: dict[str, Caller] = {}


def caller(name: str) -> Caller:
    """The caller `CERTIFICATE` or `CERTIFICATE:USER`."""
    if name not in CALLERS:
        CALLERS[name] = Caller(*name.split(":"))
    return CALLERS[name]


def admin(method: str, /, **fields: Any) -> Fields:
    answer = json.load(caller("admin").send(f"POST {methods()[method][1]}", as_json(fields), {}))
    assert "error" not in answer, (method, fields, answer)
    return answer


def raftctl(*words: str) -> None:
    ran = subprocess.run(["raftctl", *words], capture_output=True, text=True, check=False)
    assert ran.returncode == 0, ran


@cache
def token(user: str) -> str:
    return user if user == "invalid" else admin("Authenticate", name=user, password=PASSWORD)["token"]


def set_authentication(is_on: bool) -> None:
    admin("AuthEnable" if is_on else "AuthDisable")
    # `auth disable` ends all tokens, and all connections without a certificate.
    token.cache_clear()
    for one in CALLERS.values():
        if not one.files:
            one.disconnect()


def key(place: str, name: str = "key") -> bytes:
    return f"{place}/{name}".encode()


def below(prefix: str) -> Fields:
    return {"key": f"{prefix}/".encode(), "range_end": f"{prefix}0".encode()}


def add_user(name: str, *roles: str) -> None:
    admin("UserAdd", name=name, password=PASSWORD)
    admin("UserChangePassword", name=name, hashedPassword=HASH)
    for role in roles:
        admin("UserGrantRole", user=name, role=role)


def add_users() -> None:
    add_user("root", "root")
    for role in ["own", "other", *USERS]:
        admin("RoleAdd", name=role)
    add_user("other", "other")
    admin("RoleGrantPermission", name="other", perm={"key": b"other"})
    for name, access in USERS.items():
        admin("RoleGrantPermission", name=name, perm={"permType": access, **below("own")})
        add_user(name, name, "own")
    admin("UserAdd", name="old", options={"no_password": True})
    admin("RoleAdd", name="old")


def add_lease(place: str, lease: int) -> None:
    admin("LeaseGrant", ID=lease, TTL=86_400)
    if place != "empty":
        admin("Put", key=key(place, f"lease-{lease}"), lease=lease)


class Row:
    """A method, or a line of plain HTTP. `undo` restores the state after a success."""

    def __init__(
        self, method: str, variant: str = "", undo: Callable[[], Any] = lambda: None, /, **fields: Any
    ) -> None:
        self.method, self.title, self.undo, self.fields = method, f"{method} {variant}".strip(), undo, fields
        self.headers = self.fields.pop("headers", {})
        if " " in method:
            self.protocols = "h"
        else:
            self.protocols = "gjw" if method in STREAMS else "gj" if methods()[method][1] else "g"

    def open(self, who: Caller, protocol: str) -> Answers:
        fields = {name: value(who) if callable(value) else value for name, value in self.fields.items()}
        if protocol == "h":
            return who.http(self.method, as_json(fields) if fields else b"", self.headers)
        if protocol == "w":
            return who.websocket(self.method, fields)
        return (who.grpc if protocol == "g" else who.json)(self.method, fields)

    def ask(self, who: Caller, protocol: str) -> str:
        for _ in range(TRIES_MAX):
            with closing(self.open(who, protocol)) as answers:
                word = next_word(answers)
            if not BUSY.search(word):
                break
        if self.method == "AuthDisable" and who.user == "root" and not who.files:
            # A success closes this connection, before or after the answer.
            word = word if admin("AuthStatus").get("enabled") else "ok"
        if word == "ok":
            self.undo()
        return word


def key_rows() -> Iterator[Row]:
    own = {"key": key("own")}
    for place in PLACES:
        one, absent = {"key": key(place)}, {"key": key(place, "absent")}
        for stale, suffix in [(False, ""), (True, ", stale")]:
            yield Row("Range", f"{place} key{suffix}", **one, serializable=stale)
            yield Row("Range", f"{place} range{suffix}", **below(place), serializable=stale)
            yield Row("RangeStream", f"{place} range{suffix}", **below(place), serializable=stale)
            yield Row("Txn", f"reads {place} key{suffix}", success=[{"request_range": {**one, "serializable": stale}}])
        yield Row("Put", f"{place} key", **one)
        yield Row("DeleteRange", f"{place} key", **absent)
        yield Row("DeleteRange", f"{place} range", **below(f"{place}/absent"))
        yield Row("Txn", f"puts {place} key", success=[{"request_put": one}])
        compare = [{**one, "version": 0}]
        yield Row("Txn", f"compares {place} key", compare=compare)
        yield Row("Txn", f"compares {place} key, puts own", compare=compare, success=[{"request_put": own}])
        yield Row("Watch", f"{place} key", create_request=one)
    everything, foreign = {"key": b"own/", "range_end": b"\0"}, {"key": key("foreign")}
    yield Row("Range", "own range and beyond", **everything)
    yield Row("Watch", "own range and beyond", create_request=everything)
    yield Row("Put", "own key, prev_kv", **own, prev_kv=True)
    yield Row("DeleteRange", "own key, prev_kv", key=b"own/absent", prev_kv=True)
    yield Row("Txn", "empty")
    for verb, step in [("reads", "request_range"), ("puts", "request_put")]:
        nested = {"request_txn": {"success": [{step: foreign}]}}
        yield Row("Txn", f"reads own, else {verb} foreign, nested", success=[{"request_range": own}], failure=[nested])
    yield Row("Compact", revision=lambda _: int(admin("Put", **own)["header"]["revision"]))


def lease_rows() -> Iterator[Row]:
    yield Row("LeaseGrant", "", partial(admin, "LeaseRevoke", ID=SPARE_LEASE), ID=SPARE_LEASE, TTL=86_400)
    yield Row("LeaseLeases")
    for place, lease in LEASES.items():
        yield Row("LeaseKeepAlive", f"{place} lease", ID=lease)
        yield Row("LeaseTimeToLive", f"{place} lease", ID=lease)
        yield Row("LeaseTimeToLive", f"{place} lease, keys", ID=lease, keys=True)
        yield Row("LeaseRevoke", f"{place} lease", partial(add_lease, place, lease), ID=lease)
    for place in PLACES:
        yield Row("Put", f"own key, {place} lease", key=b"own/leased", lease=LEASES[place])


def recipe_rows() -> Iterator[Row]:
    for method in ["Lock", "Campaign"]:
        for place, kind in [("own", "own"), ("own", "foreign"), ("own", "no"), ("foreign", "own")]:
            undo = partial(admin, "DeleteRange", **below(f"{place}/lock"))
            yield Row(method, f"{place} name, {kind} lease", undo, name=key(place, "lock"), lease=LEASES.get(kind, 0))
    for place in PLACES:
        name, candidate = key(place, "election"), key(place, "election/1")
        created = int(admin("Range", key=candidate)["kvs"][0]["create_revision"])
        leader = {"name": name, "key": candidate, "rev": created}
        yield Row("Unlock", f"{place} name", key=key(place, "lock/1"))
        yield Row("Leader", f"{place} name", name=name)
        yield Row("Observe", f"{place} name", name=name)
        yield Row("Proclaim", f"{place} name", leader=leader)
        yield Row("Resign", f"{place} name", leader={**leader, "key": key(place, "election/2")})


def cluster_rows() -> Iterator[Row]:
    yield from map(Row, ["MemberList", "Status", "Defragment", "Hash", "HashKV", "Snapshot"])
    yield from map(Row, ["Health.Check", "Health.Watch"])
    for action, name in enumerate(["get", "activate", "deactivate"]):
        yield Row("Alarm", name, action=action)
    yield Row("MoveLeader", targetID=int(admin("Status")["leader"]))


def user_rows(is_on: bool) -> Iterator[Row]:
    def undo(method: str, **fields: Any) -> Callable[[], Any]:
        return partial(admin, method, **fields)

    yield from map(Row, ["AuthStatus", "UserList", "RoleList"])
    yield Row("Authenticate", name="rw", password=PASSWORD)
    yield Row("AuthEnable", "", lambda: None if is_on else set_authentication(False))
    yield Row("AuthDisable", "", lambda: set_authentication(True) if is_on else None)
    for name in ["rw", "other"]:
        yield Row("UserGet", name, name=name)
        yield Row("UserChangePassword", name, token.cache_clear, name=name, hashedPassword=HASH)
    for name in ["own", "other"]:
        yield Row("RoleGet", name, role=name)
    options, new, other = {"no_password": True}, {"key": b"new"}, {"key": b"other"}
    yield Row("UserAdd", "", undo("UserDelete", name="new"), name="new", options=options)
    yield Row("UserDelete", "", undo("UserAdd", name="old", options=options), name="old")
    yield Row("UserGrantRole", user="other", role="own")
    yield Row("UserRevokeRole", "", undo("UserGrantRole", user="other", role="other"), name="other", role="other")
    yield Row("RoleAdd", "", undo("RoleDelete", role="new"), name="new")
    yield Row("RoleDelete", "", undo("RoleAdd", name="old"), role="old")
    yield Row("RoleGrantPermission", name="other", perm=new)
    yield Row("RoleRevokePermission", "", undo("RoleGrantPermission", name="other", perm=other), role="other", **other)


def http_rows() -> Iterator[Row]:
    for place in PLACES:
        for verb, rests in {
            "GET": ["key", "key?stale", "?list", "?list&stale"],
            "HEAD": ["key"],
            "PUT": ["key", "brief?ttl=1h"],
            "POST": ["count?incr"],
            "DELETE": ["absent", "absent?prefix"],
        }.items():
            yield from (Row(f"{verb} /kv/{place}/{rest}") for rest in rests)
        yield Row(f"GET /watch/{place}/key")
        yield Row(f"GET /watch/{place}/?prefix")
        yield Row("POST /txn", f"reads {place} key", then=[{"op": "get", "key": f"{place}/key"}])
        yield Row("POST /txn", f"puts {place} key", then=[{"op": "put", "key": f"{place}/key", "value": "1"}])
    yield Row("PUT /kv/own/key", "with If-Match", headers={"If-Match": "*"})
    checks = ["serializable_read", "linearizable_read", "data_corruption", "non_learner"]
    pages = ["version", "health", "healthz", "livez", "livez/serializable_read", "readyz", "metrics", "unknown"]
    yield from (Row(f"GET /{page}") for page in pages + [f"readyz/{check}" for check in checks])
    for line in ["GET /version", "GET /kv/own/key", "POST /v3/auth/status"]:
        yield Row(line, "from a foreign page", headers={"Origin": "null"})


def all_rows(is_on: bool) -> list[Row]:
    groups = [key_rows(), lease_rows(), recipe_rows(), cluster_rows(), user_rows(is_on), http_rows()]
    rows = [row for group in groups for row in sorted(group, key=lambda row: row.method)]
    asked = {row.method.split()[-1] for row in rows}
    asked |= {path[: path.find("/", 1) + 1] for path in asked}
    wanted = set(methods())
    for file in ["http.rs", "health.rs", "plain/mod.rs"]:
        wanted.update(re.findall(r'"(/[\w/]+)"', (SOURCE / "etcd" / file).read_text().split("#[cfg(test)]")[0]))
    assert wanted <= asked, f"these have no row: {sorted(wanted - asked)}"
    return rows


def line(title: str, protocols: str, words: list[str]) -> str:
    return f"{title:44} {protocols:3}  {' '.join(f'{word:7}' for word in words)}".rstrip()


def lines(title: str, answers: dict[str, list[str]]) -> Iterator[str]:
    for words in dict.fromkeys(map(tuple, answers.values())):
        yield line(title, "".join(name for name in answers if tuple(answers[name]) == words), list(words))


def matrix(title: str, names: str, rows: list[Row]) -> Iterator[str]:
    callers = [caller(name) for name in names.split()]
    yield f"\n## {title}"
    for number, row in enumerate(rows):
        if number % 40 == 0:
            yield "\n" + line("certificate:", "", [who.certificate for who in callers])
            yield line("token:", "", [who.user for who in callers])
        yield from lines(row.title, {name: [row.ask(who, name) for who in callers] for name in row.protocols})


def first_requests() -> Iterator[str]:
    """Until a write is refused, the port assumes that no user is needed, so other checks apply."""
    yield "\n## The first request after `auth enable`, of a client with an invalid token\n"
    who, time_to_live = caller("client:invalid"), Row("LeaseTimeToLive", ID=LEASES["own"])
    for row in [Row("Put", key=key("own")), Row("LeaseKeepAlive", ID=LEASES["own"]), time_to_live]:
        set_authentication(False)
        set_authentication(True)
        yield line(row.title, "g", [row.ask(who, "g")])

    def has_written() -> bool:
        before = admin("Status")["raftIndex"]
        time_to_live.ask(who, "g")
        return admin("Status")["raftIndex"] != before

    # The node also writes entries of its own, but not during every attempt.
    writes = all(has_written() for _ in range(TRIES_MAX))
    yield line("a later LeaseTimeToLive writes to the log", "g", ["yes" if writes else "no"])


def withdrawal(title: str, withdraw: Callable[[], Any], *more_rows: Row) -> Iterator[str]:
    yield f"\n## Open calls of the user rw, before and after {title}\n"
    who, renewal = caller("-:rw"), {"ID": LEASES["own"]}
    rows = [Row("Watch", create_request=below("own/election")), Row("Observe", name=b"own/election")]
    rows += [Row("GET /watch/own/election/1"), *more_rows]
    streams = {row.title: {name: row.open(who, name) for name in row.protocols} for row in rows}
    streams["LeaseKeepAlive"] = {"w": who.websocket("LeaseKeepAlive", renewal, renewal)}
    before = {stream: next_word(stream) for group in streams.values() for stream in group.values()}
    lock = f"own/{title}"
    admin("Put", key=key(lock, "holder"))
    with ThreadPoolExecutor() as pool, closing(caller("admin").grpc("Watch", {"create_request": below(lock)})) as queue:
        assert next(queue) == "ok"
        waiting = pool.submit(next_word, who.grpc("Lock", {"name": lock.encode(), "lease": LEASES["own"]}))
        assert next(queue) == "ok", "the candidate has entered the queue"
        withdraw()
        yield line("Lock", "g", ["waits", waiting.result()])
    # A stream that has wrongly stayed open reports this change.
    admin("Put", key=b"own/election/1")
    for name, group in streams.items():
        yield from lines(name, {protocol: [before[stream], next_word(stream)] for protocol, stream in group.items()})


def idle_stream(title: str, name: str, change: Callable[[], Any]) -> Iterator[str]:
    """Renewals are checked only when they arrive, so only the end of the connection can end their stream."""
    yield f"\n## An idle stream {title}\n"
    stream = caller(name).websocket("LeaseKeepAlive", {"ID": LEASES["own"]})
    before = next_word(stream)
    change()
    yield line("LeaseKeepAlive", "w", [before, next_word(stream)])


def table() -> Iterator[str]:
    yield LEGEND
    yield from (f"  {word:8} code {code:2}, HTTP {status}, {text}" for word, (code, status, text) in ERRORS.items())
    raftctl("cert", "issue", "--all", "--out", "ids")
    add_users()
    set_authentication(True)
    yield from matrix("After `auth enable`, without any lease", "client client:invalid -", [Row("LeaseLeases")])
    set_authentication(False)
    for place, lease in LEASES.items():
        add_lease(place, lease)
    for place in PLACES:
        admin("Put", key=key(place))
        admin("Put", key=key(place, "election/1"))
    revoke = partial(raftctl, "cert", "revoke", "revoked")
    yield from idle_stream("of a client, before and after `cert revoke`", "revoked", revoke)
    yield from matrix("Before `auth enable`", "admin client reader limited -", all_rows(False))
    yield from first_requests()
    names = "admin -:root reader:root limited:root -:rw -:ro admin:wo client - admin:invalid"
    rows = all_rows(True)
    yield from matrix("After `auth enable`", names, rows)
    # These callers differ from those above only in how they are admitted, so a few rows are enough.
    few = r"(Range|Put) \w+ key|Watch own key|MemberList|AuthStatus|Authenticate|GET /(kv/own/key|metrics|version)"
    rows = [row for row in rows if re.fullmatch(few, row.title)]
    yield from matrix("After `auth enable`, further callers", "rw reader limited revoked:root -:invalid", rows)
    yield from withdrawal("it loses its role", partial(admin, "UserRevokeRole", name="rw", role="rw"))
    admin("UserGrantRole", user="rw", role="rw")
    change = partial(admin, "UserChangePassword", name="rw", hashedPassword=HASH)
    yield from withdrawal("its password changes", change, Row("Health.Watch"))
    # Only once, and after all other logins, because the node pauses after a wrong password.
    token("root")
    yield "\n## A wrong password\n"
    yield line("Authenticate", "g", [Row("Authenticate", name="other", password="wrong").ask(caller("-"), "g")])
    disable = partial(admin, "AuthDisable")
    yield from idle_stream("without a certificate, before and after `auth disable`", "-:root", disable)


def compare() -> int:
    found = "\n".join(table()) + "\n"
    if os.environ.get("RAFTCTL_REGENERATE") == "1":
        TABLE.write_text(found)
    expected = TABLE.read_text()
    if found == expected:
        return 0
    sys.stdout.writelines(difflib.unified_diff(expected.splitlines(True), found.splitlines(True), str(TABLE), "now"))
    print("If these changes are intended, run this again with RAFTCTL_REGENERATE=1.")
    return 1


def run_with_cluster() -> int:
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "rights.yaml").write_text(CLUSTER)
        command = ["raftctl", "cluster", "run", "rights.yaml", "--etcd", "https://127.0.0.1:0", "--keep", "never"]
        environment = {"RAFTCTL_HOME": f"{folder}/home", **os.environ, "RAFTCTL_TIMEOUT": f"{TIMEOUT_S}s"}
        return subprocess.call([*command, "--", sys.executable, str(SCRIPT), "--inside"], cwd=folder, env=environment)


if __name__ == "__main__":
    sys.exit(compare() if sys.argv[1:] == ["--inside"] else run_with_cluster())
