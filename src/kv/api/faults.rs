//! Faults that a user injects into a node: slow or lossy links, and a slow disk. `CutLinks` has the links that are cut.

use core::time::Duration;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{CutLinks, MemberFault};

/// Longest delay of a message or a write. Connections do not survive a much longer one, so that would be a cut link.
pub const FAULT_DELAY_MAX: Duration = Duration::from_secs(2);

/// Longest duration of an injected fault. It always ends by itself.
pub const FAULT_TIME_MAX: Duration = Duration::from_secs(600);

/// The injected faults of a node. A fault whose field is zero is absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InjectedFaults {
    /// The links that are slow or lossy.
    pub links: CutLinks,
    /// Delay of each message on these links.
    pub late: Duration,
    /// Longest random delay in addition to `late`.
    pub jitter: Duration,
    /// Number of packets in a million that are lost on these links.
    pub loss_per_million: u32,
    /// Delay of each write to the disk.
    pub slow_disk: Duration,
}

impl InjectedFaults {
    pub fn is_empty(&self) -> bool {
        !self.has_late() && !self.has_loss() && self.slow_disk.is_zero()
    }

    pub fn has_late(&self) -> bool {
        !self.links.is_empty() && !(self.late + self.jitter).is_zero()
    }

    pub fn has_loss(&self) -> bool {
        !self.links.is_empty() && self.loss_per_million > 0
    }

    /// The word of the most noticeable fault, as in simulations; none without a fault.
    pub fn first(&self) -> Option<MemberFault> {
        use MemberFault::{Late, Loss, SlowDisk};
        let all = [(self.has_late(), Late), (self.has_loss(), Loss), (!self.slow_disk.is_zero(), SlowDisk)];
        all.into_iter().find_map(|(is_there, fault)| is_there.then_some(fault))
    }

    /// All faults, as in `its messages are 80 ms late, and 2 % of its packets are lost`.
    pub fn describe(&self) -> String {
        let late = match (self.late.as_millis(), self.jitter.as_millis()) {
            (late, 0) => format!("its messages are delayed by {late} ms"),
            (late, jitter) => format!("its messages are delayed by {late} to {} ms", late + jitter),
        };
        let loss = format!("{} % of its packets are lost", f64::from(self.loss_per_million) / 10_000.0);
        let disk = format!("each disk write takes {} ms longer", self.slow_disk.as_millis());
        let parts = [(self.has_late(), late), (self.has_loss(), loss), (!self.slow_disk.is_zero(), disk)];
        let parts: Vec<String> = parts.into_iter().filter(|(is_there, _)| *is_there).map(|(_, text)| text).collect();
        parts.join(", and ")
    }
}

/// Replaces all injected faults of a node. Only nodes that `cluster up` has started obey this request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultRequest {
    pub faults: InjectedFaults,
    pub lasts: Duration,
    /// Whether the node asks for votes now, as if it had heard no leader for too long. Its faults then stay as they are.
    pub campaigns: bool,
}

impl FaultRequest {
    pub fn new(faults: InjectedFaults, lasts: Duration) -> FaultRequest {
        FaultRequest { faults, lasts, campaigns: false }
    }

    /// Makes a node ask for votes.
    pub fn campaign() -> FaultRequest {
        FaultRequest { campaigns: true, ..FaultRequest::default() }
    }
}

/// The names by which a node knows clients, and which can therefore have a fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientNames {
    /// Those that are declared, and those of known certificates.
    pub certificates: BTreeSet<String>,
    /// The users of the etcd API, while its authentication is enabled.
    pub users: BTreeSet<String>,
}
