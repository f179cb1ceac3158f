//! Which credentials an address and an environment lead to. No test here sends a request.

use std::fs;

use super::*;
use crate::credentials::tests::{saved, with_file};

/// Each login as its values, or as its command.
fn chosen(address: &str, variables: &[(&str, &str)]) -> Result<Vec<String>, StoreError> {
    let environment = Environment(variables.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect());
    let words = |login: Login| match login.method {
        Method::Options(options) if options.is_empty() => login.source,
        Method::Options(options) => options.into_iter().map(|(_, value)| value).collect::<Vec<_>>().join(" "),
        Method::Command(words) => words.join(" "),
    };
    Ok(logins(&Place::parse(address).unwrap(), &environment)?.into_iter().map(words).collect())
}

fn in_file(address: &str, bytes: &[u8]) -> Result<Vec<String>, StoreError> {
    with_file(bytes, |file| chosen(&format!("{address}&credentials={}", file.display()), &[]))
}

#[test]
fn access_keys_are_read_from_files_of_other_clients() {
    for text in [
        "[default]\naws_access_key_id = ID\naws_secret_access_key = a/b=\naws_session_token = t==\n[b]\naws_access_key_id = X\n",
        "\n# mine\n[profile shop] # new\naws_access_key_id: ID ; old\nAWS_Secret_Access_Key=a/b=\t# x\naws_security_token=t==",
        "export AWS_ACCESS_KEY_ID=ID\nexport AWS_SECRET_ACCESS_KEY='a/b=' # x\nexport AWS_SESSION_TOKEN=\"t==\"\n",
    ] {
        for bytes in saved(text) {
            assert_eq!(in_file("s3://b/k?", &bytes), Ok(vec!["ID a/b= t==".to_owned()]), "{text}");
        }
    }
}

#[test]
fn profiles_are_never_mixed_and_can_be_named() {
    let profile = |name: &str| format!("[{name}]\naws_access_key_id = {name}\naws_secret_access_key = SESAME\n");
    let text = ["work", "default", "shop"].map(profile).concat();
    assert_eq!(in_file("s3://b/k?", text.as_bytes()).unwrap(), ["default SESAME", "work SESAME"]);
    assert_eq!(in_file("s3://b/k?profile=shop", text.as_bytes()).unwrap(), ["shop SESAME"]);
    let Err(StoreError::Misconfigured { because, fix }) = in_file("s3://b/k?profile=shpo", text.as_bytes()) else {
        panic!("no such profile")
    };
    assert!(because.ends_with("in [shpo]") && fix.contains("`profile=work`"), "{because}; {fix}");
    let halves = in_file("s3://b/k?", b"[default]\naws_access_key_id = ID\n[other]\naws_secret_access_key = SESAME\n");
    assert!(halves.is_err_and(|cause| !format!("{cause:?}").contains("SESAME")));
    in_file("s3://b/k?", b"[default]\ncredential_process = reboot\n").expect_err("an address runs no command");
}

#[test]
fn a_metadata_service_is_asked_only_if_the_address_says_so() {
    let of_pod = [("AWS_CONTAINER_CREDENTIALS_FULL_URI", "agent"), ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "token")];
    for (address, variables, role) in [
        ("s3://b/k?", &[][..], "the role of this machine"),
        ("s3://b/k?", &of_pod, "agent token"),
        ("s3://b/k?", &of_pod[..1], "aws configure export-credentials --format=process"),
        ("gs://b/k?", &[], "the service account of this machine or pod"),
        ("az://b/k?account=a", &[], "the managed identity of this machine"),
        ("az://b/k?account=a&client_id=second", &[], "second"),
    ] {
        let refusal = chosen(address, variables).unwrap_err();
        assert!(format!("{refusal:?}").contains("auth=role"), "{refusal:?}");
        assert_eq!(chosen(&format!("{address}&auth=role"), variables).unwrap(), [role]);
    }
}

#[test]
fn an_endpoint_beside_the_credentials_is_not_ignored() {
    let config = "[default]\nservices = own\n[services own]\nsts =\n  endpoint_url = a\ns3 =\n  endpoint_url = b\n";
    let defaults = with_file(config.as_bytes(), |file| {
        let environment = Environment([("AWS_CONFIG_FILE".to_owned(), file.display().to_string())].into());
        aws::defaults(&Place::parse("s3://b/k").unwrap(), None, &environment).unwrap()
    });
    assert_eq!(defaults.endpoint.as_deref(), Some("b"));
    let other = b"AccountKey=KEY;BlobEndpoint=http://127.0.0.1:10000/a";
    in_file("az://b/k?account=a", other).expect_err("the address leads to the public cloud");
    in_file("az://b/k?account=a&endpoint=http://127.0.0.1:10000/a", other).unwrap();
    in_file("az://b/k?account=a", b"AccountKey=KEY;EndpointSuffix=core.windows.net").unwrap();
}

#[test]
fn the_login_on_a_laptop_wins_over_a_role() {
    let home = tempfile::tempdir().unwrap();
    for (file, text) in [
        (".aws/credentials", "[default]\naws_access_key_id = ID\naws_secret_access_key = SESAME\n"),
        (".aws/config", "[profile sso]\nsso_session = work\n[profile vault]\ncredential_process = \"my tool\" -x ;y\n"),
        (".config/gcloud/configurations/config_default", "[core]\naccount = ann\n"),
        (".azure/azureProfile.json", r#"{"subscriptions": [{"tenantId": "t"}]}"#),
    ] {
        let path = home.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(path, text)).unwrap();
    }
    let home = ("HOME", home.path().to_str().unwrap());
    let keys = [home, ("AWS_ACCESS_KEY_ID", "A"), ("AWS_SECRET_ACCESS_KEY", "B")];
    for (address, variables, wanted) in [
        ("s3://b/k?", &[home][..], "ID SESAME"),
        ("s3://b/k?", &keys, "A B"),
        ("s3://b/k?profile=vault", &keys, "sh -c \"my tool\" -x ;y"),
        (
            "s3://b/k?",
            &[home, ("AWS_PROFILE", "sso")],
            "aws configure export-credentials --profile=sso --format=process",
        ),
        ("gs://b/k?", &[home], "gcloud auth print-access-token"),
        (
            "az://b/k?account=a",
            &[home],
            "az account get-access-token --resource=https://storage.azure.com --query=accessToken --output=tsv",
        ),
    ] {
        assert_eq!(chosen(&format!("{address}&auth=role"), variables).unwrap(), [wanted]);
    }
}

#[test]
fn azure_files_have_a_connection_string_or_variables() {
    for (text, secret) in [
        ("DefaultEndpointsProtocol=https;AccountName=a;AccountKey=k==;EndpointSuffix=example\n", "k=="),
        ("export AZURE_STORAGE_CONNECTION_STRING='AccountName=a;AccountKey=k=='\n", "k=="),
        ("AZURE_STORAGE_KEY=k==\n", "k=="),
        ("BlobEndpoint=https://a.example/;SharedAccessSignature=sv=1&sig=x", "sv=1&sig=x"),
        ("AZURE_TENANT_ID=t\nAZURE_CLIENT_ID=c\nAZURE_CLIENT_SECRET=s\n", "s c t"),
    ] {
        for bytes in saved(text) {
            assert_eq!(in_file("az://b/k?account=a&endpoint=https://a.example", &bytes).unwrap(), [secret], "{text}");
        }
    }
}

#[test]
fn a_copy_says_whether_it_expires() {
    let key = "[default]\naws_access_key_id = ID\naws_secret_access_key = SESAME\n";
    for (address, text, is_temporary) in [
        ("s3://b/k?", key.to_owned(), false),
        ("s3://b/k?", format!("{key}aws_session_token = t\n"), true),
        ("az://b/k?account=a", "AZURE_STORAGE_KEY=k".to_owned(), false),
        ("az://b/k?account=a", "AZURE_STORAGE_SAS_TOKEN=sig=x".to_owned(), true),
    ] {
        let copy = |file: &Path| {
            Place::parse(&format!("{address}&credentials={}", file.display())).unwrap().copy_of_credentials()
        };
        assert_eq!(with_file(text.as_bytes(), copy).unwrap().unwrap().is_temporary, is_temporary, "{text}");
    }
}

#[test]
fn an_address_with_a_file_takes_nothing_from_the_environment() {
    let environment = Environment([("AWS_ENDPOINT_URL".to_owned(), "http://minio.example".to_owned())].into());
    let endpoint = |address| aws::defaults(&Place::parse(address).unwrap(), None, &environment).unwrap().endpoint;
    assert_eq!(endpoint("s3://b/k").as_deref(), Some("http://minio.example"));
    assert_eq!(endpoint("s3://b/k?credentials=/keys"), None);
}

/// Reported for AWS's SDK: https://github.com/awslabs/aws-sdk-rust/issues/540
#[test]
fn the_advice_for_the_role_of_a_machine_names_what_a_container_needs() {
    let silent = crate::connections::Failure::NoAnswer(StoreError::Unreachable("no answer".to_owned()));
    let error = object_store::Error::Generic { store: "mock", source: Box::new(silent) };
    for (address, needed) in
        [("s3://b/k?auth=role", "hop-limit 2"), ("az://b/k?account=a&auth=role", "azure.workload.identity/use")]
    {
        let found = logins(&Place::parse(address).unwrap(), &Environment::default()).unwrap();
        let said = format!("{:?}", crate::refusal::no_credentials(&found[0], &error));
        assert!(said.contains(needed), "{said}");
    }
}
