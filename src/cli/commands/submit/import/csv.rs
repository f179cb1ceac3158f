//! Reads tables as spreadsheets and people save them: finds the delimiter and the header, and makes a row of each
//! record. Where a file can be read in two ways, the user chooses.

use std::io::BufRead;

use raftctl_cluster::quoting::quoted;
use raftctl_inspect::text::printable;

use super::csv_records::{Record, Records};
use super::rows::{Columns, Lines, NamedColumns, ReadError, Reading, Row, Sink, without_end};
use crate::text::words::counted;

const DELIMITERS: [(char, &str); 4] = [(',', "commas"), (';', "semicolons"), ('\t', "tabs"), ('|', "vertical bars")];

/// Number of records from which the layout is recognized.
const SAMPLE_RECORDS: usize = 32;

#[derive(Clone, Copy, Debug, Default)]
pub struct Options<'a> {
    pub columns: NamedColumns<'a>,
    pub delimiter: Option<char>,
    pub has_no_header: bool,
}

/// The beginning of a file, split at one delimiter.
struct Sample {
    delimiter: char,
    /// The first record that is not a title or a comment.
    first: Record,
    /// Whether there is text above `first`.
    has_title: bool,
    /// Whether the records after `first` have as many fields.
    is_regular: bool,
}

/// Where the keys and values are.
struct Layout {
    /// The names of the columns; none without a header. A column without a name must be empty.
    names: Option<Vec<String>>,
    key: usize,
    /// None if the value is the whole row.
    value: Option<usize>,
}

/// `open` returns the text from its beginning.
pub fn read<R: BufRead>(
    open: &dyn Fn() -> Result<R, ReadError>,
    options: Options<'_>,
    sink: &mut Sink<'_>,
) -> Result<Reading, ReadError> {
    let declared = declared_delimiter(open()?)?;
    let first_line = if declared.is_some() { 2 } else { 1 };
    let sample = choose_sample(open, Options { delimiter: options.delimiter.or(declared), ..options }, first_line)?;
    let layout = layout_of(&sample, options)?;
    let mut records = Records::new(open()?, sample.delimiter);
    records.trims_blanks = is_padded(&sample.first);
    if layout.names.is_some() {
        records.skip_to(sample.first.line)?;
        records.read()?;
    } else {
        records.skip_to(first_line)?;
    }
    let mut reading = layout.reading(&sample);
    while let Some(record) = records.read()? {
        if record.filled_count() == 0 {
            continue;
        }
        if layout.is_header(&record) {
            reading.warn(record.line, "the row repeats the header, and is not imported");
            continue;
        }
        let row = layout.row_of(record)?;
        if row.key.trim_ascii() != row.key {
            reading.warn(row.line, "the key begins or ends with a blank");
        }
        sink(row)?;
    }
    Ok(reading)
}

/// Excel reads, and some programs write, a first line such as `sep=;`.
fn declared_delimiter(text: impl BufRead) -> Result<Option<char>, ReadError> {
    let line = Lines::new(text).read()?.unwrap_or_default();
    let declared = without_end(&line).trim_matches('"').strip_prefix("sep=");
    Ok(declared.filter(|delimiter| delimiter.len() == 1).and_then(|delimiter| delimiter.chars().next()))
}

fn choose_sample<R: BufRead>(
    open: &dyn Fn() -> Result<R, ReadError>,
    options: Options<'_>,
    first_line: u64,
) -> Result<Sample, ReadError> {
    let delimiters = options.delimiter.map_or_else(|| DELIMITERS.map(|(sign, _)| sign).to_vec(), |only| vec![only]);
    let mut samples = Vec::new();
    for delimiter in delimiters {
        let mut records = Records::new(open()?, delimiter);
        records.skip_to(first_line)?;
        samples.extend(sample_of(records, delimiter, options.columns)?);
    }
    // A wrong delimiter splits only some lines: a title, or values that happen to contain it.
    let has_header = |sample: &Sample| options.columns.choose(&names_in(&sample.first)).is_ok();
    let rank = |sample: &Sample| (has_header(sample), sample.is_regular, std::cmp::Reverse(sample.first.line));
    let best = samples.iter().map(rank).max();
    samples.retain(|sample| Some(rank(sample)) == best);
    if let [one, other, ..] = &samples[..] {
        let cause =
            format!("both {} and {} could separate the columns", name_of(one.delimiter), name_of(other.delimiter));
        let choice = |sample: &Sample| {
            let word = if sample.delimiter == '\t' { "tab".to_owned() } else { quoted(&sample.delimiter.to_string()) };
            (name_of(sample.delimiter), format!("--delimiter {word}"))
        };
        return Err(ReadError::Ambiguous {
            line: one.first.line,
            cause,
            choices: samples.iter().map(choice).collect(),
        });
    }
    samples.pop().ok_or_else(|| {
        ReadError::invalid(first_line, "the table needs two columns, and no delimiter was found; --delimiter names one")
    })
}

/// None if the delimiter splits none of the first records.
fn sample_of(
    mut records: Records<impl BufRead>,
    delimiter: char,
    columns: NamedColumns<'_>,
) -> Result<Option<Sample>, ReadError> {
    let mut found = Vec::new();
    let mut has_valid_quotes = true;
    for _ in 0..SAMPLE_RECORDS {
        match records.read() {
            Ok(Some(record)) if record.filled_count() == 0 => {}
            Ok(Some(record)) => found.push(record),
            Ok(None) => break,
            // With the right delimiter, the error is found again when the rows are read.
            Err(ReadError::Invalid { .. }) => has_valid_quotes &= found.iter().all(|record| record.fields.len() < 2),
            Err(error) => return Err(error),
        }
    }
    let is_title = |record: &Record| record.filled_count() < 2 || record.fields[0].starts_with("# ");
    // A title can contain the delimiter too, but then it has fewer cells than the header below it.
    let is_header_below_title = |at: &usize| {
        let is_shorter = |title: &Record| title.filled_count() < found[*at].filled_count();
        columns.choose(&names_in(&found[*at])).is_ok()
            && found[*at].filled_count() > 2
            && found[..*at].iter().all(is_shorter)
    };
    let first =
        (0..found.len()).find(is_header_below_title).or_else(|| found.iter().position(|record| !is_title(record)));
    let Some(first) = first.or_else(|| found.iter().position(|record| record.fields.len() > 1)) else {
        return Ok(None);
    };
    let is_regular =
        has_valid_quotes && found[first..].iter().all(|next| next.fields.len() == found[first].fields.len());
    Ok(Some(Sample { delimiter, first: found.swap_remove(first), has_title: first > 0, is_regular }))
}

fn layout_of(sample: &Sample, options: Options<'_>) -> Result<Layout, ReadError> {
    let first = &sample.first;
    let names = names_in(first);
    let without_header = Layout { names: None, key: 0, value: Some(1) };
    if options.has_no_header {
        return Ok(without_header);
    }
    let is_named = options.columns.key.is_some() || options.columns.value.is_some();
    // In a pair such as `id,42`, one name does not make a header.
    let is_header = is_named || names.len() != 2 || names.iter().any(|name| name.eq_ignore_ascii_case("value"));
    let (cause, option) = match options.columns.choose(&names) {
        Ok(columns) if is_header => return Layout::with_header(first, &columns),
        Err(missing) if is_header => missing,
        // `scan` separates with tabs too, and its backslashes are escapes.
        _ if sample.delimiter != '\t' && !sample.has_title && !names.iter().all(|name| can_be_name(name)) => {
            return Ok(without_header);
        }
        _ => (format!("`{}` could be a header, or the first row", preview(&names.join("`, `"))), "--key-column"),
    };
    let example = names.iter().find(|name| Some(**name) != options.columns.key).unwrap_or(&"NAME");
    let mut choices = vec![("a header, and for example this column", format!("{option} {}", quoted(example)))];
    if !is_named && names.len() <= 2 {
        choices.push(("a file without a header", "--no-header".to_owned()));
        if sample.delimiter == '\t' {
            choices.insert(0, ("the output of `raftctl scan`", "--input-format scan".to_owned()));
        }
    }
    Err(ReadError::Ambiguous { line: first.line, cause, choices })
}

fn preview(text: &str) -> String {
    printable(text.as_bytes(), true)
}

fn names_in(header: &Record) -> Vec<&str> {
    header.fields.iter().map(|name| name.trim()).filter(|name| !name.is_empty()).collect()
}

/// Numbers, addresses and JSON are values, and never the names of columns.
fn can_be_name(text: &str) -> bool {
    text.starts_with(char::is_alphabetic) && !text.contains([':', '@', '/', '\n'])
}

/// Whether a blank follows each delimiter, as in `key, value`.
fn is_padded(first: &Record) -> bool {
    first.fields[1..].iter().all(|field| field.starts_with(' '))
}

fn name_of(delimiter: char) -> &'static str {
    DELIMITERS.iter().find(|(sign, _)| *sign == delimiter).map_or("the named delimiter", |(_, name)| name)
}

impl Layout {
    fn with_header(header: &Record, columns: &Columns) -> Result<Layout, ReadError> {
        let names: Vec<String> = header.fields.iter().map(|name| name.trim().to_owned()).collect();
        let mut named = names.iter().enumerate().filter(|(_, name)| !name.is_empty());
        if let Some((_, name)) = named.find(|(at, name)| names[..*at].contains(name)) {
            return Err(ReadError::invalid(header.line, format!("two columns are called `{}`", preview(name))));
        }
        let position = |wanted: &String| names.iter().position(|name| name == wanted);
        let key = position(&columns.key).expect("the column was chosen among the names");
        let others: Vec<usize> = (0..names.len()).filter(|at| *at != key && !names[*at].is_empty()).collect();
        let only_other = others.first().copied().filter(|_| others.len() == 1);
        let value = columns.value.as_ref().and_then(position).or(only_other);
        Ok(Layout { names: Some(names), key, value })
    }

    fn reading(&self, sample: &Sample) -> Reading {
        let delimiters = name_of(sample.delimiter);
        let Some(names) = &self.names else { return Reading::of(format!("CSV with {delimiters} and no header")) };
        let mut reading = Reading::of(format!("CSV with {delimiters} and a header in line {}", sample.first.line));
        reading.columns = Some(Columns { key: names[self.key].clone(), value: self.value.map(|at| names[at].clone()) });
        for (at, name) in names.iter().enumerate() {
            if self.value.is_some_and(|value| at != value) && at != self.key && !name.is_empty() {
                reading.ignore(name);
            }
        }
        reading
    }

    /// Files that were joined repeat their header.
    fn is_header(&self, record: &Record) -> bool {
        self.names.as_ref() == Some(&record.fields)
    }

    fn row_of(&self, record: Record) -> Result<Row, ReadError> {
        let Record { line, mut fields } = record;
        let is_used =
            |at: usize| self.names.as_ref().map_or(at < 2, |names| names.get(at).is_some_and(|name| !name.is_empty()));
        let needed =
            self.names.as_ref().map_or(2, |names| names.iter().rposition(|name| !name.is_empty()).unwrap_or(0) + 1);
        if fields.len() < needed {
            let cause = format!("the row has {}, and needs {needed}", counted(fields.len(), "column"));
            return Err(ReadError::invalid(line, cause));
        }
        if let Some(extra) = (0..fields.len()).find(|at| !is_used(*at) && !fields[*at].trim().is_empty()) {
            let cause = format!(
                "column {} has `{}`, but no name in a header; a value that contains the delimiter needs double quotes",
                extra + 1,
                preview(&fields[extra])
            );
            return Err(ReadError::invalid(line, cause));
        }
        if fields[self.key].trim().is_empty() {
            return Err(ReadError::invalid(line, "the key is empty"));
        }
        let key = fields[self.key].clone();
        let value = match self.value {
            Some(at) => fields.swap_remove(at),
            None => as_json(self.names.as_deref().unwrap_or_default(), &fields),
        };
        Ok(Row::new(line, key, value))
    }
}

/// All values stay strings, because a table does not say whether `007` is a number.
fn as_json(names: &[String], fields: &[String]) -> String {
    let string = |text: &String| serde_json::to_string(text).expect("a string is valid JSON");
    let named = names.iter().zip(fields).filter(|(name, _)| !name.is_empty());
    let members: Vec<String> = named.map(|(name, field)| format!("{}:{}", string(name), string(field))).collect();
    format!("{{{}}}", members.join(","))
}

#[cfg(test)]
mod tests {
    use super::super::rows::found_by;
    use super::*;

    fn rows_with(text: &str, options: Options<'_>) -> String {
        found_by(|sink| read(&|| Ok(text.as_bytes()), options, sink))
    }

    fn rows(text: &str) -> String {
        rows_with(text, Options::default())
    }

    #[test]
    fn tables_are_read_as_people_save_them() {
        for (text, wanted) in [
            ("key,value\na,1\nb,\n", "2 a=1 | 3 b="),
            ("Value,Key\r\n1,a\r\n\r\n,\r\n2,b", "2 a=1 | 5 b=2"),
            ("key;value\na;1,5\nb;2,5\n", "2 a=1,5 | 3 b=2,5"),
            ("\"key\";\"value\"\n\"a\";\"x;\"\"y\"\"\nz\"\nb;2\n", "2 a=x;\"y\"\nz | 4 b=2"),
            ("sep=|\nkey|value\na|1,2\n", "3 a=1,2"),
            ("name\tvalue\npath\tC:\\new\n", "2 path=C:\\new"),
            ("Settings, March;;\n;;\nkey;value;\na;1;\n", "4 a=1"),
            ("# exported, by hand\nkey,value\na,1\n", "3 a=1"),
            ("Customers, March\nkey,value,note\na,1,x\n", "3 a=1"),
            ("key, value\na  , \"x, y\"\n", "2 a=x, y"),
            ("key,value\na, 1 \n", "2 a= 1 "),
            ("key,value,comment\na,1,first\n", "2 a=1"),
            ("key,value\na,1\n\u{feff}key,value\nb,2\n", "2 a=1 | 4 b=2"),
            ("id,name,zip\n7,\"A \"\"B\"\"\",007\n", r#"2 7={"id":"7","name":"A \"B\"","zip":"007"}"#),
            ("id,42\nb,2\n", "1 id=42 | 2 b=2"),
            ("key,value\n", ""),
        ] {
            assert_eq!(rows(text), wanted, "{text:?}");
        }
    }

    #[test]
    fn a_file_with_two_readings_is_not_guessed() {
        for (text, wanted) in [
            ("colour,green\nsize,large\n", "ambiguous line 1: --key-column colour or --no-header"),
            ("name,age,town\nann,7,Ulm\n", "ambiguous line 1: --key-column name"),
            ("a;1,5\nb;2,5\n", "ambiguous line 1: --delimiter , or --delimiter ';'"),
            ("a\t1\n", "ambiguous line 1: --input-format scan or --key-column a or --no-header"),
        ] {
            assert_eq!(rows(text), wanted, "{text:?}");
        }
        let text = "colour,green\nsize,large\n";
        assert_eq!(
            rows_with(text, Options { has_no_header: true, ..Options::default() }),
            "1 colour=green | 2 size=large"
        );
        let columns = NamedColumns { key: Some("green"), value: None };
        assert_eq!(rows_with(text, Options { columns, ..Options::default() }), "2 large=size");
    }

    #[test]
    fn a_bad_row_is_named_by_its_line() {
        for (text, wanted) in [
            ("key,value\na,\"x\ny\"\nb\n", "invalid line 4: the row has 1 column, and needs 2"),
            ("key,value\na,1\nb,1,5\n", "invalid line 3: column 3 has `5`"),
            ("key,value\na,\"1\nb,2\n", "invalid line 2: a quote is not closed"),
            ("key,value\na,\"5\" disk\"\n", "invalid line 2: column 2 goes on after its closing quote"),
            ("key,value\n,1\n", "invalid line 2: the key is empty"),
            ("id,a,a\n1,2,3\n", "invalid line 1: two columns are called `a`"),
            ("key\na\n", "invalid line 1: the table needs two columns"),
        ] {
            assert!(rows(text).starts_with(wanted), "{text:?}: {}", rows(text));
        }
    }
}
