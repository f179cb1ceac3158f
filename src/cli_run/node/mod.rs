//! `raftctl node`: runs one node in the foreground until a signal stops it.

use std::path::PathBuf;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::findings::print_verdict;
use raftctl_cli_shared::local::node_process::{Said, run as run_node, save, save_other_hosts, start};
use raftctl_cli_shared::targets::new_cluster::{SingleNode, make_single_node, takeover_on_stdin};
use raftctl_cli_shared::targets::node_settings::{self, NodeFlags};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::make::AUTHORITY_DIRECTORY;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::replacing::evidence::OldNodes;
use raftctl_cluster::spec::{MemberRole, NodeSpec, Spec};
use raftctl_cluster::takeover::Takeover;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_node::Supervision;
use raftctl_raft::ENTRY_VERSION_NEWEST;
use raftctl_recovery::replacer::Replacer;
use raftctl_storage::layout::NodeFile;

mod client_secrets;
mod group;
mod pod;

/// Default name of a cluster.
const CLUSTER_DEFAULT: &str = "main";

/// The options of a node that has peers, unlike the first node of a cluster.
const WITH_PEERS: [&str; 8] =
    ["secret", "peer", "no_create", "stateful_set", "client_secret", "ca_secret", "test", "pre_stop"];

/// Run one node in the foreground
#[derive(Clone, Debug, Default, clap::Args)]
#[command(add = facts::Heading("Run clusters"), add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl node --data-dir ~/.local/state/raftctl/demo/nodes/n1
  # on a server, with your own hosts and paths:
  raftctl node --bootstrap --name n1 --listen 10.0.0.1:7101 --data-dir /srv/raft/n1
  raftctl node --bootstrap --name n1 --config cluster.yaml --data-dir /srv/raft/n1
  raftctl node --bootstrap --prepare --name n1 --listen 10.0.0.1:7101 --data-dir /srv/raft/n1
  raftctl node --data-dir /srv/raft/n1 --listen 0.0.0.0:7101 --advertise n1.example:7101
  raftctl node --data-dir /srv/raft/n1 --config cluster.yaml
  raftctl node --data-dir /srv/raft/n1 --etcd 127.0.0.1:2379
  raftctl node --data-dir /srv/raft/n1 --etcd 10.0.0.1:2379 --etcd-name etcd.example
  raftctl node --data-dir /srv/raft/n1 --peer n2=10.0.9.2:7101 --peer n3=10.0.9.3:7101
  raftctl node --data-dir /srv/raft --secret /etc/raftctl/secret --peer n1=n1:7101,n2=n2:7101,n3=n3:7101

The directory contains everything the node needs: name, cluster, addresses and identity. `raftctl cluster up` creates
it.

Settings come from flags, the environment, the cluster file and the directory, in this order. They are saved in the
directory. `raftctl config view --data-dir DIR` shows those in effect.

If one node moves, the others find it automatically. If all nodes move at once, use --peer.

With --etcd on a loopback address, all users of this machine may read and write through that port. On other addresses,
and with https://127.0.0.1:2379, clients need certificates: see docs/develop/etcd-api.md.

The node's certificate names the host of --advertise and the address of --etcd, and localhost if either is a loopback
address. If clients use another name, such as that of a load balancer, add it with --etcd-name.

With --secret, all nodes get the same command, and form their cluster by themselves: see docs/deploy/shared-secret.md.

On SIGTERM the node hands over leadership, completes open requests and exits with 0. It exits with 2 if it cannot run
until its directory or settings change, and with 7 if its log is damaged.")]
pub struct Args {
    /// Directory of the node, with node.yaml, data/ and identity/
    #[arg(long, value_name = "DIR", env = "RAFTCTL_NODE_DATA_DIR", value_hint = clap::ValueHint::DirPath)]
    pub data_dir: PathBuf,

    /// Cluster file to read this node's settings from, and with --bootstrap also the cluster-wide ones
    #[arg(long, value_name = "FILE", env = "RAFTCTL_NODE_CONFIG", value_hint = clap::ValueHint::FilePath)]
    pub config: Option<PathBuf>,

    /// Name of the node; must match the directory [default: the saved name; with --secret, the host name]
    #[arg(long, value_name = "NODE", env = "RAFTCTL_NODE_NAME", value_parser = node_name)]
    pub name: Option<String>,

    /// Create a new cluster with this node in an empty directory; --cluster or the file sets its name [default: main]
    #[arg(long, requires = "name", conflicts_with_all = WITH_PEERS)]
    pub bootstrap: bool,

    /// Keep the CA key off the nodes; sign certificates with `cert sign`
    #[arg(long, requires = "bootstrap", conflicts_with_all = WITH_PEERS)]
    pub external_ca: bool,

    /// Create the directory without starting the node
    #[arg(long, requires = "bootstrap", conflicts_with_all = WITH_PEERS)]
    pub prepare: bool,

    /// File with a secret that all nodes share; with it, the nodes of --peer or --config form their cluster by themselves
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub secret: Option<PathBuf>,

    /// With --secret: never create an empty cluster
    #[arg(long, requires = "secret")]
    pub no_create: bool,

    /// With --secret: the peers are the pods of this Kubernetes StatefulSet, and the members follow its replicas
    #[arg(long, value_name = "NAME", env = "RAFTCTL_NODE_STATEFUL_SET", requires = "secret")]
    pub stateful_set: Option<String>,

    #[command(flatten)]
    pub client_secrets: client_secrets::ClientSecretArgs,

    /// Check that the pods are a healthy cluster, instead of running a node
    #[arg(long, requires = "stateful_set", hide = true)]
    pub test: bool,

    /// Wait until the pod may stop, instead of running its node
    #[arg(long, requires = "secret", hide = true)]
    pub pre_stop: bool,

    #[command(flatten)]
    pub settings: NodeFlags,

    /// Exit when this process, the supervisor, exits
    #[arg(long, value_name = "PID", hide = true)]
    pub die_with_parent: Option<u32>,

    /// Read from stdin which clusters the new one replaces; for the agent on a host
    #[arg(long, hide = true, requires = "bootstrap", conflicts_with_all = WITH_PEERS)]
    pub takeover_on_stdin: bool,

    /// Detach from the caller's session
    #[arg(long, hide = true)]
    pub detached: bool,

    /// Support log entries only up to this version, like an older binary
    #[arg(long, value_name = "VERSION", hide = true,
        value_parser = clap::value_parser!(u16).range(1..=i64::from(ENTRY_VERSION_NEWEST)))]
    pub speaks: Option<u16>,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let supervision = match (arguments.die_with_parent, arguments.detached) {
        (Some(pid), _) => Supervision::DieWithParent(pid),
        (None, true) => Supervision::Detached,
        (None, false) => Supervision::None,
    };
    let speaks = arguments.speaks.unwrap_or(ENTRY_VERSION_NEWEST);
    if let Some(secret) = &arguments.secret {
        return pod::run(context, &arguments, secret, speaks);
    }
    if !arguments.bootstrap || is_created(context, &arguments)? {
        let Args { data_dir: directory, config, name, settings, .. } = &arguments;
        let given = Said { directory, file: config.as_deref(), name: name.as_deref(), settings };
        if arguments.prepare {
            return save(context, &given).map(|()| Exit::Done);
        }
        return start(context, &given, supervision, speaks);
    }
    let other_hosts =
        node_settings::other_hosts(&arguments.settings, &NodeFlags::in_environment(&context.environment))?;
    bootstrap(context, &arguments)?;
    save_other_hosts(&arguments.data_dir, other_hosts)?;
    if arguments.prepare { Ok(Exit::Done) } else { run_node(context, arguments.data_dir, supervision, speaks) }
}

/// Whether the same command has created this node before. A user repeats it after Ctrl-C, and so does a container.
fn is_created(context: &Context, arguments: &Args) -> Result<bool, Failure> {
    let Ok(known) = NodeFile::read(&arguments.data_dir) else { return Ok(false) };
    let file = node_settings::read_file(arguments.config.as_deref())?;
    let is_same = Some(&known.name) == arguments.name.as_ref() && known.cluster == cluster_of(context, file.as_ref());
    if is_same {
        context.printer.note(format_args!("{} of {} already exists, and keeps its data", known.name, known.cluster));
    }
    Ok(is_same)
}

/// The name of the cluster that `--bootstrap` creates.
fn cluster_of<'a>(context: &'a Context, file: Option<&'a Spec>) -> &'a str {
    context.global.cluster.as_deref().or(file.map(|file| file.cluster.as_str())).unwrap_or(CLUSTER_DEFAULT)
}

fn decide_empty(context: &Context, arguments: &Args, file: Option<&Spec>) -> Result<Takeover, Failure> {
    if arguments.takeover_on_stdin {
        return takeover_on_stdin();
    }
    let cluster = cluster_of(context, file);
    let decided = Replacer::of_file(cluster, file, false).decide(context, OldNodes::untouched(Vec::new()), None);
    let verdict = decided.map_err(|failure| {
        // The usual advice has options of `cluster up`.
        if failure.code != Code::ArchiveExists || failure.cause.is_none() {
            return failure;
        }
        let restore =
            raftctl("snapshot restore").with(format_args!("ADDRESS --key-file FILE --new-cluster {cluster} …"));
        failure.fix(("restore it: ", restore, "\nto start empty, set `backup.restore: never`"))
    })?;
    print_verdict(context, &verdict);
    Ok(verdict.takeover)
}

/// Creates a cluster whose first node is this one, and prints the next steps.
fn bootstrap(context: &Context, arguments: &Args) -> Result<(), Failure> {
    let name = arguments.name.as_deref().expect("the flag requires a name");
    let file = node_settings::read_file(arguments.config.as_deref())?;
    let settings = node_settings::of_node_in(context, &arguments.settings, file.as_ref(), Some(name), None)?;
    if let Some(file) = &file {
        check_first(file, name)?;
    }
    let name_in_file = file.as_ref().map(|file| file.cluster.as_str());
    let cluster = cluster_of(context, file.as_ref());
    let takeover = &decide_empty(context, arguments, file.as_ref())?;
    let (directory, external_ca) = (arguments.data_dir.as_path(), arguments.external_ca);
    let shared = file.as_ref().map(|file| file.settings.clone()).unwrap_or_default();
    let declarations = file.as_ref().and_then(|file| file.declarations.clone());
    let (settings, entry_version) = (&settings, arguments.speaks.unwrap_or(ENTRY_VERSION_NEWEST));
    let first = SingleNode {
        cluster,
        name,
        settings,
        shared,
        declarations,
        directory,
        external_ca,
        backup: None,
        takeover,
        entry_version,
    };
    let made = make_single_node(context, &first)?;
    let printer = &context.printer;
    if let Some(other) = name_in_file.filter(|name| *name != cluster) {
        printer.warning(format_args!(
            "the cluster is called {cluster}, but the file says {other}; change `cluster:` before you reuse it"
        ));
    }
    if external_ca {
        let authority = made.cluster.join(AUTHORITY_DIRECTORY);
        printer.note(format_args!("the CA key is in {}; keep it safe", authority.display()));
    }
    let identity = made.cluster.join("client");
    let start = match arguments.prepare {
        true => format!("start it with `raftctl node --data-dir {}`, then run:", quoted_path(&made.node)),
        false => "in another terminal, run:".to_owned(),
    };
    printer.note(format_args!("{name} is the first node of the new cluster {cluster}; {start}"));
    selection::advise_about(context, selection::About::Local(cluster.to_owned()));
    printer.next_step(("  ", raftctl("status")));
    join_commands(file.as_ref(), name).into_iter().for_each(|line| printer.next_step(line));
    printer.note(format_args!(
        "an admin identity is in {}; copy it to other machines and add it there with `raftctl context add`",
        identity.display()
    ));
    if !printer.is_table() {
        let (data_dir, identity) = (made.node.display().to_string(), identity.display().to_string());
        printer.document("raftctl.bootstrap/v1", &object! { cluster, node: name, data_dir, identity })?;
        printer.flush()?;
    }
    Ok(())
}

/// Refuses a learner as the first node: the only node of a cluster must be a voter.
fn check_first(file: &Spec, name: &str) -> Result<(), Failure> {
    let is_learner = |node: &&NodeSpec| node.role == MemberRole::Learner;
    if file.nodes.iter().filter(is_learner).all(|node| node.name != name) {
        return Ok(());
    }
    let voters: Vec<&str> = file.nodes.iter().filter(|node| !is_learner(node)).map(|node| node.name.as_str()).collect();
    Err(Failure::new(Code::InvalidSettings, format!("{name} cannot be the first node of the cluster"))
        .cause("the cluster file makes it a learner, and the first node must be a voter")
        .fix(format!("start with one of these: {}", voters.join(" "))))
}

/// The commands with which other nodes join: those of the file, which are on other machines, or any.
fn join_commands(file: Option<&Spec>, name: &str) -> Vec<Advice> {
    let line = |node: &NodeSpec| {
        let learner = if node.role == MemberRole::Learner { " --learner" } else { "" };
        let fixed = node.own.listen.filter(|listen| listen.port() != 0);
        let listen = fixed.map_or_else(|| "ADDR:PORT".to_owned(), |listen| listen.to_string());
        let advertise =
            node.own.advertise.as_ref().map(|address| format!(" --advertise {address}")).unwrap_or_default();
        let name = &node.name;
        let invite = raftctl("token create").with(format_args!("--name {name}{learner}"));
        let join = raftctl("join").with(format_args!("- --listen {listen}{advertise}"));
        Advice::from(("  ", invite, format!("     # then for {name}: "), join))
    };
    let others = file.into_iter().flat_map(|file| &file.nodes).filter(|node| node.name != name);
    let others: Vec<Advice> = others.map(line).collect();
    let first = if others.is_empty() {
        ("  ", raftctl("token create"), "     # then on each other machine: raftctl join - --listen ADDR:PORT").into()
    } else {
        "the other nodes of the file join from their machines, each with its own token:".into()
    };
    [vec![first], others].concat()
}
