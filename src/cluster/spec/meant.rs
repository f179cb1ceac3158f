//! The values that a user probably meant by invalid ones.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::is_name;

/// The valid name that is closest to this text, if there is one.
pub(super) fn name_meant(text: &str) -> Option<String> {
    let lower = text.trim_matches(is_typographic_quote).to_ascii_lowercase().replace(['_', '.', ' '], "-");
    Some(lower.trim_matches('-').to_owned()).filter(|name| is_name(name))
}

pub(super) fn truth_meant(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "yes" | "on" | "y" | "true" => Some(true),
        "no" | "off" | "n" | "false" => Some(false),
        _ => None,
    }
}

/// The address that a user most likely meant: the text is incomplete, lacks brackets, or names `localhost`.
pub(super) fn address_meant(text: &str) -> Option<SocketAddr> {
    const PORT: u16 = 7101;
    let text = text.rsplit_once("//").map_or(text, |(_, behind)| behind);
    if let Ok(port) = text.strip_prefix(':').unwrap_or(text).parse() {
        return Some((Ipv4Addr::LOCALHOST, port).into());
    }
    let (host, port) = match text.rsplit_once(':') {
        Some((host, port)) => (host, port.parse().ok()?),
        None => (text, PORT),
    };
    let host: IpAddr = if host == "localhost" { Ipv4Addr::LOCALHOST.into() } else { host.parse().ok()? };
    Some((host, port).into())
}

fn is_typographic_quote(one: char) -> bool {
    matches!(one, '\u{2018}'..='\u{201f}' | '«' | '»')
}
