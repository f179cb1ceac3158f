//! Faults of one client: it is cut off, or loses a reply. The programs of the guides meet them in `documentation::guides`.

use std::process::Stdio;

use crate::common::{Home, STEADY_LEADER, has_program, raftctl, wait_for, wait_until};

/// A cluster with an identity for the client `app`, and the folder of that identity.
fn cluster_with_app(options: &[&str]) -> (Home, String) {
    let home = Home::up(&[STEADY_LEADER, options].concat());
    let app = home.0.path().join(".app").display().to_string();
    home.ok(&["cert", "issue", "--role", "client", "--name", "app", "--out", &app]);
    (home, app)
}

fn faults_in_status(home: &Home) -> Vec<String> {
    let status: serde_json::Value = serde_json::from_str(&home.run(&["status", "-o", "json"]).stdout).unwrap();
    let faults = status["problems"].as_array().unwrap().iter().filter(|problem| problem["code"] == "E0723");
    faults.map(|problem| problem["message"].as_str().unwrap().to_owned()).collect()
}

fn count_events(home: &Home, text: &str) -> usize {
    home.ok(&["events", "--since", "1h"]).stdout.matches(text).count()
}

#[test]
fn a_write_whose_reply_is_lost_is_applied_once_and_no_other_reply_is_lost() {
    let (home, app) = cluster_with_app(&[]);
    let lease = home.ok(&["leases", "grant", "10m", "--identity", &app]).stdout;
    home.ok(&["cluster", "fault", "--client", "app", "--lose-reply"]);
    home.ok(&["incr", "of-another-client"]);
    home.ok(&["leases", "keep-alive", lease.trim(), "--once", "--identity", &app]);
    assert_eq!(faults_in_status(&home), ["client app will lose the reply to its next write on purpose"]);

    home.ok(&["incr", "counter", "--identity", &app]);
    assert_eq!(home.ok(&["get", "counter"]).stdout, "1\n");
    assert_eq!(faults_in_status(&home), [""; 0]);
    home.ok(&["leader", "transfer"]);
    home.ok(&["incr", "counter", "--identity", &app]);
    assert_eq!(count_events(&home, "loses the reply to write"), 1);
}

#[test]
#[ignore = "thorough"]
fn an_isolated_client_loses_its_lock_and_stays_isolated_when_nodes_restart() {
    let (home, app) = cluster_with_app(&[]);
    let mut lock = raftctl(home.0.path(), &["lock", "job", "--ttl", "3s", "--identity", &app]);
    let mut holder = lock.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("app has the lock", || !home.run(&["scan", "job/"]).stdout.is_empty());
    home.ok(&["cluster", "isolate", "--client", "app"]);
    home.ok(&["lock", "job", "--", "true"]);
    assert_eq!(wait_for("the holder gives up", || holder.try_wait().unwrap()).code(), Some(5));
    assert_eq!(faults_in_status(&home), ["client app is cut off on purpose"]);
    assert_eq!(count_events(&home, "is cut off from client app"), 3);

    let is_served = || home.run(&["put", "colour", "green", "--identity", &app, "--timeout", "1s"]).exit == 0;
    home.ok(&["cluster", "restart"]);
    home.ok(&["cluster", "heal", "n1"]);
    let reader = home.0.path().join(".reader").display().to_string();
    home.ok(&["cert", "issue", "--role", "reader", "--name", "reader", "--out", &reader]);
    assert_eq!(home.run(&["cluster", "heal", "--identity", &reader]).exit, 1);
    assert!(!is_served());
    home.ok(&["cluster", "heal"]);
    assert_ne!(home.run(&["get", "colour"]).stdout, "green\n", "a new connection delivers nothing");
    wait_until("app is served", is_served);

    home.ok(&["cluster", "isolate", "--client", "app", "--for", "100ms"]);
    wait_until("the fault ends by itself", is_served);
    home.ok(&["cluster", "isolate", "--client", "app"]);
    home.ok(&["cluster", "down"]);
    home.ok(&["cluster", "up", "-d"]);
    assert_eq!(faults_in_status(&home), [""; 0]);
}

#[test]
#[ignore = "thorough"]
fn an_etcd_user_gets_no_answer_and_no_reset_and_loses_one_reply() {
    if !has_program("curl") || !has_program("etcdctl") {
        return;
    }
    let (home, _) = cluster_with_app(&["--etcd", "127.0.0.1:0"]);
    let mut shell = home.reader();
    shell.ok(r#"eval "$(raftctl cluster env)"; for user in root alice; do etcdctl user add $user:secret; etcdctl user grant-role $user root; done"#);
    shell.ok(r#"etcdctl auth enable; post() { curl -s -m "${LIMIT:-60}" -H "Authorization: $TOKEN" "$RAFTCTL_HTTP/v3/$1" -d "$2"; }"#);
    let login = r#"post auth/authenticate '{"name":"alice","password":"secret"}'"#;
    shell.ok(&format!(r#"TOKEN=$({login} | sed 's/.*"token":"\([^"]*\)".*/\1/')"#));
    let put = |key: &str| format!(r#"post kv/put '{{"key":"{key}","value":"eA=="}}'"#);

    home.ok(&["cluster", "fault", "--client", "alice", "--lose-reply"]);
    let (empty_reply, timed_out) = (52, 28);
    assert_eq!(shell.run(&put("YQ==")).1, empty_reply);
    assert_eq!(home.ok(&["get", "a"]).stdout, "x\n");
    shell.ok(&put("YQ=="));

    home.ok(&["cluster", "isolate", "--client", "alice"]);
    assert_eq!(shell.run(&format!("LIMIT=1 {}", put("Yg=="))).1, timed_out);
    assert_eq!(shell.run(&format!("LIMIT=1 TOKEN= {login}")).1, timed_out);
    assert_eq!(shell.ok("etcdctl --command-timeout 1m --dial-timeout 1m --user root:secret get b"), "");
    home.ok(&["cluster", "heal"]);
    shell.ok(&put("Yw=="));
}

#[test]
fn a_fault_for_an_unknown_client_is_refused_with_the_way_to_name_one() {
    let home = Home::alone(&[]);
    for (name, message) in [("shop", "no client is called shop"), ("cli", "raftctl's own commands use")] {
        let refused = home.run(&["cluster", "isolate", "--client", name]);
        assert!(refused.exit == 2 && refused.stderr.contains(message), "{refused:?}");
    }
    assert_eq!(home.run(&["cluster", "fault", "n1", "--lose-reply"]).exit, 2);
    assert_eq!(faults_in_status(&home), [""; 0]);
    let refused = home.run(&["cluster", "fault", "--client", "shop", "--lose-reply"]).stderr;
    let advice = refused.lines().find_map(|line| line.find("raftctl cert issue").map(|at| &line[at..])).unwrap();
    home.reader().ok(advice);
    home.ok(&["cluster", "fault", "--client", "shop", "--lose-reply"]);
}
