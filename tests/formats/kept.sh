#!/usr/bin/env bash
# Keeps the directory of a node whose cluster was kept in place of its successor, and the archives of both clusters.
# Their key is the bytes 0 to 31.
#
#   tests/formats/kept.sh RAFTCTL DIRECTORY ARCHIVE
set -euo pipefail
raftctl=$1
kept=$2
archive=$3
RAFTCTL_HOME=$(mktemp -d)
export RAFTCTL_HOME
trap '"$raftctl" cluster down --all -q 2>/dev/null || true; rm -rf "$RAFTCTL_HOME"' EXIT
node=$RAFTCTL_HOME/demo/nodes/n1
store=$RAFTCTL_HOME/.store
file=$RAFTCTL_HOME/.demo.yaml

mkdir "$store"
printf '%02x' {0..31} >"$RAFTCTL_HOME/.key"
echo "{cluster: demo, nodes: 1, limits: {max_value_size: 1KiB}, storage: {segment_size: 133KiB},
    backup: {to: $store, key_file: .key}}" >"$file"

wait_for_archive() {
    until "$raftctl" status | grep -q 'backup verified: 2'; do sleep 1; done
}

"$raftctl" cluster up -d -q "$file"
"$raftctl" submit put colour green
wait_for_archive
"$raftctl" cluster down
cp -a "$RAFTCTL_HOME/demo" "$RAFTCTL_HOME/.image"
"$raftctl" cluster up -d -q "$file" --fresh --restore "$store" --yes
"$raftctl" submit put colour blue
"$raftctl" cert revoke web || [ $? = 5 ]
wait_for_archive
"$raftctl" cluster down
rm -r "$RAFTCTL_HOME/demo"
mv "$RAFTCTL_HOME/.image" "$RAFTCTL_HOME/demo"
"$raftctl" cluster up -d -q "$file"
"$raftctl" snapshot keep-cluster "$file" --yes
"$raftctl" cluster stop n1

mkdir -p "$kept"
cp -r "$store" "$archive"
cp -r "$node/data" "$kept/"
grep -v -e "$RAFTCTL_HOME" -e backup "$node/node.yaml" >"$kept/node.yaml"
"$raftctl" log export n1 -q >"$kept/export.jsonl"
rm -f "$kept/data/reserve"
find "$kept" "$archive" -type f -exec chmod 644 {} +
