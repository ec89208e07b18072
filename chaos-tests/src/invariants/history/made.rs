//! Fixtures for the checkers' tests: a single customer, with one event per timeline entry.

use crate::history::{Answer, Attempt, FinalState, History, SOURCE};
use crate::hook::ReceivedWebhook;
use sojourn_client::wire::event::{
    ActionOutcome, Settled, Started, TimerArmed, TimerRef, What, action_outcome,
};
use sojourn_client::wire::timeline_entry::{Cause, cause};
use sojourn_client::wire::{
    Action, Event, ExecutionEvents, Fate, Position, Signal, TimelineEntry, Timer, fate,
};
use sojourn_client::{Identifier, Part, Receipt};
use std::collections::BTreeMap;

/// The ID of the customer's execution.
const EXECUTION: &str = "c-j-1";
/// When the timer of [`with_timer`] is due.
pub const TIMER_DUE_AT: i64 = 5_000_000;

/// An attempt by client 0. Without `answered`, its outcome is unknown.
pub fn send_attempt(id: &str, begun: u64, answered: Option<u64>) -> Attempt {
    let answer = match answered {
        Some(_) => Answer::Receipt(Box::new(receipt(id))),
        None => Answer::Unknown("no answer".into()),
    };
    Attempt {
        customer: 0,
        id: id.into(),
        client: 0,
        number: begun,
        begun,
        ended: answered.unwrap_or(begun + 5),
        answer,
        wrong: false,
    }
}

fn receipt(id: &str) -> Receipt {
    Receipt {
        signal_id: id.into(),
        source: SOURCE.into(),
        customer: None,
        decision: format!("decision of {id}"),
        position: Some(sojourn_client::Position { shard: 0, index: if id == "a" { 1 } else { 2 } }),
        at: jiff::Timestamp::UNIX_EPOCH,
        occurred: jiff::Timestamp::UNIX_EPOCH,
        no_match: false,
        duplicate: false,
        content_differs: false,
        time_ahead: false,
        parts: vec![Part {
            execution: EXECUTION.into(),
            journey: "j".into(),
            instance: String::new(),
            run: 1,
            fate: Some(sojourn_client::Fate::Recorded),
        }],
        notes: Vec::new(),
    }
}

pub fn history(attempts: Vec<Attempt>) -> History {
    History { customers: vec![Identifier::new("id", "Zoë")], attempts, reads: Vec::new() }
}

fn record(place: usize, cause: cause::Cause, what: What) -> TimelineEntry {
    // Events are numbered from 0, and log positions from 1.
    let number = place as u64;
    let index = place as u64 + 1;
    TimelineEntry {
        position: Some(Position { shard: 0, index }),
        decision: match &cause {
            cause::Cause::Signal(signal) => format!("decision of {}", signal.id),
            _ => format!("decision {index}"),
        },
        cause: Some(Cause { cause: Some(cause), ..Cause::default() }),
        parts: vec![ExecutionEvents {
            execution: EXECUTION.into(),
            journey: "j".into(),
            events: vec![Event {
                number,
                at: 10 * index as i64,
                what: Some(what),
                ..Event::default()
            }],
            fate: Some(Fate { fate: Some(fate::Fate::Recorded(fate::Recorded {})) }),
        }],
        ..TimelineEntry::default()
    }
}

fn signal(place: usize, id: &str, what: What) -> TimelineEntry {
    let signal = Signal { id: id.into(), source: SOURCE.into(), ..Signal::default() };
    record(place, cause::Cause::Signal(signal), what)
}

fn final_state_with(entries: Vec<TimelineEntry>) -> FinalState {
    FinalState {
        timelines: BTreeMap::from([(0, entries)]),
        read_at: 100_000_000,
        ..FinalState::default()
    }
}

/// A timeline with these signals.
pub fn finals(ids: &[&str]) -> FinalState {
    let each = ids
        .iter()
        .enumerate()
        .map(|(place, id)| signal(place, id, What::Started(Started::default())));
    final_state_with(each.collect())
}

/// A timeline with a webhook that was delivered and settled.
pub fn with_effect() -> FinalState {
    let owed = Action { kind: "webhook".into(), body: b"{}".to_vec().into(), ..Action::default() };
    let done = ActionOutcome {
        outcome: Some(action_outcome::Outcome::Done(String::new())),
        ..Default::default()
    };
    let settled = Settled { action: 0, attempt: 1, outcome: Some(done) };
    let mut finals = final_state_with(vec![
        signal(0, "a", What::Action(owed)),
        record(1, cause::Cause::Action(0), What::Settled(settled)),
    ]);
    finals.got.push(ReceivedWebhook {
        key: format!("{EXECUTION}.0.0"),
        timestamp: 0,
        path: String::new(),
        body: serde_json::json!({}),
        signed: None,
        at: 15,
        answered: 200,
    });
    finals
}

/// A timer that was armed and fired in time.
pub fn with_timer() -> FinalState {
    let timer = Timer { visit: 1, place: "p".into(), due: TIMER_DUE_AT, ..Timer::default() };
    let fired = TimerRef { visit: 1, place: "p".into(), round: 0 };
    let armed = TimerArmed { timer: Some(timer) };
    let mut finals = final_state_with(vec![
        signal(0, "a", What::TimerArmed(armed)),
        record(1, cause::Cause::Timer(fired.clone()), What::TimerFired(fired)),
    ]);
    change_event(&mut finals, |event| {
        if matches!(event.what, Some(What::TimerFired(_))) {
            event.at = TIMER_DUE_AT;
        }
    });
    finals
}

pub fn change_event(finals: &mut FinalState, change: impl Fn(&mut Event)) {
    finals
        .timelines
        .values_mut()
        .flatten()
        .flat_map(|e| &mut e.parts)
        .flat_map(|p| &mut p.events)
        .for_each(change);
}

/// Removes the entries that contain a matching event.
pub fn drop_event(finals: &mut FinalState, which: fn(&What) -> bool) {
    for entries in finals.timelines.values_mut() {
        entries.retain(|entry| {
            let mut events = entry.parts.iter().flat_map(|p| &p.events);
            !events.any(|e| e.what.as_ref().is_some_and(which))
        });
    }
}
