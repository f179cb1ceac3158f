//! Nodes that take over the state of another copy of the user's program. As in a real node, that state is a part of a
//! snapshot, for which the node asks like a client that makes a backup.

use core::time::Duration;
use std::path::Path;
use std::sync::Arc;

use raftctl_kv::api::{Answer, ClientId, RequestBody};
use raftctl_kv::state_machine::ProgramState;
use raftctl_raft::{Index, SnapshotId};
use raftctl_replica::{Input, ProgramFetch};
use raftctl_router::LinkChange;
use raftctl_storage::layout::{data_dir, snapshot_dir};
use raftctl_storage::snapshot_file::inspect_on;

use super::checkers::Checked;
use super::process::{DIRECTORY, Machine};
use super::world::{SimEvent, SimulatedCluster};

/// Lowest client number of a node that asks for a state; its place is added.
pub(super) const FIRST: usize = 3_000;

/// Time for the whole answer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Whether this is the client number of a node that asks for a state.
pub(super) fn is_fetcher(client: usize) -> bool {
    client >= FIRST
}

impl SimulatedCluster {
    /// Asks another node for a snapshot.
    pub(super) fn fetch_program(&mut self, at: usize, wanted: ProgramFetch) {
        let from = self.peer_machine(at, wanted.from);
        let connection = self.send_single(FIRST + at, from, RequestBody::Snapshot { at_least: wanted.at_least });
        self.queue.push(self.now + TIMEOUT, SimEvent::FetchDeadline { at, connection: *connection });
        let process = self.machines[at].process.as_mut().expect("it has just taken a turn");
        process.program_fetch = Some((connection, from));
    }

    pub(super) fn fetch_deadline(&mut self, at: usize, connection: ClientId) -> Checked {
        self.program_fetched(at, connection, None)?;
        self.close(connection);
        Ok(())
    }

    /// A node hears of the connection over which it has asked for a state.
    pub(super) fn fetcher_hears(&mut self, client: usize, connection: ClientId, change: LinkChange) -> Checked {
        let answer = match change {
            LinkChange::Responses(mut responses) => responses.pop().map(|response| response.answer),
            _ => None,
        };
        self.program_fetched(client - FIRST, connection, answer)
    }

    /// Passes the state in the snapshot on to the node that has asked for it.
    fn program_fetched(&mut self, at: usize, connection: ClientId, answer: Option<Answer>) -> Checked {
        let Some(process) = &mut self.machines[at].process else { return Ok(()) };
        let Some((_, from)) = process.program_fetch.take_if(|(asked, _)| **asked == connection) else {
            return Ok(());
        };
        let is_open = self.network.is_open((from, at)) && self.network.is_open((at, from));
        let fetched = match answer.filter(|_| is_open) {
            Some(Answer::Snapshot(id)) => {
                self.machines[from].program_in(id).ok_or_else(|| "the snapshot was replaced".to_owned())
            }
            other => Err(format!("the answer is {other:?}")),
        };
        self.input(at, Input::ProgramStateFetched(fetched))
    }
}

impl Machine {
    /// The state of the program in a snapshot on this machine's disk, and the last entry that it covers.
    fn program_in(&self, id: SnapshotId) -> Option<(Index, Arc<ProgramState>)> {
        let dir = snapshot_dir(&data_dir(Path::new(DIRECTORY)));
        let files = self.disk.files();
        let paths = files.iter().map(Path::new).filter(|path| path.parent() == Some(&dir));
        let read = paths.filter_map(|path| Some(inspect_on(&self.disk, path).ok()?.1));
        let found = read.into_iter().find(|loaded| loaded.meta.id() == id)?;
        Some((id.last.index, Arc::clone(found.image.program()?)))
    }
}
