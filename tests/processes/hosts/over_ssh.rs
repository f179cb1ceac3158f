//! The `cluster` commands on hosts. Each test has as few hosts as its subject needs.
//!
//! `shared_beds` runs the checks that are public functions, several on one bed.

mod access;
pub mod archive;
mod creation;
mod former_nodes;
mod looking;
mod members;
mod moves;
mod purge;
mod recovery;
mod services;
mod shared_beds;
mod snapshots;
mod successors;
mod systems;
mod takeover;
mod trust;
mod upgrade;

use super::machines::Machines;

const ONE: &str = "cluster: prod\nnodes:\n- {name: n1, host: h1}\n";

/// `ONE` with the directory of `set_up_by_hand`.
const ONE_WITH_DIRECTORY: &str = "cluster: prod\nnodes:\n- {name: n1, host: h1, data_dir: /var/lib/n1}\n";

const WITH_LEARNER: &str = "cluster: prod\nnodes:\n- {name: n1, host: h1}\n- {name: n2, host: h2, role: learner}\n";

/// The directory of n3 would run a command if a shell read it.
const THREE: &str = "cluster: prod\nraft: {election_timeout: 3s}\nhttp: 0.0.0.0:9100\nnodes:\n\
    - {name: n1, host: h1}\n- {name: n2, host: root@h2}\n- {name: n3, host: h3, data_dir: '/var/lib/a b;false'}\n";

/// The unit of n1.
const UNIT: &str = "/etc/systemd/system/raftctl-prod-n1.service";

const RECORD: &str = "/etc/raftctl/prod.json";

/// A host on which root has created n1 in `/var/lib/n1` with `options`. Its service adds `start_options`.
fn set_up_by_hand(options: &str, start_options: &str) -> Option<Machines> {
    let machines = Machines::with_agents(1, ONE)?;
    machines.install(1, "/usr/local/bin/raftctl");
    let script = format!(
        "raftctl node --bootstrap --prepare --cluster prod --name n1 --data-dir /var/lib/n1 {options} {start_options}
        raftctl generate systemd --data-dir /var/lib/n1 --out /etc/systemd/system
        sed -i '/^ExecStart=/s/$/ {start_options}/' {UNIT}
        systemctl start raftctl-prod-n1
        raftctl status --wait healthy --timeout 180s
        raftctl submit put colour green"
    );
    machines.on(1, &script);
    Some(machines)
}

/// Starts a service of an application, with this line in its `[Unit]` section.
fn start_application(machines: &Machines, host: usize, name: &str, dependency: &str) {
    machines.write_unit(host, name, &format!("[Unit]\n{dependency}\n[Service]\nExecStart=sleep infinity\n"));
    machines.on(host, &format!("systemctl start {name}"));
}

fn is_empty(machines: &Machines, host: usize) -> bool {
    let paths = ["/etc/raftctl", "/var/lib/raftctl", "/usr/local/bin/raftctl"];
    paths.iter().all(|path| machines.file(host, path).symlink_metadata().is_err())
}
