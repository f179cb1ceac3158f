//! Deletions of a range of keys.

use std::ffi::OsString;

use raftctl_client::{DataRequest, Done};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::state_machine::{KeyRange, RangeQuery};

use super::DeleteArgs;
use super::one::Write;
use crate::Context;
use crate::base::arguments::{bytes, refuse_options_as_values};
use crate::connection::requests::send;
use crate::connection::{remote, store};
use crate::targets::selection;
use crate::terminal::plan::{self, Plan};
use crate::text::words::counted;

/// # Errors
/// The arguments name no keys, or probably not the wanted ones.
pub fn deletion(delete: &DeleteArgs) -> Result<Write, Failure> {
    if delete.dry_run {
        return Err(Failure::new(Code::Usage, "--dry-run works only with `raftctl submit delete`")
            .cause("here the keys would be deleted")
            .fix("scan PREFIX --count"));
    }
    Ok(Write { word: "delete", keys: Vec::new(), request: DataRequest::delete_range(keys_of(delete)?) })
}

/// Prints the number of keys, and deletes none.
pub fn plan_deletion(context: &Context, delete: &DeleteArgs) -> Result<Exit, Failure> {
    let mut query = RangeQuery::new(keys_of(delete)?);
    query.count_only = true;
    let cluster = selection::target(context)?.name.unwrap_or_default();
    let count = remote::read_with_client(context, None, "the count", async |client| {
        let reply = send(context, client, "the count", &DataRequest::range(query, 0)).await;
        match reply?.result.map_err(|why| remote::not_done("the count", why))? {
            Done::Items { count: Some(count), .. } => Ok(count),
            _ => Err(remote::unexpected_answer("the count")),
        }
    })?;
    let step = format!("delete {}", counted(count, "key"));
    plan::show(context, &Plan { cluster, steps: vec![step], ..Plan::default() })
}

fn keys_of(delete: &DeleteArgs) -> Result<KeyRange, Failure> {
    let read = |word: &Option<OsString>| word.as_deref().map(|word| bytes(word, delete.options.base64)).transpose();
    if let Some(key) = read(&delete.key)? {
        return Ok(KeyRange::one(key));
    }
    refuse_options_as_values::<DeleteArgs>(&[("--prefix", &delete.prefix), ("--to", &delete.to)])?;
    let every_key = |what: &str| {
        Failure::new(Code::Usage, format!("{what} is empty"))
            .cause("this would delete every key; perhaps a variable is not set")
            .fix("use --all to delete every key")
    };
    let (from, to) = (read(&delete.from)?, read(&delete.to)?);
    match read(&delete.prefix)? {
        Some(prefix) if prefix.is_empty() => return Err(every_key("the prefix")),
        Some(prefix) => return Ok(KeyRange::prefix(prefix)),
        None if to.is_none() && from.as_ref().is_some_and(Vec::is_empty) => return Err(every_key("--from")),
        None => {}
    }
    // A range in a request cannot contain the empty key, so this one begins with the key after it.
    let from = from.filter(|from| !from.is_empty()).unwrap_or_else(|| vec![0]);
    store::keys_between(from, to).map_err(|why| Failure::new(Code::Usage, why))
}
