//! A systemd unit of a user, which restarts local clusters after a restart of the machine.

use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::generated_files::Generated;
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::unit::{escaped, path_line, program};

const NAME: &str = "raftctl-clusters";

/// The unit for the clusters that this user's commands see now.
pub(super) fn unit(context: &Context, name: Option<&str>) -> Result<Generated, Failure> {
    let binary = std::env::current_exe()
        .map_err(|error| Failure::new(Code::Unreadable, "cannot determine the path of this binary").because(&error))?;
    // The service manager does not know the variables of a shell.
    let place = match (&context.environment.home, std::env::var_os("XDG_STATE_HOME")) {
        (Some(_), _) => Some(("RAFTCTL_HOME", selection::home(&context.environment)?)),
        (None, Some(state)) if Path::new(&state).is_absolute() => Some(("XDG_STATE_HOME", state.into())),
        _ => None,
    };
    let content = text(&binary, place.as_ref().map(|(variable, path)| (*variable, path.as_path())))?;
    Ok(Generated { name: format!("{}.service", name.unwrap_or(NAME)), content })
}

/// The remaining steps for the user; `is_printed`: the unit was printed and not written to a file.
pub(super) fn next_steps(name: &str, is_printed: bool) -> String {
    let unit = name.trim_end_matches(".service");
    let place = if is_printed { format!("save it as ~/.config/systemd/user/{name}\n") } else { String::new() };
    format!(
        "{place}start it now and at every login:\n  \
         systemctl --user daemon-reload && systemctl --user enable --now {unit}\n\
         start it at boot, before anyone logs in:\n  loginctl enable-linger"
    )
}

fn text(binary: &Path, place: Option<(&str, &Path)>) -> Result<String, Failure> {
    let binary = program(binary)?;
    let environment = match place {
        None => String::new(),
        Some((variable, path)) => format!("Environment=\"{variable}={}\"\n", escaped(path)?),
    };
    let path = path_line()?;
    Ok(format!(
        "\
[Unit]
Description=raftctl clusters of this user

[Service]
Type=oneshot
RemainAfterExit=yes
{environment}{path}# The dash ignores failures, so that one cluster that does not start cannot stop the others. See the journal for the cause.
ExecStart=-{binary} cluster up --all
# All nodes stop gracefully at the same time. `cluster up --all` does not treat them as stopped by a user, so it starts
# them again.
KillMode=control-group
TimeoutStopSec=30s
# If the kernel kills one node because memory runs out, the others keep running.
OOMPolicy=continue
UMask=0077

[Install]
WantedBy=default.target
"
    ))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::needs::has_program;

    /// Reported for systemdspawner: https://github.com/jupyterhub/systemdspawner/pull/101
    /// Reported for Open Build Service: https://github.com/openSUSE/open-build-service/pull/16181
    #[test]
    fn systemd_takes_the_unit_whatever_the_places_are_called() {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path().join("100% raft $HOME \"n1\"");
        assert_eq!(text(&place.join("raftctl"), None).unwrap_err().code, Code::Usage);
        let programs = folder.path().join("100% raft $HOME");
        std::fs::create_dir(&programs).unwrap();
        let binary = programs.join("raftctl");
        std::fs::copy("/bin/true", &binary).unwrap();
        let content = text(&binary, Some(("RAFTCTL_HOME", &place))).unwrap();
        assert!(content.contains("\nOOMPolicy=continue\n"), "{content}");
        assert!(content.contains("\nEnvironment=\"PATH=/"), "clusters may have programs: {content}");
        let line = |start: &str| content.lines().find(|line| line.starts_with(start)).unwrap().to_owned();
        assert!(line("ExecStart=").ends_with("/100%% raft $HOME/raftctl\" cluster up --all"), "{content}");
        assert!(line("Environment=\"RAFTCTL_HOME").ends_with("/100%% raft $HOME \\\"n1\\\"\""), "{content}");
        let path = folder.path().join("raftctl-clusters.service");
        std::fs::write(&path, &content).unwrap();
        if has_program("systemd-analyze") {
            let mut verify = Command::new("systemd-analyze");
            verify.args(["--user", "verify"]).arg(&path).env("XDG_RUNTIME_DIR", folder.path());
            let verified = verify.output().unwrap();
            let said = String::from_utf8_lossy(&verified.stderr);
            let about_it = said.lines().filter(|line| line.contains("raftctl-clusters")).collect::<Vec<_>>();
            assert!(verified.status.success() && about_it.is_empty(), "{said}\n{content}");
        }
    }
}
