//! Finds out which nodes answer at the addresses that they advertise, from the reports of nodes that have connected to
//! them. Clients cannot reach a leader that most other nodes cannot reach, so it transfers its leadership to a node
//! that can be reached (R130). So does a leader that has moved to the address of a member that is down: until that
//! member reports another one, the configuration sends clients to the leader's old address.

use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::codec::contacts::{Contact, ProgramReport, WitnessReport};
use raftctl_raft::{Core, NodeId, Time, WitnessId, WitnessSeen};

use super::Members;

/// Number of election timeouts between two attempts to transfer the leadership for this reason.
const TRANSFER_PAUSE_TIMEOUTS: u32 = 10;

/// What nodes have reported about their connections and about themselves.
#[derive(Debug, Default)]
pub(crate) struct ContactReports {
    /// The reports of each node about the nodes with which it is connected, and about itself.
    reports: BTreeMap<NodeId, Vec<Contact>>,
    next_transfer: Time,
}

impl ContactReports {
    /// The nodes that have connected to `node` at its advertised address, each with whether it answered.
    fn reports_about(&self, node: NodeId) -> impl Iterator<Item = (NodeId, bool)> {
        let judged = self.reports.iter().flat_map(|(by, contacts)| contacts.iter().map(move |contact| (*by, contact)));
        judged
            .filter(move |(by, contact)| contact.id == node && *by != node)
            .filter_map(|(by, it)| Some((by, it.answers?)))
    }

    fn address_of(&self, node: NodeId) -> Option<&str> {
        let contact = self.reports.values().flatten().find(|contact| contact.id == node && !contact.address.is_empty());
        contact.map(|contact| contact.address.as_str())
    }

    /// The report of a node about its copy of the user's program.
    pub(crate) fn program_of(&self, node: NodeId) -> Option<&ProgramReport> {
        self.own(node)?.program.as_ref()
    }

    pub(super) fn witness_of(&self, node: NodeId) -> Option<WitnessReport> {
        self.own(node)?.witness
    }

    fn own(&self, node: NodeId) -> Option<&Contact> {
        self.reports.get(&node)?.iter().find(|contact| contact.id == node)
    }

    /// Whether a node reports that its disk has room for new entries.
    pub(super) fn has_room(&self, node: NodeId) -> bool {
        self.own(node).is_some_and(|contact| contact.has_room == Some(true))
    }

    /// Whether a node reports nothing that would make it a worse leader.
    pub(super) fn is_fit_to_lead(&self, node: NodeId) -> bool {
        let is_broken = |program: &ProgramReport| program.stuck.is_some() || program.out.is_some();
        self.own(node).is_none_or(|own| {
            !own.was_slow
                && !own.lacks_memory
                && own.has_room != Some(false)
                && !own.program.as_ref().is_some_and(is_broken)
        })
    }

    /// The round-trip time that `by` reports for its connection with `node`.
    pub(super) fn round_trip(&self, by: NodeId, node: NodeId) -> Option<Duration> {
        let contact = self.reports.get(&by)?.iter().find(|contact| contact.id == node)?;
        contact.round_trip_ms.map(|ms| Duration::from_millis(ms.into()))
    }

    /// The nodes that report that they have little memory left.
    pub(super) fn with_little_memory(&self) -> impl Iterator<Item = NodeId> {
        let own = self.reports.iter().flat_map(|(by, contacts)| contacts.iter().filter(|contact| contact.id == *by));
        own.filter(|contact| contact.lacks_memory).map(|contact| contact.id)
    }
}

impl Members {
    pub(crate) fn take_contacts(&mut self, now: Time, reports: BTreeMap<NodeId, Vec<Contact>>, core: &mut Core) {
        self.contact_reports.reports = reports;
        self.note_peers_memory(core);
        self.note_witness_versions(core);
        self.note_round_trips(now, core);
    }

    /// Whether a voter is heard, and would not hand the leadership back because its state is wrong.
    pub(crate) fn can_take_over(&self, now: Time, id: NodeId, core: &Core) -> bool {
        let checks = self.contact_reports.own(id).and_then(|own| own.checks.as_ref());
        core.config().is_voter(id) && self.is_heard(now, id, core) && checks.is_none_or(|checks| !checks.is_wrong)
    }

    /// What the other voter has seen in the witness counts like a read of this node. So this node refuses a copy of the
    /// object, to which the other one does not write (R146).
    fn note_witness_versions(&mut self, core: &mut Core) {
        let config = core.config();
        let Some(address) = config.witness().filter(|_| config.witness_id() != WitnessId::NONE) else { return };
        let reports = config.voters.iter().filter_map(|voter| self.contact_reports.witness_of(*voter));
        let newest = reports.filter(|report| report.id == config.witness_id()).map(|report| report.version).max();
        let seen = WitnessSeen::new(address, config.witness_id(), newest.unwrap_or_default());
        core.witness_was_seen(seen);
    }

    /// Whether more than half of the other voters could not connect to `node` at its advertised address, though they
    /// have a connection with it. If only a few could not, a firewall on their side may be the cause.
    pub(super) fn is_out_of_reach(&self, node: NodeId, core: &Core) -> bool {
        let config = core.config();
        let missed =
            self.contact_reports.reports_about(node).filter(|(by, answers)| !answers && config.is_voter(*by)).count();
        let others = config.members.iter().filter(|other| other.id != node && config.is_voter(other.id)).count();
        missed * 2 > others
    }

    /// Transfers the leadership when this node is out of reach and another voter is not. If no voter is known to be
    /// reachable, for example because all nodes are behind one NAT, this node stays the leader.
    pub(super) fn hand_over_out_of_reach(&mut self, now: Time, core: &mut Core) {
        if self.leading().is_none() || now < self.contact_reports.next_transfer || !self.may_transfer(core) {
            return;
        }
        let is_out_of_reach = self.is_out_of_reach(core.id(), core);
        if !is_out_of_reach && !self.is_own_address_taken(core) {
            return;
        }
        let is_reached = |node: NodeId| {
            let (mut answered, mut missed) = (0, 0);
            self.contact_reports
                .reports_about(node)
                .for_each(|(_, answers)| *if answers { &mut answered } else { &mut missed } += 1);
            answered > 0 && missed == 0
        };
        let is_better = |id: NodeId| match is_out_of_reach {
            true => is_reached(id) && self.is_at_listed_address(id, core) != Some(false),
            false => !self.is_out_of_reach(id, core) && self.is_at_listed_address(id, core) == Some(true),
        };
        let may_lead = |id: NodeId| self.can_take_over(now, id, core) && is_better(id);
        let transferee = core.peers().filter(|peer| may_lead(peer.id)).max_by_key(|peer| peer.matched);
        if let Some(transferee) = transferee.map(|peer| peer.id) {
            // If the core refuses, this node tries again after the pause.
            let _ = core.transfer(now, Some(transferee));
            self.contact_reports.next_transfer = now + self.settings.election_timeout * TRANSFER_PAUSE_TIMEOUTS;
        }
    }

    /// The problem of each member that does not answer at the address that it advertises.
    pub(crate) fn reach_problems(&self, core: &Core) -> Vec<Problem> {
        let config = core.config();
        let name = |id: NodeId| config.name_of(id);
        let problem = |id: NodeId| {
            let missed = self.contact_reports.reports_about(id).filter(|(_, answers)| !answers).map(|(by, _)| name(by));
            let missed = missed.collect::<Vec<_>>().join(" ");
            let address = self.contact_reports.address_of(id).filter(|_| !missed.is_empty())?;
            let severity = if self.is_out_of_reach(id, core) { Severity::Warning } else { Severity::Info };
            let message = format!("{missed} cannot reach {0} at {address}, the address that {0} advertises", name(id));
            let fix = (
                "allow UDP to that address, or start it with one that others can reach: ",
                raftctl("node").with("--advertise HOST:PORT"),
            );
            Some(Problem::new(Code::AddressUnreachable, severity, Some(&name(id)), message, fix))
        };
        config.members.iter().filter_map(|member| problem(member.id)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Input;
    use crate::testing::World;

    /// Each row: the node that has connected, the other node, and whether it answered.
    fn reports(rows: &[(u64, u64, bool)]) -> BTreeMap<NodeId, Vec<Contact>> {
        let mut reports: BTreeMap<NodeId, Vec<Contact>> = BTreeMap::new();
        for (by, id, answers) in rows {
            let (id, address) = (NodeId(*id), format!("h{id}:1"));
            let contact = Contact { id, address, answers: Some(*answers), ..Contact::default() };
            reports.entry(NodeId(*by)).or_default().push(contact);
        }
        reports
    }

    /// R130
    #[test]
    fn a_leader_that_others_cannot_reach_hands_over_only_to_a_voter_that_they_can_reach() {
        let (mut world, old) = World::led();
        let (one, other) = (old % 3 + 1, (old + 1) % 3 + 1);
        let leads = |world: &mut World| (1..=3).find(|id| world.replica(*id).is_leader());
        let stays = [
            reports(&[(one, old, false), (other, old, true), (old, one, true)]),
            reports(&[(one, old, false), (other, old, false)]),
            reports(&[(one, old, false), (other, old, false), (old, one, false), (old, other, false)]),
        ];
        for contacts in stays {
            world.step(old, Input::Contacts(contacts));
            world.pass(Duration::from_secs(1));
            assert_eq!(leads(&mut world), Some(old));
        }
        let only_other = [(one, old, false), (other, old, false), (old, other, true), (old, one, false)];
        world.step(old, Input::Contacts(reports(&only_other)));
        world.pass(Duration::from_secs(1));
        assert_eq!(leads(&mut world), Some(other));
        let problems = world.replica(old).reach_problems();
        let found: Vec<_> = problems.iter().map(|problem| (problem.severity, problem.node.clone())).collect();
        let mut expected =
            vec![(Severity::Warning, Some(format!("n{old}"))), (Severity::Info, Some(format!("n{one}")))];
        expected.sort_by(|one, other| one.1.cmp(&other.1));
        assert_eq!(found, expected, "{problems:?}");
    }
}
