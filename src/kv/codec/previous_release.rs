//! What only 0.6.0 sends or reads.

/// The only earlier release whose nodes, commands and clients work with this one.
pub const VERSION: &str = "0.6.0";

/// Without this flag in a status, 0.6.0 would report each expiry a second time.
pub const REPORTS_EXPIRIES: bool = true;
