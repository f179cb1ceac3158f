//! Settles writes whose outcome is unknown, so that they cannot be applied later.
//!
//! Such a write may still be on its way, so a read proves nothing. But a session executes each of its numbers only once
//! (R107). An empty transaction under the number of the write either gets the stored answer of that write, or takes
//! its place for ever. An empty transaction that awaits no earlier number ends all writes of the session.

use std::cell::Cell;
use std::fmt;
use std::str::FromStr;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use raftctl_client::{Aim, Cause, Client, ClientError, DataReply, DataRequest};
use raftctl_diagnostic::advice::{Advice, CommandLine, raftctl};
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::api::{Answer, RequestBody};
use raftctl_kv::codec::entry::{append_session, encode_update};
use raftctl_kv::state_machine::{Branch, Current, Outcome, SessionId, SessionTag, StepOutcome, Transaction, Update};
use raftctl_raft::{ClusterId, Index};

use crate::Context;
use crate::connection::remote;

/// A number that no session reaches by counting its writes.
const LAST_SERIAL: u64 = 1 << 62;

/// The writes of an earlier command, as `submit --settle` takes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket {
    session: SessionId,
    /// For a session with a single write: the log time before that write. A session that has ended cannot open again
    /// with this time, so a forgotten write is not mistaken for one that never arrived.
    opened_ms: Option<u64>,
    /// Checksum of the other fields and of the cluster's id. To any cluster, an unknown session looks like one whose
    /// write never arrived, so a mistyped ticket or one of another cluster must be refused.
    check: u32,
}

/// What became of the writes of a ticket. None of them can be applied any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Settled {
    /// `branch` is `Otherwise` if the write is a transaction that ran its `else` steps.
    Applied {
        revision: Index,
        branch: Branch,
    },
    NotApplied,
    /// Only a read shows what was applied: the ticket has several writes, or its session has ended.
    Closed,
}

impl Ticket {
    fn new(cluster: ClusterId, session: SessionId, opened_ms: Option<u64>) -> Ticket {
        let opened = opened_ms.map(|opened_ms| opened_ms.to_string()).unwrap_or_default();
        Ticket { session, opened_ms, check: crc32fast::hash(format!("{cluster} {session} {opened}").as_bytes()) }
    }

    /// Whether the ticket is unchanged, and was made for a write to this cluster.
    pub fn belongs_to(self, cluster: ClusterId) -> bool {
        self == Ticket::new(cluster, self.session, self.opened_ms)
    }

    /// The ticket for all writes that this client has sent; none without a session.
    pub fn of_all_writes(client: &Client) -> Option<Ticket> {
        client.session().map(|session| Ticket::new(client.cluster(), session, None))
    }

    /// The command that settles these writes.
    pub fn command(self) -> CommandLine {
        raftctl("submit").with(format_args!("--settle {self}"))
    }

    /// Whether the ticket stands for a single write.
    pub fn is_single(self) -> bool {
        self.opened_ms.is_some()
    }

    fn advice(self) -> Advice {
        ("get the final outcome before you repeat it, because it can still be applied: ", self.command()).into()
    }
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.session)?;
        self.opened_ms.map_or(Ok(()), |opened_ms| write!(f, "-{opened_ms}"))?;
        write!(f, "-{:08x}", self.check)
    }
}

impl FromStr for Ticket {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Ticket, &'static str> {
        const INVALID: &str = "copy the whole ticket from the error of the write";
        let (writes, check) = text.rsplit_once('-').ok_or(INVALID)?;
        let check = u32::from_str_radix(check, 16).map_err(|_| INVALID)?;
        let (session, opened) = writes.split_once('-').map_or((writes, None), |(session, time)| (session, Some(time)));
        let session = u128::from_str_radix(session, 16).map(SessionId).map_err(|_| INVALID)?;
        let opened_ms = opened.map(str::parse).transpose().map_err(|_| INVALID)?;
        let ticket = Ticket { session, opened_ms, check };
        if ticket.to_string() == text { Ok(ticket) } else { Err(INVALID) }
    }
}

/// Sends the only write of a command. If its outcome is unknown, also after Ctrl-C, the advice has its ticket.
///
/// # Errors
/// Those of `remote::request_with_client`, and what `failure` makes of an error of the client.
pub fn send_single(
    context: &Context,
    node: Option<&str>,
    what: &str,
    request: &DataRequest,
    failure: impl Fn(&ClientError) -> Failure,
) -> Result<DataReply, Failure> {
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    let ticket = Cell::new(None);
    let result = remote::request_with_client(context, node, what, async |client| {
        let began = Instant::now();
        let opened_ms = client.log_time_ms(timeout).await.map_err(|error| failure(&error))?;
        client.open_session();
        let sending = Sending { client, opened_ms, ticket: &ticket };
        let result = sending.client.send(request, timeout.saturating_sub(began.elapsed())).await;
        result.map_err(|error| failure(&error))
    });
    result.map_err(|failure| match (failure.exit, ticket.get()) {
        (Exit::Unknown | Exit::Interrupted, Some(ticket)) => failure.fix(Ticket::advice(ticket)),
        (Exit::Interrupted, None) => {
            failure.cause("it had not been sent yet, and will not be applied").fix("repeat it")
        }
        _ => failure,
    })
}

/// Notes the ticket when the write ends or is interrupted. Until then, the client may move to another session.
struct Sending<'a> {
    client: &'a mut Client,
    opened_ms: u64,
    ticket: &'a Cell<Option<Ticket>>,
}

impl Drop for Sending<'_> {
    fn drop(&mut self) {
        let cluster = self.client.cluster();
        self.ticket.set(self.client.session().map(|session| Ticket::new(cluster, session, Some(self.opened_ms))));
    }
}

/// Makes sure that no write of the ticket is applied later. The client must have no session of its own.
///
/// # Errors
/// The cluster has not answered. Repeating the call is safe.
pub async fn settle(client: &mut Client, ticket: Ticket, timeout: Duration) -> Result<Settled, ClientError> {
    let Ticket { session, opened_ms, .. } = ticket;
    if let Some(opened_ms) = opened_ms {
        let tag = SessionTag { session, serial: 1, awaited_from: 1, opened_ms };
        match send_empty(client, tag, timeout).await {
            Ok(settled) => return Ok(settled),
            Err(error) if is_forgotten(&error) => {}
            Err(error) => return Err(error),
        }
    }
    // The first attempt may only remove a session whose lifetime is over.
    match close(client, session, timeout).await {
        Err(error) if is_forgotten(&error) => close(client, session, timeout).await,
        result => result,
    }
}

/// Whether the cluster no longer has the session or the answer. A client without a session reports the former as an
/// invalid request.
fn is_forgotten(error: &ClientError) -> bool {
    matches!(error, ClientError::Invalid { .. } | ClientError::Unknown(Cause::Discarded))
}

async fn close(client: &mut Client, session: SessionId, timeout: Duration) -> Result<Settled, ClientError> {
    let opened_ms = client.log_time_ms(timeout).await?;
    let tag = SessionTag { session, serial: LAST_SERIAL, awaited_from: LAST_SERIAL, opened_ms };
    send_empty(client, tag, timeout).await.map(|_| Settled::Closed)
}

/// Sends an empty transaction, and returns the result of the first write that had this tag.
async fn send_empty(client: &mut Client, tag: SessionTag, timeout: Duration) -> Result<Settled, ClientError> {
    let mut bytes = BytesMut::new();
    encode_update(&Update::Transaction(Transaction::default()), &mut bytes);
    append_session(tag, &mut bytes);
    let write = bytes.freeze();
    let deadline = Instant::now() + timeout;
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        match client.call(RequestBody::Write(write.clone()), Aim::Leader, left).await.map(|reply| reply.answer) {
            Ok(Answer::Written { revision, outcome, .. }) => return Ok(judge(revision, &outcome)),
            Ok(_) => return Err(ClientError::Invalid { because: "the write got an unexpected response".into() }),
            // The client does not know of the tag, which makes another attempt safe.
            Err(ClientError::Unknown(Cause::LeadershipLost { .. } | Cause::ConnectionLost { .. }))
                if Instant::now() < deadline => {}
            Err(error) => return Err(error),
        }
    }
}

fn judge(revision: Index, outcome: &Outcome) -> Settled {
    let transaction = match outcome {
        Outcome::ConditionFailed { .. }
        | Outcome::Rejected { .. }
        | Outcome::TransactionRejected(_)
        | Outcome::Leased { found: false, .. } => {
            return Settled::NotApplied;
        }
        Outcome::Written | Outcome::Deleted { .. } | Outcome::Incremented { .. } | Outcome::Leased { .. } => {
            return Settled::Applied { revision, branch: Branch::Then };
        }
        Outcome::Transaction(transaction) => transaction,
    };
    let has_effect = match &transaction.results[..] {
        // Calls and requests about ranges or leases pack their response like this, and an error into the other branch.
        [StepOutcome::Read(Some(Current { revision: 0, .. }))] => transaction.branch == Branch::Then,
        results => results.iter().any(|result| matches!(result, StepOutcome::Written(_))),
    };
    if has_effect { Settled::Applied { revision, branch: transaction.branch } } else { Settled::NotApplied }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::codec::entry::pack_response;
    use raftctl_kv::state_machine::{StoreError, StoreResponse, TransactionOutcome, UsersError};

    use super::*;

    #[test]
    fn a_ticket_counts_only_as_it_was_printed_and_only_for_its_cluster() {
        for opened_ms in [None, Some(0), Some(1_234)] {
            let ticket = Ticket::new(ClusterId(1), SessionId(u128::MAX / 7), opened_ms);
            assert_eq!(ticket.to_string().parse(), Ok(ticket));
            assert!(ticket.to_string()[1..].parse::<Ticket>().is_err());
            let mistyped: Ticket = format!("3{}", &ticket.to_string()[1..]).parse().unwrap();
            assert!(ticket.belongs_to(ClusterId(1)) && !ticket.belongs_to(ClusterId(2)));
            assert!(!mistyped.belongs_to(ClusterId(1)));
        }
    }

    #[test]
    fn only_a_write_with_an_effect_counts_as_applied() {
        let is_applied = |outcome: Outcome| judge(Index(9), &outcome) != Settled::NotApplied;
        let transaction = |branch, results| Outcome::Transaction(Box::new(TransactionOutcome { branch, results }));
        assert!(is_applied(Outcome::Incremented { value: 110 }));
        assert!(is_applied(transaction(Branch::Otherwise, vec![StepOutcome::Written(Outcome::Written)])));
        assert!(is_applied(pack_response(Ok(StoreResponse::Called { answer: None }))));
        assert!(!is_applied(transaction(Branch::Then, Vec::new())), "the empty transaction has taken its place");
        assert!(!is_applied(transaction(Branch::Otherwise, vec![StepOutcome::Read(None)])));
        assert!(!is_applied(Outcome::Leased { found: false }));
        assert!(!is_applied(Outcome::ConditionFailed { current: None }));
        assert!(!is_applied(pack_response(Err(StoreError::Users(UsersError::Denied)))));
    }
}
