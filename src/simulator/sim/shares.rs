//! Passes the requests of simulated clients through the real scheduler for fair shares, as a node does.

use raftctl_kv::api::{Answer, ClientId, Request};
use raftctl_raft::Time;
use raftctl_replica::shares::{ConnectionQueues, IdentityId, Limited, WindowLimits, cost_bytes};
use raftctl_replica::{Input, Limits, Outputs};

use super::plan::Plan;
use super::process::Process;

/// Number of identities among which the connections are divided.
const IDENTITIES: u64 = 3;

/// Contention leaves few requests open at a time. Most worlds have none, so that they reach the replica's own limits.
const SEEDS_PER_CONTENTION: u64 = 6;

/// Queues without contention, with windows that a few requests fill.
pub(super) fn new_queues() -> ConnectionQueues {
    let mut queues = ConnectionQueues::new(WindowLimits::tiny());
    queues.set_limited(Limited::Nothing);
    queues
}

/// Some of the worlds with tiny limits have contention.
pub(super) fn limited_in(plan: &Plan) -> Limited {
    let is_tiny = plan.limits.waiting_watches_max == Limits::tiny().waiting_watches_max;
    if is_tiny && plan.seed.is_multiple_of(SEEDS_PER_CONTENTION) { Limited::Everything } else { Limited::Nothing }
}

impl Process {
    pub(super) fn take_input(&mut self, now: Time, wall_ms: u64, input: Input) {
        if let Input::ClientGone(client) = &input {
            self.queues.forget(now, *client);
        }
        let Input::Client { client, request } = input else { return self.replica.step(now, wall_ms, input) };
        if let Some(request) = self.queues.offer(IdentityId(client.0 % IDENTITIES), client, request) {
            self.begin_request(now, wall_ms, client, request);
        }
        self.release_requests(now, wall_ms);
    }

    pub(super) fn end_turn(&mut self, now: Time, wall_ms: u64, out: &mut Outputs) {
        self.release_requests(now, wall_ms);
        self.replica.step(now, wall_ms, Input::Tick);
        self.replica.take_outputs(now, wall_ms, out);
        for (client, response) in &out.answers {
            let cost = || (!matches!(response.answer, Answer::Refused(_))).then(|| cost_bytes(&response.answer));
            self.queues.note_answered(now, *client, response.id, cost);
        }
        out.more |= self.queues.is_ready() && self.can_take();
    }

    fn release_requests(&mut self, now: Time, wall_ms: u64) {
        while self.can_take()
            && let Some((client, request)) = self.queues.pop(now)
        {
            self.begin_request(now, wall_ms, client, request);
        }
    }

    fn begin_request(&mut self, now: Time, wall_ms: u64, client: ClientId, Request { id, ask }: Request) {
        self.replica.step(now, wall_ms, Input::Client { client, request: Request { id, ask } });
    }
}
