//! Splits CSV into records, by the rules of RFC 4180.
//!
//! The crate `csv` accepts any quoting: after a quote that is never closed, it reads the rest of the file as one value.
//! An import must refuse that, and name the line.

use std::io::BufRead;

use super::rows::{Lines, ROW_BYTES_MAX, ReadError, without_end, without_mark};

/// Maximum number of columns, as in Excel.
pub const COLUMNS_MAX: usize = 16_384;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The line in which the record begins.
    pub line: u64,
    /// Ends with the first field beyond `COLUMNS_MAX`. That is no error yet, because the delimiter may be a guess.
    pub fields: Vec<String>,
    pub has_quotes: bool,
}

impl Record {
    pub fn check_width(&self) -> Result<(), ReadError> {
        match self.fields.len() > COLUMNS_MAX {
            true => Err(ReadError::invalid(self.line, format!("the row has more than {COLUMNS_MAX} columns"))),
            false => Ok(()),
        }
    }

    pub fn filled_count(&self) -> usize {
        self.fields.iter().filter(|field| !field.trim().is_empty()).count()
    }
}

pub struct Records<R> {
    lines: Lines<R>,
    delimiter: char,
    /// Whether blanks around a field only align the columns, as in files that people type.
    pub trims_blanks: bool,
}

impl<R: BufRead> Records<R> {
    pub fn new(reader: R, delimiter: char) -> Records<R> {
        Records { lines: Lines::new(reader), delimiter, trims_blanks: false }
    }

    /// Passes over all lines before this one, without looking at their quotes.
    pub fn skip_to(&mut self, line: u64) -> Result<(), ReadError> {
        while self.lines.number + 1 < line && self.lines.read()?.is_some() {}
        Ok(())
    }

    pub fn read(&mut self) -> Result<Option<Record>, ReadError> {
        let Some(mut text) = self.lines.read()? else { return Ok(None) };
        let mut record = Record { line: self.lines.number, fields: Vec::new(), has_quotes: false };
        let mut at = text.len() - without_mark(&text).len();
        let mut size_bytes = 0;
        loop {
            let start = self.without_padding(&text[at..]);
            let is_quoted = start.starts_with('"');
            if is_quoted {
                record.has_quotes = true;
                at = text.len() - start.len() + 1;
                record.fields.push(self.quoted_field(&mut text, &mut at, record.line)?);
            }
            let rest = without_end(&text[at..]);
            let (field, is_last) = rest.split_once(self.delimiter).map_or((rest, true), |(field, _)| (field, false));
            if !is_quoted {
                record.fields.push(if self.trims_blanks { field.trim_matches(' ') } else { field }.to_owned());
            } else if !field.trim_matches(' ').is_empty() {
                let column = record.fields.len();
                let cause =
                    format!("column {column} goes on after its closing quote; write a quote in a value as \"\"");
                return Err(ReadError::invalid(record.line, cause));
            }
            size_bytes += record.fields.last().map_or(0, String::len);
            if size_bytes > ROW_BYTES_MAX {
                return Err(ReadError::too_long(record.line));
            }
            if is_last || record.fields.len() > COLUMNS_MAX {
                return Ok(Some(record));
            }
            at += field.len() + self.delimiter.len_utf8();
        }
    }

    fn without_padding<'a>(&self, text: &'a str) -> &'a str {
        if self.trims_blanks { text.trim_start_matches(' ') } else { text }
    }

    /// Reads from `at` to the closing quote. If that is in a later line, `text` becomes that line.
    fn quoted_field(&mut self, text: &mut String, at: &mut usize, first_line: u64) -> Result<String, ReadError> {
        let mut field = String::new();
        loop {
            let Some(length) = text[*at..].find('"') else {
                field.push_str(&text[*at..]);
                if field.len() > ROW_BYTES_MAX {
                    return Err(ReadError::too_long(first_line));
                }
                *text = self.lines.read()?.ok_or_else(|| ReadError::invalid(first_line, "a quote is not closed"))?;
                *at = 0;
                continue;
            };
            field.push_str(&text[*at..*at + length]);
            *at += length + 1;
            if !text[*at..].starts_with('"') {
                return Ok(field);
            }
            field.push('"');
            *at += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn read_all(text: &str) -> Result<Vec<Vec<String>>, ReadError> {
        let mut records = Records::new(text.as_bytes(), ',');
        std::iter::from_fn(|| records.read().transpose()).map(|record| Ok(record?.fields)).collect()
    }

    proptest! {
        #[test]
        fn what_a_spreadsheet_writes_is_read_unchanged(
            table in prop::collection::vec(prop::collection::vec("[a-bé,;\" \r\n]{0,6}", 1..4), 1..4),
            line_end in "\r?\n",
        ) {
            let quoted = |field: &String| {
                if field.contains([',', '"', '\r', '\n']) { format!("\"{}\"", field.replace('"', "\"\"")) } else { field.clone() }
            };
            let line = |row: &Vec<String>| row.iter().map(quoted).collect::<Vec<_>>().join(",") + &line_end;
            prop_assert_eq!(read_all(&table.iter().map(line).collect::<String>()).unwrap(), table);
        }

        #[test]
        fn no_text_makes_the_reader_panic(text in "[a\u{feff}é,\" \r\n]{0,20}") {
            let _ = read_all(&text);
        }
    }
}
