//! Clusters that this machine has joined: `raftctl join` created the nodes on this machine, and the other members run
//! on other machines.
//!
//! `join` leaves a record in the state directory, so that commands find the node. There is no admin's identity on this
//! machine, so commands use the node's own, to which the cluster grants the rights in `docs/reference/identities.md`.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raftctl_backends::local::failures::as_user;
use raftctl_cluster::check::user_name;
use raftctl_cluster::joined::{HOST_RECORDS, PROCESSES_MAX, paths_in};
use raftctl_cluster::local::{self, LocalCluster, LocalNode};
use raftctl_cluster::process;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{Advice, raftctl, shell};
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::Member;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::{CertificateFacts, Identity, read_certificates};

use crate::base::arguments::are_on_one_machine;
use crate::targets::disk_status;
use crate::targets::local_clusters::Endpoint;

/// Whether the node of this cluster here is a service of `cluster up`. A local cluster with the same name is not.
pub fn is_managed(cluster: &LocalCluster) -> bool {
    let has_record = Path::new(HOST_RECORDS).join(format!("{}.json", cluster.name)).exists();
    has_record && paths_in(&cluster.directory.join("nodes")).all(|node| node.is_symlink())
}

/// Keeps commands for local clusters from starting, stopping, creating or deleting nodes.
///
/// # Errors
/// The cluster `is_managed`.
pub fn refuse_managed(cluster: &LocalCluster) -> Result<(), Failure> {
    if !is_managed(cluster) {
        return Ok(());
    }
    let name = &cluster.name;
    Err(Failure::new(Code::RunByService, format!("this machine is a host of {name}, which is managed over SSH"))
        .cause("its node here is a service, and nothing was changed")
        .fix(format!(
            "for this node, use `systemctl` with {}; on the machine with the cluster file, `cluster` commands act on all nodes",
            unit_of(cluster).as_deref().unwrap_or("its unit")
        )))
}

/// The unit of a managed node. Only root can read its record, so the units themselves are searched.
fn unit_of(cluster: &LocalCluster) -> Option<String> {
    paths_in(&cluster.directory.join("nodes")).find_map(|node| raftctl_hosts::agent::unit_of_node(&node))
}

/// The identity that commands use for a cluster with nodes on this machine: the admin's, which was created with the
/// cluster, or else that of a node.
pub fn identity(cluster: &LocalCluster) -> PathBuf {
    let own = cluster.directory.join("client");
    if has_admin(cluster) {
        return own;
    }
    let places = local::readable_nodes(cluster).into_iter().map(|node| layout::identity_dir(&node.directory));
    let mut places: Vec<PathBuf> = places.filter(|place| place.exists()).collect();
    let usable = places.iter().position(|place| Identity::load(place).is_ok());
    // If none can be used, the first one gives an error with the reason.
    if places.is_empty() { own } else { places.swap_remove(usable.unwrap_or(0)) }
}

/// Whether the cluster has an admin's identity here that it may accept. A rotation of the CA from another machine, or a
/// restore, leaves one whose CA no node trusts.
fn has_admin(cluster: &LocalCluster) -> bool {
    let admin = cluster.directory.join("client");
    // A cluster without linked nodes is all on this machine, where a rotation also replaces the admin.
    if !paths_in(&cluster.directory.join("nodes")).any(|node| node.is_symlink()) {
        return admin.exists();
    }
    let authorities = |identity: &Path| {
        let all = read_certificates(&identity.join("ca.pem")).unwrap_or_default();
        let created = all.iter().filter_map(|one| Some(CertificateFacts::of(one).ok()?.not_before)).max();
        (all, created)
    };
    let (own, created) = authorities(&admin);
    let is_newer = |node: &LocalNode| {
        let (trusted, since) = authorities(&layout::identity_dir(&node.directory));
        !own.is_empty() && own.iter().all(|one| !trusted.contains(one)) && since >= created
    };
    let nodes = local::readable_nodes(cluster);
    admin.exists() && (nodes.is_empty() || !nodes.iter().all(is_newer))
}

/// The identity of this node, if commands have no better one for its cluster. The cluster lets each node remove itself,
/// but no other.
pub fn identity_of_node(cluster: &LocalCluster, node: &str) -> Option<PathBuf> {
    let nodes = local::readable_nodes(cluster);
    let node = nodes.into_iter().find(|one| one.name == node).filter(|_| !has_admin(cluster));
    node.map(|node| layout::identity_dir(&node.directory))
}

/// The members on other machines, according to the newest configuration on the disks of this one. The copy of a cluster
/// has none: they belong to the original.
pub fn members_elsewhere(cluster: &LocalCluster) -> Vec<Endpoint> {
    if local::original(cluster).is_some() {
        return Vec::new();
    }
    let states = local::node_states(cluster).unwrap_or_default();
    let nodes: Vec<LocalNode> = match states.is_empty() {
        // The cluster has removed all nodes of this machine. An admin on it still needs the others.
        true => local::nodes_with_removed(cluster).unwrap_or_default(),
        // A node without a state is on a disk that does not answer.
        false => states.into_iter().filter_map(|(node, state)| state.map(|_| node)).collect(),
    };
    let files: Vec<(LocalNode, NodeFile)> =
        nodes.into_iter().filter_map(|node| NodeFile::read(&node.directory).ok().map(|file| (node, file))).collect();
    let configs = files.iter().filter_map(|(node, file)| {
        let (view, config) = disk_status::read_config(&node.directory, file);
        Some((view.config_index, config?))
    });
    let newest = configs.max_by_key(|(index, _)| *index).map(|(_, config)| config.members).unwrap_or_default();
    // A member with a loopback address is on this machine, even if its directory is lost.
    let is_here = |one: &Member| {
        files.iter().any(|(_, file)| file.id == one.id) || are_on_one_machine(std::slice::from_ref(&one.address))
    };
    let others = newest.into_iter().filter(|member| !is_here(member));
    others.map(|one| Endpoint { name: Some(one.name), id: Some(one.id.0), address: one.address }).collect()
}

/// The error for a cluster without an admin's or a node's identity, with a suggestion.
pub fn no_identity(cluster: &LocalCluster) -> Failure {
    let name = &cluster.name;
    let failure = Failure::new(Code::InvalidIdentity, format!("this machine has no identity for {name}"));
    let elsewhere = ("to use its members on other machines: ", raftctl("context add").with("--help"));
    let purge = raftctl("cluster down").with(format_args!("{name} --purge"));
    let nodes = cluster.directory.join("nodes");
    let Some(node) = local::names_in(&nodes).unwrap_or_default().into_iter().next() else {
        if let Some((way, running)) = running_node().and_then(|node| Some((node.status_command()?, node.directory))) {
            return failure
                .cause(format!("the node in {} is running, but is not recorded here", running.display()))
                .fix(way);
        }
        if is_managed(cluster) {
            return failure.cause("this user has no node of it").fix("run this as the owner of the node's directory");
        }
        return failure.cause("it no longer has nodes on this machine").fix((
            elsewhere,
            "\nif you no longer need what is left here: ",
            purge,
        ));
    };
    let link = nodes.join(&node);
    let place = fs::read_link(&link).unwrap_or_else(|_| link.clone());
    let shown = quoted_path(&place);
    if layout::is_removed(&link) {
        // Where the cluster file is, that purge would delete the members.
        let purge: Advice =
            if is_managed(cluster) { "disable its service, and delete that directory".into() } else { purge.into() };
        return failure.cause(format!("{node} has left the cluster")).fix((
            elsewhere,
            format!("\nif you no longer need what is left here, with {shown}: "),
            purge,
        ));
    }
    match fs::metadata(&place) {
        Ok(_) => failure
            .cause(format!("{shown}, the directory of {node}, cannot be read"))
            .fix(as_owner(&place).unwrap_or_else(|| raftctl("inspect").with(shown).into())),
        Err(error) => failure.cause(format!("{shown}, the directory of {node}: {error}")).fix((
            format!(
                "if it was moved: ln -sfn DIR {}; if it is lost, on the machine of another member: ",
                quoted_path(&link)
            ),
            raftctl("token create").with(format_args!("--replace {node}")),
        )),
    }
}

/// Advice to run the command as the owner of this file or directory; none if that is the current user.
pub fn as_owner(path: &Path) -> Option<Advice> {
    let user = rustix::process::geteuid().as_raw();
    let owner = fs::metadata(path).ok()?.uid();
    (owner != user).then(|| as_user(&user_name(owner)))
}

/// A node that runs on this machine as a service, or in a terminal.
#[derive(Debug, PartialEq, Eq)]
pub struct RunningNode {
    pub directory: PathBuf,
    /// Id of the user who runs it.
    owner: u32,
}

impl RunningNode {
    /// A command with which the current user can ask the cluster of this node for its status.
    pub fn status_command(&self) -> Option<Advice> {
        if rustix::process::geteuid().as_raw() != self.owner {
            return Some(shell(format!("sudo -u '{}' raftctl status", user_name(self.owner))));
        }
        let (address, identity) =
            (NodeFile::read(&self.directory).ok()?.advertise, layout::identity_dir(&self.directory));
        Some(shell(format!("raftctl status --endpoint {address} --identity {}", quoted_path(&identity))))
    }
}

/// How to reach a node that `cluster up` has created here. Each cluster on a host may have another user.
pub fn advice_for_managed(cluster: &str) -> Advice {
    let usual = fs::metadata(Path::new(raftctl_cluster::host_record::DATA_HOME).join(cluster));
    let owner = usual.ok().map(|facts| facts.uid());
    let running = running_node().filter(|node| owner.is_none_or(|owner| owner == node.owner));
    running.and_then(|node| node.status_command()).unwrap_or_else(|| {
        format!("run this with `sudo -u {}`", owner.map_or_else(|| "raftctl".to_owned(), user_name)).into()
    })
}

/// A node that runs on this machine, although this user has no record of it: another user has joined the cluster, or
/// the records are gone.
pub fn running_node() -> Option<RunningNode> {
    raftctl_system::process::commands(PROCESSES_MAX).find_map(|command| {
        let node = RunningNode { directory: data_dir_in(&command.words)?, owner: command.owner };
        node.status_command().is_some().then_some(node)
    })
}

/// The directory of the node that was started with this command line, unless another command supervises it.
fn data_dir_in(words: &[String]) -> Option<PathBuf> {
    let is_raftctl = Path::new(words.first()?).file_name().is_some_and(|name| name == "raftctl");
    if !is_raftctl || process::is_managed(words) || words.get(1).is_none_or(|word| word != "node") {
        return None;
    }
    let at = words.iter().position(|word| word == "--data-dir")?;
    words.get(at + 1).map(PathBuf::from).filter(|directory| directory.is_absolute())
}

#[cfg(test)]
mod tests {
    use std::io;

    use raftctl_cluster::joined::record;
    use raftctl_kv::codec::Settings;
    use raftctl_raft::{ClusterId, Config, NodeId, StorageId};
    use raftctl_storage::bootstrap::{Bootstrap, bootstrap};
    use raftctl_storage::layout::StorageSection;

    use super::*;

    #[test]
    fn only_a_node_that_no_command_supervises_is_a_service() {
        let found = |line: &str| data_dir_in(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        let place = Some(PathBuf::from("/srv/raft/n2"));
        assert_eq!(found("/usr/bin/raftctl node --data-dir /srv/raft/n2 "), place);
        assert_eq!(found("raftctl node --listen 10.0.0.2:7101 --data-dir /srv/raft/n2 "), place);
        for other in [
            "",
            "raftctl node --data-dir n2 ",
            "raftctl node --data-dir /srv/raft/n2 --detached ",
            "raftctl inspect --data-dir /srv/raft/n2 ",
            "vi node --data-dir /srv/raft/n2 ",
        ] {
            assert_eq!(found(other), None, "{other}");
        }
    }

    #[test]
    fn an_admin_reaches_the_other_members_after_the_node_of_this_machine_was_removed() {
        let home = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "prod".to_owned(), directory: home.path().join("prod") };
        let node = cluster.directory.join("nodes/n1");
        fs::create_dir_all(&node).unwrap();
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: format!("10.0.0.{id}:7101"),
            storage: StorageId(id.into()),
        };
        let (cluster_id, config, settings) =
            (ClusterId(7), Config::of((1..=3).map(member).collect(), Vec::new()), Settings::default());
        let founding = Bootstrap { cluster_id, node: NodeId(1), storage: StorageId(1), config, settings, wall_ms: 1 };
        bootstrap(&node, &founding).unwrap();
        let file = NodeFile {
            cluster: "prod".to_owned(),
            cluster_id,
            id: NodeId(1),
            name: "n1".to_owned(),
            listen: "10.0.0.1:7101".to_owned(),
            advertise: "10.0.0.1:7101".to_owned(),
            http: None,
            etcd: None,
            peers: Default::default(),
            storage: StorageSection::default(),
        };
        file.write(&node).unwrap();
        let others = || members_elsewhere(&cluster).into_iter().map(|one| one.address).collect::<Vec<_>>();
        assert_eq!(others(), ["10.0.0.2:7101", "10.0.0.3:7101"]);
        layout::note_removed(&node).unwrap();
        assert_eq!(others(), ["10.0.0.2:7101", "10.0.0.3:7101"]);
    }

    #[test]
    fn the_advice_about_a_moved_node_can_be_typed_whatever_its_path_is() {
        let home = tempfile::tempdir().unwrap();
        let nodes = home.path().join("my clusters/prod/nodes");
        fs::create_dir_all(&nodes).unwrap();
        std::os::unix::fs::symlink("/srv/raftctl/gone", nodes.join("n2")).unwrap();
        let cluster = LocalCluster { name: "prod".to_owned(), directory: home.path().join("my clusters/prod") };
        let fix = no_identity(&cluster).fix_text();
        assert!(fix.contains(&format!("ln -sfn DIR '{}'", nodes.join("n2").display())), "{fix}");
    }

    #[test]
    fn a_node_takes_over_the_record_of_the_one_that_it_replaces_but_never_its_directory() {
        let home = tempfile::tempdir().unwrap();
        let made = |name: &str| {
            let place = home.path().join(name);
            fs::create_dir_all(&place).map(|()| place).unwrap()
        };
        let recorded = |node: &str, directory: &Path| record(home.path(), "prod", ClusterId(7), node, directory);
        for directory in [made("old"), made("new")] {
            assert!(recorded("n2", &directory).unwrap());
            assert_eq!(fs::read_link(home.path().join("prod/nodes/n2")).unwrap(), directory);
        }
        let own = made("prod/nodes/n3");
        assert_eq!(recorded("n3", &made("other")).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        assert!(own.is_dir() && !own.is_symlink());
    }

    #[test]
    fn the_record_of_a_lost_node_explains_the_error_and_is_replaced() {
        let home = tempfile::tempdir().unwrap();
        let place = |name: &str| home.path().join(name);
        let made = |name: &str| fs::create_dir(place(name)).map(|()| place(name)).unwrap();
        let recorded = |id: u128, node: &str, directory: &Path| {
            record(home.path(), "prod", ClusterId(id), node, directory).unwrap()
        };
        let link = |node: &str| fs::read_link(place("prod/nodes").join(node)).unwrap();
        assert!(recorded(7, "n2", &place("lost")));
        let cluster = LocalCluster { name: "prod".to_owned(), directory: place("prod") };
        assert_eq!(identity(&cluster), place("prod/client"), "there is nothing else");
        let failure = no_identity(&cluster);
        assert!(
            failure.code == Code::InvalidIdentity
                && failure.cause.as_ref().unwrap().contains(place("lost").to_str().unwrap())
        );
        assert!(failure.fix_text().contains("--replace n2"));

        assert!(recorded(7, "n2", &made("rebuilt")));
        assert_eq!(link("n2"), place("rebuilt"));
        assert!(recorded(7, "n2", &place("rebuilt")), "it has joined again in the same directory");
        assert!(!recorded(8, "n1", &made("other")), "another cluster of this name has a node here");
        fs::remove_dir(place("rebuilt")).unwrap();
        assert!(recorded(8, "n1", &place("other")) && link("n1") == place("other"));
        assert!(!place("prod/nodes/n2").is_symlink(), "the old cluster is forgotten");
    }
}
