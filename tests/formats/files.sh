#!/usr/bin/env bash
# Keeps one of each file that raftctl writes for later use, beside the data of nodes. `make.sh` runs it for a release.
#
#   tests/formats/files.sh RAFTCTL FOLDER
#
# `given/` has files that users write, with every key that exists: add new ones.
set -euo pipefail
raftctl=$(realpath "$1")
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mkdir -p "$2/home"
cd "$2"
# Paths of this machine are replaced at the end. Both paths have the same length, because archives need that.
made_in=/tmp/raftctl-formats shown=/srv/raftctl/formats
export RAFTCTL_HOME=$made_in
mkdir "$RAFTCTL_HOME"
trap '"$raftctl" cluster down --all -q 2>/dev/null || true; rm -rf "$RAFTCTL_HOME"' EXIT

cp -r "$here"/given/* .
"$raftctl" config init starter.yaml -q
"$raftctl" view figure_8 --save simulated.story -q
"$raftctl" sim swarm --seed 14 --count 1 --break R47-own --save failure.script --resume swarm.json -q >/dev/null || true

# The program runs where the cluster is started.
cp "$here/../../examples/programs/bank.py" "$made_in/"
(cd "$made_in" && exec "$raftctl" cluster up -d -q -) <<'YAML'
cluster: formats
nodes: 3
program: sed -u '/"die"/Q' | python3 bank.py
etcd: 127.0.0.1:0
storage: {segment_size: 133KiB}
limits: {max_value_size: 1KiB}
YAML
"$raftctl" submit -f commands.txt -q >/dev/null
"$raftctl" submit txn -f transaction.yaml -q >/dev/null
"$here/calls-and-users.sh" "$raftctl" >/dev/null
# Configurations with invitations and with revoked certificates.
"$raftctl" token create --name n4 --ttl 1h -q >/dev/null
"$raftctl" cert issue --role client --name gone --out "$made_in/gone" -q >/dev/null
"$raftctl" cert revoke gone -q >/dev/null
"$raftctl" config export >exported.yaml
"$raftctl" snapshot save backup.snap -q >/dev/null
"$raftctl" events --story recorded.story -q >/dev/null
"$raftctl" check linearizable --clients 3 --keys 2 --count 40 --record history.jsonl -q >/dev/null
"$raftctl" bundle bundle.tar n1 --with-log -q >/dev/null
"$raftctl" bundle redacted.tar n1 --with-log --redact-values -q >/dev/null

# The state directory without the data of nodes: clusters, faults of clients, contexts, and the progress of lessons.
"$raftctl" cert issue --role reader --name reader --out "$made_in/reader" -q >/dev/null
"$raftctl" cluster isolate --client reader -q >/dev/null
"$raftctl" cluster fault --client reader --lose-reply -q >/dev/null
"$raftctl" context add remote --endpoint n1.example:7101,n2.example:7101 --identity "$made_in/reader" -q
"$raftctl" context use remote -q
"$raftctl" hunt 1 --hint -q >/dev/null
"$raftctl" hunt 1 R1 -q >/dev/null
printf '1\n1\n' | "$raftctl" learn 1 -q >/dev/null
export RAFTCTL_CLUSTER=formats
"$raftctl" cluster stop n2 n3 -q
"$raftctl" recover scan n2 --out scan.json -q
"$raftctl" recover plan scan.json --lost n1,n3 --out plan.json -q >/dev/null
rm -rf "$made_in"/reader "$made_in"/gone
(cd "$made_in" && find . -type f -not -path '*/data/*' -not -path '*/program/*' -not -name '*.pem' -not -name '*.key' \
    -not -name '*.lock' -not -name node.log -exec cp --parents {} "$OLDPWD/home" \;)
grep -rl "$made_in" . | LC_ALL=C xargs -r sed -i "s|$made_in|$shown|g"
find . -type f -exec chmod 644 {} +
