//! The network between the nodes: which links are cut, and whether and when each message arrives.
//!
//! It carries encoded frames and does not read them. A calm link neither loses, duplicates nor delays messages, and is
//! never full.

use core::time::Duration;

use raftctl_raft::Time;

use super::plan::NetworkPlan;
use super::rng::SeededRng;

/// Maximum number of messages under way on one link. Further ones are dropped, and the sender gets a report.
pub const LINK_MESSAGES_MAX: u32 = 1_000;

/// A direction between two nodes, given by their places.
pub type Link = (usize, usize);

#[derive(Clone, Debug, Default)]
struct State {
    /// Number of partitions that cut this link.
    cuts: u32,
    is_calm: bool,
    under_way: u32,
    newest_arrival: Time,
    /// Faults that a learner has ordered.
    late: Duration,
    loss_per_million: u32,
}

/// What happens to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Lost,
    /// The link carries too many messages already.
    Full,
    Arrives {
        at: Time,
        duplicate_at: Option<Time>,
    },
}

/// All links of a world.
#[derive(Clone, Debug)]
pub struct Network {
    plan: NetworkPlan,
    rng: SeededRng,
    nodes: usize,
    links: Vec<State>,
}

impl Network {
    /// A network with room for this many nodes. The links of later nodes exist from the beginning.
    pub fn new(nodes: usize, plan: NetworkPlan, rng: SeededRng) -> Network {
        Network { plan, rng, nodes, links: vec![State::default(); nodes * nodes] }
    }

    /// Decides what happens to a message that is sent now.
    pub fn send(&mut self, now: Time, (from, to): Link) -> Fate {
        let link = &mut self.links[from * self.nodes + to];
        if link.cuts > 0 {
            return Fate::Lost;
        }
        let NetworkPlan { latency_min, latency_max, .. } = self.plan;
        let mut at = now + self.rng.span(latency_min, latency_max) + link.late;
        if link.loss_per_million > 0 && self.rng.happens(link.loss_per_million) {
            return Fate::Lost;
        }
        let mut duplicate_at = None;
        if !link.is_calm {
            if link.under_way >= LINK_MESSAGES_MAX {
                return Fate::Full;
            }
            if self.rng.happens(self.plan.loss_per_million) {
                return Fate::Lost;
            }
            if self.rng.happens(self.plan.late_per_million) {
                at += self.rng.span(latency_min, self.plan.late_max);
            }
            if self.rng.happens(self.plan.duplicate_per_million) {
                duplicate_at = Some(at + self.rng.span(latency_min, self.plan.late_max));
            }
        }
        if self.plan.is_ordered {
            at = at.max(link.newest_arrival);
            link.newest_arrival = at;
        }
        link.under_way += 1 + u32::from(duplicate_at.is_some());
        Fate::Arrives { at, duplicate_at }
    }

    /// A message reaches the end of its link. Returns false if the link was cut meanwhile.
    pub fn arrive(&mut self, (from, to): Link) -> bool {
        let link = &mut self.links[from * self.nodes + to];
        link.under_way -= 1;
        link.cuts == 0
    }

    pub fn is_open(&self, (from, to): Link) -> bool {
        self.links[from * self.nodes + to].cuts == 0
    }

    pub fn cut(&mut self, links: &[Link]) {
        for (from, to) in links {
            self.links[from * self.nodes + to].cuts += 1;
        }
    }

    pub fn mend(&mut self, links: &[Link]) {
        for (from, to) in links {
            let cuts = &mut self.links[from * self.nodes + to].cuts;
            *cuts = cuts.checked_sub(1).expect("only links that are cut are mended");
        }
    }

    /// Opens these links, however many partitions have cut them.
    pub fn clear_cuts(&mut self, links: &[Link]) {
        for (from, to) in links {
            self.links[from * self.nodes + to].cuts = 0;
        }
    }

    /// Makes the links of a node slow or lossy; none leaves that as it is.
    pub fn disturb(&mut self, node: usize, late: Option<Duration>, loss_per_million: Option<u32>) {
        for other in (0..self.nodes).filter(|other| *other != node) {
            for (from, to) in [(node, other), (other, node)] {
                let link = &mut self.links[from * self.nodes + to];
                link.late = late.unwrap_or(link.late);
                link.loss_per_million = loss_per_million.unwrap_or(link.loss_per_million);
            }
        }
    }

    /// From now on the link has no faults.
    pub fn calm(&mut self, (from, to): Link) {
        let link = &mut self.links[from * self.nodes + to];
        link.is_calm = true;
        link.cuts = 0;
        // Otherwise a late message on an ordered link would delay all that follow.
        link.newest_arrival = Time::default();
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;

    fn network(is_ordered: bool) -> Network {
        let plan = NetworkPlan {
            latency_min: Duration::from_micros(100),
            latency_max: Duration::from_micros(900),
            loss_per_million: 100_000,
            duplicate_per_million: 100_000,
            late_per_million: 100_000,
            corrupt_per_million: 0,
            late_max: Duration::from_secs(1),
            is_ordered,
        };
        Network::new(2, plan, SeededRng::new(1))
    }

    fn arrivals(network: &mut Network, count: u64) -> Vec<Time> {
        let fates = (0..count).map(|at| network.send(Time::from_millis(at), (0, 1)));
        fates.filter_map(|fate| if let Fate::Arrives { at, .. } = fate { Some(at) } else { None }).collect()
    }

    #[test]
    fn an_ordered_link_never_lets_one_message_overtake_another() {
        let found = arrivals(&mut network(true), 800);
        assert!(found.len() < 800 && found.is_sorted(), "some are lost, none overtakes");
        assert!(!arrivals(&mut network(false), 800).is_sorted());
    }

    #[test]
    fn a_link_that_was_cut_twice_carries_nothing_until_both_cuts_are_mended() {
        let mut network = network(true);
        network.cut(&[(0, 1)]);
        network.cut(&[(0, 1)]);
        network.mend(&[(0, 1)]);
        assert_eq!(network.send(Time(1), (0, 1)), Fate::Lost);
        network.mend(&[(0, 1)]);
        assert!(arrivals(&mut network, 20).len() > 5);
        network.cut(&[(0, 1)]);
        assert!(!network.arrive((0, 1)), "what is under way on a cut link is lost");
    }

    #[test]
    fn a_link_holds_only_so_much_and_a_calm_one_loses_nothing() {
        let mut network = network(true);
        for at in 0..3_000 {
            network.send(Time(at), (0, 1));
        }
        assert_eq!(network.send(Time(3_000), (0, 1)), Fate::Full);
        network.calm((1, 0));
        let all = (0..500).all(|at| matches!(network.send(Time(at), (1, 0)), Fate::Arrives { duplicate_at: None, .. }));
        assert!(all);
    }
}
