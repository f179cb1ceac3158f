//! The problems that decisions depend on, as values. Nodes of all releases send codes, and only this file reads them.

use super::problems::Problem;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProblemKind {
    CertificateRefused,
    ClockSkew,
    FormerNodes,
    EtcdUnavailable,
    EtcdClientFailed,
    OpenFiles,
    MemoryShort,
    InodesShort,
    HistoryUncompacted,
    ClientLimit,
    NotWritable,
    MemberSilent,
    MemberPaused,
    EvenVoters,
    MemberBehind,
    ReplicasDiffer,
    LinksCut,
    DiskFull,
    CopiedDirectory,
    VoterLagging,
    EntriesLost,
    AddressUnreachable,
    ProgramDown,
    SnapshotUnwritten,
    WitnessUnusable,
    BackupStalled,
    BackupDamaged,
    Other,
}

impl Problem {
    pub fn kind(&self) -> ProblemKind {
        match self.code {
            "E0303" => ProblemKind::CertificateRefused,
            "E0613" => ProblemKind::ClockSkew,
            "E0615" => ProblemKind::FormerNodes,
            "E0621" => ProblemKind::EtcdUnavailable,
            "E0622" => ProblemKind::EtcdClientFailed,
            "E0623" => ProblemKind::OpenFiles,
            "E0624" => ProblemKind::MemoryShort,
            "E0625" => ProblemKind::InodesShort,
            "E0626" => ProblemKind::HistoryUncompacted,
            "E0627" => ProblemKind::ClientLimit,
            "E0701" => ProblemKind::NotWritable,
            "E0702" => ProblemKind::MemberSilent,
            "E0703" => ProblemKind::MemberPaused,
            "E0704" => ProblemKind::EvenVoters,
            "E0705" => ProblemKind::MemberBehind,
            "E0708" => ProblemKind::ReplicasDiffer,
            "E0712" => ProblemKind::LinksCut,
            "E0713" => ProblemKind::DiskFull,
            "E0716" => ProblemKind::CopiedDirectory,
            "E0718" => ProblemKind::VoterLagging,
            "E0720" => ProblemKind::EntriesLost,
            "E0722" => ProblemKind::AddressUnreachable,
            "E0731" => ProblemKind::ProgramDown,
            "E0735" => ProblemKind::SnapshotUnwritten,
            "E0737" => ProblemKind::WitnessUnusable,
            "E0755" => ProblemKind::BackupStalled,
            "E0756" => ProblemKind::BackupDamaged,
            _ => ProblemKind::Other,
        }
    }
}
