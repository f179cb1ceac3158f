//! Recovers the cluster of a StatefulSet, once an annotation on that approves the plan.
//!
//! Kubernetes rolls out no change while pods are not ready, so the approval cannot be a part of the pods. The chosen
//! node stops for good, unless the decision refuses. Its container restarts, sets the data aside, decides again, and
//! creates the new cluster in `forming`. An interrupted recovery therefore continues at the next start.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use raftctl_cluster::failures::unusable;
use raftctl_cluster::joined::has_joined;
use raftctl_cluster::plan::volumes::{NoPlan, Plan, PodVolume, Survivor, Volume, chosen_pod, is_replaced};
use raftctl_cluster::plan::witness::{NamedWitness, voter_sets};
use raftctl_cluster::replacing;
use raftctl_cluster::replacing::evidence::Caller;
use raftctl_diagnostic::{Code, Failure, with_sources};
use raftctl_inspect::log::Source;
use raftctl_inspect::stored_state;
use raftctl_inspect::survivor::recoverable;
use raftctl_recovery::of_pod::{Beginning, Request};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::{Origin, Succession};

use crate::admin::{has_leader, is_alive, is_damaged};
use crate::backoff::Backoff;
use crate::directory::{former, is_member, why_unusable};
use crate::forming::{DataSource, handovers, with_newer_settings};
use crate::group::{Group, Question, Reply, ask, has_ca_key};
use crate::kubernetes::{RECOVERY_ANNOTATION, StatefulSet};
use crate::{Event, Pod, stop_process};

/// Time without a leader after which a pod compares the volumes. An election or a restart needs no plan.
const PATIENCE: Duration = Duration::from_secs(10);

/// The content of `superseded` in the directory of the chosen node.
const NOTE_OF_CHOSEN: &str = "an approved recovery continues from this node";

/// Set before this pod checks its plan for the last time. Peers then make no plan, even if the approval changes.
static IS_RECOVERING: AtomicBool = AtomicBool::new(false);

/// The attempts at a recovery, by the approvals of plans and of archives.
type Attempts = Backoff<(Vec<String>, Caller)>;

#[derive(Default)]
pub(crate) struct MajorityWatch {
    leaderless_since: Option<Instant>,
    has_proposed: bool,
    was_allowed: bool,
    attempts: Attempts,
}

impl MajorityWatch {
    /// Stops a node whose cluster is replaced. Fails with the plan while that waits for its approval.
    pub fn check(&mut self, pod: &Pod, set: &StatefulSet) -> Result<(), Failure> {
        if has_leader(pod) {
            *self = MajorityWatch::default();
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
        let is_own = |plan: &Plan| plan.pod == pod.group.name && has_joined(directory);
        match Plan::make(&pods) {
            Ok(plan) if is_own(&plan) && pod.group.has_new_settings() => {
                pod.report(Event::RestartsForSettings);
                stop_process()
            }
            Ok(plan) if !approved.contains(&plan.id()) => {
                let proposal = proposal(&plan, &pods, set, &pod.group, &approved);
                // The wait for life must not delay the proposal, and can pass while the operator reads that.
                if std::mem::replace(&mut self.has_proposed, true) && is_own(&plan) && !self.was_allowed {
                    self.decide(pod, &plan, &approved).map_err(|refusal| with_refusal(proposal.clone(), &refusal))?;
                }
                Err(proposal)
            }
            Ok(plan) if is_own(&plan) => {
                let waits = Failure::new(Code::WaitsForPeers, format!("the recovery {} waits", plan.id()))
                    .cause("this node stays a member of its cluster");
                self.decide(pod, &plan, &approved).map_err(|refusal| with_refusal(waits, &refusal))?;
                // The majority may have returned during the wait for life.
                if approved_plan(pod, set, volume(pod))?.is_some_and(|present| is_same(&present, &plan)) {
                    retire(pod, &plan.id(), NOTE_OF_CHOSEN)?;
                }
                Ok(())
            }
            Err(NoPlan::SeveralClusters) => Err(Failure::new(Code::WaitsForPeers, "there is no plan for a recovery")
                .cause("the pods have the data of different clusters; see docs/emergencies/lost-quorum.md")),
            Err(NoPlan::NoSurvivor) if has_joined(directory) => {
                let volumes = describe_all(&pods).join("\n");
                let cause = format!(
                    "no pod that answers has usable data\n{volumes}\n\
                    if a pod reports E0766, see docs/emergencies/crashing-entry.md\n\
                    otherwise, if you cannot bring back another pod or volume, see docs/emergencies/restore-a-backup.md"
                );
                Err(Failure::new(Code::WaitsForPeers, "there is no plan for a recovery").cause(cause))
            }
            _ => Ok(()),
        }
    }

    /// Asks the decision while the node of this pod is still a member.
    fn decide(&mut self, pod: &Pod, plan: &Plan, approved: &[String]) -> Result<(), Failure> {
        let decided = self.attempts.attempt((approved.to_vec(), pod.group.caller()?), |_| {
            request(pod, &pod.group.directory, plan)?.decide(&*pod.process.frontend())
        });
        self.was_allowed = decided.is_ok();
        let allowed = decided.map_err(|refusal| with_newer_settings(&pod.group, refusal))?;
        if let Some(path) = quiet_folders_file(pod)
            && let Err(error) = std::fs::write(&path, allowed.quiet_folders())
        {
            pod.report(Event::NoteNotWritten(&unusable(&path, &error)));
        }
        Ok(())
    }
}

/// It outlives the restart of the container. Without it, the next decision only waits for life again.
fn quiet_folders_file(pod: &Pod) -> Option<PathBuf> {
    pod.home.as_ref().ok().map(|home| home.join(".quiet-archives"))
}

/// The log shows no advice for the failure of a duty, so that becomes a part of the cause.
fn with_refusal(failure: Failure, refusal: &Failure) -> Failure {
    let before = failure.cause.clone().unwrap_or_default();
    let cause = format!("{before}\nthe recovery is refused ({}): {refusal}\n{}", refusal.code, refusal.fix_text());
    failure.cause(cause.trim_end())
}

fn request<'a>(pod: &'a Pod, directory: &'a Path, plan: &'a Plan) -> Result<Request<'a>, Failure> {
    let group = &pod.group;
    Ok(Request {
        cluster: &group.cluster,
        directory,
        caller: group.caller()?,
        archive: group.backup(),
        program: group.program(),
        has_silent_pods: plan.has_silent_pods,
        peers: &plan.peers,
        handovers: handovers(group)?,
        quiet_folders: quiet_folders_file(pod).and_then(|path| std::fs::read_to_string(path).ok()).unwrap_or_default(),
    })
}

/// The present plan, if it is approved and has chosen this pod.
fn approved_plan(pod: &Pod, set: &StatefulSet, own: Volume) -> Result<Option<Plan>, Failure> {
    let plan = Plan::make(&with_peers(pod, own)?).ok();
    let approved = set.approved_plans().map_err(unknown)?;
    Ok(plan.filter(|plan| plan.is_approved_for(&pod.group.name, &approved)))
}

/// Whether the decision about one plan also holds for the `present` one.
fn is_same(present: &Plan, decided: &Plan) -> bool {
    present.id() == decided.id() && (decided.has_silent_pods || !present.has_silent_pods)
}

/// For a pod without a member. Creates the new cluster if the approved plan has chosen this pod, and returns whether.
pub(crate) fn recover_if_chosen(pod: &Pod, source: &dyn DataSource, attempts: &mut Attempts) -> Result<bool, Failure> {
    let aside = former(&pod.group.directory);
    let Some(set) = pod.group.set.as_ref().filter(|_| aside.exists()) else { return Ok(false) };
    let approved = set.approved_plans().map_err(unknown)?;
    if approved.iter().all(|id| chosen_pod(id, &cluster_in(&aside)) != Some(&pod.group.name)) {
        return Ok(false);
    }
    attempts.attempt((approved, pod.group.caller()?), |attempt| {
        let own = volume(pod);
        let present_plan = || approved_plan(pod, set, own.clone());
        // An outdated approval must not keep the peers from making their plan.
        let Some(plan) = present_plan()? else { return Ok(false) };
        let frontend = &*pod.process.frontend();
        let request = request(pod, &aside, &plan)?;
        let allowed = request.decide(frontend)?;
        attempt.has_downloaded = true;
        let beginning = request.read(frontend, allowed)?;
        IS_RECOVERING.store(true, Ordering::SeqCst);
        let result =
            present_plan().and_then(|present| match present {
                Some(present) if is_same(&present, &plan) => create(pod, source, &request, beginning),
                _ => Err(Failure::new(Code::WaitsForPeers, "It has created no cluster")
                    .cause("the plan has changed meanwhile")),
            });
        IS_RECOVERING.store(false, Ordering::SeqCst);
        result.map(|()| true)
    })
}

fn create(pod: &Pod, source: &dyn DataSource, request: &Request<'_>, beginning: Beginning) -> Result<(), Failure> {
    let Beginning { ref backup, mut verdict, ref consequences } = beginning;
    pod.report(Event::ClosesWitnesses(&consequences.questions));
    // Once the new node exists, a restart would not come back here.
    let report = |witness: &NamedWitness, cause: &str| pod.report(Event::WitnessLeftOpen { witness, cause });
    request.close_witnesses(&*pod.process.frontend(), consequences, report)?;
    verdict.fence(|witness| pod.process.frontend().close_witness(witness));
    pod.report(Event::Decided(&verdict));
    source.create(Some(backup), &verdict.takeover)?;
    let is_from_archive = matches!(verdict.source, replacing::Source::Archive(_));
    pod.report(Event::Recovered { group: &pod.group, backup, is_from_archive });
    Ok(())
}

/// What this pod has: the data of its node, or else that of its former node.
pub(crate) fn volume(pod: &Pod) -> Volume {
    let directory = &pod.group.directory;
    if IS_RECOVERING.load(Ordering::SeqCst) {
        return Volume::Working { source: None, replaced: Vec::new() };
    }
    if is_alive(pod) {
        let (_, config) = stored_state::read(directory).config.unwrap_or_default();
        let marks = Succession::of(&config).unwrap_or_default().marks;
        return Volume::Working {
            source: Origin::of(&config).map(|origin| origin.source.to_string()),
            replaced: marks.iter().map(|mark| mark.cluster_id.to_string()).collect(),
        };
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
        outline: log.outline,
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

fn proposal(plan: &Plan, pods: &[PodVolume], set: &StatefulSet, group: &Group, approved: &[String]) -> Failure {
    let id = plan.id();
    let mut lines = vec!["if you can, bring back the missing pods or volumes".to_owned()];
    lines.extend(describe_all(pods));
    if layout::behind_archive_file(&group.directory).exists() {
        lines.push(format!("{} cannot lead, because it lacks writes that its archive has", group.name));
    }
    let file = group.file.as_ref();
    let has_archive = file.is_some_and(|file| file.common.backup.to.is_some());
    let archive = if has_archive { ", or from the continuous backup if that is newer" } else { "" };
    lines.push(format!("a recovery continues from {}{archive}; all later writes are lost", plan.pod));
    let damaged = pods.iter().filter(|(_, volume)| matches!(volume, Some(Volume::Survivor(log)) if log.is_damaged));
    if damaged.count() > 1 {
        lines.push("together, the damaged logs may have more writes; see docs/emergencies/lost-quorum.md".to_owned());
    }
    let fork = |other| format!("{other} has forked from {}; its own writes stay only on its volume", plan.pod);
    lines.extend(plan.forked.iter().map(fork));
    if file.is_some_and(|file| file.witness.is_some()) {
        lines.push("the witness may have let a missing pod accept writes alone".to_owned());
        lines.push("a recovery fences the witness, so give `witness` a new address afterwards".to_owned());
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

fn describe_all(pods: &[PodVolume]) -> Vec<String> {
    pods.iter().map(|(name, volume)| format!("  {name}: {}", describe(volume.as_ref()))).collect()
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
