//! Renews a client's renewable certificate once a third of its lifetime has passed, or the cluster has a new CA.

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Once;
use std::time::Duration;

use raftctl_client::{Aim, Client, ClientOptions};
use raftctl_kv::api::{Administration, AdministrationAnswer, Answer, RequestBody};
use raftctl_transport::identity::{Identity, SigningRequest};

use crate::base::threads;
use crate::targets::selection::Target;
use crate::terminal::context::Context;

/// Time for the leader to answer. The next command tries again.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Interval between two checks in a command that keeps running.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// File in the identity's directory that is locked during a renewal. Creating it shows that the result can be saved.
const LOCK_FILE: &str = ".renewal";

/// Renews the identity in `options` if it is due, now and while this command runs.
pub async fn keep_valid(context: &Context, options: &mut ClientOptions, target: &Target) {
    static BACKGROUND: Once = Once::new();
    if options.identity.facts().renewable_since_s.is_none() {
        return;
    }
    // For any other cluster, the command has already connected to find the members.
    if target.cluster.is_some() {
        look_for_new_authority(options).await;
    }
    let directory = target.identity.as_path();
    match renew_if_due(options, directory).await {
        Ok(renewed) => adopt(options, renewed),
        Err(because) if thirds_passed(&options.identity) < 2 && !options.identity.has_met_new_authority() => {
            context.printer.detail(because)
        }
        Err(because) => context.printer.alert(because),
    }
    let (options, directory) = (options.clone(), directory.to_path_buf());
    // Without a thread, only the next command renews it.
    BACKGROUND.call_once(|| drop(threads::start(move || renew_forever(options, directory))));
}

/// A successor renews a certificate as one of its own cluster. This process knows its tunnels and addresses by the old id,
/// so only its connections use that certificate.
fn adopt(options: &mut ClientOptions, renewed: Identity) {
    if renewed.cluster() == options.cluster {
        options.identity = renewed;
    }
}

/// Clients of this process read the new certificate from the directory when theirs is about to expire.
fn renew_forever(mut options: ClientOptions, directory: PathBuf) {
    loop {
        std::thread::sleep(CHECK_INTERVAL);
        let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else { continue };
        runtime.block_on(look_for_new_authority(&options));
        // After a failure there are many more attempts before the certificate expires.
        if let Ok(renewed) = runtime.block_on(renew_if_due(&options, &directory)) {
            adopt(&mut options, renewed);
        }
    }
}

/// Connects to any member, because the handshake shows the identity which CA signs now.
async fn look_for_new_authority(options: &ClientOptions) {
    let Ok(mut client) = Client::start(ClientOptions { pinned: None, ..options.clone() }) else { return };
    // The command itself reports a cluster that does not answer.
    let _ = client.call(RequestBody::Status, Aim::Anyone, TIMEOUT).await;
    client.close().await;
}

fn thirds_passed(identity: &Identity) -> i64 {
    let facts = identity.facts();
    let lifetime_s = (facts.not_after.as_second() - facts.issued_s()).max(1);
    (jiff::Timestamp::now().as_second() - facts.issued_s()) * 3 / lifetime_s
}

/// Returns the identity to use from now on, or a sentence about the failure.
async fn renew_if_due(options: &ClientOptions, directory: &Path) -> Result<Identity, String> {
    let own = &options.identity;
    if thirds_passed(own) < 1 && !own.has_met_new_authority() {
        return Ok(own.clone());
    }
    renew(options, directory).await.map_err(|error| {
        let why = match own.has_met_new_authority() {
            true => "is from a CA that is being replaced".to_owned(),
            false => format!("expires at {}", own.expires()),
        };
        format!("the certificate in {} {why}, and was not renewed: {error}", directory.display())
    })
}

async fn renew(options: &ClientOptions, directory: &Path) -> Result<Identity, Box<dyn std::error::Error>> {
    let lock = File::create(directory.join(LOCK_FILE))?;
    match lock.try_lock() {
        Err(TryLockError::WouldBlock) => return Ok(options.identity.clone()),
        locked => locked?,
    }
    // Another command may just have renewed it.
    let own = Identity::load(directory)?;
    let has_old_issuer =
        options.identity.has_met_new_authority() && own.facts().issuer == options.identity.facts().issuer;
    if thirds_passed(&own) < 1 && !has_old_issuer {
        return Ok(own);
    }
    let key = SigningRequest::create()?;
    let request = RequestBody::Administer(Administration::Certify(own.facts().renewal(key.der()?)));
    let mut client = Client::start(ClientOptions {
        pinned: None,
        cluster: own.cluster(),
        identity: own.clone(),
        ..options.clone()
    })?;
    let reply = client.call(request, Aim::Leader, TIMEOUT).await;
    client.close().await;
    let Answer::Administered(AdministrationAnswer::Certified(certified)) = reply?.answer else {
        return Err("the leader sent no certificate".into());
    };
    let renewed = key.complete(&certified.chain, &certified.authorities, Some(&own))?;
    if renewed.facts().renewable_since_s.is_none() {
        return Err("the leader runs a version without renewable certificates".into());
    }
    renewed.save(directory)?;
    Ok(Identity::load(directory)?)
}
