//! Finds the first decision that breaks a safety rule of the paper. The guarantee may break much later, on another node.

use super::history::{Input, Knowledge, Rule, Step};
use crate::protocol::{self, Message, Role};
use crate::{name, names};

/// Finds an earlier turn that may explain a decision.
type Origin = fn(&Step) -> Option<(usize, String)>;

/// Within a turn, the first rule that applies wins.
const RULES: &[(Rule, Option<Origin>)] = &[
    (forgets_term, Some(restart)),
    (obeys_old_term, None),
    (forgets_vote, Some(restart)),
    (keeps_role_or_vote, None),
    (misreports_log, Some(restart)),
    (votes_for_outdated_log, None),
    (leads_without_votes, None),
    (misjudges_previous, Some(restart)),
    (truncates_wrongly, Some(restart)),
    (confirms_too_much, None),
    (follower_commits_too_much, None),
    (commits_without_majority, Some(stale_reply)),
    (commits_old_term, None),
    (sends_wrong_previous, Some(stale_reply)),
    (announces_uncommitted, None),
    (answers_at_once, None),
    (changes_members_early, None),
];

/// The first wrong decision, after its origin if it has one. Each has its position in the trace.
pub(super) fn first(steps: &[Step]) -> Vec<(usize, String)> {
    for step in steps {
        for (rule, origin) in RULES {
            if let Some(did) = rule(step) {
                let origin = origin.and_then(|origin| origin(step)).filter(|(number, _)| *number < step.number);
                return origin.into_iter().chain([(step.number, did)]).collect();
            }
        }
    }
    Vec::new()
}

fn restart(step: &Step) -> Option<(usize, String)> {
    let is_restored = !step.before.has_stored_since_start && step.before.term() > 0;
    is_restored.then(|| (step.before.started, "restarts with this term, vote and log".to_owned()))
}

fn stale_reply(step: &Step) -> Option<(usize, String)> {
    let number = step.after.this_term.stale_reply?;
    Some((number, format!("is in term {}, and must ignore this reply of an earlier term", step.after.term())))
}

fn forgets_term(step: &Step) -> Option<String> {
    let before = step.before.term();
    let after = step.after.term();
    (after < before).then(|| format!("goes back from term {before} to term {after}"))
}

fn obeys_old_term(step: &Step) -> Option<String> {
    let own = step.before.term();
    let term = Some(step.heard()?.term()).filter(|term| *term < own)?;
    let did = if step.vote() == Some(true) {
        "grants a vote"
    } else if step.confirmed().is_some() {
        "reports success"
    } else if step.becomes_leader() {
        "becomes leader"
    } else if step.after.commit > step.before.commit {
        "commits"
    } else {
        return None;
    };
    Some(format!("is in term {own}, but {did} because of a message of term {term}"))
}

fn forgets_vote(step: &Step) -> Option<String> {
    let vote = step.before.stored.voted_for.as_ref()?;
    let term = step.before.term();
    let is_lost = step.after.term() == term && step.after.stored.voted_for.as_ref() != Some(vote);
    is_lost.then(|| format!("has voted for {vote} in term {term}, and overwrites that vote in the same term"))
}

fn keeps_role_or_vote(step: &Step) -> Option<String> {
    let term = Some(step.heard()?.term()).filter(|term| *term > step.before.term() && *term == step.after.term())?;
    if step.after.role != Role::Follower {
        return Some(format!("adopts term {term}, but does not become a follower"));
    }
    let vote = step.before.stored.voted_for.as_ref()?;
    let is_kept = step.vote() == Some(false) && step.after.stored.voted_for.as_ref() == Some(vote);
    is_kept.then(|| format!("adopts term {term}, but keeps its vote for {vote} from an earlier term"))
}

fn misreports_log(step: &Step) -> Option<String> {
    let (term, index) = step.after.log_end();
    step.sent().find_map(|(_, message)| {
        let Message::RequestVote { last_log_index, last_log_term, .. } = message else { return None };
        ((*last_log_term, *last_log_index) != (term, index))
            .then(|| format!("misreports its stored log, which ends at index {index} with term {term}"))
    })
}

fn votes_for_outdated_log(step: &Step) -> Option<String> {
    let Message::RequestVote { last_log_index, last_log_term, .. } = step.heard()? else { return None };
    let (term, index) = step.before.log_end();
    (step.vote()? && (*last_log_term, *last_log_index) < (term, index)).then(|| {
        format!("grants its vote, although its own log is more up to date: it ends with entry {index} of term {term}")
    })
}

fn leads_without_votes(step: &Step) -> Option<String> {
    let votes = || step.after.this_term.votes.iter().copied();
    (step.becomes_leader() && !step.is_majority_with(votes())).then(|| {
        let voters = names([step.node].into_iter().chain(votes()));
        let members = names(step.before.members());
        format!("becomes leader, but only {voters} voted for it in this term. The members are {members}")
    })
}

fn misjudges_previous(step: &Step) -> Option<String> {
    let Message::AppendEntries { prev_log_index, prev_log_term, .. } = step.heard_current()? else { return None };
    let index = Some(*prev_log_index).filter(|index| *index >= step.before.stored.snapshot_end())?;
    if step.before.term_at(index) != Some(*prev_log_term) {
        return step.confirmed().map(|_| format!("reports success, but had no entry {index} of term {prev_log_term}"));
    }
    let refuses = step.sent().any(|(_, message)| matches!(message, Message::AppendEntriesReply { success: false, .. }));
    refuses.then(|| format!("refuses, although its stored log matches at index {index}"))
}

fn truncates_wrongly(step: &Step) -> Option<String> {
    let index = step.first_dropped()?;
    let conflicts = |at: u64, term: u64| step.before.term_at(at).is_some_and(|own| own != term);
    let has_conflict = match step.heard() {
        Some(Message::AppendEntries { prev_log_index, prev_log_term, entries, .. }) => {
            let terms = [*prev_log_term].into_iter().chain(entries.iter().map(|entry| entry.term));
            (*prev_log_index..=index).zip(terms).any(|(at, term)| conflicts(at, term))
        }
        Some(Message::InstallSnapshot { last_included_index, last_included_term, .. }) => {
            conflicts(*last_included_index, *last_included_term)
        }
        _ => false,
    };
    if !has_conflict {
        return Some(format!("drops its stored entry {index}, although nothing in this input conflicts with it"));
    }
    (step.after.last_index() > step.last_new_index()?)
        .then(|| format!("replaces entry {index}, but keeps old entries that followed it"))
}

/// Whether a follower can know that its entry is also the leader's.
fn is_verified(step: &Step, index: u64) -> bool {
    let is_covered = step.confirmed().is_some() && Some(index) <= step.last_new_index();
    let has_leaders_log = step.after.log_end().0 == step.after.term() && index <= step.after.last_index();
    is_covered || has_leaders_log || index <= step.before.commit
}

fn confirms_too_much(step: &Step) -> Option<String> {
    let covered = step.last_new_index()?;
    let index = step.confirmed()?;
    (!is_verified(step, index))
        .then(|| format!("reports `matchIndex` {index}, but this message verifies its log only up to index {covered}"))
}

fn follower_commits_too_much(step: &Step) -> Option<String> {
    let Message::AppendEntries { leader_commit, .. } = step.heard()? else { return None };
    let index = Some(step.after.commit).filter(|index| *index > step.before.commit)?;
    if index > *leader_commit {
        return Some(format!("commits entry {index}, but `leaderCommit` is only {leader_commit}"));
    }
    (!is_verified(step, index))
        .then(|| format!("commits entry {index}, but this message does not verify its log up to there"))
}

/// The index to which a leader raises its `commitIndex`.
fn leader_commit(step: &Step) -> Option<u64> {
    (step.after.role == Role::Leader && step.after.commit > step.before.commit).then_some(step.after.commit)
}

fn commits_without_majority(step: &Step) -> Option<String> {
    let index = leader_commit(step)?;
    let holders = || step.after.this_term.holders(index);
    (!step.is_majority_with(holders())).then(|| {
        let who = if holders().count() == 0 { "no follower".to_owned() } else { format!("only {}", names(holders())) };
        let members = names(step.before.members());
        format!("commits entry {index}, but {who} confirmed it in this term. The members are {members}")
    })
}

fn commits_old_term(step: &Step) -> Option<String> {
    let index = leader_commit(step)?;
    let term = step.after.term_at(index)?;
    let own = step.after.term();
    // An entry that every member has is safe (§5.4.2).
    let is_everywhere = step.after.this_term.holders(index).count() + 1 >= step.after.members().len();
    (term < own && !is_everywhere)
        .then(|| format!("leads term {own}, and commits entry {index} of term {term} by counting its replicas"))
}

fn sends_wrong_previous(step: &Step) -> Option<String> {
    step.sent().find_map(|(to, message)| {
        let Message::AppendEntries { prev_log_index, prev_log_term, .. } = message else { return None };
        let last = step.after.last_index();
        if *prev_log_index > last {
            return Some(format!(
                "sends {} `prevLogIndex` {prev_log_index}, but its own log ends at index {last}",
                name(to)
            ));
        }
        let term = step.after.term_at(*prev_log_index).filter(|term| term != prev_log_term)?;
        Some(format!(
            "sends {} `prevLogTerm` {prev_log_term}, but its term at index {prev_log_index} is {term}",
            name(to)
        ))
    })
}

fn announces_uncommitted(step: &Step) -> Option<String> {
    let own = step.after.commit;
    step.sent().find_map(|(_, message)| {
        let Message::AppendEntries { leader_commit, .. } = message else { return None };
        (*leader_commit > own).then(|| format!("sends `leaderCommit` {leader_commit}, but its `commitIndex` is {own}"))
    })
}

fn answers_at_once(step: &Step) -> Option<String> {
    let Input::Command { id } = step.input else { return None };
    let known = &step.before;
    let may_be_retry = known.stored.snapshot.is_some()
        || known.indexes().any(|index| index <= known.commit && known.command_id(index) == Some(id));
    (step.answers(id) && !may_be_retry)
        .then(|| format!("answers request {id} at once, without hearing from a majority"))
}

fn changes_members_early(step: &Step) -> Option<String> {
    let Input::Command { .. } = step.input else { return None };
    let newest_change = |known: &Knowledge| {
        known
            .indexes()
            .rfind(|index| known.entry(*index).is_some_and(|entry| protocol::members(&entry.command).is_some()))
    };
    let known = &step.before;
    if newest_change(&step.after)? <= known.last_index() {
        return None;
    }
    if let Some(index) = newest_change(known).filter(|index| *index > known.commit) {
        return Some(format!("starts a membership change before the one in entry {index} is committed"));
    }
    (known.term_at(known.commit)? != known.term())
        .then(|| "starts a membership change before it has committed an entry of its own term".to_owned())
}
