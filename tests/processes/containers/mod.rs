//! The guides for Kubernetes and Compose, typed from their pages on the beds of `tests/beds/`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::{Bed, Reader, has_program, is_given, wait_until};
use crate::hosts::machines::BINARY;

mod docker;
mod kubernetes;
pub mod writer;

const PROJECT: &str = env!("CARGO_MANIFEST_DIR");

const RECOVERY: &str = "docs/emergencies/lost-quorum.md";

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

/// The image `raftctl:0.6.0` with today's binary. Test processes share it through a file.
fn image() -> PathBuf {
    let image = BINARY.with_file_name("image.tar");
    let build =
        r#"[ "$0" -nt "$1" ] && [ "$0" -nt "$2" ] || { "$1" "$2" raftctl:0.6.0 >"$0.new" && mv "$0.new" "$0"; }"#;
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

/// Other beds stall the disk when they copy images. An election would interrupt a CA rotation, which the operator must
/// then run again.
fn keep_leader(reader: &mut Reader, raftctl: &str) {
    let set = format!("{raftctl} config set raft.election_timeout=3s");
    wait_until("the election timeout is longer", || reader.run(&set).1 == 0);
}
