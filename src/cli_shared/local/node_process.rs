//! Runs a node in this process, in an existing directory: for `raftctl node`, and for `raftctl join` after joining.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use raftctl_backends::local::failures::outdated_advice;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::spec::Spec;
use raftctl_cluster::{moved, process};
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_node::{Finished, NodeError, NodeOptions, Supervision};
use raftctl_observe::Level;
use raftctl_raft::Fault;
use raftctl_storage::OpenError;
use raftctl_storage::layout::{self, NodeFile, ProgramCommand};

use crate::Context;
use crate::local::file_access::access_advice;
use crate::processes::child_process::child_step;
use crate::processes::program_copy::own_command;
use crate::targets::node_settings::{self, NodeFlags};
use crate::targets::selection::{self, LocalNode};

/// Settings that the user gives for a node with an existing directory.
#[derive(Clone, Copy, Debug)]
pub struct Said<'a> {
    pub directory: &'a Path,
    /// The cluster file that describes the node.
    pub file: Option<&'a Path>,
    pub name: Option<&'a str>,
    pub settings: &'a NodeFlags,
}

/// Saves the given settings, and runs the node until it is told to stop.
pub fn start(context: &Context, said: &Said<'_>, supervision: Supervision, speaks: u16) -> Result<Exit, Failure> {
    save(context, said)?;
    run(context, said.directory.to_path_buf(), supervision, speaks)
}

/// Saves the given settings, and the host names for the node's certificate.
pub fn save(context: &Context, said: &Said<'_>) -> Result<(), Failure> {
    let other_hosts = node_settings::other_hosts(said.settings, &NodeFlags::in_environment(&context.environment))?;
    remember(context, said)?;
    save_other_hosts(said.directory, other_hosts)
}

/// Runs the node in `dir` until it is told to stop. `speaks`: the newest version of log entries that it supports.
pub fn run(context: &Context, dir: PathBuf, supervision: Supervision, speaks: u16) -> Result<Exit, Failure> {
    save_deployment(context, &dir, None);
    let options = options(context, dir, supervision, speaks)?;
    // A service may have no state directory.
    if let Ok(home) = selection::home(&context.environment)
        && let Err(error) = moved::follow(&home, &options.dir)
    {
        context
            .printer
            .warning(format_args!("cannot record the new folder of this node in {}: {error}", home.display()));
    }
    run_with(context, &options).map_err(|error| failure(&error, &options))
}

/// A failure is only a warning, because a node must also start on a full disk.
pub fn save_deployment(context: &Context, dir: &Path, deployment: Option<&str>) {
    if let Err(failure) = raftctl_pods::directory::record_deployment(dir, deployment) {
        context.printer.warning(failure);
    }
}

/// The first half of `run`, for a caller that adds options or handles errors itself.
pub fn options(context: &Context, dir: PathBuf, supervision: Supervision, speaks: u16) -> Result<NodeOptions, Failure> {
    // A node in the background works in another directory than the one in which it was started.
    let dir = std::path::absolute(&dir).unwrap_or(dir);
    save_own_program(context, &dir)?;
    Ok(NodeOptions {
        dir,
        supervision,
        echo: supervision == Supervision::None,
        log_level: log_level(context.environment.log.as_deref())?,
        speaks,
        program: context.program.clone(),
        make_process: program_process,
        secret: None,
        shared_port: None,
    })
}

/// The second half of `run`.
pub fn run_with(context: &Context, options: &NodeOptions) -> Result<Exit, NodeError> {
    // The node may have got no answer at its removal, or have run an older version then.
    if layout::is_removed(&options.dir)
        && let Err(error) = raftctl_cluster::former_member::give_up_keys(&options.dir, false)
    {
        context.printer.warning(format_args!("cannot delete the keys of this removed node: {error}"));
    }
    match raftctl_node::run(options, raftctl_etcd::serve, None)? {
        Finished::Stopped => Ok(Exit::Done),
        Finished::Interrupted => Ok(Exit::Interrupted),
        Finished::Removed => {
            context.printer.warning(format_args!(
                "this node was removed from the cluster and will not start again; its data remains in {}",
                options.dir.display()
            ));
            Ok(Exit::Done)
        }
    }
}

/// The process of a program. Some programs close every descriptor that they may have, or use `select`, so the program
/// gets the limit of open files with which the node was started.
fn program_process(command: &str) -> Command {
    let open_files = raftctl_node::limit_for_children().map(|limit| format!("--open-files={limit}"));
    let operands: Vec<&str> = open_files.iter().map(String::as_str).collect();
    child_step(&["sh", "-c", command].map(OsString::from), "judge", &operands)
}

/// If the user's program is part of this binary, saves the command that runs it, unless a user has named another
/// program. So a raftctl without that program can run the node, too, because it starts the program with the saved
/// command.
fn save_own_program(context: &Context, dir: &Path) -> Result<(), Failure> {
    let Some(command) = own_command(context) else { return Ok(()) };
    // If the directory is damaged, the start of the node reports that.
    let Ok(known) = layout::program(dir) else { return Ok(()) };
    let own = ProgramCommand { is_linked: true, ..ProgramCommand::here(&command) };
    if known.as_ref().is_some_and(|known| !known.is_linked || *known == own) || layout::is_locked(dir).unwrap_or(true) {
        return Ok(());
    }
    layout::set_program(dir, Some(&own))
        .map_err(|error| Failure::new(Code::Unwritable, "cannot save which program the node runs").because(&error))
}

/// Writes changed settings into `node.yaml`. If the directory is damaged, the start of the node reports that.
fn remember(context: &Context, said: &Said<'_>) -> Result<(), Failure> {
    if NodeFile::read(said.directory).is_err() {
        return Ok(());
    }
    remember_in(context, said.directory, node_settings::read_file(said.file)?.as_ref(), said.name, said.settings)
}

/// `remember` with a cluster file that was read already.
pub fn remember_in(
    context: &Context,
    dir: &Path,
    file: Option<&Spec>,
    name: Option<&str>,
    flags: &NodeFlags,
) -> Result<(), Failure> {
    let Ok(known) = NodeFile::read(dir) else { return Ok(()) };
    let settings = node_settings::of_node_in(context, flags, file, name, Some(&known))?;
    if settings.advertises_other_port() {
        let (listen, advertise) = (settings.listen, &settings.advertise);
        context.printer.warning(format_args!(
            "others will connect to {advertise}, but this node listens on {listen}; if that is wrong: --advertise {listen}"
        ));
    }
    save_other_hosts(dir, settings.origins.contains_key("etcd_name").then(|| settings.etcd_names.clone()))?;
    let new = settings.to_node_file(&known);
    let program = settings.origins.contains_key("program").then_some(settings.program.as_deref());
    let keep_logs = settings.origins.contains_key("storage.keep_logs").then_some(settings.keep_logs_bytes);
    // Nothing is saved if the node already runs: this second start will be refused.
    if new == known && program.is_none() && file.is_none() || layout::is_locked(dir).unwrap_or(false) {
        return Ok(());
    }
    let saved = program
        .map_or(Ok(()), |program| layout::set_program(dir, program))
        .and_then(|()| keep_logs.map_or(Ok(()), |bytes| layout::set_keep_logs_bytes(dir, bytes)))
        // A file without the section turns the backup off.
        .and_then(|()| file.map_or(Ok(()), |_| settings.backup.write(dir)))
        .and_then(|()| if new == known { Ok(()) } else { new.write(dir) });
    saved.map_err(|error| Failure::new(Code::Unwritable, "cannot save the settings").because(&error))
}

/// Stores the additional host names for the node's certificate, if the user has set them.
pub fn save_other_hosts(dir: &Path, hosts: Option<Vec<String>>) -> Result<(), Failure> {
    let Some(hosts) = hosts else { return Ok(()) };
    // Nothing is saved if the directory is damaged, which the start of the node reports, or if the node already runs.
    let is_known = layout::other_hosts(dir).is_ok_and(|known| known == hosts);
    if is_known || !layout::identity_dir(dir).is_dir() || layout::is_locked(dir).unwrap_or(false) {
        return Ok(());
    }
    layout::set_other_hosts(dir, &hosts)
        .map_err(|error| Failure::new(Code::Unwritable, "cannot save the settings").because(&error))
}

fn log_level(text: Option<&str>) -> Result<Level, Failure> {
    let Some(text) = text else { return Ok(Level::Info) };
    text.parse().map_err(|_| {
        Failure::new(Code::InvalidLogLevel, format!("invalid log level RAFTCTL_LOG={text}"))
            .fix("use error, warn, info or debug")
    })
}

/// Advice for a directory that does not belong to a node.
fn no_node_advice(directory: &Path) -> Advice {
    let first =
        std::fs::read_dir(directory.join("nodes")).into_iter().flatten().flatten().map(|node| node.path()).min();
    match first {
        Some(node) => {
            let line = raftctl("node").with("--data-dir").with(quoted_path(&node));
            ("the directory belongs to a cluster; to run its first node: ", line).into()
        }
        None => {
            let (new, joining) = (raftctl("node").with("--help"), raftctl("join").with("--help"));
            ("to create a node there, see `", new, "` for a new cluster, or `", joining, "`").into()
        }
    }
}

/// The node does not know who has set it up.
fn damage_advice(directory: &Path, code: Code) -> Advice {
    let name = NodeFile::read(directory).map_or_else(|_| "NODE".to_owned(), |file| file.name);
    let first: Advice = if code == Code::OtherStorage {
        "restore the original directory".into()
    } else {
        ("check what is readable with `", raftctl("inspect").with(quoted_path(directory)), "`").into()
    };
    let by_file = ("\nif the others accept writes, replace the node: ", raftctl("cluster up").with("FILE"));
    let token = raftctl("token create").with("--replace").with(name);
    let by_hand = ("\nif it was set up by hand, move its directory aside, and join again with a token from: ", token);
    (first, by_file, by_hand).into()
}

pub fn failure(error: &NodeError, options: &NodeOptions) -> Failure {
    let dir = quoted_path(&options.dir);
    let code = error.code();
    let fix: Advice = match error {
        NodeError::FatalEntry(_) => layout::FatalEntry::FIX.into(),
        _ if error.needs_replacement() => damage_advice(&options.dir, code),
        NodeError::Newer { .. } => {
            "upgrade raftctl on this machine, then start the node again; keep its directory".into()
        }
        NodeError::NoNode(..) => no_node_advice(&options.dir),
        NodeError::Open(OpenError::Locked { .. }) => match process::running(&options.dir) {
            Some(run) => format!(
                "the node is already running as process {0}; to run it here instead, stop that process: kill {0}",
                run.pid
            )
            .into(),
            None => ("find the process that uses it with `", raftctl("cluster ls"), "`").into(),
        },
        NodeError::Superseded(_) => {
            format!("use the other cluster; only if the recovery was a mistake, delete {dir}/superseded").into()
        }
        NodeError::Outdated(_) => {
            let name = NodeFile::read(&options.dir).map_or_else(|_| "NODE".to_owned(), |file| file.name);
            outdated_advice(&LocalNode { name, directory: options.dir.clone() })
        }
        NodeError::Bind(_) | NodeError::Listen { .. } => (
            "free the port, or use another one: ",
            raftctl("node").with(format_args!("--data-dir {dir} --listen ADDRESS")),
            format!("; in {dir}/node.yaml change `listen` and `advertise` together"),
        )
            .into(),
        NodeError::Fault(Fault::Invariant { .. }) => (
            format!("keep {dir}: it may have acknowledged writes that no other node has. Save its state with `"),
            raftctl("snapshot save").with(format_args!("FILE --from {dir}")),
            "`, and see `",
            raftctl("explain").with(code),
            "`",
        )
            .into(),
        _ if error.is_disk_full() => {
            format!("free some space on the disk with {dir}, then start the node again").into()
        }
        _ if error.is_inaccessible() => access_advice(&options.dir).into(),
        _ => ("see `", raftctl("explain").with(code), "`").into(),
    };
    let failure = Failure::new(code, format!("the node in {} stopped", options.dir.display())).because(error).fix(fix);
    // Service managers do not restart a node that exits with 2.
    if error.is_permanent() { failure.exit(Exit::Usage) } else { failure }
}
