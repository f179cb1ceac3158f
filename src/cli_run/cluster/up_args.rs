//! The arguments of `raftctl cluster up`.

use std::path::PathBuf;

use raftctl_cli_shared::base::arguments::cluster_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::earlier_state::LogsArgs;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Start and stop"))]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl cluster up -d                          three nodes, called demo
  raftctl cluster up -d --etcd 127.0.0.1:0       also serve the etcd v3 API
  raftctl cluster up -d --restart-nodes          restart nodes that crash
  raftctl config init                            write the cluster file raftctl.yaml
  raftctl cluster up raftctl.yaml --dry-run
  raftctl cluster up -d raftctl.yaml --set raft.election_timeout=2s
  raftctl cluster up -d raftctl.yaml --yes --purge
  raftctl cluster up -d --name five --nodes 5
  raftctl cluster up -d --name bank --program 'python3 bank.py'
  raftctl cluster up -d --name again --restore backup.snap
  raftctl cluster up -d --name before --restore ./old-n1 --at 14:02Z    as of this time today (UTC)
  raftctl cluster up -d --name moved --nodes 1 --etcd 127.0.0.1:2379 --restore etcd-snapshot.db
  raftctl cluster up --all                       after the machine has restarted
  # on a server, with your own hosts and paths:
  raftctl cluster up -d --name pair --nodes 2 --witness /mnt/share/raft
  raftctl cluster up prod.yaml                   a file whose nodes have a `host`

Nodes with a `host` are set up over SSH, as services of systemd, and the command returns once the cluster is healthy.
In the foreground, the logs of all nodes are printed, and Ctrl-C stops the nodes. Nodes that are already running are not
restarted. If the file was edited, the changes are applied node by node while the cluster keeps running; preview them
with `raftctl cluster diff`. If this is interrupted, run the same command again to continue.")]
pub struct Args {
    /// Cluster file; `-` is stdin [default: the selected cluster, the only existing one, ./raftctl.yaml, or a new
    /// `demo`; with options that describe a cluster, such as --set or --fresh: `demo`]
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// Number of nodes, if no file is given [default: 3]
    #[arg(long, value_name = "N", conflicts_with_all = ["file", "binary"],
        value_parser = clap::value_parser!(u8).range(1..=9))]
    pub nodes: Option<u8>,

    /// Cluster name, overriding the one in the file; same as --cluster
    #[arg(long, value_name = "NAME", value_parser = cluster_name)]
    pub name: Option<String>,

    /// Override a key of the file; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,

    /// Address for the etcd v3 API (local nodes get consecutive ports, or free ones with port 0), or `off`; short for --set etcd=ADDRESS
    #[arg(long, value_name = "ADDRESS")]
    pub etcd: Option<String>,

    /// Command that runs your own program on each node, for `raftctl call`; short for --set program=COMMAND
    #[arg(long, value_name = "COMMAND")]
    pub program: Option<String>,

    /// Witness that lets one of two voters continue alone: a location outside both machines, such as a directory on a
    /// network share; short for --set witness=ADDRESS
    #[arg(long, value_name = "ADDRESS")]
    pub witness: Option<String>,

    /// Return once the cluster is writable and all nodes are connected, and leave it running
    #[arg(short, long)]
    pub detach: bool,

    /// Start, detached, all clusters that were stopped by a crash or a reboot; clusters that a user stopped stay down
    #[arg(long, conflicts_with_all = ["file", "nodes", "name", "set", "etcd", "program", "dry_run", "adopt", "restore", "external_ca",
        "purge", "fresh", "copy", "binary"])]
    pub all: bool,

    /// Show the plan without changing anything
    #[arg(long)]
    pub dry_run: bool,

    /// Restart nodes automatically when they crash
    #[arg(long)]
    pub restart_nodes: bool,

    /// Run as the supervisor of a detached cluster
    #[arg(long, hide = true)]
    pub background: bool,

    /// Accept this path for the cluster's file, after the file was moved; with --fresh, delete the cluster of another file
    #[arg(long)]
    pub adopt: bool,

    /// Create the cluster from this raftctl backup, archive, `etcdctl snapshot save` file, or node directory
    #[arg(long, value_name = "SNAPSHOT", value_hint = clap::ValueHint::FilePath)]
    pub restore: Option<PathBuf>,

    #[command(flatten)]
    pub earlier: LogsArgs,

    /// Restore a copy, which refuses the clients of the old cluster; for a test restore, or after a theft
    #[arg(long, requires = "restore")]
    pub copy: bool,

    /// Binary for the hosts of a new cluster, if they cannot run this one; repeatable [default: this one]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, requires = "file")]
    pub binary: Vec<PathBuf>,

    /// Keep the CA key off the nodes; sign certificates with `cert sign`
    #[arg(long)]
    pub external_ca: bool,

    /// Delete the data of nodes that are removed because the file no longer lists them
    #[arg(long)]
    pub purge: bool,

    /// Delete existing data first (asks for confirmation), and start empty even beside an archive
    #[arg(long)]
    pub fresh: bool,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

impl Args {
    /// Whether there is no argument but `--detach`, or `--dry-run`, which previews the same plan. The options that are
    /// short for `--set` must be in `set`.
    pub(super) fn are_plain(&self) -> bool {
        let flags = [self.restart_nodes, self.adopt, self.external_ca, self.purge, self.fresh, self.yes];
        let values = [self.file.is_some(), self.nodes.is_some(), self.name.is_some(), self.restore.is_some()];
        !flags.contains(&true) && !values.contains(&true) && self.set.is_empty() && !self.earlier.is_used()
    }
}
