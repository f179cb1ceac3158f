//! `submit n1 incr KEY [session=1 serial=1]`: writes with a real effect. All other writes in scripts are only lengths.
//!
//! Each node applies these writes to a real state machine, up to the index that its core has applied. The client gets
//! the answer that a replica would give. If the node that it asked applies the entry, that answer is the result. If the
//! node loses its leadership first, the answer says that the outcome is unknown. If the node crashes, no answer comes.
//! A session's write that is applied already is answered from the table of sessions, without another entry. Log time
//! stands still.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::state_machine::{
    Applied, CommandRef, OperationRef, Outcome, SessionId, SessionLimits, SessionTag, StateMachine, UpdateRef,
    WriteRef, Written,
};
use raftctl_raft::{Core, Index, LogId, NodeId, Role};

use super::CommandFault;
use super::command::{Arguments, number};
use super::show::{self, TraceLine};
use super::world::ScriptedCluster;

/// Longest value of a map in a script, in bytes.
const VALUE_BYTES_MAX: u64 = 1_000;

/// Encoded length of a submitted entry, in bytes.
const SUBMISSION_LENGTH: u32 = 100;

/// A write that adds one to a number.
#[derive(Clone, Debug)]
struct Submission {
    key: String,
    session: Option<SessionTag>,
}

/// Writes of clients, the state machines that apply them, and the clients that wait.
#[derive(Debug, Default)]
pub(super) struct ScriptedClients {
    submissions: BTreeMap<LogId, Submission>,
    machines: BTreeMap<NodeId, StateMachine>,
    /// The node and the entry that each client waits for.
    waiting: BTreeSet<(NodeId, LogId)>,
}

impl ScriptedClients {
    /// The process has ended and lost everything in its memory.
    pub(super) fn crashed(&mut self, id: NodeId) {
        self.machines.remove(&id);
        self.waiting.retain(|(node, _)| *node != id);
    }

    /// The node has applied everything up to `upto`; `entry` gives the log id at an index. With `ignores_sessions`,
    /// sessions have no effect, as on followers in scripts that break R107.
    pub(super) fn applied(
        &mut self,
        id: NodeId,
        upto: Index,
        ignores_sessions: bool,
        entry: impl Fn(Index) -> LogId,
        trace: &mut Vec<TraceLine>,
    ) {
        if self.submissions.is_empty() {
            return;
        }
        let machine = self.machines.entry(id).or_insert_with(new_machine);
        for index in (machine.applied() + 1..=upto.0).map(Index) {
            let at = entry(index);
            let Some(submission) = self.submissions.get(&at) else {
                machine.skip(index.0, 0);
                continue;
            };
            let command = CommandRef { key: submission.key.as_bytes(), operation: OperationRef::Incr { by: 1 } };
            let update = UpdateRef::Command(command);
            let write = WriteRef { update, session: submission.session.filter(|_| !ignores_sessions), elapsed_ms: 0 };
            let applied = machine.apply(index.0, at.term.0, write);
            if self.waiting.remove(&(id, at)) {
                trace.push(TraceLine::plain(format!("{id} answers {at}: {}", answer(at, &submission.key, &applied))));
            }
        }
    }

    /// Answers clients whose write may never be committed: the node no longer leads, or leads another term.
    pub(super) fn settle(&mut self, core: &Core, trace: &mut Vec<TraceLine>) {
        let (id, leads) = (core.id(), core.role() == Role::Leader);
        self.waiting.retain(|(node, at)| {
            let is_certain = at.index <= core.commit() && core.term_at(at.index) == Some(at.term);
            let goes_on = *node != id || leads && at.term == core.term() || is_certain;
            if !goes_on {
                trace.push(TraceLine::plain(format!("{id} answers {at}: nobody can say what becomes of it")));
            }
            goes_on
        });
    }

    /// The node's value of `key`.
    pub(super) fn count(&self, id: NodeId, key: &str) -> String {
        let entry = self.machines.get(&id).and_then(|machine| machine.map().get(key.as_bytes()).cloned());
        entry.map_or("nothing".to_owned(), |entry| String::from_utf8_lossy(entry.value()).into_owned())
    }
}

pub(super) fn submit(world: &mut ScriptedCluster, arguments: &mut Arguments) -> Result<(), CommandFault> {
    let id = arguments.take_node()?;
    let what = arguments.take("what to do")?;
    if what != "incr" {
        return Err(CommandFault::NotA { wanted: "something to submit", word: what });
    }
    let key = arguments.take("a key")?;
    let session = match arguments.take_number("session")? {
        None => None,
        Some(session) => {
            let serial = arguments.take_value("serial").ok_or(CommandFault::Missing { wanted: "serial=" })?;
            let serial = number(&serial)?;
            Some(SessionTag { session: SessionId(session.into()), serial, awaited_from: serial, opened_ms: 0 })
        }
    };
    if let Some(written) = world.core(id)?.leader().filter(|leader| *leader == id).and(session).and_then(|tag| {
        let machine = world.clients.machines.get(&id)?;
        machine.answer(tag)
    }) {
        let (at, count) = (Index(written.revision), describe_outcome(&key, &written));
        world.trace.push(TraceLine::plain(format!("{id} answers from its table: {count}, since {at}")));
        return Ok(());
    }
    let core = world.node_mut(id)?.core.as_mut().ok_or(CommandFault::Down { node: id })?;
    match core.propose(&[SUBMISSION_LENGTH]) {
        Ok(at) => {
            world.create(at, SUBMISSION_LENGTH, None);
            let tag = session
                .map_or("no session".to_owned(), |tag| format!("session {} serial {}", tag.session.0, tag.serial));
            world.trace.push(TraceLine::plain(format!("{id} appends {at}: incr {key}, {tag}")));
            world.clients.submissions.insert(at, Submission { key, session });
            world.clients.waiting.insert((id, at));
        }
        Err(refusal) => world.trace.push(show::refusal(id, refusal)),
    }
    world.drain(id)
}

fn new_machine() -> StateMachine {
    StateMachine::new(VALUE_BYTES_MAX, SessionLimits::default())
}

fn answer(at: LogId, key: &str, applied: &Applied) -> String {
    match applied {
        Applied::Written(written) if written.revision == at.index.0 => describe_outcome(key, written),
        Applied::Written(written) => {
            format!("{}, since {}: it had no effect", describe_outcome(key, written), written.revision)
        }
        Applied::Discarded => "its answer was given up, and it is not executed".to_owned(),
        Applied::SessionExpired => "its session has ended, and it is not executed".to_owned(),
    }
}

fn describe_outcome(key: &str, written: &Written) -> String {
    match &written.outcome {
        Outcome::Incremented { value } => format!("{key} is {value}"),
        other => format!("{other:?}"),
    }
}
