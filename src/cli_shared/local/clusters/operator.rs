//! Sends the requests of `src/cluster` to the nodes, with the options of the present command. After an interrupt, the
//! work stops before its next step.

use std::time::Duration;

use raftctl_admin::invitations::InvitationRequest;
use raftctl_admin::permit::{self, PermitRequest, Purpose};
use raftctl_backends::TOKEN_TTL;
use raftctl_client::view::ClusterView;
use raftctl_client::{Aim, Cause, ClientError};
use raftctl_cluster::failures::unknown_member;
use raftctl_cluster::local::{LocalCluster, LocalNode};
use raftctl_cluster::newcomers::{Applicant, snapshot_problem};
use raftctl_cluster::operator::{Membership, Operator};
use raftctl_cluster::progress::Progress;
use raftctl_cluster::spec::MemberRole;
use raftctl_cluster::work_error::WorkError;
use raftctl_diagnostic::advice::{Advice, raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::MemberChange;
use raftctl_kv::api::problems::Gate;
use raftctl_kv::codec::token::Token;
use raftctl_raft::{Config, Index};

use super::findings::Findings;
use super::{ProgressPrinter, context_of, start_failure};
use crate::Context;
use crate::connection::invitations::invite;
use crate::connection::new_member::{Place, prepare};
use crate::connection::shared_settings::change_shared;
use crate::connection::{admin, leadership, members, remote, status_report, stop_permit};
use crate::targets::selection;
use crate::terminal::progress::with_spinner;
use crate::text::words::counted;

/// Time to wait for the permit to stop a node.
const PERMIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Time for a snapshot with the state of the user's program, which has a minute for each answer.
const SAVE_TIMEOUT: Duration = Duration::from_secs(300);

pub struct ClusterOperator<'a> {
    context: Context,
    cluster: &'a LocalCluster,
    is_interrupted: &'a dyn Fn() -> bool,
    /// The name under which it takes the permit to stop a node.
    holder: String,
    findings: Option<&'a Findings>,
}

impl<'a> ClusterOperator<'a> {
    /// `is_interrupted`: whether the work has to stop before its next step.
    pub fn new(
        context: &Context,
        cluster: &'a LocalCluster,
        is_interrupted: &'a dyn Fn() -> bool,
    ) -> ClusterOperator<'a> {
        // The lock for restarts keeps the commands on one machine apart.
        let holder = format!("a restart on {}", rustix::system::uname().nodename().to_string_lossy());
        ClusterOperator { context: context_of(context, cluster), cluster, is_interrupted, holder, findings: None }
    }

    /// Adds its warnings to the result of the command.
    #[must_use]
    pub fn with_findings(self, findings: &'a Findings) -> ClusterOperator<'a> {
        ClusterOperator { findings: Some(findings), ..self }
    }

    fn take_permit(&self, node: &str, purpose: Purpose) -> Result<(), Failure> {
        let request = PermitRequest {
            node,
            holder: &self.holder,
            ttl: permit::TTL,
            purpose,
            wait: self.timeout_or(PERMIT_TIMEOUT),
        };
        admin::request(&self.context, permit::REQUEST, async |admin| admin.take_permit_if_it_fits(&request).await)
    }

    /// Lets the cluster admit a local node, and creates the node's directory.
    pub fn admit(&self, Applicant { node, listen, advertise, timeout }: Applicant<'_>) -> Result<LocalNode, Failure> {
        let is_learner = node.role == MemberRole::Learner;
        let replaces = node.replaces.as_deref();
        let invitation = InvitationRequest { ttl: TOKEN_TTL, name: Some(&node.name), replaces, is_learner };
        let token = invite(&self.context, &invitation)?;
        let place = Place {
            name: Some(node.name.clone()),
            listen: Some(listen),
            advertise: advertise.map(str::to_owned),
            directory: None,
            stays_learner: is_learner,
        };
        let prepared = prepare(&self.context, &token, &place, timeout).inspect_err(|failure| {
            if failure.code == Code::JoinTimeout
                && let Err(error) = self.undo_admission(&token)
            {
                self.context.printer.warning(format_args!("{} may still be a member: {}", node.name, error.what));
            }
        })?;
        selection::node_named(self.cluster, &prepared.name)
    }

    /// Removes the member that has used this token. Its key is gone, and it would block the next attempt.
    fn undo_admission(&self, token: &Token) -> Result<(), Failure> {
        let config = self.config()?;
        let taken = config.trust.invitation(token.id).and_then(|one| one.taken);
        let Some(member) = taken.and_then(|taken| config.member(taken.by)) else { return Ok(()) };
        self.change(&format!("remove {}", member.name), MemberChange::Remove(member.id))
    }

    /// The same operator for a cluster on hosts. Their locks keep the commands of all machines apart.
    #[must_use]
    pub fn on_hosts(self) -> ClusterOperator<'a> {
        ClusterOperator { holder: "a `cluster` command".to_owned(), ..self }
    }
}

impl Operator for ClusterOperator<'_> {
    fn cluster(&self) -> &LocalCluster {
        self.cluster
    }

    fn timeout_or(&self, default: Duration) -> Duration {
        self.context.timeout_or(default)
    }

    fn is_interrupted(&self) -> bool {
        (self.is_interrupted)()
    }

    fn report_progress(&self, progress: Progress<'_>) {
        ProgressPrinter::new(&self.context).print(progress);
    }

    fn watch(&self, timeout: Duration, done: &dyn Fn(&ClusterView) -> bool) -> Result<ClusterView, Failure> {
        status_report::wait_for(&self.context, self.cluster, timeout, done)
    }

    fn watch_newcomer(
        &self,
        node: &str,
        timeout: Duration,
        done: &dyn Fn(&ClusterView) -> bool,
    ) -> Result<ClusterView, Failure> {
        with_spinner(&self.context, &format!("{node} is catching up"), || self.watch(timeout, done))
    }

    fn leader(&self) -> Result<Option<String>, Failure> {
        let report = leadership::find(&self.context, Some(remote::REQUEST_TIMEOUT))?;
        Ok(report.map(|report| report.leader))
    }

    fn transfer_leadership(&self, to: Option<&str>) -> Result<String, Failure> {
        leadership::transfer_leadership(&self.context, to).map(|report| report.leader)
    }

    fn save_program(&self, node: &str, applied: Index) -> Result<(), Failure> {
        let (what, timeout) = (format!("the snapshot of the program on {node}"), self.timeout_or(SAVE_TIMEOUT));
        let save =
            async |client: &mut raftctl_client::Client| match client.snapshot(applied, Aim::Anyone, timeout).await {
                Ok(_) => Ok(()),
                // Only another program can cure one that cannot save, so the restart must go on.
                Err(error @ ClientError::Unavailable(Cause::Refused { .. })) => {
                    self.context.printer.warning(format_args!("{node} will run earlier calls again: {error}"));
                    Ok(())
                }
                Err(error) => Err(remote::failure(&what, &error).fix(same_command().with("--timeout", "1h"))),
            };
        with_spinner(&self.context, &format!("{node} is saving the state of its program"), || {
            remote::request_with_client(&self.context, Some(node), &what, save)
        })
    }

    fn take_stop_permit(&self, node: &str) -> Result<(), Failure> {
        self.take_permit(node, Purpose::Stop)
    }
}

impl Membership for ClusterOperator<'_> {
    fn config(&self) -> Result<Config, Failure> {
        members::look(&self.context).map(|view| view.config)
    }

    fn change(&self, what: &str, change: MemberChange) -> Result<(), Failure> {
        members::change_once(&self.context, what, change).map(drop)
    }

    fn change_settings(&self, wanted: &[String]) -> Result<(), Failure> {
        let unconfirmed = change_shared(&self.context, wanted)?;
        if let Some(findings) = self.findings {
            findings.add_unconfirmed(&unconfirmed);
        }
        Ok(())
    }

    fn take_permit_to_leave(&self, node: &str) -> Result<(), Failure> {
        self.take_permit(node, Purpose::Leave)
    }

    fn return_stop_permit(&self) -> Result<(), Failure> {
        stop_permit::give_back(&self.context, |_, holder| holder == self.holder).map(drop)
    }
}

/// The failure for an error of `work`, such as `the rolling restart`.
pub fn work_failure(context: &Context, work: &str, error: WorkError) -> Failure {
    let first = |report: &ClusterView, or: &str| {
        report.blocker(Gate::Plan).map_or_else(|| or.to_owned(), |problem| problem.message.clone())
    };
    match error {
        // The next plan observes what has become of the request, so the user need not find that out.
        WorkError::RequestFailed(failure) if failure.code == Code::Interrupted => Failure::interrupted(work),
        WorkError::RequestFailed(failure) | WorkError::NodeFailed(failure) => failure,
        WorkError::Start(error) => start_failure(context, error),
        WorkError::Stop(error) => error.into(),
        WorkError::Lock(error) => error.into(),
        WorkError::Interrupted => Failure::interrupted(work),
        WorkError::NotWritable(report) if report.writable => {
            Failure::new(Code::NoEffect, "no voter has a good state that a new node could copy")
                .fix(("keep all data directories, and see ", raftctl("status")))
        }
        WorkError::NodeNeeded { node, report } => node_needed(&node, &report),
        WorkError::Behind { node, report } => {
            let what = format!("{node} was started but has not caught up; the other nodes were not restarted");
            Failure::new(Code::NoEffect, what)
                .cause(first(&report, "it is behind"))
                .fix((raftctl("status").with("--wait healthy"), ", then try again"))
        }
        WorkError::ProgramNotReady { node, because } => {
            let what = format!("the program does not answer on {node}; the other nodes keep their current program");
            let cause =
                because.unwrap_or_else(|| "it has not started yet, or is still replaying earlier calls".to_owned());
            Failure::new(Code::ProgramDown, what)
                .cause(cause)
                .fix((raftctl("cluster logs").with(&node), " shows its output; fix the program or its command"))
        }
        WorkError::NotPromoted { node, report } => {
            Failure::new(Code::MemberNotReady, format!("{node} is not a voter yet"))
                .cause(
                    snapshot_problem(&report)
                        .map_or_else(|| first(&report, "it is still catching up"), |problem| problem.message.clone()),
                )
                .fix("wait until it has become a voter, which happens automatically")
        }
        WorkError::Settings { node, source } => {
            Failure::new(Code::Unwritable, format!("cannot save the settings of {node}")).because(source.as_ref())
        }
        WorkError::UnknownNode(node) => unknown_member(&node),
        WorkError::NotOnThisMachine(node) => Failure::new(
            Code::InvalidChange,
            format!("{node} is already a member, and has no directory on this machine"),
        )
        .cause("it is joining on another machine, or joining was interrupted")
        .fix(("wait until it has joined, or if no machine has it: ", raftctl("member remove").with(node))),
        WorkError::Rename { from, source } => {
            Failure::new(Code::StateDirectory, format!("cannot rename {}", from.display())).because(&source)
        }
        _ => Failure::new(Code::NoEffect, format!("{work} did not finish")),
    }
}

fn node_needed(node: &str, report: &ClusterView) -> Failure {
    if !report.any_reachable() {
        return Failure::new(Code::QuorumAtRisk, format!("{node} was not restarted, because no node answers"))
            .cause("it is not known whether the cluster can spare it")
            .fix(raftctl("status"));
    }
    let (judgement, doubts) = (&report.judgement, permit::witness_doubts(report));
    let cause = match judgement.voters.len() {
        voters @ 1..=2 => format!("a cluster of {} needs all of them for a quorum", counted(voters, "voter")),
        voters => format!("only {} of {voters} voters keep up", report.voters_reachable),
    };
    let fix: Advice = match report.problems.first() {
        Some(problem) if judgement.voters.len() > 2 || doubts.is_some() => {
            (format!("{}: ", problem.message), &problem.fix).into()
        }
        _ => {
            let text = "without --rolling, all nodes restart together, and writes wait until they are back";
            (text, same_command().omit("--rolling").implied()).into()
        }
    };
    Failure::new(Code::QuorumAtRisk, format!("{node} was not restarted, because the cluster would lose its quorum"))
        .cause(judgement.because.clone().or(doubts).unwrap_or(cause))
        .fix(fix)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::arguments::{Environment, GlobalArguments};

    #[test]
    fn an_interrupted_request_of_a_plan_is_finished_by_the_same_command() {
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let request = Failure::new(Code::Interrupted, "the invitation was interrupted").fix("do not repeat it");
        let failure = work_failure(&context, "the change", WorkError::RequestFailed(request));
        assert_eq!(failure.fix_text(), "run the same command again to finish");
    }
}
