//! Records the events in a running cluster as a story for `raftctl view`.

use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use raftctl_client::story::Closeness;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Code, Failure};
use raftctl_story::{Header, Record, Recorder, Story};
use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::Context;
use crate::base::{files, threads};
use crate::connection::live::{LiveRecords, Times};
use crate::connection::remote;
use crate::text::words::counted;

/// Time for the nodes to report their past events.
const PAST_TIMEOUT: Duration = Duration::from_secs(2);

/// Time to wait at the end of a recording for the newest events of the nodes.
const LAST_EVENTS_WAIT: Duration = Duration::from_millis(200);

/// An unfinished story, which begins at time 0 with its first record.
pub struct Recording {
    story: Recorder,
    times: Times,
    began_us: Option<u64>,
}

impl Recording {
    pub fn new(title: &str) -> Recording {
        Recording {
            story: Recorder::new(Header::new(title, "cluster", "us")),
            times: Times::since_boot(),
            began_us: None,
        }
    }

    /// Sets the order in which the nodes are shown.
    pub fn set_nodes(&mut self, nodes: Vec<String>) {
        self.story.header.nodes = nodes;
    }

    /// Adds a record; records must come in order.
    pub fn take(&mut self, record: &Record) {
        let began_us = *self.began_us.get_or_insert(record.at_us);
        self.story.take(record.clone().at(record.at_us.saturating_sub(began_us)));
    }

    pub fn finish(mut self) -> Story {
        self.story.header.began = self.began_us.map(|began_us| format!("{:.6}", self.times.of(began_us)));
        self.story.finish()
    }
}

/// # Errors
/// The file cannot be written.
pub fn save(context: &Context, path: &Path, story: &Story) -> Result<(), Failure> {
    files::write_open_file(path, story.to_string().as_bytes())?;
    let (count, place) = (story.lines().len(), quoted_path(path));
    context.printer.note(format_args!("{} saved; show them with: raftctl view {place}", counted(count, "record")));
    Ok(())
}

/// Records the events of a cluster in a separate thread. The returned function ends the recording and returns the
/// story.
///
/// # Errors
/// The nodes do not report their events.
pub fn start(context: Context, title: &str) -> Result<impl FnOnce() -> Result<Story, Failure> + use<>, Failure> {
    let (ready, begun) = mpsc::channel();
    let (end, ended) = oneshot::channel::<()>();
    let title = title.to_owned();
    let thread = threads::start(move || {
        remote::block_on(async {
            let mut live = LiveRecords::open(&context, None, Closeness::Details).await?;
            let mut recording = Recording::new(&title);
            recording.set_nodes(live.nodes());
            live.past(PAST_TIMEOUT).await.iter().for_each(|record| recording.take(record));
            // The caller may have given up.
            let _ = ready.send(());
            let end = async {
                let _ = ended.await;
                sleep(LAST_EVENTS_WAIT).await;
            };
            tokio::pin!(end);
            loop {
                tokio::select! {
                    records = live.next() => records.iter().for_each(|record| recording.take(record)),
                    () = &mut end => break,
                }
            }
            live.rest().iter().for_each(|record| recording.take(record));
            Ok(recording.finish())
        })
    })?;
    let finish = move || {
        drop(end);
        thread.join().unwrap_or_else(|_| Err(Failure::new(Code::ClientFailed, "the recording has failed")))
    };
    // If the thread fails, it ends before it is ready.
    match begun.recv() {
        Ok(()) => Ok(finish),
        Err(_) => Err(finish().err().unwrap_or_else(|| Failure::new(Code::ClientFailed, "the recording has failed"))),
    }
}
