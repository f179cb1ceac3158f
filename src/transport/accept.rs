//! Accepts TCP connections up to a bound. The oldest connection makes room for the newest, also when the process has
//! few descriptors left, so idle connections never keep new clients out.

use core::future::Future;
use core::time::Duration;
use std::collections::VecDeque;

use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep;

use crate::open_files::is_reserved;

/// Pause after a connection could not be accepted, as when the process has no descriptor left.
pub(crate) const RETRY_AFTER: Duration = Duration::from_millis(100);

/// Accepts connections until the caller drops this future. Each is served in a task of its own, at most
/// `connections_max` at a time.
pub async fn serve_newest<F>(listener: TcpListener, connections_max: usize, serve: impl Fn(TcpStream) -> F)
where
    F: Future<Output = ()> + Send + 'static,
{
    let (mut tasks, mut open) = (JoinSet::new(), VecDeque::with_capacity(connections_max));
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            sleep(RETRY_AFTER).await;
            continue;
        };
        while tasks.try_join_next().is_some() {}
        open.retain(|connection: &AbortHandle| !connection.is_finished());
        if open.len() == connections_max || is_reserved(&stream) {
            // With no older connection to close, this one is served nevertheless: health checks go on while others use
            // up the descriptors.
            if let Some(oldest) = open.pop_front() {
                oldest.abort();
            }
        }
        open.push_back(tasks.spawn(serve(stream)));
    }
}
