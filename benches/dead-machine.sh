#!/usr/bin/env bash
# Three nodes on machines of their own, which are network namespaces. First the time from the death of the leader's
# machine to the next acknowledged write. Then the elections under full load, while nodes are paused for 350 ms in turns:
# there should be none.
#
#   benches/dead-machine.sh [DEATHS] [SECONDS]        12 deaths and 600 s of load unless said; needs root and iproute2
set -euo pipefail
deaths=${1:-12}
seconds=${2:-600}
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
net=raftctl$$
pids=()
on() { ip netns exec "$net-$1" "${@:2}"; }
port() { ip -n "$net-hub" link set "port$1" "$2"; }
stop_nodes() { ((${#pids[@]} == 0)) || { kill -KILL "${pids[@]}"; wait "${pids[@]}"; } 2>/dev/null || true; pids=(); }
trap 'stop_nodes; for one in hub 0 1 2 3; do ip netns del "$net-$one"; done; rm -rf "$RAFTCTL_HOME"' EXIT
ip netns add "$net-hub"
ip -n "$net-hub" link add bridge0 up type bridge
for host in 0 1 2 3; do
    ip netns add "$net-$host"
    ip -n "$net-hub" link add "port$host" master bridge0 up type veth peer name eth0 netns "$net-$host"
    ip -n "$net-$host" address add "10.99.0.$((host + 1))/24" dev eth0
    ip -n "$net-$host" link set eth0 up
    ip -n "$net-$host" link set lo up
done

export RAFTCTL_IDENTITY=$RAFTCTL_HOME/1/main/client RAFTCTL_ENDPOINT=10.99.0.2:7101,10.99.0.3:7101,10.99.0.4:7101
client() { on 0 "$raftctl" "$@"; }
node() { # HOST WORD…
    env -u RAFTCTL_IDENTITY -u RAFTCTL_ENDPOINT RAFTCTL_HOME="$RAFTCTL_HOME/$1" ip netns exec "$net-$1" "$raftctl" "${@:2}" \
        --listen "10.99.0.$(($1 + 1)):7101" --data-dir "$RAFTCTL_HOME/$1/node" >>"$RAFTCTL_HOME/log" 2>&1 &
    pids+=($!)
}
until_voters() { until client status -o json 2>/dev/null | grep -q "\"voters\": $1"; do sleep 0.1; done; }
restart() {
    stop_nodes
    for host in 1 2 3; do node "$host" node; done
    until client status --wait healthy -q &>/dev/null; do sleep 0.1; done
}
term() { client status -o json | sed -n 's/^  "term": \([0-9]*\).*/\1/p'; }
node 1 node --bootstrap --name n1
for host in 2 3; do
    until_voters $((host - 1))
    client token create --name "n$host" >"$RAFTCTL_HOME/token$host" 2>/dev/null
    node "$host" join "@$RAFTCTL_HOME/token$host"
done
until_voters 3

measure() { # busy or idle: whether the client writes until the death
    local death leader
    for ((death = 0; death < deaths; death++)); do
        # Otherwise nodes would distrust the link of the last death for a minute.
        restart
        leader=$(client leader)
        coproc pipe { client pipe --timeout 10s; }
        put() { echo '{"op":"put","key":"k","value":"v"}' >&"${pipe[1]}"; read -r answer <&"${pipe[0]}"; [[ $answer = *'"ok":true'* ]]; }
        put
        until=$((${EPOCHREALTIME/[.,]/} + 1000000 + RANDOM * 8))
        while ((${EPOCHREALTIME/[.,]/} < until)); do if [[ $1 = busy ]]; then put; else sleep 0.01; fi; done
        port "${leader#n}" down
        began=${EPOCHREALTIME/[.,]/}
        put
        echo $(((${EPOCHREALTIME/[.,]/} - began) / 1000)) >>"$RAFTCTL_HOME/$1"
        port "${leader#n}" up
        input=${pipe[1]}
        exec {input}>&-
        wait "$pipe_PID"
    done
    sort -n "$RAFTCTL_HOME/$1" | awk -v what="$1" '{v[NR] = $1} END {
        printf "%s cluster: next write after %d ms in the median, least %d, most %d of %d deaths\n", what, v[int((NR + 1) / 2)], v[1], v[NR], NR}'
}
if ((deaths)); then
    measure busy
    measure idle
fi

((seconds)) || exit 0
restart
first=$(term) pauses=0
client bench --mix put --connections 20 --in-flight 50 --duration "${seconds}s" -o json >"$RAFTCTL_HOME/load" &
load=$!
while sleep 2 && kill -0 "$load" 2>/dev/null; do
    pid=${pids[pauses++ % 3]}
    kill -STOP "$pid"
    sleep 0.35
    kill -CONT "$pid"
done
wait "$load"
echo "$seconds s at $(sed -n 's/^  "ops_per_second": \([0-9]*\).*/\1/p' "$RAFTCTL_HOME/load") puts/s with $pauses pauses:" \
    "$(($(term) - first)) new terms"
