//! The programs from which students start.

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum Language {
    #[value(alias = "py")]
    Python,
    #[value(alias = "golang")]
    Go,
    #[value(alias = "js")]
    Javascript,
    #[value(alias = "rs")]
    Rust,
}

impl Language {
    pub(super) fn skeleton(self) -> &'static str {
        match self {
            Language::Python => include_str!("../../../examples/raft-in-python/skeleton.py"),
            Language::Go => include_str!("../../../examples/raft-in-go/skeleton.go"),
            Language::Javascript => include_str!("../../../examples/raft-in-javascript/skeleton.js"),
            Language::Rust => include_str!("../../../examples/raft-in-rust/skeleton.rs"),
        }
    }
}
