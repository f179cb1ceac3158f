//! Keeps files with keys out of git and of images: lists them in the `.gitignore` or `.dockerignore` beside them.

use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use rustix::fs::OFlags;

use super::files::PRIVATE_FILE_MODE;

pub const GIT_IGNORE_FILE: &str = ".gitignore";

/// Length up to which a list is searched, in bytes. A name that stands later is added again.
const SEARCHED_BYTES_MAX: u64 = 1 << 20;

const HEADING: &str = "# raftctl has written secrets to these files.";

/// Adds the names that the list at `path` lacks to its end, and returns whether there were any. The user's own lines
/// stay. Call it before the files are written, and also outside a repository, because `git init` may come later.
///
/// # Errors
/// The list cannot be read or written, or is a link, which git would not follow.
pub fn add_ignored(path: &Path, names: &[&str]) -> io::Result<bool> {
    let open = |options: &mut OpenOptions| -> io::Result<File> {
        let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK;
        options.custom_flags(flags.bits().cast_signed()).mode(PRIVATE_FILE_MODE).open(path)
    };
    let mut present = Vec::new();
    match open(File::options().read(true)) {
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        opened => drop(opened?.take(SEARCHED_BYTES_MAX).read_to_end(&mut present)?),
    }
    let Some(addition) = addition(&String::from_utf8_lossy(&present), names) else { return Ok(false) };
    open(File::options().append(true).create(true))?.write_all(addition.as_bytes()).map(|()| true)
}

/// The text to append to a list; none if it has all names.
fn addition(present: &str, names: &[&str]) -> Option<String> {
    let is_listed = |name: &str| present.lines().any(|line| line.strip_prefix('/').unwrap_or(line) == name);
    let lines: String = names.iter().filter(|name| !is_listed(name)).map(|name| format!("/{name}\n")).collect();
    let line_end = if present.is_empty() || present.ends_with('\n') { "" } else { "\n" };
    let heading = if present.contains(HEADING) { String::new() } else { format!("{HEADING}\n") };
    (!lines.is_empty()).then(|| format!("{line_end}{heading}{lines}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_added_once_and_the_lines_of_the_user_stay() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(GIT_IGNORE_FILE);
        std::fs::write(&path, "a.key\r\ntarget").unwrap();
        assert!(!add_ignored(&path, &["a.key"]).unwrap());
        assert!(add_ignored(&path, &["a.key", "b.key"]).unwrap() && add_ignored(&path, &["c.key"]).unwrap());
        assert!(!add_ignored(&path, &["b.key", "c.key"]).unwrap());
        assert_eq!(std::fs::read_to_string(&path).unwrap(), format!("a.key\r\ntarget\n{HEADING}\n/b.key\n/c.key\n"));

        let link = directory.path().join("link");
        std::os::unix::fs::symlink(&path, &link).unwrap();
        assert!(add_ignored(&link, &["d.key"]).is_err());
    }
}
