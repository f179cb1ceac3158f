//! The laboratory: the page with simulated nodes. A saved page runs them in a WebAssembly module, and a served one
//! asks `simulators`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use serde::Serialize;
use serde_json::json;

use super::controls::KEY;
use super::library;
use super::page::{RulePages, page_of, policy_of, with_content, with_json};
use super::simulators::Simulators;

/// The module, compressed by gzip. Empty if `packaging/laboratory.sh` was not there at the build.
const MODULE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/laboratory.wasm.gz"));

const SCRIPTS: &[&str] = &[
    include_str!("simulator.js"),
    include_str!("laboratory.js"),
    include_str!("commands.js"),
    include_str!("course.js"),
];

/// What the page lists and explains.
#[derive(Clone, Debug, Serialize)]
pub struct Course {
    /// Titles of lessons and riddles, in their order.
    pub lessons: Vec<String>,
    pub riddles: Vec<String>,
    /// The meanings of words in the lessons, in lower case.
    pub words: BTreeMap<String, String>,
}

/// A laboratory whose nodes this binary simulates, so that it needs no module.
pub struct ServedLaboratory {
    pub(super) page: String,
    pub(super) policy: String,
    pub(super) simulators: Simulators,
}

impl ServedLaboratory {
    /// `program` is this binary.
    pub fn new(program: PathBuf, rules: &RulePages, course: &Course) -> ServedLaboratory {
        let page = with_json(&page_of(SCRIPTS), "laboratory", &content(rules, course));
        ServedLaboratory { policy: policy_of(&page), page, simulators: Simulators::new(program) }
    }
}

/// The laboratory as one file; none if this binary was built without the module.
pub fn laboratory_page(rules: &RulePages, course: &Course) -> Option<String> {
    (!MODULE.is_empty()).then(|| laboratory_page_with(MODULE, rules, course))
}

/// The script that makes the laboratory, if the source of this binary is still where it was built.
pub fn laboratory_script() -> Option<PathBuf> {
    // A binary with the module has no use for the path, and packages must not depend on where they were built.
    const PACKAGE: &str = if MODULE.is_empty() { env!("CARGO_MANIFEST_DIR") } else { "" };
    let script = Path::new(PACKAGE).ancestors().nth(2)?.join("packaging/laboratory.sh");
    script.is_file().then_some(script)
}

/// The laboratory with this module, compressed by gzip.
pub fn laboratory_page_with(module: &[u8], rules: &RulePages, course: &Course) -> String {
    let mut content = content(rules, course);
    content["module"] = base64::engine::general_purpose::STANDARD.encode(module).into();
    // Only this page has a module to run.
    with_content(&page_of(SCRIPTS), "laboratory", &content).replacen("script-src ", "script-src 'wasm-unsafe-eval' ", 1)
}

fn content(rules: &RulePages, course: &Course) -> serde_json::Value {
    let entry = |id: &str, title: &str, group: &str, live: bool| json!({"id": id, "title": title, "group": group, "simulated": true, "live": live, "entries": live});
    let mut stories = vec![entry("cluster", "A new cluster", "opened", true)];
    stories.extend(library::all().map(|script| entry(script.name, script.title, script.group, false)));
    let setup = json!({
        "open": "cluster", "without": "", "stories": stories, "rules": rules,
        "controls": true, "flags": "", "key": KEY, "fresh": true, "lesson": false,
    });
    let scripts: BTreeMap<&str, &str> = library::all().map(|script| (script.name, script.text)).collect();
    let mut content = json!({"setup": setup, "scripts": scripts});
    let Ok(serde_json::Value::Object(course)) = serde_json::to_value(course) else { unreachable!("it has fields") };
    content.as_object_mut().expect("it was just made").extend(course);
    content
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_laboratory_has_its_module_and_loads_nothing() {
        let course = Course { lessons: vec!["<b>".into()], riddles: Vec::new(), words: BTreeMap::new() };
        let page = laboratory_page_with(b"module", &RulePages::new(), &course);
        assert!(page.contains(r#""module":"bW9kdWxl""#) && page.contains("'wasm-unsafe-eval'"));
        assert!(page.contains(r"\u003cb>") && !page.contains("connect-src"));
        assert!(page.contains(r##""figure_8":"# Figure 8"##), "the stories are there");
    }
}
