#!/usr/bin/env bash
# raftctl beside its peers on this machine, in the same minutes: three members each, 256-byte values, synced to disk, all
# requests to the leader. The systems take turns; medians are printed as the tables of docs/reference/performance.md.
#
#   benches/compare.sh [-r RUNS] [-s SECONDS] [-k KILLS] [-m KEYS] [-w WHAT] [-p PEER]... [SHAPE]...
#
# SHAPE is CONNECTIONSxIN_FLIGHT: 1x1 16x16 100x1 1000x1. WHAT is "put get slow-disk", or `idle`, whose 10,000 clients
# take 10 GB. -k 0 leaves out failover, -m 0 the memory of a large state.
# PEER is `etcd-api`: raftctl with etcd's client, or `etcd`: the program in the variable ETCD, or else the distribution's.
# `zookeeper`, `valkey` and `nats` only take part in puts. PEER may also be the path of another build of raftctl.
# Without -p the first three run, and `valkey-server` and `nats-server` (2.11 or later) if they are on the PATH. Failover
# and memory are those of `etcd`. Needs python3, a C compiler, and root once to install the peers.
#
# The peers do other things, too, so read every ratio with that. etcd keeps all versions of all keys, in a store that may
# be larger than memory. ZooKeeper keeps one version, in memory as raftctl does, and answers reads without asking a quorum.
set -euo pipefail
runs=3 seconds=5 kills=20 keys=1000000 peers=() whats='put get slow-disk'
while getopts 'r:s:k:m:w:p:h' option; do
    case $option in
    r) runs=$OPTARG ;;
    s) seconds=$OPTARG ;;
    k) kills=$OPTARG ;;
    m) keys=$OPTARG ;;
    w) whats=$OPTARG ;;
    p) peers+=("$OPTARG") ;;
    *) sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; exit 2 ;;
    esac
done
shift $((OPTIND - 1))
shapes=("$@")
((${#shapes[@]})) || shapes=(1x1 16x16 100x1 1000x1)
if ((${#peers[@]} == 0)); then
    peers=(etcd-api etcd zookeeper)
    ! command -v valkey-server >/dev/null || peers+=(valkey)
    ! [[ $(nats-server --version 2>/dev/null) =~ v2\.(1[1-9]|[2-9][0-9])|v[3-9] ]] || peers+=(nats)
fi
ulimit -Sn hard

. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
results=$RAFTCTL_HOME/results
etcd() { "$root/benches/etcd/etcd-anchor.sh" "$@"; }
note() { echo "${1// /_} $2 $3 $(tr -d '\n')" >>"$results"; } # SYSTEM WHAT SHAPE, then one line of JSON
measure() { # SYSTEM WHAT SHAPE
    local connections=${3%x*} in_flight=${3#*x} ours=10000 theirs=(--put 100)
    # Gets are of keys that are there: each loader writes them first.
    [[ $2 = put ]] || { ours=100 theirs=(--put 0 --get 100 --keys 100); }
    theirs=(-- --leader -C "$connections" -K "$in_flight" "${theirs[@]}" --duration "$seconds")
    local load=(bench --local 3 --no-session --mix "$2" --keys "$ours" --connections "$connections"
        --in-flight "$in_flight" --warm-up 500ms --duration "${seconds}s" -o json)
    case $1 in
    raftctl) "$raftctl" "${load[@]}" ;;
    */*) "$1" "${load[@]}" ;;
    etcd) etcd "${theirs[@]}" ;;
    etcd-api) "$root/benches/etcd/raftctl-anchor.sh" "${theirs[@]:1}" ;;
    valkey | nats) "$root/benches/rivals/anchor.sh" "$1" "$connections" "$in_flight" "$seconds" ;;
    zookeeper) "$root/benches/zookeeper/zookeeper-anchor.sh" "$connections" "$in_flight" "$seconds" ;;
    esac
}

bench() { "$raftctl" bench --cluster bench --no-session --mix put --in-flight 1 -o json "$@"; }
slow_disk() {
    bench --connections 1 --duration "${seconds}s" | note before slow-disk -
    "$raftctl" cluster fault leader --slow-disk 200ms --cluster bench -q
    bench --connections 1 --warm-up 0s --duration 5s >/dev/null
    bench --connections 1 --warm-up 0s --duration "${seconds}s" | note after slow-disk -
}
idle() {
    bench --connections 100 --duration "${seconds}s" | note before idle -
    # Each of them sends one request, and the next one much later.
    local pids=()
    for _ in 1 2 3 4; do
        "$raftctl" bench --cluster bench --connections 2500 --rate 1 --warm-up 0s --duration 10m -q >/dev/null &
        pids+=($!)
    done
    sleep 100
    bench --connections 100 --duration "${seconds}s" | note after idle -
    kill -KILL "${pids[@]}"
    wait "${pids[@]}" 2>/dev/null || true
}

for what in $whats; do
    if [[ $what != put && $what != get ]]; then
        for ((run = 0; run < runs; run++)); do
            "$raftctl" cluster up --nodes 3 --name bench --detach -q
            "${what/-/_}"
            "$raftctl" cluster down bench --purge --yes -q
        done
        continue
    fi
    for shape in "${shapes[@]}"; do
        for ((run = 0; run < runs; run++)); do
            for system in raftctl "${peers[@]}"; do
                [[ $system =~ ^(zookeeper|valkey|nats)$ && $what = get ]] && continue
                # A lone WAITAOF waits for a timer.
                [[ $system = valkey && $shape = 1x1 ]] || measure "$system" "$what" "$shape" | note "$system" "$what" "$shape"
            done
        done
    done
done
if ((kills)); then
    "$root/benches/failover.sh" "$kills" | sed -n 's/^failover: //p' | note raftctl failover -
    for ((run = 0; run < 3; run++)); do etcd -- failover | note etcd failover -; done
fi
if ((keys)); then
    "$root/benches/restart.sh" -r 1 -k "$keys" | sed -n 's/^\(raftctl\|etcd\), 3 nodes: */\1 restart - /p' >>"$results"
fi

python3 - "$results" <<'PYTHON'
import json, re, statistics, sys

runs = {}
for line in open(sys.argv[1]):
    system, what, shape, text = line.rstrip("\n").split(" ", 3)
    runs.setdefault((what, shape), {}).setdefault(system, []).append(text)

def loads(texts):
    """Rate, p50 and p99 in ms, CPU time of servers and of the load for a request in µs: each the median of the runs."""
    rows = []
    for one in map(json.loads, texts):
        if "ops_per_second" in one:
            cpu = sum(node["cpu_ms"] for node in one["nodes"]), one["client"]["cpu_ms"]
            latency = one["latency"]
            each = [ms * 1e3 / one["acknowledged"] for ms in cpu]
            rows.append((one["ops_per_second"], latency["p50_ms"], latency["p99_ms"], *each))
        else:
            cpu = sum(server["cpu_s"] for server in one["servers"]), one["client_cpu_s"]
            rows.append((one["ops_per_s"], one["p50_us"] / 1e3, one["p99_us"] / 1e3, *(s * 1e6 / one["ops"] for s in cpu)))
    return [statistics.median(column) for column in zip(*rows)]

for what in dict.fromkeys(kind for kind, _ in runs if kind not in ("failover", "restart")):
    print(f"\n| {what} | system | rate | the first is | p50 / p99 | CPU time each: servers | load generator |")
    print("| --- | --- | --: | --: | --: | --: | --: |")
    for (kind, shape), systems in runs.items():
        for number, (system, texts) in enumerate(systems.items() if kind == what else []):
            rate, p50, p99, servers, load = loads(texts)
            times = f"{loads(next(iter(systems.values())))[0] / rate:.2f} times as fast" if number else ""
            print(f"| {shape.replace('x', ' × ')} | {system} | {rate:,.0f} /s | {times} | {p50:.2f} / {p99:.1f} ms | {servers:.0f} µs | {load:.0f} µs |")

if ("failover", "-") in runs or ("restart", "-") in runs:
    print("\n| | raftctl | etcd |\n| --- | --: | --: |")
for systems in filter(None, [runs.get(("failover", "-"))]):
    gaps = [float(re.search(r'"closed_loop_gap_ms":([0-9.]+)', text)[1]) for text in systems["etcd"]]
    print(f"| leader killed until the next acknowledged write | {systems['raftctl'][0]} | median {statistics.median(gaps):.0f} ms of {len(gaps)} |")
for systems in filter(None, [runs.get(("restart", "-"))]):
    ours, theirs = (json.loads(systems[system][0]) for system in ("raftctl", "etcd"))
    mib = lambda kb: f"{min(kb) // 1024} to {max(kb) // 1024} MiB"
    print(f"| restart of three nodes with a large state | {ours['restart_ms'] / 1e3:.1f} s | {theirs['restart_ms'] / 1e3:.1f} s |")
    for name, field in (("memory of each after the load", "resident_kb_after_load"), ("memory after the restart", "resident_kb_after_restart")):
        print(f"| {name} | {mib(ours[field])} | {mib(theirs[field])} |")
PYTHON
