//! Programs that are part of raftctl, for lessons: `raftctl program check --example tickets`.

use std::time::SystemTime;

use raftctl_node::rust_program::{Call, Error, LinkedProgram, Program};
use serde_json::{Value, json};

/// Sells tickets, and writes down when. Every call buys one; a read says how many are sold, and when the last one was.
#[derive(Default)]
struct Tickets {
    uses_own_clock: bool,
    sold: u64,
    last_at_ms: u64,
}

impl Program for Tickets {
    fn apply(&mut self, call: Call) -> Result<Value, Error> {
        self.sold += 1;
        self.last_at_ms = match self.uses_own_clock {
            // The mistake that the lesson is about: every node reads its own clock, so their states differ.
            true => u64::try_from(SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)?.as_millis())?,
            false => call.time_ms,
        };
        Ok(json!(self.sold))
    }

    fn read(&self, _request: Value) -> Result<Value, Error> {
        Ok(json!({"sold": self.sold, "last_at_ms": self.last_at_ms}))
    }

    fn save(&self) -> Result<Vec<u8>, Error> {
        Ok(serde_json::to_vec(&[self.sold, self.last_at_ms])?)
    }

    fn load(&mut self, saved: &[u8]) -> Result<(), Error> {
        [self.sold, self.last_at_ms] = serde_json::from_slice(saved)?;
        Ok(())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Example {
    /// Sells tickets, and records the time from its machine's clock
    Tickets,
    /// Like tickets, but uses the time that comes with each call
    FairTickets,
}

impl Example {
    pub fn program(self) -> LinkedProgram {
        let uses_own_clock = self == Example::Tickets;
        LinkedProgram::new(move || Tickets { uses_own_clock, ..Tickets::default() })
    }
}
