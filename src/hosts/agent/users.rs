//! Chooses and creates the user of a new node. Clusters on one host get different users, so that a node or a program of
//! one cannot read the data and the keys of another.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use data_encoding::HEXLOWER;
use raftctl_cluster::host_record::{DATA_HOME, HostRecord};
use raftctl_cluster::joined::{managed_clusters, paths_in};
use raftctl_cluster::place;
use raftctl_diagnostic::{Code, Failure};
use raftctl_witness::WitnessAddress;

use super::owner::User;
use super::wire::{failed_at, output_of};
use super::{records, systemd, trust, units};

/// The user of the first cluster on a host. The names of the others begin with it.
pub(super) const SERVICE_USER: &str = "raftctl";

/// Beginning of the names of their homes. No cluster has such a name.
const HOME_PREFIX: &str = ".home";

/// Maximum length of a name that `useradd` accepts.
const NAME_LENGTH_MAX: usize = 32;

/// What the requests of a session have told about the cluster that they concern.
#[derive(Clone, Default)]
pub(super) struct Users {
    cluster: String,
    /// The user of its node here. A restore deletes that node before it creates the next one.
    former: Option<String>,
    has_share: bool,
}

impl Users {
    pub(super) fn of(cluster: &str) -> Users {
        Users { cluster: cluster.to_owned(), ..Users::default() }
    }

    /// Notes the cluster, and the user of the node in its record if that is one that new nodes can get.
    pub(super) fn note_node(&mut self, cluster: &str, record: Option<&HostRecord>) {
        if self.cluster != cluster {
            *self = Users::of(cluster);
        }
        let Some(record) = record else { return };
        // The directory of a damaged node may have been renamed.
        let of_unit = || User::find(&systemd::property(&record.unit, "User").ok().filter(|user| !user.is_empty())?);
        let user = User::owning(&record.data_dir).ok().filter(|user| user.uid != 0).or_else(of_unit);
        let name = user.and_then(|user| user.name()).filter(|name| *name == SERVICE_USER || *name == own_name(cluster));
        self.former = name.or(self.former.take());
    }

    /// Notes the addresses of its witness and of its backup.
    pub(super) fn note_stores(&mut self, addresses: impl IntoIterator<Item = impl AsRef<str>>) -> &Users {
        self.has_share |= addresses.into_iter().any(|address| is_directory(address.as_ref()));
        self
    }

    /// The name of the user that a new node gets.
    pub(super) fn name(&self) -> String {
        self.choose(|| is_taken(&self.cluster), || own_name(&self.cluster))
    }

    /// Only its owner can read a file on a share, so such a cluster needs the user that all of its hosts have.
    fn choose(&self, is_taken: impl FnOnce() -> bool, own_name: impl FnOnce() -> String) -> String {
        match &self.former {
            Some(name) => name.clone(),
            None if !self.has_share && is_taken() => own_name(),
            None => SERVICE_USER.to_owned(),
        }
    }

    /// The user of the node in `directory`, or else that of a new node. A check creates no user, so until that one
    /// exists, it has the rights of nobody.
    pub(super) fn for_check(&self, directory: Option<&Path>) -> Result<User, Failure> {
        let user = directory.map(User::owning).transpose()?.or_else(|| User::find(&self.name()));
        Ok(user.unwrap_or_else(User::nobody))
    }

    /// As `for_check`, for the witness of a replaced cluster. It says nothing about the stores of the new one.
    pub(super) fn for_witness(&self, directory: Option<&Path>, address: &str) -> Result<User, Failure> {
        self.clone().note_stores([address]).for_check(directory)
    }

    /// The user of a new node, with its home.
    pub(super) fn create(&self) -> Result<User, Failure> {
        let name = self.name();
        if User::find(&name).is_none() {
            let has_group = output_of(Command::new("getent").args(["group", &name]), &[]).is_ok();
            let group = if has_group { format!("--gid={name}") } else { "--user-group".to_owned() };
            let options = ["--system", &group, "--no-create-home", "--shell", "/usr/sbin/nologin", "--home-dir"];
            output_of(Command::new("useradd").args(options).arg(home_of(&name)).arg(&name), &[])?;
        }
        let user =
            User::find(&name).ok_or_else(|| Failure::new(Code::HostUnsuitable, format!("there is no user {name}")))?;
        create_for(&user, &user.home)?;
        Ok(user)
    }
}

fn is_directory(address: &str) -> bool {
    address.parse::<WitnessAddress>().is_ok_and(|address| address.writable_place().is_some())
}

/// Whether the service user has a node of another cluster here, also a stopped or a removed one.
fn is_taken(cluster: &str) -> bool {
    let Some(user) = User::find(SERVICE_USER) else { return false };
    // None if that is unknown, as while a disk is not mounted.
    let has_other_node = |directory: &Path| {
        Some(trust::node_file(directory).ok()?.cluster != cluster && User::owning(directory).ok()?.uid == user.uid)
    };
    let may_have = |other: &String| {
        records::read(other).ok().flatten().and_then(|record| has_other_node(&record.data_dir)).unwrap_or(true)
    };
    let linked = paths_in(&user.state()).flat_map(|place| paths_in(&place.join("nodes")));
    let mut unrecorded = paths_in(Path::new(DATA_HOME))
        .chain(units::of_nodes().into_iter().map(|unit| unit.data_dir))
        .chain(linked.filter_map(|link| fs::read_link(link).ok()));
    managed_clusters().iter().filter(|other| *other != cluster).any(may_have)
        || unrecorded.any(|directory| has_other_node(&directory) == Some(true))
}

/// An account that the operator has created for another purpose may have rights that a node must not get.
fn own_name(cluster: &str) -> String {
    name_for(cluster, |name| User::find(name).is_none_or(|user| user.is_ours))
}

/// `raftctl-CLUSTER` if that fits and is usable. Otherwise it ends with a hash, after a character that no cluster has.
fn name_for(cluster: &str, is_usable: impl FnOnce(&str) -> bool) -> String {
    let plain = format!("{SERVICE_USER}-{cluster}");
    if plain.len() <= NAME_LENGTH_MAX && is_usable(&plain) {
        return plain;
    }
    let digest = ring::digest::digest(&ring::digest::SHA256, cluster.as_bytes());
    let hash: String = HEXLOWER.encode(&digest.as_ref()[..4]);
    format!("{plain:.length$}_{hash}", length = NAME_LENGTH_MAX - hash.len() - 1)
}

/// The home that `cluster up` gives a user of this name.
pub(super) fn home_of(name: &str) -> PathBuf {
    Path::new(DATA_HOME).join(format!("{HOME_PREFIX}{}", name.strip_prefix(SERVICE_USER).unwrap_or_default()))
}

/// Whether this entry of `DATA_HOME` is such a home.
pub(super) fn is_home(path: &Path) -> bool {
    let end = path.file_name().and_then(|name| name.to_str()?.strip_prefix(HOME_PREFIX));
    end.is_some_and(|end| end.is_empty() || end.starts_with('-'))
}

/// Creates a directory that only this user can enter.
pub(super) fn create_for(user: &User, directory: &Path) -> Result<(), Failure> {
    let create = || {
        // The target of a broken link is not created, because its disk may not be mounted.
        trust::resolve(directory).and_then(|_| fs::create_dir_all(directory))?;
        let opened = trust::inside(directory, |here| File::open(here))?;
        opened.set_permissions(fs::Permissions::from_mode(0o700))?;
        user.give(&opened)?;
        place::sync_parent(directory)
    };
    create().map_err(failed_at("create", directory))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_cluster_without_a_share_avoids_the_user_of_another() {
        let chosen = |former: Option<&str>, store: &str, is_taken: bool| {
            let mut users = Users { former: former.map(str::to_owned), ..Users::of("b") };
            users.note_stores([store]).choose(|| is_taken, || "raftctl-b".to_owned())
        };
        assert_eq!(chosen(None, "off", false), "raftctl");
        assert_eq!(chosen(None, "off", true), "raftctl-b");
        assert_eq!(chosen(None, "s3://bucket/b", true), "raftctl-b");
        assert_eq!(chosen(None, "/mnt/share/b", true), "raftctl");
        assert_eq!(chosen(Some("raftctl"), "off", true), "raftctl");
        assert_eq!(chosen(Some("raftctl-b"), "/mnt/share/b", false), "raftctl-b");
    }

    #[test]
    fn each_cluster_has_its_own_name_and_home() {
        let long = "a".repeat(24);
        assert_eq!(name_for(&long, |_| true), format!("raftctl-{long}"));
        let [one, other] = ["1", "2"].map(|end| name_for(&format!("{long}{end}"), |_| true));
        assert!(one != other && one.len() == NAME_LENGTH_MAX, "{one} {other}");
        assert_eq!(name_for("b", |_| false), "raftctl-b_3e23e816");
        assert_eq!(home_of("raftctl"), Path::new("/var/lib/raftctl/.home"));
        assert_eq!(home_of("raftctl-b"), Path::new("/var/lib/raftctl/.home-b"));
        assert!(is_home(&home_of("raftctl")) && is_home(&home_of(&one)) && !is_home(Path::new("/a/.homework")));
    }
}
