//! A test that compares every headline of every shipped story with the states of the nodes. The page's own JavaScript
//! writes the headlines; Node.js runs it in place of a browser.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::io::Write as _;
use std::iter::Peekable;
use std::process::{Command, Stdio};
use std::thread;
use std::vec::IntoIter;

use raftctl_learn::shipped;
use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::script::record_script_story;
use raftctl_story::{Record, State, Story, What};
use raftctl_view::library;
use serde_json::Value;

use crate::needs::has_program;

type States = BTreeMap<String, State>;

/// The states of the nodes in one story, at a time that only moves forward.
struct Player {
    /// The records after that time.
    records: Peekable<IntoIter<Record>>,
    states: States,
    /// The log of each node before it was cut last.
    cut_logs: BTreeMap<String, Vec<(u64, u64)>>,
    /// Leaders that have committed an entry since a link or a node has changed.
    committing: BTreeSet<String>,
    /// The rules that the nodes break.
    without: Vec<String>,
    differs_at_us: u64,
}

impl Player {
    fn new(story: &Story) -> Player {
        // Only four in a hundred records are states, and parsing one takes long.
        let states = story.lines().filter(|line| line.contains(r#""is":"state""#));
        let records: Vec<Record> = states.map(|line| serde_json::from_str(line).expect("a record")).collect();
        let differs = story.records().find(|record| matches!(record.what, What::Differs { .. }));
        Player {
            records: records.into_iter().peekable(),
            states: States::new(),
            cut_logs: BTreeMap::new(),
            committing: BTreeSet::new(),
            without: story.header.without.clone(),
            differs_at_us: differs.map_or(u64::MAX, |record| record.at_us),
        }
    }

    fn go_to(&mut self, at_us: u64) {
        while let Some(record) = self.records.next_if(|record| record.at_us <= at_us) {
            if let What::State(state) = record.what {
                self.take(state);
            }
        }
    }

    fn take(&mut self, changes: State) {
        let state = self.states.entry(changes.node.clone()).or_default();
        state.node.clone_from(&changes.node);
        if changes.up.is_some() || changes.cut.is_some() || changes.deaf.is_some() {
            self.committing.clear();
        }
        if let (Some(now), Some(before)) = (&changes.runs, &state.runs)
            && before.last().is_some_and(|(last, term)| term_in(now, *last) != Some(*term))
        {
            self.cut_logs.insert(changes.node.clone(), before.clone());
        }
        let commit = state.commit;
        state.take(changes);
        let is_leader = state.is_leader();
        if is_leader && state.commit > commit && state.commit.and_then(|index| term_at(state, index)) == state.term {
            self.committing.insert(state.node.clone());
        }
    }
}

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../view");

/// For each headline the number of its story, the time, the kind of the last record, and the text.
fn headlines(stories: &[Story]) -> Vec<(usize, u64, String, String)> {
    let script =
        ["headlines.js", "words.js", "headline.js", "film.js", "world.js"].map(|file| format!("{PAGE}/{file}"));
    let mut page =
        Command::new("node").args(script).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("node runs");
    let mut text = String::new();
    stories.iter().for_each(|story| writeln!(text, "{story}").expect("a string takes everything"));
    page.stdin.take().expect("it is piped").write_all(text.as_bytes()).expect("node reads all of it");
    let printed = page.wait_with_output().expect("node ends").stdout;
    let lines = String::from_utf8(printed).expect("JSON");
    lines.lines().map(|line| serde_json::from_str(line).expect("a headline")).collect()
}

fn has_role(states: &States, node: &str, role: &str, term: u64) -> bool {
    let state = states.get(node);
    state.is_some_and(|one| one.up == Some(true) && one.role.as_deref() == Some(role) && one.term == Some(term))
}

fn is_up(states: &States, node: &str) -> bool {
    states.get(node).is_some_and(|state| state.up == Some(true))
}

fn term_at(state: &State, index: u64) -> Option<u64> {
    term_in(state.runs.as_deref().unwrap_or_default(), index)
}

fn term_in(runs: &[(u64, u64)], index: u64) -> Option<u64> {
    runs.iter().find(|(last, _)| *last >= index).map(|(_, term)| *term)
}

/// Number of nodes that have this entry of the leader's log on disk.
fn copies(states: &States, leader: &State, index: u64) -> usize {
    let has = |state: &&State| {
        state.commit >= Some(index) || state.durable >= Some(index) && term_at(state, index) == term_at(leader, index)
    };
    states.values().filter(has).count()
}

/// Checks the claim in a sentence of a headline. The error is what the states show instead; none if the sentence has no
/// claim that can be checked.
fn check(sentence: &str, player: &Player) -> Option<Result<(), &'static str>> {
    let states = &player.states;
    let words: Vec<&str> = sentence.split([' ', ',', '.', ':']).filter(|word| !word.is_empty()).collect();
    let number = |word: &str| words.iter().position(|one| *one == word).and_then(|at| words.get(at + 1)?.parse().ok());
    let nodes = |end: &str| {
        words.iter().take_while(|word| **word != end).filter(|word| states.contains_key(**word)).collect::<Vec<_>>()
    };
    let claim = |is_true: bool, instead: &'static str| Some(if is_true { Ok(()) } else { Err(instead) });
    let leader = || {
        states
            .values()
            .filter(|state| has_role(states, &state.node, "leader", state.term.unwrap_or(0)))
            .max_by_key(|state| state.term)
    };
    match words[..] {
        [_, "asks" | "ask", "for", ..] | [_, "and", _, "ask", "for", ..] => {
            let (asked, term) = (nodes(if sentence.contains(" asks ") { "asks" } else { "ask" }), number("term")?);
            claim(asked.iter().all(|node| has_role(states, node, "candidate", term)), "it does not ask")
        }
        [node, "still", "leads", "term", _, "but", _, "no", "majority"] if player.committing.contains(node) => {
            Some(Err("it commits entries"))
        }
        ["Each", "node", "waits", ..] => {
            claim(!player.without.iter().any(|rule| rule == "R12"), "all nodes wait equally long")
        }
        [node, "cuts", "its", "log", "from", "entry", index, "on", .., "there"] => {
            let index = index.parse().ok()?;
            let leader = states.get(*words.get(8).filter(|word| **word != "though").or(words.get(9))?)?;
            let before = term_in(player.cut_logs.get(node)?, index);
            claim(
                (before == term_at(leader, index)) == sentence.contains("the same there"),
                "the logs show the opposite",
            )
        }
        [node, "leads", "term", ..] | [node, "still", "leads", "term", ..] => {
            claim(has_role(states, node, "leader", number("term")?), "it does not lead")
        }
        ["Nobody", "leads", ..] => claim(leader().is_none(), "a node leads"),
        ["Nobody", "can", "lead", ..] => claim(leader().is_none(), "a node leads"),
        ["No", "node", "runs"] => claim(states.keys().all(|node| !is_up(states, node)), "a node runs"),
        [node, "was", "killed"] => claim(!is_up(states, node), "it runs"),
        [node, "started", "again", ..] => claim(is_up(states, node), "it is down"),
        ["Entry", index, ..] => {
            let (index, leader) = (index.parse().ok()?, leader()?);
            let is_committed = leader.commit >= Some(index);
            let count = number("on").unwrap_or(0) as usize;
            let is_right = !sentence.contains("committed") || is_committed != sentence.contains("not committed");
            claim(is_right && copies(states, leader, index) >= count, "the entry is on fewer disks, or not committed")
        }
        _ => None,
    }
}

/// A script, with the rule that its nodes break.
type Film = (library::Shipped, Option<Rule>);

/// The errors in the headlines of these films, and the number of sentences that were checked.
fn compare(films: &[Film]) -> (Vec<String>, usize) {
    let run = |(script, without): &Film| {
        let rules = without.map_or_else(Rules::sound, Rules::without);
        record_script_story(script.text, rules).expect("it is shipped")
    };
    let stories: Vec<Story> = films.iter().map(run).collect();
    let mut players: Vec<Player> = stories.iter().map(Player::new).collect();
    let (mut wrong, mut compared) = (Vec::new(), 0);
    for (number, at_us, last, headline) in headlines(&stories) {
        let player = &mut players[number];
        player.go_to(at_us);
        let faults: Vec<&str> = if matches!(last.as_str(), "say" | "ask") {
            // This headline is text from the author of the story, who describes nodes that keep every rule.
            let is_honest = headline.starts_with("With every rule") || headline.starts_with("Here the nodes break");
            let is_wrong = at_us >= player.differs_at_us && !is_honest;
            is_wrong.then_some("the nodes break a rule").into_iter().collect()
        } else {
            let checked = headline.split_inclusive(". ").filter_map(|sentence| check(sentence, player));
            checked.inspect(|_| compared += 1).filter_map(Result::err).collect()
        };
        let (script, without) = films[number];
        let film = || format!("{}{}", script.name, without.map_or(String::new(), |rule| format!(" without {rule}")));
        wrong.extend(faults.into_iter().map(|instead| format!("{} at {at_us}: {headline} ({instead})", film())));
    }
    assert!(players.iter().all(|player| !player.states.is_empty()), "every story was played");
    (wrong, compared)
}

/// Compares the headlines of all films, of which at least `least` sentences can be checked.
fn compare_all(films: &[Film], least: usize) {
    if !has_program("node") {
        return;
    }
    let outcomes: Vec<_> = thread::scope(|scope| {
        let parts = films.chunks(films.len().div_ceil(4));
        let parts: Vec<_> = parts.map(|part| scope.spawn(move || compare(part))).collect();
        parts.into_iter().map(|part| part.join().expect("a thread does not panic")).collect()
    });
    let wrong: Vec<&str> = outcomes.iter().flat_map(|(wrong, _)| wrong).map(String::as_str).collect();
    assert!(wrong.is_empty(), "{} headlines are wrong:\n{}", wrong.len(), wrong.join("\n"));
    let compared: usize = outcomes.iter().map(|(_, compared)| compared).sum();
    assert!(compared > least, "{compared} sentences were compared");
}

#[test]
fn every_headline_of_every_story_says_what_the_picture_shows() {
    compare_all(&library::all().map(|script| (script, None)).collect::<Vec<_>>(), 2_000);
}

#[test]
fn headlines_stay_true_when_the_nodes_of_a_lesson_break_its_rule() {
    let film = |lesson: raftctl_learn::Lesson| {
        let broken = lesson.broken?;
        let story = broken.story.or(lesson.story)?;
        Some((library::find(&story).expect("it is shipped"), Some(broken.rule.parse().expect("a rule"))))
    };
    compare_all(&shipped().into_iter().filter_map(|one| film(one.lesson)).collect::<Vec<_>>(), 50);
}

#[test]
#[ignore = "thorough"]
fn headlines_stay_true_when_nodes_break_a_rule_that_the_story_is_about() {
    let films = library::all().flat_map(|script| {
        let is_about = move |rule: &Rule| {
            let id = rule.id().split('-').next().unwrap_or_default();
            let cites = script.text.lines().filter(|line| line.starts_with("# Cites:"));
            cites.flat_map(|line| line.split([' ', ',', '.'])).any(|word| word == id)
        };
        Rule::all().filter(is_about).map(move |rule| (script, Some(rule)))
    });
    compare_all(&films.collect::<Vec<_>>(), 4_000);
}

#[test]
fn no_headline_depends_on_the_words_of_an_event() {
    if !has_program("node") {
        return;
    }
    // Headlines quote the texts of these events.
    let quoted = ["removed", "stopped", "recovery", "entries-lost", "transfer-started"];
    let reword = |line: &str| {
        let mut record: Value = serde_json::from_str(line).expect("JSON");
        let what = record["what"].as_str().unwrap_or_default();
        if record["is"] == "event" && !quoted.iter().any(|start| what.starts_with(start)) {
            record["says"] = "did something".into();
        }
        format!("{record}\n")
    };
    let run = |script: library::Shipped| record_script_story(script.text, Rules::sound()).expect("it is shipped");
    let stories: Vec<Story> = library::all().take(50).map(run).collect();
    let reworded = stories.iter().map(|story| story.to_string().lines().map(reword).collect::<String>());
    let reworded: Vec<Story> = reworded.map(|text| Story::read(&text).expect("it is still a story")).collect();
    assert_eq!(headlines(&reworded), headlines(&stories));
}
