//! Converts the stored form of a customer, with its record and in-memory executions.

use super::activity::{activity_from, activity_to};
use super::archive::{archive_from, archive_to, archived_from, archived_to};
use super::entries::{entries_from, entries_to, waiting_from, waiting_to};
use super::event::{
    action_from, action_to, by_from, by_to, status_from, status_to, timer_from, timer_to,
};
use super::inherited::{milestone_from, milestone_to};
use super::linking::{
    conflict_to, conflicts_from, latest_from, latest_to, links_from, links_to, origin_from,
    origin_to,
};
use super::memberships::{memberships_from, memberships_to};
use super::migration::{carried_from, carried_to};
use super::signal::{signal_from_stored, signal_to};
use super::split::{assigned_from, assigned_to, assignments_from, assignments_to};
use super::unrendered::{context_from, context_to};
use super::value::{identifier_from, identifier_to, value_from, value_to};
use super::{Unreadable, need};
use sojourn_journey::customers::adoption::Past;
use sojourn_journey::customers::customer::{Attribute, Customer, CustomerChange, Run};
use sojourn_journey::customers::early::EarlyFact;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::execution::{
    Execution, Fact, Failed, Incident, Owed, RecentSignal, Stamp, Visit,
};
use sojourn_proto::stored;
use std::collections::BTreeMap;

fn stamp_to(stamp: Stamp) -> stored::Stamp {
    stored::Stamp { at: stamp.at.0, occurred: stamp.occurred.0 }
}

fn stamp_from(stamp: stored::Stamp) -> Stamp {
    Stamp { at: Time(stamp.at), occurred: Time(stamp.occurred) }
}

fn named_to(map: &BTreeMap<String, Value>) -> Vec<stored::Named> {
    map.iter()
        .map(|(name, value)| stored::Named { name: name.clone(), value: Some(value_to(value)) })
        .collect()
}

fn named_from(list: Vec<stored::Named>) -> Result<BTreeMap<String, Value>, Unreadable> {
    list.into_iter().map(|n| Ok((n.name, value_from(need(n.value, "a named value")?)?))).collect()
}

/// Omits the customer key, which the enclosing record has.
pub fn execution_to(e: &Execution) -> stored::Execution {
    stored::Execution {
        journey: e.journey.clone(),
        version: e.version,
        instance: e.instance.clone(),
        run: e.run,
        origin: origin_to(e.origin.as_deref()),
        next: e.next,
        status: status_to(e.status) as i32,
        outcome: e.outcome.clone(),
        started: Some(stamp_to(e.started)),
        ended: e.ended.map(stamp_to),
        visit: e.visit.number,
        stage: e.visit.stage.clone(),
        began: Some(stamp_to(e.visit.began)),
        facts: e
            .facts
            .iter()
            .map(|(path, f)| stored::Fact {
                path: path.clone(),
                value: Some(value_to(&f.value)),
                occurred: f.occurred.0,
                position: f.position,
            })
            .collect(),
        vars: named_to(&e.vars),
        kept: named_to(&e.kept),
        patterns: e
            .patterns
            .iter()
            .map(|(place, seen)| stored::Pattern {
                place: place.clone(),
                seen: seen.iter().map(|s| stored::Seen { step: s.step, at: s.at.0 }).collect(),
            })
            .collect(),
        timers: e.timers.iter().map(timer_to).collect(),
        owed: e.owed.iter().map(owed_to).collect(),
        failed: e.failed.iter().map(failed_to).collect(),
        overdue: e.overdue,
        stalled: e.stalled,
        incident: e.incident.as_ref().map(|i| stored::Incident {
            number: i.number,
            place: i.place.clone(),
            message: i.message.clone(),
            action: i.action,
        }),
        goal: e.goal.map(|t| t.0),
        goal_in_time: e.goal_in_time,
        experiments: e.experiments.iter().map(assigned_to).collect(),
        hold: e.hold.as_ref().map(by_to),
        waiting: e.waiting.iter().map(signal_to).collect(),
    }
}

pub fn execution_from(
    e: stored::Execution,
    customer: &Identifier,
) -> Result<Execution, Unreadable> {
    let mut facts = BTreeMap::new();
    for f in e.facts {
        facts.insert(
            f.path,
            Fact {
                value: value_from(need(f.value, "the value of a fact")?)?,
                occurred: Time(f.occurred),
                position: f.position,
            },
        );
    }

    Ok(Execution {
        journey: e.journey,
        version: e.version,
        customer: customer.clone(),
        instance: e.instance,
        run: e.run,
        origin: origin_from(e.origin)?,
        next: e.next,
        status: status_from(e.status)?,
        outcome: e.outcome,
        started: stamp_from(need(e.started, "the start of an execution")?),
        ended: e.ended.map(stamp_from),
        visit: Visit {
            number: e.visit,
            stage: e.stage,
            began: stamp_from(need(e.began, "the start of a visit")?),
        },
        facts,
        vars: named_from(e.vars)?,
        kept: named_from(e.kept)?,
        patterns: e
            .patterns
            .into_iter()
            .map(|p| {
                let seen =
                    p.seen.into_iter().map(|s| RecentSignal { step: s.step, at: Time(s.at) });
                (p.place, seen.collect())
            })
            .collect(),
        timers: e.timers.into_iter().map(timer_from).collect::<Result<_, _>>()?,
        owed: e.owed.into_iter().map(owed_from).collect::<Result<_, _>>()?,
        failed: e.failed.into_iter().map(failed_from).collect::<Result<_, _>>()?,
        overdue: e.overdue,
        stalled: e.stalled,
        incident: e.incident.map(|i| Incident {
            number: i.number,
            place: i.place,
            message: i.message,
            action: i.action,
        }),
        goal: e.goal.map(Time),
        goal_in_time: e.goal_in_time,
        experiments: e.experiments.into_iter().map(assigned_from).collect(),
        hold: e.hold.map(by_from),
        waiting: e.waiting.into_iter().map(signal_from_stored).collect::<Result<_, _>>()?,
    })
}

fn owed_to(o: &Owed) -> stored::Owed {
    stored::Owed {
        number: o.number,
        action: Some(action_to(&o.action)),
        attempts: o.attempts,
        next: o.next.map(|t| t.0),
        key: (o.key != o.number).then_some(o.key),
        before: o.before,
        decided: o.decided.map(|t| t.0),
        postponed: o.postponed.map(|t| t.0),
        claimed: o.claimed.clone().unwrap_or_default(),
        carried: o.carried.as_deref().map(carried_to),
    }
}

fn owed_from(o: stored::Owed) -> Result<Owed, Unreadable> {
    Ok(Owed {
        number: o.number,
        key: o.key.unwrap_or(o.number),
        action: action_from(need(o.action, "an owed action")?)?,
        attempts: o.attempts,
        before: o.before,
        next: o.next.map(Time),
        decided: o.decided.map(Time),
        postponed: o.postponed.map(Time),
        claimed: Some(o.claimed).filter(|who| !who.is_empty()),
        carried: o.carried.map(carried_from),
    })
}

fn failed_to(f: &Failed) -> stored::Failed {
    stored::Failed {
        owed: Some(stored::Owed {
            number: f.number,
            action: Some(action_to(&f.action)),
            attempts: f.attempts,
            next: None,
            key: (f.key != f.number).then_some(f.key),
            before: 0,
            decided: None,
            postponed: None,
            claimed: String::new(),
            carried: f.carried.as_deref().map(carried_to),
        }),
        error: f.error.clone(),
        at: f.at.0,
        unrendered: f.unrendered.as_deref().map(context_to),
    }
}

fn failed_from(f: stored::Failed) -> Result<Failed, Unreadable> {
    let owed = owed_from(need(f.owed, "a failed action")?)?;
    Ok(Failed {
        number: owed.number,
        key: owed.key,
        action: owed.action,
        attempts: owed.attempts,
        error: f.error,
        carried: owed.carried,
        at: Time(f.at),
        unrendered: f.unrendered.map(context_from).transpose()?,
    })
}

pub fn run_to(run: &Run) -> stored::Run {
    stored::Run {
        journey: run.journey.clone(),
        instance: run.instance.clone(),
        run: run.run,
        origin: origin_to(run.origin.as_deref()),
        version: run.version,
        status: status_to(run.status) as i32,
        outcome: run.outcome.clone(),
        started: run.started.0,
        ended: run.ended.map(|t| t.0),
        lapsed: run.past.lapsed,
        ended_by: run.past.ended_by.map(|t| t.0),
        settled: run.past.settled.map(|t| t.0),
        milestones: run.past.milestones.iter().map(milestone_to).collect(),
    }
}

fn run_from(run: stored::Run) -> Result<Run, Unreadable> {
    Ok(Run {
        journey: run.journey,
        instance: run.instance,
        run: run.run,
        origin: origin_from(run.origin)?,
        version: run.version,
        status: status_from(run.status)?,
        outcome: run.outcome,
        started: Time(run.started),
        ended: run.ended.map(Time),
        past: Past {
            lapsed: run.lapsed,
            ended_by: run.ended_by.map(Time),
            settled: run.settled.map(Time),
            milestones: run.milestones.into_iter().map(milestone_from).collect(),
        },
    })
}

/// Copies a `Customer` into the matching fields of its stored state.
pub fn customer_to(customer: &Customer, into: &mut stored::CustomerState) {
    into.key = Some(identifier_to(&customer.key));
    into.identifiers =
        customer.identifiers.iter().filter(|i| **i != customer.key).map(identifier_to).collect();
    into.attributes = attributes_to(&customer.attributes);
    into.runs = customer.runs.iter().map(run_to).collect();
    into.links = links_to(&customer.links);
    into.assignments = assignments_to(&customer.assignments);
    into.forgotten = customer.forgotten;
    into.broadcasts = customer.broadcasts.as_deref().map(archive_to);
    into.waiting = waiting_to(&customer.waiting);
    into.audiences = (!customer.audiences.is_empty()).then(|| memberships_to(&customer.audiences));
    into.activity = activity_to(&customer.activity);
    into.early = customer.early.iter().map(early_to).collect();
}

/// Takes the `Customer` out of its stored state.
pub fn customer_from(from: &mut stored::CustomerState) -> Result<Customer, Unreadable> {
    let key = identifier_from(need(from.key.take(), "the key of a customer")?);
    let others = std::mem::take(&mut from.identifiers);
    let mut identifiers = vec![key.clone()];
    identifiers.extend(others.into_iter().map(identifier_from));
    Ok(Customer {
        key,
        identifiers,
        attributes: attributes_from(std::mem::take(&mut from.attributes))?,
        runs: std::mem::take(&mut from.runs).into_iter().map(run_from).collect::<Result<_, _>>()?,
        forgotten: from.forgotten,
        broadcasts: from.broadcasts.take().map(|stored| archive_from(stored).into()),
        waiting: waiting_from(std::mem::take(&mut from.waiting))?,
        assignments: assignments_from(std::mem::take(&mut from.assignments)),
        activity: activity_from(from.activity.take()),
        audiences: from.audiences.take().map(memberships_from).transpose()?.unwrap_or_default(),
        links: links_from(from.links.take())?,
        early: std::mem::take(&mut from.early)
            .into_iter()
            .map(early_from)
            .collect::<Result<_, _>>()?,
    })
}

fn early_to(early: &EarlyFact) -> stored::EarlyFact {
    stored::EarlyFact {
        journey: early.journey.clone(),
        instance: early.instance.clone(),
        after: early.after,
        path: early.path.clone(),
        value: Some(value_to(&early.value)),
        occurred: early.occurred.0,
    }
}

fn early_from(early: stored::EarlyFact) -> Result<EarlyFact, Unreadable> {
    Ok(EarlyFact {
        journey: early.journey,
        instance: early.instance,
        after: early.after,
        path: early.path,
        value: value_from(need(early.value, "the value of an early fact")?)?,
        occurred: Time(early.occurred),
    })
}

fn attributes_to(map: &BTreeMap<String, Attribute>) -> Vec<stored::Attribute> {
    map.iter()
        .map(|(name, a)| stored::Attribute {
            name: name.clone(),
            value: Some(value_to(&a.value)),
            occurred: a.occurred.0,
        })
        .collect()
}

fn attributes_from(
    list: Vec<stored::Attribute>,
) -> Result<BTreeMap<String, Attribute>, Unreadable> {
    list.into_iter()
        .map(|a| {
            let attribute = Attribute {
                value: value_from(need(a.value, "the value of an attribute")?)?,
                occurred: Time(a.occurred),
            };
            Ok((a.name, attribute))
        })
        .collect()
}

/// Returns `None` if nothing changed.
pub fn change_to(change: &CustomerChange) -> Option<stored::CustomerChange> {
    if change.is_empty() {
        return None;
    }
    Some(stored::CustomerChange {
        identifiers: change.identifiers.iter().map(identifier_to).collect(),
        attributes: attributes_to(&change.attributes),
        latest: latest_to(&change.latest),
        conflicts: change.conflicts.iter().map(conflict_to).collect(),
        early: change
            .early
            .as_ref()
            .map(|early| stored::EarlyFacts { facts: early.iter().map(early_to).collect() }),
        activity: activity_to(&change.activity),
        rewind_to: change.rewind_to.map(|time| time.0),
        archived: change.archived.iter().flatten().map(archived_to).collect(),
        entries: change.entries.as_deref().map(entries_to),
        audiences: change.audiences.as_ref().map(memberships_to),
    })
}

pub fn change_from(change: stored::CustomerChange) -> Result<CustomerChange, Unreadable> {
    Ok(CustomerChange {
        // This is only reported to the sender, and is not stored.
        left_out: Vec::new(),
        identifiers: change.identifiers.into_iter().map(identifier_from).collect(),
        attributes: attributes_from(change.attributes)?,
        activity: activity_from(change.activity),
        rewind_to: change.rewind_to.map(Time),
        archived: (!change.archived.is_empty())
            .then(|| change.archived.into_iter().map(archived_from).collect::<Result<_, _>>())
            .transpose()?,
        entries: change.entries.map(entries_from).transpose()?,
        audiences: change.audiences.map(memberships_from).transpose()?,
        latest: latest_from(change.latest),
        conflicts: conflicts_from(change.conflicts)?,
        early: match change.early {
            Some(early) => {
                let facts = early.facts.into_iter().map(early_from);
                Some(facts.collect::<Result<_, _>>()?)
            }
            None => None,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost::Message;
    use sojourn_journey::executions::event::{Action, ActionOutcome, By, Event, EventKind};
    use sojourn_journey::executions::evolve::evolve;

    #[test]
    fn retried_and_failed_actions_survive_storage() {
        let customer = Identifier::new("id", "ann").expect("an identifier");
        let by = || By { actor: "ann".into(), reason: "fixed".into() };
        let action = |n: u8| {
            EventKind::Action(Action {
                place: format!("stage/one/enter/{n}"),
                kind: sojourn_journey::language::action_kind::ActionKind::Webhook,
                to: "hook".into(),
                body: vec![b'{', b'}'],
                awaited: Some("score".into()),
                fingerprint: None,
                trace: None,
            })
        };
        let failed = |action: u64| EventKind::Settled {
            action,
            attempt: 8,
            outcome: ActionOutcome::Failed { error: "503".into() },
        };
        let retried = |action: u64, new_key: bool| EventKind::Retried { action, new_key, by: by() };
        let started = EventKind::Started {
            journey: "j".into(),
            version: 1,
            customer: customer.clone(),
            instance: None,
            run: 1,
            stage: "one".into(),
        };
        let incident = EventKind::Incident {
            place: "stage/one/enter/0".into(),
            message: "action failed at attempt 8: 503".into(),
            action: Some(1),
        };

        // Action 1 is pending under a new key and 2 under its original one. 3 has failed again
        // under a new key, and 4 has failed.
        let happened = [
            started,
            action(0),
            action(1),
            action(2),
            action(3),
            failed(1),
            failed(2),
            failed(3),
            failed(4),
            retried(1, true),
            retried(2, false),
            retried(3, true),
            failed(3),
            incident,
        ];
        let events: Vec<Event> = (0..)
            .zip(happened)
            .map(|(number, what)| Event {
                number,
                at: Time(100 + number as i64),
                occurred: Time(100),
                what,
            })
            .collect();

        let mut state = Execution::begin(&events[0]).expect("a start");
        for event in &events[1..] {
            let stored = crate::convert::event::event_to_stored(event).encode_to_vec();
            let read = sojourn_proto::v1::Event::decode(stored.as_slice()).expect("an event");
            let read = crate::convert::event::event_from_stored(
                read,
                event.number,
                event.at,
                event.occurred,
            );
            assert_eq!(read.as_ref().ok(), Some(event));
            evolve(&mut state, event);
        }

        let keys: Vec<(u64, u64, u32)> =
            state.owed.iter().map(|o| (o.number, o.key, o.before)).collect();
        assert_eq!(keys, [(1, 9, 8), (2, 2, 8)]);
        let keys: Vec<(u64, u64)> = state.failed.iter().map(|f| (f.number, f.key)).collect();
        assert_eq!(keys, [(4, 4), (3, 11)]);

        let bytes = execution_to(&state).encode_to_vec();
        let read = stored::Execution::decode(bytes.as_slice()).expect("an execution");
        assert_eq!(execution_from(read, &customer).ok(), Some(state));
    }

    #[test]
    fn early_facts_are_read_as_they_were_written() {
        let mut customer = Customer::new(Identifier::new("id", "ann").expect("an identifier"));
        let early = |instance: Option<&str>, occurred| EarlyFact {
            journey: "parcel".into(),
            instance: instance.map(str::to_owned),
            after: 2,
            path: "Bank.Transfer.state".into(),
            value: Value::String("booked".into()),
            occurred: Time(occurred),
        };
        for facts in [vec![early(None, 7), early(Some("o-1"), 8)], vec![]] {
            let change = CustomerChange { early: Some(facts), ..CustomerChange::default() };
            let bytes = change_to(&change).expect("a change").encode_to_vec();
            let read = stored::CustomerChange::decode(bytes.as_slice()).expect("a change");
            assert_eq!(change_from(read).ok().as_ref(), Some(&change));
            customer.apply(&change);
            let mut stored = stored::CustomerState::default();
            customer_to(&customer, &mut stored);
            let bytes = stored.encode_to_vec();
            let mut read = stored::CustomerState::decode(bytes.as_slice()).expect("a customer");
            assert_eq!(customer_from(&mut read).ok().as_ref(), Some(&customer));
        }
        assert_eq!(change_to(&CustomerChange::default()), None);
    }
}
