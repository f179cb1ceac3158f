//! Decides with which data the first pod creates a cluster when no peer has one: none, or that of the archive.

use raftctl_cluster::make::Backup;
use raftctl_cluster::replacing::evidence::{Caller, OldNodes, Start};
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::Config;
use raftctl_recovery::replacer::{Replacer, Verdict};
use raftctl_storage::layout;

use crate::Pod;
use crate::backoff::Backoff;
use crate::group::Group;

pub(crate) struct Founder {
    may_start_empty: bool,
    backoff: Backoff<(Caller, Vec<String>)>,
}

impl Founder {
    pub fn new(may_start_empty: bool) -> Founder {
        Founder { may_start_empty, backoff: Backoff::default() }
    }

    /// Changes nothing. `claims` are the pods of which only a volume claim is left. The wait for life and the download
    /// take long, so `confirm` must then find the peers empty again.
    pub fn prepare(
        &mut self,
        pod: &Pod,
        claims: &[String],
        confirm: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<(Option<Backup>, Verdict), Failure> {
        let group = &pod.group;
        let caller = group.caller()?;
        self.backoff.attempt((caller.clone(), claims.to_vec()), |attempt| {
            let frontend = &*pod.process.frontend();
            let mut replacer = Replacer::of_file(&group.cluster, group.file.as_ref(), false);
            if group.restores_automatically() {
                replacer.intent.start = Start::Automatic;
            }
            replacer.intent.caller = caller;
            replacer.delivered = Some(layout::identity_dir(&group.directory));
            let source = replacer.decide(frontend, OldNodes::untouched(Vec::new()), None)?.source;
            attempt.has_downloaded = source.cluster_id().is_some();
            let backup = replacer.download(frontend, group.program())?;
            let needed = needed_claims(claims, backup.as_ref().map(|backup| &*backup.loaded.meta.config));
            if !needed.is_empty() {
                return Err(claims_in_the_way(group, &needed));
            }
            if backup.is_none() && !self.may_start_empty {
                return Err(Failure::new(Code::WaitsForPeers, "No peer has a cluster")
                    .cause("with --no-create, it needs a backup, and the store has no archive to restore")
                    .fix("check `backup.to`; to start empty, turn off --no-create, or the chart's value `noCreate`"));
            }
            let verdict = replacer.decide_again(frontend, None)?;
            confirm().map(|()| (backup, verdict))
        })
    }
}

/// The claims that may have the newest data. The archive reaches beyond the removal of the others.
fn needed_claims(claims: &[String], archived: Option<&Config>) -> Vec<String> {
    let may_be_member = |pod: &&String| archived.is_none_or(|config| config.member_named(pod).is_some());
    claims.iter().filter(may_be_member).cloned().collect()
}

pub(crate) fn claims_in_the_way(group: &Group, pods: &[String]) -> Failure {
    let namespace = group.set.as_ref().map_or("", |set| &set.namespace);
    let claims = pods.iter().map(|pod| format!("data-{pod}")).collect::<Vec<_>>().join(" ");
    Failure::new(Code::WaitsForPeers, "A volume without a pod may have the newest data").cause(claims.clone()).fix(
        format!(
            "to use that data, scale up until its pod runs\n\
         only to give it up for good, delete these volume claims in the namespace {namespace}: {claims}"
        ),
    )
}
