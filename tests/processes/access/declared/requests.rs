//! Every kind of request on every protocol, for every kind of client.

use raftctl_etcd_protocol::{Concerns, METHODS};

use super::company::define_company;
use super::{set_addresses, shell_with_file};
use crate::access::sharing::{
    NATIVE_KEY_REQUESTS, NATIVE_WIDE_REQUESTS, PORT_KEY_REQUESTS, assert_prints, request_for,
};
use crate::common::{Home, Reader, STEADY_LEADER, has_program};

/// Identities that may use the keys below shop/ and cart/.
const LIMITED: [&str; 3] = ["declared", "narrowed", "company"];

/// Identities that may do nothing.
const REFUSED: [&str; 7] =
    ["removed", "removed-wide", "undeclared", "like-node", "like-admin", "named-as-admin", "named-as-cli"];

const SHOP_KEY: &str = "c2hvcC9h";
const BILLING_KEY: &str = "YmlsbGluZy9yYXRl";

#[test]
#[ignore = "thorough"]
fn every_request_is_judged_by_the_declarations() {
    if !["curl", "etcdctl", "openssl"].into_iter().all(has_program) {
        return;
    }
    let home = Home::new();
    let mut shell = set_up(&home);
    for identity in LIMITED {
        become_client(&mut shell, identity);
        check_limited_natively(&mut shell);
        check_limited_on_port(&mut shell);
    }
    let before = shell.ok("raftctl scan");
    for identity in REFUSED {
        become_client(&mut shell, identity);
        // A node refuses the whole connection. These two cover every request, after the handshake and during it.
        let requests_max = if ["removed", "like-admin"].contains(&identity) { usize::MAX } else { 5 };
        check_refused(&mut shell, identity, requests_max);
    }
    assert_eq!(shell.ok("raftctl scan"), before);
    assert_eq!(shell.ok("raftctl scan billing/"), "billing/rate\tsecret");
    for reason in ["removed was removed", "stranger is not declared", "ops is an admin", "cli is not declared"] {
        assert_prints(&mut shell, "node_log", reason);
    }
}

fn set_up(home: &Home) -> Reader {
    let mut shell = shell_with_file(home, "nodes: 1\\netcd: https://127.0.0.1:0");
    shell.ok(&format!("apply '' {}", STEADY_LEADER.join(" ")));
    set_addresses(home, &mut shell);
    define_company(&mut shell);
    shell.ok("for name in narrowed removed-wide; do raftctl cert issue --role client --name $name; done");
    shell.ok("root company-root && intermediate company-root issuing");
    let limited = LIMITED.iter().chain(&REFUSED[..2]);
    let settings = limited.map(|name| format!("'clients.{name}={{role: client, prefixes: [shop/, cart/]}}'"));
    let settings = settings.collect::<Vec<_>>().join(" ");
    shell.ok(&format!("raftctl config set {settings} 'clients.ops={{role: admin}}' client_ca=company-root.pem"));
    shell.ok("raftctl cert issue --name declared && raftctl cert issue --name removed");
    shell.ok("raftctl config set clients.removed=off clients.removed-wide=off --yes");

    shell.ok("leaf issuing company rsa /CN=company && leaf issuing undeclared ec /CN=stranger");
    shell.ok("leaf issuing named-as-admin ec /CN=ops && leaf issuing named-as-cli ec /CN=cli");
    shell.ok(r#"names() { openssl x509 -in "$1" -noout -ext subjectAltName | tail -n 1 | sed 's/IP Address/IP/g'; }"#);
    // The common name is declared, so only the names of raftctl make these invalid.
    shell.ok(r#"leaf issuing like-node ec /CN=company "$(names $RAFTCTL_HOME/demo/nodes/n1/identity/cert.pem)""#);
    shell.ok(r#"leaf issuing like-admin ec /CN=company "$(names $RAFTCTL_HOME/demo/client/cert.pem)""#);
    shell.ok("chmod 700 like-node like-admin");
    shell.ok("raftctl leases grant 1h --id 7 && raftctl put billing/rate secret --lease 7");
    shell
}

fn become_client(shell: &mut Reader, identity: &str) {
    shell.ok(&format!(r#"shop() {{ RAFTCTL_IDENTITY=$PWD/{identity} raftctl "$@"; }}"#));
    shell.ok(&format!("tls='--cacert {identity}/ca.pem --cert {identity}/cert.pem --key {identity}/key.pem'"));
    shell.ok("for id in 8 9; do raftctl leases revoke $id; raftctl leases grant 1h --id $id; done");
}

fn check_limited_natively(shell: &mut Reader) {
    shell.ok("raftctl delete --prefix shop/ --yes; shop put shop/open yes");
    for line in NATIVE_KEY_REQUESTS {
        shell.ok(&line.replace("APP", "shop"));
        assert_prints(shell, &line.replace("APP", "billing"), "E0304");
    }
    for command in NATIVE_WIDE_REQUESTS {
        assert_prints(shell, &format!("shop {command}"), "E0304");
    }
    assert_prints(shell, "shop config set 'clients.declared={role: admin}'", "E0304");
}

fn check_limited_on_port(shell: &mut Reader) {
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
            "LeaseGrant" => check(&post(r#"{"TTL":"3600"}"#), true),
            _ if method.concerns != Concerns::Keys => check(&post("{}"), false),
            _ => {
                check(&post(&request_for(name).replace("KEY", SHOP_KEY).replace("LEASE", "8")), true);
                check(&post(&request_for(name).replace("KEY", BILLING_KEY).replace("LEASE", "7")), false);
            }
        }
    }
    for line in PORT_KEY_REQUESTS {
        check(&line.replace("APP", "shop"), true);
        check(&line.replace("APP", "billing"), false);
    }
    for line in ["http metrics", "grpc get --from-key shop/", "grpc put shop/a 1 --lease 7", "grpc lease revoke 7"] {
        check(line, false);
    }
}

/// Sends at most `requests_max` kinds of requests with each protocol. The first five include reads and writes.
fn check_refused(shell: &mut Reader, identity: &str, requests_max: usize) {
    let mut check = |line: &str, signs: &[&str]| {
        let printed = shell.run(line).0.join("\n");
        assert!(signs.iter().any(|sign| printed.contains(sign)), "{identity}\n$ {line}\n{printed}");
    };
    let of_keys = NATIVE_KEY_REQUESTS.iter().map(|line| line.replace("APP", "shop"));
    let wide = NATIVE_WIDE_REQUESTS.iter().chain(&["member list"]).map(|command| format!("shop {command}"));
    for line in of_keys.chain(wide).take(requests_max) {
        check(&line, &["E0303"]);
    }
    // A refused handshake is an error of curl itself.
    let denied = ["permission denied", "curl: (56)", "curl: (55)", "curl: (35)", "curl: (16)"];
    for method in METHODS.iter().take(requests_max) {
        let name = method.path.rsplit('/').next().unwrap();
        let has_keys = method.concerns == Concerns::Keys && name != "LeaseGrant";
        for path in method.json_paths {
            let body = if has_keys { request_for(name) } else { "{}" };
            check(&format!("http v3/{path} -d '{}'", body.replace("KEY", SHOP_KEY).replace("LEASE", "8")), &denied);
        }
        let call = format!("curl -sSi --http2 -m 60 $tls -H 'content-type: application/grpc' $url/{}", method.path);
        // Over HTTP/2, curl 7.88 may report only the end of a stream that was refused before its request was complete.
        let grpc_denied = [&denied[..], &["grpc-status: 7", "curl: (92)"]].concat();
        check(&format!("head -c 5 /dev/zero | {call} --data-binary @-"), &grpc_denied);
    }
    for line in PORT_KEY_REQUESTS.iter().filter(|line| line.starts_with("http")).take(requests_max) {
        check(&line.replace("APP", "shop"), &denied);
    }
}
