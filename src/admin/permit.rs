//! The permit to stop a node. There is one for the whole cluster, and it is granted only if a majority remains.
//!
//! A health check alone races: two callers each see a healthy cluster, and each stops a node. So the permit is a key,
//! taken with a compare-and-set. Being a key, it also works while members run an older version. Its holder may end with
//! the machine that it reboots. Therefore a permit is used up once its node has restarted and keeps up again, and it
//! expires after its TTL.
//!
//! A caller that takes the vote of a node needs the permit, too, because another holder may count on that vote. It does
//! not wait for one who may stop the same node. Both hold the permit then, and it is free once both are done.

use std::time::Duration;

use raftctl_client::view::{ClusterView, MemberView};
use raftctl_diagnostic::advice::{last_resort, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::judgement::MemberHealth;
use raftctl_kv::state_machine::{Operation, Test};
use raftctl_raft::Index;
use serde::{Deserialize, Serialize};

use crate::errors::failure;
use crate::{Admin, Event, REQUEST_TIMEOUT, Requests, WriteOutcome};

pub const KEY: &str = "raftctl/stop-permit";

/// Default lifetime of a permit, enough for a reboot.
pub const TTL: Duration = Duration::from_secs(600);

/// Pause between two attempts.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Time to wait for the status of silent members.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// Time for the other voters to get the permit's entry.
const ENTRY_TIMEOUT: Duration = Duration::from_secs(3);

/// Attempts to give the permit back. Its other holder may change the key at the same time.
const RETURN_ATTEMPTS: usize = 3;

/// Name of the request in error messages.
pub const REQUEST: &str = "the request for the permit to stop a node";

/// The value of the key, as JSON. Version 0.4.0 reads and writes only the first three fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Permit {
    node: String,
    /// The start time of the node's process when the permit was granted. None if the node did not answer, or is leaving:
    /// then no restart uses the permit up.
    started: Option<String>,
    holder: String,
    #[serde(default = "default_ttl_ms")]
    ttl_ms: u64,
    /// Whether the holder takes the node's vote.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_leaving: bool,
    /// The permit that another caller already had to stop the leaving node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    shared_with: Option<Box<Permit>>,
}

/// A request for the permit.
#[derive(Clone, Copy, Debug)]
pub struct PermitRequest<'a> {
    pub node: &'a str,
    /// The caller, in words. It may replace its own permit, so two callers with one name must never run at once.
    pub holder: &'a str,
    pub ttl: Duration,
    pub purpose: Purpose,
    /// Time to wait for other holders, and for the other members to keep up.
    pub wait: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Stop,
    /// The caller is the node's own pod, so it carries out the permit that anyone has to stop this node.
    StopItself,
    /// The node loses its vote, and does not stop. The leader itself checks that a majority remains then.
    Leave,
    /// The caller only asks, and gets nothing.
    Ask,
}

impl Permit {
    fn is_used_up(&self, report: &ClusterView) -> bool {
        let Some(member) = member(report, &self.node) else { return report.writable };
        let is_behind = report.judgement.voters.iter().any(|voter| voter.name == self.node && !voter.standing.counts());
        report.writable && member.reachable && !is_behind && self.started.is_some() && member.started != self.started
    }

    /// The permit of each holder.
    fn parts(&self) -> impl Iterator<Item = &Permit> {
        [self].into_iter().chain(self.shared_with.as_deref())
    }

    fn blocks(&self, request: &PermitRequest<'_>) -> bool {
        let stops_same_node = !self.is_leaving && self.node == request.node;
        let may_share = stops_same_node && matches!(request.purpose, Purpose::StopItself | Purpose::Leave);
        self.holder != request.holder && !may_share
    }

    /// The key has one lease, which must last for both holders.
    fn writes(&self) -> Vec<Operation> {
        let value = serde_json::to_vec(self).expect("a permit is plain data");
        let ttl_ms = self.parts().map(|part| part.ttl_ms).fold(0, u64::max);
        vec![Operation::Put { value }, Operation::Lease { ttl_ms }]
    }
}

fn milliseconds(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn default_ttl_ms() -> u64 {
    milliseconds(TTL)
}

impl<R: Requests> Admin<'_, R> {
    /// Waits for the permit. Fails with the last refusal if it was not granted in time.
    pub async fn take_permit(&mut self, request: &PermitRequest<'_>) -> Result<(), Failure> {
        let deadline = self.requests.now().saturating_add(request.wait);
        let mut is_waiting = false;
        while let Some(refusal) = self.try_permit(request).await? {
            if self.requests.now() >= deadline {
                return Err(refusal);
            }
            if !is_waiting {
                is_waiting = true;
                let cause = refusal.cause.unwrap_or_default();
                self.emit(Event::WaitingForPermit { node: request.node.to_owned(), cause });
            }
            self.requests.pause(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// `take_permit` for restarts, which must remain possible with any limits: if the permit is too large for the
    /// cluster, the node stops without it.
    pub async fn take_permit_if_it_fits(&mut self, request: &PermitRequest<'_>) -> Result<(), Failure> {
        match self.take_permit(request).await {
            Err(failure) if failure.code == Code::TooLarge => {
                self.emit(Event::StopsWithoutPermit { node: request.node.to_owned(), cause: failure.what });
                Ok(())
            }
            taken => taken,
        }
    }

    /// Asks for the permit once. Returns the refusal, or none if it was granted.
    pub async fn try_permit(&mut self, request: &PermitRequest<'_>) -> Result<Option<Failure>, Failure> {
        let PermitRequest { node, holder, ttl, purpose, .. } = *request;
        let mut report = self.requests.report(STATUS_TIMEOUT).await?;
        if report.judgement.is_last_to_serve(node) {
            return Ok(Some(refused(node).cause("no other voter serves clients").fix(raftctl("status"))));
        }
        if purpose != Purpose::Leave
            && let Some(refusal) = lacks_majority(&report, node)
        {
            return Ok(Some(refusal));
        }
        // A rollout goes by the numbers of the pods, and may be the one that repairs the other programs.
        if purpose != Purpose::StopItself
            && let Some(refusal) = has_last_program(&report, node)
        {
            return Ok(Some(refusal));
        }
        let stored = self.read_permit().await?;
        let parts = || stored.iter().flat_map(|(permit, _)| permit.parts());
        if parts().any(|part| part.is_used_up(&report)) {
            // The permit may be newer than the report, and so may be its node's process.
            report = self.requests.report(STATUS_TIMEOUT).await?;
        }
        let in_force = || parts().filter(|part| !part.is_used_up(&report));
        // Of two holders, the refusal names the one whose permit its advice would cancel.
        if let Some(other) = in_force().filter(|part| part.blocks(request)).last() {
            return Ok(Some(held_by_another(&report, node, other)));
        }
        if purpose != Purpose::Leave
            && let Some(doubts) = witness_doubts(&report)
        {
            self.emit(Event::WitnessDoubts(doubts));
        }
        if purpose == Purpose::Ask {
            return Ok(None);
        }
        let is_leaving = purpose == Purpose::Leave;
        let permit = Permit {
            node: node.to_owned(),
            started: member(&report, node).and_then(|member| member.started.clone()).filter(|_| !is_leaving),
            holder: holder.to_owned(),
            ttl_ms: milliseconds(ttl),
            is_leaving,
            shared_with: in_force().find(|part| is_leaving && part.holder != holder).cloned().map(Box::new),
        };
        let is_unchanged = stored.map_or(Test::Exists(false), |(_, revision)| Test::Revision(revision.0));
        self.claim_permit(&permit, is_unchanged).await
    }

    /// Writes the permit if `is_unchanged` holds for its key, and keeps it if a majority remains. Returns the refusal.
    async fn claim_permit(&mut self, permit: &Permit, is_unchanged: Test) -> Result<Option<Failure>, Failure> {
        let Some(entry) = self.write_permit_if(is_unchanged, permit.writes()).await? else {
            return Ok(Some(refused(&permit.node).cause("another caller has just taken it").fix("try again")));
        };
        if permit.is_leaving {
            return Ok(None);
        }
        let refusal = self.confirm_permit(permit, entry).await?;
        if refusal.is_some() {
            self.return_permit(|node, holder| node == permit.node && holder == permit.holder).await?;
        }
        Ok(refusal)
    }

    /// The refusal unless a majority without the node has the permit's entry. Another holder may have come and gone since
    /// the first check, and the leader takes some election timeouts to notice a voter that was cut off.
    async fn confirm_permit(&mut self, permit: &Permit, entry: Index) -> Result<Option<Failure>, Failure> {
        let node = &permit.node;
        let deadline = self.requests.now() + ENTRY_TIMEOUT;
        loop {
            let mut report = self.requests.report(STATUS_TIMEOUT).await?;
            if permit.started.is_some() && member(&report, node).is_some_and(|member| member.started != permit.started)
            {
                // Others would take the permit for used up.
                return Ok(Some(refused(node).cause("it has just stopped or restarted").fix("try again")));
            }
            for voter in report.judgement.voters.iter_mut().filter(|voter| voter.standing.counts()) {
                let has_entry = report.matched.get(&voter.id).is_some_and(|matched| *matched >= entry);
                if !has_entry && Some(&voter.name) != report.leader.as_ref() {
                    voter.standing = MemberHealth::Behind;
                }
            }
            match lacks_majority(&report, node) {
                Some(_) if self.requests.now() < deadline => self.requests.pause(POLL_INTERVAL / 4).await,
                refusal => return Ok(refusal),
            }
        }
    }

    /// Gives the permit back if `is_meant` accepts its node and its holder. Returns whether there was such a permit.
    /// Of two holders, only one gives it back: the one that may stop the node, if both are meant.
    pub async fn return_permit(&mut self, is_meant: impl Fn(&str, &str) -> bool) -> Result<bool, Failure> {
        for _ in 0..RETURN_ATTEMPTS {
            let Some((mut permit, revision)) = self.read_permit().await? else { return Ok(false) };
            let operations = match permit.shared_with.take() {
                Some(other) if is_meant(&other.node, &other.holder) => permit.writes(),
                _ if !is_meant(&permit.node, &permit.holder) => return Ok(false),
                Some(other) => other.writes(),
                None => vec![Operation::Delete],
            };
            if self.write_permit_if(Test::Revision(revision.0), operations).await?.is_some() {
                return Ok(true);
            }
        }
        Err(Failure::new(Code::NoEffect, "the permit to stop a node was not returned")
            .cause("other callers keep changing it")
            .fix("try again"))
    }

    /// The permit that is out, and the revision of its key.
    async fn read_permit(&mut self) -> Result<Option<(Permit, Index)>, Failure> {
        let timeout = self.timeout_or(REQUEST_TIMEOUT);
        let read = self.requests.read(KEY, timeout).await;
        let Some(stored) = read.map_err(|error| failure(REQUEST, &error))? else { return Ok(None) };
        let permit = serde_json::from_slice(&stored.value).map_err(|_| {
            Failure::new(Code::StopRefused, format!("the key {KEY} is not a permit to stop a node"))
                .cause("a client has written it, but raftctl needs this name")
                .fix(("save its value under another key, then: ", raftctl("submit delete").with(KEY)))
        })?;
        Ok(Some((permit, stored.revision)))
    }

    /// Returns the entry of the write if the test held.
    async fn write_permit_if(&mut self, test: Test, operations: Vec<Operation>) -> Result<Option<Index>, Failure> {
        let timeout = self.timeout_or(REQUEST_TIMEOUT);
        let written = self.requests.write_if(KEY, test, operations, timeout).await;
        match written.map_err(|error| failure(REQUEST, &error))? {
            WriteOutcome::Applied(entry) => Ok(Some(entry)),
            WriteOutcome::TestFailed => Ok(None),
            WriteOutcome::TooLarge => {
                Err(Failure::new(Code::TooLarge, format!("{REQUEST} is too large"))
                    .fix("raise `limits.max_value_size`"))
            }
        }
    }
}

/// Whether the voters that keep up are a majority without this node. Restarts and stop permits share this rule.
pub fn can_spare(report: &ClusterView, node: &str) -> bool {
    let voter = report.judgement.voters.iter().find(|voter| voter.name == node);
    // If no node answers, no voters are known. The cluster may work all the same.
    report.any_reachable() && voter.is_none_or(|voter| report.judgement.can_spare(voter.id))
}

/// What keeps a voter of a pair from relying on the witness.
pub fn witness_doubts(report: &ClusterView) -> Option<String> {
    let witness = report.witness.as_ref().filter(|witness| witness.used && !witness.doubts.is_empty())?;
    Some(witness.doubts.join("; "))
}

fn member<'a>(report: &'a ClusterView, node: &str) -> Option<&'a MemberView> {
    report.members.iter().find(|member| member.name == node)
}

fn refused(node: &str) -> Failure {
    Failure::new(Code::StopRefused, format!("{node} may not be stopped now"))
}

/// The refusal for `node` while another caller has the permit.
fn held_by_another(report: &ClusterView, node: &str, other: &Permit) -> Failure {
    let wait = if other.is_leaving {
        format!("wait until {} is removed or demoted", other.node)
    } else if other.node == node && member(report, node).is_some_and(|member| !member.reachable) {
        format!("{node} does not answer, so that caller may have stopped it already")
    } else if other.node == node {
        "let that caller stop it".to_owned()
    } else if other.started.is_some() {
        format!("wait until {} has restarted", other.node)
    } else {
        format!("{} was down when it got the permit, so wait until that expires", other.node)
    };
    let cancel = raftctl("member allow-stop").with(&other.node).with("--cancel");
    refused(node)
        .cause(format!("{} has it for {}", other.holder, other.node))
        .fix((format!("{wait}; if that caller will not stop {}: ", other.node), last_resort(cancel)))
}

/// The refusal for the only node on which the user's program works, if others should run it, too.
fn has_last_program(report: &ClusterView, node: &str) -> Option<Failure> {
    let others: Vec<_> = report.programs.iter().filter(|(name, _)| *name != node).collect();
    let is_last = report.programs.get(node)?.down.is_none() && others.iter().all(|(_, program)| program.down.is_some());
    let (other, _) = others.first().filter(|_| is_last)?;
    Some(
        refused(node)
            .cause("the program works on no other node")
            .fix((format!("repair it on {other} first; see "), raftctl("status"))),
    )
}

/// The refusal unless the cluster stays writable without `node`.
fn lacks_majority(report: &ClusterView, node: &str) -> Option<Failure> {
    if !report.writable {
        return Some(refused(node).cause("the cluster is not writable").fix(raftctl("status")));
    }
    if can_spare(report, node) {
        return None;
    }
    let voters = &report.judgement.voters;
    let missing = voters.iter().filter(|voter| !voter.standing.counts());
    let missing: Vec<String> = missing.map(|voter| format!("{} is {}", voter.name, voter.standing.phrase())).collect();
    Some(if !missing.is_empty() {
        refused(node).cause(format!("no majority would remain: {}", missing.join(", "))).fix(raftctl("status"))
    } else if voters.len() > 2 {
        refused(node).cause("no majority would remain").fix(raftctl("status"))
    } else if let Some(doubts) = witness_doubts(report) {
        refused(node).cause(doubts).fix(("repair the witness; see ", raftctl("status")))
    } else {
        refused(node).cause("the others are no majority").fix("add voters, or accept an outage")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{FakeCluster, finish};

    fn stop<'a>(node: &'a str, holder: &'a str) -> PermitRequest<'a> {
        PermitRequest { node, holder, ttl: TTL, purpose: Purpose::Stop, wait: Duration::ZERO }
    }

    /// The cause of the refusal, or none if the permit was granted.
    fn refusal(cluster: &mut FakeCluster, request: PermitRequest<'_>) -> Option<String> {
        finish(cluster.admin().take_permit(&request)).err().map(|failure| failure.cause.unwrap())
    }

    #[test]
    fn the_permit_is_held_until_its_node_has_restarted() {
        let cluster = &mut FakeCluster::of(3);
        assert_eq!(refusal(cluster, stop("n2", "a")), None);
        assert_eq!(refusal(cluster, stop("n3", "b")).unwrap(), "a has it for n2");
        assert_eq!(refusal(cluster, stop("n2", "a")), None, "a holder may replace its own permit");
        cluster.node("n2").starts += 1;
        assert_eq!(refusal(cluster, stop("n3", "b")), None);
    }

    #[test]
    fn a_majority_must_remain_unless_the_node_only_loses_its_vote() {
        let cluster = &mut FakeCluster::of(3);
        cluster.node("n3").is_up = false;
        assert!(refusal(cluster, stop("n2", "a")).unwrap().starts_with("no majority would remain: n3 is "));
        assert_eq!(cluster.stored, None);
        assert_eq!(refusal(cluster, PermitRequest { purpose: Purpose::Leave, ..stop("n2", "a") }), None);
        assert_eq!(refusal(&mut FakeCluster::of(2), stop("n2", "a")).unwrap(), "the others are no majority");
    }

    #[test]
    fn a_voter_that_was_just_cut_off_does_not_count() {
        let cluster = &mut FakeCluster::of(3);
        cluster.node("n3").gets_entries = false;
        assert!(refusal(cluster, stop("n2", "a")).unwrap().starts_with("no majority would remain: n3 is "));
        assert!(cluster.now >= ENTRY_TIMEOUT);
        assert_eq!(cluster.stored, None, "the permit was given back");
    }

    #[test]
    fn of_two_callers_that_saw_no_permit_only_the_first_gets_it() {
        let cluster = &mut FakeCluster::of(3);
        assert_eq!(refusal(cluster, stop("n2", "a")), None);
        cluster.reads_nothing = true;
        assert_eq!(refusal(cluster, stop("n3", "b")).unwrap(), "another caller has just taken it");
    }

    #[test]
    fn a_wait_is_reported_once_and_ends_in_time() {
        let cluster = &mut FakeCluster::of(3);
        assert_eq!(refusal(cluster, stop("n2", "a")), None);
        let wait = Duration::from_secs(2);
        assert!(refusal(cluster, PermitRequest { wait, ..stop("n3", "b") }).is_some());
        assert_eq!(cluster.now, wait);
        let waiting = Event::WaitingForPermit { node: "n3".to_owned(), cause: "a has it for n2".to_owned() };
        assert_eq!(cluster.events.take(), [waiting]);
    }

    #[test]
    fn asking_takes_nothing_and_a_pod_carries_out_the_permit_for_its_node() {
        let cluster = &mut FakeCluster::of(3);
        assert_eq!(refusal(cluster, PermitRequest { purpose: Purpose::Ask, ..stop("n3", "b") }), None);
        assert_eq!(refusal(cluster, stop("n2", "a")), None);
        assert!(refusal(cluster, stop("n2", "pod")).is_some());
        assert!(refusal(cluster, PermitRequest { purpose: Purpose::StopItself, ..stop("n3", "pod") }).is_some());
        assert_eq!(refusal(cluster, PermitRequest { purpose: Purpose::StopItself, ..stop("n2", "pod") }), None);
    }

    #[test]
    fn only_a_restart_goes_on_without_a_permit_that_is_too_large() {
        let cluster = &mut FakeCluster::of(3);
        cluster.value_size_max = 8;
        assert_eq!(finish(cluster.admin().take_permit(&stop("n2", "a"))).unwrap_err().code, Code::TooLarge);
        assert_eq!(finish(cluster.admin().take_permit_if_it_fits(&stop("n2", "a"))), Ok(()));
        assert!(matches!(cluster.events.take()[..], [Event::StopsWithoutPermit { .. }]));
    }

    #[test]
    fn a_vote_is_taken_only_while_no_other_node_may_stop() {
        let cluster = &mut FakeCluster::of(3);
        let leave = PermitRequest { purpose: Purpose::Leave, ..stop("n3", "b") };
        assert_eq!(refusal(cluster, stop("n2", "a")), None);
        assert_eq!(refusal(cluster, leave).unwrap(), "a has it for n2");
        assert_eq!(finish(cluster.admin().return_permit(|_, holder| holder == "b")), Ok(false));
        assert_eq!(finish(cluster.admin().return_permit(|node, _| node == "n2")), Ok(true));
        assert_eq!(refusal(cluster, leave), None);
    }

    fn leave<'a>(node: &'a str, holder: &'a str) -> PermitRequest<'a> {
        PermitRequest { purpose: Purpose::Leave, ttl: Duration::from_secs(30), ..stop(node, holder) }
    }

    #[test]
    fn a_change_that_has_failed_leaves_the_permit_to_its_other_holder() {
        let cluster = &mut FakeCluster::of(3);
        assert_eq!(refusal(cluster, PermitRequest { ttl: Duration::from_secs(7_200), ..stop("n2", "a") }), None);
        for _ in 0..2 {
            assert_eq!(refusal(cluster, leave("n2", "b")), None);
            assert_eq!(cluster.lease_ms, 7_200_000);
        }
        assert_eq!(refusal(cluster, stop("n3", "b")).unwrap(), "a has it for n2");
        assert_eq!(finish(cluster.admin().return_permit(|_, holder| holder == "b")), Ok(true));
        assert_eq!(refusal(cluster, stop("n3", "c")).unwrap(), "a has it for n2");
        cluster.node("n2").starts += 1;
        assert_eq!(refusal(cluster, stop("n3", "c")), None);
    }

    #[test]
    fn a_cancelled_stop_leaves_the_permit_to_the_change() {
        let cluster = &mut FakeCluster::of(3);
        assert_eq!(refusal(cluster, stop("n2", "a")), None);
        assert_eq!(refusal(cluster, leave("n2", "b")), None);
        assert_eq!(refusal(cluster, stop("n3", "c")).unwrap(), "a has it for n2");
        assert_eq!(finish(cluster.admin().return_permit(|node, _| node == "n2")), Ok(true));
        assert_eq!(refusal(cluster, stop("n3", "a")).unwrap(), "b has it for n2");
        assert_eq!(finish(cluster.admin().return_permit(|node, _| node == "n2")), Ok(true));
        assert_eq!(cluster.stored, None);
    }

    #[test]
    fn version_0_4_shares_the_key_in_both_directions() {
        let cluster = &mut FakeCluster::of(3);
        let value = br#"{"node":"n2","started":"0","holder":"a"}"#.to_vec();
        cluster.stored = Some(crate::StoredValue { value, revision: Index(0) });
        assert_eq!(refusal(cluster, stop("n3", "b")).unwrap(), "a has it for n2");
        assert_eq!(refusal(cluster, leave("n2", "b")), None);
        assert_eq!(cluster.lease_ms, default_ttl_ms());
        // That version ignores further fields, and no restart uses up a permit without a start time.
        assert!(cluster.stored.as_ref().unwrap().value.starts_with(br#"{"node":"n2","started":null,"holder":"b","#));
    }

    #[test]
    fn the_last_node_that_serves_neither_stops_nor_leaves() {
        let cluster = &mut FakeCluster::of(3);
        let ask = |node, purpose| PermitRequest { purpose, ..stop(node, "ann") };
        let tolerance = |mut cluster: &mut FakeCluster| finish(cluster.report(TTL)).unwrap().tolerates_failures;
        cluster.node("n2").report(Code::StateDamaged);
        assert_eq!(refusal(cluster, ask("n1", Purpose::Ask)), None);
        assert_eq!(tolerance(cluster), 1);

        cluster.node("n3").report(Code::StateDamaged);
        assert_eq!(tolerance(cluster), 0);
        for purpose in [Purpose::Stop, Purpose::StopItself, Purpose::Leave] {
            assert_eq!(refusal(cluster, ask("n1", purpose)).unwrap(), "no other voter serves clients");
            assert_eq!(refusal(cluster, ask("n2", purpose)), None, "a damaged node can be replaced");
        }

        cluster.node("n1").report(Code::StateDamaged);
        assert_eq!(refusal(cluster, ask("n2", Purpose::Ask)).unwrap(), "the cluster is not writable");
    }
}
