//! The cluster's settings in force: those stored with the newest configuration of the log (R71). The core knows
//! configurations only, so the settings stored with each of them are kept here, also for a rollback (R74).

use core::time::Duration;
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::api::Refused;
use raftctl_kv::codec::entry::{config_length, decode_config, settings_as_stored};
use raftctl_kv::codec::{Kind, RECORD_HEADER_BYTES, RecordHeader, Settings};
use raftctl_kv::state_machine::ENTRY_VERSION_OF_DELETIONS;
use raftctl_raft::settings::{ENTRY_VERSION_OF_SETTINGS, SETTINGS_HISTORY_MAX};
use raftctl_raft::{Config, Core, EntriesMeta, Index, LogId, Options, SettingsRevision, Time};

use super::Members;
use super::changes::Caller;
use crate::answers::Answers;
use crate::exchange::ChangeTicket;
use crate::setup::Limits;

/// Longest interval between the heartbeats of an idle leader, in heartbeat intervals. If a follower does not answer a
/// heartbeat, the leader repeats it after one heartbeat interval, so that a few lost datagrams start no election (R12).
const IDLE_HEARTBEATS: u32 = 5;

/// Minimum number of heartbeats of an idle leader in an election timeout.
const IDLE_HEARTBEATS_PER_ELECTION_MIN: u32 = 2;

/// Settings by the configuration that they are stored with. Configurations are compared by their address in memory, not
/// by their index, because another entry can take the place of one that is truncated.
#[derive(Debug, Default)]
pub(super) struct KnownSettings {
    /// The settings of every configuration that can still be in force, in the order of the core's list.
    known: Vec<(Arc<Config>, Settings)>,
    /// The settings of configurations in messages of this step, which the core may append.
    arrived: Vec<(Arc<Config>, Settings)>,
}

/// A request for other settings.
pub(crate) struct SettingsChange {
    pub(crate) settings: Settings,
    /// For the history: the name of the client, and the wall clock.
    pub(crate) by: String,
    pub(crate) wall_ms: u64,
    pub(crate) only_if: Option<LogId>,
}

impl KnownSettings {
    /// The settings after a start. `newest` was stored with the last of `configs`, and `older` with the others.
    pub(super) fn found(
        configs: &[(Index, Arc<Config>)],
        older: &[(Index, Settings)],
        newest: &Settings,
    ) -> KnownSettings {
        let older_of = |index: Index| older.iter().find(|(at, _)| *at == index).map(|(_, settings)| settings);
        let last = configs.last().map(|(index, _)| *index);
        let known = configs.iter().map(|(index, config)| {
            let settings = older_of(*index).filter(|_| Some(*index) != last).unwrap_or(newest);
            (config.clone(), settings.clone())
        });
        KnownSettings { known: known.collect(), arrived: Vec::new() }
    }

    fn of(&self, config: &Arc<Config>) -> Option<&Settings> {
        let all = self.known.iter().chain(&self.arrived);
        all.filter(|(one, _)| Arc::ptr_eq(one, config)).map(|(_, settings)| settings).next()
    }

    /// The options of a core under these settings. Heartbeats come at the shortest interval of all settings that may
    /// yet be in force, so that members without the newest settings do not miss any.
    fn options(&self, in_force: &Settings, limits: &Limits) -> Options {
        let known = self.known.iter().map(|(_, settings)| settings);
        let shortest = |interval: fn(&Settings) -> Duration| {
            known.clone().map(interval).chain([interval(in_force)]).min().expect("there is one at least")
        };
        Options {
            heartbeat_interval: shortest(|settings| settings.heartbeat_interval),
            idle_heartbeat_interval: shortest(idle_heartbeat_interval),
            ..core_options(in_force, limits)
        }
    }
}

impl Members {
    /// Remembers the settings stored with the configurations of an append, in case the core takes them over.
    pub(crate) fn note_settings(&mut self, entries: &EntriesMeta, records: &[Bytes]) {
        if entries.configs.is_empty() {
            return;
        }
        for slice in records {
            let mut rest = &slice[..];
            while !rest.is_empty() {
                let header =
                    RecordHeader::peek(rest, entries.first).expect("records were decoded to derive their metadata");
                let (record, remainder) = rest.split_at(header.total_bytes());
                let config = entries.configs.iter().find(|(index, _)| *index == header.id.index);
                if let Some((_, config)) = config.filter(|_| header.kind == Kind::Config) {
                    let (_, settings) = decode_config(&record[RECORD_HEADER_BYTES..])
                        .expect("the core has decoded the same configuration");
                    self.known_settings.arrived.push((config.clone(), settings));
                }
                rest = remainder;
            }
        }
    }

    /// Applies the settings that are stored with the newest configuration of the log. As long as the configurations of
    /// the log are the same, this costs only a comparison.
    pub(crate) fn follow_settings(&mut self, now: Time, core: &mut Core) {
        let (configs, known) = (core.known_configs(), &mut self.known_settings);
        let is_same = configs.len() == known.known.len()
            && configs.iter().zip(&known.known).all(|(known, before)| Arc::ptr_eq(&known.1, &before.0));
        if is_same {
            known.arrived.clear();
            return;
        }
        let mut before = known.known.first().map_or_else(|| self.settings.clone(), |(_, settings)| settings.clone());
        let mut next = Vec::with_capacity(configs.len());
        for (_, config) in configs {
            // A configuration from this leader keeps the settings of the one before it, unless it changes them.
            before = known.of(config).cloned().unwrap_or(before);
            next.push((config.clone(), before.clone()));
        }
        (known.known, self.settings) = (next, before);
        known.arrived.clear();
        let options = known.options(&self.settings, &self.limits);
        core.set_options(now, options);
    }

    /// Applies the settings of an installed snapshot, after which the log now begins.
    pub(crate) fn restart_settings(&mut self, now: Time, settings: Settings, core: &mut Core) {
        let configs = core.known_configs();
        self.known_settings.known = configs.iter().map(|(_, config)| (config.clone(), settings.clone())).collect();
        core.set_options(now, core_options(&settings, &self.limits));
        self.settings = settings;
    }

    /// Settings to store with a configuration that this node has made as leader.
    pub(crate) fn settings_with(&self, config: &Arc<Config>) -> &Settings {
        self.known_settings.of(config).unwrap_or(&self.settings)
    }

    /// Appends an entry that brings other settings into force (R131). Asking for the present settings changes nothing.
    pub(crate) fn change_settings(
        &mut self,
        now: Time,
        ticket: ChangeTicket,
        wanted: SettingsChange,
        core: &mut Core,
        answers: &mut Answers,
    ) {
        let SettingsChange { settings, by, wall_ms, only_if } = wanted;
        let settings = settings_as_stored(&settings);
        let is_stopping = self.is_handing_over();
        let Members { settings: in_force, known_settings, limits, changes, .. } = self;
        changes.begin(Caller::Ticket(ticket), is_stopping, core, answers, |core| {
            if settings == *in_force {
                return core.change_nothing(only_if);
            }
            let options = known_settings.options(&settings, limits);
            let (index, mut history) = (core.last().index.next(), history(core.config(), in_force));
            history.push(SettingsRevision { index, by, wall_ms, settings: settings.clone() });
            history.drain(..history.len().saturating_sub(SETTINGS_HISTORY_MAX));
            let at = core.change_settings(now, options, history, only_if)?;
            assert_eq!(at.index, index, "the history names the entry that holds it");
            known_settings.arrived.push((core.config().clone(), settings));
            Ok(at)
        });
    }

    /// Former settings, oldest first, and at the end those in force.
    pub(super) fn settings_history(&self, core: &Core) -> Vec<SettingsRevision> {
        history(core.config(), &self.settings)
    }

    /// # Errors
    /// Some members are too old. Those that do not know that settings can change would store the old ones with the next
    /// configuration. Those that do not know the settings of the history would keep more or less of it than the others.
    pub(crate) fn may_change_settings(&self, wanted: &Settings, core: &Core) -> Result<(), Refused> {
        let version = core.config().entry_version;
        let history = |settings: &Settings| (settings.history_changes, settings.history_bytes);
        let because = if version < ENTRY_VERSION_OF_SETTINGS {
            "changes of settings"
        } else if version < ENTRY_VERSION_OF_DELETIONS && history(wanted) != history(&self.settings) {
            "settings of the history"
        } else {
            return Ok(());
        };
        Err(Refused::Unavailable { because: self.too_old(because, core).into() })
    }
}

/// The history that `config` has. If a leader of an older version has dropped it, it begins again with the settings in
/// force, whose age is unknown.
fn history(config: &Config, in_force: &Settings) -> Vec<SettingsRevision> {
    match config.settings_history.as_slice() {
        [] => vec![SettingsRevision { settings: in_force.clone(), ..SettingsRevision::default() }],
        known => known.to_vec(),
    }
}

fn idle_heartbeat_interval(settings: &Settings) -> Duration {
    (settings.heartbeat_interval * IDLE_HEARTBEATS).min(settings.election_timeout / IDLE_HEARTBEATS_PER_ELECTION_MIN)
}

pub(crate) fn core_options(settings: &Settings, limits: &Limits) -> Options {
    Options {
        election_timeout: settings.election_timeout,
        heartbeat_interval: settings.heartbeat_interval,
        idle_heartbeat_interval: idle_heartbeat_interval(settings),
        pre_vote: settings.pre_vote,
        check_quorum: settings.check_quorum,
        lease_reads: settings.lease_reads,
        clock_drift_ppm: settings.clock_drift_ppm,
        max_inflight_bytes: settings.max_inflight_bytes,
        max_inflight_messages: limits.inflight_messages_max,
        max_append_bytes: limits.append_bytes_max,
        max_uncommitted_bytes: settings.max_pending_bytes,
        max_pending_reads: limits.read_rounds_max,
        config_length: config_length(settings),
        retain_entries: limits.retain_entries,
        retain_entries_max: limits.retain_entries_max,
        max_chunk_bytes: limits.chunk_bytes_max,
        max_inflight_chunks: limits.chunks_in_flight_max,
        max_snapshot_transfers: limits.snapshot_transfers_max,
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Change, NodeId};

    use super::*;
    use crate::testing::World;
    use crate::{ChangeOutcome, Input};

    const TICKET: ChangeTicket = 5;

    fn slower(world: &mut World, leader: u64) -> Settings {
        let (in_force, _) = world.replica(leader).settings();
        Settings { election_timeout: in_force.election_timeout * 4, max_pending_bytes: 12_345, ..in_force.clone() }
    }

    fn ask(world: &mut World, id: u64, settings: &Settings) {
        let settings = Box::new(settings.clone());
        world.step(id, Input::ChangeSettings { ticket: TICKET, settings, by: "anna".to_owned(), only_if: None });
    }

    fn outcomes(world: &mut World, id: u64) -> Vec<ChangeOutcome> {
        world.node(id).changes.drain(..).map(|(_, outcome)| outcome).collect()
    }

    /// The entries that changed settings, each with the client that requested it.
    fn history(world: &mut World, id: u64) -> Vec<(u64, String)> {
        let config = world.replica(id).core().config();
        config.settings_history.iter().map(|one| (one.index.0, one.by.clone())).collect()
    }

    fn are_everywhere(world: &mut World, settings: &Settings) -> bool {
        (1..=3).all(|id| world.replica(id).settings().0 == settings)
    }

    #[test]
    fn settings_change_everywhere_at_one_entry_and_stay_through_changes_of_members_and_restarts() {
        let (mut world, leader) = World::led();
        let settings = slower(&mut world, leader);
        ask(&mut world, leader, &settings);
        world.settle();
        let [ChangeOutcome::Committed { at }] = outcomes(&mut world, leader)[..] else { panic!("it is committed") };
        assert!(are_everywhere(&mut world, &settings));
        assert_eq!(world.replica(leader).settings().1, at);

        ask(&mut world, leader, &settings);
        world.settle();
        assert_eq!(outcomes(&mut world, leader), [ChangeOutcome::Committed { at }], "nothing had to change");

        let other = leader % 3 + 1;
        let change = Change::Demote { id: NodeId(other) };
        world.step(leader, Input::Change { ticket: TICKET, change, only_if: None });
        world.settle();
        assert!(matches!(outcomes(&mut world, leader)[..], [ChangeOutcome::Committed { .. }]));
        for id in 1..=3 {
            world.kill(id);
            world.start(id);
        }
        assert!(are_everywhere(&mut world, &settings), "the next configuration is stored with them, too");
        // The first configuration has no history of settings, like one that an older version has written.
        let expected = [(0, String::new()), (at.index.0, "anna".to_owned())];
        assert!((1..=3).all(|id| history(&mut world, id) == expected));
        let known = &world.replica(leader).core().config().settings_history;
        assert_eq!((known[0].settings.max_pending_bytes, &known[1].settings), (64 << 20, &settings));
    }

    /// The leader also asserts that each entry is as long as the core has counted it.
    #[test]
    fn the_last_changes_are_remembered_with_what_was_before_them() {
        let (mut world, leader) = World::led();
        let in_force = world.replica(leader).settings().0.clone();
        let changes = SETTINGS_HISTORY_MAX as u64 + 3;
        for number in 1..=changes {
            let settings = Settings { max_value_size: number, ..in_force.clone() };
            ask(&mut world, leader, &settings);
            world.settle();
        }
        let config = world.replica(leader % 3 + 1).core().config().clone();
        let sizes: Vec<u64> = config.settings_history.iter().map(|one| one.settings.max_value_size).collect();
        assert_eq!(sizes, (4..=changes).collect::<Vec<_>>());
        assert_eq!(config.settings_history.last().map(|one| one.index), Some(world.replica(leader).settings().1.index));
    }

    /// R74, also after a restart of the node that has appended the entry.
    #[test]
    fn settings_are_no_longer_in_force_when_their_entry_is_truncated() {
        for restarts in [false, true] {
            let (mut world, leader) = World::led();
            let (before, after) = (world.replica(leader).settings().0.clone(), slower(&mut world, leader));
            world.cut_off(leader);
            ask(&mut world, leader, &after);
            world.settle();
            assert_eq!(world.replica(leader).settings().0, &after, "in force as soon as it is appended");
            if restarts {
                world.kill(leader);
                world.start(leader);
                assert_eq!(world.replica(leader).settings().0, &after);
            }
            world.pass(Duration::from_secs(5));
            let next = world.elect();
            assert_ne!(next, leader);
            world.put(next, "k", "v");
            world.heal();
            world.pass(Duration::from_secs(5));
            world.assert_all_equal();
            assert!(are_everywhere(&mut world, &before), "restarts: {restarts}");
            assert_eq!(history(&mut world, leader), [], "the history has lost the entry, too");
        }
    }

    #[test]
    fn heartbeats_come_as_often_as_before_until_the_slower_pace_is_committed() {
        let (mut world, leader) = World::led();
        let in_force = world.replica(leader).settings().0.clone();
        let rare = Settings { heartbeat_interval: in_force.heartbeat_interval * 3, ..in_force.clone() };
        let known = KnownSettings { known: vec![(Arc::default(), in_force.clone())], arrived: Vec::new() };
        let interval = |known: &KnownSettings| known.options(&rare, &Limits::default()).heartbeat_interval;
        assert_eq!(interval(&known), in_force.heartbeat_interval);
        assert_eq!(interval(&KnownSettings::default()), rare.heartbeat_interval);
    }
}
