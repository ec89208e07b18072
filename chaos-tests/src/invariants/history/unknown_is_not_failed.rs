//! **An unknown outcome is never reported as a failure.** If every attempt to send a signal was
//! refused, it is in no timeline. Nor is any signal that no client sent, and invalid signals get no
//! receipt.

use crate::history::{Answer, Attempt, FinalState, History, signal_of};

pub fn check(history: &History, finals: &FinalState) -> Vec<String> {
    let mut broken = Vec::new();
    let signals = history.by_signal();
    let places = finals.signal_indexes();
    let refused = |a: &&Attempt| matches!(a.answer, Answer::Refused(_));

    for ((customer, id), attempts) in &signals {
        let last = attempts.last().map(|a| &a.answer);
        if attempts.iter().all(refused) && places.contains_key(&(*customer, *id)) {
            broken.push(format!(
                "unknown is not failed: signal {id} of {} was refused every time, and is there: {last:?}",
                history.name(*customer)
            ));
        }
        if let Some(taken) =
            attempts.iter().find(|a| a.wrong && a.answer.stored_receipt().is_some())
        {
            broken.push(format!(
                "unknown is not failed: signal {id} of {} is not valid and got a receipt: {:?}",
                history.name(*customer),
                taken.answer
            ));
        }
    }

    for (customer, entries) in &finals.timelines {
        for id in entries.iter().filter_map(signal_of) {
            if !signals.contains_key(&(*customer, id)) {
                broken.push(format!(
                    "unknown is not failed: signal {id} of {} is there, and no client sent it",
                    history.name(*customer)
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

    fn refused(id: &str) -> Attempt {
        let mut attempt = send_attempt(id, 0, None);
        attempt.answer = Answer::Refused("no node took it".into());
        attempt
    }

    #[test]
    fn detects_applied_signals_that_were_refused_or_never_sent() {
        for (what, attempts, records, wanted) in [
            ("refused and not there", vec![refused("a")], vec![], 0),
            ("refused and there", vec![refused("a")], vec!["a"], 1),
            ("unknown and there", vec![send_attempt("a", 0, None)], vec!["a"], 0),
            ("unknown and not there", vec![send_attempt("a", 0, None)], vec![], 0),
            (
                "refused, then taken",
                vec![refused("a"), send_attempt("a", 20, Some(30))],
                vec!["a"],
                0,
            ),
            ("out of nowhere", vec![], vec!["a"], 1),
        ] {
            let found = check(&history(attempts), &finals(&records));
            assert_eq!(found.len(), wanted, "{what}: {found:?}");
        }
        let mut wrong = send_attempt("a", 0, Some(10));
        wrong.wrong = true;
        let found = check(&history(vec![wrong]), &finals(&["a"]));
        assert_eq!(found.len(), 1, "{found:?}");
    }
}
