//! Everything in a cluster that expires, and the one rule for when an expiry is a problem.
//!
//! Each node builds this list. Its problems, its metrics and `cert show` all come from it.

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, issue_options, raftctl};
use serde::{Deserialize, Serialize};

use super::clients::KnownClient;
use super::problems::{Problem, Severity};

#[cfg(test)]
mod tests;

pub(super) const DAY_S: i64 = 24 * 3_600;

/// Notice for a CA, whose replacement involves all of its clients. No other notice is longer.
pub const AUTHORITY_NOTICE_S: i64 = 30 * DAY_S;

/// Notice for the certificate of a client.
pub(super) const CLIENT_NOTICE_S: i64 = 14 * DAY_S;

/// Notice that a person needs to replace a certificate.
const MANUAL_NOTICE_S: i64 = 7 * DAY_S;

/// A node asks for a new certificate when this time is left.
const NODE_RENEWAL_S: i64 = 30 * DAY_S;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpiryKind {
    Node,
    /// The CA that signs.
    Authority,
    /// The CA that an open rotation replaces.
    PreviousCa,
    /// A certificate in the chain that a successor shows to the clients of its predecessors.
    SpareCa,
    PredecessorCa,
    ClientCa,
    /// A CA between `client_ca` and a client, which that client sends.
    Intermediate,
    Client,
    /// The certificate of a client from `client_ca`.
    External,
    /// A kind of a later version.
    #[serde(other)]
    Unknown,
}

/// What replaces a certificate before it expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Renewal {
    /// raftctl does, on a schedule.
    Automatic,
    /// Its holder gets a new one whenever it needs one. So only a connection shows that this has failed.
    OnUse,
    /// A person does, or a tool whose schedule is not known.
    #[serde(other)]
    Manual,
}

/// One certificate. Times are in seconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expiry {
    pub kind: ExpiryKind,
    pub name: String,
    /// Zero if it is not known.
    pub issued_s: i64,
    pub expires_s: i64,
    pub renewal: Renewal,
    /// The last time at which something depended on it; none if nothing does any more.
    pub used_s: Option<i64>,
    /// The steps that end the problem.
    #[serde(flatten, with = "crate::api::previous_release::sent_advice")]
    pub fix: Advice,
}

impl ExpiryKind {
    /// Its name in `cert show` and in metrics.
    pub fn word(self) -> &'static str {
        match self {
            ExpiryKind::Node => "node",
            ExpiryKind::Authority => "authority",
            ExpiryKind::PreviousCa => "previous-ca",
            ExpiryKind::SpareCa => "spare-ca",
            ExpiryKind::PredecessorCa => "predecessor-ca",
            ExpiryKind::ClientCa => "client-ca",
            ExpiryKind::Intermediate => "intermediate",
            ExpiryKind::Client => "client",
            ExpiryKind::External => "external",
            ExpiryKind::Unknown => "unknown",
        }
    }

    fn code(self) -> Code {
        match self {
            ExpiryKind::Node | ExpiryKind::Authority | ExpiryKind::Unknown => Code::CertificateExpiring,
            ExpiryKind::PreviousCa | ExpiryKind::SpareCa | ExpiryKind::PredecessorCa => Code::FormerCaExpiring,
            ExpiryKind::ClientCa | ExpiryKind::Intermediate => Code::ClientCaExpiring,
            ExpiryKind::Client | ExpiryKind::External => Code::KnownClientExpiring,
        }
    }
}

impl Expiry {
    /// A certificate that is renewed by hand, and that nothing uses.
    pub fn new(kind: ExpiryKind, name: impl Into<String>, issued_s: i64, expires_s: i64) -> Expiry {
        let name = name.into();
        Expiry { kind, name, issued_s, expires_s, renewal: Renewal::Manual, used_s: None, fix: Advice::default() }
    }

    /// Whether somebody must act now.
    pub fn is_problem(&self, now_s: i64) -> bool {
        let Some(used_s) = self.used_s else { return false };
        let at_s = if self.renewal == Renewal::OnUse { used_s } else { now_s };
        self.expires_s.saturating_sub(at_s) < self.notice_s()
    }

    /// Whether its date matters: it is in use, and its holder does not simply get a new one.
    pub fn counts(&self, now_s: i64) -> bool {
        self.used_s.is_some() && self.renewal != Renewal::OnUse || self.is_problem(now_s)
    }

    /// Time before the expiry at which the problem begins. By then, any regular renewal has happened.
    fn notice_s(&self) -> i64 {
        let lifetime_s = self.expires_s.saturating_sub(self.issued_s);
        // The tools of a company may renew much later than raftctl does.
        let mut of_company_s = lifetime_s / 10;
        if self.renewal == Renewal::Manual {
            of_company_s = of_company_s.max(MANUAL_NOTICE_S.min(lifetime_s / 4));
        }
        match self.kind {
            ExpiryKind::Node if self.renewal == Renewal::Automatic => NODE_RENEWAL_S - DAY_S,
            ExpiryKind::Node => NODE_RENEWAL_S,
            ExpiryKind::Client => CLIENT_NOTICE_S.min(lifetime_s / 3),
            ExpiryKind::ClientCa => AUTHORITY_NOTICE_S.min(lifetime_s / 3),
            ExpiryKind::External => CLIENT_NOTICE_S.min(of_company_s),
            ExpiryKind::Intermediate => AUTHORITY_NOTICE_S.min(of_company_s),
            _ => AUTHORITY_NOTICE_S,
        }
    }

    /// Adds the steps for its kind. `is_key_external`: the nodes do not have the CA key.
    #[must_use]
    pub fn with_advice(self, is_key_external: bool) -> Expiry {
        let rotate = || raftctl("cert rotate").with(if is_key_external { "--ca=DIR" } else { "--ca" });
        let finish = || Advice::from(("when all clients have new identities, run: ", rotate().with("--finish")));
        let advice: Advice = match self.kind {
            ExpiryKind::Node if is_key_external => {
                ("where the CA key is, run: ", raftctl("cert sign").with("--ca DIR")).into()
            }
            ExpiryKind::Node => {
                (raftctl("cert rotate").with(&self.name), "; its log shows why the automatic renewal failed").into()
            }
            ExpiryKind::Authority => rotate().into(),
            ExpiryKind::PreviousCa => finish(),
            ExpiryKind::SpareCa | ExpiryKind::PredecessorCa => {
                ("unless a rotation is open, run: ", rotate(), "; ", finish()).into()
            }
            ExpiryKind::ClientCa => {
                "add its replacement to `client_ca`, give its clients new certificates, and then remove it".into()
            }
            ExpiryKind::Intermediate => {
                "renew it at your company's CA, and let each of its clients connect with a new certificate".into()
            }
            ExpiryKind::External => "get a new one from your company's CA, and restart the program that uses it".into(),
            ExpiryKind::Client | ExpiryKind::Unknown => raftctl("explain").with(self.kind.code()).into(),
        };
        Expiry { fix: advice, ..self }
    }

    fn description(&self) -> String {
        let name = &self.name;
        match self.kind {
            ExpiryKind::Node | ExpiryKind::Unknown => format!("the certificate of {name}"),
            ExpiryKind::Authority => "the certificate of the CA".to_owned(),
            ExpiryKind::PreviousCa => format!("the previous CA {name}"),
            ExpiryKind::SpareCa => format!("the spare CA {name}, which clients from before a restore need,"),
            ExpiryKind::PredecessorCa => format!("the CA {name}, which clients from before a restore need,"),
            ExpiryKind::ClientCa => format!("{name} in `client_ca`"),
            ExpiryKind::Intermediate => format!("the intermediate CA {name}"),
            ExpiryKind::Client | ExpiryKind::External => format!("the certificate of client {name}"),
        }
    }
}

/// The steps that replace the certificate of a client, with the same rights. `is_renewed`: its files have a later one.
pub fn client_advice(client: &KnownClient, is_renewed: bool, is_key_external: bool) -> Advice {
    if is_renewed {
        return "it was renewed, but a program still has the old one; restart that with the new files".into();
    }
    if client.managed {
        return "the log of the leader says why it cannot renew the Secret".into();
    }
    if client.is_local_admin() && is_key_external {
        let issue = raftctl("cert issue").with("--ca DIR --role admin --name cli --out IDENTITY --force");
        return ("for a local cluster, run: ", raftctl("cert sign").with("--ca DIR"), "; otherwise: ", issue).into();
    }
    let name = &client.name;
    let mut issue = raftctl("cert issue");
    if client.declared {
        issue = issue.with("--name").with(name);
    } else {
        issue = issue.with(issue_options(&client.role, name, &client.prefixes, client.backups));
        if client.renewable_since_s.is_some() {
            issue = issue.with("--renewable");
        }
    }
    if is_key_external {
        issue = issue.with("--ca DIR");
    }
    // The date keeps the directory apart from that of the present identity.
    let date = jiff::Timestamp::from_second(client.expires_s).unwrap_or_default().strftime("%Y-%m-%d");
    (issue.with(format_args!("--out {name}-after-{date}")), "; replace its files with these, and restart its program")
        .into()
}

/// One problem for each code and node, about the certificate that expires first.
pub fn problems(list: &[Expiry], now_s: i64) -> Vec<Problem> {
    let group = |expiry: &Expiry| (expiry.kind.code(), (expiry.kind == ExpiryKind::Node).then(|| expiry.name.clone()));
    let mut due: Vec<&Expiry> = list.iter().filter(|expiry| expiry.is_problem(now_s)).collect();
    due.sort_by_key(|expiry| (group(expiry), expiry.expires_s));
    let problem = |expiries: &[&Expiry]| {
        let (first, others) = expiries.split_first()?;
        let (code, node) = group(first);
        let verb = if first.expires_s < now_s { "expired" } else { "expires" };
        let time = jiff::Timestamp::from_second(first.expires_s).unwrap_or_default();
        let more = if others.is_empty() { String::new() } else { format!(" (and {} more)", others.len()) };
        let message = format!("{} {verb} {time}{more}", first.description());
        let client = (first.kind == ExpiryKind::Client).then(|| first.name.clone());
        Some(Problem { client, ..Problem::new(code, Severity::Warning, node.as_deref(), message, &first.fix) })
    };
    due.chunk_by(|first, second| group(first) == group(second)).filter_map(problem).collect()
}

/// Lists each certificate once, with its last use, in the order of their expiry.
pub fn merged(mut list: Vec<Expiry>) -> Vec<Expiry> {
    let key = |expiry: &Expiry| (expiry.expires_s, expiry.kind, expiry.name.clone());
    list.sort_by_cached_key(|expiry| (key(expiry), core::cmp::Reverse(expiry.used_s)));
    list.dedup_by_key(|expiry| key(expiry));
    list
}
