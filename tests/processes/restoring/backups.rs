//! Backups say when they were saved, and every source of a restore knows until when it is complete.

use serde_json::Value;

use crate::common::{Home, Reader};
use crate::restoring::point_in_time::now;

const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/formats");

/// A snapshot from before backups had labels.
const UNLABELLED: &str = "0.1.0/closed/data/snapshots/00000000000000000116-00000000000000000002.snap";

const COPY_NODE: &str = r#"cp -pR "$RAFTCTL_HOME/demo/nodes/n1" copy"#;

fn json(shell: &mut Reader, command: &str) -> Value {
    serde_json::from_str(&shell.ok(&format!("raftctl {command} -o json"))).expect("it is one document")
}

fn millis(time: Option<&str>) -> i64 {
    time.expect("the time is known").parse::<jiff::Timestamp>().expect("it is RFC 3339").as_millisecond()
}

#[test]
fn a_backup_of_a_quiet_cluster_is_complete_until_it_was_taken_and_one_from_logs_is_not() {
    let home = Home::alone(&["--name", "shop"]);
    let mut shell = home.reader();
    shell.ok("raftctl put colour green; raftctl snapshot save first.snap");
    let quiet = now();
    let saved = json(&mut shell, "snapshot save live.snap");
    shell.ok(r#"touch -t 200101010000 live.snap; raftctl snapshot save logs.snap --from "$RAFTCTL_HOME/shop""#);
    let [live, logs] = ["live", "logs"].map(|name| json(&mut shell, &format!("snapshot show {name}.snap")));
    assert_eq!([&live["cluster"], &logs["cluster"]], ["shop", "shop"]);
    assert!(millis(live["complete_until"].as_str()) > millis(Some(&quiet)), "{live}");
    assert!(millis(logs["complete_until"].as_str()) < millis(Some(&quiet)), "{logs}");
    let verified = &json(&mut shell, "snapshot verify live.snap")["snapshots"][0];
    assert_eq!([&verified["complete_until"], &verified["digest"]], [&live["complete_until"], &saved["digest"]]);

    let mut save_from = |sources: &str| {
        shell.ok(&format!(r#"raftctl snapshot save x --force -q --at {quiet} --from "$RAFTCTL_HOME/shop" {sources}"#))
    };
    assert!(save_from("logs.snap").contains("may lack writes"));
    assert!(!save_from("live.snap").contains("warning"));
}

#[test]
fn the_labels_of_released_backups_are_read_and_missing_ones_are_unknown() {
    let home = Home::new();
    let labelled = home.json(&["snapshot", "show", &format!("{SAMPLES}/labelled-backup/shop.snap"), "--items"]);
    assert_eq!([&labelled["cluster"], &labelled["items"][0]["value"]], ["shop", "green"]);
    assert_eq!(
        [&labelled["saved"], &labelled["complete_until"]],
        ["2026-12-30T00:20:18.535Z", "2026-12-30T00:20:18.486Z"]
    );
    for file in [UNLABELLED, "etcd-3.4/snapshot.db"].map(|file| format!("{SAMPLES}/{file}")) {
        assert_eq!(home.json(&["snapshot", "show", &file]).get("complete_until"), Some(&Value::Null));
        for command in ["show", "verify"] {
            assert!(home.ok(&["snapshot", command, &file]).stdout.contains("unknown"), "{command} {file}");
        }
    }
}

#[test]
fn a_time_after_the_end_of_a_copy_a_bundle_or_an_export_gets_a_warning() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok("raftctl put colour green");
    let within = now();
    shell.ok(&format!("raftctl put colour blue && raftctl put other x && {COPY_NODE}"));
    shell.ok("raftctl bundle demo.tar --with-log && raftctl log export n1 > export.jsonl");
    shell.ok("raftctl log import export.jsonl --out ./imported && raftctl put colour red");
    let after = now();
    for command in [
        "snapshot save x --force --from ./copy",
        "snapshot save x --force --from demo.tar",
        "restore colour --dry-run --from demo.tar:n1",
        "log state ./copy",
        "log state ./imported",
    ] {
        let [early, late] = [&within, &after].map(|time| shell.ok(&format!("raftctl {command} -q --at {time}")));
        assert!(!early.contains("warning") && late.contains("it is complete until"), "{command}: {early}\n{late}");
    }
    assert!(!shell.ok(&format!("raftctl restore colour --dry-run --at {after}")).contains("warning"));
}

#[test]
fn neither_a_result_nor_advice_leads_behind_the_given_backup() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok(&format!("raftctl put early x && {COPY_NODE} && raftctl put late x"));
    let before = now();
    let last = json(&mut shell, "snapshot save backup.snap")["last"].clone();
    let after = now();
    shell.ok(r#"cp "$RAFTCTL_HOME"/demo/nodes/n1/data/snapshots/*.snap unlabelled.snap"#);
    let save = |backup: &str, time: &str| format!("raftctl snapshot save x --force --from {backup} copy --at {time}");
    let saved = shell.ok(&save("backup.snap", &after));
    assert!(saved.contains("2 keys") && saved.contains("may lack writes"), "{saved}");
    for (backup, time) in [("backup.snap", &before), ("unlabelled.snap", &after)] {
        let refused = shell.run(&save(backup, time)).0.join("\n");
        assert!(refused.matches("index:").count() == 1 && refused.contains(&format!("index:{last} ")), "{refused}");
        assert!(shell.ok(&save(backup, &format!("index:{last}"))).contains("2 keys"));
    }
}

#[test]
fn a_time_before_the_cluster_existed_names_the_way_to_undo_a_write() {
    let home = Home::alone(&[]);
    let refused = home.run(&["restore", "colour", "--at", "10h"]);
    assert!(refused.stderr.contains("raftctl log show") && refused.stderr.contains("--before index:"), "{refused:?}");
}

#[test]
fn the_guide_to_undoing_a_deletion_works_as_typed() {
    let (home, page) = (Home::alone(&[]), "docs/emergencies/undo-a-deletion.md");
    let mut reader = home.reader();
    reader.ok("raftctl put prod/db 10.0.0.5 && raftctl snapshot save backup.snap && raftctl delete prod/db");
    reader.follow(page, &["## Practise", "## 1."]);
    let deletion = &json(&mut reader, "log show n1 --kind command --tail 1")["index"];
    reader.replacements.push(("index:6".to_owned(), format!("index:{deletion}")));
    reader.follow(page, &["## 2.", "## 3.", "## 4."]);
    reader.ok("raftctl put prod/mode broken");
    reader.follow(page, &["## If values", "## If the logs"]);
    assert_eq!(reader.ok("raftctl get prod/mode"), "live");
}

#[test]
#[ignore = "thorough"]
fn the_guides_to_saving_and_restoring_a_backup_work_as_typed_and_keep_it_private() {
    let home = Home::up(&[]);
    let mut reader = home.reader();
    reader.ok("umask 022 && raftctl config set 'clients.app={role: client}' && raftctl put colour green");
    reader.follow("docs/operate/backups.md", &["## Save a backup file", "## Compress"]);
    assert_eq!(reader.ok("find . -type f -perm -004"), "", "other users can read these files");
    reader.ok("raftctl put colour blue && raftctl cluster down");
    reader.ok(r#"for node in n1 n2 n3; do cp -pR "$RAFTCTL_HOME/demo/nodes/$node" old-$node; done"#);
    reader.ok("echo '{cluster: restored, nodes: 3}' >restored.yaml");
    let stand_ins = [
        ("up prod.yaml", "up -d restored.yaml"),
        ("--cluster prod", "--cluster restored"),
        (" prod ", " demo "),
        ("--endpoint 10.0.0.1:7101", "--cluster restored"),
    ];
    reader.replacements.extend(stand_ins.map(|(shown, own)| (shown.to_owned(), own.to_owned())));
    reader.follow("docs/emergencies/restore-a-backup.md", &["### From a backup file", "## 3."]);
    reader.follow("docs/reference/restores.md", &["## From directories"]);
}

#[test]
#[ignore = "thorough"]
fn the_guide_for_a_lost_quorum_restores_a_local_cluster_from_its_survivor() {
    let home = Home::new();
    let mut reader = home.reader();
    reader.ok("echo '{cluster: prod, nodes: 3, clients: {app: {role: client}}}' >prod.yaml");
    reader.ok("raftctl cluster up -d prod.yaml && raftctl cert issue --name app --out app");
    reader.ok("raftctl put colour green && raftctl get colour --node n1");
    reader.ok(r#"raftctl cluster kill n2 n3 && rm -r "$RAFTCTL_HOME"/prod/nodes/n{2,3}"#);
    let stand_ins = [("~/.local/state/raftctl", "$RAFTCTL_HOME"), ("--fresh", "--fresh --yes")];
    reader.replacements.extend(stand_ins.map(|(shown, own)| (shown.to_owned(), own.to_owned())));
    reader.follow("docs/emergencies/lost-quorum.md", &["## On your own machine"]);
    assert_eq!(home.json(&["status"])["voters"], 3);
}
