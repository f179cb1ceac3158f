//! Turns the errors of a client into failures that users can act on.

use raftctl_client::{Cause, ClientError};
use raftctl_diagnostic::advice::{Advice, CommandLine, raftctl};
use raftctl_diagnostic::{Circumstance, Code, Failure};
use raftctl_kv::api::{ChangeProblem, Reason};

/// Advice for silent nodes, besides starting them.
pub const OPEN_THE_PORT: &str = "that firewalls allow TCP or UDP to the port of a node";

/// The failure for a request without an answer.
pub fn failure(what: &str, error: &ClientError) -> Failure {
    let without_effect = |code| Failure::new(code, format!("{what} failed and had no effect")).because(error);
    match error {
        ClientError::Unavailable(Cause::DiskFull { .. }) => {
            without_effect(Code::LeaderDiskFull).fix("free up space on that disk")
        }
        ClientError::Unavailable(_) if error.lacks_memory() => without_effect(Code::MemoryFull)
            .fix(("give the nodes more memory, or delete keys: ", raftctl("explain").with(Code::MemoryFull))),
        ClientError::Unavailable(Cause::Refused { because, .. }) if because.is(Reason::Damage) => Failure {
            circumstance: Some(Circumstance::StateDamaged),
            ..without_effect(Code::NoEffect).fix(wait_for_writes())
        },
        ClientError::Unavailable(Cause::PinnedToFollower { .. }) => {
            without_effect(Code::NoEffect).fix("omit --node, or use --node leader")
        }
        ClientError::Unavailable(cause) => {
            without_effect(Code::NoEffect).fix(advice_while_unavailable(cause)).for_lack_of_nodes()
        }
        ClientError::Unknown(_) => {
            Failure::new(Code::OutcomeUnknown, format!("{what} may or may not have been applied"))
                .because(error)
                .fix(repeat_only_if_harmless())
                .for_lack_of_nodes()
        }
        ClientError::SessionExpired => without_effect(Code::SessionExpired),
        ClientError::Denied(Cause::Unreachable { source, .. }) if source.is_expired() => node_expired(error),
        ClientError::Denied(Cause::Unreachable { source, .. }) if source.is_about_time() => clocks_differ(error),
        ClientError::Denied(Cause::Unreachable { source, .. }) if source.is_other_cluster() => {
            Failure::new(Code::CertificateRefused, UNKNOWN_CA).because(error).fix(new_identity())
        }
        ClientError::Denied(_) => not_accepted(error, error.reason()),
        ClientError::KeyTooLarge { .. } | ClientError::ValueTooLarge { .. } => {
            Failure::new(Code::TooLarge, format!("{what} is too large")).because(error)
        }
        ClientError::Compacted { oldest } => {
            Failure::new(Code::Compacted, format!("{what} needs changes that are no longer available"))
                .because(error)
                .fix(format!("read the current keys, then continue with --from {oldest} or later"))
        }
        ClientError::Invalid { because } => {
            let fix = match because.reason {
                Some(Reason::AwaitsSignature) => Some(raftctl("cert sign").with("--ca DIR").into()),
                Some(Reason::NoCaKey) => Some(raftctl("cert issue").with("--ca DIR").into()),
                Some(Reason::RotationOpen) => {
                    Some(("finish it: ", raftctl("cert rotate").with("--ca --finish")).into())
                }
                _ => None,
            };
            Failure { fix, ..Failure::new(Code::InvalidRequest, format!("{what} was refused")).because(error) }
        }
        ClientError::Forbidden { because } if because.is(Reason::Quota) => {
            Failure::new(Code::PermissionDenied, format!("{what} is not allowed"))
                .because(error)
                .fix(("delete keys of this client, or raise its `quota`; an admin sees its use with ", raftctl("top")))
        }
        ClientError::Forbidden { .. } => {
            Failure::new(Code::PermissionDenied, format!("{what} is not allowed")).because(error).fix((
                "stay within the role and the prefixes of this identity, or use one with that right: ",
                raftctl("explain").with(Code::PermissionDenied),
            ))
        }
        ClientError::Unchanged { problem, .. } => Failure::new(problem.error_code(), format!("{what} was refused"))
            .because(error)
            .fix(advice_after_refusal(*problem)),
    }
}

fn advice_while_unavailable(cause: &Cause) -> Advice {
    match cause {
        Cause::Unreachable { source, .. } if source.is_silence() => {
            (wait_for_writes(), format!("; check {OPEN_THE_PORT}; "), if_lasting()).into()
        }
        Cause::NoLeader | Cause::Unreachable { .. } | Cause::Silent { .. } => {
            (wait_for_writes(), "; ", if_lasting()).into()
        }
        _ => wait_for_writes().into(),
    }
}

fn advice_after_refusal(problem: ChangeProblem) -> Advice {
    match problem {
        ChangeProblem::QuorumLost => "start the other voters first, or remove those that are gone for good".into(),
        ChangeProblem::NotNow => wait_for_writes().into(),
        ChangeProblem::NotReady => {
            ("try again when it has caught up; ", raftctl("status"), " shows its progress").into()
        }
        ChangeProblem::Impossible => (raftctl("member list"), " shows the members").into(),
    }
}

/// The failure for an answer that does not belong to the request, which only a node of another version could send.
pub fn unexpected_answer(what: &str) -> Failure {
    Failure::new(Code::InvalidRequest, format!("{what} got an unexpected response"))
        .cause("the node runs a different version")
        .fix(("compare `", raftctl("version"), "` with the versions in `", raftctl("status").with("-v"), "`"))
}

/// The failure for a certificate that the nodes refuse.
pub fn not_accepted(error: &(dyn std::error::Error + 'static), reason: Option<Reason>) -> Failure {
    let circumstance = (reason == Some(Reason::Undeclared)).then_some(Circumstance::ClientUndeclared);
    let failure =
        Failure::new(Code::CertificateRefused, "the cluster does not accept this client").because(error).fix((
            "it may need a new identity, or an entry under `clients:`; the log of the node has the reason. See ",
            raftctl("explain").with(Code::CertificateRefused),
        ));
    Failure { circumstance, ..failure }
}

/// The failure for a certificate that is valid except for its time.
pub fn clocks_differ(because: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new(Code::ClockSkew, "the clocks of this machine and the cluster do not match")
        .because(because)
        .fix("correct the clock that is wrong, then try again; `timedatectl` shows the clock of this machine")
}

/// The failure for a node whose certificate has expired by the clock of this machine.
pub fn node_expired(because: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new(Code::ClockSkew, "the certificate of a node has expired, or the clocks do not match")
        .because(because)
        .fix((
            "if `timedatectl` shows the right time, copy identity/cert.pem of each node to the CA key, run `",
            raftctl("cert sign").with("--ca DIR FILE..."),
            "`, and copy the files back; a local cluster needs no FILE",
        ))
}

/// The command that waits until the cluster accepts writes.
pub fn wait_for_writes() -> CommandLine {
    raftctl("status").with("--wait writable")
}

/// Advice for the case that waiting is useless. A request cannot tell lost nodes from a partition, so it never leads
/// straight to a recovery.
fn if_lasting() -> Advice {
    ("if it stays unavailable: ", raftctl("explain").with(Code::NotWritable)).into()
}

/// A client that cannot verify a node cannot tell these two apart.
pub const UNKNOWN_CA: &str = "another cluster answers at this address, or its CA was replaced";

/// Advice for a client whose cluster was created again, or has a new CA.
pub fn new_identity() -> Advice {
    (
        "check that you have selected the cluster of this identity; if so, get a new identity or ca.pem: ",
        raftctl("cert issue").with("--help"),
    )
        .into()
}

/// Advice for a change with an unknown outcome that cannot be settled.
pub fn repeat_only_if_harmless() -> Advice {
    let rule = "it can still be applied, so repeat it only if a second effect does no harm: ";
    (rule, raftctl("explain").with(Code::OutcomeUnknown)).into()
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::Refused;
    use raftctl_raft::Index;

    use super::*;

    /// A node counts refused requests by code, and the client prints a code for the same refusal.
    #[test]
    fn a_refusal_has_the_same_code_at_the_node_and_at_the_client() {
        let (node, because) = ("n1".to_owned(), "no".to_owned());
        let too_large = (
            Refused::ValueTooLarge { size_bytes: 2, limit_bytes: 1 },
            ClientError::ValueTooLarge { size_bytes: 2, limit_bytes: 1 },
        );
        let problem = ChangeProblem::QuorumLost;
        for (refused, error) in [
            (Refused::NotLeader { leader: None }, ClientError::Unavailable(Cause::NoLeader)),
            (Refused::Busy, ClientError::Unavailable(Cause::Busy { node: node.clone() })),
            (Refused::DiskFull, ClientError::Unavailable(Cause::DiskFull { node: node.clone() })),
            (
                Refused::without_memory("1 MiB"),
                ClientError::Unavailable(Cause::Refused {
                    node: node.clone(),
                    because: Reason::Memory.because("1 MiB"),
                }),
            ),
            (Refused::Unknown, ClientError::Unknown(Cause::LeadershipLost { node })),
            (Refused::Discarded, ClientError::Unknown(Cause::Discarded)),
            (Refused::SessionExpired { log_time_ms: 1 }, ClientError::SessionExpired),
            (Refused::Compacted { oldest: Index(7) }, ClientError::Compacted { oldest: 7 }),
            too_large,
            (
                Refused::Invalid { because: because.clone().into() },
                ClientError::Invalid { because: because.clone().into() },
            ),
            (
                Refused::Denied { because: because.clone().into() },
                ClientError::Forbidden { because: because.clone().into() },
            ),
            (
                Refused::Unchanged { problem, because: because.clone().into() },
                ClientError::Unchanged { problem, because: because.into() },
            ),
        ] {
            assert_eq!(refused.code(), failure("it", &error).code.as_str(), "{refused:?}");
        }
    }

    #[test]
    fn a_request_to_a_node_without_a_leader_is_no_reason_for_a_recovery() {
        let advice = failure("it", &ClientError::Unavailable(Cause::NoLeader)).fix_text();
        assert!(advice.contains("explain E0701") && !advice.contains("recover"), "{advice}");
    }
}
