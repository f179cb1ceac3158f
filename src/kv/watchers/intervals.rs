//! An interval tree of keys: an AVL tree that is ordered by the bounds of its intervals, in which each node knows the
//! highest end below it. A search skips the subtrees that begin after its key or end before it.

use core::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The end of an interval. Later ends are greater.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum End {
    Before(Arc<[u8]>),
    Open,
}

/// Intervals, each with its watches. None is without a watch.
#[derive(Clone, Debug)]
pub(super) struct Intervals<W>(Option<Box<Node<W>>>);

#[derive(Clone, Debug)]
struct Node<W> {
    start: Box<[u8]>,
    end: End,
    watches: BTreeSet<W>,
    /// The highest end in this subtree.
    end_max: End,
    height: u8,
    children: [Intervals<W>; 2],
}

const LEFT: usize = 0;
const RIGHT: usize = 1;

impl End {
    fn is_after(&self, key: &[u8]) -> bool {
        match self {
            End::Before(end) => key < &end[..],
            End::Open => true,
        }
    }
}

impl<W> Default for Intervals<W> {
    fn default() -> Intervals<W> {
        Intervals(None)
    }
}

impl<W: Ord> Intervals<W> {
    pub(super) fn insert(&mut self, start: &[u8], end: End, watch: W) {
        let Some(node) = &mut self.0 else {
            let (start, watches, end_max) = (start.into(), BTreeSet::from([watch]), end.clone());
            self.0 = Some(Box::new(Node { start, end, watches, end_max, height: 1, children: Default::default() }));
            return;
        };
        match node.side_of(start, &end) {
            Some(side) => node.children[side].insert(start, end, watch),
            None => _ = node.watches.insert(watch),
        }
        self.balance();
    }

    pub(super) fn remove(&mut self, start: &[u8], end: &End, watch: &W) {
        let node = self.0.as_mut().expect("a watch that is removed was there");
        match node.side_of(start, end) {
            Some(side) => node.children[side].remove(start, end, watch),
            None => _ = node.watches.remove(watch),
        }
        if node.watches.is_empty() {
            let [left, mut right] = core::mem::take(&mut node.children);
            *self = match right.take_first() {
                Some(mut next) => {
                    next.children = [left, right];
                    Intervals(Some(next))
                }
                None => left,
            };
        }
        self.balance();
    }

    /// Visits the watches of each interval that contains the key, in the order of the intervals. Returns the number of
    /// nodes with which the key was compared.
    pub(super) fn each_containing<'a>(&'a self, key: &[u8], visit: &mut impl FnMut(&'a BTreeSet<W>)) -> usize {
        let (mut tree, mut compared) = (self, 0);
        while let Some(node) = &tree.0 {
            compared += 1;
            if key < &node.start[..] {
                tree = &node.children[LEFT];
                continue;
            }
            if !node.end_max.is_after(key) {
                break;
            }
            compared += node.children[LEFT].each_containing(key, visit);
            if node.end.is_after(key) {
                visit(&node.watches);
            }
            tree = &node.children[RIGHT];
        }
        compared
    }

    fn take_first(&mut self) -> Option<Box<Node<W>>> {
        if let Some(first) = self.0.as_mut()?.children[LEFT].take_first() {
            self.balance();
            return Some(first);
        }
        let mut first = self.0.take()?;
        *self = core::mem::take(&mut first.children[RIGHT]);
        Some(first)
    }

    fn height(&self) -> u8 {
        self.0.as_ref().map_or(0, |node| node.height)
    }

    /// Repairs the root after the height of a subtree has changed by at most one.
    fn balance(&mut self) {
        let Some(node) = &mut self.0 else { return };
        let is_too_high = |side: &usize| node.children[*side].height() > node.children[1 - side].height() + 1;
        let Some(side) = [LEFT, RIGHT].into_iter().find(is_too_high) else { return node.summarize() };
        let child = &mut node.children[side];
        if child.0.as_ref().is_some_and(|child| child.children[1 - side].height() > child.children[side].height()) {
            child.lift(1 - side);
        }
        self.lift(side);
    }

    /// Rotates the tree, so that this child becomes its root.
    fn lift(&mut self, side: usize) {
        let mut root = self.0.take().expect("a tree that is rotated has a root");
        let mut child = root.children[side].0.take().expect("the higher side has a node");
        root.children[side] = core::mem::take(&mut child.children[1 - side]);
        root.summarize();
        child.children[1 - side] = Intervals(Some(root));
        child.summarize();
        self.0 = Some(child);
    }

    /// Checks the balance and the summaries, and returns the height.
    #[cfg(test)]
    pub(super) fn check(&self) -> u8 {
        let Some(node) = &self.0 else { return 0 };
        let [left, right] = node.children.each_ref().map(Intervals::check);
        assert!(left.abs_diff(right) <= 1 && node.height == left.max(right) + 1 && !node.watches.is_empty());
        assert_eq!(&node.end_max, node.highest_end());
        node.height
    }
}

impl<W: Ord> Node<W> {
    /// The child below which an interval belongs; none for the interval of this node.
    fn side_of(&self, start: &[u8], end: &End) -> Option<usize> {
        match (start, end).cmp(&(&self.start[..], &self.end)) {
            Ordering::Less => Some(LEFT),
            Ordering::Equal => None,
            Ordering::Greater => Some(RIGHT),
        }
    }

    fn summarize(&mut self) {
        self.height = self.children[LEFT].height().max(self.children[RIGHT].height()) + 1;
        self.end_max = self.highest_end().clone();
    }

    fn highest_end(&self) -> &End {
        self.children.iter().flat_map(|child| &child.0).map(|child| &child.end_max).fold(&self.end, Ord::max)
    }
}
