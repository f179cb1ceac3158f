//! The error codes. A code never changes its meaning, and is never reused. `raftctl explain CODE` prints its page.

use core::fmt;

use serde::{Serialize, Serializer};

use crate::Exit;

/// Declares the codes, each with its text and its usual exit code.
macro_rules! codes {
    ($($name:ident = $text:literal, $exit:ident;)+) => {
        /// The kind of a failure or a problem. Its text is `E` and four digits, of which the first two name the area.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Code {
            $(#[doc = $text] $name,)+
        }

        impl Code {
            /// All codes, in the order of their numbers.
            pub const ALL: &[Code] = &[$(Code::$name,)+];

            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Code::$name => $text,)+
                }
            }

            /// The usual exit code of a command that fails with this code.
            pub const fn exit(self) -> Exit {
                match self {
                    $(Code::$name => Exit::$exit,)+
                }
            }
        }
    };
}

codes! {
    // mistakes on the command line
    OutputClosed = "E0100", Done;
    Usage = "E0101", Usage;
    UnknownCommand = "E0102", Usage;
    Unsupported = "E0103", Usage;
    TwoTargets = "E0104", Usage;
    InvalidVariable = "E0105", Usage;
    NoTerminal = "E0106", Usage;
    Unreadable = "E0107", Usage;
    Unwritable = "E0108", Failed;
    OutputFailed = "E0109", Failed;
    NoPage = "E0110", Usage;
    InputFailed = "E0111", Failed;
    InvalidName = "E0112", Usage;
    CommandMemory = "E0113", Failed;

    // local clusters, their files and processes
    UnknownCluster = "E0201", Usage;
    AmbiguousCluster = "E0202", Usage;
    NoCluster = "E0203", Usage;
    UnknownNode = "E0204", Usage;
    ClusterFiles = "E0205", Failed;
    StateDirectory = "E0206", Usage;
    InvalidFile = "E0207", Usage;
    OtherFile = "E0208", Usage;
    Unchangeable = "E0209", Condition;
    AddressTaken = "E0210", Failed;
    NotCreated = "E0211", Failed;
    NotStarted = "E0212", Failed;
    SupervisorFailed = "E0213", Failed;
    NotConfirmed = "E0214", Usage;
    ClusterLocked = "E0215", Failed;
    StillRunning = "E0216", Failed;
    InvalidSignal = "E0217", Usage;
    NodeDown = "E0218", Failed;
    ClusterExists = "E0219", Condition;
    CannotRun = "E0220", Failed;
    CannotStart = "E0221", Failed;
    RunByService = "E0222", Condition;
    OtherSupervisor = "E0223", Condition;
    SomeNotStarted = "E0224", Failed;
    DataLost = "E0225", Failed;
    SomeNotStopped = "E0226", Failed;
    NameTaken = "E0230", Usage;
    HostUnreachable = "E0240", Failed;
    HostUnsuitable = "E0241", Failed;
    HostConflict = "E0242", Condition;
    ServiceFailed = "E0243", Failed;
    UpgradeRefused = "E0244", Condition;
    HostLocked = "E0245", Unavailable;
    UpgradeFailed = "E0246", Failed;
    NotRecovered = "E0247", Failed;

    // connections and identities
    NoIdentity = "E0301", Usage;
    InvalidIdentity = "E0302", Usage;
    CertificateRefused = "E0303", Failed;
    PermissionDenied = "E0304", Failed;
    StillRevoked = "E0305", Unavailable;
    SelfRevocation = "E0306", Condition;
    ClientExpiring = "E0307", Condition;
    OldCaNeeded = "E0308", Condition;
    ClientExpired = "E0309", Failed;
    ThiefMayRenew = "E0310", Condition;
    TcpUnusable = "E0311", Failed;
    UnknownClientName = "E0312", Condition;
    IdentityTooNew = "E0330", Failed;

    // data on disk
    Damaged = "E0401", Corrupt;
    CommittedDiffer = "E0402", Corrupt;
    UncommittedDiffer = "E0403", Condition;
    UnknownFormat = "E0404", Usage;
    OtherCluster = "E0405", Usage;
    NotInLog = "E0406", Usage;
    EntriesTooNew = "E0407", Failed;
    NeverTrue = "E0408", Condition;
    ImportFailed = "E0409", Corrupt;
    DirectoryExists = "E0410", Usage;
    NodeRunning = "E0411", Condition;
    InvalidPlan = "E0412", Usage;
    NoRecoveryPlan = "E0413", Condition;
    OtherDirectory = "E0414", Condition;
    NotInBundle = "E0415", Usage;
    Redacted = "E0416", Usage;
    BackupsKept = "E0417", Failed;
    RescueLacksWrites = "E0418", Corrupt;
    AmbiguousRevision = "E0440", Usage;
    AmbiguousTime = "E0441", Usage;
    ForkedHistory = "E0442", Usage;
    ArchiveUnreachable = "E0443", Usage;
    WrongArchiveKey = "E0444", Usage;
    NotInArchive = "E0445", Corrupt;
    SeveralArchives = "E0446", Usage;
    ArchiveExists = "E0447", Usage;
    OldClusterRuns = "E0448", Usage;
    EtcdHistories = "E0460", Usage;
    NoTimestamps = "E0461", Usage;

    // submitting and reading
    KeyNotFound = "E0501", Absent;
    NoEffect = "E0502", Unavailable;
    OutcomeUnknown = "E0503", Unknown;
    ConditionFailed = "E0504", Condition;
    TooLarge = "E0505", Usage;
    InvalidRequest = "E0506", Failed;
    Inapplicable = "E0507", Failed;
    InvalidLine = "E0508", Usage;
    LinesFailed = "E0509", Failed;
    LinesUnreadable = "E0510", Usage;
    ClientFailed = "E0512", Failed;
    Interrupted = "E0513", Interrupted;
    SessionExpired = "E0514", Unavailable;
    LeaderDiskFull = "E0515", Unavailable;
    Compacted = "E0516", Failed;
    WatchEnded = "E0517", Condition;
    Encoding = "E0518", Usage;
    UnknownLease = "E0519", Condition;
    LockLost = "E0520", Condition;
    LockTimeout = "E0521", Condition;
    MemoryFull = "E0522", Unavailable;
    CallFailed = "E0523", Condition;
    CallSkipped = "E0524", Condition;
    InvalidRow = "E0525", Usage;

    // a node's own process
    NoNodeDirectory = "E0601", Usage;
    InvalidLogLevel = "E0602", Usage;
    OtherStorage = "E0603", Failed;
    DirectoryInUse = "E0604", Failed;
    ListenFailed = "E0605", Failed;
    NodeIdentity = "E0606", Failed;
    NodeStopped = "E0607", Failed;
    NodeFailed = "E0608", Failed;
    MixedDirectory = "E0609", Failed;
    Superseded = "E0610", Failed;
    OutdatedCopy = "E0611", Failed;
    StartsUnknown = "E0612", Failed;
    ClockSkew = "E0613", Failed;
    CannotJoin = "E0614", Usage;
    FormerNodes = "E0615", Condition;
    HttpUnavailable = "E0620", Failed;
    EtcdUnavailable = "E0621", Failed;
    EtcdClientFailed = "E0622", Failed;
    OpenFiles = "E0623", Failed;
    MemoryShort = "E0624", Condition;
    InodesShort = "E0625", Condition;
    HistoryUncompacted = "E0626", Condition;
    ClientLimit = "E0627", Failed;
    CertificateLacksHost = "E0628", Condition;
    InvalidSettings = "E0630", Usage;
    WaitsForPeers = "E0631", Unavailable;

    // problems that `status` reports
    NotWritable = "E0701", Unavailable;
    MemberSilent = "E0702", Unavailable;
    MemberPaused = "E0703", Unavailable;
    EvenVoters = "E0704", Condition;
    MemberBehind = "E0705", Condition;
    LogUnsynced = "E0706", Condition;
    CertificateExpiring = "E0707", Condition;
    ReplicasDiffer = "E0708", Corrupt;
    DiskLow = "E0709", Condition;
    MessagesRejected = "E0710", Condition;
    StateNotReached = "E0711", Condition;
    LinksCut = "E0712", Condition;
    DiskFull = "E0713", Condition;
    LearnerSilent = "E0714", Condition;
    VersionsDiffer = "E0715", Condition;
    CopiedDirectory = "E0716", Condition;
    OtherCopyRuns = "E0717", Condition;
    VoterLagging = "E0718", Condition;
    UnknownProblem = "E0719", Condition;
    EntriesLost = "E0720", Condition;
    AddressUnreachable = "E0722", Condition;
    InjectedFault = "E0723", Condition;
    MemberRestarted = "E0725", Condition;
    MachineProblem = "E0730", Condition;
    ProgramDown = "E0731", Condition;
    ProgramSilent = "E0732", Condition;
    SkippedCalls = "E0733", Condition;
    CopiesDiffer = "E0734", Condition;
    SnapshotUnwritten = "E0735", Condition;
    UnknownProgram = "E0736", Failed;
    WitnessUnusable = "E0737", Condition;
    SlowLeader = "E0738", Done;
    RotationOpen = "E0750", Done;
    KnownClientExpiring = "E0751", Condition;
    FormerCaExpiring = "E0752", Condition;
    ClientCaExpiring = "E0753", Condition;
    BackupStalled = "E0755", Condition;
    BackupDamaged = "E0756", Condition;
    BackupUndeleted = "E0757", Done;
    OtherArchive = "E0758", Condition;
    BehindArchive = "E0759", Condition;
    ArchivesUncompared = "E0760", Condition;
    StateDamaged = "E0761", Condition;
    StateRepaired = "E0762", Done;
    StateUnverified = "E0763", Condition;
    FileDamaged = "E0764", Condition;
    QuotaFull = "E0765", Condition;
    FatalEntry = "E0766", Failed;
    BackupUnverified = "E0767", Condition;
    NotServing = "E0768", Condition;
    ClusterReplaced = "E0769", Condition;
    StolenBackupKey = "E0770", Condition;
    UpgradeOpen = "E0771", Done;

    // simulated worlds, stories and events
    InvariantViolated = "E0801", Corrupt;
    OtherSimulation = "E0802", Usage;
    ScriptFailed = "E0803", Failed;
    InvalidStory = "E0804", Usage;
    CannotServe = "E0805", Failed;
    EventTimeout = "E0806", Condition;
    NoLaboratory = "E0807", Failed;
    InvalidLesson = "E0811", Usage;
    AnswerNeeded = "E0812", Usage;
    LessonFailed = "E0813", Condition;

    // checks of real clusters
    NotLinearizable = "E0901", Corrupt;
    CheckGaveUp = "E0902", Failed;
    InvalidHistory = "E0903", Usage;
    RaftViolated = "E0904", Condition;
    JudgeProtocol = "E0905", Condition;
    NotDeterministic = "E0906", Condition;
    JudgeTimeout = "E0907", Condition;

    // members of a cluster
    QuorumAtRisk = "E1001", Condition;
    MemberNotReady = "E1002", Condition;
    InvalidChange = "E1003", Condition;
    InvalidToken = "E1004", Usage;
    NoMemberToJoin = "E1005", Unavailable;
    WrongJoinAddress = "E1006", Failed;
    JoinRejected = "E1007", Condition;
    JoinTimeout = "E1008", Unavailable;
    StopRefused = "E1009", Condition;
}

impl Code {
    /// The code with this text. A node or an agent of a later version may send one that is unknown here.
    pub fn parse(text: &str) -> Option<Code> {
        Code::ALL.iter().copied().find(|code| code.as_str() == text)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.as_str())
    }
}

impl Serialize for Code {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}
