//! Access control: checks requests by the client's certificate, admits newcomers, and issues certificates.
//!
//! It keeps the subjects of all connected clients and, on a voter, the key of the cluster's authority. It checks
//! invitations and signs certificates. The replica decides whether a newcomer becomes a member, and a newcomer gets its
//! certificate only once the entry that admits it is committed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use raftctl_kv::api::{
    Administration, AdministrationAnswer, Answer, Certified, CertifyRequest, ClientId, NodeStatus, Reason, Refused,
    RequestBody,
};
use raftctl_kv::codec::client::policy::Policy;
use raftctl_kv::codec::join::{Admitted, JoinAnswer, JoinRequest};
use raftctl_kv::codec::snapshot::version_to_read;
use raftctl_kv::state_machine::Verdict;
use raftctl_raft::{
    AUTHORITIES_MAX, Change, ChangeRefusal, Config, Core, ENTRY_VERSION_NEWEST, ENTRY_VERSION_OF_DECLARATIONS, Goal,
    Invitation, LogId, Member, NodeId, Taken, TrustChange,
};
use raftctl_replica::serving::{Denial, Sender, admit};
use raftctl_replica::{ChangeOutcome, ChangeTicket, Replica};
use raftctl_storage::layout;
use raftctl_transport::JoinerId;
use raftctl_transport::identity::{
    Authority, CertificateFacts, Identity, IdentityError, LEAF_VALID_DAYS, SUCCESSOR_DIRECTORY, SigningRequest,
    Subject, authority_text, host_of, is_client_name, is_for_others, public_key_hash,
};
use ring::digest::{SHA256, digest};

use crate::cert_renewal::is_due;
use crate::pending_signatures::PendingSignatures;
use crate::principal::Principal;
use crate::surplus_keys::{self, Evidence};

/// Refusal of a newcomer without a valid token. The text is the same for every reason, so that an attacker does not
/// learn which part of a guess was right.
const NOT_INVITED: &str = "this token is invalid or has expired";

/// Word that stands for the current leader wherever a command can name a node, so no node may have this name.
const LEADER_WORD: &str = "leader";

/// Longest validity of a client's certificate, in days.
const CLIENT_DAYS_MAX: u32 = 365;

/// Answer to a node that asks for a certificate when only the admin can sign it.
const ADMIN_SIGNS: &str = "the admin keeps the CA key and must sign: raftctl cert sign --ca DIR";

/// Answer to an admin who asks a node for something that needs that key.
const ADMIN_KEEPS_KEY: &str = "the nodes do not have the CA key";

/// Answer to an admin who replaces the authority before the last replacement has ended.
const REPLACING: &str = "a CA rotation is already in progress";

/// State of access control; see the top of this file.
pub struct AccessControl {
    directory: PathBuf,
    /// Whether the admin keeps the authority's key, so that the nodes never ask for it.
    is_key_external: bool,
    /// Used only if the admin keeps that key.
    pending_signatures: PendingSignatures,
    identity: Identity,
    /// None on most learners, and when the admin keeps the key.
    authority: Option<Authority>,
    connected: BTreeMap<ClientId, Subject>,
    /// Clients that run an older program, with the newest version of log entries that it understands.
    older: BTreeMap<ClientId, u16>,
    /// The certificates of connected clients, which are judged again when the rules change.
    certificates: BTreeMap<ClientId, Box<CertificateFacts>>,
    /// Clients that may save backups without being admins.
    may_back_up: BTreeSet<ClientId>,
    joining: BTreeMap<ChangeTicket, Joining>,
    /// While a new authority is being committed: that change, and the client and request that wait for its outcome.
    replacement: Option<(ChangeTicket, ClientId, u64)>,
    next_ticket: ChangeTicket,
}

/// A newcomer whose admission is being committed.
struct Joining {
    joiner: JoinerId,
    member: NodeId,
    request: JoinRequest,
}

/// The next step for a newcomer's request.
pub enum Step {
    Answer(JoinAnswer),
    /// Propose this change to the replica; `AccessControl::take_admission` takes the outcome.
    Change(ChangeTicket, Change),
}

impl AccessControl {
    /// `dir`: the node's directory, from which `identity` was read, and which holds the authority's key if this node
    /// has it.
    pub fn open(dir: &Path, identity: Identity) -> AccessControl {
        let directory = layout::identity_dir(dir);
        AccessControl {
            authority: Authority::load(&directory).ok(),
            directory,
            is_key_external: layout::external_authority_file(dir).exists(),
            pending_signatures: PendingSignatures::default(),
            identity,
            connected: BTreeMap::new(),
            older: BTreeMap::new(),
            certificates: BTreeMap::new(),
            may_back_up: BTreeSet::new(),
            joining: BTreeMap::new(),
            replacement: None,
            next_ticket: 0,
        }
    }

    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Directory of the identity, and of the authority's key if this node has it.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Adds facts about this node's certificate, and the expiry of the authority's certificate, to a status.
    pub fn describe(&self, status: &mut NodeStatus) {
        let facts = self.identity.facts();
        status.cert_expires = Some(facts.not_after.to_string());
        status.cert_serial = Some(facts.serial.clone());
        status.cert_issuer = Some(authority_text(&facts.issuer));
        let signing = self.identity.authorities().first().and_then(|der| CertificateFacts::of(der).ok());
        status.authority_expires = signing.map(|authority| authority.not_after.to_string());
    }

    /// Whether this node can issue certificates that the cluster trusts.
    pub fn can_sign(&self) -> bool {
        self.authority.as_ref().is_some_and(|authority| signs_for(authority, &self.identity))
    }

    /// Stores and uses a renewed certificate. The list of trusted authorities stays as it is.
    ///
    /// # Errors
    /// The files cannot be written; the old identity stays.
    pub fn set_identity(&mut self, identity: Identity) -> Result<(), IdentityError> {
        // The signer may not know the latest list of trusted authorities; the configuration decides that.
        let identity = identity.trusting(&self.identity.authorities())?;
        identity.save(&self.directory)?;
        self.identity = identity;
        // The key of a replaced authority is useless, and stays until the new key has arrived.
        if let Ok(authority) = Authority::load(&self.directory) {
            self.authority = Some(authority);
        }
        Ok(())
    }

    /// Whether the admin keeps the authority's key, so that the nodes never ask for it.
    pub fn is_key_external(&self) -> bool {
        self.is_key_external
    }

    /// Keeps the admin from signing for nodes that have left the cluster.
    pub fn forget_signing_requests(&mut self, was_removed: impl Fn(NodeId) -> bool) {
        self.pending_signatures.forget(was_removed);
    }

    /// Trusts these authorities from now on; an empty list changes nothing. Returns whether the list was a new one.
    ///
    /// # Errors
    /// They are not certificates of raftctl, or the files cannot be written.
    pub fn trust(&mut self, authorities: &[Vec<u8>]) -> Result<bool, IdentityError> {
        if authorities.is_empty() {
            return Ok(false);
        }
        // Only the node that made the new authority finds it here. It has the only copy of the key, so the key is saved
        // first; if the node crashes after this line, the next start completes the change.
        let next = self.directory.join(SUCCESSOR_DIRECTORY);
        if let Ok(successor) = Authority::load(&next)
            && successor.certificates().first() == authorities.first()
        {
            Authority::from_parts(authorities, &successor.key())?.save(&self.directory)?;
            let removed = std::fs::remove_dir_all(&next);
            removed.map_err(|source| IdentityError::Write { path: next, source })?;
            self.authority = Authority::load(&self.directory).ok();
        }
        if self.identity.authorities() == authorities {
            return Ok(false);
        }
        let identity = self.identity.clone().trusting(authorities)?;
        identity.save(&self.directory)?;
        self.identity = identity;
        self.authority = Authority::load(&self.directory).ok();
        Ok(true)
    }

    /// Creates the next authority, and keeps it in a directory of its own until the cluster has accepted it. `config`
    /// is the configuration in force.
    ///
    /// # Errors
    /// An authority is being replaced already. Or this node does not have the key of the present authority, or cannot
    /// write the files.
    pub fn replace_authority(
        &mut self,
        client: ClientId,
        request: u64,
        (config, is_committed): (&Config, bool),
    ) -> Result<(ChangeTicket, Change), Refused> {
        if self.is_key_external {
            return Err(Refused::Invalid { because: format!("{ADMIN_KEEPS_KEY}: use --ca=DIR").into() });
        }
        // The successor's directory may hold the only key of an authority in this configuration.
        if !is_committed {
            return Err(Refused::Unavailable { because: "the last membership change is not committed yet".into() });
        }
        // The list has room for two authorities. With a third one, certificates of the first would be refused.
        if config.trust.authorities.len() > 1 {
            return Err(Refused::Invalid { because: Reason::RotationOpen.because(REPLACING) });
        }
        if self.replacement.is_some() {
            return Err(Refused::Busy);
        }
        let unavailable = |error: IdentityError| Refused::Unavailable { because: error.to_string().into() };
        // An older voter cannot read a key that comes with a spare CA.
        let succeed = if config.entry_version >= ENTRY_VERSION_OF_DECLARATIONS {
            Authority::succeed_with_spare
        } else {
            Authority::succeed
        };
        let successor = succeed(self.signing()?).map_err(unavailable)?;
        successor.save(&self.directory.join(SUCCESSOR_DIRECTORY)).map_err(unavailable)?;
        let mut trusted = successor.certificates();
        trusted.truncate(AUTHORITIES_MAX);
        let ticket = self.next_ticket();
        self.replacement = Some((ticket, client, request));
        Ok((ticket, Change::Trust(TrustChange::Authorities(trusted))))
    }

    /// The client and request that wait for the outcome of `replace_authority`, if `ticket` is that change.
    pub fn take_replacement(&mut self, ticket: ChangeTicket) -> Option<(ClientId, u64)> {
        let (_, client, request) = self.replacement.take_if(|(open, ..)| *open == ticket)?;
        Some((client, request))
    }

    pub fn next_ticket(&mut self) -> ChangeTicket {
        self.next_ticket += 1;
        self.next_ticket
    }

    /// Stores and uses the authority's key that another voter has sent.
    ///
    /// # Errors
    /// It is not the key of the signing authority, or cannot be written.
    pub fn set_authority_key(&mut self, key: &[u8]) -> Result<(), IdentityError> {
        let authority = Authority::from_parts(&self.identity.authorities(), key)?;
        authority.save(&self.directory)?;
        self.authority = Some(authority);
        Ok(())
    }

    /// Deletes the authority's key, if the evidence allows that.
    pub(crate) fn delete_surplus_key(&mut self, config: &Config, evidence: &Evidence) -> std::io::Result<()> {
        let dir = self.directory.parent().expect("the identity is in the node's directory");
        let deleted = surplus_keys::delete(dir, Some(config), evidence);
        self.authority = Authority::load(&self.directory).ok();
        deleted
    }

    /// A new client, which may do nothing before `set_rights`. `speaks`: the newest version of log entries that its
    /// program understands.
    pub fn add_client(&mut self, client: ClientId, speaks: u16, certificate: Option<Box<CertificateFacts>>) {
        self.certificates.extend(certificate.map(|facts| (client, facts)));
        if speaks < ENTRY_VERSION_NEWEST {
            self.older.insert(client, speaks);
        }
    }

    pub fn set_rights(&mut self, client: ClientId, subject: Subject, may_back_up: bool) {
        self.connected.insert(client, subject);
        if may_back_up {
            self.may_back_up.insert(client);
        } else {
            self.may_back_up.remove(&client);
        }
    }

    pub fn certificate(&self, client: ClientId) -> Option<&CertificateFacts> {
        self.certificates.get(&client).map(Box::as_ref)
    }

    /// The connected clients that are not nodes.
    pub fn clients(&self) -> Vec<ClientId> {
        let clients = self.connected.iter().filter(|(_, subject)| matches!(subject, Subject::Client { .. }));
        clients.map(|(client, _)| *client).collect()
    }

    pub fn remove_client(&mut self, client: ClientId) {
        self.connected.remove(&client);
        self.older.remove(&client);
        self.certificates.remove(&client);
        self.may_back_up.remove(&client);
    }

    /// Whether the client's program can read a snapshot of the present state.
    pub fn reads_backups(&self, client: ClientId, replica: &Replica) -> bool {
        let entry_version = replica.core().config().entry_version;
        let needed = || version_to_read(replica.machine(), replica.has_program_state(), entry_version);
        self.older.get(&client).is_none_or(|speaks| *speaks >= needed())
    }

    /// Gives `admit` the facts about a client, and words its denial.
    ///
    /// # Errors
    /// The certificate of the client does not allow the request.
    pub fn judge(
        &self,
        client: ClientId,
        principal: &Principal,
        policy: Policy<'_>,
        core: &Core,
    ) -> Result<Verdict, Refused> {
        let prefixes = principal.limit();
        let (subject, sender) = match self.connected.get(&client) {
            Some(subject @ Subject::Node(id)) => (subject, Sender::Node(*id)),
            Some(subject @ Subject::Client { role, .. }) => {
                let may_back_up = self.may_back_up.contains(&client);
                (subject, Sender::Client { right: role.highest_right(), prefixes: prefixes.as_ref(), may_back_up })
            }
            Some(Subject::Authority) | None => return Err(closing()),
        };
        let is_renewal = |asked: &CertifyRequest| match sender {
            Sender::Node(_) => Subject::parse(&asked.subject).as_ref() == Some(subject),
            Sender::Client { .. } => {
                self.certificate(client).is_some_and(|own| own.may_renew(asked, jiff::Timestamp::now()))
            }
        };
        let admitted = admit(policy, sender, is_renewal, core.config(), core.leader());
        let denied = |because: &str| Refused::Denied { because: because.to_owned().into() };
        admitted.map_err(|denial| match denial {
            Denial::Outside(prefixes) => principal.outside_prefixes(prefixes, &policy.scope.needs(), None),
            Denial::Lacks(right) => denied(&format!("{subject} is not allowed to {right}")),
            Denial::NoMember => denied("only members share their lists of clients"),
            Denial::NotFromLeader => denied("only its leader may send this request to a node"),
            Denial::PromotionPending => {
                Refused::Unavailable { because: "only voters get the CA key, and the promotion is pending".into() }
            }
        })
    }

    /// The node that is connected as this client; none for all other clients.
    pub fn node_of(&self, client: ClientId) -> Option<NodeId> {
        if let Some(Subject::Node(id)) = self.connected.get(&client) { Some(*id) } else { None }
    }

    /// The name in the certificate of a client that is connected.
    pub fn client_name(&self, client: ClientId) -> String {
        match self.connected.get(&client) {
            Some(Subject::Client { name, .. }) => name.clone(),
            Some(other) => other.path(),
            None => String::new(),
        }
    }

    /// Answers requests about certificates; none for all others.
    pub fn answer(&mut self, ask: &RequestBody) -> Option<Answer> {
        let answer = match ask {
            RequestBody::Administer(Administration::Sign(chain)) => {
                let signing = self.identity.signing_authority();
                match chain.is_empty()
                    || signing.is_some_and(|authority| self.pending_signatures.sign(chain, &authority))
                {
                    true => Ok(AdministrationAnswer::Unsigned(self.pending_signatures.requests())),
                    false => Err(Refused::Invalid { because: "no node is waiting for this certificate".into() }),
                }
            }
            RequestBody::Administer(Administration::Certify(request)) => {
                self.certify(request).map(AdministrationAnswer::Certified)
            }
            RequestBody::Administer(Administration::AuthorityKey) => {
                self.signing().map(|authority| AdministrationAnswer::AuthorityKey(authority.key()))
            }
            _ => return None,
        };
        Some(answer.map_or_else(Answer::Refused, Answer::Administered))
    }

    fn signing(&self) -> Result<&Authority, Refused> {
        let because = || "this node does not have the cluster's CA key".to_owned();
        self.authority
            .as_ref()
            .filter(|_| self.can_sign())
            .ok_or_else(|| Refused::Unavailable { because: because().into() })
    }

    fn certify(&mut self, request: &CertifyRequest) -> Result<Certified, Refused> {
        let invalid = |because: String| Refused::Invalid { because: because.into() };
        let (subject, prefixes) = Subject::parse_limited(&request.subject)
            .filter(|(subject, _)| *subject != Subject::Authority)
            .ok_or_else(|| invalid(format!("`{}` cannot be the holder of a certificate", request.subject)))?;
        let chain = match subject {
            Subject::Node(id) if self.is_key_external => {
                let signed = self.pending_signatures.ask(id, request).map_err(|error| invalid(error.to_string()))?;
                signed.ok_or_else(|| Refused::Unavailable { because: Reason::AwaitsSignature.because(ADMIN_SIGNS) })?
            }
            _ if self.is_key_external => {
                return Err(Refused::Invalid { because: Reason::NoCaKey.because(ADMIN_KEEPS_KEY) });
            }
            _ => {
                let days = valid_days(&subject, request.days);
                let signed =
                    self.signing()?.sign_limited(&request.request, &subject, prefixes.as_ref(), &request.hosts, days);
                signed.map_err(|error| invalid(error.to_string()))?
            }
        };
        Ok(Certified { chain, authorities: self.identity.authorities() })
    }

    /// Checks a newcomer's request.
    pub fn take_join_request(&mut self, joiner: JoinerId, request: &[u8], replica: &Replica) -> Step {
        match self.check_join_request(request, replica) {
            Err(answer) => Step::Answer(answer),
            Ok((request, change, member)) => {
                let ticket = self.next_ticket();
                self.joining.insert(ticket, Joining { joiner, member, request });
                Step::Change(ticket, change)
            }
        }
    }

    /// Returns the decoded request, the change that admits the newcomer, and the id that the newcomer gets.
    fn check_join_request(
        &self,
        request: &[u8],
        replica: &Replica,
    ) -> Result<(JoinRequest, Change, NodeId), JoinAnswer> {
        let request = JoinRequest::decode(request)
            .map_err(|error| JoinAnswer::Refused { because: format!("cannot read the request: {error}").into() })?;
        let config = replica.core().config();
        if !replica.is_leader() {
            let leader = replica.core().leader().and_then(|id| config.member(id));
            let later = || JoinAnswer::Later { because: "the cluster has no leader now".into() };
            return Err(leader.map_or_else(later, |leader| JoinAnswer::Elsewhere { address: leader.address.clone() }));
        }
        let key_hash = public_key_hash(&request.signing_request)
            .map_err(|error| JoinAnswer::Refused { because: format!("invalid signing request: {error}").into() })?;
        let invitation = find_invitation(config, &request, &key_hash, replica.machine().log_time_ms())
            .ok_or_else(|| JoinAnswer::Refused { because: NOT_INVITED.to_owned().into() })?;
        let is_another = |name: &&String| !request.name.is_empty() && **name != request.name;
        if let Some(name) = invitation.name.as_ref().filter(is_another) {
            return Err(JoinAnswer::Refused {
                because: format!("this token is only valid for a node called {name}").into(),
            });
        }
        if request.speaks < config.entry_version {
            let (theirs, ours) = (request.speaks, config.entry_version);
            let because =
                format!("it supports log entries up to version {theirs}, but the log contains some of version {ours}");
            return Err(JoinAnswer::Refused { because: because.into() });
        }
        if !self.can_sign() && !self.is_key_external {
            let because = "the leader does not have the cluster's CA key yet; if no voter has it, copy \
                           identity/ca-key.pem from a former voter to the leader, and restart that"
                .to_owned();
            return Err(JoinAnswer::Later { because: because.into() });
        }
        // A newcomer that did not get the answer to an earlier request is a member already, and keeps its id.
        let id = invitation.taken.map_or(config.next_id, |taken| taken.by);
        let known = config.member(id);
        let own_name = Some(&request.name).filter(|name| !name.is_empty());
        let wanted = own_name.or(invitation.name.as_ref()).cloned().unwrap_or_else(|| id.to_string());
        // Checked before anything is committed: a member that cannot be named or certified would be useless.
        if !is_client_name(&wanted) || wanted == LEADER_WORD {
            return Err(JoinAnswer::Refused { because: format!("`{wanted}` is not a valid node name").into() });
        }
        if known.is_none() && !is_for_others(&request.address) {
            let because = format!("other nodes cannot connect to {}: join with --advertise HOST:PORT", request.address);
            return Err(JoinAnswer::Refused { because: because.into() });
        }
        if let Some(authority) = self.authority.as_ref().filter(|_| self.can_sign()) {
            let hosts = [host_of(&request.address).to_owned()];
            let tried = authority.sign(&request.signing_request, &Subject::Node(id), &hosts, LEAF_VALID_DAYS);
            tried.map_err(|error| JoinAnswer::Refused { because: error.to_string().into() })?;
        }
        let member = Member {
            id,
            name: known.map_or(wanted, |member| member.name.clone()),
            address: known.map_or(&request.address, |member| &member.address).clone(),
            storage: request.storage,
        };
        let goal = if request.stays_learner { Goal::Learner } else { invitation.goal };
        let change = Change::AddLearner { member, goal, invitation: Some((request.invitation, key_hash)) };
        Ok((request, change, id))
    }

    /// Takes the outcome of an admission. Returns the newcomer to answer, and the answer.
    pub fn take_admission(
        &mut self,
        ticket: ChangeTicket,
        outcome: ChangeOutcome,
        cluster: &str,
        config: &Config,
    ) -> Option<(JoinerId, JoinAnswer)> {
        let Joining { joiner, member, request } = self.joining.remove(&ticket)?;
        let text = |refusal: ChangeRefusal| refusal.map_nodes(|id| config.name_of(id)).to_string();
        let answer = match outcome {
            ChangeOutcome::Committed { at } => self.admit(member, &request, cluster, config, at),
            ChangeOutcome::Refused(refusal @ ChangeRefusal::Taken { by, what: "name" }) => {
                let (name, refusal) = (config.name_of(by), text(refusal));
                let because =
                    format!("{refusal}; to replace it, create a token for that: raftctl token create --replace {name}");
                JoinAnswer::Refused { because: Reason::NameTaken.because(because) }
            }
            ChangeOutcome::Refused(
                refusal @ (ChangeRefusal::Taken { .. }
                | ChangeRefusal::Unusable { .. }
                | ChangeRefusal::TooManyMembers
                | ChangeRefusal::NoVoters),
            ) => JoinAnswer::Refused { because: text(refusal).into() },
            ChangeOutcome::Refused(ChangeRefusal::NotInvited { .. }) => {
                JoinAnswer::Refused { because: NOT_INVITED.to_owned().into() }
            }
            ChangeOutcome::Refused(refusal) => JoinAnswer::Later { because: text(refusal).into() },
            ChangeOutcome::Busy | ChangeOutcome::Unknown => {
                JoinAnswer::Later { because: "the leader has changed, or is overloaded".into() }
            }
        };
        Some((joiner, answer))
    }

    fn admit(&mut self, id: NodeId, request: &JoinRequest, cluster: &str, config: &Config, at: LogId) -> JoinAnswer {
        let certify = CertifyRequest {
            request: request.signing_request.clone(),
            subject: Subject::Node(id).path(),
            hosts: vec![host_of(&request.address).to_owned()],
            days: None,
        };
        match self.certify(&certify) {
            Ok(certified) => {
                let name = config.name_of(id);
                let others = config.members.iter().filter(|member| member.id != id);
                let members = others.map(|one| (one.id, one.name.clone(), one.address.clone())).collect();
                let cluster = cluster.to_owned();
                let is_key_external = self.is_key_external;
                JoinAnswer::Admitted(Admitted { id, name, cluster, certified, at: at.index, members, is_key_external })
            }
            Err(Refused::Unavailable { because }) => JoinAnswer::Later { because },
            // The invitation still belongs to this newcomer, so it may send its request again. The cluster removes a
            // new member that never connects.
            Err(Refused::Invalid { because }) => {
                JoinAnswer::Refused { because: format!("cannot issue a certificate: {because}").into() }
            }
            Err(refused) => JoinAnswer::Refused { because: format!("cannot issue a certificate: {refused:?}").into() },
        }
    }
}

/// Renews the certificate of a node shortly before it expires, if the node has the authority's key. So a cluster that
/// was off for months can start again, although all its certificates have expired.
///
/// # Errors
/// The new certificate cannot be made or stored.
pub fn renew_with_own_key(dir: &Path, identity: Identity, hosts: &[String]) -> Result<Identity, IdentityError> {
    let directory = layout::identity_dir(dir);
    if !is_due(&identity, jiff::Timestamp::now()) {
        return Ok(identity);
    }
    let Some(renewed) = sign_with_own_key(&directory, &identity, hosts)? else { return Ok(identity) };
    renewed.save(&directory)?;
    Ok(renewed)
}

/// A new certificate, signed with the authority's key in `directory`; none if there is no key, or its authority was
/// replaced.
///
/// # Errors
/// The certificate cannot be made.
pub fn sign_with_own_key(
    directory: &Path,
    identity: &Identity,
    hosts: &[String],
) -> Result<Option<Identity>, IdentityError> {
    let authority = Authority::load(directory).ok().filter(|authority| signs_for(authority, identity));
    let Some(authority) = authority else { return Ok(None) };
    let request = SigningRequest::create()?;
    let chain = authority.sign(&request.der()?, identity.subject(), hosts, LEAF_VALID_DAYS)?;
    request.complete(&chain, &identity.authorities(), Some(identity)).map(Some)
}

/// Whether `authority` is the one that signs now for this identity, not a former one.
fn signs_for(authority: &Authority, identity: &Identity) -> bool {
    authority.certificates().first() == identity.authorities().first()
}

/// Validity of a new certificate in days. It is fixed for nodes, which renew their certificates themselves; clients may
/// ask for another one.
fn valid_days(subject: &Subject, wanted: Option<u32>) -> i64 {
    match subject {
        Subject::Node(_) => LEAF_VALID_DAYS,
        _ => wanted.map_or(LEAF_VALID_DAYS, |days| days.clamp(1, CLIENT_DAYS_MAX).into()),
    }
}

/// The answer to a request that has waited while its client lost its rights.
pub(crate) fn closing() -> Refused {
    Refused::Denied { because: "this connection is closing".into() }
}

/// The invitation that the newcomer's secret proves, if it may still use it.
fn find_invitation<'a>(
    config: &'a Config,
    request: &JoinRequest,
    key_hash: &[u8; 32],
    log_time_ms: u64,
) -> Option<&'a Invitation> {
    let hash = digest(&SHA256, &request.secret);
    let invitation = config.trust.invitation(request.invitation);
    // Compares all bytes, even if there is no invitation, so that the duration reveals nothing.
    let known = invitation.map_or([0; 32], |invitation| invitation.secret_hash);
    let difference = hash.as_ref().iter().zip(&known).fold(0, |difference, (one, other)| difference | (one ^ other));
    let is_of_newcomer = |taken: Taken| {
        taken.key_hash == *key_hash && config.member(taken.by).is_some_and(|member| member.storage == request.storage)
    };
    invitation.filter(|invitation| {
        difference == 0 && invitation.ends_ms > log_time_ms && invitation.taken.is_none_or(is_of_newcomer)
    })
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, Trust};

    use super::*;

    #[test]
    fn an_authority_that_is_being_replaced_is_not_replaced_again() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let identity_dir = layout::identity_dir(dir.path());
        let authority = Authority::create("demo", ClusterId(7)).expect("it can be made");
        authority.save(&identity_dir).expect("it can be written");
        let identity = authority.issue_node(NodeId(1), &[]).expect("it can be issued");
        let mut access = AccessControl::open(dir.path(), identity);
        let mut replace = |config: &Config, is_committed| {
            let (ticket, change) = access.replace_authority(ClientId(1), 1, (config, is_committed))?;
            access.take_replacement(ticket);
            Ok::<_, Refused>(change)
        };
        let Ok(Change::Trust(TrustChange::Authorities(authorities))) = replace(&Config::default(), true) else {
            panic!("nothing is being replaced")
        };
        let key = || Authority::load(&identity_dir.join(SUCCESSOR_DIRECTORY)).expect("it was written").key();
        let first = key();
        let config = Config { trust: Trust { authorities, ..Trust::default() }, ..Config::default() };
        assert!(matches!(replace(&config, false), Err(Refused::Unavailable { .. })));
        assert!(matches!(replace(&config, true), Err(Refused::Invalid { .. })));
        assert!(key() == first, "the only copy of the key is still there");
    }
}
