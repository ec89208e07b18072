//! **Every pending action is settled.** Each is settled once, and as done only if the endpoint
//! accepted it. Nothing is sent before its event is committed, and all attempts have the same body.

use crate::simulation::shards::books::{
    ActionId, Customer, EndpointRequest, FinalHistories, ObservedEvent, TimeBounds,
};
use sojourn_cluster::GroupId;
use std::collections::BTreeMap;

/// How long an action may stay pending after the faults before it counts as lost, in microseconds.
const MAX_PENDING_MICROS: u64 = 15_000_000;

/// When an action's event was first applied, and when and how the action was settled.
struct ActionLifecycle {
    owed: u64,
    settled: Option<(u64, bool)>,
}

fn action_lifecycles(customer: &Customer) -> (BTreeMap<ActionId, ActionLifecycle>, Vec<String>) {
    let mut fates: BTreeMap<ActionId, ActionLifecycle> = BTreeMap::new();
    let mut wrong = Vec::new();
    for line in &customer.lines {
        for event in &line.events {
            match &event.what {
                ObservedEvent::Owed(action) => {
                    let owed = line.applied;
                    let fate = ActionLifecycle { owed, settled: None };
                    fates.insert(*action, fate);
                }
                ObservedEvent::Settled(action, done) => match fates.get_mut(action) {
                    Some(fate) if fate.settled.is_none() => {
                        fate.settled = Some((line.applied, *done));
                    }
                    Some(_) => wrong.push(format!("{action:?} is settled twice")),
                    None => wrong.push(format!("{action:?} is settled and was not owed")),
                },
                _ => {}
            }
        }
    }
    (fates, wrong)
}

pub fn check(sent: &[EndpointRequest], finals: &FinalHistories) -> Vec<String> {
    let mut broken = Vec::new();
    let mut by_action: BTreeMap<(GroupId, u64, ActionId), Vec<&EndpointRequest>> = BTreeMap::new();
    for sent in sent.iter().filter(|s| finals.contains_key(&s.group)) {
        let key = (sent.group, sent.customer, sent.action);
        by_action.entry(key).or_default().push(sent);
    }

    for (group, customers) in finals {
        for (who, customer) in customers {
            let whose = format!("effects: of customer {who} of {group}:");
            let (fates, wrong) = action_lifecycles(customer);
            broken.extend(wrong.into_iter().map(|what| format!("{whose} {what}")));
            for (action, fate) in fates {
                let sent = by_action.remove(&(*group, *who, action)).unwrap_or_default();
                if let Some(early) = sent.iter().find(|s| s.at < fate.owed) {
                    broken.push(format!(
                        "{whose} {action:?} was sent at {} µs and committed at {} µs",
                        early.at, fate.owed
                    ));
                }
                if sent.windows(2).any(|two| two[0].body != two[1].body) {
                    broken.push(format!("{whose} {action:?} was not sent with the same bytes"));
                }
                match fate.settled {
                    Some((at, true)) if !sent.iter().any(|s| s.taken && s.at <= at) => {
                        broken.push(format!("{whose} {action:?} is settled as done and was not"));
                    }
                    // The simulated endpoint never fails permanently.
                    Some((_, false)) => {
                        broken.push(format!("{whose} {action:?} was given up"));
                    }
                    Some((_, true)) | None => {}
                }
            }
        }
    }

    for ((group, who, action), sent) in by_action {
        let at = sent.first().map_or(0, |s| s.at);
        broken.push(format!(
            "effects: of customer {who} of {group}: {action:?} was sent at {at} µs and no record owes it"
        ));
    }
    broken
}

/// Reports the actions that have been pending for over `ago` microseconds.
pub fn unsettled_actions(finals: &FinalHistories, bounds: &TimeBounds, ago: u64) -> Vec<String> {
    let mut left = Vec::new();
    for (group, customers) in finals {
        for (who, customer) in customers {
            for (action, fate) in action_lifecycles(customer).0 {
                if fate.settled.is_none() && fate.owed + ago < bounds.end.0 {
                    left.push(format!(
                        "effects: {action:?} of customer {who} of {group} has been owed since {} µs",
                        fate.owed
                    ));
                }
            }
        }
    }
    left
}

/// Reports the actions that are still pending long after the faults.
pub fn lost_actions(finals: &FinalHistories, bounds: &TimeBounds) -> Vec<String> {
    if bounds.end.0 < bounds.calm + MAX_PENDING_MICROS {
        return Vec::new();
    }
    unsettled_actions(finals, bounds, MAX_PENDING_MICROS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::simulation::testing::{GROUP, event, finals, line};
    use crate::simulation::shards::books::ObservedDecision;

    const ACTION: ActionId = (1, 1);

    fn decision_at(applied: u64, what: ObservedEvent) -> ObservedDecision {
        let mut line = line(applied, &applied.to_string(), None);
        line.applied = applied;
        line.events = vec![event(1, 1, what)];
        line
    }

    fn sent(at: u64, taken: bool, body: u64) -> EndpointRequest {
        EndpointRequest { group: GROUP, customer: 0, action: ACTION, at, taken, body }
    }

    #[test]
    fn detects_wrongly_sent_or_settled_actions() {
        let owed = || decision_at(10, ObservedEvent::Owed(ACTION));
        let done = || decision_at(30, ObservedEvent::Settled(ACTION, true));
        for (what, lines, sent, broken) in [
            ("done", vec![owed(), done()], vec![sent(20, true, 7)], 0),
            (
                "done twice over",
                vec![owed(), done()],
                vec![sent(20, true, 7), sent(25, true, 7)],
                0,
            ),
            ("before it was committed", vec![owed()], vec![sent(9, true, 7)], 1),
            ("never sent", vec![owed(), done()], vec![], 1),
            ("never taken", vec![owed(), done()], vec![sent(20, false, 7)], 1),
            ("other bytes", vec![owed()], vec![sent(20, true, 7), sent(21, true, 8)], 1),
            ("settled twice", vec![owed(), done(), done()], vec![sent(20, true, 7)], 1),
            (
                "given up",
                vec![owed(), decision_at(30, ObservedEvent::Settled(ACTION, false))],
                vec![sent(20, false, 7)],
                1,
            ),
            ("owed by no record", vec![], vec![sent(20, true, 7)], 1),
        ] {
            let found = check(&sent, &finals(lines));
            assert_eq!(found.len(), broken, "{what}: {found:?}");
        }
    }

    #[test]
    fn detects_actions_that_stay_pending() {
        let bounds = |end| TimeBounds { end: (end, 0), calm: 100, skew: 0 };
        let there = finals([decision_at(10, ObservedEvent::Owed(ACTION))]);
        assert!(lost_actions(&there, &bounds(1_000)).is_empty());
        assert_eq!(lost_actions(&there, &bounds(20_000_000)).len(), 1);
        let there = finals([
            decision_at(10, ObservedEvent::Owed(ACTION)),
            decision_at(30, ObservedEvent::Settled(ACTION, true)),
        ]);
        assert!(lost_actions(&there, &bounds(20_000_000)).is_empty());
    }
}
