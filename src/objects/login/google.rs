//! The conventions of Google Cloud: application default credentials, `gcloud`, and the metadata server.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::{Environment, Login, none_found};
use crate::StoreError;
use crate::credentials::{sections, text_of, unreadable};
use crate::place::Place;

#[derive(Deserialize)]
struct KeyFile {
    #[serde(rename = "type")]
    kind: String,
}

pub(super) fn login(place: &Place, environment: &Environment) -> Result<Login, StoreError> {
    if let Some(file) = &place.credentials {
        let fix = "name the JSON key of a service account, or replace `credentials=` with `auth=role`";
        let unsupported = || StoreError::misconfigured(format!("{} has a type that needs gcloud", file.display()), fix);
        return in_file(file)?.ok_or_else(unsupported);
    }
    let of_gcloud = environment.existing("CLOUDSDK_CONFIG", ".config/gcloud");
    let saved = of_gcloud.as_ref().map(|directory| directory.join("application_default_credentials.json"));
    let file =
        environment.get("GOOGLE_APPLICATION_CREDENTIALS").map(PathBuf::from).or(saved.filter(|file| file.exists()));
    if let Some(file) = file {
        let of_tool = || Login::command(&["gcloud", "auth", "application-default", "print-access-token"]);
        return Ok(in_file(&file)?.unwrap_or_else(of_tool));
    }
    if of_gcloud.is_some_and(|directory| has_account(&directory)) {
        return Ok(Login::command(&["gcloud", "auth", "print-access-token"]));
    }
    let of_role = || Login::of("the service account of this machine or pod", []);
    place.may_use_role.then(of_role).ok_or_else(|| none_found("gcloud auth login"))
}

/// Whether somebody has logged in to `gcloud`.
fn has_account(directory: &Path) -> bool {
    let has_one = |text: String| sections(&text).iter().any(|section| section.value("account").is_some());
    let mut configurations = directory.join("configurations").read_dir().into_iter().flatten().flatten();
    configurations.any(|file| text_of(&file.path()).is_ok_and(has_one))
}

/// None for a type that the library does not know, such as a federated identity.
fn in_file(file: &Path) -> Result<Option<Login>, StoreError> {
    let text = text_of(file)?;
    let parsed: KeyFile =
        serde_json::from_str(&text).map_err(|_| unreadable(file, &"it is not a JSON key of Google Cloud"))?;
    let source = file.display().to_string();
    Ok(match parsed.kind.as_str() {
        "service_account" => Some(Login::of(source, [("service_account_key", Some(text))])),
        "authorized_user" => Some(Login::of(source.clone(), [("application_credentials", Some(source))])),
        _ => None,
    })
}
