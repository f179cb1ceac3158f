//! Store requests in the views of a log: their description, the keys that they name, and their form without values.

use raftctl_kv::codec::Kind;
use raftctl_kv::codec::entry::{LoggedWrite, decode_command};
use raftctl_kv::state_machine::{
    Access, Command, Compare, CompareTo, KeyRange, LeaseId, Operation, ProgramDecision, Put, Relation, StoreRequest,
    Txn, TxnPart, TxnStep, UserChange,
};

use super::entry::{Form, Style, show, transaction_text};

/// Description of a part that only a later version knows.
const UNKNOWN: &str = "something that this version does not know";

/// `txn if version of colour = 0 then put colour = green; delete old.. else get colour`, `grant lease 1f for 30000 ms`
pub(super) fn describe(request: &StoreRequest, style: Style) -> String {
    match request {
        StoreRequest::Txn(txn) => describe_txn(txn, style),
        StoreRequest::GrantLease { id, ttl_ms } => format!("grant lease {} for {ttl_ms} ms", lease_hex(*id)),
        StoreRequest::RenewLeases { ids } => {
            format!("renew leases {}", ids.iter().map(|id| lease_hex(*id)).collect::<Vec<_>>().join(" "))
        }
        StoreRequest::RevokeLease { id } => format!("revoke lease {}", lease_hex(*id)),
        StoreRequest::Compact { revision } => format!("compact up to revision {revision}"),
        StoreRequest::Call { call } => format!("call {}", show(call, style)),
        StoreRequest::Decide(ProgramDecision::Skip { call, because }) => format!("skip call {call}: {because}"),
        StoreRequest::Decide(ProgramDecision::Version { version }) => {
            format!("use version {version} for calls from now on")
        }
        StoreRequest::Decide(ProgramDecision::Compare { answers }) => match &answers[..] {
            [(call, _)] => format!("digest of the answer to call {call}"),
            answers => {
                format!("digests of {} answers, up to call {}", answers.len(), answers.last().map_or(0, |last| last.0))
            }
        },
        StoreRequest::ChangeUsers(change) => describe_change(change, style),
        _ => UNKNOWN.to_owned(),
    }
}

/// The command that does the same, if the request only puts one key, like most writes of programs written for etcd.
pub(super) fn as_command(request: &StoreRequest) -> Option<Command> {
    let StoreRequest::Txn(txn) = request else { return None };
    match (&txn.compares[..], &txn.then[..], &txn.otherwise[..]) {
        ([], [TxnStep::Put(Put { key, value: Some(value), lease: Some(LeaseId::NONE), .. })], []) => {
            Some(Command { key: key.clone(), operation: Operation::Put { value: value.clone() } })
        }
        _ => None,
    }
}

/// The word for a request in the field `op`.
pub(super) fn op(request: &StoreRequest) -> &'static str {
    match request {
        StoreRequest::Txn(txn) => match (&txn.compares[..], &txn.then[..], &txn.otherwise[..]) {
            ([], [TxnStep::Put(_)], []) => "put",
            ([], [TxnStep::DeleteRange(_)], []) => "delete",
            _ => "txn",
        },
        StoreRequest::GrantLease { .. } => "grant",
        StoreRequest::RenewLeases { .. } => "renew",
        StoreRequest::RevokeLease { .. } => "revoke",
        StoreRequest::Compact { .. } => "compact",
        StoreRequest::Call { .. } => "call",
        StoreRequest::Decide(_) => "program",
        StoreRequest::ChangeUsers(_) => "auth",
        _ => "unknown",
    }
}

/// Whether the description of a request names a revision. Zero stands for none.
pub(super) fn names_revision(request: &StoreRequest) -> bool {
    let is_revision = |operand: &CompareTo| matches!(operand, CompareTo::Created(1..) | CompareTo::Modified(1..));
    let has_revision = |part: &TxnPart<'_>| matches!(part, TxnPart::Compare(one) if is_revision(&one.operand));
    matches!(request, StoreRequest::Compact { .. }) || request.parts().iter().any(has_revision)
}

/// Whether a payload is a request that names keys in this range.
pub(super) fn mentions_keys(kind: Kind, payload: &[u8], keys: &KeyRange) -> bool {
    if kind != Kind::Command {
        return false;
    }
    match decode_command(payload) {
        Ok(LoggedWrite::Request(write)) => write.request.parts().iter().any(|part| part.keys().overlaps(keys)),
        _ => false,
    }
}

/// The same request with each value replaced by the result of `blank`.
pub(super) fn redact(mut request: StoreRequest, blank: impl Fn(&[u8]) -> Vec<u8>) -> StoreRequest {
    match &mut request {
        StoreRequest::Txn(txn) => redact_txn(txn, &blank),
        StoreRequest::Call { call } => *call = blank(call),
        // The reason quotes the last lines of the program, and a digest reveals a short answer.
        StoreRequest::Decide(ProgramDecision::Skip { because, .. }) => {
            *because = String::from_utf8_lossy(&blank(because.as_bytes())).into_owned();
        }
        StoreRequest::Decide(ProgramDecision::Compare { answers }) => {
            answers.iter_mut().for_each(|(_, digest)| *digest = 0);
        }
        StoreRequest::ChangeUsers(
            UserChange::AddUser { hash: Some(hash), .. } | UserChange::ChangePassword { hash, .. },
        ) => *hash = blank(hash),
        _ => {}
    }
    request
}

fn redact_txn(txn: &mut Txn, blank: &dyn Fn(&[u8]) -> Vec<u8>) {
    for compare in &mut txn.compares {
        if let CompareTo::Value(value) = &mut compare.operand {
            *value = blank(value);
        }
    }
    for step in txn.then.iter_mut().chain(&mut txn.otherwise) {
        match step {
            TxnStep::Put(put) => put.value = put.value.as_deref().map(blank),
            TxnStep::Txn(inner) => redact_txn(inner, blank),
            _ => {}
        }
    }
}

fn describe_txn(txn: &Txn, style: Style) -> String {
    let compares: Vec<String> = txn.compares.iter().map(|compare| describe_compare(compare, style)).collect();
    let steps = |steps: &[TxnStep]| steps.iter().map(|step| describe_step(step, style)).collect::<Vec<_>>();
    transaction_text(&compares, &steps(&txn.then), &steps(&txn.otherwise), style)
}

/// Never shows a password's hash.
fn describe_change(change: &UserChange, style: Style) -> String {
    match change {
        UserChange::TurnOn => "enable authentication".to_owned(),
        UserChange::TurnOff => "disable authentication".to_owned(),
        UserChange::AddUser { name, .. } => format!("add user {name}"),
        UserChange::DeleteUser { name } => format!("delete user {name}"),
        UserChange::ChangePassword { name, .. } => format!("change the password of user {name}"),
        UserChange::GrantRole { user, role } => format!("grant role {role} to user {user}"),
        UserChange::RevokeRole { user, role } => format!("revoke role {role} from user {user}"),
        UserChange::AddRole { name } => format!("add role {name}"),
        UserChange::DeleteRole { name } => format!("delete role {name}"),
        UserChange::GrantPermission { role, permission } => {
            let access = match permission.access {
                Access::Read => "read",
                Access::Write => "write",
                Access::ReadAndWrite => "read and write",
            };
            format!("let role {role} {access} {}", describe_keys(&permission.keys, style))
        }
        UserChange::RevokePermission { role, keys } => {
            format!("let role {role} no longer use {}", describe_keys(keys, style))
        }
    }
}

fn describe_compare(compare: &Compare, style: Style) -> String {
    let (what, operand) = match &compare.operand {
        CompareTo::Version(number) => ("version", number.to_string()),
        CompareTo::Created(revision) => ("creation revision", revision.to_string()),
        CompareTo::Modified(revision) => ("revision", revision.to_string()),
        CompareTo::Value(value) => ("value", show(value, style).into_owned()),
        CompareTo::Lease(id) => ("lease", lease_hex(*id)),
        _ => ("something", UNKNOWN.to_owned()),
    };
    let sign = match compare.relation {
        Relation::Equal => "=",
        Relation::Greater => ">",
        Relation::Less => "<",
        Relation::NotEqual => "!=",
        _ => "?",
    };
    format!("{what} of {} {sign} {operand}", describe_keys(&compare.keys, style))
}

fn describe_step(step: &TxnStep, style: Style) -> String {
    match step {
        TxnStep::Range(query) => format!("get {}", describe_keys(&query.keys, style)),
        TxnStep::Put(put) => {
            let value = put.value.as_ref().map_or_else(String::new, |value| format!(" = {}", show(value, style)));
            let lease = match put.lease {
                Some(LeaseId::NONE) | None => String::new(),
                Some(id) => format!(" with lease {}", lease_hex(id)),
            };
            let kept = match (&put.value, put.lease) {
                (None, None) => ", keeping its value and its lease",
                (None, Some(_)) => ", keeping its value",
                (Some(_), None) => ", keeping its lease",
                (Some(_), Some(_)) => "",
            };
            format!("put {}{value}{lease}{kept}", show(&put.key, style))
        }
        TxnStep::DeleteRange(deletion) => format!("delete {}", describe_keys(&deletion.keys, style)),
        TxnStep::Txn(inner) => format!("({})", describe_txn(inner, style)),
        _ => UNKNOWN.to_owned(),
    }
}

/// `colour`, `a..b` without `b` itself, `a..` for all keys from `a` on; for people also `a/ (prefix)`.
fn describe_keys(keys: &KeyRange, style: Style) -> String {
    let first = show(&keys.key, style).into_owned();
    match &keys.range_end[..] {
        [] => first,
        _ if style.form != Form::Json && *keys == KeyRange::prefix("") => "(all keys)".to_owned(),
        _ if style.form != Form::Json && *keys == KeyRange::prefix(keys.key.clone()) => format!("{first} (prefix)"),
        [0] => format!("{first}.."),
        end => format!("{first}..{}", show(end, style)),
    }
}

/// The lease id in hexadecimal, as etcdctl prints it.
fn lease_hex(id: LeaseId) -> String {
    format!("{:x}", id.0)
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use raftctl_kv::codec::entry::encode_store_request;
    use raftctl_kv::state_machine::{DeleteRange, Put, RangeQuery};

    use super::*;

    fn sample() -> StoreRequest {
        let compare = Compare::new(KeyRange::one("colour"), Relation::Equal, CompareTo::Value(b"green".to_vec()));
        let mut put = Put::new("colour", "red");
        put.lease = Some(LeaseId(31));
        let inner = Txn::new(Vec::new(), vec![TxnStep::Range(RangeQuery::new(KeyRange::new("x", "\0")))], Vec::new());
        let deletion = TxnStep::DeleteRange(DeleteRange::new(KeyRange::new("old/", "old0")));
        StoreRequest::Txn(Txn::new(vec![compare], vec![TxnStep::Put(put), deletion], vec![TxnStep::Txn(inner)]))
    }

    #[test]
    fn people_read_a_prefix_as_a_prefix_and_no_branch_without_a_condition() {
        let style = Style { shorten: false, form: Form::Line };
        let delete = |keys| TxnStep::DeleteRange(DeleteRange::new(keys));
        let text = |steps| describe(&StoreRequest::Txn(Txn::new(Vec::new(), steps, Vec::new())), style);
        assert_eq!(text(vec![delete(KeyRange::prefix("prod/"))]), "delete prod/ (prefix)");
        assert_eq!(text(vec![delete(KeyRange::prefix(""))]), "delete (all keys)");
        assert_eq!(
            text(vec![delete(KeyRange::new("a", "c")), delete(KeyRange::one("x"))]),
            "txn delete a..c; delete x"
        );
    }

    #[test]
    fn a_request_is_described_in_one_sentence_and_has_no_values_after_redaction() {
        let says = "txn if value of colour = green then put colour = red with lease 1f; delete old/..old0 else (txn then get x..)";
        assert_eq!(describe(&sample(), Style::json(false)), says);
        let redacted = redact(sample(), |value| vec![b'x'; value.len()]);
        assert_eq!(describe(&redacted, Style::json(false)), says.replace("green", "xxxxx").replace("red", "xxx"));
        let grant = StoreRequest::GrantLease { id: LeaseId(31), ttl_ms: 5 };
        assert_eq!(describe(&grant, Style::json(false)), "grant lease 1f for 5 ms");
        let mut put = Put::new("colour", "red");
        (put.value, put.lease) = (None, None);
        assert_eq!(
            describe_step(&TxnStep::Put(put), Style::json(false)),
            "put colour, keeping its value and its lease"
        );
    }

    #[test]
    fn no_hash_of_a_password_is_shown_or_stays_after_redaction() {
        let change = UserChange::ChangePassword { name: "ann".to_owned(), hash: b"$2a$10$".to_vec() };
        let request = StoreRequest::ChangeUsers(change);
        assert_eq!(describe(&request, Style::json(false)), "change the password of user ann");
        let StoreRequest::ChangeUsers(UserChange::ChangePassword { hash, .. }) =
            redact(request, |value| vec![b'x'; value.len()])
        else {
            panic!("it is another request")
        };
        assert_eq!(hash, b"xxxxxxx");
    }

    #[test]
    fn no_word_and_no_digest_of_an_answer_of_the_program_stays_after_redaction() {
        let redacted = |decision| redact(StoreRequest::Decide(decision), |value| vec![b'x'; value.len()]);
        let skip = ProgramDecision::Skip { call: 5, because: "ann has 7".to_owned() };
        assert_eq!(describe(&redacted(skip), Style::json(false)), "skip call 5: xxxxxxxxx");
        let none = ProgramDecision::Compare { answers: vec![(5, 0), (6, 0)] };
        assert_eq!(redacted(ProgramDecision::Compare { answers: vec![(5, 81), (6, 9)] }), StoreRequest::Decide(none));
    }

    #[test]
    fn the_keys_of_ranges_are_named_too() {
        let mut payload = BytesMut::new();
        encode_store_request(&sample(), &mut payload);
        let named = |keys: KeyRange| mentions_keys(Kind::Command, &payload, &keys);
        assert!(named(KeyRange::one("old/3")) && named(KeyRange::prefix("old")) && named(KeyRange::one("z")));
        assert!(!named(KeyRange::one("old0")) && !named(KeyRange::prefix("new")));
    }
}
