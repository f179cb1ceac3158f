//! The file in which the user's program saves its state, and from which it loads a state.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use bytes::Bytes;

/// Largest state that a program may save: each snapshot passes through the node's memory.
const STATE_BYTES_MAX: u64 = 1 << 30;

/// Size of the pieces in which a saved state is read.
const PIECE_BYTES: u64 = 1 << 20;

pub fn write_state(path: &Path, pieces: &[Bytes]) -> io::Result<()> {
    let mut file = File::create(path)?;
    // A partial file would only keep the disk full.
    pieces.iter().try_for_each(|piece| file.write_all(piece)).inspect_err(|_| drop(std::fs::remove_file(path)))
}

/// Reads a saved state, in pieces.
pub fn read_state(path: &Path) -> io::Result<Vec<Bytes>> {
    let mut file =
        File::open(path).map_err(|error| io::Error::new(error.kind(), format!("it wrote no file: {error}")))?;
    if file.metadata()?.len() > STATE_BYTES_MAX {
        return Err(io::Error::other(format!("the state is larger than {STATE_BYTES_MAX} bytes")));
    }
    let mut pieces = Vec::new();
    loop {
        let mut piece = Vec::new();
        (&mut file).take(PIECE_BYTES).read_to_end(&mut piece)?;
        if piece.is_empty() {
            return Ok(pieces);
        }
        pieces.push(piece.into());
    }
}
