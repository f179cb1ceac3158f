//! Fetches a bundle of one node from each host of a cluster.

use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::hosts::forward::{self, invocation, readable};
use raftctl_cli_shared::hosts::visit::{fleet_to_read, warn_of_others};
use raftctl_cli_shared::targets::saved_contexts::SavedContext;
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_cluster::file_failures::unwritable;
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::fleet::Machine;
use raftctl_hosts::parallel::at_once;
use raftctl_hosts::protocol::Invocation;
use raftctl_inspect::bundle::{MANIFEST_FILE, Manifest};
use raftctl_storage::archive::Archive;
use raftctl_storage::disk::RealDisk;

/// Name of the bundle on a host.
const FILE: &str = "node.tar";

/// A file of a node, within the bundle of its host.
pub(super) struct Extent {
    pub inside: String,
    pub archive: PathBuf,
    pub offset: u64,
    pub length_bytes: u64,
}

#[derive(Default)]
pub(super) struct Fetched {
    pub files: Vec<Extent>,
    pub left_out: Vec<String>,
}

/// A bundle is needed most when a host is down, so such a host is only left out.
///
/// # Errors
/// No host sends its bundle.
pub(super) fn fetch(
    context: &Context,
    saved: &SavedContext,
    names: &[String],
    options: &[&str],
    scratch_dir: &Path,
) -> Result<Fetched, Failure> {
    let fleet = fleet_to_read(context, saved)?;
    warn_of_others(context, &fleet);
    let ((machines, mut failures), mut all) = (readable(context, &fleet, names)?, Fetched::default());
    let fetch =
        |(number, machine): (usize, &Machine)| fetch_one(machine, options, scratch_dir.join(number.to_string()));
    for one in with_spinner(context, "reading the hosts", || at_once(machines.into_iter().enumerate(), fetch))? {
        let Fetched { files, left_out } = one.map_err(|failure| failures.push(failure)).unwrap_or_default();
        all.files.extend(files);
        all.left_out.extend(left_out);
    }
    for failure in failures {
        if all.files.is_empty() {
            return Err(failure);
        }
        context.printer.alert(format_args!("the bundle lacks a node: {}", failure.what));
        all.left_out.push(format!("a whole node: {}: {}", failure.what, failure.cause.unwrap_or_default()));
    }
    Ok(all)
}

fn fetch_one(machine: &Machine, options: &[&str], path: PathBuf) -> Result<Fetched, Failure> {
    let command =
        Invocation { file: Some(FILE.to_owned()), ..invocation(machine, [&["bundle", FILE], options].concat())? };
    let mut file = File::create_new(&path).map_err(|error| unwritable(&path, &error))?;
    forward::read(machine, command, &[], |bytes| file.write_all(bytes).map_err(|error| unwritable(&path, &error)))?;
    let damaged = |error: &(dyn std::error::Error + 'static)| {
        Failure::new(Code::HostUnsuitable, format!("cannot read the bundle of {}", machine.session.name)).because(error)
    };
    let (archive, folder) =
        (Archive::open(&RealDisk, &path).map_err(|error| damaged(&error))?, format!("{}/", machine.record()?.node));
    let mut fetched = Fetched::default();
    for (inside, offset, length_bytes) in archive.extents() {
        if inside == MANIFEST_FILE {
            let mut json = vec![0; usize::try_from(length_bytes).map_err(|error| damaged(&error))?];
            file.read_exact_at(&mut json, offset).map_err(|error| damaged(&error))?;
            fetched.left_out = serde_json::from_slice::<Manifest>(&json).map_err(|error| damaged(&error))?.left_out;
        } else if inside.starts_with(&folder) {
            fetched.files.push(Extent { inside: inside.to_owned(), archive: path.clone(), offset, length_bytes });
        }
    }
    Ok(fetched)
}
