//! The stories in this binary: the scripts of `tests/scripts/`, by name. Each shows one rule or hazard of Raft.

/// All scripts in one text, as `build.rs` writes it.
const SCRIPTS: &str = include_str!(concat!(env!("OUT_DIR"), "/scripts.txt"));

/// One script of the binary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shipped {
    /// The name by which users open the story.
    pub name: &'static str,
    /// The name of the script's folder, which is its subject.
    pub group: &'static str,
    pub title: &'static str,
    /// The script without its outputs.
    pub text: &'static str,
}

impl Shipped {
    /// Whether `word` is its whole name.
    pub fn is_called(&self, word: &str) -> bool {
        self.name == as_name(word)
    }
}

fn as_name(word: &str) -> String {
    word.to_lowercase().replace(['-', ' '], "_")
}

/// Every script, by group and name.
pub fn all() -> impl Iterator<Item = Shipped> {
    SCRIPTS.split('\u{1}').filter_map(|part| {
        let (path, text) = part.split_once('\n')?;
        let (group, name) = path.rsplit_once('/')?;
        let title = text.lines().next()?.trim_start_matches('#').trim().trim_end_matches('.');
        Some(Shipped { name, group, title, text })
    })
}

/// The script with this name, or the only one whose name contains `word`. In `word`, `-` and spaces count as `_`.
///
/// # Errors
/// All names that contain `word`, since there is not exactly one.
pub fn find(word: &str) -> Result<Shipped, Vec<&'static str>> {
    let wanted = as_name(word);
    if let Some(found) = all().find(|script| script.name == wanted) {
        return Ok(found);
    }
    let similar: Vec<Shipped> = all().filter(|script| script.name.contains(&wanted)).collect();
    match similar[..] {
        [one] => Ok(one),
        _ => Err(similar.iter().map(|script| script.name).collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_are_found_by_their_name_or_a_part_of_it() {
        assert!(all().count() > 200);
        let figure = find("Figure-8").expect("it is there");
        assert_eq!((figure.name, figure.group, figure.title), ("figure_8", "commit", "Figure 8"));
        assert!(figure.text.contains("\ncampaign n1\n") && !figure.text.contains("became leader"), "{}", figure.text);
        assert_eq!(find("split_vote_is").map(|script| script.name), Ok("a_split_vote_is_decided_by_new_timeouts"));
        assert_eq!(find("no_such_story"), Err(Vec::new()));
        assert!(find("a_leader").is_err_and(|names| names.len() > 5));
    }
}
