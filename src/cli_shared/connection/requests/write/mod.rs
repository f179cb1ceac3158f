//! The arguments of writes: for `raftctl submit`, for the lines that it reads, and for `raftctl shell`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use raftctl_kv::state_machine::LeaseId;

use crate::base::arguments;
use crate::base::facts;
use crate::connection::store;

pub mod one;
pub mod parse;
pub mod ranges;
mod receipt;
pub mod settle;

#[derive(Clone, Debug, clap::Subcommand)]
pub enum Operation {
    /// Set a key
    Put(PutArgs),
    /// Delete a key, a prefix or a range
    Delete(DeleteArgs),
    /// Append to a value
    Append(AppendArgs),
    /// Increment a number
    Incr(IncrArgs),
    /// Set a key if a condition holds (compare and set)
    Cas(CasArgs),
    /// Run several operations atomically, optionally with conditions
    Txn(TxnArgs),
    /// Set or remove the TTL of a key
    Lease(LeaseArgs),
}

/// Options that all writes have.
#[derive(Clone, Debug, clap::Args)]
pub struct WriteOptions {
    /// Read key and value as base64
    #[arg(long)]
    pub base64: bool,

    /// Print the time of each stage of the write
    #[arg(long)]
    pub receipt: bool,

    /// Send it to this node only, instead of following the leader
    #[arg(long, value_name = "NODE", value_parser = arguments::node_name,
        add = facts::Offer::Nodes)]
    pub node: Option<String>,
}

/// A value on the command line or from a file.
#[derive(Clone, Debug, clap::Args)]
pub struct ValueArgs {
    /// Value; `-` has no special meaning
    #[arg(value_name = "VALUE", required_unless_present = "file", allow_negative_numbers = true)]
    pub value: Option<OsString>,

    /// Read the value from this file, byte for byte; `-` is stdin
    #[arg(short, long, value_name = "FILE", conflicts_with = "value", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl submit put colour green
  raftctl submit put photo -f photo.jpg
  raftctl submit put worker/7 alive --ttl 30s
  raftctl submit put worker/7 alive --lease \"$LEASE\"    with an ID from `raftctl leases grant`
  raftctl submit put -- --help 'a key that looks like a flag'")]
pub struct PutArgs {
    /// Key to set
    #[arg(value_name = "KEY", allow_negative_numbers = true, add = facts::Offer::Keys)]
    pub key: OsString,

    #[command(flatten)]
    pub value: ValueArgs,

    /// TTL: delete the key after this time, unless it is written or leased again
    #[arg(long, value_name = "DURATION", value_parser = arguments::ttl)]
    pub ttl: Option<Duration>,

    /// Delete the key when this lease expires or is revoked (see `raftctl leases`)
    #[arg(long, value_name = "ID", value_parser = store::lease_id, conflicts_with = "ttl")]
    pub lease: Option<LeaseId>,

    #[command(flatten)]
    pub options: WriteOptions,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(group = clap::ArgGroup::new("keys").required(true).multiple(true).args(["key", "prefix", "from", "to", "all"]))]
#[command(after_help = "\
Examples:
  raftctl submit delete colour
  raftctl submit delete --prefix user/
  raftctl submit delete --prefix user/ --dry-run      count the keys, delete nothing
  raftctl submit delete --from log/2025 --to log/2026

All keys are deleted at one revision, or none.")]
pub struct DeleteArgs {
    /// Key to delete
    #[arg(value_name = "KEY", allow_negative_numbers = true, add = facts::Offer::Keys,
        conflicts_with_all = ["prefix", "from", "to", "all"])]
    pub key: Option<OsString>,

    /// Delete all keys with this prefix
    #[arg(long, value_name = "PREFIX", allow_hyphen_values = true, conflicts_with_all = ["from", "to", "all"])]
    pub prefix: Option<OsString>,

    // After an unset variable, an option must not become the key: a hyphen sorts before almost every key.
    /// Delete all keys from this one on; for one that begins with a hyphen, write --from=KEY
    #[arg(long, value_name = "KEY", allow_negative_numbers = true, conflicts_with = "all")]
    pub from: Option<OsString>,

    /// Delete all keys before this one
    #[arg(long, value_name = "KEY", allow_hyphen_values = true, conflicts_with = "all")]
    pub to: Option<OsString>,

    /// Delete every key
    #[arg(long)]
    pub all: bool,

    /// Print how many keys would be deleted, and delete nothing
    #[arg(long)]
    pub dry_run: bool,

    #[command(flatten)]
    pub options: WriteOptions,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl submit append journal 'one more line,'")]
pub struct AppendArgs {
    /// Key to append to
    #[arg(value_name = "KEY", allow_negative_numbers = true, add = facts::Offer::Keys)]
    pub key: OsString,

    #[command(flatten)]
    pub value: ValueArgs,

    #[command(flatten)]
    pub options: WriteOptions,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl submit incr visits
  raftctl submit incr balance -5")]
pub struct IncrArgs {
    /// Key to increment
    #[arg(value_name = "KEY", allow_negative_numbers = true, add = facts::Offer::Keys)]
    pub key: OsString,

    /// Number to add; may be negative
    #[arg(value_name = "N", default_value_t = 1, allow_negative_numbers = true)]
    pub by: i64,

    #[command(flatten)]
    pub options: WriteOptions,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(group = clap::ArgGroup::new("condition").required(true).args(["expect", "absent", "revision"]))]
#[command(after_help = "\
Examples:
  raftctl submit cas colour blue --expect green
  raftctl submit cas lock mine --absent
  raftctl submit cas colour red --revision 42")]
pub struct CasArgs {
    /// Key to set
    #[arg(value_name = "KEY", allow_negative_numbers = true, add = facts::Offer::Keys)]
    pub key: OsString,

    #[command(flatten)]
    pub value: ValueArgs,

    /// Set only if the current value is this one
    #[arg(long, value_name = "OLD", allow_hyphen_values = true)]
    pub expect: Option<OsString>,

    /// Set only if the key does not exist
    #[arg(long)]
    pub absent: bool,

    /// Set only if the key was last changed at this revision
    #[arg(long, value_name = "REVISION")]
    pub revision: Option<u64>,

    /// TTL: delete the key after this time, unless it is written or leased again
    #[arg(long, value_name = "DURATION", value_parser = arguments::ttl)]
    pub ttl: Option<Duration>,

    #[command(flatten)]
    pub options: WriteOptions,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl submit txn -f move.yaml
  echo '{\"if\":[{\"key\":\"a\",\"value\":\"1\"}],\"then\":[{\"op\":\"put\",\"key\":\"b\",\"value\":\"2\"}]}' | raftctl submit txn -f -

A file in YAML or JSON:
  # `then` runs if all of these hold, otherwise `else`
  if:
    # also: revision, version, exists
    - { key: from, value: \"100\" }
  then:
    - { op: put, key: from, value: \"70\" }
    # also: delete, append, get, lease (ttl_ms)
    - { op: incr, key: to, by: 30 }
  else:
    - { op: get, key: from }

All writes of a branch get the same revision. Exits with 5 if a condition does not hold and there is no `else`.")]
pub struct TxnArgs {
    /// Read the transaction from this file; `-` is stdin
    #[arg(short, long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,

    #[command(flatten)]
    pub options: WriteOptions,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl submit lease worker/7 30s
  raftctl submit lease lock 30s --revision 42    renew a lock if it is still held
  raftctl submit lease worker/7 off              never expire

The value and revision of the key do not change.")]
pub struct LeaseArgs {
    /// Key to expire
    #[arg(value_name = "KEY", allow_negative_numbers = true, add = facts::Offer::Keys)]
    pub key: OsString,

    /// TTL: the time until the key expires; `off` to never expire
    #[arg(value_name = "DURATION", value_parser = arguments::lease)]
    pub ttl: arguments::Lease,

    /// Only if the key was last changed at this revision
    #[arg(long, value_name = "REVISION")]
    pub revision: Option<u64>,

    #[command(flatten)]
    pub options: WriteOptions,
}
