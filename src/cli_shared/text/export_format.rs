//! What `scan` writes and `submit` recognizes in an export. docs/internals/formats.md describes it.

use raftctl_kv::codec::text::values::as_text;

use super::csv::{Escape, cell, hides_formula};

/// The column that marks a CSV file as an export, and its values.
pub const ENCODING_COLUMN: &str = "raftctl_encoding";
pub const TEXT: &str = "text";
pub const BASE64: &str = "base64";
pub const INCOMPLETE: &str = "incomplete";

/// The column or field with the id of a key's lease.
pub const LEASE: &str = "lease";

/// The column or field with the TTL of a key, in milliseconds.
pub const TTL: &str = "ttl_ms";

/// The TTL of a key whose lease the cluster has not described. An import refuses it, because the key would never expire.
pub const UNKNOWN_TTL: &str = "unknown";

/// The schema of each key in JSON and YAML.
pub const ITEM_SCHEMA: &str = "raftctl.item/v1";

/// The last document of a scan that has failed, and its last line with `--puts`.
pub const INCOMPLETE_SCHEMA: &str = "raftctl.incomplete/v1";
pub const INCOMPLETE_COMMENT: &str = "# raftctl.incomplete/v1";
pub const INCOMPLETE_CAUSE: &str = "the scan that wrote this export has failed, so keys are missing";

pub fn csv_header(has_values: bool) -> String {
    if has_values { format!("key,value,{LEASE},{TTL},{ENCODING_COLUMN}") } else { format!("key,{ENCODING_COLUMN}") }
}

/// `lease` is empty for a permanent key.
pub fn csv_row(key: &[u8], value: Option<&[u8]>, lease: &str, ttl_ms: &str, wants_base64: bool) -> String {
    let pieces = [key, value.unwrap_or_default()];
    let (texts, is_base64) = as_text(&pieces, wants_base64 || !pieces.into_iter().all(fits_in_cell));
    let encoding = if is_base64 { BASE64 } else { TEXT };
    let escaped = |text: &str| cell(text, Escape::Reversibly);
    // An import takes an empty cell for a key that was forgotten.
    let key = if key.is_empty() { "'".to_owned() } else { escaped(&texts[0]) };
    match value {
        Some(_) => format!("{key},{},{},{ttl_ms},{encoding}", escaped(&texts[1]), escaped(lease)),
        None => format!("{key},{encoding}"),
    }
}

pub fn incomplete_csv_row() -> String {
    format!(",,,,{INCOMPLETE}")
}

/// Spreadsheets drop or replace control characters. LibreOffice can even lose tabs. An apostrophe protects only the
/// start of a cell.
fn fits_in_cell(bytes: &[u8]) -> bool {
    let is_lost =
        |sign: char| sign.is_control() && sign != '\n' || matches!(sign, '\u{feff}' | '\u{fffe}' | '\u{ffff}');
    std::str::from_utf8(bytes).is_ok_and(|text| !text.contains(is_lost) && !hides_formula(text))
}
