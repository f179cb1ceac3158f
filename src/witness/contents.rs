//! What the object of a witness holds: a short JSON text (`docs/internals/formats.md`).

use raftctl_raft::{ClusterId, Index, LogId, NodeId, Term, WitnessId, WitnessState};
use serde::{Deserialize, Serialize};

use crate::Cause;

/// Versions of the format. An object without an id keeps the first one, which earlier versions of raftctl read.
const FORMAT_WITHOUT_ID: u32 = 1;
const FORMAT: u32 = 2;

/// Tells a person who finds the object what it is.
const NOTE: &str = "This lets one of two raftctl nodes go on without the other. Do not change or remove it.";

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Contents {
    format: u32,
    note: String,
    /// 32 hexadecimal digits.
    cluster: String,
    /// 16 hexadecimal digits. This field and `owner_last_*` are absent in the first format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    version: u64,
    term: Term,
    owner: Option<u64>,
    last_term: Term,
    last_index: Index,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    owner_last_term: Option<Term>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    owner_last_index: Option<Index>,
}

/// The part that every format has.
#[derive(Deserialize)]
struct Head {
    format: u32,
}

pub(crate) fn encode(cluster: ClusterId, state: &WitnessState) -> String {
    let has_id = state.id != WitnessId::NONE;
    let contents = Contents {
        format: if has_id { FORMAT } else { FORMAT_WITHOUT_ID },
        note: NOTE.to_owned(),
        cluster: cluster.to_string(),
        id: has_id.then(|| state.id.to_string()),
        version: state.version,
        term: state.term,
        owner: state.owner.map(|owner| owner.0),
        last_term: state.last.term,
        last_index: state.last.index,
        owner_last_term: has_id.then_some(state.owner_last.term),
        owner_last_index: has_id.then_some(state.owner_last.index),
    };
    serde_json::to_string_pretty(&contents).expect("its keys are strings") + "\n"
}

/// The state that `text` describes, if it is that of this cluster.
pub(crate) fn decode(cluster: ClusterId, text: &[u8]) -> Result<WitnessState, Cause> {
    let unreadable = |error: serde_json::Error| Cause::Unreadable(error.to_string());
    let Head { format } = serde_json::from_slice(text).map_err(unreadable)?;
    if !(FORMAT_WITHOUT_ID..=FORMAT).contains(&format) {
        return Err(Cause::Unreadable(format!("its format is {format}, and this version of raftctl knows {FORMAT}")));
    }
    let contents: Contents = serde_json::from_slice(text).map_err(unreadable)?;
    if contents.cluster != cluster.to_string() {
        return Err(Cause::Taken(contents.cluster));
    }
    let id = contents.id.as_deref().map(WitnessId::parse);
    let (id, owner_last) = match (format, id, contents.owner_last_term, contents.owner_last_index) {
        (FORMAT_WITHOUT_ID, None, None, None) => (WitnessId::NONE, LogId::ZERO),
        (FORMAT, Some(Some(id)), Some(term), Some(index)) => (id, LogId { term, index }),
        _ => return Err(Cause::Unreadable(format!("its keys are not those of format {format}"))),
    };
    let (owner, last) = (contents.owner.map(NodeId), LogId { term: contents.last_term, index: contents.last_index });
    Ok(WitnessState { id, version: contents.version, term: contents.term, owner, last, owner_last })
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: ClusterId = ClusterId(0x1234);

    /// The example in `docs/internals/formats.md`, and the same object as entry version 12 has written it.
    const EXAMPLE: &str = include_str!("../../tests/formats/witness/format-2.json");
    const FIRST_FORMAT: &str = include_str!("../../tests/formats/witness/format-1.json");

    fn state() -> WitnessState {
        let (id, last, owner_last) = (WitnessId(0x5f0c_9a7e_31d2_b846), LogId::new(4711, 11), LogId::new(4830, 12));
        WitnessState { id, version: 1_766_467_584_003, term: Term(12), owner: Some(NodeId(2)), last, owner_last }
    }

    #[test]
    fn a_witness_without_an_id_stays_readable_for_earlier_versions() {
        let state = WitnessState { id: WitnessId::NONE, owner_last: LogId::ZERO, ..state() };
        assert_eq!(decode(CLUSTER, FIRST_FORMAT.as_bytes()), Ok(state));
        assert_eq!(encode(CLUSTER, &state), FIRST_FORMAT);
    }

    #[test]
    fn a_witness_reads_as_it_was_written() {
        assert_eq!(encode(CLUSTER, &state()), EXAMPLE);
        assert!(
            include_str!("../../docs/internals/formats.md").contains(EXAMPLE),
            "docs/internals/formats.md must show:\n{EXAMPLE}"
        );
        assert_eq!(decode(CLUSTER, EXAMPLE.as_bytes()), Ok(state()));
        let free = WitnessState { owner: None, ..state() };
        assert_eq!(decode(CLUSTER, encode(CLUSTER, &free).as_bytes()), Ok(free));
    }

    #[test]
    fn the_witness_of_another_cluster_and_damaged_or_newer_ones_are_refused() {
        assert_eq!(decode(ClusterId(1), EXAMPLE.as_bytes()), Err(Cause::Taken(CLUSTER.to_string())));
        for (old, new) in [
            ("\"format\": 2", "\"format\": 3, \"more\": 1"),
            ("\"format\": 2", "\"format\": 1"),
            ("5f0c", "5f0"),
            ("\"owner_last_term\": 12,", ""),
            ("12,", "12"),
            ("\"term\": 12,", ""),
            ("}", ""),
        ] {
            let read = decode(CLUSTER, EXAMPLE.replacen(old, new, 1).as_bytes());
            assert!(matches!(read, Err(Cause::Unreadable(_))), "{new}: {read:?}");
        }
        assert!(matches!(decode(CLUSTER, b""), Err(Cause::Unreadable(_))));
    }
}
