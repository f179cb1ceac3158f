//! Checks what users of the etcd API may do. A write is checked when it is applied, and a read against the users in the
//! state that answers it.

use std::borrow::Cow;
use std::sync::Arc;

use super::command::UpdateRef;
use super::machine::StateMachine;
use super::needs::Need;
use super::requests::{KeyRange, LeaseId, StoreRequest};
use super::sessions::{SessionId, SessionTag};
use super::users::{Access, ROOT, User, Users, UsersError};

/// Beginning of the ids of sessions in which nodes write for programs that were written for etcd: `etcd` and two zero
/// bytes. Once such programs must log in, a write in such a session is refused if it names no user. So even a node that
/// does not know yet that logins are needed cannot write for a program that has not logged in.
const PROGRAM_SESSION_START: u128 = 0x6574_6364_0000 << SESSION_RANDOM_BITS;
const SESSION_RANDOM_BITS: u32 = 80;

/// Who makes a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Author<'a> {
    /// A client of raftctl, whose certificate a node has checked.
    Client,
    /// A program written for etcd, as this user or none.
    Program(Option<&'a str>),
}

impl SessionId {
    /// The id of a session for programs written for etcd.
    pub fn for_etcd_clients(random: u128) -> SessionId {
        SessionId(PROGRAM_SESSION_START | random & ((1 << SESSION_RANDOM_BITS) - 1))
    }

    pub fn is_for_etcd_clients(self) -> bool {
        self.0 >> SESSION_RANDOM_BITS == PROGRAM_SESSION_START >> SESSION_RANDOM_BITS
    }
}

impl<'a> Author<'a> {
    pub fn of(user: Option<&'a str>, session: Option<SessionTag>) -> Author<'a> {
        match session.is_some_and(|tag| tag.session.is_for_etcd_clients()) {
            false if user.is_none() => Author::Client,
            _ => Author::Program(user),
        }
    }
}

impl Users {
    /// Checks whether a user may read, or write, all keys of a range.
    ///
    /// # Errors
    /// The roles of the user do not allow that.
    pub fn permit(&self, name: &str, access: Access, keys: &KeyRange) -> Result<(), UsersError> {
        let user = self.users().get(name).ok_or(UsersError::Denied)?;
        let roles = user.roles.iter().filter_map(|role| self.roles().get(role));
        let allowed = roles.flat_map(|role| &role.permissions).filter(|own| own.access.includes(access));
        match user.is_root() || covers(allowed.map(|own| &own.keys), keys) {
            true => Ok(()),
            false => Err(UsersError::Denied),
        }
    }

    /// Checks whether a user may do everything.
    ///
    /// # Errors
    /// There is no such user, or it does not have the role `root`.
    pub fn permit_all(&self, name: &str) -> Result<(), UsersError> {
        match self.users().get(name) {
            None => Err(UsersError::UserNotFound),
            Some(user) if user.is_root() => Ok(()),
            Some(_) => Err(UsersError::Denied),
        }
    }
}

impl User {
    pub fn is_root(&self) -> bool {
        self.roles.contains(ROOT)
    }
}

impl Access {
    fn includes(self, other: Access) -> bool {
        self == other || self == Access::ReadAndWrite
    }
}

/// Whether every key of `wanted` is in one of these ranges.
pub(super) fn covers<'a>(mut ranges: impl Iterator<Item = &'a KeyRange> + Clone, wanted: &KeyRange) -> bool {
    if wanted.is_one() || wanted.bounds().is_none() {
        return ranges.any(|range| range.contains(&wanted.key));
    }
    let end = end_of(wanted);
    // The first key that may not be covered yet.
    let mut from = Cow::Borrowed(&wanted.key[..]);
    loop {
        let reaching = ranges.clone().filter(|range| range.contains(&from)).map(end_of);
        // Without an end, a range reaches further than any other.
        let furthest = reaching.max_by(|one, other| match (one, other) {
            (Some(one), Some(other)) => one.cmp(other),
            (one, other) => one.is_none().cmp(&other.is_none()),
        });
        match (furthest, &end) {
            (None, _) => return false,
            (Some(None), _) => return true,
            (Some(Some(reached)), Some(end)) if reached >= *end => return true,
            (Some(Some(reached)), _) => from = reached,
        }
    }
}

/// The first key after a range; none if the range goes to the end of all keys.
fn end_of(range: &KeyRange) -> Option<Cow<'_, [u8]>> {
    match &range.range_end[..] {
        [] => Some([&range.key[..], &[0]].concat().into()),
        [0] => None,
        end => Some(end.into()),
    }
}

impl StateMachine {
    /// All users, if programs written for etcd must log in as one of them; otherwise none.
    #[inline]
    pub fn needed_users(&self) -> Option<&Arc<Users>> {
        self.users().filter(|users| users.is_on())
    }

    /// Checks whether a write of single keys may be applied now.
    ///
    /// # Errors
    /// The author is a program that must log in and has not, or its user may not do this.
    pub fn permit_update(&self, author: Author<'_>, update: &UpdateRef<'_>) -> Result<(), UsersError> {
        let Some((users, name)) = self.user_of(author)? else { return Ok(()) };
        Need::of_update(update).iter().try_for_each(|need| self.permit_need(users, name, need))
    }

    /// As `permit_update`, for a request.
    ///
    /// # Errors
    /// As `permit_update`.
    pub fn permit_request(&self, author: Author<'_>, request: &StoreRequest) -> Result<(), UsersError> {
        let Some((users, name)) = self.user_of(author)? else { return Ok(()) };
        Need::of_request(request).iter().try_for_each(|need| self.permit_need(users, name, need))
    }

    /// Checks whether a user may read, or write, all keys of a lease.
    ///
    /// # Errors
    /// The roles of the user do not allow that.
    pub fn permit_lease(&self, users: &Users, name: &str, access: Access, id: LeaseId) -> Result<(), UsersError> {
        if users.permit_all(name).is_ok() {
            return Ok(());
        }
        self.map().leases().keys_of(id).try_for_each(|key| users.permit(name, access, &KeyRange::one(key)))
    }

    /// Checks one need of a user.
    ///
    /// # Errors
    /// The roles of the user do not allow it.
    pub fn permit_need(&self, users: &Users, name: &str, need: &Need) -> Result<(), UsersError> {
        match need {
            Need::Keys(access, keys) => users.permit(name, *access, keys),
            Need::Lease(access, id) => self.permit_lease(users, name, *access, *id),
            // These name no keys, and need only a user.
            Need::NewLease | Need::Renewal(_) | Need::Compaction => {
                users.users().get(name).map(drop).ok_or(UsersError::Denied)
            }
            // The etcd API has no such requests.
            Need::Program => Ok(()),
            Need::Cluster => users.permit_all(name),
        }
    }

    /// The users, if one of them limits the certificate with this name on the native port.
    #[inline]
    pub fn users_limiting(&self, name: &str) -> Option<&Users> {
        self.needed_users().map(Arc::as_ref).filter(|users| users.users().contains_key(name))
    }

    /// Whether the user of this name, if there is one, allows a need on the native port.
    pub fn user_allows(&self, name: &str, need: &Need) -> bool {
        let Some(users) = self.users_limiting(name) else { return true };
        // The etcd port checks these two before it writes them, so replicas do not.
        match need {
            Need::Renewal(ids) => ids.iter().all(|id| self.permit_lease(users, name, Access::Write, *id).is_ok()),
            Need::Compaction => users.permit_all(name).is_ok(),
            need => self.permit_need(users, name, need).is_ok(),
        }
    }

    /// All users, and the name of the author; none if the author needs no permission.
    fn user_of<'a>(&'a self, author: Author<'a>) -> Result<Option<(&'a Users, &'a str)>, UsersError> {
        match (self.needed_users(), author) {
            (None, _) | (_, Author::Client) => Ok(None),
            (Some(_), Author::Program(None)) => Err(UsersError::UserEmpty),
            (Some(users), Author::Program(Some(name))) => Ok(Some((users, name))),
        }
    }
}

#[cfg(test)]
mod tests;
