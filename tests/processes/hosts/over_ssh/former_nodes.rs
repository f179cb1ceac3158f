//! What the agent saves of a former node, and how a new cluster notices the nodes of the one before it.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::fs::FileExt as _;
use std::process::Stdio;

use serde_json::{Value, json};

use super::super::machines::{Machines, assert_has};
use super::{ONE, ONE_WITH_DIRECTORY, WITH_LEARNER};
use crate::common::wait_until;

/// Kinds of frames in the agent's protocol.
const MESSAGE: u8 = 1;
const DATA: u8 = 2;

#[test]
#[ignore = "thorough"]
fn a_damaged_node_on_a_mount_point_is_saved_up_to_its_damage_and_set_aside() {
    let Some(machines) = Machines::with_agents(1, ONE_WITH_DIRECTORY) else { return };
    machines.on(1, "cd /var/lib; mkdir -p n1/lost+found; mount --bind n1 n1");
    machines.ok("cluster up prod.yaml");
    for value in ["intact-value", "damaged-value", "later-value"] {
        machines.ok(&format!("submit put colour {value} --cluster prod"));
    }
    let ok = |request: Value, data: &[&[u8]]| {
        let (answer, data) = ask(&machines, &request, data);
        (answer.get("Ok").unwrap_or_else(|| panic!("{request}: {answer}")).clone(), data)
    };
    let look = || ok(json!({"Look": {"cluster": "prod", "data_dir": "/var/lib/n1"}}), &[]).0;
    let examine = |directory: &Value| ok(json!({"Examine": {"data_dir": directory}}), &[]).0;
    let state = look();
    let (record, directory) = (&state["record"], &state["record"]["data_dir"]);
    assert_has(&state["addresses"].to_string(), &["\"10.0.0.1\""]);
    let running = examine(directory);
    assert!(running["can_vote"] == true && running["time"].is_string(), "{running}");
    assert_eq!(running["voter_sets"], json!([[[1, "n1"]]]));

    ok(json!({"Stop": record}), &[]);
    damage(&machines, b"damaged-value");
    let damaged = examine(directory);
    assert!(damaged["can_vote"] == false && damaged["damage"].is_string(), "{damaged}");
    assert!(damaged["index"].as_u64() < running["last_write"].as_u64(), "{damaged} {running}");
    ok(json!({"Remove": {"record": record, "purge": false}}), &[]);
    let (warnings, backup) = ok(json!({"SaveState": {"data_dir": directory}}), &[]);
    assert_has(&warnings.to_string(), &["the log is damaged"]);

    let (config, takeover) = (&state["node"]["config"], raftctl_cluster::takeover::Takeover::default());
    let prepare = json!({"Prepare": {"record": record, "config": config, "origin": "Backup", "takeover": takeover}});
    assert!(ask(&machines, &prepare, &[&backup[..10]]).0.get("Err").is_some());
    assert_eq!(look()["set_aside"], json!([]), "nothing moves before the backup has arrived");
    let record = ok(prepare, &[&backup, &[]]).0;
    ok(json!({"Start": {"record": record, "restart": false, "peers": {}}}), &[]);
    let state = look();
    assert_eq!((&examine(&state["set_aside"][0])["index"], &state["others"]), (&damaged["index"], &json!([])));
    ok(json!({"SaveState": {"data_dir": state["set_aside"][0]}}), &[]);

    assert_eq!(machines.colleague("cluster up prod.yaml").exit, 0);
    assert_eq!(machines.colleague("get colour --cluster prod").stdout.trim(), "intact-value");
    assert_has(&machines.colleague("cluster down prod --purge --yes").stderr, &["/var/lib/n1/raftctl-former."]);
    assert_eq!(machines.on(1, "ls -A /var/lib/n1"), "lost+found\n");
}

/// It needs the backup `last.snap`, and h2 must be off.
pub fn the_check_of_a_restored_cluster_fails_while_an_old_node_calls_it(machines: &Machines) {
    machines.ok("cluster status prod.yaml");
    // Now only the context knows n2.
    machines.wipe(1);
    machines.write("prod.yaml", ONE);
    machines.ok("cluster up prod.yaml --fresh --restore last.snap --yes");
    machines.on(1, "grep 10.0.0.2:7101 /var/lib/raftctl/prod/old-nodes.json");
    // After a restore by hand, there is no such list.
    machines.on(1, "rm /var/lib/raftctl/prod/old-nodes.json");
    machines.bed.ok("on", &["h2"]);
    let check = || machines.run("status --check --cluster prod");
    wait_until("the old node is reported", || check().stdout.contains("E0615"));
    let ran = check();
    assert!(ran.exit == 5 && ran.stdout.contains("10.0.0.2:7101"), "{ran:?}");
    machines.ok("status --wait healthy --cluster prod");
    machines.on(2, "systemctl disable --now raftctl-prod-n2");
    wait_until("the report ends", || check().exit == 0);
}

#[test]
#[ignore = "thorough"]
fn an_old_node_that_is_not_in_the_file_and_calls_nobody_is_named_and_then_disabled() {
    let Some(machines) = Machines::with_cluster(3, WITH_LEARNER) else { return };
    machines.ok("submit put colour green --cluster prod");
    machines.status();
    machines.bed.ok("off", &["h1"]);
    machines.write("prod.yaml", "cluster: prod\nnodes: [{name: n3, host: h3}]\n");
    machines.ok("recover prod.yaml --yes");
    machines.ok("status --check --cluster prod");
    // The survivor's agent has written the note about the successor, and reads it.
    machines.write("old.yaml", &ONE.replace('1', "2"));
    let said = machines.colleague("recover old.yaml --yes").stderr;
    assert_has(&said, &["an earlier recovery has already replaced", "n3 (h3)"]);

    machines.bed.ok("on", &["h1"]);
    machines.write("old.yaml", WITH_LEARNER);
    wait_until("the old file gets a warning", || {
        machines.colleague("cluster diff old.yaml").stderr.contains("a recovery has disabled n2")
    });
    wait_until("the old node is reported", || machines.run("status --check --cluster prod").exit == 5);
    machines.fails("status --check --cluster prod", &["E0615", "n1 on h1 (10.0.0.1:7101)"]);
    machines.fails("cluster up prod.yaml", &["E0214", "stop the old cluster's node on h1"]);
    assert_has(&machines.run("cluster diff prod.yaml").stdout, &["would stop the old cluster's node on h1"]);
    machines.ok("cluster up prod.yaml --purge --yes");
    machines.ok("status --check --cluster prod");
    machines.on(1, "test -d /var/lib/raftctl/prod/data; ! systemctl is-enabled raftctl-prod-n1");
    machines.on(3, "test ! -e /var/lib/raftctl/prod/old-nodes.json");
}

/// Sends one request and these frames of data to a new agent on h1. Returns its answer and its data.
fn ask(machines: &Machines, request: &Value, data: &[&[u8]]) -> (Value, Vec<u8>) {
    let mut ssh = machines.bed.command("run", &["--", "ssh", "h1", "cd /; /usr/local/lib/raftctl/agent-1 host agent"]);
    let mut agent = ssh.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let message = request.to_string();
    for (kind, bytes) in [(MESSAGE, message.as_bytes())].into_iter().chain(data.iter().map(|bytes| (DATA, *bytes))) {
        let frame = [&[kind][..], &u32::try_from(bytes.len()).unwrap().to_be_bytes(), bytes].concat();
        agent.stdin.as_mut().unwrap().write_all(&frame).unwrap();
    }
    let output = agent.wait_with_output().unwrap().stdout;
    let (mut frames, mut received) = (BufReader::new(&output[..]), Vec::new());
    frames.skip_until(b'\n').unwrap();
    loop {
        let mut header = [0; 5];
        frames.read_exact(&mut header).unwrap();
        let [kind, length @ ..] = header;
        let mut bytes = vec![0; u32::from_be_bytes(length) as usize];
        frames.read_exact(&mut bytes).unwrap();
        if kind == MESSAGE {
            return (serde_json::from_slice(&bytes).unwrap(), received);
        }
        received.extend(bytes);
    }
}

/// Changes a byte of this value in the log of n1.
fn damage(machines: &Machines, value: &[u8]) {
    let segments = fs::read_dir(machines.file(1, "/var/lib/n1/data/log")).unwrap();
    let found = segments.map(|entry| entry.unwrap().path()).find_map(|path| {
        let offset = fs::read(&path).ok()?.windows(value.len()).take(1 << 20).position(|bytes| bytes == value)?;
        Some((path, offset as u64))
    });
    let (path, offset) = found.expect("the log has the value");
    fs::File::options().write(true).open(path).unwrap().write_all_at(b"X", offset).unwrap();
}
