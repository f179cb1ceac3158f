//! The events that this library reports while it works on a cluster. The caller decides which of them the user sees.

use std::io;
use std::path::Path;

use super::local::LocalNode;

/// The caller's function for events.
pub type OnProgress<'a> = &'a dyn Fn(Progress<'_>);

/// One event.
#[derive(Clone, Copy, Debug)]
pub enum Progress<'a> {
    /// These nodes are being started. An event for each of them follows, and then `StartFinished`.
    Starting(&'a [LocalNode]),
    Started(&'a str),
    /// Another command has started the node at the same time.
    AlreadyRunning(&'a str),
    /// The cluster has removed the node, so the node's process has exited.
    Removed(&'a str),
    /// The start is finished, or has failed.
    StartFinished,
    /// The note that keeps the supervisor from restarting the node could not be written.
    MayRestart {
        node: &'a str,
        error: &'a io::Error,
    },
    /// `killed`: the node did not stop in time.
    Stopped {
        node: &'a str,
        killed: bool,
    },
    /// The node in this directory did not stop in time and was killed.
    Killed(&'a Path),
    Signalling {
        node: &'a str,
        pid: u32,
    },
    /// All nodes are down; `ran`: at least one of them was running.
    ClusterStopped {
        cluster: &'a str,
        ran: bool,
    },
    ClusterRemoved(&'a str),
    /// A removed node had a link to this path, which stays.
    LinkTargetKept(&'a Path),
    /// This name was only a link to the directory of another cluster, which stays.
    LinkRemoved {
        name: &'a str,
        cluster: &'a str,
    },
    /// A node that its cluster has removed is down. `data`: its directory, unless that was deleted.
    Retired {
        node: &'a str,
        data: Option<&'a Path>,
    },
    /// The directory of an earlier node with this name was renamed.
    Renamed {
        node: &'a str,
        to: &'a Path,
    },
    /// The work waits because another command restarts nodes of the cluster.
    WaitingForRestart {
        cluster: &'a str,
        /// That command, such as `process 7`.
        holder: &'a str,
    },
    /// A rolling restart skips this node, which is no longer a member.
    NotRestarted(&'a str),
    /// `from` has transferred its leadership to `leader`.
    LeaderChanged {
        from: &'a str,
        leader: &'a str,
    },
    /// The cluster accepts writes, and its nodes are connected. `is_complete`: the user has stopped none of them.
    Ready {
        cluster: &'a str,
        leader: &'a str,
        is_complete: bool,
    },
    /// A new node has joined, and has its final role.
    Joined {
        node: &'a str,
        votes: bool,
    },
}
