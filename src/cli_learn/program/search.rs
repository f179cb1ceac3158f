//! Looks for a difference between copies of a program, and for the fewest calls that show it.
//!
//! The first copy runs without interruption. Each of the others gets the same calls in another situation that nodes
//! meet, such as another machine, a restart from the first call, or a restart from a saved state.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use raftctl_cli_shared::processes::program_copy::{OPEN_MAX, ProgramCopy, Trouble};
use raftctl_cluster::atomic_file::TemporaryDirectory;
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_kv::state_machine::calls::seed_of_call;
use raftctl_node::program::lines::{Id, Line};
use serde_json::value::RawValue;

use super::copy::Surroundings;
use super::difference::{CopyAnswer, Difference};
use super::situation::Situation;
use super::times::{Lines, TimedCall};

/// Longest time for the search for fewer calls.
const SHORTEN_TIME_MAX: Duration = Duration::from_secs(6);

/// Maximum number of reads after all calls.
const READS_MAX: usize = 20;

/// Number of copies that run at the same time.
const COPIES_MAX: usize = 4;

/// Shortest time in which the first copy must answer all calls. Another copy gets them when that time is over, and one
/// more second has passed.
const FIRST_RUN_TIME_MIN: Duration = Duration::from_millis(500);

/// Time from which on the first copy does not run again, although it took longer than expected.
const FIRST_RUN_TIME_MAX: Duration = Duration::from_secs(4);

/// Length of a long line in bytes. The scanner of Go and the streams of Python's asyncio read 64 KiB.
const LONG_LINE_BYTES: usize = 100 << 10;

/// The position of a call that the program did not answer, and the reason.
type Unanswered = (usize, Trouble);

/// The result of comparing all copies.
pub(super) struct Comparison {
    /// The simplest difference, with as few calls as possible.
    pub difference: Option<Box<Difference>>,
    pub copies: usize,
    /// The situations in which the program could not run, so that nothing was compared.
    pub unchecked: Vec<Situation>,
}

/// Data that all comparisons use.
pub(super) struct Check<'a> {
    pub surroundings: Surroundings,
    /// The directory in which each copy gets a directory of its own.
    pub place: &'a Path,
    /// Examples of reads. If there are none, the calls are sent as reads.
    pub reads: &'a [Box<RawValue>],
}

/// The answers of one copy.
#[derive(Clone, Debug, Default)]
pub(super) struct CopyRun {
    answers: Vec<CopyAnswer>,
    /// Id of the copy's process; of the last one if the copy was restarted.
    process: u32,
    /// The first call whose answer did not come in the order of the calls.
    out_of_order: Option<usize>,
    /// Whether the program cannot run in this situation. Then its answers are not compared.
    is_unable: bool,
}

impl Check<'_> {
    /// Looks for a difference in all situations.
    ///
    /// # Errors
    /// The program gives no answer.
    pub(super) fn find(&self, calls: &[TimedCall], chance: usize) -> Result<Comparison, Unanswered> {
        let (lines, expected) = self.expected(calls)?;
        let situations = Situation::all(calls.len(), chance);
        let mut situations: Vec<Situation> =
            situations.into_iter().filter(|one| self.surroundings.allow(*one)).collect();
        situations.dedup();
        let (next, found) = (AtomicUsize::new(1), Mutex::new(BTreeMap::new()));
        let unable = Mutex::new(BTreeMap::new());
        thread::scope(|scope| {
            let work = || {
                // The copy for the first situation must run after the moment between both runs. So it runs last, when that
                // moment has probably passed.
                while let Some(at) = Some(next.fetch_add(1, Ordering::Relaxed)).filter(|at| *at <= situations.len()) {
                    let at = at % situations.len();
                    let ran = self.run_in(situations[at], lines);
                    if ran.is_unable {
                        unable.lock().unwrap_or_else(PoisonError::into_inner).insert(at, situations[at]);
                    } else if let Some(difference) = self.compare(situations[at], lines, &expected, &ran) {
                        found.lock().unwrap_or_else(PoisonError::into_inner).insert(at, difference);
                    }
                }
            };
            let start = |_: &_| thread::Builder::new().spawn_scoped(scope, work).is_ok();
            if (0..COPIES_MAX).filter(start).count() == 0 {
                work();
            }
        });
        let simplest = found.into_inner().unwrap_or_else(PoisonError::into_inner).pop_first();
        let difference = simplest.map(|(_, difference)| self.shorten(difference));
        let unchecked: Vec<Situation> =
            unable.into_inner().unwrap_or_else(PoisonError::into_inner).into_values().collect();
        Ok(Comparison { difference, copies: situations.len() + 1 - unchecked.len(), unchecked })
    }

    /// The answers of a copy that runs without interruption, and the lines that it got. It runs before their moment.
    ///
    /// # Errors
    /// The program gives no answer.
    fn expected<'a>(&self, calls: &'a [TimedCall]) -> Result<(Lines<'a>, CopyRun), Unanswered> {
        let mut time_max = FIRST_RUN_TIME_MIN;
        loop {
            let begin = Instant::now();
            let moment_ms = now_ms() + u64::try_from(time_max.as_millis()).unwrap_or_default();
            let lines = Lines { calls, moment_ms };
            let ran = self.run(None, lines);
            match ran.answers.last() {
                Some(CopyAnswer::Missing(trouble)) if ran.answers.len() <= calls.len() => {
                    return Err((ran.answers.len() - 1, trouble.clone()));
                }
                // A program that takes longer runs once more, with a later moment.
                _ if begin.elapsed() > time_max && time_max < FIRST_RUN_TIME_MAX => time_max = begin.elapsed() * 2,
                _ => return Ok((lines, ran)),
            }
        }
    }

    /// The answers of a copy in this situation.
    fn run_in(&self, situation: Situation, lines: Lines<'_>) -> CopyRun {
        if situation == Situation::Again {
            wait_until(lines.moment_ms + 1_000);
        }
        self.run(Some(situation), lines)
    }

    /// Compares a copy that ran in this situation with the one that ran without interruption.
    fn compare(
        &self,
        situation: Situation,
        lines: Lines<'_>,
        expected: &CopyRun,
        ran: &CopyRun,
    ) -> Option<Box<Difference>> {
        let calls = lines.calls;
        if ran.is_unable {
            return None;
        }
        let differs = |at: &usize| ran.answers.get(*at).is_none_or(|answer| *answer != expected.answers[*at]);
        // A copy that gets many calls at a time gets no reads after them.
        let count = if situation == Situation::Together { calls.len() } else { expected.answers.len() };
        let at = ran.out_of_order.or_else(|| (0..count).find(differs))?;
        let other = ran.answers.get(at).cloned().unwrap_or(CopyAnswer::Missing(Trouble::Ended));
        Some(Box::new(Difference {
            situation,
            calls: calls.iter().take(at + 1).cloned().collect(),
            read: at.checked_sub(calls.len()).and_then(|at| self.reads_after(calls).nth(at)).map(ToOwned::to_owned),
            answers: [expected.answers[at].clone(), other],
            processes: [expected.process, ran.process],
            is_out_of_order: ran.out_of_order.is_some(),
        }))
    }

    /// Leaves out calls while the copies still differ without them.
    fn shorten(&self, mut found: Box<Difference>) -> Box<Difference> {
        let until = Instant::now() + SHORTEN_TIME_MAX;
        let again = |situation: Situation, calls: &[TimedCall]| {
            let (lines, expected) = self.expected(calls).ok()?;
            let situation = situation.within(calls.len());
            self.compare(situation, lines, &expected, &self.run_in(situation, lines))
        };
        // Often the last call is enough, or the last two: one sets something that the other depends on.
        for count in 1..=found.calls.len().min(2) {
            let last = &found.calls[found.calls.len() - count..];
            if let Some(shorter) = again(found.situation, last) {
                return shorter;
            }
        }
        let mut part = found.calls.len() / 2;
        while part > 0 {
            let mut from = 0;
            while from + part < found.calls.len() && Instant::now() < until {
                let fewer = [&found.calls[..from], &found.calls[from + part..]].concat();
                match again(found.situation, &fewer) {
                    Some(shorter) => found = shorter,
                    None => from += part,
                }
            }
            part /= 2;
        }
        found
    }

    /// The answers of one copy to all calls and reads, up to the first one that it does not answer.
    fn run(&self, situation: Option<Situation>, lines: Lines<'_>) -> CopyRun {
        let mut ran = CopyRun::default();
        let result = match situation {
            Some(Situation::Together) => self.give_together(lines, &mut ran),
            _ => self.give_each(situation, lines, &mut ran),
        };
        if let Err(trouble) = result {
            ran.is_unable |=
                ran.answers.is_empty() && situation == Some(Situation::OtherFiles) && !self.starts_elsewhere(lines);
            ran.answers.push(CopyAnswer::Missing(trouble));
        }
        ran
    }

    /// Whether the program can run without the files of the current directory, so that it answers a read.
    fn starts_elsewhere(&self, lines: Lines<'_>) -> bool {
        let situation = Some(Situation::OtherFiles);
        let Ok(directory) = self.directory("start", situation) else { return false };
        let started = self.surroundings.start(directory.path(), situation);
        started.is_ok_and(|mut copy| self.read(&mut copy, lines, 0) == Ok(true))
    }

    fn give_each(&self, situation: Option<Situation>, lines: Lines<'_>, ran: &mut CopyRun) -> Result<(), Trouble> {
        let calls = lines.calls;
        // A copy that was killed starts again in the same directory, and finds the files that it has written there. A
        // copy that loads a saved state starts in another directory.
        let directory = self.directory("one", situation)?;
        let mut elsewhere = None;
        let mut copy = self.surroundings.start(directory.path(), situation)?;
        ran.process = copy.process();
        for at in 0..calls.len() {
            match situation {
                Some(Situation::Repeated { before }) if before == at => {
                    drop(copy);
                    copy = self.surroundings.start(directory.path(), situation)?;
                    ran.answers.clear();
                    for again in 0..at {
                        ran.answers.push(ask(&mut copy, lines, again)?);
                    }
                }
                Some(Situation::Loaded { before }) if before == at => {
                    let file = self.place.join(format!("state{before}"));
                    let (id, time) = (|word: &str| Id::Other(word.to_owned()), lines.time_of(at));
                    let saved = copy.ask(&Line { id: id("save"), save: Some(&file), time, ..Line::default() })?;
                    if let ProgramAnswer::Done(_) = saved {
                        drop(copy);
                        let place = elsewhere.insert(self.directory("elsewhere", situation)?);
                        copy = self.surroundings.start(place.path(), situation)?;
                        copy.ask(&Line { id: id("load"), load: Some(&file), time, ..Line::default() })?;
                        let _ = std::fs::remove_file(&file);
                    }
                }
                Some(Situation::Asked) if !self.read(&mut copy, lines, at)? => {
                    ran.is_unable = true;
                    return Ok(());
                }
                _ => {}
            }
            if situation == Some(Situation::LongLine { at }) {
                copy.lengthen_next(LONG_LINE_BYTES);
            }
            ran.answers.push(ask(&mut copy, lines, at)?);
        }
        for (at, read) in self.reads_after(calls).enumerate() {
            let id = Id::Other(format!("q{at}"));
            let line = Line { id, read: Some(read), time: lines.time_of(calls.len()), ..Line::default() };
            ran.answers.push(CopyAnswer::Given(copy.ask(&line)?));
        }
        Ok(())
    }

    /// The reads after all calls.
    fn reads_after<'a>(&'a self, calls: &'a [TimedCall]) -> impl Iterator<Item = &'a RawValue> {
        let calls = if self.reads.is_empty() { calls } else { &[] };
        self.reads.iter().chain(calls.iter().map(|call| &call.call)).take(READS_MAX).map(AsRef::as_ref)
    }

    /// Sends a read whose answer does not matter. Returns false if there are no examples of reads, so that a call was
    /// sent as a read, and this has ended the program.
    fn read(&self, copy: &mut ProgramCopy, lines: Lines<'_>, at: usize) -> Result<bool, Trouble> {
        let read = match self.reads.is_empty() {
            true => &*lines.calls[at % lines.calls.len()].call,
            false => &*self.reads[at % self.reads.len()],
        };
        let id = Id::Other(format!("r{at}"));
        match copy.ask(&Line { id, read: Some(read), time: lines.time_of(at), ..Line::default() }) {
            Err(_) if self.reads.is_empty() => Ok(false),
            asked => asked.map(|_| true),
        }
    }

    /// Gives the copy many calls before it has answered the first one.
    fn give_together(&self, lines: Lines<'_>, ran: &mut CopyRun) -> Result<(), Trouble> {
        let situation = Some(Situation::Together);
        let directory = self.directory("one", situation)?;
        let mut copy = self.surroundings.start(directory.path(), situation)?;
        ran.process = copy.process();
        let mut open = VecDeque::new();
        for at in 0..lines.calls.len() {
            give(&mut copy, lines, at)?;
            open.push_back(at);
            while open.len() == OPEN_MAX || at + 1 == lines.calls.len() && !open.is_empty() {
                let expected = open.pop_front().expect("a call is open");
                let (id, answer) = copy.next_answer()?;
                if id != id_of(expected) {
                    ran.out_of_order = Some(expected);
                    ran.answers.push(CopyAnswer::Given(answer));
                    return Ok(());
                }
                ran.answers.push(CopyAnswer::Given(answer));
            }
        }
        Ok(())
    }

    /// Creates a directory for one situation.
    fn directory(&self, name: &str, situation: Option<Situation>) -> Result<TemporaryDirectory, Trouble> {
        let name: String = format!("{name}{situation:?}").chars().filter(char::is_ascii_alphanumeric).collect();
        TemporaryDirectory::beside(&self.place.join(name)).map_err(|error| Trouble::CannotStart(error.to_string()))
    }
}

fn now_ms() -> u64 {
    u64::try_from(jiff::Timestamp::now().as_millisecond()).unwrap_or_default()
}

fn wait_until(time_ms: u64) {
    thread::sleep(Duration::from_millis(time_ms.saturating_sub(now_ms())));
}

fn id_of(at: usize) -> Id {
    Id::Call(at as u64 + 1)
}

fn give(copy: &mut ProgramCopy, lines: Lines<'_>, at: usize) -> Result<(), Trouble> {
    let (seed, call) = (Some(seed_of_call(at as u64 + 1, 1)), Some(&*lines.calls[at].call));
    copy.send(&[&Line { id: id_of(at), call, time: lines.time_of(at), seed, ..Line::default() }])
}

fn ask(copy: &mut ProgramCopy, lines: Lines<'_>, at: usize) -> Result<CopyAnswer, Trouble> {
    give(copy, lines, at)?;
    copy.answer().map(CopyAnswer::Given)
}
