//! `raftctl scan`: prints keys and values in order.

use std::ffi::OsString;
use std::pin::pin;

use raftctl_admin::store_errors::not_listed;
use raftctl_client::{Client, LISTING_KEEP_INTERVAL, Listing, Page};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::moment::Target;
use raftctl_kv::state_machine::{KeyRange, Order, RangeQuery};
use raftctl_raft::Index;
use raftctl_recovery::earlier_state::ProgramUse;

use self::export::Export;
use self::ttls::Ttls;
use super::earlier::revision_in_memory;
use super::is_document_typed;
use crate::Context;
use crate::base::arguments::{OutputFormat, ReadOptions, bytes, refuse_options_as_values};
use crate::base::facts;
use crate::connection::earlier_state::{in_cluster, moment, print_doubts};
use crate::connection::{remote, store};
use crate::terminal::output::object;

mod export;
mod ttls;

const NOT_WITH_SUM: [&str; 8] = ["from", "to", "keys_only", "count", "sort", "reverse", "at", "puts"];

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
    #[arg(long, conflicts_with_all = NOT_WITH_SUM)]
    pub sum: bool,
    /// With --sum: the character that ends a level [default: /]
    #[arg(long, value_name = "CHARACTER", requires = "sum", conflicts_with_all = NOT_WITH_SUM,
        value_parser = crate::base::arguments::separator)]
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

/// Runs the scan with an existing client. All its pages show one state.
pub async fn print_pages(context: &Context, arguments: &Args, client: &mut Client) -> Result<Exit, Failure> {
    check_format(context, arguments)?;
    let prefix = arguments.prefix.as_deref().map(|text| bytes(text, arguments.base64)).transpose()?.unwrap_or_default();
    if arguments.sum {
        return super::sums::print(context, arguments, prefix, client).await;
    }
    let mut query = arguments.query()?;
    query.revision = arguments.at.map(revision_in_memory).transpose()?.unwrap_or(0);
    let mut export = Export::new(context, arguments);
    if arguments.limit == Some(0) {
        return export.finish();
    }
    let mut listing =
        Listing::new(query, arguments.reading.consistency, Index(arguments.reading.at_least.unwrap_or(0)));
    let mut ttls = Ttls::new(context, arguments);
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    while let Some(Page { range, leases, at, node }) =
        listing.next(client, timeout).await.map_err(|error| not_listed("the scan", error))?
    {
        if arguments.count {
            return print_count(context, range.count, at.0, node);
        }
        if export.key_count == 0 {
            export.progress.set_total(range.count.min(arguments.limit.unwrap_or(u64::MAX)));
        }
        ttls.learn(&leases);
        let mut ttls_ms = Vec::with_capacity(range.entries.len());
        for entry in range.entries.iter().filter(|_| export.is_for_import()) {
            ttls_ms.push(ttls.of(client, entry.lease(), at).await?);
        }
        let print = |(number, entry)| export.print(entry, ttls_ms.get(number).copied().flatten());
        let mut printed =
            pin!(context.printer.print_in_background(|| range.entries.iter().enumerate().try_for_each(print)));
        loop {
            match tokio::time::timeout(LISTING_KEEP_INTERVAL, &mut printed).await {
                Ok(printed) => break printed?,
                // If this fails, the request for the next page reports the cause, unless it has passed by then.
                Err(_) => drop(listing.keep(client, timeout).await),
            }
        }
    }
    if export.key_count == 0 && prefix.contains(&b'*') {
        context.printer.note("no key begins with that; the prefix is plain text, so leave out the `*`");
    }
    export.finish()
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
    pub fn first_key(&self) -> Result<Vec<u8>, Failure> {
        Ok(self.query()?.keys.key)
    }

    fn query(&self) -> Result<RangeQuery, Failure> {
        refuse_options_as_values::<Args>(&[("--from", &self.from), ("--to", &self.to)])?;
        let read = |word: &Option<OsString>| word.as_deref().map(|word| bytes(word, self.base64)).transpose();
        let keys = match read(&self.prefix)? {
            Some(prefix) => KeyRange::listing(prefix),
            None => store::keys_between(read(&self.from)?.unwrap_or_default(), read(&self.to)?)
                .map_err(|why| Failure::new(Code::Usage, why))?,
        };
        let mut query = RangeQuery::new(keys);
        (query.order, query.descending) = (self.sort.unwrap_or_default(), self.reverse);
        (query.keys_only, query.count_only) = (self.keys_only, self.count);
        query.limit = self.limit.unwrap_or(0);
        Ok(query)
    }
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
    let mut query = arguments.query()?;
    let found = in_cluster(context, arguments.reading.node.as_deref(), moment, ProgramUse::Ignored)?;
    context.printer.note(format_args!("after {}", found.position()));
    print_doubts(context, &found);
    let loaded = &found.state.loaded;
    let mut export = Export::new(context, arguments);
    let map = loaded.image.map();
    // The entries are shared with the map, so the list needs little memory. Without their values they would be copies.
    query.keys_only = false;
    let range = map.range(&query).map_err(|error| store::refused("the scan", error))?;
    if arguments.count {
        return print_count(context, range.count, loaded.meta.last.index.0, found.from);
    }
    for entry in range.entries.iter().filter(|_| arguments.limit != Some(0)) {
        export.print(entry, map.leases().lease(entry.lease()).map(|lease| lease.ttl_ms))?;
    }
    export.finish()
}
