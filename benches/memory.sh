#!/usr/bin/env bash
# Resident memory of the largest node, right after each key was written once.
#
#   benches/memory.sh [CASE]...      a CASE is NODES:KEYS:KEY_BYTES:VALUE_BYTES, such as 1:10000000:20:16
#
# Keys have at least 16 bytes. RAFTCTL=PATH selects the binary. Needs python3.
set -euo pipefail
cases=("$@")
((${#cases[@]})) || cases=(3:1000000:20:16 3:1000000:20:256 3:1000000:64:16)
for one in "${cases[@]}"; do
    if ! [[ $one =~ ^[0-9]+:[0-9]+:([0-9]+):[0-9]+$ ]] || ((BASH_REMATCH[1] < 16)); then
        sed -n '2,6s/^# \{0,1\}//p' "$0"
        exit 2
    fi
done

# shellcheck source=benches/setup.sh
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
echo '| nodes | keys | key | value | memory of a node |'
echo '| --: | --: | --: | --: | --: |'
for one in "${cases[@]}"; do
    IFS=: read -r nodes keys key_bytes value_bytes <<<"$one"
    # `raftctl bench` adds 14 bytes to the prefix.
    prefix=$(printf '%0*d/' $((key_bytes - 15)) 0)
    "$raftctl" cluster up --nodes "$nodes" --name bench --detach -q
    mib=$("$raftctl" bench --cluster bench --no-session --mix put --connections 20 --in-flight 50 --prefix "$prefix" \
        --value-size "$value_bytes" --distribution sequential --keys "$keys" --count "$keys" -o json | python3 -c '
import json, sys
load = json.load(sys.stdin)
if load["acknowledged"] != int(sys.argv[1]):
    sys.exit("only %d puts were acknowledged" % load["acknowledged"])
print(round(max(node["resident_bytes"] for node in load["nodes"]) / 2**20))' "$keys")
    echo "| $nodes | $keys | $key_bytes B | $value_bytes B | $mib MiB |"
    "$raftctl" cluster down bench --purge --yes -q
done
