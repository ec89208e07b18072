//! Turns a step's actual results into expectations.

use super::form::{Expect, Step};
use super::trial::TrialDecision;
use super::write::Fields;
use super::{StepEffects, TestRun};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::event::EventKind;
use crate::executions::execution::{Execution, Status};
use crate::executions::owed::next_due;
use crate::testing::simulate::Key;
use serde_json::{Map, Value as Json};
use std::collections::{BTreeMap, BTreeSet};

impl TestRun<'_> {
    pub(super) fn observed_expectations(
        &self,
        step: &Step,
        did: &StepEffects,
        from: usize,
        entries: &[TrialDecision],
    ) -> Result<Fields, String> {
        let mut found = Fields::new();
        let expected = step.expect.as_ref();
        let state = self.execution(step, &did.concerned)?;

        if let Some(instance) = expected.and_then(|e| e.instance.clone()) {
            found.push(("instance", instance.into()));
        }
        if let Some(receipt) = &did.receipt {
            found.push(("receipt", receipt.clone().into()));
        }
        if let Some(refused) = &did.refused {
            found.push(("refused", refused.clone().into()));
        }
        if let Some(state) = state {
            found.push(("stage", state.visit.stage.clone().into()));
            if state.status != Status::Active {
                found.push(("status", state.status.word().into()));
            }
            if let Some(outcome) = &state.outcome {
                found.push(("outcome", outcome.clone().into()));
            }
        }

        let made: Vec<Json> =
            self.written_actions(from).iter().map(|m| m.written_kind().word().into()).collect();
        found.push(("actions", made.into()));
        found.extend(expected.into_iter().flat_map(|e| self.found_messages(e, did)));
        let waits = self.awaited_types(state);
        if !waits.is_empty() {
            found.push(("waits", waits.into()));
        }
        if let Some(due) = state.and_then(next_due) {
            found.push(("due", self.format_due(due).into()));
        }

        if let Some(state) = state {
            let (vars, facts, kept) = relevant_values(state, entries, expected);
            let facts = facts.map(|(path, f)| (path, &f.value));
            for (name, values) in [
                ("vars", to_expressible_json(vars)),
                ("facts", to_expressible_json(facts)),
                ("kept", to_expressible_json(kept)),
            ] {
                if !values.is_empty() {
                    found.push((name, values.into()));
                }
            }
        }

        let key = state.map(Key::from_execution);
        let reached = entries.iter().flat_map(|e| &e.parts).any(|(k, events)| {
            let mut events = events.iter();
            key.as_ref() == Some(k)
                && events.any(|e| matches!(e.what, EventKind::GoalReached { .. }))
        });
        let signal_goal = self.compiled.signal_goal.as_ref();
        let is_goal_signal = signal_goal
            .zip(step.signal.as_ref())
            .is_some_and(|(goal, kind)| goal.on.contains(kind));
        if reached || is_goal_signal || expected.is_some_and(|e| e.goal.is_some()) {
            found.push(("goal", self.goal_word(state).into()));
        }
        if expected.is_some_and(|e| e.revenue.is_some())
            && let Ok(revenue) = self.revenue(state)
        {
            found.push(("revenue", revenue.into()));
        }
        if expected.is_some_and(|e| e.credited.is_some()) {
            found.push(("credited", self.credited_groups(did).into()));
        }

        if !self.setup.audiences.is_empty() {
            found.push(("audiences", self.memberships(step)?.into()));
        }
        if let Some(part) = common_substring(&did.incidents) {
            found.push(("incident", part.into()));
        }
        Ok(found)
    }

    /// Formats a due time relative to the start of the test, if that is a whole number of seconds.
    fn format_due(&self, due: Time) -> String {
        let span = due.since(self.start);
        if span.0 >= 0 && span.0 % 1_000_000 == 0 {
            return span.to_string();
        }
        due.to_string()
    }
}

type NamedValues<'a, V> = std::vec::IntoIter<(&'a String, &'a V)>;

/// The variables that the step changed, and the values that its expectations name.
fn relevant_values<'a>(
    state: &'a Execution,
    entries: &'a [TrialDecision],
    expected: Option<&'a Expect>,
) -> (
    NamedValues<'a, Value>,
    NamedValues<'a, crate::executions::execution::Fact>,
    NamedValues<'a, Value>,
) {
    let key = Key::from_execution(state);
    let mut vars: BTreeSet<&String> = entries
        .iter()
        .flat_map(|e| &e.parts)
        .filter(|(k, _)| *k == key)
        .flat_map(|(_, e)| e)
        .filter_map(|e| match &e.what {
            EventKind::Variable { name, changed: true, .. } => Some(name),
            _ => None,
        })
        .collect();
    vars.extend(expected.and_then(|e| e.vars.as_ref()).into_iter().flat_map(BTreeMap::keys));
    let facts = expected.and_then(|e| e.facts.as_ref());
    let kept = expected.and_then(|e| e.kept.as_ref());
    (
        select_values_by_name(vars, &state.vars),
        select_values_by_name(facts.into_iter().flat_map(BTreeMap::keys), &state.facts),
        select_values_by_name(kept.into_iter().flat_map(BTreeMap::keys), &state.kept),
    )
}

fn select_values_by_name<'a, V>(
    names: impl IntoIterator<Item = &'a String>,
    values: &'a BTreeMap<String, V>,
) -> NamedValues<'a, V> {
    let known: Vec<_> = names.into_iter().filter_map(|n| values.get_key_value(n)).collect();
    known.into_iter()
}

/// Keeps only the values that a test file can express. A timestamp would be read back as a string.
fn to_expressible_json<'a>(
    values: impl Iterator<Item = (&'a String, &'a Value)>,
) -> Map<String, Json> {
    values
        .filter_map(|(name, value)| {
            let json = value.to_json();
            let read = Value::from_json(json.as_bytes()).ok()?;
            let json = serde_json::from_str(&json).ok()?;
            read.same(value).then(|| (name.clone(), json))
        })
        .collect()
}

/// Finds a substring common to all incidents, so that one `incident` expectation matches them all.
fn common_substring(incidents: &[String]) -> Option<String> {
    let first = incidents.first()?;
    let parts = [first.as_str(), first.split(": ").next().unwrap_or(first), ": "];
    let part = parts.into_iter().find(|part| incidents.iter().all(|i| i.contains(part)));
    part.map(str::to_owned)
}
