//! Local clusters of the previous release are upgraded and rolled back, and its nodes and clients work with today's.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::applications::listings::{assert_unchanged_by, change};
use crate::applications::order::assert_ordered;
use crate::common::{Home, Reader, Writer, pipe, released_binary, wait_for, wait_until};

const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// A cluster that the previous release has created with these options, and a shell in which `old` is that release.
fn old_cluster(options: &str) -> Option<(Home, Reader)> {
    let binary = released_binary()?;
    let home = Home::new();
    let mut shell = home.reader();
    shell.ok(&format!(r#"old() {{ '{}' "$@"; }}; export RAFTCTL_TIMEOUT=120s"#, binary.display()));
    shell.ok(&format!("old cluster up -d --set raft.election_timeout=2s {options} && old put colour green"));
    assert_upgraded(&home, &[]);
    Some((home, shell))
}

/// Waits until the cluster is healthy, and checks which nodes run today's version.
#[track_caller]
fn assert_upgraded(home: &Home, expected: &[&str]) {
    let status = home.json(&["status", "--wait", "healthy"]);
    let members = status["members"].as_array().unwrap().iter();
    let upgraded = members.filter(|member| member["version"] == env!("CARGO_PKG_VERSION"));
    assert_eq!(upgraded.map(|member| member["name"].clone()).collect::<Vec<Value>>(), expected, "{status}");
}

fn make_leader(shell: &mut Reader, node: &str) {
    wait_until(&format!("{node} leads"), || shell.run(&format!("raftctl leader transfer --to {node}")).1 == 0);
}

/// The client of each version writes, and that of the other version reads from every node.
fn exchange_writes(shell: &mut Reader, key: &str) {
    for (writer, reader) in [("old", "raftctl"), ("raftctl", "old")] {
        shell.ok(&format!("{writer} put {key} {writer} && {writer} lock job -- true"));
        for node in NODES {
            assert_eq!(shell.ok(&format!("{reader} get {key} --node {node} -q")), writer);
        }
    }
}

#[test]
#[ignore = "thorough"]
fn a_mixed_cluster_serves_both_versions_and_is_rolled_back_and_upgraded() {
    let Some((home, mut shell)) = old_cluster("") else { return };
    shell.ok("raftctl cluster restart n2 && raftctl cluster restart n3");
    assert_upgraded(&home, &["n2", "n3"]);
    let (mut pipe, mut counters) = (pipe(&home, &[]), BTreeMap::new());
    for (seed, leader) in [(1, "n2"), (2, "n1")] {
        assert_ordered(&mut pipe, seed, &mut counters, || make_leader(&mut shell, leader));
        exchange_writes(&mut shell, leader);
    }
    assert_unchanged_by(&home, &[], || change(&home, 10));
    shell.ok("raftctl delete --prefix k/ --yes && raftctl delete --prefix other/ --yes");

    let writer = Writer::start(&home);
    shell.ok("old cluster restart --rolling");
    assert_upgraded(&home, &[]);
    shell.ok("raftctl cluster restart --rolling");
    assert_upgraded(&home, &NODES);
    writer.end(&home);

    let newest = home.json(&["version"])["entry_version"].clone();
    wait_until("the log has today's format", || home.json(&["status"])["config"]["entry_version"] == newest);
    exchange_writes(&mut shell, "upgraded");
    assert_eq!(shell.ok("old get colour -q && old get n2 -q"), "green\nraftctl");
}

#[test]
#[ignore = "thorough"]
fn each_version_elects_the_other_and_installs_its_snapshots() {
    let Some((home, mut shell)) = old_cluster("--set storage.snapshot_every=20 --set storage.retain_entries=5") else {
        return;
    };
    shell.ok("raftctl cluster restart n2");
    for (leader, place, follower_binary) in [("n2", 1, "old"), ("n1", 0, "raftctl")] {
        // Without n3, every majority has both versions.
        shell.ok("raftctl status --wait healthy && raftctl cluster stop n3");
        make_leader(&mut shell, leader);
        let index = |field: &str| home.json(&["status"])["members"][place][field].as_u64();
        let last = wait_for("the leader answers", || index("durable"));
        shell.ok(&format!("raftctl put leader {leader}"));
        wait_until("the leader has dropped entries that n3 lacks", || {
            shell.ok("for n in {1..20}; do echo incr count; done | raftctl submit -");
            index("first") > Some(last + 1)
        });
        shell.ok(&format!("{follower_binary} cluster start n3"));
        assert_upgraded(&home, if follower_binary == "old" { &["n2"] } else { &["n2", "n3"] });
        assert_eq!(shell.ok("raftctl get leader --node n3 -q"), leader);
    }
}
