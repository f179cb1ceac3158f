//! Ends a command in a node's container before it takes the memory that the node needs.
//!
//! `kubectl exec` and `docker exec` share the container's memory limit. Near that limit the node refuses writes, and at
//! the limit the kernel kills it. No command knows its need in advance, because that depends on the data in the logs.

use std::time::Duration;

use raftctl_diagnostic::{Code, Failure};
use raftctl_system::memory::{MemoryLimit, MemoryLimits, MemoryUse};
use raftctl_system::process::runs_own_program;

use crate::Context;
use crate::base::threads;

const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// Memory that a command may allocate between two checks.
const STEP_BYTES: u64 = 16 << 20;

/// Growth that is always allowed, so that `status` and deletions still work beside a node that is short of memory.
/// It includes the pages of the program itself, of which a debug build has many more.
const SMALL_BYTES: u64 = if raftctl_system::IS_DEBUG_BUILD { 48 << 20 } else { 24 << 20 };

/// The node's largest reserve with default settings.
const RESERVE_BYTES_MAX: u64 = 96 << 20;

/// Watches this process until it ends, if it runs in the container of a node.
///
/// # Errors
/// The system provides no thread.
pub fn start(context: &Context) -> Result<(), Failure> {
    let limits = MemoryLimits::of_this_process();
    let initial = limits.look();
    let is_beside_node = || context.environment.node.contains_key("RAFTCTL_NODE_NAME") || runs_own_program(1);
    if initial.limits.is_empty() || std::process::id() == 1 || !is_beside_node() {
        return Ok(());
    }
    let (initial_bytes, printer) = (initial.resident_bytes, context.with(context.global.clone()).printer);
    let watch = move || {
        loop {
            std::thread::sleep(CHECK_INTERVAL);
            if let Some(limit) = endangered(&limits.look(), initial_bytes) {
                let failure =
                    Failure::new(Code::CommandMemory, "the command was stopped to protect the node in this container")
                        .cause(format!("both share their memory, and only {limit}"))
                        .also("if the command writes keys or files, it may have written only a part of them")
                        .fix("raise the limit, or run it outside the container: docs/operate/kubernetes.md");
                printer.failure(&failure);
                std::process::exit(i32::from(failure.exit.code()));
            }
        }
    };
    threads::start::<()>(watch).map(drop)
}

/// The limit whose reserve a growing command is about to use.
fn endangered(memory: &MemoryUse, initial_bytes: u64) -> Option<&MemoryLimit> {
    let has_grown = memory.resident_bytes > initial_bytes + SMALL_BYTES;
    let is_short = |limit: &&MemoryLimit| limit.free_bytes() < limit.spare_bytes().min(RESERVE_BYTES_MAX) + STEP_BYTES;
    memory.limits.iter().find(is_short).filter(|_| has_grown)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_stopped(own_mib: u64, used_mib: u64) -> bool {
        let limits = vec![MemoryLimit::new(400 << 20, used_mib << 20, "the pod allows")];
        endangered(&MemoryUse { resident_bytes: own_mib << 20, limits }, 10 << 20).is_some()
    }

    #[test]
    fn only_a_large_command_is_stopped_and_before_the_node_refuses_writes() {
        assert!(!is_stopped(70, 320));
        assert!(is_stopped(90, 340), "the node refuses writes from 350 MiB on");
        assert!(!is_stopped(15, 390));
    }
}
