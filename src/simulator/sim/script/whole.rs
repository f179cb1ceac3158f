//! A simulated cluster that runs from a seed, as a script: `world seed=9 time=2s nodes=3 without=rot,lag`, and the end
//! of its story.
//!
//! A failure of the simulator is kept in this form. The script can run alone or among others, and succeeds once the
//! world has no violation. Its output shows the end of the story at the time of saving. The simulator may have changed
//! since, and then the same seed gives another story.

use core::fmt;
use core::time::Duration;

use raftctl_kv::codec::settings::parse_duration;
use raftctl_raft::Rules;

use super::command::{Arguments, number};
use super::parse::{Block, Piece, Script};
use super::{CommandFault, Violation};
use crate::sim::plan::{Fault, NODES_MAX, RunOptions};
use crate::sim::run::{Report, run_seed};

/// Maximum number of lines from the end of a story that are shown by default.
const STORY_LINES_MAX: usize = 40;

/// The command that runs a whole world.
const COMMAND: &str = "world";

/// A world that can be run again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeededWorld {
    pub seed: u64,
    pub options: RunOptions,
}

impl SeededWorld {
    /// The world of this script, if the first command names one.
    ///
    /// # Errors
    /// The command is invalid.
    pub fn of_script(text: &str) -> Option<Result<SeededWorld, CommandFault>> {
        let pieces = Script::parse(text).pieces;
        let first = pieces.iter().find_map(|piece| match piece {
            Piece::Block(block) => block.commands.first(),
            Piece::Prose(_) => None,
        })?;
        SeededWorld::parse(&first.1)
    }

    /// The world of a command, if it is `world`.
    pub(super) fn parse(command: &str) -> Option<Result<SeededWorld, CommandFault>> {
        let (word, arguments) = Arguments::split(command);
        (word == COMMAND).then(|| read(arguments))
    }

    /// A script with the end of this world's story and its result.
    pub fn script(&self, report: &Report) -> String {
        let title = match &report.violation {
            Some(violation) => format!("# Breaks {}.", violation.rule),
            None => "# Holds.".to_owned(),
        };
        let what = report.violation.as_ref().map(|violation| format!("# {}", violation.what));
        let command = (0, self.to_string());
        let output = shortened(&report.lines).into_iter().cloned().collect();
        let pieces = vec![
            Piece::Prose([title].into_iter().chain(what).collect()),
            Piece::Block(Block { commands: vec![command], output }),
        ];
        Script { pieces }.render()
    }

    /// Runs the world. It breaks the rules that are broken in `rules`, and those that its own script breaks. Returns
    /// the end of the story, and whether all invariants held.
    pub(super) fn run(mut self, rules: Rules) -> (Vec<String>, Result<(), CommandFault>) {
        self.options.rules = rules.broken().fold(self.options.rules, Rules::and_without);
        let report = run_seed(self.seed, &self.options, true);
        let lines = shortened(&report.lines).into_iter().cloned().collect();
        (lines, report.violation.map_or(Ok(()), |violation: Violation| Err(violation.into())))
    }
}

impl fmt::Display for SeededWorld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SeededWorld { seed, options } = self;
        write!(f, "{COMMAND} seed={seed} time={}", span(options.span))?;
        if let Some(nodes) = options.nodes {
            write!(f, " nodes={nodes}")?;
        }
        if !options.quiet_until.is_zero() {
            write!(f, " quiet_until={}", span(options.quiet_until))?;
        }
        if !options.without.is_empty() {
            let names: Vec<&str> = options.without.iter().map(|fault| fault.word()).collect();
            write!(f, " without={}", names.join(","))?;
        }
        if !options.rules.are_sound() {
            write!(f, " break={}", options.rules)?;
        }
        if options.lying_disks {
            f.write_str(" lying_disks")?;
        }
        if options.witness {
            f.write_str(" witness")?;
        }
        Ok(())
    }
}

fn read(mut arguments: Arguments) -> Result<SeededWorld, CommandFault> {
    let mut options = RunOptions::default();
    let seed = arguments.take_value("seed").ok_or(CommandFault::Missing { wanted: "seed=NUMBER" })?;
    for (key, field) in [("time", &mut options.span), ("quiet_until", &mut options.quiet_until)] {
        if let Some(value) = arguments.take_value(key) {
            let not_a = |_| CommandFault::NotA { wanted: "a time like 1.5s", word: value.clone() };
            *field = parse_duration(&value).map_err(not_a)?;
        }
    }
    if let Some(nodes) = arguments.take_value("nodes") {
        let within = number(&nodes)?.checked_sub(1).filter(|below| *below < NODES_MAX);
        let wanted = "a number of nodes from 1 to 7";
        options.nodes = Some(within.ok_or(CommandFault::NotA { wanted, word: nodes })? + 1);
    }
    for word in arguments.take_value("without").unwrap_or_default().split(',').filter(|word| !word.is_empty()) {
        let fault = Fault::of_word(word);
        options.without.insert(fault.ok_or_else(|| CommandFault::NotA { wanted: "a fault", word: word.to_owned() })?);
    }
    if let Some(rules) = arguments.take_value("break") {
        options.rules = rules.parse()?;
    }
    options.lying_disks = arguments.take_flag("lying_disks");
    options.witness = arguments.take_flag("witness");
    arguments.finish()?;
    Ok(SeededWorld { seed: number(&seed)?, options })
}

/// The last lines of a story, without routine messages.
pub fn shortened(lines: &[String]) -> Vec<&String> {
    let is_shown = |line: &&String| !line.contains("Heartbeat") && !line.contains("ReadIndex");
    let mut kept: Vec<&String> = lines.iter().rev().filter(is_shown).take(STORY_LINES_MAX).collect();
    kept.reverse();
    kept
}

/// A duration in the form that commands take, exact to the nanosecond.
pub fn span(span: Duration) -> String {
    let nanos = span.as_nanos();
    match () {
        () if nanos.is_multiple_of(1_000_000_000) => format!("{}s", nanos / 1_000_000_000),
        () if nanos.is_multiple_of(1_000_000) => format!("{}ms", nanos / 1_000_000),
        () => format!("{}.{:09}s", nanos / 1_000_000_000, nanos % 1_000_000_000),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use raftctl_raft::Rule;

    use super::*;
    use crate::sim::script::{ScriptFault, run};

    fn short_world() -> SeededWorld {
        let options = RunOptions {
            span: Duration::from_secs(2),
            without: BTreeSet::from([Fault::Rot, Fault::Lag]),
            nodes: Some(3),
            quiet_until: Duration::from_nanos(1_500_000_001),
            ..RunOptions::default()
        };
        SeededWorld { seed: 9, options }
    }

    #[test]
    fn a_written_world_is_read_back() {
        let mut world = short_world();
        (world.options.lying_disks, world.options.witness) = (true, true);
        world.options.rules = Rules::without(Rule::ReadQuorum).and_without(Rule::Stickiness);
        let report = run_seed(world.seed, &world.options, true);
        let text = world.script(&report);
        let read = SeededWorld::of_script(&text).expect("it is a world").expect("it is a whole one");
        assert_eq!(read, world, "{text}");
    }

    /// So a failure can be kept as a script, which succeeds once the failure is fixed.
    #[test]
    fn a_world_that_holds_comes_out_as_it_was_saved() {
        let world = short_world();
        let text = world.script(&run_seed(world.seed, &world.options, true));
        assert_eq!(run(&text, Rules::sound()).expect("it holds"), text);
    }

    #[test]
    fn a_world_that_breaks_fails_its_script_with_the_story() {
        let options = RunOptions { span: Duration::from_secs(10), lying_disks: true, ..RunOptions::default() };
        let broken = (0..40).find_map(|seed| {
            let report = run_seed(seed, &options, true);
            report
                .violation
                .clone()
                .map(|violation| (SeededWorld { seed, options: options.clone() }, report, violation))
        });
        let (world, report, wanted) = broken.expect("some world notices such disks");
        let text = format!("cluster 3\n\n{world}\n");
        match run(&text, Rules::sound()) {
            Err(ScriptFault::Command { line: 3, source: CommandFault::Violated(violation), so_far, .. }) => {
                assert_eq!(violation, wanted);
                assert!(so_far.ends_with(report.lines.last().expect("a story")), "{so_far}");
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn other_scripts_and_invalid_worlds_are_refused() {
        assert!(SeededWorld::of_script("# only prose").is_none());
        assert!(SeededWorld::of_script("cluster 3\nworld seed=1").is_none(), "the first command decides");
        for (command, complaint) in [
            ("world", "seed=NUMBER is missing"),
            ("world seed=x", "`x` is not a number"),
            ("world seed=1 nodes=8", "`8` is not a number of nodes from 1 to 7"),
            ("world seed=1 nodes=0", "`0` is not a number of nodes from 1 to 7"),
            ("world seed=1 without=luck", "`luck` is not a fault"),
            ("world seed=1 time=5", "`5` is not a time like 1.5s"),
            ("world seed=1 luck", "unexpected argument `luck`"),
        ] {
            let found = SeededWorld::parse(command).expect("it is this command").expect_err(command);
            assert_eq!(found.to_string(), complaint);
        }
    }

    #[test]
    fn spans_are_read_back_as_they_were() {
        for nanos in [1_000_000_000, 60_000_000_000, 1_500_000, 1_234_567_891] {
            let written = span(Duration::from_nanos(nanos));
            assert_eq!(parse_duration(&written), Ok(Duration::from_nanos(nanos)), "{written}");
        }
    }
}
