//! After the documented steps for a theft, a copy of the stolen node's files gets nothing. `containers` tests the same
//! for Compose and Kubernetes.

use std::fs;
use std::process::Command;

use crate::common::{Bed, Home, Reader, free_address, wait_until};
use crate::hosts::machines::BINARY;

pub const NEW_CLUSTER: &str = "docs/emergencies/stolen-new-cluster.md";
const FIRST_STEPS: &str = "docs/emergencies/stolen-machine.md";
const OVER_SSH: &str = "docs/emergencies/stolen-over-ssh.md";
pub const BY_HAND: &str = "docs/emergencies/stolen-by-hand.md";

/// The identities in the reader's directory `stolen`, which is a copy of a voter's directory.
const IDENTITIES: [&str; 2] = ["stolen/identity", "stolen/admin"];

fn read(reader: &mut Reader, identity: &str, endpoint: &str) -> String {
    let line =
        format!("raftctl get colour --consistency stale --identity {identity} --endpoint {endpoint} --timeout 20s");
    reader.run(&line).0.join("\n")
}

/// Other beds stall the disk when they copy images. An election would interrupt a CA rotation, which the operator must
/// then run again.
pub fn keep_leader(reader: &mut Reader, raftctl: &str) {
    let set = format!("{raftctl} config set raft.election_timeout=3s");
    wait_until("the election timeout is longer", || reader.run(&set).1 == 0);
}

/// Makes an admin with the stolen CA key, and shows that the stolen identities work before the response.
pub fn assert_copy_has_access(reader: &mut Reader, endpoint: &str) {
    reader.ok("chown -R $(id -u) stolen && chmod -R go= stolen");
    reader.ok("raftctl cert issue --ca stolen/identity --role admin --name thief --renewable --out stolen/admin");
    for identity in IDENTITIES {
        wait_until("the copy can read", || read(reader, identity, endpoint).contains("green"));
    }
}

pub fn assert_copy_is_refused(reader: &mut Reader, endpoint: &str) {
    for identity in IDENTITIES {
        let answer = read(reader, identity, endpoint);
        assert!(answer.contains("E0303"), "{identity} at {endpoint}: {answer}");
    }
}

/// Starts a node without data and with `stolen/secret`, and waits until `peer`, NAME=ADDRESS, refuses it with `reason`.
pub fn assert_cannot_join(reader: &mut Reader, cluster: &str, name: &str, peer: &str, reason: &str) {
    reader.ok(&format!(
        ": >again.log; RAFTCTL_HOME=again-home raftctl node --data-dir again --secret stolen/secret --cluster {cluster} \
         --name {name} --peer {peer},{name}=127.0.0.1:7109 &>again.log &"
    ));
    wait_until(reason, || reader.ok("sleep 0.5; cat again.log").contains(reason));
    reader.ok("kill $!; wait $!; test ! -e again/identity");
}

/// Waits until three voters run. `raftctl` is the beginning of a command that reaches the cluster.
pub fn wait_for_three_voters(reader: &mut Reader, raftctl: &str) {
    wait_until("three voters run", || {
        let (printed, code) = reader.run(&format!("sleep 0.5; {raftctl} status --wait healthy -o json"));
        let status: serde_json::Value = serde_json::from_str(&printed.join("\n")).unwrap_or_default();
        code == 0 && status["voters"] == 3 && status["members"].as_array().is_some_and(|members| members.len() == 3)
    });
}

fn three_hosts() -> Option<(Bed, Reader)> {
    let programs = ["/lib/systemd/systemd", "/usr/sbin/sshd", "dbus-daemon", "ssh", "sudo", "ip", "openssl", "strip"];
    let bed = Bed::up("hosts", &programs, &["n1", "n2", "n3"])?;
    let mut reader = bed.reader();
    reader.ok(&format!("PATH='{}':$PATH", BINARY.parent().unwrap().display()));
    Some((bed, reader))
}

pub fn steal_n3(bed: &Bed, reader: &mut Reader, directory: &str) {
    reader.ok("mkdir -p stolen");
    wait_until("n3 has the CA key", || reader.run(&format!("ssh n3 test -e {directory}/identity/ca-key.pem")).1 == 0);
    reader.ok(&format!("scp -r n3:{directory}/identity stolen/"));
    assert_copy_has_access(reader, "10.0.0.1:7101");
    bed.ok("off", &["n3"]);
}

#[test]
#[ignore = "thorough"]
fn a_stolen_host_is_locked_out() {
    let Some((bed, mut reader)) = three_hosts() else { return };
    let nodes = "[{name: n1, host: ops@n1}, {name: n2, host: ops@n2}, {name: n3, host: ops@n3}]";
    fs::write(bed.work().join("prod.yaml"), format!("cluster: prod\nnodes: {nodes}\n")).unwrap();
    reader.ok("raftctl cluster up prod.yaml && raftctl submit put colour green --cluster prod");
    keep_leader(&mut reader, "raftctl --cluster prod");
    steal_n3(&bed, &mut reader, "/var/lib/raftctl/prod");
    reader.ok("raftctl config set 'clients.app={role: client}' --cluster prod");
    // The bed has one entry for all hosts, which the page would remove.
    reader.ok(
        r#"cp ~/.ssh/known_hosts all && for host in n1 n2 n3; do sed "s/^\*/$host/" all; done >~/.ssh/known_hosts"#,
    );
    reader.follow(FIRST_STEPS, &["## 1."]);
    reader.follow(OVER_SSH, &["## 1.", "## 2.", "## 3.", "## 6."]);
    for endpoint in ["10.0.0.1:7101", "10.0.0.2:7101"] {
        assert_copy_is_refused(&mut reader, endpoint);
    }
    assert_eq!(reader.ok("raftctl get colour --cluster prod"), "green");
    let record = reader.ok("ssh n1 cat /etc/raftctl/prod.json");
    assert!(record.contains("ops@n2") && !record.contains("ops@n3"), "{record}");

    // The file still lists the stolen host.
    reader.ok("cp all ~/.ssh/known_hosts");
    bed.ok("on", &["n3"]);
    let (printed, code) = reader.run("raftctl cluster up prod.yaml");
    assert!(code != 0 && printed.join(" ").contains("trust ops@n3 again"), "{printed:#?}");
}

#[test]
#[ignore = "thorough"]
fn a_stolen_machine_with_the_shared_secret_is_locked_out_after_a_restore() {
    let Some((bed, mut reader)) = three_hosts() else { return };
    reader.ok(r#"for host in n1 n2 n3; do scp "$(command -v raftctl)" $host:/usr/local/bin/; done"#);
    reader.follow("docs/deploy/shared-secret.md", &["## 1.", "## 2."]);
    wait_for_three_voters(&mut reader, "ssh n3 raftctl");
    reader.follow("docs/deploy/shared-secret.md", &["## 3."]);
    restore_with_the_shared_secret(&mut reader);
    keep_leader(&mut reader, "ssh n1 raftctl");
    steal_n3(&bed, &mut reader, "/srv/raft");
    reader.ok("cp secret stolen/");
    reader.ok(r#"ssh n1 "raftctl config set 'clients.app={role: client}'""#);
    let fingerprint = "ssh n1 raftctl cert show 2>&1 | grep 'fingerprint of the shared secret on n1'";
    let stolen = reader.ok(fingerprint);
    reader.follow(BY_HAND, &["### With a shared secret", "## 2.", "## 3.", "## 6."]);
    assert_ne!(reader.ok(fingerprint), stolen);
    for (name, endpoint) in [("n1", "10.0.0.1:7101"), ("n2", "10.0.0.2:7101")] {
        assert_copy_is_refused(&mut reader, endpoint);
        assert_cannot_join(&mut reader, "main", "n3", &format!("{name}={endpoint}"), "another secret");
    }
}

/// Replaces the cluster with one from a backup file, which the nodes without data join by themselves.
fn restore_with_the_shared_secret(reader: &mut Reader) {
    reader.replacements = vec![("n1$ ".into(), "$ ssh n1 ".into()), ("/srv/raft/n1".into(), "/srv/raft".into())];
    reader.follow(NEW_CLUSTER, &["### By hand"]);
    reader.ok("ssh n1 mv n1.snap backup.snap");
    reader.ok("for host in n1 n2 n3; do ssh $host 'systemctl stop raftctl && mv /srv/raft /srv/old'; done");
    reader.ok("ssh n1 mv .local/state/raftctl/main old-state");
    reader.replacements.push(("--new-cluster prod".into(), "--new-cluster main".into()));
    reader.follow("docs/emergencies/restore-by-hand.md", &["### From a backup file"]);
    reader.replacements.clear();
    reader.follow("docs/deploy/shared-secret.md", &["## 2."]);
    wait_for_three_voters(reader, "ssh n3 raftctl");
}

/// A reader of the local cluster, and the address of n1.
fn local_reader(home: &Home) -> (Reader, String) {
    let (mut bash, work) = (Command::new("bash"), home.0.path().join(".work"));
    fs::create_dir(&work).unwrap();
    bash.env("RAFTCTL_HOME", home.0.path()).env("RAFTCTL_TIMEOUT", "60s");
    let address = home.json(&["member", "list"])["members"][0]["address"].as_str().unwrap().to_owned();
    (Reader::new(bash, &work), address)
}

#[test]
fn a_token_and_the_keys_of_an_open_rotation_are_worthless_after_the_response() {
    let home = Home::alone(&[]);
    let (mut reader, endpoint) = local_reader(&home);
    reader.ok("raftctl submit put colour green && raftctl cert rotate --ca --yes && raftctl token create >token");
    reader.ok(r#"mkdir stolen && cp -r "$RAFTCTL_HOME/demo/nodes/n1/identity" stolen/"#);
    assert_copy_has_access(&mut reader, &endpoint);
    reader.ok("raftctl cert rotate --ca --after-theft --yes");
    assert_copy_is_refused(&mut reader, &endpoint);
    assert_eq!(home.json(&["member", "list"])["invitations"], serde_json::json!([]));
    let join = format!("raftctl join - --prepare --name n2 --listen {} --timeout 5s <token", free_address());
    assert_ne!(reader.run(&join).1, 0);
}

#[test]
#[ignore = "thorough"]
fn the_guides_for_client_access_and_certificates_work() {
    let home = Home::alone(&[]);
    let (mut reader, endpoint) = local_reader(&home);
    reader.replacements =
        vec![("n1.example:7101".into(), endpoint), ("/srv/raft".into(), "$RAFTCTL_HOME/demo/nodes".into())];
    reader.follow("docs/operate/certificates.md", &["## Renew", "## Rotate", "## If the last admin"]);
    reader.follow("docs/operate/client-access.md", &["## 1.", "## 2.", "## 3.", "## 4.", "## Revoke"]);
    reader.follow("docs/reference/identities.md", &["## Without"]);
    assert_ne!(reader.run("raftctl get colour --cluster prod").1, 0);
}

#[test]
fn the_stolen_backup_key_reads_no_write_after_the_response() {
    let home = Home::new();
    let mut reader = home.reader();
    let store = home.0.path().join(".work/store").display().to_string();
    let file = format!("cluster: prod\\nnodes: 1\\nbackup:\\n  to: {store}-1\\n  key_file: backup.key\\n");
    reader.ok(&format!("printf '{file}' >prod.yaml; mkdir store-1 store-2; printf '%064d' 1 >backup.key"));
    reader.ok("raftctl cluster up -d prod.yaml && export RAFTCTL_TIMEOUT=60s");
    reader.ok("raftctl cert issue --role client --name shop --prefix shop/ --out shop");
    let said = reader.ok("raftctl cert rotate --ca --after-theft --yes");
    for part in [&format!("{store}-1"), "noclobber", "backup.key_file", "not locked out", "--name shop --prefix=shop/"]
    {
        assert!(said.contains(part), "{part}: {said}");
    }

    reader.replacements = vec![
        ("cluster up prod.yaml".into(), "cluster up -d prod.yaml".into()),
        ("openssl rand -hex 32".into(), "printf '%064d' 2".into()),
    ];
    reader.ok("sed -i 's/store-1$/store-2/; s/backup.key/backup-2.key/' prod.yaml");
    reader.follow(OVER_SSH, &["## 4."]);
    reader.ok("raftctl put colour green && raftctl put password hunter2");
    wait_until("the new archive has the write", || {
        reader.run("raftctl snapshot show ./store-2 --key-file backup-2.key --items").0.concat().contains("hunter2")
    });
    reader.ok("raftctl snapshot verify ./store-2 --key-file backup-2.key");
    assert!(reader.run("raftctl snapshot show ./store-2 --key-file backup.key").0.concat().contains("E0444"));
    assert!(
        !reader.run("raftctl snapshot show ./store-1 --key-file backup.key --items").0.concat().contains("hunter2")
    );
    reader.replacements =
        vec![("s3://backups/raftctl".into(), "./store-2".into()), ("backup.key".into(), "backup-2.key".into())];
    reader.follow("docs/emergencies/restore-a-backup.md", &["## Rehearse"]);
}
