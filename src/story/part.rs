//! A running node's answer to a program that follows its events: a header, and then the records since the last answer.

use serde::{Deserialize, Serialize};

use crate::record::{Record, What};

/// The first line of an answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PartHeader {
    /// The node that answers.
    pub node: String,
    /// Random number of the node's process. Records are counted anew in each process.
    pub process: u64,
    /// Number of the last record in the answer. The next request continues after it.
    pub up_to: u64,
    /// Whether the node already has more records.
    pub has_more: bool,
    /// Time of the answer, in microseconds since its machine was started, like the times of its records.
    pub now_us: u64,
    pub members: Vec<PartMember>,
    /// Index of the configuration with these members.
    pub config_index: u64,
}

/// A member of the cluster, as the node knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PartMember {
    pub id: u64,
    pub name: String,
    pub address: String,
}

/// One answer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Part {
    pub header: PartHeader,
    /// The records in the order in which the node has written them, without kinds that this version does not know.
    pub records: Vec<Record>,
}

impl PartMember {
    pub fn new(id: u64, name: &str, address: &str) -> PartMember {
        PartMember { id, name: name.to_owned(), address: address.to_owned() }
    }
}

impl PartHeader {
    /// The text of an answer: this header, and then `lines`, each of them a record.
    pub fn with_lines<'a>(&self, lines: impl Iterator<Item = &'a str>) -> String {
        let mut text = serde_json::to_string(self).expect("a header is plain data");
        lines.for_each(|line| {
            text.push('\n');
            text.push_str(line);
        });
        text
    }
}

impl Part {
    /// # Errors
    /// The text is not an answer of a node.
    pub fn read(text: &str) -> Result<Part, String> {
        let mut lines = text.lines();
        let header: PartHeader =
            serde_json::from_str(lines.next().unwrap_or_default()).map_err(|error| error.to_string())?;
        let records = lines.map(serde_json::from_str::<Record>).collect::<Result<Vec<_>, _>>();
        let mut records = records.map_err(|error| error.to_string())?;
        records.retain(|record| record.what != What::Unknown);
        Ok(Part { header, records })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_read_as_it_was_written_without_kinds_of_newer_versions() {
        let header = PartHeader { node: "n1".into(), process: u64::MAX, up_to: 7, now_us: 9, ..PartHeader::default() };
        let header = PartHeader { members: vec![PartMember::new(2, "n2", "127.0.0.1:7102")], ..header };
        let record = Record::new(5, What::say("It rains."));
        let line = record.line().expect("it is short");
        let text = header.with_lines([&*line, r#"{"t":6,"is":"weather"}"#].into_iter());
        assert_eq!(Part::read(&text), Ok(Part { header: header.clone(), records: vec![record] }));
        assert_eq!(Part::read(&header.with_lines([].into_iter())), Ok(Part { header, records: Vec::new() }));
        assert!(Part::read("").is_err() && Part::read("raftctl_up 1\n").is_err());
    }
}
