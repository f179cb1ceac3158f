//! `raftctl log import`: creates a directory of segments from an export, to read it offline.

use std::ffi::OsString;
use std::fs::{File, Metadata};
use std::io::{self, BufRead, BufReader, Read as _};
use std::path::PathBuf;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::{facts, files};
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::export::{Importer, LINE_BYTES_MAX, Line};
use raftctl_kv::codec::text::{self, TextReader};
use raftctl_raft::Index;
use raftctl_storage::layout::SEGMENT_SIZE_BYTES_DEFAULT;
use raftctl_storage::rebuild::{Rebuild, RebuildError};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl log import n1.jsonl --out ./copy
  raftctl log export n1 | raftctl log import - --out ./second-copy
  raftctl log show ./copy

All offline commands can read the result. It has no term and no vote, so no node can start with it. Nothing is created
if a line is missing or was changed.")]
pub struct Args {
    /// Output of `log export`; `-` is stdin
    #[arg(value_name = "FILE|-", value_hint = clap::ValueHint::FilePath)]
    pub file: OsString,

    /// Directory to create; it must not exist
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub out: PathBuf,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let target: PathBuf = arguments.out.components().collect();
    let name = arguments.file.to_string_lossy().into_owned();
    let unreadable = |error: io::Error| files::unreadable(Code::Unreadable, &name, &error);
    let (input, length): (Box<dyn BufRead>, Option<u64>) = match name.as_str() {
        "-" => (Box::new(BufReader::new(TextReader::new(io::stdin()))), None),
        _ => {
            let file = File::open(&arguments.file).map_err(unreadable)?;
            let length = file.metadata().ok().filter(Metadata::is_file).map(|metadata| metadata.len());
            (Box::new(BufReader::new(TextReader::new(file))), length)
        }
    };
    let mut import =
        Import { target, rebuild: None, importer: Importer::default(), commit: 0, last: None, complete: true };
    let progress = Progress::of_bytes(context, "importing", length);
    let read = import.read(input, &|bytes| progress.advance(bytes), &name);
    drop(progress);
    match read {
        Ok(()) => {}
        Err(failure) => {
            if let Some(rebuild) = import.rebuild {
                rebuild.abandon();
            }
            return Err(failure);
        }
    }
    import.finish(context)
}

struct Import {
    target: PathBuf,
    rebuild: Option<Rebuild>,
    importer: Importer,
    commit: u64,
    last: Option<u64>,
    complete: bool,
}

impl Import {
    fn read(&mut self, mut input: Box<dyn BufRead>, progress: &dyn Fn(u64), name: &str) -> Result<(), Failure> {
        let mut line = Vec::new();
        for number in 1_u64.. {
            line.clear();
            let most = LINE_BYTES_MAX as u64;
            let length = input.by_ref().take(most).read_until(b'\n', &mut line);
            let length = length.map_err(|error| files::unreadable(Code::Unreadable, name, &error))?;
            if length == 0 {
                break;
            }
            progress(length as u64);
            if line.trim_ascii().is_empty() {
                continue;
            }
            let parsed = self.importer.line(text::trim_line(&line));
            let parsed = parsed.map_err(|error| {
                let failure = files::encoding_of(name, &line, number);
                failure.unwrap_or_else(|| refused(&format!("line {number} of {name}"), &error))
            })?;
            self.take(parsed)?;
        }
        self.importer.finish().map(drop).map_err(|error| refused(name, &error))
    }

    fn take(&mut self, line: Line) -> Result<(), Failure> {
        match line {
            Line::Begin { cluster, node, before, link, commit } => {
                self.commit = commit;
                let begun = Rebuild::begin(&self.target, (cluster, node), before, link, SEGMENT_SIZE_BYTES_DEFAULT);
                self.rebuild = Some(begun.map_err(|error| unwritten(&error))?);
            }
            Line::Record { header, record } => {
                let rebuild = self.rebuild.as_mut().expect("the first line begins the log");
                rebuild.append(&header, &record).map_err(|error| unwritten(&error))?;
                self.last = Some(header.id.index.0);
            }
            Line::End { complete } => self.complete = complete,
        }
        Ok(())
    }

    fn finish(self, context: &Context) -> Result<Exit, Failure> {
        let rebuild = self.rebuild.expect("a complete export has a first line");
        rebuild.finish(Index(self.commit)).map_err(|error| unwritten(&error))?;
        let entries = self.importer.finish().expect("it was finished before");
        let path = self.target.display().to_string();
        if !self.complete {
            context.printer.alert("the export is incomplete because the original log was damaged");
        }
        let imported = object! { path, entries, last: self.last, complete: self.complete };
        match context.printer.is_table() {
            true => {
                context.printer.line(format_args!("imported {} into {}", counted(entries, "entry"), imported.path))?
            }
            false => context.printer.document("raftctl.log-import/v1", &imported)?,
        }
        Ok(Exit::Done)
    }
}

fn refused(place: &str, error: &(dyn std::error::Error + 'static)) -> Failure {
    let mut failure = Failure::new(Code::ImportFailed, format!("cannot import {place}"))
        .because(error)
        .fix("export the log again, and import it complete and unchanged");
    failure.cause = failure.cause.as_deref().map(text::plain_words_in_line);
    failure
}

fn unwritten(error: &RebuildError) -> Failure {
    match error {
        RebuildError::Exists { .. } => Failure::new(Code::DirectoryExists, error.to_string())
            .fix("use --out with a directory that does not exist yet"),
        RebuildError::Io { path, .. } => {
            Failure::new(Code::OutputFailed, format!("cannot write {}", path.display())).because(error)
        }
    }
}
