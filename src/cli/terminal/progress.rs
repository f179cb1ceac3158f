//! Shows the progress of long work: a bar on stderr, after half a second, and only on a terminal.
//!
//! Calls cost next to nothing while no bar is shown, so that callers can report every record.

use std::cell::{Cell, RefCell};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

use crate::terminal::context::Context;

/// Time after which a bar appears.
const SHOW_AFTER: Duration = Duration::from_millis(500);

/// Number of bytes after which the clock is read again.
const CHECK_INTERVAL_BYTES: u64 = 4 * 1024 * 1024;

/// Time between two frames of a spinner.
const FRAME_INTERVAL: Duration = Duration::from_millis(100);

/// Shows a spinner during `work`, whose progress is not known.
pub fn with_spinner<T>(context: &Context, what: &str, work: impl FnOnce() -> T) -> T {
    if !context.printer.may_draw() {
        return work();
    }
    let mut result = None;
    spin_during(what, Box::new(|| result = Some(work())));
    result.expect("the work has run")
}

/// Not generic, so that the thread is compiled once.
fn spin_during(what: &str, work: Box<dyn FnOnce() + '_>) {
    let (working, ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        // Without a thread, there is no spinner.
        let _ = thread::Builder::new().spawn_scoped(scope, move || {
            if ended.recv_timeout(SHOW_AFTER) == Err(RecvTimeoutError::Timeout) {
                let bar = ProgressBar::new_spinner().with_message(what.to_owned());
                // No value is ever sent: the channel closes when the work has ended.
                while ended.recv_timeout(FRAME_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    bar.tick();
                }
                bar.finish_and_clear();
            }
        });
        work();
        drop(working);
    });
}

/// The progress of work that reads a known number of bytes.
pub struct Progress {
    may_draw: bool,
    what: String,
    total_bytes: u64,
    done_bytes: Cell<u64>,
    checked_bytes: Cell<u64>,
    began: Cell<Instant>,
    bar: RefCell<Option<ProgressBar>>,
}

impl Progress {
    /// `what` is the work, such as `reading n1`; it reads `total_bytes`.
    pub fn new(context: &Context, what: impl Into<String>, total_bytes: u64) -> Progress {
        Progress {
            may_draw: context.printer.may_draw(),
            what: what.into(),
            total_bytes,
            done_bytes: Cell::new(0),
            checked_bytes: Cell::new(0),
            began: Cell::new(Instant::now()),
            bar: RefCell::new(None),
        }
    }

    /// Adds the number of bytes that were read since the last call.
    pub fn advance(&self, bytes: u64) {
        let done = self.done_bytes.get() + bytes;
        self.done_bytes.set(done);
        if self.may_draw && done >= self.checked_bytes.get() + CHECK_INTERVAL_BYTES {
            self.checked_bytes.set(done);
            self.draw();
        }
    }

    /// Removes the bar before other output. It appears again after `SHOW_AFTER`.
    pub fn clear(&self) {
        if let Some(bar) = self.bar.take() {
            bar.finish_and_clear();
        }
        if self.may_draw {
            self.began.set(Instant::now());
        }
    }

    fn draw(&self) {
        if self.began.get().elapsed() < SHOW_AFTER {
            return;
        }
        let mut bar = self.bar.borrow_mut();
        let bar = bar.get_or_insert_with(|| {
            let style = ProgressStyle::with_template("{msg} [{bar:30}] {bytes} of {total_bytes}, {eta} left")
                .expect("the template is well formed")
                .progress_chars("=> ");
            ProgressBar::new(self.total_bytes).with_style(style).with_message(self.what.clone())
        });
        bar.set_position(self.done_bytes.get().min(self.total_bytes));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}
