//! Stands in for `raftctl_system::process` in a program without processes, such as the laboratory in a browser.

use std::io;

pub fn boot_id() -> String {
    String::new()
}

pub fn start_of(_pid: u32) -> io::Result<Option<u64>> {
    Ok(None)
}
