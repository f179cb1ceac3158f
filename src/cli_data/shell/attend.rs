//! Waits for an answer on behalf of a user: after a while it reports the reason for the delay, and Ctrl-C ends the
//! wait.

use std::convert::Infallible;
use std::future::Future;
use std::io::IsTerminal as _;
use std::pin::pin;
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::status_report as status;
use raftctl_cli_shared::processes::interrupt::ctrl_c;
use raftctl_client::ClientError;
use raftctl_diagnostic::{Code, Failure};

/// Time after which the first note explains a wait.
const FIRST_NOTE_AFTER: Duration = Duration::from_secs(1);

/// Interval between two notes about the same wait.
const NOTE_INTERVAL: Duration = Duration::from_secs(3);

/// Time for silent members to report their status, from which the note gets its reason.
const STATUS_TIMEOUT: Duration = Duration::from_millis(200);

/// Whether notes explain a long wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WaitNotes {
    Shown,
    Hidden,
}

/// The result of `work`; none when Ctrl-C came first, and then the caller must abandon its open calls.
///
/// # Errors
/// The operating system refused a signal handler.
pub(super) async fn attend<T>(
    context: &Context,
    notes: WaitNotes,
    work: impl Future<Output = T>,
) -> Result<Option<T>, Failure> {
    // Each wait has a new handler, because an earlier Ctrl-C ended something else.
    let mut interrupt = ctrl_c()?;
    let mut work = pin!(work);
    let mut explanation = pin!(explain_wait(context));
    tokio::select! {
        biased;
        result = &mut work => Ok(Some(result)),
        _ = interrupt.next() => {
            if std::io::stderr().is_terminal() {
                // The terminal has printed `^C`, without a line feed.
                context.printer.note("");
            }
            Ok(None)
        }
        never = &mut explanation, if notes == WaitNotes::Shown => match never {},
    }
}

/// Reports at intervals what the shell is waiting for. The status comes through another client, because the client of
/// the shell is busy.
async fn explain_wait(context: &Context) -> Infallible {
    let began = Instant::now();
    tokio::time::sleep(FIRST_NOTE_AFTER).await;
    loop {
        let view = status::view_now(context, STATUS_TIMEOUT).await;
        let missing = match view {
            Ok(view) if view.leader.is_none() => "no leader",
            _ => "no answer",
        };
        let seconds = began.elapsed().as_secs_f64();
        context.printer.note(format_args!("{missing} for {seconds:.1} s, waiting; press Ctrl-C to give up"));
        tokio::time::sleep(NOTE_INTERVAL).await;
    }
}

/// The error for a write that the user has abandoned.
pub(super) fn abandoned(what: &str, error: &ClientError) -> Failure {
    let failure = Failure::new(Code::Interrupted, format!("{what} was abandoned"));
    match error {
        ClientError::Unknown(_) => failure.cause("it had already been sent, and may or may not be applied"),
        _ => failure.cause("it had not been sent yet, and will not be applied"),
    }
}
