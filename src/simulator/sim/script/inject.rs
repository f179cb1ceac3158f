//! `inject n2->n1 t3 KIND …`: a hand-made message, for cases that a correct sender never causes.
//!
//! | Kind | Arguments |
//! | --- | --- |
//! | `vote` | `asked=3 last=2@1 [pre] [force]` |
//! | `append` | `prev=1@1 [entries=2@2,3@2] [commit=1]` |
//! | `ack` | `index=5` |
//! | `reject` | `rejected=5 hint=3@2` |
//! | `heartbeat` | `[commit=1] [read=0] [void=0]` |
//! | `heartbeat-reply` | `last=5 [commit=5] [read=0]`; without `commit=`, the commit index is `last` |
//! | `timeout-now` | `last=5@2 [order=1]` |
//! | `snapshot` | `last=5@2 [voters=n1,n2] [learners=n3] [config=1] [size=1000] [digest=1] [offset=0] [length=…]` |
//! | `snapshot-next` · `snapshot-ack` · `snapshot-fail` | `last=5@2 [offset=0]`, `next=500` or `index=5`, `[size=1000] [digest=1]` |
//!
//! A log id such as `3@2` is index 3 of term 2. Messages of a leader and answers to it carry the progress epoch in
//! which the leader tracks the other node. `generation=` sets another one.

use raftctl_raft::message::{
    Append, AppendOutcome, AppendReply, Heartbeat, HeartbeatReply, Message, Snapshot, SnapshotOutcome, SnapshotReply,
    TimeoutNow, VoteRequest,
};
use raftctl_raft::{Config, EntriesMeta, Envelope, Index, LogId, NodeId, SnapshotId, SnapshotMeta, Term};

use super::CommandFault;
use super::command::{Arguments, log_id, node, number};
use super::snapshots::SNAPSHOT_BYTES;
use super::world::ScriptedCluster;

/// Encoded length, in bytes, of an entry that exists only in a hand-made message.
const FORGED_LENGTH: u32 = 100;

/// Builds the message that the arguments describe. Its new entries become known to the world.
pub(super) fn build(world: &mut ScriptedCluster, mut arguments: Arguments) -> Result<Envelope, CommandFault> {
    let (from, to) = arguments.take_link()?;
    let term = arguments.take("a term like t3")?;
    let term = Term(number(term.strip_prefix('t').unwrap_or(&term))?);
    let kind = arguments.take("a kind of message")?;
    let to_storage = world.node(to)?.storage;
    let tracking = |leader: NodeId, peer: NodeId| {
        let core = world.nodes.get(&leader)?.core.as_ref()?;
        core.peers().find(|status| status.id == peer).map(|status| status.epoch)
    };
    let epoch = match arguments.take_number("generation")? {
        Some(epoch) => u32::try_from(epoch).unwrap_or(u32::MAX),
        None => tracking(to, from).or_else(|| tracking(from, to)).unwrap_or(0),
    };
    let message = message(world, epoch, &kind, &mut arguments)?;
    arguments.finish()?;
    Ok(Envelope { from, to, to_storage, term, message })
}

fn message(
    world: &mut ScriptedCluster,
    epoch: u32,
    kind: &str,
    arguments: &mut Arguments,
) -> Result<Message, CommandFault> {
    Ok(match kind {
        "vote" => Message::Vote(VoteRequest {
            pre: arguments.take_flag("pre"),
            force: arguments.take_flag("force"),
            asked: Term(require(arguments.take_number("asked")?, "asked=")?),
            last: id(arguments, "last", "last=")?,
            nonce: 0,
        }),
        "append" => {
            let prev = id(arguments, "prev", "prev=")?;
            let entries = entries(world, prev, arguments.take_value("entries"))?;
            let commit = Index(arguments.take_number("commit")?.unwrap_or(0));
            Message::Append(Append { prev, entries, commit, epoch, commit_only: false })
        }
        "ack" => {
            let index = Index(require(arguments.take_number("index")?, "index=")?);
            Message::AppendReply(AppendReply { epoch, outcome: AppendOutcome::Ack { index } })
        }
        "reject" => {
            let rejected = Index(require(arguments.take_number("rejected")?, "rejected=")?);
            let outcome = AppendOutcome::Reject { rejected, hint: id(arguments, "hint", "hint=")? };
            Message::AppendReply(AppendReply { epoch, outcome })
        }
        "heartbeat" => Message::Heartbeat(Heartbeat {
            commit: Index(arguments.take_number("commit")?.unwrap_or(0)),
            read_seq: arguments.take_number("read")?.unwrap_or(0),
            epoch,
            timeout_now_cancelled: small(arguments, "void", 0)?,
        }),
        "heartbeat-reply" => {
            let last = Index(require(arguments.take_number("last")?, "last=")?);
            let commit = arguments.take_number("commit")?.map_or(last, Index);
            Message::HeartbeatReply(HeartbeatReply {
                read_seq: arguments.take_number("read")?.unwrap_or(0),
                epoch,
                last,
                commit,
            })
        }
        "timeout-now" => Message::TimeoutNow(TimeoutNow {
            last: id(arguments, "last", "last=")?,
            order: small(arguments, "order", 1)?,
        }),
        "snapshot" => Message::Snapshot(chunk(world, arguments, epoch)?),
        "snapshot-next" | "snapshot-ack" | "snapshot-fail" => {
            let outcome = match kind {
                "snapshot-next" => SnapshotOutcome::Next { offset: require(arguments.take_number("next")?, "next=")? },
                "snapshot-ack" => {
                    SnapshotOutcome::Installed { index: Index(require(arguments.take_number("index")?, "index=")?) }
                }
                _ => SnapshotOutcome::Failed,
            };
            let snapshot = snapshot_id(arguments)?;
            let offset = arguments.take_number("offset")?.unwrap_or(0);
            Message::SnapshotReply(SnapshotReply { snapshot, offset, epoch, outcome })
        }
        _ => return Err(CommandFault::NotA { wanted: "a kind of message", word: kind.to_owned() }),
    })
}

fn snapshot_id(arguments: &mut Arguments) -> Result<SnapshotId, CommandFault> {
    Ok(SnapshotId {
        last: id(arguments, "last", "last=")?,
        size_bytes: arguments.take_number("size")?.unwrap_or(SNAPSHOT_BYTES),
        digest: arguments.take_number("digest")?.unwrap_or(1),
    })
}

/// A chunk of a snapshot, by default the whole file. If no node has taken this snapshot, its metadata are forged: they
/// have the configuration of the first entry, with the voters and learners that the arguments name.
fn chunk(world: &ScriptedCluster, arguments: &mut Arguments, epoch: u32) -> Result<Snapshot, CommandFault> {
    let SnapshotId { last, size_bytes, digest } = snapshot_id(arguments)?;
    let bootstrap = world.config_of(LogId::new(1, 1)).expect("every world begins with entry 1@1");
    let mut config = Config::clone(&bootstrap);
    if let Some(voters) = nodes(arguments, "voters")? {
        config.voters = voters;
        config.learners = nodes(arguments, "learners")?.unwrap_or_default();
    }
    let config_index = Index(arguments.take_number("config")?.unwrap_or(1));
    let log_bytes = last.index.0 * u64::from(FORGED_LENGTH);
    let forged = SnapshotMeta { last, config: config.into(), config_index, size_bytes, digest, link: 0, log_bytes };
    let meta = world.snapshot(forged.id()).unwrap_or(forged);
    let offset = arguments.take_number("offset")?.unwrap_or(0);
    let length = arguments.take_number("length")?.unwrap_or(size_bytes.saturating_sub(offset));
    Ok(Snapshot { meta, offset, length: u32::try_from(length).unwrap_or(u32::MAX), epoch })
}

/// A comma-separated list of nodes.
fn nodes(arguments: &mut Arguments, key: &str) -> Result<Option<Vec<NodeId>>, CommandFault> {
    let Some(list) = arguments.take_value(key) else { return Ok(None) };
    list.split(',').filter(|word| !word.is_empty()).map(node).collect::<Result<_, _>>().map(Some)
}

/// The entries after `prev`, from a comma-separated list of log ids.
fn entries(world: &mut ScriptedCluster, prev: LogId, list: Option<String>) -> Result<EntriesMeta, CommandFault> {
    let mut meta = EntriesMeta::empty(prev.index.next());
    for word in list.iter().flat_map(|list| list.split(',')) {
        let entry = log_id(word)?;
        if entry.index.0 != meta.first.0 + meta.len() {
            return Err(CommandFault::NotA { wanted: "the entry that follows", word: word.to_owned() });
        }
        world.record_entry(entry, FORGED_LENGTH);
        meta.push(entry.term, FORGED_LENGTH, None);
    }
    Ok(meta)
}

fn id(arguments: &mut Arguments, key: &str, wanted: &'static str) -> Result<LogId, CommandFault> {
    log_id(&require(arguments.take_value(key), wanted)?)
}

fn small(arguments: &mut Arguments, key: &str, otherwise: u32) -> Result<u32, CommandFault> {
    Ok(arguments.take_number(key)?.map_or(otherwise, |found| u32::try_from(found).unwrap_or(u32::MAX)))
}

fn require<T>(found: Option<T>, wanted: &'static str) -> Result<T, CommandFault> {
    found.ok_or(CommandFault::Missing { wanted })
}
