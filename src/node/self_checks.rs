//! Carries out the work that the replica wants for the checks and repairs of its state.

use std::collections::BTreeMap;
use std::path::Path;

use raftctl_client::Endpoint;
use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::Problem;
use raftctl_kv::codec::contacts::Contact;
use raftctl_observe::{Level, Log};
use raftctl_raft::{NodeId, Time};
use raftctl_replica::{CheckInput, CheckSetup, Replica, StateFetch};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_storage::snapshot::fetched_path;
use raftctl_storage::{OnCorruption, check_record};
use raftctl_system::clock::wall_ms;

use crate::event_loop::EventLoop;
use crate::peer_snapshot;

/// The problems of the checks that the node's log already has.
#[derive(Default)]
pub(crate) struct LoggedChecks(Vec<Problem>);

pub(crate) fn start(dir: &Path, file: &NodeFile, log: &Log, replica: &mut Replica, now: Time) -> LoggedChecks {
    let data_dir = layout::data_dir(dir);
    let record = check_record::read(&RealDisk, &data_dir).unwrap_or_else(|error| {
        // The next comparison finds a wrong state again, and then trusts none of the node's snapshots.
        let record = check_record::CheckRecord::default();
        let unwritten = check_record::write(&RealDisk, &data_dir, &record).err();
        let outcome = unwritten.map_or("it begins anew".to_owned(), |error| format!("it cannot be replaced: {error}"));
        let what = format!("cannot read {}: {error}; {outcome}", check_record::path(&data_dir).display());
        log.problem(Level::Warn, Code::FileDamaged, &what);
        record
    });
    replica.start_checks(now, CheckSetup::new(record, file.storage.on_corruption == OnCorruption::Recover));
    LoggedChecks::default()
}

impl EventLoop {
    pub(crate) fn take_check_reports(&mut self, contacts: &BTreeMap<NodeId, Vec<Contact>>) {
        let reports = contacts.iter().map(|(peer, contacts)| {
            (*peer, contacts.iter().find(|contact| contact.id == *peer).and_then(|own| own.checks.clone()))
        });
        self.replica.step(self.clock.now(), wall_ms(), CheckInput::reports(reports.collect()));
    }

    pub(crate) fn follow_checks(&mut self) {
        let Some(work) = self.replica.take_check_work() else { return };
        work.warnings.iter().for_each(|warning| self.log.line(Level::Warn, warning));
        self.log_check_problems();
        if let Some(report) = work.report {
            self.transport.report_checks(report);
        }
        work.jobs.into_iter().for_each(|job| self.worker.check(job));
        if let Some(wanted) = work.fetch
            && let Err(because) = self.fetch_state(wanted)
        {
            self.replica.step(self.clock.now(), wall_ms(), wanted.answer(Err(because)));
        }
    }

    fn fetch_state(&self, wanted: StateFetch) -> Result<(), String> {
        let member = self.replica.core().config().member(wanted.from).ok_or("that node has left the cluster")?;
        self.log.line(Level::Warn, &format!("taking the state of {}, which a majority has confirmed", member.name));
        let endpoint = Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() };
        let identity = self.membership.access.identity().clone();
        let path = fetched_path(Path::new(&self.facts.data_dir));
        self.worker.download(move || wanted.answer(peer_snapshot::fetch(endpoint, wanted.at_least, identity, &path)))
    }

    fn log_check_problems(&mut self) {
        let problems = self.replica.check_problems(self.clock.now());
        for problem in problems.iter().filter(|problem| !self.logged_checks.0.contains(problem)) {
            self.log.problem(Level::Warn, problem.code, &problem.message);
        }
        self.logged_checks.0 = problems;
    }
}
