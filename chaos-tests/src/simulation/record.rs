//! Records the observations of clients and replicas for the checkers. Times are simulated
//! microseconds.
//!
//! Diverging replicas and two owners in one term are detected here, as soon as they occur.

use parking_lot::Mutex;
use sojourn_cluster::{GroupId, NodeId, Position};
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    Append { list: u64, id: u64 },
    Read { list: u64 },
}

impl Request {
    pub fn list(self) -> u64 {
        match self {
            Request::Append { list, .. } | Request::Read { list } => list,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The append was committed at this log position.
    Appended(Position),
    /// The result of a linearizable read.
    List(Vec<u64>),
    /// The request may have been applied.
    Unknown,
    /// The request was definitely not applied.
    Refused,
}

#[derive(Clone, Debug)]
pub struct Call {
    pub group: GroupId,
    /// The node that was called.
    pub node: NodeId,
    pub request: Request,
    /// When the call started.
    pub begun: u64,
    /// The response and its time, or `None` if the call never returned.
    pub answer: Option<(u64, Answer)>,
}

#[derive(Default)]
struct RecordState {
    calls: Vec<Call>,
    /// The hash at each log index, from the first replica that applied it.
    chains: BTreeMap<(GroupId, u64), (NodeId, Position, u64)>,
    owners: BTreeMap<(GroupId, u64), NodeId>,
    closed: Vec<(NodeId, GroupId, String)>,
    broken: Vec<String>,
}

/// The observations of one simulation.
#[derive(Default)]
pub struct Record {
    books: Mutex<RecordState>,
}

impl Record {
    /// Records the start of a call, and returns its number.
    pub fn begin(&self, group: GroupId, node: NodeId, request: Request, now: u64) -> usize {
        let mut books = self.books.lock();
        books.calls.push(Call { group, node, request, begun: now, answer: None });
        books.calls.len() - 1
    }

    /// Records a call's response.
    pub fn end(&self, call: usize, now: u64, answer: Answer) {
        if let Some(call) = self.books.lock().calls.get_mut(call) {
            call.answer = Some((now, answer));
        }
    }

    /// Whether a call has returned.
    pub fn has_returned(&self, call: usize) -> bool {
        let books = self.books.lock();
        books.calls.get(call).is_none_or(|call| call.answer.is_some())
    }

    /// Checks that all replicas have the same position and hash after applying an entry.
    pub fn check_applied(&self, node: NodeId, group: GroupId, at: Position, chain: u64) {
        let mut books = self.books.lock();
        let (first, there, theirs) =
            *books.chains.entry((group, at.index)).or_insert((node, at, chain));
        if (there, theirs) != (at, chain) {
            books.broken.push(format!(
                "same prefix, same hash: at entry {} of {group} node {first} has {there} and {theirs:016x}, node {node} \
                 has {at} and {chain:016x}",
                at.index
            ));
        }
    }

    /// Checks that no other node has owned the group in this term.
    pub fn check_sole_owner(&self, node: NodeId, group: GroupId, term: u64) {
        let mut books = self.books.lock();
        let owner = *books.owners.entry((group, term)).or_insert(node);
        if owner != node {
            books.broken.push(format!(
                "one owner per term: in term {term} of {group} both node {owner} and node {node} are"
            ));
        }
    }

    /// Records that a replica has closed itself.
    pub fn record_closure(&self, node: NodeId, group: GroupId, reason: &str) {
        let closed = (node, group, reason.to_owned());
        self.books.lock().closed.push(closed);
    }

    /// The replicas that have closed since the last call.
    pub fn take_closed(&self) -> Vec<(NodeId, GroupId, String)> {
        std::mem::take(&mut self.books.lock().closed)
    }

    /// Records a safety violation.
    pub fn fail(&self, what: String) {
        self.books.lock().broken.push(what);
    }

    /// The safety violations so far.
    pub fn violations(&self) -> Vec<String> {
        self.books.lock().broken.clone()
    }

    pub fn calls(&self) -> Vec<Call> {
        self.books.lock().calls.clone()
    }

    /// A hash of the observations, which must be equal for two runs of one seed.
    pub fn digest(&self) -> u64 {
        let books = self.books.lock();
        let mut hash = 0;
        let mut add = |n: u64| hash = xxh3_64_with_seed(&n.to_le_bytes(), hash);
        for call in &books.calls {
            [call.begun, call.group.0, call.node].into_iter().for_each(&mut add);
            if let Some((at, answer)) = &call.answer {
                add(*at);
                match answer {
                    Answer::Appended(at) => {
                        [2, at.term, at.node, at.index].into_iter().for_each(&mut add)
                    }
                    Answer::List(ids) => ids.iter().for_each(|id| add(*id)),
                    Answer::Unknown => add(3),
                    Answer::Refused => add(4),
                }
            }
        }
        for ((group, index), (_, at, chain)) in &books.chains {
            [group.0, *index, at.term, *chain].into_iter().for_each(&mut add);
        }
        hash
    }
}
