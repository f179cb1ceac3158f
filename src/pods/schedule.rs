//! Repeats duties in turns on one thread, each at its own interval.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use raftctl_cluster::failures::no_thread;
use raftctl_diagnostic::Failure;

use crate::{Event, Pod, describe};

/// Shortest pause after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Open,
    /// The duty never runs again.
    Done,
}

type Work<P> = Box<dyn FnMut(&P) -> Result<Outcome, Failure> + Send>;

pub(crate) struct Duty<P = Pod> {
    work: Work<P>,
    interval: Duration,
    /// None before the first run.
    due: Option<Instant>,
    /// The failure of the last run, in words.
    failure: Option<String>,
}

impl<P> Duty<P> {
    pub fn every(interval: Duration, work: impl FnMut(&P) -> Result<Outcome, Failure> + Send + 'static) -> Duty<P> {
        Duty { work: Box::new(work), interval, due: None, failure: None }
    }
}

/// Starts a thread that ends with the process at the latest.
pub(crate) fn start_thread(work: impl FnOnce() + Send + 'static) -> Result<(), Failure> {
    std::thread::Builder::new().spawn(work).map(drop).map_err(|error| no_thread(&error))
}

/// Starts a thread for these duties, which ends when all are done. Until then, it accepts further ones.
pub(crate) fn start(pod: &Arc<Pod>, mut duties: Vec<Duty>) -> Result<Sender<Duty>, Failure> {
    let (sender, further) = mpsc::channel();
    let pod = Arc::clone(pod);
    start_thread(move || {
        let report = |failure: &Failure| pod.report(Event::DutyFailed(failure));
        while let Some(next) = run_due(&mut duties, &*pod, &Instant::now, &report) {
            let pause = next.saturating_duration_since(Instant::now());
            match further.recv_timeout(pause) {
                Ok(duty) => duties.push(duty),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => std::thread::sleep(pause),
            }
        }
    })?;
    Ok(sender)
}

/// Gives each duty that is due one turn, and returns the time of the next turn. A failure is reported once, until it
/// changes.
fn run_due<P>(
    duties: &mut Vec<Duty<P>>,
    pod: &P,
    now: &dyn Fn() -> Instant,
    report: &dyn Fn(&Failure),
) -> Option<Instant> {
    duties.retain_mut(|duty| {
        if duty.due.is_some_and(|due| due > now()) {
            return true;
        }
        let result = (duty.work)(pod);
        let earlier = std::mem::replace(&mut duty.failure, result.as_ref().err().map(describe));
        if let Err(failure) = &result
            && duty.failure != earlier
        {
            report(failure);
        }
        let pause = if result.is_ok() { duty.interval } else { duty.interval.max(RETRY_PAUSE) };
        duty.due = Some(now() + pause);
        result != Ok(Outcome::Done)
    });
    duties.iter().filter_map(|duty| duty.due).min()
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};

    use raftctl_diagnostic::Code;

    use super::*;

    type Turns = RefCell<Vec<&'static str>>;

    /// A duty that is open for an empty text, fails with any other, and is done after the last.
    fn scripted(name: &'static str, script: &'static [&'static str]) -> Duty<Turns> {
        let mut script = script.iter();
        Duty::every(Duration::from_secs(1), move |turns: &Turns| {
            turns.borrow_mut().push(name);
            match script.next() {
                None => Ok(Outcome::Done),
                Some(&"") => Ok(Outcome::Open),
                Some(what) => Err(Failure::new(Code::NoEffect, *what)),
            }
        })
    }

    /// Runs the duties to their end. Returns their turns, the reported failures, and the seconds that have passed.
    fn run(mut duties: Vec<Duty<Turns>>) -> (String, String, u64) {
        let began = Instant::now();
        let now = Cell::new(began);
        let turns = Turns::default();
        let reported = RefCell::new(Vec::new());
        let report = |failure: &Failure| reported.borrow_mut().push(failure.what.clone());
        while let Some(next) = run_due(&mut duties, &turns, &|| now.get(), &report) {
            now.set(next);
        }
        (turns.take().join(" "), reported.take().join(" "), (now.get() - began).as_secs())
    }

    #[test]
    fn a_reached_goal_never_runs_again_and_a_refused_one_holds_up_no_other() {
        let (turns, _, seconds) =
            run(vec![scripted("refused", &["no"]), scripted("reached", &[]), scripted("open", &["", ""])]);
        assert_eq!(turns, "refused reached open open open refused");
        assert_eq!(seconds, RETRY_PAUSE.as_secs());
    }

    #[test]
    fn a_failure_is_reported_once_until_it_changes_or_ends() {
        let (_, reported, _) = run(vec![scripted("first", &["a", "a", "b", "", "b"]), scripted("second", &["c", "c"])]);
        assert_eq!(reported, "a c b b");
    }
}
