//! The advice that undoes an import.

use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_inspect::text::is_plain;

/// The narrowest selection of `restore` that has all keys of a file.
#[derive(Default)]
pub struct Scope {
    /// None before the first key.
    common_prefix: Option<Vec<u8>>,
    has_several_keys: bool,
}

impl Scope {
    pub fn add(&mut self, key: &[u8]) {
        let prefix = self.common_prefix.get_or_insert_with(|| key.to_vec());
        self.has_several_keys |= prefix != key;
        prefix.truncate(prefix.iter().zip(key).take_while(|(one, other)| one == other).count());
    }

    /// A dry run, because `restore` cannot tell the writes of the import from those of other clients.
    pub fn advice(&self, first_revision: u64, is_limited: bool) -> Advice {
        let bytes = self.common_prefix.as_deref().unwrap_or_default();
        let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let prefix = text.split(|sign| !is_plain(sign)).next().unwrap_or_default();
        let (selection, keys) = if prefix.is_empty() {
            ("--all".to_owned(), "any key")
        } else if prefix.starts_with('-') {
            (format!("--prefix={}", quoted(prefix)), "keys with that prefix")
        } else if self.has_several_keys || prefix.len() < bytes.len() {
            (format!("--prefix {}", quoted(prefix)), "keys with that prefix")
        } else {
            (quoted(prefix), "that key")
        };
        let restore = raftctl("restore").with(format!("{selection} --before index:{first_revision} --exact --dry-run"));
        let caution = format!("\nwithout --dry-run, that also undoes what others have written to {keys} since then");
        // A limited identity may not read the log.
        if is_limited {
            return ("an admin can preview an undo: ", restore.for_admin(), caution).into();
        }
        ("to preview an undo: ", restore, caution).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_selects_all_imported_keys_and_few_others() {
        for (keys, selection) in [
            (&["users/1", "users/2"][..], "--prefix users/"),
            (&["a b", "a b"], "'a b'"),
            (&["ab", "a"], "--prefix a"),
            (&["xä", "xö"], "--prefix x"),
            (&["a\nb"], "--prefix a"),
            (&["-a"], "--prefix=-a"),
            (&["a", "b"], "--all"),
        ] {
            let mut scope = Scope::default();
            keys.iter().for_each(|key| scope.add(key.as_bytes()));
            let advice = scope.advice(7, false).to_string();
            assert!(advice.contains(&format!("restore {selection} --before index:7 --exact --dry-run\n")), "{advice}");
        }
    }
}
