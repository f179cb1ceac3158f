//! Changes of users of the etcd API in the payload of a record, and the errors in the responses.

use super::super::users::PermissionMessage;
use super::EntryError;
use crate::codec::convert::{Convert, convert};
use crate::codec::messages::message;
use crate::state_machine::{KeyRange, UserChange, UsersError};

message! {
    /// All changes in one message: each kind uses the fields that it needs.
    UserChangeMessage {
        /// A `ChangeKind`.
        kind: int32 = 1,
        /// The user, or the role if the change is about no user.
        name: string = 2,
        role: string = 3,
        hash: bytes optional = 4,
        permission: message optional<PermissionMessage> = 5,
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
enum ChangeKind {
    Unspecified = 0,
    TurnOn = 1,
    TurnOff = 2,
    AddUser = 3,
    DeleteUser = 4,
    ChangePassword = 5,
    GrantRole = 6,
    RevokeRole = 7,
    AddRole = 8,
    DeleteRole = 9,
    GrantPermission = 10,
    RevokePermission = 11,
}

impl Convert<UserChangeMessage> for UserChange {
    fn to_message(self) -> UserChangeMessage {
        let of = |kind: ChangeKind, name: String| UserChangeMessage {
            kind: kind as i32,
            name,
            ..UserChangeMessage::default()
        };
        match self {
            UserChange::TurnOn => of(ChangeKind::TurnOn, String::new()),
            UserChange::TurnOff => of(ChangeKind::TurnOff, String::new()),
            UserChange::AddUser { name, hash } => UserChangeMessage { hash, ..of(ChangeKind::AddUser, name) },
            UserChange::DeleteUser { name } => of(ChangeKind::DeleteUser, name),
            UserChange::ChangePassword { name, hash } => {
                UserChangeMessage { hash: Some(hash), ..of(ChangeKind::ChangePassword, name) }
            }
            UserChange::GrantRole { user, role } => UserChangeMessage { role, ..of(ChangeKind::GrantRole, user) },
            UserChange::RevokeRole { user, role } => UserChangeMessage { role, ..of(ChangeKind::RevokeRole, user) },
            UserChange::AddRole { name } => of(ChangeKind::AddRole, name),
            UserChange::DeleteRole { name } => of(ChangeKind::DeleteRole, name),
            UserChange::GrantPermission { role, permission } => {
                UserChangeMessage { permission: Some((&permission).into()), ..of(ChangeKind::GrantPermission, role) }
            }
            UserChange::RevokePermission { role, keys: KeyRange { key, range_end } } => {
                let permission = Some(PermissionMessage { key, range_end, access: 0 });
                UserChangeMessage { permission, ..of(ChangeKind::RevokePermission, role) }
            }
        }
    }

    fn from_message(message: UserChangeMessage) -> Result<UserChange, EntryError> {
        let UserChangeMessage { kind, name, role, hash, permission } = message;
        let missing = || EntryError::Malformed("a change of users lacks a field".to_owned());
        Ok(match ChangeKind::try_from(kind).map_err(|_| EntryError::UnknownCommand)? {
            ChangeKind::Unspecified => return Err(EntryError::UnknownCommand),
            ChangeKind::TurnOn => UserChange::TurnOn,
            ChangeKind::TurnOff => UserChange::TurnOff,
            ChangeKind::AddUser => UserChange::AddUser { name, hash },
            ChangeKind::DeleteUser => UserChange::DeleteUser { name },
            ChangeKind::ChangePassword => UserChange::ChangePassword { name, hash: hash.ok_or_else(missing)? },
            ChangeKind::GrantRole => UserChange::GrantRole { user: name, role },
            ChangeKind::RevokeRole => UserChange::RevokeRole { user: name, role },
            ChangeKind::AddRole => UserChange::AddRole { name },
            ChangeKind::DeleteRole => UserChange::DeleteRole { name },
            ChangeKind::GrantPermission => {
                let permission = permission.ok_or_else(missing)?.to_permission().ok_or(EntryError::UnknownCommand)?;
                UserChange::GrantPermission { role: name, permission }
            }
            ChangeKind::RevokePermission => {
                let PermissionMessage { key, range_end, .. } = permission.ok_or_else(missing)?;
                UserChange::RevokePermission { role: name, keys: KeyRange::new(key, range_end) }
            }
        })
    }
}

convert! { UsersError = u64 {
    (UsersError::NoRootUser) = (1),
    (UsersError::NoRootRole) = (2),
    (UsersError::UserExists) = (3),
    (UsersError::UserEmpty) = (4),
    (UsersError::UserNotFound) = (5),
    (UsersError::RoleExists) = (6),
    (UsersError::RoleEmpty) = (7),
    (UsersError::RoleNotFound) = (8),
    (UsersError::RoleNotGranted) = (9),
    (UsersError::PermissionNotGranted) = (10),
    (UsersError::Invalid) = (11),
    (UsersError::Denied) = (12),
    (UsersError::TooLarge) = (13),
} }

#[cfg(test)]
pub(super) mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::state_machine::{Access, Permission};

    pub(in super::super) fn any_change() -> impl Strategy<Value = UserChange> {
        let name = || "[a-z]{0,4}";
        let bytes = || proptest::collection::vec(any::<u8>(), 0..9);
        let keys = || (bytes(), bytes()).prop_map(|(key, range_end)| KeyRange::new(key, range_end));
        let access = prop::sample::select(vec![Access::Read, Access::Write, Access::ReadAndWrite]);
        prop_oneof![
            Just(UserChange::TurnOn),
            Just(UserChange::TurnOff),
            (name(), proptest::option::of(bytes())).prop_map(|(name, hash)| UserChange::AddUser { name, hash }),
            name().prop_map(|name| UserChange::DeleteUser { name }),
            (name(), bytes()).prop_map(|(name, hash)| UserChange::ChangePassword { name, hash }),
            (name(), name()).prop_map(|(user, role)| UserChange::GrantRole { user, role }),
            (name(), name()).prop_map(|(user, role)| UserChange::RevokeRole { user, role }),
            name().prop_map(|name| UserChange::AddRole { name }),
            name().prop_map(|name| UserChange::DeleteRole { name }),
            (name(), keys(), access).prop_map(|(role, keys, access)| UserChange::GrantPermission {
                role,
                permission: Permission::new(keys, access)
            }),
            (name(), keys()).prop_map(|(role, keys)| UserChange::RevokePermission { role, keys }),
        ]
    }
}
