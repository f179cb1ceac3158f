//! What people read every day: the verdict comes first, each fact is said once, and `-v` has the details.

use std::fs;

use raftctl_raft::Index;
use raftctl_storage::layout;

use crate::common::{Home, Terminal, found_cluster};

/// The lines of a command at a terminal of 80 columns, without those that it has erased.
fn on_screen(home: &Home, line: &str) -> Vec<String> {
    let text = Terminal::raftctl(80, home, line).finish().stdout;
    let visible = |line: &str| {
        let last = line.rsplit("\x1b[2K").next().unwrap_or_default();
        anstream::adapter::strip_str(last).to_string().trim_end().to_owned()
    };
    text.lines().map(visible).collect()
}

fn stopped_cluster() -> Home {
    let home = Home::new();
    found_cluster(home.0.path(), "demo", 3, 0);
    home
}

#[test]
fn a_running_node_is_inspected_on_one_screen_and_no_label_repeats() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "colour", "green"]);
    home.ok(&["snapshot", "save", &home.0.path().join("saved.snap").display().to_string()]);
    let lines = on_screen(&home, "inspect n1");
    assert!(lines[0].ends_with("n1: no damage found"), "{lines:#?}");
    assert!(lines.len() < 24 && lines[1..].iter().all(|line| line.chars().count() <= 80), "{lines:#?}");
    for fact in ["running as", "voted for n1", "with 1 key", "expires"] {
        assert_eq!(lines.iter().filter(|line| line.contains(fact)).count(), 1, "{fact}: {lines:#?}");
    }
    let details = home.ok(&["inspect", "n1", "-v"]).stdout;
    assert!(details.contains("key.pem  a private key") && details.contains("lock  locked by"), "{details}");
    assert!(details.contains("storage_id"), "{details}");

    for line in ["events", "cluster logs", "log state n1", "inspect n1", "explain leader", "log verify n1"] {
        let ran = home.run(&line.split(' ').collect::<Vec<_>>());
        let text = ran.stdout + &ran.stderr;
        let plurals = ["votes", "keys", "entries", "nodes", "places"];
        assert!(!plurals.iter().any(|noun| text.contains(&format!(" 1 {noun}"))), "{line}: {text}");
    }
}

#[test]
fn the_first_line_of_an_inspection_is_the_worst_that_was_found() {
    let home = stopped_cluster();
    let cluster = home.0.path().join("demo");
    let node = |name: &str| cluster.join("nodes").join(name);
    let segment = layout::log_dir(&layout::data_dir(&node("n1"))).join(layout::segment_name(1, Index(1)));
    let mut bytes = fs::read(&segment).expect("the segment is there");
    bytes[4_096 + 60] ^= 1;
    fs::write(&segment, bytes).expect("the segment can be written");
    fs::remove_dir_all(layout::data_dir(&node("n2"))).expect("the data can be removed");
    fs::write(node("n3").join("removed"), "").expect("a file can be written");
    let [whole, removed] = [cluster.clone(), node("n3")].map(|path| path.display().to_string());
    for (path, exit, verdict) in [
        ("n1", 7, ": DAMAGED in "),
        ("n2", 7, ": DAMAGED in "),
        (&removed, 0, ": no damage found, but removed"),
        (&whole, 7, ": DAMAGED in "),
    ] {
        let ran = home.run(&["inspect", path]);
        let lines: Vec<&str> = ran.stdout.lines().collect();
        assert!(ran.exit == exit && lines[0].contains(verdict) && lines.len() < 24, "{path}: {ran:?}");
    }
    let shown = home.run(&["log", "show", "n1"]).stderr;
    assert_eq!(shown.matches("at byte 4096").count(), 1, "{shown}");
    assert!(home.run(&["log", "diff", "n1", &removed]).stdout.starts_with("n1 is damaged"));
}

#[test]
fn log_commands_print_nothing_before_they_refuse_what_is_no_log() {
    let home = stopped_cluster();
    let file = home.0.path().join("node.log").display().to_string();
    fs::write(&file, "hello\n").expect("a file can be written");
    let commands = [&["show"][..], &["show", "--csv"], &["show", "n1"], &["stat"], &["verify"], &["diff", "n1"]];
    for command in commands.into_iter().chain([&["state"][..], &["export"]]) {
        let ran = home.run(&[&["log"], command, &[&file]].concat());
        assert!(ran.stdout.is_empty() && ran.stderr.contains("E0404"), "{command:?}: {ran:?}");
    }
    let compared = home.ok(&["log", "diff", "n1", "n2", "n3"]).stdout;
    assert!(compared.starts_with("identical up to 1") && compared.matches("election now").count() == 1, "{compared}");
}

#[test]
fn writes_are_shown_as_they_were_typed_and_json_keeps_its_wording() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "prod/a", "1"]);
    home.ok(&["submit", "delete", "--prefix", "prod/"]);
    assert!(home.ok(&["submit", "delete", "prod/a"]).stdout.ends_with(" (key not found)\n"));
    let shown = home.ok(&["log", "show", "n1", "--all"]).stdout;
    for end in ["config   voters (n1)", "noop     –", "command  delete prod/ (prefix)"] {
        assert!(shown.lines().any(|line| line.ends_with(end)), "{end}: {shown}");
    }
    let history = home.run(&["log", "state", "n1", "--key", "prod/a"]).stdout;
    assert!(history.contains("  delete prod/ (prefix)"), "{history}");
    let json = home.ok(&["log", "show", "n1", "-o", "json"]).stdout;
    for says in ["config voters (n1)", "no-op", "txn then delete prod/..prod0"] {
        assert!(json.contains(&format!("\"says\":\"{says}\"")), "{says}: {json}");
    }

    let lines = home.0.path().join("lines").display().to_string();
    fs::write(&lines, "put a 1\ncas a 3 --expect 7\n").expect("a file can be written");
    let failed = home.run(&["submit", "-f", &lines]).stderr;
    assert_eq!(failed.matches("changed nothing").count(), 1, "{failed}");
}

#[test]
fn status_has_one_line_of_advice_for_a_node_that_is_down_and_a_start_says_what_it_did() {
    let home = Home::up(&[]);
    assert_eq!(home.ok(&["cluster", "up", "-d"]).stderr.matches("already running").count(), 1);
    home.ok(&["snapshot", "save", &home.0.path().join("saved.snap").display().to_string()]);
    let lines = on_screen(&home, "status");
    assert_eq!(lines.iter().filter(|line| line.starts_with("NODE")).count(), 1, "{lines:#?}");
    let leader = home.ok(&["leader"]).stdout;
    let node = if leader.trim() == "n1" { "n2" } else { "n1" };
    for (fault, state, repair) in [("pause", "paused", "resume"), ("kill", "down", "start")] {
        home.ok(&["cluster", fault, node]);
        let text = crate::common::wait_for("the others take writes", || {
            Some(home.ok(&["status"]).stdout).filter(|text| text.contains("writable: yes") && text.contains(state))
        });
        assert_eq!(text.matches(state).count(), 2, "{text}");
        assert!(text.contains(&format!("{node} is {state}; try: raftctl cluster {repair} {node}")), "{text}");
        assert!(home.ok(&["status", "-v"]).stdout.contains(&format!("error: {node} is {state}")));
    }
    let lines = on_screen(&home, &format!("cluster start {node}"));
    assert_eq!(lines, [format!("{node}: started")]);
}

#[test]
fn a_word_is_explained_without_markdown() {
    let text = Home::new().ok(&["explain", "revision"]).stdout;
    assert!(text.contains("a lower number (docs/develop/etcd-api.md)"), "{text}");
}
