//! The binaries on this machine that can be copied to hosts.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use data_encoding::HEXLOWER;
use raftctl_diagnostic::{Code, Failure};
use ring::digest::{Context as Digest, SHA256};

use super::protocol::in_pieces;
use crate::error::unreadable;

/// Number of bytes of a SHA-256 that name a binary.
const HASH_BYTES: usize = 8;

/// Values of `e_machine` in an ELF header, each with what `uname -sm` prints, and with its target for Rust.
const MACHINES: &[(u16, &str, &str)] = &[
    (3, "Linux i686", "i686-unknown-linux-gnu"),
    (21, "Linux ppc64le", "powerpc64le-unknown-linux-gnu"),
    (40, "Linux armv7l", "armv7-unknown-linux-gnueabihf"),
    (62, "Linux x86_64", "x86_64-unknown-linux-gnu"),
    (183, "Linux aarch64", "aarch64-unknown-linux-gnu"),
    (243, "Linux riscv64", "riscv64gc-unknown-linux-gnu"),
];

/// The advice for a host that cannot store binaries.
pub(crate) const READ_ONLY_FIX: &str = "raftctl keeps its binaries below /usr/local, so make that writable on the host\n\
    if /usr is read-only by design, mount a writable directory at /usr/local at each boot, or run the nodes in containers";

/// A file that a host may be able to run.
pub struct LocalBinary {
    pub path: PathBuf,
    /// Its name in messages.
    pub shown: String,
    /// As `uname -sm` prints it; none if the file is not a binary for Linux.
    platform: Option<String>,
    /// The threads of all hosts ask for it at once, and only the first reads the file.
    hash: Mutex<Option<String>>,
}

/// This binary, and those of `--binary`.
pub struct Binaries {
    own: LocalBinary,
    given: Vec<LocalBinary>,
}

impl LocalBinary {
    fn open(path: PathBuf, shown: String) -> Result<LocalBinary, Failure> {
        let mut head = Vec::new();
        let read = File::open(&path).and_then(|file| file.take(20).read_to_end(&mut head));
        read.map_err(|error| unreadable(&shown, &error))?;
        let machine = head.get(18..20).filter(|_| head.starts_with(b"\x7fELF"));
        let known = MACHINES.iter().find(|(number, ..)| machine == Some(&number.to_le_bytes()));
        Ok(LocalBinary { path, shown, platform: known.map(|(_, name, _)| (*name).to_owned()), hash: Mutex::new(None) })
    }

    pub fn hash(&self) -> Result<String, Failure> {
        let mut known = self.hash.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(hash) = &*known {
            return Ok(hash.clone());
        }
        let hash = hash_of(&self.path).map_err(|error| unreadable(&self.shown, &error))?;
        Ok(known.insert(hash).clone())
    }
}

impl Binaries {
    /// # Errors
    /// A file cannot be read.
    pub fn new(given: &[PathBuf]) -> Result<Binaries, Failure> {
        let own = raftctl_system::process::present_program().map_err(|error| unreadable("this binary", &error))?;
        let given = given.iter().map(|path| LocalBinary::open(path.clone(), path.display().to_string()));
        Ok(Binaries { own: LocalBinary::open(own, "this binary".to_owned())?, given: given.collect::<Result<_, _>>()? })
    }

    /// Whether this binary has that SHA-256. If it cannot be read, its upload reports that.
    pub(crate) fn is_own(&self, sha256: &str) -> bool {
        self.own.hash().is_ok_and(|hash| sha256.starts_with(&hash))
    }

    pub fn are_given(&self) -> bool {
        !self.given.is_empty()
    }

    /// The binaries that may serve as the agent on this platform, the best first.
    pub fn agents(&self, platform: &str) -> Vec<&LocalBinary> {
        let all = std::iter::once(&self.own).chain(&self.given);
        all.filter(|one| one.platform.as_deref() == Some(platform)).collect()
    }

    /// The binary for the node on `host`.
    ///
    /// # Errors
    /// None is for its platform.
    pub fn for_node(&self, host: &str, platform: &str) -> Result<&LocalBinary, Failure> {
        let mut all = if self.are_given() { &self.given[..] } else { std::slice::from_ref(&self.own) }.iter();
        all.find(|one| one.platform.as_deref() == Some(platform)).ok_or_else(|| self.none_fits(host, platform))
    }

    pub fn none_fits(&self, host: &str, platform: &str) -> Failure {
        let LocalBinary { shown, platform: own, .. } = self.given.first().unwrap_or(&self.own);
        let own = own.as_ref().map_or_else(|| "no executable for Linux".to_owned(), |own| format!("for {own}"));
        Failure::new(Code::HostUnsuitable, format!("{host} cannot run {shown}"))
            .cause(format!("the host runs {platform}, and the file is {own}"))
            .fix(build_advice(platform))
    }
}

/// How to get a binary that runs on this platform, whatever its version of glibc is.
pub(crate) fn build_advice(platform: &str) -> String {
    match MACHINES.iter().find(|(_, name, _)| *name == platform) {
        Some((.., target)) => format!(
            "build one in the source directory of raftctl: packaging/build-for.sh --install-tools {target} --release\n\
             then give the path that it prints to `cluster up` or `cluster upgrade`, with --binary FILE"
        ),
        None => format!("use another machine: raftctl cannot be deployed on {platform}"),
    }
}

/// The name of a binary with this content.
pub fn hash_of(path: &Path) -> io::Result<String> {
    hash_of_file(&File::open(path)?)
}

/// `hash_of` for a file that was just opened.
pub fn hash_of_file(file: &File) -> io::Result<String> {
    let mut digest = Digest::new(&SHA256);
    in_pieces(file, |piece| {
        digest.update(piece);
        Ok(())
    })?;
    Ok(HEXLOWER.encode(&digest.finish().as_ref()[..HASH_BYTES]))
}

/// Whether this text can be the name of a binary.
pub fn is_hash(text: &str) -> bool {
    text.len() == 2 * HASH_BYTES && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}
