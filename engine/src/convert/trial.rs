//! Converts the steps of a test run to the API messages for executions and timelines.

use super::api::why_to_proto;
use super::event::{action_to_proto, event_to_proto, fate_to_proto};
use super::signal::signal_to_proto;
use sojourn_journey::customers::plan::JourneyState;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::receipt::fate;
use sojourn_journey::testing::simulate::{Key, PartOutcome, RecordedAction};
use sojourn_journey::testing::testfile::{
    Cause, NextSignal, NextSteps, TrialDecision, TrialStepResult,
};
use sojourn_proto::v1;

pub fn step_to_proto(workspace: &str, step: TrialStepResult<'_>) -> v1::TriedStep {
    // All of a step's executions belong to its customer.
    let customer = step
        .entries
        .iter()
        .flat_map(|e| &e.parts)
        .map(|(key, _)| &key.customer)
        .next()
        .or(step.execution.as_ref().map(|(e, _)| &e.customer));
    v1::TriedStep {
        line: step.line,
        at: step.at.0,
        receipt: step.receipt.unwrap_or_default().to_owned(),
        parts: step.parts.iter().map(|part| part_to_proto(workspace, customer, part)).collect(),
        refused: step.refused.unwrap_or_default().to_owned(),
        entries: step.entries.iter().map(|e| entry_to_proto(workspace, e)).collect(),
        actions: step.actions.iter().map(|a| recorded_to_proto(workspace, a)).collect(),
        why: step
            .execution
            .map(|(state, why)| why_to_proto(workspace, state, JourneyState::Active, &why)),
        failures: step.failures,
        next: Some(next_to_proto(workspace, &step.next)),
    }
}

/// Converts the possible next steps.
pub fn next_to_proto(workspace: &str, next: &NextSteps) -> v1::TriedNext {
    let signal = |signal: &NextSignal| v1::NextSignal {
        r#type: signal.kind.clone(),
        to: signal.to.clone(),
        data: Value::Map(signal.data.clone()).to_json(),
        attributes: Value::Map(signal.attributes.clone()).to_json(),
        starts: signal.starts,
        ends: signal.ends,
    };
    v1::TriedNext {
        signals: next.signals.iter().map(signal).collect(),
        results: next.results.iter().map(|a| recorded_to_proto(workspace, a)).collect(),
        by_hand: next.by_hand.clone(),
        due: next.due.map(|t| t.0),
    }
}

fn part_to_proto(
    workspace: &str,
    customer: Option<&Identifier>,
    part: &PartOutcome,
) -> v1::ReceiptPart {
    let execution = customer.filter(|_| part.run > 0).map(|customer| {
        let key = Key {
            customer: customer.clone(),
            journey: part.journey.clone(),
            instance: part.instance.clone(),
            run: part.run,
        };
        key.id(workspace).to_string()
    });
    v1::ReceiptPart {
        execution: execution.unwrap_or_default(),
        journey: part.journey.clone(),
        instance: part.instance.clone().unwrap_or_default(),
        run: part.run,
        fate: Some(fate_to_proto(part.fate.clone())),
    }
}

fn recorded_to_proto(workspace: &str, recorded: &RecordedAction) -> v1::TriedAction {
    v1::TriedAction {
        execution: recorded.execution.id(workspace).to_string(),
        number: recorded.number,
        at: recorded.at.0,
        action: Some(action_to_proto(&recorded.action)),
        ..Default::default()
    }
}

fn entry_to_proto(workspace: &str, entry: &TrialDecision) -> v1::TimelineEntry {
    use v1::timeline_entry::cause::Cause as To;
    let cause = match &entry.cause {
        Cause::Signal(signal) => To::Signal(signal_to_proto(signal)),
        Cause::Timer { visit, place, round } => {
            To::Timer(v1::event::TimerRef { visit: *visit, place: place.clone(), round: *round })
        }
        Cause::Command(word) => To::Command((*word).to_owned()),
        Cause::Action(number) => To::Action(*number),
        Cause::Release => To::Other("release".to_owned()),
    };

    v1::TimelineEntry {
        position: None,
        decision: String::new(),
        at: entry.at.0,
        occurred: entry.occurred.0,
        cause: Some(v1::timeline_entry::Cause { cause: Some(cause), ..Default::default() }),
        order: None,
        parts: entry
            .parts
            .iter()
            .map(|(key, events)| v1::ExecutionEvents {
                execution: key.id(workspace).to_string(),
                journey: key.journey.clone(),
                events: events.iter().map(event_to_proto).collect(),
                fate: Some(fate_to_proto(fate(events))),
            })
            .collect(),
    }
}
