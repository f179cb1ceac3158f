//! The note that a node with `--secret` leaves in the state directory while it waits for data. Without it, commands in
//! its container would find no cluster, and offer to create one. A member leaves one while a peer is in another cluster.

use std::fs;
use std::path::{Path, PathBuf};

use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::previous_release::SentAdvice;
use raftctl_system::process::start_of;
use raftctl_transport::identity::Handover;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::atomic_file::{Temporary, write_private};
use crate::file_failures::unwritable;

const PREFIX: &str = ".waiting-";
const CONFLICT_PREFIX: &str = ".conflict-";

/// The remedy for peers in different clusters.
pub fn conflict_fix() -> Advice {
    ("after a recovery or a restore, first give the peers a minute to join; if this lasts, compare the keys of both with `", raftctl("scan").with("--consistency stale"), "`, and delete the data of the peers in the cluster that you do not want; on Kubernetes, `kubectl delete pod --grace-period=1` ends pods that stay Terminating").into()
}

/// The remedy for a container whose data is damaged.
pub fn damage_fix() -> Advice {
    ("run `", raftctl("status"), "` in another container; if the cluster is writable, delete this one and its volume\notherwise keep the volume, and follow docs/emergencies/lost-quorum.md").into()
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Waiting {
    pub cluster: String,
    pub name: String,
    pub directory: PathBuf,
    pub reason: String,
    /// Whether a peer has a cluster that works, or one that was restored.
    pub has_other_cluster: bool,
    /// The time at which it last began to ask its peers, in milliseconds since 1970; zero if it could not.
    pub asked_ms: u64,
    /// Whether it has data, but cannot start with it.
    pub is_damaged: bool,
    /// What the peers with data have handed over, so that a backup of their cluster becomes its successor.
    #[serde(default)]
    pub handovers: Vec<Handover>,
    /// The next step, if the reason has one.
    #[serde(flatten)]
    pub fix: SentAdvice,
}

/// A member that runs while peers are in another cluster.
#[derive(Debug, Serialize, Deserialize)]
pub struct Conflict {
    pub cluster: String,
    pub name: String,
    pub reason: String,
}

#[derive(Serialize, Deserialize)]
struct Note<T> {
    pid: u32,
    start: Option<u64>,
    content: T,
}

fn write_note(home: &Path, file: &Temporary, content: impl Serialize) -> Result<(), Failure> {
    let pid = std::process::id();
    let note = Note { pid, start: start_of(pid).ok().flatten(), content };
    fs::create_dir_all(home).map_err(|error| unwritable(home, &error))?;
    let content = serde_json::to_vec(&note).expect("a note is plain data");
    write_private(file.path(), &content).map_err(|error| unwritable(file.path(), &error))
}

/// The notes of the processes that still run.
fn notes<T: DeserializeOwned>(home: &Path, prefix: &'static str) -> impl Iterator<Item = T> + use<T> {
    let entries = fs::read_dir(home).into_iter().flatten().flatten();
    let files = entries.filter(move |entry| entry.file_name().to_string_lossy().starts_with(prefix));
    let notes = files.filter_map(|entry| serde_json::from_slice::<Note<T>>(&fs::read(entry.path()).ok()?).ok());
    notes.filter(|note| start_of(note.pid).is_ok_and(|start| start == note.start)).map(|note| note.content)
}

impl Conflict {
    /// The note lasts as long as the result.
    pub fn note(&self, home: &Path) -> Result<Temporary, Failure> {
        let file = Temporary::beside(&home.join(format!("{CONFLICT_PREFIX}{}", self.name)));
        write_note(home, &file, self).map(|()| file)
    }

    pub fn all(home: &Path) -> impl Iterator<Item = Conflict> + use<> {
        notes(home, CONFLICT_PREFIX)
    }
}

impl Waiting {
    /// Writes the note, or replaces it. It lasts as long as `file`.
    pub fn note(&self, home: &Path, file: &mut Option<Temporary>) -> Result<(), Failure> {
        let file = file.get_or_insert_with(|| Temporary::beside(&home.join(format!("{PREFIX}{}", self.name))));
        write_note(home, file, self)
    }

    /// The nodes that wait now.
    pub fn all(home: &Path) -> impl Iterator<Item = Waiting> + use<> {
        notes(home, PREFIX)
    }

    /// Refuses a command for a cluster whose node waits here.
    pub fn refuse(home: &Path, cluster: &str) -> Result<(), Failure> {
        Waiting::all(home).find(|one| one.cluster == cluster).map_or(Ok(()), |one| Err(one.failure()))
    }

    /// As `refuse`, for a cluster that has a directory here. Its other nodes may work, so it must not look stopped.
    pub fn refuse_damaged(home: &Path, cluster: &str) -> Result<(), Failure> {
        Waiting::all(home).find(|one| one.is_damaged && one.cluster == cluster).map_or(Ok(()), |one| Err(one.failure()))
    }

    pub fn failure(&self) -> Failure {
        let fix = self.fix.clone().into_advice();
        if self.is_damaged {
            let what =
                format!("{} cannot start with its data, so the state of {} is unknown here", self.name, self.cluster);
            return Failure::new(Code::WaitsForPeers, what)
                .cause(self.reason.clone())
                .fix(fix.unwrap_or_else(damage_fix));
        }
        Failure::new(Code::WaitsForPeers, format!("{} of {} has no data, and waits", self.name, self.cluster))
            .cause(self.reason.clone())
            .fix(fix.unwrap_or_else(|| raftctl("explain").with(Code::WaitsForPeers).into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_cannot_start_gives_the_advice_for_its_own_failure() {
        let waiting = Waiting {
            cluster: "demo".to_owned(),
            name: "n1".to_owned(),
            directory: PathBuf::new(),
            reason: "n1 has crashed while applying entry 7".to_owned(),
            has_other_cluster: false,
            asked_ms: 0,
            is_damaged: true,
            handovers: Vec::new(),
            fix: SentAdvice::new(Some("keep all data directories".into())),
        };
        assert_eq!(waiting.failure().fix_text(), "keep all data directories");
    }
}
