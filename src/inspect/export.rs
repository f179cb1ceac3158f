//! Exports a log as text, one JSON object a line, and imports it again. Users do this to move entries where they cannot
//! copy files, to read them with other tools, and to keep them.
//!
//! An import gives the records of the original log, byte for byte. The checksum in each line proves that, and that the
//! records continue each other. Segments, markers and the hard state are not exported: every offline command can read
//! an imported log, but no node can start on it.

mod walk;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::BytesMut;
use raftctl_kv::codec::record::{KIND_MAX, LINK_ORIGIN, RECORD_PAYLOAD_BYTES_MAX};
use raftctl_kv::codec::{Kind, RecordHeader, append_record, decode_entry};
use raftctl_raft::{ClusterId, LogId, NodeId, Term};
use serde::{Deserialize, Serialize};

pub(super) use self::walk::walk;
use super::entry::describe;
use super::log::StoredEntry;

/// Schemas of the lines.
pub const EXPORT_SCHEMA: &str = "raftctl.log-export/v1";
pub const ENTRY_SCHEMA: &str = "raftctl.exported-entry/v1";
pub const END_SCHEMA: &str = "raftctl.log-export-end/v1";

/// Longest line that is read, with room for the longest payload in base64.
pub const LINE_BYTES_MAX: usize = 96 * 1024 * 1024;

/// Maximum number of characters of a payload in an error.
const PAYLOAD_SHOWN_MAX: usize = 40;

/// The first line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportHeader {
    /// 32 hexadecimal digits.
    pub cluster_id: String,
    pub node_id: String,
    /// The entry before the first exported one; index 0 if the export begins with entry 1.
    pub before_index: u64,
    pub before_term: u64,
    /// Eight hexadecimal digits.
    pub before_check: String,
    /// Commit index, as far as it is known.
    pub commit: u64,
}

/// One line for each entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportedEntry {
    pub index: u64,
    pub term: u64,
    /// For people; an import uses `code`.
    pub kind: String,
    pub code: u8,
    pub wall_ms: u64,
    /// Eight hexadecimal digits: the checksum of the record, which the next record contains as its link.
    pub check: String,
    /// Base64.
    pub payload: String,
    /// For people.
    pub says: String,
}

/// The last line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportEnd {
    pub entries: u64,
    /// False if damage ended the export early.
    pub complete: bool,
}

/// Why a line is not the next one of an export.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    #[error("it is not a line of an export")]
    Json(#[from] serde_json::Error),
    #[error("it has schema `{found}` instead of {expected}")]
    Schema { found: String, expected: &'static str },
    #[error("`{text}` is not a valid {what}")]
    Field { what: &'static str, text: String },
    #[error("found entry {found} instead of {expected}")]
    Order { expected: u64, found: u64 },
    #[error("the term decreases from {before} to {found}")]
    Term { before: u64, found: u64 },
    #[error("the record has checksum {computed:08x}, but the line says {stated:08x}")]
    Check { stated: u32, computed: u32 },
    #[error("the export should have {stated} entries, but has {found}")]
    Count { stated: u64, found: u64 },
    #[error("the last line of the export is missing")]
    Unfinished,
    #[error("there are lines after the end of the export")]
    Behind,
}

impl ExportedEntry {
    pub fn new(entry: &StoredEntry) -> ExportedEntry {
        let header = &entry.header;
        let says = decode_entry(header.kind, &entry.payload).map(|entry| describe(&entry, true));
        ExportedEntry {
            index: header.id.index.0,
            term: header.id.term.0,
            kind: header.kind.word().to_owned(),
            code: header.kind.to_byte(),
            wall_ms: header.wall_ms,
            check: hexadecimal(header.check),
            payload: STANDARD.encode(&entry.payload),
            says: says.unwrap_or_default(),
        }
    }
}

pub fn hexadecimal(check: u32) -> String {
    format!("{check:08x}")
}

/// Content of one line.
#[derive(Debug)]
pub enum Line {
    /// Facts about the log whose records follow.
    Begin {
        cluster: ClusterId,
        node: NodeId,
        before: LogId,
        link: u32,
        commit: u64,
    },
    /// One complete record.
    Record {
        header: RecordHeader,
        record: BytesMut,
    },
    End {
        complete: bool,
    },
}

/// Turns lines back into records.
#[derive(Debug, Default)]
pub struct Importer {
    last: Option<(LogId, u32)>,
    entries: u64,
    has_ended: bool,
}

impl Importer {
    /// Takes the next line.
    ///
    /// # Errors
    /// The line is not the next one of an export, or its checksum is wrong.
    pub fn line(&mut self, line: &[u8]) -> Result<Line, ImportError> {
        if self.has_ended {
            return Err(ImportError::Behind);
        }
        let value: serde_json::Value = serde_json::from_slice(line)?;
        let schema = value.get("schema").and_then(serde_json::Value::as_str).unwrap_or_default().to_owned();
        match (self.last, schema.as_str()) {
            (None, EXPORT_SCHEMA) => self.begin(serde_json::from_value(value)?),
            (Some((last, link)), ENTRY_SCHEMA) => self.entry(serde_json::from_value(value)?, last, link),
            (Some(_), END_SCHEMA) => self.end(&serde_json::from_value(value)?),
            (None, _) => Err(ImportError::Schema { found: schema, expected: EXPORT_SCHEMA }),
            (Some(_), _) => Err(ImportError::Schema { found: schema, expected: ENTRY_SCHEMA }),
        }
    }

    /// Number of imported entries. To be called after the last line.
    ///
    /// # Errors
    /// The last line is missing.
    pub fn finish(&self) -> Result<u64, ImportError> {
        if self.has_ended { Ok(self.entries) } else { Err(ImportError::Unfinished) }
    }

    fn begin(&mut self, header: ExportHeader) -> Result<Line, ImportError> {
        let link = parse_check(&header.before_check)?;
        let wrong = |what, text: &str| ImportError::Field { what, text: text.to_owned() };
        let cluster = header.cluster_id.parse().map_err(|_| wrong("cluster id", &header.cluster_id))?;
        let node = header.node_id.parse().map_err(|_| wrong("node id", &header.node_id))?;
        // The indexes of all entries must fit behind it.
        if header.before_index > u64::MAX / 2 {
            return Err(wrong("index before the first entry", &header.before_index.to_string()));
        }
        let before = LogId::new(header.before_index, header.before_term);
        if before == LogId::ZERO && link != LINK_ORIGIN {
            return Err(wrong("check of the beginning", &header.before_check));
        }
        self.last = Some((before, link));
        Ok(Line::Begin { cluster, node: NodeId(node), before, link, commit: header.commit })
    }

    fn entry(&mut self, entry: ExportedEntry, last: LogId, link: u32) -> Result<Line, ImportError> {
        if entry.index != last.index.next().0 {
            return Err(ImportError::Order { expected: last.index.next().0, found: entry.index });
        }
        if entry.term < last.term.0 {
            return Err(ImportError::Term { before: last.term.0, found: entry.term });
        }
        let payload = STANDARD
            .decode(&entry.payload)
            .map_err(|_| ImportError::Field { what: "payload in base64", text: beginning(&entry.payload) })?;
        let stated = parse_check(&entry.check)?;
        let wrong = |what, text: String| Err(ImportError::Field { what, text });
        if entry.term > Term::MAX.0 {
            return wrong("term", entry.term.to_string());
        }
        if entry.code > KIND_MAX {
            return wrong("kind of an entry", entry.code.to_string());
        }
        if payload.len() > RECORD_PAYLOAD_BYTES_MAX as usize {
            return wrong("size of a payload", payload.len().to_string());
        }
        let id = LogId::new(entry.index, entry.term);
        let mut record = BytesMut::new();
        let computed = append_record(&mut record, link, Kind::from_byte(entry.code), id, entry.wall_ms, |out| {
            out.extend(&payload)
        });
        if computed != stated {
            return Err(ImportError::Check { stated, computed });
        }
        let header = RecordHeader::read(&record, id.index).expect("a record that was just encoded is valid");
        self.last = Some((id, computed));
        self.entries += 1;
        Ok(Line::Record { header, record })
    }

    fn end(&mut self, end: &ExportEnd) -> Result<Line, ImportError> {
        if end.entries != self.entries {
            return Err(ImportError::Count { stated: end.entries, found: self.entries });
        }
        self.has_ended = true;
        Ok(Line::End { complete: end.complete })
    }
}

/// The beginning of a payload, which may be megabytes long, for an error.
fn beginning(payload: &str) -> String {
    match payload.char_indices().nth(PAYLOAD_SHOWN_MAX) {
        Some((end, _)) => format!("{}…", &payload[..end]),
        None => payload.to_owned(),
    }
}

fn parse_check(text: &str) -> Result<u32, ImportError> {
    u32::from_str_radix(text, 16).map_err(|_| ImportError::Field { what: "checksum", text: text.to_owned() })
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use raftctl_kv::codec::RECORD_HEADER_BYTES;

    use super::*;

    fn lines() -> (BytesMut, Vec<String>) {
        let mut record = BytesMut::new();
        append_record(&mut record, 0, Kind::Unknown(9), LogId::new(1, 2), 5, |out| out.extend(b"\x00\xff"));
        let entry = StoredEntry {
            file: Arc::from(Path::new("a.seg")),
            offset: 0,
            header: RecordHeader::read(&record, raftctl_raft::Index(1)).unwrap(),
            payload: record.clone().freeze().slice(RECORD_HEADER_BYTES..),
        };
        let header = ExportHeader {
            cluster_id: "7".to_owned(),
            node_id: "1".to_owned(),
            before_index: 0,
            before_term: 0,
            before_check: hexadecimal(0),
            commit: 1,
        };
        let tagged = |schema: &str, mut value: serde_json::Value| {
            value["schema"] = schema.into();
            value.to_string()
        };
        let lines = vec![
            tagged(EXPORT_SCHEMA, serde_json::to_value(&header).unwrap()),
            tagged(ENTRY_SCHEMA, serde_json::to_value(ExportedEntry::new(&entry)).unwrap()),
            tagged(END_SCHEMA, serde_json::to_value(ExportEnd { entries: 1, complete: true }).unwrap()),
        ];
        (record, lines)
    }

    #[test]
    fn an_imported_record_is_the_same_even_if_its_kind_is_unknown() {
        let (record, lines) = lines();
        let mut importer = Importer::default();
        importer.line(lines[0].as_bytes()).unwrap();
        let Line::Record { record: again, .. } = importer.line(lines[1].as_bytes()).unwrap() else {
            panic!("an entry is a record")
        };
        assert_eq!(again, record);
        assert!(matches!(importer.finish(), Err(ImportError::Unfinished)));
        importer.line(lines[2].as_bytes()).unwrap();
        assert_eq!(importer.finish().unwrap(), 1);
        assert!(matches!(importer.line(lines[2].as_bytes()), Err(ImportError::Behind)));
    }

    #[test]
    fn lines_that_were_changed_or_are_missing_are_refused() {
        let (_, lines) = lines();
        let second = |line: &str| {
            let mut importer = Importer::default();
            importer.line(lines[0].as_bytes()).unwrap();
            importer.line(line.as_bytes()).unwrap_err()
        };
        assert!(matches!(second(&lines[1].replace("AP8=", "AP4=")), ImportError::Check { .. }));
        assert_eq!(second(&lines[1].replace("AP8=", "A?8=")).to_string(), "`A?8=` is not a valid payload in base64");
        let long = second(&lines[1].replace("AP8=", &"?".repeat(PAYLOAD_SHOWN_MAX + 1))).to_string();
        assert!(long.starts_with(&format!("`{}…`", "?".repeat(PAYLOAD_SHOWN_MAX))), "{long}");
        assert!(matches!(second(&lines[1].replace("\"index\":1", "\"index\":2")), ImportError::Order { .. }));
        assert!(matches!(second(&lines[2]), ImportError::Count { stated: 1, found: 0 }));
        assert!(matches!(second(&lines[0]), ImportError::Schema { .. }));
        assert!(matches!(second("{"), ImportError::Json(_)));
        let last = lines[0].replace("\"before_index\":0", &format!("\"before_index\":{}", u64::MAX));
        assert!(matches!(Importer::default().line(last.as_bytes()), Err(ImportError::Field { .. })));
        assert!(matches!(Importer::default().line(lines[1].as_bytes()), Err(ImportError::Schema { .. })));
    }
}
