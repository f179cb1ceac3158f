//! Builds a new cluster from the newest data that the survivors of a lost majority have.
//!
//! Nothing is deleted. The first node's record names the old cluster, so from then on its nodes count as replaced.
//! `old_nodes` sets their data aside, also when one returns much later.

use raftctl_raft::quorum::majority;
use raftctl_raft::{ClusterId, NodeId};

use super::action::{Action, Check, NewNode, Origin, SiteAction};
use super::comparison::with_program_directories;
use super::finding::{MissingWrites, Question, Refusal, Warning};
use super::observed::Observed;
use super::remains::Log;
use super::replacement::{Consequences, NewData, Replacement};
use super::site::{Site, SiteState, routes};
use super::steps::Description;
use super::witness::NamedWitness;
use super::{Plan, addresses, backup, changes, creation, file, old_nodes, releases, replacement};
use crate::declared;
use crate::host_record::AppliedFiles;
use crate::inventory::{LifeEvent, Placement};
use crate::record::FlatSettings;
use crate::spec::{MemberRole, Spec, WITNESS};

pub(super) fn plan(description: &Description, observed: &Observed, done: &[Action]) -> Result<Plan, Refusal> {
    // The file may still list the lost machines. A later `cluster up` adds them.
    let (mut spec, mut hosts) = (with_program_directories(&description.spec, observed), observed.clone());
    hosts.sites.iter_mut().for_each(Site::give_up_if_read_only);
    let unbuilt = routes(hosts.silent().filter(|site| site.route.is_listed));
    spec.nodes.retain(|node| unbuilt.iter().all(|route| route.node != node.name));
    hosts.sites.iter_mut().for_each(|site| site.route.is_listed &= site.answers());
    let files = hosts.files();
    let has_begun = done.iter().any(|action| matches!(action, Action::Await(_)));
    let source = if has_begun { Err(Refusal::HasMajority) } else { source(&hosts) };
    // A member of the new cluster is not given up merely because its host is silent.
    let is_member =
        |name: &str| source.is_err() && hosts.config().is_some_and(|config| config.member_named(name).is_some());
    if spec.voters() == 0 || files.is_creating && unbuilt.iter().any(|route| is_member(&route.node)) {
        return Err(Refusal::Unreachable(unbuilt));
    }
    let mut consequences = consequences(&spec, &hosts, source.as_ref().ok().copied());
    let mut plan = match source {
        Ok(source) => match observed.listed().find(|site| site.host.is_up_but_unusable) {
            Some(site) => return Err(Refusal::NotLost(site.route.clone())),
            None => recover(&spec, &hosts, source, &mut consequences, done)?,
        },
        Err(Refusal::HasMajority | Refusal::MajoritySurvives(_)) if files.is_creating && files.is_recovered => {
            // As in its first run, a recovery does not prefer older data to newer data that it can reach.
            if let Some(log) = old_nodes::with_later_writes(&hosts).filter(|_| done.is_empty()) {
                return Err(Refusal::OldClusterIsNewer { route: log.route.clone(), directory: log.directory.clone() });
            }
            file::apply(&spec, false, &hosts, done)?
        }
        Err(refusal) => return Err(refusal),
    };
    plan.remarks.extend(unbuilt.into_iter().map(Warning::NotBuilt));
    Ok(if consequences.delivers_secrets { backup::for_recovery(plan, observed, done) } else { plan })
}

/// `source`: none once the first node of the new cluster exists.
fn consequences(spec: &Spec, hosts: &Observed, source: Option<&Log>) -> Consequences {
    let old_witness = source.and_then(|source| last_files(hosts, source).witness);
    let recovery = Replacement {
        old_id: source.map(|source| source.cluster_id),
        remains: source.map(|_| &hosts.remains),
        data: source.map_or(NewData::Nothing, |source| NewData::Survivor(source.as_source())),
        has_archive: spec.common.backup.to.is_some(),
        omitted_witness: old_witness.as_deref().filter(|_| spec.witness.is_none()),
        ..Replacement::new(LifeEvent::Recover, Placement::Hosts)
    };
    recovery.consequences()
}

/// The witnesses of the cluster that is recovered.
pub(super) fn witnesses(hosts: &Observed) -> Vec<NamedWitness> {
    let of_cluster = |log: &Log| replacement::witnesses(log.cluster_id, &hosts.remains, None, &hosts.files());
    source(hosts).map(of_cluster).unwrap_or_default()
}

/// The newest log of the cluster, if that needs a recovery.
fn source(hosts: &Observed) -> Result<&Log, Refusal> {
    if hosts.has_majority == Some(true) {
        return Err(Refusal::HasMajority);
    }
    // After an interrupted recovery, the only data may be that of a retired node.
    let successor = hosts.known_id().and_then(|id| successor(hosts, id));
    if successor.is_some() && hosts.cluster_id().is_some() {
        return Err(Refusal::TwoClusters);
    }
    let known = successor.or(hosts.known_id());
    let logs = &hosts.remains.logs;
    let only = || logs.first().map(|log| log.cluster_id).filter(|id| logs.iter().all(|log| log.cluster_id == *id));
    let newest = known.or_else(only).and_then(|id| hosts.remains.newest_of(id)).ok_or(Refusal::NoSurvivor)?;
    hosts.remains.refuse_second_recovery(newest.cluster_id, None)?;
    let own = || hosts.remains.logs_of(newest.cluster_id);
    let is_intact = |(id, _): &&(NodeId, String)| own().any(|log| log.node == *id && log.can_vote);
    let has_majority =
        |voters: &Vec<(NodeId, String)>| voters.iter().filter(is_intact).count() >= majority(voters.len());
    match &newest.voter_sets[..] {
        [voters, ..] if newest.voter_sets.iter().all(has_majority) => {
            Err(Refusal::MajoritySurvives(voters.iter().filter(is_intact).map(|(_, name)| name.clone()).collect()))
        }
        _ => Ok(newest),
    }
}

/// The newest cluster that has replaced the one with this id, and has left a log. A colleague's context may be older.
fn successor(hosts: &Observed, id: ClusterId) -> Option<ClusterId> {
    let generations = |log: &Log| {
        let record = log.record.as_ref().filter(|record| record.cluster_id == Some(log.cluster_id.to_string()))?;
        record.files.replaced.iter().rev().position(|replaced| *replaced == id.to_string())
    };
    hosts
        .remains
        .logs
        .iter()
        .filter(|log| generations(log).is_some())
        .max_by_key(|log| generations(log))
        .map(|log| log.cluster_id)
}

fn recover(
    spec: &Spec,
    hosts: &Observed,
    source: &Log,
    consequences: &mut Consequences,
    done: &[Action],
) -> Result<Plan, Refusal> {
    let mut plan = Plan { checks: vec![Check::BackupFile { is_repeated: false }], ..Plan::default() };
    ask(&mut plan, hosts, source);
    let may_work = done.is_empty() && (hosts.is_any_running() || hosts.silent().next().is_some());
    plan.warnings.extend((may_work && hosts.has_majority.is_none()).then_some(Warning::MajorityUnknown));
    // The source stays as it is until the new cluster has its data, unless there is no other host.
    let voters = spec.nodes.iter().zip(hosts.listed()).filter(|(node, _)| node.role == MemberRole::Voter);
    let is_source = |site: &Site| site.route.destination == source.route.destination;
    let (first, site) =
        voters.min_by_key(|(_, site)| (is_source(site), site.record.is_some())).expect("there is a voter");
    plan.refuse(creation::unlisted_directories(hosts, [site].into_iter().filter(|site| is_source(site))));
    creation::check_hosts(&mut plan, hosts, spec)?;
    let release = match source.record.as_ref().filter(|_| hosts.cluster_id().is_none() && is_source(site)) {
        // An interrupted run has disabled the only survivor.
        Some(record) if record.files.serial > 0 => record.release.clone(),
        _ => releases::for_new_node(&mut plan, hosts, site, done)?,
    };
    plan.checks.push(Check::Replacement { ended: Some(source.cluster_id) });

    let mut stopped = hosts.clone();
    let is_stopped_first = |other: &Site| other.is_running() || other.route == site.route && other.has_process();
    let running = routes(hosts.sites.iter().filter(|site| is_stopped_first(site)));
    if !running.is_empty() {
        // The logs may have grown until the stop, so the source is chosen again.
        plan.actions.extend([Action::Site(SiteAction::Stop(running)), Action::Observe]);
        for site in &mut stopped.sites {
            if let SiteState::Member(node) = &mut site.state {
                node.process = None;
            }
        }
    }
    plan.push(SiteAction::SaveSurvivor { route: source.route.clone(), directory: source.directory.clone() });
    if site.record.is_some() {
        let hash = release.former.as_ref().unwrap_or(&release.binary).hash.clone();
        plan.push(SiteAction::TryBackup { route: site.route.clone(), hash });
    }
    // As late as possible, because the old cluster needs its witness if the recovery fails before this.
    plan.actions.append(&mut consequences.actions);
    plan.questions.append(&mut consequences.questions);
    if site.record.is_some() {
        make_room(&mut plan, hosts, site, source);
    }
    consequences.move_to(&mut plan);
    let new = NewNode {
        route: site.route.clone(),
        data_dir: site.data_dir(&spec.cluster),
        config: addresses::resolve(site, &first.own)?,
        release,
        files: inherited_files(hosts, spec, source),
        origin: Origin::Backup,
        cofounders: Vec::new(),
    };
    let AppliedFiles { applied, unfinished, .. } = hosts.files();
    plan.warnings.extend((hosts.cluster_id().is_none() && applied.is_empty()).then_some(Warning::MayHaveMoved));
    plan.unknowns.extend((applied.is_empty() || !unfinished.is_empty()).then_some(Warning::SettingsUnknown));
    plan.unknowns.extend(old_nodes::warn_if_unvisited(hosts));
    let clients: FlatSettings =
        new.files.applied.clone().into_iter().filter(|(key, _)| declared::is_key(key)).collect();
    creation::create(&mut plan, stopped, spec, new, clients, done)?;
    Ok(plan)
}

/// Stops the old node on the host of the first new one for good.
fn make_room(plan: &mut Plan, hosts: &Observed, site: &Site, source: &Log) {
    if matches!(site.state, SiteState::Replaced(_)) {
        old_nodes::give_up(plan, hosts, &[site]);
    }
    // `old_nodes` saves the other forked logs later, but the new node takes the place of this one.
    let on_this_host = hosts.remains.forked_from(source).filter(|log| log.route.destination == site.route.destination);
    let kept = [(source.cluster_id.to_string(), source.outline.clone())].into();
    old_nodes::save_missing_writes(plan, on_this_host, &kept);
    plan.warnings.push(Warning::UnitRemoved(site.route.clone()));
    plan.push(SiteAction::Disable(routes([site])));
}

fn ask(plan: &mut Plan, hosts: &Observed, source: &Log) {
    let lost = hosts.remains.unseen(source.cluster_id, &source.voter_sets);
    plan.ask(Question::Recover { source: source.route.clone(), directory: source.directory.clone(), lost });
    if source.is_retired {
        plan.ask(Question::RetiredSource(source.route.clone()));
    }
    for log in hosts.remains.forked_from(source) {
        let writes = MissingWrites::OtherHistory;
        plan.ask(Question::GiveUp { route: log.route.clone(), directory: log.directory.clone(), writes });
    }
    hosts.silent().for_each(|site| plan.ask(Question::LeaveBehind(site.route.clone())));
    hosts.nodes().for_each(|(site, _)| plan.ask(Question::SetAside(site.route.clone())));
    hosts.listed().for_each(|site| changes::ask_about_host(plan, hosts, site));
    let damaged =
        hosts.remains.logs_of(source.cluster_id).filter_map(|log| Some((log.route.clone(), log.damage.clone()?)));
    let unreadable = hosts.remains.unreadable.iter().cloned().chain(damaged);
    plan.warnings.extend(unreadable.map(|(route, cause)| Warning::LogUnreadable(route, cause)));
}

/// The newest note about the files that were applied to the old cluster.
fn last_files(hosts: &Observed, source: &Log) -> AppliedFiles {
    let of_source = source
        .record
        .as_ref()
        .filter(|record| hosts.cluster_id().is_none() && record.files.serial >= hosts.files().serial);
    of_source.map_or_else(|| hosts.files(), |record| record.files.clone())
}

/// The new cluster inherits the applied files. So only edits change its settings, and values from `config set` stay.
fn inherited_files(hosts: &Observed, spec: &Spec, source: &Log) -> AppliedFiles {
    // A witness belongs to one cluster.
    let mut files = AppliedFiles { witness: None, ..last_files(hosts, source) };
    files.applied.insert(WITNESS.key.to_owned(), WITNESS.text(&None));
    let old_nodes = old_nodes::of_cluster(hosts, source.cluster_id, &files);
    AppliedFiles { is_creating: true, is_recovered: true, restored: None, old_nodes, ..files }
        .succeeded(Some(source.cluster_id), Some((source.cluster_id, &source.outline)))
        .begun(&spec.facts())
}

#[cfg(test)]
mod tests {
    use raftctl_raft::LogId;

    use super::*;
    use crate::host_record::{Binary, HostRecord, Release};
    use crate::plan::site::Route;

    #[test]
    fn a_context_from_before_an_earlier_recovery_does_not_select_the_data_that_was_set_aside() {
        let (old, new) = (ClusterId(1), ClusterId(2));
        let mut record = HostRecord::new("prod", "n1", "/data".into(), Release::of(Binary::default()));
        (record.cluster_id, record.files.replaced) = (Some(new.to_string()), vec![old.to_string()]);
        let route = Route::new("n1", "h1", true);
        let log = |cluster_id| Log {
            record: Some(record.clone()),
            can_vote: false,
            ..Log::example(&route, cluster_id, NodeId(1), LogId::new(1, 1))
        };
        let mut hosts =
            Observed { context_id: Some(old.to_string()), ..Observed::new("prod", crate::inventory::Placement::Hosts) };
        hosts.remains.logs = vec![log(old), log(new)];
        assert_eq!(source(&hosts).unwrap().cluster_id, new);
    }

    #[test]
    fn a_survivor_with_another_history_is_named() {
        let log = |node: u64, last: LogId| {
            let route = Route::new(&format!("n{node}"), &format!("h{node}"), true);
            let mut log = Log::example(&route, ClusterId(1), NodeId(node), last);
            log.outline.commit = last.index.0;
            log
        };
        let mut hosts = Observed::new("prod", crate::inventory::Placement::Hosts);
        hosts.remains.logs = vec![log(1, LogId::new(9, 3)), log(2, LogId::new(20, 2)), log(3, LogId::new(4, 1))];
        let mut plan = Plan::default();
        ask(&mut plan, &hosts, source(&hosts).unwrap());
        let forked = &hosts.remains.logs[1];
        let writes = MissingWrites::OtherHistory;
        let expected = Question::GiveUp { route: forked.route.clone(), directory: forked.directory.clone(), writes };
        assert_eq!(plan.questions[1..], [expected]);
    }
}
