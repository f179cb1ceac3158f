//! Copies of data directories (R116). A node refuses peers that run on a copy, and stops if its own directory is an
//! outdated copy.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::Level;
use raftctl_raft::{Index, Lineage, NodeId, Registration, StorageId, Time};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::starts;

use crate::event_loop::EventLoop;

/// Time for which a refused copy is reported as a problem. While the copy runs, it connects again every few seconds.
const REFUSED_FOR: Duration = Duration::from_secs(15);

/// What the event loop knows about copies of data directories.
pub struct Copies {
    /// Starts of this node's directory, as reported to peers.
    pub(crate) lineage: Lineage,
    /// Index of the last configuration that was compared with `lineage`.
    compared_to: Index,
    /// Why this directory is outdated, if a peer has reported it.
    outdated: Option<String>,
    /// Whether a peer has reported that another copy of this directory runs.
    is_running_twice: bool,
    /// Whether this process has led, or has had a leader.
    has_been_led: bool,
    /// Address from which each peer was last connected.
    connected: BTreeMap<NodeId, SocketAddr>,
    /// The last refused copy of each peer's directory.
    refused: BTreeMap<NodeId, Refused>,
}

struct Refused {
    address: SocketAddr,
    at: Instant,
    /// The copy stops by itself, and never runs again.
    is_outdated: bool,
}

impl Copies {
    pub fn of(lineage: Lineage) -> Copies {
        Copies {
            lineage,
            compared_to: Index(0),
            outdated: None,
            is_running_twice: false,
            has_been_led: false,
            connected: BTreeMap::new(),
            refused: BTreeMap::new(),
        }
    }

    /// Whether this directory may lack entries that another copy of it has acknowledged.
    pub fn is_in_doubt(&self) -> bool {
        self.is_running_twice && !self.has_been_led
    }
}

impl EventLoop {
    /// Notes the address from which a peer has connected. If the process there was refused as a copy before, the other
    /// copy has ended.
    pub(crate) fn note_connected(&mut self, peer: NodeId, address: SocketAddr) {
        self.copies.connected.insert(peer, address);
        if self.copies.refused.get(&peer).is_some_and(|refused| refused.address == address) {
            self.copies.refused.remove(&peer);
        }
    }

    /// Takes over which of this node's starts a peer knows to be registered. This node may restart many times before its
    /// own log says so. Returns false if the start is unknown here: this directory is outdated, and the peer refuses it.
    pub(crate) fn learn_own_start(&mut self, registered: Registration) -> bool {
        registered.at <= self.copies.lineage.known_at || self.follow_start(registered.storage, registered.at)
    }

    /// Forgets the starts before the registered one. Returns false if that is a start of another copy.
    fn follow_start(&mut self, registered: StorageId, at: Index) -> bool {
        let was_long = self.copies.lineage.is_long();
        if !self.copies.lineage.follow(registered, at) {
            return false;
        }
        let data_dir = Path::new(&self.facts.data_dir);
        if was_long && let Err(error) = starts::note(&RealDisk, data_dir, &self.copies.lineage) {
            self.log.line(Level::Warn, &format!("cannot update data/starts: {error}"));
        }
        self.transport.set_lineage(self.copies.lineage.clone());
        true
    }

    /// Reports that a peer is refused because its directory is a copy.
    pub(crate) fn refuse_copy(&mut self, peer: NodeId, address: SocketAddr, is_outdated: bool) {
        let before = self.copies.refused.insert(peer, Refused { address, at: Instant::now(), is_outdated });
        if before.is_none_or(|before| before.address != address || before.at.elapsed() > REFUSED_FOR) {
            let why = if is_outdated { "it is out of date, and is stopping" } else { "another copy is running" };
            let name = self.name_of(peer);
            let line = format!("rejected a copy of {name}'s data directory, at {address}: {why}");
            self.log.problem(Level::Warn, Code::CopiedDirectory, &line);
        }
    }

    /// Notes that a peer has reported another copy of this node's directory.
    pub(crate) fn note_own_copy(&mut self, now: Time, by: NodeId, is_outdated: bool, because: &str) {
        let line = format!("{} says: {because}", self.name_of(by));
        if is_outdated {
            self.copies.outdated = Some(line);
            return;
        }
        if !core::mem::replace(&mut self.copies.is_running_twice, true) {
            let next = "stop the process that uses the copy, and move its directory aside";
            self.log.problem(
                Level::Error,
                Code::OtherCopyRuns,
                &format!("another copy of this data directory is running: {next}; {line}"),
            );
        }
        if self.copies.is_in_doubt() {
            self.replica.note_own_copy(now);
        }
    }

    /// Copies of peers' directories that have recently tried to connect.
    pub(crate) fn refused_copies(&self) -> Vec<Problem> {
        let config = self.replica.core().config();
        let refused = self.copies.refused.iter().filter(|(_, refused)| refused.at.elapsed() < REFUSED_FOR);
        let problem = |(peer, refused): (&NodeId, &Refused)| {
            let name = config.member(*peer)?.name.as_str();
            let address = refused.address;
            let (message, fix) = match self.copies.connected.get(peer).filter(|_| !refused.is_outdated) {
                Some(other) => (
                    format!("two copies of {name}'s data directory are running, at {other} and at {address}"),
                    "stop the process that uses the copy, and move its directory aside".into(),
                ),
                None => (
                    format!("an outdated copy of {name}'s data directory tried to run, at {address}"),
                    Advice::from((
                        "keep that directory until you know that it has no newer writes; `",
                        raftctl("explain").with(Code::OutdatedCopy),
                        "` explains what to do",
                    )),
                ),
            };
            Some(Problem::new(Code::CopiedDirectory, Severity::Error, Some(name), message, fix))
        };
        refused.filter_map(problem).collect()
    }

    /// Why this directory is outdated; none if it is not. A peer may have reported it, or its own log shows it.
    pub(crate) fn find_outdated(&mut self) -> Option<String> {
        let (core, copies) = (self.replica.core(), &mut self.copies);
        copies.has_been_led |= core.leader().is_some();
        let committed = core.known_configs().iter().rfind(|(at, _)| *at <= core.commit());
        if let Some((at, config)) = committed.filter(|(at, _)| *at > copies.compared_to) {
            copies.compared_to = *at;
            let own = config.member(core.id());
            let (own, at) = (own.map(|own| own.storage), *at);
            if own.is_some_and(|own| !self.follow_start(own, at)) {
                return Some(format!("the configuration at {at} registers another start of it"));
            }
        }
        self.copies.outdated.take()
    }
}
