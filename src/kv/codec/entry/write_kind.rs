//! Recognizes the writes that a node schedules or counts differently, without decoding them.

use super::{CALL_PREFIX, take_bytes};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteKind {
    Grant,
    Renewal,
    Call,
    Other,
}

impl WriteKind {
    /// Reads only the first field of a request as raftctl encodes it. So no right and no state may depend on this.
    #[inline]
    pub fn of(payload: &[u8]) -> WriteKind {
        let request = payload.strip_prefix(&CALL_PREFIX).and_then(|mut rest| take_bytes(&mut rest).ok());
        // The numbers of the fields in `WhatMessage`.
        match request.and_then(<[u8]>::first).map(|key| key >> 3) {
            Some(2) => WriteKind::Grant,
            Some(3) => WriteKind::Renewal,
            Some(7) => WriteKind::Call,
            _ => WriteKind::Other,
        }
    }
}
