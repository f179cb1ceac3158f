//! Leaves a note about damage or an entry that stops this node, and removes it once the node has got past that.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::{Level, Log, file_thread};
use raftctl_raft::Index;
use raftctl_storage::layout::{FatalEntry, LastFailure, MemoryNeed};

/// The entry at which an earlier process has crashed, until this one has applied it.
pub(crate) struct EarlierCrash {
    dir: PathBuf,
    entry: Option<FatalEntry>,
}

impl EarlierCrash {
    /// Call this once the data is open, which disproves any note about damage.
    pub(crate) fn read(dir: &Path, log: &Log) -> EarlierCrash {
        if matches!(LastFailure::read(dir), Some(LastFailure::Damage(_))) {
            remove(dir, log);
        }
        EarlierCrash { dir: dir.to_path_buf(), entry: FatalEntry::read(dir) }
    }

    pub(crate) fn follow(&mut self, applied: u64, log: &Log) {
        if self.entry.take_if(|entry| entry.index <= applied).is_some() {
            remove(&self.dir, log);
        }
    }

    pub(crate) fn problem(&self, node: &str) -> Option<Problem> {
        self.entry.as_ref().map(|entry| fatal_entry_problem(node, entry))
    }
}

pub fn fatal_entry_problem(node: &str, entry: &FatalEntry) -> Problem {
    Problem::new(Code::FatalEntry, Severity::Error, Some(node), entry.message(node), FatalEntry::FIX)
}

fn remove(dir: &Path, log: &Log) {
    if let Err(error) = LastFailure::remove(dir) {
        log.line(Level::Warn, &format!("cannot remove the note about an earlier failure: {error}"));
    }
}

pub(crate) fn note(dir: &Path, failure: &LastFailure, log: &Log) {
    if let Err(error) = failure.write(dir) {
        log.line(Level::Warn, &format!("cannot note why this node stops: {error}"));
    }
}

/// Writes or removes the note about memory. A note about another failure matters more, and stays.
pub(crate) fn note_memory(dir: &Path, need: Option<MemoryNeed>, log: &Log) {
    match (LastFailure::read(dir), need) {
        (None | Some(LastFailure::Memory(_)), Some(need)) => note(dir, &LastFailure::Memory(need), log),
        (Some(LastFailure::Memory(_)), None) => remove(dir, log),
        _ => {}
    }
}

pub(crate) fn note_entry(dir: &Path, index: Index, cause: &str, log: &Log) -> FatalEntry {
    let entry = FatalEntry::new(index.0, cause, raftctl_system::build_id::own(), FatalEntry::read(dir));
    note(dir, &LastFailure::Entry(entry.clone()), log);
    entry
}

/// A core dump would contain the private keys and all values. The hard limit stays, so that `prlimit` can allow one.
pub(crate) fn turn_off_core_dumps() -> std::io::Result<()> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    Ok(setrlimit(Resource::Core, Rlimit { current: Some(0), ..getrlimit(Resource::Core) })?)
}

/// From now on, a panic while an entry is applied names that entry, and ends the process.
pub(crate) fn name_entry_on_panic(dir: &Path, log: &Arc<Log>, echo: bool) {
    let dir = dir.to_path_buf();
    // A log prints its last lines when it is dropped, so the hook must not keep it.
    let log = Arc::downgrade(log);
    let usual = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        usual(panic);
        let Some((index, log)) = raftctl_replica::applying::entry().zip(log.upgrade()) else {
            return file_thread::flush();
        };
        let entry = note_entry(&dir, index, &panic.to_string(), &log);
        let what = entry.message("this node");
        log.problem(Level::Error, Code::FatalEntry, &format!("{what}: {}", entry.cause));
        if echo {
            // The thread that prints the log may not run again. If this fails too, the files have the index.
            let _ = writeln!(std::io::stderr(), "error[{}]: {what}\n  try: {}", Code::FatalEntry, FatalEntry::FIX);
        }
        file_thread::flush();
        // A build that unwinds would otherwise wait for a large entry for ever.
        std::process::abort();
    }));
}

#[cfg(test)]
mod tests {
    use raftctl_observe::LogOptions;

    use super::*;

    fn open_log(dir: &Path) -> Arc<Log> {
        let file = dir.join("node.log");
        Arc::new(Log::open(&LogOptions { file, name: "n1".to_owned(), level: Level::Info, echo: false }))
    }

    /// The hook ends its process, so this test starts itself again.
    #[test]
    fn a_panic_names_its_entry_until_that_is_applied() {
        const IS_CHILD: &str = "RAFTCTL_TEST_PANICS";
        if std::env::var_os(IS_CHILD).is_some() {
            let log = open_log(Path::new("."));
            name_entry_on_panic(Path::new("."), &log, true);
            raftctl_replica::applying::begin(Index(41));
            panic!("a bug");
        }
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path();
        let mut child = std::process::Command::new(std::env::current_exe().unwrap());
        let ended = child.arg("a_panic_names_its_entry").env(IS_CHILD, "1").current_dir(dir).output().unwrap();
        assert_eq!(ended.status.code(), None, "{ended:?}");
        for said in [ended.stderr, std::fs::read(dir.join("node.log")).unwrap()] {
            assert!(String::from_utf8_lossy(&said).contains("crashed while applying entry 41"));
        }
        assert!(FatalEntry::read(dir).unwrap().cause.ends_with("a bug"));

        let log = open_log(dir);
        let mut crash = EarlierCrash::read(dir, &log);
        crash.follow(40, &log);
        assert_eq!(crash.problem("n1").unwrap().message, "n1 has crashed while applying entry 41");
        crash.follow(41, &log);
        assert_eq!((crash.problem("n1"), LastFailure::read(dir)), (None, None));
    }
}
