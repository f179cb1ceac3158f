//! Runs a command that reads the node on this host, and sends its output.

use std::fs::File;
use std::io::Read;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use rustix::fs::OFlags;

use super::owner::User;
use super::trust;
use super::wire::{self, Wire, failed, failed_at};
use crate::base::failure::Failure;
use crate::base::files::TemporaryDirectory;
use crate::base::threads;
use crate::hosts::protocol::{Invocation, Kind, in_pieces};
use crate::targets::joined;

/// Directory for temporary files that may be as large as the data. `/tmp` is often in memory.
const SCRATCH: &str = "/var/tmp";

/// Pause between two checks whether the command has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Returns the exit code. The command finds the node as the only one of a local cluster.
pub(super) fn run(agent: &Path, wire: &Wire, invocation: &Invocation) -> Result<u8, Failure> {
    let Invocation { data_dir, arguments, output, file } = invocation;
    let (user, node) = (User::owning(data_dir)?, trust::node_file(data_dir).map_err(failed_at("read", data_dir))?);
    // The command would find no node, and some would print nothing.
    if wire::output_of(user.command(Path::new("test")).arg("-x").arg(data_dir), &[]).is_err() {
        return Err(Failure::new("E0241", format!("the owner of {} may not enter it", data_dir.display()))
            .fix("check its permissions, and those of the directories above it"));
    }
    // On a full disk, logs must still be readable.
    let parent = Path::new(if file.is_some() { SCRATCH } else { "/run" });
    let place = parent.join(format!("raftctl-{:016x}", rand::random::<u64>()));
    let home = TemporaryDirectory::beside(&place).map_err(failed_at("create", &place))?;
    joined::record(home.path(), &node.cluster, node.cluster_id, &node.name, data_dir)
        .map_err(failed_at("write", &place))?;
    let cluster = home.path().join(&node.cluster);
    // The directory above them comes last: until then, the user cannot enter it.
    for path in [&cluster.join("nodes"), &cluster.join(crate::cluster::record::CLUSTER_FILE), &cluster, home.path()] {
        File::open(path).and_then(|file| user.give(&file)).map_err(failed_at("change the owner of", path))?;
    }
    let mut command = user.command(agent);
    command.args(arguments).current_dir(home.path()).env("RAFTCTL_HOME", home.path());
    command.env("RAFTCTL_CLUSTER", &node.cluster).env("RAFTCTL_OUTPUT", output.as_deref().unwrap_or_default());
    let stdout = if file.is_some() { Stdio::null() } else { Stdio::piped() };
    let mut child = command
        .stdin(Stdio::null())
        .stdout(stdout)
        .stderr(Stdio::piped())
        .spawn()
        .map_err(failed("cannot run raftctl"))?;
    let senders = [
        child.stdout.take().map(|out| forward(out, Kind::Data)),
        child.stderr.take().map(|out| forward(out, Kind::Errors)),
    ];
    let status = loop {
        if let Some(status) = child.try_wait().map_err(failed("cannot wait for raftctl"))? {
            break status;
        }
        if !wire.is_open_after(POLL_INTERVAL) {
            child.kill().map_err(failed("cannot stop raftctl"))?;
            std::thread::sleep(POLL_INTERVAL);
        }
    };
    for sender in senders.into_iter().flatten() {
        sender?.join().expect("sending does not panic").map_err(failed("cannot send the output"))?;
    }
    if let Some(name) = file.as_ref().filter(|_| status.success()) {
        let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed();
        let result =
            trust::inside(home.path(), |here| File::options().read(true).custom_flags(flags).open(here.join(name)));
        wire.send_file(result.map_err(failed_at("read", &home.path().join(name)))?)?;
    }
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1))
}

fn forward(
    source: impl Read + Send + 'static,
    kind: Kind,
) -> Result<std::thread::JoinHandle<std::io::Result<()>>, Failure> {
    threads::start(move || in_pieces(source, |piece| wire::send(kind, piece)))
}
