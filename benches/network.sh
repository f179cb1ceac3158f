#!/usr/bin/env bash
# A cluster whose nodes are far apart: puts of small and of large values, and a follower that catches up by a
# snapshot, while every packet takes its time and some are lost.
#
#   benches/network.sh [-d MILLISECONDS] [-l PERCENT] [-s SECONDS]
#
# -d is the time one way, 25 by default, and -l the share of packets that is lost, 0 by default. Packets have up to 1,500
# bytes. Needs root, iproute2, python3 and a C compiler.
set -euo pipefail
[[ ${IN_OWN_NETWORK:-} ]] || IN_OWN_NETWORK=1 exec unshare --net "$0" "$@"
delay=25 loss=0 seconds=10
while getopts 'd:l:s:h' option; do
    case $option in
    d) delay=$OPTARG ;;
    l) loss=$OPTARG ;;
    s) seconds=$OPTARG ;;
    *) sed -n '2,8s/^# \{0,1\}//p' "$0"; exit 2 ;;
    esac
done

. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
cc -O2 -o "$RAFTCTL_HOME/link" "$root/benches/link.c"
ip link set lo up
ip tuntap add far mode tun
ip address add 10.9.0.1/24 dev far
ip link set far mtu 1500 txqueuelen 20000 up
nice -n -10 "$RAFTCTL_HOME/link" far "$delay" "$loss" &
link=$!
trap '"$raftctl" cluster down --all -q || true; kill "$link"; rm -rf "$RAFTCTL_HOME"' EXIT

{
    echo 'cluster: bench'
    echo 'storage: {retain_entries: 1}'
    echo 'limits: {history_bytes: 1MiB}'
    echo 'nodes:'
    for n in 1 2 3; do echo "  - {name: n$n, listen: '10.9.0.1:710$n', advertise: '10.9.0.2:710$n'}"; done
} >"$RAFTCTL_HOME/bench.yaml"
"$raftctl" cluster up "$RAFTCTL_HOME/bench.yaml" --detach -q
measured() { # WHAT BYTES CONNECTIONS IN_FLIGHT
    local line
    line=$(load --value-size "$2" --connections "$3" --in-flight "$4" --keys 4 --warm-up 1s --duration "${seconds}s") ||
        true
    awk -v what="$1" -v bytes="$2" -v rate="$(field ops_per_s <<<"$line")" -v middle="$(field p50_us <<<"$line")" \
        -v worst="$(field p99_us <<<"$line")" -v failed="$(field errors <<<"$line")" 'BEGIN {
        printf "%-22s %8d /s %8.2f MiB/s   p50 %7.1f ms   p99 %7.1f ms   failed %d\n",
            what, rate, rate * bytes / 1048576, middle / 1e3, worst / 1e3, failed }'
}
echo "$delay ms one way, $loss % lost"
measured 'puts, alone' 256 1 1
measured 'puts, 16 × 16' 256 16 16
measured 'puts of 256 KiB, 4 × 4' 262144 4 4

# The log that a follower misses is compacted, so that it needs a snapshot. The link is fast while that is prepared.
kill -USR1 "$link"
"$raftctl" status --wait healthy --timeout 60s -q >/dev/null
leader=$("$raftctl" leader)
for follower in n1 n2 n3; do [[ $follower = "$leader" ]] || break; done
"$raftctl" cluster kill "$follower" -q
# Random values, because snapshots are compressed.
head -c 48M /dev/urandom | base64 -w 262144 | awk '{printf "{\"op\":\"put\",\"key\":\"%d\",\"value\":\"%s\"}\n", NR, $0}' |
    "$raftctl" pipe --in-flight 4 --timeout 60s >/dev/null
"$raftctl" snapshot save "$RAFTCTL_HOME/backup" --node "$leader" --timeout 60s -q >/dev/null
kill -USR1 "$link"
python3 - "$RAFTCTL_HOME/bench/nodes/$follower/data" "$RAFTCTL_HOME/backup" <<'PYTHON' &
import contextlib, pathlib, sys, time

data, backup = map(pathlib.Path, sys.argv[1:])
whole, received, began = backup.stat().st_size, 0, time.monotonic()
older = set(data.glob("snap*/*"))
while received < whole * 0.99 and time.monotonic() < began + 8:
    time.sleep(0.02)
    with contextlib.suppress(FileNotFoundError):
        size = max((file.stat().st_size for file in set(data.glob("snap*/*")) - older), default=0)
        began, received = time.monotonic() if size and not received else began, max(size, received)
rate = received / 2**20 / (time.monotonic() - began)
print(f"{'snapshot transfer':34} {rate:8.2f} MiB/s   {received >> 20} of {whole >> 20} MiB")
PYTHON
watcher=$!
"$raftctl" cluster start "$follower" --wait writable -q
wait "$watcher"
kill -USR1 "$link"
