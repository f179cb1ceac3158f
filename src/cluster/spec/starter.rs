//! The cluster file that `raftctl config init` writes. It sets the names of the cluster and its nodes, and shows all
//! other keys with their defaults in comments.

use core::fmt::Write as _;
use std::path::Path;

use super::schema::about;
use super::table::{self, Described, SECTIONS};
use super::{MemberRole, NAME_LENGTH_MAX};

/// Example for `advertise`, the only key without a default.
const ADVERTISE_EXAMPLE: &str = "127.0.0.1:7101";

const HEAD: &str = "\
# A raftctl cluster file: create and start the cluster with `raftctl cluster up FILE`.
# Lines such as `# role: voter` show defaults: remove the # to change them.
# Values can contain variables: ${PORT}, or ${PORT:-7101} with a default.
# `raftctl config check FILE` checks this file, `raftctl config view --file FILE` shows the values in effect.
";

const HOSTS: &str = "# On real machines, give each node a `host` (an SSH destination), and perhaps a `data_dir`.";

/// A cluster's name for the project in this directory. Compose names volumes after it, so two projects need two names.
pub fn name_after(directory: &Path) -> String {
    let given = directory.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
    let words: Vec<&str> =
        given.split(|one: char| !one.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let mut name = words.join("-");
    if given.is_ascii() && (1..=NAME_LENGTH_MAX).contains(&name.len()) {
        return name;
    }
    // A checksum (FNV-1a) stands for the characters that are lost.
    let checksum = given.bytes().fold(0x811c_9dc5_u32, |sum, byte| (sum ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    name.truncate(NAME_LENGTH_MAX - "-01234567".len());
    format!("{}-{checksum:08x}", if name.is_empty() { "cluster" } else { name.trim_end_matches('-') })
}

/// The text of the file. The caller must have checked the name and the number of nodes.
pub fn starter(cluster: &str, nodes: usize) -> String {
    let settings = table::all();
    let mut text = HEAD.to_owned();
    let _ = writeln!(text, "\n# {}\ncluster: {}", about("cluster"), scalar(cluster));
    let _ = writeln!(text, "\n# {}\n{HOSTS}\nnodes:", about("nodes"));
    for number in 1..=nodes {
        let _ = writeln!(text, "  - name: n{number}");
        if number == 1 {
            text.push_str(&node_keys(&settings));
        }
    }
    text.push('\n');
    for one in settings.iter().filter(|one| !one.key.contains('.')) {
        push_default(&mut text, "", one.key, one.about, &one.default);
    }
    for section in SECTIONS {
        let _ = writeln!(text, "\n{section}:");
        for one in &settings {
            if let Some(name) = table::name_in(section, one.key) {
                push_default(&mut text, "  ", name, one.about, &one.default);
            }
        }
    }
    text
}

/// The keys that a node's entry may have besides its name.
fn node_keys(settings: &[Described]) -> String {
    let default = |key: &str| &settings.iter().find(|one| one.key == key).expect("the table has it").default;
    let storage = format!("{{snapshot_every: {}}}", default("storage.snapshot_every"));
    let mut text = String::new();
    for (key, value) in [
        ("listen", "127.0.0.1:0"),
        ("advertise", ADVERTISE_EXAMPLE),
        ("role", MemberRole::default().word()),
        ("http", default("http")),
        ("etcd", default("etcd")),
        ("storage", &storage),
    ] {
        push_default(&mut text, "    ", key, about(&format!("nodes.{key}")), value);
    }
    text
}

fn push_default(text: &mut String, indent: &str, key: &str, about: &str, value: &str) {
    let _ = writeln!(text, "{indent}# {about}\n{indent}# {key}: {value}");
}

/// Puts a name in quotes if YAML would not read it as text.
fn scalar(name: &str) -> String {
    let is_text = serde_yaml::from_str::<serde_yaml::Value>(name).is_ok_and(|value| value.is_string());
    // Parsers of YAML 1.1 read more words as truth values than ours does.
    let is_word =
        name.starts_with(|one: char| one.is_ascii_lowercase()) && !["y", "n", "yes", "no", "on", "off"].contains(&name);
    if is_text && is_word { name.to_owned() } else { format!("\"{name}\"") }
}

#[cfg(test)]
mod tests {
    use super::super::read::{Source, check, parse, read};
    use super::super::{NODES_MAX, schema, walk};
    use super::*;

    #[test]
    fn directories_give_valid_names_and_lost_characters_still_count() {
        let name = |directory: &str| name_after(Path::new(directory));
        assert_eq!([name("/src/shop"), name("/src/My Shop_v2.")], ["shop", "my-shop-v2"]);
        let long = "a".repeat(NAME_LENGTH_MAX);
        let odd =
            ["/", "/магазин", "/склад", "/shop-店", "/shop-庫", &format!("{long}1"), &format!("{long}2")].map(name);
        assert!(odd.iter().all(|name| super::super::is_name(name)), "{odd:?}");
        assert_eq!(std::collections::BTreeSet::from_iter(&odd).len(), odd.len());
    }

    #[test]
    fn the_starter_file_contains_only_defaults() {
        for (cluster, nodes) in
            [("demo", 3), ("7", 1), ("no", 2), ("null", NODES_MAX), ("1e5", 1), ("-", 1), ("a-1", 1)]
        {
            let text = starter(cluster, nodes);
            let spec = parse("f.yaml", &text, None, &[]).unwrap_or_else(|error| panic!("{error}\n{text}"));
            let plain = read(&Source::Size { cluster: cluster.to_owned(), nodes }, None, &[]).unwrap();
            assert_eq!((&spec.cluster, spec.facts()), (&plain.cluster, plain.facts()));
            let place = tempfile::tempdir().unwrap();
            let file = place.path().join("raftctl.yaml");
            std::fs::write(&file, text).unwrap();
            assert!(check(&Source::File(file)).is_ok());
        }
    }

    #[test]
    fn every_key_is_in_it_and_every_default_is_accepted() {
        let in_sections = table::keys().into_iter().filter_map(|key| Some(key.split_once('.')?.1));
        let known: Vec<&str> = walk::TOP_KEYS.iter().chain(walk::NODE_KEYS).copied().chain(in_sections).collect();
        let text = starter("demo", 3);
        let plain = parse("f.yaml", &text, None, &[]).unwrap().facts();
        let lines: Vec<&str> = text.lines().collect();
        let mut keys = Vec::new();
        for (number, line) in lines.iter().enumerate() {
            let Some((indent, comment)) = line.split_once("# ") else { continue };
            let Some((key, _)) = comment.split_once(": ").filter(|(key, _)| known.contains(key)) else { continue };
            keys.push(key);
            let mut changed = lines.clone();
            let uncommented = format!("{indent}{comment}");
            changed[number] = &uncommented;
            let changed = changed.join("\n");
            let spec = parse("f.yaml", &changed, None, &[]).unwrap_or_else(|error| panic!("{error}"));
            let mut facts = spec.facts();
            if key == "listen" {
                facts.insert("nodes.n1.listen".to_owned(), plain["nodes.n1.listen"].clone());
            }
            facts.remove("nodes.n1.advertise");
            assert_eq!(facts, plain, "{uncommented} is what holds anyway");
            let value = serde_json::to_value(serde_yaml::from_str::<serde_yaml::Value>(&changed).unwrap()).unwrap();
            assert!(schema::accepts(&schema::schema(), &value), "{uncommented}");
        }
        // The starter file has these keys, too, but no comment with a default for them.
        keys.extend(["cluster", "nodes", "name", "host", "data_dir", "raft", "storage", "limits", "backup"]);
        let missing: Vec<&str> = known.into_iter().filter(|key| !keys.contains(key)).collect();
        assert!(missing.is_empty() && keys.len() > 20, "{missing:?}");
    }
}
