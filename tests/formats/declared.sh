#!/usr/bin/env bash
# Keeps the directory of a node with declared clients, one of which was removed after its snapshot.
#
#   tests/formats/declared.sh RAFTCTL DIRECTORY
set -euo pipefail
raftctl=$1
kept=$2
RAFTCTL_HOME=$(mktemp -d)
export RAFTCTL_HOME
trap '"$raftctl" cluster down --all -q 2>/dev/null || true; rm -rf "$RAFTCTL_HOME"' EXIT
authority=$RAFTCTL_HOME/.company.pem
node=$RAFTCTL_HOME/demo/nodes/n1

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout /dev/null -subj /CN=Example -out "$authority"
"$raftctl" cluster up -d -q --nodes 1 --set limits.max_value_size=1KiB --set storage.segment_size=133KiB \
    --set 'clients.shop={role: client, prefixes: [shop/], certificate_name: shop.example}' \
    --set 'clients.nightly={role: reader, backups: true}' --set "client_ca=$authority" --set etcd_password_login=true
"$raftctl" cert issue --name shop --out "$RAFTCTL_HOME/.shop"
"$raftctl" submit put shop/open yes --identity "$RAFTCTL_HOME/.shop"
"$raftctl" snapshot save "$RAFTCTL_HOME/.backup"
"$raftctl" config set clients.nightly=off --yes
"$raftctl" cluster stop n1

mkdir -p "$kept"
cp -r "$node/data" "$node/node.yaml" "$node/identity/clients.json" "$kept/"
"$raftctl" log export n1 -q >"$kept/export.jsonl"
rm -f "$kept/data/reserve"
find "$kept" -type f -exec chmod 644 {} +
