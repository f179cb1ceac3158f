//! The outcome of a command for each node of a local cluster, as a document for scripts. Users see the notes that the
//! command prints while it works.

use raftctl_diagnostic::Failure;

use crate::Context;
use crate::terminal::output::object;
use crate::terminal::plan::Finding;

/// The outcome for one node.
pub struct NodeOutcome {
    name: String,
    /// A word for scripts, such as `started`, or `running` for a node that was already running.
    outcome: &'static str,
}

impl NodeOutcome {
    pub fn new(name: &str, outcome: &'static str) -> NodeOutcome {
        NodeOutcome { name: name.to_owned(), outcome }
    }
}

/// Prints the document, unless the output format is a table.
pub fn print(context: &Context, cluster: &str, nodes: Vec<NodeOutcome>) -> Result<(), Failure> {
    print_all(context, vec![(cluster.to_owned(), nodes)])
}

/// `print` for several clusters.
pub fn print_all(context: &Context, clusters: Vec<(String, Vec<NodeOutcome>)>) -> Result<(), Failure> {
    print_with_warnings(context, clusters, Vec::new())
}

pub fn print_with_warnings(
    context: &Context,
    clusters: Vec<(String, Vec<NodeOutcome>)>,
    warnings: Vec<Finding>,
) -> Result<(), Failure> {
    if context.printer.is_table() {
        return Ok(());
    }
    let node_documents = |(cluster, nodes): (String, Vec<NodeOutcome>)| {
        nodes.into_iter().map(move |NodeOutcome { name, outcome }| object! { cluster: cluster.clone(), name, outcome })
    };
    let nodes = clusters.into_iter().flat_map(node_documents).collect::<Vec<_>>();
    context.printer.document("raftctl.cluster-nodes/v1", &object! { nodes, warnings })
}
