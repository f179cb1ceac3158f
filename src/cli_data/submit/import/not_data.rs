//! Recognizes rows that are not keys with their values: operations, and what raftctl prints beside exports. As puts,
//! they would change keys in a way that nobody meant.

use raftctl_cli_shared::text::export_format::{INCOMPLETE_SCHEMA, ITEM_SCHEMA, LEASE};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::text::printable;
use strsim::osa_distance;

use super::rows::{NamedColumns, ReadError};

/// Names of a column that says what to do with a row. All but `op` count only in a table that has a column `key`.
const OPERATION_COLUMNS: [&str; 6] = ["op", "operation", "action", "command", "cmd", "event"];

/// The writes other than `put`, and what other tools call them.
const WRITES: [&str; 17] = [
    "append",
    "incr",
    "cas",
    "delete",
    "lease",
    "txn",
    "del",
    "remove",
    "rm",
    "unset",
    "add",
    "increment",
    "incrby",
    "decr",
    "decrement",
    "expire",
    "setnx",
];

/// The other requests of `pipe`. These words are common in data, so they count only in the column `op`.
const REQUESTS: [&str; 14] = [
    "get", "scan", "watch", "grant", "renew", "revoke", "leases", "lock", "holder", "call", "cancel", "status",
    "hello", "ping",
];

/// Fields that would make a put more than a plain one.
const PUT_OPTIONS: [&str; 4] = [LEASE, "expect", "expect_revision", "ttl"];

/// Fields that together mark an output of raftctl that has no schema.
const OUTPUTS: [&[&str]; 7] = [
    // The answers of `pipe`.
    &["id", "ok", "at", "node"],
    &["id", "ok", "code", "retry"],
    &["id", "ok", "key", "token", "lease"],
    // The events of a watch, in `pipe` and over HTTP.
    &["event", "key", "revision"],
    // A list and a transaction over HTTP.
    &["at", "more", "items"],
    &["revision", "branch", "results"],
    // `log show -o csv`
    &["index", "term", "says", "payload_bytes"],
];

/// The error for an output of raftctl that lacks what an import needs, or shows more than keys.
pub fn listing_failure(name: &str) -> Failure {
    let restore = raftctl("restore").with("--all --from PATH --dry-run");
    Failure::new(Code::InvalidRow, format!("cannot import {name}"))
        .cause("it is an output of raftctl, but not an export of keys")
        // A whole command would name the cluster of the import, not the one that has the keys.
        .fix("export the keys from their cluster with `scan -o json`")
        .or_try(("for the keys of a backup or of stopped nodes: ", restore))
}

/// Whether `refuse` looks at the field with this name.
pub fn is_telling(name: &str) -> bool {
    let others = ["schema", "value", "then", "else"];
    let mut telling = OUTPUTS.into_iter().flatten().chain(&OPERATION_COLUMNS).chain(&PUT_OPTIONS).chain(&others);
    telling.any(|telling| name.eq_ignore_ascii_case(telling))
}

/// Whether the user stores whole rows under a key of their choice. Then no field is lost, whatever it means.
pub fn stores_whole_rows(named: NamedColumns<'_>, names: &[&str]) -> bool {
    named.key.is_some_and(|key| !key.eq_ignore_ascii_case("key"))
        && names.len() > 2
        && named.choose(names).is_ok_and(|columns| columns.value.is_none())
}

/// Whether `refuse` can fail for a row with these names. Most tables need no look at each row.
pub fn may_refuse(names: &[&str]) -> bool {
    let has = |wanted: &&str| names.iter().any(|name| name.eq_ignore_ascii_case(wanted));
    OPERATION_COLUMNS.iter().chain(&["schema", "then", "else"]).any(has)
        || OUTPUTS.iter().any(|output| output.iter().all(has))
}

/// Refuses a document of raftctl, unless it is a key of an export.
pub fn refuse_schema(schema: &str) -> Result<(), ReadError> {
    match schema {
        INCOMPLETE_SCHEMA => Err(ReadError::incomplete()),
        _ if schema.starts_with("raftctl.") && schema != ITEM_SCHEMA => Err(ReadError::Listing),
        _ => Ok(()),
    }
}

/// `fields` are the names and texts of one row. Strings of JSON come without their quotes.
pub fn refuse(line: u64, fields: &[(&str, &str)], named: NamedColumns<'_>) -> Result<(), ReadError> {
    let field = |wanted: &str| {
        let is_data = [named.key, named.value].into_iter().flatten().any(|name| name.eq_ignore_ascii_case(wanted));
        let found = fields.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted));
        found.map(|(_, text)| text.trim()).filter(|_| !is_data || !OPERATION_COLUMNS.contains(&wanted))
    };
    field("schema").map_or(Ok(()), refuse_schema)?;
    if OUTPUTS.iter().any(|output| output.iter().all(|name| field(name).is_some())) {
        return Err(ReadError::Listing);
    }
    let has_steps = |branch| field(branch).is_some_and(|steps| steps.starts_with('[') && steps.contains("\"op\""));
    if field("op").is_none() && (has_steps("then") || has_steps("else")) {
        return Err(ReadError::Unsupported { cause: "it is a transaction", fix: "run it with `raftctl txn -f FILE`" });
    }
    let has_key = field("key").is_some() || named.key.is_some();
    for column in OPERATION_COLUMNS.into_iter().filter(|column| has_key || *column == "op") {
        let Some(word) = field(column) else { continue };
        let is_among = |words: &[&str]| words.iter().any(|other| word.eq_ignore_ascii_case(other));
        let is_misspelled = || has_key && WRITES.iter().any(|write| write.len() > 3 && osa_distance(word, write) == 1);
        if is_among(&WRITES) || column == "op" && (is_among(&REQUESTS) || is_misspelled()) {
            let cause = format!("its `{column}` is `{}`, and an import only puts", printable(word.as_bytes(), true));
            return Err(ReadError::Operation { line, cause });
        }
    }
    if field("op").is_some_and(|word| word.eq_ignore_ascii_case("put")) {
        // In a condition, `null` means that the key must be absent.
        let is_set =
            |name: &&str| field(name).is_some_and(|text| !text.is_empty() && (text != "null" || *name == "expect"));
        if let Some(name) = PUT_OPTIONS.into_iter().find(is_set) {
            return Err(ReadError::Operation { line, cause: format!("an import would ignore its `{name}`") });
        }
        if field("value").is_none() && named.value.is_none() {
            return Err(ReadError::invalid(line, "the put has no `value`"));
        }
    }
    Ok(())
}
