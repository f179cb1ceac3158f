//! The permissions that each request of the native protocol needs from a limited identity.

use super::{WireAsk, decode_query};
use crate::api::{Administration, Keys, Query, RequestBody};
use crate::codec::EntryError;
use crate::codec::entry::decode_command;
use crate::state_machine::{Access, KeyRange, Need};

impl WireAsk {
    /// What the prefixes of an identity must allow. The matches have no wildcard, so that a new kind of request does not
    /// compile without a rule.
    ///
    /// # Errors
    /// The request cannot be decoded.
    pub fn needs(&self) -> Result<Vec<Need>, EntryError> {
        Ok(match self {
            WireAsk::Plain(body) => needs_of_body(body)?,
            WireAsk::Query(question) => Need::of_query(&decode_query(question)?.query),
            WireAsk::CheckWitness => Vec::new(),
            WireAsk::ChangeSettings(_)
            | WireAsk::Declare(_)
            | WireAsk::Keep(_)
            | WireAsk::SetWitness(_)
            | WireAsk::ProbeWitness { .. }
            | WireAsk::Story(_)
            | WireAsk::InjectFaults(_)
            | WireAsk::ReadFile(_)
            | WireAsk::ListClients
            | WireAsk::ShareClients(_) => vec![Need::Cluster],
        })
    }
}

fn needs_of_body(body: &RequestBody) -> Result<Vec<Need>, EntryError> {
    use Administration::{AuthorityKey, Certify, Change, Config, Renew, Sign, Succeed};
    Ok(match body {
        RequestBody::Write(command) | RequestBody::Traced(command) => decode_command(command)?.needs(),
        RequestBody::Read { query: Query::Get { key }, .. } | RequestBody::Watch { keys: Keys::One(key), .. } => {
            vec![Need::Keys(Access::Read, KeyRange::one(&key[..]))]
        }
        RequestBody::Read { query: Query::Scan { prefix, .. }, .. }
        | RequestBody::Watch { keys: Keys::Prefix(prefix), .. } => {
            vec![Need::Keys(Access::Read, KeyRange::prefix(&prefix[..]))]
        }
        // Every client must find the members and the leader.
        RequestBody::Status | RequestBody::Administer(Config) => Vec::new(),
        // A limited identity is never an admin, so it can only get a copy of its own certificate.
        RequestBody::Administer(Certify(_)) => Vec::new(),
        RequestBody::Metrics
        | RequestBody::Snapshot { .. }
        | RequestBody::SnapshotPart { .. }
        | RequestBody::Transfer { .. }
        | RequestBody::Cut { .. }
        | RequestBody::Heal { .. }
        | RequestBody::Administer(Change(_) | AuthorityKey | Renew | Sign(_) | Succeed) => vec![Need::Cluster],
    })
}
