//! What a node reports about its checks and repairs.

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::CheckFacts;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::codec::checks::{REPAIRS_MAX, is_recent_repair};
use raftctl_raft::{Core, Time};

use super::Checks;
use super::repair::{Stage, Wrong};

/// Number of intervals in which a majority usually decides about a difference.
const DECISION_INTERVALS: u32 = 3;

fn save_first() -> Advice {
    ("save a backup before any restart, then see: ", raftctl("explain").with(Code::StateUnverified)).into()
}

fn no_good_state(name: &str) -> Problem {
    let message = format!("{name} knows no voter with a good state, so its backups are unverified");
    Problem::new(Code::StateUnverified, Severity::Warning, Some(name), message, save_first())
}

impl Checks {
    pub(crate) fn facts(&self, core: &Core) -> CheckFacts {
        let repairs = || self.record.repairs.iter().filter(|repair| repair.succeeded);
        let comparable = self.comparable(core);
        let members = self.peers.reports.keys().copied().filter(|peer| core.config().is_member(*peer));
        CheckFacts {
            memory_passed_ms: self.passes.passed_ms,
            compared_ms: self.peers.compared_ms,
            not_compared: members.filter(|peer| !comparable.contains_key(peer)).collect(),
            refuses_reads: self.is_wrong(),
            needs_replacement: self.needs_replacement(core),
            repairs: u32::try_from(repairs().count()).unwrap_or(u32::MAX),
            last_repair_ms: repairs().next_back().map(|repair| repair.wall_ms),
            ..CheckFacts::default()
        }
    }

    pub(crate) fn problems(&self, now: Time, core: &Core) -> Vec<Problem> {
        let name = core.config().name_of(core.id());
        let own = match &self.wrong {
            Some(wrong) => Some(self.wrong_problem(wrong, &name, core)),
            None => self.repaired_problem(&name),
        };
        let way_out = self.offers_unverified_backup().then(|| no_good_state(&name));
        own.into_iter().chain(way_out).chain(self.difference_problem(now, &name, core)).collect()
    }

    /// The node may have the only copy of some entries, unless a good voter is connected.
    fn needs_replacement(&self, core: &Core) -> bool {
        self.wrong.as_ref().is_some_and(Wrong::is_stuck)
            && !self.record.reproduced
            && self.proven_voters(core).any(|voter| self.is_good(voter))
    }

    fn wrong_problem(&self, wrong: &Wrong, name: &str, core: &Core) -> Problem {
        let Wrong { cause, failure, .. } = wrong;
        let progress = match wrong.stage {
            Stage::Due | Stage::Running | Stage::Probed { .. } | Stage::CatchingUp(_) => {
                "it is repairing itself".to_owned()
            }
            Stage::Confirming => "it waits until a majority confirms its present state".to_owned(),
            Stage::Resting(_) => format!("it could not get the state of another node: {failure}"),
            Stage::NeedsPeer { .. } => format!("no majority offers a state, and it cannot rebuild its own: {failure}"),
            Stage::Exhausted if !failure.is_empty() => {
                format!("the last of {REPAIRS_MAX} repairs within a day has failed: {failure}")
            }
            Stage::Exhausted => format!("it has already tried {REPAIRS_MAX} repairs within a day"),
            Stage::Reproduced => format!("{failure}, so the cause is a bug"),
            Stage::Forbidden => "`on_corruption: refuse` forbids a repair".to_owned(),
        };
        let fix = if self.needs_replacement(core) {
            Advice::from((
                "test the memory of its machine, then replace the node: ",
                raftctl("cluster up").with_cluster_file(),
                "; without a cluster file: ",
                raftctl("explain").with(Code::StateDamaged),
            ))
        } else if self.record.reproduced {
            Advice::from((
                "keep all data directories, because this node may be the right one: ",
                raftctl("explain").with(Code::ReplicasDiffer),
            ))
        } else if wrong.is_best_left {
            save_first()
        } else if wrong.is_stuck() {
            Advice::from((
                "no other voter is known to have a good state: ",
                raftctl("explain").with(Code::StateDamaged),
            ))
        } else {
            "wait for the repair; if it does not end, start the other voters with the same version".into()
        };
        let message = format!("{name} serves nothing, because {cause}; {progress}");
        Problem::new(Code::StateDamaged, Severity::Error, Some(name), message, fix)
    }

    fn repaired_problem(&self, name: &str) -> Option<Problem> {
        let repair =
            self.record.repairs.last().filter(|repair| is_recent_repair(repair.wall_ms, self.schedule.wall_ms))?;
        let how = if repair.succeeded { "repaired its state" } else { "restarted after a failed check" };
        let message = format!("{name} has {how}, and may have answered wrongly before: {}", repair.cause);
        let fix = "test the memory of its machine, and save a new backup; this warning ends after a day";
        Some(Problem::new(Code::StateRepaired, Severity::Warning, Some(name), message, fix))
    }

    fn difference_problem(&self, now: Time, name: &str, core: &Core) -> Option<Problem> {
        let is_overdue = |since: Time| now.since(since) >= self.schedule.interval * DECISION_INTERVALS;
        let (others, _) = self.peers.differing.as_ref().filter(|(_, since)| is_overdue(*since))?;
        let others: Vec<String> = others.iter().map(|id| core.config().name_of(*id)).collect();
        let message = format!("{name} has another state than {}, and no majority has decided", others.join(" and "));
        let fix = ("start all voters; if they all run: ", raftctl("explain").with(Code::ReplicasDiffer));
        Some(Problem::new(Code::ReplicasDiffer, Severity::Error, Some(name), message, fix))
    }
}
