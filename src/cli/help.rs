//! The definition of the whole command line, with the groups in which help shows the commands.
//!
//! Completions, manual pages and the tests over all commands start from [`command`].

use clap::builder::StyledStr;
use clap::{Arg, Command, CommandFactory as _};
use raftctl_cli_shared::base::facts::{self, Heading};
use raftctl_cli_shared::terminal::output::{terminal_width, wrapped};
use raftctl_cli_shared::text::examples;

use crate::Cli;

/// The commands on the first screen, each with a description that fits a narrow terminal.
const EVERYDAY: [(&str, &str); 12] = [
    ("cluster up", "Create or start a cluster, here or over SSH"),
    ("cluster down", "Stop a cluster, and keep its data"),
    ("status", "Show the nodes, the leader and any problems"),
    ("put", "Write a key"),
    ("get", "Read a key"),
    ("delete", "Delete a key, or all keys with a prefix"),
    ("scan", "List keys and values"),
    ("watch", "Print changes as they happen"),
    ("snapshot save", "Save a backup (to restore it: cluster up --restore FILE)"),
    ("restore", "Undo changes to keys in a running cluster"),
    ("cluster logs", "Show the log messages of the nodes"),
    ("explain", "Explain an error code, or a word such as quorum"),
];

const FIRST_SCREEN_END: &str = "\
Try it: raftctl cluster up -d && raftctl put colour green && raftctl get colour

`raftctl --help` lists node, join, submit, log, inspect and all other commands.
`raftctl COMMAND --help` explains one command, with examples.";

/// The heading of the hidden commands such as `put`, which stand for a command below `submit`.
const SHORT_FORMS: &str = "Write one key or transaction (short for `submit put` and so on)";

/// Width of help that goes to no terminal.
const DEFAULT_WIDTH: usize = 100;

/// Stands for the blanks in examples, because clap breaks long lines at any real blank.
const NO_BREAK_SPACE: &str = "\u{a0}";

/// The whole command line.
pub fn command() -> Command {
    let root = Cli::command();
    let text = grouped(&root);
    let cluster_text = grouped(root.find_subcommand("cluster").expect("`cluster` is a command"));
    root.help_template(template(&text))
        .mut_subcommand("cluster", |cluster| cluster.help_template(template(&cluster_text)))
}

/// The command line as help shows it: commands mention the global options in one line, and `raftctl --help` explains
/// them. Completions and man pages come from [`command`], which shows them everywhere.
pub fn shown() -> Command {
    let of_variable = || std::env::var("COLUMNS").ok()?.parse().ok().filter(|width| *width > 0);
    // With `| less`, only stderr is the terminal.
    let of_stderr = || Some(usize::from(rustix::termios::tcgetwinsize(std::io::stderr()).ok()?.ws_col));
    let of_terminal = terminal_width().or_else(of_stderr).filter(|width| *width > 0);
    shown_within(of_terminal.or_else(of_variable).unwrap_or(DEFAULT_WIDTH))
}

/// [`shown`] for a terminal of this width.
pub fn shown_within(width: usize) -> Command {
    let root = command().term_width(width);
    let global: Vec<Arg> = root.get_arguments().filter(|one| one.is_global_set()).cloned().collect();
    let flag = |one: &Arg| match (one.get_short(), one.get_long()) {
        (Some(short), _) => format!("-{short}"),
        (None, long) => format!("--{}", long.unwrap_or_default()),
    };
    let flags: Vec<String> = global.iter().map(flag).collect();
    let line = format!("Global options: {} (see raftctl --help)", flags.join(" "));
    let hidden: Vec<Arg> = global.into_iter().map(|one| one.hide(true)).collect();
    let after = after_help(&root, width);
    root.after_help(after).mut_subcommands(|subcommand| with_global_line(subcommand, &hidden, &line, width))
}

/// The text to print for help that [`shown`] has rendered.
pub fn text(rendered: &StyledStr) -> String {
    rendered.ansi().to_string().replace(NO_BREAK_SPACE, " ")
}

/// [`shown`] for `raftctl` and `raftctl -h`, which list only the everyday commands.
pub fn with_first_screen() -> Command {
    let lines = EVERYDAY.map(|(words, about)| format!("  {words:<15}{about}\n")).concat();
    shown().help_template(format!(
        "{{about-with-newline}}A cluster is a replicated key-value store that can serve the etcd API.\n\n\
         {{usage-heading}} {{usage}}\n\nEveryday commands:\n{lines}\n{FIRST_SCREEN_END}"
    ))
}

/// Clap adds to a command only those global options that it does not have yet, so the hidden ones stay hidden.
fn with_global_line(command: Command, hidden: &[Arg], line: &str, width: usize) -> Command {
    let text = after_help(&command, width);
    let after = if text.is_empty() { line.to_owned() } else { format!("{text}\n\n{line}") };
    command
        .args(hidden)
        .after_help(after)
        .mut_subcommands(|subcommand| with_global_line(subcommand, hidden, line, width))
}

fn after_help(command: &Command, width: usize) -> String {
    let text = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    examples::laid_out(&with_joined_lines(&text), width, NO_BREAK_SPACE)
}

/// Joins the lines of each paragraph, so that they are wrapped only once, at the width of the terminal.
fn with_joined_lines(text: &str) -> String {
    let is_prose = |line: &str| !line.is_empty() && !line.starts_with(' ');
    let mut joined = String::with_capacity(text.len());
    let mut is_in_paragraph = false;
    for line in text.lines() {
        if !joined.is_empty() {
            joined.push(if is_in_paragraph && is_prose(line) { ' ' } else { '\n' });
        }
        joined.push_str(line);
        is_in_paragraph = is_prose(line);
    }
    joined
}

/// Names of the visible and hidden subcommands of this command.
pub fn command_names(parents: &[&str]) -> Vec<String> {
    let root = Cli::command();
    let subcommands = facts::command(&root, &parents.join(" ")).into_iter().flat_map(Command::get_subcommands);
    subcommands.map(|subcommand| subcommand.get_name().to_owned()).collect()
}

fn template(groups: &str) -> String {
    format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{groups}Options:\n{{options}}{{after-help}}")
}

/// The commands below `parent` under their headings, in the order of the definition.
fn grouped(parent: &Command) -> String {
    const NAME_WIDTH: usize = 12;
    /// Width of the margins around the names: two blanks before, one after.
    const INDENT: usize = NAME_WIDTH + 3;
    let room = terminal_width().map_or(usize::MAX, |width| width.saturating_sub(INDENT).max(INDENT));
    let mut groups: Vec<(&str, String)> = Vec::new();
    let listed = parent.get_subcommands().filter(|subcommand| !subcommand.is_hide_set()).flat_map(|subcommand| {
        let Heading(heading) = subcommand.get().expect("every command stands under a heading");
        let has_short_form =
            |below: &&Command| subcommand.get_name() == "submit" && parent.find_subcommand(below.get_name()).is_some();
        let short_forms = subcommand.get_subcommands().filter(has_short_form).map(|below| (SHORT_FORMS, below));
        [(*heading, subcommand)].into_iter().chain(short_forms).collect::<Vec<_>>()
    });
    for (heading, subcommand) in listed {
        let about = subcommand.get_about().expect("every command says what it does").to_string();
        let about = wrapped(&about, room).join(&format!("\n{:INDENT$}", ""));
        let line = format!("  {:<NAME_WIDTH$} {about}\n", subcommand.get_name());
        match groups.iter_mut().find(|(known, _)| *known == heading) {
            Some((_, lines)) => lines.push_str(&line),
            None => groups.push((heading, line)),
        }
    }
    groups.iter().map(|(heading, lines)| format!("{heading}:\n{lines}\n")).collect()
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::facts::Facts;

    use super::*;

    #[test]
    fn the_definition_is_sound() {
        command().debug_assert();
    }

    /// The arguments that this one requires. clap has no getter for them.
    fn required_by<'c>(command: &'c clap::Command, argument: &clap::Arg) -> Vec<&'c clap::Arg> {
        let definition = format!("{argument:?}");
        command
            .get_arguments()
            .filter(|other| definition.contains(&format!("(IsPresent, \"{}\")", other.get_id())))
            .collect()
    }

    /// clap does not ask for a required argument that conflicts with a given one. The command would then ignore the
    /// option that has required it, as `node --secret` would ignore `--external-ca`.
    #[test]
    fn an_option_shares_the_conflicts_of_what_it_requires() {
        let mut top = command();
        top.build();
        let (mut commands, mut requirements, mut ignored) = (vec![&top], 0, Vec::new());
        while let Some(command) = commands.pop() {
            commands.extend(command.get_subcommands());
            let names = |one, other| command.get_arg_conflicts_with(one).contains(&other);
            let conflict = |one, other| names(one, other) || names(other, one);
            for option in command.get_arguments() {
                let required = required_by(command, option);
                requirements += required.len();
                let waives = |other: &_| required.iter().any(|one| conflict(one, *other)) && !conflict(option, *other);
                for other in command.get_arguments().filter(waives) {
                    ignored.push(format!("{}: {} beside {}", command.get_name(), option.get_id(), other.get_id()));
                }
            }
        }
        assert!(requirements > 50, "clap shows its requirements in another form");
        assert!(ignored.is_empty(), "add these conflicts: {ignored:#?}");
    }

    #[test]
    fn global_options_are_one_line_in_the_help_of_commands_and_work_there() {
        shown().debug_assert();
        let help = |words: &[&str]| shown().try_get_matches_from(words).unwrap_err().to_string();
        assert!(help(&["raftctl", "--help"]).contains("--timeout <DURATION>"));
        for words in [&["raftctl", "get", "-h"][..], &["raftctl", "cluster", "up", "--help"]] {
            let text = help(words);
            assert!(text.contains("Global options: --cluster --endpoint"), "{text}");
            assert!(!text.contains("--timeout <DURATION>"), "{text}");
        }
        let typed = ["raftctl", "cluster", "up", "--timeout", "5s", "-q"];
        let matches = shown().try_get_matches_from(typed).unwrap();
        assert!(matches.get_flag("quiet") && matches.contains_id("timeout"));
    }

    #[test]
    fn line_breaks_are_removed_from_paragraphs_but_not_from_examples() {
        let text = "Examples:\n  raftctl get a\n  raftctl get b\n\nOne sentence\nover two lines.\n\nAnother.";
        let joined = "Examples:\n  raftctl get a\n  raftctl get b\n\nOne sentence over two lines.\n\nAnother.";
        assert_eq!(with_joined_lines(text), joined);
        assert_eq!(with_joined_lines("Add a time zone:\n'10:00+01:00'."), "Add a time zone: '10:00+01:00'.");
        let root = shown().get_after_help().expect("it has examples").to_string();
        assert!(root.contains("\n\nExit codes: ") && root.contains("does not hold, 6 outcome unknown"), "{root}");
    }

    #[test]
    fn every_command_has_its_facts_and_stands_under_a_heading() {
        let root = Cli::command();
        let all = facts::commands(&root);
        assert!(all.len() > 100, "the definition is looked through");
        for (words, command) in all {
            assert!(command.get::<Facts>().is_some() || command.has_subcommands(), "`{words}` lacks its facts");
            let is_grouped = !words.contains(' ') || words.starts_with("cluster ");
            assert_eq!(command.get::<Heading>().is_some(), is_grouped, "the heading of `{words}`");
        }
    }

    #[test]
    fn synonyms_are_no_commands_of_their_own() {
        let root = Cli::command();
        for (words, command) in facts::commands(&root) {
            let parents = words.rsplit_once(' ').map_or("", |(parents, _)| parents);
            let names = command_names(&parents.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>());
            assert!(command.get_all_aliases().all(|alias| !names.iter().any(|name| name == alias)), "{words}");
        }
    }

    #[test]
    fn every_command_that_lessons_may_run_exists_with_its_options() {
        let root = command();
        for (name, options) in raftctl_cli_learn::learn::commands::ALLOWED {
            let command = name.split(' ').fold(&root, |at, word| at.find_subcommand(word).expect(name));
            let has = |option: &str| command.get_arguments().any(|one| one.get_long() == option.strip_prefix("--"));
            assert!(options.iter().all(|option| has(option)), "{name} {options:?}");
        }
    }
}
