//! The one list of the files and directories that a node writes.
//!
//! Writers take their names from here, and `inspect` describes a directory by this list. So a name cannot be declared
//! without saying what the file is. Segments, snapshots and certificates are not listed, because their content
//! identifies them.

use std::path::{Path, PathBuf};

/// A directory of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Folder {
    Node,
    Identity,
    Data,
    Log,
}

/// A file or directory that a node writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownFile {
    pub folder: Folder,
    pub name: &'static str,
    /// Whether further characters may follow the name.
    pub is_prefix: bool,
    /// A stable word for scripts.
    pub kind: &'static str,
    /// One sentence without a full stop.
    pub about: &'static str,
}

macro_rules! known_files {
    ($($constant:ident: $folder:ident $name:literal $(+ $suffix:ident)?, $kind:literal, $about:literal;)+) => {
        $(pub const $constant: KnownFile = KnownFile {
            folder: Folder::$folder,
            name: $name,
            is_prefix: !stringify!($($suffix)?).is_empty(),
            kind: $kind,
            about: $about,
        };)+

        /// All of them, in the order in which `inspect` lists them.
        pub const ALL: &[KnownFile] = &[$($constant),+];
    };
}

known_files! {
    SETTINGS: Node "node.yaml", "node-file", "the settings of a node";
    RUN: Node "run.json", "run-file", "the process that is running, or ran last";
    SUPERSEDED: Node "superseded", "superseded", "another cluster has replaced its cluster; the node must not run";
    REMOVED: Node "removed", "removed", "the node was removed from the cluster";
    OUTDATED: Node "outdated", "outdated", "a newer copy of this directory exists";
    BEHIND_ARCHIVE: Node "behind-archive", "behind-archive", "its archive has writes that it lacks; the node must not lead";
    REPLACED: Node "replaced.json", "replaced", "a successor has replaced its cluster; the node serves no keys";
    UPGRADE_OPEN: Node "upgrade-open", "upgrade-open", "the node can still return to its former binary";
    LAST_FAILURE: Node "last-failure.json", "last-failure", "the damage or the entry that has stopped the node";
    DATA: Node "data", "data-directory", "the persistent state of a node: term, vote, snapshots and log";
    IDENTITY: Node "identity", "identity-directory", "certificates, and private keys, which are never shown";
    PROCESS_LOG: Node "node.log" + suffix, "node-log", "the log of a node's process";
    EVENTS: Node "events.jsonl" + suffix, "node-events", "the node's events, in machine-readable form";
    KEEP_LOGS: Node "keep-logs", "keep-logs", "the size limit of the kept logs";
    ETCD_PRIVATE: Node "etcd-private", "etcd-private", "the etcd port serves only the node's user and root";
    PROGRAM: Node "program.yaml", "program-file", "how the node starts your program";
    PROGRAM_STATE: Node "program", "program-directory", "the saved state of your program; rebuilt at each start";
    OLD_NODES: Node "old-nodes.json", "old-nodes", "the nodes of a replaced cluster that may return";
    BACKUP_SEEN: Node "backup-seen", "backup-seen", "the address of an archive that the node has seen";
    FORMER_STORES: Node "former-stores.json", "former-stores", "the stores that the backup has left";

    HOST_NAMES: Identity "names", "host-names", "more host names for the node's certificate";
    DEPLOYMENT: Identity "deployment", "deployment", "the namespace and the StatefulSet of the node's pod";
    CLIENTS: Identity "clients.json", "known-clients", "the list of issued certificates; it grants nothing";
    SPARE_CA: Identity "spare-ca.json", "spare-ca", "the spare CA, with a private key that is not shown";
    EXTERNAL_CA: Identity "external-ca", "external-ca", "a note that the admin keeps the CA key offline";
    GIT_IGNORE: Identity ".gitignore", "git-ignore", "the names of the files with secrets, which git must not stage";
    BACKUP_KEY: Identity "backup-key" + suffix, "backup-key", "the key of the archive, which is not shown";
    BACKUP_CREDENTIALS: Identity "backup-credentials" + suffix, "backup-credentials",
        "the credentials for the archive's store, which are not shown";
    BACKUP_CA: Identity "backup-ca" + suffix, "backup-ca", "the CA certificate of the archive's store";

    HARD_STATE: Data "hard_state", "hard-state", "term and vote, written twice";
    IN_USE: Data "in-use", "in-use", "the node is running, or did not close its data";
    STARTS: Data "starts", "starts", "the storage IDs with which the data directory was started";
    WITNESS: Data "witness", "witness-seen", "the highest version that the node has seen in the witness";
    CHECKS: Data "checks", "check-record", "the results of the checks of the state, and its repairs";
    FILE_CHECK: Data "file-check.json", "file-check", "the schedule and the progress of the daily check of the files";
    UPLOADS: Data "uploads", "uploads", "the snapshots that the node has uploaded to the archive";
    EVIDENCE: Data "evidence", "evidence", "copies of a damaged state and of damaged files; no start reads them";
    RECOVERING: Data "recovering", "recovering", "the log was damaged and is not repaired yet";
    RESERVE: Data "reserve", "reserve", "reserved disk space; zeros";
    LOCK: Data "lock", "lock", "locked by the running process; the contents have no meaning";
    DAMAGED: Data "damaged", "set-aside", "parts of a damaged log; keep them until a leader has repaired the log";
    REDACTED: Data "redacted", "redacted", "values were removed from the log next to it";
    KEPT: Data "kept", "kept-directory", "older segments and snapshots, kept for restores";
    SNAPSHOTS: Data "snapshots", "snapshot-directory", "snapshots of the state";
    LOG: Data "log", "log-directory", "the segments of one log";

    SPARE_SEGMENT: Log "spare.seg" + suffix, "spare-segment", "reserved disk space for the next segment";
}

impl KnownFile {
    /// Its path, given that of its folder.
    pub fn path_in(&self, folder: &Path) -> PathBuf {
        folder.join(self.name)
    }

    pub fn has_name(&self, name: &str) -> bool {
        if self.is_prefix { name.starts_with(self.name) } else { name == self.name }
    }
}

/// The end of the name, such as `-0123abcd`, if it is that of a delivered copy of the backup's key, credentials or CA.
pub fn backup_copy_suffix(name: &str) -> Option<&str> {
    let suffix = [BACKUP_KEY, BACKUP_CREDENTIALS, BACKUP_CA].iter().find_map(|file| name.strip_prefix(file.name))?;
    let digits = suffix.strip_prefix('-')?;
    (digits.len() == 8 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(suffix)
}

/// The file with this name in a folder; none if a node writes no such file.
pub fn find(folder: Folder, name: &str) -> Option<&'static KnownFile> {
    ALL.iter().find(|file| file.folder == folder && file.has_name(name))
}
