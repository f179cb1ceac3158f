//! A plan to continue after a majority was lost for good: which node's state to continue from, and what is lost with
//! the others.
//!
//! No rule of Raft allows this: entries that only the lost nodes held may have been acknowledged. So a plan is made
//! from scans of the surviving nodes, names what may be lost, and is binding: it can be applied only to the directory
//! that it names, as it was when scanned. A plan is a value; this module reads no disk.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use raftctl_raft::{Config, Index, LogId, NodeId, Term, WitnessId};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::committed::{Decision, MemberLog, decide};
use super::outline::Outline;
use super::survivor::{MemberIds, Scan};
use super::votes::Outcome;

/// What to do, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    pub cluster: String,
    pub cluster_id: String,
    /// The node whose state the cluster continues from: the first of `survivors`.
    pub chosen: String,
    /// Best first: by the term of the last entry, then by its index, as in an election (§5.4.1).
    pub survivors: Vec<Scan>,
    pub lost: Vec<String>,
    pub losses: Vec<Loss>,
    /// XXH3 of the plan with this field empty, which reveals edits.
    pub checksum: String,
}

/// Entries that are, or may be, lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Loss {
    pub first: u64,
    /// None if no survivor knows.
    pub last: Option<u64>,
    pub term: Option<u64>,
    /// Survivors that hold the entries; none if only lost nodes did. Without a term: those that may hold them after
    /// damage.
    pub held_by: Vec<String>,
    /// Whether entries among them are known to be committed, and so may have been acknowledged.
    pub committed: bool,
}

/// What a recovery leaves out although survivors may have it: it uses one log, and only up to its first damage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dropped {
    /// The entry after the last one that the new cluster gets.
    pub first: u64,
    /// Entries up to this one are known to be committed; none if no scan shows that for `first`.
    pub committed_until: Option<u64>,
    /// The survivors whose logs may continue after their damage.
    pub damaged: Vec<String>,
}

impl Dropped {
    fn after<'a>(last: u64, scans: impl Iterator<Item = &'a Scan>) -> Option<Dropped> {
        // A node that is recovering has set the part after the damage aside.
        let is_damaged = |scan: &&Scan| {
            scan.damage.is_some() && !scan.is_behind_archive() || scan.recovering || scan.commit > scan.last
        };
        let scans: Vec<&Scan> = scans.filter(is_damaged).collect();
        let committed_until = Some(scans.iter().map(|scan| scan.commit).max()?).filter(|commit| *commit > last);
        let damaged: BTreeSet<String> = scans.iter().map(|scan| scan.node.clone()).collect();
        Some(Dropped { first: last.saturating_add(1), committed_until, damaged: damaged.into_iter().collect() })
    }
}

/// Why there is no plan.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    #[error("no scan was given")]
    Nobody,
    #[error("{node} was given twice")]
    Twice { node: String },
    #[error("{one} and {other} belong to different clusters")]
    Clusters { one: String, other: String },
    #[error("{} survived, and seem able to elect a leader", .nodes.join(" "))]
    Quorum { nodes: Vec<String> },
    #[error("it is unknown what happened to {}", .nodes.join(" "))]
    Unaccounted { nodes: Vec<String> },
    #[error("{node} was scanned, so it cannot be lost")]
    Found { node: String },
    #[error("{node} is not a member of the cluster")]
    Stranger { node: String },
}

/// Why a plan cannot be applied to a directory.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Mismatch {
    #[error("the plan continues from {chosen}, but does not contain its scan")]
    NoScan { chosen: String },
    #[error("the plan has checksum {found}, but its contents give {computed}: it was changed")]
    Edited { found: String, computed: String },
    #[error("the plan continues from {chosen}, but this is {node}")]
    OtherNode { chosen: String, node: String },
    #[error("{node} ended at entry {was} when it was scanned, and now ends at {now}")]
    Moved { node: String, was: String, now: String },
    #[error("{node} has changed since it was scanned")]
    Changed { node: String },
}

impl Plan {
    /// With the `ids` of every scan, in their order, it tells apart members with the same name, as after a replacement.
    ///
    /// # Errors
    /// The cluster can still elect a leader, or the scans and `lost` do not match the members.
    pub fn make(survivors: Vec<Scan>, ids: &[MemberIds], lost: &[String]) -> Result<Plan, PlanError> {
        let ids = Ids::of(&survivors, ids);
        let decision = decide(&member_logs(&survivors, &ids));
        let scanned: Vec<NodeId> = decision.ranking.iter().map(|at| ids.own[*at]).collect();
        let is_scanned =
            |name: &String| ids.members[decision.ranking[0]].get(name).is_some_and(|id| scanned.contains(id));
        let losses = losses(&survivors, &decision);
        let survivors: Vec<Scan> = decision.ranking.iter().map(|at| survivors[*at].clone()).collect();
        let Some(best) = survivors.first().cloned() else { return Err(PlanError::Nobody) };
        let mut names = BTreeSet::new();
        for (at, scan) in survivors.iter().enumerate() {
            if scan.cluster_id != best.cluster_id {
                return Err(PlanError::Clusters { one: best.node, other: scan.node.clone() });
            }
            if scanned[..at].contains(&scanned[at]) {
                return Err(PlanError::Twice { node: scan.node.clone() });
            }
            names.insert(scan.node.clone());
        }
        if decision.elections.iter().any(|election| election.outcome == Outcome::Wins) {
            return Err(PlanError::Quorum { nodes: names.into_iter().collect() });
        }
        let is_known = |node: &String| survivors.iter().any(|scan| scan.members.names.contains(node));
        for node in lost {
            let is_found = if best.members.names.contains(node) { is_scanned(node) } else { names.contains(node) };
            match (is_found, is_known(node)) {
                (true, _) => return Err(PlanError::Found { node: node.clone() }),
                (false, false) => return Err(PlanError::Stranger { node: node.clone() }),
                (false, true) => {}
            }
        }
        let is_missing = |name: &&String| !is_scanned(name) && !lost.contains(name);
        let nodes: Vec<String> = best.members.names.iter().filter(is_missing).cloned().collect();
        if !nodes.is_empty() {
            return Err(PlanError::Unaccounted { nodes });
        }
        let mut plan = Plan {
            cluster: best.cluster.clone(),
            cluster_id: best.cluster_id.clone(),
            chosen: best.node,
            survivors,
            lost: lost.to_vec(),
            losses,
            checksum: String::new(),
        };
        plan.checksum = plan.computed();
        Ok(plan)
    }

    /// # Errors
    /// The plan was changed after it was made.
    pub fn verify(&self) -> Result<(), Mismatch> {
        let computed = self.computed();
        match self.checksum == computed {
            true => Ok(()),
            false => Err(Mismatch::Edited { found: self.checksum.clone(), computed }),
        }
    }

    /// The entries that are left out because of damage. `now` is a new scan of the chosen survivor, which may know more
    /// than one from an older version.
    pub fn dropped(&self, now: Option<&Scan>) -> Option<Dropped> {
        let chosen = self.survivors.iter().find(|scan| scan.node == self.chosen)?;
        Dropped::after(chosen.last, self.survivors.iter().chain(now))
    }

    /// The survivors whose logs cannot be of the same history as that of the chosen one: see `Outline::is_forked_from`.
    pub fn forked(&self) -> Vec<&Scan> {
        let Some(chosen) = self.survivors.iter().find(|scan| scan.node == self.chosen) else { return Vec::new() };
        let kept = Outline::from(chosen);
        self.survivors.iter().filter(|scan| *scan != chosen && Outline::from(*scan).is_forked_from(&kept)).collect()
    }

    /// Checks that `now` is a scan of the chosen directory, unchanged since the plan was made.
    ///
    /// # Errors
    /// What is different.
    pub fn check_against(&self, now: &Scan) -> Result<(), Mismatch> {
        let node = now.node.clone();
        let Some(was) = self.survivors.iter().find(|scan| scan.node == self.chosen) else {
            return Err(Mismatch::NoScan { chosen: self.chosen.clone() });
        };
        if (was.node_id, &was.storage_id, &was.cluster_id) != (now.node_id, &now.storage_id, &now.cluster_id) {
            let name = |scan: &Scan| match was.cluster_id == now.cluster_id {
                true => scan.node.clone(),
                false => format!("{} of the cluster {} ({})", scan.node, scan.cluster, scan.cluster_id),
            };
            return Err(Mismatch::OtherNode { chosen: name(was), node: name(now) });
        }
        let position = |scan: &Scan| format!("{}@{} ({})", scan.last, scan.last_term, scan.last_check);
        if position(was) != position(now) {
            return Err(Mismatch::Moved { node, was: position(was), now: position(now) });
        }
        // A description of damage names a file by the path under which the directory was scanned.
        let undescribed = |scan: &Scan| Scan {
            damage: scan.damage.as_ref().map(|_| String::new()),
            commit: scan.commit.min(scan.last),
            ..scan.clone()
        };
        if undescribed(was) == undescribed(now) { Ok(()) } else { Err(Mismatch::Changed { node }) }
    }

    fn computed(&self) -> String {
        let unsigned = Plan { checksum: String::new(), ..self.clone() };
        let text = serde_json::to_vec(&unsigned).expect("a plan is plain data");
        format!("{:016x}", xxh3_64(&text))
    }
}

/// For each scan, the id of its node, and those of the members that it names.
struct Ids {
    own: Vec<NodeId>,
    members: Vec<BTreeMap<String, NodeId>>,
}

impl Ids {
    fn of(scans: &[Scan], known: &[MemberIds]) -> Ids {
        let named = |scan: &'_ Scan| [scan.members.names.clone(), scan.members.voters.concat()].concat();
        let has_all = |(scan, ids): (&Scan, &MemberIds)| named(scan).iter().all(|name| ids.contains_key(name));
        if known.len() == scans.len() && scans.iter().zip(known).all(has_all) {
            let members = known.iter().map(|ids| ids.iter().map(|(name, id)| (name.clone(), NodeId(*id))).collect());
            return Ids { own: scans.iter().map(|scan| NodeId(scan.node_id)).collect(), members: members.collect() };
        }
        // The scans of older versions have only names, so each name gets a number.
        let names: BTreeSet<String> =
            scans.iter().flat_map(|scan| [named(scan), vec![scan.node.clone()]].concat()).collect();
        let numbers: BTreeMap<String, NodeId> = names.into_iter().zip((1..).map(NodeId)).collect();
        Ids { own: scans.iter().map(|scan| numbers[&scan.node]).collect(), members: vec![numbers; scans.len()] }
    }
}

/// The scans as logs.
fn member_logs(scans: &[Scan], ids: &Ids) -> Vec<MemberLog> {
    let log = |(at, scan): (usize, &Scan)| {
        let id = |name: &String| ids.members[at][name];
        let mut log = MemberLog::new(&scan.node);
        (log.node, log.commit) = (Some(ids.own[at]), Index(scan.commit.min(scan.last)));
        log.term = (scan.term > 0).then_some(Term(scan.term));
        // A node that has lost entries gives no vote until a leader has sent them again (R64).
        log.is_intact = scan.damage.is_none() && !scan.recovering;
        for run in &scan.terms {
            log.push_span(Index(run.first), LogId::new(run.last, run.term), None);
        }
        let mut halves = scan.members.voters.iter().map(|half| half.iter().map(id).collect());
        if let Some(voters) = halves.next() {
            let mut config = Config { voters, outgoing: halves.next().unwrap_or_default(), ..Config::default() };
            // A scan does not say whether there is a witness, so one of two voters may have committed alone.
            config.set_witness("unknown", WitnessId::NONE);
            log.configs.push((Index(scan.members.index), Arc::new(config)));
        }
        log
    };
    scans.iter().enumerate().map(log).collect()
}

/// The entries that the best survivor does not hold.
fn losses(survivors: &[Scan], decision: &Decision) -> Vec<Loss> {
    let Some((best, others)) = decision.ranking.split_first() else { return Vec::new() };
    let best = &survivors[*best];
    // Entries before those whose terms are known are in the snapshot of the best survivor, or were replaced.
    let floor = best.terms.first().map_or(best.last, |run| run.first.saturating_sub(1));
    let mut losses: Vec<Loss> = Vec::new();
    for other in others.iter().map(|at| &survivors[*at]) {
        for run in &other.terms {
            let shared = best.terms.iter().filter(|own| own.term == run.term).map(|own| own.last).max();
            let first = run.first.max(shared.unwrap_or(0).max(floor).saturating_add(1));
            if first > run.last {
                continue;
            }
            let (last, term, committed) = (Some(run.last), Some(run.term), other.commit >= first);
            match losses.iter_mut().find(|loss| (loss.first, loss.last, loss.term) == (first, last, term)) {
                Some(loss) => {
                    loss.held_by.push(other.node.clone());
                    loss.committed |= committed;
                }
                None => losses.push(Loss { first, last, term, held_by: vec![other.node.clone()], committed }),
            }
        }
    }
    let mut rest = Loss { first: best.last + 1, last: None, term: None, held_by: Vec::new(), committed: false };
    if let Some(dropped) = Dropped::after(best.last, survivors.iter()) {
        rest.held_by = dropped.damaged;
        if let Some(last) = dropped.committed_until {
            losses.push(Loss { last: Some(last), committed: true, ..rest.clone() });
            rest.first = last.saturating_add(1);
        }
    }
    losses.push(rest);
    losses
}

#[cfg(test)]
mod tests {
    use super::super::survivor::{ScannedMembers, TermRun};
    use super::*;

    fn scan(node: u64, runs: &[(u64, u64, u64)], commit: u64) -> Scan {
        let names: Vec<String> = (1..=5).map(|id| format!("n{id}")).collect();
        let terms: Vec<TermRun> = runs.iter().map(|&(term, first, last)| TermRun { term, first, last }).collect();
        let end = terms.last().copied().expect("a log has entries");
        Scan {
            cluster: "demo".to_owned(),
            cluster_id: "c".to_owned(),
            node: format!("n{node}"),
            node_id: node,
            storage_id: format!("s{node}"),
            term: end.term,
            last: end.last,
            last_term: end.term,
            last_check: format!("{:08x}", end.last * 100 + end.term),
            commit,
            terms,
            members: ScannedMembers { index: 1, names: names.clone(), voters: vec![names] },
            damage: None,
            recovering: false,
        }
    }

    fn lost(names: &str) -> Vec<String> {
        names.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn the_later_term_wins_over_the_longer_log_and_the_plan_lists_the_entries_of_the_others() {
        let longer = scan(1, &[(1, 1, 1), (2, 2, 9)], 5);
        let later = scan(2, &[(1, 1, 1), (2, 2, 6), (3, 7, 8)], 4);
        let plan = Plan::make(vec![longer, later], &[], &lost("n3 n4 n5")).expect("a plan");
        assert_eq!(plan.chosen, "n2");
        let held = Loss { first: 7, last: Some(9), term: Some(2), held_by: lost("n1"), committed: false };
        let unknown = Loss { first: 9, last: None, term: None, held_by: Vec::new(), committed: false };
        assert_eq!(plan.losses, [held, unknown]);
        assert_eq!(plan.verify(), Ok(()));
    }

    #[test]
    fn a_log_that_contradicts_a_committed_entry_is_not_chosen() {
        let whole = Scan { term: 4, ..scan(1, &[(1, 1, 1), (2, 2, 9)], 9) };
        let plan =
            Plan::make(vec![scan(2, &[(1, 1, 1), (3, 2, 3)], 1), whole], &[], &lost("n3 n4 n5")).expect("a plan");
        assert_eq!(plan.chosen, "n1");
    }

    #[test]
    fn a_loss_that_a_survivor_knows_to_be_committed_is_reported_as_committed() {
        let whole = scan(1, &[(1, 1, 1), (2, 2, 9)], 9);
        let plan =
            Plan::make(vec![whole, scan(2, &[(1, 1, 1), (3, 2, 3)], 3)], &[], &lost("n3 n4 n5")).expect("a plan");
        assert_eq!((plan.chosen.as_str(), plan.losses[0].first, plan.losses[0].committed), ("n2", 2, true));
    }

    #[test]
    fn logs_of_different_histories_are_named() {
        let forked = |other: Scan| {
            let plan =
                Plan::make(vec![scan(1, &[(1, 1, 1), (3, 2, 9)], 9), other], &[], &lost("n3 n4 n5")).expect("a plan");
            plan.forked().len()
        };
        assert_eq!(forked(scan(2, &[(1, 1, 1), (2, 2, 5)], 5)), 1, "both have committed entry 2");
        assert_eq!(forked(Scan { last_check: "other".to_owned(), ..scan(2, &[(1, 1, 1), (3, 2, 9)], 9) }), 1);
        assert_eq!(forked(scan(2, &[(1, 1, 1), (2, 2, 5)], 1)), 0, "a deposed leader");
        assert_eq!(forked(scan(2, &[(1, 1, 1), (3, 2, 9)], 9)), 0);
    }

    #[test]
    fn logs_that_begin_after_snapshots_share_the_entries_before_them() {
        let short = scan(1, &[(2, 50, 60)], 55);
        let long = scan(2, &[(2, 20, 60), (3, 61, 62)], 60);
        let plan = Plan::make(vec![short, long], &[], &lost("n3 n4 n5")).expect("a plan");
        assert_eq!((plan.chosen.as_str(), plan.losses.len()), ("n2", 1), "{:?}", plan.losses);
    }

    #[test]
    fn the_undamaged_one_of_two_equally_long_logs_is_chosen() {
        let mut hurt = scan(1, &[(1, 1, 4)], 4);
        hurt.damage = Some("behind".to_owned());
        let plan = Plan::make(vec![hurt, scan(2, &[(1, 1, 4)], 4)], &[], &lost("n3 n4 n5")).expect("a plan");
        assert_eq!(plan.chosen, "n2");
    }

    #[test]
    fn the_longer_log_of_two_voters_is_chosen_although_its_hard_state_is_damaged() {
        let members = ScannedMembers { index: 1, names: lost("n1 n2"), voters: vec![lost("n1 n2")] };
        let damage = Some("hard state".to_owned());
        let alone = Scan { members: members.clone(), term: 0, damage, ..scan(1, &[(1, 1, 1), (2, 2, 7)], 5) };
        let behind = Scan { members, ..scan(2, &[(1, 1, 1), (2, 2, 5)], 4) };
        assert_eq!(Plan::make(vec![behind, alone], &[], &[]).map(|plan| plan.chosen), Ok("n1".to_owned()));
    }

    #[test]
    fn there_is_no_plan_if_a_quorum_is_left_or_too_little_is_known() {
        let one = |node| scan(node, &[(1, 1, 3)], 3);
        let refused =
            |scans: Vec<Scan>, names: &[String]| Plan::make(scans, &[], names).expect_err("refused").to_string();
        assert_eq!(refused(vec![], &[]), "no scan was given");
        assert_eq!(refused(vec![one(1), one(1)], &[]), "n1 was given twice");
        assert_eq!(refused(vec![one(1), one(2), one(3)], &[]), "n1 n2 n3 survived, and seem able to elect a leader");
        assert_eq!(refused(vec![one(1), one(2)], &lost("n3")), "it is unknown what happened to n4 n5");
        assert_eq!(refused(vec![one(1)], &lost("n1")), "n1 was scanned, so it cannot be lost");
        assert_eq!(refused(vec![one(1)], &lost("n9")), "n9 is not a member of the cluster");
        let other = Scan { cluster_id: "d".to_owned(), ..one(2) };
        assert_eq!(refused(vec![one(1), other], &lost("n3 n4 n5")), "n1 and n2 belong to different clusters");
        // While joint, a majority of one half is not enough.
        let mut joint = one(1);
        joint.members.voters = vec![lost("n1 n2 n3"), lost("n3 n4 n5")];
        let mut second = one(2);
        second.members = joint.members.clone();
        assert!(Plan::make(vec![joint, second], &[], &lost("n3 n4 n5")).is_ok());
    }

    #[test]
    fn a_survivor_that_gives_no_vote_does_not_count_towards_a_quorum() {
        let of_three = |node, damage: Option<&str>, recovering| {
            let mut one = scan(node, &[(1, 1, 3)], 3);
            let names = lost("n1 n2 n3");
            one.members = ScannedMembers { index: 1, names: names.clone(), voters: vec![names] };
            Scan { damage: damage.map(str::to_owned), recovering, ..one }
        };
        let make = |second: Scan| Plan::make(vec![of_three(1, None, false), second], &[], &lost("n3"));
        assert!(matches!(make(of_three(2, None, false)), Err(PlanError::Quorum { .. })));
        for second in [of_three(2, Some("behind"), false), of_three(2, None, true)] {
            assert_eq!(make(second).map(|plan| plan.chosen), Ok("n1".to_owned()));
        }
    }

    #[test]
    fn a_damaged_directory_may_be_scanned_under_another_path() {
        let under = |path: &str| {
            let damage = Some(format!("{path}/log/1.wal at byte 60: record: the checksum is wrong"));
            Scan { damage, ..scan(2, &[(1, 1, 4)], 4) }
        };
        let plan = Plan::make(vec![under("nodes/n2/data")], &[], &lost("n1 n3 n4 n5")).expect("a plan");
        assert_eq!(plan.check_against(&under("/srv/raft/n2/data")), Ok(()));
        let repaired = Scan { damage: None, ..under("") };
        assert!(matches!(plan.check_against(&repaired), Err(Mismatch::Changed { .. })));
    }

    #[test]
    fn a_plan_that_was_edited_and_a_directory_that_moved_are_noticed() {
        let chosen = scan(2, &[(1, 1, 4)], 4);
        let plan = Plan::make(vec![scan(1, &[(1, 1, 3)], 3), chosen.clone()], &[], &lost("n3 n4 n5")).expect("a plan");
        assert_eq!(plan.check_against(&chosen), Ok(()));
        let moved = scan(2, &[(1, 1, 5)], 4);
        assert!(matches!(plan.check_against(&moved), Err(Mismatch::Moved { .. })));
        let other = Scan { storage_id: "x".to_owned(), ..chosen.clone() };
        assert!(matches!(plan.check_against(&other), Err(Mismatch::OtherNode { .. })));
        assert!(matches!(plan.check_against(&Scan { term: 9, ..chosen }), Err(Mismatch::Changed { .. })));
        let edited = Plan { chosen: "n1".to_owned(), ..plan.clone() };
        assert!(matches!(edited.verify(), Err(Mismatch::Edited { .. })));
        let text = serde_json::to_string_pretty(&plan).expect("a plan is plain data");
        assert_eq!(serde_json::from_str::<Plan>(&text).expect("what was written").verify(), Ok(()));
    }
}
