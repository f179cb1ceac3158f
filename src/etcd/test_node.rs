//! A cluster of one node in the process of a test, for the tests of the service that asks its event loop.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{Sender, channel};
use std::thread::JoinHandle;
use std::{io, thread};

use raftctl_kv::codec::Settings;
use raftctl_observe::Level;
use raftctl_raft::{ClusterId, Config, ENTRY_VERSION_NEWEST, Member, NodeId, StorageId};
use raftctl_storage::SyncMode;
use raftctl_storage::bootstrap::{Bootstrap, bootstrap};
use raftctl_storage::layout::{NodeFile, StorageSection, identity_dir};
use raftctl_transport::identity::Authority;
use tempfile::TempDir;
use tokio::sync::mpsc;

use raftctl_node::{EtcdSetup, NodeOptions, Supervision, run};

const CLUSTER: ClusterId = ClusterId(7);
const NODE: NodeId = NodeId(1);
const LOOPBACK: &str = "127.0.0.1";

thread_local! {
    /// Receives what the node of this thread gives its etcd service.
    static SETUP: RefCell<Option<Sender<EtcdSetup>>> = const { RefCell::new(None) };
}

/// A running node, until this is dropped.
pub struct TestNode {
    shutdown: mpsc::Sender<()>,
    thread: Option<JoinHandle<()>>,
    _directory: TempDir,
}

impl TestNode {
    /// Starts a node. The test itself is its etcd service.
    pub fn start() -> (TestNode, EtcdSetup) {
        let directory = tempfile::tempdir().expect("a directory can be made");
        create_files(directory.path());
        let options = NodeOptions {
            dir: directory.path().to_owned(),
            supervision: Supervision::None,
            echo: false,
            log_level: Level::Info,
            speaks: ENTRY_VERSION_NEWEST,
            program: None,
            secret: None,
            shared_port: None,
            make_process: |command| Command::new(command),
        };
        let ((shutdown, ends), (sender, setups)) = (mpsc::channel(1), channel());
        let thread = thread::spawn(move || {
            SETUP.set(Some(sender));
            run(&options, hand_over, Some(ends)).expect("it runs until it is told to stop");
        });
        let setup = setups.recv().expect("the node starts");
        (TestNode { shutdown, thread: Some(thread), _directory: directory }, setup)
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        // An error means that the node has failed already.
        let _ = self.shutdown.try_send(());
        let ended = self.thread.take().expect("a node ends once").join();
        assert!(ended.is_ok() || thread::panicking(), "the node has failed");
    }
}

fn hand_over(setup: EtcdSetup) -> io::Result<()> {
    let test = SETUP.take().expect("a node starts its service once");
    test.send(setup).map_err(|_| io::Error::other("the test has ended"))
}

fn create_files(directory: &Path) {
    let (name, address) = ("n1".to_owned(), format!("{LOOPBACK}:0"));
    let storage = StorageId(1);
    let member = Member { id: NODE, name: name.clone(), address: address.clone(), storage };
    let (config, settings) = (Config::of(vec![member], Vec::new()), Settings::default());
    let founding = Bootstrap { cluster_id: CLUSTER, node: NODE, storage, config, settings, wall_ms: 0 };
    bootstrap(directory, &founding).expect("data can be founded");
    let authority = Authority::create("test", CLUSTER).expect("an authority can be made");
    let identity = authority.issue_node(NODE, &[LOOPBACK.to_owned()]).expect("a node can be issued");
    identity.save(&identity_dir(directory)).expect("an identity can be saved");
    let file = NodeFile {
        cluster: "test".to_owned(),
        cluster_id: CLUSTER,
        id: NODE,
        name,
        listen: address.clone(),
        advertise: address.clone(),
        http: None,
        etcd: address.parse().ok(),
        peers: BTreeMap::new(),
        storage: StorageSection { sync: SyncMode::None, ..StorageSection::default() },
    };
    file.write(directory).expect("node.yaml can be written");
}
