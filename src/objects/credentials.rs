//! Files with access keys, passwords and certificates, as editors and other clients save them. No error has a secret in
//! it.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use raftctl_kv::codec::text::TextReader;

use crate::StoreError;

/// Maximum size of such a file. A bundle of all public authorities has a fifth of it.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// The error for a file on this machine.
pub fn unreadable(file: &Path, error: &dyn core::fmt::Display) -> StoreError {
    let fix =
        "correct the file on the machine that reports this; on a node, its user must be able to read it".to_owned();
    StoreError::Misconfigured { because: format!("{}: {error}", file.display()), fix }
}

/// The text of a file, in UTF-8 or UTF-16, without a byte order mark, and with `\n` at the end of lines.
pub fn text_of(file: &Path) -> Result<String, StoreError> {
    let mut bytes = Vec::new();
    let read =
        File::open(file).and_then(|opened| TextReader::new(opened).take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    if read.map_err(|error| unreadable(file, &error))? as u64 > FILE_BYTES_MAX {
        return Err(unreadable(file, &"it is larger than 1 MiB"));
    }
    let text = String::from_utf8_lossy(&bytes).replace("\r\n", "\n");
    // Comments may be in another encoding.
    if lines(&text).any(|line| line.contains(char::REPLACEMENT_CHARACTER)) {
        return Err(unreadable(file, &"it is neither UTF-8, nor UTF-16 with a byte order mark"));
    }
    Ok(text)
}

/// The user and the password for etcd. With a `recipient`, the file must have that address as a line.
pub fn login(file: &Path, recipient: Option<&str>) -> Result<(String, String), StoreError> {
    let text = text_of(file)?;
    if recipient.is_some_and(|address| !lines(&text).skip(1).any(|line| line == address)) {
        return Err(StoreError::Misconfigured {
            because: format!("a node sends a password only to an address that {} lists", file.display()),
            fix: "on both machines, add the whole address of the witness as a line below USER:PASSWORD".to_owned(),
        });
    }
    let pair = lines(&text).next().and_then(|line| line.split_once(':'));
    let (name, password) = pair.ok_or_else(|| unreadable(file, &"its first line is not USER:PASSWORD"))?;
    Ok((name.to_owned(), password.to_owned()))
}

/// Lines that are neither empty nor comments.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', ';']))
}

/// A profile. Lines before the first heading form one without a name.
pub(crate) struct Section<'a> {
    pub name: &'a str,
    lines: Vec<&'a str>,
}

pub(crate) fn sections(text: &str) -> Vec<Section<'_>> {
    let mut sections: Vec<Section> = Vec::new();
    for line in lines(text) {
        match (line.strip_prefix('[').and_then(|rest| rest.split_once(']')), sections.last_mut()) {
            (Some((name, _)), _) => {
                // `~/.aws/config` has this word before each name.
                let name = name.trim().trim_start_matches("profile ").trim();
                sections.push(Section { name, lines: Vec::new() });
            }
            (None, Some(section)) => section.lines.push(line),
            (None, None) => sections.push(Section { name: "", lines: vec![line] }),
        }
    }
    sections
}

impl<'a> Section<'a> {
    /// The lines below `NAME =`, up to the next name without a value.
    pub(crate) fn nested(&self, name: &'a str) -> Section<'a> {
        let rest = self.lines.iter().skip_while(|line| line.strip_suffix('=').map(str::trim) != Some(name)).skip(1);
        Section { name, lines: rest.take_while(|line| !line.ends_with('=')).copied().collect() }
    }

    /// All that follows the name on its line.
    pub(crate) fn raw_value(&self, name: &str) -> Option<&'a str> {
        let mut pairs = self.lines.iter().filter_map(|line| line.trim_start_matches("export ").split_once(['=', ':']));
        Some(pairs.find(|(key, _)| key.trim().eq_ignore_ascii_case(name))?.1.trim())
    }

    /// The value of `NAME = VALUE`, `NAME: VALUE` or `export NAME='VALUE'`, without a comment after it.
    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        let value = self.raw_value(name)?;
        let value = match value.chars().next()? {
            quote @ ('"' | '\'') => value[1..].split(quote).next()?,
            _ => [" #", "\t#", " ;", "\t;"]
                .iter()
                .fold(value, |value, mark| value.split(mark).next().unwrap_or(value))
                .trim(),
        };
        Some(value).filter(|value| !value.is_empty())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn with_file<T>(bytes: &[u8], read: impl Fn(&Path) -> T) -> T {
        let file = tempfile::NamedTempFile::new().expect("there is room");
        std::fs::write(file.path(), bytes).expect("there is room");
        read(file.path())
    }

    /// The text as editors on Unix, Windows and old Macs save it.
    pub(crate) fn saved(text: &str) -> [Vec<u8>; 5] {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let wide = |unit: fn(u16) -> [u8; 2]| windows.encode_utf16().flat_map(unit).collect();
        [
            text.into(),
            text.replace('\n', "\r").into(),
            wide(u16::to_le_bytes),
            wide(u16::to_be_bytes),
            windows.clone().into(),
        ]
    }

    #[test]
    fn a_login_is_read_however_it_was_saved() {
        for bytes in saved("raft:a:b #c\n").into_iter().chain(saved("\n# for the witness\nraft:a:b #c")) {
            assert_eq!(with_file(&bytes, |file| login(file, None)), Ok(("raft".to_owned(), "a:b #c".to_owned())));
        }
    }
}
