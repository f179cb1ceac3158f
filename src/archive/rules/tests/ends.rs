//! Simulated starts of nodes, and the last change of an archive, with stale leaders, late uploads and compacted logs.

use raftctl_kv::codec::Settings;
use raftctl_kv::codec::entry::{encode_config, encode_store_request};
use raftctl_kv::state_machine::{ProgramDecision, StoreRequest};
use raftctl_raft::{Extension, Member, NodeId, Revoked, StorageId};

use super::*;
use crate::rules::Head;
use crate::rules::chain::records;
use crate::rules::end::{End, Link, link, missing_change};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    EveryEntryIsAChange,
    OnlyTheHeadIsRead,
    AForkStopsANode,
    AnyLaterEntryStopsANode,
    AnExpiredEntryIsAFork,
}

#[derive(Clone, Default)]
struct History {
    cluster: Cluster,
    /// The indexes of the entries that are changes.
    changes: Vec<u64>,
}

impl History {
    fn append(&mut self, choice: u64) {
        let cluster = &mut self.cluster;
        let unique = cluster.last().to_string();
        match choice {
            1 => cluster.config.trust.revoked = vec![Revoked { name: unique, issued_until_s: 1 }],
            2 => cluster.config.trust.authorities = vec![unique.into_bytes()],
            3 => cluster.config.set_extension(Extension::Declarations, &unique),
            4 => cluster.config.set_extension(Extension::Succession, &unique),
            5..=8 => cluster.config.members[0].address = unique,
            _ => {}
        }
        let config = cluster.config.clone();
        let decision = StoreRequest::Decide(ProgramDecision::Version { version: 1 });
        match choice {
            0 => cluster.append(Kind::Command, |out| encode_store_request(&StoreRequest::Compact { revision: 1 }, out)),
            1..=8 => cluster.append(Kind::Config, |out| encode_config(&config, &Settings::default(), out)),
            9..=11 => cluster.append(Kind::Command, |out| encode_store_request(&decision, out)),
            12..=14 => {
                cluster.elections += 1;
                cluster.write();
            }
            _ => cluster.append(Kind::Tick, |_| {}),
        }
        self.changes.extend((choice <= 4).then_some(cluster.last()));
    }

    fn entry(&self, index: u64) -> (LogId, u32) {
        let (header, _) = records(&self.cluster.log[index as usize - 1].2, index).next().unwrap();
        (header.id, header.check)
    }
}

fn read_end(store: &Store, mistake: Option<Mistake>) -> Result<End> {
    let head = Head::read(store)?;
    let mut end = End::read(store, &head)?;
    match (mistake, head.changes) {
        (Some(Mistake::EveryEntryIsAChange), _) => end.change = end.last,
        (Some(Mistake::OnlyTheHeadIsRead), Some(changes)) => end.change = changes.last,
        _ => {}
    }
    Ok(end)
}

fn is_stopped(store: &Store, (last, check): (LogId, u32), mistake: Option<Mistake>) -> bool {
    let judge = || {
        let end = read_end(store, None)?;
        let link = link(store, last.index.0, check)?;
        Ok(match mistake {
            Some(Mistake::AForkStopsANode) => end.is_ahead_of(last, Link::Continues),
            Some(Mistake::AnyLaterEntryStopsANode) => End { change: end.last, ..end }.is_ahead_of(last, link),
            Some(Mistake::AnExpiredEntryIsAFork) => link != Link::Unknown && end.is_ahead_of(last, link),
            _ => missing_change(store, last, check)?.is_some(),
        })
    };
    judge() == Ok::<_, ArchiveError>(true)
}

/// `is_exact`: one leader of this version writes the archive, without a gap.
fn check(store: &Store, history: &History, is_exact: bool, mistake: Option<Mistake>) {
    // Whoever can win an election has all committed entries, and perhaps more.
    let mut winner = history.clone();
    (0..store.below(3)).for_each(|_| winner.append(store.below(20)));
    assert!(!is_stopped(store, winner.entry(winner.cluster.last()), mistake), "a healthy cluster is stopped");
    let Some(end) = read_end(store, mistake).ok().filter(|end| end.last.index > 0) else { return };
    let logs: Vec<_> = store.objects.borrow().keys().filter_map(Name::log).collect();
    let archived = logs.iter().map(|log| log.last).fold(end.last.index, u64::max);
    let change = *history.changes.iter().rfind(|index| **index <= archived).unwrap();
    assert!((change..=end.last.index).contains(&end.change.index), "{change} is hidden: {end:?}");
    assert!(!is_exact || end.change.index == change && end.change.term.is_some(), "{change} is the last: {end:?}");
    for position in [end.last, end.change] {
        let (id, check) = history.entry(position.index);
        assert!(!position.conflicts_with(Position::of(id, Some(check))), "{end:?}");
    }
    // An older volume, or a follower that lags.
    let index = history.cluster.last() - store.below(history.cluster.last());
    let is_held = is_stopped(store, history.entry(index), mistake);
    assert!(is_held || index >= change || store.failing_percent > 0, "a node at {index} may lead: {end:?}");
    assert!(!is_held || index < end.change.index, "a node at {index} has all changes: {end:?}");
    // A cluster whose clone has written the archive.
    let mut forked = history.clone();
    forked.cluster.log.truncate(index as usize);
    forked.cluster.elections = history.entry(index).0.term.0 - 1;
    forked.append(0);
    let is_comparable = logs.iter().any(|log| (log.first..=log.last).contains(&(index + 2)));
    assert!(!is_comparable || !is_stopped(store, forked.entry(index + 1), mistake), "a fork at {index} stops a node");
}

fn simulate(seed: u64, mistake: Option<Mistake>) {
    let mut store = Store { seed: Cell::new(seed), ignores_places: seed.is_multiple_of(5), ..Store::default() };
    let is_exact = seed.is_multiple_of(3);
    let mut history = History::default();
    let member = Member { id: NodeId(1), name: "n1".to_owned(), address: "n1:1".to_owned(), storage: StorageId(1) };
    history.cluster.config = Config::of(vec![member], Vec::new());
    history.append(0);
    let mut uploaders = [None, None];
    for step in 0..60 {
        let cluster = &mut history.cluster;
        let uploader = &mut uploaders[usize::from(!is_exact && store.below(5) == 0)];
        match store.below(16) {
            0 if step > 2 => *uploader = None,
            _ if is_exact => {}
            1 => store.failing_percent = [0, 0, 20, 100][store.below(4) as usize],
            2 => cluster.compacted = cluster.last(),
            3 => store.late.take().iter().rev().for_each(|(name, content)| store.write(*name, content)),
            // A leader of version 0.4.0 drops the fields that it does not know.
            4 => Head::read(&store).into_iter().for_each(|head| {
                store.write(Name::Head, &serde_json::to_vec(&Head { changes: None, last_term: None, ..head }).unwrap());
            }),
            _ => {}
        }
        let steps = if is_exact { 100 } else { store.below(16) };
        _ = round(uploader.get_or_insert_with(|| open(cluster)), &store, cluster, steps);
        cluster.now_ms += 700 + store.below(1_500);
        check(&store, &history, is_exact && step > 0, mistake);
        (0..store.below(4)).for_each(|_| history.append(store.below(20)));
    }
}

#[test]
fn no_change_is_hidden_and_only_a_node_that_lacks_one_is_stopped() {
    for_each_seed(|seed| simulate(seed, None));
}

#[test]
fn each_planted_mistake_is_found() {
    use Mistake::*;
    for mistake in
        [EveryEntryIsAChange, OnlyTheHeadIsRead, AForkStopsANode, AnyLaterEntryStopsANode, AnExpiredEntryIsAFork]
    {
        let is_found = (0..30).any(|seed| std::panic::catch_unwind(|| simulate(seed, Some(mistake))).is_err());
        assert!(is_found, "{mistake:?}");
    }
}

#[test]
fn an_idle_leader_that_has_noticed_a_clone_may_start_again() {
    let Steady { store, mut cluster, mut archiver } = Steady::after(5, 300_000);
    cluster.now_ms += 10_000;
    round(&mut archiver, &store, &mut cluster, 100).unwrap();
    let mut clone = History { cluster: cluster.clone(), changes: Vec::new() };
    clone.append(0);
    round(&mut open(&clone.cluster), &store, &mut clone.cluster, 0).unwrap();
    assert!(is_stopped(&store, clone.entry(5), None));
    cluster.now_ms += POLICY.audit_every_ms;
    assert!(round(&mut archiver, &store, &mut cluster, 0).is_err());
    assert!(!is_stopped(&store, clone.entry(5), None));
}
