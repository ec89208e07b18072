//! Names nodes in messages, as in `node 2 (machine-3)`.
//!
//! IDs are assigned in the order in which nodes join, so an ID alone can send an operator to the
//! wrong machine.

use crate::v1;
use std::borrow::Borrow;
use std::collections::BTreeMap;

/// Formats a node as `node 2 (machine-3)`, or as `node 2` if its name is empty.
pub fn node_label(id: u64, name: &str) -> String {
    format!("node {}", id_and_name(id, name))
}

fn id_and_name(id: u64, name: &str) -> String {
    if name.is_empty() { id.to_string() } else { format!("{id} ({name})") }
}

/// The names of a cluster's nodes, by ID. A node that is not among them is shown by its ID alone.
#[derive(Clone, Debug, Default)]
pub struct NodeNames(BTreeMap<u64, String>);

impl NodeNames {
    /// The names of the nodes in a status.
    pub fn from_status(status: &v1::ClusterStatus) -> NodeNames {
        status
            .nodes
            .iter()
            .filter_map(|node| node.info.as_ref())
            .map(|node| (node.id, node.name.clone()))
            .collect()
    }

    /// A node's name, which is empty if it is unknown.
    pub fn name(&self, id: u64) -> &str {
        self.0.get(&id).map_or("", String::as_str)
    }

    /// Formats one node, as in `node 2 (machine-3)`.
    pub fn node(&self, id: u64) -> String {
        node_label(id, self.name(id))
    }

    /// Formats any number of nodes, as in `nodes 1 (machine-1) and 2 (machine-3)`.
    pub fn nodes(&self, ids: impl IntoIterator<Item = impl Borrow<u64>>) -> String {
        let ids = ids.into_iter().map(|id| *id.borrow());
        let labels: Vec<String> = ids.map(|id| id_and_name(id, self.name(id))).collect();
        match labels.as_slice() {
            [] => "no nodes".to_owned(),
            [only] => format!("node {only}"),
            [others @ .., last] => format!("nodes {} and {last}", others.join(", ")),
        }
    }
}

impl FromIterator<(u64, String)> for NodeNames {
    fn from_iter<T: IntoIterator<Item = (u64, String)>>(names: T) -> NodeNames {
        NodeNames(names.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_shown_with_its_name_when_that_is_known() {
        let names = [(1, "oslo"), (2, "machine-3"), (3, "")];
        let names: NodeNames = names.map(|(id, name)| (id, name.to_owned())).into_iter().collect();

        assert_eq!(names.node(2), "node 2 (machine-3)");
        assert_eq!(names.node(3), "node 3");
        assert_eq!(names.nodes([1]), "node 1 (oslo)");
        assert_eq!(names.nodes([1, 2, 9]), "nodes 1 (oslo), 2 (machine-3) and 9");
    }
}
