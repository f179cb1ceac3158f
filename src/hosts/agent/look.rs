//! Finds the node of a cluster on this host, also one that a user has set up by hand.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use raftctl_archive::access::{Fingerprints, Secrets};
use raftctl_cluster::check::user_name;
use raftctl_cluster::host_record::{DATA_HOME, HostRecord, Release};
use raftctl_cluster::joined;
use raftctl_cluster::make::CLIENT_DIRECTORY;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::spec::NodeConfig;
use raftctl_cluster::{damage, place, process};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::{self, BackupConfig, NodeFile, RunFile};
use raftctl_transport::identity::{AUTHORITY_KEY_FILE, Authority, CertificateFacts, read_certificates};

use super::owner::{self, User};
use super::store::{self, Store};
use super::systemd::{self, UNITS};
use super::units::{self, Unit};
use super::users::{SERVICE_USER, Users, home_of};
use super::wire::{failed_at, output_of};
use super::{binary, records, service, set_aside, trust};
use crate::binaries::hash_of;
use crate::protocol::{DISK_FIX, HostState, NodeState, Process};
use crate::unit::is_temporary;

/// The clusters that root has created or joined on this host.
const ROOT_STATE: &str = "/root/.local/state/raftctl";

// Long because each finding about the node depends on the ones before it.
pub(super) fn look(store: &mut Store, cluster: &str, in_file: Option<&Path>) -> Result<HostState, Failure> {
    let (saved, units) = (records::read(cluster)?, units::of_nodes());
    let mut state = HostState { time_s: jiff::Timestamp::now().as_second(), boot: boot(), ..HostState::default() };
    state.read_only = saved.iter().map(|one| one.data_dir.clone()).chain([UNITS.into()]).find(|one| is_read_only(one));
    (state.has_trust_rule, state.separates_users, state.addresses) = (true, true, addresses());
    let (places, strangers) = places(cluster, saved.as_ref(), &units, in_file)?;
    let former = former_members(cluster, &places);
    let node = only_node(cluster, places)?;
    if node.as_ref().is_none_or(|(directory, _)| layout::is_removed(directory)) {
        refuse_strangers(cluster, &strangers)?;
    }
    state.ignored = strangers;
    let Some((directory, file)) = node else {
        saved.iter().for_each(|record| note_contents(&mut state, cluster, &record.data_dir));
        let expected =
            saved.as_ref().filter(|record| record.cluster_id.is_some()).map(|record| record.data_dir.clone());
        let described = units.iter().find(|unit| unit.text.contains(&format!(" of cluster {cluster}\n")));
        state.missing = expected.or(described.map(|unit| unit.data_dir.clone()));
        let damaged = state.missing.as_ref().filter(|directory| layout::node_file(directory).exists());
        state.damage = damaged.and_then(|directory| trust::node_file(directory).err()).map(|error| error.to_string());
        return Ok(HostState { is_saved: saved.is_some(), record: saved, ..state });
    };
    state.read_only = state.read_only.or_else(|| is_read_only(&directory).then(|| directory.clone()));
    note_contents(&mut state, cluster, &directory);
    state.left = former.into_iter().filter(|place| !is_same(place, &directory)).collect();
    let (is_removed, run) = (layout::is_removed(&directory), trust::node_process(&directory));
    let program = run.as_ref().and_then(|run| raftctl_system::process::program_of(run.pid));
    let process =
        run.as_ref().zip(program.as_ref()).map(|(run, program)| process_of(store, run, program)).transpose()?;

    let is_here = |record: &HostRecord| is_same(&record.data_dir, &directory);
    let has_id = |record: &HostRecord| record.cluster_id == Some(file.cluster_id.to_string());
    let saved = saved.filter(|record| record.node == file.name && (is_here(record) || has_id(record)));
    state.is_saved = saved.as_ref().is_some_and(|record| record.cluster_id.is_some() && is_here(record));
    // A node whose directory was moved keeps its binaries.
    let saved = saved.map(|one| if is_here(&one) { one } else { HostRecord { data_dir: directory.clone(), ..one } });
    let unit = units.iter().find(|one| one.is_plain() && is_same(&one.data_dir, &directory));
    let running = run.as_ref().map(service_of).transpose()?.flatten();
    let found = running.clone().or(unit.map(|unit| unit.name.clone()));
    let is_other = |record: &HostRecord| found.as_ref().is_some_and(|name| *name != record.unit);
    let record = match saved {
        // A user has moved the node to another service.
        Some(record) if is_other(&record) && (running.is_some() || !service::exists(&record)?) => {
            state.is_saved = false;
            with_unit(record, found)?
        }
        Some(record) => record,
        None => {
            if run.is_none() && !is_removed {
                let is_named = in_file.is_some() || directory == Path::new(DATA_HOME).join(cluster);
                refuse_guess(&directory, is_named, unit, &units)?;
            }
            let release = Release::of(binary::of_node(store, &directory, found.as_deref(), program)?);
            with_unit(HostRecord::new(cluster, &file.name, directory.clone(), release), found)?
        }
    };
    if !state.is_saved {
        note_takeover(&mut state, &record, is_removed)?;
    }
    if !is_removed && damage::files_read(&directory).iter().all(|file| trust::refuse_special(file).is_ok()) {
        state.damaged_data = run.is_none().then(|| damage::in_directory(&directory)).flatten();
        state.fatal_entry = layout::FatalEntry::read(&directory);
        state.memory_need = run.is_none().then(|| layout::MemoryNeed::read(&directory)).flatten();
    }
    let is_installed = service::is_installed(&record);
    state.is_outside_service = run.is_some() && running.is_none() && !service::is_active(&record);
    state.record = Some(HostRecord { cluster_id: Some(file.cluster_id.to_string()), ..record });
    state.node = Some(NodeState {
        secrets: Some(secrets_of(&directory)),
        config: config_of(store, &directory, &file),
        is_elsewhere: in_file.is_some_and(|wanted| !is_same(wanted, &directory)),
        ca_made_s: ca_made_s(&directory),
        file,
        is_removed,
        is_installed,
        is_unprivileged: run.is_some_and(|run| !raftctl_system::process::may_bind_low_ports(run.pid)),
        process,
    });
    Ok(state)
}

fn secrets_of(directory: &Path) -> Fingerprints {
    let config = BackupConfig::read(directory).unwrap_or_default();
    Secrets::of_node(directory, &config, |file| trust::refuse_special(file).is_ok()).fingerprints()
}

/// The settings of a node. Its host names are free text that a later change writes back into its directory, so root
/// must not take them from a file that only root can read.
fn config_of(store: &Store, directory: &Path, file: &NodeFile) -> NodeConfig {
    let mut config = NodeConfig::in_directory(directory, file);
    if !config.etcd_names.is_empty() {
        // A node that cannot read the file has no such names.
        config.etcd_names = owner::read_names(store.agent(), directory).unwrap_or_default();
    }
    config
}

/// Notes whether the unit is the user's by now, and which units need it. A successor of the node may get another.
pub(super) fn with_users_unit(mut state: HostState) -> HostState {
    if let Some(record) = &mut state.record {
        record.is_foreign_unit |= service::is_edited(record);
    }
    HostState { dependents: state.record.as_ref().map(service::dependents).unwrap_or_default(), ..state }
}

/// Notes what a takeover keeps, and what it changes.
fn note_takeover(state: &mut HostState, record: &HostRecord, is_removed: bool) -> Result<(), Failure> {
    let directory = &record.data_dir;
    let mut command =
        trust::node_process(directory).map(|run| process::arguments_of(&run).join(" ")).unwrap_or_default();
    if record.is_foreign_unit {
        state.unchecked = units::unchecked(&record.unit);
        command = format!("{command} {}", units::former_command(&record.unit)?);
    } else if !is_removed {
        state.owner = Some(User::owning(directory)?.name().ok_or_else(|| without_owner(&record.cluster, directory))?);
    }
    state.dropped = units::dropped_options(&command);
    let command = Path::new(store::COMMAND);
    let is_its_binary = !command.is_symlink() && hash_of(command).is_ok_and(|hash| hash == record.release.binary.hash);
    state.replaced_command = is_its_binary.then(|| command.to_path_buf());
    Ok(())
}

/// Notes what a purge of this directory deletes besides the node, and what it leaves.
fn note_contents(state: &mut HostState, cluster: &str, directory: &Path) {
    state.set_aside = set_aside::find(cluster, directory);
    state.target = directory.canonicalize().ok().filter(|_| directory.components().as_path().is_symlink());
    state.is_in_memory = raftctl_system::disk::is_in_memory(directory);
    (state.linked, state.others) = (place::linked(directory), place::files_of_others(directory));
    state.others.retain(|name| !state.set_aside.contains(&directory.join(name)));
    let place = User::owning(directory).ok().map(|user| user.place_of(cluster));
    state.admin = place.as_ref().map(|place| place.join(CLIENT_DIRECTORY)).filter(|admin| admin.exists());
    state.kept = place.as_deref().map(joined::irreplaceable).unwrap_or_default();
    state.kept.retain(|path| !is_same(path, directory) && !state.set_aside.contains(path));
}

fn former_members(cluster: &str, places: &[PathBuf]) -> BTreeSet<PathBuf> {
    let is_former = |place: &&PathBuf| {
        layout::is_removed(place) && trust::node_file(place).is_ok_and(|file| file.cluster == cluster)
    };
    places.iter().filter(is_former).filter_map(|place| place.canonicalize().ok()).collect()
}

/// The directories in which the node may be, and those of running nodes of this cluster that root does not vouch for.
fn places(
    cluster: &str,
    saved: Option<&HostRecord>,
    units: &[Unit],
    in_file: Option<&Path>,
) -> Result<(Vec<PathBuf>, BTreeSet<PathBuf>), Failure> {
    let mut places: Vec<PathBuf> = saved.iter().map(|record| record.data_dir.clone()).collect();
    places.extend(units.iter().map(|unit| unit.data_dir.clone()));
    places.extend(in_file.map(Path::to_path_buf).into_iter().chain([Path::new(DATA_HOME).join(cluster)]));
    let joined = fs::read_dir(Path::new(ROOT_STATE).join(cluster).join("nodes")).into_iter().flatten().flatten();
    places.extend(joined.filter_map(|entry| entry.path().canonicalize().ok()));
    // A running node has its lock open, however it got its directory.
    let locks = raftctl_system::process::paths_in_use_named(layout::lock_file(Path::new("")).as_os_str());
    let mut strangers = BTreeSet::new();
    for directory in locks.iter().filter_map(|lock| lock.parent()?.parent()) {
        let is_known = places.iter().any(|place| is_same(place, directory));
        if is_known || !trust::node_file(directory).is_ok_and(|file| file.cluster == cluster) {
            continue;
        }
        if !is_temporary(directory) && is_set_up_by_root(directory)? {
            places.push(directory.to_path_buf());
        } else {
            strangers.insert(directory.to_path_buf());
        }
    }
    if let Some(record) = saved.filter(|record| record.is_deleting) {
        places.retain(|place| !is_same(place, &record.data_dir));
    }
    Ok((places, strangers))
}

fn is_set_up_by_root(directory: &Path) -> Result<bool, Failure> {
    if trust::is_protected(&layout::node_file(directory)) {
        return Ok(true);
    }
    trust::node_process(directory).map_or(Ok(false), |run| units::is_node_service(run.pid))
}

/// Refuses to call a host empty while it runs a node that may be the real one: the result would be a second cluster.
/// A node in a temporary directory is only an experiment.
fn refuse_strangers(cluster: &str, strangers: &BTreeSet<PathBuf>) -> Result<(), Failure> {
    let Some(directory) = strangers.iter().find(|directory| !is_temporary(directory)) else { return Ok(()) };
    let owner = user_name(User::owning(directory)?.uid);
    Err(Failure::new(Code::HostConflict, format!("{owner} has a running node of a cluster called {cluster} in {directory:?}"))
        .cause("a user other than root can change it, and neither a unit of root nor the cluster file names it")
        .fix(
            "if it is not your node, have it stopped, or give your cluster another name\n\
             if it is yours, set its `data_dir` in the cluster file; its user then has access to all data of the cluster",
        ))
}

/// A reinstalled host has lost the user of the files on its data disk. systemd starts no service without the group.
fn without_owner(cluster: &str, directory: &Path) -> Failure {
    let (name, shown) = (Users::of(cluster).name(), quoted_path(directory));
    let home = quoted_path(&home_of(&name));
    let mut fix = format!(
        "on that host: groupadd --force --system {name}; useradd --system --gid {name} --home-dir {home} {name}; \
         chown -R {name}:{name} {shown}\nif that user exists: usermod --gid {name} {name}"
    );
    if name != SERVICE_USER {
        fix.push_str(&format!("\nif its witness or backup is a directory, only run: chown -R {SERVICE_USER}: {shown}"));
    }
    Failure::new(Code::HostUnsuitable, format!("the user or the group of {} does not exist", directory.display()))
        .fix(fix)
}

fn process_of(store: &mut Store, run: &RunFile, program: &Path) -> Result<Process, Failure> {
    let arguments = process::arguments_of(run);
    let hold = arguments.windows(2).find(|two| two[0] == "--speaks").and_then(|two| two[1].parse().ok());
    let known = fs::read_link(program).ok().and_then(|file| store::known_hash(&file));
    Ok(Process { hash: known.map_or_else(|| store.note(program), Ok)?, hold })
}

/// Refuses to take over a stopped node unless its directory and its service are certain. The directory may have an old
/// copy of its data, and a second service would compete with the first. `is_named`: the cluster file means this directory.
fn refuse_guess(directory: &Path, is_named: bool, unit: Option<&Unit>, units: &[Unit]) -> Result<(), Failure> {
    let refused =
        |what: String, fix: &str| Failure::new(Code::HostConflict, format!("cannot tell {what}")).fix(fix.to_owned());
    let (shown, start) =
        (directory.display(), "start the node, with its service if it has one, and run the same command again");
    let or_name = "start the node, or set its `data_dir` in the cluster file";
    match unit {
        Some(unit) if unit.is_misread()? => Err(refused(format!("which directory {} uses", unit.name), start)
            .cause("systemd has another command for it than its files; it may need `systemctl daemon-reload`")),
        Some(unit) if unit.is_overridden && !is_named => {
            Err(refused(format!("which directory {} uses", unit.name), or_name)
                .cause("a drop-in file replaces its command"))
        }
        Some(_) => Ok(()),
        None => match units::with_unknown_directory(units)? {
            Some(unit) => Err(refused(format!("whether {unit} runs the stopped node in {shown}"), start)),
            None if is_named => Ok(()),
            None => Err(refused(format!("whether {shown} has the current data of the stopped node"), or_name)),
        },
    }
}

/// Containers share the id of a boot, but not /run.
fn boot() -> String {
    let run = fs::metadata("/run").map(|facts| (facts.dev(), facts.ino())).ok();
    format!("{} {run:?}", raftctl_system::process::boot_id())
}

/// The addresses of this host; none if it lacks `ip`.
fn addresses() -> Vec<IpAddr> {
    let lines = output_of(Command::new("ip").args(["-o", "address", "show"]), &[]).unwrap_or_default();
    // Each line begins like `2: eth0 inet 10.0.0.1/24`.
    lines.lines().filter_map(|line| line.split_whitespace().nth(3)?.split('/').next()?.parse().ok()).collect()
}

fn is_read_only(path: &Path) -> bool {
    rustix::fs::statvfs(path).is_ok_and(|facts| facts.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY))
}

fn is_same(one: &Path, other: &Path) -> bool {
    one == other || one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}

/// The node of this cluster in one of these directories. A removed node counts only if there is no other.
fn only_node(cluster: &str, places: Vec<PathBuf>) -> Result<Option<(PathBuf, NodeFile)>, Failure> {
    let mut found: Vec<(PathBuf, NodeFile)> = Vec::new();
    for place in places {
        // A disk that fails is not an empty one.
        let path = layout::node_file(&place);
        let facts = match fs::metadata(&path) {
            Err(error) if [io::ErrorKind::NotFound, io::ErrorKind::NotADirectory].contains(&error.kind()) => continue,
            facts => facts.map_err(|error| failed_at("read", &path)(error).fix(DISK_FIX))?,
        };
        let is_of_cluster = facts.is_file() && NodeFile::read(&place).is_ok_and(|file| file.cluster == cluster);
        if is_of_cluster && found.iter().all(|(known, _)| !is_same(known, &place)) {
            // Skipping a node that cannot be trusted would make its host look empty.
            let file = trust::node_file(&place).map_err(failed_at("trust", &place))?;
            found.push((place, file));
        }
    }
    found.sort_by_key(|(place, _)| layout::is_removed(place));
    match &found[..] {
        [(one, _), (other, _), ..] if !layout::is_removed(other) => {
            Err(Failure::new(Code::HostConflict, format!("it has several nodes of {cluster}"))
                .cause(format!("they are in {} and {}", one.display(), other.display()))
                .fix("each host can have one; keep the one that its service uses (`systemctl cat`), and rename the other directory"))
        }
        _ => Ok(found.into_iter().next()),
    }
}

/// The service that runs this process. A node in a login session has none.
///
/// # Errors
/// The service runs a script. A new command would drop what that does, and a second service would compete with it.
fn service_of(run: &RunFile) -> Result<Option<String>, Failure> {
    let is_login = |unit: &String| unit.starts_with("ssh") || unit.contains("getty");
    let Some(unit) = raftctl_system::process::enclosing_service(run.pid).filter(|unit| !is_login(unit)) else {
        return Ok(None);
    };
    if raftctl_system::process::is_in_user_service(run.pid) && !service::has_drop_in(&unit) {
        return Err(Failure::new(Code::HostConflict, format!("{unit} is a service of `systemd --user`, which cannot be adopted"))
            .fix("set the node's `data_dir` in the cluster file, end that service with `systemctl --user disable --now`, and try again"));
    }
    let properties =
        systemd::properties(&unit, &[&["LoadState", "ExecStart", "MainPID"], units::SUITABILITY].concat())?;
    // In a container, it may be a service of the machine around it.
    if properties.get("LoadState") != "loaded" {
        return Ok(None);
    }
    units::refuse_unsuitable(&unit, &properties)?;
    let program = process::arguments_of(run).into_iter().next().unwrap_or_default();
    // After a takeover or `systemctl revert`, the process is older than the command of its service.
    let is_direct = service::has_drop_in(&unit)
        || store::hash_in(Path::new(&program)).is_some()
        || properties.get("ExecStart").contains(&format!("argv[]={program} "));
    if is_direct && properties.get("MainPID") == run.pid.to_string() {
        return Ok(Some(unit));
    }
    if run.is_alive().is_ok_and(|is_alive| !is_alive) {
        return Ok(None);
    }
    Err(Failure::new(Code::HostConflict, format!("{unit} starts its node through another program"))
        .cause("only a service that runs raftctl itself can be adopted")
        .fix((
            "stop the node, make sure that nothing starts it again, and set its `data_dir` in the cluster file\n\
            then give it its own service: ",
            raftctl("cluster up").with("FILE"),
        )))
}

/// Names the unit of a node that is taken over. A file that a user wrote is never replaced.
fn with_unit(record: HostRecord, found: Option<String>) -> Result<HostRecord, Failure> {
    let is_found = found.is_some();
    let unit = found.unwrap_or(record.unit);
    let path = Path::new(UNITS).join(&unit);
    let is_foreign_unit = match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => is_found,
        read => !service::is_own(&read.map_err(failed_at("read", &path))?),
    };
    Ok(HostRecord { unit, is_foreign_unit, ..record })
}

/// Removes the links by which root's own commands find the node in `directory`. They would find its successor there.
pub(super) fn unlink(cluster: &str, directory: &Path) -> Result<(), Failure> {
    let links = fs::read_dir(Path::new(ROOT_STATE).join(cluster).join("nodes")).into_iter().flatten().flatten();
    let mut links = links
        .map(|entry| entry.path())
        .filter(|link| fs::read_link(link).is_ok_and(|target| target == directory || is_same(link, directory)));
    links.try_for_each(|link| fs::remove_file(&link).map_err(failed_at("remove", &link)))
}

/// The units of this machine that run nodes.
pub struct NodeUnits(Vec<units::Unit>);

impl NodeUnits {
    pub fn read() -> NodeUnits {
        NodeUnits(units::of_nodes())
    }

    /// The unit that runs the node in `directory`.
    pub fn of(&self, directory: &Path) -> Option<&str> {
        self.0.iter().find(|unit| is_same(&unit.data_dir, directory)).map(|unit| unit.name.as_str())
    }
}

/// `NodeUnits::of` for a single node.
pub fn unit_of_node(directory: &Path) -> Option<String> {
    NodeUnits::read().of(directory).map(str::to_owned)
}

fn ca_made_s(directory: &Path) -> Option<i64> {
    let identity = layout::identity_dir(directory);
    for name in ["ca.pem", AUTHORITY_KEY_FILE] {
        trust::refuse_special(&identity.join(name)).ok()?;
    }
    if !Authority::has_key_in(&identity) {
        return None;
    }
    let certificates = read_certificates(&identity.join("ca.pem")).ok()?;
    Some(CertificateFacts::of(certificates.first()?).ok()?.not_before.as_second())
}
