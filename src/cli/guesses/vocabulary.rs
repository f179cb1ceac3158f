//! Words that mean the same to a user. A phrase names such a class in capitals: `SHOW NODE` stands for `list nodes`,
//! `member info` and `get-peers` alike.

const CLASSES: &[(&str, &[&str])] = &[
    (
        "SHOW",
        &[
            "show", "list", "ls", "get", "view", "info", "describe", "print", "display", "status", "state", "stat",
            "detail", "current", "overview", "summary", "inspect",
        ],
    ),
    ("ADD", &["add", "create", "new", "make", "mk", "gen", "generate", "issue", "register", "spawn", "grant"]),
    ("INIT", &["init", "initialize", "initialise", "bootstrap", "setup", "install", "deploy", "provision"]),
    (
        "REMOVE",
        &[
            "remove",
            "rm",
            "delete",
            "del",
            "drop",
            "destroy",
            "purge",
            "erase",
            "unset",
            "wipe",
            "prune",
            "clean",
            "cleanup",
            "teardown",
            "kick",
            "evict",
            "decommission",
            "revoke",
            "uninstall",
            "nuke",
        ],
    ),
    ("SET", &["set", "update", "edit", "change", "write", "put", "modify", "insert", "store", "upsert"]),
    ("START", &["start", "run", "launch", "boot", "serve", "up"]),
    ("STOP", &["stop", "shutdown", "halt", "terminate", "quit", "down"]),
    ("CHECK", &["check", "verify", "validate", "lint", "health", "healthy", "healthcheck", "ping", "ready", "fsck"]),
    ("SWITCH", &["switch", "use", "select", "move", "transfer", "handover"]),
    ("FOLLOW", &["follow", "tail", "monitor", "stream", "subscribe", "listen", "watch", "observe"]),
    ("IMPORT", &["import", "load", "seed", "ingest", "upload", "bulk", "batch", "populate"]),
    ("EXPORT", &["export", "dump", "download", "extract"]),
    (
        "NODE",
        &["node", "member", "membership", "peer", "server", "replica", "voter", "follower", "instance", "host", "pod"],
    ),
    ("CLUSTER", &["cluster", "raft", "db", "database"]),
    ("KEY", &["key", "kv", "value", "data", "item"]),
    ("LOG", &["log", "wal", "entry", "entries", "journal", "segment"]),
    ("LEADER", &["leader", "leadership", "master", "primary"]),
    ("BACKUP", &["backup", "snapshot", "snap", "archive", "checkpoint"]),
    (
        "USER",
        &[
            "user",
            "client",
            "account",
            "role",
            "identity",
            "identities",
            "auth",
            "acl",
            "permission",
            "access",
            "password",
            "passwd",
        ],
    ),
    ("CERT", &["cert", "certificate", "tls", "ssl", "ca", "pki"]),
    ("CONFIG", &["config", "configuration", "configure", "conf", "cfg", "setting", "option"]),
    ("CONTEXT", &["context", "ctx", "profile", "remote", "connection"]),
    ("TOKEN", &["token", "invite", "invitation"]),
    ("LEASE", &["lease"]),
];

/// Words that add nothing to a guess, as in `who-is-leader`.
pub const FILLERS: [&str; 4] = ["is", "the", "my", "me"];

/// Whether a typed word is this word of a phrase, or belongs to this class.
pub fn matches(phrase_word: &str, typed: &str) -> bool {
    match CLASSES.iter().find(|(class, _)| *class == phrase_word) {
        Some((_, words)) => words.iter().any(|word| is_same(word, typed)),
        None => is_same(phrase_word, typed),
    }
}

/// The plural counts as the same word.
pub fn is_same(word: &str, typed: &str) -> bool {
    word == typed || typed.strip_suffix('s') == Some(word)
}

/// The class of a word, or the word itself if it has none.
pub fn class_of(word: &str) -> &str {
    CLASSES.iter().find(|(class, _)| matches(class, word)).map_or(word, |(class, _)| class)
}

pub fn words() -> impl Iterator<Item = &'static str> {
    CLASSES.iter().flat_map(|(_, words)| words.iter().copied())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_word_has_two_classes() {
        for word in words() {
            assert_eq!(CLASSES.iter().filter(|(class, _)| matches(class, word)).count(), 1, "{word}");
        }
    }
}
