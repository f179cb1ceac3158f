//! The conventions of AWS: its variables, its profiles, and the roles of pods and machines.

use std::path::{Path, PathBuf};

use super::{CredentialsCopy, Environment, Login, Method, none_found};
use crate::StoreError;
use crate::credentials::{Section, sections, text_of};
use crate::place::Place;

/// The profile that counts if none is named.
const DEFAULT: &str = "default";

/// Keys of a profile whose credentials only the tool of AWS can get.
const OF_THE_TOOL: [&str; 4] = ["sso_session", "sso_start_url", "role_arn", "login_session"];

/// With a hop limit of 1, the token of IMDSv2 never reaches a container.
const MACHINE_FIX: &str = "check that this machine has a role; for a container, also raise its hop limit: \
    aws ec2 modify-instance-metadata-options --instance-id ID --http-put-response-hop-limit 2\n\
    on your own computer, log in with `aws configure`";

/// What the variables and the profile say about the store.
#[derive(Default)]
pub(crate) struct Defaults {
    pub region: Option<String>,
    pub endpoint: Option<String>,
    pub ca: Option<PathBuf>,
}

struct AccessKey {
    id: String,
    secret: String,
    token: Option<String>,
}

/// One profile in `~/.aws/credentials` and `~/.aws/config`.
struct Profile {
    name: String,
    texts: Vec<String>,
}

impl AccessKey {
    fn find(value: impl Fn(&str) -> Option<String>) -> Option<AccessKey> {
        let token = value("AWS_SESSION_TOKEN").or_else(|| value("AWS_SECURITY_TOKEN"));
        Some(AccessKey { id: value("AWS_ACCESS_KEY_ID")?, secret: value("AWS_SECRET_ACCESS_KEY")?, token })
    }

    fn in_section(section: &Section<'_>) -> Option<AccessKey> {
        AccessKey::find(|name| section.value(name).map(str::to_owned))
    }

    fn into_login(self, source: String) -> Login {
        let AccessKey { id, secret, token } = self;
        Login::of(source, [("access_key_id", Some(id)), ("secret_access_key", Some(secret)), ("token", token)])
    }
}

impl Profile {
    fn read(named: Option<&str>, environment: &Environment) -> Result<Profile, StoreError> {
        let name = named.map(str::to_owned).or_else(|| environment.get("AWS_PROFILE"));
        let files = [
            environment.existing("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials"),
            environment.existing("AWS_CONFIG_FILE", ".aws/config"),
        ];
        let texts = files.iter().flatten().map(|file| text_of(file)).collect::<Result<_, _>>()?;
        Ok(Profile { name: name.unwrap_or_else(|| DEFAULT.to_owned()), texts })
    }

    fn value(&self, key: &str) -> Option<String> {
        let all = self.texts.iter().flat_map(|text| sections(text));
        all.filter(|section| section.name == self.name).find_map(|section| section.value(key).map(str::to_owned))
    }

    /// The endpoint of S3 in the `services` section that the profile names.
    fn service_endpoint(&self) -> Option<String> {
        let name = format!("services {}", self.value("services")?);
        let section = self.texts.iter().flat_map(|text| sections(text)).find(|section| section.name == name)?;
        section.nested("s3").value("endpoint_url").map(str::to_owned)
    }

    fn login(&self) -> Option<Login> {
        let source = format!("the AWS profile {}", self.name);
        if OF_THE_TOOL.iter().any(|key| self.value(key).is_some()) {
            let profile = format!("--profile={}", self.name);
            return Some(Login::command(&["aws", "configure", "export-credentials", &profile, "--format=process"]));
        }
        if let Some(key) = AccessKey::find(|name| self.value(name)) {
            return Some(key.into_login(source));
        }
        let all = self.texts.iter().flat_map(|text| sections(text)).filter(|section| section.name == self.name);
        let line = all.filter_map(|section| section.raw_value("credential_process")).next()?;
        let method = Method::Command(["sh", "-c", line].map(str::to_owned).to_vec());
        let fix = Some("run that command yourself, to see what it needs");
        Some(Login { method, source: format!("the credential_process of {source}"), fix })
    }
}

/// An address with a file of credentials means the same on every machine, so it has no defaults.
pub(crate) fn defaults(place: &Place, named: Option<&str>, environment: &Environment) -> Result<Defaults, StoreError> {
    if place.credentials.is_some() {
        return Ok(Defaults::default());
    }
    let profile = Profile::read(named, environment)?;
    let first = |variables: &[&str], of_profile| variables.iter().find_map(|name| environment.get(name)).or(of_profile);
    let endpoint = profile.service_endpoint().or_else(|| profile.value("endpoint_url"));
    Ok(Defaults {
        region: first(&["AWS_REGION", "AWS_DEFAULT_REGION"], profile.value("region")),
        endpoint: first(&["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"], endpoint),
        ca: first(&["AWS_CA_BUNDLE"], profile.value("ca_bundle")).map(PathBuf::from),
    })
}

pub(super) fn logins(place: &Place, named: Option<&str>, environment: &Environment) -> Result<Vec<Login>, StoreError> {
    if let Some(file) = &place.credentials {
        return Ok(keys_in(file, named)?.into_iter().map(|(key, source)| key.into_login(source)).collect());
    }
    if let Some(login) = of_variables(environment).filter(|_| named.is_none()) {
        return Ok(vec![login]);
    }
    let profile = Profile::read(named, environment)?;
    match profile.login().or_else(|| of_role(environment).filter(|_| place.may_use_role)) {
        Some(login) => Ok(vec![login]),
        None if profile.name == DEFAULT => Err(none_found("aws configure")),
        None => Err(StoreError::misconfigured(
            format!("this user has no AWS profile {} with credentials", profile.name),
            "correct `profile=` or AWS_PROFILE; for nodes on other machines, add `credentials=FILE` or `auth=role`",
        )),
    }
}

fn of_variables(environment: &Environment) -> Option<Login> {
    if let Some(key) = AccessKey::find(|name| environment.get(name)) {
        return Some(key.into_login("AWS_ACCESS_KEY_ID".to_owned()));
    }
    let role = environment.get("AWS_ROLE_ARN")?;
    let options = [
        ("web_identity_token_file", Some(environment.get("AWS_WEB_IDENTITY_TOKEN_FILE")?)),
        ("role_arn", Some(role.clone())),
        ("role_session_name", environment.get("AWS_ROLE_SESSION_NAME").or(Some("raftctl".to_owned()))),
        ("endpoint_url_sts", environment.get("AWS_ENDPOINT_URL_STS").or_else(|| environment.get("AWS_ENDPOINT_URL"))),
    ];
    Some(Login::of(format!("the role {role}"), options))
}

fn of_role(environment: &Environment) -> Option<Login> {
    if let Some(path) = environment.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
        return Some(Login::of("the role of this ECS task", [("container_credentials_relative_uri", Some(path))]));
    }
    let address = environment.get("AWS_CONTAINER_CREDENTIALS_FULL_URI");
    let token_file = environment.get("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    if address.is_some() && token_file.is_some() {
        let options = [("container_credentials_full_uri", address), ("container_authorization_token_file", token_file)];
        return Some(Login::of("the role of this pod", options));
    }
    // The library needs a token file, and the role of the machine is not the one that was meant.
    if address.is_some() {
        return Some(Login::command(&["aws", "configure", "export-credentials", "--format=process"]));
    }
    let is_disabled =
        environment.get("AWS_EC2_METADATA_DISABLED").is_some_and(|word| word.eq_ignore_ascii_case("true"));
    let service = environment.get("AWS_EC2_METADATA_SERVICE_ENDPOINT").map(|url| url.trim_end_matches('/').to_owned());
    (!is_disabled)
        .then(|| Login::of("the role of this machine", [("metadata_endpoint", service)]).with_fix(MACHINE_FIX))
}

/// The access keys to try in turn, each with its source. Without a profile: that of `[default]`, and that of the first
/// section. No command in such a file runs, because an admin of the cluster chooses the file of a witness.
fn keys_in(file: &Path, profile: Option<&str>) -> Result<Vec<(AccessKey, String)>, StoreError> {
    let text = text_of(file)?;
    let sections = sections(&text);
    let named = sections.iter().find(|section| section.name == profile.unwrap_or(DEFAULT));
    let first = sections.first().filter(|first| profile.is_none() && first.name != DEFAULT);
    let with_source = |section: &Section<'_>| {
        let heading = if section.name.is_empty() { String::new() } else { format!("[{}] of ", section.name) };
        Some((AccessKey::in_section(section)?, format!("{heading}{}", file.display())))
    };
    let keys: Vec<_> = named.into_iter().chain(first).filter_map(with_source).collect();
    if !keys.is_empty() {
        return Ok(keys);
    }
    let place = profile.map_or_else(|| "[default] or its first section".to_owned(), |profile| format!("[{profile}]"));
    let complete = sections.iter().find(|section| !section.name.is_empty() && AccessKey::in_section(section).is_some());
    let fix = match complete {
        Some(section) => format!("specify a profile that has them in the address, such as `profile={}`", section.name),
        None => {
            "write both into the file, each as a line `NAME = VALUE`; for SSO or a role, remove `credentials=`".into()
        }
    };
    let because = format!("{} has no aws_access_key_id and aws_secret_access_key in {place}", file.display());
    Err(StoreError::misconfigured(because, fix))
}

pub(super) fn copy(file: &Path, profile: Option<&str>) -> Result<CredentialsCopy, StoreError> {
    if profile.is_none() && sections(&text_of(file)?).iter().filter_map(AccessKey::in_section).count() > 1 {
        let because = format!("{} has several access keys, and only one may be copied", file.display());
        return Err(StoreError::misconfigured(because, "choose one with `profile=NAME` in the address"));
    }
    let (AccessKey { id, secret, token }, _) = keys_in(file, profile)?.swap_remove(0);
    let mut text = format!("[default]\naws_access_key_id = {id}\naws_secret_access_key = {secret}\n");
    text.extend(token.iter().map(|token| format!("aws_session_token = {token}\n")));
    Ok(CredentialsCopy { text, is_temporary: token.is_some() })
}
