//! raftctl: run, operate, break and explain Raft clusters from a terminal.
//!
//! Later versions keep what the manual and its examples use:
//!
//! | module | use it to |
//! | --- | --- |
//! | [`client`] | read, write, watch and lock keys in a running cluster |
//! | [`state_machine`] | describe writes and transactions, and read their outcomes |
//! | [`api`] | describe reads and watches, and read their answers |
//! | [`inspect`] | read the logs and snapshots on a node's disk |
//! | [`program`] | replicate a state machine of your own |
//! | [`sim`] | explore all states of a small cluster |

#![forbid(unsafe_code)]

// The examples stand here because only this package can compile code that names `raftctl`.

/// Options of reads, and what nodes answer.
///
/// ```no_run
/// use std::time::Duration;
///
/// use raftctl::api::{Consistency, Keys};
/// use raftctl::client::{Client, Watcher};
/// use raftctl::raft::Index;
///
/// /// Prints a key, and then the names of the keys below `app/` that change after this revision.
/// async fn follow(client: &mut Client, after: Index) -> Result<(), Box<dyn std::error::Error>> {
///     let read = client.get("app/mode", Consistency::Linearizable, Index(0), Duration::from_secs(10)).await?;
///     println!("{:?}", read.item);
///     let mut watcher = Watcher::new(Keys::Prefix(b"app/".to_vec()), after, true);
///     loop {
///         for change in client.changes(&mut watcher).await? {
///             println!("revision {}: {}", change.revision, change.key.escape_ascii());
///         }
///     }
/// }
/// ```
#[doc(inline)]
pub use raftctl_client::api;

/// Writes, transactions and their outcomes.
///
/// This transaction moves 30 between two counters, unless another client has changed the first since revision 7.
/// [`Client::write`](client::Client::write) sends it.
///
/// ```
/// use raftctl::state_machine::{Command, Condition, Operation, Step, Test, Transaction, Update};
///
/// let add = |key: &str, by| Step::Write(Command { key: key.into(), operation: Operation::Incr { by } });
/// let update = Update::Transaction(Transaction {
///     conditions: vec![Condition { key: b"from".to_vec(), test: Test::Revision(7) }],
///     then: vec![add("from", -30), add("to", 30)],
///     otherwise: Vec::new(),
/// });
/// ```
#[doc(inline)]
pub use raftctl_client::state_machine;

/// Reads the files of nodes, without a running cluster.
///
/// ```no_run
/// use raftctl::inspect::log::Source;
///
/// for entry in Source::at("demo/nodes/n1").entries()? {
///     match entry {
///         Ok(entry) => println!("{} {:?}", entry.header.id, entry.decode()),
///         Err(damage) => eprintln!("{damage}"),
///     }
/// }
/// # Ok::<(), raftctl::inspect::log::WalkError>(())
/// ```
pub mod inspect {
    /// The entries of a log.
    pub mod log {
        pub use raftctl_inspect::log::{Entries, Source, StoredEntry};
        pub use raftctl_storage::reader::WalkError;
    }
}

/// Reads, writes, watches and locks keys in a running cluster.
///
/// A program that needs only the client depends on the crate `raftctl-client`, which compiles much less.
///
/// Write a key exactly once, and read it back:
///
/// ```no_run
/// # use std::time::Duration;
/// # use raftctl::{api::Consistency, client::*, state_machine::*};
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let mut client = Client::connect("demo/client", &["127.0.0.1:7101"], Duration::from_secs(10)).await?;
/// let put = Command { key: b"colour".to_vec(), operation: Operation::Put { value: b"green".to_vec() } };
/// let written = client.write(&Update::Command(put), Duration::from_secs(10)).await?;
/// let read = client.get("colour", Consistency::Stale, written.revision, Duration::from_secs(10)).await?;
/// assert!(read.item.is_some(), "a read as of the revision of the write sees it");
/// # Ok(())
/// # }
/// ```
///
/// Work under a lock. Its lease is only renewed while `held` or `lost` is awaited:
///
/// ```no_run
/// # use raftctl::client::{ClientOptions, Lock, LockError, LockOptions};
/// # async fn example(options: ClientOptions) -> Result<(), LockError> {
/// let mut lock = Lock::queue(options, &LockOptions::new("backup")).await?;
/// lock.held().await?;
/// println!("send this token with each request that needs the lock: {}", lock.token());
/// tokio::select! {
///     lost = lock.lost() => return Err(lost),
///     () = async { /* the work */ } => {}
/// }
/// lock.release().await
/// # }
/// ```
pub mod client {
    pub use raftctl_client::{
        Answered, Client, ClientError, ClientOptions, ConnectError, Endpoint, IdentifyError, Identity, Index, Lock,
        LockError, LockOptions, Read, Watcher, Written, api, identify, state_machine,
    };
}

/// A program of your own in Rust, of which raftctl keeps a copy on each node.
///
/// Implement [`Program`](program::Program), and give it to [`main`](program::main): that is a whole raftctl, whose nodes run
/// your program in their own process. `examples/bank.rs`, which `cargo run --example bank -- cluster up` starts:
///
/// ```no_run
#[doc = include_str!("../examples/bank.rs")]
/// ```
pub mod program {
    pub use raftctl_cli::main_with as main;
    pub use raftctl_node::rust_program::{Call, Error, Program};
}

/// The types of Raft that the client uses.
pub mod raft {
    pub use raftctl_raft::Index;
}

/// Simulations.
pub mod sim {
    /// Visits every state of a small cluster, as `examples/explore.rs` does.
    pub mod explore {
        pub use raftctl_simulator::sim::explore::{Bounds, Mishap, Report, Verdict, explore};
    }
}

/// What a client needs for a connection.
pub mod transport {
    pub use raftctl_transport::Identity;
}
