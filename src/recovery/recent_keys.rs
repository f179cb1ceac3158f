//! Reads some keys of a recent state from the history that nodes keep in memory.
//!
//! A replay of the log needs memory for all data, which a command in a node's container rarely has.

use std::time::Duration;

use raftctl_admin::{Admin, REQUEST_TIMEOUT};
use raftctl_client::{Client, Listing};
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{EarlierState, Numbering, Search, Target};
use raftctl_inspect::recent::last_entry;
use raftctl_kv::api::Consistency;
use raftctl_kv::codec::{Loaded, Settings};
use raftctl_kv::state_machine::{ENTRY_VERSION_OF_REQUESTS, KeyRange, RangeQuery, SessionLimits, StateMachine};
use raftctl_raft::{Index, SnapshotMeta};

use crate::Frontend;
use crate::remote_log::RemoteLog;

/// A state that has only the values of `keys`. None if the log must be replayed, which also reports any error.
pub(crate) fn read(
    frontend: &dyn Frontend,
    (log, source): (&RemoteLog, &Source),
    target: Target,
    search: &Search<'_>,
    keys: &KeyRange,
) -> Option<EarlierState> {
    let config = log
        .with_client(async |client| Admin::of(client, frontend.timeout(), |_| {}).configuration().await)
        .ok()?
        .config;
    // Only a replay shows whether etcd clients know another state by a plain number.
    let is_plain = matches!(target, Target::Revision { numbering: Numbering::Unstated, .. });
    if is_plain && config.member_urls().next().is_some() || config.entry_version < ENTRY_VERSION_OF_REQUESTS {
        return None;
    }
    let entry = last_entry(source, target, search)?;
    let timeout = frontend.timeout_or(REQUEST_TIMEOUT);
    let image = log.with_client(async |client| values_at(client, keys, entry.id.index, timeout).await)?;
    let meta = SnapshotMeta {
        last: entry.id,
        config: config.into(),
        config_index: Index(0),
        size_bytes: 0,
        digest: 0,
        link: entry.check,
        log_bytes: 0,
    };
    let cluster_id = source.walk().ok()?.segments().next()?.header.cluster_id;
    let loaded = Loaded { meta, settings: Settings::default(), image };
    Some(EarlierState { cluster_id, loaded, wall_ms: Some(entry.wall_ms), lacks_calls: false })
}

/// None if the history has moved on, or if a key had a lease: the history does not record when that would have ended.
async fn values_at(client: &mut Client, keys: &KeyRange, index: Index, timeout: Duration) -> Option<StateMachine> {
    let mut values = StateMachine::new(u64::MAX, SessionLimits::default());
    let mut query = RangeQuery::new(keys.clone());
    query.revision = index.0;
    let mut listing = Listing::new(query, Consistency::Linearizable, index);
    while let Some(page) = listing.next(client, timeout).await.ok()? {
        for entry in &page.range.entries {
            if !entry.lease().is_none() {
                return None;
            }
            values.put(values.applied() + 1, 1, entry.key(), entry.value());
        }
    }
    Some(values)
}
