//! Which process may speak for a peer. If the peer's data directory was copied, two processes have its certificate.
//!
//! A start is one run of a node on its data directory, and has a storage id of its own. The configuration registers one
//! start of each member. Two rules decide:
//!
//! - A process speaks for the peer only if its start is the registered one or a later one of the same directory (R116).
//! - A process of another start replaces the connected one only if that one no longer answers (R118).

use core::time::Duration;

use bytes::Bytes;
use quinn::{Connection, ConnectionError};
use raftctl_kv::codec::frame::{ConnectionKind, FRAME_LENGTH_BYTES, Hello};
use raftctl_raft::{LineageStatus, NodeId, Registration, Rules, StorageId};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::TransportEvent;
use crate::close::{CloseCode, REPLACED, close, is_code};
use crate::peer::{Link, PeerSlot};
use crate::probe;
use crate::shared::Shared;

/// Time that the process at the end of the present connection has to answer when another start of the same directory
/// connects, and the interval between two checks for the answer.
const ANSWER_TIME_MAX: Duration = Duration::from_millis(500);
const ANSWER_CHECK_INTERVAL: Duration = Duration::from_millis(2);

/// The registered start of a peer's directory: as the configuration has it, and the newest one that the peer itself has
/// proved.
pub(crate) struct RegisteredStart(watch::Sender<[Registration; 2]>);

/// Why a process may not speak for the peer, for the close of its connection.
pub(crate) struct Objection {
    code: CloseCode,
    because: String,
}

impl RegisteredStart {
    pub(crate) fn of(configured: Registration) -> RegisteredStart {
        RegisteredStart(watch::Sender::new([configured, Registration::default()]))
    }

    pub(crate) fn set(&self, configured: Registration) {
        self.0.send_if_modified(|now| core::mem::replace(&mut now[0], configured) != configured);
    }

    pub(crate) fn learn(&self, shown: Registration) {
        self.0.send_if_modified(|[_, known]| {
            let is_newer = shown.at > known.at;
            if is_newer {
                *known = shown;
            }
            is_newer
        });
    }

    /// The newest one that is committed; zero if none is known.
    pub(crate) fn committed(&self) -> Registration {
        let committed = self.0.borrow().into_iter().filter(|one| one.is_committed);
        committed.max_by_key(|one| one.at).unwrap_or_default()
    }

    /// Receives each later change.
    pub(crate) fn changes(&self) -> watch::Receiver<[Registration; 2]> {
        self.0.subscribe()
    }

    /// Why the sender of this hello may not speak for the peer with this name; none when it may.
    pub(crate) fn objection(&self, hello: &Hello, name: &str) -> Option<Objection> {
        let statuses = self.0.borrow().map(|registered| hello.lineage.standing(registered, Rules::sound()));
        if statuses.contains(&LineageStatus::Outdated) {
            let because = format!("another copy of {name}'s directory has taken its place");
            return Some(Objection { code: CloseCode::Outdated, because });
        }
        let because = || format!("another copy of {name}'s directory is registered");
        let is_open = statuses.contains(&LineageStatus::Open);
        is_open.then(|| Objection { code: CloseCode::Copied, because: because() })
    }
}

/// The start of the peer's directory.
pub(crate) fn start_of(hello: &Hello) -> StorageId {
    hello.lineage.current().unwrap_or(hello.storage)
}

/// Closes the connection with a copy of the peer's directory that may not speak for the peer.
pub(crate) async fn refuse_copy(
    shared: &Shared,
    peer: NodeId,
    (connection, hello): (&Connection, &Hello),
    Objection { code, because }: &Objection,
) {
    close(connection, *code, because);
    if hello.kind == ConnectionKind::Consensus {
        let (address, is_outdated) = (connection.remote_address(), *code == CloseCode::Outdated);
        shared.report(TransportEvent::CopyRefused { peer, address, is_outdated }).await;
    }
}

/// Closes the current connection, because its start may not speak for the peer any more; returns the reason. Usually
/// the peer was restarted, and this node learns of the new start before it notices the end of the old process. If the
/// old process still answers, it runs on a copy of the directory.
pub(crate) async fn close_replaced(
    shared: &Shared,
    peer: NodeId,
    (connection, hello): (&Connection, &Hello),
    objection: Objection,
) -> String {
    if answers(connection).await {
        refuse_copy(shared, peer, (connection, hello), &objection).await;
        return objection.because;
    }
    close(connection, objection.code, &objection.because);
    "its process was restarted".to_owned()
}

/// Whether `link` may replace the current connection, which is with another start of the peer's directory. If not,
/// closes `link`.
pub(crate) async fn may_replace(
    shared: &Shared,
    slot: &PeerSlot,
    (connection, hello): (&Connection, &Hello),
    link: &Link,
) -> bool {
    let objection = slot.objection(&link.hello);
    if link.hello.kind != ConnectionKind::Consensus {
        let is_right = objection.is_none() && slot.is_connected_with(start_of(&link.hello));
        if !is_right {
            close(&link.connection, CloseCode::Replaced, REPLACED);
        }
        return is_right;
    }
    if objection.is_none() {
        slot.learn(&link.hello);
        if let Some(objection) = slot.objection(hello) {
            close_replaced(shared, slot.id, (connection, hello), objection).await;
            return true;
        }
    }
    let objection = match objection {
        None if answers(connection).await => {
            let because = format!("{} is connected from {} already", slot.name(), connection.remote_address());
            Some(Objection { code: CloseCode::Copied, because })
        }
        objection => objection,
    };
    if let Some(objection) = &objection {
        refuse_copy(shared, slot.id, (&link.connection, &link.hello), objection).await;
    }
    objection.is_none()
}

/// Whether the process at the other end still runs. It must acknowledge twice: the first acknowledgement may have been
/// under way when the process ended.
async fn answers(connection: &Connection) -> bool {
    acknowledges(connection).await && acknowledges(connection).await
}

async fn acknowledges(connection: &Connection) -> bool {
    let acknowledged = connection.stats().frame_rx.acks;
    // An empty frame has no meaning, but the other side has to acknowledge it.
    if connection.send_datagram(Bytes::from_static(&[0; FRAME_LENGTH_BYTES])).is_err() {
        return connection.close_reason().is_none();
    }
    let answer = async {
        while connection.stats().frame_rx.acks == acknowledged {
            sleep(ANSWER_CHECK_INTERVAL).await;
        }
    };
    tokio::select! {
        _ = connection.closed() => false,
        () = probe::until_gone_soon(connection) => false,
        answered = timeout(ANSWER_TIME_MAX, answer) => answered.is_ok(),
    }
}

/// The reason if the other side closed the connection because a copy of this node's directory speaks for this node. The
/// first value says whether the copy has taken this node's place for good.
pub(crate) fn says_copied(error: &ConnectionError) -> Option<(bool, String)> {
    let ConnectionError::ApplicationClosed(close) = error else { return None };
    let is = |code| is_code(close, code);
    let because = || String::from_utf8_lossy(&close.reason).into_owned();
    (is(CloseCode::Outdated) || is(CloseCode::Copied)).then(|| (is(CloseCode::Outdated), because()))
}
