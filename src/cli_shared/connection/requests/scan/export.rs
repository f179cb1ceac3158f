//! Prints the keys that a scan finds, in the format that the user has chosen.

use std::time::{Duration, Instant};

use raftctl_cluster::quoting::quoted;
use raftctl_cluster::spec::duration_text;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_inspect::text;
use raftctl_kv::api::Item;
use raftctl_kv::codec::text::values::{self, ItemView};
use raftctl_kv::state_machine::Entry;
use serde_json::Value;

use super::Args;
use crate::Context;
use crate::base::arguments::{OutputFormat, TTL_MAX, TTL_MIN};
use crate::connection::store;
use crate::terminal::output::{Printer, object, printable};
use crate::terminal::progress::Progress;
use crate::terminal::values::millis;
use crate::text::export_format::{
    self, INCOMPLETE_CAUSE, INCOMPLETE_COMMENT, INCOMPLETE_SCHEMA, ITEM_SCHEMA, UNKNOWN_TTL,
};
use crate::text::words::{counted_in_groups, took};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Table,
    Documents,
    Csv,
    Puts,
}

#[derive(serde::Serialize)]
struct Document {
    #[serde(flatten)]
    item: ItemView,
    #[serde(skip_serializing_if = "Option::is_none")]
    lease: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ttl_ms: Option<Value>,
}

/// The output of one scan. If it is dropped before `finish`, its last line says that it is incomplete.
pub(super) struct Export<'a> {
    printer: &'a Printer,
    arguments: &'a Args,
    format: Format,
    /// Hidden on a terminal, where the keys themselves show the progress.
    pub progress: Progress,
    began: Instant,
    pub key_count: u64,
    is_finished: bool,
}

impl<'a> Export<'a> {
    pub fn new(context: &'a Context, arguments: &'a Args) -> Export<'a> {
        let printer = &context.printer;
        let progress = if printer.stdout_is_terminal() {
            Progress::hidden()
        } else {
            Progress::of_items(context, "exporting", "keys", None).beside_stream(context)
        };
        let format = match printer.format() {
            _ if arguments.puts => Format::Puts,
            OutputFormat::Table => Format::Table,
            OutputFormat::Json | OutputFormat::Yaml => Format::Documents,
            OutputFormat::Csv => Format::Csv,
        };
        Export { printer, arguments, format, progress, began: Instant::now(), key_count: 0, is_finished: false }
    }

    /// Whether the output tells an import about leases and failures. The table has no place for them.
    pub fn is_for_import(&self) -> bool {
        self.format != Format::Table && !self.arguments.keys_only
    }

    pub fn print(&mut self, entry: &Entry, ttl_ms: Option<u64>) -> Result<(), Failure> {
        let (item, lease) = (&values::item_of(entry), entry.lease());
        self.begin()?;
        let Args { keys_only, base64, .. } = *self.arguments;
        let lease_text = (self.is_for_import() && !lease.is_none()).then(|| store::lease_text(lease));
        self.key_count += 1;
        let ttl =
            ttl_ms.filter(|_| lease_text.is_some()).map(|ttl_ms| Duration::from_millis(ttl_ms).clamp(TTL_MIN, TTL_MAX));
        let unknown = (lease_text.is_some() && !lease.is_holder_in(&item.key)).then_some(UNKNOWN_TTL);
        let as_text = |text: fn(Duration) -> String| ttl.map(text).or(unknown.map(str::to_owned));
        self.progress.set_done(self.key_count);
        match self.format {
            Format::Table => self.print_table_line(item),
            Format::Documents => {
                let item = ItemView::of(item, !keys_only, base64);
                let ttl_ms = ttl.map(|ttl| Value::from(millis(ttl))).or(unknown.map(Value::from));
                self.printer.item(ITEM_SCHEMA, &Document { item, lease: lease_text, ttl_ms })
            }
            Format::Csv => {
                let value = (!keys_only).then_some(&item.value[..]);
                self.printer.data_line(export_format::csv_row(
                    &item.key,
                    value,
                    &lease_text.unwrap_or_default(),
                    &as_text(|ttl| millis(ttl).to_string()).unwrap_or_default(),
                    base64,
                ))
            }
            Format::Puts if lease.is_holder_in(&item.key) => Ok(()),
            Format::Puts => self.printer.line(put_line(item, as_text(duration_text), base64)),
        }
    }

    /// The header waits for the first answer, so that a scan that fails at once does not look like one without keys.
    fn begin(&self) -> Result<(), Failure> {
        if self.format != Format::Csv || self.key_count > 0 {
            return Ok(());
        }
        // Excel recognizes UTF-8 only by a byte order mark.
        let mark = if self.printer.stdout_is_terminal() { "" } else { "\u{feff}" };
        self.printer.data_line(format_args!("{mark}{}", export_format::csv_header(!self.arguments.keys_only)))
    }

    fn print_table_line(&self, item: &Item) -> Result<(), Failure> {
        let shorten = self.printer.stdout_is_terminal();
        let text = |bytes| if self.arguments.base64 { values::encode_base64(bytes) } else { printable(bytes, shorten) };
        if self.arguments.keys_only {
            self.printer.line(text(&item.key))
        } else {
            self.printer.line_with(&format!("{}\t", text(&item.key)), &text(&item.value))
        }
    }

    pub fn finish(mut self) -> Result<Exit, Failure> {
        self.begin()?;
        self.is_finished = true;
        let was_shown = !self.progress.is_hidden();
        self.progress = Progress::hidden();
        if was_shown {
            let keys = counted_in_groups(self.key_count, "key");
            self.printer.message(format_args!("Exported {keys}{}.", took(self.began.elapsed())));
        }
        Ok(Exit::Done)
    }
}

impl Drop for Export<'_> {
    /// The next command of a pipe does not see the exit code of this one.
    fn drop(&mut self) {
        if self.is_finished || self.key_count == 0 || !self.is_for_import() || self.printer.stdout_is_terminal() {
            return;
        }
        // The scan reports its own failure, which may be that stdout is closed.
        let _ = match self.format {
            Format::Table => Ok(()),
            Format::Documents => self.printer.item(INCOMPLETE_SCHEMA, &object! { message: INCOMPLETE_CAUSE }),
            Format::Csv => self.printer.data_line(export_format::incomplete_csv_row()),
            Format::Puts => self.printer.data_line(INCOMPLETE_COMMENT),
        };
    }
}

/// The line with which `submit -` writes an item again, byte for byte.
fn put_line(item: &Item, ttl: Option<String>, base64: bool) -> String {
    let ttl = ttl.map_or_else(String::new, |ttl| format!("--ttl {ttl} "));
    let (texts, base64) = values::as_text(&[&item.key, &item.value], base64);
    let is_line = |text: &String| text.chars().all(text::is_plain);
    if base64 || !texts.iter().all(is_line) {
        let encoded = [&item.key, &item.value].map(|bytes| quoted(&values::encode_base64(bytes)));
        return format!("put {ttl}--base64 {}", encoded.join(" "));
    }
    let end_of_options = if texts.iter().any(|text| text.starts_with('-')) { "-- " } else { "" };
    format!("put {ttl}{end_of_options}{} {}", quoted(&texts[0]), quoted(&texts[1]))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use raftctl_client::DataRequest;
    use raftctl_kv::state_machine::{Command, Operation};
    use raftctl_raft::Index;

    use super::*;
    use crate::connection::requests::write::parse;

    fn item(key: &[u8], value: &[u8]) -> Item {
        Item { key: key.to_vec(), value: value.to_vec(), revision: Index(3), created: Index(3), version: 1 }
    }

    #[test]
    fn only_items_that_need_it_are_quoted_or_encoded() {
        assert_eq!(put_line(&item(b"user:1", b"green"), None, false), "put user:1 green");
        assert_eq!(put_line(&item(b"a b", b"it's"), None, false), r"put 'a b' 'it'\''s'");
        assert_eq!(put_line(&item(b"-k", b""), None, false), "put -- -k ''");
        assert_eq!(put_line(&item(b"k", b"a\nb"), None, false), "put --base64 aw== YQpi");
        assert_eq!(put_line(&item(b"k", b"v"), None, true), "put --base64 aw== dg==");
    }

    fn bytes() -> impl Strategy<Value = Vec<u8>> {
        let text = "[-#'\"\\\\ $`!a-c\r\n\t\u{feff}]{0,12}".prop_map(String::into_bytes);
        prop_oneof![text, any::<String>().prop_map(String::into_bytes), any::<Vec<u8>>()]
    }

    proptest! {
        #[test]
        fn scanned_keys_can_be_submitted_again_unchanged(key in bytes(), value in bytes()) {
            let line = put_line(&item(&key, &value), None, false);
            prop_assert!(!line.contains(['\n', '\r']), "{}", line);
            let write = parse::parse(line.as_bytes()).unwrap().unwrap();
            let put = Command { key, operation: Operation::Put { value } };
            prop_assert_eq!(write.request, DataRequest::write(put));
        }
    }
}
