//! Reads and checks a cluster file.
//!
//! Every `Spec` that this module returns can be started as a cluster. An error in a file is reported with path, line,
//! column, source line and a hint, and reading takes limited time for any input. Unknown keys are refused, never
//! ignored.

pub mod characters;
mod clients;
mod correction;
mod document;
mod error;
mod hosts;
mod locate;
mod meant;
pub mod mistakes;
mod read;
mod schema;
mod starter;
mod table;
mod tree;
mod variables;
mod walk;

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use raftctl_kv::codec::settings::Settings;
use raftctl_storage::layout::{
    self, BackupConfig, EtcdAddress, HTTP_DEFAULT, KEEP_LOGS_BYTES_DEFAULT, NodeFile, ProgramCommand, StorageSection,
};
use raftctl_transport::identity::Declarations;

use crate::declared;

pub use document::ValueOrigin;
pub use error::SpecError;
pub use hosts::is_destination;
pub use locate::{Place, Step, value_at};
pub use read::{Source, check, nearest, parse, parse_clients, read, read_to_start};
pub use schema::schema;
pub use starter::{name_after, starter};
pub(crate) use table::address_matches;
pub use table::{OF_CLUSTER, OF_NODE, Setting, WITNESS, is_of_backup, is_shared, shared_facts};

/// Maximum size of a cluster file, in bytes. A longer file is refused before it is parsed.
pub const FILE_BYTES_MAX: usize = 1024 * 1024;

/// Maximum number of nodes of one cluster.
pub const NODES_MAX: usize = 9;

/// Maximum length of the name of a cluster or a node, in characters.
pub const NAME_LENGTH_MAX: usize = 40;

/// The description of a cluster: the content of a cluster file, changed by options.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spec {
    pub cluster: String,
    /// The nodes in the order of the file, which is also the order of their ids.
    pub nodes: Vec<NodeSpec>,
    /// The settings of nodes without settings of their own. `listen` and `advertise` are always none.
    pub common: NodeConfig,
    pub settings: Settings,
    /// Address of the witness with which one of two voters can go on alone.
    pub witness: Option<String>,
    /// Who may use the cluster; none if the file does not say.
    pub declarations: Option<Declarations>,
    /// Keys that the file or an option sets, such as `http`, `storage.sync` and `nodes.n1.http`. All others have their
    /// defaults.
    pub given: BTreeSet<String>,
    /// For a restore from an archive: its settings, except those that the file overrides.
    pub inherited: Option<Settings>,
    pub restore: RestorePolicy,
    /// Whether `nodes` is a number. It then asks for that many voters, whatever their names.
    pub(crate) is_counted: bool,
    /// The section `backup:`, also if `backup.to` is off.
    written_backup: Box<BackupConfig>,
    document: Arc<document::Document>,
}

/// What a new cluster does if the store has an archive of its name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RestorePolicy {
    /// It does not start before somebody restores the archive, or asks for an empty cluster.
    #[default]
    Manual,
    Auto,
    /// It starts empty.
    Never,
}

/// One value of a cluster file, whether set or default.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownValue {
    /// `raft.election_timeout`, `nodes.n1.listen`
    pub key: String,
    /// The value in the form of a cluster file.
    pub value: String,
    pub origin: ValueOrigin,
}

/// One entry of `nodes:`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSpec {
    pub name: String,
    pub role: MemberRole,
    /// The settings of this node: those of its entry, and for other keys those for all nodes.
    pub own: NodeConfig,
    /// The machine of the node; none for this one.
    pub host: Option<HostSpec>,
}

/// A machine that is managed over SSH.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostSpec {
    /// The argument for `ssh`, such as `ops@10.0.0.1`.
    pub destination: String,
    /// The directory of the node on that machine, if the file sets one.
    pub data_dir: Option<String>,
}

/// Addresses and settings that a node starts with.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NodeConfig {
    /// The listen address. With none or port 0, the node picks a free port once, and keeps it.
    pub listen: Option<SocketAddr>,
    /// Address for other nodes and clients; none means the listen address.
    pub advertise: Option<String>,
    /// Address for health checks and metrics; with none, the node does not serve them. Port 0 means any free port.
    pub http: Option<SocketAddr>,
    /// Address for the etcd API, like `http`.
    pub etcd: Option<EtcdAddress>,
    /// Further hosts in the node's certificate.
    #[serde(default)]
    pub etcd_names: Vec<String>,
    /// The user's program.
    pub program: Option<Box<ProgramCommand>>,
    pub storage: StorageSection,
    /// Bytes of older logs and snapshots that the node keeps for users.
    pub keep_logs_bytes: u64,
    #[serde(default)]
    pub backup: Box<BackupConfig>,
}

impl Default for NodeConfig {
    fn default() -> NodeConfig {
        let (storage, keep_logs_bytes) = (StorageSection::default(), KEEP_LOGS_BYTES_DEFAULT);
        let http = Some(HTTP_DEFAULT);
        NodeConfig {
            listen: None,
            advertise: None,
            http,
            etcd: None,
            etcd_names: Vec::new(),
            program: None,
            storage,
            keep_logs_bytes,
            backup: Box::default(),
        }
    }
}

impl NodeConfig {
    /// The configuration in `node.yaml`. The user's program and the size of older logs are in other files.
    pub fn of(file: &NodeFile) -> NodeConfig {
        let advertise = Some(file.advertise.clone()).filter(|advertise| *advertise != file.listen);
        let NodeFile { http, etcd, storage, .. } = *file;
        let listen = file.listen.parse().ok();
        NodeConfig { listen, advertise, http, etcd, storage, ..NodeConfig::default() }
    }

    /// The configuration of the node in this directory. A program that is linked into the node is not part of it. If
    /// the program cannot be read, the node reports that at its start.
    pub fn in_directory(directory: &Path, file: &NodeFile) -> NodeConfig {
        let program = layout::program(directory).ok().flatten().filter(|program| !program.is_linked).map(Box::new);
        let keep_logs_bytes = layout::keep_logs_bytes(directory).unwrap_or(KEEP_LOGS_BYTES_DEFAULT);
        let etcd_names = layout::other_hosts(directory).unwrap_or_default();
        let backup = Box::new(BackupConfig::read(directory).unwrap_or_default());
        let etcd = file.etcd.map(|address| address.private_if(layout::is_etcd_private(directory)));
        NodeConfig { etcd, etcd_names, program, keep_logs_bytes, backup, ..NodeConfig::of(file) }
    }

    /// The settings that apply to it. Older versions do not know those of the backup, so they are left out while it is off.
    pub fn settings(&self) -> impl Iterator<Item = &'static Setting<NodeConfig>> {
        let is_used = |key| {
            if key == "backup.old_key_file" { self.backup.old_key_file.is_some() } else { self.backup.to.is_some() }
        };
        OF_NODE.iter().filter(move |setting| !is_of_backup(setting.key) || is_used(setting.key))
    }

    /// Writes the settings that are not in a `NodeFile`.
    pub(crate) fn write_beside_node_file(&self, directory: &Path) -> Result<(), layout::FileError> {
        if layout::other_hosts(directory)? != self.etcd_names {
            layout::set_other_hosts(directory, &self.etcd_names)?;
        }
        layout::set_etcd_private(directory, self.etcd.is_some_and(EtcdAddress::is_private))?;
        self.backup.write(directory)?;
        layout::set_program(directory, self.program.as_deref())?;
        layout::set_keep_logs_bytes(directory, self.keep_logs_bytes)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MemberRole {
    #[default]
    Voter,
    Learner,
}

impl MemberRole {
    pub const WORDS: [&'static str; 2] = ["voter", "learner"];

    pub const fn word(self) -> &'static str {
        MemberRole::WORDS[self as usize]
    }
}

impl NodeSpec {
    /// The fixed TCP addresses of the node's services, each with its key.
    pub fn served_at(&self) -> impl Iterator<Item = (&'static str, SocketAddr)> {
        let services = [("http", self.own.http), ("etcd", self.own.etcd.map(EtcdAddress::socket))];
        services.into_iter().filter_map(|(key, address)| Some((key, address.filter(|one| one.port() != 0)?)))
    }
}

/// A host name or an IP address in the form that a certificate has; none if no certificate can contain it.
pub fn certificate_host(text: &str) -> Option<String> {
    let address = text.parse::<std::net::IpAddr>().ok().map(|address| address.to_string());
    address.or_else(|| raftctl_transport::identity::is_host(text).then(|| text.to_owned()))
}

/// The text of `listen` for a node whose file has none.
pub const ANY_PORT: &str = "any free port";

impl Spec {
    /// Warnings for the prefixes of clients that look like patterns or lists.
    pub fn prefix_warnings(&self) -> impl Iterator<Item = String> {
        self.declarations.iter().flat_map(crate::declared::prefix_warnings)
    }

    /// All settings as text by their keys, such as `raft.election_timeout` with `500ms`. They are stored, and compared
    /// with the edited file later.
    pub fn facts(&self) -> BTreeMap<String, String> {
        let mut facts = BTreeMap::new();
        let mut add = |key: String, value: String| {
            facts.insert(key, value);
        };
        for node in &self.nodes {
            let listen = node.own.listen.map_or_else(|| ANY_PORT.to_owned(), |address| address.to_string());
            add(format!("nodes.{}.listen", node.name), listen);
            if let Some(advertise) = &node.own.advertise {
                add(format!("nodes.{}.advertise", node.name), advertise.clone());
            }
            add(format!("nodes.{}.role", node.name), node.role.word().to_owned());
            if let Some(HostSpec { destination, data_dir }) = &node.host {
                add(format!("nodes.{}.host", node.name), destination.clone());
                data_dir.iter().for_each(|path| add(format!("nodes.{}.data_dir", node.name), path.clone()));
            }
        }
        let names: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
        add("nodes".to_owned(), names.join(" "));
        for setting in self.common.settings() {
            let common = setting.text(&self.common);
            for node in &self.nodes {
                let own = setting.text(&node.own);
                if own != common {
                    add(format!("nodes.{}.{}", node.name, setting.key), own);
                }
            }
            add(setting.key.to_owned(), common);
        }
        add(WITNESS.key.to_owned(), WITNESS.text(&self.witness));
        facts.extend(shared_facts(&self.settings));
        facts.extend(self.declarations.iter().flat_map(declared::facts));
        facts
    }

    /// All values with their sources, in the usual order of a cluster file.
    pub fn values(&self) -> Vec<KnownValue> {
        let mut facts = self.facts();
        facts.insert("cluster".to_owned(), self.cluster.clone());
        let place = |key: &str| walk::TOP_KEYS.iter().position(|top| key.split('.').next() == Some(top));
        let mut facts: Vec<(String, String)> = facts.into_iter().collect();
        facts.sort_by_key(|(key, _)| place(key));
        let known = |(key, value): (String, String)| {
            let origin = self.document.origin_of(&self.path_of(&key));
            KnownValue { value: declared::shown(&key, &value), key, origin }
        };
        facts.into_iter().map(known).collect()
    }

    /// The variables in the value of a key such as `http`, `nodes.n1.listen` or `nodes.n1`.
    pub fn variables_of(&self, key: &str) -> &[String] {
        let mut at = self.path_of(key);
        if let [_, Step::Item(_)] = at.as_slice() {
            at.push(Step::Key("name".to_owned()));
        }
        // If the value itself has none, the value above it may have some: the variable in `nodes: ${N}` concerns each
        // node.
        while !at.is_empty() && self.document.variables_at(&at).is_empty() {
            at.pop();
        }
        self.document.variables_at(&at)
    }

    /// The option that sets this key, as the user typed it; none if the file or a default does.
    pub fn option_of(&self, key: &str) -> Option<&str> {
        self.document.option_at(&self.path_of(key))
    }

    /// The options that override the file, each as `KEY=VALUE`.
    pub fn overrides(&self) -> Vec<String> {
        self.document.overrides()
    }

    /// The line of the file that sets this key. For a key with its default, the line of the part around it, or the first
    /// line.
    pub fn line_of(&self, key: &str) -> usize {
        self.document.line_of(&self.path_of(key))
    }

    /// Path in the file of a key such as `nodes.n1.listen`.
    fn path_of(&self, key: &str) -> Vec<Step> {
        let mut steps: Vec<Step> = key.split('.').map(|step| Step::Key(step.to_owned())).collect();
        if let [Step::Key(first), Step::Key(name), ..] = steps.as_slice()
            && first == "nodes"
            && let Some(position) = self.nodes.iter().position(|node| node.name == *name)
        {
            steps[1] = Step::Item(position);
        }
        steps
    }

    /// Whether the file or an option sets `key`, such as `storage.sync`, for this node.
    pub fn sets(&self, node: &NodeSpec, key: &str) -> bool {
        self.given.contains(key) || self.given.contains(&format!("nodes.{}.{key}", node.name))
    }

    /// If the file has a number of nodes, and these are as many, gives them these names.
    pub fn name_counted_nodes(&mut self, names: &[&str]) {
        if self.is_counted && names.len() == self.nodes.len() {
            self.nodes.iter_mut().zip(names).for_each(|(node, name)| (*name).clone_into(&mut node.name));
        }
    }

    /// Replaces all nodes with a single one.
    pub fn set_only_node(&mut self, name: &str, own: NodeConfig) {
        self.is_counted = false;
        self.common = NodeConfig { listen: None, advertise: None, ..own.clone() };
        self.nodes = vec![NodeSpec { name: name.to_owned(), role: MemberRole::Voter, own, host: None }];
    }

    /// Makes the nodes serve the etcd API at free, private ports of this machine, unless the file or an option sets `etcd`.
    pub fn serve_etcd_by_default(&mut self) {
        if self.given.contains("etcd") {
            return;
        }
        self.common.etcd = Some(EtcdAddress::FREE_LOOPBACK.private_if(true));
        for node in &mut self.nodes {
            if !self.given.contains(&format!("nodes.{}.etcd", node.name)) {
                node.own.etcd = self.common.etcd;
            }
        }
    }

    /// The `backup:` section, with the path that its key file has on this machine.
    pub fn backup(&self) -> BackupConfig {
        self.document.with_key_path(&self.common.backup)
    }

    /// As `backup`, for reading an archive. A trial may turn its own backup off, and still needs the key.
    pub fn backup_for_reading(&self) -> BackupConfig {
        self.document.with_key_path(&self.written_backup)
    }

    pub fn has_etcd_port(&self) -> bool {
        self.nodes.iter().any(|node| node.own.etcd.is_some())
    }

    /// Whether a new, empty cluster must first look for an archive of its name.
    pub fn looks_for_archive(&self) -> bool {
        self.common.backup.to.is_some() && self.restore != RestorePolicy::Never
    }

    /// The settings with which a new cluster begins.
    pub fn first_settings(&self) -> &Settings {
        self.inherited.as_ref().unwrap_or(&self.settings)
    }

    /// Whether the nodes run on other machines. Either all of them have a host, or none has.
    pub fn has_hosts(&self) -> bool {
        self.nodes.iter().any(|node| node.host.is_some())
    }

    pub fn voters(&self) -> usize {
        self.nodes.iter().filter(|node| node.role == MemberRole::Voter).count()
    }
}

/// Whether two processes on one machine cannot use these addresses at the same time.
pub fn is_same_port(one: SocketAddr, other: SocketAddr) -> bool {
    let is_everywhere = one.ip().is_unspecified() || other.ip().is_unspecified();
    one.port() == other.port() && (one.ip() == other.ip() || is_everywhere)
}

/// The port of a `host:port`.
pub fn port_in(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}

/// Returns `listen`. If it has port 0, it gets the port in `advertise`, to which others connect.
pub(crate) fn with_advertised_port(listen: SocketAddr, advertise: Option<&str>) -> SocketAddr {
    let advertised = || port_in(advertise?);
    if listen.port() == 0 { SocketAddr::new(listen.ip(), advertised().unwrap_or(0)) } else { listen }
}

/// The host of an advertised address with another port.
pub(crate) fn at_port(advertised: &str, port: u16) -> String {
    let host = advertised.rsplit_once(':').map_or(advertised, |(host, _)| host);
    format!("{host}:{port}")
}

/// Whether a cluster or a node may have this name, which becomes part of paths and certificates.
pub fn is_name(name: &str) -> bool {
    (1..=NAME_LENGTH_MAX).contains(&name.len())
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
}

/// `500ms`, `2s`, `1m`: the largest unit that leaves no fraction.
pub fn duration_text(span: Duration) -> String {
    let micros = span.as_micros();
    let units = [(86_400_000_000, "d"), (3_600_000_000, "h"), (60_000_000, "m"), (1_000_000, "s"), (1_000, "ms")];
    let unit = units.into_iter().find(|(size, _)| micros > 0 && micros.is_multiple_of(*size)).unwrap_or((1, "us"));
    format!("{}{}", micros / unit.0, unit.1)
}

/// `1%`, `0.5%`.
fn percent_text(ppm: u32) -> String {
    format!("{}%", f64::from(ppm) / 10_000.0)
}

/// `64MiB`, `100B`: the largest unit that leaves no fraction.
pub fn size_text(bytes: u64) -> String {
    let units = [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
    let unit = units.into_iter().find(|(size, _)| bytes > 0 && bytes.is_multiple_of(*size)).unwrap_or((1, "B"));
    format!("{}{}", bytes / unit.0, unit.1)
}

/// The text of a cluster file for `count` nodes, as a user would write it.
pub(super) fn text_of_size(cluster: &str, count: usize) -> String {
    let mut text = String::new();
    // An unescaped dollar would begin a variable.
    let _ = writeln!(text, "cluster: \"{}\"\nnodes: {count}", cluster.replace('$', "$$"));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Attack: names and paths that escape their directory, in cluster files and bundles.
    #[test]
    fn names_cannot_leave_their_directory() {
        assert!(is_name("n1") && is_name("a-b") && is_name(&"a".repeat(40)));
        for wrong in ["", ".", "..", "../x", "/x", "a/b", "a.b", "A", "ä", "a\0", "а", "n 1", &"a".repeat(256)] {
            assert!(!is_name(wrong), "{wrong:?} was taken for a name");
        }
    }

    #[test]
    fn durations_and_sizes_are_read_back_as_written() {
        use raftctl_kv::codec::settings::{parse_duration, parse_size};
        for text in ["500ms", "2s", "1m", "90s", "250us"] {
            assert_eq!(duration_text(parse_duration(text).unwrap()), text);
        }
        for text in ["64MiB", "1KiB", "1GiB", "100B", "0B"] {
            assert_eq!(size_text(parse_size(text).unwrap()), text);
        }
    }
}
