//! Snapshots in a script's world: taking them, and the worker that stores and installs those that leaders send.
//!
//! A snapshot here has metadata, but no bytes. Its file becomes durable independently of the numbered writes, as on a
//! real disk. A crash keeps the stored chunks, and loses a request to install.

use std::sync::Arc;

use raftctl_raft::{ChunkToStore, Config, Core, Index, LogId, NodeId, SnapshotId, SnapshotMeta};

use super::CommandFault;
use super::command::Arguments;
use super::show::TraceLine;
use super::world::ScriptedCluster;

/// Size of a snapshot unless the script says otherwise, in bytes.
pub(super) const SNAPSHOT_BYTES: u64 = 1_000;

/// State of a node's worker, with its open work.
#[derive(Clone, Debug, Default)]
pub(super) struct Worker {
    /// Work waits until the script orders it.
    pub waits: bool,
    /// Number of snapshots taken so far, which makes their digests different.
    pub taken: u64,
    /// The file that is being received, and its number of stored bytes.
    pub partial: Option<(SnapshotId, u64)>,
    store: Option<ChunkToStore>,
    install: Option<SnapshotMeta>,
}

impl Worker {
    /// The node has crashed, so its open work is lost.
    pub(super) fn crash(&mut self) {
        (self.store, self.install) = (None, None);
    }
}

/// `snapshot n1 [at=5] [size=1000]`: takes a durable snapshot of the node's state at entry 5, or of its present state.
pub(super) fn take(world: &mut ScriptedCluster, arguments: &mut Arguments) -> Result<(), CommandFault> {
    let id = arguments.take_node()?;
    let at = arguments.take_number("at")?;
    let size_bytes = arguments.take_number("size")?.unwrap_or(SNAPSHOT_BYTES).max(1);
    let core = world.core(id)?;
    let index = at.map_or(core.applied_index(), Index);
    if at.is_none() && index <= core.snapshot().map_or(Index(0), |newest| newest.last.index) {
        world.trace.push(TraceLine::plain(format!("{id} has nothing new to take")));
        return Ok(());
    }
    let wrong = || CommandFault::NotA { wanted: "an entry that is applied and kept", word: index.to_string() };
    let term = core.term_at(index).filter(|_| index <= core.applied_index() && index > Index(0)).ok_or_else(wrong)?;
    let (config_index, config) = config_at(world, id, index);
    let log_bytes = world.core(id)?.log_bytes(index);
    let worker = &mut world.node_mut(id)?.worker;
    worker.taken += 1;
    let digest = id.0 << 8 | worker.taken;
    let last = LogId { term, index };
    let meta = SnapshotMeta { last, config, config_index, size_bytes, digest, link: 0, log_bytes };
    let disk = &mut world.node_mut(id)?.disk;
    if disk.snapshot.as_ref().is_none_or(|newest| newest.last.index < index) {
        disk.snapshot = Some(meta.clone());
    }
    world.input(id, |core, now| core.snapshot_taken(now, meta))
}

/// The configuration in force at `index` of a node's log. It may come from the snapshot before the log.
fn config_at(world: &ScriptedCluster, id: NodeId, index: Index) -> (Index, Arc<Config>) {
    let core = world.core(id).expect("its index was just looked up");
    let in_log = (core.first().0..=index.0).rev().map(Index).find_map(|index| {
        let id = LogId { term: core.term_at(index)?, index };
        world.config_of(id).map(|config| (index, config))
    });
    let before = || core.snapshot().map(|snapshot| (snapshot.config_index, snapshot.config.clone()));
    in_log.or_else(before).expect("a log begins with a configuration, or after a snapshot")
}

/// `worker off|auto [n1 …]`: chunks and snapshots wait for the script, or are processed at once. `worker n1 [fail]`:
/// completes the waiting work, or lets it fail.
pub(super) fn work(world: &mut ScriptedCluster, arguments: &mut Arguments) -> Result<(), CommandFault> {
    let auto = arguments.take_flag("auto");
    if auto || arguments.take_flag("off") {
        let named = arguments.take_nodes();
        let ids = if named.is_empty() { world.nodes.keys().copied().collect() } else { named };
        for id in ids {
            let node = world.node_mut(id)?;
            node.worker.waits = !auto;
            if auto && node.core.is_some() {
                finish(world, id, true)?;
            }
        }
        return Ok(());
    }
    let id = arguments.take_node()?;
    let succeeds = !arguments.take_flag("fail");
    finish(world, id, succeeds)
}

fn finish(world: &mut ScriptedCluster, id: NodeId, succeeds: bool) -> Result<(), CommandFault> {
    let worker = &mut world.node_mut(id)?.worker;
    if let Some(chunk) = worker.store.take() {
        let snapshot = chunk.meta.id();
        let stored = succeeds.then(|| worker.add(&chunk));
        world.input(id, |core, _| core.chunk_stored(snapshot, stored))?;
    } else if let Some(meta) = worker.install.take() {
        if succeeds {
            world.node_mut(id)?.keep(meta);
            world.input(id, |core, now| core.snapshot_installed(now))?;
        } else {
            world.input(id, |core, _| core.install_failed())?;
        }
    }
    Ok(())
}

impl Worker {
    /// Adds a chunk to the file, and returns the number of stored bytes. A file of another snapshot is dropped.
    fn add(&mut self, chunk: &ChunkToStore) -> u64 {
        let id = chunk.meta.id();
        let (_, stored) = self.partial.filter(|(partial, _)| *partial == id).unwrap_or((id, 0));
        assert!(chunk.offset <= stored, "no hole is left in a file");
        let stored = stored.max(chunk.offset + u64::from(chunk.length));
        self.partial = Some((id, stored));
        stored
    }
}

impl ScriptedCluster {
    /// A snapshot that some node holds.
    pub(super) fn snapshot(&self, id: SnapshotId) -> Option<SnapshotMeta> {
        let mut held = self.nodes.values().filter_map(|node| node.disk.snapshot.as_ref());
        held.find(|meta| meta.id() == id).cloned()
    }
}

impl super::world::ScriptedNode {
    /// A chunk that the core wants stored.
    pub(super) fn store_chunk(&mut self, chunk: ChunkToStore, trace: &mut Vec<TraceLine>) {
        if self.worker.waits {
            let end = chunk.offset + u64::from(chunk.length);
            let what = format!("{} is to store {} bytes {}..{end}", self.id, chunk.meta.id(), chunk.offset);
            trace.push(TraceLine::plain(what));
            self.worker.store = Some(chunk);
            return;
        }
        let stored = self.worker.add(&chunk);
        self.running().chunk_stored(chunk.meta.id(), Some(stored));
    }

    /// A whole snapshot that the core wants installed.
    pub(super) fn install(&mut self, meta: SnapshotMeta, trace: &mut Vec<TraceLine>) {
        if self.worker.waits {
            trace.push(TraceLine::plain(format!("{} is to install {}", self.id, meta.id())));
            self.worker.install = Some(meta);
            return;
        }
        self.keep(meta);
        let now = self.clock;
        self.running().snapshot_installed(now);
    }

    /// A received file is complete, and becomes a snapshot of the node.
    fn keep(&mut self, meta: SnapshotMeta) {
        self.worker.partial = None;
        if self.disk.snapshot.as_ref().is_none_or(|newest| newest.last.index < meta.last.index) {
            self.disk.snapshot = Some(meta);
        }
    }

    fn running(&mut self) -> &mut Core {
        self.core.as_mut().expect("a core that drained is up")
    }
}
