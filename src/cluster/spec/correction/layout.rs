//! Moves the values of a guessed cluster file to the keys that were probably meant. No file may use the names that this
//! module recognises.

use std::net::IpAddr;

use raftctl_net::host_names::is_loopback;
use serde_yaml::{Mapping, Value};

use super::super::locate::Step;
use super::super::read::{EXTENSION, nearest};
use super::super::walk::{NODE_KEYS, TOP_KEYS, below, entry_at, path};
use super::super::{NODES_MAX, port_in, table};
use super::{DEFAULT_NAME, DEFAULT_NODES, Draft, last_key, text_of};

/// Keys, each with the names that users guess for it.
type Guesses = &'static [(&'static str, &'static [&'static str])];

const COUNTS: &[&str] = &["size", "count", "replicas", "node_count", "num_nodes", "cluster_size"];

const TOP_GUESSES: Guesses = &[
    ("cluster", &["name", "cluster_name", "cluster_id", "id"]),
    ("nodes", &["members", "peers", "servers", "instances", "services", "hosts", "voters", "ports"]),
    ("nodes", &["initial_cluster"]),
    ("nodes", COUNTS),
    ("raft.heartbeat_interval", &["heartbeat"]),
    ("raft.election_timeout", &["election"]),
];

const NODE_GUESSES: Guesses = &[
    ("name", &["id", "node", "node_id", "node_name"]),
    ("listen", &["addr", "address", "bind", "endpoint", "url", "port", "ports"]),
    ("host", &["ip", "hostname"]),
    ("role", &["suffrage"]),
    ("http", &["http_port", "http_addr", "http_address"]),
];

/// Keys below which users expect the top-level ones.
const WRAPPERS: &[&str] = &["cluster", "metadata", "spec", "settings", "config", "options", "timeouts"];

/// The lowest number in a list of nodes that is taken for a port, and not for an id.
const PORT_MIN: u64 = 1024;

/// A value of the user's file.
struct Entry {
    source: Vec<Step>,
    /// Its key in a valid file, such as `raft.pre_vote`; none if there is no such key.
    key: Option<&'static str>,
    value: Value,
}

impl Entry {
    fn is_in_place(&self) -> bool {
        self.key.is_some_and(|key| self.source == steps(key))
    }
}

impl Draft {
    /// Fills the draft with the values of the user's file.
    pub(super) fn arrange(&mut self, file: &Value) {
        // A key may be in a part that could not be read.
        let is_whole = self.correction.left_out.is_empty();
        let mut entries = top_entries(file, &[]);
        if file.is_sequence() {
            entries.push(Entry { source: Vec::new(), key: Some("nodes"), value: file.clone() });
        }
        // Of two values for one key, the first one stays. A list of nodes says more than their number.
        entries.sort_by_key(|entry| (entry.key == Some("nodes") && entry.value.is_number(), !entry.is_in_place()));
        let has_stray_limit = entries.iter().any(|entry| last_key(&entry.source) == "prefixes")
            || file["clients"].get("prefixes").is_some_and(|limit| !limit.is_mapping());
        self.value["cluster"] = DEFAULT_NAME.into();
        self.value["nodes"] = DEFAULT_NODES.into();
        for entry in entries {
            let Some(key) = self.accept(&entry, &[], entry.is_in_place()) else { continue };
            let value = if key == "nodes" { self.nodes(&entry) } else { entry.value };
            match key.split_once('.') {
                Some((section, name)) if self.value[section].is_mapping() || self.value[section].is_null() => {
                    self.value[section][name] = value;
                }
                None if !self.value[key].is_mapping() => self.value[key] = value,
                // The file has both a setting of a section, and a plain value in place of that section.
                _ => self.leave_out(&entry.source),
            }
        }
        for key in ["cluster", "nodes"] {
            if is_whole && !self.has(&steps(key)) {
                self.note(&[], format!("`{key}` is missing"));
            }
        }
        // The client to which these prefixes belong would get all keys.
        if has_stray_limit {
            self.note(&steps("clients"), "`prefixes` should be indented under its client");
            self.remove(&steps("clients"));
        }
    }

    /// Notes what is wrong with the key of an entry. Returns its key below `above`; none if it is left out.
    fn accept(&mut self, entry: &Entry, above: &[Step], is_in_place: bool) -> Option<&'static str> {
        let typed = last_key(&entry.source);
        let target = |key| [above, &steps(key)].concat();
        let Some(key) = entry.key.filter(|key| !self.has(&target(*key))) else {
            let mistake = if is_in_place { "another key also sets" } else { "unknown key" };
            self.note(&entry.source, format!("{mistake} `{typed}`"));
            self.leave_out(&entry.source);
            return None;
        };
        if !is_in_place {
            let mistake = match key.split_once('.') {
                Some((section, name)) => format!("`{typed}` should be `{name}` under `{section}`"),
                None if typed == key => format!("`{key}` should be a top-level key"),
                None => format!("`{typed}` should be `{key}`"),
            };
            self.note(&entry.source, mistake);
        }
        self.sources.push((target(key), entry.source.clone()));
        Some(key)
    }

    fn has(&self, at: &[Step]) -> bool {
        self.sources.iter().any(|(own, _)| own == at)
    }

    fn nodes(&mut self, Entry { source, value, .. }: &Entry) -> Value {
        let item = |(position, item)| ([source, &[Step::Item(position)][..]].concat(), None, item);
        let items: Vec<(Vec<Step>, Option<&Value>, &Value)> = match value {
            Value::Sequence(items) if items.len() <= NODES_MAX => items.iter().enumerate().map(item).collect(),
            Value::Mapping(named) if named.len() <= NODES_MAX => {
                self.note(source, "the nodes should be a list, with a `name` for each");
                named.iter().map(|(name, node)| (below_key(source, name), Some(name), node)).collect()
            }
            Value::String(list) if list.contains(',') => {
                self.note(source, "the nodes should be a list, with a `name` for each");
                let value = list.split(',').map(|node| Value::from(node.trim())).collect();
                return self.nodes(&Entry { source: source.clone(), key: None, value });
            }
            _ => return value.clone(),
        };
        items.into_iter().enumerate().map(|(position, (at, name, node))| self.node(position, &at, name, node)).collect()
    }

    fn node(&mut self, position: usize, source: &[Step], name: Option<&Value>, value: &Value) -> Value {
        const NOT_A_NODE: &str = "a node should have keys, such as `name` and `listen`";
        let only_key =
            value.as_mapping().filter(|keys| keys.len() == 1 && name.is_none()).and_then(|keys| keys.iter().next());
        if let Some((name, value)) = only_key.filter(|(key, _)| node_key(key).is_none()) {
            self.note(source, NOT_A_NODE);
            return self.node(position, &below_key(source, name), Some(name), value);
        }
        let at = entry_at(position);
        self.sources.push((at.clone(), source.to_vec()));
        let mut node = Value::from(Mapping::new());
        node["name"] = name.cloned().unwrap_or_else(|| format!("n{}", position + 1).into());
        let Value::Mapping(keys) = value else {
            if name.is_none() {
                self.note(source, NOT_A_NODE);
            }
            let text = text_of(value).unwrap_or_default();
            match text.split_once('=') {
                Some((name, address)) => (node["name"], node["listen"]) = (name.into(), address.into()),
                None if value.is_null() => {}
                None if name.is_some() || is_address(&text) => node["listen"] = value.clone(),
                None => node["name"] = value.clone(),
            }
            return node;
        };
        let entry = |(key, value): (&Value, &Value)| Entry {
            source: below_key(source, key),
            key: node_key(key),
            value: published_port(value).filter(|_| key == "ports").unwrap_or_else(|| value.clone()),
        };
        let is_in_place = |entry: &Entry| entry.key == Some(last_key(&entry.source).as_str());
        let mut entries: Vec<Entry> = keys.iter().map(entry).collect();
        entries.sort_by_key(|entry| !is_in_place(entry));
        self.join_address(&mut entries);
        for entry in entries {
            let was_renamed = !is_in_place(&entry);
            let Some(key) = self.accept(&entry, &at, !was_renamed) else { continue };
            // A number is natural for `id` or `port`, so it is no second mistake.
            let meant = super::value_meant(&["nodes", "-", key], &entry.value);
            node[key] = meant.filter(|_| was_renamed && entry.value.is_number()).unwrap_or(entry.value);
        }
        if name.is_none() && !self.has(&below(&at, "name")) {
            self.note(source, "this node has no `name`");
        }
        node
    }

    /// Combines a host and a port into `listen`. `host` deploys over SSH, so it stays only if the user has written that
    /// key for another machine.
    fn join_address(&mut self, entries: &mut Vec<Entry>) {
        let is_port = |entry: &Entry| {
            entry.key == Some("listen") && text_of(&entry.value).is_some_and(|text| text.parse::<u16>().is_ok())
        };
        let is_host = |entry: &Entry| match entry.key {
            Some("listen") => !is_port(entry) && entry.value.as_str().is_some_and(|text| port_in(text).is_none()),
            key => key == Some("host"),
        };
        let Some(position) = entries.iter().position(is_host) else { return };
        let host = text_of(&entries[position].value).unwrap_or_default();
        let without_port = host.split_once(':').filter(|_| port_in(&host).is_some()).map_or(&*host, |(name, _)| name);
        let is_here = is_loopback(without_port) || host == "0.0.0.0";
        let is_for_ssh = last_key(&entries[position].source) == "host" && !is_here;
        match entries.iter().position(is_port) {
            Some(port) => {
                let port = &mut entries[port];
                let name = if host == "localhost" { "127.0.0.1" } else { host.rsplit('@').next().unwrap_or(&host) };
                port.value = format!("{name}:{}", text_of(&port.value).unwrap_or_default()).into();
                if is_for_ssh && name.parse::<IpAddr>().is_err() {
                    port.key = Some("advertise");
                }
                if !is_for_ssh {
                    let Entry { source, .. } = entries.remove(position);
                    self.note(&source, format!("`{}` should be part of `listen`", last_key(&source)));
                }
            }
            None if is_for_ssh => {}
            None if is_here && without_port == host && entries[position].key == Some("host") => {
                let Entry { source, .. } = entries.remove(position);
                self.note(&source, format!("a node on this machine needs no `{}`", last_key(&source)));
                self.leave_out(&source);
            }
            None => entries[position].key = Some("listen"),
        }
    }
}

/// The values in a mapping, and in its sections and wrappers.
fn top_entries(mapping: &Value, at: &[Step]) -> Vec<Entry> {
    let mut entries = Vec::new();
    let section = at.last().and_then(|_| nearest(&last_key(at).to_lowercase(), table::SECTIONS.into_iter()));
    for (typed, value) in mapping.as_mapping().into_iter().flatten() {
        if at.is_empty() && typed.as_str().is_some_and(|key| key.starts_with(EXTENSION)) {
            continue;
        }
        let (source, word) = (below_key(at, typed), snake_case(typed));
        let key = top_key(section, word.trim_end_matches("_ms"));
        let is_section = key.is_some_and(|key| table::SECTIONS.contains(&key));
        let has_count = key == Some("nodes") && COUNTS.iter().any(|count| value[*count].is_number());
        let is_wrapper = is_section || has_count || WRAPPERS.contains(&word.as_str());
        match value {
            Value::Mapping(_) if is_wrapper => entries.extend(top_entries(value, &source)),
            Value::Null if is_section => {}
            Value::Sequence(_) if key == Some("cluster") => {
                entries.push(Entry { source, key: Some("nodes"), value: value.clone() });
            }
            Value::Number(number) if word.ends_with("_ms") => {
                entries.push(Entry { source, key, value: format!("{number}ms").into() });
            }
            _ => entries.push(Entry { source, key, value: value.clone() }),
        }
    }
    entries
}

fn top_key(section: Option<&str>, word: &str) -> Option<&'static str> {
    let settings = table::keys();
    let in_section =
        |section: &str, name: &str| settings.iter().copied().find(|key| table::name_in(section, key) == Some(name));
    let misspelt = section.and_then(|section| {
        in_section(section, nearest(word, settings.iter().filter_map(|key| table::name_in(section, key)))?)
    });
    // Users put a whole cluster under `raft`, but the `size` under `storage` is no number of nodes.
    let may_be_top = section.is_none_or(|section| section == "raft");
    misspelt
        .or_else(|| settings.iter().copied().find(|key| *key == word))
        .or_else(|| table::SECTIONS.iter().find_map(|section| in_section(section, word)))
        .or_else(|| key_meant(word, TOP_KEYS, TOP_GUESSES).filter(|_| may_be_top))
        .or_else(|| nearest(word, ["name"].into_iter()).map(|_| "cluster").filter(|_| may_be_top))
}

fn node_key(typed: &Value) -> Option<&'static str> {
    let word = snake_case(typed);
    let short = ["raft_", "peer_", "listen_", "bind_"].iter().find_map(|prefix| word.strip_prefix(prefix));
    key_meant(short.unwrap_or(&word), NODE_KEYS, NODE_GUESSES)
}

fn key_meant(word: &str, keys: &[&'static str], guesses: Guesses) -> Option<&'static str> {
    let guessed = guesses.iter().find(|(_, others)| others.contains(&word)).map(|(key, _)| *key);
    guessed.or_else(|| nearest(word, keys.iter().copied()))
}

/// The only port in a list of Docker Compose, such as 7001 in `["7001:80"]`.
fn published_port(list: &Value) -> Option<Value> {
    let [only] = &list.as_sequence()?[..] else { return None };
    text_of(only)?.split(':').next()?.parse::<u16>().ok().map(Value::from)
}

fn is_address(text: &str) -> bool {
    text.contains(':') || text.parse::<IpAddr>().is_ok() || text.parse().is_ok_and(|port: u64| port >= PORT_MIN)
}

/// `clusterName` and `Cluster-Name` become `cluster_name`.
fn snake_case(key: &Value) -> String {
    let (mut word, mut is_after_lower) = (String::new(), false);
    for one in text_of(key).unwrap_or_default().trim().chars() {
        word.extend((is_after_lower && one.is_uppercase()).then_some('_'));
        word.push(if matches!(one, '-' | ' ') { '_' } else { one.to_ascii_lowercase() });
        is_after_lower = one.is_lowercase();
    }
    word
}

fn below_key(at: &[Step], key: &Value) -> Vec<Step> {
    below(at, &text_of(key).unwrap_or_default())
}

fn steps(key: &str) -> Vec<Step> {
    path(&key.split('.').collect::<Vec<_>>())
}
