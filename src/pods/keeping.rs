//! Lets the leader keep its cluster in place of other archives, once an annotation of the StatefulSet approves that.

use raftctl_cluster::replacing::evidence::Caller;
use raftctl_diagnostic::{Code, Failure};
use raftctl_recovery::archives::{describe_folder, folders_in};
use raftctl_recovery::keeping::Keeping;
use raftctl_recovery::of_pod::describe_options;
use raftctl_storage::layout;

use crate::admin::{Session, as_admin};
use crate::backoff::Backoff;
use crate::{Event, Pod};

#[derive(Default)]
pub(crate) struct ArchiveWatch {
    /// The approvals, and the node's report about other archives, when no choice was open. The store is read again only
    /// after they change.
    settled: Option<(Caller, Option<String>)>,
    backoff: Backoff<Caller>,
}

impl ArchiveWatch {
    /// Fails with the choice while that waits for its approval.
    pub fn check(&mut self, pod: &Pod) -> Result<(), Failure> {
        let Some(options) = as_admin(&pod.group) else { return Ok(()) };
        let own = options.endpoints[0].id;
        let session = Session::start(pod, options)?;
        if session.status(own).is_none_or(|status| status.leader != Some(own)) {
            return Ok(());
        }
        let facts = session.request(async |admin| admin.client().statuses()).remove(&own).unwrap_or_default();
        drop(session);
        let of_kind = |kind| facts.problems.iter().find(|problem| problem.code == kind);
        let replacement = of_kind(Code::ClusterReplaced);
        let report = replacement.or(of_kind(Code::OtherArchive));
        if report.is_none() && pod.group.backup().to.is_none() {
            return Ok(());
        }
        let caller = pod.group.caller()?;
        let present = Some((caller.clone(), report.map(|problem| problem.message.clone())));
        // A word that was left in git needs no look at the store, but a new one does not wait for the node's next look.
        let is_start = self.settled.is_none() && report.is_none();
        if !is_start && self.settled != present {
            self.backoff.attempt(caller.clone(), |_| keep_if_approved(pod, &caller, replacement.is_some()))?;
        }
        self.settled = present;
        Ok(())
    }
}

fn keep_if_approved(pod: &Pod, caller: &Caller, is_replaced: bool) -> Result<(), Failure> {
    let group = &pod.group;
    let section = group.backup();
    let folders = folders_in(&section, Some(&layout::identity_dir(&group.directory)));
    let Some(options) = as_admin(group) else { return Ok(()) };
    let id = options.cluster;
    let session = Session::start(pod, options)?;
    let view = session.request(async |admin| admin.configuration().await)?;
    let (config, deployment) = (&view.config, caller.deployment());
    let planned = folders.and_then(|folders| Keeping::plan(&folders, &group.cluster, id, config, deployment));
    let keeping = if is_replaced {
        Some(Keeping::without_store(planned, (&group.cluster, id), config, deployment))
    } else {
        planned?
    };
    let Some(keeping) = keeping else { return Ok(()) };
    if !matches!(caller, Caller::Pod { approvals, .. } if approvals.contains(&keeping.approval)) {
        return Err(proposal(&keeping, section.to.as_deref().unwrap_or_default(), caller));
    }
    session.request(async |admin| keeping.commit(admin.client()).await)?;
    pod.report(Event::Kept { approval: &keeping.approval });
    Ok(())
}

fn proposal(keeping: &Keeping, store: &str, caller: &Caller) -> Failure {
    let mut lines =
        vec!["if this is a preview or a test restore, only give it another `backup.to`, or `off`".to_owned()];
    lines.extend(keeping.given_up.iter().map(|(folder, _)| format!("  {}", describe_folder(folder, store))));
    lines.extend(keeping.unknown.iter().map(|cause| format!("  the writes of the other cluster are unknown: {cause}")));
    if !keeping.revoked.is_empty() {
        lines.push(format!("keeping this cluster also revokes these clients: {}", keeping.revoked.join(", ")));
    }
    let purpose = "only if this is production and the other cluster has stopped: to give up those writes".to_owned();
    lines.push(describe_options(caller, &[(purpose, keeping.approval.clone())]));
    Failure::new(Code::OtherArchive, "another archive has writes that this cluster lacks").cause(lines.join("\n"))
}
