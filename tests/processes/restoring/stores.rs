//! The continuous backup and the witness in the stores of three clouds.
//!
//! Each test has a network without a route out, and starts every server whose address it names.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::access::sharing::assert_prints;
use crate::common::{Home, Reader, has_program, is_given, wait_until};

const SERVERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stores");
const AZURITE: &str = "/opt/raftctl-beds/azurite/node_modules/.bin/azurite-blob";
const MOTO: &str = "/opt/raftctl-beds/moto";

struct Cloud {
    shell: Reader,
    _home: Home,
}

impl Cloud {
    fn new() -> Option<Cloud> {
        let may_unshare = Command::new("unshare").args(["--net", "true"]).status().is_ok_and(|status| status.success());
        if !is_given(may_unshare, "this user cannot create a network namespace") || !has_program("python3") {
            return None;
        }
        let home = Home::new();
        let folder = home.0.path().join(".work");
        std::fs::create_dir(&folder).unwrap();
        let mut bash = Command::new("unshare");
        bash.args(["--net", "bash"]).env("RAFTCTL_HOME", home.0.path()).env("HOME", &folder);
        let mut shell = Reader::new(bash, &folder);
        shell.ok(
            "unset ${!AWS_*} ${!AZURE_*} ${!GOOGLE_*} ${!CLOUDSDK_*} {HTTP,HTTPS,ALL}_PROXY {http,https,all}_proxy",
        );
        shell.ok("ip link set lo up; openssl rand -hex 32 >key; export RAFTCTL_TIMEOUT=60s");
        Some(Cloud { shell, _home: home })
    }

    fn google() -> Option<Cloud> {
        let mut cloud = Cloud::new()?;
        cloud.shell.ok(&format!("python3 -I '{SERVERS}/google.py' >connections 2>server.log &"));
        cloud.shell.ok("export GCE_METADATA_HOST=127.0.0.1:9001 GCE_METADATA_IP=127.0.0.1:9001");
        cloud.wait("curl -s 127.0.0.1:9000");
        Some(cloud)
    }

    fn wait(&mut self, line: &str) {
        wait_until(line, || self.shell.run(line).1 == 0);
    }

    /// `more` continues the section `backup:`.
    fn write_file(&mut self, address: &str, more: &str) {
        let file = format!("{{cluster: demo, nodes: 1, backup: {{to: '{address}', key_file: key, {more}}}}}");
        self.shell.ok(&format!("echo \"{file}\" >demo.yaml"));
    }

    fn create(&mut self) {
        self.shell.ok("raftctl cluster up -d demo.yaml && raftctl put colour green");
        self.wait("raftctl status | grep 'backup verified: 2'");
    }

    fn lose(&mut self) {
        assert_prints(&mut self.shell, "raftctl put colour blue && raftctl snapshot check demo.yaml", "restores all");
        self.shell.ok("raftctl cluster kill n1 && rm -r $RAFTCTL_HOME/demo");
    }

    fn restore(&mut self, address: &str) {
        self.shell.ok(&format!("raftctl cluster up -d demo.yaml --restore \"{address}\""));
        assert_eq!(self.shell.ok("raftctl get colour"), "blue");
    }

    fn archives(&mut self) -> Vec<Value> {
        let listed: Value = serde_json::from_str(&self.shell.ok("raftctl snapshot list demo.yaml -o json")).unwrap();
        listed["archives"].as_array().unwrap().clone()
    }

    /// The seconds by which the archive is behind the cluster.
    fn lag_s(&mut self) -> f64 {
        let until = self.shell.ok("raftctl metrics n1 | awk '/^raftctl_backup_complete_timestamp_seconds/ {print $2}'");
        jiff::Timestamp::now().as_duration().as_secs_f64() - until.parse::<f64>().unwrap()
    }
}

#[test]
#[ignore = "thorough"]
fn a_role_of_aws_renews_its_credentials_and_a_versioned_bucket_outlasts_a_deletion() {
    let Some(mut cloud) = Cloud::new().filter(|_| is_given(Path::new(MOTO).exists(), "moto is not installed")) else {
        return;
    };
    cloud.shell.ok(&format!("PYTHONPATH={MOTO} python3 -P '{SERVERS}/aws.py' >issued 2>server.log &"));
    cloud.shell.ok(
        "s3() { curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u admin:admin -X $1 127.0.0.1:9000/backups$2 ${3:+--json $3}; }",
    );
    cloud.wait("s3 PUT");
    cloud
        .shell
        .ok("s3 PUT '?versioning=' '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'");
    cloud.write_file("s3://backups/raftctl", "");
    cloud.shell.ok("export AWS_ENDPOINT_URL=http://127.0.0.1:9000");
    assert_prints(&mut cloud.shell, "raftctl cluster up -d demo.yaml", "auth=role");
    cloud.shell.ok("echo token >token; export AWS_WEB_IDENTITY_TOKEN_FILE=$PWD/token");
    cloud.shell.ok("export AWS_ROLE_ARN=arn:aws:iam::123456789012:role/backup");
    cloud.create();
    let first = "curl -s --aws-sigv4 aws:amz:us-east-1:s3 -u $(tail -1 issued):x 127.0.0.1:9000/backups";
    cloud.shell.ok(&format!("in_use=\"{first}\""));
    cloud.wait("raftctl put tick 1 && $in_use | grep ExpiredToken");
    cloud.lose();

    cloud.shell.ok("for key in $(s3 GET | grep -oP '(?<=<Key>)[^<]+'); do s3 DELETE /$key; done");
    assert_prints(&mut cloud.shell, "raftctl cluster up -d demo.yaml --restore s3://backups/raftctl", "deleted=true");
    cloud.restore("s3://backups/raftctl?deleted=true");
}

#[test]
#[ignore = "thorough"]
fn azure_takes_a_managed_identity_or_a_key_and_the_archive_of_a_predecessor_expires() {
    let Some(mut cloud) = Cloud::new().filter(|_| is_given(Path::new(AZURITE).exists(), "Azurite is not installed"))
    else {
        return;
    };
    cloud.shell.ok("openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.pem -subj /CN=azurite \
        -addext subjectAltName=IP:127.0.0.1");
    cloud.shell.ok("secret=$(openssl rand -base64 32); echo \"AccountName=shop;AccountKey=$secret\" >connection");
    cloud.shell.ok(&format!(
        "AZURITE_ACCOUNTS=shop:$secret {AZURITE} --inMemoryPersistence --disableTelemetry --skipApiVersionCheck \
         --oauth basic --cert tls.pem --key tls.key &>server.log &"
    ));
    // Azurite checks the claims of a token, but not its signature.
    cloud.shell.ok(r#"part() { basenc --base64url -w0 | tr -d =; }; now=$(date +%s)
        claims='"aud": "https://storage.azure.com", "iss": "https://sts.windows.net/tenant/"'
        token=$(printf '{"alg": "RS256"}' | part).$(printf '{%s, "iat": %d, "nbf": %d, "exp": %d}' "$claims" $now $now $((now + 3600)) | part).x
        printf '{"access_token": "%s", "expires_on": "%d"}' $token $((now + 3600)) >token
        python3 -m http.server --bind 127.0.0.1 9001 &>/dev/null &"#);
    cloud.shell.ok("export IDENTITY_ENDPOINT=http://127.0.0.1:9001/token");
    cloud.wait(
        r#"curl -sf $IDENTITY_ENDPOINT && curl -sf --cacert tls.pem -X PUT -H "Authorization: Bearer $token" \
        -H 'x-ms-version: 2023-11-03' 'https://127.0.0.1:10000/shop/backups?restype=container'"#,
    );
    let options = "account=shop&endpoint=https://127.0.0.1:10000/shop";
    cloud.write_file(&format!("az://backups/raftctl?{options}&auth=role"), "");
    assert_prints(&mut cloud.shell, "raftctl cluster up -d demo.yaml", "self-signed");
    cloud
        .write_file(&format!("az://backups/raftctl?{options}&auth=role&ca=$PWD/tls.pem"), "keep: 4s, verify_every: 2s");
    cloud.create();
    cloud.lose();
    let with_key = format!("{options}&credentials=$PWD/connection&ca=$PWD/tls.pem");
    cloud.restore(&format!("az://backups/raftctl?{with_key}"));
    wait_until(
        "only the successor's archive is left",
        || matches!(&cloud.archives()[..], [only] if only["origin"] == "successor" && only["keys"] == 1),
    );
    assert_prints(
        &mut cloud.shell,
        &format!("raftctl doctor --witness \"az://backups/witness?{with_key}\""),
        "writers won",
    );
}

#[test]
#[ignore = "thorough"]
fn google_takes_the_identity_of_the_machine_or_the_login_of_gcloud() {
    let Some(mut cloud) = Cloud::google() else { return };
    let address = "gs://backups/raftctl?endpoint=http://127.0.0.1:9000";
    cloud.write_file(&format!("{address}&auth=role"), "");
    cloud.create();
    let connections = cloud.shell.ok("wc -l <connections");
    for _ in 0..3 {
        cloud.shell.ok("raftctl put tick 1");
        let written = Instant::now();
        wait_until("the archive has the write", || cloud.lag_s() < written.elapsed().as_secs_f64());
    }
    assert_eq!(cloud.shell.ok("wc -l <connections"), connections, "the leader keeps its connection");
    assert_prints(&mut cloud.shell, &format!("raftctl doctor --witness '{address}&auth=role'"), "writers won");
    cloud.shell.ok("touch busy; raftctl snapshot list demo.yaml && test ! -e busy");
    cloud.lose();
    cloud
        .shell
        .ok(r"mkdir -p bin .config/gcloud/configurations; printf '#!/bin/sh\necho of-gcloud\n' >bin/gcloud; chmod +x bin/gcloud");
    cloud.shell.ok("echo account = ann >.config/gcloud/configurations/config_default; PATH=$PWD/bin:$PATH");
    cloud.restore(address);
}

#[test]
#[ignore = "thorough"]
fn entries_wait_neither_for_a_snapshot_on_a_slow_link_nor_for_a_silent_connection() {
    let Some(mut cloud) = Cloud::google() else { return };
    cloud.write_file("gs://backups/raftctl?endpoint=http://127.0.0.1:9000&auth=role", "verify_every: 5s");
    cloud.create();
    cloud
        .shell
        .ok("for key in {1..9}; do head -c 1000000 /dev/urandom >value; raftctl submit put big/$key -f value; done");
    cloud.shell.ok("raftctl snapshot check demo.yaml && echo 375000 >rate");
    let mut worst_s: f64 = 0.0;
    for silent in ["snapshot-", "log-", "head"] {
        cloud.shell.ok(&format!("echo {silent} >silence"));
        let mut since = None;
        wait_until("twelve seconds have passed since the request without an answer", || {
            since = since.or((cloud.shell.run("raftctl put tick 1; test -e silence").1 != 0).then(Instant::now));
            worst_s = worst_s.max(cloud.lag_s());
            since.is_some_and(|since| since.elapsed() > Duration::from_secs(12))
        });
    }
    println!("at 3 Mbit/s, the archive was at most {worst_s:.1} s behind");
    assert!(worst_s < 10.0, "{worst_s}");
}

#[test]
#[ignore = "thorough"]
fn the_backup_key_is_replaced_without_a_gap() {
    let Some(mut cloud) = Cloud::new() else { return };
    cloud.shell.ok("mkdir store");
    cloud.write_file("$PWD/store", "");
    cloud.shell.ok("sed -i 's/nodes: 1/nodes: 3/' demo.yaml");
    cloud.create();
    cloud.shell.ok("earlier=$(raftctl put colour red -o json | grep -oP '\"revision\": *\\K[0-9]+')");
    cloud.shell.ok("raftctl snapshot check demo.yaml; openssl rand -hex 32 >new-key");
    let up = "raftctl cluster up -d demo.yaml --yes";
    cloud.shell.ok("sed -i 's/key_file: key/key_file: new-key/' demo.yaml");
    assert_prints(&mut cloud.shell, up, "backup.old_key_file");
    cloud.shell.ok(&format!("sed -i 's/new-key,/new-key, old_key_file: key,/' demo.yaml; {up}"));
    cloud.shell.ok("raftctl put colour blue && raftctl snapshot check demo.yaml");
    cloud.wait("raftctl snapshot show store --key-file new-key --items | grep blue");
    cloud.shell.ok("raftctl snapshot save old.snap --from store --key-file <(cat new-key key) --at index:$earlier");
    assert_prints(&mut cloud.shell, "raftctl snapshot show old.snap --items", "red");
    let archive = cloud.archives().remove(0);
    assert!(archive["backup_keys"][1].is_string() && archive["gaps"][0].is_null(), "{archive}");

    let without_old = format!("{up} --set backup.old_key_file=off");
    assert_prints(&mut cloud.shell, &without_old, "still need the former key");
    cloud.shell.ok(&format!("{up} --set backup.keep=2s --set backup.verify_every=1s"));
    wait_until("the old objects have expired", || cloud.archives()[0]["backup_keys"][1].is_null());
    cloud.shell.ok(&format!("{without_old} && raftctl snapshot verify store --key-file new-key"));
}
