//! Finds out what the node cannot, because it talks only to the members that it knows.
//!
//! Peers may be in another cluster, as after a restore, and both may accept writes. Or the node was removed while it was
//! down, and the members that could tell it have been replaced since.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use raftctl_cluster::atomic_file::Temporary;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::waiting::Conflict;
use raftctl_diagnostic::{Code, Failure};
use raftctl_formation::{Presence, ordinal};
use raftctl_storage::layout::{self, NodeFile};

use crate::admin::{as_admin, has_leader};
use crate::group::{Group, Question, Reply, ask};
use crate::kubernetes::POD_PORT;
use crate::schedule::Outcome;
use crate::{Event, Pod, stop_process};

/// Time for which a pod reuses the addresses of its peers while nothing is wrong.
const PEERS_TTL: Duration = Duration::from_secs(600);

/// Names and addresses.
type Peers = Vec<(String, String)>;

#[derive(Default)]
pub(crate) struct PeerWatch {
    /// Tells commands in the container about another cluster.
    conflict_note: Option<Temporary>,
    /// The other pods, and when the Kubernetes API listed them. They are kept only while all answer as members of this
    /// cluster, so that an idle cluster makes few API requests.
    settled: Option<(Peers, Instant)>,
}

impl PeerWatch {
    /// Asks the peers once. The duty is done once the node was removed, and stops.
    pub fn check(&mut self, pod: &Pod) -> Result<Outcome, Failure> {
        let group = &pod.group;
        let settled = self.settled.take().filter(|(_, at)| at.elapsed() < PEERS_TTL && !lacks_leader(pod));
        let is_settled = settled.is_some();
        let peers = settled.or_else(|| Some((peers_of(group).ok()?, Instant::now())));
        let (Ok(own), Some((peers, listed_at))) = (NodeFile::read(&group.directory), peers) else {
            return Ok(Outcome::Open);
        };
        let cluster = own.cluster_id.to_string();
        let mut members = Peers::new();
        let mut strangers = Vec::new();
        for (peer, reply) in peers.iter().zip(ask(group, &peers, &Question::Presence)?) {
            match reply {
                Reply::Presence(Presence::Member { cluster: other }) if other == cluster => members.push(peer.clone()),
                Reply::Presence(Presence::Member { .. }) => strangers.push(peer.0.as_str()),
                _ => {}
            }
        }
        if !is_settled && was_removed(group, &own, &members)? {
            return leave(pod).map(|()| Outcome::Done);
        }
        self.settled = (group.set.is_some() && members == peers).then_some((members, listed_at));
        self.conflict_note = None;
        if strangers.is_empty() {
            return Ok(Outcome::Open);
        }
        let names = strangers.join(" ");
        let reason = format!("another cluster of this name, which may accept writes too, runs on {names}");
        let conflict = Conflict { cluster: group.cluster.clone(), name: group.name.clone(), reason: reason.clone() };
        self.conflict_note = Some(conflict.note(&pod.home.clone()?)?);
        Err(Failure::new(Code::WaitsForPeers, "its peers are in different clusters").cause(reason))
    }
}

/// False for a learner, which has no admin's identity with which to ask its node.
fn lacks_leader(pod: &Pod) -> bool {
    as_admin(&pod.group).is_some() && !has_leader(pod)
}

/// The peers that should answer. Pods have IP addresses here, because each look-up of a name would ask the API.
fn peers_of(group: &Group) -> std::io::Result<Peers> {
    let others = group.others()?;
    let Some(set) = &group.set else { return Ok(others) };
    let replicas = set.recent_replicas()?;
    let resolved = |(pod, host): (String, String)| match set.address_of(&pod) {
        Ok(Some(ip)) => Some((pod, SocketAddr::new(ip, POD_PORT).to_string())),
        // Only the claim of this pod is left.
        Ok(None) if ordinal(&set.name, &pod) >= Some(replicas) => None,
        _ => Some((pod, host)),
    };
    Ok(others.into_iter().filter_map(resolved).collect())
}

/// Lets any one of the members ask its leader.
fn was_removed(group: &Group, own: &NodeFile, members: &[(String, String)]) -> Result<bool, Failure> {
    let asked = rand::seq::IndexedRandom::choose(members, &mut rand::rng()).cloned();
    let question = Question::WasRemoved { cluster: own.cluster_id.to_string(), id: own.id.0 };
    Ok(ask(group, asked.as_slice(), &question)?.iter().any(|reply| matches!(reply, Reply::WasRemoved(true))))
}

/// Ends a node that does not know of its removal. A pod then restarts, and joins as a new member.
fn leave(pod: &Pod) -> Result<(), Failure> {
    let group = &pod.group;
    layout::note_removed(&group.directory).map_err(|error| unusable(&group.directory, &error))?;
    pod.report(Event::RemovalLearned);
    stop_process()
}
