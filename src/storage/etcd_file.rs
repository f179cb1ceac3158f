//! Backups of etcd as files: those of `etcdctl snapshot save`, which end with their SHA-256, and the database in a
//! member's directory, `member/snap/db`, which has none.
//!
//! `codec::etcd_backup` knows what is in them.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_kv::codec::Settings;
use raftctl_kv::codec::bolt::{BoltError, BoltReader};
use raftctl_kv::codec::etcd_backup::{self, EtcdBackupError, MemberFacts, import};
use raftctl_raft::{Config, Index, LogId, SnapshotMeta, Term};
use xxhash_rust::xxh3::Xxh3;

use crate::disk::{Disk, DiskFile, RealDisk};
use crate::snapshot_file::Loaded;

/// Term of the last entry of an imported backup.
const TERM: Term = Term(1);

const SHA256_BYTES: usize = 32;

/// The length of every database is a multiple of this. A file that is 32 bytes longer ends with its checksum.
const SECTOR_BYTES: u64 = 512;

/// Bytes that are read at once.
const PART_BYTES: usize = 1 << 20;

/// An open backup of etcd.
#[derive(Debug)]
pub struct EtcdFile {
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    /// Length without the checksum.
    length_bytes: u64,
    sha256: Option<[u8; SHA256_BYTES]>,
}

/// Why a backup of etcd cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("{}: {source}", path.display())]
pub struct EtcdFileError {
    pub path: PathBuf,
    pub source: EtcdBackupError,
}

impl EtcdFileError {
    /// Whether a read has failed, so that the file may be intact.
    pub fn is_unreadable(&self) -> bool {
        matches!(self.source, EtcdBackupError::File(BoltError::Io(_)))
    }
}

/// What a backup of etcd contains.
#[derive(Debug)]
pub struct EtcdContent {
    pub loaded: Loaded,
    /// Whether clients of etcd needed a password.
    pub has_users: bool,
}

impl EtcdFile {
    /// Opens a file if it is a database as etcd has them; its content is not checked yet.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn open(path: &Path) -> io::Result<Option<EtcdFile>> {
        EtcdFile::open_on(&RealDisk, path)
    }

    /// `open` on any disk.
    ///
    /// # Errors
    /// As `open`.
    pub fn open_on(disk: &dyn Disk, path: &Path) -> io::Result<Option<EtcdFile>> {
        let file = disk.open(path)?;
        let mut length_bytes = file.length_bytes()?;
        match BoltReader::open(&|buffer, offset| file.read_at(buffer, offset), length_bytes) {
            Err(BoltError::Io(error)) => return Err(error),
            Err(BoltError::Foreign) => return Ok(None),
            _ => {}
        }
        let mut sha256 = None;
        if length_bytes % SECTOR_BYTES == SHA256_BYTES as u64 {
            let mut stated = [0; SHA256_BYTES];
            length_bytes -= SHA256_BYTES as u64;
            file.read_at(&mut stated, length_bytes)?;
            sha256 = Some(stated);
        }
        Ok(Some(EtcdFile { path: path.to_path_buf(), file, length_bytes, sha256 }))
    }

    pub fn length_bytes(&self) -> u64 {
        self.length_bytes
    }

    /// The checksum that the file states; none in a file from the directory of a member.
    pub fn sha256(&self) -> Option<[u8; SHA256_BYTES]> {
        self.sha256
    }

    /// Passes all bytes before the checksum to `take`, which can compute it. Returns their digest by XXH3.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn read(&self, take: &mut dyn FnMut(&[u8])) -> io::Result<u64> {
        let (mut digest, mut buffer, mut at) = (Xxh3::new(), vec![0; PART_BYTES], 0);
        while at < self.length_bytes {
            let wanted = usize::try_from(self.length_bytes - at).unwrap_or(PART_BYTES).min(PART_BYTES);
            let have = self.file.read_at(&mut buffer[..wanted], at)?;
            if have == 0 {
                return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the file became shorter"));
            }
            digest.update(&buffer[..have]);
            take(&buffer[..have]);
            at += have as u64;
        }
        Ok(digest.digest())
    }

    /// What the database says about its member, without reading the keys.
    ///
    /// # Errors
    /// As `load`.
    pub fn facts(&self) -> Result<MemberFacts, EtcdFileError> {
        self.with(etcd_backup::facts)
    }

    /// Reads every page in use, without keeping anything. Returns the newest revision.
    ///
    /// # Errors
    /// As `load`.
    pub fn check(&self) -> Result<u64, EtcdFileError> {
        self.with(etcd_backup::check)
    }

    /// Reads what the caller wants of the buckets.
    ///
    /// # Errors
    /// As `load`, and those of `read`.
    pub fn with<T>(
        &self,
        read: impl FnOnce(&BoltReader<'_>) -> Result<T, EtcdBackupError>,
    ) -> Result<T, EtcdFileError> {
        let read_at = |buffer: &mut [u8], offset: u64| self.file.read_at(buffer, offset);
        let found = BoltReader::open(&read_at, self.length_bytes).map_err(EtcdBackupError::from);
        let found = found.and_then(|file| read(&file));
        found.map_err(|source| EtcdFileError { path: self.path.clone(), source })
    }

    /// Reads the content as if it were a snapshot of raftctl, with the state at etcd's newest revision. `digest` is
    /// what `read` has returned, and `settings` are those of the cluster that will have the state.
    ///
    /// # Errors
    /// The file is damaged, or belongs to another program.
    pub fn load(&self, digest: u64, settings: &Settings) -> Result<EtcdContent, EtcdFileError> {
        let read_at = |buffer: &mut [u8], offset: u64| self.file.read_at(buffer, offset);
        let imported = BoltReader::open(&read_at, self.length_bytes)
            .map_err(EtcdBackupError::from)
            .and_then(|file| import(&file, settings));
        let imported = imported.map_err(|source| EtcdFileError { path: self.path.clone(), source })?;
        let last = LogId { index: Index(imported.image.applied()), term: TERM };
        let meta = SnapshotMeta {
            last,
            config: Arc::new(Config::of(Vec::new(), Vec::new())),
            config_index: last.index,
            size_bytes: self.length_bytes + self.sha256.map_or(0, |sha256| sha256.len() as u64),
            digest,
            link: 0,
            log_bytes: 0,
        };
        let loaded = Loaded { meta, settings: settings.clone(), image: imported.image };
        Ok(EtcdContent { loaded, has_users: imported.has_users })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_of_etcd_reads_the_same_with_its_checksum_and_without() {
        let saved = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats/etcd-3.4/snapshot.db");
        let bytes = std::fs::read(&saved).unwrap();
        let (database, sha256) = bytes.split_at(bytes.len() - SHA256_BYTES);
        let folder = tempfile::tempdir().unwrap();
        let of_member = folder.path().join("db");
        std::fs::write(&of_member, database).unwrap();
        for (path, stated, size) in [(saved, Some(sha256), bytes.len()), (of_member, None, database.len())] {
            let file = EtcdFile::open(&path).unwrap().expect("it is a backup of etcd");
            assert_eq!(file.sha256().as_ref().map(|sum| &sum[..]), stated);
            assert_eq!(file.length_bytes(), database.len() as u64);
            let mut content = Vec::new();
            let digest = file.read(&mut |part| content.extend_from_slice(part)).unwrap();
            assert!(content == database, "all bytes are read once, in order");
            assert_eq!(digest, xxhash_rust::xxh3::xxh3_64(database));
            let loaded = file.load(digest, &Settings::default()).unwrap().loaded;
            assert_eq!((loaded.meta.size_bytes, loaded.meta.digest), (size as u64, digest));
            assert!(loaded.image.applied() > 0);
        }
    }

    #[test]
    fn a_backup_of_several_parts_is_read_up_to_its_checksum() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("db");
        let saved = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats/etcd-3.4/snapshot.db");
        let mut bytes = std::fs::read(saved).unwrap();
        let length = 2 * PART_BYTES + 4_096;
        bytes.resize(length + SHA256_BYTES, 7);
        std::fs::write(&path, &bytes).unwrap();
        let mut content = Vec::new();
        let file = EtcdFile::open(&path).unwrap().expect("it is a backup of etcd");
        file.read(&mut |part| content.extend_from_slice(part)).unwrap();
        assert!(content == bytes[..length]);
    }

    #[test]
    fn other_files_are_no_backups_and_one_that_is_missing_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notes");
        assert_eq!(EtcdFile::open(&path).unwrap_err().kind(), io::ErrorKind::NotFound);
        std::fs::write(&path, [7; 8_192]).unwrap();
        assert!(EtcdFile::open(&path).unwrap().is_none());
    }

    #[test]
    fn a_backup_that_became_shorter_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("db");
        let saved = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats/etcd-3.4/snapshot.db");
        std::fs::copy(saved, &path).unwrap();
        let file = EtcdFile::open(&path).unwrap().expect("it is a backup of etcd");
        std::fs::write(&path, []).unwrap();
        assert_eq!(file.read(&mut |_| {}).unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
    }
}
