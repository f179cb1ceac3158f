//! Refuses requests that foreign web pages send: a browser lets every page send requests to any address, including this
//! node.
//!
//! The header `Origin` names the page that sends a request; browsers leave it out in some requests that only read
//! (Fetch standard, "append a request Origin header"). The header `Host` has the name by which the browser found this
//! node. So a request that changes data and has no `Origin` comes from a program. A request that reads may come from a
//! page whose own name resolves to this node (DNS rebinding), so `Host` must be a name of this node. Over TLS the
//! browser has compared that name with the certificate. gRPC needs no check: it uses HTTP/2, which browsers support
//! only over TLS. It also uses a content type that a foreign page may send only if this node has allowed it in answer
//! to a CORS preflight.

use std::net::IpAddr;

use hyper::header::{HOST, HeaderMap, ORIGIN};
use hyper::{Method, Uri};

/// Why a foreign web page may have sent a request, and what helps if it has not.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Suspicion {
    #[error("a web page of {origin} may not send requests to {host}: let the server of that page send them")]
    Page { origin: String, host: String },
    #[error(
        "{host} is not known as a name of this node, and a web page could have sent this request: use localhost or an \
         IP address (a proxy must send that name in `Host`), or start the node once with --etcd-name {name}"
    )]
    Host { host: String, name: String },
}

/// The parts of a request that a browser controls, and whether the connection is encrypted.
pub struct Sent<'a> {
    pub method: &'a Method,
    pub uri: &'a Uri,
    pub headers: &'a HeaderMap,
    pub is_encrypted: bool,
}

impl Sent<'_> {
    /// `hosts`: names of this node.
    ///
    /// # Errors
    /// A foreign web page may have sent it.
    pub fn check(&self, hosts: &[String]) -> Result<(), Suspicion> {
        let host_header = self.headers.get(HOST).map(|host| String::from_utf8_lossy(host.as_bytes()).into_owned());
        let host = host_header.or_else(|| self.uri.authority().map(ToString::to_string));
        let origin = self.headers.get(ORIGIN).map(|origin| String::from_utf8_lossy(origin.as_bytes()).into_owned());
        let scheme = if self.is_encrypted { "https" } else { "http" };
        match (origin, host) {
            (Some(origin), host) if host.as_ref().is_none_or(|host| origin != format!("{scheme}://{host}")) => {
                Err(Suspicion::Page { origin, host: host.unwrap_or_else(|| "this node".to_owned()) })
            }
            (None, _) if !matches!(*self.method, Method::GET | Method::HEAD) => Ok(()),
            (_, Some(host)) if !self.is_encrypted && !is_own_name(&host, hosts) => {
                let name = without_port(&host).to_owned();
                Err(Suspicion::Host { host, name })
            }
            _ => Ok(()),
        }
    }
}

/// Whether this is an IP address, `localhost` or a name of this node, with or without a port: names that an attacker
/// cannot redirect to this node.
fn is_own_name(authority: &str, hosts: &[String]) -> bool {
    let host = without_port(authority);
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    let is_address = [bare, authority].iter().any(|name| name.parse::<IpAddr>().is_ok());
    is_address || host.eq_ignore_ascii_case("localhost") || hosts.iter().any(|known| known.eq_ignore_ascii_case(host))
}

fn without_port(authority: &str) -> &str {
    match authority.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        _ => authority,
    }
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;

    use super::*;

    const PLAIN: bool = false;
    const TLS: bool = true;

    fn is_served(is_encrypted: bool, method: &Method, host: &'static str, origin: Option<&'static str>) -> bool {
        let mut headers = HeaderMap::new();
        headers.insert(HOST, HeaderValue::from_static(host));
        origin.map(|origin| headers.insert(ORIGIN, HeaderValue::from_static(origin)));
        let uri = Uri::from_static("/kv/colour");
        Sent { method, uri: &uri, headers: &headers, is_encrypted }.check(&["n1.example".to_owned()]).is_ok()
    }

    /// Attack: the host name of a web page was made to lead to the node (DNS rebinding), so that the browser takes
    /// both for one site.
    #[test]
    fn requests_of_foreign_web_pages_are_refused_and_those_of_programs_are_not() {
        let reads = |host: &'static str, origin: Option<&'static str>| is_served(PLAIN, &Method::GET, host, origin);
        for host in ["127.0.0.1:2379", "localhost:2379", "localhost", "[::1]:2379", "::1", "10.0.0.1", "N1.example:1"] {
            assert!(reads(host, None), "{host}");
        }
        assert!(reads("127.0.0.1:2379", Some("http://127.0.0.1:2379")));
        assert!(!reads("127.0.0.1:2379", Some("https://127.0.0.1:2379")), "the page is from another server");
        assert!(!reads("127.0.0.1:2379", Some("http://evil.example")));
        assert!(!reads("127.0.0.1:2379", Some("null")));
        assert!(!reads("evil.example:2379", None), "a foreign name leads here");
        assert!(!reads("evil.example:2379", Some("http://evil.example:2379")));
    }

    /// Reported for Geth: https://github.com/ethereum/go-ethereum/issues/16526
    /// and https://github.com/ethereum/go-ethereum/issues/16508
    /// Attack: a web page of a stranger sends requests to a node on the same machine.
    #[test]
    fn programs_may_write_under_any_host_name_and_foreign_web_pages_under_none() {
        for method in [Method::POST, Method::PUT, Method::DELETE] {
            let writes = |host, origin| is_served(PLAIN, &method, host, origin);
            assert!(writes("etcd", None) && writes("etcd.example:2379", None), "a browser would have sent an origin");
            assert!(!writes("evil.example:2379", Some("http://evil.example:2379")), "a foreign name leads here");
            assert!(!writes("127.0.0.1:2379", Some("null")) && !writes("etcd", Some("http://evil.example")));
        }
    }

    #[test]
    fn over_tls_the_browser_has_compared_the_name() {
        assert!(is_served(TLS, &Method::GET, "balancer.example", None));
        assert!(is_served(TLS, &Method::PUT, "balancer.example", Some("https://balancer.example")));
        assert!(!is_served(TLS, &Method::GET, "balancer.example", Some("https://evil.example")));
        assert!(!is_served(TLS, &Method::PUT, "balancer.example", Some("http://balancer.example")));
    }
}
