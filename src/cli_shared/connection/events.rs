//! Reads the past events of a cluster's nodes, and turns them into documents for users and programs.

use std::collections::BTreeMap;
use std::time::Duration;

use raftctl_client::ClientError;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_story::{NodeEvent, Record, What};
use serde::Serialize;
use serde_json::Value;

use crate::Context;
use crate::connection::live::{LiveRecords, Standing};
use crate::connection::remote;

/// `raftctl.event/v1` without its schema.
#[derive(Debug, Serialize)]
pub struct EventView<'a> {
    pub time: String,
    pub node: Option<&'a str>,
    /// Number of the event since its node was started.
    pub seq: Option<u64>,
    pub term: Option<u64>,
    pub event: &'a str,
    pub text: String,
    cause: Option<String>,
    pub rule: Option<&'a str>,
    pub index: Option<u64>,
    /// The names and numbers in the text, for programs.
    fields: Option<Value>,
}

/// Time to wait for nodes that do not answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// The events that the nodes keep in memory, in order. Prints a warning for each node that does not answer.
///
/// # Errors
/// No node has answered with its events. With `may_wait` this is not an error, because the caller continues to wait.
pub async fn past(context: &Context, live: &mut LiveRecords, may_wait: bool) -> Result<Vec<Record>, Failure> {
    let past = live.past(context.timeout_or(ANSWER_TIMEOUT).min(ANSWER_TIMEOUT)).await;
    let (standing, printer) = (live.standing(), &context.printer);
    for (node, standing) in standing {
        match standing {
            Standing::Heard | Standing::Telling => {}
            Standing::Away(because) => printer.warning(format_args!("{node} does not answer: {because}")),
            Standing::Refused(because) => printer.warning(format_args!("{node} refuses: {because}")),
        }
    }
    let is_heard = |one: &Standing| matches!(one, Standing::Heard | Standing::Telling);
    match standing.values().any(is_heard) || may_wait {
        true => Ok(past),
        false => Err(no_events_failure(standing)),
    }
}

/// # Errors
/// A node refuses the client, and no other one reports events, so waiting is of no use.
pub fn refuse_if_denied(live: &LiveRecords) -> Result<(), Failure> {
    let standing = live.standing();
    let is_denied = standing.values().any(|one| matches!(one, Standing::Refused(_)));
    let is_heard = standing.values().any(|one| matches!(one, Standing::Heard | Standing::Telling));
    if is_denied && !is_heard { Err(no_events_failure(standing)) } else { Ok(()) }
}

/// The error if no node has reported events. If a node has refused, this is the reason, even if others are silent.
fn no_events_failure(standing: &BTreeMap<String, Standing>) -> Failure {
    let refusal = standing.values().find_map(|one| match one {
        Standing::Refused(because) => Some(because.clone()),
        _ => None,
    });
    match refusal {
        Some(because) => remote::failure("the request for events", &ClientError::Forbidden { because: because.into() }),
        None => Failure::new(Code::NoEffect, "no node answers")
            .fix(("read their directories, or copies of them: ", raftctl("events").with("DIR"))),
    }
}

/// The event in a record; none for other records, such as those that only `raftctl view` needs.
pub fn view(record: &Record, time: String) -> Option<EventView<'_>> {
    let plain = |node, event, text| {
        let (seq, term, rule, index) = (None, None, None, None);
        let cause = record.event.as_deref().and_then(NodeEvent::cause);
        let fields = record.event.as_deref().and_then(NodeEvent::fields);
        EventView { time: time.clone(), node, seq, term, event, text, cause, rule, index, fields }
    };
    Some(match &record.what {
        What::Event { node, what, says, rule, term, index, seq } => EventView {
            seq: *seq,
            term: *term,
            index: *index,
            rule: rule.as_deref(),
            ..plain(Some(node.as_str()), what, says.clone())
        },
        What::Fault { node, what, says, .. } => plain(node.as_deref(), what, says.clone()),
        What::Sent { node, to, term, says, .. } => {
            EventView { term: Some(*term), ..plain(Some(node.as_str()), "sent", format!("sends {to}: {says}")) }
        }
        What::Missed { count, because } => plain(None, "missed", format!("{count} records are missing: {because}")),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_reported_although_other_nodes_are_silent() {
        let away = ("n1".to_owned(), Standing::Away("it does not answer".to_owned()));
        let refused = ("n2".to_owned(), Standing::Refused("it is not allowed to read".to_owned()));
        assert_eq!(no_events_failure(&BTreeMap::from([away.clone()])).code, Code::NoEffect);
        assert_eq!(no_events_failure(&BTreeMap::from([away, refused])).code, Code::PermissionDenied);
    }
}
