//! Adds to a plan what a `backup:` section needs: a check of the store, and the delivery of its secrets to hosts.

use raftctl_archive::store::is_same_but_for_files;
use raftctl_storage::layout::BackupConfig;

use super::action::{Action, Check, SiteAction};
use super::differences::{Cost, Difference};
use super::finding::Warning;
use super::observed::Observed;
use super::site::{Node, Route, Site, routes};
use super::steps::Description;
use super::{Plan, has_created};
use crate::spec::is_of_backup;

/// The files with the secrets may have changed without the cluster file, so each run checks and delivers them. Local
/// nodes read those files themselves. Only their new settings are checked, so that they start while the store is down.
pub(super) fn for_file(mut plan: Plan, description: &Description, hosts: &Observed, done: &[Action]) -> Plan {
    let spec = &description.spec;
    if spec.common.backup.to.is_none() {
        return plan;
    }
    let is_edited = plan.steps.differences.iter().any(|found| found.edited && is_of_backup(&found.key));
    let new_nodes = || plan.actions.iter().filter_map(Action::new_node);

    // The decision reads the store, and the check of the store explains better why it cannot be used.
    let place = plan.checks.iter().take_while(|check| !matches!(check, Check::Replacement { .. })).count();
    if hosts.policy().shares_machine {
        let continues = !has_created(&plan.actions);
        if is_edited || !continues {
            plan.checks.insert(place, Check::Store { routes: Vec::new(), continues, members: Vec::new() });
        }
        return plan;
    }
    let needs_secrets = is_edited || new_nodes().next().is_some() || hosts.files().is_creating;
    if let Some(cause) = hosts.missing_backup_secret.as_ref().filter(|_| !needs_secrets) {
        plan.warnings.push(Warning::BackupNotChecked(cause.clone()));
        return plan;
    }
    let continues = continues(&plan, done);
    let mut members = Vec::new();
    if let Some(changed) =
        hosts.changed_secrets.as_ref().filter(|_| continues && !is_edited && !hosts.files().is_creating)
    {
        // New secrets need a store that accepts them, unless the cluster needs other work.
        let has_work = !plan.steps.changes.is_empty() || !plan.steps.start.is_empty() || !done.is_empty();
        if changed.key.is_empty() && (changed.credentials.is_empty() || has_work) {
            members = staying_members(&plan, hosts);
        }
        let found = [("backup.key", &changed.key), ("backup.credentials", &changed.credentials)];
        plan.steps.differences.extend(found.into_iter().filter_map(|(key, nodes)| difference(key, nodes)));
    }
    plan.checks.insert(place, Check::Store { routes: routes(hosts.listed()), continues, members });
    deliver(plan, hosts, done)
}

fn difference(key: &str, nodes: &[String]) -> Option<Difference> {
    (!nodes.is_empty()).then(|| Difference {
        key: key.to_owned(),
        was: Some(format!("the copy on {}", nodes.join(" "))),
        is: Some("the file on this machine".to_owned()),
        edited: true,
        cost: Cost::Nothing,
        nodes: nodes.to_vec(),
        variables: Vec::new(),
    })
}

impl Observed {
    /// The `wanted` settings as this node gets them. Where the secrets lie on this machine is no property of the cluster,
    /// so a member keeps its paths, and a new node takes those of the members. Their addresses then stay equal.
    pub fn backup_of(&self, name: &str, wanted: &BackupConfig) -> BackupConfig {
        let members = self.nodes().filter(|(site, _)| site.route.is_listed && site.is_member(self.config()));
        let address = wanted.to.as_deref().unwrap_or_default();
        let has_address =
            |node: &&Node| node.config.backup.to.as_ref().is_some_and(|own| is_same_but_for_files(own, address));
        let model = members.map(|(_, node)| node).filter(has_address).min_by_key(|node| node.name != name);
        let Some(Node { name, config, .. }) = model else { return wanted.clone() };
        let BackupConfig { to, key_file, old_key_file, .. } = (*config.backup).clone();
        match &self.changed_secrets {
            Some(changed) if !changed.key.contains(name) => {
                BackupConfig { to, key_file, old_key_file, ..wanted.clone() }
            }
            _ => BackupConfig { to, ..wanted.clone() },
        }
    }
}

/// The listed members that this plan does not replace.
fn staying_members(plan: &Plan, hosts: &Observed) -> Vec<Route> {
    let is_created = |site: &Site| plan.actions.iter().filter_map(Action::new_node).any(|new| new.route == site.route);
    let stays = |site: &&Site| site.route.is_listed && site.is_member(hosts.config()) && !is_created(site);
    routes(hosts.nodes().map(|(site, _)| site).filter(stays))
}

/// The store may be lost with the machines, which must not prevent a recovery.
pub(super) fn for_recovery(mut plan: Plan, hosts: &Observed, done: &[Action]) -> Plan {
    plan.checks.push(Check::Store { routes: Vec::new(), continues: false, members: Vec::new() });
    deliver(plan, hosts, done)
}

/// Whether the cluster is older than this run.
fn continues(plan: &Plan, done: &[Action]) -> bool {
    !has_created(&plan.actions) && !has_created(done)
}

/// Present members get the secrets, too, because an interrupted run may have created them without.
fn deliver(mut plan: Plan, hosts: &Observed, done: &[Action]) -> Plan {
    if continues(&plan, done)
        && !done.iter().any(|action| matches!(action, Action::Site(SiteAction::DeliverSecrets(_))))
    {
        let members = staying_members(&plan, hosts);
        plan.actions.insert(0, Action::Site(SiteAction::DeliverSecrets(members)));
    }
    for action in core::mem::take(&mut plan.actions) {
        let delivery = action.new_node().map(|new| Action::Site(SiteAction::DeliverSecrets(vec![new.route.clone()])));
        plan.actions.extend([action].into_iter().chain(delivery));
    }
    plan
}
