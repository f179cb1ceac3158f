//! The conventions of Azure: connection strings, its variables, `az`, and managed identities.

use super::{Environment, Login, none_found};
use crate::StoreError;
use crate::credentials::{sections, text_of, unreadable};
use crate::place::Place;

/// The option for a shared access signature, which expires.
pub(super) const SAS: &str = "sas_key";

/// Without the label, AKS gives a pod no token, so the identity of its machine is tried.
const MACHINE_FIX: &str = "check that this machine has a managed identity; on AKS, give the pod the label \
    `azure.workload.identity/use: \"true\"`\non your own computer, log in with `az login`";

/// The library would run `az` without a timeout.
const PRINT_TOKEN: [&str; 6] = [
    "az",
    "account",
    "get-access-token",
    "--resource=https://storage.azure.com",
    "--query=accessToken",
    "--output=tsv",
];

pub(super) fn login(place: &Place, client_id: Option<String>, environment: &Environment) -> Result<Login, StoreError> {
    if let Some(file) = &place.credentials {
        let text = text_of(file)?;
        refuse_other_endpoint(place, &text)?;
        let sections = sections(&text);
        let value = |name: &str| sections.first()?.value(name).map(str::to_owned);
        let source = file.display().to_string();
        let lacking = "it has no connection string, AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_CLIENT_SECRET";
        let login = of_secret(&source, value).or_else(|| in_connection_string(&source, &text));
        return login.ok_or_else(|| unreadable(file, &lacking));
    }
    let variable = |name: &str| environment.get(name);
    refuse_other_endpoint(place, &variable("AZURE_STORAGE_CONNECTION_STRING").unwrap_or_default())?;
    let client_id = client_id.or_else(|| variable("AZURE_CLIENT_ID"));
    let of_workload = || {
        let options = [
            ("federated_token_file", Some(variable("AZURE_FEDERATED_TOKEN_FILE")?)),
            ("client_id", Some(client_id.clone()?)),
            ("tenant_id", Some(variable("AZURE_TENANT_ID")?)),
            authority_host(variable),
        ];
        Some(Login::of("the workload identity of this pod", options))
    };
    let of_tool = || {
        // After `az logout`, the file has an empty list of subscriptions.
        let profile = text_of(&environment.existing("AZURE_CONFIG_DIR", ".azure")?.join("azureProfile.json")).ok()?;
        profile.contains("\"tenantId\"").then(|| Login::command(&PRINT_TOKEN))
    };
    let of_role = || {
        let options = [("client_id", client_id.clone()), ("msi_endpoint", variable("IDENTITY_ENDPOINT"))];
        place.may_use_role.then(|| Login::of("the managed identity of this machine", options).with_fix(MACHINE_FIX))
    };
    let login = of_secret("the AZURE_ variables", variable).or_else(of_workload).or_else(of_tool).or_else(of_role);
    login.ok_or_else(|| none_found("az login"))
}

/// Only the address chooses the server. Credentials for another one must not go to the public cloud.
fn refuse_other_endpoint(place: &Place, connection_string: &str) -> Result<(), StoreError> {
    let is_other = |part: &str| {
        (part.contains("BlobEndpoint=") || part.contains("EndpointSuffix=")) && !part.contains("core.windows.net")
    };
    if place.endpoint.is_some() || !connection_string.split([';', '\n']).any(is_other) {
        return Ok(());
    }
    let because = "the connection string is for another server than the public cloud of Azure".to_owned();
    Err(StoreError::misconfigured(because, "add `endpoint=URL` to the address"))
}

/// `value` reads a variable, or a line of a file with the same name.
fn of_secret(source: &str, value: impl Fn(&str) -> Option<String>) -> Option<Login> {
    if let Some(text) = value("AZURE_STORAGE_CONNECTION_STRING") {
        return in_connection_string(source, &text);
    }
    if let Some(key) = value("AZURE_STORAGE_KEY").or_else(|| value("AZURE_STORAGE_ACCOUNT_KEY")) {
        return Some(Login::of(source, [("account_key", Some(key))]));
    }
    if let Some(token) = value("AZURE_STORAGE_SAS_TOKEN") {
        return Some(Login::of(source, [(SAS, Some(token))]));
    }
    let options = [
        ("client_secret", Some(value("AZURE_CLIENT_SECRET")?)),
        ("client_id", Some(value("AZURE_CLIENT_ID")?)),
        ("tenant_id", Some(value("AZURE_TENANT_ID")?)),
        authority_host(&value),
    ];
    Some(Login::of(source, options))
}

fn in_connection_string(source: &str, text: &str) -> Option<Login> {
    let option = |part: &str| match part.trim().trim_matches(['"', '\'']).split_once('=')? {
        ("AccountKey", key) => Some(("account_key", Some(key.to_owned()))),
        ("SharedAccessSignature", token) => Some((SAS, Some(token.to_owned()))),
        _ => None,
    };
    Some(Login::of(source, [text.split([';', '\n']).find_map(option)?]))
}

fn authority_host(value: impl Fn(&str) -> Option<String>) -> (&'static str, Option<String>) {
    ("authority_host", value("AZURE_AUTHORITY_HOST").map(|host| host.trim_end_matches('/').to_owned()))
}
