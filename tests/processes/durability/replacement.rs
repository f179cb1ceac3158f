//! `cluster up` replaces a local node that cannot repair itself.

use crate::access::sharing::assert_prints;
use crate::common::Home;

#[test]
#[ignore = "thorough"]
fn a_replaced_node_has_the_settings_of_the_file() {
    let home = Home::new();
    let shell = &mut home.reader();
    shell.ok("echo '{cluster: prod, nodes: 3, http: off, storage: {snapshot_every: 5000}}' >prod.yaml");
    shell.ok("raftctl cluster up -d prod.yaml && raftctl put colour green && raftctl cluster down");
    shell.ok("nodes=$RAFTCTL_HOME/prod/nodes; : >$nodes/n3/data/hard_state");
    let address = shell.ok("grep ^listen $nodes/n3/node.yaml");
    assert_prints(shell, "raftctl cluster up -d prod.yaml --dry-run", "replace n3 with a new node");
    assert_prints(shell, "raftctl cluster up -d prod.yaml", "E0214");
    assert_prints(shell, "raftctl status", "replace it: raftctl cluster up -d /");
    shell.ok("raftctl cluster up -d prod.yaml --yes --purge && raftctl cluster diff && test -d $nodes/n3.id3/data/log");
    assert_eq!(shell.ok("grep ^listen $nodes/n3/node.yaml"), address);

    // Version 0.4.0 advised these commands.
    shell.ok("raftctl status --wait healthy && raftctl cluster stop n2 && mv $nodes/n2 $nodes/n2.lost");
    shell.ok("raftctl token create --replace n2 | raftctl join - --prepare --name n2 --listen 127.0.0.1:0");
    shell.ok("raftctl cluster start n2 --wait healthy");
    assert_prints(shell, "raftctl cluster up -d prod.yaml", "restart n2");
    assert_eq!(shell.ok("raftctl cluster diff >/dev/null && raftctl get colour"), "green");

    shell.ok("raftctl cluster down && truncate -s 0 $nodes/n[12]/data/hard_state");
    assert_prints(shell, "raftctl cluster up -d prod.yaml --yes", "raftctl recover");
    assert_eq!(shell.ok("echo $(ls $nodes)"), "n1 n2 n2.lost n3 n3.id3");
}
