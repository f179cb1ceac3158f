//! The progress bars that are on the screen. Other output must pass them without mixing with them.

use std::sync::OnceLock;

use indicatif::{MultiProgress, ProgressBar};

/// All bars of the process. They share the last lines of the terminal.
static BARS: OnceLock<MultiProgress> = OnceLock::new();

/// Shows a bar below those that are visible.
pub fn show(bar: ProgressBar) -> ProgressBar {
    BARS.get_or_init(MultiProgress::new).add(bar)
}

/// Hides all bars while `work` uses the terminal.
pub fn without_bars<T>(work: impl FnOnce() -> T) -> T {
    match BARS.get() {
        Some(bars) => bars.suspend(work),
        None => work(),
    }
}
