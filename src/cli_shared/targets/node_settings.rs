//! The settings of a node, and the source of each value.
//!
//! A flag wins over the environment, then come the cluster file, the values in the node's directory, and the default.
//! `resolve` is a function from these sources to values with origins; its callers read the sources and store new
//! values.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use raftctl_cluster::spec::{self, NodeConfig, NodeSpec, OF_NODE, Source, Spec};
use raftctl_diagnostic::{Code, Failure};
use raftctl_net::host_names::is_loopback;
use raftctl_storage::layout::{BackupConfig, EtcdAddress, NodeFile, ProgramCommand, StorageSection};
use serde::Serialize;

use crate::base::arguments::{self, Environment};
use crate::terminal::context::Context;

/// Default address to listen on: a free port that only this machine can reach.
const LISTEN_DEFAULT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// The settings that can be given to one node, each also as `RAFTCTL_NODE_<FLAG>`.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
#[group(id = "NodeSettings")]
#[command(next_help_heading = "Node settings (saved in the data directory)")]
pub struct NodeFlags {
    /// IP address and UDP port to listen on; port 0 picks a free port once [env: RAFTCTL_NODE_LISTEN]
    #[arg(long, value_name = "ADDRESS")]
    pub listen: Option<String>,

    /// Address for other nodes and clients, host:port [default: the listen address] [env: RAFTCTL_NODE_ADVERTISE]
    #[arg(long, value_name = "ADDRESS")]
    pub advertise: Option<String>,

    /// IP address and TCP port for health checks and metrics, or `off` [env: RAFTCTL_NODE_HTTP]
    #[arg(long, value_name = "ADDRESS")]
    pub http: Option<String>,

    /// IP address and TCP port for the etcd v3 API, with TLS unless on loopback, or `off` [env: RAFTCTL_NODE_ETCD]
    #[arg(long, value_name = "ADDRESS")]
    pub etcd: Option<String>,

    /// Command that runs your own program, for `raftctl call`, or `off` [env: RAFTCTL_NODE_PROGRAM]
    #[arg(long, value_name = "COMMAND")]
    pub program: Option<String>,

    /// Additional host name by which etcd clients reach the node, for its certificate; repeatable, or `off` [env:
    /// RAFTCTL_NODE_ETCD_NAME]
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    pub etcd_name: Vec<String>,

    /// Current address of a node that moved while there was no leader, or with --secret of each node; repeatable [env: RAFTCTL_NODE_PEER]
    #[arg(long, value_name = "NODE=HOST:PORT", value_delimiter = ',')]
    pub peer: Vec<String>,
}

impl NodeFlags {
    /// Reads the environment variables. `text` returns the value of a variable.
    pub fn from_variables(text: impl Fn(&str) -> Option<String>) -> NodeFlags {
        let hosts = text("RAFTCTL_NODE_ETCD_NAME");
        NodeFlags {
            listen: text("RAFTCTL_NODE_LISTEN"),
            advertise: text("RAFTCTL_NODE_ADVERTISE"),
            http: text("RAFTCTL_NODE_HTTP"),
            etcd: text("RAFTCTL_NODE_ETCD"),
            program: text("RAFTCTL_NODE_PROGRAM"),
            etcd_name: hosts.iter().flat_map(|text| text.split(',')).map(str::to_owned).collect(),
            peer: text("RAFTCTL_NODE_PEER").into_iter().collect(),
        }
    }

    pub fn in_environment(environment: &Environment) -> NodeFlags {
        NodeFlags::from_variables(|name| environment.node.get(name).cloned())
    }
}

/// The source of a value, the strongest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Origin {
    Flag,
    Environment,
    File,
    /// The value comes from `node.yaml`.
    ClusterRecord,
    Default,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Origin::Flag => "flag",
            Origin::Environment => "environment",
            Origin::File => "file",
            Origin::ClusterRecord => "remembered",
            Origin::Default => "default",
        })
    }
}

/// All sources with settings of one node.
#[derive(Clone, Copy, Debug)]
pub struct Sources<'a> {
    pub flags: &'a NodeFlags,
    pub environment: &'a NodeFlags,
    /// The cluster file, and its entry for this node.
    pub file: Option<(&'a Spec, &'a NodeSpec)>,
    /// None if the directory does not exist yet.
    pub remembered: Option<&'a NodeFile>,
}

/// The settings with which a node runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSettings {
    /// Port 0 only for a new directory: the code that creates the directory picks a port.
    pub listen: SocketAddr,
    pub advertise: String,
    /// None: not served. Port 0: a free port is picked at the first start, and kept.
    pub http: Option<SocketAddr>,
    /// Address for programs written for etcd, like `http`.
    pub etcd: Option<EtcdAddress>,
    /// The value of `etcd_name` in the cluster file. `other_hosts` reads the flag, which is stronger.
    pub etcd_names: Vec<String>,
    /// The user's program. If `origins` does not have the key `program`, no source sets it, and the one in the node's
    /// directory stays.
    pub program: Option<Box<ProgramCommand>>,
    /// Addresses of other nodes by name, if the user has set any.
    pub peers: BTreeMap<String, String>,
    pub storage: StorageSection,
    /// Bytes of older logs that the node keeps. As with `program`, the directory may know better.
    pub keep_logs_bytes: u64,
    /// The section of the cluster file. Without a file, the one in the directory stays.
    pub backup: Box<BackupConfig>,
    /// The sources by key, such as `storage.sync`.
    pub origins: BTreeMap<&'static str, Origin>,
}

/// Takes each value from the strongest source that has it.
///
/// # Errors
/// A value is not an address, or other nodes could not connect to the advertised one.
pub fn resolve(sources: &Sources<'_>) -> Result<NodeSettings, Failure> {
    let mut origins = BTreeMap::new();
    let (listen, origin) = listen(sources)?;
    origins.insert("listen", origin);
    let (advertise, origin) = advertise(sources, listen, origin)?;
    origins.insert("advertise", origin);
    let NodeConfig { http, etcd, etcd_names, program, storage, keep_logs_bytes, backup, .. } =
        table_settings(sources, &mut origins)?;
    let (peers, origin) = peers(sources)?;
    if !peers.is_empty() {
        origins.insert("peers", origin);
    }
    Ok(NodeSettings {
        listen,
        advertise,
        http,
        etcd,
        etcd_names,
        program,
        peers,
        storage,
        keep_logs_bytes,
        backup,
        origins,
    })
}

fn listen(sources: &Sources<'_>) -> Result<(SocketAddr, Origin), Failure> {
    let remembered = sources.remembered.map(|file| address(&file.listen, Origin::ClusterRecord)).transpose()?;
    let (mut listen, origin) = match (
        flag_or_variable(sources, |given| &given.listen),
        sources.file.and_then(|(_, node)| node.own.listen),
        remembered,
    ) {
        (Some((text, origin)), ..) => (address(text, origin)?, origin),
        (None, Some(listen), _) => (listen, Origin::File),
        (None, None, Some(listen)) => (listen, Origin::ClusterRecord),
        (None, None, None) => (LISTEN_DEFAULT, Origin::Default),
    };
    if let Some(remembered) = remembered.filter(|_| listen.port() == 0) {
        listen.set_port(remembered.port());
    }
    Ok((listen, origin))
}

fn address(text: &str, origin: Origin) -> Result<SocketAddr, Failure> {
    text.parse().map_err(|_| {
        let (host, port) =
            text.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).unwrap_or((text, "7101"));
        let fix = match is_loopback(host) {
            true => format!("use 127.0.0.1:{port}"),
            false => {
                format!("for example 127.0.0.1:{port}; for other machines, 0.0.0.0:{port} with --advertise HOST:{port}")
            }
        };
        Failure::new(Code::InvalidSettings, format!("cannot listen on `{text}` ({origin})"))
            .cause("it is not an IP address and port")
            .fix(fix)
    })
}

/// The advertised address. If it was never set, it follows the listen address; an address that the user once chose
/// stays.
fn advertise(sources: &Sources<'_>, listen: SocketAddr, listen_origin: Origin) -> Result<(String, Origin), Failure> {
    let file = sources.file.and_then(|(_, node)| node.own.advertise.as_ref());
    let remembered = sources.remembered.filter(|file| file.advertise != file.listen).map(|file| &file.advertise);
    let given = [
        (sources.flags.advertise.as_ref(), Origin::Flag),
        (sources.environment.advertise.as_ref(), Origin::Environment),
        (file, Origin::File),
        (remembered, Origin::ClusterRecord),
    ];
    if let Some((text, origin)) = given.into_iter().find_map(|(text, origin)| Some((text?, origin))) {
        let wrong = |cause| {
            Failure::new(Code::InvalidSettings, format!("cannot advertise `{text}` ({origin})"))
                .cause(cause)
                .fix("for example --advertise n1.example:7101")
        };
        // An address that an older version has saved may work as long as all nodes are on this machine.
        let check = if origin == Origin::ClusterRecord { arguments::endpoint } else { arguments::advertised };
        return check(text).map(|text| (text, origin)).map_err(wrong);
    }
    if listen.ip().is_unspecified() {
        return Err(Failure::new(Code::InvalidSettings, format!("other nodes cannot connect to {listen}"))
            .cause("it is a wildcard address")
            .fix("add --advertise HOST:PORT with an address that other nodes can reach"));
    }
    Ok((listen.to_string(), listen_origin))
}

/// The value of a flag, or else of its environment variable.
fn flag_or_variable<'a>(sources: &Sources<'a>, field: fn(&NodeFlags) -> &Option<String>) -> Option<(&'a str, Origin)> {
    let given = [(sources.flags, Origin::Flag), (sources.environment, Origin::Environment)];
    given.into_iter().find_map(|(given, origin)| Some((field(given).as_deref()?, origin)))
}

/// Takes each setting in `OF_NODE` from the strongest source that has it.
fn table_settings(sources: &Sources<'_>, origins: &mut BTreeMap<&'static str, Origin>) -> Result<NodeConfig, Failure> {
    let remembered = sources.remembered.map(NodeConfig::of);
    let weakest = if remembered.is_some() { Origin::ClusterRecord } else { Origin::Default };
    let mut own = remembered.unwrap_or_default();
    for setting in OF_NODE {
        let key = setting.key;
        let text = match key {
            "http" => flag_or_variable(sources, |given| &given.http),
            "etcd" => flag_or_variable(sources, |given| &given.etcd),
            "program" => flag_or_variable(sources, |given| &given.program),
            _ => None,
        };
        let file = sources.file.filter(|(spec, node)| spec.sets(node, key));
        let (wanted, origin) = match (text, file) {
            (Some((text, origin)), _) => (service_config(key, text, origin)?, origin),
            (None, Some((_, node))) => (node.own.clone(), Origin::File),
            (None, None) => {
                // Without a setting there is neither an etcd API nor a program, and nothing to show.
                let is_absent = match key {
                    "etcd" => own.etcd.is_none(),
                    "program" => own.program.is_none(),
                    "etcd_name" => true,
                    // It is in a file of its own, which stays.
                    "storage.keep_logs" => sources.remembered.is_some(),
                    _ => spec::is_of_backup(key),
                };
                if !is_absent {
                    origins.insert(key, weakest);
                }
                continue;
            }
        };
        // The node keeps a free port that it has picked; only `--http` with port 0 asks for another one.
        let is_picked = setting.matches(&own, &wanted) && setting.text(&own) != setting.text(&wanted);
        if is_picked && (origin == Origin::File || key == "etcd") {
            origins.insert(key, if origin == Origin::File { Origin::ClusterRecord } else { origin });
        } else {
            setting.copy(&mut own, &wanted);
            origins.insert(key, origin);
        }
    }
    Ok(own)
}

/// Reads the value of `--http`, `--etcd` or `--program` into a configuration.
fn service_config(key: &str, text: &str, origin: Origin) -> Result<NodeConfig, Failure> {
    let refused = |what: &str, cause: &str, example: &str| {
        Failure::new(Code::InvalidSettings, format!("cannot serve {what} on `{text}` ({origin})"))
            .cause(cause)
            .fix(format!("for example --{key} {example}, or --{key} off"))
    };
    let address = (text != "off").then_some(text);
    let mut own = NodeConfig::default();
    if key == "program" {
        own.program = address.map(|command| Box::new(ProgramCommand::here(command)));
    } else if key == "http" {
        let parsed = address.map(str::parse).transpose();
        own.http =
            parsed.map_err(|_| refused("health checks", "it is not an IP address and port", "127.0.0.1:7180"))?;
    } else {
        let parsed = address.map(str::parse::<EtcdAddress>).transpose();
        own.etcd = parsed.map_err(|error| refused("the etcd API", &error.to_string(), &error.instead()))?;
    }
    Ok(own)
}

/// The hosts that the node's certificate contains besides its addresses; none if no source has any.
///
/// # Errors
/// A certificate cannot contain one of them.
pub fn other_hosts(flags: &NodeFlags, environment: &NodeFlags) -> Result<Option<Vec<String>>, Failure> {
    let given = [(&flags.etcd_name, Origin::Flag), (&environment.etcd_name, Origin::Environment)];
    let Some((hosts, origin)) = given.into_iter().find(|(hosts, _)| !hosts.is_empty()) else { return Ok(None) };
    let host = |text: &String| {
        spec::certificate_host(text).ok_or_else(|| {
            Failure::new(Code::InvalidSettings, format!("invalid host `{text}` ({origin})"))
                .cause("a certificate contains host names and IP addresses, without ports")
                .fix("for example --etcd-name etcd.example, or --etcd-name off")
        })
    };
    hosts.iter().filter(|text| *text != "off").map(host).collect::<Result<_, _>>().map(Some)
}

/// The addresses of other nodes. Each comes from the strongest source that has it; the origin is the strongest of all.
fn peers(sources: &Sources<'_>) -> Result<(BTreeMap<String, String>, Origin), Failure> {
    let remembered = sources.remembered.map(|file| file.peers.clone()).unwrap_or_default();
    let in_file = sources.file.map(|(spec, own)| addresses_of_others(spec, own)).unwrap_or_default();
    let environment = named_addresses(&sources.environment.peer, Origin::Environment)?;
    let flags = named_addresses(&sources.flags.peer, Origin::Flag)?;
    let (mut peers, mut strongest) = (BTreeMap::new(), Origin::Default);
    let weakest_first = [
        (remembered, Origin::ClusterRecord),
        (in_file, Origin::File),
        (environment, Origin::Environment),
        (flags, Origin::Flag),
    ];
    for (addresses, origin) in weakest_first.into_iter().filter(|(addresses, _)| !addresses.is_empty()) {
        peers.extend(addresses);
        strongest = origin;
    }
    Ok((peers, strongest))
}

/// The nodes that have a fixed address in the cluster file.
fn addresses_of_others(spec: &Spec, own: &NodeSpec) -> BTreeMap<String, String> {
    let others = spec.nodes.iter().filter(|node| node.name != own.name);
    others.filter_map(|node| Some((node.name.clone(), fixed_address(node)?))).collect()
}

/// The address at which others reach this node, if the cluster file fixes it.
pub fn fixed_address(node: &NodeSpec) -> Option<String> {
    let listen = node.own.listen.filter(|listen| listen.port() != 0 && !listen.ip().is_unspecified());
    node.own.advertise.clone().or_else(|| listen.map(|listen| listen.to_string()))
}

/// Parses `n2=10.0.0.2:7101`; one text may contain several, separated by commas.
pub fn named_addresses(texts: &[String], origin: Origin) -> Result<BTreeMap<String, String>, Failure> {
    let texts = texts.iter().flat_map(|text| text.split(',')).map(str::trim).filter(|text| !text.is_empty());
    let read = |text: &str| {
        named_address(text).map_err(|cause| {
            Failure::new(Code::InvalidSettings, format!("invalid peer `{text}` ({origin})"))
                .cause(cause)
                .fix("for example --peer n2=10.0.0.2:7101")
        })
    };
    texts.map(read).collect()
}

fn named_address(text: &str) -> Result<(String, String), String> {
    let (name, address) = text.split_once('=').ok_or("it does not name the node")?;
    Ok((arguments::node_name(name)?, arguments::advertised(address)?))
}

impl NodeSettings {
    /// Whether the advertised address is the listen address with another port. Most likely the user has changed only
    /// one of the two: behind a NAT, the IP addresses differ, too.
    pub fn advertises_other_port(&self) -> bool {
        let advertised = self.advertise.parse::<SocketAddr>().ok();
        advertised.is_some_and(|address| address.ip() == self.listen.ip() && address.port() != self.listen.port())
    }

    /// The node's file with these settings in place of those in `file`.
    pub fn to_node_file(&self, file: &NodeFile) -> NodeFile {
        NodeFile {
            listen: self.listen.to_string(),
            advertise: self.advertise.clone(),
            http: self.http,
            etcd: self.etcd,
            peers: self.peers.clone(),
            storage: self.storage,
            ..file.clone()
        }
    }

    /// Each key with its value in the form of a cluster file, and its origin.
    pub fn lines(&self) -> Vec<(&'static str, String, Origin)> {
        let NodeSettings { http, etcd, storage, keep_logs_bytes, .. } = *self;
        let (etcd_names, program) = (self.etcd_names.clone(), self.program.clone());
        let own = NodeConfig {
            http,
            etcd,
            etcd_names,
            program,
            storage,
            keep_logs_bytes,
            backup: self.backup.clone(),
            ..NodeConfig::default()
        };
        let value = |key: &str| match key {
            "listen" => self.listen.to_string(),
            "advertise" => self.advertise.clone(),
            "peers" => {
                let peers = self.peers.iter().map(|(name, address)| format!("{name}={address}"));
                peers.collect::<Vec<_>>().join(",")
            }
            _ => {
                OF_NODE.iter().find(|setting| setting.key == key).map(|setting| setting.text(&own)).unwrap_or_default()
            }
        };
        self.origins.iter().map(|(key, origin)| (*key, value(key), *origin)).collect()
    }
}

/// Reads the cluster file, if there is one, and resolves all sources for the node called `name`, or the one in the
/// directory.
///
/// # Errors
/// As `resolve`; or the file cannot be used, or the file, the name and the directory belong to different nodes.
pub fn of_node(
    context: &Context,
    flags: &NodeFlags,
    file: Option<&Path>,
    name: Option<&str>,
    remembered: Option<&NodeFile>,
) -> Result<NodeSettings, Failure> {
    of_node_in(context, flags, read_file(file)?.as_ref(), name, remembered)
}

/// Reads the cluster file, if the user named one.
///
/// # Errors
/// The file cannot be used.
pub fn read_file(file: Option<&Path>) -> Result<Option<Spec>, Failure> {
    let spec = file.map(|path| spec::read(&Source::File(path.to_path_buf()), None, &[])).transpose();
    spec.map_err(|error| Failure::from(&error))
}

/// `of_node` with a cluster file that was read already.
///
/// # Errors
/// As `of_node`.
pub fn of_node_in(
    context: &Context,
    flags: &NodeFlags,
    spec: Option<&Spec>,
    name: Option<&str>,
    remembered: Option<&NodeFile>,
) -> Result<NodeSettings, Failure> {
    if let (Some(name), Some(known)) = (name, remembered.filter(|known| name != Some(known.name.as_str()))) {
        return Err(Failure::new(Code::InvalidSettings, format!("this directory does not belong to {name}"))
            .cause(format!("node.yaml says that it belongs to {} of cluster {}", known.name, known.cluster))
            .fix("omit --name, or choose another --data-dir"));
    }
    if let (Some(spec), Some(known)) = (spec, remembered)
        && spec.cluster != known.cluster
    {
        return Err(Failure::new(Code::InvalidSettings, "the cluster file does not match this node")
            .cause(format!("the file describes {}, the directory belongs to {}", spec.cluster, known.cluster))
            .fix("use the file and the directory of the same cluster"));
    }
    let name = name.or(remembered.map(|known| known.name.as_str()));
    let file = match (spec, name) {
        (Some(spec), Some(name)) => Some((spec, node_in(spec, name)?)),
        (Some(_), None) => {
            return Err(
                Failure::new(Code::InvalidSettings, "ambiguous node: the cluster file lists several").fix("add --name")
            );
        }
        (None, _) => None,
    };
    resolve(&Sources { flags, environment: &NodeFlags::in_environment(&context.environment), file, remembered })
}

fn node_in<'a>(spec: &'a Spec, name: &str) -> Result<&'a NodeSpec, Failure> {
    spec.nodes.iter().find(|node| node.name == name).ok_or_else(|| {
        let names: Vec<&str> = spec.nodes.iter().map(|node| node.name.as_str()).collect();
        Failure::new(Code::InvalidSettings, format!("the cluster file has no node `{name}`"))
            .cause(format!("the nodes in it are: {}", names.join(" ")))
            .fix("use --name with one of these")
    })
}

#[cfg(test)]
mod tests {
    use core::cell::RefCell;

    use clap::Args as _;
    use raftctl_raft::{ClusterId, NodeId};
    use raftctl_storage::SyncMode;
    use raftctl_storage::layout::HTTP_DEFAULT;

    use super::*;

    fn remembered(listen: &str, advertise: &str) -> NodeFile {
        NodeFile {
            cluster: "demo".to_owned(),
            cluster_id: ClusterId(7),
            id: NodeId(1),
            name: "n1".to_owned(),
            listen: listen.to_owned(),
            advertise: advertise.to_owned(),
            http: None,
            etcd: None,
            peers: BTreeMap::new(),
            storage: StorageSection { sync: SyncMode::None, ..StorageSection::default() },
        }
    }

    fn given(listen: Option<&str>, advertise: Option<&str>) -> NodeFlags {
        NodeFlags { listen: listen.map(str::to_owned), advertise: advertise.map(str::to_owned), ..NodeFlags::default() }
    }

    fn spec(text: &str) -> Spec {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("f.yaml");
        std::fs::write(&path, text).unwrap();
        spec::read(&Source::File(path), None, &[]).unwrap()
    }

    #[test]
    fn every_flag_has_its_variable_and_every_setting_without_a_section_has_a_flag() {
        let asked = RefCell::new(Vec::new());
        NodeFlags::from_variables(|name| {
            asked.borrow_mut().push(name.to_owned());
            None
        });
        let command = NodeFlags::augment_args(clap::Command::new("node"));
        let mut flags = Vec::new();
        for flag in command.get_arguments() {
            let name = flag.get_long().unwrap();
            let variable = format!("RAFTCTL_NODE_{}", name.replace('-', "_").to_uppercase());
            assert!(flag.get_help().unwrap().to_string().ends_with(&format!("[env: {variable}]")), "--{name}");
            assert!(asked.borrow().contains(&variable), "{variable}");
            flags.push(name);
        }
        assert_eq!(asked.borrow().len(), flags.len());
        assert!(
            OF_NODE.iter().all(|setting| setting.key.contains('.') || flags.contains(&&*setting.key.replace('_', "-")))
        );
    }

    #[test]
    fn each_value_comes_from_the_strongest_source_that_has_one() {
        let nothing = NodeFlags::default();
        let known = remembered("127.0.0.1:7101", "127.0.0.1:7101");
        let spec =
            spec("cluster: demo\nnodes: [{name: n1, listen: '127.0.0.2:7102'}]\nstorage: {snapshot_every: 50}\n");
        let file = Some((&spec, &spec.nodes[0]));
        let (flags, environment) = (given(Some("127.0.0.4:7104"), None), given(Some("127.0.0.3:7103"), None));
        let all = Sources { flags: &flags, environment: &environment, file, remembered: Some(&known) };
        let listen = |sources: Sources<'_>| {
            let found = resolve(&sources).unwrap();
            (found.listen.port(), found.origins["listen"])
        };
        assert_eq!(listen(all), (7104, Origin::Flag));
        let all = Sources { flags: &nothing, ..all };
        assert_eq!(listen(all), (7103, Origin::Environment));
        let all = Sources { environment: &nothing, ..all };
        assert_eq!(listen(all), (7102, Origin::File));
        assert_eq!(listen(Sources { file: None, ..all }), (7101, Origin::ClusterRecord));
        assert_eq!(listen(Sources { file: None, remembered: None, ..all }), (0, Origin::Default));

        let found = resolve(&all).unwrap();
        assert_eq!((found.storage.snapshot_every, found.origins["storage.snapshot_every"]), (50, Origin::File));
        let own =
            self::spec("cluster: demo\nnodes: [{name: n1, http: off, storage: {snapshot_every: 60}}, {name: n2}]\n");
        let of = |node: usize| resolve(&Sources { file: Some((&own, &own.nodes[node])), ..all }).unwrap();
        assert_eq!((of(0).storage.snapshot_every, of(0).origins["http"]), (60, Origin::File));
        assert_eq!(of(1).origins["storage.snapshot_every"], Origin::ClusterRecord);
        assert_eq!((found.storage.sync, found.origins["storage.sync"]), (SyncMode::None, Origin::ClusterRecord));
        assert!(found.lines().contains(&("storage.sync", "none".to_owned(), Origin::ClusterRecord)));
        assert_eq!(found.to_node_file(&known).listen, "127.0.0.2:7102");
    }

    #[test]
    fn health_checks_stay_at_the_port_that_was_picked_and_can_be_switched_off() {
        let nothing = NodeFlags::default();
        let picked = "127.0.0.1:7180".parse().ok();
        let known = NodeFile { http: picked, ..remembered("127.0.0.1:7101", "127.0.0.1:7101") };
        let spec = spec("cluster: demo\nnodes: 1\nhttp: 127.0.0.1:0\n");
        let file = Some((&spec, &spec.nodes[0]));
        let of = |http: Option<&str>, file, remembered| {
            let flags = NodeFlags { http: http.map(str::to_owned), ..NodeFlags::default() };
            resolve(&Sources { flags: &flags, environment: &nothing, file, remembered }).map(|found| found.http)
        };
        assert_eq!(of(None, file, Some(&known)).unwrap(), picked);
        assert_eq!(of(None, None, Some(&known)).unwrap(), picked);
        assert_eq!(of(None, None, None).unwrap(), Some(HTTP_DEFAULT));
        assert_eq!(of(Some("off"), file, Some(&known)).unwrap(), None);
        assert_eq!(of(Some("7180"), None, None).unwrap_err().code, Code::InvalidSettings);
    }

    /// Reported for Kubespray: https://github.com/kubernetes-sigs/kubespray/issues/2231
    #[test]
    fn a_certificate_can_name_other_hosts() {
        let given = |names: &[&str]| NodeFlags {
            etcd_name: names.iter().map(|name| (*name).to_owned()).collect(),
            ..NodeFlags::default()
        };
        let of = |flags: &[&str], environment: &[&str]| {
            other_hosts(&given(flags), &given(environment)).map_err(|error| error.code)
        };
        let hosts = |names: &[&str]| Ok(Some(given(names).etcd_name));
        assert_eq!(of(&[], &[]), Ok(None));
        assert_eq!(of(&["etcd.example", "fd00:0::1"], &["other"]), hosts(&["etcd.example", "fd00::1"]));
        assert_eq!(of(&[], &["other"]), hosts(&["other"]));
        assert_eq!(of(&["off"], &["other"]), hosts(&[]));
        for wrong in ["etcd.example:2379", "https://etcd.example", "*.example", ""] {
            assert_eq!(of(&[wrong], &[]), Err(Code::InvalidSettings), "{wrong}");
        }
    }

    #[test]
    fn the_etcd_api_keeps_its_port_and_is_plain_on_this_machine_only() {
        let nothing = NodeFlags::default();
        let plain = remembered("127.0.0.1:7101", "127.0.0.1:7101");
        let picked = NodeFile { etcd: "127.0.0.1:20379".parse().ok(), ..plain.clone() };
        let of = |text: Option<&str>, known: &NodeFile| {
            let flags = NodeFlags { etcd: text.map(str::to_owned), ..NodeFlags::default() };
            resolve(&Sources { flags: &flags, environment: &nothing, file: None, remembered: Some(known) })
        };
        assert_eq!(of(None, &plain).unwrap().etcd, None);
        assert!(!of(None, &plain).unwrap().origins.contains_key("etcd"), "no source sets it");
        assert_eq!(of(None, &picked).unwrap().etcd, picked.etcd);
        assert_eq!(of(Some("127.0.0.1:0"), &picked).unwrap().etcd, picked.etcd, "port 0 is the one that was picked");
        assert_eq!(of(Some("[::1]:0"), &picked).unwrap().etcd, "[::1]:0".parse().ok());
        assert_eq!(of(Some("off"), &picked).unwrap().to_node_file(&picked).etcd, None);
        let spec = spec("cluster: demo\nnodes: [{name: n1}, {name: n2, etcd: off}]\netcd: 127.0.0.1:0\n");
        let by_file = |node: usize| {
            let file = Some((&spec, &spec.nodes[node]));
            let found = resolve(&Sources { flags: &nothing, environment: &nothing, file, remembered: Some(&picked) });
            found.map(|found| (found.etcd, found.origins["etcd"])).unwrap()
        };
        assert_eq!([by_file(0), by_file(1)], [(picked.etcd, Origin::ClusterRecord), (None, Origin::File)]);
        assert!(of(Some("https://127.0.0.1:0"), &picked).unwrap().etcd.is_some_and(|address| address.port() == 0));
        for refused in ["http://10.0.0.1:2379", "localhost:2379", "2379", ""] {
            assert_eq!(of(Some(refused), &plain).unwrap_err().code, Code::InvalidSettings, "{refused}");
        }
        let plainly = of(Some("http://10.0.0.1:2379"), &plain).unwrap_err();
        assert!(plainly.fix_text().contains("--etcd https://10.0.0.1:2379"));
    }

    #[test]
    fn the_address_of_each_peer_comes_from_the_strongest_source_that_has_it() {
        let nothing = NodeFlags::default();
        let peers = |texts: &[&str]| NodeFlags {
            peer: texts.iter().map(|text| (*text).to_owned()).collect(),
            ..NodeFlags::default()
        };
        let known = NodeFile {
            peers: [("n2", "a:1"), ("n3", "a:1"), ("n4", "a:1"), ("n5", "a:1")]
                .map(|(n, a)| (n.into(), a.into()))
                .into(),
            ..remembered("127.0.0.1:7101", "127.0.0.1:7101")
        };
        let spec = spec(
            "cluster: demo\nnodes:\n- {name: n1}\n- {name: n2, listen: '127.0.0.2:2'}\n- {name: n3, listen: '127.0.0.3:3'}\n\
             - {name: n4, listen: '0.0.0.0:4', advertise: 'b:2'}\n- {name: n6}\n",
        );
        let (flags, environment) = (peers(&["n2=d:4"]), peers(&["n2=c:3,n3=c:3"]));
        let file = Some((&spec, &spec.nodes[0]));
        let all = Sources { flags: &flags, environment: &environment, file, remembered: Some(&known) };
        let found = resolve(&all).unwrap();
        assert!(found.lines().contains(&("peers", "n2=d:4,n3=c:3,n4=b:2,n5=a:1".to_owned(), Origin::Flag)));
        assert_eq!(found.to_node_file(&known).peers, found.peers);
        for wrong in ["d:4", "n2=d", "n2", "=d:4", "N 2=d:4"] {
            let flags = peers(&[wrong]);
            let refused =
                resolve(&Sources { flags: &flags, environment: &nothing, file: None, remembered: Some(&known) });
            assert_eq!(refused.unwrap_err().code, Code::InvalidSettings, "{wrong}");
        }
    }

    #[test]
    fn the_advertised_address_follows_the_listen_address_unless_the_user_chose_it() {
        let nothing = NodeFlags::default();
        let moved = given(Some("10.0.0.7:0"), None);
        let of = |known: &NodeFile, flags: &NodeFlags| {
            let sources = Sources { flags, environment: &nothing, file: None, remembered: Some(known) };
            resolve(&sources).map(|found| found.advertise)
        };
        let plain = remembered("127.0.0.1:7101", "127.0.0.1:7101");
        assert_eq!(of(&plain, &moved).unwrap(), "10.0.0.7:7101", "port 0 is the one that was picked");
        let chosen = remembered("127.0.0.1:7101", "n1.example:7101");
        assert_eq!(of(&chosen, &moved).unwrap(), "n1.example:7101");
        let has_other_port = |listen: &str, advertise: &str| {
            let known = remembered(listen, advertise);
            let sources = Sources { flags: &nothing, environment: &nothing, file: None, remembered: Some(&known) };
            resolve(&sources).unwrap().advertises_other_port()
        };
        assert!(has_other_port("127.0.0.1:7102", "127.0.0.1:7101"));
        assert!(
            !has_other_port("10.0.0.7:7102", "192.0.2.7:7101") && !has_other_port("127.0.0.1:7101", "localhost:7102")
        );
        let everywhere = given(Some("0.0.0.0:7101"), None);
        assert_eq!(of(&chosen, &everywhere).unwrap(), "n1.example:7101");
        assert_eq!(of(&plain, &everywhere).unwrap_err().code, Code::InvalidSettings);
        assert_eq!(of(&plain, &given(Some("localhost:7101"), None)).unwrap_err().code, Code::InvalidSettings);
        assert_eq!(of(&plain, &given(None, Some("n1"))).unwrap_err().code, Code::InvalidSettings);
    }
}
