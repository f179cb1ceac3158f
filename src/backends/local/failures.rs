//! The errors and the advice for local nodes that cannot be created or started.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use raftctl_cluster::applied;
use raftctl_cluster::check::{self, Obstacle};
use raftctl_cluster::failures::OTHER_HOME;
use raftctl_cluster::local::LocalNode;
use raftctl_cluster::lost::{self, Loss, LostNode};
use raftctl_cluster::make::MakeError;
use raftctl_cluster::place;
use raftctl_cluster::ports::PortError;
use raftctl_cluster::quoting::{quoted, quoted_path};
use raftctl_cluster::steps::Description;
use raftctl_diagnostic::advice::{Advice, CommandLine, raftctl, same_command, shell};
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::{self, EtcdAddress, NodeFile};
use raftctl_transport::identity::IdentityError;

use super::disks::{cluster_of, config_on_disks, nodes_here, read_record};

/// The error for a step that only another placement has.
pub fn wrong_placement(cluster: &str) -> Failure {
    Failure::new(Code::Usage, format!("this command does not work where {cluster} runs"))
        .fix(("edit its file, and apply that: ", raftctl("cluster up").with_cluster_file()))
}

pub fn creation_failure(cluster: &str, error: &MakeError) -> Failure {
    let what = format!("cannot create {cluster}");
    match error {
        MakeError::Bind { source, .. } if source.kind() == ErrorKind::AddrNotAvailable => {
            Failure::new(Code::AddressTaken, what)
                .because(error)
                .fix("use an address of this machine, as `ip address` lists them")
        }
        MakeError::PortTaken { .. } | MakeError::Bind { .. } => Failure::new(Code::AddressTaken, what)
            .because(error)
            .fix("choose another port, or omit `listen` to use a free one"),
        MakeError::HttpShared { address, .. } => {
            Failure::new(Code::AddressTaken, what).because(error).fix(shared_port_advice(*address))
        }
        MakeError::Io { source, .. } if source.kind() == ErrorKind::Unsupported => {
            Failure::new(Code::NotCreated, what).because(error).fix(
                "use a directory on a local file system, such as RAFTCTL_HOME=$HOME/.local/state/raftctl, or \
                --data-dir for a single node",
            )
        }
        MakeError::Io { source, .. } if source.kind() == ErrorKind::StorageFull => Failure::new(Code::NotCreated, what)
            .because(error)
            .fix("free up space, or set RAFTCTL_HOME to a directory on another disk"),
        MakeError::Io { source, .. } if source.kind() == ErrorKind::DirectoryNotEmpty => {
            Failure::new(Code::NotCreated, what)
                .because(error)
                .fix("move these files elsewhere, or choose another name")
        }
        MakeError::Io { source, .. }
            if matches!(source.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem) =>
        {
            Failure::new(Code::NotCreated, what).because(error).fix("make that directory writable").or_try(OTHER_HOME)
        }
        _ => Failure::new(Code::NotCreated, what).because(error),
    }
}

/// Advice for several nodes with the same address. If that is on the command line, the line is repeated with port 0.
fn shared_port_advice(address: SocketAddr) -> Advice {
    let fixed = address.to_string();
    if !std::env::args_os().any(|word| word.to_string_lossy().ends_with(&fixed)) {
        return "give each node its own port, or use port 0 for a free one".into();
    }
    let line = same_command().replacing(fixed, SocketAddr::new(address.ip(), 0).to_string());
    ("let each node pick a free port: ", line, "\na fixed port needs --nodes 1, or a file with one for each node")
        .into()
}

pub(super) fn port_failure(description: &Description, error: PortError) -> Failure {
    let what = error.to_string();
    match error {
        PortError::Taken { key, source, .. } => {
            Failure::new(Code::AddressTaken, format!("{what}; nothing was changed"))
                .because(&source)
                .fix(format!("choose another port in {}, or use port 0 for a free one", place(description, &key)))
        }
        PortError::Shared { one, address, .. } => Failure::new(Code::AddressTaken, what)
            .cause(format!("see {}; nothing was changed", place(description, &format!("nodes.{one}"))))
            .fix(shared_port_advice(address)),
    }
}

/// The place where this key is set, such as `/home/anna/three.yaml:7`.
fn place(Description { spec, file, .. }: &Description, key: &str) -> String {
    match (spec.option_of(key), file, spec.line_of(key)) {
        (Some(option), ..) => option.to_owned(),
        (None, None, _) => "the settings of the cluster".to_owned(),
        // The first line is the result for a key that is not in the file.
        (None, Some(file), 0 | 1) => file.display().to_string(),
        (None, Some(file), line) => format!("{}:{line}", file.display()),
    }
}

/// The error for nodes that this process cannot start. `consequence` follows their names, such as `cannot be started`.
pub fn obstacles(found: &[(LocalNode, Obstacle)], consequence: &str) -> Failure {
    let names: Vec<&str> = found.iter().map(|(node, _)| node.name.as_str()).collect();
    let (node, first) = &found[0];
    let code = if matches!(first, Obstacle::Mixed { .. }) { Code::MixedDirectory } else { Code::CannotStart };
    let failure = Failure::new(code, format!("{} {consequence}", names.join(" "))).because(first);
    match first {
        Obstacle::Identity(IdentityError::Mode { .. }) if !place::keeps_permissions(&node.directory) => {
            failure.cause(format!("{}: {}", node.directory.display(), place::NO_PERMISSIONS))
        }
        _ => failure,
    }
    .fix(match LostNode::here(node) {
        Some(lost) if !matches!(lost.loss, Loss::Hindered(_) | Loss::Unreadable { .. }) => {
            ("restore the file, or replace the node: ", replacement_advice(&lost)).into()
        }
        _ => obstacle_advice(found),
    })
}

/// What lets these nodes start.
pub fn obstacle_advice(found: &[(LocalNode, Obstacle)]) -> Advice {
    let (node, first) = &found[0];
    match first {
        Obstacle::Owner { owner, .. } => as_user(&check::user_name(*owner)),
        Obstacle::Identity(IdentityError::Mode { .. }) if !place::keeps_permissions(&node.directory) => {
            "copy the directory to a file system on this machine, and start the node there".into()
        }
        Obstacle::Identity(IdentityError::Mode { .. }) => {
            let places: Vec<String> = found
                .iter()
                .filter(|(_, why)| matches!(why, Obstacle::Identity(IdentityError::Mode { .. })))
                .map(|(node, _)| quoted_path(&layout::identity_dir(&node.directory)))
                .collect();
            shell(format!("chmod -R go= {}", places.join(" ")))
        }
        Obstacle::Mixed { node: found, cluster, .. } => mixed_advice(node, found, cluster),
        Obstacle::Identity(IdentityError::Owner { .. }) => owner_advice(&node.directory),
        Obstacle::Identity(IdentityError::Read { source, .. }) if source.kind() == ErrorKind::PermissionDenied => {
            owner_advice(&node.directory)
        }
        _ => {
            let place = quoted_path(&node.directory);
            ("fix the cause, then try again; ", raftctl("inspect").with(place), " may help").into()
        }
    }
}

pub fn copy_advice(original: &str) -> Advice {
    let start = format!("use --cluster {original}; for another cluster with the same data, restore a backup of it: ");
    (start, raftctl("cluster up").with("--name NAME --restore FILE --copy")).into()
}

/// Advice for a node whose directory is that of the node `found` of `cluster`.
fn mixed_advice(node: &LocalNode, found: &str, cluster: &str) -> Advice {
    let own = node.directory.ancestors().nth(2).filter(|_| node.name == found);
    let Some(own) = own else { return format!("restore the complete directory of {}", node.name).into() };
    let original = own.with_file_name(cluster);
    match original.exists() {
        true => copy_advice(cluster),
        false => (
            "restore the cluster's original name: ",
            shell(format!("mv {} {}", quoted_path(own), quoted_path(&original))),
        )
            .into(),
    }
}

/// The command that gives all files of a node to the owner of its directory.
fn owner_advice(directory: &Path) -> Advice {
    let place = quoted_path(directory);
    ("restore the owner of its files: ", shell(format!("sudo chown -R --reference={place} {place}"))).into()
}

/// Advice to repeat this command as another user. `sudo` drops the variable that names the state directory.
pub fn as_user(user: &str) -> Advice {
    let home = std::env::var("RAFTCTL_HOME").ok().filter(|home| !home.is_empty());
    let home = home.map_or_else(String::new, |home| format!("env RAFTCTL_HOME={} ", quoted(&home)));
    ("run the same command as the owner: ", shell((format!("sudo -u '{user}' {home}"), same_command()))).into()
}

/// Advice for a user who cannot read a directory, or a file in it.
pub fn access_advice(place: &Path, file: &Path) -> Advice {
    let user = rustix::process::geteuid().as_raw();
    let owner = |path: &Path| std::fs::symlink_metadata(path).map(|facts| facts.uid()).ok();
    match owner(place).filter(|owner| *owner != user) {
        None if owner(file).is_some_and(|owner| owner != user) => owner_advice(place),
        Some(owner) => as_user(&check::user_name(owner)),
        None => format!("check its permissions and its disk: ls -la {}", quoted_path(place)).into(),
    }
}

/// Commands that replace a lost node by a new one with the same name. They rename what is left of the old directory.
pub fn replacement_advice(node: &LostNode) -> Advice {
    match replacing_command(node) {
        Some(command) if node.loss.may_leave_data_intact() => shell((set_aside(&node.directory), "; ", command)),
        Some(command) => command.into(),
        None => replacement_by_hand(node),
    }
}

/// The command that renames a directory. `mv` would move it into one that an earlier loss has left.
fn set_aside(directory: &Path) -> String {
    let mut aside = directory.with_added_extension("lost");
    let mut number = 1;
    while aside.symlink_metadata().is_ok() {
        number += 1;
        aside = directory.with_added_extension(format!("lost-{number}"));
    }
    format!("mv {} {}", quoted_path(directory), quoted_path(&aside))
}

/// Advice for a node's directory that another copy has replaced.
pub fn outdated_advice(node: &LocalNode) -> Advice {
    let LocalNode { name, directory } = node;
    let replace: Advice = match replacing_command(&LostNode::with_damaged_data(node)) {
        Some(command) => shell((set_aside(directory), "; ", command)),
        None => {
            let invite = raftctl("token create").with("--replace").with(name);
            ("move its data aside, and run `", invite, "`, then `", raftctl("join"), "` with its former options").into()
        }
    };
    // If an older image was started by mistake, the refused directory is the one with the newest writes.
    let save = raftctl("snapshot save").with(format_args!("{name}.snap --from {}", quoted_path(directory)));
    (
        ("it may have writes that no other node has, so save them: ", save),
        (format!("; then, if no other {name} runs, replace it: "), replace),
        ("; if the others have no leader, see `", raftctl("recover").with("--help"), "`"),
    )
        .into()
}

/// None unless the description of the cluster has this node.
pub fn replacing_command(node: &LostNode) -> Option<CommandLine> {
    let cluster = cluster_of(&node.directory);
    let record = read_record(&cluster.directory).ok()??;
    lost::replaceable_id(&cluster, &node.name).filter(|_| record.names().contains(&node.name.as_str()))?;
    let up = raftctl("cluster up").with("-d");
    match &record.file {
        // The file may have other edits, so the user must see the questions.
        Some(file) => Some(up.with(applied::arguments(&cluster, file))),
        None => applied::spec_without_file(&cluster).map(|_| up.with("--yes --cluster").with(&cluster.name)),
    }
}

fn replacement_by_hand(node: &LostNode) -> Advice {
    let LostNode { name, directory, loss, address } = node;
    // A node that was created with `--data-dir` is linked here, and its service expects it at the same place.
    let target = std::fs::canonicalize(directory).ok().filter(|_| directory.is_symlink());
    let rename = match loss {
        Loss::MissingDirectory => String::new(),
        _ => target.iter().chain([directory]).map(|path| set_aside(path) + " && ").collect(),
    };
    let place = target.map_or_else(String::new, |target| format!(" --data-dir {}", quoted_path(&target)));
    // A host name is not an address to listen on.
    let address = address.as_ref().filter(|address| address.parse::<SocketAddr>().is_ok());
    let listen = address.map_or_else(String::new, |address| format!(" --listen {address}"));
    let etcd = etcd_address(node).map_or_else(String::new, |address| format!(" --etcd {address}"));
    let invite = raftctl("token create").with(format_args!("--replace {name}"));
    let join = raftctl("join").with(format_args!("- --prepare --name {name}{listen}{etcd}{place}"));
    let start: Advice = match raftctl_hosts::agent::unit_of_node(directory) {
        Some(unit) => format!("systemctl restart {}", quoted(&unit)).into(),
        None => raftctl("cluster start").with(name).into(),
    };
    // The token comes first, because the old directory may be all that knows the addresses of the other members.
    shell((("token=$(", invite, ") && "), rename, ("echo \"$token\" | ", join, " && ", start)))
}

/// Where the node served the etcd API. If its own file is lost, the logs of the other nodes know.
fn etcd_address(node: &LostNode) -> Option<EtcdAddress> {
    if let Ok(file) = NodeFile::read(&node.directory) {
        return file.etcd;
    }
    let config = config_on_disks(&nodes_here(&cluster_of(&node.directory)).ok()?)?;
    config.client_url(config.member_named(&node.name)?.id)?.parse().ok()
}
