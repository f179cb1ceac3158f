#!/usr/bin/env python3
"""Compares raftctl's replay of etcd's log with the database that etcd itself computed.

Each seed sends random requests of every kind to a real member. Then the whole log is replayed alone, and so is its end
on top of earlier copies of the database. A result may differ only if its report names entries whose effect the log does
not tell. Even seeds send no such requests, so nothing excuses a difference there.

  tests/rescue/replay.py [SEEDS] [FIRST] [REQUESTS]      RAFTCTL=target/release/raftctl ETCD=etcd[,/other/etcd]
"""

import os
import random
import shutil
import sys
import tempfile

from members import PROGRAMS, Cluster, Content, coded, copy, logs, rescue

KEYS = [f"{prefix}/{number}" for prefix in "abc" for number in range(4)]
USERS, ROLES = ["root", "ann", "bob"], ["root", "team", "guest"]


class Client:
    def __init__(self, cluster, seed):
        self.cluster, self.random, self.is_tame = cluster, random.Random(seed), seed % 2 == 0
        self.tokens, self.revision, self.has_login, self.alarms, self.user = {}, 1, False, set(), "root"
        self.accepted = 0

    def chance(self, share):
        return self.random.random() < share

    def pick(self, *choices):
        return self.random.choice(choices)

    def send(self, path, body):
        if self.has_login and (self.user not in self.tokens or self.chance(0.8 if self.user == "root" else 0.3)):
            login = {"name": self.user, "password": "secret"}
            self.tokens[self.user] = self.cluster.ask("auth/authenticate", login).get("token")
        answer = self.cluster.ask(path, body, self.tokens.get(self.user) if self.has_login else None)
        self.revision = max(self.revision, int(answer.get("header", {}).get("revision", 0)))
        self.accepted += "code" not in answer
        return "code" not in answer

    def span(self):
        key = self.pick(*KEYS)
        end = self.pick("", "", "", key[0] + "0", self.pick(*KEYS), "\0")
        return {"key": coded(key), "range_end": coded(end)}

    def put(self, is_simple=False):
        size = 1_000_000 if self.chance(0.01) else self.pick(0, 1, 1, 5_000)
        put = {"key": coded(self.pick(*KEYS)), "value": coded(self.pick("x", "y", "z") * size)}
        if not is_simple:
            put |= self.pick({}, {}, {"lease": self.random.randint(1, 4)}, {"prev_kv": True}, {"ignore_lease": True})
        return put | ({"ignore_value": True, "value": ""} if self.chance(0.1) else {})

    def compare(self):
        revision = self.random.randint(max(self.revision - 20, -1), self.revision + 1)
        operands = {"VERSION": {"version": self.pick(0, 1, 2, 5)}, "CREATE": {"create_revision": self.pick(0, revision)},
                    "MOD": {"mod_revision": revision}, "VALUE": {"value": coded(self.pick("", "x", "y"))},
                    "LEASE": {"lease": self.random.randint(0, 4)}}
        target = self.pick(*operands)
        operand = operands[self.pick(*operands) if self.chance(0.1) else target]
        return self.span() | operand | {"target": target, "result": self.pick("EQUAL", "GREATER", "LESS", "NOT_EQUAL")}

    def txn(self, depth=0):
        # Releases of etcd differ in what they check of a user's transaction.
        is_simple = self.is_tame and self.has_login

        def step():
            kind = self.pick("put", "put", "delete", "range", "txn")
            if kind == "txn" and depth < 3 and not is_simple:
                return {"request_txn": self.txn(depth + 1)}
            if kind == "range":
                is_old = self.chance(0.3) and (depth > 0 or not self.is_tame)
                return {"request_range": self.span() | {"revision": self.random.randint(1, self.revision + 2) * is_old}}
            if kind == "delete":
                return {"request_delete_range": self.span() | {"prev_kv": self.chance(0.3)}}
            return {"request_put": self.put(is_simple)}

        several = lambda make: [make() for _ in range(self.pick(0, 1, 1, 2, 3))]
        return {"compare": several(self.compare), "success": several(step), "failure": several(step)}

    def change_users(self):
        user, role = self.pick(*USERS), self.pick(*ROLES)
        permission = {"name": role, "perm": self.span() | {"permType": self.pick("READ", "WRITE", "READWRITE", "READWRITE")}}
        if permission["perm"]["range_end"] in map(coded, KEYS):
            permission["perm"]["range_end"] = coded("d")
        self.send(*self.pick(
            *[("auth/user/add", {"name": user, "password": "secret"}), ("auth/role/add", {"name": role})] * 2,
            *[("auth/user/grant", {"user": user, "role": role}), ("auth/role/grant", permission)] * 4,
            ("auth/user/add", {"name": "card", "options": {"no_password": True}}),
            ("auth/user/changepw", {"name": user, "password": "secret"}),
            ("auth/user/delete", {"name": self.pick("ann", "bob", "card")}),
            ("auth/role/delete", {"role": self.pick("team", "guest")}),
            ("auth/user/revoke", {"name": self.pick("ann", "bob"), "role": role}),
            ("auth/role/revoke", {"role": role} | self.span()),
            ("auth/user/list", {}), ("auth/role/get", {"role": role}),
        ))

    def switch_login(self):
        self.user = "root"
        if self.has_login:
            self.has_login = not self.send("auth/disable", {})
        elif not (self.is_tame and self.alarms):
            self.send("auth/user/add", {"name": "root", "password": "secret"})
            self.send("auth/user/grant", {"user": "root", "role": "root"})
            self.has_login = self.send("auth/enable", {})
        self.tokens = {}

    def switch_alarm(self):
        self.user, alarm = "root", (self.pick("NOSPACE", "NOSPACE", "CORRUPT"), self.pick(1, 2))
        is_on = not self.alarms or (self.chance(0.2) and not self.is_tame)
        alarm = alarm if is_on else self.pick(*sorted(self.alarms))
        body = {"action": "ACTIVATE" if is_on else "DEACTIVATE", "alarm": alarm[0], "memberID": alarm[1]}
        if not (self.is_tame and self.has_login) and self.send("maintenance/alarm", body):
            (self.alarms.add if is_on else self.alarms.discard)(alarm)

    def act(self):
        self.user = self.pick("root", *USERS)
        if self.is_tame:
            self.tokens.pop("root", None)
        lease = self.random.randint(1, 4)
        actions = [
            (20, lambda: self.send("kv/put", self.put())),
            (5, lambda: self.send("kv/deleterange", self.span() | {"prev_kv": self.chance(0.3)})),
            (35, lambda: self.send("kv/txn", self.txn())),
            (6, lambda: self.send("lease/grant", {"ID": self.pick(lease, lease, 0), "TTL": self.pick(600, 600, 600, 10**10)})),
            (3, lambda: self.send("lease/revoke", {"ID": lease})),
            (1, lambda: self.send("kv/compaction", {"revision": self.random.randint(0, self.revision + 2)})),
            (15, self.change_users),
            (1.5, self.switch_login),
            (12 if self.alarms else 1.5, self.switch_alarm),
        ]
        self.random.choices([action for _, action in actions], [weight for weight, _ in actions])[0]()


def run(folder, program, seed, requests):
    """Returns the numbers of replays that were equal, excused and wrong."""
    with open(f"{folder}/secret", "w") as file:
        file.write("signs tokens in this test")
    # Such a token keeps the revision of its login, so later changes of users outdate it.
    flags = ["--auth-token", f"jwt,priv-key={folder}/secret,sign-method=HS256"] if seed % 4 < 2 else []
    with Cluster(folder, program=program, flags=[*flags, "--backend-batch-limit", "1"]).start() as cluster:
        client, earlier = Client(cluster, seed), []
        for number in range(1, requests + 1):
            client.act()
            if number % (requests // 4) == 0:
                earlier.append(cluster.copy(0, f"{folder}/after-{number}"))
        cluster.stop()
    member = cluster.directory()
    expected, counts = Content(f"{member}/member/snap/db"), [0, 0, 0]
    for copied in earlier:
        shutil.rmtree(f"{copied}/member/wal")
        copy(f"{member}/member/wal", f"{copied}/member/wal")
        # As the second file of a log, it does not begin with the cluster, so the database is the only origin.
        os.rename(logs(copied)[0], f"{copied}/member/wal/{1:016x}-{0:016x}.wal")
    for source in [f"{member}/member/wal", *earlier, member]:
        report, content = rescue(folder, source)
        assert content, (seed, source, report)
        kinds = {reason["kind"] for reason in report["reasons"]} - ({"no-majority"} if source.endswith("wal") else set())
        # etcd 3.4 logs no hashes, so only a database has the passwords.
        lacks_hashes = source != member and "no-password" in kinds
        kinds -= {"no-password"} if lacks_hashes else set()
        differences = expected.differences(content)
        # Nor does such a log show whether a new password was refused. That may cause a doubt, but no difference.
        kinds -= {"uncertain-entries"} if lacks_hashes and not differences else set()
        is_excused = kinds == {"uncertain-entries"} and (source in earlier or not client.is_tame)
        is_wrong = bool(differences or kinds) and not is_excused
        counts[2 if is_wrong else bool(differences)] += 1
        if is_wrong:
            print(f"seed {seed}, {program}, {os.path.basename(source)}: {differences} differ; {report['reasons']}")
    print(f"seed {seed}, {program}: {client.accepted} requests accepted, revision {expected.revision}: {counts}", flush=True)
    return counts


def main():
    seeds, first, requests = (int(word) for word in [*sys.argv[1:], *["4", "0", "300"][len(sys.argv) - 1 :]])
    totals = []
    for seed in range(first, first + seeds):
        for program in PROGRAMS:
            with tempfile.TemporaryDirectory(prefix="replay-") as folder:
                totals.append(run(folder, program, seed, requests))
    equal, excused, wrong = (sum(counts) for counts in zip(*totals))
    print(f"{equal} replays equal the database, {excused} differ and name uncertain entries, {wrong} are wrong")
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
