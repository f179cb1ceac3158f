//! Holds back small writes while the leader's journal is busy.
//!
//! They could not reach its disk any sooner. Together they need one message to each follower, and one answer, instead of
//! one for each turn.

use core::time::Duration;

use crate::api::RequestBody;
use crate::codec::client::{WireAsk, command_bytes};
use crate::raft::Time;
use crate::transport::TransportEvent;

/// Size from which writes fill several packets, so that waiting saves little.
const BYTES_MAX: usize = 64 * 1024;

/// Age at which the next turn takes the writes anyway, so that followers get them even if the disk is slow.
const AGE_MAX: Duration = Duration::from_millis(2);

#[derive(Default)]
pub struct Batching {
    held: Vec<TransportEvent>,
    bytes: usize,
    since: Time,
}

impl Batching {
    /// Takes the writes out of `arrived`, or puts all that were held at its front. Any other event of a client ends the
    /// wait, so that each client's events keep their order.
    pub fn arrange(&mut self, arrived: &mut Vec<TransportEvent>, now: Time, may_wait: bool) {
        if self.held.is_empty() {
            (self.bytes, self.since) = (0, now);
        }
        let is_of_client = |event: &&TransportEvent| {
            matches!(event, TransportEvent::ClientRequests { .. } | TransportEvent::ClientClosed { .. })
        };
        let mut sizes = arrived.iter().filter(is_of_client).map(written_bytes);
        let may_wait = may_wait && now.since(self.since) < AGE_MAX;
        let bytes = may_wait.then(|| sizes.try_fold(self.bytes, |sum, bytes| Some(sum + bytes?))).flatten();
        match bytes.filter(|bytes| *bytes < BYTES_MAX) {
            Some(bytes) => {
                self.bytes = bytes;
                self.held.extend(arrived.extract_if(.., |event| is_of_client(&&*event)));
            }
            None => drop(arrived.splice(..0, self.held.drain(..))),
        }
    }
}

/// None if the event has anything but writes.
fn written_bytes(event: &TransportEvent) -> Option<usize> {
    let TransportEvent::ClientRequests { requests, .. } = event else { return None };
    let are_writes = requests.iter().all(|request| matches!(request.ask, WireAsk::Plain(RequestBody::Write(_))));
    are_writes.then(|| requests.iter().map(|request| command_bytes(request).max(1)).sum())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::{ClientId, Request};
    use crate::raft::NodeId;

    fn event(id: u64, ask: RequestBody) -> TransportEvent {
        TransportEvent::ClientRequests { client: ClientId(1), requests: vec![Request { id, ask }.into()] }
    }

    fn write(id: u64, bytes: usize) -> TransportEvent {
        event(id, RequestBody::Write(vec![0; bytes].into()))
    }

    #[test]
    fn writes_wait_only_while_that_helps_and_keep_their_order() {
        let of_peer = || TransportEvent::PeerGone { peer: NodeId(2) };
        type Next = fn() -> TransportEvent;
        let ends: [(Next, u64, bool); 5] = [
            (|| write(2, 1), 0, false),
            (|| write(2, 1), 2, true),
            (|| write(2, BYTES_MAX), 0, true),
            (|| event(2, RequestBody::Status), 0, true),
            (|| TransportEvent::ClientClosed { client: ClientId(1) }, 0, true),
        ];
        for (next, ms, may_wait) in ends {
            let (mut batching, mut arrived) = (Batching::default(), vec![write(1, 1), of_peer()]);
            batching.arrange(&mut arrived, Time::from_millis(5), true);
            assert_eq!(arrived, [of_peer()]);
            arrived = vec![next()];
            batching.arrange(&mut arrived, Time::from_millis(5 + ms), may_wait);
            assert_eq!(arrived, [write(1, 1), next()]);
        }
    }
}
