//! The files `*.snap` of a member of etcd: the members as of an entry, and the store of etcd 2.

use raftctl_kv::codec::etcd_log::{Field, Fields};

use super::EtcdMember;
use super::request::{V2_KEYS, bytes_at, number_at};
use super::roster::Roster;

#[derive(Debug)]
pub struct Snapshot {
    pub index: u64,
    pub roster: Roster,
    /// The keys of clients in the store of etcd 2.
    pub v2_keys: Vec<String>,
}

impl EtcdMember {
    /// The newest snapshot that is intact, and not after this entry.
    pub(in super::super) fn snapshot_until(&self, index: u64) -> Option<Snapshot> {
        let mut newest_first = self.snapshots.iter().rev();
        newest_first.find_map(|(_, path)| self.parse(&self.read_snapshot(path).ok()?).filter(|one| one.index <= index))
    }

    fn parse(&self, content: &[u8]) -> Option<Snapshot> {
        let metadata = bytes_at(content, 2)?;
        let store: serde_json::Value = serde_json::from_slice(bytes_at(content, 1)?).unwrap_or_default();
        let mut roster = Roster::default();
        for (tag, value) in Fields(bytes_at(metadata, 1)?).flatten() {
            // Field 1 has the voters, and field 2 the learners.
            if let (1 | 2, Field::Number(id)) = (tag, value) {
                let known = self.state_facts().members.iter().find(|member| member.id == id);
                roster.add(id, known.map_or(&[], |member| &member.about), Some(tag == 2));
                // The database may have later addresses, or be lost.
                let place = format!("/Root/Children/0/Children/members/Children/{id:x}/Children/raftAttributes/Value");
                let about = store.pointer(&place).and_then(serde_json::Value::as_str).unwrap_or_default();
                roster.add(id, about.as_bytes(), Some(tag == 2));
            }
        }
        let mut v2_keys = Vec::new();
        let mut nodes = vec![&store["Root"]];
        while let Some(node) = nodes.pop() {
            match node["Children"].as_object() {
                Some(children) => nodes.extend(children.values()),
                None => {
                    let key = node["Path"].as_str().and_then(|path| path.strip_prefix(V2_KEYS));
                    v2_keys.extend(key.map(|key| format!("/{key}")));
                }
            }
        }
        Some(Snapshot { index: number_at(metadata, 2), roster, v2_keys })
    }
}
