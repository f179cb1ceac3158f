#!/usr/bin/env python3
"""How much comes back from broken clusters of etcd: `raftctl snapshot save --from`, beside etcd's own way.

Each round starts three members on loopback, writes to them under load and notes every confirmed write, kills them, and
damages their files in ways that users have reported. Some clusters begin with a backup, so that their logs lack the
first keys, and some are compacted all the time. Then it compares what comes back with the notes:

  lost      confirmed writes that two of the three directories still have, but the result does not
  invented  values in the result that nobody has written, or that a confirmed write had replaced

Beside it: the keys that `etcdutl snapshot restore` brings back from the best single database.

  benches/rescue.py [ROUNDS] [SEED]      RAFTCTL=target/release/raftctl ETCD=/usr/bin/etcd ETCDUTL=etcdctl
  benches/rescue.py again FOLDER         measures the clusters again that an earlier run with KEEP=FOLDER has kept
"""

import base64
import http.client
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

RAFTCTL = os.environ.get("RAFTCTL", "target/release/raftctl")
ETCD = os.environ.get("ETCD", "/usr/bin/etcd").split(",")
ETCDUTL = os.environ.get("ETCDUTL", "etcdctl")
PORT = int(os.environ.get("PORT", "23790"))
WRITERS = 6
OLD_KEYS = 400


def encode(text):
    return base64.b64encode(text.encode()).decode()


class Notes:
    """Keys that were written before the cluster began."""

    def __init__(self):
        values = {f"old/{at}": f"<old.{at}>" + "o" * (at * 7 % 900) for at in range(OLD_KEYS)}
        self.keys = {key: [[value, value.split(">")[0] + ">", True]] for key, value in values.items()}
        self.confirmed = 0


class Compactor(threading.Thread):
    """Compacts up to the newest revision, again and again."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.is_over = port, False

    def run(self):
        while not self.is_over:
            try:
                revision = request(self.port, "/v3/kv/range", {"key": encode("none")})["header"]["revision"]
                request(self.port, "/v3/kv/compaction", {"revision": revision, "physical": True})
            except (OSError, http.client.HTTPException, ValueError, KeyError):
                pass
            time.sleep(0.2)


def request(port, path, body):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=3)
    connection.request("POST", path, json.dumps(body))
    return json.loads(connection.getresponse().read())


class Writer(threading.Thread):
    """Writes to keys of its own, one request after another, and notes what happened to each key."""

    def __init__(self, number, ports, seed, value_bytes):
        super().__init__(daemon=True)
        self.number, self.ports, self.random, self.value_bytes = number, ports, random.Random(seed), value_bytes
        self.keys = {}  # key -> list of (value or None for a deletion, token in the log, whether it was confirmed)
        self.is_over = False
        self.confirmed = 0

    def run(self):
        connection, serial = None, 0
        while not self.is_over:
            serial += 1
            key = f"w{self.number}/{self.random.randrange(40)}"
            token = f"<{self.number}.{serial}.{self.random.getrandbits(40):x}>"
            value = token + "x" * self.random.randrange(self.value_bytes)
            kind = self.random.random()
            put = lambda key, value: {"key": encode(key), "value": encode(value)}
            path, body, after = "/v3/kv/put", put(key, value), value
            if kind < 0.12:  # a deletion, which leaves its token in another key
                path, after = "/v3/kv/txn", None
                delete = {"request_delete_range": {"key": encode(key)}}
                body = {"success": [delete, {"request_put": put(f"w{self.number}/token", token)}]}
            elif kind < 0.24:  # as Kubernetes writes: only if the key is unchanged
                path = "/v3/kv/txn"
                compare = [{"key": encode(key), "target": "VERSION", "result": "GREATER", "version": "-1"}]
                body = {"compare": compare, "success": [{"request_put": put(key, value)}]}
            history = self.keys.setdefault(key, [])
            history.append([after, token, False])
            try:
                if connection is None:
                    port = self.random.choice(self.ports)
                    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=3)
                connection.request("POST", path, json.dumps(body))
                answer = connection.getresponse()
                content = json.loads(answer.read())
                if answer.status == 200 and "header" in content:
                    history[-1][2] = True
                    self.confirmed += 1
            except (OSError, http.client.HTTPException, ValueError):
                connection = None


def make_backup(folder, port):
    """A backup with the keys of `Notes`."""
    client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
    command = [ETCD[0], "--data-dir", f"{folder}/old", "--listen-client-urls", client, "--advertise-client-urls", client]
    command += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"]
    etcd = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    await_health([port])
    for key, [[value, *_]] in Notes().keys.items():
        request(port, "/v3/kv/put", {"key": encode(key), "value": encode(value)})
    own = {**os.environ, "ETCDCTL_API": "3"}
    save = ["etcdctl", "--endpoints", client, "snapshot", "save", f"{folder}/old.db"]
    subprocess.run(save, check=True, capture_output=True, env=own)
    etcd.kill()
    etcd.wait()
    return f"{folder}/old.db"


def await_health(ports):
    deadline = time.time() + 60
    for client in ports:
        while time.time() < deadline:
            try:
                connection = http.client.HTTPConnection("127.0.0.1", client, timeout=1)
                connection.request("GET", "/health")
                if b"true" in connection.getresponse().read():
                    break
            except (OSError, http.client.HTTPException):
                pass
            time.sleep(0.05)


def start(folder, etcd, snapshot_count, port, backup):
    ports = [port + at for at in range(6)]
    cluster = ",".join(f"m{at}=http://127.0.0.1:{ports[3 + at]}" for at in range(3))
    for at in range(3 if backup else 0):
        restore = ["etcdctl", "snapshot", "restore", backup, "--name", f"m{at}", "--initial-cluster", cluster]
        restore += ["--initial-advertise-peer-urls", f"http://127.0.0.1:{ports[3 + at]}"]
        restore += ["--initial-cluster-token", folder, "--data-dir", f"{folder}/m{at}"]
        subprocess.run(restore, check=True, capture_output=True, env={**os.environ, "ETCDCTL_API": "3"})
    members = []
    for at in range(3):
        client, peer = (f"http://127.0.0.1:{one}" for one in (ports[at], ports[3 + at]))
        command = [etcd, "--name", f"m{at}", "--data-dir", f"{folder}/m{at}", "--listen-client-urls", client]
        command += ["--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]
        command += ["--initial-cluster", cluster, "--initial-cluster-state", "new", "--initial-cluster-token", folder]
        command += ["--snapshot-count", str(snapshot_count), "--heartbeat-interval", "50", "--election-timeout", "500"]
        log = open(f"{folder}/m{at}.log", "w")
        members.append(subprocess.Popen(command, stdout=log, stderr=log))
    await_health(ports[:3])
    return members, ports[:3]


def used_bytes(path):
    """Length of a log file without the zeros at its end."""
    with open(path, "rb") as file:
        return len(file.read().rstrip(b"\0"))


def overwrite(path, at, content):
    with open(path, "r+b") as file:
        file.seek(at)
        file.write(content)


def damage(member, chance, is_hard):
    """Damages one member; returns how. In hard cases no database is whole, and most logs are gone."""
    wal, snap = f"{member}/member/wal", f"{member}/member/snap"
    logs = sorted(f"{wal}/{name}" for name in os.listdir(wal) if name.endswith(".wal"))
    newest, database = logs[-1], f"{snap}/db"
    used, pages = used_bytes(newest), os.path.getsize(database) // 4096

    def bad_byte(part):
        at = int(used * part) if part < 1 else used - 20
        overwrite(newest, at, bytes([chance.randrange(1, 256)]))

    def zeroed_sectors():
        at = chance.randrange(used) // 512 * 512
        overwrite(newest, at, bytes(512 * chance.randrange(1, 5)))

    def cut_log():
        os.truncate(newest, chance.randrange(used // 2, used))

    def bad_pages():
        for _ in range(chance.randrange(1, 4)):
            overwrite(database, chance.randrange(2, max(pages, 3)) * 4096, chance.randbytes(4096))

    def many_bad_pages():
        for _ in range(pages // 8 + 1):
            overwrite(database, chance.randrange(pages) * 4096, bytes(4096))

    def newest_pages():
        """As if the power had gone while they were written."""
        with open(database, "rb") as file:
            content = file.read()
        token = used_tokens(content)[-1]
        for page in range(2, pages):
            if token in content[page * 4096 : (page + 1) * 4096]:
                overwrite(database, page * 4096, bytes(4096))

    def free_list():
        """Many versions of etcd write none. Then the meta page that names it is broken."""
        with open(database, "rb") as file:
            kinds = [file.seek(page * 4096 + 8) and file.read(1) for page in range(pages)]
        page = kinds.index(b"\x10") if b"\x10" in kinds else chance.randrange(2)
        overwrite(database, page * 4096, chance.randbytes(4096))

    def newer_snapshot():
        names = sorted(name for name in os.listdir(snap) if name.endswith(".snap"))
        if names:
            term, index = names[-1][:-5].split("-")
            shutil.copy(f"{snap}/{names[-1]}", f"{snap}/{term}-{int(index, 16) + 10**6:016x}.snap")

    def only_database():
        shutil.rmtree(wal)
        [os.remove(f"{snap}/{name}") for name in os.listdir(snap) if name != "db"]

    ways = {
        "nothing": lambda: None,
        "a wrong byte in the log": lambda: bad_byte(chance.random()),
        "a wrong byte at the end of the log": lambda: bad_byte(1),
        "zeroed sectors in the log": zeroed_sectors,
        "the log ends early": cut_log,
        "no log": lambda: shutil.rmtree(wal),
        "an empty log directory": lambda: [os.remove(f"{wal}/{name}") for name in os.listdir(wal)],
        "bad pages in the database": bad_pages,
        "a zeroed page in the database": lambda: overwrite(database, chance.randrange(pages) * 4096, bytes(4096)),
        "the database ends early": lambda: os.truncate(database, chance.randrange(1, max(pages, 2)) * 4096),
        "many zeroed pages in the database": many_bad_pages,
        "the newest pages of the database are zeroed": newest_pages,
        "a broken free list": free_list,
        "no database": lambda: os.remove(database),
        "a snapshot without its database": newer_snapshot,
        "only the database": only_database,
    }
    of_database = [way for way in ways if "database" in way and way not in ("no database", "only the database")]
    of_database.remove("a snapshot without its database")
    way = chance.choice(["no log", "only the database"] + of_database[:2] if is_hard else list(ways))
    ways[way]()
    if way in ("no log", "only the database") and (is_hard or chance.random() < 0.5):
        second = chance.choice(of_database)
        ways[second]()
        way = f"{way}, and {second}"
    return way


def used_tokens(content):
    """The tokens in a database, the one with the highest number last."""
    found = set(re.findall(rb"<\d\.\d+\.[0-9a-f]+>", content)) or {b"<old.0>"}
    return sorted(found, key=lambda token: int(token.split(b".")[1]) if token[1:2] != b"o" else 0)


def contents(member):
    """All bytes of a directory, to search for tokens."""
    found = []
    for folder, _, names in os.walk(member):
        for name in names:
            if name.endswith((".wal", "db")):
                with open(f"{folder}/{name}", "rb") as file:
                    found.append(file.read().rstrip(b"\0"))
    return b"\xff".join(found)


def items(file):
    """The keys in a backup; none if it cannot be read."""
    done = subprocess.run([RAFTCTL, "snapshot", "show", file, "--items", "-o", "json"], capture_output=True)
    if done.returncode != 0:
        return None
    return {item["key"]: item["value"] for item in json.loads(done.stdout)["items"]}


def judge(keys, found, members, doubtful=()):
    """Counts keys that are right, lost although two directories have the write, gone with the disks, and invented. A
    damaged value is not invented if the result calls its key doubtful, but then it counts as gone."""
    right = lost = gone = invented = 0
    wrong = []
    for key, history in keys.items():
        last = max((at for at, (_, _, confirmed) in enumerate(history) if confirmed), default=-1)
        possible = [value for value, _, _ in history[max(last, 0):]] + ([None] if last < 0 else [])
        value = found.get(key)
        if value in possible:
            right += 1
            continue
        if value is not None and value not in (one for one, _, _ in history) and key not in doubtful:
            invented += 1
            wrong.append((key, "invented", value[:40]))
            continue
        # A damaged page may have only the begin of a long value. A deletion has left its token in another key.
        written = (history[last][0] or history[last][1]).encode()
        if members is not None and sum(written in member for member in members) >= 2:
            lost += 1
            wrong.append((key, "lost", history[last][1]))
        else:
            gone += 1
    return right, lost, gone, invented, wrong


def cluster_of(number, seed, backup):
    """Runs a cluster under load, kills it and damages it; returns its directory."""
    chance = random.Random(seed)
    folder = tempfile.mkdtemp(prefix="rescue-")
    etcd = ETCD[number % len(ETCD)]
    begins_with = backup if chance.random() < 0.5 else None
    members, ports = start(folder, etcd, chance.choice([100, 1_000, 100_000]), PORT, begins_with)
    value_bytes = chance.choice([20, 200, 2_000, 20_000])
    writers = [Writer(at, ports, seed * 100 + at, value_bytes) for at in range(WRITERS)]
    compactor = Compactor(ports[0]) if chance.random() < 0.5 else None
    [thread.start() for thread in (*writers, *filter(None, [compactor]))]
    time.sleep(chance.uniform(0.3, 1.5))
    if chance.random() < 0.4:  # one member is far behind the others
        members[chance.randrange(3)].send_signal(signal.SIGKILL)
        time.sleep(chance.uniform(1, 2.5))
    for at in chance.sample(range(3), 3):
        members[at].send_signal(signal.SIGKILL)
        time.sleep(chance.choice([0, 0, 0.05]))
    for thread in (*writers, *filter(None, [compactor])):
        thread.is_over = True
        thread.join()
    [member.wait() for member in members]
    is_hard = chance.random() < 0.4
    ways = [damage(f"{folder}/m{at}", chance, is_hard) for at in range(3)]
    if begins_with:
        writers.append(Notes())
    begun = ("backup, " if begins_with else "") + ("compacted, " if compactor else "")
    about = {"seed": seed, "begun": begun, "ways": ways, "writes": sum(writer.confirmed for writer in writers)}
    about["keys"] = {key: history for writer in writers for key, history in writer.keys.items()}
    with open(f"{folder}/notes.json", "w") as file:
        json.dump(about, file)
    return folder


def measure(folder):
    """Compares what comes back from a damaged cluster with its notes."""
    with open(f"{folder}/notes.json") as file:
        about = json.load(file)
    keys, members = about["keys"], [f"{folder}/m{at}" for at in range(3)]
    begin = time.time()
    result = f"{folder}/rescued.db"
    command = [RAFTCTL, "snapshot", "save", result, "--force", "--from", *members, "-o", "json"]
    done = subprocess.run(command, capture_output=True, text=True)
    seconds = time.time() - begin
    pages = (json.loads(done.stdout)["pages"] if done.returncode == 0 else None) or {"doubtful_keys": []}
    doubtful = {one["key"] for one in pages["doubtful_keys"]}
    found = items(result) if done.returncode == 0 else None
    right, lost, gone, invented, wrong = judge(keys, found or {}, [contents(member) for member in members], doubtful)
    own = 0
    for member in members:
        database, restored = f"{member}/member/snap/db", f"{folder}/restored"
        if os.path.exists(database):
            command = [ETCDUTL, "snapshot", "restore", "--skip-hash-check", database, "--data-dir", restored]
            restoring = subprocess.run(command, capture_output=True, env={**os.environ, "ETCDCTL_API": "3"})
            if restoring.returncode == 0:
                own = max(own, judge(keys, items(f"{restored}/member/snap/db") or {}, None)[0])
            shutil.rmtree(restored, ignore_errors=True)
    begun = about["begun"] + ("single pages, " if "missing_revisions" in pages else "")
    says = f"seed {about['seed']}: {begun}{about['writes']} writes, {len(keys)} keys: {right} right, {lost} lost, {gone}"
    print(f"{says} gone with the disks, {invented} invented; etcd's way {own}; {seconds:.1f} s", flush=True)
    print(f"     {' | '.join(about['ways'])}", flush=True)
    if lost or invented or done.returncode:
        print(f"     {folder} {done.returncode} {done.stderr.strip()[:600]} {wrong[:3]}", flush=True)
    return len(keys), right, lost, gone, invented, own


def main():
    """Makes clusters and measures them, or only one of both."""
    totals, kept = [], os.environ.get("KEEP")
    if sys.argv[1:2] == ["again"]:
        totals = [measure(f"{sys.argv[2]}/{name}") for name in sorted(os.listdir(sys.argv[2]))]
    else:
        rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 10
        seed = int(sys.argv[2]) if len(sys.argv) > 2 else 1
        with tempfile.TemporaryDirectory(prefix="rescue-") as folder:
            backup = make_backup(folder, PORT)
            for number in range(rounds):
                cluster = cluster_of(number, seed + number, backup)
                if kept:  # The space that etcd reserves in its logs takes none in the copy.
                    subprocess.run(["cp", "-r", "--sparse=always", cluster, f"{kept}/{seed + number}"], check=True)
                else:
                    totals.append(measure(cluster))
                shutil.rmtree(cluster)
    if totals:
        keys, right, lost, gone, invented, own = (sum(one) for one in zip(*totals))
        print(f"{len(totals)} clusters, {keys} keys: {right} right, {lost} lost, {gone} gone with the disks, ", end="")
        print(f"{invented} invented; etcd's way, from the best single database: {own} right")
        sys.exit(1 if lost or invented else 0)


if __name__ == "__main__":
    main()
