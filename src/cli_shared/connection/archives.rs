//! The options with which a user opens the archive of a continuous backup.

use std::path::PathBuf;

use raftctl_diagnostic::Failure;
use raftctl_inspect::moment::Target;
use raftctl_recovery::archives::{Archive, ArchiveKey};

#[derive(Clone, Debug, Default, clap::Args)]
pub struct KeyArgs {
    /// File with the key of an encrypted archive
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub key_file: Option<PathBuf>,

    /// Fork to read from an archive that copies of a cluster have written to; the error lists the ids
    #[arg(long, value_name = "ID", value_parser = history_id)]
    pub history: Option<u32>,

    /// Use the key and the credentials of the node in this directory; for the agent on a host
    #[arg(long, value_name = "DIR", hide = true)]
    pub as_node: Option<PathBuf>,
}

impl KeyArgs {
    /// None unless one of the places is an archive.
    pub fn archive_among(&self, places: &[PathBuf], moment: Option<Target>) -> Result<Option<Archive>, Failure> {
        Archive::among(places, self.archive_key(moment), None)
    }

    /// A time may lead to the folder of a predecessor.
    pub fn archive_key(&self, moment: Option<Target>) -> ArchiveKey<'_> {
        let at_ms = if let Some(Target::Time { wall_ms }) = moment { Some(wall_ms) } else { None };
        let (key_file, node_dir) = (self.key_file.as_deref(), self.as_node.as_deref());
        ArchiveKey { key_file, history: self.history, at_ms, node_dir, ..ArchiveKey::default() }
    }
}

fn history_id(text: &str) -> Result<u32, String> {
    u32::from_str_radix(text, 16).map_err(|_| "the id of a fork has eight hexadecimal digits".to_owned())
}
