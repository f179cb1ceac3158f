//! Splits the addresses of stores, such as `s3://BUCKET/KEY?region=REGION`. An error never repeats a password.

use std::net::IpAddr;
use std::path::PathBuf;

use percent_encoding::percent_decode_str;

/// Whether a host of an address is this machine.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// What follows a `?`: names with values.
pub struct Options(Vec<(String, String)>);

pub fn split(rest: &str) -> Result<(&str, Options), String> {
    let rest = rest.strip_prefix("//").ok_or("`//` must follow the first colon")?;
    let (place, options) = rest.split_once('?').unwrap_or((rest, ""));
    refuse_password(place)?;
    let options = options.split('&').filter(|option| !option.is_empty()).map(|option| {
        let (name, value) = option.split_once('=').unwrap_or((option, ""));
        (name.to_owned(), percent_decode_str(value).decode_utf8_lossy().into_owned())
    });
    Ok((place, Options(options.collect())))
}

pub(crate) fn refuse_password(place: &str) -> Result<(), String> {
    match place.contains('@') {
        false => Ok(()),
        true => {
            Err("all members see it, so it cannot contain a password: specify a file with `credentials=FILE`"
                .to_owned())
        }
    }
}

pub fn name_and_key<'a>(place: &'a str, form: &str) -> Result<(&'a str, &'a str), String> {
    let parts = place.split_once('/').filter(|(name, key)| !name.is_empty() && !key.is_empty());
    parts.ok_or_else(|| format!("it must have the form {form}"))
}

impl Options {
    pub(crate) fn take(&mut self, name: &str) -> Option<String> {
        let at = self.0.iter().position(|(known, _)| known == name)?;
        Some(self.0.remove(at).1)
    }

    pub fn file(&mut self, name: &str) -> Result<Option<PathBuf>, String> {
        match self.take(name).map(PathBuf::from) {
            Some(path) if !path.is_absolute() => Err(format!("`{name}=` needs a path that begins with `/`")),
            path => Ok(path),
        }
    }

    /// The value of an option that must be one of `words`.
    pub(crate) fn word(&mut self, name: &str, words: &[&'static str]) -> Result<Option<&'static str>, String> {
        let known = |value: String| {
            let word = words.iter().copied().find(|word| *word == value);
            word.ok_or_else(|| format!("`{name}=` must be {}", words.join(" or ")))
        };
        self.take(name).map(known).transpose()
    }

    /// Refuses what is left.
    pub fn end(self, known: &[&str]) -> Result<(), String> {
        match self.0.first() {
            None => Ok(()),
            Some((name, _)) => Err(format!("`{name}` is unknown here; the options are {}", known.join(", "))),
        }
    }
}
