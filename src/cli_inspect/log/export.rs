//! `raftctl log export`: a log as JSON lines that can be imported again.

use std::ffi::OsString;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{OutputFormat, Range, range};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::quoting::path_argument;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::export::{END_SCHEMA, EXPORT_SCHEMA, ExportEnd, ExportHeader, hexadecimal};
use raftctl_inspect::filter::Filter;
use raftctl_inspect::lines;
use raftctl_inspect::log::{Source, StoredEntry, meter};
use raftctl_inspect::reader::{Event, Reader};
use raftctl_kv::codec::record::LINK_ORIGIN;
use raftctl_raft::{ClusterId, Index, LogId, NodeId};
use raftctl_recovery::log_failures::{damaged, walk_failure};
use raftctl_storage::reader::{Damage, Item};
use raftctl_storage::segment::SegmentHeader;

use super::conclude;
use super::reading::Reading;
use super::unread::UnreadNodes;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl log export n1 > n1.jsonl
  raftctl log export n1 --index 100..200 | jq -r .says
  raftctl log export n1 | raftctl log import - --out ./copy

The output is always JSON Lines: a header, one line per entry with its payload (base64) and checksum, and a last line
with the number of entries. `log import` recreates the same records byte for byte. Snapshots are not included. Stops
at the first damaged entry, and then exits with 7.

An export contains your values, so run `umask 077` before you redirect it to a file.")]
pub struct Args {
    /// Node, data directory, segment file or export [default: the most complete log]
    #[arg(value_name = "NODE|PATH")]
    pub source: Option<OsString>,

    /// Export only these indexes (inclusive): A..B, A.., ..B or A
    #[arg(long, value_name = "RANGE", value_parser = range)]
    pub index: Option<Range>,
}

pub(super) fn run(context: &Context, unread: &UnreadNodes, arguments: Args) -> Result<Exit, Failure> {
    if context.printer.format() == OutputFormat::Yaml {
        return Err(Failure::new(Code::Usage, "exports are always JSON Lines").fix("omit -o yaml"));
    }
    let filter = Filter { index: arguments.index.map(|range| (range.first, range.last)), ..Filter::default() };
    let reading = Reading::one(context, unread, arguments.source.as_ref(), &filter)?;
    let source = reading.source();
    if source.is_of_etcd() {
        return Err(Failure::new(Code::UnknownFormat, format!("{} contains an etcd log", source.name()))
            .cause("an export contains the exact bytes of a raftctl log")
            .fix((raftctl("log show").with(path_argument(&source.path)).with("-o json"), " prints its entries")));
    }
    let wanted = arguments.index.unwrap_or(Range::ALL);
    let progress =
        Progress::new(context, format!("exporting {}", source.name()), source.length_bytes()).beside_stream(context);
    let mut export = Export::new(context, source.newest_commit().min(reading.commit_limit()));
    let mut failure = None;
    let reader = Reader::open(source, filter.indexes()).map_err(|error| walk_failure(source, &error))?;
    let advance = |bytes| progress.advance(bytes);
    let mut meter = meter(&advance);
    for event in reader.within(&reading.own) {
        let item = match event {
            Event::Item(item) => item,
            Event::Gap(gap) => {
                failure = reading.check_gap(gap).or_else(|| export.has_begun.then(|| changed(source)));
                if failure.is_some() { break } else { continue }
            }
            // The chain of checksums shows whether that has changed an exported entry.
            _ => continue,
        };
        meter(&item);
        match item {
            Item::Segment(segment) if !export.has_begun => export.segment(&segment.header),
            Item::Record { header, .. } if header.id.index.0 > wanted.last => break,
            Item::Record { header, .. } if export.has_begun && header.link != export.before.1 => {
                failure = Some(changed(source));
                break;
            }
            Item::Record { file, offset, header, payload } => {
                if wanted.contains(header.id.index.0) {
                    if context.printer.stdout_is_terminal() {
                        progress.clear();
                    }
                    export.entry(&StoredEntry { file, offset, header, payload })?;
                }
                export.before = (header.id, header.check);
            }
            Item::Damage(found) => {
                failure = Some(incomplete_export_failure(source, found));
                break;
            }
            Item::Segment(_) | Item::Marker { .. } | Item::TornTail { .. } | Item::Dead { .. } => {}
        }
    }
    progress.finish();
    export.end(failure.is_none())?;
    failure.map_or(Ok(()), Err)?;
    reading.check_start(&filter);
    reading.check_end(&filter);
    if export.entries > 0 {
        reading.check_committed(export.before.0);
    }
    conclude(context, format_args!("exported {} of {}", counted(export.entries, "entry"), source.name()));
    Ok(Exit::Done)
}

/// The error for a log that could not be read to its end. The damage is checked again first: an entry that a node is
/// just writing looks damaged, too.
fn incomplete_export_failure(source: &Source, found: Damage) -> Failure {
    match source.confirm(vec![found]) {
        Ok(confirmed) => confirmed.first().map_or_else(|| changed(source), damaged),
        Err(error) => walk_failure(source, &error),
    }
}

fn changed(source: &Source) -> Failure {
    Failure::new(Code::Unreadable, format!("the log of {} changed while it was being read", source.name()))
        .fix("export again, up to an earlier entry")
}

struct Export<'a> {
    context: &'a Context,
    commit: Index,
    owner: (ClusterId, NodeId),
    /// The last entry, and its checksum.
    before: (LogId, u32),
    has_begun: bool,
    entries: u64,
}

impl<'a> Export<'a> {
    fn new(context: &'a Context, commit: Index) -> Export<'a> {
        let (owner, before) = ((ClusterId(0), NodeId(0)), (LogId::ZERO, LINK_ORIGIN));
        Export { context, commit, owner, before, has_begun: false, entries: 0 }
    }

    fn segment(&mut self, header: &SegmentHeader) {
        self.owner = (header.cluster_id, header.node);
        self.before = (LogId { index: header.first.prev(), term: header.term_before }, header.link);
    }

    fn begin(&mut self) -> Result<(), Failure> {
        self.has_begun = true;
        let (before, check) = self.before;
        let header = ExportHeader {
            cluster_id: self.owner.0.to_string(),
            node_id: self.owner.1.0.to_string(),
            before_index: before.index.0,
            before_term: before.term.0,
            before_check: hexadecimal(check),
            commit: self.commit.0,
        };
        self.context.printer.item(EXPORT_SCHEMA, &header)
    }

    fn entry(&mut self, entry: &StoredEntry) -> Result<(), Failure> {
        if !self.has_begun {
            self.begin()?;
        }
        self.entries += 1;
        self.context.printer.bytes(&lines::exported(entry))
    }

    fn end(&mut self, complete: bool) -> Result<(), Failure> {
        if !self.has_begun {
            self.begin()?;
        }
        self.context.printer.item(END_SCHEMA, &ExportEnd { entries: self.entries, complete })
    }
}
