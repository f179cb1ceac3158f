//! The options with which users name an earlier state of a cluster. `raftctl_recovery` finds that state.

use std::path::{Path, PathBuf};

use raftctl_cluster::make::Backup;
use raftctl_cluster::replacing::evidence::Medium;
use raftctl_cluster::spec::Spec;
use raftctl_diagnostic::Failure;
use raftctl_inspect::entry::time_text;
use raftctl_inspect::moment::{Numbering, Target};
use raftctl_recovery::Frontend as _;
use raftctl_recovery::archives::{Archive, ArchiveKey};
use raftctl_recovery::earlier_state::{ChosenState, Origin, ProgramUse, handovers_in, in_archive, in_directories};
use raftctl_recovery::replacer::Replacer;
use raftctl_recovery::running_nodes;

use crate::Context;
use crate::base::arguments::past_instant;
use crate::connection::archives::KeyArgs;
use crate::connection::backup::rescued::read_as_backup;
use crate::connection::backup::{read_for_cluster, read_label};
use crate::connection::remote;

/// The question before a restore from such a source.
pub const LACKS_WRITES: &str = "restore from a source that lacks acknowledged writes";

/// The options with which a user names a moment.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct MomentArgs {
    /// Go back to this time, such as 14:02Z or 10m, or to the state after this revision (etcd:N for an etcd revision)
    #[arg(long, value_name = "TIME|REVISION", value_parser = moment)]
    pub at: Option<Target>,

    /// Go back to the state before this time or revision, such as the entry that `log bisect` found
    #[arg(long, value_name = "TIME|REVISION", conflicts_with = "at", value_parser = moment_before)]
    pub before: Option<Target>,
}

impl MomentArgs {
    pub fn moment(&self) -> Option<Target> {
        self.at.or(self.before)
    }

    /// The option that selects the same state in another command. A time is absolute in it.
    pub fn option(&self) -> Option<String> {
        match self.moment()? {
            Target::Time { wall_ms } => Some(format!("--at {}", time_text(wall_ms)?)),
            Target::Revision { number, numbering, is_before } => {
                let prefix = match numbering {
                    Numbering::Index => "index:",
                    Numbering::Etcd => "etcd:",
                    _ => "",
                };
                Some(format!("--{} {prefix}{number}", if is_before { "before" } else { "at" }))
            }
            _ => None,
        }
    }
}

/// The options with which a new cluster goes further than a backup, or less far than a log.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct LogsArgs {
    #[command(flatten)]
    pub moment: MomentArgs,

    /// Directory of a node whose log continues the backup; repeatable
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub logs: Vec<PathBuf>,

    #[command(flatten)]
    pub key: KeyArgs,
}

impl LogsArgs {
    pub fn is_used(&self) -> bool {
        !self.logs.is_empty() || self.moment.moment().is_some()
    }
}

/// Reads what a new cluster begins with: an archive, a backup, perhaps with the logs after it, or the directory of a
/// node. `replacer` learns what was read.
pub fn backup_for_new(
    context: &Context,
    place: &Path,
    earlier: &LogsArgs,
    file: Option<&Spec>,
    program: Option<&str>,
    replacer: &mut Replacer,
) -> Result<Backup, Failure> {
    let settings = &file.map(|file| file.settings.clone()).unwrap_or_default();
    let places: Vec<PathBuf> = [place.to_path_buf()].into_iter().chain(earlier.logs.iter().cloned()).collect();
    let moment = earlier.moment.moment();
    let key = ArchiveKey { cluster: Some(&replacer.intent.name), ..earlier.key.archive_key(moment) };
    if let Some(archive) = Archive::among(&places, key, file.map(Spec::backup_for_reading).as_ref())? {
        replacer.watch(&archive);
        let program = ProgramUse::RunsCalls(program.or_else(|| Some(&file?.common.program.as_ref()?.command)));
        let backup = announced(context, in_archive(context, &archive, moment, program)?);
        archive.check_access()?;
        let medium = if archive.is_named { Medium::Log } else { Medium::Store };
        replacer.restore(&backup, medium, Some(archive.cluster().to_owned()), archive.newest);
        return Ok(backup);
    }
    let (backup, cluster) = match Origin::of_new_cluster(&places, moment)? {
        Origin::Backup => {
            let backup = read_for_cluster(context, place, settings)?;
            let label = if backup.is_of_etcd() { None } else { read_label(place)? };
            note_completeness(context, label.as_ref().and_then(|label| label.complete_until_ms));
            let has_external_ca = label.as_ref().is_some_and(|label| label.has_external_ca);
            (Backup { has_external_ca, ..backup }, label.and_then(|label| label.cluster))
        }
        Origin::EtcdMembers => (read_as_backup(context, &places, moment.unwrap_or(Target::End), settings)?, None),
        Origin::Logs => {
            let found = in_directories(context, &places, moment, ProgramUse::RunsCalls(program))?;
            let cluster = found.cluster_name.clone();
            (announced(context, found), cluster)
        }
    };
    replacer.restore(&backup, Medium::File, cluster, backup.cluster_id);
    if !backup.is_of_etcd() {
        replacer.add_handovers(handovers_in(&places)?);
    }
    Ok(backup)
}

fn announced(context: &Context, found: ChosenState) -> Backup {
    context.announce(&found);
    found.into_backup()
}

/// The state of the selected cluster at a moment. It comes from `node`, if the user has named one.
pub fn in_cluster(
    context: &Context,
    node: Option<&str>,
    moment: Target,
    program: ProgramUse<'_>,
) -> Result<ChosenState, Failure> {
    running_nodes::state_at(context, remote::runtime()?, remote::open(context, node), node.is_some(), moment, program)
}

/// Prints until when the state is complete, and the doubts. Returns them for the field `warnings` of a document.
pub fn print_doubts(context: &Context, found: &ChosenState) -> Vec<String> {
    note_completeness(context, found.complete_until_ms);
    found.doubts.iter().for_each(|doubt| context.printer.alert(doubt));
    found.doubts.iter().map(ToString::to_string).collect()
}

/// Reads a moment for any command. A number is a revision, perhaps after `index:` or `etcd:`; all else is a time.
pub fn moment(text: &str) -> Result<Target, String> {
    let text = text.trim();
    let prefixes = [("index:", Numbering::Index), ("etcd:", Numbering::Etcd), ("", Numbering::Unstated)];
    for (prefix, numbering) in prefixes {
        if let Some(number) = text.strip_prefix(prefix).and_then(|number| number.parse().ok()) {
            return Ok(Target::Revision { number, numbering, is_before: false });
        }
    }
    let time = past_instant(text).map_err(|error| format!("{error}; a revision such as 1200 works, too"))?;
    Ok(Target::Time { wall_ms: u64::try_from(time.as_millisecond()).unwrap_or(0) })
}

fn moment_before(text: &str) -> Result<Target, String> {
    match moment(text)? {
        Target::Revision { number: 0, .. } => Err("revisions start at 1".to_owned()),
        Target::Revision { number, numbering, .. } => Ok(Target::Revision { number, numbering, is_before: true }),
        Target::Time { wall_ms } => Ok(Target::Time { wall_ms: wall_ms.saturating_sub(1) }),
        other => Ok(other),
    }
}

fn note_completeness(context: &Context, until_ms: Option<u64>) {
    match until_ms.and_then(time_text) {
        Some(time) => context.printer.note(format_args!("this state is complete until {time}")),
        None => context.printer.note("the source does not record until when this state is complete"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_a_revision_and_everything_else_a_time() {
        let revision = |numbering, is_before| Ok(Target::Revision { number: 1_200, numbering, is_before });
        assert_eq!(moment("1200"), revision(Numbering::Unstated, false));
        assert_eq!(moment("index:1200"), revision(Numbering::Index, false));
        assert_eq!(moment_before("etcd:1200"), revision(Numbering::Etcd, true));
        assert_eq!(moment("2020-01-01 00:00Z"), Ok(Target::Time { wall_ms: 1_577_836_800_000 }));
        assert!(matches!(moment("10m"), Ok(Target::Time { .. })) && moment_before("0").is_err());
        assert!(moment("yesterday").is_err_and(|error| error.contains("revision")));
    }
}
