//! The witness of two voters (R141): carries requests of the replica to it, and checks from time to time that this node
//! reaches it. Both run in tasks, so the event loop never waits for a share or a server. `new_witness` gives a cluster
//! another one.

use core::time::Duration;
use std::time::Instant;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::Advice;
use raftctl_kv::api::WitnessFacts;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::codec::contacts::WitnessReport;
use raftctl_objects::on_own_thread;
use raftctl_observe::Level;
use raftctl_raft::{
    ClusterId, Index, NodeId, Time, WitnessAnswer, WitnessDefect, WitnessId, WitnessRequest, WitnessState,
};
use raftctl_replica::Input;
use raftctl_system::clock::wall_ms;
use raftctl_witness::{
    ANSWER_TIME_MAX, CHECK_PAUSE_MIN, Cause, TrustedStores, WitnessAddress, WitnessError, WitnessStore,
};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::event_loop::EventLoop;

/// Code of the problem that a node cannot use the witness.
const UNUSABLE: Code = Code::WitnessUnusable;

/// Pauses between two checks: after a good one, and after a failed one. Nobody needs the witness before a node has gone,
/// and then it would be too late to notice that a share is no longer mounted.
const CHECK_EVERY: Duration = Duration::from_secs(60);
const CHECK_AGAIN_AFTER: Duration = Duration::from_secs(10);

/// Time for which a write that the store has refused stays a problem although reads succeed.
const REFUSED_WRITE_COUNTS_FOR: Duration = Duration::from_secs(30);

/// The witness that the configuration in force names, and what this node knows about it.
pub struct WitnessLink {
    cluster: ClusterId,
    trusted: TrustedStores,
    /// Empty without a witness.
    address: String,
    id: WitnessId,
    store: Option<WitnessStore>,
    /// The request of the replica that is under way.
    request: Option<JoinHandle<Done>>,
    check: Option<JoinHandle<Done>>,
    check_at: Time,
    /// This node, while it is one of two voters. Other nodes do not use the witness.
    voter: Option<NodeId>,
    /// When the check that is under way began.
    check_began: Time,
    /// When the last request ended, with or without success.
    ended: Option<Time>,
    /// Time that the last successful read took.
    read_time: Duration,
    /// When the request began that has shown `seen` last.
    seen_at: Time,
    /// Since when this node has known no leader.
    leaderless_since: Option<Time>,
    /// The last write, if the store has refused it, and when that was.
    refused_write: Option<(WitnessProblem, Time)>,
    /// The newest state that this node has read or written.
    seen: Option<WitnessState>,
    /// Whether the witness is on this machine, as far as that can be seen.
    is_here: bool,
    problem: Option<WitnessProblem>,
    /// What the peers were told last.
    reported: Option<WitnessReport>,
    /// Requests since the start of this node, with all checks.
    pub requests: u64,
}

pub struct Done {
    /// The witness that was asked. The cluster may have another one by now.
    address: String,
    id: WitnessId,
    request: WitnessRequest,
    /// The version that this node had seen when the request began.
    known: u64,
    began: Time,
    took: Duration,
    result: Result<WitnessAnswer, WitnessError>,
    /// None if only the answer was wanted.
    is_here: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct WitnessProblem {
    because: String,
    fix: Advice,
    /// Acknowledged writes may be lost.
    is_error: bool,
}

/// The end of a task. It has no result if it has panicked.
pub enum WitnessNews {
    Answered(Option<Done>),
    Checked(Option<Done>),
}

impl WitnessLink {
    pub fn new(cluster: ClusterId, trusted: TrustedStores) -> WitnessLink {
        WitnessLink {
            cluster,
            trusted,
            address: String::new(),
            id: WitnessId::NONE,
            store: None,
            request: None,
            check: None,
            check_at: Time::default(),
            voter: None,
            check_began: Time::default(),
            ended: None,
            read_time: Duration::ZERO,
            seen_at: Time::default(),
            leaderless_since: None,
            refused_write: None,
            seen: None,
            is_here: false,
            problem: None,
            reported: None,
            requests: 0,
        }
    }

    /// Completes when the witness has answered, or has not done so in time.
    pub async fn news(&mut self) -> WitnessNews {
        tokio::select! {
            done = end_of(&mut self.request) => WitnessNews::Answered(done),
            done = end_of(&mut self.check) => WitnessNews::Checked(done),
        }
    }

    /// Time of the next check; none unless this node uses the witness, and while a check is under way.
    pub fn next_check(&self) -> Option<Time> {
        (self.voter.is_some() && self.check.is_none()).then_some(self.check_at)
    }

    /// Makes a check due, unless one is under way or a request has just ended.
    pub fn check_soon(&mut self, now: Time) {
        if self.check.is_none() && self.ended.is_none_or(|ended| now.since(ended) >= CHECK_PAUSE_MIN) {
            self.check_at = now;
        }
    }

    /// Adds what this node has seen.
    pub fn complete(&self, now: Time, facts: &mut WitnessFacts) {
        facts.version = self.version();
        facts.owner = self.seen.and_then(|seen| seen.owner);
        facts.last = self.seen.map_or(Index(0), |seen| seen.last.index);
        facts.problem = self.problem.as_ref().map(|problem| problem.because.clone());
        let Some(voter) = self.voter else { return };
        let ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        facts.age_ms = self.ended.map(|ended| ms(now.since(ended)));
        facts.open_ms = self.check.as_ref().map(|_| ms(now.since(self.check_began)));
        facts.read_ms = ms(self.read_time);
        // What this node read while it had a leader may be outdated: that leader may have removed the owner.
        let is_current = self.leaderless_since.is_some_and(|since| since <= self.seen_at);
        facts.is_waiting = is_current && facts.problem.is_none() && facts.owner.is_some_and(|owner| owner != voter);
    }

    /// The problem for `status`, with the name of this node. `has_peer_elsewhere`: the other voter has another machine.
    pub fn problem(&self, name: Option<&str>, has_peer_elsewhere: bool) -> Option<Problem> {
        let called = name.unwrap_or("a node");
        let (message, fix) = match &self.problem {
            Some(WitnessProblem { because, fix, .. }) => {
                (format!("{called} could not continue alone: {because}"), fix.clone())
            }
            None if self.is_here && has_peer_elsewhere => (
                format!("the witness is on the machine of {called}, so the other node could not continue without it"),
                "give the cluster a witness on a third machine".into(),
            ),
            None => return None,
        };
        let is_error = self.problem.as_ref().is_some_and(|problem| problem.is_error);
        Some(Problem::new(UNUSABLE, if is_error { Severity::Error } else { Severity::Warning }, name, message, fix))
    }

    fn version(&self) -> u64 {
        self.seen.map_or(0, |seen| seen.version)
    }

    /// Follows the configuration.
    fn follow(&mut self, (address, id): (&str, WitnessId), voter: Option<NodeId>) {
        let is_other = self.address != address || self.id != id;
        if is_other {
            address.clone_into(&mut self.address);
            (self.id, self.store, self.seen) = (id, None, None);
        }
        if self.voter != voter || is_other {
            (self.voter, self.problem, self.refused_write, self.ended, self.is_here) = (voter, None, None, None, false);
            self.check_at = Time::default();
        }
    }

    /// Begins a request. None if the witness cannot be asked, for example because a file with its password is missing.
    fn begin(&mut self, now: Time, request: WitnessRequest, known: u64, is_check: bool) -> Option<JoinHandle<Done>> {
        if self.store.is_none() {
            self.store = self.open();
        }
        if self.store.is_none() {
            self.ended = Some(now);
        }
        let (store, address, id) = (self.store.clone()?, self.address.clone(), self.id);
        self.requests += 1;
        Some(tokio::spawn(async move {
            let started = Instant::now();
            let result = store.carry_out(request).await;
            let took = started.elapsed();
            let is_here = if is_check && result.is_ok() { is_on_this_machine(store).await } else { None };
            Done { address, id, request, known, began: now, took, result, is_here }
        }))
    }

    pub fn store_at(&self, address: &WitnessAddress) -> Result<WitnessStore, WitnessError> {
        WitnessStore::open_on_node(address, self.cluster, &self.trusted)
    }

    fn open(&mut self) -> Option<WitnessStore> {
        let address = self.address.parse::<WitnessAddress>();
        let opened = match &address {
            Ok(address) => self.store_at(address).map_err(|error| WitnessProblem::from(&error)),
            // A member with a newer program has set it.
            Err(error) => {
                let fix = "upgrade raftctl on its machine".into();
                Err(WitnessProblem { because: error.to_string(), fix, is_error: false })
            }
        };
        opened.map_err(|problem| self.problem = Some(problem)).ok()
    }

    /// Notes what a request has shown. A check and a request of the replica run side by side, so the one that ends last
    /// may have read the older state.
    fn note(&mut self, now: Time, done: &Done, defect: Option<WitnessDefect>) {
        if !self.has_asked(done) {
            return;
        }
        let seen = done.found().filter(|_| defect != Some(WitnessDefect::OtherObject));
        self.ended = Some(now);
        match (done.request, &done.result) {
            (WitnessRequest::Read, Ok(_)) => self.read_time = done.took,
            (WitnessRequest::Read, Err(_)) => {}
            (WitnessRequest::Swap(_), result) => {
                let refusal = result.as_ref().err().filter(|error| {
                    matches!(error.cause, Cause::Refused(_) | Cause::Unusable(_) | Cause::Misconfigured { .. })
                });
                self.refused_write = refusal.map(|error| (error.into(), now));
            }
        }
        self.refused_write.take_if(|(_, at)| now.since(*at) >= REFUSED_WRITE_COUNTS_FOR);
        if seen.is_some_and(|seen| seen.version >= self.version()) {
            self.seen_at = self.seen_at.max(done.began);
        }
        self.seen = seen.filter(|seen| seen.version >= self.version()).or(self.seen);
        self.is_here = done.is_here.unwrap_or(self.is_here);
        let defect = defect.map(|defect| WitnessError { address: self.address.clone(), cause: Cause::Defect(defect) });
        let refused_write = self.refused_write.as_ref().map(|(problem, _)| problem.clone());
        self.problem = done.result.as_ref().err().or(defect.as_ref()).map(WitnessProblem::from).or(refused_write);
    }

    /// Whether a request went to the witness that the configuration names now.
    fn has_asked(&self, done: &Done) -> bool {
        done.address == self.address && done.id == self.id
    }
}

impl Done {
    fn found(&self) -> Option<WitnessState> {
        self.request.state_after(*self.result.as_ref().ok()?)
    }
}

impl From<&WitnessError> for WitnessProblem {
    fn from(error: &WitnessError) -> WitnessProblem {
        let is_error = matches!(
            error.cause,
            Cause::Defect(WitnessDefect::EntryMissing(_) | WitnessDefect::EntriesLost | WitnessDefect::Closed)
        );
        WitnessProblem { because: error.to_string(), fix: error.fix(), is_error }
    }
}

/// Asks on a thread of its own: a share that has just gone away could stop the thread for ever.
async fn is_on_this_machine(store: WitnessStore) -> Option<bool> {
    timeout(ANSWER_TIME_MAX, on_own_thread(move || store.is_on_this_machine())).await.ok()?.ok()
}

pub(crate) async fn end_of<T>(task: &mut Option<JoinHandle<T>>) -> Option<T> {
    match task {
        None => core::future::pending().await,
        Some(running) => {
            let result = running.await.ok();
            *task = None;
            result
        }
    }
}

impl EventLoop {
    /// Passes a request of the replica on to the witness, and begins a check when one is due.
    pub(crate) fn ask_witness(&mut self, now: Time, request: Option<WitnessRequest>) {
        let core = self.replica.core();
        let config = core.config();
        let is_needed = config.is_pair_with_witness() && config.is_voter(core.id());
        let named = (config.witness().unwrap_or_default(), config.witness_id());
        self.witness.follow(named, is_needed.then_some(core.id()));
        self.noted_witness.follow(now, core.witness_seen());
        let is_usable = self.witness.seen.is_some() && self.witness.problem.is_none();
        let report = is_needed.then(|| WitnessReport { id: named.1, version: core.witness_version(), is_usable });
        if core::mem::replace(&mut self.witness.reported, report) != report {
            self.transport.report_witness(report);
        }
        self.witness.leaderless_since = core.leader().is_none().then(|| self.witness.leaderless_since.unwrap_or(now));
        let is_due = self.witness.next_check().is_some_and(|due| now >= due);
        if request.is_none() && !is_due {
            return;
        }
        let (before, known) = (self.witness.problem.clone(), core.witness_version());
        if let Some(request) = request {
            self.witness.request = self.witness.begin(now, request, known, false);
            if self.witness.request.is_none() {
                self.replica.step(now, wall_ms(), Input::WitnessAnswered(WitnessAnswer::Failed));
            }
        }
        if is_due {
            (self.witness.check_began, self.witness.check_at) = (now, now + CHECK_EVERY);
            self.witness.check = self.witness.begin(now, WitnessRequest::Read, known, true);
        }
        self.note_witness_problem(now, before.as_ref());
    }

    /// Takes an answer of the witness. The replica gets exactly one for each of its requests.
    pub(crate) fn take_witness_news(&mut self, news: WitnessNews) {
        let now = self.clock.now();
        let before = self.witness.problem.clone();
        let (WitnessNews::Answered(done) | WitnessNews::Checked(done)) = &news;
        if let WitnessNews::Answered(done) = &news {
            let answer = done.as_ref().and_then(|done| done.result.clone().ok()).unwrap_or(WitnessAnswer::Failed);
            self.replica.step(now, wall_ms(), Input::WitnessAnswered(answer));
        }
        // After the answer, by which a leader may have learned that it was deposed.
        if let Some(done) = done {
            let defect = self.judge_witness(now, done);
            self.witness.note(now, done, defect);
        }
        self.note_witness_problem(now, before.as_ref());
    }

    /// Passes the version that a request has found to the core, and returns why the core would not use that witness.
    fn judge_witness(&mut self, now: Time, done: &Done) -> Option<WitnessDefect> {
        let state = done.found().filter(|_| self.witness.has_asked(done))?;
        if let Some(seen) = self.replica.core().witness_seen().after(&done.address, done.id, &state) {
            self.replica.step(now, wall_ms(), Input::WitnessSeen(Box::new(seen)));
        }
        let core = self.replica.core();
        let is_deposed = self.replica.is_leader() && !core.has_quorum_contact(now);
        core.witness_defect(&state, done.known)
            .filter(|defect| !is_deposed || !matches!(defect, WitnessDefect::EntryMissing(_)))
    }

    pub(crate) fn take_noted_witness(&mut self, result: std::io::Result<()>) {
        if let Err(error) = result {
            let what = format!(
                "cannot write data/witness: {error}; after a restart, this node may not notice a restored witness"
            );
            self.log.problem(Level::Warn, UNUSABLE, &what);
        }
    }

    /// Logs a new problem or its end, and plans the next check.
    fn note_witness_problem(&mut self, now: Time, before: Option<&WitnessProblem>) {
        if self.witness.problem.is_some() {
            self.witness.check_at = self.witness.check_at.min(now + CHECK_AGAIN_AFTER);
        }
        match &self.witness.problem {
            problem if problem.as_ref() == before => {}
            Some(problem) => self.log.problem(Level::Warn, UNUSABLE, &problem.because),
            None => self.log.line(Level::Info, "the witness answers again"),
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{LogId, Term};

    use super::*;

    const NOW: Time = Time::from_millis(5_000);
    const OWNED: WitnessState = WitnessState {
        id: WitnessId(1),
        version: 7,
        term: Term(2),
        owner: Some(NodeId(1)),
        last: LogId::ZERO,
        owner_last: LogId::ZERO,
    };
    const FREE: WitnessState = WitnessState { version: 8, owner: None, ..OWNED };

    /// What `status` shows after a swap to `FREE`, and then the end of a check that has read `OWNED`.
    fn after_check(known: u64) -> WitnessFacts {
        let mut link = WitnessLink::new(ClusterId::default(), TrustedStores::default());
        link.follow(("/mnt/share", OWNED.id), Some(NodeId(2)));
        let done = |request, answer| Done {
            address: "/mnt/share".to_owned(),
            id: OWNED.id,
            request,
            known,
            began: NOW,
            took: Duration::ZERO,
            result: Ok(answer),
            is_here: None,
        };
        link.note(NOW, &done(WitnessRequest::Swap(FREE), WitnessAnswer::Swapped), None);
        let defect = (known > OWNED.version).then_some(WitnessDefect::Outdated { known });
        link.note(NOW, &done(WitnessRequest::Read, WitnessAnswer::Holds(OWNED)), defect);
        let mut facts = WitnessFacts::default();
        link.complete(NOW, &mut facts);
        facts
    }

    #[test]
    fn a_check_that_ends_late_does_not_bring_an_owner_back() {
        for known in [0, OWNED.version] {
            let facts = after_check(known);
            assert_eq!((facts.version, facts.owner, facts.problem), (FREE.version, None, None));
        }
    }

    /// A link of node 2 after a request that began and ended at `NOW`.
    fn link_after(request: WitnessRequest, result: Result<WitnessAnswer, Cause>) -> WitnessLink {
        let mut link = WitnessLink::new(ClusterId::default(), TrustedStores::default());
        link.follow(("/mnt/share", OWNED.id), Some(NodeId(2)));
        link.check_at = NOW + CHECK_EVERY;
        link.note(NOW, &done(request, result), None);
        link
    }

    fn done(request: WitnessRequest, result: Result<WitnessAnswer, Cause>) -> Done {
        let address = "/mnt/share".to_owned();
        let result = result.map_err(|cause| WitnessError { address: address.clone(), cause });
        Done { address, id: OWNED.id, request, known: 0, began: NOW, took: Duration::ZERO, result, is_here: None }
    }

    #[test]
    fn clients_cause_at_most_one_check_a_second() {
        let mut link = link_after(WitnessRequest::Read, Ok(WitnessAnswer::Holds(FREE)));
        link.check_soon(NOW + CHECK_PAUSE_MIN / 2);
        assert_eq!(link.next_check(), Some(NOW + CHECK_EVERY));
        link.check_soon(NOW + CHECK_PAUSE_MIN);
        assert_eq!(link.next_check(), Some(NOW + CHECK_PAUSE_MIN));
    }

    /// Otherwise clients would give up during an ordinary failover.
    #[test]
    fn an_owner_that_was_read_before_the_leader_went_is_not_waited_for() {
        let mut link = link_after(WitnessRequest::Read, Ok(WitnessAnswer::Holds(OWNED)));
        for (since, is_waiting) in [(None, false), (Some(NOW + CHECK_PAUSE_MIN), false), (Some(NOW), true)] {
            link.leaderless_since = since;
            let mut facts = WitnessFacts::default();
            link.complete(NOW + CHECK_EVERY, &mut facts);
            assert_eq!(facts.is_waiting, is_waiting, "{since:?}");
        }
    }

    #[test]
    fn a_read_does_not_hide_a_refused_write() {
        let mut link = link_after(WitnessRequest::Swap(FREE), Err(Cause::Refused("403".to_owned())));
        let read = done(WitnessRequest::Read, Ok(WitnessAnswer::Holds(OWNED)));
        link.note(NOW, &read, None);
        assert!(link.problem.is_some());
        link.note(NOW + REFUSED_WRITE_COUNTS_FOR, &read, None);
        assert_eq!(link.problem, None);
    }

    /// R146: this node would not use the witness, so `status` must not say that it can go on alone.
    #[test]
    fn a_witness_that_is_older_than_before_the_check_is_a_problem() {
        let problem = after_check(FREE.version).problem.expect("it was restored");
        assert!(problem.contains("/mnt/share is older than it was"), "{problem}");
    }
}
