//! Encodes and decodes log entries, the replicated state, and everything that nodes send to each other and to clients.
//! A node passes on received bytes as they are and never encodes them again, so fields that a newer version has added
//! survive in an older node.
//!
//! `storage` encodes the rest of its files: the hard state, and the headers and markers of segments and snapshots.
//!
//! Begin with `record`, the format of a log entry, and `entry`, which decodes its payload.

mod applying;
pub mod batch;
pub mod bolt;
pub mod changes;
pub mod checks;
pub mod client;
pub mod contacts;
mod convert;
pub mod entry;
pub mod etcd_backup;
pub mod etcd_log;
pub mod frame;
pub mod join;
mod messages;
pub mod peer;
mod program;
pub mod record;
pub mod recovered;
pub mod segment;
pub mod sessions;
pub mod settings;
pub mod snapshot;
pub mod text;
pub mod token;
mod users;

pub use applying::apply_entry;
pub use batch::WriteBatch;
pub use entry::{Entry, EntryError, decode_entry};
pub use peer::PeerMessage;
pub use record::{Kind, RECORD_HEADER_BYTES, RecordError, RecordHeader, append_record};
pub use recovered::{DirectoryMeta, Loaded, Recovered};
pub use settings::Settings;
