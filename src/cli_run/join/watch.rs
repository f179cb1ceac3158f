//! Reports how a new node catches up while it runs, until it has its final role.

use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::threads;
use raftctl_cli_shared::connection::new_member::Prepared;
use raftctl_cli_shared::connection::remote;
use raftctl_kv::api::NodeStatus;

/// Interval between requests to the cluster.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Minimum time between two lines about the progress. The node logs to the same terminal, and each of its lines would
/// leave a copy of a progress bar behind.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// Time for one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Starts to watch, in a thread that ends with the process or when the node has its role.
pub fn begin(context: &Context, prepared: &Prepared) {
    let (options, id) = (prepared.client.clone(), prepared.id);
    let (name, may_draw) = (prepared.name.clone(), context.printer.may_draw());
    let (global, environment) = (context.global.clone(), context.environment.clone());
    let lines = context.printer.lines().detached();
    // Without a thread, the user sees no progress.
    let _ = threads::start(move || {
        let printer = Context::advising(global, environment, lines).printer;
        let watching = remote::block_on(async {
            let mut client = remote::start(options)?;
            let began = Instant::now();
            let (mut reported_at, mut reported) = (began, None);
            let mut earlier_target = None;
            loop {
                let statuses = client.status_of_all(&[], REQUEST_TIMEOUT).await;
                let leader = statuses.iter().find_map(|(_, status)| status.as_ref().ok().filter(|one| one.is_leader()));
                if let Some(progress) = leader.and_then(|leader| Progress::of(leader, id, earlier_target)) {
                    if progress.is_done {
                        break;
                    }
                    let Progress { matched, target, .. } = progress;
                    earlier_target = Some(target);
                    if may_draw && reported != Some(matched) && reported_at.elapsed() >= REPORT_INTERVAL {
                        printer.note(format_args!("{name} is catching up: at entry {matched} of {target}"));
                        (reported_at, reported) = (Instant::now(), Some(matched));
                    }
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            client.close().await;
            Ok(began.elapsed())
        });
        match watching {
            Ok(took) => printer.note(format_args!("{name} has caught up after {:.1} s", took.as_secs_f32())),
            Err(failure) => {
                printer.warning(format_args!("cannot show the catch-up progress of {name}: {}", failure.what))
            }
        }
    });
}

/// The progress of a member, as its leader knows it.
struct Progress {
    matched: u64,
    target: u64,
    is_done: bool,
}

impl Progress {
    /// While clients write, a member may never have the newest entry. So the target of the previous request is enough.
    fn of(leader: &NodeStatus, id: raftctl_raft::NodeId, earlier_target: Option<u64>) -> Option<Progress> {
        let member = leader.members.iter().find(|member| member.id == id)?;
        let (matched, target) = (member.matched.map_or(0, |index| index.0), leader.commit.0);
        Some(Progress {
            matched,
            target,
            is_done: !member.rising && matched >= earlier_target.unwrap_or(target) && matched > 0,
        })
    }
}
