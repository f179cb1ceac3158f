//! Shares the places for watches among identities.
//!
//! An open watch cannot be taken back. So an identity may take all usual places, and a reserve serves the others.

/// Number of watches that one identity may have at a node.
pub const WATCHES_MAX: usize = 32 * 1024;

/// Number of places including the reserve.
pub const fn with_reserve(usual: usize) -> usize {
    usual + usual / 2
}

/// Whether an identity with `own` of `all` watches gets another. In the reserve, it must leave as many as it has.
pub fn has_place(own: usize, all: usize, usual: usize) -> bool {
    all < usual || own < with_reserve(usual).saturating_sub(all)
}
