//! Programs and rights that a few tests need beyond Rust and a C compiler. Tests without them are skipped with a
//! message; `.ci/run` installs everything, and allows no skipping.

use std::io::Write as _;

/// Variable that turns skipped tests into failures.
const NO_SKIPPING: &str = "RAFTCTL_NO_SKIPPING";

/// Whether a program is on the path. A test that needs it returns when it is missing: `if !has_program("zsh") { return;
/// }`
pub fn has_program(name: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_there = std::env::split_paths(&path).any(|folder| folder.join(name).is_file());
    is_given(is_there, &format!("{name} is not installed"))
}

/// As `has_program`, for anything else that this machine may lack. `missing` is a sentence that says what is missing.
pub fn is_given(is_there: bool, missing: &str) -> bool {
    if !is_there {
        assert!(std::env::var_os(NO_SKIPPING).is_none(), "{NO_SKIPPING} is set, but {missing}");
        // Not with `eprintln!`, whose output Cargo hides when the test passes.
        let line = format!("skipped {}: {missing}\n", std::thread::current().name().unwrap_or("a test"));
        std::io::stderr().write_all(line.as_bytes()).expect("stderr can be written");
    }
    is_there
}
