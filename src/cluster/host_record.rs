//! What a host remembers about its node of a cluster, in `/etc/raftctl/CLUSTER.json`.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::outline::Outline;
use raftctl_kv::api::previous_release;
use raftctl_raft::{ClusterId, LogId};
use raftctl_storage::layout::OldNode;
use serde::{Deserialize, Serialize};

use super::record::FlatSettings;

/// Version of the record. An agent refuses a newer one.
pub const FORMAT: u32 = 1;

/// Directory above the default directories of nodes.
pub const DATA_HOME: &str = "/var/lib/raftctl";

/// The newest entry version of a binary that does not report one, which is version 0.1.0.
const ENTRY_VERSION_UNREPORTED: u16 = 12;

/// Number of replaced clusters that a record names. A node of an older one counts as that of an unrelated cluster.
const REPLACED_MAX: usize = 32;

/// Number of terms that a record keeps of the log of a replaced cluster.
const KEPT_TERMS_MAX: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostRecord {
    pub format: u32,
    pub cluster: String,
    /// None until the first node of a new cluster has its directory.
    pub cluster_id: Option<String>,
    pub node: String,
    pub data_dir: PathBuf,
    /// Name of the service, such as `raftctl-prod-n1.service`.
    pub unit: String,
    /// Whether a user has installed the unit. Then only its command is replaced.
    pub is_foreign_unit: bool,
    /// Whether the deletion of the directory has begun, which may then lack the files that identify it.
    pub is_deleting: bool,
    pub release: Release,
    pub files: AppliedFiles,
}

/// The binary that a node is to run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    pub binary: Binary,
    /// The binary before an upgrade that is still open.
    pub former: Option<Binary>,
    /// The newest entry version that the node offers, so that `former` can still read its log.
    pub hold: Option<u16>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Binary {
    /// The beginning of the file's SHA-256, and the name of its directory on a host.
    pub hash: String,
    pub version: String,
    /// Version 0.1.0 reports neither of these.
    pub build: Option<String>,
    pub entry_version: Option<u16>,
}

/// The cluster files that were applied. All hosts have a copy, and the one with the highest serial counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppliedFiles {
    pub serial: u64,
    /// The file that was applied last; empty before the first one.
    pub applied: FlatSettings,
    /// The files whose application has begun since.
    pub unfinished: Vec<FlatSettings>,
    /// Whether the first file is still being applied to a cluster that `cluster up` has created.
    pub is_creating: bool,
    /// The digest of the backup from which the cluster was created.
    pub restored: Option<String>,
    /// The witness that was in force then, which `config set` may have chosen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness: Option<String>,
    /// Whether `raftctl recover` has created the cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_recovered: bool,
    /// The ids of the clusters that this one has replaced, the newest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<String>,
    /// The nodes of those clusters that may return.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub old_nodes: Vec<OldNode>,
    /// For each of those clusters, by its id, the entries that this one has of it. Version 0.3.0 noted none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kept: BTreeMap<String, Outline>,
    /// While the cluster is being created: the witnesses that it may still have to fence.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub old_witnesses: Vec<OpenWitness>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenWitness {
    pub cluster_id: String,
    pub address: String,
    pub id: u64,
}

impl HostRecord {
    pub fn new(cluster: &str, node: &str, data_dir: PathBuf, release: Release) -> HostRecord {
        HostRecord {
            format: FORMAT,
            cluster: cluster.to_owned(),
            cluster_id: None,
            node: node.to_owned(),
            data_dir,
            unit: unit_name(cluster, node),
            is_foreign_unit: false,
            is_deleting: false,
            release,
            files: AppliedFiles::default(),
        }
    }
}

pub fn unit_name(cluster: &str, node: &str) -> String {
    format!("raftctl-{cluster}-{node}.service")
}

impl Release {
    /// A release outside of an upgrade.
    pub fn of(binary: Binary) -> Release {
        Release { binary, former: None, hold: None }
    }
}

impl Binary {
    /// Whether it is known to be of an earlier release than the other one.
    pub fn is_older_than(&self, other: &Binary) -> bool {
        let [own, other] = [self, other].map(|binary| semver::Version::parse(&binary.version));
        matches!((own, other), (Ok(own), Ok(other)) if own < other)
    }

    /// The newest entry version that it can read.
    pub fn understands(&self) -> u16 {
        self.entry_version.unwrap_or(ENTRY_VERSION_UNREPORTED)
    }
}

impl fmt::Display for Binary {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} (build {})", self.version, self.build.as_deref().unwrap_or("unknown"))
    }
}

impl AppliedFiles {
    /// The file that was applied last, then those whose application has begun since.
    pub fn all(&self) -> impl Iterator<Item = &FlatSettings> {
        [&self.applied].into_iter().chain(&self.unfinished)
    }

    /// The directories in which any of the files keeps an archive.
    pub fn backup_directories(&self) -> impl Iterator<Item = &String> {
        let files = self.unfinished.iter().chain([&self.applied]);
        files.filter_map(|file| file.get("backup.to")).filter(|address| address.starts_with('/'))
    }

    /// The nodes in any of the files, each with its destination.
    pub fn hosts(&self) -> impl Iterator<Item = (&str, &str)> {
        let facts = self.unfinished.iter().rev().chain([&self.applied]).flatten();
        facts.filter_map(|(key, value)| Some((node_of_host_key(key)?, value.as_str())))
    }

    /// Orders the copies on the hosts. The agent of version 0.3.0 drops `kept` from its copy.
    pub fn recency(&self) -> (u64, usize) {
        (self.serial, self.kept.len())
    }

    /// The files without any host but those of these nodes. A node that has moved keeps only its host in `present`.
    #[must_use]
    pub fn with_hosts_of(&self, nodes: &[&str], present: &[&str]) -> AppliedFiles {
        let has_left = |node: &str, host: &str| {
            !present.contains(&host) && self.hosts().any(|(name, other)| name == node && present.contains(&other))
        };
        let mut next = self.clone();
        for file in next.unfinished.iter_mut().chain([&mut next.applied]) {
            file.retain(|key, host| {
                node_of_host_key(key).is_none_or(|node| nodes.contains(&node) && !has_left(node, host))
            });
        }
        let kept: Vec<String> = next.hosts().map(|(_, host)| host.to_owned()).collect();
        for old in &mut next.old_nodes {
            old.host = old.host.take().filter(|host| kept.contains(host));
        }
        if next != *self {
            next.serial += 1;
        }
        next
    }

    /// The files of a cluster that replaces the one with the id `old`. `source`: the entries with which it begins, and
    /// their cluster; none if it begins empty.
    #[must_use]
    pub fn succeeded(self, old: Option<ClusterId>, source: Option<(ClusterId, &Outline)>) -> AppliedFiles {
        let skipped = self.replaced.len().saturating_sub(REPLACED_MAX - 1);
        let replaced: Vec<String> =
            self.replaced[skipped..].iter().cloned().chain(old.map(|id| id.to_string())).collect();
        let mut kept = BTreeMap::new();
        // The source has what its own cluster had of the earlier ones, and nothing of the later ones.
        let mut is_before_source = false;
        for id in replaced.iter().rev() {
            let outline = match source {
                _ if is_before_source => self.kept.get(id).cloned(),
                Some((source_id, outline)) if source_id.to_string() == *id => {
                    is_before_source = true;
                    Some(outline.clone().shortened(KEPT_TERMS_MAX))
                }
                _ => Some(Outline::default()),
            };
            kept.extend(outline.map(|outline| (id.clone(), outline)));
        }
        AppliedFiles { replaced, kept, ..self }
    }

    /// Notes that the cluster has begun with the committed entries up to `last` of one that it has replaced.
    pub fn note_kept(&mut self, id: ClusterId, last: LogId) {
        if let Some(kept) = self.kept.get_mut(&id.to_string()) {
            *kept = Outline::ending_at(last);
            kept.commit = last.index.0;
        }
    }

    /// The files once the application of this one has begun.
    #[must_use]
    pub fn begun(&self, facts: &FlatSettings) -> AppliedFiles {
        let mut next = self.clone();
        if self.unfinished.last().unwrap_or(&self.applied) != facts {
            next.unfinished.retain(|other| other != facts);
            next.unfinished.push(facts.clone());
            next.serial += 1;
        }
        next
    }

    /// The files once this one is applied.
    #[must_use]
    pub fn finished(&self, facts: &FlatSettings) -> AppliedFiles {
        let serial = self.serial + u64::from(self.applied != *facts || !self.unfinished.is_empty() || self.is_creating);
        let (applied, unfinished, old_witnesses) = (facts.clone(), Vec::new(), Vec::new());
        AppliedFiles { serial, applied, unfinished, is_creating: false, old_witnesses, ..self.clone() }
    }

    /// The files, with the witness in these settings of the cluster.
    #[must_use]
    pub fn with_witness(self, settings: &FlatSettings) -> AppliedFiles {
        let witness = settings.get("witness").filter(|one| *one != "off").cloned();
        AppliedFiles { serial: self.serial + u64::from(witness != self.witness), witness, ..self }
    }

    /// The witnesses that may be in force, the newest first: the cluster may have refused an unfinished file.
    pub fn witnesses(&self) -> impl Iterator<Item = &str> {
        let files = self.unfinished.iter().rev().chain([&self.applied]);
        files
            .filter_map(|file| file.get("witness"))
            .chain(&self.witness)
            .map(String::as_str)
            .filter(|one| *one != "off")
    }
}

/// `n1` for `nodes.n1.host`.
fn node_of_host_key(key: &str) -> Option<&str> {
    key.strip_prefix("nodes.")?.strip_suffix(".host")
}

/// Whether nodes and commands of this version work with this one. One that is no version number may.
pub fn is_compatible(version: &str) -> bool {
    let [own, oldest] = [version, previous_release::VERSION].map(semver::Version::parse);
    !matches!((own, oldest), (Ok(own), Ok(oldest)) if own < oldest)
}

/// The refusal of a change from or to a version that does not work with this one.
pub fn incompatible(version: &str) -> Failure {
    let (own, previous) = (env!("CARGO_PKG_VERSION"), previous_release::VERSION);
    Failure::new(Code::UpgradeRefused, format!("raftctl {version} does not work with {own}, so no node was changed"))
        .cause("only consecutive versions work together")
        .fix(format!(
            "go one version at a time: run the same command with raftctl {previous}, and upgrade to {own} afterwards"
        ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_leads_to_a_forgotten_host() {
        let host = |node: &str| (format!("nodes.{node}.host"), format!("ops@{node}"));
        let files = AppliedFiles {
            applied: FlatSettings::from(["n1", "n2"].map(host)),
            unfinished: vec![FlatSettings::from([host("n3"), ("nodes.n1.host".to_owned(), "ops@n4".to_owned())])],
            old_nodes: vec![OldNode::new(ClusterId(1), "n1", "10.0.0.4:7101", Some("ops@n4"), 0)],
            ..AppliedFiles::default()
        };
        let after = files.with_hosts_of(&["n1"], &["ops@n1"]);
        assert_eq!(after.hosts().collect::<Vec<_>>(), [("n1", "ops@n1")]);
        assert_eq!(after.old_nodes[0].host, None);
        assert!(after.recency() > files.recency());
        assert_eq!(after.with_hosts_of(&["n1"], &["ops@n1"]), after);
    }

    #[test]
    fn a_witness_that_no_file_names_is_remembered_for_the_services() {
        let witness = |address: &str| FlatSettings::from([("witness".to_owned(), address.to_owned())]);
        let files = AppliedFiles::default().with_witness(&witness("/srv/w")).finished(&witness("off"));
        assert_eq!(files.witnesses().collect::<Vec<_>>(), ["/srv/w"]);
        let later = files.clone().with_witness(&witness("off"));
        assert!(later.serial > files.serial && later.witnesses().next().is_none());
    }

    #[test]
    fn a_successor_keeps_nothing_of_the_clusters_after_its_source() {
        let until = |index| Outline::ending_at(raftctl_raft::LogId::new(index, 1));
        let ends = |files: &AppliedFiles| {
            let end = |id| files.kept.get(id).map(|outline| outline.last().index.0);
            files.replaced.iter().map(end).collect::<Vec<_>>()
        };
        let recovered = |files: AppliedFiles, id, index| files.succeeded(Some(id), Some((id, &until(index))));
        let of_0_3 = AppliedFiles { replaced: vec![ClusterId(1).to_string()], ..AppliedFiles::default() };
        let files = recovered(recovered(of_0_3, ClusterId(2), 20), ClusterId(3), 30);
        assert_eq!(ends(&files), [None, Some(20), Some(30)]);
        let restored = files.clone().succeeded(Some(ClusterId(4)), Some((ClusterId(2), &until(15))));
        assert_eq!(ends(&restored), [None, Some(15), Some(0), Some(0)]);
        assert_eq!(ends(&files.succeeded(Some(ClusterId(4)), None)), [Some(0); 4]);
    }

    #[test]
    fn the_sample_of_the_first_format_is_read_whole() {
        let recovered = include_str!("../../tests/formats/host-record-1-recovered.json");
        let with_kept = include_str!("../../tests/formats/host-record-1-kept.json");
        let with_witness = include_str!("../../tests/formats/host-record-1-witness.json");
        for sample in [include_str!("../../tests/formats/host-record-1.json"), recovered, with_kept, with_witness] {
            let record: HostRecord = serde_json::from_str(sample).unwrap();
            assert_eq!(serde_json::to_value(&record).unwrap(), sample.parse::<serde_json::Value>().unwrap());
            assert_eq!(record.files.hosts().collect::<Vec<_>>(), [("n1", "ops@n1.example")]);
            assert_eq!(record.files.finished(&FlatSettings::new()).old_witnesses, []);
        }
    }
}
