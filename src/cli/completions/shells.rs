//! The way in which each shell asks for completions, and the format of the answers.
//!
//! zsh, fish and elvish quote the offered words themselves. Bash and PowerShell insert the answer unchanged, so this
//! module quotes it for them. Bash and zsh have scripts of their own; the others use those of the completion engine.

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;

use clap_complete::CompletionCandidate;
use clap_complete::engine::{PathCompleter, ValueCompleter as _};
use clap_complete::env::{self, EnvCompleter, Shells};
use raftctl_cli_shared::connection::candidates;
use raftctl_cli_shared::text::typed_line::TypedLine;
use raftctl_cluster::quoting::in_quotes;
use raftctl_inspect::text;

use super::expansion::Expansion;
use super::offers;
use super::typed::{self, Typed, meaning};
use crate::habits::with_translated_command;

/// All supported shells.
pub(super) const SHELLS: Shells<'static> =
    Shells(&[&Dialect::Bash, &Dialect::Elvish, &Dialect::Fish, &Dialect::PowerShell, &Dialect::Zsh]);

#[derive(Clone, Copy, Debug)]
enum Dialect {
    Bash,
    Elvish,
    Fish,
    PowerShell,
    Zsh,
}

/// The script for bash. `COMMAND` is the path of the binary. The binary reads the line before the cursor itself, since
/// bash would split a word at each `:` and `=`.
const BASH: &str = r#"
_raftctl_complete() {
    local answers answer
    COMPREPLY=()
    answers=$(COMPLETE=bash COMMAND -- "${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null) || return 0
    while IFS= read -r answer; do
        if [[ -n $answer ]]; then COMPREPLY+=("$answer"); fi
    done <<<"$answers"
    # After a directory or an incomplete address or setting, the user types on without a space.
    if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]%[\'\"]} == *[/:=] ]]; then
        compopt -o nospace 2>/dev/null
    fi
    return 0
}
complete -o bashdefault -o nosort -F _raftctl_complete raftctl 2>/dev/null ||
    complete -o bashdefault -F _raftctl_complete raftctl
"#;

/// The script for zsh. `write_for_zsh` describes the answer.
const ZSH: &str = r#"
#compdef raftctl
_raftctl_complete() {
    local -a answers finished unfinished
    answers=("${(@f)$(COMPLETE=zsh _CLAP_COMPLETE_INDEX=$((CURRENT - 1)) COMMAND -- "${words[@]}" 2>/dev/null)}")
    if [[ ${answers[1]} == / ]]; then compset -P 1 '*/'; fi
    finished=(${${(M)answers:#.*}#.})
    unfinished=(${${(M)answers:#+*}#+})
    local result=1
    (( $#unfinished )) && _describe -V values unfinished -S '' && result=0
    (( $#finished )) && _describe -V values finished && result=0
    return result
}
compdef _raftctl_complete raftctl
"#;

impl Dialect {
    fn engine(self) -> &'static dyn EnvCompleter {
        match self {
            Dialect::Bash => &env::Bash,
            Dialect::Elvish => &env::Elvish,
            Dialect::Fish => &env::Fish,
            Dialect::PowerShell => &env::Powershell,
            Dialect::Zsh => &env::Zsh,
        }
    }
}

impl EnvCompleter for Dialect {
    fn name(&self) -> &'static str {
        self.engine().name()
    }

    fn is(&self, name: &str) -> bool {
        self.engine().is(name)
    }

    fn write_registration(
        &self,
        variable: &str,
        name: &str,
        binary: &str,
        completer: &str,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        match self {
            Dialect::Bash => out.write_all(BASH.trim_start().replace("COMMAND", &in_quotes(completer)).as_bytes()),
            Dialect::Zsh => out.write_all(ZSH.trim_start().replace("COMMAND", &in_quotes(completer)).as_bytes()),
            _ => self.engine().write_registration(variable, name, binary, completer, out),
        }
    }

    fn write_complete(
        &self,
        command: &mut clap::Command,
        arguments: Vec<OsString>,
        directory: Option<&Path>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let mut words: Vec<String> = arguments.iter().map(|word| word.to_string_lossy().into_owned()).collect();
        let index = std::env::var("_CLAP_COMPLETE_INDEX").ok().and_then(|index| index.parse().ok());
        if let (Dialect::Bash, None, [line, replaced]) = (self, index, words.as_slice()) {
            let line = Typed::read(line);
            let values: Vec<String> = match line.is_redirection {
                true => {
                    plain(PathCompleter::any().complete(line.words.last().expect("a word is at the cursor").as_ref()))
                }
                false => plain(complete_words(command, line.words.clone(), directory)?),
            }
            .map(|(value, _)| value)
            .collect();
            return line.replacements(replaced, &values).iter().try_for_each(|word| writeln!(out, "{word}"));
        }
        let index = index.unwrap_or(words.len().saturating_sub(1));
        words.truncate(index + 1);
        words.resize(index + 1, String::new());
        let expansion = Expansion::of(&words[index]);
        match self {
            Dialect::Zsh => words.iter_mut().for_each(|word| *word = meaning(word, typed::POSIX)),
            Dialect::Fish => {
                // Fish has removed the quotes of the earlier words, but has not expanded them.
                let expanded = |word: &String| Expansion::of(word).map(|expansion| expansion.expand(word));
                words[..index].iter_mut().for_each(|word| *word = expanded(word).unwrap_or_else(|| word.clone()));
                words[index] = meaning(&words[index], typed::FISH);
            }
            Dialect::Bash | Dialect::Elvish | Dialect::PowerShell => {}
        }
        if matches!(self, Dialect::Zsh) {
            return write_for_zsh(complete_words(command, words, directory)?, expansion, out);
        }
        let separator = std::env::var("_CLAP_IFS").unwrap_or_else(|_| "\n".to_owned());
        let mut before = "";
        for (value, help) in plain(complete_words(command, words, directory)?) {
            let word = match self {
                Dialect::Elvish => value,
                // Fish compares the values with the word before its expansion.
                Dialect::Fish => {
                    let as_typed = expansion.as_ref().and_then(|expansion| expansion.contract(&value));
                    with_help(as_typed.unwrap_or(value), '\t', &help)
                }
                Dialect::PowerShell => with_help(typed::for_powershell(&value), '\t', &help),
                // Their own scripts were answered above. Another script might not quote a key.
                Dialect::Bash | Dialect::Zsh => break,
            };
            write!(out, "{before}{word}")?;
            before = &separator;
        }
        if matches!(self, Dialect::Fish | Dialect::PowerShell) && !before.is_empty() {
            writeln!(out)?;
        }
        Ok(())
    }
}

/// Writes each value after a mark: `+` if the user types on without a space, otherwise `.`. A first line `/` says that
/// the values begin after the first slash of the word, so that zsh does not quote the `~` or `$HOME` before it.
fn write_for_zsh(
    candidates: Vec<CompletionCandidate>,
    start: Option<Expansion>,
    out: &mut dyn Write,
) -> io::Result<()> {
    if start.is_some() {
        writeln!(out, "/")?;
    }
    let start = start.map(|start| start.meaning).unwrap_or_default();
    for (value, help) in plain(candidates) {
        if let Some(rest) = value.strip_prefix(&start) {
            let mark = if rest.ends_with(['/', ':', '=']) { '+' } else { '.' };
            writeln!(out, "{mark}{}", for_zsh(rest, &help))?;
        }
    }
    Ok(())
}

fn for_zsh(value: &str, help: &str) -> String {
    with_help(value.replace('\\', r"\\").replace(':', r"\:"), ':', &help.replace('\\', r"\\"))
}

fn with_help(word: String, separator: char, help: &str) -> String {
    if help.is_empty() { word } else { format!("{word}{separator}{help}") }
}

/// The possible completions at the end of `words`. Behind `--` stands a command of the user, with files.
fn complete_words(
    command: &mut clap::Command,
    mut words: Vec<String>,
    directory: Option<&Path>,
) -> io::Result<Vec<CompletionCandidate>> {
    if let [program, typed @ .., last] = &words[..]
        && let Some(own) = with_translated_command(&TypedLine(typed.to_vec()))
    {
        words = [vec![program.clone()], own.0, vec![last.clone()]].concat();
    }
    if let Some(candidates) = offers::for_command_of_user(command, &words) {
        return Ok(candidates);
    }
    let index = words.len() - 1;
    let arguments = words.iter().map(OsString::from).collect();
    let wants_flags = words[index].starts_with('-');
    candidates::store_words(words);
    let mut candidates = clap_complete::engine::complete(command, arguments, index, directory)?;
    // Flags would bury the keys, nodes and commands. Unlike a key that begins with a dash, a flag has an id.
    let is_flag =
        |one: &CompletionCandidate| one.get_id().is_some() && one.get_value().as_encoded_bytes().starts_with(b"-");
    candidates.retain(|one| wants_flags || !is_flag(one));
    Ok(candidates)
}

/// Values, each with a line of help. Values that a terminal cannot show are left out: the user would not see what is
/// typed.
fn plain(candidates: Vec<CompletionCandidate>) -> impl Iterator<Item = (String, String)> {
    candidates.into_iter().filter_map(|candidate| {
        let value = candidate.get_value().to_str().filter(|value| value.chars().all(text::is_plain))?.to_owned();
        let help = candidate.get_help().map(ToString::to_string).unwrap_or_default();
        Some((value, help.lines().next().unwrap_or_default().to_owned()))
    })
}
