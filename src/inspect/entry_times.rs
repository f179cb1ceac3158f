//! Finds the entry that was the last one at a time. Leaders write the time of their clock into each entry.
//!
//! Where these times fall, a clock was wrong, and the log may not show which one. A time that then fits two states is
//! refused.

use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_raft::{Index, LogId};
use raftctl_storage::reader::{Damage, Item, SegmentItem};
use raftctl_storage::segment::SEGMENT_HEADER_BYTES;

use super::log::{Progress, Source, read_entry, watch};
use super::moment::{Cursor, FindError, Search};
use super::replay::ReplayError;

/// Difference between two clocks up to which neither counts as wrong.
const SLACK_MS: u64 = 1_000;

/// Consecutive entries with the same time.
#[derive(Clone, Copy, Debug)]
struct Stamp {
    last: Index,
    wall_ms: u64,
    has_write: bool,
}

/// The times of a log, from shortly before the wanted one to the end.
#[derive(Default)]
struct Times {
    stamps: Vec<Stamp>,
    /// The first entry that was read, and its time.
    first: Option<(Index, u64)>,
    /// Entries whose successors are missing, each with the damage there.
    gaps: Vec<(LogId, Option<Damage>)>,
}

/// The last entry that was written at or before this time.
pub(super) fn last_at(
    source: &Source,
    wall_ms: u64,
    search: &Search<'_>,
    progress: &Progress<'_>,
) -> Result<Index, FindError> {
    let Times { stamps, first, gaps } = read(source, wall_ms, search.up_to, progress)?;
    let (surely, perhaps) = written_by(&stamps, wall_ms, search.now_ms);
    let last_of = |count: usize| count.checked_sub(1).map(|at| stamps[at].last);
    // A snapshot has no time in it, but the node knows since when it has the oldest one.
    let oldest = search.oldest.filter(|oldest| oldest.wall_ms <= wall_ms).map(|oldest| oldest.index);
    let Some(index) = last_of(surely).max(oldest) else {
        return Err(first.map_or(FindError::NoTimes { last: search.up_to }, |(first, wall_ms)| {
            FindError::BeginsLater { first, wall_ms }
        }));
    };
    if stamps[surely..perhaps].iter().any(|stamp| stamp.has_write && stamp.last > index) {
        return Err(FindError::TwoTimes { earliest: index, latest: stamps[perhaps - 1].last });
    }
    if Some(index) != last_of(surely) && index < search.up_to {
        // Only the entry after the snapshot shows that nothing else was written by then.
        Cursor::open(source, index, search.backup, progress)?.run_to(index.next())?;
    }
    match gaps.into_iter().find(|(reached, _)| reached.index == index) {
        Some((reached, Some(damage))) => Err(ReplayError::Damaged { damage, reached }.into()),
        Some((last, None)) => Err(ReplayError::Ends { last }.into()),
        None => Ok(index),
    }
}

/// Checks that a time means the same state by this machine's clock and by one that is `ahead_ms` ahead of it. The log
/// does not show a clock that was wrong all the time.
///
/// # Errors
/// It means two states, or the log cannot be read.
pub fn check_other_clock(source: &Source, wall_ms: u64, ahead_ms: i64, search: &Search<'_>) -> Result<(), FindError> {
    if ahead_ms.unsigned_abs() <= SLACK_MS {
        return Ok(());
    }
    let reading = |ahead_ms: i64| {
        let search = Search { now_ms: search.now_ms.saturating_add_signed(ahead_ms), ..*search };
        match last_at(source, wall_ms.saturating_add_signed(ahead_ms), &search, &|_| {}) {
            Ok(index) => Ok([index; 2]),
            Err(FindError::TwoTimes { earliest, latest }) => Ok([earliest, latest]),
            Err(FindError::BeginsLater { first, .. }) => Ok([search.oldest.map_or(first, |oldest| oldest.index); 2]),
            Err(FindError::NoTimes { last }) => Ok([last; 2]),
            Err(error) => Err(error),
        }
    };
    let (own, other) = (reading(0)?, reading(ahead_ms)?);
    let (earliest, latest) = (own[0].min(other[0]), own[1].max(other[1]));
    let between = headers_from(source, earliest.next())?.take_while(|header| header.id.index <= latest);
    // A damaged entry may be a write, too.
    match (between.filter(|header| header.kind != Kind::Command).count() as u64) < latest.0 - earliest.0 {
        true => Err(FindError::TwoTimes { earliest, latest }),
        false => Ok(()),
    }
}

/// A time by which this entry had been written: its own, or that of the next one that is left. A snapshot has no time.
pub fn time_of(source: &Source, index: Index) -> Option<u64> {
    headers_from(source, index).ok()?.next().map(|header| header.wall_ms)
}

/// The time of exactly this entry; none if the log does not have it.
pub fn written_at(source: &Source, index: Index) -> Option<u64> {
    headers_from(source, index).ok()?.next().filter(|header| header.id.index == index).map(|header| header.wall_ms)
}

fn headers_from(source: &Source, first: Index) -> Result<impl Iterator<Item = RecordHeader>, ReplayError> {
    Ok(source.walk()?.starting_at(first).filter_map(move |item| match item {
        Item::Record { header, .. } if header.id.index >= first => Some(header),
        _ => None,
    }))
}

fn read(source: &Source, wall_ms: u64, up_to: Index, progress: &Progress<'_>) -> Result<Times, ReplayError> {
    let walk = source.walk()?;
    let is_live = |segment: &&SegmentItem| segment.until.is_none_or(|until| until >= segment.header.first);
    let starts = walk.segments().filter(is_live).filter_map(|segment| first_stamp(source, segment));
    let mut stamps: Vec<Stamp> = starts.take_while(|stamp| stamp.wall_ms <= wall_ms && stamp.last <= up_to).collect();
    // Reads from the segment before the one with that time. The first entries of older ones stand for the others.
    stamps.pop();
    let from = stamps.pop().map_or(Index(0), |stamp| stamp.last);
    let mut times = Times { stamps, ..Times::default() };
    let (mut previous, mut damage): (Option<LogId>, _) = (None, None);
    for item in watch(walk.starting_at(from), progress) {
        let header = match item {
            Item::Record { header, .. } if header.id.index > up_to => break,
            Item::Record { header, .. } => header,
            Item::Damage(found) => {
                damage = Some(found);
                continue;
            }
            _ => continue,
        };
        let (last, has_write) = (header.id.index, header.kind == Kind::Command);
        let before = previous.replace(header.id).filter(|before| before.index.next() != last);
        times.gaps.extend(before.map(|before| (before, damage.take())));
        times.first = times.first.or(Some((last, header.wall_ms)));
        match times.stamps.last_mut() {
            Some(stamp) if stamp.wall_ms == header.wall_ms => {
                (stamp.last, stamp.has_write) = (last, stamp.has_write || has_write);
            }
            _ => times.stamps.push(Stamp { last, wall_ms: header.wall_ms, has_write }),
        }
    }
    times.gaps.extend(previous.filter(|last| last.index < up_to).map(|last| (last, damage)));
    Ok(times)
}

/// The time of a segment's first entry; none if the segment begins with something else, such as a marker.
fn first_stamp(source: &Source, segment: &SegmentItem) -> Option<Stamp> {
    let file = source.disk().open(&segment.file).ok()?;
    let first = read_entry(file.as_ref(), &segment.file, SEGMENT_HEADER_BYTES as u64, segment.header.first).ok()?;
    Some(Stamp { last: first.header.id.index, wall_ms: first.header.wall_ms, has_write: true })
}

/// The number of stamps that were surely written by this time, and the number that may have been.
///
/// Where the times fall, either the entries before were stamped by a clock that was ahead, or those after by one that
/// was behind. The wrong clock began or ended at a step forward that is at least as long as the fall. The present
/// counts as a last stamp.
fn written_by(stamps: &[Stamp], wall_ms: u64, now_ms: u64) -> (usize, usize) {
    let count = stamps.len();
    let time = |at: usize| stamps.get(at).map_or(now_ms, |stamp| stamp.wall_ms);
    let step = |at: usize| time(at).saturating_sub(time(at - 1));
    // The earliest and the latest time at which each stamp can have been written.
    let mut bounds: Vec<(u64, u64)> = stamps.iter().map(|stamp| (stamp.wall_ms, stamp.wall_ms)).collect();
    for at in 1..=count {
        let fall = time(at - 1).saturating_sub(time(at));
        if fall <= SLACK_MS {
            continue;
        }
        let began = (1..at).rev().find(|before| step(*before) >= fall);
        let ended = (at + 1..=count).find(|after| step(*after) >= fall);
        let was_surely_ahead = ended.is_none() && at < count;
        for (earliest, latest) in &mut bounds[began.unwrap_or(0)..at] {
            *earliest = earliest.saturating_sub(began.map_or(fall, step));
            *latest = latest.saturating_sub(if was_surely_ahead { fall } else { 0 });
        }
        if let Some(ended) = ended {
            bounds[at..ended].iter_mut().for_each(|(_, latest)| *latest = latest.saturating_add(step(ended)));
        }
    }
    let surely = bounds.iter().take_while(|(_, latest)| *latest <= wall_ms).count();
    let perhaps = bounds.iter().rposition(|(earliest, _)| *earliest <= wall_ms).map_or(0, |at| at + 1);
    (surely, perhaps.max(surely))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `written_by` with times in seconds.
    fn written(seconds: &[u64], at: u64, now: u64) -> (usize, usize) {
        let stamp = |second: &u64| Stamp { last: Index(0), wall_ms: second * 1_000, has_write: true };
        written_by(&seconds.iter().map(stamp).collect::<Vec<_>>(), at * 1_000, now * 1_000)
    }

    #[test]
    fn rising_times_have_one_reading() {
        assert_eq!([5, 10, 25, 99].map(|at| written(&[10, 20, 30], at, 100)), [(0, 0), (1, 1), (2, 2), (3, 3)]);
    }

    #[test]
    fn a_clock_that_was_ahead_hides_no_later_write() {
        let times = [10, 3_620, 30, 40, 50];
        assert_eq!(written(&times, 45, 60), (4, 4));
        assert_eq!(written(&times, 25, 60), (1, 2), "the second entry was written between 10 and 30");
    }

    #[test]
    fn the_entries_of_a_clock_that_is_still_ahead_have_two_readings() {
        assert_eq!(written(&[10, 3_620, 3_630], 25, 60), (1, 3));
    }

    #[test]
    fn the_entries_of_a_clock_that_was_behind_have_two_readings() {
        let times = [5_000, 1_410, 1_420, 5_030, 5_040];
        assert_eq!(written(&times, 5_015, 5_050), (1, 3));
        assert_eq!(written(&times, 5_035, 5_050), (4, 4));
    }
}
