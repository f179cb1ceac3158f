//! Writes the commands in advice so that they act on the cluster that the advice is about.
//!
//! A command that names no cluster acts on the one that `selection` chooses. If the advice is about another cluster,
//! its commands get flags that name that one. Otherwise they stay short.

use std::sync::{Arc, Mutex, PoisonError};

use raftctl_diagnostic::advice::{CommandLine, Wording, raftctl};

use crate::base::facts::Place;

/// What a command needs so that it acts on a certain cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Missing {
    Flags(String),
    /// The command only works on the machines of the nodes.
    Machine,
}

type Naming = dyn Fn(Place) -> Option<Missing> + Send + Sync;

/// Adds the name of the cluster to commands in advice. Contexts that are made from one another share this.
#[derive(Clone)]
pub struct Lines {
    /// Returns where a command works, such as `cluster up`.
    place_of: fn(&str) -> Place,
    naming: Arc<Mutex<Option<Arc<Naming>>>>,
}

impl Lines {
    pub fn new(place_of: fn(&str) -> Place) -> Lines {
        Lines { place_of, naming: Arc::default() }
    }

    /// Sets the cluster that advice is about from now on. `missing` returns what a command that works in a place needs
    /// to act on this cluster.
    pub fn mean(&self, missing: impl Fn(Place) -> Option<Missing> + Send + Sync + 'static) {
        *self.naming.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(missing));
    }

    pub fn wording(&self) -> Wording {
        let lines = self.clone();
        Wording::new(move |line| match lines.missing(line) {
            None => line.to_string(),
            Some(Missing::Machine) => format!("{line} (on the nodes' own machines)"),
            Some(Missing::Flags(flags)) => raftctl(line.command.clone()).with(flags).with(&line.arguments).to_string(),
        })
    }

    /// What this command needs to act on the cluster that advice is about.
    pub fn missing(&self, line: &CommandLine) -> Option<Missing> {
        let place = (self.place_of)(&line.command);
        let naming = self.naming.lock().unwrap_or_else(PoisonError::into_inner).clone();
        naming.filter(|_| place != Place::Elsewhere && !names_cluster(line))?(place)
    }
}

/// Whether the command names a cluster or node itself, or only shows help.
fn names_cluster(line: &CommandLine) -> bool {
    let mut words = line.arguments.split(' ');
    let has_option = words.clone().any(|word| {
        let option = word.split('=').next().unwrap_or(word);
        ["--cluster", "--endpoint", "--help", "--data-dir"].contains(&option)
    });
    // These commands take the name as an argument.
    let takes_name = matches!(&*line.command, "cluster down" | "cluster status");
    has_option || takes_name && words.next().is_some_and(|word| !word.is_empty() && !word.starts_with('-'))
}

#[cfg(test)]
mod tests {
    use raftctl_diagnostic::Code;

    use super::*;

    fn lines() -> Lines {
        Lines::new(|command| match command {
            "cluster up" | "explain" => Place::Elsewhere,
            command if command.starts_with("cluster") => Place::Nodes,
            _ => Place::Cluster,
        })
    }

    #[test]
    fn advice_names_the_cluster_only_where_a_command_needs_it() {
        let lines = lines();
        lines.mean(|_| Some(Missing::Flags("--cluster shop".to_owned())));
        for (line, written) in [
            (raftctl("cluster start"), "raftctl cluster start --cluster shop"),
            (raftctl("cluster start").with("n1 n2"), "raftctl cluster start --cluster shop n1 n2"),
            (raftctl("status").with("--wait healthy"), "raftctl status --cluster shop --wait healthy"),
            (raftctl("status").with("--cluster web --check"), "raftctl status --cluster web --check"),
            (raftctl("cluster down").with("web --purge"), "raftctl cluster down web --purge"),
            (raftctl("cluster down").with("--purge"), "raftctl cluster down --cluster shop --purge"),
            (raftctl("cert issue").with("--help"), "raftctl cert issue --help"),
            (raftctl("cluster up").with("--fresh"), "raftctl cluster up --fresh"),
            (raftctl("explain").with(Code::UnknownCluster), "raftctl explain E0201"),
        ] {
            assert_eq!(lines.wording().of(line), written);
        }
    }

    #[test]
    fn advice_about_nodes_of_other_machines_says_so() {
        let lines = lines();
        let advice = || ("check its log: ", raftctl("cluster logs").with("n3"), "; ", raftctl("status"));
        assert_eq!(lines.wording().of(advice()), "check its log: raftctl cluster logs n3; raftctl status");
        lines.mean(|place| match place {
            Place::Nodes => Some(Missing::Machine),
            _ => Some(Missing::Flags("--endpoint h:1 --identity ops".to_owned())),
        });
        assert_eq!(
            lines.wording().of(advice()),
            "check its log: raftctl cluster logs n3 (on the nodes' own machines); \
             raftctl status --endpoint h:1 --identity ops"
        );
    }
}
