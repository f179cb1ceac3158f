//! The id of this build, which tells apart two binaries of the same version.
//!
//! It is read from the executable at run time. So it needs no Git, makes no commit recompile anything, and differs
//! between builds of uncommitted changes. Most linkers store a hash of their output in an ELF note, which is quick to
//! read and survives `strip`. Without that note, as on macOS, the whole file is hashed.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::sync::LazyLock;

use data_encoding::HEXLOWER;
use xxhash_rust::xxh3::Xxh3;

/// Length of an id in bytes. It is shown as twice as many hexadecimal digits.
const ID_BYTES: usize = 6;

/// Size of the pieces in which the file is read. Linkers put their note into the first one, so that core dumps have it.
const PIECE_BYTES: u64 = 64 << 10;

/// Type of a program header whose segment has notes: `PT_NOTE`.
const NOTES: usize = 4;

/// Type of the note with the build id: `NT_GNU_BUILD_ID`.
const BUILD_ID: usize = 3;

static OWN: LazyLock<Option<String>> = LazyLock::new(|| executable().and_then(File::open).and_then(id_of).ok());

/// The id of the running executable; none if it cannot be read.
///
/// The first call reads the file. A long-running process calls this at its start, before an upgrade replaces the file.
pub fn own() -> Option<&'static str> {
    OWN.as_deref()
}

/// The file with this code. The executable of the process is another one if a user has started it through the loader.
fn executable() -> io::Result<PathBuf> {
    if !crate::is_linux() {
        return std::env::current_exe();
    }
    let own = PathBuf::from("/proc/self/exe");
    let (maps, address) = (fs::read("/proc/self/maps")?, executable as *const () as usize);
    let mapped = maps.split(|byte| *byte == b'\n').find_map(|line| {
        let text = String::from_utf8_lossy(line);
        let (start, end) = text.split(' ').next()?.split_once('-')?;
        let range = usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?;
        let path = &line[line.iter().position(|byte| *byte == b'/')?..];
        range.contains(&address).then(|| PathBuf::from(OsStr::from_bytes(path)))
    });
    Ok(mapped.filter(|path| fs::read_link(&own).is_ok_and(|link| link != *path)).unwrap_or(own))
}

fn id_of(mut executable: impl Read) -> io::Result<String> {
    let hexadecimal = |bytes: &[u8]| HEXLOWER.encode(&bytes[..bytes.len().min(ID_BYTES)]);
    let mut piece = Vec::new();
    executable.by_ref().take(PIECE_BYTES).read_to_end(&mut piece)?;
    if let Some(id) = linker_id(&piece) {
        return Ok(hexadecimal(id));
    }
    let mut hash = Xxh3::new();
    while !piece.is_empty() {
        hash.update(&piece);
        piece.clear();
        executable.by_ref().take(PIECE_BYTES).read_to_end(&mut piece)?;
    }
    Ok(hexadecimal(&hash.digest().to_be_bytes()))
}

/// The build id in the beginning of a 64-bit, little-endian ELF file.
fn linker_id(head: &[u8]) -> Option<&[u8]> {
    if !head.starts_with(b"\x7fELF\x02\x01") {
        return None;
    }
    let (table, size, count) = (number(head, 32, 8)?, number(head, 54, 2)?, number(head, 56, 2)?);
    (0..count).find_map(|place| {
        let header = head.get(table..)?.get(place * size..).filter(|header| number(header, 0, 4) == Some(NOTES))?;
        id_among(head.get(number(header, 8, 8)?..)?.get(..number(header, 32, 8)?)?)
    })
}

/// A note has the lengths of its name and value, its type, and then the name and the value, each padded to four bytes.
fn id_among(mut notes: &[u8]) -> Option<&[u8]> {
    loop {
        let (name_length, value_length, kind) = (number(notes, 0, 4)?, number(notes, 4, 4)?, number(notes, 8, 4)?);
        let (name, rest) = notes.get(12..)?.split_at_checked(name_length.checked_next_multiple_of(4)?)?;
        if kind == BUILD_ID && name == b"GNU\0" {
            return rest.get(..value_length).filter(|id| id.len() >= ID_BYTES);
        }
        notes = rest.get(value_length.checked_next_multiple_of(4)?..)?;
    }
}

fn number(bytes: &[u8], at: usize, length: usize) -> Option<usize> {
    let mut padded = [0; 8];
    padded[..length].copy_from_slice(bytes.get(at..at + length)?);
    usize::try_from(u64::from_le_bytes(padded)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An ELF file with one segment: a note of another type, and then one of this type.
    fn elf(kind: u8) -> Vec<u8> {
        let mut file = vec![0; 120];
        file[..6].copy_from_slice(b"\x7fELF\x02\x01");
        (file[32], file[54], file[56]) = (64, 56, 1);
        (file[64], file[72], file[96]) = (4, 120, 44);
        file.extend(b"\x04\0\0\0\x02\0\0\0\x01\0\0\0GNU\0ab\0\0");
        file.extend([4, 0, 0, 0, 8, 0, 0, 0, kind, 0, 0, 0]);
        file.extend(b"GNU\0\x01\x23\x45\x67\x89\xab\xcd\xef");
        file
    }

    #[test]
    fn the_id_is_that_of_the_linker_whatever_follows() {
        let mut file = elf(3);
        assert_eq!(id_of(&file[..]).unwrap(), "0123456789ab");
        file.extend(b"symbols");
        assert_eq!(id_of(&file[..]).unwrap(), "0123456789ab");
    }

    #[test]
    fn without_the_note_every_byte_counts() {
        let mut file = elf(9);
        file.resize(200_000, 0);
        let before = id_of(&file[..]).unwrap();
        file[199_999] = 1;
        assert_ne!(id_of(&file[..]).unwrap(), before);
        assert_eq!(before.len(), 12);
    }

    #[test]
    fn a_file_that_is_cut_off_has_no_note() {
        let file = elf(3);
        (0..file.len()).for_each(|length| assert_eq!(linker_id(&file[..length]), None, "{length}"));
    }
}
