#!/usr/bin/env bash
# Who waits while the leader tells very many watches of one prefix about the same changes: first of one small value, then
# of 200 keys that one request deletes, then of a value of 100 KiB. 100 clients share the watches, and another one writes
# other keys meanwhile.
#
#   benches/watches.sh [WATCHES]      10000 unless said
set -euo pipefail
watches=${1:-10000} clients=100
[[ $watches =~ ^[0-9]+00$ ]] || { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; exit 2; }
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
# One client: says when its watches are open, and how many lines follow until each watch has had EVENTS.
watch() { # EVENTS
    local own=$((watches / clients)) line
    coproc { exec "$raftctl" pipe --node "$leader" --timeout 60s; }
    for ((line = 0; line < own; line++)); do echo "{\"id\":$line,\"op\":\"watch\",\"prefix\":\"bench/\"}"; done >&"${COPROC[1]}"
    for ((line = 0; line < own; line++)); do read -r _ <&"${COPROC[0]}"; done
    echo open >>"$RAFTCTL_HOME/open"
    exec 3<&"${COPROC[0]}"
    timeout 120 head -n $((own * $1)) <&3 | cut -c1-40 | grep -c '"event"' >>"$RAFTCTL_HOME/events" || true
    kill "$COPROC_PID"
}
measure() { # WHAT EVENTS COMMAND...
    local before began watching=()
    : >"$RAFTCTL_HOME/open" >"$RAFTCTL_HOME/events"
    before=$(term) leader=$("$raftctl" leader)
    for ((client = 0; client < clients; client++)); do watch "$2" & watching+=($!); done
    until (($(wc -l <"$RAFTCTL_HOME/open") == clients)); do sleep 0.1; done
    "$raftctl" bench --prefix other/ --mix put --connections 1 --in-flight 1 --warm-up 0ms --duration 10m --timeout 60s \
        -o json >"$RAFTCTL_HOME/writer" 2>/dev/null &
    local writer=$!
    sleep 1
    began=$(date +%s%N)
    "$raftctl" submit "${@:3}" --timeout 60s -q >/dev/null
    wait "${watching[@]}"
    local took_ms=$((($(date +%s%N) - began) / 1000000)) pid
    kill "$writer"
    wait "$writer" || true
    pid=$(field pid < <(tr -d ' \n' <"$RAFTCTL_HOME/bench/nodes/$leader/run.json"))
    echo "$1: $(awk '{ sum += $1 } END { print sum }' "$RAFTCTL_HOME/events") of $((watches * $2)) events in $took_ms ms;" \
        "longest put $(longest_ms writer) ms," \
        "$(($(term) - before)) elections, the leader had $(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$pid/status") MiB"
}

"$raftctl" cluster up --nodes 3 --name bench --detach -q
fill 199 >/dev/null
measure "a small value" 1 put bench/small x
measure "200 deletions" 200 delete --prefix bench/
measure "a large value" 1 put bench/large "$(head -c $((100 * 1024)) /dev/zero | tr '\0' x)"
