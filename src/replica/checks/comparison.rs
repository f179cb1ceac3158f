//! Decides from the checkpoints of the members whether this node's state is right.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::codec::checks::{CheckReport, Checkpoint};
use raftctl_raft::quorum::{halves, reached};
use raftctl_raft::{Config, Index, NodeId};

type Reports<'a> = BTreeMap<NodeId, &'a CheckReport>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Agreed(Index),
    /// With the checkpoint of the majority.
    Outvoted(Checkpoint),
}

#[derive(Debug, Default)]
pub(super) struct Comparison {
    /// At the newest checkpoint that decides anything.
    pub(super) verdict: Option<Verdict>,
    /// Members that serve clients, and differ at the newest checkpoint that both have. Those that a majority
    /// contradicts there report that themselves.
    pub(super) differing: BTreeSet<NodeId>,
    /// Whether a decision may be waiting for a pass over this node's memory.
    pub(super) needs_pass: bool,
}

pub(super) fn compare<'a>(id: NodeId, own: &'a CheckReport, mut reports: Reports<'a>, config: &Config) -> Comparison {
    let mut found = Comparison::default();
    reports.insert(id, own);
    for (peer, report) in reports.iter().filter(|(peer, _)| **peer != id) {
        // A wrong member may need this node as a source, which takes a recent pass.
        found.needs_pass |= report.is_wrong;
        let newest = own.checkpoints.iter().rev().find_map(|own| Some((own, counterpart(report, own)?)));
        if let Some((checkpoint, _)) = newest.filter(|(own, other)| own != other) {
            found.needs_pass |= checkpoint.index > own.verified_to;
            found.differing.extend((!report.is_wrong && !is_agreed(checkpoint, &reports, config)).then_some(*peer));
        }
    }
    let mut is_contradicted = false;
    for checkpoint in own.checkpoints.iter().rev() {
        if is_agreed(checkpoint, &reports, config) {
            found.verdict = (!is_contradicted).then_some(Verdict::Agreed(checkpoint.index));
            break;
        }
        let mut others = reports.values().filter_map(|report| counterpart(report, checkpoint));
        is_contradicted |= others.clone().any(|other| other != checkpoint && is_agreed(other, &reports, config));
        // A node looks at its own memory first. If that is damaged, its snapshots need no distrust.
        if checkpoint.index <= own.verified_to
            && let Some(right) = others.find(|other| is_proven(other, &reports, config))
        {
            found.verdict = Some(Verdict::Outvoted(*right));
            break;
        }
    }
    found
}

/// The voters whose state a wrong node may take: those that share the newest checkpoint that a majority has proven.
pub(super) fn sources(reports: &Reports<'_>, config: &Config) -> Vec<NodeId> {
    let all = reports.values().flat_map(|report| &report.checkpoints);
    let Some(right) = all.filter(|one| is_proven(one, reports, config)).max_by_key(|one| one.index) else {
        return Vec::new();
    };
    let holders = reports.iter().filter(|(_, report)| !report.is_wrong && report.checkpoints.contains(right));
    holders.map(|(id, _)| *id).filter(|id| config.is_voter(*id)).collect()
}

/// A member's checkpoint after the same entries. Members with different logs are not compared, because no repair of the
/// state could make them equal.
fn counterpart<'a>(report: &'a CheckReport, own: &Checkpoint) -> Option<&'a Checkpoint> {
    report.checkpoints.iter().find(|other| other.index == own.index && other.check == own.check)
}

/// A copy of another member's state is no second opinion, so it counts only if all voters agree.
fn is_agreed(checkpoint: &Checkpoint, reports: &Reports<'_>, config: &Config) -> bool {
    let holder = |id: NodeId| reports.get(&id).filter(|report| report.checkpoints.contains(checkpoint));
    reached(config, None, |id| holder(id).is_some_and(|report| !report.is_copy))
        || halves(config).flatten().all(|id| holder(*id).is_some())
}

/// Whether a majority of all voters has computed this state, and has verified its memory since.
fn is_proven(checkpoint: &Checkpoint, reports: &Reports<'_>, config: &Config) -> bool {
    let vouches = |report: &&CheckReport| {
        !report.is_copy && report.verified_to >= checkpoint.index && report.checkpoints.contains(checkpoint)
    };
    reached(config, None, |id| reports.get(&id).is_some_and(vouches))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdict of node 1. Each node has one of `digests`, and `change` alters the report of node 2.
    fn verdict(voters: u64, digests: &[u64], change: impl Fn(&mut CheckReport)) -> Option<Verdict> {
        let mut reports = vec![CheckReport::default(); digests.len()];
        for (report, digest) in reports.iter_mut().zip(digests) {
            report.verified_to = Index(9);
            report.checkpoints.push(Checkpoint::new(Index(9), 7, *digest));
        }
        change(&mut reports[1]);
        let config = Config { voters: (1..=voters).map(NodeId).collect(), ..Config::default() };
        compare(NodeId(1), &reports[0], (2..).map(NodeId).zip(&reports[1..]).collect(), &config).verdict
    }

    #[test]
    fn only_a_majority_of_all_voters_outvotes_a_node() {
        assert_eq!(verdict(3, &[1, 2, 2], |_| ()), Some(Verdict::Outvoted(Checkpoint::new(Index(9), 7, 2))));
        assert_eq!(verdict(3, &[1, 1, 2], |_| ()), Some(Verdict::Agreed(Index(9))));
        assert_eq!(verdict(3, &[1, 2, 3], |_| ()), None);
        assert_eq!(verdict(5, &[1, 2, 2], |_| ()), None, "two voters are away");
        assert_eq!(verdict(2, &[1, 2, 2, 2], |_| ()), None, "learners do not count");
    }

    #[test]
    fn a_copy_an_unverified_state_and_another_log_outvote_nobody() {
        assert_eq!(verdict(3, &[1, 2, 2], |report| report.is_copy = true), None);
        assert_eq!(verdict(3, &[1, 2, 2], |report| report.verified_to = Index(8)), None);
        assert_eq!(verdict(3, &[1, 2, 2], |report| report.checkpoints[0].check = 8), None);
    }

    #[test]
    fn an_earlier_agreement_does_not_count_after_a_majority_has_differed() {
        let report = |digest| CheckReport {
            verified_to: Index(5),
            checkpoints: vec![Checkpoint::new(Index(5), 3, 1), Checkpoint::new(Index(9), 7, digest)],
            ..CheckReport::default()
        };
        let config = Config { voters: (1..=3).map(NodeId).collect(), ..Config::default() };
        let found = compare(NodeId(1), &report(1), [(NodeId(2), &report(2)), (NodeId(3), &report(2))].into(), &config);
        assert_eq!((found.verdict, found.needs_pass), (None, true));
        let of_majority =
            compare(NodeId(2), &report(2), [(NodeId(1), &report(1)), (NodeId(3), &report(2))].into(), &config);
        assert_eq!((found.differing.len(), of_majority.differing.len()), (2, 0));
    }

    #[test]
    fn a_copy_confirms_a_state_only_together_with_all_voters() {
        assert_eq!(verdict(3, &[1, 1], |report| report.is_copy = true), None);
        assert_eq!(verdict(2, &[1, 1], |report| report.is_copy = true), Some(Verdict::Agreed(Index(9))));
    }
}
