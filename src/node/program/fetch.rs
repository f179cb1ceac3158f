//! Gets the state of the program from another node. It is part of a snapshot, which this node downloads like a client
//! that makes a backup.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use raftctl_client::{Aim, Client, ClientOptions, Endpoint};
use raftctl_kv::state_machine::ProgramState;
use raftctl_raft::Index;
use raftctl_replica::ProgramFetch;
use raftctl_storage::snapshot_file;
use raftctl_transport::Identity;
use tokio::runtime;

/// Longest wait for one part of the snapshot, and for the other node to take the snapshot.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the last entry that the state covers, and the state. Blocks until the snapshot is downloaded.
pub fn fetch(
    wanted: ProgramFetch,
    endpoint: Endpoint,
    identity: Identity,
    dir: &Path,
) -> Result<(Index, Arc<ProgramState>), String> {
    let path = dir.join("fetched.snap");
    let runtime = runtime::Builder::new_current_thread().enable_all().build().map_err(|error| error.to_string())?;
    let received = runtime.block_on(receive(wanted, endpoint, identity, &path));
    let read = received.and_then(|()| read_state(&path));
    // If this fails, the next start removes the file.
    let _ = fs::remove_file(path);
    read
}

async fn receive(wanted: ProgramFetch, endpoint: Endpoint, identity: Identity, path: &Path) -> Result<(), String> {
    let (cluster, endpoints, pinned) = (identity.cluster(), vec![endpoint], Some(wanted.from));
    let options = ClientOptions { cluster, endpoints, identity, pinned };
    let mut client = Client::start(options).map_err(|error| error.to_string())?;
    let received = receive_from(&mut client, wanted, path).await;
    client.close().await;
    received
}

async fn receive_from(client: &mut Client, wanted: ProgramFetch, path: &Path) -> Result<(), String> {
    let aim = Aim::Node(wanted.from);
    let announced = client.snapshot(wanted.at_least, aim, TIMEOUT).await;
    let (snapshot, _) = announced.map_err(|error| error.to_string())?;
    let mut file = File::create(path).map_err(|error| error.to_string())?;
    let mut offset = 0;
    while offset < snapshot.size_bytes {
        let part = client.snapshot_part(snapshot, offset, aim, TIMEOUT).await;
        let bytes = part.map_err(|error| error.to_string())?;
        file.write_all(&bytes).map_err(|error| error.to_string())?;
        offset += bytes.len() as u64;
    }
    Ok(())
}

fn read_state(path: &Path) -> Result<(Index, Arc<ProgramState>), String> {
    let (_, loaded) = snapshot_file::inspect(path).map_err(|error| error.to_string())?;
    let state = loaded.image.program().ok_or("the snapshot of the other node has no state of the program")?;
    Ok((loaded.meta.last.index, Arc::clone(state)))
}
