//! Floods against a model of a node: one queue with a fixed speed, followed by a fixed delay.

use core::time::Duration;

use bytes::BytesMut;
use raftctl_kv::api::{ClientId, Request, RequestBody};
use raftctl_kv::codec::entry::encode_store_request;
use raftctl_kv::state_machine::{LeaseId, StoreRequest};

use super::*;

const NANOS_PER_BYTE: u64 = 20;
const RUN: Duration = Duration::from_secs(12);

#[derive(Clone, Copy, Debug, Default)]
struct Served {
    /// Part of the node's time.
    share: f64,
    longest: Duration,
}

/// Each client has some work, the size of its answers, and a number of requests that it keeps open.
fn flood<const N: usize>(delay: Duration, clients: [(Work, usize, usize); N]) -> [Served; N] {
    let mut scheduler = Scheduler::default();
    let mut served = [Served::default(); N];
    let mut under_way = VecDeque::new();
    let mut now = Time::default();
    let mut free_at = now;
    for (at, (work, _, open)) in clients.into_iter().enumerate() {
        (0..open).for_each(|_| scheduler.push(IdentityId(at as u64), work, (at, now)));
    }
    let time_of = |at: usize| Duration::from_nanos((clients[at].0.cost + clients[at].1 as u64) * NANOS_PER_BYTE);
    while now < Time::default() + RUN {
        while let Some((ticket, (at, sent))) = scheduler.pop(now) {
            free_at = free_at.max(now) + time_of(at);
            under_way.push_back((free_at + delay, ticket, at, sent));
        }
        let (done, ticket, at, sent) = under_way.pop_front().expect("the node is not idle while requests wait");
        now = done;
        scheduler.end(now, ticket, Some(clients[at].1));
        scheduler.push(IdentityId(at as u64), clients[at].0, (at, now));
        served[at].share += time_of(at).div_duration_f64(RUN);
        served[at].longest = served[at].longest.max(now.since(sent));
    }
    served
}

#[test]
fn a_quiet_client_stays_quick_and_a_flood_gets_the_rest_at_any_distance() {
    for delay in [5, 50].map(Duration::from_millis) {
        let [busy, quiet] = flood(delay, [(Work::write(1_000), 0, 20_000), (Work::write(16), 0, 1)]);
        assert!(busy.share > 0.9, "{busy:?}");
        assert!(quiet.longest < 3 * delay + Duration::from_millis(5), "{quiet:?}");
    }
}

#[test]
fn floods_get_equal_shares_whatever_the_number_and_size_of_their_requests_and_answers() {
    let writers = [(Work::write(1_000), 0, 20_000), (Work::write(30_000), 0, 100)];
    let readers = [(Work::GET, 1_000, 5_000), (Work::GET, 30_000, 5_000)];
    for clients in [writers, readers] {
        let served = flood(Duration::from_millis(2), clients);
        assert!(served.iter().all(|one| one.share > 0.45), "{served:?}");
    }
}

#[test]
fn contention_lasts_while_two_identities_are_present() {
    let mut contention = Contention::default();
    let requests = [(1, "shop"), (2, "shop"), (3, "billing"), (17, "shop"), (18, "shop"), (60, "billing")];
    let verdicts = requests.map(|(second, name)| {
        contention.note(Time::from_millis(second * 1_000), name);
        contention.limited(Time::from_millis(second * 1_000)) == Limited::Everything
    });
    assert_eq!(verdicts, [false, false, true, true, false, false]);
}

#[test]
fn stale_reads_pass_those_that_wait_for_a_leader_and_renewals_limit_only_writes() {
    let now = Time::default();
    let mut contention = Contention::default();
    contention.note_renewal(now);
    for (limited, reads) in [(Limited::Everything, 4), (contention.limited(now), 9)] {
        let mut scheduler = Scheduler::default();
        scheduler.set_limited(limited);
        for _ in 0..9 {
            scheduler.push(IdentityId(1), Work::QUERY, "read");
            scheduler.push(IdentityId(1), Work::write(1 << 20), "write");
        }
        scheduler.push(IdentityId(1), Work::QUERY.stale_if(true), "stale");
        let begun: Vec<&str> = core::iter::from_fn(|| scheduler.pop(now)).map(|(_, name)| name).collect();
        let count = |kind| begun.iter().filter(|name| **name == kind).count();
        assert_eq!(["read", "write", "stale"].map(count), [reads, 1, 1]);
    }
}

fn write(id: u64, command: impl Into<bytes::Bytes>) -> Request {
    Request { id, ask: RequestBody::Write(command.into()) }
}

fn begun(queues: &mut ConnectionQueues) -> Vec<u64> {
    core::iter::from_fn(|| queues.pop(Time::default())).map(|(_, request)| request.id).collect()
}

/// The first connection has one large write under way, and two that wait.
fn flooded() -> ConnectionQueues {
    let mut queues = ConnectionQueues::default();
    for id in 0..3 {
        assert!(queues.offer(IdentityId(1), ClientId(1), write(id, vec![0; 1 << 19])).is_none());
    }
    assert_eq!(begun(&mut queues), [0]);
    assert!(queues.is_full(ClientId(1)));
    queues
}

#[test]
fn a_renewal_overtakes_all_but_its_own_connection() {
    let mut queues = flooded();
    let mut renewal = BytesMut::new();
    encode_store_request(&StoreRequest::RenewLeases { ids: vec![LeaseId(7)] }, &mut renewal);
    assert!(queues.offer(IdentityId(1), ClientId(2), write(3, renewal.clone())).is_some());
    assert!(queues.offer(IdentityId(1), ClientId(1), write(3, renewal)).is_none());
}

#[test]
fn writes_keep_their_order_when_contention_ends() {
    let mut queues = flooded();
    queues.set_limited(Limited::Nothing);
    assert!(queues.offer(IdentityId(1), ClientId(1), write(3, "")).is_none());
    assert_eq!(begun(&mut queues), [1, 2, 3]);
    assert!(queues.offer(IdentityId(1), ClientId(1), write(4, "")).is_some());
}

#[test]
fn a_closed_connection_leaves_its_window_to_the_others_of_its_identity() {
    let mut queues = flooded();
    assert!(queues.offer(IdentityId(1), ClientId(2), write(9, "")).is_none());
    assert!(begun(&mut queues).is_empty());
    queues.forget(Time::default(), ClientId(1));
    assert_eq!(begun(&mut queues), [9]);
    assert!(queues.is_empty());
}
