//! Gives clients the files of the node's log, from which they find earlier states by themselves. Another thread reads
//! the files, so that a cold disk never delays the event loop.

use std::path::Path;

use raftctl_kv::api::{Answer, ClientId, FilePart, Refused, Response};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::log_files::read_part;
use raftctl_system::threads::Threads;

use crate::event_loop::EventLoop;

/// Threads that read the files. `place_for_answer` limits the reads that wait.
static READERS: Threads = Threads::new("log-files", 8).reused();

impl EventLoop {
    /// Begins to read a part of a file, or refuses it.
    pub(crate) fn take_file_request(&mut self, client: ClientId, id: u64, part: FilePart) {
        let place = match self.place_for_answer() {
            Ok(place) => place,
            Err(because) => return self.answer(client, Response { id, answer: Answer::Refused(because) }),
        };
        let data_dir = Path::new(&self.facts.data_dir).to_path_buf();
        tokio::spawn(async move {
            let read =
                READERS.compute(move || read_part(&RealDisk, &data_dir, &part).map_err(|error| error.to_string()));
            let read = read.await.unwrap_or_else(|| Err("the node is stopping".to_owned()));
            let refused = |because: String| Answer::Refused(Refused::Unavailable { because: because.into() });
            let answer = read.map_or_else(refused, |bytes| Answer::SnapshotPart(bytes.into()));
            place.send((client, Response { id, answer }));
        });
    }
}
