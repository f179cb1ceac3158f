#!/usr/bin/env bash
# What the self-checks cost: the nodes' CPU time for each write beside that of a release without them, in alternating
# runs with snapshots and whole passes. Then the CPU time of an idle node with 1,000,000 keys.
#
#   benches/self-checks.sh [-r RUNS] [-s SECONDS] [-i IDLE_SECONDS] OLD_RAFTCTL
set -euo pipefail
runs=5 seconds=25 idle_seconds=280
while getopts 'r:s:i:h' option; do
    case $option in
    r) runs=$OPTARG ;;
    s) seconds=$OPTARG ;;
    i) idle_seconds=$OPTARG ;;
    *) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 2 ;;
    esac
done
shift $((OPTIND - 1))
old=${1:?name the binary of a release without self-checks}
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"

cpu_us() { # CLUSTER
    sed -n 's/.*"pid": *\([0-9]*\).*/\/proc\/\1\/stat\n/p' "$RAFTCTL_HOME/$1"/nodes/*/run.json | xargs cat |
        awk -v hertz="$(getconf CLK_TCK)" '{ticks += $14 + $15} END {printf "%.0f\n", ticks * 1e6 / hertz}'
}
us_per_write() { # BINARY
    "$1" cluster up --nodes 3 --name bench --detach -q >&2
    fill 100000 >/dev/null
    local before rate
    before=$(cpu_us bench)
    rate=$(load --connections 16 --in-flight 16 --warm-up 0s --duration "${seconds}s" --keys 100000 | field ops_per_s)
    awk "BEGIN {printf \"%.3f\", ($(cpu_us bench) - $before) / ($rate * $seconds)}"
    "$1" cluster down bench --purge --yes -q >&2
}
idle_percent() { # BINARY
    "$1" cluster up --nodes 1 --name bench --detach -q >&2
    fill 1000000 >/dev/null
    # A snapshot that the writes have begun must not count.
    "$1" snapshot save "$RAFTCTL_HOME/idle.snap" -q >&2
    rm "$RAFTCTL_HOME/idle.snap"
    local before
    before=$(cpu_us bench)
    sleep "$idle_seconds"
    awk "BEGIN {printf \"%.2f\", ($(cpu_us bench) - $before) / ($idle_seconds * 1e4)}"
    "$1" cluster down bench --purge --yes -q >&2
}
for ((run = 0; run < runs; run++)); do
    # The order within a pair may matter, so each binary takes both places.
    if ((run % 2)); then
        without=$(us_per_write "$old")
        with=$(us_per_write "$raftctl")
    else
        with=$(us_per_write "$raftctl")
        without=$(us_per_write "$old")
    fi
    echo "under load: $with µs a write with checks, $without µs without"
    awk "BEGIN {printf \"%.3f\n\", $with / $without}" >>"$RAFTCTL_HOME/ratios"
done
((runs == 0)) || echo "under load: median ratio $(middle <"$RAFTCTL_HOME/ratios")"
((idle_seconds == 0)) || echo "idle: $(idle_percent "$raftctl") % of a core with checks, $(idle_percent "$old") % without"
