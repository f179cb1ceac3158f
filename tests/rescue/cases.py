#!/usr/bin/env python3
"""Rescues of a real member of etcd, each with one kind of trouble.

  tests/rescue/cases.py [NAME…]      RAFTCTL=target/release/raftctl ETCD=etcd
"""

import contextlib
import json
import os
import re
import shlex
import shutil
import signal
import sys
import tempfile
import urllib.request

from members import NO_ANSWER, Cluster, Content, buckets, coded, copy, fields, logs, message, raftctl, rescue
from members import rewrite_requests

CASES = []
case = CASES.append
DATABASE = "member/snap/db"


def kinds(report):
    return [reason["kind"] for reason in report["reasons"]]


def restored(etcd, value="v"):
    """Gives the member a past that its log does not have."""
    etcd.start().fill("first", 20, value)
    etcd.etcdctl("snapshot", "save", f"{etcd.folder}/first.db")
    return etcd.restore(f"{etcd.folder}/first.db")


def replace(path, old, new):
    with open(path, "r+b") as file:
        content = file.read()
        assert old in content
        file.seek(0)
        file.write(content.replace(old, new))


def put_if_absent(etcd, key, value):
    compare = {"key": coded(key), "target": "MOD", "mod_revision": 0}
    etcd.do("kv/txn", {"compare": [compare], "success": [{"request_put": {"key": coded(key), "value": coded(value)}}]})


@case
def an_undamaged_member_comes_back_as_it_is(etcd, folder):
    etcd.start().fill("big", 5, "b" * 1_000_000)
    reads = [{"request_range": {"key": coded(f"big/{at:03}")}} for at in range(5)]
    etcd.do("kv/txn", {"success": [*reads, {"request_put": {"key": coded("job")}}]})
    etcd.do("auth/user/add", {"name": "root", "password": "secret"})
    exists = {"key": coded("job"), "target": "VERSION", "result": "GREATER", "version": 0}
    branches = {"success": [{"request_delete_range": {"key": coded("job")}}], "failure": [{"request_put": {"key": coded("twice")}}]}
    etcd.do("kv/txn", {"compare": [exists], **branches})
    etcd.stop()
    for source in ("m0/member/wal", "m0"):
        report, content = rescue(folder, source)
        assert Content(f"{folder}/m0/{DATABASE}").differences(content) == [], source
    assert (report["verdict"], report["without_password"]) == ("complete", []), report
    assert b"$2a$" in buckets(f"{folder}/rescued.db")["authUsers"][b"root"]
    assert "one of the sources" in raftctl(folder, "snapshot", "save", f"m0/{DATABASE}", "--force", "--from", "m0").stderr
    etcd.copy(0, f"{folder}/data/m0")
    for _ in range(2):
        assert raftctl(folder, "snapshot", "save", "data/out.db", "--force", "--from", "data").returncode == 0
    said = raftctl(folder, "snapshot", "save", "again.db", "--from", "m0")
    assert said.stderr.startswith("complete: ") and said.stdout.endswith("complete\n"), said


@case
def two_histories_are_refused_with_a_command_for_each(etcd, folder):
    etcd.start().fill("both", 5)
    etcd.etcdctl("snapshot", "save", f"{folder}/backup.db")
    etcd.fill("old", 20)
    etcd.stop()
    etcd.copy(0, f"{folder}/server/db/etcd-old-1")
    etcd.restore(f"{folder}/backup.db").fill("new", 10)
    etcd.stop()
    etcd.copy(0, f"{folder}/server/db/etcd")
    refused = raftctl(folder, "snapshot", "save", "out.db", "--from", "server")
    assert "E0460" in refused.stderr and not os.path.exists(f"{folder}/out.db"), refused
    counts = []
    for command in re.findall(r"raftctl (snapshot save .*)", refused.stderr):
        assert raftctl(folder, *shlex.split(command)).stderr.startswith("complete: ")
        counts.append([Content(f"{folder}/{command.split()[2]}").count(prefix) for prefix in ("both", "old", "new")])
    assert counts == [[5, 0, 10], [5, 20, 0]], counts
    for other in ([f"server/db/etcd-old-1/{DATABASE}"], ["backup.db"], []):
        if not other:
            shutil.copy(f"{folder}/backup.db", f"{folder}/m0/{DATABASE}")
        assert rescue(folder, "m0", *other)[0].get("code") == "E0460", other


@case
def a_value_that_the_log_contradicts_is_corrected_or_listed(etcd, folder):
    restored(etcd).put("plain", "host=10.0.0.1")
    for at in range(8):
        put_if_absent(etcd, f"checked/{at}", f"number {at}")
    etcd.stop()
    report, _ = rescue(folder, "m0")
    assert (report["verdict"], report["unchecked_keys"]["count"]) == ("complete", 20), report
    for key, true, false in [("plain", "host=10.0.0.1", "host=10.0.0.9"), ("checked/5", "number 5", "number ?")]:
        replace(f"{folder}/m0/{DATABASE}", true.encode(), false.encode())
        report, content = rescue(folder, "m0")
        assert (report["verdict"], content.values[key]) == ("may-lack-writes", true), report
        replace(f"{folder}/m0/{DATABASE}", false.encode(), true.encode())
    replace(f"{folder}/first.db", b"first/007", b"first/00?")
    report, _ = rescue(folder, "first.db")
    assert "SHA-256" in report["members"][0]["damage"][0] and report["verdict"] != "complete", report


@case
def writes_in_a_whole_log_are_restored_or_listed(etcd, folder):
    restored(etcd, "v" * 3_000).fill("logged", 40, "v" * 300)
    put_if_absent(etcd, "conditional", "v")
    etcd.stop()
    for length, verdict in [(12 * 4096, "may-lack-writes"), (0, "lacks-writes")]:
        os.truncate(f"{folder}/m0/{DATABASE}", length)
        report, content = rescue(folder, "m0")
        assert (report["verdict"], content.count("logged")) == (verdict, 40), report
        assert "conditional" in [*content.keys, *report["doubtful_keys"]["keys"]], report


@case
def a_log_that_has_lost_its_end_is_not_called_complete(etcd, folder):
    etcd.start().fill("k", 20, "v" * 500)
    etcd.stop()
    with open(logs(etcd.directory())[0], "r+b") as file:
        file.seek(8192)
        file.write(bytes(16384))
    report, content = rescue(folder, "m0")
    assert (kinds(report), content.count("k")) == (["no-majority"], 20), report
    os.remove(f"{folder}/m0/{DATABASE}")
    said = raftctl(folder, "snapshot", "save", "out.db", "--from", "m0").stderr
    assert said.startswith("warning: may lack writes: ") and "there is no database" in said, said


@case
def keys_of_etcd_2_are_named(etcd, folder):
    etcd.flags += ["--enable-v2", "--snapshot-count", "5"]
    etcd.start()
    for method, key in [("PUT", "in/snapshot"), *[("PUT", "gone"), ("DELETE", "gone")] * 4, ("PUT", "in/log")]:
        urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{etcd.ports[0]}/v2/keys/{key}", b"value=1", method=method))
    etcd.stop()
    report, _ = rescue(folder, "m0")
    assert (report["verdict"], report["v2_keys"]["keys"]) == ("lacks-writes", ["/in/log", "/in/snapshot"]), report


@case
def commands_for_logs_understand_a_member(etcd, folder):
    etcd.start().fill("prod", 3)
    put_if_absent(etcd, "prod/001", "other")
    etcd.do("kv/deleterange", {"key": coded("prod/"), "range_end": coded("prod0")})
    etcd.stop()
    history = json.loads(raftctl(folder, "log", "state", "m0", "--key", "prod/001", "-o", "json").stdout)["history"]
    assert [one["effect"] for one in history] == ["version 1: v", "nothing: the key stayed as it was", "deleted"], history
    copy(etcd.directory(), f"{folder}/rescue/deeper/etcd")
    for words in (["inspect", "rescue"], ["log", "show", "m0"], ["log", "verify", "rescue"]):
        done = raftctl(folder, *words)
        assert done.returncode == 0, done


@case
def a_deleted_prefix_comes_back_from_an_earlier_moment(etcd, folder):
    etcd.start().fill("prod", 20)
    revision = etcd.do("kv/deleterange", {"key": coded("prod/"), "range_end": coded("prod0")})["header"]["revision"]
    etcd.fill("later", 10)
    etcd.do("kv/compaction", {"revision": revision, "physical": True})
    etcd.stop()
    entry = re.search(r"(\d+) .*delete prod", raftctl(folder, "log", "show", "m0").stdout)[1]
    for moment in (f"etcd:{revision}", f"index:{entry}"):
        report, content = rescue(folder, "m0", "--before", moment)
        assert content and (report["verdict"], content.count("prod"), content.count("later")) == ("complete", 20, 0), report
    for moment, code in [(entry, "E0440"), ("10m", "E0461"), ("etcd:33", "E0406")]:
        assert rescue(folder, "m0", "--before", moment)[0].get("code") == code, moment
    # Without the beginning of the log, only the revisions after the compaction are left.
    report, content = rescue(folder, f"m0/{DATABASE}", "--at", f"etcd:{int(revision) + 4}")
    assert content.count("later") == 4, report
    assert rescue(folder, f"m0/{DATABASE}", "--before", f"etcd:{revision}")[0].get("code") == "E0406"


@case
def a_database_with_keys_that_the_log_never_wrote_is_followed(etcd, folder):
    etcd.start().fill("old", 6)
    etcd.etcdctl("snapshot", "save", f"{folder}/old.db")
    etcd.stop()
    shutil.rmtree(etcd.directory())
    etcd.etcdctl("snapshot", "restore", f"{folder}/old.db", *etcd.identity(0))
    shutil.rmtree(f"{folder}/m0/member/wal")
    for name in set(os.listdir(f"{folder}/m0/member/snap")) - {"db"}:
        os.remove(f"{folder}/m0/member/snap/{name}")
    etcd.start().fill("new", 6)
    etcd.stop()
    report, content = rescue(folder, "m0")
    assert Content(f"{folder}/m0/{DATABASE}").differences(content) == [], report
    assert (kinds(report), report["doubtful_keys"]["count"]) == (["copies-differ"], 6), report
    report, content = rescue(folder, "m0", "--at", "etcd:9")
    assert (content.count("old"), content.count("new")) == (6, 2), report
    said = raftctl(folder, "log", "state", "m0", "--key", "old/000")
    assert "12 keys" in said.stdout + said.stderr, said
    # With a damaged database, the log alone proves nothing either.
    with open(f"{folder}/m0/{DATABASE}", "r+b") as file:
        file.write(bytes(8192))
    report, content = rescue(folder, "m0")
    assert (report["verdict"], content.count("old")) == ("may-lack-writes", 6), report


@case
def an_applied_entry_that_a_forced_new_cluster_has_overwritten_stays(etcd, folder):
    with Cluster(f"{folder}/three", 3) as three:
        three.start().fill("before", 4)
        # A log names its last entry as committed only with the next one, but the database applies it.
        for value in ("old", "precious"):
            three.put("last", value)
            three.wait_for(lambda: all(Content(f"{three.directory(at)}/{DATABASE}").values.get("last") == value for at in range(3)))
        three.kill()
        three.size, three.flags = 1, ["--force-new-cluster"]
        three.start().fill("after", 4)
        three.stop()
    report, content = rescue(folder, "three/m0")
    assert Content(f"{folder}/three/m0/{DATABASE}").differences(content) == [], report


def add_root(etcd):
    etcd.do("auth/user/add", {"name": "root", "password": "secret"})
    etcd.do("auth/user/grant", {"user": "root", "role": "root"})


def log_in(etcd, name):
    return etcd.do("auth/authenticate", {"name": name, "password": "secret"})["token"]


@case
def a_permission_with_an_empty_key_allows_nothing(etcd, folder):
    add_root(restored(etcd))
    etcd.do("auth/user/add", {"name": "app", "password": "secret"})
    etcd.do("auth/role/add", {"name": "all"})
    etcd.do("auth/user/grant", {"user": "app", "role": "all"})
    etcd.ask("auth/role/grant", {"name": "all", "perm": {"permType": "READWRITE", "range_end": coded("\0")}})
    etcd.do("auth/enable", {})
    assert "header" not in etcd.ask("kv/put", {"key": coded("refused")}, log_in(etcd, "app"))
    etcd.stop()
    report, content = rescue(folder, "m0")
    assert Content(f"{folder}/m0/{DATABASE}").differences(content) == [], report


@case
def each_member_has_one_vote_on_values_passwords_and_leases(etcd, folder):
    add_root(etcd.start())
    etcd.do("lease/grant", {"ID": 77, "TTL": 9_000})
    etcd.put("config", "GOOD")
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    with Cluster(f"{folder}/three", 3) as three:
        three.restore(f"{folder}/first.db").fill("later", 3)
        three.wait_for(lambda: all(Content(f"{three.directory(at)}/{DATABASE}").count("later") == 3 for at in range(3)))
    true = buckets(f"{folder}/first.db")
    root, lease = true["authUsers"][b"root"], true["lease"][(77).to_bytes(8, "big")]
    flipped = lambda row, at: row[:at] + bytes([row[at] ^ 1]) + row[at + 1 :]
    for old, new in [(root, flipped(root, 50)), (root, flipped(root, 20)), (lease, flipped(lease, 4)), (b"GOOD", b"GOOF")]:
        for at in range(2):
            path = f"{three.directory(at)}/{DATABASE}"
            replace(path, old, new)
            shutil.copy(path, own := f"{os.path.dirname(path)}/{9:016x}.snap.db")
            report, content = rescue(folder, "three")
            found = buckets(f"{folder}/rescued.db")
            assert (kinds(report), content.values["config"]) == ([], "GOOD"), report
            assert found["authUsers"][b"root"][:68] == root[:68] and lease in found["lease"][(77).to_bytes(8, "big")], new
            shutil.move(own, f"{folder}/copy.db")
            assert "copies-differ" in kinds(rescue(folder, "three/m0", "three/m1", "copy.db")[0]), new
            replace(path, new, old)


@case
def root_is_never_locked_out(etcd, folder):
    add_root(etcd.start())
    etcd.do("auth/enable", {})
    for key in ("one", "two"):
        etcd.do("kv/put", {"key": coded(key)}, log_in(etcd, "root"))
    etcd.stop()
    report, content = rescue(folder, "m0", "--at", "etcd:2")
    assert (kinds(report), report["without_password"], content.is_on) == ([], [], True), report
    report, content = rescue(folder, "m0/member/wal")
    # Only etcd 3.4 logs no hashes.
    if report["without_password"]:
        assert (report["verdict"], content.is_on) == ("lacks-writes", True), report
        assert_only_root_gets_in(etcd, folder, report)


def assert_only_root_gets_in(etcd, folder, report):
    etcd.restore(f"{folder}/rescued.db")
    assert "header" not in etcd.ask("kv/range", {"key": coded("k")})
    token = etcd.do("auth/authenticate", {"name": "root", "password": report["root_password"]})["token"]
    etcd.do("auth/user/changepw", {"name": "root", "password": "secret"}, token)
    etcd.do("kv/put", {"key": coded("k")}, log_in(etcd, "root"))


@case
def a_member_without_a_whole_database_is_never_called_intact(etcd, folder):
    etcd.start().fill("k", 3)
    etcd.stop()
    database = f"{etcd.copy(0, f'{folder}/other')}/{DATABASE}"
    for damage in (lambda: os.truncate(database, 12_288), lambda: os.remove(database)):
        damage()
        for words in (["log", "diff", "m0", "other"], ["log", "verify", "other"]):
            assert "E0401" in raftctl(folder, *words).stderr, words
        assert re.search(r"health +damaged", raftctl(folder, "inspect", "other", "-v").stdout)


@case
def writes_after_a_restore_are_listed_if_only_its_backup_is_left(etcd, folder):
    etcd.start().fill("first", 30)
    etcd.do("kv/compaction", {"revision": 31, "physical": True})
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    etcd.restore(f"{folder}/first.db").fill("new", 5)
    etcd.put("first/000")
    etcd.stop()
    os.remove(f"{folder}/m0/{DATABASE}")
    report, _ = rescue(folder, "m0", "first.db")
    assert (report["verdict"], report["left_out"]["count"]) == ("lacks-writes", 5), report
    said = raftctl(folder, "snapshot", "save", "out.db", "--from", "m0").stderr
    assert "the revision goes back" in said and "pages" not in said, said


@case
def a_refused_change_of_members_adds_no_voter(etcd, folder):
    etcd.start().put("k")
    assert "header" not in etcd.ask("cluster/member/add", {"peerURLs": etcd.peers})
    etcd.put("later")
    etcd.stop()
    assert kinds(rescue(folder, "m0")[0]) == []


@case
def the_history_is_kept_beyond_the_limits_of_a_cluster(etcd, folder):
    etcd.start()
    for _ in range(36):
        etcd.put("big", "b" * 1_000_000)
    etcd.stop()
    assert len(rescue(folder, f"m0/{DATABASE}")[1].history) == 36


@case
def a_renamed_log_is_recognised(etcd, folder):
    etcd.start().fill("k", 3)
    etcd.stop()
    os.rename(logs(etcd.directory())[0], f"{folder}/m0/member/wal/old.bak")
    assert "etcd log file" in rescue(folder, "m0")[0]["unused"][0]["reason"]


@case
def a_logged_hash_replaces_the_empty_password_of_a_member_that_ignored_it(etcd, folder):
    hash_of = lambda path, name: fields(buckets(f"{folder}/{path}")["authUsers"][name])[2][0]
    for has_past in (False, True):
        shutil.rmtree(etcd.directory(), ignore_errors=True)
        restored(etcd) if has_past else etcd.start()
        for name, password in [("right", "secret"), ("refused", "other"), ("root", "")]:
            etcd.do("auth/user/add", {"name": name, "password": password})
        assert "header" not in etcd.ask("auth/user/add", {"name": "root", "password": ""})
        etcd.put("k")
        etcd.stop()
        right, refused = (hash_of(f"m0/{DATABASE}", name) for name in (b"right", b"refused"))
        hashes = [refused, right]

        def log_as_3_5(request):
            if 1100 in request and fields(request[1100][0])[1] == [b"root"]:
                request[1100] = [message({1: [b"root"], 4: [coded(hashes.pop().decode()).encode()]})]

        is_3_4 = b"term" not in buckets(f"{folder}/m0/{DATABASE}")["meta"]
        if is_3_4:
            rewrite_requests(etcd.directory(), log_as_3_5)
            report, _ = rescue(folder, "m0")
            assert (hash_of("rescued.db", b"root"), kinds(report)) == (right, ["copies-differ"] * has_past), report


@case
def voters_that_were_removed_by_force_may_have_had_more(etcd, folder):
    with Cluster(f"{folder}/three", 3) as three:
        three.start().fill("k", 4)
        three.kill()
        three.size, three.flags = 1, ["--force-new-cluster"]
        three.start().put("after")
        added = three.do("cluster/member/add", {"peerURLs": [etcd.peers[0]], "isLearner": True})
        three.do("cluster/member/remove", {"ID": added["member"]["ID"]})
        three.stop()
    three.copy(0, f"{folder}/found/m0")
    shutil.make_archive(f"{folder}/found/m1", "gztar", f"{three.directory(1)}/member/snap")
    report, _ = rescue(folder, "found")
    assert {"no-majority", "unused"} <= set(kinds(report)), report
    assert re.search("removed m[12], m[12], which", report["reasons"][0]["says"]), report
    assert "no-majority" in kinds(rescue(folder, "found", "--at", f"etcd:{report['revision']}")[0])
    assert rescue(folder, "rescued.db")[0].get("code") == "E0108", "the output is the source"


@case
def an_entry_that_the_first_forced_removal_has_replaced_is_missed(etcd, folder):
    with Cluster(f"{folder}/three", 3) as three:
        members = three.start().do("cluster/member/list", {})["members"]
        # etcd removes the members in the order of their ids.
        behind, _, forced = (int(one["name"][1]) for one in sorted(members, key=lambda one: int(one["ID"])))
        three.kill([behind], signal.SIGTERM)
        put = {"key": coded("last"), "value": coded("precious")}
        three.wait_for(lambda: "header" in three.ask("kv/put", {"key": coded("before")}, at=forced))
        three.wait_for(lambda: "header" in three.ask("kv/put", put, at=forced))
        three.kill()

        def last_term():
            found = json.loads(raftctl(folder, "inspect", f"three/m{forced}", "-o", "json").stdout)
            return found["findings"][0]["facts"].get("term") or 0

        # Alone, it only raises its term. So the removals are not taken for another history.
        three.flags, term = ["--pre-vote=false"], last_term()
        three.launch(forced).wait_for(lambda: last_term() > term + 1)
        three.kill()
        three.flags = ["--force-new-cluster"]
        three.launch(forced).wait_for(lambda: "header" in three.ask("cluster/member/list", {}, at=forced))
        three.stop()
    report, content = rescue(folder, "three")
    assert report.get("verdict") != "complete" or "last" in content.keys, report


@case
def a_value_above_the_limit_is_named_or_left_out_of_the_history(etcd, folder):
    etcd.flags += ["--max-request-bytes", "30000000"]
    etcd.start().put("before")
    etcd.put("huge", "v" * 2**24)
    etcd.copy(0, f"{folder}/current")
    etcd.do("kv/deleterange", {"key": coded("huge")})
    etcd.put("after")
    etcd.stop()
    said = raftctl(folder, "snapshot", "save", "out.db", "--from", "current").stderr
    assert all(part in said for part in ("E0505", "key huge", f"current/{DATABASE}", "LACKS")), said
    report, content = rescue(folder, "m0")
    assert content and (kinds(report), report["history_cut_to"]) == ([], 4), report
    assert (sorted(content.keys), content.revision) == (["after", "before"], 5)


@case
def writes_that_were_deleted_and_compacted_are_not_missing(etcd, folder):
    restored(etcd).put("lock")
    revision = etcd.do("kv/deleterange", {"key": coded("lock")})["header"]["revision"]
    etcd.do("kv/compaction", {"revision": revision, "physical": True})
    etcd.stop()
    assert kinds(rescue(folder, "m0")[0]) == []


def with_lease_and_role(etcd):
    etcd.do("lease/grant", {"ID": 77, "TTL": 3600})
    etcd.do("kv/put", {"key": coded("leased"), "value": coded("VAL"), "lease": 77})
    etcd.do("auth/user/add", {"name": "annabel", "password": "secret"})
    etcd.do("auth/role/add", {"name": "app"})
    etcd.do("auth/role/grant", {"name": "app", "perm": {"key": coded("tenant1")}})
    return etcd.put("last")["header"]["revision"]


@case
def leases_users_and_roles_of_a_lone_database_are_compared_with_the_log(etcd, folder):
    with_lease_and_role(restored(etcd))
    etcd.stop()
    report, _ = rescue(folder, "m0")
    assert (kinds(report), report["unchecked_metadata"]["keys"]) == ([], []), report
    permission, lease_of_key = (b"tenant1", b"tenant3"), (b"VAL\x30\x4d", b"VAL\x30\x4c")
    for true, false in [permission, lease_of_key, (b"\x08\x4d\x10\x90\x1c", b"\x08\x4d\x10\x90\x0c")]:
        replace(f"{folder}/m0/{DATABASE}", true, false)
        assert kinds(rescue(folder, "m0")[0]) == ["copies-differ"], true
        replace(f"{folder}/m0/{DATABASE}", false, true)
    replace(f"{folder}/m0/{DATABASE}", b"annabel", b"annabem")
    assert rescue(folder, "m0")[0]["unchecked_metadata"]["keys"] == ["user annabem"]


@case
def an_earlier_moment_has_its_leases_and_roles_or_is_not_complete(etcd, folder):
    with Cluster(f"{folder}/three", 3) as three:
        revision = with_lease_and_role(three.start())
        three.do("auth/role/delete", {"role": "app"})
        three.do("lease/revoke", {"ID": 77})
        for at in range(3):
            three.ask("kv/range", {"key": coded("last")}, at=at)
        three.stop()
    report, content = rescue(folder, "three", "--at", f"etcd:{revision}")
    assert (kinds(report), list(content.roles), len(content.leases)) == ([], [b"app"], 1), report
    report, _ = rescue(folder, f"three/m0/{DATABASE}", "--at", f"etcd:{revision}")
    assert "rewound" in kinds(report), report


@case
def a_moment_between_two_revisions_has_the_leases_of_that_moment(etcd, folder):
    etcd.start().put("k")
    etcd.do("lease/grant", {"ID": 77, "TTL": 3600})
    put = int(etcd.do("maintenance/status", {})["raftIndex"]) - 1
    etcd.stop()
    report, content = rescue(folder, "m0", "--at", f"index:{put}")
    assert (kinds(report), content.leases, list(content.keys)) == ([], [], ["k"]), report
    revision = etcd.start().do("kv/deleterange", {"key": coded("k")})["header"]["revision"]
    etcd.stop()
    report, content = rescue(folder, "m0", "--before", f"etcd:{revision}")
    assert (kinds(report), len(content.leases), list(content.keys)) == ([], 1, ["k"]), report


@case
def a_moment_after_an_entry_that_was_never_committed_is_not_complete(etcd, folder):
    with Cluster(f"{folder}/three", 3) as three:
        revision = int(three.start().put("k")["header"]["revision"])
        statuses = [three.ask("maintenance/status", {}, at=at) for at in range(3)]
        leader = next(at for at, one in enumerate(statuses) if one["leader"] == one["header"]["member_id"])
        three.kill({0, 1, 2} - {leader})
        request = json.dumps({"key": coded("never")}).encode()
        with contextlib.suppress(OSError):
            urllib.request.urlopen(f"http://127.0.0.1:{three.ports[leader]}/v3/kv/put", request, timeout=1)
    report, content = rescue(folder, f"three/m{leader}", "--at", f"etcd:{revision + 1}")
    # On a busy machine, the leader may have stepped down before the request.
    assert "no-majority" in kinds(report) if content else report["code"] == "E0406", report


@case
def copies_of_one_database_do_not_confirm_each_other(etcd, folder):
    with Cluster(f"{folder}/three", 3) as three:
        three.start().fill("k", 3)
        three.etcdctl("snapshot", "save", f"{folder}/backup.db")
        three.restore(f"{folder}/backup.db")
        for at in range(10):
            put_if_absent(three, f"new/{at}", "v") if at > 5 else three.do("kv/deleterange", {"key": coded(f"k/{at:03}")})
        three.stop()
    for length in (os.path.getsize(f"{folder}/backup.db") - trailer for trailer in (0, 32)):
        for at in range(3):
            os.truncate(shutil.copy(f"{folder}/backup.db", f"{three.directory(at)}/{DATABASE}"), length)
        report, content = rescue(folder, "three")
        assert report.get("verdict") != "complete", report


def enable_authentication(etcd):
    """Returns the tokens of root, and of ann, who may use the keys below a/."""
    permission = {"permType": "READWRITE", "key": coded("a/"), "range_end": coded("a0")}
    for name in ("root", "ann"):
        etcd.do("auth/user/add", {"name": name, "password": name})
        etcd.do("auth/role/add", {"name": name})
        etcd.do("auth/user/grant", {"user": name, "role": name})
    etcd.do("auth/role/grant", {"name": "ann", "perm": permission})
    etcd.do("auth/enable", {})
    return [etcd.do("auth/authenticate", {"name": name, "password": name})["token"] for name in ("root", "ann")]


@case
def a_forbidden_read_may_not_have_stopped_a_transaction(etcd, folder):
    _, ann = enable_authentication(etcd.start())
    steps = [{"request_put": {"key": coded("a/1")}}, {"request_range": {"key": coded("secret")}}]
    assert "permission denied" in etcd.ask("kv/txn", {"success": steps}, ann)["message"]
    etcd.stop()
    report, _ = rescue(folder, "m0/member/wal")
    assert "uncertain-entries" in kinds(report) and report["doubtful_keys"]["keys"] == ["a/1"], report


@case
def the_log_checks_deletions_and_authentication_of_a_single_database(etcd, folder):
    restored(etcd).fill("job", 4)
    etcd.do("kv/deleterange", {"key": coded("job/001")})
    root, _ = enable_authentication(etcd)
    etcd.do("kv/put", {"key": coded("last")}, root)
    etcd.stop()
    assert kinds(rescue(folder, "m0")[0]) == []
    for true, false in [(b"authEnabled\x01", b"authEnabled\x00"), (b"t\n\x07job/001", b"t\n\x07job/003")]:
        replace(f"{folder}/m0/{DATABASE}", true, false)
        report, _ = rescue(folder, "m0")
        assert kinds(report) == ["copies-differ"], report
        replace(f"{folder}/m0/{DATABASE}", false, true)
    assert report["doubtful_keys"]["keys"] == ["job/001", "job/003"], report


@case
def a_missing_last_log_file_is_noticed(etcd, folder):
    etcd.start().put("k")
    etcd.etcdctl("snapshot", "save", f"{folder}/backup.db")
    while len(logs(f"{folder}/m0")) < 2:
        etcd.put("k", "x" * 1_400_000)
    etcd.kill()
    os.remove(logs(f"{folder}/m0")[1])
    shutil.copy(f"{folder}/backup.db", f"{folder}/m0/{DATABASE}")
    assert "no-majority" in kinds(rescue(folder, "m0")[0])


@case
def a_refused_deletion_of_etcd_2_leaves_its_keys(_, folder):
    with Cluster(f"{folder}/v2", flags=["--enable-v2"]) as etcd:
        keys = f"http://127.0.0.1:{etcd.start().ports[0]}/v2/keys"
        urllib.request.urlopen(urllib.request.Request(f"{keys}/net/config", b"value=1", method="PUT"))
        for path in ("net", "net/config?prevValue=2"):
            with contextlib.suppress(OSError):
                urllib.request.urlopen(urllib.request.Request(f"{keys}/{path}", method="DELETE"))
        etcd.stop()
    assert rescue(folder, "v2/m0")[0]["v2_keys"]["keys"] == ["/net/config"]


@case
def a_later_backup_with_only_new_users_shows_that_the_directory_is_an_older_copy(etcd, folder):
    etcd.start().put("k")
    etcd.stop()
    etcd.copy(0, f"{folder}/earlier")
    etcd.start().do("auth/user/add", {"name": "alice", "password": "secret"})
    etcd.etcdctl("snapshot", "save", f"{folder}/later.db")
    report, content = rescue(folder, "earlier", "later.db")
    assert report["verdict"] != "complete" and list(content.users) == [b"alice"], report


@case
def the_printed_command_serves_clients_of_etcd(etcd, folder):
    etcd.start().put("k")
    etcd.stop()
    assert "--restore out.db --etcd 127.0.0.1:0" in raftctl(folder, "snapshot", "save", "out.db", "--from", "m0").stderr


@case
def an_earlier_result_does_not_get_the_log_a_second_time(etcd, folder):
    restored(etcd).put("mode", "old")
    revision = etcd.do("kv/range", {"key": coded("mode")})["kvs"][0]["mod_revision"]
    compare = {"key": coded("mode"), "target": "MOD", "mod_revision": revision}
    etcd.do("kv/txn", {"compare": [compare], "success": [{"request_put": {"key": coded("mode"), "value": coded("new")}}]})
    etcd.stop()
    assert rescue(folder, "m0")[0]["verdict"] == "complete"
    shutil.copy(f"{folder}/rescued.db", f"{folder}/m0/{DATABASE}")
    error, _ = rescue(folder, "m0")
    assert error.get("code") == "E0460" and "result of a rescue" in error["cause"], error


@case
def a_failed_request_does_not_date_a_revision_from_before_the_log(etcd, folder):
    etcd.start().put("gone")
    put_if_absent(etcd, "once", "1")
    etcd.do("kv/deleterange", {"key": coded("gone")})
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    put_if_absent(etcd.restore(f"{folder}/first.db"), "once", "1")
    for key in ("once", "nothing"):
        etcd.do("kv/deleterange", {"key": coded(key)})
    etcd.put("last")
    etcd.stop()
    entry = re.search(r"(\d+) .*delete once", raftctl(folder, "log", "show", "m0").stdout)[1]
    assert rescue(folder, "m0", "--before", f"index:{entry}")[0].get("code") == "E0406"


@case
def a_lock_of_an_earlier_moment_gets_a_lease(etcd, folder):
    etcd.start().do("lease/grant", {"ID": 0xABC, "TTL": 900})
    etcd.do("kv/put", {"key": coded("service"), "lease": 0xABC})
    revision = etcd.do("kv/put", {"key": coded("job/abc"), "lease": 0xABC})["header"]["revision"]
    etcd.do("lease/revoke", {"ID": 0xABC})
    etcd.etcdctl("snapshot", "save", f"{folder}/backup.db")
    _, content = rescue(folder, "backup.db", "--at", f"etcd:{revision}")
    assert re.search(r"leases +1", raftctl(folder, "snapshot", "show", "rescued.db").stdout)
    assert [key for key, row in content.keys.items() if 6 in row] == ["job/abc"], content.keys


@case
def a_write_that_an_alarm_refused_stays_out_after_a_restore_from_a_rescue(etcd, folder):
    etcd.start().put("old")
    etcd.stop()
    rescue(folder, "m0")
    os.rename(f"{folder}/rescued.db", f"{folder}/first.db")
    etcd.restore(f"{folder}/first.db")
    alarm = {"memberID": 1, "alarm": "NOSPACE"}
    etcd.put("mode", "good")
    etcd.ask("maintenance/alarm", {"action": "ACTIVATE", **alarm})
    etcd.do("kv/deleterange", {"key": coded("old")})
    assert "header" not in etcd.ask("kv/put", {"key": coded("mode"), "value": coded("REFUSED")})
    etcd.ask("maintenance/alarm", {"action": "DEACTIVATE", **alarm})
    etcd.stop()
    # etcd 3.4 keeps the term that it finds: 1 in a file of raftctl, and a later one in data of etcd 3.5.
    for term in (1, 2):
        stored = buckets(f"{folder}/m0/{DATABASE}")["meta"][b"term"]
        if int.from_bytes(stored, "big") < term:
            replace(f"{folder}/m0/{DATABASE}", b"term" + stored, b"term" + term.to_bytes(8, "big"))
        report, content = rescue(folder, "m0")
        assert content.keys["mode"][5] == [b"good"], report
        assert "REFUSED" not in raftctl(folder, "log", "state", "m0").stdout


@case
def heartbeats_do_not_connect_a_log_with_the_backup_before_it(etcd, folder):
    etcd.start().put("pad", "PAD" * 600)
    etcd.fill("old", 25)
    for _ in range(6):
        etcd.fill("service", 3)
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    etcd.restore(f"{folder}/first.db")
    for at in range(12):
        put_if_absent(etcd, f"order/{at:03}", "paid")
        etcd.fill("service", 3)
    etcd.stop()
    with open(f"{folder}/m0/{DATABASE}", "r+b") as file:
        content = file.read()
        for page in range(0, len(content), 4096):
            if b"PADPADPAD" in content[page : page + 4096]:
                file.seek(page)
                file.write(bytes(4096))
    report, content = rescue(folder, "m0", "first.db")
    assert content.count("order") == 12 and report["verdict"] != "complete", report
    shutil.copy(f"{folder}/first.db", f"{folder}/m0/{DATABASE}")
    report, _ = rescue(folder, "m0")
    assert "unconnected" in kinds(report) and "order/000" in json.dumps(report), report


@case
def a_repeated_put_does_not_connect_a_log_with_the_backup_before_it(etcd, folder):
    etcd.start().fill("old", 6)
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    for repeated in ["old/000", "old/005"]:
        etcd.restore(f"{folder}/first.db").put(repeated)
        for at in range(12):
            put_if_absent(etcd, f"new/{at:03}", "v")
        etcd.stop()
        os.remove(f"{folder}/m0/{DATABASE}")
        report, content = rescue(folder, "m0", "first.db")
        assert "unconnected" in kinds(report) and report["left_out"]["count"] == 12 - content.count("new"), report
        assert "code" in rescue(folder, "m0", "first.db", "--at", "etcd:10")[0]


@case
def transactions_that_only_etcd_admits_are_neither_hidden_nor_guessed(etcd, folder):
    etcd.start().put("prod/db", "precious")
    deletion = {"request_delete_range": {"key": coded("prod/"), "range_end": coded("\0")}}
    etcd.do("kv/txn", {"success": [deletion, {"request_put": {"key": coded("prod/x"), "value": coded("mine")}}]})
    crash = {"success": [deletion, {"request_put": {"key": coded("prod/x"), "ignore_value": True}}]}
    with contextlib.suppress(*NO_ANSWER):
        etcd.ask("kv/txn", crash)
    etcd.kill()
    assert "not understood" in raftctl(folder, "log", "show", "m0", "--key", "prod/db").stdout
    assert "lease" not in raftctl(folder, "log", "state", "m0", "--key", "prod/db").stdout
    report, content = rescue(folder, "m0")
    assert "uncertain-entries" in kinds(report) and content.keys["prod/x"][5] == [b"mine"], report


@case
def a_deletion_from_before_the_log_dates_no_entry(etcd, folder):
    etcd.start().fill("old", 2)
    etcd.do("kv/deleterange", {"key": coded("old/001")})
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    put = {"request_put": {"key": coded("new"), "value": coded("v")}}
    etcd.restore(f"{folder}/first.db").do("kv/txn", {"success": [put, {"request_delete_range": {"key": coded("no")}}]})
    put_if_absent(etcd, "new", "v")
    etcd.put("new", "later")
    etcd.stop()
    report, content = rescue(folder, "m0", "--at", f"index:{rescue(folder, 'm0')[0]['last'] - 2}")
    assert "code" in report or "new" in content.keys, report


@case
def a_compacted_backup_from_before_a_restore_is_not_called_damaged(etcd, folder):
    etcd.start().fill("old", 6)
    revision = etcd.do("kv/deleterange", {"key": coded("old/005")})["header"]["revision"]
    etcd.do("kv/compaction", {"revision": revision, "physical": True})
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    etcd.restore(f"{folder}/first.db").fill("new", 12)
    etcd.stop()
    os.remove(f"{folder}/m0/{DATABASE}")
    assert rescue(folder, "m0", "first.db")[0].get("code") == "E0460"


@case
def the_backup_that_a_cluster_was_restored_from_shifts_no_revision(etcd, folder):
    etcd.start().put("old")
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    etcd.restore(f"{folder}/first.db").do("lease/grant", {"ID": 0xABC, "TTL": 900})
    etcd.do("kv/put", {"key": coded("leased"), "lease": 0xABC})
    etcd.fill("prod", 6)
    deletion = etcd.do("kv/deleterange", {"key": coded("prod/"), "range_end": coded("prod0")})["header"]["revision"]
    etcd.put("later")
    etcd.stop()
    before = ["m0", "first.db", "--before", f"etcd:{deletion}"]
    report, content = rescue(folder, *before)
    assert (content.count("prod"), "leased" in content.keys) == (6, True), report
    os.remove(f"{folder}/m0/{DATABASE}")
    assert "code" in rescue(folder, *before)[0]
    assert "leased" in rescue(folder, "m0", "first.db")[0]["doubtful_keys"]["keys"]


@case
def the_log_of_a_former_member_does_not_continue_a_restored_cluster(_, folder):
    with Cluster(f"{folder}/two", 2, flags=["--snapshot-count", "5"]) as etcd:
        both, first = etcd.roster, etcd.roster.split(",")[0]
        etcd.size, etcd.roster = 1, first
        etcd.start().fill("old", 20)
        etcd.etcdctl("snapshot", "save", f"{folder}/backup.db")
        etcd.stop()
        # After a restart, the new member gets a snapshot instead of the first entries.
        etcd.start().do("cluster/member/add", {"peerURLs": [etcd.peers[1]]})
        etcd.size, etcd.roster, etcd.flags = 2, both, ["--initial-cluster-state", "existing"]
        etcd.start().fill("later", 3)
        etcd.wait_for(lambda: "kvs" in etcd.ask("kv/range", {"key": coded("later/002"), "serializable": True}, at=1))
        etcd.size, etcd.roster, etcd.flags = 1, first, []
        etcd.restore(f"{folder}/backup.db").put("new")
        etcd.stop()
    error, _ = rescue(folder, "two/m0", "two/m1/member/wal")
    assert error.get("code") == "E0460" and "share no entry" in error["cause"], error


@case
def files_beside_an_earlier_copy_lower_the_verdict(etcd, folder):
    etcd.start().put("k")
    etcd.stop()
    etcd.copy(0, f"{folder}/found/m0")
    etcd.start().put("later")
    etcd.stop()
    archive = shutil.make_archive(f"{folder}/found/later", "gztar", f"{folder}/m0/member/snap")
    assert kinds(rescue(folder, "found")[0]) == ["unused"]
    os.remove(archive)
    shutil.copy(f"{folder}/m0/{DATABASE}", f"{folder}/found/m0/{DATABASE}.bak")
    assert kinds(rescue(folder, "found")[0]) == ["unused"]


@case
def a_snapshot_beyond_all_logs_shows_an_older_copy(etcd, folder):
    etcd.flags = ["--snapshot-count", "5"]
    etcd.start().put("k")
    etcd.stop()
    etcd.copy(0, f"{folder}/earlier")
    etcd.start().fill("later", 20)
    etcd.stop()
    copy(f"{folder}/earlier", f"{folder}/found/earlier")
    left = f"{folder}/found/left"
    copy(f"{folder}/m0/member/snap", f"{left}/snap")
    os.remove(f"{left}/snap/db")
    assert kinds(rescue(folder, "found")[0]) == ["older-copies"]
    shutil.rmtree(f"{left}/snap")
    os.mkdir(f"{left}/wal")
    with open(f"{left}/wal/{1:016x}-{20:016x}.wal", "wb"):
        assert "older-copies" in kinds(rescue(folder, "found")[0])
    shutil.copytree(f"{folder}/earlier", f"{folder}/m0", dirs_exist_ok=True)
    assert "older-copies" in kinds(rescue(folder, "m0")[0])


@case
def conditional_writes_that_fail_after_a_restore_prove_nothing(etcd, folder):
    def seed(value):
        for at in range(8):
            put_if_absent(etcd, f"setting/{at}", value)

    def reasons():
        etcd.stop()
        report, content = rescue(folder, "m0")
        assert Content(f"{folder}/m0/{DATABASE}").differences(content) == [], report
        return set(kinds(report))

    etcd.start()
    seed("default")
    etcd.put("data", "changed")
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    etcd.restore(f"{folder}/first.db")
    seed("default")
    put_if_absent(etcd, "data", "default")
    etcd.put("later")
    assert reasons() == set()
    etcd.restore(f"{folder}/first.db")
    seed("other")
    etcd.do("kv/deleterange", {"key": coded("data")})
    assert reasons() == {"unconnected"}


@case
def a_permission_for_a_range_that_ends_before_it_begins_is_uncertain(etcd, folder):
    _, ann = enable_authentication(etcd.start())
    inverted = {"request_delete_range": {"key": coded("a/m"), "range_end": coded("a")}}
    etcd.ask("kv/txn", {"success": [inverted, {"request_put": {"key": coded("a/1")}}]}, ann)
    etcd.stop()
    report, _ = rescue(folder, "m0/member/wal")
    assert "uncertain-entries" in kinds(report) and "a/1" in report["doubtful_keys"]["keys"], report


@case
def a_database_from_before_a_restore_does_not_take_the_logs_of_intact_members(etcd, folder):
    etcd.start().put("first")
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    etcd.fill("old", 12)
    etcd.stop()
    shutil.copy(f"{folder}/m0/{DATABASE}", f"{folder}/old.db")
    etcd.restore(f"{folder}/first.db").fill("new", 2)
    etcd.stop()
    etcd.copy(0, f"{folder}/m1")
    shutil.copy(f"{folder}/old.db", f"{folder}/m0/{DATABASE}")
    fix = rescue(folder, "m0", "m1")[0]["fix"]
    assert "--from m0/member/wal m1\n" in fix + "\n", fix


@case
def the_keys_of_a_backup_with_a_wrong_checksum_are_doubtful(etcd, folder):
    etcd.start().put("account", "BALANCE1000")
    etcd.etcdctl("snapshot", "save", f"{folder}/backup.db")
    replace(f"{folder}/backup.db", b"BALANCE1000", b"BALANCE9000")
    report, _ = rescue(folder, "backup.db")
    assert report["doubtful_keys"]["keys"] == ["account"], report


@case
def a_compacted_history_comes_with_the_advice_to_restart_watches(etcd, folder):
    revision = etcd.start().put("old")["header"]["revision"]
    etcd.put("new")
    etcd.do("kv/compaction", {"revision": revision, "physical": True})
    etcd.stop()
    assert "restart all clients that watch" in raftctl(folder, "snapshot", "save", "new.db", "--from", "m0").stderr


@case
def the_files_from_before_a_restore_are_told_from_those_after_it(etcd, folder):
    etcd.start().put("first")
    etcd.etcdctl("snapshot", "save", f"{folder}/first.db")
    etcd.fill("old", 12)
    etcd.stop()
    etcd.copy(0, f"{folder}/before")
    etcd.restore(f"{folder}/first.db").put("new")
    etcd.stop()
    copy(f"{folder}/before/member", f"{folder}/m0/member.bak")
    assert "--from m0/member\n" in rescue(folder, "m0")[0]["fix"] + "\n"
    shutil.copy(f"{folder}/before/{DATABASE}", f"{folder}/m0/{DATABASE}")
    report, _ = rescue(folder, "m0/member")
    assert report["left_out"]["count"] == 1, report


@case
def no_option_hides_that_a_database_alone_may_lack_writes(etcd, folder):
    etcd.start().put("k")
    etcd.stop()
    done = raftctl(folder, "cluster", "up", "--restore", f"m0/{DATABASE}", "--dry-run", "-q")
    assert "may lack the last writes" in done.stderr, done


@case
def a_result_without_the_users_is_closed_and_restored_only_on_request(etcd, folder):
    root, _ = enable_authentication(restored(etcd))
    etcd.do("kv/put", {"key": coded("k")}, root)
    etcd.stop()
    os.remove(f"{folder}/m0/{DATABASE}")
    done = raftctl(folder, "cluster", "up", "-d", "--restore", "m0", "-q")
    assert done.returncode == 2 and "lacks acknowledged writes" in done.stderr, done
    assert "given root the password" in done.stderr, done
    assert_only_root_gets_in(etcd, folder, rescue(folder, "m0")[0])


def listed(folder, *words):
    return [json.loads(line) for line in raftctl(folder, "log", *words, "-o", "json").stdout.splitlines()]


def undo_deletion(etcd, folder, token=None):
    revision = etcd.do("kv/deleterange", {"key": coded("prod/0")}, token)["header"]["revision"]
    etcd.do("kv/deleterange", {"key": coded("nothing")}, token)
    etcd.stop()
    entry = listed(folder, "show", "m0", "--key", "prod/0")[-1]
    assert (entry["etcd_revision"], entry["keys"]) == (int(revision), [{"op": "delete", "key": "prod/0"}]), entry
    report, content = rescue(folder, "m0", "--before", f"index:{entry['index']}")
    assert content and content.count("prod") == 2, report


@case
def a_deletion_is_undone_without_the_first_log_and_with_users(etcd, folder):
    root, _ = enable_authentication(restored(etcd))
    for at in range(2):
        etcd.do("kv/put", {"key": coded(f"prod/{at}")}, root)
    undo_deletion(etcd, folder, root)


@case
def a_deletion_is_undone_without_the_first_log_and_with_only_conditional_puts(etcd, folder):
    restored(etcd)
    for at in range(2):
        put_if_absent(etcd, f"prod/{at}", "v")
    undo_deletion(etcd, folder)


@case
def a_transaction_that_only_some_releases_refuse_is_not_listed_as_done(etcd, folder):
    root, user = enable_authentication(etcd.start())
    nested = {"success": [{"request_txn": {"success": [{"request_put": {"key": coded("secret")}}]}}]}
    is_done = "header" in etcd.ask("kv/txn", nested, user)
    etcd.do("kv/put", {"key": coded("secret"), "value": coded("later")}, root)
    etcd.stop()
    outcomes = [entry["outcome"] for entry in listed(folder, "show", "m0", "--key", "secret")]
    assert outcomes == [None if is_done else "refused", "accepted"], outcomes
    assert listed(folder, "show", "m0/member/wal", "--key", "secret")[0]["outcome"] is None


@case
def the_database_shows_that_a_later_release_has_refused_a_transaction(etcd, folder):
    root, user = enable_authentication(etcd.start())
    etcd.ask("kv/txn", {"success": [{"request_put": {"key": coded("secret")}}]}, user)
    etcd.do("kv/put", {"key": coded("later")}, root)
    etcd.stop()

    # Every release refuses the plain transaction, but only later ones refuse it when it is nested.
    def nest(request):
        if 6 in request and 100 in request:
            request[6] = [message({2: [message({4: request[6]})]})]

    rewrite_requests(etcd.directory(), nest)
    entry = listed(folder, "show", "m0", "--key", "secret")[0]
    assert entry["says"].count("txn") == 2 and entry["outcome"] == "refused", entry


@case
def the_counts_of_a_log_are_those_of_its_writers(etcd, folder):
    etcd.start().fill("/pods", 30, "12345")
    etcd.fill("/pods", 1, "12345")
    put_if_absent(etcd, "/locks/a", "1")
    root, _ = enable_authentication(etcd)
    etcd.do("kv/deleterange", {"key": coded("/locks/a")}, root)
    etcd.stop()
    for options, expected in [
        ("prefix", [("/pods/", 31, 31 * 14), ("/locks/", 2, 17)]),
        ("key --limit 2", [("/pods/000", 2, 28), ("/locks/a", 2, 17)]),
        ("author --prefix /", [("root", 1, 8)]),
    ]:
        log = json.loads(raftctl(folder, "log", "stat", "m0", "--by", *options.split(), "-o", "json").stdout)["logs"][0]
        assert [(row["name"], row["writes"], row["size_bytes"]) for row in log["rows"]] == expected, log
        assert log["uncertain_writes"] == 0, log


for run in [run for run in CASES if run.__name__ in sys.argv[1:] or len(sys.argv) == 1] or sys.exit("no such case"):
    with tempfile.TemporaryDirectory(prefix="rescue-") as folder, Cluster(folder) as etcd:
        run(etcd, folder)
    print(f"passed: {run.__name__}", flush=True)
