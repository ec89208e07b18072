//! The limits of this crate that fill up, and how their usage is measured.

use crate::limits;
use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::health::capacity::{Capacity, Usage};

pub(crate) const ALL: &[Capacity] = &[
    Capacity {
        name: "journeys",
        limit: limits::JOURNEYS,
        unit: "journeys",
        advice: "deleted journeys count too, so reuse their names or use another workspace",
        usage: Usage::Workspace(journeys),
    },
    Capacity {
        name: "broadcasts",
        limit: limits::BROADCASTS,
        unit: "broadcasts",
        advice: "finished broadcasts count too, so use another workspace",
        usage: Usage::Workspace(|state, space| state.broadcasts.of(space).count()),
    },
    Capacity {
        name: "drafts",
        limit: limits::DRAFTS,
        unit: "journey drafts",
        advice: "delete journey drafts that you no longer need",
        usage: Usage::Workspace(|state, space| state.drafts.of(space).count()),
    },
    Capacity {
        name: "draft_bytes",
        limit: limits::DRAFTS_BYTES,
        unit: "bytes of journey drafts",
        advice: "delete journey drafts that you no longer need",
        usage: Usage::Cluster(|state| state.drafts.bytes()),
    },
];

fn journeys(state: &CatalogState, space: &str) -> usize {
    let from = state.journeys.range((space.to_owned(), String::new())..);
    from.take_while(|((workspace, _), _)| workspace == space).count()
}
