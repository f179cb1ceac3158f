//! Keeps a node from serving keys once a successor has replaced its cluster, because new writes would be lost.
//!
//! The archiver finds the successor in the store. The node remembers it across restarts, until the cluster has a change
//! that the successor's mark does not cover. `snapshot keep-cluster` makes such a change, and needs no store for that.

use std::path::{Path, PathBuf};

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, last_resort, raftctl};
use raftctl_kv::api::Refused;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::{Level, Log};
use raftctl_raft::{Config, Index};
use raftctl_storage::layout::{self, files};
use raftctl_transport::identity::{Mark, access_digest};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::event_loop::EventLoop;

/// The content of `replaced.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    /// The mark with which this cluster would give up the successor.
    pub successor: Mark,
    /// The successor's mark covers every change of this cluster up to this entry.
    pub covered_until: u64,
    /// The `access_digest` of the configuration at that entry.
    pub access: u64,
}

impl Replacement {
    fn is_outdated_by(&self, config_index: Index, config: &Config) -> bool {
        config_index.0 > self.covered_until && access_digest(config) != self.access
    }

    fn cause(&self) -> String {
        format!("its cluster was replaced by {}-{}", self.successor.cluster, self.successor.cluster_id)
    }
}

pub(crate) struct ReplacementWatch {
    dir: PathBuf,
    /// The archiver changes it.
    pub(crate) shared: watch::Sender<Option<Replacement>>,
    news: watch::Receiver<Option<Replacement>>,
    in_force: Option<Replacement>,
}

impl ReplacementWatch {
    pub(crate) fn open(dir: &Path, log: &Log) -> ReplacementWatch {
        // The store is asked in any case, so it makes up for a note that cannot be read.
        let noted = layout::read_json_note(dir, &files::REPLACED).unwrap_or_else(|error| {
            log.line(Level::Warn, &format!("cannot read whether this cluster was replaced: {error}"));
            None
        });
        let (shared, mut news) = watch::channel(noted);
        news.mark_changed();
        ReplacementWatch { dir: dir.to_owned(), shared, news, in_force: None }
    }

    pub(crate) fn in_force(&self) -> Option<&Replacement> {
        self.in_force.as_ref()
    }
}

impl EventLoop {
    /// A turn calls this before it takes any request.
    pub(crate) fn follow_replacement(&mut self) {
        let (watch, core) = (&mut self.replacement, self.replica.core());
        let has_news = watch.news.has_changed().is_ok_and(|has_changed| has_changed);
        if !has_news && watch.in_force.is_none() {
            return;
        }
        let is_outdated = |found: &mut Replacement| found.is_outdated_by(core.config_index(), core.config());
        watch.shared.send_if_modified(|found| found.take_if(is_outdated).is_some());
        if watch.news.has_changed().is_ok_and(|has_changed| !has_changed) {
            return;
        }
        let found = watch.news.borrow_and_update().clone();
        if let Err(error) = layout::write_json_note(&watch.dir, &files::REPLACED, found.as_ref()) {
            self.log.line(Level::Warn, &format!("cannot record whether this cluster was replaced: {error}"));
        }
        let was_replaced = core::mem::replace(&mut watch.in_force, found).is_some();
        match (was_replaced, self.replacement_problem(None)) {
            (false, Some(Problem { code, message, fix, .. })) => {
                self.log.problem(Level::Error, code, &format!("{message}; {fix}"));
            }
            (true, None) => self.log.line(Level::Info, "this cluster is no longer replaced, and serves keys again"),
            _ => {}
        }
    }

    /// The answer to each request for keys.
    pub(crate) fn replacement_refusal(&self) -> Option<Refused> {
        let cause = self.replacement.in_force()?.cause();
        Some(Refused::Unavailable { because: format!("{cause} ({})", Code::ClusterReplaced).into() })
    }

    pub(crate) fn replacement_problem(&self, name: Option<&str>) -> Option<Problem> {
        let message =
            format!("{} serves no keys: {}", name.unwrap_or("this node"), self.replacement.in_force()?.cause());
        let fix = Advice::from((
            "use the other cluster, and shut this one down; only if that restore was a mistake, stop the other cluster, and give up its writes: ",
            last_resort(raftctl("snapshot keep-cluster").with("FILE")),
            "; on Kubernetes, approve what the leader's pod proposes in its log",
        ));
        Some(Problem::new(Code::ClusterReplaced, Severity::Error, name, message, fix))
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::Extension;

    use super::*;

    #[test]
    fn the_sample_counts_until_a_later_configuration_has_new_marks() {
        let text = include_str!("../../tests/formats/node-notes-1/replaced.json");
        let sample: Replacement = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&sample).unwrap(), text.trim_end());

        let mut config = Config::default();
        let replacement = Replacement { access: access_digest(&config), ..sample };
        assert!(!replacement.is_outdated_by(Index(121), &config));
        config.set_extension(Extension::Succession, "{}");
        assert!(replacement.is_outdated_by(Index(121), &config));
        assert!(!replacement.is_outdated_by(Index(120), &config), "a node that lags has an earlier configuration");
    }
}
