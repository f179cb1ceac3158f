//! Compares an edited cluster file with the cluster, and finds the differences.
//!
//! Only values that the user has edited since the file was last applied are changed in the cluster. Other values differ
//! if `scale`, `join` or `node --listen` has changed the cluster: these differences are reported, and the cluster keeps
//! its values. But a local node that has joined in place of another one gets the file's value wherever it has the default.

use core::net::SocketAddr;

use super::counted::is_resized;
use super::order::NodeUpdate;
use super::steps::{JoiningNode, Risk};
use crate::declared;
use crate::present::{CurrentMember, PresentState};
use crate::record::{FlatSettings, node_names};
use crate::spec::{
    MemberRole, NodeConfig, NodeSpec, OF_NODE, Setting, Spec, address_matches, is_shared, with_advertised_port,
};

/// The effect of a change on the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cost {
    /// No node restarts.
    Nothing,
    Members,
    Restart,
}

/// A value that differs between the cluster file and the cluster.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Difference {
    /// Key in the file: `http`, `nodes.n2.listen`, `nodes.n4`.
    pub key: String,
    /// The value in the cluster, if there is one.
    pub was: Option<String>,
    /// The value in the file, if there is one.
    pub is: Option<String>,
    /// Whether a user has changed this value in the file. Otherwise, the cluster was changed, and keeps its value.
    pub edited: bool,
    pub cost: Cost,
    /// The nodes with this difference; empty for a setting of the whole cluster.
    pub nodes: Vec<String>,
    /// The variables in the value in the file. If the user has not changed the text of the file, one of them has
    /// changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub variables: Vec<String>,
}

/// The value in the cluster for a member whose data is not where the file places its node.
const LOST: &str = "not on the host in the file";

/// The same for a member that cannot repair itself.
const DAMAGED: &str = "damaged";

impl Difference {
    pub fn is_of_damaged_member(&self) -> bool {
        self.cost == Cost::Members && self.key != "nodes" && self.was.as_deref() == Some(DAMAGED)
    }

    /// Whether a new node takes the place of the member with its name, because that is lost or on another host.
    pub fn replaces_member(&self) -> bool {
        self.was.as_deref() == Some(LOST)
    }
}

/// Keys for the addresses of a node; each node has its own values.
const ADDRESSES: [&str; 2] = ["listen", "advertise"];

/// Finds a setting in the table, which has all keys of `NodeConfig` except `ADDRESSES`.
fn setting(key: &str) -> &'static Setting<NodeConfig> {
    OF_NODE.iter().find(|setting| setting.key == key).expect("it is a setting of a node")
}

impl NodeConfig {
    /// Whether this configuration has the desired value of this key.
    fn matches(&self, desired: &NodeConfig, key: &str) -> bool {
        match key {
            "listen" => desired.listen.is_none_or(|desired| self.listen.is_some_and(|is| address_matches(is, desired))),
            "advertise" => self.advertised() == desired.advertise.clone().or_else(|| self.address()),
            _ => setting(key).matches(self, desired),
        }
    }

    pub(super) fn address(&self) -> Option<String> {
        self.listen.map(|address| address.to_string())
    }

    /// The address at which others connect.
    pub fn advertised(&self) -> Option<String> {
        self.advertise.clone().or_else(|| self.address())
    }

    fn take(&mut self, desired: &NodeConfig, key: &str) {
        match key {
            "listen" => {
                self.listen = desired.listen.map(|listen| with_advertised_port(listen, desired.advertise.as_deref()));
            }
            "advertise" => {
                self.advertise.clone_from(&desired.advertise);
                // Without a fixed listen port, the node listens on the port that it now advertises.
                if desired.advertise.is_some() && desired.listen.is_none_or(|listen| listen.port() == 0) {
                    let any = self.listen.map(|listen| SocketAddr::new(listen.ip(), 0));
                    self.listen = any.map(|any| with_advertised_port(any, desired.advertise.as_deref()));
                }
            }
            _ => setting(key).copy(self, desired),
        }
    }

    fn text(&self, key: &str) -> Option<String> {
        match key {
            "listen" => self.address(),
            "advertise" => self.advertised(),
            _ => Some(setting(key).text(self)),
        }
    }
}

/// Defaults of older versions. Files that those versions applied contain these values, although no user wrote them.
const FORMER_DEFAULTS: [(&str, &str); 2] = [("storage.snapshot_every", "100000"), ("limits.max_value_size", "1MiB")];

/// Compares the cluster with a description. Only a file that was edited since it was last applied leads to changes.
pub(super) fn find(spec: &Spec, present: &PresentState) -> Found {
    let comparison = Comparison { before: present.earlier_files.iter().collect(), spec, now: spec.facts(), present };
    let mut found = Found::default();
    comparison.members(&mut found);
    comparison.roles(&mut found);
    comparison.configs(&mut found);
    found.settings = comparison.settings(&mut found);
    comparison.clients(&mut found);
    for one in found.differences.iter_mut().filter(|one| one.edited) {
        one.variables = spec.variables_of(&one.key).to_vec();
    }
    found
}

/// The value of a key in a file for one node: the node's own value, or the one for all nodes.
fn value_in<'a>(facts: &'a FlatSettings, node: &str, key: &str) -> Option<&'a String> {
    facts.get(&key_of(node, key)).or_else(|| facts.get(key))
}

fn key_of(node: &str, key: &str) -> String {
    format!("nodes.{node}.{key}")
}

struct Comparison<'a> {
    /// The file that was applied last, then those whose application was begun and not finished.
    before: Vec<&'a FlatSettings>,
    spec: &'a Spec,
    now: FlatSettings,
    present: &'a PresentState,
}

/// The differences, and what has to change because of them.
#[derive(Default)]
pub(super) struct Found {
    pub differences: Vec<Difference>,
    pub promoted: Vec<String>,
    pub demoted: Vec<String>,
    pub joining: Vec<JoiningNode>,
    pub removed: Vec<String>,
    pub updates: Vec<NodeUpdate>,
    /// New values of cluster-wide settings.
    pub settings: FlatSettings,
    /// Who loses all access through them.
    pub locked_out: Vec<String>,
    /// What the continuous backup loses through `updates`.
    pub backup_risk: Option<Risk>,
}

impl Found {
    /// Adds a difference. If several nodes have the same difference, it is listed once, with all their names.
    fn add(&mut self, difference: Difference) {
        let is_same = |one: &&mut Difference| {
            (&one.key, &one.was, &one.is, one.edited)
                == (&difference.key, &difference.was, &difference.is, difference.edited)
        };
        match self.differences.iter_mut().find(is_same) {
            Some(one) => {
                one.nodes.extend(difference.nodes);
                if difference.cost == Cost::Restart {
                    one.cost = Cost::Restart;
                }
            }
            None => self.differences.push(difference),
        }
    }

    /// Cancels the separate removal of a member, because a new node replaces it.
    fn cancel_removal(&mut self, name: &str) {
        self.removed.retain(|removed| removed != name);
        self.differences.retain(|one| one.key != format!("nodes.{name}"));
    }

    fn add_membership(&mut self, key: String, was: Option<String>, is: Option<String>, edited: bool, node: &str) {
        let cost = if edited { Cost::Members } else { Cost::Nothing };
        self.add(Difference { key, was, is, edited, cost, nodes: vec![node.to_owned()], variables: Vec::new() });
    }
}

impl Comparison<'_> {
    fn member(&self, name: &str) -> Option<&CurrentMember> {
        self.present.members.iter().find(|one| one.name == name)
    }

    fn wanted(&self, name: &str) -> Option<&NodeSpec> {
        self.spec.nodes.iter().find(|node| node.name == name)
    }

    /// Whether a user has changed the value in the file; none if no file has ever set it.
    fn is_edited(&self, node: &str, key: &str) -> Option<bool> {
        let now = value_in(&self.now, node, key);
        let is_set = self.spec.given.contains(key) || self.now.contains_key(&key_of(node, key));
        let is_former_default = |was: &str| FORMER_DEFAULTS.contains(&(key, was));
        let edits = self.before.iter().map(|facts| {
            let was = value_in(facts, node, key).filter(|_| node_names(facts).contains(&node));
            let was = was.filter(|was| is_set || !is_former_default(was));
            if was.is_some() { Some(was != now) } else { is_set.then_some(true) }
        });
        edits.max().flatten()
    }

    /// The value in the file before the edit.
    fn applied(&self, node: &str, key: &str) -> Option<String> {
        let now = value_in(&self.now, node, key);
        let listed = self.before.iter().filter(|facts| node_names(facts).contains(&node));
        listed.filter_map(|facts| value_in(facts, node, key)).find(|was| Some(*was) != now).cloned()
    }

    /// Finds the nodes that have to join or to leave.
    fn members(&self, found: &mut Found) {
        let is_resized = is_resized(self.spec, self.present);
        let was_listed = |name: &str| self.before.iter().any(|facts| node_names(facts).contains(&name));
        let was_always_listed = |name: &str| self.before.iter().all(|facts| node_names(facts).contains(&name));
        let word = |role: MemberRole| Some(role.word().to_owned());
        for one in self.present.members.iter().filter(|one| self.wanted(&one.name).is_none()) {
            // As with `scale`, a voter that has joined from another machine stays.
            let is_extra_voter = is_resized && one.role == Some(MemberRole::Voter) && one.config.is_some();
            let edited = was_listed(&one.name) || is_extra_voter;
            if edited {
                found.removed.push(one.name.clone());
            }
            let role = one.role.unwrap_or_default();
            found.add_membership(format!("nodes.{}", one.name), word(role), None, edited, &one.name);
        }
        for (place, node) in self.spec.nodes.iter().enumerate() {
            let present = self.member(&node.name);
            if present.is_some_and(|one| !one.is_pending_voter && !one.is_lost) {
                continue;
            }
            // This node is joining on another machine. The cluster itself then removes the member that the node
            // replaces.
            if let Some(one) = present.filter(|one| one.config.is_none()) {
                one.replaces.iter().for_each(|old| found.cancel_removal(old));
                continue;
            }
            let edited = present.is_some() || is_resized || !was_always_listed(&node.name);
            // If no member answers, the node may run on another machine.
            if !edited && !self.present.is_complete && !self.present.removed.contains(&node.name) {
                continue;
            }
            let replaces = present.and_then(|one| one.replaces.clone()).or_else(|| {
                if present.is_some_and(|one| one.is_lost && !one.is_pending_voter) {
                    return (node.role == MemberRole::Voter).then(|| node.name.clone());
                }
                let old = node_names(self.before.first()?).get(place).copied()?;
                let votes = self.member(old).is_some_and(|one| one.role != Some(MemberRole::Learner));
                let is_free = votes && found.removed.iter().any(|name| name == old) && present.is_none();
                (is_free && node.role == MemberRole::Voter).then(|| old.to_owned())
            });
            let key = format!("nodes.{}", node.name);
            match replaces.as_ref().filter(|_| edited) {
                old if present.is_some_and(|one| one.is_damaged) => {
                    old.into_iter().for_each(|old| found.cancel_removal(old));
                    found.add_membership(key, Some(DAMAGED.to_owned()), word(node.role), true, &node.name);
                }
                Some(old) if *old == node.name => {
                    found.add_membership(key, Some(LOST.to_owned()), word(node.role), true, &node.name);
                }
                Some(old) => {
                    found.cancel_removal(old);
                    found.add_membership(
                        "nodes".to_owned(),
                        Some(old.clone()),
                        Some(node.name.clone()),
                        true,
                        &node.name,
                    );
                }
                None => found.add_membership(key, None, word(node.role), edited, &node.name),
            }
            if edited {
                let config = node.own.clone();
                found.joining.push(JoiningNode { name: node.name.clone(), role: node.role, replaces, config });
            }
        }
    }

    fn roles(&self, found: &mut Found) {
        for node in &self.spec.nodes {
            let Some(is) = self.member(&node.name).and_then(|one| one.role).filter(|is| *is != node.role) else {
                continue;
            };
            let edited = self.is_edited(&node.name, "role") == Some(true) || is_resized(self.spec, self.present);
            let (was, desired) = (Some(is.word().to_owned()), Some(node.role.word().to_owned()));
            found.add_membership(key_of(&node.name, "role"), was, desired, edited, &node.name);
            match node.role {
                _ if !edited => {}
                MemberRole::Voter => found.promoted.push(node.name.clone()),
                MemberRole::Learner => found.demoted.push(node.name.clone()),
            }
        }
    }

    /// Compares the settings with which nodes are started.
    fn configs(&self, found: &mut Found) {
        for node in &self.spec.nodes {
            let Some((one, is)) = self.member(&node.name).and_then(|one| Some((one, one.config.as_ref()?))) else {
                continue;
            };
            let (desired, mut config) = (node.own.clone(), is.clone());
            let keys = ADDRESSES.into_iter().chain(OF_NODE.iter().map(|setting| setting.key));
            for key in keys.filter(|key| !is.matches(&desired, key)) {
                let Some(edited) = self.is_edited(&node.name, key) else { continue };
                let has_default = !ADDRESSES.contains(&key) && is.matches(&NodeConfig::default(), key);
                let edited = edited || one.may_lack_file && has_default;
                if edited {
                    config.take(&desired, key);
                }
                let full = key_of(&node.name, key);
                found.add(Difference {
                    key: if self.now.contains_key(&full) || key == "advertise" { full } else { key.to_owned() },
                    was: self.applied(&node.name, key).filter(|_| edited).or_else(|| is.text(key)),
                    is: value_in(&self.now, &node.name, key).cloned(),
                    edited,
                    cost: if edited && one.is_running { Cost::Restart } else { Cost::Nothing },
                    nodes: vec![node.name.clone()],
                    variables: Vec::new(),
                });
            }
            found.backup_risk = found.backup_risk.take().or_else(|| Risk::of_backup(&is.backup, &config.backup));
            if config != *is {
                found.updates.push(NodeUpdate { name: node.name.clone(), config, is_running: one.is_running });
            }
        }
    }

    /// Compares `raft:` and `limits:`, and returns the values to change.
    fn settings(&self, found: &mut Found) -> FlatSettings {
        let mut changed = FlatSettings::new();
        for (key, now) in self.now.iter().filter(|(key, _)| is_shared(key) && !declared::is_key(key)) {
            // A file that an older version applied does not have all keys.
            let is_set = self.spec.given.contains(key);
            let is_other = |was: &String| was != now && (is_set || !FORMER_DEFAULTS.contains(&(key, was)));
            let edited = self.before.iter().any(|facts| facts.get(key).map_or(is_set, is_other));
            let was = match self.present.settings.get(key) {
                Some(in_force) => Some(in_force).filter(|was| is_other(was)),
                // An interrupted change may have set the value of any of these files.
                None => self.before.iter().filter_map(|facts| facts.get(key)).find(|was| is_other(was)),
            };
            let Some(was) = was else { continue };
            if edited {
                changed.insert(key.clone(), now.clone());
            }
            let (was, is) = (Some(was.clone()), Some(now.clone()));
            let (cost, nodes, variables) = (Cost::Nothing, Vec::new(), Vec::new());
            found.add(Difference { key: key.clone(), was, is, edited, cost, nodes, variables });
        }
        changed
    }

    /// Compares who may use the cluster. If the file says so, a client that it does not list loses its access, whoever has
    /// declared it. Without an earlier file, such a file is compared as a whole.
    fn clients(&self, found: &mut Found) {
        let in_force = Some(&self.present.settings).filter(|settings| !settings.is_empty());
        let is_whole = self.spec.declarations.is_some() && self.before.iter().any(|facts| facts.is_empty());
        for key in declared::keys_in(self.before.iter().copied().chain(in_force).chain([&self.now])) {
            let now = declared::value_in(&self.now, key);
            let other_value = |facts| Some(declared::value_in(facts, key)).filter(|value| *value != now);
            let in_earlier_file = self.before.iter().copied().find_map(other_value);
            let Some(was) = in_force.map_or(in_earlier_file, other_value) else { continue };
            let is_unlisted =
                self.spec.declarations.is_some() && declared::client_in(key).is_some() && now == declared::OFF;
            let edited = is_whole || is_unlisted || in_earlier_file.is_some();
            // A file that says nothing about clients leaves them to `config set`, or to a restore.
            if !edited && self.spec.declarations.is_none() {
                continue;
            }
            if edited {
                found.settings.insert(key.to_owned(), now.to_owned());
                found.locked_out.extend(declared::locked_out(key, was, now));
            }
            found.add(Difference {
                key: key.to_owned(),
                was: Some(declared::shown(key, was)),
                is: Some(declared::shown(key, now)),
                edited,
                cost: Cost::Nothing,
                nodes: Vec::new(),
                variables: Vec::new(),
            });
        }
    }
}
