//! The IDs that chain a customer's decisions together.

use sojourn_journey::data::id_text::IdText;
use sojourn_proto::stored;

/// The id of a decision, unique forever.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DecisionId {
    /// The term of the leader that decided.
    pub term: u64,
    pub node: u64,
    /// When the leadership began, in microseconds. Unique on each node.
    pub epoch: u64,
    /// A sequence number within the leadership.
    pub counter: u64,
}

impl std::fmt::Display for DecisionId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let DecisionId { term, node, epoch, counter } = self;
        let mut text = IdText::default();
        for part in [term, node, epoch] {
            text.push_hex(*part, 1).push_separator(b'.');
        }
        f.write_str(text.push_hex(*counter, 1).as_str())
    }
}

impl From<stored::DecisionId> for DecisionId {
    fn from(id: stored::DecisionId) -> Self {
        DecisionId { term: id.term, node: id.node, epoch: id.epoch, counter: id.counter }
    }
}

impl From<DecisionId> for stored::DecisionId {
    fn from(id: DecisionId) -> Self {
        stored::DecisionId { term: id.term, node: id.node, epoch: id.epoch, counter: id.counter }
    }
}
