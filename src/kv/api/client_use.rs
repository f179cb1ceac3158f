//! Decides from the known connections whether a client still depends on a certificate.

use super::clients::{KnownClient, KnownClients, REPLACED_KEPT_S};
use super::expiries::{CLIENT_NOTICE_S, Expiry, ExpiryKind, Renewal};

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
    fn takes_over_from(&self, old: &KnownClient, now_s: i64) -> bool {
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
        let has_moved = self.all().any(|new| new.is_later_than(client) && new.takes_over_from(client, now_s));
        i64::try_from(client.used_ms()? / 1_000).ok().filter(|_| !has_moved && !client.is_forgotten(now_s))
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
