//! Creates, starts and removes the node on this host. Each step can be repeated after a crash.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use raftctl_cluster::atomic_file::Temporary;
use raftctl_cluster::host_record::{DATA_HOME, HostRecord};
use raftctl_cluster::joined::paths_in;
use raftctl_cluster::place;
use raftctl_cluster::spec::NodeConfig;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout;

use super::owner::{Job, User};
use super::store::{self, Store};
use super::users::{Users, create_for, is_home};
use super::wire::{Wire, failed, failed_at, output_of};
use super::{look, records, service, set_aside, trust, units};
use crate::protocol::{NewNode, Origin};

/// Creates the node's directory with the binary that the cluster runs, which may be older than this agent.
pub(super) fn prepare(store: &mut Store, wire: &Wire, users: &mut Users, new: NewNode) -> Result<HostRecord, Failure> {
    let NewNode { mut record, config, origin, takeover } = new;
    // The session may be a new one, which has not looked at the cluster.
    users.note_node(&record.cluster, records::read(&record.cluster).ok().flatten().as_ref());
    users.note_stores(record.files.witnesses().chain(record.files.backup_directories().map(String::as_str)));
    let (user, directory) = (users.create()?, record.data_dir.clone());
    let (backup, mut input) = (backup_file(), String::new());
    // If the connection is lost or the disk is full, a former node is still in its place.
    if matches!(origin, Origin::Backup) {
        receive(wire, &user, backup.path())?;
    }
    records::write(&record)?;
    set_aside::make_room(&directory)?;
    create_for(&user, &directory)?;
    user.work(store.agent(), &Job::Forget { cluster: record.cluster.clone(), id: None })?;
    // During an upgrade, both binaries must be able to open it.
    let mut command =
        user.command(&store::path(&record.release.former.as_ref().unwrap_or(&record.release.binary).hash)?);
    // It may have a private key, which other users could see in an argument.
    let described = serde_json::to_string(&takeover).map_err(failed("cannot describe the new cluster"))?;
    match origin {
        Origin::Bootstrap => {
            let has_marks = takeover.succession().is_some();
            if has_marks {
                input = described;
            }
            command.args(["node", "--bootstrap", "--prepare"]).arg(format!("--cluster={}", record.cluster));
            command.args(has_marks.then_some("--takeover-on-stdin"))
        }
        Origin::Backup => {
            input = described;
            command.args(["snapshot", "restore"]).arg(backup.path()).arg(format!("--new-cluster={}", record.cluster));
            command.arg("--takeover-on-stdin")
        }
        Origin::Join { token: secret, is_learner } => {
            input = secret;
            command.args(["join", "-", "--prepare"]).args(is_learner.then_some("--learner"))
        }
    };
    command.arg(format!("--name={}", record.node)).arg("--data-dir").arg(&directory);
    command.args(config.listen.map(|address| format!("--listen={address}")));
    command.args(config.advertise.as_ref().map(|address| format!("--advertise={address}")));
    output_of(&mut command, input.as_bytes()).map_err(|mut failure| {
        failure.what = "cannot create its node".to_owned();
        failure
    })?;
    // The first node comes with an admin identity, which nobody would renew or delete.
    user.work(store.agent(), &Job::Forget { cluster: record.cluster.clone(), id: None })?;
    user.work(store.agent(), &Job::Record { data_dir: directory.clone() })?;
    let job = Job::Configure { data_dir: directory.clone(), config: Box::new(config), peers: BTreeMap::new() };
    user.work(store.agent(), &job)?;
    record.cluster_id =
        Some(trust::node_file(&directory).map_err(failed_at("read", &directory))?.cluster_id.to_string());
    save(store, &record)?;
    Ok(record)
}

fn backup_file() -> Temporary {
    Temporary::for_data(&Path::new(DATA_HOME).join(".backup"))
}

/// Saves the backup in a file of this user.
fn receive(wire: &Wire, user: &User, path: &Path) -> Result<(), Failure> {
    let created = fs::create_dir_all(DATA_HOME).and_then(|()| raftctl_cluster::private_file::create(path));
    let mut file = created.map_err(failed_at("write", path))?;
    wire.receive(&mut file).and_then(|()| user.give(&file)).map_err(failed_at("write", path))
}

pub(super) fn read_backup(wire: &Wire, user: &User, hash: &str) -> Result<(), Failure> {
    let backup = backup_file();
    receive(wire, user, backup.path())?;
    let mut command = user.command(&store::path(hash)?);
    command.args(["snapshot", "show", "-o", "json"]).arg(backup.path());
    output_of(&mut command, &[]).map(drop).map_err(|mut failure| {
        failure.what = "the binary for its node cannot read the backup".to_owned();
        failure.fix("use a newer binary, or an older backup")
    })
}

/// Deletes the directory of a node, and a link to it. The root of a volume stays, with its `lost+found`.
fn delete(directory: &Path) -> io::Result<()> {
    let real = trust::resolve(directory)?;
    place::refuse_mounts(&real)?;
    let is_volume = trust::inside(&real, |here| {
        let kept = here.join(place::LOST_AND_FOUND);
        let paths = fs::read_dir(here)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
        paths.iter().filter(|path| **path != kept).try_for_each(|path| place::remove(path))?;
        Ok(kept.exists())
    })?;
    match fs::remove_dir(&real) {
        Err(error) if is_volume || error.kind() == io::ErrorKind::ResourceBusy => {}
        removed => removed?,
    }
    match directory.parent().zip(directory.file_name()).filter(|(parent, name)| parent.join(name).is_symlink()) {
        Some((parent, name)) => trust::inside(parent, |here| fs::remove_file(here.join(name))),
        None => Ok(()),
    }
}

fn is_command_shared() -> Result<bool, Failure> {
    units::runs_other_nodes(Path::new(store::COMMAND))
}

/// A recovery has disabled the service of such a node on purpose.
fn refuse_superseded(directory: &Path) -> Result<(), Failure> {
    trust::refuse_special(&layout::superseded_file(directory)).map_err(failed_at("read", directory))?;
    let Some(note) = layout::superseded(directory).map_err(failed_at("read", directory))? else { return Ok(()) };
    Err(Failure::new(Code::Superseded, "its node must not run again").cause(note).fix(format!(
        "give the cluster file the name of that cluster; only if the recovery was a mistake, delete {}",
        layout::superseded_file(directory).display()
    )))
}

pub(super) fn save(store: &mut Store, record: &HostRecord) -> Result<(), Failure> {
    service::refuse_unusable(record)?;
    service::refuse_other_owner(record)?;
    refuse_superseded(&record.data_dir)?;
    for binary in record.release.former.iter().chain([&record.release.binary]) {
        if !store.keep(&binary.hash)? {
            let path = store::path(&binary.hash)?;
            return Err(Failure::new(
                Code::HostUnsuitable,
                format!("{} is missing, or was overwritten", path.display()),
            )
            .fix(format!(
                "put raftctl {binary} there again, from another host or from its release; use `install`, which \
                 works while the node runs\nthen run the same command again; `cluster upgrade` changes the binary"
            )));
        }
    }
    store.install_agent(is_command_shared()?)?;
    records::write(record)?;
    service::install(record)?;
    // A reinstalled host has lost the link by which the commands of the service user find the node.
    let owner = User::owning(&record.data_dir)?;
    if owner.is_ours && !owner.place_of(&record.cluster).join("nodes").join(&record.node).exists() {
        create_for(&owner, &owner.home)?;
        owner.work(store.agent(), &Job::Record { data_dir: record.data_dir.clone() })?;
    }
    let (data_dir, nodes) = (record.data_dir.clone(), record.files.old_nodes.clone());
    if !nodes.is_empty() || data_dir.join(layout::OLD_NODES_FILE).exists() {
        owner.work(store.agent(), &Job::SaveOldNodes { data_dir, nodes })?;
    }
    let (data_dir, from) = (record.data_dir.clone(), record.release.former.as_ref().map(ToString::to_string));
    if from.is_some() != layout::files::UPGRADE_OPEN.path_in(&data_dir).exists() {
        owner.work(store.agent(), &Job::NoteUpgrade { data_dir, from })?;
    }
    // Users of the host need a command that is as new as the node.
    if store.has_copy_of_command() && !is_command_shared()? {
        store.link_command()?;
    }
    Ok(())
}

pub(super) fn start(
    store: &mut Store,
    record: &HostRecord,
    config: Option<Box<NodeConfig>>,
    peers: BTreeMap<String, String>,
    restart: bool,
) -> Result<(), Failure> {
    // If this fails, as on a full disk, the node still runs.
    save(store, record)?;
    let bound = service::running_bound(record);
    if restart || config.is_some() {
        service::stop(record)?;
    }
    if let Some(config) = config {
        let data_dir = record.data_dir.clone();
        User::owning(&data_dir)?.work(store.agent(), &Job::Configure { data_dir, config, peers })?;
        service::install(record)?;
    }
    if trust::node_process(&record.data_dir).is_some() {
        return Ok(());
    }
    service::start(record, &bound).map_err(|failure| match bound.is_empty() {
        true => failure,
        false => failure.also(&format!("these units have stopped with it; start them yourself: {}", bound.join(" "))),
    })
}

pub(super) fn disable(store: &Store, record: &HostRecord) -> Result<(), Failure> {
    let data_dir = record.data_dir.clone();
    service::uninstall(record, false)?;
    look::unlink(&record.cluster, &data_dir)?;
    work_on_own_node(store, record, &Job::Retire { data_dir })
}

/// Does nothing unless the directory of the record has a node of its cluster.
fn work_on_own_node(store: &Store, record: &HostRecord, job: &Job) -> Result<(), Failure> {
    if trust::node_file(&record.data_dir).is_ok_and(|file| file.cluster == record.cluster) {
        User::owning(&record.data_dir)?.work(store.agent(), job)?;
    }
    Ok(())
}

pub(super) fn remove(store: &Store, mut record: HostRecord, purge: bool) -> Result<(), Failure> {
    if !purge {
        disable(store, &record)?;
        work_on_own_node(store, &record, &Job::GiveUpKeys { data_dir: record.data_dir.clone() })?;
        return records::remove(&record);
    }
    let directory = record.data_dir.clone();
    let is_inside = |other: &HostRecord| other.cluster != record.cluster && other.data_dir.starts_with(&directory);
    if let Some(other) = records::all()?.into_iter().find(is_inside) {
        return Err(Failure::new(
            Code::HostConflict,
            format!("{} contains a node of {}", directory.display(), other.cluster),
        )
        .fix("remove that node from this host first"));
    }
    trust::resolve(&directory).and_then(|real| place::refuse_mounts(&real)).map_err(failed_at("remove", &directory))?;
    service::uninstall(&record, purge)?;
    look::unlink(&record.cluster, &directory)?;
    for former in &set_aside::find(&record.cluster, &directory) {
        delete(former).map_err(failed_at("remove", former))?;
    }
    let has_node = trust::node_file(&directory).is_ok_and(|file| file.cluster == record.cluster);
    let is_damaged = layout::node_file(&directory).exists() && trust::node_file(&directory).is_err();
    if (has_node || record.is_deleting || is_damaged && record.cluster_id.is_some()) && directory.exists() {
        let forget = Job::Forget { cluster: record.cluster.clone(), id: record.cluster_id.clone() };
        let owner = User::owning(&directory)?;
        owner.work(store.agent(), &forget)?;
        record.is_deleting = true;
        // On a full disk the data is deleted all the same.
        let _ = records::write(&record);
        delete(&directory).map_err(failed_at("remove", &directory))?;
        // The node may have been inside the state directory.
        owner.work(store.agent(), &forget)?;
    }
    records::remove(&record)
}

pub(super) fn clean(store: &Store) -> Result<(), Failure> {
    let records = records::all()?;
    if records.is_empty() && (store::was_command_installed() || units::is_used_by_others(Path::new(store::COMMAND))?) {
        store::detach_command()?;
    }
    let others = [units::texts_of_others(store::home())?, units::texts_of_others(Path::new(store::FILES))?].concat();
    let binaries = records.iter().flat_map(|record| record.release.former.iter().chain([&record.release.binary]));
    store
        .keep_only(binaries.map(|binary| binary.hash.clone()).collect(), &others)
        .map_err(failed("cannot remove old binaries"))?;
    let paths: Vec<_> = paths_in(Path::new(DATA_HOME)).collect();
    // Users always stay. They may own keys or backups anywhere, and the next new user would get those with their id.
    if records.is_empty() && !paths.is_empty() && paths.iter().all(|path| is_home(path) && has_no_files(path)) {
        paths.iter().try_for_each(|home| fs::remove_dir_all(home).map_err(failed_at("remove", home)))?;
        // It may be a mount point.
        let _ = fs::remove_dir(DATA_HOME);
    }
    Ok(())
}

fn has_no_files(directory: &Path) -> bool {
    let is_empty =
        |entry: fs::DirEntry| entry.file_type().is_ok_and(|kind| kind.is_dir()) && has_no_files(&entry.path());
    fs::read_dir(directory).is_ok_and(|mut entries| entries.all(|entry| entry.is_ok_and(is_empty)))
}
