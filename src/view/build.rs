//! Puts the scripts of `tests/scripts/` into the binary, so that `raftctl view NAME` needs no checkout. Only commands
//! and prose are included: `raftctl view` runs the script, which produces the outputs again. Also includes the module of
//! the laboratory, if it was made.

use std::fs;
use std::path::{Path, PathBuf};

const SCRIPTS: &str = "../../tests/scripts";

fn main() {
    println!("cargo::rerun-if-changed={SCRIPTS}");
    println!("cargo::rerun-if-changed=build.rs");
    let mut paths = Vec::new();
    collect(Path::new(SCRIPTS), &mut paths);
    paths.sort();
    let mut shipped = String::new();
    for path in paths {
        let name = path.strip_prefix(SCRIPTS).expect("it was found in that folder").with_extension("");
        let text = fs::read_to_string(&path).expect("scripts are UTF-8");
        // `src/view/library.rs` reads this back.
        shipped.push_str(&format!("\u{1}{}\n{}", name.display(), without_outputs(&text)));
    }
    let directory = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets this variable"));
    fs::write(directory.join("scripts.txt"), shipped).expect("cargo's directory can be written");
    fs::write(directory.join("laboratory.wasm.gz"), laboratory()).expect("cargo's directory can be written");
}

/// The module that `packaging/laboratory.sh` makes. Without it, the binary can serve the laboratory, but not save it.
fn laboratory() -> Vec<u8> {
    println!("cargo::rerun-if-env-changed=RAFTCTL_LABORATORY");
    let Some(path) = std::env::var_os("RAFTCTL_LABORATORY") else { return Vec::new() };
    println!("cargo::rerun-if-changed={}", path.display());
    fs::read(&path).expect("RAFTCTL_LABORATORY names the module of the laboratory")
}

fn collect(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("the scripts are there") {
        let path = entry.expect("folders can be listed").path();
        if path.is_dir() {
            collect(&path, found);
        } else if path.extension().is_some_and(|ending| ending == "script") {
            found.push(path);
        }
    }
}

/// Removes outputs, which stand between a line `---` and the next empty one.
fn without_outputs(text: &str) -> String {
    let mut kept = String::new();
    let mut in_output = false;
    for line in text.lines() {
        in_output = line == "---" || in_output && !line.is_empty();
        if !in_output {
            kept.push_str(line);
            kept.push('\n');
        }
    }
    kept
}
