//! Faults that a user injects for one client of a local cluster: it is cut off, or loses the reply to a write.
//!
//! A node reads them from their files when it starts, when a command tells it to, and regularly while there are any.

mod files;

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{Answer, ClientId, ClientNames, Refused, RequestBody, Response};
use raftctl_kv::codec::entry::WriteKind;
use raftctl_observe::Level;
use raftctl_raft::{Index, Time};
use raftctl_story::NodeEvent;
use raftctl_system::clock::wall_ms;
use raftctl_transport::Transport;
use raftctl_transport::identity::Declarations;
use raftctl_transport::isolation::Isolation;

pub use files::{ClientFault, ClientFaultFiles, ClientFaultKind};

use crate::event_loop::EventLoop;

/// Interval at which a node with such faults looks whether they have ended.
const READ_EVERY: Duration = Duration::from_millis(100);

/// What the event loop and the etcd service share about these faults.
pub struct ClientFaults {
    pub isolation: Arc<Isolation>,
    /// None if this node allows no faults.
    files: Option<ClientFaultFiles>,
    loses_replies: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    present: Vec<ClientFault>,
    /// The replies that were lost since the files were read: the client, and the entry of its write.
    lost: Vec<(String, Index)>,
    /// Why a reply could not be lost.
    error: Option<io::Error>,
}

impl ClientFaults {
    /// Cuts off the isolated clients at once, because the etcd port takes requests before the event loop runs.
    pub(crate) fn start(transport: &Transport, files: Option<ClientFaultFiles>) -> ClientFaults {
        // The event loop reads the files again, and reports an error.
        if let Some(Ok(present)) = files.as_ref().map(|files| files.read(wall_ms())) {
            transport.isolate_clients(clients_with(&present, ClientFaultKind::Isolate));
        }
        ClientFaults {
            isolation: transport.isolation(),
            files,
            loses_replies: AtomicBool::new(false),
            state: Mutex::default(),
        }
    }

    /// Whether the reply to this write may have to be lost. `lose_reply` decides that once the write is applied.
    #[inline]
    pub fn may_lose_reply(&self, command: &[u8]) -> bool {
        self.loses_replies.load(Ordering::Relaxed) && WriteKind::of(command) != WriteKind::Renewal
    }

    /// Whether the caller must drop the reply to the write at `index`, of a client with these names.
    pub fn lose_reply(&self, names: &[&str], index: Index) -> bool {
        let (Some(files), mut state) = (&self.files, self.lock()) else { return false };
        let awaited: Vec<String> = clients_with(&state.present, ClientFaultKind::LoseReply).into_iter().collect();
        for client in awaited.into_iter().filter(|client| names.contains(&client.as_str())) {
            match files.claim_reply(&client) {
                Ok(true) => {
                    state.lost.push((client, index));
                    return true;
                }
                Ok(false) => {}
                Err(error) => state.error = Some(error),
            }
        }
        false
    }

    /// Reads the files. Returns the state until now.
    fn read(&self) -> io::Result<State> {
        let mut state = self.lock();
        let present = self.files.as_ref().map_or(Ok(Vec::new()), |files| files.read(wall_ms()))?;
        self.loses_replies.store(!clients_with(&present, ClientFaultKind::LoseReply).is_empty(), Ordering::Relaxed);
        Ok(core::mem::replace(&mut *state, State { present, ..State::default() }))
    }

    pub(crate) fn problems(&self) -> Vec<Problem> {
        let problem = |ClientFault { kind, client, .. }: &ClientFault| {
            let message = match kind {
                ClientFaultKind::Isolate => format!("client {client} is cut off on purpose"),
                ClientFaultKind::LoseReply => {
                    format!("client {client} will lose the reply to its next write on purpose")
                }
            };
            let problem = Problem::new(Code::InjectedFault, Severity::Warning, None, message, raftctl("cluster heal"));
            Problem { client: Some(client.clone()), ..problem }
        };
        self.lock().present.iter().map(problem).collect()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn clients_with(faults: &[ClientFault], kind: ClientFaultKind) -> BTreeSet<String> {
    faults.iter().filter(|fault| fault.kind == kind).map(|fault| fault.client.clone()).collect()
}

/// The event loop's part.
#[derive(Default)]
pub(crate) struct ClientFaultWatch {
    /// When the files are read again; none while there is no fault.
    pub(crate) next_read: Option<Time>,
    /// Open native writes whose replies may be lost.
    writes: BTreeSet<(ClientId, u64)>,
}

impl EventLoop {
    /// Applies the faults in the files. If those cannot be read, the faults stay until a command asks again.
    pub(crate) fn follow_client_faults(&mut self) {
        if let Err(error) = self.read_client_faults() {
            self.log.line(Level::Warn, &format!("cannot use the faults of clients: {error}"));
        }
    }

    fn read_client_faults(&mut self) -> io::Result<()> {
        self.client_faults.next_read = None;
        let faults = &self.services.principals.faults;
        let (before, present) = (faults.read()?, faults.lock().present.clone());
        match present.is_empty() {
            true => self.client_faults.writes.clear(),
            false => self.client_faults.next_read = Some(self.clock.now() + READ_EVERY),
        }
        let [was, is] = [&before.present, &present].map(|faults| clients_with(faults, ClientFaultKind::Isolate));
        let lost = before.lost.into_iter().map(|(client, index)| NodeEvent::ReplyLost { client, index });
        let isolated = is.difference(&was).map(|client| NodeEvent::ClientIsolated { client: client.clone() });
        let healed = was.difference(&is).map(|client| NodeEvent::ClientHealed { client: client.clone() });
        for event in lost.chain(isolated).chain(healed) {
            self.log.line(Level::Info, &format!("on purpose, this node {event}"));
            self.note_here(event);
        }
        // `start` may have isolated a client that is healed by now.
        if is != was || is.is_empty() {
            self.transport.isolate_clients(is);
        }
        before.error.map_or(Ok(()), Err)
    }

    /// Reads the files for a command, and answers with the names that a fault can have.
    pub(crate) fn take_client_fault_request(&mut self, client: ClientId, id: u64) {
        let result = match self.services.principals.faults.files {
            None => Err("only nodes started by `cluster up` have faults for clients".to_owned()),
            Some(_) => self.read_client_faults().map_err(|error| format!("cannot use the faults of clients: {error}")),
        };
        let json = result.map(|()| serde_json::to_vec(&self.client_names()).expect("names are plain data"));
        self.answer_about_clients(client, id, json.map_err(|because| Refused::Invalid { because: because.into() }));
    }

    fn client_names(&self) -> ClientNames {
        let declared = Declarations::of(self.replica.core().config()).clients.into_keys();
        let certified = self.known_clients().into_iter().map(|known| known.name);
        let users = self.replica.machine().needed_users().into_iter().flat_map(|users| users.users().keys().cloned());
        ClientNames { certificates: declared.chain(certified).collect(), users: users.collect() }
    }

    /// Notes an admitted request of the native protocol. The etcd service decides about the writes that a node passes on.
    #[inline]
    pub(crate) fn watch_write(&mut self, client: ClientId, id: u64, ask: &RequestBody) {
        if self.client_faults.next_read.is_some()
            && let RequestBody::Write(command) | RequestBody::Traced(command) = ask
            && self.services.principals.faults.may_lose_reply(command)
            && !self.native_clients.is_node(client)
        {
            self.client_faults.writes.insert((client, id));
        }
    }

    /// Whether this response must be lost.
    #[inline]
    pub(crate) fn loses_reply(&mut self, client: ClientId, response: &Response) -> bool {
        if self.client_faults.writes.is_empty() || !self.client_faults.writes.remove(&(client, response.id)) {
            return false;
        }
        let (Answer::Written { revision, .. } | Answer::Traced { revision, .. }) = response.answer else {
            return false;
        };
        let principal = self.native_clients.principal(client);
        principal.is_some_and(|principal| self.services.principals.faults.lose_reply(&[&principal.name], revision))
    }
}
