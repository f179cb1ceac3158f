//! `raftctl snapshot restore`: turns a backup into a new cluster of one node, in a directory that the user chooses.
//!
//! It does for one machine what `cluster up --restore` does for a whole cluster file. The new cluster is registered
//! like any other, so that all commands find it; only the node's directory is elsewhere.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{cluster_name, node_name};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::backup::is_unverified_file;
use raftctl_cli_shared::connection::earlier_state::{LACKS_WRITES, LogsArgs, backup_for_new};
use raftctl_cli_shared::connection::old_witness;
use raftctl_cli_shared::local::clusters;
use raftctl_cli_shared::local::clusters::findings::print_verdict;
use raftctl_cli_shared::local::clusters::losses::warn_of_witnesses;
use raftctl_cli_shared::targets::new_cluster::{SingleNode, make_single_node, takeover_on_stdin};
use raftctl_cli_shared::targets::node_settings::{self, NodeFlags};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::atomic_file::Temporary;
use raftctl_cluster::file_failures::unwritable;
use raftctl_cluster::joined::make_room;
use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::replacing::evidence::OldNodes;
use raftctl_cluster::waiting::Waiting;
use raftctl_cluster::{private_file, process};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::ClusterId;
use raftctl_recovery::replacer::{CA_KEY_QUESTION, Replacer, Verdict, WRITES_QUESTION};
use raftctl_recovery::waiting_node::FirstNode;

/// Time for a waiting node to start with the restored data.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// Pause between two checks of that node.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Default name of a restored cluster.
const DEFAULT_NAME: &str = "restored";

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl snapshot restore backup.snap --data-dir ./n1 --name n1 --listen 127.0.0.1:7101 --new-cluster shop
  raftctl snapshot restore etcd-snapshot.db --data-dir ./e1 --name e1 --listen 127.0.0.1:7102
  raftctl snapshot restore backup.snap --logs ./old-n1 --at 14:02Z --data-dir ./b1 --name b1 --listen 127.0.0.1:7103 --new-cluster before
  raftctl cluster up -d --name again --restore backup.snap
  # on a server, with your own hosts and paths:
  raftctl snapshot restore backup.snap --data-dir /srv/raft/n1 --name n1 --listen 10.0.0.7:7101

The result is always a new cluster, which no node of the old one can join. From an encrypted archive or the directory
of a voter, and with the old name in --new-cluster, it is a successor, and accepts the old clients. Otherwise it is a
copy, unless a surviving container supplies the old identity.

Keys keep their values and revisions, and the cluster keeps its `raft:` and `limits:`. New revisions are higher
than any revision of the old cluster. To restore several nodes, use `cluster up FILE --restore`.")]
pub struct RestoreArgs {
    /// Backup written by `snapshot save` or by `etcdctl snapshot save`, a snapshot of a node, or the directory of a node; `-` is stdin
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,

    #[command(flatten)]
    pub earlier: LogsArgs,

    /// If the log has program calls: the command of the program that replays them, or `off` [default: the one saved in
    /// the node's directory]
    #[arg(long, value_name = "COMMAND", value_hint = clap::ValueHint::CommandString)]
    pub program: Option<String>,

    /// Directory to create for the node
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub data_dir: PathBuf,

    /// Name of the node
    #[arg(long, value_name = "NODE", value_parser = node_name)]
    pub name: String,

    /// Address to listen on
    #[arg(long, value_name = "ADDR:PORT")]
    pub listen: SocketAddr,

    /// Address for other nodes and clients [default: the listen address]
    #[arg(long, value_name = "HOST:PORT")]
    pub advertise: Option<String>,

    /// Name of the new cluster
    #[arg(long, value_name = "CLUSTER", default_value = DEFAULT_NAME, value_parser = cluster_name)]
    pub new_cluster: String,

    /// Restore a copy, which refuses the clients of the old cluster; for a test restore, or after a theft
    #[arg(long)]
    pub copy: bool,

    /// Skip the confirmations, such as that for fencing the old witness
    #[arg(long)]
    pub yes: bool,

    /// Read from stdin whether the new cluster is a successor; for the agent on a host
    #[arg(long, hide = true)]
    pub takeover_on_stdin: bool,
}

pub(super) fn run(context: &Context, arguments: &RestoreArgs) -> Result<Exit, Failure> {
    let home = selection::home(&context.environment)?;
    let first = FirstNode { cluster: &arguments.new_cluster, name: &arguments.name, directory: &arguments.data_dir };
    let waiting = first.check(&home, context.global.timeout)?;
    let piped = (arguments.file.as_os_str() == "-").then(piped_file).transpose()?;
    let place = piped.as_ref().map_or(arguments.file.as_path(), Temporary::path);
    let (backup, verdict) = read_backup(context, arguments, place, waiting.as_ref())?;
    let unverified = backup.is_unverified || is_unverified_file(place)?;
    let (listen, advertise) = (Some(arguments.listen.to_string()), arguments.advertise.clone());
    let given = NodeFlags { listen, advertise, ..NodeFlags::default() };
    let settings = node_settings::of_node(context, &given, None, None, None)?;
    let (cluster, name) = (arguments.new_cluster.as_str(), arguments.name.as_str());
    let (directory, backup_ref) = (arguments.data_dir.as_path(), Some(&backup));
    let (shared, external_ca) = (backup.loaded.settings.clone(), false);
    let alone = SingleNode {
        cluster,
        name,
        settings: &settings,
        shared,
        declarations: None,
        directory,
        external_ca,
        backup: backup_ref,
        takeover: &backup.takeover,
        entry_version: raftctl_raft::ENTRY_VERSION_NEWEST,
    };
    if waiting.is_some() {
        // The state directory may have outlived the data. No cluster has the id 0.
        if !make_room(&home, cluster, ClusterId(0)).map_err(|error| unwritable(&home, &error))? {
            return Err(Failure::new(
                Code::ClusterExists,
                format!("{} still belongs to the old cluster", home.join(cluster).display()),
            )
            .fix("move it out of the state directory, and run the same command again"));
        }
    }
    let made = make_single_node(context, &alone)?;
    if let Some(mut verdict) = verdict {
        verdict.forget_reports();
        verdict.fence(old_witness::close);
        print_verdict(context, &verdict);
    }
    report(context, arguments, &made.cluster, &made.node, &backup, unverified)?;
    if waiting.is_some() {
        // Until it has started, the next command would call the cluster stopped.
        let deadline = Instant::now() + START_TIMEOUT;
        while process::running(directory).is_none() && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
        context.printer.note(format_args!("{name} was waiting, and starts by itself"));
        if backup.takeover.is_successor() {
            context.printer.note("members of the old cluster set their data aside when they meet it, and join it");
            context.printer.note("a container whose node cannot start needs an empty volume, and holds up the others");
        } else {
            context.printer.alert(
                "members of the old cluster stay in it, also stopped ones, and a majority of them accepts writes; \
            `raftctl status` names those that run. Empty peers join once none of those runs",
            );
        }
    } else if context.printer.is_table() {
        context.printer.note(format_args!("start it: raftctl cluster start {name} --cluster {cluster}"));
    }
    Ok(Exit::Done)
}

/// Reads the backup, and decides whether it makes a successor.
fn read_backup(
    context: &Context,
    arguments: &RestoreArgs,
    place: &Path,
    waiting: Option<&Waiting>,
) -> Result<(Backup, Option<Verdict>), Failure> {
    let file = waiting.and_then(|_| raftctl_recovery::archives::mounted_file());
    let mut replacer = Replacer::of_file(&arguments.new_cluster, file.as_ref(), false);
    replacer.intent.wants_copy = arguments.copy;
    replacer.delivered = Some(raftctl_storage::layout::identity_dir(&arguments.data_dir));
    let backup = backup_for_new(context, place, &arguments.earlier, None, arguments.program.as_deref(), &mut replacer)?;
    if backup.lacks_writes {
        confirm(context, arguments.yes, LACKS_WRITES)?;
    }
    if arguments.takeover_on_stdin {
        return Ok((Backup { takeover: takeover_on_stdin()?, ..backup }, None));
    }
    // In a container, the survivors have given the waiting node what a backup file lacks.
    replacer.add_handovers(waiting.iter().flat_map(|waiting| waiting.handovers.clone()));
    let mut verdict = replacer.decide(context, OldNodes::untouched(Vec::new()), None)?;
    if replacer.must_ask_about_ca_key() {
        confirm(context, arguments.yes, CA_KEY_QUESTION)?;
        verdict = replacer.decide_again(context, None)?;
    }
    let mut shown = Vec::new();
    while replacer.must_ask_about_writes() {
        verdict.warnings.retain(|warning| !shown.contains(warning));
        verdict.warnings.iter().for_each(|(_, message)| context.printer.alert(message));
        shown.append(&mut verdict.warnings);
        confirm(context, arguments.yes, WRITES_QUESTION)?;
        verdict = replacer.decide_again(context, None)?;
    }
    if !verdict.witnesses.is_empty() {
        let ask = |questions: &[Question]| match questions {
            [Question::GiveUpBackup] => confirm(context, arguments.yes, WRITES_QUESTION),
            _ => confirm(context, arguments.yes, &warn_of_witnesses(context, questions).join("\n")),
        };
        verdict = replacer.decide_with_consent(context, None, |verdict| print_verdict(context, verdict), ask)?;
    }
    verdict.warnings.retain(|warning| !shown.contains(warning));
    print_verdict(context, &verdict);
    Ok((Backup { takeover: verdict.takeover.clone(), ..backup }, Some(verdict)))
}

/// Copies stdin to a file, because a backup is read more than once.
fn piped_file() -> Result<Temporary, Failure> {
    let file = Temporary::for_data(&std::env::temp_dir().join("backup.snap"));
    let copied =
        private_file::create(file.path()).and_then(|mut to| std::io::copy(&mut std::io::stdin().lock(), &mut to));
    match copied.map_err(|error| unwritable(file.path(), &error))? {
        0 => Err(Failure::new(Code::Usage, "stdin is empty")
            .fix("redirect the backup into this command; `kubectl exec` needs -i for that")),
        _ => Ok(file),
    }
}

fn report(
    context: &Context,
    arguments: &RestoreArgs,
    directory: &Path,
    data_dir: &Path,
    backup: &Backup,
    unverified: bool,
) -> Result<(), Failure> {
    let known = clusters::read_record(directory)?;
    let last = backup.loaded.meta.last;
    let restored = object! {
        cluster: arguments.new_cluster.clone(),
        node: arguments.name.clone(),
        data_dir: data_dir.display().to_string(),
        cluster_id: known.map(|known| known.cluster_id).unwrap_or_default(),
        // Id of the cluster from which the backup was taken, or `etcd`.
        restored_from: backup.origin(),
        // The last entry of the backup, or the last revision of etcd.
        last: last.index.0,
        last_term: last.term.0,
        keys: backup.loaded.image.map().len() as u64,
        unverified,
    };
    if !context.printer.is_table() {
        return context.printer.document("raftctl.snapshot-restore/v1", &restored);
    }
    let position = if backup.is_of_etcd() { "etcd's revision" } else { "entry" };
    context.printer.line(format_args!(
        "{}: created {} of the new cluster {}, with {} as of {position} {}",
        restored.data_dir,
        restored.node,
        restored.cluster,
        counted(restored.keys, "key"),
        restored.last
    ))?;
    Ok(())
}
