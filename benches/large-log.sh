#!/usr/bin/env bash
# Makes a log of 10,000,000 entries by writing them to one node, and reads it with the offline commands: time, rate,
# the most memory that each had resident, and time and CPU time as multiples of `log verify`. Medians of three rounds.
#
#   benches/large-log.sh [-n ENTRIES] [-b VALUE_BYTES] [DIRECTORY]     keeps the data in DIRECTORY if there is one
set -euo pipefail
entries=10000000 value_bytes=32
while getopts 'n:b:h' option; do
    case $option in
    n) entries=$OPTARG ;;
    b) value_bytes=$OPTARG ;;
    *) sed -n '2,6s/^# \{0,1\}//p' "$0"; exit 2 ;;
    esac
done
shift $((OPTIND - 1))
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"

"$raftctl" cluster up --nodes 1 --name bench --detach -q --set storage.snapshot_every=1000000000
fill "$entries" --value-size "$value_bytes"
"$raftctl" cluster stop --cluster bench -q
data=$RAFTCTL_HOME/bench/nodes/n1/data
bytes=$(du -sb "$data/log" | cut -f1)
echo "$entries entries, $bytes bytes of segments"

# Appends "SECONDS CPU_SECONDS RESIDENT_KIB" to the results of the label.
measure() { # LABEL ARGUMENT…
    local results=$RAFTCTL_HOME/$1.results
    [[ -e $results ]] || labels+=("$1")
    python3 - "$raftctl" log "${@:2}" >>"$results" <<'END'
import resource, subprocess, sys, time
began = time.monotonic()
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(time.monotonic() - began, used.ru_utime + used.ru_stime, used.ru_maxrss)
END
}
medians() { for column in 1 2 3; do cut -d' ' -f$column "$RAFTCTL_HOME/$1.results" | middle; done | xargs; }

labels=()
for _ in 1 2 3; do
    measure 'log verify' verify "$data"
    measure 'log show' show "$data"
    measure 'log show -o json' show "$data" -o json
    measure 'log show --csv' show "$data" --csv
    measure 'log export' export "$data"
    measure 'log show --key' show "$data" --key no-such-key
    measure 'log stat' stat "$data"
    measure 'log stat --by key' stat "$data" --by key
    measure 'log show --index, last' show "$data" --index "$entries..$entries"
done
for label in "${labels[@]}"; do
    echo "$(medians "$label") $(medians 'log verify')" | awk -v label="$label" -v bytes="$bytes" '{
        printf "%-22s %6.2f s  %6.0f MB/s  %4.0f MiB resident  %4.1f × verify  %4.1f × its CPU time\n",
            label, $1, bytes / 1e6 / $1, $3 / 1024, $1 / $4, $2 / $5}'
done
if [[ -n ${1:-} ]]; then
    cp -a "$RAFTCTL_HOME/bench/nodes/n1" "$1"
    echo "kept in $1"
fi
