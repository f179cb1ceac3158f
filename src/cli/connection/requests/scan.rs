//! `raftctl scan`: prints keys and values in order.

use std::collections::BTreeMap;
use std::ffi::OsString;

use raftctl_client::{Client, ClientError, DataRequest, Done};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::moment::Target;
use raftctl_kv::api::{Item, SCAN_BYTES_MAX};
use raftctl_kv::codec::text::values;
use raftctl_kv::state_machine::{KeyRange, LeaseId, Order, QueryResponse, RangeQuery, StoreQuery};
use raftctl_raft::Index;
use raftctl_recovery::earlier_state::ProgramUse;

use self::export::Export;
use self::ttls::Ttls;
use super::earlier::revision_in_memory;
use super::{is_document_typed, send};
use crate::Context;
use crate::base::arguments::{OutputFormat, ReadOptions, bytes, refuse_options_as_values};
use crate::base::facts;
use crate::connection::earlier_state::{in_cluster, moment, print_doubts};
use crate::connection::{remote, store};
use crate::terminal::output::object;

mod export;
mod ttls;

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
  raftctl scan user/ -o csv > users.csv                     the same, for a spreadsheet
  raftctl scan user/ --puts | raftctl submit --cluster other -

In CSV, an apostrophe precedes text that a spreadsheet would change, such as =1+1 or 01234. `submit -f` removes it again.
Programs get the raw text with -o json. See docs/develop/import-and-export.md.")]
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
    #[arg(long, value_name = "CHARACTER", requires = "sum", value_parser = crate::base::arguments::separator)]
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
    check_format(context, arguments)?;
    if arguments.needs_query() {
        return print_range(context, arguments, client).await;
    }
    let prefix = arguments.prefix.as_deref().map(|text| bytes(text, arguments.base64)).transpose()?.unwrap_or_default();
    if arguments.sum {
        return super::sums::print(context, arguments, prefix, client).await;
    }
    let at_least = Index(arguments.reading.at_least.unwrap_or(0));
    let mut left = arguments.limit.unwrap_or(u64::MAX);
    let mut after = None;
    let mut export = Export::new(context, arguments);
    let mut ttls = Ttls::new(context, arguments);
    while left > 0 {
        let is_first_page = after.is_none();
        let limit = u32::try_from(left.min(u64::from(PAGE_ITEMS))).expect("a page is small");
        let request = DataRequest::page(prefix.clone(), after.take(), limit, arguments.keys_only)
            .reading(arguments.reading.consistency, at_least);
        let reply = send(context, client, "the scan", &request).await?;
        let Ok(Done::Items { items, more, .. }) = reply.result else {
            return Err(remote::unexpected_answer("the scan"));
        };
        left -= (items.len() as u64).min(left);
        let mut leases = BTreeMap::new();
        if export.is_for_import() {
            match leases_of(context, arguments, client, &items, reply.at).await? {
                Some(found) => leases = found,
                None => export.has_unknown_ttls = true,
            }
        }
        for item in &items {
            let lease = leases.get(&item.key).copied().unwrap_or(LeaseId::NONE);
            export.print(item, lease, ttls.of(client, &item.key, lease, reply.at).await?)?;
        }
        match items.last() {
            Some(last) if more => after = Some(last.key.clone()),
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
    export.finish()
}

/// The leases that the keys of a page had when it was read. A page has no leases, and queries cannot replace pages,
/// because each costs as much as its whole range. None if the node knows no queries, or has forgotten that revision.
async fn leases_of(
    context: &Context,
    arguments: &Args,
    client: &mut Client,
    page: &[Item],
    at: Index,
) -> Result<Option<BTreeMap<Vec<u8>, LeaseId>>, Failure> {
    let mut leases = BTreeMap::new();
    // A query cannot name the empty key.
    let first = page.iter().find(|item| !item.key.is_empty());
    let Some((first, last)) = first.zip(page.last()) else { return Ok(Some(leases)) };
    let mut query = RangeQuery::new(KeyRange::new(&first.key[..], [&last.key[..], &[0]].concat()));
    query.keys_only = true;
    query.revision = at.0;
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    let mut skip = 0;
    loop {
        let part = StoreQuery::Range { query: query.clone(), skip };
        let range = match client.query(part, arguments.reading.consistency, at, timeout).await.map(|found| found.result)
        {
            Ok(Ok(QueryResponse::Range(range))) => range,
            Ok(_) | Err(ClientError::Invalid { .. }) => return Ok(None),
            Err(error) => return Err(remote::failure("the scan", &error)),
        };
        let leased = range.entries.iter().filter(|entry| !entry.lease().is_none());
        leases.extend(leased.map(|entry| (entry.key().to_vec(), entry.lease())));
        skip += range.entries.len() as u64;
        if !range.more || range.entries.is_empty() {
            return Ok(Some(leases));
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

fn check_format(context: &Context, arguments: &Args) -> Result<(), Failure> {
    if arguments.puts && is_document_typed(context) {
        return Err(Failure::new(Code::Usage, "--puts cannot be used with JSON, YAML or CSV output")
            .cause("it prints lines for `submit -`")
            .fix("omit either --output or --puts"));
    }
    if (arguments.count || arguments.sum) && context.printer.format() == OutputFormat::Csv {
        return Err(Failure::new(Code::Usage, "--count and --sum cannot be used with CSV output")
            .fix("use -o json, -o yaml or -o table"));
    }
    Ok(())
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
    let mut export = Export::new(context, arguments);
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    let mut ttls = Ttls::new(context, arguments);
    while skip < wanted {
        query.limit = arguments.limit.map_or(0, |limit| limit - skip);
        let part = StoreQuery::Range { query: query.clone(), skip };
        let reply = client.query(part, reading.consistency, at_least, timeout).await;
        let reply = reply.map_err(|error| remote::failure("the scan", &error))?;
        let QueryResponse::Range(range) = reply.result.map_err(|error| store::refused("the scan", error))? else {
            return Err(remote::unexpected_answer("the scan"));
        };
        if query.revision == 0 {
            query.revision = reply.at.0;
        }
        if arguments.count {
            return print_count(context, range.count, query.revision, reply.node);
        }
        if skip == 0 {
            export.progress.set_total(range.count.min(wanted));
        }
        for entry in &range.entries {
            let lease = if export.is_for_import() { entry.lease() } else { LeaseId::NONE };
            export.print(&values::item_of(entry), lease, ttls.of(client, entry.key(), lease, reply.at).await?)?;
        }
        skip += range.entries.len() as u64;
        if !range.more || range.entries.is_empty() {
            break;
        }
    }
    export.finish()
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
    check_format(context, arguments)?;
    let query = arguments.query()?;
    let found = in_cluster(context, arguments.reading.node.as_deref(), moment, ProgramUse::Ignored)?;
    context.printer.note(format_args!("after {}", found.position()));
    print_doubts(context, &found);
    let loaded = &found.state.loaded;
    let mut export = Export::new(context, arguments);
    let mut skip = 0;
    loop {
        let range = loaded.image.map().range_part(&query, skip, SCAN_BYTES_MAX as u64);
        let range = range.map_err(|error| store::refused("the scan", error))?;
        if arguments.count {
            return print_count(context, range.count, loaded.meta.last.index.0, found.from);
        }
        for entry in &range.entries {
            if skip >= arguments.limit.unwrap_or(u64::MAX) {
                return export.finish();
            }
            let granted = loaded.image.map().leases().lease(entry.lease());
            export.print(&values::item_of(entry), entry.lease(), granted.map(|lease| lease.ttl_ms))?;
            skip += 1;
        }
        if !range.more || range.entries.is_empty() {
            return export.finish();
        }
    }
}
