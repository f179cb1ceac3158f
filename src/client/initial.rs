//! The keys that exist when a watch begins, read page by page. Changes that the pages already show are not reported
//! again.
//!
//! Each page is true as of an index of its own, and the watch begins after the index of the first page. So the watch
//! reports changes that later pages already show: `shows` finds them.

use raftctl_kv::api::{Answer, Item, KeyChange, Keys, Query, State};
use raftctl_raft::Index;

use crate::{ClientError, Reply};

/// Number of keys per page.
const PAGE_ITEMS: u32 = 1_000;

/// The pages that were read.
pub struct Initial {
    keys: Keys,
    /// For each page the last key that it covers, or none for the last page, and the index as of which the page is
    /// true.
    pages: Vec<(Option<Vec<u8>>, Index)>,
}

impl Initial {
    pub fn new(keys: Keys) -> Initial {
        Initial { keys, pages: Vec::new() }
    }

    /// The next query, and the index that the answering node must have reached; none when all was read.
    pub fn question(&self) -> Option<(Query, Index)> {
        let after = match self.pages.last() {
            Some((None, _)) => return None,
            Some((Some(last), _)) => Some(last.clone()),
            None => None,
        };
        let query = match &self.keys {
            Keys::One(key) => Query::Get { key: key.clone() },
            Keys::Prefix(prefix) => Query::Scan { prefix: prefix.clone(), after, limit: PAGE_ITEMS, keys_only: false },
        };
        Some((query, self.pages.last().map_or(Index(0), |(_, at)| *at)))
    }

    /// Takes the answer to `question`, and returns its keys, each as the change that wrote it.
    ///
    /// # Errors
    /// The reply does not answer a range query.
    pub fn take(&mut self, reply: Reply) -> Result<Vec<KeyChange>, ClientError> {
        let (items, last, at) = match reply.answer {
            Answer::Value { item, at } => (item.into_iter().collect::<Vec<Item>>(), None, at),
            Answer::Items { items, more, at } => {
                let last = items.last().filter(|_| more).map(|item| item.key.clone());
                (items, last, at)
            }
            _ => return Err(ClientError::Invalid { because: "a read got an unexpected response".into() }),
        };
        self.pages.push((last, at));
        Ok(items.into_iter().map(as_change).collect())
    }

    /// Index after which the watch begins.
    pub fn since(&self) -> Index {
        self.pages.first().map_or(Index(0), |(_, at)| *at)
    }

    /// Whether the pages already show this change.
    pub fn shows(&self, change: &KeyChange) -> bool {
        let is_before = |(last, _): &(Option<Vec<u8>>, Index)| last.as_ref().is_some_and(|last| *last < change.key);
        let page = self.pages.partition_point(is_before);
        self.pages.get(page).is_some_and(|(_, at)| change.revision <= *at)
    }
}

fn as_change(item: Item) -> KeyChange {
    let Item { key, value, revision, created, version } = item;
    KeyChange { revision, key, current: Some(State { value, revision, created, version }), previous: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn item(key: &str, revision: u64) -> Item {
        let revision = Index(revision);
        Item { key: key.into(), value: Vec::new(), revision, created: revision, version: 1 }
    }

    fn reply(answer: Answer) -> Reply {
        Reply { answer, node: "n1".to_owned() }
    }

    fn change(key: &str, revision: u64) -> KeyChange {
        KeyChange { revision: Index(revision), key: key.into(), current: None, previous: None }
    }

    #[test]
    fn a_change_between_two_pages_is_reported_for_the_first_and_shown_by_the_second() {
        let mut initial = Initial::new(Keys::Prefix(Vec::new()));
        assert_eq!(initial.question().expect("nothing was read").1, Index(0));
        let first = Answer::Items { items: vec![item("a", 3), item("c", 5)], more: true, at: Index(7) };
        assert_eq!(initial.take(reply(first)).expect("it is a page").len(), 2);
        let (query, at_least) = initial.question().expect("there is more");
        assert!(matches!(query, Query::Scan { after: Some(after), .. } if after == b"c"));
        assert_eq!(at_least, Index(7), "no page is older than the one before");
        let second = Answer::Items { items: vec![item("d", 8)], more: false, at: Index(9) };
        initial.take(reply(second)).expect("it is a page");
        assert!(initial.question().is_none());
        assert_eq!(initial.since(), Index(7));
        let reported = [("b", 8), ("c", 9), ("d", 10), ("z", 10)];
        let shown = [("c", 7), ("d", 8), ("z", 9)];
        assert!(reported.iter().all(|(key, revision)| !initial.shows(&change(key, *revision))));
        assert!(shown.iter().all(|(key, revision)| initial.shows(&change(key, *revision))));
    }
}
