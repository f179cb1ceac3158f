//! Users, passwords and roles.

use super::ResponseHeader;
use crate::declare::{enumeration, message};

message! {
    /// A request about one user, or about a new role.
    NameRequest {
        name: string = 1,
    }
}

message! { PasswordRequest {
    name: string = 1,
    password: string = 2,
} }

message! { ChangePasswordRequest {
    name: string = 1,
    password: string = 2,
    /// In base64.
    hashed_password "hashedPassword": string = 3,
} }

message! { GrantRoleRequest {
    user: string = 1,
    role: string = 2,
} }

message! { RevokeRoleRequest {
    name: string = 1,
    role: string = 2,
} }

message! { RoleRequest {
    role: string = 1,
} }

message! { UserAddRequest {
    name: string = 1,
    password: string = 2,
    options: message optional<UserAddOptions> = 3,
} }

message! { UserAddOptions {
    no_password: bool = 1,
} }

message! { GrantPermissionRequest {
    role "name": string = 1,
    permission "perm": message optional<Permission> = 2,
} }

message! { RevokePermissionRequest {
    role: string = 1,
    key: bytes = 2,
    range_end: bytes = 3,
} }

message! { Permission {
    access "permType": (int32) i32 [PermissionType] = 1,
    key: bytes = 2,
    range_end: bytes = 3,
} }

enumeration! { PermissionType {
    Read "READ" = 0,
    Write "WRITE" = 1,
    Readwrite "READWRITE" = 2,
} }

message! { AuthenticateResponse {
    header: message optional<ResponseHeader> = 1,
    token: string = 2,
} }

message! { AuthStatusResponse {
    header: message optional<ResponseHeader> = 1,
    enabled: bool = 2,
    revision "authRevision": uint64 = 3,
} }

message! { UsersResponse {
    header: message optional<ResponseHeader> = 1,
    users: string repeated = 2,
} }

message! { RolesResponse {
    header: message optional<ResponseHeader> = 1,
    roles: string repeated = 2,
} }

message! { RoleGetResponse {
    header: message optional<ResponseHeader> = 1,
    permissions "perm": message repeated<Permission> = 2,
} }
