//! Nodes that form their cluster by themselves, under lost and late messages, partitions, restarts and lost disks.
//!
//! The rules and the changes of the configuration are the real ones. Replication is left to the other simulations: here
//! a change commits at once if its member reaches a majority of the voters.

use std::collections::BTreeMap;

use raftctl_formation::{Admission, Decision, Formation, Presence, admission};
use raftctl_raft::{Change, Config, Index, Member, NodeId, StorageId};

use super::rng::SeededRng;

/// Steps with faults, and steps after them in which the cluster has to become complete.
const STEPS: (u32, u32) = (3_000, 3_000);

/// A node's data: its cluster and its id.
type Disk = (usize, NodeId);

#[derive(Default)]
struct Node {
    disk: Option<Disk>,
    is_down: bool,
    /// Nodes on different sides of a partition do not reach each other.
    side: bool,
    nonce: u64,
    formation: Formation,
    /// The answers of this round, by peer.
    answers: BTreeMap<usize, Option<Presence>>,
    task: Option<Task>,
}

#[derive(Clone, Copy)]
enum Task {
    Create,
    AskForToken(usize),
    /// Write the downloaded snapshot.
    Store(Disk),
}

struct World {
    nodes: Vec<Node>,
    clusters: Vec<Config>,
    random: SeededRng,
    /// Lost messages in a million.
    loss: u32,
    /// A planted mistake: the founder trusts a single round.
    is_hasty: bool,
}

/// What happened in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Formed {
    /// Clusters that were created, each after the last disk of the one before it was lost.
    clusters: usize,
    /// Whether a majority of the disks was lost, so that the nodes wait for an operator.
    needs_recovery: bool,
}

/// Simulates the nodes of one list of peers. `is_hasty` plants a mistake, which some seeds must find.
///
/// # Errors
/// Two clusters existed at once, or a cluster with a majority did not become complete.
fn form(seed: u64, is_hasty: bool) -> Result<Formed, String> {
    let mut random = SeededRng::new(seed);
    let nodes = (0..*random.pick(&[1, 2, 3, 3, 3, 4, 5])).map(|_| Node::default()).collect();
    let (loss, faults) = (*random.pick(&[0, 20_000, 200_000]), *random.pick(&[3_000, 20_000, 100_000]));
    let mut world = World { nodes, clusters: Vec::new(), random, loss, is_hasty };
    if world.random.happens(500_000) {
        // An operator has restored a backup on one node.
        let at = world.any();
        world.create(at);
    }
    for _ in 0..STEPS.0 {
        if world.random.happens(faults) {
            world.fault();
        }
        world.step()?;
    }
    world.loss = 0;
    world.nodes.iter_mut().for_each(|node| (node.is_down, node.side) = (false, false));
    (0..STEPS.1).try_for_each(|_| world.step())?;
    let cluster = world.clusters.len().checked_sub(1).ok_or("no cluster was created")?;
    let needs_recovery = !world.has_majority(cluster, 0);
    let config = &world.clusters[cluster];
    let is_voter = |node: &Node| node.disk.is_some_and(|(_, id)| config.is_voter(id));
    if !needs_recovery && (!world.nodes.iter().all(is_voter) || config.members.len() != world.nodes.len()) {
        return Err(format!("{} nodes ended with {config}", world.nodes.len()));
    }
    Ok(Formed { clusters: world.clusters.len(), needs_recovery })
}

fn member(at: usize, id: NodeId) -> Member {
    Member { id, name: format!("p{at}"), address: format!("p{at}:1"), storage: StorageId(id.0.into()) }
}

impl World {
    fn any(&mut self) -> usize {
        self.random.below(self.nodes.len() as u64) as usize
    }

    fn fault(&mut self) {
        let (at, kind, nonce) = (self.any(), self.random.below(8), self.random.roll());
        let node = &mut self.nodes[at];
        match kind {
            0 => node.side = !node.side,
            1 => self.nodes.iter_mut().for_each(|node| (node.is_down, node.side) = (false, false)),
            _ => {
                let disk = node.disk.filter(|_| kind < 5);
                *node = Node { disk, is_down: kind == 2, side: node.side, nonce, ..Node::default() };
            }
        }
    }

    fn reaches(&self, from: usize, to: usize) -> bool {
        !self.nodes[to].is_down && self.nodes[to].side == self.nodes[from].side
    }

    fn delivers(&mut self, from: usize, to: usize) -> bool {
        self.reaches(from, to) && !self.random.happens(self.loss)
    }

    fn is_running(&self, disk: Disk, from: usize) -> bool {
        (0..self.nodes.len()).any(|at| self.nodes[at].disk == Some(disk) && self.reaches(from, at))
    }

    fn has_majority(&self, cluster: usize, from: usize) -> bool {
        let voters = &self.clusters[cluster].voters;
        voters.iter().filter(|id| self.is_running((cluster, **id), from)).count() * 2 > voters.len()
    }

    fn change(&mut self, cluster: usize, change: &Change) -> Result<(), String> {
        let config = &mut self.clusters[cluster];
        let steps = change.steps(config, Index(0)).map_err(|refusal| format!("{change:?} of {config}: {refusal}"))?;
        steps.into_iter().for_each(|next| *config = next);
        Ok(())
    }

    /// One node takes one step. The first node is often slow, so that much happens within one of its rounds.
    fn step(&mut self) -> Result<(), String> {
        let at = self.any();
        if self.nodes[at].is_down || at == 0 && self.random.happens(700_000) {
            return Ok(());
        }
        match (self.nodes[at].disk, self.nodes[at].task.take()) {
            (Some(disk), _) => self.catch_up(at, disk)?,
            (None, None) => self.ask(at),
            (None, Some(Task::Create)) => {
                let has_data = |node: &Node| node.disk.is_some() || matches!(node.task, Some(Task::Store(_)));
                if let Some(other) = self.nodes.iter().position(has_data) {
                    return Err(format!("p{at} created a second cluster while p{other} had data"));
                }
                self.create(at);
            }
            (None, Some(Task::AskForToken(through))) => self.join(at, through)?,
            (None, Some(Task::Store(disk))) => self.nodes[at].disk = Some(disk),
        }
        Ok(())
    }

    fn create(&mut self, at: usize) {
        self.nodes[at].disk = Some((self.clusters.len(), NodeId(1)));
        self.clusters.push(Config::of(vec![member(at, NodeId(1))], Vec::new()));
    }

    fn ask(&mut self, at: usize) {
        let peer = self.any();
        if peer != at && !self.nodes[at].answers.contains_key(&peer) {
            let answer = self.delivers(at, peer).then(|| match &self.nodes[peer] {
                Node { disk: Some((cluster, _)), .. } => Presence::Member { cluster: cluster.to_string() },
                Node { task: Some(Task::Store(_)), .. } => Presence::Joining,
                Node { nonce, .. } => Presence::Empty { nonce: *nonce },
            });
            self.nodes[at].answers.insert(peer, answer);
        }
        if self.nodes[at].answers.len() + 1 < self.nodes.len() {
            return;
        }
        let node = &mut self.nodes[at];
        let (peers, answers): (Vec<_>, Vec<_>) = core::mem::take(&mut node.answers).into_iter().unzip();
        node.task = match node.formation.decide(at == 0, &answers) {
            Decision::Create => Some(Task::Create),
            Decision::Confirm if self.is_hasty => Some(Task::Create),
            Decision::Join(members) => Some(Task::AskForToken(peers[*self.random.pick(&members)])),
            _ => None,
        };
    }

    fn join(&mut self, at: usize, through: usize) -> Result<(), String> {
        let Some((cluster, _)) = self.nodes[through].disk else { return Ok(()) };
        if !self.delivers(at, through) || !self.has_majority(cluster, through) {
            return Ok(());
        }
        let config = &self.clusters[cluster];
        let new = member(at, config.next_id);
        let is_running = config.member_named(&new.name).is_some_and(|old| self.is_running((cluster, old.id), through));
        match admission(config, &new.name, false, is_running) {
            Admission::Invite(goal) => {
                let id = new.id;
                self.change(cluster, &Change::AddLearner { member: new, goal, invitation: None })?;
                self.nodes[at].nonce = self.random.roll();
                self.nodes[at].task = self.delivers(through, at).then_some(Task::Store((cluster, id)));
                Ok(())
            }
            Admission::RemoveFirst(id) => self.change(cluster, &Change::Remove { id }),
            other => Err(format!("p{at} has no data, but: {other:?}")),
        }
    }

    fn catch_up(&mut self, at: usize, (cluster, id): Disk) -> Result<(), String> {
        let config = &self.clusters[cluster];
        if !config.is_member(id) {
            return Err(format!("p{at} was removed although it has its data"));
        }
        let Some(promotion) = config.promotion_of(id).filter(|_| self.has_majority(cluster, at)) else { return Ok(()) };
        let voters = config.voters.iter().copied().filter(|old| Some(*old) != promotion.replaces).chain([id]).collect();
        let learners = config.learners.iter().copied().filter(|other| *other != id).collect();
        self.change(cluster, &Change::Replace { voters, learners, auto_leave: true })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(seeds: u64) {
        let run = |seed| form(seed, false).unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
        let runs: Vec<Formed> = (0..seeds).map(run).collect();
        let count = |is_meant: fn(&&Formed) -> bool| runs.iter().filter(is_meant).count() as u64;
        let (again, waiting) = (count(|run| run.clusters > 1), count(|run| run.needs_recovery));
        println!("{seeds} runs: {again} lost all disks and began again, {waiting} ended without a majority");
        assert!(again > seeds / 10 && waiting > seeds / 10 && waiting < seeds * 2 / 3);
    }

    #[test]
    fn there_are_never_two_clusters_while_a_disk_of_the_first_is_left() {
        check(300);
    }

    #[test]
    #[ignore = "thorough"]
    fn twenty_thousand_lists_of_peers_form_one_cluster_each() {
        check(20_000);
    }

    #[test]
    #[ignore = "thorough"]
    fn a_founder_that_trusts_one_round_creates_a_second_cluster() {
        assert!((0..20_000).any(|seed| form(seed, true).is_err_and(|violation| violation.contains("second cluster"))));
    }
}
