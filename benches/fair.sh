#!/usr/bin/env bash
# The 99th percentile of a quiet client's puts beside a flood of another identity. Each flood runs twice: on another
# cluster of this machine, which shows what sharing the processors and the disk costs, and on the quiet client's cluster.
#
#   benches/fair.sh [SECONDS [FLOOD...]]      7 seconds each, and the floods puts, scans and watches, unless said
set -euo pipefail
seconds=${1:-7}
floods=("${@:2}")
((${#floods[@]})) || floods=(puts scans watches)
[[ "$seconds ${floods[*]}" =~ ^[1-9][0-9]*( (puts|scans|watches))+$ ]] || { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; exit 2; }
# shellcheck source=/dev/null
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
lasts=$((seconds + 2))

# Each flood uses $cluster, ends by itself, and prints how much it got in a second.
puts() {
    "$RAFTCTL" bench "${flooder[@]}" --mix put --prefix puts/ --value-size 16 --connections 16 --in-flight 1000 \
        --warm-up 0ms --duration "${lasts}s" -o json | jq '.ops_per_second | round'
}
# Four connections to the leader send the requests that this command prints.
pipes() {
    local leader
    leader=$("$RAFTCTL" leader --cluster "$cluster")
    for _ in 1 2 3 4; do
        "$@" | timeout -s KILL --foreground "$lasts" "$RAFTCTL" pipe "${flooder[@]}" --node "$leader" &
    done | wc -l | awk -v lasts="$lasts" '{ print int($1 / lasts) }'
}
scans() { pipes yes '{"op":"scan","prefix":"scans/"}'; }
watch_requests() {
    seq 2000 | sed 's|.*|{"id":&,"op":"watch","prefix":"watches/"}|'
    sleep "$lasts"
}
watches() {
    "$RAFTCTL" bench "${flooder[@]}" --mix put --prefix watches/ --connections 1 --rate 50 --warm-up 0ms \
        --duration "${lasts}s" -o json >/dev/null &
    pipes watch_requests
    wait "$!"
}

# Prints the quiet client's 99th percentile, its requests without an answer, and the rate of the flood.
measure() { # FLOOD CLUSTER
    use "$2"
    "$1" >"$RAFTCTL_HOME/rate" &
    "$RAFTCTL" bench --cluster bench --prefix quiet/ --mix put --connections 1 --in-flight 1000 --rate 100 \
        --warm-up 2s --duration "${seconds}s" -o json | jq -j '"\(.latency.p99_ms) \(.failed + .unfinished) "'
    wait "$!"
    cat "$RAFTCTL_HOME/rate"
}
use() {
    cluster=$1
    flooder=(--cluster "$cluster" --identity "$RAFTCTL_HOME/.flood-$cluster")
}

for name in bench other; do
    use "$name"
    "$RAFTCTL" cluster up --nodes 3 --name "$name" --detach -q
    "$RAFTCTL" cert issue --cluster "$name" --role client --name flood --out "$RAFTCTL_HOME/.flood-$name" -q >/dev/null
    "$RAFTCTL" bench "${flooder[@]}" --mix put --prefix scans/ --distribution sequential --keys 1000 --count 1000 \
        -o json >/dev/null
done
for flood in "${floods[@]}"; do
    apart=$(measure "$flood" other)
    together=$(measure "$flood" bench)
    echo "$flood $apart $together" | awk '{
        printf "%s: p99 %.1f ms apart, %.1f ms together, ratio %.1f; %d unanswered; the flood got %d/s and %d/s\n",
            $1, $2, $5, $5 / $2, $3 + $6, $4, $7 }'
done
