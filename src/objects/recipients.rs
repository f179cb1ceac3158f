//! Decides which servers may get the tokens of a node's identity in its cloud.
//!
//! Any admin can name a witness, but only the operator of a machine writes a node's own settings.

use url::Url;

use crate::StoreError;
use crate::client::{REGION_DEFAULT, url_of};
use crate::place::{Cloud, Place};

const AWS_DOMAINS: [&str; 2] = [".amazonaws.com", ".amazonaws.com.cn"];
const GOOGLE_DOMAINS: [&str; 1] = [".googleapis.com"];
const AZURE_DOMAINS: [&str; 4] = [
    ".blob.core.windows.net",
    ".blob.storage.azure.net",
    ".blob.core.usgovcloudapi.net",
    ".blob.core.chinacloudapi.cn",
];

impl Place {
    /// Refuses a witness that would get a token, unless its server is the cloud's, or that of the node's `own` store.
    pub fn check_recipient(&self, own: Option<&Place>) -> Result<(), StoreError> {
        let region = match &self.cloud {
            // S3 gets only a signature of a key.
            Cloud::S3(_) if !self.may_use_role => return Ok(()),
            Cloud::S3(options) => options.region.as_deref(),
            Cloud::Google | Cloud::Azure { .. } => None,
        };
        // A region or a bucket can change the host, too.
        let url = url_of(self, None, region.unwrap_or(REGION_DEFAULT))
            .map_err(|because| StoreError::misconfigured(because, "correct the address"))?;
        // With another CA, a proxy could pose as any server.
        let own = own.filter(|own| own.ca == self.ca && own.proxy == self.proxy);
        let is_own = own.and_then(|own| own.endpoint.as_ref()).is_some_and(|endpoint| is_at(&url, endpoint));
        if is_own || self.is_of_cloud(&url) && (self.ca.is_none() || own.is_some()) {
            return Ok(());
        }
        Err(StoreError::misconfigured(
            "a node sends its tokens only to its cloud, or to the server of its own `backup.to`",
            "omit `endpoint=` and `ca=`, or use the `endpoint=`, `ca=` and `proxy=` of `backup.to`",
        ))
    }

    fn is_of_cloud(&self, url: &Url) -> bool {
        let host = url.host_str().filter(|_| url.scheme() == "https").unwrap_or_default();
        let is_in = |domains: &[&str]| domains.iter().any(|domain| host.ends_with(domain));
        match self.cloud {
            // Customers run their own servers in these domains.
            Cloud::S3(_) => is_in(&AWS_DOMAINS) && host.split('.').any(|part| part == "s3" || part.starts_with("s3-")),
            Cloud::Google => is_in(&GOOGLE_DOMAINS),
            Cloud::Azure { .. } => is_in(&AZURE_DOMAINS),
        }
    }
}

/// The host of `url` may begin with a bucket.
fn is_at(url: &Url, endpoint: &Url) -> bool {
    let [host, wanted] = [url, endpoint].map(|url| format!(".{}", url.host_str().unwrap_or_default()));
    host.ends_with(&wanted) && url.scheme() == endpoint.scheme() && url.port() == endpoint.port()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_allowed(address: &str, own: Option<&str>) -> bool {
        let own = own.map(|own| Place::parse(own).unwrap());
        Place::parse(address).unwrap().check_recipient(own.as_ref()).is_ok()
    }

    #[test]
    fn tokens_go_only_to_the_cloud_or_to_the_own_store() {
        for address in [
            "s3://b/k?auth=role&region=eu-central-1",
            "s3://b/k?auth=role&endpoint=https://s3.cn-north-1.amazonaws.com.cn",
            "s3://b/k?endpoint=http://minio.example:9000&credentials=/keys",
            "gs://b/k?auth=role&proxy=http://proxy.example:3128",
            "az://b/k?account=a&auth=role",
            "az://b/k?account=a&auth=role&endpoint=https://a.blob.core.usgovcloudapi.net",
        ] {
            assert!(is_allowed(address, None), "{address}");
        }
        let own = "gs://b/backups?auth=role&endpoint=https://store.example";
        assert!(is_allowed("gs://c/k?auth=role&endpoint=https://store.example", Some(own)));
        for address in [
            "s3://b/k?auth=role&endpoint=https://other.example",
            "s3://b/k?auth=role&region=other.example/",
            "s3://other.example:/k?auth=role&style=host&endpoint=https://store.example",
            "gs://b/k?endpoint=https://otherstore.example",
            "gs://b/k?auth=role&endpoint=http://storage.googleapis.com",
            "gs://b/k?auth=role&endpoint=https://store.example:8443",
            "gs://b/k?auth=role&ca=/ca.pem&proxy=http://proxy.example:3128",
            "az://b/k?account=a&endpoint=https://a.blob.core.windows.net.example",
        ] {
            assert!(!is_allowed(address, Some(own)), "{address}");
        }
    }
}
