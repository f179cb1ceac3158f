//! Text and values: nothing here prints, or knows a command.

pub mod builds;
pub mod catalogue;
pub mod csv;
pub mod event_condition;
pub mod examples;
pub mod export_format;
pub mod hints;
pub mod plot;
pub mod setting;
pub mod transaction_text;
pub mod typed_line;
pub mod words;
pub mod yaml;
