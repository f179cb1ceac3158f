//! Errors about nodes that have lost their data: the cause, and the commands that replace the nodes one after another.

use raftctl_backends::local::disks::{cluster_of, config_on_disks, nodes_here};
use raftctl_backends::local::failures::{access_advice, obstacle_advice, replacement_advice};
use raftctl_cluster::local::{self, LocalCluster, LocalNode};
use raftctl_cluster::lost::{self, Loss, LostNode};
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::{applied, check, process};
use raftctl_diagnostic::advice::{Advice, CommandLine, last_resort, raftctl, shell};
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::Config;

use super::file_of;
use crate::targets::joined::members_elsewhere;

/// Members that had a directory on this machine and have none now.
pub fn without_directory(cluster: &LocalCluster) -> Vec<LostNode> {
    lost::without_directory(cluster, || stored_config(cluster))
}

fn stored_config(cluster: &LocalCluster) -> Option<Config> {
    config_on_disks(&nodes_here(cluster).unwrap_or_default())
}

/// `lost_failure` for a command that has not asked the nodes. It may know only some of the lost ones.
pub fn lost_failure_from_disks(cluster: &LocalCluster, lost: &[LostNode]) -> Failure {
    let others_have_quorum = stored_config(cluster).is_some_and(|config| {
        let mut further = lost::nodes(cluster);
        further.extend(lost::without_directory(cluster, || Some(config.clone())));
        lost::is_majority(&config, |name| lost.iter().chain(&further).all(|node| node.name != name))
    });
    lost_failure(cluster, lost, others_have_quorum)
}

/// The error for lost nodes. `others_have_quorum`: the remaining nodes can still replace the lost ones.
pub fn lost_failure(cluster: &LocalCluster, lost: &[LostNode], others_have_quorum: bool) -> Failure {
    let names: Vec<&str> = lost.iter().map(|node| node.name.as_str()).collect();
    let causes: Vec<String> = lost.iter().map(|node| format!("{}: {}", node.name, node.cause())).collect();
    let failure = Failure::new(Code::DataLost, format!("{} cannot run", names.join(" "))).cause(causes.join("\n"));
    let next = if lost.len() > 1 { "\nthen the next one" } else { "" };
    match &lost[0].loss {
        Loss::Unreadable { path, .. } => failure.fix(format!("{}{next}", access_advice(&lost[0].directory, path))),
        Loss::Hindered(_) => failure.fix((hindered_advice(&lost[0]), next)),
        _ if others_have_quorum => {
            failure.fix((format!("{}replace {}: ", put_back(lost), names[0]), replacement_advice(&lost[0]), next))
        }
        _ => failure.fix(advice_without_quorum(cluster, lost)),
    }
}

/// Only the directory itself may come back: a node that starts from an older copy can make the cluster lose writes.
fn put_back(lost: &[LostNode]) -> &'static str {
    let step = |node: &LostNode| match node.loss {
        Loss::MissingDirectory | Loss::MissingTarget(_) | Loss::UnmountedData(_) => {
            Some("if the directory was moved or is not mounted, put it back (never an older copy); otherwise ")
        }
        Loss::InvalidSettings { .. } => Some("correct the file if you can; otherwise "),
        _ => None,
    };
    lost.iter().find_map(step).unwrap_or_default()
}

/// Advice if no majority of the other nodes is running. One of two voters with a witness may work alone, and then has
/// every write.
fn advice_without_quorum(cluster: &LocalCluster, lost: &[LostNode]) -> Advice {
    let (recover, put_back) = (raftctl("recover").with("--help"), put_back(lost));
    // Without readable nodes, only the advice for a cluster without data is left.
    let here = nodes_here(cluster).unwrap_or_default();
    let config = config_on_disks(&here);
    let all_lost = lost::nodes(cluster);
    let is_left = |name: &&str| !lost.iter().chain(&all_lost).any(|node| node.name == *name);
    let left: Vec<&str> = here.iter().map(|(node, _)| node.name.as_str()).filter(is_left).collect();
    let are_majority = |config: &Config| lost::is_majority(config, |name| left.contains(&name));
    match lost {
        [first, ..] if config.as_ref().is_some_and(are_majority) => {
            let start = (format!("{put_back}start the others: "), raftctl("cluster start").with(left.join(" ")));
            let replace = (format!("\nthen replace {}: ", first.name), replacement_advice(first));
            (start, replace, "\nif the others do not start either, see `", recover, "`").into()
        }
        [lost] if config.is_some_and(|config| config.is_pair_with_witness()) => {
            let replace = format!("` says that the other node works alone, replace {}: ", lost.name);
            let works = ("if `", raftctl("status"), replace);
            (works, replacement_advice(lost), "\nif that node waits, see `", recover, "`").into()
        }
        _ => {
            let save = format!("raftctl snapshot save rest.snap --from {}", quoted_path(&cluster.directory));
            let remaining = (format!("{put_back}continue with what the disks still have: see `"), recover, "`");
            let remaining = (remaining, "\nif that makes no plan, this saves a backup from their logs: ", shell(save));
            let again = "\nonly if no node has data left, create the cluster again from a backup: ";
            (remaining, again, last_resort(recreation(cluster))).into()
        }
    }
}

/// Advice for a node that does not start because its data is damaged. Only a majority of the others can replace it.
pub fn damaged_data_advice(node: &LocalNode) -> Advice {
    let cluster = cluster_of(&node.directory);
    let is_running = |name: &str| process::is_held(&cluster.node(name).directory);
    // Damage can hide the newest configuration, so members on other machines may be more than this disk shows.
    match !members_elsewhere(&cluster).is_empty()
        || stored_config(&cluster).is_some_and(|config| lost::is_majority(&config, is_running))
    {
        true => {
            let lost = LostNode::with_damaged_data(node);
            (format!("replace {}: ", node.name), replacement_advice(&lost)).into()
        }
        false => advice_without_quorum(&cluster, &[LostNode::with_damaged_data(node)]),
    }
}

/// What lets a node start whose data may be intact.
fn hindered_advice(node: &LostNode) -> Advice {
    let local = LocalNode { name: node.name.clone(), directory: node.directory.clone() };
    match check::check(&node.name, &node.directory) {
        Err(obstacle) => obstacle_advice(&[(local, obstacle)]),
        Ok(()) => ("start it: ", raftctl("cluster start").with(&node.name)).into(),
    }
}

/// The command that creates the cluster again, from its cluster file if it has one, with the data of a backup. It
/// contains `--cluster`, because the `cluster:` key of the file may have another name.
fn recreation(cluster: &LocalCluster) -> CommandLine {
    let arguments = file_of(cluster).map(|file| applied::arguments(cluster, &file));
    let arguments = arguments.unwrap_or_else(|| format!("--cluster {}", cluster.name));
    raftctl("cluster up").with(arguments).with("--fresh --restore BACKUP")
}

/// The error for a cluster without nodes on this machine.
pub fn no_nodes(cluster: &LocalCluster) -> Result<Failure, Failure> {
    crate::targets::joined::refuse_managed(cluster)?;
    if !local::nodes_with_removed(cluster)?.is_empty() {
        let failure = Failure::new(Code::DataLost, format!("{} no longer has nodes on this machine", cluster.name))
            .cause("they were removed from the cluster");
        let (purge, admin) =
            (raftctl("cluster down").with(format_args!("{} --purge", cluster.name)), cluster.directory.join("client"));
        return Ok(match admin.exists() {
            // It may be the only one, and the members on other machines still need it.
            true => failure.fix((
                raftctl("status"),
                " shows the members on other machines; `",
                purge,
                format!("` would also delete the admin identity for them, {}", quoted_path(&admin)),
            )),
            false => failure.fix((
                "to add a node again: ",
                raftctl("join").with("--help"),
                "\nif you no longer need what is left here: ",
                purge,
            )),
        });
    }
    let lost = lost::nodes(cluster);
    if !lost.is_empty() {
        return Ok(lost_failure(cluster, &lost, false));
    }
    Ok(Failure::new(Code::DataLost, format!("this machine has no data of {}", cluster.name))
        .cause(format!("{} contains no nodes", cluster.directory.join("nodes").display()))
        .fix((
            "put the directories back if they were moved\nif members run on other machines, see `",
            raftctl("join").with("--help"),
            "`\nonly if no node has data left, create the cluster again from a backup: ",
            last_resort(recreation(cluster)),
        )))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use raftctl_cluster::make::{NewCluster, make};
    use raftctl_cluster::spec;
    use raftctl_storage::layout;

    use super::*;

    #[test]
    fn after_the_last_node_here_was_removed_the_advice_is_not_to_delete_the_admin_identity() {
        let home = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "prod".to_owned(), directory: home.path().join("prod") };
        let spec = spec::parse("prod.yaml", "cluster: prod\nnodes: 1\n", None, &[]).unwrap();
        make(&NewCluster::new(&cluster.directory, &spec, 0)).unwrap();
        layout::note_removed(&cluster.directory.join("nodes/n1")).unwrap();
        let advice = || no_nodes(&cluster).unwrap().fix_text();
        assert!(advice().starts_with("raftctl status shows") && advice().contains("prod/client"), "{}", advice());
        // A machine that has only joined the cluster has no such identity.
        std::fs::remove_dir_all(cluster.directory.join("client")).unwrap();
        assert!(advice().starts_with("to add a node") && advice().ends_with("raftctl cluster down prod --purge"));
    }

    #[test]
    fn a_stopped_majority_is_started_and_neither_deleted_nor_joined_by_a_copy() {
        let home = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "prod".to_owned(), directory: home.path().join("prod") };
        let spec = spec::parse("prod.yaml", "cluster: prod\nnodes: 3\n", None, &[]).unwrap();
        make(&NewCluster::new(&cluster.directory, &spec, 0)).unwrap();
        let damaged = LostNode::with_damaged_data(&local::nodes(&cluster).unwrap()[0]);
        let advice = lost_failure(&cluster, &[damaged], false).fix_text();
        assert!(advice.starts_with("start the others: raftctl cluster start n2 n3\n"), "{advice}");
        assert!(!advice.contains("restore"), "{advice}");
    }

    #[test]
    fn the_advice_to_create_a_cluster_again_uses_its_own_name_and_not_the_one_in_its_file() {
        let home = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "shop2".to_owned(), directory: home.path().join("shop2") };
        let spec = spec::parse("shop.yaml", "cluster: shop\nnodes: 1\n", Some("shop2"), &[]).unwrap();
        let file = Path::new("/srv/shop.yaml");
        make(&NewCluster { file: Some(file), ..NewCluster::new(&cluster.directory, &spec, 0) }).unwrap();
        let expected = "raftctl cluster up /srv/shop.yaml --cluster shop2 --fresh --restore BACKUP";
        assert_eq!(recreation(&cluster).to_string(), expected);
    }
}
