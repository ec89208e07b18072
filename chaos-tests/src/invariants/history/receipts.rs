//! **Receipts are accurate.** A resent signal gets the complete original receipt, marked as a
//! duplicate if the original had already been returned. A receipt's position, decision and outcome
//! match the timeline.

use crate::history::{Answer, FinalState, History};
use crate::invariants::receipts::check_receipt;
use sojourn_client::Receipt;

fn normalise_receipt(receipt: &Receipt) -> Receipt {
    Receipt { duplicate: false, ..receipt.clone() }
}

pub fn check(history: &History, finals: &FinalState) -> Vec<String> {
    let mut broken = Vec::new();
    for ((customer, id), attempts) in history.by_signal() {
        let name = history.name(customer);
        let mut given: Vec<_> =
            attempts.iter().filter_map(|a| Some((a, a.answer.stored_receipt()?))).collect();
        given.sort_by_key(|(a, _)| a.ended);
        let Some((first, answer)) = given.first() else {
            continue;
        };

        for (later, again) in &given[1..] {
            if normalise_receipt(again) != normalise_receipt(answer) {
                broken.push(format!(
                    "receipts: signal {id} of {name} was answered {answer:?}, and again {again:?}"
                ));
            } else if later.begun > first.ended && !again.duplicate {
                broken.push(format!(
                    "receipts: signal {id} of {name} was answered at {} µs, sent again at {} µs and not called a duplicate",
                    first.ended, later.begun
                ));
            }
        }

        let forgotten = attempts.iter().find(|a| {
            a.begun > first.ended && matches!(&a.answer, Answer::Receipt(r) if r.no_match)
        });
        if let Some(forgotten) = forgotten {
            broken.push(format!(
                "receipts: signal {id} of {name} was answered at {} µs, sent again at {} µs and concerned no customer",
                first.ended, forgotten.begun
            ));
        }
        if let Err(error) = check_receipt(&name, answer, finals.timeline_of(customer)) {
            broken.push(format!("receipts: {error:#}"));
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::super::made::*;
    use super::*;

    #[test]
    fn detects_inconsistent_receipts() {
        let first = send_attempt("a", 0, Some(10));
        let again = |change: fn(&mut Receipt)| {
            let mut again = send_attempt("a", 20, Some(30));
            if let Answer::Receipt(receipt) = &mut again.answer {
                receipt.duplicate = true;
                change(receipt);
            }
            vec![first.clone(), again]
        };
        for (what, attempts, records, wanted) in [
            ("the same", again(|_| ()), vec!["a"], 0),
            ("no duplicate", again(|r| r.duplicate = false), vec!["a"], 1),
            ("another fate", again(|r| r.parts.clear()), vec!["a"], 1),
            ("no customer's", again(|r| r.no_match = true), vec!["a"], 1),
            ("not there", vec![first.clone()], vec![], 1),
            ("elsewhere", vec![first.clone()], vec!["b", "a"], 1),
        ] {
            let found = check(&history(attempts), &finals(&records));
            assert_eq!(found.len(), wanted, "{what}: {found:?}");
        }
    }
}
