//! The warnings of plans for hosts. Each has a kind, by which scripts recognise it in JSON.

use raftctl_cluster::make::AUTHORITY_DIRECTORY;
use raftctl_cluster::plan::finding::Warning;
use raftctl_cluster::plan::observed::NoLeader;
use raftctl_cluster::plan::site::SiteState;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_hosts::fleet::Machine;

use super::{ETCD_ON_IPV6, Words, etcd_unreachable, listed, why_final};
use crate::local::clusters::findings::general_warning;
use crate::terminal::plan::Finding;

impl Words<'_> {
    // Long because it is the table of all warnings.
    pub fn warning(&self, warning: &Warning) -> Vec<Finding> {
        let cluster = &self.hosts.cluster;
        let advise = |kind, advice: Advice| vec![Finding::advice(kind, advice)];
        let warn = |kind, advice: Advice| vec![Finding::warning(kind, advice)];
        let upgrade = |options| raftctl("cluster upgrade").with(options);
        let (kind, message) = match warning {
            Warning::NotInForce(_) | Warning::SettingReset { .. } => {
                return general_warning(warning).into_iter().collect();
            }
            Warning::UnitRemoved(route) => {
                return self.fleet.at(route).ok().and_then(unit_removed).into_iter().collect();
            }
            Warning::DataLeft(route) => return self.fleet.at(route).map(data_left).unwrap_or_default(),
            Warning::SettingsUnknown => (
                "not-checked",
                format!("the settings of {cluster} can only be compared with the file after the recovery"),
            ),
            Warning::NotCompared => (
                "not-checked",
                format!("{cluster} has no leader: its members, their roles and its settings were not checked"),
            ),
            Warning::CreationResumed => (
                "creation-resumed",
                format!(
                    "continuing the interrupted creation of {cluster}: its data stays as it is, and the backup is not \
                     restored again\nonly the first attempt has said which writes of the old cluster it has\n\
                     its nodes get the binary of the first attempt; once this has succeeded, --fresh deletes the data"
                ),
            ),
            Warning::SettingsLost { node, model, settings } => {
                let lost = settings.iter().map(|(key, value)| format!("{key}: {value}")).collect::<Vec<_>>().join(", ");
                ("settings-lost", format!("the new {node} lacks settings of {model} that are not in the file: {lost}"))
            }
            Warning::AddressChanges { node, old, new } => {
                ("address-changes", format!("{node} will listen at {new}, not at {old}; `listen` sets that"))
            }
            Warning::EtcdUnreachable(route) => {
                ("etcd-unreachable", format!("{}; {ETCD_ON_IPV6}", etcd_unreachable(route)))
            }
            Warning::HostKept(route) => (
                "host-kept",
                format!(
                    "{route} was not changed, so it keeps its service and its data, including the CA key of a voter: {}",
                    self.fleet.failure(route)
                ),
            ),
            Warning::MayReturn(route) => (
                "old-node-may-return",
                format!(
                    "the host {} does not answer, and may still have a node of the old cluster; keep that machine off \
                     or wipe it, because a majority of the old nodes would accept writes again",
                    route.destination
                ),
            ),
            Warning::OldNodeRuns(old) => (
                "old-node-runs",
                format!("a node of a replaced cluster runs, and may accept writes: {old}; see `raftctl explain E0615`"),
            ),
            Warning::MayBeReplaced(route) => (
                "may-be-replaced",
                format!(
                    "a recovery has disabled {route}, so another cluster has probably replaced this one\n\
                     do not repair it or write to it; get the current file, then: raftctl cluster status FILE"
                ),
            ),
            Warning::OldNodesUnvisited => (
                "not-checked",
                "nodes of an earlier cluster run; once the new cluster exists, this command asks again to stop them"
                    .to_owned(),
            ),
            Warning::NotBuilt(route) => {
                let text = format!("{route} has no node yet; when it answers or has another `host`, run `");
                return warn("node-missing", (text, raftctl("cluster up").with_cluster_file(), "`").into());
            }
            Warning::LogUnreadable(route, cause) => {
                ("log-unreadable", format!("{route} may have newer data, which cannot be read: {cause}"))
            }
            Warning::MajorityUnknown => (
                "not-checked",
                "no node could be asked, so it was not checked that the other nodes have stopped".to_owned(),
            ),
            Warning::ClientsLockedOut => (
                "clients-locked-out",
                format!(
                    "the new cluster has its own CA, and refuses all earlier certificates\n\
                     each application needs a new one: raftctl cert issue --cluster {cluster} --all --out DIR\n\
                     that covers the clients which the file declares\n\
                     other operators get theirs with: raftctl cluster status FILE"
                ),
            ),
            Warning::BackupNotChecked(cause) => (
                "not-checked",
                format!("the nodes keep their key and credentials for the backup, which is not checked: {cause}"),
            ),
            Warning::DataInMemory(route) => (
                "data-in-memory",
                format!("{route}: {} is in memory, so a reboot deletes the node's data", self.directory(route)),
            ),
            Warning::OutsideService(names) => (
                "outside-service",
                format!(
                    "not running as a service, so nothing restarts them: {0}; before you close their terminals, run \
                     `raftctl cluster restart {0} --cluster {cluster}`",
                    names.join(" ")
                ),
            ),
            Warning::MembersUnknown(reason) => {
                let cause = match reason {
                    NoLeader::NoNodeRuns => "no node runs on these hosts",
                    NoLeader::NoAnswer => "there is no leader",
                    NoLeader::NoAccess => {
                        self.leader_failure.as_ref().map_or("the nodes cannot be asked", |failure| &failure.what)
                    }
                };
                ("not-checked", format!("members on other hosts are unknown: {cause}"))
            }
            Warning::MemberElsewhere { name, address } => (
                "member-elsewhere",
                format!("the member {name} at {address} was found on none of the hosts, and is left out"),
            ),
            Warning::NoLongerMember(route) => ("no-longer-member", self.no_longer_member(route)),
            Warning::NoNode(route) => ("node-missing", format!("{route} has no node: {}", self.why_empty(route))),
            Warning::MayHaveMoved => (
                "not-checked",
                "no known host has a member; if the cluster has moved to others, it is left there".to_owned(),
            ),
            Warning::WritesWait => {
                ("outage", format!("{cluster} needs all its voters, so writes wait while one is down"))
            }
            Warning::RestartAtOnce => ("outage", "no leader answers, so the nodes restart at once".to_owned()),
            Warning::UpgradeAbandoned(former) => {
                ("other-binary", format!("this ends the open upgrade; to go back to {former}, name it with --binary"))
            }
            Warning::BinaryChanges(route) => {
                let way = if self.fleet.binaries.are_given() { "" } else { "; --binary chooses another" };
                ("other-binary", format!("the new nodes get {}, not {}{way}", self.offer(route), self.binary(route)))
            }
            Warning::BinaryKept(route) => {
                let text =
                    format!("{} runs {}, not {}; to change that: ", route.node, self.binary(route), self.offer(route));
                return advise(
                    "other-binary",
                    (text, upgrade(if self.fleet.binaries.are_given() { "--binary FILE" } else { "" })).into(),
                );
            }
            Warning::RunsAnotherBinary(route) => {
                ("other-binary", format!("{route} runs another binary than its service has"))
            }
            Warning::UpgradeOpen { is_complete: false } => {
                return advise(
                    "upgrade-open",
                    ("an upgrade is incomplete: ", upgrade(""), " with its binary, or --rollback").into(),
                );
            }
            Warning::UpgradeOpen { is_complete: true } => {
                let back = "the upgrade is reversible; to go back: ";
                return advise(
                    "upgrade-open",
                    (back, upgrade("--rollback"), "\nto make it final: ", upgrade("--finish")).into(),
                );
            }
            Warning::UpgradeFinal(why) => {
                let text = format!("the upgrade cannot be rolled back: {}\nto make it final: ", why_final(why));
                return warn("no-rollback", (text, upgrade("--finish")).into());
            }
            Warning::FormatHeld(names) => {
                let text = format!("the log format is still held back on {}; to end that: ", names.join(" "));
                return warn("upgrade-open", (text, upgrade("--finish")).into());
            }
            Warning::AlreadyUpgraded(route) => {
                ("no-rollback", format!("{route} already has this binary, so --rollback will not be possible"))
            }
            Warning::BinaryNotTried => {
                return advise(
                    "not-checked",
                    "not checked: whether the binary runs on the hosts, and understands the log".into(),
                );
            }
            Warning::LogFormatUnknown => (
                "not-checked",
                "no leader could be asked, so it was not checked that the former binary can open the log".to_owned(),
            ),
            Warning::NotRunning(routes) => {
                let text = format!("not running: {}; to start all nodes: ", listed(routes));
                return advise("not-running", (text, raftctl("cluster start")).into());
            }
        };
        vec![Finding::warning(kind, message)]
    }
}

/// What the removal of a node leaves on its host.
fn data_left(Machine { site, state, .. }: &Machine) -> Vec<Finding> {
    let unread = site.missing().filter(|_| !matches!(site.state, SiteState::Deleting(_)));
    let unread = unread.map(|path| (path, "had no readable node; check it, and its disk, for data that is left"));
    let former = state.left.iter().map(|path| (path, "has the data and keys of a former member, and is not deleted"));
    let kept = state.kept.iter().map(|path| {
        (
            path,
            if path.ends_with(AUTHORITY_DIRECTORY) { "has the CA key, and is not deleted" } else { "is not deleted" },
        )
    });
    let linked = state.linked.iter().map(|path| (path, "was linked into the node's directory, and is not deleted"));
    let all = unread.into_iter().chain(former).chain(kept).chain(linked);
    all.map(|(path, what)| Finding::warning("data-left", format!("{}: {} {what}", site.route, path.display())))
        .collect()
}

/// What ends with the unit of a node: the user's settings in it, and the dependencies of other units.
fn unit_removed(Machine { site, state, .. }: &Machine) -> Option<Finding> {
    let (route, record, others) = (&site.route, site.record.as_ref()?, state.dependents.join(" "));
    let message = match (record.is_foreign_unit, &record.unit) {
        (false, _) if others.is_empty() => return None,
        (false, unit) => format!(
            "{route}: {unit} is removed with this node, and so are the links to it; check {others} then, which may \
             stop, or lose that dependency"
        ),
        (true, unit) => format!(
            "{route}: your unit {unit} is removed or masked with this node, and a new node gets a unit \
             raftctl-CLUSTER-NODE without its settings; check {} then, which may no longer start",
            if others.is_empty() { "units that name it" } else { &others }
        ),
    };
    Some(Finding::warning("unit-removed", message))
}
