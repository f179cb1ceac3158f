//! A leader whose lease relies on settings that no other node has yet.

use std::sync::Arc;
use std::time::Duration;

use raftctl_raft::{
    Config, Core, Effects, EntriesMeta, HardState, Index, Member, Message, NodeId, Options, Recovered, Role, Rules,
    Setup, StorageId, Term, Time,
};

const USUAL: Duration = Duration::from_millis(500);
const LONGER: Duration = Duration::from_secs(3);
const STEP: Duration = Duration::from_millis(10);

struct Trio {
    cores: Vec<Core>,
    now: Time,
}

/// Three nodes elect a leader that asks for longer election timeouts. Its entry is lost, but its heartbeats arrive.
/// Then it is cut off, and the others elect another leader after their own, shorter timeout.
pub fn longer_timeouts_that_nobody_has(rules: Rules) -> Option<String> {
    let mut trio = Trio::new(rules);
    trio.cores[0].campaign(trio.now);
    (0..20).for_each(|_| trio.pass(|_, _| true));
    assert!(trio.cores[0].read_lease(trio.now).is_some(), "a settled leader holds a lease");
    trio.cores[0].change_settings(trio.now, options(LONGER), Vec::new(), None).expect("nothing else is under way");
    let is_lost = |from: usize, message: &Message| from == 0 && matches!(message, Message::Append(_));
    (0..20).for_each(|_| trio.pass(|from, message| !is_lost(from, message)));
    for _ in 0..400 {
        // Messages to the old leader are lost, too.
        trio.pass_without(0);
        let is_led_anew = trio.cores[1..].iter().any(|core| core.role() == Role::Leader);
        if is_led_anew && trio.cores[0].read_lease(trio.now).is_some() {
            return Some("two leaders, and a lease of the older one".to_owned());
        }
    }
    assert!(trio.cores[1..].iter().any(|core| core.role() == Role::Leader), "two of three elect a leader");
    None
}

fn options(election_timeout: Duration) -> Options {
    Options { election_timeout, lease_reads: true, clock_drift_ppm: 0, ..Options::default() }
}

impl Trio {
    fn new(rules: Rules) -> Trio {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: String::new(),
            storage: StorageId(u128::from(id)),
        };
        let config = Arc::new(Config::of((1..=3).map(member).collect(), Vec::new()));
        let now = Time::from_millis(10_000);
        let core = |id: u64| {
            let mut log = EntriesMeta::empty(Index(1));
            log.push(Term(1), 200, Some(Arc::clone(&config)));
            let hard_state = HardState { term: Term(1), vote: None };
            let found = Recovered { hard_state, snapshot: None, log, commit_hint: Index(1) };
            let setup =
                Setup { id: NodeId(id), storage: StorageId(u128::from(id)), options: options(USUAL), seed: id, rules };
            Core::boot(setup, found, now).expect("the log is whole")
        };
        // For an election timeout after their start, nodes do not campaign, because a promise from before may bind
        // them.
        Trio { cores: (1..=3).map(core).collect(), now: now + USUAL }
    }

    fn pass_without(&mut self, away: usize) {
        self.deliver(|from, to, _| from != away && to != away);
    }

    fn pass(&mut self, arrives: impl Fn(usize, &Message) -> bool) {
        self.deliver(|from, _, message| arrives(from, message));
    }

    /// Advances the time a little, and delivers all messages that follow from it; disks finish at once.
    fn deliver(&mut self, arrives: impl Fn(usize, usize, &Message) -> bool) {
        self.now += STEP;
        let now = self.now;
        self.cores.iter_mut().for_each(|core| core.tick(now));
        let mut effects = Effects::default();
        loop {
            let mut is_quiet = true;
            for from in 0..self.cores.len() {
                self.cores[from].take_effects(now, &mut effects);
                if let Some(write) = effects.write.take() {
                    self.cores[from].persisted(now, write.seq);
                    is_quiet = false;
                }
                for envelope in effects.send.drain(..) {
                    let to = usize::try_from(envelope.to.0).expect("there are three") - 1;
                    if arrives(from, to, &envelope.message) {
                        self.cores[to].receive(now, envelope);
                        is_quiet = false;
                    }
                }
            }
            if is_quiet {
                return;
            }
        }
    }
}
