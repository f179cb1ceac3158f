//! Splits a story into scenes. Each has a text, the events after it, and the logs at the end.

use std::collections::BTreeMap;

use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::script::{Piece, Script, ScriptFault, record_script_story};
use raftctl_story::{State, Story, What};

use super::digest::{Digest, EventLine};

/// Maximum number of entries of a log that are shown.
const ENTRIES_MAX: u64 = 16;

/// Beginnings of the commands that set up a cluster before the story begins.
const SETUP_COMMANDS: [&str; 6] = ["cluster ", "log ", "term ", "vote ", "quietly ", "expect "];

/// One part of a story.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scene {
    pub says: String,
    pub events: Vec<EventLine>,
    pub logs: Vec<NodeLog>,
    /// Whether this scene has the first difference between the story without a rule and the original.
    pub differs: bool,
    /// The invariant that breaks. If none does, the first expectation of the script that is not met.
    pub broken: Option<String>,
    unmet: Option<String>,
}

/// The log of a node after a scene.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeLog {
    pub node: String,
    /// The term of each entry. `|` stands after the last committed one, and `?` after each one that is not on disk.
    pub entries: String,
    /// `leads term 4`, `down`, or nothing.
    pub status: String,
}

/// Runs a script and returns its scenes. The nodes break the rule `without`, if it is given. If an invariant breaks or
/// an expectation is not met, that scene is the last.
///
/// # Errors
/// The script does not run.
pub fn play(script: &str, without: Option<Rule>) -> Result<Vec<Scene>, ScriptFault> {
    let rules = without.map_or_else(Rules::sound, Rules::without);
    let has_setup = has_setup(&Script::parse(script).pieces);
    let played = if has_setup { without_title(script) } else { script.to_owned() };
    let mut scenes = scenes(&record_script_story(&played, rules)?);
    if has_setup && scenes.len() > 1 && scenes[0].says.is_empty() {
        scenes.remove(0);
    }
    let broken = scenes.iter().position(|scene| scene.broken.is_some());
    if let Some(place) = broken.or(scenes.iter().position(|scene| scene.unmet.is_some())) {
        scenes.truncate(place + 1);
        let last = &mut scenes[place];
        last.broken = last.broken.take().or(last.unmet.take());
    }
    Ok(scenes)
}

/// Whether a script begins with its title and with commands that only set up the cluster. The story then begins with
/// the second paragraph of prose.
fn has_setup(pieces: &[Piece]) -> bool {
    let is_setup = |piece: &Piece| match piece {
        Piece::Block(block) => {
            block.commands.iter().all(|(_, command)| SETUP_COMMANDS.iter().any(|start| command.starts_with(start)))
        }
        Piece::Prose(_) => false,
    };
    let count = pieces.iter().skip(1).take_while(|piece| is_setup(piece)).count();
    count > 0 && matches!(pieces.get(count + 1), Some(Piece::Prose(_)))
}

/// The script without the text at its beginning. Empty comments take its place, so that line numbers stay the same.
fn without_title(script: &str) -> String {
    let mut is_title = true;
    let keep = |line: &str| {
        is_title &= line.starts_with('#');
        if is_title { "#\n".to_owned() } else { format!("{line}\n") }
    };
    script.lines().map(keep).collect()
}

fn scenes(story: &Story) -> Vec<Scene> {
    let (mut scenes, mut scene) = (Vec::new(), Scene::default());
    let (mut digest, mut states) = (Digest::default(), BTreeMap::<String, State>::new());
    let mut has_begun = false;
    let breaks_rule = !story.header.without.is_empty();
    for mut record in story.records() {
        // After a semicolon, an event says what the rules demand now. Nodes that break a rule may do something else.
        if let What::Event { says, .. } = &mut record.what
            && breaks_rule
            && let Some(end) = says.find("; ")
        {
            says.truncate(end);
        }
        match &record.what {
            What::Say { says } if record.what.is_unmet_expectation() => {
                scene.unmet.get_or_insert(says.clone());
            }
            What::Say { says } => {
                if has_begun {
                    end(&mut scene, &mut digest, &states);
                    scenes.push(core::mem::take(&mut scene));
                }
                let gap = if scene.says.is_empty() { "" } else { " " };
                // Joins a text again that was split because it is too long for one caption.
                scene.says = format!("{}{gap}{says}", scene.says).replace(" … … ", " ");
                has_begun = false;
                continue;
            }
            What::Ask { .. } => continue,
            What::Broken { rule, says } => scene.broken = Some(format!("{rule}: {says}")),
            What::State(changes) => {
                let state = states.entry(changes.node.clone()).or_default();
                state.node.clone_from(&changes.node);
                state.take(changes.clone());
            }
            _ => {}
        }
        scene.differs |= matches!(record.what, What::Differs { .. });
        digest.take(&record);
        has_begun = true;
    }
    end(&mut scene, &mut digest, &states);
    scenes.push(scene);
    scenes
}

fn end(scene: &mut Scene, digest: &mut Digest, states: &BTreeMap<String, State>) {
    scene.events = digest.take_lines();
    scene.logs = states.values().filter(|state| state.term.is_some()).map(log_of).collect();
}

fn log_of(state: &State) -> NodeLog {
    let is_up = state.up == Some(true);
    let status = match (is_up, state.role.as_deref(), state.term) {
        (false, ..) => "down".to_owned(),
        (true, Some("leader"), Some(term)) => format!("leads term {term}"),
        _ => String::new(),
    };
    let runs = state.runs.as_deref().unwrap_or_default();
    let (first, last) = (state.first.unwrap_or(1), runs.last().map_or(0, |(last, _)| *last));
    let from = first.max(last.saturating_sub(ENTRIES_MAX - 1));
    let mut words = Vec::new();
    if from > 1 {
        words.push("…".to_owned());
    }
    let (commit, durable) = (state.commit.unwrap_or(0), state.durable.unwrap_or(last));
    if commit < from {
        words.push("|".to_owned());
    }
    for index in from..=last {
        let term = runs.iter().find(|(end, _)| *end >= index).map_or(0, |(_, term)| *term);
        words.push(format!("{term}{}", if index > durable { "?" } else { "" }));
        if index == commit {
            words.push("|".to_owned());
        }
    }
    NodeLog { node: state.node.clone(), entries: words.join(" "), status }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCRIPT: &str = "\
# A leader dies.
# Cites: I4.

cluster 3 pre_vote=off check_quorum=off
quietly elect n1

# n3 misses an entry.

isolate n3
propose n1
quietly stabilize

# ? Who can win?
# - n3
# + n2

# n1 dies. n3 asks for votes.

crash n1
heal
elect n3
expect no-leader
";

    #[test]
    fn the_scenes_of_a_script_begin_after_its_setup() {
        let scenes = play(SCRIPT, None).expect("it runs");
        let says: Vec<&str> = scenes.iter().map(|scene| scene.says.as_str()).collect();
        assert_eq!(says, ["n3 misses an entry.", "n1 dies. n3 asks for votes."]);
        let logs: Vec<String> =
            scenes[0].logs.iter().map(|log| format!("{} {} {}", log.node, log.entries, log.status)).collect();
        assert_eq!(logs, ["n1 1 2 2 | leads term 2", "n2 1 2 2 | ", "n3 1 2 | "]);
        assert!(scenes.iter().all(|scene| !scene.differs && scene.broken.is_none()));
        assert_eq!(scenes[1].logs[0].status, "down");
    }

    #[test]
    fn without_a_rule_a_story_ends_with_the_broken_invariant() {
        let scenes = play(SCRIPT, Some(Rule::LogUpToDate)).expect("it runs");
        let last = scenes.last().expect("there is a scene");
        assert!(last.differs && scenes.len() == 2);
        assert!(last.broken.as_deref().is_some_and(|broken| broken.starts_with("I4 leader completeness: n3 leads")));
        assert!(play("jump\n", None).is_err());
    }
}
