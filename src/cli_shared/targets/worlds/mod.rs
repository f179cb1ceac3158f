//! Arguments for a simulated cluster, called a world: its seed and its options. Also the error for a run that violates
//! an invariant.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::plan::NODES_MAX;
use raftctl_simulator::sim::script::{CommandFault, ScriptFault, span};
use raftctl_simulator::sim::{FAULTS, Fault, Report, RunOptions};

use crate::Context;
use crate::base::arguments;

mod guard;

pub use guard::{guarded, run_guarded};

/// Options of a world. Everything else is chosen by its seed.
#[derive(Clone, Debug, clap::Args)]
pub struct WorldOptions {
    /// Simulated time with faults, followed by the recovery
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = arguments::timeout, help_heading = "World")]
    pub time: Duration,

    /// Faults to disable, comma-separated; see `raftctl sim run --help` for the list
    #[arg(long, value_name = "FAULTS", value_delimiter = ',', value_parser = fault, help_heading = "World")]
    pub without: Vec<Fault>,

    /// Number of nodes, 1 to 7 [default: chosen by the seed]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..=NODES_MAX), help_heading = "World")]
    pub nodes: Option<u64>,

    /// No faults before this time
    #[arg(long, value_name = "DURATION", value_parser = arguments::timeout, help_heading = "World")]
    pub quiet_until: Option<Duration>,

    /// Simulate disks that confirm syncs without writing: nodes fail, and the checks must detect it
    #[arg(long, help_heading = "World")]
    pub lying_disks: bool,

    /// Simulate two voters with a witness, which lets one of them continue alone
    #[arg(long, help_heading = "World")]
    pub witness: bool,

    /// Rules that the nodes violate, comma-separated, such as R47,R20; the checks must detect it
    #[arg(long = "break", value_name = "RULES", value_parser = rules, help_heading = "World")]
    pub broken: Option<Rules>,
}

impl WorldOptions {
    pub fn options(&self) -> RunOptions {
        RunOptions {
            span: self.time,
            without: self.without.iter().copied().collect::<BTreeSet<Fault>>(),
            nodes: self.nodes,
            quiet_until: self.quiet_until.unwrap_or_default(),
            lying_disks: self.lying_disks,
            witness: self.witness,
            rules: self.broken.unwrap_or_default(),
        }
    }
}

fn rules(words: &str) -> Result<Rules, String> {
    words.parse::<Rules>().map_err(|error| {
        let ids: Vec<&str> = Rule::all().map(Rule::id).collect();
        format!("{error}; the rules are {}", ids.join(" "))
    })
}

fn fault(word: &str) -> Result<Fault, String> {
    Fault::of_word(word).ok_or_else(|| {
        let words: Vec<&str> = FAULTS.iter().map(|(_, word)| *word).collect();
        format!("unknown fault; the faults are {}", words.join(" "))
    })
}

/// The command that runs this world again.
pub fn replay_command(seed: u64, options: &RunOptions) -> String {
    format!("raftctl sim run {}", world_arguments(seed, options))
}

/// The seed and all options that differ from their defaults, as arguments.
pub fn world_arguments(seed: u64, options: &RunOptions) -> String {
    format!("{seed}{}", flags(options))
}

/// Warns if the user has given options that have no effect, because the command does not simulate a world from a seed.
/// `--break` is not among them, because it also works with scripts.
pub fn warn_of_ignored(context: &Context, options: &RunOptions) {
    let ignored = flags(&RunOptions { rules: Rules::sound(), ..options.clone() });
    if !ignored.is_empty() {
        let why = "such options apply only to a cluster that is simulated from a seed";
        context.printer.warning(format_args!("ignoring{ignored}: {why}"));
    }
}

/// The options that differ from their defaults, each after a space.
fn flags(options: &RunOptions) -> String {
    let mut flags = String::new();
    let default = RunOptions::default();
    if options.span != default.span {
        flags.push_str(&format!(" --time {}", span(options.span)));
    }
    if let Some(nodes) = options.nodes {
        flags.push_str(&format!(" --nodes {nodes}"));
    }
    if !options.quiet_until.is_zero() {
        flags.push_str(&format!(" --quiet-until {}", span(options.quiet_until)));
    }
    if options.lying_disks {
        flags.push_str(" --lying-disks");
    }
    if options.witness {
        flags.push_str(" --witness");
    }
    if !options.rules.are_sound() {
        flags.push_str(&format!(" --break {}", options.rules));
    }
    if !options.without.is_empty() {
        let words: Vec<&str> = options.without.iter().map(|fault| fault.word()).collect();
        flags.push_str(&format!(" --without {}", words.join(",")));
    }
    flags
}

/// The error for a run that broke an invariant.
pub fn failure(report: &Report, options: &RunOptions) -> Failure {
    let violation = report.violation.as_ref().expect("only a failed run is a failure");
    Failure::new(Code::InvariantViolated, format!("seed {} violates {}", report.seed, violation.rule))
        .cause(violation.what.clone())
        .fix(format!("{} --trace", replay_command(report.seed, options)))
}

/// The error for a script that cannot run, or that violates an invariant.
pub fn script_failure(path: &Path, error: &ScriptFault) -> Failure {
    let is_broken = matches!(error, ScriptFault::Command { source: CommandFault::Violated(_), .. });
    let failure =
        Failure::new(Code::ScriptFailed, format!("the script {} failed", path.display())).cause(error.to_string());
    if is_broken {
        return failure.exit(Exit::Corrupt).fix((
            "an invariant was violated; ",
            raftctl("explain"),
            " describes the rule",
        ));
    }
    failure.fix(("to list the commands of scripts: ", raftctl("sim run").with("--help")))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_command_has_only_options_that_differ_from_their_defaults() {
        let mut options = RunOptions::default();
        assert_eq!(replay_command(7, &options), "raftctl sim run 7");
        options.without = BTreeSet::from([Fault::Loss, Fault::PowerAll]);
        options.nodes = Some(3);
        options.span = Duration::from_millis(1_500);
        assert_eq!(replay_command(7, &options), "raftctl sim run 7 --time 1500ms --nodes 3 --without loss,power-all");
    }
}
