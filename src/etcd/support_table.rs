//! The table of what is missing in `docs/develop/etcd-api.md`, generated from the tests with real clients.
//!
//! A line `# proves KV.Range: key range_end` in a script of `tests/clients/` names a method and the fields of its
//! request that the script tests. The process tests check that the method was called. Methods and fields that no script
//! names are in the table.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use raftctl_etcd_protocol::{METHODS, MISSING};

/// Shows `etcdserverpb.KV/Range` as `KV.Range`.
fn short_name(path: &str) -> String {
    path.rsplit_once('.').expect("a package is named").1.replace('/', ".")
}

/// The tested fields in all scripts, by method.
fn tested_fields() -> BTreeMap<String, BTreeSet<String>> {
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/clients");
    let mut proved: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for script in fs::read_dir(scripts).expect("there are clients") {
        let path = script.expect("they can be listed").path();
        let text = fs::read_to_string(&path).expect("they are text");
        for line in text.lines().filter_map(|line| line.strip_prefix("# proves ")) {
            let (method, fields) = line.split_once(':').unwrap_or_else(|| panic!("{}: {line}", path.display()));
            proved.entry(method.to_owned()).or_default().extend(fields.split_whitespace().map(str::to_owned));
        }
    }
    proved
}

fn table() -> String {
    let proved = tested_fields();
    let mut rows = vec!["| missing | use instead |".to_owned(), "| --- | --- |".to_owned()];
    for method in METHODS {
        let fields = (method.request)().names();
        let method = short_name(method.path);
        let unknown = BTreeSet::new();
        let tested = proved.get(&method).unwrap_or(&unknown);
        let strange: Vec<&String> = tested.iter().filter(|name| !fields.contains(name)).collect();
        assert!(strange.is_empty(), "{method} has no {strange:?}, only {fields:?}");
        let untested: Vec<String> =
            fields.iter().filter(|name| !tested.contains(*name)).map(|name| format!("`{name}`")).collect();
        if !proved.contains_key(&method) || !untested.is_empty() {
            rows.push(format!("| `{method}` {} | not tested |", untested.join(" ")));
        }
    }
    for method in proved.keys() {
        assert!(METHODS.iter().any(|one| short_name(one.path) == *method), "{method} is not answered");
    }
    for (path, instead) in MISSING {
        let method = short_name(path);
        let method = match method.strip_suffix('.') {
            Some(service) => format!("others of `{service}`"),
            None => format!("`{method}`"),
        };
        rows.push(format!("| {method} | {instead} |"));
    }
    rows.join("\n")
}

#[test]
fn the_page_shows_what_the_tests_prove() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/develop/etcd-api.md");
    let page = fs::read_to_string(&path).expect("the page is there");
    let begin = page.find("| missing | use instead |").expect("the page has the table");
    let end = begin + page[begin..].find("\n\n").expect("something follows it");
    let table = table();
    if std::env::var_os("RAFTCTL_REGENERATE").is_some() {
        fs::write(&path, [&page[..begin], &table, &page[end..]].concat()).expect("it can be written");
    } else if page[begin..end] != table {
        panic!(
            "docs/develop/etcd-api.md is not what the tests prove: RAFTCTL_REGENERATE=1 cargo test -p raftctl-etcd support_table\n{table}"
        );
    }
}
