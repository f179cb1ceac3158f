//! Does through the library alone what clients of etcd do: `lease HOST:PORT IDENTITY-DIRECTORY [SECONDS]`.
//!
//! Registers a service under two keys that share a lease: one renewal keeps both, and without renewals both vanish at
//! one revision. For a local cluster the address is in `nodes/n1/node.yaml`, the identity in `client/`.

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use raftctl::client::{Client, ClientOptions, identify};
use raftctl::state_machine::{
    Compare, CompareTo, KeyRange, LeaseId, Put, RangeQuery, Relation, StoreRequest, StoreResponse, Txn, TxnStep,
};
use raftctl::transport::Identity;

const TIMEOUT: Duration = Duration::from_secs(10);

/// Id of the lease. A real program draws it at random, so that no other one has the same.
const LEASE: LeaseId = LeaseId(42);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, address, identity, seconds @ ..] = arguments.as_slice() else {
        return Err("usage: lease HOST:PORT IDENTITY [SECONDS]".into());
    };
    let seconds = seconds.first().map_or(Ok(10), |seconds| seconds.parse::<u64>())?;
    let identity = Identity::load(Path::new(identity))?;
    let endpoint = identify(identity.clone(), address, TIMEOUT).await?;
    let cluster = identity.cluster();
    let mut client = Client::start(ClientOptions { cluster, endpoints: vec![endpoint], identity, pinned: None })?;
    client.open_session();

    // An error means that nothing took effect, here because the lease is there already.
    let grant = StoreRequest::GrantLease { id: LEASE, ttl_ms: seconds * 1_000 };
    match client.request(&grant, TIMEOUT).await?.result {
        Ok(_) => println!("granted a lease of {seconds} s"),
        Err(because) => println!("{because}"),
    }
    let registered = client.request(&register(), TIMEOUT).await?;
    if let StoreResponse::Txn(txn) = registered.result? {
        println!(
            "revision {}: {}",
            registered.revision,
            if txn.succeeded { "registered" } else { "somebody was faster" }
        );
    }
    let renewed = client.request(&StoreRequest::RenewLeases { ids: vec![LEASE] }, TIMEOUT).await?;
    println!("{:?}", renewed.result?);
    client.close().await;
    Ok(())
}

/// Writes both keys with the lease if the service is not registered yet; otherwise reads the present ones.
fn register() -> StoreRequest {
    let service = || KeyRange::prefix("service/web/");
    let put = |key: &str, value: &str| {
        let mut put = Put::new(format!("service/web/{key}"), value);
        put.lease = Some(LEASE);
        TxnStep::Put(put)
    };
    let is_free = Compare::new(service(), Relation::Equal, CompareTo::Version(0));
    let then = vec![put("address", "10.0.0.7:80"), put("weight", "3")];
    StoreRequest::Txn(Txn::new(vec![is_free], then, vec![TxnStep::Range(RangeQuery::new(service()))]))
}
