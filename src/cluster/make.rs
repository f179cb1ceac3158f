//! Creates a cluster's directory: the certificate authority, the identities, and for each node a log with the first
//! configuration.
//!
//! If it fails, it removes all files. After a crash, the next attempt removes them: see `place`.

use std::fs;
use std::io;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::path::{Path, PathBuf};

use raftctl_kv::api::clients::KnownClients;
use raftctl_raft::{
    ClusterId, Config, ENTRY_VERSION_NEWEST, ENTRY_VERSION_OF_DECLARATIONS, Extension, Index, Member, NodeId,
    RevocationSpace, SettingsRevision, StorageId,
};
use raftctl_storage::bootstrap::{self, Bootstrap, BootstrapError};
use raftctl_storage::layout::{self, FileError, NodeFile};
use raftctl_storage::restore::{self, Loaded};
use raftctl_transport::free_port;
use raftctl_transport::identity::{
    Authority, ClientRole, Declarations, Handover, IdentityError, LOCAL_ADMIN, address_hosts,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::atomic_file::{write_private, write_public};
use super::place::{self, NODE_FILE, Place};
use super::record::{CLUSTER_FILE, ClusterRecord, FlatSettings, RestoredFrom};
use super::spec::{MemberRole, NodeConfig, NodeSpec, Spec, is_same_port, with_advertised_port};
use super::takeover::{Beginning, CopyReason, Founding, Takeover};

/// Directory in the cluster's directory with the certificate authority, if the admin keeps its key and no node has it.
pub const AUTHORITY_DIRECTORY: &str = "ca";

/// Directory of this identity, below that of the cluster.
pub const CLIENT_DIRECTORY: &str = "client";

/// Why a cluster was not created. No files are left behind.
#[derive(Debug, thiserror::Error)]
pub enum MakeError {
    #[error("the address {address} of {node} is in use by another process")]
    PortTaken { node: String, address: SocketAddr },
    #[error("{node} cannot listen on {address}")]
    Bind { node: String, address: SocketAddr, source: io::Error },
    /// Two services of `http:` or `etcd:` would use the same port.
    #[error("{nodes} services would use {address}")]
    HttpShared { address: SocketAddr, nodes: usize },
    #[error("{}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("cannot create certificates")]
    Identity(#[from] IdentityError),
    #[error("cannot create the log of a node")]
    Bootstrap(#[from] BootstrapError),
    #[error("cannot write the file of a node")]
    File(#[from] FileError),
    #[error("cannot write the cluster's files: {0}")]
    Remember(String),
    #[error("declared clients need entry version {ENTRY_VERSION_OF_DECLARATIONS}")]
    ClientsNeedVersion,
    #[error("the {0} revoked names exceed the limit of the new nodes; use the newest version of raftctl for them")]
    TooManyRevocations(usize),
}

/// A cluster to create.
#[derive(Clone, Copy, Debug)]
pub struct NewCluster<'a> {
    /// The cluster's directory, which does not exist yet or is empty.
    pub directory: &'a Path,
    pub spec: &'a Spec,
    /// The cluster file, if there is one.
    pub file: Option<&'a Path>,
    /// The wall-clock time.
    pub wall_ms: u64,
    /// Backup whose state the nodes begin with.
    pub backup: Option<&'a Backup>,
    /// Directory of the only node, if it is outside the cluster's directory.
    pub node_dir: Option<&'a Path>,
    /// Whether the authority's key stays with the admin, in `AUTHORITY_DIRECTORY`, so that no node gets it.
    pub external_ca: bool,
    /// Addresses of other clusters on this machine. A node gets a free port in place of such an address if it is in use
    /// now. So several clusters can be created from one file, and the first one keeps the addresses in it.
    pub elsewhere: &'a [SocketAddr],
    /// The version of log entries with which the cluster begins.
    pub entry_version: u16,
}

impl<'a> NewCluster<'a> {
    /// A cluster without data. All nodes are in the cluster's directory, and have the authority's key.
    pub fn new(directory: &'a Path, spec: &'a Spec, wall_ms: u64) -> NewCluster<'a> {
        let (file, backup, node_dir, entry_version) = (None, None, None, ENTRY_VERSION_NEWEST);
        NewCluster {
            directory,
            spec,
            file,
            wall_ms,
            backup,
            node_dir,
            external_ca: false,
            elsewhere: &[],
            entry_version,
        }
    }
}

/// A backup that was verified and read.
#[derive(Clone, Debug)]
pub struct Backup {
    /// The cluster whose backup this is, or `restore::ETCD_CLUSTER`.
    pub cluster_id: ClusterId,
    pub loaded: Loaded,
    /// Whether the cluster that begins with it is a successor or a copy.
    pub takeover: Takeover,
    /// Whether it was built from an archive whose leader had other keys.
    pub is_unverified: bool,
    /// Whether its source is known to lack acknowledged writes.
    pub lacks_writes: bool,
    /// Whether its source says that the CA key was kept offline.
    pub has_external_ca: bool,
}

impl Backup {
    /// The backup for a copy.
    pub fn new(cluster_id: ClusterId, loaded: Loaded) -> Backup {
        Backup {
            cluster_id,
            loaded,
            takeover: Takeover::default(),
            is_unverified: false,
            lacks_writes: false,
            has_external_ca: false,
        }
    }

    /// What its configuration says about clients.
    pub fn handover(&self) -> Handover {
        let mut handover =
            Handover::of_config(self.cluster_id, self.loaded.meta.config_index, &self.loaded.meta.config);
        handover.has_external_ca = self.has_external_ca;
        handover
    }

    pub fn is_of_etcd(&self) -> bool {
        self.cluster_id == restore::ETCD_CLUSTER
    }

    /// The id of the cluster whose backup this is, or `etcd`.
    pub fn origin(&self) -> String {
        if self.is_of_etcd() { "etcd".to_owned() } else { self.cluster_id.to_string() }
    }
}

/// Creates the directory of a cluster with everything in it. The cluster has a new id and a new authority, even if it
/// begins with a backup. So it accepts no nodes of the cluster that was backed up, and its clients only as a successor.
///
/// # Errors
/// See `MakeError`.
pub fn make(new_cluster: &NewCluster<'_>) -> Result<(), MakeError> {
    make_with(new_cluster, &new_cluster.backup.map(|backup| backup.takeover.clone()).unwrap_or_default())
}

/// As `make`, for a cluster that may replace others. `takeover` is used in place of that of the backup.
///
/// # Errors
/// See `MakeError`.
pub fn make_with(new_cluster: &NewCluster<'_>, takeover: &Takeover) -> Result<(), MakeError> {
    refuse_shared_ports(new_cluster.spec)?;
    let addresses = choose_addresses(new_cluster)?;
    let take = |directory, marker_file| {
        Place::take(directory, marker_file)
            .map_err(|source| MakeError::Io { path: Path::to_path_buf(directory), source })
    };
    let cluster = take(new_cluster.directory, CLUSTER_FILE)?;
    let node = new_cluster.node_dir.map(|dir| take(dir, NODE_FILE)).transpose()?;
    let node_dir = node.as_ref().map(Place::staging_dir);
    write_files(new_cluster, takeover, &cluster.staging_dir(), node_dir.as_deref(), &addresses)?;
    if let (Some(dir), Some(node)) = (new_cluster.node_dir, &node) {
        let link = cluster.staging_dir().join("nodes").join(&new_cluster.spec.nodes[0].name);
        std::os::unix::fs::symlink(dir, &link).map_err(|source| MakeError::Io { path: link, source })?;
        node.publish().map_err(|source| MakeError::Io { path: dir.to_path_buf(), source })?;
    }
    place::sync(&cluster.staging_dir().join("nodes"))
        .and_then(|()| cluster.publish())
        .map_err(|source| MakeError::Io { path: new_cluster.directory.to_path_buf(), source })?;
    cluster.keep();
    if let Some(node) = node {
        node.keep();
    }
    Ok(())
}

fn write_files(
    new_cluster: &NewCluster<'_>,
    takeover: &Takeover,
    directory: &Path,
    node_dir: Option<&Path>,
    addresses: &[SocketAddr],
) -> Result<(), MakeError> {
    let NewCluster { spec, wall_ms, backup, external_ca, .. } = *new_cluster;
    let cluster_id = ClusterId(rand::random());
    let inherited = backup.map(|backup| inherit(new_cluster, backup, takeover.clone(), cluster_id)).transpose()?;
    let authority = match &inherited {
        Some(inherited) => &inherited.authority,
        None => &Authority::create(&spec.cluster, cluster_id)?,
    };
    if external_ca {
        authority.save(&directory.join(AUTHORITY_DIRECTORY))?;
    }
    authority.issue_client(ClientRole::Admin, LOCAL_ADMIN)?.save(&directory.join(CLIENT_DIRECTORY))?;
    let members: Vec<Member> =
        spec.nodes.iter().zip(addresses).zip(1..).map(|((node, address), id)| member(node, *address, id)).collect();
    let mut config = first_config(new_cluster, &members, inherited.as_ref())?;
    takeover.add_marks(&mut config);
    let nodes = directory.join("nodes");
    fs::create_dir_all(&nodes).map_err(|source| MakeError::Io { path: nodes.clone(), source })?;
    for ((node, member), address) in spec.nodes.iter().zip(&members).zip(addresses) {
        let dir = node_dir.map_or_else(|| nodes.join(&node.name), Path::to_path_buf);
        let founding = Bootstrap {
            cluster_id,
            node: member.id,
            storage: member.storage,
            config: config.clone(),
            settings: spec.first_settings().clone(),
            wall_ms,
        };
        match backup {
            None => bootstrap::bootstrap(&dir, &founding)?,
            Some(backup) => restore::bootstrap_from_snapshot(&dir, &founding, &backup.loaded)?,
        }
        let hosts = address_hosts(&member.address, &address.to_string());
        let identity_dir = layout::identity_dir(&dir);
        authority.issue_node(member.id, &hosts)?.save(&identity_dir)?;
        if external_ca {
            layout::keep_authority_external(&dir).map_err(|source| MakeError::Io { path: identity_dir, source })?;
        } else if node.role == MemberRole::Voter {
            // Voters issue certificates to nodes that join.
            authority.save(&identity_dir)?;
        }
        inherited.iter().try_for_each(|inherited| write_known_clients(&layout::identity_dir(&dir), inherited))?;
        let node_file = NodeFile {
            cluster: spec.cluster.clone(),
            cluster_id,
            id: member.id,
            name: node.name.clone(),
            listen: address.to_string(),
            advertise: member.address.clone(),
            http: node.own.http.map(|address| free_tcp(new_cluster, address)),
            etcd: node.own.etcd.map(|address| address.with_port(free_tcp(new_cluster, address.socket()).port())),
            peers: Default::default(),
            storage: node.own.storage,
        };
        node_file.write_new(&dir, config.entry_version)?;
        node.own.write_beside_node_file(&dir)?;
    }
    if new_cluster.file.is_some() {
        write_yaml(&directory.join(super::applied::OVERRIDES_FILE), &spec.overrides())?;
    }
    write_record(directory, &record_of(new_cluster, cluster_id))
}

fn record_of(new_cluster: &NewCluster<'_>, cluster_id: ClusterId) -> ClusterRecord {
    let NewCluster { spec, file, backup, .. } = *new_cluster;
    ClusterRecord {
        cluster: spec.cluster.clone(),
        cluster_id: cluster_id.to_string(),
        file: file.map(Path::to_path_buf),
        facts: created_facts(spec),
        restored_from: backup.map(|backup| RestoredFrom {
            cluster_id: backup.origin(),
            last: backup.loaded.meta.last.index.0,
            digest: format!("{:016x}", backup.loaded.meta.digest),
        }),
    }
}

fn inherit(
    new_cluster: &NewCluster<'_>,
    backup: &Backup,
    mut takeover: Takeover,
    cluster_id: ClusterId,
) -> Result<Founding, MakeError> {
    let NewCluster { spec, wall_ms, external_ca, entry_version, .. } = *new_cluster;
    if external_ca {
        takeover = takeover.into_copy(CopyReason::ExternalCa);
    }
    if entry_version < ENTRY_VERSION_OF_DECLARATIONS {
        takeover = takeover.into_copy(CopyReason::OldBinary).without_undeclared();
    }
    if spec.declarations.is_some() {
        takeover = takeover.without_undeclared();
    }
    let image = &backup.loaded.image;
    let digest = image.program().is_none().then(|| image.map().sum());
    let beginning = Beginning { source: backup.cluster_id, last: backup.loaded.meta.last, digest, wall_ms };
    Ok(takeover.found(&spec.cluster, cluster_id, &backup.handover(), beginning)?)
}

fn write_known_clients(identity_dir: &Path, inherited: &Founding) -> Result<(), MakeError> {
    if inherited.known.is_empty() {
        return Ok(());
    }
    let mut known = KnownClients::default();
    known.certificates.clone_from(&inherited.known);
    let path = layout::files::CLIENTS.path_in(identity_dir);
    let json = serde_json::to_vec(&known).expect("the list is plain data");
    write_private(&path, &json).map_err(|source| MakeError::Io { path, source })
}

/// The settings that the created cluster has. Only a leader can give it a witness, so that is still to do.
fn created_facts(spec: &Spec) -> FlatSettings {
    let mut created = spec.clone();
    created.witness = None;
    created.facts()
}

/// The first configuration of the cluster. Its history of settings begins with the settings of the cluster file.
fn first_config(
    new_cluster: &NewCluster<'_>,
    members: &[Member],
    inherited: Option<&Founding>,
) -> Result<Config, MakeError> {
    let NewCluster { spec, wall_ms, backup, entry_version, .. } = *new_cluster;
    let learners = members.iter().zip(&spec.nodes).filter(|(_, node)| node.role == MemberRole::Learner);
    let learners = learners.map(|(member, _)| member.id).collect();
    let index = backup.map_or(Index(1), |backup| restore::last_before(backup.loaded.meta.last, wall_ms).index);
    let made_with = SettingsRevision { index, by: String::new(), wall_ms, settings: spec.first_settings().clone() };
    let mut config =
        Config { settings_history: vec![made_with], entry_version, ..Config::of(members.to_vec(), learners) };
    let declarations = first_declarations(new_cluster, inherited.map_or("", |inherited| &inherited.declarations));
    if !declarations.is_empty() && entry_version < ENTRY_VERSION_OF_DECLARATIONS {
        return Err(MakeError::ClientsNeedVersion);
    }
    config.set_extension(Extension::Declarations, &declarations);
    if let Some(inherited) = inherited {
        inherited.add_to(&mut config);
    }
    let space = RevocationSpace::of(&config);
    if !space.is_restorable() {
        return Err(MakeError::TooManyRevocations(space.used));
    }
    Ok(config)
}

/// The stored form of the clients in the file. If the file does not say who they are, those of the backup stay.
fn first_declarations(new_cluster: &NewCluster<'_>, of_backup: &str) -> String {
    let Some(wanted) = &new_cluster.spec.declarations else { return of_backup.to_owned() };
    let before = Declarations::from_text(of_backup);
    let now_s = i64::try_from(new_cluster.wall_ms / 1_000).unwrap_or(i64::MAX);
    before.changed(&before.change_to(wanted), now_s).text()
}

fn member(node: &NodeSpec, address: SocketAddr, id: u64) -> Member {
    Member {
        id: NodeId(id),
        name: node.name.clone(),
        address: node.own.advertise.clone().unwrap_or_else(|| address.to_string()),
        storage: StorageId(rand::random()),
    }
}

/// Chooses the listen address of each node: checks fixed addresses, and picks free ports for the others. All sockets
/// stay open until all addresses are chosen, so that no port is picked twice.
fn choose_addresses(new_cluster: &NewCluster<'_>) -> Result<Vec<SocketAddr>, MakeError> {
    let mut sockets = Vec::new();
    for node in &new_cluster.spec.nodes {
        let mut address = wanted_address(node);
        let name = node.name.clone();
        // A node with an advertised address needs the port in that address: other nodes connect to it.
        if node.own.advertise.is_none() {
            address = free_or_first(new_cluster, address, |address| UdpSocket::bind(address).map(drop));
        }
        let socket = bind(&name, address)?;
        let chosen = socket.local_addr().map_err(|source| MakeError::Bind { node: name, address, source })?;
        sockets.push((socket, chosen));
    }
    Ok(sockets.into_iter().map(|(_, address)| address).collect())
}

/// The address on which a node should listen; port 0 means any free port.
pub fn wanted_address(node: &NodeSpec) -> SocketAddr {
    let NodeConfig { listen, advertise, .. } = &node.own;
    with_advertised_port(listen.unwrap_or(([127, 0, 0, 1], 0).into()), advertise.as_deref())
}

fn bind(node: &str, address: SocketAddr) -> Result<UdpSocket, MakeError> {
    let node = node.to_owned();
    free_port::bind(address, UdpSocket::bind).map_err(|source| match source.kind() {
        io::ErrorKind::AddrInUse => MakeError::PortTaken { node, address },
        _ => MakeError::Bind { node, address, source },
    })
}

fn free_tcp(new_cluster: &NewCluster<'_>, address: SocketAddr) -> SocketAddr {
    free_or_first(new_cluster, address, |address| TcpListener::bind(address).map(drop))
}

/// Returns `address`, or port 0 at the same IP address if another cluster on this machine uses `address` now.
fn free_or_first(
    new_cluster: &NewCluster<'_>,
    address: SocketAddr,
    bind: impl Fn(SocketAddr) -> io::Result<()>,
) -> SocketAddr {
    let is_taken = || bind(address).is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse);
    match new_cluster.elsewhere.contains(&address) && is_taken() {
        true => SocketAddr::new(address.ip(), 0),
        false => address,
    }
}

/// Checks that the fixed addresses are free, except those in `own`: the nodes that use them now will be stopped.
///
/// # Errors
/// The same errors as `make`.
pub fn check_addresses(spec: &Spec, own: &[SocketAddr]) -> Result<(), MakeError> {
    refuse_shared_ports(spec)?;
    let is_own = |address: SocketAddr| own.iter().any(|one| is_same_port(*one, address));
    let wanted = spec.nodes.iter().map(|node| (node, wanted_address(node)));
    wanted.filter(|(_, address)| !is_own(*address)).try_for_each(|(node, address)| bind(&node.name, address).map(drop))
}

/// Refuses a fixed address that two services would share, since all nodes are on this machine.
fn refuse_shared_ports(spec: &Spec) -> Result<(), MakeError> {
    let fixed = || spec.nodes.iter().flat_map(NodeSpec::served_at).map(|(_, address)| address);
    let sharing = |address: SocketAddr| fixed().filter(|other| is_same_port(address, *other)).count();
    match fixed().find(|address| sharing(*address) > 1) {
        Some(address) => Err(MakeError::HttpShared { address, nodes: sharing(address) }),
        None => Ok(()),
    }
}

/// Settings that are not stored in a cluster's record. Older versions do not know them, and refuse a record that has one.
const NOT_STORED: [(&str, &str); 3] = [("etcd_name", "off"), ("program", "off"), ("witness", "off")];

/// Writes the cluster's record, `cluster.yaml`, atomically.
///
/// # Errors
/// The file cannot be written.
pub fn write_record(directory: &Path, remembered: &ClusterRecord) -> Result<(), MakeError> {
    let mut stored = remembered.clone();
    stored.facts.retain(|key, value| !NOT_STORED.contains(&(key, value)));
    write_yaml(&directory.join(CLUSTER_FILE), &stored)
}

/// Replaces the content of a small file by this value, atomically.
pub(super) fn write_yaml(path: &Path, value: &impl Serialize) -> Result<(), MakeError> {
    let text = serde_yaml::to_string(value).map_err(|error| MakeError::Remember(error.to_string()))?;
    write_public(path, text.as_bytes()).map_err(|source| MakeError::Io { path: path.to_path_buf(), source })
}

/// Reads the record of the cluster in `directory`; none if there is no cluster.
///
/// # Errors
/// The file exists and cannot be read.
pub fn read_record(directory: &Path) -> Result<Option<ClusterRecord>, MakeError> {
    let mut stored: Option<ClusterRecord> = read_yaml(&directory.join(CLUSTER_FILE))?;
    // The record has no settings at all if the nodes here have joined a cluster of another machine.
    if let Some(record) = stored.as_mut().filter(|record| !record.facts.is_empty()) {
        for (key, value) in NOT_STORED {
            record.facts.entry(key.to_owned()).or_insert_with(|| value.to_owned());
        }
    }
    Ok(stored)
}

/// Reads a value from a file; none if the file does not exist.
pub(super) fn read_yaml<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, MakeError> {
    let failed = |source| MakeError::Io { path: path.to_path_buf(), source };
    let text = match fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(source) => return Err(failed(source)),
    };
    serde_yaml::from_str(&text).map(Some).map_err(|error| failed(io::Error::new(io::ErrorKind::InvalidData, error)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::parse;

    #[test]
    fn a_node_without_a_port_of_its_own_listens_at_the_one_that_it_advertises() {
        let home = tempfile::tempdir().unwrap();
        let free = free_port::bind(([127, 0, 0, 1], 0).into(), UdpSocket::bind).unwrap().local_addr().unwrap();
        let text =
            format!("cluster: demo\nnodes: [{{name: n1, advertise: 'localhost:{}'}}, {{name: n2}}]", free.port());
        let spec = parse("file", &text, None, &[]).unwrap();
        make(&NewCluster::new(&home.path().join("demo"), &spec, 0)).unwrap();
        let file = |node: &str| NodeFile::read(&home.path().join("demo/nodes").join(node)).unwrap();
        assert_eq!((file("n1").listen, file("n1").advertise), (free.to_string(), format!("localhost:{}", free.port())));
        assert_eq!(file("n2").listen, file("n2").advertise);
    }

    #[test]
    fn older_versions_know_all_settings_in_the_record_of_a_cluster_without_a_program() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path();
        let of_file = |program: &str| {
            let text = format!("cluster: demo\nnodes: 3\nprogram: {program}");
            parse("file", &text, None, &[]).unwrap().facts()
        };
        for (facts, has_program) in [(of_file("off"), false), (of_file("cat"), true), (Default::default(), false)] {
            let (cluster, cluster_id) = ("demo".to_owned(), "0".repeat(32));
            let record = ClusterRecord { cluster, cluster_id, file: None, facts, restored_from: None };
            write_record(directory, &record).unwrap();
            let text = fs::read_to_string(directory.join(CLUSTER_FILE)).unwrap();
            assert_eq!(text.contains("program"), has_program, "{text}");
            assert_eq!(read_record(directory).unwrap(), Some(record));
        }
    }

    #[test]
    fn a_new_cluster_may_use_the_ports_of_the_cluster_that_it_replaces() {
        let node = UdpSocket::bind("127.0.0.1:0").unwrap();
        let held = node.local_addr().unwrap();
        let nodes = format!("[{{name: n1, listen: '0.0.0.0:{}', advertise: '{held}'}}]", held.port());
        let spec = parse("file", &format!("cluster: demo\nnodes: {nodes}"), None, &[]).unwrap();
        check_addresses(&spec, &[held]).unwrap();
        assert!(matches!(check_addresses(&spec, &[]), Err(MakeError::PortTaken { .. })));
    }
}
