#!/bin/sh
# Stands in for systemd on the hosts of `sshd.rs`: runs the command of a unit's last drop-in file as the unit's user.
# The file UNIT.NAME beside a unit has its property NAME.
# If /etc/only-command exists, any other command fails to start. While /etc/hold-stop exists, a stop waits.
for unit; do :; done
file=/etc/systemd/system/$unit pid_file=/run/$unit.pid
is_active() { [ -e "$pid_file" ] && [ -e "/proc/$(cat "$pid_file")/exe" ]; }
stop() {
    while [ -e /etc/hold-stop ]; do sleep 0.05; done
    if is_active; then kill "$(cat "$pid_file")"; fi
    while is_active; do sleep 0.05; done
}
start() {
    command=$(cat "$file" "$file.d"/*.conf 2>/dev/null | sed -n 's/^ExecStart=//p' | tail -n 1)
    if [ -e /etc/only-command ] && [ "$command" != "$(cat /etc/only-command)" ]; then exit 1; fi
    setsid setpriv --reuid "$(sed -n 's/^User=//p' "$file")" --regid "$(sed -n 's/^Group=//p' "$file")" --clear-groups \
        sh -c "exec $command" </dev/null >>/run/nodes.log 2>&1 &
    echo $! >"$pid_file"
}
case $1 in
show) cat "$file.$4" 2>/dev/null || echo no ;;
is-active) is_active ;;
stop) stop ;;
start) if [ "$2" = --no-block ]; then touch "$file.started"; else is_active || start; fi ;;
restart) stop && start ;;
enable) touch "$file.enabled" && echo multi-user.target >"$file.WantedBy" ;;
is-enabled) [ -e "$file.enabled" ] && echo enabled ;;
disable) rm -f "$file.enabled" "$file.WantedBy" ;;
daemon-reload | reset-failed) ;;
*) exit 2 ;;
esac
