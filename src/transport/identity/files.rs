//! Keys and certificates as files: in PEM, with private modes, and replaced so that a crash leaves no partial file.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use raftctl_kv::codec::text::TextReader;
use raftctl_net::crypto_provider;
use rcgen::{KeyPair, PublicKeyData};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::sign::CertifiedKey;

use super::IdentityError;
use super::ignore_file::{GIT_IGNORE_FILE, add_ignored};
use crate::client_verifier::{SUPPORTED_KEYS, explain};

/// Largest file that is read as part of an identity, in bytes.
const IDENTITY_FILE_BYTES_MAX: u64 = 64 * 1024;

pub(super) const PRIVATE_FILE_MODE: u32 = 0o600;
pub(super) const PUBLIC_FILE_MODE: u32 = 0o644;
pub(super) const PRIVATE_DIRECTORY_MODE: u32 = 0o700;

/// Writes files into `directory`, which is made if missing (mode 0700). Each is first written and synced under a
/// temporary name, then all are renamed in order. A crash leaves each file old or new, never incomplete. `files` has
/// each certificate before its key, as `read_key` expects.
pub(super) fn write_files(directory: &Path, files: &[(&str, Vec<u8>, u32)]) -> Result<(), IdentityError> {
    let failed = |path: &Path, source| IdentityError::Write { path: path.to_owned(), source };
    fs::DirBuilder::new()
        .recursive(true)
        .mode(PRIVATE_DIRECTORY_MODE)
        .create(directory)
        .map_err(|source| failed(directory, source))?;
    let _lock = lock(directory, File::lock);
    keep_out_of_git(directory, files)?;
    for (name, bytes, mode) in files {
        let staged = staging_path(&directory.join(name));
        stage(&staged, bytes, *mode).map_err(|source| failed(&staged, source))?;
    }
    for (name, ..) in files {
        let path = directory.join(name);
        fs::rename(staging_path(&path), &path).map_err(|source| failed(&path, source))?;
    }
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(|source| failed(directory, source))
}

/// Lists the private files in the `.gitignore` of their directory, also under their temporary names. Their certificates
/// are listed too, or a clone would have half an identity.
fn keep_out_of_git(directory: &Path, files: &[(&str, Vec<u8>, u32)]) -> Result<(), IdentityError> {
    let private = || files.iter().filter(|(.., mode)| *mode == PRIVATE_FILE_MODE).map(|(name, ..)| *name);
    let staged: Vec<String> = private().map(|name| staging_path(Path::new(name)).display().to_string()).collect();
    let listed = files.iter().map(|(name, ..)| *name).filter(|_| !staged.is_empty());
    let names: Vec<&str> = listed.chain(staged.iter().map(String::as_str)).collect();
    let path = directory.join(GIT_IGNORE_FILE);
    match add_ignored(&path, &names) {
        // A renewal adds no file that git could stage, and its failure would lock the holder out.
        Err(_) if private().all(|name| directory.join(name).exists()) => Ok(()),
        added => added.map(drop).map_err(|source| IdentityError::Write { path, source }),
    }
}

/// Locks a directory until the result is dropped, so that nobody mixes the files of two renewals. Without a lock, as on
/// file systems that have none, the files are still usable.
pub(super) fn lock(directory: &Path, how: fn(&File) -> io::Result<()>) -> Option<File> {
    File::open(directory).ok().filter(|file| how(file).is_ok())
}

/// All certificates in a PEM file, as DER; at least one.
///
/// # Errors
/// The file cannot be read, or holds no certificate.
pub fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, IdentityError> {
    let text = as_text(path, &read_small_file(path)?)?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    let found = found.map_err(|error| malformed(path, &error.to_string()))?;
    match found.is_empty() {
        true => Err(malformed(path, "it contains no certificate")),
        false => Ok(found),
    }
}

/// The private key that belongs to `public_key`. After a crash between the renames of a certificate and its key, the
/// new key still has its temporary name, in the same directory as the old one.
pub(super) fn read_key(place: &Path, public_key: &[u8]) -> Result<PrivatePkcs8KeyDer<'static>, IdentityError> {
    for path in [place.to_owned(), staging_path(place)] {
        let text = match read_private_file(&path) {
            Err(IdentityError::Read { source, .. }) if source.kind() == io::ErrorKind::NotFound => continue,
            read => as_text(&path, &read?)?,
        };
        let key = PrivateKeyDer::from_pem_slice(&text).map_err(|error| malformed(&path, &error.to_string()))?;
        let PrivateKeyDer::Pkcs8(key) = key else {
            return Err(malformed(&path, "the key is not in PKCS #8 form"));
        };
        if KeyPair::try_from(&key)?.der_bytes() == public_key {
            if path == staging_path(place) {
                // The next save removes the temporary file first, and would lose the key.
                let named = fs::rename(&path, place);
                named.map_err(|source| IdentityError::Write { path: place.to_owned(), source })?;
            }
            return Ok(key);
        }
    }
    // If there is no key at all, this returns the error for a missing file.
    read_private_file(place)?;
    Err(IdentityError::KeyMismatch { path: place.to_owned() })
}

/// Whether this file has the private key for `public_key`. Unlike `read_key`, it changes nothing, and accepts any owner.
pub(super) fn is_key_of(path: &Path, public_key: &[u8]) -> bool {
    let key = read_small_file(path).ok().and_then(|text| PrivatePkcs8KeyDer::from_pem_slice(&text).ok());
    key.and_then(|key| KeyPair::try_from(&key).ok()).is_some_and(|key| key.der_bytes() == public_key)
}

/// The private key for a certificate of the company's CA. Other tools write RSA and ECDSA keys in older forms, too.
pub(super) fn read_external_key(
    path: &Path,
    chain: &[CertificateDer<'static>],
) -> Result<PrivateKeyDer<'static>, IdentityError> {
    let key = PrivateKeyDer::from_pem_slice(&as_text(path, &read_private_file(path)?)?)
        .map_err(|_| malformed(path, "it contains no private key in PEM, or one that needs a passphrase"))?;
    match CertifiedKey::from_der(chain.to_vec(), key.clone_key(), &crypto_provider()) {
        Ok(_) => Ok(key),
        Err(rustls::Error::InconsistentKeys(_)) => Err(IdentityError::KeyMismatch { path: path.to_owned() }),
        Err(error @ rustls::Error::InvalidCertificate(_)) => {
            Err(malformed(path, &format!("its certificate cannot be used: {}", explain(&error))))
        }
        Err(_) => Err(malformed(path, &format!("the kind of the key is not supported; {SUPPORTED_KEYS}"))),
    }
}

/// A private key in the form in which it was read.
pub(super) fn pem_key(key: &PrivateKeyDer<'_>) -> String {
    let label = match key {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    pem(label, key.secret_der())
}

/// Reads a file, and refuses it when other users can read or write it.
pub(super) fn read_private_file(path: &Path) -> Result<Vec<u8>, IdentityError> {
    check_private(path, PRIVATE_FILE_MODE)?;
    read_small_file(path)
}

/// Refuses a file or directory that users other than its owner may access, or whose owner is neither this user nor
/// root.
pub(super) fn check_private(path: &Path, wanted: u32) -> Result<(), IdentityError> {
    let metadata = fs::metadata(path).map_err(|source| IdentityError::Read { path: path.to_owned(), source })?;
    let mode = metadata.mode() & 0o777;
    if mode & 0o077 != 0 && !path.ancestors().take(2).any(is_mounted_secret) {
        return Err(IdentityError::Mode { path: path.to_owned(), mode, wanted });
    }
    let user = rustix::process::geteuid().as_raw();
    match metadata.uid() {
        owner if owner == user || owner == 0 => Ok(()),
        owner => Err(IdentityError::Owner { path: path.to_owned(), owner, user }),
    }
}

/// Whether this is a Secret that Kubernetes has mounted. Only its container sees it, and its modes cannot be changed.
pub(super) fn is_mounted_secret(directory: &Path) -> bool {
    let is_read_only = |facts: rustix::fs::StatVfs| facts.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY);
    directory.join("..data").is_symlink() && rustix::fs::statvfs(directory).is_ok_and(is_read_only)
}

/// RFC 7468: base64 in lines of 64 characters.
pub(super) fn pem(label: &str, der: &[u8]) -> String {
    let config = pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF);
    pem::encode_config(&pem::Pem::new(label, der), config)
}

/// Certificates one after another.
pub(super) fn pem_certificates(certificates: &[CertificateDer<'_>]) -> Vec<u8> {
    certificates.iter().flat_map(|der| pem("CERTIFICATE", der).into_bytes()).collect()
}

pub(super) fn malformed(path: &Path, because: &str) -> IdentityError {
    IdentityError::Malformed { path: path.to_owned(), because: because.to_owned() }
}

/// Editors on Windows add a byte order mark, or save as UTF-16.
fn as_text(path: &Path, bytes: &[u8]) -> Result<Vec<u8>, IdentityError> {
    let mut text = Vec::new();
    TextReader::new(bytes).read_to_end(&mut text).map_err(|error| malformed(path, &error.to_string()))?;
    Ok(text)
}

fn read_small_file(path: &Path) -> Result<Vec<u8>, IdentityError> {
    let read = |source| IdentityError::Read { path: path.to_owned(), source };
    let size_bytes = fs::metadata(path).map_err(read)?.len();
    if size_bytes > IDENTITY_FILE_BYTES_MAX {
        return Err(malformed(path, "the file is too large"));
    }
    fs::read(path).map_err(read)
}

/// The name that a file has until it is complete. A crash may leave it.
pub fn staging_path(path: &Path) -> PathBuf {
    let mut staged = path.as_os_str().to_owned();
    staged.push(".new");
    staged.into()
}

fn stage(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

/// The text of a file with these certificates, which are in DER.
pub fn pem_of(certificates: &[Vec<u8>]) -> Vec<u8> {
    let certificates: Vec<_> = certificates.iter().cloned().map(CertificateDer::from).collect();
    pem_certificates(&certificates)
}
