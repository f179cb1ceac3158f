//! A bank on all nodes of a cluster. This program has all commands of raftctl, and its nodes run the bank:
//!
//!     cargo run --example bank -- cluster up -d
//!     cargo run --example bank -- call '{"open": "ann", "with": 100}'
//!     cargo run --example bank -- call '{"move": 10, "from": "ann", "to": "bob"}'
//!     cargo run --example bank -- call --read '{"balance": "bob"}'

use std::collections::BTreeMap;
use std::process::ExitCode;

use raftctl::program::{Call, Error, Program};
use serde_json::{Value, json};

#[derive(Default)]
struct Bank {
    balance: BTreeMap<String, u64>,
}

impl Program for Bank {
    fn apply(&mut self, call: Call) -> Result<Value, Error> {
        let request = &call.request;
        let name = |field: &str| request[field].as_str().ok_or_else(|| format!("`{field}` is missing"));
        let amount = |field: &str| match request[field].as_u64() {
            Some(amount @ 0..=0xffff_ffff) => Ok(amount), // So small that no sum overflows.
            _ => Err(format!("`{field}` is no amount")),
        };
        if request["open"].is_string() {
            let (name, with) = (name("open")?, amount("with")?);
            let balance = self.balance.entry(name.to_owned()).or_default();
            *balance += with;
            return Ok(json!(balance));
        }
        let (amount, from, to) = (amount("move")?, name("from")?, name("to")?);
        let giver = self.balance.get_mut(from).ok_or_else(|| format!("{from} has no account"))?;
        let rest = giver.checked_sub(amount).ok_or_else(|| format!("{from} has {giver}"))?;
        *giver = rest;
        *self.balance.entry(to.to_owned()).or_default() += amount;
        Ok(json!(rest))
    }

    fn read(&self, request: Value) -> Result<Value, Error> {
        match request["balance"].as_str() {
            Some(name) => Ok(json!(self.balance.get(name).copied().unwrap_or_default())),
            None => Ok(json!(self.balance.values().sum::<u64>())),
        }
    }

    fn save(&self) -> Result<Vec<u8>, Error> {
        Ok(serde_json::to_vec(&self.balance)?)
    }

    fn load(&mut self, saved: &[u8]) -> Result<(), Error> {
        self.balance = serde_json::from_slice(saved)?;
        Ok(())
    }
}

fn main() -> ExitCode {
    raftctl::program::main(Bank::default)
}
