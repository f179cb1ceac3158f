//! The images and the generated Compose file under a real Docker engine.

use super::writer::Writer;
use super::{PROJECT, keep_leader, released_image, start};
use crate::access::theft::{
    self, assert_cannot_join, assert_copy_has_access, assert_copy_is_refused, wait_for_three_voters,
};
use crate::common::{Bed, Reader, wait_until};

const DEPLOY: &str = "docs/deploy/compose.md";
const RAFTCTL: &str = "docker exec demo-n1-1 raftctl";

fn generate() -> Option<(Bed, Reader)> {
    let (bed, mut reader) = start("docker")?;
    reader.replacements =
        vec![("~/raftctl".into(), format!("'{PROJECT}'")), ("$(command -v raftctl)".into(), "small".into())];
    reader.follow(DEPLOY, &["## Before you start", "## 1."]);
    Some((bed, reader))
}

fn deploy() -> Option<(Bed, Reader)> {
    let (bed, mut reader) = generate()?;
    reader.follow(DEPLOY, &["## 2."]);
    wait_for_three_voters(&mut reader, RAFTCTL);
    Some((bed, reader))
}

fn endpoint(reader: &mut Reader, node: &str) -> String {
    let format = "{{.NetworkSettings.Networks.demo_default.IPAddress}}:7101";
    reader.ok(&format!("docker inspect --format '{format}' demo-{node}-1"))
}

#[test]
#[ignore = "thorough"]
fn containers_lose_no_write_while_they_are_upgraded_replaced_and_restarted() {
    let Some((bed, mut reader)) = generate() else { return };
    reader.ok(&format!("{} | docker load", released_image("raftctl:latest")));
    reader.ok(r#"rm compose.yaml && "${RELEASED_RAFTCTL:-raftctl}" generate compose raftctl.yaml --out . --force"#);
    reader.follow(DEPLOY, &["## 2."]);
    wait_for_three_voters(&mut reader, RAFTCTL);
    let mut writer = Writer::start(&bed, RAFTCTL);
    for task in ["## Before you start", "## Change settings", "## 3.", "## Save a backup", "## Replace a volume"] {
        reader.follow(DEPLOY, &[task]);
        wait_for_three_voters(&mut reader, RAFTCTL);
        writer.assert_nothing_is_lost(&mut reader, task);
    }
    assert!(reader.ok(&format!("{RAFTCTL} --version")).contains(env!("CARGO_PKG_VERSION")));
    assert!(!reader.ok("docker compose logs").contains("other users"), "the generated secret needs no warning");
    bed.ok("restart", &[]);
    wait_for_three_voters(&mut reader, RAFTCTL);
    writer.assert_nothing_is_lost(&mut reader, "a restart of the engine");
    assert!(reader.ok(&format!("{RAFTCTL} config export")).contains("election_timeout: 1s"));
}

#[test]
#[ignore = "thorough"]
fn a_stolen_copy_of_a_volume_is_locked_out() {
    let Some((_bed, mut reader)) = deploy() else { return };
    reader.ok("mkdir stolen && docker cp demo-n1-1:/data/node/identity stolen/ && docker cp demo-n1-1:/etc/raftctl/secret stolen/");
    let second = endpoint(&mut reader, "n2");
    assert_copy_has_access(&mut reader, &second);
    keep_leader(&mut reader, RAFTCTL);
    reader.follow(theft::PAGE, &["### With Docker Compose"]);
    for node in ["n2", "n3"] {
        let endpoint = endpoint(&mut reader, node);
        assert_copy_is_refused(&mut reader, &endpoint);
        assert_cannot_join(&mut reader, "demo", "n1", &format!("{node}={endpoint}"), "another secret");
        wait_for_three_voters(&mut reader, &format!("docker exec demo-{node}-1 raftctl"));
    }
}

#[test]
#[ignore = "thorough"]
fn containers_are_recovered_from_one_surviving_volume() {
    let Some((_bed, mut reader)) = deploy() else { return };
    reader.ok("docker compose exec n3 raftctl get colour --node n3");
    reader
        .ok("docker rm --force demo-n1-1 demo-n2-1 && docker volume rm demo_n1 demo_n2 && docker compose up --detach");
    wait_until("n1 waits", || reader.run(&format!("sleep 1; {RAFTCTL} status")).0.concat().contains("no leader"));
    reader.follow("docs/emergencies/restore-a-backup.md", &["## Restore a file or a volume"]);
    wait_for_three_voters(&mut reader, RAFTCTL);
    wait_until("the survivor has an admin", || reader.run("docker exec demo-n3-1 raftctl token create").1 == 0);
}

/// Builds the last stage of the Dockerfile. Nothing can be pulled, so its base image is made of this machine's files.
const BUILD_LAST_STAGE: &str = r#"mkdir -p base/bin && cp "$(command -v busybox)" base/bin/ &&
    for tool in sh mkdir chown; do ln -s busybox base/bin/$tool; done &&
    cp --parents $(ldd small | grep -o '/[^ ]*') base/ && tar -C base -c . | docker import - busybox:musl &&
    sed -n '/^FROM busybox/,$p' Dockerfile | sed 's|--from=build /src[^ ]*|small|; s|--from=build /etc/ssl/certs/||' >last-stage &&
    cp /etc/ssl/certs/ca-certificates.crt . &&
    docker build --tag raftctl --file last-stage ."#;

#[test]
#[ignore = "thorough"]
fn both_images_keep_their_keys_in_the_volume_without_generated_files() {
    let Some((_bed, mut reader)) = generate() else { return };
    let run = |reader: &mut Reader, command: &str| {
        wait_until("the node runs", || reader.run("sleep 0.5; docker exec one raftctl status --wait writable").1 == 0);
        let printed = reader.ok(&format!("docker exec one raftctl {command}"));
        reader.ok("docker stop one && docker rm one");
        printed
    };
    for build in ["true", BUILD_LAST_STAGE] {
        reader.ok(build);
        reader.ok("docker volume rm --force keys");
        reader.follow(DEPLOY, &["## Run a single Docker container"]);
        reader.ok("docker cp one:/etc/ssl/certs/ca-certificates.crt - | grep -ac 'BEGIN CERTIFICATE'");
        run(&mut reader, "submit put colour green");
        reader.follow(DEPLOY, &["## Run a single Docker container"]);
        assert_eq!(run(&mut reader, "get colour"), "green");
    }
    // The home directory must not keep a node from using the whole volume.
    reader.ok("docker run --detach --name one --volume keys:/data raftctl \
         node --bootstrap --name n1 --listen 127.0.0.1:7101 --data-dir /data");
    run(&mut reader, "submit put colour green");
}

#[test]
#[ignore = "thorough"]
fn a_container_gets_the_key_of_its_continuous_backup() {
    let Some((_bed, mut reader)) = generate() else { return };
    reader.ok("echo '{cluster: demo, nodes: 1, backup: {to: /data, key_file: key}}' > raftctl.yaml");
    reader.ok("openssl rand -hex 32 > key && raftctl generate compose raftctl.yaml --out . --force");
    reader.ok("docker compose up --wait");
    wait_until("the archive is verified", || reader.ok(&format!("{RAFTCTL} status")).contains("by state digest"));
    reader.ok(&format!("{RAFTCTL} snapshot verify /data --key-file /etc/raftctl/backup-key"));
}
