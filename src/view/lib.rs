//! Stories in a browser: a server on loopback with one page, which plays stories and has buttons that break a running
//! cluster.
//!
//! `server` listens and limits connections, and `requests` checks and answers requests. `page` is the page with its
//! security policy. `story_store` lists the stories that can be opened, `library` has the scripts in the binary, and
//! `live` follows a running cluster. `controls` runs the commands of the buttons, `lesson` shows a lesson beside the
//! cluster, `entries` reads the contents of log entries, and `child` runs commands. Simulations run in child processes,
//! so that neither a failed assertion nor a long run harms the server. `laboratory` is the page with simulated nodes,
//! and `simulators` runs these for a served page.

#![forbid(unsafe_code)]

mod child;
mod controls;
mod entries;
mod laboratory;
mod lesson;
pub mod library;
mod live;
mod page;
mod requests;
mod server;
#[cfg(test)]
mod server_tests;
mod simulators;
mod story_store;

pub use controls::Controls;
pub use entries::EntrySource;
pub use laboratory::{Course, ServedLaboratory, laboratory_page, laboratory_page_with, laboratory_script};
pub use lesson::LessonCards;
pub use live::{LiveStory, StatusRequest};
pub use page::{RulePage, RulePages, page_with};
pub use server::{Content, Server};
pub use story_store::{Source, StoryCommand, StoryStore};

/// Maximum number of records in one event for a page.
const RECORDS_PER_EVENT: usize = 500;
