//! Cluster files that were written without the manual. The error for each of them ends with a valid file.

use std::fs;

use serde_json::Value;

use crate::common::{Home, free_address};

/// Each file, with the name of its cluster and its nodes. The first node gets `PORT1`, and so on.
const GUESSES: &[(&str, &str)] = &[
    ("nodes: 3", "demo n1 n2 n3"),
    ("nodes:\n- 127.0.0.1:PORT1\n- 127.0.0.1:PORT2", "demo n1 n2"),
    ("name: shop\nnodes:\n- id: 1\n  addr: 127.0.0.1:PORT1\n- id: 2\n  addr: 127.0.0.1:PORT2", "shop n1 n2"),
    ("version: '3'\nnodes:\n  alpha:\n    port: PORT1\n  beta:\n    port: PORT2", "demo alpha beta"),
    ("cluster:\n  name: shop\n  data_dir: ./data\nnodes:\n- {id: node1, host: localhost, port: PORT1}", "shop node1"),
    ("apiVersion: v1\nkind: Cluster\nmetadata: {name: shop}\nspec: {replicas: 1}", "shop n1"),
    ("clusterName: My Shop\nmembers: [a, B]\nelectionTimeoutMs: 1000", "my-shop a b"),
    ("raft:\n  peers: ['a=localhost:PORT1']\n  heartbeat: 50", "demo a"),
    ("- {name: leader, address: 'http://0.0.0.0:PORT1', role: leader}", "demo n1"),
    ("cluster:\n- a: {ip: 127.0.0.1, raft_port: PORT1, data_dir: /tmp/a}", "demo a"),
    ("cluster = shop\nnodes = 1", "demo n1 n2 n3"),
    ("```yaml\ncluster: shop\nnodes:\n\t- name: a\n\t  listen: PORT1\n```", "demo n1 n2 n3"),
    ("cluster: {name: shop, size: 2}\netcd: 2379\nstorage: ./data", "shop n1 n2"),
    (r#"{"servers": {"1": "node1:PORT1"}, "tls": false}"#, "demo 1"),
    ("cluster: shop\nnodes: 1\nports: [PORT1]\nraft: {pre_vote: yes\nbackup: {to: ./backups}", "demo n1 n2 n3"),
    ("nmae: shop\nndoes: 2\nhttp: 0.0.0.0:8080", "shop n1 n2"),
    ("cluster: shop\nnodes:\n  - name: a\n  port: PORT1\n  - name: b\n     port: PORT2", "demo n1 n2 n3"),
    ("services:\n  a: {image: raft, ports: ['PORT1:80']}", "demo a"),
    ("initial-cluster: a=http://127.0.0.1:PORT1,b=http://127.0.0.1:PORT2", "demo a b"),
];

/// The cause, the advice before the valid file, and that file.
fn answer(home: &Home, text: &str) -> [String; 3] {
    fs::write(home.0.path().join("guess.yaml"), text).expect("the home can be written");
    let refused = home.follow(r#"SECRET=hidden raftctl config check "$RAFTCTL_HOME/guess.yaml" -o json"#);
    assert_eq!(refused.exit, 2, "{text}: {refused:?}");
    let error: Value = serde_json::from_str(&refused.stderr).expect("one JSON document");
    let parts = error["fix"].as_str().and_then(|fix| fix.split_once("this file is valid:\n"));
    let (advice, file) = parts.unwrap_or_else(|| panic!("{text}: {error}"));
    [error["cause"].as_str().unwrap_or_default(), advice, file].map(str::to_owned)
}

#[test]
#[ignore = "thorough"]
fn the_file_in_the_error_starts_a_cluster_with_the_guessed_names_and_ports() {
    for (guess, names) in GUESSES {
        let home = Home::new();
        let places = ["PORT1", "PORT2"].into_iter().filter(|place| guess.contains(place));
        let addresses: Vec<_> = places.map(|place| (place, free_address())).collect();
        let with_port =
            |text: String, (place, address): &(&str, String)| text.replace(place, &address["127.0.0.1:".len()..]);
        let file = home.0.path().join("guess.yaml").display().to_string();
        fs::write(&file, addresses.iter().fold((*guess).to_owned(), with_port)).expect("the home can be written");
        let refused = home.run(&["cluster", "up", "-d", &file]).stderr;
        // A user copies the lines with their indentation.
        let (_, shown) = refused.split_once("this file is valid:\n").unwrap_or_else(|| panic!("{refused}"));
        fs::write(&file, shown).expect("the home can be written");
        home.ok(&["cluster", "up", "-d", &file]);
        let (cluster, nodes) = names.split_once(' ').expect("a cluster has nodes");
        let status = home.json(&["status", "--cluster", cluster]);
        let members = status["members"].as_array().expect("members are a list");
        assert!(members.iter().filter_map(|member| member["name"].as_str()).eq(nodes.split(' ')), "{refused}");
        // Nothing is taken from a file that is not valid YAML.
        let addresses = if refused.contains("all of your file") { &[] } else { &addresses[..] };
        assert!(members.iter().zip(addresses).all(|(member, (_, address))| member["address"] == *address), "{refused}");
    }
}

#[test]
fn one_error_has_all_mistakes_and_names_what_is_left_out() {
    let text = "name: shop\nversion: 3\nnodes:\n- id: a\n- id: b\nraft:\n  pre_vote: yes\n  election_timeout: 5\n";
    let [cause, advice, file] = answer(&Home::new(), text);
    for mistake in ["line 1: `name`", "line 2: unknown", "lines 4, 5: `id`", "line 7: expected", "line 8: `5`"] {
        assert!(cause.contains(mistake), "{cause}");
    }
    assert!(advice.contains("left out below: `version` (line 2), `election_timeout` (line 8)\n"), "{advice}");
    assert_eq!(file, "cluster: shop\nnodes:\n- name: a\n- name: b\nraft:\n  pre_vote: true");
}

#[test]
fn the_valid_file_keeps_a_learner_and_names_the_hosts_that_it_lacks() {
    let text = "cluster: shop\nservers:\n- {id: a, address: 'db1:7001'}\n- {id: b, suffrage: Nonvoter}\n";
    let [_, advice, file] = answer(&Home::new(), text);
    assert!(advice.contains("needs `host`") && advice.contains("left out below: the host name (line 3)"), "{advice}");
    assert_eq!(file, "cluster: shop\nnodes:\n- name: a\n  listen: 127.0.0.1:7001\n- name: b\n  role: learner");
}

#[test]
fn the_valid_file_gives_no_client_more_rights_and_shows_no_variable() {
    let home = Home::new();
    for limit in ["    keys: [a/]", "    prefixes: []", "    prefixes: [a/", "prefixes: [a/]", "  prefixes: [a/]"] {
        let text = format!("cluster: $SECRET\nnodes: 1\nclients:\n  app:\n    role: client\n{limit}\n");
        let [_, advice, file] = answer(&home, &text);
        assert!(advice.contains("left out") && !file.contains("app") && !file.contains("hidden"), "{limit}: {file}");
        assert_eq!(file.contains("$SECRET"), limit.ends_with(']'), "nothing is taken from invalid YAML: {file}");
    }
}

#[test]
fn any_mix_of_the_guessed_lines_gets_a_valid_file() {
    use raftctl_cluster::spec::{self, Source};

    let home = Home::new();
    let path = home.0.path().join("guess.yaml");
    let lines: Vec<&str> = GUESSES.iter().flat_map(|(guess, _)| guess.lines()).collect();
    let mut seed = 1_usize;
    let mut random = || {
        seed = seed * 48_271 % 2_147_483_647;
        seed
    };
    for _ in 0..300 {
        let mix: Vec<&str> = (0..5).map(|_| lines[random() % lines.len()]).collect();
        let text = mix.join("\n").replace("PORT", "500");
        fs::write(&path, &text).expect("the home can be written");
        let Err(error) = spec::check(&Source::File(path.clone())) else { continue };
        let fix = raftctl_diagnostic::Failure::from(&error).fix_text();
        let (_, file) = fix.split_once("this file is valid:\n").unwrap_or_else(|| panic!("{text}\n{fix}"));
        assert!(spec::parse("shown", file, None, &[]).is_ok(), "{text}\n{fix}");
    }
}
