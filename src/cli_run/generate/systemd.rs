//! The options of `generate systemd`, and the unit for one node. `user_unit` makes the one for all local clusters.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raftctl_cli_shared::base::arguments::cluster_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::disk_status;
use raftctl_cli_shared::terminal::generated_files::{Generated, OutArgs};
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::tunnel::AGENT;
use raftctl_hosts::unit::text;
use raftctl_storage::layout::{self, NodeFile};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl generate systemd --local --out ~/.config/systemd/user
  # on a server, with your own hosts and paths:
  raftctl generate systemd --data-dir /srv/raft/n1 --out /etc/systemd/system
  systemctl daemon-reload && systemctl enable --now raftctl-demo-n1

With --local, the unit is a user unit that starts your local clusters after a reboot. Otherwise, the directory must already
belong to a node: create it with `cluster up`, `join --prepare` or `snapshot restore`. The unit runs as the user who owns it.")]
#[group(id = "GenerateSystemdArgs")]
pub struct Args {
    /// Directory of the node
    #[arg(long, value_name = "DIR", required_unless_present = "local", value_hint = clap::ValueHint::DirPath)]
    pub data_dir: Option<PathBuf>,

    /// Generate a user unit that runs `cluster up --all` after a reboot and stops all nodes at shutdown
    #[arg(long, conflicts_with = "data_dir")]
    pub local: bool,

    /// Name of the unit, without `.service` [default: raftctl-CLUSTER-NODE, with --local raftctl-clusters]
    #[arg(long, value_name = "NAME", value_parser = cluster_name)]
    pub name: Option<String>,

    #[command(flatten)]
    pub out: OutArgs,
}

/// The unit for a node in an existing directory.
pub(super) fn unit(directory: &Path, name: Option<&str>) -> Result<Generated, Failure> {
    let unusable = |error: &(dyn std::error::Error + 'static)| {
        Failure::new(Code::NoNodeDirectory, format!("{} is not a node directory", directory.display())).because(error)
    };
    let node = NodeFile::read(directory).map_err(|error| unusable(&error))?;
    let directory = std::fs::canonicalize(directory).map_err(|error| unusable(&error))?;
    let owner = std::fs::metadata(&directory).map_err(|error| unusable(&error))?;
    let binary = installed_path()
        .map_err(|error| Failure::new(Code::Unreadable, "cannot determine the path of this binary").because(&error))?;
    let name = name.map_or_else(|| format!("raftctl-{}-{}", node.cluster, node.name), str::to_owned);
    let program = layout::program(&directory).map_err(|error| unusable(&error))?;
    let (_, config) = disk_status::read_config(&directory, &node);
    let witness = config.and_then(|config| config.witness()?.parse().ok());
    let content = text(&node, &binary, &directory, (owner.uid(), owner.gid()), program.as_ref(), witness.as_slice())?;
    Ok(Generated { name: format!("{name}.service"), content })
}

/// The path by which this binary was started. If that is a link, an upgrade may point it to another version.
fn installed_path() -> std::io::Result<PathBuf> {
    let own = std::env::current_exe()?;
    let typed = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let places = match typed.components().count() {
        1 => std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).map(|one| one.join(&typed)).collect(),
        _ => vec![typed],
    };
    let found = places.into_iter().find(|place| place.canonicalize().is_ok_and(|target| target == own));
    // The agent of a host changes with other clusters, whose upgrades must not change this node.
    found.filter(|place| place != Path::new(AGENT)).map_or(Ok(own), std::path::absolute)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use raftctl_storage::layout::ProgramCommand;

    use super::*;
    use crate::needs::has_program;

    fn node() -> NodeFile {
        let id = "0".repeat(31);
        NodeFile::parse(&format!(
            "{{cluster: demo, cluster_id: '{id}7', id: 1, name: n1, listen: 'h:1', advertise: 'h:1'}}"
        ))
        .unwrap()
    }

    #[test]
    fn a_program_of_the_user_may_compile_itself_while_it_runs() {
        let folder = tempfile::tempdir().unwrap();
        node().write(folder.path()).unwrap();
        let is_denied = || unit(folder.path(), None).unwrap().content.contains("MemoryDenyWriteExecute=");
        assert!(is_denied());
        let program = ProgramCommand::new("node bank.js", folder.path());
        layout::set_program(folder.path(), Some(&program)).unwrap();
        assert!(!is_denied());
    }

    #[test]
    fn systemd_takes_the_unit_whatever_the_directory_is_called() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("100% raft $HOME \"n1\"");
        std::fs::create_dir(&directory).unwrap();
        node().write(&directory).unwrap();
        let generated = unit(&directory, None).unwrap();
        assert_eq!(generated.name, "raftctl-demo-n1.service");
        let lines = |start: &str| generated.content.lines().find(|line| line.starts_with(start)).unwrap().to_owned();
        assert!(lines("ExecStart=").ends_with("/100%% raft $$HOME \\\"n1\\\"\""), "{}", generated.content);
        for start in ["ReadWritePaths=", "RequiresMountsFor="] {
            assert!(lines(start).ends_with("/100%% raft $HOME \\\"n1\\\"\""), "{}", generated.content);
        }
        let path = folder.path().join(&generated.name);
        std::fs::write(&path, &generated.content).unwrap();
        if has_program("systemd-analyze") {
            let verified = Command::new("systemd-analyze").arg("verify").arg(&path).output().unwrap();
            let said = String::from_utf8_lossy(&verified.stderr);
            let about_it = said.lines().filter(|line| line.contains(&generated.name)).collect::<Vec<_>>();
            assert!(verified.status.success() && about_it.is_empty(), "{said}\n{}", generated.content);
        }
    }
}
