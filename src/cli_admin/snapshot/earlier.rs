//! `raftctl snapshot save --at` and `--before`: makes a backup of an earlier state, from the logs of a running cluster or
//! from directories of nodes.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::connection::backup::{add_label, is_unverified_file, refused};
use raftctl_cli_shared::connection::earlier_state::{in_cluster, print_doubts};
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::atomic_file::Temporary;
use raftctl_cluster::file_failures::unwritable;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::takeover::list_of_clients;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::moment::Target;
use raftctl_recovery::earlier_state::{ChosenState, ProgramUse, handovers_in, in_archive, in_directories};
use raftctl_storage::snapshot_file::label::{BackupLabel, mark_unverified};
use raftctl_storage::snapshot_file::write_backup;
use raftctl_system::clock::wall_ms;

use super::save::{SaveArgs, end_rescue, print_file, publish_at};

pub(super) fn run(context: &Context, arguments: &SaveArgs, moment: Target) -> Result<Exit, Failure> {
    let (to_stdout, place) = arguments.output();
    let place = place.as_path();

    if place.is_dir() {
        return Err(Failure::new(Code::Usage, "--at, --before and --from need the name of a new file")
            .fix("use a name such as before.snap"));
    }
    check_output_file(place, to_stdout || arguments.force)?;
    let found = find(context, arguments, moment)?;
    let position = found.position();
    let from = found.from.clone();
    let warnings = print_doubts(context, &found);
    let outcome = end_rescue(&arguments.file, found.lacks_writes());
    // An identity that cannot be read must not keep the data from being saved.
    let handovers = handovers_in(&arguments.from).unwrap_or_default().into_iter();
    if let Some(handover) = handovers.filter(|one| !one.known.is_empty()).max_by_key(|one| one.config_index) {
        context.printer.note(format_args!("the cluster has these clients:{}", list_of_clients(&handover)));
    }
    let mut label = BackupLabel::new(found.cluster_name.clone(), wall_ms(), found.complete_until_ms);
    label.has_external_ca = found.has_external_ca;
    let backup = found.into_backup();
    let temporary = Temporary::for_data(place);
    let write = || write_backup(temporary.path(), backup.cluster_id, &backup.loaded);
    with_spinner(context, "writing the backup", write).map_err(|error| unwritable(place, &error))?;
    let unverified = backup.is_unverified || has_unverified_source(arguments)?;
    if unverified {
        mark_unverified(temporary.path()).map_err(|error| refused(&error))?;
    }
    let meta = add_label(temporary.path(), &label)?;
    let keys = backup.loaded.image.map().len();
    if to_stdout {
        print_file(temporary.path())?;
        context.printer.note(format_args!("snapshot of {} after {position}, from {from}", counted(keys, "key")));
        return outcome;
    }
    publish_at(temporary.path(), place, arguments.force)?;
    if !context.printer.is_table() {
        let saved = object! {
            path: place.display().to_string(),
            node: from,
            cluster_id: backup.cluster_id.to_string(),
            last: meta.last.index.0,
            last_term: meta.last.term.0,
            file_bytes: meta.size_bytes,
            digest: format!("{:016x}", meta.digest),
            removed: Vec::<String>::new(),
            keys: keys as u64,
            warnings,
            unverified,
        };
        context.printer.document("raftctl.snapshot-save/v1", &saved)?;
        return outcome;
    }
    context.printer.line(format_args!(
        "{}: {} after {position}, {} bytes, from {from}",
        place.display(),
        counted(keys, "key"),
        meta.size_bytes
    ))?;
    context.printer.note(format_args!("inspect it: raftctl snapshot show {} --items", quoted_path(place)));
    outcome
}

fn find(context: &Context, arguments: &SaveArgs, moment: Target) -> Result<ChosenState, Failure> {
    let program = ProgramUse::RunsCalls(arguments.program.as_deref());
    Ok(match arguments.from.as_slice() {
        [] => in_cluster(context, arguments.node.as_deref(), moment, program)?,
        places => match arguments.archive.archive_among(places, Some(moment))? {
            Some(archive) => ChosenState {
                has_external_ca: archive.has_external_ca(),
                ..in_archive(context, &archive, Some(moment), program)?
            },
            None => in_directories(context, places, Some(moment), program)?,
        },
    })
}

fn has_unverified_source(arguments: &SaveArgs) -> Result<bool, Failure> {
    for file in &arguments.from {
        if is_unverified_file(file)? {
            return Ok(true);
        }
    }
    Ok(false)
}
