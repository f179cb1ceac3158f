//! The applications of an upgrade: a slow writer that remembers its acknowledged writes, and the holder of a lease.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use serde_json::Value;

use crate::common::{Bed, Reader, TIMEOUT, wait_for, wait_until};

/// Pause between two writes, which leaves the processors to the bed.
const PAUSE: Duration = Duration::from_millis(500);

/// Number of writes for each `exec`, which costs far more than a write.
const BATCH: usize = 6;

pub struct Writer {
    raftctl: &'static str,
    acknowledgements: Receiver<String>,
    keys: Vec<String>,
    is_over: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Writer {
    /// `raftctl` is the beginning of a command that reaches the cluster.
    pub fn start(bed: &Bed, raftctl: &'static str) -> Writer {
        let (mut shell, (sender, acknowledgements)) = (bed.reader(), channel());
        let is_over = Arc::new(AtomicBool::new(false));
        let must_end = Arc::clone(&is_over);
        let thread = thread::spawn(move || {
            for number in (0..).take_while(|_| !must_end.load(Ordering::Relaxed)) {
                for key in write_batch(&mut shell, raftctl, number) {
                    sender.send(key).expect("the writer outlives its thread");
                }
            }
        });
        Writer { raftctl, acknowledgements, keys: Vec::new(), is_over, thread: Some(thread) }
    }

    /// Checks that writes still succeed, and that all acknowledged ones are there.
    pub fn assert_nothing_is_lost(&mut self, reader: &mut Reader, after: &str) {
        self.keys.extend(self.acknowledgements.try_iter());
        // The writes of the current batch may be older than this call.
        for _ in 0..=BATCH {
            let next = self.acknowledgements.recv_timeout(TIMEOUT);
            self.keys.push(next.unwrap_or_else(|_| panic!("no write succeeds after {after}")));
        }
        let stored = wait_for("the keys can be read", || {
            let (printed, code) = reader.run(&format!("{} scan written/", self.raftctl));
            (code == 0).then(|| printed.join("\n"))
        });
        let lost: Vec<&String> = self.keys.iter().filter(|key| !stored.contains(*key)).collect();
        assert!(lost.is_empty(), "lost after {after}: {lost:?}");
    }
}

/// Returns the keys whose writes were acknowledged.
fn write_batch(shell: &mut Reader, raftctl: &str, number: u32) -> Vec<String> {
    let request = r#"{"id": "%s", "op": "put", "key": "%s", "value": "yes"}\n"#;
    let pause = PAUSE.as_secs_f64();
    let pipe = format!("timeout 60 {} pipe", raftctl.replace(" exec ", " exec -i "));
    // The exit code is that of `exec`, which may be cut off together with its container.
    let (printed, _) = shell.run(&format!(
        "for key in written/{number:05}/{{1..{BATCH}}}; do sleep {pause}; printf '{request}' $key $key; done | {pipe}"
    ));
    let answers = printed.iter().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    answers
        .filter(|answer| answer["ok"] == true)
        .filter_map(|answer| answer["id"].as_str().map(str::to_owned))
        .collect()
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        let has_ended = self.thread.take().is_some_and(|thread| thread.join().is_ok());
        assert!(has_ended || thread::panicking(), "the writer has failed");
    }
}

/// Starts a client in the background of `shell` that leads an election. It ends if it cannot renew its lease.
pub fn hold_lease(shell: &mut Reader, raftctl: &str) {
    shell.ok(&format!("{raftctl} elect work holder &>holder.log & holder=$!"));
    assert_lease_is_held(shell, raftctl, "the election");
}

pub fn assert_lease_is_held(shell: &mut Reader, raftctl: &str, after: &str) {
    wait_until(&format!("the holder leads after {after}"), || {
        assert_eq!(shell.run("kill -0 $holder").1, 0, "lost after {after}: {}", shell.ok("cat holder.log"));
        let (printed, code) = shell.run(&format!("{raftctl} elect work"));
        code == 0 && printed.concat().contains("holder")
    });
}
