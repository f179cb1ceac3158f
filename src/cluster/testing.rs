//! An operator for unit tests. Its cluster is a directory without processes, and the test provides all responses.

use std::path::Path;
use std::time::Duration;

use raftctl_client::view::ClusterView;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::MemberChange;
use raftctl_raft::Config;

use super::local::LocalCluster;
use super::operator::{Membership, Operator};
use super::progress::Progress;

pub(crate) struct TestOperator<'a> {
    pub cluster: LocalCluster,
    pub config: Config,
    /// Returns the next status of the cluster.
    pub report: &'a dyn Fn() -> ClusterView,
    pub on_progress: &'a dyn Fn(Progress<'_>),
}

impl<'a> TestOperator<'a> {
    pub fn new(directory: &Path, report: &'a dyn Fn() -> ClusterView) -> TestOperator<'a> {
        let cluster = LocalCluster { name: "demo".to_owned(), directory: directory.to_path_buf() };
        TestOperator { cluster, config: Config::default(), report, on_progress: &|_| {} }
    }
}

impl Operator for TestOperator<'_> {
    fn cluster(&self) -> &LocalCluster {
        &self.cluster
    }

    fn timeout_or(&self, default: Duration) -> Duration {
        default
    }

    fn is_interrupted(&self) -> bool {
        false
    }

    fn report_progress(&self, progress: Progress<'_>) {
        (self.on_progress)(progress);
    }

    fn watch(&self, _: Duration, _: &dyn Fn(&ClusterView) -> bool) -> Result<ClusterView, Failure> {
        Ok((self.report)())
    }

    fn leader(&self) -> Result<Option<String>, Failure> {
        Ok((self.report)().leader.clone())
    }

    fn transfer_leadership(&self, to: Option<&str>) -> Result<String, Failure> {
        Err(unanswered(format!("transfer leadership to {to:?}")))
    }

    fn save_program(&self, node: &str, _: raftctl_raft::Index) -> Result<(), Failure> {
        Err(unanswered(format!("save the program of {node}")))
    }

    fn take_stop_permit(&self, node: &str) -> Result<(), Failure> {
        Err(unanswered(format!("permit the stop of {node}")))
    }
}

impl Membership for TestOperator<'_> {
    fn config(&self) -> Result<Config, Failure> {
        Ok(self.config.clone())
    }

    fn change(&self, what: &str, _: MemberChange) -> Result<(), Failure> {
        Err(unanswered(what.to_owned()))
    }

    fn change_settings(&self, wanted: &[String]) -> Result<(), Failure> {
        Err(unanswered(wanted.join(" ")))
    }

    fn take_permit_to_leave(&self, node: &str) -> Result<(), Failure> {
        self.take_stop_permit(node)
    }

    fn return_stop_permit(&self) -> Result<(), Failure> {
        Err(unanswered("return the permit".to_owned()))
    }
}

/// The failure of a request for which the test has no response.
fn unanswered(what: String) -> Failure {
    Failure::new(Code::NoEffect, what)
}

/// The certificate of a new CA that is not one of raftctl, in PEM.
#[cfg(test)]
pub(crate) fn company_ca(name: &str) -> String {
    let mut parameters = rcgen::CertificateParams::default();
    parameters.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    parameters.distinguished_name.push(rcgen::DnType::CommonName, name);
    parameters.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().pem()
}
