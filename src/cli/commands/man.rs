//! `raftctl man`: creates manual pages from the same definitions as `--help`.

use std::fs;
use std::path::PathBuf;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::text::examples;
use raftctl_cluster::file_failures::unwritable;
use raftctl_diagnostic::{Code, Exit, Failure};

use crate::{help, usage};

/// Room for an example on a page with 80 columns. `man` would break a longer one without a backslash.
const EXAMPLE_WIDTH: usize = 70;

/// Print man pages, or write them to a directory
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Configure"), add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl man | man -l -
  raftctl man cluster up | man -l -
  raftctl man --out ~/.local/share/man/man1")]
pub struct Args {
    /// Command whose man page to print [default: raftctl itself]
    #[arg(value_name = "COMMAND", conflicts_with_all = ["out", "force"])]
    pub words: Vec<String>,

    /// Write the man pages of all commands to this directory
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub out: Option<PathBuf>,

    /// Overwrite existing files
    #[arg(long, requires = "out")]
    pub force: bool,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let pages = pages();
    let Some(folder) = &arguments.out else {
        let name = std::iter::once("raftctl").chain(arguments.words.iter().map(String::as_str)).collect::<Vec<_>>();
        let name = name.join("-");
        let page = pages.into_iter().find(|page| page.name == name).ok_or_else(|| {
            Failure::new(Code::UnknownCommand, format!("unknown command `{}`", arguments.words.join(" ")))
                .fix((usage::help_line(&[]), " lists the commands"))
        })?;
        context.printer.bytes(&page.text)?;
        return Ok(Exit::Done);
    };
    fs::create_dir_all(folder).map_err(|error| unwritable(folder, &error))?;
    let paths: Vec<PathBuf> = pages.iter().map(|page| folder.join(format!("{}.1", page.name))).collect();
    paths.iter().try_for_each(|path| check_output_file(path, arguments.force))?;
    for (page, path) in pages.iter().zip(&paths) {
        fs::write(path, &page.text).map_err(|error| unwritable(path, &error))?;
    }
    context.printer.note(format_args!("{} pages written to {}", pages.len(), folder.display()));
    if !context.printer.is_table() {
        let files: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
        context.printer.document("raftctl.files-written/v1", &object! { files })?;
    }
    Ok(Exit::Done)
}

struct Page {
    /// `raftctl-cluster-up`.
    name: String,
    text: Vec<u8>,
}

/// One page per visible command.
fn pages() -> Vec<Page> {
    let mut root = help::command();
    root.build();
    let mut pages = Vec::new();
    collect(&root, "raftctl", &mut pages);
    pages
}

fn collect(command: &clap::Command, name: &str, pages: &mut Vec<Page>) {
    let mut text = Vec::new();
    let after_help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    clap_mangen::Man::new(command.clone().after_help(examples::laid_out(&after_help, EXAMPLE_WIDTH, " ")))
        .title(name.to_uppercase())
        .source(concat!("raftctl ", env!("CARGO_PKG_VERSION")))
        .manual("raftctl manual")
        .render(&mut text)
        .expect("memory takes what is written");
    pages.push(Page { name: name.to_owned(), text });
    for below in command.get_subcommands().filter(|below| !below.is_hide_set() && below.get_name() != "help") {
        collect(below, &format!("{name}-{}", below.get_name()), pages);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_a_page() {
        let pages = pages();
        let names: Vec<&str> = pages.iter().map(|page| page.name.as_str()).collect();
        for name in ["raftctl", "raftctl-cluster-up", "raftctl-log-show", "raftctl-submit-cas", "raftctl-man"] {
            assert!(names.contains(&name), "{name} has a page");
        }
        assert!(!names.contains(&"raftctl-put"), "hidden commands have none");
        let up = pages.iter().find(|page| page.name == "raftctl-cluster-up").unwrap();
        let text = String::from_utf8_lossy(&up.text);
        assert!(text.contains("Examples"), "examples are in the page");
        let title = text.lines().find(|line| line.starts_with(".TH")).unwrap();
        let version = env!("CARGO_PKG_VERSION");
        assert_eq!(title, format!(r#".TH RAFTCTL-CLUSTER-UP 1  "raftctl {version}" "raftctl manual""#));
    }
}
