//! `raftctl bundle`: one file for an expert who looks for the cause of a problem from another machine.
//!
//! Promises: the file contains only what this module lists, and private keys are not listed. The command works when
//! all, some or none of the nodes run, and on damaged directories. The file gets its name when it is complete and
//! synced. If values must not be in it, the logs are written again without them, and no other data is included. The
//! command changes no other file.

mod download;
mod hosts;

use std::fs::{self, File};
use std::io::{self, BufWriter, Read as _, Seek as _, SeekFrom, Write as _};
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::connection::logged_events::note_rotated;
use raftctl_cli_shared::connection::status_report as status;
use raftctl_cli_shared::targets::saved_contexts::SavedContext;
use raftctl_cli_shared::targets::selection::{self, LocalCluster, LocalNode};
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_cli_shared::terminal::progress::{Progress, with_spinner};
use raftctl_cli_shared::text::words::counted;
use raftctl_client::view::ClusterView;
use raftctl_cluster::atomic_file::{Temporary, TemporaryDirectory, publish};
use raftctl_cluster::file_failures::unwritable;
use raftctl_cluster::private_file;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::record::CLUSTER_FILE;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::bundle::{FileEntry, INSPECTION_FILE, MANIFEST_FILE, Manifest, STATUS_FILE};
use raftctl_inspect::identify::identify;
use raftctl_inspect::log::Source;
use raftctl_inspect::redact::{RedactError, redact_log};
use raftctl_kv::api::previous_release;
use raftctl_observe::{LogLine, PROGRAM_MARK, old_log_file};
use raftctl_raft::event;
use raftctl_storage::archive::{BUNDLE_ROOT, MEMBERS_MAX};
use raftctl_storage::disk::{DiskFile, read_past_errors};
use raftctl_storage::ustar::Writer;
use raftctl_storage::{in_use, layout};
use raftctl_system::disk::sync;
use serde::Serialize;
use serde_json::Value;

use self::download::log_end;

/// Maximum number of bytes of `node.log` in the bundle, and of `node.log.1`. It contains the end of a longer file.
const NODE_LOG_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Maximum number of files that are kept open from their listing to the end, for all nodes together. Most systems allow
/// a process 1,024.
const FILES_OPEN_MAX: usize = 512;

/// Time to wait for the status of the cluster.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

/// Content of `data/redacted`.
const REDACTED_NOTE: &str = "values were removed from this log and snapshots were omitted; no node can start with it\n";

/// Endings of compressed files.
const COMPRESSED_ENDINGS: [&str; 9] = [".gz", ".tgz", ".bz2", ".tbz2", ".xz", ".txz", ".zst", ".zip", ".7z"];

/// The codes of the problems whose messages may quote the user's program.
const PROGRAM_CODES: RangeInclusive<Code> = Code::MachineProblem..=Code::SlowLeader;

/// Number of bytes that are copied at once.
const COPY_BYTES: usize = 256 * 1024;

/// Create a support bundle
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Inspect offline"), add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl bundle demo.tar
  raftctl bundle two.tar n1 n3 --with-log
  raftctl bundle redacted.tar --with-log --redact-values
  raftctl inspect demo.tar
  raftctl log diff two.tar
  raftctl log show two.tar:n1 --tail 20

Contains status, settings, the last 4 MiB of each node's log file, the output of `inspect`, and versions; with
--with-log also the data itself, including keys and values. Private keys are never included. Works when nothing is
running. Offline commands read the bundle directly; FILE:NODE selects one node in it. It is a plain tar archive; to send
it, compress it afterwards, for example with gzip.

With --cluster CONTEXT, the running nodes send their status, events and metrics, and with --with-log their data. Their
log files are not included.

With --redact-values the logs are rewritten: every byte of a value becomes x and the number of an incr becomes 0;
keys, indexes, terms and times are kept. Snapshots contain values and are omitted, so the state before the first
remaining entry is unknown. Entries that cannot be decoded are omitted too, and so are lines of log files that may
quote your program (see `raftctl call`); manifest.json lists them. The new logs need free space next to FILE while the
bundle is created.")]
pub struct Args {
    /// Output file, a tar archive; `-` is stdout
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,

    /// Include only these nodes [default: all]
    #[arg(value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub nodes: Vec<String>,

    /// Include the data directories, with everything that clients have stored
    #[arg(long)]
    pub with_log: bool,

    /// Replace values in the logs with x, and omit snapshots
    #[arg(long, requires = "with_log")]
    pub redact_values: bool,

    /// Overwrite an existing file
    #[arg(long)]
    pub force: bool,
}

impl Args {
    fn is_printed(&self) -> bool {
        self.file.as_os_str() == "-"
    }

    fn check_output(&self, context: &Context) -> Result<(), Failure> {
        if !self.is_printed() {
            check_output_file(&self.file, self.force)?;
            warn_of_compressed_name(context, &self.file);
        } else if context.printer.stdout_is_terminal() {
            return Err(Failure::new(Code::Usage, "a terminal would corrupt the bundle")
                .fix("redirect stdout to a file; use `kubectl exec` without -t, and `docker compose exec` with -T"));
        }
        Ok(())
    }

    fn scratch_dir(&self) -> Result<TemporaryDirectory, Failure> {
        match self.is_printed() {
            true => raftctl_cluster::file_failures::scratch_directory(),
            false => TemporaryDirectory::for_data(&self.file).map_err(|error| unwritable(&self.file, &error)),
        }
    }
}

/// One file of the bundle, before it is written.
struct Part {
    path: String,
    content: Content,
}

enum Content {
    Made(Vec<u8>),
    /// A part of a file. While it is open, its content stays although a running node removes or replaces it.
    Copied {
        from: PathBuf,
        open: Option<File>,
        offset: u64,
        length_bytes: u64,
    },
}

impl Part {
    fn length_bytes(&self) -> u64 {
        match &self.content {
            Content::Made(bytes) => bytes.len() as u64,
            Content::Copied { length_bytes, .. } => *length_bytes,
        }
    }
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    if let Some(saved) = selection::on_hosts(context)? {
        return from_hosts(context, &saved, arguments);
    }
    let cluster = match selection::local_cluster(context) {
        Ok((cluster, _)) => cluster,
        Err(_) if selection::target(context).is_ok() => return from_running_nodes(context, arguments),
        Err(failure) => return Err(failure),
    };
    let nodes = selected_nodes(&cluster, &arguments.nodes)?;
    arguments.check_output(context)?;
    note_rotated(context, nodes.iter().map(|node| node.directory.as_path()));
    let mut parts = vec![status_part(context, &cluster, arguments.redact_values)];
    let file = cluster.directory.join(CLUSTER_FILE);
    parts.extend(part_of_file(&format!("{BUNDLE_ROOT}/{CLUSTER_FILE}"), &file, u64::MAX, &mut 0));
    let mut left_out = Vec::new();
    let scratch_dir = arguments.redact_values.then(|| arguments.scratch_dir()).transpose()?;
    for node in &nodes {
        let mut may_open = FILES_OPEN_MAX / nodes.len();
        let mut files = of_node(node, &mut may_open);
        files.push(inspection(context, node, None));
        match &scratch_dir {
            Some(scratch_dir) => {
                parts.extend(files.into_iter().map(|file| without_program_output(&node.name, file, &mut left_out)));
                parts.extend(redacted(context, node, scratch_dir.path(), &mut left_out)?);
            }
            None => {
                parts.extend(files);
                parts.extend(if arguments.with_log { data_of(node, &mut may_open) } else { Vec::new() });
            }
        }
    }
    write_bundle(context, arguments, &cluster.name, parts, left_out)
}

/// Joins the bundles that the hosts make of their own nodes.
fn from_hosts(context: &Context, saved: &SavedContext, arguments: &Args) -> Result<Exit, Failure> {
    arguments.check_output(context)?;
    let scratch_dir = arguments.scratch_dir()?;
    let options = [("--with-log", arguments.with_log), ("--redact-values", arguments.redact_values)];
    let options: Vec<&str> = options.into_iter().filter_map(|(option, is_set)| is_set.then_some(option)).collect();
    let fetched = hosts::fetch(context, saved, &arguments.nodes, &options, scratch_dir.path())?;
    let cluster = LocalCluster { name: saved.name.clone(), directory: saved.directory() };
    let copies = fetched.files.into_iter().map(|hosts::Extent { inside, archive, offset, length_bytes }| Part {
        path: format!("{BUNDLE_ROOT}/{inside}"),
        content: Content::Copied { from: archive, open: None, offset, length_bytes },
    });
    let parts = std::iter::once(status_part(context, &cluster, arguments.redact_values)).chain(copies).collect();
    write_bundle(context, arguments, &saved.name, parts, fetched.left_out)
}

/// Makes the bundle from what the nodes send to a client, for a cluster whose machines raftctl cannot log in to.
fn from_running_nodes(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    arguments.check_output(context)?;
    let scratch_dir = arguments.scratch_dir()?;
    // No node has a dot in its name, so the redacted logs beside this directory cannot collide with it.
    let downloads = scratch_dir.path().join(".downloads");
    let download::Downloaded { report, nodes, mut left_out } =
        download::download(context, &arguments.nodes, arguments.with_log, &downloads)?;
    let status = status_file(context, &report, arguments.redact_values);
    let mut parts = vec![Part { path: format!("{BUNDLE_ROOT}/{STATUS_FILE}"), content: Content::Made(status) }];
    for node in &nodes {
        let (directory, root) = (&node.directory, format!("{BUNDLE_ROOT}/{}", node.name));
        let part = |file: PathBuf| part_of_file(&path_in_bundle(&root, directory, &file), &file, u64::MAX, &mut 0);
        parts.push(inspection(context, node, (!arguments.with_log).then_some("the data was not downloaded")));
        let files = files_in(directory, |_| true).into_iter().filter_map(part);
        if arguments.redact_values {
            parts.extend(files.map(|file| without_program_output(&node.name, file, &mut left_out)));
            parts.extend(redacted(context, node, scratch_dir.path(), &mut left_out)?);
        } else {
            parts.extend(files.chain(data_of(node, &mut 0)));
        }
    }
    write_bundle(context, arguments, report.cluster.as_deref().unwrap_or_default(), parts, left_out)
}

fn write_bundle(
    context: &Context,
    arguments: &Args,
    cluster: &str,
    mut parts: Vec<Part>,
    left_out: Vec<String>,
) -> Result<Exit, Failure> {
    let unwritten = |error| unwritable(&arguments.file, &error);
    let manifest = Manifest {
        cluster: cluster.to_owned(),
        made: jiff::Timestamp::now().to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        os: std::env::consts::OS.to_owned(),
        architecture: std::env::consts::ARCH.to_owned(),
        with_log: arguments.with_log,
        redacted: arguments.redact_values,
        left_out,
        files: parts.iter().map(|part| FileEntry { path: part.path.clone(), bytes: part.length_bytes() }).collect(),
    };
    let path = format!("{BUNDLE_ROOT}/{MANIFEST_FILE}");
    parts.insert(0, Part { path, content: Content::Made(json(&manifest)) });
    if parts.len() > MEMBERS_MAX {
        return Err(Failure::new(Code::Unwritable, format!("cannot write {}", arguments.file.display()))
            .cause(format!("it would contain {} files; the maximum is {MEMBERS_MAX}", parts.len()))
            .fix("select fewer nodes"));
    }
    let unreadable = if arguments.is_printed() {
        write_to(&parts, io::stdout().lock(), &bundling(context, &parts).beside_stream(context)).map_err(|error| {
            Failure::new(Code::OutputFailed, "the bundle on stdout is incomplete")
                .because(&error)
                .fix("check the program that reads it, then create the bundle again")
        })?
    } else {
        let temporary = Temporary::for_data(&arguments.file);
        let unreadable = write(context, &parts, temporary.path()).map_err(unwritten)?;
        publish(temporary.path(), &arguments.file).map_err(unwritten)?;
        unreadable
    };
    for (path, range) in unreadable {
        context.printer.warning(format_args!(
            "{path} at byte {}: {} bytes cannot be read; the bundle has zeros there",
            range.start,
            range.end - range.start
        ));
    }
    report(context, arguments, &manifest)
}

/// The nodes with these names, each once, or all nodes if there are no names.
fn selected_nodes(cluster: &LocalCluster, names: &[String]) -> Result<Vec<LocalNode>, Failure> {
    if names.is_empty() {
        return Ok(selection::nodes(cluster)?);
    }
    let mut nodes: Vec<LocalNode> = Vec::new();
    for name in names {
        let node = selection::node_named(cluster, name)?;
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }
    Ok(nodes)
}

/// Warns about a name with which a user could not unpack the plain archive.
fn warn_of_compressed_name(context: &Context, file: &Path) {
    let name = file.to_string_lossy().to_lowercase();
    if COMPRESSED_ENDINGS.iter().any(|ending| name.ends_with(ending)) {
        let file = quoted_path(file);
        context.printer.warning(format_args!(
            "{file} is not compressed, despite its name: offline commands read it directly, and `tar xf {file}` unpacks it"
        ));
    }
}

fn report(context: &Context, arguments: &Args, manifest: &Manifest) -> Result<Exit, Failure> {
    let printer = &context.printer;
    let file = if arguments.is_printed() { "the bundle".to_owned() } else { arguments.file.display().to_string() };
    if arguments.is_printed() {
        printer.note(format_args!("bundle of {}", counted(manifest.files.len(), "file")));
    } else if printer.is_table() {
        let mut table = Table::new(&["FILE", ">BYTES"]);
        for entry in &manifest.files {
            table.row([Cell::from(entry.path.clone()), Cell::from(entry.bytes.to_string())]);
        }
        printer.table(&table)?;
        let typed = quoted_path(&arguments.file);
        printer.note(format_args!("{file}: show its contents with: raftctl inspect {typed}"));
    } else {
        printer.document("raftctl.bundle/v1", manifest)?;
        return Ok(Exit::Done);
    }
    for sentence in &manifest.left_out {
        printer.note(format_args!("omitted: {sentence}"));
    }
    if arguments.with_log && !arguments.redact_values {
        printer.warning(format_args!("{file} contains everything that clients have stored"));
    }
    Ok(Exit::Done)
}

/// The status that the nodes report, or why they do not. A redacted one does not quote the user's program.
fn status_part(context: &Context, cluster: &LocalCluster, is_redacted: bool) -> Part {
    let timeout = context.timeout_or(STATUS_TIMEOUT);
    let content = match status::wait_for(context, cluster, timeout, |_| true) {
        Ok(report) => status_file(context, &report, is_redacted),
        Err(Failure { code, what, cause, .. }) => {
            context.printer.alert(format_args!("the bundle lacks the status of the cluster: {what} ({code})"));
            json(&serde_json::json!({ "error": { "code": code, "what": what, "cause": cause } }))
        }
    };
    Part { path: format!("{BUNDLE_ROOT}/{STATUS_FILE}"), content: Content::Made(content) }
}

fn status_file(context: &Context, report: &ClusterView, is_redacted: bool) -> Vec<u8> {
    let document = status::document(context, report);
    if is_redacted { json(&without_quoting_problems(&document)) } else { json(&document) }
}

/// A status without the messages of problems with the user's program.
fn without_quoting_problems(view: &impl Serialize) -> Value {
    let mut view = serde_json::to_value(view).expect("documents are plain data");
    for problem in view.get_mut("problems").and_then(Value::as_array_mut).into_iter().flatten() {
        if problem["code"].as_str().and_then(Code::parse).is_some_and(|code| PROGRAM_CODES.contains(&code)) {
            problem["message"] = "omitted, because it may quote the user's program".into();
        }
    }
    view
}

/// The same file without the lines that may quote the user's program, if it is a log or a file of events.
fn without_program_output(node: &str, part: Part, left_out: &mut Vec<String>) -> Part {
    let Content::Copied { from, open, offset, length_bytes } = &part.content else { return part };
    let name = part.path.trim_end_matches(".1");
    let is_log = name.ends_with("/node.log");
    if !is_log && !name.ends_with("/events.jsonl") {
        return part;
    }
    let mut bytes = Vec::new();
    // A file that a running node has just removed counts as empty.
    let _ = open.as_ref().map_or_else(|| File::open(from), File::try_clone).and_then(|mut file| {
        file.seek(SeekFrom::Start(*offset))?;
        file.take(*length_bytes).read_to_end(&mut bytes)
    });
    let text = String::from_utf8_lossy(&bytes);
    let (kept, dropped): (Vec<&str>, Vec<&str>) = text.lines().partition(|line| !may_quote_program(line, is_log));
    if !dropped.is_empty() {
        let file = part.path.rsplit('/').next().unwrap_or_default();
        left_out
            .push(format!("{node}: {} of {file}, which may quote the user's program", counted(dropped.len(), "line")));
    }
    let lines: String = kept.into_iter().flat_map(|line| [line, "\n"]).collect();
    Part { path: part.path, content: Content::Made(lines.into_bytes()) }
}

/// Whether a line may quote text or answers of the user's program. A log also has lines that no node has formatted: the
/// output of a program that is compiled into the node.
fn may_quote_program(line: &str, is_log: bool) -> bool {
    let is_marked = match is_log {
        true => LogLine::parse(line).is_none() || line.contains(PROGRAM_MARK),
        false => serde_json::from_str::<Value>(line)
            .map_or(true, |record| record["what"].as_str().is_some_and(event::may_quote_program)),
    };
    is_marked || previous_release::QUOTING.iter().any(|phrase| line.contains(phrase))
}

/// The files of a node that a bundle always includes. Data of clients is in them only if the user's program has printed
/// it on stderr, which the node logs.
fn of_node(node: &LocalNode, may_open: &mut usize) -> Vec<Part> {
    let (dir, root) = (&node.directory, format!("{BUNDLE_ROOT}/{}", node.name));
    let mut parts = Vec::new();
    for file in [layout::node_file(dir), layout::run_file(dir), layout::superseded_file(dir)] {
        parts.extend(part_of_file(&path_in_bundle(&root, dir, &file), &file, u64::MAX, may_open));
    }
    for (file, bytes_max) in [(layout::node_log(dir), NODE_LOG_BYTES_MAX), (layout::node_events(dir), u64::MAX)] {
        // The newer file is opened first: if the node sets it aside at that moment, it is there twice, and no file is
        // missing.
        for file in [file.clone(), old_log_file(&file)] {
            parts.extend(part_of_file(&path_in_bundle(&root, dir, &file), &file, bytes_max, may_open));
        }
    }
    parts
}

/// The output of `inspect` for the data of a node, or the reason why it was `skipped`.
fn inspection(context: &Context, node: &LocalNode, skipped: Option<&str>) -> Part {
    let inspect = || identify(&layout::data_dir(&node.directory), &|_| {}).map_err(|error| error.to_string());
    let finding = match skipped {
        Some(reason) => Err(format!("not inspected, because {reason}")),
        None => with_spinner(context, &format!("reading {}", node.name), inspect),
    };
    let content = finding.map_or_else(|error| json(&serde_json::json!({ "error": error })), |finding| json(&finding));
    Part { path: format!("{BUNDLE_ROOT}/{}/{INSPECTION_FILE}", node.name), content: Content::Made(content) }
}

/// The data files of a node that `--with-log` adds. A running node deletes old segments once it has a newer snapshot,
/// so the segments are opened first, the oldest before the others. It also continues to write: the file `in-use` then
/// notes that the files come from a running node, and so may be of different times, and the newest segment is cut after
/// its last complete record.
fn data_of(node: &LocalNode, may_open: &mut usize) -> Vec<Part> {
    let (dir, root) = (&node.directory, format!("{BUNDLE_ROOT}/{}", node.name));
    let data = layout::data_dir(dir);
    let marks = [
        layout::hard_state_file(&data),
        layout::in_use_file(&data),
        layout::recovering_file(&data),
        layout::files::CHECKS.path_in(&data),
    ];
    let segments = files_in(&layout::log_dir(&data), |name| layout::parse_segment_name(name).is_some());
    let mut open = |file: PathBuf| part_of_file(&path_in_bundle(&root, dir, &file), &file, u64::MAX, may_open);
    let mut parts: Vec<Part> = marks.into_iter().chain(segments).filter_map(&mut open).collect();
    if layout::is_locked(dir).unwrap_or(false) {
        let in_use = path_in_bundle(&root, dir, &layout::in_use_file(&data));
        if let Some(part) = parts.iter_mut().find(|part| part.path == in_use) {
            part.content = Content::Made(in_use::COPIED.to_vec());
        }
        if let Some(Part { content: Content::Copied { from, length_bytes, .. }, .. }) = parts.last_mut() {
            *length_bytes = log_end(from).map_or(*length_bytes, |end| end.min(*length_bytes));
        }
    }
    let snapshots = files_in(&layout::snapshot_dir(&data), |name| layout::parse_snapshot_name(name).is_some());
    parts.extend(snapshots.into_iter().filter_map(&mut open));
    // Until a leader has repaired the log, the parts that were set aside may have the only copies of writes.
    if layout::recovering_file(&data).exists() {
        let repairs = files_in(&layout::damaged_dir(&data), |_| true);
        parts.extend(repairs.iter().flat_map(|repair| files_in(repair, |_| true)).filter_map(open));
    }
    parts
}

/// The data files of a node without values: its log, written again in `scratch_dir`. `left_out` gets a line about each
/// part of the data that is missing.
fn redacted(
    context: &Context,
    node: &LocalNode,
    scratch_dir: &Path,
    left_out: &mut Vec<String>,
) -> Result<Vec<Part>, Failure> {
    let name = &node.name;
    let (source, target) = (Source::of_node(name, &node.directory), scratch_dir.join(name));
    let progress = Progress::new(context, format!("redacting {name}"), source.length_bytes());
    let sentences = match redact_log(&source, &target, &|bytes| progress.advance(bytes)) {
        Ok(found) => found.into_sentences(),
        Err(RedactError::Walk(error)) => vec![format!("the whole log: {error}")],
        Err(RedactError::Rebuild(error)) => {
            return Err(Failure::new(Code::OutputFailed, format!("cannot redact the log of {name}")).because(&error));
        }
    };
    left_out.extend(sentences.into_iter().map(|sentence| format!("{name}: {sentence}")));
    let snapshots = source.snapshots().len();
    if snapshots > 0 {
        left_out.push(format!("{name}: {}, because snapshots contain values", counted(snapshots, "snapshot")));
    }
    let data = layout::data_dir(Path::new(BUNDLE_ROOT).join(name).as_path()).display().to_string();
    let segments = files_in(&target, |name| layout::parse_segment_name(name).is_some());
    let mark = layout::redacted_file(Path::new(&data)).display().to_string();
    let note = Part { path: mark, content: Content::Made(REDACTED_NOTE.into()) };
    let copies =
        segments.iter().filter_map(|file| part_of_file(&path_in_bundle(&data, &target, file), file, u64::MAX, &mut 0));
    Ok(std::iter::once(note).chain(copies).collect())
}

/// Files of a directory with matching names, in order; none when it cannot be read, which `inspect.json` reports.
fn files_in(directory: &Path, is_wanted: impl Fn(&str) -> bool) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut found: Vec<PathBuf> =
        entries.filter(|entry| entry.file_name().to_str().is_some_and(&is_wanted)).map(|entry| entry.path()).collect();
    found.sort();
    found
}

fn path_in_bundle(root: &str, dir: &Path, file: &Path) -> String {
    let below = file.strip_prefix(dir).expect("all files of a node are below its directory");
    format!("{root}/{}", below.display())
}

/// The last `bytes_max` bytes of a file; none when the file does not exist. Keeps the file open, and lowers `may_open`,
/// the number of further files to keep open, unless that is zero.
fn part_of_file(path: &str, from: &Path, bytes_max: u64, may_open: &mut usize) -> Option<Part> {
    let open = if *may_open > 0 { File::open(from).ok() } else { None };
    *may_open -= usize::from(open.is_some());
    let metadata = open.as_ref().map_or_else(|| fs::metadata(from), File::metadata).ok();
    let bytes = metadata.filter(fs::Metadata::is_file)?.len();
    let length_bytes = bytes.min(bytes_max);
    let content = Content::Copied { from: from.to_path_buf(), open, offset: bytes - length_bytes, length_bytes };
    Some(Part { path: path.to_owned(), content })
}

fn json<T: Serialize>(value: &T) -> Vec<u8> {
    let mut text = serde_json::to_vec_pretty(value).expect("documents are plain data");
    text.push(b'\n');
    text
}

/// `write_to` for a new file, which is durable when this returns.
fn write(context: &Context, parts: &[Part], path: &Path) -> io::Result<Vec<(String, Range<u64>)>> {
    let file = private_file::create(path)?;
    let unreadable = write_to(parts, &file, &bundling(context, parts))?;
    sync(&file)?;
    Ok(unreadable)
}

fn bundling(context: &Context, parts: &[Part]) -> Progress {
    Progress::new(context, "bundling", parts.iter().map(Part::length_bytes).sum())
}

/// Writes the archive. Returns the ranges of files that could not be read.
fn write_to(parts: &[Part], out: impl io::Write, progress: &Progress) -> io::Result<Vec<(String, Range<u64>)>> {
    let now_s = u64::try_from(jiff::Timestamp::now().as_second()).unwrap_or(0);
    let mut writer = Writer::new(BufWriter::new(out), now_s);
    let mut unreadable = Vec::new();
    for part in parts {
        writer.begin(&part.path, part.length_bytes())?;
        match &part.content {
            Content::Made(bytes) => writer.append(bytes)?,
            Content::Copied { from, open, offset, length_bytes } => {
                let again = if open.is_none() { File::open(from).ok() } else { None };
                let file = open.as_ref().or(again.as_ref()).map(|file| file as &dyn DiskFile);
                let ranges = copy(&mut writer, file, *offset, *length_bytes, progress)?;
                unreadable.extend(ranges.into_iter().map(|range| (from.display().to_string(), range)));
            }
        }
    }
    writer.finish()?.flush()?;
    Ok(unreadable)
}

/// Copies part of a file. Bytes that cannot be read, or are missing, become zeros. Returns the ranges of the unreadable
/// ones. Bytes are missing if a running node has shortened the file meanwhile, or has removed it while it was not open
/// here.
fn copy<W: io::Write>(
    writer: &mut Writer<W>,
    mut file: Option<&dyn DiskFile>,
    mut offset: u64,
    length_bytes: u64,
    progress: &Progress,
) -> io::Result<Vec<Range<u64>>> {
    let mut unreadable = Vec::new();
    let mut buffer = vec![0; COPY_BYTES];
    let end = offset + length_bytes;
    while offset < end {
        let wanted = usize::try_from(end - offset).unwrap_or(usize::MAX).min(COPY_BYTES);
        let read = |file| read_past_errors(file, &mut buffer[..wanted], offset, &mut unreadable);
        let have = file.map_or(Ok(0), read)?;
        if have == 0 {
            buffer[..wanted].fill(0);
            file = None;
        }
        let length = if have == 0 { wanted } else { have };
        writer.append(&buffer[..length])?;
        progress.advance(length as u64);
        offset += length as u64;
    }
    Ok(unreadable)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};
    use raftctl_inspect::verify::verify;
    use raftctl_raft::Index;
    use raftctl_storage::archive::Archive;
    use raftctl_storage::disk::{RealDisk, read_whole};

    use super::*;
    use crate::testing::GrowingLog;

    fn context() -> Context {
        Context::new(GlobalArguments::default(), Environment::default())
    }

    #[test]
    fn a_redacted_bundle_has_no_words_of_the_program() {
        let place = tempfile::tempdir().expect("there is room");
        let line = |text: &str| format!("2026-11-24T20:40:00.123Z INFO n1 {text}\n");
        let kept = line("follows n2 in term 2");
        let part = |name: &str, text: String| {
            std::fs::write(place.path().join(name), text).expect("there is room");
            part_of_file(&format!("bundle/n1/{name}"), &place.path().join(name), u64::MAX, &mut 0).expect("it is there")
        };
        let says = [
            line("the program says: ann has 7"),
            "ann has 7\n".to_owned(),
            line("E0731 the program exited: ann has 7; it will be restarted"),
            line("call 5 is skipped on all nodes: ann has 7"),
        ];
        let event = "{\"t\":1,\"says\":\"call 5 is skipped on all nodes: ann has 7\"}\n";
        let mut left_out = Vec::new();
        let log = without_program_output("n1", part("node.log", says.concat() + &kept), &mut left_out);
        let events = without_program_output("n1", part("events.jsonl", event.to_owned()), &mut left_out);
        let content = |part: Part| match part.content {
            Content::Made(bytes) => String::from_utf8(bytes).expect("it is text"),
            Content::Copied { .. } => panic!("the file is copied as it is"),
        };
        assert_eq!((content(log), content(events)), (kept, String::new()));
        assert_eq!(left_out.len(), 2, "{left_out:?}");
        let problems = serde_json::json!({ "problems": [
            { "code": "E0734", "message": "n1 answered 7" },
            { "code": "E0702", "message": "n2 does not answer" },
        ] });
        let redacted = without_quoting_problems(&problems).to_string();
        assert!(!redacted.contains("answered 7") && redacted.contains("n2 does not answer"), "{redacted}");
    }

    #[test]
    fn a_node_that_is_named_twice_is_in_the_bundle_once() {
        let place = tempfile::tempdir().expect("there is room");
        let cluster = LocalCluster { name: "demo".to_owned(), directory: place.path().to_path_buf() };
        for name in ["n1", "n2"] {
            let directory = place.path().join("nodes").join(name);
            fs::create_dir_all(&directory).expect("there is room");
            fs::write(directory.join("node.yaml"), "").expect("there is room");
        }
        let nodes = selected_nodes(&cluster, &["n2", "n1", "n2"].map(str::to_owned)).expect("they are there");
        assert_eq!(nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>(), ["n2", "n1"]);
    }

    #[test]
    fn a_bundle_has_what_a_running_node_removes_meanwhile_and_the_logs_that_it_has_set_aside() {
        let folder = tempfile::tempdir().unwrap();
        let place = |name: &str| folder.path().join(name);
        let segment = format!("data/log/{}", layout::segment_name(1, Index(1)));
        let files = ["node.log", "node.log.1", "events.jsonl", "events.jsonl.1", &segment];
        fs::create_dir_all(place("data/log")).unwrap();
        files.iter().for_each(|name| fs::write(place(name), name).unwrap());
        let node = LocalNode { name: "n1".to_owned(), directory: folder.path().to_path_buf() };
        let mut may_open = files.len();
        let mut parts = of_node(&node, &mut may_open);
        parts.extend(data_of(&node, &mut may_open));
        assert_eq!(may_open, 0);
        files.iter().for_each(|name| fs::remove_file(place(name)).unwrap());
        write(&context(), &parts, &place("some.tar")).unwrap();
        let bundle = Archive::open(&RealDisk, &place("some.tar")).unwrap();
        for name in files {
            let content = read_whole(&bundle, &bundle.place(&format!("n1/{name}")), 1_000).unwrap();
            assert_eq!(String::from_utf8(content).unwrap(), name);
        }
    }

    #[test]
    fn a_bundle_of_a_node_that_continues_to_write_is_intact() {
        let folder = tempfile::tempdir().unwrap();
        let node = LocalNode { name: "n1".to_owned(), directory: folder.path().join("n1") };
        let mut log = GrowingLog::new(&node.directory);
        log.append(6, 1);
        let parts = data_of(&node, &mut 100);
        // A new term begins, and new segments.
        log.append(12, 2);
        let file = folder.path().join("some.tar");
        assert_eq!(write(&context(), &parts, &file).unwrap(), []);
        let tar = std::process::Command::new("tar").arg("xf").arg(&file).arg("-C").arg(folder.path()).status();
        assert!(tar.unwrap().success());
        let bundle = Archive::open(&RealDisk, &file).unwrap();
        let packed = bundle.place("n1");
        for source in [Source::on(Arc::new(bundle), packed), Source::at(folder.path().join(BUNDLE_ROOT).join("n1"))] {
            let (found, damage) = verify(&source, &|_| {}).unwrap();
            assert_eq!((found.last, found.torn_bytes, damage), (Some(7), 0, Vec::new()));
        }
    }

    /// A file of sevens with an unreadable byte.
    #[derive(Debug)]
    struct BadFile {
        length_bytes: u64,
        bad: u64,
    }

    impl DiskFile for BadFile {
        fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
            let end = self.length_bytes.min(offset + buffer.len() as u64);
            match (offset..end).contains(&self.bad) {
                true => Err(io::Error::other("the disk has a bad sector")),
                false => {
                    buffer.fill(7);
                    Ok(end.saturating_sub(offset) as usize)
                }
            }
        }
        fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
            unreachable!("a bundle changes no other file")
        }
        fn sync(&self) -> io::Result<()> {
            unreachable!("a bundle changes no other file")
        }
        fn length_bytes(&self) -> io::Result<u64> {
            Ok(self.length_bytes)
        }
    }

    #[test]
    fn unreadable_blocks_of_a_file_become_zeros_in_the_bundle() {
        let length = COPY_BYTES + 5_000;
        let file = BadFile { length_bytes: length as u64, bad: 5_000 };
        let mut writer = Writer::new(Vec::new(), 0);
        writer.begin("file", length as u64).unwrap();
        let progress = Progress::new(&context(), "bundling", length as u64);
        let unreadable = copy(&mut writer, Some(&file), 0, length as u64, &progress).unwrap();
        assert_eq!((unreadable.len(), unreadable.first()), (1, Some(&(4_096..8_192))));
        let archive = writer.finish().unwrap();
        let mut expected = vec![7; length];
        expected[4_096..8_192].fill(0);
        assert!(archive[512..][..length] == expected);
    }
}
