//! `raftctl log show`: prints entries as they are on disk.

use std::ffi::OsString;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::OutputFormat;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::log_source::{damage_failure, print_warnings};
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::log::Source;
use raftctl_recovery::log_failures::walk_failure;

use super::filters::Filters;
use super::listing::{Length, Show};
use super::reading::Reading;
use super::unread::UnreadNodes;
use super::{follow, remote};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl log show n1
  raftctl log show n1 --all
  raftctl log show n1 --index 100..200 --kind command
  raftctl log show n1 --key colour --reverse --limit 1
  raftctl log show ./copy-of-data -o json
  raftctl log show n1 --tail 5 -f
  raftctl log show n1 --size 64KiB.. --csv

An argument with `/` or `.` is a path; any other is the name of a node in the selected cluster. Nodes may be running. A
TIME is 2026-12-18, '2026-12-18 10:00', 10:00 (today), RFC 3339, or 10m for ten minutes ago. Times without a zone are
UTC.

An entry is a request. A write that was not carried out is marked, as in [refused: permission denied].
So is an entry that the logs at hand do not prove to be committed: [may not be committed] or [never committed].
AUTHOR is the name of the identity that made a write. An admin can also read the log through a context.

In JSON and CSV, `op` is put, delete, append, incr, cas, lease or txn for keys; grant, renew or revoke for leases;
compact; call or program for your program; or auth for users and roles.

`outcome` is accepted, condition_failed, no_effect, refused, or null if it is unknown. Outcomes need the
state in memory, so they are computed for a state of up to 32 MiB. For a selection of up to 1,000 entries, the limit is
an eighth of the free memory on Linux, and 256 MiB elsewhere. An outcome holds only if `committed` is true; that is null
if it is unknown. `keys` lists the keys and ranges that a write may change. In a log of etcd, --key and --prefix add the
revisions that its database proves.

Entries that cannot be listed are named. If the node has removed them from the middle of the listing, it exits with 2.

Segments that the filters rule out are not checked for damage. A single segment may list entries that a later one has
replaced. --reverse keeps up to 500,000 entries of an export in memory.")]
pub struct Args {
    /// Nodes, data directories, segment files, exports or bundles [default: the most complete log]
    #[arg(value_name = "NODE|PATH")]
    pub sources: Vec<OsString>,

    #[command(flatten)]
    pub filters: Filters,

    /// Show the newest entries first
    #[arg(long, conflicts_with_all = ["tail", "follow"], help_heading = "Filters")]
    pub reverse: bool,

    /// Stop after this many entries
    #[arg(long, value_name = "N", help_heading = "Filters")]
    pub limit: Option<u64>,

    /// Show only the last N matching entries
    #[arg(long, value_name = "N", conflicts_with = "limit", help_heading = "Filters")]
    pub tail: Option<u64>,

    /// Show each entry of bookkeeping, such as elections and starts of nodes; any filter does so too
    #[arg(long)]
    pub all: bool,

    /// Keep printing new entries until interrupted, or until --limit is reached
    #[arg(short, long)]
    pub follow: bool,

    /// Print comma-separated values with a header line. Formulas get an apostrophe; -o json has the raw text
    #[arg(long)]
    pub csv: bool,
}

pub(super) fn run(context: &Context, unread: &UnreadNodes, mut arguments: Args) -> Result<Exit, Failure> {
    arguments.csv |= context.printer.format() == OutputFormat::Csv;
    if arguments.follow && remote::is_needed(context, &arguments.sources) {
        return Err(Failure::new(Code::Usage, "-f needs the files of the node")
            .fix("omit -f, or run this on the node's machine"));
    }
    let wanted = arguments.filters.filter();
    let readings = Reading::several(context, unread, &arguments.sources, &wanted)?;
    let sources: Vec<Source> = readings.iter().map(|reading| reading.source().clone()).collect();
    check(context, &arguments, &sources)?;
    arguments.filters.check_times(context, &readings);
    let is_one_of_several = sources.len() > 1 || !arguments.sources.is_empty() && unread.failure().is_some();
    let (mut damage, mut incomplete) = (Vec::new(), None);
    for reading in &readings {
        let source = reading.source();
        let progress =
            Progress::new(context, format!("reading {}", source.name()), source.length_bytes()).beside_stream(context);
        let show = Show::new(context, wanted.clone(), length(&arguments), arguments.csv, reading, &progress);
        progress.clear();
        if show.is_table() && is_one_of_several {
            context.printer.line(format_args!("{}:", source.name()))?;
        }
        if !arguments.csv || source == &sources[0] {
            show.heading()?;
        }
        let limit = arguments.limit.unwrap_or(u64::MAX);
        let mut found = match (arguments.reverse, arguments.tail) {
            (true, _) => show.newest_first(limit)?,
            (false, Some(count)) => show.tail(count, arguments.follow)?,
            (false, None) if show.is_table() && folds_bookkeeping(&arguments) => show.folded()?,
            (false, None) => show.forward(limit, arguments.follow)?,
        };
        progress.finish();
        // With all the entries that the user has asked for, only the end at which the listing begins matters.
        let is_satisfied = found.shown >= arguments.tail.unwrap_or(limit);
        let is_from_end = arguments.reverse || arguments.tail.is_some();
        if !(is_satisfied && is_from_end) {
            reading.check_start(&wanted);
        }
        if !is_satisfied || is_from_end {
            reading.check_end(&wanted);
        }
        if show.hides_lease.get() {
            context.printer.flush()?;
            context.printer.note(
                "note: the end of a lease also deletes its keys; `log state --key` shows that, and who revoked it",
            );
        }
        print_warnings(context, source);
        if arguments.follow && found.shown < limit {
            follow::run(&show, &mut found, limit)?;
        }
        damage.extend(source.confirm(found.damage).map_err(|error| walk_failure(source, &error))?);
        incomplete = incomplete.or(show.incomplete.take());
    }
    damage_failure(context, &damage).and_then(|exit| incomplete.map_or(Ok(exit), Err))
}

fn length(arguments: &Args) -> Length {
    let tail = arguments.tail.filter(|_| !arguments.follow);
    Length { entries_max: arguments.limit.or(tail), follows: arguments.follow }
}

/// Only the plain listing is folded. Whoever selects entries gets each of them.
fn folds_bookkeeping(arguments: &Args) -> bool {
    arguments.filters.filter().is_empty() && arguments.limit.is_none() && !arguments.all && !arguments.follow
}

fn check(context: &Context, arguments: &Args, sources: &[Source]) -> Result<(), Failure> {
    if arguments.csv && matches!(context.printer.format(), OutputFormat::Json | OutputFormat::Yaml) {
        return Err(Failure::new(Code::Usage, "--csv and --output cannot be used together").fix("use only one of them"));
    }
    if let Some(bundled) = sources.iter().find(|source| arguments.follow && source.is_bundled()) {
        return Err(Failure::new(Code::Usage, format!("cannot follow {}", bundled.name()))
            .cause("it is in a bundle, which never changes")
            .fix("omit -f"));
    }
    if arguments.follow && sources.len() > 1 {
        return Err(Failure::new(Code::Usage, "-f works with one log at a time").fix("specify a single node or path"));
    }
    match sources.iter().find(|source| arguments.follow && source.data_dir().is_none()) {
        Some(source) => Err(Failure::new(Code::Usage, format!("cannot follow {}", source.name()))
            .cause("it is not part of a data directory, so nothing will be appended")
            .fix("omit -f")),
        None => Ok(()),
    }
}
