//! Protects the backups that a command reads or writes.

use std::path::Path;

use raftctl_cluster::atomic_file::{Temporary, publish_new};
use raftctl_cluster::file_failures::unwritable;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};

/// Refuses to delete the backup or a log that is restored. It may be the only copy. `moment`: the option
/// that selects a point in time.
pub fn refuse_source_inside(sources: &[&Path], moment: Option<String>, deleted: &Path) -> Result<(), Failure> {
    // The sources are already read, so an unreadable path is not that of a regular file.
    let Ok(directory) = deleted.canonicalize() else { return Ok(()) };
    let is_inside = |source: &&&Path| source.canonicalize().is_ok_and(|place| place.starts_with(&directory));
    let Some(source) = sources.iter().find(is_inside) else { return Ok(()) };
    let failure = Failure::new(Code::ClusterExists, format!("--fresh would delete {}", quoted_path(source)))
        .cause(format!("it deletes all files of the old cluster, in {}", quoted_path(&directory)));
    if !source.is_dir() {
        return Err(failure.fix("copy the backup to another directory, and restore it from there"));
    }
    // Nodes may be running in the directory.
    let save = raftctl("snapshot save").with("state.snap").with(moment.unwrap_or_default()).with("--from");
    let save = sources.iter().fold(save, |save, source| save.with(quoted_path(source)));
    Err(failure.fix(("save the state as a file, and restore that: ", save)))
}

/// Creates a file whose name appears only when it is complete.
pub fn write_new(path: &Path, write: impl FnOnce(&Path) -> Result<(), Failure>) -> Result<(), Failure> {
    let temporary = Temporary::for_data(path);
    write(temporary.path())?;
    publish_new(temporary.path(), path).map_err(|error| unwritable(path, &error))
}
