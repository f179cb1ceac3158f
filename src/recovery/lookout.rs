//! Refuses a successor while the old cluster shows a sign of life. A drill often uses the file of production, and its
//! successor would accept production's clients.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use raftctl_archive::folder::Folder;
use raftctl_archive::rules::Head;
use raftctl_cluster::make::Backup;
use raftctl_cluster::takeover::Takeover;
use raftctl_diagnostic::{Code, Failure};
use raftctl_node::wall_ms;
use raftctl_raft::quorum::majority;
use raftctl_raft::{ClusterId, Member, NodeId};
use raftctl_transport::presence::answers_at;

use crate::Frontend;
use crate::archives::{Archive, unusable};

/// Time by which a slow store may delay the next head.
const DELAY_MAX_MS: u64 = 3_000;

/// Age of a head from which its cluster has certainly ended. Certificates need clocks that differ by less.
const ENDED_AFTER_MS: u64 = 6 * 60 * 1_000;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct Lookout {
    cluster_id: ClusterId,
    voters: Vec<Member>,
    /// The folders whose clusters may run, each with its head and the time at which that was read.
    heads: Vec<(Folder, Head, Instant)>,
    /// Nobody has asked for the restore, so even a copy would be an unwanted second cluster.
    pub is_automatic: bool,
}

impl Lookout {
    /// Reads the heads now, so that the time of a download counts towards the wait.
    pub fn at_archive(frontend: &dyn Frontend, archive: &Archive) -> Result<Lookout, Failure> {
        let mut lookout = Lookout::default();
        for folder in archive.with_later_folders(frontend, |folder| !folder.is_deleted)? {
            match Head::read(&folder) {
                Ok(head) if wall_ms().saturating_sub(head.until_ms) < ENDED_AFTER_MS => {
                    lookout.heads.push((folder, head, Instant::now()));
                }
                Err(error) if error.is_unavailable() => return Err(unusable(error)),
                // A leader would have replaced a missing or damaged head.
                Ok(_) | Err(_) => {}
            }
        }
        Ok(lookout)
    }

    /// Also looks for the voters of the cluster whose backup this is.
    #[must_use]
    pub fn with_voters_of(self, backup: &Backup) -> Lookout {
        let config = &backup.loaded.meta.config;
        let voters = config.members.iter().filter(|member| config.is_voter(member.id)).cloned().collect();
        Lookout { cluster_id: backup.cluster_id, voters, ..self }
    }

    /// Whether the old cluster must have ended before this takeover.
    pub fn applies_to(&self, takeover: &Takeover) -> bool {
        self.is_automatic || takeover.is_successor()
    }

    /// `ended` are the nodes that the command itself stops.
    pub fn refuse_living(&self, frontend: &dyn Frontend, ended: &[(ClusterId, NodeId)]) -> Result<(), Failure> {
        let sign =
            frontend.during("checking that the old cluster has ended", || match self.answering_majority(ended)? {
                Some(sign) => Ok(Some(sign)),
                None => self.growing_archive(ended),
            })?;
        sign.map_or(Ok(()), |sign| {
            Err(Failure::new(Code::OldClusterRuns, "the old cluster still runs, so it cannot have a successor")
                .cause(sign)
                .fix("for a drill, add --copy; to replace that cluster, stop its nodes first"))
        })
    }

    fn answering_majority(&self, ended: &[(ClusterId, NodeId)]) -> Result<Option<String>, Failure> {
        let others: Vec<&Member> =
            self.voters.iter().filter(|voter| !ended.contains(&(self.cluster_id, voter.id))).collect();
        let needed = majority(self.voters.len());
        if others.len() < needed {
            return Ok(None);
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime =
            runtime.map_err(|error| Failure::new(Code::ClientFailed, "cannot start the runtime").because(&error))?;
        let answers =
            runtime.block_on(join_all(others.iter().map(|voter| answers_at(self.cluster_id, &voter.address))));
        let answering = others.iter().zip(answers).filter(|(_, has_answered)| *has_answered);
        let names: Vec<String> = answering.map(|(voter, _)| format!("{} at {}", voter.name, voter.address)).collect();
        Ok((names.len() >= needed).then(|| format!("a majority of its voters answers: {}", names.join(", "))))
    }

    fn growing_archive(&self, ended: &[(ClusterId, NodeId)]) -> Result<Option<String>, Failure> {
        let is_watched =
            |(folder, ..): &&(Folder, Head, Instant)| ended.iter().all(|(cluster, _)| *cluster != folder.name.id);
        for (folder, head, read_at) in self.heads.iter().filter(is_watched) {
            loop {
                let is_last_look = read_at.elapsed() >= Duration::from_millis(head.interval_ms() + DELAY_MAX_MS);
                if Head::read(folder).map_err(unusable)? != *head {
                    return Ok(Some(format!("its leader has just written to the archive {}", folder.name)));
                }
                if is_last_look {
                    break;
                }
                std::thread::sleep(POLL_INTERVAL);
            }
        }
        Ok(None)
    }
}
