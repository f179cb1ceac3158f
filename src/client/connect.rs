//! Starts a client from what an application has: an identity directory, and addresses of nodes.

use std::path::Path;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use raftctl_transport::identity::IdentityError;
use raftctl_transport::{BindError, Identity};

use crate::{Client, ClientOptions, Endpoint, IdentifyError, identify_with_members};

/// Why a client has not connected.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConnectError {
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Bind(#[from] BindError),
    #[error("no address was given; give HOST:PORT of at least one node")]
    NoAddress,
    /// Each address, with the reason why it has failed.
    #[error("no node of the cluster has answered: {}", list_of(.0))]
    NoNode(Vec<(String, IdentifyError)>),
}

fn list_of(failures: &[(String, IdentifyError)]) -> String {
    let reasons: Vec<String> = failures.iter().map(|(_, error)| error.to_string()).collect();
    reasons.join("; ")
}

impl ClientOptions {
    /// Loads the identity that `raftctl cert issue` has written, and learns the members from the first node that
    /// answers. All addresses are tried at once, so a dead node causes no delay.
    ///
    /// # Errors
    /// The identity cannot be read, or no node of its cluster answers within `timeout`.
    pub async fn discover(
        identity_directory: impl AsRef<Path>,
        addresses: &[impl AsRef<str>],
        timeout: Duration,
    ) -> Result<ClientOptions, ConnectError> {
        let identity = Identity::load(identity_directory.as_ref())?;
        let addresses: Vec<&str> = addresses.iter().map(AsRef::as_ref).collect();
        let endpoints = find_members(&identity, &addresses, timeout).await?;
        Ok(ClientOptions { cluster: identity.cluster(), endpoints, identity, pinned: None })
    }
}

impl Client {
    /// Starts a client with the options of [`ClientOptions::discover`]. It has a session, so each of its writes takes
    /// effect once.
    ///
    /// # Errors
    /// The identity cannot be used, or no node of its cluster answers within `timeout`.
    pub async fn connect(
        identity_directory: impl AsRef<Path>,
        addresses: &[impl AsRef<str>],
        timeout: Duration,
    ) -> Result<Client, ConnectError> {
        let options = ClientOptions::discover(identity_directory, addresses, timeout).await?;
        let mut client = Client::start(options)?;
        client.open_session();
        Ok(client)
    }
}

async fn find_members(
    identity: &Identity,
    addresses: &[&str],
    timeout: Duration,
) -> Result<Vec<Endpoint>, ConnectError> {
    if addresses.is_empty() {
        return Err(ConnectError::NoAddress);
    }
    let mut attempts = FuturesUnordered::new();
    for address in addresses {
        attempts.push(async move { (*address, identify_with_members(identity.clone(), address, timeout).await) });
    }
    let mut failures = Vec::new();
    while let Some((address, answer)) = attempts.next().await {
        match answer {
            Ok((answering, members)) => {
                return Ok(with_addresses_of(vec![answering], members.filter(|members| !members.is_empty())));
            }
            Err(error) => failures.push((address.to_owned(), error)),
        }
    }
    Err(ConnectError::NoNode(failures))
}

/// The members, each with the address at which it has answered, if it has. The one that it advertises may not work here.
pub fn with_addresses_of(answering: Vec<Endpoint>, members: Option<Vec<Endpoint>>) -> Vec<Endpoint> {
    let Some(mut members) = members else { return answering };
    for member in &mut members {
        if let Some(answered) = answering.iter().find(|endpoint| endpoint.id == member.id) {
            member.address.clone_from(&answered.address);
        }
    }
    members
}
