//! Tests of which entries count, with logs that are given as the terms of their entries.

use raftctl_raft::{ClusterId, Member, StorageId, WITNESS};

use super::*;

fn config(voters: &[u64], learners: &[u64]) -> Config {
    let member =
        |id: &u64| Member { id: NodeId(*id), name: format!("n{id}"), address: String::new(), storage: StorageId(1) };
    Config::of(voters.iter().chain(learners).map(member).collect(), learners.iter().copied().map(NodeId).collect())
}

/// An intact log in a cluster of three voters, with entries of these terms from index 1 on. Term 0 is a gap.
fn log(node: u64, terms: &[u64], commit: u64) -> MemberLog {
    let mut log = MemberLog::new(format!("n{node}"));
    (1..).zip(terms).filter(|(_, term)| **term > 0).for_each(|(index, term)| log.push(LogId::new(index, *term), 7));
    (log.node, log.cluster, log.commit) = (Some(NodeId(node)), Some(ClusterId(1)), Index(commit));
    (log.term, log.is_intact) = (Some(log.last().term), !terms.contains(&0));
    log.configs = vec![(Index(1), Arc::new(config(&[1, 2, 3], &[])))];
    log
}

fn decide_in(config: &Config, mut logs: Vec<MemberLog>) -> Decision {
    for log in &mut logs {
        log.configs[0].1 = Arc::new(config.clone());
    }
    decide(&logs)
}

/// The best log, the last entry that counts, the last one that is proved, and whether nothing can be missing.
fn summary(decision: &Decision) -> (usize, u64, u64, bool) {
    assert_eq!(decision.conflicts, []);
    (decision.ranking[0], decision.last.index.0, decision.proved.0, decision.completeness == Completeness::Complete)
}

#[test]
fn the_long_log_of_a_deposed_leader_does_not_count() {
    let decision = decide(&[log(1, &[1, 2, 2, 2, 2, 2], 2), log(2, &[1, 2, 3, 3], 3), log(3, &[1, 2, 3, 3], 2)]);
    assert_eq!(summary(&decision), (1, 4, 4, true));
    assert_eq!(decision.counts_until, [Index(2), Index(4), Index(4)]);
    assert!(decision.counts(LogId::new(3, 3)) && !decision.counts(LogId::new(3, 2)));
}

#[test]
fn a_tail_counts_unless_it_is_known_that_no_majority_had_it() {
    let logs = [log(1, &[1, 2, 2], 2), log(2, &[1, 2], 2), log(3, &[1, 2], 2)];
    assert_eq!(summary(&decide(&logs)), (1, 2, 2, true));
    assert_eq!(summary(&decide(&logs[..2])), (0, 3, 2, true));
    let alone = decide(&logs[..1]);
    assert_eq!(summary(&alone), (0, 3, 2, false));
    assert_eq!(alone.unseen.iter().map(|voter| voter.name.as_str()).collect::<Vec<_>>(), ["n2", "n3"]);
}

#[test]
fn one_of_two_voters_with_a_witness_may_have_committed_alone() {
    let mut pair = config(&[1, 2], &[]);
    let logs = || vec![log(1, &[1, 2, 2], 2), log(2, &[1, 2], 2)];
    assert_eq!(summary(&decide_in(&pair, logs())), (1, 2, 2, true));
    pair.client_urls.insert(WITNESS, "file:///witness".to_owned());
    assert_eq!(summary(&decide_in(&pair, logs())), (0, 3, 2, true));
    assert_eq!(summary(&decide_in(&pair, vec![log(2, &[1, 2], 2)])), (0, 2, 2, false));
}

#[test]
fn a_voter_that_has_removed_the_other_one_commits_alone() {
    let mut left = log(1, &[1, 2, 2, 2], 2);
    left.configs.push((Index(4), Arc::new(config(&[1], &[]))));
    assert_eq!(decide_in(&config(&[1, 2], &[]), vec![left, log(2, &[1, 2], 2)]).last.index, Index(4));
}

#[test]
fn in_etcd_the_previous_voters_decide_on_a_removal() {
    let mut left = log(1, &[1, 2, 2, 2], 2);
    left.configs.push((Index(3), Arc::new(config(&[1], &[]))));
    left.delay_uncommitted_configs(Index(0));
    let decision = decide_in(&config(&[1, 2], &[]), vec![left]);
    assert_eq!(summary(&decision), (0, 4, 2, false));
    assert_eq!(decision.elections[0].outcome, votes::Outcome::MayWin);
}

#[test]
fn learners_and_copies_make_no_majority_and_a_joint_configuration_needs_two() {
    let same = |nodes: &[u64]| nodes.iter().map(|node| log(*node, &[1, 2], 2)).collect::<Vec<_>>();
    let is_complete = |config: &Config, nodes: &[u64]| summary(&decide_in(config, same(nodes))).3;
    let with_learner = config(&[1, 2, 3], &[4]);
    assert!(!is_complete(&with_learner, &[1, 4]) && !is_complete(&with_learner, &[1, 1]));
    let joint = Config { outgoing: config(&[1, 2, 3], &[]).voters, ..config(&[3, 4, 5], &[]) };
    assert!(!is_complete(&joint, &[1, 2, 3]) && is_complete(&joint, &[1, 3, 4]));
}

#[test]
fn an_older_copy_does_not_stand_for_its_member() {
    let decision = decide(&[log(1, &[1, 2], 2), log(1, &[1, 2, 2], 2), log(2, &[1, 2], 2)]);
    assert_eq!(summary(&decision), (1, 3, 2, true));
}

#[test]
fn a_majority_without_a_committed_entry_does_not_rule_out_later_ones() {
    let decision = decide(&[log(1, &[1], 1), log(2, &[1, 2, 2, 2], 3), log(3, &[1, 2], 2)]);
    assert_eq!(summary(&decision), (1, 4, 3, false));
    assert_eq!(decision.tails[0].verdict, CommitStatus::PossiblyCommitted);
    assert_eq!(decision.unseen.iter().map(|voter| voter.name.as_str()).collect::<Vec<_>>(), ["n1", "n3"]);
}

#[test]
fn other_logs_fill_a_gap_and_a_commit_index_shows_a_lost_end() {
    let decision = decide(&[log(1, &[1, 0, 0, 3, 3], 1), log(2, &[1, 2, 3], 1)]);
    assert_eq!(summary(&decision), (0, 5, 1, false));
    assert!(decision.counts(LogId::new(2, 2)) && decision.unseen[0].is_damaged);
    let cut = decide(&[log(1, &[1, 2], 9), log(2, &[1, 2], 2)]);
    assert_eq!(cut.completeness, Completeness::LacksWrites { until: Index(9) });
}

#[test]
fn a_snapshot_proves_no_entry_of_the_log_that_it_replaces() {
    let mut behind = log(1, &[1, 2, 2, 2, 2, 2], 2);
    behind.snapshot = LogId::new(4, 3);
    let decision = decide(&[behind, log(2, &[1, 2, 3, 3, 3], 5)]);
    assert_eq!((summary(&decision), decision.counts_until[0]), ((1, 5, 5, true), Index(2)));
}

#[test]
fn a_tail_is_not_used_where_the_others_have_compacted_their_logs() {
    let compacted = |node| {
        let mut log = log(node, &[], 0);
        log.snapshot = LogId::new(50, 3);
        log
    };
    let decision = decide(&[log(1, &[1, 2, 2, 2], 2), compacted(2), compacted(3)]);
    assert_eq!((summary(&decision), decision.counts_until[0]), ((1, 50, 50, true), Index(2)));
    let reason = "n1 may form a majority together with n2 n3, which have compacted their logs beyond it";
    assert_eq!(decision.tails[0].reason, reason);
}

#[test]
fn logs_with_different_pasts_are_different_histories() {
    let mut other_cluster = log(2, &[1, 2, 2], 3);
    other_cluster.cluster = Some(ClusterId(2));
    let mut other_content = log(2, &[1, 2], 1);
    other_content.push(LogId::new(3, 2), 8);
    let mut only_a_snapshot = log(2, &[], 0);
    only_a_snapshot.snapshot = LogId::new(9, 1);
    let (both_committed, later_leader) = (log(2, &[1, 2, 3], 3), log(2, &[1, 2, 3], 2));
    for other in [other_cluster, other_content, only_a_snapshot, both_committed, later_leader] {
        let mut common = log(3, &[1], 1);
        common.cluster = None;
        let mut histories = decide(&[log(1, &[1, 2, 2], 3), other.clone(), common]).histories();
        histories.sort();
        assert_eq!(histories, [[0, 2], [1, 2]], "{other:?}");
    }
}

#[test]
fn an_entry_replaces_those_from_its_index_on() {
    let mut replaced = log(1, &[1, 2, 2, 2], 1);
    replaced.push(LogId::new(3, 3), 7);
    assert_eq!(replaced.first_difference(&log(2, &[1, 2, 3], 1)), None);
    assert_eq!(replaced.last(), LogId::new(3, 3));
}
