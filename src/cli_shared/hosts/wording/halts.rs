//! The error of a command that has stopped on its way. It says how far the command has come.

use raftctl_client::view::ClusterView;
use raftctl_cluster::drive::Halt;
use raftctl_cluster::plan::action::{Action, Condition, SiteAction};
use raftctl_cluster::plan::finding::Refusal;
use raftctl_cluster::plan::releases::{former_binary, left_out};
use raftctl_cluster::plan::{Goal, has_created};
use raftctl_cluster::work_error::WorkError;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::problems::Gate;

use super::Words;
use crate::local::clusters::work_failure;

/// Whether the error for this goal says which binaries the nodes have.
pub fn names_binaries(goal: &Goal) -> bool {
    matches!(goal, Goal::Upgraded | Goal::RolledBack { .. })
}

impl Words<'_> {
    pub fn halt(&self, halt: Halt, done: &[Action]) -> Failure {
        let starts_nodes = matches!(self.goal, Some(Goal::File(_) | Goal::Running(_) | Goal::Restarted { .. }));
        if let Some(crash) = self.fleet.crash().filter(|_| starts_nodes && lacks_nodes(&halt)) {
            return crash.also(&self.plain(halt).what);
        }
        match halt {
            Halt::Failed { action, error } => self.with_progress(&action, *error, done),
            Halt::RolledBack { cause, rollback } => self.rolled_back(*cause, rollback.map(|halt| *halt)),
            other => self.plain(other),
        }
    }

    pub fn shortfall(&self, refusal: &Refusal) -> Failure {
        match refusal {
            Refusal::LeftOut(_) => {
                self.refusal(refusal).also(&format!("the others are rolled back; {}", self.who_runs_what()))
            }
            _ => self.refusal(refusal),
        }
    }

    fn plain(&self, halt: Halt) -> Failure {
        match halt {
            Halt::Refused(refusal) => self.refusal(&refusal),
            Halt::Hindered(failure) => *failure,
            Halt::Failed { error, .. } => self.work_error(*error),
            Halt::RolledBack { cause, .. } => self.plain(*cause),
        }
    }

    fn work_error(&self, error: WorkError) -> Failure {
        let work = match self.goal {
            Some(Goal::Upgraded | Goal::Finished) => "the upgrade",
            Some(Goal::RolledBack { .. }) => "the rollback",
            Some(Goal::Recovered(_)) => "the recovery",
            Some(Goal::Purged) => "the deletion",
            _ => "the change",
        };
        match error {
            WorkError::NotWritable(report) if !report.writable => {
                self.start_failure.clone().unwrap_or_else(|| self.no_leader(&report))
            }
            WorkError::Unhealthy(report) => {
                let cause =
                    report.blocker(Gate::Plan).map(|problem| problem.message.clone()).or_else(|| report.unfinished());
                Failure::new(Code::StateNotReached, format!("{} is not healthy", self.hosts.cluster))
                    .cause(cause.unwrap_or_else(|| "a voter does not keep up".to_owned()))
                    .fix(raftctl("status"))
            }
            other => work_failure(self.context, work, other),
        }
    }

    fn no_leader(&self, report: &ClusterView) -> Failure {
        let empty = self.hosts.listed().filter(|site| site.answers() && site.node().is_none());
        let empty = empty.map(|site| format!("{} has no node: {}", site.route, site.why_empty()));
        let silent = self.hosts.silent().map(|site| format!("{} does not answer", site.route));
        let causes: Vec<String> = report.judgement.because.clone().into_iter().chain(empty).chain(silent).collect();
        Failure::new(Code::NoEffect, format!("{} has no leader, so its members were not changed", self.hosts.cluster))
            .cause(causes.join("\n"))
            .fix((
                "mount any missing disks, and see ",
                raftctl("status"),
                "; if a majority of the nodes is lost for good: ",
                raftctl("recover").with_cluster_file(),
            ))
    }

    fn with_progress(&self, action: &Action, error: WorkError, done: &[Action]) -> Failure {
        let (has_node_failed, is_needed) = (error.has_node_failed(), matches!(error, WorkError::NodeNeeded { .. }));
        let has_joined =
            matches!((action, &error), (Action::Await(Condition::Joined { .. }), WorkError::ProgramNotReady { .. }));
        let has_acted = !matches!(error, WorkError::Interrupted);
        let begun = |is_it: fn(&Action) -> bool| done.iter().chain(has_acted.then_some(action)).any(is_it);
        let mut failure = self.work_error(error);
        if is_needed && !matches!(self.goal, Some(Goal::Restarted { .. })) {
            // A member on no host is the likely reason why no majority would remain.
            let left_out = left_out(self.hosts).and_then(|refusal| self.refusal(&refusal).fix);
            failure.fix = left_out.or(Some((raftctl("status"), " shows what is missing").into()));
        }
        let replaces = matches!(self.goal, Some(Goal::File(goal)) if goal.description.is_fresh) && !has_created(done);
        let deletes = replaces || matches!(self.goal, Some(Goal::Purged));
        if has_acted && matches!(action, Action::Site(SiteAction::TryPrograms(_))) {
            failure = program_advice(failure, replaces);
        }
        match self.goal {
            _ if has_joined => failure.also("the node has joined all the same"),
            _ if deletes && !begun(|action| matches!(action, Action::Site(SiteAction::Stop(_)))) => {
                failure.also("nothing was deleted")
            }
            _ if deletes && !begun(|action| matches!(action, Action::Site(SiteAction::Retire { .. }))) => {
                failure.also("nothing was deleted, but nodes may have been stopped")
            }
            Some(Goal::Upgraded) if has_node_failed => {
                failure.also("it was stopped before; all nodes have the new binary, and the upgrade stays open")
            }
            Some(Goal::Upgraded) => self.unfinished_upgrade(failure),
            Some(Goal::RolledBack { .. }) => {
                failure.also(&format!("the services now have these binaries: {}", self.who_runs_what()))
            }
            Some(Goal::Finished) => failure.also("--finish has begun, and the same command completes it"),
            Some(Goal::Recovered(_)) => {
                failure.also("no data was deleted, and the same command continues the recovery")
            }
            _ => failure,
        }
    }

    fn unfinished_upgrade(&self, failure: Failure) -> Failure {
        if former_binary(self.hosts).is_none() && self.hosts.silent().next().is_none() {
            return failure.also("no node was upgraded");
        }
        let (first, rollback) = (
            failure.fix.clone().unwrap_or_else(|| "fix the cause".into()),
            raftctl("cluster upgrade").with("--rollback"),
        );
        failure.also("the upgrade is incomplete").fix((
            first,
            "\nthe same command continues it; to go back: ",
            rollback,
        ))
    }

    fn rolled_back(&self, cause: Halt, rollback: Option<Halt>) -> Failure {
        let (reason, binaries) = (self.plain(cause).to_string(), self.who_runs_what());
        let is_back =
            matches!(&rollback, Some(Halt::Failed { error, .. }) if matches!(**error, WorkError::Unhealthy(_)));
        match rollback.map(|halt| self.plain(halt).to_string()) {
            None => Failure::new(Code::UpgradeFailed, "the upgrade failed, and was rolled back")
                .cause(format!("{reason}\n{binaries}"))
                .fix((raftctl("cluster logs"), " may show why")),
            Some(second) if is_back => Failure::new(
                Code::UpgradeFailed,
                "the upgrade failed, and was rolled back, but the cluster is not healthy",
            )
            .cause(format!("{reason}\n{second}\n{binaries}"))
            .fix(raftctl("status")),
            Some(second) => Failure::new(Code::UpgradeFailed, "the upgrade failed, and so did the rollback")
                .cause(format!("{reason}\n{second}"))
                .fix((
                    "fix the cause, then: ",
                    raftctl("cluster upgrade").with("--rollback"),
                    "\nif a host is gone for good, first take it out of the file, and apply that",
                )),
        }
    }
}

/// Whether a command has stopped because nodes do not run.
fn lacks_nodes(halt: &Halt) -> bool {
    match halt {
        Halt::Refused(refusal) => matches!(**refusal, Refusal::NotRunning(_) | Refusal::NoLeader(_)),
        Halt::Failed { error, .. } => matches!(**error, WorkError::NotWritable(_) | WorkError::Unhealthy(_)),
        Halt::Hindered(_) | Halt::RolledBack { .. } => false,
    }
}

/// A program is tried outside of its service, whose settings it may need.
fn program_advice(failure: Failure, replaces_cluster: bool) -> Failure {
    let (failure, other_way) = match replaces_cluster {
        true => (failure, "first remove the old cluster with `cluster down --purge`"),
        false => (
            failure.also("no member was replaced"),
            "add a node with a new name first, and remove the old one afterwards",
        ),
    };
    failure.fix(format!(
        "install it on that host, or correct `program`, and run the same command again\n\
         if it needs settings of its service, {other_way}"
    ))
}
