//! Deletes the secrets of a removed node that does not run, because it was down at its removal or got no answer then.

use std::io;
use std::path::Path;

use raftctl_inspect::stored_state;
use raftctl_node::surplus_keys::{FormerMember, give_up, has_secrets};

/// `was_removed`: the cluster has reported the removal. Otherwise, the node may only have been set aside.
///
/// # Errors
/// The node's settings cannot be read, or a file cannot be deleted.
pub fn give_up_keys(dir: &Path, was_removed: bool) -> io::Result<()> {
    if !has_secrets(dir) {
        return Ok(());
    }
    let config = stored_state::read(dir).config.map(|(_, config)| config);
    let node = FormerMember { dir, config: config.as_ref(), is_committed: false, was_removed };
    // The caller may be inside a runtime, which cannot run another one.
    let ask = || tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(give_up(node));
    std::thread::scope(|scope| {
        let asking = std::thread::Builder::new().spawn_scoped(scope, ask)?;
        asking.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)).map(drop)
    })
}
