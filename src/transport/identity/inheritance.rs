//! Which generations of clients a successor serves, and under which names. Its preview and its creation both ask here.

use raftctl_kv::api::clients::KnownClient;
use raftctl_net::host_names::is_loopback;

use super::authority::is_host;
use super::handover::{Handover, short_names};
use super::origin::Predecessor;
use super::spare::{PREDECESSORS_MAX, SpareCa};

/// Maximum number of hosts that a successor takes over. Java refuses a chain of more than 32 KiB.
const HOSTS_MAX: usize = 100;

#[derive(Debug)]
pub struct Inheritance {
    /// For `Authority::take_over`.
    pub spare: SpareCa,
    /// The clusters whose clients can verify the successor, the newest last.
    pub served: Vec<Predecessor>,
    /// The clusters whose clients the old cluster has accepted, and for whose CAs the chain has no room.
    pub dropped: Vec<Predecessor>,
}

impl Inheritance {
    /// None without a spare CA. `replaced_ms` is the time of the takeover, which decides nothing here.
    pub fn of(handover: &Handover, replaced_ms: u64) -> Option<Inheritance> {
        let spare = handover.spare.clone()?;
        // The end of a rotation has locked out all earlier generations.
        let origin =
            handover.origin.iter().filter(|origin| short_names(&handover.authorities).contains(&origin.authority));
        let newest = Predecessor::new(handover.cluster_id, handover.authorities.clone(), replaced_ms);
        let generations = origin.flat_map(|origin| origin.predecessors.clone()).chain([newest]);
        let (served, dropped) = generations.partition(|one| spare.position_of(&one.authorities).is_some());
        let mut inheritance = Inheritance { spare, served, dropped };
        if inheritance.spare.chain().len() > PREDECESSORS_MAX {
            inheritance.drop_one(&handover.known);
        }
        let served: Vec<_> = inheritance.served.iter().map(|one| one.cluster_id).collect();
        inheritance.spare.shorten_statement(&served);
        inheritance.spare.hosts = usable_hosts(handover.hosts.iter().chain(&inheritance.spare.hosts));
        Some(inheritance)
    }

    /// The hosts of the old nodes, to which each new node answers on its etcd port.
    pub fn hosts(&self) -> &[String] {
        &self.spare.hosts
    }

    /// The number of intermediate CAs between a node and the successor's own CA.
    pub fn depth(&self) -> usize {
        self.served.len() + 1
    }

    /// Drops the generation with the fewest known certificates. Among equals it keeps the newest, whose nodes may return
    /// and must retire, and then the first, whose CA is most likely to have been copied by hand.
    fn drop_one(&mut self, known: &[KnownClient]) {
        let candidate = |(index, generation): (usize, &Predecessor)| {
            let spare = self.spare.skipping(self.spare.position_of(&generation.authorities)?)?;
            let cost = (generation.clients_among(known).count(), index + 1 == self.served.len(), index == 0);
            Some((cost, index, spare))
        };
        if let Some((_, index, spare)) =
            self.served.iter().enumerate().filter_map(candidate).min_by_key(|(cost, ..)| *cost)
        {
            self.spare = spare;
            self.dropped.push(self.served.remove(index));
        }
    }
}

impl Predecessor {
    /// The short names of its CAs.
    pub fn authority_names(&self) -> Vec<String> {
        let mut names = short_names(&self.authorities);
        names.dedup();
        names
    }

    /// The certificates that its CAs have issued.
    pub fn clients_among<'a>(&self, known: &'a [KnownClient]) -> impl Iterator<Item = &'a KnownClient> + use<'a> {
        let names = self.authority_names();
        known.iter().filter(move |client| names.contains(&client.issuer))
    }
}

fn usable_hosts<'a>(newest_first: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut hosts = Vec::new();
    for host in newest_first.map(|host| host.to_ascii_lowercase()) {
        if hosts.len() < HOSTS_MAX && is_host(&host) && !is_loopback(&host) && !hosts.contains(&host) {
            hosts.push(host);
        }
    }
    hosts
}
