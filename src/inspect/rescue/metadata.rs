//! Compares the leases, users, roles and deletions of a database that no other copy confirms with the log.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::state_machine::{KeyRange, Permission, UserChange};

use super::super::etcd_member::{Action, Op, Request, Row};
use super::chain::{Chain, leading_to};
use super::evidence::{Stored, sum};
use super::overlap::Overlap;
use super::plan::RAISED_TTL_S_MAX;
use super::replay::Outcome;
use super::{Keys, ReasonKind, Report};

/// What the entries up to the result have asked for. etcd may have refused some of it.
#[derive(Default)]
struct Requested {
    /// The TTLs of each lease.
    leases: BTreeMap<i64, Vec<i64>>,
    /// By the checksums of a key and its value, the leases that it was put with; none if it kept its lease.
    puts: BTreeMap<(u64, u64), Vec<Option<i64>>>,
    /// The roles of each user that was added, and the permissions of each role that was added.
    users: BTreeMap<String, BTreeSet<String>>,
    roles: BTreeMap<String, Vec<Permission>>,
    /// The first key and the end of each deleted range, and the revoked leases.
    deleted: BTreeSet<(Vec<u8>, Vec<u8>)>,
    revoked: BTreeSet<i64>,
    /// The last request to enable or disable authentication, with its user.
    switch: Option<(bool, String)>,
}

impl Requested {
    fn take(&mut self, request: Request) {
        match request.action {
            Action::Revoke(lease) => drop(self.revoked.insert(lease)),
            Action::Users(UserChange::TurnOn) => self.switch = Some((true, request.user)),
            Action::Users(UserChange::TurnOff) => self.switch = Some((false, request.user)),
            Action::Grant { lease, ttl_s } => self.leases.entry(lease).or_default().push(ttl_s),
            Action::Write { txn, .. } => {
                for op in txn.all_ops() {
                    if let Op::Delete(deletion) = op {
                        self.deleted.insert((deletion.key.clone(), deletion.range_end.clone()));
                    }
                    let Op::Put(put) = op else { continue };
                    let lease = (!put.ignore_lease).then_some(put.lease);
                    match put.ignore_value {
                        true => {
                            let key = sum(&put.key);
                            self.puts.range_mut((key, 0)..=(key, u64::MAX)).for_each(|(_, all)| all.push(lease));
                        }
                        false => self.puts.entry((sum(&put.key), sum(&put.value))).or_default().push(lease),
                    }
                }
            }
            Action::Users(UserChange::AddUser { name, .. }) => drop(self.users.entry(name).or_default()),
            Action::Users(UserChange::AddRole { name }) => drop(self.roles.entry(name).or_default()),
            Action::Users(UserChange::GrantRole { user, role }) => {
                self.users.get_mut(&user).map(|roles| roles.insert(role));
            }
            Action::Users(UserChange::GrantPermission { role, permission }) => {
                self.roles.get_mut(&role).into_iter().for_each(|all| all.push(permission.clone()));
            }
            _ => {}
        }
    }

    fn may_delete(&self, key: &[u8], lease: i64) -> bool {
        // The range that begins nearest to the key is the most likely one.
        let mut ranges = self.deleted.range(..([key, &[0]].concat(), Vec::new())).rev();
        self.revoked.contains(&lease)
            || ranges.any(|(first, end)| KeyRange::new(first.clone(), end.clone()).contains(key))
    }

    /// The keys that were deleted after a revision although no entry asks for it.
    fn unlogged_deletions<'r>(&self, rows: &'r [Row], after: u64) -> Vec<&'r [u8]> {
        let mut leases = BTreeMap::new();
        let is_unlogged = |row: &&'r Row| {
            let lease = leases.insert(&row.key, row.lease).unwrap_or(0);
            row.is_deletion && row.at.0 > after && !row.key.is_empty() && !self.may_delete(&row.key, lease)
        };
        rows.iter().filter(is_unlogged).map(|row| &row.key[..]).collect()
    }
}

/// The oldest revision whose put the log has, so that the log must also have all later changes.
fn oldest_logged(stored: &Stored, chain: &Chain) -> Option<u64> {
    let summary = stored.summary.as_ref()?;
    let is_put = |revision: &u64| summary.row_at((*revision, 0)).is_some_and(|row| row.value.is_some());
    Overlap::of(summary, chain).matched.into_iter().rev().map(|(_, revision)| revision).find(is_put)
}

/// Reports what the log contradicts, and lists what is older than the log.
pub(super) fn check<'r>(
    chain: &Chain,
    outcome: &'r Outcome,
    stored: &Stored,
    report: &mut Report,
    doubtful: &mut BTreeSet<&'r [u8]>,
) {
    let (store, mut requested) = (&outcome.database.store, Requested::default());
    leading_to(&chain.entries, outcome.last).iter().for_each(|entry| requested.take(entry.request()));
    let (mut unchecked, mut different) = (Vec::new(), Vec::new());
    let mut note = |name: String, is_logged: Option<bool>| match is_logged {
        Some(true) => {}
        Some(false) => different.push(name),
        None => unchecked.push(name),
    };
    for (id, ttl_s) in &store.leases {
        let may_give = |asked: &i64| asked == ttl_s || (asked < ttl_s && *ttl_s <= RAISED_TTL_S_MAX);
        note(format!("lease {id:x}"), requested.leases.get(id).map(|all| all.iter().any(may_give)));
    }
    for (name, user) in store.users.users() {
        note(format!("user {name}"), requested.users.get(name).map(|roles| user.roles.is_subset(roles)));
    }
    for (name, role) in store.users.roles() {
        let has_all = |all: &Vec<Permission>| role.permissions.iter().all(|one| all.contains(one));
        note(format!("role {name}"), requested.roles.get(name).map(has_all));
    }
    // etcd refuses to enable authentication without the user root, and lets only that role disable it.
    let has_root = store.users.users().get("root").is_some_and(|root| root.is_root());
    if (has_root || store.users.is_on()) && !outcome.is_rewound && report.root_password.is_none() {
        let may_end_so = |(is_on, user): &(bool, String)| {
            *is_on == store.users.is_on() || (!is_on && store.users.permit_all(user).is_err())
        };
        note("whether authentication is enabled".to_owned(), requested.switch.as_ref().map(may_end_so));
    }
    let after = oldest_logged(stored, chain).filter(|_| !outcome.is_rewound).unwrap_or(u64::MAX);
    let deleted = requested.unlogged_deletions(&outcome.database.rows, after);
    if !deleted.is_empty() {
        different.push("a deletion".to_owned());
        // One of these keys may have been deleted instead.
        let others = store.keys().values().filter(|row| requested.may_delete(&row.key, row.lease));
        doubtful.extend(deleted.into_iter().chain(others.map(|row| &row.key[..])));
    }
    for row in store.keys().values().filter(|_| !outcome.is_rewound) {
        let leases = requested.puts.get(&(sum(&row.key), sum(&row.value)));
        let is_other = leases.is_some_and(|all| !all.contains(&None) && !all.contains(&Some(row.lease)));
        if is_other || (row.lease != 0 && !store.leases.contains_key(&row.lease)) {
            doubtful.insert(&row.key);
            different.push("the lease of a key".to_owned());
        }
    }
    if let Some(first) = Keys::of(different.first()).keys.first() {
        let says = format!("{} and the log differ in {first} ({} in all)", stored.path.display(), different.len());
        report.add_reason(ReasonKind::CopiesDiffer, says);
    }
    report.unchecked_metadata = Keys::of(unchecked);
}
