//! Replaces a member that cannot repair itself with a new node of the same name, on the same site.
//!
//! Its data is never deleted. It is set aside only while the others accept writes without it, which shows that they have
//! every acknowledged write. A node that still runs leaves first, under the rules of any other removal.

use core::net::SocketAddr;
use std::borrow::Cow;

use raftctl_raft::quorum::{Tally, tally};
use raftctl_raft::{Config, NodeId};

use super::Plan;
use super::action::{Action, Change, Condition, SiteAction};
use super::finding::{Refusal, Warning};
use super::observed::Observed;
use super::site::Site;
use super::steps::{Step, Steps};
use crate::host_record::AppliedFiles;
use crate::spec::{NodeConfig, OF_NODE, Spec, address_matches};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedNode {
    pub id: NodeId,
    pub name: String,
    pub cause: String,
    /// A node with a wrong state still votes, so the majority may depend on it.
    pub is_running: bool,
}

/// The same observation with only those damaged nodes that a plan for this file replaces. It treats the others like any
/// node, so their starts report the damage.
pub(super) fn replaceable<'a>(observed: &'a Observed, spec: &Spec, done: &[Action]) -> Cow<'a, Observed> {
    if observed.damaged.is_empty() {
        return Cow::Borrowed(observed);
    }
    let is_replaceable = |node: &DamagedNode| {
        let member = observed.known_config().and_then(|config| config.member_named(&node.name));
        let is_on_its_site = observed.nodes().any(|(site, found)| site.route.is_listed && found.id == node.id);
        // The directory of a local node may be gone.
        let was_here = observed.policy().shares_machine && !node.is_running;
        member.is_some_and(|member| member.id == node.id)
            && (is_on_its_site || was_here)
            && spec.nodes.iter().any(|wanted| wanted.name == node.name)
            && !observed.run_by_hand.contains(&node.name)
            // A bad disk would damage one new node after the other.
            && done.iter().filter_map(Action::new_node).all(|new| new.route.node != node.name)
    };
    let mut selected = observed.clone();
    selected.damaged.retain(|node| is_replaceable(node) && may_have_leader(observed));
    Cow::Owned(selected)
}

/// Nothing is known against a member that has no site here.
fn is_sound(observed: &Observed, id: NodeId) -> bool {
    !observed.is_damaged(id) && observed.nodes().all(|(site, node)| node.id != id || site.is_usable())
}

fn may_have_leader(observed: &Observed) -> bool {
    let votes = |id| is_sound(observed, id) || observed.damaged.iter().any(|node| node.id == id && node.is_running);
    let is_won = |config: &Config| {
        tally(config, None, |id| Some(votes(id))) == Tally::Won
            || config.is_pair_with_witness() && config.voters.iter().any(|id| votes(*id))
    };
    observed.leader.is_ok() || observed.known_config().is_some_and(is_won)
}

/// A new node needs a good state to copy.
pub(super) fn refuse_last_copy(observed: &Observed) -> Option<Refusal> {
    let has_good_state = observed.config()?.voters.iter().any(|id| is_sound(observed, *id));
    (!observed.damaged.is_empty() && !has_good_state).then_some(Refusal::NoGoodState)
}

/// Locally, only an edit adds a node. So the damaged nodes count as edits until the file is applied, in case the command
/// is interrupted while they are no members.
pub(super) fn as_edits(files: &AppliedFiles, observed: &Observed, spec: &Spec) -> AppliedFiles {
    if observed.damaged.is_empty() || observed.policy().file_places_members {
        return files.clone();
    }
    let names = spec.nodes.iter().map(|node| node.name.as_str());
    let others: Vec<&str> = names.filter(|name| observed.damaged_named(name).is_none()).collect();
    let mut facts = spec.facts();
    facts.insert("nodes".to_owned(), others.join(" "));
    files.begun(&facts)
}

/// Lets local successors keep what the file leaves open: free ports, which clients know by now, and the directory of the
/// program.
pub(super) fn keep_choices(steps: &mut Steps, observed: &Observed) {
    for step in steps.changes.iter_mut().filter(|_| observed.policy().shares_machine) {
        let Step::Join(new) = step else { continue };
        let Some(old) = observed.damaged_named(&new.name).and_then(|node| config_of(observed, node.id)) else {
            continue;
        };
        let wanted = &mut new.config;
        let fits = |listen: SocketAddr| wanted.listen.is_none_or(|wanted| address_matches(listen, wanted));
        if wanted.advertise.is_none() && old.listen.is_some_and(fits) {
            wanted.listen = old.listen;
        }
        for setting in OF_NODE.iter().filter(|setting| ["http", "etcd"].contains(&setting.key)) {
            if setting.matches(&old, wanted) {
                setting.copy(wanted, &old);
            }
        }
        let mut programs = observed.nodes().filter_map(|(_, node)| node.config.program.as_ref());
        if let Some(program) = &mut wanted.program
            && let Some(same) = programs.find(|other| other.command == program.command)
        {
            program.directory.clone_from(&same.directory);
        }
    }
}

/// The settings of a member. If its file is lost, the cluster still knows two of its addresses.
fn config_of(observed: &Observed, id: NodeId) -> Option<NodeConfig> {
    if let Some((_, node)) = observed.nodes().find(|(_, node)| node.id == id) {
        return Some(node.config.clone());
    }
    let config = observed.known_config()?;
    let etcd = config.client_url(id).and_then(|url| url.parse().ok());
    Some(NodeConfig { listen: config.member(id)?.address.parse().ok(), etcd, ..NodeConfig::default() })
}

/// Frees the site of a damaged node. `replaces`: the member whose vote the new node is to get. Returns that member, unless
/// it has left by then.
pub(super) fn make_room(
    plan: &mut Plan,
    observed: &Observed,
    site: &Site,
    old: &DamagedNode,
    replaces: Option<NodeId>,
) -> Option<NodeId> {
    let leaving = observed.damaged.iter().map(|node| node.name.clone()).collect();
    let removal = Action::Change { change: Change::Remove(old.name.clone()), leaving };
    if old.is_running {
        plan.push(Action::Await(Condition::GoodState));
        plan.push(removal.clone());
    }
    plan.push(Action::Await(Condition::GoodState));
    plan.warnings.extend(site.record.is_some().then(|| Warning::UnitRemoved(site.route.clone())));
    plan.push(SiteAction::SetAside { route: site.route.clone(), id: old.id });
    // A learner has no vote to pass on.
    if !old.is_running && replaces != Some(old.id) {
        plan.push(removal);
    }
    replaces.filter(|id| !old.is_running || *id != old.id)
}
