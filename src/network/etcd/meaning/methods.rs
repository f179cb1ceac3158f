//! The supported methods of the API, and the answers to unsupported ones. `docs/develop/etcd-api.md` shows the same list.

use super::json::{Described, Shape};
use super::{Failure, messages};
use crate::api::Right;

pub struct Method {
    /// `PACKAGE.SERVICE/METHOD`.
    pub path: &'static str,
    /// Its paths for programs that post JSON, without the version at their beginning.
    pub json_paths: &'static [&'static str],
    /// The right that it needs. Whether a transaction writes is known once it is decoded.
    pub right: Right,
    pub request: fn() -> &'static Shape,
    pub answer: fn() -> &'static Shape,
}

macro_rules! methods {
    ($($service:literal { $($method:ident $($json_path:literal)*: $right:ident $request:ident -> $answer:ident,)+ })+) => {
        /// The supported methods.
        pub const METHODS: &[Method] = &[$($(Method {
            path: concat!($service, "/", stringify!($method)),
            json_paths: &[$($json_path),*],
            right: Right::$right,
            request: <messages::$request as Described>::shape,
            answer: <messages::$answer as Described>::shape,
        },)+)+];
    };
}

methods! {
    "etcdserverpb.KV" {
        Range "kv/range": Read RangeRequest -> RangeResponse,
        RangeStream: Read RangeRequest -> RangeStreamResponse,
        Put "kv/put": Write PutRequest -> PutResponse,
        DeleteRange "kv/deleterange": Write DeleteRangeRequest -> DeleteRangeResponse,
        Txn "kv/txn": Read TxnRequest -> TxnResponse,
        Compact "kv/compaction": Write CompactionRequest -> HeaderOnly,
    }
    "etcdserverpb.Watch" {
        Watch "watch": Read WatchRequest -> WatchResponse,
    }
    "etcdserverpb.Lease" {
        LeaseGrant "lease/grant": Write LeaseGrantRequest -> LeaseGrantResponse,
        LeaseRevoke "lease/revoke" "kv/lease/revoke": Write LeaseRevokeRequest -> HeaderOnly,
        LeaseKeepAlive "lease/keepalive": Write LeaseKeepAliveRequest -> LeaseKeepAliveResponse,
        LeaseTimeToLive "lease/timetolive" "kv/lease/timetolive": Read LeaseTimeToLiveRequest -> LeaseTimeToLiveResponse,
        LeaseLeases "lease/leases" "kv/lease/leases": Read Empty -> LeaseLeasesResponse,
    }
    "etcdserverpb.Cluster" {
        MemberList "cluster/member/list": Read MemberListRequest -> MemberListResponse,
    }
    "etcdserverpb.Maintenance" {
        Status "maintenance/status": Read Empty -> StatusResponse,
        Alarm "maintenance/alarm": Read AlarmRequest -> AlarmResponse,
        Defragment "maintenance/defragment": Read Empty -> HeaderOnly,
        Hash "maintenance/hash": Read Empty -> HashResponse,
        HashKV "maintenance/hashkv": Read HashKvRequest -> HashKvResponse,
        Snapshot "maintenance/snapshot": Read Empty -> SnapshotResponse,
        MoveLeader "maintenance/transfer-leadership": Administer MoveLeaderRequest -> HeaderOnly,
    }
    "etcdserverpb.Auth" {
        Authenticate "auth/authenticate": Read PasswordRequest -> AuthenticateResponse,
        AuthStatus "auth/status": Read Empty -> AuthStatusResponse,
        AuthEnable "auth/enable": Write Empty -> HeaderOnly,
        AuthDisable "auth/disable": Write Empty -> HeaderOnly,
        UserAdd "auth/user/add": Write UserAddRequest -> HeaderOnly,
        UserGet "auth/user/get": Read NameRequest -> RolesResponse,
        UserList "auth/user/list": Read Empty -> UsersResponse,
        UserDelete "auth/user/delete": Write NameRequest -> HeaderOnly,
        UserChangePassword "auth/user/changepw": Write ChangePasswordRequest -> HeaderOnly,
        UserGrantRole "auth/user/grant": Write GrantRoleRequest -> HeaderOnly,
        UserRevokeRole "auth/user/revoke": Write RevokeRoleRequest -> HeaderOnly,
        RoleAdd "auth/role/add": Write NameRequest -> HeaderOnly,
        RoleGet "auth/role/get": Read RoleRequest -> RoleGetResponse,
        RoleList "auth/role/list": Read Empty -> RolesResponse,
        RoleDelete "auth/role/delete": Write RoleRequest -> HeaderOnly,
        RoleGrantPermission "auth/role/grant": Write GrantPermissionRequest -> HeaderOnly,
        RoleRevokePermission "auth/role/revoke": Write RevokePermissionRequest -> HeaderOnly,
    }
    "v3lockpb.Lock" {
        Lock "lock/lock": Write LockRequest -> LockResponse,
        Unlock "lock/unlock": Write UnlockRequest -> HeaderOnly,
    }
    "v3electionpb.Election" {
        Campaign "election/campaign": Write CampaignRequest -> CampaignResponse,
        Proclaim "election/proclaim": Write ProclaimRequest -> HeaderOnly,
        Leader "election/leader": Read LeaderRequest -> LeaderResponse,
        Observe "election/observe": Read LeaderRequest -> LeaderResponse,
        Resign "election/resign": Write ResignRequest -> HeaderOnly,
    }
    "grpc.health.v1.Health" {
        Check: Read Empty -> HealthCheckResponse,
    }
}

/// The supported method with this path, which has no leading slash.
///
/// # Errors
/// The method is not supported.
pub fn method(path: &str) -> Result<&'static Method, Failure> {
    METHODS.iter().find(|method| method.path == path).ok_or_else(|| missing(path))
}

/// The user that must make a call after `auth enable`, apart from the permissions for keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NeededUser {
    Any,
    Root,
}

/// None for calls that need no user, and for those whose permissions depend on their keys.
pub fn needed_user(path: &str) -> Option<NeededUser> {
    if path == "etcdserverpb.KV/Compact" {
        // A compaction ends the older reads and watches of all users.
        return Some(NeededUser::Root);
    }
    match path.strip_prefix("etcdserverpb.Maintenance/")? {
        "Status" | "Alarm" => Some(NeededUser::Any),
        _ => Some(NeededUser::Root),
    }
}

/// Unsupported services and methods, each with an alternative. If a path begins with several entries, the first of them
/// applies.
pub const MISSING: &[(&str, &str)] = &[
    ("etcdserverpb.Cluster/MemberAdd", "a member joins with a token: `raftctl token create`"),
    ("etcdserverpb.Cluster/", "members are changed with `raftctl member`"),
    ("etcdserverpb.Maintenance/", "this is not supported; `raftctl status` shows the health of the cluster"),
];

/// The error of an unsupported method; `path` is without its leading slash.
pub fn missing(path: &str) -> Failure {
    let known = MISSING.iter().find(|(start, _)| path.starts_with(start));
    match known {
        Some((_, instead)) => Failure::missing(instead),
        None => Failure::missing("there is no such method"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As in etcd: a backup has all keys, and a compaction concerns the history of all.
    #[test]
    fn maintenance_and_compactions_are_for_root_and_health_is_for_every_user() {
        let needed = |path: &str| needed_user(path).map(|user| user == NeededUser::Root);
        assert_eq!(
            ["Snapshot", "MoveLeader"].map(|call| needed(&format!("etcdserverpb.Maintenance/{call}"))),
            [Some(true); 2]
        );
        assert_eq!(
            ["Status", "Alarm"].map(|call| needed(&format!("etcdserverpb.Maintenance/{call}"))),
            [Some(false); 2]
        );
        assert_eq!(needed("etcdserverpb.KV/Compact"), Some(true));
        assert_eq!(needed("etcdserverpb.KV/Put"), None, "the needed right depends on the keys");
    }

    #[test]
    fn the_advice_for_a_missing_method_is_the_most_specific_one() {
        assert!(missing("etcdserverpb.Cluster/MemberAdd").text.contains("raftctl token create"));
        assert!(missing("etcdserverpb.Cluster/MemberRemove").text.contains("raftctl member"));
        assert_eq!(missing("a.B/C").text, "raftctl: there is no such method");
    }
}
