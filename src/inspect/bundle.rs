//! Reads the nodes and the manifest in a support bundle of `raftctl bundle`, without unpacking it.
//!
//! Users name a bundle by its file, and something in it by `FILE:INSIDE`, such as `demo.tar:n1`. The content of a file
//! decides what it is. Unpacked bundles are described in the same way.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_storage::archive::{Archive, ArchiveError, INSIDE_SEPARATOR, is_archive};
use raftctl_storage::disk::{self, Disk, RealDisk};
use raftctl_storage::layout;
use raftctl_storage::ustar::BLOCK_BYTES;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::identify::{Finding, IdentifyError, identify_on, push_all_inside};
use super::log::{Progress, Source};

/// Name of the list of files, at the top of a bundle.
pub const MANIFEST_FILE: &str = "manifest.json";

/// Name of the file with the status of the nodes, at the top of a bundle.
pub const STATUS_FILE: &str = "status.json";

/// Name of the file with the output of `inspect` for a node's data, in the folder of each node.
pub const INSPECTION_FILE: &str = "inspect.json";

/// Longest manifest that is read: room for every file that a bundle may have.
const MANIFEST_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum number of damaged places that are shown from an inspection.
const DAMAGE_SHOWN_MAX: usize = 20;

/// `raftctl.bundle/v1`: the content of `manifest.json`, which describes a bundle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    pub cluster: String,
    /// RFC 3339, UTC.
    pub made: String,
    /// Version of the raftctl that made it.
    pub version: String,
    pub os: String,
    pub architecture: String,
    pub with_log: bool,
    /// Whether values were removed from the logs.
    #[serde(default)]
    pub redacted: bool,
    /// Files that were left out because values could not be removed from them, in sentences.
    #[serde(default)]
    pub left_out: Vec<String>,
    pub files: Vec<FileEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileEntry {
    pub path: String,
    pub bytes: u64,
}

/// A bundle, or something in one.
#[derive(Clone, Debug)]
pub struct Bundle {
    archive: Arc<Archive>,
    /// The part that the user named, relative to the top of the bundle; none for all of it.
    inside: Option<String>,
}

/// The bundle that `path` names, or in which `path` lies; none if there is no bundle.
///
/// # Errors
/// It is an archive, but damaged or of another kind; or it cannot be read.
pub fn open(path: &Path) -> Result<Option<Bundle>, ArchiveError> {
    if RealDisk.exists(path).unwrap_or(false) {
        return open_archive(path, None);
    }
    let Some(text) = path.to_str() else { return Ok(None) };
    for (at, _) in text.match_indices(INSIDE_SEPARATOR) {
        let found = open_archive(Path::new(&text[..at]), Some(&text[at + INSIDE_SEPARATOR.len_utf8()..]))?;
        if found.is_some() {
            return Ok(found);
        }
    }
    Ok(None)
}

fn open_archive(path: &Path, inside: Option<&str>) -> Result<Option<Bundle>, ArchiveError> {
    let mut start = [0; BLOCK_BYTES];
    let have = RealDisk.open(path).and_then(|file| file.read_at(&mut start, 0)).unwrap_or(0);
    if !is_archive(&start[..have]) {
        return Ok(None);
    }
    let archive = Arc::new(Archive::open(&RealDisk, path)?);
    Ok(Some(Bundle { archive, inside: inside.filter(|inside| !inside.is_empty()).map(str::to_owned) }))
}

impl Bundle {
    /// The file of the bundle.
    pub fn path(&self) -> &Path {
        self.archive.path()
    }

    /// Names of the nodes in the bundle.
    pub fn nodes(&self) -> Vec<String> {
        self.archive.nodes()
    }

    /// Paths of all nodes in the bundle, or of the named part alone, and the disk that reads them.
    pub fn places(&self) -> (Arc<dyn Disk>, Vec<PathBuf>) {
        let names = self.inside.clone().map_or_else(|| self.nodes(), |inside| vec![inside]);
        (self.archive.clone(), names.iter().map(|name| self.archive.place(name)).collect())
    }

    /// Path that names `node` in the bundle.
    pub fn name_of(&self, node: &str) -> String {
        self.archive.place(node).display().to_string()
    }

    /// The part that the user named, whether it exists or not; none for a whole bundle.
    pub fn named(&self) -> Option<Source> {
        self.inside.as_ref().map(|inside| self.source(inside))
    }

    /// The logs in the bundle, one for each node that has data.
    pub fn logs(&self) -> Vec<Source> {
        let has_data = |node: &String| self.archive.exists(&layout::data_dir(&self.archive.place(node)));
        self.nodes().iter().filter(|node| has_data(node).unwrap_or(false)).map(|node| self.source(node)).collect()
    }

    /// Describes the bundle, or the part that the user named.
    ///
    /// # Errors
    /// The named part does not exist, or is not a raftctl file.
    pub fn identify(&self, progress: &Progress<'_>) -> Result<Finding, IdentifyError> {
        let disk: Arc<dyn Disk> = self.archive.clone();
        if let Some(inside) = &self.inside {
            return identify_on(&disk, &self.archive.place(inside), progress);
        }
        let path = self.archive.path();
        let found = describe(&disk, path, &|inside| self.archive.place(inside), progress)
            .map_err(|source| IdentifyError::Read { path: path.to_path_buf(), source })?;
        Ok(found.fact("files", self.archive.files()).fact("content_bytes", self.archive.content_bytes()))
    }

    fn source(&self, inside: &str) -> Source {
        Source::on(self.archive.clone(), self.archive.place(inside))
    }
}

/// Describes a whole bundle, packed or unpacked. `place` gives the path of something in it.
pub(super) fn describe(
    disk: &Arc<dyn Disk>,
    path: &Path,
    place: &dyn Fn(&str) -> PathBuf,
    progress: &Progress<'_>,
) -> io::Result<Finding> {
    let mut finding = Finding::new(path, "bundle", "a support bundle of a cluster").checked();
    match manifest(disk.as_ref(), &place(MANIFEST_FILE)) {
        Ok(manifest) => {
            finding = finding
                .fact("cluster", manifest.cluster)
                .fact("made", manifest.made)
                .fact("version", manifest.version)
                .fact("os", manifest.os)
                .fact("architecture", manifest.architecture)
                .fact("with_log", manifest.with_log)
                .fact("redacted", manifest.redacted)
                .fact("left_out", manifest.left_out);
        }
        Err(error) => finding = finding.damaged(format!("{}: {error}", place(MANIFEST_FILE).display())),
    }
    let names = disk.list(&place(""))?.into_iter().filter(|name| name != MANIFEST_FILE);
    let (nodes, files): (Vec<PathBuf>, Vec<PathBuf>) =
        names.map(|name| place(&name)).partition(|inside| disk.list(inside).is_ok());
    push_all_inside(disk, &mut finding, path, [files, nodes].concat(), progress);
    Ok(finding)
}

fn manifest(disk: &dyn Disk, path: &Path) -> io::Result<Manifest> {
    let bytes = disk::read_whole(disk, path, MANIFEST_BYTES_MAX)?;
    serde_json::from_slice(&bytes).map_err(io::Error::from)
}

/// Describes a file that `raftctl bundle` has written about the nodes; none for any other file.
pub(super) fn document(path: &Path, name: &str, text: &str) -> Option<Finding> {
    let document: Value = serde_json::from_str(text).ok()?;
    let with_facts = |mut finding: Finding, from: &Value, names: &[&'static str]| {
        for name in names {
            if let Some(value) = from.get(*name) {
                finding = finding.fact(name, value.clone());
            }
        }
        finding
    };
    match name {
        STATUS_FILE => {
            let finding = Finding::new(path, "status", "the status of the nodes when the bundle was created");
            let why_not = document.get("error").and_then(|error| error.get("what")).cloned();
            let finding = with_facts(finding, &document, &["time", "leader", "term", "writable", "problems"]);
            Some(why_not.map_or(finding.clone(), |why_not| finding.fact("error", why_not)))
        }
        INSPECTION_FILE => {
            let finding = Finding::new(path, "inspection", "the state of the node's data when the bundle was created");
            let facts = document.get("facts").cloned().unwrap_or_default();
            let names = ["health", "entries", "first", "last", "last_term", "commit_known", "members"];
            let finding = with_facts(with_facts(finding, &document, &["error"]), &facts, &names);
            let damage = document.get("damage").and_then(Value::as_array).cloned().unwrap_or_default();
            Some(finding.fact("damage", damage.into_iter().take(DAMAGE_SHOWN_MAX).collect::<Vec<_>>()))
        }
        MANIFEST_FILE => {
            let finding = Finding::new(path, "manifest", "the list of the files in a bundle");
            Some(with_facts(finding, &document, &["cluster", "made", "version"]))
        }
        _ => None,
    }
}
