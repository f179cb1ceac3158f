//! Writes calls to the user's program, and starts the program again when it has died.
//!
//! A new process loads the saved state and gets all calls after that. If the process before has ended at a call, the
//! new one gets that call alone, so that it is certain which call ends the program. After a few tries the feeder
//! reports the call to the replica, and keeps back that call and all later ones until the replica has decided.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read, Write as _};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use bytes::Bytes;
use raftctl_diagnostic::Code;
use raftctl_kv::state_machine::{ProgramAnswer, ProgramState};
use raftctl_observe::{Level, Log};
use raftctl_raft::Index;
use raftctl_replica::{Input, ProgramCall, ProgramJob};
use tokio::sync::{mpsc, oneshot};

use super::call_files::{AfterLine, CallFiles, Place};
use super::lines::{Id, Line, add_line, json};
use super::listener::{Listener, log_stderr};
use super::open_call::Attempts;
use super::running::{ProgramInput, ProgramSource, Started};
use super::state_file::{read_state, write_state};
use super::{END_TIME_MAX, ReadAnswer, Request, STARTED_AFTER, Shared, Task};

/// Size at which lines are written to the program.
const BATCH_BYTES_MAX: usize = 256 << 10;

/// Shortest and longest pause before a program that has died starts again. The pause doubles while the program answers
/// no new call.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// Number of processes that may end at the same call, each with no other call open, before the feeder gives up.
const TRIES_MAX: u32 = 3;

/// Longest wait for a program to report which versions of calls it understands, if the cluster uses a newer one than
/// the first.
const VERSIONS_TIMEOUT: Duration = Duration::from_secs(5);

/// Longest wait for the end of stderr after the program was killed. A process that the program has started may keep
/// stderr open.
const STDERR_TIMEOUT: Duration = Duration::from_millis(200);

pub struct Feeder {
    source: ProgramSource,
    /// The directory for the program's saved state.
    dir: PathBuf,
    tasks: Receiver<Task>,
    /// Sender of `tasks`, for the listeners.
    task_sender: Sender<Task>,
    answers: mpsc::Sender<Input>,
    shared: Arc<Shared>,
    log: Arc<Log>,
    /// Calls after the saved state.
    calls: CallFiles,
    /// Whether there is a saved state to load.
    has_saved: bool,
    /// That state, until its file is complete.
    unwritten_state: Option<Vec<Bytes>>,
    /// Calls up to this one are in the saved state, although `calls` may still have some of them.
    saved_to: Index,
    /// Id of the newest request to save the state; none if it was answered, or if the process that got it has ended.
    saving: Option<String>,
    /// Calls that are never run.
    skipped: BTreeSet<Index>,
    phase: Phase,
    stdin: Option<ProgramInput>,
    stderr_reader: Option<JoinHandle<()>>,
    trouble: Trouble,
    /// The newest version of all calls so far.
    version: u32,
    /// The oldest and the newest version that the present process understands; none if it has not reported them.
    understood: Option<(u32, u32)>,
    /// Number in the id of the last save or read. The id of a call is the index of its entry.
    last_number: u64,
    /// The time of the last call.
    time_ms: u64,
    /// The last call that the present process has got.
    given_to: Index,
    /// The call at which the program worked when the last process of this node was killed.
    killed_at: Option<Attempts>,
    pause: Duration,
    started_at: Instant,
    /// Time of the next start, while no process runs.
    next_start: Instant,
}

/// State of the program.
enum Phase {
    /// The replica has not sent the first state yet.
    Unknown,
    /// The state of the program is wrong or lost, for this reason. No process runs before the replica sends another
    /// state.
    Excluded(String),
    /// No process runs. The next one starts at `next_start`.
    Down,
    /// The process has yet to get earlier calls, from this place on.
    Behind(Place),
    /// The call in this place has ended the program several times. The process gets it, and later ones, only if the
    /// replica decides so.
    Held(Place),
    /// The process has got all calls so far.
    Current,
}

/// Failures since the program last answered a new call.
#[derive(Default)]
struct Trouble {
    /// The call at which the last processes have ended, and the number of those processes that had no other open call.
    call: Option<(Index, u32)>,
    /// Number of processes in a row that ended while they repeated older calls.
    failed_repeats: u32,
    /// Whether the replica believes that the program does not start or has lost its state.
    is_down: bool,
    /// The only call that the present process has, if an earlier process has ended at it.
    single_call: Option<Index>,
    /// Why the program cannot answer `call`, if it has ended the node and the replica has yet to hear it.
    unreported: Option<String>,
}

/// Takes tasks and jobs.
impl Feeder {
    pub fn new(
        source: ProgramSource,
        dir: PathBuf,
        (tasks, task_sender): (Receiver<Task>, Sender<Task>),
        answers: mpsc::Sender<Input>,
        (shared, log): (Arc<Shared>, &Arc<Log>),
    ) -> Feeder {
        Feeder {
            source,
            calls: CallFiles::new(dir.clone()),
            dir,
            tasks,
            task_sender,
            answers,
            shared,
            log: Arc::clone(log),
            has_saved: false,
            unwritten_state: None,
            saved_to: Index(0),
            saving: None,
            skipped: BTreeSet::new(),
            phase: Phase::Unknown,
            stdin: None,
            stderr_reader: None,
            trouble: Trouble::default(),
            version: 0,
            understood: None,
            last_number: 0,
            time_ms: 0,
            given_to: Index(0),
            killed_at: None,
            pause: PAUSE_MIN,
            started_at: Instant::now(),
            next_start: Instant::now(),
        }
    }

    /// The last process of this node was killed while the program worked at this call.
    pub fn after_end_at(self, killed_at: Option<Attempts>) -> Feeder {
        Feeder { killed_at, ..self }
    }

    pub fn run(mut self) {
        let mut lines = Vec::new();
        loop {
            if matches!(self.phase, Phase::Down) && Instant::now() >= self.next_start {
                self.start();
            }
            self.note_started();
            if self.awaits_versions() && self.started_at.elapsed() >= VERSIONS_TIMEOUT {
                self.refuse_versions(1);
            }
            let task = match self.next_wake() {
                None => self.tasks.recv().map_err(|_| RecvTimeoutError::Disconnected),
                Some(at) => self.tasks.recv_timeout(at.saturating_duration_since(Instant::now())),
            };
            let mut next = match task {
                Ok(task) => Some(task),
                Err(RecvTimeoutError::Timeout) => None,
                Err(RecvTimeoutError::Disconnected) => return,
            };
            while let Some(task) = next {
                match task {
                    Task::Jobs(jobs) => self.take_all(jobs, &mut lines),
                    Task::Read(read, sender) => self.add_read(&read, sender, &mut lines),
                    Task::Saved(id, answer) => self.take_saved(&id, &answer),
                    Task::AwaitedAnswered => {
                        // These lines are for earlier calls.
                        self.write(&mut lines);
                        self.give_calls();
                    }
                    Task::Versions(process, versions) => {
                        // The process may get further calls now, and these lines are for earlier ones.
                        self.write(&mut lines);
                        self.note_versions(process, versions);
                    }
                    Task::Ended(process) => self.note_end(process),
                    Task::Close => return drop(self.reap()),
                }
                next = if lines.len() < BATCH_BYTES_MAX { self.tasks.try_recv().ok() } else { None };
            }
            self.write(&mut lines);
        }
    }

    /// Writes the lines to the process, if there is one, and clears them.
    fn write(&mut self, lines: &mut Vec<u8>) {
        if let Some(stdin) = self.stdin.as_mut().filter(|_| !lines.is_empty()) {
            // An error can be ignored: the listener notices the end of the process.
            let _ = stdin.write_all(lines);
        }
        lines.clear();
    }

    /// The time at which the feeder must act even if there is no task; none if it only waits for tasks.
    fn next_wake(&self) -> Option<Instant> {
        match self.phase {
            Phase::Down => Some(self.next_start),
            Phase::Behind(_) if self.awaits_versions() => Some(self.started_at + VERSIONS_TIMEOUT),
            _ if self.trouble.is_down && self.stdin.is_some() => Some(self.started_at + STARTED_AFTER),
            _ => None,
        }
    }

    /// Whether the process must first report that it understands the present version of calls.
    fn awaits_versions(&self) -> bool {
        self.stdin.is_some() && self.version > 1 && self.understood.is_none()
    }

    fn note_versions(&mut self, process: u64, versions: (u32, u32)) {
        if self.stdin.is_none() || self.shared.lock().process != process {
            return;
        }
        self.understood = Some(versions);
        self.report(Input::ProgramVersions(versions.0, versions.1));
        if versions.1 < self.version {
            return self.refuse_versions(versions.1);
        }
        self.give_calls();
    }

    /// Ends a program that is older than the one before it, and would misunderstand the calls.
    fn refuse_versions(&mut self, newest: u32) {
        let because = format!("it understands calls up to version {newest}, and the cluster uses {}", self.version);
        self.end_process(&because, |_| true);
        self.phase = Phase::Down;
        self.report_down(because);
    }

    /// Reports when a program runs after a failed start.
    fn note_started(&mut self) {
        let is_up = self.stdin.is_some() && !self.awaits_versions() && self.started_at.elapsed() >= STARTED_AFTER;
        if self.trouble.is_down && is_up {
            self.trouble.is_down = false;
            self.report(Input::ProgramDown(None));
        }
    }

    /// Takes the work of a turn. Consecutive calls are added to the open ones together.
    fn take_all(&mut self, jobs: Vec<ProgramJob>, lines: &mut Vec<u8>) {
        let mut calls = Vec::with_capacity(jobs.len());
        for job in jobs {
            if let ProgramJob::Call(call) = &job {
                calls.push(Request::Call(call.index));
            } else {
                self.shared.lock().push(calls.drain(..));
            }
            self.take(job, lines);
        }
        self.shared.lock().push(calls);
    }

    fn take(&mut self, job: ProgramJob, lines: &mut Vec<u8>) {
        match job {
            ProgramJob::Call(call) => self.add_call(&call, lines),
            ProgramJob::Save => self.save(lines),
            ProgramJob::Load(state) => {
                lines.clear();
                self.end_process("the program starts from another state", |_| false);
                self.calls.clear();
                self.skipped.clear();
                self.shared.lock().answered_to = Index(0);
                (self.time_ms, self.version) = (0, 0);
                self.begin(state.as_deref(), Index(0));
                self.suspect_last_call();
            }
            ProgramJob::Adopt { state, upto } => {
                lines.clear();
                self.end_process("the program starts from another state", |call| call > upto);
                self.begin(Some(&state), upto);
            }
            ProgramJob::Exclude(because) => {
                lines.clear();
                self.end_process("the program has a wrong state", |_| false);
                self.calls.clear();
                self.phase = Phase::Excluded(because);
            }
            ProgramJob::Skip(call) => self.skip(call, lines),
            ProgramJob::Retry => {
                self.trouble.call = self.trouble.call.map(|(call, _)| (call, TRIES_MAX - 1));
                match self.phase {
                    Phase::Held(place) => self.resume(place),
                    Phase::Excluded(_) => {
                        self.trouble.failed_repeats = 0;
                        (self.phase, self.next_start) = (Phase::Down, Instant::now() + PAUSE_MAX);
                    }
                    _ => {}
                }
            }
        }
    }

    /// Lets the next process begin with this state, or with none, and continue with the calls after `upto`.
    fn begin(&mut self, state: Option<&ProgramState>, upto: Index) {
        let mut shared = self.shared.lock();
        // The process before may have answered later calls already.
        shared.answered_to = shared.answered_to.max(upto);
        drop(shared);
        if let Some(state) = state {
            (self.time_ms, self.version) = (self.time_ms.max(state.time_ms), self.version.max(state.version));
        }
        (self.has_saved, self.saved_to) = (state.is_some(), upto);
        (self.phase, self.trouble, self.next_start) = (Phase::Down, Trouble::default(), Instant::now());
        self.pause = PAUSE_MIN;
        self.unwritten_state = state.map(|state| state.saved.clone());
        // `start` tries again, and reports the error.
        let _ = self.write_saved_state();
    }

    fn write_saved_state(&mut self) -> io::Result<()> {
        self.unwritten_state.as_ref().map_or(Ok(()), |pieces| write_state(&self.state_file("saved"), pieces))?;
        self.unwritten_state = None;
        Ok(())
    }

    /// Gives the program the call alone at which the last process of this node was killed, as after the end of the
    /// program itself.
    fn suspect_last_call(&mut self) {
        let Some((call, count)) = self.killed_at.take() else { return };
        let because = format!("the node was killed {count} times while the program ran only this call");
        self.trouble.call = Some((call, count));
        self.trouble.unreported = (count >= TRIES_MAX).then_some(because);
    }

    fn add_call(&mut self, call: &ProgramCall, lines: &mut Vec<u8>) {
        let ProgramCall { index, time_ms, seed, version, call } = call;
        self.time_ms = *time_ms;
        if *version > self.version {
            self.raise_version(*version, lines);
        }
        if matches!(self.phase, Phase::Current) && self.trouble.call.is_some_and(|(suspect, _)| *index >= suspect) {
            self.hold_back();
            let _ = self.task_sender.send(Task::AwaitedAnswered);
        }
        let begin = lines.len();
        let (id, call, version) = (Id::Call(index.0), json(call), self.agreed_version());
        let line = Line { id, call: Some(&call), time: *time_ms, seed: Some(*seed), version, ..Line::default() };
        add_line(lines, &line);
        let had_problem = self.calls.problem().is_some();
        self.calls.add(*index, &lines[begin..]);
        if let Some(problem) = self.calls.problem().filter(|_| !had_problem) {
            self.log.about_program(
                Level::Error,
                Some(Code::ProgramDown),
                &format!("the program cannot be restarted until it has saved its state: {problem}"),
            );
        }
        if matches!(self.phase, Phase::Current) {
            self.given_to = *index;
        } else {
            lines.truncate(begin);
        }
    }

    /// Notes that later calls have this newer version. The process gets none of them before it has reported that it
    /// understands them.
    fn raise_version(&mut self, version: u32, lines: &mut Vec<u8>) {
        self.version = version;
        match self.understood {
            Some((_, newest)) if newest < version && self.stdin.is_some() => {
                lines.clear();
                self.refuse_versions(newest);
            }
            // The process may have started just now, and report its versions soon.
            None if self.awaits_versions() && matches!(self.phase, Phase::Current) => self.hold_back(),
            _ => {}
        }
    }

    /// Lets the process wait for the next calls until `give_calls`.
    fn hold_back(&mut self) {
        match self.calls.end() {
            Ok(place) => self.phase = Phase::Behind(place),
            Err(error) => self.exclude(format!("its calls cannot be read again: {error}")),
        }
    }

    /// The version for a line; none if the copies have not agreed on one.
    fn agreed_version(&self) -> Option<u32> {
        Some(self.version).filter(|version| *version > 0)
    }

    /// Why the program gets no reads and saves now; none if it gets them.
    fn why_unavailable(&self) -> Option<String> {
        match &self.phase {
            Phase::Current => None,
            Phase::Excluded(because) => {
                Some(format!("the program of this node is waiting for the state of another copy: {because}"))
            }
            Phase::Held(_) => {
                let call = self.shared.lock().first_call().unwrap_or_default();
                Some(format!("call {call} crashed the program several times"))
            }
            Phase::Unknown | Phase::Down | Phase::Behind(_) => Some("the program is being started".to_owned()),
        }
    }

    fn save(&mut self, lines: &mut Vec<u8>) {
        if let Some(because) = self.why_unavailable() {
            return self.report(Input::ProgramSaved(Err(because)));
        }
        // A failed save may have filled the disk.
        let _ = fs::remove_file(self.state_file("new"));
        let path = match self.state_file_as_text("new").and_then(|path| self.calls.begin_file().map(|()| path)) {
            Ok(path) => path,
            Err(because) => return self.report(Input::ProgramSaved(Err(because))),
        };
        self.last_number += 1;
        let id = format!("s{}", self.last_number);
        let line = Line { id: Id::Other(id.clone()), save: Some(&path), time: self.time_ms, ..Line::default() };
        add_line(lines, &line);
        self.saving = Some(id.clone());
        self.shared.lock().push([Request::Save(id)]);
    }

    fn add_read(&mut self, read: &[u8], sender: oneshot::Sender<ReadAnswer>, lines: &mut Vec<u8>) {
        if let Some(because) = self.why_unavailable() {
            return drop(sender.send(Err(because)));
        }
        self.last_number += 1;
        let (id, read) = (format!("r{}", self.last_number), json(read));
        let (time, version) = (self.time_ms, self.agreed_version());
        let line = Line { id: Id::Other(id.clone()), read: Some(&read), time, version, ..Line::default() };
        add_line(lines, &line);
        self.shared.lock().push([Request::Read(id, sender)]);
    }

    /// Takes the program's answer to a save. If the save has succeeded, each new process begins with that state. An
    /// answer to an earlier save is refused: another state may have replaced that of the process since.
    fn take_saved(&mut self, id: &str, answer: &ProgramAnswer) {
        let saved = match answer {
            _ if self.saving.take_if(|saving| saving == id).is_none() => Err("the program has exited".to_owned()),
            // The calls that the process has yet to get must stay at their place.
            _ if matches!(self.phase, Phase::Behind(_)) => {
                Err("the program is still replaying earlier calls".to_owned())
            }
            ProgramAnswer::Done(_) => read_state(&self.state_file("new")).map_err(|error| error.to_string()),
            ProgramAnswer::Failed(because) => Err(because.clone()),
            _ => Err("it did not answer".to_owned()),
        };
        let saved = saved.and_then(|pieces| {
            fs::rename(self.state_file("new"), self.state_file("saved")).map_err(|error| error.to_string())?;
            Ok(pieces)
        });
        if saved.is_ok() {
            self.has_saved = true;
            self.calls.drop_older();
        }
        self.report(Input::ProgramSaved(saved));
    }

    fn skip(&mut self, call: Index, lines: &mut Vec<u8>) {
        self.skipped.insert(call);
        self.trouble.call.take_if(|(same, _)| *same == call);
        let mut state = self.shared.lock();
        state.open.retain(|open| !matches!(open.request, Request::Call(index) if index == call));
        drop(state);
        match self.phase {
            Phase::Held(place) => self.resume(place),
            // This process may have got the call already.
            Phase::Current | Phase::Behind(_) => {
                lines.clear();
                self.end_process("the program is being restarted without a call", |_| true);
                (self.phase, self.next_start) = (Phase::Down, Instant::now());
            }
            Phase::Unknown | Phase::Excluded(_) | Phase::Down => {}
        }
    }

    /// Continues with the call that was held, or with the next one if that call is skipped.
    fn resume(&mut self, place: Place) {
        self.phase = Phase::Behind(place);
        let mut state = self.shared.lock();
        // The time for an answer begins now, not before the hold.
        (state.is_held, state.active_at) = (false, Some(Instant::now()));
        drop(state);
        self.give_calls();
    }

    fn state_file(&self, extension: &str) -> PathBuf {
        self.dir.join("state").with_extension(extension)
    }

    /// The same path for a line to the program. The line is JSON, so the path must be text.
    fn state_file_as_text(&self, extension: &str) -> Result<PathBuf, String> {
        let path = self.state_file(extension);
        if path.to_str().is_some() {
            return Ok(path);
        }
        Err(format!("the path {} is not UTF-8: stop the node and rename its directory", path.display()))
    }

    fn report(&self, input: Input) {
        // An error means that the event loop has ended.
        let _ = self.answers.blocking_send(input);
    }

    /// Stops the program, because its state is lost and its calls cannot be repeated. The replica gets the state of
    /// another copy.
    fn exclude(&mut self, because: String) {
        self.end_process("the program has lost its state", |_| true);
        (self.phase, self.trouble.is_down) = (Phase::Excluded(because.clone()), true);
        self.report(Input::ProgramLost(because));
    }
}

/// Starts and ends the processes of the program.
impl Feeder {
    /// Starts the program, lets it load its state, and repeats the calls since.
    fn start(&mut self) {
        let unnamed = if self.has_saved { self.state_file_as_text("saved").err() } else { None };
        if let Some(problem) = self.calls.problem().map(str::to_owned).or(unnamed) {
            return self.exclude(problem);
        }
        self.pause = (self.pause * 2).min(PAUSE_MAX);
        (self.started_at, self.next_start) = (Instant::now(), Instant::now() + self.pause);
        if let Err(error) = self.write_saved_state() {
            return self.report_down(format!("its state cannot be written to {}: {error}", self.dir.display()));
        }
        let mut state = self.shared.lock();
        if state.is_closing {
            return;
        }
        state.process += 1;
        (state.killed_because, state.awaited, state.last_answered) = (None, None, Index(0));
        (state.is_loading, state.is_held) = (self.has_saved, false);
        state.stderr_lines.clear();
        state.replaced.clear();
        (state.active_at, state.started_at) = (Some(Instant::now()), Some(self.started_at));
        // Only if `calls` still has some of the answered calls.
        let is_repeated = self.calls.first().is_some_and(|first| first.max(self.saved_to.next()) <= state.answered_to);
        state.repeated_to = if is_repeated { state.answered_to } else { Index(0) };
        let process = state.process;
        let listener = Listener {
            process,
            shared: Arc::clone(&self.shared),
            answers: self.answers.clone(),
            feeder: self.task_sender.clone(),
            log: Arc::clone(&self.log),
            partial_line: Vec::new(),
        };
        let Started { running, mut stdin, stderr } = match self.source.start(listener) {
            Ok(started) => started,
            Err(error) => {
                drop(state);
                return self.report_down(format!("`{}` cannot be started: {error}", self.source.name()));
            }
        };
        state.running = Some(running);
        drop(state);
        if let Err(error) = self.start_stderr_reader(process, stderr) {
            self.reap();
            return self.report_down(format!("cannot start a thread to read its output: {error}"));
        }
        if self.has_saved {
            let (path, mut line) = (self.state_file("saved"), Vec::new());
            let id = Id::Other("load".to_owned());
            add_line(&mut line, &Line { id, load: Some(&path), time: self.time_ms, ..Line::default() });
            // If the program has ended, the listener notices it.
            let _ = stdin.write_all(&line);
        }
        (self.stdin, self.phase) = (Some(stdin), Phase::Behind(Place::default()));
        self.given_to = Index(0);
        self.understood = None;
        self.report(Input::ProgramVersions(1, 1));
        self.trouble.single_call = None;
        self.give_calls();
    }

    fn start_stderr_reader(&mut self, process: u64, stderr: Box<dyn Read + Send>) -> io::Result<()> {
        let (shared, log) = (Arc::clone(&self.shared), Arc::clone(&self.log));
        let thread = thread::Builder::new().name("program-err".to_owned());
        self.stderr_reader = Some(thread.spawn(move || log_stderr(stderr, &shared, process, &log))?);
        Ok(())
    }

    /// Gives earlier calls to the process. If a process has ended at a call, this one must first answer all calls
    /// before that one, and then gets it alone.
    fn give_calls(&mut self) {
        let Phase::Behind(place) = self.phase else { return };
        if self.awaits_versions() {
            return;
        }
        let Some(stdin) = &mut self.stdin else { return };
        let (answered_to, last_answered, is_loading) = {
            let state = self.shared.lock();
            (state.answered_to, state.last_answered, state.is_loading)
        };
        let (trouble, skipped, saved_to, given_to) =
            (&mut self.trouble, &self.skipped, self.saved_to, &mut self.given_to);
        // After its answer, that call is like any other.
        trouble.call.take_if(|(call, _)| *call <= answered_to);
        let mut lines = Vec::new();
        let read = self.calls.read(place, |call, line| {
            if call <= saved_to || skipped.contains(&call) {
                return AfterLine::Continue;
            }
            if let Some((suspect, tries)) = trouble.call.filter(|(suspect, _)| call > answered_to && call >= *suspect) {
                if is_loading || last_answered < *given_to {
                    return AfterLine::StopBefore(Some(*given_to));
                }
                if tries >= TRIES_MAX && call == suspect {
                    return AfterLine::StopBefore(None);
                }
                (trouble.single_call, *given_to) = (Some(call), call);
                lines.extend_from_slice(line);
                return AfterLine::StopAfter(Some(call));
            }
            *given_to = call;
            lines.extend_from_slice(line);
            if lines.len() >= BATCH_BYTES_MAX {
                // An error can be ignored: the listener notices the end of the process.
                let _ = stdin.write_all(&lines);
                lines.clear();
            }
            AfterLine::Continue
        });
        let mut unreported = None;
        match read {
            Ok((_, None)) => self.phase = Phase::Current,
            Ok((place, Some(None))) => {
                self.phase = Phase::Held(place);
                self.shared.lock().is_held = true;
                unreported = self.trouble.unreported.take().zip(self.trouble.call);
            }
            Ok((place, Some(awaited))) => {
                self.phase = Phase::Behind(place);
                self.shared.lock().awaited = awaited;
            }
            Err(error) => return self.exclude(format!("its calls cannot be read again: {error}")),
        }
        let is_single = |call: Index| self.trouble.single_call == Some(call);
        let attempts = self.trouble.call.map(|(call, tries)| (call, tries + u32::from(is_single(call))));
        self.shared.lock().note_attempts(attempts);
        let _ = stdin.write_all(&lines);
        if let Some((because, (call, _))) = unreported {
            self.report(Input::ProgramStuck { call, because });
        }
        // The program may have answered before `awaited` was set.
        if self.shared.lock().take_awaited() {
            let _ = self.task_sender.send(Task::AwaitedAnswered);
        }
    }

    /// Handles the end of a process that has ended by itself, or was killed by the guard or the listener.
    fn note_end(&mut self, process: u64) {
        let Some(stdin) = self.stdin.as_ref().filter(|_| self.shared.lock().process == process) else { return };
        let was_read = stdin.was_read();
        let how = self.reap();
        let mut state = self.shared.lock();
        if state.is_closing {
            return;
        }
        let killed_because = state.killed_because.take();
        let stderr_text = state.stderr_lines.drain(..).collect::<Vec<_>>().join(" · ");
        // If the process has ended at a read or a save, only that request fails. The next process gets the calls after
        // it without suspicion.
        let (call, at) = match state.current() {
            Some(Request::Call(call)) => (Some(*call), format!(", with call {call} open")),
            Some(Request::Read(..)) => (None, ", with a read open".to_owned()),
            Some(Request::Save(_)) => (None, ", while it saved its state".to_owned()),
            None => (None, String::new()),
        };
        let is_read = was_read && matches!(state.current(), Some(Request::Read(..)));
        let fatal_read = if is_read { state.open.pop_front() } else { None };
        let has_repeated = state.has_repeated();
        drop(state);
        let because = killed_because.clone().unwrap_or(how);
        let because = if stderr_text.is_empty() { because } else { format!("{because}; it said: {stderr_text}") };
        if let Some(Request::Read(_, sender)) = fatal_read.map(|open| open.request) {
            // This is an answer, because a client that sent the read again would end the next process, too.
            drop(sender.send(Ok(ProgramAnswer::Failed(format!("the program exited at this read: {because}")))));
        }
        self.end_process("the program has exited", |_| true);
        self.phase = Phase::Down;
        if !was_read {
            return self.report_down(format!("it exited before it read a line: {because}"));
        }
        let what = format!("the program exited: {because}{at}; it will be restarted");
        self.log.about_program(Level::Warn, Some(Code::ProgramDown), &what);
        let single_call = self.trouble.single_call.take();
        self.trouble.failed_repeats = if has_repeated { 0 } else { self.trouble.failed_repeats + 1 };
        if self.trouble.failed_repeats >= TRIES_MAX {
            return self.exclude(format!("it exits while its state is loaded and its calls are replayed: {because}"));
        }
        if let Some(call) = call.filter(|_| has_repeated) {
            let before = self.trouble.call.filter(|(same, _)| *same == call).map_or(0, |(_, tries)| tries);
            // If the program hung, it would probably hang again at the same call, so that counts as the last try.
            let tries =
                if killed_because.is_some() { TRIES_MAX } else { before + u32::from(single_call == Some(call)) };
            self.trouble.call = Some((call, tries));
            if tries >= TRIES_MAX {
                self.report(Input::ProgramStuck { call, because });
            }
        }
        let is_first_try = self.trouble.call.is_some_and(|(_, tries)| tries == 0);
        if is_first_try || self.started_at.elapsed() >= PAUSE_MAX {
            self.pause = PAUSE_MIN;
        }
        self.next_start = Instant::now() + self.pause;
    }

    fn report_down(&mut self, because: String) {
        self.log.about_program(
            Level::Error,
            Some(Code::ProgramDown),
            &format!("the program does not start: {because}"),
        );
        self.next_start = Instant::now() + self.pause;
        self.trouble.is_down = true;
        self.report(Input::ProgramDown(Some(because)));
    }

    /// Ends the process. Its reads and saves fail with this reason. The calls that `keeps` accepts stay open for the
    /// next process.
    fn end_process(&mut self, because: &str, keeps: impl Fn(Index) -> bool) {
        self.reap();
        self.saving = None;
        let mut state = self.shared.lock();
        let (calls, others): (Vec<_>, Vec<_>) =
            state.open.drain(..).partition(|open| matches!(open.request, Request::Call(call) if keeps(call)));
        state.open = calls.into();
        // The next process answers all of them again.
        state.open.iter_mut().for_each(|open| open.answer = None);
        state.note_call();
        drop(state);
        for open in others {
            match open.request {
                Request::Call(_) => {}
                Request::Read(_, sender) => drop(sender.send(Err(because.to_owned()))),
                Request::Save(_) => self.report(Input::ProgramSaved(Err(because.to_owned()))),
            }
        }
    }

    /// Ends the process, if there is one. Returns how it ended. At the end of its input, a program can finish its work
    /// and end by itself.
    fn reap(&mut self) -> String {
        self.stdin = None;
        let Some(mut running) = self.shared.lock().running.take() else { return "it had already exited".to_owned() };
        let closed_at = Instant::now();
        while !running.has_ended() && closed_at.elapsed() < END_TIME_MAX {
            thread::sleep(Duration::from_millis(1));
        }
        running.kill();
        let how = running.wait();
        let (reader, killed_at) = (self.stderr_reader.take(), Instant::now());
        while reader.as_ref().is_some_and(|reader| !reader.is_finished()) && killed_at.elapsed() < STDERR_TIMEOUT {
            thread::sleep(Duration::from_millis(1));
        }
        how
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt as _;
    use std::path::Path;
    use std::process::Command;
    use std::sync::mpsc::channel;

    use raftctl_observe::LogOptions;
    use raftctl_storage::layout::ProgramCommand;

    use super::*;

    fn source(dir: &Path) -> ProgramSource {
        let shell = |script: &str| {
            let mut shell = Command::new("sh");
            shell.arg("-c").arg(script);
            shell
        };
        let (command, directory) = ("cat > /dev/null".to_owned(), dir.to_owned());
        ProgramSource::Command(ProgramCommand { command, directory, is_linked: false }, shell)
    }

    /// A feeder that keeps its files in `files`, and the receiver of its reports to the replica.
    fn feeder(dir: &Path, files: PathBuf) -> (Feeder, mpsc::Receiver<Input>) {
        let (file, name) = (dir.join("log"), "n1".to_owned());
        let log = Arc::new(Log::open(&LogOptions { file, name, level: Level::Info, echo: false }));
        let ((task_sender, tasks), (sender, answers)) = (channel(), mpsc::channel(64));
        (Feeder::new(source(dir), files, (tasks, task_sender), sender, (Arc::default(), &log)), answers)
    }

    /// Starts a process as if it had read a line, and returns its number.
    fn start(feeder: &mut Feeder) -> u64 {
        feeder.start();
        if let Some(ProgramInput::Process(_, written)) = &mut feeder.stdin {
            *written += 1;
        }
        feeder.shared.lock().process
    }

    /// Starts the program, and ends it while it repeats older calls or after that.
    fn start_and_end(feeder: &mut Feeder, has_repeated: bool) {
        let process = start(feeder);
        feeder.shared.lock().repeated_to = Index(u64::from(!has_repeated));
        feeder.note_end(process);
    }

    #[test]
    fn only_the_read_fails_if_the_program_hangs_at_a_read() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, _answers) = feeder(dir.path(), dir.path().to_owned());
        let process = start(&mut feeder);
        let (sender, mut read) = oneshot::channel();
        let mut state = feeder.shared.lock();
        state.push([Request::Read("r1".to_owned(), sender), Request::Call(Index(2))]);
        state.killed_because = Some("it did not answer for 60 s".to_owned());
        drop(state);
        feeder.note_end(process);
        let answer = read.try_recv().expect("the read is answered");
        assert!(matches!(&answer, Ok(ProgramAnswer::Failed(because)) if because.contains("60 s")), "{answer:?}");
        assert_eq!(feeder.shared.lock().first_call(), Some(Index(2)), "the next process gets the call");
        assert!(feeder.trouble.call.is_none(), "the call is not suspected");
    }

    #[test]
    fn a_program_is_excluded_only_if_it_fails_to_repeat_its_calls_several_times_in_a_row() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, _answers) = feeder(dir.path(), dir.path().to_owned());
        for has_repeated in [false, false, true, false, false] {
            start_and_end(&mut feeder, has_repeated);
            assert!(matches!(feeder.phase, Phase::Down));
        }
        start_and_end(&mut feeder, false);
        assert!(matches!(feeder.phase, Phase::Excluded(_)));
    }

    #[test]
    fn a_path_that_is_not_text_is_an_error_and_never_sent_to_the_program() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, mut answers) = feeder(dir.path(), dir.path().join(OsStr::from_bytes(b"n\xff")));
        feeder.phase = Phase::Current;
        let mut lines = Vec::new();
        feeder.save(&mut lines);
        assert!(lines.is_empty());
        assert!(matches!(answers.try_recv(), Ok(Input::ProgramSaved(Err(because))) if because.contains("UTF-8")));
        feeder.has_saved = true;
        feeder.start();
        assert!(matches!(&feeder.phase, Phase::Excluded(because) if because.contains("UTF-8")));
    }

    #[test]
    fn a_program_starts_with_its_whole_state_once_that_can_be_written() {
        let dir = tempfile::tempdir().expect("there is room");
        let files = dir.path().join("missing");
        let (mut feeder, _answers) = feeder(dir.path(), files.clone());
        feeder.take(ProgramJob::Load(Some(state(0))), &mut Vec::new());
        feeder.start();
        assert!(matches!(feeder.phase, Phase::Down) && feeder.trouble.is_down && feeder.stdin.is_none());
        fs::create_dir(files).expect("there is room");
        feeder.start();
        assert!(matches!(feeder.phase, Phase::Current));
        assert_eq!(fs::read(feeder.state_file("saved")).expect("it was written"), b"saved");
    }

    #[test]
    fn a_program_gets_its_calls_again_although_they_cannot_be_written() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, _answers) = feeder(dir.path(), dir.path().join("missing"));
        feeder.take_all(vec![ProgramJob::Load(None), call(2, 0)], &mut Vec::new());
        feeder.start();
        assert!(matches!(feeder.phase, Phase::Current) && feeder.given_to == Index(2));
    }

    #[test]
    fn a_late_answer_to_a_save_does_not_replace_a_state_that_was_loaded_since() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, mut answers) = feeder(dir.path(), dir.path().to_owned());
        feeder.phase = Phase::Current;
        feeder.save(&mut Vec::new());
        // The program has written its state, and its answer waits behind the next job.
        fs::write(feeder.state_file("new"), "saved").expect("there is room");
        let Some(Request::Save(id)) = feeder.shared.lock().open.pop_front().map(|open| open.request) else {
            panic!("a save is open")
        };
        let loaded = ProgramState::new(vec![Bytes::from_static(b"loaded")], 0, Vec::new());
        feeder.take(ProgramJob::Load(Some(Arc::new(loaded))), &mut Vec::new());
        feeder.take_saved(&id, &ProgramAnswer::Done(b"null".to_vec()));
        assert_eq!(fs::read(feeder.state_file("saved")).expect("it was written"), b"loaded");
        assert!(matches!(answers.try_recv(), Ok(Input::ProgramSaved(Err(_)))));
    }
    fn call(index: u64, version: u32) -> ProgramJob {
        let call = Bytes::from_static(b"1");
        ProgramJob::Call(ProgramCall { index: Index(index), time_ms: 5, seed: 0, version, call })
    }

    fn state(version: u32) -> Arc<ProgramState> {
        Arc::new(ProgramState::new(vec![Bytes::from_static(b"saved")], 5, Vec::new()).with_version(version))
    }

    /// Lets the present process print these lines.
    fn print(feeder: &Feeder, text: &str) {
        let process = feeder.shared.lock().process;
        let mut listener = Listener {
            process,
            shared: Arc::clone(&feeder.shared),
            answers: feeder.answers.clone(),
            feeder: feeder.task_sender.clone(),
            log: Arc::clone(&feeder.log),
            partial_line: Vec::new(),
        };
        listener.write_all(text.as_bytes()).expect("the process runs");
    }

    #[test]
    fn an_older_program_gets_no_calls_of_a_version_that_it_does_not_understand() {
        let dir = tempfile::tempdir().expect("there is room");
        // The cluster uses the newer version already when the program starts, or changes to it later.
        for version in [3, 2] {
            let (mut feeder, mut answers) = feeder(dir.path(), dir.path().to_owned());
            let mut lines = Vec::new();
            feeder.take(ProgramJob::Load(Some(state(version))), &mut lines);
            let process = start(&mut feeder);
            assert_eq!(feeder.agreed_version(), Some(version), "reads name it before the first call");
            feeder.note_versions(process, (1, 2));
            feeder.take_all(vec![call(7, 2), call(8, 3)], &mut lines);
            assert!(lines.is_empty() && matches!(feeder.phase, Phase::Down));
            let reports = core::iter::from_fn(|| answers.try_recv().ok()).last();
            let because = "it understands calls up to version 2, and the cluster uses 3";
            assert!(matches!(reports, Some(Input::ProgramDown(Some(text))) if text == because));
        }
    }

    #[test]
    fn calls_of_a_newer_version_wait_until_the_program_says_that_it_understands_them() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, _answers) = feeder(dir.path(), dir.path().to_owned());
        let mut lines = Vec::new();
        feeder.take(ProgramJob::Load(None), &mut lines);
        let process = start(&mut feeder);
        feeder.take_all(vec![call(7, 0), call(8, 2)], &mut lines);
        assert!(lines.starts_with(b"{\"id\":7,") && lines.ends_with(b"}\n") && !lines.contains(&b'8'));
        assert!(feeder.awaits_versions());
        feeder.note_versions(process, (1, 2));
        assert!(matches!(feeder.phase, Phase::Current), "the process has got the other call, too");
    }

    #[test]
    fn after_a_hold_the_program_has_the_full_time_for_an_answer() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, _answers) = feeder(dir.path(), dir.path().to_owned());
        feeder.phase = Phase::Held(Place::default());
        feeder.shared.lock().is_held = true;
        feeder.take(ProgramJob::Retry, &mut Vec::new());
        let state = feeder.shared.lock();
        assert!(!state.is_held && state.active_at.is_some());
    }

    #[test]
    fn calls_that_are_repeated_after_an_adopted_state_get_no_second_answer() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, mut answers) = feeder(dir.path(), dir.path().to_owned());
        let mut lines = Vec::new();
        feeder.take(ProgramJob::Load(None), &mut lines);
        start(&mut feeder);
        feeder.take_all((1..=6).map(|index| call(index, 0)).collect(), &mut lines);
        let answer = |call: u64| format!("{{\"id\":{call},\"answer\":{call}}}\n");
        print(&feeder, &(1..=5).map(answer).collect::<String>());
        feeder.take(ProgramJob::Adopt { state: state(0), upto: Index(3) }, &mut lines);
        start(&mut feeder);
        print(&feeder, &(4..=6).map(answer).collect::<String>());
        let reports = core::iter::from_fn(|| answers.try_recv().ok()).filter_map(|input| match input {
            Input::ProgramAnswered(answers) => Some(answers),
            _ => None,
        });
        let expected: Vec<_> =
            (1..=6).map(|call: u64| (Index(call), ProgramAnswer::Done(call.to_string().into()))).collect();
        assert_eq!(reports.flatten().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn calls_from_before_a_loaded_state_are_no_longer_open() {
        let dir = tempfile::tempdir().expect("there is room");
        let (mut feeder, _answers) = feeder(dir.path(), dir.path().to_owned());
        let mut lines = Vec::new();
        feeder.take_all(vec![ProgramJob::Load(None), call(7, 0)], &mut lines);
        start(&mut feeder);
        feeder.take_all(vec![call(8, 0), ProgramJob::Load(Some(state(0))), call(9, 0)], &mut lines);
        assert_eq!(feeder.shared.lock().first_call(), Some(Index(9)), "no process gets the others again");
    }
}
