//! Creates a new cluster of one node in a directory that the user chooses: the first node of a cluster on several
//! machines, or a restored backup. The cluster is registered like any other on this machine, so that all commands find
//! it.

use std::path::{Path, PathBuf};

use raftctl_backends::local::failures::creation_failure;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::local::{LocalCluster, free_name};
use raftctl_cluster::make::{self, Backup, MakeError, NewCluster};
use raftctl_cluster::spec::{self, NodeConfig, Source};
use raftctl_cluster::takeover::Takeover;
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::log::Source as LogSource;
use raftctl_kv::codec::Settings;
use raftctl_raft::Index;
use raftctl_storage::layout;
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::Declarations;

use crate::base::files::{create_directory, create_home, refuse_used};
use crate::targets::node_settings::NodeSettings;
use crate::targets::saved_contexts;
use crate::targets::selection;
use crate::terminal::context::Context;
use crate::terminal::progress::with_spinner;

/// The cluster to create.
pub struct SingleNode<'a> {
    pub cluster: &'a str,
    /// Name of its only node.
    pub name: &'a str,
    pub settings: &'a NodeSettings,
    /// `raft:` and `limits:` of the cluster.
    pub shared: Settings,
    /// Who may use the cluster; with none, the clients of the backup.
    pub declarations: Option<Declarations>,
    /// The node's directory, which does not exist yet or is empty.
    pub directory: &'a Path,
    /// The authority's key stays in the cluster's directory, and the node does not get it.
    pub external_ca: bool,
    /// The backup with which the cluster begins.
    pub backup: Option<&'a Backup>,
    pub takeover: &'a Takeover,
    /// The version of log entries with which it begins.
    pub entry_version: u16,
}

/// The directories that were created.
pub struct CreatedDirectories {
    /// The cluster's directory, with an admin's identity in `client/`.
    pub cluster: PathBuf,
    /// The node's directory.
    pub node: PathBuf,
}

/// Creates the cluster and the node, but does not start the node.
///
/// # Errors
/// The name or the directory is taken, or a file cannot be written; then no files are left behind.
pub fn make_single_node(context: &Context, wanted: &SingleNode<'_>) -> Result<CreatedDirectories, Failure> {
    saved_contexts::refuse_context(&context.environment, wanted.cluster)?;
    let home = selection::home(&context.environment)?;
    let directory = home.join(wanted.cluster);
    if let Some(existing) = selection::find(&home, wanted.cluster) {
        return Err(match wanted.backup {
            Some(backup) => exists(wanted.cluster, &directory, backup).fix((
                "for a copy, which refuses the old clients, choose another name: ",
                same_command().with("--new-cluster", free_name(&existing)),
                format!(
                    "\nto replace that cluster, stop its nodes, and move {} to another folder",
                    directory.display()
                ),
            )),
            None => name_taken(&home, &existing),
        });
    }
    let node = std::path::absolute(wanted.directory).map_err(|error| unusable(wanted.directory, &error))?;
    refuse_used(&node)?;
    let source = Source::Size { cluster: wanted.cluster.to_owned(), nodes: 1 };
    let mut spec = spec::read(&source, None, &[]).map_err(|error| Failure::from(&error))?;
    let NodeSettings { listen, advertise, http, etcd, program, storage, keep_logs_bytes, .. } = wanted.settings;
    spec.settings = wanted.shared.clone();
    spec.declarations.clone_from(&wanted.declarations);
    // With port 0, the advertised address is known only after a free port was picked.
    let advertise = (*advertise != listen.to_string()).then(|| advertise.clone());
    let (program, listen) = (program.clone(), Some(*listen));
    let (http, etcd, storage, keep_logs_bytes) = (*http, *etcd, *storage, *keep_logs_bytes);
    let etcd_names = wanted.settings.etcd_names.clone();
    let own = NodeConfig {
        listen,
        advertise,
        http,
        etcd,
        etcd_names,
        program,
        storage,
        keep_logs_bytes,
        backup: wanted.settings.backup.clone(),
    };
    spec.set_only_node(wanted.name, own);
    create_home(&home)?;
    node.parent().map_or(Ok(()), create_directory)?;
    let (backup, node_dir) = (wanted.backup, Some(node.as_path()));
    let (external_ca, entry_version) = (wanted.external_ca, wanted.entry_version);
    let new_cluster =
        NewCluster { backup, node_dir, external_ca, entry_version, ..NewCluster::new(&directory, &spec, wall_ms()) };
    let what = if backup.is_some() { "restoring" } else { "creating the cluster" };
    with_spinner(context, what, || make::make_with(&new_cluster, wanted.takeover)).map_err(|error| {
        let failure = creation_failure(wanted.cluster, &error);
        match error {
            MakeError::PortTaken { .. } => failure.fix("choose another port with --listen; port 0 picks a free one"),
            _ => failure,
        }
    })?;
    Ok(CreatedDirectories { cluster: directory, node })
}

fn name_taken(home: &Path, existing: &LocalCluster) -> Failure {
    let name = &existing.name;
    let failure = Failure::new(Code::NameTaken, format!("the name `{name}` is already in use"));
    let second = ("for a second cluster: ", same_command().with("--cluster", free_name(existing)));
    if selection::nodes(existing).is_ok_and(|nodes| nodes.is_empty()) {
        let purge = raftctl("cluster down").with(format_args!("{name} --purge"));
        return failure
            .cause(format!(
                "{} has the admin identity of a cluster whose nodes are not here",
                existing.directory.display()
            ))
            .fix(("if its node has moved: ", raftctl("node").with("--data-dir DIR")))
            .or_try(("to start over, if no other machine has a member that needs this identity: ", purge))
            .or_try(second);
    }
    failure
        .cause(format!("{} contains a cluster with this name", home.display()))
        .fix(second)
        .or_try(("to start the existing one: ", raftctl("cluster up").with(format_args!("-d --cluster {name}"))))
}

/// What the command that has started this one on a host has decided.
pub fn takeover_on_stdin() -> Result<Takeover, Failure> {
    let takeover = serde_json::from_reader(std::io::stdin().lock());
    takeover.map_err(|error| Failure::new(Code::Usage, "cannot read stdin").because(&error))
}

/// The error for restoring a backup over an existing cluster, with the last entry of both.
pub fn exists(cluster: &str, directory: &Path, backup: &Backup) -> Failure {
    let own = match last_commit(directory) {
        Index(0) => String::new(),
        index => format!("; its nodes have committed entries up to {index}"),
    };
    Failure::new(
        Code::ClusterExists,
        format!("{cluster} already exists, and a backup can only be restored to a new cluster"),
    )
    .cause(match backup.is_of_etcd() {
        true => format!("the backup ends at etcd revision {}{own}", backup.loaded.meta.last.index),
        false => format!("the backup ends at entry {}{own}", backup.loaded.meta.last),
    })
}

/// The last entry that a node of the cluster knows to be committed; zero when no node knows one.
fn last_commit(directory: &Path) -> Index {
    let Ok(nodes) = std::fs::read_dir(directory.join("nodes")) else { return Index(0) };
    let known = nodes.flatten().map(|node| LogSource::at(layout::data_dir(&node.path())).newest_commit());
    known.max().unwrap_or_default()
}
