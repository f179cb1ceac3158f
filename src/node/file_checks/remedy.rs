//! Decides what the operator does about a damaged file.

use std::path::Path;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_storage::file_check::rules::Obstacle;
use raftctl_storage::layout::{self, files};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Remedy {
    /// The node may still repair the file, or cannot be replaced now.
    SaveBackup,
    RenewIdentity {
        is_key_external: bool,
    },
    CorrectSettings,
    ReplaceNode,
}

impl Remedy {
    /// `dir` is the directory of the node.
    pub(super) fn of(obstacle: Obstacle, file: &Path, dir: &Path) -> Remedy {
        match obstacle {
            Obstacle::NoSource if file == layout::identity_dir(dir) => {
                Remedy::RenewIdentity { is_key_external: layout::external_authority_file(dir).exists() }
            }
            Obstacle::NoSource if file == files::SETTINGS.path_in(dir) => Remedy::CorrectSettings,
            Obstacle::NoSource | Obstacle::Refused | Obstacle::TooMany => Remedy::ReplaceNode,
            _ => Remedy::SaveBackup,
        }
    }

    pub(super) fn advice(self, node: &str) -> Advice {
        let explain = raftctl("explain").with(Code::FileDamaged.as_str());
        let rotate = raftctl("cert rotate").with(node);
        match self {
            Remedy::SaveBackup => {
                ("save a backup before you stop this node, because it may not start again; then see: ", explain).into()
            }
            Remedy::RenewIdentity { is_key_external: false } => {
                ("leave the node running, and renew its identity: ", rotate).into()
            }
            Remedy::RenewIdentity { is_key_external: true } => {
                let sign = raftctl("cert sign").with("--ca DIR --wait");
                ("leave the node running, and sign its request for a new identity: ", sign).into()
            }
            Remedy::CorrectSettings => {
                ("leave the node running, and correct its node.yaml; if you cannot: ", explain).into()
            }
            Remedy::ReplaceNode => {
                let up = raftctl("cluster up").with_cluster_file();
                ("check its disk, then replace the node: ", up, "; without a cluster file: ", explain).into()
            }
        }
    }
}
