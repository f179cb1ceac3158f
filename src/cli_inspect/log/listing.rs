//! Prints the entries of one log: forwards, newest first, or only the last ones; as a table, as JSON lines or as
//! comma-separated values.
//!
//! Memory is limited however long the log is: forwards it keeps no entries, backwards only the offsets of entries in
//! one segment, up to a maximum. Segments without a wanted entry are read only to find the outcomes of later writes.

use std::cell::Cell;
use std::collections::VecDeque;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::OutputFormat;
use raftctl_cli_shared::terminal::output::{object, terminal_width};
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::csv::push_cell;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::certainty::Certainty;
use raftctl_inspect::configs::ConfigChanges;
use raftctl_inspect::entry::{EntryView, attaches_lease, author_of};
use raftctl_inspect::filter::Filter;
use raftctl_inspect::lines::{self, Columns, ENTRY_SCHEMA, KeysOf, USUAL_LINE_BYTES, WithOutcome};
use raftctl_inspect::log::{Source, StoredEntry, meter, read_entry};
use raftctl_inspect::reader::{Event, Gap, Reader};
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_raft::{Index, LogId};
use raftctl_recovery::log_failures::walk_failure;
use raftctl_storage::reader::{Damage, Item};

use super::bookkeeping::Bookkeeping;
use super::calls::KeptAnswers;
use super::configs::{EntryWithChanges, changes};
use super::outcomes::{Outcome, Outcomes, SHORT_LISTING_MAX};
use super::reading::Reading;

/// Maximum number of offsets that one pass over a segment keeps. A segment with more wanted entries takes several
/// passes when the newest are printed first.
const PLACES_MAX: usize = 500_000;

/// The same for the payloads of entries that cannot be read again at an offset.
const KEPT_BYTES_MAX: usize = 128 << 20;

const CSV_HEADING: &str = "node,index,term,time,kind,says,op,key,value,base64,session,serial,payload_bytes,file,offset,\
     outcome,author,committed,etcd_revision,keys";

/// What decides the length of a listing, besides its filter.
#[derive(Clone, Copy, Default)]
pub(super) struct Length {
    pub(super) entries_max: Option<u64>,
    /// Whether it also has the entries that are yet to be written.
    pub(super) follows: bool,
}

/// The wanted entries, and how to print them.
pub(super) struct Show<'a> {
    pub(super) context: &'a Context,
    pub(super) source: &'a Source,
    reading: &'a Reading<'a>,
    pub(super) filter: Filter,
    wants_all: bool,
    length: Length,
    progress: &'a Progress,
    csv: bool,
    shorten: bool,
    columns: Columns,
    configs: ConfigChanges<'a>,
    answers: KeptAnswers<'a>,
    outcomes: Outcomes<'a>,
    /// Whether a wanted key had a lease. The filter leaves out the end of that lease.
    pub(super) hides_lease: Cell<bool>,
    /// Whether the node has removed entries before they were read.
    has_lost_entries: Cell<bool>,
    /// The error with which the command ends because of that.
    pub(super) incomplete: Cell<Option<Failure>>,
}

/// The result of printing.
#[derive(Default)]
pub(super) struct Found {
    /// Number of entries that were printed.
    pub(super) shown: u64,
    pub(super) damage: Vec<Damage>,
    /// The reader, if it has reached the end of the log.
    pub(super) reader: Option<Reader>,
    /// Whether the entries are only counted, so that a later pass reports the gaps.
    is_count: bool,
    /// First entry of the oldest segment at the beginning.
    pub(super) oldest: Option<Index>,
}

/// An entry to print later.
enum Place {
    /// In the file that was read.
    Offset(u64),
    Entry(Box<StoredEntry>),
}

/// The last places of a pass, the oldest first.
#[derive(Default)]
struct LastPlaces {
    places: VecDeque<Place>,
    kept_bytes: usize,
}

impl LastPlaces {
    fn push(&mut self, place: Place, places_max: usize) {
        let bytes_of = |place: &Place| if let Place::Entry(entry) = place { entry.payload.len() } else { 0 };
        self.kept_bytes += bytes_of(&place);
        while (self.places.len() >= places_max || self.kept_bytes > KEPT_BYTES_MAX)
            && let Some(oldest) = self.places.pop_front()
        {
            self.kept_bytes -= bytes_of(&oldest);
        }
        self.places.push_back(place);
    }
}

/// The entries of one segment, or all from `first` on.
#[derive(Clone, Copy)]
struct Span {
    first: Index,
    last: Option<Index>,
    /// Whether to read to the end, even if no more entries can match: the caller continues from there.
    reads_to_end: bool,
}

/// Called with the number of an entry, from 0, and the entry; returns whether to continue.
type Each<'a> = dyn FnMut(u64, StoredEntry) -> Result<bool, Failure> + 'a;

impl<'a> Show<'a> {
    pub(super) fn new(
        context: &'a Context,
        filter: Filter,
        length: Length,
        csv: bool,
        reading: &'a Reading<'a>,
        progress: &'a Progress,
    ) -> Show<'a> {
        let source = reading.source();
        let is_table = context.printer.is_table() && !csv;
        let shorten = is_table && context.printer.stdout_is_terminal();
        Show {
            context,
            source,
            reading,
            wants_all: filter.is_empty(),
            filter,
            length,
            progress,
            csv,
            shorten,
            columns: Columns::within(shorten.then(terminal_width).flatten()),
            configs: ConfigChanges::of(source),
            answers: KeptAnswers::of(source),
            outcomes: Outcomes::new(context, source, is_table),
            hides_lease: Cell::new(false),
            has_lost_entries: Cell::new(false),
            incomplete: Cell::new(None),
        }
    }

    pub(super) fn is_table(&self) -> bool {
        self.context.printer.is_table() && !self.csv
    }

    pub(super) fn heading(&self) -> Result<(), Failure> {
        match (self.csv, self.is_table()) {
            (true, _) => self.context.printer.line(CSV_HEADING),
            (false, true) => self.context.printer.line_with(&self.columns.headings(), "CONTENT"),
            (false, false) => Ok(()),
        }
    }

    /// Prints the first `limit` wanted entries.
    pub(super) fn forward(&self, limit: u64, reads_to_end: bool) -> Result<Found, Failure> {
        let span = Span { first: self.filter.first(), last: None, reads_to_end };
        let mut found = Found::default();
        if limit == 0 {
            return Ok(found);
        }
        let shown = self.pass(span, &mut found, &mut |number, entry| {
            self.entry(&entry)?;
            Ok(number + 1 < limit)
        })?;
        found.shown = shown;
        Ok(found)
    }

    /// Prints all entries, with one line for each run of bookkeeping.
    pub(super) fn folded(&self) -> Result<Found, Failure> {
        let span = Span { first: Index(0), last: None, reads_to_end: false };
        let mut found = Found::default();
        let mut bookkeeping = Bookkeeping::default();
        let shown = self.pass(span, &mut found, &mut |_, entry| {
            if bookkeeping.is_after_gap(&entry) {
                self.end_run(&mut bookkeeping)?;
            }
            if self.certainty(entry.header.id)? != Certainty::Committed || !bookkeeping.take(&entry, &self.configs) {
                self.end_run(&mut bookkeeping)?;
                self.entry(&entry)?;
            }
            Ok(true)
        })?;
        self.end_run(&mut bookkeeping)?;
        found.shown = shown;
        Ok(found)
    }

    fn end_run(&self, bookkeeping: &mut Bookkeeping) -> Result<(), Failure> {
        let Some(run) = bookkeeping.end_run() else { return Ok(()) };
        let Some((indexes, summary)) = run.line() else { return self.entry(&run.first) };
        self.clear_progress();
        self.context.printer.line_with(&indexes, &summary)
    }

    /// The bar and the entries must not share a line of the terminal.
    fn clear_progress(&self) {
        if self.context.printer.stdout_is_terminal() {
            self.progress.clear();
        }
    }

    /// Prints the last `count` wanted entries, in order.
    pub(super) fn tail(&self, count: u64, reads_to_end: bool) -> Result<Found, Failure> {
        let (first, total) = self.count_from_end(count)?;
        self.end_of(Span { first, last: None, reads_to_end }, total, count)
    }

    /// Counts wanted entries, one segment after the other from the newest on, until there are `count` or no more
    /// segments. Returns the first index of the last of these segments, and the number of entries.
    fn count_from_end(&self, count: u64) -> Result<(Index, u64), Failure> {
        let (mut first, mut total) = (Index(u64::MAX), 0);
        for segment in self.segments()? {
            if total >= count {
                break;
            }
            first = segment.first;
            total += self.pass(segment, &mut Found { is_count: true, ..Found::default() }, &mut |_, _| Ok(true))?;
        }
        Ok((first, total))
    }

    /// Prints the last `count` of the first `total` wanted entries of a span; if it is read to the end, also all later
    /// ones.
    fn end_of(&self, span: Span, total: u64, count: u64) -> Result<Found, Failure> {
        let printed = total.saturating_sub(count)..if span.reads_to_end { u64::MAX } else { total };
        let mut found = Found::default();
        let mut shown = 0;
        self.pass(span, &mut found, &mut |number, entry| {
            // The entries to skip are in the oldest segment, which the node removes first.
            if printed.contains(&number) || self.has_lost_entries.get() {
                self.entry(&entry)?;
                shown += 1;
            }
            Ok(true)
        })?;
        found.shown = shown;
        Ok(found)
    }

    /// Prints the last `limit` wanted entries, the newest first.
    pub(super) fn newest_first(&self, limit: u64) -> Result<Found, Failure> {
        let mut found = Found::default();
        for segment in self.segments()? {
            let mut end = u64::MAX;
            while found.shown < limit && end > 0 {
                end = self.segment_backwards(segment, end, limit, &mut found)?;
            }
            if found.shown >= limit {
                break;
            }
        }
        Ok(found)
    }

    /// Prints the entries before number `end` of a segment, newest first, up to `PLACES_MAX` of them. Returns the
    /// number of the first entry that was printed.
    fn segment_backwards(&self, segment: Span, end: u64, limit: u64, found: &mut Found) -> Result<u64, Failure> {
        let keep = usize::try_from(limit - found.shown).unwrap_or(PLACES_MAX).min(PLACES_MAX);
        let mut last = LastPlaces::default();
        // Only a walk can translate the entries of etcd and of an export.
        let is_kept = self.source.is_of_etcd() || self.source.is_export();
        let mut file = None;
        let (mut met, mut newest) = (0, segment.first);
        self.pass(segment, found, &mut |number, entry| {
            let is_elsewhere = *file.get_or_insert_with(|| entry.file.clone()) != entry.file;
            if number >= end {
                return Ok(false);
            }
            (met, newest) = (number + 1, entry.header.id.index);
            // A later segment has the entries that replace those of this one.
            last.push(
                if is_kept || is_elsewhere { Place::Entry(Box::new(entry)) } else { Place::Offset(entry.offset) },
                keep,
            );
            Ok(true)
        })?;
        let Some(path) = file else { return Ok(0) };
        let unreadable = |error: std::io::Error| {
            Failure::new(Code::Unreadable, format!("cannot read {}", path.display())).because(&error)
        };
        let opened = match self.source.open_segment(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                return self.change(&Event::Gap(Gap::removed(segment.first, newest))).map(|()| 0);
            }
            opened => opened.map_err(unreadable)?,
        };
        let places = last.places;
        for place in places.iter().rev() {
            match place {
                Place::Entry(entry) => self.entry(entry)?,
                Place::Offset(offset) => {
                    self.entry(&read_entry(opened.as_ref(), &path, *offset, segment.first).map_err(unreadable)?)?;
                }
            }
        }
        found.shown += places.len() as u64;
        Ok(met - places.len() as u64)
    }

    /// The segments that may contain wanted entries, the newest first.
    fn segments(&self) -> Result<Vec<Span>, Failure> {
        let walk = self.source.walk().map_err(|error| walk_failure(self.source, &error))?;
        let walk = walk.starting_at(self.filter.first());
        let live = walk.segments().filter(|one| one.until.is_none_or(|until| until >= one.header.first));
        let firsts: Vec<Index> = live.map(|one| one.header.first).collect();
        // A span also has the gap after its segment.
        let lasts = firsts.iter().skip(1).map(|next| Some(next.prev())).chain([None]);
        let mut spans: Vec<Span> =
            firsts.iter().zip(lasts).map(|(&first, last)| Span { first, last, reads_to_end: false }).collect();
        // The node may have removed its oldest segments since the command began. A pass over them names the gap.
        let first = self.filter.first().max(self.reading.own.first);
        if let Some(oldest) = spans.first().filter(|oldest| oldest.first > first) {
            spans.insert(0, Span { first, last: Some(oldest.first.prev()), reads_to_end: false });
        }
        let wanted = self.filter.index.map_or(u64::MAX, |(_, last)| last);
        spans.retain(|span| span.first.0 <= wanted);
        spans.reverse();
        Ok(spans)
    }

    /// Calls `each` for every wanted entry of the span, until it returns false. Returns the number of calls.
    fn pass(&self, span: Span, found: &mut Found, each: &mut Each<'_>) -> Result<u64, Failure> {
        let mut number = 0;
        let advance = |bytes| self.progress.advance(bytes);
        let mut meter = meter(&advance);
        let last = span.last.unwrap_or(Index(u64::MAX)).min(*self.filter.indexes().end());
        let reader = Reader::open(self.source, span.first.max(self.filter.first())..=last);
        let mut reader = reader.map_err(|error| walk_failure(self.source, &error))?.within(&self.reading.own);
        self.configs.begin();
        if span.reads_to_end {
            found.oldest = self.source.segment_names().first().map(|segment| segment.first);
        }
        for event in reader.by_ref() {
            let Event::Item(item) = event else {
                if !found.is_count {
                    self.change(&event)?;
                }
                continue;
            };
            meter(&item);
            match item {
                Item::Record { file, offset, header, payload } => {
                    let is_past_end = span.last.is_some_and(|last| header.id.index > last);
                    if is_past_end || !span.reads_to_end && self.filter.is_behind(&header) {
                        return Ok(number);
                    }
                    if header.kind == Kind::Config {
                        self.configs.pass(header.id, &payload);
                    }
                    if header.id.index >= span.first && self.wants(&header, &payload) {
                        let go_on = each(number, StoredEntry { file, offset, header, payload })?;
                        number += 1;
                        if !go_on {
                            return Ok(number);
                        }
                    }
                }
                Item::Damage(damage) => {
                    self.configs.begin();
                    if !found.damage.contains(&damage) {
                        found.damage.push(damage);
                    }
                }
                Item::TornTail { file, offset, length_bytes } => {
                    self.context.printer.detail(format_args!(
                        "{} at byte {offset}: {length_bytes} bytes of an incomplete last write (or of a synced one that is damaged)",
                        file.display()
                    ));
                }
                Item::Segment(_) | Item::Marker { .. } | Item::Dead { .. } => {}
            }
        }
        found.reader = span.reads_to_end.then_some(reader);
        Ok(number)
    }

    /// Reports what the node has done to the log meanwhile, or a gap.
    pub(super) fn change(&self, event: &Event) -> Result<(), Failure> {
        let (note, says) = match *event {
            Event::Gap(gap) => {
                self.progress.clear();
                self.context.printer.flush()?;
                self.incomplete.set(self.incomplete.take().or(self.reading.check_gap(gap)));
                if !gap.is_removed {
                    return Ok(());
                }
                self.has_lost_entries.set(true);
                ("gap", gap.to_string())
            }
            Event::Truncated { first, last, term } => {
                let conflict = term.map(|term| format!(", conflict with term {term}")).unwrap_or_default();
                ("truncated", format!("truncated {first}..{last}{conflict}"))
            }
            Event::Installed(last) => (
                "installed",
                format!("a snapshot up to {last} was installed; the log continues with {}", last.index.next()),
            ),
            _ => return Ok(()),
        };
        self.outcomes.forget();
        self.configs.begin();
        self.note(note, says)
    }

    pub(super) fn wants(&self, header: &RecordHeader, payload: &[u8]) -> bool {
        self.wants_all || self.filter.wants(header, payload)
    }

    fn certainty(&self, id: LogId) -> Result<Certainty, Failure> {
        if let Some(known) = self.reading.commits.borrow().known(id) {
            return Ok(known);
        }
        // The earlier entries must not wait for this answer.
        self.context.printer.flush()?;
        Ok(self.reading.certainty(id))
    }

    /// Whether the listing has at most `SHORT_LISTING_MAX` entries.
    fn is_short(&self) -> bool {
        if self.length.entries_max.is_some_and(|count| count <= SHORT_LISTING_MAX) {
            return true;
        }
        // The listing itself reports what cannot be read.
        !self.length.follows
            && self.source.walk().is_ok_and(|walk| {
                let records = walk.starting_at(self.filter.first()).filter_map(|item| match item {
                    Item::Record { header, payload, .. } => Some((header, payload)),
                    _ => None,
                });
                let in_range = records.take_while(|(header, _)| !self.filter.is_behind(header));
                in_range
                    .filter(|(header, payload)| self.wants(header, payload))
                    .nth(SHORT_LISTING_MAX as usize)
                    .is_none()
            })
    }

    pub(super) fn entry(&self, entry: &StoredEntry) -> Result<(), Failure> {
        let printer = &self.context.printer;
        let view = || entry.view(self.source.node.as_deref(), false);
        let outcome = self.outcomes.of(entry, || self.is_short());
        let selects_keys = self.filter.key.is_some() || self.filter.prefix.is_some();
        // The revisions take another pass over all files, so only the search for a key gets them.
        let etcd_revision = if selects_keys { self.outcomes.etcd_revision(entry.header.id.index) } else { None };
        let row = Row { entry, outcome, committed: self.certainty(entry.header.id)?, etcd_revision };
        if selects_keys && attaches_lease(entry.header.kind, &entry.payload) {
            self.hides_lease.set(true);
        }
        if self.csv {
            self.clear_progress();
            return printer.bytes(csv_line(&view(), &row).as_bytes());
        }
        let call = self.answers.call(entry);
        let change = (entry.header.kind == Kind::Config).then(|| self.configs.at(entry.header.id));
        // Outcomes, answers and configurations may take a replay, during which the bar appears again.
        self.clear_progress();
        if !printer.is_table() {
            let view = view();
            return match (&call, &change) {
                (Some(call), _) => printer.item(ENTRY_SCHEMA, &row.with(call.with_entry(&view))),
                (_, Some(change)) => printer.item(ENTRY_SCHEMA, &row.with(EntryWithChanges::new(&view, change))),
                _ if printer.format() == OutputFormat::Json => printer.bytes(&lines::json(&row.with(&view))),
                _ => printer.item(ENTRY_SCHEMA, &row.with(&view)),
            };
        }
        let text = self.columns.content(entry, self.shorten);
        let content = match (&call, &change) {
            (Some(call), _) => call.text(text, self.shorten),
            (_, Some(change)) => [vec![text], changes(change)].concat().join("; "),
            (None, None) => text,
        };
        printer.line_with(&self.columns.of(entry), &row.mark(content))
    }

    /// Prints an event in the log's files that is no entry. With comma-separated values it is a note on stderr.
    pub(super) fn note(&self, note: &'static str, says: String) -> Result<(), Failure> {
        let printer = &self.context.printer;
        if self.csv {
            printer.note(says);
            return Ok(());
        }
        match printer.is_table() {
            true => printer.line(says),
            false => {
                let note = object! { node: self.source.node.as_deref(), note, says };
                printer.item("raftctl.log-note/v1", &note)
            }
        }
    }
}

/// An entry, with what the other entries and files say about it.
struct Row<'a> {
    entry: &'a StoredEntry,
    outcome: Outcome,
    committed: Certainty,
    etcd_revision: Option<u64>,
}

impl Row<'_> {
    fn author(&self) -> Option<String> {
        author_of(self.entry.header.kind, &self.entry.payload)
    }

    fn with<T>(&self, view: T) -> WithOutcome<'_, T> {
        WithOutcome {
            entry: view,
            author: self.author(),
            outcome: self.outcome.word(),
            outcome_says: self.outcome.says(),
            committed: self.committed,
            etcd_revision: self.etcd_revision,
            keys: KeysOf(self.entry),
        }
    }

    fn mark(&self, content: String) -> String {
        self.committed.mark(match (self.etcd_revision, &self.outcome) {
            // The revision shows that the write took effect.
            (Some(revision), Outcome::Unknown) => format!("{content}  [etcd:{revision}]"),
            (Some(revision), outcome) => outcome.mark(format!("{content}  [etcd:{revision}]")),
            (None, outcome) => outcome.mark(content),
        })
    }
}

/// The cells of `CSV_HEADING`, with the end of the line.
fn csv_line(view: &EntryView, row: &Row<'_>) -> String {
    let command = view.command.as_ref();
    let mut line = CsvLine(String::with_capacity(USUAL_LINE_BYTES));
    line.text(view.node.as_deref().unwrap_or_default());
    line.plain(&view.index.to_string());
    line.plain(&view.term.to_string());
    line.plain(view.time.as_deref().unwrap_or_default());
    line.plain(view.kind);
    // People read this column, and only a single command has the same words in JSON.
    match command {
        Some(_) => line.text(&view.says),
        None => line.text(&row.entry.text(false)),
    }
    line.plain(view.op.unwrap_or_default());
    line.text(command.map_or("", |command| &command.key));
    line.text(command.and_then(|command| command.value.as_deref()).unwrap_or_default());
    line.plain(command.map_or("", |command| if command.base64 { "true" } else { "false" }));
    line.plain(view.session.as_deref().unwrap_or_default());
    line.plain(&view.serial.map(|serial| serial.to_string()).unwrap_or_default());
    line.plain(&view.payload_bytes.to_string());
    line.text(&view.file);
    line.plain(&view.offset.to_string());
    line.plain(row.outcome.word().unwrap_or_default());
    line.text(&row.author().unwrap_or_default());
    line.plain(row.committed.is_committed().map_or("", |is_committed| if is_committed { "true" } else { "false" }));
    line.plain(&row.etcd_revision.map(|revision| revision.to_string()).unwrap_or_default());
    // A single command has its key in the column `key`.
    if command.is_some() {
        line.plain("")
    } else {
        line.text(&KeysOf(row.entry).text())
    }
    line.finish()
}

/// Cells with a comma after each.
struct CsvLine(String);

impl CsvLine {
    /// Appends a number, or a word that needs no escapes.
    fn plain(&mut self, cell: &str) {
        self.0.push_str(cell);
        self.0.push(',');
    }

    fn text(&mut self, text: &str) {
        push_cell(text, &mut self.0);
        self.0.push(',');
    }

    fn finish(mut self) -> String {
        self.0.pop();
        self.0 + "\n"
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};

    use super::*;
    use crate::testing::GrowingLog;

    /// Runs `test` on a log of six entries.
    fn with_log(test: impl FnOnce(&Show<'_>, &mut GrowingLog)) {
        let folder = tempfile::tempdir().unwrap();
        let mut log = GrowingLog::new(folder.path());
        log.append(5, 1);
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let (source, progress) = (Source::at(folder.path()), Progress::new(&context, "reading", 0));
        let readings = Reading::each(&context, &[source]).unwrap();
        test(&Show::new(&context, Filter::default(), Length::default(), false, &readings[0], &progress), &mut log);
    }

    #[test]
    fn reading_backwards_leaves_out_segments_that_were_begun_since() {
        with_log(|show, log| {
            let newest = show.segments().unwrap()[0];
            log.append(8, 1);
            let mut found = Found::default();
            assert_eq!(show.segment_backwards(newest, u64::MAX, u64::MAX, &mut found).unwrap(), 0);
            assert!((1..=4).contains(&found.shown), "{} entries fit into a segment", found.shown);
        });
    }

    #[test]
    fn the_last_entries_are_as_many_as_requested_although_the_log_grows() {
        with_log(|show, log| {
            let (first, total) = show.count_from_end(3).unwrap();
            log.append(8, 1);
            let span = Span { first, last: None, reads_to_end: false };
            assert_eq!(show.end_of(span, total, 3).unwrap().shown, 3);
            let followed = show.end_of(Span { reads_to_end: true, ..span }, total, 3).unwrap();
            let mut reader = followed.reader.unwrap();
            reader.refresh(show.filter.indexes()).unwrap();
            let later = reader.filter(|event| matches!(event, Event::Item(Item::Record { .. })));
            assert_eq!((followed.shown, later.count()), (3, 8));
        });
    }

    #[test]
    fn reading_backwards_keeps_fewer_entries_if_they_are_large() {
        with_log(|show, _| {
            let first = show.source.entries().unwrap().next().unwrap().unwrap();
            let large = StoredEntry { payload: vec![0; KEPT_BYTES_MAX / 100].into(), ..first };
            for (places_max, kept) in [(PLACES_MAX, 100), (3, 3)] {
                let mut last = LastPlaces::default();
                (0..200).for_each(|_| last.push(Place::Entry(Box::new(large.clone())), places_max));
                assert_eq!(last.places.len(), kept);
            }
        });
    }
}
