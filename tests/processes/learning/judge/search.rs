//! Measures the judge's search: it finds every planted mistake, and passes every harmless variant.
//!
//! These tests call the judge as a library, because shortening a failure costs much more than finding it.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use raftctl_judge::{BONUS, Complaint, Features, LEVELS, Plan, Programs, Take, run};

use super::extensions::{EXTENSIONS, WINDOW};
use super::mistakes::{MISTAKES, MISTAKES_IN_MORE};
use super::rare_mistakes::{RARE_MISTAKES, RARE_MISTAKES_IN_MORE};
use super::real_bugs::{REAL_BUGS, RealBug};
use super::variants::{HARMLESS, STYLES, Variant};
use super::{example, example_with_more, python, with_swaps};

/// Variable that makes the test write the table in the manual again.
const REGENERATE: &str = "RAFTCTL_REGENERATE";

/// Variable that asks for the full measurement, with this number of seeds.
const SEEDS: &str = "RAFTCTL_JUDGE_SEEDS";

/// The default of `--seeds`.
const DEFAULT_SEEDS: u64 = 12;

const PAGE: &str = "tests/processes/learning/judge/found.md";

/// The first lines of the table, which ends the page.
const HEADINGS: &str = "| mistake | level, seed, run | what the judge says |\n| --- | --- | --- |\n";

/// A process for each node.
struct Nodes {
    command: Command,
    processes: Vec<(Child, BufReader<ChildStdout>)>,
}

impl Nodes {
    /// `flag` makes the interpreter run the next argument.
    fn of(interpreter: &str, flag: &str, program: &str) -> Nodes {
        let mut command = Command::new(interpreter);
        command.args([flag, program]).stdin(Stdio::piped()).stdout(Stdio::piped());
        Nodes { command, processes: Vec::new() }
    }

    fn finding(&mut self, plan: &Plan) -> Option<String> {
        match run(self, plan, false) {
            Ok(report) => report.broken.map(|broken| format!("{}: {}", broken.promise.name(), broken.says)),
            Err(complaint) => {
                // The rest of the answer is still unread.
                self.end();
                Some(complaint.what)
            }
        }
    }

    fn end(&mut self) {
        for (mut child, _stdout) in self.processes.drain(..) {
            child.kill().and_then(|()| child.wait()).expect("it is our child");
        }
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        self.end();
    }
}

impl Programs for Nodes {
    type Fault = Complaint;

    fn begin(&mut self, node: usize) {
        while self.processes.len() <= node {
            let mut child = self.command.spawn().expect("it starts");
            let stdout = BufReader::new(child.stdout.take().expect("it is a pipe"));
            self.processes.push((child, stdout));
        }
    }

    fn ask(&mut self, node: usize, line: &str, take: Take<'_>) -> Result<(), Complaint> {
        let (child, stdout) = &mut self.processes[node];
        child.stdin.as_mut().expect("it is a pipe").write_all(format!("{line}\n").as_bytes()).expect("it reads");
        for printed in stdout.lines() {
            if take(&printed.expect("it prints text"))? {
                return Ok(());
            }
        }
        panic!("the program has ended at {line}");
    }
}

/// The program in this file with these extensions, and then these replacements.
fn extended(file: &str, extensions: &[Variant], swaps: &[(&str, &str)]) -> String {
    let swaps: Vec<_> = extensions.iter().flat_map(|extension| extension.swaps).chain(swaps).copied().collect();
    with_swaps(Path::new(file), &swaps)
}

fn requested_seeds() -> Option<u64> {
    std::env::var(SEEDS).ok().map(|count| count.parse().expect("a number of seeds"))
}

/// The plans of a level, each with its place as the table shows it.
fn plans(level: usize, seeds: u64) -> impl DoubleEndedIterator<Item = (String, Plan)> {
    let numbered =
        (1..=seeds).flat_map(move |seed| Plan::all(level, Features::of(level), seed).into_iter().enumerate());
    numbered.map(move |(at, plan)| (format!("{level}, {}, {}", plan.seed, at + 1), plan))
}

/// The row of a mistake. The run that `table` names comes first, so there is a search only if that run passes.
fn row(nodes: &mut Nodes, what: &str, level: u8, table: &str) -> String {
    if let Some(seeds) = requested_seeds() {
        let failures = plans(usize::from(level), seeds).filter_map(|(_, plan)| nodes.finding(&plan)).count();
        println!("{failures:>3} runs of level {level} find: {what}");
    }
    let mut plans: Vec<(String, Plan)> = plans(usize::from(level), DEFAULT_SEEDS).collect();
    plans.sort_by_cached_key(|(place, _)| !table.contains(&format!("| {what} | {place} |")));
    let found =
        plans.iter().find_map(|(place, plan)| Some(format!("| {what} | {place} | {} |\n", nodes.finding(plan)?)));
    found.unwrap_or_else(|| panic!("level {level} passes a Raft with this mistake: {what}"))
}

#[test]
#[ignore = "thorough"]
fn every_planted_mistake_is_found() {
    let (Some(python), Some([node, more])) = (python(), example_with_more()) else { return };
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join(PAGE);
    let manual = fs::read_to_string(&page).expect("the page is there");
    let (before, recorded) = manual.split_once(HEADINGS).expect("it has the table");
    let mut table = String::new();
    for (interpreter, flag, file, lists) in [
        (&python, "-Sc", example("raft.py"), [MISTAKES, RARE_MISTAKES]),
        (&node, "-e", more.clone().into(), [MISTAKES_IN_MORE, RARE_MISTAKES_IN_MORE]),
    ] {
        for mistake in lists.into_iter().flatten() {
            let mut nodes = Nodes::of(interpreter, flag, &with_swaps(&file, mistake.swaps));
            table.push_str(&row(&mut nodes, mistake.what, mistake.level, recorded));
        }
    }
    for RealBug { what, source, level, extensions, swaps } in REAL_BUGS {
        let mut nodes = Nodes::of(&node, "-e", &extended(&more, extensions, swaps));
        table.push_str(&row(&mut nodes, &format!("{source}: {what}"), *level, recorded));
    }
    if std::env::var_os(REGENERATE).is_some_and(|value| value == "1") {
        fs::write(&page, format!("{before}{HEADINGS}{table}")).expect("the page can be written");
    } else {
        assert!(recorded == table, "{PAGE} has another table; {REGENERATE}=1 writes this one:\n{table}");
    }
}

#[test]
fn a_leader_that_redirects_and_wakes_at_once_does_not_stop_the_clock() {
    let Some([node, more]) = example_with_more() else { return };
    let redirect = r#"return (volatile.wakeAt = now), print("redirect", { id: command.id, leader: null });"#;
    let program = with_swaps(Path::new(&more), &[("return read(command);", redirect)]);
    let (_, plan) = plans(2, 1).next().expect("each level has a plan");
    let finding = Nodes::of(&node, "-e", &program).finding(&plan).expect("no read is answered");
    assert!(finding.starts_with("progress"), "{finding}");
}

#[test]
#[ignore = "thorough"]
fn correct_rafts_in_other_styles_pass() {
    let Some(python) = python() else { return };
    for (at, variant) in STYLES.iter().chain(HARMLESS).enumerate() {
        let mut nodes = Nodes::of(&python, "-Sc", &with_swaps(&example("raft.py"), variant.swaps));
        let chosen: Vec<(String, Plan)> = match requested_seeds() {
            Some(seeds) => (1..=LEVELS.len()).flat_map(|level| plans(level, seeds)).collect(),
            // Each variant gets another of the last runs, which have all kinds of faults.
            None => plans(LEVELS.len(), DEFAULT_SEEDS).skip(20 + at).take(1).collect(),
        };
        assert!(!chosen.is_empty());
        for (place, plan) in chosen {
            assert_eq!(nodes.finding(&plan), None, "{}: level, seed and run {place}", variant.what);
        }
    }
}

#[test]
#[ignore = "thorough"]
fn correct_rafts_with_extensions_pass() {
    let Some([node, more]) = example_with_more() else { return };
    let mut combinations = vec![EXTENSIONS];
    if requested_seeds().is_some() {
        combinations.extend([&[][..], &[WINDOW]]);
        combinations.extend(EXTENSIONS.chunks(1));
    }
    for extensions in combinations {
        let mut nodes = Nodes::of(&node, "-e", &extended(&more, extensions, &[]));
        let names: Vec<&str> = extensions.iter().map(|extension| extension.what).collect();
        let levels = 1..=LEVELS.len() + BONUS.len();
        let chosen: Vec<(String, Plan)> = match requested_seeds() {
            Some(seeds) => levels.flat_map(|level| plans(level, seeds)).collect(),
            // At level 5, an even seed has a long conflict before its last run, and seed 8 has the cheapest one.
            None => {
                let long_conflict = plans(5, 8).rev().nth(1);
                let last_ones = |level| plans(level, 11).rev().take(3);
                levels.flat_map(last_ones).chain(long_conflict).collect()
            }
        };
        for (place, plan) in chosen {
            assert_eq!(nodes.finding(&plan), None, "{names:?}: level, seed and run {place}");
        }
    }
}

#[test]
#[ignore = "thorough"]
fn a_follower_may_skip_a_request_that_begins_in_its_snapshot() {
    let Some([node, more]) = example_with_more() else { return };
    let skip = "if (covered > 0) return reply(true, volatile.commitIndex);\n  if (";
    let program = with_swaps(Path::new(&more), &[("if (covered === 0 && ", skip)]);
    let mut nodes = Nodes::of(&node, "-e", &program);
    for (place, plan) in plans(8, requested_seeds().unwrap_or(DEFAULT_SEEDS)) {
        assert_eq!(nodes.finding(&plan), None, "level, seed and run {place}");
    }
}
