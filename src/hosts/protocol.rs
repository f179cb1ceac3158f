//! The messages between a command and the agent on a host.
//!
//! Both send frames: a kind, a length, and that many bytes. The agent answers each request with one message, after any
//! data. The data of a request follows its message, and ends with an empty frame. An agent stays on its host, so a
//! change that an older agent would misread needs a new name for `tunnel::AGENT`.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io::{self, Read, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_archive::access::{Fingerprints, Secrets, Trial};
use raftctl_cluster::host_record::HostRecord;
use raftctl_cluster::plan::readiness::Demand;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::NamedWitness;
use raftctl_cluster::spec::NodeConfig;
use raftctl_cluster::takeover::Takeover;
use raftctl_diagnostic::advice::Wording;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::outline::Outline;
use raftctl_kv::api::previous_release::SentAdvice;
use raftctl_raft::{ClusterId, LogId, NodeId};
use raftctl_storage::layout::{BackupConfig, NodeFile, OldNode, ProgramCommand};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The line with which an agent begins.
pub const GREETING: &str = "raftctl-agent";

/// The advice for a host whose disk fails.
pub const DISK_FIX: &str =
    "repair the disk of that host, and try again; or take the host out of the cluster file, and apply that";

/// The remedy for a node whose file cannot be read.
pub const DAMAGE_FIX: &str = "correct that file; if you cannot, stop its service, rename its directory (of a mount point, move the files \
     elsewhere), and replace the node with `cluster up`";

/// Time without a frame after which an agent ends, so that a lost connection does not keep its host locked.
pub const SILENCE_MAX: Duration = Duration::from_secs(30);

/// Pause between two heartbeats, which both sides send.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);

/// Number of bytes of data in one frame.
pub const PIECE_BYTES: usize = 256 * 1024;

/// Maximum length of a frame.
const FRAME_BYTES_MAX: usize = 16 * 1024 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Heartbeat,
    /// A `Request` or an `Answer`, as JSON.
    Message,
    /// A part of a file, or of the stdout of a command.
    Data,
    /// A part of the stderr of a command.
    Errors,
}

pub type Frame = (Kind, Vec<u8>);

/// Each variant names the value in its answer.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// Keeps other commands from changing the host until the agent ends. `holder` describes this command to them.
    /// `Locked`.
    Lock { session: u64, holder: String },
    /// The description of the command that has the lock; empty if it has given none. `String`.
    LockHolder,
    /// `data_dir`: the directory in the cluster file. `HostState`.
    Look { cluster: String, data_dir: Option<PathBuf> },
    /// Those of these nodes that run. `Vec<OldNode>`.
    FindOldNodes(Vec<OldNode>),
    /// Installs a binary from a file that the host has already. `Option<Binary>`.
    FindBinary { hash: String },
    /// Installs the binary in the data. `Binary`.
    PutBinary { hash: String },
    /// Sends a binary as data.
    GetBinary { hash: String },
    /// Checks the host, and listens on the node's new address until the first change.
    Check(Demand),
    /// Sends a packet with a tag to each address.
    Probe(Vec<(String, u64)>),
    /// The tags that have arrived at the address of `Check`. `Vec<u64>`.
    Heard,
    /// Fails unless this binary can read the backup in the data.
    ReadBackup { hash: String },
    /// Fails if the user's program ends as soon as it is started.
    TryProgram(ProgramCommand),
    /// Fails unless the user of the node in `data_dir`, or that of a new node, can use the store.
    TryStore { data_dir: Option<PathBuf>, store: Box<StoreTrial> },
    /// Lists the store as the user of a new node. `Vec<FolderFacts>`.
    ListArchives(Box<StoreTrial>),
    /// Lists a store that a node has recorded, with the key and the credentials of that node. `Vec<FolderFacts>`.
    ListArchivesOfNode { data_dir: PathBuf, address: String },
    /// Sends the newest state of an archive in such a store, like `SaveState`. `program` runs its calls.
    SaveArchive { data_dir: PathBuf, address: String, program: Option<String> },
    /// Notes in the archive of a node that its cluster is deleted on purpose.
    MarkArchive { data_dir: PathBuf },
    /// What a successor needs of a node. It has the key of a spare CA. `Option<Handover>`.
    ReadHandover { data_dir: PathBuf },
    /// Saves the key and the credentials of the continuous backup in the directory of a node.
    SaveSecrets { data_dir: PathBuf, secrets: Secrets },
    /// Creates the directory of a node, and saves its record. `HostRecord`.
    Prepare(Box<NewNode>),
    /// Saves the record, and installs the service that it describes.
    Save(HostRecord),
    /// `Save`, then starts the node. With `restart` or `config`, a running node is stopped first. `peers` are saved with
    /// `config`.
    Start { record: HostRecord, config: Option<Box<NodeConfig>>, restart: bool, peers: BTreeMap<String, String> },
    /// Answered with the running services that depend on the node.
    Stop(HostRecord),
    /// Stops the node, and removes its service and its record. With `purge`, also its data.
    Remove { record: HostRecord, purge: bool },
    /// As `Remove`, but the data and the record stay.
    Disable(HostRecord),
    /// Removes the binaries that no record names. If there is no record, removes all of raftctl.
    Clean,
    /// Signs an admin's certificate with the CA key of the node. `Signed`.
    Sign { data_dir: PathBuf, name: String, request: Vec<u8> },
    /// Runs a command that reads the node's files, as their owner. The value is its exit code.
    Run(Box<Invocation>),
    /// Reads how far a node has come, and changes nothing. It may be running, removed or set aside. `Examined`.
    Examine { data_dir: PathBuf },
    /// Sends a backup of a stopped node as data, with the entries that may have been acknowledged. A damaged log counts
    /// up to its damage. Answered with warnings, `Vec<String>`.
    SaveState { data_dir: PathBuf },
    /// Reads a witness as the user of the node in `data_dir`, or as that of new nodes. `Result<WitnessContents, String>`.
    ReadWitness { data_dir: Option<PathBuf>, witness: NamedWitness },
    /// Closes a witness as the same user. `Result<(), String>`.
    CloseWitness { data_dir: Option<PathBuf>, witness: NamedWitness },
    /// Writes the note that another cluster has replaced that of the node.
    NoteSuccessor { data_dir: PathBuf, note: String },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct StoreTrial {
    pub config: BackupConfig,
    pub secrets: Secrets,
    pub trial: Trial,
}

/// The answer to a request.
pub type Answer<T> = Result<T, Refusal>;

/// A `Failure` on a host.
#[derive(Debug, Serialize, Deserialize)]
pub struct Refusal {
    pub code: String,
    pub what: String,
    pub cause: Option<String>,
    #[serde(flatten)]
    pub fix: SentAdvice,
}

impl From<Failure> for Refusal {
    fn from(Failure { code, what, cause, fix, .. }: Failure) -> Refusal {
        Refusal { code: code.to_string(), what, cause, fix: SentAdvice::new(fix) }
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Failure {
        // An agent of another version may know other codes.
        let mut failure = Failure::new(Code::parse(&refusal.code).unwrap_or(Code::HostUnsuitable), refusal.what);
        failure.cause = refusal.cause;
        // Its commands are meant for the host, so they get no options of the user.
        failure.fix = refusal.fix.into_advice().map(|fix| Wording::default().complete(fix));
        failure
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Locked {
    Yes,
    ByOther,
    /// The same command has reached this machine under another name.
    BySameSession,
}

/// What a host has of one cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct HostState {
    /// The host's clock, in seconds since 1970.
    pub time_s: i64,
    /// Tells this host from its clones, and is the same under each of its names.
    pub boot: String,
    /// The record. For a node that a user has set up, it is made from what is there.
    pub record: Option<HostRecord>,
    pub is_saved: bool,
    pub node: Option<NodeState>,
    /// Whether the node runs, but its service does not, as if a user has started it in a terminal.
    pub is_outside_service: bool,
    /// The directory in which a record or a unit expects a node, if it has none.
    pub missing: Option<PathBuf>,
    /// Why the file of the node there cannot be read.
    pub damage: Option<String>,
    /// The damage that keeps its node from starting, although that file can be read.
    pub damaged_data: Option<String>,
    /// The entry that has crashed its node, unless that has applied it since.
    pub fatal_entry: Option<raftctl_storage::layout::FatalEntry>,
    /// What its node lacked when it was killed, unless that runs again.
    pub memory_need: Option<raftctl_storage::layout::MemoryNeed>,
    /// What the node has outside of its directory, through links. A purge does not follow them.
    pub linked: Vec<PathBuf>,
    /// The target of the node's directory, if that is a link. A purge deletes it.
    pub target: Option<PathBuf>,
    /// Whether the node's directory is on a file system in memory.
    pub is_in_memory: bool,
    /// The names in the node's directory that raftctl has not created.
    pub others: Vec<String>,
    /// The files of this cluster in the state directory of the node's owner that a purge leaves, such as a CA key.
    pub kept: Vec<PathBuf>,
    /// The admin identity in that directory, which a purge deletes.
    pub admin: Option<PathBuf>,
    /// The file of the user that a takeover replaces with the link to the agent.
    pub replaced_command: Option<PathBuf>,
    /// A directory for the files of its node that is on a read-only file system.
    pub read_only: Option<PathBuf>,
    /// The user who runs a node that is to be taken over.
    pub owner: Option<String>,
    /// The settings of a unit that is to be taken over, beyond those of a generated one.
    pub unchecked: Vec<String>,
    /// The options of a node that is to be taken over that its new command lacks.
    pub dropped: Vec<String>,
    /// The units that need the node's unit, or are started with it.
    pub dependents: Vec<String>,
    /// The directories of former members in other places. A purge does not delete them.
    pub left: Vec<PathBuf>,
    /// The renamed directories of former members.
    pub set_aside: Vec<PathBuf>,
    /// The directories of running nodes with this cluster's name that root does not vouch for.
    pub ignored: BTreeSet<PathBuf>,
    /// Always true. Without it, the commands of 0.6.0 would not trust the report.
    pub has_trust_rule: bool,
    /// False from an agent of 0.6.0 or earlier, which gives the nodes of all clusters the same user.
    #[serde(default)]
    pub separates_users: bool,
    /// The addresses that the host has now, including those of loopback; empty if they are unknown.
    pub addresses: Vec<IpAddr>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NodeState {
    pub file: NodeFile,
    pub config: NodeConfig,
    pub is_removed: bool,
    /// Whether the cluster file names another directory.
    pub is_elsewhere: bool,
    /// Whether its service has the drop-in file with its command, and starts when the host boots.
    pub is_installed: bool,
    pub process: Option<Process>,
    /// Whether that process may not listen at ports below 1024.
    pub is_unprivileged: bool,
    /// The time at which its CA was created, if it has the key.
    pub ca_made_s: Option<i64>,
    /// Those of its copies of the backup's secrets. An agent of 0.6.0 reports none.
    pub secrets: Option<Fingerprints>,
}

/// The running process of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    /// The hash of its binary.
    pub hash: String,
    pub hold: Option<u16>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NewNode {
    pub record: HostRecord,
    /// It has a listen address.
    pub config: NodeConfig,
    pub origin: Origin,
    /// For `Origin::Backup`.
    pub takeover: Takeover,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Origin {
    /// The first node of a new cluster.
    Bootstrap,
    /// The first node of a new cluster, with the backup in the data.
    Backup,
    Join {
        token: String,
        is_learner: bool,
    },
}

/// What a recovery can get from the directory of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Examined {
    #[serde(with = "cluster_id_as_bytes")]
    pub cluster_id: ClusterId,
    #[serde(with = "NodeNumber")]
    pub node: NodeId,
    pub name: String,
    /// The term and the index of the last entry that `Request::SaveState` includes.
    pub term: u64,
    pub index: u64,
    /// No later entry has the write of a client.
    pub last_write: u64,
    /// The time of the last entry, in RFC 3339; none if only a snapshot is left of it.
    pub time: Option<String>,
    /// The voters of its newest configuration. A joint configuration has two sets.
    #[serde(with = "voters_as_numbers")]
    pub voter_sets: Vec<Vec<(NodeId, String)>>,
    /// The name and the address of each member in that configuration.
    pub members: Vec<(String, String)>,
    /// False if the node is damaged, recovering, outdated, superseded or removed.
    pub can_vote: bool,
    pub damage: Option<String>,
    pub last_write_term: u64,
    pub outline: Outline,
    pub witnesses: Vec<NamedWitness>,
    /// The note that names the cluster that has replaced this one.
    pub successor: Option<String>,
    pub stores: Vec<String>,
}

impl From<Log> for Examined {
    fn from(log: Log) -> Examined {
        let last = log.last();
        Examined {
            cluster_id: log.cluster_id,
            node: log.node,
            name: log.route.node,
            term: last.term.0,
            index: last.index.0,
            last_write: log.last_write.index.0,
            time: log.time,
            voter_sets: log.voter_sets,
            members: log.members,
            can_vote: log.can_vote,
            damage: log.damage,
            last_write_term: log.last_write.term.0,
            outline: log.outline,
            witnesses: log.witnesses,
            successor: log.successor,
            stores: log.stores,
        }
    }
}

impl Examined {
    /// The log for the planner, without what only its host knows.
    pub fn into_log(self, route: &Route, directory: &Path) -> Log {
        Log {
            route: route.clone(),
            directory: directory.to_path_buf(),
            record: None,
            cluster_id: self.cluster_id,
            node: self.node,
            outline: self.outline,
            last_write: LogId::new(self.last_write, self.last_write_term),
            time: self.time,
            voter_sets: self.voter_sets,
            members: self.members,
            witnesses: self.witnesses,
            stores: self.stores,
            can_vote: self.can_vote,
            is_running: false,
            is_retired: false,
            successor: self.successor,
            damage: self.damage,
        }
    }
}

/// Certificates in DER.
#[derive(Debug, Serialize, Deserialize)]
pub struct Signed {
    pub chain: Vec<Vec<u8>>,
    pub authorities: Vec<Vec<u8>>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Invocation {
    pub data_dir: PathBuf,
    pub arguments: Vec<OsString>,
    /// The value of `RAFTCTL_OUTPUT`.
    pub output: Option<String>,
    /// A file that the command writes in its working directory. It is sent in place of stdout.
    pub file: Option<String>,
}

pub fn write_frame(output: &mut impl Write, kind: Kind, bytes: &[u8]) -> io::Result<()> {
    let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
    output.write_all(&[&[kind as u8][..], &length.to_be_bytes(), bytes].concat())?;
    output.flush()
}

pub fn read_frame(input: &mut impl Read) -> io::Result<Frame> {
    let mut header = [0; 5];
    input.read_exact(&mut header)?;
    let [number, length @ ..] = header;
    let kind = [Kind::Heartbeat, Kind::Message, Kind::Data, Kind::Errors].into_iter().find(|one| *one as u8 == number);
    let length = usize::try_from(u32::from_be_bytes(length)).ok().filter(|length| *length <= FRAME_BYTES_MAX);
    let (kind, length) = kind.zip(length).ok_or(io::ErrorKind::InvalidData)?;
    let mut bytes = vec![0; length];
    input.read_exact(&mut bytes)?;
    Ok((kind, bytes))
}

/// Passes everything that `source` has to `send`, in pieces for frames.
pub fn in_pieces(mut source: impl Read, mut send: impl FnMut(&[u8]) -> io::Result<()>) -> io::Result<()> {
    let mut piece = vec![0; PIECE_BYTES];
    loop {
        match source.read(&mut piece)? {
            0 => return Ok(()),
            length => send(&piece[..length])?,
        }
    }
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "NodeId")]
struct NodeNumber(u64);

/// A number in JSON has at most 64 bits.
mod cluster_id_as_bytes {
    use super::*;

    pub fn serialize<S: Serializer>(id: &ClusterId, serializer: S) -> Result<S::Ok, S::Error> {
        id.0.to_be_bytes().serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ClusterId, D::Error> {
        Deserialize::deserialize(deserializer).map(u128::from_be_bytes).map(ClusterId)
    }
}

mod voters_as_numbers {
    use super::*;

    type Voters = Vec<(NodeId, String)>;

    pub fn serialize<S: Serializer>(sets: &[Voters], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(sets.iter().map(|set| set.iter().map(|(id, name)| (id.0, name)).collect::<Vec<_>>()))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Voters>, D::Error> {
        let sets = Vec::<Vec<(u64, String)>>::deserialize(deserializer)?;
        Ok(sets.into_iter().map(|set| set.into_iter().map(|(id, name)| (NodeId(id), name)).collect()).collect())
    }
}
