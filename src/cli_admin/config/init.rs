//! `raftctl config init`: writes a cluster file to start from.

use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::cluster_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::file_of;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::generated_files::{Generated, OutArgs, deliver};
use raftctl_cluster::local::{LocalCluster, free_name};
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::spec::{self, Source, name_after, starter};
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Exit, Failure};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl config init
  raftctl config init shop.yaml --name shop --nodes 5
  raftctl config init - | raftctl cluster up -

The file contains every key with its default, as a comment. Start the cluster with `raftctl cluster up raftctl.yaml`.")]
#[group(id = "ConfigInitArgs")]
pub struct Args {
    /// File to write; `-` is stdout
    #[arg(value_name = "FILE", default_value = "raftctl.yaml", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,

    /// Number of nodes
    #[arg(long, value_name = "N", default_value = "3", value_parser = clap::value_parser!(u8).range(1..=9))]
    pub nodes: u8,

    /// Name of the cluster [default: that in the file that is overwritten, or the name of the file's directory]
    #[arg(long, value_name = "NAME", value_parser = cluster_name)]
    pub name: Option<String>,

    /// Overwrite an existing file
    #[arg(long)]
    pub force: bool,
}

pub(super) fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let file = &arguments.file;
    let is_printed = file.as_os_str() == "-";
    let name = match (is_printed, file.file_name()) {
        (true, _) => "raftctl.yaml".to_owned(),
        (false, Some(name)) => name.to_string_lossy().into_owned(),
        (false, None) => {
            return Err(Failure::new(Code::Unwritable, format!("{} is a directory", file.display()))
                .fix("specify a file in it"));
        }
    };
    let directory = file.parent().unwrap_or(Path::new(""));
    let cluster = match &arguments.name {
        Some(name) => name.clone(),
        None if arguments.force && !is_printed && file.is_file() => name_in(file)?,
        None => name_after(&resolved(directory)?),
    };
    let content = starter(&cluster, usize::from(arguments.nodes));
    let out = OutArgs { out: (!is_printed).then(|| directory.to_path_buf()), force: arguments.force };
    deliver(context, &[Generated { name, content }], out)?;
    if !is_printed {
        let start = raftctl("cluster up").with(quoted_path(file));
        context.printer.next_step(match cluster_of_other_file(context, &cluster, file) {
            None => ("start the cluster with: ".to_owned(), start),
            Some(other) => (
                format!("{} belongs to another file; start a second cluster with: ", other.name),
                start.with("--name").with(free_name(&other)),
            ),
        });
    }
    Ok(Exit::Done)
}

/// The name in an existing file. With another one, a Compose project would lose its volumes.
fn name_in(file: &Path) -> Result<String, Failure> {
    match spec::read(&Source::File(file.to_owned()), None, &[]) {
        Ok(spec) => Ok(spec.cluster),
        Err(_) => Err(Failure::new(Code::Usage, format!("cannot find the cluster's name in {}", file.display()))
            .cause("it is not a valid cluster file")
            .fix((
                "give the name, which must stay the same if the cluster exists: ",
                same_command().with("--name", "NAME"),
            ))),
    }
}

/// A path of the directory that ends with its name. The directory may not exist yet.
fn resolved(directory: &Path) -> Result<PathBuf, Failure> {
    let directory = Path::new(".").join(directory);
    directory.canonicalize().or_else(|_| std::path::absolute(&directory)).map_err(|error| {
        Failure::new(Code::Unreadable, "cannot find the name of the directory").because(&error).fix("use --name")
    })
}

/// The cluster with the name in the new file, if it was created from another file. If that cannot be found out,
/// `cluster up` will say why.
fn cluster_of_other_file(context: &Context, name: &str, file: &Path) -> Option<LocalCluster> {
    let cluster = selection::find(&selection::home(&context.environment).ok()?, name)?;
    let known = file_of(&cluster)?;
    (Source::File(file.to_owned()).stored_path() != Some(known)).then_some(cluster)
}
