//! The secrets on a stolen node that a new CA does not replace, because they belong to other systems or to users.

use raftctl_kv::api::NodeFacts;

/// A secret that the user must replace.
pub(super) struct StolenSecret {
    /// Its name in JSON.
    pub kind: &'static str,
    /// What the thief can do with it, and the steps against that.
    pub warning: String,
}

/// The secrets that follow from the facts of the remaining members.
pub(super) fn stolen_secrets(members: &[NodeFacts]) -> Vec<StolenSecret> {
    let mut secrets = Vec::new();
    let mut add = |kind, warning| secrets.push(StolenSecret { kind, warning });
    if let Some(archive) = members.iter().find_map(|facts| facts.backup.as_ref()) {
        add(
            "backup",
            format!(
                "every node has the key and the credentials of the continuous backup in {}, so the thief can read \
                 new writes there\n\
                 1. revoke the store's credentials and create new ones, or take away the machine's access to the share\n\
                 2. create a new key, and keep the old one: (umask 077; openssl rand -hex 32 > backup-2.key)\n\
                 3. in the cluster file, set backup.key_file to it, and backup.to to a new folder\n\
                 4. apply the file to every node: with `raftctl cluster up FILE`, or as step 5 of the guide shows for \
                 containers and nodes set up by hand",
                archive.address
            ),
        );
    }
    if let Some(witness) = members.iter().find_map(|facts| facts.witness.as_ref()) {
        add(
            "witness",
            format!(
                "the thief can change the witness in {}, which can lose writes; replace the credentials for its store, \
                 or take away the machine's access to the share",
                witness.address
            ),
        );
    }
    if members.iter().any(|facts| facts.etcd_auth) {
        add("etcd_passwords", "the thief has the password hashes of all etcd users; change their passwords".to_owned());
    }
    if members.iter().any(|facts| facts.program.is_some()) {
        add("program", "replace any secrets in the command, environment, files and state of your program".to_owned());
    }
    secrets
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::{ArchiveFacts, WitnessFacts};

    use super::*;

    #[test]
    fn a_secret_is_named_if_any_member_reports_its_use() {
        let kinds =
            |members: &[NodeFacts]| stolen_secrets(members).iter().map(|secret| secret.kind).collect::<Vec<_>>();
        let mut facts = NodeFacts::default();
        assert!(kinds(&[facts.clone()]).is_empty());
        facts.backup = Some(ArchiveFacts::default());
        facts.witness = Some(WitnessFacts::default());
        facts.etcd_auth = true;
        assert_eq!(kinds(&[NodeFacts::default(), facts]), ["backup", "witness", "etcd_passwords"]);
    }
}
