//! Decides whether a node may serve a client. The node feeds these rules, and so does a seeded model.

mod admission;
mod condition;
mod freshness;
#[cfg(test)]
mod tests;

pub use admission::{Denial, Sender, admit, admit_user, must_await_users};
pub use condition::{Condition, Monitor, Observations, Obstacle};
pub use freshness::add_note;
