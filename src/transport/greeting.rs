//! The hello between two nodes: what a node says of itself, and whether it accepts what the other one says.

use raftctl_kv::api::previous_release::VERSION;
use raftctl_kv::codec::frame::{ConnectionKind, Hello, MESSAGES_VERSION, MESSAGES_VERSION_MIN, PROTOCOL_VERSION};
use raftctl_raft::{NodeId, Registration};
use tokio::sync::watch;

use crate::shared::Shared;

/// The hello that this node sends for a connection of this kind. For a peer, `registered` is the newest start of it
/// that is known to be committed.
pub(crate) fn hello_to(shared: &Shared, registered: Registration, kind: ConnectionKind) -> Hello {
    Hello {
        version: PROTOCOL_VERSION,
        kind,
        messages: MESSAGES_VERSION,
        cluster: shared.cluster,
        node: shared.local,
        storage: shared.storage,
        speaks: shared.speaks,
        advertised: shared.advertised.clone(),
        lineage: shared.lineage.lock().expect("no holder of this lock panics").clone(),
        client_url: shared.client_url.clone(),
        registered,
    }
}

/// Checks that the sender of a hello runs a release that works with this one. The error follows the sender's name.
pub(crate) fn check_version(hello: &Hello) -> Result<(), String> {
    if hello.version != PROTOCOL_VERSION {
        return Err(format!("speaks protocol {}, and this side {PROTOCOL_VERSION}", hello.version));
    }
    if hello.messages < MESSAGES_VERSION_MIN {
        let own = env!("CARGO_PKG_VERSION");
        return Err(format!(
            "runs a raftctl older than {VERSION}, which does not work with {own}; upgrade it to {VERSION} first"
        ));
    }
    Ok(())
}

/// Checks the hello of `peer`; the error is the reason in words. `PeerSlot::objection` checks its start later.
pub(crate) fn judge_hello(shared: &Shared, peer: NodeId, hello: &Hello) -> Result<(), String> {
    let name = || shared.roster().get(peer).map_or_else(|| peer.numbered(), |slot| slot.name());
    check_version(hello).map_err(|because| format!("{} {because}", name()))?;
    if hello.cluster != shared.cluster {
        return Err(format!("{} belongs to cluster {}, this node to {}", name(), hello.cluster, shared.cluster));
    }
    if hello.node != peer {
        return Err(format!("the certificate is of {}, the hello of {}", peer.numbered(), hello.node.numbered()));
    }
    let entry_version = *shared.entry_version.borrow();
    if hello.speaks < entry_version {
        return Err(too_old(&name(), hello, entry_version));
    }
    if hello.lineage.ids.is_empty() {
        return Err(format!("{} names no start of its data directory", name()));
    }
    Ok(())
}

/// Returns when the log may have entries that the sender does not understand; with their version.
pub(crate) async fn outgrown(hello: &Hello, entry_version: &mut watch::Receiver<u16>) -> u16 {
    let found = entry_version.wait_for(|version| hello.speaks < *version).await.map(|version| *version);
    match found {
        Ok(version) => version,
        Err(_) => core::future::pending().await,
    }
}

/// The reason in words for users of both nodes.
pub(crate) fn too_old(name: &str, hello: &Hello, entry_version: u16) -> String {
    let speaks = hello.speaks;
    format!(
        "{name} runs an older version of raftctl, which would misread the log: it understands entries up to version \
         {speaks}, and the log has version {entry_version}; start {name} with the newer raftctl"
    )
}
