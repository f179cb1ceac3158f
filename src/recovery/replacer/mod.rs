//! Gathers the evidence for `replacing::decide`, in the same way on every placement.
//!
//! Each call reads the stores again. A folder that has grown since the first read shows that its cluster runs, so the
//! time of a download or of a question counts towards the wait for that.

mod fencing;
mod life;
mod stores;
mod wording;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use raftctl_archive::access::Access;
use raftctl_archive::folder::FolderName;
use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_archive::store::split_options;
use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::witness::NamedWitness;
use raftctl_cluster::replacing::danger::{Danger, Reaction};
use raftctl_cluster::replacing::evidence::{
    Caller, Evidence, Found, Intent, Life, Medium, OldNodes, Restored, Start, Store, StoreRole, newest_archives,
};
use raftctl_cluster::replacing::{Decision, Source, decide};
use raftctl_cluster::spec::{RestorePolicy, Spec};
use raftctl_cluster::takeover::{Outlook, Takeover, handover_in};
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::{ClusterId, LogId};
use raftctl_storage::layout::BackupConfig;
use raftctl_storage::restore::ETCD_CLUSTER;
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::{Handover, Position};

use self::life::{Voters, WatchedStore};
pub use self::stores::{ArchiveOfNode, Lister, OtherMachines, in_place_of_hosts};
use crate::Frontend;
use crate::archives::Archive;
use crate::earlier_state::{ProgramUse, in_archive};

/// The words of `Question::CaKeyOnNodes`.
pub const CA_KEY_QUESTION: &str = "give the voters the key of the new CA, although the old cluster has kept its CA key offline\n    \
     a local restore with --external-ca keeps it offline";

/// The words of `Question::GiveUpBackup`.
pub const WRITES_QUESTION: &str = "give up the writes that only the continuous backup has";

/// One attempt to create a cluster.
pub struct Replacer {
    pub intent: Intent,
    /// The `backup:` section of the new cluster.
    section: BackupConfig,
    /// A directory with copies of the files that the section names.
    pub delivered: Option<PathBuf>,
    /// The history that the user has chosen for an automatic restore.
    pub history: Option<u32>,
    /// A further key that the user has named for it.
    pub key_file: Option<PathBuf>,
    /// False if the new nodes are known to have none, so that advice about it is left out.
    pub has_etcd_port: bool,
    /// The archive that the user has named.
    restored: Option<Archive>,
    /// The identities that came with the restored data.
    handovers: Vec<Found<Handover>>,
    /// Addresses that need a login, and that a host may have made up.
    unverified: RefCell<BTreeSet<String>>,
    has_asked_about_ca_key: Cell<bool>,
    /// The folders whose loss a question has covered. None stands for a store.
    asked_losses: RefCell<BTreeSet<Option<ClusterId>>>,
    gathered: RefCell<Gathered>,
}

#[derive(Default)]
struct Gathered {
    /// In the order of `Evidence::stores`.
    stores: Vec<WatchedStore>,
    /// What `Replacer::quiet_folders` has returned in an earlier process.
    quiet: Vec<String>,
    /// The chosen archive, if only the host of a node can download it.
    of_node: Option<ArchiveOfNode>,
    /// The last entry of the data that was read.
    last: Option<(ClusterId, LogId)>,
    /// The voters in the data that was read.
    voters: Option<Voters>,
    /// What the configuration in that data says.
    of_data: Option<Handover>,
    life: BTreeMap<ClusterId, Option<Life>>,
    /// The nodes and the result of the last decision.
    decided: Option<(OldNodes, Source)>,
}

/// A decision that allows the new cluster.
pub struct Verdict {
    pub source: Source,
    pub takeover: Takeover,
    /// The kind and the text of each danger.
    pub warnings: Vec<(&'static str, String)>,
    /// What the old clients can expect; empty without such clients.
    pub clients: Outlook,
    /// The witnesses to fence before the new cluster starts, beside those of the plan.
    pub witnesses: Vec<NamedWitness>,
    /// Those that the operator has not agreed to.
    pub unconfirmed: Vec<NamedWitness>,
    /// The addresses of those that `fence` has fenced.
    pub fenced: Vec<String>,
}

impl Replacer {
    /// For a command, which wants no copy and has no external CA until it changes `intent`.
    pub fn new(name: &str, start: Start, section: BackupConfig) -> Replacer {
        let name = name.to_owned();
        let stores = Vec::from_iter(section.to.as_deref().map(|address| WatchedStore::new(address, StoreRole::Own)));
        Replacer {
            intent: Intent {
                name,
                start,
                is_from_setting: false,
                wants_copy: false,
                has_external_ca: false,
                caller: Caller::Command,
            },
            section,
            delivered: None,
            history: None,
            key_file: None,
            restored: None,
            handovers: Vec::new(),
            unverified: RefCell::default(),
            has_asked_about_ca_key: Cell::new(false),
            asked_losses: RefCell::default(),
            has_etcd_port: true,
            gathered: RefCell::new(Gathered { stores, ..Gathered::default() }),
        }
    }

    /// For an empty cluster.
    pub fn of_file(name: &str, file: Option<&Spec>, is_fresh: bool) -> Replacer {
        let is_from_setting = file.is_some_and(|file| file.restore == RestorePolicy::Never);
        let start = if is_fresh || is_from_setting { Start::Fresh } else { Start::New };
        let mut replacer = Replacer::new(name, start, file.map(Spec::backup).unwrap_or_default());
        replacer.intent.is_from_setting = is_from_setting;
        replacer.has_etcd_port = file.is_none_or(Spec::has_etcd_port);
        replacer
    }

    /// Call this before the download of an archive that the user has named.
    pub fn watch(&mut self, archive: &Archive) {
        let Gathered { stores, life, .. } = self.gathered.get_mut();
        stores.insert(0, WatchedStore::new(&archive.store_address, StoreRole::Restored));
        stores[0].note(archive.folders(), life);
        self.restored = Some(archive.clone());
    }

    /// Makes this the restore of a state. `cluster` and `line`: as in `Restored`.
    pub fn restore(&mut self, backup: &Backup, medium: Medium, cluster: Option<String>, line: ClusterId) {
        let last = Position::of(backup.loaded.meta.last, Some(backup.loaded.meta.link));
        self.intent.start =
            Start::Restore(Box::new(Restored { medium, cluster, last, handover: backup.handover(), line }));
        self.gathered.get_mut().note_data(backup);
    }

    /// Adds identities that belong to the restored state. With those, a backup file is as good as a directory.
    pub fn add_handovers(&mut self, handovers: impl IntoIterator<Item = Handover>) {
        let Start::Restore(restored) = &mut self.intent.start else { return };
        let own = handovers.into_iter().filter(|handover| handover.cluster_id == restored.handover.cluster_id);
        self.handovers.extend(own.map(Found::Present));
        if restored.medium == Medium::File && !self.handovers.is_empty() {
            restored.medium = Medium::Log;
        }
    }

    /// Reads the identity beside each of these logs, unless the new cluster inherits nothing.
    pub fn read_handovers(&self, logs: &[Log], read: impl Fn(&Log) -> Found<Handover>) -> Vec<Found<Handover>> {
        logs.iter().filter(|_| !matches!(self.intent.start, Start::New | Start::Fresh)).map(read).collect()
    }

    /// The clusters whose clients the new one is going to serve, as far as the stores have been read.
    pub fn predecessors(&self) -> Vec<ClusterId> {
        self.evaluate(&OldNodes::untouched(self.handovers.clone())).takeover.predecessors()
    }

    /// Whether the caller must now ask `CA_KEY_QUESTION`, and end without consent. True at most once.
    pub fn must_ask_about_ca_key(&self) -> bool {
        let decided = self.gathered.borrow().decided.as_ref().map(|(nodes, _)| nodes.clone());
        let nodes = decided.unwrap_or_else(|| OldNodes::untouched(self.handovers.clone()));
        self.evaluate(&nodes).dangers.contains(&Danger::CaKeyOnNodes) && !self.has_asked_about_ca_key.replace(true)
    }

    /// Whether the caller must now ask `WRITES_QUESTION` about the last decision. True once for each loss.
    pub fn must_ask_about_writes(&self) -> bool {
        let decided = self.gathered.borrow().decided.as_ref().map(|(nodes, _)| nodes.clone());
        // A recovery has its own confirmation.
        let Some(nodes) = decided.filter(|_| !matches!(self.intent.start, Start::Recovery { .. })) else {
            return false;
        };
        let loss = |danger: Danger| match danger {
            _ if danger.reaction(&self.intent) != Reaction::Ask => None,
            Danger::CaKeyOnNodes => None,
            Danger::GivesUpArchive(id) | Danger::FolderUnreadable(id) => Some(Some(id)),
            _ => Some(None),
        };
        let mut asked = self.asked_losses.borrow_mut();
        let count = asked.len();
        asked.extend(self.evaluate(&nodes).dangers.into_iter().filter_map(loss));
        asked.len() > count
    }

    /// Adds both questions to those of a plan. The plan cannot know them, because it reads no identities and no stores.
    pub fn with_own_questions(&self, questions: &[Question]) -> Vec<Question> {
        let replaces = questions.iter().any(|one| matches!(one, Question::Restore(_) | Question::Recover { .. }));
        let own = (replaces && self.must_ask_about_ca_key()).then_some(Question::CaKeyOnNodes);
        questions
            .iter()
            .cloned()
            .chain(own)
            .chain(self.must_ask_about_writes().then_some(Question::GiveUpBackup))
            .collect()
    }

    /// Changes nothing.
    ///
    /// # Errors
    /// The cluster must not be created.
    pub fn decide(&self, frontend: &dyn Frontend, mut nodes: OldNodes, lister: Lister<'_>) -> Result<Verdict, Failure> {
        self.refuse_address_of_folder()?;
        nodes.handovers.extend_from_slice(&self.handovers);
        frontend.during("looking for archives", || self.read_stores(lister));
        let decision = loop {
            let decision = self.evaluate(&nodes);
            if let Some((address, role)) = decision.to_read() {
                frontend.during("looking for archives", || self.add_store(address, role, lister));
            } else if decision.to_watch().is_empty() {
                break decision;
            } else {
                // Each round settles all clusters that were known before it, and a new folder is a sign of life.
                let watch = || self.look_for_life(&decision.to_watch(), &nodes, lister);
                frontend.during("checking that the old cluster has ended", watch)?;
            }
        };
        if let Some(danger) = decision.refusal(&self.intent) {
            return Err(self.refusal(danger, &decision));
        }
        // Another machine has listed the store, but the download comes only after the survivors have stopped.
        if let Source::Archive(id) = decision.source
            && lister.is_some()
            && self.source().is_none()
        {
            let of_node = self.node_for_download(id, &nodes)?;
            self.gathered.borrow_mut().of_node = of_node;
        }
        // A recovery reads its source only after its last question.
        if !matches!(self.intent.start, Start::Recovery { .. }) {
            require_same(self.source(), decision.source)?;
        }
        self.gathered.borrow_mut().decided = Some((nodes, decision.source));
        Ok(self.verdict(decision))
    }

    /// Repeats the last decision with the present stores, just before the cluster is created.
    ///
    /// # Errors
    /// It must no longer be created from the same source.
    pub fn decide_again(&self, frontend: &dyn Frontend, lister: Lister<'_>) -> Result<Verdict, Failure> {
        let (nodes, source) = self.gathered.borrow().decided.clone().expect("a decision precedes the creation");
        let verdict = self.decide(frontend, nodes, lister)?;
        require_same(Some(source), verdict.source).map(|()| verdict)
    }

    /// The source of the last decision.
    pub fn source(&self) -> Option<Source> {
        self.gathered.borrow().decided.as_ref().map(|(_, source)| *source)
    }

    /// The cluster whose archive the last decision has chosen.
    pub fn chosen_archive(&self) -> Option<ClusterId> {
        if let Some(Source::Archive(id)) = self.source() { Some(id) } else { None }
    }

    /// Downloads the archive that the last decision has chosen; none if it has chosen another source.
    pub fn download(&self, frontend: &dyn Frontend, program: Option<&str>) -> Result<Option<Backup>, Failure> {
        let Some(id) = self.chosen_archive() else { return Ok(None) };
        let archive = self.open(id)?;
        let program = ProgramUse::RunsCalls(program);
        let found = in_archive(frontend, &archive, None, program).map_err(|failure| self.with_way_out(failure, id))?;
        frontend.announce(&found);
        let backup = found.into_backup();
        self.note_download(&backup);
        Ok(Some(backup))
    }

    /// The chosen archive, if the caller must download it on the host of a node, and then call `note_download`.
    pub fn archive_of_node(&self) -> Option<ArchiveOfNode> {
        self.gathered.borrow().of_node.clone()
    }

    pub fn note_download(&self, backup: &Backup) {
        let mut gathered = self.gathered.borrow_mut();
        gathered.note_data(backup);
        // Only the data names the voters, so the next decision asks them.
        gathered.life.retain(|watched, life| *watched != backup.cluster_id || life.is_some());
    }

    /// The cluster and the last entry of the archive that was downloaded.
    pub fn downloaded(&self) -> Option<(ClusterId, LogId)> {
        self.gathered.borrow().last.filter(|_| matches!(self.source(), Some(Source::Archive(_))))
    }

    fn evaluate(&self, nodes: &OldNodes) -> Decision {
        let gathered = self.gathered.borrow();
        let access = self.section.to.as_ref().and_then(|_| Access::of(&self.section, self.delivered.as_deref()).ok());
        let own_keys = access.map(|access| access.key.map(|keys| keys.ids()).unwrap_or_default());
        decide(Evidence {
            own_keys: own_keys.as_deref(),
            intent: &self.intent,
            nodes,
            stores: &gathered.stores(),
            of_data: gathered.of_data.as_ref(),
            life: &gathered.life,
            now_ms: wall_ms(),
        })
    }

    /// The newest archive of a cluster, and its store.
    fn newest(&self, id: ClusterId) -> Option<(Store, FolderFacts)> {
        let stores = self.gathered.borrow().stores();
        newest_archives(&stores).get(&id).map(|(store, folder)| ((*store).clone(), (*folder).clone()))
    }

    fn folder(&self, id: ClusterId) -> FolderFacts {
        self.newest(id).map_or_else(|| FolderFacts::new(&self.intent.name, id), |(_, folder)| folder)
    }

    /// The folder of one archive has no folders in it, so it would pass for an empty store.
    fn refuse_address_of_folder(&self) -> Result<(), Failure> {
        let (place, _) = split_options(self.section.to.as_deref().unwrap_or_default());
        let starts_empty = matches!(self.intent.start, Start::New | Start::Fresh | Start::Automatic);
        match place.rsplit('/').next().and_then(FolderName::parse) {
            Some(name) if starts_empty => Err(Failure::new(
                Code::ArchiveExists,
                "`backup.to` is the address of one archive, and not of its store",
            )
            .fix(format!("remove /{name} from `backup.to`"))),
            _ => Ok(()),
        }
    }

    fn verdict(&self, decision: Decision) -> Verdict {
        let Decision { source, mut takeover, mut dangers, witnesses: old_witnesses, .. } = decision;
        let of_data = self.gathered.borrow().of_data.clone();
        if let Some(of_data) = &of_data {
            takeover = takeover.with_data(of_data);
        }
        dangers.retain(|danger| takeover.is_successor() || *danger != Danger::RotationOpen);
        dangers.retain(|danger| !self.has_asked_about_ca_key.get() || *danger != Danger::CaKeyOnNodes);
        let mut warnings: Vec<_> = dangers.iter().filter_map(|danger| self.warning(danger)).collect();
        warnings.dedup();
        let mut witnesses = Vec::new();
        for old in old_witnesses {
            match takeover.is_successor() {
                true if old.is_fenced => witnesses.push(old.named),
                true => warnings.push(fencing::left_open(&old.named, "it may belong to another deployment")),
                false => warnings.push(fencing::of_copy(&old.named)),
            }
        }
        let has_clients = source.cluster_id().is_some_and(|id| id != ETCD_CLUSTER);
        let mut clients =
            if has_clients { takeover.outlook(&self.intent.name, of_data.as_ref()) } else { Outlook::default() };
        clients.settings.take_if(|_| !self.has_etcd_port);
        Verdict { source, takeover, warnings, clients, ..Verdict::of_witnesses(witnesses) }
    }
}

impl Gathered {
    fn note_data(&mut self, backup: &Backup) {
        self.voters = Some(Voters::of_backup(backup));
        self.of_data = Some(backup.handover());
        self.last = Some((backup.cluster_id, backup.loaded.meta.last));
    }

    fn stores(&self) -> Vec<Store> {
        self.stores.iter().map(WatchedStore::evidence).collect()
    }
}

fn require_same(before: Option<Source>, now: Source) -> Result<(), Failure> {
    if before.is_none_or(|before| before == now) {
        return Ok(());
    }
    Err(Failure::new(Code::SeveralArchives, "the archives have changed meanwhile, so no cluster was created")
        .fix("run the same command again"))
}

/// The identity of the node in a directory on this machine.
pub fn read_handover(directory: &Path) -> Found<Handover> {
    let what = format!("cannot use the identity in {}", directory.display());
    handover_in(directory).map_err(|error| Failure::new(Code::NodeIdentity, what).because(&error)).into()
}
