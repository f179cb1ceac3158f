//! Keys stay only where they are needed: not on former voters, not in git, and not in temporary files.

use std::io::Write as _;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};

use crate::common::{Home, STEADY_LEADER, has_program, raftctl, wait_until};

fn has_ca_key(home: &Home, node: &str) -> bool {
    home.0.path().join(format!("demo/nodes/{node}/identity/ca-key.pem")).exists()
}

#[test]
fn a_former_voter_deletes_the_ca_key_and_gets_it_again_with_its_vote() {
    let home = Home::up(&[]);
    let mut shell = home.reader();
    home.ok(&["member", "demote", "n3", "--yes"]);
    wait_until("the learner has no CA key", || !has_ca_key(&home, "n3"));
    home.ok(&["member", "promote", "n3"]);
    wait_until("the voter has the CA key", || has_ca_key(&home, "n3"));

    // From another home, the command cannot reach the node's directory.
    shell.ok("cd $RAFTCTL_HOME/demo && touch nodes/n3/identity/{backup-key-0123abcd,backup-key.mine}");
    shell.ok("n1=$(sed -n 's/^listen: //p' nodes/n1/node.yaml)");
    shell.ok("RAFTCTL_HOME=$PWD/../other raftctl member remove n3 --yes --endpoint $n1 --identity client");
    wait_until("the removed node has ended", || shell.run("test -e nodes/n3/run.json").1 != 0);
    let left = shell.ok("cd nodes/n3 && test -d data/log && ls identity | grep -E 'ca-key|backup'");
    assert_eq!(left, "backup-key.mine");
    assert!(has_ca_key(&home, "n1") && has_ca_key(&home, "n2"));
}

#[test]
fn a_node_that_was_down_at_its_removal_keeps_the_ca_key_until_a_voter_has_it() {
    let home = Home::up(&[]);
    let mut shell = home.reader();
    shell.ok("cd $RAFTCTL_HOME/demo/nodes && raftctl cluster down && mv n1/identity/ca-key.pem n1.key");
    shell.ok("rm n2/identity/ca-key.pem && raftctl cluster start n1 n2 && raftctl status --wait writable");
    assert!(shell.ok("raftctl member remove n3 --yes").contains("keeps the CA key"));
    shell.ok("raftctl node --data-dir n3");
    assert!(has_ca_key(&home, "n3"));

    shell.ok("raftctl cluster down && mv n1.key n1/identity/ca-key.pem && raftctl cluster up -d");
    wait_until("the key is deleted", || shell.run("raftctl node --data-dir n3").1 == 0 && !has_ca_key(&home, "n3"));
}

#[test]
#[ignore = "thorough"]
fn a_node_with_the_key_of_the_old_ca_deletes_it_during_a_rotation() {
    let home = Home::up(STEADY_LEADER);
    let mut shell = home.reader();
    shell.ok("cd $RAFTCTL_HOME/demo/nodes && cp -p n3/identity/ca-key.pem old.key && raftctl cert rotate --ca --yes");
    shell.ok("raftctl cluster stop n3 && mv old.key n3/identity/ca-key.pem && raftctl member remove n3 --yes");
    assert_eq!(shell.run("ls n3/identity | grep -E 'ca-key|spare'").0, [""; 0]);
    shell.ok("raftctl cert rotate --ca --finish --yes");
}

#[test]
fn git_stages_no_key_and_the_lists_of_the_user_keep_their_lines() {
    if !has_program("git") {
        return;
    }
    let home = Home::new();
    let mut shell = home.reader();
    shell.ok(
        "export GIT_CONFIG_GLOBAL=/dev/null RAFTCTL_HOME=$PWD/state && printf mine | tee .gitignore >.dockerignore",
    );
    shell.ok("raftctl config init --name demo --nodes 1 && raftctl cluster up -d raftctl.yaml --external-ca");
    shell.ok("raftctl cert issue --ca state/demo/ca --role client --name app && raftctl cluster down");
    shell.ok("raftctl generate compose raftctl.yaml --out . && raftctl generate compose raftctl.yaml --out . --force");
    shell.ok("raftctl generate kubernetes raftctl.yaml --out generated");
    shell.ok("raftctl generate kubernetes raftctl.yaml --out own --secret mine");
    shell.ok("git init -q && git add -A");
    assert_eq!(shell.run("git grep --cached -l -e 'PRIVATE KEY' -e raftctl-secret-"), (vec![], 1));
    assert_eq!(shell.ok("git ls-files app"), "app/.gitignore", "a clone has no part of an identity");
    shell.ok("git ls-files --error-unmatch raftctl.yaml Dockerfile own/demo.yaml");
    assert_eq!(shell.ok("grep -hv '^#' .gitignore .dockerignore | xargs"), "mine /compose.yaml mine /compose.yaml");
}

#[test]
fn a_compose_project_is_named_after_its_directory_and_keeps_that_name() {
    let home = Home::new();
    let mut shell = home.reader();
    let project = "raftctl generate compose raftctl.yaml --out . -q && grep '^name:' compose.yaml";
    shell.ok("mkdir My_Shop && cd My_Shop && raftctl config init");
    assert_eq!(shell.ok(project), r#"name: "my-shop""#);
    shell.ok("cd .. && mv My_Shop moved && cd moved && rm compose.yaml && raftctl config init --force");
    assert_eq!(shell.ok(project), r#"name: "my-shop""#);
    assert_eq!(shell.run("echo 'clinets: {}' >>raftctl.yaml && raftctl config init --force").1, 2);
    shell.ok("rm raftctl.yaml && raftctl config init");
    assert_eq!(shell.run("raftctl generate compose raftctl.yaml --out . --force").1, 2);
    shell.ok(r#"grep -x 'name: "my-shop"' compose.yaml"#);
}

#[test]
fn no_signal_leaves_a_temporary_file_with_data() {
    let home = Home::new();
    let scratch = home.0.path().join("scratch");
    std::fs::create_dir(&scratch).unwrap();
    let is_empty = || scratch.read_dir().unwrap().next().is_none();
    let node = format!("--data-dir={}/n1", home.0.path().display());
    let file = ["snapshot", "restore", "-", "--new-cluster=demo", "--name=n1", "--listen=127.0.0.1:7101", &node];
    let directory = ["context", "add", "prod", "--endpoint", "127.0.0.1:1", "--identity", "-"];
    for words in [&file[..], &directory] {
        for signal in [Signal::INT, Signal::TERM, Signal::HUP, Signal::KILL] {
            let mut command = raftctl(home.0.path(), words);
            let mut child = command.env("TMPDIR", &scratch).stdin(Stdio::piped()).spawn().unwrap();
            // This is more than a pipe holds, so the command is reading when the write ends.
            let mut stdin = child.stdin.take().unwrap();
            stdin.write_all(&vec![b'x'; 1 << 20]).unwrap();
            assert!(!is_empty(), "{words:?}");
            kill_process(Pid::from_child(&child), signal).unwrap();
            child.wait().unwrap();
            wait_until(&format!("nothing is left of {words:?} after {signal:?}"), is_empty);
        }
    }
}
