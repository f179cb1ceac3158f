//! The wait before a node forwards a write or a renewal. It forwards with its own certificate, and may reach a leader
//! whose entries it lacks. So it must know the current rights, or it would go on writing for a revoked client.

use core::time::Duration;

use raftctl_etcd_protocol::Failure;
use raftctl_kv::api::Consistency;
use raftctl_node::View;
use tokio::time::{Instant, sleep, sleep_until};

use crate::logins::{Credential, Login};
use crate::reads::failure;
use crate::service::Service;
use crate::writes::CountsAsFailed;

/// Interval at which a waiting write looks whether a heartbeat has confirmed the rights.
const CHECK_EVERY: Duration = Duration::from_millis(20);

impl Service {
    /// Waits until this node knows the current rights of clients.
    ///
    /// # Errors
    /// No leader has confirmed them in time, or the client has just lost rights.
    pub async fn await_rights(&self, login: &Login, deadline: Instant) -> Result<(), Failure> {
        if !self.turn.condition.has_current_rights() {
            // Boxed, so that the future of each put stays small.
            Box::pin(self.await_confirmation(deadline)).await?;
        }
        if self.access.still_admits(login) { Ok(()) } else { Err(Failure::STOPPED) }
    }

    async fn await_confirmation(&self, deadline: Instant) -> Result<(), Failure> {
        let mut failed = CountsAsFailed(Some(&self.meter));
        let by_heartbeat = async {
            while !self.turn.condition.has_current_rights() {
                sleep(CHECK_EVERY).await;
            }
        };
        // An older leader names no rights in its heartbeats.
        let by_read = async {
            loop {
                match self.position(false).await {
                    Err(failure) if failure == Failure::NO_LEADER => {}
                    read => return read.map(drop),
                }
            }
        };
        tokio::select! {
            () = by_heartbeat => {}
            read = by_read => read?,
            () = sleep_until(deadline) => return Err(Failure::NO_LEADER),
        }
        failed.0.take();
        Ok(())
    }

    /// The users by which a write of this login is judged. They have every change of users that this node has
    /// acknowledged. Other writes may be missing, so that a lagging node does not wait for them.
    ///
    /// # Errors
    /// The node cannot show its state.
    pub async fn present_users(&self, login: &Login) -> Result<View<()>, Failure> {
        let view = self.turn.position(Consistency::Stale, self.reads.users_changed()).await.map_err(failure)?;
        if let Credential::Password { user, at } = &login.credential
            && view.at < *at
            && !view.users.as_ref().is_some_and(|users| users.is_logged_in(user, at.0))
        {
            // A member that is ahead has given the token.
            return self.position(true).await;
        }
        Ok(view)
    }
}

#[cfg(test)]
mod tests {
    use raftctl_etcd_protocol::messages::{LockRequest, PutRequest};

    use super::*;
    use crate::draining::RetryToken;
    use crate::grpc::encode;
    use crate::service::Call;
    use crate::testing;

    #[tokio::test]
    async fn a_call_that_has_written_cannot_be_refused_for_a_retry() {
        let (_node, _setup, service) = testing::serve();
        let login = Login::of_node();
        let put = encode(&PutRequest { key: vec![1], ..PutRequest::default() });
        let lock = encode(&LockRequest { name: vec![2], lease: 0 });
        for (path, request) in [("etcdserverpb.KV/Put", put), ("v3lockpb.Lock/Lock", lock)] {
            let token = RetryToken::default();
            assert!(
                service.call(Call { path, retry_token: Some(&token), ..testing::call(&login) }, request).await.is_ok()
            );
            assert!(!token.take(), "{path}");
        }
    }
}
