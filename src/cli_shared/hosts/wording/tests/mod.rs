//! The decisions of the planner and their words, on described hosts. No plan is carried out.

mod described;

use raftctl_cluster::host_record::AppliedFiles;
use raftctl_cluster::plan::steps::Description;
use raftctl_cluster::plan::{BackupFacts, FileGoal, Goal};
use raftctl_inspect::outline::Outline;
use raftctl_raft::{ClusterId, LogId};

use self::described::{CLUSTER_ID, Described, binary, empty_host, file};

const ONE: &str = "{name: n1, host: h1}";
const ONLY_N2: &str = "{name: n2, host: h2}";
const WITH_LEARNER: &str = "{name: n1, host: h1}, {name: n2, host: h2, role: learner}";
const LEARNER_ON_H3: &str = "{name: n1, host: h1}, {name: n2, host: h3, role: learner}";
const THREE: &str = "{name: n1, host: h1}, {name: n2, host: h2}, {name: n3, host: h3}";

const DOWN: Goal = Goal::Stopped(Vec::new());

fn description(nodes: &str) -> Description {
    Description { spec: file(nodes), file: None, is_fresh: false }
}

fn up(nodes: &str) -> Goal {
    Goal::File(Box::new(FileGoal { description: description(nodes), purge: false, adopts: false, backup: None }))
}

fn fresh(nodes: &str, backup: Option<BackupFacts>) -> Goal {
    let description = Description { is_fresh: true, ..description(nodes) };
    Goal::File(Box::new(FileGoal { description, purge: false, adopts: false, backup }))
}

fn recover(nodes: &str) -> Goal {
    Goal::Recovered(Box::new(description(nodes)))
}

/// An error that no part names fails the test, too.
#[track_caller]
fn assert_has(said: &str, parts: &[&str]) {
    for part in parts {
        assert!(said.contains(part), "no {part:?} in:\n{said}");
    }
    assert_eq!(said.contains("error["), parts.concat().contains("error["), "{said}");
}

#[test]
fn a_cluster_with_a_leader_or_an_intact_majority_is_not_recovered() {
    let mut cluster = Described::cluster(THREE);
    assert_has(&cluster.says(&recover(THREE), None), &["error[E0247]: prod has a leader"]);
    for host in ["h1", "h2", "h3"] {
        cluster.node(host).process = None;
    }
    assert_has(&cluster.says(&recover(THREE), None), &["error[E0247]", "these voters are intact: n1 n2 n3"]);
}

#[test]
fn an_outdated_file_does_not_recover_a_cluster_twice() {
    let mut cluster = Described::cluster(WITH_LEARNER);
    cluster.hosts.remove("h1");
    cluster.node("h2").process = None;
    cluster.node("h2").is_removed = true;
    cluster.successor = Some("it continues on n3 (h3)".to_owned());
    let said = cluster.says(&recover(ONLY_N2), None);
    assert_has(&said, &["error[E0247]: an earlier recovery has already replaced", "n3 (h3)"]);

    let backup = BackupFacts {
        cluster_id: CLUSTER_ID,
        outline: Outline::ending_at(LogId::new(9, 1)),
        voter_sets: Vec::new(),
        witness: None,
        digest: String::new(),
        settings: cluster.leader.settings.clone(),
        predecessors: Vec::new(),
    };
    assert_has(&cluster.says(&fresh(ONLY_N2, Some(backup)), None), &["question: create a second cluster", "n3 (h3)"]);

    cluster.successor = None;
    let said = cluster.says(&recover(ONLY_N2), None);
    assert_has(&said, &["question: use the data of n2 (h2), although its node was stopped for good"]);
}

#[test]
fn a_node_on_an_unreachable_host_is_replaced_on_another() {
    let mut cluster = Described::cluster(WITH_LEARNER);
    cluster.hosts.remove("h2");
    cluster.hosts.insert("h3".to_owned(), empty_host("h3"));
    assert_has(&cluster.says(&up(LEARNER_ON_H3), None), &["create a new n2 on h3", "warning: n2 (h2) was not changed"]);
}

#[test]
fn an_old_context_finds_the_host_that_has_replaced_another() {
    let mut before = Described::cluster(WITH_LEARNER);
    before.node("h2").process = None;
    let mut cluster = Described::cluster(LEARNER_ON_H3);
    // This makes their records newer than that of h2.
    cluster.record_file(LEARNER_ON_H3);
    cluster.hosts.insert("h2".to_owned(), before.hosts["h2"].clone());
    cluster.context = before.context;
    let said = cluster.says(&Goal::Stopped(vec!["n2".to_owned()]), None);
    assert_eq!(said, "warning: h2 has the data of a former n2, and is left as it is\nstep: stop n2 (h3)");
}

#[test]
fn a_cluster_that_a_colleague_has_moved_is_not_reported_as_stopped() {
    let mut cluster = Described::cluster(ONLY_N2);
    cluster.hosts.insert("h1".to_owned(), empty_host("h1"));
    cluster.context = file(ONE);
    assert_has(&cluster.says(&DOWN, None), &["error[E0242]: prod has no member on h1", "cluster status"]);
    assert_has(&cluster.says(&Goal::Purged, None), &["if the cluster has moved", "question: delete the context"]);
}

#[test]
fn a_host_whose_former_login_is_gone_has_the_same_member() {
    let mut cluster = Described::cluster(ONE);
    cluster.record_file("{name: n1, host: gone@h1}");
    assert_eq!(cluster.says(&up(ONE), None), "");
    assert_eq!(cluster.says(&DOWN, None), "step: stop n1 (h1)");
}

#[test]
fn a_member_that_was_replaced_by_hand_is_not_taken_for_its_predecessor() {
    let mut cluster = Described::cluster(WITH_LEARNER);
    cluster.node("h2").process = None;
    cluster.leader = Described::cluster(LEARNER_ON_H3).leader;
    let names = vec!["n2".to_owned()];
    for goal in [Goal::Stopped(names.clone()), Goal::Restarted { names, is_rolling: false }] {
        let refusal = "error[E0242]: n2 (h2) is no longer a member; the member n2 is at 192.0.2.3:7101";
        assert_has(&cluster.says(&goal, None), &[refusal]);
    }
    for goal in [fresh(WITH_LEARNER, None), DOWN] {
        let warning = "warning: the member n2 at 192.0.2.3:7101 was found on none of the hosts";
        assert_has(&cluster.says(&goal, None), &[warning]);
    }
    cluster.node("h1").process = None;
    assert_has(&cluster.says(&Goal::Purged, None), &["warning: members on other hosts are unknown"]);
}

#[test]
fn the_address_of_a_node_changes_only_when_the_file_is_edited() {
    let mut cluster = Described::cluster("{name: n1, host: h1, listen: '192.0.2.1:7300'}");
    let kept = "192.0.2.1:7300 in the cluster, port 7101 in the file; left unchanged";
    let mut by_hand = cluster.clone();
    by_hand.record("h1").files = AppliedFiles::default();
    by_hand.hosts.get_mut("h1").unwrap().is_saved = false;
    assert_has(&by_hand.says(&up(ONE), None), &["step: adopt n1 (h1)", kept]);

    cluster.record_file(ONE);
    assert_has(&cluster.says(&up(ONE), None), &[kept]);
    assert_has(&cluster.says(&fresh(ONE, None), None), &["listen at 192.0.2.1:7101, not at 192.0.2.1:7300"]);
    let edited = up("{name: n1, host: h1, listen: '192.0.2.1:7200'}");
    assert_has(&cluster.says(&edited, None), &[":7300 → 192.0.2.1:7200"]);
}

#[test]
fn fresh_refuses_a_directory_that_the_file_lacks_and_the_node_of_another_cluster() {
    let mut cluster = Described::cluster(ONE);
    cluster.node("h1").process = None;
    cluster.record("h1").data_dir = "/var/lib/n1".into();
    assert_has(&cluster.says(&fresh(ONE, None), None), &["error[E0242]", "add `data_dir: /var/lib/n1`"]);
    cluster.node("h1").file.cluster_id = ClusterId(8);
    assert_has(&cluster.says(&fresh(ONE, None), None), &["error[E0242]", "another cluster than the context"]);
}

#[test]
fn an_upgrade_refuses_a_file_with_another_name_for_a_node() {
    let said = Described::cluster(ONE).says(&Goal::Upgraded, Some("{name: a, host: h1}"));
    assert_has(&said, &["error[E0242]", "the file calls it a"]);
}

#[test]
fn an_upgrade_has_not_reached_a_node_whose_binary_is_unlike_the_former_ones_of_the_others() {
    let mut cluster = Described::cluster(WITH_LEARNER);
    cluster.record("h1").release.former = Some(binary("0.4.0"));
    cluster.record("h2").release.binary.version = "0.1.0".to_owned();
    let said = cluster.says(&Goal::Finished, Some(WITH_LEARNER));
    assert_has(&said, &["error[E0244]", "n2 (h2) does not run the new binary"]);
}

#[test]
fn a_rollback_names_an_unreachable_member_that_the_file_lacks() {
    let mut cluster = Described::cluster(WITH_LEARNER);
    cluster.hosts.remove("h2");
    let said = cluster.says(&Goal::RolledBack { is_automatic: false }, Some(ONE));
    assert_has(&said, &["error[E0246]: the rollback leaves out n2"]);
}

#[test]
fn the_start_of_a_node_that_lacked_memory_says_how_much_it_needs() {
    let mut cluster = Described::cluster(THREE);
    cluster.node("h2").process = None;
    let need = raftctl_storage::layout::MemoryNeed::new(96 << 20, 200 << 20);
    cluster.hosts.get_mut("h2").unwrap().memory_need = Some(need);
    let said = cluster.says(&up(THREE), None);
    assert_has(&said, &["warning: n2 (h2) was probably killed", "give it at least 200 MiB", "step: start n2"]);
}

#[test]
fn a_damaged_node_is_replaced_on_its_host_but_not_one_that_an_entry_has_crashed() {
    let mut cluster = Described::cluster(THREE);
    cluster.node("h2").process = None;
    let entry = raftctl_storage::layout::FatalEntry::new(7, "a bug", None, None);
    cluster.hosts.get_mut("h2").unwrap().fatal_entry = Some(entry);
    assert_eq!(cluster.says(&up(THREE), None), "warning: n2 (h2) has crashed while applying entry 7\nstep: start n2");

    cluster.hosts.get_mut("h2").unwrap().damaged_data = Some("hard_state is empty".to_owned());
    let steps = "step: set the damaged data of n2 (h2) aside\nstep: replace n2 with a new node";
    assert_has(&cluster.says(&up(THREE), None), &[steps, "question: replace n2 (h2)", "hard_state is empty"]);
}
