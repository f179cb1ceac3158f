//! The user's program: a process that reads calls as lines of JSON and prints its answers.
//!
//! ```text
//! event loop ─► feeder ─► stdin of the program ─► its stdout ─► listener ─► event loop
//!                  └► DIR/program/: saved state and later calls, for the next process of the program
//! ```
//!
//! The program keeps its state in memory, and saves it in a file when a snapshot needs it. When the program dies, the
//! feeder starts it again, lets it load the state that it saved last, and repeats the calls since. The listener drops
//! the answers that are known already. A guard ends a program that does not answer. Lines on the program's stderr go to
//! the node's log.
//!
//! If a call ends the program again and again, the replica decides about that call, together with the replicas of the
//! other nodes.

use std::collections::VecDeque;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use raftctl_client::Endpoint;
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_observe::Log;
use raftctl_raft::{Config, Index};
use raftctl_replica::{Input, ProgramFetch, ProgramJob};
use raftctl_storage::layout;
use raftctl_system::threads::Threads;
use raftctl_transport::Identity;
use tokio::sync::{mpsc, oneshot};

use self::feeder::Feeder;
use self::lines::Id;
use self::open_call::{Attempts, OpenCallFile};
use self::running::RunningProgram;

mod call_files;
mod feeder;
pub mod lines;
mod listener;
mod memory_pipe;
mod open_call;
mod running;
mod state_file;

pub use running::{MakeProcess, ProgramSource, check_directory};

/// Maximum number of messages that wait for the event loop. A message holds all answers that the program has printed at
/// once.
const ANSWERS_MAX: usize = 256;

/// Longest time for one answer. Then the program counts as hanging, and the guard ends it.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(60);

/// Time for which a program must run without a line to answer, so that it counts as started.
const STARTED_AFTER: Duration = Duration::from_secs(1);

/// Time for which the node waits for a program to end by itself after its stdin was closed. Then the node kills it.
const END_TIME_MAX: Duration = Duration::from_secs(1);

/// Interval between two checks of the guard.
const GUARD_INTERVAL: Duration = Duration::from_millis(250);

/// Maximum number of remembered calls whose callers got an error before the program answered. A late answer to such a
/// call is dropped.
const REPLACED_MAX: usize = 1_024;

/// The event loop's handle.
pub struct Program {
    tasks: Sender<Task>,
    answers: mpsc::Receiver<Input>,
    /// Sender of `answers`, for the thread that gets the state of another node's copy.
    sender: mpsc::Sender<Input>,
    dir: PathBuf,
    shared: Arc<Shared>,
    threads: [JoinHandle<()>; 2],
}

/// Sends reads to the program. Cheap to clone.
#[derive(Clone)]
pub struct ProgramReader {
    tasks: Sender<Task>,
}

/// The answer to a read, or why the program cannot answer now.
type ReadAnswer = Result<ProgramAnswer, String>;

/// A task for the feeder.
enum Task {
    /// The work of a turn.
    Jobs(Vec<ProgramJob>),
    Read(Vec<u8>, oneshot::Sender<ReadAnswer>),
    /// The program's answer to the request with this id to save its state.
    Saved(String, ProgramAnswer),
    /// The program has answered the call for which the feeder waits.
    AwaitedAnswered,
    /// The process with this number understands these versions of calls: the oldest and the newest.
    Versions(u64, (u32, u32)),
    /// The process with this number has ended, or its stdout has.
    Ended(u64),
    Close,
}

/// The data that feeder, listener and guard share.
#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    is_closing: Condvar,
}

#[derive(Default)]
struct State {
    /// Calls, reads and saves that the program has not answered, the oldest first.
    open: VecDeque<OpenRequest>,
    /// The last call that the program has answered, in this process or an earlier one.
    answered_to: Index,
    /// The last call that the feeder repeats for the new process. The answers up to this call are known.
    repeated_to: Index,
    /// The last call that this process has answered.
    last_answered: Index,
    /// Whether the process has yet to confirm that it has loaded its state.
    is_loading: bool,
    /// Whether the process gets no calls, because the replica has yet to decide about the next one.
    is_held: bool,
    /// The call for which the feeder waits.
    awaited: Option<Index>,
    /// Ids of calls, reads and saves that got an error, because the program printed another line in place of the
    /// answer.
    replaced: VecDeque<Id>,
    running: Option<RunningProgram>,
    /// Time at which the newest process was started.
    started_at: Option<Instant>,
    /// Number of the newest process. Lines of older processes are ignored.
    process: u64,
    /// Time at which the process last printed a line, or got a request while it had none.
    active_at: Option<Instant>,
    /// Why the node has ended the process itself.
    killed_because: Option<String>,
    /// The newest lines on stderr.
    stderr_lines: VecDeque<String>,
    /// Where the present call is noted; none if that failed.
    open_call_file: Option<OpenCallFile>,
    /// The call at which processes have ended, and the number of those that had no other open call, with the present
    /// one.
    attempts: Option<Attempts>,
    is_closing: bool,
}

/// A request that the program has not answered.
struct OpenRequest {
    request: Request,
    /// An answer that came before those of older calls.
    answer: Option<ProgramAnswer>,
}

/// A call, or a read or save with its id.
enum Request {
    Call(Index),
    Read(String, oneshot::Sender<ReadAnswer>),
    Save(String),
}

impl Program {
    /// Starts the threads that talk with the program. The program itself starts with the first `ProgramJob::Load`.
    ///
    /// # Errors
    /// The directory for its state cannot be made, or the system provides no thread.
    pub fn start(dir: &Path, source: ProgramSource, log: &Arc<Log>) -> io::Result<Program> {
        let (sender_of_tasks, tasks) = channel();
        let (sender, answers) = mpsc::channel(ANSWERS_MAX);
        let shared = Arc::new(Shared::default());
        let dir = std::path::absolute(layout::program_dir(dir))?;
        let killed_at = open_call::read(&dir);
        if dir.exists() {
            fs::remove_dir_all(&dir)?;
        }
        fs::create_dir(&dir)?;
        shared.lock().open_call_file = Some(OpenCallFile::create(&dir)?);
        let (own, shared_by) = ((tasks, sender_of_tasks.clone()), (Arc::clone(&shared), log));
        let feeder = Feeder::new(source, dir.clone(), own, sender.clone(), shared_by).after_end_at(killed_at);
        let guard = (Arc::clone(&shared), sender_of_tasks.clone());
        let threads = [
            thread::Builder::new().name("program".to_owned()).spawn(move || feeder.run())?,
            thread::Builder::new().name("program-guard".to_owned()).spawn(move || guard.0.guard(&guard.1))?,
        ];
        Ok(Program { tasks: sender_of_tasks, answers, sender, dir, shared, threads })
    }

    /// Hands over the work of a turn.
    pub fn submit(&self, jobs: Vec<ProgramJob>) {
        // The feeder ends only after `close`.
        let _ = self.tasks.send(Task::Jobs(jobs));
    }

    /// Whether the process has yet to start, or to load its state. If it has nothing to answer, it counts as started
    /// after a moment.
    pub fn is_starting(&self) -> bool {
        self.shared.lock().is_starting()
    }

    pub fn reader(&self) -> ProgramReader {
        ProgramReader { tasks: self.tasks.clone() }
    }

    /// Begins to get the state of another node's copy, on a thread of its own. The answer is an
    /// `Input::ProgramStateFetched`.
    ///
    /// # Errors
    /// Why that cannot begin. The replica must hear it, because there is no other answer.
    pub fn fetch(&self, wanted: ProgramFetch, config: &Config, identity: Identity) -> Result<(), String> {
        // A leader can complete the removal of that node in the turn in which it asks for the state.
        let member = config.member(wanted.from);
        let member = member.ok_or_else(|| format!("{} has left the cluster", wanted.from.numbered()))?;
        let endpoint = Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() };
        let (dir, sender) = (self.dir.clone(), self.sender.clone());
        let fetch = move || {
            let fetched =
                crate::peer_snapshot::fetch_program(endpoint, wanted.at_least, identity, &dir.join("fetched.snap"));
            // An error means that the event loop has ended.
            let _ = sender.blocking_send(Input::ProgramStateFetched(fetched));
        };
        // The replica waits for one state; it has given up others when a snapshot restarted the program.
        static FETCHERS: Threads = Threads::new("program-fetch", 16);
        FETCHERS.call(fetch).map(drop).map_err(|error| format!("cannot start a thread for it: {error}"))
    }

    pub async fn answered(&mut self) -> Option<Input> {
        self.answers.recv().await
    }

    pub fn try_answered(&mut self) -> Option<Input> {
        self.answers.try_recv().ok()
    }

    /// Ends the program with all processes that it has started.
    pub fn close(self) {
        let Program { tasks, answers, shared, threads, .. } = self;
        drop(answers);
        let _ = tasks.send(Task::Close);
        shared.lock().is_closing = true;
        shared.is_closing.notify_all();
        let closed_at = Instant::now();
        while !threads[0].is_finished() && closed_at.elapsed() < END_TIME_MAX {
            thread::sleep(Duration::from_millis(1));
        }
        // The feeder may still wait for a program that reads nothing.
        let mut state = shared.lock();
        state.kill(None);
        state.open.clear();
        state.note_call();
        drop(state);
        // The runtime has printed a panic of a thread; there is nothing left to save here.
        threads.into_iter().for_each(|thread| drop(thread.join()));
    }
}

impl ProgramReader {
    /// Sends a read to the program, which first answers all calls that it has got before.
    ///
    /// # Errors
    /// Why the program cannot answer now.
    pub async fn read(&self, read: Vec<u8>) -> Result<ProgramAnswer, String> {
        let (sender, answer) = oneshot::channel();
        let _ = self.tasks.send(Task::Read(read, sender));
        answer.await.unwrap_or_else(|_| Err("the program has exited".to_owned()))
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notices a program that hangs, or that has ended while a process that it has started keeps its stdout open.
    fn guard(&self, feeder: &Sender<Task>) {
        let mut ended = 0;
        let mut state = self.lock();
        while !state.is_closing {
            if state.has_ended() {
                // Usually the listener has noticed it before, and still reads the last lines. So this thread reports
                // the end only with its next check.
                if ended == state.process {
                    let _ = feeder.send(Task::Ended(ended));
                }
                ended = state.process;
            }
            let is_silent = state.active_at.is_some_and(|active_at| active_at.elapsed() >= ANSWER_TIME_MAX);
            if is_silent && !state.open.is_empty() && !state.is_held && state.killed_because.is_none() {
                state.kill(Some(format!("it did not answer for {} s", ANSWER_TIME_MAX.as_secs())));
            }
            state = match self.is_closing.wait_timeout(state, GUARD_INTERVAL) {
                Ok((state, _)) => state,
                Err(error) => error.into_inner().0,
            };
        }
    }
}

impl State {
    /// Ends the program.
    fn kill(&mut self, because: Option<String>) {
        if let Some(running) = &mut self.running {
            running.kill();
            self.killed_because = self.killed_because.take().or(because);
        }
    }

    /// Whether the program has ended and the feeder does not know it yet.
    fn has_ended(&self) -> bool {
        self.running.as_ref().is_some_and(RunningProgram::has_ended)
    }

    fn is_starting(&self) -> bool {
        let is_new = self.started_at.is_none_or(|started_at| started_at.elapsed() < STARTED_AFTER);
        let has_answered = self.last_answered > Index(0);
        self.running.is_none() || self.has_ended() || self.is_loading || is_new && !has_answered
    }

    /// Whether the process has its state, and has answered again all calls that earlier processes had answered.
    fn has_repeated(&self) -> bool {
        !self.is_loading && self.last_answered >= self.repeated_to
    }

    /// Returns true once when the program has answered the call for which the feeder waits.
    fn take_awaited(&mut self) -> bool {
        let (is_loading, last_answered) = (self.is_loading, self.last_answered);
        self.awaited.take_if(|awaited| !is_loading && *awaited <= last_answered).is_some()
    }

    fn push(&mut self, requests: impl IntoIterator<Item = Request>) {
        if self.open.is_empty() {
            self.active_at = Some(Instant::now());
        }
        self.open.extend(requests.into_iter().map(|request| OpenRequest { request, answer: None }));
        self.note_call();
    }

    fn note_attempts(&mut self, attempts: Option<Attempts>) {
        self.attempts = attempts;
        self.note_call();
    }

    /// Notes in the file at which call the program works. If that fails, only the attempts are forgotten that end the
    /// node, too.
    fn note_call(&mut self) {
        let attempts = match self.current() {
            Some(Request::Call(call)) => Some(self.attempts.filter(|(same, _)| same == call).unwrap_or((*call, 0))),
            _ => None,
        };
        self.open_call_file.take_if(|file| file.note(attempts).is_err());
    }

    /// The request at which the program works: it takes one after the other.
    fn current(&self) -> Option<&Request> {
        self.open.front().map(|open| &open.request)
    }

    /// The oldest call that is not answered.
    fn first_call(&self) -> Option<Index> {
        self.open.iter().find_map(|open| match open.request {
            Request::Call(index) => Some(index),
            _ => None,
        })
    }
}

impl OpenRequest {
    fn has_id(&self, id: &Id) -> bool {
        match (&self.request, id) {
            (Request::Call(index), Id::Call(id)) => index.0 == *id,
            (Request::Read(word, _) | Request::Save(word), Id::Other(id)) => word == id,
            _ => false,
        }
    }

    fn id(&self) -> Id {
        match &self.request {
            Request::Call(index) => Id::Call(index.0),
            Request::Read(word, _) | Request::Save(word) => Id::Other(word.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use raftctl_observe::{Level, LogOptions};
    use raftctl_raft::{ClusterId, NodeId};
    use raftctl_storage::layout::ProgramCommand;
    use raftctl_transport::identity::Authority;

    use super::*;

    #[test]
    fn the_replica_hears_it_when_the_node_with_the_wanted_state_has_left() {
        let dir = tempfile::tempdir().expect("there is room");
        let (file, name) = (dir.path().join("log"), "n1".to_owned());
        let log = Arc::new(Log::open(&LogOptions { file, name, level: Level::Info, echo: false }));
        let (command, directory) = ("true".to_owned(), dir.path().to_owned());
        let source =
            ProgramSource::Command(ProgramCommand { command, directory, is_linked: false }, |name| Command::new(name));
        let program = Program::start(dir.path(), source, &log).expect("there are threads");
        let authority = Authority::create("demo", ClusterId(7)).expect("it can be made");
        let identity = authority.issue_node(NodeId(1), &[]).expect("it can be issued");
        let wanted = ProgramFetch { from: NodeId(2), at_least: Index(1) };
        assert!(program.fetch(wanted, &Config::default(), identity).is_err());
        program.close();
    }
}
