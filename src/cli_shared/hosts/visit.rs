//! Visits the hosts of a file or a context. Nothing here changes a host or its cluster.

use raftctl_backends::hosts::{LEADER_TIMEOUT, SavedCluster, survey, why_no_leader};
use raftctl_cluster::plan::finding::Warning;
use raftctl_cluster::plan::observed::Leader;
use raftctl_cluster::plan::{Patience, processes};
use raftctl_cluster::shared_settings::Shared;
use raftctl_cluster::spec::Spec;
use raftctl_diagnostic::Failure;
use raftctl_hosts::binaries::Binaries;
use raftctl_hosts::fleet::{Fleet, Machine};
use raftctl_hosts::session::Agent;
use raftctl_hosts::transport::OverSsh;

use super::access::{Access, saved_context};
use super::wording::{self, Words};
use crate::Context;
use crate::base::arguments::GlobalArguments;
use crate::connection::{members, remote};
use crate::targets::saved_contexts::SavedContext;

pub(super) fn saved_cluster(context: &Context, cluster: &str) -> Result<Option<SavedCluster>, Failure> {
    let Some(saved) = saved_context(context, cluster)? else { return Ok(None) };
    Ok(Some(SavedCluster {
        hosts: saved.hosts()?,
        addresses: saved.addresses(),
        directory: saved.directory(),
        cluster_id: saved.cluster_id,
    }))
}

fn look(context: &Context, cluster: &str, file: Option<&Spec>) -> Result<Fleet, Failure> {
    let mut fleet = Fleet::new(cluster, Box::new(OverSsh), Binaries::new(&[])?, Agent::Installed, None);
    survey(context, &mut fleet, file, saved_cluster(context, cluster)?, &|notice| wording::notice(context, notice))?;
    let hosts = &fleet.hosts;
    let usable = if hosts.cluster_id().is_none() { hosts.require_all() } else { hosts.refuse_conflict() };
    usable.map_err(|refusal| Words::new(context, &fleet).refusal(&refusal))?;
    Ok(fleet)
}

/// The hosts of a context, and what their leader reports.
pub fn fleet_to_read(context: &Context, saved: &SavedContext) -> Result<Fleet, Failure> {
    let mut fleet = look(context, &saved.name, None)?;
    if fleet.hosts.is_any_running() {
        let answer = Access::open(context, &fleet, false).and_then(|access| ask_leader(&access, Patience::Brief));
        fleet.hosts.leader = answer.map_err(|failure| why_no_leader(&failure));
    }
    Ok(fleet)
}

/// Gives this machine a working context for the cluster of a file. Any one voter's host can sign its identity.
pub fn save_context(context: &Context, spec: &Spec) -> Result<(), Failure> {
    let fleet = look(context, &spec.cluster, Some(spec))?;
    warn(context, &fleet, []);
    let current =
        fleet.hosts.sites.iter().filter(|site| site.node().is_some() || site.route.is_listed && !site.answers());
    Access::open(context, &fleet, true)?.remember(current)
}

/// Replaces the identity of a context, which the nodes no longer accept.
pub fn renew_identity(context: &Context, saved: &SavedContext) -> Result<(), Failure> {
    Access::open(context, &look(context, &saved.name, None)?, true).map(drop)
}

pub(super) fn ask_leader(access: &Access, patience: Patience) -> Result<Leader, Failure> {
    const WHAT: &str = "the request for the member list";
    let global = &access.context.global;
    let timeout = if patience == Patience::Brief { Some(LEADER_TIMEOUT) } else { global.timeout };
    let context = &access.context.with(GlobalArguments { timeout, ..global.clone() });
    remote::read_with_client(context, None, WHAT, async |client| {
        let config = members::view(context, client).await?.config;
        let settings = client.settings(context.timeout_or(remote::REQUEST_TIMEOUT)).await;
        let settings = Shared::of(&settings.map_err(|error| remote::failure(WHAT, &error))?, &config).facts();
        Ok(Leader { name: None, config, settings })
    })
}

fn warn(context: &Context, fleet: &Fleet, warnings: impl IntoIterator<Item = Warning>) {
    let words = Words::new(context, fleet);
    warnings.into_iter().flat_map(|warning| words.warning(&warning)).for_each(|finding| finding.print(context));
}

/// Names the members that a command for all nodes leaves out.
pub fn warn_of_others(context: &Context, fleet: &Fleet) {
    warn(context, fleet, processes::other_members(&fleet.hosts));
}

/// Says so if one of these nodes was removed while it was away.
pub fn warn_of_former(context: &Context, fleet: &Fleet, machines: &[&Machine]) {
    let former = machines.iter().filter(|machine| !machine.site.is_member(fleet.hosts.config()));
    warn(context, fleet, former.map(|machine| Warning::NoLongerMember(machine.site.route.clone())));
}
