//! Users of the etcd API with their roles, and whether programs written for etcd must log in as one of them.
//!
//! Names, errors and the order of the checks are those of etcd. This module has only hashes of passwords. The module
//! `etcd` computes and compares the hashes, which takes long on purpose. `permissions` says what a user may do.

use std::collections::{BTreeMap, BTreeSet};

use rapidhash::v3::rapidhash_v3;

use super::requests::KeyRange;

/// First entry version that has users.
pub const ENTRY_VERSION_OF_USERS: u16 = 9;

/// Name of the user, and of the role, that may do everything.
pub const ROOT: &str = "root";

/// Longest name of a user or a role, and longest hash of a password.
pub const NAME_BYTES_MAX: usize = 256;

/// Maximum size of all users and roles in bytes, as `bytes` counts them: some 15,000 users. Each change copies them,
/// and each snapshot has them.
pub const USERS_BYTES_MAX: u64 = 4 << 20;

/// Overhead of each name, key or other part of a user or role, in bytes, which counts in addition to its length.
const PART_BYTES: usize = 24;

/// All users and roles as of one log index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Users {
    is_on: bool,
    /// Counts the changes, beginning with 1 as in etcd.
    revision: u64,
    /// Index of the entry since which programs must log in.
    on_since: u64,
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, Role>,
    /// Hash of everything above, and its size with the overhead.
    sum: u64,
    bytes: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct User {
    /// None for a user who cannot give a password, but has a certificate.
    pub password_hash: Option<Vec<u8>>,
    pub roles: BTreeSet<String>,
    /// Index of the entry that made the user or changed the password. Programs that logged in before it must log in
    /// again.
    pub changed_at: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Role {
    /// In the order of their first keys.
    pub permissions: Vec<Permission>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Permission {
    pub keys: KeyRange,
    pub access: Access,
}

/// The numbers are those of etcd.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    Read = 0,
    Write = 1,
    ReadAndWrite = 2,
}

/// A change of users and roles. A hash is that of a password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserChange {
    /// From now on, programs written for etcd must log in as a user.
    TurnOn,
    TurnOff,
    AddUser {
        name: String,
        hash: Option<Vec<u8>>,
    },
    DeleteUser {
        name: String,
    },
    ChangePassword {
        name: String,
        hash: Vec<u8>,
    },
    GrantRole {
        user: String,
        role: String,
    },
    RevokeRole {
        user: String,
        role: String,
    },
    AddRole {
        name: String,
    },
    DeleteRole {
        name: String,
    },
    GrantPermission {
        role: String,
        permission: Permission,
    },
    RevokePermission {
        role: String,
        keys: KeyRange,
    },
}

/// Why a change of users has no effect, or a user may not do something.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UsersError {
    #[error("there is no user `{ROOT}`")]
    NoRootUser,
    #[error("the user `{ROOT}` does not have the role `{ROOT}`")]
    NoRootRole,
    #[error("the user already exists")]
    UserExists,
    #[error("the user name is empty")]
    UserEmpty,
    #[error("there is no such user")]
    UserNotFound,
    #[error("the role already exists")]
    RoleExists,
    #[error("the role name is empty")]
    RoleEmpty,
    #[error("there is no such role")]
    RoleNotFound,
    #[error("the user does not have this role")]
    RoleNotGranted,
    #[error("the role does not have this permission")]
    PermissionNotGranted,
    #[error(
        "the keys are not a valid range, or the user or role `{ROOT}` would be removed while authentication is \
        enabled"
    )]
    Invalid,
    #[error("permission denied")]
    Denied,
    #[error("a name is longer than {NAME_BYTES_MAX} bytes, or all users and roles take more than {} MiB", USERS_BYTES_MAX >> 20)]
    TooLarge,
}

impl Default for Users {
    fn default() -> Users {
        Users::restore([0, 1, 0], BTreeMap::new(), BTreeMap::new())
    }
}

impl Users {
    /// The users from a snapshot or a backup. `numbers` is what the method of that name returned.
    pub fn restore(numbers: [u64; 3], users: BTreeMap<String, User>, roles: BTreeMap<String, Role>) -> Users {
        let [is_on, revision, on_since] = numbers;
        let mut restored = Users { is_on: is_on != 0, revision, on_since, users, roles, sum: 0, bytes: 0 };
        (restored.sum, restored.bytes) = restored.count();
        restored
    }

    /// The users without permissions that begin at the empty key. Older releases of etcd store such a permission, and
    /// it allows nothing there.
    #[must_use]
    pub fn without_void_permissions(&self) -> Users {
        let mut roles = self.roles.clone();
        roles.values_mut().for_each(|role| role.permissions.retain(|permission| !permission.keys.key.is_empty()));
        Users::restore(self.numbers(), self.users.clone(), roles)
    }

    /// Everything but the users and roles: whether programs must log in, the revision, and since when they must.
    pub fn numbers(&self) -> [u64; 3] {
        [self.is_on.into(), self.revision, self.on_since]
    }

    /// Whether programs written for etcd must log in as a user.
    pub fn is_on(&self) -> bool {
        self.is_on
    }

    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// A number that rises with every change. The revision does not count `auth enable`.
    pub fn version(&self) -> u64 {
        self.revision.saturating_mul(2).saturating_add(self.is_on.into())
    }

    pub fn users(&self) -> &BTreeMap<String, User> {
        &self.users
    }

    pub fn roles(&self) -> &BTreeMap<String, Role> {
        &self.roles
    }

    /// Whether a program that logged in as this user, as of the entry at `index`, is still logged in.
    pub fn is_logged_in(&self, name: &str, index: u64) -> bool {
        self.on_since <= index && self.users.get(name).is_some_and(|user| user.changed_at <= index)
    }

    /// Hash of everything, for the digest of the state.
    pub fn sum(&self) -> u64 {
        self.sum
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Applies the change of the entry at `index`. After an error, nothing has changed.
    pub(super) fn change(&mut self, index: u64, change: &UserChange) -> Result<(), UsersError> {
        if !change.fits(self.bytes) {
            return Err(UsersError::TooLarge);
        }
        let sum_error = self.sum_error();
        let has_changed = match change {
            UserChange::TurnOn => self.turn_on(index),
            UserChange::TurnOff => Ok(core::mem::replace(&mut self.is_on, false)),
            UserChange::AddUser { name, hash } => self.add_user(index, name, hash.clone()),
            UserChange::DeleteUser { name } => self.delete_user(name),
            UserChange::ChangePassword { name, hash } => self.change_password(index, name, hash),
            UserChange::GrantRole { user, role } => self.grant_role(user, role),
            UserChange::RevokeRole { user, role } => self.revoke_role(user, role),
            UserChange::AddRole { name } => self.add_role(name),
            UserChange::DeleteRole { name } => self.delete_role(name),
            UserChange::GrantPermission { role, permission } => self.grant_permission(role, permission),
            UserChange::RevokePermission { role, keys } => self.revoke_permission(role, keys),
        }?;
        self.revision += u64::from(has_changed);
        (self.sum, self.bytes) = self.count();
        // Otherwise a change would give damaged users a matching hash.
        self.sum = self.sum.wrapping_add(sum_error);
        Ok(())
    }

    /// As in etcd, the revision does not count this change.
    fn turn_on(&mut self, index: u64) -> Result<bool, UsersError> {
        if !self.is_on {
            let root = self.users.get(ROOT).ok_or(UsersError::NoRootUser)?;
            if !root.roles.contains(ROOT) {
                return Err(UsersError::NoRootRole);
            }
            (self.is_on, self.on_since) = (true, index);
        }
        Ok(false)
    }

    fn add_user(&mut self, index: u64, name: &str, hash: Option<Vec<u8>>) -> Result<bool, UsersError> {
        match name {
            "" => Err(UsersError::UserEmpty),
            name if self.users.contains_key(name) => Err(UsersError::UserExists),
            name => {
                let user = User { password_hash: hash, roles: BTreeSet::new(), changed_at: index };
                self.users.insert(name.to_owned(), user);
                Ok(true)
            }
        }
    }

    fn delete_user(&mut self, name: &str) -> Result<bool, UsersError> {
        if self.is_on && name == ROOT {
            return Err(UsersError::Invalid);
        }
        self.users.remove(name).map(|_| true).ok_or(UsersError::UserNotFound)
    }

    /// A user without a password stays without one.
    fn change_password(&mut self, index: u64, name: &str, hash: &[u8]) -> Result<bool, UsersError> {
        let user = self.users.get_mut(name).ok_or(UsersError::UserNotFound)?;
        if let Some(password_hash) = &mut user.password_hash {
            *password_hash = hash.to_vec();
        }
        user.changed_at = index;
        Ok(true)
    }

    fn grant_role(&mut self, user: &str, role: &str) -> Result<bool, UsersError> {
        let user = self.users.get_mut(user).ok_or(UsersError::UserNotFound)?;
        if role != ROOT && !self.roles.contains_key(role) {
            return Err(UsersError::RoleNotFound);
        }
        Ok(user.roles.insert(role.to_owned()))
    }

    fn revoke_role(&mut self, user: &str, role: &str) -> Result<bool, UsersError> {
        if self.is_on && user == ROOT && role == ROOT {
            return Err(UsersError::Invalid);
        }
        let user = self.users.get_mut(user).ok_or(UsersError::UserNotFound)?;
        if user.roles.remove(role) { Ok(true) } else { Err(UsersError::RoleNotGranted) }
    }

    fn add_role(&mut self, name: &str) -> Result<bool, UsersError> {
        match name {
            "" => Err(UsersError::RoleEmpty),
            name if self.roles.contains_key(name) => Err(UsersError::RoleExists),
            name => Ok(self.roles.insert(name.to_owned(), Role::default()).is_none()),
        }
    }

    fn delete_role(&mut self, name: &str) -> Result<bool, UsersError> {
        if self.is_on && name == ROOT {
            return Err(UsersError::Invalid);
        }
        self.roles.remove(name).ok_or(UsersError::RoleNotFound)?;
        self.users.values_mut().for_each(|user| {
            user.roles.remove(name);
        });
        Ok(true)
    }

    fn grant_permission(&mut self, role: &str, permission: &Permission) -> Result<bool, UsersError> {
        if permission.keys.key.is_empty() || permission.keys.bounds().is_none() {
            return Err(UsersError::Invalid);
        }
        let Role { permissions } = self.roles.get_mut(role).ok_or(UsersError::RoleNotFound)?;
        match permissions.iter_mut().find(|own| own.keys == permission.keys) {
            Some(own) => own.access = permission.access,
            None => {
                let at = permissions.partition_point(|own| own.keys.key <= permission.keys.key);
                permissions.insert(at, permission.clone());
            }
        }
        Ok(true)
    }

    fn revoke_permission(&mut self, role: &str, keys: &KeyRange) -> Result<bool, UsersError> {
        let Role { permissions } = self.roles.get_mut(role).ok_or(UsersError::RoleNotFound)?;
        let at = permissions.iter().position(|own| own.keys == *keys).ok_or(UsersError::PermissionNotGranted)?;
        permissions.remove(at);
        Ok(true)
    }

    /// The difference between the stored hash and that of the present content: zero for intact users.
    pub(super) fn sum_error(&self) -> u64 {
        self.sum.wrapping_sub(self.count().0)
    }

    pub(super) fn damage(&mut self) -> bool {
        self.users.values_mut().any(|user| user.roles.insert(ROOT.to_owned()))
    }

    /// Computes the hash and the bytes.
    fn count(&self) -> (u64, u64) {
        let mut all = Content::default();
        self.numbers().iter().for_each(|number| all.add(&number.to_le_bytes()));
        for (name, User { password_hash, roles, changed_at }) in &self.users {
            all.add(name.as_bytes());
            all.add(&changed_at.to_le_bytes());
            // No hash is empty, so an empty part means that the user has no password.
            all.add(password_hash.as_deref().unwrap_or_default());
            roles.iter().for_each(|role| all.add(role.as_bytes()));
            all.end_item();
        }
        all.end_item();
        for (name, Role { permissions }) in &self.roles {
            all.add(name.as_bytes());
            for Permission { keys, access } in permissions {
                all.add(&keys.key);
                all.add(&keys.range_end);
                all.add(&[*access as u8]);
            }
            all.end_item();
        }
        (rapidhash_v3(&all.hashed), (all.hashed.len() + all.parts * PART_BYTES) as u64)
    }
}

/// All content in a form that differs between any two states.
#[derive(Default)]
struct Content {
    hashed: Vec<u8>,
    parts: usize,
}

impl Content {
    fn add(&mut self, part: &[u8]) {
        self.hashed.extend_from_slice(&(part.len() as u32).to_le_bytes());
        self.hashed.extend_from_slice(part);
        self.parts += 1;
    }

    /// Marks the end of an item with a length that no part has.
    fn end_item(&mut self) {
        self.hashed.extend_from_slice(&u32::MAX.to_le_bytes());
    }
}

impl Permission {
    pub fn new(keys: KeyRange, access: Access) -> Permission {
        Permission { keys, access }
    }
}

impl User {
    pub fn new(password_hash: Option<Vec<u8>>, roles: BTreeSet<String>, changed_at: u64) -> User {
        User { password_hash, roles, changed_at }
    }
}

impl Role {
    /// `permissions` may have any order.
    pub fn new(mut permissions: Vec<Permission>) -> Role {
        permissions.sort_by(|one, other| one.keys.key.cmp(&other.keys.key));
        Role { permissions }
    }
}

impl UserChange {
    /// Whether its names are short enough, and all users and roles would stay below their limit. `bytes` is their size
    /// before the change.
    fn fits(&self, bytes: u64) -> bool {
        let (names, added): ([&[u8]; 2], u64) = match self {
            UserChange::TurnOn | UserChange::TurnOff => return true,
            UserChange::AddUser { name, hash } => ([name.as_bytes(), hash.as_deref().unwrap_or_default()], 4),
            UserChange::ChangePassword { name, hash } => ([name.as_bytes(), hash], 0),
            UserChange::GrantRole { user, role } => ([user.as_bytes(), role.as_bytes()], 1),
            UserChange::AddRole { name } => ([name.as_bytes(), b""], 1),
            UserChange::GrantPermission { role, permission: Permission { keys, .. } } => {
                let keys_bytes = (keys.key.len() + keys.range_end.len()) as u64;
                return role.len() <= NAME_BYTES_MAX && bytes + keys_bytes + 3 * PART_BYTES as u64 <= USERS_BYTES_MAX;
            }
            // The others remove something.
            _ => return true,
        };
        let added_bytes = names.iter().map(|name| name.len() as u64).sum::<u64>() + added * PART_BYTES as u64;
        names.iter().all(|name| name.len() <= NAME_BYTES_MAX) && bytes + added_bytes <= USERS_BYTES_MAX
    }
}
