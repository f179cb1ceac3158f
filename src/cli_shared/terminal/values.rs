//! Formats keys and values as text for commands.

use std::time::Duration;

use raftctl_diagnostic::Failure;
use raftctl_kv::codec::text::values::item_of;
pub use raftctl_kv::codec::text::values::{ItemView, as_text, encode_base64};
use raftctl_kv::state_machine::{Entry, KeyValueMap};
use serde::{Serialize, Serializer};

use crate::terminal::output::{Cell, Printer, printable};

pub fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Keys of a state with their values, as a table or as a list in a document. Each row is made when it is printed.
#[derive(Clone, Copy)]
pub struct Items<'a> {
    pub map: &'a KeyValueMap,
    pub is_wanted: &'a dyn Fn(&[u8]) -> bool,
    /// Whether the revisions are those of etcd, which are not the indexes of entries.
    pub has_etcd_revisions: bool,
}

impl<'a> Items<'a> {
    pub fn all(map: &'a KeyValueMap) -> Items<'a> {
        Items { map, is_wanted: &|_| true, has_etcd_revisions: false }
    }

    /// Any entry, with revisions like those of these items.
    pub fn view(self, entry: &Entry) -> ItemView {
        let (revision, created) = self.revisions(entry);
        ItemView { revision, created, ..view_of(entry) }
    }

    pub fn print_table(self, printer: &Printer) -> Result<(), Failure> {
        let shorten = printer.stdout_is_terminal();
        let rows = move || self.entries().map(move |entry| self.row(entry, shorten));
        printer.long_table(&["KEY", ">REVISION", ">CREATED", ">VERSION", "VALUE"], rows)
    }

    fn entries(self) -> impl Iterator<Item = &'a Entry> {
        self.map.entries().filter(move |entry| (self.is_wanted)(entry.key()))
    }

    fn row(self, entry: &Entry, shorten: bool) -> Vec<Cell> {
        let (revision, created) = self.revisions(entry);
        let [revision, created, version] = [revision, created, entry.version()].map(|number| number.to_string());
        let texts = [printable(entry.key(), shorten), revision, created, version, printable(entry.value(), shorten)];
        texts.map(Cell::from).into()
    }

    /// The revision that last changed the key, and the one that created it.
    fn revisions(self, entry: &Entry) -> (u64, u64) {
        let of_etcd = self.has_etcd_revisions.then(|| self.map.etcd_revisions().of_key(entry));
        of_etcd.map_or((entry.revision(), entry.created()), |revisions| (revisions.modified, revisions.created))
    }
}

impl Serialize for Items<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.entries().map(|entry| self.view(entry)))
    }
}

/// An entry of the key-value map, for output.
pub fn view_of(entry: &Entry) -> ItemView {
    ItemView::of(&item_of(entry), true, false)
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{SessionLimits, StateMachine};

    use super::*;

    #[test]
    fn a_table_shows_the_key_of_a_binary_value() {
        let mut machine = StateMachine::new(100, SessionLimits::default());
        machine.put(1, 1, b"photo", b"\xff\x00");
        let items = Items::all(machine.map());
        let entry = items.entries().next().unwrap();
        assert!(items.view(entry).base64, "the value is not UTF-8");
        assert_eq!(items.row(entry, false)[0].text, "photo");
    }
}
