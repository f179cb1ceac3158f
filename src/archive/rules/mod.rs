//! The rules of an archive. The store, the node and the time are arguments, so the tests run them with any fault.

mod ageing;
pub mod archiver;
mod audit;
pub mod catalog;
pub mod chain;
pub mod changes;
pub mod end;
pub mod follower;
pub mod histories;
pub mod lineage;
pub mod names;
pub mod restore;
#[cfg(test)]
mod tests;
mod times;
mod verification;

use raftctl_diagnostic::advice::Advice;
use raftctl_transport::identity::Position;
use serde::{Deserialize, Serialize};

use self::chain::Point;
use self::changes::Changes;
use self::histories::Fork;
use self::names::{Name, Place, Snapshot};

/// Maximum number of overlapping log objects whose history a restore or an audit compares. The newest ones count.
const COMPARED_MAX: usize = 128;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ArchiveError {
    /// The store or a local file cannot be used now. This says nothing about the archive.
    #[error("{cause}")]
    Unavailable { cause: String, fix: Advice },
    /// The transfer of an object continues in the background. The same request gets its result later.
    #[error("a transfer is under way")]
    Pending,
    #[error("{0} is missing")]
    Missing(Name),
    #[error("{0} is damaged: {1}")]
    Damaged(Name, &'static str),
    /// The store has returned what it was given.
    #[error("the snapshot of entry {} was already wrong when it was uploaded", .0.last)]
    WrongSnapshot(Snapshot),
    /// The store refuses this object, but returns others. It may be busy, so this is no damage either.
    #[error("{0} cannot be read: {1}")]
    Unreadable(Name, String),
    #[error("the replay gives other keys than the cluster had at entry {0}")]
    OtherState(u64),
    #[error("{0} {1}")]
    WrongKey(Name, &'static str),
    #[error("{0} was written by a newer version of raftctl")]
    Newer(Name),
    #[error("the object with entry {0} is missing, or was never uploaded")]
    NoEntry(u64),
    #[error("it has no complete snapshot from before that point")]
    NoSnapshot,
    #[error("it ends before that point")]
    EndsEarlier,
    #[error("the archive has forked from this node's log at entry {0}")]
    Diverged(u64),
    #[error("{0} belongs to another fork")]
    Foreign(Name),
    #[error("it has {} forks, because copies of the cluster have written to it", .0.histories.len())]
    Forked(Fork),
    #[error("{0:08x} does not name one of its forks")]
    NoHistory(u32),
}

pub type Result<T, E = ArchiveError> = core::result::Result<T, E>;

/// A part of a list, and the token with which it continues.
pub type Page<T> = (Vec<T>, Option<String>);

/// The objects of one cluster. A write that fails may still happen later.
pub trait Objects {
    /// Returns only what was written under this name.
    fn get(&self, name: Name) -> Result<Vec<u8>>;
    fn put(&self, name: Name, content: &[u8]) -> Result<()>;
    fn delete(&self, name: Name) -> Result<()>;
    fn list(&self, token: Option<&str>) -> Result<Page<Name>>;
    /// The first page of a list that may omit the names before `place`.
    fn list_from(&self, place: Place) -> Result<Page<Name>>;

    /// Fails if the objects may be absent only because a share is not mounted.
    fn check_mounted(&self) -> Result<()> {
        Ok(())
    }
}

/// Interval at which an idle cluster confirms that its archive is complete.
const HEARTBEAT_MS: u64 = 30_000;

/// That interval for a head that does not record it.
const FORMER_HEARTBEAT_MS: u64 = 60_000;

/// Interval at which a busy cluster replaces the head. Some stores keep each version of it.
const HEAD_INTERVAL_MS: u64 = 10_000;

/// The only object of these rules that is replaced. It reveals the loss of the newest objects. An older version promises less.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// The archive has every state from the first to the last entry of each pair. They are in order.
    pub spans: Vec<(u64, u64)>,
    /// The entry after which the upload continues.
    pub last: u64,
    /// The checksum of the entry `last`.
    pub check: u32,
    /// Every write that was acknowledged before this time is among the entries up to `last`.
    pub until_ms: u64,
    /// A recent entry, and the digest of the keys that the leader had in its memory after it.
    pub state: Option<(u64, u64)>,
    /// The time by which objects expire. It follows the clock in limited steps.
    pub aged_ms: u64,
    /// When the last verification ended, and when one last succeeded.
    pub checked_ms: Option<u64>,
    pub verified_ms: Option<u64>,
    /// The entries up to this one have been read back.
    pub verified_to: u64,
    /// What a verification has found, and when.
    pub damage: Option<String>,
    pub damage_ms: u64,
    /// Whether that is a snapshot which was wrong before its upload.
    #[serde(default)]
    pub is_damage_of_node: bool,
    /// The names of objects that are known to be damaged.
    pub damaged: Vec<String>,
    /// Whether the cluster has had new entries in the last minutes.
    #[serde(default)]
    pub is_busy: bool,
    /// The number of keys in `state`.
    #[serde(default)]
    pub key_count: Option<u64>,
    /// The backup keys that older objects still need.
    #[serde(default)]
    pub former_keys: Vec<FormerKey>,
    /// The term of the entry `last`. Version 0.4.0 drops this field and the next two when it replaces the head.
    pub last_term: Option<u64>,
    /// The last change up to the entry `last`.
    pub changes: Option<Changes>,
    /// Time within which the leader of an idle cluster replaces this head.
    pub heartbeat_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerKey {
    pub id: String,
    /// When a leader began to use the next key, and the last entry until then.
    pub until_ms: u64,
    pub last: u64,
}

impl FormerKey {
    /// Whether this snapshot, or an entry after it, may be encrypted with this key.
    fn may_open(&self, snapshot: &Snapshot) -> bool {
        snapshot.since_ms <= self.until_ms || snapshot.last < self.last
    }
}

impl Head {
    /// Time within which a running leader replaces this head.
    pub fn interval_ms(&self) -> u64 {
        if self.is_busy { HEAD_INTERVAL_MS } else { self.heartbeat_ms.unwrap_or(FORMER_HEARTBEAT_MS) }
    }

    fn end(&self) -> Position {
        Position::new(self.last, self.last_term, Some(self.check))
    }

    /// Adds states to `spans`.
    fn promise(&mut self, first: u64, last: u64) {
        self.spans.push((first, last));
        self.spans.sort_unstable();
        self.spans.dedup_by(|later, earlier| {
            let overlaps = later.0 <= earlier.1;
            if overlaps {
                earlier.1 = earlier.1.max(later.1);
            }
            overlaps
        });
    }

    fn note_damage(&mut self, error: &ArchiveError, now_ms: u64) {
        let is_snapshot = *error == ArchiveError::NoSnapshot;
        self.damage = Some(if is_snapshot { "a snapshot is missing".to_owned() } else { error.to_string() });
        self.damage_ms = now_ms;
        self.is_damage_of_node = matches!(error, ArchiveError::WrongSnapshot(_));
    }

    /// None before the first snapshot.
    fn point(&self) -> Option<Point> {
        (self.last > 0).then_some((self.last, self.check))
    }

    fn spans_from(&self, index: u64) -> Vec<(u64, u64)> {
        self.spans.iter().filter(|(_, last)| *last >= index).map(|(first, last)| (index.max(*first), *last)).collect()
    }

    pub fn read(objects: &impl Objects) -> Result<Head> {
        serde_json::from_slice(&objects.get(Name::Head)?)
            .map_err(|_| ArchiveError::Damaged(Name::Head, "its JSON is invalid"))
    }
}

impl ArchiveError {
    pub fn unavailable(cause: impl ToString, fix: impl Into<Advice>) -> ArchiveError {
        ArchiveError::Unavailable { cause: cause.to_string(), fix: fix.into() }
    }

    /// The object that cannot be used.
    pub fn object(&self) -> Option<Name> {
        match self {
            Self::Missing(name)
            | Self::Unreadable(name, _)
            | Self::Damaged(name, _)
            | Self::WrongKey(name, _)
            | Self::Foreign(name)
            | Self::Newer(name) => Some(*name),
            Self::WrongSnapshot(snapshot) => Some(Name::Part(*snapshot, 0)),
            _ => None,
        }
    }

    /// Whether this is an error of the environment, which says nothing about the archive.
    pub fn is_unavailable(&self) -> bool {
        matches!(self, ArchiveError::Unavailable { .. } | ArchiveError::Unreadable(..) | ArchiveError::Pending)
    }

    /// The next step for a user.
    pub fn fix(&self) -> Advice {
        let text = match self {
            Self::Unavailable { fix, .. } => return fix.clone(),
            Self::WrongKey(..) => {
                "use the key of this archive; to replace it, name the new key in `backup.key_file`, and the old one in \
                 `backup.old_key_file`"
            }
            Self::WrongSnapshot(_) | Self::OtherState(_) => "check the memory of the nodes, or use another backup",
            Self::Newer(_) => "upgrade raftctl on this machine",
            Self::Unreadable(..) => {
                "wait if the store is busy, and thaw the object if it is in cold storage; delete it only if the store has \
                 lost it for good"
            }
            Self::Diverged(_) => {
                "stop any copy of this cluster; if this cluster runs on older copies of its volumes, restore the archive; \
                 only if this cluster is the right fork, give `backup.to` a new address"
            }
            Self::NoHistory(_) => "omit --history; if the archive has several forks, the error lists them",
            _ => "check the store, or use another backup",
        };
        text.into()
    }
}
