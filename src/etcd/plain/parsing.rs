//! Parses plain HTTP requests: keys from the path, options from the query, conditions from HTTP's own headers.

use core::str::FromStr;
use core::time::Duration;

use hyper::header::{HeaderMap, HeaderName, IF_MATCH, IF_NONE_MATCH};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, percent_encode};
use raftctl_kv::codec::settings::parse_duration;
use raftctl_kv::state_machine::{Condition, Test};

use super::Refusal;

/// Bytes that are escaped in a path: all except letters, digits, and the signs that need no escape anywhere in a URL.
const ESCAPED_WITH_SLASHES: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'~').remove(b'.');
const ESCAPED: &AsciiSet = &ESCAPED_WITH_SLASHES.remove(b'/');

/// Decodes a part of a URL.
///
/// # Errors
/// A percent sign is not followed by two hexadecimal digits.
pub fn decoded(text: &str) -> Result<Vec<u8>, Refusal> {
    let is_escape = |behind: &[u8]| behind.get(..2).is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit));
    match text.as_bytes().split(|byte| *byte == b'%').skip(1).all(is_escape) {
        true => Ok(percent_decode_str(text).collect()),
        false => Err(Refusal::invalid(format!("`{text}`: a percent sign must be written as %25"))),
    }
}

/// Encodes bytes as the path of a URL, in which slashes stay readable.
pub fn encoded(bytes: &[u8]) -> String {
    // Clients resolve the path segments `.` and `..`, even when they are escaped, so all slashes of such a key are
    // escaped.
    let has_dots = bytes.split(|byte| *byte == b'/').any(|part| matches!(part, b"." | b".."));
    percent_encode(bytes, if has_dots { ESCAPED_WITH_SLASHES } else { ESCAPED }).to_string()
}

/// The options in the query of a URL. Reading an option removes it, and `end` checks that none is left.
pub struct Options(Vec<(String, Option<Vec<u8>>)>);

impl Options {
    pub fn of(query: Option<&str>) -> Result<Options, Refusal> {
        let parts = query.unwrap_or_default().split('&').filter(|part| !part.is_empty());
        let option = |part: &str| {
            let (name, value) = part.split_once('=').map_or((part, None), |(name, value)| (name, Some(value)));
            // HTML forms write spaces as `+`.
            Ok((name.to_owned(), value.map(|value| decoded(&value.replace('+', "%20"))).transpose()?))
        };
        parts.map(option).collect::<Result<_, _>>().map(Options)
    }

    pub fn bytes(&mut self, name: &str) -> Option<Vec<u8>> {
        let at = self.0.iter().position(|(known, _)| known == name)?;
        Some(self.0.remove(at).1.unwrap_or_default())
    }

    /// Whether an option is there without `=`.
    pub fn is_bare(&self, name: &str) -> bool {
        self.0.iter().any(|(known, value)| known == name && value.is_none())
    }

    pub fn begins_with(&self, name: &str, start: &str) -> bool {
        let begins = |value: &Vec<u8>| value.starts_with(start.as_bytes());
        self.0.iter().any(|(known, value)| known == name && value.as_ref().is_some_and(begins))
    }

    /// Whether an option is there. It may have the value `true` or `1`, or none.
    pub fn flag(&mut self, name: &str) -> Result<bool, Refusal> {
        match self.bytes(name).as_deref() {
            None => Ok(false),
            Some(b"" | b"true" | b"1") => Ok(true),
            Some(_) => Err(Refusal::invalid(format!("`{name}` takes no value"))),
        }
    }

    pub fn number<T: FromStr>(&mut self, name: &str) -> Result<Option<T>, Refusal> {
        let read = |bytes: Vec<u8>| String::from_utf8(bytes).ok()?.parse().ok();
        let wrong = || Refusal::invalid(format!("`{name}` must be an integer"));
        self.bytes(name).map(|bytes| read(bytes).ok_or_else(wrong)).transpose()
    }

    pub fn duration(&mut self, name: &str) -> Result<Option<Duration>, Refusal> {
        let read = |bytes: Vec<u8>| {
            let text = String::from_utf8_lossy(&bytes).into_owned();
            parse_duration(&text).map_err(|_| Refusal::invalid(format!("`{name}` must be a duration, such as 30s")))
        };
        self.bytes(name).map(read).transpose()
    }

    /// # Errors
    /// The request has an unknown option, which must not be ignored.
    pub fn end(&self) -> Result<(), Refusal> {
        match self.0.first() {
            None => Ok(()),
            Some((name, _)) => Err(Refusal::invalid(format!("`{name}` is not an option of this request"))),
        }
    }
}

/// The condition in the headers of a write: `If-None-Match: *`, `If-Match: *` or `If-Match: "58"`.
pub fn condition(headers: &HeaderMap, key: &[u8]) -> Result<Option<Condition>, Refusal> {
    let given = |name: HeaderName| {
        let mut values = headers.get_all(name).iter().map(|value| value.to_str().unwrap_or_default().trim());
        (values.next(), values.next().is_some())
    };
    let test = match (given(IF_MATCH), given(IF_NONE_MATCH)) {
        ((None, _), (None, _)) => return Ok(None),
        ((Some("*"), false), (None, _)) => Test::Exists(true),
        ((Some(tag), false), (None, _)) if tag.starts_with("W/") => return Err(weak_tag(tag)),
        ((Some(tag), false), (None, _)) => Test::Revision(revision_in(tag).ok_or_else(no_condition)?),
        ((None, _), (Some("*"), false)) => Test::Exists(false),
        _ => return Err(no_condition()),
    };
    Ok(Some(Condition { key: key.to_vec(), test }))
}

fn no_condition() -> Refusal {
    Refusal::invalid("a write takes one condition: If-None-Match: *, If-Match: * or If-Match: \"REVISION\"".to_owned())
}

/// The refusal of a weak tag in `If-Match`, which never matches by the standard (RFC 9110, 13.1.1).
fn weak_tag(tag: &str) -> Refusal {
    let strong = &tag["W/".len()..];
    Refusal::invalid(format!(
        "If-Match does not take the weak tag {tag}: omit `W/`, as in If-Match: {strong}. Proxies that compress answers add it"
    ))
}

/// Whether `If-None-Match` names this revision of a key, in a list or as `*`. Weak tags count as well (RFC 9110,
/// 13.1.2).
pub fn is_known(headers: &HeaderMap, revision: u64) -> bool {
    let lines = headers.get_all(IF_NONE_MATCH).iter().filter_map(|line| line.to_str().ok());
    let mut tags = lines.flat_map(|line| line.split(',')).map(str::trim);
    tags.any(|tag| tag == "*" || revision_in(tag.strip_prefix("W/").unwrap_or(tag)) == Some(revision))
}

/// The revision in a tag of the form of `ETag`; users may omit the quotes.
pub fn revision_in(tag: &str) -> Option<u64> {
    let bare = tag.strip_prefix('"').and_then(|tag| tag.strip_suffix('"')).unwrap_or(tag);
    bare.parse().ok()
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;

    use super::*;

    #[test]
    fn any_key_can_be_encoded_in_a_path_and_decoded() {
        let all: Vec<u8> = (0..=255).collect();
        for key in
            [&all[..], b"app/colour", b"a b\"'\n", "gr\u{fc}n".as_bytes(), b"..", b"a/../b", b".", b"a.b", b"//", b"%"]
        {
            let path = encoded(key);
            assert_eq!(decoded(&path).expect("it was made here"), key, "{path}");
            let leads_elsewhere = path.contains('/') && path.split('/').any(|part| matches!(part, "." | ".."));
            assert!(!leads_elsewhere, "{path}");
            assert!(path.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#\"<>".contains(&byte)), "{path}");
        }
        assert_eq!(encoded(b"a.b/c"), "a.b/c");
        assert_eq!(decoded("a+b%2F%c3%bc").expect("it is good"), "a+b/\u{fc}".as_bytes());
        assert!(["%", "%4", "%zz", "a%-1"].iter().all(|wrong| decoded(wrong).is_err()));
    }

    #[test]
    fn unknown_options_are_refused() {
        let mut options = Options::of(Some("prefix&limit=5&after=a+b%2B&ttl=30s&by=-2")).expect("they are good");
        assert!(options.flag("prefix").unwrap() && !options.flag("stale").unwrap());
        assert_eq!((options.number("limit").unwrap(), options.number("by").unwrap()), (Some(5_u64), Some(-2_i64)));
        assert_eq!(options.bytes("after").as_deref(), Some(&b"a b+"[..]));
        assert_eq!(options.duration("ttl").unwrap(), Some(Duration::from_secs(30)));
        options.end().expect("all were taken");
        let wrong = |query: &str| Options::of(Some(query)).expect("they are good");
        assert!(wrong("limit=x").number::<u64>("limit").is_err() && wrong("ttl=30").duration("ttl").is_err());
        assert!(wrong("list=no").flag("list").is_err() && wrong("ttk=30s").end().is_err());
    }

    /// Reported for MinIO: https://github.com/minio/minio/issues/21727
    #[test]
    fn a_reader_may_name_several_revisions_that_it_knows() {
        let knows_58 = |lines: &[&'static str]| {
            let lines = lines.iter().map(|line| (IF_NONE_MATCH, HeaderValue::from_static(line)));
            is_known(&lines.collect(), 58)
        };
        for known in [&["\"58\""][..], &["58"], &["*"], &["W/\"58\""], &["\"57\", \"58\""], &["\"57\"", "\"58\""]] {
            assert!(knows_58(known), "{known:?}");
        }
        assert!(!knows_58(&[]) && !knows_58(&["\"57\", \"580\""]));
    }

    #[test]
    fn conditions_are_given_in_the_standard_headers_of_http() {
        let of = |given: &[(HeaderName, &'static str)]| {
            let headers = given.iter().map(|(name, value)| (name.clone(), HeaderValue::from_static(value))).collect();
            condition(&headers, b"k").map(|condition| condition.map(|condition| condition.test))
        };
        assert_eq!(of(&[]).unwrap(), None);
        assert_eq!(of(&[(IF_NONE_MATCH, "*")]).unwrap(), Some(Test::Exists(false)));
        assert_eq!(of(&[(IF_MATCH, "*")]).unwrap(), Some(Test::Exists(true)));
        assert_eq!(of(&[(IF_MATCH, "\"58\"")]).unwrap(), Some(Test::Revision(58)));
        assert_eq!(of(&[(IF_MATCH, "58")]).unwrap(), Some(Test::Revision(58)));
        for wrong in [
            &[(IF_NONE_MATCH, "\"58\"")][..],
            &[(IF_MATCH, "W/\"58\"")],
            &[(IF_MATCH, "\"1\", \"2\"")],
            &[(IF_MATCH, "\"1\""), (IF_NONE_MATCH, "*")],
        ] {
            assert!(of(wrong).is_err(), "{wrong:?} must not count as no condition");
        }
        let weak = format!("{:?}", of(&[(IF_MATCH, "W/\"58\"")]).unwrap_err());
        assert!(weak.contains("weak tag") && !weak.contains("one condition"), "{weak}");
    }
}
