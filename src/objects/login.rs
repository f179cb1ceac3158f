//! Chooses the credentials for a store. `object_store` then gets the tokens, and renews them.
//!
//! A file in the address wins. Without one, the order is that of the cloud's own tool: variables, the files of a login,
//! and last a metadata service, but only if the address has `auth=role`.

pub(crate) mod aws;
mod azure;
pub(crate) mod command;
mod google;
pub(crate) mod printed;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::StoreError;
use crate::credentials::text_of;
use crate::place::{Cloud, Place};

/// It has no `Debug`, because it has secrets.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Login {
    pub method: Method,
    /// Where it comes from, for errors.
    pub source: String,
    /// What to do if it gives no credentials, where the usual advice is not enough.
    pub fix: Option<&'static str>,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Method {
    /// Options for the library's builder.
    Options(Vec<(&'static str, String)>),
    /// A command that prints credentials.
    Command(Vec<String>),
}

/// The credentials in the file of an address, for another machine.
pub struct CredentialsCopy {
    pub text: String,
    /// Whether they expire. Nothing renews a copy.
    pub is_temporary: bool,
}

/// The variables of a process.
#[derive(Clone, Default)]
pub(crate) struct Environment(BTreeMap<String, String>);

impl Environment {
    pub(crate) fn of_process() -> Environment {
        let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        };
        Environment(std::env::vars_os().filter_map(text).collect())
    }

    fn get(&self, name: &str) -> Option<String> {
        self.0.get(name).filter(|value| !value.is_empty()).cloned()
    }

    /// The path in `variable`, or else `in_home`, if something is there.
    fn existing(&self, variable: &str, in_home: &str) -> Option<PathBuf> {
        let path = self.get(variable).map(PathBuf::from).or_else(|| Some(Path::new(&self.get("HOME")?).join(in_home)));
        path.filter(|path| path.exists())
    }
}

impl Login {
    fn of(source: impl Into<String>, options: impl IntoIterator<Item = (&'static str, Option<String>)>) -> Login {
        let options = options.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        Login { method: Method::Options(options), source: source.into(), fix: None }
    }

    fn command(words: &[&str]) -> Login {
        let method = Method::Command(words.iter().map(|word| (*word).to_owned()).collect());
        Login { method, source: format!("the output of `{}`", words.join(" ")), fix: None }
    }

    fn with_fix(self, fix: &'static str) -> Login {
        Login { fix: Some(fix), ..self }
    }
}

/// The logins to try in turn; at least one. It reads files.
pub(crate) fn logins(place: &Place, environment: &Environment) -> Result<Vec<Login>, StoreError> {
    match &place.cloud {
        Cloud::S3(options) => aws::logins(place, options.profile.as_deref(), environment),
        Cloud::Google => google::login(place, environment).map(|login| vec![login]),
        Cloud::Azure { client_id, .. } => azure::login(place, client_id.clone(), environment).map(|login| vec![login]),
    }
}

/// `sign_in` is the command with which a person logs in.
fn none_found(sign_in: &str) -> StoreError {
    let fix = format!(
        "add `auth=role` to the address for the role of the machine or the pod, or `credentials=FILE` for a key; on your \
         own computer, `{sign_in}` is enough. A node that runs as a service does not see the variables of your shell"
    );
    StoreError::misconfigured("this process has no credentials for it", fix)
}

impl Place {
    /// None unless the address names a file. Other profiles in that file stay on this machine.
    pub fn copy_of_credentials(&self) -> Result<Option<CredentialsCopy>, StoreError> {
        let Some(file) = &self.credentials else { return Ok(None) };
        if let Cloud::S3(options) = &self.cloud {
            return aws::copy(file, options.profile.as_deref()).map(Some);
        }
        let is_token = |login: &Login| matches!(&login.method, Method::Options(all) if all[0].0 == azure::SAS);
        let is_temporary = logins(self, &Environment::default())?.iter().any(is_token);
        Ok(Some(CredentialsCopy { text: text_of(file)?, is_temporary }))
    }
}
