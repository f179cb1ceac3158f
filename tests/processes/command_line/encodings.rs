//! Text files in all common encodings: every text that raftctl reads means the same however it was saved, and values
//! keep their exact bytes.

use std::fs;
use std::io::Write as _;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::common::{Home, Ran, raftctl};

/// `text` as editors, Windows and spreadsheets save it, each with a word for the difference.
fn saved(text: &str) -> Vec<(&'static str, Vec<u8>)> {
    let utf16 = |text: &str, to_bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(to_bytes).collect();
    let windows = text.replace('\n', "\r\n");
    let marked = format!("\u{feff}{windows}");
    vec![
        ("plain", text.into()),
        ("mark", format!("\u{feff}{text}").into()),
        ("windows", windows.into()),
        ("returns", text.replace('\n', "\r").into()),
        ("utf16-le", utf16(&marked, u16::to_le_bytes)),
        ("utf16-be", utf16(&marked, u16::to_be_bytes)),
    ]
}

/// Runs a command that reads `input`.
fn fed(home: &Home, arguments: &[&str], input: &[u8]) -> Ran {
    let mut command = raftctl(home.0.path(), arguments);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    // A command that refuses its input may not read all of it.
    let _ = child.stdin.take().expect("stdin is piped").write_all(input);
    Ran::from(child.wait_with_output().expect("it ends"))
}

#[test]
fn every_text_means_the_same_however_it_was_saved() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    let value = "grün 🌳";
    let get = |key: &str| home.ok(&["get", key, "--raw"]).stdout;

    for (form, bytes) in saved(&format!("# lines\nput lines '{value}'\nput FORM x\n").replace("FORM", "form")) {
        let ran = fed(&home, &["submit", "-"], &bytes);
        assert_eq!((ran.exit, ran.stdout.contains("Applied 2 commands")), (0, true), "{form}: {ran:?}");
        assert_eq!(get("lines"), value, "{form}");
        home.ok(&["delete", "lines"]);
    }
    let request = json!({"id": 1, "op": "put", "key": "asked", "value": value});
    for (form, bytes) in saved(&format!("{request}\n{}\n", json!({"id": 2, "op": "ping"}))) {
        let ran = fed(&home, &["pipe"], &bytes);
        let answers: Vec<Value> = ran.stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
        assert!(answers.len() == 2 && answers.iter().all(|answer| answer["ok"] == true), "{form}: {ran:?}");
        assert_eq!(get("asked"), value, "{form}");
        home.ok(&["delete", "asked"]);
    }
    let transaction = format!("then:\n  - op: put\n    key: together\n    value: {value}\n");
    for (form, bytes) in saved(&transaction) {
        let ran = fed(&home, &["submit", "txn", "-f", "-"], &bytes);
        assert_eq!((ran.exit, get("together").as_str()), (0, value), "{form}: {ran:?}");
        home.ok(&["delete", "together"]);
    }
    for (form, bytes) in saved(&format!("put typed '{value}'\ntxn\n{transaction}.\n")) {
        let ran = fed(&home, &["shell"], &bytes);
        assert_eq!((ran.exit, get("typed") + &get("together")), (0, value.repeat(2)), "{form}: {ran:?}");
        home.ok(&["delete", "typed"]);
        home.ok(&["delete", "together"]);
    }

    let export = home.ok(&["log", "export", "n1"]).stdout;
    for (form, bytes) in saved(&export) {
        let copy = home.0.path().join(format!("copy-{form}"));
        let out = copy.to_str().expect("a path of ASCII");
        let ran = fed(&home, &["log", "import", "-", "--out", out], &bytes);
        assert_eq!(ran.exit, 0, "{form}: {ran:?}");
        assert_eq!(home.ok(&["log", "export", out]).stdout.lines().nth(2), export.lines().nth(2), "{form}");
    }
    the_bytes_of_values_stay_as_they_are(&home);
    what_is_scanned_can_be_submitted(&home);
}

fn the_bytes_of_values_stay_as_they_are(home: &Home) {
    let path = home.0.path().join("value");
    let odd = b"\xef\xbb\xbfa\r\nb\rc\0\n";
    fs::write(&path, odd).expect("a file can be written");
    home.ok(&["put", "file", "-f", path.to_str().expect("a path of ASCII")]);
    for format in ["table", "json"] {
        let mut read = raftctl(home.0.path(), &["get", "file", "--raw"]);
        assert_eq!(read.env("RAFTCTL_OUTPUT", format).output().expect("it runs").stdout, odd, "{format}");
    }

    // Terminals ignore this character, but other programs need it: it stands in many binary values.
    let deleted = "a\u{7f}b";
    home.ok(&["put", "deleted", deleted]);
    assert_eq!(home.json(&["get", "deleted"])["value"], deleted);
    let asked = fed(home, &["pipe"], br#"{"op": "get", "key": "deleted"}"#).stdout;
    assert_eq!(serde_json::from_str::<Value>(&asked).expect("JSON")["value"], deleted);
    assert!(home.ok(&["log", "show", "n1", "--csv", "--key", "deleted"]).stdout.contains(deleted));

    let ran = fed(home, &["submit", "-"], b"put latin 'gr\xfcn\r'\n");
    assert!(ran.exit == 0 && ran.stderr.contains("line 1 is not UTF-8"), "{ran:?}");
    let read = raftctl(home.0.path(), &["get", "latin", "--raw"]).output().expect("it runs").stdout;
    assert_eq!(read, b"gr\xfcn\r");
    let ran = fed(home, &["submit", "txn", "-f", "-"], b"then:\n  - { op: put, key: a, value: gr\xfcn }\n");
    assert!(ran.exit == 2 && ran.stderr.contains("E0518") && ran.stderr.contains("line 2, column"), "{ran:?}");
    let unmarked: Vec<u8> = "put a b\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let ran = fed(home, &["submit", "-"], &unmarked);
    assert!(ran.exit == 2 && ran.stderr.contains("UTF-16 without a byte order mark"), "{ran:?}");
}

/// Submits the output of a scan to the same cluster, after removing the keys.
fn what_is_scanned_can_be_submitted(home: &Home) {
    let all = home.ok(&["scan", "-o", "json"]).stdout;
    let items = |text: &str| -> Vec<(Value, Value)> {
        let items = text.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
        items.map(|item| (item["key"].clone(), item["value"].clone())).collect()
    };
    let puts = home.ok(&["scan", "--puts"]).stdout;
    let with_variable = raftctl(home.0.path(), &["scan", "--puts"]).env("RAFTCTL_OUTPUT", "json").output();
    assert_eq!(with_variable.expect("it runs").stdout, puts.as_bytes());
    for line in puts.lines() {
        let ran = fed(
            home,
            &["submit", "-"],
            line.replacen("put", "delete", 1).rsplit_once(' ').expect("a value").0.as_bytes(),
        );
        assert_eq!(ran.exit, 0, "{line}: {ran:?}");
    }
    assert_eq!(home.ok(&["scan"]).stdout, "");
    assert_eq!(fed(home, &["submit", "-"], puts.as_bytes()).exit, 0);
    assert_eq!(items(&home.ok(&["scan", "-o", "json"]).stdout), items(&all));
}

#[test]
fn files_mean_the_same_however_they_were_saved() {
    let home = Home::new();
    let path = |name: &str| home.0.path().join(name).to_str().expect("a path of ASCII").to_owned();
    for (form, bytes) in saved("# grün\ncluster: demo\nnodes: 3\n") {
        let file = path(&format!("{form}.yaml"));
        fs::write(&file, bytes).expect("a file can be written");
        assert!(home.ok(&["config", "check", &file]).stdout.contains("cluster demo, 3 voters"), "{form}");
        assert!(home.ok(&["inspect", &file]).stdout.contains("describes a cluster"), "{form}");
    }
    let script = fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/scripts/elections/a_split_vote_is_decided_by_new_timeouts.script"
    ));
    for (form, bytes) in saved(&script.expect("the script is there")) {
        let file = path(&format!("{form}.script"));
        fs::write(&file, bytes).expect("a file can be written");
        home.ok(&["sim", "run", &file]);
    }
    fs::write(path("latin.yaml"), b"cluster: demo # gr\xfcn\nnodes: 3\n").expect("a file can be written");
    let ran = home.run(&["config", "check", &path("latin.yaml")]);
    let expected = ["latin.yaml:1:19", "byte 0xfc", "`ü`", "save the file as UTF-8"];
    assert!(ran.exit == 2 && expected.iter().all(|part| ran.stderr.contains(part)), "{ran:?}");
}

/// Empty files after a failed export, and common typing mistakes: accepted if the meaning is clear, otherwise refused
/// with the reason.
#[test]
fn empty_and_slightly_wrong_files_are_named_with_the_reason() {
    let home = Home::new();
    let write = |name: &str, text: &str| {
        let path = home.0.path().join(name);
        fs::write(&path, text).expect("a file can be written");
        path.to_str().expect("a path of ASCII").to_owned()
    };
    let refused = |arguments: &[&str], expected: &[&str]| {
        let ran = home.run(arguments);
        assert!(ran.exit == 2 && expected.iter().all(|part| ran.stderr.contains(part)), "{arguments:?}: {ran:?}");
    };
    refused(&["sim", "run", &write("empty.script", "# a title\n")], &["E0802", "it contains no commands"]);
    refused(&["check", "linearizable", "--history", &write("empty.jsonl", "\n")], &["E0903", "the file is empty"]);
    let number = r#"{"process":"1"}"#;
    refused(
        &["check", "linearizable", "--history", &write("text.jsonl", number)],
        &["line 1", "`process`", "expected an integer"],
    );
    let titled = write("titled.yaml", "My cluster\n\ncluster: demo\nnodes: 3\n");
    refused(&["config", "check", &titled], &["titled.yaml:1:1", "neither a key", "`# My cluster`"]);
    let good = write("good.yaml", "cluster: demo\nnodes: 3\n");
    refused(
        &["config", "check", &titled, &write("none.yaml", "cluster: demo\nnodes: 0\n"), &good],
        &["titled", "none"],
    );
    for typed in ["\"1000\"", "1_000", "1,000"] {
        let quoted = write("quoted.yaml", &format!("cluster: demo\nnodes: 3\nstorage:\n  snapshot_every: {typed}\n"));
        refused(&["config", "check", &quoted], &["use 1000"]);
    }
    // Editors leave spaces at the ends of lines, and Windows ends lines in its own way.
    let story = "# Two.  \ncluster 3  \nelect n1\t\n";
    let ran = home.ok(&["sim", "run", &write("two.script", story), "--nodes", "5"]);
    assert!(ran.stderr.contains("ignoring --nodes 5"), "{ran:?}");
    let blanks = ran.stdout.replace('\n', "  \n").replace("\n  \n", "\n\n");
    home.ok(&["sim", "run", &write("TWO.SCRIPT", &blanks)]);
}

#[test]
fn the_file_to_start_from_is_ready_to_use_and_never_replaces_another() {
    let home = Home::new();
    let file = home.0.path().join("raftctl.yaml");
    let path = file.to_str().expect("a path of ASCII");
    home.ok(&["config", "init", path, "--name", "shop", "--nodes", "5"]);
    let again = home.run(&["config", "init", path]);
    assert!(again.exit == 1 && again.stderr.contains("E0108"), "{again:?}");
    let spaced = home.0.path().join("my shop.yaml");
    let made = home.ok(&["config", "init", spaced.to_str().expect("a path of ASCII")]);
    assert!(made.stderr.contains(&format!("raftctl cluster up '{}'", spaced.display())), "{made:?}");
    let text = fs::read_to_string(&file).expect("the file is there");
    assert_eq!(home.ok(&["config", "init", "-", "--name", "shop", "--nodes", "5"]).stdout, text);

    // The plan shows the source of each value: a line of the file, an option, or a default.
    fs::write(&file, text.replace("# election_timeout: 500ms", "election_timeout: ${TIMEOUT:-2s}")).expect("written");
    let plan = home.json(&["cluster", "up", path, "--dry-run", "--set", "storage.sync=none"]);
    let view = home.json(&["config", "view", "--file", path]);
    let setting = |document: &Value, name: &str| {
        let settings = document["settings"].as_array().expect("a list");
        settings.iter().find(|setting| setting["name"] == name).cloned().unwrap_or_else(|| panic!("{name}: {document}"))
    };
    let line = text.lines().position(|line| line.contains("election_timeout")).expect("it is there") + 1;
    for timeout in [setting(&plan, "raft.election_timeout"), setting(&view, "file.raft.election_timeout")] {
        assert_eq!((&timeout["value"], &timeout["origin"]), (&json!("2s"), &json!("file")));
        assert_eq!((&timeout["place"], &timeout["variables"]), (&json!(format!("{path}:{line}")), &json!(["TIMEOUT"])));
    }
    assert_eq!(setting(&plan, "storage.sync")["origin"], "--set storage.sync=none");
    assert_eq!(setting(&view, "file.nodes.n5.role")["origin"], "default");
    let node = home.json(&["config", "view", "--file", path, "--name", "n2", "--set", "storage.sync=none"]);
    assert_eq!(setting(&node, "node.storage.sync")["origin"], "--set storage.sync=none");
}

#[test]
fn the_story_in_the_manual_can_be_played_and_what_another_one_lacks_is_named() {
    let home = Home::new();
    let file = home.0.path().join("own.story");
    let path = file.to_str().expect("a path of ASCII");
    let manual =
        fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/internals/formats.md")).expect("it is there");
    let story = manual.split("```\n").find(|block| block.starts_with("{\"schema\"")).expect("it has an example");
    fs::write(&file, story).expect("a file can be written");
    assert_eq!(home.ok(&["view", path, "--save", "-"]).stdout.lines().count(), story.lines().count());
    fs::write(&file, story.replace("\"from\":\"logs\",", "")).expect("a file can be written");
    let refused = home.run(&["view", path, "--save", "-"]);
    assert!(refused.exit == 2 && refused.stderr.contains("line 1") && refused.stderr.contains("`from`"), "{refused:?}");
}
