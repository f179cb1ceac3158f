//! The witness in the summary of a cluster: which of two voters can go on when the other is gone.

use raftctl_diagnostic::Code;
use raftctl_kv::api::judgement::Voter;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{Judgement, NodeStatus, WitnessFacts};
use serde::Serialize;

use super::{Answers, ClusterView};

/// `witness` in the JSON document `raftctl.status/v1`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct WitnessView {
    pub address: String,
    /// Whether it is in use: it is there for two voters.
    pub used: bool,
    /// The leader, while it works without the other voter.
    pub alone: Option<String>,
    /// The voters that could go on if the other one were gone now.
    pub can_go_on_alone: Vec<String>,
    /// Number of committed entries that the other voter lacks; an upper limit while that one is down.
    pub missing: Option<u64>,
    /// The only voter that may go on alone, according to the witness. The other one may lack writes.
    pub owner: Option<String>,
    /// Whether the voters that answer can use the witness; null while that is unknown, and if it is not in use.
    pub usable: Option<bool>,
    /// What keeps voters from going on alone, or is not known about them.
    pub doubts: Vec<String>,
    /// Whether `missing` is only an upper limit.
    #[serde(skip)]
    is_estimate: bool,
    #[serde(skip)]
    has_leader: bool,
}

impl WitnessView {
    pub(super) fn of(answers: &Answers, view: &ClusterView, judgement: &Judgement) -> Option<WitnessView> {
        let known = || answers.iter().filter_map(|(_, status)| status.as_ref().ok());
        let leader = known().filter(|status| status.is_leader()).max_by_key(|status| status.term);
        let newest = leader.and_then(witness).or_else(|| known().filter_map(witness).max_by_key(|one| one.version))?;
        let used = matches!(judgement.voter_sets.as_slice(), [voters] if voters.len() == 2);
        let voters = || judgement.voters.iter().filter(|_| used);
        let report = |voter: &Voter| known().find(|status| status.id == voter.id).and_then(witness);
        let can_go_on = |voter: &&Voter| match leader {
            Some(_) => voter.standing.counts() && judgement.can_go_on_alone(voter.id),
            // A voter that answers and could go on alone would lead.
            None => newest.owner == Some(voter.id) && report(voter).is_none() && judgement.can_go_on_alone(voter.id),
        };
        let reports: Vec<&WitnessFacts> = voters().filter_map(report).collect();
        let has_failed = reports.iter().any(|one| one.problem.is_some());
        let is_confirmed = !reports.is_empty() && reports.iter().all(|one| one.is_usable());
        let owner = voters().find(|voter| newest.owner == Some(voter.id));
        // Unless a leader hears it, a voter that does not answer is reported as down already.
        let doubts = voters().filter(|voter| report(voter).is_some() || voter.standing.counts());
        let missing = leader.filter(|_| used).and_then(|leader| missing(leader, newest, view));
        Some(WitnessView {
            address: newest.address.clone(),
            used,
            alone: leader.filter(|_| newest.is_alone).map(|leader| leader.name.clone()),
            can_go_on_alone: voters().filter(can_go_on).map(|voter| voter.name.clone()).collect(),
            missing: missing.map(|(count, _)| count),
            owner: owner.map(|voter| voter.name.clone()),
            usable: (has_failed || is_confirmed).then_some(!has_failed),
            doubts: doubts.filter_map(|voter| doubt(&voter.name, report(voter))).collect(),
            is_estimate: missing.is_some_and(|(_, is_exact)| !is_exact),
            has_leader: leader.is_some(),
        })
    }

    /// One line for people.
    pub fn sentence(&self, voters: &[String]) -> String {
        let lacks = |name: &String| {
            let other = voters.iter().find(|one| *one != name).map_or("the other voter", |one| one.as_str());
            let limit = if self.is_estimate { "up to " } else { "" };
            match self.missing {
                Some(0) if !self.is_estimate => format!("{other} has everything"),
                None | Some(0) => format!("{other} may lack writes"),
                Some(1) => format!("{other} lacks {limit}1 entry"),
                Some(count) => format!("{other} lacks {limit}{count} entries"),
            }
        };
        let state = match (&self.alone, self.can_go_on_alone.as_slice(), &self.owner) {
            _ if !self.used && voters.len() == 1 => "not used with a single voter".to_owned(),
            _ if !self.used => format!("not used with {} voters", voters.len()),
            (Some(alone), _, _) => format!("{alone} works alone; {}", lacks(alone)),
            (None, [one], Some(owner)) if one == owner => format!("only {one} can continue alone; {}", lacks(one)),
            (None, [one], _) => format!("{one} can continue alone"),
            (None, [], Some(owner)) if !self.has_leader => format!("it names {owner}; {}", lacks(owner)),
            (None, [], _) if self.has_leader => "no voter is known to be able to continue alone".to_owned(),
            (None, [], _) if self.usable == Some(true) => "it names no voter".to_owned(),
            (None, [], _) => "it is unknown whether a voter has continued alone".to_owned(),
            (None, _, _) => "either voter can continue alone".to_owned(),
        };
        [state].into_iter().chain(self.doubts.iter().cloned()).collect::<Vec<_>>().join("; ")
    }
}

fn witness(status: &NodeStatus) -> Option<&WitnessFacts> {
    status.witness.as_ref()
}

/// The problem that both voters work alone. The manual lists the mistakes that lead to that.
pub(super) fn split_problem(answers: &Answers) -> Option<Problem> {
    let is_alone = |status: &&NodeStatus| status.witness.as_ref().is_some_and(|one| one.is_alone);
    let mut alone = answers.iter().filter_map(|(_, status)| status.as_ref().ok()).filter(is_alone);
    let (one, other) = (&alone.next()?.name, &alone.next()?.name);
    let message = format!("{one} and {other} both work alone, and each accepts writes that the other does not have");
    let fix =
        "stop both nodes, and copy their directories before they reach each other: the witness was copied or restored";
    Some(Problem::new(Code::WitnessUnusable, Severity::Error, None, message, fix))
}

/// Why a voter cannot be relied on to use the witness, by its own report.
fn doubt(name: &str, report: Option<&WitnessFacts>) -> Option<String> {
    Some(match report {
        None => format!("{name} could not be asked"),
        Some(witness) if witness.problem.is_some() => format!("{name} cannot use the witness"),
        Some(witness) if !witness.is_usable() => format!("the witness has not answered {name} yet"),
        Some(witness) if !witness.checks_on_request() => format!("{name} has not checked the witness"),
        Some(_) => return None,
    })
}

/// Number of entries that the other voter lacks, and whether that is exact. Until it has answered this leader, it has at
/// least everything up to the entry that the witness lists.
fn missing(leader: &NodeStatus, witness: &WitnessFacts, view: &ClusterView) -> Option<(u64, bool)> {
    let other = leader.members.iter().find(|member| member.is_voter() && member.id != leader.id)?;
    let is_reachable = view.members.iter().any(|member| member.name == other.name && member.reachable);
    let matched = other.matched.unwrap_or_default();
    let least = if is_reachable { matched } else { matched.max(witness.last) };
    Some((leader.commit.0.saturating_sub(least.0), is_reachable && matched.0 > 0))
}
