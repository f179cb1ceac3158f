//! Adapts a cluster file to the pods of a StatefulSet.
//!
//! The Helm chart passes the user's file on unchanged, and Kustomize renames pods without changing their file.

use raftctl_cluster::spec::{MemberRole, NodeSpec, OF_NODE, Spec};
use raftctl_formation::ordinal;

/// Names the nodes of the file after the pods of `set`, and makes sure that the file has an entry for `pod`.
pub(crate) fn adapt(file: &mut Spec, set: &str, pod: &str) {
    let is_pod = |node: &NodeSpec| ordinal(set, &node.name).is_some();
    // A list such as db-1, db-2, db-3 only looks like one of pods.
    if !file.nodes.iter().all(is_pod) || file.nodes.iter().all(|node| ordinal(set, &node.name) != Some(0)) {
        // The first pod creates the cluster, so it must be a voter.
        file.nodes.sort_by_key(|node| node.role == MemberRole::Learner);
        for (number, node) in file.nodes.iter_mut().enumerate() {
            node.name = format!("{set}-{number}");
            (node.own.listen, node.own.advertise, node.host) = (None, None, None);
        }
    }
    // Otherwise a node would keep a setting that was deleted from the file, for example by `helm rollback`.
    // The addresses of a pod come from its environment.
    let keys = OF_NODE.iter().map(|setting| setting.key).filter(|key| !["http", "etcd", "etcd_name"].contains(key));
    file.given.extend(keys.map(str::to_owned));
    // The pod comes from `kubectl scale`.
    if file.nodes.iter().all(|node| node.name != pod) {
        let own = file.common.clone();
        file.nodes.push(NodeSpec { name: pod.to_owned(), role: MemberRole::Voter, own, host: None });
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cluster::spec::parse;

    use super::*;

    fn adapted(nodes: &str, pod: &str) -> Spec {
        let mut file = parse("f.yaml", &format!("cluster: db\nnodes: {nodes}\n"), None, &[]).unwrap();
        adapt(&mut file, "db", pod);
        file
    }

    fn names(file: &Spec) -> Vec<&str> {
        file.nodes.iter().map(|node| node.name.as_str()).collect()
    }

    #[test]
    fn nodes_become_pods_in_their_order_with_the_learners_last() {
        let nodes = "[{name: w, role: learner}, {name: a, listen: '10.0.0.1:7', storage: {keep_logs: 0B}}]";
        let file = adapted(nodes, "db-0");
        assert_eq!((names(&file), file.nodes[1].role), (vec!["db-0", "db-1"], MemberRole::Learner));
        assert_eq!((file.nodes[0].own.listen, file.nodes[0].own.keep_logs_bytes), (None, 0));
        assert!(file.sets(&file.nodes[0], "storage.keep_logs") && file.sets(&file.nodes[1], "storage.sync"));
        assert_eq!(names(&adapted("[{name: db-1}, {name: db-2}]", "db-0")), ["db-0", "db-1"]);
    }

    #[test]
    fn a_file_that_names_the_pods_keeps_its_names_and_gains_a_scaled_pod() {
        assert_eq!(names(&adapted("[{name: db-1}, {name: db-0}]", "db-4")), ["db-1", "db-0", "db-4"]);
    }
}
