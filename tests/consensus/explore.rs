//! Checks every possible course of events in small simulated clusters, called worlds, in which members change, logs are
//! repaired, or leaders hold leases. These are the worlds of docs/internals/testing.md that take seconds;
//! `examples/explore.sh` explores all of them.
//!
//! `tests/consensus/rules.rs` shows that broken rules are found in such worlds.

use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::explore::{Bounds, ChangeKind, Mishap, Verdict, explore};

/// One leader may follow another.
const SUCCESSION: Bounds = Bounds { campaigns: 2, ..Bounds::calm() };

/// A leader that holds leases; another one may follow.
const LEASES: Bounds = Bounds { settled: true, terms: 1, lease_reads: true, heartbeats: 1, ..Bounds::calm() };

/// A leader that holds leases, while a voter may leave.
const LEASES_AND_REMOVAL: Bounds = Bounds { changes: 1, change: ChangeKind::Remove, timeout_moments: 2, ..LEASES };

/// Two voters with a witness: the leader may believe that the other one is gone, and the other one may campaign.
const PAIR: Bounds =
    Bounds { nodes: 2, witness: 5, silences: 1, proposals: 1, settled: true, terms: 1, ..Bounds::calm() };

/// Worlds that are explored completely, each with the minimum number of states that must be found. With fewer states,
/// the exploration no longer covers most courses.
const EXHAUSTED: &[(&str, Bounds, usize)] = &[
    ("a voter leaves", changed(ChangeKind::Remove, 0), 50_000),
    ("a voter becomes a learner", changed(ChangeKind::Demote, 0), 50_000),
    ("a learner becomes a voter", changed(ChangeKind::Promote, 1), 2_000),
    ("a learner takes a voter's place", changed(ChangeKind::Swap, 1), 2_000),
    ("one voter is left", changed(ChangeKind::Shrink, 0), 300_000),
    ("a log is damaged", Bounds { damages: 1, terms: 1, ..SUCCESSION }, 50_000),
    ("leadership is handed over", Bounds { transfers: 1, ..Bounds::calm() }, 1_500),
    ("a lease, a crash, and time passes", Bounds { crashes: 1, moments: 1, ..LEASES }, 150_000),
    ("a lease, and a voter leaves", Bounds { changes: 1, change: ChangeKind::Remove, ..LEASES }, 45_000),
    (
        "a lease among two, a voter leaves, and time passes",
        Bounds { nodes: 2, moments: 2, ..LEASES_AND_REMOVAL },
        7_000,
    ),
    ("a witness, and a crash", Bounds { crashes: 1, ..PAIR }, 70_000),
    ("a witness, and each voter goes on alone", Bounds { witness: 7, silences: 2, ..PAIR }, 190_000),
    ("a witness from the beginning", Bounds { witness: 4, campaigns: 2, terms: 2, settled: false, ..PAIR }, 50_000),
    ("a witness, and a voter that stores nothing", Bounds { silences: 0, ..mishap(Mishap::Stall) }, 20_000),
    ("a witness that is restored", mishap(Mishap::RestoreWitness), 70_000),
    (
        "a witness, and a node is restored",
        Bounds { witness: 3, silences: 0, proposals: 0, ..mishap(Mishap::RestoreNode) },
        5_000,
    ),
    ("a share that is not mounted", Bounds { witness: 4, ..mishap(Mishap::Unmount) }, 30_000),
    (
        "a witness that is made again where no share is mounted",
        Bounds {
            changes: 2,
            change: ChangeKind::Witness,
            witness: 4,
            proposals: 0,
            silences: 0,
            ..mishap(Mishap::Unmount)
        },
        10_000,
    ),
    ("a witness, and a log is damaged", Bounds { damages: 1, witness: 2, silences: 0, proposals: 0, ..PAIR }, 5_000),
    ("a lease, and time passes slowly", Bounds { moments: 2, timeout_moments: 2, ..LEASES }, 20_000),
];

const fn mishap(mishap: Mishap) -> Bounds {
    Bounds { mishaps: 1, mishap, ..PAIR }
}

const fn changed(change: ChangeKind, learners: u8) -> Bounds {
    Bounds { changes: 1, change, learners, ..SUCCESSION }
}

#[test]
#[ignore = "thorough"]
fn sound_rules_break_nothing_in_any_course_of_these_worlds() {
    let mut wrong = Vec::new();
    let reports = super::cores::on_all_cores(EXHAUSTED, |(_, bounds, _)| explore(bounds));
    for ((name, _, states_min), report) in EXHAUSTED.iter().zip(reports) {
        println!("{name}: {report}");
        if !matches!(report.verdict, Verdict::Exhausted) || report.states < *states_min {
            wrong.push(format!("{name}: {report}; at least {states_min} states have to be exhausted"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Clocks that drift further apart than the cores assume lead to a stale lease read; within the bound they do not.
#[test]
fn clocks_that_drift_too_far_apart_cause_a_stale_lease_read() {
    let apart = Bounds { moments: 2, timeout_moments: 4, rates: [1, 2], ..LEASES };
    let report = explore(&Bounds { drift_percent: 0, ..apart });
    let Verdict::Violated(found) = &report.verdict else { panic!("{report}") };
    println!("{found}\n{report}");
    assert_eq!(found.violation.rule, "I12 linearizable reads");
    let report = explore(&Bounds { drift_percent: 100, ..apart });
    assert!(matches!(report.verdict, Verdict::Exhausted), "{report}");
}

/// An exploration stops at a limit, and reports up to which depth it has explored every course. The same bounds give
/// the same report.
#[test]
fn an_exploration_that_stops_at_a_limit_reports_it_and_is_reproducible() {
    let report = explore(&Bounds { states_max: 1_000, ..SUCCESSION });
    assert!(matches!(report.verdict, Verdict::Stopped { limit: "states", complete_depth: 1.. }), "{report}");
    let report = explore(&Bounds { depth_max: 5, ..SUCCESSION });
    assert!(matches!(report.verdict, Verdict::Stopped { limit: "depth", complete_depth: 5 }), "{report}");
    assert_eq!(report.to_string(), explore(&Bounds { depth_max: 5, ..SUCCESSION }).to_string());
}

/// The reported course is one of the shortest: with one step fewer no violation exists.
#[test]
fn no_course_with_fewer_steps_breaks_the_rule() {
    let bounds = Bounds { damages: 1, ..SUCCESSION }.breaking(Rules::without(Rule::RepairBeforeVote));
    let Verdict::Violated(found) = explore(&bounds).verdict else { panic!("the bug is found") };
    let shorter = explore(&Bounds { depth_max: found.steps.len() - 1, ..bounds });
    assert!(matches!(shorter.verdict, Verdict::Stopped { limit: "depth", .. }), "{shorter}");
}
