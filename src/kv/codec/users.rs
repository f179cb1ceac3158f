//! Users of the etcd API as bytes: their section in a snapshot's image of the state, and the messages in which etcd
//! stores users and roles.
//!
//! ```text
//! head      | 1 if authentication is on, 8 | auth revision, 8 | index of the entry that turned it on, 8 |
//! part      | kind, 4 | index of the entry that has changed the user, 8 | length, 4 | message |
//! ```
//!
//! Kind 1 is a user, and kind 2 a role, whose index is zero. Users come first, and each kind is sorted by name.

use std::collections::{BTreeMap, BTreeSet};

use bytes::BufMut;
use prost::Message;

use super::messages::message;
use super::snapshot::ImageError;
use crate::state_machine::users::USERS_BYTES_MAX;
use crate::state_machine::{Access, KeyRange, Permission, Role, User, Users};

pub(super) const USERS_HEAD_BYTES: usize = 24;
pub(super) const USERS_PART_BYTES: usize = 16;

const USER: u32 = 1;
const ROLE: u32 = 2;

message! { UserMessage {
    name: string = 1,
    password_hash: bytes = 2,
    roles: string repeated = 3,
    options: message optional<OptionsMessage> = 4,
} }

message! { OptionsMessage {
    has_no_password: bool = 1,
} }

message! { RoleMessage {
    name: string = 1,
    permissions: message repeated<PermissionMessage> = 2,
} }

message! { PermissionMessage {
    access: int32 = 1,
    key: bytes = 2,
    range_end: bytes = 3,
} }

impl From<&Permission> for PermissionMessage {
    fn from(Permission { keys, access, .. }: &Permission) -> PermissionMessage {
        PermissionMessage { access: *access as i32, key: keys.key.clone(), range_end: keys.range_end.clone() }
    }
}

impl PermissionMessage {
    /// None for a kind of access that only a later version knows.
    pub(super) fn to_permission(&self) -> Option<Permission> {
        let access = [Access::Read, Access::Write, Access::ReadAndWrite];
        let access = access.into_iter().find(|access| *access as i32 == self.access)?;
        Some(Permission::new(KeyRange::new(self.key.clone(), self.range_end.clone()), access))
    }
}

/// A user as etcd stores it.
pub(super) fn user_to_bytes(name: &str, user: &User) -> Vec<u8> {
    let message = UserMessage {
        name: name.to_owned(),
        password_hash: user.password_hash.clone().unwrap_or_default(),
        roles: user.roles.iter().cloned().collect(),
        options: Some(OptionsMessage { has_no_password: user.password_hash.is_none() }),
    };
    message.encode_to_vec()
}

pub(super) fn user_from_bytes(bytes: &[u8], changed_at: u64) -> Option<(String, User)> {
    let UserMessage { name, password_hash, roles, options } = UserMessage::decode(bytes).ok()?;
    let has_no_password = options.is_some_and(|options| options.has_no_password);
    let roles: BTreeSet<String> = roles.into_iter().collect();
    Some((name, User::new((!has_no_password).then_some(password_hash), roles, changed_at)))
}

/// A role as etcd stores it.
pub(super) fn role_to_bytes(name: &str, role: &Role) -> Vec<u8> {
    let permissions = role.permissions.iter().map(PermissionMessage::from).collect();
    RoleMessage { name: name.to_owned(), permissions }.encode_to_vec()
}

pub(super) fn role_from_bytes(bytes: &[u8]) -> Option<(String, Role)> {
    let RoleMessage { name, permissions } = RoleMessage::decode(bytes).ok()?;
    let permissions: Option<Vec<Permission>> = permissions.iter().map(PermissionMessage::to_permission).collect();
    Some((name, Role::new(permissions?)))
}

/// One part: its kind, its index, and the message.
type Part = (u32, u64, Vec<u8>);

pub(super) fn users_parts(users: &Users) -> impl Iterator<Item = Part> {
    let roles = users.roles().iter().map(|(name, role)| (ROLE, 0, role_to_bytes(name, role)));
    users.users().iter().map(|(name, user)| (USER, user.changed_at, user_to_bytes(name, user))).chain(roles)
}

/// Length of the whole section.
pub(super) fn users_bytes(users: &Users) -> u64 {
    let parts: usize = users_parts(users).map(|(.., message)| USERS_PART_BYTES + message.len()).sum();
    (USERS_HEAD_BYTES + parts) as u64
}

pub(super) fn put_users_part((kind, changed_at, message): Part, out: &mut Vec<u8>) {
    out.put_u32_le(kind);
    out.put_u64_le(changed_at);
    out.put_u32_le(u32::try_from(message.len()).expect("all users together are bounded"));
    out.put_slice(&message);
}

/// Length of the part with this head.
pub(super) fn users_part_length(head: &[u8]) -> Result<usize, ImageError> {
    let length = u32::from_le_bytes(head[12..16].try_into().expect("four bytes are four bytes"));
    match u64::from(length) <= USERS_BYTES_MAX {
        true => Ok(USERS_PART_BYTES + length as usize),
        false => Err(ImageError::Users),
    }
}

/// Users that are being restored from an image.
#[derive(Debug)]
pub(super) struct RestoringUsers {
    /// The numbers in the head, as `Users::numbers` returns them.
    numbers: [u64; 3],
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, Role>,
}

impl RestoringUsers {
    pub(super) fn new(numbers: [u64; 3]) -> RestoringUsers {
        RestoringUsers { numbers, users: BTreeMap::new(), roles: BTreeMap::new() }
    }

    /// Adds a whole part.
    pub(super) fn push(&mut self, part: &[u8]) -> Result<(), ImageError> {
        let (head, message) = part.split_at(USERS_PART_BYTES);
        let kind = u32::from_le_bytes(head[..4].try_into().expect("four bytes are four bytes"));
        let changed_at = u64::from_le_bytes(head[4..12].try_into().expect("eight bytes are eight bytes"));
        let is_new = match kind {
            USER => {
                let (name, user) = user_from_bytes(message, changed_at).ok_or(ImageError::Users)?;
                self.users.insert(name, user).is_none()
            }
            ROLE if changed_at == 0 => {
                let (name, role) = role_from_bytes(message).ok_or(ImageError::Users)?;
                self.roles.insert(name, role).is_none()
            }
            _ => false,
        };
        if is_new { Ok(()) } else { Err(ImageError::Users) }
    }

    pub(super) fn finish(self) -> Users {
        Users::restore(self.numbers, self.users, self.roles)
    }
}
