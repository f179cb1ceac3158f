//! Runs a command that prints credentials. It may wait for a person, so all clients of a process share its output.

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, stderr, stdin};
use std::process::Stdio;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use tokio::process::Command;

use crate::on_own_thread;

/// Time for the command, as in AWS's SDK for Go.
const TIME_MAX: Duration = Duration::from_mins(1);

/// Time for which even a failure is used again, so that requests that have waited for it do not each repeat the command.
const KEPT_MIN: Duration = Duration::from_secs(1);

/// Time for which an output is used although the store denies it. A missing permission must not cause a login per request.
const DENIED_KEPT: Duration = Duration::from_mins(1);

/// Longest part of the command's complaint that is reported, in characters.
const COMPLAINT_MAX: usize = 400;

/// Does work while nothing else draws on the terminal.
type WithTerminal = fn(&mut dyn FnMut());

static WITH_TERMINAL: OnceLock<WithTerminal> = OnceLock::new();

struct Run {
    result: Result<String, String>,
    ended: Instant,
    kept: Duration,
}

/// It is locked while the command runs.
type LastRun = Arc<tokio::sync::Mutex<Option<Run>>>;

/// The last run of each command.
static RUNS: Mutex<BTreeMap<Vec<String>, LastRun>> = Mutex::new(BTreeMap::new());

/// Lets logins use the terminal of this process, if it has one, for example to ask for a second factor.
pub fn share_terminal_with_logins(with_terminal: WithTerminal) {
    WITH_TERMINAL.get_or_init(|| with_terminal);
}

/// The output of a command. `kept_for` says how long it may be used. An error never has the output, which is a secret.
pub(super) async fn output(words: &[String], kept_for: fn(&str) -> Duration) -> Result<String, String> {
    let words = words.to_vec();
    let last = Arc::clone(RUNS.lock().unwrap_or_else(PoisonError::into_inner).entry(words.clone()).or_default());
    let mut last = last.lock_owned().await;
    if let Some(run) = last.as_ref().filter(|run| run.ended.elapsed() < run.kept) {
        return run.result.clone();
    }
    // The thread outlasts a request that gives up, so the next one finds the output.
    let running = on_own_thread(move || {
        let mut result = Err("the command has not run".to_owned());
        match WITH_TERMINAL.get().filter(|_| stderr().is_terminal()) {
            Some(with_terminal) => with_terminal(&mut || result = run(&words, true, TIME_MAX)),
            None => result = run(&words, false, TIME_MAX),
        }
        let kept = result.as_deref().map_or(KEPT_MIN, kept_for).max(KEPT_MIN);
        *last = Some(Run { result: result.clone(), ended: Instant::now(), kept });
        result
    });
    running.await.map_err(|error| format!("the command {error}"))?
}

/// The store has denied a request with the output of this command, which may have been revoked.
pub(crate) fn note_denial(words: &[String], now: Instant) {
    let runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(mut last) = runs.get(words).and_then(|last| last.try_lock().ok()) {
        last.take_if(|run| now >= run.ended + DENIED_KEPT);
    }
}

fn run(words: &[String], has_terminal: bool, time_max: Duration) -> Result<String, String> {
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).stdout(Stdio::piped()).kill_on_drop(true);
    // Any other input is the user's data.
    command.stdin(if has_terminal && stdin().is_terminal() { Stdio::inherit() } else { Stdio::null() });
    command.stderr(if has_terminal { Stdio::inherit() } else { Stdio::piped() });
    let cannot_run = |error: std::io::Error| format!("cannot run {}: {error}", words[0]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(cannot_run)?;
    let output = runtime.block_on(async {
        let ended = tokio::time::timeout(time_max, command.spawn().map_err(cannot_run)?.wait_with_output()).await;
        ended.map_err(|_| format!("the command has not ended within {} s", time_max.as_secs()))?.map_err(cannot_run)
    })?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let complaint = String::from_utf8_lossy(&output.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
    let complaint: String = complaint.chars().take(COMPLAINT_MAX).collect();
    let separator = if complaint.is_empty() { "" } else { ": " };
    Err(format!("the command has failed ({}){separator}{complaint}", output.status))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(line: &str) -> [String; 3] {
        ["sh", "-c", line].map(str::to_owned)
    }

    #[tokio::test]
    async fn a_login_outlasts_the_request_that_began_it_and_runs_once() {
        let folder = tempfile::tempdir().unwrap();
        let line = "echo started >>starts; until [ -e answered ]; do sleep 0.01; done; cat starts";
        let words = shell(&format!("cd '{}'; {line}", folder.path().display()));
        let ask = || output(&words, |_| Duration::from_hours(1));
        while !folder.path().join("starts").exists() {
            tokio::time::timeout(Duration::from_millis(10), ask()).await.expect_err("nobody has answered");
        }
        std::fs::write(folder.path().join("answered"), "").unwrap();
        for _ in 0..2 {
            assert_eq!(ask().await.unwrap(), "started\n");
        }
    }

    #[test]
    fn a_command_that_hangs_or_fails_is_blamed_without_its_output() {
        let hanging = run(&shell("exec sleep 60"), false, Duration::ZERO).unwrap_err();
        assert!(hanging.starts_with("the command has not ended"), "{hanging}");
        let failed = run(&shell("echo SESAME; echo expired >&2; exit 3"), false, TIME_MAX).unwrap_err();
        assert_eq!(failed, "the command has failed (exit status: 3): expired");
    }

    #[tokio::test]
    async fn a_denial_drops_an_output_unless_it_is_new() {
        let words = shell("echo $$");
        let ask = || output(&words, |_| Duration::from_hours(1));
        let first = ask().await;
        note_denial(&words, Instant::now());
        assert_eq!(ask().await, first);
        note_denial(&words, Instant::now() + DENIED_KEPT);
        assert_ne!(ask().await, first);
    }
}
