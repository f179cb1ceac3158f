//! Finds the delimiter and the header of a table in its first records. Where there are two readings, the user chooses.

use std::cmp::Reverse;
use std::io::BufRead;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raftctl_cluster::quoting::quoted;
use raftctl_inspect::text::printable;

use super::csv_records::{Record, Records};
use super::rows::{Columns, Lines, NamedColumns, ReadError, without_end};

const DELIMITERS: [(char, &str); 4] = [(',', "commas"), (';', "semicolons"), ('\t', "tabs"), ('|', "vertical bars")];

/// Number of records from which the layout is recognized.
const SAMPLE_RECORDS: usize = 32;

/// The name that a first column without one gets. pandas and R write the labels of their rows there.
const INDEX: &str = "index";

/// The beginning of a file, split at one delimiter.
pub struct Sample {
    pub delimiter: char,
    /// The line at which the table begins.
    pub start_line: u64,
    /// The records that are not empty.
    records: Vec<Record>,
    /// The position of the first record that is not a title or a comment.
    first: usize,
    has_index: bool,
    has_valid_quotes: bool,
    /// Whether each line has one tab. The keys and values that `scan` prints may contain any other delimiter.
    may_be_scan: bool,
}

impl Sample {
    /// `open` returns the text from its beginning.
    pub fn of<R: BufRead>(
        open: &dyn Fn() -> Result<R, ReadError>,
        delimiter: Option<char>,
        named: NamedColumns<'_>,
    ) -> Result<Sample, ReadError> {
        let declared = declared_delimiter(open()?)?;
        let start_line = if declared.is_some() { 2 } else { 1 };
        let all = || DELIMITERS.map(|(sign, _)| sign).to_vec();
        let mut samples = Vec::new();
        for delimiter in delimiter.or(declared).map_or_else(all, |only| vec![only]) {
            let may_be_scan = delimiter == '\t' && has_one_tab_in_each_line(open()?)?;
            samples.extend(Sample::split(Records::new(open()?, delimiter), delimiter, start_line, may_be_scan)?);
        }
        // A wrong delimiter splits only some lines: a title, or values that happen to contain it.
        let rank = |sample: &Sample| {
            let has_header = named.choose(&names_in(sample.first())).is_ok();
            (sample.may_be_scan, has_header, sample.is_regular(), Reverse(sample.first().line))
        };
        let best = samples.iter().map(rank).max();
        samples.retain(|sample| Some(rank(sample)) == best);
        if let [one, other, ..] = &samples[..] {
            let cause =
                format!("both {} and {} could separate the columns", one.delimiter_name(), other.delimiter_name());
            let choice = |sample: &Sample| {
                let word =
                    if sample.delimiter == '\t' { "tab".to_owned() } else { quoted(&sample.delimiter.to_string()) };
                (sample.delimiter_name(), format!("--delimiter {word}"))
            };
            return Err(ReadError::Ambiguous {
                line: one.first().line,
                cause,
                choices: samples.iter().map(choice).collect(),
            });
        }
        let no_delimiter = "the table needs two columns, and no delimiter was found; --delimiter names one";
        let sample = samples.pop().ok_or_else(|| ReadError::invalid(start_line, no_delimiter))?;
        if sample.records.iter().take(sample.first + 2).any(is_rule) {
            let fix = "export it as CSV or JSON, for example with `psql --csv`";
            return Err(ReadError::Unsupported { cause: "it is a table that was drawn for people", fix });
        }
        Ok(sample)
    }

    /// None if the delimiter splits none of the first records.
    fn split(
        mut reader: Records<impl BufRead>,
        delimiter: char,
        start_line: u64,
        may_be_scan: bool,
    ) -> Result<Option<Sample>, ReadError> {
        reader.skip_to(start_line)?;
        let mut records: Vec<Record> = Vec::new();
        let mut has_valid_quotes = true;
        for _ in 0..SAMPLE_RECORDS {
            match reader.read() {
                Ok(Some(record)) if record.filled_count() == 0 => {}
                Ok(Some(record)) => records.push(record),
                Ok(None) => break,
                // With the right delimiter, the error is found again when the rows are read.
                Err(ReadError::Invalid { .. }) => {
                    has_valid_quotes &= records.iter().all(|record| record.fields.len() < 2)
                }
                Err(error) => return Err(error),
            }
        }
        let has_index = delimiter != '\t' && matches!(&records[..], [header, row, ..] if is_above_index(header, row));
        if has_index {
            INDEX.clone_into(&mut records[0].fields[0]);
        }
        let is_title = |record: &Record| record.filled_count() < 2 || is_comment(record);
        let first = records.iter().position(|record| !is_title(record));
        let first = first.or_else(|| records.iter().position(|record| record.fields.len() > 1));
        Ok(first.map(|first| Sample {
            delimiter,
            start_line,
            records,
            first,
            has_index,
            has_valid_quotes,
            may_be_scan,
        }))
    }

    /// The header, or the first row.
    pub fn first(&self) -> &Record {
        &self.records[self.first]
    }

    /// The first line above `first` that is not a comment.
    pub fn title_line(&self) -> Option<u64> {
        self.records[..self.first].iter().find(|record| !record.fields[0].starts_with('#')).map(|record| record.line)
    }

    /// The number of columns of a table without a header, not counting empty ones at the end.
    pub fn column_count(&self) -> usize {
        let rows = self.records.iter().filter(|record| record.fields.len() == self.first().fields.len());
        let last_filled =
            rows.filter_map(|record| record.fields.iter().rposition(|field| !field.trim().is_empty())).max();
        last_filled.unwrap_or(0).max(1) + 1
    }

    /// Whether a blank follows each delimiter, as in `key, value`. In a single row, blanks may belong to the values.
    pub fn is_padded(&self, has_header: bool) -> bool {
        let is_padded = |record: &Record| record.fields[1..].iter().all(|field| field.starts_with(' '));
        let may_be_padded =
            |record: &Record| record.fields.get(1).is_none_or(|field| field.is_empty() || field.starts_with(' '));
        is_padded(self.first()) && (has_header || self.records[self.first..].iter().all(may_be_padded))
    }

    pub fn delimiter_name(&self) -> &'static str {
        DELIMITERS.iter().find(|(sign, _)| *sign == self.delimiter).map_or("the named delimiter", |(_, name)| name)
    }

    fn is_regular(&self) -> bool {
        self.has_valid_quotes
            && self.records[self.first..].iter().all(|next| next.fields.len() == self.first().fields.len())
    }

    /// Whether the first record resembles those below it, although a cell could name the key, as in `Boise,ID,235000`.
    fn first_resembles_rows(&self, key_name: &str) -> bool {
        let cells: Vec<&str> = self.first().fields.iter().map(|cell| cell.trim()).collect();
        let rows = &self.records[self.first + 1..];
        let all_below = |at: usize, test: &dyn Fn(&str) -> bool| {
            !rows.is_empty() && rows.iter().all(|row| row.fields.get(at).is_some_and(|cell| test(cell.trim())))
        };
        let is_name = |(at, cell): (usize, &&str)| {
            let is_usual = ["name", "value"].iter().any(|name| cell.eq_ignore_ascii_case(name));
            is_usual || !cell.is_empty() && !is_number(cell) && all_below(at, &is_number)
        };
        if cells.iter().enumerate().any(is_name) {
            return false;
        }
        let key = cells.iter().position(|cell| *cell == key_name).expect("the key was chosen among the cells");
        // Idaho and Indonesia have this code.
        let is_code = match key_name {
            "ID" => all_below(key, &|cell| matches!(cell.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z'])),
            "id" => all_below(key, &|cell| matches!(cell.as_bytes(), [b'a'..=b'z', b'a'..=b'z'])),
            _ => false,
        };
        // After a first column `id`, numbers are usually years.
        is_code || key > 0 && cells.iter().any(|cell| is_number(cell))
    }

    /// Whether a third column only marks the rows that are base64. The manual of 0.4.0 advised such exports.
    pub fn has_base64_marks(&self) -> bool {
        let fits = |record: &Record| match &record.fields[..] {
            [key, value, mark] if mark.eq_ignore_ascii_case("true") => {
                let decoded: Result<Vec<_>, _> = [key, value].iter().map(|text| STANDARD.decode(text)).collect();
                decoded.is_ok_and(|pieces| pieces.iter().any(|bytes| std::str::from_utf8(bytes).is_err()))
            }
            [_, _, mark] => mark.is_empty(),
            _ => false,
        };
        self.column_count() == 3 && self.records.iter().all(fits)
    }

    /// The columns that the header offers; none if there is no header.
    pub fn columns(&self, named: NamedColumns<'_>) -> Result<Option<Columns>, ReadError> {
        let names = names_in(self.first());
        let is_named = named.key.is_some() || named.value.is_some();
        let is_header = is_named || self.has_index || names.len() > 2 || is_header_of_pair(&names);
        let index = NamedColumns { key: named.key.or(self.has_index.then_some(INDEX)), ..named };
        let (cause, option) = match named.choose(&names).or_else(|_| index.choose(&names)) {
            Ok(columns) if is_number(&columns.key) => {
                (format!("`{}` is a number, not a name", columns.key), "--key-column")
            }
            Ok(columns) if is_header && !is_named && !self.has_index && self.first_resembles_rows(&columns.key) => {
                let choices = vec![
                    ("a header", format!("--key-column {}", quoted(&columns.key))),
                    ("a file without a header", "--no-header".to_owned()),
                ];
                return Err(ReadError::Ambiguous { line: self.first().line, cause: header_or_row(&names), choices });
            }
            Ok(columns) if is_header => return Ok(Some(columns)),
            Err(missing) if is_header => missing,
            _ => (header_or_row(&names), "--key-column"),
        };
        if let Some(header) = self.records[self.first + 1..].iter().find(|record| is_usual_header(record)) {
            let cause = format!("line {} looks like the header; remove the lines above it", header.line);
            return Err(ReadError::invalid(self.first().line, cause));
        }
        let has_only_numbers = self.records.iter().all(|row| row.fields.get(1).is_some_and(|value| is_number(value)));
        if !is_header && has_only_numbers && !self.may_be_scan {
            return Ok(None);
        }
        let mut choices = Vec::new();
        if !is_header && self.may_be_scan {
            choices.push(("the output of `raftctl scan`", "--input-format scan".to_owned()));
        }
        // With a number in its first cell, the first record is a row, and naming a column of it would lose that row.
        let example =
            names.iter().find(|name| Some(**name) != named.key).filter(|_| !is_number(&self.first().fields[0]));
        choices.extend(
            example.map(|name| ("a header, and for example this column", format!("{option} {}", quoted(name)))),
        );
        if !is_named || choices.is_empty() {
            choices.push(("a file without a header", "--no-header".to_owned()));
        }
        Err(ReadError::Ambiguous { line: self.first().line, cause, choices })
    }
}

/// Excel reads, and some programs write, a first line such as `sep=;`.
fn declared_delimiter(text: impl BufRead) -> Result<Option<char>, ReadError> {
    let line = Lines::new(text).read()?.unwrap_or_default();
    let declared = without_end(&line).trim_matches('"').strip_prefix("sep=");
    Ok(declared.filter(|delimiter| delimiter.len() == 1).and_then(|delimiter| delimiter.chars().next()))
}

/// A tab inside double quotes does not count.
fn has_one_tab_in_each_line(text: impl BufRead) -> Result<bool, ReadError> {
    let mut lines = Lines::new(text);
    for _ in 0..SAMPLE_RECORDS {
        let Some(line) = lines.read()? else { break };
        let is_pair = |(key, value): (&str, &str)| key.matches('"').count().is_multiple_of(2) && !value.contains('\t');
        if !line.trim().is_empty() && !line.split_once('\t').is_some_and(is_pair) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn header_or_row(names: &[&str]) -> String {
    format!("`{}` could be a header, or the first row", printable(names.join("`, `").as_bytes(), true))
}

fn names_in(header: &Record) -> Vec<&str> {
    header.fields.iter().map(|name| name.trim()).filter(|name| !name.is_empty()).collect()
}

fn is_comment(record: &Record) -> bool {
    record.fields[0].starts_with("# ")
}

/// Whether a record is a line such as `----+----`.
fn is_rule(record: &Record) -> bool {
    let text = record.fields.concat();
    text.contains("---") && text.chars().all(|sign| "-+:| ".contains(sign))
}

fn is_number(text: &str) -> bool {
    text.trim().parse::<f64>().is_ok_and(f64::is_finite)
}

/// Whether only the first name of a header is missing, above a column that has values.
fn is_above_index(header: &Record, row: &Record) -> bool {
    let lacks_first_name = header.fields[0].is_empty() && header.filled_count() + 1 == header.fields.len();
    lacks_first_name && row.fields.len() == header.fields.len() && !row.fields[0].is_empty() && !is_usual_header(row)
}

/// In a pair such as `id,42` or `key,a8f3`, one name does not make a header.
fn is_header_of_pair(names: &[&str]) -> bool {
    let is = |name: &str, wanted: &str| name.eq_ignore_ascii_case(wanted);
    let is_word = |name: &str| name.chars().all(|sign| sign.is_alphabetic() || " _-".contains(sign));
    match names {
        [one, other] => is(one, "value") || is(other, "value") || (is(one, "id") || is(one, "_id")) && is_word(other),
        _ => false,
    }
}

fn is_usual_header(record: &Record) -> bool {
    let names = names_in(record);
    let has = |wanted: &str| names.iter().any(|name| name.eq_ignore_ascii_case(wanted));
    has("key") && has("value") || names.len() > 2 && names[0].eq_ignore_ascii_case("id")
}
