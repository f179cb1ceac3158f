//! A directory or a folder in a cloud store, with blocking calls.

use std::fs;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_diagnostic::quoting::quoted_path;
use raftctl_objects::StoreError;
use raftctl_objects::folder::CloudFolder;
use raftctl_objects::place::{Place, is_in_cloud};
use raftctl_storage::disk::{Disk as _, RealDisk};
use raftctl_system::disk::{sync, sync_shared_directory};
use raftctl_transport::identity::FormerStore;
use tokio::runtime::Runtime;

use crate::rules::{ArchiveError, Page, Result};

/// No object is larger: a full one, and then the longest record.
const OBJECT_BYTES_MAX: usize = 24 << 20;

/// Free space that an archive leaves to a node on the same disk.
const NODE_ROOM_BYTES: u64 = 1 << 30;

/// Age at which a temporary file is taken for that of a killed leader.
const ABANDONED_AFTER: Duration = Duration::from_hours(1);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    Directory(PathBuf),
    Cloud(Box<Place>),
}

pub enum Store {
    Directory(PathBuf),
    Cloud(Box<CloudFolder>, Runtime),
}

impl From<StoreError> for ArchiveError {
    fn from(cause: StoreError) -> ArchiveError {
        let fix = match &cause {
            StoreError::Misconfigured { fix, .. } => fix,
            StoreError::Refused(_) => "use credentials that may list, read, write and delete objects there",
            _ => "check the address, the network, and the free space and the log of the store",
        };
        ArchiveError::unavailable(format!("the store {cause}"), fix)
    }
}

pub fn unusable(path: &Path) -> impl Fn(io::Error) -> ArchiveError {
    move |error| {
        let fix = "check that it exists, that this user may use it, and that its disk is mounted and not full";
        ArchiveError::unavailable(format!("{}: {error}", path.display()), fix)
    }
}

pub fn runtime() -> io::Result<Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()
}

/// An address and its options, which begin with `?`.
pub fn split_options(address: &str) -> (&str, &str) {
    let (place, options) =
        address.split_at(address.find('?').filter(|_| is_in_cloud(address)).unwrap_or(address.len()));
    (place.trim_end_matches('/'), options)
}

/// Whether two addresses name the same store. They may differ in how it is accessed.
pub fn is_same_store(one: &str, other: &str) -> bool {
    fn parts(address: &str) -> (&str, Option<&str>, Option<&str>) {
        let (place, options) = split_options(address);
        let option = |name| options.split(['?', '&']).find_map(|option| option.strip_prefix(name));
        (place, option("endpoint=").map(|endpoint| endpoint.trim_end_matches('/')), option("account="))
    }
    parts(one) == parts(other)
}

pub fn is_same_folder(one: &FormerStore, other: &FormerStore) -> bool {
    one.cluster_id == other.cluster_id && is_same_store(&one.address, &other.address)
}

/// Adds the stores that the list lacks, except the `present` one.
pub fn add_former_stores(list: &mut Vec<FormerStore>, stores: Vec<FormerStore>, present: &str) {
    for store in stores {
        if !is_same_store(&store.address, present) && list.iter().all(|known| !is_same_folder(known, &store)) {
            list.push(store);
        }
    }
    list.drain(..list.len().saturating_sub(FormerStore::COUNT_MAX));
}

/// The name of this option, with its `=`, if its value is a file.
fn file_option(option: &str) -> Option<&'static str> {
    ["credentials=", "ca="].into_iter().find(|name| option.starts_with(name))
}

/// A recorded address names files of another machine, and must not choose any of this one. So it gets those of the
/// operator's `own` address, or else the operator's login.
pub fn with_own_files(recorded: &str, own: &str) -> String {
    let is_same_kind = recorded.split(':').next() == own.split(':').next();
    let ((place, options), own_options) = (split_options(recorded), split_options(own).1.split(['?', '&']));
    let replaced = |option| match file_option(option) {
        Some(name) => own_options.clone().find(|own| is_same_kind && own.starts_with(name)),
        None => Some(option),
    };
    let kept: Vec<&str> = options.split(['?', '&']).filter(|option| !option.is_empty()).filter_map(replaced).collect();
    if kept.is_empty() { place.to_owned() } else { format!("{place}?{}", kept.join("&")) }
}

/// Whether two addresses differ at most in where their credentials and their CA lie on the operator's machine.
pub fn is_same_but_for_files(one: &str, other: &str) -> bool {
    fn parts(address: &str) -> (&str, Vec<&str>) {
        let (place, options) = split_options(address);
        // A copy of the credentials has only the chosen profile.
        let is_copied = |option: &&str| option.starts_with("profile=") && options.contains("credentials=");
        let without_path = |option| file_option(option).unwrap_or(option);
        (place, options.split(['?', '&']).filter(|option| !is_copied(option)).map(without_path).collect())
    }
    parts(one) == parts(other)
}

impl Address {
    pub fn parse(text: &str) -> Result<Address> {
        if !is_in_cloud(text) {
            return Ok(Address::Directory(text.into()));
        }
        let invalid = |cause| ArchiveError::unavailable(format!("invalid address: {cause}"), "correct the address");
        Ok(Address::Cloud(Box::new(Place::parse(text).map_err(invalid)?)))
    }

    pub fn open(&self) -> Result<Store> {
        match self {
            Address::Directory(path) => Ok(Store::Directory(path.clone())),
            Address::Cloud(place) => {
                let runtime =
                    runtime().map_err(|error| ArchiveError::unavailable(error, "raise the limit of open files"))?;
                Ok(Store::Cloud(Box::new(CloudFolder::open(place, OBJECT_BYTES_MAX)?), runtime))
            }
        }
    }
}

impl Store {
    /// Fails if the store is on the same disk as `dir`, and that is nearly full.
    pub(crate) fn leaves_room_for(&self, dir: &Path) -> Result<()> {
        let Store::Directory(root) = self else { return Ok(()) };
        let device = |path: &Path| fs::metadata(path).map(|facts| facts.dev()).map_err(unusable(path));
        if device(root)? == device(dir)? && RealDisk.free_bytes(root).is_ok_and(|free| free < NODE_ROOM_BYTES) {
            let cause = format!("{} is on the disk of the node, which has less than 1 GiB free", root.display());
            return Err(ArchiveError::unavailable(cause, "make room there, or move the archive to another disk"));
        }
        Ok(())
    }

    /// Lets requests wait longer for a busy store.
    pub fn be_patient(&self) {
        if let Store::Cloud(objects, _) = self {
            objects.be_patient();
        }
    }

    /// Never creates the store itself: without its share, the archive would fill the disk of the node.
    pub(crate) fn create_folder(&self, folder: &str) -> Result<()> {
        match self {
            Store::Directory(root) if !root.join(folder).is_dir() => {
                let created = fs::DirBuilder::new().mode(0o700).create(root.join(folder));
                created.and_then(|()| sync_shared_directory(root)).map_err(unusable(root))
            }
            _ => Ok(()),
        }
    }

    /// Fails for a directory without this folder, because that is how a share looks that is not mounted.
    pub(crate) fn require_folder(&self, folder: &str) -> Result<()> {
        let Store::Directory(root) = self else { return Ok(()) };
        if root.join(folder).is_dir() {
            return Ok(());
        }
        let path = quoted_path(&root.join(folder));
        let user = rustix::process::geteuid().as_raw();
        let fix = format!(
            "mount the share; only if the archive is gone for good, begin a new one on the node's machine: \
             install -d -m 700 -o {user} {path}"
        );
        Err(ArchiveError::unavailable(format!("{} no longer has the archive", root.display()), &fix))
    }

    /// The expected size determines how long the store may take.
    pub fn get(&self, name: &str, expected_bytes: u64) -> Result<Option<Vec<u8>>> {
        match self {
            Store::Cloud(objects, runtime) => Ok(runtime.block_on(objects.get(name, expected_bytes))?),
            Store::Directory(root) => if_present(root, name, |path| {
                let mut content = Vec::new();
                fs::File::open(path)?.take(OBJECT_BYTES_MAX as u64).read_to_end(&mut content)?;
                Ok(content)
            }),
        }
    }

    pub fn put(&self, name: &str, content: Vec<u8>) -> Result<()> {
        match self {
            Store::Cloud(objects, runtime) => Ok(runtime.block_on(objects.put(name, content))?),
            Store::Directory(root) => write(root, &root.join(name), &content).map_err(unusable(root)),
        }
    }

    pub fn delete(&self, name: &str) -> Result<()> {
        match self {
            Store::Cloud(objects, runtime) => Ok(runtime.block_on(objects.delete(name))?),
            Store::Directory(root) => if_present(root, name, |path| fs::remove_file(path)).map(drop),
        }
    }

    /// `folder` is empty, or ends with `/`.
    pub fn list(&self, folder: &str, token: Option<&str>) -> Result<Page<String>> {
        match self {
            Store::Cloud(objects, runtime) => Ok(runtime.block_on(objects.list(folder, token))?),
            Store::Directory(root) => {
                let name = |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
                Ok((
                    if_present(root, folder, |path| fs::read_dir(path)?.map(name).collect())?.unwrap_or_default(),
                    None,
                ))
            }
        }
    }

    /// The first page of a list that may omit the names up to `after`. A directory is one page.
    pub fn list_after(&self, folder: &str, after: &str) -> Result<Page<String>> {
        match self {
            Store::Cloud(objects, runtime) if !after.is_empty() => {
                Ok(runtime.block_on(objects.list_after(folder, after))?)
            }
            _ => self.list(folder, None),
        }
    }

    /// Removes the temporary files of killed leaders. If that fails, they only waste space.
    pub fn sweep(&self, folder: &str) {
        let Store::Directory(root) = self else { return };
        for file in fs::read_dir(root.join(folder)).into_iter().flatten().flatten() {
            let age = || file.metadata().ok()?.modified().ok()?.elapsed().ok();
            let name = file.file_name().to_string_lossy().into_owned();
            if name.starts_with('.') && name.ends_with(".tmp") && age() > Some(ABANDONED_AFTER) {
                let _ = fs::remove_file(file.path());
            }
        }
    }

    /// Removes a folder whose objects are deleted.
    pub(crate) fn remove_folder(&self, folder: &str) -> Result<()> {
        let Store::Directory(root) = self else { return Ok(()) };
        self.sweep(folder);
        if_present(root, folder, |path| fs::remove_dir(path)).map(drop)
    }

    /// All names in `folder`, which is empty or ends with `/`.
    pub fn names(&self, folder: &str) -> Result<Vec<String>> {
        let (mut names, mut token) = self.list(folder, None)?;
        while token.is_some() {
            let (more, next) = self.list(folder, token.as_deref())?;
            names.extend(more);
            token = next;
        }
        Ok(names)
    }
}

/// A file counts as absent only if the store itself is there.
fn if_present<T>(root: &Path, name: &str, work: impl FnOnce(&Path) -> io::Result<T>) -> Result<Option<T>> {
    let path = root.join(name);
    match work(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound && root.is_dir() => {
            // An NFS client remembers an absent name for up to a minute, unless its directory is opened.
            for directory in path.ancestors().skip(1).take_while(|directory| directory.starts_with(root)) {
                drop(fs::read_dir(directory));
            }
            Ok(None)
        }
        result => result.map(Some).map_err(unusable(&path)),
    }
}

fn write(root: &Path, path: &Path, content: &[u8]) -> io::Result<()> {
    let folder = path.parent().unwrap_or(root);
    let temporary = folder.join(format!(".{:016x}.tmp", rand::random::<u64>()));
    let mut file = fs::File::options().write(true).create_new(true).mode(0o600).open(&temporary)?;
    let written = file.write_all(content).and_then(|()| sync(&file)).and_then(|()| fs::rename(&temporary, path));
    // The first error has the cause.
    written.inspect_err(|_| drop(fs::remove_file(&temporary)))?;
    sync_shared_directory(folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_paths_of_an_operator_make_no_difference() {
        let is_same =
            |options| is_same_but_for_files("s3://bucket/a?credentials=/ann", &format!("s3://bucket/a?{options}"));
        assert!(is_same("credentials=/bob&profile=b"));
        assert!(!is_same("auth=role") && !is_same("credentials=/bob&region=eu-west-1"));
    }
}
