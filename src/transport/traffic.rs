//! Counts the traffic, per kind of connection. Each connection counts its own; this file keeps the sums of connections
//! that have ended, so that counting costs nothing per message.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use raftctl_kv::api::Traffic;

use crate::carrier::Carrier;

/// Counts the connections of one kind.
#[derive(Clone, Default)]
pub(crate) struct Meter(Arc<Mutex<Counted>>);

#[derive(Default)]
struct Counted {
    open: BTreeMap<u64, Carrier>,
    /// Traffic of the connections that have ended, except that `opened` also counts the open ones.
    sums: Traffic,
    /// The bytes among them that went over TLS.
    tls_bytes: u64,
}

/// Counts one connection as open until it is dropped.
pub(crate) struct Metered {
    meter: Meter,
    number: u64,
}

impl Meter {
    #[must_use]
    pub(crate) fn opened(&self, connection: Carrier) -> Metered {
        let mut counted = self.lock();
        counted.sums.opened += 1;
        let number = counted.sums.opened;
        counted.open.insert(number, connection);
        Metered { meter: self.clone(), number }
    }

    pub(crate) fn read(&self) -> Traffic {
        let counted = self.lock();
        let mut traffic = Traffic { open: counted.open.len() as u64, ..counted.sums };
        counted.open.values().for_each(|connection| add(&mut traffic, connection));
        traffic
    }

    /// Bytes that were sent and received over TLS.
    pub(crate) fn tls_bytes(&self) -> u64 {
        let counted = self.lock();
        counted.tls_bytes + counted.open.values().map(tls_bytes).sum::<u64>()
    }

    fn lock(&self) -> MutexGuard<'_, Counted> {
        self.0.lock().expect("no holder of this lock panics")
    }
}

fn tls_bytes(connection: &Carrier) -> u64 {
    connection.as_tls().map_or(0, |tls| tls.received_bytes() + tls.sent_bytes())
}

fn add(traffic: &mut Traffic, connection: &Carrier) {
    let (received, sent) = connection.bytes();
    traffic.received_bytes += received;
    traffic.sent_bytes += sent;
}

impl Drop for Metered {
    fn drop(&mut self) {
        let mut counted = self.meter.lock();
        if let Some(connection) = counted.open.remove(&self.number) {
            add(&mut counted.sums, &connection);
            counted.tls_bytes += tls_bytes(&connection);
        }
    }
}
