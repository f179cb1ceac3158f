//! `raftctl log show -f`: prints entries as they reach the disk.
//!
//! It checks the newest segments a few times a second, and reads them only if a file has changed. A truncated tail,
//! a gap and a compaction each get a line of their own. An entry is shown only when it is completely written.

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};
use std::{fs, thread};

use raftctl_diagnostic::Failure;
use raftctl_inspect::log::StoredEntry;
use raftctl_inspect::reader::{Event, Reader};
use raftctl_inspect::unreadable::is_unreadable;
use raftctl_raft::Index;
use raftctl_recovery::log_failures::walk_failure;
use raftctl_storage::reader::{Damage, Item};

use super::listing::{Found, Show};

/// Interval between two checks of the files.
const POLL: Duration = Duration::from_millis(100);

/// Pause after a slow check, as a multiple of its duration, so that a large segment costs little.
const PAUSE_FACTOR: u32 = 4;

/// Longest such pause. A check is also slow if it waits for a commit or for the reader of stdout.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Longest time in which a kernel gives all writes the same modification time, with a margin: at most 10 ms pass
/// between two ticks of its clock.
const SAME_TIME_MAX: Duration = Duration::from_millis(20);

/// Continues after the entries that were `found`, until `limit` entries were shown in total.
///
/// Also ends when stdout is closed, or when the process is interrupted.
pub(super) fn run(show: &Show<'_>, found: &mut Found, limit: u64) -> Result<(), Failure> {
    let reader = found.reader.take().expect("a listing below its limit has read to the end");
    let mut tailer =
        LogTailer { show, reader, oldest: found.oldest, seen: None, unreadable: None, left: limit - found.shown };
    while tailer.left > 0 {
        show.context.printer.flush()?;
        show.context.printer.check_reader()?;
        let began = Instant::now();
        tailer.print_new_entries()?;
        if tailer.left > 0 {
            show.context.printer.flush()?;
            thread::sleep((began.elapsed() * PAUSE_FACTOR).clamp(POLL, PAUSE_MAX));
        }
    }
    Ok(())
}

struct LogTailer<'a> {
    show: &'a Show<'a>,
    reader: Reader,
    /// The last failed read, which each check may repeat. Other damage shows as a gap.
    unreadable: Option<Damage>,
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
        let show = self.show;
        self.reader.refresh(show.filter.indexes()).map_err(|error| walk_failure(show.source, &error))?;
        while self.left > 0
            && let Some(event) = self.reader.next()
        {
            match event {
                Event::Item(Item::Record { file, offset, header, payload }) if show.wants(&header, &payload) => {
                    show.entry(&StoredEntry { file, offset, header, payload })?;
                    self.left -= 1;
                }
                Event::Item(Item::Damage(damage))
                    if is_unreadable(&damage) && self.unreadable.as_ref() != Some(&damage) =>
                {
                    show.context.printer.alert(self.unreadable.insert(damage));
                }
                Event::Installed(last) => {
                    self.oldest = Some(last.index.next());
                    show.change(&event)?;
                }
                event => show.change(&event)?,
            }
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
