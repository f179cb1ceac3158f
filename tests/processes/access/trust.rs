//! Trust on real processes: the rights of each role, the effects of a revocation, certificates and authorities that are
//! replaced under load, tokens that are used twice or changed, and places where secrets must never appear.
//!
//! The tests wait for events, never for a fixed time. Each test has a home of its own, and takes its nodes down however
//! it ends.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use base64::Engine as _;
use raftctl_kv::codec::token::Token;
use raftctl_raft::{ClusterId, Lineage, NodeId, Registration, StorageId};
use raftctl_transport::identity::{Authority, Identity};
use raftctl_transport::{Limits, Membership, PeerAddress, Transport, TransportSetup};
use serde_json::{Value, json};

use crate::common::{Home, Ran, STEADY_LEADER, TIMEOUT, pipe, raftctl, wait_until};

/// Position of the secret number of a P-256 key in PKCS #8.
const PRIVATE_KEY: std::ops::Range<usize> = 36..68;

/// Attack: a client does more than its role allows.
#[test]
fn a_role_bounds_what_a_client_may_do_and_its_revocation_ends_it_at_once() {
    let home = Home::up(STEADY_LEADER);
    let (reader, app) = (issue(&home, "reader", "eyes"), issue(&home, "client", "app"));
    home.ok(&["submit", "put", "k", "v", "--identity", &app]);
    assert_eq!(home.ok(&["get", "k", "--identity", &reader]).stdout, "v\n");
    let write = home.run(&["submit", "put", "k", "w", "--identity", &reader]);
    assert!(write.exit == 1 && write.stderr.contains("reader eyes is not allowed to write"), "{write:?}");
    for forbidden in [&["token", "create"][..], &["cert", "revoke", "cli"], &["cert", "rotate"]] {
        let refused = home.run(&[forbidden, &["--identity", &app]].concat());
        assert!(
            refused.exit == 1 && refused.stderr.contains("client app is not allowed to"),
            "{forbidden:?}: {refused:?}"
        );
    }
    let itself = home.run(&["cert", "revoke", "cli"]);
    assert!(itself.exit == 5 && itself.stderr.contains("E0306"), "{itself:?}");
    assert_eq!(home.run(&["cert", "issue", "--role", "client", "--name", "app", "--out", &app]).exit, 1);
    let ends = home.run(&["cert", "show", &app, "--within", "91d"]);
    // `cert rotate` was refused above.
    assert!(ends.exit == 5 && ends.stderr.contains("cert issue --role client --name app"), "{ends:?}");
    speaks_no_raft(&home, &app);

    let mut running = pipe(&home, &["--identity", &app]);
    assert_eq!(running.ask(&json!({"id": 1, "op": "put", "key": "k", "value": "1"}))["ok"], true);
    assert_eq!(home.json(&["cert", "revoke", "app"])["unconfirmed"], json!([]));
    let after = running.ask(&json!({"id": 2, "op": "put", "key": "k", "value": "2"}));
    assert_eq!((&after["ok"], &after["error"]), (&json!(false), &json!("denied")), "{after}");
    let refused = home.run(&["get", "k", "--identity", &app]);
    assert!(refused.exit == 1 && refused.stderr.contains("revoked"), "{refused:?}");
    let address = home.json(&["status"])["members"][0]["address"].as_str().expect("it has one").to_owned();
    let elsewhere = home.run(&["get", "k", "--identity", &app, "--endpoint", &address]);
    assert!(elsewhere.exit == 1 && elsewhere.stderr.contains("E0303"), "{elsewhere:?}");
    assert_eq!(home.ok(&["get", "k"]).stdout, "1\n");
    home.ok(&["submit", "put", "k", "3", "--identity", &issue(&home, "client", "app")]);
    let shown = home.json(&["cert", "show"]);
    assert_eq!(shown["revoked"][0]["name"], json!("app"));
    let node = home.run(&["cert", "revoke", "n2"]);
    assert!(node.exit == 5 && node.stderr.contains("to lock out the node: raftctl member remove n2"), "{node:?}");
    // The members know the clients that another machine has issued.
    std::fs::remove_dir_all(home.0.path().join(".issued")).expect("this machine has noted names");
    let misspelled = home.run(&["cert", "revoke", "eyse"]);
    assert!(misspelled.exit == 5 && misspelled.stderr.contains("raftctl cert revoke eyes"), "{misspelled:?}");
    assert!(home.json(&["cert", "show"])["revoked"].to_string().contains("eyse"));

    // On another machine, the command cannot read the certificate of a silent node from disk.
    home.ok(&["cluster", "pause", "n3"]);
    let identity = home.0.path().join("demo/client").display().to_string();
    let check = ["cert", "show", "--within", "1s"];
    home.ok(&[&check[..], &["--timeout", "30s"]].concat());
    let unknown = home.run(&[&check[..], &["--endpoint", &address, "--identity", &identity]].concat());
    assert!(unknown.exit == 5 && unknown.stderr.contains("n3 does not answer"), "{unknown:?}");

    let revoked = home.ok(&["cert", "revoke", "eyes", "--timeout", "30s", "-o", "json"]);
    assert!(revoked.stderr.contains("no confirmation from n3:"), "{revoked:?}");
    let report: Value = serde_json::from_str(&revoked.stdout).expect("one JSON document");
    assert_eq!(report["unconfirmed"], json!(["n3"]));

    let revoked = home.ok(&["cert", "revoke", "eyes", "--timeout", "30s"]);
    assert!(revoked.stderr.contains("raftctl member allow-stop --dry-run n3"), "{revoked:?}");
    home.ok(&["member", "allow-stop", "--dry-run", "n3", "--timeout", "30s"]);

    let set = ["config", "set", "limits.max_value_size=3MiB", "--timeout", "30s"];
    let said = home.ok(&set).stderr;
    assert!(said.contains("no confirmation from n3:") && !said.contains("all members"), "{said}");
    assert_eq!(home.json(&set)["unconfirmed"], json!(["n3"]), "a repeated command asks again");
}

/// A process with a client's certificate, and everything else right, pretends to be n1.
fn speaks_no_raft(home: &Home, client: &str) {
    let before = home.json(&["status"]);
    let identity = Identity::load(Path::new(client)).expect("it was just issued");
    let members = before["members"].as_array().expect("members are a list").iter().zip(1_u64..);
    let peers = members.map(|(member, id)| PeerAddress {
        id: NodeId(id),
        name: format!("n{id}"),
        address: member["address"].as_str().expect("it has one").to_owned(),
        registered: Registration::default(),
    });
    let setup = TransportSetup {
        listen: ([127, 0, 0, 1], 0).into(),
        local: NodeId(1),
        cluster: identity.cluster(),
        identity,
        storage: StorageId(0),
        lineage: Lineage::default(),
        members: Membership { peers: peers.collect(), next_id: NodeId(4), entry_version: 1 },
        advertised: String::new(),
        speaks: 1,
        client_url: String::new(),
        dials_immediately: true,
        election_timeout: Duration::from_millis(500),
        max_value_size: 1 << 20,
        limits: Limits::default(),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("there are threads");
    runtime.block_on(async {
        let (sender, mut events) = tokio::sync::mpsc::channel(1_024);
        let intruder = Transport::start(setup, &raftctl_transport::tcp_port::TcpPort::Own, Default::default(), sender)
            .expect("a port is free");
        let node = home.0.path().join("demo/nodes/n2/node.log");
        let refused = || fs::read_to_string(&node).expect("n2 has a log").contains("client app");
        let deadline = Instant::now() + TIMEOUT;
        while !refused() {
            assert!(Instant::now() < deadline, "n2 says whom it refused");
            let event = tokio::time::timeout(Duration::from_millis(50), events.recv()).await;
            let is_up = matches!(event, Ok(Some(raftctl_transport::TransportEvent::PeerUp { .. })));
            assert!(!is_up, "no node accepts it as a peer");
        }
        intruder.close("over").await;
    });
    let after = home.json(&["status"]);
    assert_eq!((&after["term"], &after["leader"]), (&before["term"], &before["leader"]));
}

#[test]
#[ignore = "thorough"]
fn certificates_and_their_authority_are_replaced_without_a_failed_request() {
    let home = Home::up(&[]);
    let old = issue(&home, "client", "old");
    let serials = |shown: &Value| -> Vec<Value> {
        let all = shown["certificates"].as_array().expect("certificates are a list");
        all.iter().filter(|one| one["role"] == "node").map(|one| one["serial"].clone()).collect()
    };
    let before = home.json(&["cert", "show"]);
    assert_eq!(home.run(&["cert", "show", "--within", "60d"]).exit, 0);
    assert_eq!(home.run(&["cert", "show", "--within", "91d"]).exit, 5);
    let is_over = AtomicBool::new(false);
    let written = thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut pipe = pipe(&home, &["--identity", &old]);
            let mut written = 0_u64;
            while !is_over.load(Ordering::Relaxed) {
                let answer = pipe.ask(&json!({"id": written, "op": "incr", "key": "counter"}));
                assert_eq!(answer["ok"], true, "{answer}");
                written += 1;
            }
            written
        });
        let ended = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            home.ok(&["cert", "rotate"]);
            let renewed = home.json(&["cert", "show"]);
            assert!(serials(&before).iter().all(|serial| !serials(&renewed).contains(serial)), "{renewed}");
            // n3 hears of the new authority only after its restart.
            home.ok(&["cluster", "kill", "n3"]);
            let own = || fs::read(home.0.path().join("demo/client/cert.pem")).expect("the admin has a certificate");
            let (before, ran) = (own(), home.run(&["cert", "rotate"]));
            assert!(ran.exit != 0 && own() != before, "{ran:?}");
            home.ok(&["cert", "rotate", "--ca", "--yes"]);
        }));
        is_over.store(true, Ordering::Relaxed);
        ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        writer.join().expect("no request failed")
    });
    assert!(written > 0);
    // The old client has not heard of the change, and trusts only the old authority.
    assert_eq!(home.ok(&["get", "counter", "--identity", &old]).stdout, format!("{written}\n"));
    let again = home.run(&["cert", "rotate", "--ca", "--yes"]);
    assert!(again.exit == 5 && again.stderr.contains("E0308"), "{again:?}");

    let early = home.run(&["cert", "rotate", "--ca", "--finish", "--yes"]);
    assert!(early.exit == 5 && early.stderr.contains("n3 does not answer"), "{early:?}");
    home.ok(&["cluster", "start", "n3"]);
    wait_until("n3 gets its certificate by itself", || {
        let finished = home.run(&["cert", "rotate", "--ca", "--finish", "--yes"]);
        assert!([0, 5].contains(&finished.exit), "{finished:?}");
        finished.exit == 0
    });
    assert!(home.ok(&["cert", "rotate", "--ca", "--finish", "--yes"]).stderr.contains("no rotation is open"));
    // Each node gets the change with the log.

    wait_until("the old authority is no longer trusted", || {
        home.run(&["get", "counter", "--identity", &old, "--timeout", "3s"]).exit != 0
    });
    home.ok(&["cluster", "restart"]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let token = home.ok(&["token", "create"]).stdout;
    home.ok(&["submit", "put", "k", "v"]);
    assert_eq!(join(&home, &token, "n4").exit, 0, "the new authority signs for newcomers");
}

/// Attack: a token is used twice, by two nodes at once, too late, or guessed.
#[test]
fn a_token_admits_one_node_once_and_tells_nobody_why_it_does_not() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    let create = |options: &[&str]| home.ok(&[&["token", "create", "--cluster", "demo"], options].concat()).stdout;
    let token = create(&[]);

    let text = token.trim();
    let changed = format!("{}{}", &text[..text.len() - 1], if text.ends_with('A') { 'B' } else { 'A' });
    for damaged in [changed.as_str(), &text[..text.len() / 2]] {
        let refused = join(&home, damaged, "a");
        assert!(refused.exit == 2 && refused.stderr.contains("E1004"), "{refused:?}");
    }
    let mut guessed: Token = text.parse().expect("it is a token");
    guessed.secret[0] ^= 1;
    let guess = join(&home, &guessed.to_string(), "a");

    let racers = ["a", "b"].map(|name| start_join(&home, &token, name));
    let ended = racers.map(|racer| Ran::from(racer.wait_with_output().expect("it ends")));
    let mut exits = ended.each_ref().map(|ran| ran.exit);
    exits.sort_unstable();
    assert_eq!(exits, [0, 5], "one of two gets in: {ended:?}");
    let late = join(&home, &token, "c");
    let short = create(&["--ttl", "50ms"]);
    let id = short.trim().parse::<Token>().expect("it is a token").id.to_string();
    let is_listed = || home.ok(&["token", "list", "--cluster", "demo"]).stdout.contains(&id);
    wait_until("an invitation ends", || !is_listed());
    let expired = join(&home, &short, "d");
    // An attacker does not learn which part of a guess was right.
    let cause = |ran: &Ran| ran.stderr.lines().find(|line| line.contains("cause:")).map(str::to_owned);
    for refused in [&guess, &late, &expired] {
        assert!(refused.exit == 5 && refused.stderr.contains("E1007"), "{refused:?}");
        assert_eq!(cause(refused), cause(&guess));
    }
    // The advice fits the cause: another token like this one would not help.
    let another = home.token(&[]);
    let directory = home.0.path().join("joined/f").display().to_string();
    let place = ["--prepare", "--listen", "127.0.0.1:0", "--data-dir", &directory];
    let taken = home.run(&[&["join", &another, "--name", "n1"], &place[..]].concat());
    let advice = ["token create --replace n1", "another --name"].map(|one| taken.stderr.contains(one));
    assert!(taken.exit == 5 && advice == [true; 2], "{taken:?}");
    impostor_gets_nothing(&home, &create(&[]));
}

/// One race would often miss a token that works twice only sometimes.
#[test]
fn every_race_for_a_token_has_one_winner() {
    let home = Home::alone(&[]);
    for round in 0..10 {
        let token = home.ok(&["token", "create", "--learner", "--cluster", "demo"]).stdout;
        let racers = ["a", "b"].map(|name| start_join(&home, &token, &format!("{name}{round}")));
        let ended = racers.map(|racer| Ran::from(racer.wait_with_output().expect("it ends")));
        assert!(matches!([ended[0].exit, ended[1].exit], [0, 5] | [5, 0]), "round {round}: {ended:?}");
    }
}

/// The token names an address at which a node of another cluster listens.
fn impostor_gets_nothing(home: &Home, token: &str) {
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--name", "other"]);
    let status = home.json(&["status", "--cluster", "other"]);
    let address = status["members"][0]["address"].as_str().expect("it has one").to_owned();
    let mut token: Token = token.parse().expect("it is a token");
    token.addresses = vec![address];
    let refused = join(home, &token.to_string(), "e");
    assert!(refused.exit == 1 && refused.stderr.contains("E1006"), "{refused:?}");
    let config = home.json(&["status", "--cluster", "other"]);
    assert_eq!(config["members"].as_array().map(Vec::len), Some(1));
}

/// Attack: secrets in arguments, environment, logs, data, bundles.
#[test]
#[ignore = "thorough"]
fn the_admin_signs_for_nodes_that_cannot_and_secrets_stay_where_they_belong() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--external-ca"]);
    let cluster = home.0.path().join("demo");
    let authority = cluster.join("ca").display().to_string();
    assert!(!cluster.join("nodes/n1/identity/ca-key.pem").exists());
    let refused = home.run(&["cert", "issue", "--role", "admin", "--name", "x", "--out", "x"]);
    assert!(refused.exit == 1 && refused.stderr.contains("--ca DIR"), "{refused:?}");

    let stranger = Authority::create("demo", ClusterId(7)).expect("an authority can be made");
    let other = home.0.path().join("other").display().to_string();
    stranger.save(Path::new(&other)).expect("the home can be written");
    for wrong in [&["cert", "sign", "--ca", &other][..], &["cert", "rotate", "--yes", &format!("--ca={other}")]] {
        let refused = home.run(wrong);
        assert!(refused.exit == 2 && refused.stderr.contains("different CA"), "{refused:?}");
    }

    let token = home.ok(&["token", "create", "--name", "n2"]).stdout;
    let joining = start_join(&home, &token, "n2");
    let signed = home.json(&["cert", "sign", "--ca", &authority, "--wait", "--yes"]);
    assert_eq!(signed["signed"][0]["hosts"], json!(["127.0.0.1"]), "{signed}");
    assert_eq!(home.json(&["cert", "sign", "--ca", &authority])["signed"], json!([]));
    let processes = [joining.id(), pid(&home)].map(process_texts).concat();
    let joined = Ran::from(joining.wait_with_output().expect("it ends"));
    assert!(joined.exit == 0 && joined.stderr.contains("the admin keeps the CA key"), "{joined:?}");
    // Both the first keys and those that replace them.
    let mut secrets = keys(&cluster);
    let old = home.json(&["cert", "show"])["certificates"][0]["issuer"].clone();
    home.ok(&["cert", "rotate", &format!("--ca={authority}"), "--yes"]);
    assert_ne!(home.json(&["cert", "show"])["certificates"][0]["issuer"], old);
    let serial = || home.json(&["cert", "show"])["certificates"][0]["serial"].clone();
    let before = serial();
    let unsigned = home.run(&["cert", "rotate", "n1"]);
    assert!(unsigned.exit == 1 && unsigned.stderr.contains("raftctl cert sign --ca DIR"), "{unsigned:?}");
    home.ok(&["cert", "sign", "--ca", &authority, "--wait", "--yes"]);
    wait_until("the signed certificate is in use", || serial() != before);

    let bundle = home.0.path().join("bundle.tar");
    home.ok(&["bundle", bundle.to_str().expect("temporary paths are UTF-8"), "--with-log"]);
    let mut places = vec![("a process".to_owned(), processes)];
    for file in [files(&cluster.join("nodes/n1/data")), vec![cluster.join("nodes/n1/node.log"), bundle]].concat() {
        match fs::read(&file) {
            // The running node renames its temporary files, and deletes old snapshots.
            Err(_) if file.starts_with(cluster.join("nodes/n1/data")) && !file.exists() => {}
            read => places.push((file.display().to_string(), read.expect("it can be read"))),
        }
    }
    let secret = token.trim().parse::<Token>().expect("it is a token").secret;
    secrets.extend([token.trim().as_bytes()[..60].to_vec(), secret.to_vec()]);
    secrets.extend(keys(&cluster));
    for (place, bytes) in &places {
        for (number, secret) in secrets.iter().enumerate() {
            assert!(!bytes.windows(secret.len()).any(|part| part == secret), "secret {number} is in {place}");
        }
    }
    others_may_not_read_keys(&home, &cluster);
}

#[test]
fn the_request_of_a_removed_member_is_not_signed() {
    let home = Home::up(&["--external-ca"]);
    let authority = home.0.path().join("demo/ca").display().to_string();
    home.run(&["cert", "rotate", "n3"]);
    let unconfirmed = home.run(&["cert", "sign", "--ca", &authority, "--wait"]);
    assert!(unconfirmed.exit != 0 && unconfirmed.stderr.contains("signing for n3"), "{unconfirmed:?}");
    home.ok(&["member", "remove", "n3", "--yes"]);
    assert_eq!(home.json(&["cert", "sign", "--ca", &authority, "--yes"])["signed"], json!([]));
}

#[test]
#[ignore = "thorough"]
fn the_check_fails_until_the_certificate_for_a_new_etcd_address_is_signed() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--etcd", "https://127.0.0.1:0", "--external-ca"]);
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--etcd", "https://127.0.0.2:0", "--yes"]);
    let check = || home.run(&["status", "--check", "-o", "json"]);
    let first = check();
    assert!(first.exit != 0 && first.stdout.contains("lacks the host 127.0.0.2"), "{}", first.stdout);
    let authority = home.0.path().join("demo/ca").display().to_string();
    home.ok(&["cert", "sign", "--ca", &authority, "--wait", "--yes"]);
    wait_until("the check passes", || check().exit == 0);
}

#[test]
#[ignore = "thorough"]
fn a_rotation_waits_for_a_node_that_falls_silent_for_a_while() {
    let home = Home::up(&["--external-ca"]);
    let members = home.json(&["status", "--wait", "healthy"])["members"].take();
    let follower = members.as_array().unwrap().iter().rfind(|member| member["state"] == "follower").unwrap();
    let pid = &follower["pid"];
    // The node gets its certificate a second after its first request, at the earliest.
    let rotated = home.follow(&format!(
        "raftctl cert rotate --ca=$RAFTCTL_HOME/demo/ca --yes 2>&1 | while read -r line; do echo \"$line\"; \
         case $line in *'now signs'*) kill -STOP {pid}; sleep 18; kill -CONT {pid};; esac; done"
    ));
    let renewed = format!("{}: certificate renewed", follower["name"].as_str().unwrap());
    assert!(rotated.stdout.contains(&renewed), "{rotated:?}");
}

#[test]
#[ignore = "thorough"]
fn a_finish_waits_until_a_node_has_fetched_its_signed_certificate() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--external-ca"]);
    // The interrupted command may have signed already.
    let finished = home.follow(
        "cd $RAFTCTL_HOME; mkfifo said; raftctl cert rotate --ca=demo/ca --yes 2>said & \
         grep -q 'now signs' said; kill -KILL $!; raftctl cert sign --ca=demo/ca --wait --timeout 5s --yes || true; \
         raftctl cert rotate --ca=demo/ca --finish --yes",
    );
    assert_eq!(finished.exit, 0, "{finished:?}");
}

#[test]
fn a_repeated_finish_removes_the_old_ca_from_the_files_of_the_admin() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--external-ca"]);
    let cluster = home.0.path().join("demo");
    let authority = cluster.join("ca").display().to_string();
    let begun = home.ok(&["cert", "rotate", &format!("--ca={authority}"), "--yes"]);
    assert!(begun.stderr.contains(&format!("--ca={authority} --finish")), "{begun:?}");
    let trusted = cluster.join("client/ca.pem");
    let both = fs::read(&trusted).unwrap();
    home.ok(&["cert", "rotate", "--ca", "--finish", "--yes"]);
    // An interrupted command leaves this file.
    fs::write(&trusted, both).unwrap();
    home.ok(&["cert", "rotate", &format!("--ca={authority}"), "--finish", "--yes"]);
    for file in [trusted, cluster.join("ca/ca.pem")] {
        assert_eq!(fs::read_to_string(file).unwrap().matches("BEGIN").count(), 1);
    }
}

/// The private keys of a cluster whose only node is n1, as text and as bytes.
fn keys(cluster: &Path) -> Vec<Vec<u8>> {
    let mut keys = vec![fs::read(cluster.join("nodes/n1/identity/reset.key")).expect("it is there")];
    for file in ["nodes/n1/identity/key.pem", "client/key.pem", "ca/ca-key.pem"] {
        let text = fs::read_to_string(cluster.join(file)).expect("the key is there");
        let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with('-')).collect();
        let der = base64::engine::general_purpose::STANDARD.decode(lines.concat()).expect("PEM is base64");
        keys.push(lines[0].as_bytes().to_vec());
        keys.push(der[PRIVATE_KEY].to_vec());
    }
    keys
}

fn others_may_not_read_keys(home: &Home, cluster: &Path) {
    let mode = |path: &str, mode| {
        fs::set_permissions(cluster.join(path), fs::Permissions::from_mode(mode)).expect("the file is ours");
    };
    mode("client/key.pem", 0o644);
    let refused = home.run(&["get", "k"]);
    assert!(refused.exit == 2 && refused.stderr.contains("chmod 600"), "{refused:?}");
    mode("client/key.pem", 0o600);
    home.ok(&["cluster", "stop", "n1"]);
    mode("nodes/n1/identity/key.pem", 0o640);
    let refused = home.run(&["cluster", "start", "n1"]);
    assert!(refused.exit != 0 && refused.stderr.contains("chmod 600"), "{refused:?}");
}

/// Issues a new identity, and returns its directory; an existing one stays, and the new one gets another number.
fn issue(home: &Home, role: &str, name: &str) -> String {
    let place = (0..).map(|number| home.0.path().join(format!("{name}-{number}"))).find(|place| !place.exists());
    let place = place.expect("numbers do not end").display().to_string();
    home.ok(&["cert", "issue", "--role", role, "--name", name, "--out", &place]);
    place
}

/// Joins as `name` without starting a node.
fn join(home: &Home, token: &str, name: &str) -> Ran {
    Ran::from(start_join(home, token, name).wait_with_output().expect("it ends"))
}

fn start_join(home: &Home, token: &str, name: &str) -> Child {
    use std::io::Write as _;
    let directory = home.0.path().join("joined").join(name).display().to_string();
    let arguments = ["join", "-", "--prepare", "--listen", "127.0.0.1:0", "--data-dir", &directory];
    let mut command = raftctl(home.0.path(), &arguments);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs");
    let mut input = child.stdin.take().expect("stdin is piped");
    input.write_all(token.as_bytes()).expect("it reads the token");
    child
}

fn pid(home: &Home) -> u32 {
    let pid = home.json(&["status"])["members"][0]["pid"].as_u64().expect("it runs here");
    pid.try_into().expect("process ids are small")
}

/// The command line of a process, which all users of the machine can read, and its environment. Empty when the process
/// has ended.
fn process_texts(pid: u32) -> Vec<u8> {
    let read = |name: &str| fs::read(format!("/proc/{pid}/{name}")).unwrap_or_default();
    [read("cmdline"), read("environ")].concat()
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).expect("it is a directory") {
        let path = entry.expect("it can be listed").path();
        if path.is_dir() { found.extend(files(&path)) } else { found.push(path) }
    }
    found
}

/// Docker allows core dumps by default.
#[test]
#[cfg(target_os = "linux")]
fn a_node_allows_no_core_dump_of_its_keys() {
    let home = Home::new();
    let started = home.follow("ulimit -S -c $(ulimit -H -c); raftctl cluster up -d --nodes 1");
    assert_eq!(started.exit, 0, "{started:?}");
    let run = raftctl_storage::layout::RunFile::read(&home.0.path().join("demo/nodes/n1")).expect("n1 runs");
    let limits = std::fs::read_to_string(format!("/proc/{}/limits", run.pid)).expect("n1 runs");
    let soft = limits.lines().find_map(|line| line.strip_prefix("Max core file size")?.split_whitespace().next());
    assert_eq!(soft, Some("0"), "{limits}");
}
