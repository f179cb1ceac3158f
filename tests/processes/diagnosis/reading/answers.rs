//! What answers from logs say about certainty, keys and usage, and which paths lead to them.

use serde_json::json;

use super::*;

fn run(home: &Home, line: &str) -> Ran {
    home.run(&line.split(' ').collect::<Vec<_>>())
}

#[test]
fn an_entry_and_every_conclusion_from_it_say_whether_it_is_committed() {
    let home = Home::new();
    home.append(1, &[noop(2), put(2, "colour", "red"), put(2, "colour", "lost")], 2);
    home.append(2, &[noop(2), put(2, "colour", "red")], 2);
    let check = |committed: Value, mark: &str| {
        for log in ["n1", "demo/nodes/n1"] {
            let shown = run(&home, &format!("log show {log} --key colour")).stdout;
            assert!(shown.contains("= red\n") && shown.ends_with(&format!("= lost  [{mark}]\n")), "{shown}");
        }
        for line in ["show n1 --index 4", "state n1", "state n1 --diff 3"] {
            assert_eq!(run(&home, &format!("log {line} -o json")).json(0).get("committed"), Some(&committed), "{line}");
        }
        assert!(run(&home, "log state n1 --key colour").stdout.contains(mark));
        assert!(home.run(&["log", "bisect", "n1", "--until", "key=colour value=lost"]).stdout.contains(mark));
        assert!(run(&home, "log export n1").stderr.contains("committed"));
        assert_eq!(run(&home, "log stat n1 --by key -o json").json(0)["logs"][0]["uncertain_writes"], 1);
        // No node has stored that entry 3 is committed, but a majority has it.
        let before = run(&home, "log state n1 --at 3 -o json");
        assert_eq!((&before.json(0)["committed"], before.stderr.as_str()), (&json!(true), ""));
    };
    check(Value::Null, "may not be committed");
    let last_entries = run(&home, "inspect demo/nodes/n1/data/log").stdout;
    assert!(last_entries.contains("= lost  [may not be committed]\n"), "{last_entries}");
    home.append(2, &[noop(3)], 4);
    check(json!(false), "never committed");
    assert!(run(&home, "log show n1 --index 4 --csv").stdout.ends_with(",accepted,,false,,\n"));
}

#[test]
fn a_date_is_a_whole_day_and_a_copied_cluster_has_logs() {
    let home = Home::new();
    home.append(2, &many(3), 5);
    assert_eq!(run(&home, "log show n2 --since 2025-11-24 --until 2025-11-24 -o json").lines(0).len(), 5);
    assert_eq!(run(&home, "log show n2 --until 2025-11-23 -o json").lines(0).len(), 0);
    fs::write(home.0.path().join("demo/nodes/notes.txt"), "copied today").unwrap();
    for folder in ["demo", "./demo", "demo/nodes"] {
        assert!(run(&home, &format!("log show {folder}")).stdout.contains("put user/2"), "{folder}");
        assert_eq!(run(&home, &format!("log state {folder} -o json")).json(0)["keys"], 3);
        assert_eq!(run(&home, &format!("inspect {folder}")).exit, 0, "{folder}");
    }
    fs::write(home.0.path().join("copy.zip"), b"PK\x03\x04 and more").unwrap();
    fs::create_dir(home.0.path().join("empty")).unwrap();
    for (path, advice) in [("copy.zip", "unzip copy.zip"), ("log", "raftctl log show"), ("empty", "the directory of")] {
        let ran = home.run(&["inspect", path]);
        assert!(ran.exit == 2 && ran.stderr.contains(advice) && !ran.stderr.contains("damaged"), "{ran:?}");
    }
}

#[test]
fn the_counts_of_a_log_and_a_snapshot_are_those_of_the_writers() {
    let home = common::Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok(
        "raftctl put shop/a 1 && raftctl put shop/a 22 && raftctl put shop/b/c 333 && raftctl put top 4444444444444",
    );
    shell.ok(
        "echo 'then: [{op: put, key: shop/a, value: x}, {op: put, key: web:x, value: z}]' | raftctl submit txn -f -",
    );
    shell.ok("raftctl snapshot save x.snap");
    let mut document =
        |line: &str| serde_json::from_str::<Value>(&shell.ok(&format!("raftctl {line} -o json"))).unwrap();
    for (scan, show) in [("", ""), ("shop/", "--prefix shop/"), ("--separator :", "--separator :")] {
        let live = document(&format!("scan --sum {scan}"));
        assert_eq!(document(&format!("snapshot show x.snap --sum {show}"))["sums"]["prefixes"], live["prefixes"]);
    }
    assert_eq!(
        document("log show n1 --key web:x")["keys"],
        json!([{"op": "put", "key": "shop/a"}, {"op": "put", "key": "web:x"}])
    );
    home.ok(&["delete", "--prefix", "shop/b/"]);
    let deletion = document("log show n1 --kind command --tail 1");
    assert_eq!(
        deletion["keys"],
        json!([{"op": "delete", "key": "shop/b/", "range_end": "shop/b0", "prefix": "shop/b/"}])
    );
    assert_eq!((&deletion["command"], &deletion["committed"]), (&Value::Null, &json!(true)));
    assert!(home.ok(&["log", "show", "--csv"]).stdout.contains(r#"""prefix"":""shop/b/"""#));
    for (options, expected) in [
        ("key --limit 2", json!([["shop/a", 3, 22], ["top", 1, 16]])),
        ("key --limit 2 --sort writes", json!([["shop/a", 3, 22], ["shop/b/", 1, 7]])),
        ("prefix", json!([["shop/", 5, 40], ["top", 1, 16], ["web:x", 1, 6]])),
        ("prefix --prefix shop/", json!([["shop/a", 3, 22], ["shop/b/", 2, 18]])),
        ("prefix --key web:x --separator :", json!([["web:", 1, 6]])),
        ("author", json!([["cli", 7, 62]])),
        ("author --text 333", json!([["cli", 1, 11]])),
    ] {
        let log = &document(&format!("log stat --by {options}"))["logs"][0];
        let rows =
            log["rows"].as_array().unwrap().iter().map(|row| json!([row["name"], row["writes"], row["size_bytes"]]));
        assert_eq!(log["first"], 1);
        assert_eq!((rows.collect::<Value>(), &log["estimated"]), (expected, &json!(false)), "{options}");
    }
    assert!(home.run(&["log", "stat", "--key", "top"]).stderr.contains("--by key"));
}

#[test]
fn the_quick_json_of_a_command_has_the_same_fields_as_its_yaml() {
    let home = Home::new();
    home.append(1, &[noop(2), once(put(2, "k\"ü", "a\nb"), 1)], 3);
    let [json, yaml] = ["json", "yaml"].map(|format| run(&home, &format!("log show n1 --index 3 -o {format}")).stdout);
    let yaml: serde_yaml::Value = serde_yaml::from_str(&yaml).unwrap();
    assert_eq!(json.trim_end(), serde_json::to_string(&yaml).unwrap());
}
