//! Completes and checks the passwords of a result. etcd 3.4 logs no hashes, and each member hashes with its own salt.
//!
//! In a rolling upgrade, etcd 3.5 logs only the hash. A member of 3.4 ignores it and hashes the empty password, and keeps
//! that hash after its own upgrade.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use raftctl_kv::state_machine::{User, UserChange, Users};
use ring::rand::{SystemRandom, generate};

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

/// Cost of a new hash, as in etcd.
const COST: u32 = 10;

/// The name of etcd's administrator, and of its role.
const ROOT: &str = "root";

/// Whether authentication may have been on, although a result from single pages does not say so.
fn has_lost_authentication(chain: &Chain, report: &Report) -> bool {
    let Some(pages) = &report.pages else { return false };
    let was_on = chain.entries.iter().rev().filter(|entry| entry.is_guard).find_map(|entry| {
        let request = entry.request();
        match request.action {
            Action::Users(UserChange::TurnOn) => Some(true),
            Action::Users(UserChange::TurnOff) => Some(false),
            _ => (request.auth_revision > 0).then_some(true),
        }
    });
    // A logged write without a user shows that it was off.
    let has_write = chain.entries.iter().any(|entry| !entry.puts.is_empty());
    was_on.unwrap_or(!has_write && pages.damaged_buckets.iter().any(|bucket| bucket == "auth"))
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
    let settled = Users::restore(before.numbers(), users, before.roles().clone());
    outcome.database.store.users = with_working_root(settled, chain, report);
}

/// Reports lost passwords, and replaces that of root if it could not log in.
fn with_working_root(settled: Users, chain: &Chain, report: &mut Report) -> Users {
    let can_log_in = |root: &User| root.is_root() && root.password_hash.as_deref().is_none_or(is_hash);
    let needs_new_root = match settled.is_on() {
        true => !settled.users().get(ROOT).is_some_and(can_log_in),
        false => has_lost_authentication(chain, report),
    };
    if !needs_new_root && !report.without_password.is_empty() {
        report.add_reason(ReasonKind::NoPassword, "the passwords of some users are lost");
    }
    if needs_new_root { with_new_root(&settled, report) } else { settled }
}

/// The users with authentication on, and a random password for root. So the result is neither open nor unusable.
fn with_new_root(before: &Users, report: &mut Report) -> Users {
    let random = || generate::<[u8; 16]>(&SystemRandom::new()).expect("the system has random numbers").expose();
    // With a dash at its start, a command would take it for an option.
    let password = format!("r{}", URL_SAFE_NO_PAD.encode(random()));
    let hash = bcrypt::hash_with_salt(&password, COST, random()).expect("the cost is valid");
    let mut users = before.users().clone();
    let root = users.entry(ROOT.to_owned()).or_default();
    root.password_hash = Some(hash.format_for_version(bcrypt::Version::TwoA).into_bytes());
    root.roles.insert(ROOT.to_owned());
    report.root_password = Some(password);
    report.add_reason(ReasonKind::NoPassword, "the users or the password of root are lost, so root has a new password");
    let [_, revision, on_since] = before.numbers();
    Users::restore([1, revision.max(1), on_since], users, before.roles().clone())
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
