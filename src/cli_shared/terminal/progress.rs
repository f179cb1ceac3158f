//! Shows the progress of long work: a bar on stderr, after half a second, and only on a terminal.
//!
//! A thread draws the bar, so a report costs next to nothing, and callers can report every record.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use rustix::fs::FileType;

use crate::base::threads;
use crate::terminal::bars;
use crate::terminal::context::Context;

/// Time after which a bar appears.
const SHOW_AFTER: Duration = Duration::from_millis(500);

/// Time between two frames of a bar.
pub const FRAME_INTERVAL: Duration = Duration::from_millis(100);

/// Shows a spinner during `work`, whose progress is not known.
pub fn with_spinner<T>(context: &Context, what: &str, work: impl FnOnce() -> T) -> T {
    let _spinner = Progress::start(context, what.to_owned(), Unit::Unknown, None);
    work()
}

/// The progress of one piece of work. Its bar disappears when it is dropped.
pub struct Progress(Option<Arc<Shared>>);

/// What the numbers of a bar count.
#[derive(Clone, Copy)]
enum Unit {
    Unknown,
    Bytes,
    /// Things that take about the same time each, such as `keys`.
    Items(&'static str),
    /// Steps of a plan. Their durations differ too much for an estimate of the remaining time.
    Steps,
}

struct Shared {
    unit: Unit,
    done: AtomicU64,
    display: Mutex<Display>,
}

struct Display {
    what: String,
    total: Option<u64>,
    hidden_until: Instant,
    bar: Option<ProgressBar>,
    has_ended: bool,
}

impl Progress {
    /// `what` is the work, such as `reading n1`; it reads `total_bytes`.
    pub fn new(context: &Context, what: impl Into<String>, total_bytes: u64) -> Progress {
        Progress::of_bytes(context, what, Some(total_bytes))
    }

    /// `new` for work whose size may be unknown.
    pub fn of_bytes(context: &Context, what: impl Into<String>, total_bytes: Option<u64>) -> Progress {
        Progress::start(context, what.into(), Unit::Bytes, total_bytes)
    }

    /// The progress of work that reads a whole file. If its size is unknown, reading it will report why.
    pub fn of_file(context: &Context, what: impl Into<String>, file: &Path) -> Progress {
        Progress::of_bytes(context, what, file.metadata().ok().map(|metadata| metadata.len()))
    }

    /// The progress of work on many things. `plural` names them, such as `keys`.
    pub fn of_items(context: &Context, what: impl Into<String>, plural: &'static str, total: Option<u64>) -> Progress {
        Progress::start(context, what.into(), Unit::Items(plural), total)
    }

    /// The progress of a plan. A single step shows its own.
    pub fn of_steps(context: &Context, what: impl Into<String>, step_count: usize) -> Progress {
        if step_count < 2 {
            return Progress::hidden();
        }
        Progress::start(context, what.into(), Unit::Steps, Some(step_count as u64))
    }

    /// A progress that shows nothing.
    pub fn hidden() -> Progress {
        Progress(None)
    }

    fn start(context: &Context, what: String, unit: Unit, total: Option<u64>) -> Progress {
        if !context.printer.may_draw() {
            return Progress::hidden();
        }
        let display = Display { what, total, hidden_until: Instant::now() + SHOW_AFTER, bar: None, has_ended: false };
        let shared = Arc::new(Shared { unit, done: AtomicU64::new(0), display: Mutex::new(display) });
        let drawn = shared.clone();
        // Without a thread, the work goes on without a bar.
        let _ = threads::start(move || {
            while drawn.draw() {
                thread::sleep(FRAME_INTERVAL);
            }
        });
        Progress(Some(shared))
    }

    /// For work that also writes to stdout. If that is a pipe, there is no bar, because the next program may use the
    /// terminal, as `less` does.
    #[must_use]
    pub fn beside_stream(self, context: &Context) -> Progress {
        if context.printer.stdout_is_terminal() || is_stdout_a_file() { self } else { Progress::hidden() }
    }

    pub fn is_hidden(&self) -> bool {
        self.0.is_none()
    }

    /// Adds the amount that was done since the last call.
    pub fn advance(&self, amount: u64) {
        if let Some(shared) = &self.0 {
            shared.done.fetch_add(amount, Ordering::Relaxed);
        }
    }

    /// Reports the amount that is done in all.
    pub fn set_done(&self, amount: u64) {
        if let Some(shared) = &self.0 {
            shared.done.store(amount, Ordering::Relaxed);
        }
    }

    /// Reports a total that was not known at the start.
    pub fn set_total(&self, total: u64) {
        if let Some(shared) = &self.0 {
            let mut display = shared.display();
            if display.total.replace(total) != Some(total) {
                display.remove_bar();
            }
        }
    }

    /// Removes the bar before output on stdout. It appears again after `SHOW_AFTER`.
    pub fn clear(&self) {
        if let Some(shared) = &self.0 {
            let mut display = shared.display();
            display.hidden_until = Instant::now() + SHOW_AFTER;
            display.remove_bar();
        }
    }

    /// Removes the bar for good.
    pub fn finish(&self) {
        if let Some(shared) = &self.0 {
            let mut display = shared.display();
            display.has_ended = true;
            display.remove_bar();
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.finish();
    }
}

fn is_stdout_a_file() -> bool {
    let status = rustix::fs::fstat(std::io::stdout());
    status.is_ok_and(|status| FileType::from_raw_mode(status.st_mode) == FileType::RegularFile)
}

impl Shared {
    fn display(&self) -> MutexGuard<'_, Display> {
        self.display.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Draws one frame. Returns false when the work has ended.
    fn draw(&self) -> bool {
        let mut display = self.display();
        if display.has_ended {
            return false;
        }
        if Instant::now() < display.hidden_until {
            return true;
        }
        let Display { what, total, bar, .. } = &mut *display;
        let done = self.done.load(Ordering::Relaxed).min(total.unwrap_or(u64::MAX));
        let bar = bar.get_or_insert_with(|| {
            let bar = ProgressBar::hidden().with_style(style(self.unit, total.is_some())).with_message(what.clone());
            bar.set_length(total.unwrap_or(u64::MAX));
            // The work that was done before the bar appeared must not count as done in no time.
            bar.set_position(done);
            bar.reset_eta();
            bars::show(bar)
        });
        bar.set_position(done);
        bar.tick();
        true
    }
}

impl Display {
    fn remove_bar(&mut self) {
        if let Some(bar) = self.bar.take() {
            bar.finish_and_clear();
        }
    }
}

fn style(unit: Unit, has_total: bool) -> ProgressStyle {
    let template = match (unit, has_total) {
        (Unit::Unknown, _) => "{spinner} {msg}".to_owned(),
        (Unit::Bytes, false) => "{spinner} {msg}: {bytes}".to_owned(),
        (Unit::Bytes, true) => "{msg} [{bar:24}] {bytes} of {total_bytes}{left}".to_owned(),
        (Unit::Items(plural), false) => format!("{{spinner}} {{msg}}: {{human_pos}} {plural}"),
        (Unit::Items(plural), true) => format!("{{msg}} [{{bar:24}}] {{human_pos}} of {{human_len}} {plural}{{left}}"),
        (Unit::Steps, _) => "{msg} [{bar:24}] {pos} of {len} steps, {elapsed}".to_owned(),
    };
    let time_left = |state: &indicatif::ProgressState, out: &mut dyn std::fmt::Write| {
        let seconds = state.eta().as_secs();
        // A stalled bar has an estimate of years, and a new one has none.
        if (1..24 * 3600).contains(&seconds) {
            // The target is a string in memory.
            let _ = write!(out, ", {:#} left", indicatif::HumanDuration(state.eta()));
        }
    };
    let style = ProgressStyle::with_template(&template).expect("the templates are well formed");
    style.with_key("left", time_left).progress_chars("=> ")
}
