//! The commands that lessons may run: a fixed list of raftctl's own commands.
//!
//! Users take lessons that other people have written. So none of these commands starts a program, reads or writes a
//! file that the lesson names, or reaches another cluster than that of the lesson.

use std::ffi::OsString;

use raftctl_cli_shared::text::words;

/// Allowed commands with their options.
pub const ALLOWED: &[(&str, &[&str])] = &[
    ("call", &["--consistency", "--node", "--read"]),
    ("cluster fault", &["--for", "--from", "--jitter", "--late", "--loss", "--one-way", "--slow-disk"]),
    ("cluster heal", &[]),
    ("cluster isolate", &["--from", "--one-way"]),
    ("cluster kill", &[]),
    ("cluster pause", &[]),
    ("cluster restart", &[]),
    ("cluster resume", &[]),
    ("cluster scale", &["--yes"]),
    ("cluster start", &[]),
    ("cluster status", &[]),
    ("cluster stop", &[]),
    ("events", &["--count", "--node", "--since", "--what"]),
    ("explain", &[]),
    ("get", &["--consistency", "--node"]),
    ("leader", &[]),
    ("leader transfer", &["--to"]),
    ("log diff", &[]),
    ("log show", &["--index", "--key", "--kind", "--tail", "--term"]),
    ("log verify", &[]),
    ("member demote", &["--yes"]),
    ("member list", &[]),
    ("member promote", &[]),
    ("member remove", &["--yes"]),
    ("program check", &["--count", "--example"]),
    ("scan", &["--consistency", "--keys-only", "--limit", "--node"]),
    ("status", &["--wait"]),
    ("submit append", &["--node"]),
    ("submit cas", &["--absent", "--expect", "--node", "--revision", "--ttl"]),
    ("submit delete", &["--node"]),
    ("submit incr", &["--node"]),
    ("submit put", &["--node", "--ttl"]),
];

/// Options that every command accepts.
const EVERYWHERE: &[&str] = &["--timeout"];

/// Default timeout of a command that waits for an answer of the cluster.
const COMMAND_TIMEOUT: &str = "60s";

/// The same in the background: the answer may depend on the learner's next command, which can follow a long discussion.
const BACKGROUND_TIMEOUT: &str = "1h";

/// One command of a lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LessonCommand {
    /// The arguments after `raftctl`.
    pub(super) arguments: Vec<OsString>,
    /// The line as a user would type it.
    pub(super) line: String,
    /// Whether the lesson continues while the command runs.
    pub(super) is_in_background: bool,
}

impl LessonCommand {
    /// Reads a line, with or without a leading `raftctl` and a trailing `&`.
    ///
    /// # Errors
    /// Why a lesson may not run this command.
    pub(super) fn read(line: &str) -> Result<LessonCommand, String> {
        let (rest, is_in_background) = match line.trim().strip_suffix('&') {
            Some(rest) => (rest.trim_end(), true),
            None => (line.trim(), false),
        };
        let rest = rest.strip_prefix("raftctl ").unwrap_or(rest).trim_start();
        let arguments = words::split(rest.as_bytes()).map_err(|error| error.to_string())?;
        let texts: Vec<String> = arguments.iter().map(|one| one.to_string_lossy().into_owned()).collect();
        // The name of a command has two words, such as `cluster kill`, or one.
        let found = [2, 1].into_iter().find_map(|count| {
            let beginning = texts.get(..count)?.join(" ");
            ALLOWED
                .iter()
                .find(|(name, _)| *name == beginning || short_form(name) == beginning)
                .map(|(name, options)| (*name, *options, count))
        });
        let Some((name, options, count)) = found else {
            let names: Vec<&str> = ALLOWED.iter().map(|(name, _)| short_form(name)).collect();
            return Err(format!("`{rest}` is not available in a lesson; the commands are: {}", names.join(", ")));
        };
        for text in &texts[count..] {
            let option = text.split('=').next().unwrap_or(text);
            let is_number = text.parse::<f64>().is_ok();
            if text.starts_with('-') && !is_number && !options.iter().chain(EVERYWHERE).any(|one| *one == option) {
                return Err(format!("`{name}` takes no {option} in a lesson"));
            }
            let is_range = text.contains("..") && text.bytes().any(|byte| byte.is_ascii_digit()) && !text.contains('/');
            if name.starts_with("log ") && text.contains(['/', '.']) && !is_range {
                return Err(format!("`{text}` is a path, and lessons read only the logs of their own nodes"));
            }
        }
        Ok(LessonCommand { arguments, line: format!("raftctl {rest}"), is_in_background })
    }

    /// The default for `--timeout`, if that limits the wait for an answer of the cluster. It is long enough for a busy
    /// machine. For other commands, this option means something else.
    pub(super) fn timeout(&self) -> Option<&'static str> {
        let first = self.arguments.first()?;
        let is_write = ALLOWED.iter().filter_map(|(name, _)| name.strip_prefix("submit ")).any(|name| first == name);
        let waits = is_write || ["submit", "get", "scan", "leader", "status"].iter().any(|name| first == name);
        waits.then_some(if self.is_in_background { BACKGROUND_TIMEOUT } else { COMMAND_TIMEOUT })
    }
}

/// `put` for `submit put`.
fn short_form(name: &str) -> &str {
    name.strip_prefix("submit ").unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use raftctl_kv::codec::settings::parse_duration;

    use super::*;

    #[test]
    fn lessons_cannot_run_programs_or_reach_files_and_other_clusters() {
        let command = LessonCommand::read("submit put colour 'dark violet' &").expect("it is allowed");
        assert_eq!((command.arguments.len(), command.is_in_background), (4, true));
        assert_eq!(command.line, "raftctl submit put colour 'dark violet'");
        for line in ["raftctl leader", "leader transfer --to n1", "submit incr n -5", "log show n1 --index 3..4"] {
            assert!(LessonCommand::read(line).is_ok_and(|command| !command.is_in_background), "{line}");
        }
        for line in [
            "",
            "rm -rf /",
            "cluster down --purge --yes",
            "cluster run -- sh",
            "lock a -- sh",
            "submit put k -f /etc/passwd",
            "put k -f /etc/passwd",
            "submit -f x",
            "get k --cluster other",
            "get k --endpoint=a:1",
            "events --story=/tmp/x",
            "log show ./n1",
            "log show ../../other/nodes/n1",
            "submit put 'open",
            "program check -- rm -rf x",
            "program check --calls /etc/passwd --example tickets",
        ] {
            assert!(LessonCommand::read(line).is_err(), "{line}");
        }
    }

    /// In lesson 4, the client has to wait until the learner has guessed what it will hear, and kills the leader.
    #[test]
    fn a_command_in_the_background_waits_for_the_learner() {
        let timeout = |line| LessonCommand::read(line).expect("it is allowed").timeout().map(parse_duration);
        let waits = timeout("put colour violet &").expect("it waits for an answer").expect("a duration");
        assert!(waits >= Duration::from_secs(30 * 60), "{waits:?}");
        assert!(timeout("get colour").is_some_and(|time| time.is_ok_and(|time| time < waits)));
        assert!(timeout("cluster kill n1").is_none());
    }
}
