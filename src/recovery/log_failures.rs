//! The words for errors about logs and bundles that cannot be read.

use std::path::Path;

use raftctl_cluster::file_failures::cannot_read;
use raftctl_cluster::quoting::path_argument;
use raftctl_diagnostic::advice::{Advice, last_resort, raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::bundle::Bundle;
use raftctl_inspect::format::{Format, format_of};
use raftctl_inspect::log::Source;
use raftctl_inspect::nodes::{LOST_LOG, Unread, has_lost_log};
use raftctl_inspect::replay::ReplayError;
use raftctl_inspect::unreadable::is_unreadable;
use raftctl_storage::archive::ArchiveError;
use raftctl_storage::disk;
use raftctl_storage::reader::{Damage, DamageKind, WalkError};

/// The logs of a bundle: the one that the user named, or all.
pub fn logs_in_bundle(bundle: &Bundle) -> Result<Vec<Source>, Failure> {
    let file = bundle.path().display();
    if let Some(named) = bundle.named().filter(|_| !bundle.logs().is_empty()) {
        let is_there = named.disk().exists(&named.path).unwrap_or(false);
        let known: Vec<String> = bundle.nodes().iter().map(|node| bundle.name_of(node)).collect();
        return match is_there {
            true => Ok(vec![named]),
            false => Err(Failure::new(Code::NotInBundle, format!("{} not found", named.name()))
                .cause(format!("{file} does not contain it"))
                .fix(format!("choose one of {}", known.join(", ")))),
        };
    }
    let logs = bundle.logs();
    match logs.is_empty() {
        false => Ok(logs),
        true => Err(Failure::new(Code::NotInBundle, format!("{file} contains no logs"))
            .cause("it was created without --with-log")
            .fix((
                raftctl("inspect").with(file),
                " shows its contents; for logs: ",
                raftctl("bundle").with("FILE --with-log"),
            ))),
    }
}

pub fn archive_failure(error: &ArchiveError) -> Failure {
    match error {
        ArchiveError::Io { path, .. } => {
            Failure::new(Code::Unreadable, format!("cannot read {}", path.display())).because(error)
        }
        ArchiveError::Foreign { .. } => Failure::new(Code::UnknownFormat, error.to_string())
            .fix("unpack it with tar, and specify the directory of a node"),
        ArchiveError::Damaged { path, .. } => Failure::new(Code::Damaged, format!("{} is damaged", path.display()))
            .because(error)
            .fix("copy it again from its source"),
    }
}

pub fn walk_failure(source: &Source, error: &WalkError) -> Failure {
    match error {
        WalkError::NotALog { .. } if has_lost_log(source) => {
            Failure::new(Code::Damaged, format!("the log of {} is missing", source.name())).cause(LOST_LOG).fix(
                "copy the node again, with its directory data/log; if the node itself lacks that, replace it as in \
                 docs/emergencies/damaged-node.md",
            )
        }
        WalkError::NotALog { path } => not_a_log(source, path).unwrap_or_else(|| {
            Failure::new(Code::UnknownFormat, format!("{} does not contain a log", source.name()))
                .because(error)
                .fix("specify a node, its data directory, a segment or an export")
        }),
        WalkError::Io { path, source } => cannot_read(path, source),
    }
}

/// The warning about a node that a command goes on without.
pub fn not_read(unread: &Unread) -> String {
    format!("{} was not read: {}", unread.source.name(), unread.finding().explanation)
}

/// Says what a file is instead of a Raft log; none if that is not known.
fn not_a_log(source: &Source, path: &Path) -> Option<Failure> {
    let failure = |what: &str| Failure::new(Code::UnknownFormat, format!("{} is {what}", path.display()));
    match format_of(source.disk(), path)? {
        Format::ProcessLog => {
            let node = disk::parent(path);
            let raft_log: Advice = if Source::at(node).walk().is_ok() || source.is_bundled() {
                raftctl("log show").with(path_argument(node)).into()
            } else {
                (raftctl("log show").with("DIR"), ", with the directory of the node").into()
            };
            let text: Advice = if source.is_bundled() {
                "unpack the bundle with tar".into()
            } else {
                format!("tail -n 50 {}", path_argument(path)).into()
            };
            let failure = failure("the text log of a node's process, not its Raft log");
            Some(failure.fix((
                "for the messages of the process: ",
                text,
                "\nfor the writes in the Raft log: ",
                raft_log,
            )))
        }
        Format::Snapshot => Some(
            failure("a snapshot, not a log")
                .cause("it holds keys and values, but no entries")
                .fix(raftctl("inspect").with(path_argument(path))),
        ),
        format => unusable_file(path, format),
    }
}

/// The error for a file that no command can read as it is; none for other formats.
pub fn unusable_file(path: &Path, format: Format) -> Option<Failure> {
    let failure = |what: &str| Failure::new(Code::UnknownFormat, format!("{} is {what}", path.display()));
    match format {
        Format::Empty => Some(failure("empty").fix("copy it again from its source")),
        Format::Compressed { program: "zip" } => Some(
            failure("a ZIP archive").fix(format!("unpack it, and specify the result: unzip {}", path_argument(path))),
        ),
        Format::Compressed { program } => Some(failure(&format!("compressed with {program}")).fix((
            format!("unpack it, or use a pipe: {program} -dc {} | ", path_argument(path)),
            raftctl("inspect").with("/dev/stdin"),
        ))),
        _ => None,
    }
}

/// The error for a place that is damaged, or that cannot be read.
pub fn damaged(first: &Damage) -> Failure {
    if is_unreadable(first) {
        let cause = format!("at byte {}: {}", first.offset, first.explanation);
        return cannot_read(&first.file, &std::io::Error::other(cause));
    }
    Failure::new(Code::Damaged, format!("damaged data in {}", first.file.display()))
        .cause(first.to_string())
        .fix(after_damage())
}

/// The next step after damage. Whether other nodes have the damaged entries is not known.
pub fn after_damage() -> Advice {
    (
        "keep a copy: other nodes may lack these entries; `",
        raftctl("snapshot save").with("FILE --from DIR..."),
        "` combines what is intact in their directories, and reports what is missing",
    )
        .into()
}

/// Why the state at an entry of `source` cannot be computed.
pub fn replay_failure(source: &Source, error: &ReplayError) -> Failure {
    let name = source.name();
    match error {
        ReplayError::Walk(error) => walk_failure(source, error),
        ReplayError::Damaged { damage, reached } if is_unreadable(damage) => damaged(damage)
            .also(&format!("the states after entry {} depend on it", reached.index))
            .fix("fix the cause, or use the log of another node; keep this one, which may be intact"),
        ReplayError::Damaged { damage, .. } if damage.kind == DamageKind::Snapshot => {
            Failure::new(Code::Damaged, format!("the snapshot that {name} needs for that state is damaged"))
                .cause(damage.to_string())
                .fix("use the log of another node")
        }
        ReplayError::Damaged { damage, reached } => {
            let failure = Failure::new(Code::Damaged, format!("the log of {name} is damaged after entry {reached}"));
            failure.cause(damage.to_string()).fix((
                format!(
                    "name a directory that also has a node with that entry, or give up all later writes with --at index:{}",
                    reached.index
                ),
                last_resort(same_command().with("--at", format!("index:{}", reached.index)).implied()),
            ))
        }
        ReplayError::BeginsLater { .. } if source.is_redacted() => {
            Failure::new(Code::Redacted, format!("{name} does not contain that state"))
                .cause(format!("{error}: snapshots contain values and were omitted"))
                .fix((
                    "print the remaining entries with ",
                    raftctl("log show"),
                    ", or create a bundle without --redact-values",
                ))
        }
        ReplayError::BeginsLater { .. } => {
            Failure::new(Code::NotInLog, format!("{name} no longer contains that state"))
                .because(error)
                .fix("the log of another node may start earlier")
        }
        ReplayError::Forgotten { oldest } => {
            Failure::new(Code::NotInLog, format!("{name} no longer contains that state"))
                .because(error)
                .fix(format!("use --at {} or later; the log of another node may start earlier", oldest.index))
        }
        ReplayError::Ends { last } => Failure::new(Code::NotInLog, format!("{name} does not contain that entry"))
            .because(error)
            .fix(format!("use --at {} or earlier", last.index)),
        ReplayError::NotUnderstood { id, .. } => {
            Failure::new(Code::EntriesTooNew, format!("{name} contains entries that this version does not support"))
                .because(error)
                .fix(format!("use --at {} or earlier, or a newer raftctl", id.index.prev()))
        }
    }
}
