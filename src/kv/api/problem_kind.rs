//! The problems that decisions depend on, as values. Nodes of all releases send codes, and only this file reads them.

use raftctl_diagnostic::Code;

use super::problems::Problem;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
    OtherArchive,
    BehindArchive,
    ArchivesUncompared,
    FatalEntry,
    ClusterReplaced,
}

impl Problem {
    pub fn kind(&self) -> ProblemKind {
        let Some(code) = Code::parse(self.code) else { return ProblemKind::Other };
        match code {
            Code::CertificateRefused => ProblemKind::CertificateRefused,
            Code::ClockSkew => ProblemKind::ClockSkew,
            Code::FormerNodes => ProblemKind::FormerNodes,
            Code::EtcdUnavailable => ProblemKind::EtcdUnavailable,
            Code::EtcdClientFailed => ProblemKind::EtcdClientFailed,
            Code::OpenFiles => ProblemKind::OpenFiles,
            Code::MemoryShort => ProblemKind::MemoryShort,
            Code::InodesShort => ProblemKind::InodesShort,
            Code::HistoryUncompacted => ProblemKind::HistoryUncompacted,
            Code::ClientLimit => ProblemKind::ClientLimit,
            Code::NotWritable => ProblemKind::NotWritable,
            Code::MemberSilent => ProblemKind::MemberSilent,
            Code::MemberPaused => ProblemKind::MemberPaused,
            Code::EvenVoters => ProblemKind::EvenVoters,
            Code::MemberBehind => ProblemKind::MemberBehind,
            Code::ReplicasDiffer => ProblemKind::ReplicasDiffer,
            Code::LinksCut => ProblemKind::LinksCut,
            Code::DiskFull => ProblemKind::DiskFull,
            Code::CopiedDirectory => ProblemKind::CopiedDirectory,
            Code::VoterLagging => ProblemKind::VoterLagging,
            Code::EntriesLost => ProblemKind::EntriesLost,
            Code::AddressUnreachable => ProblemKind::AddressUnreachable,
            Code::ProgramDown => ProblemKind::ProgramDown,
            Code::SnapshotUnwritten => ProblemKind::SnapshotUnwritten,
            Code::WitnessUnusable => ProblemKind::WitnessUnusable,
            Code::BackupStalled => ProblemKind::BackupStalled,
            Code::BackupDamaged => ProblemKind::BackupDamaged,
            Code::OtherArchive => ProblemKind::OtherArchive,
            Code::BehindArchive => ProblemKind::BehindArchive,
            Code::ArchivesUncompared => ProblemKind::ArchivesUncompared,
            Code::FatalEntry => ProblemKind::FatalEntry,
            Code::ClusterReplaced => ProblemKind::ClusterReplaced,
            _ => ProblemKind::Other,
        }
    }
}
