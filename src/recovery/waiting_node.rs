//! Decides whether a backup may become the first node of a new cluster in a directory. In a container, a node with
//! `--secret` may be waiting for that directory, and its peers must not get a second new cluster.

use std::path::Path;
use std::time::{Duration, Instant};

use raftctl_cluster::waiting::Waiting;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::NodeFile;
use raftctl_system::clock::wall_ms;

/// Time for a waiting node to ask all its peers again.
const PEERS_TIMEOUT: Duration = Duration::from_secs(60);

/// Pause between two reads of that node's note.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The node that a restore is to create.
#[derive(Clone, Copy, Debug)]
pub struct FirstNode<'a> {
    pub cluster: &'a str,
    pub name: &'a str,
    pub directory: &'a Path,
}

impl FirstNode<'_> {
    /// Fails if the node must not be created. Returns the process that waits for its directory, if there is one.
    pub fn check(&self, home: &Path, timeout: Option<Duration>) -> Result<Option<Waiting>, Failure> {
        let waiting = self.waiting_process(home, timeout.unwrap_or(PEERS_TIMEOUT))?;
        let Ok(file) = NodeFile::read(self.directory) else { return Ok(waiting) };
        let what =
            format!("{} is not empty: it has {} of cluster {}", self.directory.display(), file.name, file.cluster);
        Err(Failure::new(Code::ClusterExists, what).fix(
            "use another --data-dir; with containers, restore in one that has no data, as in docs/emergencies/restore-a-backup.md",
        ))
    }

    /// Fails if the waiting process could not use this node, or would be the third cluster among its peers.
    fn waiting_process(&self, home: &Path, timeout: Duration) -> Result<Option<Waiting>, Failure> {
        let is_there = |node: &Waiting| std::path::absolute(self.directory).is_ok_and(|path| path == node.directory);
        let nearest =
            || Waiting::all(home).filter(|node| is_there(node) || node.cluster == self.cluster).max_by_key(is_there);
        let Some(waiting) = nearest() else { return Ok(None) };
        let Waiting { cluster, name, directory, .. } = &waiting;
        if !is_there(&waiting) || cluster != self.cluster || name != self.name {
            return Err(Failure::new(
                Code::InvalidSettings,
                format!("{name} of {cluster} waits here, and could not use that node"),
            )
            .fix(format!("use --new-cluster {cluster} --name {name} --data-dir {}", directory.display())));
        }
        Waiting::refuse_damaged(home, cluster)?;
        // A peer may have been restored a moment ago, so only answers from now on count.
        let began_ms = wall_ms();
        let deadline = Instant::now() + timeout;
        let cause = loop {
            match nearest() {
                Some(node) if node.asked_ms < began_ms && Instant::now() < deadline => {
                    std::thread::sleep(POLL_INTERVAL);
                }
                Some(node) if node.asked_ms < began_ms => {
                    return Err(node
                        .failure()
                        .also("it has not heard from its peers in time, so nothing was restored"));
                }
                Some(node) if !node.has_other_cluster => return Ok(Some(node)),
                Some(node) => break node.reason,
                None => break format!("{name} no longer waits"),
            }
        };
        Err(Failure::new(Code::InvalidSettings, "a peer already has a restored cluster, or one that works")
            .cause(cause)
            .fix(
                "one restore is enough, and the other nodes join\n\
                to restore another backup, save the data of that cluster, apply --no-create without `backup.restore: auto`, \
                and only then delete that data",
            ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_waiting_node_gets_a_backup_only_if_no_peer_has_a_cluster() {
        let home = tempfile::tempdir().unwrap();
        let directory = home.path().join("node");
        let check = |name, asked_ms, has_other_cluster| {
            let waiting = Waiting {
                cluster: "demo".to_owned(),
                name: "demo-0".to_owned(),
                directory: directory.clone(),
                reason: String::new(),
                has_other_cluster,
                asked_ms,
                is_damaged: false,
                handovers: Vec::new(),
                fix: Default::default(),
            };
            let mut note = None;
            waiting.note(home.path(), &mut note).unwrap();
            let first = FirstNode { cluster: "demo", name, directory: &directory };
            first.check(home.path(), Some(Duration::ZERO)).map(|found| found.is_some()).map_err(|failure| failure.code)
        };
        assert_eq!(check("demo-0", u64::MAX, false), Ok(true));
        assert_eq!(check("demo-0", u64::MAX, true), Err(Code::InvalidSettings));
        assert_eq!(check("demo-0", 0, false), Err(Code::WaitsForPeers));
        assert_eq!(check("demo-1", u64::MAX, false), Err(Code::InvalidSettings));
    }
}
