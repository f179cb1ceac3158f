//! The words for the plans and findings of clusters on hosts. Nothing here decides what happens.

mod actions;
mod halts;
mod progress;
mod questions;
mod refusals;
mod warnings;

use raftctl_hosts::fleet::Fleet;

pub use self::actions::step;
pub use self::halts::names_binaries;
pub use self::progress::{lock_holder, notice, notice_for, running_here};
pub use raftctl_backends::hosts::listed;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::observed::Observed;
use raftctl_cluster::plan::releases::WhyFinal;
use raftctl_cluster::plan::site::{Node, Route, Site};
use raftctl_diagnostic::Failure;

use crate::Context;

/// What a message may refer to.
pub struct Words<'a> {
    pub context: &'a Context,
    pub fleet: &'a Fleet,
    pub hosts: &'a Observed,
    /// None for a command that only reads.
    pub goal: Option<&'a Goal>,
    pub backup_contents: Option<&'a str>,
    /// The cluster whose archive a recovery takes in place of the survivor's data.
    pub archive: Option<raftctl_raft::ClusterId>,
    pub leader_failure: Option<Failure>,
    pub start_failure: Option<Failure>,
}

impl<'a> Words<'a> {
    pub fn new(context: &'a Context, fleet: &'a Fleet) -> Words<'a> {
        Words {
            context,
            fleet,
            hosts: &fleet.hosts,
            goal: None,
            backup_contents: None,
            archive: None,
            leader_failure: None,
            start_failure: None,
        }
    }

    fn node(&self, route: &Route) -> Option<&'a Node> {
        self.hosts.at(route).and_then(Site::any_node)
    }

    /// The binary of a node's service.
    fn binary(&self, route: &Route) -> String {
        self.node(route).map(|node| node.release.binary.to_string()).unwrap_or_default()
    }

    /// The name of the binary that this command would install on a host.
    fn offer(&self, route: &Route) -> &'a str {
        self.hosts.at(route).and_then(|site| site.host.offer.as_ref()).map_or("this binary", |offer| &offer.shown)
    }

    fn directory(&self, route: &Route) -> String {
        let record = self.hosts.at(route).and_then(|site| site.record.as_ref());
        record.map(|record| record.data_dir.display().to_string()).unwrap_or_default()
    }

    fn why_empty(&self, route: &Route) -> String {
        self.hosts.at(route).map(Site::why_empty).unwrap_or_default()
    }

    /// The binaries of the nodes, such as `n1 n2: 0.2.0 (build 1f0c); n3: 0.1.0 (build unknown)`.
    pub fn who_runs_what(&self) -> String {
        let mut groups: Vec<(String, String)> = Vec::new();
        for (_, node) in self.hosts.nodes() {
            let binary = node.release.binary.to_string();
            match groups.iter_mut().find(|(_, known)| *known == binary) {
                Some((names, _)) => names.push_str(&format!(" {}", node.name)),
                None => groups.push((node.name.clone(), binary)),
            }
        }
        groups.iter().map(|(names, binary)| format!("{names}: {binary}")).collect::<Vec<_>>().join("; ")
    }

    /// Says that a node is no member, and where the member of its name is.
    fn no_longer_member(&self, route: &Route) -> String {
        let successor = self.hosts.config().and_then(|config| config.member_named(&route.node));
        let successor = successor.map(|member| format!("; the member {} is at {}", member.name, member.address));
        format!("{route} is no longer a member{}", successor.unwrap_or_default())
    }
}

fn why_final(why: &WhyFinal) -> String {
    match why {
        WhyFinal::NoFormerBinary(route) => {
            format!(
                "{route} has no former binary: --finish has begun, it was upgraded by hand, or its record was deleted"
            )
        }
        WhyFinal::FinishBegun => "--finish has begun".to_owned(),
        WhyFinal::NewerLog { in_force, binary } => {
            format!("the log has entry version {in_force}, which {binary} does not understand")
        }
    }
}

const ETCD_ON_IPV6: &str =
    "write `[::]` in place of `0.0.0.0` in `etcd`, or give the nodes IPv4 addresses with `listen`";

fn etcd_unreachable(route: &Route) -> String {
    format!("{route} has an IPv6 address, but its etcd port listens only on IPv4")
}

#[cfg(test)]
mod tests;
