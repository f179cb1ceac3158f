//! Writes the keys that gets will read, before the load begins: reads of missing keys would be cheaper than reads of
//! values.

use std::time::{Duration, Instant};

use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_client::{Client, Completion, DataRequest};
use raftctl_diagnostic::Failure;
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_simulator::sim::rng::SeededRng;

use super::keys::{DIGITS, write_number};
use super::mix::{Kind, KindRow};
use super::requests::Workload;

/// Maximum number of keys that are written first: more would take longer than most loads.
pub(super) const KEYS_MAX: u64 = 1_000_000;

/// Number of keys per page of the scan for existing keys.
const PAGE_KEYS: u32 = 1_000;

/// Number of writes in flight at once.
const WRITES_MAX: usize = 1_000;

/// Bytes of all values in flight at once. More of them would not be written within the time for a request.
const VALUES_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Writes the missing ones of the first `KEYS_MAX` keys, and returns their number. Each request may take `timeout`.
///
/// # Errors
/// A request was not acknowledged.
pub(super) async fn write_missing(
    client: &mut Client,
    workload: &Workload,
    timeout: Duration,
    interrupt: &Interrupt,
    progress: &Progress,
) -> Result<u64, Failure> {
    let missing = missing(client, workload, timeout).await?;
    let prefix = workload.family_prefix(KindRow::of(Kind::Get).family);
    let mut rng = SeededRng::stream(workload.seed, u64::MAX - 1);
    let mut done: Vec<Completion> = Vec::new();
    let mut written = 0;
    for numbers in missing.chunks(writes_at_once(workload.value_bytes)) {
        if interrupt.is_over() {
            break;
        }
        let deadline = Instant::now() + timeout;
        client.submit((0..).zip(numbers).map(|(token, number)| {
            let mut key = prefix.clone();
            key.resize(prefix.len() + DIGITS, b'0');
            write_number(*number, &mut key);
            let operation = Operation::Put { value: workload.value(&mut rng).to_vec() };
            DataRequest::write(Command { key, operation }).to_call(token, deadline)
        }));
        while client.open() > 0 {
            client.completions(&mut done).await;
            for completion in done.drain(..) {
                completion.result.map_err(|error| remote::failure("writing the keys to read", &error))?;
                written += 1;
            }
        }
        progress.advance((numbers.len() * (prefix.len() + DIGITS + workload.value_bytes)) as u64);
    }
    Ok(written)
}

/// Number of writes with values of this size that are in flight at once.
fn writes_at_once(value_bytes: usize) -> usize {
    (VALUES_BYTES_MAX / value_bytes.max(1)).clamp(1, WRITES_MAX)
}

/// The numbers of those keys that do not exist yet.
async fn missing(client: &mut Client, workload: &Workload, timeout: Duration) -> Result<Vec<u64>, Failure> {
    let prefix = workload.family_prefix(KindRow::of(Kind::Get).family);
    let end = workload.keys.count().min(KEYS_MAX);
    let (mut missing, mut next, mut after) = (Vec::new(), 0, None);
    loop {
        let page = DataRequest::page(prefix.clone(), after.take(), PAGE_KEYS, true);
        let page = remote::scan_page(client, &page, timeout)
            .await
            .map_err(|error| remote::failure("the scan for keys to read", &error))?;
        // All numbers have the same length, so they rise in the order of keys.
        for number in page.items.iter().filter_map(|item| number_of(&item.key, &prefix)) {
            missing.extend(next..number.min(end));
            next = next.max(number + 1);
        }
        after = page.items.last().map(|item| item.key.clone());
        if !page.more || next >= end {
            missing.extend(next..end);
            return Ok(missing);
        }
    }
}

/// The number in a key of a benchmark; none for other keys below the prefix.
fn number_of(key: &[u8], prefix: &[u8]) -> Option<u64> {
    let digits = key.strip_prefix(prefix).filter(|rest| rest.len() == DIGITS && rest.iter().all(u8::is_ascii_digit))?;
    core::str::from_utf8(digits).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fewer_large_values_are_in_flight_at_once() {
        const MIB: usize = 1024 * 1024;
        assert_eq!([0, 256, MIB, 4 * MIB, 64 * MIB].map(writes_at_once), [1_000, 1_000, 8, 2, 1]);
    }
}
