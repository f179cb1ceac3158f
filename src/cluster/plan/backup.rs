//! Adds to a plan what a `backup:` section needs: a check of the store, and the delivery of its secrets to hosts.

use super::action::{Action, Check, SiteAction};
use super::finding::{Refusal, Warning};
use super::observed::Observed;
use super::site::{Route, Site, routes};
use super::steps::Description;
use super::{Plan, has_created};
use crate::host_record::{Binary, Release};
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
    let place = plan.checks.iter().take_while(|check| !matches!(check, Check::Replacement(_))).count();
    if hosts.policy().shares_machine {
        let continues = !has_created(&plan.actions);
        if is_edited || !continues {
            plan.checks.insert(place, Check::Store { routes: Vec::new(), continues });
        }
        return plan;
    }
    let needs_secrets = is_edited || new_nodes().next().is_some() || hosts.files().is_creating;
    if let Some(cause) = hosts.missing_backup_secret.as_ref().filter(|_| !needs_secrets) {
        plan.warnings.push(Warning::BackupNotChecked(cause.clone()));
        return plan;
    }
    plan.checks.insert(place, Check::Store { routes: routes(hosts.listed()), continues: continues(&plan, done) });
    deliver(plan, hosts, done)
}

/// The store may be lost with the machines, which must not prevent a recovery.
pub(super) fn for_recovery(mut plan: Plan, hosts: &Observed, done: &[Action]) -> Plan {
    plan.checks.push(Check::Store { routes: Vec::new(), continues: false });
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
        let created: Vec<Route> =
            plan.actions.iter().filter_map(Action::new_node).map(|new| new.route.clone()).collect();
        let stays =
            |site: &Site| site.route.is_listed && site.is_member(hosts.config()) && !created.contains(&site.route);
        let members = || hosts.nodes().filter(|(site, _)| stays(site));
        plan.refuse(members().find_map(|(site, node)| refuse_old(&site.route, &node.release)));
        plan.actions.insert(0, Action::Site(SiteAction::DeliverSecrets(routes(members().map(|(site, _)| site)))));
    }
    for action in core::mem::take(&mut plan.actions) {
        plan.refuse(action.new_node().and_then(|new| refuse_old(&new.route, &new.release)));
        let delivery = action.new_node().map(|new| Action::Site(SiteAction::DeliverSecrets(vec![new.route.clone()])));
        plan.actions.extend([action].into_iter().chain(delivery));
    }
    plan
}

fn refuse_old(route: &Route, release: &Release) -> Option<Refusal> {
    let is_old = release.former.iter().chain([&release.binary]).any(Binary::is_before_0_3);
    is_old.then(|| Refusal::BinaryLacksBackup(route.clone()))
}
