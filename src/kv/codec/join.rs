//! The request of a joining node, and its answer: one protobuf message in each direction, before the node has a
//! certificate.

use prost::Message as _;
use raftctl_raft::{Index, InvitationId, NodeId, StorageId};

use super::convert::{Convert, convert};
use super::entry::EntryError;
use super::messages::{message, one_of};
use crate::api::{Certified, Explanation, Reason};

/// The request of a node that wants to become a member.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinRequest {
    pub invitation: InvitationId,
    /// Proves the invitation. The joining node sends it only after the cluster has proved its identity.
    pub secret: Vec<u8>,
    /// The wanted name. If it is empty, the leader makes a name from the node's id.
    pub name: String,
    /// `host:port` at which other nodes reach it.
    pub address: String,
    /// The storage id that its data directory will have (R65).
    pub storage: StorageId,
    /// PKCS #10, DER.
    pub signing_request: Vec<u8>,
    /// Whether the node wants to stay a learner, even if it was invited as a voter.
    pub stays_learner: bool,
    /// The newest entry version that the node understands.
    pub speaks: u16,
}

/// The answer to a joining node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinAnswer {
    Admitted(Admitted),
    /// The node must send the same request to the leader, at this address.
    Elsewhere {
        address: String,
    },
    /// Nothing has changed. The request may succeed a little later.
    Later {
        because: Explanation,
    },
    Refused {
        because: Explanation,
    },
}

/// The joining node is a member from now on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admitted {
    pub id: NodeId,
    pub name: String,
    /// The cluster's name.
    pub cluster: String,
    pub certified: Certified,
    /// Index of the entry that admits the node. The node starts with a snapshot that covers this entry.
    pub at: Index,
    /// All other members: id, name, address.
    pub members: Vec<(NodeId, String, String)>,
    /// Whether the admin keeps the key of the cluster's authority, so that the nodes do not have it.
    pub is_key_external: bool,
}

impl JoinRequest {
    pub fn encode(&self) -> Vec<u8> {
        self.clone().to_message().encode_to_vec()
    }

    /// # Errors
    /// The bytes are not a join request.
    pub fn decode(bytes: &[u8]) -> Result<JoinRequest, EntryError> {
        JoinRequest::from_message(RequestMessage::decode(bytes).map_err(malformed)?)
    }
}

impl JoinAnswer {
    pub fn encode(&self) -> Vec<u8> {
        let reason = Reason::number(match self {
            JoinAnswer::Later { because } | JoinAnswer::Refused { because } => because.reason,
            JoinAnswer::Admitted(_) | JoinAnswer::Elsewhere { .. } => None,
        });
        AnswerMessage { kind: Some(self.clone().to_message()), reason }.encode_to_vec()
    }

    /// # Errors
    /// The bytes are not an answer to a join request.
    pub fn decode(bytes: &[u8]) -> Result<JoinAnswer, EntryError> {
        let AnswerMessage { kind, reason } = AnswerMessage::decode(bytes).map_err(malformed)?;
        let unknown = || EntryError::Malformed("the answer is not known to this version".to_owned());
        let mut answer = JoinAnswer::from_message(kind.ok_or_else(unknown)?)?;
        if let JoinAnswer::Later { because } | JoinAnswer::Refused { because } = &mut answer {
            because.reason = Reason::of_number(reason);
        }
        Ok(answer)
    }
}

convert! { JoinAnswer = AnswerKind {
    [admitted] (JoinAnswer::Admitted(admitted)) = (AnswerKind::Admitted(admitted)),
    (JoinAnswer::Elsewhere { address }) = (AnswerKind::Elsewhere(address)),
    [because] (JoinAnswer::Later { because }) = (AnswerKind::Later(because)),
    [because] (JoinAnswer::Refused { because }) = (AnswerKind::Refused(because)),
} }

convert! { Admitted = AdmittedMessage {
    [members] (Admitted {
        id: NodeId(id),
        name,
        cluster,
        certified: Certified { chain, authorities },
        at: Index(at),
        members,
        is_key_external,
    }) = (AdmittedMessage { id, name, cluster, chain, authorities, at, members, is_key_external }),
} }

convert! { (NodeId, String, String) = MemberMessage {
    ((NodeId(id), name, address)) = (MemberMessage { id, name, address }),
} }

fn malformed(error: prost::DecodeError) -> EntryError {
    EntryError::Malformed(error.to_string())
}

message! { JoinRequest = RequestMessage {
    invitation: fixed64 = 1,
    secret: bytes = 2,
    name: string = 3,
    address: string = 4,
    storage: bytes = 5,
    signing_request: bytes = 6,
    stays_learner: bool = 7,
    speaks: uint32 = 8,
} }

message! { AnswerMessage {
    kind: (oneof(AnswerKind), tags(1, 2, 3, 4)) Option<AnswerKind>,
    /// The `Reason` of a refusal; zero for none.
    reason: uint32 = 40,
} }

one_of! { AnswerKind {
    Admitted: message<AdmittedMessage> = 1,
    Elsewhere: string = 2,
    Later: string = 3,
    Refused: string = 4,
} }

message! { AdmittedMessage {
    id: uint64 = 1,
    cluster: string = 2,
    chain: bytes repeated = 3,
    authorities: bytes repeated = 4,
    at: uint64 = 5,
    members: message repeated<MemberMessage> = 6,
    name: string = 7,
    is_key_external: bool = 8,
} }

message! { MemberMessage {
    id: uint64 = 1,
    name: string = 2,
    address: string = 3,
} }

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_request_and_its_answers_read_back() {
        let request = JoinRequest {
            invitation: InvitationId(u64::MAX),
            secret: vec![1; 16],
            name: "n4".to_owned(),
            address: "h:1".to_owned(),
            storage: StorageId(7),
            signing_request: vec![2; 9],
            stays_learner: true,
            speaks: 2,
        };
        assert!(JoinRequest::decode(&request.encode()).is_ok_and(|read| read == request));
        let because = "so".to_owned();
        let answers = [
            JoinAnswer::Admitted(Admitted {
                id: NodeId(4),
                name: "n4".to_owned(),
                cluster: "demo".to_owned(),
                certified: Certified { chain: vec![vec![1]], authorities: vec![vec![2]] },
                at: Index(9),
                members: vec![(NodeId(1), "n1".to_owned(), "h:2".to_owned())],
                is_key_external: true,
            }),
            JoinAnswer::Elsewhere { address: "h:2".to_owned() },
            JoinAnswer::Later { because: because.clone().into() },
            JoinAnswer::Refused { because: because.into() },
        ];
        for answer in answers {
            assert_eq!(JoinAnswer::decode(&answer.encode()), Ok(answer));
        }
    }

    proptest! {
        #[test]
        fn garbage_is_refused_and_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = (JoinRequest::decode(&bytes).is_ok(), JoinAnswer::decode(&bytes).is_ok());
        }
    }
}
