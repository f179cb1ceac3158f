//! Runs the simulations of a served laboratory, each tab's in a child process of its own.
//!
//! Nodes that break a rule may fail an assertion, and a script may run for hours. A process confines both to one tab. It
//! works only while it answers a request, and exits when its stdin closes.
//!
//! A request is one line on stdin. Its answer is one line on stdout: the JSON of a `Result<String, String>`.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use raftctl_story::STORY_BYTES_MAX;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::time::timeout;

/// Maximum number of simulators at a time.
const SIMULATORS_MAX: usize = 16;

/// Time without a request after which a simulator may have to make room. A browser that crashes does not end its own.
const IDLE_AFTER: Duration = Duration::from_secs(5 * 60);

/// Time limit of one answer.
pub(super) const ANSWER_TIME_MAX: Duration = Duration::from_secs(60);

/// Maximum length of an answer: a story, with its quotes escaped.
const ANSWER_BYTES_MAX: u64 = 2 * STORY_BYTES_MAX as u64;

/// Why a request has no answer, as a sentence for the page.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NoAnswer {
    /// The simulator has refused this request, and takes others.
    Refused(String),
    /// The page needs a new simulator.
    Ended(String),
}

/// The simulators of all tabs.
pub(super) struct Simulators {
    /// This binary.
    program: PathBuf,
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    last_id: u64,
    by_id: BTreeMap<u64, Simulator>,
}

struct Simulator {
    used_at: Instant,
    /// None while a request owns the process. A cancelled request kills it, so that no later one reads its answer.
    process: Option<Child>,
}

impl Simulators {
    pub(super) fn new(program: PathBuf) -> Simulators {
        Simulators { program, table: Mutex::default() }
    }

    /// Starts a simulator, and returns its id.
    ///
    /// # Errors
    /// Why it cannot start, as a sentence.
    pub(super) fn start(&self, now: Instant) -> Result<u64, String> {
        let mut table = self.table();
        if !table.make_room(now) {
            return Err(format!("{SIMULATORS_MAX} laboratories are open. Close one, and load this page again."));
        }
        let mut command = Command::new(&self.program);
        command.args(["view", "--simulator"]).stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
        let process = command.spawn().map_err(|error| format!("raftctl cannot start the simulation: {error}."))?;
        table.last_id += 1;
        let id = table.last_id;
        table.by_id.insert(id, Simulator { used_at: now, process: Some(process) });
        Ok(id)
    }

    /// Passes on a request. A page sends its next request only after the answer to this one.
    ///
    /// # Errors
    /// The simulator refuses the request, has ended, or is killed because it takes longer than `limit`.
    pub(super) async fn ask(&self, id: u64, request: &[u8], now: Instant, limit: Duration) -> Result<String, NoAnswer> {
        if request.contains(&b'\n') {
            return Err(NoAnswer::Refused("A request is one line.".to_owned()));
        }
        let Some(mut process) = self.take_process(id, now) else {
            return Err(NoAnswer::Ended("These nodes have ended while the page was away.".to_owned()));
        };
        let why = match timeout(limit, exchange(&mut process, request)).await {
            Ok(Ok(answer)) => {
                if let Some(simulator) = self.table().by_id.get_mut(&id) {
                    simulator.process = Some(process);
                }
                return answer.map_err(NoAnswer::Refused);
            }
            Ok(Err(error)) if error.kind() == io::ErrorKind::BrokenPipe => "The simulation has crashed.".to_owned(),
            Ok(Err(error)) => format!("The simulation has failed: {error}."),
            Err(_) => format!("The simulation was stopped after {} seconds without an answer.", limit.as_secs()),
        };
        self.end(id);
        Err(NoAnswer::Ended(why))
    }

    pub(super) fn end(&self, id: u64) {
        self.table().by_id.remove(&id);
    }

    fn take_process(&self, id: u64, now: Instant) -> Option<Child> {
        let mut table = self.table();
        let simulator = table.by_id.get_mut(&id)?;
        simulator.used_at = now;
        simulator.process.take()
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().expect("no holder of this lock panics")
    }
}

impl Table {
    /// Returns whether another simulator fits. A full table gives up the one that has been idle longest.
    fn make_room(&mut self, now: Instant) -> bool {
        let oldest = self.by_id.iter().map(|(id, simulator)| (simulator.used_at, *id)).min();
        if let Some((used_at, id)) = oldest
            && self.by_id.len() >= SIMULATORS_MAX
            && now.duration_since(used_at) >= IDLE_AFTER
        {
            self.by_id.remove(&id);
        }
        self.by_id.len() < SIMULATORS_MAX
    }
}

async fn exchange(process: &mut Child, request: &[u8]) -> io::Result<Result<String, String>> {
    let (Some(stdin), Some(stdout)) = (&mut process.stdin, &mut process.stdout) else { unreachable!("both are pipes") };
    stdin.write_all(&[request, b"\n"].concat()).await?;
    let mut line = Vec::new();
    // The process prints nothing between answers, so the buffer is empty when it is dropped.
    BufReader::new(stdout.take(ANSWER_BYTES_MAX)).read_until(b'\n', &mut line).await?;
    if line.is_empty() {
        return Err(io::ErrorKind::BrokenPipe.into());
    }
    Ok(serde_json::from_slice(&line)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server_tests::program;

    /// Simulators that answer with the number of the request.
    fn counting() -> Simulators {
        Simulators::new(program(
            r#"while read -r request; do case $request in
                crash) exit 1 ;;
                hang) ;;
                refuse) echo '{"Err":"No."}' ;;
                *) count=$((count + 1)); echo '{"Ok":"'$count'"}' ;;
            esac; done"#,
        ))
    }

    #[tokio::test]
    async fn a_simulator_that_crashes_or_hangs_ends_alone() {
        let simulators = counting();
        let now = Instant::now();
        let [sound, crashing, hanging] = [(); 3].map(|()| simulators.start(now).unwrap());
        let ask = |id, request: &'static str| simulators.ask(id, request.as_bytes(), now, ANSWER_TIME_MAX);
        for id in [sound, crashing, hanging] {
            assert_eq!(ask(id, "count").await.unwrap(), "1");
        }
        assert!(matches!(ask(crashing, "crash").await, Err(NoAnswer::Ended(_))));
        assert!(matches!(simulators.ask(hanging, b"hang", now, Duration::ZERO).await, Err(NoAnswer::Ended(_))));
        assert_eq!(simulators.table().by_id.len(), 1);
        for request in ["refuse", "count\ncount"] {
            assert!(matches!(ask(sound, request).await, Err(NoAnswer::Refused(_))), "{request}");
        }
        assert_eq!(ask(sound, "count").await.unwrap(), "2");
    }

    #[tokio::test]
    async fn only_an_ended_or_idle_simulator_makes_room_for_another() {
        let simulators = counting();
        let now = Instant::now();
        let ids = [(); SIMULATORS_MAX].map(|()| simulators.start(now).unwrap());
        assert!(simulators.start(now).unwrap_err().contains("Close one"));
        simulators.end(ids[5]);
        simulators.start(now).unwrap();

        let later = now + IDLE_AFTER;
        let ask = |id| simulators.ask(id, b"count", later, ANSWER_TIME_MAX);
        ask(ids[0]).await.unwrap();
        simulators.start(later).unwrap();
        assert!(matches!(ask(ids[1]).await, Err(NoAnswer::Ended(_))));
        assert!(ask(ids[0]).await.is_ok() && ask(ids[2]).await.is_ok());
    }
}
