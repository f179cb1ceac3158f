//! Gives each native client the rights that the configuration allows it now, and lets admins change the declared clients.

use std::net::SocketAddr;
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_kv::api::{Answer, ClientId, Refused, Response};
use raftctl_observe::Level;
use raftctl_raft::{Change, Config, ENTRY_VERSION_OF_DECLARATIONS, ENTRY_VERSION_OF_SUCCESSION, Revoked};
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::{
    CertificateFacts, ClientRole, ClientRules, DeclarationChange, Declarations, KeepRequest, Subject, Succession,
};

use crate::event_loop::EventLoop;
use crate::principal::{Port, Principal};

impl EventLoop {
    pub(crate) fn take_client(
        &mut self,
        client: ClientId,
        address: Option<SocketAddr>,
        subject: Subject,
        speaks: u16,
        certificate: Option<Box<CertificateFacts>>,
    ) {
        let who = match &subject {
            Subject::Node(id) => self.name_of(*id),
            subject => subject.to_string(),
        };
        self.log.line(Level::Debug, &format!("{client} connected as {who}"));
        let address = address.map(|address| address.ip());
        self.membership.access.add_client(client, speaks, certificate);
        if matches!(subject, Subject::Node(_)) {
            let principal = self.services.principals.connect(Some(&subject), None, None, address);
            self.native_clients.add(client, principal, true);
            self.membership.access.set_rights(client, subject, false);
        } else if let Some(principal) = self.grant_rights(client, address) {
            self.native_clients.add(client, principal, false);
        }
    }

    /// Applies the revocations and declarations in this configuration, also to open connections.
    pub(crate) fn follow_client_rules(&mut self, config: &Config) {
        let rules = Arc::new(ClientRules::of(config));
        self.quotas.declare(&rules.declarations);
        if rules == self.membership.client_rules() {
            return;
        }
        self.membership.set_client_rules(Arc::clone(&rules));
        if let Err(error) = self.transport.set_client_rules(rules) {
            self.log.problem(Level::Error, Code::NodeIdentity, &format!("cannot use `client_ca`: {error}"));
        }
        for client in self.membership.access.clients() {
            let address = self.native_clients.principal(client).and_then(|principal| principal.address);
            match self.grant_rights(client, address) {
                Some(principal) => self.native_clients.replace(client, principal),
                None => self.native_clients.remove(client),
            }
        }
    }

    /// Judges the certificate of a client. If it is refused, the transport closes its connection by the same rules, and
    /// the requests that have arrived meanwhile are dropped.
    fn grant_rights(&mut self, client: ClientId, address: Option<std::net::IpAddr>) -> Option<Principal> {
        let certificate = self.membership.access.certificate(client)?;
        let principals = &self.services.principals;
        match self.membership.client_rules().judge(certificate) {
            Ok(holder) => {
                let subject = holder.subject();
                let shown = self.native_clients.principal(client).is_none().then_some((certificate, Port::Native));
                let principal = principals.connect(Some(&subject), holder.rights.limit(), shown, address);
                self.membership.access.set_rights(client, subject, holder.rights.backups);
                Some(principal)
            }
            Err(refusal) => {
                let code = Code::CertificateRefused;
                principals.refusals.note(code, &certificate.holder_text(), address, &refusal.to_string());
                self.membership.access.remove_client(client);
                None
            }
        }
    }

    /// Logs a request that the rights of its client do not allow.
    pub(crate) fn log_denial(&self, client: ClientId, because: &str) {
        if let Some(principal) = self.native_clients.principal(client) {
            let who = format!("a request of {}", principal.name);
            self.services.principals.refusals.note(Code::PermissionDenied, &who, principal.address, because);
        }
    }

    /// Handles an admin's request to change the declared clients.
    pub(crate) fn take_declaration_change(&mut self, client: ClientId, id: u64, json: &[u8]) {
        match self.declarations_after(client, json) {
            Ok(next) => self.change_for_client(client, id, Change::Declare(next.text())),
            Err(because) => self.answer(client, Response { id, answer: Answer::Refused(because) }),
        }
    }

    /// Handles an admin's request to keep this cluster in place of others.
    pub(crate) fn take_keep_request(&mut self, client: ClientId, id: u64, json: &[u8]) {
        match self.change_to_keep(client, json) {
            Ok(change) => self.change_for_client(client, id, change),
            Err(because) => self.answer(client, Response { id, answer: Answer::Refused(because) }),
        }
    }

    fn change_to_keep(&self, client: ClientId, json: &[u8]) -> Result<Change, Refused> {
        let invalid = |because: String| Refused::Invalid { because: because.into() };
        self.replica.may_record("keeping a cluster", ENTRY_VERSION_OF_SUCCESSION)?;
        let request: KeepRequest = serde_json::from_slice(json).map_err(|error| invalid(error.to_string()))?;
        let core = self.replica.core();
        // Another admin may have added marks since this one has read them.
        let mut succession = Succession::of(core.config()).unwrap_or_default();
        succession.copy_of = request.succession.copy_of;
        // The admin may be unable to read the store in which this node has found its successor.
        let found = self.replacement.in_force().map(|replacement| replacement.successor.clone());
        found.into_iter().chain(request.succession.marks).for_each(|mark| succession.add(mark));
        let revoked = request.revoked.into_iter().map(|(name, issued_until_s)| Revoked { name, issued_until_s });
        let change = Change::Keep { succession: succession.text(), revoked: revoked.collect() };
        let certificate = self.membership.access.certificate(client);
        let locks_out = |next: &Config| certificate.is_none_or(|own| ClientRules::of(next).judge(own).is_err());
        if change.steps(core.config(), core.config_index())?.iter().any(locks_out) {
            let name = self.membership.access.client_name(client);
            return Err(invalid(format!(
                "{name} is the identity in use, and the other cluster has revoked it; use an admin with another name"
            )));
        }
        Ok(change)
    }

    fn declarations_after(&self, client: ClientId, json: &[u8]) -> Result<Declarations, Refused> {
        let invalid = |because: String| Refused::Invalid { because: because.into() };
        self.replica.may_record("declared clients", ENTRY_VERSION_OF_DECLARATIONS)?;
        let change: DeclarationChange = serde_json::from_slice(json).map_err(|error| invalid(error.to_string()))?;
        // The rules of connections follow the configuration only at the end of a turn.
        let mut rules = ClientRules::of(self.replica.core().config());
        let now_s = i64::try_from(wall_ms() / 1_000).unwrap_or(i64::MAX);
        let former_ca = rules.declarations.client_ca.clone();
        rules.declarations = rules.declarations.changed(&change, now_s);
        rules.declarations.validate().map_err(invalid)?;
        let stays_admin = |certificate: &CertificateFacts| {
            let has_authority = certificate
                .external
                .as_ref()
                .is_none_or(|external| rules.declarations.client_ca.may_keep(&external.issuer, &former_ca));
            has_authority && rules.judge(certificate).is_ok_and(|holder| holder.rights.role == ClientRole::Admin)
        };
        if !self.membership.access.certificate(client).is_some_and(stays_admin) {
            let name = self.membership.access.client_name(client);
            return Err(invalid(format!(
                "{name} is the identity in use, and would no longer be an admin; use another admin"
            )));
        }
        Ok(rules.declarations)
    }
}
