//! Decides from the known connections whether a client still depends on a certificate.

use raftctl_diagnostic::Code;

use super::clients::{KnownClient, KnownClients, REPLACED_KEPT_S};
use super::expiries::{CLIENT_NOTICE_S, Expiry, ExpiryKind, Renewal};
use super::problems::{Problem, Severity};

/// Time that Kubernetes may take to bring a renewed Secret into a pod.
const SECRET_DELAY_S: i64 = 120;

/// How the company renews a certificate with this lifetime. Nobody replaces a short-lived one by hand, and its programs
/// must read it again, or they would have failed in their first days.
pub fn renewal_by_company(lifetime_s: i64) -> Renewal {
    if lifetime_s < CLIENT_NOTICE_S { Renewal::OnUse } else { Renewal::Manual }
}

impl KnownClient {
    /// Whether the operator should act, if the certificate is in use now.
    pub fn expires_soon(&self, now_s: i64) -> bool {
        self.expiry(Some(now_s)).is_problem(now_s)
    }

    /// This entry for a connection that is open at this time. raftctl's own client reads renewed files before its next
    /// connection. Whether an etcd client does is not known.
    #[must_use]
    pub fn still_open(mut self, is_native: bool, now_ms: u64) -> KnownClient {
        let reloads = match self.renewal() {
            Renewal::Automatic => is_native,
            Renewal::OnUse => is_native || self.is_external(),
            Renewal::Manual => false,
        };
        self.connected_ms = Some(now_ms);
        if !reloads {
            self.needed_ms = Some(now_ms);
        }
        self
    }

    pub(super) fn renewal(&self) -> Renewal {
        if self.is_external() {
            renewal_by_company(self.lifetime_s())
        } else if self.is_local_admin() {
            Renewal::OnUse
        } else if self.managed || self.renewable_since_s.is_some() {
            Renewal::Automatic
        } else {
            Renewal::Manual
        }
    }

    /// Whether the client has needed it when it should have had a new one.
    pub(super) fn is_overdue(&self) -> bool {
        self.needed_s().is_some_and(|needed_s| self.expires_soon(needed_s))
    }

    /// Whether both were saved in the same directory or Secret.
    pub(super) fn shares_files(&self, other: &KnownClient) -> bool {
        let is_renewal = self.renewable_since_s.is_some() && self.renewable_since_s == other.renewable_since_s;
        is_renewal || self.managed && other.managed
    }

    pub(super) fn connected_s(&self) -> Option<i64> {
        i64::try_from(self.connected_ms? / 1_000).ok()
    }

    fn needed_s(&self) -> Option<i64> {
        i64::try_from(self.needed_ms.or(self.connected_ms)? / 1_000).ok()
    }

    fn used_ms(&self) -> Option<u64> {
        self.needed_ms.filter(|_| self.renewal() == Renewal::OnUse).or(self.connected_ms)
    }

    fn lifetime_s(&self) -> i64 {
        self.expires_s.saturating_sub(self.issued_s)
    }

    fn expiry(&self, used_s: Option<i64>) -> Expiry {
        let kind = if self.is_external() { ExpiryKind::External } else { ExpiryKind::Client };
        Expiry { renewal: self.renewal(), used_s, ..Expiry::new(kind, &self.name, self.issued_s, self.expires_s) }
    }

    fn is_later_than(&self, old: &KnownClient) -> bool {
        (self.issued_s, self.expires_s) > (old.issued_s, old.expires_s) && self.name == old.name
    }

    /// Whether the client of `old` will use this later certificate for its next connection.
    pub(super) fn takes_over_from(&self, old: &KnownClient, now_s: i64) -> bool {
        if !self.is_later_than(old) {
            return false;
        }
        let arrived_s = self.issued_s.saturating_add(if self.managed { SECRET_DELAY_S } else { 1 });
        if self.shares_files(old) && old.needed_s() <= Some(arrived_s) {
            return true;
        }
        let has_stopped = old.used_ms() <= self.first_connected_ms || old.is_idle(now_s);
        (self.declared || self.has_rights_of(old)) && has_stopped && self.connected_ms >= old.used_ms()
    }
}

impl KnownClients {
    /// The last use of a certificate; none if there was none, or if its client has moved to a later one.
    pub fn last_use_s(&self, client: &KnownClient, now_s: i64) -> Option<i64> {
        let client = &self.with_inherited_use(client);
        let has_moved = self.all().any(|new| new.takes_over_from(client, now_s));
        i64::try_from(client.used_ms()? / 1_000).ok().filter(|_| !has_moved && !client.is_forgotten(now_s))
    }

    /// A program that is connected with an earlier certificate from the same files needs this one for its next connection.
    fn with_inherited_use(&self, client: &KnownClient) -> KnownClient {
        let mut heir = client.clone();
        if client.renewal() == Renewal::Automatic {
            let earlier = self.all().filter(|old| client.is_later_than(old) && client.shares_files(old));
            heir.connected_ms = earlier.filter_map(|old| old.connected_ms).chain(client.connected_ms).max();
            // That program has not loaded this one, so the next renewal still replaces it.
            heir.needed_ms = client.needed_ms.or(client.connected_ms).or(Some(0));
        }
        heir
    }

    /// A CA in the chain of this client, with its last use. A short-lived certificate comes with the intermediate CA of its
    /// day, so an old connection says nothing about the next one.
    pub fn use_of_ca(&self, client: &KnownClient, authority: Expiry, now_s: i64) -> Expiry {
        let mut used_s = self.last_use_s(client, now_s);
        if authority.kind == ExpiryKind::Intermediate && client.renewal() == Renewal::OnUse {
            let counted_s = authority.expires_s.saturating_sub(authority.issued_s) / 10;
            used_s = used_s.filter(|_| now_s <= client.expires_s.saturating_add(counted_s));
        }
        Expiry { used_s, ..authority }
    }

    /// For the certificate of an open etcd connection. It is only a note, because most such programs read their files again.
    pub fn note_if_outlived(&self, client: &KnownClient, now_s: i64) -> Option<Problem> {
        let has_outlived = client.is_short_lived() && client.expires_s < now_s;
        if !has_outlived || self.all().any(|new| new.is_later_than(client)) {
            return None;
        }
        let message =
            format!("client {} is connected with an expired certificate, and has shown no later one", client.name);
        let fix = "check that its files are renewed, and that the program reads them for each new connection";
        Some(Problem::new(Code::KnownClientExpiring, Severity::Info, None, message, fix))
    }

    /// Whether the files of this client have a later certificate.
    pub fn is_renewed(&self, client: &KnownClient) -> bool {
        self.all().any(|new| new.is_later_than(client) && new.shares_files(client))
    }

    /// A client that has not connected for half of the lifetime counts as gone. By default, that covers a monthly job.
    pub fn expiry_of(&self, client: &KnownClient, now_s: i64) -> Expiry {
        let since_s = now_s.saturating_sub((client.lifetime_s() / 2).max(REPLACED_KEPT_S.cast_signed()));
        client.expiry(self.last_use_s(client, now_s).filter(|used_s| *used_s >= since_s))
    }
}
