//! Turns a YAML value into a `Spec`, and checks all keys, their values, and the conditions between values.
//!
//! Every error has the path of a key or value, which `locate` finds in the text.

use core::ops::RangeInclusive;
use core::time::Duration;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use raftctl_kv::codec::settings::{Settings, parse_drift_ppm, parse_duration, parse_size};
use raftctl_net::host_names::is_loopback;
use raftctl_objects::place::{Place, is_in_cloud};
use raftctl_storage::layout::{BackupConfig, EtcdAddressError, ProgramCommand};
use raftctl_witness::{WitnessAddress, WitnessAddressError};
use serde_yaml::{Mapping, Value};

use super::RestorePolicy;
use super::document::Document;
use super::error::SpecError;
use super::locate::Step;
use super::meant::{address_meant, name_meant, truth_meant};
use super::read::nearest;
use super::table::{self, Setting, Slot, Word};
use super::{
    HostSpec, MemberRole, NAME_LENGTH_MAX, NODES_MAX, NodeConfig, NodeSpec, Spec, duration_text, hosts, is_name,
    is_same_port, size_text,
};
use crate::plan::addresses::key_on_loopback;

/// Minimum number of heartbeats in an election timeout, so that one lost datagram starts no election.
const HEARTBEATS_PER_ELECTION_MIN: u32 = 5;

/// Maximum number of bytes that an entry needs in a segment in addition to its value, for headers and the longest key.
const ENTRY_OVERHEAD_BYTES: u64 = 128 * 1024;

/// Former default of `limits.max_value_size`. If the limit has its present default, segments need room only for values
/// of the former size, so that older cluster files stay valid. A longer entry gets a larger segment.
const FORMER_VALUE_SIZE_BYTES: u64 = 1 << 20;

pub(super) const TOP_KEYS: &[&str] = &[
    "cluster",
    "nodes",
    "clients",
    "client_ca",
    "etcd_password_login",
    "witness",
    "http",
    "etcd",
    "etcd_name",
    "program",
    "raft",
    "storage",
    "limits",
    "backup",
];
pub(super) const NODE_KEYS: &[&str] =
    &["name", "host", "data_dir", "listen", "advertise", "role", "http", "etcd", "storage"];
/// Word that commands accept in place of a node's name. So no node may have this name.
const RESERVED_NAME: &str = "leader";

/// Minimum size of segments and of `max_pending_bytes`, so that the longest value fits.
fn value_room_bytes(settings: &Settings) -> u64 {
    let is_usual = settings.max_value_size == Settings::default().max_value_size;
    ENTRY_OVERHEAD_BYTES + if is_usual { FORMER_VALUE_SIZE_BYTES } else { settings.max_value_size }
}

/// Turns the values of a document into the description of a cluster.
pub(super) fn spec(document: Document, value: &Value) -> Checked<Spec> {
    Walk { document: Arc::new(document) }.spec(value)
}

/// Refuses nodes on the same machine that would use the same port.
pub(super) fn refuse_shared_ports(spec: &Spec) -> Checked<()> {
    Walk { document: Arc::clone(&spec.document) }.refuse_shared_ports(&with_consecutive_etcd_ports(spec.clone()))
}

/// Gives the nodes of one machine consecutive ports, if the file has one fixed etcd port for all of them.
pub(super) fn with_consecutive_etcd_ports(mut spec: Spec) -> Spec {
    let Some(first) = spec.common.etcd.filter(|address| address.port() != 0) else { return spec };
    let mut machines = Vec::new();
    for node in spec.nodes.iter_mut().filter(|node| !spec.given.contains(&format!("nodes.{}.etcd", node.name))) {
        let machine = machine_of(node);
        // Past the last port, the nodes share it, which is refused.
        let port =
            machines.iter().filter(|other| **other == machine).fold(first.port(), |port, _| port.saturating_add(1));
        node.own.etcd = Some(first.with_port(port));
        machines.push(machine);
    }
    spec
}

/// Checks the values of a document.
pub(super) struct Walk {
    pub document: Arc<Document>,
}

pub(super) type Checked<T> = Result<T, SpecError>;

const SERVICE_HINT: &str = "for example 127.0.0.1:0, where port 0 picks a free port, or `off`";

impl Walk {
    fn spec(&self, value: &Value) -> Checked<Spec> {
        let top = self.mapping(value, &[], TOP_KEYS)?;
        let Some(cluster) = field(top, "cluster") else {
            return Err(self
                .error_at(&[], "`cluster` is missing")
                .hint("add `cluster: demo`: the name of the cluster"));
        };
        let cluster = self.name(cluster, &path(&["cluster"]), "cluster")?;
        let Some(nodes) = field(top, "nodes") else {
            return Err(self.error_at(&[], "`nodes` is missing").hint("add `nodes: 3`, or a list of nodes"));
        };
        let mut nodes = self.nodes(nodes)?;
        let (mut settings, mut common, mut witness) = (Settings::default(), NodeConfig::default(), None);
        self.settings(top, &[], &[table::WITNESS], &mut witness)?;
        self.settings(top, &[], table::OF_CLUSTER, &mut settings)?;
        self.check_shared(top, &settings)?;
        self.settings(top, &[], table::OF_NODE, &mut common)?;
        self.check_segments(&[], &common, &settings)?;
        let mut given = given_keys(top, TOP_KEYS, "");
        let mut restore = RestorePolicy::default();
        self.settings(top, &[], &[table::RESTORE], &mut restore)?;
        let written_backup = common.backup.clone();
        *common.backup = self.backup(&common.backup, &given)?;
        // Hosts get a copy of the key. Its path differs between their operators, which must not count as an edit.
        if nodes.iter().all(|node| node.host.is_none()) {
            *common.backup = self.document.with_key_path(&common.backup);
        }
        let entries = field(top, "nodes").and_then(Value::as_sequence);
        for (position, node) in nodes.iter_mut().enumerate() {
            // `Walk::nodes` has read these two. All other settings start with the values for all nodes.
            let NodeConfig { listen, advertise, .. } = node.own.clone();
            node.own = NodeConfig { listen, advertise, ..common.clone() };
            if let Some(entry) = entries.and_then(|entries| entries[position].as_mapping()) {
                let at = entry_at(position);
                self.settings(entry, &at, table::OF_NODE, &mut node.own)?;
                self.check_segments(&at, &node.own, &settings)?;
                let keys = ["http", "etcd", "storage", "listen", "advertise", "host", "data_dir"];
                given.extend(self::given_keys(entry, &keys, &format!("nodes.{}.", node.name)));
            }
        }
        Ok(Spec {
            cluster,
            nodes,
            common,
            settings,
            witness,
            declarations: self.declarations(top, &given)?,
            given,
            inherited: None,
            restore,
            is_counted: entries.is_none(),
            written_backup,
            document: Arc::clone(&self.document),
        })
    }

    /// Reads the list of nodes, without the settings in the table.
    fn nodes(&self, value: &Value) -> Checked<Vec<NodeSpec>> {
        let at = path(&["nodes"]);
        let count_hint = format!("use 1 to {NODES_MAX} nodes; 3 tolerate one failure, 5 tolerate two");
        let nodes = match self.document.typed(value, &at).as_ref() {
            Value::Number(number) => {
                let count = number.as_u64().and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
                if !(1..=NODES_MAX).contains(&count) {
                    let typed = if value.is_number() { self.document.typed_text(&at) } else { number.to_string() };
                    return Err(self.error_at(&at, format!("a cluster cannot have {typed} nodes")).hint(count_hint));
                }
                let (role, own) = (MemberRole::Voter, NodeConfig::default());
                let named = |number| NodeSpec { name: format!("n{number}"), role, own: own.clone(), host: None };
                return Ok((1..=count).map(named).collect());
            }
            Value::Sequence(_) => value.as_sequence().map(Vec::as_slice).unwrap_or_default(),
            other => {
                return Err(self
                    .error_at(&at, format!("`nodes` must be a number or a list, not {}", kind(other)))
                    .hint("use `nodes: 3`, or one `- name: n1` for each node"));
            }
        };
        if !(1..=NODES_MAX).contains(&nodes.len()) {
            return Err(self.error_at(&at, format!("a cluster cannot have {} nodes", nodes.len())).hint(count_hint));
        }
        let mut read: Vec<NodeSpec> = Vec::new();
        for (position, item) in nodes.iter().enumerate() {
            let node = self.node(item, position)?;
            self.refuse_repeats(&read, &node, position)?;
            if let Some(key) = key_on_loopback(&node.own).filter(|_| node.host.is_some() && nodes.len() > 1) {
                return Err(self
                    .error_at(&below(&entry_at(position), key), "the other hosts cannot reach a loopback address")
                    .hint(format!(
                        "use an address that they can reach, or remove `{key}` to use the one that SSH reaches"
                    )));
            }
            read.push(node);
        }
        if read.iter().all(|node| node.role == MemberRole::Learner) {
            return Err(self.error_at(&at, "none of the nodes is a voter").hint("remove `role: learner` from a node"));
        }
        Ok(read)
    }

    fn node(&self, value: &Value, position: usize) -> Checked<NodeSpec> {
        let at = entry_at(position);
        let node = self.mapping(value, &at, NODE_KEYS)?;
        let Some(name) = field(node, "name") else {
            return Err(self.error_at(&at, "this node has no `name`").hint(format!("add `name: n{}`", position + 1)));
        };
        let name_at = below(&at, "name");
        let name = self.name(name, &name_at, "node")?;
        if name == RESERVED_NAME {
            return Err(self
                .error_at(&name_at, "a node cannot be called `leader`")
                .hint("the name is reserved for the current leader"));
        }
        let mut role = MemberRole::default();
        if let Some(value) = field(node, "role") {
            self.word(value, &below(&at, "role"), &mut role, &MemberRole::WORDS)?;
        }
        let listen = field(node, "listen").map(|value| self.listen(value, &below(&at, "listen"))).transpose()?;
        let advertise =
            field(node, "advertise").map(|value| self.advertise(value, &below(&at, "advertise"))).transpose()?;
        if advertise.is_none() && listen.is_some_and(|address| address.ip().is_unspecified()) {
            return Err(self
                .error_at(
                    &below(&at, "listen"),
                    "other nodes cannot connect to this address, and there is no `advertise`",
                )
                .hint("add `advertise: HOST:PORT` with an address that other nodes can reach"));
        }
        let host = self.host(node, &at)?;
        Ok(NodeSpec { name, role, own: NodeConfig { listen, advertise, ..NodeConfig::default() }, host })
    }

    fn host(&self, node: &Mapping, at: &[Step]) -> Checked<Option<HostSpec>> {
        let (host_at, path_at) = (below(at, "host"), below(at, "data_dir"));
        let path = field(node, "data_dir").map(|value| self.scalar(value, &path_at)).transpose()?;
        let data_dir = path.map(|path| path.trim_end_matches('/').to_owned());
        let Some(value) = field(node, "host") else {
            let wrong = self.error_at(&path_at, "`data_dir` needs `host`").hint("for local nodes, set RAFTCTL_HOME");
            return data_dir.map_or(Ok(None), |_| Err(wrong));
        };
        let destination = self.scalar(value, &host_at)?;
        let meant = hosts::with_scheme(&destination);
        if !hosts::is_destination(&destination) || meant.is_some() {
            let example = "for example ops@192.0.2.1, or a name from ~/.ssh/config".to_owned();
            return Err(self
                .error_at(&host_at, format!("`{destination}` is not an SSH destination"))
                .hint(meant.map_or(example, |uri| format!("if that is the port of sshd, use `host: {uri}`"))));
        }
        if data_dir.as_deref().is_some_and(|path| !hosts::is_data_dir(path)) {
            let what = "`data_dir` must be an absolute path without `.` or `..`";
            return Err(self.error_at(&path_at, what).hint("for example /srv/raft"));
        }
        Ok(Some(HostSpec { destination, data_dir }))
    }

    fn refuse_repeats(&self, before: &[NodeSpec], node: &NodeSpec, position: usize) -> Checked<()> {
        let at = |key: &str| below(&entry_at(position), key);
        if let Some(other) = before.iter().position(|one| one.name == node.name) {
            return Err(self
                .error_at(&at("name"), format!("duplicate node name `{}`", node.name))
                .hint(format!("the other one is on line {}", self.line_of_node(other, "name"))));
        }
        if let Some(first) = before.first().filter(|first| first.host.is_some() != node.host.is_some()) {
            let (position, name) = if node.host.is_none() { (position, &node.name) } else { (0, &first.name) };
            return Err(self
                .error_at(&entry_at(position), format!("`{name}` has no `host`, but other nodes have one"))
                .hint("give every node a `host`, or none"));
        }
        if let Some(other) = before.iter().position(|one| node.host.is_some() && machine_of(one) == machine_of(node)) {
            return Err(self
                .error_at(&at("host"), format!("`{}` has the same host", before[other].name))
                .hint(format!("give each node its own machine; see line {}", self.line_of_node(other, "host"))));
        }
        let fixed = |one: &NodeSpec| one.own.listen.filter(|address| address.port() != 0 && one.host.is_none());
        let clash = |one: &NodeSpec| match (fixed(one), fixed(node)) {
            (Some(one), Some(other)) => is_same_port(one, other),
            _ => false,
        };
        if let Some(other) = before.iter().position(clash) {
            let port = node.own.listen.map_or(0, |address| address.port());
            return Err(self
                .error_at(&at("listen"), format!("port {port} is already used by `{}`", before[other].name))
                .hint(format!("see line {}", self.line_of_node(other, "listen"))));
        }
        let advertised = |one: &NodeSpec| one.own.advertise.is_some() && one.own.advertise == node.own.advertise;
        if let Some(other) = before.iter().position(advertised) {
            return Err(self
                .error_at(&at("advertise"), format!("`{}` advertises the same address", before[other].name))
                .hint(format!("see line {}", self.line_of_node(other, "advertise"))));
        }
        Ok(())
    }

    fn refuse_shared_ports(&self, spec: &Spec) -> Checked<()> {
        let mut taken: Vec<(String, SocketAddr, &str, &str)> = Vec::new();
        for (position, node) in spec.nodes.iter().enumerate() {
            for (key, address) in node.served_at() {
                let machine = machine_of(node);
                let clash = taken.iter().find(|(there, other, ..)| *there == machine && is_same_port(address, *other));
                if let Some((_, _, other, other_key)) = clash {
                    let what = match *other == node.name {
                        true => {
                            format!("`{other_key}` and `{key}` of `{other}` cannot both use port {}", address.port())
                        }
                        false => format!("`{other}` and `{}` cannot both use port {}", node.name, address.port()),
                    };
                    let is_own = spec.given.contains(&format!("nodes.{}.{key}", node.name));
                    let at = if is_own { entry_at(position) } else { Vec::new() };
                    return Err(self.error_at(&below(&at, key), what).hint(format!(
                        "use `{key}: {}`, so that each node gets a free port",
                        in_yaml(&with_port(address, 0))
                    )));
                }
                taken.push((machine, address, &node.name, key));
            }
        }
        Ok(())
    }

    fn line_of_node(&self, position: usize, key: &str) -> usize {
        self.document.line_of(&below(&entry_at(position), key))
    }

    fn listen(&self, value: &Value, at: &[Step]) -> Checked<SocketAddr> {
        let text = self.scalar(value, at)?;
        text.parse().map_err(|_| {
            let wrong = self.error_at(at, format!("`{text}` is not an IP address and port"));
            match address_meant(&text) {
                Some(address) => wrong.hint(format!("use `listen: {}`", in_yaml(&address.to_string()))),
                None => wrong.hint("for example 127.0.0.1:7101; host names belong in `advertise`"),
            }
        })
    }

    fn advertise(&self, value: &Value, at: &[Step]) -> Checked<String> {
        const HOST_LENGTH_MAX: usize = 253;
        let text = self.scalar(value, at)?;
        let parts = text.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)));
        let is_host = |host: &str| {
            let bare = host.trim_start_matches('[').trim_end_matches(']');
            let plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
            let is_name = !bare.is_empty() && bare.len() <= HOST_LENGTH_MAX && bare.bytes().all(plain);
            // A certificate can contain a name or an IP address.
            is_name || bare.parse::<IpAddr>().is_ok()
        };
        match parts {
            Some((host, port)) if port > 0 && is_host(host) => Ok(text),
            _ => Err(self
                .error_at(at, format!("`{text}` is not a valid host:port"))
                .hint("for example n1.example:7101, or 192.0.2.1:7101")),
        }
    }

    /// Reads the values of `settings` from the mapping at `at` into `to`. Settings that the mapping lacks keep their
    /// values.
    pub(super) fn settings<T: Clone>(
        &self,
        mapping: &Mapping,
        at: &[Step],
        settings: &[Setting<T>],
        to: &mut T,
    ) -> Checked<()> {
        for setting in settings {
            let (mapping, at, name) = match setting.key.split_once('.') {
                None => (Some(mapping), at.to_vec(), setting.key),
                Some((section, name)) => (self.section(mapping, at, section)?, below(at, section), name),
            };
            if let Some(value) = mapping.and_then(|mapping| field(mapping, name)) {
                self.value(value, &below(&at, name), setting.slot(to))?;
            }
        }
        Ok(())
    }

    /// Reads a value, and stores it in its slot.
    fn value(&self, value: &Value, at: &[Step], slot: Slot<'_>) -> Checked<()> {
        match slot {
            Slot::Duration(to, limits) => *to = self.duration(value, at, &limits, *to)?,
            Slot::Size(to, limits) => *to = self.size(value, at, &limits)?,
            Slot::Count(to, limits, things) => *to = self.count(value, at, &limits, things)?,
            Slot::Drift(to) => {
                *to = value.as_str().and_then(parse_drift_ppm).ok_or_else(|| {
                    self.error_at(at, "the clock drift must be a percentage of at most 20%")
                        .hint("for example `clock_drift: 1%`")
                })?;
            }
            Slot::Truth(to) => *to = self.boolean(value, at)?,
            Slot::Word(to, words) => self.word(value, at, to, words)?,
            Slot::Http(to) => {
                let address = self.service(value, at)?;
                *to = address.map(|text| text.parse().map_err(|_| self.service_error(at, &text))).transpose()?;
            }
            Slot::Etcd(to) => {
                let refused = |text: &str, error: EtcdAddressError| match error {
                    EtcdAddressError::NoAddress => self.service_error(at, text),
                    _ => self.error_at(at, error.to_string()).hint(format!("use `etcd: {}`", error.instead())),
                };
                let address = self.service(value, at)?;
                *to = address.map(|text| text.parse().map_err(|error| refused(&text, error))).transpose()?;
            }
            Slot::Hosts(to) => *to = self.certificate_hosts(value, at)?,
            Slot::Clients(to) => *to = self.clients(value, at)?,
            Slot::ClientCa(to) => *to = self.client_ca(value, at)?,
            Slot::Witness(to) => *to = self.witness(value, at)?,
            Slot::Store(to) => *to = self.store(value, at)?,
            Slot::File(to) => {
                let refused = |_| self.error_at(at, "expected the path of a file").hint("for example backup.key");
                *to = self.service(value, at).map_err(refused)?;
            }
            Slot::Program(to) => {
                *to = match self.document.typed(value, at).as_ref() {
                    // Parsers of YAML 1.1 turn `off` into this value.
                    Value::Bool(false) => None,
                    Value::String(text) if text == "off" => None,
                    Value::String(text) if !text.trim().is_empty() => Some(Box::new(ProgramCommand::here(text))),
                    other => {
                        let what = format!("expected a command, not {}", kind(other));
                        return Err(self
                            .error_at(at, what)
                            .hint("for example `program: python3 bank.py`, or `program: off`"));
                    }
                };
            }
        }
        Ok(())
    }

    /// Reads a list of hosts, or a text with commas between them.
    fn certificate_hosts(&self, value: &Value, at: &[Step]) -> Checked<Vec<String>> {
        let refused = |what: String| {
            self.error_at(at, what).hint("for example `etcd_name: [etcd.example, 192.0.2.7]`, without ports")
        };
        let host = |text: &str| {
            super::certificate_host(text)
                .ok_or_else(|| refused(format!("`{text}` is not a host name or an IP address")))
        };
        let item = |item: &Value| {
            item.as_str().map_or_else(|| Err(refused(format!("expected a host, not {}", kind(item)))), host)
        };
        match self.document.typed(value, at).as_ref() {
            // Parsers of YAML 1.1 turn `off` into this value.
            Value::Bool(false) => Ok(Vec::new()),
            Value::String(text) if text == "off" => Ok(Vec::new()),
            Value::String(text) => text.split(',').map(str::trim).map(host).collect(),
            Value::Sequence(items) => items.iter().filter(|one| one.as_str() != Some("off")).map(item).collect(),
            other => Err(refused(format!("expected a list of hosts, not {}", kind(other)))),
        }
    }

    /// Reads the address of a witness; none for `off`. The text becomes the one that the cluster stores.
    fn witness(&self, value: &Value, at: &[Step]) -> Checked<Option<String>> {
        let parse = |text: String| {
            let address = text.parse::<WitnessAddress>();
            address.map_err(|error| self.error_at(at, error.to_string()).hint(WitnessAddressError::FIX))
        };
        Ok(self.service(value, at)?.map(parse).transpose()?.map(|address| address.to_string()))
    }

    /// Reads the address of an archive; none for `off`.
    fn store(&self, value: &Value, at: &[Step]) -> Checked<Option<String>> {
        const HINT: &str = "for example /mnt/backups, s3://BUCKET/FOLDER?region=REGION&credentials=FILE, \
            gs://BUCKET/FOLDER?auth=role, or az://CONTAINER/FOLDER?account=ACCOUNT&auth=role";
        let Some(text) = self.service(value, at).map_err(|error| error.hint(HINT))? else { return Ok(None) };
        let checked = match Place::parse(&text) {
            _ if text.starts_with('/') => Ok(()),
            _ if !is_in_cloud(&text) => Err("it must begin with `/`, `s3://`, `gs://` or `az://`".to_owned()),
            Ok(place) if place.reads_deleted() => Err("`deleted=true` is only for reading an archive".to_owned()),
            parsed => parsed.map(drop),
        };
        checked.map(|()| Some(text)).map_err(|cause| self.error_at(at, format!("invalid address: {cause}")).hint(HINT))
    }

    /// Checks the conditions between the values of `backup:`. While it is off, all of them have their defaults.
    fn backup(&self, backup: &BackupConfig, given: &BTreeSet<String>) -> Checked<BackupConfig> {
        let refused = |what: &str, hint: &str| Err(self.document.key_error(&path(&["backup"]), what).hint(hint));
        let is_key = |file: &str| file.len() == 64 && file.bytes().all(|byte| byte.is_ascii_hexdigit());
        match (&backup.to, &backup.key_file, backup.encrypt) {
            (None, ..) if given.contains("backup.to") || *backup == BackupConfig::default() => {
                Ok(BackupConfig::default())
            }
            (None, ..) => refused("`backup.to` is missing", "add a directory or a bucket, or `to: off`"),
            (_, None, true) => refused(
                "`backup.key_file` is missing",
                "create a key with `openssl rand -hex 32`, or set `encrypt: false` for an unencrypted archive",
            ),
            (_, Some(_), false) => refused("the backup has a key, but `encrypt` is false", "remove one of the two"),
            (_, None, false) if backup.old_key_file.is_some() => {
                refused("an encrypted archive cannot continue without a key", "give `backup.to` a new address")
            }
            (_, Some(file), _) if is_key(file) || backup.old_key_file.as_deref().is_some_and(is_key) => {
                refused("the section contains a key instead of a path", "save the key in a file, and name that file")
            }
            _ => Ok(backup.clone()),
        }
    }

    /// Reads the address of a service; none for `off`.
    pub(super) fn service(&self, value: &Value, at: &[Step]) -> Checked<Option<String>> {
        match self.document.typed(value, at).as_ref() {
            // Parsers of YAML 1.1 turn `off` into this value.
            Value::Bool(false) => Ok(None),
            Value::String(text) if text == "off" => Ok(None),
            Value::String(text) => Ok(Some(text.clone())),
            other => Err(self.error_at(at, format!("expected an address, not {}", kind(other))).hint(SERVICE_HINT)),
        }
    }

    fn service_error(&self, at: &[Step], text: &str) -> SpecError {
        self.error_at(at, format!("`{text}` is not an IP address and port")).hint(SERVICE_HINT)
    }

    /// Checks the conditions between cluster-wide settings.
    fn check_shared(&self, top: &Mapping, settings: &Settings) -> Checked<()> {
        // While a leader answers lease reads, no other node may become the leader. This needs both other settings.
        if settings.lease_reads && !(settings.pre_vote && settings.check_quorum) {
            return Err(self
                .error_at(&path(&["raft", "lease_reads"]), "`lease_reads` needs `pre_vote` and `check_quorum`")
                .hint("enable both, or use `lease_reads: false`"));
        }
        let election = settings.election_timeout;
        let least = settings.heartbeat_interval.saturating_mul(HEARTBEATS_PER_ELECTION_MIN);
        if least > election {
            let is_stated = top.get("raft").is_some_and(|raft| raft.get("election_timeout").is_some());
            let key = if is_stated { "election_timeout" } else { "heartbeat_interval" };
            return Err(self
                .error_at(
                    &path(&["raft", key]),
                    format!(
                        "an election timeout of {} is less than {HEARTBEATS_PER_ELECTION_MIN} heartbeats of {}",
                        duration_text(election),
                        duration_text(settings.heartbeat_interval)
                    ),
                )
                .hint(format!(
                    "use election_timeout: {} or more, or heartbeat_interval: {} or less",
                    duration_text(least),
                    duration_text(election / HEARTBEATS_PER_ELECTION_MIN)
                )));
        }
        if settings.max_pending_bytes < value_room_bytes(settings) {
            let at = path(&["limits", "max_pending_bytes"]);
            return Err(self
                .error_at(&at, "`max_pending_bytes` is too small for a single value of `max_value_size`")
                .hint(format!("use at least {}", size_text(value_room_bytes(settings)))));
        }
        Ok(())
    }

    /// Checks that a segment has room for the longest value. `at`: path of the node's entry, or empty for all nodes.
    fn check_segments(&self, at: &[Step], own: &NodeConfig, settings: &Settings) -> Checked<()> {
        let least = value_room_bytes(settings);
        if own.storage.segment_size_bytes >= least {
            return Ok(());
        }
        let at = below(&below(at, "storage"), "segment_size");
        Err(self
            .error_at(&at, "a segment is too small for a single value of `limits.max_value_size`")
            .hint(format!("use at least {}, or a smaller `max_value_size`", size_text(least))))
    }

    /// A section of the mapping at `at`; none if it is missing or empty.
    fn section<'v>(&self, mapping: &'v Mapping, at: &[Step], name: &str) -> Checked<Option<&'v Mapping>> {
        match field(mapping, name) {
            None | Some(Value::Null) => Ok(None),
            Some(value) => {
                let keys: Vec<&str> = table::keys().into_iter().filter_map(|key| table::name_in(name, key)).collect();
                self.mapping(value, &below(at, name), &keys).map(Some)
            }
        }
    }

    /// Checks that a value is a mapping with no other keys than these.
    pub(super) fn mapping<'v>(&self, value: &'v Value, at: &[Step], keys: &[&str]) -> Checked<&'v Mapping> {
        let Value::Mapping(mapping) = value else {
            let what = match at.last() {
                None if value.is_null() => "the file is empty".to_owned(),
                None => format!("a cluster file must contain keys and values, not {}", kind(value)),
                Some(_) => format!("expected keys and values, not {}", kind(value)),
            };
            return Err(self.error_at(at, what).hint(match value.as_str().map(|text| (text, text.split_once(':'))) {
                Some((_, Some((key, value)))) if keys.contains(&key) => {
                    format!("missing space after the colon: `{key}: {}`", value.trim())
                }
                Some((name, None)) if keys == NODE_KEYS && is_name(name) => format!("use `name: {name}`"),
                _ => format!("use one of these keys: {}", keys.join(" ")),
            }));
        };
        for key in mapping.keys() {
            let Value::String(name) = key else {
                return Err(self.error_at(at, format!("expected a word as the key, not {}", kind(key))));
            };
            if !keys.contains(&name.as_str()) {
                let shown: String = name.chars().take(NAME_LENGTH_MAX).collect();
                let wrong = self.document.key_error(&below(at, name), format!("unknown key `{shown}`"));
                if name.contains(|one: char| one.is_whitespace() && one != ' ') {
                    return Err(wrong.hint("it contains a non-standard space: use plain ones"));
                }
                return Err(wrong.hint(match nearest(&name.to_ascii_lowercase(), keys.iter().copied()) {
                    Some(near) => format!("did you mean `{near}`?"),
                    None => format!("use one of these keys: {}", keys.join(" ")),
                }));
            }
        }
        Ok(mapping)
    }

    fn name(&self, value: &Value, at: &[Step], what: &str) -> Checked<String> {
        let name = self.scalar(value, at)?;
        if is_name(&name) {
            if value.is_string() {
                return Ok(name);
            }
            let wrong = self.error_at(at, format!("expected text, not {}", kind(value)));
            return Err(wrong.hint(format!("use quotes: `\"{name}\"`")));
        }
        let shown: String = name.chars().take(NAME_LENGTH_MAX).collect();
        let rule = format!("use 1 to {NAME_LENGTH_MAX} characters from a to z, 0 to 9 and -");
        let hint = name_meant(&name).map_or_else(|| rule.clone(), |meant| format!("did you mean `{meant}`? {rule}"));
        Err(self.error_at(at, format!("`{shown}` is not a valid {what} name")).hint(hint))
    }

    /// The text of a scalar, even if YAML reads it as a number or a truth value.
    fn scalar(&self, value: &Value, at: &[Step]) -> Checked<String> {
        match value {
            Value::String(text) => Ok(text.clone()),
            Value::Bool(_) | Value::Number(_) => Ok(self.document.typed_text(at)),
            Value::Null => {
                let wrong = self.error_at(at, "missing text");
                Err(wrong.hint("write it after the colon, or omit the key"))
            }
            other => Err(self.error_at(at, format!("expected text, not {}", kind(other)))),
        }
    }

    pub(super) fn boolean(&self, value: &Value, at: &[Step]) -> Checked<bool> {
        if let Value::Bool(truth) = self.document.typed(value, at).as_ref() {
            return Ok(*truth);
        }
        let wrong = self.error_at(at, format!("expected `true` or `false`, not {}", kind(value)));
        let meant = value.as_str().and_then(truth_meant).map_or_else(String::new, |truth| format!("use `{truth}`: "));
        Err(wrong.hint(format!("{meant}yes, no, on and off are ordinary words here")))
    }

    pub(super) fn word(&self, value: &Value, at: &[Step], to: &mut dyn Word, words: &[&str]) -> Checked<()> {
        let text = self.scalar(value, at)?;
        if words.contains(&text.as_str()) {
            to.choose(&text);
            return Ok(());
        }
        let shown: String = text.chars().take(NAME_LENGTH_MAX).collect();
        let wrong = self.error_at(at, format!("`{shown}` is not one of: {}", words.join(" ")));
        Err(match nearest(&text.to_ascii_lowercase(), words.iter().copied()) {
            Some(near) => wrong.hint(format!("did you mean `{near}`?")),
            None => wrong,
        })
    }

    fn duration(
        &self,
        value: &Value,
        at: &[Step],
        limits: &RangeInclusive<Duration>,
        default: Duration,
    ) -> Checked<Duration> {
        let text = self.quantity(value, at, "500ms")?;
        let span = parse_duration(&text)
            .map_err(|error| self.error_at(at, error.to_string()).hint("for example 500ms or 2s"))?;
        let limit = match span {
            _ if limits.contains(&span) => return Ok(span),
            _ if span < *limits.start() => format!("at least {:?}", limits.start()),
            _ => format!("at most {:?}", limits.end()),
        };
        let Some(Step::Key(name)) = at.last() else { unreachable!("a setting has a key") };
        let what = format!("the {} must be {limit}", name.replace('_', " "));
        Err(self.error_at(at, what).hint(format!("the default is {default:?}")))
    }

    pub(super) fn size(&self, value: &Value, at: &[Step], limits: &RangeInclusive<u64>) -> Checked<u64> {
        let text = self.quantity(value, at, "64MiB")?;
        let wrong = |what: String| self.error_at(at, what).hint("for example 64MiB or 512KiB");
        let size = parse_size(&text).map_err(|error| wrong(error.to_string()))?;
        if limits.contains(&size) {
            return Ok(size);
        }
        let (least, most) = (size_text(*limits.start()), size_text(*limits.end()));
        Err(self.error_at(at, format!("{text} is not between {least} and {most}")))
    }

    /// Reads a number within these limits. `things`: what it counts, for messages.
    fn count(&self, value: &Value, at: &[Step], limits: &RangeInclusive<u64>, things: &str) -> Checked<u64> {
        match self.document.typed(value, at).as_u64() {
            Some(count) if limits.contains(&count) => Ok(count),
            _ => {
                // A number in quotes or with separators is text in YAML.
                let digits = value.as_str().map(|text| text.replace(['_', ',', '\'', ' '], ""));
                let meant = digits.and_then(|digits| digits.parse::<u64>().ok());
                // 1e3 is no whole number in YAML.
                let whole = value.as_f64().and_then(|number| number.to_string().parse::<u64>().ok());
                let meant = meant.or(whole.filter(|count| limits.contains(count)));
                let hint = meant.map_or_else(|| "for example 100000".to_owned(), |count| format!("use {count}"));
                let what = format!("expected a number of {things} from {} to {}", limits.start(), limits.end());
                Err(self.error_at(at, what).hint(hint))
            }
        }
    }

    /// Reads the text of a number with a unit. A number without a unit is returned, too: the caller's parser has a
    /// better error for it.
    fn quantity(&self, value: &Value, at: &[Step], example: &str) -> Checked<String> {
        match value {
            Value::String(text) => Ok(text.clone()),
            Value::Number(_) => Ok(self.document.typed_text(at)),
            other => Err(self
                .error_at(at, format!("expected a number with a unit, not {}", kind(other)))
                .hint(format!("for example {example}"))),
        }
    }

    pub(super) fn error_at(&self, at: &[Step], what: impl Into<String>) -> SpecError {
        self.document.error_at(at, what)
    }
}

/// The keys of `mapping` that are in `names`, and the keys within their values, such as `storage` and `storage.sync`.
/// Each begins with `prefix`.
fn given_keys(mapping: &Mapping, names: &[&str], prefix: &str) -> BTreeSet<String> {
    let mut keys = BTreeSet::new();
    for (name, value) in names.iter().filter_map(|name| Some((name, field(mapping, name)?))) {
        keys.insert(format!("{prefix}{name}"));
        let below = value.as_mapping().into_iter().flat_map(Mapping::keys).filter_map(Value::as_str);
        keys.extend(below.map(|key| format!("{prefix}{name}.{key}")));
    }
    keys
}

/// Path of the entry of a node.
pub(super) fn entry_at(position: usize) -> Vec<Step> {
    vec![Step::Key("nodes".to_owned()), Step::Item(position)]
}

fn field<'v>(mapping: &'v Mapping, key: &str) -> Option<&'v Value> {
    mapping.get(key)
}

pub(super) fn path(keys: &[&str]) -> Vec<Step> {
    keys.iter().map(|key| Step::Key((*key).to_owned())).collect()
}

pub(super) fn below(at: &[Step], key: &str) -> Vec<Step> {
    let mut path = at.to_vec();
    path.push(Step::Key(key.to_owned()));
    path
}

/// An address as a YAML value. An IPv6 address needs quotes, because a bracket would begin a list.
fn in_yaml(address: &str) -> String {
    if address.starts_with('[') { format!("\"{address}\"") } else { address.to_owned() }
}

fn with_port(address: SocketAddr, port: u16) -> String {
    SocketAddr::new(address.ip(), port).to_string()
}

/// A name for the machine of a node, taken from its addresses.
fn machine_of(node: &NodeSpec) -> String {
    if let Some(host) = &node.host {
        return host.destination.clone();
    }
    let host = match (&node.own.advertise, node.own.listen) {
        (Some(advertise), _) => advertise.rsplit_once(':').map_or(advertise.as_str(), |(host, _)| host).to_owned(),
        (None, listen) => listen.map_or(Ipv4Addr::LOCALHOST.into(), |address| address.ip()).to_string(),
    };
    if is_loopback(host.trim_matches(['[', ']'])) { "localhost".to_owned() } else { host }
}

pub(super) fn kind(value: &Value) -> &'static str {
    match value {
        Value::Null => "nothing",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "text",
        Value::Sequence(_) => "a list",
        Value::Mapping(_) => "a mapping",
        Value::Tagged(_) => "a tagged value",
    }
}

#[cfg(test)]
mod tests {
    use raftctl_storage::layout::{HTTP_DEFAULT, NodeFile, OnCorruption, StorageSection, SyncMode};

    use super::super::read::{Source, check, parse};
    use super::super::{schema, tree};
    use super::*;
    use crate::make::{NewCluster, make};

    fn refused(text: &str) -> SpecError {
        match parse("f.yaml", text, None, &[]) {
            Err(error) => error,
            Ok(spec) => panic!("{text:?} was accepted as {spec:?}"),
        }
    }

    /// Invalid files, each with the place of the error, and words from its message and its hint.
    const BROKEN: &[(&str, &str, &str, &str)] = &[
        ("", "f.yaml:1:1", "the file is empty", "cluster nodes"),
        ("- a\n", "f.yaml:1:1", "not a list", "cluster nodes"),
        ("nodes: 3\n", "f.yaml:1:1", "`cluster` is missing", "cluster: demo"),
        ("cluster: demo\n", "f.yaml:1:1", "`nodes` is missing", "nodes: 3"),
        ("cluster: Demo\nnodes: 3\n", "f.yaml:1:10", "`Demo` is not a valid", "`demo`"),
        ("cluster: ../x\nnodes: 3\n", "f.yaml:1:10", "`../x` is not a valid", "a to z"),
        ("cluster: 7\nnodes: 3\n", "f.yaml:1:10", "not a number", "quotes"),
        ("cluster: demo\nnodes: 10\n", "f.yaml:2:8", "10 nodes", "1 to 9"),
        ("cluster: demo\nnodes: -1\n", "f.yaml:2:8", "-1 nodes", "1 to 9"),
        ("cluster: demo\nnodes: []\n", "f.yaml:2:8", "0 nodes", "1 to 9"),
        ("cluster: demo\nnods: 3\n", "f.yaml:2:1", "unknown key `nods`", "`nodes`"),
        ("cluster: demo\nnodes: 3\nnodes: 5\n", "f.yaml:3:1", "duplicate key `nodes`", "remove"),
        ("cluster: demo\nnodes: 3\n---\ncluster: b\n", "f.yaml:3:1", "second document", "own file"),
        ("cluster: demo\nnodes: [\n", "f.yaml:3:1", "not valid YAML", ""),
        ("cluster: demo\nnodes:\n  - nam: n1\n", "f.yaml:3:5", "unknown key `nam`", "`name`"),
        ("cluster: demo\nnodes:\n  - role: voter\n", "f.yaml:3:5", "no `name`", "name: n1"),
        ("cluster: demo\nnodes:\n  - name: leader\n", "f.yaml:3:11", "cannot be called", "current leader"),
        ("cluster: demo\nnodes:\n  - name: n1\n  - name: n1\n", "f.yaml:4:11", "duplicate node name", "line 3"),
        ("cluster: demo\nnodes:\n  - {name: a, role: votr}\n", "f.yaml:3:21", "`votr` is not one of", "`voter`"),
        (
            "cluster: demo\nnodes:\n  - {name: a, role: learner}\n",
            "f.yaml:2:1",
            "none of the nodes is a voter",
            "learner",
        ),
        (
            "cluster: demo\nnodes:\n  - name: a\n    listen: localhost:7101\n",
            "f.yaml:4:13",
            "not an IP address",
            "127.0.0.1:7101",
        ),
        (
            "cluster: demo\nnodes:\n  - name: a\n    listen: 0.0.0.0:7101\n",
            "f.yaml:4:13",
            "cannot connect to this address",
            "advertise",
        ),
        (
            "cluster: d\nnodes:\n  - name: a\n    listen: 127.0.0.1:7101\n  - name: b\n    listen: 127.0.0.1:7101\n",
            "f.yaml:6:13",
            "port 7101 is already used by `a`",
            "line 4",
        ),
        ("cluster: demo\nnodes: 3\nraft:\n  election_timeout: 500\n", "f.yaml:4:21", "`500` has no unit", "500ms"),
        ("cluster: demo\nnodes: 3\nraft:\n  heartbeat_interval: 101ms\n", "f.yaml:4:23", "less than 5", "505ms"),
        ("cluster: demo\nnodes: 3\nraft:\n  election_timeout: 2m\n", "f.yaml:4:21", "at most 60s", "500ms"),
        ("cluster: demo\nnodes: 3\nraft:\n  pre_vote: yes\n", "f.yaml:4:13", "`true` or `false`", "words"),
        (
            "cluster: demo\nnodes: 3\nraft:\n  pre_vote: false\n  lease_reads: true\n",
            "f.yaml:5:16",
            "needs `pre_vote`",
            "both",
        ),
        ("cluster: demo\nnodes: 3\nraft:\n  clock_drift: 21%\n", "f.yaml:4:16", "at most 20%", "1%"),
        ("cluster: demo\nnodes: 3\nraft:\n  clock_drift: 1\n", "f.yaml:4:16", "percentage", "1%"),
        ("cluster: demo\nnodes: 3\nstorage:\n  snapshot_every: 9\n", "f.yaml:4:19", "from 10 to", "100000"),
        ("cluster: demo\nnodes: 3\nstorage:\n  snapshot_every: 1e3\n", "f.yaml:4:19", "from 10 to", "use 1000"),
        ("cluster: demo\nnodes: 3\nstorage:\n  retain_entries: -9\n", "f.yaml:4:19", "from 0 to", "100000"),
        ("cluster: demo\nnodes: 3\nstorage:\n  on_corruption: recovr\n", "f.yaml:4:18", "recover refuse", "recover"),
        ("cluster: demo\nnodes: 3\nstorage:\n  segment_size: 64\n", "f.yaml:4:17", "no unit", "64MiB"),
        ("cluster: demo\nnodes: 3\nstorage:\n  segment_size: 1MiB\n", "f.yaml:4:17", "a segment is too small", "least"),
        ("cluster: demo\nnodes: 3\nhttp: localhost:80\n", "f.yaml:3:7", "not an IP address", "off"),
        ("cluster: demo\nnodes: 3\nhttp: 9100\n", "f.yaml:3:7", "not a number", "127.0.0.1:0"),
        (
            "cluster: demo\nnodes: 3\netcd: http://10.0.0.7:2379\n",
            "f.yaml:3:7",
            "must be encrypted",
            "https://10.0.0.7",
        ),
        ("cluster: demo\nnodes: 3\netcd: on\n", "f.yaml:3:7", "not an IP address", "off"),
        ("cluster: on\nnodes: 3\nraft:\n  pre_vote: On\n", "f.yaml:4:13", "`true` or `false`", "use `true`"),
        ("cluster: true\nnodes: 3\n", "f.yaml:1:10", "not a boolean", "`\"true\"`"),
        ("cluster: 1e3\nnodes: 3\n", "f.yaml:1:10", "not a number", "`\"1e3\"`"),
        ("cluster: demo\nnodes: 1e1\n", "f.yaml:2:8", "1e1 nodes", "1 to 9"),
        ("cluster: demo\nnodes: 3\nstorage:\n  segment_size: 1e8\n", "f.yaml:4:17", "`1e8` is not a valid", "64MiB"),
        ("cluster: demo\nnodes: 3\nstorage: {segment_size: 64M}\n", "f.yaml:3:25", "`64MiB`", "512KiB"),
        ("cluster: 1.5\nnodes: 3\n", "f.yaml:1:10", "`1.5` is not a valid", "`1-5`"),
        ("cluster: “demo”\nnodes: 3\n", "f.yaml:1:10", "is not a valid", "`demo`"),
        ("cluster:demo\n", "f.yaml:1:1", "not text", "`cluster: demo`"),
        ("cluster: demo\nnodes:\n\t- name: n1\n", "f.yaml:3:1", "with a tab", "write `  - name: n1`"),
        ("cluster: demo\nnodes:\n  - name: n1\n\t\trole: voter\n", "f.yaml:4:1", "with a tab", "`    role: voter`"),
        ("cluster: demo\nnodes:\n\u{a0} - name: n1\n", "f.yaml:3:1", "unknown key", "non-standard"),
        ("cluster:\u{a0}demo\nnodes: 3\n", "f.yaml:1:9", "non-standard space", "write `cluster: demo`"),
        ("cluster: demo.\nnodes: 3\n", "f.yaml:1:10", "is not a valid", "`demo`"),
        ("```yaml\ncluster: demo\n", "f.yaml:1:1", "Markdown", "remove"),
        ("cluster: demo\nnodes: [n1, n2]\n", "f.yaml:2:9", "not text", "`name: n1`"),
        ("CLUSTER: demo\nnodes: 3\n", "f.yaml:1:1", "unknown key", "`cluster`"),
        ("cluster: demo\nnodes:\n  - {name: a, role: Voter}\n", "f.yaml:3:21", "not one of", "`voter`"),
        ("cluster: demo\nnodes: 3\nhttp: [::1]:0\n", "f.yaml:3:7", "needs quotes", "`http: \"[::1]:0\"`"),
        ("cluster: demo\nnodes: 3\nlimits:\n  max_value_size: 1GiB\n", "f.yaml:4:19", "not between", ""),
        ("cluster: demo\nnodes: 3\nlimits: {max_value: 1MiB}\n", "f.yaml:3:10", "unknown key", "max_value_size"),
        ("cluster: demo\nnodes: ${NOBODY_SETS_IT}\n", "f.yaml:2:8", "`NOBODY_SETS_IT` is not set", "_IT:-VALUE}`"),
        ("x-a: &a {nams: n1}\ncluster: d\nnodes:\n- <<: *a\n", "f.yaml:1:10", "unknown key `nams`", "`name`"),
        ("cluster: d\nnodes: 3\n<<: 5\n", "f.yaml:3:5", "merges another mapping", "anchor"),
        ("cluster: d\nnodes: 3\nhttp: *x\n", "f.yaml:3:7", "unknown anchor", "`&NAME`"),
        ("cluster:\nnodes: 3\n", "f.yaml:1:9", "missing text", "after the colon"),
        (
            "cluster: d\nnodes:\n- {name: a, listen: 127.0.0.1:${P}$Q${R}, role: voter}\n",
            "f.yaml:3:21",
            "needs quotes",
            "listen: \"127.0.0.1:${P}$Q${R}\", role: voter}`",
        ),
    ];

    #[test]
    fn a_cluster_can_be_created_from_every_file_that_passes_the_check() {
        let place = tempfile::tempdir().unwrap();
        let file = place.path().join("f.yaml");
        let mut good = 0;
        for (number, host) in
            ["n1", "n_1.", "-", "a..b", "12", "ab:cd", "::1", "[::1]", "[ab]", "ä", "*"].iter().enumerate()
        {
            let text = format!("cluster: d\nnodes: [{{name: a, advertise: '{host}:7101'}}, {{name: b}}]\n");
            std::fs::write(&file, text).unwrap();
            let Ok(spec) = check(&Source::File(file.clone())) else { continue };
            let directory = place.path().join(number.to_string());
            let new_cluster = NewCluster::new(&directory, &spec, 1);
            make(&new_cluster).unwrap_or_else(|error| panic!("{host} is good, but {error}"));
            good += 1;
        }
        assert!((5..11).contains(&good), "{good} are good");
    }

    #[test]
    fn each_node_is_made_with_what_its_entry_says() {
        let text = "cluster: d\nnodes:\n- {name: a}\n- {name: b, http: off, etcd: off, storage: {retain_entries: 7}}\n\
                    etcd: 127.0.0.1:0\n";
        let spec = parse("f.yaml", text, None, &[]).unwrap();
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().join("d");
        make(&NewCluster::new(&directory, &spec, 1)).unwrap();
        let made = ["a", "b"].map(|name| NodeFile::read(&directory.join("nodes").join(name)).unwrap());
        let found = made.map(|file| (file.http.is_some(), file.etcd.is_some(), file.storage.retain_entries));
        assert_eq!(found, [(true, true, 20_000), (false, false, 7)]);
    }

    #[test]
    fn an_address_is_refused_with_the_line_as_it_should_be() {
        for (typed, meant) in [
            ("7301", "127.0.0.1:7301"),
            (":7301", "127.0.0.1:7301"),
            ("localhost:7301", "127.0.0.1:7301"),
            ("udp://192.0.2.7:7301", "192.0.2.7:7301"),
            ("192.0.2.7", "192.0.2.7:7101"),
            ("::1:7301", "\"[::1]:7301\""),
            ("[::1]:7301", "\"[::1]:7301\""),
        ] {
            let file = |listen: &str| format!("cluster: demo\nnodes:\n  - name: n1\n    listen: {listen}\n");
            let error = refused(&file(typed));
            assert_eq!(error.location(), "f.yaml:4:13", "{error}");
            let hint = error.hint.as_deref().unwrap_or_default();
            assert!(hint.contains(&format!("`listen: {meant}`")), "{typed}: {hint}");
            assert!(parse("f.yaml", &file(meant), None, &[]).is_ok(), "{meant}");
        }
    }

    #[test]
    fn every_broken_file_is_refused_at_its_place_with_a_hint() {
        for (text, place, what, hint) in BROKEN {
            let error = refused(text);
            assert_eq!(error.location(), *place, "{text:?}: {error}");
            assert!(error.what.contains(what), "{text:?}: {error}");
            assert!(error.hint.as_deref().unwrap_or("").contains(hint), "{text:?}: {error}");
        }
    }

    /// Words of messages about conditions between values, or about sizes: a schema cannot express them.
    const BEYOND_A_SCHEMA: &[&str] = &[
        "duplicate node name",
        "none of the nodes is a voter",
        "cannot connect to this address",
        "is already used by",
        "less than 5",
        "at most",
        "needs `pre_vote`",
        "a segment is too small",
        "not between",
        "is not set",
        "must be encrypted",
    ];

    #[test]
    fn the_schema_accepts_what_the_reader_accepts_and_refuses_what_one_value_shows_to_be_wrong() {
        let schema = schema::schema();
        let accepts = |text: &str| {
            let mut value = tree::read(text).ok()?;
            // Editors apply merge keys, too, before they use the schema.
            let is_merged = tree::merge(&mut value, &mut Vec::new()).is_ok();
            Some(is_merged && schema::accepts(&schema, &serde_json::to_value(value).unwrap()))
        };
        for (text, _, what, _) in BROKEN {
            let is_beyond = BEYOND_A_SCHEMA.iter().any(|words| what.contains(words));
            // None: the text is no YAML document.
            assert!(accepts(text).is_none_or(|accepted| accepted == is_beyond), "{text:?}");
        }
        let clusters = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../clusters");
        let files = std::fs::read_dir(clusters).unwrap().map(|entry| std::fs::read_to_string(entry.unwrap().path()));
        for text in files.map(Result::unwrap).chain([FULL.to_owned()]) {
            assert!(parse("f.yaml", &text, None, &[]).is_ok() && accepts(&text) == Some(true), "{text}");
        }
        let keys = table::keys();
        let described = |key: &&str| {
            let below = key.split('.').flat_map(|part| ["properties", part]);
            below.fold(&schema, |at, part| &at[part]).is_object()
        };
        assert!(keys.len() > 10 && keys.iter().all(described), "every key is described");
    }

    #[test]
    fn the_schema_has_the_keys_that_the_reader_takes() {
        let schema = schema::schema();
        let node = &schema["properties"]["nodes"]["anyOf"][1]["items"];
        for (part, keys) in [(&schema, TOP_KEYS), (node, NODE_KEYS)] {
            let described: BTreeSet<&str> =
                part["properties"].as_object().unwrap().keys().map(String::as_str).collect();
            assert_eq!(described, keys.iter().copied().collect());
        }
    }

    #[test]
    fn a_node_has_its_own_settings_and_otherwise_the_common_ones() {
        let all = "storage: {snapshot_every: 500, retain_entries: 7}\n";
        let text = |own: &str| format!("cluster: d\nnodes:\n- {{name: a}}\n- name: b\n  {own}\n{all}");
        let spec = |own: &str| parse("f.yaml", &text(own), None, &[]).unwrap();
        let own = spec("storage: {snapshot_every: 50}\n  http: off");
        assert_eq!((own.nodes[0].own.storage, own.nodes[0].own.http), (own.common.storage, own.common.http));
        assert_eq!((own.nodes[1].own.storage.snapshot_every, own.nodes[1].own.storage.retain_entries), (50, 7));
        assert_eq!((own.nodes[1].own.http, own.common.http), (None, Some(HTTP_DEFAULT)));
        assert!(own.sets(&own.nodes[1], "http") && !own.sets(&own.nodes[0], "http"));
        // Existing clusters have stored these keys, and edited files are compared with them, so the keys must not
        // change.
        let plain = spec("role: voter").facts();
        assert!(plain.keys().all(|key| !key.contains("storage") || key.starts_with("storage.")), "{plain:?}");
        assert_eq!(
            spec("storage: {snapshot_every: 500}").facts(),
            plain,
            "a default that the file names changes nothing"
        );
        let added: Vec<(String, String)> =
            own.facts().into_iter().filter(|(key, _)| !plain.contains_key(key)).collect();
        let expected = [("nodes.b.http", "off"), ("nodes.b.storage.snapshot_every", "50")];
        assert_eq!(added, expected.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let error = refused(&text("storage: {snapshot_every: 5}"));
        assert_eq!(error.location(), "f.yaml:5:29", "{error}");
    }

    #[test]
    fn nodes_of_one_machine_get_consecutive_etcd_ports() {
        let ports = |nodes: &str, port: u16| {
            let spec =
                parse("f.yaml", &format!("cluster: demo\nnodes: {nodes}\netcd: 127.0.0.1:{port}"), None, &[]).unwrap();
            let is_refused = refuse_shared_ports(&spec).is_err();
            let nodes = with_consecutive_etcd_ports(spec).nodes;
            (!is_refused).then(|| nodes.iter().map(|node| node.own.etcd.unwrap().port()).collect::<Vec<_>>())
        };
        assert_eq!(ports("3", 2379), Some(vec![2379, 2380, 2381]));
        assert_eq!(ports("2", 0), Some(vec![0, 0]));
        assert_eq!(ports("[{name: a}, {name: b, etcd: '127.0.0.1:9'}, {name: c}]", 2379), Some(vec![2379, 9, 2380]));
        assert_eq!(ports("[{name: a, host: h1}, {name: b, host: h2}]", 2379), Some(vec![2379, 2379]));
        assert_eq!(ports("[{name: a}, {name: b}, {name: c, etcd: '127.0.0.1:2380'}]", 2379), None);
        assert_eq!(ports("2", u16::MAX), None);
    }

    #[test]
    fn nodes_of_one_machine_need_ports_of_their_own_for_health_checks() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("f.yaml");
        let checked = |text: &str| {
            std::fs::write(&path, text).unwrap();
            check(&Source::File(path.clone()))
        };
        let fixed = "http: 127.0.0.1:9100\n";
        let error = checked(&format!("cluster: demo\nnodes: 3\n{fixed}")).unwrap_err();
        assert!(error.location().ends_with(":3:7"), "{error}");
        assert_eq!(error.hint.as_deref(), Some("use `http: 127.0.0.1:0`, so that each node gets a free port"));
        assert!(checked(&format!("cluster: demo\nnodes: 1\n{fixed}")).is_ok());
        let apart = "nodes:\n- {name: a, listen: 192.0.2.1:7101}\n- {name: b, listen: 192.0.2.2:7101}\n";
        assert!(checked(&format!("cluster: demo\n{apart}{fixed}")).is_ok(), "each has a machine of its own");
        let own = |second: u16| {
            let first = "{name: a, http: '127.0.0.1:9100'}";
            checked(&format!("cluster: demo\nnodes:\n- {first}\n- {{name: b, http: '0.0.0.0:{second}'}}\n"))
        };
        assert!(own(9101).is_ok());
        assert!(own(9100).unwrap_err().location().ends_with(":4:19"));
        let error = checked(&format!("cluster: demo\nnodes: 1\n{fixed}etcd: 127.0.0.1:9100\n")).unwrap_err();
        assert!(error.location().ends_with(":4:7") && error.what.contains("`http` and `etcd` of `n1`"), "{error}");
    }

    #[test]
    fn the_whole_message_shows_the_line() {
        let error = refused("cluster: demo\nnodes:\n  - name: n1\n    listn: 127.0.0.1:7101\n");
        let expected = "f.yaml:4:5: unknown key `listn`\n4 |     listn: 127.0.0.1:7101\n  |     ^^^^^\nhint: did you mean `listen`?";
        assert_eq!(error.to_string(), expected);
    }

    /// CPU time of this thread, which does not depend on the load of the machine.
    fn spent() -> Duration {
        let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
        time.try_into().expect("a thread's time is not negative")
    }

    /// Attack: cluster files with alias bombs, duplicate keys, many megabytes.
    #[test]
    fn hostile_texts_are_refused_quickly() {
        let mut aliases = "a: &a [x, x, x, x, x, x, x, x, x]\n".to_owned();
        for (new, old) in "bcdefghi".chars().zip("abcdefgh".chars()) {
            let row = vec![format!("*{old}"); 9].join(", ");
            aliases.push_str(&format!("{new}: &{new} [{row}]\n"));
        }
        let dashes = "- ".repeat(super::super::FILE_BYTES_MAX / 2);
        // Few aliases, but each repeats many values.
        let long = format!("x-a: &a [{}]\nx-b: [{}]\n", "x, ".repeat(200_000), "*a, ".repeat(50_000));
        let merged = format!("x-a: &a {{<<: [*a, *a]}}\n{aliases}");
        let variables = format!("cluster: d\nnodes: [{}]\n", "${A:-1}, ".repeat(5_000));
        for text in
            [aliases, long, merged, variables, "[".repeat(super::super::FILE_BYTES_MAX), "{a: ".repeat(100_000), dashes]
        {
            let before = spent();
            let error = refused(&text);
            assert!(error.to_string().len() < 2_000, "one short message: {}", error.what);
            assert!(error.at.is_some() && error.hint.is_some(), "a place and what to do: {error}");
            let cost = spent() - before;
            // Without optimization this takes a second; an unlimited expansion takes minutes.
            assert!(cost < Duration::from_secs(10), "{} took {cost:?}", error.what);
        }
    }

    #[test]
    fn options_override_the_file_and_their_errors_name_the_option() {
        let text = "cluster: demo\nnodes: 3\n";
        let set = |option: &str| parse("f.yaml", text, None, &[option.to_owned()]);
        let [sound, broken] = ["raft.pre_vote=True", "raft.pre_vote=truth"].map(|one| set(one).is_ok());
        assert!(sound && !broken, "the words are those of YAML");
        let spec = set("raft.election_timeout=2s").unwrap();
        assert_eq!(spec.settings.election_timeout, Duration::from_secs(2));
        assert_eq!((spec.common.http, set("http=off").unwrap().common.http), (Some(HTTP_DEFAULT), None));
        assert_eq!(set("http=[::1]:9100").unwrap().common.http, "[::1]:9100".parse().ok());
        assert_eq!(
            (spec.common.etcd, set("etcd=[::1]:2379").unwrap().nodes[2].own.etcd),
            (None, "[::1]:2379".parse().ok())
        );
        let error = set("raft.election_timeout=2").unwrap_err();
        assert_eq!(error.location(), "--set raft.election_timeout=2");
        let error = set("raft.election_timout=2s").unwrap_err();
        assert!(error.to_string().contains("unknown key `election_timout`"), "{error}");
        assert!(set("nodes=3").unwrap_err().to_string().contains("is not a valid key"));
        assert_eq!(parse("f.yaml", text, Some("other"), &[]).unwrap().cluster, "other");
        assert!(parse("f.yaml", text, Some("../x"), &[]).is_err());
    }

    const FULL: &str = "cluster: demo\nnodes:\n- name: n1\n  listen: '[::1]:7101'\n- name: n2\n  listen: 0.0.0.0:7102\n  advertise: n2.example:7102\n  role: learner\nhttp: off\nraft:\n  election_timeout: 1s\n  heartbeat_interval: 100ms\n  pre_vote: false\n  check_quorum: false\n  lease_reads: false\n  clock_drift: 0.5%\n  max_inflight_bytes: 2MiB\nstorage:\n  segment_size: 16MiB\n  sync: none\n  on_corruption: refuse\n  snapshot_every: 500\n  retain_entries: 0\n  keep_logs: 16MiB\nlimits:\n  max_value_size: 2MiB\n  max_pending_bytes: 8MiB\n  history_changes: 1000\n  history_bytes: 4GiB\n";

    #[test]
    fn a_full_file_is_read_as_written() {
        let spec = parse("f.yaml", FULL, None, &[]).unwrap();
        assert_eq!(spec.nodes[1].own.advertise.as_deref(), Some("n2.example:7102"));
        assert_eq!((spec.nodes.len(), spec.voters(), spec.common.http), (2, 1, None));
        let settings = Settings {
            election_timeout: Duration::from_secs(1),
            heartbeat_interval: Duration::from_millis(100),
            pre_vote: false,
            check_quorum: false,
            lease_reads: false,
            clock_drift_ppm: 5_000,
            max_inflight_bytes: 2 << 20,
            max_value_size: 2 << 20,
            max_pending_bytes: 8 << 20,
            history_changes: 1_000,
            history_bytes: 4 << 30,
        };
        assert_eq!(spec.settings, settings);
        assert_eq!(spec.common.keep_logs_bytes, 16 << 20);
        assert_eq!(
            spec.common.storage,
            StorageSection {
                segment_size_bytes: 16 << 20,
                sync: SyncMode::None,
                on_corruption: OnCorruption::Refuse,
                snapshot_every: 500,
                retain_entries: 0,
            }
        );
    }
}
