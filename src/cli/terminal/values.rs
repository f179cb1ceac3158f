//! Formats keys and values as text for commands.

use std::ffi::OsStr;
use std::time::Duration;

use raftctl_kv::codec::text::values::item_of;

use crate::base::arguments::bytes;
pub use raftctl_kv::codec::text::values::{ItemView, as_text, encode_base64};
use raftctl_kv::state_machine::Entry;

use crate::terminal::output::{Cell, Table, printable};

pub(crate) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// A table of keys with their values, revisions and versions.
pub(crate) fn table(items: &[ItemView], shorten: bool) -> Table {
    let mut table = Table::new(&["KEY", ">REVISION", ">CREATED", ">VERSION", "VALUE"]);
    for item in items {
        let text = |text: &str| {
            let bytes = bytes(OsStr::new(text), item.base64).expect("an item with this mark has base64");
            Cell::from(printable(&bytes, shorten))
        };
        table.row([
            text(&item.key),
            Cell::from(item.revision.to_string()),
            Cell::from(item.created.to_string()),
            Cell::from(item.version.to_string()),
            text(item.value.as_deref().unwrap_or_default()),
        ]);
    }
    table
}

/// An entry of the key-value map, for output.
pub(crate) fn view_of(entry: &Entry) -> ItemView {
    ItemView::of(&item_of(entry), true, false)
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::Item;
    use raftctl_raft::Index;

    use super::*;

    #[test]
    fn a_table_shows_the_key_of_a_binary_value() {
        let (revision, created) = (Index(3), Index(3));
        let item = Item { key: b"photo".to_vec(), value: b"\xff\x00".to_vec(), revision, created, version: 1 };
        let view = ItemView::of(&item, true, false);
        assert!(view.base64, "the value is not UTF-8");
        let text = table(&[view], false).render();
        assert!(text.lines().nth(1).unwrap().starts_with("photo "), "{text}");
    }
}
