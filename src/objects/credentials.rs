//! Files with access keys, passwords and certificates, as editors and other clients save them. No error has a secret in
//! it.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use rusty_s3::Credentials;

use crate::StoreError;

/// Maximum size of such a file. A bundle of all public authorities has a fifth of it.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// The profile that other clients of S3 use if none is named.
const DEFAULT: &str = "default";

/// An access key for S3.
pub struct AccessKey {
    pub credentials: Credentials,
    /// Where it was found, for errors.
    pub source: String,
}

/// The error for a file on this machine.
pub fn unreadable(file: &Path, error: &dyn core::fmt::Display) -> StoreError {
    let fix = "correct the file on each machine, and make it readable by the nodes' user".to_owned();
    StoreError::Misconfigured { because: format!("{}: {error}", file.display()), fix }
}

/// The text of a file, in UTF-8 or UTF-16, without a byte order mark, and with `\n` at the end of lines.
pub fn text_of(file: &Path) -> Result<String, StoreError> {
    let mut bytes = Vec::new();
    let read = File::open(file).and_then(|opened| opened.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    if read.map_err(|error| unreadable(file, &error))? as u64 > FILE_BYTES_MAX {
        return Err(unreadable(file, &"it is larger than 1 MiB"));
    }
    let wide = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        String::from_utf16_lossy(&rest.as_chunks().0.iter().copied().map(unit).collect::<Vec<_>>())
    };
    let text = match bytes.as_slice() {
        [0xff, 0xfe, rest @ ..] => wide(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => wide(rest, u16::from_be_bytes),
        // Comments may be in another encoding.
        _ => String::from_utf8_lossy(&bytes).into_owned(),
    };
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n"))
}

/// The user and the password for etcd.
pub fn login(file: &Path) -> Result<(String, String), StoreError> {
    let text = text_of(file)?;
    let pair = lines(&text).next().and_then(|line| line.split_once(':'));
    let (name, password) = pair.ok_or_else(|| unreadable(file, &"its first line is not USER:PASSWORD"))?;
    Ok((name.to_owned(), password.to_owned()))
}

/// The access keys to try in turn; at least one. Without a file, the environment has it. Without a profile, they are
/// those of the file's first section, and of `[default]`.
pub fn access_keys(file: Option<&Path>, profile: Option<&str>) -> Result<Vec<AccessKey>, StoreError> {
    let Some(file) = file else {
        let credentials = Credentials::from_env().ok_or_else(|| StoreError::Misconfigured {
            because: "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set".to_owned(),
            fix: "add `credentials=FILE` to the address: a running node does not see the variables of your shell"
                .to_owned(),
        })?;
        return Ok(vec![AccessKey { credentials, source: "AWS_ACCESS_KEY_ID".to_owned() }]);
    };
    let text = text_of(file)?;
    let sections = sections(&text);
    let is_wanted = |at: usize, name: &str| profile.map_or(at == 0 || name == DEFAULT, |profile| name == profile);
    let wanted = sections.iter().enumerate().filter(|(at, section)| is_wanted(*at, section.name));
    let keys: Vec<AccessKey> = wanted.filter_map(|(_, section)| section.access_key(file)).take(2).collect();
    if !keys.is_empty() {
        return Ok(keys);
    }
    let place = profile.map_or_else(|| "its first section or [default]".to_owned(), |profile| format!("[{profile}]"));
    let complete = sections.iter().find(|section| !section.name.is_empty() && section.access_key(file).is_some());
    Err(StoreError::Misconfigured {
        because: format!("{} has no aws_access_key_id and aws_secret_access_key in {place}", file.display()),
        fix: match complete {
            Some(section) => {
                format!("specify a profile that has them in the address, such as `profile={}`", section.name)
            }
            None => {
                "write both into the file, each as a line `NAME = VALUE`; roles and SSO are not supported".to_owned()
            }
        },
    })
}

pub fn count_access_keys(file: &Path) -> Result<usize, StoreError> {
    let text = text_of(file)?;
    Ok(sections(&text).iter().filter_map(|section| section.access_key(file)).count())
}

/// Lines that are neither empty nor comments.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', ';']))
}

/// A profile. Lines before the first heading form one without a name.
struct Section<'a> {
    name: &'a str,
    lines: Vec<&'a str>,
}

fn sections(text: &str) -> Vec<Section<'_>> {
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

impl Section<'_> {
    fn access_key(&self, file: &Path) -> Option<AccessKey> {
        let (key, secret) = (self.value("aws_access_key_id")?, self.value("aws_secret_access_key")?);
        let credentials = match self.value("aws_session_token").or_else(|| self.value("aws_security_token")) {
            Some(token) => Credentials::new_with_token(key, secret, token),
            None => Credentials::new(key, secret),
        };
        let source = match self.name {
            "" => file.display().to_string(),
            name => format!("[{name}] of {}", file.display()),
        };
        Some(AccessKey { credentials, source })
    }

    /// The value of `NAME = VALUE`, `NAME: VALUE` or `export NAME='VALUE'`, without a comment after it.
    fn value(&self, name: &str) -> Option<&str> {
        let mut pairs = self.lines.iter().filter_map(|line| line.trim_start_matches("export ").split_once(['=', ':']));
        let value = pairs.find(|(key, _)| key.trim().eq_ignore_ascii_case(name))?.1.trim();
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
mod tests {
    use super::*;

    fn with_file<T>(bytes: &[u8], read: impl Fn(&Path) -> T) -> T {
        let file = tempfile::NamedTempFile::new().expect("there is room");
        std::fs::write(file.path(), bytes).expect("there is room");
        read(file.path())
    }

    /// Each key as `ID SECRET TOKEN`.
    fn keys(bytes: &[u8], profile: Option<&str>) -> Result<Vec<String>, StoreError> {
        let words = |AccessKey { credentials: one, .. }| {
            format!("{} {} {}", one.key(), one.secret(), one.token().unwrap_or("-"))
        };
        with_file(bytes, |file| Ok(access_keys(Some(file), profile)?.into_iter().map(words).collect()))
    }

    /// The text as editors on Unix, Windows and old Macs save it.
    fn saved(text: &str) -> [Vec<u8>; 5] {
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
    fn access_keys_are_read_from_files_of_other_clients() {
        for text in [
            "[default]\naws_access_key_id = ID\naws_secret_access_key = a/b=\naws_session_token = t==\n[b]\naws_access_key_id = X\n",
            "\n# mine\n[profile shop] # new\naws_access_key_id: ID ; old\nAWS_Secret_Access_Key=a/b=\t# x\naws_security_token=t==",
            "export AWS_ACCESS_KEY_ID=ID\nexport AWS_SECRET_ACCESS_KEY='a/b=' # x\nexport AWS_SESSION_TOKEN=\"t==\"\n",
        ] {
            for bytes in saved(text) {
                assert_eq!(keys(&bytes, None), Ok(vec!["ID a/b= t==".to_owned()]), "{text}");
            }
        }
    }

    #[test]
    fn profiles_are_never_mixed_and_can_be_named() {
        let profile = |name: &str| format!("[{name}]\naws_access_key_id = {name}\naws_secret_access_key = SESAME\n");
        let text = ["work", "default", "shop"].map(profile).concat();
        assert_eq!(keys(text.as_bytes(), None).expect("it has keys"), ["work SESAME -", "default SESAME -"]);
        assert_eq!(keys(text.as_bytes(), Some("shop")).expect("it has keys"), ["shop SESAME -"]);
        let Err(StoreError::Misconfigured { because, fix }) = keys(text.as_bytes(), Some("shpo")) else {
            panic!("no such profile")
        };
        assert!(because.ends_with("in [shpo]") && fix.contains("`profile=work`"), "{because}; {fix}");
        let halves = keys(b"[default]\naws_access_key_id = ID\n[other]\naws_secret_access_key = SESAME\n", None);
        assert!(halves.is_err_and(|cause| !format!("{cause:?}").contains("SESAME")));
    }

    #[test]
    fn a_login_is_read_however_it_was_saved() {
        for bytes in saved("raft:a:b #c\n").into_iter().chain(saved("\n# for the witness\nraft:a:b #c")) {
            assert_eq!(with_file(&bytes, login), Ok(("raft".to_owned(), "a:b #c".to_owned())));
        }
    }
}
