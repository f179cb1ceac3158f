//! The test beds of `tests/beds/`: real systemd, Kubernetes and Docker, on networks without a route out.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use super::{Ran, Reader, has_program, is_given};

/// A running bed. It is removed however the test ends.
pub struct Bed {
    kind: &'static str,
    folder: TempDir,
}

impl Bed {
    /// Runs `tests/beds/KIND up` with these words. Skips the test if this machine lacks the rights or a program.
    pub fn up(kind: &'static str, programs: &[&str], words: &[&str]) -> Option<Bed> {
        let probe = r#"unshare --mount --net --pid --fork true && test -w "$(findmnt -fnt cgroup2 -o TARGET)""#;
        let has_rights = Command::new("sh").args(["-c", probe]).output().is_ok_and(|output| output.status.success());
        if !is_given(has_rights, "test beds need root, namespaces and cgroup2")
            || !programs.iter().all(|name| has_program(name))
        {
            return None;
        }
        let bed = Bed { kind, folder: tempfile::tempdir().expect("there is a temporary directory") };
        fs::create_dir(bed.work()).expect("the folder can be written");
        bed.ok("up", words);
        Some(bed)
    }

    /// The directory that the bed's script owns.
    pub fn directory(&self) -> PathBuf {
        self.folder.path().join("bed")
    }

    /// The operator's working directory.
    pub fn work(&self) -> PathBuf {
        self.folder.path().join("work")
    }

    /// `tests/beds/KIND VERB DIRECTORY WORDS…`
    pub fn command(&self, verb: &str, words: &[&str]) -> Command {
        super::signals::keep_from_children();
        let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/beds").join(self.kind));
        for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("RAFTCTL_")) {
            command.env_remove(name);
        }
        command.arg(verb).arg(self.directory()).args(words).current_dir(self.work()).stdin(Stdio::null());
        command
    }

    pub fn ok(&self, verb: &str, words: &[&str]) -> Ran {
        let ran = Ran::from(self.command(verb, words).output().expect("the script runs"));
        assert_eq!(ran.exit, 0, "{} {verb} {words:?}\n{}{}", self.kind, ran.stdout, ran.stderr);
        ran
    }

    /// A shell on the operator's machine.
    pub fn reader(&self) -> Reader {
        Reader::new(self.command("run", &["--", "bash"]), &self.work())
    }
}

impl Drop for Bed {
    fn drop(&mut self) {
        // The logs go with the bed.
        if self.kind == "kubernetes"
            && std::thread::panicking()
            && let Ok(output) = self.command("diagnose", &[]).output()
        {
            println!("{}", String::from_utf8_lossy(&output.stdout));
        }
        let removed = self.command("down", &[]).output();
        let is_removed = removed.as_ref().is_ok_and(|output| output.status.success());
        // What is left of a bed may still have mounts, which deleting the folder would follow.
        self.folder.disable_cleanup(!is_removed);
        assert!(is_removed || std::thread::panicking(), "the bed was not removed: {removed:?}");
    }
}
