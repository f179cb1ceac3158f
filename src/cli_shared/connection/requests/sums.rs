//! `raftctl scan --sum`: the number and size of the keys by prefix. The node adds them up, so no value is sent.

use raftctl_client::Client;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::codec::text::values;
use raftctl_kv::state_machine::{PrefixSum, QueryResponse, StoreQuery};
use raftctl_raft::Index;

use super::scan::Args;
use crate::Context;
use crate::connection::remote;
use crate::terminal::output::{Cell, Table, object, printable};

pub(super) async fn print(
    context: &Context,
    arguments: &Args,
    prefix: Vec<u8>,
    client: &mut Client,
) -> Result<Exit, Failure> {
    let query = StoreQuery::Sums { prefix, separator: arguments.separator.unwrap_or(b'/') };
    let (reading, timeout) = (&arguments.reading, context.timeout_or(remote::REQUEST_TIMEOUT));
    let found = client.query(query, reading.consistency, Index(reading.at_least.unwrap_or(0)), timeout).await;
    let found = found.map_err(|error| remote::failure("the scan", &error))?;
    let Ok(QueryResponse::Sums { total, mut groups }) = found.result else {
        return Err(remote::unexpected_answer("the scan"));
    };
    groups.truncate(arguments.limit.and_then(|limit| limit.try_into().ok()).unwrap_or(usize::MAX));
    if context.printer.is_table() {
        return context.printer.table(&table(context, &total, &groups, arguments.base64)).map(|()| Exit::Done);
    }
    let sums =
        object! { #[serde(flatten)] sums: view(&total, &groups, arguments.base64), at: found.at.0, node: found.node };
    context.printer.document("raftctl.sums/v1", &sums).map(|()| Exit::Done)
}

pub fn view(total: &PrefixSum, groups: &[PrefixSum], base64: bool) -> impl serde::Serialize + use<> {
    let view = |group: &PrefixSum| {
        let (mut texts, base64) = values::as_text(&[&group.prefix], base64);
        object! { prefix: texts.pop(), keys: group.keys, size_bytes: group.bytes, base64 }
    };
    let prefixes = groups.iter().map(view).collect::<Vec<_>>();
    object! { keys: total.keys, size_bytes: total.bytes, prefixes, more: has_more(total, groups) }
}

pub fn table(context: &Context, total: &PrefixSum, groups: &[PrefixSum], base64: bool) -> Table {
    let mut table = Table::new(&["PREFIX", ">KEYS", ">BYTES"]);
    let row = |name: String, sum: &PrefixSum| [name, sum.keys.to_string(), sum.bytes.to_string()].map(Cell::from);
    for group in groups {
        let name = match base64 {
            true => values::encode_base64(&group.prefix),
            false => printable(&group.prefix, context.printer.stdout_is_terminal()),
        };
        table.row(row(name, group));
    }
    table.row(row(if has_more(total, groups) { "(total, with smaller ones)" } else { "(total)" }.to_owned(), total));
    table
}

fn has_more(total: &PrefixSum, groups: &[PrefixSum]) -> bool {
    groups.iter().map(|group| group.keys).sum::<u64>() < total.keys
}
