//! Commands that operators run in a pod, or on a laptop that reaches one. These tests need no container.

use std::fs;

use crate::common::{Home, Reader, STEADY_LEADER, is_given};

fn endpoint(home: &Home) -> String {
    home.json(&["status"])["members"][0]["address"].as_str().unwrap().to_owned()
}

fn assert_fails_with(reader: &mut Reader, line: &str, text: &str) {
    let (printed, code) = reader.run(line);
    assert!(code != 0 && printed.concat().contains(text), "{line}: {printed:#?}");
}

#[test]
#[ignore = "thorough"]
fn a_context_from_a_secret_downloads_a_bundle_of_the_nodes_that_answer() {
    let home = Home::up(&[]);
    let mut reader = home.reader();
    let add = format!("raftctl context add far --endpoint {} --identity -", endpoint(&home));
    for input in ["true", "echo '{'", "echo 'data: {ca.pem: 7}'"] {
        assert_fails_with(&mut reader, &format!("{input} | {add}"), "stdin has no identity");
    }
    reader.ok(&format!("raftctl cert issue --role admin --name laptop --out - | {add}"));
    home.ok(&["cluster", "stop", "n3"]);
    home.ok(&["submit", "put", "colour", "turquoise"]);
    assert!(reader.ok("raftctl bundle all.tar --with-log --cluster far").contains("the bundle lacks n3"));
    assert!(reader.ok("raftctl inspect all.tar -o json").contains("data-directory"));
    reader.ok("raftctl log verify all.tar");
    assert!(reader.ok("raftctl log show all.tar:n2").contains("turquoise"));
    assert!(reader.ok("tar -xOf all.tar raftctl-bundle/n1/events.jsonl").contains("n1"));
    for options in ["", "--with-log --redact-values"] {
        reader.ok(&format!("raftctl bundle - n1 --cluster far {options} >n1.tar && ! grep turquoise n1.tar"));
        assert!(reader.ok("tar -tf n1.tar").contains("n1/metrics.txt"));
    }
    assert_fails_with(&mut reader, "raftctl bundle none.tar n7 --cluster far", "no node `n7`");
}

#[test]
#[ignore = "thorough"]
fn a_bundle_on_stdout_is_only_the_archive_and_has_the_data() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "colour", "green"]);
    let mut reader = home.reader();
    reader.ok("raftctl bundle - --with-log -o json >node.tar && test ! -e ./-");
    reader.ok("raftctl snapshot save node.snap --from node.tar");
    assert!(reader.ok("raftctl snapshot show node.snap --items").contains("green"));
}

#[test]
#[ignore = "thorough"]
fn an_identity_in_a_secret_is_not_told_to_renew_itself() {
    let home = Home::alone(&[]);
    let mut reader = home.reader();
    reader.ok("raftctl cert issue --role admin --name app --days 2 --out app && ln -s . app/..data");
    let raftctl = format!("raftctl --endpoint {} --identity app", endpoint(&home));
    assert!(reader.ok(&format!("{raftctl} scan")).contains("replace its Secret"));
    assert_fails_with(&mut reader, &format!("{raftctl} cert rotate --client"), "replace its Secret");
}

/// The command sees a machine whose memory is nearly used up, so it must not grow.
#[test]
#[ignore = "thorough"]
fn beside_a_full_node_a_recent_key_is_restored_and_a_replay_is_stopped() {
    let home = Home::alone(STEADY_LEADER);
    let mut reader = home.reader();
    if !is_given(reader.run("unshare --mount true").1 == 0, "a mount namespace needs root") {
        return;
    }
    let value = "x".repeat(100_000);
    let puts: String = (0..1_000).map(|number| format!("put k/{number} {value}\n")).collect();
    fs::write(home.0.path().join(".work/puts"), puts).unwrap();
    reader.ok("raftctl submit -f puts --timeout 180s >/dev/null");
    let deletion = home.json(&["submit", "delete", "k/7"])["revision"].clone();
    reader.ok("raftctl snapshot save forces-a-snapshot");
    reader.ok(r"printf 'MemTotal: 409600 kB\nMemAvailable: 60000 kB\n' >meminfo");
    let beside_node = |command: &str| {
        let line = format!("RAFTCTL_NODE_NAME=n1 raftctl {command} --timeout 180s");
        format!("unshare --mount sh -c 'mount --bind meminfo /proc/meminfo && {line}'")
    };
    reader.ok(&beside_node("bundle - --with-log >/dev/null"));
    let restore = |keys: &str| beside_node(&format!("restore {keys} --before {deletion}"));
    assert_fails_with(&mut reader, &restore("--all"), "E0113");
    reader.ok(&restore("k/7"));
    assert!(home.ok(&["get", "k/7"]).stdout.trim() == value);
}
