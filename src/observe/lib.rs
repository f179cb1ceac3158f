//! Turns events into log lines, and the state of a node into metrics.
//!
//! `log` writes lines to a file of limited size and, for a node in a terminal, to stderr; `describe` turns an event of
//! the core into a severity and a sentence; `line` is the format of a line and its parser. `metrics` writes and reads
//! the text that Prometheus collects.
//!
//! A full disk or a stuck terminal never stops a node. Lines that could not be written are counted and reported later.

#![forbid(unsafe_code)]

pub mod client_meter;
mod describe;
mod etcd_meter;
pub mod etcd_metrics;
mod file;
pub mod file_thread;
mod level;
mod line;
mod log;
pub mod metrics;
mod refusals;

pub use describe::{describe, severity};
pub use etcd_meter::{EtcdLimit, EtcdMeter, MeteredCall, MeteredConnection};
pub use file::{LOG_FILE_BYTES_MAX, LogFile, old_log_file};
pub use level::{Level, UnknownLevel};
pub use line::{LINE_BYTES_MAX, LogLine, format_line, is_problem, read_line};
pub use log::{Log, LogOptions, PROGRAM_MARK};
pub use refusals::RefusalLog;
