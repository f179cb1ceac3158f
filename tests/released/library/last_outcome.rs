//! Chooses the most complete log, and prints the outcome of its last committed entry: `last_outcome demo/nodes/*`.

use raftctl::inspect::effects::Effects;
use raftctl::inspect::extent::{Extent, best};
use raftctl::inspect::filter::Filter;
use raftctl::inspect::log::Source;

const STATE_BYTES_MAX: u64 = 64 << 20;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut logs = Vec::new();
    for path in std::env::args_os().skip(1) {
        logs.push(Extent::of(&Source::at(path))?);
    }
    let log = best(&logs, &[], &Filter::default()).ok_or("usage: last_outcome DATA-DIRECTORY...")?;
    match Effects::within(&log.source, STATE_BYTES_MAX).find(log.commit) {
        Ok(effect) => println!("entry {}: {effect}", log.commit),
        Err(reason) => println!("entry {}: unknown ({reason:?})", log.commit),
    }
    Ok(())
}
