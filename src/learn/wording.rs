//! Puts the texts of events, rules and invariants into the words of the Raft paper.
//!
//! Logs, stories and JSON keep raftctl's own words and ids, so texts are translated only where learners read them.
//! `src/view/words.js` does the same for the page.

/// Invariants that have a name in the paper: those of figure 3, and that of section 8.
const PROPERTIES: [(&str, &str); 6] = [
    ("I1 election safety", "Election Safety"),
    ("I2 leader append-only", "Leader Append-Only"),
    ("I3 log matching", "Log Matching"),
    ("I4 leader completeness", "Leader Completeness"),
    ("I5 state-machine safety", "State Machine Safety"),
    ("I12 linearizable reads", "Linearizability"),
];

/// Phrases with their replacements, which are applied in this order.
const PHRASES: [(&str, &str); 6] = [
    ("a quorum promised its votes", "a majority granted the pre-vote"),
    ("quorum", "majority"),
    ("hard state", "persistent state"),
    ("an append ", "an AppendEntries "),
    ("any append ", "any AppendEntries "),
    ("every append,", "every AppendEntries,"),
];

/// A text with the terms of the paper, and without references to rules such as `(R47)`.
pub fn in_paper_words(text: &str) -> String {
    let mut parts = text.split(" (");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once(')') {
            Some((ids, rest)) if ids.split(", ").all(is_id) => plain.push_str(rest),
            _ => plain.extend([" (", part]),
        }
    }
    PHRASES.iter().fold(plain, |text, (ours, theirs)| text.replace(ours, theirs))
}

/// What learners read in place of `Scene::broken`.
pub fn violation_text(broken: &str) -> String {
    match broken.split_once(": ") {
        Some((invariant, what)) if invariant.split(' ').next().is_some_and(is_id) => {
            let name =
                PROPERTIES.iter().find(|(known, _)| *known == invariant).map_or("An invariant", |(_, name)| name);
            format!("{name} is violated: {}", in_paper_words(what))
        }
        _ => in_paper_words(broken),
    }
}

fn is_id(word: &str) -> bool {
    word.strip_prefix(['R', 'I']).is_some_and(|number| number.parse::<u32>().is_ok())
}
