//! Recovers the cluster of a StatefulSet, once an annotation on that approves the plan.
//!
//! Kubernetes rolls out no change while pods are not ready, so the approval cannot be a part of the pods. The chosen
//! node stops for good. Its container restarts, sets the data aside, and creates the new cluster from it in `forming`.
//! An interrupted recovery therefore continues at the next start.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use raftctl_cluster::failures::unusable;
use raftctl_cluster::joined::has_joined;
use raftctl_cluster::plan::witness::voter_sets;
use raftctl_cluster::spec::Spec;
use raftctl_diagnostic::{Code, Failure, with_sources};
use raftctl_formation::recovery::{NoPlan, Plan, PodVolume, Survivor, Volume, chosen_pod, is_replaced};
use raftctl_inspect::log::Source;
use raftctl_inspect::stored_state;
use raftctl_inspect::survivor::recoverable;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::Origin;

use crate::admin::{has_leader, is_alive, is_damaged};
use crate::directory::{former, is_member, why_unusable};
use crate::forming::{DataSource, handovers};
use crate::group::{Question, Reply, ask, has_ca_key};
use crate::kubernetes::{RECOVERY_ANNOTATION, StatefulSet};
use crate::{Event, Pod, stop_process};

/// Time without a leader after which a pod compares the volumes. An election or a restart needs no plan.
const PATIENCE: Duration = Duration::from_secs(10);

/// Pause after a recovery that has failed. An attempt may download the whole archive.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

/// The content of `superseded` in the directory of the chosen node.
const NOTE_OF_CHOSEN: &str = "an approved recovery continues from this node";

/// Set before this pod checks its plan for the last time. Peers then make no plan, even if the approval changes.
static IS_RECOVERING: AtomicBool = AtomicBool::new(false);

#[derive(Default)]
pub(crate) struct MajorityWatch {
    leaderless_since: Option<Instant>,
}

impl MajorityWatch {
    /// Stops a node whose cluster is replaced. Fails with the plan while that waits for its approval.
    pub fn check(&mut self, pod: &Pod, set: &StatefulSet) -> Result<(), Failure> {
        if has_leader(pod) {
            self.leaderless_since = None;
            return Ok(());
        }
        if self.leaderless_since.get_or_insert_with(Instant::now).elapsed() < PATIENCE {
            return Ok(());
        }
        let directory = &pod.group.directory;
        let cluster = cluster_in(directory);
        let approved = set.approved_plans().map_err(unknown)?;
        // A learner cannot ask its node for the leader, so it must not search all the time.
        let is_learner = is_member(directory) && !has_ca_key(directory) && !is_damaged(pod);
        if is_learner && approved.iter().all(|id| chosen_pod(id, &cluster).is_none()) {
            return Ok(());
        }
        let pods = with_peers(pod, volume(pod))?;
        if let Some(id) = approved.iter().find(|id| is_replaced(&cluster, id, &pods)) {
            return retire(pod, id, &format!("the recovery {id} has replaced its cluster"));
        }
        match Plan::make(&pods) {
            Ok(plan) if !approved.contains(&plan.id()) => {
                Err(proposal(&plan, &pods, set, pod.group.file.as_ref(), &approved))
            }
            Ok(plan) if plan.pod == pod.group.name && has_joined(directory) => retire(pod, &plan.id(), NOTE_OF_CHOSEN),
            Err(NoPlan::SeveralClusters) => Err(Failure::new(Code::WaitsForPeers, "there is no plan for a recovery")
                .cause("the pods have the data of different clusters; see docs/emergencies/lost-quorum.md")),
            _ => Ok(()),
        }
    }
}

/// For a pod without a member. Creates the new cluster if the approved plan has chosen this pod, and returns whether.
pub(crate) fn recover_if_chosen(pod: &Pod, source: &dyn DataSource) -> Result<bool, Failure> {
    let aside = former(&pod.group.directory);
    let Some(set) = pod.group.set.as_ref().filter(|_| aside.exists()) else { return Ok(false) };
    let approved = set.approved_plans().map_err(unknown)?;
    if approved.iter().all(|id| chosen_pod(id, &cluster_in(&aside)) != Some(&pod.group.name)) {
        return Ok(false);
    }
    let own = volume(pod);
    let is_approved = |plan: &Plan| plan.is_approved_for(&pod.group.name, &approved);
    let approved_plan = || Ok(Plan::make(&with_peers(pod, own.clone())?).ok().filter(is_approved));
    // An outdated approval must not keep the peers from making their plan.
    if approved_plan()?.is_none() {
        return Ok(false);
    }
    IS_RECOVERING.store(true, Ordering::SeqCst);
    let result = approved_plan()
        .and_then(|plan| plan.map(|plan| source.recover(&aside, &plan, &handovers(&pod.group)?)).transpose());
    IS_RECOVERING.store(false, Ordering::SeqCst);
    result.map(|created| created.is_some()).inspect_err(|_| std::thread::sleep(RETRY_PAUSE))
}

/// What this pod has: the data of its node, or else that of its former node.
pub(crate) fn volume(pod: &Pod) -> Volume {
    let directory = &pod.group.directory;
    if IS_RECOVERING.load(Ordering::SeqCst) {
        return Volume::Working { source: None };
    }
    if is_alive(pod) {
        let origin = stored_state::read(directory).config.and_then(|(_, config)| Origin::of(&config));
        return Volume::Working { source: origin.map(|origin| origin.source.to_string()) };
    }
    let has_files = |place: &&Path| layout::data_dir(place).exists();
    match [directory.as_path(), &former(directory)].into_iter().find(has_files) {
        Some(place) => read_survivor(pod, place).map_or_else(Volume::Unusable, Volume::Survivor),
        None => Volume::Empty,
    }
}

/// An error completes the sentence "its data …".
fn read_survivor(pod: &Pod, directory: &Path) -> Result<Survivor, String> {
    let is_chosen = layout::superseded(directory).is_ok_and(|note| note.as_deref() == Some(NOTE_OF_CHOSEN));
    if let Some(why) = why_unusable(&pod.group, directory).filter(|_| !is_chosen) {
        return Err(why);
    }
    let unreadable = |error: &(dyn std::error::Error + 'static)| format!("cannot be read: {}", with_sources(error));
    let file = NodeFile::read(directory).map_err(|error| unreadable(&error))?;
    let source = Source::at(directory);
    let log = recoverable(&source).map_err(|error| unreadable(&error))?;
    let is_damaged = log.is_damaged || source.is_recovering() || is_damaged(pod);
    let ids = |voters: Vec<_>| voters.into_iter().map(|(raftctl_raft::NodeId(id), _)| id).collect();
    Ok(Survivor {
        cluster: file.cluster_id.to_string(),
        node: file.id.0,
        last: log.last,
        voter_sets: voter_sets(&log.config).into_iter().map(ids).collect(),
        can_vote: directory == pod.group.directory
            && is_member(directory)
            && !is_damaged
            && !is_chosen
            && !source.is_behind_archive(),
        is_damaged,
        has_ca_key: has_ca_key(directory),
    })
}

/// The id of the cluster in a directory; empty if there is none.
fn cluster_in(directory: &Path) -> String {
    NodeFile::read(directory).map(|file| file.cluster_id.to_string()).unwrap_or_default()
}

fn with_peers(pod: &Pod, own: Volume) -> Result<Vec<PodVolume>, Failure> {
    let others = pod.group.others().map_err(unknown)?;
    let replies = ask(&pod.group, &others, &Question::Volume)?;
    let volumes = replies.into_iter().map(|reply| if let Reply::Volume(volume) = reply { Some(volume) } else { None });
    let mut pods: Vec<PodVolume> = others.into_iter().map(|(name, _)| name).zip(volumes).collect();
    pods.push((pod.group.name.clone(), Some(own)));
    pods.sort_by(|left, right| left.0.cmp(&right.0));
    Ok(pods)
}

fn unknown(error: std::io::Error) -> Failure {
    Failure::new(Code::WaitsForPeers, "cannot check whether the cluster needs a recovery").because(&error)
}

fn retire(pod: &Pod, plan: &str, note: &str) -> Result<(), Failure> {
    let directory = &pod.group.directory;
    layout::note_superseded(directory, note).map_err(|error| unusable(directory, &error))?;
    pod.report(Event::StopsForRecovery { plan });
    stop_process()
}

fn proposal(plan: &Plan, pods: &[PodVolume], set: &StatefulSet, file: Option<&Spec>, approved: &[String]) -> Failure {
    let id = plan.id();
    let mut lines = vec!["if you can, bring back the missing pods or volumes".to_owned()];
    lines.extend(pods.iter().map(|(name, volume)| format!("  {name}: {}", describe(volume.as_ref()))));
    let has_archive = file.is_some_and(|file| file.common.backup.to.is_some());
    let archive = if has_archive { ", or from the continuous backup if that is newer" } else { "" };
    lines.push(format!("a recovery continues from {}{archive}; all later writes are lost", plan.pod));
    if file.is_some_and(|file| file.witness.is_some()) {
        lines.push("the witness may have let a missing pod accept writes alone".to_owned());
        lines.push("a recovery closes the witness, so give `witness` a new address afterwards".to_owned());
    }
    if !plan.survivor.has_ca_key {
        lines.push(format!("{} has no CA key, so the clients may need new identities", plan.pod));
    }
    lines.extend(approved.iter().map(|other| format!("{other:?} is approved, but that is not the present plan")));
    lines.push(format!("to recover, set the chart's value `recover: {id}`, or run:"));
    lines.push(format!(
        "  kubectl annotate --overwrite --namespace {} statefulset/{} {RECOVERY_ANNOTATION}={id}",
        set.namespace, set.name
    ));
    Failure::new(Code::WaitsForPeers, "this pod finds no majority").cause(lines.join("\n"))
}

fn describe(volume: Option<&Volume>) -> String {
    match volume {
        Some(Volume::Survivor(Survivor { last, is_damaged, .. })) => {
            let damage = if *is_damaged { ", and damage that may hide later ones" } else { "" };
            format!("has entries up to {}, of term {}{damage}", last.index.0, last.term.0)
        }
        Some(Volume::Unusable(why)) => format!("its data {why}"),
        Some(_) => "has no data".to_owned(),
        None => "does not answer; it may have later writes, and may still run behind a network partition".to_owned(),
    }
}
