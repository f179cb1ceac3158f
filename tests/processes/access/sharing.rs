//! Several applications in one cluster: limited identities, authors, and what the cluster knows about its clients.

use std::path::Path;

use raftctl_etcd_protocol::{Concerns, METHODS};
use raftctl_kv::api::clients::KnownClients;

use crate::common::{Home, Reader, STEADY_LEADER, has_program, wait_until};

/// Every kind of native request for keys. `shop` runs raftctl, and `APP` begins the keys.
pub const NATIVE_KEY_REQUESTS: &[&str] = &[
    "shop put APP/a 1",
    "shop put APP/t 1 --ttl 1h",
    "shop submit append APP/a 1",
    "shop submit incr APP/a",
    "shop get APP/a",
    "shop get APP/a --consistency stale",
    "shop scan APP/",
    "shop scan APP/ --count",
    "shop scan APP/ --sum",
    "shop scan APP/ --at $(shop put cart/x 1 | grep ^revision | cut -d ' ' -f 2)",
    "shop scan --from APP/a --to shop/z",
    "shop watch --prefix APP/ --from 1 --count 1",
    "shop get APP/a --at $(shop put cart/x 1 | grep ^revision | cut -d ' ' -f 2)",
    "shop watch APP/a --from 1 --count 1",
    "shop lock APP/lock -- true",
    "shop put APP/leased 1 --lease 8",
    "echo '{if: [{key: APP/a, exists: true}], then: [{op: get, key: shop/a}]}' | shop submit txn -f -",
    "echo '{if: [{key: shop/a, exists: true}], else: [{op: get, key: APP/a}]}' | shop submit txn -f -",
    "shop delete APP/a",
    "shop delete --prefix APP/t",
];

/// Commands that concern more than the keys of one application.
pub const NATIVE_WIDE_REQUESTS: &[&str] = &[
    "scan",
    "scan shop",
    "scan --from shop/",
    "scan --sum",
    "leases revoke 7",
    "leases keep-alive 7 --once",
    "put shop/a 1 --lease 7",
    "snapshot save stolen.snap",
    "metrics",
    "token list",
    "config history",
    "call {}",
    "call --read {}",
    "config set limits.history_changes=9999",
    "cert issue --role client --name shop --renewable --out wider",
];

/// Requests for keys on the etcd port, besides those of its JSON API.
pub const PORT_KEY_REQUESTS: &[&str] = &[
    "http kv/APP/rate -X PUT -d 1",
    "http 'kv/APP/rate?incr' -X POST",
    "http kv/APP/rate",
    "http 'kv/APP/?list'",
    "http watch/APP/rate",
    r#"http txn -d '{"then":[{"op":"get","key":"APP/rate"}]}'"#,
    "http kv/APP/rate -X DELETE",
    "http 'kv/APP/?prefix' -X DELETE",
    "grpc put APP/rate 1",
    "grpc get --prefix APP/",
    "grpc del APP/rate",
];

/// A shell in which `shop` runs raftctl with a limited identity. Another application has a key with the lease 7.
fn shared(home: &Home) -> Reader {
    let mut shell = home.reader();
    shell.ok("export RAFTCTL_TIMEOUT=60s; shop() { RAFTCTL_IDENTITY=$PWD/shop raftctl \"$@\"; }");
    shell.ok("raftctl cert issue --role client --name shop --prefix shop/ --prefix cart/ --renewable --out shop");
    shell.ok("raftctl leases grant 1h --id 7 && raftctl put billing/rate secret --lease 7 && shop put shop/open yes");
    shell
}

#[track_caller]
pub fn assert_prints(shell: &mut Reader, line: &str, wanted: &str) {
    let printed = shell.run(line).0.join("\n");
    assert!(printed.contains(wanted), "$ {line}\nlacks {wanted:?}: {printed}");
}

#[test]
fn a_limited_identity_reaches_only_its_keys_over_the_native_protocol() {
    let home = Home::alone(&[]);
    let mut shell = shared(&home);
    shell.ok("shop cert rotate --client && shop leases grant 1h --id 8 && raftctl leases grant 1h --id 9");
    for line in NATIVE_KEY_REQUESTS {
        shell.ok(&line.replace("APP", "shop"));
        assert_prints(&mut shell, &line.replace("APP", "billing"), "E0304");
    }
    for command in NATIVE_WIDE_REQUESTS {
        assert_prints(&mut shell, &format!("shop {command}"), "E0304");
    }
    wait_until("a watch ends at its timeout", || shell.run("shop watch shop/a --timeout 1s").1 == 0);
    let watch = r#"echo '{"id":1,"op":"watch","prefix":"shop/"}' >&${COPROC[1]}; head -n 1 <&${COPROC[0]}"#;
    let piped = format!("(coproc raftctl pipe --identity shop; {watch}; kill $!)");
    assert_prints(&mut shell, &piped, r#""ok":true"#);
    assert_prints(&mut shell, "shop get shop/open --at 1s", "it needs the log");
    assert_prints(&mut shell, "shop events", "shop is limited");
    shell.ok("raftctl token create --name newcomer && (raftctl cert revoke billing; test $? = 5)");
    let listed = shell.ok("shop member list && shop cert show -o json");
    assert!(listed.contains("n1") && !listed.contains("newcomer") && !listed.contains("billing"), "{listed}");
    assert_prints(&mut shell, "shop leases show 7", "E0519");
    assert_eq!(shell.ok("shop leases list | tail -n +2 | cut -d ' ' -f 1"), "0000000000000008");
    shell.ok("shop leases keep-alive 8 --once && shop leases revoke 8 && shop status");
    assert_prints(&mut shell, "raftctl log show n1 --key shop/leased", "log state --key");
    assert_prints(&mut shell, "raftctl log state n1 --key shop/leased | grep revoke", "Z  shop ");
    assert_eq!(shell.ok("raftctl scan billing/"), "billing/rate\tsecret");
    assert_prints(&mut shell, "raftctl log show n1", "[refused: permission denied]");
}

/// Defines `http` and `grpc`, which use the variables `url` and `tls`.
pub fn define_port_clients(shell: &mut Reader) {
    // A stream stays open, so only its first line is read. Over HTTP/2, curl 7.88 may drop a refusal that arrives before
    // it has sent its whole request.
    shell.ok(r#"http() { head -n 1 < <(curl -sSN --http1.1 -m 60 $tls "$url/$1" "${@:2}" 2>&1); }"#);
    shell
        .ok(r#"grpc() { ETCDCTL_API=3 etcdctl --command-timeout 60s --dial-timeout 60s --endpoints $url $tls "$@"; }"#);
}

/// The JSON for a method. `KEY` and `LEASE` stand for those of the client, or of another application.
pub fn request_for(method: &str) -> &'static str {
    match method {
        "Range" | "Put" | "DeleteRange" | "Unlock" => r#"{"key":"KEY"}"#,
        "Txn" => r#"{"failure":[{"request_txn":{"success":[{"request_range":{"key":"KEY"}}]}}]}"#,
        "Watch" => r#"{"create_request":{"key":"KEY"}}"#,
        "LeaseRevoke" | "LeaseKeepAlive" | "LeaseTimeToLive" => r#"{"ID":"LEASE"}"#,
        "Lock" | "Campaign" => r#"{"name":"KEY","lease":"9"}"#,
        "Leader" | "Observe" => r#"{"name":"KEY"}"#,
        "Proclaim" | "Resign" => r#"{"leader":{"name":"KEY","key":"KEY","rev":"1","lease":"9"}}"#,
        _ => panic!("add a request for {method}"),
    }
}

#[test]
#[ignore = "thorough"]
fn a_limited_identity_reaches_only_its_keys_on_the_etcd_port_of_a_follower() {
    if !has_program("curl") || !has_program("etcdctl") {
        return;
    }
    let home = Home::up(&[&["--etcd", "https://127.0.0.1:0"], STEADY_LEADER].concat());
    let mut shell = shared(&home);
    let status = home.json(&["status", "--wait", "healthy"]);
    let follower = status["members"].as_array().unwrap().iter().find(|member| member["state"] == "follower").unwrap();
    shell.ok(&format!("url=https://{}", follower["etcd"].as_str().unwrap().trim_start_matches("https://")));
    shell.ok("tls='--cacert shop/ca.pem --cert shop/cert.pem --key shop/key.pem'");
    define_port_clients(&mut shell);
    let mut check = |line: &str, is_allowed: bool| {
        let printed = shell.run(line).0.join("\n");
        let is_answer = !printed.is_empty() && !printed.starts_with("curl");
        assert!(is_answer && printed.contains("permission denied") != is_allowed, "$ {line}\n{printed}");
    };
    for method in METHODS {
        let (Some(path), Some((_, name))) = (method.json_paths.first(), method.path.split_once('/')) else { continue };
        let post = |body: &str| format!("http v3/{path} -d '{body}'");
        match name {
            "MemberList" | "Status" | "Alarm" | "Authenticate" | "AuthStatus" => check(&post("{}"), true),
            "LeaseGrant" => check(&post(r#"{"ID":"9","TTL":"3600"}"#), true),
            _ if method.concerns != Concerns::Keys => check(&post("{}"), false),
            // The keys are shop/a and billing/rate.
            _ => {
                check(&post(&request_for(name).replace("KEY", "c2hvcC9h").replace("LEASE", "8")), true);
                check(&post(&request_for(name).replace("KEY", "YmlsbGluZy9yYXRl").replace("LEASE", "7")), false);
            }
        }
    }
    for line in PORT_KEY_REQUESTS {
        check(&line.replace("APP", "shop"), true);
        check(&line.replace("APP", "billing"), false);
    }
    for line in
        ["http metrics", "grpc get --from-key shop/", "grpc put shop/a 1 --lease 7", "grpc get billing/rate --rev 5"]
    {
        check(line, false);
    }
    assert_eq!(shell.ok("raftctl scan billing/"), "billing/rate\tsecret");
    assert_eq!(
        shell
            .ok("raftctl log show leader -q --key shop/rate --csv | sed -E 's/,(committed|true),.*//; s/.*,//' | uniq"),
        "author\nshop"
    );
    shell.ok(&format!("raftctl get shop/a --node {0}; raftctl metrics {0} >metrics", follower["name"]));
    for protocol in ["native", "grpc", "json", "http"] {
        shell.ok(&format!("grep 'duration_seconds_count.protocol=.{protocol}.,kind=.read.* [1-9]' metrics"));
    }

    let writes = format!("raftctl metrics {} | grep 'seconds_count.protocol=.json.,kind=.write'", follower["name"]);
    let before = shell.ok(&writes);
    shell.ok(&format!("http v3/kv/txn -d '{}'", r#"{"success":[{"request_range":{"key":"c2hvcC9h"}}]}"#));
    assert_eq!(shell.ok(&writes), before, "a transaction that only reads is no write");

    shell.ok("raftctl cert issue --role admin --name ops --out ops");
    shell.ok("(tls=${tls//shop/ops}; grpc user add root:example && grpc auth enable)");
    shell.ok("grpc --user root:example put shop/a 1");
    assert_prints(&mut shell, "grpc --user root:example get billing/rate", "permission denied");
    assert_prints(
        &mut shell,
        "raftctl cert issue --role client --name wide --out wide",
        "gets the keys of the etcd user wide",
    );
}

#[test]
#[ignore = "thorough"]
fn the_list_of_clients_outlives_the_node_that_issued_them() {
    let home = Home::up(&[]);
    let mut shell = home.reader();
    shell.ok("raftctl cluster stop n3 && raftctl status --wait writable");
    shell.ok("raftctl cert issue --role client --name web --prefix web/ --days 5 --out web --timeout 60s");
    shell.ok("raftctl cluster start n3");
    wait_until("n3 has saved the list", || home.0.path().join("demo/nodes/n3/identity/clients.json").exists());
    shell.ok("raftctl cluster stop n1 n2 n3 && raftctl cluster start n3");
    assert_prints(&mut shell, "raftctl cert show --within 30d --timeout 60s", "--name web --prefix=web/");
    shell.ok("raftctl cluster start n1 n2 && raftctl cert revoke web --timeout 60s");
    wait_until("a revoked client is not reported", || shell.run("raftctl cert show --within 30d").1 == 0);
}

#[test]
#[ignore = "thorough"]
fn a_renewal_does_not_hide_the_certificate_of_an_open_connection() {
    let home = Home::alone(&[]);
    let mut shell = shared(&home);
    shell.ok("env -u RAFTCTL_TIMEOUT raftctl watch shop/open --initial --identity shop &>watched &");
    wait_until("the watch is connected", || shell.run("grep yes watched").1 == 0);
    // Of two certificates from the same second, the list keeps only one.
    let issued = shell.ok("date +%s");
    wait_until("the next second begins", || shell.ok("date +%s") != issued);
    shell.ok("shop cert rotate --client && shop get shop/open");
    wait_until("both are listed", || shell.ok("raftctl cert show | grep -c ^shop") == "2");
    shell.ok("kill $!");
}

#[test]
#[ignore = "thorough"]
fn issuing_warns_of_what_defeats_a_limit_and_an_expired_client_fails_only_a_check() {
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let mut shell = home.reader();
    let issue = "raftctl cert issue --role client --name web --out web --force --timeout 60s";
    shell.ok(issue);
    for warning in ["one literal prefix", "prefixes do not apply", "an earlier certificate of web"] {
        assert_prints(&mut shell, &format!("{issue} --prefix a/,b/"), warning);
    }
    shell.ok("list=$RAFTCTL_HOME/demo/nodes/n1/identity/clients.json");
    wait_until("the list is saved", || shell.run("grep a/,b/ $list").1 == 0);
    shell.ok("raftctl cluster stop n1");
    shell.ok(r#"sed -i.old -E 's/("expires_s":)[0-9]+/\1'$(date +%s)/ $list"#);
    shell.ok("raftctl cluster start n1 && raftctl cert show --timeout 60s");
    assert_prints(&mut shell, "raftctl cert show --within 1d --timeout 60s", "--name web --prefix=");
}

#[test]
fn a_stored_list_of_clients_still_opens() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/formats/entries-14/authors/clients.json");
    let known: KnownClients = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    assert_eq!(known.certificates[0].prefixes, ["shop/"]);

    let stored = include_str!("../../formats/clients-with-use.json");
    let known: KnownClients = serde_json::from_str(stored).unwrap();
    assert!(known.others[0].is_external() && known.certificates[0].needed_ms.is_some());
    assert_eq!(serde_json::json!(known), stored.parse::<serde_json::Value>().unwrap());
}

#[test]
#[ignore = "thorough"]
fn a_rotation_moves_renewable_clients_and_names_the_others() {
    let home = Home::alone(&[]);
    let mut shell = shared(&home);
    shell.ok("raftctl cert issue --ca $RAFTCTL_HOME/demo/nodes/n1/identity --role reader --name offline --out offline");
    shell.ok("raftctl scan --identity offline && raftctl cert rotate --ca --yes");
    assert_prints(&mut shell, "raftctl status", "E0750");
    wait_until("shop has moved", || {
        !shell.ok("shop get shop/open && raftctl cert show | grep ^shop").contains("old CA")
    });
    assert_eq!(
        home.json(&["cert", "rotate", "--ca", "--finish", "--yes"])["locked_out"],
        serde_json::json!(["offline"])
    );
    shell.ok("shop get shop/open");
    assert_prints(&mut shell, "shop get billing/rate", "E0304");
}

#[test]
#[ignore = "thorough"]
fn a_context_reads_authors_and_saves_backups_only_with_that_right() {
    let home = Home::alone(&[]);
    let mut shell = shared(&home);
    let address = &home.json(&["status"])["members"][0]["address"];
    shell.ok("raftctl cert issue --role reader --name nightly --backups --renewable --out nightly");
    shell.ok("raftctl cert issue --role reader --name plain --out plain");
    shell.ok("raftctl cert issue --role admin --name ops --out ops");
    shell.ok(&format!("raftctl context add prod --endpoint {address} --identity shop; export RAFTCTL_CLUSTER=prod"));
    assert_prints(&mut shell, "raftctl log show", "E0304");
    assert_prints(&mut shell, "raftctl context add prod --identity plain", "--force");
    shell.ok("raftctl context add prod --identity plain --force");
    assert_prints(&mut shell, "raftctl snapshot save plain.snap", "E0304");
    shell.ok("raftctl context add prod --identity nightly --force && raftctl cert rotate --client");
    shell.ok("mkdir backups && raftctl snapshot save backups --keep 7");
    assert_prints(&mut shell, "raftctl put a 1", "E0304");
    shell.ok("raftctl context add prod --identity ops --force");
    for line in ["log show", "log show n1", "log state leader"] {
        assert_prints(&mut shell, &format!("raftctl {line} --key shop/open"), "Z  shop ");
    }
}

#[test]
#[ignore = "thorough"]
fn applications_share_a_cluster_as_the_guide_shows() {
    let home = Home::new();
    let mut shell = home.reader();
    shell.follow("docs/operate/client-access.md", &["## 1.", "## 2.", "## Limit", "## List the clients"]);
    shell.follow("docs/operate/diagnose.md", &["## Who deleted", "## Which prefix"]);
    shell.ok("while raftctl put shop/busy 1 --identity shop &>/dev/null; do sleep 0.1; done &");
    wait_until("top shows the client", || shell.ok("raftctl top").contains("REFUSED/S\nshop "));
    shell.ok("kill $!");
}

#[test]
fn a_name_never_gains_rights_without_a_confirmation() {
    let home = Home::alone(&[]);
    let mut shell = shared(&home);
    shell.ok(r#"issue() { raftctl cert issue -q --force --name shop --out new "$@"; }"#);
    assert_eq!(shell.ok("issue --role client --prefix shop/ --prefix cart/"), "");
    for (options, gain) in [
        ("--role client --prefix sh", "keys that begin with sh"),
        ("--role client", "all keys"),
        ("--role reader --backups", "backups"),
        ("--role admin", "the role admin"),
    ] {
        let said = shell.ok(&format!("cp new/cert.pem before; ! issue {options} && cmp new/cert.pem before"));
        assert!(said.contains(gain) && said.contains("issue one with: --role"), "{options}: {said}");
    }
    shell.ok("issue --role admin --yes");
    shell.ok(r#"offline() { issue --ca "$RAFTCTL_HOME/demo/nodes/n1/identity" "$@"; }; rm -r new"#);
    assert_prints(&mut shell, "offline --role reader", "not confirmed: give shop the role reader for all keys");
    shell.ok("test ! -e new && offline --role reader --yes");
    assert_prints(&mut shell, "offline --role client", "not confirmed: give shop more");
    shell.ok("issue() { raftctl cert issue --name web --out - \"$@\" >/dev/null; }; issue --role client --prefix web/");
    assert_prints(&mut shell, "raftctl cert revoke web; issue --role client", "not confirmed: give web more");
    shell.ok("issue --role client --prefix web/");
}
