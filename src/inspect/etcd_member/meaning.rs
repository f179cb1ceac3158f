//! Translates requests in the log of etcd into requests of raftctl, to show them. `store` decides what they do.
//!
//! Requests that change neither keys, leases nor users become notes. Passwords and their hashes are never part of a note.

use bytes::BytesMut;
use prost::Message;
use raftctl_etcd_protocol::messages::{
    ChangePasswordRequest, CompactionRequest, DeleteRangeRequest, GrantPermissionRequest, GrantRoleRequest,
    LeaseGrantRequest, LeaseRevokeRequest, NameRequest, PutRequest, RevokePermissionRequest, RevokeRoleRequest,
    RoleRequest, TxnRequest,
};
use raftctl_etcd_protocol::{TxnQuery, txn, users};
use raftctl_kv::codec::entry::{append_session, append_user, encode_store_request};
use raftctl_kv::codec::etcd_log::{Field, Fields};
use raftctl_kv::state_machine::{KeyRange, LeaseId, SessionId, SessionTag, StoreRequest, Txn, TxnStep, UserChange};

use super::request::bytes_at;

/// What an entry means.
#[derive(Debug)]
pub(super) enum Meaning {
    /// The payload of a command.
    Command(BytesMut),
    Note(String),
    /// A member has published its name.
    Name {
        member: u64,
        name: String,
    },
}

/// Translates the request of the entry at `index`.
///
/// # Errors
/// The request is damaged, or one that raftctl cannot carry out.
pub(super) fn translate(index: u64, data: &[u8]) -> Result<Meaning, String> {
    let fields: Vec<(u32, Field<'_>)> =
        Fields(data).collect::<Option<_>>().ok_or_else(|| "the request is damaged".to_owned())?;
    let of = |wanted: u32| {
        let mut found = fields.iter().filter(move |(tag, _)| *tag == wanted);
        found.find_map(|(_, value)| if let Field::Bytes(bytes) = value { Some(*bytes) } else { None })
    };
    if let Some(method) = of(2) {
        return Ok(old_request(method, of(3).unwrap_or_default(), of(4).unwrap_or_default()));
    }
    let request = fields.iter().find_map(|(tag, value)| match value {
        Field::Bytes(bytes) if *tag != HEADER => Some((*tag, *bytes)),
        _ => None,
    });
    let Some((tag, bytes)) = request else { return Ok(Meaning::Note("empty request".to_owned())) };
    let Some(request) = store_request(tag, bytes)? else { return Ok(note(tag, bytes)) };
    let mut payload = BytesMut::with_capacity(bytes.len() + 64);
    encode_store_request(&request, &mut payload);
    let tag = SessionTag { session: SessionId::for_etcd_clients(0), serial: index, awaited_from: index, opened_ms: 0 };
    append_session(tag, &mut payload);
    let user = of(HEADER).and_then(|header| std::str::from_utf8(bytes_at(header, 2)?).ok());
    if let Some(user) = user.filter(|user| !user.is_empty()) {
        append_user(user, &mut payload);
    }
    Ok(Meaning::Command(payload))
}

/// Tag of the header with the user.
pub(super) const HEADER: u32 = 100;

/// None for requests that change neither keys, leases nor users.
fn store_request(tag: u32, bytes: &[u8]) -> Result<Option<StoreRequest>, String> {
    let alone = |step: TxnStep| StoreRequest::Txn(Txn::new(Vec::new(), vec![step], Vec::new()));
    let refused = |failure: raftctl_etcd_protocol::Failure| failure.text.to_string();
    Ok(Some(match tag {
        4 => {
            let request: PutRequest = decode(bytes)?;
            alone(txn::put(PutRequest { prev_kv: false, ..request }).map_err(refused)?)
        }
        5 => {
            let request: DeleteRangeRequest = decode(bytes)?;
            alone(txn::delete(DeleteRangeRequest { prev_kv: false, ..request }).map_err(refused)?)
        }
        6 => StoreRequest::Txn(TxnQuery::of(&decode::<TxnRequest>(bytes)?).map_err(refused)?.txn),
        7 => {
            let request: CompactionRequest = decode(bytes)?;
            StoreRequest::Compact { revision: u64::try_from(request.revision).unwrap_or(0) }
        }
        8 => {
            let LeaseGrantRequest { ttl, id } = decode(bytes)?;
            let ttl_ms = u64::try_from(ttl).unwrap_or(0).max(1).saturating_mul(1_000);
            StoreRequest::GrantLease { id: LeaseId(id), ttl_ms }
        }
        9 => {
            let request: LeaseRevokeRequest = decode(bytes)?;
            StoreRequest::RevokeLease { id: LeaseId(request.id) }
        }
        _ => return Ok(user_change(tag, bytes)?.map(StoreRequest::ChangeUsers)),
    }))
}

pub(super) fn user_change(tag: u32, bytes: &[u8]) -> Result<Option<UserChange>, String> {
    Ok(Some(match tag {
        1000 => UserChange::TurnOn,
        1011 => UserChange::TurnOff,
        1100 => UserChange::AddUser { name: name(bytes)?, hash: new_hash(bytes, 4) },
        1101 => UserChange::DeleteUser { name: name(bytes)? },
        1103 => {
            let name = decode::<ChangePasswordRequest>(bytes)?.name;
            UserChange::ChangePassword { name, hash: new_hash(bytes, 3).unwrap_or_default() }
        }
        1104 => {
            let GrantRoleRequest { user, role } = decode(bytes)?;
            UserChange::GrantRole { user, role }
        }
        1105 => {
            let RevokeRoleRequest { name, role } = decode(bytes)?;
            UserChange::RevokeRole { user: name, role }
        }
        1200 => UserChange::AddRole { name: name(bytes)? },
        1201 => UserChange::DeleteRole { name: decode::<RoleRequest>(bytes)?.role },
        1203 => {
            let GrantPermissionRequest { role, permission } = decode(bytes)?;
            UserChange::GrantPermission {
                role,
                permission: users::permission(permission).map_err(|failure| failure.text.to_string())?,
            }
        }
        1204 => {
            let RevokePermissionRequest { role, key, range_end } = decode(bytes)?;
            UserChange::RevokePermission { role, keys: KeyRange::new(key, range_end) }
        }
        _ => return Ok(None),
    }))
}

fn name(bytes: &[u8]) -> Result<String, String> {
    Ok(decode::<NameRequest>(bytes)?.name)
}

/// The hash of a new password. Up to version 3.4, the log has the password itself, which each member hashes. Such a user
/// gets an empty hash, which no password matches.
fn new_hash(bytes: &[u8], field: u32) -> Option<Vec<u8>> {
    use base64::Engine as _;
    let text = Fields(bytes).flatten().find_map(|(tag, value)| match value {
        Field::Bytes(text) if tag == field => Some(text),
        _ => None,
    });
    let has_no_password = Fields(bytes).flatten().any(|(tag, value)| tag == 3 && field == 4 && value == NO_PASSWORD);
    let hash = text.and_then(|text| base64::engine::general_purpose::STANDARD.decode(text).ok());
    if has_no_password { None } else { Some(hash.unwrap_or_default()) }
}

/// The options of a user without a password.
const NO_PASSWORD: Field<'_> = Field::Bytes(&[1 << 3, 1]);

fn decode<T: Message + Default>(bytes: &[u8]) -> Result<T, String> {
    T::decode(bytes).map_err(|error| format!("the request is damaged: {error}"))
}

/// A request to the store of etcd 2, in which members up to version 3.5 also publish their names.
fn old_request(method: &[u8], path: &[u8], value: &[u8]) -> Meaning {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (path, value) = (text(path), text(value));
    let member = path.strip_prefix("/0/members/").and_then(|rest| rest.strip_suffix("/attributes"));
    if let Some(member) = member.and_then(|id| u64::from_str_radix(id, 16).ok()) {
        let about: serde_json::Value = serde_json::from_str(&value).unwrap_or_default();
        return Meaning::Name { member, name: about["name"].as_str().unwrap_or_default().to_owned() };
    }
    Meaning::Note(match path.as_str() {
        "/0/version" => format!("cluster version {value}"),
        _ => format!("{} {path} in the etcd v2 store", text(method)),
    })
}

fn note(tag: u32, bytes: &[u8]) -> Meaning {
    let fields: Vec<(u32, Field<'_>)> = Fields(bytes).flatten().collect();
    let number = |wanted: u32| {
        let found = fields.iter().find(|(tag, _)| *tag == wanted);
        found.and_then(|(_, value)| if let Field::Number(number) = value { Some(*number) } else { None }).unwrap_or(0)
    };
    let text = |bytes: &[u8], wanted: u32| {
        let found = Fields(bytes).flatten().find(|(tag, _)| *tag == wanted);
        found.map(|(_, value)| if let Field::Bytes(bytes) = value { bytes.to_vec() } else { Vec::new() })
    };
    Meaning::Note(match tag {
        3 => "read".to_owned(),
        10 => match (number(1), number(3)) {
            (1, 1) => "alarm: no space".to_owned(),
            (1, 2) => "alarm: corrupt".to_owned(),
            (2, 1) => "alarm cleared: no space".to_owned(),
            (2, 2) => "alarm cleared: corrupt".to_owned(),
            _ => "alarm".to_owned(),
        },
        11 => "remaining TTLs of leases".to_owned(),
        1012 => "login".to_owned(),
        1300 => format!("cluster version {}", String::from_utf8_lossy(&text(bytes, 1).unwrap_or_default())),
        1301 => {
            let name = text(bytes, 2).and_then(|attributes| text(&attributes, 1)).unwrap_or_default();
            return Meaning::Name { member: number(1), name: String::from_utf8_lossy(&name).into_owned() };
        }
        1302 => "downgrade".to_owned(),
        9900 => "downgrade test".to_owned(),
        other => format!("request {other}"),
    })
}
