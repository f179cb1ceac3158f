//! The checks of a plan for hosts that concern backups and the cluster that is replaced.

use raftctl_cluster::drive::Round;
use raftctl_cluster::file_failures::check_output_file;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::replacing::evidence::OldNodes;
use raftctl_diagnostic::Failure;
use raftctl_hosts::protocol::Request;

use super::{HostBackend, HostEvent};
use crate::Event;

impl HostBackend<'_> {
    pub(super) fn choose_backup_file(&self, is_repeated: bool) -> Result<(), Failure> {
        let occasion = if matches!(self.hosts.goal, Goal::Recovered(_)) { "recovered" } else { "before-upgrade" };
        let given = self.hosts.options.backup.filter(|path| !(is_repeated && path.exists()));
        let path = given.map_or_else(|| self.new_backup_path(occasion), |path| Ok(path.to_path_buf()))?;
        check_output_file(&path, false).map_err(|failure| failure.fix("choose another file with --backup"))?;
        self.hosts.backup.replace(Some(path));
        Ok(())
    }

    pub(super) fn check_replacement(
        &self,
        wanted: Option<raftctl_raft::ClusterId>,
        round: &Round,
    ) -> Result<(), Failure> {
        let read = |log: &Log| {
            let request = Request::ReadHandover { data_dir: log.directory.clone() };
            self.hosts.fleet().at(&log.route).and_then(|machine| machine.session.ask(&request)).into()
        };
        let remains = &round.observed.remains;
        let nodes = OldNodes::of_plan(wanted, remains, self.hosts.replacer().read_handovers(&remains.logs, read));
        let verdict = self.hosts.replacer().decide(self.terminal.frontend(), nodes, Some(self.hosts))?;
        self.terminal.report(Event::Verdict(&verdict));
        Ok(())
    }

    pub(super) fn warn_of_credentials(&self) {
        if let Some(message) = self.hosts.options.file.and_then(|file| raftctl_hosts::backup::warning(&file.backup())) {
            self.notify(HostEvent::TemporaryCredentials(message));
        }
    }
}
