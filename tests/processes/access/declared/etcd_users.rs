//! Neither port gives a certificate more than its role and its etcd user.

use super::{set_addresses, shell_with_file};
use crate::access::sharing::assert_prints;
use crate::common::{Home, Reader, has_program, wait_until};

const CLIENTS: &str = "clients: {ops: {role: admin}, app: {role: client}, free: {role: client}, \
    viewer: {role: reader}, nightly: {role: reader, backups: true}}";

/// A shell in which `as NAME …` runs etcdctl with the certificate of that client.
fn with_clients(home: &Home) -> Reader {
    let mut shell = shell_with_file(home, "nodes: 1\\netcd: https://127.0.0.1:0");
    shell.ok(&format!("apply '{CLIENTS}' && raftctl cert issue --all"));
    set_addresses(home, &mut shell);
    shell.ok(r#"as() { tls="--cacert $1/ca.pem --cert $1/cert.pem --key $1/key.pem" grpc "${@:2}"; }"#);
    shell.ok("as ops user add root --no-password && as ops user grant-role root root");
    shell
}

#[test]
#[ignore = "thorough"]
fn backups_and_users_need_the_right_of_a_certificate_until_the_role_root_guards_them() {
    if !has_program("etcdctl") {
        return;
    }
    let home = Home::new();
    let mut shell = with_clients(&home);
    for line in [
        "as viewer snapshot save all.db",
        "as app snapshot save all.db",
        "as app user add eve --no-password",
        "as app auth enable",
        "as viewer user list",
    ] {
        assert_prints(&mut shell, line, "permission denied");
    }
    assert_prints(&mut shell, "node_log", "this needs an admin, or `backups: true`");
    shell.ok("as nightly snapshot save nightly.db && as ops snapshot save ops.db");
    shell.ok("as ops user add app --no-password && as ops user grant-role app root && as ops auth enable");
    shell.ok("as app snapshot save app.db && as app user add eve --no-password && as app auth disable");
    assert_prints(&mut shell, "as app auth enable", "permission denied");
}

#[test]
#[ignore = "thorough"]
fn an_etcd_user_limits_the_certificate_of_its_name_on_the_native_port() {
    if !has_program("etcdctl") {
        return;
    }
    let home = Home::new();
    let mut shell = with_clients(&home);
    shell.ok("as ops role add shop && as ops role grant-permission shop --prefix readwrite shop/");
    shell.ok(
        "for name in app nightly ops; do as ops user add $name --no-password; as ops user grant-role $name shop; done",
    );
    shell.ok("lease=$(as ops lease grant 600 | cut -d' ' -f2) && as ops put pay/card 4111 --lease $lease");
    shell.ok("raftctl get pay/card --identity app && as ops auth enable");

    shell.ok(r#"app() { raftctl --identity app "$@"; }"#);
    for line in ["put shop/a 1", "scan shop/", "lock shop/lock -- true", "status", "metrics n1", "cert rotate --client"]
    {
        shell.ok(&format!("app {line}"));
    }
    for line in [
        "app get pay/card",
        "app get pay/card --consistency stale",
        "app scan",
        "app delete pay/card",
        "app delete --prefix pay/",
        "app watch pay/card",
        "app lock pay/lock -- true",
        "app leases revoke $lease",
        "app leases keep-alive $lease",
        "app put shop/a 1 --lease $lease",
        "app events",
        "raftctl snapshot save backup --identity nightly",
    ] {
        assert_prints(&mut shell, line, "its etcd user");
    }
    assert_eq!(shell.run("app leases list | grep -i $lease").1, 1);
    shell.ok("raftctl leases list | grep -i $lease");
    shell.ok("raftctl get pay/card --identity free && raftctl get pay/card --identity ops");

    shell.ok("env -u RAFTCTL_TIMEOUT raftctl watch --prefix shop/ --initial --identity app &>watched &");
    wait_until("the watch runs", || shell.run("grep shop/a watched").1 == 0);
    shell.ok("as ops user revoke-role app shop && raftctl put shop/secret 1");
    assert_prints(&mut shell, "wait $!; cat watched", "E0304");
    assert_eq!(shell.run("grep secret watched").1, 1);

    shell.ok("as ops role grant-permission shop --prefix read '' && raftctl snapshot save backup --identity nightly");
    shell.ok("raftctl scan --identity nightly | grep pay/card && raftctl scan --to z --count --identity nightly");
    shell.ok("as ops auth disable && app get pay/card");
}
