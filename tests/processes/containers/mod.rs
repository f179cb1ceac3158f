//! The guides for Kubernetes and Compose, typed from their pages on the beds of `tests/beds/`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::{Bed, Reader, has_program, is_given, wait_until};
use crate::hosts::machines::BINARY;
use crate::hosts::over_ssh::archive::{Store, WEED};

mod docker;
mod kubernetes;
pub mod writer;

const PROJECT: &str = env!("CARGO_MANIFEST_DIR");

/// A running bed and a shell on it, whose directory has the binary for images as `small`.
fn start(kind: &'static str) -> Option<(Bed, Reader)> {
    let missing = Command::new(Path::new(PROJECT).join("tests/beds").join(kind)).arg("missing").output().unwrap();
    let missing = String::from_utf8_lossy(&missing.stdout).trim().replace('\n', ", ");
    if !is_given(missing.is_empty(), &format!("the {kind} bed lacks {missing}; see .ci/packages"))
        || !has_program("strip")
    {
        return None;
    }
    let bed = Bed::up(kind, &[], &[])?;
    let mut reader = bed.reader();
    reader.ok(&format!("ln '{0}' small || cp '{0}' small", BINARY.display()));
    Some((bed, reader))
}

/// The image `raftctl:0.7.0` with today's binary. Test processes share it through a file.
fn image() -> PathBuf {
    let image = BINARY.with_file_name("image.tar");
    let build =
        r#"[ "$0" -nt "$1" ] && [ "$0" -nt "$2" ] || { "$1" "$2" raftctl:0.7.0 >"$0.new" && mv "$0.new" "$0"; }"#;
    let mut command = Command::new("flock");
    command.arg(image.with_extension("lock")).args(["bash", "-c", build]).arg(&image);
    let output = command.arg(format!("{PROJECT}/packaging/image.sh")).arg(&*BINARY).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    image
}

/// A command that prints the image from which an upgrade starts. Without `RELEASED_RAFTCTL`, it has today's binary.
fn released_image(tag: &str) -> String {
    format!(r#"'{PROJECT}/packaging/image.sh' "${{RELEASED_RAFTCTL:-small}}" {tag}"#)
}

/// Starts a store on the bed, and adds a continuous backup to `raftctl.yaml`. Each test has its own `port`.
fn add_backup(bed: &Bed, reader: &mut Reader, port: u16) -> Option<Store> {
    let store =
        is_given(Path::new(WEED).exists(), "SeaweedFS is not installed").then(|| Store::on(bed, "10.9.0.1", port))?;
    let endpoint = format!("endpoint=http://10.9.0.1:{port}");
    reader.ok(&format!(
        r#"export AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=sesame STORE='{endpoint}' && openssl rand -hex 32 >backup.key &&
        sed -i '/^backup:$/d' raftctl.yaml &&
        printf 'backup:\n  to: s3://backups/demo?%s\n  key_file: backup.key\n' "$STORE&credentials=$PWD/credentials" >>raftctl.yaml"#
    ));
    reader.replacements.push(("region=eu-central-1".into(), endpoint));
    Some(store)
}

/// Follows step 4 of a page about a theft, and checks that only the new key reads later writes.
fn begin_new_archive(reader: &mut Reader, page: &str, raftctl: &str) {
    reader.ok("sed -i 's|backups/demo?|backups/demo-2?|; s|backup.key|backup-2.key|' raftctl.yaml");
    reader.follow(page, &["## 4."]);
    write_to_new_archive(reader, raftctl, "password hunter2");
    let mut show = |folder: &str| {
        reader
            .run(&format!(r#"raftctl snapshot show "s3://backups/{folder}?$STORE" --key-file backup.key --items"#))
            .0
            .concat()
    };
    assert!(show("demo-2").contains("E0444"));
    let old = show("demo");
    assert!(old.contains("green") && !old.contains("hunter2"), "{old}");
    reader.replacements.extend([("demo?".into(), "demo-2?".into()), ("backup.key".into(), "backup-2.key".into())]);
}

/// Writes `KEY VALUE`, and waits until the archive from `begin_new_archive` has it.
fn write_to_new_archive(reader: &mut Reader, raftctl: &str, item: &str) {
    reader.ok(&format!("{raftctl} put {item} --timeout 60s"));
    let show = r#"raftctl snapshot show "s3://backups/demo-2?$STORE" --key-file backup-2.key --items"#;
    let (_, value) = item.split_once(' ').unwrap();
    wait_until("the archive has the write", || reader.run(show).0.concat().contains(value));
}

/// Overwrites `colour`, and follows the page back to the moment before. The page ends with reading the former value.
fn go_back_to_an_earlier_moment(reader: &mut Reader, page: &str, raftctl: &str) {
    reader.replacements.push(("14:02Z".into(), format!("{:.3}", jiff::Timestamp::now())));
    write_to_new_archive(reader, raftctl, "colour mistaken");
    reader.follow(page, &["## Go back to an earlier moment"]);
    assert!(reader.ok("raftctl snapshot show present.snap --items").contains("mistaken"));
    assert_eq!(reader.ok(&format!("{raftctl} get password")), "hunter2");
}
