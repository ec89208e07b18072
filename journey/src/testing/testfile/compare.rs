//! Compares a step's expectations with its results.

use super::form::{Expect, Step};
use super::{StepEffects, TestRun, parse_span, parse_time};
use crate::customers::customer::Customer;
use crate::data::list::item_comparison_key;
use crate::data::value::Value;
use crate::executions::execution::Execution;
use crate::executions::owed::next_due;
use crate::executions::why::{AwaitedTrigger, why, window_closed_at};
use crate::language::document::LocatedValue;
use std::collections::BTreeMap;

impl TestRun<'_> {
    pub(super) fn compare(
        &self,
        step: &Step,
        did: &StepEffects,
        from: usize,
    ) -> Result<Vec<String>, String> {
        let Some(expect) = &step.expect else {
            // A refusal fails the test unless the step expects it.
            let refused = did.refused.iter().map(|text| format!("refused: {text}"));
            let incidents = did.incidents.iter().map(|text| unexpected_incident(text));
            return Ok(refused.chain(incidents).collect());
        };

        let mut wrong = Vec::new();
        let mut differs = |what: &str, expected: &str, found: &str| {
            if expected != found {
                wrong.push(format!("{what}: expected `{expected}`, found `{found}`"));
            }
        };

        let state = self.execution(step, &did.concerned)?;
        if let Some(receipt) = &expect.receipt {
            differs("receipt", receipt, did.receipt.as_deref().unwrap_or("no signal"));
        }
        let none = "no execution";
        if let Some(stage) = &expect.stage {
            differs("stage", stage, state.map_or(none, |s| s.visit.stage.as_str()));
        }
        if let Some(status) = &expect.status {
            differs("status", status, state.map_or(none, |s| s.status.word()));
        }
        if let Some(outcome) = &expect.outcome {
            differs(
                "outcome",
                outcome,
                state.map_or(none, |s| s.outcome.as_deref().unwrap_or("none")),
            );
        }
        if let Some(due) = &expect.due {
            let expected =
                parse_time(due).or_else(|_| parse_span(due).map(|s| self.start.plus(s)))?;
            let found =
                state.and_then(next_due).map_or_else(|| "no timer".to_owned(), |t| t.to_string());
            differs("due", &expected.to_string(), &found);
        }

        if let Some(credited) = &expect.credited {
            let mut expected = credited.clone();
            expected.sort();
            let found = self.credited_groups(did);
            differs("credited", &expected.join(", "), &found.join(", "));
        }
        if let Some(expected) = &expect.tags {
            let key = self.customer(step)?;
            let customer = self.simulation.customer(self.simulation.key_of(&key));
            let found = customer.map(Customer::tags).unwrap_or_default();
            let sorted = |tags: &[String]| {
                let mut keys = Vec::from_iter(tags.iter().map(|tag| item_comparison_key(tag)));
                keys.sort_unstable();
                format!("[{}]", keys.join(", "))
            };
            differs("tags", &sorted(expected), &sorted(&found));
        }
        if let Some(audiences) = &expect.audiences {
            wrong.extend(self.compare_audiences(step, audiences)?);
        }
        wrong.extend(self.compare_values(expect, state)?);
        wrong.extend(self.compare_goal(expect, state)?);

        wrong.extend(compare_incidents(expect, did, state));
        match (&expect.refused, &did.refused) {
            (Some(part), Some(text)) if text.contains(part.as_str()) => {}
            (Some(part), Some(text)) => wrong
                .push(format!("refused: expected a reason containing `{part}`, found `{text}`")),
            (Some(part), None) => wrong.push(format!(
                "refused: expected a reason containing `{part}`, but it was accepted"
            )),
            (None, Some(text)) => wrong.push(format!("refused: {text}")),
            (None, None) => {}
        }

        if let Some(actions) = &expect.actions {
            wrong.extend(self.compare_actions(actions, from));
        }
        wrong.extend(self.compare_messages(expect, did));
        if let Some(waits) = &expect.waits {
            wrong.extend(self.compare_waits(waits, state));
        }
        Ok(wrong)
    }

    /// The split groups that were credited with reaching the goal during a step, sorted.
    pub(super) fn credited_groups(&self, did: &StepEffects) -> Vec<String> {
        let mut groups = self.observations.borrow().credited[did.first_credit..].to_vec();
        groups.sort();
        groups
    }

    fn compare_actions(&self, expected: &[String], from: usize) -> Option<String> {
        let made = self.written_actions(from);
        let same = expected.len() == made.len()
            && expected
                .iter()
                .zip(&made)
                .all(|(e, m)| *e == m.written_kind().word() || *e == m.place);
        let found: Vec<String> =
            made.iter().map(|m| format!("{} ({})", m.written_kind(), m.place)).collect();
        (!same).then(|| {
            format!("actions: expected [{}], found [{}]", expected.join(", "), found.join(", "))
        })
    }

    /// The signal types that the execution's transitions are waiting for.
    pub(super) fn awaited_types(&self, state: Option<&Execution>) -> Vec<String> {
        let now = self.simulation.clock().unwrap_or(self.start);
        let mut kinds: Vec<String> = Vec::new();
        if let Some((state, customer)) =
            state.and_then(|s| Some((s, self.simulation.customer(&s.customer)?)))
        {
            let ways = why(&self.version_of(state), state, customer, now).ways.into_iter();
            for way in ways.filter(|way| window_closed_at(&way.waits_for, now).is_none()) {
                kinds.extend(way.waits_for.into_iter().filter_map(|w| match w {
                    AwaitedTrigger::Signal { kind, .. } | AwaitedTrigger::Absence { kind, .. } => {
                        Some(kind)
                    }
                    AwaitedTrigger::Time { .. }
                    | AwaitedTrigger::Condition
                    | AwaitedTrigger::ByHand => None,
                }));
            }
        }
        kinds.sort();
        kinds.dedup();
        kinds
    }

    fn compare_waits(&self, expected: &[String], state: Option<&Execution>) -> Option<String> {
        let kinds = self.awaited_types(state);
        let missing: Vec<&str> =
            expected.iter().filter(|e| !kinds.contains(e)).map(String::as_str).collect();
        (!missing.is_empty()).then(|| {
            format!("waits: expected {}, found [{}]", missing.join(", "), kinds.join(", "))
        })
    }

    /// Compares the expected variables, facts and kept values with the execution's, and describes
    /// each difference.
    fn compare_values(
        &self,
        expect: &Expect,
        state: Option<&Execution>,
    ) -> Result<Vec<String>, String> {
        let mut wrong = Vec::new();
        let mut compare = |what: &str,
                           expected: &Option<BTreeMap<String, LocatedValue>>,
                           found: &dyn Fn(&Execution, &str) -> Option<Value>|
         -> Result<(), String> {
            for (name, value) in expected.iter().flatten() {
                let expected = value.value(self.text)?;
                let found = state.and_then(|s| found(s, name));
                if !found.as_ref().is_some_and(|found| found.same(&expected)) {
                    wrong.push(format!(
                        "{what}.{name}: expected `{}`, found `{}`",
                        expected.to_json(),
                        found.map_or("nothing".to_owned(), |found| found.to_json())
                    ));
                }
            }
            Ok(())
        };
        compare("vars", &expect.vars, &|s, name| s.vars.get(name).cloned())?;
        compare("kept", &expect.kept, &|s, name| s.kept.get(name).cloned())?;
        compare("facts", &expect.facts, &|s, path| {
            s.facts.get(path).map(|fact| fact.value.clone())
        })?;
        Ok(wrong)
    }
}

/// Reports missing and unexpected incidents. An incident from an earlier step satisfies an
/// expectation, but is reported as unexpected only once.
fn compare_incidents(expect: &Expect, did: &StepEffects, state: Option<&Execution>) -> Vec<String> {
    let Some(part) = &expect.incident else {
        return did.incidents.iter().map(|text| unexpected_incident(text)).collect();
    };
    let standing =
        state.and_then(|s| s.incident.as_ref()).map(|i| format!("{}: {}", i.place, i.message));
    let all = did.incidents.iter().chain(&standing);
    let mut wrong: Vec<String> = did
        .incidents
        .iter()
        .filter(|text| !text.contains(part.as_str()))
        .map(|text| unexpected_incident(text))
        .collect();
    if !all.clone().any(|text| text.contains(part.as_str())) {
        let found = standing.unwrap_or_else(|| "none".to_owned());
        wrong.push(format!("incident: expected one containing `{part}`, found `{found}`"));
    }
    wrong
}

fn unexpected_incident(incident: &str) -> String {
    format!("unexpected incident: {incident}")
}
