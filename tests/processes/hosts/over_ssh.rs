//! `cluster up` and `cluster upgrade` through a real sshd.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::sshd::{Machines, install};
use crate::common::{Ran, wait_until};

/// The directory of n3 would run a command if a shell read it.
const FILE: &str = "cluster: prod\nraft: {election_timeout: 3s}\nhttp: 0.0.0.0:9100\nnodes:\n\
    - {name: n1, host: h1}\n- {name: n2, host: root@h2}\n- {name: n3, host: h3, data_dir: '/var/lib/a b;reboot'}\n";

fn fails(machines: &Machines, line: &str, parts: &[&str]) {
    let ran = machines.run(line);
    assert!(ran.exit != 0 && parts.iter().all(|part| ran.stderr.contains(part)), "{line}: {ran:?}");
}

fn status(machines: &Machines) -> Value {
    serde_json::from_str(&machines.ok("status --cluster prod --wait healthy -o json").stdout).unwrap()
}

/// The lines of `status` about builds: none if all nodes run the build of the command.
fn other_builds(machines: &Machines) -> Vec<String> {
    let text = machines.ok("status --cluster prod --wait healthy").stdout;
    let lines = text.lines().filter(|line| line.starts_with("version ") && !line.ends_with("this command"));
    lines
        .map(|line| {
            line.rsplit(": ")
                .next()
                .unwrap()
                .split(", ")
                .collect::<std::collections::BTreeSet<_>>()
                .into_iter()
                .collect()
        })
        .collect()
}

/// Kills the command each time that it reports one of these steps, and repeats it until it ends. Returns the kills.
fn killed_at_each(machines: &Machines, line: &str, steps: &[&str]) -> usize {
    for kills in 0..20 {
        let mut child = machines.command("ann", line).stderr(Stdio::piped()).spawn().unwrap();
        let mut said = Vec::new();
        for note in BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap) {
            if steps.iter().any(|step| note.contains(step)) {
                child.kill().unwrap();
            }
            said.push(note);
        }
        if let Some(code) = child.wait().unwrap().code() {
            assert_eq!(code, 0, "{line}: {said:#?}");
            return kills;
        }
    }
    panic!("{line} makes no progress");
}

/// Writes `next`, which is this binary with another build id.
fn make_other_build(machines: &Machines) {
    let version: Value = serde_json::from_str(&machines.ok("version -o json").stdout).unwrap();
    let id = &u64::from_str_radix(version["build"].as_str().unwrap(), 16).unwrap().to_be_bytes()[2..];
    let mut bytes = fs::read(env!("CARGO_BIN_EXE_raftctl")).unwrap();
    match bytes[..1 << 16].windows(id.len()).position(|part| part == id) {
        Some(at) => bytes[at] ^= 1,
        None => bytes.push(0),
    }
    fs::write(machines.path("next"), bytes).unwrap();
}

#[test]
#[ignore = "thorough"]
fn a_cluster_on_hosts_is_created_repaired_upgraded_and_removed_over_ssh() {
    let Some(machines) = Machines::new("u", 3) else { return };
    fs::write(machines.path("prod.yaml"), FILE).unwrap();
    let is_empty = |host| {
        ["etc/raftctl", "lib/raftctl", "local/bin/raftctl"]
            .iter()
            .all(|name| machines.file(host, name).symlink_metadata().is_err())
    };

    machines.trust("user_key.pub");
    fails(&machines, "cluster up prod.yaml", &["E0240", "n1 (h1)", "host key has changed"]);
    machines.trust("host_key.pub");
    machines.network.cut_one_way(2, 3);
    fails(&machines, "cluster up prod.yaml", &["E0241", "from n2 (root@h2) do not reach n3 (h3)"]);
    machines.network.heal_one_way(2, 3);
    assert!((1..=3).all(is_empty));

    assert!(killed_at_each(&machines, "cluster up prod.yaml", &["created on", ": started", "is a voter now"]) >= 4);
    machines.ok("submit put colour green --cluster prod");
    let created = status(&machines);
    assert_eq!(created["voters"], 3);
    assert_eq!(machines.ssh(3, "stat -c %U /var/lib/a\\ b\\;reboot/node.yaml").stdout, "raftctl\n");
    let colleague = Ran::from(machines.command("bob", "cluster diff prod.yaml").output().unwrap());
    assert_eq!(colleague.stdout, "prod: no differences\n", "{colleague:?}");
    assert!(machines.ok("inspect n2 --cluster prod").stdout.contains("/var/lib/raftctl/prod"));
    assert!(machines.ok("log show n2 --key colour --cluster prod").stdout.contains("put colour = green"));
    assert!(machines.ok("cluster logs --cluster prod").stdout.contains("n3 | "));
    machines.ok("bundle all.tar --with-log --cluster prod");
    assert!(machines.ok("log show all.tar:n3 --key colour").stdout.contains("green"));

    fs::write(machines.path("typo.yaml"), FILE.replace("host: h1", "host: h1, advertise: '10.99.0.44:7101'")).unwrap();
    fails(&machines, "cluster up typo.yaml", &["E0241", "do not reach n1 (h1)"]);

    machines.wipe(2);
    fails(&machines, "cluster up prod.yaml", &["E0214", "create a new n2"]);
    machines.ok("cluster up prod.yaml --yes");
    let repaired = status(&machines);
    assert_eq!((&repaired["cluster_id"], &repaired["voters"]), (&created["cluster_id"], &created["voters"]));

    make_other_build(&machines);
    machines.ok("leader transfer --to n1 --cluster prod");
    let plan = machines.ok("cluster upgrade prod.yaml --binary next --dry-run").stdout;
    assert!(plan.find("restart n1") > plan.find("restart n3"), "the leader is last: {plan}");
    let command = "sed -n 's/^ExecStart=//p' /etc/systemd/system/*.d/raftctl.conf | tail -n 1 >/etc/only-command";
    assert_eq!(machines.ssh(3, command).exit, 0);
    fails(&machines, "cluster upgrade prod.yaml --binary next", &["E0246", "was rolled back", "n3 (h3)"]);
    assert_eq!(other_builds(&machines), [""; 0]);
    fs::remove_file(machines.file(3, "etc/only-command")).unwrap();
    assert_eq!(
        killed_at_each(&machines, "cluster upgrade prod.yaml --binary next --backup b.snap", &[": restarted"]),
        3
    );
    machines.ok("cluster stop n3 --cluster prod");
    fs::write(machines.file(3, "etc/only-command"), "none").unwrap();
    fails(&machines, "cluster upgrade prod.yaml --binary next", &["E0243", "the upgrade stays open"]);
    fs::remove_file(machines.file(3, "etc/only-command")).unwrap();
    machines.ok("cluster start n3 --cluster prod");
    // The upgrade has not reached a node whose binary is unlike the former ones of the others.
    let path = machines.file(3, "etc/raftctl/prod.json");
    let upgraded = fs::read(&path).unwrap();
    let mut record: Value = serde_json::from_slice(&upgraded).unwrap();
    (record["release"]["former"], record["release"]["binary"]["version"]) = (Value::Null, "0.1.0".into());
    fs::write(&path, record.to_string()).unwrap();
    fails(&machines, "cluster upgrade prod.yaml --finish", &["n3 (h3) does not run the new binary"]);
    fs::write(path, upgraded).unwrap();
    assert_eq!(other_builds(&machines), ["n1n2n3"]);
    machines.ok("cluster upgrade --cluster prod --rollback");
    assert_eq!(other_builds(&machines), [""; 0]);
    // A file of the store that was overwritten is copied again.
    let hash = "d=/usr/local/lib/raftctl/$(sha256sum /var/lib/next | cut -c1-16); mkdir $d; echo exit 1 >$d/raftctl";
    fs::copy(machines.path("next"), machines.file(2, "lib/next")).unwrap();
    assert_eq!(machines.ssh(2, hash).exit, 0);
    machines.ok("cluster upgrade prod.yaml --binary next");
    // A node whose directory is moved keeps the binaries of the open upgrade.
    machines.ok("cluster stop n1 --cluster prod");
    for (from, to) in [("raftctl/prod", "moved"), ("moved", "raftctl/prod")] {
        fs::rename(machines.file(1, &format!("lib/{from}")), machines.file(1, &format!("lib/{to}"))).unwrap();
        fs::write(machines.path("moved.yaml"), FILE.replace("host: h1", &format!("host: h1, data_dir: /var/lib/{to}")))
            .unwrap();
        machines.ok("cluster up moved.yaml");
        assert_eq!(other_builds(&machines), ["n1n2n3"]);
        machines.ok("cluster stop n1 --cluster prod");
    }
    machines.ok("cluster up prod.yaml");
    machines.ok("cluster upgrade --cluster prod --rollback");

    machines.ok("cluster stop n3 --cluster prod");
    let finished = machines.ok("cluster upgrade prod.yaml --finish").stderr;
    assert!(finished.contains("no upgrade is open") && finished.contains("not running: n3"), "{finished}");
    machines.ok("cluster down prod");
    assert_eq!(machines.ssh(1, "systemctl disable raftctl-prod-n1.service").exit, 0);
    let diff = machines.run("cluster diff prod.yaml");
    assert!(diff.stdout.contains("enable the service of n1") && diff.stderr.contains("would start n2"), "{diff:?}");
    assert!(machines.run("doctor --cluster prod").stdout.contains("it is disabled"));
    machines.ok("cluster up prod.yaml");
    assert_eq!(machines.ssh(1, "systemctl is-enabled raftctl-prod-n1.service").exit, 0);
    machines.ok("member allow-stop n1 --cluster prod");
    machines.ok("leader transfer --to n1 --cluster prod");
    fails(&machines, "cluster upgrade prod.yaml --binary next --timeout 5s", &["E1009", "no node was upgraded"]);
    fs::write(machines.path("two.yaml"), FILE.replace("- {name: n2, host: root@h2}\n", "")).unwrap();
    fails(&machines, "cluster up two.yaml --yes --timeout 5s", &["E1009", "has it for n1"]);
    fs::write(
        machines.path("inner.yaml"),
        "cluster: inner\nnodes: [{name: n1, host: h1, data_dir: /var/lib/raftctl/prod/x}]",
    )
    .unwrap();
    fails(&machines, "cluster up inner.yaml", &["the directory of another node"]);
    assert_eq!(machines.ssh(1, "ln -s /var/lib /var/lib/link").exit, 0);
    fs::write(machines.path("link.yaml"), "cluster: link\nnodes: [{name: n1, host: h1, data_dir: /var/lib/link}]")
        .unwrap();
    fails(&machines, "cluster up link.yaml", &["symbolic link"]);
    assert_eq!(machines.ok("get colour --cluster prod").stdout, "green\n");

    fs::write(machines.path("stage.yaml"), "cluster: stage\nnodes: [{name: a, host: h1, data_dir: /run/a}]").unwrap();
    fs::write(machines.path("drill.yaml"), "cluster: prod\nnodes: [{name: a, host: h9}]").unwrap();
    fails(&machines, "cluster down drill.yaml --purge --yes", &["use the name of the cluster"]);
    fails(&machines, "cluster up stage.yaml", &["E0241", "lost at each boot"]);

    // A damaged node is deleted, too. The service of another cluster keeps its binary.
    fs::write(machines.file(3, "lib/a b;reboot/node.yaml"), "").unwrap();
    fails(&machines, "cluster stop n3 --cluster prod", &["may still run", "node.yaml"]);
    machines.ok("cluster down prod");
    assert_ne!(machines.ssh(3, "systemctl is-active raftctl-prod-n3.service").exit, 0);
    assert_eq!(machines.ssh(1, "cd /var/lib; mv raftctl/prod/data fast; ln -s $PWD/fast raftctl/prod/data").exit, 0);
    let other = "cd /etc/systemd/system; mkdir other.service.d; echo 'ExecStart = /var/lib/run' >other.service.d/a.conf
        echo 'exec raftctl node' >/var/lib/run";
    assert_eq!(machines.ssh(2, other).exit, 0);
    assert_eq!(machines.ssh(1, "echo 'ExecStart=-raftctl node' >/etc/systemd/system/bare.service").exit, 0);
    assert_eq!(machines.ssh(1, "sed -i 's|/var/lib/raftctl/.home|/srv|' /etc/passwd").exit, 0);
    assert_eq!(machines.ssh(2, "echo mine >/var/lib/raftctl/.home/backup").exit, 0);
    assert!(machines.ok("cluster down prod --purge --yes").stderr.contains("/var/lib/fast was linked"));
    assert_eq!(machines.ssh(2, "id raftctl && rm /var/lib/raftctl/.home/backup && rm -r /var/lib/raftctl").exit, 0);
    assert_eq!([1, 3].map(|host| machines.ssh(host, "id raftctl").exit), [0, 0], "the user may own other files");
    assert_eq!([1, 2].map(|host| machines.ssh(host, "raftctl version && rm /usr/local/bin/raftctl").exit), [0, 0]);
    assert!((1..=3).all(is_empty));
    assert!(!machines.file(3, "lib/a b;reboot").exists());
}

#[test]
#[ignore = "thorough"]
fn an_older_cluster_is_taken_over_and_keeps_its_log_format_until_the_upgrade_is_finished() {
    let Some(machines) = Machines::new("t", 1) else { return };
    fs::write(machines.path("prod.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1}]").unwrap();
    install(Path::new(env!("CARGO_BIN_EXE_raftctl")), &machines.file(1, "local/bin/raftctl"));
    let by_hand = "set -e
        raftctl node --bootstrap --prepare --cluster prod --name n1 --listen 10.99.0.2:7101 --data-dir /var/lib/n1 \
            --speaks 12 --http 10.99.0.2:9100
        raftctl generate systemd --data-dir /var/lib/n1 --out /etc/systemd/system
        sed -i '/^ExecStart=/s/$/ --speaks 12/' /etc/systemd/system/raftctl-prod-n1.service
        systemctl restart raftctl-prod-n1.service
        raftctl status --wait healthy --timeout 180s
        raftctl submit put colour green";
    let ran = machines.ssh(1, by_hand);
    assert_eq!(ran.exit, 0, "{ran:?}");
    // Only its process shows the directory of this node.
    let hidden = "sed -i 's|--data-dir [^ ]*|--data-dir $D|' /etc/systemd/system/raftctl-prod-n1.service";
    let unit = machines.file(1, "etc/systemd/system/raftctl-prod-n1.service");
    let text = fs::read(&unit).unwrap();
    machines.ssh(1, hidden);
    let plan = machines.ok("cluster up prod.yaml --dry-run").stdout;
    assert!(plan.contains("take over n1 (h1) in /var/lib/n1") && plan.contains("them: http: 10.99.0.2:9100"), "{plan}");
    assert!(plan.contains("its command loses --speaks"), "{plan}");
    machines.ssh(1, "sed -i 's/^ExecStart=/&+/' /etc/systemd/system/raftctl-prod-n1.service");
    fails(&machines, "cluster up prod.yaml", &["has the prefix + or !"]);
    fs::write(machines.path("dir.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1, data_dir: /var/lib/n1}]")
        .unwrap();
    assert_eq!(machines.ssh(1, "systemctl stop raftctl-prod-n1.service").exit, 0);
    fails(&machines, "cluster up dir.yaml", &["cannot tell whether raftctl-prod-n1.service runs the stopped node"]);
    machines
        .ssh(1, "u=raftctl-prod-n1.service; sed -i 's| --data-dir $D||' /etc/systemd/system/$u; systemctl enable $u");
    fails(&machines, "cluster up dir.yaml", &["cannot tell whether raftctl-prod-n1.service runs the stopped node"]);
    fs::write(unit, [&text[..], b"[Unit]\nPartOf=app.target\n"].concat()).unwrap();

    let no_unit = "cd /etc/systemd/system; mv raftctl-prod-n1.service away";
    assert_eq!(machines.ssh(1, no_unit).exit, 0);
    fails(&machines, "cluster up prod.yaml", &["cannot tell whether /var/lib/n1 has the current data"]);
    assert_eq!(machines.ssh(1, "cd /etc/systemd/system; mv away raftctl-prod-n1.service").exit, 0);

    // A drop-in file has moved the stopped node, and its old directory is still there.
    let moved = "set -e; u=raftctl-prod-n1.service; cd /etc/systemd/system; systemctl stop $u; mkdir $u.d
        cp -a /var/lib/n1 /var/lib/moved; grep ^ExecStart= $u | sed s,lib/n1,lib/moved, >$u.d/override.conf";
    assert_eq!(machines.ssh(1, moved).exit, 0);
    fails(&machines, "cluster up prod.yaml", &["/var/lib/moved and /var/lib/n1"]);
    let override_file = machines.file(1, "etc/systemd/system/raftctl-prod-n1.service.d/override.conf");
    fs::write(&override_file, "ExecStart=/var/lib/script").unwrap();
    fails(&machines, "cluster up prod.yaml", &["cannot tell which directory"]);
    fs::remove_file(override_file).unwrap();
    assert_eq!(machines.ssh(1, "systemctl start raftctl-prod-n1.service").exit, 0);

    make_other_build(&machines);
    fs::write(machines.path("other.yaml"), "cluster: prod\nnodes: [{name: a, host: h1}]").unwrap();
    fails(&machines, "cluster upgrade other.yaml --binary next --yes", &["the file calls it a"]);
    assert_eq!(machines.ssh(1, "raftctl config set raft.clock_drift=10%").exit, 0);
    let upgraded = machines.ok("cluster upgrade prod.yaml --binary next --yes --backup before.snap").stderr;
    assert!(upgraded.contains("keeps these, unchecked: PartOf=\n"), "{upgraded}");
    machines.ok("snapshot show before.snap");
    let record = fs::read_to_string(machines.file(1, "etc/raftctl/prod.json")).unwrap();
    assert!(record.contains(r#""nodes": "n1""#), "deleting a line later is an edit: {record}");
    machines.ok("cluster up --detach --nodes 1 --cluster local");
    machines.ok("context use prod");
    assert!(machines.ok("cluster start").stderr.contains("n1 (h1): already running"));
    fails(&machines, "cluster up --detach", &["E0230", "prod runs on hosts"]);
    machines.ok("context use --none");
    machines.ok("cluster down local --purge --yes");
    assert_eq!(status(&machines)["members"][0]["speaks"], 12);
    assert!(machines.ok("status --cluster prod").stdout.contains("log format: held back on n1"));
    let drop_in = machines.file(1, "etc/systemd/system/raftctl-prod-n1.service.d/raftctl.conf");
    fs::remove_file(&drop_in).unwrap();
    machines.ok("cluster upgrade prod.yaml --binary next");
    assert!(fs::read_to_string(drop_in).unwrap().contains("--speaks 12"), "`systemctl revert` is repaired");
    // This is the record after a `--finish` that was interrupted before the restart.
    let path = machines.file(1, "etc/raftctl/prod.json");
    let mut record: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    (record["release"]["former"], record["release"]["hold"]) = (Value::Null, Value::Null);
    fs::write(path, record.to_string()).unwrap();
    fails(&machines, "cluster upgrade prod.yaml --rollback --yes", &["--finish has begun"]);
    for line in ["cluster diff prod.yaml", "cluster upgrade prod.yaml --binary next"] {
        assert!(machines.run(line).stderr.contains("still held back on n1"), "{line}");
    }
    machines.ok("cluster upgrade prod.yaml --finish --yes");
    wait_until("the cluster uses the new format", || status(&machines)["config"]["entry_version"].as_u64() > Some(12));
    fails(&machines, "cluster upgrade prod.yaml --rollback", &["E0244"]);
    assert_eq!(machines.ok("get colour --cluster prod").stdout, "green\n");

    // Another file of the service has replaced the binary.
    let other = "f=/etc/systemd/system/raftctl-prod-n1.service.d; cp /usr/local/bin/raftctl /var/lib/other
        sed 's|^ExecStart=/[^ ]*|ExecStart=/var/lib/other|' $f/raftctl.conf >$f/z.conf
        systemctl restart raftctl-prod-n1.service";
    assert_eq!(machines.ssh(1, other).exit, 0);
    status(&machines);
    fails(&machines, "cluster upgrade prod.yaml --binary next --yes", &["z.conf sets the command"]);

    machines.ok("cluster down prod");
    let node_file = machines.file(1, "lib/n1/node.yaml");
    let (text, id) = (fs::read_to_string(&node_file).unwrap(), record["cluster_id"].as_str().unwrap());
    fs::write(&node_file, text.replace(id, &"a".repeat(id.len()))).unwrap();
    fails(&machines, "cluster up prod.yaml --fresh --yes", &["another cluster than the context"]);
    fs::write(node_file, text).unwrap();
    fails(&machines, "cluster up prod.yaml --fresh --yes", &["add `data_dir: /var/lib/n1`"]);

    // A restore that cannot succeed deletes nothing.
    fs::write(machines.path("prod.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1, data_dir: /var/lib/n1}]")
        .unwrap();
    let inside = machines.path("ann/.contexts/prod/kept.snap");
    fs::copy(machines.path("before.snap"), &inside).unwrap();
    fails(&machines, &format!("cluster up prod.yaml --fresh --yes --restore {}", inside.display()), &["would delete"]);
    fs::write(machines.file(1, "lib/raftctl"), "in the way of the backup").unwrap();
    fails(&machines, "cluster up prod.yaml --fresh --yes --restore before.snap", &["backup", "nothing was deleted"]);
    fs::remove_file(machines.file(1, "lib/raftctl")).unwrap();

    // Neither a disk that is not mounted nor a wiped machine leads to a second cluster.
    fs::rename(machines.file(1, "lib/n1"), machines.file(1, "lib/unmounted")).unwrap();
    let colleague = Ran::from(machines.command("bob", "cluster up prod.yaml").output().unwrap());
    assert!(colleague.stderr.contains("E0242") && colleague.stderr.contains("not mounted"), "{colleague:?}");
    machines.wipe(1);
    fails(&machines, "cluster up prod.yaml", &["E0242", "has existed"]);
    machines.ok("context use prod");
    // A repeated `--fresh` that began again would never end.
    assert_eq!(
        killed_at_each(&machines, "cluster up prod.yaml --fresh --restore before.snap --yes", &["created on"]),
        1
    );
    assert_eq!(machines.ok("get colour").stdout, "green\n", "the new context is still selected");
    assert_eq!(machines.ok("cluster diff prod.yaml").stdout, "prod: no differences\n", "the file has the last word");
    fs::write(machines.file(1, "lib/n1/notes.txt"), "mine").unwrap();
    let asked = ["/var/lib/n1, with your files notes.txt;", "not the cluster that is deleted"];
    fails(&machines, "cluster up prod.yaml --fresh --restore before.snap", &asked);
    fs::write(machines.file(1, "etc/hold-stop"), "").unwrap();
    let mut fresh = machines.command("ann", "cluster up prod.yaml --fresh --restore before.snap --yes");
    let mut fresh = fresh.stderr(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(fresh.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(said.any(|line| line.ends_with("is ready")));
    kill_process(Pid::from_child(&fresh), Signal::INT).unwrap();
    fs::remove_file(machines.file(1, "etc/hold-stop")).unwrap();
    let rest: Vec<String> = said.collect();
    assert!(!fresh.wait().unwrap().success() && rest.iter().any(|line| line.contains("E0513")), "{rest:?}");
    assert!(machines.file(1, "lib/n1/notes.txt").exists(), "Ctrl-C comes before the deletion");
    assert!(machines.ok("cluster down prod --purge --yes").stderr.contains("no cluster is selected now"));
}

#[test]
#[ignore = "thorough"]
fn a_host_whose_disk_fails_holds_up_no_other_and_can_be_given_up() {
    let Some(machines) = Machines::new("d", 3) else { return };
    fs::write(machines.path("prod.yaml"), FILE.replace(", data_dir: '/var/lib/a b;reboot'", "")).unwrap();
    machines.ok("cluster up prod.yaml");

    // A restart brings back a service with `BindsTo=`, and a stop names its timer.
    let bound = "cd /etc/systemd/system; echo app.service >raftctl-prod-n1.service.BoundBy
        echo app.timer >app.service.TriggeredBy; echo web.service >app.service.RequiredBy
        echo active | tee app.service.ActiveState web.service.ActiveState >app.timer.ActiveState";
    assert_eq!(machines.ssh(1, bound).exit, 0);
    machines.ok("cluster restart n1 --wait healthy --cluster prod");
    assert!(
        ["app", "web"]
            .iter()
            .all(|unit| machines.file(1, &format!("etc/systemd/system/{unit}.service.started")).exists())
    );
    assert!(machines.ok("cluster down prod").stderr.contains("app.timer depends on the node"));

    // The system of h2 is reinstalled, and its data disk stays.
    let reinstall = "rm -r /etc/raftctl /etc/systemd/system/raftctl-*; cp --remove-destination /usr/local/lib/raftctl/agent-1 \
        /usr/local/bin/raftctl; chown -R 77:77 /var/lib/raftctl/prod";
    assert_eq!(machines.ssh(2, reinstall).exit, 0);
    fails(&machines, "cluster up prod.yaml", &["n2 (root@h2)", "chown -R raftctl:raftctl /var/lib/raftctl/prod"]);
    assert_eq!(machines.ssh(2, "chown -R raftctl: /var/lib/raftctl/prod").exit, 0);
    assert!(machines.ok("cluster up prod.yaml").stderr.contains("run it as its owner, raftctl"));

    machines.ok("cluster stop n3 --cluster prod");
    assert_eq!(machines.ssh(3, "cd /var/lib/raftctl/prod; mv node.yaml kept; ln -s node.yaml node.yaml").exit, 0);
    fails(&machines, "cluster up prod.yaml", &["n3 (h3)", "take the host out"]);
    machines.ok("cluster start n1 --cluster prod");
    assert_eq!(machines.ssh(3, "cd /var/lib/raftctl/prod; mv kept node.yaml; mount -o remount,bind,ro /etc").exit, 0);
    for line in ["cluster up prod.yaml --fresh --yes", "cluster down prod --purge --yes"] {
        fails(&machines, line, &["n3 (h3)", "is read-only"]);
    }
    fs::write(machines.path("two.yaml"), FILE.split("- {name: n3").next().unwrap()).unwrap();
    let removed = machines.ok("cluster up two.yaml --yes").stderr;
    assert!(removed.contains("keeps its service and its data") && removed.contains("is read-only"), "{removed}");
    assert_eq!(status(&machines)["voters"], 2);

    // A deletion that fails on one host says what is gone, and is resumed.
    assert_eq!(machines.ssh(2, "cd /var/lib/raftctl/prod; touch held; mount --bind held held").exit, 0);
    fails(&machines, "cluster up two.yaml --fresh --yes", &["n2 (root@h2)", "data on n1 (h1) is already deleted"]);
    let begun = "umount /var/lib/raftctl/prod/held; sed -i /is_deleting/s/false/true/ /etc/raftctl/prod.json";
    assert_eq!(machines.ssh(2, begun).exit, 0);
    fails(&machines, "cluster up two.yaml", &["the deletion of /var/lib/raftctl/prod has begun"]);
    machines.ok("cluster up two.yaml --fresh --yes");

    // A key expires while a long command uses the tunnel.
    machines.ok("submit put colour green --cluster prod");
    let mut watch = machines.command("ann", "watch colour --cluster prod");
    let mut watch = watch.stderr(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    let relays = "$(grep -ls 'hos[t].relay' $(sed 's|.*|/proc/&/cmdline|' /run/pids) | cut -d/ -f3)";
    let own = "for p in /proc/[0-9]*; do [ $p/ns/net -ef /proc/self/ns/net ] && echo ${p#/proc/}; done >/run/pids";
    wait_until("the tunnel is open", || machines.ssh(1, &format!("{own}; echo {relays}")).stdout.trim() != "");
    let key = fs::read_to_string(machines.path("user_key.pub")).unwrap();
    fs::write(machines.file(2, "etc/user_key.pub"), format!("command=\"echo log in as ubuntu\" {key}")).unwrap();
    fails(&machines, "cluster down prod", &["n2 (root@h2)", "log in as ubuntu"]);
    assert_eq!(machines.ssh(1, &format!("{own}; rm /etc/user_key.pub; kill {relays}")).exit, 0);
    let mut said = BufReader::new(watch.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(said.any(|line| line.contains("h1 has refused the SSH login")));
    watch.kill().and_then(|()| watch.wait()).unwrap();
    fails(&machines, "cluster down prod", &["the login was refused for root@"]);
}

#[test]
#[ignore = "thorough"]
fn an_old_context_finds_the_host_that_has_replaced_another() {
    let Some(machines) = Machines::new("r", 3) else { return };
    let file =
        "cluster: prod\nnodes:\n- {name: n1, host: h1}\n- {name: n2, host: h2, role: learner, data_dir: /var/lib/n/}";
    fs::write(machines.path("prod.yaml"), file).unwrap();
    machines.ok("cluster up prod.yaml");
    machines.ok("cluster stop n2 --cluster prod");
    machines.ok("member remove n2 --yes --cluster prod");
    fails(&machines, "cluster start n2 --cluster prod", &["n2 (h2) is no longer a member"]);
    wait_until("n2 knows of its removal", || machines.file(2, "lib/n/removed").exists());
    machines.ok("cluster up prod.yaml --yes");
    // A purge names the renamed directory, although the host has no record any more.
    let record = machines.file(2, "etc/raftctl/prod.json");
    fs::rename(&record, machines.path("record")).unwrap();
    fails(&machines, "cluster up prod.yaml --fresh", &["E0214", " and /var/lib/n."]);
    fs::rename(machines.path("record"), &record).unwrap();

    let colleague = |line: &str| Ran::from(machines.command("bob", line).output().unwrap());
    assert_eq!(colleague("cluster up prod.yaml").exit, 0);
    machines.ok("cluster stop n2 --cluster prod");
    fs::rename(machines.file(2, "etc/user_key.pub"), machines.path("away")).unwrap();
    fs::write(machines.path("prod.yaml"), file.replace("h2", "h3")).unwrap();
    machines.ok("cluster up prod.yaml --yes");
    fs::rename(machines.path("away"), machines.file(2, "etc/user_key.pub")).unwrap();

    let said = colleague("cluster stop n2 --cluster prod").stderr;
    assert!(said.contains("n2 (h3): stopped") && said.contains("h2 has the data of a former n2"), "{said}");
    fs::write(machines.path("one.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1}]").unwrap();
    fs::rename(machines.file(3, "etc/user_key.pub"), machines.path("away")).unwrap();
    fails(&machines, "cluster upgrade one.yaml --rollback", &["E0246", "leaves out n2"]);
    fs::rename(machines.path("away"), machines.file(3, "etc/user_key.pub")).unwrap();

    make_other_build(&machines);
    machines.ok("cluster start n2 --wait healthy --cluster prod");
    machines.ok("cluster upgrade prod.yaml --binary next --yes");
    machines.wipe(3);
    fails(&machines, "cluster upgrade prod.yaml --rollback --yes", &["leaves out n2", "the others are rolled back"]);
    machines.ok("cluster up prod.yaml --yes");
    machines.ok("cluster stop n2 --cluster prod");

    // A directory that only the host remembers is not used unasked.
    fs::rename(machines.file(3, "lib/n"), machines.file(3, "lib/away")).unwrap();
    fs::write(machines.path("plain.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1}, {name: n2, host: h3}]")
        .unwrap();
    fails(&machines, "cluster up plain.yaml", &["E0214", "create n2 in /var/lib/n, as an earlier node there"]);
    fs::rename(machines.file(3, "lib/away"), machines.file(3, "lib/n")).unwrap();

    // The first host has no admin identity that could expire, or stay behind.
    let known = machines.file(1, "lib/raftctl/.home/.local/state/raftctl/prod");
    assert!(known.join("nodes/n1").is_symlink() && !known.join("client").exists());
    // A node is started and promoted in one change.
    fs::write(machines.path("prod.yaml"), "cluster: prod\nnodes: [{name: n2, host: h3, data_dir: /var/lib/n}]")
        .unwrap();
    machines.ok("cluster up prod.yaml --yes");
}

#[test]
#[ignore = "thorough"]
fn a_cluster_that_was_set_up_by_hand_is_changed_only_as_announced() {
    let Some(machines) = Machines::new("h", 1) else { return };
    fs::write(machines.path("prod.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1}]").unwrap();
    install(Path::new(env!("CARGO_BIN_EXE_raftctl")), &machines.file(1, "local/bin/raftctl"));
    let by_hand = "set -e
        raftctl node --bootstrap --prepare --cluster prod --name n1 --listen 10.99.0.2:7300 --data-dir /var/lib/n1 \
            --etcd-name old.example
        raftctl generate systemd --data-dir /var/lib/n1 --out /etc/systemd/system
        systemctl restart raftctl-prod-n1.service
        raftctl status --wait healthy --timeout 180s
        cd ~/.local/state/raftctl/prod; mkdir ca; touch ca/ca-key.pem mine.snap .env";
    let ran = machines.ssh(1, by_hand);
    assert_eq!(ran.exit, 0, "{ran:?}");

    for line in ["cluster upgrade prod.yaml", "cluster upgrade prod.yaml --finish"] {
        machines.ok(line);
        assert!(!machines.file(1, "etc/raftctl").exists(), "{line} has nothing to do");
    }
    let aliases = "cd /etc/systemd/system; systemctl stop raftctl-prod-n1.service
        for name in a b y z; do ln -s raftctl-prod-n1.service $name.service; done";
    assert_eq!(machines.ssh(1, aliases).exit, 0);
    let said = machines.ok("cluster restart n1 --cluster prod").stderr;
    assert!(machines.file(1, "etc/systemd/system/raftctl-prod-n1.service.d").exists(), "no alias is taken over");
    assert!(said.contains("about to take over n1") && said.contains("etcd_name: old.example"), "{said}");
    assert!(said.contains("/usr/local/bin/raftctl becomes a link"), "{said}");

    for line in
        ["stop n1", "start n1", "restart --rolling", "down prod --purge --yes", "up -d --cluster prod --fresh --yes"]
    {
        let ran = machines.ssh(1, &format!("raftctl cluster {line}"));
        assert!(ran.exit != 0 && ran.stderr.contains("managed over SSH"), "{line}: {ran:?}");
    }

    let said = machines.run("cluster diff prod.yaml").stdout;
    assert!(said.contains("10.99.0.2:7300 in the cluster, port 7101 in the file"), "{said}");
    let said = machines.run("cluster up prod.yaml --fresh --dry-run").stderr;
    assert!(said.contains("listen at 10.99.0.2:7101, not at 10.99.0.2:7300"), "{said}");
    fs::write(machines.path("moved.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1, listen: '10.99.0.2:7200'}]")
        .unwrap();
    for (file, change) in [("moved", ":7300 → 10.99.0.2:7200"), ("prod", ":7200 → 10.99.0.2:7101")] {
        let said = machines.ok(&format!("cluster up {file}.yaml --yes")).stderr;
        assert!(said.contains(change), "{said}");
        if file == "moved" {
            machines.ok("cluster stop n1 --cluster prod");
        }
    }
    fs::write(machines.path("nat.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1, advertise: '10.99.0.2:7999'}]")
        .unwrap();
    let nat = fs::read_to_string(machines.path("nat.yaml")).unwrap();
    fs::write(machines.path("any.yaml"), nat.replace("h1,", "h1, listen: '0.0.0.0:7999',")).unwrap();
    for file in ["any", "nat"] {
        machines.ok(&format!("cluster up {file}.yaml --yes"));
    }
    machines.ok("cluster up prod.yaml --yes");
    assert_eq!(status(&machines)["members"][0]["address"], "10.99.0.2:7101");

    let etcd = "cluster: prod\netcd_name: [etcd.example]\nnodes: [{name: n1, host: h1, etcd: '10.99.0.2:2379'}]";
    fs::write(machines.path("etcd.yaml"), etcd).unwrap();
    machines.ok("cluster up etcd.yaml --yes");
    assert_eq!(machines.ssh(1, "cat /var/lib/n1/identity/names").stdout, "etcd.example\n");
    let said = machines.run("doctor -v --cluster prod").stdout;
    assert!(said.contains("accepts TLS at https://10.99.0.2:2379") && !said.contains("cannot reach"), "{said}");

    machines.ok("cert rotate --ca --yes --cluster prod");
    machines.ok("cert rotate --ca --finish --yes --cluster prod");
    let ran = machines.ssh(1, "raftctl status --wait healthy");
    assert_eq!(ran.exit, 0, "root's admin is of the former CA, so the node's identity is used: {ran:?}");
    let said = machines.run("cluster up prod.yaml --fresh --dry-run").stderr;
    assert!(said.contains("not in the file: etcd: 10.99.0.2:2379, etcd_name: etcd.example"), "{said}");

    let in_terminal =
        "systemctl stop raftctl-prod-n1.service; setsid raftctl node --data-dir /var/lib/n1 >/dev/null 2>&1 &
        raftctl status --wait healthy --timeout 180s";
    assert_eq!(machines.ssh(1, in_terminal).exit, 0);
    let is_outside = || machines.ok("cluster up etcd.yaml").stderr.contains("not running as a service");
    let was_outside = is_outside();
    machines.ok("cluster restart n1 --cluster prod");
    assert!(was_outside && !is_outside());

    // A node that a user has started with the new binary keeps that binary in its service.
    make_other_build(&machines);
    install(&machines.path("next"), &machines.file(1, "lib/next"));
    let ahead = "chmod +x /var/lib/next; systemctl stop raftctl-prod-n1.service
        setsid /var/lib/next node --data-dir /var/lib/n1 >/dev/null 2>&1 &
        raftctl status --wait healthy --timeout 180s";
    assert_eq!(machines.ssh(1, ahead).exit, 0);
    fails(&machines, "cluster upgrade etcd.yaml --finish --yes", &["does not run the binary of its service"]);
    machines.ok("cluster upgrade etcd.yaml --binary next --yes");
    machines.ok("cluster restart n1 --cluster prod");
    assert_eq!(other_builds(&machines), ["n1"]);

    let recovery = "systemctl stop raftctl-prod-n1.service; systemctl disable raftctl-prod-n1.service
        echo the cluster next continues >/var/lib/n1/superseded";
    assert_eq!(machines.ssh(1, recovery).exit, 0);
    fails(&machines, "cluster up prod.yaml", &["E0610", "the cluster next continues"]);
    assert_ne!(machines.ssh(1, "systemctl is-enabled raftctl-prod-n1.service").exit, 0);

    fs::write(machines.path("ann/.contexts/prod/.notes"), "mine").unwrap();
    fs::write(machines.file(1, "etc/systemd/system/raftctl-prod-n1.service.RequiredBy"), "app.service").unwrap();
    let said = machines.ok("cluster down prod --purge --yes").stderr;
    assert!(said.contains("check app.service then"), "{said}");
    let parts = ["with your files .notes", "prod/ca has the CA key, and is not deleted", "mine.snap is not deleted"];
    assert!(parts.iter().all(|part| said.contains(part)), "{said}");
    assert!(said.contains("the admin identity in /root/.local/state/raftctl/prod/client"), "{said}");
    assert_eq!(
        machines.ssh(1, "raftctl version && test ! -e /usr/local/lib/raftctl").exit,
        0,
        "the user's command stays"
    );
    let left = machines.ssh(1, "cd ~/.local/state/raftctl/prod; find . -type f | LC_ALL=C sort").stdout;
    assert_eq!(left, "./.env\n./ca/ca-key.pem\n./mine.snap\n");
}

#[test]
#[ignore = "thorough"]
fn the_last_working_program_is_neither_stopped_nor_replaced() {
    let Some(machines) = Machines::new("p", 4) else { return };
    let file = "cluster: prod\nprogram: sh /var/lib/program\nraft: {check_quorum: false}\nnodes:\n\
        - {name: n1, host: h1}\n- {name: n2, host: h2}\n- {name: n3, host: h3}\n";
    fs::write(machines.path("prod.yaml"), file).unwrap();
    let program = r#"exec sed -u 's/,.*/,"answer":1}/'"#;
    (1..=3).for_each(|host| fs::write(machines.file(host, "lib/program"), program).unwrap());
    machines.ok("cluster up prod.yaml");
    fs::write(machines.path("moved.yaml"), file.replace("h3", "h4")).unwrap();
    fails(&machines, "cluster up moved.yaml --yes", &["n3 (h4): the program does not start", "no member was replaced"]);
    fails(&machines, "cluster up moved.yaml --fresh --yes", &["the program does not start", "nothing was deleted"]);

    for host in [2, 3] {
        fs::remove_file(machines.file(host, "lib/program")).unwrap();
        assert_eq!(machines.ssh(host, &format!("systemctl restart raftctl-prod-n{host}.service")).exit, 0);
    }
    let refusal = || machines.run("member allow-stop n1 --dry-run --cluster prod").stderr;
    wait_until("n1 is needed", || refusal().contains("the program works on no other node"));

    // The leader stays one, although it has lost its majority.
    wait_until("n1 leads", || machines.run("leader transfer --to n1 --cluster prod").exit == 0);
    for host in [2, 3] {
        assert_eq!(machines.ssh(host, &format!("systemctl stop raftctl-prod-n{host}.service")).exit, 0);
    }
    wait_until("the majority is lost", || machines.run("status --cluster prod").stdout.contains("writable: no"));
    machines.ok("cluster stop n1 --cluster prod");
}

#[test]
#[ignore = "thorough"]
fn a_cluster_that_a_colleague_has_moved_is_not_reported_as_stopped() {
    let Some(machines) = Machines::new("m", 2) else { return };
    fs::write(machines.path("prod.yaml"), "cluster: prod\nnodes: [{name: n1, host: h1}]").unwrap();
    machines.ok("cluster up prod.yaml");
    for node in ["{name: n1, host: h1}", "{name: n2, host: h2}"] {
        fs::write(machines.path("prod.yaml"), format!("cluster: prod\nnodes: [{node}]")).unwrap();
        let ran = Ran::from(machines.command("bob", "cluster up prod.yaml --yes").output().unwrap());
        assert_eq!(ran.exit, 0, "{ran:?}");
    }
    fails(&machines, "cluster down prod", &["has no member on h1", "cluster up"]);
    fails(&machines, "cluster down prod --purge", &["if the cluster has moved"]);
    machines.ok("cluster up prod.yaml");

    // The login that the host was known by is gone.
    let path = machines.file(2, "etc/raftctl/prod.json");
    fs::write(&path, fs::read_to_string(&path).unwrap().replace("\"h2\"", "\"gone@h2\"")).unwrap();
    let said = machines.ok("cluster up prod.yaml").stderr;
    assert!(!said.contains("gone@h2"), "it is the same member: {said}");
    assert!(machines.ok("cluster down prod").stderr.contains("stopped on n2 (h2)"));

    let later = machines.file(2, "etc/systemd/system/raftctl-prod-n2.service.d/zz.conf");
    fs::write(&later, "ExecStart=raftctl node").unwrap();
    assert!(machines.run("doctor --cluster prod").stdout.contains("its command or binary was changed"));
    fs::remove_file(later).unwrap();
    // A unit that the user has edited is no longer written.
    let unit = machines.file(2, "etc/systemd/system/raftctl-prod-n2.service");
    let (own, record) = (fs::read_to_string(&unit).unwrap(), fs::read(&path).unwrap());
    fs::write(&unit, format!("{own}# mine\n")).unwrap();
    machines.ok("cluster start --cluster prod");
    machines.ok("cluster down prod");
    assert!(fs::read_to_string(&unit).unwrap().ends_with("# mine\n"));
    fs::write(&unit, own).and_then(|()| fs::write(&path, record)).unwrap();
    // Only a further group of its owner opens the way to the node.
    assert_eq!(machines.ssh(2, "groupadd disks && chgrp disks /var/lib/raftctl && chmod 750 /var/lib/raftctl").exit, 0);
    fails(&machines, "cluster logs --cluster prod", &["may not enter it"]);
    assert_eq!(machines.ssh(2, "sed -i '/^disks:/s/$/raftctl/' /etc/group").exit, 0);
    assert!(machines.ok("inspect n2 --cluster prod").stdout.contains("/var/lib/raftctl/prod"));
    assert_eq!(machines.ssh(2, "chmod 755 /var/lib/raftctl && groupdel disks").exit, 0);
    // A preview notices a copy of the node on another host.
    let copy = "mkdir -p /var/lib/raftctl && cp -a \"$0\" /var/lib/raftctl/ && chown -R root: /var/lib/raftctl/prod";
    let copy = copy.replace("$0", &machines.file(2, "lib/raftctl/prod").display().to_string());
    assert_eq!(machines.ssh(1, &format!("rm -rf /var/lib/raftctl/prod; {copy}")).exit, 0);
    install(Path::new(env!("CARGO_BIN_EXE_raftctl")), &machines.file(1, "local/bin/raftctl"));
    fs::write(machines.path("copy.yaml"), "cluster: prod\nnodes: [{name: n2, host: h2}, {name: n3, host: h1}]")
        .unwrap();
    fails(&machines, "cluster diff copy.yaml", &["have the same node"]);
    assert_eq!(machines.ssh(1, "rm -r /var/lib/raftctl/prod").exit, 0);
    let second = "cd /etc/raftctl; touch web.json; raftctl member allow-stop n2; rm web.json";
    assert!(machines.ssh(2, second).stderr.contains("nodes of prod and web, and a reboot needs the permit of each"));
    // The advice on the host of a former member does not delete the others.
    let removed = "cd /var/lib/raftctl; touch prod/removed; HOME=$PWD/.home raftctl status; rm prod/removed";
    let said = machines.ssh(2, removed).stderr;
    assert!(said.contains("disable its service") && !said.contains("--purge"), "{said}");
    // Files that root has copied do not make the node run as root.
    let copied = "echo raftctl >/etc/systemd/system/raftctl-prod-n2.service.User; chown -R root: /var/lib/raftctl/prod";
    assert_eq!(machines.ssh(2, copied).exit, 0);
    fails(&machines, "cluster start --cluster prod", &["chown -R raftctl: /var/lib/raftctl/prod"]);
    // A binary that was copied over the link of the command is noticed, and is not deleted.
    let copied = "chown -R raftctl: /var/lib/raftctl/prod; echo >>/usr/local/bin/raftctl";
    assert_eq!(machines.ssh(2, copied).exit, 0);
    fails(&machines, "cluster start --cluster prod", &["is missing, or was overwritten"]);
    assert_eq!(machines.ssh(2, "truncate -s -1 /usr/local/bin/raftctl && raftctl version").exit, 0);

    // A stopped cluster keeps its port and its directory.
    assert!(machines.ok("cluster ls").stderr.contains("on other machines: prod"));
    for (more, cause) in [("", "starts at each boot"), (", data_dir: /var/lib/raftctl/prod", "it has the node n2")] {
        fs::write(machines.path("other.yaml"), format!("cluster: other\nnodes: [{{name: a, host: h2{more}}}]"))
            .unwrap();
        fails(&machines, "cluster up other.yaml", &[cause, "of the cluster prod"]);
    }
    assert_eq!(machines.ssh(2, "ln -s /var/tmp /var/lib/link").exit, 0);
    let linked = "cluster: other\nnodes: [{name: a, host: h2, data_dir: /var/lib/link/a}]";
    fs::write(machines.path("other.yaml"), linked).unwrap();
    fails(&machines, "cluster up other.yaml", &["the system deletes old files there"]);

    // The service of another node keeps its binary, and that is not the one that upgrades replace.
    let unit = "/etc/systemd/system/raftctl-side-s1.service";
    let by_hand = "a=/usr/local/lib/raftctl/agent-1
        $a node --bootstrap --prepare --cluster side --name s1 --listen 127.0.0.1:7200 --data-dir /var/lib/side &&
        $a generate systemd --data-dir /var/lib/side --out /etc/systemd/system";
    assert_eq!(machines.ssh(2, by_hand).exit, 0);
    machines.ok("cluster down prod --purge --yes");
    let run = format!("! grep agent-1 {unit} && $(sed -n 's/^ExecStart=\\([^ ]*\\).*/\\1/p' {unit}) version");
    assert_eq!(machines.ssh(2, &run).exit, 0);
}

#[test]
#[ignore = "thorough"]
fn a_member_that_was_replaced_by_hand_is_not_taken_for_its_predecessor() {
    let Some(machines) = Machines::new("i", 3) else { return };
    let file =
        "cluster: prod\nnodes:\n- {name: n1, host: h1, etcd: '127.0.0.1:2379'}\n- {name: n2, host: h2, role: learner}";
    fs::write(machines.path("prod.yaml"), file).unwrap();
    machines.ok("cluster up prod.yaml");
    let said = machines.run("doctor --cluster prod").stdout;
    assert!(said.contains("n1 serves the etcd API") && !said.contains("cannot reach"), "only h1 can check it: {said}");
    let stale = "sed -i 's|/lib/raftctl/[0-9a-f]*/raftctl|/gone|' /etc/systemd/system/*.d/raftctl.conf
        echo web.service >/etc/systemd/system/raftctl-prod-n2.service.RequiredBy";
    assert_eq!(machines.ssh(2, stale).exit, 0);
    assert!(machines.ok("cluster up prod.yaml").stderr.contains("install and enable the service of n2"));
    fails(&machines, "cluster down prod --purge", &["check web.service then"]);
    machines.ok("cluster stop n2 --cluster prod");
    assert_eq!(machines.ssh(2, "cp -a /var/lib/raftctl/prod /var/lib/copy").exit, 0);
    for verb in ["start", "restart", "stop"] {
        machines.ok(&format!("cluster {verb} n2 --cluster prod"));
    }
    assert_eq!(machines.ssh(2, "rm -r /var/lib/raftctl/prod; mv /var/lib/copy /var/lib/raftctl/prod").exit, 0);
    fails(&machines, "cluster start n2 --cluster prod", &["E0243"]);
    assert!(machines.ok("cluster logs n2 --cluster prod").stdout.contains("E0611"));
    // Other checks may fail on a busy machine.
    let report: Value = serde_json::from_str(&machines.run("doctor --cluster prod -o json").stdout).unwrap();
    let is_wrong = |node: &str, check: &str| {
        let is_it = |one: &Value| one["node"] == node && one["check"] == check && one["state"] == "wrong";
        report["findings"].as_array().unwrap().iter().any(is_it)
    };
    assert!(is_wrong("n2", "service") && !is_wrong("n1", "nodes"), "{report}");
    machines.ok("member remove n2 --yes --cluster prod");
    let token = machines.ok("token create --name n2 --learner --cluster prod").stdout;
    let join = format!(
        "echo {} | raftctl join - --name n2 --listen 10.99.0.4:7101 --data-dir /var/lib/n --prepare",
        token.trim()
    );
    install(Path::new(env!("CARGO_BIN_EXE_raftctl")), &machines.file(3, "local/bin/raftctl"));
    let joined = machines.ssh(3, &join);
    assert_eq!(joined.exit, 0, "{joined:?}");

    let former = "n2 (h2) is no longer a member; the member n2 is at 10.99.0.4:7101";
    fails(&machines, "cluster stop n2 --cluster prod", &[former]);
    fails(&machines, "cluster restart n2 --cluster prod", &[former]);
    let warns = |line: &str, part: &str| {
        let ran = machines.run(&format!("{line} --cluster prod"));
        assert!(ran.stderr.contains(part), "{line}: {ran:?}");
    };
    ["cluster logs n2", "inspect n2"].into_iter().for_each(|line| warns(line, former));
    make_other_build(&machines);
    warns("cluster up prod.yaml --fresh --binary next", "the new nodes get next");
    for line in ["doctor", "cluster logs", "bundle all.tar", "cluster up prod.yaml --fresh", "cluster down"] {
        warns(line, "the member n2 at 10.99.0.4:7101 was found on none of the hosts");
    }
    warns("cluster down --purge", "members on other hosts are unknown");
    fails(&machines, "cluster start --cluster prod", &[former]);

    fs::write(machines.path("prod.yaml"), file.replace("h2", "h3, data_dir: /var/lib/n")).unwrap();
    let diff = machines.run("cluster diff prod.yaml -o json");
    assert!(diff.exit == 5 && diff.stdout.contains("take over n2 (h3)"), "{diff:?}");
    machines.ok("cluster up prod.yaml");

    assert_eq!(machines.ssh(3, "systemctl stop raftctl-prod-n2.service; mv /var/lib/n /var/lib/away").exit, 0);
    fails(&machines, "cluster down prod --purge", &["delete the service of n2 (h3), whose data was not found"]);
    assert_eq!(machines.ssh(3, "ln -s away /var/lib/n").exit, 0);
    fails(&machines, "cluster down prod --purge", &["/var/lib/n (a link to /var/lib/away)"]);
    let in_memory = "cd /var/lib; rm n; mkdir n; mount -t tmpfs none n; cp -a away/. n";
    assert_eq!(machines.ssh(3, in_memory).exit, 0);
    warns("cluster diff prod.yaml", "n2 (h3): /var/lib/n is in memory");
    assert!(machines.run("doctor --cluster prod").stdout.contains("/var/lib/n is in memory"));
}
