//! Answers for clients: collects those of a turn, and makes them from the content of the map and from refusals of the
//! core.

use raftctl_kv::api::{
    AdministrationAnswer, Answer, ClientId, Hint, Item, Query, Refused, Response, SCAN_BYTES_MAX, SCAN_ITEMS_MAX, State,
};
use raftctl_kv::state_machine::{Entry, KeyValueMap, Scan, Written};
use raftctl_raft::{ChangeRefusal, Config, Index, NodeId, ReadFailure, Refusal, Term};

use crate::exchange::{ChangeOutcome, move_all};

/// Bytes whose copying takes as long as one more key in an answer.
const KEY_COST_BYTES: usize = 256;

/// Client id of writes that the leader makes itself. Their answers are dropped.
pub(crate) const LEADER_ITSELF: ClientId = ClientId(u64::MAX);

/// The answers of this turn, which leave at its end.
#[derive(Clone, Debug, Default)]
pub(crate) struct Answers {
    due: Vec<(ClientId, Response)>,
}

impl Answers {
    /// Answers a request. A write of the leader itself needs no answer.
    pub(crate) fn give(&mut self, client: ClientId, request: u64, answer: Answer) {
        if client != LEADER_ITSELF {
            self.due.push((client, Response { id: request, answer }));
        }
    }

    pub(crate) fn refuse(&mut self, client: ClientId, request: u64, because: Refused) {
        self.give(client, request, Answer::Refused(because));
    }

    pub(crate) fn add(&mut self, mut more: Answers) {
        self.due.append(&mut more.due);
    }

    /// The requests that these answers are for.
    pub(crate) fn requests(&self) -> impl Iterator<Item = (ClientId, u64)> {
        self.due.iter().map(|(client, response)| (*client, response.id))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.due.is_empty()
    }

    /// Moves all answers into `out`, which is empty.
    pub(crate) fn move_to(&mut self, out: &mut Vec<(ClientId, Response)>) {
        move_all(&mut self.due, out);
    }
}

/// The answer to a write that has taken effect.
pub(crate) fn written(Written { revision, term, outcome }: Written) -> Answer {
    Answer::Written { revision: Index(revision), term: Term(term), outcome }
}

/// Answers a query from the map, whose last applied entry is `at`.
pub(crate) fn answer_query(map: &KeyValueMap, query: &Query, at: Index) -> Answer {
    answer_if_small(map, query, at, usize::MAX).expect("no answer is larger")
}

/// As `answer_query`; none for a scan of several keys that may cost more than `cost_max`.
pub(crate) fn answer_if_small(map: &KeyValueMap, query: &Query, at: Index, cost_max: usize) -> Option<Answer> {
    match query {
        Query::Get { key } => Some(Answer::Value { item: map.get(key).map(|entry| item(entry, false)), at }),
        Query::Scan { prefix, after, limit, keys_only } => {
            // The number of keys and their bytes may each take half of the cost.
            let bytes_max = SCAN_BYTES_MAX.min(cost_max / 2);
            let page = map.scan(Scan {
                prefix,
                after: after.as_deref(),
                items_max: (cost_max / 2 / KEY_COST_BYTES).clamp(1, items_max(*limit)),
                bytes_max,
                keys_only: *keys_only,
            });
            if page.more && page.entries.len() < items_max(*limit) && bytes_max < SCAN_BYTES_MAX {
                return None;
            }
            let items = page.entries.iter().map(|entry| item(entry, *keys_only)).collect();
            Some(Answer::Items { items, more: page.more, at })
        }
    }
}

/// The work of making and encoding an answer to a read or a watch, in bytes.
pub fn cost_bytes(answer: &Answer) -> usize {
    size_with(answer, KEY_COST_BYTES)
}

/// Size of the keys and values in an answer to a read or a watch.
pub fn content_bytes(answer: &Answer) -> usize {
    size_with(answer, 0)
}

fn size_with(answer: &Answer, per_key: usize) -> usize {
    let of_item = |item: &Item| per_key + item.key.len() + item.value.len();
    let of_state = |state: &Option<State>| state.as_ref().map_or(0, |state| state.value.len());
    match answer {
        Answer::Value { item, .. } => item.as_ref().map_or(0, of_item),
        Answer::Items { items, .. } => items.iter().map(of_item).sum(),
        Answer::Changes { changes, .. } => changes
            .iter()
            .map(|change| per_key + change.key.len() + of_state(&change.current) + of_state(&change.previous))
            .sum(),
        _ => 0,
    }
}

/// The number of items for this limit of a client. Zero means as many as one page can hold.
fn items_max(limit: u32) -> usize {
    match limit as usize {
        0 => SCAN_ITEMS_MAX,
        limit => limit.min(SCAN_ITEMS_MAX),
    }
}

fn item(entry: &Entry, key_only: bool) -> Item {
    Item {
        key: entry.key().to_vec(),
        value: if key_only { Vec::new() } else { entry.value().to_vec() },
        revision: Index(entry.revision()),
        created: Index(entry.created()),
        version: entry.version(),
    }
}

/// The name and address of the leader, if the configuration has them (R112).
pub(crate) fn hint(config: &Config, leader: Option<NodeId>) -> Option<Hint> {
    let member = config.member(leader?)?;
    Some(Hint { id: member.id, name: member.name.clone(), address: member.address.clone() })
}

/// The answer to a request that the core has refused. It had no effect.
pub(crate) fn refused(config: &Config, refusal: Refusal) -> Refused {
    match refusal {
        Refusal::NotLeader { leader } => Refused::NotLeader { leader: hint(config, leader) },
        Refusal::Transferring { to } => Refused::Unavailable {
            because: format!("leadership is being handed over to {}", config.name_of(to)).into(),
        },
        Refusal::TooManyUncommitted { .. } => Refused::Busy,
        Refusal::NotATarget { node } => {
            Refused::Invalid { because: format!("{} cannot become the leader", config.name_of(node)).into() }
        }
        Refusal::NotHeard { node: Some(node) } => {
            Refused::Unavailable { because: format!("{} does not answer the leader", config.name_of(node)).into() }
        }
        Refusal::NotHeard { node: None } => {
            Refused::Unavailable { because: "no other voter is reachable and up to date".into() }
        }
        Refusal::Stopped => Refused::Unavailable { because: "this node has stopped".into() },
    }
}

/// The answer to a client that has asked for a change of members or settings.
pub(crate) fn change_outcome(config: &Config, outcome: ChangeOutcome) -> Answer {
    Answer::Refused(match outcome {
        ChangeOutcome::Committed { at } => {
            return Answer::Administered(AdministrationAnswer::Changed { at });
        }
        ChangeOutcome::Refused(ChangeRefusal::NotLeader { leader }) => {
            Refused::NotLeader { leader: hint(config, leader) }
        }
        ChangeOutcome::Refused(refusal) => {
            let because = refusal.map_nodes(|id| config.name_of(id)).to_string();
            Refused::Unchanged { problem: refusal.into(), because: because.into() }
        }
        ChangeOutcome::Busy => Refused::Busy,
        ChangeOutcome::Unknown => Refused::Unknown,
    })
}

/// The answer to a read that no quorum has confirmed. The client may repeat it.
pub(crate) fn read_failed(config: &Config, leader: Option<NodeId>, failure: ReadFailure) -> Refused {
    match failure {
        ReadFailure::NoLeader | ReadFailure::LostLeadership | ReadFailure::TermChanged => {
            Refused::NotLeader { leader: hint(config, leader) }
        }
        ReadFailure::TooManyReads => Refused::Busy,
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{CommandRef, OperationRef, UpdateRef};
    use raftctl_raft::{Member, StorageId};

    use super::*;

    fn config() -> Config {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("node-{id}"),
            address: format!("10.0.0.{id}:7001"),
            storage: StorageId(1),
        };
        Config::of(vec![member(1), member(2)], Vec::new())
    }

    #[test]
    fn refusals_have_the_names_of_members() {
        let hint = Hint { id: NodeId(2), name: "node-2".to_owned(), address: "10.0.0.2:7001".to_owned() };
        let not_leader = |leader| refused(&config(), Refusal::NotLeader { leader });
        assert_eq!(not_leader(Some(NodeId(2))), Refused::NotLeader { leader: Some(hint) });
        assert_eq!(not_leader(Some(NodeId(9))), Refused::NotLeader { leader: None }, "an unknown node has no address");
        assert_eq!(not_leader(None), Refused::NotLeader { leader: None });
        assert_eq!(
            refused(&config(), Refusal::Transferring { to: NodeId(2) }),
            Refused::Unavailable { because: "leadership is being handed over to node-2".into() }
        );
    }

    #[test]
    fn a_limit_of_zero_means_a_full_page_and_higher_limits_are_lowered_to_it() {
        assert_eq!([items_max(0), items_max(7), items_max(u32::MAX)], [SCAN_ITEMS_MAX, 7, SCAN_ITEMS_MAX]);
    }

    #[test]
    fn a_scan_for_keys_only_returns_no_values() {
        let mut map = KeyValueMap::new(100);
        let put = CommandRef { key: b"k", operation: OperationRef::Put { value: b"v" } };
        map.apply(1, 0, &UpdateRef::Command(put));
        let scan = |keys_only| Query::Scan { prefix: Vec::new(), after: None, limit: 0, keys_only };
        let expected = |value: &[u8]| Answer::Items {
            items: vec![Item {
                key: b"k".to_vec(),
                value: value.to_vec(),
                revision: Index(1),
                created: Index(1),
                version: 1,
            }],
            more: false,
            at: Index(4),
        };
        assert_eq!(answer_query(&map, &scan(false), Index(4)), expected(b"v"));
        assert_eq!(answer_query(&map, &scan(true), Index(4)), expected(b""));
    }
}
