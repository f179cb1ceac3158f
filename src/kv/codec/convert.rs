//! Converts types of the program to protobuf messages and back. One list defines both directions, so they cannot
//! differ.

use core::time::Duration;

use raftctl_raft::{Index, InvitationId, NodeId, StorageId, Term};

use super::EntryError;
use crate::state_machine::LeaseId;

/// Conversion to and from `M`, a protobuf message or the type of a field in one.
pub(super) trait Convert<M>: Sized {
    fn to_message(self) -> M;

    /// # Errors
    /// The message has a value that this version does not know, or an impossible one.
    fn from_message(message: M) -> Result<Self, EntryError>;
}

/// Converts between a type and a message by a list of pairs. For example, `[a] (Ours::X { a, b }) = (Theirs { a, b })`
/// converts `a` with `Convert`, and copies `b`. Both sides of a pair are used as patterns and as expressions, so they
/// have the same variables.
///
/// A pair with `if (condition)` accepts only messages for which the condition holds. The last pair may begin with
/// `else`: it stands for all values and messages that no other pair has. Without it, such a message is refused.
macro_rules! convert {
    ($ours:ty = $message:ty {
        $($([$($part:ident)+])? ($($own:tt)+) = ($($sent:tt)+) $(if ($($condition:tt)+))?,)+
        $(else ($($own_else:tt)+) = ($($sent_else:tt)+),)?
    }) => {
        #[allow(unreachable_patterns, clippy::match_single_binding, clippy::let_and_return, reason = "some lists are short")]
        impl $crate::codec::convert::Convert<$message> for $ours {
            fn to_message(self) -> $message {
                match self {
                    $($($own)+ => {
                        $($(let $part = $crate::codec::convert::Convert::to_message($part);)+)?
                        $($sent)+
                    })+
                    $(_ => $($sent_else)+,)?
                }
            }

            fn from_message(message: $message) -> Result<$ours, $crate::codec::EntryError> {
                Ok(match message {
                    $($($sent)+ $(if $($condition)+)? => {
                        $($(let $part = $crate::codec::convert::Convert::from_message($part)?;)+)?
                        $($own)+
                    })+
                    $(_ => $($own_else)+,)?
                    _ => return Err($crate::codec::EntryError::UnknownCommand),
                })
            }
        }
    };
}

pub(super) use convert;

macro_rules! convert_unchanged {
    ($($kind:ty),+) => {
        $(impl Convert<$kind> for $kind {
            fn to_message(self) -> $kind {
                self
            }

            fn from_message(message: $kind) -> Result<$kind, EntryError> {
                Ok(message)
            }
        })+
    };
}

convert_unchanged!(bool, f64, i64, u32, u64, String, Vec<u8>);

convert! { Index = u64 { (Index(number)) = (number), } }
convert! { Term = u64 { (Term(number)) = (number), } }
convert! { NodeId = u64 { (NodeId(number)) = (number), } }
convert! { InvitationId = u64 { (InvitationId(number)) = (number), } }
convert! { LeaseId = i64 { (LeaseId(number)) = (number), } }

// Ids begin at one, so zero means none.
convert! { Option<NodeId> = u64 { (None) = (0), (Some(NodeId(number))) = (number), } }

impl<T: Convert<M>, M> Convert<Option<M>> for Option<T> {
    fn to_message(self) -> Option<M> {
        self.map(T::to_message)
    }

    fn from_message(message: Option<M>) -> Result<Option<T>, EntryError> {
        message.map(T::from_message).transpose()
    }
}

impl<T: Convert<M>, M> Convert<Vec<M>> for Vec<T> {
    fn to_message(self) -> Vec<M> {
        self.into_iter().map(T::to_message).collect()
    }

    fn from_message(message: Vec<M>) -> Result<Vec<T>, EntryError> {
        message.into_iter().map(T::from_message).collect()
    }
}

impl<T: Convert<M>, M> Convert<Box<M>> for Box<T> {
    fn to_message(self) -> Box<M> {
        Box::new((*self).to_message())
    }

    fn from_message(message: Box<M>) -> Result<Box<T>, EntryError> {
        T::from_message(*message).map(Box::new)
    }
}

/// A version number. If it is too large for a `u16`, it comes from a later program, and becomes the largest `u16`.
impl Convert<u32> for u16 {
    fn to_message(self) -> u32 {
        self.into()
    }

    fn from_message(message: u32) -> Result<u16, EntryError> {
        Ok(u16::try_from(message).unwrap_or(u16::MAX))
    }
}

/// Messages hold durations in milliseconds.
impl Convert<u64> for Duration {
    fn to_message(self) -> u64 {
        u64::try_from(self.as_millis()).unwrap_or(u64::MAX)
    }

    fn from_message(message: u64) -> Result<Duration, EntryError> {
        Ok(Duration::from_millis(message))
    }
}

impl Convert<Vec<u8>> for StorageId {
    fn to_message(self) -> Vec<u8> {
        self.0.to_le_bytes().to_vec()
    }

    fn from_message(message: Vec<u8>) -> Result<StorageId, EntryError> {
        let bytes = message.try_into().map_err(|_| EntryError::Malformed("a storage id has 16 bytes".to_owned()))?;
        Ok(StorageId(u128::from_le_bytes(bytes)))
    }
}

impl Convert<u32> for u8 {
    fn to_message(self) -> u32 {
        self.into()
    }

    fn from_message(message: u32) -> Result<u8, EntryError> {
        u8::try_from(message).map_err(|_| EntryError::UnknownCommand)
    }
}
