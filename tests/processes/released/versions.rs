//! A version stands for one set of formats, and two builds of one version can be told apart.

use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::common::{Home, Ran};

/// The constants that number what is stored or sent, each with its file.
const FORMATS: [(&str, &str); 10] = [
    ("ENTRY_VERSION_NEWEST", "src/raft/config.rs"),
    ("FORMAT", "src/witness/contents.rs"),
    ("PROTOCOL_VERSION", "src/kv/codec/frame.rs"),
    ("MESSAGES_VERSION", "src/kv/codec/frame.rs"),
    ("RECORD_VERSION", "src/kv/codec/record.rs"),
    ("IMAGE_VERSION", "src/kv/codec/snapshot.rs"),
    ("HARD_STATE_VERSION", "src/storage/hard_state.rs"),
    ("SEGMENT_VERSION", "src/storage/segment.rs"),
    ("MARKER_VERSION", "src/storage/segment.rs"),
    ("SNAPSHOT_VERSION", "src/storage/snapshot_file.rs"),
];

/// Every version with the values of `FORMATS`. Add a row for a new version; never change that of a released one.
const VERSIONS: &[(&str, [u32; FORMATS.len()])] = &[
    // The last of four builds with this number.
    ("0.1.0", [12, 1, 1, 1, 1, 1, 1, 1, 1, 1]),
    ("0.2.0", [13, 2, 1, 1, 1, 1, 1, 1, 1, 1]),
    ("0.3.0", [14, 2, 1, 1, 1, 1, 1, 1, 1, 1]),
    ("0.4.0", [15, 2, 1, 1, 1, 1, 1, 1, 1, 1]),
    ("0.5.0", [16, 2, 1, 1, 1, 1, 1, 1, 1, 1]),
    ("0.6.0", [16, 2, 1, 2, 1, 1, 1, 1, 1, 1]),
    ("0.7.0", [16, 2, 1, 3, 1, 1, 1, 1, 1, 1]),
];

#[test]
fn the_version_rises_with_every_new_format() {
    let (version, formats) = VERSIONS.last().expect("there is a version");
    assert_eq!(*version, env!("CARGO_PKG_VERSION"), "add the version in Cargo.toml to VERSIONS");
    for ((name, file), noted) in FORMATS.iter().zip(formats) {
        let text = source(file);
        let value = text.split_once(&format!("const {name}: ")).and_then(|(_, rest)| rest.split(['=', ';']).nth(1));
        assert_eq!(
            value.and_then(|value| value.trim().parse().ok()),
            Some(*noted),
            "{name} in {file} is not that of {version}: raise the version in Cargo.toml, and add a row to VERSIONS"
        );
    }
    let numbers = |version: &str| version.split('.').map(|part| part.parse().expect("a number")).collect::<Vec<u32>>();
    assert!(VERSIONS.is_sorted_by(|older, newer| numbers(older.0) < numbers(newer.0)), "versions rise");
}

#[test]
fn the_changelog_has_every_version() {
    let changelog = source("CHANGELOG.md");
    let headings = changelog.lines().filter_map(|line| line.strip_prefix("## ")?.split(' ').next());
    let described: Vec<&str> = headings.filter(|heading| *heading != "Unreleased").collect();
    assert_eq!(described, VERSIONS.iter().rev().map(|(version, _)| *version).collect::<Vec<_>>());
}

#[test]
#[ignore = "thorough"]
fn two_builds_of_one_version_are_told_apart() {
    let home = Home::alone(&[]);
    let own = home.json(&["version"])["build"].as_str().expect("the build is known").to_owned();
    let other = another_build(home.0.path(), &own);
    let run_other = |words: &[&str]| {
        let mut command = Command::new(&other);
        command.args(words).env_clear().env("RAFTCTL_HOME", home.0.path()).stdin(Stdio::null());
        Ran::from(command.output().expect("the copy runs")).stdout
    };
    let json = |text: String| serde_json::from_str::<Value>(&text).expect("JSON");
    let named = format!("{} (build {own})", env!("CARGO_PKG_VERSION"));
    for words in [&["--version"][..], &["version"]] {
        assert!(home.ok(words).stdout.starts_with(&format!("raftctl {named}")), "{words:?}");
        let printed = run_other(words);
        assert!(printed.contains("(build ") && !printed.contains(&own), "{printed}");
    }

    assert_eq!(home.json(&["status"])["members"][0]["build"], *own);
    assert!(!home.ok(&["status"]).stdout.contains(&named), "there is no difference to report");
    assert!(home.ok(&["status", "-v"]).stdout.contains(&named));
    let status = run_other(&["status"]);
    assert!(status.contains(&format!("version {named}: n1\n")) && status.contains("): this command\n"), "{status}");

    // Other findings depend on the machine.
    let state = |report: Value| {
        let findings = report["findings"].as_array().expect("a list");
        findings.iter().find(|finding| finding["check"] == "version").expect("it is checked")["state"].clone()
    };
    assert_eq!(state(json(home.run(&["doctor", "-o", "json"]).stdout)), "good");
    assert_eq!(state(json(run_other(&["doctor", "-o", "json"]))), "unknown");
}

/// A copy of raftctl with another id from the linker, or else with one more byte.
fn another_build(folder: &Path, id: &str) -> PathBuf {
    let (original, copy) = (env!("CARGO_BIN_EXE_raftctl"), folder.join(".other-raftctl"));
    let byte = |at: usize| u8::from_str_radix(&id[at..at + 2], 16).expect("hexadecimal digits");
    let id: Vec<u8> = (0..id.len()).step_by(2).map(byte).collect();
    let mut head = [0; 4096];
    let mut file = fs::File::open(original).expect("raftctl can be read");
    file.read_exact(&mut head).expect("raftctl is longer");
    let found = head.windows(id.len()).position(|bytes| bytes == id);
    let at = found.map_or_else(|| file.metadata().expect("it has a length").len(), |at| at as u64);
    // A file that this process writes could stay open in the child of another test, and then could not be executed.
    let script = format!(r#"cp "$0" "$1" && printf '\{:03o}' | dd of="$1" bs=1 seek={at} conv=notrunc"#, !id[0]);
    let output = Command::new("sh").args(["-c", &script, original]).arg(&copy).output().expect("sh runs");
    assert!(output.status.success(), "{output:?}");
    copy
}

fn source(file: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(file);
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{file}: {error}"))
}
