//! `node --pre-stop`: Kubernetes runs this before it stops a pod, and the pod's node keeps serving until it returns.
//!
//! Stopping is never leaving: only `replicas` removes a member.

use std::io::{self, ErrorKind};
use std::time::{Duration, Instant};

use raftctl_admin::WitnessCheck;
use raftctl_admin::permit::{self, PermitRequest, Purpose};
use raftctl_client::Client;
use raftctl_client::view::ClusterView;
use raftctl_cluster::process;
use raftctl_diagnostic::{Code, Failure};

use crate::Pod;
use crate::admin::{Session, as_admin};

/// Time for the Service to stop sending new clients to this pod, and between two checks.
const PAUSE: Duration = Duration::from_secs(1);

/// Time without a leader after which this node protects nothing by staying.
const OUTAGE_MAX: Duration = Duration::from_secs(15);

/// Time for which the API must refuse this pod before that counts. An API server that starts may refuse briefly.
const REFUSAL_MAX: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Stop,
    Wait,
    AskForPermit,
}

/// What the vote of this node means to a writable cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Vote {
    Absent,
    Spare,
    Needed,
    /// No other voter is missing, so waiting would not help.
    AlwaysNeeded,
}

/// What earlier checks have found. All times count from the start of the hook.
#[derive(Default)]
struct History {
    grace: Option<Duration>,
    refused_since: Option<Duration>,
    writable_at: Duration,
}

/// Returns when the pod has left the cluster, or a majority remains without it. `open_client` connects with the identity
/// for commands, which serves a node without the CA key.
pub fn wait(pod: &Pod, open_client: impl AsyncFn() -> Result<Client, Failure>) {
    let group = &pod.group;
    // A new identity is better: the one for commands may be revoked, and a refusal would look like an outage.
    let session = || match as_admin(group) {
        Some(options) => Session::start(pod, options),
        None => Session::open(pod, open_client()),
    };
    let began = Instant::now();
    let mut history = History::default();
    loop {
        std::thread::sleep(PAUSE);
        // The kubelet does not end this process when the grace period is shortened.
        let grace = group.set.as_ref().and_then(|set| set.grace_period(&group.name).ok());
        if history.is_grace_over(grace, began.elapsed())
            || process::running(&group.directory).is_none()
            || group.set.as_ref().is_some_and(|set| set.is_namespace_ending())
        {
            return;
        }
        let replicas = group.set.as_ref().map(|set| set.replicas());
        let mut vote = None;
        let by_replicas = replicas
            .and_then(|replicas| history.judge_replicas(replicas, |count| group.is_surplus(count), began.elapsed()));
        let verdict = by_replicas.unwrap_or_else(|| {
            let report = session()
                .map(|session| session.request(async |admin| admin.report(PAUSE, WitnessCheck::NOW_AND_THEN).await));
            vote = report.ok().filter(|report| report.writable).map(|report| vote_of(&report, &group.name));
            history.judge_vote(vote, began.elapsed())
        });
        let may_stop = match verdict {
            Verdict::Stop => true,
            Verdict::Wait => false,
            Verdict::AskForPermit => {
                is_permitted(session().and_then(|session| try_permit(&session, &group.name)), vote)
            }
        };
        if may_stop {
            return;
        }
    }
}

/// Returns the refusal. Kubernetes shows nothing that this process prints; `member allow-stop --dry-run` shows it.
fn try_permit(session: &Session<'_>, node: &str) -> Result<Option<Failure>, Failure> {
    let holder = format!("the pod {node}");
    let request =
        PermitRequest { node, holder: &holder, ttl: permit::TTL, purpose: Purpose::StopItself, wait: Duration::ZERO };
    session.request(async |admin| admin.try_permit(&request).await)
}

fn is_permitted(refusal: Result<Option<Failure>, Failure>, vote: Option<Vote>) -> bool {
    match refusal {
        Ok(refusal) => refusal.is_none(),
        // `limits.max_value_size` is too small for any permit.
        Err(failure) => failure.code == Code::TooLarge && vote == Some(Vote::Spare),
    }
}

impl History {
    /// `answer`: the grace period of the pod with this name, if the API has answered.
    fn is_grace_over(&mut self, answer: Option<Option<Duration>>, now: Duration) -> bool {
        if let Some(present) = answer {
            // After a forced deletion, a new pod has this name.
            self.grace = present.or(self.grace.map(|_| Duration::ZERO));
        }
        self.grace.is_some_and(|grace| now >= grace)
    }

    /// None if the verdict depends on the cluster.
    fn judge_replicas(
        &mut self,
        replicas: io::Result<usize>,
        is_surplus: impl Fn(usize) -> bool,
        now: Duration,
    ) -> Option<Verdict> {
        let is_refused = matches!(&replicas, Err(error) if error.kind() == ErrorKind::PermissionDenied);
        self.refused_since = is_refused.then(|| self.refused_since.unwrap_or(now));
        match replicas {
            Ok(0) => Some(Verdict::Stop),
            // The leader removes this member, and may need its vote for that. The node then ends by itself.
            Ok(count) => is_surplus(count).then_some(Verdict::Wait),
            // The service account or its Role was deleted with the StatefulSet.
            Err(_) => self.refused_since.is_some_and(|since| now - since >= REFUSAL_MAX).then_some(Verdict::Stop),
        }
    }

    /// `vote` is none unless the cluster is writable.
    fn judge_vote(&mut self, vote: Option<Vote>, now: Duration) -> Verdict {
        match vote {
            None if now - self.writable_at > OUTAGE_MAX => Verdict::Stop,
            None => Verdict::Wait,
            Some(Vote::Absent | Vote::AlwaysNeeded) => Verdict::Stop,
            Some(Vote::Spare | Vote::Needed) => {
                self.writable_at = now;
                Verdict::AskForPermit
            }
        }
    }
}

fn vote_of(report: &ClusterView, name: &str) -> Vote {
    let voters = &report.judgement.voters;
    let mut own = voters.iter().filter(|voter| voter.name == name).peekable();
    let is_growing = report.members.iter().any(|member| member.rising && member.reachable);
    if own.peek().is_none() {
        Vote::Absent
    } else if own.all(|voter| report.judgement.can_spare(voter.id)) {
        Vote::Spare
    } else if report.judgement.is_last_to_serve(name) {
        Vote::Needed
    } else if !is_growing && voters.len() < 3 && voters.iter().all(|voter| voter.standing.counts()) {
        Vote::AlwaysNeeded
    } else {
        Vote::Needed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn the_grace_period_ends_in_time_or_when_a_new_pod_has_the_name() {
        let mut history = History::default();
        assert!(!history.is_grace_over(Some(None), at(1)), "the pod is not being deleted");
        assert!(!history.is_grace_over(Some(Some(at(30))), at(2)));
        assert!(!history.is_grace_over(None, at(3)));
        assert!(history.is_grace_over(None, at(30)));
        assert!(history.is_grace_over(Some(None), at(4)));
    }

    #[test]
    fn a_surplus_pod_waits_for_its_removal_and_only_a_lasting_refusal_counts() {
        let mut history = History::default();
        let mut judge = |replicas, seconds| history.judge_replicas(replicas, |count| count < 3, at(seconds));
        let refused = || Err(ErrorKind::PermissionDenied.into());
        assert_eq!(judge(Ok(0), 1), Some(Verdict::Stop));
        assert_eq!(judge(Ok(2), 2), Some(Verdict::Wait));
        assert_eq!(judge(Ok(3), 3), None);
        assert_eq!(judge(refused(), 4), None);
        assert_eq!(judge(Err(ErrorKind::TimedOut.into()), 20), None);
        assert_eq!(judge(refused(), 21), None);
        assert_eq!(judge(refused(), 31), Some(Verdict::Stop));
    }

    #[test]
    fn a_pod_stays_only_while_that_protects_the_cluster() {
        let mut history = History::default();
        assert_eq!(history.judge_vote(Some(Vote::Absent), at(1)), Verdict::Stop);
        assert_eq!(history.judge_vote(Some(Vote::AlwaysNeeded), at(2)), Verdict::Stop);
        assert_eq!(history.judge_vote(Some(Vote::Needed), at(10)), Verdict::AskForPermit);
        assert_eq!(history.judge_vote(None, at(25)), Verdict::Wait);
        assert_eq!(history.judge_vote(None, at(26)), Verdict::Stop);
    }

    #[test]
    fn only_a_spare_voter_stops_without_a_permit_that_is_too_large() {
        let failure = |code| Failure::new(code, "no permit");
        assert!(is_permitted(Ok(None), Some(Vote::Needed)));
        assert!(!is_permitted(Ok(Some(failure(Code::StopRefused))), Some(Vote::Spare)));
        assert!(!is_permitted(Err(failure(Code::NoEffect)), Some(Vote::Spare)));
        assert!(!is_permitted(Err(failure(Code::TooLarge)), Some(Vote::Needed)));
        assert!(is_permitted(Err(failure(Code::TooLarge)), Some(Vote::Spare)));
    }
}
