//! Hints for a failure, in three stages: the rule, its usual causes, and the places in the program's own trace.
//!
//! `texts` has the first two stages. For the third, `trace` records the lines of a run, `history` derives what each node
//! knew in each turn, and `safety` and `stalls` compare its decisions with the paper. Hints never change a
//! verdict, so they may suspect a decision that the judge has to allow.

mod history;
mod safety;
mod stalls;
#[cfg(test)]
mod tests;
mod texts;
mod trace;

use self::history::{Input, Step};
pub use self::texts::Topic;
pub use self::trace::{Trace, Turn};
use super::protocol::{Message, NodeLine};
use super::{Promise, name};

/// Says what a turn has to do with a wrong answer, if anything.
type Clue<'a> = &'a dyn Fn(&Step) -> Option<String>;

/// A turn that the student should look at.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    pub turn: Turn,
    /// Why it matters, in sentences.
    pub says: String,
}

impl Place {
    /// `did` continues the sentence after the name of the node.
    fn new(turn: &Turn, did: &str) -> Place {
        Place { turn: turn.clone(), says: format!("{} {did}.", name(turn.node)) }
    }

    /// The turn in which a program broke the protocol or ran out of time.
    pub fn unfinished(turn: &Turn) -> Place {
        Place::new(turn, "had this input when the judge stopped")
    }
}

/// The turns that explain a broken promise, oldest first: the first wrong decision, what led to it, and the symptom.
pub fn places(trace: &Trace, promise: Promise) -> Vec<Place> {
    let Some(last) = trace.last() else { return Vec::new() };
    let steps = history::steps(trace.turns());
    let mut found = safety::first(&steps);
    if found.is_empty() {
        match promise {
            Promise::Progress | Promise::QuietLeader => found.extend(stalls::likeliest(&steps)),
            Promise::Clients if trace.is_complete() => found = before_answer(&steps),
            _ => {}
        }
    }
    let has_last = trace.is_complete() && found.iter().any(|(number, _)| number + 1 == trace.turns().len());
    let mut places: Vec<Place> = found.iter().map(|(number, did)| Place::new(&trace.turns()[*number], did)).collect();
    // A lack of progress shows in no particular turn.
    if promise != Promise::Progress && !has_last {
        places.push(Place::new(last, "shows the violation in this turn"));
    } else if places.is_empty() {
        places.push(Place::new(last, "took the last turn of the run. No single turn explains the failure"));
    }
    places
}

/// The first turn that differs between two runs of one plan, as it was in each of them.
pub fn difference(first: &Trace, second: &Trace) -> Vec<Place> {
    let pair = first.turns().iter().zip(second.turns()).find(|(one, other)| !one.means_the_same(other));
    pair.map_or_else(Vec::new, |(one, other)| {
        vec![
            Place::new(one, "printed this in one run"),
            Place::new(other, "printed this in another, after the same inputs"),
        ]
    })
}

/// A trace does not show the state machine. These are the turns in which that of the last node could have gone wrong.
fn before_answer(steps: &[Step]) -> Vec<(usize, String)> {
    let Some((last, earlier)) = steps.split_last() else { return Vec::new() };
    let own = || earlier.iter().rev().filter(|step| step.node == last.node && step.number >= last.after.started);
    let request = |step: &Step| match step.input {
        Input::Command { id } if last.answers(id) => Some(format!("receives request {id}")),
        _ => None,
    };
    let redirect = earlier.iter().find_map(|step| {
        let mut ids = last.newly_committed().filter_map(|index| last.after.command_id(index));
        let id = ids.find(|id| {
            step.outputs.iter().any(|line| matches!(line, NodeLine::Redirect { id: own, .. } if own == id))
        })?;
        Some((step.number, format!("redirects request {id}, which is committed later")))
    });
    let clues: [Clue<'_>; 4] = [&loads_snapshot, &drops_entry, &commits_retry, &request];
    let newest = clues.iter().filter_map(|clue| own().find_map(|step| Some((step.number, clue(step)?))));
    let mut found: Vec<_> = newest.chain(redirect).collect();
    found.sort();
    found
}

fn loads_snapshot(step: &Step) -> Option<String> {
    let end = step.after.stored.snapshot_end();
    let loads = match step.input {
        Input::Init if end > 0 => "restarts with",
        Input::Message { message: Message::InstallSnapshot { .. }, .. } if end > step.before.stored.snapshot_end() => {
            "gets"
        }
        _ => return None,
    };
    Some(format!("{loads} a snapshot up to entry {end}. Its state machine must continue from `data`"))
}

fn drops_entry(step: &Step) -> Option<String> {
    step.first_dropped()
        .map(|index| format!("drops entry {index}. It must neither apply that entry nor answer its client"))
}

fn commits_retry(step: &Step) -> Option<String> {
    step.newly_committed().find_map(|index| {
        let id = step.after.command_id(index)?;
        let first = step.after.indexes().find(|first| *first < index && step.after.command_id(*first) == Some(id))?;
        Some(format!(
            "commits entry {index}, which repeats request {id} of entry {first}. It must not take effect again"
        ))
    })
}
