//! The JSON Schema of cluster files, for editors.
//!
//! It describes the allowed keys and the form of their values after merge keys were applied, as editors do. It does not
//! know the values of variables, or conditions between two values. So `cluster up` may still refuse a file that the
//! schema accepts, but it refuses every file that the schema refuses. Tests compare the schema with the parser.

use serde_json::{Map, Value, json};

use super::clients::{QUOTA_BYTES, ROLES};
use super::read::EXTENSION;
use super::table::{self, Described, SECTIONS, Slot};
use super::{MemberRole, NAME_LENGTH_MAX, NODES_MAX};

/// Keys of a cluster file that are not in the table of settings, each with the description that editors show.
const KEYS: &[(&str, &str)] = &[
    ("cluster", "Name of the cluster"),
    ("nodes", "Number of nodes, or a list of them"),
    ("nodes.name", "Name of the node; `leader` is reserved for the current leader"),
    ("nodes.host", "SSH destination of the machine that runs this node; without it, the node runs on this machine"),
    ("nodes.data_dir", "With `host`: directory of the node on that machine, instead of /var/lib/raftctl/CLUSTER"),
    ("nodes.listen", "IP address and UDP port; port 0 picks a free port once"),
    (
        "nodes.advertise",
        "host:port for other nodes and clients, if different from `listen`, which gets this port if it has none",
    ),
    ("nodes.role", "Voter, or learner: a learner has all data but no vote"),
    ("nodes.http", "Address for the health checks and metrics of this node, instead of the common one"),
    ("nodes.etcd", "Address for the etcd v3 API of this node, instead of the common one"),
    ("nodes.storage", "Storage settings of this node, if different from the others"),
    ("clients.role", "A reader can read, a client can also write, and an admin can also change the cluster"),
    ("clients.prefixes", "The client may use only keys that begin with one of these; without them, all keys"),
    ("clients.quota", "Size of the keys and values below its prefixes from which the client may add no data"),
    ("clients.backups", "Whether a client without prefixes may save backups and read the log"),
    ("clients.certificate_name", "The name in certificates of `client_ca`, if it is not that of the client"),
];

const DESTINATION: &str = r"^([A-Za-z0-9._]|\[)([A-Za-z0-9._@:/-]|\[|\])*$";
const ADDRESS: &str = r"^([0-9.]+|\[[0-9a-fA-F:.]+\]):[0-9]{1,5}$";
const ETCD_ADDRESS: &str = r"^(https?://)?([0-9.]+|\[[0-9a-fA-F:.]+\]):[0-9]{1,5}$";
const ENDPOINT: &str = r"^([A-Za-z0-9._-]+|\[[0-9a-fA-F:.]+\]):[0-9]{1,5}$";

const WITNESS_ADDRESS: &str = "^(/|[a-z0-9]+:)";

/// Pattern for a text with a variable. Every setting accepts such a text.
const VARIABLE: &str = r"\$";

/// The description of a key in `KEYS`.
pub(super) fn about(key: &str) -> &'static str {
    KEYS.iter().find(|(known, _)| *known == key).map(|(_, text)| *text).expect("every key is described")
}

/// The schema, as a JSON document.
pub fn schema() -> Value {
    let name = text(&format!("^[a-z0-9-]{{1,{NAME_LENGTH_MAX}}}$"));
    let mut top = Map::from_iter([
        ("cluster".to_owned(), described(name.clone(), about("cluster"))),
        ("nodes".to_owned(), nodes(&name)),
    ]);
    let settings = table::all();
    for Described { key, about, schema, .. } in settings.iter().filter(|one| !one.key.contains('.')) {
        top.insert((*key).to_owned(), described(schema.clone(), about));
    }
    for section in SECTIONS {
        top.insert(section.to_owned(), self::section(section, &settings));
    }
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "raftctl cluster file",
        "type": "object",
        "required": ["cluster", "nodes"],
        "additionalProperties": false,
        "properties": top,
        "patternProperties": {format!("^{EXTENSION}"): {}},
    })
}

fn nodes(name: &Value) -> Value {
    let mut name = described(name.clone(), about("nodes.name"));
    name["not"] = json!({"const": "leader"});
    let listen = described(text(ADDRESS), about("nodes.listen"));
    let advertise = described(text(ENDPOINT), about("nodes.advertise"));
    let mut role = described(one_of(&MemberRole::WORDS), about("nodes.role"));
    role["default"] = json!(MemberRole::default().word());
    let mut storage = section("storage", &table::all());
    for setting in storage["properties"].as_object_mut().into_iter().flat_map(Map::values_mut) {
        // The default for a single node is the file's value for all nodes.
        setting.as_object_mut().and_then(|setting| setting.remove("default"));
    }
    let node = json!({
        "type": "object",
        "required": ["name"],
        "additionalProperties": false,
        "properties": {
            "name": name,
            "host": described(text(DESTINATION), about("nodes.host")),
            "data_dir": described(text("^/.+$"), about("nodes.data_dir")),
            "listen": listen,
            "advertise": advertise,
            "role": role,
            "http": described(service(ADDRESS), about("nodes.http")),
            "etcd": described(service(ETCD_ADDRESS), about("nodes.etcd")),
            "storage": described(storage, about("nodes.storage")),
        },
    });
    let list = json!({"type": "array", "minItems": 1, "maxItems": NODES_MAX, "items": node});
    let count = json!({"type": "integer", "minimum": 1, "maximum": NODES_MAX});
    described(json!({"anyOf": [count, list, variable()]}), about("nodes"))
}

fn clients() -> Value {
    let off = json!({"enum": ["off", false]});
    let prefixes = json!({"type": "array", "minItems": 1, "items": {"type": "string"}});
    let client = json!({
        "type": "object",
        "required": ["role"],
        "additionalProperties": false,
        "properties": {
            "role": described(one_of(&ROLES), about("clients.role")),
            "prefixes": described(prefixes, about("clients.prefixes")),
            "quota": described(Slot::Size(&mut 0, QUOTA_BYTES).schema(), about("clients.quota")),
            "backups": described(Slot::Truth(&mut false).schema(), about("clients.backups")),
            "certificate_name": described(json!({"type": "string"}), about("clients.certificate_name")),
        },
    });
    json!({
        "type": ["object", "null"],
        "additionalProperties": false,
        "properties": {},
        "patternProperties": {"^[a-z0-9-]+$": {"anyOf": [client, off]}},
    })
}

fn service(address: &str) -> Value {
    json!({"anyOf": [{"enum": ["off", false]}, text(address)]})
}

/// Text that matches this pattern or contains a variable.
fn text(pattern: &str) -> Value {
    json!({"type": "string", "pattern": format!("{pattern}|{VARIABLE}")})
}

fn one_of(words: &[&str]) -> Value {
    json!({"anyOf": [{"enum": words}, variable()]})
}

fn variable() -> Value {
    json!({"type": "string", "pattern": VARIABLE})
}

fn section(name: &str, settings: &[Described]) -> Value {
    let mut properties = Map::new();
    for Described { key, about, default, schema } in settings {
        let Some(short) = table::name_in(name, key) else { continue };
        let mut value = described(schema.clone(), about);
        value["default"] = serde_json::from_str(default).unwrap_or_else(|_| json!(default));
        properties.insert(short.to_owned(), value);
    }
    json!({"type": ["object", "null"], "additionalProperties": false, "properties": properties})
}

fn described(mut schema: Value, text: &str) -> Value {
    schema["description"] = json!(text);
    schema
}

impl Slot<'_> {
    /// The schema of the values that this slot accepts.
    pub(super) fn schema(&self) -> Value {
        let or_variable = |form: Value| json!({"anyOf": [form, variable()]});
        match self {
            Slot::Duration(..) => text(r"^([0-9]+(\.[0-9]+)? *(us|ms|s|m|h|d) *)+$"),
            Slot::Size(..) => text(r"^[0-9]+(\.[0-9]+)? *([KMG]iB|[kKMG]B|B)$"),
            Slot::Drift(_) => text(r"^[0-9]+(\.[0-9]+)?%$"),
            Slot::Truth(_) => or_variable(json!({"type": "boolean"})),
            Slot::Count(_, limits, _) => {
                or_variable(json!({"type": "integer", "minimum": limits.start(), "maximum": limits.end()}))
            }
            Slot::Word(_, words) => one_of(words),
            Slot::Http(_) => service(ADDRESS),
            Slot::Etcd(_) => service(ETCD_ADDRESS),
            Slot::Hosts(_) => {
                json!({"anyOf": [{"enum": [false]}, {"type": "string"}, {"type": "array", "items": {"type": "string"}}]})
            }
            Slot::Program(_) => or_variable(json!({"type": ["string", "boolean"]})),
            Slot::Store(_) => service("^(/|s3:)"),
            Slot::Clients(_) => clients(),
            Slot::File(_) | Slot::ClientCa(_) => json!({"anyOf": [{"enum": [false]}, {"type": "string"}]}),
            Slot::Witness(_) => service(WITNESS_ADDRESS),
        }
    }
}

/// Whether a schema accepts a value. This supports only the keywords that our schema uses.
#[cfg(test)]
pub(super) fn accepts(schema: &Value, value: &Value) -> bool {
    let is_type = |name: &Value| match name.as_str().expect("types are words") {
        "object" => value.is_object(),
        "array" => value.is_array(),
        "string" => value.is_string(),
        "boolean" => value.is_boolean(),
        "integer" => value.is_i64() || value.is_u64(),
        "null" => value.is_null(),
        other => panic!("{other} is no type of our schema"),
    };
    let length = value.as_array().map(|items| items.len() as u64);
    let none = Map::new();
    let object = value.as_object().unwrap_or(&none);
    schema.as_object().expect("a schema is an object").iter().all(|(word, wanted)| match word.as_str() {
        "$schema" | "title" | "description" | "default" => true,
        "type" => wanted.as_array().map_or_else(|| is_type(wanted), |all| all.iter().any(is_type)),
        "enum" => wanted.as_array().is_some_and(|all| all.contains(value)),
        "const" => wanted == value,
        "not" => !accepts(wanted, value),
        "anyOf" => wanted.as_array().is_some_and(|all| all.iter().any(|one| accepts(one, value))),
        "minimum" => value.as_i64().is_none_or(|number| number >= wanted.as_i64().expect("a bound")),
        "maximum" => value.as_i64().is_none_or(|number| number <= wanted.as_i64().expect("a bound")),
        "minItems" => length.is_none_or(|length| length >= wanted.as_u64().expect("a bound")),
        "maxItems" => length.is_none_or(|length| length <= wanted.as_u64().expect("a bound")),
        "items" => value.as_array().is_none_or(|items| items.iter().all(|item| accepts(wanted, item))),
        "required" => {
            wanted.as_array().expect("a list").iter().all(|key| object.contains_key(key.as_str().expect("a key")))
        }
        "additionalProperties" => {
            let patterns = schema["patternProperties"].as_object().unwrap_or(&none);
            let is_known = |key: &String| schema["properties"].get(key).is_some();
            object.keys().all(|key| is_known(key) || patterns.keys().any(|pattern| matches(pattern, key)))
        }
        // Values of these keys are ignored.
        "patternProperties" => true,
        "properties" => object.iter().all(|(key, value)| wanted.get(key).is_none_or(|schema| accepts(schema, value))),
        "pattern" => value.as_str().is_none_or(|text| matches(wanted.as_str().expect("a pattern"), text)),
        other => panic!("`{other}` is no word of our schema"),
    })
}

/// Uses `grep -E`, for which our patterns have the same meaning as for an editor.
#[cfg(test)]
fn matches(pattern: &str, text: &str) -> bool {
    use std::io::Write as _;
    use std::process::{Command, Stdio};
    let mut grep = Command::new("grep").args(["-Eq", "--", pattern]).stdin(Stdio::piped()).spawn().expect("grep runs");
    // `grep` may end before it has read all input.
    let _ = grep.stdin.take().expect("stdin is a pipe").write_all(text.as_bytes());
    grep.wait().expect("grep ends").success()
}
