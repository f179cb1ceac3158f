//! Reads a bbolt file that may be damaged, cut or crafted by an attacker: every number in it is checked before it is
//! used, and a walk through a tree visits no more pages than the file has.

use std::io;

use super::{
    BUCKET_BYTES, ELEMENT_BYTES, KIND_BRANCH, KIND_LEAF, MAGIC, META_BYTES, META_SUMMED_BYTES, PAGE_HEAD_BYTES,
    VERSION, checksum,
};
pub(super) use crate::codec::record::{u32_at, u64_at};

/// Smallest and largest size of a page. If the first meta page is damaged, the size is unknown, and the reader looks
/// for the second one at each place that it may have.
const PAGE_BYTES_MIN: u64 = 1 << 10;
const PAGE_BYTES_MAX: u64 = 1 << 24;

/// Maximum size of a page with its overflow pages, in bytes: a leaf has at most four long values.
const CONTENT_BYTES_MAX: u64 = 1 << 26;

/// Maximum depth of a tree: a branch has at least two children.
const LEVELS_MAX: u32 = 40;

/// Reads up to `buffer.len()` bytes from an offset of the file; fewer only at its end.
pub type ReadAt<'a> = dyn Fn(&mut [u8], u64) -> io::Result<usize> + 'a;

/// Takes a key with its value.
pub type Visit<'a, E> = dyn FnMut(&[u8], &[u8]) -> Result<(), E> + 'a;

/// Buckets of keys with values, in a file or put together from several.
pub trait Buckets {
    /// Visits the keys of a bucket in their order; returns false if the bucket does not exist.
    ///
    /// # Errors
    /// The content is damaged, or `visit` has refused.
    fn visit<E: From<BoltError>>(&self, bucket: &str, visit: &mut Visit<'_, E>) -> Result<bool, E>;
}

impl Buckets for BoltReader<'_> {
    fn visit<E: From<BoltError>>(&self, bucket: &str, visit: &mut Visit<'_, E>) -> Result<bool, E> {
        BoltReader::visit(self, bucket, visit)
    }
}

/// Why a file cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum BoltError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("it does not begin like an etcd database")]
    Foreign,
    #[error("it is truncated: it has {have_bytes} bytes, but should have {should_bytes}")]
    Short { have_bytes: u64, should_bytes: u64 },
    #[error("page {page}: {explanation}")]
    Damaged { page: u64, explanation: String },
}

/// An open file.
#[derive(Clone, Copy)]
pub struct BoltReader<'a> {
    pub(super) read_at: &'a ReadAt<'a>,
    pub(super) page_bytes: u64,
    /// Number of pages that are in use or free.
    pub(super) pages: u64,
    pub(super) root: u64,
    /// Whether one of the two meta pages is damaged. If it was the newer one, this is the state before the newest.
    pub(super) may_be_older: bool,
}

/// The valid record of a meta page.
pub(super) struct Meta {
    pub page_bytes: u64,
    pub root: u64,
    pub pages: u64,
    pub transaction: u64,
}

/// A walk through one tree.
pub(super) struct Walk {
    /// Pages that may still be visited. More visits mean that a page was visited twice.
    pages_left: u64,
    last_key: Option<Vec<u8>>,
}

/// An element of a page.
pub(super) struct Element<'a> {
    /// The page of the child in an element of a branch, and the flags in an element of a leaf.
    pub number: u64,
    pub key: &'a [u8],
    pub value: &'a [u8],
}

impl<'a> Element<'a> {
    /// An element of a page of this kind; none if it reaches beyond the content.
    pub(super) fn of(content: &'a [u8], kind: u16, number: usize) -> Option<Element<'a>> {
        let at = PAGE_HEAD_BYTES + number * ELEMENT_BYTES;
        let head = content.get(at..at + ELEMENT_BYTES)?;
        let (position, key_bytes, value_bytes, number) = match kind {
            KIND_BRANCH => (u32_at(head, 0), u32_at(head, 4), 0, u64_at(head, 8)),
            _ => (u32_at(head, 4), u32_at(head, 8), u32_at(head, 12), u64::from(u32_at(head, 0))),
        };
        let key_at = at.checked_add(position as usize)?;
        let value_at = key_at.checked_add(key_bytes as usize)?;
        let value = content.get(value_at..value_at.checked_add(value_bytes as usize)?)?;
        Some(Element { number, key: &content[key_at..value_at], value })
    }
}

impl<'a> BoltReader<'a> {
    /// Reads the meta pages of a file of `length_bytes`.
    ///
    /// # Errors
    /// It is another kind of file, or too short.
    pub fn open(read_at: &'a ReadAt<'a>, length_bytes: u64) -> Result<BoltReader<'a>, BoltError> {
        let metas = Meta::find(read_at)?;
        let Meta { page_bytes, root, pages, .. } = *metas.first().ok_or(BoltError::Foreign)?;
        let should_bytes = pages.saturating_mul(page_bytes);
        if length_bytes < should_bytes {
            return Err(BoltError::Short { have_bytes: length_bytes, should_bytes });
        }
        Ok(BoltReader { read_at, page_bytes, pages, root, may_be_older: metas.len() < 2 })
    }

    /// Whether a meta page is damaged, so that this may be the state before the newest one.
    pub fn may_be_older(&self) -> bool {
        self.may_be_older
    }

    /// Visits the keys of a bucket in their order; returns false if the bucket does not exist.
    ///
    /// # Errors
    /// The file is damaged, or `visit` has refused.
    pub fn visit<E: From<BoltError>>(&self, bucket: &str, visit: &mut Visit<'_, E>) -> Result<bool, E> {
        let mut found = None;
        self.walk(self.root, &mut |key, value| {
            if key == bucket.as_bytes() {
                found = Some(value.to_vec());
            }
            Ok::<(), BoltError>(())
        })?;
        let Some(header) = found else { return Ok(false) };
        if header.len() < BUCKET_BYTES {
            return Err(damage(self.root, format!("bucket {bucket} has no header")).into());
        }
        match u64_at(&header, 0) {
            0 => {
                let mut walk = self.begin();
                for element in self.elements(self.root, &header[BUCKET_BYTES..], KIND_LEAF)? {
                    self.take(&mut walk, self.root, &element, visit)?;
                }
            }
            root => self.walk(root, visit)?,
        }
        Ok(true)
    }

    pub(super) fn begin(&self) -> Walk {
        Walk { pages_left: self.pages, last_key: None }
    }

    pub(super) fn walk<E: From<BoltError>>(&self, root: u64, visit: &mut Visit<'_, E>) -> Result<(), E> {
        self.descend(&mut self.begin(), root, LEVELS_MAX, visit)
    }

    fn descend<E: From<BoltError>>(
        &self,
        walk: &mut Walk,
        page: u64,
        levels_left: u32,
        visit: &mut Visit<'_, E>,
    ) -> Result<(), E> {
        let content = self.page(walk, page)?;
        if levels_left == 0 {
            return Err(damage(page, "the tree has too many levels").into());
        }
        match u16_at(&content, 8) {
            KIND_LEAF => {
                for element in self.elements(page, &content, KIND_LEAF)? {
                    self.take(walk, page, &element, visit)?;
                }
                Ok(())
            }
            KIND_BRANCH => {
                let children: Vec<u64> =
                    self.elements(page, &content, KIND_BRANCH)?.iter().map(|element| element.number).collect();
                // The content may be long, and further levels follow.
                drop(content);
                children.into_iter().try_for_each(|child| self.descend(walk, child, levels_left - 1, visit))
            }
            kind => Err(damage(page, format!("it has kind {kind}, which is not part of a tree")).into()),
        }
    }

    fn take<E: From<BoltError>>(
        &self,
        walk: &mut Walk,
        page: u64,
        element: &Element<'_>,
        visit: &mut Visit<'_, E>,
    ) -> Result<(), E> {
        if walk.last_key.as_deref().is_some_and(|last| last >= element.key) {
            return Err(damage(page, "its keys are not in order").into());
        }
        let last = walk.last_key.get_or_insert_default();
        last.clear();
        last.extend_from_slice(element.key);
        visit(element.key, element.value)
    }

    /// The whole content of a page, with its further pages.
    pub(super) fn page(&self, walk: &mut Walk, page: u64) -> Result<Vec<u8>, BoltError> {
        if page >= self.pages {
            return Err(damage(page, format!("the file has only {} pages", self.pages)));
        }
        let mut content = vec![0; usize::try_from(self.page_bytes).expect("pages are far below 4 GiB")];
        self.read(page, 0, &mut content)?;
        let (id, further) = (u64_at(&content, 0), u64::from(u32_at(&content, 12)));
        if id != page {
            return Err(damage(page, format!("it says that it is page {id}")));
        }
        let length_bytes = (further + 1).saturating_mul(self.page_bytes);
        if page + further >= self.pages || length_bytes > CONTENT_BYTES_MAX {
            return Err(damage(page, format!("it claims {further} further pages")));
        }
        walk.pages_left =
            walk.pages_left.checked_sub(further + 1).ok_or_else(|| damage(page, "its tree contains a page twice"))?;
        let first_bytes = content.len();
        content.resize(usize::try_from(length_bytes).expect("it is far below 4 GiB"), 0);
        self.read(page, first_bytes, &mut content[first_bytes..])?;
        Ok(content)
    }

    /// Fills `buffer` with the bytes from `at` on in a page.
    fn read(&self, page: u64, at: usize, buffer: &mut [u8]) -> Result<(), BoltError> {
        let have = (self.read_at)(buffer, page.saturating_mul(self.page_bytes).saturating_add(at as u64))?;
        if have < buffer.len() {
            return Err(damage(page, "the file ends within it"));
        }
        Ok(())
    }

    /// The elements of a page of this kind.
    pub(super) fn elements<'p>(&self, page: u64, content: &'p [u8], kind: u16) -> Result<Vec<Element<'p>>, BoltError> {
        if content.len() < PAGE_HEAD_BYTES || u16_at(content, 8) != kind {
            return Err(damage(page, "a bucket within it has no page"));
        }
        let elements: Option<Vec<Element<'p>>> =
            (0..usize::from(u16_at(content, 10))).map(|number| Element::of(content, kind, number)).collect();
        elements.ok_or_else(|| damage(page, "an element reaches beyond its end"))
    }
}

fn damage(page: u64, explanation: impl Into<String>) -> BoltError {
    BoltError::Damaged { page, explanation: explanation.into() }
}

impl Meta {
    /// The valid meta pages, the newest first.
    pub(super) fn find(read_at: &ReadAt<'_>) -> io::Result<Vec<Meta>> {
        let mut metas: Vec<Meta> = Meta::read(read_at, 0)?.into_iter().collect();
        let sizes = core::iter::successors(Some(PAGE_BYTES_MIN), |bytes| Some(bytes * 2));
        let second = match metas.first() {
            Some(first) => first.page_bytes..=first.page_bytes,
            None => PAGE_BYTES_MIN..=PAGE_BYTES_MAX,
        };
        for page_bytes in sizes.take_while(|bytes| *bytes <= PAGE_BYTES_MAX).filter(|bytes| second.contains(bytes)) {
            metas.extend(Meta::read(read_at, page_bytes)?.filter(|meta| meta.page_bytes == page_bytes));
        }
        metas.sort_by_key(|meta| core::cmp::Reverse(meta.transaction));
        Ok(metas)
    }

    /// Reads the meta page at `offset`; none if it is not one, or is damaged.
    fn read(read_at: &ReadAt<'_>, offset: u64) -> io::Result<Option<Meta>> {
        let mut page = [0; PAGE_HEAD_BYTES + META_BYTES];
        if read_at(&mut page, offset)? < page.len() {
            return Ok(None);
        }
        let meta = &page[PAGE_HEAD_BYTES..];
        let page_bytes = u64::from(u32_at(meta, 8));
        let is_valid = (u32_at(meta, 0), u32_at(meta, 4)) == (MAGIC, VERSION)
            && u64_at(meta, META_SUMMED_BYTES) == checksum(&meta[..META_SUMMED_BYTES])
            && page_bytes.is_power_of_two()
            && (PAGE_BYTES_MIN..=PAGE_BYTES_MAX).contains(&page_bytes);
        let (root, pages, transaction) = (u64_at(meta, 16), u64_at(meta, 40), u64_at(meta, 48));
        Ok(is_valid.then_some(Meta { page_bytes, root, pages, transaction }))
    }
}

pub(super) fn u16_at(bytes: &[u8], at: usize) -> u16 {
    u16::from_le_bytes(bytes[at..at + 2].try_into().expect("two bytes are two bytes"))
}
