//! The log of a running node, read through its connection as if its files were on a disk here. So all code that finds
//! earlier states in a directory also finds them in a running cluster.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use raftctl_client::{Client, ClientError};
use raftctl_inspect::log::Source;
use raftctl_kv::api::{FilePart, SNAPSHOT_PART_BYTES_MAX};
use raftctl_raft::NodeId;
use raftctl_storage::disk::{Disk, DiskFile};
use tokio::runtime::Runtime;

/// Name under which the data directory of the node appears.
const DATA: &str = "data";

/// Names of its files and directories.
const CONTENT: [&str; 3] = ["hard_state", "log", "snapshots"];

/// Bytes that are read at least, and where a file was not read before: enough for most headers.
const FIRST_PART_BYTES: usize = 16 * 1024;

/// The files of one node. Clones share the connection.
#[derive(Clone)]
pub struct RemoteLog {
    connection: Arc<Mutex<Connection>>,
    /// Lengths of the files that were listed last.
    lengths: Arc<Mutex<BTreeMap<String, u64>>>,
    node: NodeId,
    timeout: Duration,
}

struct Connection {
    runtime: Runtime,
    client: Client,
}

/// A file, with the part of it that was read last: snapshots are read in small pieces.
struct RemoteFile {
    log: RemoteLog,
    name: String,
    part: Mutex<(u64, Bytes)>,
}

impl RemoteLog {
    /// Takes a client, and the runtime on which it was started.
    pub fn new(runtime: Runtime, client: Client, node: NodeId, timeout: Duration) -> RemoteLog {
        let connection = Arc::new(Mutex::new(Connection { runtime, client }));
        RemoteLog { connection, lengths: Arc::default(), node, timeout }
    }

    /// The files of another node of the same cluster.
    pub fn of(&self, node: NodeId) -> RemoteLog {
        RemoteLog { node, lengths: Arc::default(), ..self.clone() }
    }

    /// The log, for everything that reads one.
    pub fn source(&self, name: &str) -> Source {
        let mut source = Source::on(Arc::new(self.clone()), DATA);
        source.node = Some(name.to_owned());
        source
    }

    /// Runs a request of another kind on the same connection.
    pub fn with_client<T>(&self, work: impl AsyncFnOnce(&mut Client) -> T) -> T {
        let mut connection = self.connection.lock().expect("no holder of this lock panics");
        let Connection { runtime, client } = &mut *connection;
        runtime.block_on(work(client))
    }

    /// Ends the connection; nothing can be read after that.
    pub fn close(self) {
        let Some(connection) = Arc::into_inner(self.connection) else { return };
        let Connection { runtime, client } = connection.into_inner().expect("no holder of this lock panics");
        runtime.block_on(client.close());
    }

    /// Asks for a part of a file, or of the list of a directory.
    ///
    /// # Errors
    /// See `Client::file_part`.
    pub fn part(&self, name: &str, offset: u64, length: usize) -> Result<Bytes, ClientError> {
        let length = u32::try_from(length).unwrap_or(u32::MAX).min(SNAPSHOT_PART_BYTES_MAX);
        let part = FilePart { name: name.to_owned(), offset, length };
        self.with_client(async |client| client.file_part(self.node, part, self.timeout).await)
    }

    /// The names of the files in `log` or `snapshots`. Notes their lengths.
    fn files(&self, folder: &str) -> io::Result<Vec<String>> {
        let mut text = Vec::new();
        loop {
            let part = self.part(folder, text.len() as u64, usize::MAX).map_err(io::Error::other)?;
            text.extend_from_slice(&part);
            if part.len() < SNAPSHOT_PART_BYTES_MAX as usize {
                break;
            }
        }
        let text = String::from_utf8(text).map_err(io::Error::other)?;
        let mut lengths = self.lengths.lock().expect("no holder of this lock panics");
        let file = |line: &str| {
            let (name, length) = line.split_once(' ')?;
            lengths.insert(format!("{folder}/{name}"), length.parse().ok()?);
            Some(name.to_owned())
        };
        text.lines().map(file).collect::<Option<_>>().ok_or_else(|| io::ErrorKind::InvalidData.into())
    }

    fn length_of(&self, name: &str) -> io::Result<u64> {
        if CONTENT.contains(&name) {
            return self.part(name, 0, usize::MAX).map(|content| content.len() as u64).map_err(io::Error::other);
        }
        let lengths = self.lengths.lock().expect("no holder of this lock panics");
        lengths.get(name).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

/// The name that the node knows for a path here.
fn name_of(path: &Path) -> io::Result<String> {
    let inside = path.strip_prefix(DATA).map_err(|_| io::ErrorKind::NotFound)?;
    Ok(inside.to_string_lossy().into_owned())
}

impl fmt::Debug for RemoteLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RemoteLog").field("node", &self.node).finish_non_exhaustive()
    }
}

impl fmt::Debug for RemoteFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RemoteFile").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Disk for RemoteLog {
    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        match name_of(directory)?.as_str() {
            "" => Ok(CONTENT.map(str::to_owned).to_vec()),
            folder @ ("log" | "snapshots") => self.files(folder),
            _ => Err(io::ErrorKind::NotFound.into()),
        }
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let name = name_of(path)?;
        // The node would refuse any other file, and the client would repeat the request until its timeout.
        if !CONTENT.iter().any(|known| Path::new(&name).starts_with(known)) {
            return Err(io::ErrorKind::NotFound.into());
        }
        Ok(Arc::new(RemoteFile { log: self.clone(), name, part: Mutex::default() }))
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        Ok(name_of(path).is_ok_and(|name| name.is_empty() || CONTENT.contains(&name.as_str())))
    }

    fn is_read_only(&self) -> bool {
        true
    }
}

fn read_only<T>() -> io::Result<T> {
    Err(io::ErrorKind::ReadOnlyFilesystem.into())
}

impl DiskFile for RemoteFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut part = self.part.lock().expect("no holder of this lock panics");
        let mut have = 0;
        while have < buffer.len() {
            let at = offset + have as u64;
            let is_next = part.0 + part.1.len() as u64 == at && !part.1.is_empty();
            if is_next || at < part.0 || at > part.0 + part.1.len() as u64 || part.1.is_empty() {
                // Who goes on reading reads to the end.
                let wanted = if is_next { usize::MAX } else { FIRST_PART_BYTES.max(buffer.len() - have) };
                *part = (at, self.log.part(&self.name, at, wanted).map_err(io::Error::other)?);
            }
            let start = usize::try_from(at - part.0).expect("it is within the part");
            let bytes = &part.1[start..];
            let length = bytes.len().min(buffer.len() - have);
            if length == 0 {
                break;
            }
            buffer[have..have + length].copy_from_slice(&bytes[..length]);
            have += length;
        }
        Ok(have)
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        read_only()
    }

    fn sync(&self) -> io::Result<()> {
        read_only()
    }

    fn length_bytes(&self) -> io::Result<u64> {
        self.log.length_of(&self.name)
    }
}
