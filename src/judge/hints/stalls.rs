//! Finds the turn that best explains why a cluster makes no progress, or holds a needless election.
//!
//! A correct node may put work off until a later turn. So these rules are suspicions, and the surest come first.

use super::history::{Input, Rule, Step};
use crate::name;
use crate::protocol::{Message, NodeLine, Role};

/// The heartbeat interval that the manual recommends.
const HEARTBEAT_MS: u64 = 50;

/// The shortest election timeout that the manual recommends.
const ELECTION_TIMEOUT_MS: u64 = 150;

/// Number of refusals of one `prevLogIndex` that messages in flight do not explain.
const REFUSALS_MAX: u32 = 10;

const RULES: &[Rule] = &[
    campaigns_as_outsider,
    ignores_request,
    does_not_lead,
    stays_candidate,
    refuses_vote,
    cancels_timer,
    sends_no_heartbeat,
    does_not_back_up,
    repeats_confirmed,
    keeps_timer,
    follower_does_not_commit,
];

/// Rules that many working programs break, too.
const WEAK_RULES: &[Rule] = &[campaigns_in_same_term, ignores_command, resets_timer_at_refusal];

/// The turn's position in the trace, and what its node did.
pub(super) fn likeliest(steps: &[Step]) -> Option<(usize, String)> {
    let first = |rule: &Rule| steps.iter().find_map(|step| Some((step.number, rule(step)?)));
    RULES
        .iter()
        .find_map(first)
        .or_else(|| never_commits(steps))
        .or_else(|| never_answers(steps))
        .or_else(|| fixed_timeout(steps))
        .or_else(|| WEAK_RULES.iter().find_map(first))
}

fn campaigns_as_outsider(step: &Step) -> Option<String> {
    let is_outsider = step.before.last_index() == 0 && !step.before.members().contains(&step.node);
    (is_outsider && step.campaigns()).then(|| "starts an election, although it is not a member".to_owned())
}

fn ignores_request(step: &Step) -> Option<String> {
    let request = match step.heard_current()? {
        // A node that hears its leader may ignore candidates (§6).
        Message::RequestVote { .. } if !knows_leader(step) => "RequestVote",
        Message::AppendEntries { entries, .. } if !entries.is_empty() => "AppendEntries",
        Message::InstallSnapshot { .. } => "InstallSnapshot",
        _ => return None,
    };
    step.sent().next().is_none().then(|| format!("sends no reply to this {request}"))
}

fn knows_leader(step: &Step) -> bool {
    step.after.this_term.has_heard_leader || step.after.role == Role::Leader
}

fn does_not_lead(step: &Step) -> Option<String> {
    let votes = &step.after.this_term.votes;
    (step.after.role == Role::Candidate && step.is_majority_with(votes.iter().copied())).then(|| {
        format!("has {} of {} votes, with its own, but stays a candidate", votes.len() + 1, step.after.members().len())
    })
}

fn stays_candidate(step: &Step) -> Option<String> {
    let Message::AppendEntries { term, .. } = step.heard_current()? else { return None };
    (step.after.role == Role::Candidate).then(|| format!("hears the leader of term {term}, but stays a candidate"))
}

fn refuses_vote(step: &Step) -> Option<String> {
    let Message::RequestVote { term, last_log_index, last_log_term, .. } = step.heard_current()? else { return None };
    let is_free = *term > step.before.term() || step.before.stored.voted_for.is_none();
    let is_up_to_date = (*last_log_term, *last_log_index) >= step.before.log_end();
    (!step.vote()? && is_free && is_up_to_date && !knows_leader(step))
        .then(|| format!("refuses, although it has not voted in term {term} and the candidate's log is up to date"))
}

fn cancels_timer(step: &Step) -> Option<String> {
    (step.after.wake_at.is_none() && step.after.members().contains(&step.node))
        .then(|| "sets `wakeAt` to null, so it cannot time out".to_owned())
}

fn sends_no_heartbeat(step: &Step) -> Option<String> {
    let silence = step.after.wake_at?.saturating_sub(step.after.this_term.sent_at);
    (step.after.role == Role::Leader && silence >= ELECTION_TIMEOUT_MS)
        .then(|| format!("leads, but will have sent no heartbeat for {silence} ms when it wakes next"))
}

fn does_not_back_up(step: &Step) -> Option<String> {
    let (node, follower) = step.after.this_term.followers.iter().find(|(_, one)| one.refusals >= REFUSALS_MAX)?;
    (step.after.role == Role::Leader).then(|| {
        let index = follower.previous;
        format!("has {REFUSALS_MAX} refusals from {}, but has not lowered `prevLogIndex` from {index}", name(*node))
    })
}

fn repeats_confirmed(step: &Step) -> Option<String> {
    step.sent().find_map(|(to, message)| {
        let Message::AppendEntries { prev_log_index, entries, .. } = message else { return None };
        let confirmed = step.after.this_term.followers.get(&to)?.confirmed;
        let is_known = !entries.is_empty() && prev_log_index.saturating_add(entries.len() as u64) <= confirmed;
        (is_known && confirmed < step.after.last_index())
            .then(|| format!("knows that {} has entry {confirmed}, but sends it nothing newer", name(to)))
    })
}

fn keeps_timer(step: &Step) -> Option<String> {
    let Message::AppendEntries { .. } = step.heard_current()? else { return None };
    let wake_at = step.after.wake_at?;
    // A program that wakes at short intervals does not show its election timer.
    let is_kept = step.time > step.after.timer_set_at + HEARTBEAT_MS && wake_at < step.time + ELECTION_TIMEOUT_MS;
    is_kept.then(|| format!("hears its leader, but leaves `wakeAt` at {wake_at}"))
}

fn follower_does_not_commit(step: &Step) -> Option<String> {
    let Message::AppendEntries { leader_commit, .. } = step.heard_current()? else { return None };
    let due = step.confirmed().and(step.last_new_index())?.min(*leader_commit);
    let own = step.after.commit;
    (own < due).then(|| format!("learns that entry {due} is committed, but leaves `commitIndex` at {own}"))
}

/// The turns of the newest leader, while it led.
fn leadership(steps: &[Step]) -> Vec<&Step> {
    let leading = || steps.iter().filter(|step| step.after.role == Role::Leader);
    let term = leading().map(|step| step.after.term()).max();
    leading().filter(|step| Some(step.after.term()) == term).collect()
}

fn never_commits(steps: &[Step]) -> Option<(usize, String)> {
    let turns = leadership(steps);
    let end = &turns.last()?.after;
    let index = end.indexes().find(|index| *index > end.commit && end.term_at(*index) == Some(end.term()))?;
    let step = turns.iter().find(|step| step.is_majority_with(step.after.this_term.holders(index)))?;
    Some((step.number, format!("now knows that a majority, with itself, has entry {index}, but never commits it")))
}

fn never_answers(steps: &[Step]) -> Option<(usize, String)> {
    let turns = leadership(steps);
    turns.iter().find_map(|request| {
        let Input::Command { id } = request.input else { return None };
        if turns.iter().any(|step| step.answers(id)) {
            return None;
        }
        let step =
            turns.iter().find(|step| step.newly_committed().any(|index| step.after.command_id(index) == Some(id)))?;
        Some((step.number, format!("commits request {id}, but never answers it")))
    })
}

fn fixed_timeout(steps: &[Step]) -> Option<(usize, String)> {
    let timeout = |step: &Step| step.after.wake_at?.checked_sub(step.time);
    let campaigns = || steps.iter().filter(|step| step.campaigns());
    let first = campaigns().next()?;
    let fixed = timeout(first).filter(|ms| *ms > HEARTBEAT_MS)?;
    let has_other_random = campaigns().any(|step| step.random.to_bits() != first.random.to_bits());
    (has_other_random && campaigns().all(|step| timeout(step) == Some(fixed)))
        .then(|| (first.number, format!("waits {fixed} ms, like every candidate in this run, whatever `random` is")))
}

fn campaigns_in_same_term(step: &Step) -> Option<String> {
    let term = step.before.term();
    (step.campaigns() && step.after.term() == term).then(|| format!("requests votes, but stays in term {term}"))
}

fn ignores_command(step: &Step) -> Option<String> {
    let Input::Command { id } = step.input else { return None };
    matches!(step.outputs[..], [NodeLine::Done { .. }]).then(|| format!("neither stores nor redirects request {id}"))
}

fn resets_timer_at_refusal(step: &Step) -> Option<String> {
    (!step.vote()? && step.before.role != Role::Leader && step.after.wake_at > step.before.wake_at)
        .then(|| "refuses the vote, but postpones its own election".to_owned())
}
