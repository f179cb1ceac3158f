//! `raftctl version`: prints the version, the build, and the formats that it reads and writes.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::text::builds::Build;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::codec::record::RECORD_VERSION;
use raftctl_raft::ENTRY_VERSION_NEWEST;
use serde::Serialize;

/// Print the version and the supported formats
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Configure"), add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl version
  raftctl version -o json")]
pub struct Args {}

#[derive(Serialize)]
struct Version {
    version: &'static str,
    /// Tells apart two builds of one version; null if the executable cannot be read.
    build: Option<&'static str>,
    /// Newest version of log entries that this build understands.
    entry_version: u16,
    /// Version of the records of the log, on disk and between nodes.
    record_format: u8,
    /// Version of the JSON Lines protocol of `pipe`.
    pipe_protocol: u8,
    os: &'static str,
    architecture: &'static str,
}

pub fn run(context: &Context, _arguments: Args) -> Result<Exit, Failure> {
    let (printer, build) = (&context.printer, Build::own());
    let version = Version {
        version: build.version,
        build: build.id,
        entry_version: ENTRY_VERSION_NEWEST,
        record_format: RECORD_VERSION,
        pipe_protocol: 1,
        os: std::env::consts::OS,
        architecture: std::env::consts::ARCH,
    };
    if !printer.is_table() {
        printer.document("raftctl.version/v1", &version)?;
        return Ok(Exit::Done);
    }
    let Version { entry_version, record_format, pipe_protocol, os, architecture, .. } = version;
    printer.line(format_args!("raftctl {build} for {os} {architecture}"))?;
    printer.line(format_args!(
        "entry version {entry_version}, record format {record_format}, pipe protocol {pipe_protocol}"
    ))?;
    Ok(Exit::Done)
}
