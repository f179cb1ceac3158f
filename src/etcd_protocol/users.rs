//! Permissions of roles, as requests and answers have them.

use raftctl_kv::state_machine::users::ROOT;
use raftctl_kv::state_machine::{Access, KeyRange, Permission, Role};

use crate::Failure;
use crate::messages::{Permission as PermissionMessage, PermissionType};

/// # Errors
/// The permission is missing, or of an unknown kind.
pub fn permission(message: Option<PermissionMessage>) -> Result<Permission, Failure> {
    let PermissionMessage { access, key, range_end } = message.ok_or(Failure::NO_PERMISSION_GIVEN)?;
    let access = match PermissionType::try_from(access) {
        Ok(PermissionType::Read) => Access::Read,
        Ok(PermissionType::Write) => Access::Write,
        Ok(PermissionType::Readwrite) => Access::ReadAndWrite,
        Err(_) => return Err(Failure::NO_PERMISSION_GIVEN),
    };
    Ok(Permission::new(KeyRange::new(key, range_end), access))
}

/// The permissions of a role. `root` has all keys, whatever was granted to it.
pub fn permissions(name: &str, role: &Role) -> Vec<PermissionMessage> {
    let message = |Permission { keys, access, .. }: &Permission| {
        let access = match access {
            Access::Read => PermissionType::Read,
            Access::Write => PermissionType::Write,
            Access::ReadAndWrite => PermissionType::Readwrite,
        };
        PermissionMessage { access: access as i32, key: keys.key.clone(), range_end: keys.range_end.clone() }
    };
    match name {
        ROOT => vec![message(&Permission::new(KeyRange::new("", "\0"), Access::ReadAndWrite))],
        _ => role.permissions.iter().map(message).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_has_what_was_granted_and_root_has_all_keys() {
        let message = |access: PermissionType, key: &str, range_end: &str| PermissionMessage {
            access: access as i32,
            key: key.into(),
            range_end: range_end.into(),
        };
        let granted = [
            message(PermissionType::Read, "a", ""),
            message(PermissionType::Write, "b", "c"),
            message(PermissionType::Readwrite, "d", ""),
        ];
        let role = Role::new(granted.iter().map(|one| permission(Some(one.clone())).unwrap()).collect());
        assert_eq!(permissions("app", &role), granted);
        assert_eq!(permissions("root", &role), [message(PermissionType::Readwrite, "", "\0")]);
        for wrong in [None, Some(PermissionMessage { access: 3, ..granted[0].clone() })] {
            assert_eq!(permission(wrong), Err(Failure::NO_PERMISSION_GIVEN));
        }
    }
}
