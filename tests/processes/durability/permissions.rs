//! A node that may not use its files says so. It does not call them damaged, and does not advise deleting them.

use std::fs;
use std::process::Command;

use crate::common::{Home, Reader, free_address, has_program, is_given, wait_until};

const AS_USER: &str = "setpriv --reuid 1000 --regid 1000 --clear-groups ./raftctl";

/// A shell of root, in a directory that belongs to the user of `AS_USER`.
fn shell(home: &Home) -> Option<Reader> {
    let may_unshare = || Command::new("unshare").args(["--pid", "--fork", "--mount-proc", "true"]).output();
    let is_root = may_unshare().is_ok_and(|output| output.status.success());
    if !is_given(is_root, "acting as another user in a container needs root") || !has_program("setpriv") {
        return None;
    }
    let mut bash = Command::new("bash");
    bash.env("RAFTCTL_HOME", home.0.path().join("home"));
    let mut shell = Reader::new(bash, home.0.path());
    shell.ok(r#"install "$(command -v raftctl)" . && chown 1000:1000 ."#);
    Some(shell)
}

#[test]
#[ignore = "thorough"]
fn the_etcd_port_that_cluster_run_opens_unasked_serves_only_its_user_and_root() {
    let home = Home::new();
    let Some(mut shell) = shell(&home).filter(|_| has_program("curl")) else { return };
    shell.ok(r#"served() { for user in 1000 0 1001; do
        setpriv --reuid $user --regid $user --clear-groups curl -qsfm 60 -o /dev/null "$1/version" && echo -n "$user "
    done; echo .; }; export -f served; mkfifo -m 666 running done"#);
    let run = format!("{AS_USER} cluster run -q --nodes 1");
    let wait = "-- sh -c 'echo $RAFTCTL_CLUSTER $RAFTCTL_HTTP >running; cat done'";
    shell.ok(&format!("{run} {wait} & read -r name url <running"));
    assert_eq!(shell.ok("served $url"), "1000 0 .");
    shell.ok(&format!(
        "export RAFTCTL_CLUSTER=$name; {AS_USER} cluster scale 2 --yes && {AS_USER} cluster restart --wait"
    ));
    let all = format!("for at in $({AS_USER} status -o json | grep -oP '\"etcd\": ?\"\\K[^\"]+'); do served $at; done");
    assert_eq!(shell.ok(&all), "1000 0 .\n1000 0 .");
    shell.ok("unset RAFTCTL_CLUSTER; : >done; wait");
    shell.ok(&format!("{run} --etcd 127.0.0.1:0 {wait} & read -r name url <running"));
    assert_eq!(shell.ok("served $url; : >done; wait"), "1000 0 1001 .");
    assert_eq!(shell.ok("raftctl cluster run -q --nodes 1 -- bash -c 'served $RAFTCTL_HTTP'"), "1000 0 1001 .");
}

fn assert_is_not_called_damage(shell: &mut Reader, line: &str, fault: &str) -> String {
    let (printed, code) = shell.run(line);
    let said = printed.join("\n");
    let misleading = ["damaged", "delete", "replace", "recover", "not a node directory", "another directory"];
    assert!(code != 0 && !misleading.iter().any(|words| said.contains(words)), "after {fault}: {said}");
    said
}

#[test]
#[ignore = "thorough"]
fn a_container_names_the_owner_or_the_permission_that_it_lacks() {
    let home = Home::new();
    let Some(mut shell) = shell(&home) else { return };
    fs::write(home.0.path().join("secret"), "s".repeat(32)).unwrap();
    let node = format!("{AS_USER} node --data-dir node --secret secret --name n1 --peer n1={}", free_address());
    shell.ok(&format!("chmod 644 secret; {node} &>log &"));
    wait_until("the node runs", || shell.run(&format!("{AS_USER} submit put colour green")).1 == 0);
    shell.ok("kill $! && wait $!");
    let container = format!("timeout -s KILL 60 unshare --pid --mount-proc --kill-child {node}");
    for (fault, cause) in [
        ("chown -R 1001 node; chmod -R g+rwX node", "belongs to user 1001"),
        ("chown -R 1001 node", "belongs to user 1001"),
        ("chown 1001 node/identity/key.pem", "belongs to user 1001"),
        ("chmod 604 node/identity/key.pem", "chmod 600"),
        ("chmod 0 node/node.yaml", "Permission denied"),
        ("chmod 0 node/identity/cert.pem", "Permission denied"),
        ("chmod 0 node/data", "Permission denied"),
        ("chmod 0 node/data/hard_state", "Permission denied"),
    ] {
        shell.ok(&format!("chown -R 1000 node && chmod -R u+rwX,go= node && {fault}"));
        let said = assert_is_not_called_damage(&mut shell, &container, fault);
        assert!(said.contains(cause) && said.contains("keep the data"), "after {fault}: {said}");
    }
}

#[test]
#[ignore = "thorough"]
fn cluster_start_does_not_advise_replacing_a_node_with_an_unreadable_file() {
    let home = Home::new();
    let Some(mut shell) = shell(&home) else { return };
    for command in ["cluster up -d --nodes 1", "submit put colour green", "snapshot save saved.snap", "cluster stop n1"]
    {
        shell.ok(&format!("{AS_USER} {command}"));
    }
    for file in ["data/starts", "data/hard_state", "data/log/*", "data/snap*/*", "node.yaml", "identity/key.pem"] {
        shell.ok(&format!("chmod 0 home/demo/nodes/n1/{file}"));
        let said = assert_is_not_called_damage(&mut shell, &format!("{AS_USER} cluster start n1"), file);
        assert!(said.contains("Permission denied"), "{file}: {said}");
        shell.ok("chmod -R u+rwX home");
    }
    shell.ok(&format!("{AS_USER} cluster start n1"));
    assert_eq!(shell.ok(&format!("{AS_USER} get colour --timeout 60s")), "green");
}
