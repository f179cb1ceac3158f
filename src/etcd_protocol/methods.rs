//! The supported methods of the API, and the answers to unsupported ones. `docs/develop/etcd-api.md` shows the same list.

use raftctl_kv::api::Right;

use crate::json::{Described, Shape};
use crate::{Failure, messages};

pub struct Method {
    pub rpc: Rpc,
    /// `PACKAGE.SERVICE/METHOD`.
    pub path: &'static str,
    /// Its paths for programs that post JSON, without the version at their beginning.
    pub json_paths: &'static [&'static str],
    /// The right that it needs. Whether a transaction writes is known once it is decoded.
    pub right: Right,
    pub concerns: Concerns,
    pub request: fn() -> &'static Shape,
    pub answer: fn() -> &'static Shape,
}

/// What a method can show or change, which decides whether a limited identity may call it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Concerns {
    /// No data. Clients need these methods to connect.
    Nothing,
    /// The keys or leases that the request names. They are checked once it is decoded.
    Keys,
    Cluster,
}

macro_rules! methods {
    ($($name:ident $service:literal { $($method:ident $($json_path:literal)*: $right:ident $concerns:ident $request:ident -> $answer:ident,)+ })+) => {
        /// A supported method as a value. Matches on it have no wildcard, so a new row does not compile without its handler.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Rpc {
            $($name(rpc::$name),)+
        }

        /// The methods of each service.
        pub mod rpc {
            $(#[derive(Clone, Copy, Debug, PartialEq, Eq)]
            pub enum $name {
                $($method,)+
            })+
        }

        /// The supported methods.
        pub const METHODS: &[Method] = &[$($(Method {
            rpc: Rpc::$name(rpc::$name::$method),
            path: concat!($service, "/", stringify!($method)),
            json_paths: &[$($json_path),*],
            right: Right::$right,
            concerns: Concerns::$concerns,
            request: <messages::$request as Described>::shape,
            answer: <messages::$answer as Described>::shape,
        },)+)+];
    };
}

methods! {
    Kv "etcdserverpb.KV" {
        Range "kv/range": Read Keys RangeRequest -> RangeResponse,
        RangeStream: Read Keys RangeRequest -> RangeStreamResponse,
        Put "kv/put": Write Keys PutRequest -> PutResponse,
        DeleteRange "kv/deleterange": Write Keys DeleteRangeRequest -> DeleteRangeResponse,
        Txn "kv/txn": Read Keys TxnRequest -> TxnResponse,
        Compact "kv/compaction": Write Cluster CompactionRequest -> HeaderOnly,
    }
    Watch "etcdserverpb.Watch" {
        Watch "watch": Read Keys WatchRequest -> WatchResponse,
    }
    Lease "etcdserverpb.Lease" {
        LeaseGrant "lease/grant": Write Keys LeaseGrantRequest -> LeaseGrantResponse,
        LeaseRevoke "lease/revoke" "kv/lease/revoke": Write Keys LeaseRevokeRequest -> HeaderOnly,
        LeaseKeepAlive "lease/keepalive": Write Keys LeaseKeepAliveRequest -> LeaseKeepAliveResponse,
        LeaseTimeToLive "lease/timetolive" "kv/lease/timetolive": Read Keys LeaseTimeToLiveRequest -> LeaseTimeToLiveResponse,
        LeaseLeases "lease/leases" "kv/lease/leases": Read Cluster Empty -> LeaseLeasesResponse,
    }
    Cluster "etcdserverpb.Cluster" {
        MemberList "cluster/member/list": Read Nothing MemberListRequest -> MemberListResponse,
    }
    Maintenance "etcdserverpb.Maintenance" {
        Status "maintenance/status": Read Nothing Empty -> StatusResponse,
        Alarm "maintenance/alarm": Read Nothing AlarmRequest -> AlarmResponse,
        Defragment "maintenance/defragment": Read Cluster Empty -> HeaderOnly,
        Hash "maintenance/hash": Read Cluster Empty -> HashResponse,
        HashKV "maintenance/hashkv": Read Cluster HashKvRequest -> HashKvResponse,
        Snapshot "maintenance/snapshot": Read Cluster Empty -> SnapshotResponse,
        MoveLeader "maintenance/transfer-leadership": Administer Cluster MoveLeaderRequest -> HeaderOnly,
    }
    Auth "etcdserverpb.Auth" {
        Authenticate "auth/authenticate": Read Nothing PasswordRequest -> AuthenticateResponse,
        AuthStatus "auth/status": Read Nothing Empty -> AuthStatusResponse,
        AuthEnable "auth/enable": Write Cluster Empty -> HeaderOnly,
        AuthDisable "auth/disable": Write Cluster Empty -> HeaderOnly,
        UserAdd "auth/user/add": Write Cluster UserAddRequest -> HeaderOnly,
        UserGet "auth/user/get": Read Cluster NameRequest -> RolesResponse,
        UserList "auth/user/list": Read Cluster Empty -> UsersResponse,
        UserDelete "auth/user/delete": Write Cluster NameRequest -> HeaderOnly,
        UserChangePassword "auth/user/changepw": Write Cluster ChangePasswordRequest -> HeaderOnly,
        UserGrantRole "auth/user/grant": Write Cluster GrantRoleRequest -> HeaderOnly,
        UserRevokeRole "auth/user/revoke": Write Cluster RevokeRoleRequest -> HeaderOnly,
        RoleAdd "auth/role/add": Write Cluster NameRequest -> HeaderOnly,
        RoleGet "auth/role/get": Read Cluster RoleRequest -> RoleGetResponse,
        RoleList "auth/role/list": Read Cluster Empty -> RolesResponse,
        RoleDelete "auth/role/delete": Write Cluster RoleRequest -> HeaderOnly,
        RoleGrantPermission "auth/role/grant": Write Cluster GrantPermissionRequest -> HeaderOnly,
        RoleRevokePermission "auth/role/revoke": Write Cluster RevokePermissionRequest -> HeaderOnly,
    }
    Lock "v3lockpb.Lock" {
        Lock "lock/lock": Write Keys LockRequest -> LockResponse,
        Unlock "lock/unlock": Write Keys UnlockRequest -> HeaderOnly,
    }
    Election "v3electionpb.Election" {
        Campaign "election/campaign": Write Keys CampaignRequest -> CampaignResponse,
        Proclaim "election/proclaim": Write Keys ProclaimRequest -> HeaderOnly,
        Leader "election/leader": Read Keys LeaderRequest -> LeaderResponse,
        Observe "election/observe": Read Keys LeaderRequest -> LeaderResponse,
        Resign "election/resign": Write Keys ResignRequest -> HeaderOnly,
    }
    Health "grpc.health.v1.Health" {
        Check: Read Nothing Empty -> HealthCheckResponse,
        Watch: Read Nothing Empty -> HealthCheckResponse,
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
