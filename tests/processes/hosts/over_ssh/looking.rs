//! Commands that look at a cluster need only its file and SSH access, and change nothing.

use std::fs;

use serde_json::Value;

use super::{RECORD, WITH_LEARNER};
use crate::hosts::machines::{Machines, assert_has};

pub fn a_colleague_with_an_older_file_sees_the_cluster_while_a_host_is_down(machines: &Machines) {
    let before = fs::read(machines.file(1, RECORD)).unwrap();
    machines.write("old.yaml", &format!("{WITH_LEARNER}http: off\n"));
    assert_has(&machines.colleague("cluster status old.yaml").stdout, &["writable: yes"]);
    assert_has(&machines.colleague("cluster logs n1 --cluster prod").stdout, &["n1 |"]);
    assert_eq!(fs::read(machines.file(1, RECORD)).unwrap(), before);
}

pub fn an_identity_that_cannot_be_used_is_renewed_over_ssh(machines: &Machines) {
    machines.write("ann/.contexts/prod/identity/cert.pem", "");
    assert_has(&machines.ok("submit put colour green --cluster prod").stderr, &["the context has a new identity"]);

    assert_eq!(machines.colleague("cluster status prod.yaml").exit, 0);
    machines.ok("cert revoke bob --cluster prod");
    let said = machines.colleague("get colour --cluster prod").stderr;
    assert!(said.contains("raftctl cluster status FILE") && !said.contains("cluster up"), "{said}");
}

/// The file must set `limits.max_value_size`, and `etcd: 0.0.0.0:2379`.
pub fn a_file_is_compared_before_its_cluster_exists_and_after_a_change_by_hand(machines: &Machines) {
    let before = machines.run("cluster diff prod.yaml");
    assert!(before.exit == 5 && before.stdout.contains("would create and start n1"), "{before:?}");
    machines.ok("cluster up prod.yaml");
    assert_has(&fs::read_to_string(machines.path("ann/.contexts/prod/applied.yaml")).unwrap(), &["- /", "/prod.yaml"]);
    machines.ok("cluster diff prod.yaml");
    machines.ok("config set limits.max_value_size=1KiB --cluster prod");
    machines.fails("cluster scale 3 --cluster prod", &["raftctl cluster up ", "/prod.yaml"]);
    let applied = machines.ok("cluster up prod.yaml --set etcd=0.0.0.0:2379 -o json");
    let result: Value = serde_json::from_str(&applied.stdout).unwrap();
    assert_has(&result["warnings"].to_string(), &["not-in-force", "limits.max_value_size: 1KiB in the cluster"]);
    // Applying the file alone would undo a `--set`.
    machines.fails(
        "cluster scale 3 --cluster prod",
        &["raftctl cluster up ", "/prod.yaml --cluster prod --set etcd=0.0.0.0:2379"],
    );
}

pub fn a_node_follows_the_address_of_its_host_only_when_the_user_agrees(machines: &Machines) {
    machines.ok("cluster down prod");
    machines.on(1, "sed -i s/10.0.0.1:/10.9.0.1:/ /var/lib/raftctl/prod/node.yaml");
    machines.fails("cluster up prod.yaml", &["E0214", "to 10.0.0.1, because its host no longer has 10.9.0.1"]);
    machines.ok("cluster up prod.yaml --yes");
}
