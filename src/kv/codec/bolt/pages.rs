//! Reads what is left of a damaged file page by page, whether a tree still leads to a page or not.
//!
//! Old pages stay in the file until their space is used again. So a leaf that no tree reaches may be outdated, or may be
//! what a broken branch has lost. `reach` says which leaves belong to a tree, and which keys its broken parts had.

use std::io;

use super::read::{Element, Meta, ReadAt, u16_at, u32_at, u64_at};
use super::{
    BUCKET_BYTES, BoltError, BoltReader, IS_BUCKET, KIND_BRANCH, KIND_FREE_LIST, KIND_LEAF, KIND_META, PAGE_HEAD_BYTES,
};

/// Sizes of pages that are tried if both meta pages are damaged. They are those of the memory pages of computers.
const PAGE_BYTES_TRIED: [u64; 4] = [4 << 10, 16 << 10, 64 << 10, 8 << 10];

/// Bytes that are read at once to find pages.
const PART_BYTES: usize = 1 << 20;

/// Maximum depth of a tree that is followed.
const LEVELS_MAX: u32 = 40;

/// A page that can be understood by itself.
pub enum Found<'p> {
    Leaf(Leaf<'p>),
    /// The page of each child with its first key.
    Branch(Vec<(u64, &'p [u8])>),
}

pub struct Leaf<'p> {
    pub page: u64,
    /// The bucket whose only page this is; none if its page does not tell.
    pub bucket: Option<&'p [u8]>,
    pub rows: Vec<Row<'p>>,
    /// Whether all its rows can be read.
    pub is_whole: bool,
}

/// A key with its value, or a bucket with its header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row<'p> {
    pub key: &'p [u8],
    pub value: &'p [u8],
    pub is_bucket: bool,
    /// Whether a whole page of its value has only zeros, as if the disk had lost it.
    pub has_zero_page: bool,
}

/// How far a tree can be followed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reached {
    /// Pages of the leaves, in the order of their keys.
    pub leaves: Vec<u64>,
    pub lost: Vec<Lost>,
}

/// Keys of a tree that cannot be reached: from the first one on, before the second one. None means the end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lost {
    pub from: Vec<u8>,
    pub before: Option<Vec<u8>>,
}

impl<'a> BoltReader<'a> {
    /// Readers of a file that may be damaged or cut: one for each valid meta page, the newest state first. If there is
    /// none, the only reader has no trees, but still finds single pages.
    ///
    /// # Errors
    /// The file cannot be read, or has no pages.
    pub fn open_damaged(read_at: &'a ReadAt<'a>, length_bytes: u64) -> Result<Vec<BoltReader<'a>>, BoltError> {
        let metas = Meta::find(read_at)?;
        let pages_of = |page_bytes: u64| length_bytes.div_ceil(page_bytes);
        let of_meta = |meta: &Meta| {
            let Meta { page_bytes, root, pages, .. } = *meta;
            let pages = pages.max(pages_of(page_bytes));
            BoltReader { read_at, page_bytes, pages, root, may_be_older: metas.len() < 2 }
        };
        if !metas.is_empty() {
            return Ok(metas.iter().map(of_meta).collect());
        }
        for page_bytes in PAGE_BYTES_TRIED {
            let pages = pages_of(page_bytes);
            let reader = BoltReader { read_at, page_bytes, pages, root: 0, may_be_older: true };
            let mut count = 0;
            reader.scan(&mut |_| count += 1)?;
            if count > 0 {
                return Ok(vec![reader]);
            }
        }
        Err(BoltError::Foreign)
    }

    /// The same file with the tree of buckets at another page.
    #[must_use]
    pub fn at_root(&self, root: u64) -> BoltReader<'a> {
        BoltReader { root, ..*self }
    }

    /// Visits all leaves and branches in the file, in the order of their pages.
    ///
    /// # Errors
    /// The file cannot be read at all. A part with a read error is skipped.
    pub fn scan(&self, take: &mut dyn FnMut(Found<'_>)) -> Result<(), BoltError> {
        let page_bytes = usize::try_from(self.page_bytes).expect("pages are far below 4 GiB");
        let at_once = (PART_BYTES / page_bytes).max(1);
        let mut part = vec![0; at_once * page_bytes];
        for first in (0..self.pages).step_by(at_once) {
            let have = self.read_what_is_there(&mut part, first * self.page_bytes)?;
            if have == 0 {
                break;
            }
            for (page, content) in (first..).zip(part[..have].chunks(page_bytes)) {
                if content.len() < PAGE_HEAD_BYTES || u64_at(content, 0) != page {
                    continue;
                }
                match u32_at(content, 12) {
                    0 => take_page(page, content, page_bytes, take),
                    further => take_page(page, &self.whole(page, further.into())?, page_bytes, take),
                }
            }
        }
        Ok(())
    }

    /// Visits a single page, as `scan` does.
    ///
    /// # Errors
    /// As `scan`.
    pub fn visit_page(&self, page: u64, take: &mut dyn FnMut(Found<'_>)) -> Result<(), BoltError> {
        let mut head = [0; PAGE_HEAD_BYTES];
        let have = (self.read_at)(&mut head, page.saturating_mul(self.page_bytes))?;
        if have == head.len() && u64_at(&head, 0) == page {
            let page_bytes = usize::try_from(self.page_bytes).expect("pages are far below 4 GiB");
            take_page(page, &self.whole(page, u32_at(&head, 12).into())?, page_bytes, take);
        }
        Ok(())
    }

    /// Reads as many bytes as there are. A disk that fails in one place may still give the others, so pages with read
    /// errors count as zeros.
    fn read_what_is_there(&self, part: &mut [u8], offset: u64) -> io::Result<usize> {
        if let Ok(have) = (self.read_at)(part, offset) {
            return Ok(have);
        }
        let page_bytes = usize::try_from(self.page_bytes).expect("pages are far below 4 GiB");
        let mut have = 0;
        for (number, page) in part.chunks_mut(page_bytes).enumerate() {
            match (self.read_at)(page, offset + (number * page_bytes) as u64) {
                Ok(0) => break,
                Ok(length) => have += length,
                Err(_) => {
                    page.fill(0);
                    have += page.len();
                }
            }
        }
        Ok(have)
    }

    /// A page with its further pages, up to the first one that belongs to another page by now.
    fn whole(&self, page: u64, further: u64) -> Result<Vec<u8>, BoltError> {
        let mut content = Vec::new();
        for number in 0..=further.min(self.pages.saturating_sub(page)) {
            let begin = content.len();
            content.resize(begin + usize::try_from(self.page_bytes).expect("pages are far below 4 GiB"), 0);
            let have = self.read_what_is_there(&mut content[begin..], (page + number) * self.page_bytes)?;
            let is_other = number > 0 && is_head(&content[begin..begin + have], page + number);
            if is_other || have < content.len() - begin {
                content.truncate(begin);
                break;
            }
        }
        Ok(content)
    }

    /// Follows the tree of a bucket; none if the tree of buckets does not lead to it. A leaf counts as lost if `is_valid`
    /// refuses one of its rows.
    pub fn reach(&self, bucket: &str, is_valid: &dyn Fn(&[u8], &[u8]) -> bool) -> Option<Reached> {
        let mut found = None;
        // Buckets before a broken part are found.
        let _ = self.walk(self.root, &mut |key, value| {
            if key == bucket.as_bytes() && value.len() >= BUCKET_BYTES {
                found = Some(u64_at(value, 0));
            }
            Ok::<(), BoltError>(())
        });
        let mut reached = Reached::default();
        match found? {
            0 => reached.leaves.push(self.root),
            root => self.follow(root, Lost::default(), LEVELS_MAX, is_valid, &mut reached),
        }
        Some(reached)
    }

    /// Follows a page that should have the keys `within`.
    fn follow(
        &self,
        page: u64,
        within: Lost,
        levels_left: u32,
        is_valid: &dyn Fn(&[u8], &[u8]) -> bool,
        reached: &mut Reached,
    ) {
        let pages_left = self.pages.saturating_sub((reached.leaves.len() + reached.lost.len()) as u64);
        let content = self.page(&mut self.begin(), page).ok().filter(|_| levels_left > 0 && pages_left > 0);
        let Some(content) = content else { return reached.lost.push(within) };
        let kind = u16_at(&content, 8);
        let elements = self.elements(page, &content, kind).unwrap_or_default();
        let is_within = |element: &Element<'_>| {
            element.key >= &within.from[..] && within.before.as_deref().is_none_or(|before| element.key < before)
        };
        let is_whole =
            !elements.is_empty() && elements.iter().all(is_within) && elements.is_sorted_by_key(|one| one.key);
        match kind {
            // An empty leaf is the root of an empty bucket.
            KIND_LEAF if u16_at(&content, 10) == 0 => reached.leaves.push(page),
            KIND_LEAF if is_whole && elements.iter().all(|one| is_valid(one.key, one.value)) => {
                reached.leaves.push(page)
            }
            KIND_BRANCH if is_whole => {
                let keys: Vec<(u64, Vec<u8>)> =
                    elements.iter().map(|element| (element.number, element.key.to_vec())).collect();
                drop(content);
                for (at, (child, key)) in keys.iter().enumerate() {
                    let from = if at == 0 { within.from.clone() } else { key.clone() };
                    let before = keys.get(at + 1).map(|(_, next)| next.clone()).or_else(|| within.before.clone());
                    self.follow(*child, Lost { from, before }, levels_left - 1, is_valid, reached);
                }
            }
            _ => reached.lost.push(within),
        }
    }
}

/// Whether a page begins here.
fn is_head(content: &[u8], page: u64) -> bool {
    content.len() >= PAGE_HEAD_BYTES
        && u64_at(content, 0) == page
        && [KIND_BRANCH, KIND_LEAF, KIND_META, KIND_FREE_LIST].contains(&u16_at(content, 8))
}

/// Passes on what a page has. `content` may be longer than one page of `page_bytes`.
fn take_page(page: u64, content: &[u8], page_bytes: usize, take: &mut dyn FnMut(Found<'_>)) {
    if content.len() < PAGE_HEAD_BYTES {
        return;
    }
    match u16_at(content, 8) {
        KIND_LEAF => {
            let leaf = Leaf::of(page, None, content, page_bytes);
            let inner =
                leaf.rows.iter().filter(|row| row.is_bucket && row.value.len() > BUCKET_BYTES + PAGE_HEAD_BYTES);
            let inner: Vec<Row<'_>> = inner.filter(|row| u64_at(row.value, 0) == 0).copied().collect();
            take(Found::Leaf(leaf));
            for row in inner {
                take(Found::Leaf(Leaf::of(page, Some(row.key), &row.value[BUCKET_BYTES..], page_bytes)));
            }
        }
        KIND_BRANCH => {
            let count = usize::from(u16_at(content, 10));
            let elements = (0..count).map(|number| Element::of(content, KIND_BRANCH, number));
            let children: Option<Vec<(u64, &[u8])>> =
                elements.map(|found| found.map(|element| (element.number, element.key))).collect();
            if let Some(children) = children.filter(|children| children.is_sorted_by_key(|(_, key)| *key)) {
                take(Found::Branch(children));
            }
        }
        _ => {}
    }
}

impl<'p> Leaf<'p> {
    fn of(page: u64, bucket: Option<&'p [u8]>, content: &'p [u8], page_bytes: usize) -> Leaf<'p> {
        let count = usize::from(u16_at(content, 10));
        let zeros: Vec<&[u8]> =
            content.chunks(page_bytes).skip(1).filter(|page| page.iter().all(|byte| *byte == 0)).collect();
        let has_zero_page = |value: &[u8]| {
            let (begin, end) = (value.as_ptr().addr(), value.as_ptr().addr() + value.len());
            zeros.iter().any(|page| (begin..end).contains(&page.as_ptr().addr()))
        };
        let row = |element: Element<'p>| Row {
            key: element.key,
            value: element.value,
            is_bucket: element.number == u64::from(IS_BUCKET),
            has_zero_page: !zeros.is_empty() && has_zero_page(element.value),
        };
        let rows: Vec<Row<'p>> =
            (0..count).filter_map(|number| Element::of(content, KIND_LEAF, number)).map(row).collect();
        let is_whole = rows.len() == count && rows.is_sorted_by(|one, next| one.key < next.key);
        Leaf { page, bucket, rows, is_whole }
    }
}
