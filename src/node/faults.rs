//! Slow and lossy links and a slow disk, which a user causes for experiments with a local cluster.
//!
//! These faults end after a time, and are not stored: a node that restarts has none. `cuts` handles links that are cut.

use core::time::Duration;

use raftctl_diagnostic::Code;
use raftctl_kv::api::{
    Answer, ClientId, CutLinks, FAULT_DELAY_MAX, FAULT_TIME_MAX, FaultRequest, InjectedFaults, Refused, Response,
};
use raftctl_observe::Level;
use raftctl_raft::{Config, NodeId, Time};
use raftctl_replica::Input;
use raftctl_system::clock::wall_ms;

use crate::event_loop::EventLoop;

/// The faults of this node, and their end.
#[derive(Debug)]
pub struct Faults {
    is_allowed: bool,
    present: InjectedFaults,
    end: Option<Time>,
}

impl Faults {
    /// `is_allowed` says whether a user may cause faults at this node.
    pub fn new(is_allowed: bool) -> Faults {
        Faults { is_allowed, present: InjectedFaults::default(), end: None }
    }

    pub fn present(&self) -> &InjectedFaults {
        &self.present
    }

    /// Replaces all faults by those of the request. A request to ask for votes changes none.
    ///
    /// # Errors
    /// This node does not allow faults, a peer is not another member of the cluster, or a time is too long. Nothing has
    /// changed then.
    pub fn inject(&mut self, request: FaultRequest, now: Time, own: NodeId, config: &Config) -> Result<(), Refused> {
        let refuse = |because: String| Err(Refused::Invalid { because: because.into() });
        if !self.is_allowed {
            return refuse("only nodes started by `cluster up` can be made slow or lossy".to_owned());
        }
        if request.campaigns {
            return Ok(());
        }
        let FaultRequest { faults, lasts, .. } = request;
        let is_peer = |id: &NodeId| *id != own && config.member(*id).is_some();
        if let Some(stranger) = faults.links.from.iter().chain(&faults.links.to).find(|id| !is_peer(id)) {
            return refuse(format!("{} is not another member of the cluster", config.name_of(*stranger)));
        }
        if faults.late + faults.jitter > FAULT_DELAY_MAX || faults.slow_disk > FAULT_DELAY_MAX {
            return refuse(format!("the maximum delay is {} ms", FAULT_DELAY_MAX.as_millis()));
        }
        if lasts.is_zero() || lasts > FAULT_TIME_MAX {
            return refuse(format!("the maximum duration of a fault is {} s", FAULT_TIME_MAX.as_secs()));
        }
        self.end = (!faults.is_empty()).then(|| now + lasts);
        self.present = faults;
        Ok(())
    }

    /// Ends the faults of the links with `peers`, or all faults, including that of the disk, if `peers` is empty.
    /// Returns whether anything has changed.
    pub fn heal(&mut self, peers: &[NodeId]) -> bool {
        let before = self.present.clone();
        for links in [&mut self.present.links.from, &mut self.present.links.to] {
            links.retain(|id| !peers.is_empty() && !peers.contains(id));
        }
        if peers.is_empty() {
            self.present.slow_disk = Duration::ZERO;
        }
        if self.present.is_empty() {
            (self.present, self.end) = (InjectedFaults::default(), None);
        }
        self.present != before
    }

    /// Ends the faults if their time has passed. Returns whether it has.
    pub fn expire(&mut self, now: Time) -> bool {
        self.end.is_some_and(|end| end <= now) && self.heal(&[])
    }

    /// The time at which the faults end.
    pub fn end(&self) -> Option<Time> {
        self.end
    }
}

impl EventLoop {
    /// Handles a client's request for faults.
    pub(crate) fn take_fault_request(&mut self, now: Time, client: ClientId, id: u64, request: FaultRequest) {
        let core = self.replica.core();
        let campaigns = request.campaigns;
        let injected = self.faults.inject(request, now, core.id(), core.config());
        match &injected {
            Ok(()) if campaigns => self.replica.step(now, wall_ms(), Input::Campaign),
            Ok(()) => self.apply_faults(),
            Err(_) => {}
        }
        let answer = injected.map_or_else(Answer::Refused, |()| Answer::Links(self.cuts.links()));
        self.answer(client, Response { id, answer });
    }

    pub(crate) fn cut(&mut self, links: &CutLinks, end: Option<Time>) -> Result<CutLinks, Refused> {
        let core = self.replica.core();
        self.cuts.cut(links, end, core.id(), core.config()).inspect(|_| self.note_cuts())
    }

    /// Ends the faults of the links with `peers`, or all faults. Returns the links that are still cut.
    pub(crate) fn heal(&mut self, peers: &[NodeId]) -> CutLinks {
        if self.faults.heal(peers) {
            self.apply_faults();
        }
        let links = self.cuts.heal(peers);
        self.note_cuts();
        links
    }

    /// Ends the faults whose time has passed.
    pub(crate) fn expire_faults(&mut self, now: Time) {
        if self.cuts.expire(now) {
            self.note_cuts();
        }
        if self.faults.expire(now) {
            self.apply_faults();
        }
        if self.client_faults.next_read.is_some_and(|due| due <= now) {
            self.follow_client_faults();
        }
    }

    fn note_cuts(&mut self) {
        self.story.note_cuts(self.clock.now(), self.replica.core(), &self.cuts.links());
        match self.cuts.links().is_empty() {
            true => self.log.line(Level::Info, "all network links are restored"),
            false => self.log.problem(Level::Warn, Code::LinksCut, &self.cuts.describe(|id| self.name_of(id))),
        }
    }

    /// Applies the faults of links again after a peer has connected, because its address may have changed.
    pub(crate) fn update_fault_addresses(&self) {
        if !self.faults.present().is_empty() {
            self.transport.set_packet_faults(self.faults.present());
        }
    }

    /// Applies the present faults to links and disk, and writes them to the log.
    fn apply_faults(&mut self) {
        let faults = self.faults.present();
        self.transport.set_packet_faults(faults);
        self.journal.set_slow_disk(faults.slow_disk);
        self.story.note_faults(self.clock.now(), self.replica.core(), faults);
        match faults.is_empty() {
            true => self.log.line(Level::Info, "links and disk run at full speed again"),
            false => self.log.problem(
                Level::Warn,
                Code::InjectedFault,
                &format!("slow or lossy on purpose: {}", faults.describe()),
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::config;

    fn faults(late_ms: u64, peers: &[u64], disk_ms: u64) -> InjectedFaults {
        let peers: Vec<NodeId> = peers.iter().copied().map(NodeId).collect();
        let mut faults =
            InjectedFaults { links: CutLinks { from: peers.clone(), to: peers }, ..InjectedFaults::default() };
        (faults.late, faults.slow_disk) = (Duration::from_millis(late_ms), Duration::from_millis(disk_ms));
        faults
    }

    fn inject(state: &mut Faults, faults: InjectedFaults, lasts: Duration) -> Result<(), Refused> {
        state.inject(FaultRequest::new(faults, lasts), Time::from_millis(100), NodeId(1), &config())
    }

    #[test]
    fn faults_end_after_their_time_and_healing_one_link_keeps_the_faults_of_others() {
        let mut state = Faults::new(true);
        inject(&mut state, faults(80, &[2, 3], 20), Duration::from_millis(50)).expect("both are peers");
        assert!(state.heal(&[NodeId(2)]) && !state.heal(&[NodeId(2)]));
        assert_eq!(state.present(), &faults(80, &[3], 20));
        assert!(!state.expire(Time::from_millis(149)));
        assert_eq!(state.end(), Some(Time::from_millis(150)));
        assert!(state.expire(Time::from_millis(150)) && state.present().is_empty() && state.end().is_none());
        assert!(!state.expire(Time::from_millis(151)), "an end is reported once");
    }

    #[test]
    fn impossible_faults_are_refused_and_change_nothing() {
        let minute = Duration::from_secs(60);
        let mut state = Faults::new(true);
        inject(&mut state, faults(80, &[2], 0), minute).expect("it is a peer");
        for (wrong, lasts) in [
            (faults(80, &[1], 0), minute),
            (faults(80, &[9], 0), minute),
            (faults(2_001, &[2], 0), minute),
            (faults(0, &[], 2_001), minute),
            (faults(80, &[2], 0), Duration::ZERO),
            (faults(80, &[2], 0), FAULT_TIME_MAX + Duration::from_secs(1)),
        ] {
            assert!(matches!(inject(&mut state, wrong.clone(), lasts), Err(Refused::Invalid { .. })), "{wrong:?}");
        }
        assert_eq!(state.present(), &faults(80, &[2], 0));
        assert!(
            inject(&mut Faults::new(false), faults(80, &[2], 0), minute).is_err(),
            "this node was started without permission for faults"
        );
    }
}
