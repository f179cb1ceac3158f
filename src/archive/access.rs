//! Finds the key and the credentials of a store, copies them for other machines, and tries them out.

use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::{fmt, fs};

use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::codec::text;
use raftctl_storage::disk::{self, RealDisk};
use raftctl_storage::layout::{BackupConfig, NodeFile, backup_stores, files, identity_dir};
use raftctl_transport::identity::{GIT_IGNORE_FILE, add_ignored};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use crate::folder::{Folder, FolderName};
use crate::rules::{ArchiveError, Head, Result, lineage};
use crate::seal::Keys;
use crate::store::{Address, Store, is_same_store, unusable, with_own_files};

/// The names of the copies.
const KEY: &str = files::BACKUP_KEY.name;
const CREDENTIALS: &str = files::BACKUP_CREDENTIALS.name;
const CA: &str = files::BACKUP_CA.name;

/// Where a container has the copies.
const MOUNTED: &str = "/etc/raftctl";

const FILE_BYTES_MAX: u64 = 1 << 20;

const KEY_FIX: &str =
    "get the key from whoever began the archive; only for a new one, create a key with `openssl rand -hex 32`";

const MOUNTED_KEY_FIX: &str = "mount the key as /etc/raftctl/backup-key; on Kubernetes, that is the entry `backup-key` of \
    the backup's Secret, as from `kubectl create secret generic NAME --from-file=backup-key=FILE`";

#[derive(Clone)]
pub struct Access {
    pub address: Address,
    pub key: Option<Keys>,
    /// All folders share its connections and its tokens.
    store: Arc<OnceLock<Arc<Store>>>,
}

/// The contents of the files that a `backup:` section names.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Secrets {
    /// The end of the names of delivered copies.
    suffix: String,
    key: Option<String>,
    credentials: Option<String>,
    ca: Option<String>,
    /// What to tell the user before the credentials are copied.
    #[serde(skip)]
    pub warning: Option<String>,
}

/// Hashes that show whether two machines have the same secrets. Each is none if there is no such secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprints {
    pub key: Option<String>,
    /// It also covers the CA of the store.
    pub credentials: Option<String>,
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

fn copy_path(directory: &Path, name: &str, config: &BackupConfig) -> PathBuf {
    directory.join(format!("{name}{}", suffix(config)))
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

/// The keys in these files, of which there is at least one.
pub fn read_keys(files: &[PathBuf]) -> Result<Keys> {
    Ok(Keys::parse(&text_of_keys(files)?).expect("each file has keys"))
}

fn text_of_keys(files: &[PathBuf]) -> Result<String> {
    let read = |path: &PathBuf| {
        let lacks_mount = Path::new(MOUNTED).join("cluster.yaml").exists() && !path.exists() && mounted_key().is_none();
        let fix = if lacks_mount { MOUNTED_KEY_FIX } else { KEY_FIX };
        let refused =
            |cause: String| ArchiveError::unavailable(format!("the key file {}: {cause}", path.display()), fix);
        let text = read_text(path).map_err(|error| refused(error.to_string()))?;
        let is_valid = Keys::parse(&text).is_some();
        is_valid.then_some(text).ok_or_else(|| refused("each key must have exactly 64 hexadecimal digits".to_owned()))
    };
    Ok(files.iter().map(read).collect::<Result<Vec<_>>>()?.join("\n"))
}

/// The files that a section names, the present key first.
pub fn key_files(config: &BackupConfig) -> Vec<PathBuf> {
    config.key_file.iter().chain(&config.old_key_file).map(PathBuf::from).collect()
}

impl PartialEq for Access {
    fn eq(&self, other: &Access) -> bool {
        self.address == other.address && self.key == other.key
    }
}

impl Access {
    /// Prefers the copies in `delivered` to the files that the settings name.
    pub fn of(config: &BackupConfig, delivered: Option<&Path>) -> Result<Access> {
        Access::at(config.to.as_deref().unwrap_or_default(), config, delivered)
    }

    /// A store that the node with this `identity` has left. Without the former secrets, it tries the present ones.
    pub fn of_former_store(address: &str, config: &BackupConfig, identity: &Path) -> Result<Access> {
        let has_credentials = |access: &Access| match &access.address {
            Address::Cloud(place) => place.credentials.as_deref().is_none_or(Path::exists),
            Address::Directory(_) => true,
        };
        let former = Access::of(&BackupConfig { to: Some(address.to_owned()), ..config.clone() }, Some(identity));
        let address = with_own_files(address, config.to.as_deref().unwrap_or_default());
        former.ok().filter(has_credentials).map_or_else(|| Access::at(&address, config, Some(identity)), Ok)
    }

    /// The store at `address`, with the secrets of `config`.
    fn at(address: &str, config: &BackupConfig, delivered: Option<&Path>) -> Result<Access> {
        let own = |name: &str| Some(copy_path(delivered?, name, config)).filter(|path| path.exists());
        let copy = |name: &str, original: Option<&Path>| own(name).or_else(|| mounted(name, original));
        let mut address = Address::parse(address)?;
        if let Address::Cloud(place) = &mut address {
            place.credentials_name = own(CREDENTIALS).and(place.credentials.as_ref()).map(|file| {
                format!("the file in `credentials=` ({}), which `cluster up` copies to the nodes", file.display())
            });
            let (credentials, ca) = (copy(CREDENTIALS, place.credentials.as_deref()), copy(CA, place.ca.as_deref()));
            place.use_copies(credentials, ca);
        }
        let file = PathBuf::from(config.key_file.clone().unwrap_or_default());
        // A copy has the old key too.
        let files = match delivered.and_then(|_| copy(KEY, Some(&file))) {
            Some(copy) => vec![copy],
            None => [file].into_iter().chain(config.old_key_file.iter().map(PathBuf::from)).collect(),
        };
        Ok(Access { address, key: config.encrypt.then(|| read_keys(&files)).transpose()?, store: Arc::default() })
    }

    /// The store at `address`, with the key and the credentials of the node in `dir`.
    ///
    /// # Errors
    /// Also if that node has not recorded this store.
    pub fn of_node(dir: &Path, address: &str) -> Result<Access> {
        let unreadable = |error| ArchiveError::unavailable(error, "check the directory of the node");
        let (file, config) = (NodeFile::read(dir).map_err(unreadable)?, BackupConfig::read(dir).map_err(unreadable)?);
        let recorded = backup_stores(dir, file.cluster_id).into_iter().find(|own| is_same_store(own, address));
        let unknown =
            || ArchiveError::unavailable(format!("{} has not used {address}", file.name), "check the address");
        Access::of(&BackupConfig { to: Some(recorded.ok_or_else(unknown)?), ..config }, Some(&identity_dir(dir)))
    }

    pub(crate) fn store(&self) -> Result<Arc<Store>> {
        if let Some(store) = self.store.get() {
            return Ok(Arc::clone(store));
        }
        let opened = Arc::new(self.address.open()?);
        Ok(Arc::clone(self.store.get_or_init(|| opened)))
    }

    pub fn open(&self, name: FolderName) -> Result<Folder> {
        Ok(Folder { store: self.store()?, key: self.key.clone(), name, node_dir: None })
    }

    /// Fails unless the keys open all that this folder and those of its predecessors can restore.
    fn check_keys(&self, name: FolderName) -> Result<()> {
        let former_keys = |name: &FolderName| match Head::read(&self.open(name.clone())?) {
            Err(ArchiveError::Missing(_) | ArchiveError::Damaged(..)) => Ok(Vec::new()),
            head => head.map(|head| head.former_keys.into_iter().map(|key| (name.clone(), key.id)).collect()),
        };
        let mut needed = former_keys(&name)?;
        for old in lineage::earlier(&self.folders()?, name.id) {
            let old = FolderName { cluster: old.cluster.clone(), id: old.id };
            match former_keys(&old) {
                Err(ArchiveError::WrongKey(..)) => {
                    needed.extend(self.open(old.clone())?.key_of_head()?.map(|id| (old, id)))
                }
                keys => needed.extend(keys?),
            }
        }
        let ids = self.key.as_ref().map(Keys::ids).unwrap_or_default();
        let Some((folder, id)) = needed.into_iter().find(|(_, id)| !ids.contains(id)) else { return Ok(()) };
        Err(ArchiveError::unavailable(
            format!("objects in {folder} still need the former key {id}"),
            ("keep that key in `backup.old_key_file` until `", raftctl("snapshot list"), "` no longer shows it"),
        ))
    }

    /// Fails unless this machine can write, read and list objects.
    pub fn try_out(&self, trial: &Trial) -> Result<()> {
        trial.folder.as_deref().and_then(FolderName::parse).map_or(Ok(()), |name| self.check_keys(name))?;
        let name_of = |tag: u64| format!("check-{tag:016x}");
        let (store, name) = (self.store()?, name_of(trial.tag));
        store.put(&name, name.clone().into_bytes())?;
        let (content, names) = (store.get(&name, 0), store.names(""));
        if !trial.keeps {
            // A store may forbid deletions on purpose. The status of the cluster reports that.
            let _ = store.delete(&name);
        }
        let names = names?;
        if content?.as_deref() != Some(name.as_bytes()) || !names.contains(&name) {
            return Err(ArchiveError::unavailable("the store does not return what was written", "use another store"));
        }
        if trial.expects.is_some_and(|tag| !names.contains(&name_of(tag))) {
            let fix = "mount the same share at this path on all hosts, or use a bucket";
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
            if let Address::Cloud(place) = Access::of(config, None)?.address {
                let copy = place.copy_of_credentials()?;
                let expiring =
                    place.credentials.as_ref().filter(|_| copy.as_ref().is_some_and(|copy| copy.is_temporary));
                secrets.warning = expiring.map(|file| {
                    format!(
                        "the credentials in {} are temporary, and the backup stalls when their copies on the nodes \
                         expire; use `auth=role` in `backup.to`, or a permanent key",
                        file.display()
                    )
                });
                secrets.credentials = copy.map(|copy| copy.text);
                secrets.ca = place.ca.as_deref().map(|path| read_text(path).map_err(unusable(path))).transpose()?;
            }
            secrets.key = config.encrypt.then(|| text_of_keys(&key_files(config))).transpose()?;
        }
        Ok(secrets)
    }

    /// The copies of the node in `node_dir`, as far as `may_read` allows their files.
    pub fn of_node(node_dir: &Path, config: &BackupConfig, may_read: impl Fn(&Path) -> bool) -> Secrets {
        let read = |name| {
            let path = copy_path(&identity_dir(node_dir), name, config);
            may_read(&path).then(|| read_text(&path).ok()).flatten()
        };
        Secrets { suffix: suffix(config), key: read(KEY), credentials: read(CREDENTIALS), ca: read(CA), warning: None }
    }

    /// The same secrets for a node with these settings, whose address may name the files of another operator.
    #[must_use]
    pub fn for_node(&self, config: &BackupConfig) -> Secrets {
        Secrets { suffix: suffix(config), ..self.clone() }
    }

    pub fn fingerprints(&self) -> Fingerprints {
        let hash = |texts: &[&Option<String>]| {
            let words: Vec<&str> = texts.iter().copied().flatten().flat_map(|text| text.split_whitespace()).collect();
            let hash = digest(&SHA256, words.join(" ").as_bytes());
            let short = u64::from_be_bytes(*hash.as_ref().first_chunk().expect("a hash has 32 bytes"));
            (!words.is_empty()).then(|| format!("{short:016x}"))
        };
        Fingerprints { key: hash(&[&self.key]), credentials: hash(&[&self.credentials, &self.ca]) }
    }

    /// The name and the content of each copy.
    pub fn files(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let all = [(KEY, &self.key), (CREDENTIALS, &self.credentials), (CA, &self.ca)];
        all.into_iter().filter_map(|(name, content)| Some((name, content.as_deref()?)))
    }

    /// Saves the copies in files that only this user can read.
    pub fn save(&self, directory: &Path) -> Result<()> {
        let save = |(name, content): (&str, &str)| {
            add_ignored(&directory.join(GIT_IGNORE_FILE), &[&format!("{name}-*")])?;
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
            if files::backup_copy_suffix(&name).is_some_and(|end| end != self.suffix && end != suffix(&present)) {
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
