//! Compares the leases, users and roles of a database that no other copy confirms with the log.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::super::etcd_member::{Action, Op};
use super::chain::{Chain, leading_to};
use super::evidence::sum;
use super::plan::RAISED_TTL_S_MAX;
use super::replay::Outcome;
use super::{Keys, ReasonKind, Report};
use crate::state_machine::{Permission, UserChange};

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
}

impl Requested {
    fn take(&mut self, action: Action) {
        match action {
            Action::Grant { lease, ttl_s } => self.leases.entry(lease).or_default().push(ttl_s),
            Action::Write { txn, .. } => {
                for op in txn.all_ops() {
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
}

/// Reports what the log contradicts, and lists what is older than the log. `path` is that of the database.
pub(super) fn check<'r>(
    chain: &Chain,
    outcome: &'r Outcome,
    path: &Path,
    report: &mut Report,
    doubtful: &mut BTreeSet<&'r [u8]>,
) {
    let (store, mut requested) = (&outcome.database.store, Requested::default());
    leading_to(&chain.entries, outcome.last).iter().for_each(|entry| requested.take(entry.request().action));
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
    for row in store.keys().values().filter(|_| !outcome.is_rewound) {
        let leases = requested.puts.get(&(sum(&row.key), sum(&row.value)));
        let is_other = leases.is_some_and(|all| !all.contains(&None) && !all.contains(&Some(row.lease)));
        if is_other || (row.lease != 0 && !store.leases.contains_key(&row.lease)) {
            doubtful.insert(&row.key);
            different.push("the lease of a key".to_owned());
        }
    }
    if let Some(first) = Keys::of(different.first()).keys.first() {
        let says = format!("{} and the log differ in {first} ({} in all)", path.display(), different.len());
        report.add_reason(ReasonKind::CopiesDiffer, says);
    }
    report.unchecked_metadata = Keys::of(unchecked);
}
