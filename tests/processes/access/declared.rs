//! The cluster file says who may use the cluster: declared clients, the company's CA, and passwords.

use std::process::Stdio;

use serde_json::json;

use crate::access::sharing::assert_prints;
use crate::common::{Home, Reader, raftctl, wait_until};

mod chains;
mod company;
mod etcd_users;
mod passwords;
mod quotas;
mod requests;

/// A shell in which `apply TEXT [OPTION]…` applies a file with this text after its first lines.
fn shell_with_file(home: &Home, head: &str) -> Reader {
    let mut shell = home.reader();
    shell.ok("export RAFTCTL_TIMEOUT=60s");
    shell.ok(&format!(r#"write() {{ printf 'cluster: demo\n{head}\n%b\n' "$1" >demo.yaml; }}"#));
    shell.ok(r#"apply() { write "$1"; raftctl cluster up -d demo.yaml "${@:2}"; }"#);
    shell.ok(r#"node_log() { cat "$RAFTCTL_HOME"/demo/nodes/n1/*.log; }"#);
    shell
}

/// Sets `url` to the etcd port of the first node, and `endpoint` to its own port.
fn set_addresses(home: &Home, shell: &mut Reader) {
    let status = home.json(&["status", "--wait", "healthy"]);
    let node = &status["members"][0];
    let etcd = node["etcd"].as_str().unwrap().trim_start_matches("https://");
    shell.ok(&format!("url=https://{etcd}; endpoint={}", node["address"]));
    crate::access::sharing::define_port_clients(shell);
}

const SHOP: &str = "clients: {shop: {role: client, prefixes: [shop/]}}";

#[test]
fn an_edit_of_the_file_changes_the_rights_of_open_connections() {
    let home = Home::new();
    let mut shell = shell_with_file(&home, "nodes: 1");
    shell.ok(&format!("apply '{SHOP}' && raftctl cert issue --name shop"));
    let identity = home.0.path().join(".work/shop");
    let mut pipe = crate::common::pipe(&home, &["--identity", identity.to_str().unwrap()]);
    let mut may_write = |key: &str| pipe.ask(&json!({"id": 1, "op": "put", "key": key, "value": "1"}))["ok"] == true;
    assert!(may_write("shop/a") && !may_write("cart/a"));

    let wider = "clients: {shop: {role: client, prefixes: [shop/, cart/]}}";
    assert_prints(
        &mut shell,
        &format!("write '{wider}'; raftctl cluster diff demo.yaml"),
        "clients.shop: {role: client, prefixes: [shop/]} → {role: client, prefixes: [cart/, shop/]} (no restart)",
    );
    shell.ok(&format!("apply '{wider}' && raftctl cluster diff demo.yaml"));
    assert!(may_write("cart/a"));

    shell.ok("env -u RAFTCTL_TIMEOUT raftctl watch --prefix cart/ --initial --identity shop &>watched &");
    wait_until("the watch runs", || shell.run("grep cart/a watched").1 == 0);
    shell.ok("apply 'clients: {shop: {role: reader, prefixes: [shop/]}}' && raftctl put cart/secret 1");
    assert_prints(&mut shell, "wait $!; cat watched", "E0304");
    assert_eq!(shell.run("grep secret watched").1, 1);
    assert!(!may_write("shop/a"));
    assert_prints(&mut shell, "node_log", "rejected a request of shop at 127.0.0.1");

    assert_prints(&mut shell, "apply 'clients: {}'", "lock out the client shop");
    shell.ok("raftctl get shop/a --identity shop && apply 'clients: {}' --yes");
    assert_prints(&mut shell, "raftctl get shop/a --identity shop", "E0303");
    assert_prints(&mut shell, "node_log", "shop was removed from `clients:`");
    assert_prints(&mut shell, "raftctl log show n1", "clients.shop {role: reader, prefixes: [shop/]} → off");
}

#[test]
fn a_certificate_from_before_a_removal_gains_nothing_when_its_name_returns() {
    let home = Home::new();
    let mut shell = shell_with_file(&home, "nodes: 1");
    let (reader, admin) = ("apply 'clients: {ann: {role: reader}}'", "apply 'clients: {ann: {role: admin}}'");
    shell.ok(&format!("{reader} && raftctl cert issue --all && cp -a ann former && apply 'clients: {{}}' --yes"));
    shell.ok(&format!("{reader} && raftctl scan --identity former"));
    shell.ok(&format!("{admin} && raftctl scan --identity former"));
    assert_prints(&mut shell, "raftctl put colour red --identity former", "E0304");
    shell.ok("raftctl cert issue --all && raftctl put colour green --identity ann");
    shell.ok("apply 'clients: {}' --yes");
    shell.ok(&format!("{admin} && raftctl put colour blue --identity ann"));
    assert_prints(&mut shell, "raftctl put colour red --identity former", "E0304");
}

#[test]
fn identities_are_issued_from_declarations_and_never_exceed_them() {
    let home = Home::new();
    let mut shell = shell_with_file(&home, "nodes: 1");
    shell.ok("apply 'clients: {shop: {role: client, prefixes: [shop/]}, nightly: {role: reader, backups: true}}'");
    for options in ["--role admin", "--prefix sh", "--backups"] {
        let refused = format!("raftctl cert issue --name shop {options}");
        assert_prints(&mut shell, &refused, "more than the cluster file declares");
    }
    assert_prints(&mut shell, "raftctl cert issue --name shp", "the declared clients are: nightly shop");
    shell.ok("raftctl cert issue --name shop --role reader --out viewer");
    assert_prints(&mut shell, "raftctl put shop/a 1 --identity viewer", "E0304");

    shell.ok("raftctl cert issue --all --out all && raftctl snapshot save backup --identity all/nightly");
    shell.ok("raftctl config set 'clients.ann={role: reader}' && raftctl cert issue --name ann --out ann");
    let refusal = shell.run("raftctl snapshot save refused --identity ann").0.concat();
    assert!(refusal.contains("E0304") && !refusal.contains("trying"), "{refusal}");
    shell.ok("cp all/shop/cert.pem before && raftctl cert issue --all --out all && cmp before all/shop/cert.pem");
    shell.ok(
        "raftctl cert revoke nightly && raftctl cert issue --all --out all && raftctl status --identity all/nightly",
    );
    shell.ok("raftctl cert rotate --client --identity all/shop && ! cmp -s before all/shop/cert.pem");
    shell.ok("raftctl config set 'clients.shop={role: client, prefixes: [cart/]}'");
    shell.ok("raftctl put cart/a 1 --identity all/shop");
    let import = r"printf 'key,value\ncart/b,1\nshop/b,1\n' >rows.csv; raftctl submit -f rows.csv --identity all/shop";
    assert_prints(&mut shell, import, "the key in line 3");
    assert_eq!(shell.ok("raftctl scan cart/"), "cart/a\t1");
    let secrets = shell.ok("raftctl cert issue --all --out - -q");
    assert!(secrets.contains("raftctl-shop") && secrets.contains("raftctl-nightly"), "{secrets}");
}

#[test]
fn the_export_declares_known_clients_and_a_restore_keeps_them() {
    let home = Home::alone(&[]);
    let mut shell = shell_with_file(&home, "nodes: 1");
    shell.ok("raftctl cert issue --role client --name web --prefix 'web/$x' --out web");
    shell.ok("raftctl cert issue --role reader --name web --prefix pages/ --out pages --yes");
    shell.ok("raftctl config export >exported.yaml");
    assert_prints(&mut shell, "cat exported.yaml", r#"web: {role: client, prefixes: [pages/, "web/$$x"]}"#);
    shell.ok("raftctl config apply exported.yaml && raftctl config export -q | cmp - exported.yaml");
    shell.ok("raftctl put 'web/$x' 1 --identity web");
    assert_prints(&mut shell, "raftctl put pages/a 1 --identity web", "E0304");
    assert_prints(&mut shell, "raftctl config export --identity web", "the clients are left out");

    shell.ok("raftctl snapshot save backup && raftctl cluster up -d --name copy --nodes 1 --restore backup");
    assert_prints(&mut shell, "raftctl cert issue --all --cluster copy", "web already exists");
    shell.ok("raftctl cert issue --all --out copy --cluster copy");
    shell.ok("raftctl get 'web/$x' --cluster copy --identity copy/web");
    let restore = format!("write '{SHOP}'; raftctl cluster up -d demo.yaml --name other --restore backup");
    assert_prints(&mut shell, &restore, "clients.web");
    let declared = &home.json(&["cert", "show", "--cluster", "other"])["declared"];
    assert_eq!(declared, &json!({"shop": {"role": "client", "prefixes": ["shop/"]}}));

    shell.ok("export RAFTCTL_CLUSTER=demo; write 'clients: {}'");
    assert_prints(&mut shell, "raftctl config apply demo.yaml", "not confirmed: lock out the client web");
    shell.ok("raftctl config apply demo.yaml --yes");
    assert_prints(&mut shell, "raftctl get 'web/$x' --identity web", "E0303");
}

#[test]
#[ignore = "thorough"]
fn a_member_of_the_former_version_keeps_the_section_out() {
    let home = Home::new();
    let mut shell = shell_with_file(&home, "nodes: 1");
    let listen = crate::common::free_address();
    shell.ok(&format!(
        "raftctl node --bootstrap --prepare --cluster demo --name n1 --listen {listen} --data-dir n1 --speaks 14"
    ));
    let directory = home.0.path().join(".work/n1");
    let mut old = raftctl(home.0.path(), &["node", "--data-dir", directory.to_str().unwrap(), "--speaks", "14"]);
    let mut old = old.stderr(Stdio::null()).spawn().unwrap();
    shell.ok("raftctl status --wait writable && raftctl cert issue --role client --name shop --out shop");
    shell.ok(&format!("write '{SHOP}\\nraft: {{election_timeout: 2s}}'"));
    for command in ["cluster up -d demo.yaml", "config apply demo.yaml", "config set etcd_password_login=true"] {
        assert_prints(&mut shell, &format!("raftctl {command}"), "E0330");
    }
    assert_prints(&mut shell, "raftctl config export -q", "election_timeout: 500ms");
    shell.ok("raftctl put billing/a 1 --identity shop && raftctl cluster stop n1");
    old.wait().unwrap();

    shell.ok("raftctl cluster up -d demo.yaml && raftctl put shop/a 1 --identity shop");
    assert_prints(&mut shell, "raftctl put billing/a 1 --identity shop", "E0304");
    assert_prints(
        &mut shell,
        "raftctl cluster stop n1; raftctl node --data-dir n1 --speaks 14",
        "entries of version 16",
    );
}

#[test]
fn a_star_in_a_prefix_is_explained_where_it_is_declared_and_where_it_refuses_a_key() {
    let home = Home::new();
    let mut shell = shell_with_file(&home, "nodes: 1");
    for line in [
        "apply 'clients: {shop: {role: client, prefixes: [shop/*]}}'",
        "raftctl config view --file demo.yaml",
        "raftctl generate kubernetes demo.yaml --image raftctl:1",
    ] {
        assert_prints(&mut shell, line, "begin with `shop/`, omit the `*`");
    }
    assert_prints(&mut shell, "raftctl config set 'clients.web={role: reader, prefixes: [web*]}'", "`web*` is one");
    assert_prints(&mut shell, "raftctl cert issue --name shop; raftctl get shop/a --identity shop", "not a wildcard");
}

#[test]
fn an_export_is_complete_without_a_silent_minority() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok("raftctl token create | raftctl join - --prepare --learner --name n2 --listen 127.0.0.1:0 --data-dir n2");
    shell.ok("raftctl cert issue --role reader --name web");
    let said = shell.ok("raftctl config export --timeout 2s");
    assert!(said.contains("role: reader") && !said.contains("may be missing"), "{said}");
}
