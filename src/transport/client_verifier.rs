//! Verifies the certificate of a caller, against the CAs of the cluster, of a predecessor, or of the company.
//!
//! The name in a certificate chooses the CAs. One with a raftctl name must come from the cluster's CA, so the company's
//! CA can make neither a node nor a client with rights of its own.

use std::fmt;
use std::sync::Arc;

use raftctl_net::crypto_provider;
use raftctl_raft::ClusterId;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme};

use crate::company_verifier::CompanyVerifier;
use crate::identity::{CertificateFacts, Identity, OtherCas, Subject, name_in};
use crate::validity::{COMPARE_CLOCKS, explain_times};

pub(crate) const SUPPORTED_KEYS: &str = "use RSA with 2048 to 4096 bits, ECDSA with P-256 or P-384, or Ed25519";

/// Gets the holder that a refused certificate claims, and the reason. The error of a handshake has no room for a name.
/// It also gets the certificate if a trusted CA has signed it, and an expiry is its only fault.
pub type ReportRefusal = Arc<dyn Fn(String, String, Option<Box<CertificateFacts>>) + Send + Sync>;

/// Whom a server accepts besides the holders of the cluster's own certificates.
#[derive(Clone, Default)]
pub struct Callers {
    pub other_cas: OtherCas,
    /// Whether the handshake succeeds without a certificate.
    pub may_be_anonymous: bool,
    pub report: Option<ReportRefusal>,
}

pub(crate) struct ClientVerifier {
    own: Arc<dyn ClientCertVerifier>,
    predecessors: Vec<(ClusterId, Arc<dyn ClientCertVerifier>)>,
    external: CompanyVerifier,
    /// The names of all these CAs, by which some clients choose their certificate.
    subjects: Vec<DistinguishedName>,
    cluster: ClusterId,
    callers: Callers,
}

impl ClientVerifier {
    pub(crate) fn new(identity: &Identity, callers: Callers) -> Result<ClientVerifier, Error> {
        let own = verifier_of(identity.trusted().iter().cloned())?;
        let external = CompanyVerifier::new(&callers.other_cas.client_ca)?;
        let mut subjects: Vec<_> = external.subjects().chain(own.root_hint_subjects()).cloned().collect();
        let mut predecessors = Vec::new();
        for predecessor in &callers.other_cas.predecessors {
            let verifier = verifier_of(predecessor.authorities.iter().cloned().map(CertificateDer::from))?;
            subjects.extend_from_slice(verifier.root_hint_subjects());
            predecessors.push((predecessor.cluster_id, verifier));
        }
        Ok(ClientVerifier { own, predecessors, external, subjects, cluster: identity.cluster(), callers })
    }

    fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let Ok(name) = name_in(leaf) else { return self.external.verify(leaf, intermediates, now) };
        let predecessor = self.predecessors.iter().find(|(cluster, _)| *cluster == name.cluster);
        predecessor.map_or(&self.own, |(_, verifier)| verifier).verify_client_cert(leaf, intermediates, now)
    }

    /// The certificate, if it was valid until the expiry in `error`. The library checks the time before the signature, so
    /// anybody can cause that error.
    fn formerly_valid(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        error: &Error,
    ) -> Option<CertificateFacts> {
        let Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) = error else { return None };
        self.verify(leaf, intermediates, *not_after).ok()?;
        let mut chain = vec![leaf.clone().into_owned()];
        chain.extend(intermediates.iter().map(|der| der.clone().into_owned()));
        CertificateFacts::of_caller(&chain, self.cluster).ok()?
    }

    fn report(&self, leaf: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>], error: &Error) {
        let Some(report) = &self.callers.report else { return };
        let Ok(facts) = CertificateFacts::of_client(leaf, self.cluster) else { return };
        let because = match (&facts.external, &facts.name.subject) {
            // Nodes report the certificates of their peers themselves.
            (None, Subject::Node(_)) => return,
            // The usual text has the present time, so each retry would be a new line in the log.
            _ if matches!(error, Error::InvalidCertificate(CertificateError::ExpiredContext { .. })) => {
                format!("it, or its intermediate CA, has expired; it was valid until {}", facts.not_after)
            }
            _ if matches!(error, Error::InvalidCertificate(CertificateError::NotValidYetContext { .. })) => {
                format!("it is valid only from {}; {COMPARE_CLOCKS}", facts.not_before)
            }
            _ if !is_unknown_issuer(error) => explain(error),
            (Some(_), _) if self.callers.other_cas.client_ca.is_empty() => {
                "raftctl has not issued it, and the cluster has no `client_ca`".to_owned()
            }
            (Some(_), _) => {
                "no CA in `client_ca` has signed it, or the client has not sent its intermediate CA".to_owned()
            }
            (None, _) if facts.name.cluster != self.cluster => format!("it belongs to cluster {}", facts.name.cluster),
            (None, _) => "it has a raftctl name, but no present CA of this cluster has signed it".to_owned(),
        };
        report(facts.holder_text(), because, self.formerly_valid(leaf, intermediates, error).map(Box::new));
    }
}

pub(crate) fn verifier_of(
    authorities: impl IntoIterator<Item = CertificateDer<'static>>,
) -> Result<Arc<dyn ClientCertVerifier>, Error> {
    let mut roots = RootCertStore::empty();
    authorities.into_iter().try_for_each(|der| roots.add(der))?;
    let builder = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), crypto_provider());
    builder.build().map_err(|error| Error::General(error.to_string()))
}

/// Another CA with the same name gives a bad signature.
pub(crate) fn is_unknown_issuer(error: &Error) -> bool {
    matches!(error, Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature))
}

/// Why a certificate is refused, with the remedy for what other CAs commonly get wrong.
pub(crate) fn explain(error: &Error) -> String {
    if let Error::General(text) = error {
        return text.clone();
    }
    let text = error.to_string();
    // rustls has no variants for some of these errors.
    let debug = format!("{error:?}");
    let remedy = [
        (
            "UnsupportedCertVersion",
            "it is an X.509 version 1 certificate; sign it with an extension, such as extendedKeyUsage=clientAuth",
        ),
        (
            "NameConstraintViolation",
            "one of its names is outside the name constraints of its CA; constraints on URIs are not supported",
        ),
        ("InvalidPurpose", "its extended key usage lacks clientAuth"),
        ("CaUsedAsEndEntity", "it is the certificate of a CA; the client's own certificate must come first"),
        (
            "UnsupportedSignatureAlgorithm",
            "its CA signs with an algorithm that is not supported; use SHA-256 or better",
        ),
    ];
    match remedy.into_iter().find(|(name, _)| debug.contains(name)) {
        Some((_, remedy)) => remedy.to_owned(),
        None => explain_times(&text, true).text,
    }
}

impl fmt::Debug for ClientVerifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientVerifier").field("subjects", &self.subjects).finish_non_exhaustive()
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        !self.callers.may_be_anonymous
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(leaf, intermediates, now).inspect_err(|error| self.report(leaf, intermediates, error))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.own.verify_tls12_signature(message, leaf, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.own.verify_tls13_signature(message, leaf, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.own.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;
    use crate::identity::{Authority, ClientRole};
    use crate::tests::company::Company;

    #[test]
    fn an_expired_certificate_counts_only_if_a_trusted_ca_has_signed_it() {
        let issue =
            || Authority::create("demo", ClusterId(7)).unwrap().issue_client(ClientRole::Client, "web").unwrap();
        let own = issue();
        let verifier = ClientVerifier::new(&own, Callers::default()).unwrap();
        for (client, counts) in [(own, true), (issue(), false)] {
            let later = core::time::Duration::from_secs(client.expires().as_second().unsigned_abs() + 1);
            let leaf = &client.chain()[0];
            let error = verifier.verify(leaf, &[], UnixTime::since_unix_epoch(later)).unwrap_err();
            assert_eq!(verifier.formerly_valid(leaf, &[], &error).is_some(), counts);
        }
    }

    /// Attack: the company's CA signs the name of a node, or of an admin.
    #[test]
    fn the_company_certifies_only_names_that_are_not_those_of_raftctl() {
        let cluster = ClusterId(7);
        let authority = Authority::create("demo", cluster).unwrap();
        let own = authority.issue_client(ClientRole::Admin, "cli").unwrap();
        let company = Company::new();
        let reported = Arc::new(Mutex::new(Vec::new()));
        let lines = Arc::clone(&reported);
        let report: ReportRefusal =
            Arc::new(move |holder, because, _| lines.lock().unwrap().push(format!("{holder}: {because}")));
        let other_cas = OtherCas { client_ca: company.root(), ..OtherCas::default() };
        let callers = Callers { other_cas, may_be_anonymous: false, report: Some(report) };
        let verifier = ClientVerifier::new(&own, callers).unwrap();
        let accepts =
            |chain: &[CertificateDer<'_>]| verifier.verify_client_cert(&chain[0], &chain[1..], UnixTime::now()).is_ok();

        let shop = company.issue("shop", &[]).chain;
        assert!(accepts(own.chain()) && accepts(&shop));
        for path in ["node/1", "admin/cli", "client/shop", "authority"] {
            assert!(!accepts(&company.issue("shop", &[&format!("raftctl://{cluster}/{path}")]).chain), "{path}");
        }
        assert!(!accepts(&Company::new().issue("shop", &[]).chain));
        assert!(!accepts(&shop[..1]));
        let last = reported.lock().unwrap().pop().unwrap();
        assert!(last.starts_with("shop (issued by CN=") && last.contains("intermediate CA"), "{last}");
    }
}
