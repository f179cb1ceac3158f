//! A setting with its value and the source of the value: a file and line, a flag, a variable, or the default.

use raftctl_cluster::plan::addresses;
use raftctl_cluster::spec::{KnownValue, NodeSpec, Spec, ValueOrigin};

/// A setting in the output of `config view` and `--dry-run`.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Setting {
    pub name: String,
    /// None: the setting has no value.
    pub value: Option<String>,
    /// `file`, `default`, or the name of another source.
    pub origin: String,
    /// File and line, if the value comes from a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// The variables in that line.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub variables: Vec<String>,
}

impl Setting {
    pub fn new(name: impl Into<String>, value: Option<String>, origin: impl ToString) -> Setting {
        let (name, origin) = (name.into(), origin.to_string());
        Setting { name, value, origin, place: None, variables: Vec::new() }
    }

    /// The source, for a table.
    pub fn origin(&self) -> String {
        match (&self.place, self.variables.as_slice()) {
            (None, _) => self.origin.clone(),
            (Some(place), []) => place.clone(),
            (Some(place), variables) => format!("{place} with {}", variables.join(", ")),
        }
    }

    fn found_in(mut self, origin: &ValueOrigin) -> Setting {
        if let ValueOrigin::File { file, line, variables } = origin {
            (self.place, self.variables) = (Some(format!("{file}:{line}")), variables.clone());
        }
        self
    }
}

/// Every value of a cluster file, whether set or default.
pub fn settings_of(spec: &Spec) -> Vec<Setting> {
    let setting = |KnownValue { key, mut value, origin, .. }: KnownValue| {
        let is_default = |node: &&NodeSpec| node.own.listen.is_none() && key == format!("nodes.{}.listen", node.name);
        if let Some((node, host)) =
            spec.nodes.iter().find(is_default).and_then(|node| Some((node, node.host.as_ref()?)))
        {
            value = format!("port {} of {}", addresses::port(&node.own), addresses::host_name(&host.destination));
        }
        let word = match &origin {
            ValueOrigin::File { .. } => "file".to_owned(),
            other => other.to_string(),
        };
        Setting::new(key, Some(value), word).found_in(&origin)
    };
    spec.values().into_iter().map(setting).collect()
}
