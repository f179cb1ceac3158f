//! Tells a script as a story. Prose becomes captions and questions, commands become faults and repairs, and the events
//! of the cores are recorded when they happen.
//!
//! The story has a time of its own, since the clocks of nodes move only when a command says so. Each command that has
//! something to tell begins 10 ms after the one before, and deliveries are 1 ms apart. Commands after `quietly`, and
//! `run`, go eight times as fast.
//!
//! Prose may contain a question: a line `? QUESTION`, then its answers, `- WRONG` or `+ RIGHT`, then the text that
//! follows once the reader has chosen one.

use core::mem;

use raftctl_raft::{Envelope, Event, NodeId, Rules};
use raftctl_story::{Answer, CAPTION_CHARACTERS_MAX, Header, Message, Record, Recorder, State, Story, What};

use super::command::Arguments;
use super::parse::Script;
use super::run::play;
use super::whole::SeededWorld;
use super::world::ScriptedCluster;
use super::{CommandFault, ScriptFault};
use crate::sim::stories::{broken, mark_difference, names, record_seed};

/// Least time between the beginnings of two commands.
const STEP_US: u64 = 10_000;
/// Time between two deliveries.
const MESSAGE_US: u64 = 1_000;
/// Factor by which commands after `quietly`, and `run`, go faster.
const SPEEDUP: u64 = 8;

/// Records the story while the script runs.
pub(super) struct StoryWriter {
    recorder: Recorder,
    now_us: u64,
    /// A command has begun, and nothing has been recorded for it yet.
    waits: bool,
    is_fast: bool,
    /// An expectation of the script did not hold.
    has_failed: bool,
}

/// Runs a script and returns its story. If rules are broken, the script also runs with all rules, so that the story can
/// mark the first difference. A command that then fails becomes part of the story, and the script continues.
///
/// # Errors
/// A command is invalid or cannot be carried out, or an expectation does not hold with all rules. A broken invariant is
/// not an error: it ends the story.
pub fn record_script_story(text: &str, rules: Rules) -> Result<Story, ScriptFault> {
    if let Some(Ok(SeededWorld { seed, mut options })) = SeededWorld::of_script(text) {
        options.rules = rules.broken().fold(options.rules, Rules::and_without);
        return Ok(record_seed(seed, &options).0);
    }
    let sound = record_script(text, Rules::sound())?;
    if rules.are_sound() {
        return Ok(sound.finish());
    }
    let mut recorder = record_script(text, rules)?;
    mark_difference(&mut recorder, &sound, rules);
    Ok(recorder.finish())
}

fn record_script(text: &str, rules: Rules) -> Result<Recorder, ScriptFault> {
    let title = Script::parse(text).title().unwrap_or("A script").trim_end_matches('.').to_owned();
    let mut header = Header::new(&title, "script", "steps");
    header.without = names(rules);
    let recorder = Recorder::new(header);
    let mut writer =
        Some(Box::new(StoryWriter { recorder, now_us: 0, waits: true, is_fast: false, has_failed: false }));
    let mut world = None;
    let outcome = play(text, rules, &mut world, &mut writer);
    let mut recorder = writer.expect("every command returns the writer").recorder;
    recorder.header.nodes =
        world.iter().flat_map(|world: &ScriptedCluster| world.nodes.keys()).map(NodeId::to_string).collect();
    recorder.header.witness = world.is_some_and(|world: ScriptedCluster| world.witness.is_used);
    match outcome {
        Ok(_) | Err(ScriptFault::Command { source: CommandFault::Violated(_), .. }) => Ok(recorder),
        Err(_) if !rules.are_sound() => Ok(recorder),
        Err(fault) => Err(fault),
    }
}

/// The output of a command, and whether it succeeded.
type Done = (Vec<String>, Result<(), CommandFault>);

/// Carries out a command, and lets the `writer` record it, if there is one.
pub(super) fn run_recorded(
    slot: &mut Option<ScriptedCluster>,
    writer: &mut Option<Box<StoryWriter>>,
    command: &str,
    carry_out: impl FnOnce(&mut Option<ScriptedCluster>) -> Done,
) -> Done {
    let Some(mut present) = writer.take() else { return carry_out(slot) };
    present.begin(command);
    match slot {
        Some(world) => world.writer = Some(present),
        None => *writer = Some(present),
    }
    let done = carry_out(slot);
    if let Some(world) = slot {
        world.note_states();
        *writer = world.writer.take().or(writer.take());
    }
    if let (Some(writer), Err(fault)) = (writer, &done.1) {
        writer.failed(fault);
    }
    done
}

impl StoryWriter {
    /// The time of the next record in the story. The first record of each command or caption advances it.
    fn now(&mut self) -> u64 {
        if mem::take(&mut self.waits) {
            self.now_us = match self.is_fast {
                true => self.now_us + STEP_US / SPEEDUP,
                false => (self.now_us / STEP_US + 1) * STEP_US,
            };
        }
        self.now_us
    }

    fn begin(&mut self, command: &str) {
        let (is_quiet, command) = command.strip_prefix("quietly ").map_or((false, command), |rest| (true, rest));
        (self.waits, self.is_fast) = (true, is_quiet || command.starts_with("run "));
        if let Some(fault) = fault(command) {
            let now = self.now();
            self.recorder.tell(now, fault);
        }
    }

    /// Records prose. The first line of a script is its title, and becomes a caption only if no other prose comes with
    /// it.
    pub(super) fn say(&mut self, lines: &[String], is_first: bool) {
        let lines = lines.iter().map(|line| line.trim_start_matches('#').trim());
        let (cites, mut lines): (Vec<&str>, Vec<&str>) = lines.partition(|line| line.starts_with("Cites:"));
        let ids = cites.iter().flat_map(|line| line.split([' ', ',', '.'])).filter(|word| word.starts_with('R'));
        self.recorder.header.about.extend(ids.map(str::to_owned));
        if is_first && lines.len() > 1 {
            lines.remove(0);
        }
        let asks = lines.iter().position(|line| line.starts_with("? ")).unwrap_or(lines.len());
        let (before, question) = lines.split_at(asks);
        let said = captions(&before.join(" ")).into_iter().map(What::say);
        for what in said.chain(ask(question)) {
            (self.waits, self.is_fast) = (true, false);
            let now = self.now();
            self.recorder.tell(now, what);
        }
    }

    fn failed(&mut self, fault: &CommandFault) {
        let now = self.now();
        match fault {
            CommandFault::Violated(violation) => self.recorder.tell(now, broken(violation)),
            CommandFault::Unexpected { wanted, found } if !self.has_failed => {
                self.has_failed = true;
                for caption in captions(&What::unmet_expectation(wanted, found)) {
                    self.recorder.tell(now, What::say(caption));
                }
            }
            _ => {}
        }
    }

    fn pass_message(&mut self) -> u64 {
        self.now();
        self.now_us += if self.is_fast { MESSAGE_US / SPEEDUP } else { MESSAGE_US };
        self.now_us
    }
}

/// Methods by which the cluster of a script reports to the `StoryWriter`.
impl ScriptedCluster {
    pub(super) fn note_event(&mut self, id: NodeId, event: &Event) {
        if let Some(writer) = &mut self.writer {
            let now = writer.now();
            writer.recorder.add(Record::of_raft(now, &id.to_string(), event, |id| id.to_string()));
        }
    }

    pub(super) fn note_sent(&mut self, envelope: &Envelope) {
        if let Some(writer) = &mut self.writer {
            let now = writer.now();
            writer.recorder.sent(now, Message::of(envelope));
        }
    }

    pub(super) fn note_got(&mut self, envelope: &Envelope) {
        if let Some(writer) = &mut self.writer {
            let now = writer.pass_message();
            writer.recorder.got(now, Message::of(envelope));
        }
    }

    pub(super) fn note_lost(&mut self, envelope: &Envelope, because: &str) {
        if let Some(writer) = &mut self.writer {
            let now = writer.now();
            writer.recorder.lost(now, Message::of(envelope), because);
        }
    }

    /// Records the changed states of nodes, and of their links.
    pub(super) fn note_states(&mut self) {
        let Some(mut writer) = self.writer.take() else { return };
        for (id, node) in self.nodes.iter().filter(|_| self.is_started()) {
            let mut state = match &node.core {
                Some(core) => State::of(id.to_string(), core),
                None => State::down(id.to_string()),
            };
            // Clocks of nodes stand still between commands, so this time means nothing in the story.
            state.patience_ms = None;
            let is_cut = |to: &&NodeId| self.network.is_cut((*id, **to));
            state.cut = Some(self.nodes.keys().filter(is_cut).map(NodeId::to_string).collect());
            // Time passes only if there is something new to record.
            if writer.recorder.is_news(&state) {
                let now = writer.now();
                writer.recorder.look(now, state);
            }
        }
        self.writer = Some(writer);
    }
}

/// The fault or repair that a command causes.
fn fault(command: &str) -> Option<What> {
    let (word, mut arguments) = Arguments::split(command);
    let list = |nodes: Vec<NodeId>| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ");
    let (what, node, says) = match word.as_str() {
        "crash" => ("kill", arguments.take_node().ok()?, "was killed".to_owned()),
        "restart" => {
            let node = arguments.take_node().ok()?;
            let how = match (arguments.take_flag("new-disk"), arguments.take_number("damaged").ok()?) {
                (true, _) => " with another disk",
                (false, Some(_)) => " with a damaged log",
                (false, None) => "",
            };
            ("start", node, format!("started again{how}"))
        }
        "isolate" => ("isolate", arguments.take_node().ok()?, "was cut off from all others".to_owned()),
        "fail" => ("disk", arguments.take_node().ok()?, "could not write to its disk".to_owned()),
        "oneway" => {
            let (from, to) = arguments.take_link().ok()?;
            ("cut", from, format!("no longer hears {to}"))
        }
        "cut" => {
            let here = arguments.take_nodes();
            arguments.take_flag("|");
            let says = format!("{} cut off from {}", list(here), list(arguments.take_nodes()));
            return Some(What::fault(None, "cut", says));
        }
        "heal" => {
            let named = arguments.take_nodes();
            let whose = if named.is_empty() { "all links".to_owned() } else { format!("the links of {}", list(named)) };
            return Some(What::fault(None, "heal", format!("{whose} work again")));
        }
        _ => return None,
    };
    Some(What::fault(Some(&node.to_string()), what, says))
}

/// A question from `? QUESTION`, its answers, and the text that follows.
fn ask(lines: &[&str]) -> Option<What> {
    let (first, rest) = lines.split_first()?;
    let place = rest.iter().position(|line| line.starts_with(['-', '+'])).unwrap_or(rest.len());
    let (more, rest) = rest.split_at(place);
    let asked: Vec<&str> = [*first].into_iter().chain(more.iter().copied()).collect();
    let says = asked.join(" ").trim_start_matches("? ").to_owned();
    let mut answers: Vec<Answer> = Vec::new();
    let mut then = Vec::new();
    for line in rest {
        match line.strip_prefix("- ").or(line.strip_prefix("+ ")) {
            Some(answer) => answers.push(Answer::new(answer, line.starts_with('+'))),
            None => then.push(*line),
        }
    }
    Some(What::Ask { says, answers, then: then.join(" ") })
}

/// Splits text into captions of a length that a reader takes in at once, at the ends of sentences where possible.
fn captions(text: &str) -> Vec<String> {
    let length = |text: &str| text.chars().count();
    let mut found: Vec<String> = Vec::new();
    for sentence in sentences(text) {
        let mut rest = sentence.to_owned();
        while length(&rest) > CAPTION_CHARACTERS_MAX {
            let (head, tail) = split(&rest);
            found.push(format!("{head} …"));
            rest = format!("… {tail}");
        }
        match found.last_mut() {
            Some(last) if length(last) + length(&rest) < CAPTION_CHARACTERS_MAX && !last.ends_with('…') => {
                last.push(' ');
                last.push_str(&rest);
            }
            _ => found.push(rest),
        }
    }
    found
}

fn sentences(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut rest = text.trim();
    while let Some(end) = [". ", "? ", "! "].into_iter().filter_map(|mark| rest.find(mark)).min() {
        found.push(&rest[..=end]);
        rest = rest[end + 1..].trim_start();
    }
    found.extend((!rest.is_empty()).then_some(rest));
    found
}

/// Splits text at the last punctuation mark that leaves room, or else between two words.
fn split(text: &str) -> (&str, &str) {
    let room = text.char_indices().nth(CAPTION_CHARACTERS_MAX - 2).map_or(text.len(), |(at, _)| at);
    let pause =
        |marks: &[&str]| marks.iter().filter_map(|mark| text[..room].rfind(mark).map(|at| at + mark.len())).max();
    let at =
        pause(&[", ", ": ", "; "]).filter(|at| *at > room / 3).or(pause(&[" "])).filter(|at| *at > 4).unwrap_or(room);
    (text[..at].trim_end(), text[at..].trim_start())
}

#[cfg(test)]
mod tests {
    use raftctl_raft::Rule;

    use super::*;

    const STORY: &str = "# A leader dies.\n# n1 leads, and dies. Cites nothing.\n\ncluster 3 pre_vote=off check_quorum=off\nelect n1\n\n# ? Who is next?\n\
        # - n1\n# + n2\n# It has asked first.\n\ncrash n1\nquietly elect n2\nstatus\nrestart n1\nexpect leader n2\n";

    fn whats(story: &Story) -> Vec<What> {
        story.records().map(|record| record.what).collect()
    }

    #[test]
    fn a_script_becomes_captions_faults_events_and_messages() {
        let story = record_script_story(STORY, Rules::sound()).expect("it runs");
        assert_eq!((story.header.title.as_str(), story.header.nodes.len()), ("A leader dies", 3));
        let records: Vec<_> = story.records().collect();
        let said = |text: &str| records.iter().position(|one| one.what == What::say(text)).expect(text);
        assert_eq!(said("n1 leads, and dies. Cites nothing."), 0);
        let answers = vec![Answer::new("n1", false), Answer::new("n2", true)];
        let asked = What::Ask { says: "Who is next?".into(), answers, then: "It has asked first.".into() };
        assert!(records.iter().any(|one| one.what == asked));
        let killed = What::fault(Some("n1"), "kill", "was killed".into());
        assert!(records.iter().any(|one| one.what == killed));
        let leads = |node: &str| {
            let is_it = |one: &&raftctl_story::Record| matches!(&one.what, What::Event { node: at, what, .. } if at == node && what == "became-leader");
            records.iter().find(is_it).expect("it wins").at_us
        };
        assert!(leads("n1") < leads("n2"), "the story has quiet commands, too");
        assert!(records.is_sorted_by_key(|one| one.at_us));
        let last = story.states_at(u64::MAX);
        assert_eq!((last["n2"].role.as_deref(), last["n1"].up), (Some("leader"), Some(true)));
    }

    #[test]
    fn a_story_without_a_rule_marks_the_difference_and_ends_with_the_invariant() {
        let text = "cluster 3 pre_vote=off\npersist off n2\ncampaign n1\ndeliver n1->n2\ncrash n2\nrestart n2\nexpect term n2 1\n";
        record_script_story(text, Rules::sound()).expect("all rules are kept");
        let whats =
            whats(&record_script_story(text, Rules::without(Rule::VoteDurable)).expect("it is recorded to its end"));
        assert!(whats.iter().any(|what| matches!(what, What::Differs { rule, .. } if rule == "R53-vote")), "{whats:?}");
        assert_eq!(
            record_script_story("jump\n", Rules::without(Rule::VoteDurable)).map(|_| ()).unwrap_err().to_string(),
            { record_script_story("jump\n", Rules::sound()).map(|_| ()).unwrap_err().to_string() }
        );
    }

    #[test]
    fn captions_are_whole_sentences_where_they_fit() {
        assert_eq!(captions("One. Two? Three"), ["One. Two? Three"]);
        let long = "The entry reaches a majority in term 4, under a leader of term 4, and the leader knows it, and it must not be \
            committed by that.";
        let found = captions(&format!("First. {long}"));
        assert_eq!(found.len(), 3, "{found:?}");
        assert!(found[1].ends_with("knows it, …") && found[2].starts_with("… and it must"), "{found:?}");
        for caption in captions(&"word ".repeat(100)).iter().chain(&captions(&"x".repeat(500))) {
            assert!(caption.chars().count() <= CAPTION_CHARACTERS_MAX, "{caption}");
        }
    }
}
