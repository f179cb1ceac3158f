//! Builds the requests of one connection, and judges their answers.
//!
//! Keys and values are written into buffers that are reused: a request allocates only the bytes that the client takes
//! over.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use raftctl_client::{Call, ClientError, DataReply, DataRequest, Done, NotDone, ReplyKind};
use raftctl_kv::api::Consistency;
use raftctl_kv::state_machine::{
    Branch, Command, Condition, Expect, Operation, ProgramAnswer, Rejection, Step, StepOutcome, Test, Transaction,
};
use raftctl_node::program::lines::as_json;
use raftctl_raft::Index;
use raftctl_simulator::sim::rng::SeededRng;

use super::keys::{self, Keys};
use super::mix::{Kind, KindRow, Mix};
use super::tally::{Trouble, Verdict};

/// Number of places in the pool of random bytes at which a value can begin.
const VALUE_STARTS: usize = 64 * 1024;

/// Bytes reserved for the JSON of a call, in addition to its value.
const CALL_BYTES: usize = 128;

/// The requests of a run; all its connections share this.
pub(super) struct Workload {
    pub mix: Mix,
    pub keys: Keys,
    pub prefix: Vec<u8>,
    pub value_bytes: usize,
    pub consistency: Consistency,
    pub seed: u64,
    /// Printable random bytes; each value is a slice of them.
    pool: Vec<u8>,
    /// JSON that `call` requests send to the user's program.
    call: Vec<CallPart>,
}

/// A part of the request of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
enum CallPart {
    Text(String),
    Key,
    Value,
}

impl CallPart {
    /// The parts of a text with `{key}` and `{value}` in it.
    fn of(text: &str) -> Vec<CallPart> {
        let words = [("{key}", CallPart::Key), ("{value}", CallPart::Value)];
        let first = words
            .iter()
            .filter_map(|(word, part)| Some((text.find(word)?, word.len(), part)))
            .min_by_key(|found| found.0);
        let Some((at, length, part)) = first else { return vec![CallPart::Text(text.to_owned())] };
        let mut parts = vec![CallPart::Text(text[..at].to_owned()), part.clone()];
        parts.extend(CallPart::of(&text[at + length..]));
        parts
    }
}

/// The facts about a request that are needed when its answer comes.
#[derive(Clone, Copy, Debug)]
pub(super) struct About {
    pub kind: Kind,
    /// Position of the kind in `Mix::shares`.
    pub share: usize,
    pub key: u64,
    pub reply: ReplyKind,
}

impl About {
    pub(super) fn kind_word(&self) -> &'static str {
        KindRow::of(self.kind).word
    }
}

/// The revision that last changed each key, from the answers that this thread got; 0 for a key that does not exist.
/// Empty unless the mix has requests that expect a revision.
#[derive(Debug, Default)]
pub(super) struct Revisions(Vec<u64>);

/// The requests of one connection.
pub(super) struct Requests {
    workload: Arc<Workload>,
    rng: SeededRng,
    revisions: Rc<RefCell<Revisions>>,
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Workload {
    pub(super) fn new(
        mix: Mix,
        keys: Keys,
        prefix: Vec<u8>,
        value_bytes: usize,
        consistency: Consistency,
        seed: u64,
    ) -> Workload {
        const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
        let mut rng = SeededRng::stream(seed, u64::MAX);
        let pool = (0..VALUE_STARTS + value_bytes).map(|_| ALPHABET[(rng.roll() >> 58) as usize]).collect();
        Workload { mix, keys, prefix, value_bytes, consistency, seed, pool, call: Vec::new() }
    }

    /// Sets the JSON for `call` requests.
    pub(super) fn calling(self, call: Option<&str>) -> Workload {
        let call = call.map(as_json).unwrap_or_default();
        Workload { call: CallPart::of(str::from_utf8(&call).expect("JSON is text")), ..self }
    }

    /// A new random value.
    pub(super) fn value(&self, rng: &mut SeededRng) -> &[u8] {
        let start = rng.below(VALUE_STARTS as u64) as usize;
        &self.pool[start..start + self.value_bytes]
    }

    /// The beginning of all keys of a family (see `KindRow::family`); `keys::DIGITS` digits follow.
    pub(super) fn family_prefix(&self, family: u8) -> Vec<u8> {
        let mut prefix = self.prefix.clone();
        prefix.extend([family, b'/']);
        prefix
    }
}

impl Revisions {
    pub(super) fn of(workload: &Workload) -> Revisions {
        let count = if workload.mix.expects_revisions() { workload.keys.count() } else { 0 };
        Revisions(vec![0; usize::try_from(count).expect("keys are counted below the size of memory")])
    }

    fn get(&self, key: u64) -> u64 {
        usize::try_from(key).ok().and_then(|key| self.0.get(key)).copied().unwrap_or(0)
    }

    fn learn(&mut self, key: u64, revision: u64) {
        if let Some(known) = usize::try_from(key).ok().and_then(|key| self.0.get_mut(key)) {
            *known = revision;
        }
    }
}

impl Requests {
    /// The requests of the connection with this number: the same seed and number give the same requests.
    pub(super) fn new(workload: Arc<Workload>, connection: u32, revisions: Rc<RefCell<Revisions>>) -> Requests {
        let mut key = workload.family_prefix(b'v');
        key.resize(key.len() + keys::DIGITS, b'0');
        let rng = SeededRng::stream(workload.seed, u64::from(connection));
        Requests { rng, revisions, key, value: Vec::with_capacity(workload.value_bytes), workload }
    }

    /// The next request, and the call that sends it; `number` counts the requests of all connections.
    pub(super) fn next(&mut self, number: u64, token: u64, deadline: Instant) -> (About, Call) {
        let share = self.workload.mix.draw(&mut self.rng);
        let kind = self.workload.mix.shares()[share].kind;
        let key = self.workload.keys.choose(number, &mut self.rng);
        let request = self.build(kind, key);
        let about = About { kind, share, key, reply: request.reply_kind() };
        let call = request.to_call(token, deadline);
        self.take_buffers(request);
        (about, call)
    }

    fn build(&mut self, kind: Kind, key: u64) -> DataRequest {
        let letter = self.key.len() - keys::DIGITS - 2;
        self.key[letter] = KindRow::of(kind).family;
        keys::write_number(key, &mut self.key);
        match kind {
            Kind::Get => DataRequest::get(self.key.clone()).reading(self.workload.consistency, Index(0)),
            Kind::Put => {
                let value = self.draw_value();
                self.write(Operation::Put { value })
            }
            Kind::Append => {
                let value = self.draw_value();
                self.write(Operation::Append { value })
            }
            Kind::Cas => {
                let expect = match self.revisions.borrow().get(key) {
                    0 => Expect::Absent,
                    revision => Expect::Revision(revision),
                };
                let value = self.draw_value();
                self.write(Operation::Cas { expect, value })
            }
            Kind::Incr => self.write(Operation::Incr { by: 1 }),
            Kind::Delete => self.write(Operation::Delete),
            Kind::Txn => {
                let test = match self.revisions.borrow().get(key) {
                    0 => Test::Exists(false),
                    revision => Test::Revision(revision),
                };
                let value = self.draw_value();
                self.write_if(test, value)
            }
            Kind::Call => {
                let mut call = Vec::with_capacity(CALL_BYTES + self.workload.value_bytes);
                for part in &self.workload.call {
                    match part {
                        CallPart::Text(text) => call.extend_from_slice(text.as_bytes()),
                        CallPart::Key => call.extend_from_slice(String::from_utf8_lossy(&self.key).as_bytes()),
                        CallPart::Value => call.extend_from_slice(self.workload.value(&mut self.rng)),
                    }
                }
                DataRequest::call_program(call)
            }
        }
    }

    /// Returns a random value in the buffer that all requests reuse; `take_buffers` gives the buffer back.
    fn draw_value(&mut self) -> Vec<u8> {
        let mut value = std::mem::take(&mut self.value);
        value.clear();
        value.extend_from_slice(self.workload.value(&mut self.rng));
        value
    }

    /// Puts the value if `test` holds, and otherwise reads the key.
    fn write_if(&mut self, test: Test, value: Vec<u8>) -> DataRequest {
        let put = Command { key: self.key.clone(), operation: Operation::Put { value } };
        let transaction = Transaction {
            conditions: vec![Condition { key: self.key.clone(), test }],
            then: vec![Step::Write(put)],
            otherwise: vec![Step::Get { key: self.key.clone() }],
        };
        DataRequest::transaction(transaction)
    }

    fn write(&mut self, operation: Operation) -> DataRequest {
        DataRequest::write(Command { key: std::mem::take(&mut self.key), operation })
    }

    /// Takes back the buffers that `write` has lent to a request.
    fn take_buffers(&mut self, request: DataRequest) {
        let Some(Command { key, operation }) = request.into_command() else { return };
        self.key = key;
        if let Operation::Put { value } | Operation::Append { value } | Operation::Cas { value, .. } = operation {
            self.value = value;
        }
    }

    /// Classifies a reply, and stores the key's new revision.
    pub(super) fn judge(&mut self, about: About, reply: &Result<DataReply, ClientError>) -> Verdict {
        let reply = match reply {
            Ok(reply) => reply,
            Err(error) => return Verdict::Failed(Trouble::of(error)),
        };
        match (about.kind, &reply.result) {
            (Kind::Get, Ok(Done::Value(Some(_)))) => Verdict::Done,
            (Kind::Get, Ok(Done::Value(None))) => Verdict::Absent,
            (Kind::Call, Ok(Done::Called { answer: Some(ProgramAnswer::Done(_)) })) => Verdict::Done,
            // The program answered with an error, or its answer is no longer kept.
            (Kind::Call, Ok(Done::Called { .. })) => Verdict::ConditionFailed,
            (Kind::Put | Kind::Cas | Kind::Incr | Kind::Append | Kind::Delete | Kind::Txn, result) => {
                self.judge_write(about, reply.at.0, result)
            }
            _ => Verdict::Failed(Trouble::Invalid),
        }
    }

    fn judge_write(&mut self, about: About, revision: u64, result: &Result<Done, NotDone>) -> Verdict {
        let mut revisions = self.revisions.borrow_mut();
        let shares_keys_with_cas = KindRow::of(about.kind).family == KindRow::of(Kind::Cas).family;
        let mut learn = |revision| {
            if shares_keys_with_cas {
                revisions.learn(about.key, revision);
            }
        };
        match result {
            Ok(Done::Transaction(transaction)) if transaction.branch == Branch::Otherwise => {
                let read = transaction.results.first();
                learn(match read {
                    Some(StepOutcome::Read(Some(current))) => current.revision,
                    _ => 0,
                });
                Verdict::ConditionFailed
            }
            Ok(Done::Written | Done::Incremented { .. } | Done::Transaction(_)) => {
                learn(revision);
                Verdict::Done
            }
            Ok(Done::Deleted { .. }) => {
                learn(0);
                Verdict::Done
            }
            Err(NotDone::ConditionFailed { current }) => {
                learn(current.as_ref().map_or(0, |current| current.revision));
                Verdict::ConditionFailed
            }
            Err(NotDone::Rejected { because: Rejection::ValueTooLarge { .. } }) => Verdict::Failed(Trouble::TooLarge),
            _ => Verdict::Failed(Trouble::Invalid),
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_client::Reply;
    use raftctl_kv::api::{Answer, Query, RequestBody};
    use raftctl_kv::codec::entry::decode_write;
    use raftctl_kv::state_machine::{Current, Outcome, TransactionOutcome, Update};
    use raftctl_raft::Term;

    use super::super::keys::Distribution;
    use super::*;

    fn requests(mix: &str) -> Requests {
        let keys = Keys::new(3, Distribution::Sequential);
        let workload = Workload::new(Mix::parse(mix).unwrap(), keys, b"p/".to_vec(), 5, Consistency::Stale, 1);
        let revisions = Rc::new(RefCell::new(Revisions::of(&workload)));
        Requests::new(Arc::new(workload), 0, revisions)
    }

    fn next(requests: &mut Requests, number: u64) -> (About, RequestBody) {
        let (about, call) = requests.next(number, 0, Instant::now());
        (about, call.ask)
    }

    fn judge(requests: &mut Requests, about: About, answer: Answer) -> Verdict {
        requests.judge(about, &about.reply.read(Reply { answer, node: "n1".to_owned() }))
    }

    fn update(ask: &RequestBody) -> Update {
        match ask {
            RequestBody::Write(bytes) => decode_write(bytes).unwrap().update.to_update(),
            _ => panic!("{ask:?} is no write"),
        }
    }

    fn command(ask: &RequestBody) -> Command {
        match update(ask) {
            Update::Command(command) => command,
            Update::Transaction(transaction) => panic!("{transaction:?} is no single write"),
        }
    }

    fn written(outcome: Outcome) -> Answer {
        Answer::Written { revision: Index(9), term: Term(1), outcome }
    }

    #[test]
    fn a_call_has_key_and_value_wherever_its_text_names_them() {
        let text = |text: &str| CallPart::Text(text.to_owned());
        assert_eq!(CallPart::of("{}"), [text("{}")]);
        let parts = [text("a"), CallPart::Value, text("b"), CallPart::Key, text(""), CallPart::Key, text("c")];
        assert_eq!(CallPart::of("a{value}b{key}{key}c"), parts);
    }

    #[test]
    fn each_kind_builds_its_request_under_keys_of_its_family() {
        for (mix, key) in [
            ("put", "p/v/000000000001"),
            ("delete", "p/v/000000000001"),
            ("incr", "p/n/000000000001"),
            ("append", "p/a/000000000001"),
            ("cas", "p/v/000000000001"),
        ] {
            let mut requests = requests(mix);
            for _ in 0..2 {
                let command = command(&next(&mut requests, 1).1);
                assert_eq!(String::from_utf8_lossy(&command.key), key, "{mix}");
                match command.operation {
                    Operation::Put { value } | Operation::Append { value } | Operation::Cas { value, .. } => {
                        assert_eq!(value.len(), 5, "{mix}");
                    }
                    Operation::Delete | Operation::Incr { .. } | Operation::Lease { .. } => {}
                }
            }
        }
        let RequestBody::Read { query: Query::Get { key }, consistency, .. } = next(&mut requests("get"), 2).1 else {
            panic!("a get is a read");
        };
        assert_eq!((key.as_slice(), consistency), (b"p/v/000000000002".as_slice(), Consistency::Stale));
    }

    #[test]
    fn a_cas_expects_the_revision_of_the_last_answer() {
        let mut requests = requests("cas");
        let expected = |requests: &mut Requests| {
            let (about, ask) = next(requests, 0);
            match command(&ask).operation {
                Operation::Cas { expect, .. } => (about, expect),
                other => panic!("{other:?} is no cas"),
            }
        };
        let (about, expect) = expected(&mut requests);
        assert_eq!(expect, Expect::Absent);
        assert_eq!(judge(&mut requests, about, written(Outcome::Written)), Verdict::Done);
        assert_eq!(expected(&mut requests).1, Expect::Revision(9));
        let current = Some(Current { value: Vec::new(), revision: 12, version: 1 });
        assert_eq!(
            judge(&mut requests, about, written(Outcome::ConditionFailed { current })),
            Verdict::ConditionFailed
        );
        assert_eq!(expected(&mut requests).1, Expect::Revision(12));
        assert_eq!(
            judge(&mut requests, about, written(Outcome::ConditionFailed { current: None })),
            Verdict::ConditionFailed
        );
        assert_eq!(expected(&mut requests).1, Expect::Absent);
    }

    #[test]
    fn a_transaction_expects_the_revision_of_the_last_answer() {
        let mut requests = requests("txn");
        let tested = |requests: &mut Requests| {
            let (about, ask) = next(requests, 1);
            match update(&ask) {
                Update::Transaction(Transaction { conditions, then, .. }) => {
                    assert_eq!(then[0].key(), b"p/v/000000000001");
                    (about, conditions[0].test.clone())
                }
                Update::Command(command) => panic!("{command:?} is no transaction"),
            }
        };
        let gave = |branch, result| {
            written(Outcome::Transaction(Box::new(TransactionOutcome { branch, results: vec![result] })))
        };
        let (about, test) = tested(&mut requests);
        assert_eq!(test, Test::Exists(false));
        let done = gave(Branch::Then, StepOutcome::Written(Outcome::Written));
        assert_eq!(judge(&mut requests, about, done), Verdict::Done);
        assert_eq!(tested(&mut requests).1, Test::Revision(9));
        let current = Current { value: Vec::new(), revision: 12, version: 1 };
        let failed = gave(Branch::Otherwise, StepOutcome::Read(Some(current)));
        assert_eq!(judge(&mut requests, about, failed), Verdict::ConditionFailed);
        assert_eq!(tested(&mut requests).1, Test::Revision(12));
        judge(&mut requests, about, gave(Branch::Otherwise, StepOutcome::Read(None)));
        assert_eq!(tested(&mut requests).1, Test::Exists(false));
    }

    #[test]
    fn an_answer_of_the_wrong_type_is_no_success() {
        let mut requests = requests("get");
        let (about, _) = next(&mut requests, 0);
        assert_eq!(judge(&mut requests, about, written(Outcome::Written)), Verdict::Failed(Trouble::Invalid));
        let answer = Answer::Value { item: None, at: Index(1) };
        assert_eq!(judge(&mut requests, about, answer), Verdict::Absent);
    }
}
