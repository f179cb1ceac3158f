//! For commands that run while they hold a lock of the cluster: takes, prints and releases this lock.

use std::convert::Infallible;
use std::time::Duration;

use raftctl_client::{ClientOptions, LOCK_TTL_MIN, Lock, LockError, LockOptions};
use raftctl_cluster::spec::duration_text;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::state_machine::LeaseId;
use raftctl_raft::Index;
use raftctl_system::process::{ProcessEntry, entry_of, variable_of};
use serde::Serialize;

use crate::Context;
use crate::base::arguments;
use crate::connection::background_locks::{Obstacle, held_within, obstacle};
use crate::connection::{remote, store};
use crate::processes::signals::Signals;
use crate::terminal::values::as_text;

/// Maximum number of processes above this one that are looked at.
const PROCESSES_ABOVE_MAX: usize = 100;

/// Advice for a lock that a plain key blocks.
const OTHER_NAME: &str = "choose a lock name that is not a prefix of other keys";

/// Time after which a command says what it waits for.
const EXPLAIN_AFTER: Duration = Duration::from_secs(1);

/// The lease duration of a lock.
pub fn ttl(text: &str) -> Result<Duration, arguments::InvalidValue> {
    let ttl = arguments::ttl(text)?;
    match ttl < LOCK_TTL_MIN {
        true => Err(format!("must be at least {}", duration_text(LOCK_TTL_MIN)).into()),
        false => Ok(ttl),
    }
}

/// `raftctl.lock/v1`
#[derive(Serialize)]
pub struct LockView {
    key: String,
    /// The fencing token: the revision under which the lock was taken.
    token: u64,
    lease: String,
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    base64: bool,
}

impl LockView {
    pub fn new(key: &[u8], token: Index, lease: LeaseId) -> LockView {
        let (mut texts, base64) = as_text(&[key], false);
        let key = texts.pop().expect("one text was made");
        LockView { key, token: token.0, lease: store::lease_text(lease), base64 }
    }
}

/// Whether the lock is lost already, so that there is nothing to release.
pub fn is_lost(outcome: &Result<Exit, Failure>) -> bool {
    matches!(outcome, Err(failure) if failure.code == Code::LockLost)
}

/// Waits for the lock; returns none if an interrupt came first.
///
/// # Errors
/// The lock was not free in time, or the cluster does not answer.
pub async fn take(
    context: &Context,
    options: &LockOptions,
    wait: Option<Duration>,
    signals: &mut Signals,
) -> Result<Option<Lock>, Failure> {
    let client_options = remote::options(context, None).await?;
    let mut options = options.clone();
    options.timeout = context.timeout_or(options.timeout);
    if wait != Some(Duration::ZERO) {
        warn_if_inside(context, client_options.clone(), &options.name).await;
    }
    let mut lock = tokio::select! {
        queued = Lock::queue(client_options.clone(), &options) => queued.map_err(|error| failure("taking the lock", error))?,
        () = signals.end() => return Ok(None),
    };
    let token = Some(lock.token());
    let held = tokio::select! {
        held = held_within(&mut lock, wait) => held.map(Some),
        never = explain_wait(context, client_options.clone(), &options.name, token) => match never {},
        () = signals.end() => Ok(None),
    };
    match held {
        Ok(Some(true)) => Ok(Some(lock)),
        Ok(given_up) => {
            release(context, lock, &options).await;
            match given_up {
                Some(_) => Err(not_free(obstacle(client_options, &options.name, token).await)),
                None => Ok(None),
            }
        }
        Err(error @ (LockError::Client(_) | LockError::Store(_) | LockError::Bind(_))) => {
            Err(failure("taking the lock", error))
        }
        Err(lost) => Err(Failure::new(Code::LockLost, "the place in the lock's queue was lost, and nothing was run")
            .because(&lost)
            .fix("try again; with a longer --ttl, the place survives a longer outage")),
    }
}

/// Says after a while what the place with this token waits for. Waiting for a holder is normal, so only users at a
/// terminal are told about that.
pub async fn explain_wait(context: &Context, client: ClientOptions, name: &[u8], token: Option<Index>) -> Infallible {
    tokio::time::sleep(EXPLAIN_AFTER).await;
    match obstacle(client, name, token).await {
        Some(plain @ Obstacle::PlainKey(_)) => context.printer.warning(format_args!("{plain}; {OTHER_NAME}")),
        Some(holder) if context.printer.may_draw() => {
            context.printer.note(format_args!("waiting for the lock: {holder}"))
        }
        _ => {}
    }
    std::future::pending().await
}

/// Warns if a plain key keeps every client from getting this lock.
pub async fn warn_if_blocked(context: &Context, name: &[u8]) -> Result<(), Failure> {
    if let Some(plain @ Obstacle::PlainKey(_)) = obstacle(remote::options(context, None).await?, name, None).await {
        context.printer.warning(format_args!("{plain}; {OTHER_NAME}"));
    }
    Ok(())
}

/// Warns about a lock that is held for the command to which this process belongs: if that command waits for this
/// process, the lock is never free.
pub async fn warn_if_inside(context: &Context, options: ClientOptions, name: &[u8]) {
    let mut above = locks_above();
    above.retain(|(_, key)| key.starts_with(name));
    if above.is_empty() {
        return;
    }
    let Ok(mut client) = remote::start(options) else { return };
    // If there is no answer, taking the lock fails, too, and says why.
    let holder = client.lock_holder(name, context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    client.close().await;
    let Ok((Some(holder), _)) = holder else { return };
    if let Some((process, _)) = above.iter().find(|(_, key)| *key == holder.key) {
        context.printer.warning(format_args!(
            "process {process} holds this lock while it runs the command that this one belongs to; if that command \
             waits for this one, both wait forever"
        ));
    }
}

/// The locks under which this process runs: the keys, and the processes that hold them.
fn locks_above() -> Vec<(u32, Vec<u8>)> {
    let (mut found, mut process): (Vec<(u32, Vec<u8>)>, _) = (Vec::new(), std::process::id());
    for _ in 0..PROCESSES_ABOVE_MAX {
        let Some(ProcessEntry { parent, .. }) = entry_of(process) else { break };
        match (variable_of(process, "RAFTCTL_LOCK_KEY"), found.last_mut()) {
            // The holder gives the variable to its command, and does not have it itself.
            (Some(key), Some((holder, known))) if *known == key => *holder = parent,
            (Some(key), _) => found.push((parent, key)),
            (None, _) => {}
        }
        process = parent;
    }
    found
}

pub fn not_free(obstacle: Option<Obstacle>) -> Failure {
    let fix = if matches!(obstacle, Some(Obstacle::PlainKey(_))) { OTHER_NAME } else { "use a longer --wait" };
    let cause =
        obstacle.map_or_else(|| "another client holds it, or has waited longer".to_owned(), |one| one.to_string());
    Failure::new(Code::LockTimeout, "the lock was not free in time").cause(cause).fix(fix)
}

pub fn print(context: &Context, view: &LockView) -> Result<(), Failure> {
    match context.printer.is_table() {
        true => context.printer.line(format_args!("token {} key {}", view.token, view.key))?,
        false => context.printer.item("raftctl.lock/v1", view)?,
    }
    context.printer.flush()
}

/// Releases the lock for the next client. If that fails, the lock is free when its lease ends.
pub async fn release(context: &Context, lock: Lock, options: &LockOptions) {
    lock.release().await.unwrap_or_else(|error| warn_of_unreleased(context, &error, options));
}

/// As `release`, with one more read. Returns whether the key of the lock was found to be gone.
pub async fn release_and_check(context: &Context, lock: Lock, options: &LockOptions) -> bool {
    let was_held = lock.release_if_held().await.inspect_err(|error| warn_of_unreleased(context, error, options));
    matches!(was_held, Ok(false))
}

fn warn_of_unreleased(context: &Context, error: &LockError, options: &LockOptions) {
    let seconds = options.ttl.as_secs_f64();
    context.printer.warning(format_args!("could not release the lock: {error}; its lease expires in {seconds} s"));
}

/// The error for a lock that is not held.
pub fn failure(what: &str, error: LockError) -> Failure {
    match error {
        LockError::Client(error) => remote::failure(what, &error),
        LockError::Store(error) => store::refused(what, error),
        LockError::Bind(error) => Failure::new(Code::ClientFailed, "cannot open a UDP port").because(&error),
        lost => {
            Failure::new(Code::LockLost, "the lock was lost").because(&lost).fix("check what was done, then try again")
        }
    }
}
