//! Why something was refused: words for people, and a reason on which programs act.

use core::error::Error;
use core::fmt;
use std::io;

use raftctl_diagnostic::advice::Advice;

/// The numbers are part of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Clients do not retry, because it may last until users delete keys.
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
    /// The admin keeps the CA key, so nodes issue no certificates.
    NoCaKey = 8,
    RotationOpen = 9,
    /// A certificate has expired by the clock of this machine.
    Expired = 10,
    /// A certificate is not valid yet by the clock of this machine, or not valid now by that of the other side.
    Clocks = 11,
    /// The cluster has removed this node.
    Removed = 12,
}

impl Reason {
    pub fn because(self, text: impl Into<String>) -> Explanation {
        Explanation { reason: Some(self), ..text.into().into() }
    }

    /// The reason of the `Explanation` that has caused an error.
    pub fn of_error(error: &(dyn Error + 'static)) -> Option<Reason> {
        // The source of an `io::Error` is not the error within it, but the source of that one.
        let within = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        match within.and_then(|within| within.downcast_ref::<Explanation>()) {
            Some(explanation) => explanation.reason,
            None => Reason::of_error(error.source()?),
        }
    }

    /// None for zero, and for a reason of a later version.
    pub(crate) fn of_number(number: u32) -> Option<Reason> {
        use Reason::{AwaitsSignature, Damage, Memory, NameTaken, NoCaKey, NoProgram, Quota, RotationOpen};
        let sent = [Memory, NoProgram, Damage, Quota, AwaitsSignature, NameTaken, NoCaKey, RotationOpen];
        sent.into_iter().find(|reason| *reason as u32 == number)
    }

    pub(crate) fn number(reason: Option<Reason>) -> u32 {
        reason.map_or(0, |reason| reason as u32)
    }
}

/// No code reads the text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Explanation {
    pub text: String,
    /// None if the kind of the refusal says all that a program can act on.
    pub reason: Option<Reason>,
    /// The next step, if only the node knows it.
    pub advice: Option<Box<Advice>>,
}

impl Explanation {
    pub fn with_advice(text: String, advice: Advice) -> Explanation {
        Explanation { advice: Some(Box::new(advice)), ..text.into() }
    }

    pub fn is(&self, reason: Reason) -> bool {
        self.reason == Some(reason)
    }

    /// Whether a certificate is valid except for its time.
    pub fn is_about_time(&self) -> bool {
        matches!(self.reason, Some(Reason::Expired | Reason::Clocks))
    }

    /// The same reason, with words before its text.
    #[must_use]
    pub fn after(&self, words: &str) -> Explanation {
        Explanation { text: format!("{words}{}", self.text), ..self.clone() }
    }
}

impl From<String> for Explanation {
    fn from(text: String) -> Explanation {
        Explanation { text, reason: None, advice: None }
    }
}

impl From<&str> for Explanation {
    fn from(text: &str) -> Explanation {
        text.to_owned().into()
    }
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
        self.advice.iter().try_for_each(|advice| write!(f, "; {advice}"))
    }
}

impl Error for Explanation {}
