//! The files of contexts. A context has the addresses of a cluster on other machines, and the identity for it.
//!
//! ```text
//! $XDG_CONFIG_HOME/raftctl/     RAFTCTL_HOME/.contexts/ where that is set
//!   .used                       name of the context or local cluster that `context use` selected
//!   NAME/context.yaml           endpoints and cluster id
//!   NAME/identity/              certificate, key and authority
//! ```
//!
//! A context exists completely or not at all, and its name differs from those of all local clusters.

use std::path::{Path, PathBuf};
use std::{fs, io};

use etcetera::BaseStrategy as _;
use raftctl_cluster::atomic_file::{TemporaryDirectory, publish};
use raftctl_cluster::local;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::codec::text;
use raftctl_storage::disk::{Disk as _, RealDisk};
use raftctl_transport::identity::{self, Identity};
use serde::{Deserialize, Serialize};

use crate::base::arguments::{Environment, cluster_name, endpoint};
use crate::base::files::write_file;
use crate::targets::local_clusters;
use crate::text::hints;

/// Maximum number of endpoints of one context: twice the largest cluster.
pub const ENDPOINTS_MAX: usize = 18;

/// Maximum size of `context.yaml`, in bytes.
const FILE_BYTES_MAX: u64 = 64 * 1024;

pub(super) const CONTEXT_FILE: &str = "context.yaml";
pub(super) const IDENTITY_DIRECTORY: &str = "identity";

/// File with the name that `context use` selected. No context can have the name of this file, because names have no
/// dots.
const USED_FILE: &str = ".used";

/// A cluster on other machines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedContext {
    pub name: String,
    /// `host:port` of some nodes, at least one.
    pub endpoints: Vec<String>,
    /// 32 hexadecimal digits.
    pub cluster_id: String,
    /// Directory with the certificate, key and authority for this cluster.
    pub identity: PathBuf,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ContextFile {
    endpoints: Vec<String>,
    cluster_id: String,
}

/// Directory of contexts: `.contexts` below `RAFTCTL_HOME`, or else `raftctl` below `XDG_CONFIG_HOME` or `~/.config`.
///
/// # Errors
/// There is no home directory.
pub fn home(environment: &Environment) -> Result<PathBuf, Failure> {
    if environment.home.is_some() {
        return Ok(local_clusters::home(environment)?.join(".contexts"));
    }
    let strategy = etcetera::choose_base_strategy().map_err(|error| {
        Failure::new(Code::StateDirectory, "cannot determine the directory for contexts")
            .because(&error)
            .fix("set RAFTCTL_HOME")
    })?;
    Ok(strategy.config_dir().join("raftctl"))
}

/// Saves the addresses of a cluster under a name, with a copy of the identity.
///
/// # Errors
/// The name is taken, an endpoint is invalid, or the identity is unusable or has files of several clusters; then no
/// files are left.
pub fn save(
    environment: &Environment,
    name: &str,
    endpoints: &[String],
    identity_dir: &Path,
) -> Result<SavedContext, Failure> {
    refuse_taken(environment, name)?;
    check_endpoints(endpoints)?;
    let identity = read_identity(identity_dir)?;
    let home = home(environment)?;
    let place = home.join(name);
    let unwritable = |error: &(dyn std::error::Error + 'static)| {
        Failure::new(Code::Unwritable, format!("cannot write {}", place.display())).because(error)
    };
    RealDisk.create_directory(&home).map_err(|error| unwritable(&error))?;
    let made = TemporaryDirectory::beside(&place).map_err(|error| unwritable(&error))?;
    identity.save(&made.path().join(IDENTITY_DIRECTORY)).map_err(|error| unwritable(&error))?;
    let file = ContextFile { endpoints: endpoints.to_vec(), cluster_id: identity.cluster().to_string() };
    let text = serde_yaml::to_string(&file).expect("addresses are plain data");
    write_file(&made.path().join(CONTEXT_FILE), text.as_bytes())?;
    publish(made.path(), &place).map_err(|error| unwritable(&error))?;
    find(&home, name)?.ok_or_else(|| {
        Failure::new(Code::Unwritable, format!("{} disappeared while the context was being saved", place.display()))
    })
}

fn check_endpoints(endpoints: &[String]) -> Result<(), Failure> {
    for address in endpoints {
        endpoint(address).map_err(|wrong| Failure::new(Code::Usage, wrong).fix("for example n1.example:7101"))?;
    }
    if !(1..=ENDPOINTS_MAX).contains(&endpoints.len()) {
        return Err(Failure::new(Code::Usage, format!("a context has 1 to {ENDPOINTS_MAX} endpoints"))
            .fix("use --endpoint HOST:PORT, with commas between several"));
    }
    Ok(())
}

/// Replaces the identity of a context, and its endpoints if any are given.
///
/// # Errors
/// An endpoint is invalid, or the identity is unusable or of another cluster; then nothing has changed.
pub fn replace(saved: &SavedContext, endpoints: &[String], identity_dir: &Path) -> Result<(), Failure> {
    let identity = read_identity(identity_dir)?;
    if identity.cluster().to_string() != saved.cluster_id {
        return Err(Failure::new(
            Code::InvalidIdentity,
            format!("this identity is not for the cluster of {}", saved.name),
        )
        .cause(format!("it belongs to the cluster with ID {}", identity.cluster()))
        .fix(("choose another name, or first run ", raftctl("context rm").with(&saved.name))));
    }
    if !endpoints.is_empty() {
        check_endpoints(endpoints)?;
        set_endpoints(saved, endpoints.to_vec())?;
    }
    identity.save(&saved.identity).map_err(|error| {
        Failure::new(Code::Unwritable, format!("cannot write {}", saved.identity.display())).because(&error)
    })
}

/// Replaces the endpoints of a context.
pub(crate) fn set_endpoints(saved: &SavedContext, endpoints: Vec<String>) -> Result<(), Failure> {
    let file = ContextFile { endpoints, cluster_id: saved.cluster_id.clone() };
    let text = serde_yaml::to_string(&file).expect("addresses are plain data");
    write_file(&saved.identity.with_file_name(CONTEXT_FILE), text.as_bytes())
}

/// Refuses a name that a context or a local cluster already has.
///
/// # Errors
/// The name is taken or invalid.
pub fn refuse_taken(environment: &Environment, name: &str) -> Result<(), Failure> {
    refuse_context(environment, name)?;
    let clusters = local::clusters(&local_clusters::home(environment)?)?;
    match clusters.iter().find(|cluster| cluster.name == name) {
        Some(cluster) => Err(name_taken_failure(
            name,
            &format!("a local cluster already uses it, in {}", cluster.directory.display()),
        )
        .fix("choose another name")),
        None => Ok(()),
    }
}

/// Refuses the name of an existing context, for a new local cluster.
///
/// # Errors
/// There is such a context, or the name is invalid.
pub fn refuse_context(environment: &Environment, name: &str) -> Result<(), Failure> {
    cluster_name(name)
        .map_err(|error| Failure::new(Code::InvalidName, format!("`{name}` is not a valid name")).cause(error))?;
    match home(environment)?.join(name).join(CONTEXT_FILE).exists() {
        true => Err(name_taken_failure(name, "a context already uses it, for a remote cluster")),
        false => Ok(()),
    }
}

fn name_taken_failure(name: &str, cause: &str) -> Failure {
    let removal = raftctl("context rm").with(name);
    let fix = ("choose another name, or remove the context with `", removal, "` if it is no longer needed");
    Failure::new(Code::NameTaken, format!("the name `{name}` is already in use")).cause(cause).fix(fix)
}

/// All contexts below `home`, by name.
///
/// # Errors
/// One of them cannot be read.
pub fn all(home: &Path) -> Result<Vec<SavedContext>, Failure> {
    let found = local::directories(home).map_err(|error| unreadable(home, &error))?;
    found.iter().filter_map(|(name, _)| find(home, name).transpose()).collect()
}

/// The context of this name, if there is one.
///
/// # Errors
/// The context exists and cannot be read.
pub fn find(home: &Path, name: &str) -> Result<Option<SavedContext>, Failure> {
    let directory = home.join(name);
    if cluster_name(name).is_err() || !directory.join(CONTEXT_FILE).exists() {
        return Ok(None);
    }
    let path = directory.join(CONTEXT_FILE);
    let text = read_small(&path).map_err(|error| unreadable(&path, &error))?;
    let file: ContextFile = raftctl_inspect::yaml::from_str(&text).map_err(|error| unreadable(&path, &error))?;
    Ok(Some(SavedContext {
        name: name.to_owned(),
        endpoints: file.endpoints,
        cluster_id: file.cluster_id,
        identity: directory.join(IDENTITY_DIRECTORY),
    }))
}

/// The context of this name.
///
/// # Errors
/// There is none, or it cannot be read.
pub fn named(home: &Path, name: &str) -> Result<SavedContext, Failure> {
    if let Some(context) = find(home, name)? {
        return Ok(context);
    }
    let all = all(home)?;
    let failure = Failure::new(Code::UnknownCluster, format!("context `{name}` not found"));
    Err(match all.is_empty() {
        true => {
            failure.cause(format!("{} contains no contexts", home.display())).fix(raftctl("context add").with("--help"))
        }
        false => {
            failure.fix(format!("did you mean {}?", hints::nearest(name, all.iter().map(|one| one.name.as_str()))))
        }
    })
}

/// The name that `context use` selected, if any. The context or local cluster may have been removed since.
///
/// # Errors
/// The name cannot be read.
pub fn used(home: &Path) -> Result<Option<String>, Failure> {
    let path = home.join(USED_FILE);
    match read_small(&path) {
        Ok(name) => Ok(Some(name.trim().to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(unreadable(&path, &error)),
    }
}

/// Selects the context or local cluster with this name for all later commands. With none, no cluster is selected.
///
/// # Errors
/// The name cannot be written.
pub fn choose(home: &Path, name: Option<&str>) -> Result<(), Failure> {
    let path = home.join(USED_FILE);
    let Some(name) = name else {
        return match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(not_removed(&path, &error)),
            _ => Ok(()),
        };
    };
    RealDisk
        .create_directory(home)
        .map_err(|error| Failure::new(Code::Unwritable, format!("cannot write {}", home.display())).because(&error))?;
    write_file(&path, format!("{name}\n").as_bytes())
}

/// Ends the selection of this name, and returns whether it was selected.
///
/// # Errors
/// The file cannot be removed.
pub fn deselect(home: &Path, name: &str) -> Result<bool, Failure> {
    let is_used = used(home).is_ok_and(|used| used.as_deref() == Some(name));
    if is_used {
        choose(home, None)?;
    }
    Ok(is_used)
}

/// Removes a context with its copy of the identity. If it was selected, no cluster is selected any more.
///
/// # Errors
/// There is none, or it cannot be removed.
pub fn remove(home: &Path, name: &str) -> Result<(), Failure> {
    cluster_name(name)
        .map_err(|error| Failure::new(Code::InvalidName, format!("`{name}` is not a context")).cause(error))?;
    let directory = home.join(name);
    if !directory.join(CONTEXT_FILE).exists() {
        return named(home, name).map(drop);
    }
    deselect(home, name)?;
    delete(&directory)
}

/// Deletes the files of a context. A selection of its name stays, so commands do not go to another cluster.
pub fn delete(directory: &Path) -> Result<(), Failure> {
    fs::remove_dir_all(directory).map_err(|error| not_removed(directory, &error))
}

/// Reads an identity and verifies that its authorities belong to its own cluster.
fn read_identity(directory: &Path) -> Result<Identity, Failure> {
    let unusable =
        || Failure::new(Code::InvalidIdentity, format!("cannot use the identity in {}", directory.display()));
    let identity = Identity::load(directory).map_err(|error| unusable().because(&error))?;
    for authority in identity.authorities() {
        let name = identity::name_in(&authority).map_err(|error| unusable().because(&error))?;
        if name.cluster != identity.cluster() {
            let (own, other) = (identity.cluster(), name.cluster);
            return Err(unusable()
                .cause(format!("cert.pem belongs to the cluster with ID {own}, ca.pem to {other}"))
                .fix("copy all files from the same identity"));
        }
    }
    Ok(identity)
}

pub(super) fn read_small(path: &Path) -> io::Result<String> {
    if fs::metadata(path)?.len() > FILE_BYTES_MAX {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "the file is too large"));
    }
    Ok(text::decode(&fs::read(path)?)?)
}

pub(super) fn unreadable(path: &Path, error: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new(Code::ClusterFiles, format!("cannot read {}", path.display())).because(error)
}

fn not_removed(path: &Path, error: &io::Error) -> Failure {
    Failure::new(Code::Unwritable, format!("cannot remove {}", path.display())).because(error)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use raftctl_raft::ClusterId;
    use raftctl_transport::identity::{Authority, ClientRole};

    use super::*;

    fn environment(home: &Path) -> Environment {
        Environment { home: Some(home.to_path_buf()), ..Environment::default() }
    }

    fn identity(place: &Path, cluster: u128) -> PathBuf {
        let authority = Authority::create("demo", ClusterId(cluster)).unwrap();
        authority.issue_client(ClientRole::Client, "ops").unwrap().save(place).unwrap();
        place.to_path_buf()
    }

    fn endpoints() -> Vec<String> {
        vec!["n1.example:7101".to_owned(), "[::1]:7102".to_owned()]
    }

    #[test]
    fn a_context_is_saved_and_removed_completely_and_only_its_owner_can_read_the_key() {
        let folder = tempfile::tempdir().unwrap();
        let environment = environment(folder.path());
        let home = home(&environment).unwrap();
        let source = identity(&folder.path().join("source"), 7);
        let saved = save(&environment, "prod", &endpoints(), &source).unwrap();
        assert_eq!((saved.endpoints.clone(), saved.cluster_id.len()), (endpoints(), 32));
        let mode = |path: PathBuf| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!((mode(saved.identity.clone()), mode(saved.identity.join("key.pem"))), (0o700, 0o600));
        assert_eq!(all(&home).unwrap(), std::slice::from_ref(&saved));
        assert!(local::clusters(folder.path()).unwrap().is_empty(), "a context is no local cluster");

        assert_eq!(used(&home).unwrap(), None);
        choose(&home, Some("prod")).unwrap();
        assert_eq!(used(&home).unwrap().as_deref(), Some("prod"));
        assert_eq!(named(&home, "prd").unwrap_err().fix_text(), "did you mean prod?");
        remove(&home, "prod").unwrap();
        assert_eq!((used(&home).unwrap(), all(&home).unwrap()), (None, Vec::new()));
        assert_eq!(remove(&home, "prod").unwrap_err().code, Code::UnknownCluster);
    }

    #[test]
    fn an_invalid_context_leaves_no_files() {
        let folder = tempfile::tempdir().unwrap();
        let environment = environment(folder.path());
        let source = identity(&folder.path().join("source"), 7);
        let code = |name: &str, endpoints: &[String], source: &Path| {
            save(&environment, name, endpoints, source).unwrap_err().code
        };
        assert_eq!(code("Prod", &endpoints(), &source), Code::InvalidName);
        assert_eq!(code("prod", &[], &source), Code::Usage);
        for wrong in ["n1", ":7101", "n1:0", "n1:x", "n 1:7101"] {
            assert_eq!(code("prod", &[wrong.to_owned()], &source), Code::Usage, "{wrong}");
        }
        assert_eq!(code("prod", &endpoints(), &folder.path().join("nothing")), Code::InvalidIdentity);

        let mixed = identity(&folder.path().join("mixed"), 8);
        fs::copy(source.join("ca.pem"), mixed.join("ca.pem")).unwrap();
        let failure = save(&environment, "prod", &endpoints(), &mixed).unwrap_err();
        assert!(failure.cause.unwrap().contains("ca.pem to"), "the mixture is named");

        fs::create_dir_all(folder.path().join("local")).unwrap();
        fs::write(folder.path().join("local/cluster.yaml"), "cluster: local\n").unwrap();
        assert_eq!(code("local", &endpoints(), &source), Code::NameTaken);
        assert!(all(&home(&environment).unwrap()).unwrap().is_empty());
        save(&environment, "prod", &endpoints(), &source).unwrap();
        assert_eq!(code("prod", &endpoints(), &source), Code::NameTaken);
        assert_eq!(refuse_context(&environment, "prod").unwrap_err().code, Code::NameTaken);
    }
}
