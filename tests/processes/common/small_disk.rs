//! A disk that a test can fill.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;

use super::is_given;

/// A file system in memory that only one test uses.
pub struct SmallDisk(pub PathBuf, #[expect(dead_code, reason = "it is removed with this value")] tempfile::TempDir);

impl SmallDisk {
    /// None when mounting is not allowed.
    pub fn mount(mebibytes: u64) -> Option<SmallDisk> {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let options = format!("size={mebibytes}m");
        let mount = Command::new("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs"]).arg(folder.path()).output();
        let is_mounted = mount.is_ok_and(|mount| mount.status.success());
        is_given(is_mounted, "mounting a small file system needs root")
            .then(|| SmallDisk(folder.path().to_path_buf(), folder))
    }

    /// Uses up all free space.
    pub fn fill(&self) {
        let mut ballast = std::fs::File::create(self.0.join("ballast")).expect("a file can be made");
        let block = vec![1; 1 << 16];
        while ballast.write_all(&block).is_ok() {}
    }

    pub fn empty(&self) {
        std::fs::remove_file(self.0.join("ballast")).expect("the ballast can be removed");
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Processes that still run there keep the mount until they end.
        let _ = Command::new("umount").arg("-l").arg(&self.0).output();
    }
}

/// Text that hardly compresses.
pub fn noise(seed: u64) -> String {
    const BYTES: usize = 512 * 1024;
    let mut state = seed;
    let letters = std::iter::repeat_with(|| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        char::from(b'0' + (state >> 58) as u8)
    });
    letters.filter(|letter| letter.is_ascii_alphanumeric()).take(BYTES).collect()
}
