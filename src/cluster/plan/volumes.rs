//! Decides whether pods have lost their majority, and from which of them their cluster can continue.
//!
//! An operator approves a plan by its id. The id names one pod, so only that pod creates a cluster. It also names the
//! last entry of that pod's log, so the approval ends with the next entry, and may stay in version control.

use raftctl_inspect::outline::{Outline, best_survivor};
use raftctl_raft::quorum::majority;
use raftctl_raft::{LogId, NodeId};
use serde::{Deserialize, Serialize};

use super::remains::Log;
use super::site::Route;

/// Number of digits of a cluster's id in the id of a plan.
const CLUSTER_DIGITS: usize = 8;

/// What the volume of a pod has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Volume {
    Empty,
    /// A cluster that works, or that is being created. `source` is the id of the cluster whose data it began with.
    Working {
        source: Option<String>,
        /// The ids of the clusters that it has marks for.
        replaced: Vec<String>,
    },
    Survivor(Survivor),
    /// Data from which no cluster may continue, and the reason.
    Unusable(String),
}

/// The log of a node that has no leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Survivor {
    pub cluster: String,
    pub node: u64,
    pub last: LogId,
    /// The ids of the voters in its newest configuration; two sets if that is joint.
    pub voter_sets: Vec<Vec<u64>>,
    pub can_vote: bool,
    pub is_damaged: bool,
    /// Without the key, the new cluster would lock out the clients.
    pub has_ca_key: bool,
    pub outline: Outline,
}

/// The name of a pod, and its volume; none if the pod does not answer.
pub type PodVolume = (String, Option<Volume>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    pub pod: String,
    pub survivor: Survivor,
    /// Whether a pod does not answer. The old cluster may then still run behind a partition.
    pub has_silent_pods: bool,
    pub peers: Vec<PeerLog>,
    /// The pods whose logs have another history than the chosen one.
    pub forked: Vec<String>,
}

/// The log of a survivor that was not chosen, as far as the ranking has seen it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerLog {
    pod: String,
    node: NodeId,
    outline: Outline,
    is_damaged: bool,
}

impl PeerLog {
    /// This log as evidence beside the `chosen` one. It gets no vote, so that it cannot win a tie against that.
    pub fn beside(&self, chosen: &Log) -> Log {
        Log {
            route: Route::here(&self.pod),
            node: self.node,
            outline: self.outline.clone(),
            last_write: self.outline.last(),
            can_vote: false,
            damage: self.is_damaged.then(|| "its log is damaged".to_owned()),
            ..chosen.clone()
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoPlan {
    ClusterWorks,
    MajoritySurvives,
    NoSurvivor,
    /// Logs can be compared only within one cluster.
    SeveralClusters,
}

impl Plan {
    pub fn make(pods: &[PodVolume]) -> Result<Plan, NoPlan> {
        let mut survivors = Vec::new();
        for (pod, volume) in pods {
            match volume {
                Some(Volume::Working { .. }) => return Err(NoPlan::ClusterWorks),
                Some(Volume::Survivor(survivor)) => survivors.push((pod, survivor)),
                _ => {}
            }
        }
        survivors.sort_by_key(|(pod, _)| *pod);
        let ranked = |(pod, log): &(&String, &Survivor)| PeerLog {
            pod: pod.to_string(),
            node: NodeId(log.node),
            outline: log.outline.clone(),
            is_damaged: log.is_damaged,
        };
        let mut peers: Vec<PeerLog> = survivors.iter().map(ranked).collect();
        // The CA key decides between equal logs. A vote cannot, because the chosen node gives that up before it continues.
        let has_ca_key = survivors.iter().map(|(_, log)| log.has_ca_key);
        let at = best_survivor(peers.iter().map(|log| &log.outline).zip(has_ca_key)).ok_or(NoPlan::NoSurvivor)?;
        peers.remove(at);
        let (pod, best) = survivors[at];
        if survivors.iter().any(|(_, other)| other.cluster != best.cluster) {
            return Err(NoPlan::SeveralClusters);
        }
        let can_vote = |id: &&u64| survivors.iter().any(|(_, log)| log.node == **id && log.can_vote);
        let has_majority = |voters: &Vec<u64>| voters.iter().filter(can_vote).count() >= majority(voters.len());
        if best.voter_sets.iter().all(has_majority) {
            return Err(NoPlan::MajoritySurvives);
        }
        let has_silent_pods = pods.iter().any(|(_, volume)| volume.is_none());
        let forked = survivors.iter().filter(|(_, log)| log.outline.is_forked_from(&best.outline));
        let forked = forked.map(|(pod, _)| pod.to_string()).collect();
        Ok(Plan { pod: pod.clone(), survivor: best.clone(), has_silent_pods, peers, forked })
    }

    /// Whether this pod may create the new cluster. It may have begun with an earlier plan that is still approved.
    pub fn is_approved_for(&self, pod: &str, approved: &[String]) -> bool {
        self.pod == pod && approved.contains(&self.id())
    }

    /// `POD.CLUSTER.TERM.INDEX`
    pub fn id(&self) -> String {
        let Survivor { cluster, last, .. } = &self.survivor;
        format!("{}.{cluster:.CLUSTER_DIGITS$}.{}.{}", self.pod, last.term.0, last.index.0)
    }
}

/// The pod in the id of a plan, if that plan is for this cluster.
pub fn chosen_pod<'a>(id: &'a str, cluster: &str) -> Option<&'a str> {
    let mut parts = id.split('.');
    let pod = parts.next()?;
    (parts.next()? == cluster.get(..CLUSTER_DIGITS)?).then_some(pod)
}

/// Whether the approved plan has replaced this cluster, so that its remaining nodes must join the new one.
pub fn is_replaced(cluster: &str, approved: &str, pods: &[PodVolume]) -> bool {
    let is_successor = |(_, volume): &PodVolume| match volume {
        Some(Volume::Working { source, replaced }) => source.iter().chain(replaced).any(|old| old == cluster),
        _ => false,
    };
    chosen_pod(approved, cluster).is_some() && pods.iter().any(is_successor)
}

#[cfg(test)]
mod tests {
    use core::cmp::Reverse;

    use super::*;

    const CLUSTER: &str = "0123456789abcdef";

    fn survivor(node: u64, last: LogId, can_vote: bool) -> Survivor {
        let voter_sets = vec![vec![0, 1, 2]];
        Survivor {
            cluster: CLUSTER.to_owned(),
            node,
            last,
            voter_sets,
            can_vote,
            is_damaged: false,
            has_ca_key: true,
            outline: Outline::ending_at(last),
        }
    }

    /// A survivor whose entries have these terms.
    fn with_terms(node: u64, terms: &[u64], commit: u64) -> Survivor {
        let mut outline = Outline::default();
        terms.iter().zip(1..).for_each(|(term, index)| outline.push(LogId::new(index, *term)));
        outline.commit = commit;
        Survivor { outline: outline.clone(), ..survivor(node, outline.last(), false) }
    }

    fn plan_of(logs: &[Survivor]) -> Plan {
        Plan::make(&pods(logs.iter().cloned().map(Volume::Survivor).map(Some))).unwrap()
    }

    #[test]
    fn within_one_history_the_longest_log_survives() {
        let histories: [(&[u64], u64); 4] = [(&[1, 1, 1, 1], 1), (&[1, 2], 1), (&[1, 1, 3], 1), (&[1, 1, 3], 3)];
        for number in 0..8_usize.pow(3) {
            let logs = [0, 1, 2].map(|node| {
                let digit = (number >> (3 * node)) % 8;
                let (terms, commit) = histories[digit / 2];
                let log = with_terms(node, terms, commit);
                Survivor { has_ca_key: digit & 1 == 0, ..log }
            });
            let newest = logs.iter().max_by_key(|log| (log.last, log.has_ca_key, Reverse(log.node)));
            let plan = plan_of(&logs);
            assert_eq!((Some(&plan.survivor), plan.forked.len()), (newest, 0), "{logs:?}");
        }
    }

    #[test]
    fn a_fork_is_named_and_an_entry_that_cannot_be_committed_does_not_count() {
        assert_eq!(plan_of(&[with_terms(0, &[1, 2, 2], 3), with_terms(1, &[1, 3], 2)]).forked, ["db-0"]);
        let logs = [with_terms(0, &[1, 2, 2], 3), with_terms(1, &[1, 3], 1)];
        assert_eq!(plan_of(&logs).pod, "db-0");
    }

    fn pods(volumes: impl IntoIterator<Item = Option<Volume>>) -> Vec<PodVolume> {
        volumes.into_iter().enumerate().map(|(number, volume)| (format!("db-{number}"), volume)).collect()
    }

    fn states_of(node: u64) -> Vec<Option<Volume>> {
        let mut states = vec![None, Some(Volume::Empty), Some(Volume::Working { source: None, replaced: Vec::new() })];
        for last in [LogId::new(9, 1), LogId::new(5, 2), LogId::new(6, 2)] {
            states.extend([true, false].map(|can_vote| Some(Volume::Survivor(survivor(node, last, can_vote)))));
        }
        states
    }

    #[test]
    fn in_every_state_of_three_pods_only_a_lost_majority_has_a_plan_and_that_keeps_the_newest_log() {
        let count = states_of(0).len();
        for number in 0..count.pow(3) {
            let mut pods = pods((0..3).map(|node| states_of(node.into()).remove(number / count.pow(node) % count)));
            let volumes = || pods.iter().filter_map(|(_, volume)| volume.as_ref());
            let logs = volumes().filter_map(|volume| if let Volume::Survivor(log) = volume { Some(log) } else { None });
            let can_work = volumes().any(|volume| matches!(volume, Volume::Working { .. }))
                || logs.clone().filter(|log| log.can_vote).count() >= 2;
            let newest = logs.map(|log| log.last).max().filter(|_| !can_work);
            let plan = Plan::make(&pods).ok();
            assert_eq!(plan.as_ref().map(|plan| plan.survivor.last), newest, "{pods:?}");

            let Some(plan) = plan else { continue };
            let stopped = Survivor { can_vote: false, ..plan.survivor.clone() };
            pods[plan.survivor.node as usize].1 = Some(Volume::Survivor(stopped));
            pods.reverse();
            assert_eq!(Plan::make(&pods).map(|later| later.id()), Ok(plan.id()), "{pods:?}");
        }
    }

    #[test]
    fn a_joint_configuration_needs_both_majorities_and_two_clusters_have_no_plan() {
        let last = LogId::new(7, 3);
        let make = |first| Plan::make(&pods([first, survivor(1, last, true)].map(Volume::Survivor).map(Some)));
        let joint = Survivor { voter_sets: vec![vec![0, 1, 2], vec![0, 2, 3]], ..survivor(0, last, true) };
        let plan = make(joint).unwrap();
        let approved = ["db-1.01234567.3.7", "db-0.01234567.3.7"].map(str::to_owned);
        assert!(plan.is_approved_for("db-0", &approved));
        assert!(!plan.is_approved_for("db-1", &approved) && !plan.is_approved_for("db-0", &approved[..1]));
        let stranger = Survivor { cluster: "other".to_owned(), ..survivor(0, last, false) };
        assert_eq!(make(stranger), Err(NoPlan::SeveralClusters));
    }

    #[test]
    fn a_node_retires_only_for_an_approved_successor_of_its_own_cluster() {
        let made_from =
            |source: &str| pods([Some(Volume::Working { source: Some(source.to_owned()), replaced: Vec::new() })]);
        let from_other_archive =
            Volume::Working { source: Some("other".to_owned()), replaced: vec![CLUSTER.to_owned()] };
        assert!(is_replaced(CLUSTER, "db-0.01234567.3.7", &pods([Some(from_other_archive)])));
        assert!(is_replaced(CLUSTER, "db-0.01234567.3.7", &made_from(CLUSTER)));
        assert!(!is_replaced(CLUSTER, "db-0.01234567.3.7", &made_from("other")));
        for approved in ["", "true", "db-0.", "db-0.76543210.3.7"] {
            assert!(!is_replaced(CLUSTER, approved, &made_from(CLUSTER)));
        }
    }
}
