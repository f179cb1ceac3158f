//! Shows the state of a stopped node as `status` does, for a cluster in which no node answers.

use std::path::Path;

use raftctl_client::view::{DiskMember, DiskView};
use raftctl_inspect::stored_state::{self, StoredState};
use raftctl_kv::api::MemberKind;
use raftctl_raft::{Config, NodeId};
use raftctl_storage::layout::NodeFile;

/// The state of the node, and the voters of the newest configuration: two sets if it is joint.
pub fn read(node: &Path, file: &NodeFile) -> (DiskView, Vec<Vec<NodeId>>) {
    let (view, config) = read_config(node, file);
    let voters = config.map_or_else(Vec::new, |config| vec![config.voters, config.outgoing]);
    (view, voters.into_iter().filter(|voters| !voters.is_empty()).collect())
}

/// The state of the node, and the newest configuration on its disk.
pub fn read_config(node: &Path, file: &NodeFile) -> (DiskView, Option<Config>) {
    let StoredState { term, snapshot, durable, config, .. } = stored_state::read(node);
    let view = DiskView {
        cluster: file.cluster.clone(),
        cluster_id: file.cluster_id.to_string(),
        term,
        snapshot: snapshot.map(|(last, written)| {
            let written = written.and_then(|time| jiff::Timestamp::try_from(time).ok());
            (last.0, written.map(|time| time.to_string()))
        }),
        durable,
        config_index: config.as_ref().map(|(index, _)| index.0),
        members: config.as_ref().map_or_else(Vec::new, |(_, config)| members(config)),
    };
    (view, config.map(|(_, config)| config))
}

fn members(config: &Config) -> Vec<DiskMember> {
    let role = |id| if config.is_voter(id) { MemberKind::Voter } else { MemberKind::Learner };
    config.members.iter().map(|member| DiskMember { id: member.id, role: role(member.id) }).collect()
}
