//! Addresses of witnesses, as users type them and as all members see them. There are no secrets in them, only names of
//! files that have some.

use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use raftctl_objects::address::{is_loopback, name_and_key, split};
use raftctl_objects::place::{self, is_in_cloud};
use raftctl_objects::tls::TlsFiles;

use crate::directory;
use crate::etcd::EtcdPlace;

/// Where a witness is. `Display` gives the text that the configuration of the cluster keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WitnessAddress {
    text: String,
    pub(crate) place: Place,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Directory(PathBuf),
    Cloud(Box<place::Place>),
    Etcd(EtcdPlace),
}

/// Why a text is no address of a witness. It does not repeat the text, which may have a password in it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid witness address: {0}")]
pub struct WitnessAddressError(String);

impl WitnessAddressError {
    /// The next step that an error offers: examples of addresses.
    pub const FIX: &str = "specify a directory on a share that both machines mount, such as `/mnt/share/raft`, an \
        object in a bucket, `s3://BUCKET/KEY?endpoint=https://HOST`, or a key in another cluster, \
        `etcd://HOST:PORT/KEY`";
}

impl FromStr for WitnessAddress {
    type Err = WitnessAddressError;

    fn from_str(given: &str) -> Result<WitnessAddress, WitnessAddressError> {
        let place = match given.split_once(':') {
            Some(("file", path)) => in_directory(path.strip_prefix("//").unwrap_or(path)),
            _ if is_in_cloud(given) => in_cloud(given),
            Some(("etcd", rest)) => etcd(rest, false),
            Some(("etcds", rest)) => etcd(rest, true),
            Some((scheme, _)) if !scheme.contains('/') => Err(format!("`{scheme}:` is unknown")),
            _ => in_directory(given),
        };
        let place = place.map_err(WitnessAddressError)?;
        let text = match &place {
            Place::Directory(path) => path.display().to_string(),
            Place::Cloud(_) | Place::Etcd(_) => given.to_owned(),
        };
        Ok(WitnessAddress { text, place })
    }
}

impl WitnessAddress {
    /// The directory in which a node must be allowed to write, if the witness is in one.
    pub fn writable_place(&self) -> Option<&Path> {
        match &self.place {
            Place::Directory(path) => Some(directory::writable_place(path)),
            Place::Cloud(_) | Place::Etcd(_) => None,
        }
    }

    /// The files with keys, passwords and certificates that the address names.
    pub fn files(&self) -> Vec<&Path> {
        let (credentials, tls) = match &self.place {
            Place::Directory(_) => return Vec::new(),
            Place::Cloud(place) => return place.credentials.iter().chain(&place.ca).map(PathBuf::as_path).collect(),
            Place::Etcd(place) => (&place.credentials, place.tls.as_ref()),
        };
        let client = tls.iter().flat_map(|tls| &tls.client).flat_map(|(certificate, key)| [certificate, key]);
        let authorities = tls.iter().flat_map(|tls| &tls.authorities);
        credentials.iter().chain(authorities).chain(client).map(PathBuf::as_path).collect()
    }

    pub(crate) fn is_on_this_machine(&self) -> bool {
        match &self.place {
            Place::Directory(path) => directory::is_on_this_machine(path),
            Place::Cloud(place) => place.is_on_this_machine(),
            Place::Etcd(place) => {
                place.nodes.iter().all(|node| is_loopback(node.rsplit_once(':').map_or(node, |(host, _)| host)))
            }
        }
    }
}

impl fmt::Display for WitnessAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

fn in_directory(path: &str) -> Result<Place, String> {
    let path = Path::new(path);
    if !path.is_absolute() {
        return Err("a directory must begin with `/`, because both nodes use it".to_owned());
    }
    // Without `.` and a slash at the end, which say nothing.
    Ok(Place::Directory(path.components().collect()))
}

fn in_cloud(address: &str) -> Result<Place, String> {
    let place = place::Place::parse(address)?;
    if place.reads_deleted() {
        return Err("`deleted=true` is only for reading an archive".to_owned());
    }
    Ok(Place::Cloud(Box::new(place)))
}

fn etcd(rest: &str, is_encrypted: bool) -> Result<Place, String> {
    let (place, mut options) = split(rest)?;
    let (nodes, key) = name_and_key(place, "etcd://HOST:PORT/KEY")?;
    let nodes: Vec<String> = nodes.split(',').map(str::to_owned).collect();
    let has_port = |node: &String| node.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    if let Some(node) = nodes.iter().find(|node| !has_port(node)) {
        return Err(format!("`{node}` must be HOST:PORT"));
    }
    let credentials = options.file("credentials")?;
    let tls = match is_encrypted {
        false => None,
        true => {
            let client = match (options.file("cert")?, options.file("key")?) {
                (Some(certificate), Some(key)) => Some((certificate, key)),
                (None, None) => None,
                _ => return Err("`cert=FILE` and `key=FILE` must be used together".to_owned()),
            };
            Some(TlsFiles { authorities: options.file("ca")?, client })
        }
    };
    options.end(if is_encrypted { &["credentials", "ca", "cert", "key"] } else { &["credentials"] })?;
    Ok(Place::Etcd(EtcdPlace { nodes, key: key.to_owned(), credentials, tls }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_read_back_as_it_is_shown() {
        let minio = "s3://bucket/raft/witness?endpoint=http://127.0.0.1:9000&credentials=/etc/raft/s3";
        let pair = "etcd://10.0.0.7:2379,h2:2379/witness/shop?credentials=/etc/raft/etcd";
        for (given, shown) in [
            ("/mnt/share/raft", "/mnt/share/raft"),
            ("/mnt/a:b/", "/mnt/a:b"),
            ("file:/mnt/share", "/mnt/share"),
            ("file:///mnt/share/", "/mnt/share"),
            (minio, minio),
            ("s3://bucket/key?region=eu-central-1", "s3://bucket/key?region=eu-central-1"),
            (pair, pair),
            ("etcds://[::1]:2379/key?ca=/a&cert=/b&key=/c", "etcds://[::1]:2379/key?ca=/a&cert=/b&key=/c"),
        ] {
            let address: WitnessAddress = given.parse().expect(given);
            assert_eq!(address.to_string(), shown);
            assert_eq!(shown.parse(), Ok(address));
        }
    }

    #[test]
    fn a_place_on_this_machine_is_seen() {
        let seen = |given: &str| given.parse::<WitnessAddress>().expect(given).is_on_this_machine();
        assert!(seen("/dev") && seen("s3://b/k?endpoint=http://[::1]:9") && seen("etcd://localhost:1,127.0.0.1:2/k"));
        assert!(!seen("s3://b/k?endpoint=http://10.0.0.7:9") && !seen("etcd://localhost:1,10.0.0.7:2/k"));
    }

    #[test]
    fn what_is_no_address_is_refused_with_the_reason_and_without_a_password() {
        for (given, reason) in [
            ("", "must begin with `/`"),
            ("share/raft", "must begin with `/`"),
            ("file:share", "must begin with `/`"),
            ("ftp://host/raft", "`ftp:` is unknown"),
            ("s3:bucket/key", "`//` must follow"),
            ("s3://bucket", "form s3://BUCKET/KEY"),
            ("s3://bucket/key?endpoint=127.0.0.1:9000", "endpoint=127.0.0.1:9000"),
            (
                "s3://bucket/key?secret=SESAME",
                "`secret` is unknown here; the options are endpoint, credentials, auth, ca",
            ),
            ("s3://me:SESAME@bucket/key", "credentials=FILE"),
            ("s3://bucket/key?endpoint=http://me:SESAME@host", "credentials=FILE"),
            ("s3://bucket/key?credentials=keys", "`credentials=` needs a path that begins with `/`"),
            ("s3://bucket/key?auth=role&credentials=/keys", "remove one"),
            ("s3://bucket/key?proxy=me:SESAME@host:3128", "HTTPS_PROXY"),
            ("az://container/key?account=a&endpoint=https://host?sig=SESAME", "cannot have a query"),
            ("az://container/key", "account=ACCOUNT"),
            ("etcd://host/key", "`host` must be HOST:PORT"),
            ("etcd://host:1/", "form etcd://HOST:PORT/KEY"),
            ("etcd://host:1/key?ca=/a", "`ca` is unknown here"),
            ("etcds://host:1/key?cert=/a", "must be used together"),
        ] {
            let error = given.parse::<WitnessAddress>().expect_err(given).to_string();
            assert!(error.contains(reason), "{given}: {error}");
            assert!(!error.contains("SESAME"), "{error}");
        }
    }
}
