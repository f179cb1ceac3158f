//! Keys as the tables of leases order them: by their bytes, the first 23 of which are compared as three numbers.
//!
//! A table compares keys far more often than it does anything else. Its tree has the start of every key, so
//! comparing short keys, or keys that differ early, follows no pointer and calls no function.

use core::cmp::Ordering;
use std::sync::Arc;

/// Number of the first bytes of a key that are stored in the tree itself.
const HEAD_BYTES: usize = 23;

/// Mark of a long key, stored where a short key has its length. It makes a long key greater than any short key with the
/// same head.
const LONG_MARK: u8 = u8::MAX;

#[derive(Clone, Debug)]
pub(super) struct Key {
    /// The first bytes of the key as big-endian numbers, padded with zeros. The last byte is the length of the key, or
    /// `LONG_MARK`. These numbers suffice to compare two keys unless both are long. If the padded bytes are equal, the
    /// longer key only has more zeros at its end, and the last byte makes it the greater one.
    head: [u64; 3],
    /// All bytes of a key that is longer than its head. Boxed, so that it takes one word in each key of the tree.
    long: Option<Arc<Box<[u8]>>>,
}

impl Key {
    pub(super) fn new(bytes: &[u8]) -> Key {
        let head_bytes = bytes.len().min(HEAD_BYTES);
        let is_long = bytes.len() > HEAD_BYTES;
        let mark = if is_long { LONG_MARK } else { u8::try_from(head_bytes).expect("a short length fits in a byte") };
        let head = &bytes[..head_bytes];
        let head = [word(head, 0), word(head, 8), word(head, 16) | u64::from(mark)];
        Key { head, long: is_long.then(|| Arc::new(Box::from(bytes))) }
    }

    /// All bytes of the key.
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        if let Some(long) = &self.long {
            return long.to_vec();
        }
        let head = self.head.map(u64::to_be_bytes).concat();
        let length = usize::from(head[HEAD_BYTES]);
        head[..length].to_vec()
    }

    /// Compares two keys with the same head: either both are long, or they are equal.
    #[cold]
    fn compare_long(&self, other: &Key) -> Ordering {
        self.long.cmp(&other.long)
    }
}

/// The eight bytes at `at` as a big-endian number, zeros where there are none.
#[inline]
fn word(bytes: &[u8], at: usize) -> u64 {
    match bytes.get(at..).and_then(<[u8]>::first_chunk) {
        Some(eight) => u64::from_be_bytes(*eight),
        None if at >= bytes.len() => 0,
        None => (at..at + 8).fold(0, |word, at| word << 8 | u64::from(bytes.get(at).copied().unwrap_or(0))),
    }
}

impl Ord for Key {
    #[inline]
    fn cmp(&self, other: &Key) -> Ordering {
        // Compared word by word, because the compiler makes a loop of a comparison of arrays.
        for (left, right) in [(self.head[0], other.head[0]), (self.head[1], other.head[1])] {
            if left != right {
                return left.cmp(&right);
            }
        }
        match self.head[2].cmp(&other.head[2]) {
            Ordering::Equal if self.long.is_some() => self.compare_long(other),
            order => order,
        }
    }
}

impl PartialOrd for Key {
    #[inline]
    fn partial_cmp(&self, other: &Key) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Key {
    #[inline]
    fn eq(&self, other: &Key) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Key {}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Keys of few different bytes, some longer than the head, so that many begin alike or end in zeros.
    fn any_key() -> impl Strategy<Value = Vec<u8>> {
        proptest::collection::vec(prop_oneof![Just(0), Just(1), Just(b'a'), Just(255)], 0..27)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(100))]
        #[test]
        fn keys_are_ordered_as_their_bytes_are(
            keys in proptest::collection::vec(any_key(), 6),
            shared in any_key(),
        ) {
            let longer = keys.iter().map(|key| [&shared[..], key].concat());
            let all: Vec<Vec<u8>> = keys.iter().cloned().chain(longer).collect();
            for left in &all {
                prop_assert_eq!(&Key::new(left).to_bytes(), left);
                for right in &all {
                    prop_assert_eq!(Key::new(left).cmp(&Key::new(right)), left.cmp(right));
                }
            }
        }
    }

    #[test]
    fn a_key_and_its_extension_by_zeros_differ() {
        for length in 0..26 {
            let (shorter, longer) = (vec![0; length], vec![0; length + 1]);
            assert_eq!(Key::new(&shorter).cmp(&Key::new(&longer)), Ordering::Less, "{length} zeros");
            assert_eq!(Key::new(&shorter), Key::new(&shorter));
        }
    }
}
