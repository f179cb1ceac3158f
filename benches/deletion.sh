#!/usr/bin/env bash
# Who waits while three nodes delete very many keys with one request: the client that deletes, one that writes, and one
# that reads stale values. A client at each node watches the prefix WATCHED. Also counts the elections meanwhile.
#
#   benches/deletion.sh [KEYS [WATCHED]]      2000000 and other/ unless said; the deleted keys begin with bench/
#
# Ten million keys take 15 GB of memory.
set -euo pipefail
keys=${1:-2000000}
[[ $keys =~ ^[0-9]+$ ]] || { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; exit 2; }
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
beside() { # NAME OPTION...
    "$raftctl" bench --cluster bench --prefix "$1/" --connections 1 --in-flight 1 --keys 10 --warm-up 0ms --timeout 60s \
        --duration "$((6 + keys / 1000000))s" -o json "${@:2}" >"$RAFTCTL_HOME/$1"
}

"$raftctl" cluster up --nodes 3 --name bench --detach -q
fill "$keys" >/dev/null
before=$(term)
for node in n1 n2 n3; do
    "$raftctl" watch --prefix "${2:-other/}" --node "$node" --timeout "$((6 + keys / 200000))s" -q >/dev/null &
done
beside writer --mix put &
beside reader --mix get --consistency stale --rate 200 &
sleep 2
began=$(date +%s%N)
"$raftctl" submit delete --prefix bench/ --timeout 60s -q >/dev/null
took_ms=$((($(date +%s%N) - began) / 1000000))
wait
echo "$keys keys deleted in $took_ms ms; longest put $(longest_ms writer) ms, longest stale read $(longest_ms reader) ms, $(($(term) - before)) elections"
