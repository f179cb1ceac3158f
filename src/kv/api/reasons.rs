//! The reasons for a refusal on which programs act.
//!
//! On the wire, a reason is a number beside the text. The released error types have room only for the text, and older
//! nodes send nothing else. So each reason also has fixed words. Other code asks for the value instead of the words.

use super::clients::QUOTA_REASON;
use super::{DAMAGE_REASON, MEMORY_REASON, NO_PROGRAM, Refused};

/// Why a node has refused a request. The numbers are part of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    Memory = 1,
    NoProgram = 2,
    /// The node's state has failed the check while it was written for a backup.
    Damage = 3,
    Quota = 4,
    /// The admin keeps the CA key, and has yet to sign.
    AwaitsSignature = 5,
    /// A member has the name of the joining node.
    NameTaken = 6,
    /// The cluster file does not declare the client, or no longer does.
    Undeclared = 7,
}

impl Reason {
    const ALL: [Reason; 7] = {
        use Reason::{AwaitsSignature, Damage, Memory, NameTaken, NoProgram, Quota, Undeclared};
        [Memory, NoProgram, Damage, Quota, AwaitsSignature, NameTaken, Undeclared]
    };

    /// Whether the text of a refusal has this reason.
    pub fn is_in(self, because: &str) -> bool {
        match self {
            Reason::Memory | Reason::NoProgram | Reason::Quota => because.starts_with(self.words()),
            _ => because.contains(self.words()),
        }
    }

    fn words(self) -> &'static str {
        match self {
            Reason::Memory => MEMORY_REASON,
            Reason::NoProgram => NO_PROGRAM,
            Reason::Damage => DAMAGE_REASON,
            Reason::Quota => QUOTA_REASON,
            Reason::AwaitsSignature => "cert sign",
            Reason::NameTaken => "--replace",
            Reason::Undeclared => "`clients:`",
        }
    }

    pub(crate) fn among(possible: &[Reason], because: &str) -> Option<Reason> {
        possible.iter().copied().find(|reason| reason.is_in(because))
    }

    /// Zero for none.
    pub(crate) fn number(reason: Option<Reason>) -> u32 {
        reason.map_or(0, |reason| reason as u32)
    }

    /// Makes a received text show the reason with this number, however its sender has worded it.
    pub(crate) fn add_to(because: &mut String, number: u32) {
        if let Some(reason) = Reason::ALL.into_iter().find(|reason| *reason as u32 == number && !reason.is_in(because))
        {
            *because = format!("{}: {because}", reason.words().trim_end_matches(": "));
        }
    }
}

impl Refused {
    /// None if the variant says all that a program can act on.
    pub fn reason(&self) -> Option<Reason> {
        use Reason::{AwaitsSignature, Damage, Memory, NoProgram, Quota};
        match self {
            Refused::Unavailable { because } => Reason::among(&[Memory, NoProgram, Damage, AwaitsSignature], because),
            Refused::Denied { because } => Reason::among(&[Quota], because),
            _ => None,
        }
    }
}
