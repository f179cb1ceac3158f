//! What a new user types without having read the manual: the first screen of help, and words that stand for names.

use crate::common::Home;

#[test]
fn the_first_screen_fits_a_terminal_and_the_long_help_lists_every_command() {
    let home = Home::new();
    let (first, all) = (home.ok(&["-h"]).stdout, home.ok(&["--help"]).stdout);
    assert_eq!(home.run(&[]).stderr, first);
    assert!(first.lines().count() < 24 && first.lines().all(|line| line.len() <= 80), "{first}");
    let everyday: Vec<&str> = first.lines().filter_map(|line| line.strip_prefix("  ")?.split("  ").next()).collect();
    assert_eq!(everyday.len(), 12, "{first}");
    for command in everyday {
        let words: Vec<&str> = command.split(' ').chain(["-h"]).collect();
        assert!(home.ok(&words).stdout.contains(&format!("Usage: raftctl {command}")), "{command}");
    }
    let narrow = home.follow("COLUMNS=80 raftctl --help").stdout;
    for name in ["cluster", "node", "join", "submit", "log", "inspect"] {
        assert!(narrow.lines().take(23).any(|line| line.starts_with(&format!("  {name} "))), "{name} comes late");
    }
    // Only other commands run `host`.
    for name in raftctl_cli::help::command_names(&[]).iter().filter(|name| *name != "host") {
        assert!(all.contains(&format!("\n  {name} ")), "--help lacks {name}");
    }
}

#[test]
fn the_help_of_node_has_short_paragraphs() {
    let help = Home::new().ok(&["node", "--help"]).stdout;
    let (_, after_options) = help.split_once("Examples:").expect("it has examples");
    let mut prose = after_options.split("\n\n").skip(1).filter(|paragraph| !paragraph.starts_with(' '));
    assert!(prose.all(|paragraph| paragraph.len() < 400), "{after_options}");
}

#[test]
fn a_cluster_file_stands_for_the_name_of_its_cluster() {
    let home = Home::new();
    let mut shell = home.reader();
    shell.ok(r"printf 'cluster: shop\nnodes: 1\n' > shop.yaml && raftctl cluster up -d shop.yaml");
    shell.ok("raftctl put shop.yaml shop.yaml --cluster shop.yaml");
    assert_eq!(shell.ok("raftctl get shop.yaml --cluster=shop.yaml"), "shop.yaml", "keys and values stay as typed");
    shell.ok("raftctl cluster status shop.yaml && raftctl cluster logs --cluster shop.yaml");
    shell.ok("raftctl cluster down shop.yaml");
    assert_eq!(shell.run("raftctl status").1, 4);
    assert!(shell.run("raftctl cluster down typo.yaml").0.concat().contains("typo.yaml"));
}

#[test]
fn a_cluster_file_does_not_stand_for_another_cluster_of_the_same_name() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok(r"printf 'cluster: demo\nnodes: 1\n' > a.yaml && raftctl cluster up -d a.yaml --name other");
    let refused = shell.run("raftctl cluster down a.yaml --purge --yes").0.concat();
    assert!(refused.contains("E0208") && refused.contains("other"), "{refused}");
}

#[test]
fn leader_names_a_log_and_stays_a_key_elsewhere() {
    let home = Home::alone(&[]);
    home.ok(&["put", "leader", "ann"]);
    for command in ["show", "state"] {
        assert!(home.ok(&["log", command, "--key", "leader", "leader"]).stdout.contains("put leader = ann"));
    }
    home.ok(&["inspect", "leader"]);
    home.ok(&["cluster", "down"]);
    assert!(home.run(&["log", "show", "leader"]).stderr.contains("use the name of a node"));
}

#[test]
fn the_only_cluster_on_hosts_is_read_without_its_name_but_not_changed() {
    let (server, laptop) = (Home::alone(&[]), Home::new());
    let status = server.json(&["status"]);
    let address = status["members"][0]["address"].as_str().expect("a member has an address");
    let mut shell = laptop.reader();
    let identity = server.0.path().join("demo/client");
    shell.ok(&format!("raftctl context add prod --endpoint {address} --identity '{}'", identity.display()));
    shell.ok("raftctl context use --none");
    shell.ok(r#"echo '[]' > "$(dirname "$(find "$RAFTCTL_HOME" -name context.yaml)")/hosts.yaml""#);
    assert!(shell.ok("raftctl status").contains("using prod"));
    for command in ["put k v", "cluster down"] {
        let refused = shell.run(&format!("raftctl {command}")).0.concat();
        assert!(refused.contains("E0203") && refused.contains("--cluster prod"), "{command}: {refused}");
    }
}

#[test]
fn a_number_after_cluster_up_leads_to_that_many_nodes() {
    assert!(Home::new().run(&["cluster", "up", "5"]).stderr.contains("raftctl cluster up --nodes 5"));
}

#[test]
fn the_files_of_tokens_and_clusters_are_completed() {
    let home = Home::new();
    let mut shell = home.reader();
    shell.ok("touch token.txt shop.yaml");
    assert_eq!(shell.ok("COMPLETE=fish raftctl -- raftctl join @to"), "@token.txt");
    assert_eq!(shell.ok("COMPLETE=fish raftctl -- raftctl cluster down sh"), "shop.yaml");
}

#[test]
fn a_guessed_option_leads_to_the_one_with_that_meaning() {
    let home = Home::new();
    for (line, advice) in [
        ("node --id 1", "use --name instead of --id"),
        ("submit --key a --value b", "raftctl submit put a b"),
        ("submit --key a", "raftctl submit put KEY VALUE"),
        ("submit -f a.csv --key id", "--key-column id"),
    ] {
        let said = home.follow(&format!("raftctl {line}")).stderr;
        assert!(said.contains(advice), "{line}: {said}");
    }
}

#[test]
fn a_temporary_cluster_uses_only_the_stores_in_its_options() {
    let home = Home::new();
    let mut shell = home.reader();
    shell.ok("mkdir store share own-store own-share");
    shell.ok(
        r#"echo "{cluster: shop, nodes: 2, witness: $PWD/share, backup: {to: $PWD/store, encrypt: false}}" >f.yaml"#,
    );
    let view = r#"sh -c 'cd / && raftctl config view --data-dir "$RAFTCTL_HOME/$RAFTCTL_CLUSTER/nodes/n1" && raftctl config export'"#;
    let plain = shell.ok(&format!("RAFTCTL_HOME=.. raftctl cluster run f.yaml -- {view}"));
    assert!(plain.contains("`backup.to` of its file") && plain.contains("`witness` of its file"), "{plain}");
    assert!(!plain.contains("/store") && !plain.contains("/share"), "{plain}");
    let options = "--set backup.to=$PWD/own-store --set witness=$PWD/own-share";
    let own = shell.ok(&format!("raftctl cluster run f.yaml {options} -- {view}"));
    assert!(own.contains("/own-store") && own.contains("/own-share"), "{own}");
    shell.ok("rmdir store share");
}
