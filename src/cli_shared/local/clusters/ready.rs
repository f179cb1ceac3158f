//! Waits until a cluster that a command has started is ready, and explains why if it does not become ready.

use raftctl_client::view::ClusterView;
use raftctl_cluster::local::LocalCluster;
use raftctl_cluster::ready::{self, NotReady};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::problems::Gate;
use raftctl_storage::layout;

use super::{ClusterOperator, crash_of, lost_failure, not_started, show_log};
use crate::Context;

/// Waits until the cluster accepts writes and all nodes except those in `without` answer, or until `is_interrupted`
/// returns true. The nodes keep running in any case.
///
/// # Errors
/// The cluster does not become ready. If it was too slow, the logs of its nodes are shown.
pub fn wait_until_ready(
    context: &Context,
    cluster: &LocalCluster,
    without: &[String],
    is_interrupted: &dyn Fn() -> bool,
) -> Result<ClusterView, Failure> {
    let error = match ready::wait(&ClusterOperator::new(context, cluster, is_interrupted), without) {
        Ok(report) => return Ok(report),
        Err(error) => error,
    };
    let name = &cluster.name;
    Err(match error {
        NotReady::RequestFailed(failure) => failure,
        NotReady::Unreadable(error) => error.into(),
        NotReady::DiskFull(problem) => {
            Failure::new(Code::NoEffect, format!("{name} is running but does not accept writes"))
                .cause(problem.message)
                .fix(problem.fix)
        }
        NotReady::ServesNoKeys(problem) => Failure::from(&problem),
        NotReady::Lost { nodes, others_have_quorum } => lost_failure(cluster, &nodes, others_have_quorum),
        NotReady::TimedOut { nodes, ended, report } => {
            if let Some(crash) = ended.as_ref().and_then(crash_of) {
                return Err(crash);
            }
            let ended = ended.map(|node| not_started(context, &node));
            for node in &nodes {
                let log = layout::node_log(&node.directory);
                context.printer.note(format_args!("{}: {}", node.name, log.display()));
                show_log(context, &node.name, &log);
            }
            let failure = Failure::new(Code::NoEffect, format!("{name} is running but not ready"));
            match (ended, report.blocker(Gate::Plan)) {
                (Some(Failure { what, cause, fix, .. }), _) => {
                    failure.cause(format!("{what}: {}", cause.unwrap_or_default())).fix(fix.unwrap_or_default())
                }
                (None, Some(problem)) => failure.cause(&problem.message).fix(&problem.fix),
                (None, None) => {
                    failure.cause("not all nodes are connected").fix(raftctl("status").with("--wait healthy"))
                }
            }
        }
    })
}
