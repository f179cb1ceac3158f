# Sourced by the benchmarks that run real clusters: builds what they run, unless RAFTCTL names a program, and gives them
# a home that goes with them.
#
# Sets root, raftctl, and RAFTCTL_HOME; `load OPTION…` is `raftctl bench` on the cluster called bench, `fill KEYS` writes
# each key once; `field NAME` takes a number out of a line of JSON on stdin, `middle` is the median of numbers on stdin.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
if [[ -z ${RAFTCTL:-} ]]; then
    cargo build --profile dist --quiet --manifest-path "$root/Cargo.toml" --bins
    RAFTCTL=${CARGO_TARGET_DIR:-$root/target}/dist/raftctl
fi
export RAFTCTL # for benchmarks that run others
raftctl=$RAFTCTL
RAFTCTL_HOME=$(mktemp -d "${TMPDIR:-/var/tmp}/raftctl-bench.XXXXXX")
export RAFTCTL_HOME
trap '"$raftctl" cluster down --all -q || true; rm -rf "$RAFTCTL_HOME"' EXIT

# One line, with the names and units of etcd's loader beside it, which numbers no writes either.
load() {
    "$raftctl" bench --cluster bench --no-session --mix put -o json "$@" | awk -F': ' '
        { name = $1; gsub(/[ "]/, "", name); sub(/,$/, "", $2) }
        name in seen { next }
        name == "ops_per_second" { seen[name]; printf "{\"ops_per_s\":%d", $2 }
        name == "failed" { seen[name]; printf ",\"errors\":%d", $2 }
        name ~ /^(p50|p90|p99|p999|max)_ms$/ { seen[name]; sub(/_ms$/, "_us", name); printf ",\"%s\":%d", name, $2 * 1000 }
        END { print "}" }'
}
fill() { load --connections 20 --in-flight 50 --distribution sequential --keys "$1" --count "$1" "${@:2}"; }
field() { sed -n "s/.*\"$1\":\([0-9.]*\).*/\1/p"; }
# The present term, which a write reports.
term() { "$raftctl" submit put term x --timeout 60s | sed 's/.*term \([0-9]*\).*/\1/'; }
# The longest latency in a report of `raftctl bench` that was saved in the home under this name.
longest_ms() { sed -n '/"max_ms"/{s/[^0-9]*\([0-9]*\).*/\1/p;q;}' "$RAFTCTL_HOME/$1"; }
# The time from a SIGKILL of the leader to the next acknowledged write, in ms, KILLS times; `ready` waits until the
# cluster can bear the next one.
failovers() {
    local kill leader pid began
    for ((kill = 0; kill < $1; kill++)); do
        ready
        leader=$("$raftctl" leader)
        pid=$(sed -n 's/.*"pid": *\([0-9]*\).*/\1/p' "$RAFTCTL_HOME/bench/nodes/$leader/run.json")
        began=$(date +%s%N)
        kill -KILL "$pid"
        "$raftctl" submit put key "$kill" --timeout 10s -q >/dev/null
        echo $((($(date +%s%N) - began) / 1000000))
        "$raftctl" cluster start "$leader" -q
    done | sort -n | awk '{v[NR] = $1} END {
        printf "failover: median %d ms, least %d, most %d of %d kills\n", v[int((NR + 1) / 2)], v[1], v[NR], NR}'
}
middle() { sort -n | awk '{v[NR] = $1} END {print v[int((NR + 1) / 2)]}'; }
