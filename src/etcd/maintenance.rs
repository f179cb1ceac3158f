//! Requests of administrators: hashes of the data, full disks, and a change of the leader.

use core::time::Duration;

use raftctl_etcd_protocol::messages::{
    AlarmAction, AlarmMember, AlarmRequest, AlarmResponse, AlarmType, HashKvRequest, HashKvResponse, HashResponse,
    HeaderOnly, MoveLeaderRequest,
};
use raftctl_etcd_protocol::{Failure, NeededUser};
use raftctl_kv::api::{Answer, Refused};
use raftctl_kv::state_machine::Need;
use raftctl_raft::NodeId;
use tokio::time::{Instant, sleep};

use crate::reads::failure;
use crate::service::{Call, HEALTH_TIME_MAX, Service};

/// Interval between checks whether another member leads now.
const CHECK_EVERY: Duration = Duration::from_millis(20);

impl Service {
    pub async fn hash(&self, call: Call<'_>) -> Result<HashResponse, Failure> {
        let HashKvResponse { header, hash, .. } = self.hash_kv(call, Ok(HashKvRequest::default())).await?;
        Ok(HashResponse { header, hash })
    }

    /// The hash of this node's newest state, by which users compare members. An older revision must still be in the
    /// history.
    pub async fn hash_kv(
        &self,
        call: Call<'_>,
        request: Result<HashKvRequest, Failure>,
    ) -> Result<HashKvResponse, Failure> {
        let HashKvRequest { revision } = request?;
        let view = self.state(revision <= 0).await?.permit(call.login, [Need::Cluster])?;
        let header = Some(self.header(view.etcd_revision, view.term));
        let state = view.content;
        let hash = move || {
            // The hash comes from a running sum, which says nothing about the bytes in memory.
            state.verify().map_err(|_| Failure::DAMAGED)?;
            raftctl_etcd_protocol::hash(state.map(), revision)
        };
        let hash = self.compute(true, hash).await??;
        Ok(HashKvResponse { header, ..hash })
    }

    /// Hands leadership over to another voter, and waits until it leads. As with etcd, only the leader accepts this.
    pub async fn move_leader(
        &self,
        call: Call<'_>,
        request: Result<MoveLeaderRequest, Failure>,
    ) -> Result<HeaderOnly, Failure> {
        let target = NodeId(request?.target_id);
        let own = self.node_status(true).await?.content;
        if own.leader != Some(own.id) {
            return Err(Failure::NOT_LEADER);
        }
        if !own.members.iter().any(|member| member.id == target && member.is_voter()) {
            return Err(Failure::BAD_TRANSFEREE);
        }
        if target != own.id {
            match self.turn.transfer(target).await.map_err(failure)?.content {
                Answer::Refused(Refused::NotLeader { .. }) => return Err(Failure::NOT_LEADER),
                Answer::Refused(Refused::Invalid { .. }) => return Err(Failure::BAD_TRANSFEREE),
                Answer::Refused(_) => return Err(Failure::TIMED_OUT),
                _ => {}
            }
        }
        loop {
            let now = self.node_status(true).await?;
            if now.content.leader == Some(target) {
                return Ok(HeaderOnly { header: Some(self.header(now.etcd_revision, now.term)) });
            }
            if Instant::now() >= call.deadline {
                return Err(Failure::TIMED_OUT);
            }
            sleep(CHECK_EVERY).await;
        }
    }

    /// Lists the members with a full disk, and this node if its state is in doubt. Alarms end by themselves.
    /// The damage of other members is left out, because `etcdctl endpoint health` fails for any alarm.
    pub async fn alarm(
        &self,
        call: Call<'_>,
        request: Result<AlarmRequest, Failure>,
    ) -> Result<AlarmResponse, Failure> {
        let action = request?.action;
        if action != AlarmAction::Get as i32 {
            self.check_user(NeededUser::Root, call.login).await?;
        }
        if action == AlarmAction::Activate as i32 {
            return Err(Failure::missing("only nodes raise alarms"));
        }
        let own = self.node_status(true).await?;
        let deadline = call.deadline.min(Instant::now() + HEALTH_TIME_MAX).into_std();
        let others = own.content.members.iter().map(|member| member.id).filter(|id| *id != own.content.id);
        // Sends all requests at once, so that several unreachable members cost the time of one.
        let requested: Vec<_> = others.map(|id| self.writes.begin_status(id, deadline)).collect();
        let mut full: Vec<_> = own.content.disk_low.then_some(own.content.id).into_iter().collect();
        for answer in requested {
            full.extend(answer.await.filter(|status| status.disk_low).map(|status| status.id));
        }
        let header = Some(self.header(own.etcd_revision, own.term));
        let mut response = AlarmResponse { header, ..raftctl_etcd_protocol::alarms(full) };
        if self.is_corrupt().await {
            response.alarms.push(AlarmMember { member_id: own.content.id.0, alarm: AlarmType::Corrupt as i32 });
        }
        Ok(response)
    }
}
