//! Builds this node's list of everything that expires. `api::expiries` decides which items are problems.

use raftctl_kv::api::clients::{KnownClient, KnownClients};
use raftctl_kv::api::expiries::{self, AUTHORITY_NOTICE_S, Expiry, ExpiryKind, Renewal, client_advice};
use raftctl_kv::api::problems::Problem;

use crate::event_loop::EventLoop;
use crate::known_clients::now_s;

impl EventLoop {
    pub(crate) fn expiries(&self) -> Vec<Expiry> {
        self.expiries_before(i64::MAX)
    }

    /// Every node reports them, because it knows its own connections minutes before the others do.
    pub(crate) fn expiry_problems(&self) -> Vec<Problem> {
        expiries::problems(&self.expiries_before(now_s() + AUTHORITY_NOTICE_S), now_s())
    }

    /// The list may lack clients that expire later. Each request for the status comes here, and mostly finds none.
    fn expiries_before(&self, end_s: i64) -> Vec<Expiry> {
        let access = &self.membership.access;
        let rules = self.membership.client_rules();
        let anchors = rules.declarations.client_ca.anchors();
        let authorities = access.identity().authority_expiries(&rules.predecessors);
        let mut list: Vec<Expiry> = authorities.iter().cloned().chain(anchors.expiries()).collect();
        let needs_all = list.iter().any(|authority| authority.expires_s < end_s);
        let is_wanted = |client: &KnownClient| {
            needs_all || client.expires_s < end_s || client.chain.iter().any(|link| link.expires_s < end_s)
        };
        let now_s = now_s();
        let mut of_clients = Vec::new();
        // Nothing shows which CA an etcd client trusts.
        let mut serves_predecessors = self.facts.etcd.is_some();
        self.services.principals.list.for_each(is_wanted, |client, known| {
            let Some(admitted) = rules.known(client) else { return };
            if let Some(path) = anchors.needed_by(&client.chain) {
                for authority in path {
                    let mut expiry = known.use_of_ca(client, authority, now_s).with_advice(access.is_key_external());
                    if expiry.used_s.is_some() {
                        expiry.fix = (&expiry.fix, format!("; client {} has used it last", client.name)).into();
                    }
                    of_clients.push(expiry);
                }
                list.push(known.expiry_of(client, now_s));
            } else if let Some(issuer) = authorities.iter().find(|authority| authority.name == client.issuer) {
                let expiry = self.client_expiry(client, &admitted, known);
                serves_predecessors |= issuer.kind == ExpiryKind::PredecessorCa && expiry.used_s.is_some();
                of_clients.push(expiry);
            }
        });
        list.push(self.node_expiry());
        let with_use = |expiry: Expiry| match expiry.kind {
            ExpiryKind::Authority | ExpiryKind::PreviousCa => used_at(expiry, Some(now_s)),
            ExpiryKind::SpareCa | ExpiryKind::PredecessorCa => used_at(expiry, serves_predecessors.then_some(now_s)),
            _ => expiry,
        };
        let advised = list.into_iter().map(|expiry| with_use(expiry).with_advice(access.is_key_external()));
        expiries::merged(advised.chain(of_clients).collect())
    }

    fn node_expiry(&self) -> Expiry {
        let access = &self.membership.access;
        let name = self.name_of(self.replica.core().id());
        let mut expiry = access.identity().facts().expiry(&name, now_s());
        if access.is_key_external() {
            expiry.renewal = Renewal::Manual;
        }
        expiry
    }

    /// `admitted` is `client` with the rights that it has now. Its replacement may have either.
    fn client_expiry(&self, client: &KnownClient, admitted: &KnownClient, known: &KnownClients) -> Expiry {
        let mut expiry = known.expiry_of(client, now_s());
        if admitted != client {
            expiry.used_s = expiry.used_s.and(known.last_use_s(admitted, now_s()));
        }
        let is_key_external = self.membership.access.is_key_external();
        expiry.fix = client_advice(admitted, known.is_renewed(client), is_key_external);
        expiry
    }
}

fn used_at(mut expiry: Expiry, used_s: Option<i64>) -> Expiry {
    expiry.used_s = used_s;
    expiry
}
