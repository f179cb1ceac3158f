# shellcheck shell=bash
# Functions for the lines of jobs. A job's output is in the file `out`.

same() { [[ $1 == "$2" ]] || { echo "expected $2, found $1" >&2 && return 1; }; }
# printed COUNT PATTERN: the output has so many matches.
printed() { same "$(grep -aoE -e "$2" out | wc -l)" "$1"; }
# says PATTERN: the output has a match.
says() { grep -aqE -e "$1" out || { echo "expected $1, found $(head -c 300 out)" >&2 && return 1; }; }
# listed COUNT: the output names so many different seeded keys.
listed() { same "$(grep -aoE 'k/[0-9a-f]{2}/[0-9a-f]{12,}' out | sort -u | wc -l)" "$1"; }
# stored COUNT [PREFIX]: raftctl or etcd has so many keys.
stored() { same "$(etcdctl get --prefix "${2-k/}" --limit 1 -w fields | sed -n 's/^"Count" : //p')" "$1"; }
# holds COUNT [OPTION...]: a cluster of raftctl has so many seeded keys.
holds() { same "$(raftctl scan k/ --count "${@:2}")" "$1"; }
# saved COUNT BACKUP [OPTION...]: a backup has so many seeded keys.
saved() { raftctl snapshot show --items -o json "${@:2}" >out && listed "$1"; }

# each LINE: runs it once for each item of the job, whose number is $i.
each() { for ((i = 1; i <= ITEMS; i++)); do eval "$1"; done; }

# follow COUNT PATTERN COMMAND...: runs a command that does not end by itself, until it has printed so many matching
# lines. The command gets this function's input, but not its end.
follow() {
    local pid feed
    rm -f input.fifo output.fifo && mkfifo input.fifo output.fifo
    "${@:3}" <input.fifo >output.fifo &
    pid=$!
    exec {feed}>input.fifo
    cat <&0 >&"$feed" &
    grep -aE -m "$1" -e "$2" <output.fifo
    exec {feed}>&-
    kill "$pid" 2>/dev/null || true
    wait "$pid" || true
}

# eventually COMMAND...: repeats it until it succeeds.
eventually() { until "$@" &>/dev/null; do sleep 0.02; done; }
# laptop COMMAND...: runs it on the machine from which the hosts are managed.
laptop() { "$ROOT/tests/beds/hosts" run "$HOME/hosts" -- env -u BASH_ENV "$@"; }

# etcd_start NUMBER... and etcd_stop SIGNAL NUMBER...: for members of etcd.
etcd_start() {
    for number; do
        sh "etcd$number.sh" &>>"etcd$number.log" &
        echo $! >"etcd$number.pid"
        disown
    done
}
etcd_stop() {
    for number in "${@:2}"; do kill "-$1" "$(<"etcd$number.pid")"; done
    for number in "${@:2}"; do eventually test ! -e "/proc/$(<"etcd$number.pid")"; done
}
# Prints the number of the leading member of etcd.
etcd_leader() { etcdctl endpoint status | grep -n 'B, true,' | cut -d: -f1; }
# Waits for a write. A request during an election can be lost, so each attempt is short.
etcd_write() { eventually env ETCDCTL_COMMAND_TIMEOUT=200ms etcdctl put ready yes; }
