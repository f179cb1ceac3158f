//! What commands print and ask, and the context that carries the printer.

pub mod advised;
pub mod bars;
pub mod confirm;
pub mod context;
pub mod documents;
pub mod generated_files;
pub mod lines;
pub mod output;
pub mod plan;
pub mod progress;
mod sink;
pub mod values;
