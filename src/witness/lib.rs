//! The witness of two nodes, a small object outside the cluster: reads it, swaps it, and tests whether its store is to
//! be trusted. `raft/witness.rs` decides what to write (R141–R146).

#![forbid(unsafe_code)]

use core::time::Duration;
use std::time::SystemTime;

use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_objects::object::CloudObject;
use raftctl_objects::{ObjectVersion, StoreError, within};
use raftctl_raft::{ClusterId, WitnessAnswer, WitnessDefect, WitnessRequest, WitnessState};

mod address;
mod contents;
mod directory;
mod etcd;
mod marker;
#[cfg(test)]
mod mock_s3;
mod race;

pub use address::{WitnessAddress, WitnessAddressError};
pub use race::{WitnessTest, failover_time};

use address::Place;
use directory::Directory;
use etcd::Etcd;

/// Time after which a request has failed. The object may still change later.
pub const ANSWER_TIME_MAX: Duration = Duration::from_secs(10);

/// Time that a swap, which is a read and a write, usually takes at most in a store that is accepted. The rest of
/// `ANSWER_TIME_MAX` is for bad days, and for attempts that the store asks to repeat.
const SWAP_TIME_MAX: Duration = Duration::from_secs(3);

/// Least pause before a check that a client asks for, so that clients cannot overload the store.
pub const CHECK_PAUSE_MIN: Duration = Duration::from_secs(1);

/// Maximum number of bytes that are read of an object. A witness has 300.
const TEXT_BYTES_MAX: u64 = 4 * 1024;

/// Number of attempts to close a witness to which a node writes.
const CLOSE_ATTEMPTS_MAX: u32 = 3;

/// Number of writers in a race, and of requests to a directory at the same time.
const WRITERS: usize = 4;

/// What went wrong with the witness at `address`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the witness {address} {cause}")]
pub struct WitnessError {
    pub address: String,
    pub cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Cause {
    #[error("does not answer: {0}")]
    Unreachable(String),
    #[error("cannot be used: {0}")]
    Unusable(String),
    #[error("refuses access: {0}")]
    Refused(String),
    /// The cluster had a witness there. To take that for a new one would forget who has gone on alone.
    #[error("is gone")]
    Absent,
    #[error("belongs to another cluster, {0}")]
    Taken(String),
    #[error("cannot be read: {0}")]
    Unreadable(String),
    #[error("cannot be trusted: {0}")]
    Untrustworthy(String),
    /// This machine does not find what the leader has written at the same address.
    #[error("is a different location on the leader's machine")]
    NotShared,
    #[error("{0}")]
    Defect(WitnessDefect),
    /// A cause that the store has recognised, with the step that removes it.
    #[error("cannot be used: {because}")]
    Misconfigured { because: String, fix: String },
}

impl From<StoreError> for Cause {
    fn from(error: StoreError) -> Cause {
        match error {
            StoreError::Unreachable(because) => Cause::Unreachable(because),
            StoreError::Unusable(because) => Cause::Unusable(because),
            StoreError::Refused(because) => Cause::Refused(because),
            StoreError::Unreadable(because) => Cause::Unreadable(because),
            StoreError::Untrustworthy(because) => Cause::Untrustworthy(because),
            StoreError::Misconfigured { because, fix } => Cause::Misconfigured { because, fix },
        }
    }
}

impl WitnessError {
    /// What a user can do next.
    pub fn fix(&self) -> Advice {
        match &self.cause {
            Cause::Unreachable(_) => {
                "check that this machine reaches it, and whether its address must begin with https:// or etcds://".into()
            },
            Cause::Unusable(_) => "check the address, and the log of the store".into(),
            Cause::Refused(_) => {
                "give raftctl an account that may read, write and remove the object, and others beside it".into()
            }
            Cause::Absent => self.create_again("check that the share is mounted, and that the parent directory exists. If the object was removed, start both nodes"),
            Cause::NotShared => "mount the same share at this path on both machines, and repeat the command".into(),
            Cause::Defect(WitnessDefect::Closed) => self.create_again(
                "keep the nodes of this cluster stopped, and use the recovered one. If the recovery was only a rehearsal, \
                 start both nodes",
            ),
            Cause::Defect(WitnessDefect::EntryMissing(_) | WitnessDefect::EntriesLost) => self.create_again(
                "acknowledged writes may be lost. If a node was restored from an image or has lost the end of its log, keep \
                 the newest copy of its directory, and check your data. If a copy of this cluster runs elsewhere, stop it. \
                 Both nodes must run",
            ),
            Cause::Defect(WitnessDefect::OtherObject) => self.create_again(
                "check that the share is mounted, and that no copy of this cluster uses it. Otherwise start both nodes",
            ),
            Cause::Defect(_) => self.create_again(
                "check that both machines mount the same share. Start both nodes: one may have writes that the other lacks",
            ),
            Cause::Misconfigured { fix, .. } => fix.as_str().into(),
            Cause::Taken(_) => "give each cluster its own address; remove the object only if no node of that cluster \
                will ever run again".into(),
            Cause::Unreadable(_) => self.create_again(
                "never use a copy of the object: it may not say which node has continued alone. If its format is \
                 newer, upgrade raftctl. Otherwise start both nodes",
            ),
            Cause::Untrustworthy(_) => "use a store whose conditional writes are atomic: MinIO, a key in another cluster, or a directory on NFS".into(),
        }
    }

    fn create_again(&self, first: &str) -> Advice {
        let command = raftctl("config set").with(format_args!("'witness={}'", self.address.replace('\'', "'\\''")));
        (format!("{first}; then `"), command, "` creates a new witness").into()
    }
}

/// The addresses that already get secrets of a node.
#[derive(Clone, Debug, Default)]
pub struct TrustedStores {
    /// `backup.to` in its own settings.
    pub backup: Option<String>,
    /// The witness that it had read before its start; empty if there is none. An upgrade must not cut it off from that.
    pub used_witness: String,
}

/// The witness of one cluster.
#[derive(Clone, Debug)]
pub struct WitnessStore {
    address: WitnessAddress,
    cluster: ClusterId,
    store: Store,
}

impl WitnessStore {
    /// Prepares access to the object, without a request.
    ///
    /// # Errors
    /// A file that the address names cannot be read.
    pub fn open(address: &WitnessAddress, cluster: ClusterId) -> Result<WitnessStore, WitnessError> {
        let store = match &address.place {
            Place::Directory(path) => Ok(Store::Directory(Directory::new(path))),
            Place::Cloud(place) => CloudObject::open(place).map(Store::Cloud).map_err(Cause::from),
            Place::Etcd(place) => Etcd::open(place, cluster).map(Store::Etcd),
        };
        let store = store.map_err(|cause| WitnessError { address: address.to_string(), cause })?;
        Ok(WitnessStore { address: address.clone(), cluster, store })
    }

    /// `open` for a node. Any admin can name a witness, so its secrets go only where the operator of its machine allows.
    ///
    /// # Errors
    /// As `open`; or a server that only an admin has named would get the node's tokens.
    pub fn open_on_node(
        address: &WitnessAddress,
        cluster: ClusterId,
        trusted: &TrustedStores,
    ) -> Result<WitnessStore, WitnessError> {
        if let Place::Cloud(place) = &address.place {
            let own = trusted.backup.as_deref().and_then(|own| raftctl_objects::place::Place::parse(own).ok());
            let checked = place.check_recipient(own.as_ref());
            checked.map_err(|error| WitnessError { address: address.to_string(), cause: error.into() })?;
        }
        let mut opened = WitnessStore::open(address, cluster)?;
        if let Store::Etcd(etcd) = &mut opened.store {
            etcd.recipient = Some(address.to_string()).filter(|address| *address != trusted.used_witness);
        }
        Ok(opened)
    }

    /// Waits for a login that needs a person, which may take longer than a request may.
    ///
    /// # Errors
    /// The login has failed.
    pub async fn log_in(&self) -> Result<(), WitnessError> {
        let Store::Cloud(bucket) = &self.store else { return Ok(()) };
        bucket.log_in().await.map_err(|error| self.error(error.into()))
    }

    /// Carries out a request of the core, within `ANSWER_TIME_MAX`.
    ///
    /// # Errors
    /// For the core, an error means the same as `WitnessAnswer::Failed`: the object may have changed, or still change.
    pub async fn carry_out(&self, request: WitnessRequest) -> Result<WitnessAnswer, WitnessError> {
        within(ANSWER_TIME_MAX, self.answer(request)).await.map_err(|cause| self.error(cause))
    }

    async fn answer(&self, request: WitnessRequest) -> Result<WitnessAnswer, Cause> {
        let found = self.store.read(NO_SUFFIX).await?.ok_or(Cause::Absent)?;
        let mut state = contents::decode(self.cluster, &found.text)?;
        let answer = state.carry_out(request);
        if answer != WitnessAnswer::Swapped {
            return Ok(answer);
        }
        let text = contents::encode(self.cluster, &state);
        match self.store.swap(NO_SUFFIX, Some(&found.mark), &text).await? {
            true => Ok(WitnessAnswer::Swapped),
            false => Ok(WitnessAnswer::Failed),
        }
    }

    /// Tests whether the store is to be trusted, with objects beside that of the cluster, which it removes.
    ///
    /// # Errors
    /// Several writers could replace the same version, or the store did not answer.
    pub async fn test(&self) -> Result<WitnessTest, WitnessError> {
        self.log_in().await?;
        let suffix = format!("-test-{:08x}", rand::random::<u32>());
        race::test(&self.store, &suffix).await.map_err(|cause| self.error(cause))
    }

    /// Checks that `create` may replace what is at the address, and returns it if it is a witness of this cluster.
    /// `is_present`: the configuration names this address, so an object that cannot be read is a damaged witness.
    ///
    /// # Errors
    /// Another cluster or program uses the address, or the store did not answer.
    pub async fn replaceable(&self, is_present: bool) -> Result<Option<WitnessState>, WitnessError> {
        self.log_in().await?;
        let found = within(ANSWER_TIME_MAX, self.find()).await.map_err(|cause| self.error(cause))?;
        match found.map(|found| contents::decode(self.cluster, &found.text)) {
            None => Ok(None),
            Some(Err(Cause::Unreadable(_))) if is_present => Ok(None),
            Some(Err(Cause::Unreadable(because))) => Err(self.error(Cause::Misconfigured {
                because: format!("another object is there, which is not a witness: {because}"),
                fix: "choose an address that nothing else uses".to_owned(),
            })),
            Some(decoded) => decoded.map(Some).map_err(|cause| self.error(cause)),
        }
    }

    /// Makes the object for a cluster that has no witness now, after `replaceable`. The version begins with the time, so
    /// that earlier versions of raftctl take the object for a newer one (R146).
    ///
    /// # Errors
    /// Another cluster uses the address, or the store did not answer.
    pub async fn create(&self, first: WitnessState) -> Result<(), WitnessError> {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let create = async {
            let found = self.find().await?;
            let replaced = match found.as_ref().map(|found| contents::decode(self.cluster, &found.text)) {
                None | Some(Err(Cause::Unreadable(_))) => None,
                Some(decoded) => Some(decoded?),
            };
            let version =
                replaced.map_or(0, |old| old.version + 1).max(u64::try_from(now.as_millis()).unwrap_or_default());
            let text = contents::encode(self.cluster, &WitnessState { version, ..first });
            let is_written = self.store.swap(NO_SUFFIX, found.as_ref().map(|found| found.mark.as_str()), &text).await?;
            is_written.then_some(()).ok_or_else(|| Cause::Unusable("something else has just written to it".to_owned()))
        };
        within(ANSWER_TIME_MAX, create).await.map_err(|cause| self.error(cause))
    }

    /// What is at the address. The directory may be missing, too.
    async fn find(&self) -> Result<Option<ObjectVersion>, Cause> {
        match self.store.read(NO_SUFFIX).await {
            Err(Cause::Absent) => Ok(None),
            found => found,
        }
    }

    /// Closes the witness, so that no node of its cluster goes on alone again (R153).
    ///
    /// # Errors
    /// It is not known to be closed.
    pub async fn close(&self) -> Result<(), WitnessError> {
        for _ in 0..CLOSE_ATTEMPTS_MAX {
            let WitnessAnswer::Holds(state) = self.carry_out(WitnessRequest::Read).await? else { continue };
            if state.is_closed()
                || self.carry_out(WitnessRequest::Swap(state.closed())).await? == WitnessAnswer::Swapped
            {
                return Ok(());
            }
        }
        Err(self.error(Cause::Unusable("a node that is still running keeps writing to it".to_owned())))
    }

    pub fn address(&self) -> &WitnessAddress {
        &self.address
    }

    /// Whether the object is on this machine, as far as that can be seen. Then it is gone together with the node here.
    pub fn is_on_this_machine(&self) -> bool {
        self.address.is_on_this_machine()
    }

    fn error(&self, cause: Cause) -> WitnessError {
        WitnessError { address: self.address.to_string(), cause }
    }
}

/// The suffix of the name of the cluster's own object. Other suffixes name objects beside it.
const NO_SUFFIX: &str = "";

#[derive(Clone, Debug)]
enum Store {
    Directory(Directory),
    Cloud(CloudObject),
    Etcd(Etcd),
}

impl Store {
    async fn read(&self, suffix: &str) -> Result<Option<ObjectVersion>, Cause> {
        match self {
            Store::Directory(directory) => directory.read(suffix).await,
            Store::Cloud(bucket) => Ok(bucket.read(suffix).await?),
            Store::Etcd(cluster) => cluster.read(suffix).await,
        }
    }

    /// Writes `text` if the object still has the version `old`, or does not exist if that is none. Returns whether it
    /// did. An answer means that the text is durable.
    async fn swap(&self, suffix: &str, old: Option<&str>, text: &str) -> Result<bool, Cause> {
        match self {
            Store::Directory(directory) => directory.swap(suffix, old, text).await,
            Store::Cloud(bucket) => Ok(bucket.swap(suffix, old, text).await?),
            Store::Etcd(cluster) => cluster.swap(suffix, old, text).await,
        }
    }

    async fn remove(&self, suffix: &str) -> Result<(), Cause> {
        match self {
            Store::Directory(directory) => directory.remove(suffix).await,
            Store::Cloud(bucket) => Ok(bucket.remove(suffix).await?),
            Store::Etcd(cluster) => cluster.remove(suffix).await,
        }
    }
}

#[cfg(test)]
mod store_tests;
#[cfg(test)]
mod tests;
