//! The status of a node and the list of members, in etcd's terms.

use core::net::IpAddr;

use raftctl_kv::api::MemberKind;
use raftctl_kv::api::NodeStatus;
use raftctl_raft::{Config, NodeId};

use crate::messages::{DowngradeInfo, Member, MemberListResponse, StatusResponse};
use crate::{Failure, signed};

/// The version that clients see: the newest one whose API a node offers. Some clients choose features by it: from
/// 3.5.13 on, Kubernetes asks watches for their progress, and can then answer lists from its cache. Others refuse old
/// versions: `kubeadm` 1.36 wants at least 3.5.24, and installs 3.6.8.
pub const VERSION: &str = "3.6.8";

/// The version of the cluster and its data, whose third number is always zero in etcd.
pub const CLUSTER_VERSION: &str = "3.6.0";

/// The answer to `Maintenance.Status`, without its header. `data_bytes` is the size of the data on disk, which may grow
/// by `free_bytes`.
pub fn status(node: &NodeStatus, data_bytes: u64, free_bytes: u64) -> StatusResponse {
    let no_leader = node.leader.is_none().then(|| Failure::NO_LEADER.text.into_owned());
    // `etcdctl endpoint status` shows alarms in this form.
    let full_disk = node.disk_low.then(|| format!("memberID:{} alarm:NOSPACE", node.id.0));
    StatusResponse {
        header: None,
        version: VERSION.to_owned(),
        db_size: signed(data_bytes),
        leader: node.leader.map_or(0, |leader| leader.0),
        raft_index: node.commit.0,
        raft_term: node.term.0,
        raft_applied_index: node.applied.0,
        errors: no_leader.into_iter().chain(full_disk).collect(),
        db_size_in_use: signed(data_bytes),
        is_learner: node.members.iter().any(|member| member.id == node.id && member.role == MemberKind::Learner),
        storage_version: CLUSTER_VERSION.to_owned(),
        db_size_quota: signed(data_bytes.saturating_add(free_bytes)),
        downgrade_info: Some(DowngradeInfo::default()),
    }
}

/// The answer of member `own` to `Cluster.MemberList`, without its header. Clients connect to the URLs in this list, so
/// it leaves out loopback URLs of members on other machines.
pub fn members(config: &Config, own: NodeId) -> MemberListResponse {
    let own_host = config.member(own).map_or("", |member| host(&member.address));
    let url = |member: &raftctl_raft::Member| {
        let url = config.client_url(member.id);
        url.filter(|url| !is_loopback(host(url)) || is_same_machine(own_host, host(&member.address)))
    };
    let members = config.members.iter().map(|member| Member {
        id: member.id.0,
        name: member.name.clone(),
        peer_urls: vec![format!("https://{}", member.address)],
        client_urls: url(member).into_iter().map(str::to_owned).collect(),
        is_learner: !config.is_voter(member.id),
    });
    MemberListResponse { header: None, members: members.collect() }
}

/// The host in `host:port`, or in a URL with that ending.
fn host(address: &str) -> &str {
    let address = address.rsplit_once("//").map_or(address, |(_, behind)| behind);
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// Whether a loopback address leads both members to the same machine, as far as their addresses tell.
fn is_same_machine(one: &str, other: &str) -> bool {
    one == other || is_loopback(one) && is_loopback(other)
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::{MemberKind, MemberStatus};
    use raftctl_raft::StorageId;

    use super::*;

    #[test]
    fn the_status_of_a_member_without_a_leader_or_with_a_full_disk_has_an_error() {
        let member = |id: u64, role: &str| MemberStatus {
            id: NodeId(id),
            role: MemberKind::from_word(role).unwrap(),
            ..MemberStatus::default()
        };
        let members = vec![member(1, "voter"), member(2, "learner")];
        let node = NodeStatus { id: NodeId(2), members, ..NodeStatus::default() };
        let answer = status(&node, 7, 3);
        assert_eq!((answer.leader, answer.is_learner, answer.db_size, answer.db_size_quota), (0, true, 7, 10));
        assert_eq!(answer.errors, ["etcdserver: no leader"]);
        let led = NodeStatus { leader: Some(NodeId(1)), ..node.clone() };
        assert_eq!((status(&led, 7, 3).leader, status(&led, 7, 3).errors.len()), (1, 0));
        let full = NodeStatus { disk_low: true, ..led.clone() };
        assert_eq!(status(&full, 7, 3).errors, ["memberID:2 alarm:NOSPACE"]);
        assert!(!status(&NodeStatus { id: NodeId(1), ..led }, 7, 3).is_learner, "another member is the learner");
    }

    /// The URLs that the first node lists when the members have these hosts.
    fn listed_urls(hosts: [&str; 3], url_of_second: &str) -> Vec<Vec<String>> {
        let member = |(id, host): (u64, &str)| raftctl_raft::Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: format!("{host}:7101"),
            storage: StorageId(id.into()),
        };
        let mut config = Config::of((1..).zip(hosts).map(member).collect(), vec![NodeId(3)]);
        config.client_urls.insert(NodeId(1), "http://127.0.0.1:1".to_owned());
        config.client_urls.insert(NodeId(2), url_of_second.to_owned());
        let listed = members(&config, NodeId(1)).members;
        assert_eq!(listed[1].peer_urls, [format!("https://{}:7101", hosts[1])]);
        assert_eq!([listed[0].is_learner, listed[2].is_learner], [false, true]);
        listed.into_iter().map(|member| member.client_urls).collect()
    }

    #[test]
    fn only_urls_that_lead_to_the_member_are_listed() {
        let (own, second) = (vec!["http://127.0.0.1:1".to_owned()], vec!["http://127.0.0.1:2".to_owned()]);
        let local = listed_urls(["127.0.0.1", "localhost", "[::1]"], &second[0]);
        assert_eq!(local, [own.clone(), second.clone(), vec![]], "the third one serves nothing");
        assert_eq!(listed_urls(["10.0.0.1", "10.0.0.1", "10.0.0.2"], &second[0])[1], second);
        assert_eq!(listed_urls(["10.0.0.1", "10.0.0.2", "10.0.0.3"], &second[0]), [own, vec![], vec![]]);
        assert_eq!(
            listed_urls(["10.0.0.1", "127.0.0.1", "10.0.0.3"], &second[0])[1],
            [""; 0],
            "a loopback address on another machine is of no use"
        );
        let open = "https://10.0.0.2:2379";
        assert_eq!(listed_urls(["10.0.0.1", "10.0.0.2", "10.0.0.3"], open)[1], [open]);
    }
}
