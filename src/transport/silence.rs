//! Lets a follower notice that its leader's machine has died, sooner than an election timeout would (R150).
//!
//! Missing heartbeats prove little: the leader's process may be paused, busy or slow. But its kernel accepts TCP
//! connections all the same. So when a heartbeat is late, the follower connects to the port of `exit_notice`. If the
//! machine answers, the follower waits for its election timeout as usual. If it answers none of several attempts, and
//! nothing else arrives from it, the machine or its link is gone.
//!
//! Where the network has recently lost such an attempt, silence means nothing, and only the election timeout counts.
//! The same holds behind a firewall, which may be switched on at any time. So the follower also connects now and then
//! while heartbeats arrive: silence counts only as long as these attempts are answered.

use core::time::Duration;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use quinn::Connection;
use tokio::net::TcpStream;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{sleep, timeout};

use crate::TransportEvent;
use crate::peer::PeerSlot;
use crate::shared::Shared;

/// Attempts to connect that must all be unanswered.
const ATTEMPTS: u32 = 3;

/// Time after an unanswered attempt during which the follower draws no conclusions from silence.
const DISTRUST_TIME: Duration = Duration::from_secs(60);

/// Pause between two tests whether a firewall is in the way.
const TEST_EVERY: Duration = Duration::from_secs(1);

/// Round trips that the last attempt may take, in addition to the pause after it.
const ANSWER_ROUND_TRIPS: u32 = 4;

/// Number of times that the network tasks run before the verdict: after a pause of this process, packets of a live
/// leader are already in the socket.
const LAST_YIELDS: usize = 16;

/// What the attempts to connect have shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    /// The machine has answered the first attempt in time.
    Answers,
    /// The machine is there, but an attempt was lost or slow.
    Unsteady,
    /// A firewall has rejected an attempt, or a router has.
    Rejected,
    Silent,
}

/// Whether attempts to connect fail although the leader lives.
struct Firewall {
    /// Number of times that heartbeats have arrived.
    heartbeats: AtomicU64,
    /// That number when the tests began to fail; `u64::MAX` while they succeed.
    failing_since: AtomicU64,
}

impl Firewall {
    fn new() -> Firewall {
        Firewall { heartbeats: AtomicU64::new(0), failing_since: AtomicU64::new(u64::MAX) }
    }

    fn note_heartbeat(&self) {
        self.heartbeats.fetch_add(1, Ordering::Relaxed);
    }

    fn note_test(&self, verdict: Verdict) {
        match verdict {
            Verdict::Answers | Verdict::Unsteady => self.failing_since.store(u64::MAX, Ordering::Relaxed),
            Verdict::Rejected | Verdict::Silent => {
                self.failing_since.fetch_min(self.heartbeats.load(Ordering::Relaxed), Ordering::Relaxed);
            }
        }
    }

    /// A test also fails when the machine has just died. But then no heartbeat follows.
    fn is_in_the_way(&self) -> bool {
        self.heartbeats.load(Ordering::Relaxed) > self.failing_since.load(Ordering::Relaxed)
    }
}

/// Reports when the machine of this peer falls silent while the peer leads, and when its heartbeats come again.
/// `address` is a TCP port at which that machine has answered before. Never returns.
pub(crate) async fn watch(shared: &Shared, peer: &PeerSlot, connection: &Connection, address: SocketAddr) {
    let firewall = Firewall::new();
    let tests = async {
        let mut tested = 0;
        loop {
            sleep(TEST_EVERY).await;
            // Only a leader is tested.
            let heartbeats = firewall.heartbeats.load(Ordering::Relaxed);
            if core::mem::replace(&mut tested, heartbeats) < heartbeats {
                firewall.note_test(connect_to(address, connection, shared.election_timeout()).await);
            }
        }
    };
    tokio::select! {
        () = report_silence(shared, peer, connection, address, &firewall) => {}
        () = tests => {}
    }
}

async fn report_silence(
    shared: &Shared,
    peer: &PeerSlot,
    connection: &Connection,
    address: SocketAddr,
    firewall: &Firewall,
) {
    let (mut distrusted_until, mut is_reported) = (Instant::now(), false);
    loop {
        peer.heartbeats.notified().await;
        firewall.note_heartbeat();
        if core::mem::take(&mut is_reported) {
            shared.report(TransportEvent::MachineAnswers { peer: peer.id, address: connection.remote_address() }).await;
        }
        let mut heard = Instant::now();
        let verdict = loop {
            heard = until_late(shared, peer, firewall, heard).await;
            let verdict = ask_machine(address, connection, shared.election_timeout()).await;
            // The leader may just have become idle. Then its next heartbeat is still to come.
            if verdict != Verdict::Answers || heard.elapsed() >= late_after(Duration::MAX, shared.election_timeout()) {
                break verdict;
            }
        };
        if verdict == Verdict::Silent && Instant::now() >= distrusted_until && !firewall.is_in_the_way() {
            is_reported = true;
            shared.report(TransportEvent::MachineSilent { peer: peer.id }).await;
        }
        if verdict != Verdict::Answers {
            distrusted_until = Instant::now() + DISTRUST_TIME;
        }
    }
}

/// Waits until a heartbeat is late, and returns the time of the last one. The one before the call came at `heard`.
async fn until_late(shared: &Shared, peer: &PeerSlot, firewall: &Firewall, mut heard: Instant) -> Instant {
    // Until two heartbeats have shown their pace, it may be that of an idle leader.
    let mut late = shared.timers.timer(heard + late_after(Duration::MAX, shared.election_timeout()));
    loop {
        tokio::select! {
            biased;
            () = peer.heartbeats.notified() => firewall.note_heartbeat(),
            () = late.done() => return heard,
        }
        let before = core::mem::replace(&mut heard, Instant::now());
        late.move_to(heard + late_after(heard - before, shared.election_timeout()));
    }
}

/// Time after a heartbeat at which the next one is late, if the last two were `gap` apart. An idle leader leaves at most
/// half an election timeout between two. The lower bound keeps a leader with short hiccups from being asked often.
fn late_after(gap: Duration, election_timeout: Duration) -> Duration {
    (gap.min(election_timeout / 2) + pause(election_timeout)).max(election_timeout / 4)
}

/// Time between two attempts: 25 ms with default settings.
fn pause(election_timeout: Duration) -> Duration {
    election_timeout / 20
}

async fn ask_machine(address: SocketAddr, connection: &Connection, election_timeout: Duration) -> Verdict {
    let received = || connection.stats().udp_rx.datagrams;
    let before = received();
    match connect_to(address, connection, election_timeout).await {
        Verdict::Silent if received() > before => Verdict::Unsteady,
        verdict => verdict,
    }
}

async fn connect_to(address: SocketAddr, connection: &Connection, election_timeout: Duration) -> Verdict {
    // The shortest round trip counts: others include the time for which an idle peer delays its acknowledgements.
    let waits = (pause(election_timeout), connection.min_rtt() * ANSWER_ROUND_TRIPS);
    try_to_connect(|| async move { TcpStream::connect(address).await.map(drop) }, waits).await
}

/// Starts one attempt after each `pause`, until one is answered. Each may take `extra` longer.
async fn try_to_connect<F>(connect: impl Fn() -> F, (pause, extra): (Duration, Duration)) -> Verdict
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    let mut attempts = JoinSet::new();
    for attempt in 1..=ATTEMPTS {
        let connecting = connect();
        attempts.spawn(async move {
            match connecting.await {
                // A closed port is an answer of the machine. Neighbours take seconds to report a dead one, so any other
                // error comes from a firewall, or from this machine.
                Err(error) if error.kind() != io::ErrorKind::ConnectionRefused => Verdict::Rejected,
                _ if attempt == 1 => Verdict::Answers,
                _ => Verdict::Unsteady,
            }
        });
        let wait = if attempt == ATTEMPTS { pause + extra } else { pause };
        if let Ok(Some(answered)) = timeout(wait, attempts.join_next()).await {
            return answered.unwrap_or(Verdict::Unsteady);
        }
    }
    for _ in 0..LAST_YIELDS {
        yield_now().await;
    }
    if attempts.try_join_next().is_some() { Verdict::Unsteady } else { Verdict::Silent }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    const TIMEOUT: Duration = Duration::from_millis(500);

    /// Waits that are long enough for a busy machine.
    const PATIENT: (Duration, Duration) = (Duration::from_secs(30), Duration::ZERO);

    #[test]
    fn a_heartbeat_is_late_soon_after_the_pace_of_the_last_ones() {
        let after = |gap_ms| late_after(Duration::from_millis(gap_ms), TIMEOUT).as_millis();
        assert_eq!([0, 50, 250, 9_000].map(after), [125, 125, 275, 275]);
    }

    #[tokio::test]
    async fn a_machine_answers_for_a_process_that_does_nothing_and_for_one_that_has_ended() {
        let never_accepts = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = never_accepts.local_addr().unwrap();
        let connect = || async move { TcpStream::connect(address).await.map(drop) };
        assert_eq!(try_to_connect(connect, PATIENT).await, Verdict::Answers);
        drop(never_accepts);
        assert_eq!(try_to_connect(connect, PATIENT).await, Verdict::Answers);
    }

    #[tokio::test]
    async fn a_firewall_that_rejects_is_no_silence() {
        for kind in [io::ErrorKind::HostUnreachable, io::ErrorKind::NetworkUnreachable, io::ErrorKind::PermissionDenied]
        {
            assert_eq!(try_to_connect(|| async move { Err(kind.into()) }, PATIENT).await, Verdict::Rejected);
        }
    }

    #[test]
    fn a_firewall_that_drops_shows_in_heartbeats_after_a_failed_test() {
        let firewall = Firewall::new();
        firewall.note_heartbeat();
        firewall.note_test(Verdict::Silent);
        assert!(!firewall.is_in_the_way(), "the machine may have died");
        firewall.note_heartbeat();
        firewall.note_test(Verdict::Silent);
        assert!(firewall.is_in_the_way());
        firewall.note_test(Verdict::Answers);
        assert!(!firewall.is_in_the_way());
    }

    #[tokio::test]
    async fn only_a_machine_that_answers_no_attempt_is_silent() {
        for (lost, verdict) in [(1, Verdict::Unsteady), (2, Verdict::Unsteady), (3, Verdict::Silent)] {
            let made = AtomicU32::new(0);
            let connect = || {
                let is_lost = made.fetch_add(1, Ordering::Relaxed) < lost;
                async move { if is_lost { core::future::pending().await } else { Ok(()) } }
            };
            assert_eq!(try_to_connect(connect, (Duration::from_millis(2), Duration::ZERO)).await, verdict);
        }
    }
}
