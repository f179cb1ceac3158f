//! Takes the lines that a process of the user's program prints, and passes its answers on in the order of the calls.

use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Write};
use std::mem;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::Instant;

use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_observe::{Level, Log};
use raftctl_raft::Index;
use raftctl_replica::Input;
use tokio::sync::mpsc;

use super::lines::{Id, no_answer, parse, quoted, versions_of};
use super::{OpenRequest, REPLACED_MAX, Request, Shared, State, Task};

/// Longest line that a program may print.
const LINE_BYTES_MAX: usize = 16 << 20;

/// Maximum number of lines on stderr that are kept to explain why a program has ended.
const STDERR_LINES_MAX: usize = 3;

/// Takes the output of a process, in pieces of any size. When the listener is dropped, it reports the end of the
/// process.
pub struct Listener {
    pub process: u64,
    pub shared: Arc<Shared>,
    pub answers: mpsc::Sender<Input>,
    pub feeder: Sender<Task>,
    pub log: Arc<Log>,
    /// The beginning of a line whose end has not been printed yet.
    pub partial_line: Vec<u8>,
}

impl Write for Listener {
    /// Fails after a line that is too long.
    fn write(&mut self, printed: &[u8]) -> io::Result<usize> {
        let complete_bytes = printed.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let (lines, rest) = printed.split_at(complete_bytes);
        let may_continue = if lines.is_empty() {
            true
        } else if self.partial_line.is_empty() {
            self.take_lines(lines)
        } else {
            let partial_line = mem::take(&mut self.partial_line);
            self.take_lines(&[&partial_line[..], lines].concat())
        };
        self.partial_line.extend_from_slice(rest);
        let is_too_long = self.partial_line.len() > LINE_BYTES_MAX;
        if is_too_long {
            self.refuse_long_line();
        }
        if may_continue && !is_too_long { Ok(printed.len()) } else { Err(ErrorKind::BrokenPipe.into()) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        // The last line may lack its line feed. If the process was killed, it may be half an answer, which is ignored.
        if parse(&self.partial_line).0.is_some() {
            self.take_lines(&self.partial_line);
        }
        let _ = self.feeder.send(Task::Ended(self.process));
    }
}

impl Listener {
    fn refuse_long_line(&self) {
        let because = format!("it printed a line of more than {LINE_BYTES_MAX} bytes");
        self.shared.lock().kill(Some(because));
    }

    /// Handles lines that came together. False if one is too long.
    fn take_lines(&self, lines: &[u8]) -> bool {
        if lines.len() > LINE_BYTES_MAX && lines.split(|byte| *byte == b'\n').any(|line| line.len() > LINE_BYTES_MAX) {
            self.refuse_long_line();
            return false;
        }
        let lines = lines.strip_suffix(b"\n").unwrap_or(lines).split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
        let lines: Vec<_> = lines.map(|line| (line, parse(line))).collect();
        let mut ready = Vec::with_capacity(lines.len());
        let mut state = self.shared.lock();
        // After its stdin was closed, a program may still print, and then ends by itself.
        if state.process != self.process || state.running.is_none() {
            return true;
        }
        state.active_at = Some(Instant::now());
        for (line, (id, answer)) in lines {
            self.take_line(&mut state, line, id, answer);
            state.take_ready(&mut ready);
        }
        state.note_call();
        let has_awaited = state.take_awaited();
        drop(state);
        // When the event loop has ended, nobody needs the answers.
        let _ = self.pass_on(ready);
        if has_awaited {
            let _ = self.feeder.send(Task::AwaitedAnswered);
        }
        true
    }

    fn take_line(&self, state: &mut State, line: &[u8], id: Option<Id>, answer: ProgramAnswer) {
        if id.is_none()
            && let Some(versions) = versions_of(line)
        {
            let _ = self.feeder.send(Task::Versions(self.process, versions));
        } else if id.as_ref().is_some_and(|id| id.is_text("load")) {
            match answer {
                ProgramAnswer::Failed(because) => state.kill(Some(format!("it cannot load its state: {because}"))),
                _ => state.is_loading = false,
            }
        } else if !state.assign(id, answer, line) {
            self.log.about_program(
                Level::Warn,
                None,
                &format!("the program printed, without a call: {}", quoted(line)),
            );
        }
    }

    /// Passes on the answers. Consecutive calls go to the event loop together. False when the event loop has ended.
    fn pass_on(&self, ready: Vec<(Request, ProgramAnswer)>) -> bool {
        let mut calls = Vec::with_capacity(ready.len());
        for (request, answer) in ready {
            match request {
                Request::Call(index) => calls.push((index, answer)),
                Request::Read(_, sender) => drop(sender.send(Ok(answer))),
                Request::Save(id) => {
                    if !self.pass_calls(mem::take(&mut calls)) || self.feeder.send(Task::Saved(id, answer)).is_err() {
                        return false;
                    }
                }
            }
        }
        self.pass_calls(calls)
    }

    fn pass_calls(&self, answers: Vec<(Index, ProgramAnswer)>) -> bool {
        answers.is_empty() || self.answers.blocking_send(Input::ProgramAnswered(answers)).is_ok()
    }
}

impl State {
    /// Assigns a line of the program to the call, read or save that it answers. False if there is none.
    fn assign(&mut self, id: Option<Id>, answer: ProgramAnswer, line: &[u8]) -> bool {
        if let Some(Id::Call(call)) = id
            && Index(call) <= self.repeated_to
        {
            self.last_answered = self.last_answered.max(Index(call));
            return true;
        }
        if let Some(at) = self.replaced.iter().position(|replaced| Some(replaced) == id.as_ref()) {
            self.replaced.remove(at);
            return true;
        }
        // Usually the line answers the oldest open request.
        let answered = id.as_ref().and_then(|id| self.open.iter().position(|open| open.has_id(id)));
        if let Some(at) = answered {
            self.open[at].answer.get_or_insert(answer);
            return true;
        }
        if self.last_answered < self.repeated_to {
            // The program still repeats earlier calls. Their answers are known, so this line changes nothing.
            return true;
        }
        // The oldest request without an answer gets an error that quotes this line. If the program answers that request
        // later, the answer is dropped.
        let Some(oldest) = self.open.iter_mut().find(|open| open.answer.is_none()) else { return false };
        oldest.answer = Some(if id.is_some() { no_answer("an answer to something else", line) } else { answer });
        let id = oldest.id();
        self.replaced.push_back(id);
        if self.replaced.len() > REPLACED_MAX {
            self.replaced.pop_front();
        }
        true
    }

    /// Moves answered requests to `ready`, up to the first one without an answer.
    fn take_ready(&mut self, ready: &mut Vec<(Request, ProgramAnswer)>) {
        while self.open.front().is_some_and(|open| open.answer.is_some()) {
            let Some(OpenRequest { request, answer: Some(answer) }) = self.open.pop_front() else { break };
            if let Request::Call(index) = request {
                (self.answered_to, self.last_answered) = (index, index);
            }
            ready.push((request, answer));
        }
    }
}

/// Writes the program's lines on stderr to the node's log, and keeps the newest ones.
pub fn log_stderr(stderr: Box<dyn Read + Send>, shared: &Shared, process: u64, log: &Log) {
    let (mut stderr, mut line) = (BufReader::new(stderr), Vec::new());
    loop {
        line.clear();
        match (&mut stderr).take(LINE_BYTES_MAX as u64).read_until(b'\n', &mut line) {
            Ok(0) | Err(_) => return,
            Ok(_) => {
                let text = quoted(line.trim_ascii_end());
                log.about_program(Level::Info, None, &format!("the program says: {text}"));
                let mut state = shared.lock();
                // Skips lines without letters: Python underlines code with them.
                if state.process == process && text.chars().any(char::is_alphanumeric) {
                    state.stderr_lines.push_back(text.trim().to_owned());
                    if state.stderr_lines.len() > STDERR_LINES_MAX {
                        state.stderr_lines.pop_front();
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, channel};
    use std::thread;

    use raftctl_observe::LogOptions;

    use super::super::RunningProgram;
    use super::super::memory_pipe::pipe;
    use super::*;

    type Receivers = (mpsc::Receiver<Input>, Receiver<Task>);

    /// A listener to a process that has got this number of calls, and answered none.
    fn listener(calls: u64) -> (Listener, Receivers) {
        let dir = tempfile::tempdir().expect("there is room");
        let options =
            LogOptions { file: dir.path().join("log"), name: "n1".to_owned(), level: Level::Info, echo: false };
        let (shared, (sender, answers), (feeder, tasks)) = (Arc::new(Shared::default()), mpsc::channel(64), channel());
        let running = RunningProgram::Thread(thread::spawn(|| Ok(())), pipe().0.closer());
        let mut state = shared.lock();
        state.running = Some(running);
        state.push((1..=calls).map(|call| Request::Call(Index(call))));
        drop(state);
        let log = Arc::new(Log::open(&options));
        (Listener { process: 0, shared, answers: sender, feeder, log, partial_line: Vec::new() }, (answers, tasks))
    }

    fn answers_of((mut answers, _tasks): Receivers) -> Vec<(u64, String)> {
        let inputs = core::iter::from_fn(|| answers.try_recv().ok());
        let answers = inputs.flat_map(|input| match input {
            Input::ProgramAnswered(answers) => answers,
            _ => panic!("only answers were printed"),
        });
        let text = |answer| match answer {
            ProgramAnswer::Done(json) => String::from_utf8(json).expect("it is text"),
            ProgramAnswer::Failed(because) => because,
            _ => panic!("nothing is skipped here"),
        };
        answers.map(|(call, answer)| (call.0, text(answer))).collect()
    }

    #[test]
    fn pieces_of_any_size_give_the_same_answers_in_the_order_of_the_calls() {
        let printed = "{\"id\":2,\"answer\":\"b\"}\n{\"answer\":5, \"id\": 1}\n{\"id\":4,\"error\":\"d\"}\nhello\n";
        let expected =
            [(1, "5"), (2, "\"b\""), (3, "the program printed a line that is not an answer: hello"), (4, "d")];
        for piece_bytes in [1, 9, 30, 1_000] {
            let (mut listener, receivers) = listener(5);
            for piece in printed.as_bytes().chunks(piece_bytes) {
                listener.write_all(piece).expect("the process runs");
            }
            drop(listener);
            let answers = answers_of(receivers);
            let answers: Vec<(u64, &str)> = answers.iter().map(|(call, text)| (*call, &**text)).collect();
            assert_eq!(answers, expected, "{piece_bytes} bytes at a time");
        }
    }

    #[test]
    fn half_an_answer_of_a_killed_process_is_ignored() {
        let (mut listener, receivers) = listener(2);
        listener.write_all(b"{\"id\":1,\"answer\":1}\n{\"id\":2,\"ans").expect("the process runs");
        drop(listener);
        assert_eq!(answers_of(receivers), [(1, "1".to_owned())]);
    }

    #[test]
    fn lines_of_a_process_that_the_node_has_ended_are_ignored() {
        let (mut listener, receivers) = listener(1);
        listener.shared.lock().running = None;
        // The process may still print what it has to, and then ends by itself.
        listener.write_all(b"{\"id\":1,\"answer\":1}\n").expect("its lines are read");
        drop(listener);
        assert!(answers_of(receivers).is_empty());
    }
}
