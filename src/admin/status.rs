//! Asks all members for their status: once, or until the cluster is in a wanted state.

use std::time::{Duration, Instant};

use raftctl_client::view::{ClusterView, WitnessView};
use raftctl_client::{ClientError, Endpoint};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::NodeStatus;
use raftctl_kv::api::problems::Gate;

use crate::{Admin, LocalFacts, WitnessCheck};

/// Time to wait for silent nodes.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Time to wait for silent nodes in each round of a wait, short enough to notice soon that a node is back.
pub const ANSWER_TIMEOUT_WHILE_WAITING: Duration = Duration::from_millis(500);

/// Pause between two rounds of requests while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Pause between two rounds while a new leader lists its archive.
const ARCHIVE_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Time for which a witness must be unusable to fail a check.
const WITNESS_PATIENCE: Duration = Duration::from_secs(5);

/// Default time to wait for a state.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// A member, and its status or the reason why there is none.
pub type StatusAnswer = (Endpoint, Result<NodeStatus, ClientError>);

/// A state of a cluster that users wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Writable,
    Healthy,
}

impl State {
    pub fn is_met(self, view: &ClusterView) -> bool {
        match self {
            State::Writable => view.writable,
            State::Healthy => view.is_healthy(),
        }
    }

    pub fn word(self) -> &'static str {
        match self {
            State::Writable => "writable",
            State::Healthy => "healthy",
        }
    }

    /// The failure of a wait that has ended with `view`.
    pub fn not_reached(self, view: &ClusterView) -> Failure {
        let failure = Failure::new(Code::StateNotReached, format!("the cluster is not {}", self.word()));
        if let Some(problem) = view.blocker(Gate::Healthy) {
            return failure.cause(problem.message.clone()).fix(problem.fix.clone());
        }
        let cause = view.unfinished().unwrap_or_else(|| "it reached this state only for a moment".to_owned());
        failure.cause(cause).fix("wait a little")
    }
}

/// Fails unless the cluster is healthy, no problem blocks `gate`, and the state of its backup is known.
/// `Gate::Check` also needs a witness that works.
pub fn check(report: &ClusterView, gate: Gate) -> Result<(), Failure> {
    if !report.is_healthy() {
        return Err(State::Healthy.not_reached(report));
    }
    if let Some(problem) = report.blocker(gate) {
        return Err(problem.into());
    }
    if let Some(witness) = unusable_witness(report).filter(|_| gate == Gate::Check) {
        let problem = report.problems.iter().find(|problem| problem.code == Code::WitnessUnusable);
        let failure = Failure::new(Code::WitnessUnusable, "the cluster would stop if one of its two voters failed");
        return Err(match problem {
            Some(problem) => failure.cause(&problem.message).fix(&problem.fix),
            None => failure.cause(witness.doubts.join("; ")).fix(format!("check the witness {}", witness.address)),
        });
    }
    if is_backup_unknown(report) {
        return Err(Failure::new(Code::BackupStalled, "the backup has no known restorable state").fix(
            "check again soon: a new leader must first list the archive, which takes longer the more objects it has",
        ));
    }
    Ok(())
}

/// The warning that another cluster has replaced this one, or competes with it.
pub fn replacement_warning(report: &ClusterView) -> Option<String> {
    let of_kind = |kind| report.problems.iter().find(|problem| problem.code == kind);
    let problem = of_kind(Code::ClusterReplaced).or(of_kind(Code::OtherArchive))?;
    Some(format!("{} ({})", problem.message, problem.code))
}

/// Whether a cluster that has just started will soon know if it was replaced. Its leader must read the store for that.
pub fn is_comparing_archives(report: &ClusterView) -> bool {
    let answering = report.members.iter().filter(|member| member.reachable).count();
    let may_elect = report.witness.is_some() || report.quorum.is_some_and(|quorum| answering >= quorum);
    let answers = [Code::ClusterReplaced, Code::OtherArchive, Code::BackupStalled, Code::BehindArchive];
    let is_decided = report.problems.iter().any(|problem| answers.contains(&problem.code));
    is_backup_unknown(report) && may_elect && !is_decided
}

fn unusable_witness(report: &ClusterView) -> Option<&WitnessView> {
    report.witness.as_ref().filter(|witness| witness.used && witness.usable != Some(true))
}

fn is_backup_unknown(report: &ClusterView) -> bool {
    report.backup.as_ref().is_some_and(|backup| backup.complete_until.is_none())
}

impl Admin<'_> {
    /// The status of each member. It waits at most `wait`, and not at all for processes that are known to be down.
    pub async fn status_of_all(&mut self, wait: Duration) -> Vec<StatusAnswer> {
        let silent = self.local_facts().silent();
        self.client().status_of_all(&silent, wait).await
    }

    /// Asks all members once, and waits at most `wait` for silent ones.
    pub async fn report(&mut self, wait: Duration, check: WitnessCheck) -> ClusterView {
        let local = self.local_facts();
        self.report_with(local, wait, check).await
    }

    /// `report` with local facts that the caller has gathered.
    pub async fn report_with(&mut self, local: LocalFacts, wait: Duration, check: WitnessCheck) -> ClusterView {
        self.requests.report_with(local, wait, check).await
    }

    /// The report that `raftctl status` shows: the present one, or the last one of a wait for `wanted`. With
    /// `checks_health`, members that lack the newest entries get the time to apply them.
    pub async fn watch(&mut self, wanted: Option<State>, checks_health: bool) -> ClusterView {
        let timeout = self.timeout_or(WAIT_TIMEOUT);
        let report = match wanted {
            None => self.fresh_report().await,
            Some(state) => {
                self.poll(Instant::now() + timeout, state == State::Healthy, &|report| state.is_met(report)).await
            }
        };
        if checks_health && wanted != Some(State::Healthy) {
            self.await_catch_up(report, timeout).await
        } else {
            report
        }
    }

    /// The report for `status --check`. If only the state of the backup is missing, as after an election, it waits for that.
    /// It also lets the voters try a failed witness again.
    pub async fn watch_for_check(&mut self, wanted: Option<State>) -> ClusterView {
        let began = Instant::now();
        let deadline = began + self.timeout_or(WAIT_TIMEOUT);
        let is_undecided = |report: &ClusterView| {
            let may_recover = unusable_witness(report).is_some() && began.elapsed() < WITNESS_PATIENCE;
            (is_backup_unknown(report) || may_recover) && report.is_healthy() && report.blocker(Gate::Check).is_none()
        };
        let mut report = self.watch(wanted, true).await;
        while is_undecided(&report) && Instant::now() < deadline {
            tokio::time::sleep(ARCHIVE_POLL_INTERVAL).await;
            report = self.watch(None, true).await;
        }
        report
    }

    /// Fails unless the cluster reaches `state` in time.
    pub async fn wait_for_state(&mut self, state: State) -> Result<(), Failure> {
        let report = self.watch(Some(state), false).await;
        if state.is_met(&report) { Ok(()) } else { Err(state.not_reached(&report)) }
    }

    /// Asks repeatedly until `done` returns true or the time is over. Returns the last report.
    pub async fn report_until(&mut self, deadline: Instant, done: &dyn Fn(&ClusterView) -> bool) -> ClusterView {
        self.poll(deadline, false, done).await
    }

    async fn poll(
        &mut self,
        deadline: Instant,
        awaits_catch_up: bool,
        done: &dyn Fn(&ClusterView) -> bool,
    ) -> ClusterView {
        loop {
            let mut report = self.report(ANSWER_TIMEOUT_WHILE_WAITING, WitnessCheck::NOW).await;
            if awaits_catch_up {
                report = self.await_catch_up(report, deadline.saturating_duration_since(Instant::now())).await;
            }
            if done(&report) || Instant::now() >= deadline {
                return report;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// If a majority is silent, the leader's answer is older than the wait for them, so the members are asked again.
    async fn fresh_report(&mut self) -> ClusterView {
        let wait = self.timeout_or(ANSWER_TIMEOUT).min(ANSWER_TIMEOUT);
        let first = self.report(wait, WitnessCheck::NOW).await;
        let answering = |report: &ClusterView| report.members.iter().filter(|member| member.reachable).count();
        if !first.writable || first.witness.is_some() || first.quorum.is_none_or(|quorum| answering(&first) >= quorum) {
            return first;
        }
        let second = self.report(wait.min(ANSWER_TIMEOUT_WHILE_WAITING), WitnessCheck::NOW).await;
        if answering(&second) >= answering(&first) { second } else { first }
    }

    /// Asks again while members lack entries that were committed at the time of `report`, and returns the last report.
    /// So in a healthy report, every member has applied all writes that were acknowledged before the wait began.
    async fn await_catch_up(&mut self, mut report: ClusterView, timeout: Duration) -> ClusterView {
        let Some(committed) = report.committed() else { return report };
        let deadline = Instant::now() + report.catch_up_time.min(timeout);
        let mut is_late = false;
        while report.is_catching_up() && !is_late {
            tokio::time::sleep(POLL_INTERVAL).await;
            // Only a request that leaves after the deadline proves that a member is late: this process may have stalled.
            is_late = Instant::now() >= deadline;
            let mut local = self.local_facts();
            local.evidence.committed_earlier = Some(committed);
            report = self.report_with(local, ANSWER_TIMEOUT, WitnessCheck::NOW_AND_THEN).await;
        }
        report
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Requests as _;
    use crate::testing::{FakeCluster, finish};

    #[test]
    fn each_check_fails_only_for_the_problems_that_block_it() {
        for (code, expected) in [
            (Code::StateRepaired, [None, None]),
            (Code::QuotaFull, [Some(Code::QuotaFull), None]),
            (Code::BackupDamaged, [Some(Code::BackupDamaged); 2]),
            (Code::StateDamaged, [Some(Code::StateNotReached); 2]),
        ] {
            let mut cluster = &mut FakeCluster::of(3);
            cluster.node("n2").report(code);
            let report = finish(cluster.report(ANSWER_TIMEOUT)).unwrap();
            let failed = [Gate::Check, Gate::HelmTest].map(|gate| check(&report, gate).err().map(|one| one.code));
            assert_eq!(failed, expected, "{code}");
        }
    }
}
