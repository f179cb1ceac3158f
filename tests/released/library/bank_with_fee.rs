//! The next version of the bank in `bank.rs`: each move costs 1. It takes over from the first one while calls go on:
//!
//!     cargo run --example bank -- cluster up -d
//!     cargo run --example bank_with_fee -- cluster restart --rolling
//!
//! Until all nodes run it, calls are of version 1, and cost nothing. So old and new copies never treat a call
//! differently.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::process::ExitCode;

use raftctl::program::{Call, Error, Program};
use serde_json::{Value, json};

#[derive(Default)]
struct Bank {
    balance: BTreeMap<String, u64>,
}

impl Program for Bank {
    fn versions(&self) -> RangeInclusive<u32> {
        1..=2
    }

    fn apply(&mut self, call: Call) -> Result<Value, Error> {
        let request = &call.request;
        let name = |field: &str| request[field].as_str().ok_or_else(|| format!("`{field}` is missing"));
        let amount = |field: &str| match request[field].as_u64() {
            Some(amount @ 0..=0xffff_ffff) => Ok(amount), // So small that no sum overflows.
            _ => Err(format!("`{field}` is no amount")),
        };
        if request["open"].is_string() {
            let balance = self.balance.entry(name("open")?.to_owned()).or_default();
            *balance += amount("with")?;
            return Ok(json!(balance));
        }
        let (amount, from, to) = (amount("move")?, name("from")?, name("to")?);
        let fee = if call.version >= 2 { 1 } else { 0 };
        let giver = self.balance.get_mut(from).ok_or_else(|| format!("{from} has no account"))?;
        let rest = giver.checked_sub(amount + fee).ok_or_else(|| format!("{from} has {giver}"))?;
        *giver = rest;
        *self.balance.entry(to.to_owned()).or_default() += amount;
        *self.balance.entry("bank".to_owned()).or_default() += fee;
        Ok(json!(rest))
    }

    fn read(&self, request: Value) -> Result<Value, Error> {
        let name = request["balance"].as_str().ok_or("`balance` is missing")?;
        Ok(json!(self.balance.get(name).copied().unwrap_or_default()))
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
