//! Reports the nodes of a replaced cluster that have come back. Together they may accept writes again.
//!
//! A node looks for those in `old-nodes.json`. It also notices any that call it, which covers a recovery by hand.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_net::host_names::is_loopback;
use raftctl_observe::{Level, Log};
use raftctl_storage::layout::{self, FileError, OldNode};
use raftctl_storage::restore::is_after_restore;
use raftctl_system::threads::Threads;
use raftctl_transport::identity::host_of;
use raftctl_transport::presence::answers_at;
use tokio::sync::watch;

use crate::event_loop::EventLoop;

/// Pause between two searches.
const PAUSE: Duration = Duration::from_secs(3);

/// The old nodes that the last search has found running.
type Found = Result<Vec<OldNode>, FileError>;

pub(crate) struct OldNodeSearch(watch::Receiver<Found>);

impl OldNodeSearch {
    /// The list is written before the node starts, and only shrinks. So the search ends once no current entry is left.
    pub(crate) fn start(dir: &Path, log: &Arc<Log>) -> OldNodeSearch {
        let (sender, found) = watch::channel(Ok(Vec::new()));
        if !layout::old_nodes(dir).is_ok_and(|listed| listed.is_empty()) {
            tokio::spawn(search(dir.to_path_buf(), sender, Arc::clone(log)));
        }
        OldNodeSearch(found)
    }
}

async fn search(dir: PathBuf, sender: watch::Sender<Found>, log: Arc<Log>) {
    static THREADS: Threads = Threads::new("old-nodes", 1);
    loop {
        // A disk that hangs must not block the event loop.
        let dir = dir.clone();
        let listed = THREADS.compute(move || layout::old_nodes(&dir)).await.expect("reading does not panic");
        let is_over = listed.as_ref().is_ok_and(|nodes| nodes.iter().all(has_expired));
        let found = match listed {
            Ok(nodes) => Ok(running_old_nodes(nodes).await),
            Err(error) => Err(error),
        };
        for old in found.iter().flatten().filter(|old| !sender.borrow().as_ref().is_ok_and(|known| known.contains(old)))
        {
            log.problem(Level::Warn, Code::FormerNodes, &format!("a node of a replaced cluster runs: {old}"));
        }
        if sender.send(found).is_err() || is_over {
            return;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn has_expired(node: &OldNode) -> bool {
    jiff::Timestamp::now().as_second() >= node.until_s
}

/// Returns the nodes at whose addresses their cluster answers.
pub async fn running_old_nodes(mut nodes: Vec<OldNode>) -> Vec<OldNode> {
    nodes.retain(|node| !has_expired(node));
    let answers = join_all(nodes.iter().map(|node| answers_at(node.cluster_id, &node.address))).await;
    nodes.into_iter().zip(answers).filter_map(|(node, has_answered)| has_answered.then_some(node)).collect()
}

impl EventLoop {
    /// `name` is that of this node.
    pub(crate) fn former_nodes(&self, name: Option<&str>) -> Option<Problem> {
        // A cluster that was never restored may have replaced none, and only logs calls.
        let is_restored = self.replica.core().snapshot().is_some_and(|snapshot| is_after_restore(snapshot.last.index));
        let callers = self.transport.foreign_nodes().into_iter().filter(|_| is_restored);
        problem(name, &self.old_nodes.0.borrow(), callers.map(|address| address.to_string()).collect())
    }
}

/// `status` shows one problem for each code and node. This one has no node, so all nodes together report it once.
fn problem(own: Option<&str>, found: &Found, mut callers: Vec<String>) -> Option<Problem> {
    let running = found.as_deref().unwrap_or_default();
    callers.retain(|caller| running.iter().all(|old| old.address != *caller));
    let fix = if callers.is_empty() && running.iter().all(|old| old.host.is_some()) {
        Advice::from(("stop them for good, and keep their data: ", raftctl("cluster up").with_cluster_file()))
    } else if running.is_empty() && callers.iter().all(|caller| is_loopback(host_of(caller))) {
        Advice::from((
            "they run on the same machine as this cluster: find the old cluster there with `",
            raftctl("cluster ls"),
            "`, and stop it with `",
            raftctl("cluster down").with("NAME"),
            "`, which keeps its data",
        ))
    } else {
        Advice::from((
            "stop them on their machines, and disable their services; `",
            raftctl("explain").with(Code::FormerNodes),
            "` has the commands",
        ))
    };
    let all: Vec<String> = running.iter().map(OldNode::to_string).chain(callers).collect();
    if all.is_empty() {
        let (error, name) = (found.as_ref().err()?, own.unwrap_or("a node"));
        let message = format!("{name} cannot look for nodes of the replaced cluster: {error}");
        let fix = "restart it with `cluster restart`, which writes that file again";
        return Some(Problem::new(Code::FormerNodes, Severity::Warning, own, message, fix));
    }
    let message =
        format!("nodes of a replaced cluster run, and may accept writes that this one never gets: {}", all.join(", "));
    Some(Problem::new(Code::FormerNodes, Severity::Warning, None, message, fix))
}

#[cfg(test)]
mod tests {
    use raftctl_observe::LogOptions;
    use raftctl_raft::ClusterId;

    use super::*;

    #[tokio::test]
    async fn the_search_ends_when_all_entries_have_expired() {
        let folder = tempfile::tempdir().unwrap();
        layout::set_old_nodes(folder.path(), &[OldNode::new(ClusterId(1), "n2", "", None, 0)]).unwrap();
        let file = folder.path().join("node.log");
        let log = Arc::new(Log::open(&LogOptions { file, name: "n1".to_owned(), level: Level::Info, echo: false }));
        let OldNodeSearch(mut found) = OldNodeSearch::start(folder.path(), &log);
        found.changed().await.expect("the first search reports its result");
        assert!(found.changed().await.is_err());
    }

    #[test]
    fn each_old_node_is_named_once_and_an_unreadable_list_is_reported() {
        let old = |name, address, host| OldNode::new(ClusterId(1), name, address, host, 0);
        let found = Ok(vec![old("n2", "a:1", Some("h2")), old("n3", "b:1", None)]);
        let message = problem(Some("n1"), &found, vec!["a:1".into(), "c:1".into()]).unwrap().message;
        assert!(message.ends_with(": n2 on h2 (a:1), n3 (b:1), c:1"), "{message}");
        assert!(problem(Some("n1"), &Ok(Vec::new()), Vec::new()).is_none());
        assert!(problem(Some("n1"), &Err(FileError::Missing { path: "x".into() }), Vec::new()).is_some());
    }

    #[test]
    fn old_nodes_on_the_same_machine_are_stopped_as_a_local_cluster() {
        let fix = |caller: &str| problem(Some("n1"), &Ok(Vec::new()), vec![caller.to_owned()]).unwrap().fix;
        assert!(fix("127.0.0.1:7102").to_string().contains("raftctl cluster down NAME"));
        assert!(fix("10.0.0.2:7101").to_string().contains("disable their services"));
    }
}
