//! **Reads are linearizable.** A list's appends and reads have a total order that agrees with every
//! response, and with real time: a call that returned before another started comes first.
//!
//! The final list orders the appends, and every read must return a prefix of it. A read of `n` IDs
//! therefore lies between the appends at indexes `n - 1` and `n`. Each call lasts until its
//! response, or forever if it has none. The order exists exactly when no pair of these intervals
//! contradicts it (Herlihy and Wing, *Linearizability*, 1990).

use super::first_indexes_and_counts;
use crate::simulation::judge::FinalLists;
use crate::simulation::record::{Answer, Call, Request};
use sojourn_cluster::GroupId;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A call and its position in the total order.
#[derive(Clone)]
pub(super) struct OrderedCall {
    pub begun: u64,
    pub ended: u64,
    /// `2 * i + 1` for the append at index `i`, and `2 * n` for a read of `n` IDs.
    pub place: usize,
    pub what: String,
}

/// Finds where the total order contradicts real time. In each pair `(a, b)`, `a` returned before
/// `b` started, yet `b` is ordered first.
pub(super) fn out_of_order_pairs(
    mut placed: Vec<OrderedCall>,
) -> Vec<(Rc<OrderedCall>, Rc<OrderedCall>)> {
    placed.sort_by_key(|p| (p.place, p.begun));
    let mut wrong = Vec::new();
    let mut first_end: Option<Rc<OrderedCall>> = None;
    for later in placed.into_iter().rev().map(Rc::new) {
        if let Some(first) = &first_end
            && first.place > later.place
            && first.ended < later.begun
        {
            wrong.push((first.clone(), later.clone()));
        }
        if first_end.as_ref().is_none_or(|first| later.ended < first.ended) {
            first_end = Some(later);
        }
    }
    wrong
}

pub fn check(calls: &[Call], finals: &FinalLists) -> Vec<String> {
    let mut broken = Vec::new();
    let mut lists: BTreeMap<(GroupId, u64), Vec<&Call>> = BTreeMap::new();
    for call in calls {
        lists.entry((call.group, call.request.list())).or_default().push(call);
    }

    for ((group, list), calls) in lists {
        let empty = Vec::new();
        let ids = finals.get(&group).and_then(|lists| lists.get(&list)).unwrap_or(&empty);
        let places = first_indexes_and_counts(ids);
        let mut placed = Vec::new();
        for call in calls {
            match (call.request, &call.answer) {
                (Request::Append { id, .. }, answer) => {
                    let Some((place, _)) = places.get(&id) else {
                        continue;
                    };
                    let ended = match answer {
                        Some((at, Answer::Appended(_))) => *at,
                        _ => u64::MAX,
                    };
                    placed.push(OrderedCall {
                        begun: call.begun,
                        ended,
                        place: 2 * place + 1,
                        what: format!("append of {id} by node {}", call.node),
                    });
                }
                (Request::Read { .. }, Some((at, Answer::List(seen)))) => {
                    if !ids.starts_with(seen) {
                        broken.push(format!(
                            "linearizable: a read of list {list} of {group} by node {} at {at} µs shows {} ids that are no \
                             beginning of the {} there are",
                            call.node,
                            seen.len(),
                            ids.len()
                        ));
                        continue;
                    }
                    placed.push(OrderedCall {
                        begun: call.begun,
                        ended: *at,
                        place: 2 * seen.len(),
                        what: format!("read of {} ids by node {}", seen.len(), call.node),
                    });
                }
                (Request::Read { .. }, _) => {}
            }
        }

        for (first, later) in out_of_order_pairs(placed) {
            broken.push(format!(
                "linearizable: list {list} of {group}: {} began at {} µs, after {} had ended at {} µs, and comes before it",
                later.what, later.begun, first.what, first.ended
            ));
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_cluster::Position;

    const GROUP: GroupId = GroupId(1);

    fn call(request: Request, begun: u64, answer: Option<(u64, Answer)>) -> Call {
        Call { group: GROUP, node: 1, request, begun, answer }
    }

    fn append(id: u64, begun: u64, ended: Option<u64>) -> Call {
        let position = Position { term: 1, node: 1, index: id };
        let answer = ended.map(|at| (at, Answer::Appended(position)));
        call(Request::Append { list: 0, id }, begun, answer)
    }

    fn read(ids: &[u64], begun: u64, ended: u64) -> Call {
        let answer = Some((ended, Answer::List(ids.to_vec())));
        call(Request::Read { list: 0 }, begun, answer)
    }

    #[test]
    fn detects_violations_of_real_time_order() {
        let finals = FinalLists::from([(GROUP, BTreeMap::from([(0, vec![1, 2, 3])]))]);
        for (what, calls, broken) in [
            (
                "one after the other",
                vec![append(1, 0, Some(10)), read(&[1], 20, 30), append(2, 40, Some(50))],
                0,
            ),
            ("a read that misses an append", vec![append(1, 0, Some(10)), read(&[], 20, 30)], 1),
            ("a read beside an append", vec![append(1, 0, Some(10)), read(&[], 5, 30)], 0),
            ("a read from the future", vec![read(&[1], 0, 10), append(1, 20, Some(30))], 1),
            ("an unknown append that came later", vec![append(1, 0, None), read(&[], 20, 30)], 0),
            ("two reads backwards", vec![read(&[1, 2], 0, 10), read(&[1], 20, 30)], 1),
            (
                "two appends in the wrong order",
                vec![append(2, 0, Some(10)), append(1, 20, Some(30))],
                1,
            ),
            ("what was never there", vec![read(&[7], 0, 10)], 1),
        ] {
            let found = check(&calls, &finals);
            assert_eq!(found.len(), broken, "{what}: {found:?}");
        }
    }
}
