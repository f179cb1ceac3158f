//! Writes the commands in advice so that they are safe to paste. This is the only code that does so.
//!
//! The user's own command is repeated with all its options. Any other command gets the cluster that the advice is
//! about, and those of the user's safeguards that it takes. It never gets `--yes` or `--force`, because the user has
//! confirmed only their own command.

use std::ffi::OsStr;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use clap::Command;
use clap::error::ErrorKind;
use raftctl_diagnostic::advice::{Advice, Change, CommandLine, SameCommand, Wording};

use crate::base::facts::{self, Facts, Place};
use crate::base::invocation::{Invocation, shell_word};
use crate::text::words;

/// The two names of the option that makes a command a preview.
pub const DRY_RUN: [&str; 2] = ["--dry-run", "--plan"];

/// Options that decide which certificates a restored cluster accepts, and who has its CA key.
pub const RESTORE_SAFEGUARDS: [&str; 2] = ["--copy", "--external-ca"];

/// The remark after a command that does not work on this machine.
pub const ON_OTHER_MACHINES: &str = " (on the nodes' own machines)";

const DELETING: [&str; 2] = ["--fresh", "--purge"];

/// Commands whose argument `file` is a cluster file. Their `--cluster` overrides the name in that file.
const WITH_CLUSTER_FILE: [&str; 4] = ["cluster up", "cluster diff", "cluster upgrade", "recover"];

/// Options that change what a cluster file says.
const FILE_OVERRIDES: [&str; 4] = ["--set", "--etcd", "--program", "--witness"];

/// What a command needs so that it acts on a certain cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Missing {
    Flags(String),
    /// The command only works on the machines of the nodes.
    Machine,
}

type Naming = dyn Fn(Place, Option<&OsStr>) -> Option<Missing> + Send + Sync;

type AppliedFile = dyn Fn() -> Option<String> + Send;

/// It needs the large definition of all commands, and most commands give no advice.
type LazyInvocation = LazyLock<Invocation, Box<dyn FnOnce() -> Invocation + Send>>;

/// Completes the commands in advice. Contexts that are made from one another share this.
#[derive(Clone)]
pub struct Lines {
    /// Returns the definition of all commands.
    root: fn() -> &'static Command,
    invocation: Arc<LazyInvocation>,
    naming: Arc<Mutex<Option<Arc<Naming>>>>,
    applied_file: Arc<Mutex<Option<Box<AppliedFile>>>>,
}

impl Lines {
    pub fn new(root: fn() -> &'static Command, invocation: impl FnOnce() -> Invocation + Send + 'static) -> Lines {
        Lines {
            root,
            invocation: Arc::new(LazyLock::new(Box::new(invocation))),
            naming: Arc::default(),
            applied_file: Arc::default(),
        }
    }

    /// Lines for the same commands, which know neither the user's command nor its cluster.
    #[must_use]
    pub fn detached(&self) -> Lines {
        Lines::new(self.root, Invocation::default)
    }

    /// Sets the cluster that advice is about from now on. `missing` returns what a command that works in a place needs
    /// to act on this cluster. It also gets the name of the cluster that the user has typed.
    pub fn mean(&self, missing: impl Fn(Place, Option<&OsStr>) -> Option<Missing> + Send + Sync + 'static) {
        *self.naming.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(missing));
    }

    /// `arguments` returns those that apply the known cluster file to the cluster that advice is about.
    pub fn set_applied_file(&self, arguments: impl Fn() -> Option<String> + Send + 'static) {
        *self.applied_file.lock().unwrap_or_else(PoisonError::into_inner) = Some(Box::new(arguments));
    }

    pub fn wording(&self) -> Wording {
        let for_others = self.clone();
        let for_same = self.clone();
        Wording::new(move |line| for_others.other_command(line)).repeating(move |same| for_same.same_command(same))
    }

    /// The definition of all commands.
    pub fn root(&self) -> &'static Command {
        (self.root)()
    }

    pub fn invocation(&self) -> &Invocation {
        &self.invocation
    }

    /// The text of the advice in an error.
    pub fn fix(&self, advice: Advice) -> String {
        self.wording().of(self.complete(advice))
    }

    /// The advice in an error, with its commands written. After a dry run, it names those that cannot be one.
    pub fn complete(&self, advice: Advice) -> Advice {
        let acts = |line: &&CommandLine| self.is_dry_run() && self.writes(line) && !self.has_dry_run(line);
        let mut acting: Vec<String> = advice.lines().filter(acts).map(|line| format!("`{}`", line.command)).collect();
        acting.sort();
        acting.dedup();
        let advice = self.wording().complete(advice);
        if acting.is_empty() { advice } else { (advice, format!("\nnot a dry run: {}", acting.join(", "))).into() }
    }

    /// What this command needs to act on the cluster that advice is about.
    pub fn missing(&self, line: &CommandLine) -> Option<Missing> {
        let place = self.place(line);
        self.naming().filter(|_| place != Place::Elsewhere && !names_cluster(line))?(place, self.invocation.cluster())
    }

    fn same_command(&self, same: &SameCommand) -> String {
        if self.invocation.is_refused() {
            return same.to_string();
        }
        let mut changed = Invocation::clone(&self.invocation);
        same.changes().iter().for_each(|change| changed.apply(change));
        // The user has confirmed nothing for another cluster.
        if changed.cluster() != self.invocation.cluster() {
            changed.apply(&Change::Remove("--yes".to_owned()));
        }
        format!("{}{}{changed}", self.home(|option| changed.has(option)), self.variables(|option| !changed.has(option)))
    }

    fn other_command(&self, line: &CommandLine) -> String {
        if has_option(line, "--help") {
            return line.to_string();
        }
        let line = self.with_safeguards(self.with_cluster_file(line.clone()));
        if line.is_for_admin {
            return self.for_admin(line).to_string();
        }
        // Until the command has selected a cluster, only the user's own options and variables say which one is meant.
        let is_selected = self.naming().is_some() && self.place(&line) != Place::Elsewhere;
        let follows_user = !is_selected && self.takes_selection(&line);
        let line = match self.missing(&line) {
            Some(Missing::Flags(flags)) => with_first(line, &flags),
            Some(Missing::Machine) => return format!("{line}{ON_OTHER_MACHINES}"),
            None if follows_user && self.invocation.has("--endpoint") && self.place(&line) == Place::Nodes => {
                return format!("{}{ON_OTHER_MACHINES}", with_option(line, "--cluster NAME"));
            }
            None if follows_user => self.with_selection(line),
            None => line,
        };
        if !self.writes(&line) {
            return line.to_string();
        }
        // Without the user's identity, the command would run with the admin's.
        let needs_identity = self.place(&line) == Place::Cluster;
        let line = if needs_identity { self.carry(line, "--identity") } else { line };
        let variables = self.variables(|option| match option {
            "--identity" => needs_identity && !has_option(&line, option),
            _ => follows_user && !names_cluster(&line),
        });
        format!("{}{variables}{line}", self.home(|option| has_option(&line, option)))
    }

    /// The admin has another identity, and so cannot use the user's endpoints either.
    fn for_admin(&self, line: CommandLine) -> CommandLine {
        match self.missing(&line) {
            Some(Missing::Flags(flags)) if flags.starts_with("--cluster ") => with_first(line, &flags),
            None if self.variables(|option| option == "--endpoint").is_empty() => line,
            _ => with_option(line, "--cluster NAME"),
        }
    }

    fn with_cluster_file(&self, line: CommandLine) -> CommandLine {
        if !line.takes_cluster_file {
            return line;
        }
        let mut line = line;
        line.takes_cluster_file = false;
        let has_file = WITH_CLUSTER_FILE.contains(&self.invocation.command.as_str());
        let file = self.invocation.value("file").filter(|file| *file != "-");
        let file = if has_file { file.map(shell_word) } else { self.applied_file() };
        let mut line = with_first(line, file.as_deref().unwrap_or("FILE"));
        for option in FILE_OVERRIDES.into_iter().chain(["--binary"]) {
            // The binary of an upgrade is not the one that the cluster runs.
            if has_file && self.takes(&line, option) && self.invocation.command != "cluster upgrade" {
                line = self.carry(line, option);
            }
        }
        line
    }

    fn with_safeguards(&self, mut line: CommandLine) -> CommandLine {
        let is_unlimited = has_option(&line, "--all") || self.invocation.is_refused();
        if is_unlimited && self.invocation.has("--prefix") && self.takes(&line, "--prefix") {
            if line.arguments.split(' ').next() == Some("--all") {
                line.arguments = line.arguments["--all".len()..].trim_start().to_owned();
            }
            line = self.carry(line, "--prefix");
        }
        let restores = has_option(&line, "--restore") || !self.takes(&line, "--restore");
        for option in RESTORE_SAFEGUARDS {
            if restores && self.takes(&line, option) {
                line = self.carry(line, option);
            }
        }
        let is_preview = DRY_RUN.iter().any(|option| has_option(&line, option));
        if self.is_dry_run() && self.has_dry_run(&line) && !is_preview {
            line = with_option(line, DRY_RUN[0]);
        }
        line
    }

    fn takes_selection(&self, line: &CommandLine) -> bool {
        if self.invocation.is_refused() {
            // For `join`, the token selects the cluster.
            return line.command != "join" && !has_option(line, "--cluster");
        }
        let overrides_name = WITH_CLUSTER_FILE.contains(&&*line.command) && !self.invocation.has("--endpoint");
        !names_cluster(line) && (self.place(line) != Place::Elsewhere || overrides_name)
    }

    fn with_selection(&self, line: CommandLine) -> CommandLine {
        let cluster = self.invocation.cluster().map(|name| format!("--cluster {}", shell_word(name)));
        let line = with_option(line, &cluster.unwrap_or_default());
        ["--endpoint", "--endpoints", "--identity"].iter().fold(line, |line, option| self.carry(line, option))
    }

    /// Adds the user's option, unless the line has its own.
    fn carry(&self, line: CommandLine, option: &str) -> CommandLine {
        if has_option(&line, option) { line } else { with_option(line, &self.invocation.text_of(option)) }
    }

    /// Assignments for the start of a line. `is_wanted` gets the option for which a variable stands.
    fn variables(&self, is_wanted: impl Fn(&str) -> bool) -> String {
        let option = |variable: &str| variable.replace("RAFTCTL_", "--").to_lowercase();
        let wanted = self.invocation.variables.iter().filter(|(name, _)| is_wanted(&option(name)));
        wanted.map(|(name, value)| format!("{name}={} ", shell_word(value))).collect()
    }

    /// The assignment of `RAFTCTL_HOME` for a line that can delete a cluster. The usual directory may have one with the
    /// same name. Other lines stay short, because most users export that variable.
    fn home(&self, has_option: impl Fn(&str) -> bool) -> String {
        let home = self.invocation.home.as_ref().filter(|_| DELETING.into_iter().any(has_option));
        home.map_or_else(String::new, |home| format!("RAFTCTL_HOME={} ", shell_word(home.as_os_str())))
    }

    fn is_dry_run(&self) -> bool {
        DRY_RUN.iter().any(|option| self.invocation.has(option))
    }

    fn naming(&self) -> Option<Arc<Naming>> {
        self.naming.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn applied_file(&self) -> Option<String> {
        self.applied_file.lock().unwrap_or_else(PoisonError::into_inner).as_ref()?()
    }

    fn definition(&self, line: &CommandLine) -> Option<&'static Command> {
        facts::command((self.root)(), &line.command)
    }

    fn facts(&self, line: &CommandLine) -> Option<&'static Facts> {
        self.definition(line)?.get()
    }

    fn place(&self, line: &CommandLine) -> Place {
        self.facts(line).map_or(Place::Elsewhere, |facts| facts.place)
    }

    fn writes(&self, line: &CommandLine) -> bool {
        self.facts(line).is_some_and(|facts| !facts.only_reads) && !has_option(line, "--help")
    }

    /// Some options exclude a dry run, such as `--cancel`.
    fn has_dry_run(&self, line: &CommandLine) -> bool {
        if !self.takes(line, DRY_RUN[0]) {
            return false;
        }
        let others = arguments_of(line).into_iter().filter(|word| !DRY_RUN.contains(&word.as_str()));
        let words = format!("raftctl {} {}", line.command, DRY_RUN[0]);
        let parsed = (self.root)().clone().try_get_matches_from(words.split(' ').map(str::to_owned).chain(others));
        !parsed.is_err_and(|error| error.kind() == ErrorKind::ArgumentConflict)
    }

    fn takes(&self, line: &CommandLine, option: &str) -> bool {
        let long = option.trim_start_matches('-');
        let mut arguments = self.definition(line).into_iter().flat_map(Command::get_arguments);
        arguments.any(|argument| argument.get_long_and_visible_aliases().is_some_and(|names| names.contains(&long)))
    }
}

/// The words after the command. A user's text in quotes is one word, so it is not taken for an option.
fn arguments_of(line: &CommandLine) -> Vec<String> {
    let words = words::split(line.arguments.as_bytes()).unwrap_or_default();
    words.iter().map(|word| word.to_string_lossy().into_owned()).collect()
}

fn has_option(line: &CommandLine, option: &str) -> bool {
    arguments_of(line).iter().take_while(|word| *word != "--").any(|word| word.split('=').next() == Some(option))
}

fn with_first(mut line: CommandLine, words: &str) -> CommandLine {
    let rest = std::mem::replace(&mut line.arguments, words.to_owned());
    line.with(rest)
}

/// Adds an option at the end, unless `--` would make it a value there.
fn with_option(line: CommandLine, option: &str) -> CommandLine {
    if arguments_of(&line).iter().any(|word| word == "--") { with_first(line, option) } else { line.with(option) }
}

/// Whether the command names a cluster or node itself, or only shows help.
fn names_cluster(line: &CommandLine) -> bool {
    let has_name = match &*line.command {
        "cluster up" => has_option(line, "--name"),
        "cluster down" | "cluster status" => arguments_of(line).first().is_some_and(|word| !word.starts_with('-')),
        _ => false,
    };
    has_name || ["--cluster", "--endpoint", "--help", "--data-dir"].iter().any(|option| has_option(line, option))
}
