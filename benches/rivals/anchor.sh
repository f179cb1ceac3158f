#!/usr/bin/env bash
# Synced puts on three servers of Valkey or NATS, which must be on the PATH. Prints one line of JSON.
#
#   anchor.sh valkey|nats CONNECTIONS IN_FLIGHT SECONDS
#
# Neither encrypts here. Valkey has no consensus: a failover can lose acknowledged writes.
set -euo pipefail
system=$1
box=$(mktemp -d "${TMPDIR:-/var/tmp}/rival.XXXXXX")
pids=()
clean_up() {
    kill -KILL "${pids[@]}" 2>/dev/null || true
    wait 2>/dev/null
    rm -rf "$box"
}
trap clean_up EXIT
cc -O2 -o "$box/load" "$(dirname "$0")/load.c"

# Runs a command until it succeeds, for at most half a minute.
retry() {
    for _ in {1..150}; do
        "$@" && return
        sleep 0.2
    done
    echo "$system did not start" >&2
    return 1
}

# PORT TEXT END: sends the text, and prints the answer up to the first line that matches END.
ask() { (
    exec 3<>"/dev/tcp/127.0.0.1/$1"
    printf '%s' "$2" >&3
    timeout 2 sed -u "/$3/q" <&3
) 2>/dev/null; }

has_replicas() { [[ $(ask "$port" $'SET k v\r\nWAITAOF 1 2 1500\r\nPING\r\n' PONG) = *:2* ]]; }

has_stream() {
    local stream='{"name":"KV_b","subjects":["KV.b.>"],"max_msgs_per_subject":1,"num_replicas":3,"discard":"new"}'
    stream=${stream/KV.b/\$KV.b}
    local request=$'CONNECT {"verbose":false}\r\nSUB r 1\r\nPUB $JS.API.STREAM.CREATE.KV_b r '
    port=$(ask 24301 "$request${#stream}"$'\r\n'"$stream"$'\r\n' '^{' | sed -n 's/.*"leader":"s\(.\)".*/2430\1/p')
    [[ $port ]]
}

for n in 1 2 3; do
    mkdir "$box/$n"
    if [[ $system = valkey ]]; then
        follows=(--replicaof 127.0.0.1 24301)
        ((n > 1)) || follows=()
        valkey-server --bind 127.0.0.1 --port "2430$n" --dir "$box/$n" --appendonly yes --appendfsync always --save '' \
            --repl-diskless-sync-delay 0 "${follows[@]}" >/dev/null &
    else
        cat >"$box/$n.conf" <<CONFIG
server_name: s$n, listen: "127.0.0.1:2430$n", jetstream {store_dir: "$box/$n", sync_interval: always}
cluster {name: c, listen: "127.0.0.1:2431$n", routes: ["nats://127.0.0.1:24311", "nats://127.0.0.1:24312"]}
CONFIG
        nats-server -c "$box/$n.conf" >/dev/null 2>&1 &
    fi
    pids+=($!)
done
port=24301
if [[ $system = valkey ]]; then retry has_replicas; else retry has_stream; fi
"$box/load" "$system" "$port" "$2" "$3" "$4" "${pids[@]}"
