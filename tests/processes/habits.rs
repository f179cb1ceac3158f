//! A session of a user who comes from docker compose, kubectl and etcdctl. Unit tests have the other lines.

use crate::common::Home;

#[test]
fn lines_of_other_tools_do_what_they_do_there_or_name_the_command_that_does() {
    let home = Home::new();
    let ok = |line: &str| home.ok(&line.split(' ').collect::<Vec<_>>());
    let file = home.0.path().join("shop.yaml");
    std::fs::write(&file, "cluster: shop\nnodes: 2\n").expect("a file can be written");
    let up = ok(&format!("-f {} up -d", file.display()));
    assert!(up.stderr.starts_with("running: raftctl cluster up -d "), "{up:?}");
    let apply = home.run(&["apply", "-f", file.to_str().expect("a path of ASCII")]);
    assert_eq!(home.follow(apply.stderr.split_once("try:").expect("there is advice").1).exit, 0);

    for key in ["app/a", "app/b", "other"] {
        ok(&format!("put {key} 1"));
    }
    assert_eq!(ok("get app/ --prefix --keys-only").stdout, "app/a\napp/b\n");
    ok("del app/ --prefix --yes");
    assert_eq!(ok("scan --keys-only").stdout, "other\n");
    let status = ok("ps --format json");
    assert!(status.stdout.starts_with('{') && status.stderr.is_empty(), "{status:?}");
    assert_eq!(ok("logs --tail 1").stdout.lines().count(), 2);

    assert_eq!(home.run(&["down", "-v"]).exit, 2);
    ok("down");
    assert_eq!(ok("log show -n 2 -o json").stdout.lines().count(), 2);
    for line in ["log verify", "log diff", "log stat", "inspect"] {
        let shown = ok(line).stdout;
        assert!(shown.contains("n1") && shown.contains("n2"), "{line}: {shown}");
    }
}
