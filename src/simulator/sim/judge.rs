//! The judgement of a finished run: compares the answers that clients got with the committed log, and searches for an
//! order that explains them.
//!
//! The comparison and the search are two judges, which share only the model of the key-value map. The first one knows
//! the committed log, and checks that every answer is the one that the log gives at its index. During the run, the
//! checkers have made sure that no answer is older than what any client had seen before the request. Together that is
//! linearizability of all keys. The second judge sees only what clients saw, key by key, and searches for an order, as
//! a checker of a real cluster must.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::codec::Kind;
use raftctl_kv::codec::entry::{LoggedWrite, decode_command};
use raftctl_kv::state_machine::{Command, SessionId, UpdateRef};
use raftctl_raft::Index;

use super::checkers::Checkers;
use super::clients::{Ending, OperationRecord};
use super::linearizability::{self, Call, Verdict};
use super::model::{self, Action, ClientAnswer, Content};
use super::script::Violation;

/// Maximum number of contents that one key may have had. A key with more is not judged further.
const CONTENTS_MAX: usize = 64;

/// Judges a run. Returns the number of keys whose history the search could not decide.
pub fn judge(checkers: &Checkers, history: &[OperationRecord], value_bytes_max: u64) -> Result<u64, Violation> {
    replay(checkers, history, value_bytes_max)?;
    search(history, value_bytes_max)
}

/// Possible contents of a key; none if there are too many. A key has more than one after a session's write whose
/// outcome no client got, since that write may have been refused.
type Contents = Option<BTreeSet<Content>>;

/// Whether an entry of the log took effect when it was applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Certain,
    /// The entry belongs to a session, and its client got no outcome.
    Possible,
    /// The entry was a repetition, or was refused (R107).
    None,
}

/// Applies the committed log to the model, and compares every answer with the model at its index. A session's write
/// takes effect at the one index that its answer names (R108).
fn replay(checkers: &Checkers, history: &[OperationRecord], value_bytes_max: u64) -> Result<(), Violation> {
    let mut writes: BTreeMap<Index, &OperationRecord> = BTreeMap::new();
    let mut reads: BTreeMap<Index, Vec<&OperationRecord>> = BTreeMap::new();
    let mut sessions: BTreeMap<(SessionId, u64), &OperationRecord> = BTreeMap::new();
    for done in history {
        sessions.extend(done.tags.iter().map(|tag| (*tag, done)));
        let Ending::ClientAnswer { at, .. } = done.ending else { continue };
        match done.action {
            Action::Read | Action::StaleRead => reads.entry(at).or_default().push(done),
            Action::Write(_) => {
                if writes.insert(at, done).is_some() {
                    return Err(wrong(done, "has the revision of another write"));
                }
            }
        }
    }
    for done in reads.remove(&Index(0)).into_iter().flatten() {
        // The client asked a node that had applied nothing.
        if !matches!(done.ending, Ending::ClientAnswer { heard: ClientAnswer::Value(None), .. }) {
            return Err(wrong(done, "heard something before anything was applied"));
        }
    }
    let nothing = || Some(BTreeSet::from([None]));
    let mut map: BTreeMap<Vec<u8>, Contents> = BTreeMap::new();
    for (id, kind, payload) in checkers.committed_entries() {
        if kind == Kind::Command
            && let Some((tag, command)) = command_of(payload)
        {
            let effect = match tag.map(|tag| sessions.get(&tag)) {
                None => Effect::Certain,
                Some(None) => {
                    let what = format!("{id} is a write of a session that no client has sent");
                    return Err(Violation { rule: "I12 acknowledged", what });
                }
                Some(Some(done)) => effect_of(done, id.index),
            };
            let contents = map.entry(command.key).or_insert_with(nothing);
            let action = Action::Write(command.operation);
            let heard = writes.remove(&id.index);
            *contents = contents_after(contents.take(), &action, effect, heard, value_bytes_max)?;
        }
        for done in reads.remove(&id.index).into_iter().flatten() {
            let Ending::ClientAnswer { heard: ClientAnswer::Value(heard), .. } = &done.ending else { continue };
            let Some(contents) = map.entry(done.key.clone()).or_insert_with(nothing) else { continue };
            if !contents.contains(heard) {
                return Err(wrong(done, &format!("heard {heard:?}, which is not what the log gives")));
            }
            *contents = BTreeSet::from([heard.clone()]);
        }
    }
    match (writes.into_values().next(), reads.into_values().flatten().next()) {
        (Some(done), _) | (None, Some(done)) => Err(wrong(done, "is answered as of an index that is not committed")),
        (None, None) => Ok(()),
    }
}

/// The command of an entry, with its session and number there. None for a transaction, which only transaction clients
/// send.
fn command_of(payload: &[u8]) -> Option<(Option<(SessionId, u64)>, Command)> {
    let write = decode_command(payload).expect("replicas propose only commands that they can decode");
    let LoggedWrite::Update(write) = write else { return None };
    match write.update {
        UpdateRef::Command(command) => Some((write.session.map(|tag| (tag.session, tag.serial)), command.to_command())),
        UpdateRef::Transaction(_) => None,
    }
}

fn effect_of(done: &OperationRecord, index: Index) -> Effect {
    match &done.ending {
        Ending::ClientAnswer { at, .. } if *at == index => Effect::Certain,
        Ending::ClientAnswer { .. } | Ending::NoEffect => Effect::None,
        Ending::Open | Ending::Unknown => Effect::Possible,
    }
}

/// Possible contents of a key after one entry, given the answer to its client.
fn contents_after(
    contents: Contents,
    action: &Action,
    effect: Effect,
    heard: Option<&OperationRecord>,
    value_bytes_max: u64,
) -> Result<Contents, Violation> {
    let Some(before) = contents else { return Ok(None) };
    if effect == Effect::None {
        return Ok(Some(before));
    }
    let mut next = BTreeSet::new();
    let mut expected = None;
    for content in &before {
        let (then, answer) = model::apply(content, action, value_bytes_max);
        let is_so = match heard.map(|done| &done.ending) {
            Some(Ending::ClientAnswer { heard, .. }) => model::agrees(content, &answer, heard),
            _ => true,
        };
        if is_so {
            next.insert(then);
        }
        expected = Some(answer);
    }
    if let Some(done) = heard.filter(|_| next.is_empty()) {
        return Err(wrong(done, &format!("ended as {:?} where the log gives {expected:?}", done.ending)));
    }
    if effect == Effect::Possible {
        next.extend(before);
    }
    Ok((next.len() <= CONTENTS_MAX).then_some(next))
}

fn search(history: &[OperationRecord], value_bytes_max: u64) -> Result<u64, Violation> {
    let mut keys: BTreeMap<&[u8], Vec<Call<'_>>> = BTreeMap::new();
    for done in history {
        let (finished, heard) = match &done.ending {
            Ending::NoEffect => continue,
            _ if done.action == Action::StaleRead => continue,
            Ending::ClientAnswer { finished, heard, .. } => (Some(*finished), Some(heard)),
            Ending::Open | Ending::Unknown if done.action == Action::Read => continue,
            Ending::Open | Ending::Unknown => (None, None),
        };
        let call = Call { invoked: done.invoked, finished, action: &done.action, heard };
        keys.entry(&done.key).or_default().push(call);
    }
    let mut undecided = 0;
    for (key, calls) in keys {
        match linearizability::check(&calls, value_bytes_max) {
            Verdict::Linearizable => {}
            Verdict::Undecided => undecided += 1,
            Verdict::Impossible { at } => {
                let what = format!(
                    "no order explains what clients saw of {}: {:?} heard {:?}",
                    String::from_utf8_lossy(key),
                    calls[at].action,
                    calls[at].heard
                );
                return Err(Violation { rule: "I12 linearizable reads", what });
            }
        }
    }
    Ok(undecided)
}

fn wrong(done: &OperationRecord, what: &str) -> Violation {
    let key = String::from_utf8_lossy(&done.key);
    Violation {
        rule: "I12 linearizable reads",
        what: format!("{:?} of {key} by client {} {what}", done.action, done.client),
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::super::plan::{FAULTS, Plan, RunOptions};
    use super::super::world::SimulatedCluster;
    use super::*;

    /// A world without faults that has finished.
    fn finished() -> SimulatedCluster {
        let options = RunOptions {
            span: Duration::from_secs(8),
            without: FAULTS.iter().map(|(fault, _)| *fault).collect(),
            nodes: Some(3),
            ..RunOptions::default()
        };
        let mut world = SimulatedCluster::new(Plan::of(4, &options), false);
        world.plan_recovery();
        while !world.phase.is_done() {
            world.step().expect("a quiet world is a sound one");
        }
        world
    }

    /// The last read that returned a value, as its place in the history.
    fn a_read(history: &[OperationRecord]) -> usize {
        let is_read = |done: &OperationRecord| {
            done.action == Action::Read
                && matches!(&done.ending, Ending::ClientAnswer { heard: ClientAnswer::Value(Some(value)), .. } if !value.is_empty())
        };
        history.iter().rposition(is_read).expect("a client has read a value")
    }

    #[test]
    fn a_sound_history_passes_and_a_damaged_one_is_found_by_each_judge_alone() {
        let world = finished();
        let limit = world.plan.settings.max_value_size;
        let sound = &world.clients.history;
        assert!(sound.len() > 100, "{} operations are too few", sound.len());
        assert_eq!(judge(&world.checkers, sound, limit), Ok(0));

        let mut changed = sound.clone();
        let at = a_read(&changed);
        let Ending::ClientAnswer { heard: ClientAnswer::Value(Some(value)), .. } = &mut changed[at].ending else {
            unreachable!()
        };
        value[0] ^= 1;
        assert!(replay(&world.checkers, &changed, limit).is_err(), "a changed value");
        assert!(search(&changed, limit).is_err(), "a changed value");

        let mut stale = sound.clone();
        let Ending::ClientAnswer { heard, .. } = &mut stale[at].ending else { unreachable!() };
        *heard = ClientAnswer::Value(None);
        assert!(replay(&world.checkers, &stale, limit).is_err(), "a read that misses an earlier write");
        assert!(search(&stale, limit).is_err(), "a read that misses an earlier write");

        let mut failed = sound.clone();
        let key = failed[at].key.clone();
        for done in failed.iter_mut().filter(|done| done.key == key && done.action != Action::Read) {
            done.ending = Ending::NoEffect;
        }
        assert!(search(&failed, limit).is_err(), "a read saw a write that is said to have failed");
    }

    #[test]
    fn an_answer_as_of_an_index_that_was_never_committed_is_found() {
        let world = finished();
        let mut history = world.clients.history.clone();
        let at = a_read(&history);
        let Ending::ClientAnswer { at: index, .. } = &mut history[at].ending else { unreachable!() };
        *index = world.checkers.committed().next();
        let error = replay(&world.checkers, &history, world.plan.settings.max_value_size).unwrap_err();
        assert!(error.what.contains("not committed"), "{error}");
    }
}
