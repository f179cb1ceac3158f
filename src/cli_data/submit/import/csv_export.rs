//! Reads the rows of `scan -o csv`, also after a spreadsheet has saved them again.

use raftctl_cli_shared::text::csv::unescaped;
use raftctl_cli_shared::text::export_format::{BASE64, ENCODING_COLUMN, INCOMPLETE, LEASE, TEXT};
use raftctl_inspect::text::printable;

use super::csv_records::Record;
use super::rows::{ReadError, Row, exported_lease};

/// The positions of the columns that an export has beside keys and values.
#[derive(Clone, Copy)]
pub struct ExportColumns {
    encoding: usize,
    lease: Option<usize>,
}

impl ExportColumns {
    /// None if this is not the header of an export.
    pub fn in_header(header: &Record) -> Option<ExportColumns> {
        let position =
            |wanted| header.fields.iter().position(|name| name.trim().replace(' ', "_").eq_ignore_ascii_case(wanted));
        Some(ExportColumns { encoding: position(ENCODING_COLUMN)?, lease: position(LEASE) })
    }

    pub fn contains(self, column: usize) -> bool {
        column == self.encoding || Some(column) == self.lease
    }

    /// Whether a person has added the row.
    pub fn is_added(self, fields: &[String]) -> bool {
        fields.get(self.encoding).is_none_or(|encoding| encoding.trim().is_empty())
    }

    pub fn marks_failure(self, fields: &[String]) -> bool {
        fields[self.encoding].trim() == INCOMPLETE
    }

    /// `key` and `value` are positions in `fields`.
    pub fn row(self, line: u64, fields: &[String], key: usize, value: usize) -> Result<Row, ReadError> {
        let is_base64 = match fields[self.encoding].trim().to_lowercase().as_str() {
            BASE64 => true,
            // A person has added the row.
            TEXT | "" => false,
            other => {
                let other = printable(other.as_bytes(), true);
                let cause = format!("{ENCODING_COLUMN} is `{other}`; this version knows `{TEXT}` and `{BASE64}`");
                return Err(ReadError::invalid(line, cause));
            }
        };
        // Carriage returns are exported as base64, so these come from a conversion of the line ends.
        let text = |at: usize| unescaped(&fields[at]).replace("\r\n", "\n");
        let lease = exported_lease(line, self.lease.map_or("", |at| unescaped(fields[at].trim())))?;
        Ok(Row { is_base64, lease, ..Row::new(line, text(key), text(value)) })
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use proptest::prelude::*;
    use raftctl_cli_shared::text::export_format::{csv_header, csv_row};

    use super::super::{DataArgs, DataFile};
    use crate::submit::InputFormat;

    fn bytes() -> impl Strategy<Value = Vec<u8>> {
        let signs = "[-=+@#'\",;|\\\\ 01.aé\n\t]{0,8}";
        let words = "(key|value|id|raftctl_encoding|incomplete|sep=|---|[,;|\t\n\r\u{feff}]){0,8}";
        prop_oneof![4 => prop_oneof![signs, words, any::<String>()].prop_map(String::into_bytes), 1 => any::<Vec<u8>>()]
    }

    proptest! {
        #[test]
        fn any_keys_and_values_are_exported_and_imported_unchanged(
            pairs in prop::collection::vec((bytes(), bytes()), 0..12),
            wants_base64 in prop::bool::weighted(0.1),
        ) {
            let mut file = tempfile::tempfile().unwrap();
            writeln!(file, "{}", csv_header(true)).unwrap();
            for (key, value) in &pairs {
                writeln!(file, "{}", csv_row(key, Some(value), "", "", wants_base64)).unwrap();
            }
            let arguments = DataArgs::default();
            let data = DataFile { name: String::new(), file, format: InputFormat::Csv, is_format_named: false, arguments, json_shape: std::sync::OnceLock::new() };
            let mut imported = Vec::new();
            let reading = data.read(&|_| true, &mut |row| {
                imported.push((row.key, row.value));
                Ok(())
            }).unwrap();
            prop_assert_eq!(imported, pairs);
            prop_assert!(reading.warnings.is_empty() && reading.ignored.is_empty(), "{:?}", reading);
        }
    }
}
