//! Users and roles under etcd's rules: who may do what, and how requests change them.
//!
//! Later releases of etcd check more than earlier ones, and a log does not name the release that applied it. So each
//! question can be asked with both sets of rules.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::state_machine::{Access, KeyRange, Role, User, UserChange, Users};

use super::request::{Action, Op, Request, Txn};
use super::store::Store;

const ROOT: &str = "root";

/// The permission checks of one request.
pub(super) struct Checks<'a> {
    pub store: &'a Store,
    pub request: &'a Request,
    /// Whether to make every check that any release makes, or only those that all make.
    pub is_strict: bool,
    /// Whether this member answers the client. The others drop the outermost reads before they check a transaction.
    pub answers: bool,
}

impl Checks<'_> {
    pub(super) fn pass(&self) -> bool {
        if !self.store.users.is_on() {
            return true;
        }
        match &self.request.action {
            Action::Write { txn, is_single } => self.may_run(txn, *is_single),
            Action::Revoke(lease) => self.may_use_lease(*lease),
            // etcd compares no revision here.
            Action::Users(_) => self.is_root(),
            _ => true,
        }
    }

    fn is_root(&self) -> bool {
        self.store.users.permit_all(&self.request.user).is_ok()
    }

    fn may(&self, access: Access, key: &[u8], range_end: &[u8]) -> bool {
        let users = &self.store.users;
        let keys = KeyRange::new(key, range_end);
        // For a range that ends before it begins, the answer of etcd depends on the shape of its tree of permissions.
        if !keys.is_one() && keys.bounds().is_none() && !self.is_root() && (self.is_strict || !self.answers) {
            return !self.is_strict;
        }
        let permits = |users: &Users| users.permit(&self.request.user, access, &keys).is_ok();
        self.request.auth_revision >= users.revision()
            && effective(users).as_ref().map_or_else(|| permits(users), permits)
    }

    fn may_use_lease(&self, lease: i64) -> bool {
        (!self.is_strict && self.is_root()) || self.store.keys_of(lease).all(|key| self.may(Access::Write, key, &[]))
    }

    fn may_run(&self, txn: &Txn, is_single: bool) -> bool {
        let may_do = |op: &Op| match op {
            Op::Range(range) => !self.answers || self.may(Access::Read, &range.key, &range.range_end),
            Op::Put(put) => {
                let may_do_rest =
                    || self.may_use_lease(put.lease) && (!put.prev_kv || self.may(Access::Read, &put.key, &[]));
                self.may(Access::Write, &put.key, &[]) && (!(is_single || self.is_strict) || may_do_rest())
            }
            Op::Delete(deletion) => {
                let may = |access| self.may(access, &deletion.key, &deletion.range_end);
                may(Access::Write) && (!deletion.prev_kv || may(Access::Read))
            }
            Op::Txn(inner) => !self.is_strict || self.may_run(inner, false),
        };
        txn.compares.iter().all(|one| self.may(Access::Read, &one.key, &one.range_end)) && txn.ops().all(may_do)
    }
}

/// Whether later releases refuse a permission for these keys. Earlier ones store it, and it matches no key.
pub(super) fn is_invalid(keys: &KeyRange) -> bool {
    keys.key.is_empty() || keys.bounds().is_none()
}

/// Whether a change sets a password for which the log has no valid hash.
pub(super) fn lacks_hash(change: &UserChange) -> bool {
    match change {
        UserChange::AddUser { hash, .. } => hash.as_ref().is_some_and(Vec::is_empty),
        UserChange::ChangePassword { hash, .. } => hash.is_empty(),
        _ => false,
    }
}

/// The users without invalid permissions; none if there are no such permissions.
fn effective(users: &Users) -> Option<Users> {
    users.roles().values().flat_map(|role| &role.permissions).find(|one| is_invalid(&one.keys))?;
    let mut roles = users.roles().clone();
    roles.values_mut().for_each(|role| role.permissions.retain(|one| !is_invalid(&one.keys)));
    Some(Users::restore(users.numbers(), users.users().clone(), roles))
}

/// The users after a change; none if etcd refuses it or it changes nothing.
pub(super) fn changed(before: &Users, change: &UserChange) -> Option<Users> {
    let (mut users, mut roles, mut is_on) = (before.users().clone(), before.roles().clone(), before.is_on());
    let require = |condition: bool| condition.then_some(());
    match change {
        UserChange::TurnOn => {
            require(!is_on && users.get(ROOT)?.is_root())?;
            // The revision does not count this change.
            return Some(Users::restore([1, before.revision(), 0], users, roles));
        }
        UserChange::TurnOff => require(std::mem::take(&mut is_on))?,
        UserChange::AddUser { name, hash } => {
            require(!name.is_empty() && !users.contains_key(name))?;
            users.insert(name.clone(), User::new(hash.clone(), BTreeSet::new(), 0));
        }
        UserChange::DeleteUser { name } => require(!(is_on && name == ROOT) && users.remove(name).is_some())?,
        UserChange::ChangePassword { name, hash } => {
            users.get_mut(name)?.password_hash.iter_mut().for_each(|own| own.clone_from(hash));
        }
        UserChange::GrantRole { user, role } => {
            require((role == ROOT || roles.contains_key(role)) && users.get_mut(user)?.roles.insert(role.clone()))?;
        }
        UserChange::RevokeRole { user, role } => {
            require(!(is_on && user == ROOT && role == ROOT) && users.get_mut(user)?.roles.remove(role))?;
        }
        UserChange::DeleteRole { name } => {
            require(!(is_on && name == ROOT) && roles.remove(name).is_some())?;
            users.values_mut().for_each(|user| user.roles.retain(|role| role != name));
        }
        change => change_role(&mut roles, change)?,
    }
    Some(Users::restore([is_on.into(), before.revision() + 1, 0], users, roles))
}

fn change_role(roles: &mut BTreeMap<String, Role>, change: &UserChange) -> Option<()> {
    match change {
        UserChange::AddRole { name } if !name.is_empty() && !roles.contains_key(name) => {
            roles.insert(name.clone(), Role::default());
        }
        UserChange::GrantPermission { role, permission } if !is_invalid(&permission.keys) => {
            let own = &mut roles.get_mut(role)?.permissions;
            // etcd looks only at the first permission that begins with this key, so it may store a range twice.
            let first = own.partition_point(|one| one.keys.key < permission.keys.key);
            match own.get_mut(first).filter(|one| one.keys == permission.keys) {
                Some(one) => one.access = permission.access,
                None => own.insert(own.partition_point(|one| one.keys.key <= permission.keys.key), permission.clone()),
            }
        }
        UserChange::RevokePermission { role, keys } => {
            let own = &mut roles.get_mut(role)?.permissions;
            own.iter().find(|one| one.keys == *keys)?;
            own.retain(|one| one.keys != *keys);
        }
        _ => return None,
    }
    Some(())
}
