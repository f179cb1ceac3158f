//! Explains the errors of a client whose certificate a member rejects, or that rejects the member's.

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_transport::DialError;

use crate::view::Evidence;
use crate::{Cause, ClientError};

/// The problem to report if a member answers, but one of the two sides rejects the certificate of the other.
pub(crate) fn certificate_problem(error: &ClientError, is_learner: bool, evidence: &Evidence) -> Option<Problem> {
    let (ClientError::Denied(cause) | ClientError::Unavailable(cause)) = error else { return None };
    let Cause::Unreachable { node, source } = cause else { return None };
    // A node that takes the place of another one becomes a voter.
    let replace = if is_learner {
        Advice::from((raftctl("member remove").with(node), ", then ", raftctl("token create").with("--learner")))
    } else {
        Advice::from(raftctl("token create").with("--replace").with(node))
    };
    let sign = match &evidence.ca_directory {
        Some(directory) => Advice::from(raftctl("cert sign").with("--ca").with(directory)),
        None => Advice::from(("where the CA key is, run: ", raftctl("cert sign").with("--ca DIR"))),
    };
    let correct = "correct the clock that is wrong; `timedatectl` shows the clock of this machine";
    let (code, fix) = match &**source {
        // It cannot ask for a new certificate with this one. A voter with the authority's key needs no other node.
        error if error.is_expired() => (
            Code::ClockSkew,
            (
                format!("{correct}; if both are right, {node} could not renew its certificate: "),
                sign,
                "; or, while the cluster accepts writes, replace it: ",
                replace,
            )
                .into(),
        ),
        error if error.is_about_time() => (Code::ClockSkew, correct.into()),
        DialError::RefusedCertificate { .. } | DialError::Untrusted { .. } => {
            (Code::CertificateRefused, Advice::from(raftctl("explain").with(Code::CertificateRefused)))
        }
        _ => return None,
    };
    Some(Problem::new(code, Severity::Error, Some(node), format!("cannot connect to {node}: {source}"), fix))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use raftctl_kv::api::Reason;

    use super::*;

    #[test]
    fn a_node_with_an_expired_certificate_is_signed_or_replaced_unless_a_clock_is_wrong() {
        let fix = |reason: Reason, is_learner| {
            let source = Arc::new(DialError::Untrusted {
                address: ([127, 0, 0, 1], 7101).into(),
                because: reason.because("it is not valid now"),
            });
            let error = ClientError::Denied(Cause::Unreachable { node: "n4".to_owned(), source });
            certificate_problem(&error, is_learner, &Evidence::default())
                .expect("the certificate is the reason")
                .fix
                .to_string()
        };
        let [expired, early] = [Reason::Expired, Reason::Clocks].map(|reason| fix(reason, false));
        let learner = fix(Reason::Expired, true);
        assert!(learner.ends_with("raftctl member remove n4, then raftctl token create --learner"), "{learner}");
        assert!(expired.starts_with(&early) && expired.ends_with("raftctl token create --replace n4"), "{expired}");
        assert!(expired.contains("raftctl cert sign --ca DIR"), "{expired}");
        assert!(early.starts_with("correct the clock") && !early.contains("--replace"), "{early}");
    }
}
