//! The format of a bundle, the archive that `raftctl bundle` makes: POSIX ustar without compression, which `tar xf`
//! reads everywhere.
//!
//! Writes only plain files, whose length must be known first, and reads the headers of such archives. The crate `tar`
//! knows their fields; its reader is not used, because it accepts an archive without its end. This module verifies
//! checksums only; `archive` checks names, and compares lengths with the file.

use std::io::{self, Write};

use tar::EntryType;

/// Alignment of headers and contents.
pub const BLOCK_BYTES: usize = 512;

/// Largest file: its length has eleven octal digits.
pub const FILE_BYTES_MAX: u64 = (1 << 33) - 1;

/// Offset of the magic number that all dialects of tar have, and the number.
const MAGIC_OFFSET: usize = 257;
const MAGIC: &[u8] = b"ustar";

/// What one header says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Header {
    File {
        path: Vec<u8>,
        length_bytes: u64,
    },
    /// A block of zeros; two of them end an archive.
    End,
}

/// Why a block is not a header that bundles have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeaderError {
    #[error("this is not an archive header")]
    NoHeader,
    #[error("the header has checksum {stated}, but its bytes give {computed}")]
    Damaged { stated: u64, computed: u64 },
    #[error("the header's `{field}` is not a number")]
    Number { field: &'static str },
    #[error("this is not a regular file in POSIX format, and bundles contain nothing else")]
    Dialect,
}

/// Whether a file that begins with these bytes is a tar archive, of whatever dialect.
pub fn is_archive(start: &[u8]) -> bool {
    start.get(MAGIC_OFFSET..).is_some_and(|rest| rest.starts_with(MAGIC))
}

impl Header {
    pub fn decode(block: &[u8; BLOCK_BYTES]) -> Result<Header, HeaderError> {
        if block.iter().all(|byte| *byte == 0) {
            return Ok(Header::End);
        }
        if !is_archive(block) {
            return Err(HeaderError::NoHeader);
        }
        let header = tar::Header::from_byte_slice(block);
        let number = |field| move |_| HeaderError::Number { field };
        let stated = u64::from(header.cksum().map_err(number("checksum"))?);
        let computed = u64::from(checksum(block));
        if stated != computed {
            return Err(HeaderError::Damaged { stated, computed });
        }
        if header.as_ustar().is_none() || header.entry_type() != EntryType::Regular {
            return Err(HeaderError::Dialect);
        }
        let length_bytes = header.size().map_err(number("size"))?;
        Ok(Header::File { path: header.path_bytes().into_owned(), length_bytes })
    }
}

/// The sum of all bytes, with blanks in the place of the checksum itself.
pub fn checksum(block: &[u8; BLOCK_BYTES]) -> u32 {
    let mut header = tar::Header::from_byte_slice(block).clone();
    header.set_cksum();
    header.cksum().expect("it was written just now")
}

/// Number of zeros after a file's content, up to the next block.
pub const fn padding_bytes(length_bytes: u64) -> usize {
    (BLOCK_BYTES - (length_bytes % BLOCK_BYTES as u64) as usize) % BLOCK_BYTES
}

/// Writes an archive, one file after the other.
pub struct Writer<W: Write> {
    out: W,
    mtime_s: u64,
    /// Bytes that the current file still needs.
    missing_bytes: u64,
    padding: usize,
}

impl<W: Write> Writer<W> {
    /// All files get this time of their last change, in seconds since 1970.
    pub fn new(out: W, mtime_s: u64) -> Writer<W> {
        Writer { out, mtime_s, missing_bytes: 0, padding: 0 }
    }

    /// Begins a file of exactly `length_bytes` bytes, which `append` then gives.
    ///
    /// # Errors
    /// The name or the file is too long for the format, the name leads out of the archive, or the writer has failed.
    pub fn begin(&mut self, path: &str, length_bytes: u64) -> io::Result<()> {
        assert_eq!(self.missing_bytes, 0, "the previous file has got all its bytes");
        if length_bytes > FILE_BYTES_MAX {
            return Err(io::Error::other(format!("{path} does not fit into an archive")));
        }
        let mut header = tar::Header::new_ustar();
        header.set_path(path)?;
        header.set_entry_type(EntryType::Regular);
        header.set_mode(0o600);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(self.mtime_s);
        header.set_size(length_bytes);
        header.set_cksum();
        self.out.write_all(header.as_bytes())?;
        self.missing_bytes = length_bytes;
        self.padding = padding_bytes(length_bytes);
        self.pad()
    }

    /// # Errors
    /// The writer has failed.
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.missing_bytes = self.missing_bytes.checked_sub(bytes.len() as u64).expect("a file is as long as was said");
        self.out.write_all(bytes)?;
        self.pad()
    }

    /// Ends the archive and gives the writer back.
    ///
    /// # Errors
    /// The writer has failed.
    pub fn finish(mut self) -> io::Result<W> {
        assert_eq!(self.missing_bytes, 0, "the last file has got all its bytes");
        self.out.write_all(&[0; 2 * BLOCK_BYTES])?;
        Ok(self.out)
    }

    fn pad(&mut self) -> io::Result<()> {
        if self.missing_bytes == 0 {
            self.out.write_all(&[0; BLOCK_BYTES][..std::mem::take(&mut self.padding)])?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tar_reads_the_written_files() {
        let long = format!("{}/{}", "d".repeat(80), "f".repeat(90));
        let files = [("top.json".to_owned(), b"{}".to_vec()), (long, vec![7; 512]), ("empty".to_owned(), Vec::new())];
        let mut writer = Writer::new(Vec::new(), 1_700_000_000);
        for (path, content) in &files {
            writer.begin(path, content.len() as u64).unwrap();
            let (front, back) = content.split_at(content.len() / 2);
            writer.append(front).unwrap();
            writer.append(back).unwrap();
        }
        let archive = writer.finish().unwrap();
        let place = tempfile::tempdir().unwrap();
        let file = place.path().join("a.tar");
        std::fs::write(&file, &archive).unwrap();
        let tar = std::process::Command::new("tar").arg("xf").arg(&file).arg("-C").arg(place.path()).status();
        assert!(tar.expect("tar is installed").success());
        for (path, content) in &files {
            assert_eq!(&std::fs::read(place.path().join(path)).unwrap(), content, "{path}");
        }
    }

    #[test]
    fn paths_and_files_that_do_not_fit_are_refused() {
        let mut writer = Writer::new(Vec::new(), 0);
        assert!(writer.begin(&"x".repeat(101), 0).is_err());
        assert!(writer.begin("x", FILE_BYTES_MAX + 1).is_err());
        assert!(writer.begin("x", FILE_BYTES_MAX).is_ok());
    }
}
