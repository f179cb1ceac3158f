//! The entries in key order: a copy-on-write B+ tree that leaves each key in its entry.
//!
//! A clone shares all nodes, and a change copies the shared nodes on its path. A leaf allocates little more than it
//! uses, so the memory for a key hardly depends on the order of insertions. The shape of the tree is no part of the
//! replicated state. A branch knows how many entries each child has, so a range is counted without a visit to it.

use core::ops::{Bound, Range, RangeBounds};

use triomphe::Arc;

use super::Entry;
use sorted::{Keyed, Sorted, common_length};

mod sorted;
#[cfg(test)]
mod tests;
mod verification;

/// Maximum number of entries or separators in a node. Larger nodes need less memory, but take longer to copy.
const ITEMS_MAX: usize = 63;

/// A node with fewer items is merged with a neighbour.
const ITEMS_MIN: usize = 12;

/// Size of the smallest part of a split. It is above `ITEMS_MIN`, so that the next removal does not undo the split.
const SPLIT_ITEMS_MIN: usize = 16;

#[derive(Clone, Debug)]
pub(super) struct Tree {
    root: Arc<Node>,
    len: usize,
}

#[derive(Clone, Debug)]
enum Node {
    Leaf(Sorted<Entry>),
    Branch(Branch),
}

#[derive(Clone, Debug)]
struct Branch {
    /// Separator `n` is greater than all keys of child `n`, and at most the first key of child `n + 1`.
    separators: Sorted<Separator>,
    children: Vec<Child>,
}

#[derive(Clone, Debug)]
struct Child {
    node: Arc<Node>,
    /// Number of entries below the node.
    count: usize,
}

/// A copy of the start of a key, never empty. Sharing the entry would keep its value in memory after a deletion.
type Separator = Arc<[u8]>;

/// The upper part of a node that was split, for its parent to adopt.
struct Split {
    separator: Separator,
    right: Arc<Node>,
}

enum Insertion {
    Replaced(Entry),
    Added,
    Overflowed(Split),
}

impl Keyed for Entry {
    #[inline]
    fn key(&self) -> &[u8] {
        Entry::key(self)
    }

    fn first_byte(&self) -> u8 {
        self.stored_bytes()[0]
    }
}

impl Keyed for Separator {
    #[inline]
    fn key(&self) -> &[u8] {
        self
    }

    fn first_byte(&self) -> u8 {
        self[0]
    }
}

impl Default for Tree {
    fn default() -> Tree {
        Tree { root: Arc::new(Node::Leaf(Sorted::new())), len: 0 }
    }
}

impl Tree {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<&Entry> {
        let (leaf, _) = self.leaf_of(key);
        leaf.prefetch_and_search(key).ok().map(|at| &leaf.items()[at])
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Entry> {
        self.range((Bound::Unbounded, Bound::Unbounded))
    }

    /// The entries within the bounds. Each leaf is looked up from the root, so the iterator allocates no stack.
    pub(super) fn range(&self, (start, end): (Bound<&[u8]>, Bound<&[u8]>)) -> impl Iterator<Item = &Entry> {
        let first = self.part_of_range(start, end);
        let parts = core::iter::successors(Some(first), move |(_, next)| {
            next.map(|next| self.part_of_range(Bound::Included(next), end))
        });
        parts.flat_map(|(entries, _)| entries)
    }

    /// As `range`, from the last entry to the first.
    pub(super) fn range_backwards(
        &self,
        bounds: (Bound<&[u8]>, Bound<&[u8]>),
    ) -> impl Iterator<Item = &Entry> + use<'_> {
        let mut left = self.ranks(bounds);
        let parts = core::iter::from_fn(move || {
            let (leaf, at) = self.leaf_of_rank(left.clone().next_back()?);
            let part = &leaf[(at + 1).saturating_sub(left.len())..=at];
            left.end -= part.len();
            Some(part)
        });
        parts.flat_map(|entries| entries.iter().rev())
    }

    /// The ranks of the entries within the bounds. The rank of an entry is the number of entries before it.
    pub(super) fn ranks(&self, (start, end): (Bound<&[u8]>, Bound<&[u8]>)) -> Range<usize> {
        let start = match start {
            Bound::Included(key) => self.rank(key, count_below),
            Bound::Excluded(key) => self.rank(key, count_up_to),
            Bound::Unbounded => 0,
        };
        let end = match end {
            Bound::Included(key) => self.rank(key, count_up_to),
            Bound::Excluded(key) => self.rank(key, count_below),
            Bound::Unbounded => self.len,
        };
        start..end.max(start)
    }

    /// The entry with this rank, which must be less than `len`.
    pub(super) fn nth(&self, rank: usize) -> &Entry {
        let (leaf, at) = self.leaf_of_rank(rank);
        &leaf[at]
    }

    /// Adds an entry, and returns the one that it replaces.
    pub(super) fn insert(&mut self, entry: &Entry) -> Option<Entry> {
        self.insert_with(entry.key(), |_| entry.clone())
    }

    /// As `insert`. `build` gets the present entry of the key, and must return one with the same key.
    #[inline]
    pub(super) fn insert_with(&mut self, key: &[u8], build: impl FnOnce(Option<&Entry>) -> Entry) -> Option<Entry> {
        match Arc::make_mut(&mut self.root).insert_with(key, build) {
            Insertion::Replaced(previous) => return Some(previous),
            Insertion::Added => {}
            Insertion::Overflowed(split) => {
                let mut root = Branch { separators: Sorted::new(), children: vec![Child::of(self.root.clone())] };
                root.adopt(0, split);
                self.root = Arc::new(Node::Branch(root));
            }
        }
        self.len += 1;
        None
    }

    pub(super) fn remove(&mut self, key: &[u8]) -> Option<Entry> {
        let entry = Arc::make_mut(&mut self.root).remove(key)?;
        self.len -= 1;
        if let Node::Branch(root) = &*self.root
            && let [only] = &root.children[..]
        {
            self.root = only.node.clone();
        }
        Some(entry)
    }

    /// The leaf in which a key belongs, and the separator before the next leaf.
    #[inline]
    fn leaf_of(&self, key: &[u8]) -> (&Sorted<Entry>, Option<&Separator>) {
        let mut node = &*self.root;
        let mut next = None;
        loop {
            match node {
                Node::Leaf(leaf) => return (leaf, next),
                Node::Branch(branch) => {
                    let at = count_up_to(&branch.separators, key);
                    next = branch.separators.items().get(at).or(next);
                    node = &branch.children[at].node;
                }
            }
        }
    }

    /// The number of entries before the leaf of a key, and of those that `in_leaf` counts there.
    fn rank(&self, key: &[u8], in_leaf: fn(&Sorted<Entry>, &[u8]) -> usize) -> usize {
        let (mut node, mut before) = (&*self.root, 0);
        loop {
            match node {
                Node::Leaf(leaf) => return before + in_leaf(leaf, key),
                Node::Branch(branch) => {
                    let at = count_up_to(&branch.separators, key);
                    before += branch.children[..at].iter().map(|child| child.count).sum::<usize>();
                    node = &branch.children[at].node;
                }
            }
        }
    }

    /// The leaf of the entry with this rank, and its position there.
    fn leaf_of_rank(&self, mut rank: usize) -> (&[Entry], usize) {
        let mut node = &*self.root;
        loop {
            match node {
                Node::Leaf(leaf) => return (leaf.items(), rank),
                Node::Branch(branch) => {
                    let mut at = 0;
                    while rank >= branch.children[at].count {
                        rank -= branch.children[at].count;
                        at += 1;
                    }
                    node = &branch.children[at].node;
                }
            }
        }
    }

    /// The entries of a range in its first leaf, and where the rest of the range starts.
    fn part_of_range(&self, start: Bound<&[u8]>, end: Bound<&[u8]>) -> (&[Entry], Option<&[u8]>) {
        let key = match start {
            Bound::Included(key) | Bound::Excluded(key) => key,
            Bound::Unbounded => &[],
        };
        let (leaf, next) = self.leaf_of(key);
        let from = if matches!(start, Bound::Excluded(_)) { count_up_to(leaf, key) } else { count_below(leaf, key) };
        let to = match end {
            Bound::Included(key) => count_up_to(leaf, key),
            Bound::Excluded(key) => count_below(leaf, key),
            Bound::Unbounded => leaf.items().len(),
        };
        let continues =
            |next: &&[u8]| to == leaf.items().len() && RangeBounds::<[u8]>::contains(&(Bound::Unbounded, end), *next);
        (leaf.items().get(from..to).unwrap_or_default(), next.map(Keyed::key).filter(continues))
    }
}

impl Child {
    fn of(node: Arc<Node>) -> Child {
        let count = match &*node {
            Node::Leaf(leaf) => leaf.items().len(),
            Node::Branch(branch) => branch.children.iter().map(|child| child.count).sum(),
        };
        Child { node, count }
    }
}

impl Node {
    fn len(&self) -> usize {
        match self {
            Node::Leaf(leaf) => leaf.items().len(),
            Node::Branch(branch) => branch.separators.items().len(),
        }
    }

    fn insert_with(&mut self, key: &[u8], build: impl FnOnce(Option<&Entry>) -> Entry) -> Insertion {
        let at = match self {
            Node::Leaf(leaf) => match leaf.prefetch_and_search(key) {
                Ok(at) => return Insertion::Replaced(leaf.replace(at, build(Some(&leaf.items()[at])))),
                Err(at) => {
                    leaf.insert(at, build(None));
                    at
                }
            },
            Node::Branch(branch) => {
                let at = count_up_to(&branch.separators, key);
                let child = &mut branch.children[at];
                match Arc::make_mut(&mut child.node).insert_with(key, build) {
                    replaced @ Insertion::Replaced(_) => return replaced,
                    Insertion::Added => child.count += 1,
                    Insertion::Overflowed(split) => branch.adopt(at, split),
                }
                at
            }
        };
        if self.len() <= ITEMS_MAX {
            return Insertion::Added;
        }
        // Ascending and descending keys leave larger nodes behind if the split is near the new item.
        Insertion::Overflowed(self.split(at.clamp(SPLIT_ITEMS_MIN, self.len() - SPLIT_ITEMS_MIN)))
    }

    fn remove(&mut self, key: &[u8]) -> Option<Entry> {
        match self {
            Node::Leaf(leaf) => leaf.prefetch_and_search(key).ok().map(|at| leaf.remove(at)),
            Node::Branch(branch) => {
                let at = count_up_to(&branch.separators, key);
                let child = &mut branch.children[at];
                let entry = Arc::make_mut(&mut child.node).remove(key)?;
                child.count -= 1;
                if child.node.len() < ITEMS_MIN {
                    branch.merge(at.saturating_sub(1));
                }
                Some(entry)
            }
        }
    }

    fn split(&mut self, at: usize) -> Split {
        match self {
            Node::Leaf(leaf) => {
                let first = leaf.items()[at].key();
                let separator = Arc::from(&first[..=common_length(leaf.items()[at - 1].key(), first)]);
                Split { separator, right: Arc::new(Node::Leaf(leaf.split_off(at))) }
            }
            Node::Branch(Branch { separators, children }) => {
                let separator = separators.remove(at);
                let right = Branch { separators: separators.split_off(at), children: children.split_off(at + 1) };
                children.shrink_to_fit();
                Split { separator, right: Arc::new(Node::Branch(right)) }
            }
        }
    }
}

impl Branch {
    /// Adds the part that was split off the child `at`.
    fn adopt(&mut self, at: usize, split: Split) {
        self.separators.insert(at, split.separator);
        self.children[at] = Child::of(self.children[at].node.clone());
        self.children.insert(at + 1, Child::of(split.right));
    }

    /// Merges the child `at` with the next one, and halves the result if it is too large.
    fn merge(&mut self, at: usize) {
        let separator = self.separators.remove(at);
        let right = self.children.remove(at + 1);
        self.children[at].count += right.count;
        let merged = Arc::make_mut(&mut self.children[at].node);
        match (&mut *merged, Arc::unwrap_or_clone(right.node)) {
            (Node::Leaf(left), Node::Leaf(right)) => left.append(right),
            (Node::Branch(left), Node::Branch(right)) => {
                left.separators.insert(left.separators.items().len(), separator);
                left.separators.append(right.separators);
                left.children.extend(right.children);
            }
            _ => unreachable!("all leaves have the same depth"),
        }
        if merged.len() > ITEMS_MAX {
            let split = merged.split(merged.len() / 2);
            self.adopt(at, split);
        }
    }
}

/// Number of items whose keys are less than `key`.
fn count_below<T: Keyed>(sorted: &Sorted<T>, key: &[u8]) -> usize {
    sorted.search(key).unwrap_or_else(|at| at)
}

/// Number of items whose keys are at most `key`.
#[inline]
fn count_up_to<T: Keyed>(sorted: &Sorted<T>, key: &[u8]) -> usize {
    match sorted.search(key) {
        Ok(at) => at + 1,
        Err(at) => at,
    }
}
