//! A report as a document: the fields of the view, and in each member also data for which `MemberView` has no field.
//! That struct cannot get new fields: programs of users that name all its fields would no longer compile.

use serde::ser::SerializeStruct as _;
use serde::{Serialize, Serializer};

use super::{ChecksView, ClusterReport, ClusterView, MemberView};

#[derive(Serialize)]
struct Member<'a> {
    #[serde(flatten)]
    view: &'a MemberView,
    /// Address at which it serves programs written for etcd.
    etcd: Option<&'a str>,
    /// The id of its build; null if it does not answer, or reports none.
    build: Option<&'a String>,
    /// Null if it does not answer, or is too old to check itself.
    checks: Option<&'a ChecksView>,
}

struct Document<'a, P> {
    report: &'a ClusterReport,
    problems: P,
}

impl ClusterReport {
    /// The document with another value for `problems`. The command line adds their commands, which only it knows.
    pub fn with_problems<P: Serialize>(&self, problems: P) -> impl Serialize {
        Document { report: self, problems }
    }
}

impl Serialize for ClusterReport {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.with_problems(&self.view.problems).serialize(serializer)
    }
}

impl<P: Serialize> Serialize for Document<'_, P> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let ClusterReport {
            view,
            judgement,
            restarts,
            etcd,
            etcd_auth,
            programs: _,
            witness,
            back_to,
            backup,
            builds,
            matched: _,
            catch_up_time: _,
            checks,
        } = self.report;
        let ClusterView { time, cluster, cluster_id, leader, term, writable, quorum, voters, .. } = view;
        let ClusterView { voters_reachable, tolerates_failures, lease_ms, config, next_stop, .. } = view;
        let served_at = |member: &MemberView| etcd.iter().find(|(id, _)| id.0.to_string() == member.id);
        let member = |view| Member {
            view,
            etcd: served_at(view).map(|(_, address)| address.as_str()),
            build: builds.get(&view.id),
            checks: checks.get(&view.id),
        };
        let members: Vec<Member<'_>> = view.members.iter().map(member).collect();
        let mut document = serializer.serialize_struct("ClusterReport", 21)?;
        document.serialize_field("time", time)?;
        document.serialize_field("cluster", cluster)?;
        document.serialize_field("cluster_id", cluster_id)?;
        document.serialize_field("leader", leader)?;
        document.serialize_field("term", term)?;
        document.serialize_field("writable", writable)?;
        document.serialize_field("quorum", quorum)?;
        document.serialize_field("voters", voters)?;
        document.serialize_field("voters_reachable", voters_reachable)?;
        document.serialize_field("tolerates_failures", tolerates_failures)?;
        document.serialize_field("lease_ms", lease_ms)?;
        document.serialize_field("config", config)?;
        document.serialize_field("problems", &self.problems)?;
        document.serialize_field("next_stop", next_stop)?;
        document.serialize_field("members", &members)?;
        document.serialize_field("judgement", judgement)?;
        document.serialize_field("restarts", restarts)?;
        document.serialize_field("etcd_auth", etcd_auth)?;
        document.serialize_field("witness", witness)?;
        document.serialize_field("back_to", back_to)?;
        document.serialize_field("backup", backup)?;
        document.end()
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::{NodeFacts, NodeStatus};
    use raftctl_raft::NodeId;

    use super::super::Evidence;
    use super::*;
    use crate::Endpoint;

    #[test]
    fn the_document_has_the_fields_of_the_view_and_the_etcd_address_and_build_of_each_member() {
        let answer = |id| {
            let endpoint = Endpoint { id: NodeId(id), name: format!("n{id}"), address: String::new() };
            (endpoint, Ok(NodeStatus { id: NodeId(id), ..NodeStatus::default() }))
        };
        let mut facts = NodeFacts::default();
        facts.etcd = Some("127.0.0.1:2379".to_owned());
        facts.build = Some("0123456789ab".to_owned());
        let mut evidence = Evidence::default();
        evidence.facts.insert(NodeId(2), facts);
        let of =
            ClusterReport::of(&[answer(1), answer(2)], &evidence, &Default::default(), jiff::Timestamp::UNIX_EPOCH);
        let mut report = serde_json::to_value(&of).unwrap();
        let mut view = serde_json::to_value(&of.view).unwrap();
        for (member, address) in
            report["members"].as_array_mut().unwrap().iter_mut().zip([None, Some("127.0.0.1:2379")])
        {
            let etcd = member.as_object_mut().and_then(|member| member.remove("etcd"));
            assert_eq!(etcd, Some(address.into()));
            let build = member.as_object_mut().and_then(|member| member.remove("build"));
            assert_eq!(build, Some(address.map(|_| "0123456789ab").into()));
            assert_eq!(member.as_object_mut().unwrap().remove("checks"), Some(serde_json::Value::Null));
        }
        view["judgement"] = serde_json::to_value(&of.judgement).unwrap();
        view["restarts"] = serde_json::Value::Null;
        view["etcd_auth"] = false.into();
        view["witness"] = serde_json::Value::Null;
        view["back_to"] = serde_json::Value::Null;
        view["backup"] = serde_json::Value::Null;
        assert_eq!(report, view);
    }
}
