//! Finds the archive of a continuous backup at an address, downloads a part of it, and words its errors.

use std::path::{Path, PathBuf};

use raftctl_archive::access::{Access, Trial, key_files, mounted_key, read_keys};
use raftctl_archive::download::Download;
use raftctl_archive::folder::{Folder, FolderName};
use raftctl_archive::rules::catalog::Span;
use raftctl_archive::rules::histories::{Fork, History};
use raftctl_archive::rules::lineage::{self, Choice, FolderFacts};
use raftctl_archive::rules::names::{Name, Snapshot};
use raftctl_archive::rules::restore::{Reader, Wanted};
use raftctl_archive::rules::{ArchiveError, Head};
use raftctl_archive::store::{split_options, with_own_files};
use raftctl_cluster::atomic_file::TemporaryDirectory;
use raftctl_cluster::quoting::quoted;
use raftctl_cluster::spec;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::entry::time_text;
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{Numbering, Target};
use raftctl_kv::api::OldestState;
use raftctl_objects::place::is_in_cloud;
use raftctl_raft::{ClusterId, Index};
use raftctl_storage::layout::BackupConfig;
use raftctl_transport::identity::FormerStore;

use crate::Frontend;

const MOUNTED_CLUSTER_FILE: &str = "/etc/raftctl/cluster.yaml";

/// The folders of a store that could be listed, and why the others could not.
pub(crate) type Listing = (Option<Vec<FolderFacts>>, Option<Failure>);

/// What the user has said about how to read an archive.
#[derive(Clone, Copy, Debug, Default)]
pub struct ArchiveKey<'a> {
    pub key_file: Option<&'a Path>,
    /// The history to read, if copies of a cluster have written to the archive.
    pub history: Option<u32>,
    /// If the address has several folders: the name of the wanted cluster, and the time of the wanted state.
    pub cluster: Option<&'a str>,
    pub at_ms: Option<u64>,
    /// Whether that cluster continues its own archive, so that the user cannot mean a copy of another one.
    pub is_own: bool,
    /// The directory of a node whose key and credentials are used.
    pub node_dir: Option<&'a Path>,
}

/// The archive of one cluster.
#[derive(Clone)]
pub struct Archive {
    access: Access,
    folder: Folder,
    /// Its address without options.
    shown: String,
    history: Option<u32>,
    /// The cluster that the address has led to. For an earlier time, `folder` may be that of an older one.
    pub newest: ClusterId,
    /// Whether the address has named its folder.
    pub is_named: bool,
    /// The address of its store, with the options.
    pub(crate) store_address: String,
}

/// A snapshot and the entries after it, in temporary files.
pub struct Downloaded {
    pub source: Source,
    pub oldest: OldestState,
    pub last: Index,
    pub(crate) base: Snapshot,
    _scratch: TemporaryDirectory,
}

/// A cluster file stands for the store in its section `backup:`.
pub(crate) fn is_cluster_file(place: &Path) -> bool {
    place.extension().is_some_and(|ending| ending == "yaml" || ending == "yml") && place.is_file()
}

/// Whether a place is the address of a bucket, the folder of an archive, a directory with such folders, or a cluster file.
pub fn is_archive(place: &Path) -> bool {
    let is_folder = |path: &Path| path.file_name().and_then(|name| FolderName::parse(name.to_str()?)).is_some();
    let has_objects = |path: &Path| {
        let is_object = |file: std::fs::DirEntry| Name::parse(&file.file_name().to_string_lossy()).is_some();
        // If this user may not read the folder, the error must say so.
        is_folder(path) && path.read_dir().map_or(path.is_dir(), |files| files.flatten().any(is_object))
    };
    is_in_cloud(&place.to_string_lossy())
        || is_cluster_file(place)
        || has_objects(place)
        || place.read_dir().into_iter().flatten().flatten().any(|entry| has_objects(&entry.path()))
}

/// Tries the store from this machine. `folder` is that of an existing cluster.
pub fn check_store(config: &BackupConfig, folder: Option<String>) -> Result<(), Failure> {
    let trial = Trial { tag: rand::random(), folder, ..Trial::default() };
    Access::of(config, None).and_then(|access| access.try_out(&trial)).map_err(unusable)
}

pub fn unusable(error: ArchiveError) -> Failure {
    let code = match error {
        ArchiveError::Unavailable { .. } | ArchiveError::Unreadable(..) => Code::ArchiveUnreachable,
        ArchiveError::Forked(_) | ArchiveError::NoHistory(_) => Code::ForkedHistory,
        ArchiveError::WrongKey(Name::Head, _) => Code::WrongArchiveKey,
        ArchiveError::Newer(_) => Code::EntriesTooNew,
        ArchiveError::NoSnapshot | ArchiveError::EndsEarlier => Code::NotInLog,
        _ => Code::NotInArchive,
    };
    let what = if error.is_unavailable() { "this machine cannot use the archive" } else { "cannot use the archive" };
    Failure::new(code, what).because(&error).fix(error.fix())
}

/// The store at an address, as this machine reaches it.
pub struct StoreAccess {
    pub access: Access,
    /// The address without a folder and without options.
    pub root: String,
    options: String,
    /// The folder in the address, if it has one.
    pub named: Option<FolderName>,
}

impl StoreAccess {
    /// `section` supplies the key, and the options of its own address. In a container, its cluster file does.
    pub fn open(address: &str, key: ArchiveKey<'_>, section: Option<&BackupConfig>) -> Result<StoreAccess, Failure> {
        let mounted = section.is_none().then(mounted_file).flatten().map(|spec| spec.backup());
        let section = section.or(mounted.as_ref());
        let (place, options) = split_options(address);
        let (above, last) = place.rsplit_once('/').unwrap_or((".", place));
        let named = FolderName::parse(last);
        let root = if named.is_some() { above } else { place };
        let own = section.and_then(|section| section.to.as_deref()).map(split_options);
        let options = match own.filter(|(own, _)| *own == root).map(|(_, options)| options) {
            Some(own) if options.is_empty() => own.to_owned(),
            Some(own) if options == "?deleted=true" && !own.is_empty() => format!("{own}&deleted=true"),
            _ => options.to_owned(),
        };
        if let Some(directory) = key.node_dir {
            let access = Access::of_node(directory, &format!("{root}{options}")).map_err(unusable)?;
            return Ok(StoreAccess { access, root: root.to_owned(), options, named });
        }
        let of_section = section.map(key_files).unwrap_or_default();
        let files = match (key.key_file, mounted_key()) {
            (Some(file), _) => vec![file.to_path_buf()],
            (None, Some(copy)) if !of_section.first().is_some_and(|file| file.exists()) => vec![copy],
            _ => of_section,
        };
        let config = BackupConfig { to: Some(format!("{root}/{options}")), encrypt: false, ..BackupConfig::default() };
        let mut access = Access::of(&config, None).map_err(unusable)?;
        access.key = (!files.is_empty()).then(|| read_keys(&files)).transpose().map_err(unusable)?;
        Ok(StoreAccess { access, root: root.to_owned(), options, named })
    }
}

/// Fails unless its section `backup:` has an address.
pub fn read_file_with_backup(file: &Path) -> Result<spec::Spec, Failure> {
    let spec = spec::read(&spec::Source::File(file.to_owned()), None, &[]).map_err(|error| Failure::from(&error))?;
    if spec.backup().to.is_none() {
        return Err(Failure::new(Code::Usage, format!("{} has no continuous backup", file.display()))
            .fix("add a section `backup:`, as docs/operate/backups.md shows"));
    }
    Ok(spec)
}

/// The cluster file of the container in which this command runs.
pub fn mounted_file() -> Option<spec::Spec> {
    spec::read(&spec::Source::File(MOUNTED_CLUSTER_FILE.into()), None, &[]).ok()
}

impl Archive {
    /// None unless one of the places is an archive. `section` supplies the key, and the options of its own address.
    pub fn among(
        places: &[PathBuf],
        key: ArchiveKey<'_>,
        section: Option<&BackupConfig>,
    ) -> Result<Option<Archive>, Failure> {
        match places.iter().find(|place| is_archive(place)) {
            None if key.history.is_some() => {
                Err(Failure::new(Code::Usage, "--history needs the archive of a continuous backup")
                    .fix("omit --history"))
            }
            None => Ok(None),
            Some(place) if places.len() == 1 && is_cluster_file(place) => Archive::of_file(place, key).map(Some),
            Some(place) if places.len() == 1 => Archive::open(&place.to_string_lossy(), key, section).map(Some),
            Some(_) => Err(Failure::new(Code::Usage, "an archive cannot be combined with other sources").fix((
                "specify only the archive, or first save it as a file: ",
                raftctl("snapshot save").with("FILE --from ADDRESS"),
            ))),
        }
    }

    fn of_file(file: &Path, key: ArchiveKey<'_>) -> Result<Archive, Failure> {
        let spec = read_file_with_backup(file)?;
        let section = spec.backup_for_reading();
        let key = ArchiveKey { cluster: Some(&spec.cluster), is_own: true, ..key };
        Archive::open(section.to.as_deref().unwrap_or_default(), key, Some(&section))
    }

    /// The archive of this cluster in the store of `section`.
    pub fn of_cluster(section: &BackupConfig, cluster: &str, id: ClusterId) -> Result<Archive, Failure> {
        let (root, _) = split_options(section.to.as_deref().unwrap_or_default());
        Archive::open(&format!("{root}/{cluster}-{id}"), ArchiveKey::default(), Some(section))
    }

    fn open(address: &str, key: ArchiveKey<'_>, section: Option<&BackupConfig>) -> Result<Archive, Failure> {
        let StoreAccess { access, root, options, named } = StoreAccess::open(address, key, section)?;
        let store_address = format!("{root}{options}");
        let is_named = named.is_some();
        let (name, newest) = match named {
            Some(name) => (name.clone(), name.id),
            None => {
                let found = access.folders().map_err(unusable)?;
                let newest = choose_folder(&found, &store_address, key)?;
                (name_of(key.at_ms.map_or(newest, |at_ms| lineage::at_time(&found, newest, at_ms))), newest.id)
            }
        };
        Ok(Archive { history: key.history, newest, is_named, ..Archive::at(access, store_address, name)? })
    }

    pub(crate) fn at(access: Access, store_address: String, name: FolderName) -> Result<Archive, Failure> {
        let shown = format!("{}/{name}", split_options(&store_address).0);
        let newest = name.id;
        let folder = access.open(name).map_err(unusable)?;
        folder.store.be_patient();
        Ok(Archive { access, folder, shown, history: None, newest, is_named: true, store_address })
    }

    /// All folders of its store. The credentials may allow only this one, so that is read in any case.
    pub(crate) fn folders(&self) -> Listing {
        match self.access.folders() {
            Ok(folders) => (Some(folders), None),
            Err(error) => (self.folder.facts().ok().map(|own| vec![own]), Some(unusable(error))),
        }
    }

    /// Whether `folders` lists the store at this address, with the keys of `access`.
    pub(crate) fn is_in(&self, address: &str, access: &Access) -> bool {
        split_options(&self.store_address) == split_options(address) && self.access.key == access.key
    }

    /// The store at another address, with the keys of this archive.
    pub(crate) fn access_at(&self, address: &str) -> Result<Access, Failure> {
        let config = BackupConfig { to: Some(address.to_owned()), encrypt: false, ..BackupConfig::default() };
        let mut access = Access::of(&config, None).map_err(unusable)?;
        access.key.clone_from(&self.access.key);
        Ok(access)
    }

    pub fn cluster(&self) -> &str {
        &self.folder.name.cluster
    }

    /// Whether a restore would consider this folder. A new head names its first snapshot a moment after the upload.
    pub fn has_data(&self) -> Result<bool, Failure> {
        Ok(self.folder.facts().map_err(unusable)?.has_data)
    }

    /// Whether it can be seen that its cluster has kept the CA key offline.
    pub fn has_external_ca(&self) -> bool {
        self.folder.facts().is_ok_and(|facts| facts.access.is_some_and(|access| access.has_external_ca))
    }

    /// Fails unless a restore from the address of the store would choose this folder.
    pub fn check_chosen(&self) -> Result<(), Failure> {
        let folders = self.access.folders().map_err(unusable)?;
        let (root, _) = self.shown.rsplit_once('/').unwrap_or_default();
        let key = ArchiveKey { cluster: Some(self.cluster()), is_own: true, ..ArchiveKey::default() };
        let keep = || ("if the running cluster is the right one: ", raftctl("snapshot keep-cluster").with("FILE"));
        let chosen = choose_folder(&folders, &self.store_address, key).map_err(|failure| failure.fix(keep()))?;
        if chosen.id == self.folder.name.id {
            return Ok(());
        }
        Err(Failure::new(Code::SeveralArchives, format!("a restore from {root} would choose another cluster"))
            .cause(describe_folder(chosen, &self.store_address))
            .fix(keep()))
    }

    pub(crate) fn with_history(self, history: Option<u32>) -> Archive {
        Archive { history, ..self }
    }

    pub(crate) fn check_head(&self) -> Result<(), Failure> {
        let fix = "run this command on a machine that reaches the store as the nodes do";
        Head::read(&self.folder).map(drop).map_err(|error| self.failure(error, &[]).fix(fix))
    }

    /// Fails if the object `access` is there, but cannot be read. A restore without it would forget revocations.
    pub fn check_access(&self) -> Result<(), Failure> {
        self.folder.handover().map(drop).map_err(|error| self.failure(error, &[]))
    }

    pub fn reader(&self) -> Result<Reader<'_, Folder>, Failure> {
        let open = || {
            let mut reader = Reader::open(&self.folder)?;
            self.history.map_or(Ok(()), |id| reader.choose(id)).map(|()| reader)
        };
        open().map_err(|error| match error {
            ArchiveError::WrongKey(..) => self.failure(error, &[]).fix((
                "name its key with --key-file or `backup.key_file`; `snapshot list` shows the id of that key\nto use one that has no key, first save it as a file: ",
                raftctl("snapshot save").with("FILE --from ADDRESS"),
            )),
            _ => self.failure(error, &[]),
        })
    }

    pub fn download(
        &self,
        frontend: &dyn Frontend,
        reader: &mut Reader<'_, Folder>,
        target: Target,
    ) -> Result<Downloaded, Failure> {
        let wanted = match target {
            Target::Time { wall_ms } => Wanted::Time(wall_ms),
            Target::Revision { number, numbering, is_before } => {
                let index = number.saturating_sub(u64::from(is_before));
                match numbering {
                    Numbering::Index => Wanted::Entry(index),
                    // The entry of such a revision may have a much higher index.
                    Numbering::Etcd => Wanted::From(reader.spans().first().map_or(index, |span| span.first.max(index))),
                    _ => Wanted::From(index),
                }
            }
            _ => Wanted::Newest,
        };
        let scratch = raftctl_cluster::file_failures::scratch_directory()?;
        let mut files = Download::new(scratch.path());
        let fetched = frontend.during("downloading the archive", || reader.fetch(wanted, &mut files));
        let (base, last) = fetched.map_err(|error| {
            let wrong =
                reader.faults.iter().find(|fault| matches!(fault, ArchiveError::WrongSnapshot(_)) && **fault != error);
            let skipped = wrong.map(ToString::to_string).into_iter().chain(reader.untrusted().last().map(untrusted));
            skipped.fold(self.failure(error, &reader.spans()), |failure, skipped| failure.also(&skipped))
        })?;
        let source = Source::of_node(&self.shown, files.finish().map_err(unusable)?);
        Ok(Downloaded {
            source,
            oldest: OldestState { index: Index(base.last), wall_ms: base.since_ms },
            last: Index(last),
            base,
            _scratch: scratch,
        })
    }

    fn advice_for_former_stores(&self) -> Option<String> {
        let address = |store: &FormerStore| {
            let own = with_own_files(&store.address, &self.store_address);
            format!("\n{}", quoted(&folder_address(&FolderFacts::new(&store.cluster, store.cluster_id), &own)))
        };
        let addresses: String = self.folder.handover().ok()??.former_stores.iter().rev().map(address).collect();
        (!addresses.is_empty())
            .then(|| format!("the backup was in another store before; use its address instead:{addresses}"))
    }

    /// An error, with the states that can still be restored.
    pub fn failure(&self, error: ArchiveError, spans: &[Span]) -> Failure {
        let describe = |span: &Span| {
            let times = time_text(span.from_ms).zip(time_text(span.until_ms)).filter(|_| span.from_ms <= span.until_ms);
            let times = times.map(|(from, until)| format!(", from {from} to {until}")).unwrap_or_default();
            format!("\nit can restore entries {} to {}{times}", span.first, span.last)
        };
        let (cause, newest) = (format!("{error}{}", spans.iter().map(describe).collect::<String>()), spans.last());
        let mut failure = unusable(error.clone());
        failure.what = format!("{} {}", failure.what, self.shown);
        if let Some(advice) = (error == ArchiveError::NoSnapshot).then(|| self.advice_for_former_stores()).flatten() {
            return failure.cause(cause).fix(advice);
        }
        match (&error, newest) {
            (ArchiveError::Forked(fork), _) => {
                let histories: String = fork.histories.iter().map(describe_history).collect();
                failure.cause(format!("{error}{histories}")).fix(advice_for_fork(fork))
            }
            (ArchiveError::Unreadable(..), _) => {
                let lossy = |span: &Span| {
                    format!("\nonly if the store has lost this object for good, use --at index:{}", span.last)
                };
                let lossy = newest.map(lossy).unwrap_or_default();
                failure.fix(format!(
                    "try again later if the store is busy, and thaw the object if it is in cold storage; the store may \
                     also deny access to it{lossy}"
                ))
            }
            (ArchiveError::Unavailable { .. } | ArchiveError::Newer(_), _) | (ArchiveError::WrongKey(..), None) => {
                failure
            }
            (_, None) => failure.fix((error.fix(), undelete_advice(&self.shown))),
            (ArchiveError::WrongKey(..), _) => {
                failure.fix("add the former key: a key file may have one key on each line")
            }
            (_, Some(span)) => {
                let undelete = if error == ArchiveError::EndsEarlier { "" } else { undelete_advice(&self.shown) };
                failure
                    .cause(cause)
                    .fix(format!("restore one of these states; the last is --at index:{}{undelete}", span.last))
            }
        }
    }
}

impl Downloaded {
    /// Says what the reader has skipped or noticed.
    pub(crate) fn report(&self, frontend: &dyn Frontend, reader: &Reader<'_, Folder>) {
        for snapshot in reader.untrusted().iter().filter(|one| **one > self.base && one.last <= self.last.0) {
            frontend.warn(&format_args!("{}; this state does not need that object", untrusted(snapshot)));
        }
        for fault in reader.faults.iter().filter(|fault| !matches!(fault, ArchiveError::Missing(Name::Log(_)))) {
            if fault.is_unavailable() {
                frontend.alert(&format_args!(
                    "{fault}; this state does not need that object, but it was not checked for a fork"
                ));
            } else {
                frontend.warn(&format_args!("{fault}; this state does not need that object"));
            }
        }
        if let Some(split) = reader.split() {
            let time = time_text(split.found_ms).unwrap_or_default();
            let way_back = format!("; the one that noticed had archived up to --at index:{}", split.last);
            frontend.alert(&format_args!(
                "two copies of this cluster have run, and at {time} one of them found the other's entries in this \
                 archive; check that this state is that of the right copy{}",
                if split.last > 0 { way_back.as_str() } else { "" }
            ));
        }
    }
}

fn untrusted(snapshot: &Snapshot) -> String {
    format!("the snapshot of entry {} is not used, because its node was outvoted", snapshot.last)
}

fn undelete_advice(address: &str) -> &'static str {
    match address.split_once(':') {
        Some(("s3", _)) => {
            "\nif objects were deleted from a versioned bucket, add the option `deleted=true` to the address"
        }
        Some(("gs" | "az", _)) => "\nif objects were deleted, first undelete them with the tool of your cloud",
        _ => "",
    }
}

fn describe_history(history: &History) -> String {
    let until = time_text(history.until_ms).filter(|_| history.until_ms > 0);
    let until = until.map(|time| format!(", and is complete until {time}")).unwrap_or_default();
    format!("\n--history {:08x} ends at entry {}{until}", history.id, history.last)
}

fn advice_for_fork(fork: &Fork) -> Advice {
    let shared = fork.shared.map(|index| format!("\nor use --at index:{index} for a state that they share"));
    let show = raftctl("snapshot show").with("ADDRESS --history ID --items");
    ("choose one with --history ID; to see its keys, run `", show, format!("`{}", shared.unwrap_or_default())).into()
}

pub fn name_of(folder: &FolderFacts) -> FolderName {
    FolderName { cluster: folder.cluster.clone(), id: folder.id }
}

fn choose_folder<'a>(folders: &'a [FolderFacts], store: &str, key: ArchiveKey<'_>) -> Result<&'a FolderFacts, Failure> {
    let (root, _) = split_options(store);
    let choice = match key.cluster {
        Some(name) if key.is_own => lineage::choose(folders, name),
        name => lineage::for_restore(folders, name),
    };
    let mut candidates = match (choice, folders) {
        (_, [only]) | (Choice::One(only), _) => return Ok(only),
        (_, []) => {
            return Err(Failure::new(Code::ArchiveUnreachable, format!("there is no archive at {root}"))
                .fix(format!("use the address in `backup.to`{}", undelete_advice(root))));
        }
        (Choice::Several(candidates), _) => candidates,
        (Choice::None, _) => folders.iter().collect(),
    };

    let passed_over = lineage::Family::of(folders, key.cluster.as_slice()).passed_over();
    candidates.extend(passed_over.filter(|folder| !candidates.contains(folder)));
    let lines: Vec<String> = candidates.iter().map(|folder| describe_folder(folder, store)).collect();
    Err(Failure::new(Code::SeveralArchives, format!("{root} has the archives of {} clusters", candidates.len()))
        .cause(lines.join("\n"))
        .fix((
            "use one of these addresses, which ",
            raftctl("snapshot list").with("FILE"),
            " compares; a cluster that is restored from one replaces the others of its own name",
        )))
}

pub(crate) fn folder_address(folder: &FolderFacts, store: &str) -> String {
    let (root, options) = split_options(store);
    format!("{root}/{}{options}", name_of(folder))
}

pub fn describe_folder(folder: &FolderFacts, store: &str) -> String {
    let address = quoted(&folder_address(folder, store));
    if let Some(problem) = &folder.problem {
        return format!("{address}: {problem}");
    }
    let time = |wall_ms| time_text(wall_ms).unwrap_or_default();
    let origin = match &folder.origin {
        Some(origin) if origin.predecessors.is_empty() => {
            format!(", a copy of {} since {}", origin.source, time(origin.began_ms))
        }
        Some(origin) => format!(", the successor of {} since {}", origin.source, time(origin.began_ms)),
        None => String::new(),
    };
    let deployment = folder.deployment().map(|name| format!(", in {name}")).unwrap_or_default();
    let purged = if folder.is_deleted { ", purged" } else { "" };
    let until = time(folder.until_ms);
    format!(
        "{address} reaches at least {until}, with changes up to entry {}{origin}{deployment}{purged}",
        folder.change.index
    )
}

/// All folders in the store of this section, read from this machine. `delivered`: as in `Access::of`.
pub fn folders_in(section: &BackupConfig, delivered: Option<&Path>) -> Result<Vec<FolderFacts>, Failure> {
    Access::of(section, delivered).and_then(|access| access.folders()).map_err(unusable)
}
