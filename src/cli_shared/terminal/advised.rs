//! The commands in advice as values for scripts: the field `commands` next to a `fix`.
//!
//! Advice marks its own commands, and the definition of each command says what it does. But advice from nodes, from hosts
//! and in a `Problem` is only text. This is the only code that reads such text for scripts.

use clap::Command;
use raftctl_diagnostic::advice::{Advice, AdvisedCommand, CommandKind, Mention};

use crate::base::facts::{self, Facts};
use crate::terminal::lines::{DRY_RUN, Lines, ON_OTHER_MACHINES};
use crate::text::words;

/// How the commands of other programs begin that advice gives to paste.
const OTHER_PROGRAMS: [&str; 7] = ["mv ", "chmod ", "sudo ", "systemctl ", "kubectl ", "helm ", "token=$("];

/// The command that approves a loss of writes on Kubernetes.
const APPROVAL: &str = "kubectl annotate ";

/// What joins commands to one line for a shell.
const OPERATORS: [&str; 4] = [" && ", ") && ", " | ", " < "];

/// What ends a command in a text, outside of quotes.
const ENDS: [&str; 6] = ["`", "\n", ";", ", ", " (", " #"];

/// How a sentence continues whose subject is a command, as in "raftctl status shows why".
const VERBS: [&str; 5] = [" shows ", " lists ", " says ", " explains ", " has "];

/// Options that delete data, take over a cluster, or lock clients out.
const DRASTIC_OPTIONS: [&str; 5] = ["--fresh", "--purge", "--force", "--adopt", "--copy"];

/// How a text begins a condition that only the user can know.
const CONDITIONS: [&str; 2] = ["only if ", "only to "];

/// How a text introduces a command for another machine.
const ELSEWHERE: [&str; 2] = ["on that host: ", "on its machine: "];

/// The commands in an advice, in the order of its text.
pub fn commands(lines: &Lines, advice: impl Into<Advice>) -> Vec<AdvisedCommand> {
    let (text, mentions) = lines.wording().with_mentions(advice);
    let (shown, implied) = mentions.into_iter().partition(|mention| !mention.range.is_empty());
    let reader = Reader { lines, text: &text, shown };
    let mut found = Vec::new();
    let mut position = 0;
    while let Some(start) = (position..text.len()).find(|at| text.is_char_boundary(*at) && reader.begins(*at)) {
        position = reader.end(start);
        found.extend(reader.command(start, position).map(|command| (start, command)));
    }
    found.extend(implied.iter().filter_map(|mention: &Mention| Some((mention.range.start, reader.implied(mention)?))));
    found.sort_by_key(|(start, _)| *start);
    found.into_iter().map(|(_, command)| command).collect()
}

struct Reader<'a> {
    lines: &'a Lines,
    text: &'a str,
    /// The commands in the text that were values.
    shown: Vec<Mention>,
}

impl Reader<'_> {
    fn mention_at(&self, position: usize) -> Option<&Mention> {
        self.shown.iter().find(|mention| mention.range.start == position)
    }

    /// Whether a command begins here.
    fn begins(&self, position: usize) -> bool {
        let (before, rest) = self.text.split_at(position);
        if self.mention_at(position).is_some() {
            return true;
        }
        if !before.is_empty() && !before.ends_with([' ', '\n', '`']) {
            return false;
        }
        // Within a sentence or in backticks, another program is only named.
        if OTHER_PROGRAMS.iter().any(|program| rest.starts_with(program)) {
            let before = before.trim_end_matches(' ');
            return before.is_empty() || before.ends_with([':', ';', '\n']);
        }
        if !rest.starts_with("raftctl ") && !rest.starts_with("RAFTCTL_") {
            return false;
        }
        let words = words_of(self.text[position..self.end(position)].trim_end_matches(ON_OTHER_MACHINES));
        let words: Vec<String> = words.into_iter().skip_while(|word| is_assignment(word)).collect();
        words.first().is_some_and(|word| word == "raftctl") && self.definition(&words).is_some()
    }

    /// Where the line for a shell ends that begins at `start`. It may have several commands.
    fn end(&self, start: usize) -> usize {
        let is_move = self.text[start..].starts_with("mv ");
        let (mut position, mut is_quoted) = (start, false);
        while let Some(sign) = self.text[position..].chars().next() {
            let rest = &self.text[position..];
            if let Some(mention) = self.mention_at(position) {
                position = mention.range.end;
                if !OPERATORS.iter().any(|operator| self.text[position..].starts_with(operator)) {
                    break;
                }
                continue;
            }
            // The command after a move depends on it.
            let continues = is_move && rest.starts_with("; ") && self.begins(position + 2);
            if !is_quoted && !continues && ENDS.iter().chain(&VERBS).any(|end| rest.starts_with(end)) {
                // A value has this remark within its own range.
                return position + if rest.starts_with(ON_OTHER_MACHINES) { ON_OTHER_MACHINES.len() } else { 0 };
            }
            is_quoted ^= sign == '\'' && (is_quoted || !self.text[..position].ends_with('\\'));
            position += sign.len_utf8();
        }
        position
    }

    fn command(&self, start: usize, end: usize) -> Option<AdvisedCommand> {
        let (before, shown) = (&self.text[..start], self.text[start..end].trim_end());
        let line = shown.strip_suffix(ON_OTHER_MACHINES).unwrap_or(shown);
        let mention = self.shown.iter().find(|mention| (start..end).contains(&mention.range.start));
        let is_same = mention.is_some_and(|mention| mention.is_same);
        if is_same && self.lines.invocation().is_refused() {
            return None;
        }
        let clause = before.rsplit([';', '\n']).next().unwrap_or(before);
        let is_last_resort = mention.is_some_and(|mention| mention.is_last_resort)
            || CONDITIONS.iter().any(|condition| clause.contains(condition))
            || line.starts_with(APPROVAL);
        let is_elsewhere = line != shown || ELSEWHERE.iter().any(|place| before.ends_with(place));
        let kind = match self.kind(line, is_same) {
            CommandKind::Reads => CommandKind::Reads,
            _ if is_last_resort => CommandKind::LastResort,
            // Here it could act on another cluster.
            CommandKind::Changes if is_elsewhere => CommandKind::Template,
            kind => kind,
        };
        Some(AdvisedCommand { line: line.to_owned(), kind })
    }

    /// None if the user's command does not take the option that the advice names.
    fn implied(&self, mention: &Mention) -> Option<AdvisedCommand> {
        let words = words_of(&mention.line);
        if self.lines.invocation().is_refused() || !self.is_complete(of_raftctl(&words)) {
            return None;
        }
        let kind = match self.kind(&mention.line, true) {
            CommandKind::Changes if mention.is_last_resort => CommandKind::LastResort,
            kind => kind,
        };
        Some(AdvisedCommand { line: mention.line.clone(), kind })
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

/// Whether a word is like `FILE`, `FILE...`, `<FILE|DIR>`, `witness=ADDRESS`, `HOST:PORT` or `DIR-OF-n1`.
fn has_placeholder(word: &str) -> bool {
    let is_placeholder = |part: &str| {
        let name = part.split('-').next().unwrap_or(part).trim_end_matches('.');
        name == "…" || name.len() > 1 && name.chars().all(|sign| sign.is_ascii_uppercase() || sign == '_')
    };
    !is_assignment(word) && word.split(['=', ':', '<', '>', '|']).any(is_placeholder)
}
