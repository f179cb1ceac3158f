//! Reads `store` lines quickly. Each one repeats the whole log, so parsing its entries again would take most of the
//! judge's time.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::protocol::{Entry, Snapshot, Stored};

/// Maximum total length of the remembered texts. The logs of a correct program need a hundredth of that.
const REMEMBERED_BYTES_MAX: usize = 4 << 20;

/// The entries of one run, by their text. Logs share their commands, which also makes them quick to compare.
#[derive(Default)]
pub struct KnownEntries {
    by_text: BTreeMap<Box<str>, Entry>,
    bytes: usize,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct StoreLine<'a> {
    r#type: &'a str,
    current_term: u64,
    #[serde(deserialize_with = "Option::deserialize")]
    voted_for: Option<String>,
    snapshot: Option<Snapshot>,
    #[serde(borrow)]
    log: Vec<&'a RawValue>,
}

impl KnownEntries {
    /// None for any line but a correct `store`. `protocol::read` reads those, and names their mistakes.
    pub fn read_store(&mut self, text: &str) -> Option<Stored> {
        // Serde would also take the fields from an array.
        let text = Some(text).filter(|text| text.starts_with('{') && text.contains("\"store\""))?;
        let StoreLine { r#type: "store", current_term, voted_for, snapshot, log } = serde_json::from_str(text).ok()?
        else {
            return None;
        };
        let log = log.into_iter().map(|entry| self.entry(entry.get())).collect::<Option<_>>()?;
        Some(Stored { current_term, voted_for, snapshot, log })
    }

    fn entry(&mut self, text: &str) -> Option<Entry> {
        if let Some(known) = self.by_text.get(text) {
            return Some(known.clone());
        }
        let entry = serde_json::from_str::<Entry>(text).ok().filter(|entry| entry.term > 0)?;
        if self.bytes + text.len() <= REMEMBERED_BYTES_MAX {
            self.bytes += text.len();
            self.by_text.insert(text.into(), entry.clone());
        }
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{NodeLine, read};

    #[test]
    fn a_line_is_read_as_the_protocol_reads_it_or_not_at_all() {
        let line = r#"{"type":"store","currentTerm":2,"votedFor":"n2","log":[{"term":1,"command":{"id":4}}]}"#;
        let snapshot = r#""snapshot":{"lastIncludedIndex":1,"lastIncludedTerm":1,"data":{}},"log""#;
        let mut known = KnownEntries::default();
        for (from, to, is_correct) in [
            ("", "", true),
            (r#""id":4"#, r#""id":5"#, true),
            (r#""n2""#, "null", true),
            (r#""log""#, snapshot, true),
            (r#""term":1"#, r#""term":0"#, false),
            (r#""term":1"#, r#""term":1,"index":1"#, false),
            (r#","command":{"id":4}"#, "", false),
            (r#""votedFor":"n2","#, "", false),
            (r#""log""#, r#""commitIndex":0,"log""#, false),
            (r#""store","currentTerm":2,"votedFor":"n2""#, r#""done","currentTerm":2,"votedFor":"store""#, false),
            (line, r#"["store",2,null,null,[]]"#, false),
        ] {
            let text = line.replace(from, to);
            let quick = known.read_store(&text).map(NodeLine::Store);
            assert_eq!((quick.is_some(), quick), (is_correct, read(&text, 0, 3).ok()), "{text}");
        }
    }
}
