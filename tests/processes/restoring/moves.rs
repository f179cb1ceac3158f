//! Restores after the backup has moved, by an operator who has nothing of the old cluster.

use crate::access::sharing::assert_prints;
use crate::common::{Home, Reader, wait_until};

/// `describe NODES STORE [LINE]` writes the cluster file.
fn shell_in(home: &Home) -> Reader {
    let mut shell = home.reader();
    shell.ok("export RAFTCTL_TIMEOUT=60s; mkdir first second share; openssl rand -hex 32 >key");
    shell.ok(r#"describe() { printf '%s\n' 'cluster: demo' "nodes: $1" "backup: {to: $PWD/$2, key_file: key}" "$3" >f.yaml; }"#);
    shell
}

fn wait_for_archive(shell: &mut Reader, store: &str, key: &str) {
    let has_key = format!("raftctl snapshot show {store} --key-file key --items | grep {key}");
    wait_until("the archive has the key", || shell.run(&has_key).1 == 0);
}

#[test]
#[ignore = "thorough"]
fn the_former_store_leads_to_the_newer_archive() {
    let home = Home::new();
    let mut shell = shell_in(&home);
    shell.ok("describe 1 first; raftctl cluster up -d f.yaml --external-ca && raftctl put early 1");
    wait_for_archive(&mut shell, "first", "early");
    shell.ok("raftctl cluster down && cp first/*/access before");
    shell.ok("describe 1 second; raftctl cluster up -d f.yaml --yes && raftctl put later 1");
    wait_for_archive(&mut shell, "second", "later");
    shell.ok("! cmp before first/*/access && raftctl cluster down && mv $RAFTCTL_HOME/demo lost; describe 1 first");

    let newer = shell.ok("echo $PWD/second");
    assert_prints(&mut shell, "raftctl cluster up -d f.yaml --restore first --yes", &format!("instead: {newer}"));
    let automatic = "raftctl cluster up -d f.yaml --set backup.restore=auto";
    shell.ok("mv second hidden");
    assert_prints(&mut shell, automatic, "which the old cluster has used");
    shell.ok("mv hidden second");
    assert_prints(&mut shell, automatic, "error[E0247]: the old cluster has kept its CA key offline");
    for restore in [
        "cluster up -d f.yaml --restore second",
        "snapshot restore second --key-file key --data-dir solo --name n1 --listen 127.0.0.1:7101",
    ] {
        assert_prints(&mut shell, &format!("raftctl {restore}"), "not confirmed: give the voters the key");
    }
    shell.ok(&format!("{automatic} --external-ca && test ! -e $RAFTCTL_HOME/demo/nodes/n1/identity/ca-key.pem"));
    assert_eq!(shell.ok("raftctl get later"), "1");
}

/// The machine may be lost at any moment after that snapshot.
#[test]
fn the_records_of_a_move_precede_the_first_snapshot_in_each_store() {
    let home = Home::new();
    let mut shell = shell_in(&home);
    shell.ok(r#"precedes() { test -e "$1" && test -e "$2" && test ! "$1" -nt "$2"; }"#);
    shell.ok("describe 1 first; raftctl cluster up -d f.yaml && raftctl put early 1");
    wait_for_archive(&mut shell, "first", "early");
    shell.ok("precedes $RAFTCTL_HOME/demo/nodes/n1/backup-seen $(ls -tr first/*/*snap*)");
    shell.ok("describe 1 second; raftctl cluster up -d f.yaml --yes");
    wait_for_archive(&mut shell, "second", "early");
    shell.ok("precedes first/*/moved $(ls -tr second/*/*snap*)");
    assert_prints(&mut shell, "raftctl snapshot save old.snap --from f.yaml --at index:1", "/first/demo-");
}

#[test]
fn nodes_get_a_ca_key_that_was_offline_only_with_consent() {
    let home = Home::up(&["--external-ca"]);
    let mut shell = home.reader();
    shell.ok("raftctl put a 1 && raftctl snapshot save now.snap && raftctl snapshot save past.snap --at 0s");
    shell.ok("raftctl cluster down && n1=$RAFTCTL_HOME/demo/nodes/n1 && raftctl snapshot save disk.snap --from $n1");
    shell.ok("raftctl recover plan n1 --lost n2,n3 --out plan.json");
    shell.ok("cp $(ls $RAFTCTL_HOME/demo/nodes/*/data/snapshots/*.snap | head -1) unlabelled.snap");
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/formats/labelled-backup");
    for command in [
        "cluster up -d --name again --nodes 1 --restore now.snap",
        "cluster up -d --name again --nodes 1 --restore past.snap",
        &format!("cluster up -d --name again --nodes 1 --restore {samples}/external-ca.snap"),
        // Only the old nodes know it.
        "cluster up -d --name demo --fresh --restore unlabelled.snap",
        "snapshot restore disk.snap --data-dir solo --name n1 --listen 127.0.0.1:7101",
        "recover apply plan.json --data-dir $n1",
    ] {
        let said = shell.ok(&format!("! raftctl {command}"));
        let question = said.split_once("not confirmed").map(|(_, question)| question);
        assert!(question.is_some_and(|text| text.contains("give the voters the key")), "{command}: {said}");
    }
    shell.ok("raftctl cluster up -d --name again --nodes 1 --restore now.snap --external-ca");
}

#[test]
fn ctrl_c_ends_a_check_that_waits_for_its_archive() {
    let home = Home::new();
    let mut shell = shell_in(&home);
    shell.ok("describe 1 first; raftctl cluster up -d f.yaml && raftctl put early 1");
    wait_for_archive(&mut shell, "first", "early");
    // The copy never gets the next write.
    shell.ok("until cp -r first/* second; do :; done; raftctl put later 1; describe 1 second");
    let status = shell.ok("timeout --preserve-status -s INT -k 20 2 raftctl snapshot check f.yaml; echo status $?");
    assert!(status.ends_with("status 130"), "{status}");
}

#[test]
fn a_restore_keeps_the_settings_that_its_file_omits() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok("raftctl config set limits.max_value_size=77KiB && raftctl snapshot save backup.snap");
    shell
        .ok("printf '%s\\n' 'cluster: again' 'nodes: 1' >f.yaml && raftctl cluster up -d f.yaml --restore backup.snap");
    assert_prints(&mut shell, "raftctl cluster up -d f.yaml && raftctl config export --cluster again", "77KiB");
}

#[test]
#[ignore = "thorough"]
fn only_a_successor_fences_the_old_witness_and_only_with_consent() {
    let home = Home::new();
    let mut shell = shell_in(&home);
    shell.ok(r#"describe 2 first "witness: $PWD/share/old"; raftctl cluster up -d f.yaml && raftctl put early 1"#);
    wait_for_archive(&mut shell, "first", "early");
    wait_until("the check passes", || shell.run("raftctl status --check").1 == 0);
    shell.ok("mv share unmounted; touch share");
    wait_until("the check fails", || shell.run("raftctl status --check").0.concat().contains("would stop if one"));
    shell.ok("raftctl status --wait healthy && rm share && mv unmounted share");
    shell.ok("raftctl cluster down && mv $RAFTCTL_HOME/demo lost; cp -r share open; describe 1 second");
    let is_open = |shell: &mut Reader| shell.run("diff -r open share").1 == 0;
    let remove = "raftctl cluster down demo && rm -rf $RAFTCTL_HOME/demo second/*";

    shell.ok(&format!("raftctl cluster up -d f.yaml --restore first --copy --yes && {remove}"));
    let printed = shell.ok(&format!("raftctl cluster up -d f.yaml --restore first && {remove}"));
    assert!(is_open(&mut shell));
    let (_, command) = printed.lines().find_map(|line| line.split_once("reaches it: ")).expect(&printed);
    assert_prints(&mut shell, &format!("{command} --yes"), "is fenced");
    assert!(!is_open(&mut shell));

    shell.ok("rm -r share; cp -r open share");
    assert_prints(&mut shell, "raftctl cluster up -d f.yaml --restore first --yes", "fenced the old witness");
    assert_prints(&mut shell, command, "was fenced already");
}

#[test]
#[ignore = "thorough"]
fn the_start_of_a_cluster_with_a_rival_warns() {
    let home = Home::new();
    let mut shell = shell_in(&home);
    shell.ok("describe 1 first; raftctl cluster up -d f.yaml && raftctl put early 1");
    wait_for_archive(&mut shell, "first", "early");
    shell.ok("raftctl cluster down && mv $RAFTCTL_HOME/demo old");
    shell.ok("raftctl cluster up -d f.yaml --fresh --yes && raftctl put later 1");
    wait_for_archive(&mut shell, "first", "later");
    shell.ok("raftctl cluster down && rm -r $RAFTCTL_HOME/demo && mv old $RAFTCTL_HOME/demo");
    // On a busy machine, the first start may end before the leader has read the store.
    for line in ["raftctl cluster start", "raftctl cluster up -d f.yaml"] {
        wait_until("it warns", || shell.ok(line).contains("another cluster has replaced this one"));
    }
    assert_prints(&mut shell, "raftctl snapshot check f.yaml", "error[E0446]");
}

#[test]
#[ignore = "thorough"]
fn a_former_store_that_was_away_during_the_move_learns_the_new_address() {
    let home = Home::new();
    let mut shell = shell_in(&home);
    shell.ok("describe 1 first; raftctl cluster up -d f.yaml && raftctl put early 1");
    wait_for_archive(&mut shell, "first", "early");
    shell.ok("raftctl cluster down && cp first/*/access before && mv first unmounted && mkdir first");
    shell.ok("describe 1 second; raftctl cluster up -d f.yaml --yes && raftctl put later 1");
    wait_for_archive(&mut shell, "second", "later");
    shell.ok("raftctl cluster down && raftctl cluster up -d f.yaml");
    wait_until("the lost store fails no check", || shell.run("raftctl status --check").1 == 0);
    shell.ok("mv unmounted/* first");
    wait_until("the former archive names the new store", || shell.run("cmp before first/*/access").1 == 1);
    let earlier = "raftctl snapshot save old.snap --from f.yaml --at index:1";
    assert_prints(&mut shell, earlier, "/first/demo-");
}

#[test]
#[ignore = "thorough"]
fn a_successor_in_a_new_store_leaves_a_note_until_it_is_purged() {
    let home = Home::new();
    let mut shell = shell_in(&home);
    shell.ok("describe 1 first; raftctl cluster up -d f.yaml && raftctl put early 1");
    wait_for_archive(&mut shell, "first", "early");
    shell.ok("raftctl cluster down && mv $RAFTCTL_HOME/demo old");
    shell.ok("describe 1 second; raftctl cluster up -d f.yaml --restore first && raftctl put later 1");
    wait_for_archive(&mut shell, "second", "later");
    wait_until("the former store has a note", || shell.run("grep second first/*/moved").1 == 0);

    shell.ok("raftctl cluster down && mv $RAFTCTL_HOME/demo successor && mv second hidden; describe 1 first");
    shell.ok("mv old $RAFTCTL_HOME/demo && raftctl cluster up -d f.yaml && raftctl snapshot check f.yaml");
    shell.ok("raftctl cluster down && rm -r $RAFTCTL_HOME/demo");
    let restore = "raftctl cluster up -d f.yaml --restore first";
    assert_prints(&mut shell, restore, "not confirmed: demo: give up the writes");
    shell.ok("mv hidden second");
    assert_prints(&mut shell, restore, "/second/demo-");
    shell.ok("rm -rf $RAFTCTL_HOME/demo && mv successor $RAFTCTL_HOME/demo && raftctl cluster down demo --purge --yes");
    shell.ok("test ! -e first/*/moved");
}

#[test]
#[ignore = "thorough"]
fn a_witness_that_is_away_during_a_replacement_can_be_fenced_later() {
    let home = Home::new();
    let mut shell = shell_in(&home);
    shell.ok(
        r#"describe 2 first "witness: $PWD/share/old"; raftctl cluster up -d f.yaml && raftctl snapshot save b.snap"#,
    );
    shell.ok("raftctl cluster down && mv share unmounted && touch share; echo '{cluster: demo, nodes: 1}' >f.yaml");
    let printed =
        shell.ok("raftctl cluster up -d f.yaml --fresh --restore b.snap --yes && rm share && mv unmounted share");
    let (_, command) = printed.lines().find_map(|line| line.split_once("reaches it: ")).expect(&printed);
    assert_prints(&mut shell, &format!("{command} --yes"), "is fenced");
}
