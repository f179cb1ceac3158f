//! `submit -f` with files of data, and exports that go back in. Unit tests have the details of each format.

use std::fmt::Write as _;
use std::fs;
use std::io::Read as _;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

use crate::common::{Home, Ran, Terminal, has_program, raftctl, wait_until};

/// Saves a file in the home, and returns its path.
fn file(home: &Home, name: &str, content: impl AsRef<[u8]>) -> String {
    let path = home.0.path().join(name);
    fs::write(&path, content).expect("the home can be written");
    path.display().to_string()
}

fn submit(home: &Home, name: &str, content: impl AsRef<[u8]>, options: &[&str]) -> Ran {
    home.run(&[&["submit", "--timeout", "180s", "-f", &file(home, name, content)], options].concat())
}

fn table_of(row_count: usize) -> String {
    (0..row_count).fold("key,value\n".to_owned(), |mut text, number| {
        writeln!(text, "k{number},{number}").expect("a string can grow");
        text
    })
}

#[test]
fn files_from_windows_are_imported_under_a_prefix() {
    let home = Home::alone(&[]);
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    for (name, content) in [
        ("excel.csv", "\u{feff}Key;Value\r\ntown;\"Köln; Süd\"\r\n;\r\n".into()),
        ("excel.txt", utf16("key\tvalue\r\ntown\tKöln; Süd\r\n")),
        ("powershell.json", utf16("{\r\n  \"town\": \"Köln; Süd\"\r\n}\r\n")),
        ("rows", "{\"key\": \"town\", \"value\": \"K\\u00f6ln; Süd\"}\r\n".into()),
        (".env", "# where\r\ntown=\"Köln; Süd\"\r\n".into()),
    ] {
        let prefix = format!("{name}/");
        let preview = submit(&home, name, &content, &["--prefix", &prefix, "--dry-run"]);
        assert!(preview.exit == 0 && preview.stdout.contains(&format!("{prefix}town  Köln; Süd")), "{preview:?}");
        assert_eq!(home.ok(&["scan", &prefix]).stdout, "");
        let import = submit(&home, name, &content, &["--prefix", &prefix]);
        assert!(import.exit == 0 && import.stdout.starts_with("Imported 1 key from "), "{import:?}");
        assert_eq!(home.ok(&["scan", &prefix]).stdout, format!("{prefix}town\tKöln; Süd\n"));
    }
}

#[test]
fn a_bad_row_is_named_before_anything_is_written() {
    let home = Home::alone(&["--set", "limits.max_value_size=1KiB"]);
    let good = table_of(3_000);
    for (last_row, wanted) in [
        (b"a,1,5".to_vec(), "line 3002 of"),
        (b"k7,again".to_vec(), "the key `k7` is also in line 9"),
        (b"town,K\xf6ln".to_vec(), "in line 3002, column 7 is not valid UTF-8"),
        (format!("large,{}", "x".repeat(1025)).into(), "the value in line 3002"),
    ] {
        let refused = submit(&home, "data.csv", [good.as_bytes(), &last_row].concat(), &[]);
        assert!(refused.exit == 2 && refused.stderr.contains(wanted), "{refused:?}");
    }
    assert!(submit(&home, "data.xlsx", b"PK\x03\x04", &[]).stderr.contains("CSV UTF-8"));
    assert_eq!(home.ok(&["scan", "--count"]).stdout, "0\n");
}

#[test]
fn a_key_that_the_identity_may_not_write_stops_the_import_before_it_begins() {
    let home = Home::alone(&[]);
    let identity = home.0.path().join("shop-identity").display().to_string();
    home.ok(&["cert", "issue", "--role", "client", "--name", "shop", "--prefix", "shop/", "--out", &identity]);
    let status = home.json(&["status"]);
    let limited =
        ["--endpoint", status["members"][0]["address"].as_str().expect("it has one"), "--identity", &identity];
    let rows = "key,value\nshop/a,1\nbill/b,2\n";
    let refused = submit(&home, "data.csv", rows, &limited);
    assert!(refused.stderr.contains("E0304") && refused.stderr.contains("line 3"), "{refused:?}");
    assert_eq!(home.ok(&["scan"]).stdout, "");
    assert_eq!(submit(&home, "data.csv", rows, &[&limited[..], &["--prefix", "shop/"]].concat()).exit, 0);
}

#[test]
fn the_last_of_several_rows_wins_on_request() {
    let home = Home::alone(&[]);
    let rows: String = (1..=500).map(|number| format!("A={number}\n")).collect::<Vec<_>>().concat();
    let done = submit(&home, ".env", rows, &["--last-wins", "-o", "json"]);
    let report: serde_json::Value = serde_json::from_str(&done.stdout).expect("one document");
    assert_eq!([&report["rows"], &report["keys"], &report["written"]], [&json!(500), &json!(1), &json!(500)]);
    assert_eq!(home.ok(&["get", "A"]).stdout, "500\n");
}

#[test]
fn every_output_of_scan_comes_back_unchanged() {
    let home = Home::alone(&[]);
    // The empty key, bytes that are not text, line ends, a separator of YAML, and what looks like a command or a number.
    let pairs = [("''", "eA=="), ("/wA=", "AP8KDQ=="), ("YQli", "ClwuCi0tLQogeCAK"), ("cHV0", "MDA3"), ("Iw==", "''")];
    let puts = pairs.map(|(key, value)| format!("put --base64 {key} {value}\n")).concat();
    assert_eq!(submit(&home, "puts", puts, &[]).exit, 0);
    let contents = || home.ok(&["scan", "--base64"]).stdout;
    let original = contents();
    assert_eq!(original.lines().count(), pairs.len());
    for (export, import) in [
        ("-o json", ""),
        ("-o json --base64", ""),
        ("-o yaml", ""),
        ("-o csv", ""),
        ("-o csv --base64", ""),
        ("--puts", ""),
        ("", "--input-format scan"),
        ("--base64", "--input-format scan --base64"),
    ] {
        let saved = home.0.path().join("export").display().to_string();
        let line =
            format!("raftctl scan {export} > {saved}; raftctl delete --all; cat {saved} | raftctl submit - {import}");
        let copied = home.follow(&format!("export RAFTCTL_TIMEOUT=180s; {line}"));
        assert_eq!((copied.exit, contents()), (0, original.clone()), "{export}: {copied:?}");
    }
}

#[test]
fn the_sample_of_a_csv_export_is_read_also_after_a_spreadsheet_has_saved_it() {
    let home = Home::alone(&[]);
    let sample = |name: &str| format!("{}/tests/formats/csv-export-1/{name}", env!("CARGO_MANIFEST_DIR"));
    let wanted = fs::read_to_string(sample("expected.txt")).expect("the sample exists");
    for name in ["export.csv", "saved-by-libreoffice.csv"] {
        home.ok(&["submit", "-f", &sample(name)]);
        assert_eq!(home.ok(&["scan"]).stdout, wanted, "{name}");
        home.ok(&["delete", "--all"]);
    }
    for name in ["with-ttls.csv", "../json-export-with-ttls.jsonl"] {
        home.ok(&["submit", "-f", &sample(name)]);
        assert_eq!(home.ok(&["scan", "--puts"]).stdout, "put colour green\nput --ttl 1h session open\n", "{name}");
        home.ok(&["delete", "--all"]);
    }
}

#[test]
fn no_csv_has_a_live_formula() {
    let home = Home::alone(&[]);
    assert_eq!(home.ok(&["scan", "-o", "csv"]).stdout, "\u{feff}key,value,lease,ttl_ms,raftctl_encoding\n");
    home.ok(&["put", "01234", "=1+1"]);
    assert!(home.ok(&["scan", "-o", "csv"]).stdout.ends_with("\n'01234,'=1+1,,,text\n"));
    for option in ["--csv", "-ocsv"] {
        assert!(home.ok(&["log", "show", "n1", option]).stdout.contains(",put,01234,'=1+1,false,"));
    }
    assert_eq!([home.run(&["put", "a", "1", "-o", "csv"]).exit, home.run(&["get", "a"]).exit], [2, 3]);
}

#[test]
fn a_copy_keeps_ttls_and_leaves_out_locks() {
    let home = Home::alone(&[]);
    let lease = home.ok(&["leases", "grant", "2h"]).stdout.trim().to_owned();
    home.ok(&["put", &format!("app/job/{lease}"), "holder", "--lease", &lease]);
    home.ok(&["put", "app/address", "here", "--lease", &lease]);
    home.ok(&["put", "app/session", "open", "--ttl", "1h"]);
    let wanted = "put --ttl 2h app/address here\nput --ttl 1h app/session open\n";
    assert_eq!(home.ok(&["scan", "app/", "--puts"]).stdout, wanted);
    for export in ["-o json", "-o yaml", "-o csv", "-o json --sort key"] {
        let copied = home.follow(&format!("raftctl scan app/ {export} | raftctl submit -q - --prefix copy/"));
        assert!(copied.stderr.contains("1 key of locks") && copied.stderr.lines().count() == 1, "{copied:?}");
        assert_eq!(home.ok(&["scan", "copy/", "--puts"]).stdout, wanted.replace("app/", "copy/app/"));
        home.ok(&["delete", "--prefix", "copy/"]);
    }
}

/// Commands that print keys. Each runs with every output format.
const LISTINGS: [&str; 18] = [
    "raftctl scan",
    "raftctl scan --puts",
    "raftctl scan --keys-only",
    "raftctl scan --keys-only --base64",
    "raftctl scan --sum",
    "raftctl get a",
    "raftctl watch --prefix '' --from 1 --count 4",
    "raftctl log state n1",
    "raftctl log state n1 --key a",
    "raftctl log state n1 --at 1 --diff 6",
    "raftctl log show n1",
    "raftctl log show n1 --key a",
    "raftctl log export n1",
    "raftctl snapshot show backup --items",
    "raftctl restore --all --at 4 --exact --dry-run --values",
    "raftctl leases show 7",
    "echo 'then: [{op: get, key: a}]' | raftctl txn -f -",
    "echo scan | raftctl shell",
];

/// Commands that print keys in one format.
const ANSWERS: [&str; 8] = [
    r#"echo '{"id":1,"op":"scan","prefix":""}' | raftctl pipe"#,
    r#"echo '{"id":1,"op":"get","key":"a"}' | raftctl pipe"#,
    r#"(coproc raftctl pipe; echo '{"id":1,"op":"watch","prefix":"","from":1}' >&"${COPROC[1]}"; head -n 3 <&"${COPROC[0]}")"#,
    r#"(coproc raftctl pipe; echo '{"id":1,"op":"watch","prefix":"","from":1}' >&"${COPROC[1]}"; sed -n '2p;2q' <&"${COPROC[0]}")"#,
    r#"curl -s "$http/kv/?list""#,
    r#"curl -sN -m 1 "$http/watch/?prefix&from=1""#,
    r#"curl -s "$http/txn" -d '{"then":[{"op":"get","key":"a"}]}'"#,
    r#"curl -s "$http/v3/kv/range" -d '{"key":"YQ=="}'"#,
];

#[test]
fn every_listing_of_keys_reproduces_them_or_changes_nothing() {
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let mut shell = home.reader();
    shell.ok("export RAFTCTL_TIMEOUT=180s RAFTCTL_CLUSTER=demo; raftctl cluster up -d --nodes 1 --name copy");
    shell.ok(r"printf 'put a old\nput a =1\nput gone x\ndelete gone\nput id 7 --ttl 1h\n' | raftctl submit -");
    shell.ok("raftctl leases grant 2h --id 7 && raftctl put z 9 --lease 7 && raftctl snapshot save backup");
    shell.ok(&format!("http={}", home.json(&["status", "--cluster", "demo"])["members"][0]["etcd"]));
    let original = shell.ok("raftctl scan --puts");
    let formats = ["table", "json", "yaml", "csv"];
    let listings = LISTINGS.iter().flat_map(|listing| formats.map(|format| format!("{listing} -o {format}")));
    let answers = ANSWERS.into_iter().filter(|line| !line.starts_with("curl") || has_program("curl"));
    let mut imported = Vec::new();
    for listing in listings.chain(answers.map(str::to_owned)) {
        // Not every command has every format.
        if shell.run(&format!("{listing} >listing 2>/dev/null; test -s listing")).1 != 0 {
            assert!(
                listing.contains(" -o ") && (!listing.ends_with("json") || listing.contains("--puts")),
                "{listing}"
            );
            continue;
        }
        let (said, exit) = shell.run("raftctl submit -f listing --cluster copy");
        let copy = shell.ok("raftctl scan --puts --cluster copy");
        assert_eq!((exit, &*copy), if exit == 0 { (0, &*original) } else { (2, "") }, "{listing}: {said:?}");
        if exit == 0 {
            shell.ok("raftctl delete --all --cluster copy");
            imported.push(listing);
        } else if !listing.ends_with("table") && !listing.contains("/v3/") && !listing.contains("/watch/") {
            assert!(said.concat().contains("scan -o"), "{listing}: {said:?}");
        }
    }
    assert_eq!(imported.len(), 6, "{imported:?}");
}

#[test]
fn a_mistake_changes_nothing_in_a_file_and_is_no_usage_error_in_a_stream() {
    let home = Home::alone(&["--set", "limits.max_value_size=2KiB"]);
    let large = format!("put b {}", "x".repeat(3_000));
    for last in ["icnr b", "put b -f missing", "put b 'open", "# raftctl.incomplete/v1", &large] {
        let path = file(&home, "lines", format!("incr a\n{last}\n"));
        for line in [format!("raftctl submit -f {path}"), format!("raftctl submit - < {path}")] {
            let refused = home.follow(&line);
            assert!(refused.exit == 2 && refused.stderr.contains("nothing was written"), "{refused:?}");
        }
        assert_eq!(home.run(&["get", "a"]).exit, 3);
        let stream = home.follow(&format!("cat {path} | raftctl submit -"));
        assert!(stream.exit == 1 && stream.stdout.starts_with("Applied 1 command"), "{stream:?}");
        home.ok(&["delete", "a"]);
    }
    let path = file(&home, "lines", "not for submit\nput once -f /dev/fd/3\n");
    home.reader().ok(&format!("{{ read -r; raftctl submit -; }} < {path} 3< <(echo read)"));
    assert_eq!(home.ok(&["get", "once", "--raw"]).stdout, "read\n");
}

#[test]
fn a_transaction_that_did_nothing_fails_alone_and_in_a_file() {
    let home = Home::alone(&[]);
    let guarded = "if: [{key: lock, revision: 16}]\nthen: [{op: put, key: a, value: b}]\n";
    let path = file(&home, "guarded.yaml", guarded);
    let alone = home.run(&["txn", "-f", &path, "-o", "json"]);
    assert!(alone.exit == 5 && alone.stdout.contains("\"else\""), "{alone:?}");
    assert_eq!(submit(&home, "lines", format!("txn -f {path}\n"), &[]).exit, 5);
    home.ok(&["txn", "-f", &file(&home, "else.yaml", format!("{guarded}else: [{{op: get, key: lock}}]\n"))]);
}

#[test]
fn endless_and_deeply_nested_input_is_refused() {
    let home = Home::alone(&[]);
    let deep = file(&home, "deep.yaml", format!("---\nschema: raftctl.item/v1\nthen: {}", "[".repeat(50_000)));
    for (line, wanted) in [
        ("raftctl submit -f /dev/zero".to_owned(), "is not text"),
        ("tr '\\0' x < /dev/zero | raftctl submit -".to_owned(), "too long"),
        ("raftctl sim run /dev/zero".to_owned(), "at most 16 MiB"),
        (format!("raftctl txn -f {deep}"), "nested brackets"),
        (format!("raftctl submit -f {deep}"), "nested brackets"),
        (format!("raftctl learn {deep}"), "nested brackets"),
        (format!("raftctl config check {deep}"), "nested brackets"),
    ] {
        let refused = home.follow(&line);
        assert!(refused.exit == 2 && refused.stderr.contains(wanted), "{line}: {refused:?}");
    }
}

#[test]
fn the_output_of_a_failed_scan_is_not_taken_for_a_whole_export() {
    let home = Home::alone(&[]);
    let nothing = home.follow("raftctl scan -o csv --cluster none | raftctl submit -q -");
    assert!(nothing.stderr.contains("has nothing to write"), "{nothing:?}");
    // The first page does not fit into a pipe, so the scan cannot ask for the second before the interrupt.
    let rows = table_of(1_001).replace("\nk", &format!("\n{}", "k".repeat(200)));
    assert_eq!(submit(&home, "data.csv", rows, &[]).exit, 0);
    for format in ["-ojson", "-oyaml", "-ocsv", "--puts"] {
        let mut scan = raftctl(home.0.path(), &["scan", format]).stdout(Stdio::piped()).spawn().expect("it starts");
        let mut first = [0];
        scan.stdout.as_mut().expect("it is piped").read_exact(&mut first).expect("the scan prints");
        kill_process(Pid::from_child(&scan), Signal::INT).expect("the scan runs");
        let rest = scan.wait_with_output().expect("the scan ends").stdout;
        let refused = submit(&home, "export", [&first[..], &rest].concat(), &["--dry-run"]);
        assert!(refused.exit == 2 && refused.stderr.contains("keys are missing"), "{format}: {refused:?}");
    }
}

#[test]
fn an_import_prints_how_to_undo_it() {
    let home = Home::alone(&[]);
    home.ok(&["put", "app/a", "old"]);
    let import = submit(&home, "data.csv", "key,value\napp/a,1\napp/b,2\n", &[]);
    home.ok(&["put", "other", "kept"]);
    let advice = import.stderr.lines().find_map(|line| line.strip_prefix("to preview an undo: ")).expect("advice");
    assert_eq!(home.follow(advice).exit, 0);
    assert_eq!(home.ok(&["scan"]).stdout, "app/a\t1\napp/b\t2\nother\tkept\n");
    assert_eq!(home.follow(&advice.replace(" --dry-run", "")).exit, 0);
    assert_eq!(home.ok(&["scan"]).stdout, "app/a\told\nother\tkept\n");
}

#[test]
fn a_file_of_commands_runs_whatever_its_name() {
    let home = Home::alone(&[]);
    for name in ["data.csv", "data.json", ".env"] {
        assert_eq!(submit(&home, name, "# counts\nincr a,b=c\n", &["--dry-run"]).exit, 0);
        assert_eq!(submit(&home, name, "# counts\nincr a,b=c\n", &[]).stdout.get(..17), Some("Applied 1 command"));
    }
    assert_eq!(submit(&home, "data.csv", "key,value\nincr a,b=c\n", &["--from-line", "2"]).exit, 0);
    assert_eq!(home.ok(&["get", "a,b=c"]).stdout, "4\n");
    assert_eq!(submit(&home, "empty", "", &["--prefix", "p/"]).exit, 0);
    let refused = submit(&home, "commands", "put a 1\n", &["--prefix", "p/"]);
    assert!(refused.exit == 2 && home.run(&["get", "a"]).exit == 3, "{refused:?}");
}

#[test]
fn a_mistyped_first_command_on_a_terminal_is_not_taken_for_a_table() {
    let home = Home::alone(&[]);
    let terminal = Terminal::raftctl(100, &home, "submit -");
    terminal.press("colour green,blue\n");
    terminal.read_until("line 1 failed");
}

#[test]
#[ignore = "thorough: imports for seconds"]
fn an_import_shows_a_bar_and_can_be_repeated_after_an_interrupt() {
    let home = Home::alone(&[]);
    let path = file(&home, "data.csv", table_of(3_000));
    // With a slow disk and few writes in flight, the import cannot end before the interrupt.
    home.ok(&["cluster", "fault", "n1", "--slow-disk", "100ms"]);
    let terminal = Terminal::raftctl(100, &home, &format!("submit -f {path} --in-flight 2"));
    terminal.read_until("of 3,000 rows");
    wait_until("a row is written", || home.run(&["get", "k0"]).exit == 0);
    terminal.press("\x03");
    let interrupted = terminal.finish();
    assert!(interrupted.exit == 130 && interrupted.stdout.contains("run the same command again"), "{interrupted:?}");
    home.ok(&["cluster", "heal"]);
    assert!(home.ok(&["submit", "-f", &path]).stdout.starts_with("Imported 3,000 keys"));
    assert_eq!(home.ok(&["scan", "--count"]).stdout, "3000\n");
}

#[test]
#[ignore = "thorough: types at the pace of a reader"]
fn the_guide_works() {
    crate::documentation::manual::follow(
        "docs/develop/import-and-export.md",
        &["## Import a table", "## Export keys", "## Spreadsheets"],
    );
}

#[test]
fn a_key_with_an_unknown_ttl_does_not_become_permanent() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok("raftctl put session 1 --ttl 1h");
    let revision = home.json(&["put", "other", "1"])["revision"].to_string();
    shell.ok("raftctl delete session");
    for format in [&["-o", "csv"][..], &["-o", "json"], &["-o", "yaml"], &["--puts"]] {
        let export = home.ok(&[&["scan", "--at", &revision], format].concat()).stdout;
        let refused = submit(&home, "export", &export, &[]);
        assert!(refused.exit == 2 && refused.stderr.contains("unknown"), "{export}: {refused:?}");
    }
    assert_eq!(home.ok(&["scan", "--count"]).stdout, "1\n");
}
