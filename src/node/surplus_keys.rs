//! Deletes the secrets that a removed or demoted node no longer needs. `rules` decides; this file finds the secrets,
//! and asks the other nodes.
//!
//! A voter proves that it has the CA key by signing a certificate, whose key is then dropped. Nodes of every version
//! answer that request, and no secret travels. The cluster refuses the certificate of a removed node, so such a node asks
//! as an admin, whom it certifies in memory.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::{fs, iter};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use raftctl_kv::api::{Administration, AdministrationAnswer, CertifyRequest, Reason};
use raftctl_raft::{ClusterId, Config, NodeId};
use raftctl_storage::layout::{self, BackupConfig, NodeFile, files};
use raftctl_transport::Dialer;
use raftctl_transport::identity::{
    AUTHORITY_KEY_FILE, Authority, ClientRole, Identity, NODE_ADMIN, SUCCESSOR_DIRECTORY, SigningRequest, Subject,
    read_certificates, staging_path,
};
use tokio::time::timeout;

use crate::cert_renewal::{ANSWER_TIME_MAX, ask_one};
pub(crate) use rules::{Evidence, Report, is_without_vote};
use rules::{Secret, is_removed_in};

mod rules;

/// What is known about a node that will not run again.
#[derive(Clone, Copy, Debug)]
pub struct FormerMember<'a> {
    pub dir: &'a Path,
    /// Its newest configuration, unless its data is damaged.
    pub config: Option<&'a Config>,
    pub is_committed: bool,
    /// Whether the cluster has reported its removal.
    pub was_removed: bool,
}

/// Whether the node in `dir` has secrets that `give_up` may delete.
pub fn has_secrets(dir: &Path) -> bool {
    !secrets_in(&layout::identity_dir(dir)).is_empty()
}

/// Whether an identity directory has a CA key or a spare CA.
pub(crate) fn has_authority(directory: &Path) -> bool {
    secrets_in(directory).iter().any(|(_, secret)| *secret != Secret::BackupCopy)
}

/// Deletes what a former member no longer needs. It waits at most `ANSWER_TIME_MAX` for the other nodes. Returns whether
/// it keeps a CA key.
///
/// # Errors
/// The node's settings cannot be read, or a file cannot be deleted.
pub async fn give_up(node: FormerMember<'_>) -> io::Result<bool> {
    let FormerMember { dir, config, .. } = node;
    let (directory, file) = (layout::identity_dir(dir), NodeFile::read(dir).map_err(io::Error::other)?);
    let was_removed = node.was_removed || config.is_some_and(|config| is_removed_in(config, file.id));
    let committed = config.filter(|_| node.is_committed).cloned();
    let mut evidence = Evidence { own: file.id, was_removed, committed, reports: Vec::new() };
    let others = config.iter().flat_map(|config| &config.members).filter(|member| member.id != file.id);
    let others: Vec<_> = others.map(|member| (member.id, member.address.clone())).collect();
    let secrets = secrets_in(&directory);
    if !secrets.iter().all(|(_, secret)| evidence.may_delete(secret, false))
        && let Some(dialer) = dialer_of_former_member(&directory)
    {
        // With an external CA, a voter would put the request before the admin.
        let wants_proof = has_authority(&directory) && !layout::external_authority_file(dir).exists();
        let inquiry = Inquiry { dialer, cluster: file.cluster_id, own: file.id, wants_proof };
        inquiry.gather(&others, &secrets, &mut evidence).await;
    }
    delete(dir, config, &evidence)?;
    Ok(has_authority(&directory))
}

/// The answers that allow a running node without a vote to delete its CA key. None if they do not suffice yet.
pub(crate) async fn confirmations(
    identity: &Identity,
    directory: &Path,
    committed: &Config,
    voters: &[(NodeId, String)],
) -> Option<Vec<Report>> {
    let &Subject::Node(own) = identity.subject() else { return None };
    let mut evidence = Evidence { own, was_removed: false, committed: Some(committed.clone()), reports: Vec::new() };
    let mut secrets = secrets_in(directory);
    secrets.retain(|(_, secret)| *secret != Secret::BackupCopy);
    let dialer = Dialer::new(identity.clone()).ok()?.quic_only();
    let inquiry = Inquiry { dialer, cluster: identity.cluster(), own, wants_proof: true };
    inquiry.gather(voters, &secrets, &mut evidence).await;
    secrets.iter().all(|(_, secret)| evidence.may_delete(secret, false)).then_some(evidence.reports)
}

/// Deletes the files that the evidence allows.
pub(crate) fn delete(dir: &Path, config: Option<&Config>, evidence: &Evidence) -> io::Result<()> {
    let BackupConfig { to, key_file, old_key_file, .. } = BackupConfig::read(dir).map_err(io::Error::other)?;
    let former_store = layout::seen_store(dir, NodeFile::read(dir).map_err(io::Error::other)?.cluster_id);
    let witness = config.and_then(Config::witness).map(str::to_owned);
    let settings: Vec<String> = [to, key_file, old_key_file, former_store, witness].into_iter().flatten().collect();
    for (path, secret) in secrets_in(&layout::identity_dir(dir)) {
        if evidence.may_delete(&secret, settings.iter().any(|setting| names(setting, &path))) {
            match fs::remove_file(&path) {
                // A command may do the same for a node that has just ended.
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                removed => removed.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?,
            }
            path.parent().map_or(Ok(()), |parent| fs::File::open(parent)?.sync_all())?;
        }
    }
    Ok(())
}

/// Whether a path, or an option of an address, may lead to this file. Its name alone counts, because the directory may
/// have moved.
fn names(setting: &str, file: &Path) -> bool {
    let target = file.canonicalize().ok();
    let leads_there = |path: &str| target.is_some() && Path::new(path).canonicalize().ok() == target;
    file.file_name().is_some_and(|name| setting.contains(&*name.to_string_lossy()))
        || iter::once(setting).chain(setting.split(['&', '='])).any(leads_there)
}

/// The files with secrets that raftctl has put into an identity directory. A CA key comes before its spare CA, because a
/// node that has the key never asks for the spare CA again.
fn secrets_in(directory: &Path) -> Vec<(PathBuf, Secret)> {
    let existing = |path: PathBuf| [staging_path(&path), path].into_iter().filter(|path| path.is_file());
    let mut found = Vec::new();
    for (place, is_next) in [(directory.to_owned(), false), (directory.join(SUCCESSOR_DIRECTORY), true)] {
        let keys: Vec<PathBuf> = existing(place.join(AUTHORITY_KEY_FILE)).collect();
        let authority = || Some(read_certificates(&place.join("ca.pem")).ok()?.first()?.to_vec());
        let secret = match (keys.is_empty(), is_next) {
            (true, _) => Secret::LoneSpare,
            (false, false) => Secret::Authority(authority()),
            (false, true) => Secret::NextAuthority(authority()),
        };
        let paths = keys.into_iter().chain(existing(files::SPARE_CA.path_in(&place)));
        found.extend(paths.map(|path| (path, secret.clone())));
    }
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let copies = entries.filter(|entry| files::backup_copy_suffix(&entry.file_name().to_string_lossy()).is_some());
    found.extend(copies.map(|entry| (entry.path(), Secret::BackupCopy)));
    found
}

/// Without a CA key, the node can only hear that its own certificate is refused.
fn dialer_of_former_member(directory: &Path) -> Option<Dialer> {
    let admin = Authority::load_any(directory).and_then(|one| one.issue_client(ClientRole::Admin, NODE_ADMIN));
    Some(Dialer::new(admin.or_else(|_| Identity::load(directory)).ok()?).ok()?.quic_only())
}

/// The questions of one node to the others.
struct Inquiry {
    dialer: Dialer,
    cluster: ClusterId,
    own: NodeId,
    wants_proof: bool,
}

enum Reply {
    Report(Box<Report>),
    RefusedAsRemoved,
}

impl Inquiry {
    /// Asks all nodes at once, and the voters that they name, until all `secrets` may go. A node that fails to answer
    /// adds no evidence.
    async fn gather(&self, nodes: &[(NodeId, String)], secrets: &[(PathBuf, Secret)], evidence: &mut Evidence) {
        let mut asked = nodes.to_vec();
        let mut open: FuturesUnordered<_> = nodes.iter().map(|node| self.ask(node.clone())).collect();
        let gathering = async {
            while !secrets.iter().all(|(_, secret)| evidence.may_delete(secret, false)) {
                match open.next().await {
                    None => return,
                    Some(None) => {}
                    Some(Some(Reply::RefusedAsRemoved)) => evidence.was_removed = true,
                    Some(Some(Reply::Report(report))) => {
                        let voters = report.config.voters.iter().filter_map(|id| report.config.member(*id));
                        for voter in voters.map(|voter| (voter.id, voter.address.clone())) {
                            if voter.0 != self.own && !asked.contains(&voter) {
                                asked.push(voter.clone());
                                open.push(self.ask(voter));
                            }
                        }
                        evidence.reports.push(*report);
                    }
                }
            }
        };
        // What has arrived by then still counts.
        let _ = timeout(ANSWER_TIME_MAX, gathering).await;
    }

    async fn ask(&self, (node, address): (NodeId, String)) -> Option<Reply> {
        let mut connection = match self.dialer.dial(&address, node, self.cluster, ANSWER_TIME_MAX).await {
            Ok(connection) => connection,
            Err(error) => return (error.reason() == Some(Reason::Removed)).then_some(Reply::RefusedAsRemoved),
        };
        let mut signs_among = Vec::new();
        if self.wants_proof {
            let request = SigningRequest::create().and_then(|key| key.der()).ok()?;
            let certify =
                CertifyRequest { request, subject: Subject::Node(self.own).path(), hosts: vec![], days: None };
            if let Ok(AdministrationAnswer::Certified(certified)) =
                ask_one(&mut connection, 1, Administration::Certify(certify)).await
            {
                signs_among = certified.authorities;
            }
        }
        // Asked last, so that the node is a voter after it has signed.
        match ask_one(&mut connection, 2, Administration::Config).await.ok()? {
            AdministrationAnswer::Config { config, .. } => {
                Some(Reply::Report(Box::new(Report { node, config: *config, signs_among })))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_of_raftctl_count_as_its_secrets() {
        let directory = tempfile::tempdir().unwrap();
        Authority::create("demo", ClusterId(7)).unwrap().save(directory.path()).unwrap();
        for name in ["spare-ca.json", "backup-key-0123abcd", "backup-key", "backup-key-original", "key.pem"] {
            fs::write(directory.path().join(name), "").unwrap();
        }
        let found = secrets_in(directory.path());
        let found: Vec<_> = found.iter().map(|(path, _)| path.file_name().unwrap()).collect();
        assert_eq!(found, ["ca-key.pem", "spare-ca.json", "backup-key-0123abcd"]);
    }

    #[test]
    fn a_setting_names_a_file_by_its_name_or_through_a_link() {
        let directory = tempfile::tempdir().unwrap();
        let (file, link) = (directory.path().join("backup-key-0123abcd"), directory.path().join("link"));
        fs::write(&file, "").unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();
        let link = link.display();
        for setting in ["/moved/backup-key-0123abcd", &link.to_string(), &format!("s3://b?credentials={link}&a=b")] {
            assert!(names(setting, &file), "{setting}");
        }
        assert!(!names("/home/ann/backup.key", &file));
    }
}
