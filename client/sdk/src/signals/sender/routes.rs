//! Maps each shard to a link. The table is rebuilt when links open or close, or when owners change.

use crate::connection::nodes::Address;
use crate::connection::topology::{View, slice};
use std::collections::BTreeMap;

/// Identifies a link. A sender never reuses an ID.
pub(crate) type LinkId = u32;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Routes {
    /// Each shard's link. There is one entry if the topology is unknown, and none while no link is
    /// open.
    by_shard: Vec<LinkId>,
    /// The open links, sorted.
    open: Vec<LinkId>,
}

impl Routes {
    /// Routes each shard to its owner if that link is open. Other shards are spread over the open
    /// links, whose nodes forward the signals.
    pub fn new(view: &View, open: &BTreeMap<LinkId, Address>) -> Routes {
        let links: Vec<LinkId> = open.keys().copied().collect();
        let to = |shard: usize| {
            let owner = view.owner_of(shard);
            let straight = open.iter().find(|(_, address)| Some(*address) == owner);
            straight.map_or_else(|| links[shard % links.len()], |(link, _)| *link)
        };
        let shards = if links.is_empty() { 0 } else { view.shards().max(1) };
        Routes { by_shard: (0..shards).map(to).collect(), open: links }
    }

    /// A customer's link, other than `avoid` if possible.
    pub fn link(&self, customer: u64, avoid: Option<LinkId>) -> Option<LinkId> {
        let shard = slice(customer, self.by_shard.len());
        let link = *self.by_shard.get(shard)?;
        if avoid != Some(link) {
            return Some(link);
        }
        let others: Vec<LinkId> = self.open.iter().copied().filter(|l| *l != link).collect();
        match others.len() {
            0 => Some(link),
            count => others.get(shard % count).copied(),
        }
    }

    /// Whether a signal could go to another link.
    pub fn has_several_links(&self) -> bool {
        self.open.len() > 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::connection::nodes::normalise_address;
    use sojourn_proto::v1;

    fn view(owners: &[u64]) -> View {
        let node = |id: u64| v1::NodeInfo { id, grpc: format!("n{id}:1"), ..Default::default() };
        View::of_wire(&v1::Topology {
            shards: u32::try_from(owners.len()).unwrap_or_default(),
            owners: owners.to_vec(),
            nodes: vec![node(1), node(2), node(3)],
            ..Default::default()
        })
    }

    fn open_links(nodes: &[u64]) -> BTreeMap<LinkId, Address> {
        let link = |id: &u64| {
            (LinkId::try_from(*id).unwrap_or_default(), normalise_address(&format!("n{id}:1")))
        };
        nodes.iter().map(link).collect()
    }

    #[test]
    fn a_shard_uses_its_owners_link_or_else_any_open_link() {
        // The owners, the open links, and the expected link for each quarter of the hashes.
        type Case<'a> = (&'a [u64], &'a [u64], [Option<LinkId>; 4]);
        let cases: [Case<'_>; 6] = [
            (&[1, 2, 3, 1], &[1, 2, 3], [Some(1), Some(2), Some(3), Some(1)]),
            (&[1, 2, 3, 1], &[2, 3], [Some(2), Some(2), Some(3), Some(3)]),
            (&[1, 0, 0, 1], &[1, 2], [Some(1), Some(2), Some(1), Some(1)]),
            (&[1, 2, 3, 1], &[3], [Some(3); 4]),
            (&[], &[2, 3], [Some(2); 4]),
            (&[1, 2, 3, 1], &[], [None; 4]),
        ];
        for (owners, links, expected) in cases {
            let routes = Routes::new(&view(owners), &open_links(links));
            let found = [0_u64, 1, 2, 3].map(|quarter| routes.link(quarter << 62, None));
            assert_eq!(found, expected, "{owners:?} {links:?}");
        }
    }

    #[test]
    fn an_avoided_link_is_used_only_when_no_other_is_open() {
        let two = Routes::new(&view(&[1, 2]), &open_links(&[1, 2]));
        assert_eq!((two.link(0, Some(1)), two.link(0, Some(2))), (Some(2), Some(1)));
        let one = Routes::new(&view(&[1, 2]), &open_links(&[1]));
        assert_eq!(one.link(0, Some(1)), Some(1));
        assert!(two.has_several_links() && !one.has_several_links());
    }
}
