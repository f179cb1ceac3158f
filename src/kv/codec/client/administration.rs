//! Messages for requests about the cluster itself, such as its members and certificates. Tags are part of the format,
//! as in `messages`.

use bytes::{Bytes, BytesMut};
use raftctl_raft::{Config, Index, InvitationId, LogId, NodeId, Term, TrustChange};

use super::messages::Empty;
use crate::api::{Administration, AdministrationAnswer, Certified, CertifyRequest, ChangeProblem, MemberChange};
use crate::codec::EntryError;
use crate::codec::convert::{Convert, convert};
use crate::codec::entry::config::{InvitationMessage, RevokedMessage};
use crate::codec::entry::{decode_members, encode_members};
use crate::codec::messages::{message, one_of};

message! { AdministrationMessage {
    what: (oneof(AdministrationKind), tags(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13)) Option<AdministrationKind>,
} }

one_of! { AdministrationKind {
    Config: message<Empty> = 1,
    Promote: uint64 = 2,
    Demote: uint64 = 3,
    Remove: uint64 = 4,
    Invite: message<InvitationMessage> = 5,
    Withdraw: fixed64 = 6,
    Authorities: message<CertificatesMessage> = 7,
    Revoke: message<RevokedMessage> = 8,
    Certify: message<CertifyMessage> = 9,
    AuthorityKey: message<Empty> = 10,
    Renew: message<Empty> = 11,
    Succeed: message<Empty> = 12,
    Sign: message<CertificatesMessage> = 13,
} }

message! { CertificatesMessage {
    certificates: bytes repeated = 1,
} }

message! { CertifyRequest = CertifyMessage {
    request: bytes = 1,
    subject: string = 2,
    hosts: string repeated = 3,
    days: uint32 optional = 4,
} }

message! { UnsignedMessage {
    requests: message repeated<CertifyMessage> = 1,
} }

message! { AdministeredMessage {
    what: (oneof(AdministeredKind), tags(1, 2, 3, 4, 5)) Option<AdministeredKind>,
} }

one_of! { AdministeredKind {
    Config: message<ConfigAnswerMessage> = 1,
    Changed: message<LogIdMessage> = 2,
    Certified: message<CertifiedMessage> = 3,
    AuthorityKey: bytes = 4,
    Unsigned: message<UnsignedMessage> = 5,
} }

message! { LogIdMessage {
    index: uint64 = 1,
    term: uint64 = 2,
} }

message! { ConfigAnswerMessage {
    /// Encoded as in a configuration entry, without settings.
    config: (bytes = "bytes") Bytes = 1,
    at: message optional<LogIdMessage> = 2,
    log_time_ms: uint64 = 3,
} }

message! { CertifiedMessage {
    chain: bytes repeated = 1,
    authorities: bytes repeated = 2,
} }

message! { UnchangedMessage {
    problem: int32 = 1,
    because: string = 2,
} }

convert! { Administration = AdministrationMessage { [what] (what) = (AdministrationMessage { what: Some(what) }), } }

convert! { Administration = AdministrationKind {
    (Administration::Config) = (AdministrationKind::Config(Empty {})),
    (Administration::Change(MemberChange::Promote(NodeId(id)))) = (AdministrationKind::Promote(id)),
    (Administration::Change(MemberChange::Demote(NodeId(id)))) = (AdministrationKind::Demote(id)),
    (Administration::Change(MemberChange::Remove(NodeId(id)))) = (AdministrationKind::Remove(id)),
    [invitation] (Administration::Change(MemberChange::Trust(TrustChange::Invite(invitation))))
        = (AdministrationKind::Invite(invitation)),
    (Administration::Change(MemberChange::Trust(TrustChange::Withdraw(InvitationId(id)))))
        = (AdministrationKind::Withdraw(id)),
    (Administration::Change(MemberChange::Trust(TrustChange::Authorities(certificates))))
        = (AdministrationKind::Authorities(CertificatesMessage { certificates })),
    [revoked] (Administration::Change(MemberChange::Trust(TrustChange::Revoke(revoked))))
        = (AdministrationKind::Revoke(revoked)),
    [request] (Administration::Certify(request)) = (AdministrationKind::Certify(request)),
    (Administration::Sign(certificates)) = (AdministrationKind::Sign(CertificatesMessage { certificates })),
    (Administration::AuthorityKey) = (AdministrationKind::AuthorityKey(Empty {})),
    (Administration::Renew) = (AdministrationKind::Renew(Empty {})),
    (Administration::Succeed) = (AdministrationKind::Succeed(Empty {})),
} }

convert! { AdministrationAnswer = AdministeredMessage { [what] (what) = (AdministeredMessage { what: Some(what) }), } }

convert! { AdministrationAnswer = AdministeredKind {
    [config at] (AdministrationAnswer::Config { config, at, log_time_ms })
        = (AdministeredKind::Config(ConfigAnswerMessage { config, at: Some(at), log_time_ms })),
    [at] (AdministrationAnswer::Changed { at }) = (AdministeredKind::Changed(at)),
    (AdministrationAnswer::Certified(Certified { chain, authorities }))
        = (AdministeredKind::Certified(CertifiedMessage { chain, authorities })),
    (AdministrationAnswer::AuthorityKey(key)) = (AdministeredKind::AuthorityKey(key)),
    [requests] (AdministrationAnswer::Unsigned(requests))
        = (AdministeredKind::Unsigned(UnsignedMessage { requests })),
} }

convert! { LogId = LogIdMessage {
    (LogId { index: Index(index), term: Term(term) }) = (LogIdMessage { index, term }),
} }

/// Encoded as in a configuration entry, without settings.
impl Convert<Bytes> for Box<Config> {
    fn to_message(self) -> Bytes {
        let mut out = BytesMut::new();
        encode_members(&self, &mut out);
        out.freeze()
    }

    fn from_message(message: Bytes) -> Result<Box<Config>, EntryError> {
        decode_members(&message).map(Box::new)
    }
}

convert! { ChangeProblem = i32 {
    (ChangeProblem::QuorumLost) = (1),
    (ChangeProblem::NotNow) = (2),
    (ChangeProblem::NotReady) = (3),
    else (ChangeProblem::Impossible) = (0),
} }

#[cfg(test)]
mod tests {
    use raftctl_raft::{Goal, Invitation, Member, Revoked, StorageId, Taken};

    use super::*;

    fn invitation() -> Invitation {
        Invitation {
            id: InvitationId(u64::MAX),
            secret_hash: [3; 32],
            ends_ms: 9,
            name: Some("n4".to_owned()),
            goal: Goal::InPlaceOf(NodeId(2)),
            taken: Some(Taken { by: NodeId(4), key_hash: [7; 32] }),
        }
    }

    #[test]
    fn requests_and_answers_are_decoded_as_they_were_encoded() {
        let change = |change| Administration::Change(change);
        let certify = CertifyRequest {
            request: vec![1],
            subject: "client/app".to_owned(),
            hosts: vec!["h".to_owned()],
            days: Some(3),
        };
        let trust = |one| change(MemberChange::Trust(one));
        let asked = [
            Administration::Config,
            change(MemberChange::Promote(NodeId(2))),
            change(MemberChange::Demote(NodeId(3))),
            change(MemberChange::Remove(NodeId(4))),
            trust(TrustChange::Invite(invitation())),
            trust(TrustChange::Invite(Invitation { goal: Goal::Learner, name: None, taken: None, ..invitation() })),
            trust(TrustChange::Withdraw(InvitationId(5))),
            trust(TrustChange::Authorities(vec![vec![1, 2], vec![3]])),
            trust(TrustChange::Revoke(Revoked { name: "app".to_owned(), issued_until_s: -7 })),
            Administration::Certify(certify.clone()),
            Administration::Sign(vec![vec![1], vec![2]]),
            Administration::AuthorityKey,
            Administration::Renew,
            Administration::Succeed,
        ];
        for one in asked {
            let message: AdministrationMessage = one.clone().to_message();
            assert_eq!(Administration::from_message(message), Ok(one));
        }
        let member = Member { id: NodeId(1), name: "n1".to_owned(), address: "h:1".to_owned(), storage: StorageId(9) };
        let mut config = Config::of(vec![member], Vec::new());
        config.trust.invitations.push(invitation());
        config.trust.authorities.push(vec![4; 10]);
        let answers = [
            AdministrationAnswer::Config { config: Box::new(config), at: LogId::new(7, 2), log_time_ms: 5 },
            AdministrationAnswer::Changed { at: LogId::new(8, 2) },
            AdministrationAnswer::Certified(Certified { chain: vec![vec![1]], authorities: vec![vec![2], vec![3]] }),
            AdministrationAnswer::AuthorityKey(vec![1, 2, 3]),
            AdministrationAnswer::Unsigned(vec![certify]),
        ];
        for one in answers {
            let message: AdministeredMessage = one.clone().to_message();
            assert_eq!(AdministrationAnswer::from_message(message), Ok(one));
        }
        use ChangeProblem::{Impossible, NotNow, NotReady, QuorumLost};
        for problem in [Impossible, NotNow, NotReady, QuorumLost] {
            assert_eq!(ChangeProblem::from_message(problem.to_message()), Ok(problem));
        }
    }
}
