//! Keeps a running cluster although other archives have writes that it lacks, so that a restore chooses its archive.

use std::time::Duration;

use raftctl_admin::errors::failure;
use raftctl_archive::access::Access;
use raftctl_archive::rules::changes::Record;
use raftctl_archive::rules::end::newest_writes;
use raftctl_archive::rules::lineage::{self, Family, FolderFacts};
use raftctl_client::Client;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::entry::{describe, time_text};
use raftctl_kv::codec::RECORD_HEADER_BYTES;
use raftctl_kv::codec::entry::decode_entry;
use raftctl_raft::{ClusterId, Config, ENTRY_VERSION_OF_SUCCESSION, Index};
use raftctl_storage::layout::BackupConfig;
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::{ClientRole, Handover, KeepRequest, LOCAL_ADMIN, Position};

use crate::archives::{folder_address, name_of};

pub const REQUEST: &str = "the request to keep the cluster";

/// Maximum number of writes that are shown of one archive.
const WRITES_MAX: usize = 10;

const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub struct Keeping {
    /// The word that approves this plan. It changes with each write to a folder in `given_up`.
    pub approval: String,
    /// The folders that a restore no longer chooses, each with the entry up to which it was replaced before.
    pub given_up: Vec<(FolderFacts, u64)>,
    /// The clients whose revocations this cluster takes over.
    pub revoked: Vec<String>,
    /// Those of them that are known as its admins.
    pub revoked_admins: Vec<String>,
    /// For a replaced cluster: why the store does not show what is given up.
    pub unknown: Option<String>,
    request: KeepRequest,
}

/// What an archive has, and the kept cluster lacks.
#[derive(Clone, Debug)]
pub struct Loss {
    pub address: String,
    /// The index of its last change.
    pub change: u64,
    /// Its newest writes, each with its index and its time.
    pub writes: Vec<String>,
    /// Why the archive cannot be read.
    pub problem: Option<String>,
    /// The command that saves its state in a file.
    pub save: String,
}

impl Keeping {
    /// The plan for a replaced cluster if `plan` has none. Its leader knows the successor, so this needs no store.
    pub fn without_store(
        planned: Result<Option<Keeping>, Failure>,
        (name, id): (&str, ClusterId),
        config: &Config,
        deployment: Option<&str>,
    ) -> Keeping {
        let unknown = match planned {
            Ok(Some(keeping)) => return keeping,
            Ok(None) => "the store does not show the other cluster".to_owned(),
            Err(failure) => failure.to_string(),
        };
        let own = Handover::of_config(id, Index(0), config);
        // The marks change with each approval, so a word counts once.
        let scope = format!("{} {}", deployment.unwrap_or_default(), own.succession.clone().unwrap_or_default().text());
        Keeping {
            approval: Family::of(&[], &[name]).approval(id, true, Some(&scope)),
            given_up: Vec::new(),
            revoked: Vec::new(),
            revoked_admins: Vec::new(),
            unknown: Some(unknown),
            request: KeepRequest::between(&own, own.clone()),
        }
    }

    /// None if a restore chooses this cluster already.
    pub fn plan(
        folders: &[FolderFacts],
        name: &str,
        id: ClusterId,
        config: &Config,
        deployment: Option<&str>,
    ) -> Result<Option<Keeping>, Failure> {
        let archived = own_access(folders, name, id)?;
        let rivals = lineage::rivals(folders, id);
        if rivals.is_empty() {
            return Ok(None);
        }
        if config.entry_version < ENTRY_VERSION_OF_SUCCESSION {
            return Err(Failure::new(Code::InvalidRequest, format!("{name} cannot record this choice yet"))
                .cause("its log has an earlier entry version, until an upgrade is finished")
                .fix("upgrade all members, and finish the upgrade"));
        }
        let own = Handover::of_config(id, Index(0), config);
        let kept = lineage::keep(folders, name, &own, wall_ms());
        refuse_if_useless(folders, &kept)?;
        let request = KeepRequest::between(&own, kept);
        let revoked: Vec<String> = request.revoked.keys().cloned().collect();
        let admins = || archived.known.iter().filter(|client| client.role == ClientRole::Admin.to_string());
        let is_admin = |name: &&String| *name == LOCAL_ADMIN || admins().any(|admin| admin.name == **name);
        let marks = lineage::succession_of(folders, id).unwrap_or_default().marks;
        let marked = |id| marks.iter().filter(|mark| mark.cluster_id == id).map(|mark| mark.commit).max();
        Ok(Some(Keeping {
            approval: Family::of(folders, &[name]).approval(id, true, deployment),
            given_up: rivals.into_iter().map(|rival| (rival.clone(), marked(rival.id).unwrap_or(0))).collect(),
            revoked_admins: revoked.iter().filter(is_admin).cloned().collect(),
            revoked,
            unknown: None,
            request,
        }))
    }

    /// Reads the newest writes of the folders that are given up.
    pub fn losses(&self, section: &BackupConfig) -> Vec<Loss> {
        let key = section.key_file.as_ref().map(|file| format!(" --key-file {}", quoted(file))).unwrap_or_default();
        let loss = |(facts, marked): &(FolderFacts, u64)| {
            let address = folder_address(facts, section.to.as_deref().unwrap_or_default());
            let change = facts.change.index;
            let folder = Access::of(section, None).and_then(|access| access.open(name_of(facts)));
            let writes =
                folder.and_then(|folder| newest_writes(&folder, (*marked, change), WRITES_MAX, describe_write));
            let problem = facts.problem.clone().or(writes.as_ref().err().map(ToString::to_string));
            let save = format!("raftctl snapshot save {}.snap --from {}{key}", name_of(facts), quoted(&address));
            Loss { address, change, writes: writes.unwrap_or_default(), problem, save }
        };
        self.given_up.iter().map(loss).collect()
    }

    /// Commits the marks and the revocations in one entry. It may be repeated.
    pub async fn commit(&self, client: &mut Client) -> Result<(), Failure> {
        client.keep(&self.request, TIMEOUT).await.map(drop).map_err(|error| failure(REQUEST, &error))
    }
}

fn describe_write((header, record): &Record<'_>) -> String {
    let entry = decode_entry(header.kind, &record[RECORD_HEADER_BYTES..]);
    let text = entry.map_or_else(|error| error.to_string(), |entry| describe(&entry, true));
    format!("{} {} {text}", header.id.index.0, time_text(header.wall_ms).unwrap_or_default())
}

fn own_access<'a>(folders: &'a [FolderFacts], name: &str, id: ClusterId) -> Result<&'a Handover, Failure> {
    let own = folders.iter().find(|folder| folder.id == id && folder.has_data);
    own.and_then(|folder| folder.access.as_ref()).ok_or_else(|| {
        Failure::new(Code::ArchiveUnreachable, format!("cannot read the archive of {name}"))
            .cause(own.and_then(|folder| folder.problem.as_deref()).unwrap_or("the store has no data of this cluster"))
            .fix(("check `backup.to` and `backup.key_file`, and see what the leader reports: ", raftctl("status")))
    })
}

/// No mark covers a folder whose objects cannot even be listed.
fn refuse_if_useless(folders: &[FolderFacts], kept: &Handover) -> Result<(), Failure> {
    let mut after = folders.to_vec();
    for own in after.iter_mut().filter(|folder| folder.id == kept.cluster_id) {
        own.change = Position::new(u64::MAX, None, None);
        own.access = Some(kept.clone());
    }
    let Some(rival) = lineage::rivals(&after, kept.cluster_id).pop() else { return Ok(()) };
    Err(Failure::new(Code::ArchiveUnreachable, format!("cannot find the end of the archive {}", name_of(rival)))
        .cause(rival.problem.as_deref().unwrap_or("it has several forks"))
        .fix("make that folder readable, or move it out of the store"))
}
