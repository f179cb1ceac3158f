//! The permit to stop a node. There is one for the whole cluster, and it is granted only if a majority remains.
//!
//! A health check alone races: two callers each see a healthy cluster, and each stops a node. So the permit is a key,
//! taken with a compare-and-set. Being a key, it also works while members run an older version. Its holder may end with
//! the machine that it reboots. Therefore a permit is used up once its node has restarted and keeps up again, and it
//! expires after its TTL.

use std::time::{Duration, Instant};

use raftctl_client::Client;
use raftctl_client::view::ClusterReport;
use raftctl_cluster::plan::safety::can_spare;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::judgement::MemberHealth;
use raftctl_kv::api::{Consistency, MemberChange};
use raftctl_kv::state_machine::{Branch, Command, Condition, Operation, Outcome, Step, Test, Transaction, Update};
use raftctl_raft::Index;
use serde::{Deserialize, Serialize};

use crate::Context;
use crate::connection::{members, remote, status_report};

pub const KEY: &str = "raftctl/stop-permit";

/// Default lifetime of a permit, enough for a reboot.
pub const TTL: Duration = Duration::from_secs(600);

/// Lifetime of the permit of `take_vote`, whose holder may end at any time.
const VOTE_TTL: Duration = Duration::from_secs(30);

/// Pause between two attempts.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Time to wait for the status of silent members.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// Time for the other voters to get the permit's entry.
const ENTRY_TIMEOUT: Duration = Duration::from_secs(3);

const WHAT: &str = "the request for the permit to stop a node";

/// The value of the key, as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Permit {
    node: String,
    /// The start time of the node's process when the permit was granted; none if the node did not answer.
    started: Option<String>,
    holder: String,
}

/// A request for the permit.
pub struct Wanted<'a> {
    pub node: &'a str,
    /// The caller, in words. It may replace its own permit, so two callers with one name must never run at once.
    pub holder: &'a str,
    pub ttl: Duration,
    pub purpose: Purpose,
    /// Time to wait for other holders, and for the other members to keep up.
    pub wait: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Stop,
    /// The caller is the node's own pod, so it carries out the permit that anyone has for this node.
    StopItself,
    /// The node loses its vote, and does not stop. The leader itself checks that a majority remains then.
    Leave,
    /// The caller only asks, and gets nothing.
    Ask,
}

impl Permit {
    fn is_used_up(&self, report: &ClusterReport) -> bool {
        let Some(member) = report.members.iter().find(|one| one.name == self.node) else { return report.writable };
        let is_behind = report.judgement.voters.iter().any(|one| one.name == self.node && !one.standing.counts());
        report.writable && member.reachable && !is_behind && self.started.is_some() && member.started != self.started
    }
}

/// Waits for the permit.
///
/// # Errors
/// E1009 if it was not granted in time, or the cluster does not answer.
pub fn take(context: &Context, wanted: &Wanted<'_>) -> Result<(), Failure> {
    remote::request_with_client(context, None, WHAT, async |client| {
        let (deadline, mut is_noted) = (Instant::now() + wanted.wait, false);
        // With a session, a write is repeated across a change of leader.
        client.open_session();
        while let Some(refusal) = try_once(context, client, wanted).await? {
            if Instant::now() >= deadline {
                return Err(refusal);
            }
            if !std::mem::replace(&mut is_noted, true) {
                let cause = refusal.cause.unwrap_or_default();
                context.printer.note(format_args!("{}: waiting for the permit to stop: {cause}", wanted.node));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    })
}

/// Returns the refusal, or none if the permit was granted.
///
/// # Errors
/// The cluster does not answer.
pub async fn try_once(context: &Context, client: &mut Client, wanted: &Wanted<'_>) -> Result<Option<Failure>, Failure> {
    let Wanted { node, holder, ttl, purpose, .. } = *wanted;
    let report = status_report::view_with_witness(context, client, STATUS_TIMEOUT).await?;
    if let Some(refusal) = lacks_majority(&report, node).filter(|_| purpose != Purpose::Leave) {
        return Ok(Some(refusal));
    }
    // A rollout goes by the numbers of the pods, and may be the one that repairs the other programs.
    if let Some(refusal) = has_last_program(&report, node).filter(|_| purpose != Purpose::StopItself) {
        return Ok(Some(refusal));
    }
    let present = read(context, client).await?;
    // Whoever may stop this node does not count on its vote.
    if purpose == Purpose::Leave
        && present.as_ref().is_some_and(|(permit, _)| permit.node == node && !permit.is_used_up(&report))
    {
        return Ok(None);
    }
    let is_own = |one: &Permit| one.holder == holder || purpose == Purpose::StopItself && one.node == node;
    if let Some((other, _)) = present.as_ref().filter(|(one, _)| !is_own(one) && !one.is_used_up(&report)) {
        let cancel = raftctl("member allow-stop").with(&other.node).with("--cancel");
        let refusal = refused(node).cause(format!("{} has it for {}", other.holder, other.node));
        let wait = match &other.started {
            _ if other.node == node && report.members.iter().any(|one| one.name == node && !one.reachable) => {
                format!("{node} does not answer, so that caller may have stopped it already")
            }
            _ if other.node == node => "let that caller stop it".to_owned(),
            Some(_) => format!("wait until {} has restarted", other.node),
            None => format!("{} was down when it got the permit, so wait until that expires", other.node),
        };
        return Ok(Some(refusal.fix((format!("{wait}; if that caller will not stop {}: ", other.node), cancel))));
    }
    if let Some(doubts) = witness_doubts(&report).filter(|_| purpose != Purpose::Leave) {
        context.printer.alert(format_args!("the witness was not fully checked: {doubts}"));
    }
    if purpose == Purpose::Ask {
        return Ok(None);
    }
    let started = report.members.iter().find(|one| one.name == node).and_then(|one| one.started.clone());
    let permit = Permit { node: node.to_owned(), started, holder: holder.to_owned() };
    let value = serde_json::to_vec(&permit).expect("a permit is plain data");
    let ttl_ms = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX);
    let test = present.map_or(Test::Exists(false), |(_, revision)| Test::Revision(revision));
    let operations = [Operation::Put { value: value.clone() }, Operation::Lease { ttl_ms }];
    let Some(entry) = write_if(context, client, test, operations).await? else {
        return Ok(Some(refused(node).cause("another caller has just taken it").fix("try again")));
    };
    let refusal = if purpose == Purpose::Leave { None } else { lacks_entry(context, client, node, entry).await? };
    if refusal.is_some() {
        write_if(context, client, Test::Value(value), [Operation::Delete]).await?;
    }
    Ok(refusal)
}

/// The refusal unless a majority without `node` has the permit's entry. Another holder may have come and gone since the
/// first check, and the leader takes some election timeouts to notice a voter that was cut off.
async fn lacks_entry(
    context: &Context,
    client: &mut Client,
    node: &str,
    entry: Index,
) -> Result<Option<Failure>, Failure> {
    let deadline = Instant::now() + ENTRY_TIMEOUT;
    loop {
        let mut report = status_report::view_with_witness(context, client, STATUS_TIMEOUT).await?;
        for voter in report.judgement.voters.iter_mut().filter(|voter| voter.standing.counts()) {
            let has_it = report.matched.get(&voter.id).is_some_and(|matched| *matched >= entry);
            if !has_it && Some(&voter.name) != report.view.leader.as_ref() {
                voter.standing = MemberHealth::Behind;
            }
        }
        match lacks_majority(&report, node) {
            Some(_) if Instant::now() < deadline => tokio::time::sleep(POLL_INTERVAL / 4).await,
            refusal => return Ok(refusal),
        }
    }
}

fn refused(node: &str) -> Failure {
    Failure::new(Code::StopRefused, format!("{node} may not be stopped now"))
}

/// What keeps a voter of a pair from relying on the witness.
pub fn witness_doubts(report: &ClusterReport) -> Option<String> {
    let witness = report.witness.as_ref().filter(|witness| witness.used && !witness.doubts.is_empty())?;
    Some(witness.doubts.join("; "))
}

/// The refusal for the only node on which the user's program works, if others should run it, too.
fn has_last_program(report: &ClusterReport, node: &str) -> Option<Failure> {
    let others: Vec<_> = report.programs.iter().filter(|(name, _)| *name != node).collect();
    let is_last = report.programs.get(node)?.down.is_none() && others.iter().all(|(_, one)| one.down.is_some());
    let (other, _) = others.first().filter(|_| is_last)?;
    Some(
        refused(node)
            .cause("the program works on no other node")
            .fix((format!("repair it on {other} first; see "), raftctl("status"))),
    )
}

fn lacks_majority(report: &ClusterReport, node: &str) -> Option<Failure> {
    let judgement = &report.judgement;
    if report.writable && can_spare(report, node) {
        return None;
    }
    let missing = judgement.voters.iter().filter(|voter| !voter.standing.counts());
    let missing: Vec<String> = missing.map(|voter| format!("{} is {}", voter.name, voter.standing.phrase())).collect();
    Some(match (report.writable, missing.is_empty()) {
        (false, _) => refused(node).cause("the cluster is not writable").fix(raftctl("status")),
        (true, true) if judgement.voters.len() > 2 => {
            refused(node).cause("no majority would remain").fix(raftctl("status"))
        }
        (true, true) => match witness_doubts(report) {
            Some(doubts) => refused(node).cause(doubts).fix(("repair the witness; see ", raftctl("status"))),
            None => refused(node).cause("the others are no majority").fix("add voters, or accept an outage"),
        },
        (true, false) => {
            refused(node).cause(format!("no majority would remain: {}", missing.join(", "))).fix(raftctl("status"))
        }
    })
}

/// Returns the permit if `is_meant` accepts its node and its holder. The result says whether there was such a permit.
///
/// # Errors
/// The cluster does not answer.
pub fn give_back(context: &Context, is_meant: impl Fn(&str, &str) -> bool) -> Result<bool, Failure> {
    remote::request_with_client(context, None, WHAT, async |client| {
        client.open_session();
        delete_if(context, client, is_meant).await
    })
}

async fn delete_if(
    context: &Context,
    client: &mut Client,
    is_meant: impl Fn(&str, &str) -> bool,
) -> Result<bool, Failure> {
    match read(context, client).await?.filter(|(permit, _)| is_meant(&permit.node, &permit.holder)) {
        Some((_, revision)) => {
            Ok(write_if(context, client, Test::Revision(revision), [Operation::Delete]).await?.is_some())
        }
        None => Ok(false),
    }
}

/// Removes or demotes a node with the permit, for a member that tries again by itself.
///
/// # Errors
/// Another node has the permit, or the change has failed.
pub async fn take_vote(
    context: &Context,
    client: &mut Client,
    node: &str,
    what: &str,
    change: MemberChange,
) -> Result<(), Failure> {
    let holder = format!("the node on {}", rustix::system::uname().nodename().to_string_lossy());
    let wanted = Wanted { node, holder: &holder, ttl: VOTE_TTL, purpose: Purpose::Leave, wait: Duration::ZERO };
    client.open_session();
    try_once(context, client, &wanted).await?.map_or(Ok(()), Err)?;
    members::change(context, client, what, change).await?;
    delete_if(context, client, |_, other| other == holder).await.map(drop)
}

/// The permit that is out, and the revision of its key.
async fn read(context: &Context, client: &mut Client) -> Result<Option<(Permit, u64)>, Failure> {
    let read = client.get(KEY, Consistency::Linearizable, Index(0), context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    let Some(item) = read.map_err(|error| remote::failure(WHAT, &error))?.item else { return Ok(None) };
    let permit = serde_json::from_slice(&item.value).map_err(|_| {
        Failure::new(Code::StopRefused, format!("the key {KEY} is not a permit to stop a node"))
            .cause("a client has written it, but raftctl needs this name")
            .fix(("save its value under another key, then: ", raftctl("submit delete").with(KEY)))
    })?;
    Ok(Some((permit, item.revision.0)))
}

/// Returns the entry of the write if the test held.
async fn write_if(
    context: &Context,
    client: &mut Client,
    test: Test,
    operations: impl IntoIterator<Item = Operation>,
) -> Result<Option<Index>, Failure> {
    let then = operations.into_iter().map(|operation| Step::Write(Command { key: KEY.into(), operation })).collect();
    let conditions = vec![Condition { key: KEY.into(), test }];
    let update = Update::Transaction(Transaction { conditions, then, otherwise: Vec::new() });
    let written = client.write(&update, context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    let written = written.map_err(|error| remote::failure(WHAT, &error))?;
    match written.outcome {
        Outcome::Transaction(outcome) => Ok((outcome.branch == Branch::Then).then_some(written.revision)),
        _ => Err(Failure::new(Code::TooLarge, format!("{WHAT} is too large")).fix("raise `limits.max_value_size`")),
    }
}
