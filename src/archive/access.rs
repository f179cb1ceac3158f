//! Finds the key and the credentials of a store, copies them for other machines, and tries them out.

use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use raftctl_kv::codec::text;
use raftctl_storage::disk::{self, RealDisk};
use raftctl_storage::layout::{BackupConfig, files, identity_dir};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use crate::folder::{Folder, FolderName};
use crate::rules::{ArchiveError, Head, Result};
use crate::seal::Key;
use crate::store::{Address, unusable};

/// The names of the copies.
const KEY: &str = files::BACKUP_KEY.name;
const CREDENTIALS: &str = files::BACKUP_CREDENTIALS.name;
const CA: &str = files::BACKUP_CA.name;

/// Where a container has the copies.
const MOUNTED: &str = "/etc/raftctl";

const FILE_BYTES_MAX: u64 = 1 << 20;

const KEY_FIX: &str =
    "get the key from whoever began the archive; only for a new one, create a key with `openssl rand -hex 32`";

#[derive(Clone, PartialEq, Eq)]
pub struct Access {
    pub address: Address,
    pub key: Option<Key>,
}

/// The contents of the files that a `backup:` section names.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Secrets {
    /// The end of the names of delivered copies.
    suffix: String,
    key: Option<String>,
    credentials: Option<String>,
    ca: Option<String>,
}

/// A test of a store, with a small object.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Trial {
    pub tag: u64,
    /// Whether the object stays, for other machines to find.
    pub keeps: bool,
    /// The tag of an object that another machine has left.
    pub expects: Option<u64>,
    /// The folder of the cluster, if that exists already. The key must fit it.
    pub folder: Option<String>,
}

/// Each address has its own copies, so a node keeps its key until it restarts with the new address.
fn suffix(config: &BackupConfig) -> String {
    let hash = digest(&SHA256, config.to.as_deref().unwrap_or_default().as_bytes());
    format!("-{:08x}", u32::from_be_bytes(*hash.as_ref().first_chunk().expect("a hash has 32 bytes")))
}

/// The key that a container has, if there is one.
pub fn mounted_key() -> Option<PathBuf> {
    mounted(KEY, None)
}

fn mounted(name: &str, original: Option<&Path>) -> Option<PathBuf> {
    Some(Path::new(MOUNTED).join(name)).filter(|copy| copy.exists() && !original.is_some_and(Path::exists))
}

fn read_text(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    fs::File::open(path)?.take(FILE_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(text::decode(&bytes)?.trim().to_owned())
}

pub fn read_key(path: &Path) -> Result<Key> {
    let refused =
        |cause: String| ArchiveError::unavailable(format!("the key file {}: {cause}", path.display()), KEY_FIX);
    let text = read_text(path).map_err(|error| refused(error.to_string()))?;
    Key::parse(&text).ok_or_else(|| refused("it must contain exactly 64 hexadecimal digits".to_owned()))
}

impl Access {
    /// Prefers the copies in `delivered` to the files that the settings name.
    pub fn of(config: &BackupConfig, delivered: Option<&Path>) -> Result<Access> {
        let copy = |name: &str, original: Option<&Path>| {
            let own = delivered.map(|directory| directory.join(format!("{name}{}", suffix(config))));
            own.filter(|path| path.exists()).or_else(|| mounted(name, original))
        };
        let mut address = Address::parse(config.to.as_deref().unwrap_or_default())?;
        if let Address::S3(folder) = &mut address {
            let (credentials, ca) = (copy(CREDENTIALS, folder.credentials_file()), copy(CA, folder.ca_file()));
            folder.use_copies(credentials, ca);
        }
        let file = PathBuf::from(config.key_file.clone().unwrap_or_default());
        let file = delivered.and_then(|_| copy(KEY, Some(&file))).unwrap_or(file);
        Ok(Access { address, key: config.encrypt.then(|| read_key(&file)).transpose()? })
    }

    pub fn open(&self, name: FolderName) -> Result<Folder> {
        Ok(Folder { store: self.address.open()?, key: self.key.clone(), name, node_dir: None })
    }

    /// Fails unless this machine can write, read and list objects.
    pub fn try_out(&self, trial: &Trial) -> Result<()> {
        if let Some(name) = trial.folder.as_deref().and_then(FolderName::parse)
            && let Err(error) = Head::read(&self.open(name)?)
            && !matches!(error, ArchiveError::Missing(_) | ArchiveError::Damaged(..))
        {
            return Err(error);
        }
        let name_of = |tag: u64| format!("check-{tag:016x}");
        let (store, name) = (self.address.open()?, name_of(trial.tag));
        store.put(&name, name.clone().into_bytes())?;
        let (content, names) = (store.get(&name, 0), store.names());
        if !trial.keeps {
            // A store may forbid deletions on purpose. The status of the cluster reports that.
            let _ = store.delete(&name);
        }
        let names = names?;
        if content?.as_deref() != Some(name.as_bytes()) || !names.contains(&name) {
            return Err(ArchiveError::unavailable("the store does not return what was written", "use another store"));
        }
        if trial.expects.is_some_and(|tag| !names.contains(&name_of(tag))) {
            let fix = "mount the same share at this path on all hosts, or use an S3 store";
            return Err(ArchiveError::unavailable("the address leads to another place than on the first host", fix));
        }
        Ok(())
    }
}

impl Secrets {
    /// Empty if the backup is off.
    pub fn read(config: &BackupConfig) -> Result<Secrets> {
        let mut secrets = Secrets { suffix: suffix(config), ..Secrets::default() };
        if config.to.is_some() {
            let read = |path: &Path| read_text(path).map_err(unusable(path));
            if let Address::S3(folder) = Access::of(config, None)?.address {
                (secrets.credentials, secrets.ca) =
                    (folder.chosen_credentials()?, folder.ca_file().map(read).transpose()?);
            }
            secrets.key = config.key_file.as_deref().map(Path::new).map(read).transpose()?;
        }
        Ok(secrets)
    }

    /// The name and the content of each copy.
    pub fn files(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let all = [(KEY, &self.key), (CREDENTIALS, &self.credentials), (CA, &self.ca)];
        all.into_iter().filter_map(|(name, content)| Some((name, content.as_deref()?)))
    }

    /// Saves the copies in files that only this user can read.
    pub fn save(&self, directory: &Path) -> Result<()> {
        let save = |(name, content): (&str, &str)| {
            disk::replace(&RealDisk, &directory.join(format!("{name}{}", self.suffix)), content.as_bytes())
        };
        self.files().try_for_each(save).map_err(unusable(directory))
    }

    /// Saves the copies for a node, and removes those that neither its present nor its next address needs.
    pub fn deliver(&self, node_dir: &Path) -> Result<()> {
        let directory = identity_dir(node_dir);
        self.save(&directory)?;
        let Ok(present) = BackupConfig::read(node_dir) else { return Ok(()) };
        for file in fs::read_dir(&directory).map_err(unusable(&directory))?.flatten() {
            let name = file.file_name().to_string_lossy().into_owned();
            let end = [KEY, CREDENTIALS, CA].iter().find_map(|start| name.strip_prefix(start));
            if end.is_some_and(|end| end.len() == self.suffix.len() && end != self.suffix && end != suffix(&present)) {
                fs::remove_file(file.path()).map_err(unusable(&directory))?;
            }
        }
        Ok(())
    }
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Secrets").finish_non_exhaustive()
    }
}
