//! Compares the digests that members publish. Nodes compare their states themselves, but only within one version.

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::problems::{Gate, Problem, Severity};
use raftctl_raft::quorum::majority;

use super::{ClusterView, DigestView, MemberView, is_voter};

impl ClusterView {
    /// Two replicas that applied the same entries must hold the same state (I5). Members whose state is already in doubt
    /// by a `known` problem are left out.
    pub(super) fn digest_problems(&self, known: &[Problem]) -> Vec<Problem> {
        let is_reported = |member: &MemberView| known.iter().any(|one| one.blocks_at(Gate::Integrity, &member.name));
        let members = self.members.iter().filter(|member| !is_reported(member));
        let digests: Vec<_> = members.filter_map(|member| Some((member, member.digest.as_ref()?))).collect();
        let differing_from = |digest: &DigestView| -> Vec<&str> {
            let others = digests.iter().filter(|(_, other)| other.index == digest.index && other.hash != digest.hash);
            others.map(|(member, _)| member.name.as_str()).collect()
        };
        let votes =
            |digest: &DigestView| digests.iter().filter(|(member, own)| is_voter(member) && *own == digest).count();
        let disputed = digests.iter().filter(|(_, digest)| !differing_from(digest).is_empty());
        let Some((member, digest)) = disputed.rev().max_by_key(|(_, digest)| votes(digest)) else { return Vec::new() };
        let problem = |node: Option<&str>, message: String, advice: &str| {
            let fix = Advice::from((advice, raftctl("explain").with(Code::ReplicasDiffer)));
            Problem::new(Code::ReplicasDiffer, Severity::Error, node, message, fix)
        };
        let others = differing_from(digest);
        if self.voters.is_none_or(|voters| votes(digest) < majority(voters)) {
            let message =
                format!("{} and {} applied the same entries but have different states", member.name, others[0]);
            return vec![problem(None, message, "stop writing, and keep all data directories: ")];
        }
        let outvoted = |name: &str| {
            let message = format!("{name} has another state than a majority of the voters");
            problem(Some(name), message, "replace it unless it repairs itself soon: ")
        };
        others.into_iter().map(outvoted).collect()
    }
}
