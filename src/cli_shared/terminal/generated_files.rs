//! Files that a command generates for other tools: prints them, or writes them to a directory.

use std::path::{Path, PathBuf};

use raftctl_cluster::file_failures::unwritable;
use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Failure};
use raftctl_transport::identity::add_ignored;
use serde::Serialize;

use crate::Context;
use crate::base::files::{write_file, write_open_file};
use crate::terminal::output::object;

#[derive(Clone, Debug, clap::Args)]
#[group(id = "GenerateOutArgs")]
pub struct OutArgs {
    /// Write to this directory instead of stdout
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub out: Option<PathBuf>,

    /// Overwrite existing files
    #[arg(long, requires = "out")]
    pub force: bool,
}

/// A generated file that is not printed or written yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Generated {
    pub name: String,
    pub content: String,
}

/// Writes the files to the directory that the user named, or prints them.
pub fn deliver(context: &Context, files: &[Generated], out: OutArgs) -> Result<(), Failure> {
    deliver_by(context, files, out, None)
}

/// `deliver` for files that only their owner may read. The first one has the secret, so it is added to each of the
/// `ignore_files` beside it, such as `.gitignore`.
pub fn deliver_with_secret(
    context: &Context,
    files: &[Generated],
    out: OutArgs,
    ignore_files: &[&str],
) -> Result<(), Failure> {
    deliver_by(context, files, out, Some(ignore_files))
}

/// `ignore_files` is none for files that everybody may read.
fn deliver_by(
    context: &Context,
    files: &[Generated],
    out: OutArgs,
    ignore_files: Option<&[&str]>,
) -> Result<(), Failure> {
    match out.out {
        Some(directory) => write(context, files, &directory, out.force, ignore_files)?,
        None if !context.printer.is_table() => context.printer.document("raftctl.files/v1", &object! { files })?,
        None => {
            for file in files {
                // A single file can be piped to its place; several need titles to separate them.
                if files.len() > 1 {
                    context.printer.line(format_args!("# ---- {} ----", file.name))?;
                }
                context.printer.line(file.content.trim_end())?;
            }
        }
    }
    Ok(())
}

fn write(
    context: &Context,
    files: &[Generated],
    directory: &Path,
    force: bool,
    ignore_files: Option<&[&str]>,
) -> Result<(), Failure> {
    // Existing files with the same text may stay: clusters share the alerts for Prometheus.
    let is_same = |file: &Generated| {
        std::fs::read(directory.join(&file.name)).is_ok_and(|content| content == file.content.as_bytes())
    };
    let has_other_text = |file: &&Generated| directory.join(&file.name).exists() && !is_same(file);
    if let Some(file) = files.iter().find(has_other_text).filter(|_| !force) {
        return Err(Failure::new(Code::Unwritable, format!("{} already exists", directory.join(&file.name).display()))
            .cause("nothing was written")
            .fix(("choose another directory, or use --force", same_command().with_flag("--force").implied())));
    }
    std::fs::create_dir_all(directory).map_err(|error| {
        Failure::new(Code::Unwritable, format!("cannot create {}", directory.display())).because(&error)
    })?;
    for list in ignore_files.unwrap_or_default().iter().map(|name| directory.join(name)) {
        let name = &files[0].name;
        let fix = format!("make it a regular file with the line /{name}, or choose another directory");
        if add_ignored(&list, &[name]).map_err(|error| unwritable(&list, &error).fix(fix))? {
            context.printer.note(format_args!("{}: added {name}, which has a secret", list.display()));
        }
    }
    let write_one = if ignore_files.is_some() { write_file } else { write_open_file };
    let mut written = Vec::new();
    for file in files {
        let path = directory.join(&file.name);
        write_one(&path, file.content.as_bytes())?;
        context.printer.note(format_args!("{}: written", path.display()));
        written.push(path.display().to_string());
    }
    match context.printer.is_table() {
        true => Ok(()),
        false => context.printer.document("raftctl.files-written/v1", &object! { files: written }),
    }
}
