//! A listing shows one state, however many pages it has.

use std::io::{BufRead as _, BufReader, Read as _};
use std::process::Stdio;

use serde_json::{Value, json};

use crate::common::{Home, Ran, has_program, pipe, raftctl};

const SHORT_HISTORY: [&str; 2] = ["--set", "limits.history_changes=100"];

/// Writes more than a page of keys, and more bytes than a pipe holds.
pub fn fill(home: &Home) {
    let ran = home.follow("seq -f \"put k/%04.0f $(printf %0200d 7)\" 2500 | raftctl submit --timeout 180s -");
    assert_eq!(ran.exit, 0, "{ran:?}");
}

/// Scans with a reader that pauses after the first line, while `meanwhile` runs.
pub fn scan_slowly(home: &Home, options: &[&str], meanwhile: impl FnOnce()) -> Ran {
    let mut command = raftctl(home.0.path(), &[&["scan", "k/", "-o", "json"], options].concat());
    let mut scan = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs");
    let (mut reader, mut stdout) = (BufReader::new(scan.stdout.take().unwrap()), String::new());
    reader.read_line(&mut stdout).unwrap();
    meanwhile();
    reader.read_to_string(&mut stdout).unwrap();
    Ran { stdout, ..Ran::from(scan.wait_with_output().unwrap()) }
}

/// Changes the first and the last keys, and then makes this many other changes.
pub fn change(home: &Home, others: u32) {
    let ends = r"printf 'delete k/0002\ndelete k/2499\nput k/2500 new\nput k/9999 new\nput k/0000 new\n'";
    let ran = home.follow(&format!("({ends}; seq -f 'put other/%.0f v' {others}) | raftctl submit --timeout 180s -"));
    assert_eq!(ran.exit, 0, "{ran:?}");
}

pub fn assert_unchanged_by(home: &Home, options: &[&str], meanwhile: impl FnOnce()) {
    fill(home);
    let before = home.ok(&[&["scan", "k/", "-o", "json"], options].concat()).stdout;
    let ran = scan_slowly(home, options, meanwhile);
    assert!(ran.exit == 0 && before.lines().count() >= 2_500 && ran.stdout == before, "{options:?}: {}", ran.stderr);
}

#[test]
fn a_scan_shows_one_state_though_the_history_passes() {
    let home = Home::alone(&SHORT_HISTORY);
    for options in [&[][..], &["--reverse"]] {
        assert_unchanged_by(&home, options, || change(&home, 200));
    }
    // The lease ends with its key.
    home.ok(&["put", "k/2499-ttl", "1", "--ttl", "1h"]);
    assert_unchanged_by(&home, &[], || drop(home.ok(&["delete", "k/2499-ttl"])));
    // A sorted page is cut only by its size.
    let large = r"for n in 1 2 3 4 5 6 7 8 9; do printf 'put k/large%d %0999999d\n' $n $n; done";
    assert_eq!(home.follow(&format!("{large} | raftctl submit --timeout 180s -")).exit, 0);
    assert_unchanged_by(&home, &["--sort", "revision"], || change(&home, 200));
}

#[test]
#[ignore = "thorough"]
fn a_scan_fails_only_if_its_node_is_lost_and_the_history_has_passed() {
    let home = Home::up(&SHORT_HISTORY);
    assert_unchanged_by(&home, &[], || {
        home.ok(&["leader", "transfer"]);
        change(&home, 200);
    });
    let kill_leader = || drop(home.ok(&["cluster", "kill", "leader", "--signal", "KILL"]));
    assert_unchanged_by(&home, &[], || {
        kill_leader();
        change(&home, 10);
    });
    home.ok(&["cluster", "start"]);
    home.ok(&["status", "--wait", "healthy"]);
    let ran = scan_slowly(&home, &[], || {
        kill_leader();
        change(&home, 200);
    });
    assert!(ran.exit != 0 && ran.stderr.contains("no longer keeps the keys"), "{}", ran.stderr);
    assert!(ran.stdout.lines().last().is_some_and(|line| line.contains("incomplete")));
}

#[test]
fn the_next_page_of_a_pipe_or_of_http_shows_the_state_of_the_first() {
    if !has_program("curl") {
        return;
    }
    let home = Home::alone(&[&SHORT_HISTORY[..], &["--etcd", "127.0.0.1:0"]].concat());
    let (mut shell, mut pipe) = (home.reader(), pipe(&home, &[]));
    shell.ok(r"printf 'put k/0001 a\nput k/0002 b\nput k/2499 c\n' | raftctl submit --timeout 180s -");
    shell.ok(&format!("http={}", home.json(&["status"])["members"][0]["etcd"]));
    let mut get = |path: &Value| -> (Value, String) {
        let answer = shell.ok(&format!(r#"curl -s -w '%{{http_code}}' "$http"{path}"#));
        let (body, status) = answer.rsplit_once('\n').unwrap();
        (serde_json::from_str(body).unwrap(), status.to_owned())
    };
    let (first, _) = get(&json!("/kv/k/?list&limit=1"));
    change(&home, 10);
    let (second, _) = get(&first["next"]);
    let (third, _) = get(&second["next"]);
    let seen = [&second, &third].map(|page| json!([page["at"], page["items"][0]["value"], page["more"]]));
    assert_eq!(seen, [json!([first["at"], "b", true]), json!([first["at"], "c", false])]);
    let rest = pipe.ask(&json!({"id": 1, "op": "scan", "prefix": "k/", "after": "k/0001", "at": first["at"]}));
    assert_eq!(json!([rest["at"], rest["count"], rest["items"][1]]), json!([first["at"], 2, third["items"][0]]));
    change(&home, 200);
    assert_eq!(get(&first["next"]).1, "410");
}
