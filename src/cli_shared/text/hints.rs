//! Parts of hints: the word that the user probably meant, the options that repeat an identity, and when to repeat a
//! change.

use raftctl_diagnostic::advice::{Advice, raftctl};
use strsim::osa_distance;

pub use raftctl_admin::errors::repeat_only_if_harmless;
pub use raftctl_diagnostic::advice::issue_options;

/// The candidate closest to `word`, or the first one when none is close.
pub fn nearest<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> &'a str {
    let best = candidates.into_iter().enumerate().min_by_key(|(position, one)| (osa_distance(word, one), *position));
    best.map_or("", |(_, one)| one)
}

/// The candidate that the user most likely meant by `word`. Short words may have fewer mistakes, because a few changes
/// make another word of them.
pub fn did_you_mean<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    const DISTANCE_MAX: usize = 2;
    let one = nearest(word, candidates);
    let distance_max = DISTANCE_MAX.min(word.len().min(one.len()).saturating_sub(1) / 2);
    (!one.is_empty() && osa_distance(word, one) <= distance_max).then_some(one)
}

/// The advice for a user who has named a node where a command takes down a cluster.
pub fn stop_or_remove(node: &str) -> Advice {
    let (stop, remove) = (raftctl("cluster stop").with(node), raftctl("member remove").with(node));
    ("to stop this node: ", stop, "\nto remove it from its cluster: ", remove).into()
}
