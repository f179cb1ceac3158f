//! `raftctl snapshot save --from`: makes a backup from what is left of members of etcd.
//!
//! The result is a file as `etcdctl snapshot save` writes it: `cluster up --restore` and `etcdutl snapshot restore` take
//! it.

use std::io::{self, Write};
use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::connection::backup::rescued::{explain, members_at, print_root_password, read, verdict};
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::atomic_file::{Temporary, publish, publish_new};
use raftctl_cluster::file_failures::unwritable;
use raftctl_cluster::private_file;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::moment::Target;
use raftctl_inspect::rescue::{Report, Verdict};
use raftctl_kv::codec::Settings;
use raftctl_kv::codec::etcd_backup::Export;
use raftctl_kv::state_machine::StateMachine;
use raftctl_storage::layout;
use raftctl_system::disk::sync;
use ring::digest::{Context as Digest, SHA256};
use serde::Serialize;

use super::save::{SaveArgs, end_rescue};

/// `raftctl.rescue/v1`
#[derive(Serialize)]
struct Saved {
    path: String,
    file_bytes: u64,
    #[serde(flatten)]
    report: Report,
}

pub(super) fn run(context: &Context, arguments: &SaveArgs) -> Result<Exit, Failure> {
    let place = arguments.file.as_path();
    if place == Path::new("-") {
        let beside =
            arguments.from.iter().filter_map(|path| path.parent()).flat_map(std::fs::read_dir).flatten().flatten();
        let nodes: Vec<String> = beside
            .map(|entry| entry.path())
            .filter(|path| layout::node_file(path).exists())
            .map(|path| quoted_path(&path))
            .collect();
        let fix = match nodes.is_empty() {
            true if arguments.from.iter().any(|path| !path.exists()) => {
                "it does not exist; `systemctl cat 'raftctl-*'` shows the directory of a service".to_owned()
            }
            true => "check the path; the data of etcd needs the name of a new file, such as rescued.db".to_owned(),
            false => format!("check the path; these directories have nodes: {}", nodes.join(" ")),
        };
        return Err(Failure::new(Code::Usage, "--from names no directory with the log of a raftctl node").fix(fix));
    }
    if place.is_dir() {
        return Err(
            Failure::new(Code::Usage, "--from needs the name of a new file").fix("use a name such as rescued.db")
        );
    }
    check_output_file(place, arguments.force)?;
    let target = arguments.moment.moment().unwrap_or(Target::End);
    // The file keeps all the history that etcd had.
    let mut settings = Settings::default();
    (settings.history_changes, settings.history_bytes) = (u64::MAX, u64::MAX);
    let rescued = read(context, &members_at(&arguments.from)?, target, &settings)?;
    let temporary = Temporary::for_data(place);
    let written = with_spinner(context, "writing the backup", || write(&rescued.state, temporary.path()));
    let file_bytes = written.map_err(|error| unwritable(place, &error))?;
    let publish = if arguments.force { publish } else { publish_new };
    publish(temporary.path(), place).map_err(|error| unwritable(place, &error))?;
    explain(context, &rescued.report, target);
    print_root_password(context, &rescued.report);
    if !matches!(target, Target::End) {
        context
            .printer
            .note("if etcd continues from this file, its revision goes back: restart all clients that watch");
    } else if rescued.state.map().history().forgotten_to() > 1 {
        context.printer.note(
            "if etcd continues from this file, a watch from the revision of the last compaction misses its deletions: \
             restart all clients that watch",
        );
    }
    let path = place.display().to_string();
    let outcome = end_rescue(place, rescued.report.verdict == Verdict::LacksWrites);
    if !context.printer.is_table() {
        context.printer.document("raftctl.rescue/v1", &Saved { path, file_bytes, report: rescued.report })?;
        return outcome;
    }
    let (keys, verdict) = (counted(rescued.report.keys, "key"), verdict(&rescued.report));
    context.printer.line(format_args!("saved {path}: {keys}, {file_bytes} bytes, {verdict}"))?;
    let file = quoted_path(place);
    context
        .printer
        .note(format_args!("continue with raftctl: raftctl cluster up -d --restore {file} --etcd 127.0.0.1:0"));
    context.printer.note(format_args!("or with etcd: etcdutl snapshot restore {file} --data-dir NEW-DIRECTORY"));
    outcome
}

/// Writes a backup of etcd with its checksum; returns its length.
fn write(state: &StateMachine, path: &Path) -> io::Result<u64> {
    let mut file = io::BufWriter::with_capacity(1 << 20, private_file::create(path)?);
    let mut sha256 = Digest::new(&SHA256);
    let export = Export::new(state);
    let writer = export.writer();
    writer.write(&mut |page| {
        sha256.update(page);
        file.write_all(page)
    })?;
    export.verify().map_err(io::Error::other)?;
    let sha256 = sha256.finish();
    file.write_all(sha256.as_ref())?;
    sync(&file.into_inner().map_err(io::IntoInnerError::into_error)?)?;
    Ok(writer.length_bytes() + sha256.as_ref().len() as u64)
}
