//! **The cluster recovers after the faults** (liveness). Once it reports that it is healthy, every
//! valid signal and every read succeeds within its deadline.

use crate::history::{Answer, History};

/// Reports the calls that failed although they started after the cluster had recovered, at `calm`.
pub fn check(history: &History, calm: u64) -> Vec<String> {
    let mut broken = Vec::new();
    let sent = history.attempts.iter().filter(|a| a.begun >= calm && !a.wrong);
    let mut count = 0;
    for attempt in sent {
        count += 1;
        if let Answer::Refused(why) | Answer::Unknown(why) = &attempt.answer {
            broken.push(format!(
                "works again: signal {} of {} sent at {} µs, all being whole since {calm} µs, got no receipt by {} µs: {why}",
                attempt.id,
                history.name(attempt.customer),
                attempt.begun,
                attempt.ended
            ));
        }
    }

    for look in history.reads.iter().filter(|l| l.begun >= calm) {
        count += 1;
        if let Err(why) = &look.saw {
            broken.push(format!(
                "works again: a read of {} at {} µs, all being whole since {calm} µs, got no answer by {} µs: {why}",
                history.name(look.customer),
                look.begun,
                look.ended
            ));
        }
    }

    if count == 0 {
        broken.push("works again: nothing was asked after all was whole".into());
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::super::made::*;
    use super::*;
    use crate::history::CustomerRead;

    #[test]
    fn detects_failed_calls_after_recovery() {
        let mut history =
            history(vec![send_attempt("a", 0, None), send_attempt("b", 20, Some(30))]);
        assert_eq!(check(&history, 10), Vec::<String>::new());
        assert_eq!(check(&history, 0).len(), 1);
        assert_eq!(check(&history, 40).len(), 1, "nothing was asked");
        history.reads.push(CustomerRead {
            customer: 0,
            client: 0,
            begun: 20,
            ended: 30,
            saw: Err("no answer".into()),
        });
        assert_eq!(check(&history, 10).len(), 1);
    }
}
