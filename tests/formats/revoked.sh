#!/usr/bin/env bash
# Keeps the directory of a node with 257 revoked names in its snapshot, and two more in its log.
#
#   tests/formats/revoked.sh RAFTCTL DIRECTORY
set -euo pipefail
raftctl=$1
kept=$2
RAFTCTL_HOME=$(mktemp -d)
export RAFTCTL_HOME
trap '"$raftctl" cluster down --all -q 2>/dev/null || true; rm -rf "$RAFTCTL_HOME"' EXIT
node=$RAFTCTL_HOME/demo/nodes/n1

"$raftctl" cluster up -d -q --nodes 1
# shellcheck disable=SC2016 # The inner shell expands them.
seq -f 'c%g' 257 | xargs -P 8 -n 1 sh -c '"$0" cert revoke -q --timeout 60s "$1" 2>/dev/null || [ $? = 5 ]' "$raftctl"
# A restore leaves out the 257 configurations in the log.
"$raftctl" snapshot save "$RAFTCTL_HOME/.backup"
"$raftctl" cluster up -d -q --nodes 1 --fresh --yes --restore "$RAFTCTL_HOME/.backup" \
    --set limits.max_value_size=1KiB --set storage.segment_size=133KiB \
    --set 'clients.shop={role: client, certificate_name: shop.example}'
"$raftctl" cert revoke shop
"$raftctl" cluster stop n1

mkdir -p "$kept"
cp -r "$node/data" "$node/node.yaml" "$kept/"
"$raftctl" log export n1 -q >"$kept/export.jsonl"
rm -f "$kept/data/reserve"
find "$kept" -type f -exec chmod 644 {} +
