"""Reads and writes through raftctl's own interfaces: commands, files, `pipe`, the shell and HTTP."""

import json

from bed import Bed, Step, require
from clients import Grpc, Http, receive
from model import Given, Job, own, shared
from states import HISTORY, KEYS, LEASES, NODE, PUT, cluster, fill, mark, rows, sample, steps

EMPTY, FILLED = own(5_000, NODE), own(20_000, NODE, fill)
# Single commands, among more and more keys. They write only outside `k/`.
CALLS = 10
BANK = cluster(1, '--program "python3 $ROOT/examples/programs/bank.py"')
ALL_OK = """printed $ITEMS '"ok":true'"""
TXN = '{"if":[{"key":"{key}","exists":false}],"then":[{"op":"put","key":"{key}","value":"{value}"}]}'


def command(name: str, line: str, pattern: str, etcd: str = "", before: Step | None = None) -> Job:
    """Each call prints the pattern once."""
    check = f"printed $ITEMS '{pattern}'"
    return Job(name, KEYS, f"each '{line}'", check, before, etcd=etcd and f"each '{etcd}'", items=CALLS)


def put_on_etcd(bed: Bed) -> None:
    Grpc(bed).put_in_batches(bed.pairs())


def import_of(name: str, file: Step, etcd: Step | bool = False) -> Job:
    return Job(f"submit {name}", EMPTY, f"raftctl submit -f rows --input-format {name}", "stored $N", file, etcd)


def piped(name: str, line: str, check: str = "true") -> Job:
    return Job(f"pipe {name}", own(2_000, NODE), "raftctl pipe <rows", f"{ALL_OK}; {check}", rows(line))


def asked(name: str, given: Given, line: str, pattern: str, items: int) -> Job:
    """Sends a fixed number of reads through `pipe`. Each answer has the pattern once."""
    line_with_mark = """sed -i "s/MARK/${MARK-}/; s/LAST/$(printf %x "$N")/" rows"""
    before = steps(sample(line), line_with_mark)
    return Job(f"pipe {name}", given, "raftctl pipe <rows", f"printed $ITEMS '{pattern}'", before, items=items)


def scan(
    name: str, options: str, check: str = "listed $N", etcd: str = "", against: tuple[str, float] | None = None
) -> Job:
    etcd = etcd and f"etcdctl get k/ --prefix {etcd}"
    return Job(f"scan {name}", KEYS, f"raftctl scan k/ {options}", check, etcd=etcd, against=against)


def restore(name: str, form: str, against: tuple[str, float] | None = None) -> Job:
    given = own(1_000, NODE, rows(form), "raftctl submit -f rows", mark, "raftctl delete --prefix k/")
    return Job(name, given, "raftctl restore --prefix k/ --at index:$MARK --yes", "stored $N", against=against)


def http_puts(bed: Bed) -> None:
    http = Http(bed)
    for key, value in bed.pairs():
        http.ask("PUT", f"/kv/{key}", value)


def http_transactions(bed: Bed) -> None:
    http = Http(bed)
    for key, value in bed.pairs():
        http.ask("POST", "/txn", TXN.replace("{key}", key).replace("{value}", value))


def http_gets(bed: Bed) -> None:
    http = Http(bed)
    for key, value in bed.sample():
        require(http.open("GET", f"/kv/{key}").read() == value.encode(), "a get returns the value")


def http_list(bed: Bed) -> None:
    http, path, keys = Http(bed), "/kv/k/?list&limit=500", []
    while path:
        page = http.ask("GET", path)
        keys += [item["key"] for item in page["items"]]
        path = page.get("next")
    require(keys == sorted(dict(bed.pairs())), "the pages have all keys in order")


def http_watch(bed: Bed) -> None:
    stream = Http(bed).open("GET", f"/watch/k/?prefix&from={int(bed.variables['MARK']) + 1}")
    receive(bed.size, (json.loads(line[5:])["changes"] for line in stream if line.startswith(b"data:")))


def large_value(bed: Bed) -> None:
    (bed.folder / "value").write_text(
        "".join(value for _, value in bed.pairs())[: 100 * bed.size].ljust(100 * bed.size)
    )


VALUE = shared(1_000, NODE, large_value, "etcdctl put big <value")
LEASED = (NODE, "raftctl leases grant 1h --id 1", lambda bed: Grpc(bed).put_in_batches(bed.pairs(), lease=1))
FIRST, LAST = "k/00/000000000000", "k/ff/" + "f" * 40
RENAME = json.dumps({"then": [{"op": "delete", "key": LAST}, {"op": "put", "key": FIRST, "value": "v"}]})

JOBS = [
    command("put", "raftctl put one $i", "^(OK|revision)", "etcdctl put one $i"),
    command("get", "raftctl get one", "green", "etcdctl get one", "etcdctl put one green"),
    command("delete", "raftctl delete d$i", "^1$|revision", "etcdctl del d$i", "each 'etcdctl put d$i v'"),
    command("append", "raftctl append text x", "revision"),
    command("incr", "raftctl incr number -o json", '"value"'),
    command("cas", "raftctl cas one $i --expect $((i - 1))", "revision", before="raftctl put one 0"),
    command("lease", "raftctl lease one 1h", "revision", before="raftctl put one 0"),
    command(
        "txn",
        "raftctl txn -f rows",
        "SUCCESS|then",
        'printf "\\nput one 1\\n\\n\\n" | etcdctl txn',
        """echo '{"then":[{"op":"put","key":"one","value":"1"}]}' >rows""",
    ),
    command("lock", "raftctl lock door -- echo held", "held", "etcdctl lock door echo held"),
    command("elect", "follow 1 . raftctl elect boss me", "^.", "follow 1 . etcdctl elect boss$RANDOM me"),
    command("leases grant", "raftctl leases grant 1h", "[0-9a-f]{16}", "etcdctl lease grant 3600"),
    command("scan --limit", "raftctl scan k/ --limit 1", "k/../", "etcdctl get k/ --prefix --limit 1"),
    command(
        "scan --reverse --limit",
        "raftctl scan k/ --reverse --limit 1",
        "k/../",
        "etcdctl get k/ --prefix --limit 1 --order DESCEND",
    ),
    command("scan --count", "raftctl scan k/ --count | grep -x $N", "^[0-9]+"),
    Job(
        "scan beside a rename",
        own(10_000, NODE, fill, f"raftctl put {LAST} v; echo '{RENAME}' >rename"),
        "raftctl scan k/ -o json | { read -r line; echo $line; raftctl txn -f rename >&2; cat; }",
        "listed $((N + 1))",
    ),
    scan("table", "", etcd="-w simple"),
    scan("json", "-o json", etcd="-w fields"),
    scan("yaml", "-o yaml", against=("scan json", 2)),
    scan("csv", "-o csv", against=("scan json", 2)),
    scan("--puts", "--puts", against=("scan json", 2)),
    scan("--keys-only", "--keys-only", etcd="--keys-only"),
    scan("--reverse", "--reverse", etcd="--order DESCEND"),
    scan("--sort revision", "--sort revision", etcd="--sort-by MODIFY"),
    scan("--sort value", "--sort value", etcd="--sort-by VALUE"),
    scan("--sum", "--sum -o json", """says "\\"keys\\": *$N\\b" """),
    Job("scan --at", HISTORY, "raftctl scan k/ --at $END", "listed $N"),
    Job("watch --initial", KEYS, "follow $N k/ raftctl watch --prefix k/ --initial", "listed $N"),
    Job(
        "watch --from",
        HISTORY,
        "raftctl watch --prefix k/ --from $((MARK + 1)) --count $N",
        "listed $N",
        etcd="follow $N ^k/ etcdctl watch --prefix k/ --rev $((ETCD_MARK + 1))",
    ),
    Job(
        "put a large value",
        VALUE,
        "each 'raftctl put big -f value'",
        "printed $ITEMS '^(OK|revision)'",
        etcd="each 'etcdctl put big <value'",
        items=CALLS,
    ),
    Job(
        "get a large value",
        VALUE,
        "each 'raftctl get big'",
        "(($(wc -c <out) >= ITEMS * N * 100))",
        etcd="each 'etcdctl get big'",
        items=CALLS,
    ),
    Job("delete --prefix", FILLED, "raftctl delete --prefix k/", "stored 0", etcd="etcdctl del --prefix k/"),
    Job("leases list", LEASES, "raftctl leases list", "printed $N '[0-9a-f]{16}'", etcd="etcdctl lease list"),
    Job(
        "leases keep-alive",
        LEASES,
        "each 'raftctl leases keep-alive --once 1 -o json'",
        "printed $ITEMS '0{15}1'",
        etcd="each 'etcdctl lease keep-alive --once 1'",
        items=CALLS,
    ),
    Job("leases show", shared(1_000, *LEASED), "raftctl leases show 1", "listed $N"),
    Job("leases revoke", own(5_000, *LEASED), "raftctl leases revoke 1", "stored 0"),
    Job(
        "expire keys",
        own(1_000, NODE),
        "raftctl submit -f rows; eventually holds 0",
        "stored 0",
        rows(f"{PUT} --ttl 100ms"),
    ),
    restore("restore", PUT),
    restore("restore keys with a TTL", f"{PUT} --ttl 1h", ("restore", 2)),
    Job(
        "restore --exact",
        own(5_000, NODE, mark, fill, "raftctl put k/old 1"),
        "raftctl restore --prefix k/ --at index:$MARK --exact --yes",
        "stored 0",
    ),
    Job(
        "restore --from",
        own(3_000, NODE, fill, "raftctl snapshot save saved; raftctl delete --prefix k/"),
        "raftctl restore --prefix k/ --from saved --yes",
        "stored $N",
    ),
    import_of("commands", rows(PUT), put_on_etcd),
    import_of("csv", rows("{key},{value}", "key,value")),
    import_of("jsonl", rows('{"key":"{key}","value":"{value}"}')),
    import_of("json", rows('"{key}":"{value}",', "{", '"last":"v"}')),
    import_of("env", rows("{key}={value}")),
    Job(
        "submit on one key",
        EMPTY,
        "raftctl submit -f rows",
        "same $(raftctl get number) $N",
        rows("incr number"),
        against=("submit commands", 2),
    ),
    Job(
        "submit appends",
        own(2_000, NODE),
        "raftctl submit -f rows",
        "same $(raftctl get text --raw | wc -c) $((N * 10))",
        rows("append text 0123456789"),
    ),
    piped("put", '{"op":"put","key":"{key}","value":"{value}"}', "stored $N"),
    piped("put with a TTL", '{"op":"put","key":"{key}","value":"{value}","ttl_ms":3600000}', "stored $N"),
    piped("incr", '{"op":"incr","key":"number"}', "same $(raftctl get number) $N"),
    piped("txn", '{"op":"txn",' + TXN[1:], "stored $N"),
    piped("grant", '{"op":"grant","ttl_ms":3600000}'),
    Job(
        "pipe delete prefixes",
        own(2_000, NODE, fill),
        "raftctl pipe <rows",
        "stored 0",
        rows('{"op":"delete","prefix":"{key}"}'),
    ),
    Job(
        "pipe puts and gets of one key",
        own(50, NODE),
        "raftctl pipe <rows",
        """printed $N '"found":true'""",
        rows('{"op":"put","key":"one","value":"{i}"}\n{"op":"get","key":"one"}'),
    ),
    Job(
        "pipe watch",
        own(2_000, NODE),
        """follow $N '"event"' raftctl pipe <rows""",
        "listed $N",
        rows('{"op":"put","key":"{key}","value":"{value}"}', '{"id":0,"op":"watch","prefix":"k/"}'),
    ),
    Job(
        "pipe many watches",
        own(50, NODE),
        """follow $N '"event"' raftctl pipe <rows""",
        "listed $N",
        rows('{"id":{i},"op":"watch","key":"{key}"}\n{"op":"put","key":"{key}","value":"v"}'),
    ),
    Job(
        "pipe lock",
        own(6, NODE),
        """follow $N '"token"' raftctl pipe <rows""",
        "printed $N token",
        rows('{"id":{i},"op":"lock","name":"door{i}"}'),
    ),
    asked("get", KEYS, '{"op":"get","key":"{key}"}', '"found":true', 5_000),
    asked("scan after a key", KEYS, '{"op":"scan","prefix":"","after":"k","limit":1}', '"key"', 500),
    asked("scan of a range", KEYS, '{"op":"scan","from":"{key}","to":"l","limit":1}', '"key"', 200),
    asked("count", KEYS, '{"op":"scan","prefix":"k/","count_only":true}', '"count"', 200),
    asked("get at an old revision", HISTORY, '{"op":"get","key":"old","at":MARK}', "green", 500),
    asked("find a lease", LEASES, '{"op":"leases","lease":"LAST"}', "left_ms", 500),
    asked("renew", LEASES, '{"op":"renew","lease":"LAST"}', '"found":true', 2_000),
    Job(
        "pipe call",
        own(1_000, BANK),
        "raftctl pipe <rows",
        ALL_OK,
        rows('{"op":"call","request":{"open":"{key}","with":1}}'),
    ),
    Job("call", own(3, BANK), r"""each 'raftctl call "{\"open\":\"a$i\",\"with\":77}"'""", "printed $N 77"),
    Job("shell put", own(50, NODE), "raftctl shell <rows", "stored $N", rows(PUT)),
    Job("shell get", KEYS, "raftctl shell <rows", "printed $ITEMS '^.'", sample("get {key}"), items=500),
    Job("shell scan", KEYS, "echo scan k/ | raftctl shell", "listed $N"),
    Job("http put", own(50, NODE), http_puts, "stored $N"),
    Job("http txn", own(50, NODE), http_transactions, "stored $N"),
    Job("http get", KEYS, http_gets, items=500),
    Job("http list", KEYS, http_list),
    Job("http watch", HISTORY, http_watch),
    Job("http delete a prefix", FILLED, lambda bed: Http(bed).ask("DELETE", "/kv/k/?prefix"), "stored 0"),
    Job(
        "bench",
        own(3_000, NODE),
        "raftctl bench --mix put --count $N --seed $SEED -o json",
        """says '"acknowledged": '$N""",
    ),
    Job(
        "check linearizable",
        own(300, NODE),
        "raftctl check linearizable --count $N --seed $SEED --timeout 10s",
        "says linearizable",
    ),
]
