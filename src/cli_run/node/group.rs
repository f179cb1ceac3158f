//! Reads the flags, the environment and the cluster file of a node with `--secret`.

use std::collections::BTreeMap;
use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::targets::node_settings::{self, NodeFlags, Sources};
use raftctl_cluster::spec::Spec;
use raftctl_diagnostic::{Code, Failure};
use raftctl_pods::channel::Secret;
use raftctl_pods::group::{Group, everywhere, has_ca_key, refuse_other_node, stateful_set};
use raftctl_pods::kubernetes::POD_PORT;

use super::{Args, cluster_of};

fn invalid(what: String) -> Failure {
    Failure::new(Code::InvalidSettings, what)
}

/// This node and its peers, and the node's settings with its addresses.
pub(super) fn parse(context: &Context, arguments: &Args, secret: &Path) -> Result<(Group, NodeFlags), Failure> {
    let regular_file = arguments.config.as_deref().filter(|path| path.is_file());
    let file_at_start = regular_file.and_then(|path| std::fs::read(path).ok());
    let mut file = match node_settings::read_file(arguments.config.as_deref()) {
        // Kubernetes stops a pod whose hook fails, and the file may be for a newer version by now.
        Err(_) if arguments.pre_stop => None,
        read => read?,
    };
    let cluster = cluster_of(context, file.as_ref()).to_owned();
    let mut flags = arguments.settings.clone();
    let environment = NodeFlags::in_environment(&context.environment);
    let host = rustix::system::uname().nodename().to_string_lossy().to_lowercase();
    let name = arguments.name.clone().unwrap_or_else(|| host.split('.').next().unwrap_or_default().to_owned());
    let set = arguments.stateful_set.as_deref().map(|set| stateful_set(set, &name, file.as_mut())).transpose()?;
    let listed = if set.is_some() { BTreeMap::new() } else { listed(file.as_ref(), &flags, &environment)? };
    let address = match &set {
        Some(set) => format!("{}:{POD_PORT}", set.host(&name)),
        None => listed.get(&name).cloned().ok_or_else(|| {
            let names: Vec<&str> = listed.keys().map(String::as_str).collect();
            invalid(format!("{name} is not in the list of peers"))
                .cause(format!(
                    "the list has: {}",
                    if names.is_empty() { "no node".to_owned() } else { names.join(" ") }
                ))
                .fix("list all nodes with --peer NODE=HOST:PORT or in --config FILE, and name this one with --name")
        })?,
    };
    let own = file.as_ref().and_then(|file| Some((file, file.nodes.iter().find(|node| node.name == name)?)));
    if environment.listen.is_none() && own.is_none_or(|(_, node)| node.own.listen.is_none()) {
        flags.listen.get_or_insert_with(|| everywhere(&address).to_string());
    }
    if environment.advertise.is_none() {
        flags.advertise.get_or_insert(address);
    }
    if let Some(set) = set.as_ref().filter(|_| flags.etcd_name.is_empty()) {
        flags.etcd_name = environment.etcd_name.iter().flat_map(|host| set.renamed_hosts(host)).collect();
        // Only etcd clients check these names, and the manifest sets the variable for them.
        if flags.etcd_name.iter().any(|host| host != "off") {
            let mut hosts = set.usual_hosts(&name, &std::fs::read_to_string("/etc/resolv.conf").unwrap_or_default());
            hosts.retain(|host| !flags.etcd_name.contains(host));
            flags.etcd_name.extend(hosts);
        }
    }
    refuse_other_node(&arguments.data_dir, &cluster, &name)?;
    let sources = Sources { flags: &flags, environment: &environment, file: own, remembered: None };
    let settings = node_settings::resolve(&sources)?;
    let secret = Secret::new(secret.to_path_buf(), &cluster);
    let directory = std::path::absolute(&arguments.data_dir).unwrap_or_else(|_| arguments.data_dir.clone());
    let was_voter = has_ca_key(&directory);
    let group = Group {
        cluster,
        name,
        directory,
        file,
        file_path: arguments.config.clone(),
        file_at_start,
        listen: settings.listen,
        advertise: settings.advertise,
        secret,
        set,
        was_voter,
        listed,
    };
    Ok((group, flags))
}

/// The addresses of all nodes. Flags win over the environment, and that wins over the file.
fn listed(
    file: Option<&Spec>,
    flags: &NodeFlags,
    environment: &NodeFlags,
) -> Result<BTreeMap<String, String>, Failure> {
    let nodes = || file.into_iter().flat_map(|file| &file.nodes);
    let mut listed: BTreeMap<String, String> =
        nodes().filter_map(|node| Some((node.name.clone(), node_settings::fixed_address(node)?))).collect();
    listed.extend(node_settings::named_addresses(&environment.peer, node_settings::Origin::Environment)?);
    listed.extend(node_settings::named_addresses(&flags.peer, node_settings::Origin::Flag)?);
    if let Some(node) = nodes().find(|node| !listed.contains_key(&node.name)) {
        return Err(invalid(format!("{} has no fixed address", node.name))
            .fix(format!("set its `advertise` in the cluster file, or add --peer {}=HOST:PORT", node.name)));
    }
    let is_unknown = |name: &&String| file.is_some() && nodes().all(|node| node.name != **name);
    match listed.keys().find(is_unknown) {
        Some(name) => Err(invalid(format!("the peer {name} is not in the cluster file")).fix("add it to `nodes`")),
        None => Ok(listed),
    }
}
