#!/usr/bin/env bash
# What a continuous backup to a directory costs: put rate, memory, the time of restores, and requests.
#
#   RAFTCTL=PATH benches/archive.sh [KEYS [SECONDS [ROUNDS [IDLE_SECONDS]]]]      about three minutes; Linux only
#
# An idle cluster runs beside it, against a stand-in for S3 that counts requests. For its first ten minutes, it makes
# more of them, so a short run overstates the requests of a day.
set -euo pipefail
# shellcheck source=benches/setup.sh
source "$(dirname "$0")/setup.sh"
keys=${1:-1000000} seconds=${2:-6} rounds=${3:-3} idle_seconds=${4:-125}
work=$RAFTCTL_HOME/.work
mkdir "$work"
openssl rand -hex 32 >"$work/key"

# up NODES ADDRESS
up() {
    rm -rf "$work/store" && mkdir "$work/store"
    "$raftctl" cluster up -d -q --name bench --nodes "$1" --set "backup.to=$2" --set "backup.key_file=$work/key"
    [[ $2 == off ]] || wait_for_archive
}
down() { "$raftctl" cluster down --cluster bench --purge --yes -q; }
wait_for_archive() {
    local now complete=
    now=$(date -u +%FT%T.%3NZ)
    for _ in {1..300}; do
        "$raftctl" submit put tick 1 -q >/dev/null
        complete=$("$raftctl" status | sed -n 's/^backup: can restore .* to //p')
        [[ $complete > $now ]] && return
        sleep 0.2
    done
    echo 'the archive does not catch up' >&2
    return 1
}
# The median time in which a source becomes the directory of a node.
restore_ms() {
    local began
    for ((round = 0; round < rounds; round++)); do
        began=$(date +%s%N)
        RAFTCTL_HOME=$work/new/home "$raftctl" snapshot restore "$@" --key-file "$work/key" -q >/dev/null \
            --new-cluster new --name n1 --listen 127.0.0.1:0 --data-dir "$work/new/n1" || exit
        echo $((($(date +%s%N) - began) / 1000000))
        rm -rf "$work/new"
    done | middle
}

idle() { RAFTCTL_HOME=$work/idle AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=none "$raftctl" "$@"; }
coproc store { exec python3 "$root/benches/counting_store.py" 2>"$work/requests"; }
store_pid=$!
trap 'idle cluster down -q || true; kill "$store_pid"; "$raftctl" cluster down --all -q || true; rm -rf "$RAFTCTL_HOME"' EXIT
read -r port <&"${store[0]}"
idle cluster up -d -q --nodes 3 --set "backup.key_file=$work/key" --set raft.election_timeout=2s \
    --set "backup.to=s3://bench/idle?endpoint=http://127.0.0.1:$port"
sleep 15
first_requests=$(wc -l <"$work/requests") idle_since=$SECONDS

for ((round = 0; round < rounds; round++)); do
    for address in off "$work/store"; do
        up 3 "$address"
        load --connections 20 --in-flight 50 --duration "${seconds}s" | field ops_per_s >>"$work/rate-${address##*/}"
        [[ $address == off ]] || wait_for_archive
        pid=$(field pid <"$RAFTCTL_HOME/bench/nodes/$("$raftctl" leader)/run.json")
        awk '/VmHWM/ {print int($2 / 1024)}' "/proc/$pid/status" >>"$work/memory-${address##*/}"
        down
    done
done
echo "puts a second: $(middle <"$work/rate-off") without the backup, $(middle <"$work/rate-store") with it"
echo "peak memory of the leader: $(middle <"$work/memory-off") MiB without, $(middle <"$work/memory-store") MiB with it"

for count in $((keys / 10)) "$keys"; do
    up 1 "$work/store"
    fill "$count" >/dev/null
    wait_for_archive
    "$raftctl" snapshot save "$work/backup.snap" --force -q >/dev/null
    down
    from_file=$(restore_ms "$work/backup.snap")
    from_archive=$(restore_ms "$work/store")
    # Without its later snapshots, the archive must replay every entry.
    snapshots=("$work"/store/*/snapshot-*)
    rm -f "${snapshots[@]:1}"
    replayed=$(restore_ms "$work/store")
    echo "restore of $count keys: $from_file ms from a file, $from_archive ms from the archive, $replayed ms by replay"
done

while ((SECONDS - idle_since < idle_seconds)); do sleep 1; done
idle status --check >/dev/null
requests=$(($(wc -l <"$work/requests") - first_requests)) elapsed=$((SECONDS - idle_since))
# The start includes a verification, of which a day has four.
echo "idle: $requests requests in $elapsed s, and $first_requests at the start:" \
    "about $((requests * 86400 / elapsed + 4 * first_requests)) a day"
