//! Records simulated runs as stories, in the form of `raftctl_story`. `script/story.rs` does the same for scripts.
//!
//! Nothing is recorded or prepared unless the caller wants the story.

use core::fmt;
use std::collections::BTreeSet;

use bytes::Bytes;
use raftctl_kv::api::{Answer, Refused};
use raftctl_kv::codec::peer;
use raftctl_raft::{Envelope, Event, Rule, Rules, Time};
use raftctl_story::{Header, Message, Record, Recorder, State, Story, What};

use super::network::{Fate, Link};
use super::plan::{Plan, RunOptions};
use super::run::{Report, run_world};
use super::script::Violation;
use super::trace::Trace;
use super::world::SimulatedCluster;

/// Runs a seed, and returns its story and report. If rules are broken, the seed also runs with all rules, so that the
/// story can mark the first difference.
pub fn record_seed(seed: u64, options: &RunOptions) -> (Story, Report) {
    let (mut recorder, report) = record_run(seed, options);
    if !options.rules.are_sound() {
        let sound = RunOptions { rules: Rules::sound(), ..options.clone() };
        mark_difference(&mut recorder, &record_run(seed, &sound).0, options.rules);
    }
    (recorder.finish(), report)
}

fn record_run(seed: u64, options: &RunOptions) -> (Recorder, Report) {
    let mut world = SimulatedCluster::new(Plan::of(seed, options), false);
    let mut header = Header::new(&format!("Seed {seed}"), "simulation", "us");
    header.without = names(options.rules);
    header.witness = options.witness;
    world.trace.story = Some(Box::new(Recorder::new(header)));
    world.note_states();
    let report = run_world(&mut world);
    let mut recorder = *world.trace.story.take().expect("only this function takes it");
    recorder.header.nodes = world.names();
    (recorder, report)
}

/// Marks where a story without some rules first differs from the one with all of them.
pub(super) fn mark_difference(recorder: &mut Recorder, sound: &Recorder, rules: Rules) {
    let consequences: Vec<&str> = rules.broken().map(Rule::consequence).collect();
    recorder.mark_difference(sound, &rules.to_string(), &consequences.join("; "));
}

/// Ids of the broken rules.
pub(super) fn names(rules: Rules) -> Vec<String> {
    rules.broken().map(|rule| rule.id().to_owned()).collect()
}

pub(super) fn broken(violation: &Violation) -> What {
    What::Broken { rule: violation.rule.to_owned(), says: violation.what.clone() }
}

pub(super) fn micros(now: Time) -> u64 {
    now.0 / 1_000
}

impl Trace {
    pub(super) fn note(&mut self, now: Time, what: impl FnOnce() -> What) {
        if let Some(story) = &mut self.story {
            story.tell(micros(now), what());
        }
    }
}

impl SimulatedCluster {
    /// Name of a machine in the story. A copy of a node's directory has the id of its original, so it gets a suffix.
    pub(super) fn name(&self, at: usize) -> String {
        let machine = &self.machines[at];
        let suffix = if machine.copy_of.is_some() { "-copy" } else { "" };
        format!("{}{suffix}", machine.id)
    }

    /// Names of all machines, by their places.
    pub(super) fn names(&self) -> Vec<String> {
        (0..self.machines.len()).map(|at| self.name(at)).collect()
    }

    /// Records the changed states of nodes.
    pub(super) fn note_states(&mut self) {
        (0..self.machines.len()).for_each(|at| self.note_state(at));
    }

    /// Records the state of a node, if it has changed.
    pub(super) fn note_state(&mut self, at: usize) {
        let Some(mut story) = self.trace.story.take() else { return };
        let name = self.name(at);
        let state = match &self.machines[at].process {
            Some(process) => State::of(name, process.replica.core()),
            None => State::down(name),
        };
        story.look(micros(self.now), state);
        self.trace.story = Some(story);
    }

    /// Records which links are cut now.
    pub(super) fn note_links(&mut self) {
        let Some(mut story) = self.trace.story.take() else { return };
        let count = self.machines.len();
        for from in 0..count {
            let is_cut = |to: &usize| *to != from && !self.network.is_open((from, *to));
            let cut = (0..count).filter(is_cut).map(|to| self.name(to)).collect();
            let mut links = State::default();
            (links.node, links.cut) = (self.name(from), Some(cut));
            story.look(micros(self.now), links);
        }
        self.trace.story = Some(story);
    }

    pub(super) fn note_event(&mut self, at: usize, event: &Event) {
        let name = self.name(at);
        if let Some(story) = &mut self.trace.story {
            story.add(Record::of_raft(micros(self.now), &name, event, |id| id.to_string()));
        }
    }

    /// Records a fault or a repair. `says` continues the sentence after the node's name, if there is one.
    pub(super) fn note_fault(&mut self, what: &str, at: Option<usize>, says: impl fmt::Display) {
        if self.trace.story.is_some() {
            let name = at.map(|at| self.name(at));
            self.trace.note(self.now, || What::fault(name.as_deref(), what, says.to_string()));
        }
    }

    /// Records the answer to a client's write.
    pub(super) fn note_answer(&mut self, at: usize, answer: &Answer) {
        let (outcome, revision) = match answer {
            Answer::Written { revision, .. } => ("applied", Some(revision.0)),
            Answer::Refused(Refused::Unknown) => ("unknown", None),
            _ => return,
        };
        if self.trace.story.is_some() {
            let (node, what, outcome) = (self.name(at), "write".to_owned(), outcome.to_owned());
            self.trace.note(self.now, || What::Client { node, what, outcome, revision });
        }
    }

    pub(super) fn note_sent(&mut self, link: Link, envelope: &Envelope, fate: Fate) {
        let is_open = self.network.is_open(link);
        self.note_message(link, envelope, |story, now, message| {
            story.sent(now, message.clone());
            match fate {
                Fate::Arrives { duplicate_at: Some(_), .. } => story.sent(now, message),
                Fate::Arrives { duplicate_at: None, .. } => {}
                Fate::Full => story.lost(now, message, "full"),
                Fate::Lost => story.lost(now, message, if is_open { "chance" } else { "cut" }),
            }
        });
    }

    pub(super) fn note_got(&mut self, link: Link, envelope: &Envelope) {
        self.note_message(link, envelope, Recorder::got);
    }

    /// Records that a frame has reached the end of its link, but not its receiver.
    pub(super) fn note_lost(&mut self, link: Link, frame: &Bytes, because: &str) {
        if self.trace.story.is_some()
            && let Ok(message) = peer::decode(frame.clone())
        {
            self.note_message(link, &message.envelope, |story, now, message| story.lost(now, message, because));
        }
    }

    fn note_message(&mut self, link: Link, envelope: &Envelope, record: impl FnOnce(&mut Recorder, u64, Message)) {
        if self.trace.story.is_none() {
            return;
        }
        let message = Message::between(self.name(link.0), self.name(link.1), envelope);
        if let Some(story) = &mut self.trace.story {
            record(story, micros(self.now), message);
        }
    }
}

/// Links that are cut together, with the names of all machines. Prints as a sentence.
pub(super) struct Cut<'a>(pub &'a [Link], pub &'a [String]);

impl fmt::Display for Cut<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let links: BTreeSet<Link> = self.0.iter().copied().collect();
        let Some((first, _)) = links.first().copied() else { return Ok(()) };
        let there: BTreeSet<usize> = links.iter().filter(|(from, _)| *from == first).map(|(_, to)| *to).collect();
        let here: BTreeSet<usize> = links.iter().map(|(from, _)| *from).filter(|from| !there.contains(from)).collect();
        let across = here.iter().flat_map(|from| there.iter().map(move |to| (*from, *to)));
        let one_way: BTreeSet<Link> = across.collect();
        let both_ways: BTreeSet<Link> = one_way.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]).collect();
        let names = |nodes: &BTreeSet<usize>| {
            let names: Vec<&str> = nodes.iter().map(|at| self.1[*at].as_str()).collect();
            names.join(" ")
        };
        if links == both_ways {
            write!(f, "{} cut off from {}", names(&here), names(&there))
        } else if links == one_way {
            write!(f, "{} no longer heard by {}", names(&here), names(&there))
        } else {
            write!(f, "{} links cut", links.len())
        }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;
    use crate::sim::run_seed;

    fn short() -> RunOptions {
        RunOptions { span: Duration::from_secs(2), ..RunOptions::default() }
    }

    /// The records of a story add up to the states of the nodes.
    #[test]
    fn the_last_states_of_a_story_are_those_of_its_world() {
        for seed in 0..8 {
            let mut world = SimulatedCluster::new(Plan::of(seed, &short()), false);
            world.trace.story = Some(Box::new(Recorder::new(Header::new("", "simulation", "us"))));
            run_world(&mut world);
            let mut recorder = *world.trace.story.take().expect("the recorder was set above");
            recorder.header.nodes = world.names();
            let story = recorder.finish();
            let known = story.states_at(u64::MAX);
            for (at, machine) in world.machines.iter().enumerate() {
                let state = &known[&world.name(at)];
                assert_eq!(state.up, Some(machine.is_up()), "seed {seed}, {}", state.node);
                if let Some(process) = &machine.process {
                    let now = State::of(world.name(at), process.replica.core());
                    assert_eq!(now.since(state), None, "seed {seed}, {}: {state:?}", state.node);
                }
            }
        }
    }

    #[test]
    fn a_story_changes_nothing_of_the_run() {
        let (story, report) = record_seed(5, &short());
        let alone = run_seed(5, &short(), false);
        assert_eq!((report.trace_hash, report.counts), (alone.trace_hash, alone.counts));
        let read = Story::read(&story.to_string()).expect("it is a story");
        assert!(read.records().eq(story.records()) && read.records().len() > 100);
    }

    #[test]
    fn without_a_rule_the_first_difference_is_marked_and_the_end_named() {
        let rules = Rules::without(Rule::AckDurable);
        let found = (0..20).find_map(|seed| {
            let options = RunOptions { rules, span: Duration::from_secs(3), ..RunOptions::default() };
            let (story, report) = record_seed(seed, &options);
            report.violation.map(|violation| (story, violation))
        });
        let (story, violation) = found.expect("the swarm finds it within ten seeds");
        assert_eq!(story.header.without, ["R53-ack"]);
        let whats: Vec<What> = story.records().map(|record| record.what).collect();
        let differs = whats.iter().position(|what| matches!(what, What::Differs { rule, .. } if rule == "R53-ack"));
        assert!(differs.is_some_and(|place| place > 10), "{differs:?}");
        assert_eq!(whats.last(), Some(&broken(&violation)));
    }

    #[test]
    fn cuts_are_told_in_words() {
        let names = ["n1", "n2", "n3"].map(str::to_owned);
        let words = |links: &[Link]| Cut(links, &names).to_string();
        assert_eq!(words(&[(0, 1), (1, 0), (0, 2), (2, 0)]), "n1 cut off from n2 n3");
        assert_eq!(words(&[(1, 0), (2, 0)]), "n2 n3 no longer heard by n1");
        assert_eq!(words(&[(0, 1), (1, 2), (2, 0)]), "3 links cut");
    }
}
