//! Works out the values that an email would get from example signals, for a preview. It uses the
//! rules and limits of a real execution, but takes no transitions.

use super::render::render_body;
use super::{DecisionBuilder, Moment};
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::event::EventKind;
use crate::executions::execution::Execution;
use crate::language::compiled::{Action, Body, CompiledJourney};
use crate::language::lint::flow::signal_types_before;
use crate::language::lint::templates;
use crate::language::template::Budget;
use std::collections::BTreeSet;

/// The result of [`run_with_examples`].
#[derive(Debug)]
pub struct ExampleRun {
    /// An execution with the facts and variables, including those in the action's `with`.
    pub execution: Execution,
    /// The types of the signals that supplied values.
    pub signal_types: BTreeSet<String>,
    /// The incidents that the examples would raise, as warnings.
    pub warnings: Vec<String>,
}

/// Gives a blank execution an example of each signal type on the way to an action. Of several entry
/// signals, it gets the newest.
pub fn run_with_examples(
    (compiled, action): (&CompiledJourney, Option<&Action>),
    (customer, blank): (&Customer, Execution),
    example_of: impl Fn(&str) -> Option<Signal>,
    now: Time,
) -> ExampleRun {
    let [entry, later] = signal_types_before(compiled, action);
    let entry = entry.into_iter().filter_map(&example_of).max_by_key(|signal| signal.time);
    let mut signals = Vec::from_iter(entry);
    for kind in later {
        if signals.iter().all(|signal| signal.kind != kind) {
            signals.extend(example_of(kind));
        }
    }

    let mut run = Rehearsal {
        deciding: DecisionBuilder::new(compiled, customer, blank, Moment::now(now)),
        signal_types: BTreeSet::new(),
        warnings: Vec::new(),
    };
    for signal in &signals {
        run.record(signal, |deciding| deciding.update_facts(signal));
    }

    // A variable can also name a signal that no rule waits for.
    for variable in &compiled.variables {
        let mut others = variable.on.iter().filter(|kind| signals.iter().all(|s| s.kind != **kind));
        if !run.deciding.state.vars.contains_key(&variable.name)
            && let Some(signal) = others.find_map(|kind| example_of(kind))
        {
            run.record(&signal, |deciding| deciding.update_variable(variable, Some(&signal)));
        }
    }

    let passed = action.map(|action| run.passed_values(action, &signals)).unwrap_or_default();
    let mut execution = run.deciding.state;
    execution.vars.extend(passed);
    if run.signal_types.is_empty() {
        // These nulls are only defaults for values that a signal would supply.
        execution.vars.retain(|_, value| *value != Value::Null);
    }
    ExampleRun { execution, signal_types: run.signal_types, warnings: run.warnings }
}

struct Rehearsal<'a> {
    deciding: DecisionBuilder<'a>,
    signal_types: BTreeSet<String>,
    warnings: Vec<String>,
}

impl<'a> Rehearsal<'a> {
    /// Notes whether `update` takes a value from the signal, or refuses one.
    fn record(&mut self, signal: &Signal, update: impl FnOnce(&mut DecisionBuilder<'a>)) {
        let first = self.deciding.events.len();
        update(&mut self.deciding);
        for event in &self.deciding.events[first..] {
            if let EventKind::Incident { message, .. } = &event.what {
                self.warnings.push(format!(
                    "a `{}` signal like the latest one raises an incident: {}",
                    signal.kind,
                    message.text()
                ));
            } else {
                self.signal_types.insert(signal.kind.clone());
            }
        }
    }

    /// The values in the action's `with` that can be rendered.
    fn passed_values(&mut self, action: &Action, signals: &[Signal]) -> Vec<(String, Value)> {
        let mut expressions = templates(action).into_iter().flat_map(|t| t.expressions());
        let signals = if expressions.any(|e| e.reads_builtin("signal")) { signals } else { &[] };
        match action.with() {
            None => Vec::new(),
            Some(Body::Map(keys)) => {
                let rendered = keys.iter().map(|(name, body)| (name, self.render(body, signals)));
                rendered.filter_map(|(name, value)| Some((name.clone(), value?))).collect()
            }
            Some(whole) => match self.render(whole, signals) {
                Some(Value::Map(values)) => values.into_iter().collect(),
                _ => Vec::new(),
            },
        }
    }

    /// Renders a value with the last signal that suffices, or else without one.
    fn render(&mut self, body: &Body, signals: &[Signal]) -> Option<Value> {
        let deciding = &self.deciding;
        let render = |signal: Option<&Signal>| {
            render_body(body, &deciding.compiled.base, &deciding.scope(signal), &Budget::default())
                .ok()
        };
        let without_signal = render(None);
        for signal in signals.iter().rev() {
            let value = render(Some(signal));
            if value.is_some() && value != without_signal {
                self.signal_types.insert(signal.kind.clone());
                return value;
            }
        }
        without_signal
    }
}
