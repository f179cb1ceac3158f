//! One page of a list of objects.
//!
//! For S3, the library only signs the request. Its own list knows no versions, and takes any XML, such as the page of a
//! proxy, for an empty bucket.

use hyper::Request;
use object_store::aws::{AmazonS3, AwsAuthorizer};
use object_store::client::HttpRequestBody;
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use crate::StoreError;
use crate::client::{Client, Store, failure_of};
use crate::connections::Failure;

/// The characters that a signed query encodes.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

#[derive(Clone, Copy)]
pub(crate) enum Start<'a> {
    First,
    /// The store may ignore this key.
    After(&'a str),
    Token(&'a str),
}

#[derive(Default)]
pub(crate) struct Page {
    /// The keys of objects and folders, each with the id of its version if the list has those. The newest comes first.
    pub keys: Vec<(String, Option<String>)>,
    pub next: Option<String>,
}

#[derive(Deserialize)]
enum Document {
    ListBucketResult(Listed),
    ListVersionsResult(Listed),
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Listed {
    contents: Vec<Entry>,
    version: Vec<Entry>,
    common_prefixes: Vec<Folder>,
    is_truncated: bool,
    next_continuation_token: Option<String>,
    next_key_marker: Option<String>,
    next_version_id_marker: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Entry {
    key: String,
    version_id: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Folder {
    prefix: String,
}

pub(crate) async fn page(client: &Client, store: &Store, prefix: &str, start: Start<'_>) -> Result<Page, Failure> {
    let store: &dyn PaginatedListStore = match store {
        Store::S3(store) => return of_s3(client, store, prefix, start).await,
        Store::Google(store) => store,
        Store::Azure(store) => &**store,
    };
    let mut options = PaginatedListOptions { delimiter: Some("/".into()), ..PaginatedListOptions::default() };
    match start {
        Start::First => {}
        Start::After(key) => options.offset = Some(key.to_owned()),
        Start::Token(token) => options.page_token = Some(token.to_owned()),
    }
    let listed = store.list_paginated(Some(prefix), options).await.map_err(failure_of)?;
    let paths = listed.result.objects.into_iter().map(|object| object.location).chain(listed.result.common_prefixes);
    Ok(Page { keys: paths.map(|path| (path.into(), None)).collect(), next: listed.page_token })
}

async fn of_s3(client: &Client, store: &AmazonS3, prefix: &str, start: Start<'_>) -> Result<Page, Failure> {
    let mut query = vec![("delimiter", "/"), ("prefix", prefix)];
    let has_versions = client.place.reads_deleted();
    query.push(if has_versions { ("versions", "") } else { ("list-type", "2") });
    match start {
        Start::First => {}
        Start::After(key) => query.push((if has_versions { "key-marker" } else { "start-after" }, key)),
        Start::Token(token) if has_versions => {
            query.extend(["key-marker", "version-id-marker"].into_iter().zip(token.lines()))
        }
        Start::Token(token) => query.push(("continuation-token", token)),
    }
    let pairs: Vec<String> =
        query.iter().map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, RESERVED))).collect();
    let request = Request::get(format!("{}?{}", client.url, pairs.join("&"))).body(HttpRequestBody::empty());
    let mut request = request.map_err(|error| Failure::NoAnswer(StoreError::Unusable(error.to_string())))?;
    let credentials = store.credentials().get_credential().await.map_err(failure_of)?;
    AwsAuthorizer::new(&credentials, "s3", &client.region).try_authorize(&mut request, None).map_err(failure_of)?;
    let answer = client.connections.send(request).await?;
    let is_stuck = |page: &Page| matches!(start, Start::Token(token) if page.next.as_deref() == Some(token));
    let incomplete = || Failure::NoAnswer(StoreError::Unusable("its list of objects is incomplete".to_owned()));
    parse(&answer.body).filter(|page| !is_stuck(page)).ok_or_else(incomplete)
}

fn parse(xml: &[u8]) -> Option<Page> {
    let (Document::ListBucketResult(listed) | Document::ListVersionsResult(listed)) =
        quick_xml::de::from_reader(xml).ok()?;
    let markers =
        listed.next_key_marker.map(|key| format!("{key}\n{}", listed.next_version_id_marker.unwrap_or_default()));
    let next = if listed.is_truncated { Some(listed.next_continuation_token.or(markers)?) } else { None };
    let objects = listed.contents.into_iter().chain(listed.version).map(|entry| (entry.key, entry.version_id));
    Some(Page { keys: objects.chain(listed.common_prefixes.into_iter().map(|one| (one.prefix, None))).collect(), next })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_list_counts() {
        let list = "<?xml version='1.0'?><ListBucketResult xmlns='urn:s3'><Prefix>a/</Prefix>\
            <Contents><Key>a/x&amp;y</Key></Contents><CommonPrefixes><Prefix>a/b/</Prefix></CommonPrefixes>\
            <IsTruncated>true</IsTruncated><NextContinuationToken>t&#43;</NextContinuationToken></ListBucketResult>";
        let page = parse(list.as_bytes()).unwrap();
        assert_eq!(page.keys, [("a/x&y".to_owned(), None), ("a/b/".to_owned(), None)]);
        assert_eq!(page.next.as_deref(), Some("t+"));
        let without_token = "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>";
        for broken in [&list[..list.len() - 19], without_token, "<html><body>Log in</body></html>", ""] {
            assert!(parse(broken.as_bytes()).is_none(), "{broken}");
        }
    }
}
