//! The command line as the frontend of `raftctl_recovery`.

use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::Advice;
use raftctl_inspect::log::Source;
use raftctl_inspect::stopped_nodes::Doubt;
use raftctl_kv::codec::Settings;
use raftctl_raft::Index;
use raftctl_recovery::Frontend;
use raftctl_recovery::earlier_state::ChosenState;
use raftctl_storage::snapshot_file::Loaded;
use raftctl_storage::snapshot_file::label::BackupLabel;

use super::{backup, old_witness};
use crate::Context;
use crate::targets::program_calls;
use crate::terminal::progress::{Progress, with_spinner};

impl Frontend for Context {
    fn timeout(&self) -> Option<Duration> {
        self.global.timeout
    }

    fn warn(&self, message: &dyn Display) {
        self.printer.warning(message);
    }

    fn alert(&self, message: &dyn Display) {
        self.printer.alert(message);
    }

    fn announce(&self, found: &ChosenState) {
        self.printer.note(format_args!("the state after {}, from {}", found.position(), found.from));
        super::earlier_state::print_doubts(self, found);
    }

    fn worded(&self, advice: Advice) -> String {
        self.printer.worded(advice)
    }

    fn show_activity(&self, activity: &str, work: &mut dyn FnMut()) {
        with_spinner(self, activity, work);
    }

    fn progress(&self, activity: &str, total_bytes: u64) -> Box<dyn Fn(u64)> {
        let progress = Progress::new(self, activity, total_bytes);
        Box::new(move |bytes| progress.advance(bytes))
    }

    fn read_backup(&self, file: &Path) -> Result<Backup, Failure> {
        backup::read_for_cluster(self, file, &Settings::default())
    }

    fn read_label(&self, file: &Path) -> Result<Option<BackupLabel>, Failure> {
        backup::read_label(file)
    }

    fn complete_program(
        &self,
        source: &Source,
        command: Option<&str>,
        loaded: &mut Loaded,
        backup: Option<Index>,
    ) -> Result<Option<Doubt>, Failure> {
        program_calls::complete_program(self, source, command, loaded, backup)
    }

    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        old_witness::read(witness)
    }

    fn close_witness(&self, witness: &NamedWitness) -> Result<(), String> {
        old_witness::close(witness)
    }
}
