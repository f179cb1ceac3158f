//! Reads all rows once before the first write, so that a mistake in a file changes nothing.

use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::text::printable;
use raftctl_kv::api::KEY_SIZE_MAX;
use raftctl_kv::state_machine::{Access, KeyRange, Need, Prefixes, Verdict};

use super::data_file::{DataFile, same_command_with};
use super::duplicates::{Duplicate, SeenKeys};
use super::rows::{ReadError, Reading, Row};
use super::undo::Scope;

/// Number of rows that a dry run shows.
const PREVIEW_ROWS: usize = 5;

/// A file whose rows are all valid.
pub struct Checked {
    pub reading: Reading,
    pub row_count: u64,
    /// Number of rows whose key an earlier row has.
    pub repeated_count: u64,
    pub first_rows: Vec<Row>,
    pub scope: Scope,
    /// Whether the identity is limited to prefixes.
    pub is_limited: bool,
    /// The size of the largest value, and its line.
    pub largest_value: (u64, u64),
}

/// `prefixes` are those to which the identity is limited, if it is. `is_cancelled` ends the check early.
pub fn check(
    data: &DataFile,
    prefixes: Option<&Prefixes>,
    progress: &Progress,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Checked, Failure> {
    let mut seen = SeenKeys::default();
    let mut failure = None;
    let mut row_count = 0;
    let mut first_rows = Vec::new();
    let mut scope = Scope::default();
    let mut largest_value = (0, 0);
    let proceed = |offset| {
        progress.set_done(offset);
        !is_cancelled()
    };
    let read = data.read(&proceed, &mut |row| {
        if row.key.len() > KEY_SIZE_MAX {
            let cause = format!("the key has {} bytes, and the limit is {KEY_SIZE_MAX}", row.key.len());
            return Err(ReadError::invalid(row.line, cause));
        }
        let need = || [Need::Keys(Access::Write, KeyRange::one(&row.key[..]))];
        failure = match prefixes.filter(|prefixes| prefixes.decide(&need(), None) != Verdict::Allowed) {
            Some(prefixes) => Some(outside_prefixes(data, &row, &prefixes.to_vec())),
            None => seen.add(&row.key, row.line).err().map(|error| cannot_sort(&error)),
        };
        if failure.is_some() {
            return Err(ReadError::Cancelled);
        }
        row_count += 1;
        scope.add(&row.key);
        if row.value.len() as u64 > largest_value.0 {
            largest_value = (row.value.len() as u64, row.line);
        }
        if first_rows.len() < PREVIEW_ROWS {
            first_rows.push(row);
        }
        Ok(())
    });
    if let Some(failure) = failure {
        return Err(failure);
    }
    let unless_cancelled = |failure| if is_cancelled() { data.failure(ReadError::Cancelled) } else { failure };
    let reading = read.map_err(|error| unless_cancelled(data.failure(error)))?;
    let duplicates = seen.into_duplicates(is_cancelled).map_err(|error| unless_cancelled(cannot_sort(&error)))?;
    if let Some(first) = duplicates.first.filter(|_| !data.arguments.last_wins) {
        return Err(repeated_key(data, &reading, first, duplicates.count, &proceed));
    }
    Ok(Checked {
        reading,
        row_count,
        repeated_count: duplicates.count,
        first_rows,
        scope,
        is_limited: prefixes.is_some(),
        largest_value,
    })
}

fn outside_prefixes(data: &DataFile, row: &Row, prefixes: &[String]) -> Failure {
    let key = printable(&row.key, true);
    let below_prefix = same_command_with(&format!("--prefix {}", quoted(&prefixes[0])));
    Failure::new(Code::PermissionDenied, format!("the key in line {} of {} is not allowed", row.line, data.name))
        .cause(format!("`{key}` is outside the prefixes of your identity: {}", prefixes.join(" ")))
        .fix(("correct the key, use another identity, or put all keys below a prefix: ", below_prefix))
}

fn cannot_sort(error: &std::io::Error) -> Failure {
    Failure::new(Code::Unwritable, "cannot compare the keys in a temporary file")
        .because(error)
        .fix("set TMPDIR to a directory with 24 bytes of space for each row")
}

fn repeated_key(
    data: &DataFile,
    reading: &Reading,
    duplicate: Duplicate,
    count: u64,
    proceed: &dyn Fn(u64) -> bool,
) -> Failure {
    // Only the hash was kept, so the key is read again.
    let mut key = None;
    let _cancelled = data.read(proceed, &mut |row| {
        key = duplicate.has_key(&row.key).then(|| format!(" `{}`", printable(&row.key, true)));
        if key.is_some() { Err(ReadError::Cancelled) } else { Ok(()) }
    });
    let others = if count > 1 { format!(", and {} repeat a key", counted(count, "row")) } else { String::new() };
    let other_column = if reading.columns.is_some() { "\nfor another key, add --key-column NAME" } else { "" };
    Failure::new(Code::InvalidRow, format!("line {} of {} repeats a key", duplicate.line, data.name))
        .cause(format!("the key{} is also in line {}{others}", key.unwrap_or_default(), duplicate.first_line))
        .fix(("to keep the last value of each key: ", same_command_with("--last-wins"), other_column))
}
