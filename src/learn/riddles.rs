//! Riddles: each has a cluster that breaks one rule, the symptoms that its users notice, and reasons why other
//! answers are wrong.
//!
//! Each riddle is a shipped script, run without the rule. The player gets only the files of the nodes.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use raftctl_raft::Rule;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A riddle.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Riddle {
    pub title: String,
    /// Difficulty from 1, where one line of a node shows the answer, to 3.
    pub level: u8,
    pub symptom: String,
    pub hints: [String; 2],
    /// The rule that the cluster breaks.
    #[serde(deserialize_with = "rule", serialize_with = "id")]
    pub rule: Rule,
    /// Name of the script.
    pub script: String,
    pub solution: String,
    /// Other rules that the player may suspect, each with the evidence that the nodes followed it.
    pub tempting: BTreeMap<String, String>,
}

/// All riddles, in the order in which players solve them.
pub static RIDDLES: LazyLock<Vec<Riddle>> =
    LazyLock::new(|| serde_yaml::from_str(include_str!("riddles.yaml")).expect("the riddles are as the type says"));

fn rule<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Rule, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
}

fn id<S: Serializer>(rule: &Rule, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(rule.id())
}
