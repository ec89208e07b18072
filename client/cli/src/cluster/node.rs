//! Identifies a node on the command line, by ID or by name.

use crate::exit::CliError;
use sojourn_proto::v1::NodeStatus;
use sojourn_sdk::Client;

/// A node given on the command line. A number is always an ID, even if a node has it as its name.
#[derive(Clone, Debug)]
pub(super) enum NodeRef {
    Id(u64),
    Name(String),
}

impl NodeRef {
    pub(super) fn parse(text: &str) -> Result<NodeRef, String> {
        match text.parse::<u64>() {
            Ok(id @ 1..) => Ok(NodeRef::Id(id)),
            Err(_) if !text.is_empty() => Ok(NodeRef::Name(text.to_owned())),
            _ => Err("expected a node's name or ID, as shown by `cluster nodes`".to_owned()),
        }
    }

    pub(super) async fn resolve_id(&self, client: &Client) -> Result<u64, CliError> {
        match self {
            NodeRef::Id(id) => Ok(*id),
            NodeRef::Name(name) => {
                let status = client.cluster_status().await.map_err(CliError::from_query)?;
                find_id_by_name(&status.nodes, name).map_err(CliError::usage)
            }
        }
    }
}

/// Looks up a node's ID by name. The name can be ambiguous: a node that has lost its disk shares it
/// with its replacement until it is removed.
fn find_id_by_name(nodes: &[NodeStatus], name: &str) -> Result<u64, String> {
    let all = nodes.iter().filter_map(|node| node.info.as_ref());
    let ids = Vec::from_iter(all.filter(|node| node.name == name).map(|node| node.id));
    match ids[..] {
        [id] => Ok(id),
        [] => Err(format!("no node is named {name:?}; list them with `sojourn cluster nodes`")),
        _ => Err(format!(
            "several nodes are named {name:?}; use one of the IDs {ids:?}, as shown by `sojourn cluster nodes`"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_proto::v1::NodeInfo;

    #[test]
    fn looking_up_a_node_by_name_fails_if_the_name_is_ambiguous_or_unknown() {
        let nodes =
            [(1, "machine-1"), (4, "machine-1"), (5, "machine-4")].map(|(id, name)| NodeStatus {
                info: Some(NodeInfo { id, name: name.to_owned(), ..Default::default() }),
                ..Default::default()
            });
        assert_eq!(find_id_by_name(&nodes, "machine-4"), Ok(5));
        assert!(find_id_by_name(&nodes, "machine-1").unwrap_err().contains("[1, 4]"));
        assert!(find_id_by_name(&nodes, "machine").is_err());
    }
}
