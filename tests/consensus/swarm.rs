//! The swarm: many seeds, each a simulated world with its own faults and checks. The same seed twice gives the same
//! world. In one test, disks lie about syncs, which correct nodes cannot survive: the swarm must notice that, which
//! shows that its checks work.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::shrink::shrink;
use raftctl_simulator::sim::{FAULTS, Fault, Plan, Report, RunOptions, run_plan, run_seed};
use serde_json::Value;

/// Number of worlds to run, each as long as in `raftctl sim swarm`, and the first seed. `.ci/run` sets both, and derives
/// the seed from the commit. Without them, a few shorter worlds run, always the same.
const SEEDS_VARIABLE: &str = "RAFTCTL_SWARM_SEEDS";
const FIRST_SEED_VARIABLE: &str = "RAFTCTL_SWARM_FIRST_SEED";
const SEEDS: u64 = 20;
const FIRST_SEED: u64 = 10_000;

/// Simulated time in which nearly every rare fault occurs.
const TIME_WITH_RARE_FAULTS: Duration = Duration::from_secs(3_600);

const MILLISECOND: Duration = Duration::from_millis(1);

/// Simulated time with faults in most worlds here; `raftctl sim swarm` uses a minute.
const SPAN: Duration = Duration::from_secs(20);

/// Seeds that once found a bug. After a change of the simulator a seed gives another world, so the findings are also
/// kept as tests without seeds, where that is possible.
const FOUND: &[(u64, &str)] = &[
    (7, "a follower that was far behind never got past the end of a log segment"),
    (141, "a node that was left broken formed a quorum with one of the repaired nodes"),
    (1_081, "a node that was told to stop stood still"),
    (3_216, "a marker confirmed an earlier one that was not synced"),
    (80_671, "a leader had moved to the address of a stopped member, and no client found it"),
    (91_200, "a disk error that was planned earlier stopped one of the repaired nodes"),
    (69_141_775, "a follower had a part of the last chunk of a snapshot, and never got the rest"),
];

fn options() -> RunOptions {
    RunOptions { span: SPAN, ..RunOptions::default() }
}

/// The number that an environment variable has; none if it is not set.
fn number_in(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|error| panic!("{variable} is {text:?}: {error}")))
}

/// Runs these seeds. A failed assertion names its seed.
fn run_all(first: u64, count: u64, options: &RunOptions) -> Vec<Report> {
    let seeds: Vec<u64> = (first..first + count).collect();
    super::cores::on_all_cores(&seeds, |seed| {
        let run = std::panic::catch_unwind(|| run_seed(*seed, options, false));
        run.unwrap_or_else(|_| Report::of_panic(*seed, options, "an assertion failed"))
    })
}

/// The seeds that failed. `replay` is the command that repeats the run of a seed, which follows it.
fn broken(reports: &[Report], replay: &str) -> Vec<String> {
    let found = reports.iter().filter_map(|report| Some((report.seed, report.violation.as_ref()?)));
    found.map(|(seed, violation)| format!("{replay} {seed}: {violation}")).collect()
}

#[test]
fn a_leader_without_memory_may_accept_a_write_that_frees_more_of_its_history() {
    let reports = run_all(145_716_492, 1, &RunOptions::default());
    assert_eq!(broken(&reports, "cargo run -- sim run"), Vec::<String>::new());
}

#[test]
fn no_seed_breaks_an_invariant_and_every_kind_of_thing_happens() {
    let (count, options, replay) = match number_in(SEEDS_VARIABLE) {
        Some(count) => (count, RunOptions::default(), "cargo run -- sim run"),
        None => (SEEDS, options(), "cargo run -- sim run --time 20s"),
    };
    let first = number_in(FIRST_SEED_VARIABLE).unwrap_or(FIRST_SEED);
    println!("{count} worlds of {:?}, from seed {first} on", options.span);
    let reports = run_all(first, count, &options);
    let wrong = broken(&reports, replay);
    assert!(wrong.is_empty(), "{} of {count} seeds failed:\n{}", wrong.len(), wrong.join("\n"));
    // A swarm in which little happens proves nothing.
    let weak = reports.iter().filter(|report| report.is_weak).count() as u64;
    assert!(weak * 5 <= count, "{weak} of {count} worlds are weak");
    let sum = |of: fn(&Report) -> u64| reports.iter().map(of).sum::<u64>() / count;
    let per_world = [
        ("writes acknowledged", sum(|report| report.acknowledged), 30),
        ("writes unknown", sum(|report| report.unknown), 1),
        ("reads", sum(|report| report.reads), 15),
        ("messages lost", sum(|report| report.counts.messages_lost), 50),
        ("crashes", sum(|report| report.counts.crashes), 3),
        ("elections", sum(|report| report.counts.elections_won), 2),
        ("reads of log files", sum(|report| report.counts.fetches), 10),
        ("sectors lost", sum(|report| report.disk.sectors_lost), 1),
        ("changes of members", sum(|report| report.counts.changes), 1),
        ("snapshots taken", sum(|report| report.counts.snapshots_taken), 10),
        ("snapshots installed", sum(|report| report.counts.snapshots_installed), 1),
        ("damaged frames", sum(|report| report.counts.refused_frames), 10),
        ("answers to transaction clients", sum(|report| report.counts.txn_clients), 10),
    ];
    for (what, found, least) in per_world {
        assert!(found >= least, "only {found} {what} in a world, on average");
    }
    // These events are too rare for an average. By chance, one kind may be missing.
    let total = |of: fn(&Report) -> u64| reports.iter().map(of).sum::<u64>();
    let rare = [
        ("sectors rotten", total(|report| report.disk.sectors_rotten)),
        ("sectors stale", total(|report| report.disk.sectors_stale)),
        ("writes misdirected", total(|report| report.disk.sectors_misdirected)),
        ("sectors misread", total(|report| report.disk.sectors_misread)),
        ("damaged disks refused", total(|report| report.counts.refused_disks)),
        ("logs cut", total(|report| report.counts.repairs_begun)),
        ("logs repaired", total(|report| report.counts.repairs_ended)),
        // The same few worlds have both, so they would be missing together.
        ("large entries or searches", total(|report| report.counts.large_entries + report.counts.watch_searches)),
        ("newcomers invited", total(|report| report.counts.invited)),
        ("backups restored", total(|report| report.counts.restores)),
    ];
    println!("{rare:?}");
    let missing: Vec<&str> = rare.iter().filter(|(_, found)| *found == 0).map(|(what, _)| *what).collect();
    let is_long = options.span * u32::try_from(count).unwrap_or(u32::MAX) >= TIME_WITH_RARE_FAULTS;
    assert!(!is_long || missing.len() <= 1, "in {count} worlds, there were no {}", missing.join(" and no "));
    // About one in thirty is usual, and the seeds of an unlucky commit may have three times as many.
    let undecided = reports.iter().filter(|report| report.undecided > 0).count() as u64;
    assert!(undecided * 7 <= count, "{undecided} of {count} worlds have histories that could not be decided");
}

/// R132, R133: a world fails when a dead leader has no successor in time, unless there are other faults. Here leaders
/// die all the time, and the only other fault is that clocks may run too fast or too slow.
#[test]
#[ignore = "thorough"]
fn a_leader_that_dies_while_nothing_else_goes_wrong_has_a_successor_soon() {
    let without = FAULTS.iter().map(|(fault, _)| *fault).filter(|fault| *fault != Fault::Clocks).collect();
    let options = RunOptions { without, ..options() };
    let reports = super::cores::on_all_cores(&(0..40).collect::<Vec<u64>>(), |seed| {
        let mut plan = Plan::of(*seed, &options);
        plan.faults.extend([Fault::Kill, Fault::EndReports]);
        (plan.nodes, plan.fault_frequency) = (3 + seed % 2 * 2, 4);
        (plan.settings.election_timeout, plan.settings.heartbeat_interval) = (MILLISECOND * 500, MILLISECOND * 50);
        plan.settings.lease_reads = false;
        (plan.network.latency_max, plan.disk.latency_max) = (MILLISECOND, MILLISECOND * 3);
        (plan.workload.clients, plan.workload.txn_clients, plan.workload.think) = (2, 0, MILLISECOND * 400);
        run_plan(plan, false)
    });
    let wrong = broken(&reports, "the world of this test with seed");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let failovers: u64 = reports.iter().map(|report| report.counts.failovers).sum();
    println!("{failovers} leaders died while nothing else went wrong");
    assert!(failovers >= 20, "only {failovers} leaders died while nothing else went wrong");
}

/// R150: looking for dead machines costs no election. The machine of a paused or slow node answers, and a follower that
/// wrongly finds a machine silent cannot convince the others.
#[test]
#[ignore = "thorough"]
fn nodes_that_are_paused_slow_or_wrongly_suspected_cause_no_more_elections() {
    let options = RunOptions { without: FAULTS.iter().map(|(fault, _)| *fault).collect(), ..options() };
    let elections = |faults: &[Fault]| {
        let reports = super::cores::on_all_cores(&(0..20).collect::<Vec<u64>>(), |seed| {
            let mut plan = Plan::of(*seed, &options);
            plan.faults.extend(faults);
            // A failing program causes transfers, whose number depends on every detail of the world.
            plan.has_program = false;
            (plan.nodes, plan.fault_frequency) = (3 + seed % 2 * 2, 4);
            (plan.settings.election_timeout, plan.settings.heartbeat_interval) = (MILLISECOND * 500, MILLISECOND * 50);
            (plan.settings.pre_vote, plan.settings.check_quorum, plan.settings.lease_reads) = (true, true, false);
            (plan.network.latency_max, plan.disk.latency_max) = (MILLISECOND, MILLISECOND * 3);
            (plan.workload.clients, plan.workload.txn_clients, plan.workload.think) = (1, 0, MILLISECOND * 400);
            run_plan(plan, false)
        });
        assert_eq!(broken(&reports, "the world of this test with seed"), Vec::<String>::new());
        reports.iter().map(|report| report.counts.elections_won).sum::<u64>()
    };
    let (calm, suspected) = (elections(&[]), elections(&[Fault::Reports]));
    let paused = elections(&[Fault::Pause, Fault::SlowDisk]);
    let watched = elections(&[Fault::Pause, Fault::SlowDisk, Fault::EndReports]);
    println!("elections: {calm} calm, {suspected} with false reports, {paused} with pauses, {watched} with R150, too");
    assert!(paused > calm, "long pauses need elections");
    assert!(suspected <= calm && watched <= paused);
}

#[test]
fn with_a_witness_one_of_two_voters_goes_on_alone_and_nothing_is_lost() {
    let options = RunOptions { witness: true, ..options() };
    let mut reports = run_all(0, 10, &options);
    // Here the intact node has an entry that removes the witness, and rightly waits.
    reports.push(run_seed(306_463, &options, false));
    let wrong = broken(&reports, "cargo run -- sim run --time 20s --witness");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let went_on_alone: u64 = reports.iter().map(|report| report.counts.went_on_alone).sum();
    assert!(went_on_alone >= 10, "only {went_on_alone} leaders went on alone");
}

#[test]
#[ignore = "thorough"]
fn a_voter_that_goes_on_alone_against_the_rules_is_detected() {
    for rule in [Rule::WitnessOwnerRespected, Rule::WitnessLeft] {
        let options = RunOptions { witness: true, rules: Rules::without(rule), ..options() };
        let has_violation = |first| run_all(first, 10, &options).iter().any(|report| report.violation.is_some());
        let is_found = (0..200).step_by(10).any(has_violation);
        assert!(is_found, "no world suffers without {}", rule.id());
    }
}

#[test]
fn seeds_that_once_found_a_bug_find_none_now() {
    let reports = super::cores::on_all_cores(FOUND, |(seed, _)| run_seed(*seed, &RunOptions::default(), false));
    for ((seed, what), report) in FOUND.iter().zip(reports) {
        assert!(report.violation.is_none(), "seed {seed} ({what}): {:?}", report.violation);
    }
}

#[test]
#[ignore = "thorough"]
fn the_same_seed_is_the_same_world_and_another_seed_is_another() {
    let mut hashes = BTreeSet::new();
    for seed in 0..8 {
        let once = run_seed(seed, &options(), false);
        let again = run_seed(seed, &options(), true);
        assert_eq!((once.trace_hash, once.counts), (again.trace_hash, again.counts), "seed {seed}");
        assert!(once.lines.is_empty() && !again.lines.is_empty());
        hashes.insert(once.trace_hash);
    }
    assert_eq!(hashes.len(), 8);
}

#[test]
#[ignore = "thorough"]
fn disks_that_lie_about_syncs_are_detected_and_the_failure_is_reduced() {
    let options = RunOptions { lying_disks: true, ..options() };
    let reports = run_all(0, 40, &options);
    let caught: Vec<&Report> = reports.iter().filter(|report| report.violation.is_some()).collect();
    let with_power: Vec<&Report> = reports.iter().filter(|report| report.faults.contains(&Fault::Power)).collect();
    assert!(caught.len() * 10 >= with_power.len() * 7, "{} of {} were caught", caught.len(), with_power.len());
    let report = caught.iter().min_by_key(|report| report.counts.events).expect("some were caught");
    let small = shrink(&options, report, || true);
    let rule = |report: &Report| report.violation.as_ref().map(|violation| violation.rule);
    assert_eq!(rule(&small.report), rule(report));
    assert!(small.report.faults.len() <= 3, "{:?} are more than it takes", small.report.faults);
    assert!(small.report.faults.iter().any(|fault| matches!(fault, Fault::Power | Fault::PowerAll)));
    let again = run_seed(small.report.seed, &small.options, false);
    assert_eq!(again.trace_hash, small.report.trace_hash, "what is printed replays it");
}

fn raftctl(arguments: &[&str]) -> (i32, String, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_raftctl")).args(arguments).output().expect("the binary runs");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("output is UTF-8");
    (output.status.code().unwrap_or(-1), text(output.stdout), text(output.stderr))
}

#[test]
fn the_command_line_runs_seeds_swarms_and_scripts() {
    let (code, out, err) = raftctl(&["sim", "run", "3", "--time", "2s", "-o", "json"]);
    let run: Value = serde_json::from_str(&out).unwrap_or_else(|error| panic!("{error}: {out}{err}"));
    assert_eq!((code, run["schema"].as_str()), (0, Some("raftctl.sim-run/v1")), "{err}");
    let hash = run["runs"][0]["trace_hash"].as_str().expect("a hash is text").to_owned();
    let arguments = ["sim", "swarm", "--seed", "3", "--count", "4", "--time", "2s", "-o", "json"];
    let (code, out, err) = raftctl(&arguments);
    let swarm: Value = serde_json::from_str(&out).unwrap_or_else(|error| panic!("{error}: {out}{err}"));
    assert_eq!((code, swarm["finished"].as_u64(), swarm["runs"].as_array().map(Vec::len)), (0, Some(4), Some(4)));
    assert_eq!((swarm["runs"][0]["seed"].as_u64(), swarm["runs"][0]["trace_hash"].as_str()), (Some(3), Some(&*hash)));
    let script = "tests/scripts/commit/figure_8_an_old_term_is_not_committed_by_counting.script";
    let (code, out, err) = raftctl(&["sim", "run", script]);
    let story = std::fs::read_to_string(script).expect("the script is there");
    assert_eq!((code, out == story), (0, true), "{err}");
    let (code, out, err) = raftctl(&["sim", "run", script, "-o", "json"]);
    let run: Value = serde_json::from_str(&out).unwrap_or_else(|error| panic!("{error}: {out}{err}"));
    let lines: Vec<&str> = run["trace"].as_array().expect("a list").iter().filter_map(Value::as_str).collect();
    let expected: Vec<&str> = story.lines().collect();
    assert_eq!((code, lines), (0, expected), "{err}");
    let (code, _, err) = raftctl(&["sim", "run", "no-such.script"]);
    assert_eq!(code, 2, "{err}");
}

#[test]
fn a_swarm_goes_on_where_it_stopped_and_refuses_the_state_of_another() {
    let directory = tempfile::tempdir().expect("a temporary directory can be made");
    let file = directory.path().join("swarm.json");
    let state = file.to_str().expect("temporary paths are text");
    let swarm = |count: &str, seed: &str| {
        raftctl(&["sim", "swarm", "--count", count, "--seed", seed, "--time", "2s", "--resume", state, "-o", "json"])
    };
    let finished = |out: &str| serde_json::from_str::<Value>(out).expect("it is JSON")["finished"].as_u64();
    let (code, out, err) = swarm("2", "5");
    assert_eq!((code, finished(&out)), (0, Some(2)), "{err}");
    let (code, out, err) = swarm("5", "5");
    let document: Value = serde_json::from_str(&out).expect("it is JSON");
    assert_eq!((code, finished(&out)), (0, Some(5)), "{err}");
    assert_eq!(document["runs"].as_array().map(Vec::len), Some(3), "two of the five runs were finished before");
    let (code, _, err) = swarm("5", "6");
    assert_eq!(code, 2, "{err}");
    assert!(err.contains("E0802"), "{err}");
}

#[test]
#[ignore = "thorough"]
fn a_failure_is_saved_printed_and_replayed() {
    let directory = tempfile::tempdir().expect("a temporary directory can be made");
    let file = directory.path().join("failure.script");
    let saved = file.to_str().expect("temporary paths are text");
    let arguments =
        ["sim", "swarm", "--count", "40", "--time", "10s", "--lying-disks", "--save", saved, "--jobs", "2", "-q"];
    let (code, out, err) = raftctl(&arguments);
    assert_eq!(code, 7, "{out}{err}");
    assert!(err.contains("E0801") && err.contains("raftctl sim run "), "{err}");
    let (code, out, err) = raftctl(&["sim", "run", saved]);
    assert_eq!(code, 7, "{out}{err}");
    assert!(out.contains("! R") || out.contains("! I"), "the story ends with what broke: {out}");
    let (code, _, err) = raftctl(&["sim", "run", "Cargo.toml"]);
    assert_eq!(code, 2, "{err}");
}

/// Nodes run out of memory and of open files again and again. No acknowledged write is lost, and writes continue at the
/// end.
#[test]
fn nodes_without_memory_or_open_files_lose_nothing_and_go_on() {
    let without = FAULTS.iter().map(|(fault, _)| *fault).collect();
    let options = RunOptions { without, ..options() };
    let reports = super::cores::on_all_cores(&(0..6).collect::<Vec<u64>>(), |seed| {
        let mut plan = Plan::of(*seed, &options);
        plan.faults.extend([Fault::Memory, Fault::OpenFiles]);
        (plan.nodes, plan.fault_frequency, plan.workload.reads_percent) = (1 + seed % 3 * 2, 8, 10);
        run_plan(plan, false)
    });
    let wrong = broken(&reports, "the world of this test with seed");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(reports.iter().all(|report| report.acknowledged > 0 && report.counts.strikes > 0));
}

/// Other worlds have too few clients for reads to wait for each other.
#[test]
fn reads_that_wait_for_each_other_stay_linearizable() {
    let run = |seed: u64, batched_readers_min: usize| {
        let mut plan = Plan::of(seed, &options());
        plan.workload.clients = 8;
        plan.workload.reads_percent = 80;
        plan.limits.batched_readers_min = batched_readers_min;
        plan.limits.read_round_interval = Duration::from_millis(20);
        run_plan(plan, false)
    };
    let reports = super::cores::on_all_cores(&(0..12).collect::<Vec<u64>>(), |seed| run(*seed, 2));
    let wrong = broken(&reports, "the world of this test with seed");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let mut with_waits = reports.iter().filter(|report| report.trace_hash != run(report.seed, usize::MAX).trace_hash);
    assert!(with_waits.nth(2).is_some(), "reads have waited in fewer than three worlds");
}

/// Only backups make snapshots here, and half of the worlds never write enough to compact their logs.
#[test]
fn backups_fill_no_disk() {
    let without = FAULTS.iter().map(|(fault, _)| *fault).collect();
    let options = RunOptions { without, nodes: Some(3), ..options() };
    let reports = super::cores::on_all_cores(&(0..6).collect::<Vec<u64>>(), |seed| {
        let mut plan = Plan::of(*seed, &options);
        plan.faults.extend([Fault::Backup, Fault::Power]);
        (plan.limits, plan.fault_frequency) = (plan.limits.without_snapshots(), 4);
        plan.limits.retain_entries = seed % 2 * 20_000;
        plan.limits.retain_entries_max = plan.limits.retain_entries;
        run_plan(plan, false)
    });
    let wrong = broken(&reports, "the world of this test with seed");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(reports.iter().map(|report| report.counts.snapshots_taken).sum::<u64>() > 60);
}

/// R138. Few of the other worlds have copies of a program that both end at calls and give wrong answers.
#[test]
#[ignore = "thorough"]
fn no_answered_call_is_lost_when_the_copy_that_survived_it_is_wrong() {
    let options = options();
    let has_wrong_copies = |seed: &u64| {
        let plan = Plan::of(*seed, &options);
        plan.has_program && plan.has_wrong_copies && plan.nodes > 2
    };
    // In the last two, a leader whose copy was stopped answered a repeated call that was then skipped.
    let seeds: Vec<u64> = (FIRST_SEED..).filter(has_wrong_copies).take(8).chain([11_103, 14_456]).collect();
    let reports = super::cores::on_all_cores(&seeds, |seed| run_seed(*seed, &options, false));
    assert_eq!(broken(&reports, "cargo run -- sim run --time 20s"), Vec::<String>::new());
}
