//! Runs the transfers of the maintenance on other threads, so that the leader can upload new entries meanwhile.
//!
//! Only snapshots and log objects go there. Their names determine their contents, so a result that is collected later is
//! still right.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Instant;

use raftctl_archive::folder::Folder;
use raftctl_archive::rules::names::{Name, Place};
use raftctl_archive::rules::{ArchiveError, Objects, Page, Result};
use raftctl_system::threads::Threads;

/// Number of rounds after which the maintenance no longer wants a result that it has not asked for.
const ROUNDS_KEPT: u64 = 30;

/// Work on another thread.
pub(crate) struct Task<T>(Receiver<Result<T>>);

struct Transfer {
    task: Task<Vec<u8>>,
    /// The last round that has asked for it.
    asked: u64,
}

pub(crate) struct Background {
    folder: Folder,
    /// By the name, and by whether it is an upload.
    transfers: RefCell<BTreeMap<(Name, bool), Transfer>>,
    round: Cell<u64>,
    deadline: Cell<Instant>,
}

impl<T: Send + 'static> Task<T> {
    pub(crate) fn start(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<Task<T>> {
        static THREADS: Threads = Threads::new("backup-task", 32).kept();
        let (sender, receiver) = mpsc::channel();
        // Nobody may want the result any more.
        let started = THREADS.call(move || drop(sender.send(work())));
        started
            .map(|_| Task(receiver))
            .map_err(|error| ArchiveError::unavailable(error, "check the speed of the store"))
    }

    /// Fails with `Pending` at the deadline.
    pub(crate) fn wait(&self, deadline: Instant) -> Result<T> {
        match self.0.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            Ok(result) => result,
            Err(RecvTimeoutError::Timeout) => Err(ArchiveError::Pending),
            Err(RecvTimeoutError::Disconnected) => {
                Err(ArchiveError::unavailable("a thread of the backup has panicked", "see the log of the node"))
            }
        }
    }
}

impl Background {
    pub(crate) fn new(folder: Folder) -> Background {
        Background { folder, transfers: RefCell::default(), round: Cell::new(0), deadline: Cell::new(Instant::now()) }
    }

    /// No request waits for a transfer beyond this deadline.
    pub(crate) fn begin_round(&self, deadline: Instant) {
        self.round.set(self.round.get() + 1);
        self.deadline.set(deadline);
        self.transfers.borrow_mut().retain(|_, transfer| self.round.get() - transfer.asked <= ROUNDS_KEPT);
    }

    /// Uploads `content`, or downloads the object without it.
    fn transfer(&self, name: Name, content: Option<&[u8]>) -> Result<Vec<u8>> {
        let key = (name, content.is_some());
        let running = self.transfers.borrow_mut().remove(&key);
        let task = match running {
            Some(transfer) => transfer.task,
            None => {
                let (folder, content) = (self.folder.clone(), content.map(<[u8]>::to_vec));
                Task::start(move || match content {
                    Some(content) => folder.put(name, &content).map(|()| Vec::new()),
                    None => folder.get(name),
                })?
            }
        };
        let result = task.wait(self.deadline.get());
        if matches!(result, Err(ArchiveError::Pending)) {
            self.transfers.borrow_mut().insert(key, Transfer { task, asked: self.round.get() });
        }
        result
    }
}

impl Objects for Background {
    fn get(&self, name: Name) -> Result<Vec<u8>> {
        if name.bytes() == 0 { self.folder.get(name) } else { self.transfer(name, None) }
    }

    fn put(&self, name: Name, content: &[u8]) -> Result<()> {
        if name.bytes() == 0 { self.folder.put(name, content) } else { self.transfer(name, Some(content)).map(drop) }
    }

    fn delete(&self, name: Name) -> Result<()> {
        self.folder.delete(name)
    }

    fn list(&self, token: Option<&str>) -> Result<Page<Name>> {
        self.folder.list(token)
    }

    fn list_from(&self, place: Place) -> Result<Page<Name>> {
        self.folder.list_from(place)
    }

    fn check_mounted(&self) -> Result<()> {
        self.folder.check_mounted()
    }
}
