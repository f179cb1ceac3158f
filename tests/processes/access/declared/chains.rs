//! The chains and the names of the etcd port, as other programs see them through rotations and restores.

use std::path::Path;

use serde_json::{Map, Value};

use super::company::define_company;
use crate::access::sharing::assert_prints;
use crate::common::{Home, Reader, free_address, has_program, is_given, released_binary, wait_until};

const ALL: [&str; 6] = ["go", "grpc", "java", "nginx", "node", "openssl"];
const NGINX_DIRECTORIES: [&str; 2] = ["/usr/sbin", "/opt/raftctl-beds/nginx/usr/sbin"];

/// The file of a cluster with an archive, whose etcd port has the same address in every generation.
struct Site {
    shell: Reader,
    home: Home,
}

impl Site {
    fn new() -> Site {
        let home = Home::new();
        let mut shell = home.reader();
        define_company(&mut shell);
        shell.ok(&format!("export RAFTCTL_TIMEOUT=60s; etcd={}; port=${{etcd#*:}}", free_address()));
        shell.ok(r#"root company; mkdir store; openssl rand -hex 32 >key; cat >demo.yaml <<END
cluster: demo
nodes: [{name: n1, etcd: "https://$etcd"}]
backup: {to: $PWD/store, key_file: key}
client_ca: company.pem
clients: {shop: {role: client}}
END"#);
        shell.ok("issue() { raftctl cert issue --role admin --name $1 --out $1; }");
        shell.ok(r#"http() { curl -sSfN --noproxy '*' --cacert $1/ca.pem --cert $1/cert.pem --key $1/key.pem \
            --connect-to ::$etcd https://$2; }"#);
        Site { shell, home }
    }

    /// None if one of the six clients is not installed.
    fn with_probes() -> Option<Site> {
        let has_nginx = NGINX_DIRECTORIES.iter().any(|directory| Path::new(directory).join("nginx").exists());
        let has_grpc = Path::new("/usr/lib/python3/dist-packages/grpc").exists();
        if !["javac", "go", "node", "openssl"].into_iter().all(has_program)
            || !is_given(has_nginx && has_grpc, "nginx or Python's gRPC is not installed")
        {
            return None;
        }
        let mut site = Site::new();
        site.shell.ok(&format!(
            "coproc PATH=$PATH:{} GOCACHE=$PWD/cache GRPC_VERBOSITY=NONE /usr/bin/python3 '{}/tests/tls/probes.py'",
            NGINX_DIRECTORIES.join(":"),
            env!("CARGO_MANIFEST_DIR")
        ));
        Some(site)
    }

    /// `identity` may be followed by the depth for nginx.
    #[track_caller]
    fn assert_failing(&mut self, identity: &str, expected: &[&str]) {
        let answer = self.shell.ok(&format!("echo $port {identity} >&${{COPROC[1]}} && head -1 <&${{COPROC[0]}}"));
        let errors: Map<String, Value> = serde_json::from_str(answer.lines().last().unwrap()).expect(&answer);
        let mut failing: Vec<&str> = errors.keys().map(String::as_str).collect();
        failing.sort_unstable();
        assert_eq!(failing, expected, "{identity}: {answer}");
    }

    #[track_caller]
    fn assert_served(&mut self, identities: &[&str]) {
        for identity in identities {
            self.assert_failing(identity, &[]);
        }
    }

    /// Waits until the list that a successor inherits has this text.
    fn wait_until_noted(&mut self, text: &str) {
        let search = format!("grep -q {text} $RAFTCTL_HOME/demo/nodes/n1/identity/clients.json");
        wait_until("the list is saved", || self.shell.run(&search).1 == 0);
    }

    /// Replaces the cluster, and returns the JSON result of its restore.
    fn restore(&mut self) -> Value {
        wait_until("the archive can be restored", || self.home.json(&["status"])["backup"]["verified"].is_string());
        // The restore would watch each earlier archive for signs of life.
        self.shell.ok("raftctl cluster down demo && rm -rf $earlier && earlier=$(ls -d store/*)");
        self.json("raftctl cluster up -d demo.yaml --restore store --fresh --yes")
    }

    fn json(&mut self, command: &str) -> Value {
        self.shell.ok(&format!("{command} -o json >result"));
        serde_json::from_str(&self.shell.ok("cat result")).unwrap()
    }
}

fn warnings(result: &Value, kind: &str) -> String {
    let of_kind = result["warnings"].as_array().unwrap().iter().filter(|warning| warning["kind"] == kind);
    of_kind.map(|warning| warning["message"].as_str().unwrap()).collect()
}

#[test]
#[ignore = "thorough"]
fn six_tls_clients_work_or_are_named_at_each_step_of_rotations_and_restores() {
    let Some(mut site) = Site::with_probes() else { return };
    site.shell.ok("raftctl cluster up -d demo.yaml && issue old && leaf company shop ec /CN=shop");
    site.assert_served(&["old", "shop"]);
    site.shell.ok("raftctl cert rotate --ca --yes && issue app0");
    site.assert_served(&["old", "shop", "app0"]);
    let lockouts = warnings(&site.json("raftctl cert rotate --ca --finish --yes"), "clients-locked-out");
    assert!(lockouts.contains("admin old") && lockouts.contains("(any of shop)"), "{lockouts}");
    site.assert_failing("shop", &ALL);
    site.assert_failing("old", &ALL);
    site.assert_served(&["app0"]);

    let mut served = vec!["app0".to_owned()];
    for generation in 1..=6 {
        site.wait_until_noted(served.last().unwrap());
        let result = site.restore();
        let lockouts = warnings(&result, "clients-locked-out");
        let named: Vec<String> = served.extract_if(.., |name| lockouts.contains(&**name)).collect();
        assert_eq!(named.len(), usize::from(generation > 4), "{lockouts}");
        assert_eq!(lockouts.contains("(any of shop)"), generation > 4, "{lockouts}");
        site.shell.ok(&format!("issue app{generation} && raftctl cert show --pem >shop/ca.pem"));
        served.push(format!("app{generation}"));
        named.iter().for_each(|name| site.assert_failing(name, &ALL));
        served.iter().for_each(|name| site.assert_served(&[name]));

        let depth = served.len();
        assert!(warnings(&result, "client-settings").contains(&format!("proxy_ssl_verify_depth {depth}")), "{result}");
        site.assert_failing(&format!("shop {}", depth - 1), &["nginx"]);
        site.assert_served(&[&format!("shop {depth}")]);
    }

    site.shell.ok("raftctl cert rotate --ca --yes && issue new");
    site.assert_served(&["app0", "app6", "new"]);
    site.shell.ok("raftctl cert rotate --ca --finish --yes");
    site.assert_failing("app0", &ALL);
    site.assert_served(&["new"]);
}

#[test]
#[ignore = "thorough"]
fn the_name_of_any_member_follows_to_a_successor_until_a_rotation_names_it() {
    if !has_program("curl") {
        return;
    }
    let mut site = Site::new();
    site.shell.ok("sed '/^nodes/s/]$/, {name: n2, role: learner}]/' demo.yaml >two.yaml");
    site.shell.ok("raftctl cluster up -d two.yaml && rm two.yaml && issue app");
    site.shell.ok("echo Second.Test >$RAFTCTL_HOME/demo/nodes/n2/identity/names && raftctl cluster restart n2");
    site.wait_until_noted("Second.Test");
    for _ in 0..2 {
        assert!(warnings(&site.restore(), "client-settings").contains("second.test"));
        site.shell.ok("http app second.test/version && ! http app other.test/version");
    }
    site.shell.ok("raftctl cert rotate --ca --yes && http app second.test/version");
    assert_prints(&mut site.shell, "raftctl cert rotate --ca --finish", "a name of an earlier cluster: second.test");
}

#[test]
#[ignore = "thorough"]
fn the_end_of_a_rotation_tests_the_ca_file_of_each_connected_client() {
    if !has_program("curl") {
        return;
    }
    let mut site = Site::new();
    let shell = &mut site.shell;
    shell.ok("raftctl cluster up -d demo.yaml && leaf company stale ec /CN=shop && cp -r stale updated");
    shell.ok("{ http stale localhost/watch/a; echo ended; } &>by-http &");
    shell.ok("for one in stale updated; do env -u RAFTCTL_TIMEOUT raftctl watch a --identity $one &>by-$one & done");
    let all_watch = "raftctl put a first && grep first by-http && grep first by-stale && grep first by-updated";
    wait_until("the watches run", || shell.run(all_watch).1 == 0);
    shell.ok("raftctl cert rotate --ca --yes && raftctl cert show --pem >updated/ca.pem");
    shell.ok("raftctl cert rotate --ca --finish --yes && raftctl put a second");
    wait_until("only one goes on", || shell.run("grep second by-updated && grep ended by-http").1 == 0);
    shell.ok("! grep second by-stale");
    assert_prints(shell, "raftctl get a --identity stale", "CA was replaced");
    shell.run("kill $(jobs -p)");
}

#[test]
#[ignore = "thorough"]
fn the_end_of_a_rotation_disconnects_a_client_with_a_new_certificate_and_the_old_ca() {
    if !has_program("curl") {
        return;
    }
    let mut site = Site::new();
    let shell = &mut site.shell;
    shell.ok("raftctl cluster up -d demo.yaml");
    wait_until("the archive can be restored", || shell.run("raftctl snapshot check demo.yaml").1 == 0);
    shell.ok("raftctl cluster up -d demo.yaml --restore store --fresh --yes &>restored");
    shell.ok("grep 'shop: .*may use a certificate of client_ca' restored");
    shell.ok("raftctl cert issue --name shop && cp shop/ca.pem old.pem && http shop localhost/version");
    shell
        .ok("raftctl cert rotate --ca --yes && raftctl cert rotate --client --identity shop && cp old.pem shop/ca.pem");
    shell.ok("{ http shop localhost/watch/a; echo ended; } &>watched &");
    wait_until("the watch runs", || shell.run("raftctl put a first && grep first watched").1 == 0);
    shell.ok("raftctl cert rotate --ca --finish --yes 2>finished && grep 'may lock out client shop' finished");
    wait_until("the watch ends", || shell.run("grep ended watched").1 == 0);
    shell.ok("! http shop localhost/version");
}

#[test]
#[ignore = "thorough"]
fn a_node_of_the_last_release_shows_no_old_ca_after_a_rotation() {
    let Some(released) = released_binary().filter(|_| has_program("curl")) else { return };
    let mut site = Site::new();
    site.shell.ok(&format!("'{}' cluster up -d demo.yaml && leaf company shop ec /CN=shop", released.display()));
    site.shell.ok("raftctl cert rotate --ca --yes && http shop localhost/version");
    site.shell.ok("raftctl cert rotate --ca --finish --yes && ! http shop localhost/version");
}
