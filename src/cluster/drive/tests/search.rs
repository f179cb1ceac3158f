//! The search for a seed that breaks a rule.

use std::collections::BTreeSet;
use std::panic::catch_unwind;

use super::Run;

/// `.ci/run` derives it from the commit, so each commit tries other seeds.
const FIRST_SEED_VARIABLE: &str = "RAFTCTL_SWARM_FIRST_SEED";
const SEEDS_VARIABLE: &str = "RAFTCTL_MODEL_SEEDS";
const SEEDS: u64 = 600;

/// Number of failures whose whole story is printed.
const STORIES_MAX: usize = 5;

fn number_in(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|text| text.parse().expect(variable))
}

fn replay_command(seed: u64) -> String {
    format!("{FIRST_SEED_VARIABLE}={seed} {SEEDS_VARIABLE}=1 cargo test -p raftctl-cluster no_seed_breaks_a_rule")
}

/// What has happened, if this seed breaks a rule.
fn failure_of(seed: u64) -> Option<Vec<String>> {
    let story = catch_unwind(|| {
        Run::play(seed, false).broken.get()?;
        Some(Run::play(seed, true).story?.take())
    });
    story.unwrap_or_else(|_| Some(vec!["the run has panicked".to_owned()]))
}

#[test]
fn no_seed_breaks_a_rule() {
    let first = number_in(FIRST_SEED_VARIABLE).unwrap_or(0);
    let count = number_in(SEEDS_VARIABLE).unwrap_or(SEEDS);
    let mut failures = Vec::new();
    for seed in first..first + count {
        let Some(story) = failure_of(seed) else { continue };
        println!("seed {seed}: {}", story[story.len().saturating_sub(2)..].join("; ").trim());
        failures.push(format!("{}\nto replay it: {}\n", story.join("\n"), replay_command(seed)));
    }
    failures.sort_by_key(String::len);
    assert!(
        failures.is_empty(),
        "{} of {count} seeds fail. Keep each cause as a test in scenarios.rs. The shortest:\n\n{}",
        failures.len(),
        failures[..failures.len().min(STORIES_MAX)].join("\n")
    );
}

/// A node runs on a host that has a new name, while the replacement of another node is resumed.
#[test]
fn a_member_on_an_unreachable_host_leaves_in_the_order_of_the_preview() {
    assert_eq!(failure_of(242_908_783), None);
}

/// A resumed `--fresh`, a stopped pair with a witness, and a second damaged node that leaves.
#[test]
fn one_command_replaces_a_damaged_node_in_the_order_of_its_preview() {
    assert_eq!([14_309, 16_500, 18_308].map(failure_of), [None, None, None]);
}

/// Its seeds are fixed, because others may miss a rare goal by chance.
#[test]
fn the_seeds_reach_every_goal() {
    // Those of hosts, of this machine, and of pods.
    const GOALS: usize = 11 + 8 + 3;
    let mut reached = BTreeSet::new();
    for seed in 0..SEEDS {
        let run = Run::play(seed, false);
        reached.extend(run.reached.take().into_iter().map(|goal| format!("{:?}: {goal}", run.placement)));
        if reached.len() == GOALS {
            return;
        }
    }
    panic!("only these goals are reached: {reached:?}");
}
