"""Real members of etcd on loopback, and an independent reader of their databases, for tests of the rescue.

ETCD names the programs, separated by commas; `etcdctl` lies beside each. RAFTCTL names the program under test.
"""

import base64
import contextlib
import glob
import http.client
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import time

RAFTCTL = os.path.abspath(os.environ.get("RAFTCTL", "target/release/raftctl"))
PROGRAMS = [shutil.which(program) for program in os.environ.get("ETCD", "etcd").split(",")]
NO_ANSWER = (OSError, http.client.HTTPException, ValueError)


def coded(text):
    return base64.b64encode(text.encode()).decode()


class Cluster:
    """Members m0, m1, … with their data directories in `folder`. Leaving a `with` block kills them."""

    def __init__(self, folder, size=1, program=PROGRAMS[0], flags=()):
        held = [socket.create_server(("127.0.0.1", 0)) for _ in range(2 * size)]
        ports = [one.getsockname()[1] for one in held]
        for one in held:
            one.close()
        self.folder, self.size, self.program, self.flags = folder, size, program, list(flags)
        self.ports, self.peers = ports[:size], [f"http://127.0.0.1:{port}" for port in ports[size:]]
        self.roster = ",".join(f"m{at}={peer}" for at, peer in enumerate(self.peers))
        self.running = {}
        os.makedirs(folder, exist_ok=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def directory(self, at=0):
        return f"{self.folder}/m{at}"

    def identity(self, at):
        return ["--name", f"m{at}", "--data-dir", self.directory(at), "--initial-cluster", self.roster,
                "--initial-advertise-peer-urls", self.peers[at]]

    def launch(self, at):
        client = f"http://127.0.0.1:{self.ports[at]}"
        command = [self.program, *self.identity(at), "--listen-client-urls", client, "--advertise-client-urls", client]
        command += ["--listen-peer-urls", self.peers[at], "--bcrypt-cost", "4", *self.flags]
        command += ["--heartbeat-interval", "20", "--election-timeout", "100" if self.size == 1 else "500"]
        with open(f"{self.folder}/m{at}.log", "a") as log:
            self.running[at] = subprocess.Popen(command, stdout=log, stderr=log)
        return self

    def start(self):
        for at in set(range(self.size)) - set(self.running):
            self.launch(at)
        for at in self.running:
            self.wait_for(lambda: "header" in self.ask("cluster/member/list", {}, at=at))
        if self.size == 1:
            # etcd logs its version soon after the start. Requests before that would get other indexes.
            self.wait_for(self.has_version)
        return self

    def has_version(self):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.ports[0], timeout=20)) as link:
            link.request("GET", "/version")
            return json.load(link.getresponse())["etcdcluster"] != "not_decided"

    def wait_for(self, holds):
        deadline = time.time() + 60
        while time.time() < deadline:
            try:
                if holds():
                    return
            except NO_ANSWER:
                pass
            time.sleep(0.02)
        raise TimeoutError(f"etcd in {self.folder} does not get there")

    def kill(self, members=None, how=signal.SIGKILL):
        """With SIGTERM, a member completes its database first."""
        ending = [self.running.pop(at) for at in list(self.running) if members is None or at in members]
        for process in ending:
            process.send_signal(how)
        for process in ending:
            process.wait()

    def stop(self):
        self.kill(how=signal.SIGTERM)

    def ask(self, path, body, token=None, at=0):
        link = http.client.HTTPConnection("127.0.0.1", self.ports[at], timeout=20)
        try:
            link.request("POST", f"/v3/{path}", json.dumps(body), {"Authorization": token} if token else {})
            return json.load(link.getresponse())
        finally:
            link.close()

    def do(self, path, body, token=None):
        answer = self.ask(path, body, token)
        assert "header" in answer, (path, answer)
        return answer

    def put(self, key, value="v"):
        return self.do("kv/put", {"key": coded(key), "value": coded(value)})

    def fill(self, prefix, count, value="v"):
        for at in range(count):
            self.put(f"{prefix}/{at:03}", value)

    def etcdctl(self, *words):
        command = [os.path.join(os.path.dirname(self.program), "etcdctl"), "--endpoints", f"127.0.0.1:{self.ports[0]}"]
        subprocess.run([*command, *words], check=True, capture_output=True, env={**os.environ, "ETCDCTL_API": "3"})

    def restore(self, backup):
        """Begins another history with the same cluster id."""
        self.kill()
        for at in range(self.size):
            shutil.rmtree(self.directory(at), ignore_errors=True)
            self.etcdctl("snapshot", "restore", backup, *self.identity(at))
        return self.start()

    def copy(self, at, target):
        """Copies a member as a power cut would leave it."""
        process = self.running.get(at)
        if process:
            process.send_signal(signal.SIGSTOP)
            os.waitpid(process.pid, os.WUNTRACED)
        copy(self.directory(at), target)
        if process:
            process.send_signal(signal.SIGCONT)
        return target


def copy(source, target):
    os.makedirs(os.path.dirname(target), exist_ok=True)
    subprocess.run(["cp", "-r", "--sparse=always", source, target], check=True)


def logs(member):
    return sorted(glob.glob(f"{member}/member/wal/*.wal"))


def raftctl(folder, *words):
    own = {name: folder for name in ("XDG_STATE_HOME", "XDG_CONFIG_HOME", "XDG_RUNTIME_DIR")}
    return subprocess.run([RAFTCTL, *words], cwd=folder, capture_output=True, text=True, env={**os.environ, **own})


def rescue(folder, *words):
    """The report and the content of a rescue, or the error and None."""
    done = raftctl(folder, "snapshot", "save", "rescued.db", "--force", "-o", "json", "--from", *words)
    if not done.stdout:
        assert done.returncode and done.stderr.startswith("{"), done.stderr
        return json.loads(done.stderr), None
    report = json.loads(done.stdout)
    assert done.returncode == (7 if report["verdict"] == "lacks-writes" else 0), done
    return report, Content(f"{folder}/rescued.db")


def fields(message):
    """The fields of a protobuf message with numbers and bytes: the values of each tag."""
    found, at = {}, 0

    def number():
        nonlocal at
        value = shift = 0
        while True:
            value, shift, at = value | (message[at] & 127) << shift, shift + 7, at + 1
            if message[at - 1] < 128:
                return value

    while at < len(message):
        key, value = number(), number()
        if key & 7 == 2:
            value, at = message[at : at + value], at + value
        found.setdefault(key >> 3, []).append(value)
    return found


def message(found):
    """The reverse of `fields`."""
    number = lambda value: bytes([value]) if value < 128 else bytes([value & 127 | 128]) + number(value >> 7)
    field = lambda tag, one: number(tag << 3) + number(one) if isinstance(one, int) else number(tag << 3 | 2) + number(len(one)) + one
    return b"".join(field(tag, one) for tag, values in found.items() for one in values)


def rewrite_requests(member, change):
    """Lets `change` edit the fields of each request in a member's only log file."""
    with open(logs(member)[0], "r+b") as file:
        written, crc = b"", 0
        while head := int.from_bytes(file.read(8), "little"):
            record = fields(file.read(head & (2**56 - 1)))
            file.read(head >> 56 & 7)
            entry = fields(record[3][0]) if record[1] == [2] else {}
            if entry.get(1) == [0] and 4 in entry:
                change(request := fields(entry[4][0]))
                record[3] = [message({**entry, 4: [message(request)]})]
            crc ^= 0xFFFFFFFF
            for byte in record.get(3, [b""])[0]:
                crc ^= byte
                for _ in range(8):
                    crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
            crc ^= 0xFFFFFFFF
            record = message({**record, 2: [crc]})
            padding = -len(record) % 8
            written += struct.pack("<Q", len(record) | (padding and (128 | padding) << 56)) + record + bytes(padding)
        file.seek(0)
        file.write(written)


def buckets(path):
    """All buckets of a bbolt file."""
    with open(path, "rb") as file:
        data = file.read()
    size = struct.unpack_from("<I", data, 24)[0]
    newest = max((0, size), key=lambda meta: struct.unpack_from("<Q", data, meta + 64))

    def rows(content, page):
        kind, count = struct.unpack_from("<HH", content, page + 8)
        for at in range(page + 16, page + 16 + 16 * count, 16):
            if kind == 1:
                yield from rows(data, struct.unpack_from("<Q", content, at + 8)[0] * size)
            else:
                _, distance, key_bytes, value_bytes = struct.unpack_from("<IIII", content, at)
                value = at + distance + key_bytes
                yield content[at + distance : value], content[value : value + value_bytes]

    def bucket(head):
        root = struct.unpack_from("<Q", head)[0]
        return dict(rows(data, root * size) if root else rows(head, 16))

    root = struct.unpack_from("<Q", data, newest + 32)[0]
    return {name.decode(): bucket(head) for name, head in rows(data, root * size)}


class Content:
    """What clients can read in a database, apart from passwords and the times of leases."""

    def __init__(self, path):
        found = buckets(path)
        compacted = int.from_bytes(found["meta"].get(b"scheduledCompactRev", b"")[:8], "big")
        self.keys, self.history, self.revision = {}, {}, max(compacted, 1)
        for at, row in found["key"].items():
            revision, row = int.from_bytes(at[:8], "big"), fields(row)
            self.revision = max(self.revision, revision)
            if 1 not in row:
                continue
            key, after = row[1][0].decode(errors="replace"), None if at.endswith(b"t") and len(at) == 18 else row
            self.keys[key] = after
            if revision > compacted:
                self.history[revision, key] = after
        self.keys = {key: row for key, row in self.keys.items() if row}
        self.values = {key: row.get(5, [b""])[0].decode(errors="replace") for key, row in self.keys.items()}
        self.leases = sorted(found["lease"])
        self.is_on = found["auth"].get(b"authEnabled") == b"\x01"
        self.auth_revision = int.from_bytes(found["auth"].get(b"authRevision", b"\x01"), "big")
        self.users = {name: fields(user).get(3) for name, user in found["authUsers"].items()}
        self.roles = {name: sorted(fields(role).get(2, [])) for name, role in found["authRoles"].items()}

    def differences(self, other):
        names = ["revision", "keys", "leases", "is_on", "auth_revision", "users", "roles"]
        different = [name for name in names if getattr(self, name) != getattr(other, name)]
        # A backup of raftctl may keep fewer revisions, and has no change that a transaction has undone itself.
        kept = {at: row for at, row in self.history.items() if row and at[0] >= min(other.history, default=(2**64,))[0]}
        return different + (["history"] if any(other.history.get(at) != row for at, row in kept.items()) else [])

    def count(self, prefix):
        return sum(key.startswith(f"{prefix}/") for key in self.keys)
