//! Money in a program and in SQLite: its total never changes, whatever becomes of the nodes.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};

use crate::common::{Home, has_program, pipe, wait_until};

const ACCOUNTS: [&str; 5] = ["ann", "bob", "cem", "dee", "eli"];
const DEPOSIT: u64 = 100;
const CLIENTS: usize = 4;

/// Number of leaders that are killed, and of calls that must be answered between two of these deaths.
const KILLS: usize = 8;
const CALLS_BETWEEN: usize = 40;

/// Pause between two calls of a client, which leaves the processors to the nodes.
const PAUSE: Duration = Duration::from_millis(100);

/// Ends the clients when it is dropped.
struct Over<'a>(&'a AtomicBool);

impl Drop for Over<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// An example program, and the requests that it understands.
struct Bank {
    example: &'static str,
    /// Calls that must come first, such as the creation of a table.
    first: &'static [&'static str],
    open: fn(&str, u64) -> String,
    transfer: fn(&str, &str) -> Value,
    total: &'static str,
    read_total: fn(&Value) -> Option<u64>,
}

#[test]
#[ignore = "thorough"]
fn a_bank_keeps_its_total_whatever_becomes_of_its_nodes() {
    keep_total(&Bank {
        example: "bank.py",
        first: &[],
        open: |name, amount| json!({"open": name, "with": amount}).to_string(),
        transfer: |from, to| json!({"move": 1, "from": from, "to": to}),
        total: "\"total\"",
        read_total: Value::as_u64,
    });
}

#[test]
#[ignore = "thorough"]
fn sqlite_keeps_its_total_whatever_becomes_of_its_nodes() {
    keep_total(&Bank {
        example: "sql.py",
        first: &["create table accounts (name text, balance int)"],
        open: |name, amount| format!("insert into accounts values ('{name}', {amount})"),
        transfer: |from, to| {
            format!(
                "update accounts set balance = balance + iif(name = '{to}', 1, -1) where name in ('{from}', '{to}')"
            )
            .into()
        },
        total: "select sum(balance) from accounts",
        read_total: |rows| rows[0][0].as_u64(),
    });
}

/// One client. It uses a pipe, because a command for each call would spend most of its time on starting.
fn move_money(bank: &Bank, home: &Home, client: usize, answered: &AtomicUsize, is_over: &AtomicBool) {
    let mut pipe = pipe(home, &["--timeout", "60s"]);
    for round in (client..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
        let from = ACCOUNTS[round % ACCOUNTS.len()];
        let to = ACCOUNTS[(round + 1 + client) % ACCOUNTS.len()];
        // With a session, the pipe repeats the call until it has its answer.
        let answer = pipe.ask(&json!({"id": round, "op": "call", "request": (bank.transfer)(from, to)}));
        if answer["ok"] == true {
            answered.fetch_add(1, Ordering::Relaxed);
        }
        thread::sleep(PAUSE);
    }
}

/// Clients move money while leaders die, a node is replaced and a backup is made.
fn keep_total(bank: &Bank) {
    if !has_program("python3") {
        return;
    }
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/programs").join(bank.example);
    let program = format!("python3 '{}'", file.display());
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "5", "--restart-nodes", "--program", &program]);
    bank.first.iter().for_each(|call| drop(home.ok(&["call", call])));
    ACCOUNTS.iter().for_each(|name| drop(home.ok(&["call", &(bank.open)(name, DEPOSIT)])));
    let whole = Some(DEPOSIT * ACCOUNTS.len() as u64);
    let total = |options: &[&str]| {
        let ran = home.run(&[&["call", "--read", bank.total, "-o", "json"], options].concat());
        // A read may fail while there is no leader, but never be wrong.
        let read = serde_json::from_str::<Value>(&ran.stdout).ok().filter(|_| ran.exit == 0)?;
        Some((bank.read_total)(&read["answer"]))
    };
    let (answered, is_over) = (AtomicUsize::new(0), AtomicBool::new(false));
    let backup = home.0.path().join("backup.snap");
    let backup = backup.to_str().expect("a path of ASCII");
    thread::scope(|scope| {
        // Clients also end if this thread panics.
        let _over = Over(&is_over);
        for client in 0..CLIENTS {
            let (home, answered, is_over) = (&home, &answered, &is_over);
            scope.spawn(move || move_money(bank, home, client, answered, is_over));
        }
        for kill in 0..KILLS {
            let begun = answered.load(Ordering::Relaxed);
            wait_until("calls go on", || answered.load(Ordering::Relaxed) >= begun + CALLS_BETWEEN);
            if let Some(seen) = total(&[]) {
                assert_eq!(seen, whole, "after {kill} leaders");
            }
            match kill {
                2 => drop(home.ok(&["snapshot", "save", backup])),
                4 => drop(home.ok(&["cluster", "scale", "4", "--yes"])),
                5 => drop(home.ok(&["cluster", "scale", "5"])),
                _ => {}
            }
            // `kill` waits only briefly for a leader, and killed nodes come back after ever longer pauses.
            home.ok(&["status", "--wait", "writable"]);
            home.ok(&["cluster", "kill", "leader"]);
        }
    });
    home.ok(&["status", "--wait", "healthy"]);
    let members = home.json(&["status"]);
    for member in members["members"].as_array().expect("there are some") {
        let node = member["name"].as_str().expect("it has a name");
        wait_until("each copy has the whole total", || {
            total(&["--node", node, "--consistency", "stale"]) == Some(whole)
        });
    }
    home.ok(&["cluster", "up", "-d", "--name", "restored", "--restore", backup, "--program", &program]);
    wait_until("the backup has the whole total", || total(&["--cluster", "restored"]) == Some(whole));
}
