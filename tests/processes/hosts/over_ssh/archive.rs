//! The continuous backup of a cluster on hosts, in a real SeaweedFS on the laptop of the bed.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;

use super::WITH_LEARNER;
use crate::common::{Bed, Pipe, is_given, released_binary, wait_until};
use crate::hosts::machines::{BINARY, Machines};

pub const WEED: &str = "/opt/raftctl-beds/seaweedfs/bin/weed";
pub const ENDPOINT: &str = "http://10.0.0.254:8333";
const GUIDE: &str = "docs/operate/backups.md";

pub struct Store {
    server: Child,
    _turn: fs::File,
}

impl Store {
    /// The store at `ENDPOINT`.
    pub fn start(machines: &Machines) -> Store {
        Store::on(&machines.bed, "10.0.0.254", 8333)
    }

    /// Creates the bucket `backups`, and the file `credentials`. The store also takes the three ports after `port`.
    pub fn on(bed: &Bed, address: &str, port: u16) -> Store {
        // SeaweedFS has sockets in /tmp that are named after its ports, so only one runs with these ports at a time.
        let lock = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("seaweedfs-{port}.lock"));
        let turn = fs::File::create(lock).unwrap();
        turn.lock().unwrap();
        let identity =
            r#"{"name": "test", "credentials": [{"accessKey": "id", "secretKey": "sesame"}], "actions": ["Admin"]}"#;
        fs::write(bed.work().join("s3.json"), format!(r#"{{"identities": [{identity}]}}"#)).unwrap();
        let credentials = "[default]\naws_access_key_id = id\naws_secret_access_key = sesame\n[other]\n# private\n";
        fs::write(bed.work().join("credentials"), credentials).unwrap();
        fs::create_dir(bed.work().join("weed")).unwrap();
        let options = format!(
            "server -dir=weed -ip={address} -s3 -s3.config=s3.json -master.telemetry=false \
            -master.volumeSizeLimitMB=64 -volume.max=32"
        );
        let ports = ["s3", "master", "volume", "filer"].iter().zip(port..);
        let mut server = bed.command("run", &["--", WEED]);
        server.args(options.split(' ')).args(ports.map(|(part, port)| format!("-{part}.port={port}")));
        let store = Store { server: server.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap(), _turn: turn };
        let put = "curl -sf -m 20 --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u id:sesame -X PUT \
            -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'";
        let bucket = format!("http://{address}:{port}/backups");
        let script = format!("{put} {bucket}; {put} -T s3.json {bucket}/ready");
        wait_until("the store accepts objects", || {
            bed.command("run", &["--", "sh", "-c", &script]).output().unwrap().status.success()
        });
        store
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.server.kill().and_then(|()| self.server.wait());
    }
}

#[test]
#[ignore = "thorough"]
fn one_command_restores_a_cluster_after_all_machines_are_lost_under_load() {
    if !is_given(Path::new(WEED).exists(), "SeaweedFS is not installed") {
        return;
    }
    let Some(machines) = Machines::with_agents(3, "") else { return };
    let (_store, mut reader) = (Store::start(&machines), machines.bed.reader());
    let options = format!("endpoint={ENDPOINT}&credentials={}", machines.path("credentials").display());
    reader.replacements = vec![
        ("region=eu-central-1&credentials=/etc/backup/credentials".to_owned(), options),
        ("ops@n".to_owned(), "h".to_owned()),
    ];
    let programs = BINARY.parent().unwrap().display();
    reader.ok(&format!("export PATH={programs}:$PATH USER=ann RAFTCTL_HOME=$PWD/ann RAFTCTL_TIMEOUT=180s"));
    reader.follow(GUIDE, &["## Set up a continuous backup"]);
    wait_until("the archive is verified", || machines.status()["backup"]["verified"].is_string());
    reader.follow(GUIDE, &["## Check the continuous backup"]);
    machines.on(2, "cd /var/lib/raftctl/prod/identity; test $(stat -c %a backup-key-*) = 600; ! grep private backup-*");
    machines.ok("config set limits.max_value_size=77KiB --cluster prod");
    reader.ok("raftctl put colour green --cluster prod && mkdir identities");
    reader.ok("raftctl cert issue --role client --name app --out identities/app --cluster prod");

    let acknowledged = std::thread::scope(|scope| {
        // A command for each write would spend its time on logging in.
        let mut pipe = Pipe::of(machines.command("ann", "pipe --cluster prod"));
        let mut count =
            move || pipe.ask(&json!({"id": 1, "op": "incr", "key": "count", "timeout_ms": 5000}))["ok"] == true;
        let (began, mut times) = (Instant::now(), Vec::new());
        // A loaded machine needs longer for a meaningful number of writes.
        while began.elapsed() < Duration::from_secs(if times.len() < 200 { 60 } else { 10 }) {
            times.extend(count().then(Instant::now));
        }
        scope.spawn(move || while count() {});
        let old = times.iter().filter(|time| time.elapsed() > Duration::from_secs(5)).count();
        for host in 1..=3 {
            let machines = &machines;
            scope.spawn(move || machines.wipe(host));
        }
        old
    });
    fs::remove_dir_all(machines.path("ann")).unwrap();
    // The laptop reaches the nodes only through SSH, so the application runs on a host.
    reader.replacements.push(("$ raftctl get".into(), "$ scp -rp identities h3: && ssh h3 raftctl get".into()));
    reader.follow("docs/emergencies/restore-a-backup.md", &["### From a continuous backup", "## 3."]);
    let restored: usize = machines.ok("get count --cluster prod").stdout.trim().parse().unwrap();
    assert!(acknowledged > 0 && restored >= acknowledged, "{restored} of {acknowledged} writes");
    println!("{restored} writes are back; {acknowledged} were older than five seconds");
    assert!(machines.ok("config export --cluster prod").stdout.contains("77KiB"));

    (2..=3).for_each(|host| machines.wipe(host));
    assert!(machines.killed_at_each("recover prod.yaml --yes", &[": created on"]) > 0);
    (1..=3).for_each(|host| drop(machines.on(host, "ls /var/lib/raftctl/prod/identity/backup-key-*")));
    wait_until("the recovered cluster has an archive", || machines.status()["backup"]["verified"].is_string());

    machines.ok("cluster stop n1 --cluster prod");
    machines.ok("submit put late 1 --cluster prod");
    let written = jiff::Timestamp::now();
    wait_until("the archive has the write", || {
        machines.ok("submit incr count --cluster prod");
        let status = machines.run("status --cluster prod").stdout;
        let until = status.lines().find_map(|line| line.strip_prefix("backup: can restore ")?.split(' ').nth(2));
        until.is_some_and(|time| time.parse::<jiff::Timestamp>().unwrap() > written)
    });
    machines.ok("cluster down prod");
    (2..=3).for_each(|host| machines.wipe(host));
    machines.fails("recover prod.yaml --copy --yes", &["recover prod.yaml --copy --yes --prefer archive\n"]);
    let refusal = machines.run("recover prod.yaml --yes").stderr;
    let (_, advice) = refusal.split_once(" raftctl ").expect(&refusal);
    assert!(machines.ok(advice.lines().next().unwrap()).stderr.contains("a new cluster with the archive of"));
    assert_eq!(machines.ok("get late --cluster prod").stdout, "1\n");
}

#[test]
#[ignore = "thorough"]
fn an_interrupted_restore_is_resumed_although_the_new_cluster_has_an_archive_already() {
    if !is_given(Path::new(WEED).exists(), "SeaweedFS is not installed") {
        return;
    }
    let Some(machines) = Machines::with_agents(2, "") else { return };
    let _store = Store::start(&machines);
    let store =
        format!("s3://backups/raftctl?endpoint={ENDPOINT}&credentials={}", machines.path("credentials").display());
    let section = format!("backup: {{to: '{store}', encrypt: false}}\n");
    machines.write("prod.yaml", &format!("{}{section}", super::ONE));
    machines.ok("cluster up prod.yaml");
    machines.ok("snapshot check prod.yaml");
    machines.wipe(1);
    fs::remove_dir_all(machines.path("ann")).unwrap();

    machines.write("prod.yaml", &format!("{WITH_LEARNER}{section}"));
    let restore = "cluster up prod.yaml --restore s3://backups/raftctl";
    let mut first = machines.command("ann", restore).stderr(Stdio::piped()).spawn().unwrap();
    let mut notes = BufReader::new(first.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(notes.any(|note| note.contains("n1") && note.contains("started")));
    first.kill().and_then(|()| first.wait()).unwrap();
    wait_until("a restore chooses the archive of the new cluster", || {
        let list = machines.ok("snapshot list prod.yaml").stdout;
        list.lines().any(|line| line.starts_with('*') && line.contains("copy of"))
    });
    machines.ok(restore);
    assert_eq!(machines.status()["members"].as_array().unwrap().len(), 2);
}

#[test]
#[ignore = "thorough"]
fn a_directory_must_be_shared_by_all_hosts_and_their_services_may_write_there() {
    let section = "backup: {to: /var/archive, encrypt: false}\n";
    let Some(machines) = Machines::with_agents(2, &format!("{WITH_LEARNER}{section}")) else { return };
    (1..=2).for_each(|host| drop(machines.on(host, "mkdir -m 1777 /var/archive")));
    machines.fails("cluster up prod.yaml", &["n2 (h2)", "another place"]);
    for section in ["", section] {
        machines.write("prod.yaml", &format!("{}{section}", super::ONE));
        machines.ok("cluster up prod.yaml --yes");
    }
    wait_until("the archive is verified", || machines.status()["backup"]["verified"].is_string());
}

#[test]
#[ignore = "thorough"]
fn two_operators_share_a_file_through_a_broken_store_a_mistaken_restore_and_a_theft() {
    if !is_given(Path::new(WEED).exists(), "SeaweedFS is not installed") {
        return;
    }
    let Some(machines) = Machines::with_agents(2, "") else { return };
    let store = Store::start(&machines);
    let section = |credentials: &str, key: &str| {
        let credentials = machines.path(credentials);
        format!(
            "backup: {{to: 's3://backups/a?endpoint={ENDPOINT}&credentials={}', key_file: {key}}}\n",
            credentials.display()
        )
    };
    let right = fs::read_to_string(machines.path("credentials")).unwrap();
    machines.write("bob.credentials", &right);
    ["ann.key", "bob.key"].iter().for_each(|name| machines.write(name, &"ab".repeat(32)));
    machines.write("prod.yaml", &format!("{WITH_LEARNER}{}", section("credentials", "ann.key")));
    machines.write("bob.yaml", &format!("{WITH_LEARNER}{}", section("bob.credentials", "bob.key")));
    machines.ok("cluster up prod.yaml");
    machines.ok("put colour green --cluster prod");
    let pid = || machines.on(1, "systemctl show --property MainPID raftctl-prod-n1");
    let before = pid();
    for line in ["cluster diff bob.yaml", "cluster up bob.yaml", "cluster diff prod.yaml", "snapshot check bob.yaml"] {
        machines.ok(line);
    }
    assert_eq!(pid(), before, "other paths restart no node");

    machines.write("bob.credentials", &right.replace("sesame", "wrong"));
    let diff = machines.run("cluster diff bob.yaml");
    assert!(diff.exit == 5 && diff.stdout.contains("backup.credentials"), "{diff:?}");
    machines.fails("cluster up bob.yaml", &["bob.credentials"]);

    machines.ok("cluster down prod");
    machines.write("mistake.yaml", &format!("cluster: prod\nnodes: 1\n{}", section("credentials", "ann.key")));
    let mut colleague = machines.bed.reader();
    colleague.ok(&format!("export PATH={}:$PATH RAFTCTL_HOME=$PWD/mistaken", BINARY.parent().unwrap().display()));
    colleague.ok("raftctl cluster up -d mistake.yaml --restore mistake.yaml && raftctl put colour red");
    colleague.ok("raftctl snapshot check mistake.yaml --timeout 120s && raftctl cluster down");
    machines.fails("cluster up prod.yaml", &["E0769"]);
    machines.ok("snapshot keep-cluster prod.yaml --yes");
    assert_eq!(machines.ok("get colour --cluster prod").stdout, "green\n");

    machines.ok("cert rotate --ca --after-theft --yes --cluster prod");
    wait_until("the check names the key", || machines.run("status --check --cluster prod").stderr.contains("E0770"));

    machines.wipe(2);
    machines.fails("cluster up bob.yaml --yes", &["bob.credentials"]);
    machines.write("bob.credentials", &right);
    drop(store);
    assert!(machines.ok("cluster up bob.yaml --yes").stderr.contains("not checked"));
    let copies =
        |host| machines.on(host, "cd /var/lib/raftctl/prod; ls identity/backup-key-*; grep credentials= node.yaml");
    assert_eq!(copies(2), copies(1), "a new node gets the address of the members");
}

#[test]
#[ignore = "thorough"]
fn another_operators_key_path_restarts_no_node_of_the_previous_release() {
    let Some(old) = released_binary() else { return };
    let file = |key: &str| format!("{}backup: {{to: /var/archive, key_file: {key}}}\n", super::ONE);
    let Some(machines) = Machines::new(1, &file("ann.key")) else { return };
    ["ann.key", "bob.key"].iter().for_each(|name| machines.write(name, &"ab".repeat(32)));
    machines.write("bob.yaml", &file("bob.key"));
    machines.on(1, "mkdir -m 1777 /var/archive");
    let environment = "USER=ann RAFTCTL_HOME=$PWD/ann RAFTCTL_TIMEOUT=120s";
    machines.bed.reader().ok(&format!("{environment} '{}' cluster up prod.yaml", old.display()));
    let pid = || machines.on(1, "systemctl show --property MainPID raftctl-prod-n1");
    let before = pid();
    machines.ok("cluster up bob.yaml");
    assert_eq!(pid(), before);
}
