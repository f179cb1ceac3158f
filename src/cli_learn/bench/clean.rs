//! Removes the keys that benchmarks have written below a prefix. Other keys below the prefix stay: they do not have the
//! form that benchmarks use.

use std::time::Duration;

use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_client::{Client, DataRequest};
use raftctl_diagnostic::Failure;

use super::keys::DIGITS;
use super::mix::KINDS;
use super::requests::Workload;

/// Number of keys per request.
const PAGE_KEYS: u32 = 1_000;

/// Returns the number of removed keys. Each request may take `timeout`.
///
/// # Errors
/// A request was not acknowledged; keys may be left.
pub(super) async fn remove_keys(
    client: &mut Client,
    workload: &Workload,
    timeout: Duration,
    progress: &Progress,
) -> Result<u64, Failure> {
    // Kinds of requests with the same family share their keys.
    let mut families: Vec<u8> = KINDS.iter().map(|row| row.family).collect();
    families.sort_unstable();
    families.dedup();
    let mut removed = 0;
    for family in families {
        removed += remove_below(client, &workload.family_prefix(family), timeout, progress).await?;
    }
    Ok(removed)
}

async fn remove_below(
    client: &mut Client,
    prefix: &[u8],
    timeout: Duration,
    progress: &Progress,
) -> Result<u64, Failure> {
    let mut removed = 0;
    let mut after = None;
    loop {
        let page = DataRequest::page(prefix.to_vec(), after.take(), PAGE_KEYS, true);
        let page = remote::scan_page(client, &page, timeout)
            .await
            .map_err(|error| remote::failure("the scan for keys to remove", &error))?;
        after = page.items.last().map(|item| item.key.clone());
        let keys = page.items.into_iter().map(|item| item.key).filter(|key| is_ours(key, prefix));
        let count = remote::delete_keys(client, keys, timeout).await?;
        progress.advance(count);
        removed += count;
        if !page.more {
            return Ok(removed);
        }
    }
}

/// Whether the key is the prefix and a number of the right length.
fn is_ours(key: &[u8], prefix: &[u8]) -> bool {
    key.strip_prefix(prefix).is_some_and(|rest| rest.len() == DIGITS && rest.iter().all(u8::is_ascii_digit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keys_of_a_load_are_removed() {
        assert!(is_ours(b"bench/v/000000000042", b"bench/v/"));
        for key in [&b"bench/v/42"[..], b"bench/v/00000000004x", b"bench/v/0000000000420", b"other/v/000000000042"] {
            assert!(!is_ours(key, b"bench/v/"), "{}", String::from_utf8_lossy(key));
        }
    }
}
