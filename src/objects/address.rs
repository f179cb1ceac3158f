//! Parses the addresses of stores, such as `s3://BUCKET/KEY?region=REGION`. An error never repeats a password.

use std::net::IpAddr;
use std::path::PathBuf;

use percent_encoding::percent_decode_str;
use rusty_s3::{Bucket, UrlStyle};

use crate::http::TlsFiles;
use crate::s3::S3Place;

/// Region of S3 stores that have only one.
const REGION_DEFAULT: &str = "us-east-1";

/// Whether a host of an address is this machine.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

pub fn s3(rest: &str) -> Result<S3Place, String> {
    let (place, mut options) = split(rest)?;
    let (bucket, key) = name_and_key(place, "s3://BUCKET/KEY")?;
    let region = options.take("region").unwrap_or_else(|| REGION_DEFAULT.to_owned());
    // The stores of other makers have all buckets at one host. AWS has a host for each.
    let (endpoint, style) = match options.take("endpoint") {
        Some(endpoint) => (endpoint, UrlStyle::Path),
        // The certificate of AWS does not cover a host name with further dots.
        None if bucket.contains('.') => (format!("https://s3.{region}.amazonaws.com"), UrlStyle::Path),
        None => (format!("https://s3.{region}.amazonaws.com"), UrlStyle::VirtualHost),
    };
    refuse_password(&endpoint)?;
    let wrong = |error: &dyn std::fmt::Display| format!("`endpoint={endpoint}`: {error}");
    let url: url::Url = endpoint.parse().map_err(|error: url::ParseError| wrong(&error))?;
    let bucket = Bucket::new(url, style, bucket.to_owned(), region).map_err(|error| wrong(&error))?;
    let tls = TlsFiles { authorities: options.file("ca")?, client: None };
    let (credentials, profile) = (options.file("credentials")?, options.take("profile"));
    if profile.is_some() && credentials.is_none() {
        return Err("`profile=NAME` needs `credentials=FILE`".to_owned());
    }
    let place = S3Place { bucket, key: key.to_owned(), credentials, profile, tls };
    options.end(&["endpoint", "region", "credentials", "ca", "profile"])?;
    Ok(place)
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

fn refuse_password(place: &str) -> Result<(), String> {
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
    fn take(&mut self, name: &str) -> Option<String> {
        let at = self.0.iter().position(|(known, _)| known == name)?;
        Some(self.0.remove(at).1)
    }

    pub fn file(&mut self, name: &str) -> Result<Option<PathBuf>, String> {
        match self.take(name).map(PathBuf::from) {
            Some(path) if !path.is_absolute() => Err(format!("`{name}=` needs a path that begins with `/`")),
            path => Ok(path),
        }
    }

    /// Refuses what is left.
    pub fn end(self, known: &[&str]) -> Result<(), String> {
        match self.0.first() {
            None => Ok(()),
            Some((name, _)) => Err(format!("`{name}` is unknown here; the options are {}", known.join(", "))),
        }
    }
}
