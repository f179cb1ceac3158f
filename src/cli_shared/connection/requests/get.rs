//! `raftctl get`: reads one value.

use std::ffi::OsString;

use raftctl_client::{Client, DataReply, DataRequest, Done};
use raftctl_diagnostic::{Exit, Failure};
use raftctl_inspect::moment::Target;
use raftctl_kv::api::Item;
use raftctl_kv::codec::text::values::{self, ItemView};
use raftctl_raft::Index;
use raftctl_recovery::earlier_state::ProgramUse;

use super::earlier::revision_in_memory;
use super::{is_document_typed, send};
use crate::Context;
use crate::base::arguments::{ReadOptions, bytes};
use crate::base::facts;
use crate::connection::earlier_state::{in_cluster, moment, print_doubts};
use crate::connection::remote;
use crate::terminal::output::{object, printable};

/// Print the value of a key
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Read and write"))]
#[command(add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl get colour
  raftctl get photo --raw > photo.jpg
  raftctl get colour --at 120                     its value at revision 120
  raftctl get colour --consistency stale --node n3

Exits with 3 if the key does not exist.")]
pub struct Args {
    /// Key to read
    #[arg(value_name = "KEY", allow_negative_numbers = true, add = facts::Offer::Keys)]
    pub key: OsString,

    /// Print the exact bytes of the value, without a trailing newline
    #[arg(long, conflicts_with = "base64")]
    pub raw: bool,

    /// Read KEY as base64, and print the value as base64
    #[arg(long)]
    pub base64: bool,

    /// Print the value that the key had at this time, such as 14:02Z or 10m, or revision (etcd:N for an etcd revision)
    #[arg(long, value_name = "TIME|REVISION", value_parser = moment)]
    pub at: Option<Target>,

    #[command(flatten)]
    pub reading: ReadOptions,
}

/// Reads and prints the value, with an existing client.
pub async fn read_and_print(context: &Context, arguments: &Args, client: &mut Client) -> Result<Exit, Failure> {
    let key = bytes(&arguments.key, arguments.base64)?;
    let request = match arguments.at {
        None => DataRequest::get(key),
        Some(target) => DataRequest::get_at(key, revision_in_memory(target)?),
    };
    let reading = &arguments.reading;
    let request = request.reading(reading.consistency, Index(reading.at_least.unwrap_or(0)));
    let DataReply { at, result, node, .. } = send(context, client, "the read", &request).await?;
    let Done::Value(item) = result.map_err(|why| remote::not_done("the read", why))? else {
        return Err(remote::unexpected_answer("the read"));
    };
    print(context, arguments, item.as_ref(), at, node)?;
    Ok(if item.is_some() { Exit::Done } else { Exit::Absent })
}

/// Prints the value from the logs.
pub fn print_earlier(context: &Context, arguments: &Args, target: Target) -> Result<Exit, Failure> {
    let key = bytes(&arguments.key, arguments.base64)?;
    let found = in_cluster(context, arguments.reading.node.as_deref(), target, ProgramUse::Ignored)?;
    context.printer.note(format_args!("after {}", found.position()));
    print_doubts(context, &found);
    let loaded = &found.state.loaded;
    let item = loaded.image.map().get(&key).map(values::item_of);
    print(context, arguments, item.as_ref(), loaded.meta.last.index, found.from)?;
    Ok(if item.is_some() { Exit::Done } else { Exit::Absent })
}

fn print(context: &Context, arguments: &Args, item: Option<&Item>, at: Index, node: String) -> Result<(), Failure> {
    let printer = &context.printer;
    if arguments.raw && !is_document_typed(context) {
        return item.map_or(Ok(()), |item| printer.bytes(&item.value));
    }
    if !printer.is_table() {
        let view = object! {
            found: item.is_some(),
            #[serde(flatten)]
            item: item.map(|item| ItemView::of(item, true, arguments.base64)),
            at: at.0,
            node,
        };
        return printer.document("raftctl.value/v1", &view);
    }
    let Some(item) = item else { return Ok(()) };
    if arguments.base64 {
        return printer.line(values::encode_base64(&item.value));
    }
    if printer.stdout_is_terminal() {
        return printer.line(printable(&item.value, false));
    }
    printer.bytes(&item.value)?;
    printer.bytes(b"\n")
}
