//! Clients that keep working for years: their certificates are renewed, and their contexts follow the members.

use std::path::{Path, PathBuf};

use raftctl_transport::identity::{Authority, ClientRole, Identity, RENEWABLE, SigningRequest, Subject};

use crate::common::{Home, Ran};

/// The identity of a reader, which was issued 40 days ago for 90.
fn aged(home: &Home, name: &str, hosts: &[String]) -> PathBuf {
    let authority = Authority::load(&home.0.path().join("demo/nodes/n1/identity")).unwrap();
    let (key, directory) = (SigningRequest::create().unwrap(), home.0.path().join(format!(".{name}")));
    let subject = Subject::Client { role: ClientRole::Reader, name: name.to_owned() };
    let chain = authority.sign_days_ago(&key.der().unwrap(), &subject, hosts, 90, 40).unwrap();
    key.complete(&chain, &authority.certificates(), None).unwrap().save(&directory).unwrap();
    directory
}

fn days_left(identity: &Path) -> i64 {
    (Identity::load(identity).unwrap().expires().duration_since(jiff::Timestamp::now()).as_hours() + 12) / 24
}

fn as_client(home: &Home, identity: &Path, words: &[&str]) -> Ran {
    home.run(&[words, &["--identity", identity.to_str().unwrap()]].concat())
}

#[test]
fn only_a_renewable_identity_renews_itself_and_only_until_it_is_revoked() {
    let home = Home::alone(&[]);
    let (app, plain) = (aged(&home, "app", &[RENEWABLE.to_owned()]), aged(&home, "plain", &[]));
    crate::common::wait_until("it is renewed", || as_client(&home, &app, &["scan"]).exit == 0 && days_left(&app) == 90);
    assert_eq!((as_client(&home, &plain, &["scan"]).exit, days_left(&plain)), (0, 50));
    let refused = as_client(&home, &plain, &["cert", "rotate", "--client"]);
    assert!(refused.stderr.contains("not renewable"), "{refused:?}");
    assert!(as_client(&home, &app, &["submit", "put", "k", "v"]).stderr.contains("E0304"), "it is still a reader");

    let serial = || Identity::load(&app).unwrap().facts().serial.clone();
    let before = serial();
    assert_eq!(as_client(&home, &app, &["cert", "rotate", "--client"]).exit, 0);
    assert_ne!(serial(), before);
    let (before, _) = (serial(), home.ok(&["cert", "revoke", "app"]));
    assert_ne!(as_client(&home, &app, &["cert", "rotate", "--client"]).exit, 0);
    assert_eq!(serial(), before);
}

#[test]
fn a_context_outlives_the_node_that_it_was_saved_with() {
    let (home, laptop) = (Home::up(&[]), Home::new());
    let identity = laptop.0.path().join(".ops");
    let identity = identity.to_str().unwrap();
    home.ok(&["cert", "issue", "--role", "admin", "--name", "ops", "--out", identity, "--renewable"]);
    assert!(Identity::load(Path::new(identity)).unwrap().facts().renewable_since_s.is_some());
    let status = home.json(&["status"]);
    laptop.ok(&[
        "context",
        "add",
        "prod",
        "--endpoint",
        status["members"][0]["address"].as_str().unwrap(),
        "--identity",
        identity,
    ]);
    laptop.ok(&["submit", "put", "colour", "green", "--cluster", "prod"]);
    home.ok(&["cluster", "stop", "n1"]);
    assert_eq!(laptop.ok(&["get", "colour", "--cluster", "prod"]).stdout, "green\n");
}
