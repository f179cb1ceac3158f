//! A queue in which connections take turns, so that one with thousands of items delays another by a few of them.

use std::collections::{BTreeMap, VecDeque};

use raftctl_kv::api::ClientId;

#[derive(Clone, Debug)]
pub(super) struct RoundRobin<T> {
    /// None of these is empty.
    queues: BTreeMap<ClientId, VecDeque<T>>,
    turns: VecDeque<ClientId>,
    len: usize,
}

impl<T> Default for RoundRobin<T> {
    fn default() -> Self {
        RoundRobin { queues: BTreeMap::new(), turns: VecDeque::new(), len: 0 }
    }
}

impl<T> RoundRobin<T> {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.queues.values().flatten()
    }

    pub(super) fn push(&mut self, client: ClientId, item: T) {
        let queue = self.queues.entry(client).or_default();
        if queue.is_empty() {
            self.turns.push_back(client);
        }
        queue.push_back(item);
        self.len += 1;
    }

    pub(super) fn pop(&mut self) -> Option<T> {
        let mut first = None;
        self.pop_while(|item| {
            first = Some(item);
            false
        });
        first
    }

    /// Gives items of the next connection to `take`, until that returns false or the connection has no more.
    pub(super) fn pop_while(&mut self, mut take: impl FnMut(T) -> bool) {
        let Some(client) = self.turns.pop_front() else { return };
        let queue = self.queues.get_mut(&client).expect("only a client with items has a turn");
        while let Some(item) = queue.pop_front() {
            self.len -= 1;
            if !take(item) {
                break;
            }
        }
        if queue.is_empty() {
            self.queues.remove(&client);
        } else {
            self.turns.push_back(client);
        }
    }

    /// Puts `earlier` in front. The time for that does not depend on its length.
    pub(super) fn prepend(&mut self, earlier: RoundRobin<T>) {
        let mut later = core::mem::replace(self, earlier);
        for client in later.turns {
            for item in later.queues.remove(&client).unwrap_or_default() {
                self.push(client, item);
            }
        }
    }

    pub(super) fn drain(&mut self) -> impl Iterator<Item = T> {
        core::iter::from_fn(|| self.pop())
    }

    pub(super) fn forget(&mut self, client: ClientId) {
        if let Some(queue) = self.queues.remove(&client) {
            self.len -= queue.len();
            self.turns.retain(|other| *other != client);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_client_waits_for_one_item_of_each_other() {
        let mut queue = RoundRobin::default();
        for item in [10, 11, 12, 20, 30] {
            queue.push(ClientId(item / 10), item);
        }
        queue.forget(ClientId(2));
        assert_eq!(queue.drain().collect::<Vec<_>>(), [10, 30, 11, 12]);
        assert!(queue.is_empty());
    }

    #[test]
    fn a_client_that_gets_several_items_loses_its_turn() {
        let mut queue = RoundRobin::default();
        for item in [10, 20, 11, 12] {
            queue.push(ClientId(item / 10), item);
        }
        queue.pop_while(|item| item < 11);
        assert_eq!(queue.len(), 2);
        assert_eq!(queue.drain().collect::<Vec<_>>(), [20, 12]);
    }
}
