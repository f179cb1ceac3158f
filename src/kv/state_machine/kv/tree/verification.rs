//! Walks a tree without searching in it, because a search relies on the parts that may be damaged.

use super::{Entry, Node, Tree};
use crate::state_machine::verification::Damage;

type CheckEntry<'a> = dyn FnMut(&Entry) -> Result<(), Damage> + 'a;

impl Tree {
    /// Checks each entry with `check`, and then that a search finds it.
    pub(in super::super) fn verify(&self, check: &mut CheckEntry<'_>) -> Result<(), Damage> {
        if self.root.verify(&[], None, check)? == self.len { Ok(()) } else { Err(Damage::KeyIndex) }
    }

    /// The entries of each leaf, in key order.
    pub(in super::super) fn leaves(&self) -> Vec<&[Entry]> {
        let mut leaves = Vec::new();
        let mut open = vec![&*self.root];
        while let Some(node) = open.pop() {
            match node {
                Node::Leaf(leaf) => leaves.push(leaf.items()),
                Node::Branch(branch) => open.extend(branch.children.iter().rev().map(|child| &*child.node)),
            }
        }
        leaves
    }
}

impl Node {
    /// Returns the number of entries. Their keys must be at least `start`, and less than `end`.
    fn verify(&self, start: &[u8], end: Option<&[u8]>, check: &mut CheckEntry<'_>) -> Result<usize, Damage> {
        match self {
            Node::Leaf(leaf) => {
                // These reads wait for memory together. The hashes would wait for one entry after the other.
                core::hint::black_box(leaf.items().iter().fold(0, |all, entry| all | entry.prefetch()));
                leaf.items().iter().try_for_each(&mut *check)?;
                if leaf.is_intact(start, end) { Ok(leaf.items().len()) } else { Err(Damage::KeyIndex) }
            }
            Node::Branch(branch) => {
                let separators = branch.separators.items();
                if !branch.separators.is_intact(start, end) || branch.children.len() != separators.len() + 1 {
                    return Err(Damage::KeyIndex);
                }
                let mut count = 0;
                for (at, child) in branch.children.iter().enumerate() {
                    let start = if at == 0 { start } else { &separators[at - 1] };
                    let end = separators.get(at).map(|separator| &**separator).or(end);
                    if child.node.verify(start, end, check)? != child.count {
                        return Err(Damage::KeyIndex);
                    }
                    count += child.count;
                }
                Ok(count)
            }
        }
    }
}
