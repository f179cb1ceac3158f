//! Completes and checks the passwords of a result. etcd 3.4 logs no hashes, and each member hashes with its own salt.
//!
//! In a rolling upgrade, etcd 3.5 logs only the hash. A member of 3.4 ignores it and hashes the empty password, and keeps
//! that hash after its own upgrade.

use raftctl_kv::state_machine::{User, UserChange, Users};

use super::super::etcd_member::{Action, Store};
use super::chain::{Chain, leading_to};
use super::evidence::{Evidence, Stored};
use super::replay::Outcome;
use super::{ReasonKind, Report};

/// Length of a bcrypt hash, and of its version and cost, as in `$2a$10$`.
const HASH_BYTES: usize = 60;
const PREFIX_BYTES: usize = 7;

/// Highest cost of a hash that is checked. It takes about a second, and each step doubles that.
const COST_MAX: u32 = 14;

/// Notes that a result from single pages is open to everyone, although the log shows authentication.
pub(super) fn note_lost_authentication(chain: &Chain, outcome: &Outcome, report: &mut Report) {
    if report.pages.is_none() || outcome.database.store.users.is_on() || report.is_auth_disabled {
        return;
    }
    let was_on = chain.entries.iter().rev().filter(|entry| entry.is_guard).find_map(|entry| {
        let request = entry.request();
        match request.action {
            Action::Users(UserChange::TurnOn) => Some(true),
            Action::Users(UserChange::TurnOff) => Some(false),
            _ => (request.auth_revision > 0).then_some(true),
        }
    });
    if was_on == Some(true) {
        report.is_auth_disabled = true;
        report.add_reason(ReasonKind::NoPassword, "the users are lost, so AUTHENTICATION IS DISABLED in the result");
    }
}

/// Takes missing hashes from databases, corrects damaged ones from the log, and prevents a lock-out.
pub(super) fn settle(evidence: &Evidence<'_>, chain: &Chain, outcome: &mut Outcome, report: &mut Report) {
    let guards = chain.entries.iter().filter(|entry| entry.is_guard && entry.puts.is_empty());
    let changes: Vec<(u64, UserChange)> = guards
        .filter_map(|entry| match entry.request().action {
            Action::Users(change) => Some((entry.index(), change)),
            _ => None,
        })
        .collect();
    let before = &outcome.database.store.users;
    let mut users = before.users().clone();
    for (name, user) in &mut users {
        let Some(hash) = &mut user.password_hash else { continue };
        let mut origin = outcome.origin;
        let copies = current_hashes(evidence, chain, &changes, outcome.last, name);
        if hash.is_empty() {
            let Some(&(at, found)) = copies.first() else {
                report.without_password.push(name.clone());
                continue;
            };
            (origin, *hash) = (Some(at), found.clone());
        }
        let logged = || changes.iter().filter_map(|(_, change)| logged_hash(change, name));
        if logged().any(|own| own == hash) {
            continue;
        }
        if let Some(right) = logged().rfind(|own| is_hash(own) && !may_both_be_right(own, hash)) {
            hash.clone_from(right);
            let says =
                format!("the password of user {name:?} is damaged in the database; the result has that of the log");
            report.add_reason(ReasonKind::CopiesDiffer, says);
            continue;
        }
        let is_of_3_5 = |at: usize| evidence.databases[at].summary.as_ref().is_some_and(|one| one.has_term);
        let has_rival = copies.iter().any(|(at, own)| *own != hash && is_of_3_5(*at));
        if (has_rival || logged().any(|own| is_hash(own))) && is_of_empty_password(hash) {
            let shared = |own: &Vec<u8>| evidence.votes(copies.iter().filter(|copy| copy.1 == own).map(|copy| copy.0));
            let proof = |own: &Vec<u8>| (logged().any(|one| one == own), shared(own));
            let others = copies.iter().filter(|(_, own)| !is_of_empty_password(own));
            let copy = others.map(|(_, own)| (*own, proof(own))).max_by_key(|(_, proof)| *proof);
            let copy = copy.map(|(own, (is_logged, votes))| (own.clone(), is_logged || votes > 1));
            let found = [replayed_hash(chain, outcome.last, before, name), copy].into_iter().flatten();
            let (right, is_proved) = found.max_by_key(|(_, is_proved)| *is_proved).unwrap_or_default();
            if !is_proved {
                let has = if is_hash(&right) { "an unconfirmed one from another source" } else { "that one, too" };
                let says = format!(
                    "a database has the empty password for user {name:?}, as after an upgrade from etcd 3.4; the result has {has}, so check it"
                );
                report.add_reason(ReasonKind::CopiesDiffer, says);
            }
            if is_hash(&right) {
                *hash = right;
                continue;
            }
        }
        let confirms = |(at, other): (usize, &Stored)| {
            origin.is_some_and(|origin| evidence.votes([origin, at]) > 1) && hash_in(other, name) == Some(hash)
        };
        let is_backup = origin.is_some_and(|at| evidence.databases[at].is_backup);
        if !is_backup && !evidence.databases.iter().enumerate().any(confirms) {
            report.unchecked_passwords.push(name.clone());
        }
    }
    let numbers = prevent_lock_out(before, users.get("root"), report);
    outcome.database.store.users = Users::restore(numbers, users, before.roles().clone());
}

/// Reports lost passwords. Returns the numbers of the users, with authentication off if root could not log in.
fn prevent_lock_out(before: &Users, root: Option<&User>, report: &mut Report) -> [u64; 3] {
    let can_log_in = |root: &User| root.is_root() && root.password_hash.as_deref().is_none_or(is_hash);
    let mut numbers = before.numbers();
    if before.is_on() && !root.is_some_and(can_log_in) {
        (numbers[0], report.is_auth_disabled) = (0, true);
        report.add_reason(
            ReasonKind::NoPassword,
            "the password of root is lost, so AUTHENTICATION IS DISABLED in the result",
        );
    } else if !report.without_password.is_empty() {
        report.add_reason(ReasonKind::NoPassword, "the passwords of some users are lost");
    }
    numbers
}

/// The hashes of a user in the databases between which and entry `last` the password has not changed.
fn current_hashes<'a>(
    evidence: &'a Evidence<'_>,
    chain: &Chain,
    changes: &[(u64, UserChange)],
    last: u64,
    name: &str,
) -> Vec<(usize, &'a Vec<u8>)> {
    let is_current = |applied: u64| {
        let (from, to) = (applied.min(last), applied.max(last));
        let is_changed = |(index, change): &(u64, UserChange)| {
            matches!(change, UserChange::DeleteUser { name: own } | UserChange::ChangePassword { name: own, .. } if own == name)
                && (from + 1..=to).contains(index)
        };
        chain.following(from).len() as u64 >= to - from && !changes.iter().any(is_changed)
    };
    // A database that lost a dispute about a key still has its users, but comes last.
    let sound = evidence.databases.iter().enumerate().filter(|(_, one)| one.is_sound && one.damage.is_some());
    let sound = sound.filter_map(|(at, one)| Some((at, one.summary.as_ref()?)));
    let current = evidence.intact().chain(sound).filter(|(_, summary)| is_current(summary.applied));
    current.filter_map(|(at, _)| Some((at, hash_in(&evidence.databases[at], name)?))).collect()
}

/// The hash that the log up to entry `last` gives a user, and whether that is proved. It is empty if etcd 3.4 logged it.
/// Unless the log begins with the cluster, the users at its beginning are guessed from those at its end.
fn replayed_hash(chain: &Chain, last: u64, at_end: &Users, name: &str) -> Option<(Vec<u8>, bool)> {
    let entries = leading_to(&chain.entries, last);
    let mut is_proved = chain.begins_empty && entries.first()?.index() == 1;
    let guards = entries.iter().filter(|entry| entry.is_guard && entry.puts.is_empty()).map(|entry| entry.request());
    let requests: Vec<_> = guards.filter(|one| matches!(one.action, Action::Users(_) | Action::Alarm { .. })).collect();
    let mut store = Store::default();
    if !is_proved {
        let changes =
            || requests.iter().filter_map(|one| if let Action::Users(own) = &one.action { Some(own) } else { None });
        let switch = changes().find(|change| matches!(change, UserChange::TurnOn | UserChange::TurnOff));
        let was_on = switch.map_or(at_end.is_on(), |change| matches!(change, UserChange::TurnOff));
        let mut users = at_end.users().clone();
        users.get_mut(name)?.password_hash = Some(Vec::new());
        if matches!(changes().find(|change| logged_hash(change, name).is_some()), Some(UserChange::AddUser { .. })) {
            users.remove(name);
        }
        store.users = Users::restore([was_on.into(), 1, 0], users, at_end.roles().clone());
    }
    for request in &requests {
        is_proved &= store.admits(request).1;
        store.apply(request);
    }
    let hash = store.users.users().get(name)?.password_hash.clone()?;
    (is_proved || is_hash(&hash)).then_some((hash, is_proved))
}

fn is_of_empty_password(hash: &[u8]) -> bool {
    let Ok(text) = std::str::from_utf8(hash) else { return false };
    text.parse::<bcrypt::HashParts>().is_ok_and(|parts| parts.get_cost() <= COST_MAX)
        && bcrypt::verify("", text).is_ok_and(|matches| matches)
}

fn hash_in<'a>(stored: &'a Stored, name: &str) -> Option<&'a Vec<u8>> {
    stored.summary.as_ref()?.users.users().get(name)?.password_hash.as_ref().filter(|hash| is_hash(hash))
}

fn logged_hash<'a>(change: &'a UserChange, user: &str) -> Option<&'a Vec<u8>> {
    match change {
        UserChange::AddUser { name, hash } if name == user => hash.as_ref(),
        UserChange::ChangePassword { name, hash } if name == user => Some(hash),
        _ => None,
    }
}

/// Whether two hashes of a password can both be undamaged. With different salts, hardly a character is the same.
pub(super) fn may_both_be_right(one: &[u8], other: &[u8]) -> bool {
    let same = one.iter().zip(other).skip(PREFIX_BYTES).filter(|(own, theirs)| own == theirs).count();
    one == other || one.is_empty() || other.is_empty() || (is_hash(one) && is_hash(other) && same < HASH_BYTES / 3)
}

fn is_hash(hash: &[u8]) -> bool {
    hash.len() == HASH_BYTES
        && matches!(hash, [b'$', b'2', b'a'..=b'z', b'$', b'0'..=b'3', b'0'..=b'9', b'$', ..])
        && hash[PREFIX_BYTES..].iter().all(|byte| byte.is_ascii_alphanumeric() || b"./".contains(byte))
}
