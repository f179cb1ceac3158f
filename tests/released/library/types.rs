//! The public types of the modules `api`, `client`, `inspect`, `program` and `state_machine`, and the types of their
//! fields. This does not compile if a variant or field was removed, which breaks programs, or added, which breaks those
//! that match or build the whole type. Put additions into a new type that is `#[non_exhaustive]`.

use raftctl::{api, client, codec, inspect, program, raft, state_machine, storage, story, transport};

/// `Type: every variant { every field };`
macro_rules! variants {
    ($($it:ty: $($variant:ident $({ $($field:tt)+ })?)+;)+) => {
        $(const _: fn(&$it) = |it| {
            type It = $it;
            match it { $(It::$variant { $($($field: _,)+)? } => (),)+ }
        };)+
    };
}

/// `Type { every field }`
macro_rules! fields {
    ($($it:ty { $($field:tt)* })+) => {
        $(const _: fn(&$it) = |it| {
            type It = $it;
            let It { $($field: _,)* } = it;
        };)+
    };
}

/// Like `variants!`, for types that may get more variants.
macro_rules! some_variants {
    ($($it:ty: $($variant:ident $({ $($field:tt)+ })?)+;)+) => {
        $(const _: fn(&$it) = |it| {
            type It = $it;
            match it { $(It::$variant { $($($field: _,)+)? } => (),)+ _ => () }
        };)+
    };
}

/// Like `fields!`, for types that may get more fields, or have private ones.
macro_rules! some_fields {
    ($($it:ty { $($field:tt)* })+) => {
        $(const _: fn(&$it) = |it| {
            let _ = (it, $(&it.$field,)*);
        };)+
    };
}

variants! {
    api::Administered: Config { config at log_time_ms } Changed { at } Certified { 0 } AuthorityKey { 0 }
        Unsigned { 0 };
    api::Administration: Config Change { 0 } Certify { 0 } AuthorityKey Renew Sign { 0 } Succeed;
    api::AdministrationAnswer: Config { config at log_time_ms } Changed { at } Certified { 0 } AuthorityKey { 0 }
        Unsigned { 0 };
    api::Answer: Written { revision term outcome } Traced { revision term outcome receipt } Value { item at }
        Items { items more at } Changes { changes up_to } Status { 0 } Metrics { 0 } Transferring { to } Links { 0 }
        Snapshot { 0 } SnapshotPart { 0 } Administered { 0 } Refused { 0 };
    api::Ask: Write { 0 } Traced { 0 } Read { query consistency at_least } Watch { keys after previous wait } Status
        Metrics Snapshot { at_least } SnapshotPart { snapshot offset length } Transfer { to } Cut { links lasts }
        Heal { peers } Administer { 0 };
    api::ChangeProblem: QuorumLost NotNow NotReady Impossible;
    api::Consistency: Linearizable Lease Stale;
    api::Keys: One { 0 } Prefix { 0 };
    api::MemberChange: Promote { 0 } Demote { 0 } Remove { 0 } Trust { 0 };
    api::Query: Get { key } Scan { prefix after limit keys_only };
    api::Refused: NotLeader { leader } Busy Unavailable { because } DiskFull Unknown Discarded
        SessionExpired { log_time_ms } Compacted { oldest } KeyTooLarge { size_bytes limit_bytes }
        ValueTooLarge { size_bytes limit_bytes } Invalid { because } Denied { because } Unchanged { problem because };
    api::RequestBody: Write { 0 } Traced { 0 } Read { query consistency at_least } Watch { keys after previous wait }
        Status Metrics Snapshot { at_least } SnapshotPart { snapshot offset length } Transfer { to }
        Cut { links lasts } Heal { peers } Administer { 0 };
    api::Right: Read Write Administer;
    api::problems::Severity: Info Warning Error;
    client::Aim: Leader Read Anyone Node { 0 };
    client::Cause: NoLeader TooLate Silent { node waited } Unreachable { node source } ConnectionLost { node because }
        LeadershipLost { node } Busy { node } DiskFull { node } PinnedToFollower { node } Refused { node because }
        NoSuchNode { node } Discarded SessionExpired RefusedLater { because } Cancelled Stopped;
    client::ClientError: Unavailable { 0 } Unknown { 0 } SessionExpired Denied { 0 }
        KeyTooLarge { size_bytes limit_bytes } ValueTooLarge { size_bytes limit_bytes } Compacted { oldest }
        Invalid { because } Forbidden { because } Unchanged { problem because };
    client::IdentifyError: Bind { 0 } Dial { 0 };
    client::join::RefusedToJoin: Unreachable { 0 } Impostor { 0 } Refused { because } Late { because } Identity { 0 };
    codec::Entry: Noop Command { 0 } Transaction { 0 } Request { 0 } Config { config settings } Tick { elapsed_ms };
    codec::EntryError: Malformed { 0 } UnknownKind { 0 } UnknownCommand;
    codec::Kind: Noop Command Config Tick Unknown { 0 };
    inspect::bisect::ConditionError: NoKey Word { word } Number { word };
    inspect::diff::DiffError: Walk { name source } Clusters { one other } Redacted { one other };
    inspect::diff::Verdict: Agree TailsDiffer CommittedDiffer;
    inspect::export::ImportError: Json { 0 } Schema { found expected } Field { what text } Order { expected found }
        Term { before found } Check { stated computed } Count { stated found } Unfinished Behind;
    inspect::export::Line: Begin { cluster node before link commit } Record { header record } End { complete };
    inspect::identify::IdentifyError: Read { path source } Foreign { path } Archive { 0 };
    inspect::recovery_plan::Mismatch: NoScan { chosen } Edited { found computed } OtherNode { chosen node }
        Moved { node was now } Changed { node };
    inspect::recovery_plan::PlanError: Nobody Twice { node } Clusters { one other } Quorum { nodes }
        Unaccounted { nodes } Found { node } Stranger { node };
    inspect::redact::RedactError: Walk { 0 } Rebuild { 0 };
    inspect::replay::Begin: Near { 0 } Early;
    inspect::replay::Change: Added { 0 } Removed { 0 } Changed { from to };
    inspect::replay::ReplayError: Walk { 0 } Damaged { damage reached } BeginsLater { first } Forgotten { oldest }
        Ends { last } NotUnderstood { id source };
    inspect::survivor::SurvivorError: NoNode { path } Running { path } Redacted { path } File { 0 } Walk { 0 }
        Replay { 0 };
    inspect::tails::CommitStatus: Committed PossiblyCommitted CertainlyNotCommitted;
    inspect::tails::Fate: Committed PossiblyCommitted CertainlyNotCommitted;
    inspect::votes::Outcome: Wins MayWin Loses;
    raft::Goal: Learner Voter InPlaceOf { 0 };
    raft::Role: Follower PreCandidate Candidate Leader;
    raft::TrustChange: Invite { 0 } Withdraw { 0 } Authorities { 0 } Revoke { 0 };
    state_machine::Applied: Written { 0 } Discarded SessionExpired;
    state_machine::Branch: Then Otherwise;
    state_machine::Expect: Absent Value { 0 } Revision { 0 };
    state_machine::ExpectRef<'static>: Absent Value { 0 } Revision { 0 };
    state_machine::HistoryError: Order { number } Content { number } TooMany Digest { stated found };
    state_machine::LeasesError: Order { number } Key { number } Digest { stated found };
    state_machine::Operation: Put { value } Delete Append { value } Incr { by } Cas { expect value } Lease { ttl_ms };
    state_machine::OperationRef<'static>: Put { value } Delete Append { value } Incr { by } Cas { expect value }
        Lease { ttl_ms };
    state_machine::Outcome: Written Deleted { found } Incremented { value } ConditionFailed { current }
        Rejected { because } Leased { found } Transaction { 0 } TransactionRejected { 0 };
    state_machine::Rejection: NotANumber Overflow ValueTooLarge { size_bytes limit_bytes }
        ResultTooLarge { limit_bytes };
    state_machine::RestoreError: Order { number } History { number } Count { stated found } Digest { stated found }
        Published { index };
    state_machine::Step: Get { key } Write { 0 };
    state_machine::StepOutcome: Read { 0 } Written { 0 };
    state_machine::Test: Value { 0 } Revision { 0 } Version { 0 } Exists { 0 };
    state_machine::TransactionError: Conditions { count } Steps { branch count } Twice { branch step }
        Cas { branch step };
    state_machine::Update: Command { 0 } Transaction { 0 };
    state_machine::UpdateRef<'static>: Command { 0 } Transaction { 0 };
    storage::OnCorruption: Recover Refuse;
    storage::SyncMode: Always None;
    storage::archive::ArchiveError: Io { path source } Foreign { path } Damaged { path offset explanation };
    storage::layout::FileError: Missing { path } Io { path source } Yaml { path source } Json { path source }
        SegmentSize { path found };
    storage::reader::DamageKind: Header Record Marker Chain Missing HardState Snapshot Version Unreadable;
    storage::reader::Item: Segment { 0 } Record { file offset header payload } Marker { file offset marker }
        Damage { 0 } TornTail { file offset length_bytes } Dead { file offset length_bytes replaced_by from };
    storage::reader::WalkError: Io { path source } NotALog { path };
    storage::rebuild::RebuildError: Exists { path } Io { path source };
    storage::segment::Cause: Founded Rolled Truncated Reset;
    transport::BindError: InUse { address source } Bind { address source } Tls { 0 };
    transport::ConnectionLost: TimedOut Reset ClosedByNode { because } ClosedHere Protocol { because };
    transport::DialError: Resolve { address source } Address { address because } Unreachable { address }
        Timeout { address after } WrongNode { address because } Untrusted { address because }
        RefusedCertificate { address because } Refused { address because } Lost { address source };
    transport::identity::CertificateError: Unreadable NoName UnknownName { 0 };
    transport::identity::IdentityError: Read { path source } Write { path source } Mode { path mode wanted }
        Owner { path owner user } Malformed { path because } KeyMismatch { path } ForeignKey Name { what }
        Certificate { 0 } Issue { 0 };
    transport::join::JoinError: Resolve { address source } Bind { 0 } Nobody { address }
        WrongAuthority { address because } Refused { address because } Unanswered { address because };
}

fields! {
    api::Certified { chain authorities }
    api::CertifyRequest { request subject hosts days }
    api::ClientId { 0 }
    api::CutLinks { from to }
    api::Hint { id name address }
    api::Item { key value revision created version }
    api::KeyChange { revision key current previous }
    api::MemberStatus { id name address role matched last_contact_ms rising }
    api::NodeStatus { cluster cluster_id name id state term leader durable commit applied first last elections
        config_index members quorum_contact pid version started data_dir log_file sync_p99_ms disk_free_bytes
        cert_expires digest log_time_ms election_timeout_ms unsafe_sync refused_messages cut snapshot snapshot_time
        disk_low lease_ms http speaks entry_version joint authority_expires cert_serial cert_issuer }
    api::Receipt { durable acknowledged committed applied }
    api::Request { id ask }
    api::Response { id answer }
    api::State { value revision created version }
    api::StoryPlace { process number }
    api::Traffic { open opened received_bytes sent_bytes }
    api::WriteTimings { durable acknowledged committed applied }
    api::judgement::Known { against apart }
    api::problems::Problem { code severity node since message fix }
    client::Call { token ask aim deadline }
    client::ClientOptions { cluster endpoints identity pinned }
    client::Completion { token result }
    client::Endpoint { id name address }
    client::Read { item at node }
    client::Reply { answer node }
    client::Written { revision term outcome node }
    client::join::JoiningNode { name address storage stays_learner }
    client::join::Member { cluster admitted identity }
    client::join::Newcomer { name address storage stays_learner }
    client::view::ClusterView { time cluster cluster_id leader term writable quorum voters voters_reachable
        tolerates_failures lease_ms config problems next_stop members }
    client::view::ConfigView { index joint entry_version }
    client::view::DigestView { index hash }
    client::view::DiskMember { id role }
    client::view::DiskView { cluster cluster_id term durable snapshot config_index members }
    client::view::Expiration { what at }
    client::view::LocalProcess { running paused pid data_dir log_file disk }
    client::view::MemberView { name id role rising address state reachable fault term durable commit applied first
        snapshot snapshot_time lag pid data_dir log_file http version speaks started last_contact_ms sync_p99_ms
        disk_free_bytes cert_expires elections digest }
    client::view::NextStop { what at }
    codec::Loaded { meta settings image }
    codec::RecordHeader { check link length_bytes kind version id wall_ms }
    codec::Settings { election_timeout heartbeat_interval pre_vote check_quorum lease_reads clock_drift_ppm
        max_inflight_bytes max_value_size max_pending_bytes history_changes history_bytes }
    codec::join::Admitted { id name cluster certified at members is_key_external }
    codec::token::Token { id secret authority addresses }
    inspect::bisect::Bisection { from to held_before found }
    inspect::bisect::Found { step before after }
    inspect::bundle::FileEntry { path bytes }
    inspect::bundle::Manifest { cluster made version os architecture with_log redacted left_out files }
    inspect::diff::Diff { verdict agree_until logs differences tails elections }
    inspect::diff::Difference { index between terms committed }
    inspect::diff::LogEnds { node path first last last_term commit snapshot term damaged recovering }
    inspect::entry::CommandView { op key value by expect_value expect_revision expect_absent ttl_ms base64 }
    inspect::entry::ConditionView { key value revision version exists base64 }
    inspect::entry::ConfigView { joint members }
    inspect::entry::EntryView { node index term time kind says op command transaction session serial config
        payload_bytes file offset }
    inspect::entry::MemberView { name id role address }
    inspect::entry::Place<'static> { node file offset }
    inspect::entry::TransactionView { conditions then otherwise }
    inspect::export::ExportEnd { entries complete }
    inspect::export::ExportHeader { cluster_id node_id before_index before_term before_check commit }
    inspect::export::ExportedEntry { index term kind code wall_ms check payload says }
    inspect::filter::Filter { index term kinds key prefix session author since_ms until_ms size_bytes text }
    inspect::identify::Finding { path kind about facts damage picture inside }
    inspect::log::SegmentName { path sequence first }
    inspect::log::SnapshotName { path last }
    inspect::log::StoredEntry { file offset header payload }
    inspect::picture::SegmentPicture { file sequence opened first last file_bytes piece_bytes pieces }
    inspect::recovery_plan::Loss { first last term held_by committed }
    inspect::recovery_plan::Plan { cluster cluster_id chosen survivors lost losses checksum }
    inspect::replay::Step { entry applied }
    inspect::stat::LogStat { node path entries first last last_term terms commit noops commands configs ticks unknown
        record_bytes payload_bytes largest_payload_bytes segments file_bytes sync_markers dead_bytes torn_bytes
        damaged first_time last_time sizes by_term rates }
    inspect::stat::RateBucket { time time_ms entries record_bytes }
    inspect::stat::Rates { bucket_ms buckets }
    inspect::stat::SizeBucket { up_to_bytes entries }
    inspect::stat::TermCount { term first last entries }
    inspect::survivor::Scan { cluster cluster_id node node_id storage_id term last last_term last_check commit terms
        members damage recovering }
    inspect::survivor::ScannedMembers { index names voters }
    inspect::survivor::Survivor { scan cluster_id loaded file }
    inspect::survivor::TermRun { term first last }
    inspect::tails::Tail { first last term held_by verdict reason }
    inspect::verify::DamageView { file offset kind explanation }
    inspect::verify::SnapshotVerification { file last last_term file_bytes whole }
    inspect::verify::Verification { node path whole segments entries first last last_term commit checked_bytes
        torn_bytes dead_bytes not_understood snapshots damage notes }
    inspect::votes::Election { node last last_term outcome votes refusals unknown reason }
    raft::ClusterId { 0 }
    raft::Config { voters outgoing learners next_learners auto_leave members next_id rising entry_version trust
        settings_history client_urls }
    raft::HardState { term vote }
    raft::Index { 0 }
    raft::Invitation { id secret_hash ends_ms name goal taken }
    raft::InvitationId { 0 }
    raft::LogId { term index }
    raft::Member { id name address storage }
    raft::NodeId { 0 }
    raft::PendingPromotion { id replaces }
    raft::Revoked { name issued_until_s }
    raft::SettingsRevision { index by wall_ms settings }
    raft::SnapshotId { last size_bytes digest }
    raft::SnapshotMeta { last config config_index size_bytes digest link log_bytes }
    raft::StorageId { 0 }
    raft::Taken { by key_hash }
    raft::Term { 0 }
    raft::Trust { invitations authorities revoked }
    state_machine::Change { revision current previous }
    state_machine::Command { key operation }
    state_machine::CommandRef<'static> { key operation }
    state_machine::Condition { key test }
    state_machine::Current { value revision version }
    state_machine::HistoryLimits { changes_max bytes_max }
    state_machine::Lease { ttl_ms ends_ms }
    state_machine::LeaseId { 0 }
    state_machine::MapFacts { applied entries sum published }
    state_machine::Page { entries more }
    state_machine::Scan<'static> { prefix after items_max bytes_max keys_only }
    state_machine::SessionId { 0 }
    state_machine::SessionLimits { lifetime_ms sessions_max answers_max session_bytes_max table_bytes_max }
    state_machine::SessionTag { session serial awaited_from opened_ms }
    state_machine::Transaction { conditions then otherwise }
    state_machine::TransactionOutcome { branch results }
    state_machine::TransactionRejection { branch step because }
    state_machine::WriteRef<'static> { update session elapsed_ms }
    state_machine::Written { revision term outcome }
    state_machine::sessions::Answer { serial written }
    storage::hard_state::LogEnd { sequence offset }
    storage::hard_state::Slot { cluster_id node storage counter hard_state commit_hint clean_end }
    storage::layout::NodeFile { cluster cluster_id id name listen advertise http etcd peers storage }
    storage::layout::StorageSection { segment_size_bytes sync on_corruption snapshot_every retain_entries }
    storage::reader::Damage { file offset kind explanation }
    storage::reader::SegmentItem { file header length_bytes until }
    storage::segment::Marker { sequence offset last last_check commit_hint continued }
    storage::segment::SegmentHeader { cluster_id node storage sequence first term_before link cause }
}

some_variants! {
    api::MemberHealth: KeepsUp Behind Silent Down Paused Recovering DiskFull Unknown;
    api::expiries::ExpiryKind: Node Authority PreviousCa SpareCa PredecessorCa ClientCa Intermediate Client External
        Unknown;
    api::expiries::Renewal: Automatic OnUse Manual;
    api::problems::Alert: Silent General Own { 0 } CoveredBy { 0 };
    api::problems::Gate: Check HelmTest Healthy Plan Upgrade Permit Readiness Integrity;
    client::LockError: Expired Deleted NotRenewed { after } Store { 0 } Client { 0 } Bind { 0 };
    client::story::Closeness: Events States Details;
    client::story::News: Records { records has_more } Away { because } Refused { because } TooOld;
    inspect::effects::Effect: Accepted ConditionFailed Nothing { 0 } Refused { 0 };
    inspect::effects::Unknown: StateMissing StateTooLarge;
    inspect::node_logs::NodeLogsError: Io { path source } Archive { 0 } NoLogs;
    state_machine::CompareTo: Version { 0 } Created { 0 } Modified { 0 } Value { 0 } Lease { 0 };
    state_machine::Damage: Key { revision } Keys KeyIndex History Leases Sessions Users;
    state_machine::LeaseTableError: Order { number } Unknown { id } Digest { stated found };
    state_machine::Order: Key Version Created Modified Value;
    state_machine::QueryResponse: Range { 0 } Leases { leases more };
    state_machine::Relation: Equal Greater Less NotEqual;
    state_machine::StepResponse: Range { 0 } Put { previous } DeleteRange { deleted previous } Txn { 0 };
    state_machine::StoreError: KeyNotFound LeaseNotFound LeaseExists Compacted { oldest } FutureRevision { newest }
        ValueTooLarge { size_bytes limit_bytes } ResponseTooLarge { limit_bytes };
    state_machine::StoreQuery: Range { query skip } Leases { from limit wants_keys };
    state_machine::StoreRequest: Txn { 0 } GrantLease { id ttl_ms } RenewLeases { ids } RevokeLease { id }
        Compact { revision };
    state_machine::StoreRequestError: EmptyKey TooManyParts DuplicateKey { key } LeaseWithoutId LeaseTtl { ttl_ms };
    state_machine::StoreResponse: Txn { 0 } LeaseGranted { id ttl_ms } LeasesRenewed { ttls_ms } LeaseRevoked
        Compacted;
    state_machine::TxnPart<'static>: Compare { 0 } Step { 0 };
    state_machine::TxnStep: Range { 0 } Put { 0 } DeleteRange { 0 } Txn { 0 };
    story::What: State { 0 } Event { node what says rule term index seq } Sent { node to m term says } Got { node m }
        Lost { node m because } Fault { node what says command } Client { node what outcome revision } Say { says }
        Ask { says answers then } Differs { node rule says } Broken { rule says } Missed { count because } Unknown;
}

some_fields! {
    api::CheckFacts { memory_passed_ms files_passed_ms compared_ms not_compared refuses_reads needs_replacement
        repairs last_repair_ms }
    api::Judgement { takes_writes takes_reads can_lose because voters voter_sets }
    api::NodeFacts { problems voter_sets standings apart_from disk_needed_bytes settings etcd reports_expiries
        checks }
    api::SettingsChange { settings only_if }
    api::StoryRequest { after detailed wait }
    api::clients::ChainLink { subject issuer key_id issuer_key_id issued_s expires_s }
    api::clients::ClientReport { inherited_hosts expiries }
    api::clients::KnownClient { uses_etcd first_connected_ms needed_ms chain }
    api::clients::KnownClients { member_hosts others }
    api::expiries::Expiry { kind name issued_s expires_s renewal used_s fix }
    api::judgement::Voter { id name standing }
    api::problems::AlertRule { name duration severity summary description }
    api::problems::Policy { code from blocks alert }
    client::Answered { revision term result node }
    client::Client { }
    client::Found { at result node }
    client::Lock { }
    client::LockHolder { key value token lease }
    client::LockOptions { name value ttl timeout }
    client::Question { query consistency at_least }
    client::SettingsInForce { settings at is_committed }
    client::Watcher { }
    client::restarts::NodeRestarts { node count ended ended_at reason next_start }
    client::story::Follower { }
    client::story::Told { node news }
    client::view::ChecksView { memory_passed files_passed comparison_passed not_compared refuses_reads
        needs_replacement repairs last_repair }
    client::view::ClusterReport { view judgement restarts etcd checks }
    client::view::Evidence { facts voters_on_disks restarts on_hosts ca_directory }
    codec::snapshot::Image { }
    inspect::bisect::Condition { }
    inspect::bundle::Bundle { }
    inspect::configs::ConfigChange { settings started moved invited invitations_over revoked has_other_authorities
        entry_version succession }
    inspect::configs::ConfigChanges<'static> { }
    inspect::export::Importer { }
    inspect::extent::Extent { source first last commit may_be_truncated }
    inspect::log::Entries { }
    inspect::log::Source { node path }
    inspect::node_logs::NodeLogs { cluster logged }
    inspect::picture::Artist { }
    inspect::redact::LeftOut { }
    inspect::replay::Replay<'static> { }
    inspect::stat::Counter { }
    inspect::survivor::Recoverable { outline }
    program::Call { request index time_ms seed }
    state_machine::Compare { keys relation operand }
    state_machine::DeleteRange { keys wants_previous }
    state_machine::Deletion { revision }
    state_machine::Deletions { }
    state_machine::Entry { }
    state_machine::GrantedLease { ttl_ms ends_ms ends_with_key }
    state_machine::History { }
    state_machine::KeyRange { key range_end }
    state_machine::KeyValueMap { }
    state_machine::LeaseInfo { id ttl_ms left_ms key_count keys }
    state_machine::Leases { }
    state_machine::Put { key value lease wants_previous }
    state_machine::RangeQuery { keys limit revision keys_only count_only order descending modified created }
    state_machine::RangeResponse { entries more count }
    state_machine::Restoring { }
    state_machine::RestoringDeletions { }
    state_machine::RestoringHistory { }
    state_machine::RestoringLeaseTable { }
    state_machine::RestoringLeases { }
    state_machine::Sessions { }
    state_machine::StateMachine { }
    state_machine::StoreWrite { request session elapsed_ms }
    state_machine::Txn { compares then otherwise }
    state_machine::TxnResponse { succeeded steps }
    state_machine::sessions::Session { }
    storage::layout::EtcdAddress { }
    storage::reader::Walk { }
    story::Answer { says right }
    story::Logged { nodes records moved }
    story::Record { at_us what }
    story::State { node all up role term vote leader runs first durable commit applied patience_ms cut deaf }
    transport::Identity { }
}
