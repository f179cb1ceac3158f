//! Gives the cluster another witness, or none, at the request of an administrator (R148, R151).
//!
//! The leader tests the store, and lets the other voters prove that they find the same place. Only then does it remove
//! the old witness from the configuration, create an object with a new id, and name that. The removal needs both voters,
//! so the leader first commits another entry: if the other voter fails now, the old witness still helps.

use core::future::Future;
use core::time::Duration;

use raftctl_client::{Client, ClientError, ClientOptions, Endpoint};
use raftctl_kv::api::{AdministrationAnswer, Answer, ClientId, Explanation, Refused, Response};
use raftctl_raft::{Change, NodeId, Time, WitnessId, WitnessState};
use raftctl_replica::{ChangeOutcome, ChangeTicket};
use raftctl_witness::{ANSWER_TIME_MAX, WitnessAddress, WitnessError, WitnessStore};
use tokio::task::JoinHandle;

use crate::event_loop::EventLoop;
use crate::witness::end_of;

/// Time for another voter to answer a marker.
const PROBE_TIME_MAX: Duration = ANSWER_TIME_MAX.saturating_add(Duration::from_secs(2));

/// The request about a new witness that is under way; one at a time.
#[derive(Default)]
pub struct NewWitness {
    wanted: Option<Wanted>,
    work: Option<JoinHandle<Result<Step, Refused>>>,
}

struct Wanted {
    client: ClientId,
    id: u64,
    /// None if the cluster is to have no witness.
    store: Option<WitnessStore>,
    address: String,
    /// The change for which the request waits.
    waits_for: Option<(ChangeTicket, Stage)>,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    /// An entry shows that the other voter stores entries.
    Trial,
    Removal,
}

/// What the work has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The store can be trusted, and the other voters reach it. `found` is the object of this cluster that is there, unless
    /// another voter has a problem with it. `known` is the version that this node had seen before.
    Tested {
        found: Option<WitnessState>,
        known: u64,
    },
    Created(WitnessId),
    /// This node has answered the marker of its leader.
    Probed,
}

impl NewWitness {
    /// Completes when the work has ended; none if it has panicked.
    pub async fn worked(&mut self) -> Option<Result<Step, Refused>> {
        end_of(&mut self.work).await
    }

    fn begin(&mut self, wanted: Wanted, work: impl Future<Output = Result<Step, Refused>> + Send + 'static) {
        (self.wanted, self.work) = (Some(wanted), Some(tokio::spawn(work)));
    }
}

/// Tests a store, from this machine and from those of the other voters. `is_present`: the cluster has this address now.
async fn test(store: WitnessStore, is_present: bool, others: Vec<ClientOptions>, known: u64) -> Result<Step, Refused> {
    store.test().await.map_err(refusal)?;
    let mut found = store.replaceable(is_present).await.map_err(refusal)?;
    for other in others {
        let marker = store.write_marker().await.map_err(refusal)?;
        let probed = probe(other, store.address().to_string(), marker).await;
        let removed = store.remove_marker(marker).await;
        let has_problem = probed?;
        removed.map_err(refusal)?;
        found = found.filter(|_| !has_problem);
    }
    Ok(Step::Tested { found, known })
}

/// Lets another voter answer the marker. Returns whether that voter has a problem with the present witness.
async fn probe(other: ClientOptions, address: String, marker: u32) -> Result<bool, Refused> {
    let Endpoint { id, name, .. } = other.endpoints[0].clone();
    let unasked = |error: &dyn core::fmt::Display| Refused::Invalid {
        because: format!("cannot ask {name} whether it reaches the witness: {error}; try again when {name} is up")
            .into(),
    };
    let mut client = Client::start(other).map_err(|error| unasked(&error))?;
    let probed = client.probe_witness(id, address, marker, PROBE_TIME_MAX).await;
    client.close().await;
    probed.map_err(|error| match error {
        ClientError::Invalid { because } => {
            Refused::Invalid { because: format!("on the machine of {name}, {because}").into() }
        }
        error => unasked(&error),
    })
}

impl EventLoop {
    /// Handles an administrator's request for another witness, or for none.
    pub fn take_witness_request(&mut self, now: Time, client: ClientId, id: u64, address: &str) {
        if let Err(because) = self.begin_with_witness(now, client, id, address) {
            self.answer(client, Response { id, answer: Answer::Refused(because) });
        }
    }

    /// Handles the leader's request to answer its marker.
    pub fn take_witness_probe(&mut self, client: ClientId, id: u64, address: &str, marker: u32) {
        match self.wanted_witness(client, id, address) {
            Ok((wanted, store)) => {
                let work = async move { store.answer_marker(marker).await.map(|()| Step::Probed).map_err(refusal) };
                self.new_witness.begin(wanted, work);
            }
            Err(because) => self.answer(client, Response { id, answer: Answer::Refused(because) }),
        }
    }

    fn begin_with_witness(&mut self, now: Time, client: ClientId, id: u64, address: &str) -> Result<(), Refused> {
        if address.is_empty() {
            if self.new_witness.wanted.is_some() {
                return Err(Refused::Busy);
            }
            return self
                .remove_witness(Wanted { client, id, store: None, address: String::new(), waits_for: None }, None);
        }
        let (wanted, store) = self.wanted_witness(client, id, address)?;
        let core = self.replica.core();
        let is_present = core.config().witness() == Some(&wanted.address);
        // If the present witness is in order, nothing has to change.
        if !is_present || !self.replica.is_leader() {
            self.replica.may_change_witness(now)?;
        }
        let work = test(store, is_present, self.other_voters(now), core.witness_version());
        self.new_witness.begin(wanted, work);
        Ok(())
    }

    fn wanted_witness(&self, client: ClientId, id: u64, address: &str) -> Result<(Wanted, WitnessStore), Refused> {
        let parsed = address.parse::<WitnessAddress>();
        let parsed = parsed.map_err(|error| Refused::Invalid { because: error.to_string().into() })?;
        if self.new_witness.wanted.is_some() {
            return Err(Refused::Busy);
        }
        let store = self.witness.store_at(&parsed).map_err(refusal)?;
        Ok((Wanted { client, id, store: Some(store.clone()), address: parsed.to_string(), waits_for: None }, store))
    }

    /// How to reach the other voters that answer; none while this node works alone, or a member is too old for the
    /// question.
    fn other_voters(&self, now: Time) -> Vec<ClientOptions> {
        let (core, identity) = (self.replica.core(), self.membership.access.identity());
        let is_asked = |id: NodeId| id != core.id() && core.config().is_voter(id) && self.replica.is_heard(now, id);
        let asks = core.config().allows_witness_id() && core.alone().is_none();
        let members = core.config().members.iter().filter(|member| asks && is_asked(member.id));
        let options = members.map(|member| ClientOptions {
            cluster: identity.cluster(),
            endpoints: vec![Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() }],
            identity: identity.clone(),
            pinned: Some(member.id),
        });
        options.collect()
    }

    /// Goes on once the work on a new witness has ended.
    pub fn take_new_witness(&mut self, result: Option<Result<Step, Refused>>) {
        let Some(wanted) = self.new_witness.wanted.take() else { return };
        let (client, id) = (wanted.client, wanted.id);
        let done = result.unwrap_or(Err(Refused::Unknown)).and_then(|step| {
            match step {
                Step::Tested { found, known } => return self.replace_witness(wanted, found, known),
                Step::Created(witness) => {
                    self.change_for_client(client, id, Change::NameWitness { address: wanted.address, id: witness });
                }
                Step::Probed => {
                    let answer = AdministrationAnswer::Changed { at: self.replica.core().config_id() };
                    self.answer(client, Response { id, answer: Answer::Administered(answer) });
                }
            }
            Ok(())
        });
        if let Err(because) = done {
            self.answer(client, Response { id, answer: Answer::Refused(because) });
        }
    }

    /// Removes the present witness, unless it is the wanted one and in order.
    fn replace_witness(&mut self, wanted: Wanted, found: Option<WitnessState>, known: u64) -> Result<(), Refused> {
        let core = self.replica.core();
        let is_present = core.config().witness() == Some(&wanted.address);
        if is_present && found.is_some_and(|state| core.witness_defect(&state, known).is_none()) {
            self.change_for_client(wanted.client, wanted.id, Change::SetWitness(wanted.address));
            return Ok(());
        }
        if is_present && !core.config().allows_witness_id() {
            let because = "the witness can be created again only when all members run this version of raftctl; finish \
                           the upgrade first";
            return Err(Refused::Invalid { because: because.to_owned().into() });
        }
        self.remove_witness(wanted, None)
    }

    /// Proposes the change that follows the stage `done`.
    fn remove_witness(&mut self, mut wanted: Wanted, done: Option<Stage>) -> Result<(), Refused> {
        self.replica.may_change_witness(self.clock.now())?;
        let (stage, change) = match done.is_none() && self.replica.core().config().is_pair_with_witness() {
            true => (Stage::Trial, Change::Repeat),
            // Also without a witness: this waits until an earlier removal is committed.
            false => (Stage::Removal, Change::SetWitness(String::new())),
        };
        let ticket = self.membership.access.next_ticket();
        wanted.waits_for = Some((ticket, stage));
        self.new_witness.wanted = Some(wanted);
        self.propose_change(ticket, change);
        Ok(())
    }

    /// Takes the outcome of a change if it belongs to the removal of the old witness.
    pub fn take_witness_removal(&mut self, ticket: ChangeTicket, outcome: ChangeOutcome) -> bool {
        let is_awaited = |wanted: &mut Wanted| wanted.waits_for.is_some_and(|(awaited, _)| awaited == ticket);
        let Some(mut wanted) = self.new_witness.wanted.take_if(is_awaited) else { return false };
        let (client, id, stage) = (wanted.client, wanted.id, wanted.waits_for.take().map(|(_, stage)| stage));
        let answer = match (outcome, stage, wanted.store.clone()) {
            (ChangeOutcome::Committed { .. }, Some(Stage::Trial), _) => {
                self.remove_witness(wanted, stage).err().map(Answer::Refused)
            }
            (ChangeOutcome::Committed { .. }, _, Some(store)) => {
                self.create_witness(wanted, store);
                None
            }
            _ => Some(self.replica.answer_change(outcome)),
        };
        if let Some(answer) = answer {
            self.answer(client, Response { id, answer });
        }
        true
    }

    fn create_witness(&mut self, wanted: Wanted, store: WitnessStore) {
        let core = self.replica.core();
        let id = if core.config().allows_witness_id() { WitnessId::drawn(rand::random()) } else { WitnessId::NONE };
        let first = core.first_witness_state(id);
        let failed = |error: WitnessError| Refused::Invalid {
            because: Explanation::with_advice(format!("{error}; the cluster has no witness now"), error.fix()),
        };
        self.new_witness
            .begin(wanted, async move { store.create(first).await.map(|()| Step::Created(id)).map_err(failed) });
    }
}

fn refusal(error: WitnessError) -> Refused {
    Refused::Invalid { because: Explanation::with_advice(error.to_string(), error.fix()) }
}
