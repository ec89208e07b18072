//! **Receipts are accurate.** A receipt's decision is in history at the stated index, a refused
//! signal is never applied, and at most one receipt per signal is not marked as a duplicate.

use crate::simulation::shards::books::{Answer, Call, FinalHistories, Request};
use sojourn_cluster::GroupId;
use std::collections::{BTreeMap, BTreeSet};

pub fn check(calls: &[Call], finals: &FinalHistories) -> Vec<String> {
    let mut broken = Vec::new();
    let mut decided: BTreeMap<(GroupId, u64), (u64, &str)> = BTreeMap::new();
    for (group, customers) in finals {
        for line in customers.values().flat_map(|c| &c.lines) {
            if let Some(signal) = line.input {
                decided.insert((*group, signal), (line.index, &line.decision));
            }
        }
    }

    let mut firsts: BTreeSet<(GroupId, u64)> = BTreeSet::new();
    // Whether every attempt to send each input was refused.
    let mut refused: BTreeMap<(GroupId, u64), bool> = BTreeMap::new();
    for call in calls.iter().filter(|c| finals.contains_key(&c.group)) {
        let Request::Input { id } = call.request else {
            continue;
        };
        let known = (call.group, id);
        let what = format!(
            "input {id} of customer {} of {} by node {}",
            call.customer, call.group, call.node
        );
        match &call.answer {
            Some((at, Answer::Receipt { decision, index, again })) => {
                refused.insert(known, false);
                match decided.get(&known) {
                    Some(there) if *there == (*index, decision.as_str()) => {}
                    there => broken.push(format!(
                        "true receipts: {what} was acknowledged at {at} µs as decision {decision} at entry {index}, and there \
                         is {there:?}"
                    )),
                }
                if !again && !firsts.insert(known) {
                    broken.push(format!("true receipts: {what} got a second first answer"));
                }
            }
            Some((_, Answer::Refused | Answer::NoCustomer)) => {
                refused.entry(known).or_insert(true);
            }
            Some((_, Answer::Unknown | Answer::Seen(_))) | None => {
                refused.insert(known, false);
            }
        }
    }

    for ((group, id), only) in refused {
        if only && let Some((index, decision)) = decided.get(&(group, id)) {
            broken.push(format!(
                "true receipts: input {id} of {group} was refused, and is decided at entry {index} as {decision}"
            ));
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::simulation::testing::{caused_by_signal, finals, line, signal_call};

    fn receipt(decision: &str, index: u64, again: bool) -> Answer {
        Answer::Receipt { decision: decision.to_owned(), index, again }
    }

    #[test]
    fn detects_inaccurate_receipts() {
        let there = finals([
            caused_by_signal(line(1, "a", None), 7),
            caused_by_signal(line(2, "b", Some("a")), 8),
        ]);
        for (what, answers, broken) in [
            ("the truth", vec![(7, receipt("a", 1, false))], 0),
            ("the truth, again", vec![(7, receipt("a", 1, false)), (7, receipt("a", 1, true))], 0),
            ("another decision", vec![(7, receipt("b", 1, false))], 1),
            ("another entry", vec![(7, receipt("a", 2, false))], 1),
            ("what is lost", vec![(9, receipt("z", 3, false))], 1),
            (
                "two first answers",
                vec![(7, receipt("a", 1, false)), (7, receipt("a", 1, false))],
                1,
            ),
            ("refused, and done", vec![(8, Answer::Refused)], 1),
            ("refused once, unknown once", vec![(8, Answer::Refused), (8, Answer::Unknown)], 0),
            ("refused, and not done", vec![(9, Answer::Refused)], 0),
            ("unknown", vec![(7, Answer::Unknown), (9, Answer::Unknown)], 0),
        ] {
            let calls: Vec<Call> = answers
                .into_iter()
                .map(|(id, answer)| signal_call(id, 0, Some((10, answer))))
                .collect();
            let found = check(&calls, &there);
            assert_eq!(found.len(), broken, "{what}: {found:?}");
        }
    }
}
