//! Finds the words for completion that only this binary knows: names of clusters and nodes, and keys.
//!
//! A completion takes at most `KEYS_TIMEOUT`, prints nothing if it fails, and uses the cluster that the user has
//! already typed after `--cluster`.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use clap_complete::CompletionCandidate;
use raftctl_client::{Client, DataRequest};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::text;
use raftctl_kv::api::Consistency;
use raftctl_raft::Index;

use crate::Context;
use crate::base::arguments::{Environment, GlobalArguments};
use crate::connection::remote;
use crate::targets::{saved_contexts, selection};

/// Maximum number of keys that are offered.
const KEYS_MAX: u32 = 50;

/// Maximum time to wait for keys, including the connection.
pub const KEYS_TIMEOUT: Duration = Duration::from_millis(120);

/// Names of local clusters.
pub fn cluster_names() -> Vec<CompletionCandidate> {
    let environment = Environment::read();
    let clusters = selection::home(&environment).and_then(|home| Ok(selection::clusters(&home)?));
    clusters.unwrap_or_default().into_iter().map(|cluster| CompletionCandidate::new(cluster.name)).collect()
}

/// Names of contexts.
pub fn context_names() -> Vec<CompletionCandidate> {
    let contexts = saved_contexts::home(&Environment::read()).and_then(|home| saved_contexts::all(&home));
    contexts.unwrap_or_default().into_iter().map(|saved| CompletionCandidate::new(saved.name)).collect()
}

/// The values of `--cluster`: names of clusters and contexts.
pub fn selectable_names() -> Vec<CompletionCandidate> {
    cluster_names().into_iter().chain(context_names()).collect()
}

/// Names of the nodes of the selected cluster, and the word for its leader.
pub fn node_names() -> Vec<CompletionCandidate> {
    let leader = CompletionCandidate::new(remote::LEADER).help(Some("The current leader".into()));
    names_of_nodes().into_iter().map(CompletionCandidate::new).chain([leader]).collect()
}

pub fn names_of_nodes() -> Vec<String> {
    let nodes = selection::local_cluster(&typed_context()).and_then(|(cluster, _)| Ok(selection::nodes(&cluster)?));
    nodes.unwrap_or_default().into_iter().map(|node| node.name).collect()
}

/// Keys of the selected cluster, as one node has them.
pub fn keys(current: &OsStr) -> Vec<CompletionCandidate> {
    // Users do not type the beginning of a key in base64.
    if words_before_cursor().iter().any(|word| word == "--base64") {
        return Vec::new();
    }
    let keys = answer_or_default(async |context| {
        let mut client = remote::open(context, None).await?;
        Ok(request_keys(&mut client, current.as_bytes()).await)
    });
    // A word that begins with a dash is an option, unless `--` comes before it.
    let may_begin_with_dash = words_before_cursor().iter().any(|word| word == "--");
    let keys = keys.into_iter().filter(|key| may_begin_with_dash || !key.starts_with('-'));
    keys.map(CompletionCandidate::new).collect()
}

/// The response of the selected cluster to `request`, or the default value if there is none in time.
pub fn answer_or_default<T: Default>(request: impl AsyncFnOnce(&Context) -> Result<T, Failure>) -> T {
    let context = typed_context();
    let timed_out = || Err(Failure::new(Code::NoEffect, "the completion request timed out"));
    let found = remote::block_on(async {
        tokio::time::timeout(KEYS_TIMEOUT, request(&context)).await.unwrap_or_else(|_| timed_out())
    });
    found.unwrap_or_default()
}

/// Keys that begin with `prefix` and can be shown and typed, as one node has them; none if that takes too long.
pub async fn request_keys(client: &mut Client, prefix: &[u8]) -> Vec<String> {
    let page = DataRequest::page(prefix.to_vec(), None, KEYS_MAX, true).reading(Consistency::Stale, Index(0));
    let page = remote::scan_page(client, &page, KEYS_TIMEOUT).await;
    let keys = page.map(|page| page.items).unwrap_or_default().into_iter().map(|item| item.key);
    let texts = keys.filter_map(|key| String::from_utf8(key).ok());
    texts.filter(|key| key.chars().all(text::is_plain)).collect()
}

/// The words of the command line. They are stored here, because the completion engine does not pass them to the
/// functions that complete a word.
static WORDS: OnceLock<Vec<String>> = OnceLock::new();

/// Stores the words of the command line. The last one is being completed.
pub fn store_words(words: Vec<String>) {
    // This fails only at a second call, and a process handles only one completion.
    let _ = WORDS.set(words);
}

pub(crate) fn words_before_cursor() -> &'static [String] {
    WORDS.get().and_then(|words| words.split_last()).map_or(&[], |(_, before)| before)
}

/// A context with the cluster or endpoints that the words before the cursor select.
pub fn typed_context() -> Context {
    let words = words_before_cursor();
    let value = |option: &str| {
        let after_equals = |word: &String| word.strip_prefix(option)?.strip_prefix('=').map(str::to_owned);
        let next_word = words.iter().position(|word| word == option).and_then(|at| words.get(at + 1).cloned());
        words.iter().find_map(after_equals).or(next_word)
    };
    let global = GlobalArguments {
        cluster: value("--cluster"),
        endpoint: value("--endpoint").into_iter().collect(),
        identity: value("--identity").map(PathBuf::from),
        // A warning would appear in the line that the user is typing.
        quiet: true,
        ..GlobalArguments::default()
    };
    Context::new(global, Environment::read())
}
