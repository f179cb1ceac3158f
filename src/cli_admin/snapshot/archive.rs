//! What the `snapshot` commands say about the archive of a continuous backup.

use std::path::Path;

use raftctl_archive::rules::ArchiveError;
use raftctl_archive::rules::catalog::gaps;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_client::view::BackupView;
use raftctl_diagnostic::Failure;
use raftctl_inspect::entry::time_text;
use raftctl_inspect::moment::{Numbering, Target};
use raftctl_inspect::stopped_nodes::Doubt;
use raftctl_recovery::archives::{Archive, read_file_with_backup};
use raftctl_recovery::earlier_state::{ChosenState, ProgramUse, replay_archive};
use raftctl_storage::layout::BackupConfig;
use serde::Serialize;

/// Times are in RFC 3339, UTC.
#[derive(Serialize)]
pub(super) struct ArchiveView {
    /// The earliest time that can be restored.
    from: Option<String>,
    /// The beginning and the end of each later period that cannot be restored.
    gaps: Vec<(String, String)>,
    /// When the cluster last read it back without a fault.
    verified: Option<String>,
}

impl ArchiveView {
    pub(super) fn read(archive: &Archive) -> Result<ArchiveView, Failure> {
        let reader = archive.reader()?;
        let spans = reader.spans();
        Ok(ArchiveView {
            from: spans.first().and_then(|span| time_text(span.from_ms)),
            gaps: gaps(&spans).into_iter().filter_map(|(from, to)| time_text(from).zip(time_text(to))).collect(),
            verified: reader.head.verified_ms.and_then(time_text),
        })
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = (&'static str, String)> {
        let from = self.from.as_deref().unwrap_or("unknown").to_owned();
        let verified = self
            .verified
            .as_ref()
            .map_or_else(|| "never".to_owned(), |time| format!("{time}, by {}", BackupView::METHOD));
        let gaps = self.gaps.iter().map(|(from, to)| ("gap", format!("{from} to {to}")));
        [("reaches back to", from), ("verified", verified)].into_iter().chain(gaps)
    }
}

/// Reads all objects, and restores the newest state. Returns that state, and the size of the objects.
pub(super) fn verify(context: &Context, archive: &Archive) -> Result<(ChosenState, u64), Failure> {
    let mut reader = archive.reader()?;
    let progress = Progress::of_items(context, "reading the archive", "objects", None);
    let read = reader.read_all(&|done, total| {
        progress.set_total(total);
        progress.set_done(done);
    });
    drop(progress);
    let bytes = read.map_err(|error| archive.failure(error, &reader.spans()))?;
    let spans = reader.spans();
    let is_restorable = |index: &u64| spans.iter().any(|span| (span.first..=span.last).contains(index));
    let compared = reader.head.state.map(|(index, _)| index).filter(is_restorable);
    let mut replay = |target| {
        let found = replay_archive(context, archive, &mut reader, target, ProgramUse::Ignored)?;
        let last = found.state.loaded.meta.last.index;
        if found.doubts.contains(&Doubt::OtherState { last }) {
            return Err(archive.failure(ArchiveError::OtherState(last.0), &[]));
        }
        Ok(found)
    };
    // The head has the digest of one state, which may be some seconds older than the newest.
    if let Some(number) = compared.filter(|index| spans.last().is_some_and(|span| span.last != *index)) {
        let target = Target::Revision { number, numbering: Numbering::Index, is_before: false };
        replay(target)?;
    }
    let found = replay(Target::End)?;
    if let Some(damage) = &reader.head.damage {
        context.printer.alert(format_args!("the cluster has found damage, and this check skips it: {damage}"));
    }
    for (from, to) in ArchiveView::read(archive)?.gaps {
        context.printer.warning(format_args!("the archive has a gap from {from} to {to}"));
    }
    context
        .printer
        .note("compared the checksums of all usable objects, and replayed the entries after the newest snapshot");
    if let Some(index) = compared {
        context.printer.note(format_args!("the keys after entry {index} are those that the cluster had"));
    }
    Ok((found, bytes))
}

/// The name of the cluster in this file, and its section `backup:`, which has an address.
pub(super) fn section_in(file: &Path) -> Result<(String, BackupConfig), Failure> {
    let spec = read_file_with_backup(file)?;
    Ok((spec.cluster.clone(), spec.backup()))
}
