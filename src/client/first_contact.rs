//! Reaches any node at an address, which may be that of a load balancer with dead nodes behind it.

use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use raftctl_kv::api::DialError;
use raftctl_raft::ClusterId;
use raftctl_transport::{ClientConnection, Dialer};
use tokio::time::{Instant, sleep_until};

/// Interval between attempts while none is answered. Earlier ones go on, because the link may only be slow.
const ATTEMPT_EVERY: Duration = Duration::from_millis(500);

/// Maximum number of attempts at a time.
const ATTEMPTS_MAX: usize = 16;

/// Number of failures other than silence after which the address counts as wrong, and the pause after each.
const REFUSALS_MAX: usize = 8;
const REFUSAL_PAUSE: Duration = Duration::from_millis(10);

pub(crate) async fn connect(
    dialer: &Dialer,
    address: &str,
    cluster: ClusterId,
    timeout: Duration,
) -> Result<ClientConnection, DialError> {
    let dial = |time| dialer.dial(address, None, cluster, time);
    let (deadline, mut next) = (Instant::now() + timeout, Instant::now() + ATTEMPT_EVERY);
    let (mut attempts, mut refusals) = (FuturesUnordered::from_iter([dial(timeout)]), 0);
    loop {
        let may_begin = next < deadline && attempts.len() < ATTEMPTS_MAX;
        let error = tokio::select! {
            Some(dialled) = attempts.next() => match dialled {
                Err(error) if !error.is_denied() => error,
                dialled => return dialled,
            },
            () = sleep_until(next), if may_begin => {
                attempts.push(dial(deadline.saturating_duration_since(Instant::now())));
                next = Instant::now() + ATTEMPT_EVERY;
                continue;
            }
        };
        if !error.is_silence() {
            (refusals, next) = (refusals + 1, Instant::now() + REFUSAL_PAUSE);
        }
        let is_last = attempts.is_empty() && next >= deadline;
        match error {
            // The look-up goes on, and the next attempt gets its result.
            error if error.is_late_name() => return dial(timeout).await,
            DialError::Timeout { address, .. } if is_last => {
                return Err(DialError::Timeout { address, after: timeout });
            }
            error if is_last || refusals == REFUSALS_MAX => return Err(error),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_transport::TcpPort;
    use raftctl_transport::testing::node_and_client;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    #[tokio::test]
    async fn the_first_contact_outlasts_a_dead_node_behind_a_load_balancer() {
        let (node, identity) = node_and_client(&TcpPort::Own);
        let balancer = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (front, back) = (balancer.local_addr().unwrap().to_string(), node.local_addr());
        tokio::spawn(async move {
            let _never_answered = balancer.accept().await?;
            drop(balancer.accept().await?);
            tokio::io::copy_bidirectional(&mut balancer.accept().await?.0, &mut TcpStream::connect(back).await?).await
        });
        assert_eq!(crate::identify(identity, &front, Duration::from_secs(30)).await.unwrap().id.0, 2);
    }
}
