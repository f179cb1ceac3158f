//! Writes a bbolt file from its beginning to its end. The first page names the last one, so all pages are planned
//! first, from the lengths of keys and values alone.
//!
//! ```text
//! meta | meta | free list | leaves and branches of each bucket, the root of a tree last | the tree of buckets
//! ```
//!
//! No page is free, and each bucket has pages of its own, however small it is.

use core::ops::Range;

use bytes::BufMut;

use super::{
    ELEMENT_BYTES, IS_BUCKET, KIND_BRANCH, KIND_FREE_LIST, KIND_LEAF, KIND_META, MAGIC, META_SUMMED_BYTES,
    PAGE_HEAD_BYTES, VERSION, checksum,
};

/// Size of each page: that of files that etcd writes.
pub const PAGE_BYTES: usize = 4 * 1024;

/// Page of the free list; the pages of buckets follow.
const FREE_LIST: u64 = 2;

/// Number of the transaction that the file names as its newest one. Meta page 1 has it, and meta page 0 has the one
/// before.
const TRANSACTION: u64 = 1;

/// The content of a bucket: keys in rising order, each with a value.
pub trait Rows {
    fn count(&self) -> usize;

    /// Lengths of a key and its value.
    fn lengths(&self, row: usize) -> (usize, usize);

    fn put_key(&self, row: usize, out: &mut Vec<u8>);

    fn put_value(&self, row: usize, out: &mut Vec<u8>);
}

impl Rows for Vec<(Vec<u8>, Vec<u8>)> {
    fn count(&self) -> usize {
        self.len()
    }

    fn lengths(&self, row: usize) -> (usize, usize) {
        (self[row].0.len(), self[row].1.len())
    }

    fn put_key(&self, row: usize, out: &mut Vec<u8>) {
        out.extend_from_slice(&self[row].0);
    }

    fn put_value(&self, row: usize, out: &mut Vec<u8>) {
        out.extend_from_slice(&self[row].1);
    }
}

/// The plan of a file.
pub struct BoltWriter<'a> {
    buckets: Vec<(&'a dyn Rows, Tree)>,
    /// Names and roots of the buckets.
    names: Vec<(Vec<u8>, Vec<u8>)>,
    tree_of_names: Tree,
}

/// The pages of a tree, level by level from the leaves up.
struct Tree {
    levels: Vec<Vec<Page>>,
    /// The numbers of its pages.
    pages: Range<u64>,
}

/// A page. If its content is longer than one page, it continues in the pages after it.
#[derive(Clone, Copy)]
struct Page {
    id: u64,
    /// Its first row in a leaf, or its first child among the pages of the level below.
    first: usize,
    /// The row with its first key.
    row: usize,
}

impl<'a> BoltWriter<'a> {
    /// Plans a file with these buckets, whose names are in rising order.
    pub fn new(buckets: &[(&str, &'a dyn Rows)]) -> BoltWriter<'a> {
        let mut next = FREE_LIST + 1;
        let (mut planned, mut names) = (Vec::new(), Vec::new());
        for (name, rows) in buckets {
            let tree = Tree::plan(*rows, next);
            next = tree.pages.end;
            let header = [tree.root(), 0].map(u64::to_le_bytes).concat();
            names.push((name.as_bytes().to_vec(), header));
            planned.push((*rows, tree));
        }
        let tree_of_names = Tree::plan(&names, next);
        BoltWriter { buckets: planned, names, tree_of_names }
    }

    pub fn length_bytes(&self) -> u64 {
        self.tree_of_names.pages.end * PAGE_BYTES as u64
    }

    /// Passes the file to `emit` page by page, and stops at its first error.
    pub fn write<E>(&self, emit: &mut dyn FnMut(&[u8]) -> Result<(), E>) -> Result<(), E> {
        for id in [0, 1] {
            emit(&self.meta(id))?;
        }
        emit(&finish_page(page(FREE_LIST, KIND_FREE_LIST, 0)))?;
        for (rows, tree) in &self.buckets {
            tree.write(*rows, 0, emit)?;
        }
        self.tree_of_names.write(&self.names, IS_BUCKET, emit)
    }

    fn meta(&self, id: u64) -> Vec<u8> {
        let mut page = page(id, KIND_META, 0);
        let at = page.len();
        [MAGIC, VERSION, PAGE_BYTES as u32, 0].iter().for_each(|number| page.put_u32_le(*number));
        let transaction = TRANSACTION - 1 + id;
        [self.tree_of_names.root(), 0, FREE_LIST, self.tree_of_names.pages.end, transaction]
            .iter()
            .for_each(|number| page.put_u64_le(*number));
        let sum = checksum(&page[at..at + META_SUMMED_BYTES]);
        page.put_u64_le(sum);
        finish_page(page)
    }
}

impl Tree {
    /// Distributes rows over pages from `first_page` on.
    fn plan(rows: &dyn Rows, first_page: u64) -> Tree {
        let row_bytes = |row: usize| {
            let (key_bytes, value_bytes) = rows.lengths(row);
            ELEMENT_BYTES + key_bytes + value_bytes
        };
        let mut next = first_page;
        let mut levels = vec![fill(rows.count(), &mut next, row_bytes, |row| row)];
        while let Some(below) = levels.last().filter(|below| below.len() > 1) {
            let child_bytes = |child: usize| ELEMENT_BYTES + rows.lengths(below[child].row).0;
            let level = fill(below.len(), &mut next, child_bytes, |child| below[child].row);
            levels.push(level);
        }
        Tree { levels, pages: first_page..next }
    }

    fn root(&self) -> u64 {
        self.levels.last().and_then(|level| level.first()).expect("a tree has at least one page").id
    }

    fn write<E>(&self, rows: &dyn Rows, flags: u32, emit: &mut dyn FnMut(&[u8]) -> Result<(), E>) -> Result<(), E> {
        for (height, level) in self.levels.iter().enumerate() {
            let below = height.checked_sub(1).map(|below| &self.levels[below]);
            let count = below.map_or(rows.count(), Vec::len);
            for (at, Page { id, first, .. }) in level.iter().enumerate() {
                let end = level.get(at + 1).map_or(count, |next| next.first);
                emit(&match below {
                    None => leaf(*id, rows, *first..end, flags),
                    Some(below) => branch(*id, rows, &below[*first..end]),
                })?;
            }
        }
        Ok(())
    }
}

/// Distributes elements of these sizes over pages from `next` on, at least one page.
fn fill(
    count: usize,
    next: &mut u64,
    element_bytes: impl Fn(usize) -> usize,
    row_of: impl Fn(usize) -> usize,
) -> Vec<Page> {
    let mut pages = vec![Page { id: *next, first: 0, row: 0 }];
    let mut used_bytes = PAGE_HEAD_BYTES;
    let pages_of = |bytes: usize| bytes.div_ceil(PAGE_BYTES) as u64;
    for element in 0..count {
        let bytes = element_bytes(element);
        let is_first = used_bytes == PAGE_HEAD_BYTES;
        if !is_first && pages_of(used_bytes + bytes) > pages_of(used_bytes) {
            *next += pages_of(used_bytes);
            pages.push(Page { id: *next, first: element, row: row_of(element) });
            used_bytes = PAGE_HEAD_BYTES;
        }
        used_bytes += bytes;
    }
    *next += pages_of(used_bytes);
    pages
}

fn leaf(id: u64, rows: &dyn Rows, range: Range<usize>, flags: u32) -> Vec<u8> {
    let mut page = page(id, KIND_LEAF, range.len());
    let mut content_at = page.len() + range.len() * ELEMENT_BYTES;
    for row in range.clone() {
        let (key_bytes, value_bytes) = rows.lengths(row);
        let position = content_at - page.len();
        [flags as usize, position, key_bytes, value_bytes].iter().for_each(|number| page.put_u32_le(to_u32(*number)));
        content_at += key_bytes + value_bytes;
    }
    for row in range {
        rows.put_key(row, &mut page);
        rows.put_value(row, &mut page);
    }
    assert_eq!(page.len(), content_at, "a row has the lengths that it states");
    finish_page(page)
}

fn branch(id: u64, rows: &dyn Rows, children: &[Page]) -> Vec<u8> {
    let mut page = page(id, KIND_BRANCH, children.len());
    let mut content_at = page.len() + children.len() * ELEMENT_BYTES;
    for child in children {
        let key_bytes = rows.lengths(child.row).0;
        let position = content_at - page.len();
        [position, key_bytes].iter().for_each(|number| page.put_u32_le(to_u32(*number)));
        page.put_u64_le(child.id);
        content_at += key_bytes;
    }
    children.iter().for_each(|child| rows.put_key(child.row, &mut page));
    finish_page(page)
}

/// The head of a page; `finished` adds the number of pages in which the content continues.
fn page(id: u64, kind: u16, elements: usize) -> Vec<u8> {
    let mut page = Vec::with_capacity(PAGE_BYTES);
    page.put_u64_le(id);
    page.put_u16_le(kind);
    page.put_u16_le(u16::try_from(elements).expect("a page has few elements"));
    page.put_u32_le(0);
    page
}

/// Completes a page: states its length, and fills it up with zeros.
fn finish_page(mut page: Vec<u8>) -> Vec<u8> {
    let pages = page.len().div_ceil(PAGE_BYTES);
    page[12..PAGE_HEAD_BYTES].copy_from_slice(&to_u32(pages - 1).to_le_bytes());
    page.resize(pages * PAGE_BYTES, 0);
    page
}

fn to_u32(number: usize) -> u32 {
    u32::try_from(number).expect("keys and values are far below 4 GiB")
}
