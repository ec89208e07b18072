//! **Acknowledged signals are never lost or reordered.** Each occurs exactly once in its customer's
//! timeline, before any signal that was sent after its acknowledgement. Signals that one client
//! pipelines keep their order if their first attempts succeed.

use crate::history::{Answer, Attempt, FinalState, History};
use std::collections::BTreeMap;

/// A signal and its index in the timeline.
struct OrderedSignal<'a> {
    id: &'a str,
    place: usize,
    /// When it was first sent.
    begun: u64,
    /// When it was first acknowledged.
    ended: u64,
}

/// A signal's sequence number in its client, its index in the timeline and its ID.
type EnqueuedSignal<'a> = (u64, usize, &'a str);

pub fn check(history: &History, finals: &FinalState) -> Vec<String> {
    let mut broken = Vec::new();
    let places = finals.signal_indexes();
    let signals = history.by_signal();
    let mut placed: BTreeMap<usize, Vec<OrderedSignal<'_>>> = BTreeMap::new();
    let mut queues: BTreeMap<(usize, usize), Vec<EnqueuedSignal<'_>>> = BTreeMap::new();
    for ((customer, id), attempts) in &signals {
        let given = |a: &&&Attempt| a.answer.stored_receipt().is_some();
        let first = attempts.iter().filter(given).min_by_key(|a| a.ended);
        let there = places.get(&(*customer, *id)).map_or(&[][..], Vec::as_slice);
        let [place] = there else {
            if let Some(first) = first {
                broken.push(format!(
                    "never lost: signal {id} of {} was acknowledged to client {} at {} µs and is there {} times: {:?}",
                    history.name(*customer),
                    first.client,
                    first.ended,
                    there.len(),
                    first.answer
                ));
            }
            continue;
        };

        let begun = attempts.iter().map(|a| a.begun).min().unwrap_or_default();
        placed.entry(*customer).or_default().push(OrderedSignal {
            id,
            place: *place,
            begun,
            // An unacknowledged signal may be applied at any later time.
            ended: first.map_or(u64::MAX, |a| a.ended),
        });
        if let Some(own) = attempts.first()
            && matches!(own.answer, Answer::Receipt(_))
            && attempts.iter().skip(1).all(|a| a.begun > own.ended)
        {
            let queue = queues.entry((*customer, own.client)).or_default();
            queue.push((own.number, *place, id));
        }
    }

    for (customer, mut placed) in placed {
        placed.sort_by_key(|p| p.place);
        let mut earliest: Option<&OrderedSignal<'_>> = None;
        for one in placed.iter().rev() {
            if let Some(later) = earliest
                && later.ended < one.begun
            {
                broken.push(format!(
                    "in order: signal {} of {} was acknowledged at {} µs, before {} was sent at {} µs, and comes after it",
                    later.id,
                    history.name(customer),
                    later.ended,
                    one.id,
                    one.begun
                ));
            }
            if earliest.is_none_or(|e| one.ended < e.ended) {
                earliest = Some(one);
            }
        }
    }

    for ((customer, client), mut queue) in queues {
        queue.sort_unstable();
        for pair in queue.windows(2) {
            if let [(_, before, first), (_, after, second)] = pair
                && before >= after
            {
                broken.push(format!(
                    "in order: client {client} was given signal {first} of {} before {second}, and it comes after it",
                    history.name(customer)
                ));
            }
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::super::made::*;
    use super::*;

    #[test]
    fn detects_lost_repeated_and_reordered_signals() {
        let two = || vec![send_attempt("a", 0, Some(10)), send_attempt("b", 20, Some(30))];
        let together = || vec![send_attempt("a", 0, Some(30)), send_attempt("b", 1, Some(30))];
        for (what, attempts, records, wanted) in [
            ("all there", two(), vec!["a", "b"], 0),
            ("one is lost", two(), vec!["a"], 1),
            ("one is doubled", two(), vec!["a", "b", "b"], 1),
            // This violates both real-time order and the client's order.
            ("in the wrong order", two(), vec!["b", "a"], 2),
            ("handed over together", together(), vec!["a", "b"], 0),
            ("together, in the wrong order", together(), vec!["b", "a"], 1),
            (
                "one that is unknown comes later",
                vec![send_attempt("a", 0, None), send_attempt("b", 20, Some(30))],
                vec!["b", "a"],
                0,
            ),
            (
                "one that is unknown does not come",
                vec![send_attempt("a", 0, None), send_attempt("b", 20, Some(30))],
                vec!["b"],
                0,
            ),
        ] {
            let found = check(&history(attempts), &finals(&records));
            assert_eq!(found.len(), wanted, "{what}: {found:?}");
        }
    }
}
