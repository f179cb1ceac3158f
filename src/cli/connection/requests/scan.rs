//! `raftctl scan`: prints keys and values in order.

use std::ffi::OsString;
use std::time::Instant;

use raftctl_client::{Client, DataRequest, Done};
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::moment::Target;
use raftctl_inspect::text;
use raftctl_kv::api::{Item, SCAN_BYTES_MAX};
use raftctl_kv::codec::text::values::{self, ItemView};
use raftctl_kv::state_machine::{Order, RangeQuery};
use raftctl_raft::Index;
use raftctl_recovery::earlier_state::ProgramUse;

use super::earlier::revision_in_memory;
use super::{is_document_typed, send};
use crate::Context;
use crate::base::arguments::{ReadOptions, bytes, refuse_options_as_values};
use crate::base::facts;
use crate::connection::earlier_state::{in_cluster, moment, print_doubts};
use crate::connection::{remote, store};
use crate::terminal::output::{object, printable};
use crate::terminal::progress::Progress;
use crate::text::words::{counted_in_groups, took};

/// List keys and values
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Read and write"))]
#[command(add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl scan
  raftctl scan user/ --keys-only
  raftctl scan user/ --limit 10 -o json
  raftctl scan --from log/2025 --to log/2026
  raftctl scan user/ --sort revision --reverse --limit 1    the key that changed last
  raftctl scan user/ --count
  raftctl scan --sum                                        the largest prefixes
  raftctl scan user/ --at 120                               as it was at revision 120
  raftctl scan user/ --at 14:02Z                            as it was at that time today (UTC)
  raftctl scan user/ -o json > users.jsonl                  export keys, for `submit -f`
  raftctl scan user/ --puts | raftctl submit --cluster other -")]
pub struct Args {
    /// List only keys with this prefix [default: all]
    #[arg(value_name = "PREFIX", allow_negative_numbers = true, add = facts::Offer::Keys)]
    pub prefix: Option<OsString>,

    /// List only keys from this one on
    #[arg(long, value_name = "KEY", allow_hyphen_values = true, conflicts_with = "prefix")]
    pub from: Option<OsString>,

    /// List only keys before this one
    #[arg(long, value_name = "KEY", allow_hyphen_values = true, conflicts_with = "prefix")]
    pub to: Option<OsString>,

    /// Print only the keys
    #[arg(long)]
    pub keys_only: bool,

    /// Print only the number of keys
    #[arg(long, conflicts_with_all = ["keys_only", "limit", "sort", "reverse", "puts"])]
    pub count: bool,

    /// Print the number and size of the keys for each prefix one level down, the largest first
    #[arg(long, conflicts_with_all = ["from", "to", "keys_only", "count", "sort", "reverse", "at", "puts"])]
    pub sum: bool,
    /// With --sum: the character that ends a level [default: /]
    #[arg(long, value_name = "CHARACTER", requires = "sum", value_parser = super::sums::separator)]
    pub separator: Option<u8>,
    /// Sort by key, revision (of the last change), created (revision), version or value [default: key]
    #[arg(long, value_name = "ORDER", value_parser = store::order)]
    pub sort: Option<Order>,

    /// Print the last keys first
    #[arg(long)]
    pub reverse: bool,

    /// List the keys and values as they were at this time, such as 14:02Z or 10m, or revision (etcd:N for an etcd
    /// revision)
    #[arg(long, value_name = "TIME|REVISION", value_parser = moment)]
    pub at: Option<Target>,

    /// Maximum number of keys to print [default: all]
    #[arg(long, value_name = "N")]
    pub limit: Option<u64>,

    /// Read PREFIX as base64, and print keys and values as base64
    #[arg(long)]
    pub base64: bool,

    /// Print a `put` command for each key, as input for `submit -`
    #[arg(long, conflicts_with = "keys_only")]
    pub puts: bool,

    #[command(flatten)]
    pub reading: ReadOptions,
}

/// Number of keys per page.
const PAGE_ITEMS: u32 = 1_000;

/// Runs the scan with an existing client.
pub async fn print_pages(context: &Context, arguments: &Args, client: &mut Client) -> Result<Exit, Failure> {
    if arguments.puts && is_document_typed(context) {
        return Err(puts_in_document());
    }
    if arguments.needs_query() {
        return print_range(context, arguments, client).await;
    }
    let prefix = arguments.prefix.as_deref().map(|text| bytes(text, arguments.base64)).transpose()?.unwrap_or_default();
    if arguments.sum {
        return super::sums::print(context, arguments, prefix, client).await;
    }
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    let at_least = Index(arguments.reading.at_least.unwrap_or(0));
    let mut left = arguments.limit.unwrap_or(u64::MAX);
    let mut after = None;
    let mut export = Export::new(context);
    while left > 0 {
        let is_first_page = after.is_none();
        let limit = u32::try_from(left.min(u64::from(PAGE_ITEMS))).expect("a page is small");
        let request = DataRequest::page(prefix.clone(), after.take(), limit, arguments.keys_only)
            .reading(arguments.reading.consistency, at_least);
        let page =
            remote::scan_page(client, &request, timeout).await.map_err(|error| remote::failure("the scan", &error))?;
        left -= (page.items.len() as u64).min(left);
        for item in &page.items {
            print(context, arguments, item)?;
        }
        export.add(page.items.len());
        match page.items.last() {
            Some(last) if page.more => after = Some(last.key.clone()),
            _ => break,
        }
        if is_first_page && !export.progress.is_hidden() {
            // Without a total, the bar only counts.
            let total = count_keys(context, arguments, client).await;
            total.into_iter().for_each(|total| export.progress.set_total(total));
        }
    }
    if export.key_count == 0 && prefix.contains(&b'*') {
        context.printer.note("no key begins with that; the prefix is plain text, so leave out the `*`");
    }
    export.finish(context);
    Ok(Exit::Done)
}

/// The progress of a scan into a file. On a terminal, the keys themselves show it.
struct Export {
    progress: Progress,
    began: Instant,
    key_count: u64,
}

impl Export {
    fn new(context: &Context) -> Export {
        let progress = if context.printer.stdout_is_terminal() {
            Progress::hidden()
        } else {
            Progress::of_items(context, "exporting", "keys", None).beside_stream(context)
        };
        Export { progress, began: Instant::now(), key_count: 0 }
    }

    fn add(&mut self, key_count: usize) {
        self.key_count += key_count as u64;
        self.progress.set_done(self.key_count);
    }

    fn finish(self, context: &Context) {
        let was_shown = !self.progress.is_hidden();
        drop(self.progress);
        if was_shown {
            let keys = counted_in_groups(self.key_count, "key");
            context.printer.message(format_args!("Exported {keys}{}.", took(self.began.elapsed())));
        }
    }
}

/// The number of keys that the scan will print, unless the node cannot count them.
async fn count_keys(context: &Context, arguments: &Args, client: &mut Client) -> Option<u64> {
    let mut query = arguments.query().ok()?;
    query.count_only = true;
    let request = DataRequest::range(query, 0).reading(arguments.reading.consistency, Index(0));
    let reply = send(context, client, "the count", &request).await.ok()?;
    let Ok(Done::Items { count, .. }) = reply.result else { return None };
    Some(count?.min(arguments.limit.unwrap_or(u64::MAX)))
}

fn puts_in_document() -> Failure {
    Failure::new(Code::Usage, "--puts cannot be used with JSON or YAML output")
        .cause("it prints lines for `submit -`")
        .fix("omit either --output or --puts")
}

impl Args {
    /// The lowest key that the scan may find.
    pub(crate) fn first_key(&self) -> Result<Vec<u8>, Failure> {
        Ok(self.query()?.keys.key)
    }

    /// Whether the scan needs a query. Pages of keys in their order do not, and so they work with nodes of every
    /// version.
    fn needs_query(&self) -> bool {
        let Args { from, to, count, sort, reverse, at, .. } = self;
        from.is_some() || to.is_some() || sort.is_some() || at.is_some() || *count || *reverse
    }

    fn query(&self) -> Result<RangeQuery, Failure> {
        refuse_options_as_values::<Args>(&[("--from", &self.from), ("--to", &self.to)])?;
        let read = |word: &Option<OsString>| word.as_deref().map(|word| bytes(word, self.base64)).transpose();
        let keys = match read(&self.prefix)? {
            Some(prefix) => store::keys_with(prefix),
            None => store::keys_between(read(&self.from)?.unwrap_or_default(), read(&self.to)?)
                .map_err(|why| Failure::new(Code::Usage, why))?,
        };
        let mut query = RangeQuery::new(keys);
        (query.order, query.descending) = (self.sort.unwrap_or_default(), self.reverse);
        (query.keys_only, query.count_only) = (self.keys_only, self.count);
        Ok(query)
    }
}

/// Prints a range in parts that all show the same state.
async fn print_range(context: &Context, arguments: &Args, client: &mut Client) -> Result<Exit, Failure> {
    let (mut query, reading) = (arguments.query()?, &arguments.reading);
    query.revision = arguments.at.map(revision_in_memory).transpose()?.unwrap_or(0);
    let at_least = Index(reading.at_least.unwrap_or(0));
    let (mut skip, wanted) = (0, arguments.limit.unwrap_or(u64::MAX));
    let mut export = Export::new(context);
    while skip < wanted {
        query.limit = arguments.limit.map_or(0, |limit| limit - skip);
        let request = DataRequest::range(query.clone(), skip).reading(reading.consistency, at_least);
        let reply = send(context, client, "the scan", &request).await?;
        let Done::Items { items, more, count } = reply.result.map_err(|why| remote::not_done("the scan", why))? else {
            return Err(remote::unexpected_answer("the scan"));
        };
        if query.revision == 0 {
            query.revision = reply.at.0;
        }
        if arguments.count {
            return print_count(context, count.unwrap_or_default(), query.revision, reply.node);
        }
        for item in &items {
            print(context, arguments, item)?;
        }
        if let Some(count) = count.filter(|_| skip == 0) {
            export.progress.set_total(count.min(wanted));
        }
        export.add(items.len());
        skip += items.len() as u64;
        if !more || items.is_empty() {
            break;
        }
    }
    export.finish(context);
    Ok(Exit::Done)
}

fn print_count(context: &Context, count: u64, at: u64, node: String) -> Result<Exit, Failure> {
    let view = object! { count, at, node };
    match context.printer.is_table() {
        true => context.printer.line(view.count)?,
        false => context.printer.document("raftctl.count/v1", &view)?,
    }
    Ok(Exit::Done)
}

/// Prints the range from the logs.
pub fn print_earlier(context: &Context, arguments: &Args, moment: Target) -> Result<Exit, Failure> {
    if arguments.puts && is_document_typed(context) {
        return Err(puts_in_document());
    }
    let query = arguments.query()?;
    let found = in_cluster(context, arguments.reading.node.as_deref(), moment, ProgramUse::Ignored)?;
    context.printer.note(format_args!("after {}", found.position()));
    print_doubts(context, &found);
    let loaded = &found.state.loaded;
    let mut skip = 0;
    loop {
        let range = loaded.image.map().range_part(&query, skip, SCAN_BYTES_MAX as u64);
        let range = range.map_err(|error| store::refused("the scan", error))?;
        if arguments.count {
            return print_count(context, range.count, loaded.meta.last.index.0, found.from);
        }
        for entry in &range.entries {
            if skip >= arguments.limit.unwrap_or(u64::MAX) {
                return Ok(Exit::Done);
            }
            print(context, arguments, &values::item_of(entry))?;
            skip += 1;
        }
        if !range.more || range.entries.is_empty() {
            return Ok(Exit::Done);
        }
    }
}

fn print(context: &Context, arguments: &Args, item: &Item) -> Result<(), Failure> {
    let printer = &context.printer;
    if arguments.puts {
        return printer.line(put_line(item, arguments.base64));
    }
    if !printer.is_table() {
        return printer.item("raftctl.item/v1", &ItemView::of(item, !arguments.keys_only, arguments.base64));
    }
    let shorten = printer.stdout_is_terminal();
    let text = |bytes: &[u8]| match arguments.base64 {
        true => values::encode_base64(bytes),
        false => printable(bytes, shorten),
    };
    match arguments.keys_only {
        true => printer.line(text(&item.key)),
        false => printer.line_with(&format!("{}\t", text(&item.key)), &text(&item.value)),
    }
}

/// The line with which `submit -` writes an item again, byte for byte.
fn put_line(item: &Item, base64: bool) -> String {
    let (texts, base64) = values::as_text(&[&item.key, &item.value], base64);
    let is_line = |text: &String| text.chars().all(text::is_plain);
    if base64 || !texts.iter().all(is_line) {
        let encoded = [&item.key, &item.value].map(|bytes| quoted(&values::encode_base64(bytes)));
        return format!("put --base64 {}", encoded.join(" "));
    }
    let end_of_options = if texts.iter().any(|text| text.starts_with('-')) { "-- " } else { "" };
    format!("put {end_of_options}{} {}", quoted(&texts[0]), quoted(&texts[1]))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use raftctl_kv::state_machine::{Command, Operation};

    use super::*;
    use crate::connection::requests::write::parse;

    fn item(key: &[u8], value: &[u8]) -> Item {
        Item { key: key.to_vec(), value: value.to_vec(), revision: Index(3), created: Index(3), version: 1 }
    }

    #[test]
    fn only_items_that_need_it_are_quoted_or_encoded() {
        assert_eq!(put_line(&item(b"user:1", b"green"), false), "put user:1 green");
        assert_eq!(put_line(&item(b"a b", b"it's"), false), r"put 'a b' 'it'\''s'");
        assert_eq!(put_line(&item(b"-k", b""), false), "put -- -k ''");
        assert_eq!(put_line(&item(b"k", b"a\nb"), false), "put --base64 aw== YQpi");
        assert_eq!(put_line(&item(b"k", b"v"), true), "put --base64 aw== dg==");
    }

    fn bytes() -> impl Strategy<Value = Vec<u8>> {
        let text = "[-#'\"\\\\ $`!a-c\r\n\t\u{feff}]{0,12}".prop_map(String::into_bytes);
        prop_oneof![text, any::<String>().prop_map(String::into_bytes), any::<Vec<u8>>()]
    }

    proptest! {
        #[test]
        fn scanned_keys_can_be_submitted_again_unchanged(key in bytes(), value in bytes()) {
            let line = put_line(&item(&key, &value), false);
            prop_assert!(!line.contains(['\n', '\r']), "{}", line);
            let write = parse::parse(line.as_bytes()).unwrap().unwrap();
            let put = Command { key, operation: Operation::Put { value } };
            prop_assert_eq!(write.request, DataRequest::write(put));
        }
    }
}
