//! The state of the user's program for a cluster that continues from a log. A snapshot has the state as of its own last
//! entry, so the program runs the calls since then again.

use std::sync::Arc;

use bytes::Bytes;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::calls::Calls;
use raftctl_inspect::log::Source;
use raftctl_inspect::replay::{Begin, Replay, ReplayError};
use raftctl_inspect::stopped_nodes::Doubt;
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_node::program::lines::{Id, Line, json};
use raftctl_raft::Index;
use raftctl_recovery::earlier_state::PROGRAM_OFF;
use raftctl_recovery::log_failures::{replay_failure, walk_failure};
use raftctl_storage::disk::{self, RealDisk};
use raftctl_storage::snapshot_file::Loaded;

use crate::Context;
use crate::processes::program_copy::{ProgramCopy, command_of, place_for_copies};
use crate::terminal::progress::Progress;

/// Largest state that a program may save. Nodes have the same limit.
const STATE_BYTES_MAX: usize = 1 << 30;

/// Gives the image the state that the program has after the last entry. `named` is the command of the
/// program, if the user has named one. The program is started only if the newest snapshot lacks some of its calls. With
/// `PROGRAM_OFF` the image keeps the state in that snapshot, or in a newer backup with the last entry `backup`: the keys
/// must not be lost with a program that is gone. The result then says which calls are lost.
pub fn complete_program(
    context: &Context,
    source: &Source,
    named: Option<&str>,
    loaded: &mut Loaded,
    backup: Option<Index>,
) -> Result<Option<Doubt>, Failure> {
    match named {
        Some(PROGRAM_OFF) => {
            Doubt::of_calls(source, loaded.meta.last.index, backup).map_err(|error| walk_failure(source, &error))
        }
        _ => run_calls(context, source, named, loaded).map(|()| None),
    }
}

fn run_calls(context: &Context, source: &Source, named: Option<&str>, loaded: &mut Loaded) -> Result<(), Failure> {
    let progress = Progress::new(context, "replaying the program's calls", source.length_bytes());
    let advance = |bytes| progress.advance(bytes);
    let unread = |error: ReplayError| {
        let failure = replay_failure(source, &error);
        failure.fix("the program's calls need one intact log; to give them up and keep the keys, add --program off")
    };
    let last = loaded.meta.last.index;
    let mut replay = Replay::open(source, Begin::Near(last), &advance).map_err(unread)?;
    let mut calls = Calls::behind(replay.machine(), source).map_err(|error| walk_failure(source, &error))?;
    let (mut copy, mut time) = (None, 0);
    while replay.at().index < last {
        let Some(step) = replay.step().map_err(unread)? else { break };
        let Some(call) = calls.of(&step) else { continue };
        let running = match &mut copy {
            Some(running) => running,
            none => {
                let command = command_of(context, source, named).map_err(|failure| {
                    failure.fix("specify its command, such as --program 'python3 bank.py', or drop it: --program off")
                })?;
                none.insert(ProgramCopy::continuing(context, &command, replay.machine().program())?)
            }
        };
        time = call.time_ms;
        let (id, text, seed) = (Id::Call(call.index), json(&call.call), Some(call.seed));
        let line = Line { id, call: Some(&text), time, seed, version: call.version, ..Line::default() };
        let at = || format!("entry {}, the call {}", call.index, String::from_utf8_lossy(&call.call));
        running.ask(&line).map_err(|trouble| trouble.failure(&at()))?;
    }
    let state = match copy {
        Some(mut copy) => Some(Arc::new(calls.state(save(&mut copy, time)?))),
        // The image may be from another log, with an older snapshot.
        None => replay.machine().program().cloned(),
    };
    loaded.image.set_program(state);
    Ok(())
}

/// What the program saves of its state.
fn save(copy: &mut ProgramCopy, time: u64) -> Result<Bytes, Failure> {
    let place = place_for_copies()?;
    let path = place.path().join("state");
    let line = Line { id: Id::Other("save".to_owned()), save: Some(&path), time, ..Line::default() };
    let answer = copy.ask(&line).map_err(|trouble| trouble.failure("the request to save its state"))?;
    let saved = match answer {
        ProgramAnswer::Failed(because) => Err(because),
        _ => disk::read_whole(&RealDisk, &path, STATE_BYTES_MAX).map_err(|error| format!("its file: {error}")),
    };
    saved.map(Bytes::from).map_err(|because| {
        Failure::new(Code::SnapshotUnwritten, "the program does not save its state, which the new cluster would lack")
            .cause(because)
            .fix("make it answer `save`, or specify a version of it that does: --program COMMAND")
    })
}
