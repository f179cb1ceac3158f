//! What commands print and ask, and the context that carries the printer.

pub(crate) mod advised;
pub(crate) mod bars;
pub(crate) mod confirm;
pub(crate) mod context;
pub(crate) mod documents;
pub(crate) mod generated_files;
pub(crate) mod lines;
pub mod output;
pub(crate) mod plan;
pub(crate) mod progress;
mod sink;
pub mod values;
