#!/usr/bin/env bash
# The rate and the peak memory of `submit -f` for each format, beside the same puts through `pipe`. Each run has three
# new nodes on this machine. Values have 16 bytes.
#
#   benches/import.sh [ROWS [FORMAT...]]      1000000 rows, and pipe csv jsonl json env unless said
set -euo pipefail
rows=${1:-1000000}
[[ $rows =~ ^[0-9]+$ ]] || { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; exit 2; }
formats=("${@:2}")
((${#formats[@]})) || formats=(pipe csv jsonl json env)
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"

each_row() { seq "$rows" | awk -v form="$1" '{ printf form "\n", $1, $1 }'; }
content() {
    case $1 in
    pipe) each_row '{"op":"put","key":"user/%d","value":"%016d"}' ;;
    csv) echo key,value && each_row 'user/%d,%016d' ;;
    jsonl) each_row '{"key":"user/%d","value":"%016d"}' ;;
    json) echo '{' && each_row '"user/%d": "%016d",' | sed '$s/,$/}/' ;;
    env) each_row 'user/%d=%016d' ;;
    esac
}
# Prints the rows a second and the peak memory of a command.
measure() {
    python3 -c '
import resource, subprocess, sys, time
began = time.monotonic()
subprocess.run(sys.argv[3:], stdout=subprocess.DEVNULL, check=True)
rate = int(sys.argv[2]) / (time.monotonic() - began)
print(f"{sys.argv[1]:6}{rate:8,.0f} rows/s{resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / 1024:6.0f} MiB")
' "$1" "$rows" "${@:2}"
}

file=$RAFTCTL_HOME/rows
for format in "${formats[@]}"; do
    content "$format" >"$file"
    "$raftctl" cluster up --nodes 3 --name bench --detach -q
    if [[ $format == pipe ]]; then
        measure pipe "$raftctl" pipe <"$file"
    else
        measure "$format" "$raftctl" submit -f "$file" -q
    fi
    [[ $("$raftctl" scan --count) == "$rows" ]] || { echo "keys are missing" >&2; exit 1; }
    "$raftctl" cluster down bench --purge --yes -q
done
