//! The parts of a cluster, and what becomes of each in every event of the cluster's life.
//!
//! Each event matches `Part` without a wildcard, so a new part does not compile until all events have decided about it.
//! `plan::replacement` turns the fates into actions and warnings, and the manual's table is generated from them.

#![deny(clippy::wildcard_enum_match_arm)]

/// Declares an enum with the list of its variants, and the name of each in the manual.
macro_rules! listed {
    ($(#[$doc:meta])* $type:ident { $($(#[$variant_doc:meta])* $variant:ident => $name:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $type {
            $($(#[$variant_doc])* $variant,)*
        }

        impl $type {
            pub const ALL: &[$type] = &[$($type::$variant,)*];

            pub const fn name(self) -> &'static str {
                match self {
                    $($type::$variant => $name,)*
                }
            }
        }
    };
}

listed! {
    /// What a cluster consists of. Plans ask and warn about the parts in this order.
    Part {
        /// Keys, leases and sessions.
        Data => "data",
        Settings => "settings",
        Members => "members",
        /// The certificate authority, and the certificates of the nodes.
        Authority => "CA",
        Revocations => "revocations",
        /// `clients`, `client_ca` and `etcd_password_login`.
        Declarations => "declared clients",
        /// The identities of applications and colleagues.
        Clients => "clients",
        /// The Kubernetes Secrets in which pods keep such identities.
        ClientSecrets => "Secrets of clients",
        /// The admin identity and the addresses with which the operator's own commands connect.
        Context => "your context",
        EtcdUsers => "etcd users",
        /// Only nodes that run with `--secret` have one, as all pods do.
        SharedSecret => "shared secret",
        JoinTokens => "join tokens",
        Witness => "witness",
        /// What the continuous backup has uploaded.
        Archive => "archive",
        ArchiveKey => "archive key",
        ArchiveCredentials => "archive credentials",
        /// The user's replicated program, with its state.
        Program => "program",
        /// The raftctl that the nodes run.
        Binary => "binary",
    }
}

listed! {
    /// What happens to a cluster as a whole.
    LifeEvent {
        /// Also in place of an older cluster, with `--fresh`.
        Create => "create",
        Upgrade => "upgrade, roll back",
        Recover => "recover",
        Restore => "restore",
        LockOutThief => "lock out a thief",
        Delete => "delete",
    }
}

listed! {
    /// Where the nodes run. Machines that were set up by hand recover as `Local`, and restore as `Pods`.
    Placement {
        Local => "local",
        Hosts => "hosts",
        Pods => "pods",
    }
}

listed! {
    /// What becomes of a part.
    Fate {
        Created => "created",
        Kept => "kept",
        Replaced => "replaced",
        /// It is copied to the nodes from the operator's machine.
        Delivered => "delivered",
        /// It still exists, but no node can use it again.
        Closed => "closed",
        /// They still exist, but the cluster refuses them.
        LockedOut => "locked out",
        Dropped => "dropped",
        LeftToOperator => "left to you",
    }
}

/// One cell of the inventory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outcome {
    pub fate: Fate,
    /// For operators, in Markdown.
    pub reason: &'static str,
}

impl Fate {
    const fn because(self, reason: &'static str) -> Outcome {
        Outcome { fate: self, reason }
    }
}

impl LifeEvent {
    pub fn outcome(self, part: Part, placement: Placement) -> Outcome {
        match self {
            LifeEvent::Create => create(part, placement),
            LifeEvent::Upgrade => upgrade(part, placement),
            LifeEvent::Recover => recover(part, placement),
            LifeEvent::Restore => restore(part, placement),
            LifeEvent::LockOutThief => lock_out_thief(part),
            LifeEvent::Delete => delete(part, placement),
        }
    }
}

const NEW_FOLDER: Outcome = Fate::Replaced.because("A new folder begins, which [replaces the old ones](successors.md)");
const NEW_AUTHORITY: Outcome = Fate::Replaced.because("A new cluster never admits a node of the old one");
const OF_SUCCESSOR: Outcome = Fate::Kept.because("Only by a [successor](successors.md). A copy locks them out");
const OF_ALL_SOURCES: Outcome = Fate::Kept.because("Also those that are newer than the data");
const OF_OLD_AUTHORITY: Outcome = Fate::Dropped.because("They belong to the old CA");
const NEW_CERTIFICATES: Outcome = Fate::LockedOut.because("Each needs a certificate of the new CA");
const NEW_ADMIN: Outcome = Fate::Replaced.because("The command saves a new admin identity");
const INHERITED_SECRETS: Outcome = Fate::Kept.because("The leader fills those that are empty, or that it refuses");
const SAME_SECRET: Outcome = Fate::Kept.because("Whoever has it can join the new cluster");

fn archive_secrets(placement: Placement) -> Outcome {
    match placement {
        Placement::Hosts => Fate::Delivered.because("Each node gets a copy of the files that the cluster file names"),
        Placement::Local | Placement::Pods => Fate::LeftToOperator.because("The nodes read the files that you provide"),
    }
}

fn create(part: Part, placement: Placement) -> Outcome {
    match part {
        Part::Data | Part::Revocations | Part::EtcdUsers | Part::JoinTokens => {
            Fate::Created.because("They begin empty")
        }
        Part::Settings | Part::Members | Part::Declarations => Fate::Created.because("They come from the cluster file"),
        Part::Authority | Part::Context => Fate::Created.because("Each cluster has its own CA, and a first admin"),
        Part::Clients => Fate::LockedOut.because("Certificates of an earlier cluster with that name do not work"),
        Part::ClientSecrets => Fate::Created.because("On Kubernetes, the leader fills them"),
        Part::SharedSecret => Fate::Created.because("`generate` writes one for containers"),
        Part::Witness => match placement {
            Placement::Hosts => Fate::Closed.because("`--fresh` closes the old one. The file names the new one"),
            Placement::Local | Placement::Pods => {
                Fate::Created.because("The file names it. That of an earlier cluster is not fenced")
            }
        },
        Part::Archive => Fate::Created.because("Each cluster has its own folder in the store"),
        Part::ArchiveKey | Part::ArchiveCredentials => archive_secrets(placement),
        Part::Program => Fate::LeftToOperator.because("Install it wherever a node runs"),
        Part::Binary => match placement {
            Placement::Hosts => Fate::Delivered.because("The nodes get the binary of the command, or `--binary`"),
            Placement::Local | Placement::Pods => Fate::LeftToOperator.because("The nodes run your binary or image"),
        },
    }
}

fn upgrade(part: Part, placement: Placement) -> Outcome {
    match part {
        Part::Data
        | Part::Settings
        | Part::Members
        | Part::Authority
        | Part::Revocations
        | Part::Declarations
        | Part::Clients
        | Part::ClientSecrets
        | Part::Context
        | Part::EtcdUsers
        | Part::SharedSecret
        | Part::JoinTokens
        | Part::Witness
        | Part::Archive
        | Part::ArchiveKey
        | Part::ArchiveCredentials
        | Part::Program => Fate::Kept.because("The nodes only restart"),
        Part::Binary => match placement {
            Placement::Hosts => Fate::Replaced.because("The former one stays until the upgrade is finished"),
            Placement::Local | Placement::Pods => {
                Fate::LeftToOperator.because("Change the binary or the image, and restart one node at a time")
            }
        },
    }
}

fn recover(part: Part, placement: Placement) -> Outcome {
    match part {
        Part::Data | Part::EtcdUsers => Fate::Kept.because("Only what the chosen survivor or archive has"),
        Part::Declarations => Fate::Kept.because("The newest that a survivor or the archive has"),
        Part::Settings => match placement {
            Placement::Local => Fate::Kept.because("They are those of the survivor"),
            Placement::Hosts => Fate::Kept.because("Also those from `config set`. Only edits of the file change them"),
            Placement::Pods => Fate::Kept.because("Values that the cluster file sets still win"),
        },
        Part::Members => match placement {
            Placement::Hosts => Fate::Replaced.because("Each host in the file that answers gets a new node"),
            Placement::Local | Placement::Pods => Fate::Replaced.because("One new node begins, and the others join it"),
        },
        Part::Authority => NEW_AUTHORITY,
        Part::Revocations => OF_ALL_SOURCES,
        Part::JoinTokens => OF_OLD_AUTHORITY,
        Part::Clients => OF_SUCCESSOR,
        Part::ClientSecrets => INHERITED_SECRETS,
        Part::Context => NEW_ADMIN,
        Part::SharedSecret => SAME_SECRET,
        Part::Witness => match placement {
            Placement::Local | Placement::Hosts => Fate::Closed.because("No old node can use it to continue alone"),
            Placement::Pods => Fate::Closed.because("On Kubernetes. With Compose, a recovery is a restore"),
        },
        Part::Archive => NEW_FOLDER,
        Part::ArchiveKey | Part::ArchiveCredentials => archive_secrets(placement),
        Part::Program => Fate::Kept.because("It runs the calls since the last snapshot again"),
        Part::Binary => match placement {
            Placement::Hosts => Fate::Kept.because("New nodes get the binary of the survivors"),
            Placement::Local | Placement::Pods => Fate::LeftToOperator.because("The nodes run your binary or image"),
        },
    }
}

fn restore(part: Part, placement: Placement) -> Outcome {
    match part {
        Part::Data | Part::EtcdUsers | Part::Program => Fate::Replaced.because("Their state is that of the backup"),
        Part::Declarations => Fate::Replaced.because("The cluster file declares them. If it does not, the backup does"),
        Part::Settings => match placement {
            Placement::Local | Placement::Hosts => {
                Fate::Replaced.because("The cluster file sets them. The backup supplies those that the file omits")
            }
            Placement::Pods => Fate::Kept.because("Values that the cluster file sets still win"),
        },
        Part::Members => match placement {
            Placement::Local | Placement::Hosts => Fate::Replaced.because("They come from the cluster file"),
            Placement::Pods => Fate::Replaced.because("One new node begins, and the others join it"),
        },
        Part::Authority => NEW_AUTHORITY,
        Part::Revocations => OF_ALL_SOURCES,
        Part::JoinTokens => OF_OLD_AUTHORITY,
        Part::Clients => OF_SUCCESSOR,
        Part::ClientSecrets => INHERITED_SECRETS,
        Part::Context => NEW_ADMIN,
        Part::SharedSecret => SAME_SECRET,
        Part::Witness => match placement {
            Placement::Local | Placement::Hosts => Fate::Closed.because("By `--fresh`, or by a successor if you agree"),
            Placement::Pods => Fate::LeftToOperator.because("A successor fences it, or prints the command"),
        },
        Part::Archive => NEW_FOLDER,
        Part::ArchiveKey | Part::ArchiveCredentials => archive_secrets(placement),
        Part::Binary => match placement {
            Placement::Hosts => Fate::Delivered.because("The nodes get the binary of the command, or `--binary`"),
            Placement::Local | Placement::Pods => Fate::LeftToOperator.because("The nodes run your binary or image"),
        },
    }
}

/// The command only talks to the running cluster, so it does the same on every placement.
fn lock_out_thief(part: Part) -> Outcome {
    match part {
        Part::Data | Part::Settings | Part::Revocations | Part::Binary => {
            Fate::Kept.because("The thief can read the stolen copy")
        }
        Part::Declarations => Fate::LeftToOperator.because("The command lists them, because the thief could add some"),
        Part::Members => Fate::LeftToOperator.because("Remove the stolen node first"),
        Part::Authority => Fate::Replaced.because("Every voter has the key of the old one"),
        Part::Clients => NEW_CERTIFICATES,
        Part::ClientSecrets => Fate::Replaced.because("The leader fills them again. Restart their applications"),
        Part::Context => NEW_ADMIN,
        Part::EtcdUsers => Fate::LeftToOperator.because("Change their passwords, because the disk has the hashes"),
        Part::SharedSecret => Fate::LeftToOperator.because("Replace it first. The command checks that"),
        Part::JoinTokens => Fate::Dropped.because("A token would lead to the new CA"),
        Part::Witness => Fate::LeftToOperator.because("Replace the credentials for its store"),
        Part::Archive | Part::ArchiveKey | Part::ArchiveCredentials => {
            Fate::LeftToOperator.because("Begin a new archive, with a new key and new credentials")
        }
        Part::Program => Fate::LeftToOperator.because("Replace the secrets in its command, its files and its state"),
    }
}

fn delete(part: Part, placement: Placement) -> Outcome {
    match part {
        Part::Data
        | Part::Settings
        | Part::Members
        | Part::Authority
        | Part::Revocations
        | Part::Declarations
        | Part::Context
        | Part::EtcdUsers
        | Part::JoinTokens => match placement {
            Placement::Local | Placement::Hosts => Fate::Dropped.because("`--purge` deletes their directories"),
            Placement::Pods => Fate::LeftToOperator.because("Delete the volumes"),
        },
        Part::Clients => Fate::LeftToOperator.because("Their files stay where you have put them"),
        Part::ClientSecrets => Fate::Dropped.because("They belong to the chart or the manifest"),
        Part::SharedSecret => Fate::LeftToOperator.because("Delete its file or its Secret"),
        Part::Witness => Fate::LeftToOperator.because("It stays in its store, and is not fenced"),
        Part::Archive => match placement {
            Placement::Local | Placement::Hosts => Fate::LeftToOperator
                .because("You can still restore it. It counts as purged, so a new cluster may start empty"),
            Placement::Pods => Fate::LeftToOperator.because("It stays, and new pods do not start empty beside it"),
        },
        Part::ArchiveKey | Part::ArchiveCredentials => Fate::LeftToOperator.because("Your own files stay"),
        Part::Program => Fate::LeftToOperator.because("It stays installed. Its state is deleted with the data"),
        Part::Binary => match placement {
            Placement::Hosts => Fate::Dropped.because("Unless another cluster on the host runs it"),
            Placement::Local | Placement::Pods => Fate::LeftToOperator.because("It stays installed"),
        },
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;

    const PAGE: &str = "docs/internals/life-cycle.md";
    const HEADER: &str = "| event | part | where | fate | details |";

    /// The items with each distinct key, in the order in which the keys first appear.
    fn grouped<Key: PartialEq, Item>(pairs: impl Iterator<Item = (Key, Item)>) -> Vec<(Key, Vec<Item>)> {
        let mut groups: Vec<(Key, Vec<Item>)> = Vec::new();
        for (key, item) in pairs {
            match groups.iter_mut().find(|(known, _)| *known == key) {
                Some((_, items)) => items.push(item),
                None => groups.push((key, vec![item])),
            }
        }
        groups
    }

    /// Parts with the same outcome on the same placements share a row.
    fn rows(event: LifeEvent) -> Vec<String> {
        let cells = Part::ALL.iter().flat_map(|part| {
            let outcomes = Placement::ALL.iter().map(|placement| (event.outcome(*part, *placement), placement.name()));
            grouped(outcomes).into_iter().map(|cell| (cell, part.name()))
        });
        let mut rows = Vec::new();
        for ((Outcome { fate, reason }, placements), parts) in grouped(cells) {
            let title = if rows.is_empty() { format!("**{}** ", event.name()) } else { String::new() };
            let is_everywhere = placements.len() == Placement::ALL.len();
            let placements = if is_everywhere { "all".to_owned() } else { placements.join(", ") };
            rows.push(format!("| {title}| {} | {placements} | {} | {reason} |", parts.join(", "), fate.name()));
        }
        rows
    }

    #[test]
    fn the_manual_shows_the_inventory() {
        let rows: Vec<String> = LifeEvent::ALL.iter().copied().flat_map(rows).collect();
        let table = format!("{HEADER}\n| --- | --- | --- | --- | --- |\n{}", rows.join("\n"));
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(PAGE);
        let page = fs::read_to_string(&path).unwrap();
        let begin = page.find(HEADER).expect("the page has the table");
        let end = begin + page[begin..].find("\n\n").expect("a paragraph follows the table");
        if std::env::var_os("RAFTCTL_REGENERATE").is_some() {
            fs::write(&path, [&page[..begin], &table, &page[end..]].concat()).unwrap();
        } else if page[begin..end] != table {
            panic!("{PAGE} is outdated: RAFTCTL_REGENERATE=1 cargo test -p raftctl-cluster inventory\n{table}");
        }
    }
}
