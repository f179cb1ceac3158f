//! Compares the tree and its old clones with `BTreeMap`, and bounds its memory.

use std::collections::BTreeMap;

use rapidhash::v3::rapidhash_v3;

use super::*;

type Model = BTreeMap<Vec<u8>, Entry>;

const KEYS: u64 = 8_000;

fn scramble(number: u64) -> u64 {
    rapidhash_v3(&number.to_le_bytes())
}

/// Counters; keys with equal heads; and keys that end in zeros, are empty, or are prefixes of each other.
fn key_of(family: u64, number: u64) -> Vec<u8> {
    let bits = scramble(number);
    let binary = || (0..bits % 20).map(|at| [0, 0, 8, 255][(bits >> (16 + 2 * at)) as usize % 4]);
    match family {
        0 => format!("bench/v/{number:012}").into_bytes(),
        1 => format!("/registry/pods/{}/a-long-common-name-{number}", number % 300).into_bytes(),
        2 => binary().collect(),
        3 => [0; 30].into_iter().chain(binary()).collect(),
        _ => key_of(number % 4, number),
    }
}

fn entry_of(key: &[u8], revision: u64) -> Entry {
    Entry::build(&mut Vec::new(), [1, revision, 1], key, b"")
}

/// Checks the sizes of nodes and the balance, and returns the height.
fn checked_height(node: &Node) -> usize {
    assert!(node.len() <= ITEMS_MAX);
    let Node::Branch(branch) = node else { return 1 };
    assert_eq!(branch.children.len(), node.len() + 1);
    assert!(branch.children.iter().all(|child| child.node.len() >= ITEMS_MIN));
    let heights: Vec<usize> = branch.children.iter().map(|child| checked_height(&child.node)).collect();
    assert!(heights.iter().all(|height| *height == heights[0]));
    heights[0] + 1
}

fn compare(tree: &Tree, model: &Model, mut any_key: impl FnMut() -> Vec<u8>) {
    assert_eq!(tree.len(), model.len());
    assert!(tree.iter().eq(model.values()));
    assert_eq!(tree.verify(&mut |_| Ok(())), Ok(()));
    let first = any_key();
    let last = any_key();
    for start in [Bound::Included(&first[..]), Bound::Excluded(&first[..]), Bound::Unbounded] {
        for end in [Bound::Included(&last[..]), Bound::Excluded(&last[..]), Bound::Unbounded] {
            let expected = model.values().filter(|entry| RangeBounds::<[u8]>::contains(&(start, end), entry.key()));
            assert!(tree.range((start, end)).eq(expected.clone()), "{start:?} to {end:?}");
            assert!(tree.range_backwards((start, end)).eq(expected.clone().rev()), "{start:?} to {end:?}");
            assert!(tree.ranks((start, end)).map(|rank| tree.nth(rank)).eq(expected), "{start:?} to {end:?}");
        }
    }
}

#[test]
fn the_tree_and_its_old_clones_agree_with_a_model_while_it_grows_and_shrinks() {
    for family in 0..5 {
        let mut seed = family << 32;
        let mut below = |limit: u64| {
            seed += 1;
            scramble(seed) % limit
        };
        let mut tree = Tree::default();
        let mut model = Model::new();
        let mut clones = Vec::new();
        for step in 0..6 * KEYS {
            let insertions_of_ten = [10, 8, 1, 0, 7, 0][(step / KEYS) as usize];
            // The last phase removes every key.
            let key = key_of(family, if step < 5 * KEYS { below(KEYS) } else { step % KEYS });
            let only = Bound::Included(&key[..]);
            assert_eq!(tree.get(&key), model.get(&key), "family {family}, step {step}");
            assert!(tree.range((only, only)).eq(model.get(&key)));
            let after = (Bound::Excluded(&key[..]), Bound::Unbounded);
            assert_eq!(tree.range(after).next(), model.range::<[u8], _>(after).next().map(|(_, entry)| entry));
            if below(10) < insertions_of_ten {
                let entry = entry_of(&key, step);
                assert_eq!(tree.insert(&entry), model.insert(key, entry));
            } else {
                assert_eq!(tree.remove(&key), model.remove(&key));
            }
            if below(3_000) == 0 {
                clones.push((tree.clone(), model.clone()));
            }
        }
        assert_eq!((tree.len(), tree.iter().count(), checked_height(&tree.root)), (0, 0, 1));
        assert_eq!(clones.iter().map(|(tree, _)| checked_height(&tree.root)).max(), Some(3));
        for (tree, model) in &clones {
            compare(tree, model, || key_of(family, below(KEYS)));
        }
    }
}

fn allocated_bytes(node: &Node) -> usize {
    let content = match node {
        Node::Leaf(leaf) => leaf.allocated_bytes(),
        Node::Branch(Branch { separators, children }) => {
            let keys: usize = separators.items().iter().map(|separator| separator.len()).sum();
            let below: usize = children.iter().map(|child| allocated_bytes(&child.node)).sum();
            separators.allocated_bytes() + keys + children.capacity() * size_of::<Child>() + below
        }
    };
    size_of::<Node>() + content
}

#[test]
fn a_key_takes_few_bytes_in_any_order_of_insertion_and_after_deletions() {
    let orders: [fn(u64) -> u64; 4] = [|at| at, |at| KEYS - at, |at| at % 20 * KEYS + at / 20, scramble];
    for order in orders {
        let key = |at| format!("/registry/pods/default/a-long-common-name-{:020}", order(at)).into_bytes();
        let mut tree = Tree::default();
        for at in 0..KEYS {
            tree.insert(&entry_of(&key(at), 1));
        }
        let filled = allocated_bytes(&tree.root) / tree.len();
        for at in (0..KEYS).filter(|at| !scramble(at + KEYS).is_multiple_of(10)) {
            assert!(tree.remove(&key(at)).is_some());
        }
        let thinned = allocated_bytes(&tree.root) / tree.len();
        // Thinned leaves are small, and keep room for up to 15 more entries.
        assert!(filled <= 35 && thinned <= 66, "{filled} bytes for each key, and {thinned} after deletions");
    }
}
