//! Nodes whose replacement was cancelled.

use crate::membership::auto_rebalance::Spared;
use sojourn_engine::catalog::ClusterState;
use sojourn_proto::{stored, v1};
use std::collections::BTreeSet;

#[test]
fn a_node_whose_replacement_was_cancelled_is_left_alone_until_it_is_reached_again() {
    let change = |id: &str| stored::ClusterChange {
        id: id.to_owned(),
        state: v1::ChangeState::Cancelled as u32,
        wishes: vec![v1::Wish {
            wish: Some(v1::wish::Wish::Remove(3)),
        }],
        ..Default::default()
    };
    let mut cluster = ClusterState {
        change: Some(change("a")),
        ..Default::default()
    };
    let (away, none) = (BTreeSet::from([3]), BTreeSet::new());
    let mut spared = Spared::default();
    for (away, expected) in [(&away, true), (&away, true), (&none, false), (&away, false)] {
        spared.look(&cluster, away);
        assert_eq!(spared.nodes.contains(&3), expected);
    }
    // and once more
    cluster.change = Some(change("b"));
    spared.look(&cluster, &away);
    assert!(spared.nodes.contains(&3));
}
