//! Local clusters in daily use: the file in the project's folder, the variables for a shell, and nodes started by hand.

use std::fs;
use std::net::TcpListener;
use std::process::Stdio;

use crate::common::{Home, Ran, raftctl, wait_for, wait_until};

/// Types a line in a folder of the home.
fn typed(home: &Home, line: &str) -> Ran {
    home.follow(&format!("mkdir -p \"$RAFTCTL_HOME/.work\"; cd \"$RAFTCTL_HOME/.work\"; {line}"))
}

fn works(home: &Home, line: &str) -> Ran {
    let ran = typed(home, line);
    assert_eq!(ran.exit, 0, "{line}: {ran:?}");
    ran
}

#[test]
#[ignore = "thorough"]
fn an_edited_number_of_nodes_gives_that_many_voters() {
    let home = Home::new();
    let up = |count: usize| {
        works(
            &home,
            &format!("echo '{{cluster: shop, nodes: {count}}}' >shop.yaml; raftctl cluster up -d shop.yaml --yes"),
        );
        works(&home, "raftctl member list | grep ' voter'").stdout.lines().count()
    };
    up(1);
    works(&home, "for count in 2 1 2; do raftctl cluster scale $count --yes; done");
    assert_eq!(up(2), 2, "the nodes are n1 and n3");
    assert!(!works(&home, "raftctl cluster up -d").stderr.contains("differs"));
    works(&home, "raftctl cluster diff");
    works(&home, r#"raftctl cluster scale 3; raftctl cluster stop n3; rm -r "$RAFTCTL_HOME/shop/nodes/n3""#);
    assert_eq!(up(2), 3, "the file is unchanged");
    assert!(home.0.path().join("shop/nodes/n3").is_dir(), "the lost node is replaced");
    assert_eq!(up(1), 1);
}

#[test]
fn a_preview_names_the_port_that_a_node_takes_from_its_advertised_address() {
    let file = "{cluster: shop, nodes: [{name: n1, advertise: localhost:7202}]}";
    let planned = works(&Home::new(), &format!("echo '{file}' >c.yaml; raftctl cluster up c.yaml --dry-run")).stdout;
    assert!(planned.contains("create n1 (voter) on 127.0.0.1:7202"), "{planned}");
}

#[test]
fn the_first_cluster_comes_from_the_file_in_the_folder_unless_that_may_describe_production() {
    let home = Home::new();
    let planned = |file: &str, options: &str| {
        let line = format!("echo '{file}' >raftctl.yaml; raftctl cluster up --dry-run -o json {options}");
        serde_json::from_str::<serde_json::Value>(&works(&home, &line).stdout).expect("JSON")["cluster"].clone()
    };
    for rest in ["nodes: [{name: a, host: h1}]", "nodes: 2, witness: /w", "nodes: 1, backup: {to: /b, encrypt: false}"]
    {
        assert_eq!(planned(&format!("{{cluster: shop, {rest}}}"), ""), "demo", "{rest}");
    }
    assert_eq!(planned("{cluster: shop, nodes: 1}", "--nodes 1"), "demo");
    assert_eq!(planned("{cluster: shop, nodes: 1}", ""), "shop");
    assert!(works(&home, "raftctl cluster up -d").stderr.contains("using ./raftctl.yaml"));
    assert_eq!(planned("{cluster: blog, nodes: 1}", ""), "shop", "it exists");
}

#[test]
fn a_shell_gets_the_variables_of_a_cluster_with_consecutive_etcd_ports() {
    let home = Home::new();
    let port = wait_for("two consecutive ports are free", || {
        let first = TcpListener::bind("127.0.0.1:0").ok()?;
        let port = first.local_addr().ok()?.port();
        TcpListener::bind(("127.0.0.1", port.checked_add(1)?)).ok().map(|_| port)
    });
    home.ok(&["cluster", "up", "-d", "--nodes", "2", "--etcd", &format!("127.0.0.1:{port}")]);
    home.ok(&["cluster", "diff"]);
    let endpoints = format!("127.0.0.1:{port},127.0.0.1:{}", port + 1);
    assert_eq!(home.json(&["cluster", "env"])["variables"]["ETCDCTL_ENDPOINTS"], endpoints);
    let line = r#"ln -s "$RAFTCTL_HOME" 'a b$(false)'"'"; export RAFTCTL_HOME='a b$(false)'"'" ETCDCTL_USER=root
        eval "$(raftctl cluster env)"; cd /; raftctl put colour green >/dev/null
        echo "$RAFTCTL_CLUSTER $ETCDCTL_ENDPOINTS ${ETCDCTL_USER-none}""#;
    assert_eq!(works(&home, line).stdout, format!("demo {endpoints} none\n"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn a_node_that_was_started_by_hand_is_found_after_its_folder_has_moved() {
    let home = Home::new();
    let bootstrap = "raftctl node --bootstrap --prepare --name n1 --listen 127.0.0.1:0 --data-dir first/n1";
    works(&home, &format!("{bootstrap}; mv first second"));
    let folder = |name: &str| home.0.path().join(".work").join(name);
    let directory = folder("second/n1").display().to_string();
    let mut command = raftctl(home.0.path(), &["node", "--data-dir", &directory]);
    let mut node = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("raftctl runs");
    wait_until("it accepts a write", || home.run(&["put", "colour", "green"]).exit == 0);

    fs::rename(folder("second"), folder("third")).expect("it can be moved");
    home.ok(&["cluster", "down"]);
    wait_for("the node has exited", || node.try_wait().expect("the child is ours"));
    home.ok(&["cluster", "up", "-d"]);
    assert_eq!(home.ok(&["get", "colour"]).stdout, "green\n");

    works(&home, "raftctl cluster down; rm -r third");
    let refused = typed(&home, bootstrap).stderr;
    let advice = refused.split_once("needs this identity: ").and_then(|(_, rest)| rest.lines().next());
    works(&home, &format!("{} --yes; {bootstrap}", advice.unwrap_or_else(|| panic!("{refused}"))));
}

#[test]
fn wrong_lines_get_the_line_that_was_meant() {
    let home = Home::new();
    for (line, advice) in [
        ("cluster validate shop.yaml", "raftctl config check shop.yaml"),
        ("log tail -n 3", "raftctl log show --tail 3 -f"),
        ("node --join 127.0.0.1:7101", "raftctl join --help"),
        ("node --bootstrap --name n1 --listen localhost:7101 --data-dir n1", "use 127.0.0.1:7101"),
    ] {
        let ran = typed(&home, &format!("raftctl {line}"));
        assert!(ran.exit == 2 && ran.stderr.contains(advice), "{line}: {ran:?}");
    }
}
