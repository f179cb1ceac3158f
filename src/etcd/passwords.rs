//! Passwords: hashes them for the log, and compares them with a hash. Both take some 50 ms on purpose, so a few threads
//! do only that, and never the event loop.

use core::num::NonZero;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bcrypt::{HashParts, Version};
use raftctl_etcd_protocol::Failure;
use raftctl_system::threads::Threads;
use ring::digest::{SHA256, digest};
use tokio::sync::Semaphore;

/// Strength of the hashes, as in etcd: each step doubles the time.
const COST: u32 = 10;

/// Greatest accepted strength of a hash from a backup of etcd: checking one password against it takes some seconds.
const COST_MAX: u32 = 16;

/// Denominator of the fraction of the processors that passwords may use. They may always use one.
const PROCESSORS_PART: usize = 2;

/// Threads for passwords. On most machines, `PROCESSORS_PART` is the lower limit.
static THREADS: Threads = Threads::new("passwords", 64).reused();

/// Maximum number of right passwords that a node remembers.
const VERIFIED_MAX: usize = 4_096;

/// Text in place of the hash for a user whose password was taken away. No password matches it.
const LOCKED: &[u8] = b"*";

/// The hash that a client has computed itself, in base64. An empty one locks the user, as in etcd.
///
/// # Errors
/// It is not base64.
pub fn given_hash(text: &str) -> Result<Vec<u8>, Failure> {
    let hash = STANDARD.decode(text).map_err(|_| Failure::NO_PASSWORD_USER)?;
    Ok(if hash.is_empty() { LOCKED.to_vec() } else { hash })
}

/// See the top of this file.
#[derive(Clone)]
pub struct Passwords {
    places: Arc<Semaphore>,
    /// Digests of right passwords, each salted with its hash. Go's client logs in for each new stream, and the leases of
    /// clients that leave a node together would expire while they wait for bcrypt.
    verified: Arc<Mutex<BTreeSet<Vec<u8>>>>,
}

impl Passwords {
    pub fn new() -> Passwords {
        let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
        Passwords { places: Arc::new(Semaphore::new((processors / PROCESSORS_PART).max(1))), verified: Arc::default() }
    }

    /// The hash of a password, as etcd stores it.
    ///
    /// # Errors
    /// The password is longer than a hash of this kind covers, or the node is stopping.
    pub async fn hash(&self, password: String) -> Result<Vec<u8>, Failure> {
        let hashed = self.run(move || bcrypt::non_truncating_hash_with_result(password, COST)).await?;
        let hashed = hashed.map_err(|error| Failure::garbled(&format!("this password cannot be used: {error}")))?;
        Ok(hashed.format_for_version(Version::TwoA).into_bytes())
    }

    /// Whether this is the password of a user with this hash. Without a hash the answer is no, and takes as long, so
    /// that no client can find out which users exist.
    ///
    /// # Errors
    /// The node is stopping.
    pub async fn is_right(&self, password: String, hash: Option<Vec<u8>>) -> Result<bool, Failure> {
        let salt = digest(&SHA256, hash.as_deref().unwrap_or_default());
        let attempt = digest(&SHA256, &[salt.as_ref(), password.as_bytes()].concat()).as_ref().to_vec();
        let verified = || self.verified.lock().unwrap_or_else(PoisonError::into_inner);
        if verified().contains(&attempt) {
            return Ok(true);
        }
        let is_right = self.verify(password, hash).await?;
        if is_right {
            let mut verified = verified();
            if verified.len() == VERIFIED_MAX {
                verified.clear();
            }
            verified.insert(attempt);
        }
        Ok(is_right)
    }

    async fn verify(&self, password: String, hash: Option<Vec<u8>>) -> Result<bool, Failure> {
        self.run(move || {
            let known = hash.as_deref().and_then(|hash| core::str::from_utf8(hash).ok());
            match known.filter(|hash| hash.parse().is_ok_and(|parts: HashParts| parts.get_cost() <= COST_MAX)) {
                Some(hash) => bcrypt::verify(password, hash).unwrap_or(false),
                None => {
                    let _ = bcrypt::hash_with_salt(password, COST, [0; 16]);
                    false
                }
            }
        })
        .await
    }

    async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T, Failure> {
        // A client that gives up leaves the work running, which keeps its place.
        let place = Arc::clone(&self.places).acquire_owned().await;
        let work = THREADS.compute(move || {
            let _place = place;
            work()
        });
        work.await.ok_or(Failure::STOPPED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_right_password_with_the_same_hash_skips_the_slow_check() {
        use futures_util::FutureExt as _;
        let passwords = Passwords::new();
        let hash = |password| Some(bcrypt::hash(password, 4).unwrap().into_bytes());
        let (present, changed) = (hash("right"), hash("other"));
        let check = |password: &str, hash: &Option<Vec<u8>>| passwords.is_right(password.to_owned(), hash.clone());
        assert_eq!([check("right", &present).await, check("wrong", &present).await], [Ok(true), Ok(false)]);
        passwords.places.forget_permits(usize::MAX);
        let again = [check("right", &present), check("wrong", &present), check("right", &changed)];
        assert_eq!(again.map(|check| check.now_or_never()), [Some(Ok(true)), None, None]);
    }

    /// Attack: a stranger guesses passwords, or sends thousands of them.
    #[tokio::test]
    async fn a_password_matches_only_its_own_hash_and_never_a_missing_one() {
        let passwords = Passwords::new();
        let hash = passwords.hash("secret".to_owned()).await.expect("it is short");
        assert!(hash.starts_with(b"$2a$10$"), "as etcd stores it");
        let is_right = async |password: &str, hash: &[u8]| {
            passwords.is_right(password.to_owned(), Some(hash.to_vec())).await.expect("it runs")
        };
        assert!(is_right("secret", &hash).await && !is_right("Secret", &hash).await && !is_right("", &hash).await);
        let strong = [b"$2a$31$", &hash[7..]].concat();
        for unusable in [&strong[..], b"", b"secret", &hash[1..]] {
            assert!(!is_right("secret", unusable).await);
        }
        let given = given_hash(&STANDARD.encode(&hash)).expect("it is base64");
        assert!(is_right("secret", &given).await, "a client may hash the password itself");
        assert!(!is_right("", &given_hash("").expect("it is base64")).await, "an empty password locks the user");
        assert!(given_hash("%").is_err());
        assert!(!passwords.is_right(String::new(), None).await.expect("it runs"));
        assert!(passwords.hash("x".repeat(71)).await.is_ok() && passwords.hash("x".repeat(72)).await.is_err());
    }
}
