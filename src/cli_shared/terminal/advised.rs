//! The commands in advice as values for scripts: the field `commands` next to a `fix`.
//!
//! Advice marks its own commands, and the definition of each command says what it does.

use clap::Command;
use raftctl_diagnostic::advice::{Advice, AdvisedCommand, CommandKind, Mention};

use crate::base::facts::{self, Facts};
use crate::terminal::lines::{DRY_RUN, Lines, ON_OTHER_MACHINES};
use crate::text::words;

/// Options that delete data, take over a cluster, or lock clients out.
const DRASTIC_OPTIONS: [&str; 5] = ["--fresh", "--purge", "--force", "--adopt", "--copy"];

/// The commands in an advice, in the order of its text.
pub fn commands(lines: &Lines, advice: impl Into<Advice>) -> Vec<AdvisedCommand> {
    let (_, mentions) = lines.wording().with_mentions(advice);
    mentions.iter().filter_map(|mention| Reader { lines }.command(mention)).collect()
}

struct Reader<'a> {
    lines: &'a Lines,
}

impl Reader<'_> {
    /// None if the user's own command is unknown, or does not take the option that the advice names.
    fn command(&self, mention: &Mention) -> Option<AdvisedCommand> {
        let line = mention.line.strip_suffix(ON_OTHER_MACHINES).unwrap_or(&mention.line);
        if mention.is_same && self.lines.invocation().is_refused()
            || mention.is_implied && !self.is_complete(of_raftctl(&words_of(line)))
        {
            return None;
        }
        let kind = match self.kind(line, mention.is_same) {
            CommandKind::Reads => CommandKind::Reads,
            _ if mention.is_last_resort => CommandKind::LastResort,
            // Here it could act on another cluster.
            CommandKind::Changes if mention.is_elsewhere || line != mention.line => CommandKind::Template,
            kind => kind,
        };
        Some(AdvisedCommand { line: line.to_owned(), kind })
    }

    /// The kind that follows from the line alone. What the user has typed is already decided, and is no placeholder.
    fn kind(&self, line: &str, is_same: bool) -> CommandKind {
        let (all, invocation) = (words_of(line), self.lines.invocation());
        let words = of_raftctl(&all);
        let has = |option: &str| words.iter().take_while(|word| *word != "--").any(|word| word == option);
        let facts = self.definition(words).and_then(Command::get::<Facts>);
        let only_reads = facts.is_some_and(|facts| facts.only_reads) || has("--help") || DRY_RUN.into_iter().any(has);
        let is_alone = !line.starts_with("mv ") && !all.iter().any(|word| word == "&&" || word == "|");
        let is_decided = |option: &str| (is_same || option == "--copy") && invocation.has(option);
        let is_drastic = !is_same && facts.is_some_and(|facts| facts.is_last_resort)
            || DRASTIC_OPTIONS.into_iter().any(|option| has(option) && !is_decided(option));
        let typed = if is_same { words_of(&invocation.to_string()) } else { Vec::new() };
        if only_reads && is_alone {
            CommandKind::Reads
        } else if is_drastic {
            CommandKind::LastResort
        } else if all.iter().any(|word| has_placeholder(word) && !typed.contains(word))
            || is_alone && !words.is_empty() && !self.is_complete(words)
        {
            CommandKind::Template
        } else {
            CommandKind::Changes
        }
    }

    fn definition(&self, words: &[String]) -> Option<&'static Command> {
        let command = |count: usize| facts::command(self.lines.root(), &words.get(1..=count)?.join(" "));
        command(2).or_else(|| command(1))
    }

    /// A sentence may name a command without its arguments.
    fn is_complete(&self, words: &[String]) -> bool {
        self.lines.root().clone().try_get_matches_from(words).is_ok()
    }
}

fn words_of(line: &str) -> Vec<String> {
    let words = words::split(line.as_bytes()).unwrap_or_default();
    words.iter().map(|word| word.to_string_lossy().into_owned()).collect()
}

/// The words from the first `raftctl` on; empty if there is none.
fn of_raftctl(words: &[String]) -> &[String] {
    &words[words.iter().position(|word| word == "raftctl").unwrap_or(words.len())..]
}

fn is_assignment(word: &str) -> bool {
    word.starts_with("RAFTCTL_") && word.contains('=')
}

/// Whether a word is like `FILE`, `FILE...`, `<FILE|DIR>`, `[FILE]`, `witness=ADDRESS`, `HOST:PORT` or `DIR-OF-n1`.
fn has_placeholder(word: &str) -> bool {
    let is_placeholder = |part: &str| {
        let name = part.split('-').next().unwrap_or(part).trim_end_matches('.');
        name == "…" || name.len() > 1 && name.chars().all(|sign| sign.is_ascii_uppercase() || sign == '_')
    };
    !is_assignment(word) && word.split(['=', ':', '<', '>', '[', ']', '|']).any(is_placeholder)
}
