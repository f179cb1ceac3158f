//! Counts the instructions of a write in the state machine, in three cores and in three whole replicas. Unlike times,
//! they do not depend on how busy or fast the machine is, so each can have a bound.
//!
//! Each piece of work runs twice under callgrind, in a process of its own. The difference between a short and a long
//! run excludes start and end.

use std::path::PathBuf;
use std::process::Command;

use raftctl_kv::state_machine::{HistoryLimits, SessionLimits, StateMachine};
use raftctl_replica::Limits;

#[allow(dead_code, reason = "`main` is the bench's own")]
#[path = "../benches/core.rs"]
mod core_bench;
#[path = "processes/common/needs.rs"]
mod needs;
#[allow(dead_code, reason = "`main` is the bench's own")]
#[path = "../benches/replica.rs"]
mod replica_bench;

/// Variable that tells a process its piece of work, and the number of rounds.
const WORK: &str = "RAFTCTL_COUNTED_WORK";

/// Writes in one round.
const BATCH: usize = 64;

/// Rounds of the short run and of the long one. Both fill the history of changes that the state machine keeps, so that
/// each further write also drops an old change.
const ROUNDS: [usize; 2] = [20, 60];

/// Number of keys, so small that short runs write each key several times.
const KEYS: usize = 500;

/// Maximum number of instructions per write: a tenth above what `.ci/run` measures. Its build is checked by Clippy and
/// needs up to a tenth more than others, and builds with and without `CARGO_INCREMENTAL` differ by 5 %. A newer compiler
/// may change the numbers, too. Measure the old code with it before you set new bounds.
const BOUNDS: [(&str, f64); 3] = [("state-machine", 11_200.0), ("cores", 1_130.0), ("replicas", 46_000.0)];

#[test]
#[ignore = "thorough"]
fn a_write_costs_no_more_instructions_than_it_did() {
    // The bounds are for x86-64.
    if !cfg!(target_arch = "x86_64") || !needs::has_program("valgrind") {
        return;
    }
    let mut over = Vec::new();
    for (work, bound) in BOUNDS {
        let [short, long] = ROUNDS.map(|rounds| instructions(work, rounds));
        let each = (long - short) as f64 / ((ROUNDS[1] - ROUNDS[0]) * BATCH) as f64;
        println!("{work}: {each:.0} instructions for each write, at most {bound}");
        if each > bound {
            let profile = profile(work, ROUNDS[1]);
            over.push(format!(
                "{work}: {each:.0} instructions for each write, and no more than {bound} are allowed; see where: callgrind_annotate {}",
                profile.display()
            ));
        }
    }
    assert!(
        over.is_empty(),
        "{}\nRun this test on the commit before, too, and compare what callgrind_annotate prints.",
        over.join("\n")
    );
}

/// The work that the test above counts, in a process of its own.
#[test]
#[ignore = "work for the test above, which counts its instructions"]
fn work() {
    let Ok(text) = std::env::var(WORK) else { return };
    let (work, rounds) = text.split_once(' ').expect("it names the work and the rounds");
    let rounds: usize = rounds.parse().expect("rounds are a number");
    let history = HistoryLimits { changes_max: KEYS, ..HistoryLimits::default() };
    match work {
        "state-machine" => apply_puts(rounds * BATCH, history),
        "cores" => core_bench::run(rounds as u64, BATCH as u64),
        "replicas" => {
            let commands: Vec<_> = (0..KEYS).map(replica_bench::command).collect();
            replica_bench::run(rounds, BATCH, &commands, &Limits { history, ..Limits::default() });
        }
        other => panic!("{other} is no work"),
    }
}

fn apply_puts(count: usize, history: HistoryLimits) {
    let mut machine = StateMachine::new(1 << 20, SessionLimits::default()).with_history(history);
    let keys: Vec<_> = (0..KEYS).map(|number| format!("k{number:015}").into_bytes()).collect();
    for (revision, key) in (1..=count as u64).zip(keys.iter().cycle()) {
        machine.put(revision, 1, key, &[7; 256]);
    }
    assert_eq!(machine.map().len(), KEYS);
}

/// Runs this program under callgrind, for one piece of work.
fn instructions(work: &str, rounds: usize) -> u64 {
    let profile = profile(work, rounds);
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", &format!("--callgrind-out-file={}", profile.display())])
        .arg(std::env::current_exe().expect("a test knows its own program"))
        .args(["--exact", "work", "--ignored", "--test-threads=1"])
        .env(WORK, format!("{work} {rounds}"))
        .output()
        .expect("valgrind starts");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{work}: {said}{}", String::from_utf8_lossy(&output.stdout));
    let collected = said.lines().find_map(|line| line.split_once("Collected : "));
    collected.and_then(|(_, count)| count.trim().parse().ok()).unwrap_or_else(|| panic!("no count in {said}"))
}

/// The file in which callgrind saves the cost of each function.
fn profile(work: &str, rounds: usize) -> PathBuf {
    PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("instructions-{work}-{rounds}.callgrind"))
}
