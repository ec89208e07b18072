//! **Reads of customers are linearizable.** A customer's signals and reads have a total order that
//! agrees with every response and with real time. The response "no execution is known" must precede
//! the first decision that starts one, but is not ordered against earlier signals that were only
//! stored.
//!
//! History gives the order of the decisions. Otherwise, the check works like
//! [`super::linearizable`].

use super::linearizable::{OrderedCall, out_of_order_pairs};
use crate::simulation::shards::books::{Answer, Call, FinalHistories, ObservedEvent, Request};
use std::collections::BTreeMap;

pub fn check(calls: &[Call], finals: &FinalHistories) -> Vec<String> {
    let mut broken = Vec::new();
    let mut customers: BTreeMap<_, Vec<&Call>> = BTreeMap::new();
    for call in calls.iter().filter(|c| finals.contains_key(&c.group)) {
        let who = (call.group, call.customer);
        customers.entry(who).or_default().push(call);
    }

    for ((group, who), calls) in customers {
        let customer = finals.get(&group).and_then(|all| all.get(&who));
        let lines = customer.map_or(&[][..], |customer| &customer.lines[..]);
        let places: BTreeMap<&str, usize> =
            lines.iter().map(|l| l.decision.as_str()).zip(0..).collect();

        // All attempts to send one signal count as a single operation.
        let mut signals: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
        let mut placed = Vec::new();
        let mut without = Vec::new();
        for call in calls {
            let mut shown = |at: u64, place: usize, what: &str| {
                placed.push(OrderedCall {
                    begun: call.begun,
                    ended: at,
                    place: 2 * place,
                    what: format!("{what}, by node {},", call.node),
                });
            };
            match (call.request, &call.answer) {
                (Request::Input { id }, answer) => {
                    let (begun, ended) = signals.entry(id).or_insert((u64::MAX, u64::MAX));
                    *begun = call.begun.min(*begun);
                    match answer {
                        Some((at, Answer::Receipt { .. })) => *ended = (*at).min(*ended),
                        Some((at, Answer::NoCustomer)) => without.push(OrderedCall {
                            begun: call.begun,
                            ended: *at,
                            place: 0,
                            what: format!("\"no execution is known\", by node {},", call.node),
                        }),
                        _ => {}
                    }
                }
                (Request::Read, Some((at, Answer::Seen(None)))) => {
                    shown(*at, 0, "a look that found no customer")
                }
                (Request::Read, Some((at, Answer::Seen(Some(last))))) => {
                    match places.get(last.as_str()) {
                        Some(place) => shown(*at, place + 1, &format!("a look at {last}")),
                        None => broken.push(format!(
                            "customers seen: a look at customer {who} of {group} by node {} at {at} µs shows {last}, which is \
                             not there",
                            call.node
                        )),
                    }
                }
                (Request::Read, _) => {}
            }
        }

        let first = lines.iter().position(|line| {
            line.events.iter().any(|e| matches!(e.what, ObservedEvent::Started { .. }))
        });
        for (n, line) in lines.iter().enumerate() {
            let times = line.input.and_then(|signal| signals.get(&signal));
            if let Some((begun, ended)) = times
                && let Some(place) = places.get(line.decision.as_str())
            {
                let input = OrderedCall {
                    begun: *begun,
                    ended: *ended,
                    place: 2 * place + 1,
                    what: format!("input {:?}", line.input.unwrap_or(0)),
                };
                if first.is_some_and(|first| n >= first) {
                    without.push(input.clone());
                }
                placed.push(input);
            }
        }

        let wrong = out_of_order_pairs(placed).into_iter().chain(out_of_order_pairs(without));
        for (first, later) in wrong {
            broken.push(format!(
                "customers seen: customer {who} of {group}: {} began at {} µs, after {} had ended at {} µs, and comes before it",
                later.what, later.begun, first.what, first.ended
            ));
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::simulation::testing::{
        caused_by_signal, event, finals, line, read_call, signal_call,
    };
    use crate::simulation::shards::books::ObservedDecision;

    fn receipt(decision: &str, index: u64) -> Answer {
        Answer::Receipt { decision: decision.to_owned(), index, again: false }
    }

    fn with_start_event(line: ObservedDecision) -> ObservedDecision {
        let begun = event(1, 1, ObservedEvent::Started { version: 1 });
        ObservedDecision { events: vec![begun], ..line }
    }

    #[test]
    fn a_stored_signal_does_not_imply_an_execution() {
        let there = finals([
            caused_by_signal(line(1, "a", None), 7),
            with_start_event(caused_by_signal(line(2, "b", Some("a")), 8)),
        ]);
        let remembered = signal_call(7, 0, Some((10, receipt("a", 1))));
        let begun = signal_call(8, 40, Some((50, receipt("b", 2))));
        for (at, broken) in [(20, 0), (60, 1)] {
            let none = signal_call(9, at, Some((at + 5, Answer::NoCustomer)));
            let found = check(&[remembered.clone(), begun.clone(), none], &there);
            assert_eq!(found.len(), broken, "{found:?}");
        }
    }

    #[test]
    fn detects_stale_reads() {
        let there = finals([
            with_start_event(caused_by_signal(line(1, "a", None), 7)),
            caused_by_signal(line(2, "b", Some("a")), 8),
        ]);
        let acknowledged = || signal_call(7, 0, Some((10, receipt("a", 1))));
        for (what, call, broken) in [
            ("what was", read_call(20, 30, Some("a")), 0),
            ("no customer, before", read_call(5, 30, None), 0),
            ("no customer, after", read_call(20, 30, None), 1),
            ("not found, after", signal_call(9, 20, Some((30, Answer::NoCustomer))), 1),
            ("not found, beside", signal_call(9, 5, Some((30, Answer::NoCustomer))), 0),
            ("what is not there", read_call(20, 30, Some("z")), 1),
        ] {
            let found = check(&[acknowledged(), call], &there);
            assert_eq!(found.len(), broken, "{what}: {found:?}");
        }
        let early = read_call(0, 5, Some("b"));
        let later = signal_call(8, 20, Some((30, receipt("b", 2))));
        assert_eq!(check(&[acknowledged(), early, later], &there).len(), 1);
    }
}
