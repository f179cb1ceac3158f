//! What clients ask and hear: a write that was confirmed is committed, and a read never goes back in time.
//!
//! Each value is written once, so the committed log alone shows which answers are true.

use std::collections::BTreeMap;

use serde_json::Value;

use super::checks::{Broken, Checked, Checks, Member, Promise, hold};
use super::protocol::{Command, described};
use super::{name, names};

/// The keys that clients write and read; short runs need only the first one.
pub(super) const KEYS: [&str; 4] = ["x", "y", "z", "w"];

/// The key of the requests that test whether a cluster has recovered. A write to another key could hide a wrong value.
pub(super) const PROBE_KEY: &str = "p";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Op {
    Put(&'static str),
    Get(&'static str),
    /// Makes these nodes the members of the cluster: bit 0 stands for n1, bit 1 for n2, and so on.
    Members(u8),
}

impl Op {
    pub fn key(self) -> &'static str {
        match self {
            Op::Put(key) | Op::Get(key) => key,
            Op::Members(_) => "",
        }
    }

    /// The effect of the command with this id, in words.
    fn done(self, id: u64) -> String {
        match self {
            Op::Put(key) | Op::Get(key) => format!("{key}={id} is written"),
            Op::Members(places) => format!("the members are {}", names(places_in(places))),
        }
    }
}

/// The indexes of the members: 0 for n1, 1 for n2, and so on.
pub(super) fn places_in(members: u8) -> impl Iterator<Item = usize> {
    (0..8).filter(move |place| members >> place & 1 == 1)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RequestState {
    Open,
    /// The node said that it does not lead.
    Refused,
    Answered,
    /// No client waits for an answer any more.
    Lost,
}

#[derive(Clone, Debug)]
struct Request {
    op: Op,
    node: usize,
    /// Index of the newest write to this key that any client knew of when this request was sent.
    floor: u64,
    state: RequestState,
    /// It was sent more than once, so a refusal does not prove that it was not executed.
    is_repeated: bool,
    /// Its node has entered a new term, and may never answer. No step waits for it, but an answer still counts.
    is_abandoned: bool,
}

#[derive(Debug, Default)]
pub(super) struct Clients {
    /// The next answer to a write gets lost.
    loses_next_answer: bool,
    requests: BTreeMap<u64, Request>,
    /// For each key, the index of the newest write that a client knows of.
    heard: BTreeMap<&'static str, u64>,
}

impl Clients {
    /// A client asks this node.
    pub fn ask(&mut self, op: Op, node: usize) -> Command {
        let id = self.next();
        let floor = self.heard.get(op.key()).copied().unwrap_or_default();
        self.requests.insert(
            id,
            Request { op, node, floor, state: RequestState::Open, is_repeated: false, is_abandoned: false },
        );
        command(id, op)
    }

    /// Loses the next answer to a write, so that its client does not receive it.
    pub fn lose_answer(&mut self) {
        self.loses_next_answer = true;
    }

    /// The oldest write without an answer, sent again to this node with the same id.
    pub fn ask_again(&mut self, node: usize) -> Option<Command> {
        let is_lost = |request: &Request| request.state == RequestState::Lost && matches!(request.op, Op::Put(_));
        let (id, _) = self.requests.iter().find(|(_, request)| is_lost(request))?;
        self.repeat(*id, node)
    }

    /// The newest write that was repeated, and still has no answer.
    pub fn unanswered_retry(&self) -> Option<u64> {
        let mut newest_first = self.requests.iter().rev();
        newest_first
            .find(|(_, request)| request.is_repeated && request.state != RequestState::Answered)
            .map(|(id, _)| *id)
    }

    /// The request with this id, sent again to this node.
    pub fn repeat(&mut self, id: u64, node: usize) -> Option<Command> {
        let request = self.requests.get_mut(&id)?;
        (request.node, request.state, request.is_repeated) = (node, RequestState::Open, true);
        request.is_abandoned = false;
        Some(command(id, request.op))
    }

    /// The number of the next request.
    pub fn next(&self) -> u64 {
        self.requests.len() as u64 + 1
    }

    pub fn is_open(&self, id: u64) -> bool {
        self.requests.get(&id).is_some_and(|request| request.state == RequestState::Open)
    }

    pub fn is_answered(&self, id: u64) -> bool {
        self.requests.get(&id).is_some_and(|request| request.state == RequestState::Answered)
    }

    /// Whether a client waits for one of these nodes.
    pub fn wait_for(&self, includes: impl Fn(usize) -> bool) -> bool {
        self.requests.values().any(|one| one.state == RequestState::Open && !one.is_abandoned && includes(one.node))
    }

    /// A node has entered a new term.
    pub fn abandon(&mut self, node: usize) {
        self.requests.values_mut().filter(|request| request.node == node).for_each(|one| one.is_abandoned = true);
    }

    /// A node has crashed: its open requests stay without an answer.
    pub fn lose(&mut self, node: usize) {
        let open =
            self.requests.values_mut().filter(|request| request.node == node && request.state == RequestState::Open);
        open.for_each(|request| request.state = RequestState::Lost);
    }

    /// The node does not lead; returns whether a client waited for it.
    pub fn redirected(&mut self, node: usize, id: u64) -> bool {
        let request = self.requests.get_mut(&id).filter(|one| one.node == node && one.state == RequestState::Open);
        request
            .map(|request| request.state = if request.is_repeated { RequestState::Lost } else { RequestState::Refused })
            .is_some()
    }

    /// Takes the answer of a node, and returns what the client hears, if it still waits. Other nodes that apply the
    /// command may answer, too.
    pub fn answered(
        &mut self,
        member: &Member,
        node: usize,
        id: u64,
        value: &Value,
        checks: &Checks,
    ) -> Result<Option<String>, Broken> {
        let request = self.requests.get_mut(&id).filter(|one| one.node == node && one.state == RequestState::Open);
        let Some(request) = request else { return Ok(None) };
        request.state = RequestState::Answered;
        let (it, op, floor) = (name(node), request.op, request.floor);
        let broken = |says| Broken { promise: Promise::Clients, says };
        let key = op.key();
        let heard = self.heard.entry(key).or_default();
        if !matches!(op, Op::Get(_)) {
            let done = op.done(id);
            let committed =
                (1..=member.commit).find(|index| member.entry(*index).and_then(|one| id_of(&one.command)) == Some(id));
            let index = committed.ok_or_else(|| {
                broken(format!("{it} tells a client that {done}, and does not say that it is committed"))
            })?;
            if std::mem::take(&mut self.loses_next_answer) {
                request.state = RequestState::Lost;
                return Ok(Some(format!("told the client that {done}, and the answer got lost")));
            }
            *heard = index.max(*heard);
            return Ok(Some(format!("told the client that {done}")));
        }
        hold(value.is_null() || value.is_string(), Promise::Clients, || {
            format!(
                "{it} tells a client that {key} is {value}, which is not a text: clients write texts, such as \"1\""
            )
        })?;
        let index = match value.as_str() {
            None => 0,
            Some(text) => find_write(checks, key, text.parse().ok())
                .ok_or_else(|| broken(format!("{it} tells a client that {key} is {value}, which is not committed")))?,
        };
        hold(index >= floor, Promise::Clients, || {
            let newest = checks.entries().find(|(at, _)| *at == floor).and_then(|(_, entry)| id_of(&entry.command));
            let newest = newest.unwrap_or_default();
            let old = value.as_str().map_or_else(|| "not there".to_owned(), str::to_owned);
            format!(
                "{it} tells a client that {key} is {old}, and another one knew before it asked that {key}={newest} is written"
            )
        })?;
        *heard = index.max(*heard);
        Ok(Some(format!("told the client that {key} is {}", value.as_str().unwrap_or("not there"))))
    }

    /// Checks that no refused request was applied.
    pub fn check(&self, checks: &Checks, from: u64) -> Checked {
        for (index, entry) in checks.entries().rev().take_while(|(index, _)| *index > from) {
            let id = id_of(&entry.command);
            let refused =
                id.and_then(|id| self.requests.get(&id)).filter(|request| request.state == RequestState::Refused);
            hold(refused.is_none(), Promise::Clients, || {
                let node = refused.map(|request| name(request.node)).unwrap_or_default();
                let what = described(&entry.command);
                format!("{node} has sent the client with {what} to another node, and it is committed as entry {index}")
            })?;
        }
        Ok(())
    }
}

fn command(id: u64, op: Op) -> Command {
    let (word, value) = match op {
        Op::Put(_) => ("put", Some(Value::from(id.to_string()))),
        Op::Get(_) => ("get", None),
        Op::Members(places) => ("members", Some(places_in(places).map(name).collect())),
    };
    Command { id, op: word, key: op.key(), value }
}

/// Index of the committed write to `key` with this id.
fn find_write(checks: &Checks, key: &str, id: Option<u64>) -> Option<u64> {
    let is_it = |command: &Value| {
        id.is_some() && id_of(command) == id && command.get("value").is_some() && command["key"] == key
    };
    checks.entries().find(|(_, entry)| is_it(&entry.command)).map(|(index, _)| index)
}

/// The key that a command writes, unless it only tests a recovery.
pub(super) fn written_key(command: &Value) -> Option<&'static str> {
    KEYS.into_iter().find(|key| command["op"] == "put" && command["key"] == *key)
}

fn id_of(command: &Value) -> Option<u64> {
    command.get("id").and_then(Value::as_u64)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::protocol::{Entry, Stored};
    use super::*;

    const PUT: Op = Op::Put("x");

    /// Three nodes that hold and have committed these commands.
    fn committed(commands: &[&Command]) -> (Checks, Vec<Member>) {
        let entry = |command: &&Command| Entry { term: 1, command: json!(command).into() };
        let stored = Stored { current_term: 1, log: commands.iter().map(entry).collect(), ..Stored::default() };
        let member = Member { commit: commands.len() as u64, stored, ..Member::default() };
        let (mut checks, members) = (Checks::default(), vec![member; 3]);
        checks.commits(&members, 0, 0).expect("all have it");
        (checks, members)
    }

    #[test]
    fn a_confirmed_write_is_committed_and_a_read_never_goes_back() {
        let mut clients = Clients::default();
        let [first, second] = [clients.ask(PUT, 0), clients.ask(PUT, 0)];
        let (checks, members) = committed(&[&first]);
        let answer = |clients: &mut Clients, id, value| clients.answered(&members[0], 0, id, &value, &checks);
        assert!(answer(&mut clients, 1, json!(null)).expect("it is committed").is_some());
        assert_eq!(answer(&mut clients, 1, json!(null)), Ok(None), "no client waits any more");
        let early = answer(&mut clients, 2, json!(null)).expect_err("it is not committed");
        assert!(early.says.contains("x=2 is written"), "{}", early.says);

        let (checks, members) = committed(&[&first, &second]);
        let read = |clients: &mut Clients, value| {
            let id = clients.ask(Op::Get("x"), 0).id;
            clients.answered(&members[0], 0, id, &value, &checks)
        };
        assert!(read(&mut clients, json!("2")).is_ok());
        let stale = read(&mut clients, json!("1")).expect_err("the newer value was read before");
        assert!(stale.says.contains("x is 1") && stale.says.contains("x=2 is written"), "{}", stale.says);
        assert!(read(&mut clients, json!(null)).is_err() && read(&mut clients, json!("9")).is_err());
        let number = read(&mut clients, json!(2)).expect_err("a text was written");
        assert!(number.says.contains("x is 2, which is not a text"), "{}", number.says);
    }

    #[test]
    fn a_write_without_an_answer_comes_again_and_its_refusal_proves_nothing() {
        let mut clients = Clients::default();
        let (first, second) = (clients.ask(PUT, 0), clients.ask(PUT, 0));
        let (checks, members) = committed(&[&first, &second, &first]);
        clients.lose_answer();
        for id in [1, 2] {
            assert!(clients.answered(&members[0], 0, id, &json!(null), &checks).is_ok_and(|heard| heard.is_some()));
        }
        assert_eq!(clients.ask_again(1), Some(first), "no node has received it");
        assert!(clients.redirected(1, 1) && clients.check(&checks, 0).is_ok());
        assert!(clients.ask_again(0).is_some() && clients.ask_again(0).is_none());
        // The first write is committed again after the second one, and must not take effect again.
        let id = clients.ask(Op::Get("x"), 0).id;
        let old = clients.answered(&members[0], 0, id, &json!("1"), &checks).expect_err("it counts once");
        assert!(old.says.contains("x=2 is written"), "{}", old.says);
    }

    #[test]
    fn refused_commands_must_not_be_committed() {
        let mut clients = Clients::default();
        let command = clients.ask(PUT, 0);
        assert!(clients.redirected(0, 1) && !clients.redirected(0, 1));
        let (checks, _) = committed(&[&command]);
        assert!(clients.check(&checks, 0).is_err() && clients.check(&checks, 1).is_ok());
    }
}
