//! `raftctl scan --sum`: the number and size of the keys by prefix. The node adds them up, so no value is sent.

use raftctl_client::{Client, ClientError};
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::codec::text::values;
use raftctl_kv::state_machine::{PrefixSum, QueryResponse, StoreQuery};
use raftctl_raft::Index;

use super::scan::Args;
use crate::Context;
use crate::connection::remote;
use crate::terminal::output::{Cell, Table, object, printable};

pub(super) fn separator(text: &str) -> Result<u8, String> {
    match text.as_bytes() {
        [byte] => Ok(*byte),
        _ => Err("must be one ASCII character, such as / or :".to_owned()),
    }
}

pub(super) async fn print(
    context: &Context,
    arguments: &Args,
    prefix: Vec<u8>,
    client: &mut Client,
) -> Result<Exit, Failure> {
    let query = StoreQuery::Sums { prefix, separator: arguments.separator.unwrap_or(b'/') };
    let (reading, timeout) = (&arguments.reading, context.timeout_or(remote::REQUEST_TIMEOUT));
    let found = client.query(query, reading.consistency, Index(reading.at_least.unwrap_or(0)), timeout).await;
    let found = found.map_err(|error| match error {
        ClientError::Invalid { .. } => remote::failure("the scan", &error).fix("upgrade the nodes: --sum needs 0.3.0"),
        _ => remote::failure("the scan", &error),
    })?;
    let Ok(QueryResponse::Sums { total, mut groups }) = found.result else {
        return Err(remote::unexpected_answer("the scan"));
    };
    groups.truncate(arguments.limit.and_then(|limit| limit.try_into().ok()).unwrap_or(usize::MAX));
    let more = groups.iter().map(|group| group.keys).sum::<u64>() < total.keys;

    if !context.printer.is_table() {
        let view = |group: &PrefixSum| {
            let (mut texts, base64) = values::as_text(&[&group.prefix], arguments.base64);
            object! { prefix: texts.pop(), keys: group.keys, size_bytes: group.bytes, base64 }
        };
        let (prefixes, at, node) = (groups.iter().map(view).collect::<Vec<_>>(), found.at.0, found.node);
        let sums = object! { keys: total.keys, size_bytes: total.bytes, prefixes, more, at, node };
        return context.printer.document("raftctl.sums/v1", &sums).map(|()| Exit::Done);
    }

    let mut table = Table::new(&["PREFIX", ">KEYS", ">BYTES"]);
    let row = |name: String, sum: &PrefixSum| [name, sum.keys.to_string(), sum.bytes.to_string()].map(Cell::from);
    for group in &groups {
        let name = match arguments.base64 {
            true => values::encode_base64(&group.prefix),
            false => printable(&group.prefix, context.printer.stdout_is_terminal()),
        };
        table.row(row(name, group));
    }
    table.row(row(if more { "(total, with smaller ones)" } else { "(total)" }.to_owned(), &total));
    context.printer.table(&table).map(|()| Exit::Done)
}
