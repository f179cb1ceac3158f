//! What a context has learnt about its cluster, in files beside `context.yaml`, which older versions ignore.
//!
//! ```text
//! NAME/members.yaml    the addresses that the members had at the last command
//! NAME/hosts.yaml      the hosts, if `cluster up` manages the cluster over SSH
//! NAME/applied.yaml    the path of the cluster file that this machine has last applied to them
//! ```

use std::io;
use std::path::{Path, PathBuf};

use raftctl_cluster::applied::as_options;
use raftctl_cluster::place::is_scratch;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::Failure;
use raftctl_hosts::tunnel::SavedHost;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::base::arguments::Environment;
use crate::base::files::write_file;
use crate::targets::saved_contexts::{self, CONTEXT_FILE, IDENTITY_DIRECTORY, SavedContext, read_small, unreadable};

const MEMBERS_FILE: &str = "members.yaml";
const HOSTS_FILE: &str = "hosts.yaml";
const APPLIED_FILE: &str = "applied.yaml";

/// The arguments with which advice applies the last cluster file of a context again, if that file is still there.
pub(crate) fn applied_file(environment: &Environment, name: &str) -> Option<String> {
    let saved = saved_contexts::find(&saved_contexts::home(environment).ok()?, name).ok()??;
    let (file, overrides) = saved.cluster_file()?;
    Some(format!("{} --cluster {} {}", quoted_path(&file), saved.name, as_options(&overrides)).trim_end().to_owned())
}

impl SavedContext {
    pub fn directory(&self) -> PathBuf {
        self.identity.with_file_name("")
    }

    /// The names in its directory that raftctl has not created, such as a backup.
    pub(crate) fn files_of_others(&self) -> Vec<String> {
        let own = [CONTEXT_FILE, IDENTITY_DIRECTORY, MEMBERS_FILE, HOSTS_FILE, APPLIED_FILE];
        let entries = std::fs::read_dir(self.directory()).into_iter().flatten().flatten();
        let names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
        names.filter(|name| !is_scratch(name) && !own.contains(&name.as_str())).collect()
    }

    /// Whether `cluster up` manages this cluster over SSH.
    pub fn has_hosts(&self) -> bool {
        self.directory().join(HOSTS_FILE).exists()
    }

    pub fn hosts(&self) -> Result<Vec<SavedHost>, Failure> {
        self.read(HOSTS_FILE)
    }

    /// Their addresses become the endpoints.
    pub(crate) fn set_hosts(&self, hosts: &[SavedHost]) -> Result<(), Failure> {
        saved_contexts::set_endpoints(self, hosts.iter().filter_map(|host| host.address.clone()).collect())?;
        self.write(HOSTS_FILE, hosts)
    }

    /// The last cluster file, if it is still there, with the options that have overridden it.
    pub fn cluster_file(&self) -> Option<(PathBuf, Vec<String>)> {
        let mut list = self.read::<String>(APPLIED_FILE).ok()?;
        Some((list.pop().map(PathBuf::from).filter(|file| file.is_file())?, list))
    }

    /// A file without a lasting path, such as a pipe, makes the context forget the earlier one.
    pub(crate) fn set_cluster_file(&self, file: Option<&Path>, overrides: Vec<String>) -> Result<(), Failure> {
        let file = file.filter(|file| file.is_file() && !file.starts_with("/dev"));
        let path = file.and_then(|file| std::path::absolute(file).ok());
        // Older versions take the last item for the path.
        let list = path.as_deref().and_then(Path::to_str).map(|path| [overrides, vec![path.to_owned()]].concat());
        self.write(APPLIED_FILE, &list.unwrap_or_default())
    }

    /// The endpoints that the user has given, then the last known addresses of the members.
    pub fn addresses(&self) -> Vec<String> {
        // The next answer of a node replaces a damaged file.
        let learnt: Vec<String> = self.read(MEMBERS_FILE).unwrap_or_default();
        let learnt = learnt.into_iter().filter(|address| !self.endpoints.contains(address));
        self.endpoints.iter().cloned().chain(learnt).collect()
    }

    /// Saves the addresses of the members, unless they are known.
    pub fn learn(&self, members: &[String]) -> Result<(), Failure> {
        if self.read::<String>(MEMBERS_FILE).is_ok_and(|known| known == members) {
            return Ok(());
        }
        self.write(MEMBERS_FILE, members)
    }

    fn read<T: DeserializeOwned>(&self, name: &str) -> Result<Vec<T>, Failure> {
        let path = self.directory().join(name);
        match read_small(&path) {
            Ok(text) => raftctl_inspect::yaml::from_str(&text).map_err(|error| unreadable(&path, &error)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            Err(error) => Err(unreadable(&path, &error)),
        }
    }

    fn write<T: Serialize>(&self, name: &str, values: &[T]) -> Result<(), Failure> {
        let text = serde_yaml::to_string(values).expect("names and addresses are plain data");
        write_file(&self.directory().join(name), text.as_bytes())
    }
}
