//! The checks of a plan for hosts that concern backups and the cluster that is replaced.

use std::path::{Path, PathBuf};

use raftctl_cluster::file_failures::check_output_file;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::action::TakeoverCheck;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::quoting::quoted;
use raftctl_cluster::takeover::{CopyReason, Takeover, Wishes, combine};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::protocol::Request;
use raftctl_raft::ClusterId;
use raftctl_recovery::archives::ArchiveEnd;
use raftctl_transport::identity::Handover;

use super::{HostBackend, HostEvent};
use crate::Event;

impl HostBackend<'_> {
    pub(super) fn choose_backup_file(&self, is_repeated: bool) -> Result<(), Failure> {
        let occasion = if matches!(self.hosts.goal, Goal::Recovered(_)) { "recovered" } else { "before-upgrade" };
        let given = self.hosts.options.backup.filter(|path| !(is_repeated && path.exists()));
        let path = given.map_or_else(|| self.new_backup_name(occasion), Path::to_path_buf);
        check_output_file(&path, false).map_err(|failure| failure.fix("choose another file with --backup"))?;
        self.hosts.backup.replace(Some(path));
        Ok(())
    }

    pub(super) fn compare_archive(&self, id: ClusterId, last: u64, refuses: bool) -> Result<(), Failure> {
        match ArchiveEnd::read(&self.hosts.backup_section(), &self.hosts.cluster, id, last) {
            ArchiveEnd::Later { address, last: archived } if refuses => {
                Err(Failure::new(Code::NotRecovered, "the continuous backup is newer than all survivors")
                    .cause(format!("it ends at entry {archived}, and the newest survivor at entry {last}"))
                    .fix((
                        "restore it instead: ",
                        raftctl("cluster up").with_cluster_file().with("--fresh --restore").with(quoted(&address)),
                        "\nto give up its later writes, recover with a file that has no `backup:` section",
                    )))
            }
            end => {
                self.terminal.report(Event::ArchiveEnd(end));
                Ok(())
            }
        }
    }

    pub(super) fn check_takeover(&self, wanted: &TakeoverCheck) -> Result<(), Failure> {
        let mut takeover = match self.hosts.options.restored {
            Some((backup, _)) => backup.takeover.clone(),
            None => {
                let wishes = Wishes { copy: self.hosts.options.wants_copy, ..Wishes::default() };
                match combine(self.read_handovers(&wanted.survivors)) {
                    Some(handover) => Takeover::decide(Some(handover), wishes),
                    None => Takeover::decide(None, wishes).lacking_spare(),
                }
            }
        };
        if wanted.has_old_binary {
            takeover = takeover.into_copy(CopyReason::OldBinary);
        }
        if let Some((_, lookout)) = self.hosts.options.restored.filter(|(_, lookout)| lookout.applies_to(&takeover)) {
            lookout.refuse_living(self.terminal.frontend(), &wanted.ended)?;
        }
        let backup = self.hosts.options.restored.map(|(backup, _)| backup);
        self.terminal.report(Event::Takeover(&takeover, backup));
        let declares = self.hosts.options.file.is_some_and(|file| file.declarations.is_some());
        self.hosts.takeover.replace(if declares { takeover.without_undeclared() } else { takeover });
        Ok(())
    }

    /// A damaged identity must not prevent a recovery, and another survivor may have an intact one.
    pub(super) fn read_handovers(&self, survivors: &[(Route, PathBuf)]) -> Vec<Handover> {
        let mut handovers = Vec::new();
        for (route, directory) in survivors {
            let request = Request::ReadHandover { data_dir: directory.clone() };
            match self.hosts.fleet().at(route).and_then(|machine| machine.session.ask::<Option<Handover>>(&request)) {
                Ok(handover) => handovers.extend(handover),
                Err(failure) => self.notify(HostEvent::HandoverUnreadable(route, failure)),
            }
        }
        handovers
    }

    pub(super) fn warn_of_credentials(&self) {
        if let Some(message) = self.hosts.options.file.and_then(|file| raftctl_hosts::backup::warning(&file.backup())) {
            self.notify(HostEvent::TemporaryCredentials(message));
        }
    }
}
