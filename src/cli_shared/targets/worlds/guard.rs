//! Runs a simulated cluster in which an assertion of the tested code may fail. Such a failure is a result like a
//! violated invariant, and its report names the seed.
//!
//! If panics unwind, the caller gets the report. If they abort, as in release builds, a panic hook prints the report,
//! and ends the process with the exit code of a violated invariant.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::sync::Once;

use raftctl_diagnostic::Exit;
use raftctl_simulator::sim::{Report, RunOptions, run_seed};

use super::failure;
use crate::base::failure::to_text;

thread_local! {
    /// The seed and options that this thread runs now.
    static RUNNING: RefCell<Option<(u64, RunOptions)>> = const { RefCell::new(None) };
    /// The message of the last panic in such a run.
    static MESSAGE: Cell<Option<String>> = const { Cell::new(None) };
}

static HOOK: Once = Once::new();

/// Runs a seed. Reports a failed assertion as a violation. `keeps_lines`: whether the report has a line for each step.
pub fn run_guarded(seed: u64, options: &RunOptions, keeps_lines: bool) -> Report {
    guarded(seed, options, || run_seed(seed, options, keeps_lines))
        .unwrap_or_else(|message| Report::of_panic(seed, options, &message))
}

/// Calls `work`, which runs a seed.
///
/// # Errors
/// The message of a failed assertion.
pub fn guarded<T>(seed: u64, options: &RunOptions, work: impl FnOnce() -> T) -> Result<T, String> {
    HOOK.call_once(install);
    RUNNING.set(Some((seed, options.clone())));
    let outcome = catch_unwind(AssertUnwindSafe(work));
    RUNNING.set(None);
    outcome.map_err(|_| MESSAGE.take().unwrap_or_else(|| "an assertion failed".to_owned()))
}

/// Installs a hook that stores the messages of panics in simulated clusters. Other panics are printed as usual.
fn install() {
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        let running = RUNNING.with_borrow(Clone::clone);
        let Some((seed, options)) = running else { return default_hook(info) };
        let message = describe(info);
        if cfg!(panic = "abort") {
            let report = Report::of_panic(seed, &options, &message);
            eprint!("{}", anstream::adapter::strip_str(&to_text(&failure(&report, &options))));
            std::process::exit(i32::from(Exit::Corrupt.code()));
        }
        MESSAGE.set(Some(message));
    }));
}

fn describe(info: &PanicHookInfo<'_>) -> String {
    let text = info.payload_as_str().unwrap_or("an assertion failed");
    match info.location() {
        Some(place) => format!("{text} ({}:{})", place.file(), place.line()),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_assertion_becomes_a_report_with_its_place() {
        let options = RunOptions::default();
        let message = guarded(3, &options, || panic!("terms never fall")).map(|()| "nothing").unwrap_err();
        assert!(message.starts_with("terms never fall (") && message.contains("guard.rs:"), "{message}");
        assert_eq!(guarded(3, &options, || 5), Ok(5));
    }
}
