//! `raftctl log show -f`: prints entries as they reach the disk.
//!
//! It checks the newest segments a few times a second, and reads them only if a file has changed. A truncated tail
//! and a compaction each get a line of their own. An entry is shown only when it is completely written.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};
use std::{fs, thread};

use raftctl_diagnostic::Failure;
use raftctl_inspect::log::StoredEntry;
use raftctl_raft::{Index, LogId, Term};
use raftctl_recovery::log_failures::walk_failure;
use raftctl_storage::reader::{self, Item};
use raftctl_storage::segment::Cause;

use super::listing::{Found, Show};

/// Interval between two checks of the files.
const POLL: Duration = Duration::from_millis(100);

/// Pause after a slow check, as a multiple of its duration, so that a large segment costs little.
const PAUSE_FACTOR: u32 = 4;

/// Longest time in which a kernel gives all writes the same modification time, with a margin: at most 10 ms pass
/// between two ticks of its clock.
const SAME_TIME_MAX: Duration = Duration::from_millis(20);

/// Continues after the entries that were `found`, until `limit` entries were shown in total.
///
/// Also ends when stdout is closed, or when the process is interrupted.
pub(super) fn run(show: &Show<'_>, found: &Found, limit: u64) -> Result<(), Failure> {
    let left = limit - found.shown;
    let mut tailer = LogTailer {
        show,
        last: found.last,
        sequence: found.sequence,
        truncated_range: None,
        oldest: found.oldest,
        seen: None,
        left,
    };
    while tailer.left > 0 {
        show.context.printer.flush()?;
        show.context.printer.check_reader()?;
        let began = Instant::now();
        tailer.print_new_entries()?;
        if tailer.left > 0 {
            thread::sleep(POLL.max(began.elapsed() * PAUSE_FACTOR));
        }
    }
    Ok(())
}

struct LogTailer<'a> {
    show: &'a Show<'a>,
    /// The last entry that was read.
    last: Option<LogId>,
    /// Sequence number of the segment with that entry.
    sequence: u64,
    /// First and last index of entries that were truncated and not yet replaced.
    truncated_range: Option<(Index, Index)>,
    /// First entry of the oldest segment, at the last check.
    oldest: Option<Index>,
    /// Newest segment and its modification time, at the last check, unless the next write may leave that time as it is.
    seen: Option<(PathBuf, SystemTime)>,
    /// Entries that are still to be shown.
    left: u64,
}

impl LogTailer<'_> {
    fn print_new_entries(&mut self) -> Result<(), Failure> {
        let segments = self.show.source.segment_names();
        self.compacted(segments.first().map(|segment| segment.first))?;
        let Some(newest) = segments.last() else { return Ok(()) };
        let now = SystemTime::now();
        let modified = fs::metadata(&newest.path).and_then(|metadata| metadata.modified());
        let Ok(modified) = modified else { return Ok(()) };
        let stamp = Some((newest.path.clone(), modified));
        if stamp == self.seen {
            return Ok(());
        }
        // The modification time was read before the segment. So if the node writes during the read, the next check sees
        // a newer time and reads the segment again.
        self.seen = stamp.filter(|_| shows_next_write(modified, now));
        let start = self.sequence;
        for segment in segments.iter().filter(|segment| segment.sequence >= start) {
            self.segment(&segment.path)?;
        }
        Ok(())
    }

    /// Reports that old segments were removed because a snapshot has replaced them.
    fn compacted(&mut self, oldest: Option<Index>) -> Result<(), Failure> {
        if let (Some(before), Some(now)) = (self.oldest, oldest)
            && now > before
        {
            self.show.note("compacted", format!("compacted {before}..{}", now.prev()))?;
        }
        self.oldest = oldest.or(self.oldest);
        Ok(())
    }

    fn segment(&mut self, path: &Path) -> Result<(), Failure> {
        for item in reader::walk(path).map_err(|error| walk_failure(self.show.source, &error))? {
            match item {
                Item::Segment(segment) if segment.header.sequence > self.sequence => {
                    self.sequence = segment.header.sequence;
                    if matches!(segment.header.cause, Cause::Truncated | Cause::Reset) {
                        self.show.outcomes.forget();
                    }
                    match segment.header.cause {
                        Cause::Truncated => self.truncate(segment.header.first),
                        Cause::Reset => self.installed(segment.header.first, segment.header.term_before)?,
                        Cause::Founded | Cause::Rolled => {}
                    }
                }
                Item::Record { file, offset, header, payload } => {
                    if self.left == 0 || self.last.is_some_and(|last| header.id.index <= last.index) {
                        continue;
                    }
                    self.last = Some(header.id);
                    if let Some((from, end)) = self.truncated_range.take() {
                        let says = format!("truncated {from}..{end}, conflict with term {}", header.id.term);
                        self.show.note("truncated", says)?;
                    }
                    if self.show.wants(&header, &payload) {
                        self.show.entry(&StoredEntry { file, offset, header, payload })?;
                        self.left -= 1;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Reports that a snapshot from the leader has replaced the whole log.
    fn installed(&mut self, first: Index, term_before: Term) -> Result<(), Failure> {
        let last = LogId { index: first.prev(), term: term_before };
        (self.last, self.truncated_range, self.oldest) = (Some(last), None, Some(first));
        self.show.note("installed", format!("a snapshot up to {last} was installed; the log continues with {first}"))
    }

    /// Records that the entries from `from` on were removed. The line follows with the first entry that replaces them,
    /// because it names that entry's term.
    fn truncate(&mut self, from: Index) {
        let Some(last) = self.last.filter(|last| last.index >= from) else { return };
        let (first, end) =
            self.truncated_range.map_or((from, last.index), |(first, end)| (first.min(from), end.max(last.index)));
        self.truncated_range = Some((first, end));
        self.last = Some(LogId { index: from.prev(), term: last.term });
    }
}

/// Whether a write after `now` certainly changes the modification time.
fn shows_next_write(modified: SystemTime, now: SystemTime) -> bool {
    now.duration_since(modified).is_ok_and(|age| age > SAME_TIME_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_is_read_again_if_its_next_write_may_have_the_same_time() {
        let modified = SystemTime::UNIX_EPOCH + Duration::from_secs(1);
        let after = |ms| shows_next_write(modified, modified + Duration::from_millis(ms));
        assert_eq!([after(0), after(10), after(30)], [false, false, true]);
        assert!(!shows_next_write(modified, SystemTime::UNIX_EPOCH), "the clock was set back");
    }
}
