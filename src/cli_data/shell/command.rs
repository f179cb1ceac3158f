//! Parses one line of the shell.
//!
//! The first word decides: the words of `submit` and of the reads have the same meaning and flags as after `raftctl`;
//! words that begin with a backslash are about the shell. This module runs nothing.

use std::cell::RefCell;
use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{FromArgMatches as _, Subcommand as _};
use raftctl_cli_shared::base::{arguments, failure};
use raftctl_cli_shared::connection::requests::leases::intended_leases_command;
use raftctl_cli_shared::connection::requests::write::Operation;
use raftctl_cli_shared::connection::requests::write::one::options_of;
use raftctl_cli_shared::connection::requests::write::parse::takes_stdin;
use raftctl_cli_shared::connection::requests::{get, leases, scan, watch};
use raftctl_cli_shared::terminal::output::printable;
use raftctl_cli_shared::text::{hints, words};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::Consistency;

use super::locks::{LockArgs, UnlockArgs};

/// The request in a line.
#[derive(Debug)]
pub(super) enum ShellCommand {
    /// A blank line or a comment.
    Nothing,
    Write(Box<Operation>),
    /// `txn` alone: its text is in the next lines.
    Block,
    Read(Box<Reading>),
    Leases(Box<leases::Command>),
    Lock(Box<LockArgs>),
    Unlock(UnlockArgs),
    Status,
    Leader,
    /// Prints this text.
    Help(String),
    /// Without a value, this and the next three show the present setting.
    Consistency(Option<Consistency>),
    Timing(Option<bool>),
    /// `Some(None)` goes back to no fixed node.
    Node(Option<Option<String>>),
    History(Option<bool>),
    Quit,
}

#[derive(Debug)]
pub(super) enum Reading {
    Get(get::Args),
    Scan(scan::Args),
    Watch(watch::Args),
}

/// Default options of reads.
pub(super) struct Defaults {
    pub(super) consistency: Consistency,
    pub(super) node: Option<String>,
}

#[derive(clap::Subcommand)]
enum Verb {
    #[command(flatten)]
    Write(Operation),
    /// Print the value of a key
    Get(get::Args),
    /// List keys and values
    Scan(scan::Args),
    /// Print changes as they happen, until Ctrl-C
    Watch(watch::Args),
    /// Create, renew, list and revoke leases
    #[command(subcommand)]
    Leases(leases::Command),
    /// Hold a lock until `unlock`, or until the shell exits
    Lock(LockArgs),
    /// Release a lock
    Unlock(UnlockArgs),
}

/// Words about the shell, with their arguments and their meaning.
pub(super) const META: &[(&str, &str, &str)] = &[
    ("status", "", "Show the leader, the members and problems"),
    ("leader", "", "Show the name of the leader"),
    ("consistency", "[HOW]", "Set the read consistency: linearizable, lease or stale"),
    ("node", "[NODE|off]", "Read from this node from now on; writes still go to the leader"),
    ("timing", "[on|off]", "Print how long each command takes"),
    ("history", "[on|off]", "Show the history; `off` stops recording it"),
    ("help", "[COMMAND]", "Show this list, or the help for one command"),
    ("quit", "", "Exit, like Ctrl-D"),
];

/// Example lines.
const EXAMPLES: &[(&str, &str)] = &[
    ("put", "  put colour green\n  put worker/7 alive --ttl 30s\n  put photo -f photo.jpg"),
    ("delete", "  delete colour"),
    ("append", "  append journal 'one more line,'"),
    ("incr", "  incr visits\n  incr visits -5"),
    ("cas", "  cas colour blue --expect green\n  cas lock me --absent --ttl 10s"),
    ("txn", "  txn -f move.yaml\n  txn\n  then: [{ op: put, key: a, value: one }, { op: incr, key: b }]\n  ."),
    ("lease", "  lease worker/7 30s\n  lease worker/7 off"),
    ("leases", "  leases grant 30s\n  leases list\n  leases revoke 32695410dcc0ca06"),
    ("get", "  get colour\n  get colour --consistency stale --node n3"),
    ("scan", "  scan\n  scan user/ --keys-only --limit 10"),
    ("lock", "  lock backup\n  lock scheduler --value host1 --wait 10s"),
    ("unlock", "  unlock backup"),
    ("watch", "  watch colour\n  watch --prefix user/ --prev\n  watch colour --count 1"),
];

/// Commands of other shells, with or without a backslash, and their names here.
const ALIASES: &[(&str, &str)] =
    &[("exit", "quit"), ("quit", "quit"), ("q", "quit"), ("help", "help"), ("h", "help"), ("?", "help")];

/// Unknown words, and the commands that the error suggests for them. After `raftctl`, these words have other
/// suggestions or none.
const GUESSES: &[(&str, &str)] = &[
    ("ls", "scan"),
    ("list", "scan"),
    ("keys", "scan --keys-only"),
    ("read", "get KEY"),
    ("cat", "get KEY"),
    ("set", "put KEY VALUE"),
    ("write", "put KEY VALUE"),
    ("del", "delete KEY"),
    ("rm", "delete KEY"),
    ("invoke", "call REQUEST"),
    ("begin", "txn"),
    ("multi", "txn"),
];

thread_local! {
    /// The parser of `definition`, and its default consistency. Creating it takes longer than to run a line.
    static PARSER: RefCell<(clap::Command, Option<Consistency>)> = RefCell::new((definition(), None));
}

/// Parses the line.
///
/// # Errors
/// The line is not a command; the error suggests one.
pub(super) fn parse(line: &[u8], defaults: &Defaults) -> Result<ShellCommand, Failure> {
    let line = line.trim_ascii();
    let (is_meta, rest) = match line.strip_prefix(b"\\") {
        Some(rest) => (true, rest),
        None => (false, line),
    };
    let words = words::split(rest).map_err(|error| {
        Failure::new(Code::Usage, "invalid command").because(&error).fix("quotes work as in a shell")
    })?;
    let texts: Vec<String> = words.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    let Some((first, arguments)) = texts.split_first() else {
        return if is_meta { Err(unknown("\\")) } else { Ok(ShellCommand::Nothing) };
    };
    if let Some((_, name)) = ALIASES.iter().find(|(alias, _)| alias == first) {
        return meta(name, arguments);
    }
    if is_meta {
        return meta(first, arguments);
    }
    if PARSER.with_borrow(|(parser, _)| parser.get_subcommands().all(|verb| verb.get_name() != first)) {
        return Err(unknown(first));
    }
    if texts == ["txn"] {
        return Ok(ShellCommand::Block);
    }
    verb(first, words, defaults)
}

/// Whether the first word says that a transaction follows.
pub(super) fn is_transaction(line: &[u8]) -> bool {
    line.trim_ascii_start()
        .strip_prefix(b"txn")
        .is_some_and(|rest| !rest.first().is_some_and(u8::is_ascii_alphanumeric))
}

/// The first words of lines that work with keys.
pub(super) fn verbs() -> Vec<String> {
    definition().get_subcommands().map(|one| one.get_name().to_owned()).collect()
}

/// The parser for everything that works with keys.
pub(super) fn definition() -> clap::Command {
    let mut root = Verb::augment_subcommands(clap::Command::new("shell"))
        .no_binary_name(true)
        .disable_help_subcommand(true)
        .subcommand_required(true);
    for (name, examples) in EXAMPLES {
        root = root.mut_subcommand(name, |one| one.bin_name(*name).after_help(format!("Examples:\n{examples}")));
    }
    root
}

/// The parser in which reads have this consistency by default.
fn parser_for(consistency: Consistency) -> clap::Command {
    ["get", "scan", "watch"].into_iter().fold(definition(), |parser, name| {
        parser.mut_subcommand(name, |one| {
            one.mut_arg("consistency", |arg| arg.default_value(arguments::consistency_word(consistency)))
        })
    })
}

fn verb(first: &str, words: Vec<OsString>, defaults: &Defaults) -> Result<ShellCommand, Failure> {
    let arguments: Vec<String> = words.iter().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    let matches = PARSER.with_borrow_mut(|(parser, consistency)| {
        if consistency.replace(defaults.consistency) != Some(defaults.consistency) {
            *parser = parser_for(defaults.consistency);
        }
        parser.try_get_matches_from_mut(words)
    });
    let parsed = matches.and_then(|matches| Verb::from_arg_matches(&matches));
    let verb = match parsed {
        Ok(verb) => verb,
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                return help(Some(first)).map(ShellCommand::Help);
            }
            _ => {
                let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
                let meant = if first == "lease" { intended_leases_command(&arguments) } else { None };
                return Err(failure::of_parser(&error).fix(meant.unwrap_or_else(|| format!("\\help {first}"))));
            }
        },
    };
    Ok(match verb {
        Verb::Write(operation) if takes_stdin(&operation) => {
            return Err(Failure::new(Code::Usage, "invalid command")
                .cause("`-f -` would read the commands of the shell")
                .fix("use a file, or for a transaction `txn` without arguments"));
        }
        Verb::Write(operation) if options_of(&operation).node.is_some() => {
            return Err(Failure::new(Code::Usage, "invalid command")
                .cause("writes of the shell go to the leader")
                .fix(("outside the shell, use ", raftctl("submit"), " with --node")));
        }
        Verb::Write(operation) => ShellCommand::Write(Box::new(operation)),
        Verb::Get(arguments) => reading(Reading::Get(arguments), defaults),
        Verb::Scan(arguments) => reading(Reading::Scan(arguments), defaults),
        Verb::Watch(arguments) => reading(Reading::Watch(arguments), defaults),
        Verb::Leases(command) => ShellCommand::Leases(Box::new(command)),
        Verb::Lock(arguments) => ShellCommand::Lock(Box::new(arguments)),
        Verb::Unlock(arguments) => ShellCommand::Unlock(arguments),
    })
}

fn reading(mut reading: Reading, defaults: &Defaults) -> ShellCommand {
    let (Reading::Get(get::Args { reading: options, .. })
    | Reading::Scan(scan::Args { reading: options, .. })
    | Reading::Watch(watch::Args { reading: options, .. })) = &mut reading;
    options.node = options.node.take().or_else(|| defaults.node.clone());
    ShellCommand::Read(Box::new(reading))
}

fn meta(word: &str, arguments: &[String]) -> Result<ShellCommand, Failure> {
    let Some((name, usage, _)) = META.iter().find(|(name, ..)| *name == word) else {
        return Err(unknown(&format!("\\{word}")));
    };
    let wrong = |why: String| {
        Failure::new(Code::Usage, format!("invalid arguments for \\{name}"))
            .cause(why)
            .fix(format!("\\{name} {usage}").trim())
    };
    let argument = match arguments {
        [] => None,
        [one] if !usage.is_empty() => Some(one.as_str()),
        _ => return Err(wrong("too many arguments".to_owned())),
    };
    let on_off = |text: Option<&str>| match text {
        None => Ok(None),
        Some("on") => Ok(Some(true)),
        Some("off") => Ok(Some(false)),
        Some(text) => Err(wrong(format!("`{}` is not on or off", printable(text.as_bytes(), true)))),
    };
    Ok(match *name {
        "status" => ShellCommand::Status,
        "leader" => ShellCommand::Leader,
        "consistency" => ShellCommand::Consistency(argument.map(arguments::consistency).transpose().map_err(wrong)?),
        "timing" => ShellCommand::Timing(on_off(argument)?),
        "history" => ShellCommand::History(on_off(argument)?),
        "node" => ShellCommand::Node(match argument {
            None => None,
            Some("off") => Some(None),
            Some(node) => Some(Some(arguments::node_name(node).map_err(wrong)?)),
        }),
        "help" => ShellCommand::Help(help(argument)?),
        "quit" => ShellCommand::Quit,
        name => unreachable!("{name} is in the list and has no meaning"),
    })
}

fn help(about: Option<&str>) -> Result<String, Failure> {
    let Some(word) = about else { return Ok(overview()) };
    let name = word.trim_start_matches('\\');
    if let Some((name, usage, what)) = META.iter().find(|(one, ..)| *one == name) {
        return Ok(format!("{what}\n\nUsage: \\{name} {usage}"));
    }
    match definition().find_subcommand_mut(name) {
        Some(verb) => Ok(verb.render_help().ansi().to_string()),
        None => Err(unknown(word)),
    }
}

fn overview() -> String {
    const NAME_WIDTH: usize = 20;
    let mut text = String::from("Keys and values:\n");
    for one in definition().get_subcommands() {
        let about = one.get_about().map(ToString::to_string).unwrap_or_default();
        text.push_str(&format!("  {:<NAME_WIDTH$} {about}\n", one.get_name()));
    }
    text.push_str("\nThe shell:\n");
    for (name, usage, what) in META {
        text.push_str(&format!("  {:<NAME_WIDTH$} {what}\n", format!("\\{name} {usage}")));
    }
    text.push_str(
        "\nQuotes work as for `submit -f`, also over several lines; # starts a comment. `txn`\n\
         without arguments reads a transaction from the following lines, ended by a line with\n\
         a single `.`. Lines that start with a space are not saved in the history. Ctrl-C\n\
         clears the line, or stops a watch or a wait; Ctrl-D exits.\n",
    );
    text
}

fn unknown(word: &str) -> Failure {
    let failure = Failure::new(
        Code::UnknownCommand,
        format!("unknown command `{}`", printable(word.as_bytes(), true).replace("\\\\", "\\")),
    );
    let bare = word.trim_start_matches('\\');
    if bare == "raftctl" {
        return failure.cause("in the shell, a line begins with the word after `raftctl`").fix("omit it");
    }
    let verbs = verbs();
    if word.starts_with('\\') && verbs.iter().any(|verb| verb == bare) {
        return failure.fix(bare);
    }
    if META.iter().any(|(name, ..)| *name == bare) {
        return failure.cause("commands for the shell itself start with a backslash").fix(format!("\\{bare}"));
    }
    if let Some((_, right)) = GUESSES.iter().find(|(guess, _)| *guess == bare) {
        return failure.fix(*right);
    }
    let near_verb = || hints::did_you_mean(bare, verbs.iter().map(String::as_str)).map(str::to_owned);
    let near_meta = || hints::did_you_mean(bare, META.iter().map(|(name, ..)| *name)).map(|name| format!("\\{name}"));
    let near = if word.starts_with('\\') { near_meta().or_else(near_verb) } else { near_verb().or_else(near_meta) };
    failure.fix(near.unwrap_or_else(|| "\\help lists the commands".to_owned()))
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::Lease;

    use super::*;

    fn defaults() -> Defaults {
        Defaults { consistency: Consistency::Linearizable, node: None }
    }

    fn command(line: &str) -> ShellCommand {
        parse(line.as_bytes(), &defaults()).unwrap()
    }

    fn wrong(line: &str) -> (Code, String) {
        let failure = parse(line.as_bytes(), &defaults()).unwrap_err();
        (failure.code, failure.fix_text())
    }

    #[test]
    fn lines_mean_what_they_mean_after_raftctl() {
        let ShellCommand::Write(put) = command("  put colour 'dark green' --ttl 30s  # a comment") else {
            panic!("a write")
        };
        let Operation::Put(put) = *put else { panic!("a put") };
        assert_eq!((put.key.to_str(), put.value.value.unwrap().to_str()), (Some("colour"), Some("dark green")));
        assert_eq!(put.ttl, Some(std::time::Duration::from_secs(30)));
        let ShellCommand::Write(lease) = command("lease k off --revision 4") else { panic!("a write") };
        assert!(matches!(*lease, Operation::Lease(lease) if lease.ttl == Lease::Off && lease.revision == Some(4)));
        let ShellCommand::Write(incr) = command("incr n -5") else { panic!("a write") };
        assert!(matches!(*incr, Operation::Incr(incr) if incr.by == -5));
        assert!(matches!(command("lease grant 30s"), ShellCommand::Write(_)), "a key may be called so");
        assert!(matches!(command("leases grant 30s"), ShellCommand::Leases(_)));
        assert!(matches!(command("leases list"), ShellCommand::Leases(_)));
        assert!(matches!(command("lock a --wait 0s"), ShellCommand::Lock(_)));
        assert!(matches!(command("txn"), ShellCommand::Block));
        assert!(matches!(command("txn -f move.yaml"), ShellCommand::Write(_)));
        for line in ["", "   ", "# nothing"] {
            assert!(matches!(command(line), ShellCommand::Nothing), "{line:?}");
        }
    }

    #[test]
    fn reads_follow_the_settings_unless_they_say_otherwise() {
        // The parser of this line is kept, and has another default.
        command("get k");
        let defaults = Defaults { consistency: Consistency::Stale, node: Some("n2".to_owned()) };
        let reading = |line: &str| match parse(line.as_bytes(), &defaults).unwrap() {
            ShellCommand::Read(reading) => {
                let options = match *reading {
                    Reading::Get(arguments) => arguments.reading,
                    Reading::Scan(arguments) => arguments.reading,
                    Reading::Watch(arguments) => arguments.reading,
                };
                (options.consistency, options.node)
            }
            other => panic!("{other:?}"),
        };
        for line in ["get k", "scan", "watch k"] {
            assert_eq!(reading(line), (Consistency::Stale, Some("n2".to_owned())), "{line}");
        }
        let explicit = reading("get k --consistency linearizable --node n1");
        assert_eq!(explicit, (Consistency::Linearizable, Some("n1".to_owned())));
    }

    /// Reported for CockroachDB: https://github.com/cockroachdb/cockroach/issues/31878
    #[test]
    fn commands_for_the_shell_itself_are_parsed_and_checked() {
        assert!(matches!(command("\\timing on"), ShellCommand::Timing(Some(true))));
        assert!(matches!(command("\\timing"), ShellCommand::Timing(None)));
        assert!(matches!(command("\\consistency stale"), ShellCommand::Consistency(Some(Consistency::Stale))));
        assert!(matches!(command("\\node off"), ShellCommand::Node(Some(None))));
        assert!(matches!(command("\\node n2"), ShellCommand::Node(Some(Some(node))) if node == "n2"));
        for line in ["\\quit", "quit", "exit", "\\q"] {
            assert!(matches!(command(line), ShellCommand::Quit), "{line}");
        }
        for line in ["help", "?", "\\?", "help put"] {
            assert!(matches!(command(line), ShellCommand::Help(_)), "{line}");
        }
        assert_eq!(wrong("\\timing maybe"), (Code::Usage, "\\timing [on|off]".to_owned()));
        assert_eq!(wrong("\\status now"), (Code::Usage, "\\status".to_owned()));
        assert_eq!(wrong("\\node N2").0, Code::Usage);
        assert_eq!(wrong("\\consistency strong").0, Code::Usage);
    }

    #[test]
    fn errors_name_the_command_that_the_user_probably_meant() {
        for (line, code, fix) in [
            ("ptu k v", Code::UnknownCommand, "put"),
            ("\\stauts", Code::UnknownCommand, "\\status"),
            ("status", Code::UnknownCommand, "\\status"),
            ("exit now", Code::Usage, "\\quit"),
            ("\\put k v", Code::UnknownCommand, "put"),
            ("set k v", Code::UnknownCommand, "put KEY VALUE"),
            ("raftctl get k", Code::UnknownCommand, "omit it"),
            ("frobnicate", Code::UnknownCommand, "\\help lists the commands"),
            ("\\", Code::UnknownCommand, "\\help lists the commands"),
            ("put k", Code::Usage, "\\help put"),
            ("lease list", Code::Usage, "leases list"),
            ("leases grant", Code::Usage, "\\help leases"),
            ("get k --consistancy stale", Code::Usage, "\\help get"),
            ("put k 'open", Code::Usage, "quotes work as in a shell"),
            ("put k -f -", Code::Usage, "use a file, or for a transaction `txn` without arguments"),
        ] {
            assert_eq!(wrong(line), (code, fix.to_owned()), "{line}");
        }
        let failure = parse(b"\x1b[2Jx", &defaults()).unwrap_err();
        assert!(!failure.what.contains('\x1b'), "{}", failure.what);
    }

    #[test]
    fn every_word_has_help_with_what_it_takes() {
        let ShellCommand::Help(all) = command("\\help") else { panic!("help") };
        for verb in verbs() {
            assert!(all.contains(&format!("  {verb} ")), "{verb} is listed");
            let ShellCommand::Help(text) = command(&format!("\\help {verb}")) else { panic!("help") };
            let text = anstream::adapter::strip_str(&text).to_string();
            assert!(text.contains(&format!("Usage: {verb}")) && text.contains("Examples:\n  "), "{text}");
            assert!(matches!(command(&format!("{verb} --help")), ShellCommand::Help(_)));
        }
        for (name, ..) in META {
            assert!(
                all.contains(&format!("  \\{name} "))
                    && matches!(command(&format!("\\help {name}")), ShellCommand::Help(_))
            );
        }
        for (guess, _) in GUESSES {
            assert!(
                !verbs().iter().any(|verb| verb == guess) && META.iter().all(|(name, ..)| name != guess),
                "{guess}"
            );
        }
        for (alias, name) in ALIASES {
            assert!(!verbs().iter().any(|verb| verb == alias) && META.iter().any(|(one, ..)| one == name), "{alias}");
        }
    }
}
