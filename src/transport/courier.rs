//! Passes requests and answers between a connection thread and the event loop, many at a time. Waking another thread
//! costs a system call, so doing that for each client would cost what the thread is meant to save.

use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::sync::mpsc;

use crate::TransportEvent;
use crate::session::ClientSlot;

/// Maximum number of events that wait on one thread; beyond that, its connections stop reading.
const EVENTS_MAX: usize = 256;

/// The link of one connection thread with the event loop.
#[derive(Clone)]
pub(crate) struct Courier {
    thread: usize,
    events: mpsc::Sender<TransportEvent>,
    /// Each client is in this queue at most once.
    flushes: mpsc::UnboundedSender<Vec<Arc<ClientSlot>>>,
}

impl Courier {
    pub(crate) fn start(thread: usize, runtime: &Handle, event_loop: mpsc::Sender<TransportEvent>) -> Courier {
        let (events, mut arriving) = mpsc::channel(EVENTS_MAX);
        // This task runs after all connections that were ready together with the first one.
        runtime.spawn(async move {
            let mut batch = Vec::new();
            while arriving.recv_many(&mut batch, EVENTS_MAX.min(event_loop.max_capacity())).await > 0 {
                let Ok(places) = event_loop.reserve_many(batch.len()).await else { return };
                places.zip(batch.drain(..)).for_each(|(place, event)| place.send(event));
            }
        });
        let (flushes, mut due) = mpsc::unbounded_channel::<Vec<Arc<ClientSlot>>>();
        runtime.spawn(async move {
            while let Some(clients) = due.recv().await {
                clients.iter().for_each(|client| client.flush());
            }
        });
        Courier { thread, events, flushes }
    }

    /// As `Shared::report`.
    pub(crate) async fn report(&self, event: TransportEvent) {
        let _ = self.events.send(event).await;
    }
}

/// Sends the answers of these clients, each on the thread of its connection, and empties the list.
pub(crate) fn flush(clients: &mut Vec<Arc<ClientSlot>>) {
    while let Some(courier) = clients.iter().find_map(|client| client.courier.clone()) {
        let is_there =
            |client: &mut Arc<ClientSlot>| client.courier.as_ref().is_some_and(|own| own.thread == courier.thread);
        // If the thread has ended, so have its connections.
        let _ = courier.flushes.send(clients.extract_if(.., is_there).collect());
    }
    clients.drain(..).for_each(|client| client.flush());
}
