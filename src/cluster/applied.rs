//! Remembers the cluster file that was applied last, in `cluster.yaml`, and the files whose application has begun
//! since, in `applying.yaml`.
//!
//! `applying.yaml` exists from the first step of a change to the last step. After an interruption, a command may
//! continue with the same cluster file, or apply the old one again to go back. In both cases, the remembered files show
//! which values a user has changed.

use std::fs;
use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::host_record::AppliedFiles;
use super::local::LocalCluster;
use super::make::{self, MakeError};
use super::quoting::{quoted, quoted_path};
use super::record::{FlatSettings, node_names};
use super::spec::{self, Source, Spec};

const APPLYING_FILE: &str = "applying.yaml";

/// File with the options that override the cluster file. Older versions refuse further keys in `cluster.yaml`.
pub(crate) const OVERRIDES_FILE: &str = "overrides.yaml";

/// The content of `applying.yaml`.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Applying {
    One(FlatSettings),
    Several(Vec<FlatSettings>),
}

/// The files whose application has begun since the one in the record was applied.
///
/// # Errors
/// The note about them cannot be read.
pub fn unfinished_files(directory: &Path) -> Result<Vec<FlatSettings>, MakeError> {
    Ok(match make::read_yaml(&directory.join(APPLYING_FILE))? {
        None => Vec::new(),
        Some(Applying::One(facts)) => vec![facts],
        Some(Applying::Several(files)) => files,
    })
}

/// The description of a cluster without a file. None if applying it again would undo anything.
pub fn spec_without_file(cluster: &LocalCluster) -> Option<Spec> {
    let record = make::read_record(&cluster.directory).ok()?.filter(|record| record.file.is_none())?;
    let source = Source::Size { cluster: cluster.name.clone(), nodes: record.names().len() };
    let mut spec = spec::read_to_start(&source, Some(&cluster.name), &record.options()).ok()?;
    if record.has_generated_names() {
        spec.name_counted_nodes(&record.names());
    }
    let facts = spec.facts();
    let is_covered = |file: &FlatSettings| {
        node_names(file).iter().all(|name| node_names(&facts).contains(name))
            && file.iter().all(|(key, value)| key == "nodes" || facts.get(key) == Some(value))
    };
    unfinished_files(&cluster.directory).ok()?.iter().chain([&record.facts]).all(is_covered).then_some(spec)
}

/// The options with which the cluster file was last applied, each as `KEY=VALUE`. None if there is no file, or if a
/// version before 0.6.0 has created the cluster.
///
/// # Errors
/// The note about them cannot be read.
pub fn overrides(directory: &Path) -> Result<Option<Vec<String>>, MakeError> {
    make::read_yaml(&directory.join(OVERRIDES_FILE))
}

/// The options that turn the cluster file into what was last applied.
fn implied_overrides(directory: &Path) -> Option<Vec<String>> {
    let record = make::read_record(directory).ok()??;
    let in_file = spec::read(&Source::File(record.file.clone()?), Some(&record.cluster), &[]).ok()?.facts();
    let differs = |option: &String| {
        option.split_once('=').is_some_and(|(key, value)| in_file.get(key).is_none_or(|own| own != value))
    };
    Some(record.options().into_iter().filter(differs).collect())
}

/// Writes only a change, so that a cluster also starts on a full disk.
pub fn save_overrides(directory: &Path, spec: &Spec) -> Result<(), MakeError> {
    let wanted = spec.overrides();
    if overrides(directory).is_ok_and(|known| known.unwrap_or_default() == wanted) {
        return Ok(());
    }
    make::write_yaml(&directory.join(OVERRIDES_FILE), &wanted)
}

/// The options that an advised `cluster up` needs, so that it takes back no earlier one. `changed` is a key for which the
/// advice has a new value. If the options cannot be read, the placeholder keeps the command from running.
pub fn kept_options(directory: &Path, changed: Option<&str>) -> String {
    let recorded = overrides(directory).unwrap_or_else(|_| Some(vec!["KEY=VALUE".to_owned()]));
    let mut kept = recorded.or_else(|| implied_overrides(directory)).unwrap_or_default();
    kept.retain(|option| option.split('=').next() != changed);
    as_options(&kept)
}

/// The arguments of `cluster up` that apply `file` to this cluster, with the same options as before.
pub fn arguments(cluster: &LocalCluster, file: &Path) -> String {
    let options = kept_options(&cluster.directory, None);
    format!("{} --cluster {} {options}", quoted_path(file), cluster.name).trim_end().to_owned()
}

/// Each `KEY=VALUE` as an option for a shell.
pub fn as_options(overrides: &[String]) -> String {
    overrides.iter().map(|option| format!("--set {}", quoted(option))).collect::<Vec<_>>().join(" ")
}

/// Saves the note about applied files. If that fails, the caller must change nothing.
pub fn save(directory: &Path, files: &AppliedFiles) -> Result<(), MakeError> {
    let path = directory.join(APPLYING_FILE);
    match &files.unfinished[..] {
        [] => finish(directory, &files.applied),
        several => make::write_yaml(&path, &Applying::Several(several.to_vec())),
    }
}

fn finish(directory: &Path, facts: &FlatSettings) -> Result<(), MakeError> {
    if let Some(mut remembered) = make::read_record(directory)?
        && remembered.facts != *facts
    {
        remembered.facts.clone_from(facts);
        make::write_record(directory, &remembered)?;
    }
    let path = directory.join(APPLYING_FILE);
    match fs::remove_file(&path) {
        Err(source) if source.kind() != io::ErrorKind::NotFound => Err(MakeError::Io { path, source }),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_file_is_remembered_until_another_one_is_applied_completely() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path();
        let file = |http: &str| FlatSettings::from([("http".to_owned(), http.to_owned())]);
        let unfinished = || unfinished_files(directory).unwrap();
        make::write_yaml(&directory.join(APPLYING_FILE), &file("off")).unwrap();
        assert_eq!(unfinished(), [file("off")], "an older version has written this note");
        let files = AppliedFiles { unfinished: unfinished(), ..AppliedFiles::default() };
        let files = files.begun(&file("127.0.0.1:0"));
        save(directory, &files).unwrap();
        assert_eq!(unfinished(), [file("off"), file("127.0.0.1:0")]);
        save(directory, &files.finished(&file("127.0.0.1:0"))).unwrap();
        assert_eq!(unfinished(), []);
    }
}
