//! `raftctl call`: a program of the user keeps its state while leaders die, nodes restart and backups are restored.

mod failures;
mod tools;
mod totals;

use std::path::Path;
use std::thread;

use serde_json::{Value, json};

use crate::common::{Home, has_program, pipe, wait_until};

/// The command of an example.
fn example(name: &str) -> String {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/programs").join(name);
    format!("python3 '{}'", file.display())
}

fn call(home: &Home, request: &Value) -> Value {
    let called = home.json(&["call", &request.to_string(), "--timeout", "180s"]);
    called["answer"].clone()
}

fn read(home: &Home, request: &Value) -> Value {
    home.json(&["call", "--read", &request.to_string(), "--timeout", "180s"])["answer"].clone()
}

/// Money moves while leaders die: every answered call took effect once, and none is lost.
#[test]
fn a_bank_keeps_its_total_while_leaders_die() {
    const CLIENTS: usize = 3;
    const MOVES: usize = 25;
    if !has_program("python3") {
        return;
    }
    let home = Home::up(&["--restart-nodes", "--program", &example("bank.py")]);
    assert_eq!(call(&home, &json!({"open": "ann", "with": 1_000})), 1_000);
    let refused = home.run(&["call", &json!({"move": 2_000, "from": "ann", "to": "bob"}).to_string()]);
    assert!(refused.exit == 5 && refused.stderr.contains("ann has 1000"), "{refused:?}");
    thread::scope(|scope| {
        for client in 0..CLIENTS {
            let home = &home;
            scope.spawn(move || {
                for _ in 0..MOVES {
                    call(home, &json!({"move": 1, "from": "ann", "to": format!("client {client}")}));
                }
            });
        }
        for _ in 0..3 {
            home.ok(&["cluster", "kill", "leader"]);
            home.ok(&["status", "--wait", "healthy"]);
        }
    });
    for client in 0..CLIENTS {
        assert_eq!(read(&home, &json!({"balance": format!("client {client}")})), MOVES);
    }
    assert_eq!(read(&home, &json!("total")), 1_000);
}

/// Snapshots have the program's state. So a node that restarts from one, a node that joins, and a restored cluster have
/// it, too.
#[test]
fn the_state_of_a_program_is_in_snapshots_and_backups() {
    if !has_program("python3") {
        return;
    }
    let program = example("bank.py");
    let home =
        Home::up(&["--program", &program, "--set", "storage.snapshot_every=20", "--set", "storage.retain_entries=5"]);
    for _ in 0..30 {
        call(&home, &json!({"open": "ann", "with": 1}));
    }
    let backup = home.0.path().join("backup.snap");
    let backup = backup.to_str().expect("a path of ASCII");
    home.ok(&["snapshot", "save", backup]);
    home.ok(&["cluster", "restart"]);
    assert_eq!(read(&home, &json!("total")), 30);
    home.ok(&["cluster", "scale", "5"]);
    call(&home, &json!({"open": "bob", "with": 5}));
    let at_all = |node: &str| home.json(&["call", "--read", "\"total\"", "--consistency", "stale", "--node", node]);
    for node in ["n1", "n2", "n3", "n4", "n5"] {
        wait_until("each copy has all calls", || at_all(node)["answer"] == 35);
    }
    home.ok(&["cluster", "up", "-d", "--name", "restored", "--restore", backup, "--program", &program]);
    let restored = home.json(&["call", "--cluster", "restored", "--read", "\"total\""]);
    assert_eq!(restored["answer"], 30);
}

/// The caller gets an error if the program prints another line than its answer. If the program dies, a new process gets
/// all calls again.
#[test]
fn a_program_that_prints_or_dies_costs_no_call() {
    const PROGRAM: &str = r#"count=0; while read -r line; do
        id=${line#*:}; id=${id%%,*}
        case $line in
            *\"print\"*) echo hello ;;
            *\"die\"*\"time\"*) [ -e died ] || { touch died; exit 3; } ;;
        esac
        case $line in *\"call\"*) count=$((count + 1)) ;; esac
        echo "{\"id\":$id,\"answer\":$count}"
    done"#;
    let home = Home::new();
    let program = PROGRAM.replace("died", home.0.path().join("died").to_str().expect("a path of ASCII"));
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--program", &program]);
    assert_eq!(call(&home, &json!("one")), 1);
    let printed = home.run(&["call", "print"]);
    assert!(printed.exit == 5 && printed.stderr.contains("a line that is not an answer: hello"), "{printed:?}");
    assert_eq!(call(&home, &json!("die")), 3, "the new process has got all earlier calls");
    assert_eq!(read(&home, &json!("count")), 3);
    let logged = home.ok(&["cluster", "logs", "n1"]).stdout;
    assert!(logged.contains("E0731 [program] the program exited: exit status: 3, with call"), "{logged}");
}

/// Some languages end a line at U+2028. At the end of its input, the program has time to finish its work, and it may open
/// as many files as the node could at its start.
#[test]
fn a_program_reads_whole_lines_up_to_the_end_of_its_input() {
    const PROGRAM: &str = r#"while read -r line; do
        id=${line#*:}; id=${id%%,*}
        case $line in
            *\\u2028*) echo "{\"id\":$id,\"answer\":\"one line\"}" ;;
            *) echo "{\"id\":$id,\"answer\":null}" ;;
        esac
    done; sleep 0.1; ulimit -n > "#;
    let home = Home::new();
    let written = home.0.path().join("ended");
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--program", &format!("{PROGRAM}'{}'", written.display())]);
    assert_eq!(call(&home, &json!("one\u{2028}two")), "one line");
    home.ok(&["cluster", "down"]);
    let limit = std::process::Command::new("sh").args(["-c", "ulimit -n"]).output().expect("there is a shell").stdout;
    assert_eq!(std::fs::read(written).expect("the program has ended by itself"), limit);
}

/// A client in any language keeps one `raftctl pipe` for all of its calls.
#[test]
fn pipe_calls_the_program_and_reads_from_it() {
    const PROGRAM: &str = r#"while read -r line; do
        id=${line#*:}; id=${id%%,*}
        case $line in
            *\"slow\"*) sleep 8 ;;
            *\"wrong\"*) echo "{\"id\":$id,\"error\":\"it is wrong\"}"; continue ;;
        esac
        echo "{\"id\":$id,\"answer\":[7]}"
    done"#;
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--program", PROGRAM]);
    let mut pipe = pipe(&home, &[]);
    let called = pipe.ask(&json!({"id": 1, "op": "call", "request": {"any": "thing"}}));
    assert_eq!((&called["ok"], &called["answer"], &called["revision"]), (&json!(true), &json!([7]), &called["at"]));
    let read = pipe.ask(&json!({"id": 2, "op": "call", "request": "text", "read": true, "consistency": "stale"}));
    assert_eq!((&read["answer"], read.get("revision")), (&json!([7]), None), "{read}");
    let refused = pipe.ask(&json!({"id": 3, "op": "call", "request": "wrong"}));
    assert_eq!((&refused["code"], &refused["message"]), (&json!("E0523"), &json!("it is wrong")));
    let unknown = home.run(&["call", "slow", "--timeout", "4s"]);
    assert!(unknown.exit == 6 && unknown.stderr.contains("submit --settle"), "{unknown:?}");
}

/// The state is large, and the program needs longer to save it than a stopping node waits.
#[test]
#[ignore = "thorough"]
fn a_new_version_gets_no_old_call_although_the_state_is_large_and_slow_to_save() {
    const PROGRAM: &str = r#"
import json, sys, time
total = 0
for line in sys.stdin:
    request = json.loads(line)
    if "call" in request:
        total += int(sys.argv[1])
    elif "save" in request:
        time.sleep(8 if sys.argv[1] == "1" else 0)
        with open(request["save"], "w") as file:
            file.write(str(total) + "\n" + " " * (65 << 20))
    elif "load" in request:
        total = int(open(request["load"]).readline())
    print(json.dumps({"id": request["id"], "answer": total}))
"#;
    if !has_program("python3") {
        return;
    }
    let home = Home::new();
    let file = home.0.path().join("count.py");
    std::fs::write(&file, PROGRAM).expect("it can be written");
    let run_version = |step: u32| {
        let program = format!("python3 '{}' {step}", file.display());
        home.ok(&["cluster", "up", "-d", "--nodes", "1", "--yes", "--program", &program]);
    };
    run_version(1);
    assert_eq!(call(&home, &json!("add")), 1);
    run_version(10);
    assert_eq!(call(&home, &json!("add")), 11);
}
