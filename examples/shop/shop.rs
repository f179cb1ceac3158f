//! Takes a lock, adds each number on stdin to a key, and watches that key, while nodes fail.
//!
//! docs/develop/rust.md says how to run it.

use std::cell::RefCell;
use std::fs;
use std::time::{Duration, Instant};

use etcd_client::{
    Certificate, Client, Compare, CompareOp, ConnectOptions, GetOptions, Identity, PutOptions, SortOrder, SortTarget,
    TlsOptions, Txn, TxnOp, TxnOpResponse, WatchOptions,
};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};
use tokio::time::{sleep, timeout};

type Result<T, E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

const ENDPOINTS: [&str; 3] = ["https://127.0.0.1:23791", "https://127.0.0.1:23792", "https://127.0.0.1:23793"];
const STOCK: &str = "shop/stock";
const TIMEOUT: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(200);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let cluster = &Cluster::default();
    let current = cluster.retry(async |client| client.get(STOCK, None).await).await?;
    let revision = current.header().ok_or("the response has no header")?.revision();
    let lease = cluster.retry(async |client| client.lease_grant(60, None).await).await?.id();
    let result = tokio::select! {
        result = watch(cluster, revision) => result,
        result = renew(cluster, lease) => result,
        result = work(cluster, lease) => result,
    };
    if let Err(error) = result {
        eprintln!("{error}");
        std::process::exit(1); // A return would wait for the next line of input.
    }
    Ok(())
}

type Files = [Vec<u8>; 3];

fn read_files() -> Result<Files> {
    Ok([fs::read("app/ca.pem")?, fs::read("app/cert.pem")?, fs::read("app/key.pem")?])
}

/// Ends a long request when the files are renewed, so that its connection closes.
async fn until_renewal<T>(request: impl Future<Output = Result<T>>) -> Result<Option<T>> {
    let used = read_files()?;
    let mut request = std::pin::pin!(request);
    while read_files()? == used {
        if let Ok(result) = timeout(Duration::from_secs(1), &mut request).await {
            return result.map(Some);
        }
    }
    Ok(None)
}

async fn connect([ca, certificate, key]: &Files) -> Result<Client> {
    let tls =
        TlsOptions::new().ca_certificate(Certificate::from_pem(ca)).identity(Identity::from_pem(certificate, key));
    let options = ConnectOptions::new()
        .with_tls(tls)
        .with_connect_timeout(TIMEOUT)
        .with_keep_alive(Duration::from_secs(10), TIMEOUT)
        .with_require_leader(true); // A node without a leader refuses requests, and ends watches.
    Ok(Client::connect(ENDPOINTS, Some(options)).await?)
}

/// The client, and the files with which it was made.
#[derive(Default)]
struct Cluster(RefCell<Option<(Files, Client)>>);

impl Cluster {
    /// Connects again if the files were renewed.
    async fn client(&self) -> Result<Client> {
        let files = read_files()?;
        if let Some((_, client)) = self.0.borrow().as_ref().filter(|(used, _)| *used == files) {
            return Ok(client.clone());
        }
        let client = connect(&files).await?;
        self.0.replace(Some((files, client.clone())));
        Ok(client)
    }

    /// Tries a request for 30 seconds. The request must be safe to repeat.
    async fn retry<T>(&self, request: impl AsyncFn(&mut Client) -> Result<T, etcd_client::Error>) -> Result<T> {
        let attempt = async || -> Result<T> { Ok(timeout(TIMEOUT, request(&mut self.client().await?)).await??) };
        let deadline = Instant::now() + Duration::from_secs(30);
        while Instant::now() < deadline {
            match attempt().await {
                Ok(response) => return Ok(response),
                Err(error) => eprintln!("retrying: {error}"),
            }
            sleep(PAUSE).await;
        }
        Err("the cluster does not answer".into())
    }
}

/// Prints every change after this revision.
async fn watch(cluster: &Cluster, mut revision: i64) -> Result<()> {
    loop {
        until_renewal(print_changes(cluster, &mut revision)).await?;
        sleep(PAUSE).await;
    }
}

async fn print_changes(cluster: &Cluster, revision: &mut i64) -> Result<()> {
    let options = WatchOptions::new().with_start_revision(*revision + 1);
    let mut stream = cluster.retry(async |client| client.watch(STOCK, Some(options.clone())).await).await?;
    while let Ok(Some(response)) = stream.message().await {
        if response.canceled() {
            return Err(format!("the watch cannot resume: {response:?}").into());
        }
        for pair in response.events().iter().filter_map(|event| event.kv()) {
            println!("watched: {}", pair.value_str()?);
            *revision = pair.mod_revision();
        }
    }
    Ok(())
}

async fn renew(cluster: &Cluster, lease: i64) -> Result<()> {
    // Opening the stream renews the lease once. It fails with this error if the lease has expired.
    let is_renewed = async |client: &mut Client| match client.lease_keep_alive(lease).await {
        Err(etcd_client::Error::LeaseKeepAliveError(_)) => Ok(false),
        result => result.map(|_| true),
    };
    while cluster.retry(&is_renewed).await? {
        sleep(Duration::from_secs(10)).await;
    }
    Err("lost the lock".into())
}

async fn work(cluster: &Cluster, lease: i64) -> Result<()> {
    let lock_key = lock(cluster, lease).await?;
    println!("locked");
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        add(cluster, line.parse()?, lock_key.as_bytes()).await?;
    }
    cluster.retry(async |client| client.delete(lock_key.as_str(), None).await).await?;
    Ok(())
}

/// Joins the queue below `shop/lock/`, and returns the own key once it is the oldest. The library's `lock` would keep
/// waiting at a node that is cut off.
async fn lock(cluster: &Cluster, lease: i64) -> Result<String> {
    let key = format!("shop/lock/{lease:x}");
    let put = TxnOp::put(key.as_str(), "", Some(PutOptions::new().with_lease(lease)));
    let join = Txn::new().when([Compare::create_revision(key.as_str(), CompareOp::Equal, 0)]).and_then([put]);
    cluster.retry(async |client| client.txn(join.clone()).await).await?;
    let oldest = GetOptions::new().with_prefix().with_sort(SortTarget::Create, SortOrder::Ascend).with_limit(1);
    loop {
        let queue = cluster.retry(async |client| client.get("shop/lock/", Some(oldest.clone())).await).await?;
        if queue.kvs().first().is_some_and(|holder| holder.key() == key.as_bytes()) {
            return Ok(key);
        }
        sleep(Duration::from_secs(1)).await;
    }
}

async fn add(cluster: &Cluster, amount: i64, lock_key: &[u8]) -> Result<()> {
    let (value, revision) = match cluster.retry(async |client| client.get(STOCK, None).await).await?.kvs() {
        [found, ..] => (found.value_str()?.parse()?, found.mod_revision()),
        [] => (0_i64, 0),
    };
    let transaction = Txn::new()
        .when([
            Compare::create_revision(lock_key, CompareOp::Greater, 0),
            Compare::mod_revision(STOCK, CompareOp::Equal, revision),
        ])
        .and_then([TxnOp::put(STOCK, (value + amount).to_string(), None)])
        .or_else([TxnOp::get(lock_key, None)]);
    let response = cluster.retry(async |client| client.txn(transaction.clone()).await).await?;
    // If a condition fails although the lock is still held, an earlier attempt was applied.
    match response.op_responses().as_slice() {
        [TxnOpResponse::Get(lock)] if lock.kvs().is_empty() => Err("lost the lock".into()),
        _ => Ok(()),
    }
}
