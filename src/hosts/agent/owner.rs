//! Work in the directory of a node, in a process of its owner. Root must not follow links that this user has made, and
//! must leave no files that the node cannot open.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use raftctl_archive::access::{Access, Secrets};
use raftctl_archive::notes::mark_deleted;
use raftctl_archive::rules::ArchiveError;
use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_cluster::atomic_file::write_public;
use raftctl_cluster::former_member::give_up_keys;
use raftctl_cluster::joined;
use raftctl_cluster::local::LocalNode;
use raftctl_cluster::node_log;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_cluster::spec::NodeConfig;
use raftctl_cluster::takeover::handover_in;
use raftctl_cluster::{carry_out, make};
use raftctl_diagnostic::{Code, Failure};
use raftctl_node::former_nodes::running_old_nodes;
use raftctl_storage::layout::{self, NodeFile, OldNode};
use raftctl_transport::identity::{Authority, ClientRole, Handover, LEAF_VALID_DAYS, RENEWABLE, Subject};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::trust;
use super::users::{SERVICE_USER, home_of};
use super::wire::{failed, failed_at, output_of};
use crate::backup::archive_failure;
use crate::old_witness;
use crate::protocol::Refusal;
use crate::protocol::{Examined, Signed, StoreTrial};

/// The id of the user and of the group `nobody`.
const NOBODY: u32 = 65_534;

#[derive(Clone, Debug)]
pub(super) struct User {
    pub uid: u32,
    pub gid: u32,
    pub home: PathBuf,
    /// Whether `cluster up` has created this user.
    pub is_ours: bool,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Job {
    /// Writes the settings of a stopped node.
    Configure {
        data_dir: PathBuf,
        config: Box<NodeConfig>,
        peers: BTreeMap<String, String>,
    },
    Sign {
        data_dir: PathBuf,
        name: String,
        request: Vec<u8>,
    },
    TryStore(Box<StoreTrial>),
    /// Prints the folders in the store.
    ListArchives(Box<StoreTrial>),
    ListArchivesOfNode {
        data_dir: PathBuf,
        address: String,
    },
    MarkArchive {
        data_dir: PathBuf,
    },
    /// Prints what a successor needs.
    ReadHandover {
        data_dir: PathBuf,
    },
    SaveSecrets {
        data_dir: PathBuf,
        secrets: Secrets,
    },
    SaveOldNodes {
        data_dir: PathBuf,
        nodes: Vec<OldNode>,
    },
    /// Lets the node report an open upgrade from this version, or none.
    NoteUpgrade {
        data_dir: PathBuf,
        from: Option<String>,
    },
    /// Prints those of these nodes that run.
    FindOldNodes(Vec<OldNode>),
    /// Prints the host names of the node.
    ReadNames {
        data_dir: PathBuf,
    },
    /// Prints what a recovery can get from the node.
    Examine {
        data_dir: PathBuf,
    },
    /// Prints the contents of a witness, or why it cannot be read.
    ReadWitness(NamedWitness),
    /// Prints whether the witness is closed now.
    CloseWitness(NamedWitness),
    NoteSuccessor {
        data_dir: PathBuf,
        note: String,
    },
    /// Keeps the node from ever starting again.
    Retire {
        data_dir: PathBuf,
    },
    /// Deletes the secrets that a removed node does not need.
    GiveUpKeys {
        data_dir: PathBuf,
    },
    /// Lets this user's commands find the node, and use its certificate.
    Record {
        data_dir: PathBuf,
    },
    /// Removes a cluster from this user's list, with its admin identity. With `id`, not if it is another cluster.
    Forget {
        cluster: String,
        id: Option<String>,
    },
}

impl User {
    /// The user with this name or id, if there is one.
    pub(super) fn find(name: &str) -> Option<User> {
        let line = output_of(Command::new("getent").args(["passwd", name]), &[]).ok()?;
        let [name, _, uid, gid, _, home, ..] = line.trim().split(':').collect::<Vec<_>>()[..] else { return None };
        let is_ours = Path::new(home) == home_of(name);
        let home = if name == SERVICE_USER { home_of(name) } else { home.into() };
        Some(User { uid: uid.parse().ok()?, gid: gid.parse().ok()?, home, is_ours })
    }

    /// A user without any rights, who tries binaries. They may come from the user of a node on another host.
    pub(super) fn nobody() -> User {
        User { uid: NOBODY, gid: NOBODY, home: PathBuf::from("/nonexistent"), is_ours: false }
    }

    /// The user of the node in `directory`, which itself may belong to root.
    pub(super) fn owning(directory: &Path) -> Result<User, Failure> {
        let facts_of = |path: &Path| trust::inside(path, |here| fs::metadata(here));
        let facts = facts_of(directory).map_err(failed_at("read", directory))?;
        let facts = match facts_of(&layout::data_dir(directory)) {
            _ if facts.uid() != 0 => facts,
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                return Err(failed_at("read", directory)(error));
            }
            data => data.unwrap_or(facts),
        };
        let (uid, gid) = (facts.uid(), facts.gid());
        Ok(match User::find(&uid.to_string()) {
            Some(user) if user.gid != gid && user.groups().contains(&gid) => User { gid, ..user },
            // `chown USER` leaves the group root, which the user must not gain.
            Some(user) => user,
            None => User { uid, gid: if gid == 0 { NOBODY } else { gid }, ..User::nobody() },
        })
    }

    /// Empty if the system does not know this user.
    fn groups(&self) -> Vec<u32> {
        let groups = output_of(Command::new("id").args(["-G", &self.uid.to_string()]), &[]).unwrap_or_default();
        groups.split_whitespace().filter_map(|group| group.parse().ok()).collect()
    }

    /// The value of `RAFTCTL_HOME` for this user.
    pub(super) fn state(&self) -> PathBuf {
        self.home.join(".local/state/raftctl")
    }

    /// The directory in which this user's commands keep a cluster.
    pub(super) fn place_of(&self, cluster: &str) -> PathBuf {
        self.state().join(cluster)
    }

    /// None unless the system knows this user and its group.
    pub(super) fn name(&self) -> Option<String> {
        let entry = |kind: &str, id: u32| output_of(Command::new("getent").args([kind, &id.to_string()]), &[]).ok();
        Some(entry("group", self.gid).and(entry("passwd", self.uid))?.split(':').next()?.to_owned())
    }

    /// A raftctl that runs as this user, and prints its error as JSON.
    pub(super) fn command(&self, binary: &Path) -> Command {
        let (uid, gid) = (self.uid.to_string(), self.gid.to_string());
        // Like its service, it gets the groups of the user, which a directory above the node may ask for.
        let has_groups = self.uid != 0 && self.groups().iter().any(|group| *group != self.gid);
        let mut command;
        if has_groups && output_of(Command::new("setpriv").arg("--version"), &[]).is_ok() {
            command = Command::new("setpriv");
            command.args(["--reuid", &uid, "--regid", &gid, "--init-groups"]).arg(binary);
        } else {
            command = Command::new(binary);
            command.uid(self.uid).gid(self.gid);
        }
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap_or_default());
        command.env("RAFTCTL_HOME", self.state()).env("RAFTCTL_OUTPUT", "json");
        command
    }

    pub(super) fn work(&self, agent: &Path, job: &Job) -> Result<String, Failure> {
        let job = serde_json::to_vec(job).map_err(failed("cannot describe the work"))?;
        output_of(self.command(agent).args(["host", "owner"]), &job).map_err(|mut failure| {
            failure.what = "cannot work in the directory of its node".to_owned();
            failure
        })
    }

    /// As `work`, but keeps the advice, because the cause may be the address or the key, and not this host.
    fn use_store<T: DeserializeOwned>(&self, agent: &Path, job: &Job) -> Result<T, Failure> {
        let answer: Result<T, Refusal> =
            serde_json::from_str(&self.work(agent, job)?).map_err(failed("cannot read the answer of the store"))?;
        Ok(answer?)
    }

    /// Takes an open file, because a path may lead elsewhere by now.
    pub(super) fn give(&self, file: &File) -> io::Result<()> {
        std::os::unix::fs::fchown(file, Some(self.uid), Some(self.gid))
    }
}

pub(super) fn sign(agent: &Path, data_dir: PathBuf, name: String, request: Vec<u8>) -> Result<Signed, Failure> {
    let said = User::owning(&data_dir)?.work(agent, &Job::Sign { data_dir, name, request })?;
    serde_json::from_str(&said).map_err(failed("cannot read the certificate"))
}

pub(super) fn read_names(agent: &Path, directory: &Path) -> Result<Vec<String>, Failure> {
    let said = User::owning(directory)?.work(agent, &Job::ReadNames { data_dir: directory.to_path_buf() })?;
    serde_json::from_str(&said).map_err(failed("cannot read the names"))
}

pub(super) fn examine(agent: &Path, directory: &Path) -> Result<Examined, Failure> {
    let said = User::owning(directory)?.work(agent, &Job::Examine { data_dir: directory.to_path_buf() });
    let said =
        said.map_err(|error| Failure { what: format!("cannot use the data in {}", directory.display()), ..error })?;
    serde_json::from_str(&said).map_err(failed("cannot read the position of its node"))
}

pub(super) fn try_store(agent: &Path, user: &User, trial: Box<StoreTrial>) -> Result<(), Failure> {
    let tried = user.use_store(agent, &Job::TryStore(trial));
    tried.map_err(|error| Failure { what: "the check of the backup has failed".to_owned(), ..error })
}

pub(super) fn list_archives(agent: &Path, user: &User, trial: Box<StoreTrial>) -> Result<Vec<FolderFacts>, Failure> {
    let listed = user.use_store(agent, &Job::ListArchives(trial));
    listed.map_err(|error| Failure { what: "cannot list the archives".to_owned(), ..error })
}

pub(super) fn list_archives_of_node(
    agent: &Path,
    data_dir: PathBuf,
    address: String,
) -> Result<Vec<FolderFacts>, Failure> {
    User::owning(&data_dir)?.use_store(agent, &Job::ListArchivesOfNode { data_dir, address })
}

pub(super) fn mark_archive(agent: &Path, data_dir: PathBuf) -> Result<(), Failure> {
    User::owning(&data_dir)?.work(agent, &Job::MarkArchive { data_dir }).map(drop)
}

pub(super) fn read_handover(agent: &Path, data_dir: PathBuf) -> Result<Option<Handover>, Failure> {
    let answer = User::owning(&data_dir)?.work(agent, &Job::ReadHandover { data_dir })?;
    serde_json::from_str(&answer).map_err(failed("cannot read what its successor needs"))
}

pub(super) fn read_witness(
    agent: &Path,
    user: &User,
    witness: NamedWitness,
) -> Result<Result<WitnessContents, String>, Failure> {
    let answer = user.work(agent, &Job::ReadWitness(witness))?;
    serde_json::from_str(&answer).map_err(failed("cannot read the contents of the witness"))
}

pub(super) fn close_witness(agent: &Path, user: &User, witness: NamedWitness) -> Result<Result<(), String>, Failure> {
    let answer = user.work(agent, &Job::CloseWitness(witness))?;
    serde_json::from_str(&answer).map_err(failed("cannot read whether the witness is fenced"))
}

pub(super) fn note_successor(agent: &Path, data_dir: PathBuf, note: String) -> Result<(), Failure> {
    User::owning(&data_dir)?.work(agent, &Job::NoteSuccessor { data_dir, note }).map(drop)
}

pub(super) fn save_secrets(agent: &Path, data_dir: PathBuf, secrets: Secrets) -> Result<(), Failure> {
    User::owning(&data_dir)?.work(agent, &Job::SaveSecrets { data_dir, secrets }).map(drop)
}

/// Root does not talk to addresses that may belong to somebody else by now.
pub(super) fn find_old_nodes(agent: &Path, nodes: Vec<OldNode>) -> Result<Vec<OldNode>, Failure> {
    let said = User::nobody().work(agent, &Job::FindOldNodes(nodes));
    let said =
        said.map_err(|error| Failure { what: "cannot look for nodes of the replaced cluster".to_owned(), ..error })?;
    serde_json::from_str(&said).map_err(failed("cannot read the list of old nodes"))
}

/// Does the job on stdin.
pub fn serve() -> Result<(), Failure> {
    let home = PathBuf::from(std::env::var_os("RAFTCTL_HOME").unwrap_or_default());
    match serde_json::from_reader(io::stdin().lock()).map_err(failed("cannot read the job"))? {
        Job::Configure { data_dir, config, peers } => configure(data_dir, &config, peers),
        Job::Sign { data_dir, name, request } => {
            let authority = Authority::load(&layout::identity_dir(&data_dir)).map_err(failed("cannot use the CA"))?;
            let subject = Subject::Client { role: ClientRole::Admin, name };
            let chain = authority.sign(&request, &subject, &[RENEWABLE.to_owned()], LEAF_VALID_DAYS);
            let signed = Signed { chain: chain.map_err(failed("cannot sign"))?, authorities: authority.certificates() };
            serde_json::to_writer(io::stdout().lock(), &signed).map_err(failed("cannot send the certificate"))
        }
        Job::TryStore(store) => print_answer(&with_store(&store, |access| access.try_out(&store.trial))),
        Job::ListArchives(store) => print_answer(&with_store(&store, Access::folders)),
        Job::ListArchivesOfNode { data_dir, address } => {
            let listed = Access::of_node(&data_dir, &address).and_then(|access| access.folders());
            print_answer(&listed.map_err(|error| Refusal::from(archive_failure(error))))
        }
        Job::MarkArchive { data_dir } => mark_deleted(&data_dir).map_err(archive_failure),
        Job::ReadHandover { data_dir } => print_answer(&handover_in(&data_dir).map_err(failed("cannot use the CA"))?),
        Job::SaveSecrets { data_dir, secrets } => secrets.deliver(&data_dir).map_err(archive_failure),
        Job::SaveOldNodes { data_dir, nodes } => {
            layout::set_old_nodes(&data_dir, &nodes).map_err(failed("cannot save the old nodes"))
        }
        Job::NoteUpgrade { data_dir, from } => {
            layout::write_json_note(&data_dir, &layout::files::UPGRADE_OPEN, from.as_ref())
                .map_err(failed("cannot note the upgrade"))
        }
        Job::FindOldNodes(nodes) => print_answer(&crate::block_on(running_old_nodes(nodes))?),
        Job::ReadNames { data_dir } => {
            let names = layout::other_hosts(&data_dir).map_err(failed_at("read", &data_dir))?;
            serde_json::to_writer(io::stdout().lock(), &names).map_err(failed("cannot send the names"))
        }
        Job::Examine { data_dir } => print_answer(&Examined::from(node_log::read(&data_dir)?)),
        Job::ReadWitness(witness) => print_answer(&crate::block_on(old_witness::read(&witness))?),
        Job::CloseWitness(witness) => print_answer(&crate::block_on(old_witness::close(&witness))?),
        Job::NoteSuccessor { data_dir, note } => {
            let path = layout::superseded_file(&data_dir);
            write_public(&path, format!("{note}\n").as_bytes()).map_err(failed_at("write", &path))
        }
        Job::Retire { data_dir } => layout::note_removed(&data_dir).map_err(failed("cannot note the removal")),
        // A damaged node is set aside while it is still a member.
        Job::GiveUpKeys { data_dir } => {
            give_up_keys(&data_dir, false).map_err(failed_at("delete the keys in", &data_dir))
        }
        Job::Record { data_dir } => {
            let node = NodeFile::read(&data_dir).map_err(failed_at("read", &data_dir))?;
            let recorded = joined::record(&home, &node.cluster, node.cluster_id, &node.name, &data_dir);
            recorded.map(drop).map_err(failed_at("write", &home))
        }
        Job::Forget { cluster, id } => {
            let place = home.join(cluster);
            let known = make::read_record(&place).ok().flatten().map(|record| record.cluster_id);
            match place.exists() && id.zip(known).is_none_or(|(id, known)| id == known) {
                true => joined::forget(&place).map_err(failed_at("remove", &place)),
                false => Ok(()),
            }
        }
    }
}

fn configure(directory: PathBuf, config: &NodeConfig, peers: BTreeMap<String, String>) -> Result<(), Failure> {
    const WHAT: &str = "cannot save the settings";
    // The peers come first, because the next command would not find a difference after an interruption.
    if !peers.is_empty() {
        let mut file = NodeFile::read(&directory).map_err(failed(WHAT))?;
        file.peers.extend(peers);
        file.write(&directory).map_err(failed(WHAT))?;
    }
    carry_out::write(&LocalNode { name: String::new(), directory }, config)
        .map_err(|error| Failure::new(Code::Unwritable, WHAT).because(&*error.source))
}

fn with_store<T>(store: &StoreTrial, work: impl FnOnce(&Access) -> Result<T, ArchiveError>) -> Result<T, Refusal> {
    let scratch = raftctl_cluster::file_failures::scratch_directory()?;
    store.secrets.save(scratch.path()).map_err(archive_failure)?;
    Ok(Access::of(&store.config, Some(scratch.path())).and_then(|access| work(&access)).map_err(archive_failure)?)
}

fn print_answer(answer: &impl Serialize) -> Result<(), Failure> {
    serde_json::to_writer(io::stdout().lock(), answer).map_err(failed("cannot answer"))
}
