//! Reads tables as spreadsheets and people save them, and makes a row of each record.

use std::collections::BTreeSet;
use std::io::BufRead;

use raftctl_cli_shared::text::csv::{looks_escaped, looks_truncated};
use raftctl_cli_shared::text::export_format::TTL;
use raftctl_cli_shared::text::words::counted;
use raftctl_inspect::text::printable;

use super::csv_export::ExportColumns;
use super::csv_records::{Record, Records};
use super::csv_sample::Sample;
use super::not_data;
use super::rows::{Columns, NamedColumns, ReadError, Reading, Row, Sink, ttl_in};

/// A byte order mark that was read in the wrong encoding.
const MARK_AS_LATIN_1: &str = "ï»¿";

/// What spreadsheets write before the sums of a table.
const TOTAL_LABELS: [&str; 8] =
    ["total", "totals", "grand total", "subtotal", "sum", "summe", "gesamt", "gesamtergebnis"];

#[derive(Clone, Copy, Debug, Default)]
pub struct Options<'a> {
    pub columns: NamedColumns<'a>,
    pub delimiter: Option<char>,
    pub has_no_header: bool,
}

/// Where the keys and values are.
struct Layout {
    /// The names of the columns, or their numbers if there is no header. A column without a name must be empty.
    names: Vec<String>,
    has_header: bool,
    key: usize,
    /// None if the value is the whole row.
    value: Option<usize>,
    ttl: Option<usize>,
    /// None unless `scan` has written the file.
    export: Option<ExportColumns>,
}

/// `open` returns the text from its beginning.
pub fn read<R: BufRead>(
    open: &dyn Fn() -> Result<R, ReadError>,
    options: Options<'_>,
    sink: &mut Sink<'_>,
) -> Result<Reading, ReadError> {
    let sample = Sample::of(open, options.delimiter, options.columns)?;
    sample.first().check_width()?;
    refuse_misread_export(&sample, options)?;
    let columns = if options.has_no_header { None } else { sample.columns(options.columns)? };
    let layout = match &columns {
        Some(columns) => Layout::with_header(sample.first(), columns)?,
        None => Layout::without_header(&sample, options.columns)?,
    };
    let mut reading = layout.reading(&sample);
    let mut records = Records::new(open()?, sample.delimiter);
    records.trims_blanks = sample.is_padded(layout.has_header);
    if columns.is_some() {
        records.skip_to(sample.first().line)?;
        records.read()?;
        sample.title_line().into_iter().for_each(|line| reading.warn(line, "text above the header is not imported"));
    } else {
        records.skip_to(sample.start_line)?;
    }
    if columns.is_none() && !options.has_no_header {
        reading.warn(sample.first().line, "this is taken for a row, not for a header; --no-header confirms that");
    }
    let names: Vec<&str> = layout.names.iter().map(String::as_str).collect();
    let may_refuse = not_data::may_refuse(&names) && !not_data::stores_whole_rows(options.columns, &names);
    let (mut row_count, mut total_line) = (0_u64, None);
    while let Some(record) = records.read()? {
        record.check_width()?;
        if record.filled_count() == 0 {
            continue;
        }
        if layout.is_header(&record) {
            reading.warn(record.line, "the row repeats the header, and is not imported");
            continue;
        }
        if record.fields.iter().any(|field| looks_truncated(field)) {
            reading.warn(record.line, "a cell is exactly as long as a spreadsheet allows, so its end may be cut off");
        }
        if may_refuse {
            let fields: Vec<_> = names.iter().copied().zip(record.fields.iter().map(String::as_str)).collect();
            not_data::refuse(record.line, &fields, options.columns)?;
        }
        row_count += 1;
        total_line = (row_count > 1 && layout.is_total(&record)).then_some(record.line);
        let has_quotes = record.has_quotes;
        let row = layout.row_of(record)?;
        if layout.export.is_none() {
            layout.doubts(&row, sample.delimiter, has_quotes).for_each(|doubt| reading.warn(row.line, doubt));
        }
        sink(row)?;
    }
    let cause = "the last row looks like the total of a spreadsheet; remove it, or move it up if it is a key";
    total_line.map_or(Ok(reading), |line| Err(ReadError::invalid(line, cause)))
}

/// Such an import would overwrite the exported keys with something other than their values.
fn refuse_misread_export(sample: &Sample, options: Options<'_>) -> Result<(), ReadError> {
    let is_export = ExportColumns::in_header(sample.first()).is_some();
    let has_values = options.columns.value.is_some()
        || sample.first().fields.iter().any(|name| name.trim().eq_ignore_ascii_case("value"));
    let (cause, fix) = if is_export && options.has_no_header {
        ("it is the output of `scan -o csv`, which has a header", "omit --no-header")
    } else if is_export && sample.first().fields[0].starts_with(MARK_AS_LATIN_1) {
        let cause = "a spreadsheet has read this export as Latin-1, which garbles all text that is not ASCII";
        (cause, "open the original export as UTF-8, and save it again")
    } else if is_export && !has_values {
        ("this output of `scan -o csv` has no column `value`", "export the keys again, without --keys-only")
    } else if options.columns.value.is_none() && sample.has_base64_marks() {
        let fix = "export the keys again with `scan -o csv`, or move the marked rows to a second file\n\
                   both files then need --no-header --value-column 2, and the second also --base64";
        ("its third column marks some rows as base64", fix)
    } else {
        return Ok(());
    };
    Err(ReadError::Unsupported { cause, fix })
}

fn preview(text: &str) -> String {
    printable(text.as_bytes(), true)
}

impl Layout {
    fn with_header(header: &Record, columns: &Columns) -> Result<Layout, ReadError> {
        let names: Vec<String> = header.fields.iter().map(|name| name.trim().to_owned()).collect();
        let mut seen = BTreeSet::new();
        if let Some(name) = names.iter().find(|name| !name.is_empty() && !seen.insert(name.as_str())) {
            return Err(ReadError::invalid(header.line, format!("two columns are called `{}`", preview(name))));
        }
        let layout = Layout { export: ExportColumns::in_header(header), ..Layout::of(names, true, columns) };
        if layout.export.is_some() && layout.value.is_none() {
            let cause = "this output of `scan -o csv` is read with another key".to_owned();
            let choices = vec![("its values", "--value-column value".to_owned())];
            return Err(ReadError::Ambiguous { line: header.line, cause, choices });
        }
        Ok(layout)
    }

    fn without_header(sample: &Sample, named: NamedColumns<'_>) -> Result<Layout, ReadError> {
        let names: Vec<String> = (1..=sample.column_count()).map(|number| number.to_string()).collect();
        let numbers: Vec<&str> = names.iter().map(String::as_str).collect();
        let columns = NamedColumns { key: named.key.or(Some("1")), ..named }.choose(&numbers);
        let columns = columns.map_err(|(cause, _)| {
            ReadError::invalid(sample.first().line, format!("without a header, columns have numbers; {cause}"))
        })?;
        Ok(Layout::of(names, false, &columns))
    }

    fn of(names: Vec<String>, has_header: bool, columns: &Columns) -> Layout {
        let position = |wanted: &String| names.iter().position(|name| name == wanted);
        let key = position(&columns.key).expect("the column was chosen among the names");
        let others: Vec<usize> = (0..names.len()).filter(|at| *at != key && !names[*at].is_empty()).collect();
        let only_other = others.first().copied().filter(|_| others.len() == 1);
        let value = columns.value.as_ref().and_then(position).or(only_other);
        let is_ttl = |at: &usize| names[*at].replace(' ', "_").eq_ignore_ascii_case(TTL);
        let ttl = others.into_iter().find(is_ttl).filter(|at| value.is_some_and(|value| value != *at));
        Layout { names, has_header, key, value, ttl, export: None }
    }

    fn reading(&self, sample: &Sample) -> Reading {
        let names = &self.names;
        let header =
            if self.has_header { format!("a header in line {}", sample.first().line) } else { "no header".to_owned() };
        let mut reading = match self.export {
            Some(_) => Reading::of("the output of `scan -o csv`"),
            None => Reading::of(format!("CSV with {} and {header}", sample.delimiter_name())),
        };
        reading.columns = Some(Columns { key: names[self.key].clone(), value: self.value.map(|at| names[at].clone()) });
        for (at, name) in names.iter().enumerate() {
            let is_read =
                at == self.key || Some(at) == self.ttl || self.export.is_some_and(|export| export.contains(at));
            if self.value.is_some_and(|value| at != value) && !is_read && !name.is_empty() {
                reading.ignore(name);
            }
        }
        reading
    }

    /// The reasons why a row of another program may not be read as it was meant.
    fn doubts(&self, row: &Row, delimiter: char, has_quotes: bool) -> impl Iterator<Item = &'static str> {
        let is_escaped =
            |bytes: &[u8]| bytes.first() == Some(&b'\'') && std::str::from_utf8(bytes).is_ok_and(looks_escaped);
        let doubts = [
            // Databases write these delimiters without any quoting, and spreadsheets write them with it.
            (
                has_quotes && !matches!(delimiter, ',' | ';'),
                "double quotes are read as in CSV: they are removed, and can enclose several lines; if they belong to \
                 the values, export CSV, as with `sqlite3 -csv` or `psql --csv`",
            ),
            (row.key.trim_ascii() != row.key, "the key begins or ends with a blank"),
            (
                delimiter == '\t' && row.value.contains(&b'\\') && self.value.is_some(),
                "backslashes are stored as they are, and are not read as escapes",
            ),
            (
                is_escaped(&row.key) || is_escaped(&row.value),
                "the leading apostrophe is stored; it is removed only in an export with the column raftctl_encoding",
            ),
        ];
        doubts.into_iter().filter_map(|(applies, doubt)| applies.then_some(doubt))
    }

    /// A key such as `total` in lower case comes from a program, not from a spreadsheet.
    fn is_total(&self, record: &Record) -> bool {
        let label = record.fields.get(self.key).map_or("", |key| key.trim().trim_end_matches(':'));
        self.export.is_none_or(|export| export.is_added(&record.fields))
            && label.starts_with(char::is_uppercase)
            && TOTAL_LABELS.iter().any(|total| label.eq_ignore_ascii_case(total))
    }

    /// Files that were joined repeat their header.
    fn is_header(&self, record: &Record) -> bool {
        self.has_header && self.names == record.fields
    }

    fn row_of(&self, record: Record) -> Result<Row, ReadError> {
        let Record { line, mut fields, .. } = record;
        let is_used = |at: usize| self.names.get(at).is_some_and(|name| !name.is_empty());
        let needed = self.names.iter().rposition(|name| !name.is_empty()).unwrap_or(0) + 1;
        if fields.len() < needed {
            let cause = format!("the row has {}, and needs {needed}", counted(fields.len(), "column"));
            return Err(ReadError::invalid(line, cause));
        }
        if let Some(extra) = (0..fields.len()).find(|at| !is_used(*at) && !fields[*at].trim().is_empty()) {
            let cause = format!(
                "column {} has `{}`; either that column needs a name in a header, or a value that contains the \
                 delimiter needs double quotes",
                extra + 1,
                preview(&fields[extra])
            );
            return Err(ReadError::invalid(line, cause));
        }
        if self.export.is_some_and(|export| export.marks_failure(&fields)) {
            return Err(ReadError::incomplete());
        }
        if fields[self.key].trim().is_empty() {
            return Err(ReadError::invalid(line, "the key is empty"));
        }
        let ttl = ttl_in(line, self.ttl.map_or("", |at| &fields[at]))?;
        if let Some((export, value)) = self.export.zip(self.value) {
            return Ok(Row { ttl, ..export.row(line, &fields, self.key, value)? });
        }
        let value = match self.value {
            Some(at) if at == self.key => fields[at].clone(),
            Some(at) => std::mem::take(&mut fields[at]),
            None => as_json(&self.names, &fields),
        };
        Ok(Row { ttl, ..Row::new(line, fields.swap_remove(self.key), value) })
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
            ("id,name\n1,Ann\n", "2 1=Ann"),
            (",price\napple,1.5\npear,2.5\n", "2 apple=1.5 | 3 pear=2.5"),
            (",key,value\n0,a,1\n", "2 a=1"),
            (",Settings\nkey,value\na,1\n", "3 a=1"),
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
            ("name,age,town\nann,7,Ulm\n", "ambiguous line 1: --key-column name or --no-header"),
            ("a;1,5\nb;2,5\n", "ambiguous line 1: --delimiter , or --delimiter ';'"),
            ("no.,name\n1,Ann\n", "ambiguous line 1: --key-column no. or --no-header"),
            ("1,Ann,Ulm\n2,Bob,Bonn\n", "ambiguous line 1: --no-header"),
            ("ann,Ann,\nbob,Bob,\nida,Ida,ID\n", "ambiguous line 1: --key-column ann or --no-header"),
            ("user:1\tann,id,5\n", "ambiguous line 1: --input-format scan or --key-column user:1 or --no-header"),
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
        let columns = NamedColumns { key: None, value: Some("3") };
        let by_number = Options { columns, has_no_header: true, delimiter: None };
        assert_eq!(rows_with("1,2,3\n2,Bob,Bonn\n", by_number), "1 1=3 | 2 2=Bonn");
        let columns = NamedColumns { key: Some("1"), value: None };
        assert_eq!(
            rows_with("1,Ann\n2,Bob\n", Options { columns, ..Options::default() }),
            "ambiguous line 1: --no-header"
        );
    }

    #[test]
    fn no_line_is_left_out_or_taken_for_data_without_a_warning() {
        for text in [
            "colour,\nsize,value\nb,2\n",
            "country,2026\nDE,83\n",
            "key,value\nkey,value\n",
            "key|value\netag|\"33a6\"\n",
            "key,value\nzip,'01234\n",
            &format!("key,value,raftctl_encoding\na,{},text\n", "ä".repeat(65_535)),
            "id\tv\n1\t\"a\n2\tb\"\n",
        ] {
            let reading = read(&|| Ok(text.as_bytes()), Options::default(), &mut |_| Ok(())).unwrap();
            assert_eq!(reading.warnings.len(), 1, "{text:?}");
        }
    }

    #[test]
    fn one_row_does_not_decide_for_the_others() {
        for (text, wanted) in [
            ("\"key\",\"value\"\n\"make\",\"all:\n\techo\"\n", "2 make=all:\n\techo"),
            ("Boise,ID,235000\nAustin,TX,960000\n", "ambiguous line 1: --key-column ID or --no-header"),
            ("Boise,ID,235000\n", "ambiguous line 1: --key-column ID or --no-header"),
            ("ID,Idaho\nTX,Texas\n", "ambiguous line 1: --key-column ID or --no-header"),
            ("ID,People\nTX,30\n", "2 TX=30"),
            ("id,2025,2026\na,1,2\n", r#"2 a={"id":"a","2025":"1","2026":"2"}"#),
            ("a,green,\nYg==,/wA=,true\n", "unsupported: its third column marks some rows as base64"),
        ] {
            assert_eq!(rows(text), wanted, "{text:?}");
        }
        let no_header = Options { has_no_header: true, ..Options::default() };
        assert_eq!(rows_with("a, x\nb,y \n", no_header), "1 a= x | 2 b=y ");
    }

    #[test]
    fn only_an_export_loses_its_apostrophes() {
        for (text, wanted) in [
            ("key,value\na,'=1\n", "2 a='=1"),
            ("raftctl_encoding;value;key\r\ntext;'=1;'007\r\n;\"x\r\ny\";new\r\n", "2 007==1 | 3 new=x\ny"),
            ("key,value,raftctl_encoding\na,1,hex\n", "invalid line 2: raftctl_encoding is `hex`"),
            ("Key,Value,Raftctl Encoding\na,'=1,Text\n", "2 a==1"),
            ("ï»¿key,value,raftctl_encoding\n", "unsupported: a spreadsheet has read this export as Latin-1"),
            ("key,raftctl_encoding\na,text\n", "unsupported: this output of `scan -o csv` has no column `value`"),
        ] {
            assert!(rows(text).starts_with(wanted), "{text:?}: {}", rows(text));
        }
    }

    #[test]
    fn a_row_is_imported_by_its_meaning_or_refused() {
        for (text, wanted) in [
            ("op,key,value\nput,a,1\nINCR,b,5\n", "operation in line 3"),
            ("key,value,Action\na,,delete\n", "operation in line 2"),
            ("op,key,value\nput,a,1\n,b,2\n", "2 a=1 | 3 b=2"),
            ("key,value,action\na,1,review\n", "2 a=1"),
            ("id,user,action\n1,ann,delete\n", r#"2 1={"id":"1","user":"ann","action":"delete"}"#),
            ("key,value,ttl_ms\na,1,5000\nb,2,\n", "2 a=1 for 5s | 3 b=2"),
            ("key,value,ttl_ms\na,1,5\n", "invalid line 2: `ttl_ms` must be between"),
            ("key,value\na,1\nb,2\nTotal,3\n,\n", "invalid line 4: the last row looks like the total"),
            ("key,value,raftctl_encoding\na,1,text\nTotal,1,\n", "invalid line 3: the last row"),
            ("key,value,raftctl_encoding\na,1,text\nTotal,1,text\n", "2 a=1 | 3 Total=1"),
            ("key,value\na,1\nTotal,3\ntotal,4\n", "2 a=1 | 3 Total=3 | 4 total=4"),
            (&format!("id{}\n", ",a".repeat(20_000)), "invalid line 1: the row has more than 16384 columns"),
            (&format!("key\tvalue\na\t{}\n", ",".repeat(20_000)), "2 a=,,"),
        ] {
            assert!(rows(text).starts_with(wanted), "{text:.80}: {:.80}", rows(text));
        }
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
            ("Exported,2026\nkey,value\na,1\n", "invalid line 1: line 2 looks like the header"),
            (" id | name\n----+-----\n  1 | Ann\n", "unsupported: it is a table that was drawn for people"),
            ("key\na\n", "invalid line 1: the table needs two columns"),
        ] {
            assert!(rows(text).starts_with(wanted), "{text:?}: {}", rows(text));
        }
    }
}
