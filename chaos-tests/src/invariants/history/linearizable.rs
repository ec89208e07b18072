//! **Reads are linearizable.** Each customer's signals and reads have a total order that agrees
//! with every response, and with real time: a call that returned before another started comes
//! first.
//!
//! The timeline orders the signals. Both entries and reads give the execution's run and event
//! count, so it is enough to compare those, as in [`crate::invariants::simulation::linearizable`].
//! Timers and action results are not client calls, and have no interval. A read's log position must
//! also not precede that of a receipt issued before the read started.

use crate::history::{ExecutionRead, FinalState, History, execution_state_after};
use std::collections::BTreeMap;

/// A call and its position in the total order.
struct OrderedCall {
    begun: u64,
    ended: u64,
    /// The execution's progress, and whether this is a read. A read sorts after the signal whose
    /// result it saw.
    place: (ExecutionRead, bool),
    /// The log index of the signal's decision, or of the read.
    index: Option<u64>,
    what: String,
}

pub fn check(history: &History, finals: &FinalState) -> Vec<String> {
    let mut broken = Vec::new();
    let mut customers: BTreeMap<usize, Vec<OrderedCall>> = BTreeMap::new();
    let places = finals.signal_indexes();
    for ((customer, id), attempts) in history.by_signal() {
        let at = places.get(&(customer, id)).and_then(|at| at.first());
        let entry = at.and_then(|at| finals.timeline_of(customer).get(*at));
        // `never_lost` reports missing signals.
        let Some((entry, place)) = entry.and_then(|e| Some((e, execution_state_after(e)?))) else {
            continue;
        };
        let ended =
            attempts.iter().filter(|a| a.answer.stored_receipt().is_some()).map(|a| a.ended).min();
        customers.entry(customer).or_default().push(OrderedCall {
            begun: attempts.iter().map(|a| a.begun).min().unwrap_or_default(),
            ended: ended.unwrap_or(u64::MAX),
            place: (place, false),
            index: entry.position.map(|p| p.index),
            what: format!("signal {id}"),
        });
    }

    for look in &history.reads {
        if let Ok((place, index)) = &look.saw {
            customers.entry(look.customer).or_default().push(OrderedCall {
                begun: look.begun,
                ended: look.ended,
                place: (*place, true),
                // A read of an unknown customer has no log position.
                index: (*index > 0).then_some(*index),
                what: format!("a read by client {} of {place:?}", look.client),
            });
        }
    }

    for (customer, mut placed) in customers {
        let name = history.name(customer);
        // A call is out of order if it started after one of its successors had returned.
        placed.sort_by_key(|p| (p.place, p.begun));
        let wrong = |p: &OrderedCall, first: &OrderedCall| first.place > p.place;
        broken.extend(out_of_order_pairs(&placed, wrong).map(|(later, first)| {
            format!(
                "linearizable: of {name}: {} began at {} µs, after {} had ended at {} µs, and comes before it",
                later.what, later.begun, first.what, first.ended
            )
        }));

        placed.retain(|p| p.index.is_some());
        placed.sort_by_key(|p| (p.index, p.begun));
        let wrong = |p: &OrderedCall, first: &OrderedCall| p.place.1 && first.index > p.index;
        broken.extend(out_of_order_pairs(&placed, wrong).map(|(later, first)| {
            format!(
                "linearizable: of {name}: {} began at {} µs at position {:?}, after {} had ended at {} µs at {:?}",
                later.what, later.begun, later.index, first.what, first.ended, first.index
            )
        }));
    }
    broken
}

/// Pairs each out-of-order call with whichever of its successors returned first.
fn out_of_order_pairs<'a>(
    sorted: &'a [OrderedCall],
    wrong: impl Fn(&OrderedCall, &OrderedCall) -> bool + 'a,
) -> impl Iterator<Item = (&'a OrderedCall, &'a OrderedCall)> {
    let mut first_end: Option<&OrderedCall> = None;
    sorted.iter().rev().filter_map(move |later| {
        let first = first_end;
        if first_end.is_none_or(|first| later.ended < first.ended) {
            first_end = Some(later);
        }
        let first = first?;
        (wrong(later, first) && first.ended < later.begun).then_some((later, first))
    })
}

#[cfg(test)]
mod tests {
    use super::super::made::*;
    use super::*;
    use crate::history::{Attempt, CustomerRead};

    fn read(events: u64, begun: u64, ended: u64) -> CustomerRead {
        CustomerRead {
            customer: 0,
            client: 1,
            begun,
            ended,
            // In these fixtures, the log index equals the event count.
            saw: Ok((ExecutionRead { run: u32::from(events > 0), events }, events)),
        }
    }

    fn violations(attempts: Vec<Attempt>, looks: Vec<CustomerRead>) -> Vec<String> {
        let mut history = history(attempts);
        history.reads = looks;
        check(&history, &finals(&["a", "b"]))
    }

    #[test]
    fn detects_violations_of_real_time_order() {
        let two = || vec![send_attempt("a", 0, Some(10)), send_attempt("b", 20, Some(30))];
        for (what, looks, wanted) in [
            ("one after the other", vec![read(1, 11, 15), read(2, 31, 40)], 0),
            ("beside a signal it may show it or not", vec![read(1, 21, 40), read(2, 21, 29)], 0),
            // Both the read's result and its log position are violations.
            ("a read that misses a signal", vec![read(1, 31, 40)], 2),
            ("a read that found no one", vec![read(0, 31, 40)], 1),
            ("a read from the future", vec![read(2, 11, 15)], 1),
            ("two reads backwards", vec![read(2, 21, 24), read(1, 25, 28)], 2),
        ] {
            let found = violations(two(), looks);
            assert_eq!(found.len(), wanted, "{what}: {found:?}");
        }
        let unknown = vec![send_attempt("a", 0, Some(10)), send_attempt("b", 20, None)];
        let late = violations(unknown, vec![read(1, 31, 40), read(2, 50, 60)]);
        assert_eq!(late, Vec::<String>::new(), "one that is unknown came later");
        let mut lies = read(2, 31, 40);
        lies.saw = Ok((ExecutionRead { run: 1, events: 2 }, 1));
        let found = violations(two(), vec![lies]);
        assert_eq!(found.len(), 1, "a position that lies: {found:?}");
    }
}
