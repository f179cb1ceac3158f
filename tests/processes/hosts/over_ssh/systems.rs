//! Hosts that differ from a plain Debian, and the traces that commands leave on a host.

use std::fs;

use super::super::machines::{Machines, assert_has, install};
use crate::common::wait_until;

pub fn a_node_runs_from_libexec_where_only_root_may_write_and_a_purge_removes_it(machines: &Machines) {
    machines.ok("cluster up prod.yaml");
    let binary = machines.on(1, "readlink /proc/$(systemctl show --value -p MainPID raftctl-prod-n1)/exe");
    assert!(binary.starts_with("/usr/local/libexec/raftctl/"), "{binary}");
    // Version 0.2 looks for it there.
    machines.on(1, &format!("test -x {}", binary.replace("libexec", "lib")));
    machines.on(1, "chmod g+w /usr/local/libexec/raftctl");
    machines.fails("cluster down prod", &["a user other than root can change"]);
    machines.on(1, "chmod g-w /usr/local/libexec/raftctl");
    machines.ok("cluster down prod --purge --yes");
    assert_eq!(machines.on(1, "find /usr/local -name raftctl"), "");
}

pub fn a_host_that_cannot_store_or_run_the_binary_gets_advice_about_that(machines: &Machines) {
    machines.on(1, "mount -o remount,bind,ro /usr/local");
    machines.fails("cluster up prod.yaml", &["E0241", "Read-only file system", "mount a writable directory"]);
    machines.on(1, "mkdir -p /opt/local/bin; mount --bind /opt/local /usr/local");

    let replace = |program: &str, script: &str| {
        machines.write("script", &format!("#!/bin/sh\n{script}\n"));
        install(&machines.path("script"), &machines.file(1, &format!("/opt/local/bin/{program}")));
    };
    // This is the last program before the uploaded agent starts.
    replace("chmod", "echo 'libc.so.6: version GLIBC_2.39 not found' >&2; exit 1");
    let build =
        format!("packaging/build-for.sh --install-tools {}-unknown-linux-gnu --release", std::env::consts::ARCH);
    machines.fails("cluster up prod.yaml", &["E0241", "GLIBC_2.39", &build]);
    replace("uname", "echo Linux ppc64le");
    machines.fails("cluster up prod.yaml", &["E0241", "--install-tools powerpc64le-unknown-linux-gnu"]);
    machines.on(1, "umount --lazy /usr/local; mount -o remount,bind,rw /usr/local");
}

pub fn a_command_connects_once_unless_the_server_allows_only_one_session(machines: &Machines) {
    let log = machines.file(1, "/srv/connections");
    fs::write(machines.file(1, "/etc/ssh/sshrc"), "echo $SSH_CONNECTION >>/srv/connections\n").unwrap();
    let connections = |line: &str| {
        fs::write(&log, "").unwrap();
        machines.ok(line);
        fs::read_to_string(&log).unwrap().lines().collect::<std::collections::BTreeSet<_>>().len()
    };
    for line in ["cluster up prod.yaml", "cluster diff prod.yaml", "inspect n1 --cluster prod", "status --cluster prod"]
    {
        assert_eq!(connections(line), 1, "{line}");
    }
    machines.on(1, "echo MaxSessions 1 >>/etc/ssh/sshd_config; systemctl restart ssh");
    wait_until("sshd listens again", || machines.ssh(1, "true").exit == 0);
    assert_eq!(connections("cluster diff prod.yaml"), 2);
    machines.on(1, "sed -i /MaxSessions/d /etc/ssh/sshd_config; systemctl restart ssh");
    wait_until("sshd listens again", || machines.ssh(1, "true").exit == 0);
}

pub fn an_upgrade_uploads_its_agent_only_if_the_installed_one_differs(machines: &Machines) {
    // The other tests use the bed's faster stand-in.
    machines.on(1, "rm /usr/local/sbin/sha256sum");
    let uploads = || {
        let changed = || machines.on(1, "stat -c %y /usr/local/lib/raftctl");
        let before = changed();
        machines.ok("cluster upgrade prod.yaml --dry-run");
        changed() != before
    };
    assert!(!uploads());
    machines.on(1, "cd /usr/local/lib/raftctl; mv agent-1 kept; cp kept agent-1; echo >>agent-1");
    assert!(uploads());
    machines.on(1, "cd /usr/local/lib/raftctl; mv kept agent-1");
    wait_until("the upload is deleted", || !machines.on(1, "ls -A /usr/local/lib/raftctl").contains(".new."));
}

pub fn looking_signing_and_relaying_leave_a_host_as_it_was_even_with_an_old_agent(machines: &Machines) {
    let files = || {
        let places = "/etc /usr/local /var/tmp /tmp /var/lib/raftctl/.home /var/lib/raftctl/prod/identity";
        let list = format!("find {places} -name '.new.*' -print -o -type d -print -o -printf '%p %C@\\n' | sort");
        // The node itself notes which clients have connected.
        machines.on(1, &format!("{list} | grep -v clients.json; systemctl show -p MainPID raftctl-prod-n1"))
    };
    let look = || {
        let before = files();
        let ran = machines.colleague("cluster diff prod.yaml");
        assert_eq!(ran.exit, 0, "{ran:?}");
        wait_until("an uploaded agent is deleted", || !files().contains("/.new."));
        assert_eq!(files(), before);
    };
    look();
    machines.write("old", "#!/bin/sh\necho 'raftctl 0.2.0 (build 1)'\n");
    machines.on(1, "rm /usr/local/lib/raftctl/agent-1");
    install(&machines.path("old"), &machines.file(1, "/usr/local/lib/raftctl/agent-1"));
    look();
}

/// The node must advertise the name of its host.
pub fn a_host_whose_name_means_loopback_reaches_its_node_and_names_its_unit(machines: &Machines) {
    machines.on(1, "sed -i 's/.* h1$/127.0.1.1 h1/' /etc/hosts");
    machines.ok("cluster up prod.yaml");
    machines.on(1, "cd /; sudo -u raftctl raftctl status --wait healthy --timeout 60s");
    let refusal = machines.ssh(1, "cd /; sudo -u raftctl raftctl cluster stop n1").stderr;
    assert_has(&refusal, &["E0222", "raftctl-prod-n1.service"]);
}
