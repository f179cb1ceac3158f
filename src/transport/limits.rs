//! The limits of a transport.

use core::time::Duration;

/// Bounds of all queues, connections and waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of messages that wait in one lane to one peer; more are dropped, newest first.
    pub lane_messages_max: usize,
    /// Maximum size of the messages that wait in one lane to one peer, in bytes; a single larger message is let through
    /// when the lane is empty.
    pub lane_bytes_max: usize,
    /// Maximum number of client connections at a time; more are refused.
    pub client_connections_max: usize,
    /// With more client connections, those are closed that were not used for `unused_time_max`.
    pub client_connections_kept: usize,
    pub unused_time_max: Duration,
    /// Maximum number of requests of one client connection that wait for an answer; beyond, the node stops reading from
    /// it.
    pub open_requests_max: usize,
    /// Maximum size of the answers that wait for one client, in bytes. Beyond half of it, or beyond the client's
    /// share of what all clients may leave unread, the node stops reading from the client and refuses its reads. Beyond
    /// all of it, the node closes the connection.
    pub answer_bytes_max: usize,
    /// Longest time for which a client may leave its answers unread; then the node closes the connection.
    pub unread_time_max: Duration,
    /// Time limit for each of these: a handshake, the hello after it, a joiner's request, and sending its answer.
    pub hello_time_max: Duration,
    /// Maximum number of TCP connections before their hello; the oldest makes room for the newest.
    pub tcp_handshakes_max: usize,
    /// Number of further threads that serve TCP clients.
    pub connection_threads: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            lane_messages_max: 4_096,
            lane_bytes_max: 16 << 20,
            client_connections_max: 32_768,
            client_connections_kept: 1_024,
            unused_time_max: Duration::from_secs(30),
            open_requests_max: 4_096,
            answer_bytes_max: 64 << 20,
            unread_time_max: Duration::from_secs(30),
            hello_time_max: Duration::from_secs(5),
            tcp_handshakes_max: 1_024,
            connection_threads: 0,
        }
    }
}
