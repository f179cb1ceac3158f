//! Judges what a cluster can do now: whether it takes writes and reads, and how many voters it can still lose.
//!
//! All code that reports the state of a cluster, to users, to scripts or to monitoring, uses this judgement. The caller
//! gives it the reports of nodes. Only a leader knows which members are in touch with it and keep up, so without its
//! report much is unknown.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::Advice;
use raftctl_raft::NodeId;
use raftctl_raft::quorum::{is_pair_with, majority};
use serde::{Serialize, Serializer};

use super::NodeStatus;
use super::problems::{Gate, Problem, Severity};

/// The health of a member from the leader's view: whether commits could depend on it if others were gone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberHealth {
    /// It is in touch with the leader, and at most a moment behind.
    KeepsUp,
    /// It is in touch, and misses entries that the leader has had for longer.
    Behind,
    /// The leader has not heard it lately.
    Silent,
    /// Its process is down.
    Down,
    /// Its process is stopped by a signal.
    Paused,
    /// It has lost entries, and neither votes nor counts before it holds them again.
    Recovering,
    /// Its disk is nearly full: it stores no new entries.
    DiskFull,
    #[default]
    Unknown,
}

/// Facts about members that do not come from the leader.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Known {
    /// Members that do not work fully, according to themselves or their machine.
    pub against: BTreeMap<NodeId, MemberHealth>,
    /// Members that cannot talk to each other, the smaller id first.
    pub apart: BTreeSet<(NodeId, NodeId)>,
}

/// The abilities of a cluster now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Judgement {
    /// Whether the cluster takes writes; none if no node that answers knows it.
    pub takes_writes: Option<bool>,
    /// Whether the cluster answers linearizable reads.
    pub takes_reads: Option<bool>,
    /// Number of voters that may fail, whichever they are, while writes continue. Zero while writes do not work.
    pub can_lose: Option<usize>,
    /// Why writes are not taken, or why that is unknown.
    pub because: Option<String>,
    /// How to fix it, if the source of the problem suggests something.
    #[serde(skip)]
    pub fix: Option<Advice>,
    /// All voters, sorted by id.
    pub voters: Vec<Voter>,
    /// The voters whose majorities are needed: one set, and two while the members change (R80).
    #[serde(skip)]
    pub voter_sets: Vec<Vec<NodeId>>,
    #[serde(skip)]
    apart: BTreeSet<(NodeId, NodeId)>,
    /// Those of two voters that can go on without the other one, because of a witness (R141).
    #[serde(skip)]
    alone: Vec<NodeId>,
    /// Members that refuse reads and writes. Their votes count, but another voter must lead.
    #[serde(skip)]
    refusing: BTreeSet<NodeId>,
}

/// A voter with its health.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Voter {
    #[serde(serialize_with = "as_text")]
    pub id: NodeId,
    pub name: String,
    pub standing: MemberHealth,
}

fn as_text<S: Serializer>(id: &NodeId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&id.0)
}

impl MemberHealth {
    /// Whether a member in this state counts towards a majority.
    pub fn counts(self) -> bool {
        self == MemberHealth::KeepsUp
    }

    /// Whether a member in this state answers heartbeats, which is enough to confirm reads.
    fn is_in_touch(self) -> bool {
        matches!(self, MemberHealth::KeepsUp | MemberHealth::Behind | MemberHealth::Recovering | MemberHealth::DiskFull)
    }

    /// The health in words, after a name and "is".
    pub fn phrase(self) -> &'static str {
        match self {
            MemberHealth::KeepsUp => "connected to the leader",
            MemberHealth::Behind => "behind",
            MemberHealth::Silent => "not connected to the leader",
            MemberHealth::Down => "down",
            MemberHealth::Paused => "paused",
            MemberHealth::Recovering => "recovering lost entries",
            MemberHealth::DiskFull => "low on disk space",
            MemberHealth::Unknown => "unknown",
        }
    }
}

/// Number of voters that may fail while those left are still a majority of every set, whichever voters fail. Only
/// voters for which `counts` returns true are counted. None if they are no majority even now.
pub fn spare(voter_sets: &[Vec<NodeId>], counts: impl Fn(NodeId) -> bool) -> Option<usize> {
    let of_one = |voters: &Vec<NodeId>| {
        let counted = voters.iter().filter(|id| counts(**id)).count();
        counted.checked_sub(majority(voters.len()))
    };
    voter_sets.iter().map(of_one).min().flatten()
}

impl Known {
    /// Takes in the facts that a member reports about itself and its links.
    pub fn hear(&mut self, status: &NodeStatus) {
        if status.state == super::NodeState::Recovering {
            self.against.insert(status.id, MemberHealth::Recovering);
        } else if status.disk_low {
            self.against.insert(status.id, MemberHealth::DiskFull);
        }
        let cut = status.cut.from.iter().chain(&status.cut.to);
        status.apart_from.iter().chain(cut).for_each(|other| self.part(status.id, *other));
    }

    /// Notes that two members cannot talk to each other.
    pub fn part(&mut self, one: NodeId, other: NodeId) {
        self.apart.insert((one.min(other), one.max(other)));
    }
}

impl Judgement {
    /// The judgement with the leader's status.
    pub fn by_leader(status: &NodeStatus, known: &Known) -> Judgement {
        let leader = status.name.as_str();
        let stands = |id: NodeId| {
            let own = (id == status.id && status.disk_low).then_some(MemberHealth::DiskFull);
            known.against.get(&id).copied().or(own).unwrap_or_else(|| standing(status, id))
        };
        let mut judged = Judgement::of_voters(status, stands);
        judged.apart.clone_from(&known.apart);
        // The right to go on alone commits nothing: the leader must have used it. Beside a voter with a full disk, it does
        // that only for the next write.
        let is_beside_full =
            judged.voters.iter().any(|voter| voter.id != status.id && voter.standing == MemberHealth::DiskFull);
        let is_alone =
            status.witness.as_ref().is_some_and(|witness| witness.is_alone || is_beside_full && witness.is_usable());
        let is_quorum = |counts: fn(MemberHealth) -> bool| {
            let counts = |id| counts(judged.standing(id));
            if is_alone { judged.spare(counts) } else { spare(&judged.voter_sets, counts) }.is_some()
        };
        let (commits, heard) = (is_quorum(MemberHealth::counts), is_quorum(MemberHealth::is_in_touch));
        let spare = judged.spare(|id| judged.standing(id).counts()).filter(|_| commits);
        let short = status
            .problems
            .iter()
            .find(|problem| problem.code == Code::MemoryShort && problem.severity == Severity::Error);
        let refusal = refusal(status);
        let because = if !status.quorum_contact {
            Some(format!("{leader} is the leader but has lost contact with a majority"))
        } else if status.disk_low {
            Some(format!("{leader} is the leader, and its disk is nearly full"))
        } else if let Some(short) = short {
            judged.fix = Some(short.fix.clone());
            Some(format!("{leader} is the leader, and there is not enough memory for new entries"))
        } else if let Some(refusal) = refusal {
            judged.fix = Some(format!("follow the advice for {}", refusal.code).into());
            Some(format!("{leader} is the leader, and refuses reads and writes"))
        } else if spare.is_none() {
            let counted = judged.voters.iter().filter(|voter| voter.standing.counts()).count();
            Some(format!("only {counted} of {} voters keep up with {leader}, the leader", judged.voters.len()))
        } else {
            None
        };
        judged.takes_reads = Some(status.quorum_contact && heard && refusal.is_none());
        judged.takes_writes = Some(because.is_none());
        judged.can_lose = Some(match spare {
            Some(spare) if because.is_none() => judged.can_lose_among(spare),
            _ => 0,
        });
        judged.because = because;
        judged
    }

    /// The judgement when no leader answers, by the newest status that there is. `is_idle` returns true for nodes that
    /// are known to neither lead nor follow.
    pub fn without_leader(newest: &NodeStatus, known: &Known, is_idle: impl Fn(NodeId) -> bool) -> Judgement {
        let mut judged =
            Judgement::of_voters(newest, |id| known.against.get(&id).copied().unwrap_or(MemberHealth::Unknown));
        let witness = newest.witness.as_ref();
        // A node that cannot read the witness does not know whether the other voter has gone on alone.
        let rest = match witness.is_some_and(|witness| !witness.is_usable()) {
            true => Judgement { alone: judged.voter_sets.concat(), ..judged.clone() }.spare(|id| !is_idle(id)),
            false => judged.spare(|id| !is_idle(id)),
        };
        let witness = witness.filter(|_| matches!(judged.voter_sets.as_slice(), [voters] if voters.len() == 2));
        let named = newest.leader.filter(|id| *id != newest.id && !is_idle(*id));
        let named = named.and_then(|id| newest.members.iter().find(|member| member.id == id));
        judged.because = Some(match named {
            Some(leader) if rest.is_some() => {
                format!("according to {1}, {0} is the leader, but it does not answer here", leader.name, newest.name)
            }
            _ => match judged.voters.iter().find(|voter| judged.alone == [voter.id] && voter.id != newest.id) {
                Some(Voter { name: owner, .. }) => {
                    format!("{owner} has continued alone, according to the witness, so {} waits for it", newest.name)
                }
                None => match witness {
                    Some(witness) if witness.problem.is_some() || witness.is_overdue() => {
                        format!("no reachable node is the leader, and {} cannot use the witness", newest.name)
                    }
                    Some(witness) if newest.last < witness.last => {
                        format!(
                            "{} lacks committed entries, according to the witness, so it cannot continue alone",
                            newest.name
                        )
                    }
                    _ => "no reachable node is the leader".to_owned(),
                },
            },
        });
        if rest.is_none() {
            judged = judged.closed();
        }
        judged
    }

    /// The judgement when no node answers, by the voters that are known from other sources.
    pub fn unanswered(voters: Vec<(NodeId, String)>, voter_sets: Vec<Vec<NodeId>>, known: &Known) -> Judgement {
        let standing = |id| known.against.get(&id).copied().unwrap_or_default();
        let voters = voters.into_iter().map(|(id, name)| Voter { id, name, standing: standing(id) }).collect();
        let because = Some("no node answers".to_owned());
        let judged = Judgement { voters, voter_sets, because, ..Judgement::default() };
        let may_run = |id| !matches!(judged.standing(id), MemberHealth::Down | MemberHealth::Paused);
        match judged.voter_sets.is_empty() || spare(&judged.voter_sets, may_run).is_some() {
            true => judged,
            false => judged.closed(),
        }
    }

    /// The same judgement for a cluster that certainly takes neither writes nor reads.
    fn closed(self) -> Judgement {
        Judgement { takes_writes: Some(false), takes_reads: Some(false), can_lose: Some(0), ..self }
    }

    fn of_voters(status: &NodeStatus, standing: impl Fn(NodeId) -> MemberHealth) -> Judgement {
        let members = || status.members.iter().filter(|member| member.is_voter());
        let voters = members().map(|one| Voter { id: one.id, name: one.name.clone(), standing: standing(one.id) });
        let voter_sets = match status.voter_sets.is_empty() {
            true => vec![members().map(|one| one.id).collect()],
            false => status.voter_sets.clone(),
        };
        let alone = status.witness.as_ref().map_or_else(Vec::new, |witness| match witness.owner {
            _ if witness.is_alone => vec![status.id],
            _ if !witness.is_usable() => Vec::new(),
            Some(owner) => vec![owner],
            None => voter_sets.concat(),
        });
        Judgement { voters: voters.collect(), voter_sets, alone, ..Judgement::default() }
    }

    /// Notes that a voter cannot use the witness, or has not reported that it can.
    pub fn note_without_witness(&mut self, voter: NodeId) {
        self.alone.retain(|id| *id != voter);
        self.recount();
    }

    /// Notes from the report of a member whether it refuses reads and writes.
    pub fn note_refusal(&mut self, status: &NodeStatus) {
        if refusal(status).is_some() {
            self.refusing.insert(status.id);
            self.recount();
        }
    }

    /// Whether other voters keep up, but only this one serves clients.
    pub fn is_last_to_serve(&self, node: &str) -> bool {
        let counted = self.voters.iter().filter(|voter| voter.standing.counts());
        let (refusing, serving): (Vec<_>, Vec<_>) = counted.partition(|voter| self.refusing.contains(&voter.id));
        !refusing.is_empty() && matches!(serving.as_slice(), [last] if last.name == node)
    }

    fn recount(&mut self) {
        if self.takes_writes == Some(true) {
            let spare = self.spare(|id| self.standing(id).counts());
            self.can_lose = Some(spare.map_or(0, |spare| self.can_lose_among(spare)));
        }
    }

    /// Whether this voter goes on when the other one of two is gone.
    pub fn can_go_on_alone(&self, voter: NodeId) -> bool {
        self.alone.contains(&voter)
    }

    /// `spare`, where one of two voters may be enough.
    fn spare(&self, counts: impl Fn(NodeId) -> bool) -> Option<usize> {
        let of_one = |voters: &Vec<NodeId>| {
            let counted: Vec<NodeId> = voters.iter().copied().filter(|id| counts(*id)).collect();
            let is_enough = |id: &NodeId| is_pair_with(voters, *id) && self.alone.contains(id);
            match counted.len() {
                count if count > 0 && counted.iter().all(is_enough) => Some(count - 1),
                count => count.checked_sub(majority(voters.len())),
            }
        };
        self.voter_sets.iter().map(of_one).min().flatten()
    }

    pub fn standing(&self, id: NodeId) -> MemberHealth {
        self.voters.iter().find(|voter| voter.id == id).map_or(MemberHealth::Unknown, |voter| voter.standing)
    }

    /// Pairs of voters that count but cannot talk to each other, by name. They can make `can_lose` smaller.
    pub fn disconnected(&self) -> impl Iterator<Item = (&str, &str)> {
        let name = |id: NodeId| self.voters.iter().find(|one| one.id == id && one.standing.counts());
        self.apart.iter().filter_map(move |(one, other)| Some((name(*one)?.name.as_str(), name(*other)?.name.as_str())))
    }

    /// Whether writes continue without this member. Always true for members without a vote.
    pub fn can_spare(&self, id: NodeId) -> bool {
        let is_voter = self.voters.iter().any(|voter| voter.id == id);
        !is_voter || self.takes_writes == Some(true) && self.works_without(&[id])
    }

    /// Number of voters that may fail, whichever they are. It is `spare` if all voters serve and reach each other.
    /// Otherwise tries each choice of failed voters: one of the others must still reach a majority.
    fn can_lose_among(&self, spare: usize) -> usize {
        let counted: Vec<NodeId> = self.voters.iter().filter(|one| one.standing.counts()).map(|one| one.id).collect();
        let has_uncounted = |(one, other): &(NodeId, NodeId)| !counted.contains(one) || !counted.contains(other);
        if self.refusing.is_empty() && self.apart.iter().all(has_uncounted) {
            return spare;
        }
        let chosen =
            |set: u32| (0_u32..).zip(&counted).filter(move |(place, _)| set >> place & 1 == 1).map(|(_, id)| *id);
        let few = (1..1_u32 << counted.len()).filter(|set| set.count_ones() as usize <= spare);
        let fatal = few.filter(|set| !self.works_without(&chosen(*set).collect::<Vec<_>>()));
        fatal.map(|set| set.count_ones() as usize - 1).min().unwrap_or(spare)
    }

    fn works_without(&self, lost: &[NodeId]) -> bool {
        let are_apart = |one: NodeId, other: NodeId| self.apart.contains(&(one.min(other), one.max(other)));
        let is_left = |id: NodeId| self.standing(id).counts() && !lost.contains(&id);
        let could_lead = |leader: NodeId| self.spare(|id| is_left(id) && !are_apart(leader, id));
        let mut serving = self.voters.iter().filter(|voter| !self.refusing.contains(&voter.id));
        serving.any(|voter| is_left(voter.id) && could_lead(voter.id).is_some())
    }
}

/// The problem because of which a node serves nothing.
fn refusal(status: &NodeStatus) -> Option<&Problem> {
    status.problems.iter().find(|problem| problem.blocks_at(Gate::Permit, &status.name))
}

/// The health of a member, as its leader reports it.
pub fn standing(leader: &NodeStatus, id: NodeId) -> MemberHealth {
    leader.standings.iter().find(|(member, _)| *member == id).map_or(MemberHealth::Unknown, |(_, standing)| *standing)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::{MemberKind, MemberStatus, WitnessFacts};

    /// Judges a cluster that n1 leads, with one voter for each of `standings`.
    fn judged(standings: &[MemberHealth], voter_sets: &[&[u64]], apart: &[(u64, u64)]) -> Judgement {
        let ids = || (1..=standings.len() as u64).map(NodeId);
        let member =
            |id: NodeId| MemberStatus { id, name: id.to_string(), role: MemberKind::Voter, ..Default::default() };
        let status = NodeStatus {
            id: NodeId(1),
            name: "n1".to_owned(),
            quorum_contact: true,
            members: ids().map(member).collect(),
            standings: ids().zip(standings.iter().copied()).collect(),
            voter_sets: voter_sets.iter().map(|set| set.iter().copied().map(NodeId).collect()).collect(),
            ..NodeStatus::default()
        };
        let mut known = Known::default();
        apart.iter().for_each(|(one, other)| known.part(NodeId(*one), NodeId(*other)));
        Judgement::by_leader(&status, &known)
    }

    fn verdict(judged: &Judgement) -> (Option<bool>, Option<usize>) {
        (judged.takes_writes, judged.can_lose)
    }

    #[test]
    fn only_voters_that_keep_up_count() {
        use MemberHealth::{Behind, DiskFull, KeepsUp, Paused, Recovering, Silent, Unknown};
        assert_eq!(verdict(&judged(&[KeepsUp; 3], &[], &[])), (Some(true), Some(1)));
        for other in [Behind, Silent, Paused, Recovering, DiskFull, Unknown] {
            assert_eq!(verdict(&judged(&[KeepsUp, KeepsUp, other], &[], &[])), (Some(true), Some(0)), "{other:?}");
            let alone = judged(&[KeepsUp, other, other], &[], &[]);
            assert_eq!(verdict(&alone), (Some(false), Some(0)), "{other:?}");
            assert_eq!(alone.because.as_deref(), Some("only 1 of 3 voters keep up with n1, the leader"));
        }
        assert_eq!(verdict(&judged(&[KeepsUp, KeepsUp, KeepsUp, KeepsUp, Silent], &[], &[])), (Some(true), Some(1)));
    }

    #[test]
    fn one_of_two_voters_takes_writes_only_once_it_has_gone_on_alone() {
        let member = |id| MemberStatus { id: NodeId(id), role: MemberKind::Voter, ..MemberStatus::default() };
        let members = (1..=2).map(member).collect();
        let status = NodeStatus { id: NodeId(1), members, quorum_contact: true, ..NodeStatus::default() };
        let judged = |other, is_alone| {
            let status = NodeStatus {
                standings: vec![(NodeId(1), MemberHealth::KeepsUp), (NodeId(2), other)],
                witness: Some(WitnessFacts { version: 1, is_alone, ..WitnessFacts::default() }),
                ..status.clone()
            };
            verdict(&Judgement::by_leader(&status, &Known::default()))
        };
        assert_eq!(judged(MemberHealth::KeepsUp, false), (Some(true), Some(1)));
        for other in [MemberHealth::Silent, MemberHealth::DiskFull, MemberHealth::Recovering] {
            assert_eq!(judged(other, false), (Some(other == MemberHealth::DiskFull), Some(0)), "{other:?}");
            assert_eq!(judged(other, true), (Some(true), Some(0)), "{other:?}");
        }
    }

    #[test]
    fn both_halves_of_a_joint_configuration_count() {
        use MemberHealth::{KeepsUp, Silent};
        let both: [&[u64]; 2] = [&[1, 2, 3, 4, 5], &[1, 2, 3]];
        assert_eq!(verdict(&judged(&[KeepsUp; 5], &both, &[])), (Some(true), Some(1)));
        let without = |id: usize| {
            let mut standings = [KeepsUp; 5];
            standings[id - 1] = Silent;
            verdict(&judged(&standings, &both, &[]))
        };
        assert_eq!(without(3), (Some(true), Some(0)), "the smaller half has two of three left");
        assert_eq!(without(5), (Some(true), Some(1)));
    }

    #[test]
    fn the_remaining_voters_must_be_able_to_reach_each_other() {
        use MemberHealth::KeepsUp;
        assert_eq!(verdict(&judged(&[KeepsUp; 3], &[], &[(2, 3)])), (Some(true), Some(0)), "no leader without n1");
        assert_eq!(verdict(&judged(&[KeepsUp; 5], &[], &[(4, 5)])), (Some(true), Some(2)));
        assert_eq!(verdict(&judged(&[KeepsUp; 5], &[], &[(2, 3), (2, 4), (3, 4)])), (Some(true), Some(1)));
    }

    #[test]
    fn a_node_can_be_spared_when_the_others_suffice() {
        use MemberHealth::{Behind, KeepsUp};
        let spared = |standings: &[MemberHealth]| {
            let judged = judged(standings, &[], &[]);
            (1..=standings.len() as u64 + 1).filter(|id| judged.can_spare(NodeId(*id))).collect::<Vec<_>>()
        };
        assert_eq!(spared(&[KeepsUp; 3]), [1, 2, 3, 4], "node 4 has no vote");
        assert_eq!(spared(&[KeepsUp, KeepsUp, Behind]), [3, 4]);
        assert_eq!(spared(&[KeepsUp, Behind, Behind]), [4], "all are needed to write again");
        assert_eq!(spared(&[KeepsUp; 2]), [3]);
    }

    #[test]
    fn a_leader_with_a_full_disk_takes_only_reads_and_one_without_a_majority_takes_nothing() {
        let member = |id| MemberStatus { id: NodeId(id), role: MemberKind::Voter, ..MemberStatus::default() };
        let judged = |disk_low, quorum_contact| {
            let (name, members) = ("n1".to_owned(), (1..=3).map(member).collect());
            let (id, election_timeout_ms) = (NodeId(1), 500);
            let status = NodeStatus {
                id,
                name,
                members,
                election_timeout_ms,
                disk_low,
                quorum_contact,
                standings: (1..=3).map(|id| (NodeId(id), MemberHealth::KeepsUp)).collect(),
                ..NodeStatus::default()
            };
            let judged = Judgement::by_leader(&status, &Known::default());
            (judged.takes_writes, judged.takes_reads, judged.can_lose)
        };
        assert_eq!(judged(false, true), (Some(true), Some(true), Some(1)));
        assert_eq!(judged(true, true), (Some(false), Some(true), Some(0)));
        assert_eq!(judged(false, false), (Some(false), Some(false), Some(0)));
    }

    #[test]
    fn without_a_leader_it_is_unknown_unless_too_few_are_left_to_have_one() {
        let member = |id: u64| MemberStatus {
            id: NodeId(id),
            name: format!("n{id}"),
            role: MemberKind::Voter,
            ..MemberStatus::default()
        };
        let status = NodeStatus {
            id: NodeId(2),
            name: "n2".to_owned(),
            leader: Some(NodeId(1)),
            members: (1..=3).map(member).collect(),
            ..NodeStatus::default()
        };
        let judged = |idle: &[u64]| Judgement::without_leader(&status, &Known::default(), |id| idle.contains(&id.0));
        let unknown = judged(&[]);
        assert_eq!((unknown.takes_writes, unknown.can_lose), (None, None));
        assert_eq!(unknown.because.as_deref(), Some("according to n2, n1 is the leader, but it does not answer here"));
        assert_eq!(judged(&[1]).takes_writes, None, "n3 may lead by now");
        assert_eq!((judged(&[1, 2]).takes_writes, judged(&[1, 2]).can_lose), (Some(false), Some(0)));
    }
}
