//! Gets a pod its data, by joining the cluster of its peers or by creating it.

use std::time::{Duration, Instant};

use raftctl_cluster::atomic_file::Temporary;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::joined::has_joined;
use raftctl_cluster::make::Backup;
use raftctl_cluster::takeover::Takeover;
use raftctl_cluster::waiting::{Waiting, conflict_fix};
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_formation::{Decision, Formation, Presence};
use raftctl_kv::api::previous_release::SentAdvice;
use raftctl_kv::codec::token::Token;
use raftctl_recovery::replacer::Verdict;
use raftctl_storage::layout;
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::Handover;

use crate::answers::IdlePresence;
use crate::backoff::Backoff;
use crate::directory::{clear_former, forget_cluster, former, is_member, set_aside, why_unusable};
use crate::founding::{Founder, claims_in_the_way};
use crate::group::{Group, Question, Reply, ask};
use crate::lost_majority::recover_if_chosen;
use crate::{Event, Pod, describe};

/// Pause between two rounds: a tenth of the time that the node has waited, within these limits.
const PAUSE: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(2));

/// Interval at which a node repeats why it waits.
pub const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

/// The ways to fill the directory of a node.
pub trait DataSource {
    /// Creates a cluster whose only member is this node.
    fn create(&self, backup: Option<&Backup>, takeover: &Takeover) -> Result<(), Failure>;

    fn join(&self, token: &Token) -> Result<(), Failure>;

    /// Says why none of these is possible yet.
    fn report_wait(&self, reason: &str, advice: Option<Advice>);
}

/// Returns when the node has data. A removed node joins again only in a StatefulSet.
pub fn form(pod: &Pod, idle: &IdlePresence, may_create: bool, source: &dyn DataSource) -> Result<(), Failure> {
    let directory = &pod.group.directory;
    if !is_member(directory) && (pod.group.set.is_some() || !layout::is_removed(directory)) {
        forget_cluster(pod)?;
        get_data(pod, idle, may_create, source)?;
    }
    if is_member(directory)
        && let Some(kept) = clear_former(directory).map_err(|error| unusable(&former(directory), &error))?
    {
        pod.report(Event::FormerDataKept(&kept));
    }
    Ok(())
}

/// Returns when the directory has a member. An operator may also restore a backup there meanwhile.
fn get_data(pod: &Pod, idle: &IdlePresence, may_create: bool, source: &dyn DataSource) -> Result<(), Failure> {
    let group = &pod.group;
    let aside = former(&group.directory);
    if layout::is_removed(&group.directory) {
        if let Err(error) = raftctl_cluster::former_member::give_up_keys(&group.directory, false) {
            pod.report(Event::DutyFailed(&unusable(&layout::identity_dir(&group.directory), &error)));
        }
        set_aside(&group.directory).map_err(|error| unusable(&group.directory, &error))?;
    }
    let without_data = || if aside.exists() { Presence::Former } else { Presence::Empty { nonce: rand::random() } };
    let may_found = may_create || group.restores_automatically();
    let is_founder = may_found && !aside.exists() && group.founder().as_ref() == Some(&group.name);
    idle.set(without_data());
    let mut formation = Formation::default();
    let mut founder = Founder::new(may_create);
    let mut recoveries = Backoff::default();
    let began = Instant::now();
    let mut reminder = Reminder::default();
    let mut note = WaitingNote::new(pod);
    while !has_joined(&group.directory) {
        // Kubernetes does not replace a pod while its peers are not ready, and the new file may end their wait.
        if group.has_new_settings() {
            return Err(waiting("the cluster file has changed", "the container restarts to read it".to_owned()));
        }
        let mut has_other_cluster = true;
        let mut asked_ms = wall_ms();
        let reason = match next_step(group, &mut formation, is_founder)? {
            Step::Again => continue,
            Step::Create { claims } => match founder.prepare(pod, &claims, || confirm_empty(group, &claims)) {
                Ok((backup, verdict)) => {
                    drop(note);
                    return create(pod, source, backup.as_ref(), verdict);
                }
                Err(reason) => {
                    has_other_cluster = false;
                    with_newer_settings(group, reason)
                }
            },
            Step::Join(token) => {
                idle.set(Presence::Joining);
                note.write("A peer has admitted it", true, asked_ms);
                let Err(failure) = source.join(&token) else { break };
                idle.set(without_data());
                // The advice of `join` is about tokens, which nobody handles here.
                waiting("It could not join", format!("{}; {}", failure.what, failure.cause.unwrap_or_default()))
            }
            Step::Wait(reason) => {
                let reason = match recover_if_chosen(pod, source, &mut recoveries) {
                    Ok(true) => break,
                    Ok(false) => reason,
                    Err(failure) => with_newer_settings(group, failure),
                };
                has_other_cluster = false;
                note.handovers = handovers(group)?;
                reason
            }
            Step::WaitBesideCluster(reason) => reason,
            Step::WaitForPeerList(reason) => {
                asked_ms = 0;
                reason
            }
        };
        let text = describe_wait(group, &reason);
        note.fix = reason.fix.clone();
        note.write(&text, has_other_cluster, asked_ms);
        reminder.report(source, &text, reason);
        std::thread::sleep((began.elapsed() / 10).clamp(PAUSE.0, PAUSE.1));
    }
    Ok(())
}

fn create(pod: &Pod, source: &dyn DataSource, backup: Option<&Backup>, mut verdict: Verdict) -> Result<(), Failure> {
    // Once the new node exists, a restart would not come back here.
    verdict.fence(|witness| pod.process.frontend().close_witness(witness));
    pod.report(Event::Decided(&verdict));
    source.create(backup, &verdict.takeover)?;
    pod.report(Event::Founded { group: &pod.group, is_restored: backup.is_some() });
    Ok(())
}

/// Fails unless this node and all its peers are still without data.
fn confirm_empty(group: &Group, claims: &[String]) -> Result<(), Failure> {
    let mut formation = Formation::default();
    loop {
        match next_step(group, &mut formation, true)? {
            Step::Again => {}
            Step::Create { claims: present } if present == claims && !has_joined(&group.directory) => return Ok(()),
            _ => return Err(waiting("It has created no cluster", "a node may have got data meanwhile".to_owned())),
        }
    }
}

/// Only some settings reach a pod that Kubernetes does not replace.
pub(crate) fn with_newer_settings(group: &Group, reason: Failure) -> Failure {
    match &group.set {
        Some(set) if matches!(set.has_present_settings(&group.name), Ok(false)) => reason.or_try(format!(
            "this pod is older than the settings of its StatefulSet; if those have no effect within two minutes, run:\n  \
             kubectl delete --namespace {} pod/{}",
            set.namespace, group.name
        )),
        _ => reason,
    }
}

fn describe_wait(group: &Group, reason: &Failure) -> String {
    let aside = former(&group.directory);
    let mut text = describe(reason);
    if let Some(why) = why_unusable(group, &aside) {
        text.push_str(&format!(". Its data in {} {why}", aside.display()));
    } else if aside.exists() {
        text.push_str(&format!(". Its data as a former member is in {}, and may be the newest", aside.display()));
    }
    text
}

/// Logs why the node waits, when the reason or the advice changes, and at an interval.
#[derive(Default)]
struct Reminder {
    reported: Option<(String, Instant)>,
}

impl Reminder {
    fn report(&mut self, source: &dyn DataSource, text: &str, reason: Failure) {
        let whole = format!("{text}\n{}", reason.fix_text());
        if self.reported.as_ref().is_none_or(|(before, at)| *before != whole || at.elapsed() > REMINDER_INTERVAL) {
            source.report_wait(text.trim_end_matches(": "), reason.fix);
            self.reported = Some((whole, Instant::now()));
        }
    }
}

/// Tells commands in this container why the node waits.
pub struct WaitingNote<'a> {
    pod: &'a Pod,
    file: Option<Temporary>,
    has_warned: bool,
    is_damaged: bool,
    handovers: Vec<Handover>,
    fix: Option<Advice>,
}

impl<'a> WaitingNote<'a> {
    fn new(pod: &'a Pod) -> WaitingNote<'a> {
        let mut note =
            WaitingNote { pod, file: None, has_warned: false, is_damaged: false, handovers: Vec::new(), fix: None };
        note.write("It is asking its peers", false, 0);
        note
    }

    /// The note of a node that cannot start with its data.
    pub fn of_damage(pod: &'a Pod, failure: &Failure) -> WaitingNote<'a> {
        let fix = failure.fix.clone();
        let mut note = WaitingNote { pod, file: None, has_warned: false, is_damaged: true, handovers: Vec::new(), fix };
        note.write(failure.cause.as_deref().unwrap_or(&failure.what), false, 0);
        note
    }

    fn write(&mut self, reason: &str, has_other_cluster: bool, asked_ms: u64) {
        let group = &self.pod.group;
        let waiting = Waiting {
            cluster: group.cluster.clone(),
            name: group.name.clone(),
            directory: group.directory.clone(),
            reason: reason.to_owned(),
            has_other_cluster,
            asked_ms,
            is_damaged: self.is_damaged,
            handovers: self.handovers.clone(),
            fix: SentAdvice::new(self.fix.clone()),
        };
        let written = self.pod.home.clone().and_then(|home| waiting.note(&home, &mut self.file));
        if let Err(failure) = written
            && !std::mem::replace(&mut self.has_warned, true)
        {
            self.pod.report(Event::NoteNotWritten(&failure));
        }
    }
}

enum Step {
    Again,
    /// All peers are empty, except that only the volume claims are left of these.
    Create {
        claims: Vec<String>,
    },
    Join(Token),
    Wait(Failure),
    /// It waits, but a peer has a cluster that works or was restored. A restore here would add another one.
    WaitBesideCluster(Failure),
    /// It could not ask anyone.
    WaitForPeerList(Failure),
}

fn waiting(what: &str, cause: String) -> Failure {
    Failure::new(Code::WaitsForPeers, what).cause(cause)
}

fn next_step(group: &Group, formation: &mut Formation, is_founder: bool) -> Result<Step, Failure> {
    let mut others = match group.others() {
        Ok(others) => others,
        Err(error) => return Ok(Step::WaitForPeerList(waiting("It does not know its peers", error.to_string()))),
    };
    let mut replies = ask(group, &others, &Question::Presence)?;
    let mut claims = Vec::new();
    for at in (0..others.len()).rev() {
        if matches!(replies[at], Reply::Refused(_)) && group.is_only_claim(&others[at].0) {
            replies.remove(at);
            claims.insert(0, others.remove(at).0);
        }
    }
    let presence = |reply: &Reply| if let Reply::Presence(presence) = reply { Some(presence.clone()) } else { None };
    let answers: Vec<Option<Presence>> = replies.iter().map(presence).collect();
    let described = |those: &[usize]| {
        let state_of = |at: &usize| match (&others[*at].0, &replies[*at]) {
            (name, Reply::Refused(because)) => format!("{name}: {because}"),
            (name, Reply::Presence(Presence::Member { cluster })) => format!("{name} is in the cluster {cluster}"),
            (name, Reply::Presence(Presence::Joining)) => format!("{name} is joining"),
            (name, _) => format!("{name} has the data of a former member, in its directory or in DIR.removed"),
        };
        those.iter().map(state_of).collect::<Vec<_>>().join("; ")
    };
    let explained =
        |failure: Failure| Step::Wait(failure.fix(("if this lasts: ", raftctl("explain").with(Code::WaitsForPeers))));
    Ok(match formation.decide(is_founder, &answers) {
        // Only an archive can show that the data in a claim is outdated.
        Decision::Create if claims.is_empty() || group.restores_automatically() => Step::Create { claims },
        Decision::Create | Decision::WaitForFounder if !claims.is_empty() && !group.restores_automatically() => {
            Step::Wait(claims_in_the_way(group, &claims))
        }
        Decision::Confirm => Step::Again,
        Decision::Join(members) => token_of(group, &members.iter().map(|at| others[*at].clone()).collect::<Vec<_>>())?,
        Decision::WaitForSilent(those) => {
            explained(waiting("A peer that may have data does not answer", described(&those)))
        }
        Decision::WaitForMember(those) => {
            explained(waiting("A cluster has existed, but no member answers", described(&those)))
        }
        Decision::Conflict(those) => Step::WaitBesideCluster(
            waiting("Its peers are in different clusters", described(&those)).fix(conflict_fix()),
        ),
        _ => {
            let cause = match group.founder().filter(|founder| *founder != group.name) {
                Some(founder) => format!("only {founder} creates it, or gets a backup"),
                None if former(&group.directory).exists() => "it was removed from one, so it creates none".to_owned(),
                None => "with --no-create, it needs a backup".to_owned(),
            };
            explained(waiting("No peer has a cluster", cause))
        }
    })
}

pub(crate) fn handovers(group: &Group) -> Result<Vec<Handover>, Failure> {
    let replies = ask(group, &group.others().unwrap_or_default(), &Question::Handover)?;
    Ok(replies
        .into_iter()
        .filter_map(|reply| if let Reply::Handover(handover) = reply { Some(*handover) } else { None })
        .collect())
}

/// Asks one member after the other for a token.
fn token_of(group: &Group, members: &[(String, String)]) -> Result<Step, Failure> {
    let mut refusals = Vec::new();
    let mut lacks_leader = false;
    for member in members {
        let because = match ask(group, std::slice::from_ref(member), &Question::Token(group.role(&group.name)))?.pop() {
            Some(Reply::Token(token)) => match token.parse::<Token>() {
                Ok(token) => return Ok(Step::Join(token)),
                Err(error) => error.to_string(),
            },
            Some(Reply::Refused(because)) => because,
            _ => {
                lacks_leader = true;
                "it reaches no leader".to_owned()
            }
        };
        refusals.push(format!("{}: {because}", member.0));
    }
    let failure = waiting("The cluster cannot admit it", refusals.join("; "));
    let explanation = raftctl("explain").with(Code::WaitsForPeers);
    if ask(group, members, &Question::IsAlive)?.iter().any(|reply| matches!(reply, Reply::IsAlive(true))) {
        return Ok(Step::WaitBesideCluster(failure.fix(("if this lasts: ", explanation))));
    }
    let when =
        if lacks_leader { "if a majority of the voters has lost its data for good: " } else { "if this lasts: " };
    Ok(Step::Wait(failure.fix((when, explanation))))
}
