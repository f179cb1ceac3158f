#!/usr/bin/env python3
"""Counts the instructions, allocations and system calls of each put and get, in three real nodes and their client.

    benches/counts.py RAFTCTL
    benches/counts.py OLD NEW --only 'etcd put' --profiles /tmp/profiles

All processes run under callgrind, with TLS. They share one core, and none interrupts another. So a whole batch of
requests arrives at once, however fast the machine is. The difference between a short and a long run excludes the
handshakes. Needs root, valgrind and x86-64.
"""

import argparse
import contextlib
import ctypes
import json
import os
import re
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from versions import enter_own_network, members, port, run

# Under callgrind, 1,000 native clients would wait so long that they give up their node.
ROWS = [
    *["native put 16x16", "native put 100x1", "native get 16x16", "native get 100x1"],
    *["etcd put 16x16", "etcd get 16x16", "etcd get 1000x1"],
]
COUNTS = ["instructions", "allocations", "system calls", "clock readings"]
KEYS = 1_000
# Requests of a run that grows the buffers, and then of short and long runs in turn.
REQUESTS = [2_000, 1_000, 9_000, 1_000, 9_000]
# These follow the clock and not the requests, so callgrind's slowness would inflate them.
PERIODIC = ["MemoryLimits::look", "::complete_status", "::StateMachine>::verify", "::take_contacts"]
# A client opens a varying number of spare connections, and each handshake costs as much as a hundred requests.
MESSAGES = ["ClientHello", "ServerHello", "Certificate", "CertificateVerify", "Finished"]
HANDSHAKES = ["ClientConnectionData>>::for_client", *(f"::Expect{message} as *::handle" for message in MESSAGES)]

# Heartbeats and self-checks follow the clock, so they must be rare. A short history is full after the first load.
CLUSTER = """
cluster: counted
raft: {election_timeout: 30s, heartbeat_interval: 6s}
limits: {history_changes: 1000}
nodes:
  - {name: n1, etcd: "https://127.0.0.1:23791"}
  - {name: n2, etcd: "https://127.0.0.1:23792"}
  - {name: n3, etcd: "https://127.0.0.1:23793"}
clients:
  app: {role: client}
"""

DATA, HEADERS, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 4, 6, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4


def frame(kind: int, flags: int, stream: int, body: bytes = b"") -> bytes:
    return len(body).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + body


class EtcdConnection:
    """Just enough HTTP/2 for gRPC calls of one method."""

    def __init__(self, tls: ssl.SSLContext, address: str, kind: str) -> None:
        self.socket = tls.wrap_socket(socket.create_connection(("127.0.0.1", int(port(address))), timeout=120))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")
        self.kind, self.stream = kind, 1
        self.unsent = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0)
        self.unsent += frame(WINDOW_UPDATE, 0, 0, b"\x7f\0\0\0")

    def headers(self) -> bytes:
        """The first call adds its path, authority and content type to the HPACK table, and later ones refer to them."""
        if self.stream > 1:
            return b"\x83\x87\xc0\xbf\xbe"
        path = b"/etcdserverpb.KV/" + (b"Put" if self.kind == "put" else b"Range")
        return b"\x83\x87\x44%c%s\x41\x01x\x5f\x10application/grpc" % (len(path), path)

    def send(self, numbers: range) -> None:
        for number in numbers:
            message = b"\x0a\x06k%05d" % (number % KEYS) + (b"\x12\x80\x02" + bytes(256) if self.kind == "put" else b"")
            self.unsent += frame(HEADERS, END_HEADERS, self.stream, self.headers())
            self.unsent += frame(DATA, END_STREAM, self.stream, struct.pack(">BI", 0, len(message)) + message)
            self.stream += 2
        self.socket.sendall(self.unsent)
        self.unsent = b""

    def receive(self, calls: int) -> None:
        """Only a successful call has a message before its status."""
        messages = ended = 0
        while ended < calls:
            high, low, kind, flags, _ = struct.unpack(">BHBBI", self.file.read(9))
            body = self.file.read(high << 16 | low)
            messages += kind == DATA and len(body) > 0
            ended += kind == HEADERS and flags & END_STREAM
            if kind in (SETTINGS, PING) and not flags & ACK:
                self.unsent += frame(kind, ACK, 0, body if kind == PING else b"")
        if messages != calls:
            raise RuntimeError(f"{calls - messages} etcd calls have failed")


@contextlib.contextmanager
def etcd_connections(home: Path, address: str, kind: str, number: int) -> Iterator[list[EtcdConnection]]:
    tls = ssl.create_default_context(cafile=home / "app/ca.pem")
    tls.check_hostname = False
    tls.load_cert_chain(home / "app/cert.pem", home / "app/key.pem")
    tls.set_alpn_protocols(["h2"])
    connections: list[EtcdConnection] = []
    try:
        for _ in range(number):
            connections.append(EtcdConnection(tls, address, kind))
            # The node closes a connection that stays without a request.
            call_etcd(connections[-1:], 1, 1)
        yield connections
    finally:
        for connection in connections:
            connection.file.close()
            connection.socket.close()


def call_etcd(connections: list[EtcdConnection], in_flight: int, requests: int) -> int:
    """Sends whole batches, and returns the number of calls."""
    sent = 0
    while sent < requests:
        for connection in connections:
            connection.send(range(sent, sent + in_flight))
            sent += in_flight
        for connection in connections:
            connection.receive(in_flight)
    return sent


def callgrind(home: Path) -> list[str]:
    options = "-q --tool=callgrind --trace-children=yes --collect-systime=yes --compress-strings=no"
    skipped = [*(f"--toggle-collect=*{function}" for function in PERIODIC + HANDSHAKES), "--collect-atstart=yes"]
    return ["valgrind", *options.split(), *skipped, f"--callgrind-out-file={home}/profile.%p"]


def read_counts(profile: Path) -> Counter[str]:
    text = profile.read_text()
    instructions, system_calls = re.findall(r"(?m)^totals: (\d+)(?: (\d+))?", text)[0]

    def calls(functions: str) -> int:
        return sum(map(int, re.findall(rf"(?m)^cfn=(?:{functions})(?:@.*)?\ncalls=(\d+)", text)))

    # Only under valgrind is reading the clock a system call.
    allocations, readings = calls("malloc|calloc|realloc|posix_memalign"), calls("clock_gettime")
    return Counter(dict(zip(COUNTS, [int(instructions), allocations, int(system_calls or 0) - readings, readings])))


def tell(nodes: list[dict[str, Any]], command: str) -> None:
    for node in nodes:
        subprocess.run(["vgdb", f"--pid={node['pid']}", *command.split()], check=True, capture_output=True)


def dump(home: Path, nodes: list[dict[str, Any]]) -> dict[str, Path]:
    """Returns the profile of each node since its last one."""
    tell(nodes, "dump")
    newest = [max(home.glob(f"profile.{node['pid']}.*"), key=lambda file: int(file.suffix[1:])) for node in nodes]
    return dict(zip(["leader", "follower-1", "follower-2"], newest))


def loads(binary: str, home: Path, nodes: list[dict[str, Any]], row: str) -> Iterator[tuple[int, dict[str, Path]]]:
    """For each run, the number of its requests and the profile of each process."""
    protocol, kind, shape = row.split()
    number, in_flight = map(int, shape.split("x"))
    if protocol == "etcd":
        # Handshakes are many times faster this way.
        tell(nodes, "instrumentation off")
        with etcd_connections(home, nodes[0]["etcd"], kind, number) as connections:
            tell(nodes, "instrumentation on")
            yield from ((call_etcd(connections, in_flight, requests), dump(home, nodes)) for requests in REQUESTS)
        return
    tell(nodes, "instrumentation on")
    for requests in REQUESTS:
        words = f"bench -q -o json --no-session --timeout 2m --mix {kind} --keys {KEYS} --count {requests}"
        words += f" --connections {number} --in-flight {in_flight}"
        with subprocess.Popen([*callgrind(home), binary, *words.split()], stdout=subprocess.PIPE) as client:
            if json.loads(client.communicate()[0])["acknowledged"] != requests:
                raise RuntimeError(f"requests of `{row}` have failed")
        yield requests, {"client": home / f"profile.{client.pid}"} | dump(home, nodes)


@contextlib.contextmanager
def counted_cluster(binary: str) -> Iterator[tuple[Path, list[dict[str, Any]]]]:
    # A sync of a real disk would let requests gather for a time that varies.
    with tempfile.TemporaryDirectory(dir="/dev/shm") as directory:
        home = Path(directory)
        os.environ["RAFTCTL_HOME"] = str(home / "clusters")
        (home / "cluster.yaml").write_text(CLUSTER)
        try:
            up = [binary, "cluster", "up", "-d", "-q", f"{home}/cluster.yaml"]
            subprocess.run([*callgrind(home), "--instr-atstart=no", *up], check=True)
            run(binary, f"cert issue -q --name app --out {home}/app")
            nodes = members(binary)
            with etcd_connections(home, nodes[0]["etcd"], "put", 16) as connections:
                call_etcd(connections, 16, 2 * KEYS)
            yield home, nodes
        finally:
            run(binary, "cluster down --all -q")


def cheapest(runs: list[tuple[int, dict[str, Path]]]) -> tuple[int, dict[str, Path]]:
    """For each process, the run in which a self-check or other periodic work has added the least."""
    requests, names = runs[0]
    cost = {profile: read_counts(profile)["instructions"] for _, profiles in runs for profile in profiles.values()}
    return requests, {name: min((profiles[name] for _, profiles in runs), key=cost.__getitem__) for name in names}


def count(binary: str, rows: list[str], kept: Path | None) -> dict[tuple[str, str], list[float]]:
    """The counts for each request, by row and by `nodes` or `client`."""
    results: dict[tuple[str, str], list[float]] = {}
    with counted_cluster(binary) as (home, nodes):
        for row in rows:
            _, *runs = loads(binary, home, nodes, row)
            (few, short), (many, long) = cheapest(runs[0::2]), cheapest(runs[1::2])
            grown: dict[str, Counter[str]] = {}
            for name, profile in long.items():
                sums = grown.setdefault("client" if name == "client" else "nodes", Counter())
                sums.update(read_counts(profile))
                sums.subtract(read_counts(short[name]))
                if kept:
                    kept.mkdir(parents=True, exist_ok=True)
                    shutil.copy(short[name], kept / f"{row.replace(' ', '-')}-{name}-short")
                    shutil.copy(profile, kept / f"{row.replace(' ', '-')}-{name}")
            results |= {(row, who): [sums[what] / (many - few) for what in COUNTS] for who, sums in grown.items()}
    return results


def hide_auxiliary_vector() -> None:
    """Lets `prctl(PR_GET_AUXV)` fail. Under valgrind it names a vDSO that is not mapped, and rustix would read that."""
    load_word, jump_if_equal, give = 0x20, 0x15, 0x06
    prctl, get_auxv, fail_as_invalid, allow = 157, 0x41555856, 0x50016, 0x7FFF0000
    steps = [(load_word, 0, 0, 0), (jump_if_equal, 0, 3, prctl), (load_word, 0, 0, 16), (jump_if_equal, 0, 1, get_auxv)]
    steps += [(give, 0, 0, fail_as_invalid), (give, 0, 0, allow)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    set_seccomp, with_filter = 22, 2
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    if ctypes.CDLL(None, use_errno=True).prctl(set_seccomp, with_filter, program) != 0:
        raise OSError(ctypes.get_errno(), "cannot install the seccomp filter")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", nargs="+", type=os.path.abspath, metavar="BINARY", help="compared with the first")
    parser.add_argument("--only", default="", help="a regular expression for rows")
    parser.add_argument("--profiles", type=Path, help="keeps the profiles there, for callgrind_annotate")
    options = parser.parse_args()
    enter_own_network()
    hide_auxiliary_vector()
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    # callgrind would count each byte of a long copy as an instruction.
    os.environ["GLIBC_TUNABLES"] = ":".join(
        f"glibc.cpu.x86_rep_{name}_threshold=1000000000" for name in ["movsb", "stosb"]
    )
    rows = [row for row in ROWS if re.search(options.only, row)]
    first: dict[tuple[str, str], list[float]] = {}
    for number, binary in enumerate(options.binaries):
        results = count(binary, rows, options.profiles and options.profiles / str(number))
        first = first or results
        print(f"{binary:28}", *(f"{what:>18}" for what in COUNTS))
        for (row, who), values in results.items():
            ratios = [f"({one / old:.3f})" if number and old else "" for one, old in zip(values, first[row, who])]
            print(f"{row:19} {who:8}", *(f"{one:10.2f} {ratio:7}" for one, ratio in zip(values, ratios)))


if __name__ == "__main__":
    main()
