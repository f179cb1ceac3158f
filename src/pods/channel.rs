//! One request and one answer between nodes that share a secret, over TCP and TLS 1.3.
//!
//! Both sides derive the same key from the secret, and trust only certificates with that key. They read the secret for
//! each connection and store nothing that comes from it, so it can be replaced at any time.

use core::future::Future;
use core::time::Duration;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use data_encoding::HEXLOWER;
use raftctl_net::host_names::addresses_of;
use raftctl_transport::accept::serve_newest;
use raftctl_transport::exit_notice;
use raftctl_transport::tcp_port::{FIRST_BYTE_WAIT, SharedPort};
use rcgen::{CertificateParams, KeyPair};
use ring::hmac;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName};
use rustls::server::{Acceptor, WebPkiClientVerifier};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::{TlsAcceptor, TlsConnector};

pub use raftctl_transport::tcp_port::bind;

/// Shortest secret, in bytes. Anyone who can connect gets the public key, and can test guesses offline.
const SECRET_BYTES_MIN: usize = 32;

/// Longest secret, request or answer, in bytes.
const BYTES_MAX: u64 = 16 * 1024;

/// Longest question or answer. A handover lists all known clients.
const MESSAGE_BYTES_MAX: u64 = 2 << 20;

/// Maximum number of connections at a time, including those of clients before their first bytes.
const CONNECTIONS_MAX: usize = 512;

/// Longest TLS hello of a peer, and the pause before the next look at an incomplete one.
const HELLO_BYTES_MAX: usize = 2_048;
const HELLO_PAUSE: Duration = Duration::from_millis(20);

/// Time limit of a connection at the side that answers.
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(15);

/// The name in all certificates.
const NAME: &str = "peer.raftctl.internal";

/// The bytes of a PKCS #8 document that precede the seed of an Ed25519 key (RFC 8410, section 7).
const BEFORE_SEED: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];

/// The secret of one cluster.
#[derive(Clone, Debug)]
pub struct Secret {
    file: PathBuf,
    cluster: String,
    port: SharedPort,
}

type Credentials = (Arc<RootCertStore>, Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

impl Secret {
    pub fn new(file: PathBuf, cluster: &str) -> Secret {
        Secret { file, cluster: cluster.to_owned(), port: SharedPort::default() }
    }

    /// The connections of `serve` that are meant for the node, which has the same port.
    pub fn shared_port(&self) -> SharedPort {
        self.port.clone()
    }

    pub fn file(&self) -> &Path {
        &self.file
    }

    /// The fingerprint of the secret that the file has now.
    ///
    /// # Errors
    /// The file cannot be read, or the secret is too short.
    pub fn fingerprint(&self) -> io::Result<String> {
        File::open(&self.file)
            .and_then(fingerprint)
            .map_err(|error| io::Error::other(format!("{}: {error}", self.file.display())))
    }

    fn credentials(&self) -> io::Result<Credentials> {
        let purpose = format!("raftctl peers 1 {}", self.cluster);
        let seed = hmac::sign(&read_secret(File::open(&self.file)?)?, purpose.as_bytes());
        let key = PrivatePkcs8KeyDer::from([&BEFORE_SEED, seed.as_ref()].concat());
        let signed = || CertificateParams::new([NAME.to_owned()])?.self_signed(&KeyPair::try_from(&key)?);
        let certificate = signed().map_err(io::Error::other)?.der().clone();
        let mut roots = RootCertStore::empty();
        roots.add(certificate.clone()).map_err(io::Error::other)?;
        Ok((Arc::new(roots), vec![certificate], key.into()))
    }

    fn connector(&self) -> io::Result<TlsConnector> {
        let (roots, chain, key) = self.credentials()?;
        let builder = ClientConfig::builder_with_provider(raftctl_net::crypto_provider());
        let config = builder
            .with_protocol_versions(&[&rustls::version::TLS13])
            .and_then(|builder| builder.with_root_certificates(roots).with_client_auth_cert(chain, key));
        Ok(Arc::new(config.map_err(io::Error::other)?).into())
    }

    fn acceptor(&self) -> io::Result<TlsAcceptor> {
        let (roots, chain, key) = self.credentials()?;
        let provider = raftctl_transport::server_provider();
        let verifier = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider)).build();
        let verifier = verifier.map_err(io::Error::other)?;
        let config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&rustls::version::TLS13])
            .and_then(|builder| builder.with_client_cert_verifier(verifier).with_single_cert(chain, key));
        Ok(Arc::new(config.map_err(io::Error::other)?).into())
    }

    /// Sends a request to `address`, `host:port`, and returns the answer.
    ///
    /// # Errors
    /// No node with the same secret has answered within `time`.
    pub async fn ask(&self, address: &str, request: &[u8], time: Duration) -> io::Result<Vec<u8>> {
        let exchange = async {
            let stream = TcpStream::connect(&addresses_of(address).await?[..]).await?;
            stream.set_nodelay(true)?;
            let name = ServerName::try_from(NAME).map_err(io::Error::other)?;
            let mut stream = self.connector()?.connect(name, stream).await.map_err(|error| {
                match error.get_ref().and_then(|inner| inner.downcast_ref()) {
                    Some(rustls::Error::InvalidCertificate(_)) => {
                        io::Error::other("it has another secret or cluster name")
                    }
                    _ => error,
                }
            })?;
            write(&mut stream, request).await?;
            read(&mut stream).await
        };
        timeout(time, exchange).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    /// Answers requests until the caller drops this future.
    pub async fn serve<F>(&self, listener: TcpListener, answer: impl Fn(Vec<u8>) -> F + Clone + Send + 'static)
    where
        F: Future<Output = Vec<u8>> + Send,
    {
        let serve = |stream: TcpStream| {
            let (secret, answer) = (self.clone(), answer.clone());
            let exchange = async move {
                let accepted_at = Instant::now();
                if !timeout(FIRST_BYTE_WAIT, asks_for_secret(&stream)).await.unwrap_or(Ok(false))? {
                    return secret.port.pass_on(stream, accepted_at).await;
                }
                stream.set_nodelay(true)?;
                let mut stream = secret.acceptor()?.accept(stream).await?;
                let request = read(&mut stream).await?;
                let answering = answer(request);
                write(&mut stream, &answering.await).await
            };
            // The side that asks reports a failure.
            async move { drop(timeout(CONNECTION_TIME_MAX, exchange).await) }
        };
        serve_newest(listener, CONNECTIONS_MAX, serve).await;
    }
}

/// Whether the connection begins with a TLS hello for `NAME`. Its bytes stay unread.
async fn asks_for_secret(stream: &TcpStream) -> io::Result<bool> {
    let mut bytes = [0; HELLO_BYTES_MAX];
    loop {
        let (length, mut acceptor) = (stream.peek(&mut bytes).await?, Acceptor::default());
        acceptor.read_tls(&mut &bytes[..length])?;
        match acceptor.accept() {
            Ok(Some(accepted)) => return Ok(accepted.client_hello().server_name() == Some(NAME)),
            Ok(None) if (1..HELLO_BYTES_MAX).contains(&length) && bytes[0] != exit_notice::REQUEST => {}
            Ok(None) | Err(_) => return Ok(false),
        }
        sleep(HELLO_PAUSE).await;
    }
}

/// Reads a secret, and returns a short text that identifies it without revealing it.
///
/// # Errors
/// The source cannot be read, or the secret is too short.
pub fn fingerprint(source: impl Read) -> io::Result<String> {
    let tag = hmac::sign(&read_secret(source)?, b"raftctl fingerprint 1");
    Ok(HEXLOWER.encode(&tag.as_ref()[..8]))
}

fn read_secret(source: impl Read) -> io::Result<hmac::Key> {
    let mut bytes = Vec::new();
    source.take(BYTES_MAX).read_to_end(&mut bytes)?;
    let secret = bytes.trim_ascii();
    if secret.len() < SECRET_BYTES_MIN {
        return Err(io::Error::other(format!("it has {} bytes, and needs {SECRET_BYTES_MIN}", secret.len())));
    }
    Ok(hmac::Key::new(hmac::HMAC_SHA256, secret))
}

async fn write(stream: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> io::Result<()> {
    stream.write_all(bytes).await?;
    stream.shutdown().await
}

async fn read(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    stream.take(MESSAGE_BYTES_MAX).read_to_end(&mut bytes).await.map(|_| bytes)
}

#[cfg(test)]
mod tests {
    use raftctl_transport::testing::node_and_client;
    use raftctl_transport::{Dialer, TcpPort};

    use super::*;

    #[tokio::test]
    async fn only_a_peer_with_the_present_secret_of_the_same_cluster_gets_an_answer() {
        let folder = tempfile::tempdir().unwrap();
        let secret = |name: &str, text: &str, cluster: &str| {
            std::fs::write(folder.path().join(name), text).unwrap();
            let secret = Secret::new(folder.path().join(name), cluster);
            secret.fingerprint().map(|_| secret)
        };
        let (one, two) = ("1".repeat(32), "2".repeat(32));
        assert!(secret("short", &one[1..], "demo").is_err());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, own) = (listener.local_addr().unwrap().to_string(), secret("own", &one, "demo").unwrap());
        tokio::spawn(async move { own.serve(listener, |request| async { request }).await });
        let ask = async |text: &str, cluster: &str| {
            secret("peer", text, cluster).unwrap().ask(&address, b"hello", Duration::from_secs(60)).await
        };
        assert_eq!(ask(&format!("{one}\n"), "demo").await.unwrap(), b"hello");
        assert!(ask(&one, "other").await.is_err());
        assert_eq!(ask(&two, "demo").await.unwrap_err().to_string(), "it has another secret or cluster name");
        secret("own", &two, "demo").unwrap();
        assert_eq!(ask(&two, "demo").await.unwrap(), b"hello");
    }

    #[tokio::test]
    async fn peers_and_clients_share_one_port() {
        let (file, time) = (tempfile::NamedTempFile::new().unwrap(), Duration::from_secs(30));
        std::fs::write(&file, "1".repeat(32)).unwrap();
        let (secret, listener) =
            (Secret::new(file.path().to_owned(), "demo"), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let (address, served) = (listener.local_addr().unwrap().to_string(), secret.clone());
        tokio::spawn(async move { served.serve(listener, |request| async { request }).await });
        // The node has another UDP port, so the client cannot fall back to QUIC.
        let (_node, identity) = node_and_client(&TcpPort::Shared(secret.shared_port()));
        assert_eq!(secret.ask(&address, b"hello", time).await.unwrap(), b"hello");
        Dialer::new(identity.clone()).unwrap().dial(&address, None, identity.cluster(), time).await.unwrap();
    }

    #[tokio::test]
    async fn a_client_of_a_node_that_does_not_run_yet_gets_no_reset() {
        let listener = bind(([127, 0, 0, 1], 0).into()).unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        client.write_all(b"not for the peers").await.unwrap();
        let secret = Secret::new(PathBuf::new(), "demo");
        tokio::spawn(async move { secret.serve(listener, |request| async { request }).await });
        assert_eq!(client.read(&mut [0]).await.unwrap(), 0);
    }
}
